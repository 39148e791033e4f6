//! The history of the WINS servers: what each did, how long its queue was, and how their databases
//! replicated.
//!
//! [`WinsHistory`] keeps the counters itself, and routes each event to the parts that derive more
//! from it: convergence, rule effects, the timeline and the charts.
//!
//! - Events come from hosts, but the parts count servers, and the nodes of a cluster share one
//!   server. `index` always means a position in `servers`, as returned by `index_of`.
//! - When an event is recorded, the world already reflects the whole kernel event. The server that
//!   emitted the event may have changed further, or have stopped.
//! - A change to `convergence.databases` must be followed by `on_database_change`, which detects
//!   the start and the end of an agreement.

use super::agreement::AgreementChange;
use super::catalogue::*;
use super::convergence::Convergence;
use super::details::{Availability, WinsDetails};
use super::differences::{Change, Differences};
use super::failed_pulls::PullFailures;
use super::guesses::ContestedRules;
use super::overload::{Overloads, PublishedQueue, patience};
use super::queue::QueueHistory;
use super::rule_effects::RuleEffects;
use super::timeline::ReplicationTimeline;
use super::traced::{TracedServer, record_of};
use crate::host::operations::NetbiosHostExt;
use crate::host::wins_events::{DatabaseEdited, DatabaseFingerprint, WinsProtocolEvent};
use crate::keys::servers::WinsPlanExt;
use crate::keys::wins::current::{current_host, queue_length};
use crate::machines::wins::{NameKind, NameTable, Observation, Owner, PullKind, RequestKind};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::metrics::definition::MetricDefinition;
use winstorm_scenario::metrics::{Activity, Counts, StepSeries};
use winstorm_scenario::observation::serving::{Reachable, is_unreachable};
use winstorm_scenario::{Detail, History, Plan, Recording, View};
use winstorm_sim::cpu::NAME_CHANGES;
use winstorm_sim::{DiskRestored, DiskWiped, HostEvent, HostEventKind, HostId, StopKind};
use winstorm_wire::NetbiosName;

/// The period after a server starts during which waits for version IDs are not counted in the
/// metrics. Such waits are normal until the first commit has reserved some IDs.
const STARTUP_GRACE: SimDuration = SimDuration::from_secs(1);

/// The number of steps into which charts divide a run.
const CHART_STEPS: u64 = 2000;

/// The history of the WINS servers of a run.
#[derive(Clone)]
pub(crate) struct WinsHistory {
    /// The servers in host order. The parts of this history identify a server by its index here.
    pub(crate) servers: Vec<ServerHistory>,
    /// Each host that can run a server, with the index of that server, in host order. A table
    /// indexed by host would cause a cache miss for each event of a client.
    hosts: Vec<ServerHost>,
    /// The totals over all servers.
    pub(crate) counts: Counts,
    /// The number of registrations that all servers have answered in burst mode, over time.
    pub(crate) burst_answers: StepSeries,
    pub(crate) convergence: Convergence,
    /// `None` unless the run draws charts and has several servers.
    pub(super) differences: Option<Box<Differences>>,
    pub(super) rule_effects: RuleEffects,
    pub(crate) contested: ContestedRules,
    pub(super) pull_failures: PullFailures,
    /// The number of boots of all hosts, whether or not they are servers.
    boots: u64,
    timeline: ReplicationTimeline,
    /// The host whose queue has been sampled during the current kernel event, if any.
    sampled: Option<HostId>,
    /// The state of the server on each host, for traces. Empty unless the run is traced.
    pub(crate) traced: SortedMap<HostId, TracedServer>,
    /// `None` below [`Detail::Answers`].
    pub(crate) details: Option<Box<WinsDetails>>,
}

/// A host that can run a server.
#[derive(Copy, Clone)]
struct ServerHost {
    host: HostId,
    /// The index of the server in [`WinsHistory::servers`].
    index: usize,
}

