//! The downtime of a group: the outages of each of its clients. Metrics, conditions and explanations all
//! take it from here.

use super::ObservedCluster;
use super::groups::{GroupHistory, Outage, OutageCause};
use crate::host::access::{Client, ClientSet};
use crate::host::site::ClusterSite;
use crate::machines::wire::GroupId;
use std::cmp::Reverse;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet, earliest, sort_by_key};
use winstorm_scenario::metrics::ClientDowntime;
use winstorm_scenario::metrics::distribution::Period;
use winstorm_scenario::{ConnectsTo, Plan, View};
use winstorm_sim::HostId;

/// The time after an outage in which the timeouts of a driver explain that its program still waits. A
/// longer wait on an impaired path is downtime.
const RECONNECTION_MAX: SimDuration = SimDuration::from_mins(2);

/// The outages of the clients of one group up to some time.
pub(crate) struct Downtime<'a> {
    pub client_set: &'a ClientSet,
    /// Each client is in exactly one of these.
    pub experiences: Vec<Experience<'a>>,
    now: SimTime,
}

/// The outages that some clients have had.
pub(crate) struct Experience<'a> {
    /// Indices into [`ClientSet::clients`].
    pub clients: Vec<usize>,
    /// The history of the clients' cohort.
    pub history: &'a GroupHistory,
    /// The outages of that history, and those in which loss or delay stopped a program, in order.
    pub outages: Vec<Outage>,
}

impl ObservedCluster {
    /// Returns the downtime, up to `now`, of a group that the scenario declares.
    pub(crate) fn downtime<'a>(
        &'a self,
        group: GroupId,
        now: SimTime,
        site: &'a ClusterSite,
        view: &View<'_>,
    ) -> Downtime<'a> {
        let client_set = site.access.client_set(group);
        let mut experiences = Vec::new();
        for (cohort, history) in site.access.cohorts(group).iter().zip(self.by_cohort(group)) {
            let mut clients = Vec::new();
            for &client in cohort.clients.iter() {
                match client_set.clients[client] {
                    Client::Named { host, port: Some(_) } if !history.impaired.is_empty() => {
                        let outages =
                            with_stalls(history, &unanswered(host, client_set, now, view), now);
                        experiences.push(Experience { clients: vec![client], history, outages });
                    }
                    _ => clients.push(client),
                }
            }
            if !clients.is_empty() {
                experiences.push(Experience { clients, history, outages: history.outages.clone() });
            }
        }
        Downtime { client_set, experiences, now }
    }

    /// Returns `true` if `outage` continues only because the network keeps the clients from the group.
    pub(super) fn is_out_of_reach(&self, outage: &Outage) -> bool {
        let history = self.history_of(outage);
        outage.until.is_none()
            && (history.state().server().is_some() || history.is_out_of_reach_at(SimTime::MAX))
    }
}

impl Experience<'_> {
    /// Returns the outages that count as downtime.
    fn counted(&self) -> impl Iterator<Item = &Outage> {
        self.outages.iter().filter(|outage| !outage.is_apart())
    }
}

