//! Searches for a small set of changes after which every lookup has its old result.
//!
//! Each round gives every failing pair its next remedy and simulates all remedies together. The
//! search then leaves changes out to show that each is needed. Changes that concern different
//! pairs are left out in the same run, so the number of runs hardly depends on the number of hosts.
//!
//! [`search`] repairs and prunes the likeliest variant of the scenario, adds precautions, and then
//! repairs and prunes each alternative in turn. After the first repair, a trial replaces the
//! current one only if it [is no worse](Trial::is_no_worse_than) in the likeliest variant. Work for
//! which no runs are left must be recorded as `unproven` or `unchecked`, on which the verdict
//! rests.

use super::alternatives::Alternative;
use super::baseline::{Baseline, Pair, Pairs, baseline, fill_gaps, has_gaps};
use super::changes::{Change, Changes, HostChange};
use super::handover::{Gap, abandoned, gaps};
use super::remedies::{Advisor, Remedy};
use super::rollout::{complete, needed_under_guess, overrides, time_text};
use super::schedule::Schedule;
use super::site::guesses_path;
use super::site::{Goal, Site};
use winstorm_base::{SortedMap, SortedSet, sorted_by_key};
use winstorm_language::tables::HostKeys;
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::metrics::impact::Impact;
use winstorm_scenario::{HostProfile, Plan};
use winstorm_wire::{CodePage, Suffix};

/// Runs the plans of a search.
pub trait Simulator: Sync {
    /// Runs `plan`, and returns its impact.
    ///
    /// # Errors
    ///
    /// Returns a message if the run fails or is interrupted.
    fn impact(&self, plan: Plan) -> Result<Impact, String>;

    /// Returns the number of plans that can run at once, which is at least 1.
    fn threads(&self) -> usize;

    /// Announces that the impacts of the plans `0..count` will probably be wanted, so that they can
    /// run in parallel. The search itself is sequential, and does not depend on the threads.
    fn prefetch(&self, count: usize, plan: &(dyn Fn(usize) -> Option<Plan> + Sync));
}

/// The maximum number of rounds of remedies. No pair has more than five remedies, but a remedy may
/// cause another pair to fail.
const ROUNDS_MAX: usize = 8;
/// The parts of a scenario that the fixed scenario omits, because they may refer to replaced steps.
pub(super) const OMITTED: [&str; 4] =
    [ScenarioKeys::VARY, ScenarioKeys::SMALL, ScenarioKeys::EXPECT, ScenarioKeys::KB];

/// The scenario under one set of assumptions, with the results that a fix must preserve.
pub(super) struct Variant {
    pub site: Site,
    pub baseline: Baseline,
}

/// The result of simulating a set of changes.
#[derive(Clone)]
pub(super) struct Trial {
    pub changes: Changes,
    pub pairs: Pairs,
    /// The pairs that were looked up and did not get their old result.
    pub failing: SortedSet<Pair>,
}

impl Trial {
    /// Returns `true` if every pair that fails in this trial also fails in `other`.
    fn is_no_worse_than(&self, other: &Trial) -> bool {
        self.failing.iter().all(|pair| other.failing.contains(pair))
    }
}

/// The result of a search.
pub(super) struct Outcome<'a> {
    pub variant: Variant,
    pub trial: Trial,
    /// The records for names that only WINS knows and that no workload looks up.
    pub precautions: Changes,
    /// The changes that only an alternative needs.
    pub for_guess: SortedMap<Change, &'a Alternative>,
    /// The operating system for which each of those changes to a host is meant.
    pub profiles: SortedMap<Change, HostProfile>,
    /// The pairs that fail only under an alternative.
    pub uncertain: SortedMap<Pair, &'a Alternative>,
    /// The pairs that may fail because WINS servers do not replicate.
    pub gaps: SortedMap<Pair, Gap>,
    /// The site under each alternative that was simulated.
    pub sites: Vec<(&'a Alternative, Site)>,
    pub unchecked: Vec<Unchecked<'a>>,
    /// The number of changes that were not shown to be needed.
    pub unproven: usize,
    pub runs: usize,
}

