//! Data of Ethereum's networks and of its own tests.

use std::collections::BTreeMap;

use quorate_ethereum::api::{
    AccountProof, ApiError, LightClientBootstrap, LightClientUpdate, SyncCommittee, block_header,
};
use quorate_ethereum::{
    BeaconHeader, Client, TrieError, TrieNode, UpdateError, storage_root, stored_word,
};
use quorate_types::{
    Encode, EthereumAddress, EthereumFork, EthereumForks, EthereumLayout, EthereumPreset, Hash32,
};
use serde::Deserialize;

#[derive(Deserialize)]
struct Mainnet {
    bootstrap: LightClientBootstrap,
    updates: Vec<LightClientUpdate>,
}

#[derive(Deserialize)]
struct Sequence {
    name: String,
    validators_root: String,
    trusted: String,
    bootstrap: LightClientBootstrap,
    steps: Vec<Step>,
}

#[derive(Deserialize)]
struct Step {
    update: LightClientUpdate,
    final_slot: u64,
}

#[derive(Deserialize)]
struct Proof {
    state_root: String,
    proof: AccountProof,
}

fn hash(text: &str) -> Hash32 {
    Hash32::from_hex(text.trim_start_matches("0x")).unwrap()
}

fn forks(
    preset: EthereumPreset,
    root: &str,
    version: [u8; 4],
    layout: EthereumLayout,
) -> EthereumForks {
    EthereumForks {
        preset,
        validators_root: hash(root),
        forks: vec![EthereumFork {
            epoch: 0,
            version,
            layout,
        }],
    }
}

#[test]
fn the_main_network_s_updates_are_followed() {
    let data: Mainnet = serde_json::from_str(include_str!("../data/mainnet.json")).unwrap();
    let root = "4b363db94e286120d76eb905340fdd4e54bfe9f06bf33ff6cf5ad27f511bfe95";
    let capella = [3, 0, 0, 0];
    let mut forks = forks(
        EthereumPreset::Mainnet,
        root,
        capella,
        EthereumLayout::Capella,
    );
    let trusted = BeaconHeader::from(&data.bootstrap.header.beacon).root();
    let start = data.bootstrap.start(&forks, &trusted).unwrap();
    let mut client = Client::new(&forks, &start);

    // The older one brings the committee that signed the later one.
    let [older, later] = data.updates.as_slice() else {
        panic!("there are two");
    };
    let sitting = &data.bootstrap.current_sync_committee;
    let next = older.next_sync_committee.as_ref().unwrap();
    let older = older.to_update(&forks, sitting).unwrap();
    let later = later.to_update(&forks, next).unwrap();
    assert_eq!(older.committee.absent.len(), 1);
    let bytes = (older.to_bytes().len(), later.to_bytes().len());
    assert!(bytes.0 < 1_700 && bytes.1 < 1_100, "{bytes:?}");

    let too_early = client.advance(&forks, &later);
    assert_eq!(
        too_early,
        Err(UpdateError::MissingCommittee { period: 863 })
    );
    client.advance(&forks, &older).unwrap();
    assert_eq!(client.slot(), start.slot);
    client.advance(&forks, &later).unwrap();
    assert_eq!((client.slot(), client.missing_period()), (7_070_047, 864));
    assert_eq!(client.blocks().len(), 1);

    // The same words under another fork are not theirs.
    forks.forks[0].version = [2, 0, 0, 0];
    let mut elsewhere = Client::new(&forks, &start);
    assert_eq!(
        elsewhere.advance(&forks, &older),
        Err(UpdateError::Signature)
    );
}

