//! Checks that every keyword for faults, steps and workloads, including those of protocols, is
//! exercised somewhere and documented in the reference.

use crate::lab::running_scenarios;
use crate::support::files::read_file;
use winstorm_scenario::{KeywordSelector, advanced_reference, reference};
use winstorm_test_support::generated;

const PAGE: &str = "docs/reference/keys.md";

/// The tests that run scenarios and check the results. Tests of error messages do not count.
const RUN: &[&str] = &[
    include_str!("../../protocols/browser/browsers.rs"),
    include_str!("../../protocols/cluster/availability_groups.rs"),
    include_str!("../../protocols/cluster/procedures.rs"),
    include_str!("../../../scenarios/programs/nmbd-election.toml"),
    include_str!("../reports/cluster_reports.rs"),
    include_str!("../data/cluster_reports_base.toml"),
    include_str!("../data/fault_effects_unfinished_commit.toml"),
    include_str!("../data/unfinished_intervals_apart.toml"),
    include_str!("each_of.rs"),
    include_str!("../exploration/survival.rs"),
    include_str!("../exploration/survival/cases.rs"),
    include_str!("../figures/expectations.rs"),
    include_str!("../simulation/fault_effects.rs"),
    include_str!("../simulation/triggers.rs"),
    include_str!("../simulation/routines.rs"),
    include_str!("../simulation/sites.rs"),
    include_str!("../figures/unfinished_intervals.rs"),
    include_str!("../simulation/registries.rs"),
    include_str!("../retirement/checklist.rs"),
    include_str!("../simulation/workloads_and_steps.rs"),
];

#[test]
fn every_keyword_is_run_by_a_scenario_or_a_test() {
    fn missing<T>(sources: &str, of: KeywordSelector<T>) -> Vec<&'static str> {
        let is_used = |word: &str| {
            sources.contains(&format!("{word} = ")) || sources.contains(&format!(".{word}]"))
        };
        winstorm::plugins()
            .keywords(of)
            .map(|word| word.key.name)
            .filter(|word| !is_used(word))
            .collect()
    }
    let sources = running_scenarios().iter().map(read_file).collect::<String>() + &RUN.concat();
    let missing = [
        missing(&sources, |p| p.keywords.faults),
        missing(&sources, |p| p.keywords.steps),
        missing(&sources, |p| p.keywords.workloads),
        missing(&sources, |p| p.keywords.probes),
        missing(&sources, |p| p.keywords.conditions),
        missing(&sources, |p| p.keywords.hosts),
        missing(&sources, |p| p.keywords.routers),
    ];
    assert_eq!(missing.concat(), [""; 0], "no scenario or test runs these keywords");
}

#[test]
fn generated_reference_is_current() {
    generated::check(PAGE, reference(&winstorm::plugins()));
    generated::check("docs/reference/advanced-keys.md", advanced_reference(&winstorm::plugins()));
}
