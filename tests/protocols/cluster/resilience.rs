//! Checks with plain runs what clusters contribute to a survival table.

use crate::lab;
use std::sync::Arc;
use winstorm_explore::RunOptions;
use winstorm_scenario::AssumptionKind::{self, Chance, Owner};
use winstorm_scenario::metrics::{RunResult, Verdict};
use winstorm_scenario::{Alternative, Edit, Placement, Plan, Resilience};
use winstorm_sim::World;

const QUORUM_DISK: &str = "disk.q.letter = 'Q'\nquorum = 'q'";
const WITNESS: &str = "disk.q.letter = 'Q'\ndisk_witness = 'q'";
const SITES: &str = "sites = { east = ['n1', 'n2'], west = ['n3', 'n4'] }\n";

fn cluster(nodes: u8, profile: &str, keys: &str) -> Arc<Plan> {
    lab::plan(&format!(
        "title = 'owners'\nduration = '8min'\nsubnet.lan = '10.1.0.0/24'
        host.'n{{1..{nodes}}}' = {{ on = 'lan', profile = '{profile}', service.db.starts_in = '10s' }}
        host.other.on = 'lan'
        [cluster.c]\nnodes = 'n*'\nnetworks.lan = 'all'\n{keys}
        group.sales.resource.app = {{ type = 'generic-application', command = 'sales.exe' }}"
    ))
}

fn varied(plan: &Plan, edits: &[Edit]) -> Arc<Plan> {
    Arc::new(plan.varied(edits).unwrap())
}

fn with_fault(plan: &Plan, keys: &str) -> Arc<Plan> {
    varied(plan, &[Edit::fault(lab::time_at("5min"), keys)])
}

#[track_caller]
fn run(plan: &Arc<Plan>) -> RunResult {
    let result = lab::run_default(plan);
    assert_ne!(result.verdict(), Verdict::Fail, "{:?}", result.expectations);
    result
}

/// Returns the node that serves `group` at the end.
#[track_caller]
fn server(plan: &Arc<Plan>, group: &str) -> String {
    let service =
        run(plan).measured.services.into_iter().find(|service| service.name == group).unwrap();
    service.served_by.map_or("none", |host| plan.name_of(host)).into()
}

fn alternatives(plan: &Arc<Plan>, kind: AssumptionKind) -> Vec<Alternative> {
    let of_kind =
        run(plan).doubts.assumptions.into_iter().filter(|assumption| assumption.kind == kind);
    of_kind.flat_map(|assumption| assumption.alternatives).collect()
}

fn resilience(plan: &Plan) -> Resilience {
    (winstorm_cluster::plugin().reporting.resilience)(plan)
}

fn placement(plan: &Arc<Plan>) -> Placement {
    let mut found = Placement::default();
    let mut at_end = |world: &World| found = resilience(plan).placement.unwrap()(plan, world);
    lab::run_plan(plan, RunOptions { at_end: Some(&mut at_end), ..RunOptions::default() });
    found
}

#[test]
fn owners_are_assumed_only_once_something_has_happened() {
    let quiet = cluster(2, "w2019", WITNESS);
    let later = with_fault(&quiet, "power_cut = 'n1'");
    assert_eq!(lab::run_plan(&later, lab::stop_at(lab::time_at("4min"))).doubts.assumptions, []);
    for step in ["pause_node = 'n2'", "stop_cluster_service = 'n2'", "shut_down = 'n1'"] {
        let plan = varied(&quiet, &[Edit::step(lab::time_at("5min"), step)]);
        let labels = alternatives(&plan, Owner).into_iter().map(|other| other.variation.label);
        assert_eq!(Vec::from_iter(labels), ["n2 runs sales", "n2 owns the witness"], "{step}");
    }
}

#[test]
fn another_first_owner_takes_effect_in_every_version_without_an_outage() {
    for (profile, keys) in
        [("nt40", QUORUM_DISK), ("w2k", QUORUM_DISK), ("w2k3", QUORUM_DISK), ("w2019", WITNESS)]
    {
        let plan = with_fault(&cluster(2, profile, keys), "power_cut = 'other'");
        let others = alternatives(&plan, Owner);
        assert_eq!(others.len(), 2, "{profile}");
        for (other, [moved, kept]) in
            others.iter().zip([["sales", "cluster-group"], ["cluster-group", "sales"]])
        {
            let changed = varied(&plan, &other.variation.edits);
            assert_eq!(server(&changed, moved), plan.name_of(other.host.unwrap()), "{profile}");
            assert_eq!(server(&changed, kept), server(&plan, kept), "{profile}");
            assert!(run(&changed).measured.services[1].outages.is_empty(), "{profile}");
        }
    }
}

#[test]
fn a_group_does_not_wait_for_its_first_owner_for_ever() {
    for (profile, keys) in [("w2k", QUORUM_DISK), ("w2019", WITNESS)] {
        let plan = cluster(2, profile, &format!("{keys}\ngroup.sales.starts_on = 'n2'"));
        for (boot, owner) in [("1min", "n2"), ("5min", "n1")] {
            let late = [Edit::set("host.n2.boot", boot)];
            assert_eq!(server(&varied(&plan, &late), "sales"), owner, "{profile}");
        }
    }
}

