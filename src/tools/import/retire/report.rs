//! A fix, and its presentation as a summary, a Markdown checklist and JSON.
//!
//! [`Fix::search`] runs the search, simulates the fixed scenario once more, and keeps the results
//! as data, which the other methods only format. A pair of host and name counts as fixed only if
//! both the search's final trial and that last run show it. The serialized fields of the types in
//! this file are the JSON output of `winstorm retire`.

use super::alternatives::{Alternative, guesses_override};
use super::baseline::{Answer, Pair, Pairs, overlap};
use super::blind_spots::blind_spots;
use super::changes::{Change, Changes, HostChange, touched};
use super::checklist::{Note, Step, steps};
use super::commands::{Script, Shell, join};
use super::handover::Gap;
use super::principals;
use super::rollout::{complete, overrides, time_text};
use super::schedule::{Phase, Schedule};
use super::search::{OMITTED, Outcome, Simulator, Unchecked, search};
use super::site::{Goal, Host};
use serde::Serialize;
use serde_json::{Value, json};
use std::net::Ipv4Addr;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::text::{hanging, one_line};
use winstorm_base::{SortedMap, SortedSet, unique_in_order};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::impact::{Impact, ImpactKind, PairOutcome};

/// The maximum number of steps or unfixed names in the summary. The checklist has all of them.
const SUMMARY_ITEMS_MAX: usize = 20;
/// The maximum number of warnings per step in the summary.
const SUMMARY_WARNINGS_MAX: usize = 3;
/// The guess under which a record for a name that no workload looks up is unnecessary.
const UNUSED_NAMES: &str = "that no client needs these names (to settle it: a packet capture)";
const NO_AUTHENTICATION: &str = "Authentication was not simulated.";

/// The changes that make a retirement plan safe, as far as the search found them.
#[derive(Debug, Serialize)]
pub struct Fix {
    /// Whether every lookup that worked before had the same result in the final simulation and under
    /// every alternative, and nothing limits that result.
    pub is_verified: bool,
    /// The limits of the simulation, such as guessed lookups and unread input.
    limits: Vec<Limit>,
    /// The number of records, scopes and hosts that are changed to preserve lookups.
    changes: usize,
    /// Whether each of the changes was shown to be needed.
    is_irredundant: bool,
    runs: usize,
    steps: Vec<Step>,
    remaining: Vec<Remaining>,
    /// The pairs of WINS servers that must be made partners before the checklist is followed.
    unreplicated: Vec<Gap>,
    /// The guesses with an alternative for which no runs were left.
    unchecked_guesses: Vec<String>,
    /// Descriptions of the servers and hosts that keep WINS or NetBIOS.
    exceptions: Vec<String>,
    #[serde(skip)]
    verified_pairs: usize,
    /// The number, counted from 1, of the step that has the note on authentication. Without such a
    /// step, the verdict has the note.
    #[serde(skip)]
    principals_step: Option<usize>,
    #[serde(skip)]
    pairs: Vec<PairRow>,
    #[serde(skip)]
    caveats: Vec<String>,
    /// The addresses or files of the hosts whose names an import may have invented.
    #[serde(skip)]
    identifications: SortedMap<String, String>,
    /// The overrides that turn the scenario into the one that was verified.
    #[serde(skip)]
    pub overrides: Vec<String>,
}

/// A sentence that says what keeps the simulation from covering the real network.
#[derive(Debug, Serialize)]
#[serde(untagged)]
enum Limit {
    /// Input that was not read, which the report of the impact lists too.
    Unread(String),
    Other(String),
}

/// A name that is not known to work for some hosts after the checklist.
#[derive(Debug, Serialize)]
struct Remaining {
    name: String,
    hosts: Vec<String>,
    reason: Reason,
}

/// Why a name is not known to work. The order matters: the most serious reason comes first.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Reason {
    NotFound,
    Elsewhere,
    /// The lookup fails for a while during the steps.
    Interrupted,
    /// The lookup can fail because the client and the owner use WINS servers that do not replicate.
    Unreplicated,
    /// No lookup after the last step shows whether the name resolves.
    Untested,
    /// The lookup fails if this guess is wrong.
    Guess(String),
}

