//! Explains the answers that a long queue of a WINS server has delayed.

use super::case::{Case, Reason, clock, reason};
use crate::history::wins::backlogs::{Backlog, Queue};
use crate::keys::servers::WinsPlanExt;
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use winstorm_base::figures::grouped;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::CauseKind::Setting;
use winstorm_sim::HostId;

impl Case<'_, '_> {
    /// Returns the cause if, at some time in `period`, `queue` of the server at `address` delayed
    /// requests by more than the `timeout` of `client`. `consequence` is a sentence.
    pub(crate) fn long_queue(
        &self,
        client: HostId,
        address: Ipv4Addr,
        queue: Queue,
        period: RangeInclusive<SimTime>,
        timeout: SimDuration,
        consequence: &str,
    ) -> Option<Reason> {
        let server = self.server_at(address)?;
        let backlog = self.past(server)?.backlogs.longest(queue, period)?;
        if backlog.wait <= timeout {
            return None;
        }
        let (requests, each) = describe_requests(queue, backlog);
        let summary = format!(
            "The queue of {} held {} {requests} at {}. At {each}, that delays an answer by {}, \
             beyond the timeout of {} ({timeout}). {consequence}",
            self.plan.server_name(server),
            grouped(backlog.length),
            clock(backlog.at),
            backlog.wait,
            self.inquiry.name(client),
        );
        Some(self.slow_processor(server, queue, summary.trim_end().into()))
    }

    /// Reports what kept the queues of a server filled in the longest overload.
    pub(super) fn long_overload(&mut self) -> bool {
        let servers = self.wins_history.into_iter().flat_map(|wins| &wins.servers);
        let mut overloads = Vec::new();
        for server in servers {
            for &(from, until) in &server.overloads.periods {
                overloads.push((server.id, from, until.unwrap_or(self.at)));
            }
        }
        let longest = overloads.into_iter().max_by_key(|&(_, from, until)| until.since(from));
        let Some((server, from, until)) = longest else { return false };
        let Some(past) = self.past(server) else { return false };
        let backlogs = [Queue::NameChanges, Queue::Releases, Queue::Queries]
            .map(|queue| Some((queue, past.backlogs.longest(queue, from..=until)?)));
        let worst = backlogs.into_iter().flatten().max_by_key(|(_, backlog)| backlog.wait);
        let Some((queue, backlog)) = worst else { return false };
        let (requests, each) = describe_requests(queue, backlog);
        let mut summary = format!(
            "{} was overloaded from {} to {}. At {}, its queue held {} {requests}, which take {each}.",
            self.plan.server_name(server),
            clock(from),
            clock(until),
            clock(backlog.at),
            grouped(backlog.length),
        );
        let mut servers = self.wins_history.into_iter().flat_map(|wins| &wins.servers);
        let history = servers.find(|history| history.id == server).expect("it was overloaded");
        if let Some(load) = history.overloads.sustained_load().filter(|_| until == self.at) {
            summary += &format!(" So far, the load sustains itself: {load}.");
        } else if past.burst_answers.values().flatten().any(|at| (from..until).contains(at)) {
            summary += " Burst answers have short lifetimes, so their clients return in waves.";
        }
        self.report(self.slow_processor(server, queue, summary))
    }

    /// Returns the cause that `server` takes too long for each request in `queue`.
    pub(super) fn slow_processor(&self, server: HostId, queue: Queue, summary: String) -> Reason {
        let node = self.node(server);
        let cpu = &self.plan.group_of(node).cpu;
        let (key, each) = match queue {
            Queue::NameChanges => ("cpu.registration", cpu.registration),
            Queue::Releases => ("cpu.release", cpu.release),
            Queue::Queries => ("cpu.query", cpu.query),
        };
        let setting = self.setting(self.host_path(node, key), Some(&each), None);
        let faster = [each / 10, each / 100].map(SimDuration::to_exact_string);
        let cause = reason(server, Setting, "wins.queue-delay", summary).fix(setting, faster);
        // The default follows the time of a registration.
        match self.plan.group_of(node).given_times.refresh {
            Some(each) if queue == Queue::NameChanges => {
                let setting = self.setting(self.host_path(node, "cpu.refresh"), Some(&each), None);
                cause.fix(setting, [(each / 10).to_exact_string()])
            }
            _ => cause,
        }
    }
}

/// Returns a plural noun for the requests of `backlog`, and a phrase for the time that one takes.
fn describe_requests(queue: Queue, backlog: Backlog) -> (&'static str, String) {
    match backlog.each {
        Some(each) => (queue.requests(), format!("{each} each")),
        None => ("requests", format!("{} on average", backlog.wait / backlog.length)),
    }
}
