//! The moment, period and summary with which the page opens.

use super::support::*;
use crate::reports::incidents::{EDIT_AND_CRASH, SPLIT_AND_OUTAGE};
use serde_json::{Value, json};
use winstorm_test_support::digests::on_two_threads;

/// Returns the start, the moment and the end of the opening of `run`, in microseconds.
fn times(run: &Value) -> [u64; 3] {
    ["from", "at", "until"].map(|key| run["picture"]["opening"][key].as_u64().unwrap())
}

#[test]
fn the_page_opens_on_the_first_failure_or_else_on_the_most_harmful_fault() {
    let page = Page::new(None);
    let with_faults = |text: &str| {
        let harmless = page.fault(&source(text), "crash = 'far-6'", 2, Some(1));
        let mild = page.fault(&harmless, "pause = 'near'", 10, Some(5));
        page.run(&page.fault(&mild, "link_down = 'wan'", 30, Some(20)))
    };
    let failing = with_faults(&SITES.replace(r#""100%""#, r#""100%", window = "20min""#));
    assert_eq!(failing["picture"]["opening"]["cause"]["fault"], "pause near");
    assert!((10 * MINUTE..15 * MINUTE).contains(&times(&failing)[1]));

    let passing = with_faults(SITES.split("expect =").next().unwrap());
    assert_eq!(passing["picture"]["opening"]["cause"]["fault"], "link_down wan");
    assert!((30 * MINUTE..50 * MINUTE).contains(&times(&passing)[1]));
    let victims = &passing["victims"][0];
    assert_eq!([&victims["who"], &victims["names"]], ["6 hosts in subnet south", "FILES<20>"]);
    // The list of lookups finds the first failure by another route.
    let rows = list(&passing["lookup_problems"]).iter().filter(|row| row["effect"] == "failed");
    assert_eq!(victims["from"].as_u64(), rows.filter_map(|row| row["from"].as_u64()).min());
}

#[test]
fn a_harmless_fault_is_not_blamed_for_what_a_step_did() {
    let page = Page::new(None);
    let steps = "step = [{ at = '30min', stop_wins = 'wins' }, { at = '31min', lookup = { on = 'near', name = 'wins' } }]";
    for text in [SITES, SITES.split("expect =").next().unwrap()] {
        let run = page.run(&page.fault(
            &source(&format!("{text}{steps}")),
            "crash = 'far-6'",
            2,
            Some(1),
        ));
        assert_eq!(run["picture"]["opening"]["cause"]["at"], 30 * MINUTE);
        assert_eq!([&run["victims"][0]["hosts"], &run["victims"][0]["unrecovered"]], [6, 6]);
    }
}

#[test]
fn a_step_that_empties_a_cache_is_not_blamed_for_the_loss_of_dns() {
    let page = Page::new(None);
    let steps = "step = [{ at = '7min', flush_dns = 'pc' }, { at = '7min', reconnect = 'office' }]";
    let rooms = source(&format!("{}{steps}", super::map::ROOMS));
    let run = page.run(&page.fault(&rooms, "power_cut = 'dc'", 4, None));
    assert_eq!(run["picture"]["opening"]["cause"]["fault"], "power_cut dc");
    assert_eq!(run["victims"][0]["who"], "Host pc in subnet office");
}

#[test]
fn a_point_of_a_sweep_opens_on_the_fault_behind_its_metric() {
    let page = Page::new(None);
    for (metric, fault) in [("fault.split.convergence_time", "split"), ("failover.time", "outage")]
    {
        let run = page.ask("run", json!({ "source": source(SPLIT_AND_OUTAGE), "metric": metric }));
        assert_eq!(run["picture"]["opening"]["cause"]["fault"], fault);
        assert_eq!(list(&run["outcome"]["figures"]).len(), 2);
        assert_eq!(run["outcome"]["verdict"], Value::Null);
    }
}

#[test]
fn the_page_opens_on_the_edit_that_was_lost() {
    for expect in ["", "expect = [{ always = 'kept', lost_changes.at_most = 0 }]"] {
        let run = Page::new(None).run(&source(&format!("{EDIT_AND_CRASH}{expect}")));
        let opening = &run["picture"]["opening"];
        assert!(opening["cause"]["title"].to_string().contains("set to 4711"), "{opening}");
        assert_eq!(opening["at"], 6 * MINUTE);
    }
}

#[test]
fn a_host_that_is_down_does_not_prolong_the_harm() {
    let page = Page::new(None);
    let cut = page.fault(&source(SITES), "link_down = 'wan'", 20, Some(20));
    let run = page.run(&page.fault(&cut, "crash = 'far-1'", 38, None));
    let victims = &run["victims"][0];
    assert_eq!([&victims["hosts"], &victims["unrecovered"]], [6, 0]);
    assert!(victims["until"].as_u64().unwrap() < 50 * MINUTE);
}

#[test]
fn the_harm_ends_when_a_lookup_would_succeed_although_the_host_never_asks_again() {
    let (network, _) = SITES.split_once("workload").unwrap();
    let late = network.replace(
        r#"host.files = { on = "north", boot = "1min""#,
        r#"host.files = { on = "north", boot = "12min""#,
    );
    let one_lookup = "step = [{ at = '15min', lookup = { on = 'far-1', name = 'files' } }]\n";
    for (network, fault, seconds) in [
        (network, "link_down = 'wan'", 20 * 60..20 * 60 + 1),
        // The server answers again when it has booted.
        (network, "power_cut = 'wins'", 20 * 60 + 30..20 * 60 + 31),
        // The owner registers only when it tries again, within ten minutes.
        (&late, "partition = ['files', 'wins']", 20 * 60 + 1..30 * 60),
    ] {
        let fault = format!("fault = [{{ at = '10min', lasts = '10min', {fault} }}]");
        let run = Page::new(None).run(&source(&format!("{network}{one_lookup}{fault}")));
        let victims = &run["victims"][0];
        assert_eq!([&victims["hosts"], &victims["unrecovered"]], [1, 0], "{fault}");
        assert!(seconds.contains(&(victims["until"].as_u64().unwrap() / 1_000_000)), "{victims}");
    }
}

#[test]
fn a_storm_is_named_and_hurts_only_until_the_hosts_can_be_found() {
    let template = std::fs::read_to_string("src/cli/templates/storm.toml").unwrap();
    let run = Page::new(None).run(&source(&template));
    let victims = &run["victims"][0];
    assert_eq!(victims["harm"], "failed");
    assert!(victims["longest"].as_u64().unwrap() < 72_000_000, "{victims}");
    assert!(run["picture"]["states"].to_string().contains("overloaded"));

    // A check that fails during the storm is no reason to leave the storm out.
    let run = Page::new(None).run(&source(
        &template.replace(r#"from = "00:15""#, r#"from = "00:11""#).replace("99%", "100%"),
    ));
    assert_eq!(run["outcome"]["verdict"], "fail");
    assert_eq!(run["picture"]["opening"]["cause"]["title"], "monday: 300 hosts powered on");
}

#[test]
#[ignore = "slow"]
fn the_four_main_jobs_name_their_victims() {
    for (job, expected) in [
        ("failover", r#""harm":"slow""#),
        (
            "convergence",
            "Servers wins-north and wins-south had different records, and caught up at 02:45:1",
        ),
        ("storm", "could not be found for up to 1 min 12 s"),
        ("checkpoint", r"1 change to Software\\Shop on node-1 lost"),
    ] {
        let template = std::fs::read_to_string(format!("src/cli/templates/{job}.toml")).unwrap();
        let run = Page::new(None).run(&source(&template));
        let summary = json!([run["victims"], run["picture"]["opening"]["losses"]]).to_string();
        assert!(summary.contains(expected), "{job}: {summary}");
    }
}

#[test]
fn a_run_without_a_fault_is_shown_whole() {
    let run = Page::new(None).run(&source(SITES));
    assert_eq!(times(&run), [0, 20 * MINUTE, 60 * MINUTE]);
    assert_eq!([&run["picture"]["opening"]["cause"], &run["victims"]], [&Value::Null, &json!([])]);
}

#[test]
fn the_opening_moment_of_every_shipped_scenario_is_in_its_period() {
    on_two_threads(&quick_examples(), |name| {
        let page = Page::new(None);
        let run = page.run(&page.example(name));
        let ([from, at, until], end) = (times(&run), run["picture"]["end"].as_u64().unwrap());
        assert!([from, at, until, end].is_sorted() && from < until, "{name}: {from} {at} {until}");
    });
}

#[test]
fn the_programs_of_a_site_that_is_cut_off_are_victims_if_their_workload_has_no_others() {
    let page = Page::new(None);
    let branch = "subnet.branch = { network = '10.50.9.0/24', site = 'branch' }
        link.line.joins = ['office', 'branch']
        host.till = { on = 'branch', profile = 'w11', dns = { servers = ['dc'], domain = 'corp.example' } }
        workload.tills.connections = { hosts = 'till', to = 'SALES', client = 'windows-odbc' }";
    let rooms = source(&format!("{}{branch}", super::map::ROOMS));
    let run = page.run(&page.fault(&rooms, "link_down = 'line'", 10, None));
    assert_eq!(run["victims"][0]["who"], "Host till in subnet branch");
}
