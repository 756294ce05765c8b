//! `QuorateVault` between a token and a market's receipts. The example `round_trip` has a whole market.

use quorate_contracts::committee::{Committee, above, siblings};
use quorate_contracts::{Chain, Fork, Refusal, Returned, U256, Value, light};
use quorate_ethereum::Deposit;
use quorate_types::{
    AccountId, AssetId, BalanceDelta, Bucket, Claim, EntryKey, EthereumAddress, Hash32,
    IdentityKey, MarketEvent, MerklePath, Outcome, Receipt, TransactionId,
};

const QUOTE: AssetId = AssetId(1);
const OWNER: IdentityKey = IdentityKey([1; 32]);
const SUPPLY: u64 = 1_000_000;
const CAP: u64 = 1_000;

/// A token, and its vault for a market.
struct World {
    chain: Chain,
    token: EthereumAddress,
    vault: EthereumAddress,
}

fn word(bytes: &[u8; 32]) -> U256 {
    U256::from_be_slice(bytes)
}

/// What `QuorateLight` refuses with goes through as it is.
fn not_signed() -> String {
    hex::encode(&quorate_ethereum::keccak256(&[b"NotSigned()"]).0[..4])
}

/// The file of an entry that begins with a version and an address.
fn naming(committee: &Committee, key: EntryKey, version: u8, vault: EthereumAddress) -> Vec<u8> {
    let claim = Claim::Entry {
        key,
        value: [&[version, 0][..], &vault.0, &[9; 100]].concat(),
        siblings: siblings(3),
        state: above(),
    };
    committee.prove(1, claim)
}

impl World {
    fn new() -> Self {
        let mut chain = Chain::new(Fork::Prague);
        let token = chain.deploy("TestToken", &[SUPPLY.into()]).unwrap();
        let vault = chain.deploy("QuorateVault", &[]).unwrap();
        let quote = || Value::from(u64::from(QUOTE.0));
        let beyond = U256::from((1_u128 << 91) + 1);
        let beyond: [Value; 3] = [quote(), token.into(), beyond.into()];
        assert_eq!(chain.call(vault, "list", &beyond).unwrap_err(), "AboveCap");
        let listed: [Value; 3] = [quote(), token.into(), CAP.into()];
        chain.call(vault, "list", &listed).unwrap();
        let approved: [Value; 2] = [vault.into(), SUPPLY.into()];
        chain.call(token, "approve", &approved).unwrap();
        // Nothing is taken before there is somebody to credit it.
        let early = [word(&OWNER.0).into(), 0_u64.into(), quote(), 1_u64.into()];
        assert_eq!(chain.call(vault, "deposit", &early).unwrap_err(), "NotOpen");
        let committee = Committee::new(1);
        let pin = committee.pin();
        let [contract, other] = [&pin, &Committee::new(2).pin()]
            .map(|pin| chain.deploy("QuorateLight", &[light::pin(pin)]).unwrap());
        let pinned = U256::from_str_radix(pin["chain"].as_str().unwrap(), 16).unwrap();
        let with = |file: &[u8], contract: EthereumAddress, chain: U256| -> [Value; 4] {
            let [proof, points] = light::arguments(file);
            [contract.into(), chain.into(), proof, points]
        };
        let file = naming(&committee, EntryKey::Ethereum, 1, vault);
        let opening = |contract, chain| with(&file, contract, chain);
        // Nor with a contract or an id under which it could never pay.
        let refused = chain.call(vault, "open", &opening(other, pinned));
        assert_eq!(refused.unwrap_err(), not_signed());
        let refused = chain.call(vault, "open", &opening(contract, U256::from(1)));
        assert_eq!(refused.unwrap_err(), "OtherChain");
        // Nor for a market that does not name it.
        for (key, version, named, error) in [
            (EntryKey::Ethereum, 1, token, "OtherVault"),
            (EntryKey::Ethereum, 2, vault, "NoVault"),
            (EntryKey::Clock, 1, vault, "NoVault"),
        ] {
            let opened = with(&naming(&committee, key, version, named), contract, pinned);
            assert_eq!(chain.call(vault, "open", &opened).unwrap_err(), error);
        }
        let opened = opening(contract, pinned);
        chain.call(vault, "open", &opened).unwrap();
        // It is for this market from now on.
        for (function, arguments) in [("open", &opened[..]), ("list", &listed[..])] {
            assert_eq!(
                chain.call(vault, function, arguments).unwrap_err(),
                "NotFounding"
            );
        }

        Self {
            chain,
            token,
            vault,
        }
    }

    fn balance(&mut self, holder: EthereumAddress) -> U256 {
        let balance = self.chain.call(self.token, "balanceOf", &[holder.into()]);
        balance.unwrap().word(0)
    }

