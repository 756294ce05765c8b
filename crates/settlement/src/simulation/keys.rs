//! Real keys for a market, for tests that verify signatures: one group that is bridge, governance and oracle at once, and
//! owners of accounts.

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crypto::dealer::{Dealt, deal};
use quorate_crypto::{IdentitySecret, ThresholdPublic};
use quorate_types::{
    AccountId, Allocation, DomainTag, EthereumGenesis, FeedId, Genesis, GenesisAsset, GenesisFeed,
    MarketGenesis, Round, Signature, ValidatorIndex,
};

use super::setting::{ETH_FEED, QUOTE};
use crate::entity::{FeedRound, Parameters};
use crate::operation::{
    Body, DepositStatement, Listing, Operation, OracleStatement, Order, SignedOperation,
    SignedOrder, Signer,
};

/// Members of the group, and how many of them sign.
const GROUP: (u16, u16) = (4, 3);

/// Everybody's keys, and the chain that they sign for.
pub struct Keys {
    group: Dealt,
    owners: Vec<IdentitySecret>,
    /// The genesis of the chain: none before [`Keys::settle`].
    genesis: Option<Genesis>,
}

impl Keys {
    /// A group and some owners, the same for the same numbers.
    #[must_use]
    pub fn new(owners: u8) -> Self {
        let owners = 1..=owners;
        Self {
            group: deal(GROUP.0, GROUP.1, &mut ChaCha20Rng::seed_from_u64(1)),
            owners: owners
                .map(|seed| IdentitySecret::from_bytes(&[seed; 32]))
                .collect(),
            genesis: None,
        }
    }

    /// Turns a genesis into one of a market with one feed and one asset, of which each owner has so many atoms, and signs for
    /// its chain from now on.
    pub fn settle(&mut self, genesis: &mut Genesis, atoms: u128) {
        let owners = self.owners.iter();
        genesis.execution = quorate_types::Execution::Market;
        genesis.transfer_fee = 0;
        genesis.assets = vec![GenesisAsset {
            id: QUOTE,
            decimals: 6,
        }];
        genesis.allocations = owners
            .map(|owner| Allocation {
                owner: owner.public(),
                sub: 0,
                asset: QUOTE,
                amount: atoms,
            })
            .collect();
        genesis.market = Some(MarketGenesis {
            quote: QUOTE,
            bridge: self.group.group,
            governance: self.group.group,
            parameters: Parameters::default(),
            collateral: Vec::new(),
            feeds: vec![GenesisFeed {
                id: ETH_FEED,
                key: self.group.group,
                grid_step: 450,
                volatility_factors: [7_000, 10_000, 15_000],
                age_most_ms: 3_600_000,
                band_bp: 1_000,
                confidence_low_bp: 50,
                confidence_most_bp: 500,
            }],
            ethereum: None,
        });
        self.join(genesis);
    }

    /// Signs for the chain of this genesis from now on.
    pub fn join(&mut self, genesis: &Genesis) {
        self.genesis = Some(genesis.clone());
    }

    /// Gives the market of a settled genesis a vault on Ethereum, which makes it another chain.
    pub fn open_vault(&mut self, genesis: &mut Genesis, ethereum: EthereumGenesis) {
        if let Some(market) = &mut genesis.market {
            market.ethereum = Some(ethereum);
        }
        self.join(genesis);
    }

    fn genesis(&self) -> &Genesis {
        let genesis = self.genesis.as_ref();
        genesis.expect("keys are settled on a chain before they sign")
    }

    /// An owner's account.
    #[must_use]
    pub fn account(&self, owner: usize) -> AccountId {
        AccountId::derive(&self.owners[owner].public(), 0)
    }

    /// An operation signed by owners, each with its number in lane 0.
    #[must_use]
    pub fn sign(&self, signers: &[(usize, u64)], body: Body) -> SignedOperation {
        let genesis = self.genesis();
        let signer = |(owner, sequence): &(usize, u64)| Signer {
            account: self.account(*owner),
            lane: 0,
            sequence: *sequence,
        };
        let operation = Operation {
            chain: genesis.chain_id(),
            shard: genesis.shard,
            signers: signers.iter().map(signer).collect(),
            dependencies: Vec::new(),
            valid_until_round: Round(u64::MAX),
            max_fee: u128::MAX,
            body,
        };
        let owners: Vec<usize> = signers.iter().map(|(owner, _)| *owner).collect();
        self.sign_operation(&owners, operation)
    }

    /// An operation signed by owners, as it is.
    #[must_use]
    pub fn sign_operation(&self, owners: &[usize], operation: Operation) -> SignedOperation {
        let (tag, id) = (DomainTag::SettlementSignature, operation.id());
        let signatures = owners.iter();
        SignedOperation {
            signatures: signatures
                .map(|owner| self.owners[*owner].sign(tag, &id.0))
                .collect(),
            operation,
        }
    }

    /// An order signed by its owner, for the chain.
    #[must_use]
    pub fn order(&self, owner: usize, order: Order) -> SignedOrder {
        let genesis = self.genesis();
        let order = Order {
            chain: genesis.chain_id(),
            shard: genesis.shard,
            account: self.account(owner),
            ..order
        };
        let id = order.id();
        SignedOrder {
            order,
            signature: self.owners[owner].sign(DomainTag::OrderSignature, &id.0),
        }
    }

    /// The group's signature.
    ///
    /// # Panics
    /// Never: all members are honest.
    #[must_use]
    pub fn certify(&self, message: &[u8]) -> Signature {
        let shares = &self.group.shares_public;
        let keys = ThresholdPublic::parse(&self.group.group, shares, usize::from(GROUP.1));
        let shares: Vec<_> = (0..GROUP.1)
            .zip(&self.group.secrets)
            .map(|(index, secret)| (ValidatorIndex(index), secret.sign_share(message)))
            .collect();
        let combined = keys.map(|keys| keys.combine(message, &shares));
        let combined = combined.expect("dealt keys are good");
        combined.expect("dealt shares are good").signature
    }

    /// A listing for the chain, certified.
    #[must_use]
    pub fn list(&self, listing: Listing) -> SignedOperation {
        let genesis = self.genesis();
        let listing = Listing {
            chain: genesis.chain_id(),
            shard: genesis.shard,
            ..listing
        };
        let signature = self.certify(&listing.signing_bytes());
        self.sign(&[], Body::List(listing, signature))
    }

    /// An oracle's round, certified.
    #[must_use]
    pub fn price(&self, feed: FeedId, round: FeedRound) -> SignedOperation {
        let chain = self.genesis().chain_id();
        let statement = OracleStatement { chain, feed, round };
        let signature = self.certify(&statement.signing_bytes());
        self.sign(&[], Body::OracleUpdate(statement, signature))
    }

    /// A deposit for an owner, certified.
    #[must_use]
    pub fn deposit(&self, number: u64, owner: usize, amount: u128) -> SignedOperation {
        let genesis = self.genesis();
        let statement = DepositStatement {
            chain: genesis.chain_id(),
            shard: genesis.shard,
            source: 0,
            number,
            owner: self.owners[owner].public(),
            sub: 0,
            asset: QUOTE,
            amount,
        };
        let signature = self.certify(&statement.signing_bytes());
        self.sign(&[], Body::Deposit(statement, signature))
    }
}
