//! Checks registration storms against Q184693 and the published speed of a WINS server.

use crate::lab::{figure, run_default, run_plan, try_load, with_seed};
use crate::support::files::{arg, read_bytes, read_file, temp_file};
use crate::support::program::output_of;
use crate::support::{assert_contains, summary_of};
use winstorm_scenario::metrics::{RunResult, Subject};
use winstorm_test_size::sized;
use winstorm_test_support::digests::on_two_threads;

const BLACKOUT: &str = include_str!("../data/wins_figures/blackout.toml");
const OVERLOAD: &str = "wins.overload_time";
const FOUND: &str = "client.time_until_found";
const LATER_WINDOWS: &str = "host.wins.profile=w2k3";
const CHEAP_REFRESH: &str = "host.wins.cpu.refresh=10ms";
const SUSTAINED: &str = "the load sustains itself";

/// Floors of 100 computers each lose power for ten minutes.
const POWER_CUT: &str = "title = 'a power cut'
duration = '5h'
let.floors = 100
subnet.lan = '10.0.0.0/8'
host.wins = { on = 'lan', wins = true }
fault = [{ at = '2h', lasts = '10min', power_cut = 'pc-*' }]
[host.'pc-{1..floors}-{1..100}']
on = 'lan'
boot = '00:01..01:50'
boot_takes = '30s..150s'
nbt.servers = ['wins']
";

/// 400 computers register five names each, which is 80 s of work at the published speed.
const STORM: &str = "title = 'a storm'
duration = '14min'
subnet.lan = '10.1.0.0/16'
host.wins = { on = 'lan', wins = {} }
host.'pc-{1..400}' = { on = 'lan', nbt.servers = ['wins'] }
workload.monday.boot_storm = { hosts = 'pc-*', at = '10min', within = '5s' }
";

fn run_with(text: &str, overrides: &[&str]) -> RunResult {
    run_default(&try_load(text, overrides).expect("the scenario is valid"))
}

fn assumptions(text: &str, overrides: &[&str]) -> Vec<String> {
    run_with(text, overrides).doubts.assumptions.into_iter().map(|own| own.subject).collect()
}

/// Returns the TTLs of the positive registration responses in a run's capture (RFC 1002 4.2.5).
fn granted_ttls(options: &[&str]) -> Vec<u32> {
    const HEADER: [u8; 11] = [0xAD, 0x80, 0, 0, 0, 1, 0, 0, 0, 0, 0x20];
    let (folder, file) = temp_file("storm.toml", STORM);
    let out = folder.path().join("out");
    output_of(0, &[&["run", arg(&file), "--pcap", "--out", arg(&out)], options].concat());
    let capture = read_bytes(out.join("packets.pcapng"));
    let responses = capture.windows(52).filter(|bytes| bytes.starts_with(&HEADER));
    responses.map(|bytes| u32::from_be_bytes(bytes[48..].try_into().unwrap())).collect()
}

#[test]
fn the_lifetimes_of_burst_answers_climb_for_as_long_as_the_overload_lasts() {
    for stores in [true, false] {
        let mut ttls =
            granted_ttls(&[&format!("--set=host.wins.wins.burst_stores_later={stores}")]);
        ttls.retain(|&ttl| ttl <= 3000);
        assert!(ttls.len() > 1100, "{}", ttls.len());
        for (number, &ttl) in ttls[..1100].iter().enumerate() {
            assert_eq!(ttl as usize, 300 * (number / 100 % 10 + 1), "answer {number}");
        }
    }
}

#[test]
fn a_request_that_was_answered_early_is_stored_without_a_second_answer() {
    let result = run_with(STORM, &[]);
    assert!(figure(&result, "server.wins.queue_peak") > 1000.0);
    let found = figure(&result, FOUND);
    assert!((50.0..120.0).contains(&found), "{found}");

    // With a threshold of 50, no client has to repeat a request. The run ends before the first refresh.
    let options = ["--set=host.wins.wins.burst_queue_size=50", "--set=duration=179s"];
    let early = ["--set=workload.monday.boot_storm.at=0s", "--set=host.wins.boot_takes=1s"];
    let fast =
        granted_ttls(&[&options[..], &early, &["--set=host.wins.cpu.registration=1us"]].concat());
    let slow =
        granted_ttls(&[&options[..], &early, &["--set=host.wins.cpu.registration=20ms"]].concat());
    assert_eq!(slow.len(), fast.len());
}

#[test]
fn a_full_queue_drops_requests_instead_of_acknowledging_them() {
    for limit in ["wins.registration_queue_max", "cpu.name_changes_max"] {
        let result = run_with(STORM, &[&format!("host.wins.{limit}=600")]);
        assert_eq!(figure(&result, "server.wins.queue_peak"), 600.0);
        assert!(figure(&result, "server.wins.queue_dropped") > 0.0);
        assert!(figure(&result, "wins.burst_answered") < 1000.0);
    }
}

