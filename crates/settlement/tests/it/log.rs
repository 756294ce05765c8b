//! Logs of synthetic markets: what happens in one, that it happens again, and what is no log.

use std::collections::BTreeSet;

use quorate_settlement::log::{Difference, Log, LogError, Recorder, Replay, ReplayError, Section};
use quorate_settlement::synthetic::{Generator, QUOTE, Span};
use quorate_settlement::{Event, Market};
use quorate_types::{Decode, Encode, RejectCode};

const BLOCKS: u64 = 120;
const OPERATIONS: usize = 20;

/// A market through its whole span, and what happened in it, by kind of operation and event.
fn record(seed: u64, blocks: u64) -> (Recorder, BTreeSet<String>) {
    let span = Span {
        start_ms: 1_000_000_000,
        length_ms: 864_000_000,
        rounds: 2 * BLOCKS,
    };
    let generator = Generator::alone(seed, span);
    let mut recorder = Recorder::new(generator.market().unwrap());
    let mut seen = BTreeSet::new();
    for block in 0..blocks {
        let context = span.context(block, BLOCKS);
        let operations = generator.next(recorder.market(), context, OPERATIONS);
        recorder.block(context, operations, |signed, result| {
            let Ok(applied) = result else {
                return;
            };
            seen.insert(signed.operation.body.name().to_owned());
            for event in &applied.events {
                let event = format!("{event:?}");
                seen.insert(event.split(' ').next().unwrap().to_owned());
            }
            if let [Event::Absorbed { insurance, .. }, ..] = applied.events.as_slice()
                && *insurance > 0
            {
                seen.insert("insured".into());
            }
        });
        recorder.market().check().unwrap();
    }
    (recorder, seen)
}

fn follow(log: &Log) -> Result<Market, ReplayError> {
    let mut replay = Replay::new(log)?;
    for block in &log.blocks {
        replay.follow(block, |_, _| ())?;
    }
    Ok(replay.market().clone())
}

#[test]
fn a_market_has_everything_in_it_and_its_log_leads_to_the_same_states() {
    let (mut recorder, seen) = record(1, BLOCKS);
    for happened in [
        "deposit",
        "list",
        "oracle round",
        "trade",
        "batch of fills",
        "grant line",
        "fund",
        "novate",
        "mark",
        "settlement price",
        "Halted",
        "Called",
        "Cured",
        "Liquidated",
        "Absorbed",
        "insured",
        "PaidOut",
        "Purged",
        "Withdrawn",
    ] {
        assert!(seen.contains(happened), "{happened} is not in {seen:?}");
    }
    let books = recorder.market().books(QUOTE).unwrap();
    assert!(books.are_balanced() && books.insurance >= 0 && books.fees > 0);
    let file = recorder.log().to_file();
    let log = Log::from_file(&file).unwrap();
    assert_eq!(log, *recorder.log());
    assert_eq!(follow(&log).unwrap().digest(), recorder.market().digest());
}

#[test]
fn what_leads_elsewhere_is_found_where_it_does() {
    let (recorder, _) = record(2, 12);
    let whole = recorder.log().clone();
    let mut log = whole.clone();
    log.blocks[4].digest.0[0] ^= 1;
    let difference = follow(&log).unwrap_err();
    std::assert_matches!(
        difference,
        ReplayError::Differs {
            block: 5,
            difference: Difference::State { .. }
        }
    );
    // A signature that is not the signer's: rejected now, and applied then.
    let mut log = whole;
    let block = log.blocks.last_mut().unwrap();
    let position = block
        .operations
        .iter()
        .position(|logged| logged.rejected.is_none() && !logged.signed.signatures.is_empty());
    let position = position.unwrap();
    block.operations[position].signed.signatures[0].0[9] ^= 1;
    assert_eq!(
        follow(&log).unwrap_err(),
        ReplayError::Differs {
            block: 12,
            difference: Difference::Outcome {
                operation: position + 1,
                logged: None,
                now: Some(RejectCode::BadSignature),
            },
        }
    );
}

#[test]
fn what_is_no_log_is_refused_with_what_is_wrong() {
    let (recorder, _) = record(3, 4);
    let file = recorder.log().to_file();
    assert_eq!(
        Log::from_file(b"%PDF-1.7\n and more"),
        Err(LogError::Foreign)
    );
    assert_eq!(Log::from_file(&file[..10]), Err(LogError::Foreign));
    let mut newer = file.clone();
    newer[16] = 3;
    assert_eq!(Log::from_file(&newer), Err(LogError::Version { found: 3 }));
    let whole = u64::try_from(file.len()).unwrap();
    for length in [17, 20, 26, 1_000, file.len() - 1] {
        let cut = Log::from_file(&file[..length]);
        std::assert_matches!(cut, Err(LogError::Length { .. }), "{length} {cut:?}");
    }
    let longer = [&file[..], &[0]].concat();
    let (expected, found) = (whole, whole + 1);
    assert_eq!(
        Log::from_file(&longer),
        Err(LogError::Length { expected, found })
    );
    let mut damaged = file.clone();
    *damaged.last_mut().unwrap() ^= 1;
    assert_eq!(
        Log::from_file(&damaged),
        Err(LogError::Damaged(Section::Block(4)))
    );
    let mut damaged = file;
    damaged[100] ^= 1;
    assert_eq!(
        Log::from_file(&damaged),
        Err(LogError::Damaged(Section::Start))
    );
}

#[test]
fn blocks_have_one_encoding() {
    let (recorder, _) = record(4, 3);
    for block in &recorder.log().blocks {
        let bytes = block.to_bytes();
        let decoded = quorate_settlement::log::LogBlock::from_bytes(&bytes).unwrap();
        assert_eq!(decoded, *block);
    }
}
