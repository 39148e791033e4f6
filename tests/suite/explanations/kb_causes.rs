//! Tests that `why` names the documented cause when a knowledge base scenario runs with the
//! overrides in its `harm` key.

use crate::lab::{plan_of, run_default};
use crate::support::files::read_file;
use winstorm_explore::{Diagnosis, TrialRunner};
use winstorm_scenario::metrics::Cause;

/// Each scenario with the code of its first cause and words of that cause's summary.
const CASES: [(&str, &str, &str); 14] = [
    ("BRWS-3.3.7", "browser.master-not-missed", "without forcing an election"),
    ("Q120896", "nbt.lmhosts-not-preloaded", "is in an #INCLUDE file"),
    ("Q126263", "nbt.lmhosts-not-preloaded", "limit of 100 #PRE lines, so"),
    ("Q136458", "datagram.one-member-only", "sender-new"),
    ("Q137849", "wins.pull-refused", "head-new refuses"),
    ("Q152076", "browser.list-truncated", "64 KB"),
    ("Q163112", "dhcp.option-value", "(NetBIOS scope) to Sales"),
    ("Q173519", "network.delay", "before holder-new had answered"),
    ("Q190506-record", "wins.replica-invalid", "from head-new"),
    ("Q190506-stamp", "wins.time-stamp-too-late", "STOCK<1C>"),
    ("Q217057", "cluster.name-without-address", "NetBIOS is disabled on"),
    ("Q249866", "nbt.unreachable-adapter", "10.4.0.20"),
    ("Q293127", "browser.anonymous-refused", "pdc-new"),
    ("Q316772", "cluster.key-held-open", "Inventory"),
];

/// Returns the codes that the cases assert.
pub(super) fn asserted_codes() -> Vec<String> {
    CASES.iter().map(|(_, code, _)| code.to_string()).collect()
}

/// Returns the causes that the investigators find for the scenario `name`.
fn causes(name: &str) -> Vec<Cause> {
    let file = format!("{}/scenarios/kb/{name}.toml", env!("CARGO_MANIFEST_DIR"));
    let scenario: toml::Table = toml::from_str(&read_file(&file)).expect("valid TOML");
    let harm = scenario["kb"]["harm"].as_array().expect("a list of overrides");
    let plan = plan_of(&file, &Vec::from_iter(harm.iter().filter_map(|setting| setting.as_str())));
    let result = run_default(&plan);
    let failure = result.first_failure().expect("the harm makes the run fail");
    let runner = TrialRunner::default();
    let diagnosis = Diagnosis::new(&plan, &result, failure, &runner).expect("it has failed");
    diagnosis.causes().expect("a replay").causes
}

#[test]
fn the_documented_cause_comes_first() {
    for (name, code, words) in CASES {
        let found = causes(name);
        let is_right =
            found.first().is_some_and(|cause| cause.code == code && cause.summary.contains(words));
        assert!(is_right, "{name}: {found:?}");
    }
}

#[test]
fn an_exhausted_scope_accounts_for_unaccepted_offers() {
    let found = causes("Q138222");
    assert!(
        found.iter().any(|cause| cause.summary.contains("10 held for 15 min by offers")),
        "{found:?}"
    );
}
