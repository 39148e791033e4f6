//! Tests the membership and the quorum of failover clusters.

use crate::lab;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::{RunResult, Verdict};

const SHARE: &str = "file_share_witness = 'files'";
const CLOUD: &str = "cloud_witness = 'files'";
const DISK: &str = "disk.q.letter = 'Q'\ndisk_witness = 'q'";

/// A cluster whose nodes are `n1`, `n2` and so on. It has formed after 30 s.
#[derive(Copy, Clone)]
struct Cluster<'a> {
    nodes: u8,
    profile: &'a str,
    keys: &'a str,
}

impl<'a> Cluster<'a> {
    fn new(nodes: u8, keys: &'a str) -> Self {
        Cluster { nodes, profile: "w2016", keys }
    }

    fn text(self, events: &str) -> String {
        let Cluster { nodes, profile, keys } = self;
        format!(
            "title = 'votes'\n{events}\nsubnet.lan = '10.1.0.0/24'
            host.'n{{1..{nodes}}}' = {{ on = 'lan', profile = '{profile}', boot_takes = '1s' }}
            host.files = {{ on = 'lan', profile = 'w2016', boot_takes = '1s' }}
            [cluster.c]\nnodes = 'n*'\nnetworks.lan = 'all'\n{keys}"
        )
    }

    /// Runs `events`, and returns whether `condition` holds after `seconds`. No invariant may be violated.
    fn holds(self, events: &str, seconds: u64, condition: &str) -> bool {
        let expect = format!("expect = [{{ always = 'end', from = '{seconds}s', {condition} }}]");
        let result =
            lab::run(&self.text(&format!("duration = '{}s'\n{events}\n{expect}", seconds + 1)));
        let failures = Vec::from_iter(
            result.expectations[1..].iter().filter(|own| own.verdict == Verdict::Fail),
        );
        assert!(failures.is_empty(), "{events}: {failures:?}");
        result.expectations[0].verdict == Verdict::Pass
    }

    /// Returns whether all other nodes stay up when each node of `crashes` loses power at its second.
    fn survives(self, crashes: &[(u8, u64)]) -> bool {
        let mut faults = String::new();
        for (node, at) in crashes {
            faults += &format!("{{ at = '{at}s', power_cut = 'n{node}' }},");
        }
        let left = (usize::from(self.nodes) - crashes.len()).max(1);
        // A partition that is still competing for the witness has members, but commits nothing.
        let events = format!(
            "fault = [{faults}]\nstep = [{{ at = '90s', cluster_registry = {{ key = 'K', value = 'V', data = 1 }} }}]"
        );
        let survivor = (1..=self.nodes).find(|node| crashes.iter().all(|(lost, _)| lost != node));
        let committed = format!(
            r"registry_value = {{ on = 'n{}', key = 'Cluster\K', value = 'V', data = 1 }}",
            survivor.unwrap_or(1)
        );
        self.holds(&events, 92, &format!("nodes_up.at_least = {left}"))
            && self.holds(&events, 92, &committed)
    }
}

/// Returns the seconds from 60 s until `host` first has `text` in the timeline.
fn delay_of(result: &RunResult, host: &str, text: &str) -> f64 {
    let start = SimTime(60_000_000_000);
    let line = result
        .timeline
        .notable
        .iter()
        .find(|line| line.at >= start && line.who == host && line.what.contains(text));
    line.unwrap_or_else(|| panic!("{host} has no `{text}`")).at.since(start).as_secs_f64()
}

