//! Tests what `why`, `show`, the pictures and the caveats say about the votes of a failover cluster.

use crate::lab;
use std::fmt::Write;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_cluster::plugin;
use winstorm_explore::{
    Diagnosis, RunOptions, TrialRunner, run_keeping_world, state, weigh_assumptions,
};
use winstorm_scenario::metrics::{LaneTone, Verdict};
use winstorm_scenario::{ExplainSections, Plan};

const SHARE: &str = "file_share_witness = 'fs'";
const DISK: &str = "disk_witness = 'q'\ndisk.q.letter = 'Q'";
const CLUSTERED_WINS: &str = r"disk.w.letter = 'W'
    group.names.resource.w.type = 'physical-disk'
    group.names.resource.ip = { type = 'ip-address', address = '10.1.0.50' }
    group.names.resource.wins = { type = 'wins', database_path = 'W:\wins\', depends_on = ['w', 'ip'] }";
const ONLINE: &str = "group_online = 'g'";
const N2_UP: &str = "nodes_up = { nodes = 'n2' }";
const QUICK: &str = "metric = { name = 'cluster.g.downtime', at_most = '2s' }";

const N1_DIES: &str = "fault = [{ at = '3min', power_cut = 'n1' }]";
const N2_DIES: &str = "fault = [{ at = '3min', power_cut = 'n2' }]";
const SPLIT: &str = "fault = [{ at = '3min', partition = ['n1', 'n2'] }]";
const UNEVEN: &str = "fault = [{ at = '3min', partition = ['n2', ['n4', 'n5']] }]";
const N1_IS_UNPLUGGED: &str =
    "fault = [{ at = '3min', cut_network = { network = 'lan', nodes = 'n1' } }]";
const N2_FLAPS: &str = "fault = [{ at = '3min', power_cut = 'n2', lasts = '1min' }]";
const N2_IS_WIPED: &str = "fault = [{ at = '3min', wipe = 'n2', lasts = '1min' }]";
const FORCED_MINORITY: &str = "fault = [{ at = '3min', partition = ['n{1..2}', 'n3'] }]
    step = [{ at = '4min', start_cluster_service = { on = 'n3', switches = ['fixquorum'] } }]";
const STARTS_LATE_AND_WIPED: &str = "fault = [{ at = '3min', wipe = 'n*', lasts = '1s' },
    { at = '3min', cut_network = 'lan', lasts = '1min' }]";
const WITNESS_IS_WIPED: &str = "fault = [{ at = '3min', wipe = 'fs', lasts = '1s' },
    { at = '3min', power_cut = 'n2' }]";
const WRONG_NODE_RETURNS: &str = "fault = [{ at = '3min', power_cut = 'n2', lasts = '2min' },
    { at = '4min', power_cut = 'n1' }]";
const WITNESS_WAS_DOWN: &str = "fault = [{ at = '2min', power_cut = 'fs', lasts = '4min' },
    { at = '8min', power_cut = 'n2' }]";

/// Loads a cluster whose groups start on `n1`, and which must meet `condition` at the end.
fn cluster(nodes: u8, keys: &str, entries: &str, condition: &str) -> Arc<Plan> {
    let from = if condition == QUICK { "" } else { "from = '11min'," };
    lab::plan(&format!(
        "title = 'Votes'
duration = '12min'
subnet.lan = '10.1.0.0/24'
host.'n{{1..{nodes}}}' = {{ on = 'lan', profile = 'w2019', service.App = {{}} }}
host.fs = {{ on = 'lan', profile = 'w2019' }}
expect = [{{ always = 'it works', {from} {condition} }}]
{entries}
[cluster.c]
nodes = 'n*'
networks.lan = 'all'
group.cluster-group = {{ preferred = 'n1', failback = 'immediate' }}
group.g.preferred = 'n1'
group.g.failback = 'immediate'
group.g.resource.app = {{ type = 'generic-service', service = 'App' }}
{keys}"
    ))
}

/// Returns faults that cut the power of `first`, and `gap` seconds later that of `second`.
fn in_turn(first: &str, second: &str, gap: u32) -> String {
    let later = 180 + gap;
    format!(
        "fault = [{{ at = '180s', power_cut = '{first}' }}, {{ at = '{later}s', power_cut = '{second}' }}]"
    )
}