#[test]
fn the_other_reading_of_the_article_is_an_assumption() {
    assert_eq!(assumptions(STORM, &[CHEAP_REFRESH]), ["`burst_stores_later`"]);
    for setting in ["burst_stores_later=true", "burst_handling=false"] {
        assert_eq!(
            assumptions(STORM, &[CHEAP_REFRESH, &format!("host.wins.wins.{setting}")]),
            [""; 0]
        );
    }
    let other = run_with(STORM, &["host.wins.wins.burst_stores_later=false"]);
    assert_eq!(figure(&other, "server.wins.queue_peak"), 500.0);
    assert!(figure(&other, FOUND) > 150.0);
}

#[test]
fn only_wins_up_to_windows_2000_has_the_published_speed() {
    let times = |overrides: &[&str]| {
        let plan = try_load(STORM, overrides).expect("the scenario is valid");
        let cpu = plan.groups.iter().find(|group| group.name == "wins").unwrap().cpu;
        [cpu.registration, cpu.query, cpu.other].map(|time| time.0 / 1000)
    };
    for profile in ["nt351", "nt40", "w2k"] {
        assert_eq!(times(&[&format!("host.wins.profile={profile}")]), [40_000, 13_333, 300]);
    }
    for other in [LATER_WINDOWS, "host.wins.profile=samba", "host.wins.wins.software=nmbd"] {
        assert_eq!(times(&[other]), [1000, 300, 300]);
    }
    assert_eq!(times(&["host.wins.cpu.query=2ms"]), [40_000, 2000, 2000]);
}

#[test]
fn a_guessed_speed_is_an_assumption_only_if_requests_wait() {
    assert_eq!(assumptions(STORM, &[LATER_WINDOWS]), ["the default of `cpu`"]);
    let given = "host.wins.cpu={ registration = '1ms', query = '300us' }";
    for other in [given, "host.pc-{1..400}.count=1"] {
        assert_eq!(assumptions(STORM, &[LATER_WINDOWS, other]), [""; 0]);
    }
    let (_folder, file) = temp_file("storm.toml", STORM);
    let text = output_of(0, &["run", arg(&file), "--set", LATER_WINDOWS]);
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    assert_contains(&text, &["if wins has the speed of Windows 2000"]);
}

#[test]
fn the_overload_after_a_power_cut_is_the_headline() {
    // In the second case, the first boot overloads the server too.
    for boot in ["00:05..01:00", "00:05"] {
        let result =
            run_with(BLACKOUT, &["duration=5h", &format!("host.pc-{{1..800}}.boot={boot}")]);
        let [headline] = &result.account.headlines[..] else {
            panic!("{:?}", result.account.headlines)
        };
        assert_eq!((headline.subject, &*headline.metric), (Subject::Overload, OVERLOAD));
        let period = headline.period.unwrap();
        assert!((8440.0..8450.0).contains(&period.0.as_secs_f64()), "{period:?}");
        // 4,000 registrations take 160 s, and the repeated ones a little more.
        let length = result.length_of(&period).as_secs_f64();
        assert!((160.0..600.0).contains(&length), "{length}");
    }
}

#[test]
fn an_overload_is_a_lower_bound_until_it_ends_and_absent_on_a_fast_server() {
    let unfinished = run_with(BLACKOUT, &["duration=142min"]);
    assert!(unfinished.metric(OVERLOAD).unwrap().is_lower_bound);
    assert_contains(&summary_of(&unfinished, 200), &["was overloaded: at least 1 min"]);

    let cut_short = "fault=[{ at = '11min', power_cut = 'wins' }]";
    let overload =
        run_with(STORM, &[cut_short, "duration=20min"]).metric(OVERLOAD).cloned().unwrap();
    assert!(overload.is_lower_bound && overload.max <= 30.0, "{overload:?}");

    let fast = run_with(BLACKOUT, &["duration=3h", LATER_WINDOWS]);
    assert!(fast.metric(OVERLOAD).is_none());
    assert!(fast.zeros.iter().any(|zero| zero.name == OVERLOAD));
    assert_ne!(fast.account.subject(), Some(Subject::Storm), "the first boot is not the news");
}

#[test]
fn the_chart_frames_the_overload_and_why_explains_it() {
    let (folder, file) = temp_file("blackout.toml", BLACKOUT);
    let out = folder.path().join("out");
    output_of(0, &["run", arg(&file), "--set=duration=5h", "--out", arg(&out)]);
    let chart = read_file(out.join("charts/overview.svg"));
    assert_contains(&chart, &["was overloaded", "Queue length", "02:21", "02:24"]);
    assert!(!chart.contains("01:00") && !chart.contains(": none"));
    let why = output_of(0, &["why", arg(&file), "--set=duration=3h", "--metric", OVERLOAD]);
    assert_contains(&why, &["cpu.registration"]);
}

