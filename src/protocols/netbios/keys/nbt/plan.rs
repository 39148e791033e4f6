//! The NetBT part of a plan: domains, the client configuration of each host entry, and the names of
//! each host.

use super::resolver::ResolverHook;
use crate::machines::nbt::{Identity, Lmhosts, NameUse, NamedService, NbtConfig, NbtProfile, Role};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::index_type;
use winstorm_scenario::{ParameterOverride, WorldPlan};
use winstorm_sim::HostId;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NameError, NetbiosName, ScopeId, Suffix};

index_type!(
    /// An index into [`WorldPlan::domains`].
    DomainRef
);

/// A domain or workgroup.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DomainPlan {
    /// The domain's name in the scenario file.
    pub name: String,
    /// The NetBIOS name without a suffix, in upper case, 1 to 15 bytes long.
    pub netbios: String,
    /// Whether this is a workgroup, which has no controllers.
    pub workgroup: bool,
}

/// The NetBIOS over TCP/IP configuration of a host.
#[derive(Clone, PartialEq, Debug)]
pub struct NbtPlan {
    /// The node type, which determines how names are registered and resolved.
    pub node_type: NodeType,
    /// The addresses of the host's WINS servers, primary first. A host that runs WINS and names no
    /// other server uses itself (Q150737).
    pub server_addresses: Vec<Ipv4Addr>,
    /// The host at each server address, in the same order, or `None` if no host has the address.
    pub server_hosts: Vec<Option<HostId>>,
    /// The servers of each of Samba's tags.
    pub tags: Vec<Vec<Ipv4Addr>>,
    /// Whether the scenario gives an empty list of servers, which overrides a DHCP lease.
    pub declines_leased_servers: bool,
    /// The host's domain or workgroup.
    pub domain: Option<DomainRef>,
    /// The host's role in its domain or workgroup.
    pub role: Role,
    /// Whether the host is the master browser of its subnet (domain `<1D>` and MSBROWSE).
    pub local_master: bool,
    /// Whether the host's registry sets the node type. If so, a node type from a DHCP lease is
    /// ignored.
    pub registry_sets_type: bool,
    /// The NetBIOS scope set by a scenario key or the registry, or `None` if neither sets one. An
    /// empty scope means that the host is explicitly configured to have no scope.
    pub scope: Option<ScopeId>,
    /// The host's LMHOSTS file.
    pub lmhosts: Option<Arc<Lmhosts>>,
    /// Suffixes of the computer name to claim instead of the usual names.
    pub suffixes: Option<Vec<Suffix>>,
    /// The services on the host that register additional NetBIOS names, such as IIS or Exchange.
    pub services: Vec<NamedService>,
    /// The version's profile with the scenario's overrides applied.
    pub profile: NbtProfile,
    /// The profile parameters that the scenario overrides, in file order.
    pub changed: Vec<ParameterOverride>,
    /// The settings that would apply if the host's registry were empty.
    pub plain: PlainNbt,
}

impl NbtPlan {
    /// Returns the client configuration that would apply if the host's registry were empty.
    pub(crate) fn plain_config(&self) -> NbtConfig {
        let PlainNbt { profile, node_type, servers, scope } = self.plain.clone();
        NbtConfig {
            keeps_node_type: node_type.is_some()
                || profile.static_servers_make_h && !servers.is_empty(),
            keeps_scope: scope.is_some(),
            scope: scope.unwrap_or_default(),
            declines_leased_servers: self.declines_leased_servers,
            lmhosts: self.lmhosts.clone(),
            tags: self.tags.clone(),
            profile,
            node_type,
        }
    }

    /// Returns the client configuration as installed, including registry settings.
    pub fn config(&self) -> NbtConfig {
        let plain = self.plain_config();
        NbtConfig {
            profile: self.profile.clone(),
            node_type: Some(self.node_type),
            keeps_node_type: plain.keeps_node_type || self.registry_sets_type,
            keeps_scope: self.scope.is_some(),
            scope: self.scope.clone().unwrap_or_default(),
            ..plain
        }
    }
}

