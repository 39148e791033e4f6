//! Tests that neither the size of a checkpoint, the number of changes nor the speed of the network
//! meets a limit that decides the result.

use crate::history::Case;
use crate::lab;

const QUORUM_DISK: &str = "quorum = 'q'\ndisk.q.letter = 'Q'";
const NODE_SET: &str = "quorum = 'majority-node-set'";

/// A cluster with a service on node 1 that counts in its checkpointed key.
struct Counter {
    nodes: u8,
    profile: &'static str,
    /// The keys of the only subnet.
    line: &'static str,
    /// The size of the key's other values.
    kilobytes: usize,
    /// The interval between two counts.
    every: &'static str,
    duration: &'static str,
}

impl Counter {
    const SMALL: Counter = Counter {
        nodes: 2,
        profile: "w2k3",
        line: "",
        kilobytes: 0,
        every: "1min",
        duration: "15min",
    };

    fn run(&self, more: &str) -> Case {
        Case::run_plan("limits", lab::plan(&self.text(more)))
    }

    /// Returns the scenario. `more` continues the cluster's table.
    fn text(&self, more: &str) -> String {
        let Counter { nodes, profile, line, kilobytes, every, duration } = self;
        // A character takes two bytes in a hive.
        let value = |number| format!("\"v{number}\"=\"{}\"\n", "x".repeat(5000));
        let values = String::from_iter((0..kilobytes / 10).map(value));
        format!(
            r#"
title = "a service counts in its checkpointed key"
duration = "{duration}"
[subnet.lan]
network = "10.1.0.0/24"
{line}
[host."node-{{1..{nodes}}}"]
on = "lan"
profile = "{profile}"
boot = "0s"
service.Counter.starts_in = "1s"
service.Counter.writes = {{ key = 'Software\Counter', value = "Count", every = "{every}" }}
registry = '''
REGEDIT4

[HKEY_LOCAL_MACHINE\Software\Counter]
{values}'''
[cluster.mars]
nodes = "node-*"
networks.lan = "all"
group.count.starts_on = "node-1"
group.count.resource.counter = {{ type = "generic-service", service = "Counter", checkpoints = ['Software\Counter'] }}
{more}"#
        )
    }
}

fn power_cut(at: &str) -> String {
    format!("[[fault]]\nat = '{at}'\npower_cut = 'node-1'")
}

/// Returns the number of lost changes, and whether it is only a lower bound.
fn lost(case: &Case) -> (f64, bool) {
    let metric = case.result.metrics.iter().find(|metric| metric.name == "cluster.lost_changes");
    metric.map(|metric| (metric.max, metric.is_lower_bound)).expect("the key is checkpointed")
}

#[test]
fn lost_changes_are_exact_after_tens_of_thousands_of_writes() {
    for (delay, count) in [("3min", 374.0), ("5min", 24_374.0)] {
        let delay = format!("cluster.mars.checkpoint_save_delay={delay}");
        let case = Case::run_in("tests/protocols/cluster/data", "frequent-writes", &[&delay]);
        assert_eq!(lost(&case), (count, false), "{delay}");
    }
}

#[test]
fn a_majority_node_set_saves_a_checkpoint_of_any_size() {
    // The size is above both 4 MiB and the 16 MiB of an SMB frame.
    let counter = Counter { nodes: 3, kilobytes: 17_000, duration: "5min", ..Counter::SMALL };
    let case = counter.run(&format!("{NODE_SET}\n{}", power_cut("200s")));
    assert_eq!(lost(&case), (0.0, false));
    assert!(case.figure("cluster.checkpoint_saves") >= 2.0);
}

#[test]
fn a_failed_save_is_not_blamed_on_a_quorum_disk_that_does_not_exist() {
    let more = format!(
        r#"quorum = "local"
[[fault]]
at = "5min"
lasts = "2min"
full_disk = "node-1"
[[step]]
at = "6min"
set_registry = {{ on = "node-1", key = 'Software\Counter', value = "Long", data = "{}" }}
{}
lasts = "10s"
[[expect]]
always = "nothing is lost"
lost_changes.at_most = 0"#,
        "x".repeat(10_000),
        power_cut("7min")
    );
    let cause = Counter { nodes: 1, every: "1h", ..Counter::SMALL }.run(&more).cause();
    assert_eq!(cause.code, "cluster.checkpoint-write-failed");
    assert!(cause.summary.ends_with("the node's local quorum could not be written."), "{cause:?}");
}

