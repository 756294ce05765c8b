//! Shards that others take nothing more of, and what their next committee waits for.

use quorate_rpc::beacon::v1::BeaconShard;
use serde::Serialize;

/// How it is with such a shard.
#[derive(Clone, Serialize)]
pub(super) struct StoppedShard {
    shard: u32,
    /// The beacon's epoch since when.
    since_epoch: u64,
    /// Whether its own committee is there again.
    is_back: bool,
    /// Whether it has certified two things that exclude each other.
    is_forked: bool,
    /// No committee goes on below this height.
    anchored_height: Option<u64>,
    /// The height that another committee would go on from, once somebody has shown its certificate.
    shown_height: Option<u64>,
    /// The highest height that another shard has used.
    used_height: Option<u64>,
    /// Shards that have not said how far they have used it.
    unanswered: Vec<u32>,
    /// Whether the next committee has its key.
    has_next_key: bool,
}

impl StoppedShard {
    pub(super) fn of(shard: &BeaconShard) -> Option<Self> {
        let stopped = shard.stopped.as_ref()?;
        Some(Self {
            shard: shard.shard,
            since_epoch: stopped.since_epoch,
            is_back: stopped.is_back,
            is_forked: shard.forked,
            anchored_height: shard.anchored_height,
            shown_height: stopped.shown_height,
            used_height: stopped.used_height,
            unanswered: stopped.unanswered.clone(),
            // The other flag is for a committee that sits, and is never set while it is lost.
            has_next_key: shard.has_next_key || (shard.ready && !stopped.is_back),
        })
    }

    pub(super) fn text(&self) -> String {
        let Self {
            shard, since_epoch, ..
        } = self;
        let next = self.waits();
        format!("shard {shard} has stopped, since epoch {since_epoch}: {next}")
    }

    /// What happens next, or what somebody can do.
    fn waits(&self) -> String {
        if self.is_back {
            return "its committee is there again, and others hear it with its next key".into();
        }
        if self.is_forked {
            return "it has certified two histories, and people must decide what becomes of it"
                .into();
        }
        let (shown, used) = (self.shown_height, self.used_height);
        let Some(shown) = shown else {
            let least = self.anchored_height.max(used).unwrap_or(0);
            return format!(
                "start a validator that still has its state, certified up to height {least} at least (`quorate status`); nobody has \
                 shown where it goes on. If such ones run, `quorate doctor` says whether they reach the beacon. If one says that it has the state and no seat, list it under `peers` of one heir"
            );
        };
        if let Some(used) = used.filter(|used| *used > shown) {
            return format!(
                "others have used its height {used}, and nobody has shown more than {shown}: start all validators that still have its state"
            );
        }
        if !self.unanswered.is_empty() {
            let shards: Vec<String> = self.unanswered.iter().map(u32::to_string).collect();
            let shards = shards.join(" ");
            return format!(
                "waits until these shards have answered how far they have used it: {shards}"
            );
        }
        match self.has_next_key {
            true => format!(
                "another committee goes on above height {shown} with one of the next records"
            ),
            false => {
                "its next committee makes its key: whoever is drawn must run with --stand-by".into()
            }
        }
    }
}

/// The committee that the record names for a lost shard, and that the beacon has heard nothing of.
#[derive(Serialize)]
pub(super) struct Heirs {
    shard: u32,
    members: Vec<String>,
}

impl Heirs {
    pub(super) fn of(shard: &BeaconShard) -> Option<Self> {
        (!shard.heirs.is_empty()).then(|| Self {
            shard: shard.shard,
            members: shard.heirs.iter().map(hex::encode).collect(),
        })
    }

    pub(super) fn text(&self) -> String {
        let shard = self.shard;
        let line = |member| format!("heir     {member} of shard {shard}\n");
        let lines: String = self.members.iter().map(line).collect();
        format!(
            "{lines}shard {shard} was lost, and the beacon has no certificate of its heirs yet. If that lasts, see that they run, \
             and list a survivor under `peers` of one of them\n"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn heirs_are_named_though_their_shard_is_not_stopped() {
        let mut shard = BeaconShard {
            shard: 2,
            drawn: vec![vec![1].into()],
            ..BeaconShard::default()
        };
        assert!(Heirs::of(&shard).is_none());
        shard.heirs = vec![vec![0xab].into()];
        let text = Heirs::of(&shard).unwrap().text();
        assert!(text.starts_with("heir     ab of shard 2\nshard 2 was lost"));
    }

    #[test]
    fn those_who_have_their_key_are_not_told_to_make_one() {
        let shard = BeaconShard {
            ready: true,
            stopped: Some(quorate_rpc::beacon::v1::StoppedShard {
                shown_height: Some(7),
                ..Default::default()
            }),
            ..BeaconShard::default()
        };
        let text = StoppedShard::of(&shard).unwrap().text();
        assert!(text.contains("goes on above height 7"), "{text}");
    }

    #[test]
    fn it_says_what_a_stopped_shard_waits_for() {
        let mut stopped = StoppedShard {
            shard: 2,
            since_epoch: 5,
            is_back: false,
            is_forked: false,
            anchored_height: Some(6),
            shown_height: None,
            used_height: None,
            unanswered: vec![1, 3],
            has_next_key: false,
        };
        let mut next = |change: fn(&mut StoppedShard), says: &str| {
            change(&mut stopped);
            let text = stopped.text();
            assert!(text.starts_with("shard 2 has stopped, since epoch 5: "));
            assert!(text.contains(says), "{text}");
        };
        next(|_| {}, "certified up to height 6");
        next(|it| it.shown_height = Some(7), "used it: 1 3");
        next(|it| it.used_height = Some(9), "more than 7");
        next(
            |it| (it.used_height, it.unanswered) = (Some(7), Vec::new()),
            "--stand-by",
        );
        next(|it| it.has_next_key = true, "above height 7");
        next(|it| it.is_forked = true, "two histories");
        next(|it| it.is_back = true, "there again");
    }
}
