//! A wait that is cut short counts with its length, and is a lower bound only if it is the longest.

use crate::support::workspace::Workspace;
use serde_json::Value;

const FAILOVER_EVENING: &str = include_str!("../data/convergence/failover-evening.toml");
const FAILOVER_LONGER: &str = include_str!("../data/convergence/failover-longer.toml");
const LISTS_EVENING: &str = include_str!("../data/convergence/lists-evening.toml");
const IDLE_NODE: &str = include_str!("../data/convergence/idle-node.toml");

const HOUR: f64 = 3600.0;

/// A server, and a PC that reaches it through a line.
const BRANCH: &str = "title = 't'
duration = '3h'
subnet = { head = '10.1.0.0/24', shop = '10.2.0.0/24' }
link.line.joins = ['head', 'shop']
host.wins = { on = 'head', wins = true }
host.pc = { on = 'shop', boot = '1h', nbt.servers = ['wins'] }
";

/// Runs the scenario `text`, which must exit with `code`, and returns its summary.
#[track_caller]
fn summary(code: i32, text: &str) -> Value {
    let folder = Workspace::with(&[]);
    folder.write("case.toml", text);
    folder.run(code, "run case.toml --format json").json()
}

/// Returns the largest value of the metric `name`, and whether it is a lower bound.
#[track_caller]
fn longest(summary: &Value, name: &str) -> (f64, bool) {
    let metric = &summary["metrics"][name];
    let max = metric["max"].as_f64().unwrap_or_else(|| panic!("{name} is absent"));
    (max, metric["is_lower_bound"] == true)
}

/// Asserts that the metric `name` is a lower bound within `tolerance` of `seconds`.
#[track_caller]
fn assert_cut_short(summary: &Value, name: &str, seconds: f64, tolerance: f64) {
    let (max, is_lower_bound) = longest(summary, name);
    assert!((max - seconds).abs() <= tolerance, "{name} is {max}, not {seconds}");
    assert!(is_lower_bound, "{name} is exactly {max}");
}

/// Returns the scenario `text` without its `fault` key and all that follows.
fn without_faults(text: &str) -> &str {
    let (network, _) = text.split_once("fault = ").or(text.split_once("[[fault]]")).unwrap();
    network
}

#[test]
fn the_evening_does_not_erase_a_wait_for_a_failover() {
    let folder = Workspace::with(&[]);
    folder.write("case.toml", FAILOVER_EVENING);
    let early = folder.run(1, "run case.toml --until 17:59 --format json").json();
    let (until_then, _) = longest(&early, "failover.time");
    assert!(until_then > 5.5 * HOUR);
    let power_cut = "fault = [{ at = '18:00', power_cut = 'pc' },";
    for text in
        [FAILOVER_EVENING, &FAILOVER_EVENING.replace("step =", "#").replace("fault = [", power_cut)]
    {
        let whole = summary(1, text);
        assert_cut_short(&whole, "failover.time", until_then + 60.0, 30.0);
    }
}

#[test]
fn a_longer_outage_of_the_other_server_does_not_shorten_the_failover_time() {
    let shorter = summary(1, &FAILOVER_LONGER.replace("\"9h\"", "\"6h30min\""));
    let (until_takeover, is_lower_bound) = longest(&shorter, "failover.time");
    assert!(!is_lower_bound);
    // The client's own server returns 90 minutes later than the other one did.
    assert_cut_short(
        &summary(1, FAILOVER_LONGER),
        "failover.time",
        until_takeover + 1.5 * HOUR,
        5.0,
    );
}

#[test]
fn a_group_that_returns_to_its_failed_node_has_waited_for_a_failover() {
    let faults = "[[fault]]\nat = '10min'\npower_cut = 'node-1'
        [[fault]]\nat = '11min'\nlasts = '4min'\npower_cut = 'node-2'";
    let run = summary(0, &format!("{}{faults}", without_faults(IDLE_NODE)));
    let (downtime, _) = longest(&run, "cluster.shop.downtime");
    assert!(downtime > 240.0);
    assert_cut_short(&run, "failover.time", downtime, 0.0);
}

