//! Tests `invariants_hold`: which invariants it checks and when, and which exceptions they allow. The
//! injected-bug tests show that each invariant catches its bug.

use crate::lab::{errors_of, run};
use crate::support::assert_contains;

const ALL: &str = "invariants_hold = true";

fn office(script: &str, expected: &str) -> String {
    format!(
        "title = 't'\nduration = '30min'\nsubnet.lan = '10.1.0.0/24'\n{script}\n[[expect]]\n\
         always = 'invariants'\n{expected}\n"
    )
}

/// Returns the first violated invariant and a description of the violation.
fn first_violation(script: &str, expected: &str) -> Option<String> {
    let violation = run(&office(script, expected)).first_failure()?.violation.clone()?;
    Some(format!("{}: {}", violation.invariant.unwrap_or_default(), violation.description))
}

/// Two B nodes want the same name, and the first does not defend it.
const QUIET: &str = "
host.first = { on = 'lan', nbt = { injected_bugs = ['no-defence'] } }
host.second = { on = 'lan', nbt = {} }
step = [{ at = '00:10', register = { on = 'second', name = 'FIRST#20' } }]
";

#[test]
fn only_requested_invariants_count_and_only_in_their_period() {
    let output = "unique-on-subnet: second owns FIRST<20>, and so does first on the same subnet";
    assert_eq!(first_violation(QUIET, ALL).as_deref(), Some(output));
    assert_eq!(
        first_violation(QUIET, "invariants_hold = ['unique-on-subnet']").as_deref(),
        Some(output)
    );
    assert_eq!(first_violation(QUIET, "invariants_hold = ['granted-only']"), None);
    assert_eq!(first_violation(QUIET, "invariants_hold = true\nfrom = '00:11'"), None);
}

#[test]
fn invariant_checking_changes_no_run() {
    let [with, without] = [ALL, "registered = {}"].map(|expected| run(&office(QUIET, expected)));
    assert_eq!(with.digest, without.digest);
}

#[test]
fn a_host_that_cannot_receive_a_claim_need_not_object() {
    for fault in [
        "pause = 'first'",
        "partition = ['first', 'second']",
        "loss = { on = 'lan', odds = '99%' }",
    ] {
        let script = format!("{QUIET}fault = [{{ at = '00:09', lasts = '2min', {fault} }}]");
        assert_eq!(first_violation(&script, ALL), None, "{fault}");
    }
}

#[test]
fn a_server_that_is_wiped_while_it_is_off_may_lose_its_records() {
    let script = "
        host.client = { on = 'lan', boot = '00:01', dhcp = true }
        fault = [
            { at = '00:10', lasts = '5min', power_cut = 'server' },
            { at = '00:11', lasts = '1min', wipe = 'server' },
        ]
        [host.server]
        on = 'lan'
        wins = { commit = 'strict' }
        dhcp_server = { wins = ['server'], scopes = [{ subnet = 'lan', range = '10.1.0.100..10.1.0.120' }] }";
    assert_eq!(first_violation(script, ALL), None);
}

#[test]
fn unknown_or_inapplicable_invariants_are_rejected() {
    for (rules, expected) in [
        ("['lease-keeps']", "unknown invariant `lease-keeps`"),
        ("['lease-kept']", "the invariant `lease-kept` does not apply"),
        ("[]", "no invariants to check"),
    ] {
        let text = office(QUIET, &format!("invariants_hold = {rules}"));
        assert_contains(&errors_of(&text), &[expected]);
    }
}

#[test]
fn every_invariant_is_documented() {
    let page = include_str!("../../../docs/protocols/invariants.md");
    let sets = winstorm::plugins().iter().flat_map(|plugin| plugin.instrumentation.invariant_sets);
    for rule in sets.flat_map(|catalog| catalog.invariants) {
        assert!(page.contains(&format!("| `{}` | {} |", rule.name, rule.description)), "{rule:?}");
    }
}