/// The history of one WINS server.
#[derive(Clone)]
pub(crate) struct ServerHistory {
    /// The host that identifies the server; see [`WinsPlanExt::wins_servers`].
    pub(crate) id: HostId,
    pub(crate) name: String,
    pub(crate) address: Ipv4Addr,
    pub(super) is_clustered: bool,
    /// The time of the latest start.
    pub(super) started: SimTime,
    pub(crate) counts: Counts,
    pub(crate) queue: QueueHistory,
    /// The number of requests that were dropped because the queue was full, over time.
    pub(crate) dropped: StepSeries,
    pub(crate) overloads: Overloads,
    /// The wait for the processor after which a client gives up.
    pub(super) patience: SimDuration,
    /// `None` if the server has the published speed.
    pub(super) published_queue: Option<PublishedQueue>,
    /// The start of the latest pull from each partner.
    pub(super) pull_starts: SortedMap<Ipv4Addr, SimTime>,
    pub(super) waited_for_versions: bool,
    pub(super) reached_challenges_max: bool,
    pub(super) had_burst: bool,
}

/// Creates the history of a run of `plan`, or returns `None` if the plan has no WINS server.
pub(crate) fn history(plan: &Arc<Plan>, detail: Detail) -> Option<Box<dyn History>> {
    let grain = SimDuration(plan.duration.0 / CHART_STEPS);
    let mut servers = Vec::new();
    let mut hosts = Vec::new();
    let patience = patience(plan).unwrap_or(SimDuration(u64::MAX));
    for (index, id) in plan.wins_servers().enumerate() {
        hosts.extend(plan.server_hosts(&id).iter().map(|&host| ServerHost { host, index }));
        servers.push(ServerHistory {
            id,
            name: plan.server_name(id),
            address: plan.server_address(id),
            is_clustered: plan.wins_cluster(id).is_some(),
            started: SimTime::ZERO,
            counts: Counts::of(METRICS, |metric| !metric.is_counter()),
            queue: QueueHistory::new(grain, Activity::grain(plan.duration)),
            dropped: StepSeries::default(),
            overloads: Overloads::default(),
            patience,
            published_queue: PublishedQueue::of(id, plan),
            pull_starts: SortedMap::new(),
            waited_for_versions: false,
            reached_challenges_max: false,
            had_burst: false,
        });
    }
    if servers.is_empty() {
        return None;
    }
    hosts.sort_unstable_by_key(|entry| (entry.host, entry.index));
    Some(Box::new(WinsHistory {
        convergence: Convergence::new(servers.len(), grain),
        differences: None,
        burst_answers: StepSeries::default(),
        rule_effects: RuleEffects::default(),
        servers,
        hosts,
        counts: Counts::of(METRICS, MetricDefinition::is_counter),
        contested: ContestedRules::default(),
        pull_failures: PullFailures::default(),
        boots: 0,
        timeline: ReplicationTimeline::default(),
        sampled: None,
        traced: SortedMap::new(),
        details: (detail >= Detail::Answers).then(Box::default),
    }))
}

impl History for WinsHistory {
    fn record(&mut self, event: &HostEvent<'_>, run: &mut Recording<'_>) {
        let host = event.host;
        if self.details.is_some()
            && let Some(index) = self.index_of(host)
            && let Some(details) = &mut self.details
        {
            details.record(event, &self.servers[index], run);
        }
        if let HostEventKind::Up = event.kind {
            self.boots += 1;
        }
        // Most events are irrelevant, so their kind is tested before their host.
        if let Some(event) = event.kind.protocol_event() {
            if run.detail.is_traced() {
                self.traced.entry(host).or_default().record(event, run.world.host(host).wins());
            }
            self.on_server_event(host, event, run);
        } else if !matches!(event.kind, HostEventKind::Protocol(..))
            && let Some(index) = self.index_of(host)
        {
            self.on_host_event(index, event, run);
        } else if event.kind.protocol_event::<Reachable>().is_some()
            && let Some(index) = self.index_of(host)
        {
            self.find_running_instance(index, host, run);
        } else if event.kind.protocol_event::<DatabaseEdited>().is_some()
            && let Some(index) = self.index_of(host)
        {
            self.convergence.propagation.on_edit(index, run.now);
        } else if event.kind.protocol_event::<DiskWiped>().is_some() {
            self.on_disk_loss(host, &NameTable::default(), run.now);
        } else if event.kind.protocol_event::<DiskRestored>().is_some()
            && let Some(names) = run.world.host(host).stopped_wins_names()
        {
            self.on_disk_loss(host, names, run.now);
        }
    }

