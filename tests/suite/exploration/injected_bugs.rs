//! Tests the catalog of injected bugs, `tests/injected_bugs.toml`: it lists every switch, each bug is
//! caught by its invariant, and `why` identifies most bugs without knowing about them.
//!
//! `docs/development/injected-bugs.md` is generated from the catalog by `cargo xtask regenerate`.

use crate::lab::{self, plan_of, run_plan, with_seed};
use crate::support::files::{files_in, read_file, relative};
use crate::support::program::expect_code;
use serde::Deserialize;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use winstorm_explore::{Diagnosis, TrialRunner};
use winstorm_scenario::metrics::{RunResult, Verdict};
use winstorm_scenario::{Plan, schema};
use winstorm_test_size::sample;
use winstorm_test_support::digests::on_two_threads;
use winstorm_test_support::generated;

const PROTOCOLS: [&str; 5] = ["WINS", "NetBT", "DHCP", "browsers", "clusters"];
const PAGE: &str = "docs/development/injected-bugs.md";
/// The marker below which the page is generated.
const MARK: &str = "<!-- tests/suite/exploration/injected_bugs.rs generates the rest from tests/injected_bugs.toml. -->\n";

/// An entry in the catalog, whose header comment explains the fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CatalogueEntry {
    protocol: String,
    what: String,
    seen: String,
    rule: String,
    scenario: String,
    seed: u64,
    host: String,
    object: String,
    step: Vec<String>,
}

impl CatalogueEntry {
    fn is_named_in(&self, text: &str) -> bool {
        let text = text.to_lowercase();
        let has = |word: &String| text.contains(&word.to_lowercase());
        let mut words = text.split(|c: char| !c.is_alphanumeric() && !"-_<\\".contains(c));
        words.any(|word| word == self.host.to_lowercase())
            && has(&self.object)
            && self.step.iter().any(has)
    }
}

fn catalogue() -> BTreeMap<String, CatalogueEntry> {
    let text = read_file("tests/injected_bugs.toml");
    toml::from_str(&text).unwrap_or_else(|error| panic!("{error}"))
}

fn run_with(injected: &str, scenario: &str, seed: u64) -> (Arc<Plan>, RunResult) {
    let plan = plan_of(scenario, &[&format!("vary.bug={injected}")]);
    let result = run_plan(&plan, with_seed(seed));
    (plan, result)
}

/// Returns the values that any `injected_bugs` key accepts within this part of the schema.
fn switches(schema: &Value) -> BTreeSet<String> {
    let own = schema.pointer("/injected_bugs/anyOf/0/items/anyOf/0/enum");
    let own = own.and_then(Value::as_array).into_iter().flatten();
    let below = schema.as_object().into_iter().flat_map(|table| table.values());
    let below = below.chain(schema.as_array().into_iter().flatten()).flat_map(switches);
    own.filter_map(Value::as_str).map(String::from).chain(below).collect()
}

#[test]
fn the_catalogue_has_every_switch_and_no_other() {
    let schema = serde_json::from_str(&schema(winstorm::plugins().vocabulary()))
        .expect("the schema is JSON");
    assert_eq!(switches(&schema), catalogue().into_keys().collect());
}

#[test]
fn there_are_twenty_in_all_protocols_and_each_swarm_serves_five() {
    let all = catalogue();
    for (name, entry) in &all {
        let served = all.values().filter(|other| other.scenario == entry.scenario).count();
        let plan = lab::file_plan(&entry.scenario, &[]);
        assert!(served >= 5 && plan.swarm.is_some(), "{} serves {served}", entry.scenario);
        assert!((1..=1000).contains(&entry.seed) && (1..=3).contains(&entry.step.len()), "{name}");
    }
    assert!(all.len() >= 20, "only {}", all.len());
    assert_eq!(BTreeSet::from_iter(all.values().map(|entry| &*entry.protocol)), PROTOCOLS.into());
}

#[test]
fn each_is_found_by_its_invariant() {
    on_two_threads(&sample(catalogue()), |(name, entry)| {
        let (_, result) = run_with(name, &entry.scenario, entry.seed);
        let rule = result.first_failure().and_then(|failure| failure.violation.as_ref()?.invariant);
        assert_eq!(rule, Some(entry.rule.as_str()), "{name}, seed {}", entry.seed);
    });
}

