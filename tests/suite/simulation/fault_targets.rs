//! Applies every kind of fault to every kind of target. It must change the run, or winstorm must say
//! that it does not.

use std::sync::Arc;
use winstorm_base::SortedSet;
use winstorm_explore::{RunOptions, run_keeping_world};
use winstorm_scenario::metrics::RunResult;
use winstorm_sim::{HostId, World};
use winstorm_test_size::sample;

/// A network in which every target is busy from 3 to 6 minutes.
const NETWORK: &str = include_str!("../data/fault_targets.toml");
const HOST_COUNT: u32 = 16;

const HOSTS: &[&str] =
    &["client", "leased", "browser", "writer", "wins", "dhcp", "dns", "disk-1", "set-1", "off"];
const DISKS: &[&str] = &["quorum", "data"];

/// The value of each fault, in which `@` stands for the target, and its targets.
const FAULTS: &[(&str, &str, &[&str])] = &[
    ("crash", "@", HOSTS),
    ("power_cut", "@", HOSTS),
    ("pause", "@", HOSTS),
    ("reboot", "@", HOSTS),
    ("wipe", "@", HOSTS),
    ("restore", "{ on = @, image = '1min' }", HOSTS),
    ("partition", "[@, 'b']", HOSTS),
    ("loss", "{ on = @, odds = '90%' }", HOSTS),
    ("loss", "{ on = @, odds = '90%' }", &["a", "wan"]),
    ("delay", "{ on = @, by = '1s' }", HOSTS),
    ("duplicate", "{ on = @, odds = '90%' }", HOSTS),
    ("block", "{ to = @, ports = [53, 67, 68, 137, 138, 445, 3343] }", HOSTS),
    ("drop_message", "{ from = @ }", HOSTS),
    ("delay_message", "{ from = @, by = '1s' }", HOSTS),
    ("duplicate_message", "{ from = @ }", HOSTS),
    ("corrupt_message", "{ from = @ }", HOSTS),
    ("clock_jump", "{ on = @, by = '+30d' }", HOSTS),
    ("clock_drift", "{ on = @, by = '+5000ppm' }", HOSTS),
    ("slow_host", "{ on = @, factor = 100 }", HOSTS),
    ("slow_disk", "{ on = @, factor = 100 }", HOSTS),
    ("slow_disk", "{ disk = @, factor = 100 }", DISKS),
    ("full_disk", "@", HOSTS),
    ("full_disk", "@", DISKS),
    ("service_crash", "{ on = @, service = 'App' }", HOSTS),
    ("cable_pulled", "@", HOSTS),
    ("disk_failed", "@", DISKS),
    ("dirty_volume", "@", DISKS),
    ("bus_reset", "@", &["mars", "venus"]),
    ("cut_network", "@", &["mars/a", "venus/a"]),
    ("monitor_dies", "@", &["mars/app", "venus/app", "data"]),
    ("health_check_hangs", "@", &["pluto/app"]),
    ("sql_server_hangs", "@", &["recent"]),
    ("application_crash", "@", &["mars/app", "pluto/app"]),
    ("application_broken", "@", &["mars/app", "pluto/app"]),
    ("link_down", "@", &["wan"]),
    ("router_down", "@", &["r1"]),
    ("switch_down", "@", &["sw"]),
    ("subnet_down", "@", &["a"]),
    ("site_cut_off", "@", &["annex"]),
];

const INSTANTANEOUS: &[&str] = &[
    "application_crash",
    "bus_reset",
    "clock_jump",
    "dirty_volume",
    "health_check_hangs",
    "monitor_dies",
    "reboot",
];

/// Returns numbers that change with anything that happens to a host or a disk. The digest of the run
/// would not do, because it includes the beginning and the end of the fault itself.
fn traces(result: &RunResult, world: &World) -> Vec<u64> {
    let mut traces =
        Vec::from_iter(world.bus(0).platters().map(|(disk, _)| disk.impaired_operations()));
    traces.push(result.timeline.notable.len() as u64);
    for (number, (_, digest)) in (0..HOST_COUNT).zip(&result.work.host_digests) {
        traces.push(*digest);
        traces.extend(world.host(HostId(number)).disk().map(|disk| disk.impaired_operations()));
    }
    traces
}

#[test]
fn the_table_has_every_kind_of_fault() {
    let declared = winstorm::plugins().keywords(|plugin| plugin.keywords.faults);
    let listed = SortedSet::from_iter(FAULTS.iter().map(|(kind, ..)| *kind));
    assert_eq!(listed, declared.map(|fault| fault.key.name).collect());
}

#[test]
fn a_fault_has_an_effect_or_the_user_is_told() {
    let usual = crate::lab::plan(NETWORK);
    let (result, world) = run_keeping_world("", &usual, RunOptions::default()).expect("it runs");
    let (usual_notes, usual_traces) = (usual.notes.len(), traces(&result, &world));
    let mut silent = Vec::new();
    for &(kind, value, targets) in sample(FAULTS) {
        let mut accepted = 0;
        for target in targets {
            let lasts = if INSTANTANEOUS.contains(&kind) { "" } else { "lasts = '3min'" };
            let value = value.replace('@', &format!("'{target}'"));
            let text = format!("{NETWORK}[[fault]]\nat = '3min'\n{lasts}\n{kind} = {value}\n");
            let no_files = |_: &str| Err(String::new());
            let Ok(plan) = winstorm_scenario::load(&winstorm::plugins(), "", &text, &[], &no_files)
            else {
                continue;
            };
            accepted += 1;
            let is_warned = plan.notes.len() > usual_notes;
            let (result, world) =
                run_keeping_world("", &Arc::new(plan), RunOptions::default()).expect("it runs");
            let span = &result.faults[0];
            let is_told = is_warned
                || span.had_no_effect
                || span.packets.is_some_and(|packets| packets.count == 0);
            if traces(&result, &world) == usual_traces && !is_told {
                silent.push(format!("{kind} = {value}"));
            }
        }
        assert!(accepted > 0, "the value of {kind} is wrong");
    }
    assert!(silent.is_empty(), "no effect, and no word of it: {silent:#?}");
}