    fn settle(&mut self, worked: Option<HostId>, run: &mut Recording<'_>) {
        self.sampled = None;
        if let Some(differences) = &mut self.differences {
            differences.settle(&self.servers, &self.convergence.databases, run);
        }
        if let Some(host) = worked
            && let Some(index) = self.index_of(host)
        {
            if self.servers[index].overloads.is_busy() {
                self.servers[index].sample_queue(run);
            }
            self.servers[index].overloads.mark_lane(host, run);
        }
    }

    fn end(&mut self, run: &mut Recording<'_>) {
        for server in &mut self.servers {
            let hosts = run.plan.server_hosts(&server.id).iter();
            let hardware = hosts.filter_map(|host| run.world.host(*host).hardware());
            let longest = hardware.map(|hardware| hardware.cpu().peak_lengths[NAME_CHANGES]).max();
            server.counts.add(&QUEUE_PEAK, longest.unwrap_or(0) as u64);
        }
        self.convergence.propagation.end(run.now);
        if self.convergence.all_agree() {
            self.timeline.on_lasting_agreement_end(|address| name_at(&self.servers, address), run);
        }
        // The fingerprint that was updated with each change must equal one computed afresh.
        for &ServerHost { host, .. } in &self.hosts {
            let host = run.world.host(host);
            assert_eq!(
                host.wins_fingerprint(),
                host.wins().map(|wins| DatabaseFingerprint::of(&wins.core().names))
            );
        }
    }

    fn is_recovering(&self, _: SimTime, _: &View<'_>) -> bool {
        self.convergence.has_partners() && !self.convergence.all_agree()
    }
}

impl WinsHistory {
    /// Returns the index of the server that `host` can run, or `None` if it cannot run one.
    #[inline]
    pub(crate) fn index_of(&self, host: HostId) -> Option<usize> {
        let position = self.hosts.binary_search_by_key(&host, |entry| entry.host).ok()?;
        Some(self.hosts[position].index)
    }

    /// Returns the time of the latest start of `server`, or zero if it has never started.
    pub(crate) fn started(&self, server: HostId) -> SimTime {
        let index = self.servers.binary_search_by_key(&server, |history| history.id);
        index.map_or(SimTime::ZERO, |index| self.servers[index].started)
    }

    /// Records an event of a host that can run the server `index`.
    fn on_host_event(&mut self, index: usize, event: &HostEvent<'_>, run: &mut Recording<'_>) {
        let server = &mut self.servers[index];
        match event.kind {
            HostEventKind::Logged(_) => server.counts.add(&SERVER_EVENTS, 1),
            HostEventKind::QueueFull => {
                server.counts.add(&QUEUE_DROPPED, 1);
                server.overloads.on_symptom(run.now);
                server.dropped.set(
                    run.now,
                    server.counts.get(&QUEUE_DROPPED),
                    Activity::grain(run.plan.duration),
                );
            }
            HostEventKind::Down(how) => {
                if how != StopKind::ShutDown {
                    run.note(event.host, how.description().into());
                }
                self.settle(Some(event.host), run);
            }
            HostEventKind::Paused(_) if run.world.host(event.host).wins().is_some() => {
                self.find_running_instance(index, event.host, run);
            }
            _ => {}
        }
    }

    /// Records that the local disks of `host` now have the records `names`. The loss counts at once, because
    /// the other servers no longer wait for what it has destroyed.
    fn on_disk_loss(&mut self, host: HostId, names: &NameTable, now: SimTime) {
        // The database of a cluster's server is on a shared disk.
        if let Some(index) = self.index_of(host).filter(|&index| !self.servers[index].is_clustered)
        {
            self.convergence.on_disk_loss(index, Owner(self.servers[index].address), names, now);
        }
    }

