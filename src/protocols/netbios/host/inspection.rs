//! Read-only views of a host's NetBT for display: its clients, and the origin of its node type.

use super::NetbiosNameService;
use crate::machines::nameserver::netbt_keys::NetBtKeys;
use crate::machines::nbt::NbtClient;
use winstorm_registry::Registry;
use winstorm_wire::name_service::NodeType;

/// The setting that determines a client's node type.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum NodeTypeOrigin {
    /// The scenario's `nbt.node_type` key.
    Scenario,
    /// The registry value `NodeType` or `DhcpNodeType`.
    Registry,
    /// Option 46 of the DHCP lease.
    Lease,
    /// The profile, which ignores option 46 on this host and uses the default (Q142042).
    Profile,
    /// No setting: the client is an H-node if it has a WINS server, and a B-node otherwise.
    Default,
}

impl NetbiosNameService {
    /// Returns the host's own NetBT client, followed by those of its additional addresses, which
    /// hold the network names of a cluster.
    pub(crate) fn netbt_clients(&self) -> impl Iterator<Item = &NbtClient> {
        let extra = self.extra_addresses.iter().filter_map(|extra| extra.host.netbt());
        self.netbt().into_iter().chain(extra)
    }

    /// Returns the origin of the node type in effect, or `None` if NetBT is not running. `registry`
    /// is the host's registry, if it has one.
    pub(crate) fn node_type_origin(&self, registry: Option<&Registry>) -> Option<NodeTypeOrigin> {
        let netbt = self.netbt()?;
        let plain = &self.install.as_ref()?.plain_config;
        let config = netbt.config();
        let node_type = netbt.node_type();
        let offered = self.lease.as_ref().map(|lease| lease.node_type);
        let default = if netbt.server_list().is_empty() { NodeType::B } else { NodeType::H };
        let stored = registry.and_then(|registry| NetBtKeys::read(registry).node_type());
        // NetBT reads the registry only at boot, so the value in effect may no longer be stored.
        let is_from_registry = stored.and_then(NodeType::from_number) == Some(node_type)
            || config.keeps_node_type && !plain.keeps_node_type
            || node_type != default;
        Some(match offered {
            Some(Some(_)) if !config.keeps_node_type => NodeTypeOrigin::Lease,
            Some(None) if !config.keeps_node_type => NodeTypeOrigin::Default,
            _ if plain.node_type == Some(node_type) => NodeTypeOrigin::Scenario,
            _ if is_from_registry => NodeTypeOrigin::Registry,
            Some(Some(_)) => NodeTypeOrigin::Profile,
            _ => NodeTypeOrigin::Default,
        })
    }
}
