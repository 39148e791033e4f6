//! Tests `winstorm search` above its engine: exit codes, reports, the files of findings, single points
//! of failure, and saved progress.

use crate::support::assert_contains;
use crate::support::files::{assert_same_files, contents, read_file, temp_dir};
use crate::support::program::{CommandExt, Finished, PROGRAM, send_signal, wait_for, winstorm};
use serde_json::{Value, json};
use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command};
use winstorm_explore::studies::results::search::{SearchOutline, SearchResults};
use winstorm_report::{SearchReport, search_json};
use winstorm_scenario::metrics::Verdict;
use winstorm_test_size::sized;

/// Two sites with one WINS server. The client at the far site depends on the routers and the link.
pub(super) const SITES: &str = r#"title = "two sites"
duration = "20min"
subnet = { north = "10.1.0.0/24", south = "10.2.0.0/24" }
router = { north-gate = { on = "north" }, south-gate = { on = "south" } }
link.line = { joins = ["north-gate", "south-gate"], delay = "10ms" }
host.wins-a = { on = "north", wins = {} }
host.files = { on = "north", boot = "30s", nbt = { servers = ["wins-a"] } }
host.near = { on = "north", boot = "40s", nbt = { servers = ["wins-a"] } }
host."far-{1..2}" = { on = "south", boot = "50s", nbt = { servers = ["wins-a"] } }
[workload.work.lookups]
hosts = ["near", "far-*"]
names = ["files"]
every = "1min"
distribution = "fixed"
from = "90s"
cache = false
[[expect]]
always = "lookups succeed"
lookup_success = { at_least = "100%" }
"#;

/// A DHCP server and two clients, one of which reads an LMHOSTS file.
const OFFICE: &str = r#"title = "an office"
duration = "20min"
subnet.office = "10.1.0.0/24"
[host.dhcp-1]
on = "office"
dhcp_server = { lease = "1h", scopes = [{ subnet = "office", range = "10.1.0.100..10.1.0.120" }] }
[host.pc-1]
on = "office"
boot = "1min"
dhcp = {}
nbt = { lmhosts = "hosts/pc.lmhosts" }
[host.pc-2]
on = "office"
boot = "3min"
dhcp = {}
[[expect]]
always = "the invariants hold"
invariants_hold = true
"#;

/// A bug that shows only if the power fails just after the server has sent an acknowledgment.
pub(super) const BUG: &str = "--set host.dhcp-1.dhcp_server.injected_bugs=[\"acks-before-write\"]";

/// A working directory that contains the scenarios, and whose name needs quotes in a shell.
pub(super) struct Workspace {
    _root: tempfile::TempDir,
    pub(super) dir: PathBuf,
}

impl Workspace {
    pub(super) fn new() -> Workspace {
        let root = temp_dir();
        let dir = root.path().join("it's here");
        fs::create_dir_all(dir.join("hosts")).expect("a folder");
        let workspace = Workspace { _root: root, dir };
        workspace.write("sites.toml", SITES);
        workspace.write("office.toml", OFFICE);
        workspace.write("hosts/pc.lmhosts", "10.1.0.9 PRINTER #PRE\n");
        workspace
    }

    pub(super) fn write(&self, name: &str, text: &str) {
        fs::write(self.dir.join(name), text).expect("a writable folder");
    }

    /// Starts the program with the space-separated `arguments`.
    pub(super) fn start(&self, arguments: &str) -> Child {
        winstorm(&Vec::from_iter(arguments.split(' '))).current_dir(&self.dir).start()
    }

    #[track_caller]
    pub(super) fn run(&self, code: i32, arguments: &str) -> Finished {
        Finished::wait(self.start(arguments)).expect_code(code)
    }

    #[track_caller]
    fn json(&self, code: i32, arguments: &str) -> Value {
        self.run(code, &format!("{arguments} --format json")).json()
    }

    /// Runs a printed command in a shell.
    #[track_caller]
    pub(super) fn paste(&self, code: i32, line: &str) -> Finished {
        let line = line.strip_prefix("winstorm ").expect("a command");
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("\"$0\" {line}"), PROGRAM]).current_dir(&self.dir);
        shell.finish().expect_code(code)
    }

    #[track_caller]
    fn assert_same_results(&self, a: &str, b: &str) {
        let [a, b] = [a, b].map(|folder| contents(&self.dir.join(folder)));
        assert!(a.contains_key("search.json"));
        assert_same_files(&a, &b);
    }
}

