//! WINS in a plan: which servers there are, how each is set up, and the names it is given by hand.

use crate::nameserver::WinsInstall;
use crate::nbt::model::promised::Given;
use crate::wins::{
    OperatorAction, PULL_INTERVAL, Partner, PullPartner, PushPartner, StaticMapping, StaticType,
    WinsConfig, WinsProfile, WinsVersion, parse_lmhosts,
};
use std::net::Ipv4Addr;
use winstorm_base::SimDuration;
use winstorm_scenario::{Changed, HostProfile, HostRef, WorldPlan};
use winstorm_sim::net::SubnetId;

/// The WINS service on a host.
#[derive(Clone, PartialEq, Debug)]
pub struct WinsPlan {
    /// Servers it pulls from (its push partners).
    pub pull_from: Vec<PullPlan>,
    /// Servers it notifies, which then pull from it (its pull partners).
    pub push_to: Vec<PushPlan>,
    /// How long after its host's other services it starts.
    pub starts_after: SimDuration,
    /// Whether the scenario asks for the real database.
    pub has_file: bool,
    /// Its timers, limits and switches: those of the version, with what the file changes.
    pub profile: WinsProfile,
    /// What they would be if the registry said nothing.
    pub plain_profile: WinsProfile,
    /// Which of them the file changes, in the order of the file.
    pub changed: Vec<Changed>,
    /// Static mappings present from the start.
    pub statics: Vec<StaticMapping>,
    /// LMHOSTS files imported at service start.
    pub static_files: Vec<StaticFile>,
}

/// A server this one pulls from or notifies (see [`WorldPlan::wins_servers`]), and how.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartnerPlan<How> {
    /// The other server.
    pub host: HostRef,
    /// When, and what.
    pub how: How,
}
/// One it pulls from.
pub type PullPlan = PartnerPlan<PullPartner>;
/// One it notifies of changes.
pub type PushPlan = PartnerPlan<PushPartner>;

/// An LMHOSTS file, read when the scenario was loaded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StaticFile {
    /// As the scenario names it.
    pub path: String,
    /// Its bytes, in whatever encoding.
    pub text: Vec<u8>,
}

/// A WINS server gets other partners.
pub struct NewPartners(pub HostRef);

/// A WINS server that runs as a cluster resource. The cluster plugin adds it to the plan's parts.
#[derive(Debug)]
pub struct ClusteredWins {
    /// The name of the server in reports.
    pub name: String,
    /// The virtual address at which the server answers; `None` only in a scenario with errors.
    pub address: Option<Ipv4Addr>,
    /// The nodes that can run the server. The first node stands for the server in the plan.
    pub hosts: Vec<HostRef>,
    /// The subnets of the cluster's networks.
    pub subnets: Vec<SubnetId>,
    /// The settings at the node that is preferred to run the server.
    pub settings: WinsPlan,
}

/// Extends [`WorldPlan`] with the accessors of this protocol.
pub trait WinsPlanExt {
    /// The WINS service of a host itself, not that of its cluster.
    fn own_wins(&self, host: HostRef) -> Option<&WinsPlan>;

    /// The WINS servers, in order: hosts that run one, and for each cluster that has one its first node,
    /// whichever node runs it. Wherever a plan names a server, it names it so.
    fn wins_servers(&self) -> impl Iterator<Item = HostRef> + '_;

    /// How a server is set up; `None` for a host that stands for none.
    fn wins_of(&self, server: HostRef) -> Option<&WinsPlan>;

    /// The cluster with a WINS server that a host is a node of.
    fn wins_cluster(&self, node: HostRef) -> Option<&ClusteredWins>;

    /// The server that a host runs, now or at another time.
    fn server_on(&self, host: HostRef) -> Option<HostRef>;

    /// Where a server answers: its host's address, or a cluster's virtual one.
    fn server_address(&self, server: HostRef) -> Ipv4Addr;

    /// The server that answers at an address.
    fn server_at(&self, address: Ipv4Addr) -> Option<HostRef>;

    /// What a server is called: as its host, or as the network name of its resource.
    fn server_name(&self, server: HostRef) -> String;

    /// The names that a static mapping gives to addresses at a server.
    fn names_given(&self, server: HostRef, mapping: &StaticMapping) -> Vec<Given>;

    /// The same of all mappings of an LMHOSTS file.
    fn names_in(&self, server: HostRef, file: &StaticFile) -> Vec<Given>;
}

impl WinsPlanExt for WorldPlan {
    fn own_wins(&self, host: HostRef) -> Option<&WinsPlan> {
        self.part_of_group(host)
    }

