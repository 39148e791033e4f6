//! When a WINS server was overloaded, and which guesses have had a say in that.

use super::catalogue::REFRESHES;
use super::guesses::guess;
use super::load::{Load, SustainedLoad};
use super::recorder::ServerHistory;
use crate::host::operations::NetbiosHostExt;
use crate::keys::nbt::plan::NbtPlanExt;
use crate::keys::servers::WinsPlanExt;
use crate::keys::wins::plan::{
    PUBLISHED_QUERY_TIME, PUBLISHED_REGISTRATION_TIME, has_published_rates, host_path, wins_path,
};
use crate::machines::wins::{OVERLOAD_PAUSE_MAX, Observation, RequestKind, WinsProfile};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::distribution::{Distribution, Period, WaitEnd};
use winstorm_scenario::metrics::{
    HarmKind, HarmLog, Heading, Headline, LaneTone, Readings, Subject,
};
use winstorm_scenario::{Assumption, Edit, Plan, Recording};
use winstorm_sim::cpu::{NAME_CHANGES, QUERIES};
use winstorm_sim::{Host, HostId};

metrics! {
    OVERLOAD_TIME = each incident "wins.overload_time", "Time that a WINS server was overloaded",
        "s", Less, has_server,
        "The length of each overload of a WINS server. A server is overloaded while it works off a \
         queue that made it answer in burst mode, drop a request, or answer later than clients \
         wait. A pause of up to 5 min does not end an overload, because clients return in waves; \
         it is cut short if the run ends sooner, or the server stops. This is the main figure after \
         a power cut.";
}

/// The wait at the published rates from which they are tried. A shorter wait makes no client repeat
/// its request, and is too short for a caveat.
const NOTABLE_WAIT: SimDuration = SimDuration::from_secs(1);

/// The aspect of a host's lane that shows an overload.
const LANE_ASPECT: &str = "wins overload";

/// The overloads of one server; see [`OVERLOAD_TIME`].
#[derive(Clone, Default)]
pub(crate) struct Overloads {
    /// The overloads so far, in order. Only the last one can be open.
    pub(crate) periods: Vec<Period>,
    /// The times at which the server stopped while it was overloaded.
    stops: Vec<SimTime>,
    /// The host whose lane shows the server as overloaded.
    shown_on: Option<HostId>,
    /// Since when requests have been waiting without a break.
    busy_since: Option<SimTime>,
    /// An estimate of the longest time that a request waited for the processor.
    pub(super) longest_delay: SimDuration,
    load: Load,
}

impl Overloads {
    /// Returns `true` if requests were waiting at the latest sample.
    pub(super) fn is_busy(&self) -> bool {
        self.busy_since.is_some()
    }

    /// Returns the rates of the present load, if it sustains itself.
    pub(crate) fn sustained_load(&self) -> Option<SustainedLoad> {
        self.load.sustained(self.busy_since?)
    }

    /// Counts an observation of the server. `boots` is the number of boots of all hosts so far.
    #[inline]
    pub(super) fn on_observation(&mut self, seen: &Observation, boots: u64, now: SimTime) {
        if let Some(since) = self.busy_since {
            self.load.record(seen, since, boots, now);
        }
    }

    /// Examines the queues of `host`, which runs the server. Clients give up after `patience`.
    #[inline]
    pub(super) fn sample(&mut self, host: &Host, patience: SimDuration, now: SimTime) {
        let Some(hardware) = host.hardware() else { return };
        let delay = hardware.backlog(now);
        self.longest_delay = self.longest_delay.max(delay);
        if hardware.cpu().waiting(NAME_CHANGES) + hardware.cpu().waiting(QUERIES) > 0 {
            self.busy_since.get_or_insert(now);
            if delay > patience {
                self.on_symptom(now);
            }
        } else if self.busy_since.take().is_some()
            && let Some((_, until @ None)) = self.periods.last_mut()
        {
            *until = Some(now);
            if host.wins().is_none() {
                self.stops.push(now);
            }
        }
    }

    /// Shows in the lane of `host`, which can run the server, whether it is working off an overload.
    #[inline]
    pub(super) fn mark_lane(&mut self, host: HostId, run: &mut Recording<'_>) {
        let is_overloaded = matches!(self.periods.last(), Some((_, None)));
        if !is_overloaded && let Some(shown_on) = self.shown_on.take() {
            run.set_lane_state(shown_on, LANE_ASPECT, None);
        } else if is_overloaded && self.shown_on.is_none() && run.world.host(host).wins().is_some()
        {
            self.shown_on = Some(host);
            run.set_lane_state(host, LANE_ASPECT, Some((LaneTone::Troubled, "overloaded".into())));
        }
    }

    /// Records that the current period of waiting is part of an overload.
    pub(super) fn on_symptom(&mut self, now: SimTime) {
        let since = *self.busy_since.get_or_insert(now);
        match self.periods.last_mut() {
            Some((_, until)) if until.is_none_or(|until| since <= until + OVERLOAD_PAUSE_MAX) => {
                *until = None;
            }
            _ => self.periods.push((since, None)),
        }
    }
}

/// The queue that a server whose speed is a guess would have had at the published rates. It saves
/// the rerun with those rates where they would make no difference.
#[derive(Clone, Default)]
pub(super) struct PublishedQueue {
    /// The time of a registration and of a query. It is zero if the scenario gives the value.
    registration: SimDuration,
    query: SimDuration,
    idle_at: SimTime,
    longest_wait: SimDuration,
}

