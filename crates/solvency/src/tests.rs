//! Constraints on every row, and what a dishonest prover might write instead.

use std::collections::BTreeMap;

use p3_air::{Air, BaseAir, DebugConstraintBuilder};
use p3_binary_field::BinaryField8 as F;
use p3_field::PrimeCharacteristicRing;
use p3_matrix::dense::RowMajorMatrixView;
use p3_matrix::stack::VerticalPair;
use quorate_types::{
    Account, AccountLayout, AssetId, AssetInfo, Encode, Hash32, Height, IdentityKey, RulesNumber,
    StateKey,
};

use crate::air::{Group, SolvencyAir};
use crate::columns::{HALF, SUM, WAITING, WIDTH};
use crate::proof::Claim;
use crate::rows::{IV, Op, Row, compress, flag, input, rows, words};
use crate::trace::trace;
use crate::tree::Tree;

const ASSET: AssetId = AssetId(1);

/// A state and what its accounts hold of [`ASSET`].
pub(crate) struct State {
    pub(crate) tree: Tree,
    pub(crate) entries: BTreeMap<StateKey, Vec<u8>>,
    total: u128,
}

/// So many accounts, each with [`ASSET`] alone.
fn accounts(count: u32) -> Vec<Account> {
    let account = |number: u32| {
        let hash = blake3::hash(&number.to_le_bytes());
        let mut account = Account::new(IdentityKey(*hash.as_bytes()), number);
        account.layout = AccountLayout::Blocks;
        account.lanes.insert(0, 7);
        account.free.insert(ASSET, u128::from(number + 1) << 70);
        account
    };
    (0..count).map(account).collect()
}

fn of(accounts: &[Account]) -> State {
    let mut entries = BTreeMap::new();
    let mut total = 0;
    for account in accounts {
        total += account.free_of(ASSET) + account.held_of(ASSET);
        entries.insert(StateKey::Account(account.id()), account.to_bytes());
    }
    State {
        tree: Tree::new(entries.clone(), Height(1)).unwrap(),
        entries,
        total,
    }
}

/// Accounts, and everything else that a shard's state has.
pub(crate) fn state(count: u32) -> State {
    let state = of(&accounts(count));
    let mut entries = state.entries;
    let info = AssetInfo {
        decimals: 2,
        supply: state.total,
        fees: 0,
    };
    entries.insert(StateKey::Asset(ASSET), info.to_bytes());
    entries.insert(StateKey::Rules, RulesNumber(2).to_bytes());
    entries.insert(StateKey::Sitting, vec![1, 2, 3]);
    entries.insert(StateKey::Crossing(Hash32([9; 32])), vec![4; 100]);
    State {
        tree: Tree::new(entries.clone(), Height(1)).unwrap(),
        entries,
        ..state
    }
}

impl State {
    fn rows(&self) -> Vec<Row> {
        rows([&self.tree])
    }

    fn claim(&self, total: u128) -> Claim {
        Claim {
            asset: ASSET,
            roots: vec![self.tree.hash],
            total,
        }
    }
}

/// What is claimed of rows, and what is changed in their columns.
struct Story {
    rows: Vec<Row>,
    claim: Claim,
    cells: Vec<(usize, usize, bool)>,
}

impl Story {
    fn new(rows: Vec<Row>, claim: Claim) -> Self {
        let cells = Vec::new();
        Self { rows, claim, cells }
    }

    /// Writes a hash into columns of a row.
    fn put(&mut self, row: usize, column: usize, bytes: &[u8]) {
        for (at, byte) in bytes.iter().enumerate() {
            let bits = (0..8).map(|bit| (row, column + 8 * at + bit, byte >> bit & 1 == 1));
            self.cells.extend(bits);
        }
    }

    /// The first row that breaks a constraint, all of them or those without a group.
    fn broken(&self, without: Option<Group>) -> Option<usize> {
        let mut air = SolvencyAir::new(self.claim.asset.0);
        air.without = without;
        let mut words = trace(&self.rows, self.claim.asset.0).0.values;
        for &(row, column, is_set) in &self.cells {
            let word = &mut words[row / 64 * WIDTH + column];
            *word = *word & !(1 << (row % 64)) | u64::from(is_set) << (row % 64);
        }
        let row = |at: usize| -> Vec<F> {
            let words = &words[at / 64 * WIDTH..][..WIDTH];
            let bit = |word: &u64| F::from_bool(word >> (at % 64) & 1 == 1);
            words.iter().map(bit).collect()
        };
        let public: Vec<F> = self.claim.public();
        let last = self.rows.len() - 1;
        // For each 64 rows, a bit for those that differ from the next one in some column. The last of them counts as one that does.
        let differences =
            |words: &[u64]| words.iter().fold(1 << 63, |all, it| all | (it ^ (it >> 1)));
        let differences: Vec<u64> = words.chunks(WIDTH).map(differences).collect();
        let is_as_next = |at: usize| differences[at / 64] >> (at % 64) & 1 == 0;
        // Much of a table is padding. Amid equal rows the constraints read what they read a row before.
        let repeats = |at: usize| (2..last).contains(&at) && is_as_next(at - 1) && is_as_next(at);
        (0..=last).filter(|&at| !repeats(at)).find(|&at| {
            let (local, next) = (row(at), row(last.min(at + 1)));
            let view = RowMajorMatrixView::new_row;
            let none = || RowMajorMatrixView::new(&[], 0);
            let mut builder = DebugConstraintBuilder::<F>::new(
                at,
                VerticalPair::new(view(&local), view(&next)),
                VerticalPair::new(none(), none()),
                &public,
                F::from_bool(at == 0),
                F::from_bool(at == last),
                F::from_bool(at != last),
                &[],
            );
            air.eval(&mut builder);
            builder.has_failures()
        })
    }
}

