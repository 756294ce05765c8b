//! `listen.http`: files that prove themselves, for whoever asks with GET.

use std::net::SocketAddr;
use std::time::Duration;

use quorate_node::api::serve_http;
use quorate_types::{Claim, Height, ProofBundle, TransactionId};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use super::chain::{Chain, HEIGHTS, account, header, receipt};

/// Status, headers and body of an answer.
pub(crate) type Answer = (u16, String, Vec<u8>);

/// Asks in version 1.0, which knows no answers in pieces.
pub(crate) async fn ask(address: SocketAddr, method: &str, path: &str) -> Answer {
    let mut stream = TcpStream::connect(address).await.unwrap();
    let request = format!("{method} {path} HTTP/1.0\r\nhost: {address}\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = Vec::new();
    let read = timeout(Duration::from_secs(60), stream.read_to_end(&mut answer));
    read.await.expect("an answer").unwrap();
    let end = answer.windows(4).position(|bytes| bytes == b"\r\n\r\n");
    let body = answer.split_off(end.unwrap() + 4);
    let head = String::from_utf8(answer).unwrap().to_lowercase();
    let status = head.split(' ').nth(1).unwrap().parse().unwrap();
    (status, head, body)
}

fn is_account(claim: &Claim) -> bool {
    matches!(claim, Claim::Account { account: found, .. } if *found == account())
}

#[tokio::test]
async fn browsers_get_files_and_reasons() {
    let chain = Chain::new(HEIGHTS);
    chain.order(TransactionId([0xee; 32]), Some(5));
    chain.order(TransactionId([0xdd; 32]), None);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
    let stopped = async { drop(stopped.await) };
    let served = tokio::spawn(serve_http(listener, chain.clone(), stopped));

    let known = account().id();
    let of = |kind: &str, byte: &str| format!("/proof/{kind}/{}", byte.repeat(32));
    type Holds = fn(&Claim) -> bool;
    let cases: [(String, u64, Holds); 6] = [
        ("/proof/finality".into(), HEIGHTS, |claim| {
            *claim == Claim::finality(&header(HEIGHTS))
        }),
        ("/proof/finality/3".into(), 3, |claim| {
            *claim == Claim::finality(&header(3))
        }),
        (format!("/proof/account/{known}"), HEIGHTS, is_account),
        (format!("/proof/account/{known}?height=4"), 4, is_account),
        (of("account", "00"), HEIGHTS, |claim| {
            matches!(claim, Claim::NoAccount { .. })
        }),
        (of("receipt", "ee"), 5, |claim| {
            let expected = receipt(TransactionId([0xee; 32]));
            matches!(claim, Claim::Receipt { receipt, .. } if *receipt == expected)
        }),
    ];
    for (path, height, is_claimed) in cases {
        let (status, head, body) = ask(address, "GET", &path).await;
        assert_eq!(status, 200, "{path}: {}", String::from_utf8_lossy(&body));
        assert!(
            head.contains("access-control-allow-origin: *\r\n"),
            "{head}"
        );
        assert!(
            head.contains("content-type: application/octet-stream\r\n"),
            "{head}"
        );
        let bundle = ProofBundle::from_file(&body).unwrap();
        // Whatever is old is proved by the newest height.
        let found = bundle
            .past
            .as_ref()
            .map_or(bundle.newest.height, |past| past.height);
        assert_eq!(
            (found, bundle.newest.height.0 >= height),
            (Height(height), true),
            "{path}"
        );
        assert!(is_claimed(&bundle.claim), "{path}: {:?}", bundle.claim);
    }

    // As after a state sync.
    chain.advance(HEIGHTS, HEIGHTS, 4);
    let pruned = format!("/proof/account/{}?height=1", account().id().to_hex());
    let payee =
        "/proof/account/quorate16adfsqvzky9t042tlmfujeq88g8wzuhnm2nzxfd0qgdx3ac82ydpzqqqqq8ulu97";
    let cases: [(&str, String, u16, &str); 14] = [
        ("GET", "/proof/finality/3".into(), 503, "yet to fetch"),
        ("GET", pruned, 404, "still kept"),
        ("GET", payee.into(), 400, "is no payee"),
        ("GET", "/proof/finality/99".into(), 404, "above the head"),
        ("GET", "/proof/finality/0".into(), 400, "genesis"),
        ("GET", "/proof/finality/x".into(), 400, "ask for finality"),
        ("GET", "/proof/key/1".into(), 400, "only a beacon"),
        ("GET", of("receipt", "cc"), 404, "no transaction"),
        ("GET", of("receipt", "dd"), 503, "not executed yet"),
        // Why it failed is for the log.
        ("GET", of("receipt", "bb"), 500, "internal error"),
        ("GET", "/".into(), 404, ""),
        (
            "GET",
            "/quorate.ledger.v1.LedgerService/GetProof".into(),
            404,
            "",
        ),
        ("POST", "/proof/finality".into(), 405, ""),
        ("DELETE", "/proof/finality".into(), 405, ""),
    ];
    for (method, path, expected, told) in cases {
        let (status, _, body) = ask(address, method, &path).await;
        let body = String::from_utf8(body).unwrap();
        assert_eq!(status, expected, "{method} {path}: {body}");
        assert!(
            body.contains(told) && !body.contains("secret"),
            "{path}: {body}"
        );
    }
    drop(stop);
    served.await.unwrap().unwrap();
}