    fn pay_in(&mut self, asset: u32, atoms: u64) -> Result<Returned, Refusal> {
        let owner = word(&OWNER.0);
        let arguments = [
            owner.into(),
            0_u64.into(),
            u64::from(asset).into(),
            atoms.into(),
        ];
        self.chain.call(self.vault, "deposit", &arguments)
    }

    /// Hands in a receipt with these events, proved by a committee.
    fn withdraw(
        &mut self,
        committee: &Committee,
        events: &[MarketEvent],
    ) -> Result<Returned, Refusal> {
        let delta = BalanceDelta {
            account: AccountId([3; 32]),
            asset: QUOTE,
            bucket: Bucket::Free,
            change: -30,
        };
        let receipt = Receipt {
            transaction: TransactionId([7; 32]),
            outcome: Outcome::Market {
                deltas: vec![delta],
                events: events.to_vec(),
            },
        };
        let path = MerklePath {
            siblings: siblings(10),
            sides: 0b10_1100_1110,
        };
        let receipts = above();
        let file = committee.prove(
            9,
            Claim::Receipt {
                receipt,
                path,
                receipts,
            },
        );
        self.chain
            .call(self.vault, "withdraw", &light::arguments(&file))
    }
}

fn withdrawn(number: u64, destination: Hash32, amount: u128) -> MarketEvent {
    MarketEvent::Withdrawn {
        number,
        account: AccountId([3; 32]),
        asset: QUOTE,
        amount,
        destination,
    }
}

#[test]
fn money_goes_in_and_out_once_each() {
    let mut world = World::new();
    let me = world.chain.sender;
    assert_eq!(world.pay_in(QUOTE.0, 70).unwrap().word(0), U256::ZERO);
    assert_eq!(world.pay_in(QUOTE.0, 5).unwrap().word(0), U256::from(1));
    println!("{} gas for a deposit", world.chain.gas);
    assert_eq!(world.balance(me), U256::from(SUPPLY - 75));
    // Where markets look for it.
    let stored = world.chain.storage(world.vault);
    for (number, amount) in [(0, 70), (1, 5)] {
        let deposit = Deposit {
            number,
            owner: OWNER,
            sub: 0,
            asset: QUOTE,
            amount,
        };
        assert_eq!(stored[&Deposit::place(number)], deposit.hash());
    }

    let friend = EthereumAddress([0xf7; 20]);
    let address = Hash32(U256::from_be_slice(&friend.0).to_be_bytes());
    let [first, second] = [0, 1].map(|number| [withdrawn(number, address, 30)]);
    let committee = Committee::new(1);
    assert_eq!(
        world.withdraw(&Committee::new(2), &first).unwrap_err(),
        not_signed()
    );
    world.withdraw(&committee, &first).unwrap();
    println!("{} gas for a withdrawal", world.chain.gas);
    assert_eq!(world.balance(friend), U256::from(30));
    assert_eq!(
        world.withdraw(&committee, &first).unwrap_err(),
        "PaidBefore"
    );
    world.withdraw(&committee, &second).unwrap();
    assert_eq!(world.balance(friend), U256::from(60));
    assert_eq!(world.balance(world.vault), U256::from(15));
    let elsewhere = [withdrawn(2, Hash32([0xf7; 32]), 10)];
    assert_eq!(
        world.withdraw(&committee, &elsewhere).unwrap_err(),
        "NoWithdrawal"
    );
}

#[test]
fn receipts_of_anything_else_pay_nobody() {
    let mut world = World::new();
    world.pay_in(QUOTE.0, 500).unwrap();
    let committee = Committee::new(1);
    let cured = MarketEvent::Cured {
        account: AccountId([3; 32]),
    };
    let paid = |amount| withdrawn(0, Hash32::ZERO, amount);
    for events in [&[][..], &[cured], &[cured, paid(5)]] {
        assert_eq!(
            world.withdraw(&committee, events).unwrap_err(),
            "NoWithdrawal"
        );
    }
    // More than the vault has: it is owed, and paid when it can be.
    assert_eq!(
        world.withdraw(&committee, &[paid(501)]).unwrap_err(),
        "TokenFailed"
    );
    world.withdraw(&committee, &[paid(500)]).unwrap();
}

#[test]
fn the_vault_holds_no_more_than_its_cap_and_nothing_else() {
    let mut world = World::new();
    assert_eq!(world.pay_in(QUOTE.0, CAP + 1).unwrap_err(), "AboveCap");
    world.pay_in(QUOTE.0, CAP).unwrap();
    assert_eq!(world.pay_in(QUOTE.0, 1).unwrap_err(), "AboveCap");
    assert_eq!(world.pay_in(99, 1).unwrap_err(), "UnknownAsset");
    let nobodys = [0, 0, QUOTE.0.into(), 1].map(|number: u64| number.into());
    let refused = world.chain.call(world.vault, "deposit", &nobodys);
    assert_eq!(refused.unwrap_err(), "NoOwner");
}
