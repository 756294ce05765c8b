//! How far a start is, for whoever supervises the process: standing by may take weeks, and joining hours.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::watch;

/// What a validator that starts is at.
#[derive(Clone, Debug, Default)]
pub struct Stage(Arc<Mutex<Option<Doing>>>);

#[derive(Debug)]
struct Doing {
    what: &'static str,
    story: watch::Receiver<String>,
}

impl Stage {
    /// In words for people, some of which may be a peer's. None while the validator waits for nobody.
    #[must_use]
    pub fn now(&self) -> Option<String> {
        let doing = self.doing();
        let Doing { what, story } = doing.as_ref()?;
        let goes_on = story.has_changed().is_ok();
        goes_on.then(|| format!("{what}: {}", *story.borrow()))
    }

    /// The validator does `what` for as long as somebody tells the `story` of it.
    pub(super) fn follow(&self, what: &'static str, story: watch::Receiver<String>) {
        *self.doing() = Some(Doing { what, story });
    }

    fn doing(&self) -> MutexGuard<'_, Option<Doing>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stage_ends_with_its_story() {
        let (stage, story) = (Stage::default(), watch::Sender::new("asks".to_owned()));
        assert_eq!(stage.now(), None);
        stage.follow("joins", story.subscribe());
        story.send_replace("has half".to_owned());
        assert_eq!(stage.now().as_deref(), Some("joins: has half"));
        drop(story);
        assert_eq!(stage.now(), None);
    }
}
