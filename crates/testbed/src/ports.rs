//! Ports that are free on this machine.

use std::net::SocketAddr;

use anyhow::Context;
use quorate_files::config::Listen;
use quorate_node::net::free_address;

/// Free addresses for all listeners of `validators` validators. None is among those that are `taken`, whose validators may not run.
pub(crate) fn free_ports(validators: usize, taken: &[Listen]) -> anyhow::Result<Vec<Listen>> {
    let taken = taken.iter();
    let taken: Vec<SocketAddr> = taken
        .flat_map(|listen| {
            let others = [listen.public, listen.peer, listen.metrics];
            let others = others.into_iter().chain(listen.http);
            others.chain(listen.admin.tcp())
        })
        .collect();
    let wanted = validators * 5;
    let mut addresses = Vec::with_capacity(wanted);
    while addresses.len() < wanted {
        let address = free_address().context("no port of 127.0.0.1 can be used")?;
        if !taken.contains(&address) {
            addresses.push(address);
        }
    }
    Ok(addresses
        .chunks_exact(5)
        .map(|five| Listen {
            public: five[0],
            admin: five[1].into(),
            peer: five[2],
            metrics: five[3],
            http: Some(five[4]),
        })
        .collect())
}
