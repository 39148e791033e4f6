//! Searches for a small set of changes after which every lookup has its old result.
//!
//! Each round gives every failing pair its next remedy and simulates all remedies together. The
//! search then leaves changes out to show that each is needed. Changes that concern different
//! pairs are left out in the same run, so the number of runs hardly depends on the number of hosts.

use super::alternatives::Alternative;
use super::baseline::{Baseline, Pair, Pairs, baseline, fill_gaps, has_gaps};
use super::changes::{Change, Changes, HostChange};
use super::remedies::{Advisor, Remedy};
use super::rollout::{SETTLED_AFTER, complete, overrides, time_text};
use super::site::guesses_path;
use super::site::{Goal, Site};
use winstorm_base::{SortedMap, SortedSet, sorted_by_key};
use winstorm_language::tables::HostKeys;
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::metrics::impact::Impact;
use winstorm_scenario::{HostProfile, Plan};
use winstorm_wire::{CodePage, Suffix};

/// Runs a plan, and returns its impact or an error message.
pub type Simulate<'a> = dyn FnMut(Plan) -> Result<Impact, String> + 'a;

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
    /// The site under each alternative that was simulated.
    pub sites: Vec<(&'a Alternative, Site)>,
    /// The alternatives under which the final changes were not simulated, each with the error that
    /// prevented it, or `None` if no runs were left.
    pub unchecked: Vec<(&'a Alternative, Option<String>)>,
    /// The number of changes that were not shown to be needed.
    pub unproven: usize,
    pub runs: usize,
}

struct Search<'a, 'b> {
    goal: &'a Goal,
    simulate: &'a mut Simulate<'b>,
    runs: usize,
    runs_max: usize,
    unproven: usize,
    /// The pairs whose baseline comes from a run without the plan.
    late: Vec<Pair>,
}

/// Searches for a fix of the scenario `base`, in which no plan is selected. `original` is the
/// impact of the plan without a fix. The hosts that must keep NetBIOS are added to `goal`.
///
/// The first rounds always run. After that, no further run starts once `runs_max` runs are done.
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
    simulate: &mut Simulate<'_>,
) -> Result<Outcome<'a>, String> {
    let site = Site::new(prepared(base, goal, &[])?);
    let mut variant = Variant { site, baseline: baseline(&original.pairs) };
    if goal.disables_netbios {
        goal.keeps_netbios = netbios_keepers(base, goal, &variant, alternatives);
    }
    let goal = &*goal;
    let mut search = Search { goal, simulate, runs: 0, runs_max, unproven: 0, late: Vec::new() };
    let mut start = search.trial(&variant, Changes::new())?;
    // Some lookups, such as those of a monthly job, first occur after the change.
    if has_gaps(&variant.baseline, &start.pairs) {
        let unchanged = search.pairs(&variant.site, &Changes::new())?;
        search.late = fill_gaps(&mut variant.baseline, &unchanged);
        start.failing = failing(&variant.baseline, &start.pairs);
    }
    let trial = search.repair(&variant, start.clone(), &variant.baseline, false)?;
    // Keep half of the remaining runs for the guesses.
    let reserved =
        if alternatives.is_empty() { 0 } else { runs_max.saturating_sub(search.runs) / 2 };
    search.runs_max -= reserved;
    let mut trial = search.prune(&variant, trial, &start)?;
    search.runs_max = runs_max;
    let mut precautions = Changes::new();
    if original.is_estimated {
        precautions = Advisor::new(&variant.site, goal, &variant.baseline, &[]).precautions();
        precautions.retain(|it| !trial.changes.contains(it) && !conflicts(it, &trial.changes));
    }
    if !precautions.is_empty() {
        let all = Changes::from_iter(trial.changes.iter().chain(&precautions).cloned());
        match search.trial(&variant, all) {
            Ok(next) if next.failing.iter().all(|it| trial.failing.contains(it)) => trial = next,
            _ => precautions.clear(),
        }
    }
    let (for_guess, profiles, uncertain, sites, unchecked, unproven, runs) = Default::default();
    let mut outcome = Outcome {
        variant,
        trial,
        precautions,
        for_guess,
        profiles,
        uncertain,
        sites,
        unchecked,
        unproven,
        runs,
    };
    search.cover_guesses(base, alternatives, &mut outcome);
    Ok(Outcome { unproven: search.unproven, runs: search.runs, ..outcome })
}