    fn wins_servers(&self) -> impl Iterator<Item = HostRef> + '_ {
        self.host_refs().filter(|&h| self.wins_of(h).is_some())
    }

    fn wins_of(&self, server: HostRef) -> Option<&WinsPlan> {
        let clustered = self.wins_cluster(server).filter(|c| c.hosts.first() == Some(&server));
        clustered.map(|c| &c.settings).or(self.own_wins(server))
    }

    fn wins_cluster(&self, node: HostRef) -> Option<&ClusteredWins> {
        self.parts.of::<ClusteredWins>().iter().find(|c| c.hosts.contains(&node))
    }

    fn server_on(&self, host: HostRef) -> Option<HostRef> {
        let clustered = self.wins_cluster(host).and_then(|c| c.hosts.first().copied());
        clustered.or_else(|| self.own_wins(host).is_some().then_some(host))
    }

    fn server_address(&self, server: HostRef) -> Ipv4Addr {
        let own = self.hosts[server.index()].address;
        self.wins_cluster(server).and_then(|c| c.address).unwrap_or(own)
    }

    fn server_at(&self, address: Ipv4Addr) -> Option<HostRef> {
        self.wins_servers().find(|&server| self.server_address(server) == address)
    }

    fn server_name(&self, server: HostRef) -> String {
        let clustered = self.wins_cluster(server).map(|c| c.name.clone());
        clustered.unwrap_or_else(|| self.hosts[server.index()].name.clone())
    }

    fn names_given(&self, server: HostRef, mapping: &StaticMapping) -> Vec<Given> {
        let version = self.wins_of(server).map_or(WinsVersion::Nt40, |wins| wins.profile.version);
        let several = !matches!(mapping.kind, StaticType::Unique | StaticType::Multihomed);
        // Of a normal group no member is kept: it is answered with a broadcast (Q130232).
        let broadcast = [Ipv4Addr::BROADCAST];
        let addresses = match mapping.kind {
            StaticType::Group => &broadcast[..],
            _ => &mapping.addresses,
        };
        let each = |name| addresses.iter().map(move |&address| Given(name, several, Err(address)));
        mapping.names(version).flat_map(each).collect()
    }

    fn names_in(&self, server: HostRef, file: &StaticFile) -> Vec<Given> {
        // A file that cannot be imported has been reported.
        let entries = parse_lmhosts(&file.text).map(|(entries, _)| entries).unwrap_or_default();
        let mappings = entries.into_iter().map(|entry| StaticMapping {
            exact: entry.exact,
            ..StaticMapping::new(entry.name, entry.kind, vec![entry.address])
        });
        mappings.flat_map(|mapping| self.names_given(server, &mapping)).collect()
    }
}

/// A WINS server of a version, not set up.
pub fn fresh_wins(profile: HostProfile) -> WinsPlan {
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
    }
}

fn wins_profile(profile: HostProfile) -> WinsProfile {
    let (version, sp) = match profile {
        HostProfile::Nt35 { sp } => (WinsVersion::Nt35, sp),
        HostProfile::Nt351 { sp } => (WinsVersion::Nt351, sp),
        HostProfile::Nt40 { sp } => (WinsVersion::Nt40, sp),
        HostProfile::W2k => (WinsVersion::W2k, 0),
        // Later Windows has this server still, and Samba's was built after it. Those that have none are
        // refused when the file is read.
        _ => (WinsVersion::W2k3, 0),
    };
    WinsProfile::new(version, sp)
}

/// The WINS service at an address.
pub fn wins_install(plan: &WorldPlan, wins: &WinsPlan, address: Ipv4Addr) -> WinsInstall {
    let files = wins.static_files.iter().map(|file| {
        let text = file.text.clone();
        OperatorAction::ImportLmhosts { text }
    });
    let statics = wins.statics.iter().cloned().map(OperatorAction::AddStatic);
    WinsInstall {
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
    }
}

/// Partners as the server knows them: by address, both directions together.
pub fn partners_of(plan: &WorldPlan, pulls: &[PullPlan], pushes: &[PushPlan]) -> Vec<Partner> {
    let mut partners: Vec<Partner> = Vec::new();
    for host in pulls.iter().map(|p| p.host).chain(pushes.iter().map(|p| p.host)) {
        let address = plan.server_address(host);
        if partners.iter().all(|known| known.address != address) {
            let pull = pulls.iter().find(|p| p.host == host).map(|p| p.how.clone());
            let push = pushes.iter().find(|p| p.host == host).map(|p| p.how.clone());
            partners.push(Partner { pull, push, ..Partner::both_ways(address, PULL_INTERVAL) });
        }
    }
    partners
}
