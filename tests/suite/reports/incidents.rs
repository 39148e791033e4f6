//! The reports on a run with several incidents leave none out, and claim no more than was checked.

use crate::support::assert_contains;
use crate::support::workspace::Workspace;
use serde_json::json;
use std::collections::BTreeSet;

/// Two WINS servers are separated while a host registers. Much later, one of them loses power.
pub(crate) const SPLIT_AND_OUTAGE: &str = "
title = 'a split and an outage'
duration = '4h'
subnet = { east = '10.1.0.0/24', west = '10.2.0.0/24' }
link.wan.joins = ['east', 'west']
host.wa = { on = 'east', wins = { partners = ['wb'], pull_interval = '10min' } }
host.wb = { on = 'west', wins = { partners = ['wa'], pull_interval = '10min' } }
host.'pc-{1..5}' = { on = 'east', boot = '2min', nbt.servers = ['wa', 'wb'] }
host.late = { on = 'west', boot = '70min', nbt.servers = ['wb'] }
workload.day.lookups = { hosts = 'pc-1', names = ['pc-2'], every = '4min', from = '40min' }
fault = [
    { label = 'split', at = '1h', lasts = '22min', link_down = 'wan' },
    { label = 'outage', at = '3h', lasts = '20min', power_cut = 'wa' },
]
";

/// A value is changed while its group is offline. Much later, the owner crashes before it has saved another.
pub(crate) const EDIT_AND_CRASH: &str = r"
title = 'an edit and a crash'
duration = '40min'
subnet.lan = '10.1.0.0/24'
host.'{one,two}' = { on = 'lan', profile = 'nt40', service.App.starts_in = '8s' }
cluster.mars.nodes = ['one', 'two']
cluster.mars.networks.lan = 'all'
cluster.mars.quorum = 'q'
cluster.mars.disk.q.letter = 'Q'
cluster.mars.checkpoint_save_delay = '30s'
cluster.mars.group.work.resource.app.type = 'generic-service'
cluster.mars.group.work.resource.app.service = 'App'
cluster.mars.group.work.resource.app.checkpoints = ['System\App']
step = [
    { at = '3min', set_registry = { on = 'owner-of work', key = 'System\App', value = 'Port', data = 80 } },
    { at = '5min', offline_group = 'work' },
    { at = '6min', set_registry = { on = 'owner-of work', key = 'System\App', value = 'Port', data = 4711 } },
    { at = '7min', online_group = 'work' },
    { at = '1795s', set_registry = { on = 'owner-of work', key = 'System\App', value = 'Size', data = 815 } },
]
fault = [{ label = 'crash', at = '30min', lasts = '5min', power_cut = 'owner-of work' }]
";

fn workspace(scenario: &str) -> Workspace {
    let folder = Workspace::with(&[]);
    folder.write("case.toml", scenario);
    folder
}

/// Returns whether a text of the chart `svg` is exactly `label`.
fn has_label(svg: &str, label: &str) -> bool {
    svg.split(['<', '>']).any(|text| text.trim() == label)
}

#[test]
fn each_headline_figure_is_shown_with_the_chart_of_its_own_fault() {
    let folder = workspace(SPLIT_AND_OUTAGE);
    let summary = folder.run(0, "run case.toml --out out --format json").json();
    assert_eq!(summary["headline"], json!(["failover.time", "fault.split.convergence_time"]));
    assert_contains(&folder.read("out/charts/overview.svg"), &["Failover time", "outage (wa)"]);
    assert_contains(
        &folder.read("out/charts/overview-2.svg"),
        &["Convergence time (split)", "changes that each server lacks", "01:10"],
    );
}

#[test]
fn a_sweep_opens_with_each_headline_figure() {
    let text = workspace(SPLIT_AND_OUTAGE).run(0, "sweep case.toml --seeds 1..2").stdout;
    let (opening, _) = text.split_once("\n\n").expect("several paragraphs");
    assert_contains(opening, &["Failover time", "Convergence time (split)"]);
}

