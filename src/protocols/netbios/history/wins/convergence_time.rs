//! The convergence time: from the last end of a fault until all WINS servers run and have caught up.
//!
//! All must have caught up at the same time, so that no old answer is left that could spread again. Names
//! that were disputed when the fault began are ignored. A later dispute counts, because the fault may have
//! caused it.

use super::convergence::Convergence;
use super::propagation::{EntryId, Lack};
use super::recorder::ServerHistory;
use crate::keys::servers::WinsPlanExt;
use crate::machines::wire::replication;
use std::cmp::Reverse;
use std::ops::Range;
use winstorm_base::{SimTime, SortedSet};
use winstorm_scenario::metrics::distribution::WaitEnd;
use winstorm_scenario::metrics::faults::CONVERGENCE_TIME;
use winstorm_scenario::metrics::{Disturbance, Recovery};
use winstorm_scenario::{Occurrence, View};

/// Measures convergence times in a run that has ended.
pub(crate) struct ConvergenceGauge<'a> {
    convergence: &'a Convergence,
    servers: &'a [ServerHistory],
    view: View<'a>,
    end: SimTime,
    /// The entries on which a server may be behind at the end.
    unsettled: Vec<EntryId>,
    /// The lacks of each server at the end. The oldest stands for all that every fault treats alike.
    open_lacks: Vec<Vec<Lack>>,
}

/// The convergence after one fault.
pub(crate) struct Reading {
    pub(crate) recovery: Recovery,
    /// The server and the entry that `recovery` waits for, if that server is behind to the end of the run.
    pub(crate) open_lack: Option<(usize, EntryId)>,
}

/// A period in which a server kept the servers from having converged.
#[derive(Clone)]
struct Obstacle {
    server: usize,
    /// The entry on which the server was behind, or `None` if it did not run.
    entry: Option<EntryId>,
    /// Ends at [`SimTime::MAX`] if it lasts to the end of the run.
    period: Range<SimTime>,
    end: WaitEnd,
}

impl Obstacle {
    /// Orders obstacles by their ends. Of those that end together, one that was overcome is the last.
    fn rank(&self) -> (SimTime, bool, Reverse<SimTime>) {
        (self.period.end, self.end == WaitEnd::Fulfilled, Reverse(self.period.start))
    }
}