impl Downtime<'_> {
    /// Returns the outages that count as downtime, in order of their start. Where one client's outage lies
    /// within another's, only the longer one is included.
    pub(crate) fn outages(&self) -> Vec<Outage> {
        outermost(self.experiences.iter().flat_map(Experience::counted).copied().collect())
    }

    /// Returns the outage that overlaps `interval` for the longest time.
    pub(crate) fn longest(&self, interval: (SimTime, SimTime)) -> Option<Outage> {
        let longest = self.outages().into_iter().max_by_key(|outage| outage.within(interval));
        longest.filter(|outage| !outage.within(interval).is_zero())
    }

    /// Returns the earliest outage that continues, if there is one.
    pub(crate) fn open_outage(&self) -> Option<Outage> {
        self.outages().pop().filter(|outage| outage.until.is_none())
    }

    /// Returns the time at which a client could first use the group.
    pub(crate) fn first_served(&self) -> Option<SimTime> {
        self.experiences.iter().filter_map(|own| own.history.first_served).min()
    }

    /// Returns the node on which some client can use the group now.
    pub(crate) fn server(&self) -> Option<crate::machines::wire::NodeId> {
        self.experiences.iter().find_map(|own| own.history.state().server())
    }

    /// Returns the sum of the outages of the client for which that sum is largest.
    pub(crate) fn total(&self) -> SimDuration {
        self.sum(self.of_worst_client().iter())
    }

    /// Returns the outages that [`Downtime::total`] adds up.
    pub(crate) fn of_worst_client(&self) -> Vec<Outage> {
        let worst = self.experiences.iter().max_by_key(|own| self.sum(own.counted()));
        worst.into_iter().flat_map(Experience::counted).copied().collect()
    }

    /// Returns the outages of `host`, if it runs a program that connects to the group.
    pub(crate) fn of_program_on(&self, host: HostId) -> Option<&[Outage]> {
        let is_host = |&client: &usize| match self.client_set.clients[client] {
            Client::Named { host: own, port } => own == host && port.is_some(),
            _ => false,
        };
        let own = self.experiences.iter().find(|own| own.clients.iter().any(is_host))?;
        Some(&own.outages)
    }

    fn sum<'o>(&self, outages: impl Iterator<Item = &'o Outage>) -> SimDuration {
        SimDuration(outages.map(|outage| outage.length(self.now).nanos()).sum())
    }

    /// Returns the outages in which clients waited for another node, whether or not one took over. Of one
    /// in which none did, only the parts count in which no client was served: otherwise a client that is out
    /// waits for its own network.
    pub(crate) fn failovers(&self, site: &ClusterSite, view: &View<'_>) -> Vec<Outage> {
        let mut failovers = Vec::new();
        for experience in &self.experiences {
            let history = experience.history;
            for outage in experience.counted() {
                let Some(before) = outage.served_before else { continue };
                if outage.has_moved() {
                    failovers.push(*outage);
                    continue;
                }
                let mut changes = history.changes_within(outage.from, outage.last_moment()).iter();
                let needs_another_node = outage.cause.is_node_failure()
                    || changes.any(|change| change.state.owner() != Some(before));
                let is_wanted = outage.until.is_some()
                    || outage.cause.is_node_failure()
                    || history.is_wanted(site, view.world);
                if site.spec().hosts.len() > 1 && needs_another_node && is_wanted {
                    failovers.extend(self.unserved_parts(outage));
                }
            }
        }
        outermost(failovers)
    }

    /// Returns the parts of `outage` in which the group served no client.
    fn unserved_parts(&self, outage: &Outage) -> Vec<Outage> {
        let mut times = SortedSet::from([outage.from]);
        for Experience { history, .. } in &self.experiences {
            let changes = history.changes_within(outage.from, outage.last_moment());
            times.extend(changes.iter().map(|change| change.at));
        }
        let mut parts = Vec::new();
        let mut since = None;
        for at in times {
            let is_served = |own: &Experience<'_>| own.history.state_at(at).server().is_some();
            if !self.experiences.iter().any(is_served) {
                since.get_or_insert(at);
            } else if let Some(from) = since.take() {
                parts.push(Outage { from, until: Some(at), ..*outage });
            }
        }
        parts.extend(since.map(|from| Outage { from, ..*outage }));
        parts
    }

    /// Returns the longest outage of each client within `interval`. See
    /// [`ClusteredService::by_client`](winstorm_scenario::metrics::ClusteredService::by_client).
    pub(crate) fn by_client(
        &self,
        interval: (SimTime, SimTime),
        plan: &Plan,
    ) -> Vec<ClientDowntime> {
        if self.client_set.clients == [Client::BesideOwner] {
            return Vec::new();
        }
        let (_, until) = interval;
        let mut alike = SortedMap::<_, Vec<usize>>::new();
        for experience @ Experience { clients, outages, .. } in &self.experiences {
            let mut figures = Vec::new();
            for is_apart in [false, true] {
                let own = outages.iter().filter(|outage| outage.is_apart() == is_apart);
                let longest = own.max_by_key(|outage| outage.within(interval));
                if let Some(outage) = longest.filter(|outage| !outage.within(interval).is_zero()) {
                    let is_open = outage.until.is_none() && until >= self.now;
                    figures.push((is_apart, Reverse(outage.within(interval)), is_open));
                }
            }
            if figures.is_empty() {
                figures.push((false, Reverse(SimDuration::ZERO), self.is_unmeasured(experience)));
            }
            for figure in figures {
                alike.entry(figure).or_default().extend(clients);
            }
        }

        let mut rows = Vec::new();
        for ((is_apart, Reverse(longest), is_lower_bound), clients) in alike {
            rows.push(ClientDowntime {
                clients: self.client_set.names(&clients, plan),
                is_assumed: self.client_set.is_assumed(),
                longest_ns: longest.nanos(),
                is_lower_bound,
                is_apart,
            });
        }
        rows
    }

    /// Returns `true` if loss or delay has hit a client that has no program to show whether it was stopped.
    pub(crate) fn has_unmeasured_loss(&self) -> bool {
        self.experiences.iter().any(|experience| self.is_unmeasured(experience))
    }

    fn is_unmeasured(&self, Experience { clients, history, .. }: &Experience<'_>) -> bool {
        let client = self.client_set.clients[clients[0]];
        !matches!(client, Client::Named { port: Some(_), .. }) && !history.impaired.is_empty()
    }
}

