//! What one side makes, the other reads: the largest of all that a market is asked to do, and of all that it stores.

use quorate_ethereum::limits::BLOCKS_MAX;
use quorate_ethereum::{
    Absent, BeaconHeader, CommitteeProof, Deposit, DepositProof, NextCommittee, TrieNode, Update,
};
use quorate_margin::{AddOn, CELLS, Contract, Terms, VOLATILITIES};
use quorate_settlement::limits::{
    CANCELS_MAX, CURVES_MAX, FEEDS_MAX, FILLS_MAX, FUNDING_MAX, PEERS_MAX, POSITIONS_MAX,
    REDUCED_MAX, TRADE_LEGS_MAX,
};
use quorate_settlement::log::{LogBlock, LogStart, LoggedOperation};
use quorate_settlement::simulation::{ETHEREUM, Input, Setting, Stamps, owner_of, round_of};
use quorate_settlement::{
    Account, Asset, Body, Budget, Cancels, Clock, Collateral, Context, Decision, DepositStatement,
    Doubt, EntryKey, Ethereum, Expiry, Feed, FeedRound, Fill, Halt, Holds, Instrument, Joint,
    JointBody, Leg, Life, Listing, NamedRound, Operation, OracleStatement, Order, OrderFill,
    OrdersKey, ParameterChange, ParameterState, Parameters, PeerOutcome, PeerReceipt, Position,
    SettlementStatement, SignedOperation, SignedOrder, Signer, Status,
};
use quorate_types::limits::{
    ASSETS_MAX, DEPENDENCIES_MAX, ETHEREUM_FORKS_MAX, LANES_MAX, MARKET_CHANGES_MAX,
    STATE_VALUE_BYTES_MAX, TRANSACTION_BYTES_MAX,
};
use quorate_types::{
    AccountId, AssetId, ChainId, Epoch, FeedId, Hash32, IdentityKey, IdentitySignature,
    InstrumentId, Predecessor, RejectCode, Round, ShardId, Signature, ThresholdKey,
};

use crate::walk::Walk;

const CHAIN: ChainId = ChainId([255; 32]);
const SHARD: ShardId = ShardId(u32::MAX);
const ACCOUNT: AccountId = AccountId([255; 32]);
const HASH: Hash32 = Hash32([255; 32]);
const LAST: Round = Round(u64::MAX);
const KEY: ThresholdKey = ThresholdKey([255; 96]);
const CERTIFICATE: Signature = Signature([255; 48]);

/// The end of an insolvent account changes most: balances of others for each of its positions, and its own.
const _: () = assert!(
    POSITIONS_MAX as usize * REDUCED_MAX + 2 * (ASSETS_MAX as usize) < MARKET_CHANGES_MAX as usize
);

/// The kind of terms with the longest encoding.
fn contract() -> Contract {
    let (strike, expiry_ms) = (100_000_000, u64::MAX);
    Contract::new(Terms::Call { strike, expiry_ms }, u32::MAX).unwrap()
}

const ADD_ON: AddOn = AddOn {
    short_per_lot: u64::MAX,
    per_lot: u64::MAX,
    large_per_lot: u64::MAX,
    large_from: u64::MAX,
};

fn feed_round() -> FeedRound {
    let expiries: Vec<u64> = (0..CURVES_MAX).map(u64::from).collect();
    let funding = (0..FUNDING_MAX).map(|number| (InstrumentId(number), i64::MIN));
    round_of(
        u64::MAX,
        u64::MAX,
        i64::MAX,
        &expiries,
        &funding.collect::<Vec<_>>(),
    )
}

fn rounds() -> Vec<NamedRound> {
    let named = |feed| NamedRound {
        feed: FeedId(feed),
        round: u64::MAX,
    };
    (0..FEEDS_MAX).map(named).collect()
}

fn fill() -> Fill {
    let order = Order {
        chain: CHAIN,
        shard: SHARD,
        account: ACCOUNT,
        venue: ACCOUNT,
        instrument: InstrumentId(u32::MAX),
        is_buy: true,
        lots: u64::MAX,
        limit_price: i64::MAX,
        fee_cap_ppm: u32::MAX,
        is_reduce_only: true,
        expires: Expiry::Time(u64::MAX),
        nonce: u64::MAX,
    };
    let signed = SignedOrder {
        order,
        signature: IdentitySignature([255; 64]),
    };
    Fill {
        buy: signed,
        sell: signed,
        lots: u64::MAX,
        price: i64::MAX,
    }
}

