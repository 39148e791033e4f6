//! Tries to refute what a survival table claims, with plain runs of generated networks.
//!
//! | claim | refuted by |
//! | --- | --- |
//! | it has all fatal failures | a part whose loss stops the service, and of which the table does not warn |
//! | a verdict or figure without a caveat | another owner, seed or guess that changes it |
//! | a remedy cures | a cured case that is still fatal, or harm that is not among the effects |
//! | replication goes on, or stops | a name that is registered after the failure; see [`replication`] |
//! | a loss for good is survived | the same loss in a run that outlasts every record and lease; see [`expiry`] |
//! | the longest outage that was found | a plain run beyond a limit that is stated or passed; see [`longest`] |
//! | a lost race is no certain hour | a pause or cut that costs a `retry_period` without a caveat; see [`takeover`] |
//! | an estimate of minutes a year | a plain run of a long random history; see [`estimate`] |
//!
//! These tests must share no list and no helper with the code that makes the table, or they would share its
//! errors. [`campaign`](crate::support::campaign) says how to select the networks.

mod estimate;
mod expiry;
mod longest;
mod network;
mod replication;
mod takeover;

use crate::lab::{plugins, run_default, try_load};
use crate::support::campaign::for_each_scenario;
use crate::support::files::temp_file;
use network::{Network, Part, pin};
use std::slice;
use std::sync::{Arc, LazyLock};
use winstorm_base::{RngFactory, RngStream};
use winstorm_explore::studies::comparison::Outage;
use winstorm_explore::studies::results::survival::{
    Advice, CaseResult, Change, ColumnKind, Effect, Outcome, Survival, SurvivalTable,
};
use winstorm_explore::{SurvivalOptions, SurvivalStudy, TrialRunner};
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::{Plan, load_sweep};
use winstorm_test_size::sized;

const SECOND_NS: u64 = 1_000_000_000;
/// The length of an outage that does not end.
const ENDLESS: u64 = u64::MAX;
/// The time for which a program must have been out at the end of a run to be more than slow to connect.
const SLOW_CONNECT_MAX_NS: u64 = 180 * SECOND_NS;
/// The number of alternatives that are tried for each part.
const ALTERNATIVES_MAX: usize = 4;
/// The number of remedies that are tried for each network.
const REMEDIES_MAX: usize = 2;

/// A plain run that contradicts a table.
struct Refutation {
    /// The title of the part that was lost.
    part: String,
    /// The claim, and what is wrong with it.
    problem: String,
    /// See [`PlainRun::scenario`].
    scenario: String,
}

/// What was measured in one run.
struct PlainRun {
    /// The text of the scenario, with its overrides in comments.
    scenario: String,
    /// The longest outage in nanoseconds, or [`ENDLESS`], of the group and of its programs.
    outages: Vec<(ColumnKind, u64)>,
    /// Whether lookups still fail at the end.
    has_lost_names: bool,
}

/// A network, and the table that makes claims about it.
struct Claims {
    network: Network,
    table: SurvivalTable,
}

impl PlainRun {
    /// Reads the outages of `result` that last beyond the time `since_ns`.
    fn read(result: &RunResult, since_ns: u64, scenario: String) -> PlainRun {
        let mut outages = Vec::new();
        if let Some(service) =
            result.measured.services.iter().find(|service| service.name == "sales")
        {
            let mut longest = if service.served_by.is_none() { ENDLESS } else { 0 };
            for outage in &service.outages {
                if let Some(until) = outage.until.filter(|until| until.nanos() > since_ns) {
                    longest = longest.max(until.since(outage.from).nanos());
                }
            }
            outages.push((ColumnKind::Service, longest));
        }
        if let Some(programs) = result.measured.clients.first() {
            let mut longest = 0;
            for outage in &programs.outages {
                let start_ns = outage.from.nanos();
                let end_ns = start_ns + outage.length().nanos();
                let length = end_ns.saturating_sub(start_ns.max(since_ns));
                let is_endless = outage.is_open && length > SLOW_CONNECT_MAX_NS;
                longest = longest.max(if is_endless { ENDLESS } else { length });
            }
            outages.push((ColumnKind::OpenConnections, longest));
        }
        let failing = result.metrics.iter().find(|metric| metric.name == "name.still_unresolved");
        PlainRun { scenario, outages, has_lost_names: failing.is_some_and(|pairs| pairs.max > 0.0) }
    }

