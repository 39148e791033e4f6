//! Tests that the fix of `why` is safe, or says what it costs.

use crate::lab::{self, run_default};
use crate::support::assert_contains;
use crate::support::files::{arg, temp_file};
use crate::support::program::expect_code;
use serde_json::Value;
use std::any::Any;
use std::cell::RefCell;
use std::sync::Arc;
use winstorm::diagnosis::{FailedLookup, Inquiry};
use winstorm::plugin::{Investigator, Plugin};
use winstorm_explore::{Diagnosis, TrialRunner};
use winstorm_scenario::Plugins;
use winstorm_scenario::metrics::{CauseKind, CaveatKind, Explanation};

/// A lookup that fails until the client gets [`CURE`]. Removing a setting cannot cure it.
const LOOKUP: &str = r#"
title = "a client without a server"
duration = "2min"
subnet = { lan = "10.1.0.0/24", heart = "10.9.0.0/24", office = "10.2.0.0/24" }
router.r.on = ["lan", "office"]
host.wins = { on = "lan", wins = true }
host.pc = { on = "office", nbt.node_type = "H" }
step = [{ at = "1min", lookup = { on = "pc", name = "wins" } }]
expect = [{ always = "found", lookup_success.at_least = "100%" }]
"#;
const CURE: &str = r#"host.pc.nbt.servers=["wins"]"#;
/// A safe fix that `why` takes only if it must, because it has more overrides than the others.
const LONG_CURE: [&str; 3] = [CURE, "host.pc.nbt.cache_life=5min", "host.pc.nbt.node_type=P"];

const SERVERS: &str = r#"
router.spare.on = ["lan", "office"]
link.wan.joins = ["r", "spare"]
router.third.on = ["lan", "office"]
host.w2 = { on = "lan", wins = { pull_from = ["w3"], push_to = ["w3"] } }
host.w3 = { on = "lan", wins = true }
host.w4 = { on = "lan", wins = true }
host.dns = { on = "lan", profile = "w2k3", dns_server.zones = [{ name = "corp.example" }] }
host.dhcp = { on = "lan", dhcp_server.scopes = [{ subnet = "lan", range = "10.1.0.200..10.1.0.209" }] }
"#;

const CLUSTER: &str = r#"
host.a = { on = "lan", also_on.heart = "10.9.0.1", profile = "w2019", service.Shop = {} }
host.b = { on = "lan", also_on.heart = "10.9.0.2", profile = "w2019", service.Shop = {} }
host.files = { on = "lan", profile = "w2019" }
[cluster.c]
nodes = ["a", "b"]
networks = { lan = "all", heart = "internal" }
file_share_witness = "files"
group.app.resource.shop = { type = "generic-service", service = "Shop", checkpoints = ['Software\A', 'Software\B'] }
group.app.resource.ip = { type = "ip-address", address = "10.1.0.50" }
"#;

const THIRD_NODE: [&str; 2] = [
    r#"host.d={ on = "lan", also_on.heart = "10.9.0.3", profile = "w2019", service.Shop = {} }"#,
    r#"cluster.c.nodes=["a", "b", "d"]"#,
];

thread_local! {
    static CANDIDATES: RefCell<Vec<Vec<String>>> = RefCell::default();
}

/// An investigator that suggests [`CANDIDATES`] for a failed lookup.
static STUB: Plugin = Plugin {
    investigator: Investigator { answer, ..Investigator::EMPTY },
    ..Plugin::named("stub")
};

fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    if let Some(&FailedLookup { client, .. }) = question.downcast_ref() {
        let cause = inquiry.stopped(client, CauseKind::Setting, "stub.cause", "A cause.".into());
        cause.candidates = CANDIDATES.with_borrow(Clone::clone);
    }
}

#[derive(PartialEq)]
enum Budget {
    OfRun,
    OfWhy,
}

fn strings(texts: &[&str]) -> Vec<String> {
    texts.iter().map(ToString::to_string).collect()
}

/// Explains [`LOOKUP`] with the further `text` and with `overrides`, for which the stub suggests
/// `candidates`.
fn explain(text: &str, overrides: &[&str], candidates: &[&[&str]], budget: Budget) -> Explanation {
    CANDIDATES.set(candidates.iter().map(|candidate| strings(candidate)).collect());
    let all = Vec::from_iter([&STUB].into_iter().chain(lab::plugins().iter()));
    let (plugins, no_files) = (Plugins::new(&all).unwrap(), |_: &str| Err(String::new()));
    let text = format!("{LOOKUP}{text}");
    let plan =
        winstorm_scenario::load(&plugins, "case.toml", &text, &strings(overrides), &no_files);
    let plan = Arc::new(plan.unwrap_or_else(|errors| panic!("{errors}")));
    for candidate in candidates {
        plan.with_overrides(&strings(candidate)).unwrap_or_else(|errors| panic!("{errors}"));
    }

    let result = run_default(&plan);
    let runner = TrialRunner::default();
    let failure = result.first_failure().expect("the lookup fails");
    let diagnosis = Diagnosis::new(&plan, &result, failure, &runner).unwrap();
    if budget == Budget::OfRun { diagnosis.quick() } else { diagnosis }.why().unwrap()
}

