//! Parameters of the NetBIOS client, in `...\Services\NetBT\Parameters` (Q314053, Q120642). Times
//! are in milliseconds.

use super::unread::{ANY, ServiceKey, key};
use super::{ParsedSettings, SettingsReader, constant_path, parameters, subkeys};
use crate::tree::Registry;
use std::net::Ipv4Addr;
use winstorm_wire::{NameError, ScopeId};

pub const SERVICE: &str = "NetBT";
/// The key that holds NetBT's timers, retry counts and switches.
pub const PARAMETERS: &str = r"System\CurrentControlSet\Services\NetBT\Parameters";
/// The name of the subkey of `Parameters` that lists the WINS servers in Windows 2000 and later.
/// Each adapter has its own key below this subkey.
const INTERFACES: &str = "Interfaces";
/// The path of the key that lists the WINS servers in Windows NT. Each adapter has a subkey that
/// names its primary and secondary server.
const ADAPTERS: &str = r"System\CurrentControlSet\Services\NetBT\Adapters";

parameters! {
    /// The values in NetBT's `Parameters` key that winstorm's client uses.
    NetBtParameters {
        /// The number of times that a request is broadcast.
        broadcast_tries: u32 = BROADCAST_TRIES "BcastNameQueryCount";
        /// Milliseconds to wait after each broadcast.
        broadcast_timeout: u32 = BROADCAST_TIMEOUT "BcastQueryTimeout";
        /// The lifetime of a cached answer in milliseconds.
        cache_timeout: u32 = CACHE_TIMEOUT "CacheTimeout";
        /// The name refresh timeout in milliseconds that the client uses until a WINS server tells
        /// it which timeout to use.
        initial_refresh: u32 = INITIAL_REFRESH "InitialRefreshT.O.";
        /// The number of requests sent before a server is considered unresponsive.
        server_tries: u32 = SERVER_TRIES "NameSrvQueryCount";
        /// Milliseconds to wait for a server's response.
        server_timeout: u32 = SERVER_TIMEOUT "NameSrvQueryTimeout";
        /// Milliseconds to pause after all servers have failed to respond.
        wins_down: u32 = WINS_DOWN "WinsDownTimeout";
        /// The node type: 1 for B, 2 for P, 4 for M and 8 for H.
        node_type: u32 = NODE_TYPE "NodeType";
        /// The node type supplied by DHCP, used if `NodeType` is absent.
        dhcp_node_type: u32 = DHCP_NODE_TYPE "DhcpNodeType";
        /// The opcode of refresh requests, 8 or 9.
        refresh_opcode: u32 = REFRESH_OPCODE "RefreshOpCode";
        /// Whether name release demands from other hosts are ignored (Q269239).
        no_release_on_demand: bool = NO_RELEASE_ON_DEMAND "NoNameReleaseOnDemand";
        /// Whether LMHOSTS is read.
        enable_lmhosts: bool = ENABLE_LMHOSTS "EnableLMHOSTS";
        /// Milliseconds to wait for an LMHOSTS lookup.
        lmhosts_timeout: u32 = LMHOSTS_TIMEOUT "LmhostsTimeout";
        /// Whether the host is a WINS proxy agent.
        enable_proxy: bool = ENABLE_PROXY "EnableProxy";
        /// Whether the proxy agent rejects registrations of names that WINS already has.
        proxy_checks: bool = PROXY_CHECKS "EnableProxyRegCheck";
        /// The NetBIOS scope: `*` for none, or empty to use the scope from the DHCP lease.
        scope_id: String = SCOPE_ID "ScopeId";
    }
}

parameters! {
    /// An adapter's WINS servers in Windows NT.
    AdapterServers {
        /// The statically configured primary server.
        primary: String = PRIMARY "NameServer";
        /// The statically configured secondary server.
        secondary: String = SECONDARY "NameServerBackup";
        /// The primary server supplied by DHCP.
        dhcp_primary: String = DHCP_PRIMARY "DhcpNameServer";
        /// The secondary server supplied by DHCP.
        dhcp_secondary: String = DHCP_SECONDARY "DhcpNameServerBackup";
    }
}

parameters! {
    /// An adapter's WINS servers in Windows 2000 and later.
    ServerLists {
        /// The statically configured servers.
        own: Vec<String> = OWN "NameServerList";
        /// The servers supplied by DHCP.
        dhcp: Vec<String> = DHCP "DhcpNameServerList";
    }
}

/// The keys and values that a NetBT client reads.
pub const READS: ServiceKey = {
    const INTERFACE: ServiceKey = key("<adapter>", &[ServerLists::NAMES], &[]);
    const SUBKEYS: &[ServiceKey] = &[
        key("Parameters", &[NetBtParameters::NAMES], &[key(INTERFACES, &[], &[INTERFACE])]),
        key("Adapters", &[], &[key("<adapter>", &[AdapterServers::NAMES], &[])]),
    ];
    key(SERVICE, &[ANY], SUBKEYS)
};

/// The complete registry configuration of a NetBT client.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NetBtSettings {
    /// The values in the `Parameters` key.
    pub parameters: NetBtParameters,
    /// The name servers of all adapters, in adapter order and without duplicates.
    pub servers: Vec<Ipv4Addr>,
    /// The NetBIOS scope, or `None` if the registry does not specify one.
    ///
    /// An empty scope means that the registry explicitly asks for no scope.
    pub scope: Option<ScopeId>,
}

/// Parses the `ScopeId` registry value, in which `*` means no scope.
///
/// # Errors
///
/// Returns [`NameError::BadScope`] if `text` is not a valid scope.
pub fn parse_scope(text: &str) -> Result<ScopeId, NameError> {
    if text == "*" { Ok(ScopeId::none()) } else { ScopeId::new(text.as_bytes()) }
}

impl NetBtSettings {
    /// Reads the client's configuration. Missing values are `None` or empty.
    pub fn read(registry: &Registry) -> ParsedSettings<NetBtSettings> {
        let path = constant_path(PARAMETERS);
        let mut reader = SettingsReader::new(registry);
        let parameters = NetBtParameters::read_with(&mut reader, &path);
        let mut texts = Vec::new();
        for adapter in subkeys(registry, &constant_path(ADAPTERS)) {
            let servers = AdapterServers::read_with(&mut reader, &adapter);
            let is_set = |text: &String| !text.trim().is_empty();
            // Static settings take precedence over those supplied by DHCP.
            let own = servers.primary.filter(is_set);
            let (first, second) = if own.is_some() {
                (own, servers.secondary)
            } else {
                (servers.dhcp_primary, servers.dhcp_secondary)
            };
            let found = first.into_iter().chain(second).filter(is_set);
            texts.extend(found.map(|text| (adapter.clone(), AdapterServers::PRIMARY, text)));
        }
        for adapter in subkeys(registry, &path.child(INTERFACES)) {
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
                Err(_) => {
                    reader.report(&key, name, "an IP address", format!("the string `{text}`"))
                }
            }
        }
        let text = parameters.scope_id.as_ref().filter(|text| !text.is_empty());
        let scope = text.and_then(|text| parse_scope(text).ok());
        if let (Some(text), None) = (text, &scope) {
            let found = format!("the string `{text}`");
            reader.report(&path, NetBtParameters::SCOPE_ID, "a NetBIOS scope", found);
        }
        reader.finish(NetBtSettings { parameters, servers, scope })
    }
}
