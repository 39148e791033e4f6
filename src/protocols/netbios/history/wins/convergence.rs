//! Convergence: when the WINS servers agreed, and how long they took to agree after a fault.

use super::agreement::{AgreementChange, Agreements};
use super::databases::Databases;
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_scenario::metrics::Metric;
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::distribution::Period;
use winstorm_scenario::metrics::faults::CONVERGENCE_TIME;

metrics! {
    DIVERGENCE_TIME = "databases.total_divergence_time", "Total time that servers disagreed",
        "s", Less, has_two_servers, Unfinished,
        "The total time in which the WINS servers did not lastingly give equal answers (see \
         `fault.LABEL.convergence_time`). A server that is stopped, paused or cut off from all \
         clients gives no answers. The time before every server has started once does not count.";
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
    /// The time at which each server first ran.
    first_starts: Vec<Option<SimTime>>,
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
            first_starts: vec![None; count],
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

    /// Records a change that has been made to the entry of `server` in
    /// [`databases`](Convergence::databases). Returns its effect on the agreement of all servers.
    #[inline]
    pub(crate) fn on_change(&mut self, server: usize, now: SimTime) -> Option<AgreementChange> {
        let names = self.databases.name_count(server);
        if names.is_some() {
            self.first_starts[server].get_or_insert(now);
        }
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

    /// Returns the convergence time of the fault with this label, in a run that lasted until `end`.
    pub(super) fn after_fault(&self, label: &str, fault: Period, end: SimTime) -> Option<Metric> {
        let (since, agreed) = self.recovery_from(fault)?;
        Some(CONVERGENCE_TIME.time(&[label], agreed.unwrap_or(end).since(since), agreed.is_none()))
    }

    /// Returns the period that the convergence time of a fault measures.
    ///
    /// Returns `None` for a single server, and for a fault that never ended but leaves the servers
    /// in agreement.
    pub(crate) fn recovery_from(&self, (from, until): Period) -> Option<Period> {
        match until {
            _ if !self.has_partners() => None,
            Some(until) => Some((until, self.agreements.first_from(until))),
            None if self.all_agree() => None,
            None => Some((self.agreements.last_end().map_or(from, |last| last.max(from)), None)),
        }
    }

    /// Returns the periods without a lasting agreement since all servers have started, or `None` if
    /// there is a single server or one that has never run.
    pub(crate) fn divergences(&self) -> Option<Vec<Period>> {
        let mut all_started = SimTime::ZERO;
        for &first_start in &self.first_starts {
            all_started = all_started.max(first_start?);
        }
        self.has_partners().then(|| self.agreements.gaps(all_started))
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
