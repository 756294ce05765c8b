//! Values that a configuration may have, and nobody means. A validator starts all the same: it may do without what they name.

use quorate_files::address::check_url;
use quorate_files::config::Config;

use crate::log;

/// Each with what to write instead.
pub(crate) fn slips(config: &Config) -> impl Iterator<Item = String> {
    let levels = log::slips(&config.log.level);
    let peers = config.peers.iter().filter_map(|peer| {
        let (_, bare) = peer.address.split_once("://")?;
        let address = &peer.address;
        Some(format!(
            "a peer's address is {address:?}, and must be HOST:PORT: write {bare:?}"
        ))
    });
    let enrol_at = config.enrol_at.iter().filter_map(|url| {
        let error = check_url(url).err()?;
        Some(format!("`enrol_at` is {url:?}: {error}"))
    });
    levels.chain(peers).chain(enrol_at)
}
