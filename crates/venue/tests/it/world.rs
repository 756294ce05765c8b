//! A market with a perpetual and four accounts: a venue, two makers or takers with lines there, and somebody who trades elsewhere. A fifth may come.

use quorate_crypto::{IdentitySecret, identity};
use quorate_margin::Terms;
use quorate_settlement::simulation::{
    BTC_FEED, ETH_FEED, QUOTE, Setting, Stamps, listing_of, round_of,
};
use quorate_settlement::{
    Applied, Authenticator, Body, BudgetKey, Context, Expiry, Leg, Market, Order, SignedOperation,
    SignedOrder,
};
use quorate_store::disk::MemoryDisk;
use quorate_types::{
    AccountId, DomainTag, EntryKey, Epoch, Hash32, Height, IdentityKey, IdentitySignature,
    InstrumentId, Loss, Losses, Outcome, RejectCode, Round, Signature, ThresholdKey,
};
use quorate_venue::limits::BATCH_ROUNDS;
use quorate_venue::{At, Effects, Journal, Manner, Placed, Refusal, State, Venue, View};

pub(crate) const PERPETUAL: InstrumentId = InstrumentId(1);
pub(crate) const DOLLAR: u128 = 1_000_000;
/// A quote, in the units of prices.
pub(crate) const ONE: i64 = 100_000_000;
pub(crate) const NOW_MS: u64 = 1_000_000_000;

/// Who is who.
pub(crate) const VENUE: usize = 0;
pub(crate) const ADA: usize = 1;
pub(crate) const BOB: usize = 2;
const OUTSIDER: usize = 3;
pub(crate) const LATECOMER: usize = 4;

/// Stamps of the setting, and real signatures of orders and batches.
struct Either;

impl Authenticator for Either {
    fn is_signed(
        &self,
        key: &IdentityKey,
        tag: DomainTag,
        message: &[u8],
        signature: &IdentitySignature,
    ) -> bool {
        Stamps.is_signed(key, tag, message, signature)
            || identity::verify(key, tag, message, signature).is_ok()
    }

    fn is_certified(&self, key: &ThresholdKey, message: &[u8], signature: &Signature) -> bool {
        Stamps.is_certified(key, message, signature)
    }
}

pub(crate) struct World {
    setting: Setting,
    pub(crate) market: Market,
    keys: Vec<IdentitySecret>,
    pub(crate) height: Height,
    epoch: Epoch,
    losses: Losses,
    prices: u64,
    nonce: u64,
    pub(crate) disk: MemoryDisk,
    journal: Journal<MemoryDisk>,
    pub(crate) venue: Venue,
    pub(crate) now_ms: u64,
}

impl World {
    pub(crate) fn new() -> Self {
        let setting = Setting::default();
        let keys: Vec<_> = (1..=5)
            .map(|seed| IdentitySecret::from_bytes(&[seed; 32]))
            .collect();
        let disk = MemoryDisk::new();
        let (journal, state, _) = Journal::open(disk.clone(), [1; 32]).unwrap();
        let account = AccountId::derive(&keys[VENUE].public(), 0);
        let key = IdentitySecret::from_bytes(&[1; 32]);
        let mut world = Self {
            market: setting.market(),
            venue: Venue::new(setting.facts, account, key, state),
            setting,
            keys,
            height: Height(0),
            epoch: Epoch(0),
            losses: Losses::default(),
            prices: 0,
            nonce: 0,
            disk,
            journal,
            now_ms: NOW_MS,
        };
        world.price(2_000 * ONE);
        let listing = listing_of(PERPETUAL, ETH_FEED, Terms::Perpetual);
        let listing = world.setting.list(listing);
        world.ask(&[], listing).unwrap();
        (0..LATECOMER).for_each(|who| world.open(who));
        // Whoever trades elsewhere too holds what nobody here has on the other side.
        let leg = Leg {
            instrument: PERPETUAL,
            lots: 7,
            price: 2_000 * ONE,
        };
        world.ask(&[ADA, OUTSIDER], Body::Trade(vec![leg])).unwrap();
        for who in [ADA, BOB] {
            world.grant(who, 10_000 * DOLLAR).unwrap();
        }
        world.see();
        world
    }

    pub(crate) fn id(&self, who: usize) -> AccountId {
        AccountId::derive(&self.keys[who].public(), 0)
    }

    /// Opens the next account, with collateral.
    pub(crate) fn open(&mut self, who: usize) {
        let (number, owner) = (who.try_into().unwrap(), self.keys[who].public());
        let (asset, amount) = (QUOTE, 500_000 * DOLLAR);
        let deposit = self.setting.deposit(number, owner, asset, 2 * amount);
        self.ask(&[], deposit).unwrap();
        self.ask(&[who], Body::Post { asset, amount }).unwrap();
    }