#[test]
fn the_built_in_group_has_a_failover_time_only_if_a_client_uses_it() {
    let limit = "[[expect]]\nalways = 'quick'\nmetric = { name = 'failover.time', at_most = '1s' }";
    let unused = summary(0, &format!("{IDLE_NODE}{limit}"));
    assert_eq!(unused["metrics"]["failover.time"], Value::Null);

    let named =
        IDLE_NODE.replace("quorum = ", "computer = 'ADMIN'\naddress = '10.1.0.40'\nquorum = ");
    let used = summary(1, &format!("{}{limit}", named.replace("SHOP#20", "ADMIN#20")));
    assert_eq!(longest(&used, "failover.time"), longest(&used, "cluster.cluster-group.downtime"));
}

#[test]
fn a_failure_that_ends_unnoticed_has_a_detection_time() {
    let pause = "[[fault]]\nat = '10min'\nlasts = '2s'\npause = 'node-1'";
    let run = summary(0, &format!("{}{pause}", without_faults(IDLE_NODE)));
    assert_cut_short(&run, "cluster.detection_time", 2.0, 0.0);

    let night = "fault = [{ label = 'night', at = '20:00', lasts = '2h', power_cut = 'wins-a' }]";
    let run = summary(0, &format!("{}{night}", without_faults(FAILOVER_EVENING)));
    assert_cut_short(&run, "fault.night.detection_time", 2.0 * HOUR, 0.0);
}

#[test]
fn a_start_that_is_called_off_counts_until_then() {
    let rest = "resource.data.type = 'physical-disk'
        [cluster.c.disk.data]\nletter = 'F'
        [[fault]]\nat = '0s'\ndisk_failed = 'data'
        [[step]]\nat = '15min'\noffline_group = 'shop'";
    let run = summary(0, &format!("{}{rest}", without_faults(IDLE_NODE)));
    assert_cut_short(&run, "cluster.online_time", 14.0 * 60.0, 60.0);
}

#[test]
fn a_host_that_goes_down_was_neither_registered_nor_found() {
    for (off, seconds) in [("2h", HOUR - 30.0), ("3670s", 40.0)] {
        let rest = format!(
            "fault = [{{ at = '30min', link_down = 'line' }}, {{ at = '{off}', power_cut = 'pc' }}]"
        );
        let run = summary(0, &format!("{BRANCH}{rest}"));
        for name in ["client.register_time", "client.time_until_found"] {
            assert_cut_short(&run, name, seconds, 1.0);
        }
    }
}

#[test]
fn a_host_that_goes_down_without_an_address_has_not_got_one() {
    let rest = "host.dhcp.on = 'head'
        host.dhcp.dhcp_server.scopes = [{ subnet = 'head', range = '10.1.0.50..10.1.0.60' }]
        host.laptop = { on = 'head', boot = '1h', dhcp = true }
        fault = [{ at = '30min', power_cut = 'dhcp' }]
        step = [{ at = '2h', shut_down = 'laptop' }]";
    assert_cut_short(&summary(0, &format!("{BRANCH}{rest}")), "dhcp.address_time", HOUR, 60.0);
}

#[test]
fn a_host_without_netbios_waits_for_no_name_until_the_evening() {
    let rest = "host.dhcp.on = 'head'
        host.dhcp.dhcp_server.netbios = false
        host.dhcp.dhcp_server.scopes = [{ subnet = 'head', range = '10.1.0.50..10.1.0.60' }]
        host.laptop = { on = 'head', boot = '1h', profile = 'xp', dhcp = true }
        step = [{ at = '2h', shut_down = 'laptop' }]";
    let run = summary(0, &format!("{BRANCH}{rest}"));
    for name in ["client.register_time", "client.time_until_found"] {
        assert!(matches!(longest(&run, name), (..10.0, false)), "{name}");
    }
}

#[test]
fn a_lookup_and_a_browse_request_count_until_their_host_goes_down() {
    let network = BRANCH.replace("boot = '1h'", "boot = '1h', browser = true");
    for (action, name) in [
        ("lookup = { on = 'pc', name = 'wins' }", "lookup.time"),
        ("browse = { on = 'pc', domain = 'far' }", "browse.time"),
    ] {
        let rest = format!(
            "domain.far = 'FAR'
             fault = [{{ at = '90min', link_down = 'line' }}, {{ at = '7202s', power_cut = 'pc' }}]
             step = [{{ at = '2h', {action} }}]"
        );
        assert_cut_short(&summary(0, &format!("{network}{rest}")), name, 2.0, 0.01);
    }
}

