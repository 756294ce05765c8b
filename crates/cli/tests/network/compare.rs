//! `quorate bench compare`: this program beside itself, or beside a released one, if `QUORATE_RELEASED` names it.

use serde_json::Value;

use crate::committee::finished;

#[test]
fn a_program_is_compared_with_another_one_pair_by_pair() {
    let other = std::env::var("QUORATE_RELEASED");
    let other = other.unwrap_or_else(|_| env!("CARGO_BIN_EXE_quorate").to_owned());
    let what = ["--json", "bench", "compare", &other];
    let short = ["--pairs", "2", "--seconds", "2", "--warmup", "0"];
    let little = ["--rows", "transfers,opaque-4", "--load", "40"];
    let output = finished(&[&what[..], &short, &little].concat());
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{:?}: {error}", output.status);

    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let figures = report["figures"].as_array().unwrap();
    let names = figures.iter().map(|line| (&line["row"], &line["figure"]));
    let names: Vec<_> = names
        .map(|(row, figure)| (row.as_str().unwrap(), figure.as_str().unwrap()))
        .collect();
    let expected = [
        ("opaque-4", "commit p50"),
        ("opaque-4", "commit p99"),
        ("opaque-4", "certificate p50"),
        ("opaque-4", "certificate p99"),
        ("transfers", "processor time for each"),
    ];
    assert_eq!(names, expected);
    for line in figures {
        let ratios = line["ratios"].as_array().unwrap();
        assert_eq!(ratios.len(), 2, "{line}");
        let positive = |value: &Value| value.as_f64() > Some(0.0);
        assert!(ratios.iter().all(positive), "{line}");
        assert!(
            positive(&line["this"]) && positive(&line["other"]),
            "{line}"
        );
    }
}
