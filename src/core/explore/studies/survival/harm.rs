//! The harm to lookups, and to services outside clusters. Only what a run without the failure lacks counts.

use super::start::{Remarks, lookups_with};
use crate::run::RunOptions;
use crate::run::results::lookups::{HarmedLookups, Lookups, effect_of};
use crate::studies::comparison::Outage;
use crate::studies::results::survival::{Column, ColumnKind, Outcome};
use crate::studies::runner::{TrialError, TrialRunner};
use crate::studies::servers::workstation_names;
use std::cmp::Reverse;
use std::sync::Arc;
use winstorm_base::figures::{abbreviate_list, grouped, pluralize};
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet, sort_by_key};
use winstorm_language::document::{quoted, quoted_list};
use winstorm_scenario::metrics::lookups::{Harm, NOTICEABLE};
use winstorm_scenario::metrics::{HarmKind, HarmLog, RunResult};
use winstorm_scenario::{Edit, NamesWanted, Plan, describe_hosts};
use winstorm_sim::{HostId, World};

/// A failure is said to slow lookups only if it slows over this many times as many as it speeds up.
const LUCK_FACTOR: usize = 3;
/// The share of failed lookups from which name resolution counts as out even without a failure.
const OUT_PERCENT: usize = 10;
/// The most lookups that are repeated to tell lost names from bad luck.
const REPEATED_MAX: usize = 200;

/// The run without a failure.
pub(super) struct Reference {
    plan: Arc<Plan>,
    result: RunResult,
    workstations: SortedSet<String>,
    /// The other computer names that workloads look up, each with the hosts that have it and are running.
    owners: SortedMap<String, Vec<HostId>>,
}

/// Returns the options of a run that records every lookup, if that `is_wanted`.
pub(super) fn with_lookups<'a>(is_wanted: bool) -> RunOptions<'a> {
    RunOptions { lanes: is_wanted, details: is_wanted, ..RunOptions::default() }
}

impl Reference {
    pub(super) fn run(
        plan: &Arc<Plan>,
        end: SimTime,
        runner: &TrialRunner<'_>,
    ) -> Result<Reference, TrialError> {
        let workstations = workstation_names(plan);
        let facts = plan.workloads.iter().flat_map(|entry| entry.workload.facts.of());
        let names = facts.flat_map(|NamesWanted(names)| names);
        let wanted = SortedSet::from_iter(names.map(|name| name.text_in(plan.code_page)));
        let mut owners: SortedMap<String, Vec<HostId>> = SortedMap::new();
        let mut at_end = |world: &World| {
            for host in plan.host_refs().filter(|&host| world.host(host).is_running()) {
                let name = &plan.hosts[host.index()].computer;
                if wanted.contains(name) && !workstations.contains(name) {
                    owners.entry(name.clone()).or_default().push(host);
                }
            }
        };
        let options =
            RunOptions { until: Some(end), at_end: Some(&mut at_end), ..with_lookups(true) };
        let result = runner.run("", plan, options)?;
        Ok(Reference { plan: plan.clone(), result, workstations, owners })
    }

    /// Returns the wanted names that have no running owner in `world`. They are lost whether or not a lookup
    /// happens to ask for them in time.
    pub(super) fn orphaned_names(&self, world: &World) -> Vec<String> {
        let mut names = Vec::new();
        for (name, hosts) in &self.owners {
            if hosts.iter().all(|&host| !world.host(host).is_running()) {
                names.push(name.clone());
            }
        }
        names
    }

    /// Returns the columns for what can be measured after the time `since`, and warns of the rest.
    pub(super) fn columns(&self, since: SimTime, remarks: &mut Remarks) -> Vec<Column> {
        let log = self.result.charts.activity.lookup_log.as_deref();
        let later = Vec::from_iter(
            log.unwrap_or_default().iter().filter(|(_, lookup)| lookup.started >= since),
        );
        let failed =
            later.iter().filter(|entry| effect_of(entry).is_some_and(Harm::is_failure)).count();
        let all = pluralize(later.len() as u64, "lookup");
        if log.is_none() {
            remarks
                .warnings
                .push("There are too many lookups to compare, so they are left out.".into());
        } else if later.is_empty() && self.plan.has_lookups() {
            remarks
                .warnings
                .push(format!("No name is looked up after {since}, so lookups are left out."));
        } else if failed > 0 {
            if failed * 100 >= later.len() * OUT_PERCENT {
                remarks.already_out.push("lookups".into());
            }
            let failed = grouped(failed as u64);
            remarks
                .warnings
                .push(format!("{failed} of {all} fail even without a failure, and are left out."));
        }

        let mut columns = Vec::new();
        let end = SimTime::ZERO + self.result.sim_time;
        if later.iter().any(|entry| matches!(effect_of(entry), None | Some(Harm::Slow))) {
            let is_estimated = self.plan.workloads.iter().any(|workload| workload.is_estimated);
            let estimated = if is_estimated { ", which are an estimate" } else { "" };
            let description = format!("{all} until {end}{estimated}");
            columns.push(Column { kind: ColumnKind::Lookups, name: "lookups".into(), description });
        }
        let titles = abbreviate_list(other_services(&self.result).map(|service| &service.title));
        if !titles.is_empty() {
            let description = format!("{titles}, until {end}");
            columns.push(Column {
                kind: ColumnKind::OtherServices,
                name: "other".into(),
                description,
            });
        }
        columns
    }

