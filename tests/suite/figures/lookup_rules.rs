//! Examples of the rules in `docs/guide/results.md` for the metrics of lookups, WINS and packets.

use crate::lab::{blamed, charge};
use crate::lab::{figure, run, verdict};
use crate::support::{assert_contains, summary_of};
use winstorm_scenario::metrics::HarmKind;
use winstorm_scenario::metrics::Verdict::{Fail, Inconclusive, Pass};
use winstorm_scenario::metrics::{Metric, RunResult};

/// Two sites with a WINS server each. `pc` looks up `files` on every full minute.
const SITES: &str = "title = 'sites'
duration = '2h'
subnet = { a = '10.1.0.0/24', b = '10.2.0.0/24' }
link.wan = { joins = ['a', 'b'], delay = '20ms' }
host.wa = { on = 'a', boot = '00:00', wins = { partners = ['wb'], pull_interval = '10min' } }
host.wb = { on = 'b', boot = '00:00', wins = { partners = ['wa'], pull_interval = '10min' } }
host.files = { on = 'a', boot = '1min', nbt = { servers = ['wa'], node_type = 'P' } }
host.late = { on = 'a', boot = '45min', nbt = { servers = ['wa'], node_type = 'P' } }
host.idle = { on = 'b', boot = '1min', nbt.servers = ['wb'] }
host.pc = { on = 'b', boot = '1min', nbt = { servers = ['wb'], node_type = 'P' } }
workload.w.lookups = { hosts = 'pc', names = ['files'], every = '1min', distribution = 'fixed', \
from = '15min', cache = false }
";
const ALL_SUCCEED: &str = "expect = [{ always = 'it', lookup_success.at_least = '100%' }]\n";

fn sites(faults: &str, more: &str) -> RunResult {
    run(&format!("{SITES}fault = [{faults}]\n{more}"))
}

fn find<'a>(result: &'a RunResult, name: &str) -> Option<&'a Metric> {
    result.metrics.iter().find(|metric| metric.name == name)
}

#[test]
fn an_outage_of_the_client_does_not_hide_an_outage_of_the_server() {
    for how in ["crash", "pause", "reboot"] {
        let [short, long] = ["1min", "39min"].map(|lasts| {
            let faults = format!(
                "{{ at = '20min', lasts = '{lasts}', {how} = 'pc' }},
                 {{ at = '30min', lasts = '10min', crash = 'wb' }}"
            );
            sites(&faults, ALL_SUCCEED)
        });
        assert_eq!((verdict(&short, "it"), verdict(&long, "it")), (Fail, Fail));
        assert!(figure(&long, "lookup.success") < figure(&short, "lookup.success"));
        assert!(figure(&long, "lookup.client_down") >= 39.0);
        assert_eq!(figure(&long, "lookup.failed"), 0.0);
        assert_contains(&long.expectations[0].detail, &["missed because the client was down"]);
    }
}

#[test]
fn a_client_that_is_off_on_purpose_misses_no_lookups() {
    let step = "step = [{ at = '30min', shut_down = 'pc' }]";
    let faults = "{ at = '5min', lasts = '1min', crash = 'pc' },
                  { at = '40min', lasts = '10min', crash = 'pc' }";
    let result = sites(faults, &format!("{ALL_SUCCEED}{step}"));
    assert_eq!((verdict(&result, "it"), figure(&result, "lookup.client_down")), (Pass, 0.0));
}

#[test]
fn a_crash_that_prolongs_an_outage_is_charged_with_the_extension() {
    let faults = "{ label = 'first', at = '30min', lasts = '10min', crash = 'wb' },
                  { label = 'second', at = '35min', lasts = '35min', crash = 'wb' }";
    let result = blamed(&format!("{SITES}fault = [{faults}]"));
    assert!(!result.faults[1].had_no_effect);
    assert!(charge(&result, "first", HarmKind::FailedLookups) <= 11.0);
    assert!(charge(&result, "second", HarmKind::FailedLookups) >= 29.0);
}

#[test]
fn a_crash_without_an_end_keeps_a_host_down_that_was_already_off() {
    let success = |second: &str, rest: &str| {
        let faults = format!(
            "{{ at = '30min', lasts = '10min', crash = 'wb' }}, {{ at = '35min', {second} }}"
        );
        let result = sites(&faults, rest);
        assert!(!result.faults[1].had_no_effect);
        figure(&result, "lookup.success")
    };
    let (late, endless) =
        (success("lasts = '80min', crash = 'wb'", ""), success("crash = 'wb'", ""));
    assert!(endless <= late, "{endless} % against {late} %");
    assert!(success("crash = 'wb'", "step = [{ at = '60min', boot = 'wb' }]") > late);
}

