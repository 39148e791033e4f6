//! Reads captures of simulated runs in the same way as captures of real networks.

use super::habits::{ELECTION, Habits, PERIODS, REGISTRATION, RELEASE};
use super::{NoteCounts, captures, check, habits, packets_of};
use crate::support::assert_contains;
use crate::support::files::{arg, temp_dir};
use crate::support::program::{CommandExt, winstorm};
use crate::wire::scenario_captures::{by_interface, dissect, tshark};
use std::path::{Path, PathBuf};
use winstorm_base::EnumNames;
use winstorm_browser::wire::browse::FrameKind;

/// Runs a scenario from this directory and returns the path of its capture.
fn capture_of(scenario: &str, overrides: &[String], folder: &Path) -> PathBuf {
    let file = format!("tests/suite/wire/real_traffic/{scenario}.toml");
    winstorm(&["run", &file, "--pcap", "--out", arg(folder)])
        .args(overrides)
        .finish()
        .expect_code(0);
    folder.join("packets.pcapng")
}

fn our_habits() -> Habits {
    let mut habits = Habits::new();
    for profile in ["w98", "nt40", "w2k", "xp", "w2k3", "samba"] {
        let folder = temp_dir();
        let both = ["first", "second"].map(|host| format!("--set=host.{host}.profile={profile}"));
        habits::count(&packets_of(&capture_of("one-system", &both, folder.path())), &mut habits);
    }
    habits
}

#[test]
#[ignore = "needs tshark"]
fn tshark_decodes_every_kind_of_frame_and_the_sessions_of_a_run() {
    let (folder, mut warnings) = (temp_dir(), NoteCounts::new());
    let capture = capture_of("every-frame", &[], folder.path());
    assert_eq!(check(&capture, &mut warnings), [""; 0]);
    for kind in FrameKind::VALUES {
        assert!(warnings.contains_key(&(138, format!("frames: {kind:?}"))), "no {kind:?} was sent");
    }
    for part in by_interface(&capture) {
        assert_eq!(dissect(&part).1, [""; 0]);
        assert_contains(&tshark(&part, &[], &["lanman.server.name"]), &["NT,PDC,W98,WFW,XP"]);
    }
}

#[test]
fn profiles_send_what_real_systems_send() {
    compare_habits(&[]);
}

#[test]
#[ignore = "needs the captures in WINSTORM_CAPTURES"]
fn real_systems_send_what_is_recorded_here_needs_captures() {
    compare_habits(&captures());
}

fn compare_habits(captures: &[std::path::PathBuf]) {
    let (ours, mut real) = (our_habits(), Habits::new());
    captures.iter().for_each(|file| habits::count(&packets_of(file), &mut real));
    println!(
        "\n| system | habit | captured, and how often | simulated |\n| --- | --- | --- | --- |"
    );
    for (key @ (system, habit), ways) in &real {
        let captured = Vec::from_iter(ways.iter().map(|(way, count)| format!("{way} ({count}×)")));
        let simulated = ours
            .get(key)
            .map_or(vec!["none in this run"], |ways| ways.keys().map(String::as_str).collect());
        println!("| {system} | {habit} | {} | {} |", captured.join("<br>"), simulated.join("<br>"));
    }
    // The behaviors seen in the real captures, recorded here so that the test works without them.
    let claim = "4, 750 ms apart, the last 2810, TTL 300000";
    for (systems, habit, way) in [
        (
            &["Windows 95, 98", "Windows 2000", "Windows XP", "Windows 2003"][..],
            REGISTRATION,
            claim,
        ),
        (&["Windows 2000", "Windows 2003"], RELEASE, "1, the last 3010, TTL 0"),
        (&["Windows 2000", "Windows 2003"], PERIODS, "240 480 720"),
        (&["Windows XP"], ELECTION, "4, 1000 ms apart, 10010F20, one uptime"),
        (&["Windows 95, 98"], ELECTION, "4, 1000 ms apart, 01041500, one uptime"),
    ] {
        for key in systems.iter().map(|&system| (system, habit)) {
            assert!(ours[&key].contains_key(way), "ours, {key:?}: {:?}", ours[&key]);
            assert!(real.get(&key).is_none_or(|ways| ways.contains_key(way)), "real, {key:?}");
        }
    }
}
