//! Tests `winstorm search` above its engine: exit codes, reports, the files of findings, caveats,
//! and saved progress.

use crate::support::assert_contains;
use crate::support::files::{assert_same_files, contents, read_file, temp_dir};
use crate::support::program::{CommandExt, Finished, PROGRAM, send_signal, wait_for, winstorm};
use serde_json::{Value, json};
use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command};
use winstorm_explore::studies::results::search::{SearchOutline, SearchResults};
use winstorm_files::Fingerprint;
use winstorm_report::search_json;
use winstorm_results::statistics::SearchReport;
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
    assert_contains(&whole.stdout, &[&format!("no bugs in any of the {points} single faults")]);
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
    here.run(0, "search office.toml --seed 2 --out part");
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
    let fingerprint = || Fingerprint::of_file(&here.dir.join("later/search-jobs.jsonl")).unwrap();
    let listed = fingerprint().to_string();
    here.write("later/search-jobs.jsonl", &jobs.replacen("\"shard\":[1,1]", "\"shard\":null", 1));
    let manifest = read_file(here.dir.join("later/files.txt"));
    here.write("later/files.txt", &manifest.replace(&listed, &fingerprint().to_string()));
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
}

#[test]
fn an_expectation_that_no_run_reaches_fails_only_a_complete_search() {
    let outline = SearchOutline {
        single_jobs: 2,
        unreached: vec!["a takeover".into()],
        ..Default::default()
    };
    let job = SearchResults { jobs: 1, ..Default::default() };
    let mut report = SearchReport::new(Default::default(), String::new(), Vec::new(), outline);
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
    for options in
        ["--depth 3", "--shard 1/2", "--shard 3/2 --out a", "--seed 1 --set seed=2", "--out ."]
    {
        here.run(2, &format!("search sites.toml {options}"));
    }
    assert!(!here.dir.join("out").exists());
    assert_contains(
        &here.run(1, "why sites.toml").stderr,
        &["winstorm search sites.toml --seed 1"],
    );
}

#[test]
fn a_guess_that_changes_the_verdict_is_named() {
    let here = Workspace::new();
    let guess = |label: &str, change: &str| {
        format!(
            "[[impact.guess]]\nunknown = 'the setup'\nsettled_by = 'a visit'\n\
             alternatives.'{label}' = {{ {change} }}\n\
             alternatives.'nothing matters' = {{ title = 'other' }}\n"
        )
    };
    let since = "[impact]\nsince = '5min'\n";
    let lossy = guess("the line is dead", "'link.line.loss' = '100%'");
    here.write("lossy.toml", &format!("{SITES}{since}{lossy}"));
    let text = here.run(5, "search lossy.toml --budget 1ms").stdout;
    assert_contains(
        &text,
        &["fails without an added fault if the line is dead", "`survive` tells"],
    );
    assert!(!text.contains("nothing matters"), "{text}");

    let fixed = guess("it is patched", "'host.dhcp-1.dhcp_server.injected_bugs' = []");
    here.write("bug.toml", &format!("{OFFICE}{since}{fixed}"));
    let summary = here.json(1, &format!("search bug.toml {BUG} --until-failure"));
    let caveats = summary["findings"][0]["caveats"].as_array().expect("a list");
    assert_eq!(caveats[..], ["does not occur if it is patched; the setup is a guess"]);
}