/// An alternative under which the final changes were not simulated.
pub(super) struct Unchecked<'a> {
    pub alternative: &'a Alternative,
    /// The error that prevented the simulation, or `None` if no runs were left.
    pub error: Option<String>,
}

/// An alternative with its latest trial, which may lack the changes for later alternatives.
struct Covered<'a> {
    alternative: &'a Alternative,
    variant: Variant,
    trial: Trial,
}

impl Covered<'_> {
    /// Returns whether the changes that `fix` has gained since the trial may affect its result.
    fn is_outdated(&self, fix: &Changes) -> bool {
        let clients = SortedSet::from_iter(self.variant.baseline.keys().map(|(client, _)| client));
        let may_affect = |change: &Change| match change {
            Change::Host(id, HostChange::Lines(..) | HostChange::Suffix(_)) => {
                clients.contains(&id)
            }
            _ => true,
        };
        let mut added = fix.iter().filter(|change| !self.trial.changes.contains(*change));
        added.any(may_affect)
    }
}

/// Whether a repair ends when the search is short of runs.
#[derive(Copy, Clone, PartialEq)]
enum RunLimit {
    Ignored,
    Enforced,
}

struct Search<'a> {
    goal: &'a Goal,
    simulator: &'a dyn Simulator,
    runs: usize,
    runs_max: usize,
    unproven: usize,
    /// The pairs whose baseline comes from a run without the plan.
    late: Vec<Pair>,
}

/// Searches for a fix of the scenario `base`, in which no plan is selected. `original` is the
/// impact of the plan without a fix. The hosts that must keep NetBIOS are added to `goal`.
///
/// The first rounds always run. After that, no further trial starts once `runs_max` runs are done.
///
/// # Errors
///
/// Fails if the scenario cannot be loaded or simulated with the changes.
pub(super) fn search<'a>(
    base: &Plan,
    goal: &mut Goal,
    original: &Impact,
    alternatives: &'a [Alternative],
    runs_max: usize,
    simulator: &dyn Simulator,
) -> Result<Outcome<'a>, String> {
    let site = Site::new(prepared(base, goal, &[])?);
    let mut variant = Variant { site, baseline: baseline(&original.pairs) };
    if goal.disables_netbios {
        goal.keeps_netbios = netbios_keepers(base, goal, &variant, alternatives);
    }
    let goal = &*goal;
    let mut search = Search { goal, simulator, runs: 0, runs_max, unproven: 0, late: Vec::new() };
    let mut start = search.trial(&variant, Changes::new())?;
    // Some lookups, such as those of a monthly job, first occur after the change.
    if has_gaps(&variant.baseline, &start.pairs) {
        let unchanged = search.pairs(&variant.site, &Changes::new())?;
        search.late = fill_gaps(&mut variant.baseline, &unchanged);
        start.failing = failing(&variant.baseline, &start.pairs);
    }
    let trial = search.repair(&variant, start.clone(), &variant.baseline, RunLimit::Ignored)?;
    // Keep half of the remaining runs for the guesses.
    let reserved =
        if alternatives.is_empty() { 0 } else { runs_max.saturating_sub(search.runs) / 2 };
    search.runs_max -= reserved;
    let mut trial = search.prune(&variant, trial, &start)?;
    search.runs_max = runs_max;
    search.add_untested_remedies(&variant, &original.pairs, &mut trial);
    let precautions = if original.is_estimated {
        search.add_precautions(&variant, &mut trial)
    } else {
        Changes::new()
    };
    let mut outcome = Outcome {
        variant,
        trial,
        precautions,
        for_guess: SortedMap::new(),
        profiles: SortedMap::new(),
        uncertain: SortedMap::new(),
        gaps: SortedMap::new(),
        sites: Vec::new(),
        unchecked: Vec::new(),
        unproven: 0,
        runs: 0,
    };
    let covered = search.cover_guesses(base, alternatives, &mut outcome);
    let fix = &outcome.trial.changes;
    outcome.gaps = search.exposed_gaps(&outcome.variant, fix)?;
    for Covered { alternative, variant, trial } in covered {
        let gaps = search.exposed_gaps(&variant, fix)?;
        for pair in trial.failing.iter().chain(gaps.keys()) {
            if !outcome.trial.failing.contains(pair) && !outcome.gaps.contains_key(pair) {
                outcome.uncertain.entry(pair.clone()).or_insert(alternative);
            }
        }
        outcome.sites.push((alternative, variant.site));
    }
    Ok(Outcome { unproven: search.unproven, runs: search.runs, ..outcome })
}

