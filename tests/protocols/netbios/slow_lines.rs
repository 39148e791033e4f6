//! Tests of replication over slow and long lines, and of large databases.

use crate::lab::{errors_of, figure, holds, run};
use std::fmt::Write;
use winstorm_scenario::metrics::RunResult;

/// A branch that pulls the records of the computers at the head office, first at 00:30. Each
/// computer has 144 bytes of records.
struct Branch {
    /// The profile of both servers.
    profile: &'static str,
    computers: u32,
    /// The keys of the line.
    line: String,
    /// Further keys of the scenario.
    more: &'static str,
}

impl Branch {
    fn new(profile: &'static str, computers: u32, line: &str) -> Branch {
        Branch { profile, computers, line: line.into(), more: "" }
    }

    fn text(&self) -> String {
        let Branch { profile, computers, line, more } = self;
        format!(
            "title = 'a pull over a line'
             duration = '59min'
             subnet.head = '10.1.0.0/16'
             subnet.branch = '10.2.0.0/24'
             link.line = {{ joins = ['head', 'branch'], {line} }}
             host.near.on = 'head'
             host.near.boot = '0s'
             host.near.profile = '{profile}'
             host.near.wins.pull_from = ['far']
             # The server must have all names before the first pull.
             host.near.cpu.registration = '1ms'
             host.far.on = 'branch'
             host.far.boot = '0s'
             host.far.profile = '{profile}'
             host.far.wins.pull_from = ['near']
             host.'pc-{{1..{computers}}}' = {{ on = 'head', boot = '5min..15min', nbt.servers = ['near'] }}
             expect = [{{ goal = 'agreement', databases_agree = true, after = '30min', within = '28min' }}]
             {more}"
        )
    }

    fn run(&self) -> RunResult {
        run(&self.text())
    }

    /// Asserts that the first pull succeeds.
    #[track_caller]
    fn assert_replicates(&self) -> RunResult {
        let result = self.run();
        assert!(holds(&result, "agreement"), "{}: {}", self.profile, self.line);
        assert_eq!(result.warnings, [""; 0], "{}: {}", self.profile, self.line);
        result
    }
}

#[test]
fn on_a_line_without_loss_a_pull_finishes_and_its_bytes_cross_about_once() {
    let bytes = |result: &RunResult| figure(result, "net.bytes");
    let on_a_fast_line = bytes(&Branch::new("nt40-sp6", 300, "delay = '1ms'").assert_replicates());
    for profile in ["nt40-sp6", "w2k", "w2k3", "samba"] {
        for (rate, delay) in [(9_600, 30), (19_200, 300), (64_000, 30), (256_000, 700)] {
            let line = format!("bandwidth = '{rate}bit/s', delay = '{delay}ms'");
            let result = Branch::new(profile, 300, &line).assert_replicates();
            // The records are 43 KB, and are counted on each of three hops.
            let repeated = (bytes(&result) - on_a_fast_line) / (3.0 * 43_200.0);
            assert!(repeated < 0.3, "{profile}, {line}: {repeated}");
        }
    }
}

#[test]
fn a_queue_must_hold_a_full_packet() {
    Branch::new("nt40-sp6", 300, "bandwidth = '64kbit/s', queue = '1500B'").assert_replicates();
    let errors =
        errors_of(&Branch::new("nt40-sp6", 1, "bandwidth = '64kbit/s', queue = '1KB'").text());
    assert!(errors.contains("cannot hold a full packet of 1,500 bytes"), "{errors}");
}