/// Loads two nodes in different subnets, with a private network besides.
fn stretched(fault: &str, condition: &str) -> Arc<Plan> {
    lab::plan(&format!(
        "title = 'Two subnets'
duration = '6min'
subnet = {{ east = '10.1.0.0/24', west = '10.2.0.0/24', heart = '10.9.0.0/24' }}
link.wan.joins = ['east', 'west']
host.n1 = {{ on = 'east', also_on = 'heart', profile = 'w2016' }}
host.n2 = {{ on = 'west', also_on = 'heart', profile = 'w2016' }}
fault = [{{ at = '3min', {fault} }}]
expect = [{{ always = 'it works', {condition} }}]
[cluster.c]
nodes = 'n*'
networks = {{ east = 'all', west = 'all', heart = 'internal' }}
group.g.resource.ip = {{ type = 'ip-address', address = '10.1.0.50', possible_owners = 'n1' }}"
    ))
}

#[test]
fn why_gives_the_count_and_its_reason() {
    let with = |witness: &str, key: &str| format!("{witness}\n{key}");
    let disk_fails =
        "fault = [{ at = '3min', disk_failed = 'q' }, { at = '4min', power_cut = 'n2' }]";
    let wins_client = "host.pc = { on = 'lan', boot = '5min', nbt.servers = ['10.1.0.50'] }";
    let cases = [
        ("odd-vote", cluster(2, "", N2_DIES, ONLINE)),
        ("too-few-votes", cluster(3, SHARE, &in_turn("n2", "n3", 5), ONLINE)),
        ("too-few-votes", cluster(2, "node_weight.n1 = 0", N2_DIES, ONLINE)),
        ("fixed-votes", cluster(3, "dynamic_quorum = false", &in_turn("n1", "n2", 60), ONLINE)),
        ("witness-unreachable", cluster(2, SHARE, &in_turn("fs", "n2", 60), ONLINE)),
        ("witness-failed", cluster(2, DISK, disk_fails, ONLINE)),
        (
            "witness-not-tried",
            cluster(2, &with(SHARE, "tries_failed_witness = false"), WITNESS_WAS_DOWN, QUICK),
        ),
        ("witness-taken", cluster(2, SHARE, SPLIT, N2_UP)),
        ("witness-taken", cluster(2, DISK, SPLIT, N2_UP)),
        (
            "waiting-for-voters",
            cluster(2, "odd_vote_loser = 'highest-id'", WRONG_NODE_RETURNS, ONLINE),
        ),
        ("no-database", cluster(2, "", N2_IS_WIPED, ONLINE)),
        ("no-database", cluster(2, "", STARTS_LATE_AND_WIPED, ONLINE)),
        ("witness-empty", cluster(2, SHARE, WITNESS_IS_WIPED, ONLINE)),
        ("behind-witness", cluster(2, SHARE, WRONG_NODE_RETURNS, ONLINE)),
        ("quorum-prevented", cluster(2, "switches = ['preventquorum']", "", ONLINE)),
        ("quarantined", cluster(3, "quarantine_threshold = 1", N2_FLAPS, N2_UP)),
        ("pruned", cluster(5, "", UNEVEN, N2_UP)),
        ("witness-unreachable", cluster(4, SHARE, &in_turn("fs", "n{1..2}", 10), ONLINE)),
        ("quorum-bypassed", cluster(3, "", FORCED_MINORITY, "no_violation = true")),
        ("votes-assigned", cluster(3, "", N1_DIES, "votes.nodes = ['n2', 'n3']")),
        ("slow-detection", cluster(2, SHARE, N1_DIES, QUICK)),
        ("slow-arbitration", cluster(2, &with(SHARE, "same_subnet_threshold = 3"), N1_DIES, QUICK)),
        (
            "slow-detection",
            stretched(
                "power_cut = 'n1'",
                "metric = { name = 'cluster.detection_time', at_most = '15s' }",
            ),
        ),
        ("interface-failed", stretched("link_down = 'wan'", "from = '5min', group_online = 'g'")),
        ("netbios-disabled", cluster(2, CLUSTERED_WINS, wins_client, "registered.hosts = 'pc'")),
    ];
    let mut text = String::new();
    for (code, plan) in cases {
        let result = lab::run_default(&plan);
        let runner = TrialRunner::default();
        let diagnosis =
            Diagnosis::new(&plan, &result, result.first_failure().expect(code), &runner).unwrap();
        let causes = diagnosis.causes().unwrap().causes;
        for cause in &causes {
            writeln!(text, "{} at {}: {}", cause.code, cause.host, cause.summary).unwrap();
            for candidate in &cause.candidates {
                assert!(plan.with_overrides(candidate).is_ok(), "{code} proposes {candidate:?}");
                writeln!(text, "  try {}", candidate.join(" ")).unwrap();
            }
        }
        assert!(
            causes.iter().any(|cause| cause.code.ends_with(code)),
            "no {code} at the end of:\n{text}"
        );
        text.push('\n');
    }
    insta::assert_snapshot!(text);
}