    fn is_fatal(&self) -> bool {
        self.has_lost_names || self.outages.iter().any(|&(_, length)| length == ENDLESS)
    }

    /// Returns a clause about something that is materially worse than `before`.
    fn harm_since(&self, before: &PlainRun) -> Option<String> {
        for (&(kind, new), &(_, old)) in self.outages.iter().zip(&before.outages) {
            if is_much_longer(new, old) {
                return Some(format!("{kind:?} goes from {} to {}", words(old), words(new)));
            }
        }
        (self.has_lost_names && !before.has_lost_names).then(|| "names are lost".into())
    }

    fn refutation(&self, part: &Part, problem: String) -> Refutation {
        Refutation { part: part.title.clone(), problem, scenario: self.scenario.clone() }
    }
}

impl Claims {
    fn about(network: Network) -> Claims {
        let text = network.text();
        let (_folder, path) = temp_file("case.toml", &text);
        let loaded = load_sweep(&plugins(), &path, &[], &[]);
        let loaded = loaded.unwrap_or_else(|errors| panic!("{errors}\n{text}"));
        let (options, runner) = (SurvivalOptions::default(), TrialRunner::new(1, &|| false));
        let study = SurvivalStudy::run(&loaded, &options, Vec::new(), &|_| {}, &runner);
        Claims { network, table: study.unwrap_or_else(|error| panic!("{error}\n{text}")).table }
    }

    /// Looks for fatal losses that the table calls survived, or does not mention.
    fn refute_all(&self) -> Vec<Refutation> {
        let mut found = Vec::new();
        for part in self.parts(&[]) {
            let problem = match self.case_of(&part) {
                Some(case) if case.outcome.verdict != Survival::Survives => continue,
                Some(_) => "all: the loss is fatal, but is said to be survived",
                None if self.warns_of(&part) => continue,
                None => "all: the loss is fatal, but is not in the table",
            };
            let run = self.run(&part.pieces, &[], self.network.has_programs);
            if run.is_fatal() {
                found.push(run.refutation(&part, problem.into()));
            }
        }
        found
    }

    /// Looks for another value of one assumption that changes a case without a caveat.
    fn refute_survives(&self) -> Vec<Refutation> {
        let random = &mut RngFactory::new(self.network.seed).stream("alternatives");
        let pins = self.pins();
        let mut found = Vec::new();
        for part in self.parts(&[]) {
            let case = self.case_of(&part).filter(|case| case.outcome.caveats.is_empty());
            let Some(CaseResult { outcome, .. }) = case else { continue };
            for alternative in sample(&self.network.alternatives, ALTERNATIVES_MAX, random) {
                // A row promises no figure for a fatal loss, and a rare seed can be kind.
                if alternative.starts_with("seed=")
                    && outcome.verdict > Survival::NewConnectionsFail
                {
                    continue;
                }
                // A row names the role of its node, so another owner changes places with the present one.
                let swapped = self.with_same_role(&part, alternative);
                let mut overrides =
                    if alternative.starts_with("seed=") { pins.clone() } else { Vec::new() };
                overrides.push(alternative.clone());
                let run = self
                    .settle(slice::from_ref(&swapped.as_ref().unwrap_or(&part).fault), &overrides);

                if let Some(problem) = self.contradiction(outcome, &run, swapped.is_some()) {
                    let problem = format!("survives: with {alternative}, {problem}");
                    found.push(run.refutation(&part, problem));
                    break;
                }
            }
        }
        found
    }

