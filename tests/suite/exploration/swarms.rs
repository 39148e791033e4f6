//! Tests swarms (fault families, budgets and healing), and sweeps that stop at a budget and report
//! their coverage.

use crate::lab::{errors_of, figure, run_seed};
use crate::support::assert_contains;
use crate::support::files::{read_file, temp_dir};
use crate::support::program::expect_code;
use serde_json::Value;
use winstorm_base::SortedSet;
use winstorm_scenario::metrics::{FaultSpan, RunResult, Verdict};

fn pair(swarm: &str) -> String {
    format!(
        r#"
title = "a pair"
duration = "30min"
subnet.office = "10.1.0.0/24"
host.wins-a = {{ on = "office", boot_takes = "1s", wins = {{ partners = ["wins-b"], pull_interval = "2min" }} }}
host.wins-b = {{ on = "office", boot_takes = "1s", wins = {{ partners = ["wins-a"], pull_interval = "2min" }} }}
host."client-{{1..2}}" = {{ on = "office", nbt = {{ servers = ["wins-a", "wins-b"], node_type = "P" }} }}
workload.day.lookups = {{ hosts = "client-1", names = ["client-2"], every = "30s", from = "4min", cache = false }}
fault = [
    {{ at = "5min", every = "1min..3min", lasts = "1min..4min", power_cut = "one of wins-*" }},
    {{ at = "5min", slow_disk = {{ on = "wins-a", factor = 2 }} }},
    {{ at = "6min", lasts = "1s", pause = "client-2", family = "naps" }},
]
expect = [
    {{ always = "found", lookup_success = {{ at_least = "80%" }} }},
    {{ goal = "agreed", databases_agree = ["wins-a", "wins-b"], after = "heal", within = "9min" }},
]
[swarm]
heal_at = "20min"
{swarm}"#
    )
}

const ONE_AT_A_TIME: &str = "odds = \"100%\"\nbudget = [{ hosts = \"wins-*\", at_once = 1 }]\n";

/// Returns the `pair` scenario without the slow disk, which would count as a permanent server
/// fault.
fn cuts(swarm: &str) -> String {
    pair(swarm).lines().filter(|line| !line.contains("slow_disk")).collect::<Vec<_>>().join("\n")
}

fn are_both_down(result: &RunResult) -> bool {
    let of = |host: &'static str| result.faults.iter().filter(move |fault| fault.hit == host);
    of("wins-a").any(|a| of("wins-b").any(|b| a.from < b.until && b.from < a.until))
}

#[test]
fn seeds_have_whole_families_and_all_of_them_heal() {
    let mut mixes = SortedSet::new();
    for seed in 1..=12 {
        let [some, all] = ["", "odds = \"100%\""].map(|swarm| run_seed(&pair(swarm), seed));
        let on = some.swarm.expect("a swarm").on;
        let family = |fault: &FaultSpan| {
            fault.name.split(' ').next().map(|kind| kind.replace('_', "-").replace("pause", "naps"))
        };
        let kept: Vec<_> = all
            .faults
            .iter()
            .filter(|fault| on.contains(&family(fault).expect("a name")))
            .collect();
        assert!(
            kept.len() == some.faults.len()
                && kept.iter().zip(&some.faults).all(|(a, b)| a.is_like(b)),
            "{seed}"
        );
        assert!(
            all.faults.iter().all(|fault| fault.until.as_secs_f64() <= 1200.0),
            "the slow disk has no end of its own"
        );
        assert_eq!(all.expectations[1].verdict, Verdict::Pass);
        mixes.insert(on);
    }
    assert!(mixes.len() >= 5, "{mixes:?}");
}

#[test]
fn a_budget_withholds_or_leaves_only_safety() {
    let free = |seed| run_seed(&cuts("odds = \"100%\""), seed);
    let seed = (1..40).find(|&seed| free(seed).verdict() == Verdict::Fail).expect("a failing seed");
    let kept = run_seed(&cuts(ONE_AT_A_TIME), seed);
    assert!(
        are_both_down(&free(seed))
            && !are_both_down(&kept)
            && figure(&kept, "swarm.withheld") > 0.0
    );
    assert_eq!(kept.verdict(), Verdict::Pass, "{:?}", kept.expectations);
    let short = run_seed(&cuts("odds = \"100%\"\nbudget = [{ lasts = \"2min\" }]"), seed);
    assert!(short.faults.iter().all(|fault| fault.until.since(fault.from).as_secs_f64() <= 120.0));
    let text = cuts(&format!("{ONE_AT_A_TIME}beyond = \"safety-only\""));
    let beyond = run_seed(&text, seed);
    assert_eq!((beyond.digest, beyond.verdict()), (free(seed).digest, Verdict::Inconclusive));
    assert!(beyond.swarm.expect("a swarm").describe().contains("only safety was checked"));
    let safety = text
        .replace("goal = \"agreed\"", "never = \"agreed\"")
        .replace("after = \"heal\", within = \"9min\"", "from = \"heal\"");
    assert_eq!(run_seed(&safety, seed).verdict(), Verdict::Fail);
}

