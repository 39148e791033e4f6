//! Convergence: when the WINS servers agreed, and how long the changes from before the end of a fault
//! took to reach all of them.

use super::agreement::{AgreementChange, Agreements, LASTING};
use super::changes::{Answer, Changes};
use super::databases::Databases;
use super::recorder::ServerHistory;
use crate::keys::nbt::possible_holders::NameHoldersExt;
use crate::keys::servers::WinsPlanExt;
use crate::machines::wins::{Observation, Owner, RecordState};
use crate::machines::wire::replication;
use std::cmp::Reverse;
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::distribution::Period;
use winstorm_scenario::metrics::faults::CONVERGENCE_TIME;
use winstorm_scenario::metrics::{Disturbance, Metric, Recovery};
use winstorm_scenario::{Occurrence, Plan, Recording, View};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

metrics! {
    DIVERGENCE_TIME = "databases.total_divergence_time", "Total time that servers disagreed",
        "s", Less, has_two_servers, Unfinished,
        "The total time in which the WINS servers did not give equal answers, or did so for less than \
         a minute. A name that is merely released does not count. A server that is stopped, paused \
         or cut off from all clients gives no answers. The time before every server has started once \
         does not count.";
}

/// The servers' databases, and the history of their agreement.
#[derive(Clone)]
pub(crate) struct Convergence {
    pub(super) databases: Databases,
    /// The servers that run, but that no client can reach.
    unreachable: SortedSet<usize>,
    agreements: Agreements,
    /// The chart of each server's number of names, as time in seconds and number. NaN leaves a gap
    /// while the server is not running.
    charts: Vec<Vec<(f64, f64)>>,
    /// The time resolution of the charts. Changes that are closer together are drawn as one point.
    grain: SimDuration,
    /// The periods in which each server did not run, in order. The first ends with the server's first
    /// start, and one that is still open at [`SimTime::MAX`].
    downtimes: Vec<Vec<Range<SimTime>>>,
    /// Empty unless the server [has partners](Convergence::has_partners).
    pub(super) changes: Changes,
    last_failed_pull: Option<SimTime>,
}

/// Measures convergence times in a run that has ended.
pub(crate) struct ConvergenceGauge<'a> {
    convergence: &'a Convergence,
    servers: &'a [ServerHistory],
    view: View<'a>,
    end: SimTime,
    /// The time since which each server lacks a change at the end, if it lacks any.
    lacking_since: Vec<Option<SimTime>>,
    /// See [`Convergence::contests`].
    contests: Vec<Range<SimTime>>,
}

impl Convergence {
    /// Creates the history of `count` servers, none of which is running.
    pub(crate) fn new(count: usize, grain: SimDuration) -> Convergence {
        Convergence {
            databases: Databases::new(count),
            unreachable: SortedSet::new(),
            agreements: Agreements::default(),
            charts: vec![Vec::new(); count],
            grain,
            downtimes: vec![Vec::from_iter([SimTime::ZERO..SimTime::MAX]); count],
            changes: Changes::new(count),
            last_failed_pull: None,
        }
    }

    /// Records whether `server` is cut off from all clients. [`Convergence::on_change`] must follow.
    pub(super) fn set_unreachable(&mut self, server: usize, is_unreachable: bool) {
        if is_unreachable {
            self.unreachable.insert(server);
        } else {
            self.unreachable.remove(&server);
        }
    }

    /// Records that `host` now runs `server`, or that no host does. [`Convergence::on_change`] must
    /// follow.
    pub(super) fn set_host(&mut self, server: usize, host: Option<HostId>, run: &Recording<'_>) {
        self.databases.set_host(server, host, run.world);
        let downtimes = &mut self.downtimes[server];
        let latest = downtimes.last_mut().expect("a server is down until it starts");
        if host.is_some() {
            latest.end = latest.end.min(run.now);
        } else if latest.end < SimTime::MAX {
            downtimes.push(run.now..SimTime::MAX);
        }
    }

    /// Records that `server` has loaded its database, after [`Convergence::set_host`].
    pub(super) fn on_start(&mut self, server: usize, run: &mut Recording<'_>) {
        let latest = self.downtimes[server].last().filter(|down| down.end == run.now);
        self.read_database(server, latest.map_or(run.now, |down| down.start), run);
    }

