//! What the lanes and the overview chart show of replication: which servers differ from their
//! partners, and on how many names. [`Databases`] defines what a difference is.

use super::databases::Databases;
use super::recorder::ServerHistory;
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;
use winstorm_base::figures::grouped;
use winstorm_scenario::metrics::catalogue::DIFFERING_RECORDS;
use winstorm_scenario::metrics::{Activity, LaneTone, Readings, StepSeries};
use winstorm_scenario::{Plan, Recording};
use winstorm_sim::{HostId, World};
use winstorm_wire::NetbiosName;

/// The largest number of hosts for which differing names are counted. The count needs a hash of
/// every answer of every server.
const COUNTED_HOSTS_MAX: usize = 50_000;
/// The aspect of a host's lane. Its name sorts last, so that its text follows the host's roles.
const ASPECT: &str = "~database";

/// The differences between the servers, which are identified by their indexes.
#[derive(Clone)]
pub(super) struct Differences {
    servers: Vec<Server>,
    /// The sets of servers that replicate with each other, directly or not.
    groups: Vec<Vec<usize>>,
    /// The changes during the current kernel event.
    changes: Vec<(usize, Change)>,
    /// `None` if the scenario has too many hosts.
    names: Option<DifferingNames>,
}

/// The part of a server that may have changed.
#[derive(Copy, Clone)]
pub(crate) enum Change {
    /// The server has started, stopped or moved.
    Everything,
    Name(NetbiosName),
    Partners,
}

#[derive(Clone, Default)]
struct Server {
    partners: Vec<Ipv4Addr>,
    /// The host whose lane shows that this server differs.
    marked: Option<HostId>,
}

/// Counts the names on which the servers differ. A stopped server counts with its last answers.
#[derive(Clone, Default)]
struct DifferingNames {
    /// The servers that have ever run.
    started: Vec<usize>,
    names: SortedMap<NetbiosName, Answers>,
    count: u64,
    counts: StepSeries,
}

#[derive(Clone, Default)]
struct Answers {
    /// The hash of the answer of each server in [`DifferingNames::started`].
    hashes: Vec<u64>,
    differ: bool,
}

impl Differences {
    /// Creates the state of `count` servers, none of which has run.
    pub(crate) fn new(count: usize, plan: &Plan) -> Differences {
        Differences {
            servers: vec![Server::default(); count],
            groups: Vec::new(),
            changes: Vec::new(),
            names: (plan.hosts.len() <= COUNTED_HOSTS_MAX).then(DifferingNames::default),
        }
    }

    /// Notes a change of `server`, which [`Differences::settle`] examines.
    pub(crate) fn note(&mut self, server: usize, change: Change) {
        self.changes.push((server, change));
    }

    /// Updates the lanes and the chart once `databases` shows the whole of a kernel event.
    pub(crate) fn settle(
        &mut self,
        servers: &[ServerHistory],
        databases: &Databases,
        run: &mut Recording<'_>,
    ) {
        let mut has_changed = false;
        while let Some((server, change)) = self.changes.pop() {
            has_changed |= self.read_partners(server, servers, databases, run.world);
            has_changed |= !matches!(change, Change::Partners);
            if let Some(names) = &mut self.names {
                names.update(server, change, databases, run.world);
            }
        }
        if has_changed {
            if run.draws_lanes {
                self.mark_lanes(databases, run);
            }
            if let Some(names) = &mut self.names {
                names.counts.set(run.now, names.count, Activity::grain(run.plan.duration));
            }
        }
    }

    /// Adds the chart of differing names to `out`, or the reason why there is none.
    pub(crate) fn report(&self, out: &mut Readings) {
        match &self.names {
            Some(names) if names.started.len() < 2 => {}
            Some(names) => {
                out.steps(DIFFERING_RECORDS.id, "", "records", names.counts.points.clone())
            }
            None => out.activity.omissions.push(format!(
                "The records on which the servers disagree are not counted, because the scenario \
                 has more than {} hosts.",
                grouped(COUNTED_HOSTS_MAX as u64)
            )),
        }
    }

    /// Returns `true` if the partners of `server` have changed, as steps, registry edits and
    /// automatic discovery can cause.
    fn read_partners(
        &mut self,
        server: usize,
        servers: &[ServerHistory],
        databases: &Databases,
        world: &World,
    ) -> bool {
        let Some(wins) = databases.running(server, world) else { return false };
        let partners = wins.replication().partners().iter().map(|partner| partner.address);
        if partners.clone().eq(self.servers[server].partners.iter().copied()) {
            return false;
        }
        self.servers[server].partners = partners.collect();
        self.regroup(servers);
        true
    }

    fn regroup(&mut self, servers: &[ServerHistory]) {
        let indexes = SortedMap::from_iter(servers.iter().map(|server| server.address).zip(0..));
        let mut group_of = Vec::from_iter(0..servers.len());
        self.groups = group_of.iter().map(|&server| vec![server]).collect();
        for (index, server) in self.servers.iter().enumerate() {
            for &partner in server.partners.iter().filter_map(|address| indexes.get(address)) {
                let (own, other): (usize, usize) = (group_of[index], group_of[partner]);
                if own != other {
                    for member in std::mem::take(&mut self.groups[own]) {
                        group_of[member] = other;
                        self.groups[other].push(member);
                    }
                }
            }
        }
    }

    fn mark_lanes(&mut self, databases: &Databases, run: &mut Recording<'_>) {
        for group in &self.groups {
            // The lane of a server that does not run already shows that.
            let running = group.iter().copied().filter(|&server| databases.host(server).is_some());
            let differs = !databases.agree(running);
            for &server in group {
                let marked = if differs { databases.host(server) } else { None };
                let before = std::mem::replace(&mut self.servers[server].marked, marked);
                if before == marked {
                    continue;
                }
                if let Some(host) = before {
                    run.set_lane_state(host, ASPECT, None);
                }
                if let Some(host) = marked {
                    let state = (LaneTone::Diverged, "databases differ".into());
                    run.set_lane_state(host, ASPECT, Some(state));
                }
            }
        }
    }
}

impl DifferingNames {
    fn update(&mut self, server: usize, change: Change, databases: &Databases, world: &World) {
        let Some(wins) = databases.running(server, world) else { return };
        match change {
            Change::Partners => {}
            Change::Name(name) => self.read(server, name, databases, world),
            Change::Everything => {
                let mut names = Vec::from_iter(self.names.keys().copied());
                names.extend(wins.core().names.unsorted().map(|record| record.name));
                if !self.started.contains(&server) {
                    self.started.push(server);
                }
                for name in names {
                    self.read(server, name, databases, world);
                }
            }
        }
    }

    fn read(&mut self, server: usize, name: NetbiosName, databases: &Databases, world: &World) {
        let Some(column) = self.started.iter().position(|&known| known == server) else { return };
        let Answers { hashes, differ } = self.names.entry(name).or_default();
        hashes.resize(self.started.len(), 0);
        hashes[column] = databases.answer(server, name, world).expect("the server is running");
        self.count -= u64::from(*differ);
        *differ = !databases.is_released(&name) && hashes.iter().any(|&hash| hash != hashes[0]);
        self.count += u64::from(*differ);
    }
}
