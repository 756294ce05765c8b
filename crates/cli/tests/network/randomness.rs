//! `quorate randomness show` tells a round that is not due from a chain that is late.

use quorate_files::genesis_file;

use crate::committee::{Committee, finished, leisurely, until};

#[tokio::test(flavor = "multi_thread")]
async fn rounds_are_shown_with_their_times() {
    let committee = Committee::start_paced(leisurely);
    let endpoint = committee.public(0);
    let show = |more: &[&str]| {
        let output = finished(&[&["randomness", "show", "--endpoint", &endpoint], more].concat());
        let [text, story] = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap());
        (output.status.code(), text, story)
    };
    let has_a_round = async || show(&[]).0 == Some(0);
    until("a round", || committee.log(0), has_a_round).await;
    let (_, _, story) = show(&["--json"]);
    assert!(story.contains("the endpoint itself"), "{story}");

    // The same key, and rounds that began long before the chain did.
    let mut genesis = genesis_file::read(&committee.path("genesis.json")).unwrap();
    let rounds = genesis.rounds.as_mut().unwrap();
    (rounds.genesis_time, rounds.period) = (1_577_836_800, 60);
    let early = committee.path("early.json");
    genesis_file::write_new(&genesis, &early).unwrap();
    let early = format!("--genesis={}", early.display());

    let (code, text, story) = show(&[&early, "--round=1"]);
    assert_eq!((code, story.as_str()), (Some(0), ""));
    assert!(text.contains("Wed, 01 Jan 2020 00:00:00 GMT"), "{text}");
    let (code, _, story) = show(&[&early]);
    assert_eq!(code, Some(0));
    assert!(story.contains("the chain is late"), "{story}");
    let (code, _, story) = show(&[&early, "--round=1441"]);
    assert_eq!(code, Some(4));
    assert!(
        story.contains("is due at Thu, 02 Jan 2020 00:00:00"),
        "{story}"
    );
}
