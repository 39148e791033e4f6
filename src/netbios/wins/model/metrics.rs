//! Metrics of WINS servers, both in total and per server.

use super::events::{DatabaseFingerprint, WinsProtocolEvent};
use super::plan::WinsPlanExt;
use super::timeline::ReplicationTimeline;
use crate::wins::{Observation, Owner, RequestKind};
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use std::sync::Arc;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::convergence::Convergence;
use winstorm_scenario::metrics::definition::{MetricDefinition, metrics};
use winstorm_scenario::metrics::distribution::Period;
use winstorm_scenario::metrics::losses::LostNames;
use winstorm_scenario::metrics::{Collector, Counts, Heading, Metric, Readings};
use winstorm_sim::{HostEvent, HostEventKind, HostId, ProtocolEvent};
use winstorm_wire::NetbiosName;

metrics! {
    ANSWERED_YES = "wins.positive_responses", "Positive WINS responses", "1", Neither, has_server,
        "The number of requests to which WINS servers sent a positive response.";
    ANSWERED_NO = "wins.negative_responses", "Negative WINS responses", "1", Neither, has_server,
        "The number of requests that WINS servers refused or that asked for an unknown name.";
    DROPPED = "wins.dropped", "WINS requests left unanswered", "1", Less, has_server,
        "The number of requests that WINS servers read but did not answer.";
    NO_VERSION = "wins.waits_for_version", "Waits for a WINS version ID", "1", Less, has_server,
        "The number of times that a server could not change a record because it had used up its \
         version IDs and the commit that reserves more had not finished. The first second after \
         the server starts is excluded, because such waits are normal then.";
    BURST_ANSWERED = "wins.burst_answered", "Registrations answered in burst mode",
        "1", Neither, has_server,
        "The number of registrations that burst handling acknowledged immediately, with a short \
         TTL so that the client soon registers again.";
    CHALLENGES = "wins.challenges", "WINS name challenges", "1", Neither, has_server,
        "The number of times that a server asked the owner of a name whether it still used the \
         name.";
    REPLICA_CONFLICTS = "wins.replica_conflicts", "WINS replica conflicts",
        "1", Neither, has_server,
        "The number of replicated records that conflicted with a record that the server already \
         had.";
    QUEUE_PEAK = "server.SERVER.queue_peak", "Peak queue length on {SERVER}",
        "requests", Less, always,
        "The largest number of name changes that were waiting in the server's queue at one time.";
    QUEUE_DROPPED = "server.SERVER.queue_dropped", "Requests dropped by {SERVER} (queue full)",
        "requests", Less, always, Cost,
        "The number of requests that the server dropped because its queue was full.";
    COMMITS = "server.SERVER.commits", "Database commits on {SERVER}", "1", Neither, always,
        "The number of commits of the server's database.";
    NOTIFICATIONS = "server.SERVER.notifications", "Push notifications sent by {SERVER}",
        "1", Neither, always,
        "The number of push notifications that the server sent to its partners.";
    PULLS = "server.SERVER.pulls", "Pulls completed by {SERVER}", "1", Neither, always,
        "The number of pull replications that the server completed.";
    RECORDS_PULLED = "server.SERVER.records_pulled", "Records pulled by {SERVER}",
        "records", Neither, always,
        "The number of records that the server received through pull replication.";
    VERSIONS = "server.SERVER.versions", "Version IDs assigned by {SERVER}", "1", Neither, always,
        "The number of version IDs that the server assigned to its own records. Each new version \
         is replicated to every partner.";
    REFRESHES = "server.SERVER.refreshes", "Name refreshes answered by {SERVER}",
        "1", Neither, always,
        "The number of name refresh requests that the server answered.";
    SERVER_EVENTS = "server.SERVER.events", "Event log entries on {SERVER}", "1", Neither, always,
        "The number of entries in the event log of the server's host.";
}

/// The period after a server starts during which waits for version IDs are not counted in the
/// metrics. Such waits are normal until the first commit has reserved some IDs.
const STARTUP_GRACE: SimDuration = SimDuration::from_secs(1);