/// Sorts `outages` by their start, and removes those that lie within another.
fn outermost(mut outages: Vec<Outage>) -> Vec<Outage> {
    sort_by_key(&mut outages, |outage| (outage.from, Reverse(outage.end())));
    outages.dedup_by(|later, kept| later.end() <= kept.end());
    outages
}

/// Returns the periods in which a program on `host` waited for an answer from the group of `client_set`.
fn unanswered(host: HostId, client_set: &ClientSet, now: SimTime, view: &View<'_>) -> Vec<Period> {
    let mut periods = Vec::new();
    for &index in &client_set.workloads {
        for to in view.plan.workloads[index].workload.facts.of::<ConnectsTo>() {
            periods.extend((to.unanswered)(host, now, view));
        }
    }
    periods
}

/// Returns the outages of `history` together with the parts of `waits` in which the path was impaired.
fn with_stalls(history: &GroupHistory, waits: &[Period], now: SimTime) -> Vec<Outage> {
    let mut outages = history.outages.clone();
    for &(began, ended) in waits {
        for impaired in &history.impaired {
            let from = began.max(impaired.from);
            let until = earliest(&[ended, impaired.until]);
            let is_reconnecting =
                history.outages.iter().any(|own| began < own.end() && own.end() <= from);
            let grace = if is_reconnecting { RECONNECTION_MAX } else { SimDuration::ZERO };
            if from + grace < until.unwrap_or(now) {
                let node = impaired.node;
                let stall = history.outage(from, OutageCause::PathImpaired, node, Some(node));
                outages.push(Outage { until, served_after: until.map(|_| node), ..stall });
            }
        }
    }

    let mut joined: Vec<Outage> = Vec::new();
    for outage in outermost(outages) {
        match joined.last_mut() {
            Some(last) if outage.from <= last.end() && !outage.is_apart() && !last.is_apart() => {
                if outage.cause == OutageCause::PathImpaired {
                    last.until = outage.until;
                } else {
                    *last = Outage { from: last.from, ..outage };
                }
            }
            _ => joined.push(outage),
        }
    }
    joined
}