/// Returns the first printed command of `output` that starts with `winstorm VERB`.
#[track_caller]
fn printed<'a>(output: &'a Finished, verb: &str) -> &'a str {
    let start = output.stdout.find(&format!("winstorm {verb} "));
    let start = start.unwrap_or_else(|| panic!("no `{verb}` in:\n{}", output.stdout));
    output.stdout[start..].lines().next().expect("a line")
}

fn says_all(text: &str) -> bool {
    text.split(|c: char| !c.is_alphanumeric()).any(|word| word == "all")
}

/// Returns the single point of failure with the given name.
#[track_caller]
fn point<'a>(summary: &'a Value, name: &str) -> &'a Value {
    let mut points = summary["single_points"].as_array().expect("a list").iter();
    points.find(|point| point["name"] == name).unwrap_or_else(|| panic!("no {name} in {summary:#}"))
}

#[test]
#[ignore = "slow"]
fn only_an_exhaustive_search_says_all() {
    let here = Workspace::new();
    let sampled = here.run(0, "search sites.toml");
    assert_contains(&sampled.stderr, &["single faults in", "planned: about"]);
    assert_contains(&sampled.stdout, &["PASS", "no bugs in", "--exhaustive tries the rest"]);
    assert!(!says_all(&sampled.stdout), "{}", sampled.stdout);
    assert!(
        !here.dir.join("out/sites-search/search-jobs.jsonl").exists(),
        "a complete search keeps no progress"
    );
    let summary: Value =
        read_file(here.dir.join("out/sites-search/search.json")).parse().expect("JSON");
    let counts = &summary["single_faults"];
    assert!(counts["tried"].as_u64() < counts["points"].as_u64(), "{counts}");

    let whole = here.run(0, "search office.toml --exhaustive");
    let summary = here.json(0, "compare out/office-search");
    let points = &summary["single_faults"]["points"];
    assert_eq!(
        (&summary["single_faults"]["tried"], &summary["is_exhaustive"]),
        (points, &json!(true))
    );
    assert_contains(&whole.stdout, &[&format!("all {points} single faults are survived")]);
}

#[test]
#[ignore = "slow"]
fn a_spent_budget_is_inconclusive_and_the_printed_command_continues() {
    let here = Workspace::new();
    let partial = here.run(5, "search office.toml --exhaustive --budget 1ms --out part");
    assert_contains(&partial.stdout, &["INCONCLUSIVE", "the time budget ran out"]);
    assert_contains(
        &here.run(5, "search sites.toml --set duration=1d --budget 1ms").stderr,
        &["too short"],
    );
    assert!(!says_all(&partial.stdout), "{}", partial.stdout);
    here.paste(5, printed(&partial, "search"));
    here.run(0, "search office.toml --exhaustive --budget 1ms --out part --exit-zero");
    here.run(2, "run office.toml --out part");
    here.paste(0, printed(&here.run(5, "compare part"), "search"));
    here.run(0, "search office.toml --exhaustive --out whole");
    here.assert_same_results("part", "whole");
    // The results of a search that its budget ended were written, so another search replaces them.
    here.run(5, "search office.toml --budget 1ms --out part");
    here.run(0, "search sites.toml --single-points --out part");
}

#[test]
fn a_finding_is_a_scenario_that_run_why_and_shrink_accept() {
    let here = Workspace::new();
    let found = here.run(1, &format!("search office.toml {BUG} --out=-it's"));
    assert_contains(&found.stdout, &["FAIL", "finding", "first in run", "dhcp-1"]);
    let page = read_file(here.dir.join("-it's/report.html"));
    assert!(!found.stdout.contains('%') && !says_all(&found.stdout), "{}", found.stdout);
    assert_contains(&page, &["Findings", "href=\"findings/1-"]);
    assert_contains(&read_file(here.dir.join("-it's/files.txt")), &["findings/hosts/pc.lmhosts"]);
    fs::remove_dir_all(here.dir.join("hosts")).expect("removed");
    assert_contains(&here.paste(1, printed(&found, "run")).stdout, &["lease"]);
    here.paste(0, printed(&found, "why"));
    here.paste(0, &format!("{} --budget 2s", printed(&found, "shrink")));
    assert_eq!(here.json(1, "compare ./-it's")["verdict"], "fail");
}

