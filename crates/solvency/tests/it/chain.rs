//! A shard under a beacon, whose committee signs whatever state it is given.

use std::path::Path;

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crypto::dealer::{Dealt, deal};
use quorate_crypto::{IdentitySecret, ThresholdPublic};
use quorate_files::genesis_file;
use quorate_ledger::{Ledger, StateChunk, StateTree};
use quorate_types::{
    Account, Allocation, AssetId, AssetInfo, Blake3, Certificate, ChainId, Decode, DomainTag,
    Encode, Epoch, Execution, Genesis, GenesisAsset, Header, Height, Member, Network, NetworkShard,
    RuleParameters, RulesNumber, ShardId, SparseLeaf, StateKey, ValidatorIndex,
};

pub(crate) const ASSET: AssetId = AssetId(1);
/// What was collected of [`ASSET`], from the first account.
pub(crate) const FEES: u128 = 7;

pub(crate) type Entries = Vec<(StateKey, Vec<u8>)>;

pub(crate) struct Chain {
    genesis: Genesis,
    dealt: Dealt,
}

impl Chain {
    /// So many accounts with 1,000 atoms each.
    pub(crate) fn new(seed: u64, accounts: u32) -> Self {
        let dealt = deal(4, 3, &mut ChaCha20Rng::seed_from_u64(seed));
        let owner = |seed: u8| IdentitySecret::from_bytes(&[seed; 32]).public();
        let members = dealt.shares_public.iter().zip(1..);
        let members = members.map(|(share_key, seed)| Member {
            identity: owner(seed),
            share_key: *share_key,
        });
        let mut genesis = Genesis {
            rules: RulesNumber(2),
            name: "solvent".into(),
            shard: ShardId(1),
            epoch: Epoch(0),
            quorum: 3,
            group_key: dealt.group,
            members: members.collect(),
            rule: RuleParameters::default(),
            execution: Execution::Ledger,
            transfer_fee: 1,
            account_fee: 0,
            fee_asset: ASSET,
            market: None,
            assets: vec![GenesisAsset {
                id: ASSET,
                decimals: 2,
            }],
            allocations: (0..accounts)
                .map(|sub| Allocation {
                    owner: owner(9),
                    sub,
                    asset: ASSET,
                    amount: 1_000,
                })
                .collect(),
            beacon: None,
            rounds: None,
            network: None,
        };
        // The rest of its network, which nobody asks here.
        let other = Genesis {
            shard: ShardId(2),
            ..genesis.clone()
        };
        let beacon = NetworkShard {
            epoch: genesis.epoch,
            group_key: genesis.group_key,
            alone: ChainId([0; 32]),
            supplies: vec![0],
            is_market: false,
        };
        genesis.network = Some(Network {
            beacon: Some(beacon),
            ..Network::bind(&[genesis.clone(), other]).unwrap()
        });
        Self { genesis, dealt }
    }

    pub(crate) fn write_genesis(&self, path: &Path) {
        genesis_file::write_new(&self.genesis, path).unwrap();
    }

    /// The state after some fees were paid.
    pub(crate) fn entries(&self) -> Entries {
        let snapshot = Ledger::genesis(&self.genesis).unwrap().snapshot();
        let mut paid = false;
        let entries = snapshot.entries().map(|(key, value)| {
            let value = match key {
                StateKey::Account(_) if !paid => {
                    paid = true;
                    let mut account = Account::from_bytes(&value).unwrap();
                    *account.free.get_mut(&ASSET).unwrap() -= FEES;
                    account.to_bytes()
                }
                StateKey::Asset(_) => AssetInfo {
                    fees: FEES,
                    ..AssetInfo::from_bytes(&value).unwrap()
                }
                .to_bytes(),
                _ => value,
            };
            (key, value)
        });
        entries.collect()
    }

    /// Writes a state as `quorate db export` does, certified at height 2.
    pub(crate) fn export(&self, entries: Entries, path: &Path) {
        let mut tree = StateTree::new();
        let leaves = entries.iter();
        tree.apply(leaves.map(|(key, value)| (SparseLeaf::new(key.hash(), value), ())));
        let chunk = StateChunk {
            entries,
            siblings: Vec::new(),
        };
        let header = Header {
            height: Height(2),
            state_root: tree.root(),
            ..Ledger::genesis_header(&self.genesis).unwrap()
        };
        let message = header.hash().signing_bytes();
        let keys = ThresholdPublic::parse(&self.dealt.group, &self.dealt.shares_public, 3).unwrap();
        let share = |index: u16| {
            let secret = &self.dealt.secrets[usize::from(index)];
            (ValidatorIndex(index), secret.sign_share(&message))
        };
        let combined = keys.combine(&message, &[share(0), share(1), share(2)]);
        let certificate = Certificate {
            header,
            signature: combined.unwrap().signature,
        };
        let mut bytes = b"QRTCHAI\x02".to_vec();
        self.genesis.chain_id().encode(&mut bytes);
        [2u64; 3]
            .iter()
            .for_each(|height| height.encode(&mut bytes));
        certificate.encode(&mut bytes);
        let chunk = chunk.to_bytes();
        u32::try_from(chunk.len()).unwrap().encode(&mut bytes);
        bytes.extend(chunk);
        let hash = Blake3::new(DomainTag::Export).chain(&bytes).finish();
        bytes.extend(hash);
        std::fs::write(path, bytes).unwrap();
    }
}