impl PublishedQueue {
    /// Returns `None` if the speed of `server` is published.
    pub(super) fn of(server: HostId, plan: &Plan) -> Option<PublishedQueue> {
        let mut queue = PublishedQueue::default();
        for &host in plan.server_hosts(&server) {
            let given = plan.group_of(host).given_times;
            if given.registration.is_none() {
                queue.registration = PUBLISHED_REGISTRATION_TIME;
            }
            if given.query.is_none() {
                queue.query = PUBLISHED_QUERY_TIME;
            }
        }
        (!has_published_rates(plan, server)).then_some(queue)
    }

    /// Adds a request that the server has answered.
    pub(super) fn add(&mut self, request: RequestKind, now: SimTime) {
        let time = match request {
            RequestKind::Registration | RequestKind::Refresh => self.registration,
            RequestKind::Query => self.query,
            RequestKind::Release => return,
        };
        let start = self.idle_at.max(now);
        self.longest_wait = self.longest_wait.max(start.since(now));
        self.idle_at = start + time;
    }
}

/// Returns the shortest time after which a client of `plan` gives up on a server.
pub(super) fn patience(plan: &Plan) -> Option<SimDuration> {
    let clients = plan.by_group().filter_map(|(first, _)| plan.nbt_of(first));
    clients.map(|nbt| nbt.profile.server_timeout * u64::from(nbt.profile.server_tries)).min()
}

/// Adds the metric, a headline for each overload, and the assumptions that the queues have consulted.
pub(super) fn report(servers: &[ServerHistory], plan: &Plan, end: SimTime, out: &mut Readings) {
    let mut lengths = Distribution::default();
    let mut may_return = false;
    let mut periods = Vec::new();
    for ServerHistory { name, overloads, .. } in servers {
        if let Some(load) = overloads.sustained_load() {
            out.warnings.push(format!("{name}: so far, the load sustains itself: {load}"));
        }
        for &period @ (_, until) in &overloads.periods {
            // Another wave might have followed.
            let is_recent = until.is_some_and(|until| end < until + OVERLOAD_PAUSE_MAX);
            let has_stopped = until.is_some_and(|until| overloads.stops.contains(&until));
            may_return |= is_recent;
            lengths.record_period_as(
                period,
                WaitEnd::fulfilled_if(!is_recent && !has_stopped),
                end,
            );
            periods.push(period);
            let metric = OVERLOAD_TIME.name.into();
            out.headlines.push(Headline {
                subject: Subject::Overload,
                metric,
                period: Some(period),
            });
        }
    }
    let mut log =
        HarmLog::of_periods(HarmKind::Overload, "WINS server overloaded".into(), periods, end);
    if may_return {
        log.leave_open();
    }
    out.harm.push(log.measured_by(OVERLOAD_TIME.name.into()));
    out.examined(&OVERLOAD_TIME, &[]);
    out.under(Heading::SERVERS).extend(OVERLOAD_TIME.summarize(&[], &lengths));
    out.assumptions.extend(burst_assumption(servers, plan));
    out.assumptions.extend(refresh_assumption(servers, plan));
    out.assumptions.extend(speed_assumption(servers, plan));
}

/// Returns the other reading of Q184693, if a server has queued a request that it had answered.
fn burst_assumption(servers: &[ServerHistory], plan: &Plan) -> Option<Assumption> {
    let key = WinsProfile::BURST_STORES_LATER;
    let mut edits = Vec::new();
    for server in servers.iter().filter(|server| server.had_burst) {
        let path = wins_path(plan, server.id, key);
        let queues =
            plan.wins_of(server.id).is_some_and(|wins| wins.profile.queues_early_answers());
        if queues && plan.source.get(&path).is_none() {
            edits.push(Edit::set(path, false));
        }
    }
    guess(format!("`{key}`"), "burst handling discards the requests that it answers".into(), edits)
}

/// Returns the time of a registration for the refreshes of the servers that have been overloaded.
fn refresh_assumption(servers: &[ServerHistory], plan: &Plan) -> Option<Assumption> {
    let key = "cpu.refresh";
    let mut edits = Vec::new();
    for server in servers.iter().filter(|server| !server.overloads.periods.is_empty()) {
        for &host in plan.server_hosts(&server.id) {
            let group = plan.group_of(host);
            if group.given_times.refresh.is_none() && server.counts.get(&REFRESHES) > 0 {
                let time = group.cpu.registration.to_exact_string();
                edits.push(Edit::set(host_path(plan, host, key), time));
            }
        }
    }
    guess(format!("`{key}`"), "a refresh takes as long as a registration".into(), edits)
}

/// Returns the published rates for the servers whose speed is a guess, if requests waited for them.
fn speed_assumption(servers: &[ServerHistory], plan: &Plan) -> Option<Assumption> {
    let (mut names, mut edits) = (Vec::new(), Vec::new());
    for server in servers {
        let Some(published) = &server.published_queue else { continue };
        if server.overloads.longest_delay.is_zero() || published.longest_wait < NOTABLE_WAIT {
            continue;
        }
        names.push(&server.name);
        for &host in plan.server_hosts(&server.id) {
            let given = plan.group_of(host).given_times;
            for (key, given, time) in [
                ("cpu.registration", given.registration, PUBLISHED_REGISTRATION_TIME),
                ("cpu.query", given.query, PUBLISHED_QUERY_TIME),
            ] {
                if given.is_none() {
                    edits.push(Edit::set(host_path(plan, host, key), time.to_exact_string()));
                }
            }
        }
    }
    let verb = if names.len() == 1 { "has" } else { "have" };
    let condition = format!("{} {verb} the speed of Windows 2000", abbreviate_list(names));
    guess("the default of `cpu`".into(), condition, edits)
}