#[test]
fn the_overload_leads_when_a_hub_loses_power_with_its_site() {
    let text = "title = 'a head office'
        duration = '4h'
        subnet.hq = { network = '10.0.0.0/20', site = 'hq' }
        subnet.branch = { network = '10.1.0.0/24', site = 'branch' }
        link.wan.joins = ['hq', 'branch']
        host.hub = { on = 'hq', wins.partners = ['spoke'] }
        host.spoke = { on = 'branch', wins.partners = ['hub'] }
        host.'pc-{1..400}' = { on = 'hq', boot = '00:05..01:59', nbt.servers = ['hub'] }
        host.desk = { on = 'branch', boot = '02:10', nbt.servers = ['spoke'] }
        fault = [{ at = '02:00', lasts = '20min', power_cut = 'site hq' }]";
    let subjects =
        Vec::from_iter(run_with(text, &[]).account.headlines.iter().map(|own| own.subject));
    assert!(
        subjects[0] == Subject::Overload && subjects.contains(&Subject::Convergence),
        "{subjects:?}"
    );
}

#[test]
fn why_explains_a_storm_whose_hosts_have_been_shut_down_and_the_queue_of_their_releases() {
    let text = STORM.replace("1..400", "1..1000").replace("14min", "5h");
    let evening = "step = [{ at = '290min', shut_down = 'pc-*' }]";
    let (_folder, file) = temp_file("storm.toml", &(text + evening));
    assert_contains(&output_of(0, &["why", arg(&file), "--metric", FOUND]), &["was overloaded"]);
    let calm = "--set=workload.monday.boot_storm.within=1h";
    let why = output_of(0, &["why", arg(&file), calm, "--metric", OVERLOAD]);
    assert_contains(&why, &["releases", "cpu.release"]);
}

// rule: burst/ends
#[test]
fn the_storm_of_a_power_cut_ends_and_its_length_rises_with_the_computers() {
    let seeds = Vec::from_iter(1..=sized(6, 1));
    let mut medians = Vec::new();
    for floors in sized(&[3, 6, 10, 20, 30, 40, 60, 80, 100][..], &[3, 40, 100]) {
        let plan = try_load(POWER_CUT, &[&format!("let.floors={floors}")]).unwrap();
        let mut lengths = on_two_threads(&seeds, |&seed| {
            let result = run_plan(&plan, with_seed(seed));
            // The fewest computers overload no server.
            let Some(overload) = result.metric(OVERLOAD) else { return 0.0 };
            assert!(!overload.is_lower_bound && overload.max < 7200.0, "{floors}: {overload:?}");
            assert!(!result.warnings.concat().contains(SUSTAINED));
            overload.max
        });
        lengths.sort_by(f64::total_cmp);
        medians.push(f64::midpoint(lengths[(seeds.len() - 1) / 2], lengths[seeds.len() / 2]));
    }
    assert!(medians.is_sorted_by(|shorter, longer| shorter < longer), "{medians:?}");
}

#[test]
fn the_storm_ends_even_if_all_computers_start_in_one_instant() {
    let result = run_with(&POWER_CUT.replace("boot_takes = '30s..150s'", ""), &[]);
    let overload = result.metric(OVERLOAD).unwrap();
    assert!(!overload.is_lower_bound && overload.max < 7200.0, "{overload:?}");
}

#[test]
fn a_load_that_sustains_itself_is_reported_with_both_rates() {
    let result = run_with(POWER_CUT, &["let.floors=50", "host.wins.cpu.refresh=40ms"]);
    assert!(result.metric(OVERLOAD).unwrap().is_lower_bound);
    assert_contains(&result.warnings.concat(), &[SUSTAINED, "returned with 4,", "processed 1,500"]);
}

#[test]
#[ignore = "slow"]
fn the_storm_of_100_000_computers_on_one_server_never_ends() {
    let result = run_with(POWER_CUT, &["let.floors=1000"]);
    assert!(result.metric(OVERLOAD).unwrap().is_lower_bound);
    assert_contains(&result.warnings.concat(), &[SUSTAINED]);
}

#[test]
fn the_cost_of_a_refresh_is_an_assumption_of_an_overload() {
    let is_assumed = |overrides: &[&str]| {
        let overrides = [&["let.floors=6"], overrides].concat();
        assumptions(POWER_CUT, &overrides).contains(&"`cpu.refresh`".to_string())
    };
    assert!(is_assumed(&[]) && !is_assumed(&[CHEAP_REFRESH]) && !is_assumed(&[LATER_WINDOWS]));
}