    pub(crate) fn grant(&mut self, who: usize, amount: u128) -> Result<(), RejectCode> {
        let (venue, feed) = (self.id(VENUE), ETH_FEED);
        let body = Body::GrantBudget {
            venue,
            feed,
            amount,
        };
        self.ask(&[who], body)
    }

    pub(crate) fn ask(&mut self, signers: &[usize], body: Body) -> Result<(), RejectCode> {
        let signers: Vec<AccountId> = signers.iter().map(|who| self.id(*who)).collect();
        let signed = self.setting.signed(&self.market, &signers, body);
        self.carry_out(&signed).map(drop)
    }

    fn context(&self) -> Context {
        Context {
            round: Round(self.height.0 + 1),
            now_ms: self.now_ms,
            epoch: Epoch(1),
        }
    }

    /// Orders an operation.
    pub(crate) fn carry_out(&mut self, signed: &SignedOperation) -> Result<Applied, RejectCode> {
        self.market.apply_with(self.context(), signed, &Either)
    }

    /// The next price of the underlying.
    pub(crate) fn price(&mut self, price: i64) {
        self.prices += 1;
        self.pass(1_000);
        let round = round_of(self.prices, self.now_ms, price, &[], &[]);
        let body = self.setting.oracle(&self.market, ETH_FEED, round);
        self.ask(&[], body).unwrap();
    }

    pub(crate) fn list_future(&mut self, instrument: InstrumentId, expiry_ms: u64) {
        let listing = listing_of(instrument, ETH_FEED, Terms::Future { expiry_ms });
        self.ask(&[], self.setting.list(listing)).unwrap();
    }

    /// Gives somebody a lot on another feed, which halts.
    pub(crate) fn strand(&mut self, who: usize) {
        let (instrument, price) = (InstrumentId(2), 60_000 * ONE);
        let listing = listing_of(instrument, BTC_FEED, Terms::Perpetual);
        let tell = |world: &mut Self, number, price| {
            world.pass(1);
            let round = round_of(number, world.now_ms, price, &[], &[]);
            let body = world.setting.oracle(&world.market, BTC_FEED, round);
            world.ask(&[], body).unwrap();
        };
        tell(self, 1, price);
        self.ask(&[], self.setting.list(listing)).unwrap();
        let leg = Leg {
            instrument,
            lots: 1,
            price,
        };
        self.ask(&[who, OUTSIDER], Body::Trade(vec![leg])).unwrap();
        tell(self, 2, price / 2);
    }

    /// Time goes on, and so does the chain.
    pub(crate) fn pass(&mut self, ms: u64) {
        self.now_ms += ms;
        self.end_block();
    }

    pub(crate) fn end_block(&mut self) {
        let context = self.context();
        self.market.end_of_block(context);
        self.height = self.height.next();
    }

    /// The chain goes on for longer than a batch is good, and the venue sees that.
    pub(crate) fn outlast_batches(&mut self) {
        (0..BATCH_ROUNDS + 5).for_each(|_| self.end_block());
        self.see();
    }

    /// Where the chain is.
    pub(crate) fn at(&self) -> At {
        let (epoch, height) = (self.epoch, self.height);
        At { epoch, height }
    }

    /// Where what is ordered now will stand.
    pub(crate) fn next(&self) -> At {
        let (epoch, height) = (self.epoch, self.height.next());
        At { epoch, height }
    }

    /// The chain as it is, to go back to.
    pub(crate) fn keep(&self) -> (Height, Market) {
        let entries = self.market.entries().collect::<Vec<_>>();
        let market = Market::restore(self.setting.facts, entries);
        (self.height, market.unwrap())
    }

    /// Another committee goes on: after a loss, from what was kept.
    pub(crate) fn turn(&mut self, kept: Option<(Height, Market)>) {
        self.epoch = Epoch(self.epoch.0 + 1);
        if let Some((last, market)) = kept {
            let (before, epoch) = (self.losses.all().iter().copied(), self.epoch);
            self.losses = before.chain([Loss { epoch, last }]).collect();
            (self.height, self.market) = (last, market);
        }
        self.end_block();
    }

    /// The venue learns the state of the chain as far as it concerns its clients.
    pub(crate) fn see(&mut self) {
        let view = self.view();
        self.venue.see(&view, self.now_ms).unwrap();
    }