    fn on_server_event(
        &mut self,
        host: HostId,
        event: &WinsProtocolEvent,
        run: &mut Recording<'_>,
    ) {
        let Some(index) = self.index_of(host) else { return };
        let world = run.world;
        match event {
            WinsProtocolEvent::Up => {
                self.servers[index].started = run.now;
                self.find_running_instance(index, host, run);
                self.convergence.on_start(index, host, run);
            }
            WinsProtocolEvent::Down => {
                self.find_running_instance(index, host, run);
                self.convergence.on_stop(index, run.now);
                self.timeline.on_stop();
                if self.servers[index].overloads.is_busy() {
                    self.servers[index].sample_queue(run);
                }
            }
            WinsProtocolEvent::Changed(fingerprint) => {
                self.convergence.databases.set_fingerprint(index, host, *fingerprint);
                self.on_database_change(index, host, run);
            }
            WinsProtocolEvent::Record { name, .. } => {
                self.note_change(index, Change::Name(*name), run);
                let core = || Some(world.host(host).wins()?.core());
                self.rule_effects.on_record(index, name, core);
                self.convergence.on_record((index, host), *name, run);
                if self.convergence.databases.on_record(index, name, world) {
                    self.on_database_change(index, host, run);
                }
            }
            WinsProtocolEvent::Observed(seen) => {
                self.note_change(index, Change::Partners, run);
                self.on_observation(index, host, seen, run);
                // Sample once, because the world already reflects the whole kernel event.
                if self.sampled.replace(host) != Some(host) {
                    self.servers[index].sample_queue(run);
                }
            }
            WinsProtocolEvent::Committed => self.servers[index].counts.add(&COMMITS, 1),
        }
    }

    fn on_observation(
        &mut self,
        index: usize,
        host: HostId,
        seen: &Observation,
        run: &mut Recording<'_>,
    ) {
        let core = || Some(run.world.host(host).wins()?.core());
        self.rule_effects.record(index, seen, core);
        if self.servers.len() > 1 {
            self.contested.record(index, seen, core, run);
            if self.convergence.databases.on_observation(index, seen, run.world) {
                self.on_database_change(index, host, run);
            }
            self.convergence.on_observation((index, host), seen, &self.servers, run);
        }
        let server = &mut self.servers[index];
        server.overloads.on_observation(seen, self.boots, run.now);
        let totals = &mut self.counts;
        match *seen {
            Observation::Answered { positive, request, .. } => {
                totals.add(if positive { &ANSWERED_YES } else { &ANSWERED_NO }, 1);
                if let Some(queue) = &mut server.published_queue {
                    queue.add(request, run.now);
                }
                if request == RequestKind::Refresh {
                    server.counts.add(&REFRESHES, 1);
                }
            }
            Observation::Dropped { .. } => totals.add(&DROPPED, 1),
            Observation::NoVersion { .. } if run.now > server.started + STARTUP_GRACE => {
                totals.add(&NO_VERSION, 1);
                server.waited_for_versions = true;
            }
            Observation::BurstAnswered { .. } => {
                totals.add(&BURST_ANSWERED, 1);
                self.burst_answers.set(
                    run.now,
                    totals.get(&BURST_ANSWERED),
                    Activity::grain(run.plan.duration),
                );
                server.had_burst = true;
                server.overloads.on_symptom(run.now);
            }
            Observation::ChallengesFull => server.reached_challenges_max = true,
            Observation::ChallengeBegan { .. } => totals.add(&CHALLENGES, 1),
            Observation::Conflict { name, incoming, kept } => {
                totals.add(&REPLICA_CONFLICTS, 1);
                note_conflict(host, name, incoming, kept, run);
            }
            Observation::Notified { .. } => server.counts.add(&NOTIFICATIONS, 1),
            Observation::PullCompleted { .. } => server.counts.add(&PULLS, 1),
            Observation::Pulled { records, .. } => {
                server.counts.add(&RECORDS_PULLED, records.into());
                self.on_pull(index, host, seen, run);
            }
            Observation::PullBegan { partner } => _ = server.pull_starts.insert(partner, run.now),
            Observation::PullFailed { partner, kind, error, .. }
                if kind != PullKind::Verification =>
            {
                let partner = self.servers.iter().position(|server| server.address == partner);
                if let Some(partner) = partner
                    && self.running_host(partner, run).is_some()
                {
                    self.pull_failures.on_failure(&self.servers, index, partner, error, run.now);
                }
                self.on_pull(index, host, seen, run);
            }
            Observation::PullBlocked { .. } => self.on_pull(index, host, seen, run),
            Observation::VersionAssigned { .. } => server.counts.add(&VERSIONS, 1),
            _ => {}
        }
    }