/// Asserts that a large key changes no outcome, and crosses the line about `times` times.
fn assert_crosses(counter: Counter, more: &str, times: f64) {
    let case = counter.run(more);
    let idle = Counter { kilobytes: 0, ..counter }.run(more);
    for metric in [
        "cluster.joined",
        "cluster.regroups",
        "cluster.checkpoint_saves",
        "cluster.checkpoint_restores",
    ] {
        assert_eq!(case.figure(metric), idle.figure(metric), "{metric}, {}", counter.line);
    }
    let crossings =
        (case.figure("net.bytes") - idle.figure("net.bytes")) / (counter.kilobytes * 1000) as f64;
    assert!((0.8..1.25).contains(&(crossings / times)), "{crossings} times, {}", counter.line);
}

#[test]
fn a_share_may_take_minutes_to_receive_or_send_a_checkpoint() {
    // At this delay, TCP's window needs over two minutes for the key.
    let counter = Counter {
        nodes: 3,
        line: "delay = '100ms'",
        kilobytes: 6000,
        every: "30min",
        duration: "65min",
        ..Counter::SMALL
    };
    let more = format!("{NODE_SET}\n[[fault]]\nat = '42min'\npower_cut = 'quorum-owner'");
    // The save goes to two shares. The next owner claims the files of the
    // remaining share, installs them there, and sends the key to the node that restores it.
    assert_crosses(counter, &more, 5.0);
}

#[test]
fn a_majority_node_set_forms_on_a_slow_network_or_is_warned_of() {
    for line in ["bandwidth = '9600bit/s'", "bandwidth = '19200bit/s'", "delay = '300ms'"] {
        let text = Counter { nodes: 3, line, ..Counter::SMALL }.text(NODE_SET);
        assert!(lab::warnings_of(&text).contains("at most 500 ms (KB 280743)"), "{line}");
    }
    for (nodes, line) in [(3, "bandwidth = '28800bit/s'"), (5, "bandwidth = '33600bit/s'")] {
        let counter = Counter { nodes, line, kilobytes: 200, every: "5min", ..Counter::SMALL };
        assert_eq!(lab::warnings_of(&counter.text(NODE_SET)), "");
        let case = counter.run(NODE_SET);
        let figures = ["cluster.formed", "cluster.joined"].map(|metric| case.figure(metric));
        assert_eq!(figures, [1.0, f64::from(nodes - 1)], "{line}");
    }
}

#[test]
fn a_checkpoint_is_restored_and_saved_over_a_slow_line() {
    // Each size needs more than the ten minutes of a file request's timeout.
    // Node 2 starts first, and so owns the quorum disk.
    let more = format!("{QUORUM_DISK}\n[host.node-1]\nboot = '30s'");
    for (line, kilobytes) in [("bandwidth = '9600bit/s'", 600), ("bandwidth = '64kbit/s'", 5000)] {
        let counter =
            Counter { line, kilobytes, every: "30min", duration: "59min", ..Counter::SMALL };
        assert_crosses(counter, &more, 2.0);
    }
}

#[test]
fn a_node_joins_over_a_slow_line_although_the_database_takes_minutes() {
    for line in ["bandwidth = '9600bit/s'", "bandwidth = '64kbit/s'\ndelay = '300ms'"] {
        let counter =
            Counter { profile: "w2019", line, kilobytes: 300, every: "1h", ..Counter::SMALL };
        assert_crosses(
            counter,
            "disk_witness = 'q'\ndisk.q.letter = 'Q'\n[host.node-2]\nboot = '3min'",
            1.0,
        );
    }
}

#[test]
fn the_messages_of_an_availability_group_cross_a_slow_line_once() {
    let bytes = |line| {
        let counter = Counter { profile: "w2022", line, every: "1h", ..Counter::SMALL };
        let case = counter.run("group.sales.resource.sales.type = 'availability-group'");
        assert_eq!(case.figure("cluster.regroups"), 0.0, "{line}");
        case.figure("net.bytes")
    };
    let ratio = bytes("bandwidth = '9600bit/s'") / bytes("");
    assert!((0.8..1.25).contains(&ratio), "{ratio}");
}

#[test]
fn a_restore_can_lose_thousands_of_saved_changes() {
    // The disk of the only node goes back by nine minutes, in which it has saved every write.
    let counter = Counter { nodes: 1, every: "100ms", ..Counter::SMALL };
    let fault =
        "[[fault]]\nat = '12min'\nlasts = '1s'\nrestore = { on = 'node-1', image = '3min' }";
    let (count, is_lower_bound) = lost(&counter.run(&format!("quorum = 'local'\n{fault}")));
    assert!((5400.0..5500.0).contains(&count) && !is_lower_bound, "{count}, {is_lower_bound}");
}
