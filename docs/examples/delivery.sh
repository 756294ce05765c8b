#!/bin/sh
# Runs delivery.toml, once, on a devnet with a market, and leaves the file that was signed in DIR:
#   quorate devnet --shards 2 --markets 1 --load 2 --turns 0 --data-dir DIR    # in another terminal, until it shows heights
#   docs/examples/delivery.sh DIR
set -eu
net=${1:?give the --data-dir of the devnet}

# Runs a command at a shard, under that shard's genesis file.
at() {
    shard=$net/shard-$1
    shift
    listener=$(sed -n 's/^public = "\(.*\)"/\1/p' "$shard/validator-0/validator.toml")
    quorate "$@" --genesis "$shard/genesis.json" --endpoint "http://$listener"
}
# The value in the line that begins with these words.
value() { sed -n "s/^$1  *//p"; }

# Two accounts that have money on shard 1. The devnet's own load uses their first lanes.
export QUORATE_PASSPHRASE_FILE="$net/shard-1/passphrase"
ada=$net/shard-1/accounts/0.json
ben=$net/shard-1/accounts/1.json
ada_account=$(quorate keys show "$ada" | value account)
ben_account=$(quorate keys show "$ben" | value account)
file=$net/delivery.toml
sed -e "s/ADA-KEY/$(quorate keys show "$ada" | value 'public key')/" -e "s/ADA-ACCOUNT/$ada_account/" \
    -e "s/BEN-KEY/$(quorate keys show "$ben" | value 'public key')/" -e "s/BEN-ACCOUNT/$ben_account/" \
    "$(dirname "$0")/delivery.toml" >"$file"

# Both open an account on the market, and Ben brings his margin there.
at 3 tx create-account --from-key "$ada"
at 3 tx create-account --from-key "$ben"
at 1 tx transfer --from-key "$ben" --lane 99 --to "$ben_account" --to-shard 3 --amount 500000000 --post
until at 3 account show "$ben_account" | grep 'as collateral'; do sleep 1; done

# Ben signs, Ada hands it in where she pays, and the market decides.
signature=$(at 1 atomic sign "$file" --key "$ben" | value signature)
at 1 atomic submit "$file" --from-key "$ada" --lane 99 --signature "$signature"
until at 3 atomic show "$file" | grep -E '^status +(committed|aborted)'; do sleep 1; done
