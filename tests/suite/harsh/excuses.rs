//! An excuse ends: a bug that strikes after the system has recovered from an excusable event is reported
//! as a bug.
//!
//! [`campaign`](crate::support::campaign) says how to select the scenarios.

use super::network::FAILOVER_VERSIONS;
use super::random::Random;
use crate::lab::run;
use crate::support::campaign::for_each_scenario;
use winstorm_scenario::metrics::{Excuse, Verdict, Violation};

/// The time in seconds by which the system has recovered. Only later entries provoke the bug.
const RECOVERED: u64 = 600;

/// The invariants of clusters that have both an excuse and an injected bug.
const CLUSTER_INVARIANTS: &[&str] = &[
    "one-owner",
    "one-holder",
    "one-partition-commits",
    "nothing-committed-lost",
    "newest-is-restored",
    "restored-before-start",
];

/// A scenario with an excusable event, and with later entries that provoke `bug`.
#[derive(Default)]
struct Case {
    /// The hosts in TOML, with `BUGS` for the list of injected bugs.
    network: String,
    faults: Vec<String>,
    steps: Vec<String>,
    bug: &'static str,
    invariants: &'static [&'static str],
}

#[test]
fn a_bug_after_the_recovery_has_no_excuse() {
    let mut problems = Vec::new();
    let results = for_each_scenario(36, check, &mut problems);
    let (struck, count) =
        (results.values().filter(|&&has_struck| has_struck).count(), results.len());
    println!("the bug struck in {struck} of {count} scenarios");
    assert!(problems.is_empty(), "{problems:#?}");
    assert!(struck >= count * 3 / 4, "too few scenarios test anything");
}

#[test]
fn expecting_the_harm_of_forced_quorum_accepts_no_later_split() {
    let mut case = Case::cluster("w2022", 4, 1, "file_share_witness = 'files'");
    case.restart_with("switches = ['fixquorum']", 4);
    case.split(4, RECOVERED, 100);
    let only = "{ always = 'it', violation_only = ['Q947713'] }";
    assert_eq!(run(&case.text(1, "[]", only)).verdict(), Verdict::Pass);
    assert_eq!(run(&case.text(1, "['adjusts-votes-first']", only)).verdict(), Verdict::Fail);
}

#[test]
fn an_excused_violation_does_not_stand_for_a_later_bug() {
    let mut case = Case::cluster("w2022", 4, 1, "file_share_witness = 'files'");
    case.force_apart("switches = ['fixquorum']", 4);
    case.split(4, RECOVERED, 100);
    let name = "one-partition-commits";
    let expect = format!("{{ always = 'it', invariants_hold = ['{name}'] }}");
    for (bugs, excuse) in
        [("[]", Some(Excuse::Defect("Q947713"))), ("['assumes-witness-vote']", None)]
    {
        let mut found = violations(&case.text(1, bugs, &expect));
        found.retain(|violation| violation.invariant == Some(name));
        assert_eq!([&found[0].excuse, &found[1].excuse], [&excuse; 2]);
    }
}

#[test]
fn a_log_that_was_once_turned_off_does_not_explain_a_later_loss() {
    let mut case = Case::cluster("w2k3", 2, 1, QUORUM_DISK);
    case.restart_with("switches = ['noquorumlogging']", 2);
    case.restart(2, 400);
    case.fault(RECOVERED, 80, "power_cut = 'node-1'");
    case.fault(RECOVERED + 70, 200, "power_cut = 'node-2'");
    case.step(RECOVERED + 75, "delete_file.file = 'quorum-log'");
    assert_eq!(violations(&case.text(1, "[]", ""))[0].excuse, Some(Excuse::Defect("Q217147")));
}

#[test]
fn two_master_browsers_are_expected_only_in_their_period() {
    let verdict = |second_split: &str| {
        let text = format!(
            "title = 't'\nduration = '3h'\nsubnet.lan = '10.1.0.0/24'
            host.'{{a,b}}' = {{ on = 'lan', nbt = {{}}, browser.injected_bugs = ['ignores-other-masters'] }}
            fault = [
                {{ at = '0s', lasts = '10min', partition = ['a', 'b'] }},
                {{ label = 'cure', at = '40min', lasts = '1min', power_cut = 'b' }},
                {second_split}
            ]
            expect = [{{ reach = 'two', master_browsers.count = 2, until = 'cure' }}]"
        );
        run(&text).verdict()
    };
    assert_eq!(verdict(""), Verdict::Pass);
    assert_eq!(verdict("{ at = '1h', lasts = '1h', partition = ['a', 'b'] }"), Verdict::Fail);
}