#[test]
fn ethereum_s_own_sequences_end_where_they_should() {
    let data = include_str!("../data/sequences.json");
    let sequences: Vec<Sequence> = serde_json::from_str(data).unwrap();
    assert_eq!(sequences.len(), 6);
    for sequence in sequences {
        let (version, layout) = match sequence.name.split_once('/').unwrap().0 {
            "deneb" => (4, EthereumLayout::Deneb),
            "electra" => (5, EthereumLayout::Electra),
            "fulu" => (6, EthereumLayout::Electra),
            _ => (7, EthereumLayout::Gloas),
        };
        let root = &sequence.validators_root;
        let mut forks = forks(EthereumPreset::Minimal, root, [version, 0, 0, 1], layout);
        if sequence.name == "fulu/gloas_fork" {
            forks.forks.push(EthereumFork {
                epoch: 3,
                version: [7, 0, 0, 1],
                layout: EthereumLayout::Gloas,
            });
        }
        let start = sequence.bootstrap.start(&forks, &hash(&sequence.trusted));
        let mut client = Client::new(&forks, &start.unwrap());
        // Committees by period, as a relayer keeps them.
        let first = forks.period(client.slot());
        let mut committees: Vec<SyncCommittee> = vec![sequence.bootstrap.current_sync_committee];
        for step in &sequence.steps {
            let period = forks.period(step.update.signature_slot.0) - first;
            let committee = &committees[usize::try_from(period).unwrap()];
            let update = step.update.to_update(&forks, committee).unwrap();
            let missing = client.missing_period();
            let advanced = client.advance(&forks, &update);
            if client.missing_period() > missing {
                committees.extend(step.update.next_sync_committee.clone());
            }
            let (name, slot) = (&sequence.name, update.attested.slot);
            assert_eq!(client.slot(), step.final_slot, "{name} at {slot}");
            // Steps that change what is final, or bring a committee, are taken; headers without finality are not.
            let is_final = update.finalized.slot > 0;
            if !is_final {
                assert_eq!(advanced, Err(UpdateError::NotFinal), "{name} at {slot}");
            }
        }
        assert!(committees.len() > 1, "{}", sequence.name);
    }
}

#[test]
fn headers_from_before_and_after_amsterdam_have_their_hashes() {
    let data = include_str!("../data/blocks.json");
    let blocks: Vec<BTreeMap<&str, &str>> = serde_json::from_str(data).unwrap();
    let numbers = blocks.into_iter().map(|block| {
        let wanted = hash(block["hash"]);
        for lacking in block.keys().filter(|name| **name != "hash") {
            let field = |name: &str| block.get(name).copied().filter(|_| name != *lacking);
            assert_eq!(block_header(&wanted, field), Err(ApiError::Block));
        }
        let header = block_header(&wanted, |name| block.get(name).copied()).unwrap();
        assert_eq!(header.state(), Some(hash(block["stateRoot"])));
        header.number().unwrap()
    });
    assert_eq!(numbers.collect::<Vec<_>>(), [11_800_128, 11_863_284]);
}

#[test]
fn a_word_of_the_deposit_contract_is_proved_and_no_other() {
    let data: Proof = serde_json::from_str(include_str!("../data/proof.json")).unwrap();
    let contract = EthereumAddress::from_hex("00000000219ab540356cbb839cbe05303d7705fa").unwrap();
    let nodes = |nodes: &[quorate_ethereum::api::Bytes]| -> Vec<TrieNode> {
        nodes.iter().map(|node| TrieNode(node.0.clone())).collect()
    };
    let account = nodes(&data.proof.account_proof);
    let words = nodes(&data.proof.storage_proof[0].proof);
    let state = hash(&data.state_root);
    let root = storage_root(&state, &contract, &account).unwrap();
    let mut place = Hash32::ZERO;
    place.0[31] = 1;
    let word = "2394e3bc4086a9625ae88307145a40ff4a4bf2c9a6755435bff86b22d6175d5f";
    assert_eq!(stored_word(&root, &place, &words), Ok(hash(word)));

    place.0[31] = 2;
    let other = stored_word(&root, &place, &words);
    std::assert_matches!(other, Err(TrieError::Absent | TrieError::Broken));
    let cut = storage_root(&state, &contract, &account[..account.len() - 1]);
    assert_eq!(cut, Err(TrieError::Length));
    assert_eq!(
        storage_root(&root, &contract, &account),
        Err(TrieError::Broken)
    );
}
