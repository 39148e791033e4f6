//! An investigation in progress, with the servers, scopes and settings that its answers quote.

use crate::history::recorder::DhcpHistory;
use crate::host::server::{ServerService, server_of};
use crate::keys::server::{ScopeKeys, ServerKeys, scope_key, server_key};
use crate::keys::setup::ServerFact;
use crate::machines::server::{DhcpConfig, ScopeConfig};
use std::net::Ipv4Addr;
use winstorm_language::document::{quoted_key, write_value};
use winstorm_scenario::metrics::{BlamedSetting, Origin};
use winstorm_scenario::{Inquiry, Plan};
use winstorm_sim::{HostId, World};

pub(super) struct Case<'i, 'a> {
    pub inquiry: &'i mut Inquiry<'a>,
    pub plan: &'a Plan,
    pub world: &'a World,
    pub history: &'i DhcpHistory,
}

/// A scope of a server.
#[derive(Copy, Clone)]
pub(super) struct Scope<'a> {
    pub server: HostId,
    pub config: &'a ScopeConfig,
    /// The position in the server's `scopes`, counted from 1.
    number: usize,
}

impl Scope<'_> {
    /// Returns the server's key for this scope's `key`.
    pub(super) fn key(self, key: &str) -> String {
        scope_key(self.number, key)
    }
}

impl<'a> Case<'_, 'a> {
    /// Returns the service of the DHCP server on `host`, which must have one.
    pub(super) fn service(&self, host: HostId) -> &'a ServerService {
        self.world.host(host).service().expect("a DHCP server")
    }

    /// Returns the configuration in effect on a server.
    pub(super) fn config(&self, server: HostId) -> &'a DhcpConfig {
        let running = server_of(self.world.host(server));
        running.map_or(&self.service(server).config, |running| running.config())
    }

    /// Returns the DHCP servers. A clustered server is represented by the node on which it runs, or
    /// else by its first node.
    pub(super) fn servers(&self) -> Vec<HostId> {
        let all = ServerFact::of(self.plan).flat_map(|(hosts, _)| hosts.iter().copied());
        all.filter(|&host| self.representative(host) == host).collect()
    }

    fn representative(&self, server: HostId) -> HostId {
        match self.plan.failover_set_of(server) {
            Some(cluster) if self.service(server).is_clustered => {
                let running = cluster.hosts.iter().copied().find(|&node| self.is_running(node));
                running.unwrap_or(cluster.hosts[0])
            }
            _ => server,
        }
    }

    pub(super) fn is_running(&self, server: HostId) -> bool {
        server_of(self.world.host(server)).is_some()
    }

    /// Returns the scope of `server` whose own or served subnet contains `address`.
    pub(super) fn scope(&self, server: HostId, address: Ipv4Addr) -> Option<Scope<'a>> {
        let mut scopes = self.config(server).scopes.iter().zip(1..);
        let (config, number) = scopes.find(|(scope, _)| {
            scope.subnet.contains(address) || scope.served_subnet().contains(address)
        })?;
        Some(Scope { server, config, number })
    }

    /// Returns the scopes of all servers whose subnet contains `address`.
    pub(super) fn scopes(&self, address: Ipv4Addr) -> Vec<Scope<'a>> {
        self.servers().into_iter().filter_map(|server| self.scope(server, address)).collect()
    }

    /// Returns the path of a key of a host, or of the router whose services `host` runs.
    pub(super) fn path(&self, host: HostId, key: &str) -> String {
        let entry = quoted_key(&self.plan.group_of(host).template);
        let is_router = self.plan.hosts[host.index()].computer.is_empty();
        if is_router {
            format!("router.{entry}.{key}")
        } else if self.plan.failover_set_of(host).is_some() {
            // The nodes of a clustered server share their settings.
            format!("host.{entry}.{key}")
        } else {
            self.inquiry.key_of(host, key)
        }
    }

    /// Returns the setting that determines the duration of the leases of `scope`.
    pub(super) fn lease_time(&self, scope: Scope<'_>) -> BlamedSetting {
        let own = self.path(scope.server, &scope.key(ScopeKeys::LEASE));
        let is_set = self.inquiry.is_set(&own);
        let path =
            if is_set { own } else { self.path(scope.server, &server_key(ServerKeys::LEASE)) };
        let value = scope.config.lease.map(|lease| format!("\"{}\"", lease.to_exact_string()));
        let profile = self.plan.group_of(scope.server).profile.to_string();
        self.inquiry.setting(path, value, Origin::Profile { profile })
    }

    /// Returns the array at `path`, in scenario syntax, with `item` appended.
    pub(super) fn appended(&self, path: &str, item: String) -> String {
        let items = self.plan.source.get(path).into_iter().flat_map(|list| list.items());
        format!("[{}]", Vec::from_iter(items.map(write_value).chain([item])).join(", "))
    }
}