/// Checks Microsoft's table in "Understanding cluster and pool quorum".
#[test]
#[ignore = "hundreds of runs"]
fn microsofts_table_holds_for_all_choices_of_failed_nodes() {
    let summarize = |outcomes: &[bool]| match (outcomes.contains(&true), outcomes.contains(&false))
    {
        (true, false) => "yes",
        (true, true) => "depends",
        (false, _) => "no",
    };
    let witnesses: &[&str] = &[SHARE, CLOUD, DISK];
    // One crash, then a second, and two at once.
    for (nodes, settings, expected) in [
        (2, &[""][..], ["depends", "no", "no"]),
        (2, witnesses, ["yes", "no", "no"]),
        (3, &[""], ["yes", "depends", "no"]),
        (3, witnesses, ["yes", "yes", "no"]),
        (4, &[""], ["yes", "yes", "depends"]),
        (4, witnesses, ["yes"; 3]),
        (5, &["", SHARE], ["yes"; 3]),
        (6, &[""], ["yes"; 3]),
    ] {
        for keys in settings {
            let cluster = Cluster::new(nodes, keys);
            let [mut single, mut in_turn, mut at_once] = [const { Vec::new() }; 3];
            for first in 1..=nodes {
                single.push(cluster.survives(&[(first, 30)]));
                for second in (1..=nodes).filter(|&second| second != first) {
                    in_turn.push(cluster.survives(&[(first, 30), (second, 60)]));
                    if first < second {
                        at_once.push(cluster.survives(&[(first, 30), (second, 30)]));
                    }
                }
            }
            assert_eq!(
                [summarize(&single), summarize(&in_turn), summarize(&at_once)],
                expected,
                "{nodes} nodes, {keys}"
            );
        }
    }
}

#[test]
fn the_settings_and_the_version_decide_who_votes() {
    let sites = "sites = { a = ['n1', 'n2'], b = ['n3', 'n4'] }\npreferred_site = 'a'";
    for (nodes, profile, keys, votes) in [
        (4, "w2022", "", "nodes = 'n{2..4}'"),
        (4, "w2022", "odd_vote_loser = 'highest-id'", "nodes = 'n{1..3}'"),
        (4, "w2012r2", "lower_quorum_priority_node_id = 2", "nodes = ['n1', 'n3', 'n4']"),
        (4, "w2016", sites, "nodes = ['n1', 'n2', 'n4']"),
        (4, "w2025", "node_weight.n4 = 0", "nodes = 'n{1..3}'"),
        (4, "w2019", "dynamic_quorum = false", "nodes = 'n*'"),
        (4, "w2012", "", "nodes = 'n*'"),
        (3, "w2012", SHARE, "nodes = 'n*', witness = true"),
        (3, "w2012r2", SHARE, "nodes = 'n*'"),
        (2, "w2008r2", "", "nodes = 'n*'"),
    ] {
        assert!(
            Cluster { nodes, profile, keys }.holds("", 30, &format!("votes = {{ {votes} }}")),
            "{profile} {keys}"
        );
    }
}

#[test]
fn a_failed_witness_loses_its_vote_unless_only_three_are_left() {
    let fault = "fault = [{ at = '30s', lasts = '5min', power_cut = 'files' }]";
    let all = "votes = { nodes = 'n*', witness = true }";
    assert!(Cluster::new(2, SHARE).holds(fault, 320, all));
    // The witness does not recover with its server, but at its next retry.
    assert!(Cluster::new(4, SHARE).holds(fault, 450, "votes.nodes = 'n{2..4}'"));
    assert!(
        Cluster::new(4, &format!("{SHARE}\nwitness_restart_interval = '2min'"))
            .holds(fault, 450, all)
    );
}

#[test]
fn the_unknown_rules_are_parameters() {
    let in_turn = [(1, 30), (2, 50)];
    assert!(Cluster::new(3, "").survives(&in_turn));
    assert!(!Cluster::new(3, "vote_adjustment_delay = '15s'").survives(&in_turn));

    let clean_stop =
        "fault = [{ at = '30s', disk_failed = 'q' }]\nstep = [{ at = '1min', shut_down = 'n2' }]";
    let late_crash =
        "fault = [{ at = '30s', lasts = '20s', disk_failed = 'q' }, { at = '1min', crash = 'n2' }]";
    for (events, other, by_default) in
        [(clean_stop, "last_node_needs_witness", false), (late_crash, "tries_failed_witness", true)]
    {
        let is_up = |keys: &str| Cluster::new(2, keys).holds(events, 110, "nodes_up.nodes = 'n1'");
        assert_eq!(
            [is_up(DISK), is_up(&format!("{DISK}\n{other} = false"))],
            [by_default, !by_default],
            "{other}"
        );
    }

    let cut = "fault = [{ at = '30s', partition = ['n1', 'n4'] }]";
    assert!(Cluster::new(4, "").holds(cut, 60, "nodes_up.nodes = 'n{2..4}'"));
    assert!(Cluster::new(4, "pruning_keeps = 'most-nodes'").holds(
        cut,
        60,
        "nodes_up.nodes = 'n{1..3}'"
    ));
}