/// A fact about a WINS server that the oracle has read directly from the simulated world.
#[derive(Clone, Debug)]
pub(super) enum ServerFinding {
    /// The server has started or resumed with this database.
    Opened(DatabaseFingerprint),
    /// The host of the server was paused.
    Paused,
    /// The number of requests to change a name record that are queued for the server's processor,
    /// or NaN while the host is off.
    Waiting(f64),
    /// The peak queue length, reported at the end of the run.
    LongestQueue(u64),
    /// At the end of the run, the server lacks these versions of `owner`, although replication
    /// should have delivered them, directly or through other partners. `is_stalled` is `true` if
    /// the server or the owner is not running.
    Lacks { owner: Owner, versions: RangeInclusive<u64>, is_stalled: bool },
}

/// An event that reports whether WINS still knows a name. The flag is `false` if the name is lost.
/// A name is lost if a server should have a record of it, but no running server has a record that
/// matches the name's holder.
#[derive(Clone, Debug)]
pub(crate) struct NameKnown(pub NetbiosName, pub bool);

impl ProtocolEvent for ServerFinding {}
impl ProtocolEvent for NameKnown {}

struct MeasuredServer {
    name: String,
    /// The points of the queue chart, as time in seconds and number of waiting requests.
    queue: Vec<(f64, f64)>,
    counts: Counts,
    started: SimTime,
    waited_for_versions: bool,
    had_burst: bool,
}

pub(super) struct WinsCollector {
    places: ServerIndex,
    servers: Vec<MeasuredServer>,
    /// The name of the server at each address.
    names: SortedMap<Ipv4Addr, String>,
    /// The time resolution of charts. Samples closer together than this share a point.
    grain: SimDuration,
    pub(super) convergence: Convergence,
    lost: LostNames,
    timeline: ReplicationTimeline,
    counts: Counts,
}

/// A sorted map from each host that can run a WINS server to the index of that server.
pub(super) struct ServerIndex(Vec<(HostId, u32)>);

impl ServerIndex {
    /// Builds the map, or returns `None` if there are no servers.
    pub(super) fn of(plan: &Plan, servers: &[HostId]) -> Option<ServerIndex> {
        let hosts = (0..).zip(servers).flat_map(|(place, server)| {
            plan.server_hosts(server).iter().map(move |&host| (host, place))
        });
        let mut all = Vec::from_iter(hosts);
        all.sort_unstable();
        (!all.is_empty()).then_some(ServerIndex(all))
    }

    /// Returns the index of the server that `host` can run, or `None` if the host cannot run one.
    ///
    /// The method searches a short list of server hosts, because a table indexed by host would
    /// cause a cache miss for each client event.
    #[inline]
    pub(super) fn get(&self, host: HostId) -> Option<u32> {
        self.0.binary_search_by_key(&host, |it| it.0).ok().map(|at| self.0[at].1)
    }
}

pub(super) fn collector(plan: &Arc<Plan>) -> Option<Box<dyn Collector>> {
    let hosts = Vec::from_iter(plan.wins_servers());
    let names: Vec<String> = hosts.iter().map(|&server| plan.server_name(server)).collect();
    let server = |name| MeasuredServer {
        name,
        queue: Vec::new(),
        counts: Counts::of(METRICS, |metric| !metric.is_counter()),
        started: SimTime::ZERO,
        waited_for_versions: false,
        had_burst: false,
    };
    let grain = SimDuration(plan.duration.0 / 2000);
    Some(Box::new(WinsCollector {
        places: ServerIndex::of(plan, &hosts)?,
        servers: names.iter().cloned().map(server).collect(),
        names: hosts.iter().map(|&host| plan.server_address(host)).zip(names.clone()).collect(),
        grain,
        convergence: Convergence::new(names, grain),
        lost: LostNames::default(),
        timeline: ReplicationTimeline::default(),
        counts: Counts::of(METRICS, MetricDefinition::is_counter),
    }))
}