#[test]
fn the_same_seeds_pass_without_injected_bugs() {
    let runs =
        BTreeSet::from_iter(catalogue().into_values().map(|entry| (entry.scenario, entry.seed)));
    on_two_threads(&sample(runs), |(scenario, seed)| {
        let (_, result) = run_with("nothing", scenario, *seed);
        assert_eq!(result.verdict(), Verdict::Pass, "{scenario}, seed {seed}");
    });
}

#[test]
#[ignore = "needs hundreds of runs"]
fn why_names_three_quarters_in_its_three_lines() {
    let all = Vec::from_iter(catalogue());
    let missed = on_two_threads(&all, |(name, entry)| {
        let (plan, result) = run_with(name, &entry.scenario, entry.seed);
        let failure = result.first_failure().unwrap_or_else(|| panic!("{name} is not found"));
        let runner = TrialRunner::default();
        let diagnosis = Diagnosis::new(&plan, &result, failure, &runner).expect("it has failed");
        let brief = diagnosis.why().expect("the run can be repeated").brief;
        let lines = String::from_iter(
            brief.iter().take(3).map(|step| format!("  {} {}\n", step.who, step.description)),
        );
        let wanted = format!("{name}: {}, {}, {:?}", entry.host, entry.object, entry.step);
        (!entry.is_named_in(&lines)).then(|| format!("{wanted} are not all in\n{lines}"))
    });
    let missed = Vec::from_iter(missed.into_iter().flatten());
    println!("{}", missed.concat());
    assert!(missed.len() * 4 <= all.len(), "{} of {} are not named", missed.len(), all.len());
}

#[test]
fn checkers_diagnosis_and_server_do_not_refer_to_them() {
    let blind = [
        "src/core/explore/",
        "src/tools/serve/",
        "src/tools/wins",
        "/history/",
        "/invariants",
        "/trace.rs",
    ];
    let spellings = |name: String| [name.replace('-', "_"), name.replace('-', ""), name];
    // The ways to access the switches and the catalog. `shrink` may know that scenarios have such a
    // key.
    let ways = [".injected_bugs", ".has_injected_bug(", ".has_bug(", "injected_bugs.toml"];
    let words =
        Vec::from_iter(catalogue().into_keys().flat_map(spellings).chain(ways.map(String::from)));
    let mut files = files_in(&["src"], &[""]);
    files.retain(|file| blind.iter().any(|part| relative(file, "").contains(part)));
    for part in blind {
        assert!(files.iter().any(|file| relative(file, "").contains(part)), "no path has {part}");
    }
    for file in files {
        let text = read_file(&file).to_lowercase();
        assert_eq!(words.iter().find(|word| text.contains(*word)), None, "{}", file.display());
    }
}

#[test]
fn generated_page_is_current() {
    let (all, old) = (catalogue(), read_file(PAGE));
    let mut new = format!("{}{MARK}", old.split_once(MARK).expect("the page has the marker").0);
    for plugin in PROTOCOLS {
        new += &format!("\n## Bugs in {plugin}\n");
        for (name, entry) in all.iter().filter(|(_, entry)| entry.protocol == plugin) {
            let CatalogueEntry { what, seen, rule, scenario, seed, .. } = entry;
            new += &format!(
                "\n### {name}\n\n{what}\n\n- Real-world evidence: {seen}\n- Violated invariant: \
                 `{rule}`\n- To reproduce: `winstorm why {scenario} --seed {seed} --set \
                 vary.bug={name}`\n"
            );
        }
    }
    generated::check(PAGE, new);
}

/// A violated invariant fails a scenario even if the scenario does not ask for it, so authors need
/// not know the invariants.
#[test]
#[ignore = "diagnosing the failure needs many runs"]
fn a_violation_fails_a_scenario_that_does_not_ask_for_it() {
    let entry = &catalogue()["late-rearm"];
    assert!(!read_file(&entry.scenario).contains("violation"));
    for (injected, code) in [("nothing", 0), ("late-rearm", 1)] {
        let (seed, set) = (entry.seed.to_string(), format!("vary.bug={injected}"));
        let output =
            expect_code(code, &["run", &entry.scenario, "--seed", &seed, "--set", &set]).stdout;
        let named = output.contains("FAIL  mars: changes-are-saved");
        assert_eq!(named, code == 1, "{injected}: a violated invariant must be named:\n{output}");
    }
}