/// Bodies in the order of their numbers.
fn bodies() -> Vec<Body> {
    let (owner, sub, asset, amount) = (IdentityKey([255; 32]), u32::MAX, AssetId(1), u128::MAX);
    let (feed, instrument) = (FeedId(u32::MAX), InstrumentId(u32::MAX));
    let (account, cross) = (ACCOUNT, HASH);
    let (chain, shard) = (CHAIN, SHARD);
    let leg = Leg {
        instrument,
        lots: i64::MIN,
        price: i64::MAX,
    };
    let deposit = DepositStatement {
        chain,
        shard,
        source: u32::MAX,
        number: u64::MAX,
        owner,
        sub,
        asset,
        amount,
    };
    let oracle = OracleStatement {
        chain,
        feed,
        round: feed_round(),
    };
    let price = SettlementStatement {
        chain,
        feed,
        expiry_ms: u64::MAX,
        price: i64::MAX,
    };
    let change = ParameterChange {
        chain,
        shard,
        epoch: Epoch(u64::MAX),
        parameters: Parameters::default(),
    };
    let listing = Listing {
        chain,
        shard,
        instrument,
        feed,
        contract: contract(),
        tick: i64::MAX,
        trading_from_ms: u64::MAX,
        open_interest_cap: u64::MAX,
        add_on: ADD_ON,
    };
    vec![
        Body::CreateAccount { owner, sub },
        Body::CloseAccount,
        Body::Deposit(deposit, CERTIFICATE),
        Body::Post { asset, amount },
        Body::Release { asset, amount },
        Body::Withdraw {
            asset,
            amount,
            destination: HASH,
        },
        Body::OracleUpdate(oracle, CERTIFICATE),
        Body::Trade(vec![leg; TRADE_LEGS_MAX as usize]),
        Body::FillBatch {
            sequence: u64::MAX,
            fills: vec![fill(); FILLS_MAX as usize],
        },
        Body::GrantBudget {
            venue: account,
            feed,
            amount,
        },
        Body::RevokeBudget {
            venue: account,
            feed,
        },
        Body::Novate(leg),
        Body::Mark { account },
        Body::Fund { instrument },
        Body::SettlePrice(price, CERTIFICATE),
        Body::ExpirePage {
            instrument,
            accounts: u32::MAX,
        },
        Body::MarginCall {
            account,
            rounds: rounds(),
        },
        Body::Liquidate {
            account,
            percent: u32::MAX,
            discount_bp: u32::MAX,
            rounds: rounds(),
        },
        Body::Absorb {
            account,
            rounds: rounds(),
        },
        Body::SetParameters(change, CERTIFICATE),
        Body::List(listing, CERTIFICATE),
        Body::CrossPrepare {
            cross,
            cash: i128::MIN,
            peers: (0..PEERS_MAX).map(ShardId).collect(),
            deadline: LAST,
        },
        Body::CrossCommit { cross },
        Body::CrossAbort { cross },
        Body::Transfer {
            to: account,
            asset,
            amount,
        },
        Body::EthereumUpdate(Box::new(update())),
        Body::EthereumDeposit(Box::new(deposit_proof())),
        Body::CancelOrders {
            venue: account,
            below_nonce: u64::MAX,
        },
    ]
}

/// As much as a transaction holds: 150 of 512 members are absent, and few of them stand side by side.
fn update() -> Update {
    let header = BeaconHeader {
        slot: u64::MAX,
        proposer: u64::MAX,
        parent: HASH,
        state: HASH,
        body: HASH,
    };
    Update {
        attested: header,
        finalized: header,
        finality_path: vec![HASH; 9],
        execution_block: HASH,
        execution_path: vec![HASH; 11],
        signature_slot: u64::MAX,
        signature: [255; 96],
        committee: CommitteeProof {
            sum: [255; 48],
            keys: HASH,
            absent: (0..150)
                .map(|index| Absent {
                    index,
                    key: [255; 48],
                })
                .collect(),
            siblings: vec![HASH; 200],
        },
        next: Some(NextCommittee {
            root: HASH,
            path: vec![HASH; 11],
        }),
    }
}

