//! Certificates that no validator has made, though its shares have signed them.

use std::path::Path;

use quorate_console::client::Client;
use quorate_console::keys;
use quorate_crypto::ThresholdPublic;
use quorate_files::genesis_file;
use quorate_files::keystore::Passphrase;
use quorate_types::{Certificate, Decode, Hash32, Header, Height, Signature, ValidatorIndex};
use serde_json::Value;

use crate::committee::finished;

/// Signs any header under the first shares in a shard's folder.
pub(crate) fn signer(shard: &Path) -> impl Fn(&Header) -> Signature + use<> {
    let genesis = genesis_file::read(&shard.join("genesis.json")).unwrap();
    let passphrase = Passphrase::from_file(&shard.join("passphrase")).unwrap();
    let secrets = [0, 1, 2].map(|index| {
        let path = shard.join(format!("validator-{index}/key/share.json"));
        (
            ValidatorIndex(index),
            keys::share(&path, &passphrase).unwrap(),
        )
    });
    let shares: Vec<_> = genesis.members.iter().map(|it| it.share_key).collect();
    let public = ThresholdPublic::parse(&genesis.group_key, &shares, secrets.len()).unwrap();

    move |header| {
        let message = header.hash().signing_bytes();
        let signed = secrets
            .each_ref()
            .map(|(index, it)| (*index, it.sign_share(&message)));
        public.combine(&message, &signed).unwrap().signature
    }
}

/// Files with certificates of these heights, each of another state, under the first shares in a shard's folder. Their headers are like the
/// first one at `model`.
pub(crate) async fn certificates<const N: usize>(
    shard: &Path,
    model: &str,
    heights: [u64; N],
) -> [String; N] {
    of_epochs(shard, model, heights.map(|height| (0, height))).await
}

/// The same, each so many epochs after the first, and at a height.
pub(crate) async fn of_epochs<const N: usize>(
    shard: &Path,
    model: &str,
    places: [(u64, u64); N],
) -> [String; N] {
    let genesis = genesis_file::read(&shard.join("genesis.json")).unwrap();
    let sign = signer(shard);
    let show = ["--json", "certificate", "show", "--height", "1"];
    let shown = finished(&[&show[..], &["--endpoint", model]].concat());
    let mut shown: Value = serde_json::from_slice(&shown.stdout).unwrap();
    let client = Client::connect(model).await.unwrap();
    let answer = client.certificate(Some(Height(1))).await.unwrap();
    let mut header = Certificate::from_bytes(&answer.canonical).unwrap().header;
    (header.chain, header.shard) = (genesis.chain_id(), genesis.shard);
    shown["header"]["chain"] = header.chain.to_hex().into();
    shown["header"]["shard"] = header.shard.0.into();
    let (first, mut number) = (header.epoch.0, 0);
    places.map(|(later, height)| {
        header.epoch.0 = first + later;
        shown["header"]["epoch"] = header.epoch.0.into();
        number += 1;
        (header.height, header.state_root) = (Height(height), Hash32([number; 32]));
        shown["header"]["height"] = height.into();
        shown["header"]["state_root"] = header.state_root.to_hex().into();
        shown["signing_bytes"] = hex::encode(header.hash().signing_bytes()).into();
        shown["signature"] = sign(&header).to_hex().into();
        let file = shard.join(format!("invented-{number}.json"));
        std::fs::write(&file, shown.to_string()).unwrap();
        file.display().to_string()
    })
}