impl Reason {
    /// Returns the most serious reason against a pair that must preserve `answers`. `tried` is from
    /// the search's final trial, and `rerun` from the fixed scenario.
    fn of_pair(answers: &[Answer], tried: &PairOutcome, rerun: &PairOutcome) -> Option<Reason> {
        let reasons = answers.iter().filter_map(|answer| Reason::against(answer, tried));
        let most_serious = reasons.chain(Reason::of(rerun.harm)).min();
        let is_untested = !answers.is_empty() && !rerun.is_judged;
        most_serious.or(is_untested.then_some(Reason::Untested))
    }

    /// Returns the reason for which `effect` prevents verification, if it does.
    fn of(effect: Option<ImpactKind>) -> Option<Reason> {
        match effect? {
            ImpactKind::NotFound => Some(Reason::NotFound),
            ImpactKind::Elsewhere => Some(Reason::Elsewhere),
            ImpactKind::Interrupted => Some(Reason::Interrupted),
            ImpactKind::NotAsked => Some(Reason::Untested),
            _ => None,
        }
    }

    /// Returns the reason for which `outcome` does not show that `answer` is preserved, if any.
    fn against(answer: &Answer, outcome: &PairOutcome) -> Option<Reason> {
        match answer.result_in(outcome) {
            None => Some(Reason::Untested),
            Some(_) if !answer.is_lost_in(outcome) => None,
            Some(after) if after.is_empty() || overlap(after, &answer.addresses) => {
                Some(Reason::NotFound)
            }
            Some(_) => Some(Reason::Elsewhere),
        }
    }
}

/// The output for which a verdict is worded.
#[derive(Copy, Clone, PartialEq)]
enum Detail {
    /// Lists of names, hosts and unread input are abbreviated.
    Summary,
    Checklist,
}

/// The results of one host's lookups of one name, as the JSON document lists them.
#[derive(Debug, Serialize)]
struct PairRow {
    host: String,
    name: String,
    before: Vec<Ipv4Addr>,
    /// The result of the plan without the fix.
    after: Option<Vec<Ipv4Addr>>,
    effect: Option<ImpactKind>,
    /// Whether the effect depends on a guess.
    is_uncertain: bool,
    after_fix: Option<Vec<Ipv4Addr>>,
    /// Whether the pair worked before, and has the same result after the checklist under every
    /// alternative that concerns it.
    is_fixed: bool,
}

impl Fix {
    /// Returns `true` if `plan` stops a WINS server or disables NetBIOS or LLMNR, and has
    /// `impact.since`.
    pub fn applies_to(plan: &Plan) -> bool {
        Goal::of(plan).is_some()
    }

