//! A validator that was paused has its clients' transactions ordered as they came.

use quorate_validator::PoolLimits;

use super::*;

const DEPTH: u64 = 16;
const PAUSED: usize = 3;

/// Clients that send the next number whenever their validator has made a block.
struct Clients {
    sent: u8,
    after: Round,
}

impl Clients {
    fn send(&mut self, net: &mut Net<'_>) {
        let round = net.round_of(PAUSED);
        if std::mem::replace(&mut self.after, round) < round {
            let pool = net.members[PAUSED].pool.as_mut().unwrap();
            pool.push(Timestamp(net.now), vec![self.sent].into())
                .unwrap();
            self.sent += 1;
        }
    }
}

impl Net<'_> {
    fn round_of(&self, member: usize) -> Round {
        self.members[member].validator.status().round
    }
}

#[test]
fn nothing_overtakes_what_blocks_carried_that_came_too_late() {
    let (committee, keys) = committee();
    let mut options = options();
    options.rule.gc_depth = DEPTH;
    let mut net = net_paced(&committee, &keys, None, options);
    net.members[PAUSED].pool = Some(Pool::new(PoolLimits::default()));
    let mut clients = Clients {
        sent: 0,
        after: Round(0),
    };
    while net.round_of(PAUSED) < Round(12) {
        clients.send(&mut net);
        net.advance();
    }
    assert!(clients.sent - 5 <= u8::try_from(net.members[PAUSED].ordered.len()).unwrap());

    // What comes for it waits, as in the buffers of its connections.
    let mut unread = VecDeque::new();
    while net.round_of(0) < Round(12 + 3 * DEPTH) {
        match net.queue.front() {
            Some((PAUSED, _)) => unread.extend(net.queue.pop_front()),
            _ => net.advance(),
        }
    }
    // It reads that one by one, with a block for each round, while the others hear what it says and go on more slowly.
    while let Some((_, input)) = unread.pop_front() {
        clients.send(&mut net);
        net.step(PAUSED, input);
        let is_own =
            |(to, input): &(usize, Input)| *to == PAUSED && matches!(input, Input::Built(_));
        while let Some(at) = net.queue.iter().position(is_own) {
            let (_, built) = net.queue.remove(at).unwrap();
            net.step(PAUSED, built);
        }
    }
    let all: Vec<u8> = (0..clients.sent).collect();
    assert!(all.len() as u64 > 3 * DEPTH, "it left rounds out");
    let end = net.round_of(0).forward(3 * DEPTH);
    while net.members[PAUSED].ordered.len() < all.len() && net.round_of(0) < end {
        net.advance();
    }
    assert_eq!(net.members[PAUSED].ordered.concat(), all);
}
