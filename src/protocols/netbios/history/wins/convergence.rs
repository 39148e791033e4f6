//! The state of the WINS servers as a whole: when each ran, when they agreed, and how their answers spread.

use super::agreement::{AgreementChange, Agreements};
use super::databases::Databases;
use super::propagation::{Database, Propagation};
use super::recorder::ServerHistory;
use crate::host::operations::NetbiosHostExt;
use crate::machines::wins::{NameTable, Observation, Owner};
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_scenario::Recording;
use winstorm_scenario::metrics::Metric;
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::distribution::Period;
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
    pub(super) downtimes: Vec<Vec<Range<SimTime>>>,
    /// The host on which each server has last started. A node that resumes after a pause may still have an
    /// older instance, whose writes count for nothing.
    instances: Vec<Option<HostId>>,
    /// The latest time at which each server stopped or had its disks replaced. A pause loses nothing.
    stops: Vec<SimTime>,
    /// Empty unless the server [has partners](Convergence::has_partners).
    pub(crate) propagation: Propagation,
    pub(super) last_failed_pull: Option<SimTime>,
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
            instances: vec![None; count],
            stops: vec![SimTime::ZERO; count],
            propagation: Propagation::new(count),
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

    /// Records that `server` has loaded its database on `host`, after [`Convergence::set_host`].
    pub(super) fn on_start(&mut self, server: usize, host: HostId, run: &Recording<'_>) {
        self.instances[server] = Some(host);
        self.propagation.keep_each_lack(run.draws_charts);
        let Some(database) = self.database(server, host, run) else { return };
        let latest = self.downtimes[server].last().filter(|down| down.end == run.now);
        let at = latest.map_or(run.now, |down| down.start);
        self.propagation.on_load(database, at.max(self.stops[server]));
    }

    /// Records that an instance of `server` has stopped.
    pub(super) fn on_stop(&mut self, server: usize, now: SimTime) {
        self.stops[server] = now;
    }

    /// Records that the local disks of the stopped `server`, whose address is `own`, have been replaced by
    /// some with the records `names`.
    pub(super) fn on_disk_loss(
        &mut self,
        server: usize,
        own: Owner,
        names: &NameTable,
        now: SimTime,
    ) {
        if self.has_partners() && self.first_start(server) <= now {
            self.stops[server] = now;
            self.propagation.on_load(Database { server, own, names, now }, now);
        }
    }

    /// Follows an observation of `server`, which runs on `host`.
    #[inline]
    pub(super) fn on_observation(
        &mut self,
        (server, host): (usize, HostId),
        seen: &Observation,
        servers: &[ServerHistory],
        run: &Recording<'_>,
    ) {
        if let Observation::PullFailed { .. } = seen {
            self.last_failed_pull = Some(run.now);
        } else if Propagation::follows(seen)
            && let Some(database) = self.database(server, host, run)
        {
            let server_at = |address| servers.iter().position(|other| other.address == address);
            self.propagation.on_observation(database, seen, server_at);
        }
    }

    /// Records that the answer of `server`, which runs on `host`, may have changed for `name`.
    #[inline]
    pub(super) fn on_record(
        &mut self,
        (server, host): (usize, HostId),
        name: NetbiosName,
        run: &Recording<'_>,
    ) {
        if let Some(database) = self.database(server, host, run) {
            self.propagation.on_record(database, name);
        }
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

    /// Returns the database that `server` has on `host`, if there is another server to compare it with.
    #[inline]
    fn database<'a>(
        &self,
        server: usize,
        host: HostId,
        run: &Recording<'a>,
    ) -> Option<Database<'a>> {
        if !self.has_partners() || self.instances[server] != Some(host) {
            return None;
        }
        // The server may have stopped since, and its database is then read when it starts.
        let core = run.world.host(host).wins()?.core();
        Some(Database { server, own: core.own, names: &core.names, now: run.now })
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