/// Shown to hold, or not, with all constraints.
fn assert_honest(state: &State, what: &str) {
    let story = Story::new(state.rows(), state.claim(state.total));
    assert_eq!(story.broken(None), None, "{what}");
}

#[test]
fn honest_tables_keep_every_constraint() {
    assert_eq!(BaseAir::<F>::width(&SolvencyAir::new(1)), WIDTH);
    for count in [1, 2, 20] {
        assert_honest(&state(count), &format!("{count} accounts"));
    }
    let mut largest = accounts(3);
    let richest = &mut largest[1];
    richest.lanes = (0..64).map(|lane| (lane, 9)).collect();
    richest.free = (0..256).map(|asset| (AssetId(asset), 3)).collect();
    richest.held = (0..256).map(|asset| (AssetId(asset), 4)).collect();
    richest.lock_version = 5;
    assert_honest(&of(&largest), "17 chunks");
    // Sixteen blocks fill a chunk.
    for assets in [14, 15, 16] {
        largest[1].lanes.clear();
        largest[1].free = (0..assets).map(|asset| (AssetId(asset), 3)).collect();
        largest[1].held.clear();
        assert_honest(&of(&largest), &format!("{assets} balances"));
    }
}

/// What a dishonest prover tries, each with the constraints that stand against it.
fn lies() -> Vec<(&'static str, Group, Story)> {
    let two = of(&accounts(2));
    let mut split = accounts(2);
    split[0].free.insert(AssetId(7), 5);
    split[1].free.insert(AssetId(7), 5);
    let split = of(&split);
    let find = |rows: &[Row], op| rows.iter().position(|row| row.op == op).unwrap();
    let rest = |rows: &[Row]| *rows.last().unwrap();
    let amount = |row: &Row| {
        let words = row.input.block[1..5].iter().rev();
        words.fold(0, |sum, word| sum << 32 | u128::from(*word))
    };
    let mut lies = Vec::new();

    let mut rows = two.rows();
    let end = find(&rows, Op::End);
    let mut block = [0; 64];
    (block[0], block[4]) = (1, 100);
    rows[end].input.flags = flag::END;
    rows[end + 1] = Row {
        op: Op::Block,
        input: input(compress(&rows[end].input), &block, flag::END),
    };
    let story = Story::new(rows, two.claim(two.total + 100));
    lies.push(("atoms that are on no account", Group::Sequence, story));

    let mut rows = split.rows();
    let left_out = rows.remove(find(&rows, Op::Block));
    rows.push(rest(&rows));
    let story = Story::new(rows, split.claim(split.total - amount(&left_out)));
    lies.push(("a balance left out", Group::Settings, story));

    let mut rows = two.rows();
    let (head, left_out) = (find(&rows, Op::Head), find(&rows, Op::Block));
    let left_out = rows.remove(left_out);
    rows[head].input.flags |= flag::END | flag::ROOT;
    rows.push(rest(&rows));
    let story = Story::new(rows, two.claim(two.total - amount(&left_out)));
    lies.push((
        "an empty account in a full one's place",
        Group::Content,
        story,
    ));

    let mut rows = two.rows();
    let (leaf, left_out) = (find(&rows, Op::AccountLeaf), find(&rows, Op::Block));
    let (hash, left_out) = (compress(&rows[leaf].input), amount(&rows[left_out]));
    rows.drain(..=leaf);
    rows.resize(64, rest(&rows));
    let node = find(&rows, Op::TopPrev);
    let mut story = Story::new(rows, two.claim(two.total - left_out));
    story.put(node, WAITING, &bytes(hash));
    lies.push(("a subtree taken on trust", Group::Stack, story));

    let mut story = Story::new(two.rows(), two.claim(1));
    story.put(63, SUM, &1u128.to_le_bytes());
    story.put(63, HALF, &1u128.to_le_bytes());
    lies.push(("a sum that is none", Group::Sum, story));

    let story = Story::new(two.rows(), two.claim(two.total + 1));
    lies.push(("an atom too many", Group::Ends, story));
    lies
}

#[test]
fn each_lie_is_refused_and_passes_without_the_constraints_against_it() {
    for (what, group, story) in lies() {
        assert_ne!(story.broken(None), None, "{what}");
        assert_eq!(story.broken(Some(group)), None, "{what} without {group:?}");
    }
}