/// The client settings that result from the scenario's keys alone, ignoring the registry.
#[derive(Clone, PartialEq, Debug)]
pub struct PlainNbt {
    /// Timeouts, retry counts and switches.
    pub profile: NbtProfile,
    /// The node type, if a key sets it.
    pub node_type: Option<NodeType>,
    /// The addresses of the host's WINS servers.
    pub servers: Vec<Ipv4Addr>,
    /// The scope, if a key sets it.
    pub scope: Option<ScopeId>,
}

/// The names that a host registers in addition to the usual ones.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct AdditionalNames {
    /// The user who logs on at boot, whose name is registered with suffix `<03>`.
    pub user: Option<NetbiosName>,
    /// The names of additional services.
    pub extra: Vec<(NetbiosName, NameUse)>,
}

/// Looks up the domains of a [`WorldPlan`] and the NetBT settings of its hosts.
pub trait NbtPlanExt {
    /// Returns all domains and workgroups.
    fn domains(&self) -> &[DomainPlan];

    /// Returns the NetBT configuration of `host`, or `None` if the host has no NetBT.
    fn nbt_of(&self, host: HostId) -> Option<&NbtPlan>;

    /// Returns whether `host` can look up names through NetBT or DNS.
    fn can_resolve_names(&self, host: HostId) -> bool;

    /// Returns whether `host` is configured with a WINS server.
    fn uses_wins(&self, host: HostId) -> bool;

    /// Returns whether any host has NetBT.
    fn has_nbt(&self) -> bool;

    /// Returns the NetBIOS name of `domain`. Hosts without a domain are in `WORKGROUP`, the default
    /// of Windows Setup.
    fn domain_name(&self, domain: Option<DomainRef>) -> &str;

    /// Returns the hosts that belong to `domain`.
    fn members_of(&self, domain: DomainRef) -> impl Iterator<Item = HostId>;

    /// Returns the NetBIOS identity of `host`.
    ///
    /// # Errors
    ///
    /// Returns an error if the computer name or domain is not a valid NetBIOS name. The scenario
    /// loader rejects such names.
    fn identity(&self, host: HostId) -> Result<Identity, NameError>;
}

impl NbtPlanExt for WorldPlan {
    fn domains(&self) -> &[DomainPlan] {
        self.parts.of()
    }

    fn nbt_of(&self, host: HostId) -> Option<&NbtPlan> {
        self.part_of_group(host)
    }

    fn can_resolve_names(&self, host: HostId) -> bool {
        self.nbt_of(host).is_some() || self.part_of_group::<ResolverHook>(host).is_some()
    }

    fn uses_wins(&self, host: HostId) -> bool {
        self.nbt_of(host).is_some_and(|nbt| !nbt.server_addresses.is_empty())
    }

    fn has_nbt(&self) -> bool {
        self.host_refs().any(|host| self.nbt_of(host).is_some())
    }

    fn domain_name(&self, domain: Option<DomainRef>) -> &str {
        domain.map_or("WORKGROUP", |domain| &self.domains()[domain.index()].netbios)
    }

    fn members_of(&self, domain: DomainRef) -> impl Iterator<Item = HostId> {
        self.host_refs()
            .filter(move |&host| self.nbt_of(host).and_then(|nbt| nbt.domain) == Some(domain))
    }

    fn identity(&self, host: HostId) -> Result<Identity, NameError> {
        let nbt = self.nbt_of(host);
        let domain = self.domain_name(nbt.and_then(|nbt| nbt.domain));
        let role = nbt.map(|nbt| nbt.role).unwrap_or_default();
        let more: AdditionalNames = self.parts.of().get(host.index()).cloned().unwrap_or_default();
        let plain =
            Identity::new(&self.hosts[host.index()].computer, domain, role, self.code_page)?;
        let services = nbt.iter().flat_map(|nbt| &nbt.services);
        let service_names = services.flat_map(|service| service.names(plain.computer));
        Ok(Identity {
            user: more.user,
            suffixes: nbt.and_then(|nbt| nbt.suffixes.clone()),
            local_master: nbt.is_some_and(|nbt| nbt.local_master),
            extra: service_names.chain(more.extra).collect(),
            ..plain
        })
    }
}
