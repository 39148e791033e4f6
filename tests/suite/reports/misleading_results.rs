//! Tests that summaries and charts do not hide an outage or leave a figure open to misreading.

use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_dir, temp_file};
use crate::support::program::output_of;

const OFFICE: &str = "title = 'office'
duration = '2h'
subnet.lan = '10.1.0.0/24'
host.wins = { on = 'lan', wins = {} }
host.files = { on = 'lan', nbt = { node_type = 'P', servers = ['wins'] } }
host.client = { on = 'lan', nbt = { node_type = 'P', servers = ['wins'] } }
workload.all.lookups = { hosts = 'client', names = ['files'], every = '1min', cache = false }
";

/// A cluster whose network name cannot come online, because WINS has a static mapping for it.
const PAYROLL: &str = "title = 'payroll'
duration = '20min'
subnet = { lan = '10.1.0.0/24' }
host.wins = { on = 'lan', wins.statics = [{ name = 'PAYROLL', addresses = ['10.1.0.99'] }] }
host.'n{1..2}' = { on = 'lan', profile = 'w2k3', nbt.servers = ['wins'] }
host.client = { on = 'lan', nbt.servers = ['wins'] }
workload.all.lookups = { hosts = 'client', names = ['PAYROLL'], every = '1min', from = '5min' }
expect = [{ always = 'found', downtime = { group = 'pay', at_most = '1min' }, until = '15min' }]
[cluster.c1]
nodes = ['n1', 'n2']
networks = { lan = 'all' }
quorum = 'q'
disk.q = { letter = 'Q' }
[cluster.c1.group.pay.resource]
ip = { type = 'ip-address', address = '10.1.0.60' }
name = { type = 'network-name', name = 'PAYROLL', depends_on = 'ip' }
";

fn output(code: i32, command: &str, scenario: &str, options: &[&str]) -> String {
    let (_folder, file) = temp_file("case.toml", scenario);
    output_of(code, &[&[command, arg(&file)], options].concat())
}

#[test]
fn a_sweep_does_not_pass_if_one_setting_is_always_inconclusive() {
    let folder = temp_dir();
    let [one, two, all] = ["1", "2", "all"].map(|name| folder.path().join(name));
    let sweep = |code, more: &[&str]| {
        let vary = ["--seeds", "1..2", "--vary", "host.wins.wins.migrate_on=false,true"];
        output(code, "sweep", PAYROLL, &[&vary, more].concat())
    };
    sweep(0, &["--shard", "1/2", "--out", arg(&one)]);
    sweep(0, &["--shard", "2/2", "--out", arg(&two)]);
    let merged = output_of(5, &["compare", arg(&one), arg(&two), "--out", arg(&all)]);
    for text in [sweep(5, &[]), merged] {
        assert_contains(&text, &["INCONCLUSIVE", "inconclusive  migrate_on = false: found"]);
        assert!(!text.contains("migrate_on = true: found"), "{text}");
    }
}

#[test]
fn a_group_that_is_not_online_at_the_end_is_named() {
    let never = "group \"pay\" never came online";
    assert_contains(&output(5, "run", PAYROLL, &[]), &[never]);
    assert_contains(&output(1, "why", PAYROLL, &[]), &["seed 1 is inconclusive", "`found`", never]);
    let migrate = ["--set", "host.wins.wins.migrate_on=true"];
    assert!(!output(0, "run", PAYROLL, &migrate).contains("cluster c1:"));
    let dead = format!("{PAYROLL}[[fault]]\nat = '19min'\nlasts = '10min'\ncrash = 'n*'");
    assert_contains(&output(0, "run", &dead, &migrate), &["\"pay\" ended the run offline"]);
}

#[test]
fn the_figures_of_a_fault_state_their_period_and_further_failures_get_a_hint() {
    let scenario = OFFICE.to_string()
        + "fault = [{ at = '30min', lasts = '10min', crash = 'wins' }]
expect = [
    { always = 'all', lookup_success = { at_least = '100%' } },
    { always = 'most', lookup_success = { at_least = '99%' } },
]";
    let text = output(1, "run", &scenario, &[]);
    assert_contains(&text, &["Failed lookups: 14 (from 00:30:34 to 00:39:28)", "--failure"]);
    assert_contains(&text, &["metrics of the whole run", "Lookups answered correctly"]);
    assert!(!text.contains("from 00:00:00 to"), "{text}");
    assert_contains(&output(0, "why", &scenario, &[]), &["select another with --failure"]);
}

#[test]
fn a_comparison_has_one_line_of_headings_and_no_repeated_column() {
    let scenario = OFFICE.to_string() + "fault = [{ at = '30min', lasts = '1s', crash = 'wins' }]";
    let text = output(0, "sweep", &scenario, &["--seeds", "1", "--vary", "fault.1.lasts=5min,1h"]);
    let mut table = text.lines().skip_while(|line| !line.starts_with("  setting"));
    assert!(table.nth(1).is_some_and(|line| line.starts_with("  lasts = 5min")), "{text}");
    assert!(text.contains("(1) ") && !text.contains("within 1 s"), "{text}");
}

#[test]
fn a_run_with_a_step_and_no_fault_has_an_overview() {
    let folder = temp_dir();
    let scenario = OFFICE.to_string() + "step = [{ at = '30min', stop_wins = 'wins' }]";
    output(0, "run", &scenario, &["--out", arg(folder.path())]);
    let chart = read_file(folder.path().join("charts/overview.svg"));
    assert_contains(&chart, &["Before and after the step", "Step 1 at 00:30:00"]);
}