#[test]
fn impact_is_no_failure_and_its_file_shows_it() {
    let here = Workspace::new();
    let summary = here.json(0, "search sites.toml");
    assert_eq!((&summary["verdict"], &summary["findings"]), (&json!("pass"), &json!([])));
    let impact = &summary["impact"][0];
    assert_eq!(impact["violated"], "lookups succeed");
    let command = |label: &str| impact["commands"][label].as_str().expect("a command");
    assert_contains(&here.paste(1, command("rerun")).stdout, &["FAIL  lookups succeed"]);
    here.paste(0, command("why"));
}

#[test]
#[ignore = "slow"]
fn the_first_finding_does_not_depend_on_threads_and_the_search_resumes_after_it() {
    let here = Workspace::new();
    let search = format!("search office.toml --exhaustive {BUG}");
    let first = here.json(1, &format!("{search} --until-failure --jobs 1 --out one"));
    assert_eq!(first["findings"][0]["first_run"], first["runs"]);
    assert!(first["missing_jobs"].as_u64() > Some(0), "{first:#}");
    here.run(1, &format!("{search} --until-failure --jobs 8 --out many"));
    here.assert_same_results("one", "many");

    assert_contains(
        &here.run(1, &format!("{search} --jobs 1 --out one")).stderr,
        &["resuming after"],
    );
    let whole = here.json(1, &format!("{search} --jobs 2 --out two"));
    here.assert_same_results("one", "two");
    assert_eq!(whole["findings"][0]["first_run"], first["runs"]);

    // Saved jobs that follow the first finding are ignored too.
    here.run(0, &format!("{search} --shard 1/1 --out later"));
    let jobs = read_file(here.dir.join("later/search-jobs.jsonl"));
    here.write("later/search-jobs.jsonl", &jobs.replacen("\"shard\":[1,1]", "\"shard\":null", 1));
    let later = here.run(1, &format!("{search} --until-failure --out later"));
    assert_contains(&later.stderr, &["resuming after"]);
    let report = |folder: &str| read_file(here.dir.join(folder).join("search-state.json"));
    assert_eq!(report("later"), report("many"));
}

#[test]
#[ignore = "needs many runs"]
fn an_interrupted_search_resumes_and_keeps_other_searches_out() {
    let here = Workspace::new();
    // The search must last long enough to be interrupted twice.
    let size = sized(" --exhaustive --set duration=2h", "");
    let search = format!("search sites.toml{size} --jobs 1 --out");
    for (attempt, signal, code) in [(1, "KILL", None), (2, "INT", Some(130))] {
        let child = here.start(&format!("{search} cut"));
        let journal = here.dir.join(format!("cut/unfinished-{attempt}.jsonl"));
        wait_for("a job", || {
            fs::read_to_string(&journal).is_ok_and(|jobs| jobs.lines().count() > 2)
        });
        send_signal(&child, "STOP");
        here.run(2, "search office.toml --out cut");
        send_signal(&child, signal);
        send_signal(&child, "CONT");
        assert_eq!(Finished::wait(child).code, code);
        assert_contains(
            &here.run(2, "search office.toml --out cut").stderr,
            &["interrupted search"],
        );
    }
    assert_contains(&here.run(0, &format!("{search} cut")).stderr, &["resuming after"]);
    here.run(0, &format!("{search} whole"));
    here.assert_same_results("cut", "whole");
}

#[test]
fn a_scenario_that_already_fails_is_not_searched() {
    let here = Workspace::new();
    here.write("down.toml", &format!("{SITES}[[fault]]\nat = \"5min\"\ncrash = \"wins-a\"\n"));
    let failed = here.run(1, "search down.toml");
    assert_contains(&failed.stdout, &["already fails without an added fault", "lookups succeed"]);
    assert_contains(printed(&failed, "why"), &["out/down-search/findings/"]);
    here.paste(0, printed(&failed, "why"));
    here.paste(0, printed(&here.run(1, "search down.toml --out hosts"), "why"));
    assert_eq!(here.json(1, "search down.toml")["fails_already"]["violated"], "lookups succeed");
    // The permanent failures leave out the fault that fails the scenario.
    let summary = here.json(0, "search down.toml --single-points");
    assert_eq!(point(&summary, "line")["lookups"]["hosts_cut_off"], 2);
}