#[test]
fn a_pause_that_begins_during_a_crash_applies_when_the_host_comes_up() {
    let after_crash_of = |lasts| {
        let faults = format!(
            "{{ label = 'off', at = '30min', lasts = '{lasts}', crash = 'pc' }},
             {{ label = 'frozen', at = '40min', pause = 'pc' }}"
        );
        sites(&faults, "")
    };
    let (short, long) = (after_crash_of("5min"), after_crash_of("30min"));
    assert!(figure(&long, "lookup.success") <= figure(&short, "lookup.success"));
    assert!(!long.faults[1].had_no_effect);
    assert!(figure(&long, "lookup.client_down") >= 80.0);
}

#[test]
fn a_boot_step_ends_a_crash_that_has_no_duration() {
    let result = sites("{ at = '30min', crash = 'wb' }", "step = [{ at = '40min', boot = 'wb' }]");
    assert_eq!(result.faults[0].until.as_secs_f64(), 2400.0);
}

#[test]
fn an_outage_of_the_owner_does_not_hide_an_outage_of_the_server() {
    let with_owner_down = |lasts| {
        let faults = format!(
            "{{ at = '30min', lasts = '{lasts}', pause = 'files' }},
             {{ at = '35min', lasts = '70min', crash = 'wb' }}"
        );
        sites(&faults, ALL_SUCCEED)
    };
    let (short, long) = (with_owner_down("2min"), with_owner_down("80min"));
    assert_eq!((verdict(&short, "it"), verdict(&long, "it")), (Fail, Fail));
    assert!(figure(&long, "lookup.success") < figure(&short, "lookup.success"));
    assert!(figure(&long, "lookup.absent") >= 70.0);
}

#[test]
fn a_lookup_that_is_overdue_at_the_end_prevents_a_pass() {
    let ending_at = |at| {
        let step = format!("step = [{{ at = '{at}', lookup = {{ on = 'pc', name = 'late' }} }}]");
        let base = &SITES[..SITES.find("workload").expect("a workload")];
        let lookups = "workload.w.lookups = { hosts = 'idle', names = ['wb'], every = '10min' }";
        let fault = "fault = [{ at = '119min 55s', partition = ['pc', 'wb'] }]";
        run(&format!("{base}{lookups}\n{fault}\n{step}\n{ALL_SUCCEED}"))
    };
    assert_eq!(verdict(&ending_at("119min 59s 500ms"), "it"), Pass);
    let overdue = ending_at("119min 57s");
    assert_eq!(verdict(&overdue, "it"), Inconclusive);
    assert!(figure(&overdue, "lookup.success") < 100.0);
    assert!(find(&overdue, "lookup.time").is_some_and(|metric| metric.is_lower_bound));
}

#[test]
fn a_slow_lookup_is_not_called_a_failure() {
    let expect = "expect = [{ always = 'it', lookup_time.at_most = '1s' }]";
    let result = sites("{ at = '1h', lasts = '5min', delay = { on = 'b', by = '600ms' } }", expect);
    insta::assert_snapshot!(
        result.expectations[0].detail,
        @"5 of 105 lookups violated the condition, first at 01:00:49.375"
    );
}

#[test]
fn the_convergence_time_of_a_short_fault_includes_the_wait_for_a_long_one() {
    let result = sites(
        "{ label = 'x', at = '20min', lasts = '1min', crash = 'wb' },
         { label = 'y', at = '21min 10s', lasts = '60min', power_cut = 'wb' }",
        "",
    );
    let [short, long] =
        ["x", "y"].map(|label| figure(&result, &format!("fault.{label}.convergence_time")));
    assert_eq!((short - long).round(), 3610.0);
}

#[test]
fn erased_registrations_are_lost_whether_or_not_the_servers_return() {
    let lost = |lasts: &str| {
        let fault = format!("{{ at = '50min', {lasts}wipe = 'w*' }}");
        figure(&sites(&fault, ""), "loss.lost_registrations")
    };
    assert!(lost("lasts = '65min', ") > 0.0 && lost("") >= lost("lasts = '65min', "));
    assert_eq!(figure(&sites("{ at = '1h', crash = 'w*' }", ""), "loss.lost_registrations"), 0.0);
}

