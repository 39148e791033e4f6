//! Follows a failure until every record, lease and cache entry from before it has expired.
//!
//! That takes weeks, so three things keep it affordable. Only a failure that [impedes](Impediments) some
//! renewal is followed. The workloads are replaced by sparse ones. And the alternatives of a case share its
//! run if they impede the same renewals. If the run is too long even so, the case gets a caveat.

use super::bench::{Bench, Trial};
use super::harm::with_lookups;
use super::setting::{STAGE_MIN, Setting, next_minute, same_clients};
use super::start::contributions;
use crate::run::RunOptions;
use crate::run::results::lookups::{effect_of, name_text};
use crate::studies::comparison::Outage;
use crate::studies::results::survival::{ColumnKind, RowCaveat, Survival};
use crate::studies::runner::{TrialError, TrialRunner};
use std::ops::Range;
use std::sync::Arc;
use winstorm_base::figures::{abbreviate_list, duration};
use winstorm_base::{ActorId, SimDuration, SimTime, SortedMap, SortedSet, sorted_by_key};
use winstorm_language::document::write_value;
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::metrics::lookups::Harm;
use winstorm_scenario::metrics::{CaveatKind, ClientKind, ClusteredService, HarmKind, RunResult};
use winstorm_scenario::observation::serving::endpoint;
use winstorm_scenario::{Edit, Lifetime, Plan, describe_hosts};
use winstorm_sim::{HostId, World};
use winstorm_wire::NetbiosName;

/// The most events of one run, unless the study is exhaustive. About a million take a second.
const EVENTS_MAX: u64 = 15_000_000;
/// The time from whose events those of the whole run are extrapolated.
const SAMPLE: SimDuration = SimDuration::from_hours(1);
/// The number of times that the programs connect anew.
const RECONNECTIONS: u64 = 32;
/// The least number of lookups of a name that must fail in a row; see [`failures_needed`].
const FAILURES_MIN: usize = 3;
/// The number of runs in one of which random packet loss may pass for a lost name.
const RUNS_PER_FALSE_LOSS: usize = 1_000;

/// The conditions that keep hosts from renewing their records, leases and cache entries.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct Impediments {
    /// The servers that are down.
    down: SortedSet<HostId>,
    /// Each running server with each running client that faults separate from it.
    severed: SortedSet<(HostId, HostId)>,
    /// The nodes that have taken over a service, and renew its names in another way than its former node.
    successors: SortedSet<HostId>,
}

/// The outcome of the long run of a case.
#[derive(Clone)]
pub(super) enum Expiry {
    Watched {
        losses: Vec<Loss>,
        /// The edits that turn the bench's plan into that of the long run, including the failure.
        edits: Vec<Edit>,
        fails_at: SimTime,
        ended: SimTime,
    },
    /// The run was not made, for the reason in this clause.
    NotWatched(String),
}

/// Harm that the long run has, but not the same run without the failure.
#[derive(Clone)]
pub(super) struct Loss {
    column: ColumnKind,
    /// The workload of connections, if the column is one of those.
    workload: Option<String>,
    outage: Outage,
    /// The time at which the harm was first seen.
    from: SimTime,
    hosts: SortedSet<HostId>,
    /// A clause without the time, such as `pc: cannot find FILES<20>`.
    what: String,
}

/// The long run of a bench without a failure.
pub(super) struct LongRun {
    /// The edits that lead from the bench's plan to `plan`.
    edits: Vec<Edit>,
    plan: Arc<Plan>,
    fails_at: SimTime,
    /// Harm that begins after this time may be a passing one that the end of the run has cut short.
    settled: SimTime,
    end: SimTime,
    /// The client, name and start of each lookup that fails.
    failed_lookups: SortedSet<(HostId, NetbiosName, SimTime)>,
    result: RunResult,
}

/// Lookups of one name by one host that have failed in a row.
struct Streak {
    from: SimTime,
    until: SimTime,
    count: usize,
    effect: Harm,
}

impl Impediments {
    /// Returns the servers of the `lifetimes` that are down or out of reach in `world`.
    pub(super) fn find(lifetimes: &[Lifetime], world: &World, now: SimTime) -> Impediments {
        let mut found = Impediments::default();
        for Lifetime { servers, clients, .. } in lifetimes {
            for &server in servers {
                if !world.host(server).is_running() {
                    found.down.insert(server);
                    continue;
                }
                for &client in clients.iter().filter(|&&client| world.host(client).is_running()) {
                    let is_severed = world.adapters(client).any(|(_, subnet, _)| {
                        let adapter = (subnet, ActorId(client.0));
                        world.net.is_severed(adapter, endpoint(server, world), now)
                    });
                    if is_severed {
                        found.severed.insert((server, client));
                    }
                }
            }
        }
        found
    }

