//! What `quorate top` has seen of a network.

use std::collections::{BTreeSet, VecDeque};
use std::time::Instant;

use quorate_console::output::short_cause;
use quorate_rpc::admin::v1::{ConnectionState, GetStatusResponse, PeerStatus};

/// Rates that are kept of each validator, one a second.
const RATES: usize = 60;
/// Warnings that are kept.
const WARNINGS: usize = 100;

/// A network, as its validators describe it.
pub(super) struct Network {
    pub(super) members: Vec<Member>,
    /// The newest first.
    pub(super) warnings: VecDeque<Warning>,
    /// Nothing is taken up while somebody reads.
    pub(super) paused: bool,
    /// Rows of members that lie above the first one shown.
    pub(super) above: usize,
}

/// One validator that is asked.
pub(super) struct Member {
    pub(super) name: String,
    /// What it last said.
    pub(super) status: Option<GetStatusResponse>,
    /// Why it says nothing now.
    pub(super) absence: Option<Absence>,
    /// Certified heights a second, the newest last.
    pub(super) heights: VecDeque<f64>,
    /// Transactions a second.
    pub(super) transactions: f64,
    answered: Option<Instant>,
    /// Peers whose loss was told.
    lost: BTreeSet<u32>,
}

/// Why a validator tells no status, with what is said of that.
#[derive(PartialEq, Eq)]
pub(super) enum Absence {
    Silent(String),
    StandsBy(String),
    Joins(String),
}

/// Something that people should know.
pub(super) struct Warning {
    pub(super) at: Instant,
    pub(super) text: String,
    /// Whether it says that something is over.
    pub(super) good: bool,
}

impl Network {
    pub(super) fn new(names: impl Iterator<Item = String>) -> Self {
        let members = names.map(|name| Member {
            name,
            status: None,
            absence: None,
            heights: VecDeque::new(),
            transactions: 0.0,
            answered: None,
            lost: BTreeSet::new(),
        });
        Self {
            members: members.collect(),
            warnings: VecDeque::new(),
            paused: false,
            above: 0,
        }
    }

    /// Moves by so many rows, where `shown` members fit: no further than to where the last one is seen.
    pub(super) fn scroll(&mut self, rows: isize, shown: usize) {
        let last = self.members.len().saturating_sub(shown);
        self.above = self.above.saturating_add_signed(rows).min(last);
    }

    /// Takes up what a member said, or why it did not.
    pub(super) fn tell(
        &mut self,
        place: usize,
        now: Instant,
        answer: Result<GetStatusResponse, Absence>,
    ) {
        if self.paused {
            return;
        }
        let member = &mut self.members[place];
        let news = match answer {
            Ok(status) => member.answer(now, status),
            Err(absence) => member.miss(absence),
        };
        for (text, good) in news {
            let text = format!("{} {text}", member.name);
            self.warnings.push_front(Warning {
                at: now,
                text,
                good,
            });
        }
        self.warnings.truncate(WARNINGS);
    }

    /// What all have last said.
    pub(super) fn statuses(&self) -> impl Iterator<Item = &GetStatusResponse> {
        self.members.iter().filter_map(|it| it.status.as_ref())
    }

    /// The highest certified height that anybody has of the chain that a status is of.
    pub(super) fn certified(&self, of: &GetStatusResponse) -> u64 {
        let same = self.statuses().filter(|it| chain(it) == chain(of));
        let heights = same.map(GetStatusResponse::certified_height);
        heights.max().unwrap_or_default()
    }

    /// How many chains the validators are of.
    pub(super) fn chains(&self) -> usize {
        self.statuses().map(chain).collect::<BTreeSet<_>>().len()
    }
}

fn chain(status: &GetStatusResponse) -> &[u8] {
    status.info.as_ref().map_or(&[], |info| &info.chain_id)
}

impl Member {
    /// Whether it takes part, by its own word.
    pub(super) fn is_ready(&self) -> bool {
        self.absence.is_none()
            && self
                .status
                .as_ref()
                .is_some_and(|status| status.waits_for.is_empty())
    }

    /// What is new, and whether it is good.
    fn answer(&mut self, now: Instant, status: GetStatusResponse) -> Vec<(String, bool)> {
        let mut news = Vec::new();
        match self.absence.take() {
            Some(Absence::Silent(_)) => news.push(("answers again".into(), true)),
            Some(Absence::StandsBy(_)) => news.push(("has a seat".into(), true)),
            Some(Absence::Joins(_)) => news.push(("has joined".into(), true)),
            None => {}
        }
        let before = self.status.take().unwrap_or_default();
        if let Some(answered) = self.answered.replace(now) {
            let seconds = now.duration_since(answered).as_secs_f64().max(0.001);
            let rate = |now: u64, before: u64| {
                #[expect(clippy::cast_precision_loss, reason = "far below 2^52")]
                let more = now.saturating_sub(before) as f64;
                more / seconds
            };
            self.note_heights(rate(status.certified_height(), before.certified_height()));
            self.transactions = rate(status.transactions_total(), before.transactions_total());
        }
        if !is_same(&status.waits_for, &before.waits_for) {
            news.push(match status.waits_for.as_str() {
                "" => ("is in step".into(), true),
                waits => (format!("waits for {waits}"), false),
            });
        }
        for peer in &status.peers {
            let index = peer.validator();
            let mut earlier = before.peers.iter();
            let earlier = earlier.find(|earlier| earlier.validator() == index);
            if is_up(peer) {
                if self.lost.remove(&index) {
                    news.push((format!("sees validator {index} again"), true));
                }
            } else if earlier.is_some_and(is_up) && self.lost.insert(index) {
                let cause = short_cause(&peer.last_error);
                news.push((format!("has lost validator {index}: {cause}"), false));
            }
        }
        self.status = Some(status);
        news
    }

    fn miss(&mut self, absence: Absence) -> Vec<(String, bool)> {
        self.transactions = 0.0;
        self.note_heights(0.0);
        let news = match (&self.absence, &absence) {
            (Some(Absence::Silent(_)), Absence::Silent(_))
            | (Some(Absence::Joins(_)), Absence::Joins(_)) => None,
            (Some(before), _) if *before == absence => None,
            (_, Absence::Silent(cause)) => Some(format!("does not answer: {}", short_cause(cause))),
            (_, Absence::StandsBy(story)) => Some(format!("stands by: {story}")),
            (_, Absence::Joins(_)) => Some("joins by state sync".into()),
        };
        self.absence = Some(absence);
        news.into_iter().map(|news| (news, false)).collect()
    }

    fn note_heights(&mut self, rate: f64) {
        self.heights.push_back(rate);
        if self.heights.len() > RATES {
            self.heights.pop_front();
        }
    }
}

pub(super) fn is_up(peer: &PeerStatus) -> bool {
    peer.state() == ConnectionState::Connected
}

/// Whether two reasons to wait differ in numbers alone.
fn is_same(one: &str, other: &str) -> bool {
    let words = |text: &str| text.replace(|letter: char| letter.is_ascii_digit(), "");
    words(one) == words(other)
}
