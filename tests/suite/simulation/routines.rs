//! Tests of the workload `routine`, alone and with faults, steps and other workloads.

use crate::lab::{errors_of, events, figure, holds, plan, run, stop_at, time_at, warnings_of};
use crate::support::assert_contains;
use crate::support::workspace::Workspace;
use winstorm_base::SortedSet;
use winstorm_explore::run_keeping_world;
use winstorm_sim::{HostId, HostState};

const HOUR: f64 = 3600.0;
const DAY: f64 = 24.0 * HOUR;
const OFFICE_HOURS: &str = "starts = '07:00..09:00'\nstops = '17:00..19:00'";

/// Returns a scenario in which the first host, `pc-1`, and two more have a routine with the keys `routine`.
fn office(routine: &str) -> String {
    format!(
        "title = 'an office'\nduration = '8d'\nsubnet.lan = '10.1.0.0/24'\n\
         host.'pc-{{1..3}}' = {{ on = 'lan', nbt.servers = ['wins'] }}\n\
         host.wins = {{ on = 'lan', wins = true }}\n\
         [workload.office.routine]\nhosts = 'pc-*'\n{routine}\n"
    )
}

/// Returns an office with the usual hours, followed by the tables `more`.
fn office_with(more: &str) -> String {
    office(&format!("{OFFICE_HOURS}\n{more}"))
}

/// Returns a `#` for each of `times` at which `pc-1` is on, a `.` if it is off, and a `?` otherwise.
fn states(text: &str, times: &[&str]) -> String {
    let plan = plan(text);
    let state = |time: &&str| {
        let (_, world) = run_keeping_world("", &plan, stop_at(time_at(time))).expect("it runs");
        match world.host(HostId(0)).state() {
            HostState::On => '#',
            HostState::Off => '.',
            _ => '?',
        }
    };
    times.iter().map(state).collect()
}

/// Returns the states of `pc-1` at the time `clock` of each of eight days.
fn days(text: &str, clock: &str) -> String {
    let times = Vec::from_iter((0..8).map(|day| format!("{day}d {clock}")));
    states(text, &Vec::from_iter(times.iter().map(String::as_str)))
}

/// Returns the times, in seconds, at which `host` starts and stops in turn.
fn times_of(host: &str, text: &str) -> Vec<f64> {
    let all = events(text, 1, &["workload"]);
    all.iter().filter(|event| event.on == host).map(|event| event.at).collect()
}

#[test]
fn hosts_run_by_day_and_stay_off_on_the_weekend() {
    let text = office_with("off_on = ['Saturday', 'Sunday']");
    assert_eq!(days(&text, "12:00"), "#####..#");
    for night in ["00:01", "06:59", "19:05"] {
        assert_eq!(days(&text, night), "........", "{night}");
    }
}

#[test]
fn each_host_has_times_of_its_own_on_each_day() {
    let text = office(OFFICE_HOURS);
    let mut seen = SortedSet::new();
    for host in ["pc-1", "pc-2", "pc-3"] {
        let times = times_of(host, &text);
        assert_eq!(times.len(), 16);
        for (day, shift) in (0..).zip(times.chunks(2)) {
            let [start, stop] = [shift[0], shift[1]].map(|time| time - f64::from(day) * DAY);
            assert!((7.0 * HOUR..9.0 * HOUR).contains(&start), "{start}");
            assert!((17.0 * HOUR..19.0 * HOUR).contains(&stop), "{stop}");
            seen.extend([start, stop].map(|time| (time * 1000.0) as u64));
        }
    }
    assert_eq!(seen.len(), 3 * 16);
}

#[test]
fn more_hosts_a_longer_run_and_a_weekend_change_no_time() {
    let text = office(OFFICE_HOURS);
    let usual = times_of("pc-2", &text);
    assert_eq!(times_of("pc-2", &text.replace("{1..3}", "{0..5}")), usual);
    assert_eq!(times_of("pc-2", &text.replace("8d", "9d"))[..16], usual);
    assert_eq!(times_of("pc-2", &office_with("off_on = 'Sunday'")), usual);
}

#[test]
fn weekdays_have_the_usual_spellings_and_follow_the_epoch() {
    let text = office_with("off_on = ['tues', 'THURSDAY', 'Sat', 'Sundays']");
    assert_eq!(days(&text, "12:00"), "#.#.#..#");
    assert_eq!(days(&office_with("off_on = 'Sat, Sun'"), "12:00"), "#####..#");
    // 1 January 2000 was a Saturday.
    assert_eq!(days(&format!("epoch = '2000-01-01'\n{text}"), "12:00"), "..#.#.#.");
    assert_contains(&errors_of(&office_with("off_on = ['S']")), &["invalid value `S`", "Saturday"]);
}

