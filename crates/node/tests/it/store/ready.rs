//! A validator is ready while it is of use, and says what it waits for.

use tonic::transport::Endpoint;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;

use super::committee::{Committee, SIZE, Seat, stop_all, until};

async fn is_serving(seat: &Seat) -> bool {
    let address = seat.node.addresses().public;
    let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
    let mut client = HealthClient::new(endpoint.connect_lazy());
    let answer = client.check(HealthCheckRequest::default()).await.unwrap();
    answer.into_inner().status() == ServingStatus::Serving
}

/// Waits until the validator waits for this, and tells so everywhere.
async fn until_it_waits(seat: &Seat, wait: &str) {
    until(wait, || async {
        let (status, is_ready) = (seat.status().await, wait.is_empty());
        status.waits_for == wait
            && status.info.unwrap().ready == Some(is_ready)
            && is_serving(seat).await == is_ready
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_validator_is_ready_only_with_a_quorum() {
    let committee = Committee::new(85);
    let first = committee.start(0).await;
    until_it_waits(&first, "2 of 3 peers").await;
    let mut others = vec![committee.start(1).await];
    until_it_waits(&first, "1 of 2 peers").await;
    for index in 2..SIZE {
        others.push(committee.start(index).await);
    }
    until_it_waits(&first, "").await;
    let gone = others.split_off(1);
    stop_all(gone).await;
    until_it_waits(&first, "1 of 2 peers").await;
    others.push(first);
    stop_all(others).await;
}
