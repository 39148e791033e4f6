//! NetBT in a plan: domains, how the clients of an entry are set up, and the names of each host.

use super::resolver::ResolverHook;
use crate::nbt::{Identity, Lmhosts, NameUse, NamedService, NbtConfig, NbtProfile, Role};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::index_type;
use winstorm_scenario::{Changed, HostRef, WorldPlan};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NameError, NetbiosName, ScopeId, Suffix};

index_type!(
    /// An index into [`WorldPlan::domains`].
    DomainRef
);

/// A domain or workgroup.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DomainPlan {
    /// What the file calls it.
    pub name: String,
    /// Its NetBIOS name without suffix, in capitals, 1 to 15 bytes.
    pub netbios: String,
    /// A workgroup has no controllers.
    pub workgroup: bool,
}

/// NetBIOS over TCP/IP on a host.
#[derive(Clone, PartialEq, Debug)]
pub struct NbtPlan {
    /// How it registers and resolves.
    pub node_type: NodeType,
    /// Addresses of its WINS servers, the primary first. A host that runs WINS and names no other uses
    /// itself (Q150737).
    pub server_addresses: Vec<Ipv4Addr>,
    /// The hosts with these addresses, in the same order; `None` for an address nobody has.
    pub server_hosts: Vec<Option<HostRef>>,
    /// Its domain or workgroup.
    pub domain: Option<DomainRef>,
    /// Its role there.
    pub role: Role,
    /// Whether it is the master browser of its subnet (domain 1D and MSBROWSE).
    pub local_master: bool,
    /// Whether its registry says the node type, so that no lease does.
    pub registry_sets_type: bool,
    /// Its scope, if a key or its registry says one or that it has none.
    pub scope: Option<ScopeId>,
    /// Its LMHOSTS file.
    pub lmhosts: Option<Arc<Lmhosts>>,
    /// The suffixes of its computer name, if not the usual names are wanted.
    pub suffixes: Option<Vec<Suffix>>,
    /// Services with names of their own.
    pub services: Vec<NamedService>,
    /// Its timers, tries and switches: those of the version, with what the file changes.
    pub profile: NbtProfile,
    /// Which of them the file changes, in the order of the file.
    pub changed: Vec<Changed>,
    /// What it would be if its host's registry said nothing.
    pub plain: PlainNbt,
}

impl NbtPlan {
    /// The client as it would be if its host's registry said nothing.
    pub fn plain_config(&self) -> NbtConfig {
        let PlainNbt { profile, node_type, servers, scope } = self.plain.clone();
        NbtConfig {
            keeps_node_type: node_type.is_some()
                || profile.typed_servers_make_h && !servers.is_empty(),
            keeps_scope: scope.is_some(),
            scope: scope.unwrap_or_default(),
            lmhosts: self.lmhosts.clone(),
            profile,
            node_type,
        }
    }

    /// The client as it is installed.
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

/// What the scenario's own keys make of a client.
#[derive(Clone, PartialEq, Debug)]
pub struct PlainNbt {
    /// Timers, tries and switches.
    pub profile: NbtProfile,
    /// The node type, if a key says it.
    pub node_type: Option<NodeType>,
    /// Addresses of its WINS servers.
    pub servers: Vec<Ipv4Addr>,
    /// The scope, if a key says it.
    pub scope: Option<ScopeId>,
}

/// The names of a host beside the usual ones.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct MoreNames {
    /// Who logs on at boot: the name registered with suffix 03.
    pub user: Option<NetbiosName>,
    /// Those of further services.
    pub extra: Vec<(NetbiosName, NameUse)>,
}

/// Extends [`WorldPlan`] with the accessors of this protocol.
pub trait NbtPlanExt {
    /// Domains and workgroups.
    fn domains(&self) -> &[DomainPlan];

    /// NetBIOS over TCP/IP on a host; `None` for one without it.
    fn nbt_of(&self, host: HostRef) -> Option<&NbtPlan>;

    /// Whether a host can look names up, in whichever way.
    fn finds_names(&self, host: HostRef) -> bool;

    /// Whether a host registers its names with a server.
    fn uses_wins(&self, host: HostRef) -> bool;

    /// Whether any host has it.
    fn has_nbt(&self) -> bool;

    /// The NetBIOS name of a domain; hosts without one are in the workgroup that Setup proposes.
    fn domain_name(&self, domain: Option<DomainRef>) -> &str;

    /// The hosts of a domain.
    fn members_of(&self, domain: DomainRef) -> impl Iterator<Item = HostRef>;

    /// Who a host is on the net.
    ///
    /// # Errors
    /// Its computer name or its domain is no NetBIOS name, which the loader has excluded.
    fn identity(&self, host: HostRef) -> Result<Identity, NameError>;
}

impl NbtPlanExt for WorldPlan {
    fn domains(&self) -> &[DomainPlan] {
        self.parts.of()
    }

    fn nbt_of(&self, host: HostRef) -> Option<&NbtPlan> {
        self.part_of_group(host)
    }

    fn finds_names(&self, host: HostRef) -> bool {
        self.nbt_of(host).is_some() || self.part_of_group::<ResolverHook>(host).is_some()
    }

    fn uses_wins(&self, host: HostRef) -> bool {
        self.nbt_of(host).is_some_and(|nbt| !nbt.server_addresses.is_empty())
    }

    fn has_nbt(&self) -> bool {
        self.host_refs().any(|host| self.nbt_of(host).is_some())
    }

    fn domain_name(&self, domain: Option<DomainRef>) -> &str {
        domain.map_or("WORKGROUP", |domain| &self.domains()[domain.index()].netbios)
    }

    fn members_of(&self, domain: DomainRef) -> impl Iterator<Item = HostRef> {
        self.host_refs()
            .filter(move |&host| self.nbt_of(host).and_then(|nbt| nbt.domain) == Some(domain))
    }

    fn identity(&self, host: HostRef) -> Result<Identity, NameError> {
        let nbt = self.nbt_of(host);
        let domain = self.domain_name(nbt.and_then(|nbt| nbt.domain));
        let role = nbt.map(|nbt| nbt.role).unwrap_or_default();
        let more: MoreNames = self.parts.of().get(host.index()).cloned().unwrap_or_default();
        let plain = Identity::new(&self.hosts[host.index()].computer, domain, role)?;
        let services = nbt.iter().flat_map(|nbt| &nbt.services);
        Ok(Identity {
            user: more.user,
            suffixes: nbt.and_then(|nbt| nbt.suffixes.clone()),
            local_master: nbt.is_some_and(|nbt| nbt.local_master),
            extra: services
                .flat_map(|service| service.names(plain.computer))
                .chain(more.extra)
                .collect(),
            ..plain
        })
    }
}