/// Returns the pairs for which a program does not get its answer in `baseline`.
fn failing(baseline: &Baseline, pairs: &Pairs) -> SortedSet<Pair> {
    let failing = baseline.iter().filter(|(pair, answers)| {
        pairs.get(*pair).is_some_and(|after| answers.iter().any(|answer| answer.is_lost_in(after)))
    });
    failing.map(|(pair, _)| pair.clone()).collect()
}

/// Loads `base` with `alternative`, and without the parts that only slow the search down.
fn prepared(base: &Plan, goal: &Goal, alternative: &[String]) -> Result<Plan, String> {
    let guesses = guesses_path();
    let omitted = OMITTED.into_iter().chain([guesses.as_str()]);
    let mut settings = alternative.to_vec();
    settings.extend(omitted.filter_map(|key| base.source.removal_of(key)));
    settings.push(format!("impact.since={}", time_text(goal.since)));
    base.with_overrides(&settings).map_err(|errors| errors.to_string())
}

/// Returns the value of [`Goal::keeps_netbios`].
///
/// A system before Windows 2000 cannot use port 445, so both ends of its connections need NetBIOS.
/// A simulation of lookups does not show this.
fn netbios_keepers(
    base: &Plan,
    goal: &Goal,
    likeliest: &Variant,
    alternatives: &[Alternative],
) -> SortedMap<String, Option<String>> {
    let mut keepers = SortedMap::new();
    for id in peers_of_old_systems(&likeliest.site, &likeliest.baseline) {
        keepers.insert(id.to_string(), None);
    }
    for other in alternatives {
        if !other.overrides.iter().any(|setting| setting.contains(HostKeys::PROFILE)) {
            continue;
        }
        // `cover` reports an alternative that does not load.
        let Ok(site) = prepared(base, goal, &other.overrides).map(Site::new) else { continue };
        for baseline in [&likeliest.baseline, &other.baseline] {
            for id in peers_of_old_systems(&site, baseline) {
                keepers.entry(id.to_string()).or_insert_with(|| Some(other.description.clone()));
            }
        }
    }
    let hosts = &likeliest.site.hosts;
    keepers.retain(|id, _| {
        hosts.get(id).is_some_and(|host| host.has_netbios && !host.needs_netbios())
    });
    keepers
}

/// Returns the hosts at either end of a connection that involves a system before Windows 2000.
fn peers_of_old_systems<'a>(site: &'a Site, baseline: &'a Baseline) -> SortedSet<&'a str> {
    let is_old = |id: &str| site.hosts.get(id).is_some_and(|host| host.needs_netbios());
    let mut peers = SortedSet::new();
    // An old system may log on to a domain, even if the scenario has no such lookup.
    if site.hosts.values().any(|host| host.needs_netbios()) {
        peers.extend(site.controllers());
    }
    for ((client, name), answers) in baseline {
        for owner in answers.iter().flat_map(|answer| site.owners(*name, &answer.addresses)) {
            let is_old_server = is_old(owner) && name.suffix() == Suffix::SERVER;
            if is_old(client) || is_old_server {
                peers.extend([client.as_str(), owner]);
            }
        }
    }
    peers
}

