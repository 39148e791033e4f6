//! `run` and `why` charge exactly the faults that plain runs of every subset of the faults show to be needed.
//!
//! The harm of a plain run is computed here from its raw periods and lookups, without the product's code for
//! incidents. Only the time of each incident is taken from the account.

use super::generator::Generator;
use crate::lab::{plan, run_plan, with_blame};
use crate::support::campaign::for_each_scenario;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use winstorm_base::SimTime;
use winstorm_explore::{MetricDiagnosis, RunOptions, TrialRunner};
use winstorm_scenario::metrics::account::Incident;
use winstorm_scenario::metrics::lookups::LookupResult::{Failed, Ghost, Right, Stale, Wrong};
use winstorm_scenario::metrics::{HarmKind, RunResult};

const NETWORKS: u64 = 24;
const SECOND: u64 = 1_000_000_000;
const WHOLE_RUN: Range<SimTime> = SimTime::ZERO..SimTime::MAX;

/// Sets of the labels of faults.
type Sets = BTreeSet<BTreeSet<String>>;

#[test]
fn run_and_why_charge_the_faults_that_plain_runs_show_to_be_needed() {
    let mut problems = Vec::new();
    let mut totals: BTreeMap<&str, u64> = BTreeMap::new();
    for outcomes in for_each_scenario(NETWORKS, check, &mut problems).into_values() {
        for outcome in outcomes {
            *totals.entry(outcome).or_default() += 1;
        }
    }
    println!("{totals:?}");
    assert!(problems.is_empty(), "{problems:#?}");
    for outcome in ["needs no fault", "needs some faults", "needs all faults", "why agrees"] {
        assert!(totals.get(outcome) >= Some(&3), "{totals:?}");
    }
}

/// Checks every incident of the network `number`, and returns a word on each.
fn check(number: u64) -> Vec<&'static str> {
    let mut random = Generator::new(number);
    let network = random.network.clone() + &random.steps();
    let faults = random.faults();
    let plan = plan(&format!("{network}{faults}"));
    let result = with_blame(&plan);
    let mut runs = PlainRuns { network, faults, result: &result, done: BTreeMap::new() };

    let mut outcomes = Vec::new();
    let mut asked = false;
    for incident in &result.account.incidents {
        let context = format!("{incident:?} in\n{}{}", runs.network, runs.faults);
        let Some(expected) = runs.smallest_sets(incident) else {
            outcomes.push("left out: a marker would change which packets are lost");
            continue;
        };
        assert_eq!(sets_of(incident), expected, "{context}");
        let count = result.occurrences_by_fault().len();
        outcomes.push(match expected.first().map(BTreeSet::len) {
            None => "needs no fault",
            Some(1) if expected.len() == count => "needs all faults",
            Some(1) => "needs some faults",
            Some(_) => "needs no single fault",
        });

        // The incidents are in order, so the first one of a metric gave that its worst value.
        if let Some(metric) = incident.metric.as_ref().and_then(|name| result.metric(name))
            && !std::mem::replace(&mut asked, true)
        {
            let diagnosis = MetricDiagnosis::new(&plan, &result, metric).unwrap().unwrap();
            let why = diagnosis.why(&TrialRunner::default()).unwrap().expect(&context);
            let explained = why.incident.expect(&context);
            assert_eq!(Some(sets_of(&explained)), runs.smallest_sets(&explained), "{context}");
            let mut named = why.findings.causes.iter().flat_map(|cause| &cause.fault);
            let blame = explained.blame.as_ref().expect("the sets are known");
            let may_explain = |name: &String| {
                let own = result.faults.iter().find(|own| own.name == *name).expect("a fault");
                blame.needed.is_empty() && blame.helpful.contains(name)
                    || own.from > explained.end()
            };
            assert!(named.all(|name| explained.charges(name) || may_explain(name)), "{context}");
            outcomes.push("why agrees");
        }
    }
    outcomes
}

fn sets_of(incident: &Incident) -> Sets {
    let blame = incident.blame.as_ref().expect("these runs are small");
    blame.needed.iter().map(|set| set.without.iter().cloned().collect()).collect()
}

/// The runs of one network, each from a text that lacks some faults.
struct PlainRuns<'a> {
    network: String,
    faults: String,
    result: &'a RunResult,
    done: BTreeMap<String, RunResult>,
}

