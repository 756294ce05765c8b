//! The manual's reference of the configuration has every key, with the default that it has here.

use std::collections::BTreeMap;
use std::path::Path;

use quorate_files::config::{Config, KEYS};
use toml::Table;

const MANUAL: &str = include_str!("../../../../docs/configuration.md");

#[test]
fn the_manual_has_every_key_with_its_default() {
    let defaults = Config::default().values();
    // Those without a default need not be in a file.
    let known = KEYS.iter();
    let known = known.map(|key| (key.name.to_owned(), defaults.get(key.name).cloned()));
    let known: BTreeMap<_, _> = known.collect();
    let missing = defaults.keys().filter(|key| !known.contains_key(*key));
    assert_eq!(missing.collect::<Vec<_>>(), Vec::<&String>::new());

    let manual = without_links(MANUAL);
    for key in KEYS {
        let rows = manual
            .lines()
            .filter(|line| line.starts_with(&format!("| `{}` |", key.name)));
        let ends = format!(" | {} |", key.about);
        let rows: Vec<&str> = rows.filter(|row| !row.ends_with(&ends)).collect();
        assert_eq!(rows, Vec::<&str>::new(), "KEYS says: {}", key.about);
    }

    let rows = MANUAL.lines().filter_map(|line| {
        let mut cells = line.strip_prefix("| `")?.split(" | ");
        let key = cells.next()?.strip_suffix('`')?;
        let default = match cells.next()? {
            "none" => None,
            code => {
                let assignment = format!("value = {}", code.trim_matches('`'));
                Some(assignment.parse::<Table>().ok()?["value"].clone())
            }
        };
        Some((key.to_owned(), default))
    });
    assert_eq!(rows.collect::<BTreeMap<_, _>>(), known);
}

/// The text as people read it: `[words](place)` are the words.
fn without_links(text: &str) -> String {
    let mut parts = text.split("](");
    let mut plain = parts.next().unwrap().to_owned();
    for part in parts {
        let start = plain.rfind('[').unwrap();
        plain.remove(start);
        plain.push_str(part.split_once(')').unwrap().1);
    }
    plain
}

#[test]
fn the_example_of_the_manual_is_read() {
    let example = MANUAL.split("```toml\n").nth(1).unwrap();
    let example = example.split("```").next().unwrap();
    let key = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";
    let other = "3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c";
    let example = example.replace("6a1f…", key).replace("b07c…", other);
    let config = Config::parse(&example, Path::new("validator.toml")).unwrap();
    assert_eq!(config.peers.len(), 2);
}

#[test]
fn a_file_with_comments_says_what_the_configuration_does() {
    let key = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";
    let given = format!(
        "data_dir = \"else where\"\npassphrase_file = \"p\"\n[listen]\npublic = \"0.0.0.0:80\"\n[log]\nlevel = \"debug\"\n\
         [[peers]]\nidentity = \"{key}\"\naddress = \"ada.example.net:7102\"\n"
    );
    let path = Path::new("validator.toml");
    for given in [given.as_str(), ""] {
        let config: Config = toml::from_str(given).unwrap();
        let text = config.to_commented_toml("Two lines\nfor people.", &["ada"]);
        assert_eq!(
            Config::parse(&text, path).unwrap(),
            Config::parse(given, path).unwrap()
        );
        let set = text
            .lines()
            .filter(|line| line.contains(" = ") && !line.starts_with('#'));
        let wanted = given.lines().filter(|line| line.contains(" = "));
        assert_eq!(set.collect::<Vec<_>>(), wanted.collect::<Vec<_>>());
        for key in KEYS {
            let short = key.name.rsplit('.').next().unwrap();
            let stands = |line: &str| {
                line.trim_start_matches("# ")
                    .starts_with(&format!("{short} ="))
            };
            assert!(text.lines().any(stands), "{short} is missing in\n{text}");
        }
        assert!(
            text.lines().all(|line| line.chars().count() <= 120),
            "{text}"
        );
    }
}
