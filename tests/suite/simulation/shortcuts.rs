//! Tests that the shortcuts which make loading and running fast do not change any result.

use crate::lab::{self, errors_of, figure, run, run_default};
use std::sync::Arc;
use winstorm_test_support::digests::events_of;
use winstorm_test_support::files::arg;
use winstorm_test_support::lab::file_plan;

const NETWORK: &str = r#"
title = "shortcuts"
duration = "10min"
subnet = { north = "10.1.0.0/24", south = "10.2.0.0/24" }
router.gate = { on = ["north", "south"] }
host.wins = { on = "north", wins.statics = [{ name = "FAR", addresses = ["10.1.0.50"] }] }
"#;

/// Routine events, such as answered queries, are not offered to conditions.
#[test]
#[ignore = "runs the short scenarios twice"]
fn no_condition_depends_on_the_routine_events_that_it_does_not_see() {
    let mut compared = 0;
    for path in lab::running_scenarios() {
        if events_of(arg(&path), "end").is_none_or(|events| events > 20_000) {
            continue;
        }
        let load = || file_plan(&winstorm::plugins(), &path, &[]);
        let mut watching = load();
        for expectation in &mut watching.expects {
            let expectation = Arc::get_mut(expectation).expect("the plan is its only owner");
            expectation.condition.watches_routine_events = true;
        }
        let [usual, watched] = [load(), watching].map(|plan| run_default(&Arc::new(plan)));
        assert_eq!(usual.expectations, watched.expectations, "{}", path.display());
        compared += 1;
    }
    assert!(compared >= 20, "only {compared} scenarios were compared");
}

/// Lookups compare the scopes of two hosts only once some host has had a scope.
#[test]
fn an_answer_that_leads_into_another_scope_is_wrong_wherever_the_scope_comes_from() {
    let dhcp = r#"
[host.dhcp]
on = "north"
[host.dhcp.dhcp_server]
netbios_scope = "LAB"
scopes = [{ subnet = "north", range = "10.1.0.50..10.1.0.50" }]
"#;
    for (far, more, wrong) in [
        ("address = '10.1.0.50', nbt = { node_type = 'B' }", "", 0.0),
        ("address = '10.1.0.50', nbt = { node_type = 'B', scope = 'LAB' }", "", 1.0),
        ("dhcp = true, boot = '1min'", dhcp, 1.0),
    ] {
        let text = format!(
            "{NETWORK}host.far = {{ on = 'north', {far} }}
host.client = {{ on = 'south', boot = '1min', nbt.servers = ['wins'] }}
step = [{{ at = '4min', lookup = {{ on = 'client', name = 'far' }} }}]
{more}"
        );
        assert_eq!(figure(&run(&text), "lookup.wrong"), wrong, "{far}");
    }
}

/// The first patterns of a scenario are compared with every host, and later ones use an index.
#[test]
fn a_pattern_selects_the_same_hosts_however_many_patterns_precede_it() {
    let hosts = ["pc-b-2", "pc", "pc-a-10", "pd-1", "pc-a-1", "pb-a-1"];
    for pattern in ["pc*", "pc-a-*", "*-1", "p*-a-1", "pd-1*"] {
        let selection = |earlier: usize| {
            let mut text = NETWORK.to_string();
            for host in hosts {
                text += &format!("host.{host} = {{ on = 'south', nbt.servers = ['wins'] }}\n");
            }
            for (at, pattern) in [vec![("9min", "w*"); earlier], vec![("4min", pattern)]].concat() {
                text += &format!("[[fault]]\nat = '{at}'\npower_cut = '{pattern}'\n");
            }
            let plan = lab::plan(&text);
            let last = plan.faults.last().expect("the scenario has faults");
            last.what.hosts.as_ref().expect("a power cut has targets").hosts.clone()
        };
        assert_eq!(selection(0), selection(40), "{pattern}");
    }
}

/// An index maps addresses to hosts.
#[test]
fn a_literal_address_refers_to_the_host_that_has_it() {
    let hosts = "host.given = { on = 'north', address = '10.1.0.50' }
host.assigned = { on = 'south' }
host.both = { on = ['north', 'south'] }
";
    let plan = lab::plan(&format!("{NETWORK}{hosts}"));
    let client = "host.client = { on = 'south', address = '10.2.0.200'";
    let mut addresses = 0;
    for host in plan.host_refs().filter(|&host| plan.name_of(host) != "wins") {
        for (_, address) in plan.hosts[host.index()].adapters() {
            let client = format!("{client}, nbt.servers = ['{address}'] }}");
            let errors = errors_of(&format!("{NETWORK}{hosts}{client}"));
            let refusal = format!("host `{}` does not run WINS", plan.name_of(host));
            assert!(errors.contains(&refusal), "{address}: {errors}");
            addresses += 1;
        }
    }
    assert_eq!(addresses, 4);
}