#[test]
fn a_shift_that_spans_midnight_belongs_to_the_day_of_its_start() {
    for hours in [
        "starts = '22:00'\nstops = '06:00'",
        "starts = '23:30..00:30'\nstops = '05:00..06:00'",
        "starts = '22:00..24:00'\nstops = '06:00'",
    ] {
        let text = office(&format!("{hours}\noff_on = ['Sat', 'Sun']"));
        assert_eq!(days(&text, "03:00"), ".#####..", "{hours}");
        assert_eq!(days(&text, "12:00"), "........", "{hours}");
    }
    let late = office("starts = '15:00'\nstops = '23:00..01:00'");
    assert_eq!([days(&late, "22:59"), days(&late, "01:05")], ["########", "........"]);
}

#[test]
fn an_ambiguous_or_empty_routine_is_an_error_with_its_line() {
    for (keys, error, line) in [
        ("starts = '07:00..12:00'\nstops = '11:00..19:00'", "overlap", ":9:"),
        ("starts = '09:00'\nstops = '08:00..10:00'", "overlap", ":9:"),
        ("starts = '09:00'\nstops = '09:00'", "overlap", ":9:"),
        ("starts = '09:00..07:00'\nstops = '17:00'", "overlap", ":9:"),
        ("starts = '07:00..09:00'\nstops = '17:00..08:00'", "overlap", ":9:"),
        ("starts = '1d 07:00'\nstops = '17:00'", "invalid value `1d 07:00`", ":8:"),
        ("starts = '07:00-09:00'\nstops = '17:00'", "did you mean `07:00..09:00`", ":8:"),
        ("starts = '07:00'\nstops = '5:00 PM'", "did you mean `17:00`", ":9:"),
    ] {
        assert_contains(&errors_of(&office(keys)), &[error, line]);
    }
    let never = office_with("off_on = ['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun']");
    assert_contains(&errors_of(&never), &["every day is a day off", ":10:"]);
    let twice = office_with(&format!("[workload.more.routine]\nhosts = 'pc-2'\n{OFFICE_HOURS}"));
    assert_contains(&errors_of(&twice), &["`pc-2` already follows the routine `office`", ":11:"]);
    let afternoon = office("starts = '07:00..09:00'\nstops = '5:00..6:00'");
    assert_contains(
        &warnings_of(&afternoon),
        &["only on the next morning", "between 17:00 and 18:00"],
    );
    let short = office(OFFICE_HOURS).replace("8d", "6h");
    assert_contains(&warnings_of(&short), &["the run ends before this routine starts a host"]);
}

#[test]
fn a_host_with_a_boot_follows_the_routine_from_that_boot() {
    let with_boot =
        |boot: &str, more: &str| office_with(&format!("[host.pc-1]\nboot = '{boot}'\n{more}"));
    assert_eq!(states(&with_boot("00:00", ""), &["03:00", "12:00", "20:00", "1d 12:00"]), "##.#");
    assert_eq!(days(&with_boot("2d 10:00", ""), "12:00"), "..######");
    assert_eq!(days(&with_boot("off", ""), "12:00"), "........");
    let delivered = with_boot("off", "[[step]]\nat = '3d 22:00'\nboot = 'pc-1'");
    assert_eq!([days(&delivered, "12:00"), days(&delivered, "23:00")], ["....####", "...#...."]);
    let storm =
        office_with("[workload.storm.boot_storm]\nhosts = 'pc-*'\nat = '05:00'\nwithin = '1min'");
    assert_eq!([days(&storm, "06:00"), days(&storm, "12:00")], ["#.......", "########"]);
    // The fault keeps the host from its only planned boot.
    let delayed = with_boot("10:00", "[[fault]]\nat = '09:30'\nlasts = '12h'\npower_cut = 'pc-1'");
    assert_eq!(states(&delayed, &["12:00", "23:00", "1d 12:00"]), "..#");
}

#[test]
fn after_a_fault_a_host_follows_its_routine() {
    let times = ["1d 10:00", "1d 13:00", "1d 23:00", "2d 06:00", "2d 13:00"];
    for kind in ["power_cut", "crash", "reboot", "wipe", "pause"] {
        let held = if kind == "pause" { "?" } else { "." };
        for (at, lasts, expected) in [
            ("1d 03:00", "9h", "-#..#"),
            ("1d 03:00", "1h", "##..#"),
            ("1d 12:00", "9h", "#-..#"),
            ("1d 03:00", "18h", "--..#"),
            ("0d 12:00", "1d", "-#..#"),
            ("1d 20:00", "1h", "##..#"),
        ] {
            let text =
                office_with(&format!("[[fault]]\nat = '{at}'\nlasts = '{lasts}'\n{kind} = 'pc-1'"));
            assert_eq!(
                states(&text, &times),
                expected.replace('-', held),
                "{kind} at {at} for {lasts}"
            );
        }
    }
    let for_good = office_with("[[fault]]\nat = '1d 22:00'\npower_cut = 'pc-1'");
    assert_eq!(days(&for_good, "12:00"), "##......");
}