/// Returns the pairs for which a program does not get its answer in `baseline`.
fn failing(baseline: &Baseline, pairs: &Pairs) -> SortedSet<Pair> {
    let failing = baseline.iter().filter(|(pair, answers)| {
        pairs.get(*pair).is_some_and(|own| answers.iter().any(|it| it.is_lost_in(own)))
    });
    failing.map(|it| it.0.clone()).collect()
}

/// Loads `base` with `alternative`, and without the parts that only slow the search down.
fn prepared(base: &Plan, goal: &Goal, alternative: &[String]) -> Result<Plan, String> {
    let guesses = guesses_path();
    let omitted = OMITTED.into_iter().chain([guesses.as_str()]);
    let mut all = alternative.to_vec();
    all.extend(omitted.filter_map(|it| base.source.removal_of(it)));
    all.push(format!("impact.since={}", time_text(goal.since)));
    base.with_overrides(&all).map_err(|errors| errors.to_string())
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
    let mut all = SortedMap::new();
    let mut add = |site: &Site, baseline: &Baseline, guess: Option<&String>| {
        let is_old = |id: &str| site.hosts.get(id).is_some_and(|it| it.needs_netbios());
        // An old system may log on to a domain, even if the scenario has no such lookup.
        if site.hosts.values().any(|it| it.needs_netbios()) {
            for id in site.controllers() {
                all.entry(id.to_string()).or_insert_with(|| guess.cloned());
            }
        }
        for ((client, name), answers) in baseline {
            for owner in answers.iter().flat_map(|it| site.owners(*name, &it.addresses)) {
                if is_old(client) || is_old(owner) && name.suffix() == Suffix::SERVER {
                    for id in [client.as_str(), owner] {
                        all.entry(id.to_string()).or_insert_with(|| guess.cloned());
                    }
                }
            }
        }
    };
    add(&likeliest.site, &likeliest.baseline, None);
    for other in alternatives
        .iter()
        .filter(|it| it.overrides.iter().any(|it| it.contains(HostKeys::PROFILE)))
    {
        // `cover` reports an alternative that does not load.
        let Ok(site) = prepared(base, goal, &other.overrides).map(Site::new) else { continue };
        for baseline in [&likeliest.baseline, &other.baseline] {
            add(&site, baseline, Some(&other.description));
        }
    }
    let hosts = &likeliest.site.hosts;
    all.retain(|id, _| hosts.get(id).is_some_and(|it| it.has_netbios && !it.needs_netbios()));
    all
}

impl Search<'_, '_> {
    fn has_runs(&self, count: usize) -> bool {
        self.runs + count <= self.runs_max
    }

    fn trial(
        &mut self,
        Variant { site, baseline }: &Variant,
        changes: Changes,
    ) -> Result<Trial, String> {
        let pairs = self.pairs(site, &complete(site, self.goal, &changes))?;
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
        let mut all = overrides(site, self.goal, changes);
        // Only a lookup after the last step shows that a name is still found.
        all.push(format!("impact.since={}", time_text(self.goal.since + SETTLED_AFTER)));
        let plan = site.plan.with_overrides(&all).map_err(|errors| errors.to_string())?;
        self.runs += 1;
        Ok((self.simulate)(plan)?.pairs)
    }