#[test]
fn a_response_may_take_over_a_minute_unless_samba_waits_for_it() {
    let line = "bandwidth = '9600bit/s', delay = '30ms'";
    Branch::new("nt40-sp6", 1000, line).assert_replicates();
    let result = Branch::new("samba", 1000, line).run();
    assert!(!holds(&result, "agreement"));
    insta::assert_snapshot!(result.warnings.join("\n").replace(": ", ":\n"), @r"
    9 pulls by far from near failed without any fault, last at 00:57:21.668:
    Samba allows 60 s for a whole response, and gave up after 65,700 of 144,288 bytes
    ");
}

#[test]
fn only_a_pull_that_no_fault_or_stopped_partner_explains_gives_a_warning() {
    let warns = |more| {
        let result = Branch { more, ..Branch::new("nt40-sp6", 1, "delay = '30ms'") }.run();
        result.warnings.iter().any(|warning| warning.contains("without any fault"))
    };
    assert!(!warns("fault = [{ at = '29min', lasts = '5min', link_down = 'line' }]"));
    assert!(!warns("fault = [{ at = '29min', power_cut = 'near' }]"));
    assert!(!warns("step = [{ at = '29min', shut_down = 'near' }]"));
    let stranger = "host.stranger = { on = 'branch', boot = '1min', wins.pull_from = ['near'] }
                    fault = [{ at = '20min', power_cut = 'pc-1' }]";
    assert!(warns(stranger));
    let elsewhere = "host.stranger = { on = 'branch', boot = '1min', wins.pull_from = ['near'] }
                     subnet.annex = '10.3.0.0/24'
                     link.other.joins = ['head', 'annex']
                     fault = [{ at = '1s', delay = { on = 'other', by = '1ms' } }]";
    assert!(warns(elsewhere));
}

#[test]
#[ignore = "10,000 computers"]
fn ten_thousand_computers_replicate_over_a_long_line() {
    for profile in ["nt40-sp6", "samba"] {
        Branch::new(profile, 10_000, "bandwidth = '1544kbit/s', delay = '200ms'")
            .assert_replicates();
    }
    let slow = Branch::new("samba", 10_000, "bandwidth = '128kbit/s', delay = '200ms'").run();
    assert!(!holds(&slow, "agreement"));
}

/// Real Linux needed 9.5 s for this response, and a real Samba had stored it after 24 s.
#[test]
#[ignore = "10,000 computers"]
fn a_response_is_stored_after_it_has_arrived_as_measured() {
    let line = "bandwidth = '1544kbit/s', delay = '200ms'";
    let seconds_until_stored = |more| {
        let result = Branch { more, ..Branch::new("samba", 10_000, line) }.assert_replicates();
        // The databases differ from one pull to the next, whose request follows one round trip.
        figure(&result, "databases.total_divergence_time") - 1800.0 - 0.4
    };
    let transfer = seconds_until_stored("host.far.cpu.replication = '1ns'");
    assert!((7.0..12.0).contains(&transfer), "{transfer}");
    let stored = seconds_until_stored("");
    assert!((21.0..27.0).contains(&stored), "{stored}");
    // Samba's timeout does not cover the storing.
    assert!(seconds_until_stored("host.far.cpu.replication = '5ms'") > 150.0);
}

#[test]
#[ignore = "30,000 computers"]
fn one_response_brings_the_records_of_thirty_thousand_computers() {
    let mut branch = Branch::new("samba", 30_000, "delay = '1ms'");
    branch.assert_replicates();
    branch.profile = "w2k3";
    branch.assert_replicates();
}

/// Microsoft's planning example: three hubs, twelve branches at 64 kbit/s and 10,000 clients. Its bound is
/// the sum of the pull intervals on the longest path: 1 h + 30 min + 1 h.
#[test]
#[ignore = "10,000 computers and 15 servers"]
fn the_planning_example_stays_within_its_published_bound() {
    const MORNING: &str = "boot = '04:00..06:00'";
    const TRUNK: &str = "bandwidth = '512kbit/s', delay = '20ms'";
    const LINE: &str = "bandwidth = '64kbit/s', delay = '30ms'";
    let mut text = "title = 'three hubs and twelve branches'\nduration = '12h'\n".to_string();
    for hub in 1..=3 {
        let (next, last) = (hub % 3 + 1, (hub + 1) % 3 + 1);
        let branches = hub * 4 - 3..=hub * 4;
        let partners = String::from_iter(branches.clone().map(|n| format!(", 'wins-{n}'")));
        writeln!(
            text,
            "subnet.hub-{hub} = '10.{hub}.0.0/16'
             link.core-{hub} = {{ joins = ['hub-{hub}', 'hub-{next}'], {TRUNK} }}
             host.center-{hub}.on = 'hub-{hub}'
             host.center-{hub}.wins.pull_interval = '1h'
             host.center-{hub}.wins.pull_from = [
                 {{ host = 'center-{next}', interval = '30min' }},
                 {{ host = 'center-{last}', interval = '30min' }}{partners}]
             host.'h{hub}-{{1..2000}}' = {{ on = 'hub-{hub}', {MORNING}, nbt.servers = ['center-{hub}'] }}"
        )
        .unwrap();
        for n in branches {
            writeln!(
                text,
                "subnet.branch-{n} = '10.1{n:02}.0.0/16'
                 link.line-{n} = {{ joins = ['branch-{n}', 'hub-{hub}'], {LINE} }}
                 host.wins-{n}.on = 'branch-{n}'
                 host.wins-{n}.wins = {{ pull_interval = '1h', pull_from = ['center-{hub}'] }}
                 host.'b{n}-{{1..333}}' = {{ on = 'branch-{n}', {MORNING}, nbt.servers = ['wins-{n}'] }}"
            )
            .unwrap();
        }
    }
    let result = run(&text);
    let minutes = figure(&result, "replication.lag") / 60.0;
    assert!((60.0..=150.0).contains(&minutes), "{minutes}");
    assert_eq!(result.warnings, [""; 0]);
}
