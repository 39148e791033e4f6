//! State shared by all lookups of a host: the host name, the static and DHCP-supplied settings, and
//! the cache.

use super::io::{ResolverConfig, ResolverOutbox, ResolverOutput};
use crate::cache::AnswerCache;
use crate::{CLIENT_PORT, DnsMessage, DnsName, PORT};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;

#[derive(Debug)]
pub(crate) struct ResolverState {
    pub config: Arc<ResolverConfig>,
    /// The host's DNS name, or `None` if the computer name is not a valid DNS name.
    pub name: Option<DnsName>,
    pub addresses: Vec<Ipv4Addr>,
    pub leased_servers: Vec<Ipv4Addr>,
    pub leased_domain: Option<DnsName>,
    pub cache: AnswerCache,
    pub last_id: u16,
}

impl ResolverState {
    pub(super) fn new_id(&mut self) -> u16 {
        self.last_id = self.last_id.wrapping_add(1);
        self.last_id
    }

    /// Returns the configured DNS servers, or else those from the DHCP lease.
    pub(crate) fn servers(&self) -> &[Ipv4Addr] {
        let is_leased = self.config.servers.is_empty() && !self.config.ignores_leased_servers;
        if is_leased { &self.leased_servers } else { &self.config.servers }
    }

    /// Returns the primary DNS suffix, or else the domain from the DHCP lease.
    pub(crate) fn domain(&self) -> Option<&DnsName> {
        self.config.domain.as_ref().or(self.leased_domain.as_ref())
    }

    /// Returns the suffix search list.
    pub(crate) fn suffixes(&self) -> Vec<DnsName> {
        self.config.suffixes(self.leased_domain.as_ref())
    }

    /// Returns the names to query, in order, to resolve `name`.
    pub(super) fn candidates(&self, name: &DnsName) -> Vec<DnsName> {
        let mut all =
            Vec::from_iter(self.suffixes().iter().filter_map(|suffix| name.with_suffix(suffix)));
        match name.is_short() {
            true => all.extend(self.config.profile.asks_bare_name.then(|| name.clone())),
            false => all.insert(0, name.clone()),
        }
        all
    }
}

/// Sends a request to DNS servers.
pub(super) fn send_to(servers: &[Ipv4Addr], message: &DnsMessage, out: &mut ResolverOutbox) {
    let bytes = out.write(|buffer| buffer.extend(message.encode(false)));
    for &server in servers {
        let to = SocketAddrV4::new(server, PORT);
        out.push(ResolverOutput::Send { port: CLIENT_PORT, to, bytes });
    }
}