    pub(crate) fn view(&self) -> View {
        let clients = [VENUE, ADA, BOB, LATECOMER].map(|who| self.id(who));
        let concerns = |key: &EntryKey| match key {
            EntryKey::Account(id) => clients.contains(id),
            EntryKey::Budget(BudgetKey { account, .. }) => clients.contains(account),
            EntryKey::Clock
            | EntryKey::Parameters
            | EntryKey::Asset(_)
            | EntryKey::Feed(_)
            | EntryKey::Instrument(_)
            | EntryKey::Cancels(_) => true,
            _ => false,
        };
        View {
            at: self.at(),
            losses: self.losses.clone(),
            entries: self
                .market
                .entries()
                .filter(|(key, _)| concerns(key))
                .collect(),
        }
    }

    /// An order with the next nonce, good for a minute.
    pub(crate) fn draft(&mut self, who: usize, lots: i64, price: i64) -> Order {
        self.nonce += 1;
        Order {
            chain: self.setting.facts.chain,
            shard: self.setting.facts.shard,
            account: self.id(who),
            venue: self.id(VENUE),
            instrument: PERPETUAL,
            is_buy: lots > 0,
            lots: lots.unsigned_abs(),
            limit_price: price * ONE,
            fee_cap_ppm: 1_000,
            is_reduce_only: false,
            expires: Expiry::Time(self.now_ms + 60_000),
            nonce: self.nonce,
        }
    }

    pub(crate) fn sign(&self, who: usize, order: Order) -> SignedOrder {
        let tag = DomainTag::OrderSignature;
        SignedOrder {
            signature: self.keys[who].sign(tag, &order.id().0),
            order,
        }
    }

    /// Places an order: to buy, or to sell if `lots` are negative.
    pub(crate) fn place(
        &mut self,
        who: usize,
        lots: i64,
        price: i64,
        manner: Manner,
    ) -> Result<Placed, Refusal> {
        let order = self.draft(who, lots, price);
        let signed = self.sign(who, order);
        self.venue.order(&signed, manner, self.now_ms)
    }

    /// What the venue wants done, once that is durable.
    pub(crate) fn effects(&mut self) -> Effects {
        self.venue.require_whole_journal().unwrap();
        let effects = self.venue.take_effects(self.now_ms);
        self.journal.append(&effects.records).unwrap();
        self.journal.flush().unwrap();
        effects
    }

    /// Has the chain order a batch, and gives its id and receipt.
    pub(crate) fn order(&mut self, batch: &SignedOperation) -> (Hash32, Outcome) {
        let outcome = match self.carry_out(batch) {
            Ok(applied) => Outcome::Market {
                deltas: applied.deltas,
                events: applied.events,
            },
            Err(code) => Outcome::Rejected { code },
        };
        (batch.operation.id(), outcome)
    }

    /// Ada buys a lot from Bob. Gives the batches that are handed in then.
    pub(crate) fn trade(&mut self) -> Vec<SignedOperation> {
        self.place(BOB, -1, 2_000, Manner::Limit).unwrap();
        self.place(ADA, 1, 2_000, Manner::Limit).unwrap();
        self.effects().batches
    }

    /// Has the chain execute a batch of one trade, and tells the venue.
    pub(crate) fn settle(&mut self, batch: &SignedOperation) {
        let (id, outcome) = self.order(batch);
        std::assert_matches!(outcome, Outcome::Market { .. });
        self.end_block();
        self.venue.settle(id, self.at(), &outcome);
        let ended = self.effects().trades;
        assert!(matches!(ended[..], [trade] if trade.end.is_some_and(|end| end.refused.is_none())));
    }

    /// Kills the venue, with all that was not durable, and starts it anew.
    pub(crate) fn crash(&mut self, seed: u64) {
        self.disk.crash(seed);
        let (journal, state, _) = Journal::open(self.disk.clone(), [1; 32]).unwrap();
        self.go_back_to(state);
        self.journal = journal;
    }

    /// Starts the venue anew with a state that it has had.
    pub(crate) fn go_back_to(&mut self, state: State) {
        let key = IdentitySecret::from_bytes(&[1; 32]);
        self.venue = Venue::new(self.setting.facts, self.id(VENUE), key, state);
    }

    /// Starts the venue anew on an empty disk.
    pub(crate) fn lose_journal(&mut self) {
        self.disk = MemoryDisk::new();
        self.crash(0);
    }

    /// Lots that an account holds on the chain.
    pub(crate) fn held(&self, who: usize) -> i64 {
        self.market
            .account(&self.id(who))
            .unwrap()
            .lots_of(PERPETUAL)
    }
}
