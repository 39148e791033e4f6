//! The availability of clustered services, on the side of the cluster and on that of its clients.
//!
//! A cluster plugin reports each service as a [`ClusteredService`]. A workload of connections reports
//! a [`ClientKind`], whose outages are split by the phases of the service's outages.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::ops::Range;
use winstorm_base::figures::{abbreviate_list, duration};
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_sim::HostId;

/// A service that moves between the nodes of a cluster, such as a resource group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClusteredService {
    /// The name of the cluster in the scenario.
    pub cluster: String,
    /// The name of the service in the scenario.
    pub name: String,
    /// Whether the service belongs to the cluster itself, so that it is meant for administrators.
    pub is_built_in: bool,
    /// Whether clients use the service. One that is built in needs a client that the scenario names for it.
    pub has_users: bool,
    /// The names under which clients find the service.
    pub virtual_servers: Vec<crate::world::failover::VirtualServerRef>,
    /// What the real service depends on, but the simulation lacks, such as `Storage Spaces Direct`.
    /// Unless the list is empty, the service may be out although `outages` says otherwise.
    pub not_simulated: Vec<String>,
    /// The time at which clients could first use the service, or `None` if they never could.
    pub first_served: Option<SimTime>,
    /// The node on which clients can use the service at the end of the run, or `None` if one of
    /// `outages` is open.
    pub served_by: Option<HostId>,
    /// Whether some clients have no path to any node at the end of the run.
    pub has_stranded_clients: bool,
    /// Whether the service has run on two nodes at once.
    pub ran_twice: bool,
    /// The span of the confirmed writes that all failovers together have lost, or `None` if the service has
    /// no replicas.
    pub lost_data: Option<SimDuration>,
    /// A sentence for each reason why more may be lost, in a longer run or after a later failure.
    pub lost_data_caveats: Vec<String>,
    /// The name of the metric that has the lengths of `outages`.
    pub downtime_metric: String,
    /// The outages of the clients that fared worst, in order of their start. None lies within another,
    /// and none is [apart](ServiceOutage::is_apart).
    pub outages: Vec<ServiceOutage>,
    /// The outages for each host that runs a program which connects to the service, in order.
    pub outages_by_host: SortedMap<HostId, Vec<ServiceOutage>>,
    /// The outages of the other clients, in order. Each list comes with the numbers of the clients that have
    /// had it. A client keeps its number in all runs of a scenario.
    pub other_outages: Vec<(Vec<usize>, Vec<ServiceOutage>)>,
    /// The longest outage of each client, the worst first, and then those that are apart. The list is
    /// empty if the only client is the one that is assumed beside the owner.
    pub by_client: Vec<ClientDowntime>,
}

/// The longest outage of some clients of a [`ClusteredService`], which fared alike.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct ClientDowntime {
    /// The names of the subnets whose clients all belong here, and those of the other hosts.
    pub clients: Vec<String>,
    /// Whether the scenario names no client, so that one is assumed on each of those subnets.
    pub is_assumed: bool,
    /// The length of the outage in nanoseconds, or 0 if these clients had none.
    pub longest_ns: u64,
    /// Whether the clients were still out when the run ended or, if they had no outage, whether loss or
    /// delay may have caused one that no program has measured.
    pub is_lower_bound: bool,
    /// See [`ServiceOutage::is_apart`].
    pub is_apart: bool,
}

impl ClientDowntime {
    /// Returns a phrase such as `office and annex`, or `an assumed client on office`.
    pub fn who(&self) -> String {
        let names = match &self.clients[..] {
            [first, second] => format!("{first} and {second}"),
            all => abbreviate_list(all),
        };
        match (self.is_assumed, self.clients.len()) {
            (false, _) => names,
            (true, 1) => format!("an assumed client on {names}"),
            (true, _) => format!("assumed clients on {names}"),
        }
    }
}

/// Writes a phrase such as `36 s for office and annex`.
impl fmt::Display for ClientDowntime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.longest_ns == 0 {
            let length = if self.is_lower_bound { "not measured" } else { "none" };
            return write!(f, "{length} for {}", self.who());
        }
        let bound = if self.is_lower_bound { "at least " } else { "" };
        let length = duration(SimDuration(self.longest_ns).as_secs_f64());
        let reason = if self.is_apart { ", whose site was lost or cut off" } else { "" };
        write!(f, "{bound}{length} for {}{reason}", self.who())
    }
}