    /// Follows an observation of `server`, whose address is `own`. For a stored replica, returns since
    /// when the server has waited for it, if its version was assigned in this run.
    #[inline]
    pub(super) fn on_observation(
        &mut self,
        (server, own): (usize, Owner),
        seen: &Observation,
        run: &mut Recording<'_>,
    ) -> Option<SimTime> {
        self.changes.keeps_each_lack = run.draws_charts;
        match *seen {
            Observation::VersionAssigned { name, owner, version } => {
                let is_disputed =
                    self.changes.on_assignment(server, name, (owner, version), run.now);
                if is_disputed {
                    self.dispute(name, run);
                }
            }
            Observation::ReplicaApplied { name, owner, version } => {
                let (since, is_older) =
                    self.changes.on_replica(server, name, (owner, version), run.now);
                if is_older {
                    self.dispute(name, run);
                }
                return since.map(|since| since.max(self.first_start(server)));
            }
            Observation::Conflict { name, kept: true, .. } => self.dispute(name, run),
            Observation::State { name, after, .. } if after != Some(RecordState::Active) => {
                self.changes.on_deactivation((server, own), name, after, run.now);
            }
            Observation::Releasing { name, .. } => self.changes.on_release(name, run.now),
            // A server does not report the records of its own that it recovers from a partner.
            Observation::Pulled { owner, records: 1.., .. } if owner == own => {
                self.read_database(server, run.now, run);
            }
            Observation::PullFailed { .. } => self.last_failed_pull = Some(run.now),
            _ => {}
        }
        None
    }

    /// Records that the answer of `server` for `name` may have changed.
    #[inline]
    pub(super) fn on_record(&mut self, server: usize, name: NetbiosName, run: &mut Recording<'_>) {
        let answer = || self.databases.answer(server, name, run.world);
        let answer = || answer().map_or(Answer::Unknown, Answer::Hash);
        if self.changes.on_answer(server, name, answer, run.now) {
            run.set_deadline(run.now + LASTING);
        }
    }