#[test]
fn the_owner_of_the_witness_wins_an_even_split() {
    for witness in [SHARE, CLOUD, DISK] {
        for owner in ["n1", "n2"] {
            let keys = format!("{witness}\ngroup.cluster-group.preferred = '{owner}'");
            let only_owner = format!("nodes_up = {{ nodes = '{owner}', at_most = 1 }}");
            assert!(
                Cluster::new(2, &keys).holds(
                    "fault = [{ at = '30s', partition = ['n1', 'n2'] }]",
                    240,
                    &only_owner
                ),
                "{keys}"
            );
        }
    }
}

#[test]
fn a_witness_is_reached_over_the_network() {
    for (witness, port, survives) in [(SHARE, 445, false), (SHARE, 443, true), (CLOUD, 443, false)]
    {
        let faults = format!(
            "fault = [{{ at = '30s', block = {{ to = 'files', ports = [{port}] }} }}, {{ at = '31s', crash = 'n2' }}]"
        );
        assert_eq!(
            Cluster::new(2, witness).holds(&faults, 150, "nodes_up.nodes = 'n1'"),
            survives,
            "{witness} {port}"
        );
    }
}

#[test]
fn only_a_disk_witness_supplies_the_changes_that_a_node_has_missed() {
    let events = "fault = [{ at = '30s', lasts = '1min', power_cut = 'n1' }, { at = '61s', power_cut = 'n2' }]
        step = [{ at = '60s', cluster_registry = { key = 'K', value = 'V', data = 1 } }]";
    let has_change = r"registry_value = { on = 'n1', key = 'Cluster\K', value = 'V', data = 1 }";
    assert!(Cluster::new(2, DISK).holds(events, 150, has_change));
    assert!(Cluster::new(2, DISK).holds(events, 150, "nodes_up.nodes = 'n1'"));
    assert!(Cluster::new(2, CLOUD).holds(events, 150, "nodes_up.at_most = 0"));
}

#[test]
fn a_cold_start_needs_the_last_voter_unless_quorum_is_forced() {
    for (start, forms) in [
        ("['n1', 'n3']", false),
        ("'n2'", true),
        ("{ on = 'n2', switches = ['preventquorum'] }", false),
        ("{ on = 'n1', switches = ['fixquorum'] }", true),
    ] {
        let steps = format!(
            "step = [{{ at = '30s', stop_cluster_service = 'n1' }}, {{ at = '40s', stop_cluster_service = 'n3' }},
             {{ at = '50s', stop_cluster_service = 'n2' }}, {{ at = '60s', start_cluster_service = {start} }}]"
        );
        let expect = "expect = [{ always = 'up', from = '90s', nodes_up.at_least = 1 }]";
        let result =
            lab::run(&Cluster::new(3, "").text(&format!("duration = '100s'\n{steps}\n{expect}")));
        assert_eq!(result.expectations[0].verdict == Verdict::Pass, forms, "{start}");
    }
}

#[test]
fn a_node_without_its_database_joins_a_cluster_but_helps_to_form_none() {
    // Only n2 and n3 know that the cluster has continued without n1, and then n2 forgets it.
    for (fault, step) in [
        ("wipe = 'n2'", ""),
        ("power_cut = 'n2'", "{ at = '71s', delete_file = { file = 'clusdb', on = 'n2' } }"),
    ] {
        let events = |apart: &str| {
            format!(
                "fault = [{{ at = '30s', lasts = '50s', power_cut = 'n1' }},
                    {{ at = '70s', lasts = '10s', {fault} }},
                    {{ at = '75s', lasts = '{apart}', partition = [['n1', 'n2'], 'n3'] }}]
                step = [{step}]"
            )
        };
        let cluster = Cluster::new(3, "");
        let only_n3 = "nodes_up = { nodes = 'n3', at_most = 1 }";
        assert!(cluster.holds(&events("76s"), 150, only_n3), "{fault}");
        assert!(cluster.holds(&events("1min"), 200, "votes.nodes = 'n*'"), "{fault}");
    }
}

