//! A client that does not ask again lacks a name only until a lookup would succeed.
//!
//! Each figure is confirmed by real lookups: one shortly before its end fails, and one after it succeeds.

use crate::support::workspace::Workspace;
use serde_json::Value;

/// The time of the lookup that fails, in seconds.
const ASKED: f64 = 7260.0;

const NETWORK: &str = "title = 't'
duration = '12h'
subnet = { head = '10.1.0.0/24', shop = '10.2.0.0/24' }
link.line.joins = ['head', 'shop']
";
const ZONE: &str =
    "host.dc = { on = 'head', profile = 'w2k3', dns_server.zones = [{ name = 'corp.example' }] }\n";
const RESOLVER: &str = "dns = { servers = ['dc'], domain = 'corp.example' }";

/// A scenario in which `pc` fails to look up `name` at [`ASKED`].
struct Case {
    /// The hosts and faults. `RESOLVER` stands for the usual settings of a resolver.
    text: String,
    name: &'static str,
    steps: String,
}

impl Case {
    fn of(parts: &[&str]) -> Case {
        Case {
            text: parts.concat().replace("RESOLVER", RESOLVER),
            name: "files",
            steps: String::new(),
        }
    }

    /// Returns the metrics of a run in which `pc` also asks at the time `again`.
    fn metrics(&self, again: Option<f64>) -> Value {
        let Case { text, name, steps } = self;
        let mut lookups = String::new();
        for at in [ASKED].into_iter().chain(again) {
            lookups +=
                &format!("{{ at = '{at:.0}s', lookup = {{ on = 'pc', name = '{name}' }} }}, ");
        }
        let folder = Workspace::with(&[]);
        folder.write("case.toml", &format!("{NETWORK}{text}\nstep = [{lookups}{steps}]"));
        folder.run(0, "run case.toml --format json").json()["metrics"].take()
    }

    /// Returns the seconds for which `pc` lacked the name, after checking them with real lookups.
    #[track_caller]
    fn confirmed_wait(&self) -> f64 {
        let metrics = self.metrics(None);
        let time = &metrics["loss.unresolved_time"];
        assert_eq!(value(&metrics["name.still_unresolved"]), 0.0, "{time}");
        assert_ne!(time["is_lower_bound"], true, "{time}");
        let wait = value(time);
        let failures = |again| value(&self.metrics(Some(again))["lookup.failed"]);
        // A lookup goes on trying for some seconds.
        assert_eq!(failures(ASKED + wait - 30.0), 2.0, "a lookup succeeds before {wait} s");
        assert_eq!(failures(ASKED + wait + 2.0), 1.0, "a lookup fails after {wait} s");
        wait
    }
}

fn value(metric: &Value) -> f64 {
    metric["max"].as_f64().or(metric["value"].as_f64()).unwrap_or_else(|| panic!("{metric}"))
}

const FILES: &str = "host.files = { on = 'head', profile = 'w2k3', boot = '5min', RESOLVER }\n";
const PC: &str = "host.pc = { on = 'shop', profile = 'w11', boot = '10min', RESOLVER }\n";

#[test]
fn wins_would_answer_once_its_server_is_back() {
    let mut case = Case::of(&[
        WINS,
        WINS_PC,
        "fault = [{ at = '02:00', lasts = '5min', power_cut = 'wins' }]",
    ]);
    let wait = case.confirmed_wait();
    assert!((240.0..300.0).contains(&wait), "{wait}");
    case.steps = "{ at = '02:50', shut_down = 'pc' }".into();
    let time = &case.metrics(None)["loss.unresolved_time"];
    assert!(value(time) == wait && time["is_lower_bound"] != true, "{time}");
}

const WINS: &str = "host.wins = { on = 'head', wins = true }
host.files = { on = 'head', boot = '5min', nbt.servers = ['wins'] }
";

#[test]
fn a_server_does_not_answer_while_a_fault_makes_it_slow_or_unreliable() {
    for fault in [
        "delay = { on = 'line', by = '3s' }",
        "loss = { on = 'line', odds = '99%' }",
        "slow_host = { on = 'wins', factor = 5000 }",
        "drop_message = { kind = 'query' }",
        "drop_message = { kind = 'positive response' }",
        "delay_message = { kind = 'query', by = '6s' }",
    ] {
        let fault = format!("fault = [{{ at = '02:00', lasts = '30min', {fault} }}]");
        assert_eq!(Case::of(&[WINS, WINS_PC, &fault]).confirmed_wait().round(), 1740.0, "{fault}");
    }
}

const WINS_PC: &str = "host.pc = { on = 'shop', boot = '1h', nbt.servers = ['wins'] }\n";