/// Six levels deeper than the main network's trie is.
fn deposit_proof() -> DepositProof {
    let path = |nodes| vec![TrieNode(vec![255; 532]); nodes];
    DepositProof {
        deposit: Deposit {
            number: u64::MAX,
            owner: IdentityKey([255; 32]),
            sub: u32::MAX,
            asset: AssetId(u32::MAX),
            amount: u128::MAX,
        },
        slot: u64::MAX,
        header: quorate_ethereum::BlockHeader(vec![255; 1_024]),
        account: path(16),
        storage: path(10),
    }
}

fn signed(body: Body) -> SignedOperation {
    let signer = Signer {
        account: ACCOUNT,
        lane: u16::MAX,
        sequence: u64::MAX,
    };
    let dependencies = (0..DEPENDENCIES_MAX).map(|number| Predecessor {
        account: ACCOUNT,
        lane: u16::MAX,
        sequence: number.into(),
    });
    SignedOperation {
        operation: Operation {
            chain: CHAIN,
            shard: SHARD,
            signers: vec![signer; 2],
            dependencies: dependencies.collect(),
            valid_until_round: LAST,
            max_fee: u128::MAX,
            body,
        },
        signatures: vec![IdentitySignature([255; 64]); 2],
    }
}

/// An account with every lane, asset and position.
fn account() -> Account {
    let mut account = Account::new(IdentityKey([255; 32]), u32::MAX);
    for lane in (0..LANES_MAX).map(|lane| u16::try_from(lane).unwrap()) {
        account.lanes.insert(lane, u64::MAX);
    }
    for asset in (0..ASSETS_MAX).map(AssetId) {
        account.free.insert(asset, u128::MAX);
        account.collateral.insert(asset, u128::MAX);
    }
    let position = Position {
        lots: i64::MIN,
        entry: i128::MIN,
        funding_index: i64::MIN,
    };
    for instrument in (0..POSITIONS_MAX).map(InstrumentId) {
        account.positions.insert(instrument, position);
    }
    account.status = Status::Called { deadline: LAST };
    account
}

fn feed() -> Feed {
    let halt = Halt {
        round: u64::MAX,
        timestamp_ms: u64::MAX,
        candidate: i64::MAX,
        confirmations: u32::MAX,
    };
    Feed {
        key: KEY,
        grid_step: u32::MAX,
        volatility_factors: [u32::MAX; VOLATILITIES],
        age_most_ms: u64::MAX,
        band_bp: u32::MAX,
        confidence_low_bp: u32::MAX,
        confidence_most_bp: u32::MAX,
        last: Some(feed_round()),
        halt: Some(halt),
    }
}

fn instrument() -> Instrument {
    Instrument {
        feed: FeedId(u32::MAX),
        contract: contract(),
        tick: i64::MAX,
        trading_from_ms: u64::MAX,
        open_interest_cap: u64::MAX,
        add_on: ADD_ON,
        life: Life::Settled { price: i64::MAX },
        open_interest: u64::MAX,
        pool: i128::MIN,
        funding_total: i128::MIN,
        funded_round: u64::MAX,
    }
}

/// What a market knows after all forks that it can.
fn ethereum() -> Ethereum {
    let mut mock = ETHEREUM.clone();
    let mut known = Ethereum::from(&mock.genesis());
    for _ in 0..BLOCKS_MAX {
        let update = mock.update();
        known.client.advance(&known.forks, &update).unwrap();
    }
    let fork = known.forks.forks[0];
    known.forks.forks = vec![fork; ETHEREUM_FORKS_MAX as usize];
    known
}

/// Something of every asset.
fn holds() -> Holds {
    let mut holds = Holds {
        lock_version: u64::MAX,
        ..Holds::default()
    };
    for asset in 0..ASSETS_MAX {
        holds.held.insert(AssetId(asset), u128::MAX);
    }
    holds
}

/// As many as are remembered.
fn cancels() -> Cancels {
    let mut market = Setting::default().market();
    let (venue, owner) = (owner_of(1), owner_of(2));
    let context = |round| Context {
        round: Round(round),
        now_ms: 0,
        epoch: Epoch(0),
    };
    for owner in [venue, owner] {
        let id = AccountId::derive(&owner, 0);
        let opening = Body::CreateAccount { owner, sub: 0 };
        let signed = Setting::default().signed(&market, &[id], opening);
        market.apply_with(context(0), &signed, &Stamps).unwrap();
    }
    let key = OrdersKey {
        account: AccountId::derive(&owner, 0),
        venue: AccountId::derive(&venue, 0),
    };
    for number in 1..=u64::from(CANCELS_MAX) {
        let cancel = Body::CancelOrders {
            venue: key.venue,
            below_nonce: number,
        };
        let signed = Setting::default().signed(&market, &[key.account], cancel);
        market
            .apply_with(context(number), &signed, &Stamps)
            .unwrap();
    }
    market.cancels(&key).unwrap().clone()
}