    /// Adds remedies to the changes of `start` until no failing pair has another one. A pair that
    /// expects a different answer than in `likeliest` gets none, because one fix cannot give both.
    fn repair(
        &mut self,
        variant: &Variant,
        start: Trial,
        likeliest: &Baseline,
        is_limited: bool,
    ) -> Result<Trial, String> {
        let lost = Vec::from_iter(start.failing.iter().cloned());
        let advisor = Advisor::new(&variant.site, self.goal, &variant.baseline, &lost);
        let given = start.changes.clone();
        let is_compatible = |remedy: &Remedy| remedy.iter().all(|it| !conflicts(it, &given));
        // The remedies of each answer that have not failed yet, with the current one last.
        let mut untried: SortedMap<(Pair, usize), Vec<Remedy>> = SortedMap::new();
        let mut trial = start;
        for _ in 0..ROUNDS_MAX {
            let mut has_advanced = false;
            for pair in &trial.failing {
                let answers = variant.baseline[pair].iter().enumerate();
                for (index, answer) in answers.filter(|it| it.1.is_lost_in(&trial.pairs[pair])) {
                    let (key, mut likely) =
                        ((pair.clone(), index), likeliest.get(pair).into_iter().flatten());
                    if let Some(remedies) = untried.get_mut(&key) {
                        has_advanced |= remedies.pop().is_some();
                    } else if !likely.any(|it| it.contradicts(answer)) {
                        let remedies = advisor.remedies(pair, answer).into_iter().rev();
                        untried.insert(key, remedies.filter(is_compatible).collect());
                        has_advanced = true;
                    }
                }
            }
            let current = untried.values().filter_map(|it| it.last()).flatten();
            let changes = Changes::from_iter(given.iter().chain(current).cloned());
            if !has_advanced || is_limited && !self.has_runs(2) {
                break;
            }
            if changes != trial.changes {
                trial = self.trial(variant, changes)?;
            }
        }
        Ok(trial)
    }

    /// Removes the changes of `trial`, other than those of `start`, without which no further pair fails.
    fn prune(
        &mut self,
        variant: &Variant,
        mut trial: Trial,
        start: &Trial,
    ) -> Result<Trial, String> {
        let page = variant.site.plan.code_page;
        let own = trial.changes.iter().filter(|it| !start.changes.contains(*it));
        let mut untested = sorted_by_key(own.map(|it| (reach(it, page), it.clone())), |it| it.0.0);
        while let Some(&((kind, _), _)) = untested.first().filter(|_| self.has_runs(2)) {
            let mut keys = SortedSet::new();
            let batch =
                untested.extract_if(.., |((own, key), _)| *own == kind && keys.insert(key.clone()));
            let mut batch = SortedMap::from_iter(batch.map(|((_, key), change)| (change, key)));
            let without = |batch: &SortedMap<Change, String>| {
                Changes::from_iter(
                    trial.changes.iter().filter(|it| !batch.contains_key(*it)).cloned(),
                )
            };
            let mut next = self.trial_or_reuse(variant, without(&batch), start)?;
            let broken = next.failing.iter().filter(|it| !trial.failing.contains(*it));
            let needed = SortedSet::from_iter(broken.map(|pair| kind.key_of(pair, page)));
            batch.retain(|_, key| !needed.contains(key));
            if batch.is_empty() {
                continue;
            }
            if !needed.is_empty() {
                next = self.trial(variant, without(&batch))?;
            }
            match next.failing.iter().all(|it| trial.failing.contains(it)) {
                true => trial = next,
                false => self.unproven += batch.len(),
            }
        }
        self.unproven += untested.len();
        Ok(trial)
    }