/// Returns whether a fix may include `change`, judged by the plans alone.
fn is_offered(text: &str, overrides: &[&str], change: &str) -> bool {
    let fix = explain(text, overrides, &[&[CURE, change], &LONG_CURE], Budget::OfRun).findings.fix;
    assert!(fix.contains(&CURE.into()), "{change}: {fix:?}");
    fix.contains(&change.into())
}

fn caveats(why: &Explanation, kind: CaveatKind) -> String {
    let of_kind = why.findings.fix_caveats.iter().filter(|caveat| caveat.kind == kind);
    Vec::from_iter(of_kind.map(|caveat| &*caveat.text)).join("\n")
}

fn why_json(text: &str, options: &[&str]) -> Value {
    let (_folder, file) = temp_file("case.toml", text);
    expect_code(0, &[&["why", arg(&file), "--format", "json"], options].concat()).json()
}

#[test]
fn a_fix_that_causes_a_warning_names_the_danger() {
    let group = "cluster.c.group.sql.resource.ag.type=availability-group";
    let why =
        explain(CLUSTER, &[group], &[&[CURE, "cluster.c.same_subnet_threshold=5"]], Budget::OfRun);
    assert_contains(&caveats(&why, CaveatKind::Integrity), &["can still accept writes"]);
}

#[test]
fn a_fix_takes_away_no_server_partner_network_or_expectation() {
    for change in [
        "host.w4.wins=",
        "host.w4.wins=false",
        "host.w4.boot=off",
        "host.dns.dns_server=",
        "host.dhcp.dhcp_server=",
        "host.w2.wins.pull_from=",
        "host.w2.wins.push_to=",
        "router.third=",
        "link.wan=",
        "subnet.heart=",
        r#"expect.1.lookup_success.at_least="0%""#,
    ] {
        assert!(!is_offered(SERVERS, &[], change), "{change}");
    }
    assert!(is_offered(SERVERS, &[], r#"host.w2.wins.pull_from=["w4"]"#));
}

#[test]
fn a_fix_takes_away_no_witness_heartbeat_node_resource_or_checkpoint() {
    for change in [
        "cluster.c.file_share_witness=",
        "cluster.c.networks.heart=",
        "cluster.c.networks.heart=none",
        "cluster.c.networks.lan=client",
        "cluster.c.group.app.resource.ip=",
        "cluster.c.group.app.resource.shop.checkpoints=",
        r"cluster.c.group.app.resource.shop.checkpoints=['Software\A']",
    ] {
        assert!(!is_offered(CLUSTER, &[], change), "{change}");
    }
    assert!(!is_offered(CLUSTER, &THIRD_NODE, r#"cluster.c.nodes=["a", "b"]"#));
    assert!(!is_offered(
        CLUSTER,
        &[r#"cluster.c.group.app.clients="pc""#],
        "cluster.c.group.app.clients="
    ));
    let replaced = r"cluster.c.group.app.resource.shop.checkpoints=['Software\A', 'Software\C']";
    assert!(is_offered(CLUSTER, &[], replaced));
}

#[test]
#[ignore = "needs many runs"]
fn a_change_that_makes_a_single_failure_fatal_is_passed_over() {
    let only_a = [CURE, r#"cluster.c.group.app.resource.shop.possible_owners=["a"]"#];
    let why = explain(CLUSTER, &[], &[&only_a, &LONG_CURE], Budget::OfWhy);
    assert_eq!(why.findings.fix, LONG_CURE);
    assert_eq!(why.findings.fix_caveats, []);

    let why = explain(CLUSTER, &[], &[&only_a], Budget::OfWhy);
    assert!(why.findings.fix.is_empty());
    assert_contains(&why.warnings.concat(), &["a single failure becomes fatal: a (runs app)"]);
}

#[test]
#[ignore = "needs many runs"]
fn a_fix_names_the_single_failures_that_it_makes_worse() {
    let slow_detection = [CURE, "cluster.c.same_subnet_threshold=70"];
    let why = explain(CLUSTER, &[], &[&slow_detection], Budget::OfWhy);
    assert_eq!(why.findings.fix, slow_detection);
    assert_contains(&caveats(&why, CaveatKind::WorseFigure), &["a (runs app) (app: "]);
}

#[test]
fn a_quick_fix_says_that_it_was_not_checked_against_single_failures() {
    let why = explain(CLUSTER, &[], &[&[CURE]], Budget::OfRun);
    assert_contains(&caveats(&why, CaveatKind::NotTried), &["not checked against single failures"]);
    assert_eq!(explain(SERVERS, &[], &[&[CURE]], Budget::OfRun).findings.fix_caveats, []);
}

#[test]
#[ignore = "needs many runs"]
fn a_change_that_forces_something_comes_last_and_says_what_it_can_lose() {
    let change = r#"cluster.c.force_quorum="a""#;
    assert!(!is_offered(CLUSTER, &[], change));
    let why = explain(CLUSTER, &[], &[&[CURE, change]], Budget::OfWhy);
    assert_eq!(why.findings.fix, [CURE, change], "{:?}", why.warnings);
    assert_contains(&caveats(&why, CaveatKind::Integrity), &["forcing quorum can lose"]);
}

#[test]
fn a_fix_changes_neither_the_world_nor_the_experiment() {
    for change in [
        "host.pc.boot_takes=1s",
        "host.pc.nbt.sweep=1min",
        "host.w4={ on = 'lan', wins.commit = 'strict' }",
        "link.wan.delay=1ms",
        "step.1.at=90s",
        "duration=3min",
    ] {
        assert!(!is_offered(SERVERS, &[], change), "{change}");
    }
    let varied = "[vary]\n'host.pc.nbt.node_type' = ['H', 'M']";
    assert!(is_offered(varied, &[], "host.pc.nbt.node_type=P"));
}

/// Two rooms, of which only the main one has a line to the witness.
const ROOMS: &str = r#"
title = "a witness behind the main room"
duration = "10min"
subnet = { main = "10.50.1.0/24", annex = "10.50.2.0/24", office = "10.50.8.0/24", internet = "198.51.100.0/24" }
link.fibre.joins = ["main", "annex"]
link.office-main.joins = ["office", "main"]
link.office-annex.joins = ["office", "annex"]
link.isp.joins = ["main", "internet"]
host.db-1 = { on = "main", profile = "w2019" }
host.db-2 = { on = "annex", profile = "w2019" }
host.cloud = { on = "internet", profile = "w2022" }
fault = [{ at = "4min", router_down = "main-router" }]
[cluster.prod]
nodes = ["db-1", "db-2"]
sites = { main = "db-1", annex = "db-2" }
networks = { main = "all", annex = "all" }
group.sales.resource.ip-main = { type = "ip-address", address = "10.50.1.100" }
group.sales.resource.ip-annex = { type = "ip-address", address = "10.50.2.100" }
group.sales.resource.name = { type = "network-name", name = "SALES", depends_on = ["ip-main or ip-annex"] }
"#;

#[test]
#[ignore = "needs many runs"]
fn a_witness_is_not_removed() {
    let in_file = format!("{ROOMS}cloud_witness = \"cloud\"\n");
    for (text, options) in
        [(&*in_file, &[][..]), (ROOMS, &["--set", "cluster.prod.cloud_witness=cloud"])]
    {
        let json = why_json(text, &[&["--metric", "cluster.sales.downtime"], options].concat());
        assert!(!json["fix"].to_string().contains("witness"), "{}", json["fix"]);
    }
}

/// A slow failover. It takes place only if `a` loses the odd vote, which is a guess.
const SLOW_DETECTION: &str = r#"
title = "slow detection"
duration = "10min"
subnet.lan = "10.1.0.0/24"
host.a = { on = "lan", profile = "w2019", service.Shop = {} }
host.b = { on = "lan", profile = "w2019", service.Shop = {} }
fault = [{ at = "4min", power_cut = "a" }]
cluster.c.nodes = ["a", "b"]
cluster.c.same_subnet_threshold = 120
cluster.c.networks.lan = "all"
cluster.c.group.app.resource.ip = { type = "ip-address", address = "10.1.0.50" }
cluster.c.group.app.resource.shop = { type = "generic-service", service = "Shop", depends_on = ["ip"] }
"#;

#[test]
#[ignore = "needs many runs"]
fn the_fix_for_a_metric_has_the_caveats_of_its_own_run() {
    let json = why_json(SLOW_DETECTION, &["--metric", "cluster.app.downtime"]);
    assert_contains(&json["fix"].to_string(), &["same_subnet_threshold"]);
    assert_contains(&json["fix_caveats"].to_string(), &["odd_vote_loser"]);
}

#[test]
#[ignore = "needs many runs"]
fn the_fix_for_a_metric_breaks_no_expectation_of_the_scenario() {
    let expectation = r#"expect = [
        { never = "too early", group_online = "app", from = "250s", until = "350s" },
    ]"#;
    let json =
        why_json(&format!("{SLOW_DETECTION}{expectation}"), &["--metric", "cluster.app.downtime"]);
    assert!(!json["fix"].to_string().contains("same_subnet"), "{}", json["fix"]);
}

#[test]
fn a_lower_threshold_comes_with_a_lease_that_ends_in_time() {
    let text = "title = 'a case'
duration = '8min'
subnet.lan = '10.1.0.0/24'
host.'{a,b,files}' = { on = 'lan', profile = 'w2019' }
fault = [{ at = '3min', power_cut = 'a' }]
expect = [{ always = 'short', downtime = { group = 'sales', at_most = '20s' } }]
[cluster.c]
nodes = ['a', 'b']
networks.lan = 'all'
file_share_witness = 'files'
group.sales.resource.ag.type = 'availability-group'
";
    let why = why_json(text, &[]);
    assert_contains(&why["fix"].to_string(), &["same_subnet_threshold=5"]);
    assert_contains(&why["fix_caveats"].to_string(), &["the lease of ag falls from 10 s to 2.5 s"]);
    assert_contains(
        &why["fix_caveats"].to_string(),
        &["a failover in cluster c falls from 20 s to 5 s"],
    );
}
