//! A breadth-first search that keeps the graph, so that it can be asked from where something can be reached.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use stateright::Model;

/// A model whose states are told apart by a key.
pub(super) trait Graph: Model {
    type Key: Copy + Ord;
    type Summary;
    fn key(&self, state: &Self::State) -> Self::Key;
    /// What is asked of a state when all are known.
    fn summary(state: &Self::State) -> Self::Summary;
    /// The shard whose log the action is an entry of.
    fn actor(action: &Self::Action) -> u8;
    /// The promise that is broken, if one is.
    fn broken(&self, state: &Self::State) -> Option<String>;
}

/// All that is reachable, or what came before a broken promise.
pub(super) struct Explored<W: Graph> {
    states: Vec<(W::Key, W::Summary)>,
    /// For each state, from which ones a step leads to it, and of which shard.
    before: Vec<Vec<(usize, u8)>>,
    pub(super) broken: Option<(String, Vec<W::Action>)>,
}

/// Explores everything that is reachable from the start, at most `most` states.
pub(super) fn explore<W: Graph>(world: &W, most: usize) -> Explored<W>
where
    W::Action: Clone,
{
    let mut numbers: BTreeMap<W::Key, usize> = BTreeMap::new();
    let mut parents: Vec<(usize, Option<W::Action>)> = Vec::new();
    let mut queue: VecDeque<(usize, W::State)> = VecDeque::new();
    let mut explored = Explored {
        states: Vec::new(),
        before: Vec::new(),
        broken: None,
    };
    for state in world.init_states() {
        numbers.insert(world.key(&state), 0);
        explored
            .states
            .push((world.key(&state), W::summary(&state)));
        explored.before.push(Vec::new());
        parents.push((0, None));
        queue.push_back((0, state));
    }
    let mut actions = Vec::new();
    while let Some((from, state)) = queue.pop_front() {
        actions.clear();
        world.actions(&state, &mut actions);
        for action in actions.iter().cloned() {
            let actor = W::actor(&action);
            let Some(next) = world.next_state(&state, action.clone()) else {
                continue;
            };
            let key = world.key(&next);
            if let Some(to) = numbers.get(&key) {
                explored.before[*to].push((from, actor));
                continue;
            }
            let to = explored.states.len();
            assert!(to < most, "more than {most} states");
            numbers.insert(key, to);
            explored.states.push((key, W::summary(&next)));
            explored.before.push(vec![(from, actor)]);
            parents.push((from, Some(action)));
            if let Some(broken) = world.broken(&next) {
                explored.broken = Some((broken, trace(&parents, to)));
                return explored;
            }
            queue.push_back((to, next));
        }
    }
    explored
}

fn trace<A: Clone>(parents: &[(usize, Option<A>)], mut at: usize) -> Vec<A> {
    let mut steps = Vec::new();
    while let (parent, Some(action)) = &parents[at] {
        steps.push(action.clone());
        at = *parent;
    }
    steps.reverse();
    steps
}

impl<W: Graph> Explored<W> {
    pub(super) fn count(&self) -> usize {
        self.states.len()
    }

    /// The keys of all states, each as `of` makes it.
    pub(super) fn keys(&self, of: impl Fn(&W::Key) -> W::Key) -> BTreeSet<W::Key> {
        self.states.iter().map(|(key, _)| of(key)).collect()
    }

    /// Whether some state is such.
    pub(super) fn any(&self, such: impl Fn(&W::Summary) -> bool) -> bool {
        self.states.iter().any(|(_, summary)| such(summary))
    }

    /// How many states there are from which no state with `goal` can be reached, if `silent` does nothing any more.
    pub(super) fn stuck(&self, goal: impl Fn(&W::Summary) -> bool, silent: Option<u8>) -> usize {
        let mut reaches: Vec<bool> = self.states.iter().map(|(_, it)| goal(it)).collect();
        let mut open: Vec<usize> = (0..reaches.len()).filter(|at| reaches[*at]).collect();
        while let Some(to) = open.pop() {
            for &(from, actor) in &self.before[to] {
                if !reaches[from] && Some(actor) != silent {
                    reaches[from] = true;
                    open.push(from);
                }
            }
        }
        reaches.iter().filter(|reached| !**reached).count()
    }
}
