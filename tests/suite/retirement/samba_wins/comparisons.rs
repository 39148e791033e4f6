//! Repeats the experiments of `docs/protocols/samba.md` in the simulator, and compares the results with those
//! of live Samba 4.17. Run with `--nocapture` to print the simulated values.

use super::{ServerProbe, claim, partners, probe_at};
use crate::lab::{self, time_at};
use crate::support::assert_no_problems;
use Live::{At, By, Never};
use winstorm_base::{SimDuration, SimTime};
use winstorm_netbios::wins::RecordState::{Released, Tombstone};
use winstorm_scenario::amounts::clock;

/// The largest difference between a live and a simulated time that counts as agreement. Live
/// servers took up to a minute of their accelerated time to start.
const TOLERANCE: SimDuration = SimDuration::from_secs(90);
const NEWEST_FIRST: [&str; 3] = ["10.0.1.103", "10.0.1.102", "10.0.1.101"];

/// When a condition became true on live Samba.
#[derive(Copy, Clone, Debug)]
enum Live {
    At(&'static str),
    /// At this time or earlier, without tolerance.
    By(&'static str),
    /// Not before the end of the scenario.
    Never,
}

/// The number of a comparison, its scenario, the time from which the condition is watched, the
/// condition, and the live result.
type Observation<'a> = (u8, &'a str, &'static str, fn(&ServerProbe<'_>) -> bool, Live);