/// A period in which a [`ClusteredService`] could not be used.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ServiceOutage {
    /// The start of the outage.
    pub from: SimTime,
    /// The end of the outage, or `None` if the run ended first.
    pub until: Option<SimTime>,
    /// The phases of the recovery, which cover the outage in order. A phase may recur. Only
    /// [`ClusteredService::outages_by_host`] has them.
    pub phases: Vec<(Range<SimTime>, OutagePhase)>,
    /// Whether the outage has not ended although the service runs, because the network keeps the clients out.
    pub is_out_of_reach: bool,
    /// Whether the client's site was lost or cut off as a whole, while other clients were served. No
    /// cluster can prevent that, so the outage is no part of the service's downtime.
    pub is_apart: bool,
}

/// The programs of one workload of connections, and their outages.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClientKind {
    /// The name of the workload in the scenario.
    pub workload: String,
    /// The program as users know it, such as `ODBC Driver 18 with MultiSubnetFailover`.
    pub program: String,
    /// The clustered name to which the programs connect, or `None` if they connect to a host.
    pub virtual_server: Option<crate::world::failover::VirtualServerRef>,
    /// A few words on why the outages are uncertain, such as `from documents, not measured`.
    pub caveat: Option<String>,
    /// The name of the metric that has the lengths of the counted outages.
    pub outage_metric: String,
    /// Whether any request has been answered. A program that never starts has no outage either.
    pub has_had_answer: bool,
    /// The outages of all hosts of the workload, in order of their start.
    pub outages: Vec<ClientOutage>,
    /// Whether every host has had an outage that is [apart](ClientOutage::is_apart).
    pub is_all_apart: bool,
}

/// A period in which the program on one host got no answer from its server.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ClientOutage {
    /// The host of the program.
    pub host: HostId,
    /// The start of the service's outage, or else the time of the first request that went unanswered.
    pub from: SimTime,
    /// Whether the program was still out when it or the run ended, so that the length is a lower bound.
    pub is_open: bool,
    /// Whether the program was still out when the run ended.
    pub outlasts_run: bool,
    /// Whether the service was out for this host in an outage that is [apart](ServiceOutage::is_apart).
    pub is_apart: bool,
    /// The time spent in each phase, in the order of [`OutagePhase::ALL`].
    pub phases: [SimDuration; OutagePhase::ALL.len()],
}

/// The consecutive parts of a [`ClientOutage`].
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OutagePhase {
    /// While the cluster has not noticed a failure.
    Detection,
    /// While no node has both quorum and the service.
    Quorum,
    /// While a node stops, starts or restarts the service's resources, or leaves them offline.
    Start,
    /// While the service runs, but faults keep the client's packets from it.
    Network,
    /// While the client's name resolution gives it no address at which the service runs.
    NameResolution,
    /// The rest: noticing the dead connection, trying addresses, and waiting for the next retry.
    Reconnection,
}

impl OutagePhase {
    /// All phases in order.
    pub const ALL: [OutagePhase; 6] = [
        Self::Detection,
        Self::Quorum,
        Self::Start,
        Self::Network,
        Self::NameResolution,
        Self::Reconnection,
    ];

    /// Returns the name of the phase in reports.
    pub const fn title(self) -> &'static str {
        match self {
            Self::Detection => "detection",
            Self::Quorum => "quorum",
            Self::Start => "start of resources",
            Self::Network => "network",
            Self::NameResolution => "name resolution",
            Self::Reconnection => "reconnection",
        }
    }
}

impl ClientKind {
    /// Returns the outages that the figures count. Those in a lost site would hide how the other hosts
    /// fared, so they count only if there are no others.
    pub fn counted(&self) -> impl Iterator<Item = &ClientOutage> {
        self.outages.iter().filter(|outage| self.is_all_apart || !outage.is_apart)
    }

    /// Returns the counted outages of the host for which their sum is largest, in order.
    pub fn of_worst_host(&self) -> Vec<&ClientOutage> {
        let mut totals = SortedMap::<HostId, SimDuration>::new();
        for outage in self.counted() {
            *totals.entry(outage.host).or_default() += outage.length();
        }
        let worst = totals.iter().max_by_key(|&(_, &total)| total).map(|(&host, _)| host);
        self.counted().filter(|outage| Some(outage.host) == worst).collect()
    }

    /// Returns the longest counted outage that begins at or after `since`.
    pub fn longest_outage(&self, since: SimTime) -> Option<&ClientOutage> {
        let outages = self.counted().filter(|outage| outage.from >= since);
        outages.max_by_key(|outage| outage.length())
    }
}

impl ClientOutage {
    /// Returns the start of the outage, and its end unless it outlasts the run.
    pub fn period(&self) -> super::distribution::Period {
        (self.from, (!self.outlasts_run).then(|| self.from + self.length()))
    }

    /// Returns the length of the outage, which is the sum of its phases.
    pub fn length(&self) -> SimDuration {
        self.phases.iter().fold(SimDuration::ZERO, |sum, &phase| sum + phase)
    }
}