impl PlainRuns<'_> {
    /// Applies the definition of a needed fault. Returns `None` if plain runs cannot measure `incident`.
    fn smallest_sets(&mut self, incident: &Incident) -> Option<Sets> {
        let is_time = incident.kind < HarmKind::Failure && !is_of_lookups(incident.kind);
        let is_time =
            is_time && self.result.metric(&incident.title).is_none_or(|own| own.unit == "s");
        let falls = |from: u64, to: u64| {
            let least = if is_time { 5 * SECOND } else { 0 };
            to < from && (to == 0 || 4 * (from - to) > from && from - to > least)
        };
        let none = BTreeSet::new();
        let earlier = self.result.faults.iter().filter(|fault| fault.from <= incident.end());
        let mut labels = Vec::new();
        for label in BTreeSet::from_iter(earlier.map(|fault| fault.name.clone())) {
            let without = self.harm(&BTreeSet::from([label.clone()]), incident, WHOLE_RUN)?;
            if !falls(without, self.harm(&none, incident, WHOLE_RUN)?) {
                labels.push(label);
            }
        }

        let harm = self.harm(&none, incident, incident.window.clone())?;
        assert!(harm.abs_diff(incident.amount.value()) <= 1, "{harm} in {incident:?}");
        let mut sets = Sets::new();
        for mask in 1..1_usize << labels.len() {
            let members = (0..labels.len()).filter(|bit| mask >> bit & 1 == 1);
            let set = BTreeSet::from_iter(members.map(|bit| labels[bit].clone()));
            if falls(harm, self.harm(&set, incident, incident.window.clone())?) {
                sets.insert(set);
            }
        }
        let least = sets.iter().map(BTreeSet::len).min();
        sets.retain(|set| Some(set.len()) == least);
        Some(sets)
    }

    /// Returns the harm like `incident` within `time`, in the run without the faults `removed`.
    fn harm(
        &mut self,
        removed: &BTreeSet<String>,
        incident: &Incident,
        time: Range<SimTime>,
    ) -> Option<u64> {
        let mut text = self.network.clone();
        for entry in self.faults.split("[[fault]]\n").skip(1) {
            // The streams of lossy faults are numbered by occurrence. A stand-in that hits a host which is
            // off keeps those numbers.
            let is_removed =
                removed.iter().any(|label| entry.contains(&format!("label = '{label}'")));
            let is_schedule = |line: &&str| {
                ["label", "at", "lasts", "every"].contains(&line.split(' ').next().unwrap())
            };
            let schedule = Vec::from_iter(entry.lines().filter(is_schedule)).join("\n");
            let stand_in = format!("{schedule}\npause = 'spare'\n");
            text += &format!("[[fault]]\n{}", if is_removed { &stand_in } else { entry });
        }
        let mut name = incident.title.clone();
        let recovery = self.result.measured.recoveries.iter().find(|own| own.metric.name == name);
        // A fault that is gone, or that no longer touches a server, has no figure of its own. One whose last
        // occurrence no longer takes effect is measured from another instant.
        if let Some(own) = recovery
            && let Some(end) = own.fault_end
            && (removed.contains(&own.fault)
                || fault_end(self.run(text.clone()), &name) != Some(end))
        {
            if text.contains("odds") {
                return None;
            }
            // A partition of one nanosecond touches nothing, and is measured from the same instant.
            let at = end.0 - 1;
            text += &format!("[[fault]]\nlabel = 'marker'\nat = '{at}ns'\nlasts = '1ns'\n");
            let others = if self.network.contains("wins-2") { "wins-2" } else { "files" };
            text += &format!("partition = ['wins-1', '{others}']\n");
            name = name.replace(&own.fault, "marker");
        }
        let run = self.run(text);
        // A server that resumes at the marker's instant sends into it.
        let marker = run.faults.iter().find(|fault| fault.name == "marker");
        if marker.and_then(|own| own.packets.as_ref()).is_some_and(|hit| hit.count > 0) {
            return None;
        }
        Some(match incident.kind {
            HarmKind::Figure => run.metric(&name).map_or(0, |metric| {
                (metric.max * if metric.unit == "s" { 1e9 } else { 1.0 }).round() as u64
            }),
            kind if is_of_lookups(kind) => harmed_lookups(run, kind, time),
            _ => outages(run, incident, time),
        })
    }

    fn run(&mut self, text: String) -> &RunResult {
        let options = || RunOptions { lanes: true, details: true, ..RunOptions::default() };
        self.done.entry(text).or_insert_with_key(|text| run_plan(&plan(text), options()))
    }
}

/// Returns the instant from which `run` measures the recovery time `name`.
fn fault_end(run: &RunResult, name: &str) -> Option<SimTime> {
    run.measured.recoveries.iter().find(|own| own.metric.name == name)?.fault_end
}

fn is_of_lookups(kind: HarmKind) -> bool {
    matches!(kind, HarmKind::FailedLookups | HarmKind::StaleAnswers | HarmKind::SlowLookups)
}

fn harmed_lookups(run: &RunResult, kind: HarmKind, time: Range<SimTime>) -> u64 {
    let mut count = 0;
    for (ended, lookup) in run.charts.activity.lookup_log.as_ref().expect("the run is small") {
        let is_harmed = match lookup.result {
            Failed => kind == HarmKind::FailedLookups,
            Stale | Wrong | Ghost => kind == HarmKind::StaleAnswers,
            Right => kind == HarmKind::SlowLookups && ended.0 - lookup.started.0 > SECOND,
            _ => false,
        };
        count += u64::from(is_harmed && time.contains(&lookup.started));
    }
    count
}

/// Adds up the outages that reach into `time`. Of those that overlap, and of interruptions and failovers, the
/// longest counts.
fn outages(run: &RunResult, incident: &Incident, time: Range<SimTime>) -> u64 {
    let logs = run.measured.harm.iter().filter(|log| log.title == incident.title);
    let mut groups: Vec<(Range<SimTime>, u64)> = Vec::new();
    for period @ &(from, until) in logs.flat_map(|log| &log.periods) {
        let (until, length) = (until.unwrap_or(SimTime::MAX), run.length_of(period).0);
        match groups.last_mut() {
            Some((group, longest)) if from < group.end => {
                (group.end, *longest) = (until.max(group.end), length.max(*longest));
            }
            _ => groups.push((from..until, length)),
        }
    }
    groups.retain(|(group, _)| group.start < time.end && time.start < group.end);
    let lengths = groups.into_iter().map(|(_, length)| length);
    match incident.kind {
        HarmKind::Interruption | HarmKind::Failover => lengths.max().unwrap_or(0),
        _ => lengths.sum(),
    }
}
