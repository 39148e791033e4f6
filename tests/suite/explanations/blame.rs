//! Which faults `run` and `why` charge, as a transcript. The inputs are in `data/blame`.

use crate::lab::{plan, run_default, with_blame};
use crate::support::workspace::Workspace;
use winstorm_explore::{TrialRunner, assign_blame};
use winstorm_scenario::metrics::account::Incident;
use winstorm_test_support::files::read_file;

/// A cluster whose group starts on node-1, with a client in another subnet.
const CLUSTER: &str = "title = 'three nodes'
duration = '20min'
subnet = { lan = '10.1.0.0/24', office = '10.3.0.0/24' }
link.wan.joins = ['lan', 'office']
host.'node-{1..3}' = { on = 'lan', profile = 'w2022' }
host.'desk-{1..40}' = { on = 'office', boot = 'off' }
cluster.prod = { nodes = ['node-1', 'node-2', 'node-3'], networks.lan = 'all', \
group.sales = { starts_on = 'node-1', resource.ip = { type = 'ip-address', address = '10.1.0.50' } } }
";

/// Returns the headline figures and the given sections of the output of `command`, on the scenario `text`.
fn transcript(text: &str, command: &str, sections: &[&str]) -> String {
    let folder = Workspace::with(&[]);
    folder.write("case.toml", text);
    let output = folder.run(0, &command.replacen("FILE", "case.toml", 1)).stdout;
    let mut blocks = output.split("\n\n");
    let opening = blocks.next().expect("the output has an opening").lines().skip(1);
    let is_figure = |line: &&str| !["digest", "Caveat"].iter().any(|word| line.contains(word));
    let figures = Vec::from_iter(opening.take_while(is_figure)).join("\n");
    let wanted = blocks.filter(|block| sections.iter().any(|title| block.starts_with(title)));
    format!("$ {command}\n{figures}\n{}\n\n", Vec::from_iter(wanted).join("\n"))
}

fn run_and_why(text: &str, metric: &str) -> String {
    transcript(text, "run FILE --set expect=[]", &["faults", "costliest"])
        + &transcript(text, &format!("why FILE --metric {metric}"), &["needed"])
}

#[test]
fn the_faults_that_are_charged_are_those_without_which_the_harm_falls() {
    let mut out = String::new();
    for (name, metric, comment) in [
        ("idle-reboot", "downtime", "The outage is as long without the reboot."),
        ("two-crashes", "downtime", "Without the first crash, the outage is much shorter."),
        ("cut-off-reboot", "downtime", "The node that reboots was already cut off."),
        (
            "suspended-pulls",
            "convergence",
            "The servers catch up at the same time without the blocked port.",
        ),
    ] {
        let text = read_file(format!("tests/suite/data/blame/{name}.toml"));
        out += &format!("# {name}: {comment}\n{}", run_and_why(&text, metric));
    }
    insta::assert_snapshot!(out);
}

#[test]
fn faults_that_suffice_help_or_wait_for_each_other_get_a_true_answer() {
    let idle = |n| format!("{{ at = '{}s', lasts = '1s', pause = 'desk-{n}' }},", 200 + n);
    let forty = String::from_iter((1..40).map(idle));
    let link = "{ label = 'link', at = '5min', lasts = '3min', link_down = 'wan' }";
    let wall = "{ label = 'wall', at = '5min', lasts = '3min', partition = ['lan', 'office'] }";
    let mut out = String::new();
    for (comment, faults) in [
        ("Either of two suffices.", format!("{link}, {wall}")),
        (
            "Two harm only together.",
            "{ label = 'a', at = '5min', lasts = '3min', power_cut = 'node-2' },
             { label = 'b', at = '5min', lasts = '3min', power_cut = 'node-3' }"
                .into(),
        ),
        (
            "The reboot moves the group in time, and so spares it the pause.",
            "{ label = 'reboot', at = '5min', lasts = '1min', reboot = 'node-1' },
             { label = 'pause', at = '12min', lasts = '2min', pause = 'node-1' }"
                .into(),
        ),
        (
            "The second fault waits for the failover that the first one causes.",
            "{ label = 'first', at = '5min', power_cut = 'node-1' },
             { label = 'second', at = '4min', lasts = '3min', link_down = 'wan', \
               when.nodes_up.at_most = 2 }"
                .into(),
        ),
        ("One of forty is needed.", format!("{forty} {link}")),
        (
            "Among forty, the pairs are too many to try.",
            format!("{} {link}, {wall}", &forty[idle(1).len()..]),
        ),
    ] {
        let text = format!("{CLUSTER}fault = [{faults}]\n");
        out += &format!("# {comment}\n{}", run_and_why(&text, "downtime"));
    }
    insta::assert_snapshot!(out);
}

