//! The WINS part of a plan: the servers, their configuration and their static mappings.

use super::keywords::Software;
use crate::keys::nbt::possible_holders::{Assignee, NameAssignment};
use crate::keys::setup::NetbiosKeys;
use crate::machines::nameserver::{SetupCache, WinsInstall};
use crate::machines::wins::{
    OperatorAction, PULL_INTERVAL, Partner, PullPartner, PushPartner, StaticMapping, StaticType,
    WinsConfig, WinsProfile, WinsVersion, parse_lmhosts,
};
use std::fmt;
use std::net::Ipv4Addr;
use winstorm_base::{EnumNames, SimDuration, keyword_of};
use winstorm_language::document::quoted_key;
use winstorm_scenario::{
    Approximation, HostProfile, ParameterOverride, Plan, ServiceDescription, ServiceRole, WorldPlan,
};
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;

/// The configuration of the WINS service on a host.
#[derive(Clone, PartialEq)]
pub struct WinsPlan {
    /// The servers that this server pulls records from. Windows calls them its push partners.
    pub pull_from: Vec<PullPlan>,
    /// The servers that this server notifies of changes, so that they pull records from it. Windows
    /// calls them its pull partners.
    pub push_to: Vec<PushPlan>,
    /// The delay between the start of the host's other services and the start of WINS.
    pub starts_after: SimDuration,
    /// Whether the server keeps its database in a real `redb` file.
    pub has_file: bool,
    /// The timers, limits and switches: the version's defaults with the scenario's overrides.
    pub profile: WinsProfile,
    /// The profile that applies if the registry sets no values.
    pub plain_profile: WinsProfile,
    /// The parameters that the scenario overrides, in file order.
    pub changed: Vec<ParameterOverride>,
    /// Static mappings present from the start.
    pub statics: Vec<StaticMapping>,
    /// LMHOSTS files imported at service start.
    pub static_files: Vec<StaticFile>,
    setup: SetupCache,
}

/// Omits the cache, because this text identifies the plan.
impl fmt::Debug for WinsPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let WinsPlan {
            pull_from,
            push_to,
            starts_after,
            has_file,
            profile,
            plain_profile,
            changed,
            statics,
            static_files,
            setup: _,
        } = self;
        f.debug_struct("WinsPlan")
            .field("pull_from", pull_from)
            .field("push_to", push_to)
            .field("starts_after", starts_after)
            .field("has_file", has_file)
            .field("profile", profile)
            .field("plain_profile", plain_profile)
            .field("changed", changed)
            .field("statics", statics)
            .field("static_files", static_files)
            .finish()
    }
}

impl WinsPlan {
    /// Returns `true` if this server is configured to pull from `server`.
    pub(crate) fn pulls_from(&self, server: HostId) -> bool {
        self.pull_from.iter().any(|pull| pull.host == server)
    }

    /// Returns `true` if this server is configured to notify `server`.
    pub(super) fn pushes_to(&self, server: HostId) -> bool {
        self.push_to.iter().any(|push| push.host == server)
    }
}

/// A replication partner (see [`WorldPlan::wins_servers`]) and the settings for it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartnerPlan<S> {
    /// The partner server.
    pub host: HostId,
    /// The pull or push settings.
    pub settings: S,
}
/// A partner to pull from.
pub type PullPlan = PartnerPlan<PullPartner>;
/// A partner to notify of changes.
pub type PushPlan = PartnerPlan<PushPartner>;

/// An LMHOSTS file, read when the scenario was loaded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StaticFile {
    /// The path as written in the scenario.
    pub path: String,
    /// The raw contents, in any encoding.
    pub text: Vec<u8>,
}

/// A marker in the plan that records that a scenario step changes the replication partners of this
/// WINS server.
pub(crate) struct NewPartners(pub HostId);

/// A marker in the plan for a WINS server whose `dns_proxy` could change the results.
#[derive(Debug)]
pub(super) struct UnsimulatedDnsProxy(pub HostId);

/// A WINS server that runs as a cluster resource. The cluster plugin adds it to the plan's parts.
#[derive(Debug)]
pub struct ClusteredWins {
    /// The name of the server in reports.
    pub name: String,
    /// The path of the table that configures the server, as `--set` accepts it.
    pub path: String,
    /// The virtual address at which the server answers; `None` only in a scenario with errors.
    pub address: Option<Ipv4Addr>,
    /// The nodes that can run the server. The first node stands for the server in the plan.
    pub hosts: Vec<HostId>,
    /// The subnets of the cluster's networks.
    pub subnets: Vec<SubnetId>,
    /// The WINS configuration, taken from the node that is preferred to run the server.
    pub settings: WinsPlan,
}