impl Search<'_> {
    fn has_runs(&self, count: usize) -> bool {
        self.runs + count <= self.runs_max
    }

    fn trial(
        &mut self,
        Variant { site, baseline }: &Variant,
        changes: Changes,
    ) -> Result<Trial, String> {
        let completed = complete(site, self.goal, &changes);
        let mut pairs = self.pairs(site, &completed)?;
        // The run ends long before these records expire, so their names must do without WINS.
        let abandoned = abandoned(site, &completed, baseline);
        if !abandoned.is_empty() {
            let mut without_wins = self.pairs_without_wins(site, completed)?;
            let lost = failing(baseline, &pairs);
            for pair in abandoned.into_iter().filter(|pair| !lost.contains(*pair)) {
                pairs.insert(pair.clone(), without_wins.remove(pair).unwrap_or_default());
            }
        }
        Ok(Trial { failing: failing(baseline, &pairs), changes, pairs })
    }

    /// Like `trial`, but does not simulate the changes of `known` again. The trial counts as a run
    /// either way.
    fn trial_or_reuse(
        &mut self,
        variant: &Variant,
        changes: Changes,
        known: &Trial,
    ) -> Result<Trial, String> {
        if changes != known.changes {
            return self.trial(variant, changes);
        }
        self.runs += 1;
        Ok(known.clone())
    }

    /// Simulates `site` with `changes` in place of the plan.
    fn pairs(&mut self, site: &Site, changes: &Changes) -> Result<Pairs, String> {
        let plan = self.plan(site, changes)?;
        self.runs += 1;
        Ok(self.simulator.impact(plan)?.pairs)
    }

    /// Like `pairs`, but stops every WINS server at the end. This checks the result of another run, and
    /// does not count as one.
    fn pairs_without_wins(&self, site: &Site, mut changes: Changes) -> Result<Pairs, String> {
        let running = site.wins_servers.keys().filter(|id| site.responds(id, self.goal.since));
        changes.extend(running.cloned().map(Change::StopServer));
        Ok(self.simulator.impact(self.plan(site, &changes)?)?.pairs)
    }

    fn plan(&self, site: &Site, changes: &Changes) -> Result<Plan, String> {
        let schedule = Schedule::new(site, changes);
        let mut settings = overrides(site, self.goal, changes, &schedule);
        // Only a lookup after the last step shows that a name is still found.
        let settled = self.goal.since + schedule.settled(site);
        settings.push(format!("impact.since={}", time_text(settled)));
        site.plan.with_overrides(&settings).map_err(|errors| errors.to_string())
    }

    /// Announces the trials of `fix` under the next few of `alternatives`, if the one at `index`
    /// begins a batch of one for each thread. Looking further ahead is wasted if the fix changes.
    fn prefetch(&self, base: &Plan, alternatives: &[&Alternative], index: usize, fix: &Changes) {
        let threads = self.simulator.threads();
        let count =
            threads.min(alternatives.len() - index).min(self.runs_max.saturating_sub(self.runs));
        if count > 1 && index.is_multiple_of(threads) {
            self.simulator.prefetch(count, &|ahead| {
                let settings = &alternatives[index + ahead].overrides;
                let site = Site::new(prepared(base, self.goal, settings).ok()?);
                self.plan(&site, &complete(&site, self.goal, fix)).ok()
            });
        }
    }

    /// Adds remedies to the changes of `start` until no failing pair has another one. A pair that
    /// expects a different answer than in `likeliest` gets none, because one fix cannot give both.
    fn repair(
        &mut self,
        variant: &Variant,
        start: Trial,
        likeliest: &Baseline,
        limit: RunLimit,
    ) -> Result<Trial, String> {
        let lost = Vec::from_iter(start.failing.iter().cloned());
        let advisor = Advisor::new(&variant.site, self.goal, &variant.baseline, &lost);
        let given = start.changes.clone();
        let is_compatible =
            |remedy: &Remedy| remedy.iter().all(|change| !conflicts(change, &given));
        // The remedies of each answer that have not failed yet, with the current one last.
        let mut untried: SortedMap<(Pair, usize), Vec<Remedy>> = SortedMap::new();
        let mut trial = start;
        for _ in 0..ROUNDS_MAX {
            let mut has_advanced = false;
            for pair in &trial.failing {
                for (index, answer) in variant.baseline[pair].iter().enumerate() {
                    if !answer.is_lost_in(&trial.pairs[pair]) {
                        continue;
                    }
                    let key = (pair.clone(), index);
                    let likely_answers = likeliest.get(pair).map_or(&[][..], Vec::as_slice);
                    if let Some(remedies) = untried.get_mut(&key) {
                        has_advanced |= remedies.pop().is_some();
                    } else if !likely_answers.iter().any(|likely| likely.contradicts(answer)) {
                        let remedies = advisor.remedies(pair, answer).into_iter().rev();
                        untried.insert(key, remedies.filter(is_compatible).collect());
                        has_advanced = true;
                    }
                }
            }
            let current = untried.values().filter_map(|remedies| remedies.last()).flatten();
            let changes = Changes::from_iter(given.iter().chain(current).cloned());
            // One run is for this round, and one for the check in the likeliest variant.
            let is_out_of_runs = limit == RunLimit::Enforced && !self.has_runs(2);
            if !has_advanced || is_out_of_runs {
                break;
            }
            if changes != trial.changes {
                trial = self.trial(variant, changes)?;
            }
        }
        Ok(trial)
    }

    /// Removes the changes of `trial`, other than those of `start`, without which no further pair
    /// fails.
    fn prune(
        &mut self,
        variant: &Variant,
        mut trial: Trial,
        start: &Trial,
    ) -> Result<Trial, String> {
        let page = variant.site.plan.code_page;
        let added = trial.changes.iter().filter(|change| !start.changes.contains(*change));
        let candidates = added.map(Candidate::new);
        let mut untested = sorted_by_key(candidates, |candidate| candidate.reach);
        // A batch takes up to two runs: one without all of its changes, and one without those that
        // appear to be unnecessary.
        while !untested.is_empty() && self.has_runs(2) {
            let reach = untested[0].reach;
            let mut batch = take_batch(&mut untested, reach);
            let without = |batch: &SortedMap<Change, String>| {
                Changes::from_iter(
                    trial.changes.iter().filter(|change| !batch.contains_key(*change)).cloned(),
                )
            };
            let mut next = self.trial_or_reuse(variant, without(&batch), start)?;
            let broken = next.failing.iter().filter(|pair| !trial.failing.contains(*pair));
            let needed = SortedSet::from_iter(broken.map(|pair| reach.key_of(pair, page)));
            batch.retain(|_, key| !needed.contains(key));
            if batch.is_empty() {
                continue;
            }
            if !needed.is_empty() {
                next = self.trial(variant, without(&batch))?;
            }
            if next.is_no_worse_than(&trial) {
                trial = next;
            } else {
                self.unproven += batch.len();
            }
        }
        self.unproven += untested.len();
        Ok(trial)
    }

    /// Adds the first remedy of each pair that fails in `original`, the plan without a fix, but that
    /// is not looked up after the last step. No trial can show that such a pair needs its remedy.
    fn add_untested_remedies(&mut self, variant: &Variant, original: &Pairs, trial: &mut Trial) {
        let mut lost = Vec::from_iter(failing(&variant.baseline, original));
        lost.retain(|pair| trial.pairs.get(pair).is_none_or(|outcome| outcome.after.is_none()));
        if lost.is_empty() {
            return;
        }
        let advisor = Advisor::new(&variant.site, self.goal, &variant.baseline, &lost);
        let mut changes = trial.changes.clone();
        for pair in &lost {
            for answer in &variant.baseline[pair] {
                let mut remedies = advisor.remedies(pair, answer);
                remedies.retain(|remedy| remedy.iter().all(|change| !conflicts(change, &changes)));
                if answer.is_lost_in(&original[pair]) {
                    changes.extend(remedies.into_iter().next().unwrap_or_default());
                }
            }
        }
        if changes != trial.changes
            && let Ok(next) = self.trial(variant, changes)
            && next.is_no_worse_than(trial)
        {
            *trial = next;
        }
    }

    /// Adds [`Outcome::precautions`] to `trial` and returns them. Adds none if they cannot be
    /// simulated or make a further pair fail.
    fn add_precautions(&mut self, variant: &Variant, trial: &mut Trial) -> Changes {
        let advisor = Advisor::new(&variant.site, self.goal, &variant.baseline, &[]);
        let mut precautions = advisor.precautions();
        let fix = &trial.changes;
        precautions.retain(|change| !fix.contains(change) && !conflicts(change, fix));
        if !precautions.is_empty() {
            let extended = Changes::from_iter(fix.iter().chain(&precautions).cloned());
            match self.trial(variant, extended) {
                Ok(next) if next.is_no_worse_than(trial) => *trial = next,
                _ => precautions.clear(),
            }
        }
        precautions
    }

    /// Returns the [`gaps`] of `fix`, other than those of pairs that a run without any WINS server
    /// resolves.
    fn exposed_gaps(
        &self,
        Variant { site, baseline }: &Variant,
        fix: &Changes,
    ) -> Result<SortedMap<Pair, Gap>, String> {
        let changes = complete(site, self.goal, fix);
        let mut gaps = gaps(site, &changes, baseline);
        if gaps.is_empty() {
            return Ok(gaps);
        }
        let without_wins = self.pairs_without_wins(site, changes)?;
        gaps.retain(|pair, _| {
            let Some(outcome) = without_wins.get(pair) else { return true };
            let mut answers = baseline[pair].iter();
            answers.any(|answer| answer.result_in(outcome).is_none() || answer.is_lost_in(outcome))
        });
        Ok(gaps)
    }

    /// Extends the fix to each of `alternatives`, one at a time. Returns those that were simulated.
    fn cover_guesses<'a>(
        &mut self,
        base: &Plan,
        alternatives: &'a [Alternative],
        outcome: &mut Outcome<'a>,
    ) -> Vec<Covered<'a>> {
        let relevant = Vec::from_iter(alternatives.iter().filter(|alternative| {
            let is_concerned = |pair| alternative.concerns(base, &outcome.variant.site, pair);
            !alternative.baseline.is_empty() || self.late.iter().any(is_concerned)
        }));
        let mut checked = Vec::new();
        for (index, &alternative) in relevant.iter().enumerate() {
            self.prefetch(base, &relevant, index, &outcome.trial.changes);
            if !self.has_runs(1) {
                outcome.unchecked.push(Unchecked { alternative, error: None });
                continue;
            }
            match self.cover(base, alternative, outcome) {
                Ok(covered) => checked.push(covered),
                Err(error) => outcome.unchecked.push(Unchecked { alternative, error: Some(error) }),
            }
        }

        let fix = &outcome.trial.changes;
        let outdated =
            Vec::from_iter(checked.iter_mut().filter(|covered| covered.is_outdated(fix)));
        let upcoming = Vec::from_iter(outdated.iter().map(|covered| covered.alternative));
        for (index, covered) in outdated.into_iter().enumerate() {
            self.prefetch(base, &upcoming, index, fix);
            if let Err(unchecked) = self.recheck(covered, fix) {
                outcome.unchecked.push(unchecked);
            }
        }
        checked
    }

    /// Repeats the trial of `covered` with the final `fix`.
    fn recheck<'a>(
        &mut self,
        covered: &mut Covered<'a>,
        fix: &Changes,
    ) -> Result<(), Unchecked<'a>> {
        let alternative = covered.alternative;
        let variant = &covered.variant;
        if !self.has_runs(1) {
            return Err(Unchecked { alternative, error: None });
        }
        let repeated = self.trial(variant, fix.clone());
        covered.trial = repeated.map_err(|error| Unchecked { alternative, error: Some(error) })?;
        Ok(())
    }

    /// Extends the fix to one alternative.
    fn cover<'a>(
        &mut self,
        base: &Plan,
        alternative: &'a Alternative,
        outcome: &mut Outcome<'a>,
    ) -> Result<Covered<'a>, String> {
        let site = Site::new(prepared(base, self.goal, &alternative.overrides)?);
        let mut variant = Variant { site, baseline: alternative.baseline.clone() };
        let is_concerned = |pair: &Pair| alternative.concerns(base, &outcome.variant.site, pair);
        if self.late.iter().any(is_concerned) {
            let mut unchanged = self.pairs(&variant.site, &Changes::new())?;
            unchanged.retain(|pair, _| is_concerned(pair));
            fill_gaps(&mut variant.baseline, &unchanged);
        }
        let given = outcome.trial.changes.clone();
        // The trials of this variant make these changes in any case, so the checklist must have them.
        let needed = needed_under_guess(&outcome.variant.site, &variant.site, self.goal, &given);
        let start = self.trial(&variant, given.iter().chain(&needed).cloned().collect())?;
        let repaired =
            self.repair(&variant, start.clone(), &outcome.variant.baseline, RunLimit::Enforced)?;
        let unproven = self.unproven;
        let repaired = self.prune(&variant, repaired, &start)?;
        if repaired.changes == given {
            return Ok(Covered { alternative, variant, trial: repaired });
        }
        // The added changes must do no harm if the guess is right.
        let likeliest = self.trial(&outcome.variant, repaired.changes.clone())?;
        if !likeliest.is_no_worse_than(&outcome.trial) {
            // The added changes are dropped, so they no longer count as unproven.
            self.unproven = unproven;
            if !needed.is_empty() {
                return Err("it needs steps that do harm if the guess is right".into());
            }
            return Ok(Covered { alternative, variant, trial: start });
        }
        for change in likeliest.changes.iter().filter(|change| !given.contains(*change)) {
            if !alternative.is_inevitable() {
                outcome.for_guess.insert(change.clone(), alternative);
            }
            if let Change::Host(id, _) = change {
                outcome.profiles.insert(change.clone(), variant.site.hosts[id].profile);
            }
        }
        outcome.trial = likeliest;
        Ok(Covered { alternative, variant, trial: repaired })
    }
}

