//! Finds the cause of each row of an impact table.

use super::investigate::decode_names;
use crate::run::RunOptions;
use crate::run::results::affected_lookups::{AffectedLookups, ROWS_MAX};
use crate::run::results::investigation::Investigation;
use crate::studies::runner::{TrialError, TrialRunner};
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedMap, sort_by_key};
use winstorm_scenario::metrics::impact::{Impact, ImpactCause};
use winstorm_scenario::metrics::lookups::Lookup;
use winstorm_scenario::metrics::{Cause, CauseKind, Findings, RunResult};
use winstorm_scenario::{CompletedLookup, GroupRef, Plan};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// Finds the cause of the last affected lookup for each row of the impact analysis of `result`.
///
/// `investigation` comes from [`Investigation::of_impact`], and has observed the run of `result`.
/// If it missed such a lookup, the run is replayed up to that lookup.
///
/// # Errors
///
/// Fails under the same conditions as [`TrialRunner::run`].
pub fn explain_impact(
    plan: &Arc<Plan>,
    result: &mut RunResult,
    investigation: Option<Investigation>,
    runner: &TrialRunner<'_>,
) -> Result<(), TrialError> {
    let (Some(impact), Some(Investigation { affected: Some(affected), of_lookups, .. })) =
        (&mut result.impact, investigation)
    else {
        return Ok(());
    };
    let mut rows = Rows::new(plan, impact);
    let mut findings = SortedMap::new();
    for (number, own) in of_lookups {
        let (lookup, name) = &affected.selected[number];
        if let Some(index) = rows.explained_by(lookup, *name) {
            findings.insert(index, own);
        }
    }

    if let Some(last_missed) = rows.keep_missed(&affected) {
        let select =
            move |ended: &CompletedLookup<'_>| rows.explained_by(&ended.lookup, ended.name);
        let mut replay = Investigation::new(Some(Box::new(select)));
        replay.asks_all = true;
        let options = RunOptions {
            seed: Some(result.seed),
            until: Some((last_missed + SimDuration(1)).min(SimTime::ZERO + result.sim_time)),
            investigation: Some(&mut replay),
            skips_evaluation: true,
            ..RunOptions::default()
        };
        runner.run(&result.scenario, plan, options)?;
        findings.extend(replay.of_lookups);
    }

    for (index, own) in findings {
        let worst = impact.needs[index].worst.as_mut().expect("only harmed needs are selected");
        worst.cause = main_cause(own, plan);
    }
    Ok(())
}

fn main_cause(mut findings: Findings, plan: &Plan) -> Option<ImpactCause> {
    decode_names(&mut findings.causes, plan);
    // An event is usually the planned change itself. The reader wants to know why no other method
    // takes over.
    let first = findings.causes.into_iter().min_by_key(|cause| cause.kind == CauseKind::Event);
    let Cause { code, host, summary, settings, .. } = first?;
    Some(ImpactCause { code: code.into(), host, summary, settings })
}

/// The rows to explain, by the start of their last affected lookup.
struct Rows {
    plan: Arc<Plan>,
    by_start: SortedMap<SimTime, Vec<Row>>,
}

struct Row {
    /// The index in [`Impact::needs`].
    index: usize,
    who: String,
    name: String,
    /// The affected hosts, or none if there are many.
    hosts: Vec<String>,
}

impl Rows {
    fn new(plan: &Arc<Plan>, impact: &Impact) -> Rows {
        let needs = impact.needs.iter().enumerate();
        let mut harmed =
            Vec::from_iter(needs.filter_map(|(n, need)| Some((n, need, need.worst.as_ref()?))));
        sort_by_key(&mut harmed, |(_, need, worst)| (worst.harm, !need.is_of_domain));
        let mut by_start: SortedMap<SimTime, Vec<Row>> = SortedMap::new();
        for (index, need, worst) in harmed.into_iter().take(ROWS_MAX) {
            let who = need.who.clone();
            let name = need.name.clone();
            let hosts = worst.named.clone();
            by_start.entry(SimTime(worst.last_ns)).or_default().push(Row {
                index,
                who,
                name,
                hosts,
            });
        }
        Rows { plan: plan.clone(), by_start }
    }

    /// Returns the index of the row of which `lookup` is the last affected lookup.
    fn explained_by(&self, lookup: &Lookup, name: NetbiosName) -> Option<usize> {
        let rows = self.by_start.get(&lookup.started)?;
        // A lookup without harm is not affected.
        lookup.harm()?;
        let plan = &self.plan;
        let client = HostId(lookup.client);
        let (who, name) = row_key(plan, plan.hosts[client.index()].group, name);
        let row = rows.iter().find(|row| {
            let is_named =
                row.hosts.is_empty() || row.hosts.iter().any(|host| host == plan.name_of(client));
            row.who == who && row.name == name && is_named
        });
        row.map(|row| row.index)
    }

    /// Keeps only the rows whose last affected lookup may not have been investigated. Returns the
    /// time by which all their lookups had completed, or `None` if no row is left.
    fn keep_missed(&mut self, affected: &AffectedLookups) -> Option<SimTime> {
        let mut seen: SortedMap<_, (Option<SimTime>, SimTime)> = SortedMap::new();
        for (&(group, name), row) in &affected.rows {
            let (last_skipped, last_ended) =
                seen.entry(row_key(&self.plan, group, name)).or_default();
            *last_skipped = row.last_skipped.max(*last_skipped);
            *last_ended = row.last_ended.max(*last_ended);
        }

        let mut until = None;
        for (&started, rows) in &mut self.by_start {
            rows.retain(|row| {
                let own = seen.get(&(&*row.who, row.name.clone()));
                let missed = own.filter(|(last_skipped, _)| *last_skipped >= Some(started));
                until = until.max(missed.map(|&(_, last_ended)| last_ended));
                missed.is_some()
            });
        }
        until
    }
}

/// Returns the host entry and the name as a row of the impact table spells them.
fn row_key(plan: &Plan, group: GroupRef, name: NetbiosName) -> (&str, String) {
    let mut name = name.to_string();
    plan.code_page.decode_escapes(&mut name);
    (&plan.groups[group.index()].name, name)
}