#[test]
fn a_run_that_fails_to_converge_in_time_opens_with_its_convergence_time() {
    let goal = "expect = [{ goal = 'agree', databases_agree = true, after = 'heal of split', within = '1s' }]";
    let folder = workspace(&format!("{SPLIT_AND_OUTAGE}{goal}"));
    let summary = folder.run(1, "run case.toml --format json").json();
    assert_eq!(summary["headline"][0], "fault.split.convergence_time");
}

#[test]
fn a_longer_failover_of_a_cluster_does_not_hide_that_of_wins_clients() {
    let wins = "
        host.'{wa,wb}' = { on = 'lan', wins = {} }
        host.pc = { on = 'lan', boot = '16min', nbt.servers = ['wa', 'wb'] }
        fault = [{ label = 'wins', at = '15min', lasts = '5min', power_cut = 'wa' }, ";
    let folder = workspace(&EDIT_AND_CRASH.replace("fault = [", wins));
    assert_eq!(
        folder.run(0, "run case.toml --format json").json()["headline"],
        // The servers are no partners.
        json!([
            "cluster.work.downtime",
            "cluster.lost_changes",
            "fault.wins.convergence_time",
            "replication.lag"
        ])
    );
}

#[test]
fn lost_changes_belong_to_the_fault_or_step_that_lost_them() {
    assert_three_losses("both-nodes", "node-{1..2}");
}

#[test]
fn an_edit_belongs_to_its_step_although_the_cluster_takes_a_moment_to_go_offline() {
    let folder = workspace(&include_str!("../data/three-losses.toml").replace("nt40", "w2k"));
    let result = folder.run(0, "run case.toml --format json").json();
    let incidents = result["incidents"].as_array().unwrap().iter();
    let losses = incidents.filter(|own| own["title"] == "cluster.lost_changes");
    let uncharged = losses.filter(|own| own["blame"]["needed"] == json!([]));
    assert_eq!(Vec::from_iter(uncharged.map(|own| &own["amount"]["count"])), [1]);
}

#[test]
fn an_edit_where_the_resource_does_not_run_is_charged_to_no_fault() {
    assert_three_losses("node-1", "node-1");
}

/// Asserts the losses of two power cuts, and of an edit while the resource is offline. The edit is made on
/// the hosts of `selector`, which the summary calls `nodes`.
fn assert_three_losses(selector: &str, nodes: &str) {
    let folder =
        workspace(&include_str!("../data/three-losses.toml").replace("both-nodes", selector));
    let step = format!("set to 500 on {nodes}");
    let text = folder.run(0, "run case.toml").stdout;
    let (_, rows) = text.split_once("\nfaults\n").unwrap();
    let keys = ["cut (", "midwrite (", step.as_str(), "Lost registry changes: "];
    let mut seen = Vec::new();
    for line in rows.split(['\n', '·']).map(str::trim) {
        seen.extend(keys.iter().find_map(|key| Some(&line[line.find(key)?..])));
    }
    let expected = [
        "cut (node-1)",
        "Lost registry changes: 3",
        "midwrite (node-2)",
        "Lost registry changes: 6",
        step.as_str(),
        "Lost registry changes: 1",
    ];
    assert_eq!(seen, expected, "{text}");

    let result = folder.run(0, "run case.toml --format json").json();
    let incidents = result["incidents"].as_array().unwrap().iter();
    let charged = incidents.filter(|own| {
        own["title"] == "cluster.lost_changes" && own["blame"]["needed"] != json!([])
    });
    let mut counts = Vec::from_iter(charged.map(|own| own["amount"]["count"].as_u64().unwrap()));
    counts.sort_unstable();
    assert_eq!(counts, [3, 6]);
}

#[test]
fn losses_that_lie_far_apart_get_a_chart_each() {
    let folder = workspace(EDIT_AND_CRASH);
    folder.run(0, "run case.toml --out out");
    let edit = folder.read("out/charts/overview.svg");
    assert!(has_label(&edit, "4711") && !edit.contains("00:30"));
    let crash = folder.read("out/charts/overview-2.svg");
    assert!(has_label(&crash, "815") && !crash.contains("00:06"));
}

#[test]
fn the_outage_of_clients_has_a_lane_and_each_state_its_own_color() {
    let folder = Workspace::with(&["multi-site"]);
    folder.run(0, "run multi-site.toml --out out");
    let chart = folder.read("out/charts/overview.svg");
    assert!(has_label(&chart, "longest outage"));
    let (_, legend) = chart.split_once("Short bars:").expect("a legend");
    let samples = legend.split("<rect").skip(1);
    let colours = Vec::from_iter(samples.map(|sample| &sample.split_once("fill=").unwrap().1[..9]));
    assert!(
        colours.len() > 1 && BTreeSet::from_iter(&colours).len() == colours.len(),
        "{colours:?}"
    );
}

#[test]
fn a_sweep_shows_twelve_settings_and_the_converged_runs_of_five() {
    let goal = "expect = [{ goal = 'agree', databases_agree = true, after = 'heal of split', within = '3min' }]";
    // The runs have no fault time in common.
    let folder =
        workspace(&(SPLIT_AND_OUTAGE.replace("at = '1h'", "between = '60min..62min'") + goal));
    let sweep = |last: u32| {
        let vary = format!("host.w*.wins.pull_interval=5min..{last}min~step~1min");
        folder
            .run(1, &format!("sweep case.toml --seeds 1..2 --out out-{last} --vary {vary}"))
            .stdout
    };
    let rows =
        |text: &str| text.lines().filter(|line| line.starts_with("  pull_interval = ")).count();
    assert_eq!(rows(&sweep(16)), 12);
    let chart = folder.read("out-16/charts/convergence-time-split-share.svg");
    assert_contains(&chart, &["5 of 12 settings"]);

    let text = sweep(24);
    assert!(rows(&text) < 20);
    for minutes in 5..=24 {
        let setting = format!("pull_interval = {minutes}min");
        assert_eq!(text.contains(&setting), text.contains(&format!("\n  {setting} ")), "{text}");
    }
}

#[test]
fn a_scenario_without_expectations_is_done_in_every_output() {
    let folder = workspace(EDIT_AND_CRASH);
    folder.write("other.toml", SPLIT_AND_OUTAGE);
    for command in [
        "run case.toml --out run",
        "run case.toml other.toml",
        "sweep case.toml --seeds 1..2 --out sweep",
        "compare sweep",
    ] {
        let text = folder.run(0, command).stdout;
        assert!(text.starts_with("DONE") && !text.contains("passed"), "{text}");
    }
    for out in ["run", "sweep"] {
        assert_contains(&folder.read(&format!("{out}/summary.json")), &[r#""verdict": "done""#]);
        assert_contains(&folder.read(&format!("{out}/report.html")), &["DONE"]);
    }
    assert_eq!(folder.read("sweep/runs.csv").matches(",done,").count(), 2);
}

#[test]
fn json_has_the_whole_timeline() {
    let (cluster, _) = EDIT_AND_CRASH.split_once("step =").unwrap();
    let faults = "
        host.idle.on = 'lan'
        fault = [
            { every = '4min', lasts = '1min', power_cut = 'owner-of work' },
            { every = '1min', lasts = '1s', pause = 'idle' },
        ]";
    let folder = workspace(&format!("{cluster}{faults}"));
    let summary = folder.run(0, "run case.toml --set duration=4h --format json").json();
    let timeline = summary["timeline"].as_array().unwrap();
    let of_hosts = Vec::from_iter(timeline.iter().filter(|entry| entry["fault"] == false));
    assert!(of_hosts.len() > 400 && summary.get("timeline_omitted").is_none());
    assert!(of_hosts.last().unwrap()["at_s"].as_f64().unwrap() > 3.8 * 3600.0);
}