    /// Returns a gauge for a run that ended at `end`, or `None` if there is a single server.
    pub(crate) fn gauge<'a>(
        &'a self,
        servers: &'a [ServerHistory],
        view: View<'a>,
        end: SimTime,
    ) -> Option<ConvergenceGauge<'a>> {
        self.has_partners().then(|| {
            let oldest = (0..servers.len()).map(|server| self.changes.first_open_lack(server));
            ConvergenceGauge {
                convergence: self,
                servers,
                view,
                end,
                lacking_since: oldest.collect(),
                contests: self.contests(view.plan),
            }
        })
    }

    /// Returns the periods of the disputes about names that have several claimants.
    ///
    /// A single host that moves between servers makes a series of changes, of which the latest is right.
    /// The servers need not agree on its name as long as it keeps moving. The record of a multihomed host is
    /// merged, though, so a later version may still have an old address.
    fn contests(&self, plan: &Plan) -> Vec<Range<SimTime>> {
        let holders = plan.holders(&self.changes.disputes().map(|(name, _)| name).collect());
        let contested =
            self.changes.disputes().filter(|(name, _)| !holders[name].is_one_adapter(plan));
        contested.map(|(_, period)| period).collect()
    }

    /// Returns `true` if a dispute about a name ended at `at`, or is still open if that is `None`.
    pub(crate) fn has_dispute_until(&self, at: Option<SimTime>) -> bool {
        self.changes.disputes().any(|(_, dispute)| dispute.end == at.unwrap_or(SimTime::MAX))
    }

    /// Records a change that has been made to the entry of `server` in
    /// [`databases`](Convergence::databases). Returns its effect on the agreement of all servers.
    #[inline]
    pub(crate) fn on_change(&mut self, server: usize, now: SimTime) -> Option<AgreementChange> {
        let names = self.databases.name_count(server);
        self.draw(server, names, now);
        if !self.has_partners() {
            return None;
        }
        self.agreements.set(self.agree(0..self.charts.len()), now)
    }

    /// Returns `true` if clients get equal answers from all of `servers` now.
    #[inline]
    pub(super) fn agree(&self, servers: impl Iterator<Item = usize> + Clone) -> bool {
        let is_any_cut_off = !self.unreachable.is_empty()
            && servers.clone().any(|server| self.unreachable.contains(&server));
        !is_any_cut_off && self.databases.agree(servers)
    }

    /// Returns `true` if all servers agree now.
    pub(super) fn all_agree(&self) -> bool {
        self.agreements.is_current()
    }

    /// Returns the periods without a lasting agreement since all servers have started, or `None` if
    /// there is a single server or one that has never run.
    pub(crate) fn divergences(&self) -> Option<Vec<Period>> {
        let all_started = (0..self.downtimes.len()).map(|server| self.first_start(server)).max()?;
        (self.has_partners() && all_started < SimTime::MAX)
            .then(|| self.agreements.gaps(all_started))
    }

    /// Returns the total length of the [divergences](Self::divergences) in a run that ended at `end`.
    pub(super) fn divergence_time(&self, end: SimTime) -> Option<Metric> {
        let mut total = SimDuration::ZERO;
        for (from, until) in self.divergences()? {
            total += until.unwrap_or(end).since(from);
        }
        Some(DIVERGENCE_TIME.time(&[], total, !self.all_agree()))
    }

    /// Returns the chart of the number of names on `server` in a run that ended at `end`.
    pub(super) fn chart(&self, server: usize, end: SimTime) -> Vec<(f64, f64)> {
        let mut points = self.charts[server].clone();
        if let Some(&(_, last)) = points.last() {
            points.push((end.as_secs_f64(), last));
        }
        points
    }

    pub(crate) fn has_partners(&self) -> bool {
        self.charts.len() > 1
    }

    /// Returns the time at which `server` first ran, or [`SimTime::MAX`] if it never did.
    pub(super) fn first_start(&self, server: usize) -> SimTime {
        self.downtimes[server][0].end
    }

    /// Compares the database of `server`, which may have lost records at `stopped`, with the changes.
    fn read_database(&mut self, server: usize, stopped: SimTime, run: &mut Recording<'_>) {
        let Some(wins) = self.databases.running(server, run.world) else { return };
        if !self.has_partners() {
            return;
        }
        for name in self.changes.read_database(server, &wins.core().names, stopped, run.now) {
            self.dispute(name, run);
        }
        for name in self.changes.disputed_names() {
            self.on_record(server, name, run);
        }
    }

    fn dispute(&mut self, name: NetbiosName, run: &mut Recording<'_>) {
        let answer_of = |server: usize| match self.databases.answer(server, name, run.world) {
            Some(hash) => Answer::Hash(hash),
            None if self.downtimes[server][0].end == SimTime::MAX => Answer::Absent,
            None => Answer::Unknown,
        };
        if self.changes.dispute(name, answer_of, run.now) {
            run.set_deadline(run.now + LASTING);
        }
    }

    fn draw(&mut self, server: usize, names: Option<u64>, now: SimTime) {
        let at = now.as_secs_f64();
        let value = names.map_or(f64::NAN, |names| names as f64);
        let points = &mut self.charts[server];
        match points.last_mut() {
            Some((_, last)) if *last == value => {}
            // A stop and an empty database always get a point of their own.
            Some((before, last)) if at - *before < self.grain.as_secs_f64() && value > 0.0 => {
                *last = value;
            }
            _ => points.push((at, value)),
        }
    }
}