#[test]
fn faults_that_follow_each_other_on_a_host_last_as_one() {
    let text = cuts("odds = \"100%\"\nbudget = [{ hosts = \"client-*\", lasts = \"3min\" }]");
    let withheld = |at: &str| {
        let two = format!(
            "lasts = \"2min\", pause = \"client-2\" }}, {{ at = \"{at}\", lasts = \"2min\""
        );
        figure(&run_seed(&text.replace("lasts = \"1s\"", &two), 1), "swarm.withheld")
    };
    assert_eq!(["7min", "7min 30s", "8min", "9min"].map(withheld), [0.0, 1.0, 1.0, 0.0]);
}

#[test]
fn invalid_swarms_are_rejected() {
    for (text, expected) in [
        (pair("always = [\"nap\"]"), "did you mean `naps`"),
        (pair("budget = [{ hosts = \"wins-*\" }]"), "this budget has no limit"),
        (pair("beyond = \"withhold\""), "`beyond` requires a budget"),
        (pair("").replace("\"20min\"", "\"6min\""), "would not start before `heal_at`"),
        (pair("").replace("\"heal\"", "\"1min\""), "no expectation checks recovery"),
        (pair("").replace("[swarm]\nheal_at = \"20min\"", ""), "`family` requires a swarm"),
    ] {
        assert_contains(&errors_of(&text), &[expected]);
    }
}

/// Sweeps a scenario text. Returns the output, the summary and the page.
fn sweep(text: &str, options: &[&str]) -> (String, Value, String) {
    let folder = temp_dir();
    let [file, out] =
        ["pair.toml", "out"].map(|name| folder.path().join(name).display().to_string());
    std::fs::write(&file, text).expect("written");
    let output =
        expect_code(0, &[&["sweep", &file, "--exit-zero", "--out", &out], options].concat());
    let read = |name| read_file(format!("{out}/{name}"));
    (output.text(), serde_json::from_str(&read("summary.json")).expect("JSON"), read("report.html"))
}

#[test]
fn a_sweep_with_a_time_budget_completes_its_last_seed_and_reports_coverage() {
    let text = pair("odds = \"1/1000000\"\nalways = [\"naps\"]");
    let (output, summary, _) =
        sweep(&text, &["--budget", "1ms", "--vary", "duration=30min,31min,32min", "-v"]);
    let seeds = summary["seeds"][1].as_u64().expect("the last seed");
    assert!(summary["runs"] == 3 * seeds && summary["planned"] == 3 * seeds, "{output}");
    let (reached, never) = output.split_once("not covered by any run").expect("the heading");
    assert!(
        reached.contains("Injected naps faults (") && never.contains("Injected power-cut faults"),
        "{output}"
    );
    assert_contains(&output, &[&format!("the time budget ran out after seed {seeds}")]);
    let first = (1..).find(|&seed| run_seed(&pair(""), seed).verdict() == Verdict::Fail);
    let (output, summary, _) = sweep(&pair(""), &["--seeds", "1..1000", "--until-failure"]);
    assert!(summary["runs"].as_u64() == first && output.contains("winstorm why"), "{output}");
}

#[test]
#[ignore = "needs many runs"]
fn the_page_of_a_sweep_has_differences_outliers_and_heat_maps() {
    let options = [
        "--seeds",
        "1..12",
        "--vary",
        "swarm.odds=15%,100%",
        "--vary",
        "swarm.heal_at=10min,20min",
        "--all-files",
    ];
    let (_, summary, page) = sweep(&cuts("odds = \"50%\""), &options);
    let section = |title: &str| {
        page.split("<h2").find(|part| part.contains(&format!("{title}</h2>"))).expect(title)
    };
    let medians =
        summary["metrics"]["loss.unresolved_time"]["combinations"].as_array().expect("settings");
    let highest =
        medians.iter().filter_map(|setting| setting["median"].as_f64()).fold(0.0, f64::max);
    let hottest = format!("0.60)\">{}</td>", winstorm_base::figures::value(highest, "s"));
    let maps = section("Heat maps: swarm.odds and swarm.heal_at");
    assert!(maps.contains(&hottest), "{hottest} in {maps}");
    assert!(section("Outliers").contains("--set swarm.odds=15%"), "a rare power cut is an outlier");
    assert!(section("More charts").contains("difference on the same seed"));
    assert!(section("Metrics").contains("class=\"n\">+"));
}