    /// Searches for the fix of `plan`, which had `impact`. `base` is the same scenario without a
    /// selected plan. `runs_max` limits the runs that minimize the fix and check it against
    /// `alternatives`.
    ///
    /// # Errors
    ///
    /// Returns a message if no fix [applies to](Fix::applies_to) the plan, or if the scenario cannot
    /// be loaded or simulated with the changes.
    pub fn search(
        base: &Plan,
        plan: &Plan,
        impact: &Impact,
        alternatives: &[Alternative],
        runs_max: usize,
        simulator: &dyn Simulator,
    ) -> Result<Fix, String> {
        let mut goal = Goal::of(plan).ok_or("the plan switches nothing off")?;
        let outcome = search(base, &mut goal, impact, alternatives, runs_max, simulator)?;
        let site = &outcome.variant.site;
        let fix = &outcome.trial.changes;
        let completed = complete(site, &goal, fix);
        let mut schedule = Schedule::new(site, &completed);
        for (_, other) in &outcome.sites {
            schedule.cover(other, &complete(other, &goal, fix));
        }
        let mut settings =
            Vec::from_iter(OMITTED.iter().filter_map(|key| base.source.removal_of(key)));
        settings.extend(overrides(site, &goal, &completed, &schedule));
        settings.push(format!("impact.since={}", time_text(goal.since)));
        settings.extend(guesses_override(base, site, &outcome.sites, &completed));
        // The verdict must agree with a run of the fixed scenario, which is not one of the trials.
        let fixed = simulator
            .impact(base.with_overrides(&settings).map_err(|errors| errors.to_string())?)?;
        let (pairs, remaining) = outcomes(&outcome, &impact.pairs, &fixed);
        let mut limits = limits(impact);
        limits
            .extend(blind_spots(&outcome.variant, &goal, &completed).into_iter().map(Limit::Other));
        let mut unchecked_guesses = Vec::new();
        for Unchecked { alternative, error } in &outcome.unchecked {
            let guess = &alternative.description;
            if let Some(error) = error {
                let error = error.lines().next().unwrap_or_default();
                limits.push(Limit::Other(format!(
                    "The fix cannot be simulated against this guess: {guess}: {error}."
                )));
            } else {
                unchecked_guesses.push(guess.clone());
            }
        }
        let unreplicated = unique_in_order(outcome.gaps.values().cloned());
        let mut steps = checklist(&outcome, &goal, &completed, &schedule);
        if let Some(first_move) = steps.iter_mut().find(|step| step.phase >= Phase::WinsServers) {
            first_move.notes.extend(unreplicated.iter().map(|[one, other]| {
                Note::Warning(format!(
                    "Names can be lost from this step on, unless {one} and {other} replicate in \
                     both directions."
                ))
            }));
        }
        let mut principals_step = None;
        if let Some(advice) = principals::advice(site, &completed)
            && let Some(index) = steps.iter().position(|step| step.phase == Phase::Records)
        {
            steps[index].notes.insert(0, Note::Remark(format!("{NO_AUTHENTICATION} {advice}")));
            principals_step = Some(index + 1);
        }
        let verified_pairs = pairs.iter().filter(|row| row.is_fixed).count();
        Ok(Fix {
            is_verified: verified_pairs > 0
                && remaining.is_empty()
                && limits.is_empty()
                && outcome.unchecked.is_empty(),
            limits,
            changes: touched(fix.iter().filter(|change| !outcome.precautions.contains(*change))),
            is_irredundant: outcome.unproven == 0,
            runs: outcome.runs,
            steps,
            unreplicated,
            unchecked_guesses: unique_in_order(unchecked_guesses.into_iter()),
            exceptions: exceptions(&outcome, &goal),
            identifications: site
                .hosts
                .keys()
                .filter_map(|id| Some((id.clone(), site.identification(id)?)))
                .collect(),
            caveats: impact.caveats.clone(),
            overrides: settings,
            remaining,
            verified_pairs,
            principals_step,
            pairs,
        })
    }

    /// Returns `true` if a lookup is known to fail during or after the checklist.
    pub fn leaves_failures(&self) -> bool {
        self.remaining.iter().any(|name| name.reason <= Reason::Unreplicated)
    }

    /// Returns the JSON document of `winstorm retire`, with the rows of the impact in `findings`.
    pub fn json(&self, plan: Option<&str>, findings: &Value) -> Value {
        json!({
            "plan": plan,
            "findings": findings,
            "caveats": self.caveats,
            "pairs": self.pairs,
            "fix": self,
        })
    }

    /// Returns the steps and the verdict for a terminal that is `width` columns wide.
    pub fn summary(&self, width: usize) -> String {
        let mut text = String::from("the fix (experimental)\n");
        for (number, step) in (1..).zip(&self.steps).take(SUMMARY_ITEMS_MAX) {
            let mut line = step.title.clone();
            if !step.hosts.is_empty() {
                line += &format!(", on {}", abbreviate_list(&step.hosts));
            }
            if let Some(guess) = &step.guess {
                line += &format!(". Needed only if this guess is wrong: {guess}");
            }
            text += &format!("{number:4}. {}\n", hanging(&one_line(&line), 6, width));
            let warnings = step.notes.iter().filter(|note| matches!(note, Note::Warning(_)));
            for warning in warnings.take(SUMMARY_WARNINGS_MAX) {
                text += &format!("      {}\n", hanging(&warning.to_string(), 6, width));
            }
        }
        let omitted = self.steps.len().saturating_sub(SUMMARY_ITEMS_MAX);
        if omitted > 0 {
            text += &format!("      and {omitted} more\n");
        }
        text.push('\n');
        for line in self.verdict(Detail::Summary) {
            text += &format!("  {}\n", hanging(&one_line(&line), 4, width));
        }
        text
    }

