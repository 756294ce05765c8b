//! The proof of a withdrawal is money: it outlives the other receipts, and those who executed it.

use std::path::Path;

use quorate_files::config::Pruning;

use quorate_node::database::{self, Fault, Part};
use quorate_settlement::simulation::QUOTE;
use quorate_settlement::{Body, SignedOperation};
use quorate_store::tables::{Batch, Table};
use quorate_types::{Claim, Encode, Hash32, Height, Outcome, TransactionId};
use quorate_validator::CHECKPOINT_HEIGHTS;

use super::committee::{Committee, Seat, stop_all, until};
use super::database::{SINGLE, assert_good, changed, checked, directory, only_fault};
use super::database::{tables_in, tables_of, verify};
use super::market::Market;
use super::sync::reach;

const WITHDRAWALS: Table = Table("withdrawals");
const PLACE: Table = Table("place");
const DESTINATION: Hash32 = Hash32([0xde; 32]);

fn withdrawal(market: &Market, sequence: u64) -> SignedOperation {
    let body = Body::Withdraw {
        asset: QUOTE,
        amount: 5,
        destination: DESTINATION,
    };
    market.keys.sign(&[(0, sequence)], body)
}

/// Whether a validator gives a file that proves it, as a vault wants it.
async fn proves(market: &Market, seat: &Seat, id: TransactionId) -> bool {
    let Ok(file) = seat.receipt_proof(id).await else {
        return false;
    };
    let proved = market.trusted.verify_bundle(&file).unwrap();
    let Claim::Receipt { receipt, .. } = proved.claim() else {
        panic!("{:?}", proved.claim());
    };
    assert_eq!(receipt.transaction, id);
    matches!(receipt.outcome, Outcome::Market { .. })
}

/// Leaves the receipts of one height.
fn prune(committee: &Committee, path: &Path, index: u16) {
    let keep = Pruning {
        receipt_heights: 1,
        ..Pruning::default()
    };
    let directory = directory(committee, path, index);
    database::prune(&directory, &keep, &mut |_, _, _| ()).unwrap();
}

fn kept_in(committee: &Committee, path: &Path) -> u64 {
    let checks = verify(committee, path).unwrap();
    assert_good(&checks);
    checked(&checks, Part::Withdrawals)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_withdrawal_is_proved_after_pruning_and_by_who_joins() {
    let market = Market::new(44);
    let committee = &market.committee;
    let seats = committee.start_all_but_the_last().await;
    reach(&seats, 1).await;
    let (mut ids, mut places) = (Vec::new(), Vec::new());
    for sequence in 0..2 {
        let signed = withdrawal(&market, sequence);
        let outcome = market.apply(&seats[0], &signed).await.outcome.unwrap();
        ids.push(TransactionId(signed.operation.id().0));
        places.push((outcome.height, outcome.inclusion.unwrap().index()));
    }
    let height = places[1].0;
    let checkpoint = (height + 10).next_multiple_of(CHECKPOINT_HEIGHTS);
    reach(&seats, checkpoint + 12).await;
    stop_all(seats).await;
    let market = market.calm();
    let committee = &market.committee;
    let first = committee.data_dir(0);
    assert_eq!(kept_in(committee, &first), 2);

    // 0.1.0 has them among its receipts alone.
    let released = changed(committee, "released", |batch, _| {
        batch.delete_below(WITHDRAWALS, [255; 8]);
        for (id, (height, index)) in ids.iter().zip(&places) {
            let index = u32::try_from(*index).unwrap().to_be_bytes();
            batch.put(
                SINGLE,
                id.0,
                [&height.to_be_bytes()[..], &index, &[2]].concat(),
            );
        }
    });
    assert_eq!(kept_in(committee, &released), 0);
    prune(committee, &released, 0);
    assert_eq!(kept_in(committee, &released), 2);

    // Nobody has the receipts any more, and who is asked first has the money go elsewhere.
    for index in 0..3 {
        prune(committee, &committee.data_dir(index), index);
    }
    let (tables, mut batch) = (tables_in(committee, &first), Batch::new());
    let (key, mut row) = tables.last(WITHDRAWALS).unwrap().unwrap();
    let place = row.windows(32).position(|bytes| bytes == DESTINATION.0);
    row[place.unwrap()] ^= 1;
    tables.commit(batch.put(WITHDRAWALS, key, row)).unwrap();
    drop(tables);
    let fault = only_fault(verify(committee, &first).unwrap(), Part::Withdrawals);
    std::assert_matches!(fault, Fault::Withdrawal { number: 1 });

    // While nobody gives the first certificate the history is not whole. Withdrawals do not wait for that.
    let give_from = |lowest| {
        for index in 0..3 {
            let tables = tables_of(committee, &committee.data_dir(index), index);
            let row = Height(lowest).to_bytes();
            tables
                .commit(Batch::new().put(PLACE, b"lowest", row))
                .unwrap();
        }
    };
    give_from(2);
    let mut seats = committee.start_all_but_the_last().await;
    assert!(seats[1].lowest_receipts().await > height);
    seats.push(committee.join(3).await);
    assert!(seats[3].lowest_receipts().await > height);
    for id in &ids {
        let outcome = || async { seats[3].outcome(id.0.to_vec().into()).await.is_ok() };
        until("the withdrawal is fetched", outcome).await;
    }
    assert!(!seats[3].serves(1).await);
    stop_all(seats).await;

    give_from(1);
    let seats = committee.start_all().await;
    for seat in [&seats[1], &seats[3]] {
        for id in &ids {
            until("the withdrawal is proved", || proves(&market, seat, *id)).await;
        }
        // Who hands it in again is told of the first time.
        let again = market.apply(seat, &withdrawal(&market, 1)).await;
        assert_eq!(again.outcome.unwrap().height, height);
    }
    stop_all(seats).await;
}
