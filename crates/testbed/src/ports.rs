//! Ports that are free on this machine.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};

use anyhow::ensure;
use quorate_files::config::Listen;

/// Ports are taken from here: below the range from which systems give ports to outgoing connections, so that a
/// validator that restarts finds its own free.
const PORTS: std::ops::Range<u16> = 15_000..32_000;
/// How many ports lie between the places where two processes begin to look.
const PORTS_APART: usize = 64;

/// Addresses for all listeners of `validators` validators, no two alike and free at this moment. Each process looks from
/// another place on, so that networks that start at the same time do not take what the other has just found free.
pub(crate) fn free_ports(validators: usize, taken: &[Listen]) -> anyhow::Result<Vec<Listen>> {
    let taken = taken.iter();
    let taken: Vec<SocketAddr> = taken
        .flat_map(|listen| {
            let others = [listen.public, listen.peer, listen.metrics];
            let others = others.into_iter().chain(listen.http);
            others.chain(listen.admin.tcp())
        })
        .collect();
    // Held until all are found, so that none is found twice.
    let mut held = Vec::new();
    let wanted = validators * 5;
    let places = u32::try_from(PORTS.len() / PORTS_APART).unwrap_or(1);
    let place = usize::try_from(std::process::id() % places).unwrap_or(0) * PORTS_APART;
    for port in PORTS.cycle().skip(place).take(PORTS.len()) {
        if held.len() == wanted {
            break;
        }
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        if taken.contains(&address) {
            continue;
        }
        held.extend(TcpListener::bind(address).map(|listener| (address, listener)));
    }
    ensure!(
        held.len() == wanted,
        "there are not {wanted} free ports on this machine"
    );
    let addresses: Vec<SocketAddr> = held.iter().map(|(address, _)| *address).collect();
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