    /// Returns the checklist as Markdown.
    pub fn markdown(&self) -> String {
        let mut text = String::from(
            "# Checklist\n\nThis checklist is experimental, and winstorm has applied nothing. Read each \
             command before you run it, and follow the steps in order. Finish each step on all its hosts, \
             including any restart, before you begin the next one or a wait. Hosts are named as in the \
             scenario. An undo command restores the scenario's value, so note the current settings first. \
             To repeat the simulation, run `winstorm run fixed.toml` in this folder. It has one seed, and \
             shortens long leases and DNS times to live, together with the waits for them. Restarts and \
             moves of computers are tested only as far as that run has them.\n\n",
        );
        let caveats = self.caveats.iter().map(|caveat| format!("Warning: {caveat}"));
        for line in self.verdict(Detail::Checklist).into_iter().chain(caveats) {
            text += &format!("- {}\n", markdown_text(&line));
        }
        for (number, step) in (1..).zip(&self.steps) {
            text += &format!("\n## {number}. {}\n", markdown_text(&step.title));
            let names = step.hosts.iter().map(|id| match self.identifications.get(id) {
                Some(identification) => format!("{id} ({identification})"),
                None => id.clone(),
            });
            let hosts = (!step.hosts.is_empty()).then(|| format!("On {}.", join(names, ", ")));
            let guess = step
                .guess
                .iter()
                .map(|guess| format!("Needed only if this guess is wrong: {guess}."));
            let notes = step.notes.iter().map(Note::to_string);
            for paragraph in hosts.into_iter().chain(guess).chain(notes) {
                text += &format!("\n{}\n", markdown_text(&paragraph));
            }
            text += &markdown_script(&step.script);
            for (program, script) in &step.variants {
                text += &format!("\n### If the server runs {program}\n{}", markdown_script(script));
            }
        }
        text
    }

    /// Returns the first sentence of the verdict.
    fn headline(&self) -> String {
        let pairs = pluralize(self.verified_pairs as u64, "pair");
        let resolve = if self.verified_pairs == 1 { "resolves" } else { "resolve" };
        let kept = format!("{pairs} of host and name {resolve} to the same address as before");
        if self.is_verified {
            format!("Name lookups pass in simulation: after these steps, {kept}.")
        } else if self.pairs.iter().all(|row| row.before.is_empty()) {
            "NOT VERIFIED: no lookup worked before the change.".into()
        } else if self.remaining.first().is_some_and(|name| name.reason == Reason::Unreplicated) {
            "NOT VERIFIED: names can be lost between or after these steps.".into()
        } else if self.remaining.iter().any(|name| name.reason <= Reason::Untested) {
            format!("NOT VERIFIED: after these steps, only {kept}.")
        } else {
            format!("INCONCLUSIVE: after these steps, {kept}, but that is not a complete test.")
        }
    }