    /// Looks for cures that do not work, and for side effects that the advice does not name.
    fn refute_cures(&self) -> Vec<Refutation> {
        let random = &mut RngFactory::new(self.network.seed).stream("remedies");
        let (pins, old_parts) = (self.pins(), self.parts(&[]));
        let mut found = Vec::new();
        for advice in sample(&self.table.advice, REMEDIES_MAX, random) {
            // No key may be set twice, and a remedy may move a group on purpose.
            let mut overrides = pins.clone();
            overrides.retain(|pin| advice.overrides.iter().all(|own| path_of(own) != path_of(pin)));
            overrides.extend_from_slice(&advice.overrides);
            for part in self.parts(&overrides) {
                let title = match self.case_of(&part) {
                    Some(result) => result.case.title(&self.table.failures),
                    None => part.title.clone(),
                };
                let names = |change| {
                    advice.effects.iter().any(|own| own.case == title && own.change == change)
                };
                let fault = slice::from_ref(&part.fault);
                let after = self.settle(fault, &overrides);
                if !after.is_fatal() && after.outages.iter().all(|&(_, length)| length == 0) {
                    continue;
                }
                let is_new = old_parts.iter().all(|old| old.title != part.title);
                let before = self.settle(if is_new { &[] } else { fault }, &[]);

                let becomes_fatal = after.is_fatal() && !before.is_fatal();
                let problem = if names(Change::Cures) && after.is_fatal() {
                    Some("the loss is still fatal".into())
                } else if names(Change::Breaks) || (names(Change::Lengthens) && !becomes_fatal) {
                    None
                } else {
                    after.harm_since(&before).map(|harm| format!("{harm}, which is not named"))
                };
                if let Some(problem) = problem {
                    let problem = format!("cures: after \"{}\", {problem}", advice.description);
                    found.push(after.refutation(&part, problem));
                }
            }
        }
        found
    }

    /// Returns the part that has the role of `part` with the override `alternative`, if that is another one.
    fn with_same_role(&self, part: &Part, alternative: &str) -> Option<Part> {
        let prefix = pin("sales", "");
        let new = alternative.strip_prefix(&prefix)?;
        let pins = self.pins();
        let old = pins.iter().find_map(|own| own.strip_prefix(&prefix))?;
        let swap = |word| {
            if word == old {
                new
            } else if word == new {
                old
            } else {
                word
            }
        };
        let title = Vec::from_iter(part.title.split(' ').map(swap));
        // A cable is named after its network too, which may differ.
        let is_twin =
            |other: &Part| other.title.split(' ').take(3).eq(title.iter().take(3).copied());
        let mut twins = Vec::from_iter(self.parts(&[]).into_iter().filter(is_twin));
        twins.sort_by_key(|other| other.title != title.join(" "));
        twins.into_iter().next().filter(|twin| twin.title != part.title)
    }

    /// Returns a clause about a material difference between `run` and the outcome that is `shown`. A row says
    /// nothing of a run that `may_be_better`.
    fn contradiction(
        &self,
        shown: &Outcome,
        run: &PlainRun,
        may_be_better: bool,
    ) -> Option<String> {
        if run.is_fatal() && shown.verdict == Survival::Survives {
            return Some("the loss is fatal".into());
        }
        for &(kind, measured) in &run.outages {
            let column = self.table.columns.iter().position(|column| column.kind == kind);
            let claimed = match column.map(|column| shown.outages[column]) {
                Some(Outage::None) => 0,
                Some(Outage::Ended { duration_ns }) => duration_ns,
                Some(Outage::Endless) => ENDLESS,
                _ => return Some(format!("{kind:?} has a figure, which the table lacks")),
            };
            // A row shows a name that was cached just before the failure. An older one expires sooner.
            let has_older_name = kind == ColumnKind::OpenConnections && !self.flushes_caches();
            let is_better = is_much_longer(claimed, measured)
                && shown.at_best.is_none()
                && !(may_be_better || has_older_name);
            if is_better || is_much_longer(measured, claimed) {
                return Some(format!("{kind:?} is {}, not {}", words(measured), words(claimed)));
            }
        }
        None
    }

