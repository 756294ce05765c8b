//! Updates that are refused, each for its reason, and what long absence does.

use quorate_ethereum::mock::Mock;
use quorate_ethereum::{Absent, Client, NextCommittee, Update, UpdateError};
use quorate_types::{Decode, Encode, EthereumFork, EthereumLayout, Hash32};

/// Epochs of 8 slots, periods of 8 epochs.
const PERIOD: u64 = 64;

fn start(ethereum: &Mock) -> Client {
    Client::new(ethereum.forks(), &ethereum.start())
}

/// What becomes of an update that something was done to. The client must be as it was.
fn refused(
    ethereum: &Mock,
    client: &Client,
    update: &Update,
    change: impl FnOnce(&mut Update),
) -> UpdateError {
    let mut update = update.clone();
    change(&mut update);
    let mut after = client.clone();
    let error = after.advance(ethereum.forks(), &update).unwrap_err();
    assert_eq!(after, *client, "{error}");
    error
}

#[test]
fn each_untruth_is_refused_for_what_it_is() {
    let mut ethereum = Mock::new(7);
    let client = start(&ethereum);
    let update = ethereum.update();
    let refused = |change: fn(&mut Update)| refused(&ethereum, &client, &update, change);

    assert_eq!(
        refused(|update| update.signature[5] ^= 1),
        UpdateError::Signature
    );
    assert_eq!(
        refused(|update| update.attested.proposer += 1),
        UpdateError::Signature
    );
    assert_eq!(
        refused(|update| update.signature_slot = update.attested.slot),
        UpdateError::Slots
    );
    assert_eq!(
        refused(|update| update.finalized.slot += PERIOD),
        UpdateError::Slots
    );
    // Not final: another header, one without a proof, the signed one itself.
    assert_eq!(
        refused(|update| update.finalized.proposer += 1),
        UpdateError::NotFinal
    );
    assert_eq!(
        refused(|update| update.finality_path[0] = Hash32::ZERO),
        UpdateError::NotFinal
    );
    assert_eq!(
        refused(|update| update.finalized = update.attested),
        UpdateError::NotFinal
    );
    assert_eq!(
        refused(|update| update.execution_block.0[0] ^= 1),
        UpdateError::Execution
    );
    // A next committee that nothing proves.
    let made_up = |update: &mut Update| update.next.as_mut().unwrap().root.0[0] ^= 1;
    assert_eq!(refused(made_up), UpdateError::NextCommittee);
    // Keys that are not the committee's.
    assert_eq!(
        refused(|update| update.committee.sum[47] ^= 1),
        UpdateError::Committee
    );
    assert_eq!(
        refused(|update| update.committee.keys.0[0] ^= 1),
        UpdateError::Committee
    );
    // Paths as under another fork.
    let slot = update.attested.slot;
    let short = |update: &mut Update| update.finality_path.truncate(6);
    assert_eq!(refused(short), UpdateError::Fork { slot });
    let mut client = client.clone();
    client.advance(ethereum.forks(), &update).unwrap();
    assert_eq!(
        client.advance(ethereum.forks(), &update),
        Err(UpdateError::Known)
    );
}

#[test]
fn two_thirds_must_sign_and_the_absent_are_named() {
    let mut ethereum = Mock::new(8);
    let client = start(&ethereum);
    ethereum.end_epoch();
    // 32 members: 22 are two thirds, 21 are not.
    let ten: Vec<u16> = vec![0, 1, 4, 7, 8, 11, 19, 20, 21, 31];
    let enough = ethereum.update_without(&ten);
    client.clone().advance(ethereum.forks(), &enough).unwrap();
    let too_few = ethereum.update_without(&[ten.as_slice(), &[30]].concat());
    let (signed, members) = (21, 32);
    assert_eq!(
        refused(&ethereum, &client, &too_few, |_| {}),
        UpdateError::TooFew { signed, members }
    );

    // Whoever did not sign cannot be left out, made up or replaced.
    let hidden = |update: &mut Update| update.committee.absent.truncate(9);
    assert_eq!(
        refused(&ethereum, &client, &enough, hidden),
        UpdateError::Committee
    );
    let all_there = |update: &mut Update| {
        update.committee.absent.clear();
        update.committee.siblings.clear();
    };
    assert_eq!(
        refused(&ethereum, &client, &enough, all_there),
        UpdateError::Signature
    );
    let foreign = |update: &mut Update| update.committee.absent[3].key[9] ^= 1;
    assert_eq!(
        refused(&ethereum, &client, &enough, foreign),
        UpdateError::Committee
    );
    let outside = |update: &mut Update| update.committee.absent[9].index = 32;
    assert_eq!(
        refused(&ethereum, &client, &enough, outside),
        UpdateError::Committee
    );
}