#[test]
fn a_verdict_on_the_whole_run_needs_the_fault_without_which_it_passes() {
    let text = "title = 'two outages'
        duration = '3h'
        subnet.lan = '10.1.0.0/24'
        host.wins = { on = 'lan', wins = true }
        host.'{files,pc}' = { on = 'lan', nbt = { servers = ['wins'], node_type = 'P' } }
        workload.day.lookups = { hosts = 'pc', names = 'files', every = '1min', cache = false }
        expect = [{ always = 'lookups work', lookup_success.at_least = '90%' }]
        fault = [
            { label = 'small', at = '20min', lasts = '5min', power_cut = 'wins' },
            { label = 'big', at = '1h', lasts = '20min', every = '30min', power_cut = 'wins' },
        ]";
    insta::assert_snapshot!(transcript(text, "why FILE", &["needed", "cause"]));
}

#[test]
fn the_blame_is_for_the_outage_that_the_verdict_names() {
    let text = format!(
        "{CLUSTER}expect = [{{ always = 'up', downtime = {{ group = 'sales', at_most = '30s' }} }}]
        fault = [
            {{ label = 'short', at = '5min', lasts = '1min', link_down = 'wan' }},
            {{ label = 'long', at = '10min', lasts = '3min', link_down = 'wan' }},
        ]"
    );
    insta::assert_snapshot!(transcript(&text, "why FILE", &["needed"]));
}

#[test]
fn only_harm_after_a_fault_costs_reruns_and_a_sweep_charges_nothing() {
    let reruns = |faults: &str| {
        let plan = plan(&format!("{CLUSTER}fault = [{faults}]"));
        let (mut result, runner) = (run_default(&plan), TrialRunner::default());
        assert!(result.account.incidents.iter().all(|incident| incident.blame.is_none()));
        assign_blame(&plan, &mut result, &runner, None).unwrap();
        runner.counts().runs
    };
    let harmless = "{ at = '5min', lasts = '1min', delay = { on = 'wan', by = '1ms' } }";
    let cut = "{ label = 'cut', at = '6min', power_cut = 'node-1' }";
    assert_eq!([harmless, cut, &format!("{harmless}, {cut}")].map(reruns), [0, 1, 2]);

    let folder = Workspace::with(&[]);
    folder.write("case.toml", &format!("{CLUSTER}fault = [{cut}]"));
    folder.run(0, "sweep case.toml --seeds 1..2 --out out");
    let table = folder.read("out/runs.csv");
    let columns = table.lines().next().unwrap().split(',');
    assert!(
        columns.filter(|own| own.starts_with("fault.")).all(|own| own.contains("packets_sent"))
    );
    assert!(table.contains("failover.time") && table.contains("cluster.sales.downtime"));
}