impl Collector for WinsCollector {
    fn on_event(&mut self, host_event: &HostEvent<'_>) -> Option<String> {
        let &HostEvent { at, host, kind: ref what } = host_event;
        // Most events are irrelevant, so their kind is tested before their host.
        let server = || self.places.get(host).map(|index| index as usize);
        if let Some(event) = what.protocol_event() {
            return match *event {
                WinsProtocolEvent::Record { .. }
                | WinsProtocolEvent::Observed(Observation::State { .. }) => None,
                _ => self.on_protocol_event(server()?, event, at),
            };
        } else if let Some(found) = what.protocol_event() {
            return self.on_finding(server()?, found, at);
        } else if let Some(&NameKnown(name, known)) = what.protocol_event() {
            self.lost.set_known(name, known, at);
        } else if let HostEventKind::Logged(_) = what {
            self.servers[server()?].counts.add(&SERVER_EVENTS, 1);
        } else if let HostEventKind::QueueFull = what {
            self.servers[server()?].counts.add(&QUEUE_DROPPED, 1);
        }
        None
    }

    fn end(&mut self, end: SimTime, out: &mut Readings) {
        out.under(Heading::NAMES).push(self.lost.metric(end));
        self.convergence.metrics(end, out.under(Heading::NAMES));
        self.convergence.charts(end, &|owner| name_at(&self.names, owner), out);
        out.under(Heading::SERVERS).extend(self.counts.metrics(&[]));
        out.warnings.extend(self.warnings());
        for MeasuredServer { name, queue, counts, .. } in &self.servers {
            out.under(Heading::EACH_SERVER).extend(counts.metrics(&[name]));
            if queue.iter().any(|&(_, waiting)| waiting > 1.0) {
                out.steps("queue", name, "requests waiting", queue.clone());
            }
        }
    }

    fn after_fault(&self, label: &str, fault: Period, end: SimTime) -> Option<Metric> {
        self.convergence.after_fault(label, fault, end)
    }
}

/// Returns the name of the server at `address`, or the address if there is none.
fn name_at(names: &SortedMap<Ipv4Addr, String>, address: Ipv4Addr) -> String {
    names.get(&address).cloned().unwrap_or_else(|| address.to_string())
}

impl WinsCollector {
    /// Counts an event of server `s`, and returns its timeline entry, if any.
    fn on_protocol_event(
        &mut self,
        s: usize,
        event: &WinsProtocolEvent,
        at: SimTime,
    ) -> Option<String> {
        match *event {
            // The oracle reports which records the server starts with.
            WinsProtocolEvent::Up => self.servers[s].started = at,
            WinsProtocolEvent::Down => {
                self.convergence.set_running(s, false, at);
                self.timeline.on_stop();
                return self.database_changed(s, at);
            }
            WinsProtocolEvent::Record { .. } => {}
            WinsProtocolEvent::Changed(by) => {
                self.convergence.record_changed(s, by.hash, by.active, at);
                return self.database_changed(s, at);
            }
            WinsProtocolEvent::Observed(ref seen) => return self.observed(s, seen, at),
            WinsProtocolEvent::Committed => self.servers[s].counts.add(&COMMITS, 1),
        }
        None
    }

    /// Counts a finding about server `s`, and returns its timeline entry, if any.
    fn on_finding(&mut self, s: usize, found: &ServerFinding, at: SimTime) -> Option<String> {
        match *found {
            ServerFinding::Opened(all) => {
                self.convergence.server_started(s, all.hash, all.active, at);
                return self.database_changed(s, at);
            }
            ServerFinding::Paused => self.convergence.set_running(s, false, at),
            ServerFinding::Waiting(waiting) => self.draw_queue(s, waiting, at.as_secs_f64()),
            ServerFinding::LongestQueue(length) => self.servers[s].counts.add(&QUEUE_PEAK, length),
            ServerFinding::Lacks { owner, ref versions, is_stalled } => {
                self.convergence.replicas_missing(s, (owner.0, versions.clone()), is_stalled, at)
            }
        }
        None
    }

    /// Returns the timeline entry, if any, for a change in the database of server `s`.
    fn database_changed(&mut self, s: usize, at: SimTime) -> Option<String> {
        if self.servers.len() < 2 {
            return None;
        }
        let name_of = |address| name_at(&self.names, address);
        self.timeline.on_change(s, self.convergence.agree(&[]), at, name_of)
    }

    /// Returns the timeline entry, if any, for an observation about a pull by server `s`.
    fn pull_ended(&mut self, s: usize, seen: &Observation, at: SimTime) -> Option<String> {
        if self.servers.len() < 2 {
            return None;
        }
        self.timeline.on_pull(s, seen, at, |address| name_at(&self.names, address))
    }

