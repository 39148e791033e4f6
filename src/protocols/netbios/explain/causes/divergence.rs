//! Explains a period in which the WINS servers did not agree, by what took most of that period.

use super::case::{Case, clock, reason};
use super::conditions::Difference;
use crate::history::wins::details::Wait;
use crate::keys::wins::plan::WinsPlanExt;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::CauseKind::Event;
use winstorm_scenario::metrics::distribution::Period;
use winstorm_sim::HostId;

impl Case<'_, '_> {
    /// Reports why the servers took so long to agree after the fault with the metric label `label`.
    pub(super) fn slow_convergence(&mut self, label: &str) -> bool {
        let Some(history) = self.wins_history else { return false };
        let mut recoveries = Vec::new();
        for fault in self.inquiry.occurrences_of(label) {
            let until = fault.until.filter(|&until| until <= self.at);
            recoveries.extend(history.convergence.recovery_from((fault.from, until)));
        }
        self.longest_divergence(&recoveries)
    }

    /// Reports the cause of the longest part of the total divergence time.
    pub(super) fn long_divergence(&mut self) -> bool {
        let all = self.wins_history.and_then(|history| history.convergence.divergences());
        self.longest_divergence(&all.unwrap_or_default())
    }

    /// Reports that `server` was cut off for at least half of a period, if it was.
    pub(super) fn mostly_cut_off(&mut self, server: HostId, from: SimTime, until: SimTime) -> bool {
        let node = self.node(server);
        let mut periods = self.inquiry.view.hosts.unreachable_periods(node).iter();
        let was_cut_off = periods.any(|&period| covers_half(period, from, until));
        if was_cut_off {
            let middle = SimTime(from.0.midpoint(until.0));
            let consequence = "A server that gives no answers agrees with no other.";
            self.inquiry.cut_off(node, middle, "wins.server-cut-off", consequence);
        }
        was_cut_off
    }

    /// Reports the longest wait of a record for a pull within a period, whether or not the wait has
    /// ended.
    pub(super) fn longest_wait(&mut self, (from, until): Period) -> bool {
        let now = self.at;
        let end = until.unwrap_or(self.at);
        let length = |wait: &Wait| wait.length_between(from, now);
        let all = self.wins_details().into_iter().flat_map(|details| &details.deliveries);
        let within = all.filter(|wait| wait.until.is_some_and(|at| (from..=end).contains(&at)));
        let longest = within.copied().max_by_key(length);

        // The present state of the servers says nothing about a period that is over.
        if until.is_none() {
            let servers = Vec::from_iter(self.plan.wins_servers());
            if let Some(Difference { record, to, .. }) = self.differences(&servers).first() {
                let owner = self.server_at(record.owner.0);
                let since = owner.and_then(|owner| self.had_since(owner, record));
                let waited = now.since(since.unwrap_or(from).max(from));
                if longest.is_none_or(|wait| waited > length(&wait)) {
                    return self.not_replicated(record, *to);
                }
            }
            if servers.iter().any(|&server| self.server_down(server, "It receives no records.")) {
                return true;
            }
        }
        longest.is_some_and(|wait| self.not_pulled(wait, "a record"))
    }

    fn longest_divergence(&mut self, periods: &[Period]) -> bool {
        let longest =
            periods.iter().max_by_key(|(from, until)| until.unwrap_or(self.at).since(*from));
        let Some(&(from, until)) = longest else { return false };
        let end = until.unwrap_or(self.at);
        for server in self.plan.wins_servers() {
            if self.mostly_cut_off(server, from, end) || self.mostly_stopped(server, from, end) {
                return true;
            }
        }
        // Another record may have waited longer for one pull, and still have reached every server sooner.
        let route = until.map_or(Vec::new(), |until| self.last_route(from, until));
        match route.into_iter().max_by_key(|wait| wait.length_between(from, end)) {
            Some(wait) => self.not_pulled(wait, "the last missing record"),
            None => self.longest_wait((from, until)),
        }
    }

    /// Returns the waits of the record that arrived last between `from` and `until`, from its last hop
    /// backward.
    fn last_route(&self, from: SimTime, until: SimTime) -> Vec<Wait> {
        let mut route: Vec<Wait> = Vec::new();
        let deliveries = self.wins_details().map_or(&[][..], |details| &details.deliveries);
        for &wait in deliveries.iter().rev() {
            let is_within = wait.until.is_some_and(|at| (from..=until).contains(&at));
            let leads_to = |next: &Wait| wait.to == next.from && wait.until == Some(next.since);
            match route.last_mut() {
                _ if !is_within => {}
                // One pull delivers the records of several owners. The oldest has waited longest.
                Some(hop)
                    if (hop.to, hop.until) == (wait.to, wait.until) && wait.since < hop.since =>
                {
                    *hop = wait
                }
                Some(next) if !leads_to(next) => {}
                _ => route.push(wait),
            }
        }
        route
    }

    /// Reports that `server` was stopped for at least half of a period before it started, if it was.
    fn mostly_stopped(&mut self, server: HostId, from: SimTime, until: SimTime) -> bool {
        let Some(stopped) = self.past(server).and_then(|past| past.last_stop()) else {
            return false;
        };
        let started = self.started(server);
        if !covers_half((stopped, Some(started)), from, until) {
            return false;
        }
        let summary = format!(
            "WINS stopped on {} at {}, and started again only at {}. Until then, the servers could \
             not agree.",
            self.plan.server_name(server),
            clock(stopped),
            clock(started)
        );
        let faster_boot = format!("{}=1s", self.host_path(server, "boot_takes"));
        self.report(reason(server, Event, "wins.started-late", summary).suggest([faster_boot]))
    }
}

/// Returns `true` if `period` covers at least half of the time from `from` to `until`.
fn covers_half((start, end): Period, from: SimTime, until: SimTime) -> bool {
    let start = start.max(from);
    let end = end.unwrap_or(until).min(until);
    start <= end && end.since(start) * 2 >= until.since(from)
}