#[test]
fn an_expectation_that_no_run_reaches_fails_only_a_complete_search() {
    let outline = SearchOutline {
        single_jobs: 2,
        unreached: vec!["a takeover".into()],
        ..Default::default()
    };
    let job = SearchResults { jobs: 1, ..Default::default() };
    let mut report = SearchReport::new(String::new(), Vec::new(), outline);
    report.results = job.clone();
    assert_eq!(report.verdict(), Verdict::Inconclusive);
    let mut reached = report.clone();
    report.add(1, job.clone());
    reached.add(1, SearchResults { reached: [("a takeover".into(), 1)].into(), ..job });
    assert_eq!([report.verdict(), reached.verdict()], [Verdict::Fail, Verdict::Pass]);
    assert_contains(&search_json(&report, None, None), &["no run reached"]);
}

#[test]
fn bad_input_is_a_usage_error() {
    let here = Workspace::new();
    here.write("empty.toml", "title = \"idle\"\nduration = \"1min\"\nsubnet.office = \"10.1.0.0/24\"\nhost.pc = { on = \"office\", boot = \"59.9999s\" }\n");
    insta::assert_snapshot!(
        here.run(2, "search empty.toml").stderr,
        @"error: there is nothing to search: the scenario has no server, link or router, and its hosts send no messages"
    );
    for options in [
        "--depth 3",
        "--single-points --depth 2",
        "--shard 1/2",
        "--shard 3/2 --out a",
        "--seed 1 --set seed=2",
        "--out .",
    ] {
        here.run(2, &format!("search sites.toml {options}"));
    }
    assert!(!here.dir.join("out").exists());
    assert_contains(
        &here.run(1, "why sites.toml").stderr,
        &["winstorm search sites.toml --seed 1"],
    );
}

#[test]
fn single_points_are_ranked_by_who_loses_which_names() {
    let here = Workspace::new();
    here.write("spare.toml", &format!("{SITES}[host.spare]\non = \"north\"\nwins = {{}}\n"));
    let text = here.run(0, "search spare.toml --single-points --out points").stdout;
    assert_contains(
        &text,
        &["2 hosts among far-{1..2} lose FILES<20> until the end (≥", "near waits"],
    );
    assert_contains(&text, &["no effect on lookups in that time: ", "server spare"]);
    let summary = here.json(0, "compare points");
    // Without the server, the near client still finds the name by broadcast.
    assert_eq!(summary["single_points"][0]["name"], "wins-a");
    let hosts = |name| {
        let lookups = &point(&summary, name)["lookups"];
        json!([lookups["hosts_cut_off"], lookups["hosts_interrupted"], lookups["hosts_slowed"]])
    };
    assert_eq!(
        ["wins-a", "line", "spare"].map(hosts),
        [json!([2, 0, 1]), json!([2, 0, 0]), json!([0, 0, 0])]
    );
    let lost_ns = point(&summary, "line")["lookups"]["losses"]["first"][0]["duration_ns"].as_u64();
    let rest_ns = 1_200_000_000_000 - summary["single_points_from_ns"].as_u64().expect("a time");
    assert!(
        (rest_ns - 60_000_000_000..=rest_ns).contains(&lost_ns.expect("a time")),
        "{lost_ns:?}"
    );
    assert_contains(
        &read_file(here.dir.join("points/single-points.csv")),
        &["1,server,wins-a,2,0,1,1,false,0,"],
    );
    assert_contains(&read_file(here.dir.join("points/charts/single-points.svg")), &["link line"]);
}