    /// Returns warnings that explain why running servers kept clients waiting.
    fn warnings(&self) -> impl Iterator<Item = String> {
        let named = |is: fn(&MeasuredServer) -> bool| {
            abbreviate_list(self.servers.iter().filter(|it| is(it)).map(|it| &it.name))
        };
        let dropped = self.servers.iter().map(|it| it.counts.get(&QUEUE_DROPPED)).sum();
        let waits = self.counts.get(&NO_VERSION);
        let early = self.counts.get(&BURST_ANSWERED);
        let mut signs = Vec::new();
        if early > 0 {
            let early = pluralize(early, "registration");
            signs.push(format!(
                "{early} acknowledged in burst mode, which clients must repeat soon"
            ));
        }
        if dropped > 0 {
            signs.push(format!(
                "{} dropped because the queue was full",
                pluralize(dropped, "request")
            ));
        }
        let overload = (!signs.is_empty()).then(|| {
            let who = named(|it| it.had_burst || it.counts.get(&QUEUE_DROPPED) > 0);
            format!("{who}: overloaded; {}", signs.join("; "))
        });
        overload.into_iter().chain((waits > 0).then(|| {
            let (who, changes) = (named(|it| it.waited_for_versions), pluralize(waits, "change"));
            format!(
                "{who}: ran out of version IDs until more were committed to disk; {changes} had \
                 to wait"
            )
        }))
    }

    fn observed(&mut self, s: usize, seen: &Observation, at: SimTime) -> Option<String> {
        let MeasuredServer { counts: own, started, waited_for_versions, had_burst, .. } =
            &mut self.servers[s];
        let all = &mut self.counts;
        match *seen {
            Observation::Answered { positive, request, .. } => {
                all.add(if positive { &ANSWERED_YES } else { &ANSWERED_NO }, 1);
                if request == RequestKind::Refresh {
                    own.add(&REFRESHES, 1);
                }
            }
            Observation::Dropped { .. } => all.add(&DROPPED, 1),
            Observation::NoVersion { .. } if at > *started + STARTUP_GRACE => {
                all.add(&NO_VERSION, 1);
                *waited_for_versions = true;
            }
            Observation::BurstAnswered { .. } => {
                all.add(&BURST_ANSWERED, 1);
                *had_burst = true;
            }
            Observation::ChallengeBegan { .. } => all.add(&CHALLENGES, 1),
            Observation::Conflict { .. } => all.add(&REPLICA_CONFLICTS, 1),
            Observation::Notified { .. } => own.add(&NOTIFICATIONS, 1),
            Observation::Pulled { records, .. } => {
                own.add(&PULLS, 1);
                own.add(&RECORDS_PULLED, records.into());
                return self.pull_ended(s, seen, at);
            }
            Observation::PullFailed { .. } | Observation::PullBlocked { .. } => {
                return self.pull_ended(s, seen, at);
            }
            Observation::VersionAssigned { owner, version, .. } => {
                own.add(&VERSIONS, 1);
                self.convergence.version_assigned(s, owner.0, version.0, at);
            }
            Observation::ReplicaApplied { owner, version, .. } => {
                self.convergence.replica_applied(s, owner.0, version.0, at);
            }
            _ => {}
        }
        None
    }

    /// Adds a sample to the queue chart of server `s`. The chart holds each value until the next
    /// one.
    fn draw_queue(&mut self, s: usize, waiting: f64, at: f64) {
        let (grain, queue) = (self.grain.as_secs_f64(), &mut self.servers[s].queue);
        match queue[..] {
            [.., (_, last)] if last == waiting || last.is_nan() && waiting.is_nan() => {}
            // Merge peaks that are less than a pixel apart, dropping the zero between them.
            [.., (before, peak), (_, none)] if none == 0.0 && at - before < grain => {
                queue.pop();
                let last = queue.len() - 1;
                queue[last].1 = waiting.max(peak);
            }
            [.., (before, peak)] if waiting > 0.0 && at - before < grain && peak > 0.0 => {
                let last = queue.len() - 1;
                queue[last].1 = waiting.max(peak);
            }
            _ => queue.push((at, waiting)),
        }
    }
}
