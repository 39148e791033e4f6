//! State shared by all lookups of a host: the host name, the static and DHCP-supplied settings, and
//! the cache.

use super::io::{PreferredServer, ResolverConfig, ResolverOutbox, ResolverOutput};
use crate::machines::cache::{AnswerCache, SmbCache};
use crate::machines::message::DnsMessage;
use crate::machines::name::DnsName;
use crate::machines::ports::{CLIENT_PORT, PORT};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use winstorm_base::{RngStream, SimTime};

#[derive(Clone, Debug)]
pub(crate) struct ResolverState {
    pub config: Arc<ResolverConfig>,
    /// The host's DNS name, or `None` if the computer name is not a valid DNS name.
    pub name: Option<DnsName>,
    pub addresses: Vec<Ipv4Addr>,
    pub leased_servers: Vec<Ipv4Addr>,
    leased_domain: Option<DnsName>,
    /// The suffix search list, which follows from `config` and `leased_domain`.
    suffixes: Vec<DnsName>,
    pub cache: AnswerCache,
    pub smb_cache: SmbCache,
    /// The server that last answered a query which began at another server.
    pub(super) preferred: Option<PreferredServer>,
    pub last_id: u16,
    /// The random stream, if the profile needs one. Few do, and a stream is large.
    pub rng: Option<Box<RngStream>>,
}

impl ResolverState {
    pub(super) fn new(config: Arc<ResolverConfig>, name: Option<DnsName>, last_id: u16) -> Self {
        let suffixes = config.suffixes(None);
        let (addresses, leased_servers, leased_domain, cache) = Default::default();
        Self {
            config,
            name,
            addresses,
            leased_servers,
            leased_domain,
            suffixes,
            cache,
            smb_cache: SmbCache::default(),
            preferred: None,
            last_id,
            rng: None,
        }
    }

    /// Returns a copy with only what a lookup needs once it has been created. The caches are empty, and no
    /// random numbers are drawn.
    #[cfg(feature = "simulator")]
    pub(super) fn for_running_search(&self) -> ResolverState {
        ResolverState {
            config: self.config.clone(),
            name: None,
            addresses: Vec::new(),
            leased_servers: self.leased_servers.clone(),
            leased_domain: None,
            suffixes: Vec::new(),
            cache: AnswerCache::default(),
            smb_cache: SmbCache::default(),
            rng: None,
            ..*self
        }
    }

    pub(super) fn set_lease(&mut self, servers: &[Ipv4Addr], domain: Option<DnsName>) {
        if servers != self.leased_servers {
            self.preferred = None;
        }
        servers.clone_into(&mut self.leased_servers);
        if domain != self.leased_domain {
            self.suffixes = self.config.suffixes(domain.as_ref());
            self.leased_domain = domain;
        }
    }

    /// Returns the domain from the DHCP lease.
    pub(crate) fn leased_domain(&self) -> Option<&DnsName> {
        self.leased_domain.as_ref()
    }

    pub(super) fn new_id(&mut self) -> u16 {
        self.last_id = self.last_id.wrapping_add(1);
        self.last_id
    }

    /// Returns the configured DNS servers, or else those from the DHCP lease.
    pub(crate) fn servers(&self) -> &[Ipv4Addr] {
        let is_leased = self.config.servers.is_empty() && !self.config.ignores_leased_servers;
        if is_leased { &self.leased_servers } else { &self.config.servers }
    }

    /// Returns the server at which a new query begins, unless that is the first one (KB 320760).
    pub(super) fn preferred_server(&self, now: SimTime) -> Option<PreferredServer> {
        let preferred = self.preferred?;
        let is_current = now < preferred.since + self.config.profile.server_priority_life;
        (is_current && self.servers().first() != Some(&preferred.address)).then_some(preferred)
    }

    /// Returns the primary DNS suffix, or else the domain from the DHCP lease.
    pub(crate) fn domain(&self) -> Option<&DnsName> {
        self.config.domain.as_ref().or(self.leased_domain.as_ref())
    }

    /// Returns the suffix search list.
    pub(crate) fn suffixes(&self) -> &[DnsName] {
        &self.suffixes
    }

    /// Returns the names to query, in order, to resolve `name`.
    pub(crate) fn candidates(&self, name: &DnsName) -> Vec<DnsName> {
        let mut all =
            Vec::from_iter(self.suffixes().iter().filter_map(|suffix| name.with_suffix(suffix)));
        if !name.is_short() {
            all.insert(0, name.clone());
        } else if self.config.profile.asks_bare_name {
            all.push(name.clone());
        }
        all
    }
}

/// Sends a request to DNS servers.
pub(super) fn send_to(servers: &[Ipv4Addr], message: &DnsMessage, out: &mut ResolverOutbox) {
    let bytes = out.write(|buffer| message.encode_into(false, buffer));
    for &server in servers {
        let to = SocketAddrV4::new(server, PORT);
        out.push(ResolverOutput::Send { port: CLIENT_PORT, to, bytes });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ResolverProfile;

    #[test]
    fn the_suffixes_follow_the_domain_of_the_lease() {
        let config = Arc::new(ResolverConfig {
            code_page: Default::default(),
            profile: ResolverProfile::w10(),
            servers: Vec::new(),
            ignores_leased_servers: false,
            domain: Some("sales.corp.example".parse().unwrap()),
            search: Vec::new(),
            hosts_file: Default::default(),
            lmhosts: Default::default(),
        });
        let mut state = ResolverState::new(config.clone(), None, 0);
        for leased in [None, Some("lab.example"), Some("shop.example"), None] {
            let leased: Option<DnsName> = leased.map(|domain| domain.parse().unwrap());
            state.set_lease(&[], leased.clone());
            assert_eq!(state.suffixes(), config.suffixes(leased.as_ref()));
        }
    }
}
