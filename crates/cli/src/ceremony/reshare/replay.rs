//! A resharing, from its definition and an ordered list of dealings.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, anyhow};
use quorate_ceremony::Threads;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_dkg::Ceremony;
use quorate_dkg::reshare::{Ignored, Ordered, Reshare};

use super::list;
use crate::ceremony::define;
use crate::ceremony::evidence::what;

/// A resharing that waits for its dealings.
pub(super) fn begin(ceremony: Ceremony, definition: &Path) -> Result<Reshare, Failure> {
    Reshare::new(Arc::new(ceremony))
        .with_context(|| format!("{}", definition.display()))
        .or_fail(Kind::File)
}

/// A resharing with the dealings of an ordered list: all of them count, and they are enough.
pub(super) fn replay(definition: &Path, list: &Path) -> Result<Reshare, Failure> {
    let ceremony = define::read(definition)?;
    let dealings = list::read(list, &ceremony.id())?;
    let mut reshare = begin(ceremony, definition)?;
    for dealing in dealings {
        let dealer = dealing.dealer;
        let ordered = reshare.order(dealing, &Threads);
        if ordered != Ordered::Counted {
            let error = anyhow!(
                "{}: the dealing of old member {dealer} does not count: {}",
                list.display(),
                story(&ordered)
            );
            return Err(Failure::new(Kind::Unverified, error));
        }
    }
    reshare
        .handover()
        .with_context(|| format!("{} is not complete", list.display()))
        .or_fail(Kind::Unverified)?;
    Ok(reshare)
}

/// What became of a dealing, in words.
pub(super) fn story(ordered: &Ordered) -> String {
    match ordered {
        Ordered::Counted => "counts".into(),
        Ordered::Evidence(evidence) => format!("convicts its dealer: {}", what(evidence)),
        Ordered::Ignored(Ignored::Repeated) => "ignored: its dealer counts already".into(),
        Ordered::Ignored(Ignored::Enough) => "not needed: enough count already".into(),
        Ordered::Ignored(Ignored::NotSigned(fault)) => format!("refused: {fault}"),
    }
}