#[test]
fn an_overload_that_a_power_cut_ends_was_not_worked_off() {
    let rest = "host.'pc-{1..300}' = { on = 'campus', nbt.servers = ['wins'] }
        workload.monday.boot_storm = { hosts = 'pc-*', at = '10min', within = '5s' }
        fault = [{ at = '11min', power_cut = 'wins' }]";
    let network =
        BRANCH.replace("shop = '10.2.0.0/24'", "campus = '10.2.0.0/22'").replace("shop", "campus");
    assert_cut_short(&summary(0, &format!("{network}{rest}")), "wins.overload_time", 30.0, 2.0);
}

#[test]
fn browse_lists_that_are_switched_off_have_not_recovered() {
    let name = "fault.f.list_recovery_time";
    assert_cut_short(&summary(0, LISTS_EVENING), name, 60.0, 1.0);
    let later = summary(0, &LISTS_EVENING.replace("18:00", "19:00"));
    assert!(matches!(longest(&later, name), (120.0.., false)));

    // The lists are not seen to recover from a fault that ends at night, or never.
    assert_cut_short(&summary(0, &LISTS_EVENING.replace("5h59min", "7h")), name, 0.0, 0.0);
    let permanent = summary(0, &LISTS_EVENING.replace("lasts = \"5h59min\", ", ""));
    assert_cut_short(&permanent, name, 5.5 * HOUR, 0.5 * HOUR);
}

#[test]
fn a_run_that_ends_during_a_fault_says_nothing_about_the_recovery_of_the_lists() {
    let run = summary(
        0,
        &LISTS_EVENING
            .replace("\"20h\"", "\"17h\"")
            .replace("18:00", "16:59")
            .replace("shop-*", "shop-1"),
    );
    assert_eq!(run["metrics"]["fault.f.list_recovery_time"], Value::Null);
}

#[test]
fn a_goal_is_not_met_by_switching_the_incomplete_lists_off() {
    for condition in ["browse_lists_complete = true", "in_browse_list.hosts = 'pdc'"] {
        let goal = format!(
            "expect = [{{ goal = 'back', {condition}, after = '17:59', within = '30min' }}]"
        );
        let run = summary(5, &format!("{LISTS_EVENING}{goal}"));
        assert!(run["expectations"][0].to_string().contains("cut short at 18:00"));
        summary(0, &format!("{}{goal}", LISTS_EVENING.replace("18:00", "19:00")));
    }
}

#[test]
fn a_list_that_is_switched_off_has_neither_gained_nor_dropped_a_server() {
    let server =
        "host.files = { on = 'head', boot = 'BOOT', browser = true, nbt.domain = 'corp' }\n";
    let network = without_faults(LISTS_EVENING);
    let starts = server.replace("BOOT", "13:00") + "fault = [{ at = '12:59', link_down = 'line' }]";
    assert_cut_short(
        &summary(0, &format!("{network}{starts}")),
        "browser.listing_time",
        5.0 * HOUR,
        60.0,
    );

    // The shop is the last to drop the server, and closes a minute too early for that.
    let stops = server.replace("BOOT", "00:00") + "fault = [{ at = '17:00', power_cut = 'files' }]";
    let open_late = format!("{network}{stops}").replace("18:00", "19:59");
    let (stale, is_lower_bound) = longest(&summary(0, &open_late), "browser.stale_time");
    assert!(!is_lower_bound);
    let closing = format!("{}s", (17.0 * HOUR + stale - 60.0).round());
    let closes = open_late
        .replace("19:59", &closing)
        .replace("\"20h\"", &format!("'{}s'", (17.0 * HOUR + stale + 60.0).round()));
    assert_cut_short(&summary(0, &closes), "browser.stale_time", stale - 60.0, 2.0);
}

#[test]
fn a_subnet_that_closes_has_not_settled_on_a_master() {
    let network = without_faults(LISTS_EVENING);
    // The hosts have booted after 30 s, and need longer than 5 s for an election.
    let brief = network.replace("07:00..07:10", "17:59:25");
    assert_cut_short(&summary(0, &brief), "browser.subnet.shop.time_without_master", 5.0, 3.0);
    let halves =
        "host.'till-{1..2}' = { on = 'shop', boot = '13:00', browser = true, nbt.domain = 'corp' }
        fault = [{ at = '12:00', partition = ['shop-*', 'till-*'] }]";
    let run = summary(0, &format!("{network}{halves}"));
    assert_cut_short(&run, "browser.time_with_several_masters", 5.0 * HOUR, 300.0);
}