#[test]
fn the_owner_of_the_witness_wins_a_split() {
    let plan = cluster(2, "w2012r2", &format!("{WITNESS}\ngroup.sales.starts_on = 'n1'"));
    let split = with_fault(&plan, "partition = ['n1', 'n2']");
    let [other] = &alternatives(&split, Owner)[..] else { panic!("only the witness is open") };
    assert_eq!(server(&split, "sales"), "n1");
    assert_eq!(server(&varied(&split, &other.variation.edits), "sales"), "n2");
}

#[test]
fn an_owner_that_the_configuration_avoids_is_not_routine() {
    let replicas = "group.sales.resource.ag = { type = 'availability-group', \
        possible_owners = ['n1', 'n2', 'n3'], replica.n3.failover_mode = 'manual' }";
    for (keys, expected) in [
        ("", &[true, true, true][..]),
        ("paused = 'n4'", &[true, true, false]),
        ("group.sales.preferred = ['n1', 'n2']", &[true, false, false]),
        (&format!("{SITES}preferred_site = 'east'"), &[true, false, false]),
        (replicas, &[true, false]),
    ] {
        let plan = with_fault(&cluster(4, "w2019", keys), "power_cut = 'other'");
        let others = alternatives(&plan, Owner);
        assert_eq!(Vec::from_iter(others.iter().map(|other| other.is_routine)), expected, "{keys}");
        let last = others.last().unwrap();
        assert_eq!(
            server(&varied(&plan, &last.variation.edits), "sales"),
            plan.name_of(last.host.unwrap())
        );
    }
}

#[test]
fn each_node_that_chance_passed_over_is_an_alternative() {
    let loss = |keys| with_fault(&cluster(4, "w2019", keys), "power_cut = 'n1'");
    let plan = loss("");
    let mut servers = vec![server(&plan, "sales")];
    for other in alternatives(&plan, Chance) {
        let node = server(&varied(&plan, &other.variation.edits), "sales");
        assert_eq!(other.variation.label, format!("{node} takes over"));
        servers.push(node);
    }
    servers.sort();
    assert_eq!(servers, ["n2", "n3", "n4"]);
    for keys in [SITES, "group.sales.preferred = 'n1'", "random_owner = 'n2'"] {
        assert_eq!(alternatives(&loss(keys), Chance), [], "{keys}");
    }
}

#[test]
fn pinned_groups_stay_where_they_are_and_like_nodes_have_one_role() {
    let plan = cluster(4, "w2019", &format!("{SITES}{WITNESS}"));
    let Placement { edits, idle } = placement(&plan);
    let west = varied(&plan, &[Edit::set("cluster.c.preferred_site", "west")]);
    for group in ["sales", "cluster-group"] {
        assert_eq!([server(&west, group), server(&varied(&west, &edits), group)], ["n3", "n1"]);
    }
    assert!(idle.len() == 3 && idle[0].1 != idle[1].1 && idle[1].1 == idle[2].1);
    for (key, value) in
        [("paused", "n4"), ("node_weight.n4", "0"), ("group.sales.preferred", "['n1', 'n4']")]
    {
        let idle = placement(&varied(&plan, &[Edit::set(format!("cluster.c.{key}"), value)])).idle;
        assert_ne!(idle[1].1, idle[2].1, "{key}");
    }
}

#[test]
fn an_application_is_restarted_after_a_crash_and_moves_if_it_cannot_start() {
    for (profile, quorum, resource) in [
        ("w2019", WITNESS, "type = 'generic-application', command = 'sales.exe'"),
        ("w2019", WITNESS, "type = 'generic-application', command = 'db.exe'"),
        ("w2019", WITNESS, "type = 'availability-group'"),
        ("w2019", WITNESS, "type = 'generic-service', service = 'db'"),
        ("w2k", QUORUM_DISK, "type = 'generic-service', service = 'db'"),
        ("w2k", QUORUM_DISK, r"type = 'file-share', share = 'S', path = 'C:\s'"),
    ] {
        let plan = cluster(2, profile, &format!("{quorum}\ngroup.sales.starts_on = 'n1'"));
        let plan = varied(
            &plan,
            &[Edit::set("cluster.c.group.sales.resource.app", format!("{{ {resource} }}"))],
        );
        let at = lab::time_at("5min");
        let mut outcomes = Vec::new();
        for failure in resilience(&plan).application_failures {
            let failed = varied(&plan, &[Edit::fault(at, &failure.fault)]);
            let sales = &run(&failed).measured.services[1];
            assert_eq!(
                Vec::from_iter(sales.outages.iter().map(|outage| outage.from)),
                [at],
                "{resource}"
            );
            outcomes.push(format!("{}: {}", failure.title, server(&failed, "sales")));
        }
        assert_eq!(
            outcomes,
            ["application app crashes: n1", "application app cannot start: n2"],
            "{resource}"
        );
    }
}

#[test]
fn a_node_that_is_paused_from_the_start_is_passed_over_until_it_is_repaired() {
    let plan = cluster(3, "w2019", "paused = 'n2'\ngroup.sales.preferred = ['n1', 'n2']");
    let plan = with_fault(&plan, "power_cut = 'n1'");
    let [defect] = &resilience(&plan).defects[..] else { panic!("one node is paused") };
    assert_eq!([&defect.description, &defect.repair.label], ["n2 is paused", "resume n2"]);
    assert_eq!(server(&plan, "sales"), "n3");
    assert_eq!(server(&varied(&plan, &defect.repair.edits), "sales"), "n2");
}