#[test]
fn the_largest_of_everything_is_read() {
    let mut walk = Walk::default();
    for (kind, body) in (1..).zip(bodies()) {
        assert_eq!(body.kind(), kind, "one body of each kind");
        let signed = signed(body);
        let bytes = walk.read(&signed);
        let name = signed.operation.body.name();
        assert!(bytes <= TRANSACTION_BYTES_MAX as usize, "{name}: {bytes}");
        walk.read(&Input::Operation(Box::new(signed.clone())));
        let rejected = Some(RejectCode::BadSignature);
        let logged = LoggedOperation { signed, rejected };
        walk.read(&LogBlock {
            context: Context {
                round: LAST,
                now_ms: u64::MAX,
                epoch: Epoch(u64::MAX),
            },
            operations: vec![logged; 2],
            digest: HASH,
        });
    }
    walk.read(&Input::Receipt(PeerReceipt {
        cross: HASH,
        shard: SHARD,
        outcome: PeerOutcome::Refused,
    }));

    let leg = Leg {
        instrument: InstrumentId(u32::MAX),
        lots: i64::MIN,
        price: i64::MIN,
    };
    let joint = walk.read(&Joint {
        posts: [u128::MAX; 2],
        body: JointBody::Trade {
            legs: vec![leg; TRADE_LEGS_MAX as usize],
            max_fee: u128::MAX,
        },
    });
    // `OPERATION_BYTES_MAX` of `quorate-crossing`.
    assert!(joint <= 256, "{joint}");

    let collateral = Collateral {
        feed: FeedId(u32::MAX),
        lot_atoms: u64::MAX,
        multiplier: u32::MAX,
        haircut_initial_bp: u32::MAX,
        haircut_maintenance_bp: u32::MAX,
    };
    let shards: Vec<ShardId> = (0..PEERS_MAX).map(ShardId).collect();
    let parameters = Parameters::default();
    let stored = [
        walk.read(&account()),
        walk.read(&feed()),
        walk.read(&instrument()),
        walk.read(&Asset::new(u8::MAX, Some(collateral))),
        walk.read(&Budget {
            number: u64::MAX,
            granted: u128::MAX,
            left: vec![u128::MAX; CELLS],
            ends: Some(LAST),
        }),
        walk.read(&Doubt {
            account: ACCOUNT,
            number: u64::MAX,
            cash: i128::MIN,
            deadline: LAST,
            peers: shards.clone(),
            prepared: shards,
            is_refused: true,
        }),
        walk.read(&Decision {
            is_applied: true,
            round: LAST,
        }),
        walk.read(&OrderFill {
            filled: u64::MAX,
            lots: u64::MAX,
            expires: Expiry::Time(u64::MAX),
        }),
        walk.read(&ParameterState {
            current: parameters,
            next: Some((Epoch(u64::MAX), parameters)),
        }),
        walk.read(&Clock::default()),
        walk.read(&ethereum()),
        walk.read(&cancels()),
        walk.read(&holds()),
    ];
    for bytes in stored {
        assert!(bytes <= STATE_VALUE_BYTES_MAX as usize, "{bytes}");
    }
    walk.read(&LogStart {
        facts: Setting::default().facts,
        entries: vec![(
            EntryKey::Account(ACCOUNT),
            vec![255; STATE_VALUE_BYTES_MAX as usize],
        )],
    });

    let parts = [
        "Body",
        "Cancel",
        "CurvePoint",
        "DepositStatement",
        "FeedRound",
        "Fill",
        "FundingRate",
        "Halt",
        "Leg",
        "Life",
        "Listing",
        "LoggedOperation",
        "NamedRound",
        "Operation",
        "OracleStatement",
        "Order",
        "ParameterChange",
        "PeerOutcome",
        "PeerReceipt",
        "Position",
        "SettlementStatement",
        "SignedOrder",
        "Signer",
        "Status",
    ];
    walk.finish(&[env!("CARGO_MANIFEST_DIR")], &parts);
}
