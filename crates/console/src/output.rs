//! Facts on standard output: JSON for programs, aligned text for people.

use std::io::Write;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf, absolute, is_separator};

use anyhow::{Context, anyhow};
use quorate_files::keystore::Keystore;
use serde::Serialize;

use crate::failure::{Failure, Kind, OrFail};

/// Most characters of an error in a table.
const CAUSE_CHARS_MAX: usize = 60;
const NO_JSON: &str = "the answer has no JSON form";

/// Prints `fact` as JSON, or what `text` makes of it.
pub fn print<T: Serialize>(
    json: bool,
    fact: &T,
    text: impl FnOnce(&T) -> String,
) -> anyhow::Result<()> {
    let shown = if json {
        serde_json::to_string_pretty(fact).context(NO_JSON)?
    } else {
        harmless(&text(fact))
    };
    to_reader(&shown).map(drop)
}

/// The same for one fact of many, whose JSON takes one line. Breaks once nobody reads them any more.
pub fn line<T: Serialize>(
    json: bool,
    fact: &T,
    text: impl FnOnce(&T) -> String,
) -> anyhow::Result<ControlFlow<()>> {
    let shown = if json {
        serde_json::to_string(fact).context(NO_JSON)?
    } else {
        harmless(&text(fact))
    };
    to_reader(&shown)
}

fn to_reader(shown: &str) -> anyhow::Result<ControlFlow<()>> {
    match writeln!(std::io::stdout().lock(), "{}", shown.trim_end()) {
        Ok(()) => Ok(ControlFlow::Continue(())),
        // A reader that has seen enough (`| head`) is no failure.
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(ControlFlow::Break(())),
        Err(error) => Err(error).context("cannot write to standard output"),
    }
}

/// Texts quote validators, who must not steer a terminal: of all control characters only line breaks and tabs stay.
pub(crate) fn harmless(text: &str) -> String {
    let steers = |letter: char| letter.is_control() && !matches!(letter, '\n' | '\t');
    text.replace(steers, "\u{fffd}")
}

/// Writes a file that was asked for, over an older one that is no key store.
pub fn write(path: &Path, content: &[u8]) -> Result<(), Failure> {
    Keystore::require_none(path).or_fail(Kind::File)?;
    std::fs::write(path, content)
        .with_context(|| format!("cannot write {}", path.display()))
        .or_fail(Kind::File)
}

/// Fails before long work if [`write()`] is sure to refuse one of these files after it.
pub fn require_writable<'a>(paths: impl IntoIterator<Item = &'a PathBuf>) -> Result<(), Failure> {
    for path in paths {
        Keystore::require_none(path).or_fail(Kind::File)?;
        let folder = path.parent().filter(|it| !it.as_os_str().is_empty());
        let why = match folder {
            _ if path.is_dir() => "it is a directory",
            Some(folder) if !folder.is_dir() => "there is no such directory",
            _ => continue,
        };
        let error = anyhow!("cannot write {}: {why}", path.display());
        return Err(Failure::new(Kind::File, error));
    }
    Ok(())
}

/// Fails before what is long or cannot be undone, unless a new file can have this name.
pub fn require_new(path: &Path) -> Result<(), Failure> {
    let folder = path.parent().filter(|it| !it.as_os_str().is_empty());
    let name = path.display();
    let error = match folder {
        _ if path.exists() => anyhow!("{name} is there already: name a new file"),
        _ if name.to_string().ends_with(is_separator) => anyhow!("{name} is no name of a file"),
        Some(folder) if !folder.is_dir() => {
            anyhow!(
                "cannot write {name}: there is no directory {}",
                folder.display()
            )
        }
        _ => return Ok(()),
    };
    Err(Failure::new(Kind::File, error))
}

/// Fails if a picture would be written over the file that it is of.
pub fn require_apart(file: Option<&Path>, picture: Option<&Path>) -> Result<(), Failure> {
    let place = |path: &Path| path.canonicalize().or_else(|_| absolute(path)).ok();
    match file.and_then(place).zip(picture.and_then(place)) {
        Some((file, picture)) if file == picture => {
            let error = anyhow!("--svg would write over {}", file.display());
            Err(Failure::new(Kind::Usage, error))
        }
        _ => Ok(()),
    }
}

/// Lines of `name  value`, the values aligned.
pub fn list<'a>(lines: impl AsRef<[(&'a str, String)]>) -> String {
    let lines = lines.as_ref();
    let width = lines.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    lines
        .iter()
        .map(|(name, value)| format!("{name:width$}  {value}\n"))
        .collect()
}

/// A table with a line under its head.
pub fn table<const N: usize>(
    head: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    let mut table = comfy_table::Table::new();
    table.load_style(comfy_table::presets::UTF8_BORDERS_ONLY);
    table.set_header(head);
    for row in rows {
        table.add_row(row);
    }
    table.to_string()
}

/// A number with its thousands apart.
pub fn grouped(number: impl Into<u128>) -> String {
    let digits = number.into().to_string();
    let mut text = String::with_capacity(digits.len() * 4 / 3);
    for (position, digit) in digits.chars().enumerate() {
        if position > 0 && (digits.len() - position) % 3 == 0 {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Members by their places: `0, 2, 3`.
#[must_use]
pub fn listed(members: &[u16]) -> String {
    let members: Vec<String> = members.iter().map(u16::to_string).collect();
    members.join(", ")
}

/// An error as short as a table needs it: the innermost message if it is a chain of them, as validators of 0.1.0 tell it.
pub fn short_cause(error: &str) -> String {
    let innermost = error
        .rsplit_once("message: \"")
        .and_then(|(_, rest)| rest.split('"').next())
        .filter(|message| !message.is_empty())
        .unwrap_or(error);
    if innermost.chars().count() <= CAUSE_CHARS_MAX {
        return innermost.to_owned();
    }
    innermost
        .chars()
        .take(CAUSE_CHARS_MAX - 1)
        .chain(['…'])
        .collect()
}

#[cfg(test)]
mod tests {
    use super::{CAUSE_CHARS_MAX, grouped, require_new, short_cause};

    #[test]
    fn a_new_file_needs_a_free_name_in_a_directory() {
        let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
        require_new(&folder.join("new")).unwrap();
        for name in ["Cargo.toml", "new/", "new/file"] {
            assert!(require_new(&folder.join(name)).is_err(), "{name}");
        }
    }

    #[test]
    fn thousands_stand_apart() {
        for (number, text) in [
            (0u64, "0"),
            (999, "999"),
            (1_000, "1,000"),
            (1_234_567, "1,234,567"),
        ] {
            assert_eq!(grouped(number), text);
        }
    }

    #[test]
    fn errors_are_as_short_as_a_table_needs_them() {
        let refused = "code: 'The service is currently unavailable', message: \"Connection refused (os error 111)\", \
                       source: tonic::transport::Error(Transport, ConnectError(Os { code: 111, kind: \
                       ConnectionRefused, message: \"Connection refused\" }))";
        assert_eq!(short_cause(refused), "Connection refused");
        assert_eq!(short_cause(""), "");
        assert_eq!(short_cause("another chain"), "another chain");
        let long = short_cause(&"ä".repeat(CAUSE_CHARS_MAX + 1));
        assert_eq!(long.chars().count(), CAUSE_CHARS_MAX);
        assert!(long.ends_with('…'), "{long}");
    }
}