    /// Extends the fix to each of `alternatives`, one at a time.
    fn cover_guesses<'a>(
        &mut self,
        base: &Plan,
        alternatives: &'a [Alternative],
        outcome: &mut Outcome<'a>,
    ) {
        let mut checked = Vec::new();
        for alternative in alternatives {
            let is_concerned = |pair| alternative.concerns(base, &outcome.variant.site, pair);
            if alternative.baseline.is_empty() && !self.late.iter().any(is_concerned) {
                continue;
            }
            match self.has_runs(1).then(|| self.cover(base, alternative, outcome)) {
                Some(Ok((variant, trial))) => checked.push((alternative, variant, trial)),
                other => outcome.unchecked.push((alternative, other.and_then(Result::err))),
            }
        }
        for (alternative, variant, mut trial) in checked {
            // Changes for a later alternative may affect this one.
            let clients = SortedSet::from_iter(variant.baseline.keys().map(|it| &it.0));
            let may_affect = |change: &Change| match change {
                Change::Host(
                    id,
                    HostChange::Lmhosts(..) | HostChange::HostsLine(..) | HostChange::Suffix(_),
                ) => clients.contains(&id),
                _ => true,
            };
            if outcome.trial.changes.iter().any(|it| !trial.changes.contains(it) && may_affect(it))
            {
                let again =
                    self.has_runs(1).then(|| self.trial(&variant, outcome.trial.changes.clone()));
                match again {
                    Some(Ok(again)) => trial = again,
                    other => outcome.unchecked.push((alternative, other.and_then(Result::err))),
                }
            }
            for pair in trial.failing.into_iter().filter(|it| !outcome.trial.failing.contains(it)) {
                outcome.uncertain.entry(pair).or_insert(alternative);
            }
            outcome.sites.push((alternative, variant.site));
        }
    }

    /// Extends the fix to one alternative.
    fn cover<'a>(
        &mut self,
        base: &Plan,
        alternative: &'a Alternative,
        outcome: &mut Outcome<'a>,
    ) -> Result<(Variant, Trial), String> {
        let site = Site::new(prepared(base, self.goal, &alternative.overrides)?);
        let mut variant = Variant { site, baseline: alternative.baseline.clone() };
        let is_concerned = |pair: &Pair| alternative.concerns(base, &outcome.variant.site, pair);
        if self.late.iter().any(is_concerned) {
            let mut unchanged = self.pairs(&variant.site, &Changes::new())?;
            unchanged.retain(|pair, _| is_concerned(pair));
            fill_gaps(&mut variant.baseline, &unchanged);
        }
        let given = outcome.trial.changes.clone();
        let start = self.trial(&variant, given.clone())?;
        let repaired = self.repair(&variant, start.clone(), &outcome.variant.baseline, true)?;
        let unproven = self.unproven;
        let repaired = self.prune(&variant, repaired, &start)?;
        if repaired.changes == given {
            return Ok((variant, repaired));
        }
        // The added changes must do no harm if the guess is right.
        match self.trial(&outcome.variant, repaired.changes.clone())? {
            both if both.failing.iter().all(|it| outcome.trial.failing.contains(it)) => {
                for change in both.changes.iter().filter(|it| !given.contains(*it)) {
                    if !alternative.is_inevitable() {
                        outcome.for_guess.insert(change.clone(), alternative);
                    }
                    if let Change::Host(id, _) = change {
                        outcome.profiles.insert(change.clone(), variant.site.hosts[id].profile);
                    }
                }
                outcome.trial = both;
                Ok((variant, repaired))
            }
            _ => {
                self.unproven = unproven;
                Ok((variant, start))
            }
        }
    }
}

/// Returns whether `change` adds a record for a name that has another one in `changes`.
fn conflicts(change: &Change, changes: &Changes) -> bool {
    let Change::Record { zone, label, data } = change else { return false };
    let mut records = changes.iter().map_while(|it| match it {
        Change::Record { zone, label, data } => Some((zone, label, data)),
        _ => None,
    });
    records.any(|other| (other.0, other.1) == (zone, label) && other.2 != data)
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

/// Returns the reach of `change`, and the key of the pairs that it can affect.
fn reach(change: &Change, page: CodePage) -> (Reach, String) {
    let (kind, host, name) = match change {
        Change::Record { label, .. } => (Reach::OneName, "", label.clone()),
        Change::Host(id, HostChange::Lmhosts(name, _)) => {
            (Reach::OneHostAndName, &**id, name.text_in(page).to_string())
        }
        Change::Host(id, HostChange::HostsLine(name, _)) => {
            (Reach::OneHostAndName, &**id, name.to_string())
        }
        Change::Host(id, change) if *change != HostChange::Exempt => {
            (Reach::OneHost, &**id, String::new())
        }
        _ => (Reach::Everything, "", String::new()),
    };
    (kind, kind.key(host, &name))
}