#[test]
fn a_fault_during_the_shutdown_does_not_restart_the_host() {
    let text = office("starts = '08:00'\nstops = '17:00'");
    assert_eq!(states(&text, &["17:00:00.0001"]), "?");
    let text = text + "[[fault]]\nat = '17:00:00.0001'\nlasts = '1h'\npower_cut = 'pc-1'";
    assert_eq!(states(&text, &["20:00", "1d 12:00"]), ".#");
}

#[test]
fn churn_does_not_bring_a_host_back_at_night() {
    let text =
        office_with("[workload.lunch.churn]\nhosts = 'pc-*'\nevery = '10min'\noff_for = '3h'");
    assert_eq!(days(&text, "23:00"), "........");
}

#[test]
fn a_host_that_a_step_boots_on_a_day_off_stops_that_evening() {
    let text = office_with("off_on = 'Sat'\n[[step]]\nat = '5d 10:00'\nboot = 'pc-1'");
    assert_eq!(states(&text, &["5d 09:30", "5d 12:00", "5d 20:00"]), ".#.");
}

#[test]
fn a_host_misses_no_lookups_outside_its_hours() {
    let missed = |fault: &str| {
        let result = run(&office(&format!(
            "starts = '08:00'\nstops = '17:00'\n\
             [workload.day.lookups]\nhosts = 'pc-1'\nnames = 'wins'\nevery = '1h'\ndistribution = 'fixed'\n\
             [[fault]]\nat = '15:00'\nlasts = '12h'\n{fault} = 'pc-1'"
        )));
        figure(&result, "lookup.client_down")
    };
    assert_eq!([missed("power_cut"), missed("pause")], [2.0, 2.0]);
}

#[test]
fn dhcp_clients_servers_and_cluster_nodes_can_have_a_routine() {
    let text = r#"
title = "a shop that closes at night"
duration = "26h"
subnet.lan = "10.1.0.0/24"
host.server = { on = "lan", wins = true, dhcp_server.scopes = [{ subnet = "lan", range = "10.1.0.100..10.1.0.199" }] }
host.pc = { on = "lan", dhcp = true, nbt.servers = ["server"] }
host."node-{1..2}" = { on = "lan", profile = "w2019" }
cluster.shop = { nodes = ["node-1", "node-2"], networks.lan = "all" }
workload.servers.routine = { hosts = ["server", "node-*"], starts = "01:00..01:01", stops = "01:30" }
workload.clients.routine = { hosts = "pc", starts = "01:05", stops = "01:20" }
step = [{ at = "1d 01:10", lookup = { on = "server", name = "pc" } }]
expect = [{ always = "the invariants hold", invariants_hold = true }]
"#;
    let result = run(text);
    assert!(holds(&result, "the invariants hold"));
    assert_eq!(figure(&result, "lookup.success"), 100.0);
    assert_eq!(states(text, &["00:30", "01:10", "12:00", "1d 01:10"]), ".#.#");
}

#[test]
fn a_morning_is_neither_a_fault_nor_a_storm_and_fills_no_list() {
    let text = office(OFFICE_HOURS).replace("{1..3}", "{1..60}").replace("8d", "3d");
    let result = run(&text);
    assert!(result.faults.is_empty() && result.timeline.storms.is_empty());
    assert!(result.timeline.notable.len() < 10, "{:?}", result.timeline.notable);
    let here = Workspace::with(&[]);
    here.write("office.toml", &text);
    let summary = here.run(0, "run office.toml --verbose").stdout;
    assert!(!summary.replace("winstorm", "").contains("storm"), "{summary}");
    assert!(!summary.contains("overloaded"), "{summary}");
    let expanded = here.run(0, "check --expand office.toml").stdout;
    assert_eq!(expanded.matches("between 07:00 and 09:00").count(), 1, "{expanded}");
}

#[test]
fn why_names_the_routine_that_stopped_a_host() {
    let here = Workspace::with(&[]);
    let more = "[[step]]\nat = '10:00'\nshut_down = 'pc-1'\n\
                [[step]]\nat = '1d 22:00'\nlookup = { on = 'wins', name = 'pc-1' }\n\
                [[expect]]\nalways = 'found'\nhosts_resolve = { hosts = 'wins', name = 'pc-1' }";
    here.write("office.toml", &office_with(more).replace("8d", "2d"));
    let explanation = here.run(0, "why office.toml").stdout;
    let words = Vec::from_iter(explanation.split_whitespace()).join(" ");
    assert_contains(&words, &["by the routine `office`"]);
}

#[test]
fn the_template_topology_fails_if_a_branch_is_cut_off_on_either_working_day() {
    let template = include_str!("../../../src/cli/templates/topology.toml");
    let title = "every change reaches every server within 8 hours";
    assert!(holds(&run(template), title));
    for at in ["07:00", "1d 07:00"] {
        let cut = format!("{template}[[fault]]\nat = '{at}'\nlasts = '12h'\nlink_down = 'line-3'");
        assert!(!holds(&run(&cut), title), "{at}");
    }
}