impl ConvergenceGauge<'_> {
    /// Returns the convergence after `fault`, or `None` if the fault has neither stopped a server nor lain
    /// between two. A fault without an end must also be holding up replication.
    pub(crate) fn after(&self, fault: &Disturbance<'_>, draws_charts: bool) -> Option<Recovery> {
        let has_stopped =
            |server| fault.occurrences.iter().any(|own| self.has_stopped(own, server));
        let stopped = SortedSet::from_iter((0..self.servers.len()).filter(|&own| has_stopped(own)));
        let lies_between = |own: &&Occurrence| {
            own.lay_between_servers && !own.spares_port(replication::PORT, self.view.world)
        };
        if !fault.is_imposed && stopped.is_empty() && !fault.occurrences.iter().any(lies_between) {
            return None;
        }
        let last_end = fault.end.unwrap_or(self.end);
        // A server that is installed later has to catch up in any case.
        let counts = |server: &usize| {
            self.convergence.first_start(*server) <= last_end || stopped.contains(server)
        };
        let servers = Vec::from_iter((0..self.servers.len()).filter(counts));

        let mut booted = SimTime::ZERO;
        let mut waits = Vec::from_iter(self.contests_at(last_end));
        let mut caught_up = Vec::new();
        for &server in &servers {
            let down = self.downtime_at(server, last_end);
            if let Some(down) = &down {
                // Another fault may have kept the server off for longer.
                let host = self.view.plan.server_hosts(&self.servers[server].id)[0];
                let boot_max = self.view.plan.group_of(host).boot_takes.high;
                booted = booted.max(down.end.min(last_end + boot_max));
            }
            let open = self.lacking_since[server].filter(|&since| since <= last_end);
            let past = self.convergence.changes.past_lacks(server, last_end);
            let lacks = past.filter(|lack| lack.start <= last_end);
            let wait = lacks.chain(down).chain(open.map(|since| since..SimTime::MAX)).reduce(cover);
            caught_up.push((server, wait.as_ref().map(|wait| wait.end)));
            waits.extend(wait);
        }
        let wait = waits.into_iter().reduce(cover);
        let period = match (fault.end, &wait) {
            (Some(end), None) => (end, Some(end)),
            (Some(end), Some(wait)) => (end, (wait.end < SimTime::MAX).then_some(wait.end)),
            (None, wait) => {
                let since = wait.as_ref()?.start.max(fault.start());
                let is_down = |&server: &usize| self.downtime_at(server, self.end).is_some();
                // Pulls that have failed in one occurrence may be suspended throughout the next.
                let has_failed =
                    self.convergence.last_failed_pull >= Some(since.min(fault.last().from));
                if !has_failed && !stopped.iter().any(is_down) {
                    return None;
                }
                (since, None)
            }
        };

        let (from, until) = period;
        let how = winstorm_scenario::metrics::distribution::WaitEnd::fulfilled_if(until.is_some());
        let period = from..until.unwrap_or(self.end);
        let mut recovery = Recovery::new(&CONVERGENCE_TIME, fault, period, how, booted, self.end);
        recovery.missing_since = wait.map_or(last_end, |wait| wait.start);
        recovery.backlog_title = match fault.end {
            Some(_) => "Earlier changes that each server lacks",
            None => "Changes that each server lacks",
        };
        if draws_charts {
            winstorm_base::sort_by_key(&mut caught_up, |&(_, at)| Reverse(at));
            for (server, _) in caught_up {
                let changes = &self.convergence.changes;
                let open = changes.open_lacks(server).map(|since| since..SimTime::MAX);
                let lacks = changes.past_lacks(server, SimTime::ZERO).chain(open);
                let lacks = lacks.filter(|lack| lack.start <= last_end);
                recovery.add_backlog(&self.servers[server].name, lacks, fault, self.end);
            }
            recovery.add_backlog("disputed", self.contests_at(last_end), fault, self.end);
        }
        Some(recovery)
    }

    /// Returns the contests that were open at `at`.
    fn contests_at(&self, at: SimTime) -> impl Iterator<Item = Range<SimTime>> {
        self.contests.iter().filter(move |contest| contest.contains(&at)).cloned()
    }

    /// Returns the first period in which `server` did not run, among those that end after `at`.
    fn next_downtime(&self, server: usize, at: SimTime) -> Option<&Range<SimTime>> {
        let all = &self.convergence.downtimes[server];
        all.get(all.partition_point(|down| down.end <= at))
    }

    fn downtime_at(&self, server: usize, at: SimTime) -> Option<Range<SimTime>> {
        self.next_downtime(server, at).filter(|down| down.start <= at).cloned()
    }

    /// Returns whether `fault` has hit a host or a shared disk of `server`, and the server was down then.
    fn has_stopped(&self, fault: &Occurrence, server: usize) -> bool {
        let hosts = self.view.plan.server_hosts(&self.servers[server].id);
        let hits_storage = self.servers[server].is_clustered && fault.hosts.is_empty();
        let until = self.view.plan.faults[fault.fault.index()].end_of(fault.from, fault.until);
        (hits_storage || hosts.iter().any(|host| fault.hosts.contains(host)))
            && self.next_downtime(server, fault.from).is_some_and(|down| down.start <= until)
    }
}

/// Returns the shortest period that includes `a` and `b`.
fn cover(a: Range<SimTime>, b: Range<SimTime>) -> Range<SimTime> {
    a.start.min(b.start)..a.end.max(b.end)
}