#[test]
fn a_witness_without_its_file_has_no_vote_until_the_cluster_restores_it() {
    // n2 runs alone with the witness and is lost, and then the outdated n1 finds the witness empty.
    let outdated_node_starts = "fault = [{ at = '30s', lasts = '70s', power_cut = 'n1' },
        { at = '70s', power_cut = 'n2' }, { at = '75s', lasts = '5s', wipe = 'files' }]";
    let witness_is_needed_later = "fault = [{ at = '30s', lasts = '1s', wipe = 'files' },
        { at = '150s', power_cut = 'n2' }]";
    for witness in [SHARE, CLOUD] {
        let cluster = Cluster::new(2, witness);
        assert!(cluster.holds(outdated_node_starts, 200, "nodes_up.at_most = 0"), "{witness}");
        assert!(cluster.holds(witness_is_needed_later, 280, "nodes_up.nodes = 'n1'"), "{witness}");
    }
}

#[test]
fn a_disk_witness_changes_hands_without_a_bus_reset() {
    let events = "duration = '2min'\nfault = [{ at = '60s', power_cut = 'n1' }]";
    let keys = format!("{DISK}\ngroup.cluster-group.preferred = 'n1'");
    let result = lab::run(&Cluster::new(2, &keys).text(events));
    let won = delay_of(&result, "n2", "wins the quorum arbitration");
    assert!((5.0..8.0).contains(&(won - delay_of(&result, "n2", "event 1135"))), "{won}");
    assert_eq!(lab::figure(&result, "cluster.bus_resets"), 0.0);
}

#[test]
fn a_pause_outlasts_a_cold_start() {
    let cluster = Cluster::new(
        2,
        "group.g = { preferred = 'n1', resource.ip = { type = 'ip-address', address = '10.1.0.50' } }",
    );
    for (second_step, owner) in [("pause_node = 'n1'", "n2"), ("resume_node = 'n1'", "n1")] {
        let events = format!(
            "step = [{{ at = '30s', pause_node = 'n1' }}, {{ at = '35s', {second_step} }}]
            fault = [{{ at = '40s', lasts = '10s', power_cut = 'n*' }}]"
        );
        let condition = format!("group_online = {{ group = 'g', on = '{owner}' }}");
        assert!(cluster.holds(&events, 100, &condition), "{second_step}");
    }
}

#[test]
fn a_quarantine_counts_only_unannounced_exits_and_can_be_cleared() {
    let exits = |how: &str, last: &str| {
        let mut steps = String::new();
        for (at, switches) in [(30, ""), (50, ""), (70, last)] {
            steps += &format!("{{ at = '{at}s', {how}_cluster_service = 'n3' }},");
            steps += &format!(
                "{{ at = '{}s', start_cluster_service = {{ on = 'n3', switches = [{switches}] }} }},",
                at + 8
            );
        }
        format!("step = [{steps}]")
    };
    let is_back = |profile, steps: &str| {
        Cluster { nodes: 3, profile, keys: "" }.holds(steps, 100, "nodes_up.at_least = 3")
    };
    assert!(!is_back("w2016", &exits("kill", "")));
    assert!(is_back("w2016", &exits("kill", "'clearquarantine'")));
    assert!(is_back("w2016", &exits("stop", "")));
    assert!(is_back("w2012r2", &exits("kill", "")));
}

#[test]
fn a_route_is_down_after_its_own_threshold_whichever_direction_fails() {
    let sites = "sites = { a = 'n1', b = 'n2' }";
    for (subnet, keys, seconds) in [
        ("lan", "", 10.0),
        ("lan", "same_subnet_delay = '500ms'", 5.0),
        ("lan", sites, 10.0),
        ("far", "cross_subnet_threshold = 30\ncross_site_threshold = 40", 30.0),
        ("far", &format!("{sites}\ncross_site_threshold = 40"), 40.0),
    ] {
        let events = format!(
            "duration = '2min'\nsubnet.far = '10.2.0.0/24'\nrouter.r.on = ['lan', 'far']\nhost.n2.on = '{subnet}'
            fault = [{{ at = '60s', partition = {{ from = 'n1', to = 'n2', one_way = true }} }}]"
        );
        let keys = format!("networks.far = 'all'\n{keys}");
        let result = lab::run(&Cluster::new(2, &keys).text(&events));
        for node in ["n1", "n2"] {
            let delay = delay_of(&result, node, "event 1135");
            assert!((seconds..seconds + 1.7).contains(&delay), "{keys}: {node} after {delay} s");
        }
    }
}