#[test]
fn the_outage_of_a_program_ends_with_its_host() {
    let rest = "
        workload.app.connections = { hosts = 'pc-1', to = 'SHOP', client = 'windows-odbc', from = '5min' }
        fault = [{ at = '10min', power_cut = 'node-*' }]
        step = [{ at = '15min', shut_down = 'pc-1' }]
        [cluster.c]";
    let run = summary(0, &without_faults(IDLE_NODE).replace("[cluster.c]", rest));
    assert_cut_short(&run, "connections.app.outage", 300.0, 2.0);
    let incident = &run["incidents"][0];
    assert_eq!(incident["kind"], "connections");
    assert!((incident["amount"]["ns"].as_f64().unwrap() / 1e9 - 300.0).abs() < 2.0, "{incident}");
}

#[test]
fn an_ordinary_evening_makes_no_figure_a_lower_bound() {
    let text = "title = 't'
        duration = '48h'
        domain.corp = 'CORP'
        subnet.lan = '10.1.0.0/24'
        host.pdc.on = 'lan'
        host.pdc.wins.partners = ['b']
        host.pdc.browser = true
        host.pdc.nbt = { servers = ['pdc'], domain = 'corp', role = 'pdc' }
        host.b = { on = 'lan', wins.partners = ['pdc'] }
        host.dhcp.on = 'lan'
        host.dhcp.dhcp_server.wins = ['pdc', 'b']
        host.dhcp.dhcp_server.scopes = [{ subnet = 'lan', range = '10.1.0.50..10.1.0.99' }]
        host.'pc-{1..9}' = { on = 'lan', boot = '7h..8h', dhcp = true, browser = true, nbt.domain = 'corp' }
        workload.work.lookups = { hosts = 'pc-*', names = ['pdc'], every = '1min', cache = false }
        workload.users.browsing = { hosts = 'pc-*', every = '10min' }
        fault = [{ label = 'noon', at = '12:00', lasts = '1h', power_cut = 'pdc' }]
        step = [
            { at = '18h', shut_down = 'pc-*' },
            { at = '31h', boot = 'pc-*' },
            { at = '42h', shut_down = 'pc-*' },
        ]";
    let run = summary(0, text);
    for name in [
        "failover.time",
        "fault.noon.detection_time",
        "fault.noon.list_recovery_time",
        "client.time_until_found",
        "client.register_time",
        "dhcp.address_time",
        "lookup.time",
        "browse.time",
        "browser.listing_time",
        "browser.stale_time",
        "browser.time_without_master",
    ] {
        let (_, is_lower_bound) = longest(&run, name);
        assert!(!is_lower_bound, "{name}");
    }
}

#[test]
fn a_client_behind_its_own_cut_waits_for_no_node_until_all_are_out() {
    let text = "title = 't'
        duration = '30min'
        subnet = { room = '10.1.0.0/24', hub = '10.2.0.0/24', office = '10.3.0.0/24' }
        link = { to-room.joins = ['hub', 'room'], to-office.joins = ['hub', 'office'] }
        host.'node-{1..2}' = { on = 'room', profile = 'w2k3' }
        fault = [
            { at = '6min', loss = { on = 'to-office', odds = '100%' } },
            { at = '9min', lasts = '90s', loss = { on = 'to-room', odds = '100%' } },
        ]
        [cluster.prod]
        nodes = 'node-*'
        networks.room = 'all'
        quorum = 'quorum'
        disk.quorum.letter = 'Q'
        group.sales.resource.ip = { type = 'ip-address', address = '10.1.0.250' }";
    let folder = Workspace::with(&[]);
    folder.write("case.toml", text);
    for (until, seconds) in [("10min", 60.0), ("30min", 90.0)] {
        let run = folder.run(0, &format!("run case.toml --until {until} --format json")).json();
        assert_cut_short(&run, "failover.time", seconds, 0.1);
    }
}

#[test]
fn a_client_whose_request_was_lost_has_not_waited_for_a_later_outage_that_it_never_met() {
    let text = "title = 't'
        duration = '30min'
        subnet.lan = '10.1.0.0/24'
        host.'wins-{1..2}' = { on = 'lan', wins = true }
        host.pc = { on = 'lan', boot = '5min', nbt.servers = ['wins-1', 'wins-2'] }
        fault = [
            { at = '4min', lasts = '3min', drop_message = { kind = 'registration' } },
            { at = '6min', lasts = '20s', pause = 'wins-1' },
            { at = '6min', lasts = '10min', pause = 'wins-2' },
        ]";
    assert_ne!(summary(0, text)["metrics"]["failover.time"]["is_lower_bound"], true);
}