impl<'a> ConvergenceGauge<'a> {
    /// Returns a gauge for a run that ended at `end`, or `None` if there is a single server.
    pub(crate) fn new(
        convergence: &'a Convergence,
        servers: &'a [ServerHistory],
        view: View<'a>,
        end: SimTime,
    ) -> Option<ConvergenceGauge<'a>> {
        if !convergence.has_partners() {
            return None;
        }
        let propagation = &convergence.propagation;
        let unsettled = propagation.unsettled();
        let mut open_lacks = Vec::new();
        for server in 0..servers.len() {
            let mut lacks = Vec::new();
            let mut oldest: Option<Lack> = None;
            for lack in unsettled.iter().filter_map(|&entry| propagation.open_lack(server, entry)) {
                if lack.period.start > lack.since || propagation.may_be_ignored(lack.entry) {
                    lacks.push(lack);
                } else if oldest.as_ref().is_none_or(|oldest| lack.since < oldest.since) {
                    oldest = Some(lack);
                }
            }
            lacks.extend(oldest);
            open_lacks.push(lacks);
        }
        Some(ConvergenceGauge { convergence, servers, view, end, unsettled, open_lacks })
    }

    /// Returns the convergence after `fault`, or `None` if the fault has neither stopped a server nor lain
    /// between two. A fault without an end must also be holding up replication.
    pub(crate) fn after(&self, fault: &Disturbance<'_>, draws_charts: bool) -> Option<Reading> {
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
        let ignored = self.convergence.propagation.disputed_before(fault.start());
        let is_due = |lack: &Lack| lack.since <= last_end && !ignored.contains(&lack.entry);

        let mut obstacles = Vec::new();
        for &server in &servers {
            self.add_obstacles(server, fault.end.unwrap_or(fault.start()), is_due, &mut obstacles);
        }
        let obstacles = match fault.end {
            Some(end) => unbroken_from(end, obstacles),
            None => {
                // The outage of a server that another fault has stopped ends with that fault.
                obstacles.retain(|own| own.entry.is_some() || stopped.contains(&own.server));
                Vec::from_iter(self.longest_cut_short(fault.start(), obstacles))
            }
        };
        let last = obstacles.iter().max_by_key(|obstacle| obstacle.rank());
        let missing_since = obstacles.iter().map(|obstacle| obstacle.period.start).min();
        let from = match fault.end {
            Some(end) => end,
            None => self.holding_up_since(fault, missing_since?, &stopped)?,
        };
        let (until, end) = match last {
            Some(last) => (last.period.end.min(self.end), last.end),
            None => (from, WaitEnd::Fulfilled),
        };

        let booted = servers.iter().filter_map(|&server| self.booted(server, last_end)).max();
        let booted = booted.unwrap_or(SimTime::ZERO);
        let mut recovery =
            Recovery::new(&CONVERGENCE_TIME, fault, from..until, end, booted, self.end);
        recovery.missing_since = missing_since.unwrap_or(last_end);
        recovery.unfulfilled =
            last.filter(|last| last.end == WaitEnd::CutShort).map(|last| self.describe(last));
        recovery.backlog_title = match fault.end {
            Some(_) => "Earlier changes that each server lacks",
            None => "Changes that each server lacks",
        };
        if draws_charts {
            self.add_backlogs(servers, &obstacles, is_due, fault, &mut recovery);
        }
        let open = last.filter(|last| last.period.end == SimTime::MAX);
        let open_lack = open.and_then(|last| Some((last.server, last.entry?)));
        Some(Reading { recovery, open_lack })
    }

    /// Adds the periods that end after `moment` in which `server` did not run, or had a lack that `is_due`.
    fn add_obstacles(
        &self,
        server: usize,
        moment: SimTime,
        is_due: impl Fn(&Lack) -> bool,
        obstacles: &mut Vec<Obstacle>,
    ) {
        let downtimes = &self.convergence.downtimes[server];
        for down in &downtimes[downtimes.partition_point(|down| down.end <= moment)..] {
            let end = WaitEnd::fulfilled_if(down.end < SimTime::MAX);
            obstacles.push(Obstacle { server, entry: None, period: down.clone(), end });
        }
        let past = self.convergence.propagation.past_lacks(server, moment);
        for lack in past.chain(self.open_lacks[server].iter().cloned()).filter(is_due) {
            let Lack { entry, period, end, .. } = lack;
            obstacles.push(Obstacle { server, entry: Some(entry), period, end });
        }
    }

    /// Returns the one of `obstacles` that has lasted longest since `start` without being overcome. It stands
    /// for a fault without an end, even if an evening has since cut it short.
    fn longest_cut_short(&self, start: SimTime, obstacles: Vec<Obstacle>) -> Option<Obstacle> {
        let length =
            |own: &Obstacle| own.period.end.min(self.end).since(own.period.start.max(start));
        let cut_short = obstacles.into_iter().filter(|obstacle| obstacle.end == WaitEnd::CutShort);
        cut_short.max_by_key(|obstacle| (length(obstacle), obstacle.rank()))
    }

    /// Returns the time since which `fault`, which has no end, has held up replication, if it does.
    /// Something has been missing since `missing_since`, and the fault has stopped the servers `stopped`.
    fn holding_up_since(
        &self,
        fault: &Disturbance<'_>,
        missing_since: SimTime,
        stopped: &SortedSet<usize>,
    ) -> Option<SimTime> {
        let since = missing_since.max(fault.start());
        let is_down = |&server: &usize| self.downtime_at(server, self.end).is_some();
        // Pulls that have failed in one occurrence may be suspended throughout the next.
        let has_failed = self.convergence.last_failed_pull >= Some(since.min(fault.last().from));
        (has_failed || stopped.iter().any(is_down)).then_some(since)
    }

    /// Returns the time by which `server` had booted, if it was down at the fault's end `last_end`.
    fn booted(&self, server: usize, last_end: SimTime) -> Option<SimTime> {
        let down = self.downtime_at(server, last_end)?;
        // Another fault may have kept the server off for longer.
        let host = self.view.plan.server_hosts(&self.servers[server].id)[0];
        Some(down.end.min(last_end + self.view.plan.group_of(host).boot_takes.high))
    }

    fn describe(&self, obstacle: &Obstacle) -> String {
        let name = &self.servers[obstacle.server].name;
        match obstacle.entry {
            Some(entry) => {
                self.convergence.propagation.describe_lack(name, entry, self.view.plan.code_page)
            }
            None => format!("{name} did not run"),
        }
    }

    /// Adds the chart of the lacks of `servers` that are due, the server with the last of `obstacles` first.
    fn add_backlogs(
        &self,
        mut servers: Vec<usize>,
        obstacles: &[Obstacle],
        is_due: impl Fn(&Lack) -> bool + Copy,
        fault: &Disturbance<'_>,
        recovery: &mut Recovery,
    ) {
        let mut caught_up = vec![SimTime::ZERO; self.servers.len()];
        for obstacle in obstacles {
            caught_up[obstacle.server] = caught_up[obstacle.server].max(obstacle.period.end);
        }
        winstorm_base::sort_by_key(&mut servers, |&server| Reverse(caught_up[server]));
        let propagation = &self.convergence.propagation;
        for server in servers {
            let open = self.unsettled.iter().filter_map(|&own| propagation.open_lack(server, own));
            let lacks = propagation.past_lacks(server, SimTime::ZERO).chain(open).filter(is_due);
            // A setback after the servers have converged is another story.
            let (_, converged) = recovery.period;
            let periods = lacks.map(|lack| lack.period);
            let periods = periods.filter(|period| converged.is_none_or(|at| period.start <= at));
            recovery.add_backlog(&self.servers[server].name, periods, fault, self.end);
        }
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

/// Returns those of `obstacles` that follow each other without a gap from `moment` on.
fn unbroken_from(moment: SimTime, mut obstacles: Vec<Obstacle>) -> Vec<Obstacle> {
    obstacles.sort_unstable_by_key(|own| (own.period.start, own.server, own.entry));
    let mut reached = moment;
    let mut count = 0;
    while let Some(next) = obstacles.get(count).filter(|next| next.period.start <= reached) {
        reached = reached.max(next.period.end);
        count += 1;
    }
    obstacles.truncate(count);
    obstacles
}