/// Looks up the WINS servers of a [`WorldPlan`] and the names that their static mappings create.
pub trait WinsPlanExt {
    /// Returns the WINS service configured on `host` itself, ignoring any on its cluster.
    fn own_wins(&self, host: HostId) -> Option<&WinsPlan>;

    /// Returns the WINS servers in host order.
    ///
    /// Throughout a plan, a server is identified by its host. A clustered server is identified by
    /// the cluster's first node, whichever node runs it.
    fn wins_servers(&self) -> impl Iterator<Item = HostId> + '_;

    /// Returns the configuration of `server`, or `None` if that host does not identify a server.
    fn wins_of(&self, server: HostId) -> Option<&WinsPlan>;

    /// Returns the cluster that `node` belongs to, if that cluster has a WINS server.
    fn wins_cluster(&self, node: HostId) -> Option<&ClusteredWins>;

    /// Returns the hosts that can run `server`: the nodes of its cluster, or else its own host.
    fn server_hosts<'a>(&'a self, server: &'a HostId) -> &'a [HostId];

    /// Returns the WINS server that `host` runs, or that it can run as a cluster node.
    fn server_on(&self, host: HostId) -> Option<HostId>;

    /// Returns the address of `server`: its host's address, or the virtual address if it is
    /// clustered.
    fn server_address(&self, server: HostId) -> Ipv4Addr;

    /// Returns the server with the given address.
    fn server_at(&self, address: Ipv4Addr) -> Option<HostId>;

    /// Returns the name of `server`: its host name, or the network name of its resource if it is
    /// clustered.
    fn server_name(&self, server: HostId) -> String;

    /// Returns the name and address pairs that `mapping` creates on `server`.
    fn mapped_names(&self, server: HostId, mapping: &StaticMapping) -> Vec<NameAssignment>;

    /// Returns the name and address pairs that the LMHOSTS `file` creates on `server`.
    fn names_in(&self, server: HostId, file: &StaticFile) -> Vec<NameAssignment>;
}

impl WinsPlanExt for WorldPlan {
    fn own_wins(&self, host: HostId) -> Option<&WinsPlan> {
        self.part_of_group(host)
    }

    fn wins_servers(&self) -> impl Iterator<Item = HostId> + '_ {
        // Skip whole groups, because this runs for each owner in each traced message.
        let groups = self.by_group().map(|(first, hosts)| first.0..first.0 + hosts.len() as u32);
        let groups = groups.filter(|hosts| {
            let mut nodes =
                self.parts.of::<ClusteredWins>().iter().flat_map(|cluster| &cluster.hosts);
            self.own_wins(HostId(hosts.start)).is_some()
                || nodes.any(|node| hosts.contains(&node.0))
        });
        groups.flatten().map(HostId).filter(|&host| self.wins_of(host).is_some())
    }

    fn wins_of(&self, server: HostId) -> Option<&WinsPlan> {
        let clustered = self.wins_cluster(server).filter(|c| c.hosts.first() == Some(&server));
        clustered.map(|c| &c.settings).or(self.own_wins(server))
    }

    fn wins_cluster(&self, node: HostId) -> Option<&ClusteredWins> {
        self.parts.of::<ClusteredWins>().iter().find(|c| c.hosts.contains(&node))
    }

    fn server_hosts<'a>(&'a self, server: &'a HostId) -> &'a [HostId] {
        self.wins_cluster(*server).map_or(std::slice::from_ref(server), |cluster| &cluster.hosts)
    }

    fn server_on(&self, host: HostId) -> Option<HostId> {
        let clustered = self.wins_cluster(host).and_then(|c| c.hosts.first().copied());
        clustered.or_else(|| self.own_wins(host).is_some().then_some(host))
    }

    fn server_address(&self, server: HostId) -> Ipv4Addr {
        let own = self.hosts[server.index()].address;
        self.wins_cluster(server).and_then(|c| c.address).unwrap_or(own)
    }

    fn server_at(&self, address: Ipv4Addr) -> Option<HostId> {
        self.wins_servers().find(|&server| self.server_address(server) == address)
    }

    fn server_name(&self, server: HostId) -> String {
        let clustered = self.wins_cluster(server).map(|c| c.name.clone());
        clustered.unwrap_or_else(|| self.hosts[server.index()].name.clone())
    }

    fn mapped_names(&self, server: HostId, mapping: &StaticMapping) -> Vec<NameAssignment> {
        let version = self.wins_of(server).map_or(WinsVersion::Nt40, |wins| wins.profile.version);
        let group = mapping.kind.kind().is_group();
        // A normal group stores no members and resolves to the broadcast address (Q130232).
        let broadcast = [Ipv4Addr::BROADCAST];
        let addresses = match mapping.kind {
            StaticType::Group => &broadcast[..],
            _ => &mapping.addresses,
        };
        let holders = || addresses.iter().copied().map(Assignee::Address);
        let each = |name| holders().map(move |holder| NameAssignment { name, group, holder });
        mapping.names(version).flat_map(each).collect()
    }

    fn names_in(&self, server: HostId, file: &StaticFile) -> Vec<NameAssignment> {
        // Parse errors in the file have already been reported.
        let (entries, _) = parse_lmhosts(&file.text, self.code_page).unwrap_or_default();
        let mappings = entries.into_iter().map(|entry| StaticMapping {
            exact: entry.exact,
            ..StaticMapping::new(entry.name, entry.kind, vec![entry.address])
        });
        mappings.flat_map(|mapping| self.mapped_names(server, &mapping)).collect()
    }
}