#[test]
fn more_lies_are_refused() {
    let state = state(5);
    let honest = state.rows();
    let refused = |what: &str, rows: Vec<Row>, claim: Claim| {
        assert_ne!(Story::new(rows, claim).broken(None), None, "{what}");
    };
    let mut other = state.claim(state.total);
    other.roots[0] = Hash32([7; 32]);
    refused("another root", honest.clone(), other);

    let balance = honest.iter().position(|row| row.op == Op::Block).unwrap();
    let amounts = accounts(5).into_iter().map(|of| of.free_of(ASSET));
    let words: u128 = honest[balance].input.block[3].into();
    let mut amounts = amounts.filter(|amount| amount >> 64 == words);
    let free = amounts.next().unwrap();
    let less = || state.claim(state.total - free);
    let mut changed = honest.clone();
    changed[balance].input.block[1..5].fill(0);
    refused("another amount, with a sum that fits", changed, less());
    let mut changed = honest.clone();
    changed[balance].input.block[0] = 2;
    refused("another asset", changed, less());
    let mut changed = honest.clone();
    changed[balance].input.block[15] = 1;
    refused("lanes", changed, less());

    // Its rows give way to a key's.
    let head = balance - 1;
    let key = *honest.iter().find(|row| row.op == Op::Key).unwrap();
    let mut hidden = honest.clone();
    hidden[head] = key;
    hidden[head + 1] = Row {
        op: Op::OtherLeaf,
        ..honest[head + 2]
    };
    hidden.remove(head + 2);
    hidden.push(*honest.last().unwrap());
    refused("an account as something else", hidden.clone(), less());
    // Now with the account's own key.
    let account = &state.tree_key(&honest[head + 2]);
    let tagged = [b"st-key\0\0", account.as_slice()].concat();
    hidden[head].input = input(IV, &tagged, flag::START | flag::END | flag::ROOT);
    refused("an account's key as another one's", hidden, less());

    let node = |row: &Row| matches!(row.op, Op::TopPrev | Op::PrevTop);
    let node = honest.iter().position(node).unwrap();
    for op in [
        Op::PrevNone,
        Op::NonePrev,
        Op::OtherLeaf,
        Op::AccountLeaf,
        Op::Parent,
    ] {
        let mut trusted = honest.clone();
        trusted[node].op = op;
        refused(
            "a node as something else",
            trusted,
            state.claim(state.total),
        );
    }
}

/// An account of version 1, whose lists a client reads and this does not, behind a chunk that passes for the beginning of its value.
#[test]
fn a_first_chunk_cannot_pass_for_a_later_one() {
    let mut old = Account::new(IdentityKey([3; 32]), 0);
    old.lanes.insert(0, 1);
    old.free = (0..16).map(|asset| (AssetId(asset), 9)).collect();
    let value = [b"st-value", old.to_bytes().as_slice()].concat();
    assert_eq!(value.len() % 64, 0);
    let mut rows = of(&accounts(1)).rows();
    rows.truncate(1);
    rows[0].input.flags |= flag::END;
    let blocks: Vec<&[u8]> = value.chunks(64).collect();
    let mut cv = IV;
    for (at, block) in blocks.iter().enumerate() {
        let end = if at + 1 == blocks.len() {
            flag::END | flag::ROOT
        } else {
            0
        };
        let (op, start) = if at == 0 {
            (Op::Start, flag::START)
        } else {
            (Op::Block, 0)
        };
        let input = input(cv, block, start | end);
        cv = compress(&input);
        rows.push(Row { op, input });
    }
    let place = StateKey::Account(old.id()).hash().0;
    let keyed = flag::START | flag::END | flag::ROOT | flag::KEYED;
    let leaf = [place, bytes(cv)].concat();
    rows.push(Row {
        op: Op::AccountLeaf,
        input: input(words(b"st-leaf"), &leaf, keyed),
    });
    // Whatever the tree has at this leaf's side, a committee can put the invented chunk there.
    let roots = [0, rows.len() - 1].map(|at| Hash32(bytes(compress(&rows[at].input))));
    rows.extend(crate::rows::rows([]));
    rows.truncate(64);
    let claim = Claim {
        asset: ASSET,
        roots: roots.to_vec(),
        total: 0,
    };
    let story = Story::new(rows, claim);
    assert_eq!(story.broken(None), Some(1), "its first block");
    assert_eq!(story.broken(Some(Group::Settings)), None);
}

fn bytes(words: [u32; 8]) -> [u8; 32] {
    let bytes: Vec<u8> = words.into_iter().flat_map(u32::to_le_bytes).collect();
    bytes.try_into().unwrap()
}

impl State {
    /// The encoded key of an account, by its leaf's row.
    fn tree_key(&self, leaf: &Row) -> Vec<u8> {
        let place: Vec<u8> = leaf.input.block[..8]
            .iter()
            .flat_map(|word| word.to_le_bytes())
            .collect();
        let key = self.entries.keys().find(|key| key.hash().0 == place[..]);
        key.unwrap().to_bytes()
    }
}