#[test]
fn damage_that_the_scenario_causes_itself_is_not_charged_to_a_single_point() {
    let here = Workspace::new();
    let (scenario, _) = SITES.split_once("[[expect]]").expect("an expectation");
    let cut = "[[step]]\nat = \"15min\"\nshut_down = \"wins-a\"\n[host.spare]\non = \"north\"\nwins = {}\n";
    here.write("cut.toml", &format!("{scenario}{cut}"));
    let summary = here.json(0, "search cut.toml --single-points");
    assert_eq!(point(&summary, "spare")["lookups"]["losses"]["count"], 0, "{summary:#}");
    assert_contains(&summary["notes"].to_string(), &["--set step="]);

    here.write("boot.toml", &format!("{scenario}[[step]]\nat = \"10min\"\nboot = \"wins-a\"\n"));
    let summary = here.json(0, "search boot.toml --single-points");
    assert_eq!(
        point(&summary, "wins-a")["lookups"]["hosts_cut_off"],
        2,
        "the step does not end the failure"
    );
}

#[test]
fn a_single_point_fails_without_the_faults_of_the_scenario() {
    let here = Workspace::new();
    let (scenario, _) = SITES.split_once("[[expect]]").expect("an expectation");
    let hosts_cut_off = |fault: &str| {
        here.write("cut.toml", &format!("{scenario}[[fault]]\n{fault}\ncrash = \"wins-a\"\n"));
        point(&here.json(0, "search cut.toml --single-points"), "line")["lookups"]["hosts_cut_off"]
            .clone()
    };
    assert_eq!(hosts_cut_off("at = \"2min\""), 2);
    // A fault that lasts for the whole run is part of the network.
    assert_ne!(hosts_cut_off("at = \"0s\""), 2);
}

#[test]
fn a_name_is_lost_when_its_owner_fails_with_the_part() {
    let here = Workspace::new();
    let summary = here.json(0, "search sites.toml --single-points --set host.files.power=\"rack\"");
    assert_eq!(point(&summary, "rack")["lookups"]["hosts_cut_off"], 3, "{summary:#}");
    assert_contains(&summary["statements"][0].to_string(), &["the worst is power supply rack"]);
}

#[test]
fn a_host_that_does_not_try_again_recovers_with_the_others_of_its_entry() {
    let here = Workspace::new();
    let (network, _) = SITES.split_once("[workload").expect("a workload");
    let network = network.replace("[\"wins-a\"]", "[\"wins-a\", \"wins-b\"]");
    let network = network.replace("wins = {}", "wins = { partners = [\"wins-b\"] }");
    // Without wins-a, no server answers from 10 to 13 minutes. The last lookup of far-1 is in that time.
    let rest = r#"host.wins-b = { on = "north", wins = { partners = ["wins-a"], pull_interval = "1min" } }
step = [{ at = "10min", shut_down = "wins-b" }, { at = "12min", boot = "wins-b" }]
workload.early.lookups = { hosts = "far-1", names = ["files"], every = "1min", distribution = "fixed", from = "4min", until = "12min", cache = false }
workload.all.lookups = { hosts = "far-2", names = ["files"], every = "1min", distribution = "fixed", from = "4min", cache = false }
"#;
    here.write("pair.toml", &format!("{network}{rest}"));
    let summary = here.json(0, "search pair.toml --single-points");
    let lookups = &point(&summary, "wins-a")["lookups"];
    assert_eq!([&lookups["hosts_cut_off"], &lookups["hosts_interrupted"]], [0, 2], "{lookups:#}");
    let seconds =
        lookups["losses"]["first"][0]["duration_ns"].as_u64().expect("a time") / 1_000_000_000;
    assert!((60..=190).contains(&seconds), "{seconds}");
}

#[test]
fn guessed_lookups_are_labeled_and_missing_lookups_are_not_zero() {
    let here = Workspace::new();
    let guess = "the lookups are a guess";
    let search = "search sites.toml --single-points";
    assert!(!here.run(0, search).stdout.contains(guess));
    assert_contains(
        &here.run(0, &format!("{search} --set workload.work.estimated=true")).stdout,
        &[guess],
    );
    here.write("idle.toml", SITES.split_once("[workload").expect("a workload").0);
    assert_contains(&here.run(0, "search idle.toml --single-points").stdout, &[guess]);

    // A client that fails with the part performs no lookups.
    let sets = "--set host.near.power=\"rack\" --set workload.work.lookups.hosts=\"near\"";
    let own = here.run(0, &format!("{search} {sets} --out own"));
    assert_contains(&own.stdout, &["not measured: power supply rack"]);
    assert_contains(&read_file(here.dir.join("own/single-points.csv")), &["supply,rack,,,,,,0,"]);
}