/// The WINS service of a standalone server, or of each node that can run a clustered one.
pub const WINS_SERVICE: ServiceDescription = ServiceDescription {
    process_name: Some(winstorm_registry::services::wins::SERVICE),
    role: Some(ServiceRole::NameServer),
    client_port: Some(winstorm_wire::name_service::PORT),
    exports_registry: true,
    reads_date: true,
};

/// The processor time of a registration at the published rate of 1,500 a minute.
///
/// Source: Windows 2000 Resource Kit, "How Many Servers To Use" (TechNet cc959251).
pub(crate) const PUBLISHED_REGISTRATION_TIME: SimDuration = SimDuration::from_millis(40);
/// The processor time of a query at the rate of 4,500 a minute, from the same source.
pub(crate) const PUBLISHED_QUERY_TIME: SimDuration = SimDuration::from_micros(13_333);

/// Returns whether the published rates apply to `server`. Those of Samba and of later versions of
/// Windows are not known.
pub(crate) fn has_published_rates(plan: &WorldPlan, server: HostId) -> bool {
    plan.wins_of(server).is_some_and(|wins| wins.profile.version <= WinsVersion::W2k)
}

/// Makes the published rates the defaults of the hosts that can run `server`, if they apply to it.
pub fn use_published_rates(plan: &mut WorldPlan, server: HostId) {
    if has_published_rates(plan, server) {
        let hosts = plan.server_hosts(&server).to_vec();
        for host in hosts {
            plan.set_default_times(host, PUBLISHED_REGISTRATION_TIME, PUBLISHED_QUERY_TIME);
        }
    }
}

/// Returns the path of a host's key. Unless the host has a value of its own, the path names the
/// whole entry that defines the host, so that a change applies to all hosts that are alike.
pub(crate) fn host_path(plan: &Plan, host: HostId, key: &str) -> String {
    let name = plan.name_of(host);
    let entry = plan.source.entry_of_host(name);
    format!("host.{}.{key}", quoted_key(entry.as_deref().unwrap_or(name)))
}

/// Returns the path of a key of a standalone or clustered server.
pub(crate) fn wins_path(plan: &Plan, server: HostId, key: &str) -> String {
    match plan.wins_cluster(server) {
        Some(cluster) => format!("{}.{key}", cluster.path),
        None => host_path(plan, server, &format!("{}.{key}", NetbiosKeys::WINS)),
    }
}

/// Returns the default WINS configuration for a host profile.
pub fn default_wins_plan(profile: HostProfile) -> WinsPlan {
    WinsPlan {
        pull_from: Vec::new(),
        push_to: Vec::new(),
        starts_after: SimDuration::ZERO,
        has_file: false,
        profile: wins_profile(profile),
        plain_profile: wins_profile(profile),
        changed: Vec::new(),
        statics: Vec::new(),
        static_files: Vec::new(),
        setup: SetupCache::default(),
    }
}

impl winstorm_language::ProfileDefaults for WinsProfile {
    fn defaults() -> Vec<(&'static str, WinsProfile)> {
        let mut profiles = HostProfile::map_all(|_, host| {
            host.why_unsupported("WINS").is_none().then(|| wins_profile(host))
        });
        for &software in Software::VALUES {
            if let Some(version) = software.samba_version() {
                profiles.push((keyword_of(software), WinsProfile::new(version, 0)));
            }
        }
        profiles
    }
}