#[test]
fn the_blame_for_a_failure_is_for_the_harm_that_its_verdict_names() {
    let office = "title = 'an office'
        duration = '6h'
        subnet.lan = '10.1.0.0/24'
        host.wins = { on = 'lan', wins = true }
        host.'{files,pc}' = { on = 'lan', nbt = { servers = ['wins'], node_type = 'P' } }
        workload.day.lookups = { hosts = 'pc', names = 'files', every = '1min', cache = false }";
    let off = |label, at, lasts| {
        format!("{{ label = '{label}', at = '{at}', lasts = '{lasts}', power_cut = 'wins' }}")
    };
    let owner_off = |label, at| {
        format!("{{ label = '{label}', at = '{at}', lasts = '3min', link_down = 'wan' }}")
    };
    let mut out = String::new();
    for (comment, network, condition, faults) in [
        (
            "Most of the failed lookups go with the long outage, but the short one misses the limit too.",
            office,
            "lookup_success.at_least = '99%'",
            [off("short", "20min", "10min"), off("long", "2h", "1h")],
        ),
        (
            "The verdict names a window, and the next one fails from its first lookup on.",
            &office.replace("'1min'", "'10s'"),
            "lookup_success = { at_least = '99%', window = '30min' }",
            [off("one", "1h", "20min"), off("two", "90min", "3min")],
        ),
        (
            "The verdict names the first of two violations.",
            office,
            "registered.hosts = 'files', from = '10min'",
            [off("early", "1h", "5min"), off("late", "5h", "5min")],
        ),
        (
            "The verdict names one of two outages that are equally long.",
            CLUSTER,
            "downtime = { group = 'sales', at_most = '30s' }",
            [owner_off("first", "5min"), owner_off("second", "10min")],
        ),
    ] {
        let text = format!(
            "{network}\nexpect = [{{ always = 'it works', {condition} }}]\nfault = [{}]",
            faults.join(", ")
        );
        out += &format!("# {comment}\n{}", transcript(&text, "why FILE", &["needed"]));
    }
    insta::assert_snapshot!(out);
}

#[test]
fn an_overload_that_may_return_is_charged_as_a_lower_bound() {
    let text = "title = 'power returns'
        duration = '70min'
        subnet.plant = { network = '10.8.0.0/22', site = 'plant' }
        host.wins = { on = 'plant', wins = true, boot_takes = '20s' }
        host.'pc-{1..400}' = { on = 'plant', boot = '00:05..00:40', nbt.servers = ['wins'] }
        fault = [{ label = 'blackout', at = '01:00', lasts = '5min', power_cut = 'site plant' }]";
    let out = transcript(text, "run FILE", &["faults"]);
    assert!(out.contains("WINS server overloaded: until the end (at least "), "{out}");
}

#[test]
fn an_earlier_violation_that_a_fault_prevents_is_not_the_rest_of_a_later_one() {
    let text = "title = 'a record that must not exist'
        duration = '4h'
        subnet = { n = '10.1.0.0/24', s = '10.2.0.0/24' }
        link.wan.joins = ['n', 's']
        host.a = { on = 'n', wins = { partners = ['b'], pull_interval = '10min' } }
        host.b = { on = 's', wins = { partners = ['a'], pull_interval = '10min' } }
        host.guest = { on = 'n', boot = '00:46', nbt.servers = ['a'] }
        step = [
            { at = '00:58', tombstone_record = { on = 'a', name = 'GUEST<20>' } },
            { at = '02:30', put_record = { on = 'b', name = 'GUEST<20>', addresses = ['10.1.0.99'] } },
        ]
        fault = [{ label = 'innocent', at = '00:45', lasts = '15min', link_down = 'wan' }]
        expect = [{ always = 'b lacks it', server_lacks = { server = 'b', name = 'GUEST<20>' } }]";
    let out = transcript(text, "why FILE", &["needed"]);
    assert!(out.contains("violated at 02:30") && !out.contains("innocent"), "{out}");
}

#[test]
fn the_only_fault_is_not_charged_for_browse_lists_that_were_still_filling() {
    let text = "title = 'a harmless fault after the boots'
        duration = '1h'
        subnet.lan = '10.1.0.0/24'
        host.wins-1 = { on = 'lan', wins.partners = ['wins-2'] }
        host.wins-2 = { on = 'lan', wins.partners = ['wins-1'] }
        host.'pc-{1..4}' = { on = 'lan', boot = '10s..60s', browser = true, nbt.servers = ['wins-1'] }
        fault = [{ label = 'block', at = '60s', lasts = '30s', block = { to = 'wins-1', ports = [42] } }]";
    let result = with_blame(&plan(text));
    let is_of_lists = |own: &&Incident| own.title == "fault.block.list_recovery_time";
    let incident = result.account.incidents.iter().find(is_of_lists).expect("the lists lag");
    assert!(!incident.charges("block"), "{incident:?}");
}