    /// Returns the sentences that say what was verified.
    fn verdict(&self, detail: Detail) -> Vec<String> {
        let is_summary = detail == Detail::Summary;
        let names_max = if is_summary { SUMMARY_ITEMS_MAX } else { usize::MAX };
        let mut lines = vec![self.headline()];
        for Remaining { name, hosts, reason } in self.remaining.iter().take(names_max) {
            let hosts = if is_summary { abbreviate_list(hosts) } else { join(hosts, ", ") };
            lines.push(match reason {
                Reason::NotFound => format!("Not fixed: {name} is not found by {hosts}."),
                Reason::Elsewhere => format!("Not fixed: {name} is misdirected for {hosts}."),
                Reason::Interrupted => {
                    format!("Not fixed: {name} fails for a while during the steps, for {hosts}.")
                }
                Reason::Unreplicated => {
                    format!("Not fixed: {name} can fail for {hosts}, for lack of replication.")
                }
                Reason::Untested => format!(
                    "Untested: {name} for {hosts}. After the last step, the name was not looked \
                     up, only caches answered, or its owner was down."
                ),
                Reason::Guess(guess) => format!(
                    "Not fixed if a guess is wrong: {name} for {hosts}. The guess is {guess}."
                ),
            });
        }
        let omitted = self.remaining.len().saturating_sub(names_max);
        if omitted > 0 {
            lines.push(format!("The checklist has {omitted} more such names."));
        }
        for [one, other] in &self.unreplicated {
            lines.push(format!(
                "In the scenario, {one} and {other} do not replicate in both directions, or only \
                 through a server that is stopped, so the clients of one can lose the names of the \
                 other. (An import guesses the partners that its files do not show.) Make sure that \
                 each server is a push and pull partner of the other. Add that to the scenario \
                 (`wins.partners` on both), and run `winstorm retire` again."
            ));
        }
        if !self.unchecked_guesses.is_empty() {
            let guesses = abbreviate_list(&self.unchecked_guesses);
            lines.push(format!(
                "Not checked against these guesses (try a higher --runs): {guesses}."
            ));
        }
        // On a terminal, the unread items have just been printed with the impact.
        let limits = self.limits.iter().map(|limit| match limit {
            Limit::Unread(_) if is_summary => {
                "The items above that were not checked may need further steps."
            }
            Limit::Unread(text) | Limit::Other(text) => text,
        });
        lines.extend(unique_in_order(limits).into_iter().map(String::from));
        lines.extend(self.lost_addresses());
        match self.principals_step {
            None => lines.push(NO_AUTHENTICATION.into()),
            Some(number) if is_summary => lines.push(format!(
                "{NO_AUTHENTICATION} Step {number} can end Kerberos logons, if you have any; read its note."
            )),
            Some(_) => {}
        }
        lines.extend(self.exceptions.iter().cloned());
        if self.changes > 0 {
            lines.push(self.describe_size());
        }
        lines
    }

    /// Warns of the names that keep only some of their addresses, which is enough to count as fixed.
    fn lost_addresses(&self) -> Option<String> {
        let rows = self.pairs.iter().filter(|row| {
            let after = row.after_fix.as_deref().unwrap_or_default();
            row.is_fixed && row.before.iter().any(|address| !after.contains(address))
        });
        let pairs = abbreviate_list(rows.map(|row| format!("{} for {}", row.name, row.host)));
        let warning = "Warning: these lookups get only some of their former addresses, so they may not \
                       fail over";
        (!pairs.is_empty()).then(|| format!("{warning}: {pairs}."))
    }

    /// Says how many changes the fix has, and whether each is needed.
    fn describe_size(&self) -> String {
        let runs = pluralize(self.runs as u64, "run");
        let size =
            format!("Records, scopes and hosts changed to preserve lookups: {}.", self.changes);
        if self.is_irredundant {
            format!(
                "{size} No change can be left out ({runs}), but a different fix may be smaller."
            )
        } else {
            format!(
                "{size} Some changes may be unnecessary: {runs} did not show that each is needed."
            )
        }
    }
}

/// Returns the steps that make the `completed` changes, each with the guess that it depends on.
fn checklist(
    outcome: &Outcome<'_>,
    goal: &Goal,
    completed: &Changes,
    schedule: &Schedule,
) -> Vec<Step> {
    let site = &outcome.variant.site;
    // The changes that are made even if every guess is right.
    let mut certain = outcome.trial.changes.clone();
    certain.retain(|change| !outcome.for_guess.contains_key(change));
    let certain = complete(site, goal, &certain);
    steps(site, completed, schedule, &outcome.profiles, &|change| {
        if !certain.contains(change)
            && let Some(guess) = guess_of(outcome, change)
        {
            return Some(guess.description.clone());
        }
        outcome.precautions.contains(change).then(|| UNUSED_NAMES.into())
    })
}

