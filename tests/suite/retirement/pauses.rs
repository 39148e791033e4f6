//! Tries to refute "verified" with the states between two steps, which may last for days.

use super::waits::retire;
use crate::lab;
use crate::support::assert_contains;
use crate::support::files::{arg, temp_file};
use crate::support::program::output_of;
use winstorm_scenario::metrics::impact::ImpactKind::{Elsewhere, Interrupted, NotFound};

const STATIC: &str = "nbt.servers = ['old']";
const LEASED: &str = "dhcp = true";
const ALONE: [&str; 2] = ["wins = true"; 2];
const PARTNERS: [&str; 2] = ["wins.partners = ['new']", "wins.partners = ['old']"];
const STOP_BOTH: &str = "duration = '6h'\nstep = [{ at = '2h', stop_wins = ['old', 'new'] }]\n";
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
    loses_a_name(&format!("duration = '31d'\nstep = [{steps}]\n{site}"), &[])
}

/// Returns whether a lookup fails or goes astray in a plain run of `scenario`.
fn loses_a_name(scenario: &str, overrides: &[&str]) -> bool {
    let (_folder, file) = temp_file("site.toml", scenario);
    let pairs = lab::run_default(&lab::plan_of(&file, overrides)).impact.unwrap().pairs;
    pairs.values().any(|pair| matches!(pair.harm, Some(NotFound | Elsewhere | Interrupted)))
}

/// Returns the titles of the steps of `checklist`.
fn titles(checklist: &str) -> Vec<&str> {
    let headings = checklist.lines().filter(|line| line.starts_with("## "));
    headings.map(|line| line.split_once(". ").unwrap().1).collect()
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
    let (checklist, _) = retire(0, &(PLAN.to_string() + &partners));
    assert_eq!(checklist.matches("Warning").count(), 1);
    assert_contains(&checklist, &["Warning: Until all hosts have moved, a computer that starts"]);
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
    let hosts = "files = { on = 'plant', profile = 'nt40', nbt.servers = ['old'] }
        dc = { on = 'servers', profile = 'w2019', dns_server.zones = [
            { name = 'corp.example', records.files = '10.3.0.99' },
        ] }";
    let site = site(ALONE, STATIC, "dhcp = true, dns = true").replace("'erp']", "'erp', 'files']");
    let site = site.replace("30min", "2min");
    let (checklist, _) = retire(0, &[STOP_BOTH, &site, hosts].concat());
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

/// A record outlives its last refresh by six days, which is longer than the runs of the search.
#[test]
fn a_server_that_is_kept_does_not_live_on_records_that_nobody_refreshes() {
    let without_netbios = STOP_BOTH.replace(" }]", " }, { at = '2h', netbios_off = 'erp' }]");
    for erp in [STATIC, LEASED] {
        let site = site(ALONE, erp, STATIC);
        let samba = site.replace("'w10'", "'samba', dns = false").replace("'erp']", "'ERP<00>']");
        let program = site.replace("nt40", "w2019").replace("'erp']", "'erp'], by = 'netbios'");
        for scenario in [STOP_BOTH.to_string() + &samba, without_netbios.clone() + &program] {
            let (checklist, fixed) = retire(0, &scenario);
            assert_contains(&checklist, &["The WINS server old stays"]);
            assert!(!loses_a_name(&fixed, &["duration=12d"]), "{checklist}");
        }
    }
}

#[test]
fn p_nodes_answer_broadcasts_before_any_neighbor_loses_wins() {
    let site = site(ALONE, "dhcp = true, boot = '70min'", LEASED)
        .replace("on = 'plant'", "on = 'office'")
        .replace("every = '30min', from = '40min'", "every = '10min', from = '80min'")
        .replace("lease = '30d'", "lease = '2d', node_type = 'P'");
    let (checklist, _) = retire(0, &(STOP_BOTH.to_string() + &site));
    let expected = [
        "Change the node type (option 46) from P to H in DHCP for office, plant",
        "Wait 2 d, until every lease is renewed",
        "Remove the WINS servers (option 44) from DHCP for office, plant",
    ];
    assert_eq!(titles(&checklist)[..3], expected);

    for (removal, is_harmful) in [("2h", true), ("2d 2h", false)] {
        let steps = format!(
            "{{ at = '2h', set_dhcp_options = {{ on = 'dhcp', node_type = 'H' }} }},
             {{ at = '{removal}', set_dhcp_options = {{ on = 'dhcp', wins = [] }} }}"
        );
        let scenario = format!("duration = '5d'\nstep = [{steps}]\n{site}");
        assert_eq!(loses_a_name(&scenario, &[]), is_harmful, "{removal}");
    }
}

#[test]
fn clients_move_only_when_their_new_server_has_had_time_to_pull() {
    let slow = "wins = { pull_from = ['hub'], pull_interval = '5h' }";
    let hub = "hub = { on = 'servers', profile = 'w2019', \
               wins = { pull_from = ['old', 'new'], pull_interval = '4h' } }";
    let site = site([slow; 2], "nbt.servers = ['old'], boot = '30min'", STATIC) + hub;
    let plan = PLAN.replace("'old'", "['old', 'hub']");
    let (checklist, _) = retire(0, &(plan + &site));
    assert_eq!(titles(&checklist)[0], "Wait 9 h, until the WINS servers have replicated");

    for (at, is_harmful) in [("2h", true), ("11h", false)] {
        let step = format!("at = '{at}', set_wins_servers = {{ on = 'pc-*', servers = ['new'] }}");
        let scenario = format!("duration = '1d'\nstep = [{{ {step} }}]\n{site}");
        assert_eq!(loses_a_name(&scenario, &[]), is_harmful, "{at}");
    }
}

#[test]
fn the_servers_that_stay_must_replicate_without_the_retired_hub() {
    let hub = "wins.partners = ['new', 'far']";
    for (of_new, of_far, code) in [("'old'", "'old'", 1), ("'old', 'far'", "'old', 'new'", 0)] {
        let new = format!("wins.partners = [{of_new}]");
        let site = site([hub, &new], "nbt.servers = ['far']", "nbt.servers = ['new']")
            .replace("40min", "70min")
            + &format!("far = {{ on = 'servers', profile = 'w2019', wins.partners = [{of_far}] }}");
        let (checklist, _) = retire(code, &(PLAN.to_string() + &site));
        assert_eq!(checklist.contains("far and new do not replicate"), code == 1);

        // The replicas stay, so the harm shows only once an address changes.
        let later = "duration = '2d'\nstep = [{ at = '2h', stop_wins = 'old' },
                     { at = '3h', roam = { on = 'erp', to = 'servers', address = '10.1.0.99' } }]\n";
        let pairs = lab::run(&(later.to_string() + &site)).impact.unwrap().pairs;
        let is_found = pairs.values().all(|pair| pair.after == Some(vec![[10, 1, 0, 99].into()]));
        assert_eq!(is_found, code == 0);
    }
}

