//! A fix, and its presentation as a summary, a Markdown checklist and JSON.

use super::alternatives::{Alternative, guesses_override};
use super::baseline::{Answer, Pair, Pairs, overlap};
use super::changes::{Change, Changes, HostChange, touched};
use super::checklist::{Step, steps};
use super::commands::{Script, Shell, join};
use super::rollout::{complete, overrides, time_text};
use super::search::{OMITTED, Outcome, Simulate, search};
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
const UNREAD: &str = "Not checked:";
/// The guess under which a record for a name that no workload looks up is unnecessary.
const UNUSED_NAMES: &str = "that no client needs these names (to settle it: a packet capture)";

/// The changes that make a retirement plan safe, as far as the search found them.
#[derive(Debug, Serialize)]
pub struct Fix {
    /// Whether every lookup that worked before had the same result in the final simulation and under
    /// every alternative, and nothing limits that result.
    pub is_verified: bool,
    /// The limits of the simulation, such as guessed lookups and unread input.
    limits: Vec<String>,
    /// The number of records, scopes and hosts that are changed to preserve lookups.
    changes: usize,
    /// Whether each of the changes was shown to be needed.
    is_irredundant: bool,
    runs: usize,
    steps: Vec<Step>,
    remaining: Vec<Remaining>,
    /// The guesses with an alternative for which no runs were left.
    unchecked_guesses: Vec<String>,
    /// Descriptions of the servers and hosts that keep WINS or NetBIOS.
    exceptions: Vec<String>,
    #[serde(skip)]
    verified_pairs: usize,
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

/// A name that is not known to work for some hosts after the checklist.
#[derive(Debug, Serialize)]
struct Remaining {
    name: String,
    hosts: Vec<String>,
    reason: Reason,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Reason {
    NotFound,
    Elsewhere,
    /// No lookup after the last step shows whether the name resolves.
    Untested,
    /// The lookup fails if this guess is wrong.
    Guess(String),
}

impl Reason {
    /// Returns the reason for which `effect` prevents verification, if it does.
    fn of(effect: Option<ImpactKind>) -> Option<Reason> {
        match effect? {
            ImpactKind::NotFound => Some(Reason::NotFound),
            ImpactKind::Elsewhere => Some(Reason::Elsewhere),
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
        simulate: &mut Simulate<'_>,
    ) -> Result<Fix, String> {
        let mut goal = Goal::of(plan).ok_or("the plan switches nothing off")?;
        let outcome = search(base, &mut goal, impact, alternatives, runs_max, simulate)?;
        let (site, fix) = (&outcome.variant.site, &outcome.trial.changes);
        let all = complete(site, &goal, fix);
        let mut settings =
            Vec::from_iter(OMITTED.iter().filter_map(|it| base.source.removal_of(it)));
        settings.extend(overrides(site, &goal, &all));
        settings.push(format!("impact.since={}", time_text(goal.since)));
        settings.extend(guesses_override(base, site, &outcome.sites, &all));
        // The verdict must agree with a run of the fixed scenario, which is not one of the trials.
        let fixed = simulate(base.with_overrides(&settings).map_err(|it| it.to_string())?)?;
        let (pairs, remaining) = outcomes(&outcome, &impact.pairs, &fixed);
        let mut limits = limits(impact);
        limits.extend(outcome.unchecked.iter().filter_map(|(alternative, error)| {
            let error = error.as_ref()?.lines().next().unwrap_or_default();
            let guess = &alternative.description;
            Some(format!("The fix cannot be simulated against this guess: {guess}: {error}."))
        }));
        let certain = fix.iter().filter(|it| !outcome.for_guess.contains_key(*it));
        let certain = complete(site, &goal, &Changes::from_iter(certain.cloned()));
        let verified_pairs = pairs.iter().filter(|it| it.is_fixed).count();
        Ok(Fix {
            is_verified: verified_pairs > 0
                && remaining.is_empty()
                && limits.is_empty()
                && outcome.unchecked.is_empty(),
            limits,
            changes: touched(fix.iter().filter(|it| !outcome.precautions.contains(*it))),
            is_irredundant: outcome.unproven == 0,
            runs: outcome.runs,
            steps: steps(site, &all, &outcome.profiles, &|change| {
                let guess = guess_of(&outcome, change).filter(|_| !certain.contains(change));
                let guess = guess.map(|it| it.description.clone());
                guess.or(outcome.precautions.contains(change).then(|| UNUSED_NAMES.into()))
            }),
            unchecked_guesses: unique_in_order(
                outcome
                    .unchecked
                    .iter()
                    .filter(|it| it.1.is_none())
                    .map(|it| it.0.description.clone()),
            ),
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
            pairs,
        })
    }

    /// Returns `true` if a lookup is known to fail after the checklist.
    pub fn leaves_failures(&self) -> bool {
        self.remaining.iter().any(|it| it.reason <= Reason::Elsewhere)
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
        let mut text = String::from("the fix\n");
        for (number, step) in (1..).zip(&self.steps).take(SUMMARY_ITEMS_MAX) {
            let mut line = step.title.clone();
            line.extend(
                (!step.hosts.is_empty()).then(|| format!(", on {}", abbreviate_list(&step.hosts))),
            );
            line.extend(
                step.guess.iter().map(|it| format!(". Needed only if this guess is wrong: {it}")),
            );
            text += &format!("{number:4}. {}\n", hanging(&one_line(&line), 6, width));
            for warning in step.notes.iter().filter(|it| it.starts_with("Warning")).take(3) {
                text += &format!("      {}\n", hanging(warning, 6, width));
            }
        }
        let omitted = self.steps.len().saturating_sub(SUMMARY_ITEMS_MAX);
        text.extend((omitted > 0).then(|| format!("      and {omitted} more\n")));
        text.push('\n');
        for line in self.verdict(SUMMARY_ITEMS_MAX) {
            text += &format!("  {}\n", hanging(&one_line(&line), 4, width));
        }
        text
    }

    /// Returns the checklist as Markdown.
    pub fn markdown(&self) -> String {
        let mut text = String::from(
            "# Checklist\n\nwinstorm has applied nothing. Read each command before you run it, and \
             follow the steps in order. Hosts are named as in the scenario. An undo command \
             restores the scenario's value, so note the current settings first. To repeat the \
             simulation, run `winstorm run fixed.toml` in this folder.\n\n",
        );
        let caveats = self.caveats.iter().map(|it| format!("Warning: {it}"));
        for line in self.verdict(usize::MAX).into_iter().chain(caveats) {
            text += &format!("- {}\n", markdown_text(&line));
        }
        for (number, step) in (1..).zip(&self.steps) {
            text += &format!("\n## {number}. {}\n", markdown_text(&step.title));
            let names = step.hosts.iter().map(|id| match self.identifications.get(id) {
                Some(identification) => format!("{id} ({identification})"),
                None => id.clone(),
            });
            let hosts = (!step.hosts.is_empty()).then(|| format!("On {}.", join(names, ", ")));
            let guess =
                step.guess.iter().map(|it| format!("Needed only if this guess is wrong: {it}."));
            for paragraph in hosts.into_iter().chain(guess).chain(step.notes.iter().cloned()) {
                text += &format!("\n{}\n", markdown_text(&paragraph));
            }
            text += &markdown_script(&step.script);
            for (program, script) in &step.variants {
                text += &format!("\n### If the server runs {program}\n{}", markdown_script(script));
            }
        }
        text
    }

    /// Returns the sentences that say what was verified, with at most `most` unfixed names.
    fn verdict(&self, most: usize) -> Vec<String> {
        let pairs = pluralize(self.verified_pairs as u64, "pair");
        let kept = format!("{pairs} of host and name resolve to the same address as before");
        let mut lines = vec![match self.is_verified {
            true => format!("Verified by simulation: after these steps, {kept}."),
            false if self.pairs.iter().all(|it| it.before.is_empty()) => {
                "NOT VERIFIED: no lookup worked before the change.".into()
            }
            false if self.remaining.iter().any(|it| it.reason <= Reason::Untested) => {
                format!("NOT VERIFIED: after these steps, only {kept}.")
            }
            false => {
                format!("INCONCLUSIVE: after these steps, {kept}, but that is not a complete test.")
            }
        }];
        lines.extend(self.remaining.iter().take(most).map(|Remaining { name, hosts, reason }| {
            let hosts = if most == usize::MAX { join(hosts, ", ") } else { abbreviate_list(hosts) };
            match reason {
                Reason::NotFound => format!("Not fixed: {name} is not found by {hosts}."),
                Reason::Elsewhere => format!("Not fixed: {name} is misdirected for {hosts}."),
                Reason::Untested => {
                    format!("Untested: {name} for {hosts}. After the last step, the name was not looked up, \
                     only caches answered, or its owner was down.")
                }
                Reason::Guess(guess) => format!(
                    "Not fixed if a guess is wrong: {name} for {hosts}. The guess is {guess}."
                ),
            }
        }));
        let omitted = self.remaining.len().saturating_sub(most);
        lines
            .extend((omitted > 0).then(|| format!("The checklist has {omitted} more such names.")));
        if !self.unchecked_guesses.is_empty() {
            let guesses = abbreviate_list(&self.unchecked_guesses);
            lines.push(format!(
                "Not checked against these guesses (try a higher --runs): {guesses}."
            ));
        }
        // On a terminal, the unread items have just been printed with the impact.
        let limits = self.limits.iter().map(|it| match most {
            ..usize::MAX if it.starts_with(UNREAD) => {
                "The items above that were not checked may need further steps."
            }
            _ => it,
        });
        lines.extend(unique_in_order(limits).into_iter().map(String::from));
        lines.extend(self.exceptions.iter().cloned());
        let (changes, runs) = (self.changes, pluralize(self.runs as u64, "run"));
        let size = format!("Records, scopes and hosts changed to preserve lookups: {changes}.");
        lines.extend((changes > 0).then(|| match self.is_irredundant {
            true => format!(
                "{size} No change can be left out ({runs}), but a different fix may be smaller."
            ),
            false => format!(
                "{size} Some changes may be unnecessary: {runs} did not show that each is needed."
            ),
        }));
        lines
    }
}

/// Returns the alternative for which the search added `change`, or the exception that leads to it.
fn guess_of<'a>(outcome: &Outcome<'a>, change: &Change) -> Option<&'a Alternative> {
    let all = &outcome.for_guess;
    let found = match change {
        Change::Host(id, HostChange::Wins(servers)) if !servers.is_empty() => {
            let kept = || all.iter().find(|it| matches!(it.0, Change::KeepServer(_)));
            all.get(&Change::Host(id.clone(), HostChange::Exempt)).or_else(|| Some(kept()?.1))
        }
        _ => all.get(change),
    };
    found.copied()
}

/// Describes what keeps `impact` from covering the real network.
fn limits(impact: &Impact) -> Vec<String> {
    let unhealthy = "The network is unhealthy before the change, and lookups that already fail are \
                     not tested. Correct the scenario first.";
    let guessed = "Some or all lookups are guessed, so clients may need other names. Import a \
                   packet capture.";
    let all = [(!impact.health.is_good(), unhealthy), (impact.is_estimated, guessed)];
    let all = all.into_iter().filter(|it| it.0).map(|it| it.1.to_string());
    all.chain(impact.unread.iter().map(|it| format!("{UNREAD} {}; {}.", it.what, it.remedy)))
        .collect()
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
        remaining
            .entry((Reason::Guess(alternative.description.clone()), name_of(pair)))
            .or_default()
            .push(pair.0.clone());
    }
    let mut rows = Vec::new();
    let (baseline, unasked) = (&outcome.variant.baseline, PairOutcome::default());
    for pair in SortedSet::from_iter(original.keys().chain(baseline.keys())) {
        let [own, tried, rerun] = [original, &outcome.trial.pairs, &fixed.pairs]
            .map(|it| it.get(pair).unwrap_or(&unasked));
        let answers = baseline.get(pair).map_or(&[][..], Vec::as_slice);
        let reason = (answers.iter().filter_map(|it| Reason::against(it, tried)))
            .chain(Reason::of(rerun.harm))
            .chain((!answers.is_empty() && !rerun.is_judged).then_some(Reason::Untested))
            .min();
        // Show the program that the plan affects most.
        let worst = own.programs.first().map(|it| it.program);
        let answer = answers.iter().min_by_key(|it| Some(it.program) != worst);
        let after_fix = match answer {
            Some(answer) => answer.result_in(tried).map(<[_]>::to_vec),
            None => tried.after.clone(),
        };
        rows.push(PairRow {
            host: pair.0.clone(),
            name: name_of(pair),
            before: answer.map(|it| it.addresses.clone()).unwrap_or_default(),
            after: own.after.clone(),
            effect: own.harm,
            is_uncertain: !own.uncertain.is_empty(),
            after_fix,
            is_fixed: answer.is_some()
                && reason.is_none()
                && !outcome.uncertain.contains_key(pair)
                && outcome.unchecked.iter().all(|it| !it.0.baseline.contains_key(pair)),
        });
        if let Some(reason) = reason {
            remaining.entry((reason, name_of(pair))).or_default().push(pair.0.clone());
        }
    }
    let listed = SortedSet::from_iter(remaining.keys().cloned());
    for need in &fixed.needs {
        let key = Reason::of(need.harm()).map(|reason| (reason, need.name.clone()));
        if let Some(key) = key.filter(|it| !listed.contains(it)) {
            remaining.entry(key).or_default().push(need.who.clone());
        }
    }
    let remaining =
        remaining.into_iter().map(|((reason, name), hosts)| Remaining { name, hosts, reason });
    (rows, remaining.collect())
}