/// Returns the alternative for which the search added `change`, or the exception that leads to it.
fn guess_of<'a>(outcome: &Outcome<'a>, change: &Change) -> Option<&'a Alternative> {
    let for_guess = &outcome.for_guess;
    if let Change::Host(id, HostChange::Wins(servers)) = change
        && !servers.is_empty()
        && !for_guess.contains_key(change)
    {
        if let Some(&alternative) = for_guess.get(&Change::Host(id.clone(), HostChange::Exempt)) {
            return Some(alternative);
        }
        let kept = for_guess.iter().find(|(change, _)| matches!(change, Change::KeepServer(_)));
        return kept.map(|(_, &alternative)| alternative);
    }
    for_guess.get(change).copied()
}

/// Describes what keeps `impact` from covering the real network.
fn limits(impact: &Impact) -> Vec<Limit> {
    let unhealthy = "The network is unhealthy before the change, and lookups that already fail are \
                     not tested. Correct the scenario first.";
    let guessed = "Some or all lookups are guessed, so clients may need other names. Import a \
                   packet capture.";
    let mut limits = Vec::new();
    if !impact.health.is_good() {
        limits.push(Limit::Other(unhealthy.into()));
    }
    if impact.is_estimated {
        limits.push(Limit::Other(guessed.into()));
    }
    for item in &impact.unread {
        limits.push(Limit::Unread(format!("Not checked: {}; {}.", item.what, item.remedy)));
    }
    limits
}

/// Returns the row of each pair, and the names that are not known to work. `original` is from the
/// plan without the fix, and `fixed` is the impact of the fixed scenario.
fn outcomes(
    outcome: &Outcome<'_>,
    original: &Pairs,
    fixed: &Impact,
) -> (Vec<PairRow>, Vec<Remaining>) {
    let name_of = |(_, name): &Pair| {
        let mut text = name.to_string();
        outcome.variant.site.plan.code_page.decode_escapes(&mut text);
        text
    };
    let mut remaining: SortedMap<_, Vec<String>> = SortedMap::new();
    for (pair, alternative) in &outcome.uncertain {
        let (host, _) = pair;
        let reason = Reason::Guess(alternative.description.clone());
        remaining.entry((reason, name_of(pair))).or_default().push(host.clone());
    }
    let mut rows = Vec::new();
    let baseline = &outcome.variant.baseline;
    let unasked = PairOutcome::default();
    for pair in SortedSet::from_iter(original.keys().chain(baseline.keys())) {
        let (host, _) = pair;
        let unfixed = original.get(pair).unwrap_or(&unasked);
        let tried = outcome.trial.pairs.get(pair).unwrap_or(&unasked);
        let rerun = fixed.pairs.get(pair).unwrap_or(&unasked);
        let answers = baseline.get(pair).map_or(&[][..], Vec::as_slice);
        let gap = outcome.gaps.contains_key(pair).then_some(Reason::Unreplicated);
        let reason = Reason::of_pair(answers, tried, rerun).into_iter().chain(gap).min();
        // Show the program that the plan affects most.
        let worst = unfixed.programs.first().map(|lookups| lookups.program);
        let answer =
            answers.iter().find(|answer| Some(answer.program) == worst).or(answers.first());
        let after_fix = match answer {
            Some(answer) => answer.result_in(tried).map(<[_]>::to_vec),
            None => tried.after.clone(),
        };
        rows.push(PairRow {
            host: host.clone(),
            name: name_of(pair),
            before: answer.map(|answer| answer.addresses.clone()).unwrap_or_default(),
            after: unfixed.after.clone(),
            effect: unfixed.harm,
            is_uncertain: !unfixed.uncertain.is_empty(),
            after_fix,
            is_fixed: answer.is_some() && reason.is_none() && !may_fail_by_guess(outcome, pair),
        });
        if let Some(reason) = reason {
            remaining.entry((reason, name_of(pair))).or_default().push(host.clone());
        }
    }
    // The fixed scenario may show harm that no pair above accounts for.
    let listed = SortedSet::from_iter(remaining.keys().cloned());
    for need in &fixed.needs {
        let Some(reason) = Reason::of(need.harm()) else { continue };
        let key = (reason, need.name.clone());
        if !listed.contains(&key) {
            remaining.entry(key).or_default().push(need.who.clone());
        }
    }
    let remaining =
        remaining.into_iter().map(|((reason, name), hosts)| Remaining { name, hosts, reason });
    (rows, remaining.collect())
}