    /// Takes into account where the `services` run now. They first ran on the nodes `before`.
    pub(super) fn allow_for(
        &mut self,
        services: &[ClusteredService],
        before: &[Option<HostId>],
        bench: &Bench,
    ) {
        let Bench { plan, setting, .. } = bench;
        for (service, old) in services.iter().zip(before) {
            if let Some((old, new)) = old.zip(service.served_by)
                && setting.lifetimes.iter().any(|own| !(own.renew_alike)(plan, old, new))
            {
                self.successors.insert(new);
            }
        }
        // Without lookups, no host misses the name of an idle node, and weeks of heartbeats are slow.
        let users = plan.users();
        let is_idle = |host: HostId| {
            plan.failover_sets().iter().any(|set| set.hosts.contains(&host))
                && services.iter().all(|service| service.served_by != Some(host))
                && !plan.hosts[host.index()].obtains_address
                && !users.contains(&host)
        };
        if !plan.has_lookups() && setting.clients.iter().all(|judged| judged.service.is_some()) {
            self.severed.retain(|&(_, client)| !is_idle(client));
        }
    }

    /// Returns whether anything is impeded that is not in the `usual` run.
    pub(super) fn exceeds(&self, usual: &Impediments) -> bool {
        self.down.iter().any(|server| !usual.down.contains(server))
            || self.severed.iter().any(|pair| !usual.severed.contains(pair))
            || !self.successors.is_empty()
    }
}

impl LongRun {
    /// Runs `bench` without a failure, or returns a clause that says why that cannot be done.
    pub(super) fn new(
        bench: &Bench,
        is_exhaustive: bool,
        runner: &TrialRunner<'_>,
    ) -> Result<Result<LongRun, String>, TrialError> {
        // A name that was still under way would otherwise pass for one that the failure has taken.
        let fails_at = bench.setting.fails_at + bench.setting.replication_left;
        let lifetime = total_lifetime(&bench.setting);
        // The harm must then last for a while, to be told from random packet loss.
        let margin = (lifetime / 4).max(bench.setting.client_patience * 2);
        let end = next_minute(fails_at + lifetime + margin);
        let edits = sparse_edits(bench, fails_at, end);
        let plan = match bench.plan.varied(&edits) {
            Ok(plan) => Arc::new(plan),
            Err(error) => return Ok(Err(error.to_string())),
        };

        if !is_exhaustive {
            let events_until = |time| {
                let options = RunOptions { until: Some(time), ..RunOptions::default() };
                runner.run("", &plan, options).map(|result| result.events)
            };
            let in_sample = events_until(fails_at + SAMPLE)? - events_until(fails_at)?;
            if in_sample.saturating_mul(end.since(fails_at).nanos() / SAMPLE.nanos()) > EVENTS_MAX {
                return Ok(Err("only --exhaustive makes so long a run".into()));
            }
        }
        let mut result = runner.run("", &plan, with_lookups(true))?;
        let Some(log) = result.charts.activity.lookup_log.take() else {
            return Ok(Err("there are too many lookups to compare".into()));
        };
        let mut failed_lookups = SortedSet::new();
        for entry @ (_, lookup) in &log {
            if effect_of(entry).is_some_and(Harm::is_failure) {
                failed_lookups.insert((lookup.client, lookup.name, lookup.started));
            }
        }
        let settled = fails_at + lifetime + margin / 2;
        Ok(Ok(LongRun { edits, plan, fails_at, settled, end, failed_lookups, result }))
    }

    /// Repeats the run with the edits of a `failure`.
    pub(super) fn with(
        &self,
        failure: &[Edit],
        setting: &Setting,
        runner: &TrialRunner<'_>,
    ) -> Result<Expiry, TrialError> {
        let plan = Arc::new(self.plan.varied(failure)?);
        let result = runner.run("", &plan, with_lookups(true))?;
        let Some(mut losses) = self.lost_names(&result) else {
            return Ok(Expiry::NotWatched("there are too many lookups to compare".into()));
        };
        losses.extend(self.lost_connections(&result, setting));
        losses.extend(self.lost_services(&result));
        let edits = [&self.edits[..], failure].concat();
        Ok(Expiry::Watched { losses, edits, fails_at: self.fails_at, ended: self.end })
    }

