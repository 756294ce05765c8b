//! Ports that are free on this machine.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Context;
use quorate_files::config::Listen;
use quorate_node::net::{free_address, keep_address};

/// How often ports must be kept that nobody listens on.
pub(crate) const KEEP_EVERY: Duration = Duration::from_secs(30);

/// Free addresses for all listeners of `validators` validators. None is among those that are `taken`, whose validators may not run.
pub(crate) fn free_ports(validators: usize, taken: &[Listen]) -> anyhow::Result<Vec<Listen>> {
    let taken: Vec<SocketAddr> = taken.iter().flat_map(addresses_of).collect();
    let wanted = validators * 5;
    let mut addresses = Vec::with_capacity(wanted);
    while addresses.len() < wanted {
        let address = free_address().context("no port of 127.0.0.1 can be used")?;
        if !taken.contains(&address) {
            addresses.push(address);
        }
    }
    let (fives, _) = addresses.as_chunks::<5>();
    Ok(fives
        .iter()
        .map(|five| Listen {
            public: five[0],
            admin: five[1].into(),
            peer: five[2],
            metrics: five[3],
            http: Some(five[4]),
        })
        .collect())
}

/// Keeps the ports that a validator does not listen on now from other devnets.
pub(crate) fn keep_ports(listen: &Listen) {
    // What is in use needs no keeping.
    addresses_of(listen).for_each(|address| drop(keep_address(address)));
}

fn addresses_of(listen: &Listen) -> impl Iterator<Item = SocketAddr> + use<> {
    let always = [listen.public, listen.peer, listen.metrics].into_iter();
    always.chain(listen.http).chain(listen.admin.tcp())
}