/// Describes what stays switched on, although the plan switches it off.
fn exceptions(outcome: &Outcome<'_>, goal: &Goal) -> Vec<String> {
    let (site, fix) = (&outcome.variant.site, &outcome.trial.changes);
    let is_exempt = |id: &String| fix.contains(&Change::Host(id.clone(), HostChange::Exempt));
    let exempt = Vec::from_iter(site.hosts.keys().filter(|id| is_exempt(id)));
    let mut all = Vec::new();
    for change in fix {
        let Change::KeepServer(id) = change else { continue };
        let mut line =
            format!("The WINS server {id} stays, because nothing else was found to replace it");
        line.extend((!exempt.is_empty()).then(|| format!(" for {}", abbreviate_list(&exempt))));
        let only_if = outcome.for_guess.get(change).map(|it| &it.description);
        line.extend(only_if.map(|it| format!(". It is needed only if this guess is wrong: {it}")));
        all.push(line + ".");
    }
    let keeps =
        |(id, host): &(&String, &Host)| host.has_netbios && (host.needs_netbios() || is_exempt(id));
    let with_netbios = Vec::from_iter(site.hosts.iter().filter(keeps).map(|it| it.0));
    if goal.disables_netbios && !with_netbios.is_empty() {
        all.push(format!(
            "These hosts need NetBIOS and keep it: {}.",
            abbreviate_list(with_netbios)
        ));
    }
    let mut by_guess: SortedMap<_, Vec<_>> = SortedMap::new();
    goal.keeps_netbios.iter().for_each(|(id, guess)| by_guess.entry(guess).or_default().push(id));
    for (guess, hosts) in by_guess {
        let mut line = format!(
            "These hosts keep NetBIOS, because systems before Windows 2000 cannot use port 445 and \
             need NetBIOS at both ends of a connection: {}.",
            abbreviate_list(hosts)
        );
        line.extend(guess.iter().map(|it| format!(" Needed only if this guess is wrong: {it}.")));
        all.push(line);
    }
    if goal.disables_llmnr && !exempt.is_empty() {
        all.push(format!("These hosts keep LLMNR: {}.", abbreviate_list(&exempt)));
    }
    all
}

/// Escapes the characters with which text from a scenario could add HTML, links or images.
fn markdown_text(text: &str) -> String {
    one_line(text).replace('<', "\\<").replace('[', "\\[")
}

fn markdown_script(Script { shell, commands, undo }: &Script) -> String {
    let (place, language) = match shell {
        _ if commands.is_empty() => return String::new(),
        Shell::Sh => ("In a root shell", "sh"),
        Shell::Powershell => ("In Windows PowerShell, as an administrator", "powershell"),
        Shell::Cli => ("On the device's command line", "text"),
        Shell::Manual => ("By hand", "text"),
    };
    let block = |lines: &[String]| format!("```{language}\n{}\n```\n", lines.join("\n"));
    format!("\n{place}:\n\n{}\nTo undo:\n\n{}", block(commands), block(undo))
}
