//! What a turn to a committee with a key of its own takes of each member: its dealing, a look at as many as are needed, its share, and the
//! others' word that they have theirs.

#[path = "common/plain.rs"]
#[allow(dead_code, reason = "other benches use the rest")]
mod plain;

use std::hint::black_box;
use std::sync::Arc;
use std::time::Duration;

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crypto::IdentitySecret;
use quorate_crypto::pvss::{ChunkTable, EncryptionSecret, Sequential};
use quorate_dkg::{DealingName, Recipient, Sum, Terms};
use quorate_types::{Blake3, CeremonyId, DealingHash, DomainTag, ValidatorIndex};

use plain::processor_time;

/// Processor time of one thread, and what was made in it.
fn timed<T>(make: impl FnOnce() -> T) -> (Duration, T) {
    let start = processor_time();
    let made = black_box(make());
    (processor_time() - start, made)
}

fn main() {
    let mut rng = ChaCha20Rng::seed_from_u64(1);
    let table = ChunkTable::new();
    println!(
        "{:>8} {:>9} {:>9} {:>9} {:>9} {:>9} {:>9}",
        "members", "deal", "look", "add up", "share", "others", "all"
    );
    for members in [4u16, 16, 64, 128] {
        let people: Vec<(IdentitySecret, EncryptionSecret)> = (0..members)
            .map(|_| {
                let identity = IdentitySecret::generate(&mut rng);
                (identity, EncryptionSecret::generate(&mut rng))
            })
            .collect();
        let recipients = people.iter().map(|(identity, secret)| Recipient {
            identity: identity.public(),
            encryption_key: secret.public(),
        });
        let quorum = members - (members - 1) / 3;
        let id = CeremonyId([1; 32]);
        let terms = Terms::ordered(id, recipients.collect(), quorum, None);
        let terms = terms.expect("keys of their own");

        let (deal, first) = timed(|| terms.deal(&people[0].0, None, &mut rng));
        let mut bodies = vec![first.expect("a dealer")];
        for (identity, _) in &people[1..usize::from(terms.dealings_needed())] {
            bodies.push(terms.deal(identity, None, &mut rng).expect("a dealer"));
        }
        let (look, dealings) = timed(|| {
            let dealings = bodies.iter().map(|(dealer, body)| {
                let dealing = terms.validate(*dealer, body, &Sequential);
                let hash = Blake3::new(DomainTag::DealingHash).chain(body).finish();
                let name: DealingName = (*dealer, DealingHash(hash));
                (name, Arc::new(dealing.expect("an honest dealing")))
            });
            dealings.collect::<Vec<_>>()
        });
        let (add, sum) = timed(|| Sum::new(&terms, dealings).expect("honest dealings"));
        let share_of = |index: ValidatorIndex| {
            let (_, secret) = &people[index.position()];
            let share = sum.recover(&terms, secret, index, &table);
            let share = share.expect("a share for each").share;
            sum.sign_ready(&share, index).expect("its own share")
        };
        let (share, own) = timed(|| share_of(ValidatorIndex(0)));
        // All words are alike: one is checked as often as there are others to wait for.
        let (others, ()) = timed(|| {
            for _ in 1..quorum {
                sum.verify_ready(ValidatorIndex(0), black_box(&own))
                    .expect("its own share");
            }
        });
        let all = deal + look + add + share + others;
        let shown = [deal, look, add, share, others, all].map(|time| {
            let milliseconds = time.as_secs_f64() * 1e3;
            format!("{milliseconds:>6.0} ms")
        });
        println!("{members:>8} {}", shown.join(" "));
    }
}
