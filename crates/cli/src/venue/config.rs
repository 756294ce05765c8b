//! The configuration file of a venue.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use quorate_console::client::listener;
use quorate_files::config::Log;
use serde::Deserialize;

/// What a venue is told by its operator. Paths are relative to the file.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Config {
    /// Where the venue keeps its journal: made at the first start, never restored from a backup.
    pub(super) data_dir: PathBuf,
    /// The market's genesis file.
    pub(super) genesis: PathBuf,
    /// Public listeners of validators: the next one is used when one fails.
    pub(super) endpoints: Vec<String>,
    /// Where clients connect.
    pub(super) listen: SocketAddr,
    /// The key store with the key of the venue's account.
    pub(super) keystore: PathBuf,
    /// Which of the key's accounts is the venue's.
    pub(super) sub: u32,
    /// A file whose first line opens the key store. Without it, as validators find it.
    pub(super) passphrase_file: Option<PathBuf>,
    /// What to log.
    pub(super) log: Log,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            data_dir: "venue-data".into(),
            genesis: "genesis.json".into(),
            endpoints: vec!["http://127.0.0.1:7100".into()],
            listen: SocketAddr::from((Ipv4Addr::LOCALHOST, 7500)),
            keystore: "venue.json".into(),
            sub: 0,
            passphrase_file: None,
            log: Log::default(),
        }
    }
}

impl Config {
    /// Reads and checks a file.
    pub(super) fn read(path: &Path) -> anyhow::Result<Self> {
        let shown = path.display();
        let text = std::fs::read_to_string(path);
        let text = text.with_context(|| format!("cannot read the configuration {shown}"))?;
        let mut config: Self = toml::from_str(&text).with_context(|| shown.to_string())?;
        ensure!(
            !config.endpoints.is_empty(),
            "{shown}: endpoints is empty: name the public listener of a validator"
        );
        for endpoint in &config.endpoints {
            let checked = listener(endpoint).map_err(anyhow::Error::msg);
            checked.with_context(|| format!("{shown}: endpoints has \"{endpoint}\""))?;
        }
        let directory = path.parent().unwrap_or(Path::new(""));
        let paths = [
            Some(&mut config.data_dir),
            Some(&mut config.genesis),
            Some(&mut config.keystore),
            config.passphrase_file.as_mut(),
        ];
        for relative in paths.into_iter().flatten() {
            *relative = directory.join(&*relative);
        }
        Ok(config)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> anyhow::Result<Config> {
        let directory = tempfile::tempdir()?;
        let path = directory.path().join("venue.toml");
        std::fs::write(&path, text)?;
        Config::read(&path)
    }

    #[test]
    fn files_are_read_with_paths_beside_them_and_mistakes_are_named() {
        let config = read("listen = \"127.0.0.1:0\"\nkeystore = \"key.json\"").unwrap();
        assert!(config.keystore.is_absolute() && config.keystore.ends_with("key.json"));
        assert_eq!(config.endpoints, ["http://127.0.0.1:7100"]);
        for (text, told) in [
            ("listen = \"here\"", "line 1"),
            ("sub = 1\nlisten_on = 4", "unknown field `listen_on`"),
            ("endpoints = []", "endpoints is empty"),
            (
                "endpoints = [\"127.0.0.1:7100\"]",
                "expected http://HOST:PORT",
            ),
        ] {
            let error = format!("{:#}", read(text).unwrap_err());
            assert!(error.contains(told), "{error}");
        }
    }
}