    /// Returns the host that runs the server `index`, if any. A paused node keeps its instance after
    /// another node has taken over the server.
    fn running_host(&self, index: usize, run: &Recording<'_>) -> Option<HostId> {
        let runs = |node: &HostId| {
            let node = run.world.host(*node);
            node.is_running() && node.wins().is_some()
        };
        run.plan.server_hosts(&self.servers[index].id).iter().copied().find(runs)
    }

    /// Determines which host runs the server `index` after an event on `host`.
    fn find_running_instance(&mut self, index: usize, host: HostId, run: &mut Recording<'_>) {
        let running = self.running_host(index, run);
        self.convergence.set_host(index, running, run);
        let is_cut_off = running.is_some_and(|node| is_unreachable(node, run.world));
        self.convergence.set_unreachable(index, is_cut_off);
        if let Some(details) = &mut self.details {
            let availability = match running {
                Some(_) if is_cut_off => Availability::CutOff,
                Some(_) => Availability::Serving,
                None if run.world.host(host).wins().is_some() => Availability::Paused,
                None => Availability::Stopped,
            };
            let past = details.servers.entry(self.servers[index].id).or_default();
            past.availability.set_from(run.now, availability);
        }
        self.on_database_change(index, host, run);
        self.note_change(index, Change::Everything, run);
    }

    /// Passes `change` to the chart of differences, which is created on first use.
    #[inline]
    fn note_change(&mut self, index: usize, change: Change, run: &Recording<'_>) {
        if run.draws_charts && self.servers.len() > 1 {
            let new = || Box::new(Differences::new(self.servers.len(), run.plan));
            self.differences.get_or_insert_with(new).note(index, change);
        }
    }

    /// Checks whether the servers agree after a change to the server `index`, and updates the
    /// timeline.
    #[inline]
    fn on_database_change(&mut self, index: usize, host: HostId, run: &mut Recording<'_>) {
        let change = self.convergence.on_change(index, run.now);
        if let Some(details) = &mut self.details {
            details.agreement.set_from(run.now, self.convergence.all_agree());
        }
        match change {
            Some(AgreementChange::Began) => self.timeline.on_agreement(index, host, run.now),
            Some(AgreementChange::Ended { has_lasted: true }) => {
                let name_of = |address| name_at(&self.servers, address);
                self.timeline.on_lasting_agreement_end(name_of, run);
            }
            Some(AgreementChange::Ended { has_lasted: false }) | None => {}
        }
    }

    /// Adds the `outcome` of a pull by the server `index` to the timeline.
    fn on_pull(
        &mut self,
        index: usize,
        host: HostId,
        outcome: &Observation,
        run: &mut Recording<'_>,
    ) {
        let name_of = |address| name_at(&self.servers, address);
        if self.servers.len() > 1
            && let Some(text) = self.timeline.on_pull(index, outcome, run.now, name_of)
        {
            run.note(host, text);
        }
    }
}

impl ServerHistory {
    fn sample_queue(&mut self, run: &Recording<'_>) {
        let host =
            if self.is_clustered { current_host(self.id, run.plan, run.world) } else { self.id };
        let host = run.world.host(host);
        self.queue.sample(queue_length(host), run.now);
        self.overloads.sample(host, self.patience, run.now);
    }
}

/// Returns the name of the server at `address`, or the address if there is none.
pub(super) fn name_at(servers: &[ServerHistory], address: Ipv4Addr) -> String {
    let server = servers.iter().find(|server| server.address == address);
    server.map_or_else(|| address.to_string(), |server| server.name.clone())
}

/// Adds a conflict between a replica owned by `incoming` and a stored record to the timeline.
fn note_conflict(
    host: HostId,
    name: NetbiosName,
    incoming: Owner,
    kept: bool,
    run: &mut Recording<'_>,
) {
    let record = run.world.host(host).wins().and_then(|wins| record_of(wins, name));
    // A normal group is owned by whichever server was pulled last (MS-WINSRA figure 5), so such
    // conflicts are routine.
    if record.is_none_or(|record| record.kind != NameKind::Group) {
        let outcome = if kept { "is kept" } else { "is replaced" };
        let text = format!(
            "{name}: a replica owned by {incoming} conflicts with the stored record, which \
             {outcome}"
        );
        run.note_about(host, text, &[&name]);
    }
}