    /// Returns the outage of the lookups in the run `failed` from `since` on, and enters the details in
    /// `outcome`. The failures that no later lookup has ended are added to `lasting`.
    pub(super) fn lookups(
        &self,
        failed: &RunResult,
        since: SimTime,
        outcome: &mut Outcome,
        lasting: &mut Vec<HarmedLookups>,
    ) -> Outage {
        let plan = &*self.plan;
        let Some((before, after)) = Lookups::of(plan, &self.result).zip(Lookups::of(plan, failed))
        else {
            return Outage::NotMeasured;
        };
        // The name of a lost workstation says nothing about the network.
        let mut lost = after.lost_since_where(&before, |name, harm| {
            harm != Some(Harm::OwnerDown)
                || !self.workstations.contains(&name.text_in(plan.code_page))
        });
        // On a lossy line, any change of the traffic slows about as many lookups as it speeds up.
        if slow_lookups(&lost) <= LUCK_FACTOR * slow_lookups(&before.lost_since(&after)) {
            lost.retain(|harmed| harmed.effect != Harm::Slow);
        }
        let mut losses = Vec::new();
        let mut hosts_without_names = SortedSet::new();
        for harmed in lost.into_iter().filter(|harmed| harmed.until > since) {
            let what = match harmed.effect {
                Harm::Failed => "cannot find",
                Harm::WrongAddress => "wrong address for",
                Harm::Slow => "slow to find",
                Harm::OwnerDown => "no running owner of",
                Harm::ClientDown => continue,
            };
            let (outage, extent) = if harmed.effect == Harm::Slow {
                (Outage::None, "")
            } else if harmed.unrecovered > 0 {
                hosts_without_names.extend(harmed.hosts.iter().copied());
                (Outage::Endless, "")
            } else {
                (Outage::of(harmed.until.since(harmed.from.max(since))), " for a while")
            };
            let (who, names) =
                (describe_hosts(plan, &harmed.hosts), abbreviate_list(&harmed.names));
            losses.push((outage, format!("{who}: {what} {names}{extent}")));
            lasting.extend((outage == Outage::Endless).then_some(harmed));
        }
        outcome.hosts_without_names = hosts_without_names.len() as u64;
        enter(losses, outcome)
    }

    /// Like [`Reference::lookups`], for the other services.
    pub(super) fn other_services(
        &self,
        failed: &RunResult,
        since: SimTime,
        outcome: &mut Outcome,
    ) -> Outage {
        let end = SimTime::ZERO + self.result.sim_time;
        let mut losses = Vec::new();
        for service in other_services(failed) {
            let own = Downtime::of(service, since, end);
            let usual = other_services(&self.result).find(|usual| usual.title == service.title);
            let usual = usual.map(|usual| Downtime::of(usual, since, end)).unwrap_or_default();
            let added = own.total.saturating_sub(usual.total).min(own.longest);
            if added >= NOTICEABLE {
                let outage = if own.unfinished > usual.unfinished {
                    Outage::Endless
                } else {
                    Outage::of(added)
                };
                losses.push((outage, service.title.clone()));
            }
        }
        enter(losses, outcome)
    }
}

/// Returns the steps that repeat the `lasting` failures at the time `at`, if chance can explain them.
pub(super) fn repetition(lasting: &[HarmedLookups], at: SimTime, plan: &Plan) -> Option<Vec<Edit>> {
    let pairs: usize = lasting.iter().map(|harmed| harmed.hosts.len() * harmed.names.len()).sum();
    // The log does not tell which kind of program has asked, and another kind may have more luck.
    let is_repeatable =
        lookups_with("by", plan).is_empty() && lasting.iter().all(|own| own.effect.is_failure());
    let mut steps = Vec::new();
    for HarmedLookups { hosts, names, .. } in lasting {
        let hosts = quoted_list(hosts.iter().map(|&host| plan.name_of(host)));
        let keys = |name: &String| format!("lookup = {{ on = {hosts}, name = {} }}", quoted(name));
        steps.extend(names.iter().map(|name| Edit::step(at, &keys(name))));
    }
    (is_repeatable && pairs <= REPEATED_MAX).then_some(steps)
}

fn slow_lookups(all: &[HarmedLookups]) -> usize {
    all.iter().filter(|harmed| harmed.effect == Harm::Slow).map(|harmed| harmed.count).sum()
}

fn other_services(result: &RunResult) -> impl Iterator<Item = &HarmLog> {
    result.measured.harm.iter().filter(|log| log.kind == HarmKind::Interruption)
}

/// Enters the clauses of `losses` in `outcome`, and returns the longest outage.
fn enter(mut losses: Vec<(Outage, String)>, outcome: &mut Outcome) -> Outage {
    sort_by_key(&mut losses, |&(outage, _)| Reverse(outage));
    let longest = losses.first().map_or(Outage::None, |&(outage, _)| outage);
    outcome.losses.extend(losses.into_iter().map(|(_, clause)| clause));
    longest
}

/// The downtime of a service within some period.
#[derive(Default)]
struct Downtime {
    total: SimDuration,
    longest: SimDuration,
    /// The number of interruptions that have not ended.
    unfinished: u64,
}

impl Downtime {
    fn of(service: &HarmLog, since: SimTime, end: SimTime) -> Downtime {
        let mut downtime = Downtime::default();
        for &(from, until) in &service.periods {
            let length = until.unwrap_or(end).min(end).since(from.max(since));
            downtime.total += length;
            downtime.longest = downtime.longest.max(length);
            downtime.unfinished += u64::from(until.is_none());
        }
        downtime
    }
}
