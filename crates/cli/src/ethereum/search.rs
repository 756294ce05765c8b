//! Finds the event of a deposit, at nodes that read only so many blocks for one question.

use std::ops::RangeInclusive;

use anyhow::anyhow;
use quorate_ethereum::Deposit;

/// How many blocks are asked for at once: the next of these after each failure.
const WIDTHS: [u64; 4] = [10_000, 1_000, 100, 10];

/// Goes back from the newest block, near which a deposit is unless relayers were away.
pub(super) struct Search {
    /// The vault's first block.
    since: u64,
    /// The deposit whose search a failure has cut short, and the newest block that was not read for it.
    unfinished: Option<(u64, u64)>,
}

impl Search {
    pub(super) const fn new(since: u64) -> Self {
        Self {
            since,
            unfinished: None,
        }
    }

    /// A deposit that the vault had after a block. `events` gives that one and the one before it, where these blocks have them.
    pub(super) async fn find(
        &mut self,
        number: u64,
        block: u64,
        events: impl AsyncFn(RangeInclusive<u64>) -> anyhow::Result<Vec<Deposit>>,
    ) -> anyhow::Result<Deposit> {
        let mut last = match self.unfinished.take() {
            Some((sought, last)) if sought == number => last,
            _ => block,
        };
        let mut failures = 0;
        while last >= self.since {
            let first = last.saturating_sub(WIDTHS[failures] - 1).max(self.since);
            let told = match events(first..=last).await {
                Ok(told) => told,
                Err(_) if failures + 1 < WIDTHS.len() => {
                    failures += 1;
                    continue;
                }
                Err(error) => {
                    self.unfinished = Some((number, last));
                    return Err(error);
                }
            };
            if let Some(deposit) = told.iter().find(|deposit| deposit.number == number) {
                return Ok(*deposit);
            }
            if !told.is_empty() {
                return Err(anyhow!(
                    "the execution node tells of the deposit before {number}, and not of that one: it may be behind"
                ));
            }
            let Some(before) = first.checked_sub(1) else {
                break;
            };
            last = before;
        }
        Err(anyhow!(
            "no event tells of deposit {number} from block {} on: see --since",
            self.since
        ))
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use anyhow::ensure;
    use quorate_types::{AssetId, IdentityKey};

    use super::*;

    const NEWEST: u64 = 24_000_000;

    /// Has deposit 6 in a block and deposit 7 perhaps in a later one.
    struct Node {
        blocks: [Option<u64>; 2],
        width_max: u64,
        /// Questions that it still takes.
        left: Cell<u64>,
    }

    impl Node {
        fn new(before: u64, sought: Option<u64>, width_max: u64) -> Self {
            Self {
                blocks: [Some(before), sought],
                width_max,
                left: Cell::new(1_000),
            }
        }

        async fn find(&self, search: &mut Search) -> anyhow::Result<u64> {
            let events = async |blocks: RangeInclusive<u64>| {
                ensure!(self.left.get() > 0, "too many questions");
                self.left.set(self.left.get() - 1);
                ensure!(blocks.end() - blocks.start() < self.width_max, "too wide");
                let told = (6..).zip(self.blocks);
                let told = told.filter(|(_, block)| block.is_some_and(|it| blocks.contains(&it)));
                let deposit = |(number, _)| Deposit {
                    number,
                    owner: IdentityKey([1; 32]),
                    sub: 0,
                    asset: AssetId(0),
                    amount: 1,
                };
                Ok(told.map(deposit).collect())
            };
            Ok(search.find(7, NEWEST, events).await?.number)
        }
    }

    #[tokio::test]
    async fn no_block_is_left_out_whatever_a_node_reads_at_once() {
        for (width_max, width) in [(u64::MAX, 10_000), (2_000, 1_000), (500, 100), (10, 10)] {
            for age in [0, width - 1, width, 3 * width - 1, 3 * width] {
                let block = NEWEST - age;
                for since in [0, block] {
                    let node = Node::new(block, Some(block), width_max);
                    assert_eq!(node.find(&mut Search::new(since)).await.unwrap(), 7);
                    assert!(node.left.get() >= 1_000 - 7);
                }
            }
        }
    }

    #[tokio::test]
    async fn a_search_goes_on_where_a_node_has_had_enough() {
        let node = Node::new(0, Some(NEWEST - 95), 10);
        let mut search = Search::new(0);
        node.left.set(8);
        let refused = node.find(&mut search).await.unwrap_err();
        assert_eq!(refused.to_string(), "too many questions");
        node.left.set(8);
        assert_eq!(node.find(&mut search).await.unwrap(), 7);
    }

    #[tokio::test]
    async fn a_search_ends_at_the_deposit_before_or_the_first_block_and_begins_anew() {
        let before = NEWEST - 25_000;
        for (since, words) in [(0, "may be behind"), (before + 1, "see --since")] {
            let mut search = Search::new(since);
            let behind = Node::new(before, None, u64::MAX);
            let missed = behind.find(&mut search).await.unwrap_err().to_string();
            assert!(missed.contains(words), "{missed}");
            assert_eq!(behind.left.get(), 1_000 - 3);
            let whole = Node::new(before, Some(NEWEST), u64::MAX);
            assert_eq!(whole.find(&mut search).await.unwrap(), 7);
        }
    }
}