    fn parts(&self, overrides: &[String]) -> Vec<Part> {
        self.network.parts(&load(&self.network.text(), overrides))
    }

    fn case_of(&self, part: &Part) -> Option<&CaseResult> {
        let mut cases = self.table.rows.iter().flat_map(|row| &row.cases);
        cases.find(|result| self.table.failures[result.case.first()].title == part.title)
    }

    /// Returns whether a warning names `part`. One that asks for its site says nothing about its own loss.
    fn warns_of(&self, part: &Part) -> bool {
        self.table.warnings.iter().any(|text| text.contains(&part.title) && !text.contains(".site"))
    }

    /// Returns the overrides that keep each group on the node that has it before any failure.
    fn pins(&self) -> Vec<String> {
        let mut pins = Vec::new();
        if self.network.is_failover_cluster {
            let plan = load(&self.network.text(), &[]);
            for service in &run_default(&plan).measured.services {
                pins.extend(service.served_by.map(|node| pin(&service.name, plan.name_of(node))));
            }
        }
        pins
    }

    /// Returns whether plain runs empty the caches before their faults. The table speaks for programs with
    /// and without a cached name.
    fn flushes_caches(&self) -> bool {
        self.network.has_programs && self.network.seed % 5 < 2
    }

    /// Like [`Claims::run`], but waits for programs only if they are missing a service that runs, or can
    /// still come to need a name.
    fn settle(&self, faults: &[String], overrides: &[String]) -> PlainRun {
        let brief = self.run(faults, overrides, false);
        match brief.outages[..] {
            [(_, service), (_, programs)]
                if service != ENDLESS && (programs == ENDLESS || self.network.reconnects) =>
            {
                self.run(faults, overrides, true)
            }
            _ => brief,
        }
    }

    /// Runs the network with permanent `faults`, for as long as the table promises to wait for the service
    /// or, if it `awaits_programs`, for those.
    fn run(&self, faults: &[String], overrides: &[String], awaits_programs: bool) -> PlainRun {
        let SurvivalTable { fails_at_ns, patience_ns, client_patience_ns, .. } = self.table;
        assert_eq!(fails_at_ns % SECOND_NS, 0);
        let at = fails_at_ns / SECOND_NS;
        let mut text = self.network.text();
        for fault in faults {
            text += &format!("[[fault]]\nat = '{at}s'\n{fault}\n");
        }
        let wait_ns = if awaits_programs { client_patience_ns } else { patience_ns };
        if self.flushes_caches() {
            for step in ["flush_dns", "reload_cache"] {
                text += &format!("[[step]]\nat = '{}s'\n{step} = 'pc'\n", at - 1);
            }
        }
        let mut overrides = overrides.to_vec();
        overrides.push(format!("duration={}s", at + (wait_ns + SLOW_CONNECT_MAX_NS) / SECOND_NS));
        for assignment in &overrides {
            text += &format!("# --set {assignment:?}\n");
        }
        let result = run_default(&load(&text, &overrides));
        PlainRun::read(&result, fails_at_ns, text)
    }
}

fn load(text: &str, overrides: &[String]) -> Arc<Plan> {
    let overrides = Vec::from_iter(overrides.iter().map(String::as_str));
    try_load(text, &overrides).unwrap_or_else(|errors| panic!("{errors}\n{text}"))
}

fn path_of(assignment: &str) -> &str {
    assignment.split_once('=').expect("an override is `path=value`").0
}

/// Returns whether one outage exceeds another by over 25 % and 5 s.
fn is_much_longer(length_ns: u64, other_ns: u64) -> bool {
    length_ns.saturating_sub(other_ns) > (other_ns / 4).max(5 * SECOND_NS)
}