/// Returns `true` if `pair` fails under an alternative, or one that concerns it was not simulated.
fn may_fail_by_guess(outcome: &Outcome<'_>, pair: &Pair) -> bool {
    let concerns_pair = |unchecked: &Unchecked| unchecked.alternative.baseline.contains_key(pair);
    outcome.uncertain.contains_key(pair) || outcome.unchecked.iter().any(concerns_pair)
}

/// Describes what stays switched on, although the plan switches it off.
fn exceptions(outcome: &Outcome<'_>, goal: &Goal) -> Vec<String> {
    let site = &outcome.variant.site;
    let fix = &outcome.trial.changes;
    let is_exempt = |id: &String| fix.contains(&Change::Host(id.clone(), HostChange::Exempt));
    let exempt = Vec::from_iter(site.hosts.keys().filter(|id| is_exempt(id)));
    let mut lines = Vec::new();
    for change in fix {
        let Change::KeepServer(id) = change else { continue };
        let mut line =
            format!("The WINS server {id} stays, because nothing else was found to replace it");
        if !exempt.is_empty() {
            line += &format!(" for {}", abbreviate_list(&exempt));
        }
        if let Some(guess) = outcome.for_guess.get(change) {
            line += &format!(". It is needed only if this guess is wrong: {}", guess.description);
        }
        lines.push(line + ".");
    }
    let keeps =
        |(id, host): &(&String, &Host)| host.has_netbios && (host.needs_netbios() || is_exempt(id));
    let with_netbios = Vec::from_iter(site.hosts.iter().filter(keeps).map(|(id, _)| id));
    if goal.disables_netbios && !with_netbios.is_empty() {
        lines.push(format!(
            "These hosts need NetBIOS and keep it: {}.",
            abbreviate_list(with_netbios)
        ));
    }
    lines.extend(exceptions_for_old_systems(goal));
    if goal.disables_llmnr && !exempt.is_empty() {
        lines.push(format!("These hosts keep LLMNR: {}.", abbreviate_list(&exempt)));
    }
    lines
}

/// Describes the hosts that keep NetBIOS for systems before Windows 2000, in one line per guess.
fn exceptions_for_old_systems(goal: &Goal) -> Vec<String> {
    let mut lines = Vec::new();
    let by_guess = SortedMap::grouped(goal.keeps_netbios.iter().map(|(id, guess)| (guess, id)));
    for (guess, hosts) in by_guess {
        let mut line = format!(
            "These hosts keep NetBIOS, because systems before Windows 2000 cannot use port 445 and \
             need NetBIOS at both ends of a connection: {}.",
            abbreviate_list(hosts)
        );
        if let Some(guess) = guess {
            line += &format!(" Needed only if this guess is wrong: {guess}.");
        }
        lines.push(line);
    }
    lines
}

/// Escapes the characters with which text from a scenario could add HTML, links or images.
fn markdown_text(text: &str) -> String {
    one_line(text).replace('<', "\\<").replace('[', "\\[")
}

fn markdown_script(Script { shell, commands, undo, .. }: &Script) -> String {
    if commands.is_empty() {
        return String::new();
    }
    let (place, language) = match shell {
        Shell::Sh => ("In a root shell", "sh"),
        Shell::Powershell => ("In Windows PowerShell, as an administrator", "powershell"),
        Shell::Manual => ("By hand", "text"),
    };
    let block = |lines: &[String]| format!("```{language}\n{}\n```\n", lines.join("\n"));
    format!("\n{place}:\n\n{}\nTo undo:\n\n{}", block(commands), block(undo))
}