#[test]
fn a_move_that_relies_on_guessed_partners_is_not_verified() {
    let guess = "[[impact.guess]]\nunknown = 'the partners'\nsettled_by = 'an export'\n\
                 alternatives.none = { 'host.old.wins.partners' = [], 'host.new.wins.partners' = [] }";
    let (checklist, _) = retire(5, &[PLAN, &site(PARTNERS, STATIC, STATIC), guess].concat());
    assert_contains(&checklist, &["Not fixed if a guess is wrong: ERP"]);
}

#[test]
fn settings_that_a_step_of_the_scenario_has_changed_prevent_a_verdict() {
    for (action, keys) in [
        ("set_wins_servers", "on = 'erp', servers = ['new', 'old']"),
        ("set_dhcp_options", "on = 'dhcp', wins = ['old', 'new']"),
        ("set_partners", "on = 'new', partners = ['old']"),
    ] {
        let plan = PLAN.replace("[{", &format!("[{{ at = '90min', {action} = {{ {keys} }} }}, {{"));
        let (checklist, _) = retire(5, &(plan + &site(PARTNERS, STATIC, LEASED)));
        assert_contains(&checklist, &["INCONCLUSIVE", action]);
    }
}

#[test]
fn a_step_that_cannot_be_simulated_prevents_a_verdict_on_the_names_of_its_host() {
    let plan = STOP_BOTH.replace(" }]", " }, { at = '2h', netbios_off = 'erp' }]");
    let site = site(ALONE, STATIC, STATIC)
        .replace("'office', profile = 'w10'", "'servers', profile = 'samba', dns = false")
        .replace("'erp']", "'old']");
    let (checklist, _) = retire(5, &(plan + &site));
    assert_contains(&checklist, &["INCONCLUSIVE", "Disabling NetBIOS on old was not simulated"]);
}

#[test]
fn the_checklist_has_the_steps_with_which_a_guess_was_simulated() {
    let stays = "nbt.servers = ['new']";
    let neighbors = site(ALONE, STATIC, STATIC).replace("on = 'plant'", "on = 'office'");
    for (plan, site, setting, step) in [
        (STOP_BOTH, neighbors, "'host.erp.nbt.node_type' = 'P'", "from P to H\n\nOn erp."),
        (PLAN, site(PARTNERS, stays, stays), "'host.pc-{1..3}.nbt.servers' = ['old']", "pc-3."),
    ] {
        let guess = format!(
            "[[impact.guess]]\nunknown = 'a setting'\nsettled_by = 'ipconfig'\n\
             alternatives.other = {{ {setting} }}"
        );
        let (checklist, fixed) = retire(0, &[plan, &site, &guess].concat());
        assert_contains(&checklist, &[&format!("{step}\n\nNeeded only if this guess is wrong")]);
        let (_folder, file) = temp_file("fixed.toml", &fixed);
        assert!(!output_of(0, &["run", arg(&file)]).contains("uncertain"));
    }
}

#[test]
fn a_second_server_does_not_help_if_the_first_answers_from_a_frozen_replica() {
    let servers = ["wins.partners = ['new', 'far']", "wins.partners = ['old']"];
    let site = site(servers, "nbt.servers = ['far']", "nbt.servers = ['new', 'far']")
        + "far = { on = 'servers', profile = 'w2019', wins.partners = ['old'] }";
    assert_contains(&retire(1, &(PLAN.to_string() + &site)).0, &["far and new do not replicate"]);
}

#[test]
fn a_stale_record_that_its_owner_has_yet_to_replace_prevents_a_verdict() {
    let hosts = "files = { on = 'servers', profile = 'w2019', nbt.servers = ['old'] }
        dc = { on = 'servers', profile = 'w2019', dns_server.zones = [
            { name = 'corp.example', records.erp = '10.3.0.77' },
        ] }";
    let lookups = "workload.b.lookups = { hosts = ['erp', 'pc-*'], names = ['files'], \
                   every = '5min', from = '70min' }\n";
    let site = site(
        ALONE,
        "dhcp = true, dns = true, boot = '35min'",
        "dhcp = true, dns = true, boot = '10min'",
    )
    .replace("nt40", "w10");
    let (checklist, _) = retire(5, &[STOP_BOTH, lookups, &site, hosts].concat());
    assert_contains(&checklist, &["DNS has an outdated address for ERP"]);
}
