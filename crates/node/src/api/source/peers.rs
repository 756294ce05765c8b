//! What the services for members ask of a validator.

use std::future::Future;

use bytes::Bytes;
use quorate_consensus::InventoryPart;
use quorate_types::{
    BlockRef, Certificate, FinalityShare, Height, RandomShare, Round, RulesNumber, Signature,
    ValidatorIndex,
};
use tokio::sync::watch;

use super::ViewError;

/// Where this validator stands, told to a peer that connects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Standing {
    /// The highest round of which a block of the caller is held here; 0 if none is.
    pub caller_highest: Round,
    /// Round of the last own block that was sent.
    pub own_round: Round,
    /// The highest certified height.
    pub certified: Height,
    /// The lowest height whose certificate is still kept.
    pub lowest: Height,
    /// The lowest round whose blocks are still kept; 1 if none was pruned.
    pub lowest_round: Round,
    /// The highest rules that the program knows.
    pub rules: RulesNumber,
}

/// What finality has for one height.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FinalityItem {
    /// The height is certified.
    Certificate(Box<Certificate>),
    /// It is not; this is the own share.
    Share(FinalityShare),
}

impl FinalityItem {
    /// The height.
    #[must_use]
    pub const fn height(&self) -> Height {
        match self {
            Self::Certificate(certificate) => certificate.header.height,
            Self::Share(share) => share.height,
        }
    }
}

/// What peers are due. Nothing may be answered here before what binds the validator to it is durable.
pub trait PeerSource: Send + Sync + 'static {
    /// Where this validator stands.
    fn standing(
        &self,
        caller: ValidatorIndex,
    ) -> impl Future<Output = Result<Standing, ViewError>> + Send;

    /// Own blocks at rounds >= `from`, ascending, none left out in between: at most `bytes_max` bytes of them, but at least
    /// one if there is any. [`ViewError::RoundPruned`] if blocks of round `from` are no longer kept.
    fn own_blocks(
        &self,
        from: Round,
        bytes_max: usize,
    ) -> impl Future<Output = Result<Vec<(Round, Bytes)>, ViewError>> + Send;

    /// Heights >= `from`, consecutive and at most `count`: the certificate of each certified one, the own share of each
    /// above. [`ViewError::NotFetched`] if the certificate of `from` is not here.
    fn finality(
        &self,
        from: Height,
        count: u32,
    ) -> impl Future<Output = Result<Vec<FinalityItem>, ViewError>> + Send;

    /// Those of `blocks` that are held, in order, until `bytes_max` is passed.
    fn fetch(
        &self,
        blocks: Vec<BlockRef>,
        bytes_max: usize,
    ) -> impl Future<Output = Result<Vec<Bytes>, ViewError>> + Send;

    /// Which blocks the log has.
    fn inventory(
        &self,
        part: InventoryPart,
    ) -> impl Future<Output = Result<Vec<BlockRef>, ViewError>> + Send;

    /// The own coin share of each of `rounds`, in order; `None` where it may not be told yet.
    fn coin_shares(
        &self,
        rounds: Vec<Round>,
    ) -> impl Future<Output = Result<Vec<Option<Signature>>, ViewError>> + Send;

    /// Own shares of heights >= `from`, consecutive and at most `count`; also of some that were certified a moment ago, for peers that
    /// collect shares of them.
    fn own_shares(&self, _from: Height, _count: u32) -> Vec<FinalityShare> {
        Vec::new()
    }

    /// Own shares for rounds of randomness that have no signature yet, ascending. Lower ones may be made later.
    fn random_shares(&self) -> Vec<RandomShare> {
        Vec::new()
    }

    /// Changes whenever [`PeerSource::own_blocks`], [`PeerSource::finality`] or [`PeerSource::random_shares`] has something new; the
    /// value means nothing. Closed once the node stops.
    fn changed(&self) -> watch::Receiver<u64>;
}
