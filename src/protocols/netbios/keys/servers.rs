//! The WINS servers of a plan: their configuration, their names and the routes to them. The keys of both
//! clients and servers refer to these.

use super::assignments::{Assignee, NameAssignment};
use crate::machines::nameserver::SetupCache;
use crate::machines::wins::{
    Listing, PeerRequest, PullPartner, PushPartner, StaticMapping, StaticType, WinsProfile,
    WinsVersion, admits_peer, parse_lmhosts,
};
use std::fmt;
use std::net::Ipv4Addr;
use winstorm_base::SimDuration;
use winstorm_language::diagnose::{Basis, Diagnostic};
use winstorm_language::document::Span;
use winstorm_scenario::{Describer, ParameterOverride, PlanBuilder, WorldPlan};
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;

/// The configuration of the WINS service on a host.
#[derive(Clone, PartialEq, Default)]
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
    pub(super) setup: SetupCache,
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

    /// Returns `true` if this server answers the pulls of `server`.
    pub fn serves(&self, server: HostId) -> bool {
        self.admits(server, PeerRequest::Pull)
    }

    /// Returns `true` if this server accepts `request` from `server`.
    pub(super) fn admits(&self, server: HostId, request: PeerRequest) -> bool {
        let is_pulled = self.pulls_from(server);
        let is_notified = self.pushes_to(server);
        admits_peer(&self.profile, Listing { is_pulled, is_notified }, request)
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

/// Returns the name of a WINS server: its host name, or its network name if it is clustered.
pub fn describe_server(describer: &Describer<'_>, server: HostId) -> String {
    describer.plan.server_name(server)
}

/// Returns the names of several WINS servers as a list.
pub(crate) fn describe_servers(describer: &Describer<'_>, servers: &[HostId]) -> String {
    if servers.iter().all(|server| describer.plan.wins_cluster(*server).is_none()) {
        return describer.hosts(servers);
    }
    Vec::from_iter(servers.iter().map(|server| describer.plan.server_name(*server))).join(", ")
}

/// Returns the name of the host or server at `address`, or else the address itself.
pub(crate) fn name_of_address(describer: &Describer<'_>, address: Ipv4Addr) -> String {
    let plan = describer.plan;
    if let Some(host) = plan.hosts.iter().find(|host| host.address == address) {
        host.name.clone()
    } else if let Some(server) = plan.server_at(address) {
        plan.server_name(server)
    } else {
        address.to_string()
    }
}

/// Checks that `server` runs WINS and that `client` can reach it at `address`.
pub(crate) fn check_server(
    builder: &mut PlanBuilder<'_>,
    client: HostId,
    server: HostId,
    address: Ipv4Addr,
    span: Span,
) {
    let name = builder.plan.hosts[server.index()].name.clone();
    if builder.plan.wins_of(server).is_none() && !builder.plan.runs_program(server) {
        let note = "each of a client's servers must be a host with `wins`, or an IP address";
        let diagnostic =
            Diagnostic::new(span, format!("host `{name}` does not run WINS")).note(note);
        // The error belongs to the server's host, so it is reported once, listing all clients that
        // refer to it.
        builder.out.add(diagnostic.based_on(Basis::Name));
    }
    let mut adapters = builder.plan.hosts[server.index()].interfaces.iter();
    let subnet = adapters.find(|adapter| adapter.address == address).map(|adapter| adapter.subnet);
    let there = subnet.unwrap_or_else(|| subnet_of(builder, server));
    check_wins_route(builder, client, server, there, span);
}

/// Checks that an adapter of `from` has a route to `destination`, the subnet of `to`.
pub(super) fn check_wins_route(
    builder: &mut PlanBuilder<'_>,
    from: HostId,
    to: HostId,
    destination: SubnetId,
    span: Span,
) {
    let source = subnet_of(builder, from);
    let more = builder.plan.hosts[from.index()].interfaces.iter().map(|adapter| adapter.subnet);
    if std::iter::once(source).chain(more).any(|here| builder.reachable(here, destination)) {
        return;
    }
    let subnet = |s: SubnetId| builder.plan.subnets[s.index()].name.as_str();
    let [own, other] = [from, to].map(|host| builder.plan.server_name(host));
    let message = format!("`{own}` cannot reach `{other}`");
    let hint =
        format!("no router or link connects `{}` and `{}`", subnet(source), subnet(destination));
    builder.out.add(Diagnostic::new(span, message).hint(hint).based_on(Basis::Network));
}

/// Returns the subnet of a host or, for a clustered server, of its virtual address.
pub(super) fn subnet_of(builder: &PlanBuilder<'_>, host: HostId) -> SubnetId {
    let own = builder.plan.hosts[host.index()].subnet;
    let address = builder.plan.server_address(host);
    let virtual_subnet = builder.plan.wins_cluster(host).and_then(|cluster| {
        cluster.subnets.iter().find(|s| builder.plan.subnets[s.index()].prefix.contains(address))
    });
    virtual_subnet.copied().unwrap_or(own)
}