#[test]
fn a_fault_that_lookups_survive_does_not_prolong_the_wait() {
    for (hosts, server) in [([WINS, WINS_PC, ""], "wins"), ([ZONE, FILES, PC], "dc")] {
        let outage = format!("{{ at = '02:00', lasts = '5min', power_cut = '{server}' }}");
        for fault in [
            "drop_message = { kind = 'release' }",
            "drop_message = { kind = 'negative response' }",
            "drop_message = { kind = 'DNS negative response' }",
            "delay_message = { by = '1s' }",
            "delay = { on = 'line', by = '1s' }",
        ] {
            let faults = format!("fault = [{outage}, {{ at = '01:30', {fault} }}]");
            let wait = Case::of(&[&hosts.concat(), &faults]).confirmed_wait();
            assert!((240.0..400.0).contains(&wait), "{server}, {fault}: {wait}");
        }
    }
}

#[test]
fn a_link_is_too_slow_only_if_the_client_gives_up_before_the_response() {
    let forwarded = "host.cache = { on = 'shop', profile = 'w2k3', dns_server.forwarders = ['dc'] }
        host.pc = { on = 'shop', profile = 'w2k', dns = { servers = ['cache'], domain = 'corp.example' } }\n";
    for (hosts, server, slow, too_slow) in [
        ([WINS, WINS_PC, ""], "wins", "2s", "3s"),
        ([ZONE, FILES, PC], "dc", "3s", "10s"),
        ([ZONE, FILES, forwarded], "dc", "1s", "2s"),
    ] {
        let case = |delay| {
            let fault =
                format!("fault = [{{ at = '02:00', lasts = '5min', power_cut = '{server}' }}]");
            Case::of(&[&format!("link.line.delay = '{delay}'\n"), &hosts.concat(), &fault])
        };
        let wait = case(slow).confirmed_wait();
        assert!((240.0..400.0).contains(&wait), "{server}, {slow}: {wait}");
        assert_eq!(
            value(&case(too_slow).metrics(None)["name.still_unresolved"]),
            1.0,
            "{too_slow}"
        );
        assert_eq!(
            value(&case(too_slow).metrics(Some(18_000.0))["lookup.failed"]),
            2.0,
            "{too_slow}"
        );
    }
}

#[test]
fn a_wait_whose_end_depends_on_chance_is_a_lower_bound() {
    let cut = "{ at = '02:00', lasts = '5min', link_down = 'line' }";
    for hosts in [[WINS, WINS_PC, ""], [ZONE, FILES, PC]] {
        for fault in [
            "loss = { on = 'line', odds = '30%' }",
            "loss = { on = 'line', odds = '20%', burst = 10 }",
            "delay = { on = 'line', by = '10ms..3s' }",
        ] {
            for (lasts, may_still_fail) in [("lasts = '3h', ", false), ("", true)] {
                let faults = format!("fault = [{cut}, {{ at = '02:00', {lasts}{fault} }}]");
                let metrics = Case::of(&[&hosts.concat(), &faults]).metrics(None);
                let (time, pairs) =
                    (&metrics["loss.unresolved_time"], &metrics["name.still_unresolved"]);
                assert!(
                    value(time).round() == 240.0 && time["is_lower_bound"] == true,
                    "{fault}: {time}"
                );
                assert_eq!((value(pairs), pairs["is_lower_bound"] == true), (0.0, may_still_fail));
            }
        }
    }
}

#[test]
fn a_lookup_that_a_congested_link_has_dropped_gives_a_lower_bound() {
    let storm = "link.line.bandwidth = '9600bit/s'
        host.'till-{1..200}' = { on = 'shop', boot = '7200s..7230s', nbt.servers = ['wins'] }";
    let case = Case::of(&[WINS, WINS_PC, storm]);
    let time = &case.metrics(None)["loss.unresolved_time"];
    assert!(value(time) < 30.0 && time["is_lower_bound"] == true, "{time}");
    assert_eq!(value(&case.metrics(Some(ASKED + 40.0))["lookup.failed"]), 2.0);
}

#[test]
fn the_next_server_would_answer_once_the_one_without_the_name_is_gone() {
    let hosts = "host.empty = { on = 'head', wins = true }
        host.pc = { on = 'shop', boot = '1h', profile = 'samba', nbt.servers = ['empty', 'wins'] }";
    let steps = "{ at = '9000s', shut_down = 'empty' }".into();
    assert_eq!(Case { steps, ..Case::of(&[WINS, hosts]) }.confirmed_wait().round(), 1740.0);
}