#[test]
fn a_result_names_the_guess_that_would_change_it() {
    let halves = "fault = [{ at = '3min', power_cut = ['n1', 'n4'] }]";
    let clean_stop = "fault = [{ at = '2min', power_cut = 'fs' }]
        step = [{ at = '7min', stop_cluster_service = 'n2' }]";
    let witness_returns = cluster(
        4,
        SHARE,
        "fault = [{ at = '2min', power_cut = 'fs', lasts = '8min' }]",
        "votes = { nodes = 'n*', witness = true }",
    );
    let idle_node_dies = cluster(2, "", N2_DIES, "nodes_up.at_most = 2");
    let later = ["duration=30min".into(), "expect.1.from=29min".into()];
    let cases = [
        ("the voter dies", cluster(2, "", N2_DIES, ONLINE)),
        ("the other node dies", cluster(2, "", N1_DIES, ONLINE)),
        ("the lowest and highest of four die", cluster(4, "", halves, ONLINE)),
        (
            "no outage, by luck",
            Arc::new(
                idle_node_dies.with_overrides(&["cluster.c.nodes=['n2', 'n1']".into()]).unwrap(),
            ),
        ),
        ("just too close", cluster(3, SHARE, &in_turn("n2", "n3", 23), ONLINE)),
        ("just far enough apart", cluster(3, SHARE, &in_turn("n2", "n3", 27), ONLINE)),
        ("pruning", cluster(5, "node_weight = { n4 = 0, n5 = 0 }", UNEVEN, N2_UP)),
        (
            "the higher ID is pruned",
            cluster(3, "", "fault = [{ at = '3min', partition = ['n1', 'n2'] }]", N2_UP),
        ),
        ("the owner of the disk is isolated", cluster(2, DISK, N1_IS_UNPLUGGED, ONLINE)),
        ("a failed witness is needed", cluster(2, SHARE, WITNESS_WAS_DOWN, QUICK)),
        ("a clean stop without the witness", cluster(2, SHARE, clean_stop, ONLINE)),
        ("the witness returns", Arc::new(witness_returns.with_overrides(&later).unwrap())),
    ];
    let mut text = String::new();
    for (name, plan) in cases {
        let mut result = lab::run_default(&plan);
        let runner = TrialRunner::default();
        weigh_assumptions(&plan, &mut result, &runner).unwrap();
        writeln!(text, "{name}: {:?}, reruns: {}", result.verdict(), runner.counts().runs).unwrap();
        for caveat in result
            .doubts
            .caveats
            .iter()
            .flat_map(|caveat| [&caveat.text].into_iter().chain(&caveat.also))
        {
            writeln!(text, "  {caveat}").unwrap();
        }
    }
    insta::assert_snapshot!(text);
}

/// Returns the keys of the guessed parameters that a run of `plan` consults.
fn guessed_keys(plan: &Arc<Plan>) -> Vec<String> {
    let mut all = lab::run_default(plan).doubts.assumptions;
    all.retain(|assumption| assumption.kind == winstorm_scenario::AssumptionKind::Parameter);
    all.iter().map(|assumption| assumption.subject.replace('`', "")).collect()
}

#[test]
fn a_guess_that_is_unused_or_set_is_not_varied() {
    for plan in [
        cluster(2, "", "", ONLINE),
        cluster(4, "", N2_DIES, ONLINE),
        cluster(2, SHARE, SPLIT, ONLINE),
        cluster(3, SHARE, &in_turn("n2", "n3", 120), ONLINE),
        cluster(2, "odd_vote_loser = 'lowest-id'", N2_DIES, ONLINE),
        cluster(2, "lower_quorum_priority_node_id = 1", N2_DIES, ONLINE),
    ] {
        assert_eq!(guessed_keys(&plan), [""; 0], "{}", plan.text);
    }
}