#[test]
fn a_pruned_node_halts_as_soon_as_the_others_have_agreed() {
    for (cut, pruned) in [("'n1', 'n2'", "n2"), ("'n1', 'n3'", "n3"), ("'n2', 'n3'", "n3")] {
        let events = format!("duration = '2min'\nfault = [{{ at = '60s', partition = [{cut}] }}]");
        let result = lab::run(&Cluster::new(3, "").text(&events));
        assert!(
            delay_of(&result, pruned, "event 1006") < delay_of(&result, "n1", "a majority") + 0.3,
            "{cut}"
        );
    }
}

#[test]
fn a_hung_service_is_ended_after_its_timeout() {
    let events = "duration = '4min'\nstep = [{ at = '60s', hang_cluster_service = 'n1' }]";
    let delay = delay_of(&lab::run(&Cluster::new(2, "").text(events)), "n2", "event 1135");
    assert!((135.0..137.0).contains(&delay), "{delay}");
}

#[test]
#[ignore = "a million events"]
fn sixty_four_nodes_survive_the_loss_of_half() {
    let fault = "fault = [{ at = '60s', power_cut = 'n{1..32}' }]";
    assert!(Cluster::new(64, SHARE).holds(
        fault,
        95,
        "votes = { nodes = 'n{33..64}', witness = true }"
    ));
}

#[test]
fn bad_settings_have_pointed_diagnostics() {
    let mut all = String::new();
    for (profile, top, keys) in [
        ("w2022", "", &*format!("{SHARE}\n{DISK}")),
        ("w2022", "", "node_weight = { n1 = 0, n2 = 0 }"),
        ("w2022", "", "node_weight = { n1 = 2, files = 0 }"),
        ("w2022", "", "node_weight = { 'n*' = 1, n2 = 0 }"),
        ("w2012r2", "", CLOUD),
        ("w2008r2", "", "dynamic_quorum = true"),
        ("w2k3", "", SHARE),
        ("w2008", "", ""),
        ("w2022", "", "heartbeat = '1s'\nswitches = ['resetquorumlog']"),
        ("w2022", "host.n1.profile = 'w2016'", ""),
        (
            "w2022",
            "",
            "same_subnet_threshold = 2\ncross_subnet_delay = '5s'\nlower_quorum_priority_node_id = 3",
        ),
        ("w2022", "", "sites = { east = 'n*', west = 'n2' }\npreferred_site = 'eats'"),
        ("w2022", "", "disk_witness = 'q'"),
        ("w2022", "", "quorum = 'local'"),
    ] {
        all += &lab::errors_of(
            &Cluster { nodes: 2, profile, keys }.text(&format!("duration = '1min'\n{top}")),
        );
        all += "\n\n";
    }
    let two_subnets =
        "subnet.far = '10.2.0.0/24'\nrouter.r.on = ['lan', 'far']\nhost.n2.on = 'far'";
    for (top, keys) in [
        ("", "file_share_witness = 'n1'"),
        ("", "disk.q.letter = 'Q'\nquorum = 'q'"),
        ("", &format!("{SHARE}\nquorum_arbitration_time_max = '5s'")),
        (two_subnets, "networks.far = 'all'\naddress = '10.1.0.40'"),
        (two_subnets, "networks.far = 'all'\nsites.east = 'n1'\ncross_subnet_threshold = 5"),
        ("", "profile = 'w2022'"),
    ] {
        all += &lab::warnings_of(&Cluster::new(2, keys).text(&format!("duration = '1min'\n{top}")));
        all += "\n";
    }
    insta::assert_snapshot!("diagnostics", all);
    // A rolling upgrade mixes two neighboring versions.
    assert!(Cluster::new(2, "").holds("host.n1.profile = 'w2019'", 30, "nodes_up.at_least = 2"));
}