/// Checks the scenario with this number, with and without its bug. Returns whether the bug struck.
fn check(number: u64) -> bool {
    let random = &mut Random::new(number, "excuses");
    let case = match number % 6 {
        0 => name_servers(random),
        1 => disk_cluster(random),
        2 => node_set(random),
        _ => failover_cluster(random),
    };
    let mut expect = String::new();
    for name in case.invariants {
        expect += &format!(
            "{{ always = '{name}', from = '{RECOVERED}s', invariants_hold = ['{name}'] }},\n"
        );
    }
    let is_late = |violation: &Violation| violation.at.0 / 1_000_000_000 >= RECOVERED;

    let text = case.text(number, "[]", &expect);
    for violation in violations(&text) {
        assert!(violation.excuse.is_some(), "the excuse ends too soon: {violation}\n{text}");
        assert!(!is_late(&violation), "there is no recovery: {violation}\n{text}");
    }

    let text = case.text(number, &format!("['{}']", case.bug), &expect);
    let late = Vec::from_iter(violations(&text).into_iter().filter(is_late));
    for violation in &late {
        assert!(violation.excuse.is_none(), "the bug is excused: {violation}\n{text}");
    }
    !late.is_empty()
}

fn violations(text: &str) -> Vec<Violation> {
    run(text).expectations.into_iter().filter_map(|result| result.violation).collect()
}

const QUORUM_DISK: &str = "quorum = 'quorum'\ndisk.quorum.letter = 'Q'";

fn failover_cluster(random: &mut Random) -> Case {
    let (version, nodes) = (random.pick(FAILOVER_VERSIONS), random.pick(&[2, 4]));
    let is_cloud = version >= "w2016" && random.one_in(3);
    let witness = if is_cloud { "cloud_witness = 'files'" } else { "file_share_witness = 'files'" };
    let mut case = Case::cluster(version, nodes, random.between(1, 3), witness);
    let node = random.between(1, nodes);
    match random.between(1, 4) {
        1 => case.restart_with("switches = ['fixquorum']", node),
        2 => case.force_apart("switches = ['fixquorum']", nodes),
        3 => case.restore(&format!("node-{node}"), random),
        _ => {
            case.restore("files", random);
            case.fault(random.between(110, 250), 100, &format!("power_cut = 'node-{node}'"));
        }
    }
    if random.one_in(4) {
        case.restart_application();
    } else {
        let has_dynamic_votes = version >= "w2012" && nodes == 4;
        let adjusts = has_dynamic_votes && random.one_in(2);
        case.bug = if adjusts { "adjusts-votes-first" } else { "assumes-witness-vote" };
        case.split(nodes, RECOVERED + random.between(0, 20), 200);
    }
    case
}

fn node_set(random: &mut Random) -> Case {
    let mut case = Case::cluster("w2k3", 3, random.between(1, 3), "quorum = 'majority-node-set'");
    match random.between(1, 3) {
        1 => {
            case.restart_with("force_quorum = 'node-3'", 3);
            case.step(350, "stop_cluster_service = 'node-*'");
            case.step(400, "start_cluster_service = 'node-*'");
        }
        2 => case.restore("node-{1..2}", random),
        _ => case.fault(random.between(120, 200), 20, "wipe = 'node-{2..3}'"),
    }
    case.restart_application();
    case
}

fn disk_cluster(random: &mut Random) -> Case {
    let version = random.pick(&["nt40", "w2k", "w2k3"]);
    let mut case = Case::cluster(version, 2, 1, QUORUM_DISK);
    match random.between(1, 3) {
        1 => case.restart_with("switches = ['noquorumlogging']", 2),
        2 => case.restore("node-1", random),
        _ => case.split(2, random.between(120, 200), 60),
    }
    case.restart(2, 400);
    case.step(500, "start_cluster_service = 'node-*'");
    // NT 4.0 can split in any arbitration, without an injected bug.
    if version == "nt40" || random.one_in(2) {
        case.restart_application();
    } else {
        case.bug = "hasty-challenger";
        case.split(2, RECOVERED, 200);
    }
    case
}

fn name_servers(random: &mut Random) -> Case {
    let mut case = Case::default();
    if random.one_in(2) {
        case.restore("server", random);
    } else {
        case.fault(random.between(120, 200), 20, "wipe = 'server'");
    }
    let service = random.pick(&["wins", "dhcp_server"]);
    case.network = format!(
        "host.'pc-{{1..2}}' = {{ on = 'site-1', boot = '400s..450s', dhcp = true }}
        [host.server]
        on = 'site-1'
        wins.commit = 'strict'
        dhcp_server.wins = ['server']
        dhcp_server.scopes = [{{ subnet = 'site-1', range = '10.1.0.100..10.1.0.120' }}]
        {service}.injected_bugs = BUGS"
    );
    case.bug = if service == "wins" { "no-challenge" } else { "lease-not-written" };
    case.invariants = &["holder-keeps-name", "live-holder-keeps-name", "lease-kept"];
    case.step(RECOVERED, "register = { on = 'pc-2', name = 'PC-1#20' }");
    case.fault(RECOVERED + 30, 10, "power_cut = 'server'");
    case
}