#[test]
fn tables_lanes_and_the_map_show_the_votes() {
    let sites = format!(
        "{SHARE}\nquarantine_threshold = 1\nnode_weight.n3 = 0
        sites = {{ east = 'n1', west = ['n2', 'n3'] }}"
    );
    let mut text = String::new();
    for plan in [
        cluster(3, &sites, N2_FLAPS, ONLINE),
        cluster(2, DISK, N1_DIES, ONLINE),
        cluster(2, "", N2_DIES, ONLINE),
        cluster(4, SHARE, WITNESS_WAS_DOWN, ONLINE),
        cluster(3, "", "step = [{ at = '3min', pause_node = 'n2' }]", ONLINE),
        cluster(3, "", FORCED_MINORITY, ONLINE),
    ] {
        let options = RunOptions { lanes: true, ..RunOptions::default() };
        let (result, world) = run_keeping_world("votes", &plan, options).unwrap();
        for table in
            state(&plan, &world, SimTime::ZERO + plan.duration, &Vec::from_iter(plan.host_refs()))
        {
            let (title, columns) = table.head;
            if columns.contains(&"current vote") {
                writeln!(text, "{title}: {}", columns.join(" | ")).unwrap();
                text.extend(table.rows.iter().map(|row| format!("  {}\n", row.join(" | "))));
            }
        }
        for lane in result.charts.lanes.iter().filter(|lane| lane.host.is_some()) {
            let labels = Vec::from_iter(lane.spans.iter().map(|(_, _, label)| label.to_string()));
            writeln!(text, "lane {}: {}", lane.name, labels.join(" > ")).unwrap();
        }
        let topology = (plugin().reporting.topology)(&plan);
        text.extend(topology.roles.iter().map(|(_, role)| format!("map: {role}\n")));
        let disks = topology.composites[0].parts.iter().filter(|part| part.kind == "disk");
        text.extend(disks.map(|disk| format!("map: {}\n", disk.detail)));
        text.push('\n');
    }
    insta::assert_snapshot!(text);
}

#[test]
fn a_group_without_resources_is_not_drawn_as_troubled() {
    let options = RunOptions { lanes: true, ..RunOptions::default() };
    let (result, _) = run_keeping_world("votes", &cluster(2, "", "", ONLINE), options).unwrap();
    let lane = result.charts.lanes.iter().find(|lane| lane.name.contains("cluster-group")).unwrap();
    let (_, tone, label) = lane.spans.last().unwrap();
    assert_eq!((*tone, &*label.to_string()), (LaneTone::On, "empty, on n1"));
}

#[test]
fn the_description_lists_sites_and_weights() {
    let keys =
        "node_weight.n3 = 0\nsites = { east = 'n1', west = ['n2', 'n3'] }\npreferred_site = 'east'";
    let mut sections = ExplainSections::default();
    plugin().setup.unwrap().explain(&cluster(3, keys, "", ONLINE), &mut sections);
    let (_, clusters) = &sections.after_hosts[0];
    insta::assert_snapshot!(clusters[0][1]);
}

#[test]
fn a_guess_that_had_a_say_is_varied() {
    let freeze = "fault = [{ at = '3min', pause = 'n1', lasts = '15s' }]";
    let fails_twice = |second: &str| {
        format!(
            "step = [{{ at = '1min', fail_resource = 'app' }},
                {{ at = '{second}', fail_resource = 'app' }}]"
        )
    };
    let recreated = crate::topology::shipped("../failover-cluster/recreated-key-is-not-saved");
    let killed = cluster(3, "", "step = [{ at = '3min', kill_cluster_service = 'n3' }]", ONLINE);
    for (plan, keys) in [
        (
            cluster(3, "group.g.resource.ag.type = 'availability-group'", freeze, ONLINE),
            &["lease_lasts_half"][..],
        ),
        (cluster(3, "sites.east = ['n1', 'n3']", N1_DIES, ONLINE), &["prefers_same_site"]),
        (
            lab::plan(&recreated.replace("w2025", "w2019")),
            &["deleted_key_ends_saving", "checkpoint_save_delay"],
        ),
        (
            cluster(3, "group.g.failover_threshold = 0", &fails_twice("2min"), ONLINE),
            &["retry_period"],
        ),
        (cluster(3, "", &fails_twice("11min 30s"), ONLINE), &["restart_period"]),
        (lab::plan(&killed.text.replace("w2019", "w2022")), &["service_restart_delay"]),
    ] {
        assert_eq!(guessed_keys(&plan), keys);
    }
}

#[test]
fn a_failed_witness_is_no_lasting_outage() {
    let keys = format!("{SHARE}\naddress = '10.1.0.40'");
    let plan = cluster(
        2,
        &keys,
        "fault = [{ at = '2min', power_cut = 'fs' }]",
        "group_online = 'cluster-group'",
    );
    assert_eq!(lab::run_default(&plan).verdict(), Verdict::Pass);
}

