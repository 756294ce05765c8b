//! What `devnet --init-only` leaves in `net`. Every chain takes a ceremony, so tests get copies of the same files.

use std::sync::LazyLock;

use crate::Desk;
use crate::kept::Kept;

/// One chain of four validators, with three accounts.
pub(crate) fn chain() -> Desk {
    static CHAIN: LazyLock<Kept> = LazyLock::new(|| lay_out(&[]));
    desk_with(&CHAIN)
}

/// Shards 1 and 2, the market 3, and a beacon whose epochs have 77 heights.
pub(crate) fn network() -> Desk {
    static NETWORK: LazyLock<Kept> =
        LazyLock::new(|| lay_out(&["--shards", "2", "--markets", "1", "--epoch-length", "77"]));
    desk_with(&NETWORK)
}

fn lay_out(more: &[&str]) -> Kept {
    let desk = Desk::new();
    let fixed = [
        "devnet",
        "--init-only",
        "--data-dir",
        "net",
        "--accounts",
        "3",
    ];
    let ran = desk.run(&[&fixed[..], more].concat());
    assert_eq!(ran.code, Some(0), "{}", ran.err);
    assert!(
        ran.err.contains("key ceremony"),
        "where the keys come from must be named: {}",
        ran.err
    );
    Kept::read(&desk.path(""))
}

fn desk_with(files: &Kept) -> Desk {
    let desk = Desk::new();
    files.write(&desk.path(""));
    desk
}