#[test]
fn a_crash_of_a_host_that_is_off_drops_no_packets() {
    let result = sites(
        "{ at = '20min', lasts = '30min', power_cut = 'wb' },
         { at = '25min', lasts = '2min', crash = 'wb' }",
        "",
    );
    assert_eq!(result.faults[1].packets.map(|packets| packets.count), Some(0));
}

#[test]
fn a_filter_on_its_port_or_total_loss_on_its_link_makes_a_server_unreachable() {
    let is_unreachable = |action: &str| {
        let base = SITES.replace("on = 'a', boot = '1min'", "on = 'b', boot = '1min'");
        let base = base.replace("on = 'a', boot = '45min'", "on = 'b', boot = '45min'");
        let text = format!("{base}fault = [{{ at = '1h', {action} }}]");
        let plan = crate::lab::try_load(&text, &[]).expect("a valid scenario");
        let wa = plan.host_refs().find(|&host| plan.name_of(host) == "wa").expect("the server");
        let (_, world) = winstorm_explore::run_keeping_world("", &plan, Default::default())
            .expect("a valid plan");
        winstorm_scenario::observation::serving::is_unreachable(wa, &world)
    };
    assert!(is_unreachable("block = { to = 'wa', ports = [42, 137] }"));
    assert!(is_unreachable("loss = { on = 'wan', odds = '100%' }"));
    assert!(!is_unreachable("block = { to = 'wa', ports = [42] }"));
    assert!(!is_unreachable("loss = { on = 'wan', odds = '50%' }"));
}

#[test]
fn equal_lower_bounds_are_shown_as_lower_bounds() {
    let result = run("title = 'no leases'
duration = '30min'
subnet.a = '10.1.0.0/24'
host.dhcp = { on = 'a', boot = 'off', \
dhcp_server.scopes = [{ subnet = 'a', range = '10.1.0.100..10.1.0.150' }] }
host.'pc-{1..2}' = { on = 'a', boot = '00:00', dhcp = true }");
    let summary = summary_of(&result, 200);
    let row = summary.lines().find(|line| line.contains("Time to get an address")).expect("a row");
    assert!(row.contains("  at least "), "{row}");
}

#[test]
fn results_that_depend_on_estimated_lookups_say_so() {
    let fault = "{ at = '1h', lasts = '5min', crash = 'wb' }";
    let more = "expect = [{ always = 'it', lookup_success.at_least = '50%' }, \
                { always = 'lag', metric = { name = 'replication.lag', at_most = '1h' } }]\n";
    assert!(!summary_of(&sites(fault, more), 200).contains("estimated"));
    let result = sites(fault, &format!("{more}workload.w.estimated = true"));
    let rows = [
        "caveat: the lookup traffic is estimated",
        "Lookups answered correctly (estimated)",
        "Failed lookups (estimated)  ",
    ];
    assert_contains(&summary_of(&result, 200), &rows);
    assert!(!result.expectations[1].has_caveat());
    assert!(!result.doubts.metric_caveats.contains_key("replication.lag"));
}

#[test]
fn a_verdict_mentions_settings_that_are_not_simulated() {
    let registry = r#"registry = '''
REGEDIT4

[HKEY_LOCAL_MACHINE\SYSTEM\CurrentControlSet\Services\NetBT\Parameters]
"Frobnicate"=dword:00000001
'''"#;
    let base = SITES.replace("host.idle = { ", &format!("host.idle = {{ {registry}, "));
    let result = run(&(base + ALL_SUCCEED));
    assert_contains(&summary_of(&result, 200), &["caveat: 1 registry setting not simulated"]);
}

#[test]
fn a_fault_that_harms_lookups_only_indirectly_is_charged() {
    let late = SITES.replace("names = ['files']", "names = ['late']").replace("15min", "46min");
    let late = late.replace("'10min' }", "'10s' }");
    let cut = "{ label = 'cut', at = '30min', partition = ['wa', 'wb'] }";
    let indirect = blamed(&format!("{late}fault = [{cut}]"));
    // One lookup a minute from 00:46 to 02:00.
    assert_eq!(charge(&indirect, "cut", HarmKind::FailedLookups), 74.0);
}