#[test]
fn quorum_can_be_forced_on_a_node_that_is_waiting() {
    let step =
        "step = [{ at = '8min', start_cluster_service = { on = 'n1', switches = ['fixquorum'] } }]";
    let result = lab::run_default(&cluster(2, "", &format!("{N2_DIES}\n{step}"), ONLINE));
    assert_eq!(result.verdict(), Verdict::Pass);
}

#[test]
fn an_owner_that_is_cut_off_from_everything_serves_no_client() {
    let fault = "fault = [{ at = '3min', partition = ['n1', ['n2', 'fs']] }]";
    let result = lab::run_default(&cluster(2, SHARE, fault, ONLINE));
    // The other node needs 20 missed heartbeats and 6 s for the witness.
    assert!((26.0..32.0).contains(&lab::figure(&result, "cluster.g.downtime")));
    assert!(result.warnings.iter().any(|warning| warning.contains("online on two nodes")));
}

#[test]
fn a_downtime_says_that_clients_still_reached_the_losing_side() {
    let warnings = |fault: &str| {
        let entries = format!("fault = [{{ at = '3min', {fault} }}]");
        let mut warnings =
            lab::run_default(&cluster(3, "group.g.clients = 'fs'", &entries, ONLINE)).warnings;
        warnings.retain(|warning| warning.contains("clients still reached n1"));
        warnings.len()
    };
    assert_eq!(warnings("partition = ['n1', 'n{2..3}']"), 1);
    assert_eq!(warnings("cut_network = { network = 'lan', nodes = 'n1' }"), 0);
    assert_eq!(warnings("power_cut = 'n{2..3}'"), 0);
}

#[test]
fn a_member_with_a_stalled_disk_holds_up_a_failover_for_one_timeout() {
    let stall = "fault = [{ at = '3min', slow_disk = { on = 'n3', factor = 100000 } },
        { at = '4min', power_cut = 'n1' }]";
    let plan = cluster(4, SHARE, stall, ONLINE);
    let result = lab::run_default(&plan);
    // 20 missed heartbeats, then 60 s for the first write of the new epoch, two regroups, and 6 s for
    // the witness.
    let downtime = lab::figure(&result, "cluster.g.downtime");
    assert!((88.0..95.0).contains(&downtime), "{downtime}");
    assert!(
        result.doubts.assumptions.iter().any(|other| other.subject == "`request_reply_timeout`")
    );
}

#[test]
fn a_forced_cluster_keeps_a_stale_node_from_winning_the_witness() {
    let entries = format!(
        "{SPLIT}
        step = [{{ at = '2min', stop_cluster_service = 'n*' }},
            {{ at = '4min', start_cluster_service = {{ on = 'n2', switches = ['fixquorum'] }} }},
            {{ at = '6min', start_cluster_service = 'n1' }}]"
    );
    for witness in [SHARE, "disk.q.letter = 'Q'\ndisk_witness = 'q'"] {
        let plan = cluster(2, witness, &entries, "nodes_up = { nodes = 'n2', at_most = 1 }");
        assert_eq!(lab::run_default(&plan).verdict(), Verdict::Pass, "{witness}");
    }
}

#[test]
fn a_quarantine_outlasts_a_rolling_restart() {
    let entries = format!(
        "{N2_FLAPS}
        step = [{{ at = '5min', stop_cluster_service = 'n1' }},
            {{ at = '6min', start_cluster_service = 'n1' }},
            {{ at = '7min', stop_cluster_service = 'n3' }}]"
    );
    let plan = cluster(
        3,
        "quarantine_threshold = 1",
        &entries,
        "nodes_up = { nodes = 'n1', at_most = 1 }",
    );
    assert_eq!(lab::run_default(&plan).verdict(), Verdict::Pass);
}

#[test]
fn a_quarantined_node_stays_out_although_the_members_fail() {
    let faults = "fault = [{ at = '3min', power_cut = 'n2', lasts = '1min' },
        { at = '6min', power_cut = 'n1' }]";
    for (duration, condition) in [("2h", "nodes_up.at_most = 0"), ("5min", N2_UP)] {
        let keys = format!("{DISK}\nquarantine_threshold = 1\nquarantine_duration = '{duration}'");
        let plan = cluster(2, &keys, faults, condition);
        assert_eq!(lab::run_default(&plan).verdict(), Verdict::Pass, "{duration}");
    }
}