/// Returns the results that depend on the servers for which Server 2003 stands in, in whole or in
/// part, on `dns proxy`, or on nmbd's reaction to a clock jump.
pub(crate) fn approximations(plan: &Plan) -> Vec<Approximation> {
    let servers = |version, applies: fn(HostProfile) -> bool| {
        let has_version =
            |host| plan.wins_of(host).is_some_and(|wins| wins.profile.version == version);
        let all = plan.wins_servers().filter(|&host| has_version(host));
        Vec::from_iter(all.filter(|&host| applies(plan.group_of(host).profile)))
    };
    let later = servers(WinsVersion::W2k3, |profile| matches!(profile, HostProfile::Later(_)));
    let nmbd = servers(WinsVersion::Nmbd, |_| true);
    let proxies = Approximation {
        hosts: plan.parts.of::<UnsimulatedDnsProxy>().iter().map(|proxy| proxy.0).collect(),
        reason: "dns proxy not simulated",
        metrics: vec!["lookup.".into(), "impact.".into()],
        conditions: &[],
    };
    let modeled =
        [(later, "WINS modeled as Server 2003"), (nmbd, "nmbd modeled in part as Server 2003")];
    let modeled = modeled.into_iter().filter(|(hosts, _)| !hosts.is_empty());
    let modeled = modeled.map(|(hosts, reason)| server_approximation(plan, hosts, reason));
    modeled.chain([proxies]).chain(super::samba::clock_approximation(plan)).collect()
}

/// Returns an approximation that marks the results about the databases of the servers `hosts`.
fn server_approximation(plan: &Plan, hosts: Vec<HostId>, reason: &'static str) -> Approximation {
    let shared = ["wins.", "replication.", "databases.", "fault.LABEL.convergence_time"];
    let own = hosts.iter().map(|&server| format!("server.{}.", plan.server_name(server)));
    let metrics = shared.map(String::from).into_iter().chain(own).collect();
    let conditions =
        &["databases_agree", "server_knows", "server_lacks", "record_count", "owner_known"];
    Approximation { hosts, reason, metrics, conditions }
}

fn wins_profile(profile: HostProfile) -> WinsProfile {
    let (version, sp) = match profile {
        HostProfile::Nt35 { sp } => (WinsVersion::Nt35, sp),
        HostProfile::Nt351 { sp } => (WinsVersion::Nt351, sp),
        HostProfile::Nt40 { sp } => (WinsVersion::Nt40, sp),
        HostProfile::W2k => (WinsVersion::W2k, 0),
        // Later Windows versions still have this server. Samba's servers are selected by
        // `software`, and profiles without a WINS server are rejected when the scenario is read.
        _ => (WinsVersion::W2k3, 0),
    };
    WinsProfile::new(version, sp)
}

/// Builds the description that the simulator needs to install a WINS service at `address`. The
/// description includes the configuration, the partners and the static mappings to enter at the
/// first start.
pub fn wins_install(plan: &WorldPlan, wins: &WinsPlan, address: Ipv4Addr) -> WinsInstall {
    let files = wins
        .static_files
        .iter()
        .map(|file| OperatorAction::ImportLmhosts { text: file.text.clone() });
    let statics = wins.statics.iter().cloned().map(OperatorAction::AddStatic);
    WinsInstall {
        code_page: plan.code_page,
        config: WinsConfig {
            address,
            profile: wins.profile.clone(),
            partners: partners_of(plan, &wins.pull_from, &wins.push_to),
        },
        plain_profile: wins.plain_profile.clone(),
        first_start: files.chain(statics).collect(),
        starts_after: wins.starts_after,
        clustered: false,
        has_file: wins.has_file,
        setup: wins.setup.clone(),
    }
}

/// Converts planned partners to the server's form: one entry per address, covering both directions.
pub(crate) fn partners_of(
    plan: &WorldPlan,
    pulls: &[PullPlan],
    pushes: &[PushPlan],
) -> Vec<Partner> {
    let mut partners: Vec<Partner> = Vec::new();
    for host in pulls.iter().map(|p| p.host).chain(pushes.iter().map(|p| p.host)) {
        let address = plan.server_address(host);
        if partners.iter().all(|known| known.address != address) {
            let pull = pulls.iter().find(|p| p.host == host).map(|p| p.settings.clone());
            let push = pushes.iter().find(|p| p.host == host).map(|p| p.settings.clone());
            partners.push(Partner { pull, push, ..Partner::both_ways(address, PULL_INTERVAL) });
        }
    }
    partners
}