#[test]
fn a_client_goes_on_to_the_server_that_has_the_name() {
    let rest = "host.empty = { on = 'head', wins = true }
        fault = [{ at = '02:00', lasts = '30min', link_down = 'line' }]
        host.pc = { on = 'shop', boot = '1h', nbt.servers = ['empty', 'wins'], ";
    for pc in ["profile = 'w11' }", "profile = 'samba', nbt.tags = [['empty'], ['wins']] }"] {
        assert_eq!(Case::of(&[WINS, rest, pc]).confirmed_wait().round(), 1740.0, "{pc}");
    }
}

#[test]
fn a_broadcast_would_be_answered_once_it_reaches_the_owner_or_a_proxy() {
    let controller = "domain.corp = 'CORP'
        host.files = { on = 'shop', nbt = { domain = 'corp', role = 'pdc' } }";
    let proxy =
        format!("{WINS}host.px = {{ on = 'shop', nbt = {{ servers = ['wins'], proxy = true }} }}");
    let block = "block = { to = 'files', only_broadcasts = true }";
    for (hosts, name, fault) in [
        (controller, "CORP#1C", block),
        ("host.files.on = ['head', 'shop']", "files", block),
        (&proxy, "files", "link_down = 'line'"),
    ] {
        // The end of an unrelated fault mends nothing.
        let rest = format!(
            "\nhost.pc.on = 'shop'\nhost.other.on = 'head'
            fault = [{{ at = '02:00', lasts = '30min', {fault} }}, {{ at = '02:05', reboot = 'other' }}]"
        );
        let case = Case { name, ..Case::of(&[hosts, &rest]) };
        assert_eq!(case.confirmed_wait().round(), 1740.0, "{hosts}");
    }
}

#[test]
fn dns_would_answer_once_its_server_is_back() {
    for fault in ["power_cut = 'dc'", "pause = 'dc'", "link_down = 'line'"] {
        let fault = format!("fault = [{{ at = '02:00', lasts = '5min', {fault} }}]");
        let wait = Case::of(&[ZONE, FILES, PC, &fault]).confirmed_wait();
        assert!((240.0..400.0).contains(&wait), "{fault}: {wait}");
    }
}

#[test]
fn a_client_that_dns_never_answers_is_still_failing_at_the_end() {
    let metrics =
        Case::of(&[ZONE, FILES, PC, "fault = [{ at = '02:00', power_cut = 'dc' }]"]).metrics(None);
    assert_eq!(value(&metrics["name.still_unresolved"]), 1.0);
    assert_eq!(metrics["loss.unresolved_time"]["is_lower_bound"], true);
}

const UNREGISTERED: &str = "host.files = { on = 'head', address = '10.1.0.50' }\n";
const ADD_RECORD: &str = "{ at = '02:03', set_zone = { on = 'dc', zone = 'corp.example', \
                          records.files = ['10.1.0.50'] } }";

#[test]
fn a_negative_answer_lasts_as_long_as_the_client_caches_it() {
    let mut case = Case { steps: ADD_RECORD.into(), ..Case::of(&[ZONE, UNREGISTERED, PC]) };
    assert!(case.confirmed_wait() > 290.0);
    case.steps += ", { at = '02:04', flush_dns = 'pc' }";
    assert_eq!(case.confirmed_wait().round(), 180.0);
}

#[test]
fn a_negative_answer_lasts_as_long_as_a_forwarder_caches_it() {
    let forwarder = "host.cache = { on = 'shop', profile = 'w2k3', dns_server.forwarders = ['dc'] }
        host.pc = { on = 'shop', profile = 'w2k', dns = { servers = ['cache'], domain = 'corp.example' } }";
    let case = Case { steps: ADD_RECORD.into(), ..Case::of(&[ZONE, UNREGISTERED, forwarder]) };
    assert!(case.confirmed_wait() > 890.0);
}

#[test]
fn dns_would_answer_once_the_update_has_reached_the_clients_server() {
    let replica = ZONE.replace("dc = { on = 'head'", "dc-2 = { on = 'shop'");
    let hosts = "host.files = { on = 'head', profile = 'w2k3', boot = '110min', RESOLVER }
        host.pc = { on = 'shop', profile = 'w11', dns = { servers = ['dc-2'], domain = 'corp.example' } }
        fault = [{ at = '100min', lasts = '2h', link_down = 'line' }]";
    assert!(Case::of(&[ZONE, &replica, hosts]).confirmed_wait() > 5900.0);
}

#[test]
fn an_alias_would_answer_once_its_target_has_registered() {
    let zone = ZONE.replace("example' }", "example', records.erp = 'files' }");
    let hosts = "host.files = { on = 'head', profile = 'w2k3', boot = '110min', RESOLVER }
        fault = [{ at = '100min', lasts = '2h', partition = [['files'], ['dc']] }]";
    let case = Case { name: "ERP#20", ..Case::of(&[&zone, PC, hosts]) };
    assert!(case.confirmed_wait() > 5900.0);
}

#[test]
fn a_zone_would_answer_from_wins_once_that_is_back() {
    let zone = ZONE.replace("example' }", "example', wins = ['wins'] }");
    let hosts = "host.wins = { on = 'head', wins = true }
        host.files = { on = 'head', boot = '5min', nbt.servers = ['wins'] }
        fault = [{ at = '02:00', lasts = '1h', power_cut = 'wins' }]";
    assert!(Case::of(&[&zone, PC, hosts]).confirmed_wait() > 3500.0);
}

#[test]
fn llmnr_would_answer_once_the_owner_can_be_reached() {
    let hosts = "host.'{files,pc}' = { on = 'shop', profile = 'w10', nbt = false, dns = true }
        fault = [{ at = '02:00', lasts = '5min', partition = [['files'], ['pc']] }]";
    assert_eq!(Case::of(&[hosts]).confirmed_wait().round(), 240.0);
}