fn words(length_ns: u64) -> String {
    if length_ns == ENDLESS { "endless".into() } else { format!("{} ms", length_ns / 1_000_000) }
}

/// Returns up to `count` of `all`, each with the same probability.
fn sample<'a, T>(all: &'a [T], count: usize, random: &mut RngStream) -> Vec<&'a T> {
    let mut chosen = Vec::from_iter(all);
    while chosen.len() > count {
        chosen.remove(random.below(chosen.len() as u64) as usize);
    }
    chosen
}

#[test]
#[ignore = "slow"]
fn no_plain_run_refutes_the_table_of_a_generated_network() {
    let refute = |number| {
        let claims = Claims::about(Network::generate(number));
        [claims.refute_all(), claims.refute_survives(), claims.refute_cures()]
    };
    let mut problems = Vec::new();
    for (number, found) in for_each_scenario(sized(4, 2), refute, &mut problems) {
        for Refutation { part, problem, scenario } in found.into_iter().flatten() {
            println!("# {part}: {problem}\n{scenario}");
            problems.push((number, format!("{part}: {problem}")));
        }
    }
    for (number, problem) in &problems {
        println!("network {number}: {problem}");
    }
    assert!(problems.is_empty(), "{} problems", problems.len());
}

/// Returns the claims about [`Network::two_nodes`], whose table is made only once.
fn two_nodes() -> Claims {
    static TABLE: LazyLock<SurvivalTable> =
        LazyLock::new(|| Claims::about(Network::two_nodes()).table);
    Claims { network: Network::two_nodes(), table: TABLE.clone() }
}

#[track_caller]
fn assert_refuted(found: &[Refutation], parts: &[&str]) {
    let mut refuted = Vec::from_iter(found.iter().map(|refutation| &*refutation.part));
    refuted.sort_unstable();
    let problems = Vec::from_iter(found.iter().map(|refutation| &refutation.problem));
    assert_eq!(refuted, parts, "{problems:#?}");
}

#[test]
fn a_table_without_the_implied_routers_is_refuted() {
    let mut claims = two_nodes();
    assert_refuted(&claims.refute_all(), &[]);

    for row in &mut claims.table.rows {
        row.cases.retain(|result| claims.table.failures[result.case.first()].kind != "router");
    }
    let routers = ["router hub-router", "router office-router", "router room1-router"];
    assert_refuted(&claims.refute_all(), &routers);
}

#[test]
fn an_owners_row_that_does_not_hold_for_another_owner_is_refuted() {
    let mut claims = two_nodes();
    claims.network.alternatives = vec![pin("sales", "node-2")];
    assert_refuted(&claims.refute_survives(), &[]);

    for CaseResult { case, outcome, .. } in
        claims.table.rows.iter_mut().flat_map(|row| &mut row.cases)
    {
        let title = &claims.table.failures[case.first()].title;
        if title == "node-1" {
            outcome.caveats.clear();
            outcome.outages.fill(Outage::None);
        }
    }
    assert_refuted(&claims.refute_survives(), &["node-1"]);
}

#[test]
fn a_remedy_with_a_hidden_side_effect_or_a_false_cure_is_refuted() {
    let effect = |change, case: &str| {
        let (row, of, before, after, difference_ns) = Default::default();
        Effect { change, case: case.into(), row, of, before, after, difference_ns }
    };
    let mut claims = two_nodes();
    claims.table.advice = vec![Advice {
        description: "tolerate more lost heartbeats".into(),
        overrides: vec!["cluster.prod.same_subnet_threshold=60".into()],
        restores: Vec::new(),
        drawback: None,
        caveats: Vec::new(),
        effects: vec![effect(Change::Lengthens, "node-1 (runs sales)")],
        availability: Vec::new(),
    }];
    assert_refuted(&claims.refute_cures(), &[]);

    claims.table.advice[0].effects = vec![effect(Change::Cures, "link office-hub")];
    assert_refuted(&claims.refute_cures(), &["link office-hub", "node-1"]);
}