/// Returns whether `change` adds a record for a name that has another one in `changes`.
fn conflicts(change: &Change, changes: &Changes) -> bool {
    let Change::Record { zone, label, data } = change else { return false };
    for other in changes {
        // Records sort before all other changes.
        let Change::Record { zone: other_zone, label: other_label, data: other_data } = other
        else {
            break;
        };
        if other_zone == zone && other_label == label && other_data != data {
            return true;
        }
    }
    false
}

/// The pairs that a kind of change can affect. Local changes come first, so that they are left out
/// before the central changes that might replace them.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    OneHostAndName,
    OneHost,
    OneName,
    Everything,
}

impl Reach {
    fn key(self, host: &str, name: &str) -> String {
        // An alias with an underscore and its target belong together.
        let name = name.to_lowercase().replace('_', "-");
        match self {
            Reach::OneHostAndName => format!("{host} {name}"),
            Reach::OneHost => host.into(),
            Reach::OneName => name.trim_matches('-').into(),
            Reach::Everything => String::new(),
        }
    }

    fn key_of(self, (host, name): &Pair, page: CodePage) -> String {
        self.key(host, &name.text_in(page))
    }
}

/// A change that has not been shown to be needed yet.
struct Candidate {
    change: Change,
    reach: Reach,
    /// The [`Reach::key`] of the pairs that the change can affect.
    key: String,
}

impl Candidate {
    fn new(change: &Change) -> Candidate {
        let (reach, host, name) = match change {
            Change::Record { label, .. } => (Reach::OneName, "", label.as_str()),
            Change::Host(id, HostChange::Lines(_, name, _)) => {
                (Reach::OneHostAndName, &**id, name.as_str())
            }
            Change::Host(id, change) if *change != HostChange::Exempt => {
                (Reach::OneHost, &**id, "")
            }
            _ => (Reach::Everything, "", ""),
        };
        Candidate { change: change.clone(), reach, key: reach.key(host, name) }
    }
}

/// Removes candidates of `reach` from `untested`, and returns their changes with their keys.
///
/// The keys all differ, so that a pair that fails without the batch points to one change.
fn take_batch(untested: &mut Vec<Candidate>, reach: Reach) -> SortedMap<Change, String> {
    let mut keys = SortedSet::new();
    untested
        .extract_if(.., |candidate| candidate.reach == reach && keys.insert(candidate.key.clone()))
        .map(|candidate| (candidate.change, candidate.key))
        .collect()
}
