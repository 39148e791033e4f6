//! Tests that `why` explains the server and the name that a lag, a dispute or a convergence time names.

use super::name_waits::{codes, explain};
use crate::support::assert_contains;
use crate::support::files::read_file;
use winstorm_scenario::metrics::Findings;

const LAG: &str = "replication.lag";

/// The hub does not pull from `west`.
const MISSING_PARTNER: &str = "
title = 'a missing partner'
duration = '12h'
subnet.lan = '10.1.0.0/24'
host.hub = { on = 'lan', boot = '0s', wins.pull_from = ['east'] }
host.east = { on = 'lan', boot = '0s', wins.pull_from = ['hub'] }
host.west = { on = 'lan', boot = '0s', wins.pull_from = ['hub'] }
host.pc = { on = 'lan', boot = '1h', nbt.servers = ['west'] }
";

const LONG_OUTAGE: &str = "
title = 'a line is down for longer than a tombstone lives'
duration = '22d'
subnet = { head = '10.1.0.0/24', branch = '10.2.0.0/24' }
link.wan.joins = ['head', 'branch']
host.hub = { on = 'head', profile = 'w2k3', wins.partners = ['spoke'] }
host.spoke = { on = 'branch', profile = 'w2k3', wins.partners = ['hub'] }
host.pc = { on = 'head', profile = 'xp', boot = '5min', nbt.servers = ['hub'] }
step = [{ at = '3h', shut_down = 'pc' }]
fault = [{ label = 'line', at = '4h', lasts = '18d', link_down = 'wan' }]
";

fn case(name: &str) -> String {
    read_file(format!("tests/suite/data/convergence/{name}.toml"))
}

/// Explains the longest dispute, which has no waits.
fn dispute(text: &str) -> Findings {
    let (plan, result) =
        super::name_waits::limited(&crate::lab::plan(text), &["replication.dispute_time"]);
    super::name_waits::investigate(&plan, &result, 0)
}

#[test]
fn a_tombstone_that_expired_during_a_cut_explains_the_replica_that_stays() {
    for metric in ["fault.line.convergence_time", LAG] {
        let findings = explain(LONG_OUTAGE, metric);
        assert_eq!(codes(&findings), ["wins.deletion-not-replicated", "network.link-down"]);
        let words = ["spoke keeps its active replica of PC<", "tombstone that hub made", "expired"];
        assert_contains(&findings.causes[0].summary, &words);
    }
}

#[test]
fn a_lag_that_the_run_cuts_short_has_the_cause_of_its_own_record() {
    assert_eq!(codes(&explain(&case("deleted"), LAG)), ["wins.deletion-not-replicated"]);
    assert_eq!(codes(&explain(&case("no-partners"), LAG)), ["wins.no-partner-path"]);
    let findings = explain(MISSING_PARTNER, LAG);
    assert_eq!(codes(&findings), ["wins.no-pull-partner"]);
    assert_contains(&findings.causes[0].summary, &["hub does not list west as a partner"]);
}

#[test]
fn a_lag_that_a_release_cuts_short_is_blamed_on_the_failed_pulls() {
    let findings = explain(&case("evening"), LAG);
    assert!(findings.causes.iter().any(|cause| cause.fault.as_deref() == Some("f")));
    assert!(!codes(&findings).contains(&"wins.server-cut-off"), "{:?}", codes(&findings));
}

#[test]
fn a_dispute_has_the_cause_for_which_its_servers_differ() {
    for (name, code, record) in [
        ("static-conflict", "wins.static-mapping", "PRINTER<"),
        ("only-dynamic", "wins.only-dynamic", "PRINTER<"),
        ("two-claims", "nbt.duplicate-across-servers", "FILES<"),
    ] {
        let findings = dispute(&case(name));
        assert_eq!(codes(&findings).first(), Some(&code), "{name}");
        assert_contains(&findings.causes[0].summary, &[record]);
    }
}
