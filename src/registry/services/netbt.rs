//! The NetBIOS client: `...\Services\NetBT\Parameters` (Q314053, Q120642). Times are in milliseconds.

use super::unread::{ANY, ServiceKey};
use super::{Reading, SettingsReader, parameters};
use crate::{KeyPath, Registry};
use std::net::Ipv4Addr;
use winstorm_wire::{NameError, ScopeId};

/// The name of the service.
pub const SERVICE: &str = "NetBT";
/// Timers, tries and switches.
pub const PARAMETERS: &str = r"System\CurrentControlSet\Services\NetBT\Parameters";
/// Below it, from Windows 2000 on: a key for each adapter, with lists of servers.
const INTERFACES: &str = "Interfaces";
/// Under Windows NT: a key for each adapter, with a primary and a secondary server.
const ADAPTERS: &str = r"System\CurrentControlSet\Services\NetBT\Adapters";

parameters! {
    /// The values of `Parameters` that have a meaning for a client of this program.
    NetBtParameters {
        /// Broadcasts of one request.
        broadcast_tries: u32 = BROADCAST_TRIES "BcastNameQueryCount";
        /// Wait after a broadcast.
        broadcast_timeout: u32 = BROADCAST_TIMEOUT "BcastQueryTimeout";
        /// Life of a cached answer.
        cache_timeout: u32 = CACHE_TIMEOUT "CacheTimeout";
        /// Refresh timeout until a server has granted one.
        initial_refresh: u32 = INITIAL_REFRESH "InitialRefreshT.O.";
        /// Requests before a server counts as silent.
        server_tries: u32 = SERVER_TRIES "NameSrvQueryCount";
        /// Wait for a server.
        server_timeout: u32 = SERVER_TIMEOUT "NameSrvQueryTimeout";
        /// Pause after all servers were silent.
        wins_down: u32 = WINS_DOWN "WinsDownTimeout";
        /// 1 B, 2 P, 4 M, 8 H.
        node_type: u32 = NODE_TYPE "NodeType";
        /// The same from a DHCP server: it counts where the other is missing.
        dhcp_node_type: u32 = DHCP_NODE_TYPE "DhcpNodeType";
        /// 8 or 9.
        refresh_opcode: u32 = REFRESH_OPCODE "RefreshOpCode";
        /// Whether demands of strangers are ignored (Q269239).
        no_release_on_demand: bool = NO_RELEASE_ON_DEMAND "NoNameReleaseOnDemand";
        /// Whether LMHOSTS is read.
        enable_lmhosts: bool = ENABLE_LMHOSTS "EnableLMHOSTS";
        /// Wait for LMHOSTS.
        lmhosts_timeout: u32 = LMHOSTS_TIMEOUT "LmhostsTimeout";
        /// Whether it is a proxy agent.
        enable_proxy: bool = ENABLE_PROXY "EnableProxy";
        /// Whether that refuses names which WINS has.
        proxy_checks: bool = PROXY_CHECKS "EnableProxyRegCheck";
        /// The NetBIOS scope; `*` for none, empty for that of a lease.
        scope_id: String = SCOPE_ID "ScopeId";
    }
}

parameters! {
    /// The servers of an adapter under Windows NT.
    AdapterServers {
        /// The primary server.
        primary: String = PRIMARY "NameServer";
        /// The secondary.
        secondary: String = SECONDARY "NameServerBackup";
        /// The primary as a DHCP server says.
        dhcp_primary: String = DHCP_PRIMARY "DhcpNameServer";
        /// The secondary as a DHCP server says.
        dhcp_secondary: String = DHCP_SECONDARY "DhcpNameServerBackup";
    }
}

parameters! {
    /// The servers of an adapter from Windows 2000 on.
    ServerLists {
        /// The servers.
        own: Vec<String> = OWN "NameServerList";
        /// The same as a DHCP server says.
        dhcp: Vec<String> = DHCP "DhcpNameServerList";
    }
}

/// What a client reads of its key.
pub const READS: ServiceKey = ServiceKey {
    name: SERVICE,
    values: &[ANY],
    keys: &[
        ServiceKey {
            name: "Parameters",
            values: &[NetBtParameters::NAMES],
            keys: &[ServiceKey {
                name: INTERFACES,
                values: &[],
                keys: &[ServiceKey { name: "<adapter>", values: &[ServerLists::NAMES], keys: &[] }],
            }],
        },
        ServiceKey {
            name: "Adapters",
            values: &[],
            keys: &[ServiceKey { name: "<adapter>", values: &[AdapterServers::NAMES], keys: &[] }],
        },
    ],
};

/// The whole configuration of a client.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NetBtSettings {
    /// `Parameters`.
    pub parameters: NetBtParameters,
    /// The name servers of all adapters, in the order of these, each once.
    pub servers: Vec<Ipv4Addr>,
    /// The scope, if one is said or that there is none.
    pub scope: Option<ScopeId>,
}

/// The scope that a text stands for: `*` is none.
///
/// # Errors
/// It is no scope.
pub fn scope_of(text: &str) -> Result<ScopeId, NameError> {
    if text == "*" { Ok(ScopeId::none()) } else { ScopeId::new(text.as_bytes()) }
}

impl NetBtSettings {
    /// Reads everything; what is missing is none, or empty.
    pub fn read(registry: &Registry) -> Reading<NetBtSettings> {
        let path = |text: &str| KeyPath::parse(text).expect("a constant of this file");
        let mut reader = SettingsReader::new(registry);
        let parameters = NetBtParameters::read_with(&mut reader, &path(PARAMETERS));
        let below = |key: &KeyPath| -> Vec<KeyPath> {
            let keys = registry.key(key).into_iter().flat_map(|key| key.keys());
            keys.map(|(name, _)| key.child(name)).collect()
        };
        let mut texts = Vec::new();
        for adapter in below(&path(ADAPTERS)) {
            let servers = AdapterServers::read_with(&mut reader, &adapter);
            let is = |text: &String| !text.trim().is_empty();
            let own = servers.primary.filter(is);
            let (first, second) = match own.is_some() {
                true => (own, servers.secondary),
                false => (servers.dhcp_primary, servers.dhcp_secondary),
            };
            let found = first.into_iter().chain(second).filter(is);
            texts.extend(found.map(|text| (adapter.clone(), AdapterServers::PRIMARY, text)));
        }
        for adapter in below(&path(PARAMETERS).child(INTERFACES)) {
            let servers = ServerLists::read_with(&mut reader, &adapter);
            let own = servers.own.filter(|list| !list.is_empty());
            let found = own.or(servers.dhcp).unwrap_or_default();
            texts.extend(found.into_iter().map(|text| (adapter.clone(), ServerLists::OWN, text)));
        }
        let mut servers: Vec<Ipv4Addr> = Vec::new();
        for (key, name, text) in texts {
            match text.trim().parse() {
                Ok(address) if servers.contains(&address) => {}
                Ok(address) => servers.push(address),
                Err(_) => reader.mistake(&key, name, "an address", format!("the text `{text}`")),
            }
        }
        let text = parameters.scope_id.as_ref().filter(|text| !text.is_empty());
        let scope = text.and_then(|text| scope_of(text).ok());
        if let (Some(text), None) = (text, &scope) {
            reader.mistake(
                &path(PARAMETERS),
                NetBtParameters::SCOPE_ID,
                "a scope",
                format!("the text `{text}`"),
            );
        }
        reader.done(NetBtSettings { parameters, servers, scope })
    }
}