/// Times are in seconds.
impl Case {
    /// Returns a cluster without entries. A second site has half of the nodes, and a third the witness.
    fn cluster(version: &str, nodes: u64, sites: u64, quorum: &str) -> Case {
        let mut network = format!("host.files = {{ on = 'site-{sites}', profile = 'w2019' }}\n");
        // Before Server 2008, all nodes share a subnet.
        let is_stretched = sites > 1 && FAILOVER_VERSIONS.contains(&version);
        for node in 1..=nodes {
            let site = if is_stretched && node > nodes / 2 { 2 } else { 1 };
            network += &format!(
                r#"[host.node-{node}]
                on = 'site-{site}'
                profile = '{version}'
                boot = '0s..10s'
                boot_takes = '10s'
                registry = "REGEDIT4\n[HKEY_LOCAL_MACHINE\\Software\\App]\n"
                service.App = {{}}
                service.Ledger.automatic = true
                service.Ledger.cluster_aware = true
                service.Ledger.writes = {{ key = 'Ledger', every = '10s..30s' }}
                "#
            );
        }
        let remote = if is_stretched { ", site-2 = 'all'" } else { "" };
        network += &format!(
            r"[cluster.mars]
            nodes = 'node-*'
            networks = {{ site-1 = 'all'{remote} }}
            injected_bugs = BUGS
            {quorum}
            [cluster.mars.group.work.resource]
            app = {{ type = 'generic-service', service = 'App', checkpoints = ['Software\App'] }}"
        );
        let mut case = Case { network, invariants: CLUSTER_INVARIANTS, ..Case::default() };
        case.step(
            90,
            r"set_registry = { on = 'owner-of work', key = 'Software\App', value = 'V', data = 1 }",
        );
        case
    }

    fn step(&mut self, at: u64, action: &str) {
        self.steps.push(format!("{{ at = '{at}s', {action} }},\n"));
    }

    fn fault(&mut self, at: u64, lasts: u64, action: &str) {
        self.faults.push(format!("{{ at = '{at}s', lasts = '{lasts}s', {action} }},\n"));
    }

    fn restore(&mut self, hosts: &str, random: &mut Random) {
        let action = format!("restore = {{ on = '{hosts}', image = '100s' }}");
        self.fault(random.between(120, 200), 20, &action);
    }

    fn restart(&mut self, node: u64, at: u64) {
        self.step(at, &format!("stop_cluster_service = 'node-{node}'"));
        self.step(at + 40, &format!("start_cluster_service = 'node-{node}'"));
    }

    /// Stops the cluster, and starts `node` with `switch` before the others.
    fn restart_with(&mut self, switch: &str, node: u64) {
        self.step(120, "stop_cluster_service = 'node-*'");
        self.step(170, &format!("start_cluster_service = {{ on = 'node-{node}', {switch} }}"));
        self.step(280, "start_cluster_service = 'node-*'");
    }

    /// Starts the last of `nodes` with `switch` while the others run and cannot reach it.
    fn force_apart(&mut self, switch: &str, nodes: u64) {
        let others = format!("['files', 'node-{{1..{}}}']", nodes - 1);
        self.step(120, &format!("stop_cluster_service = 'node-{nodes}'"));
        self.fault(150, 150, &format!("partition = ['node-{nodes}', {others}]"));
        self.step(170, &format!("start_cluster_service = {{ on = 'node-{nodes}', {switch} }}"));
        // Before Server 2012 R2, two clusters merge only when one is restarted.
        self.restart(nodes, 400);
    }

    /// Separates the two halves of `nodes`, both of which still reach the witness.
    fn split(&mut self, nodes: u64, at: u64, lasts: u64) {
        let half = nodes / 2;
        let sides = format!("['node-{{1..{half}}}', 'node-{{{}..{nodes}}}']", half + 1);
        self.fault(at, lasts, &format!("partition = {sides}"));
    }

    /// Provokes the bug that starts a resource before its key is restored.
    fn restart_application(&mut self) {
        self.bug = "restore-after-online";
        self.step(RECOVERED, "offline_group = 'work'");
        self.step(RECOVERED + 30, "online_group = 'work'");
    }

    fn text(&self, seed: u64, bugs: &str, expect: &str) -> String {
        format!(
            "title = 'a bug after an excusable event'\nseed = {seed}\nduration = '{}s'
            subnet = {{ site-1 = '10.1.0.0/24', site-2 = '10.2.0.0/24', site-3 = '10.3.0.0/24' }}
            router.core.on = ['site-1', 'site-2', 'site-3']
            fault = [\n{}]\nstep = [\n{}]\nexpect = [\n{expect}]\n{}\n",
            RECOVERED + 220,
            self.faults.concat(),
            self.steps.concat(),
            self.network.replace("BUGS", bugs)
        )
    }
}
