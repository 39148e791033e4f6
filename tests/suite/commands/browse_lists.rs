//! The delays of the browse lists in `run`, `sweep`, `show` and `why`.

use crate::support::assert_contains;
use crate::support::workspace::Workspace;
use serde_json::Value;

const LISTING: &str = "Time until every browse list has a new server";

fn output(code: i32, line: &str) -> String {
    Workspace::with(&["browse-lists"]).run(code, line).stdout
}

/// Returns the headline figures of the template with `options`.
fn figures(options: &str) -> String {
    let boot = if options.contains(".boot=") { "" } else { " --set host.new-files.boot=1h" };
    let text = output(0, &format!("run browse-lists.toml --set expect=[] {options}{boot}"));
    let lines = text.lines().skip(1).map(str::trim).take_while(|line| !line.starts_with("digest"));
    Vec::from_iter(lines).join("\n")
}

#[test]
fn a_run_opens_with_both_figures_and_their_chart() {
    let folder = Workspace::with(&["browse-lists"]);
    folder.run(0, "run browse-lists.toml --out out");
    let page = folder.read("out/report.html");
    let chart = page.split("<figure").nth(1).expect("a chart");
    assert_contains(chart, &[LISTING, "NEW-FILES started at 01:", "OLD-FILES stopped at 02:00"]);
}

#[test]
fn the_figures_name_the_server_and_say_how_each_delay_ended() {
    let mut text = String::new();
    for (case, options) in [
        ("the template", "--seed 1"),
        ("the start-up is no incident", "--set host.new-files.boot=14min"),
        ("the run ends too early", "--set host.new-files.boot=2h --set duration=125min"),
        ("the dead server returns", "--set fault.outage.lasts=2min"),
        ("the new server dies", "--set fault.outage={at='62min',power_cut='new-files'}"),
        ("a subnet's lists are paused", "--set fault.outage={at='59min',pause='shop-*'}"),
        ("a subnet is switched off", "--set fault.outage={at='59min',power_cut='shop-*'}"),
        ("the entry does not last", "--set fault.outage={at='80min',lasts='1h',pause='shop-*'}"),
        ("the entry is lost much later", "--set fault.outage={at='2h',lasts='1h',pause='shop-*'}"),
    ] {
        text += &format!("# {case}\n{}\n\n", figures(options));
    }
    insta::assert_snapshot!(text);
}

#[test]
fn a_sweep_opens_with_the_time_until_a_server_is_listed() {
    let vary = "--vary host.*.browser.master_periodicity=2min,12min";
    let text = output(0, &format!("sweep browse-lists.toml --seeds 1..3 {vary}"));
    assert_contains(text.lines().nth(1).unwrap(), &[LISTING]);
}

#[test]
fn the_history_of_a_name_includes_the_browse_lists() {
    let text = output(0, "show browse-lists.toml --at 02:00 --name new-files");
    assert_contains(&text, &["listed on depot (announcement)", "listed on shop (fetched list)"]);
}

#[test]
#[ignore = "slow"]
fn why_explains_the_server_that_gave_the_figure() {
    for (metric, words) in [
        ("listing_time", "every browse list had NEW-FILES"),
        ("stale_time", "OLD-FILES stayed in a browse list"),
        (
            "listing_time --set host.shop-*.browser.backup_periodicity=5h",
            "has no entry for NEW-FILES",
        ),
    ] {
        let text = output(0, &format!("why browse-lists.toml --metric browser.{metric}"));
        assert_contains(&text, &[words]);
    }
}

#[test]
#[ignore = "slow"]
fn why_lists_the_waits_of_a_delay_that_has_ended() {
    let master_dies =
        "--set fault.outage={at='2h',power_cut='depot-*'} --set host.old-files.boot=off";
    for (metric, options, first_wait) in [
        ("listing_time", "", "browser.announcement-not-due"),
        ("stale_time", "", "browser.entry-not-expired"),
        ("stale_time", master_dies, "browser.copy-not-expired"),
    ] {
        let line =
            format!("why browse-lists.toml --format json --metric browser.{metric} {options}");
        let why: Value = serde_json::from_str(&output(0, line.trim_end())).expect("JSON");
        let waits = why["critical_path"]["waits"].as_array().expect("a critical path");
        let codes = Vec::from_iter(waits.iter().map(|wait| wait["reason"]["code"].as_str()));
        assert_eq!(codes[0], Some(first_wait), "{why:#}");
        assert_eq!(codes.last(), Some(&Some("browser.fetch-not-due")), "{why:#}");
        assert!(!codes.contains(&None), "{why:#}");

        let longest = waits.iter().max_by_key(|wait| wait["length_ns"].as_u64()).expect("a wait");
        assert_eq!(why["causes"][0]["code"], longest["reason"]["code"], "{why:#}");
    }
}