#[test]
fn of_512_members_342_must_sign() {
    let ethereum = Mock::new(1);
    let mut forks = ethereum.forks().clone();
    forks.preset = quorate_types::EthereumPreset::Mainnet;
    let mut update = ethereum.update_without(&[]);
    let absent = |index| Absent {
        index,
        key: [0; 48],
    };
    let mut client = Client::new(&forks, &ethereum.start());
    update.committee.absent = (0..171).map(absent).collect();
    let error = client.advance(&forks, &update).unwrap_err();
    let (signed, members) = (341, 512);
    assert_eq!(error, UpdateError::TooFew { signed, members });
    // One more, and it is looked at.
    update.committee.absent.pop();
    let error = client.advance(&forks, &update).unwrap_err();
    assert!(!matches!(error, UpdateError::TooFew { .. }), "{error}");
}

#[test]
fn a_signature_counts_under_the_fork_of_the_slot_before_its_own() {
    let mut ethereum = Mock::new(9);
    let client = start(&ethereum);
    let update = ethereum.update();
    let fork = |epoch| EthereumFork {
        epoch,
        version: [6, 0, 0, 1],
        layout: EthereumLayout::Electra,
    };
    let slot = update.signature_slot;
    let mut forks = ethereum.forks().clone();
    // The signature is the first slot's of an epoch but one, so that the fork before rules.
    forks.forks.push(fork((slot - 1) / 8 + 1));
    client.clone().advance(&forks, &update).unwrap();
    forks.forks[1] = fork((slot - 1) / 8);
    assert_eq!(
        client.clone().advance(&forks, &update),
        Err(UpdateError::Signature)
    );
    // Blocks before the first fork that is known.
    forks.forks.remove(0);
    let first = update.finalized.slot;
    let error = client.clone().advance(&forks, &update);
    assert_eq!(error, Err(UpdateError::Fork { slot: first }));
}

#[test]
fn committees_change_with_the_period_and_only_where_that_is_final() {
    let mut ethereum = Mock::new(10);
    let mut client = start(&ethereum);
    let mut early = 0;
    for _ in 0..20 {
        let update = ethereum.update();
        let is_certain = update.next.is_some();
        if !is_certain {
            // Signed in the next period, while the final header is of the one before.
            let mut update = update.clone();
            let other = ethereum.committee(ethereum.forks().period(update.attested.slot) + 1);
            let root = other.root(ethereum.forks()).unwrap();
            let path = vec![Hash32::ZERO; 6];
            update.next = Some(NextCommittee { root, path });
            let error = client.clone().advance(ethereum.forks(), &update);
            assert_eq!(error, Err(UpdateError::NextCommittee));
            early += 1;
        }
        client.advance(ethereum.forks(), &update).unwrap();
        assert_eq!(client.slot(), ethereum.final_slot());
        let read = Client::from_bytes(&client.to_bytes()).unwrap();
        assert_eq!(read, client);
    }
    assert!(early >= 4, "{early}");
    assert_eq!(client.blocks().len(), 16);
    assert!(
        client.to_bytes().len() <= 760,
        "{}",
        client.to_bytes().len()
    );
}

#[test]
fn who_was_away_for_long_goes_on_with_one_update_a_period() {
    let mut ethereum = Mock::new(11);
    let mut client = start(&ethereum);
    let mut updates = Vec::new();
    for _ in 0..30 {
        updates.push(ethereum.update());
    }
    let newest = updates.last().unwrap();
    let missing = client.advance(ethereum.forks(), newest);
    assert_eq!(missing, Err(UpdateError::MissingCommittee { period: 1 }));
    while let Err(UpdateError::MissingCommittee { .. }) = client.advance(ethereum.forks(), newest) {
        let period = client.missing_period() - 1;
        let brings = |update: &&Update| {
            update.next.is_some() && ethereum.forks().period(update.attested.slot) == period
        };
        let update = updates.iter().find(brings).unwrap();
        client.advance(ethereum.forks(), update).unwrap();
    }
    assert_eq!(client.slot(), ethereum.final_slot());
}
