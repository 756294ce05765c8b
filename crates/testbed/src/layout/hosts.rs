//! Validators of a devnet on hosts of their own: the same ports everywhere, and names instead of this machine's addresses.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::str::FromStr;

use quorate_files::address::check_reachable;
use quorate_files::config::{Config, Listen, Peer};
use quorate_files::{Audience, Existing, write_file};

use super::Network;

/// Where each validator will run: names or IP addresses, without ports.
#[derive(Clone, Debug)]
pub(crate) struct Hosts(Vec<String>);

impl Hosts {
    /// How many there are; never more than a committee may have.
    pub(crate) fn count(&self) -> u16 {
        u16::try_from(self.0.len()).unwrap_or(u16::MAX)
    }
}

impl FromStr for Hosts {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let hosts: Vec<String> = text.split(',').map(|host| host.trim().to_owned()).collect();
        let mut seen = BTreeSet::new();
        for host in &hosts {
            let has_port = host.contains(':') && !(host.starts_with('[') && host.ends_with(']'));
            if has_port || check_reachable(&format!("{host}:1")).is_err() {
                return Err(format!(
                    "`{host}` is no host: give a name or an IP address, without a port, IPv6 in brackets"
                ));
            }
            if !seen.insert(host) {
                return Err(format!(
                    "{host} stands there twice: give each validator its own"
                ));
            }
        }
        if !(4..=128).contains(&hosts.len()) {
            let found = hosts.len();
            return Err(format!(
                "a devnet has 4 to 128 validators, these are {found}"
            ));
        }
        Ok(Self(hosts))
    }
}

impl Network {
    /// Writes the configurations anew, for validators that run on these hosts. Clients and Prometheus reach them from other
    /// machines, operators from their own.
    pub(crate) fn move_to(&mut self, hosts: &Hosts, common: &Config) -> anyhow::Result<()> {
        let everywhere = |port| SocketAddr::from((Ipv4Addr::UNSPECIFIED, port));
        let usual = Listen::default();
        let listen = Listen {
            public: everywhere(usual.public.port()),
            metrics: everywhere(usual.metrics.port()),
            ..usual
        };
        let members = self.genesis.members.iter();
        let peers: Vec<Peer> = members
            .zip(&hosts.0)
            .map(|(member, host)| Peer {
                identity: member.identity,
                address: format!("{host}:{}", listen.peer.port()),
            })
            .collect();
        for files in &mut self.validators {
            files.listen = listen.clone();
            let text = files.config(&peers, common).to_toml();
            write_file(
                &files.config,
                text.as_bytes(),
                Audience::Everybody,
                Existing::Replace,
            )?;
        }
        Ok(())
    }
}
