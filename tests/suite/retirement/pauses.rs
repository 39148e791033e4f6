//! Tries to refute "verified" with the states between two steps, which may last for days.

use super::waits::retire;
use crate::lab;
use crate::support::assert_contains;
use winstorm_scenario::metrics::impact::ImpactKind::{Elsewhere, Interrupted, NotFound};

const STATIC: &str = "nbt.servers = ['old']";
const LEASED: &str = "dhcp = true";
const ALONE: [&str; 2] = ["wins = true"; 2];
const PARTNERS: [&str; 2] = ["wins.partners = ['new']", "wins.partners = ['old']"];
const PLAN: &str = "duration = '6h'\nstep = [{ at = '2h', stop_wins = 'old' }]\n";

/// Returns a site without steps, in which `pc-*` look up `erp` on another subnet. The arguments are
/// further keys of the two WINS servers, of `erp`, and of the clients.
fn site([old, new]: [&str; 2], erp: &str, clients: &str) -> String {
    format!(
        "title = 'site'
impact.since = '2h'
subnet = {{ servers = '10.1.0.0/24', office = '10.2.0.0/24', plant = '10.3.0.0/24' }}
router.core = {{ on = ['servers', 'office', 'plant'], dhcp_relay = ['dhcp'] }}
workload.a.lookups = {{ hosts = 'pc-*', names = ['erp'], every = '30min', from = '40min' }}
[host]
old = {{ on = 'servers', profile = 'w2019', {old} }}
new = {{ on = 'servers', profile = 'w2019', {new} }}
erp = {{ on = 'plant', profile = 'nt40', {erp} }}
'pc-{{1..3}}' = {{ on = 'office', profile = 'w10', {clients} }}
dhcp = {{ on = 'servers', profile = 'w2019', dhcp_server.scopes = [
    {{ subnet = 'office', range = '10.2.0.100..10.2.0.199', wins = ['old'], lease = '30d' }},
    {{ subnet = 'plant', range = '10.3.0.100..10.3.0.199', wins = ['old'], lease = '30d' }},
] }}
"
    )
}

/// Returns whether a lookup fails if `site` is moved to `new` with its real leases, and with
/// two hours between the steps. The hosts `manual` have manual settings.
fn breaks(site: &str, manual: &[&str]) -> bool {
    let mut steps = String::new();
    for (hour, hosts) in (2..).step_by(2).zip(manual) {
        let action = format!("set_wins_servers = {{ on = '{hosts}', servers = ['new'] }}");
        steps += &format!("{{ at = '{hour}h', {action} }},\n");
    }
    steps += "{ at = '6h', set_dhcp_options = { on = 'dhcp', wins = ['new'] } },
              { at = '30d 6h', stop_wins = 'old' }";
    let pairs =
        lab::run(&format!("duration = '31d'\nstep = [{steps}]\n{site}")).impact.unwrap().pairs;
    pairs.values().any(|pair| matches!(pair.harm, Some(NotFound | Elsewhere | Interrupted)))
}

/// Checks that the move is refused without replication, and is safe with it.
fn check_move(erp: &str, clients: &str, manual: &[&str]) {
    let alone = site(ALONE, erp, clients);
    assert!(breaks(&alone, manual));
    let (checklist, _) = retire(1, &(PLAN.to_string() + &alone));
    let (verdict, steps) = checklist.split_once("\n## 1. ").unwrap();
    assert_contains(verdict, &["NOT VERIFIED", "ERP", "new and old do not", "`wins.partners`"]);
    let (first, _) = steps.split_once("\n## 2. ").unwrap();
    assert_contains(first, &["Warning: Names can be lost from this step on"]);

    let partners = site(PARTNERS, erp, clients);
    assert!(!breaks(&partners, manual));
    assert!(!retire(0, &(PLAN.to_string() + &partners)).0.contains("Warning"));
}

#[test]
fn an_owner_with_a_lease_moves_days_after_its_clients() {
    check_move(LEASED, STATIC, &["pc-*"]);
}

#[test]
fn clients_with_leases_move_days_after_the_owner() {
    check_move(STATIC, LEASED, &["erp"]);
}

#[test]
fn static_hosts_do_not_move_at_the_same_moment() {
    check_move(STATIC, STATIC, &["pc-*", "erp"]);
}

#[test]
fn replication_in_one_direction_or_a_second_server_in_the_list_is_not_enough() {
    let one_way = ["wins.push_to = ['new']", "wins.pull_from = ['old']"];
    let both = "nbt.servers = ['old', 'new']";
    for site in [site(one_way, STATIC, STATIC), site(ALONE, both, both)] {
        assert_contains(&retire(1, &(PLAN.to_string() + &site)).0, &["do not replicate"]);
    }
}

#[test]
fn a_dns_server_that_asks_wins_moves_too() {
    let dc = "dc = { on = 'servers', profile = 'w2019', \
              dns_server.zones = [{ name = 'corp.example', wins = ['old'] }] }";
    let site = site(ALONE, STATIC, "dns = { servers = ['dc'], domain = 'corp.example' }");
    assert_contains(&retire(1, &[PLAN, &site, dc].concat()).0, &["do not replicate"]);
}

#[test]
fn names_that_do_not_move_or_do_not_need_wins_need_no_replication() {
    let stays = "nbt.servers = ['new']";
    retire(0, &(PLAN.to_string() + &site(ALONE, stays, stays)));
    let by_broadcast = site(ALONE, STATIC, STATIC).replace("on = 'plant'", "on = 'office'");
    retire(0, &(PLAN.to_string() + &by_broadcast));
}

#[test]
fn local_lines_precede_the_options_that_make_clients_ask_dns() {
    let plan = "duration = '6h'\nstep = [{ at = '2h', stop_wins = ['old', 'new'] }]\n";
    let hosts = "files = { on = 'plant', profile = 'nt40', nbt.servers = ['old'] }
        dc = { on = 'servers', profile = 'w2019', dns_server.zones = [
            { name = 'corp.example', records.files = '10.3.0.99' },
        ] }";
    let site = site(ALONE, STATIC, "dhcp = true, dns = true").replace("'erp']", "'erp', 'files']");
    let site = site.replace("30min", "2min");
    let (checklist, _) = retire(0, &[plan, &site, hosts].concat());
    let (_, later) = checklist.split_once("Add files to the hosts file").unwrap();
    assert_contains(later, &["Set the DNS servers (option 6)", "Set the DNS domain (option 15)"]);
}

#[test]
fn the_retired_servers_are_those_that_the_plan_leaves_stopped() {
    let site =
        site(PARTNERS, STATIC, STATIC).replace("old = { on = 'servers'", "old = { on = 'plant'");
    let site = site.replace("erp = { on = 'plant'", "erp = { on = 'servers'");
    let (expected, _) = retire(0, &(PLAN.to_string() + &site));
    for steps in [
        "{ at = '2h', stop_wins = 'subnet plant' }",
        // The times decide, not the order in the file.
        "{ at = '121min', start_wins = 'new' }, { at = '2h', stop_wins = 'wins-servers' }",
    ] {
        let (checklist, _) = retire(0, &format!("duration = '6h'\nstep = [{steps}]\n{site}"));
        assert_eq!(checklist, expected, "{steps}");
    }
}