    /// Returns the names that hosts lose in `result`, or `None` if it has no log of the lookups.
    fn lost_names(&self, result: &RunResult) -> Option<Vec<Loss>> {
        let mut open: SortedMap<(HostId, NetbiosName), Streak> = SortedMap::new();
        let mut streaks = Vec::new();
        let mut successes = 0;
        for entry @ (ended, lookup) in result.charts.activity.lookup_log.as_deref()? {
            let (client, name, started) = (lookup.client, lookup.name, lookup.started);
            if started < self.fails_at || self.failed_lookups.contains(&(client, name, started)) {
                continue;
            }
            match effect_of(entry) {
                Some(effect @ (Harm::Failed | Harm::WrongAddress)) => {
                    let first = Streak { from: started, until: *ended, count: 0, effect };
                    let streak = open.entry((client, name)).or_insert(first);
                    streak.until = *ended;
                    streak.count += 1;
                }
                None | Some(Harm::Slow) => {
                    successes += 1;
                    if let Some(streak) = open.remove(&(client, name)) {
                        streaks.push((
                            client,
                            name,
                            Outage::of(streak.until.since(streak.from)),
                            streak,
                        ));
                    }
                }
                // A host that is off for the night neither gets a name back nor loses one.
                Some(Harm::OwnerDown | Harm::ClientDown) => {}
            }
        }
        let needed = failures_needed(streaks.len(), successes);
        for ((client, name), streak) in open {
            streaks.push((client, name, Outage::Endless, streak));
        }
        streaks.retain(|(.., streak)| streak.count >= needed);

        let kind_of = |outage: Outage, streak: &Streak| (outage != Outage::Endless, streak.effect);
        let mut by_kind: SortedMap<_, Vec<_>> = SortedMap::new();
        for found @ (_, _, outage, streak) in &streaks {
            by_kind.entry(kind_of(*outage, streak)).or_default().push(found);
        }
        let mut losses = Vec::new();
        for ((has_ended, effect), all) in by_kind {
            let hosts = SortedSet::from_iter(all.iter().map(|(client, ..)| *client));
            let names =
                SortedSet::from_iter(all.iter().map(|(_, name, ..)| name_text(*name, &self.plan)));
            let verb = if effect == Harm::Failed { "cannot find" } else { "wrong address for" };
            let extent = if has_ended { " for a while" } else { "" };
            losses.push(Loss {
                column: ColumnKind::Lookups,
                workload: None,
                outage: all.iter().map(|(_, _, outage, _)| *outage).max()?,
                from: all.iter().map(|(.., streak)| streak.from).min()?,
                what: format!(
                    "{}: {verb} {}{extent}",
                    self.describe(&hosts),
                    abbreviate_list(names)
                ),
                hosts,
            });
        }
        Some(losses)
    }

    /// Returns the programs that can no longer connect at the end of `result`.
    fn lost_connections(&self, result: &RunResult, setting: &Setting) -> Vec<Loss> {
        let reconnects = setting.columns_of(ColumnKind::NewConnections).next().is_some();
        let mut losses = Vec::new();
        for judged in &setting.clients {
            let out_in = |result| {
                same_clients(&judged.kind, result)
                    .map(|kind| self.still_out(kind))
                    .unwrap_or_default()
            };
            let usual = out_in(&self.result);
            let mut out = out_in(result);
            out.retain(|host, from| *from < self.settled && !usual.contains_key(host));
            let Some(&from) = out.values().min() else { continue };
            let hosts = SortedSet::from_iter(out.into_keys());
            let workload = &judged.kind.workload;
            losses.push(Loss {
                column: if reconnects {
                    ColumnKind::NewConnections
                } else {
                    ColumnKind::OpenConnections
                },
                workload: Some(workload.clone()),
                outage: Outage::Endless,
                from,
                what: format!("{}: `{workload}` cannot connect", self.describe(&hosts)),
                hosts,
            });
        }
        losses
    }

    /// Returns the time since which each host of `kind` is out, if it is out at the end.
    fn still_out(&self, kind: &ClientKind) -> SortedMap<HostId, SimTime> {
        let mut latest: SortedMap<HostId, Range<SimTime>> = SortedMap::new();
        for outage in sorted_by_key(kind.counted(), |outage| outage.from) {
            let mut period = outage.from..outage.from + outage.length();
            // Each reconnection restarts the programs, which begins another outage.
            if let Some(earlier) = latest.get(&outage.host)
                && period.start.since(earlier.end) < STAGE_MIN
            {
                period.start = earlier.start;
            }
            latest.insert(outage.host, period);
        }
        latest.retain(|_, period| self.end.since(period.end) < STAGE_MIN);
        latest.into_iter().map(|(host, period)| (host, period.start)).collect()
    }

    /// Returns the other services, such as leases, that are interrupted at the end of `result`.
    fn lost_services(&self, result: &RunResult) -> Vec<Loss> {
        let lasting_in = |result: &RunResult| {
            let mut starts: SortedMap<String, Vec<SimTime>> = SortedMap::new();
            for log in result.measured.harm.iter().filter(|log| log.kind == HarmKind::Interruption)
            {
                for &(from, until) in &log.periods {
                    if until.is_none() && from < self.settled {
                        starts.entry(log.title.clone()).or_default().push(from);
                    }
                }
            }
            starts
        };
        let usual = lasting_in(&self.result);
        let mut losses = Vec::new();
        for (title, starts) in lasting_in(result) {
            let first = starts.iter().copied().filter(|&from| from >= self.fails_at).min();
            if let Some(from) = first
                && starts.len() > usual.get(&title).map_or(0, Vec::len)
            {
                losses.push(Loss {
                    column: ColumnKind::OtherServices,
                    workload: None,
                    outage: Outage::Endless,
                    from,
                    hosts: SortedSet::new(),
                    what: title,
                });
            }
        }
        losses
    }