/// Returns the first second from `from` on at which `holds` is true, assuming that it stays true.
fn first_time(text: &str, from: &str, holds: fn(&ServerProbe<'_>) -> bool) -> Option<SimTime> {
    let plan = lab::plan(text);
    let time = |second| SimTime::ZERO + SimDuration::from_secs(second);
    let (mut low, mut high) = (time_at(from).since(SimTime::ZERO).secs(), plan.duration.secs());
    probe_at(&plan, time(high), holds).then_some(())?;
    while low < high {
        let middle = low.midpoint(high);
        match probe_at(&plan, time(middle), holds) {
            true => high = middle,
            false => low = middle + 1,
        }
    }
    Some(time(high))
}

/// Returns steps that register `count` names at `a`, `gap` seconds apart, starting with N0.
fn names(count: u32, first: u32, gap: u32) -> String {
    let step = |n| claim(&format!("{}s", first + n * gap), "a", &format!("name = 'N{n}#20'"));
    (0..count).map(step).collect()
}

/// Returns steps that register `count` domain controllers at each of `a` and `b`.
fn controllers(count: u32) -> String {
    let step = |server, subnet, n| {
        let keys =
            format!("name = 'CORP#1C', kind = 'group', address = '10.0.{subnet}.{}'", 100 + n);
        claim(&format!("{}s", 120 + n), server, &keys)
    };
    (1..=count).map(|n| step("a", 1, n) + &step("b", 2, n)).collect()
}

fn cut(at: &str, lasts: &str) -> String {
    format!("[[fault]]\nat = '{at}'\nlasts = '{lasts}'\npartition = ['one', 'two']\n")
}

/// Returns a Windows client of `a` that registers `name` at 0:02 and loses power at `until`.
fn silent_client(name: &str, until: &str) -> String {
    format!(
        "[host.{name}]\non = 'one'\nprofile = 'xp'\nboot = '2min'\nboot_takes = '0s'\n\
         nbt.servers = ['a']\n[[fault]]\nat = '{until}'\npower_cut = '{name}'\n"
    )
}

#[test]
fn the_domain_controller_agrees_with_live_samba() {
    let third = "[host.c]\non = 'two'\nprofile = 'samba'\nboot = '0s'\nboot_takes = '0s'\n\
                 nbt.servers = []\nwins.partners = ['b']\n";
    let chain =
        |keys| partners("2h", keys).replace("partners = ['a']", "partners = ['a', 'c']") + third;
    let release = |at, server| claim(at, server, "name = 'N0#20', release = true");
    let short =
        "renewal_interval = '40min', extinction_interval = '80min', pull_interval = '10min'";
    let printer = "statics = [{ name = 'PRN#20', addresses = ['10.0.1.51'] }]";

    let plain = chain("") + &names(1, 300, 0);
    let many = partners("1h", "") + &names(60, 600, 0);
    let slow = partners("25min", "push_after_changes = 20") + &names(60, 600, 5);
    let eager = chain("push_after_changes = 1") + &names(1, 301, 0);
    let retried = partners("2h", "") + &cut("25min", "15min") + &names(1, 1560, 0);
    let moved = partners("110min", short)
        + &cut("25min", "65min")
        + &claim("2min", "a", "name = 'N0#20'")
        + &claim("22min", "a", "name = 'N0#20'")
        + &["32min", "52min", "72min", "92min"]
            .map(|at| claim(at, "b", "name = 'N0#20', address = '10.0.2.99'"))
            .concat();
    let with_static =
        partners("3h", "").replacen("wins = { ", &format!("wins = {{ {printer}, "), 1);
    let clash = with_static.clone() + &claim("2min", "b", "name = 'PRN#20'");
    let after_static = with_static + &names(1, 300, 0);
    let aging = partners("3h", short)
        + &names(1, 120, 0)
        + &release("15min", "a")
        + &silent_client("gone", "15min");
    let scavenged =
        partners("1h", short).replace("80min", "1s") + &names(1, 120, 0) + &release("3min", "a");
    let revived = partners("35min", short) + &names(1, 120, 0) + &release("15min", "b");
    let long = partners("17d", "pull_interval = '1d'")
        + &names(1, 120, 0)
        + &release("2h", "a")
        + &silent_client("gone", "3min");
    let three = partners("10min", "") + &controllers(3);
    let six = partners("2h", "") + &controllers(3);
    let thirty = partners("5h", "") + &controllers(15);
    let member = partners("100min", "")
        + &claim("2min", "a", "name = 'CORP#1C', kind = 'group'")
        + &claim("3min", "a", "name = 'CORP#1C', kind = 'group', address = '10.0.1.101'")
        + &claim("62min", "a", "name = 'CORP#1C', kind = 'group', release = true");

    #[rustfmt::skip]
    let observations: &[Observation<'_>] = &[
        (1, &plain, "0s", |probe| probe.knows("b", "N0#20"), At("00:30:05")),
        (1, &plain, "0s", |probe| probe.knows("c", "N0#20"), At("01:01")),
        (2, &many, "0s", |probe| probe.knows("b", "N0#20"), At("00:30:05")),
        (3, &slow, "0s", |probe| probe.knows("b", "N0#20"), Never),
        (4, &eager, "0s", |probe| probe.knows("b", "N0#20"), By("00:05:16")),
        (5, &eager, "0s", |probe| probe.knows("c", "N0#20"), At("00:30:20")),
        (6, &retried, "0s", |probe| probe.knows("b", "N0#20"), At("00:42:15")),
        (7, &moved, "0s", |probe| probe.answer("b", "N0#20") == ["10.0.2.99"], At("00:32:11")),
        (7, &moved, "0s", |probe| probe.answer("a", "N0#20") == ["10.0.2.99"], At("01:37")),
        (8, &moved, "5min", |probe| probe.answer("a", "N0#20") != ["10.0.1.50"], At("01:02")),
        (9, &clash, "5min", |probe| probe.answer("b", "PRN#20") != ["10.0.1.50"], Never),
        (9, &clash, "5min", |probe| probe.answer("a", "PRN#20") != ["10.0.1.51"], Never),
        (10, &after_static, "0s", |probe| probe.knows("b", "N0#20"), Never),
        (11, &aging, "0s", |probe| probe.state("a", "N0#20") == Some(Tombstone), At("01:41")),
        (11, &aging, "0s", |probe| probe.state("a", "GONE#20") == Some(Tombstone), At("02:21")),
        (11, &aging, "0s", |probe| probe.state("b", "GONE#20") == Some(Tombstone), By("02:31")),
        (12, &scavenged, "5min", |probe| probe.state("a", "N0#20") != Some(Released), At("00:20")),
        (13, &revived, "15min", |probe| probe.version("a", "N0#20") > 1, At("00:21")),
        (13, &revived, "16min", |probe| probe.knows("b", "N0#20"), By("00:31")),
        (14, &long, "5min", |probe| !probe.knows("a", "GONE#20"), At("5002min")),
        (14, &long, "3h", |probe| probe.state("a", "N0#20") != Some(Released), At("216h")),
        (14, &long, "145h", |probe| probe.state("a", "GONE#20") != Some(Released), At("288h")),
        (14, &long, "3h", |probe| probe.state("a", "GONE#20").is_none(), At("360h")),
        (14, &long, "3h", |probe| probe.state("b", "N0#20").is_none(), Never),
        (15, &three, "0s", |probe| probe.answer("a", "CORP#1C") == NEWEST_FIRST, By("00:03")),
        (15, &six, "5min", |probe| probe.answer("a", "CORP#1C") == probe.answer("b", "CORP#1C"), By("01:01")),
        (16, &thirty, "5min", |probe| probe.answer("a", "CORP#1C") == probe.answer("b", "CORP#1C"), Never),
        (16, &thirty, "5min", |probe| probe.answer("a", "CORP#1C").len() == 25, By("00:31")),
        (16, &thirty, "5min", |probe| probe.version("a", "CORP#1C") >= 15 + 9, By("04:31")),
        (17, &member, "40min", |probe| probe.answer("a", "CORP#1C").len() == 1, At("01:02")),
        (17, &member, "40min", |probe| probe.answer("b", "CORP#1C").len() == 1, Never),
    ];
    let mut problems = Vec::new();
    for &(number, text, from, holds, live) in observations {
        let simulated = first_time(text, from, holds);
        let agrees = match (live, simulated) {
            (At(live), Some(at)) => at.0.abs_diff(time_at(live).0) <= TOLERANCE.0,
            (By(live), Some(at)) => at <= time_at(live),
            (Never, None) => true,
            _ => false,
        };
        let line = format!("{number}: live {live:?}, simulated {:?}", simulated.map(clock));
        println!("{line}");
        problems.extend((!agrees).then_some(line));
    }
    assert_no_problems(&problems);
}

/// Comparison 18. The tolerance is 0.3 s, which covers the broadcast that follows three silences.
#[test]
fn each_silent_server_costs_a_samba_client_two_seconds_once() {
    for silent in 1..=3 {
        let servers =
            (1..=3).map(|n| if n <= silent { format!("'10.0.1.20{n}'") } else { "'a'".into() });
        let mut servers = Vec::from_iter(servers);
        servers.dedup();
        let result = lab::run(&format!(
            "{}[host.linux]\non = 'two'\nprofile = 'samba'\nnbt.servers = [{}]\n{}\
             [[step]]\nat = '15min'\nlookup = {{ on = 'linux', name = 'N0#20' }}\n\
             [[step]]\nat = '16min'\nlookup = {{ on = 'linux', name = 'N0#20' }}\n",
            partners("20min", ""),
            servers.join(", "),
            names(1, 120, 0)
        ));
        let time = result
            .metrics
            .iter()
            .find(|metric| metric.name == "lookup.time")
            .expect("lookup times");
        println!("18: {silent} silent: {} s, then {} s", time.max, time.min);
        assert!((time.max - 2.0 * f64::from(silent)).abs() <= 0.3 && time.min <= 0.3, "{time:?}");
    }
}