    fn describe(&self, hosts: &SortedSet<HostId>) -> String {
        describe_hosts(&self.plan, &Vec::from_iter(hosts.iter().copied()))
    }
}

impl Expiry {
    /// Enters in `trial` what its own run has not shown. If that decides the verdict, the row's scenario is
    /// the long run. The `bench_edits` lead from the quiet plan to that of the trial's bench.
    pub(super) fn enter(&self, trial: &mut Trial, bench_edits: &[Edit], setting: &Setting) {
        let outcome = &mut trial.outcome;
        let (losses, edits, fails_at, ended) = match self {
            Expiry::Watched { losses, edits, fails_at, ended } => (losses, edits, *fails_at, ended),
            Expiry::NotWatched(reason) => {
                let lifetime = duration(total_lifetime(setting).as_secs_f64());
                let text = format!(
                    "Names or addresses may be lost when records, leases or caches expire, which can take \
                     {lifetime}. That was not watched: {reason}."
                );
                if outcome.verdict <= Survival::SplitBrain {
                    outcome.caveats.push(RowCaveat { kind: CaveatKind::WorseVerdict, text });
                }
                return;
            }
        };

        let before = outcome.verdict;
        for loss in losses {
            let is_own = |&index: &usize| {
                loss.workload.as_ref().is_none_or(|name| *name == setting.columns[index].name)
            };
            if let Some(index) = setting.columns_of(loss.column).find(is_own) {
                if loss.outage <= outcome.outages[index] {
                    continue;
                }
                outcome.outages[index] = loss.outage;
            }
            let after = duration(loss.from.since(fails_at).as_secs_f64());
            let clause = format!("{}, first seen {after} after the failure", loss.what);
            // The clause about replication stays the first.
            outcome.losses.insert(usize::from(!outcome.replication_gaps.is_empty()), clause);
            if loss.outage == Outage::Endless {
                outcome.verdict = outcome.verdict.max(Survival::without_end_in(loss.column));
                if loss.column == ColumnKind::Lookups {
                    outcome.hosts_without_names += loss.hosts.len() as u64;
                }
            }
        }
        if outcome.verdict > before {
            // The reason is that of the first outage, which has ended.
            outcome.reason = None;
            trial.edits = [bench_edits, edits].concat();
            trial.is_long = true;
            trial.ended_ns = ended.nanos();
        }
    }
}

/// Returns how many lookups must fail in a row to rule out chance, because weeks on a lossy line have many
/// failures. Of the `successes`, `recoveries` have followed a failure, which is the chance of one.
fn failures_needed(recoveries: usize, successes: usize) -> usize {
    let mut needed = 0;
    let mut by_chance = successes * RUNS_PER_FALSE_LOSS;
    while by_chance > 0 {
        by_chance = by_chance * recoveries / (successes + 1);
        needed += 1;
    }
    needed.max(FAILURES_MIN)
}

/// Returns the time after a failure by which all has expired. The lifetimes add up, because a host that
/// loses its lease only then stops refreshing its names, which a cache may keep after that.
fn total_lifetime(setting: &Setting) -> SimDuration {
    setting.lifetimes.iter().fold(SimDuration::ZERO, |sum, lifetime| sum + lifetime.time)
}

/// Returns the edits that make the plan of `bench` last until `end`, with sparse workloads.
fn sparse_edits(bench: &Bench, fails_at: SimTime, end: SimTime) -> Vec<Edit> {
    let length = end.since(fails_at);
    let mut edits =
        vec![Edit::set(ScenarioKeys::DURATION, end.since(SimTime::ZERO).to_exact_string())];
    // In this form no workload is a template, so that each can be changed by its name.
    let workloads = bench.plan.source.get(ScenarioKeys::WORKLOAD);
    edits.extend(workloads.map(|all| Edit::set(ScenarioKeys::WORKLOAD, write_value(all))));
    for thin_out in contributions(&bench.plan).iter().filter_map(|plugin| plugin.sparse_workloads) {
        edits.extend(thin_out(&bench.plan, length));
    }
    if !bench.setting.clients.is_empty() {
        for number in 1..RECONNECTIONS {
            edits.extend(
                bench.reconnections(next_minute(fails_at + length / RECONNECTIONS * number)),
            );
        }
    }
    edits
}
