//! Tests sweeps shared between independent processes. Even if processes are killed, start late or
//! request other seeds, the directory must end up byte-identical to a single process's result.
//! Foreign contents must be rejected.

use crate::exploration::sweep::{FEW_CHARTS, folder};
use crate::support::assert_contains;
use crate::support::files::{arg, assert_same_files, contents, read_file};
use crate::support::program::{CommandExt, Finished, PROGRAM, expect_code, send_signal, winstorm};
use std::collections::BTreeSet;
use std::fs;
use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::time::Duration;
use winstorm_base::hash_bytes;
use winstorm_test_support::sized;

/// A scenario that fails for some seeds, and is so small that a thousand unoptimized runs take
/// seconds.
const TINY: &str = r#"title = "a short outage"
duration = "40s"
subnet.office = "10.0.0.0/24"
host.files = { on = "office", nbt = { node_type = "B" } }
host.client = { on = "office", nbt = { node_type = "B" } }
workload.work.lookups = { hosts = "client", names = ["files"], every = "10s", from = "10s" }
[[fault]]
between = "15s..39s"
crash = "files"
[[expect]]
always = "the client finds the file server at once"
lookup_time = { at_most = "1s" }
"#;

/// A scenario and a directory for its sweeps.
struct SweepFixture {
    root: tempfile::TempDir,
    file: PathBuf,
    shared: PathBuf,
}

impl SweepFixture {
    fn new() -> SweepFixture {
        let fixture = SweepFixture::with_two_settings();
        fs::write(&fixture.file, TINY).expect("written");
        fixture
    }

    fn with_two_settings() -> SweepFixture {
        let (root, file) = folder();
        SweepFixture { shared: root.path().join("shared"), root, file }
    }

    fn arguments<'a>(&'a self, seeds: &'a str) -> Vec<&'a str> {
        let sweep = ["sweep", arg(&self.file), "--seeds", seeds, "--share", arg(&self.shared)];
        [&sweep[..], &FEW_CHARTS].concat()
    }

    fn share(&self, code: i32, seeds: &str) -> Finished {
        expect_code(code, &self.arguments(seeds))
    }

    fn start(&self, seeds: &str) -> Child {
        winstorm(&self.arguments(seeds)).args(["--jobs", "1"]).start()
    }

    fn chart(&self, code: i32) -> Finished {
        expect_code(code, &[&["compare", arg(&self.shared)][..], &FEW_CHARTS].concat())
    }

    /// Returns the names of the block files that end with `end`.
    fn named(&self, end: &str) -> BTreeSet<String> {
        let entries = fs::read_dir(self.shared.join("blocks")).into_iter().flatten().flatten();
        let names = entries.map(|entry| entry.file_name().to_string_lossy().into_owned());
        names.filter(|name| name.ends_with(end)).collect()
    }

    fn block(&self, name: &str) -> PathBuf {
        self.shared.join("blocks").join(name)
    }

    /// Returns the combination and seed of each run in the completed blocks.
    fn done(&self) -> BTreeSet<(u64, u64)> {
        let runs = |name: &String| {
            let number = |nth| name.split(['_', '-', '.']).nth(nth).and_then(|n| n.parse().ok());
            let [combination, from, until]: [u64; 3] = [0, 1, 2].map(|n| number(n).expect(name));
            (from..=until).map(move |seed| (combination, seed))
        };
        self.named(".jsonl").iter().flat_map(runs).collect()
    }

    /// Asserts that the results equal those of a single process and that no temporary files remain.
    /// Returns that process's exit code.
    fn assert_is_whole(&self, seeds: &str) -> i32 {
        let one = self.root.path().join("one");
        let sweep = ["sweep", arg(&self.file), "--seeds", seeds, "--out", arg(&one)];
        let output = winstorm(&sweep).args(FEW_CHARTS).finish();
        let (mut shared, one) = (contents(&self.shared), contents(&one));
        shared.retain(|name, _| !name.starts_with("blocks/"));
        assert!(one.len() > 5, "{output:?}");
        assert_same_files(&shared, &one);
        assert_eq!([self.named(".claim"), self.named(".part")], [BTreeSet::new(), BTreeSet::new()]);
        output.code.expect("a code")
    }
}

/// Returns the number of runs that a process reports having made.
fn made(output: &Finished) -> usize {
    let printed = &output.stderr;
    let numbers =
        printed.split("this process completed ").skip(1).filter_map(|rest| rest.split(' ').next());
    numbers.map(|number| number.parse::<usize>().expect("a number")).sum()
}

fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    let came = (0..300_000).any(|_| {
        std::thread::sleep(Duration::from_millis(1));
        holds()
    });
    assert!(came, "never: {what}");
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs a thousand runs; use --release")]
fn four_processes_that_are_killed_at_random_give_the_bytes_of_one() {
    let fixture = SweepFixture::new();
    let mut processes = Vec::from_iter((0..4).map(|_| fixture.start("1..1000")));
    let (mut kills, mut kept) = (0, BTreeSet::new());
    // Bound the loop by progress instead of time, so that a fast machine sees as many kills.
    while kept.len() < 900 {
        let rng = hash_bytes(&[kills]) as usize;
        wait_until("more runs", || fixture.done().len() > kept.len() + rng % 40);
        let victim = &mut processes[rng / 40 % 4];
        victim.kill().expect("killed");
        let dead = std::mem::replace(victim, fixture.start("1..1000"));
        let output = Finished::wait(dead).stderr;
        assert!(!output.contains("error") && !output.contains("warning"), "{output}");
        kills += 1;
        let done = fixture.done();
        assert!(done.is_superset(&kept), "what was done stays done");
        kept = done;
    }
    for mut process in processes {
        process.kill().expect("killed");
        process.wait().expect("it ends");
    }
    assert!(kills >= 5, "{kills} kills");
    let left = 1000 - fixture.done().len();
    assert_eq!(made(&fixture.share(0, "1..1000")), left, "no run is made again that was kept");
    assert_eq!(
        fixture.assert_is_whole("1..1000"),
        1,
        "some seeds fail, and the process ended with 0"
    );
    fixture.chart(1);
    assert_eq!(made(&fixture.share(0, "1..1000")), 0);
}

#[test]
fn processes_divide_the_work_and_one_of_them_merges() {
    let fixture = SweepFixture::new();
    let (count, seeds) = sized((300, "1..300"), (40, "1..40"));
    let processes = Vec::from_iter((0..4).map(|_| fixture.start(seeds)));
    let ended =
        Vec::from_iter(processes.into_iter().map(|process| Finished::wait(process).expect_code(0)));
    // The last blocks run twice, as does a block that completes between another process's check and
    // its claim.
    let runs: usize = ended.iter().map(made).sum();
    assert!((count..count + 100).contains(&runs), "{runs} runs");
    fixture.assert_is_whole(seeds);
    let output = fixture.share(0, seeds).stderr;
    assert_contains(&output, &["the results are written"]);
    let json = expect_code(0, &[&fixture.arguments(seeds)[..], &["--format", "json"]].concat());
    assert!(json.stdout.contains(&format!("\"runs\":{count}")), "{json:?}");
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs hundreds of runs; use --release")]
fn seeds_can_be_added_on_either_side_and_none_is_run_twice() {
    let fixture = SweepFixture::new();
    // Time series are kept for the first hundred seeds, and that set changes here.
    assert_eq!(made(&fixture.share(0, "91..130")), 40);
    assert_eq!(made(&fixture.share(0, "3..101")), 88);
    assert_eq!(made(&fixture.share(0, "50..60")), 0);
    fixture.assert_is_whole("3..130");
    let output = fixture.share(0, "141..143").stdout;
    assert_contains(&output, &["10 of 141 runs are missing"]);
    let rest = format!("--seeds 3..143 --share {}", arg(&fixture.shared));
    assert!(fixture.chart(1).stdout.contains(&rest));
    assert_eq!(made(&fixture.share(0, "3..143")), 10);
    fixture.assert_is_whole("3..143");
    let output = fixture.share(2, "18446744073709551615").stderr;
    assert_contains(&output, &["the limit of 10000000 runs"]);
}

#[test]
fn every_setting_has_its_blocks_and_the_file_may_have_another_name() {
    let fixture = SweepFixture::with_two_settings();
    // `all` includes a seed that fails.
    let (first, all) = sized(("1..4", "1..9"), ("2", "2..3"));
    let threads = [&fixture.arguments(first)[..], &["--jobs", "3"]].concat();
    assert_eq!(made(&expect_code(0, &threads)), sized(8, 2), "threads do not race each other");
    let copy = fixture.root.path().join("copy.toml");
    fs::copy(&fixture.file, &copy).expect("copied");
    let mut words = fixture.arguments(all);
    words[1] = arg(&copy);
    assert_eq!(made(&expect_code(0, &words)), sized(10, 2));
    // The stored input is named after the file of the worker that wrote the results.
    fs::remove_file(fixture.shared.join("inputs/copy.toml")).expect("removed");
    assert_eq!(made(&fixture.share(0, all)), 0);
    assert_eq!(fixture.assert_is_whole(all), 1);
    // The shared directory is read like any other, and `compare` writes nothing outside it.
    let chart =
        winstorm(&["compare", "shared"]).args(FEW_CHARTS).current_dir(&fixture.root).finish();
    chart.expect_code(1);
    assert!(!fixture.root.path().join("comparison").exists());
    let out = fixture.root.path().join("out");
    expect_code(
        1,
        &[&["compare", arg(&fixture.shared), "--out", arg(&out)][..], &FEW_CHARTS].concat(),
    );
    assert!(contents(&out) == contents(&fixture.root.path().join("one")));
}

#[test]
fn two_scenarios_are_refused_with_both_digests_also_if_they_start_together() {
    let digest = |fixture: &SweepFixture| {
        let head = fs::read(fixture.block("sweep.json")).expect("a head");
        let head: serde_json::Value = serde_json::from_slice(&head).expect("JSON");
        head["combinations"][0]["plan"].as_str().expect("a digest").to_string()
    };
    let (one, other) = (SweepFixture::new(), SweepFixture::new());
    fs::write(&other.file, TINY.replace("40s", "41s")).expect("written");
    let digests = [&one, &other].map(|fixture| (fixture.share(0, "1"), digest(fixture)).1);
    for round in 0..sized(8, 2) {
        let both = one.root.path().join(format!("both-{round}"));
        let started = [&one, &other].map(|fixture| {
            let mut words = fixture.arguments("1");
            words[5] = arg(&both);
            winstorm(&words).start()
        });
        let mut ended = started.map(Finished::wait);
        ended.sort_by_key(|output| output.code);
        assert_eq!(ended.each_ref().map(|output| output.code), [Some(0), Some(2)], "{ended:?}");
        assert!(digests.iter().all(|digest| ended[1].stderr.contains(digest)), "{ended:?}");
    }
    let before = contents(&one.shared);
    let set = [&one.arguments("1..2")[..], &["--set", "duration=41s"]].concat();
    assert!(expect_code(2, &set).stderr.contains(&digests[0]));
    assert!(contents(&one.shared) == before, "nothing was touched");
    // A block copied from the other sweep is rejected too.
    let block = other.named(".jsonl").pop_first().expect("a block");
    fs::copy(other.block(&block), one.block(&block)).expect("copied");
    assert!(one.chart(2).stderr.contains("does not belong to this sweep"));
}

#[test]
fn the_setting_that_differs_is_named() {
    let fixture = SweepFixture::new();
    let vary = |code, values| {
        expect_code(code, &[&fixture.arguments("1")[..], &["--vary", values]].concat()).stderr
    };
    vary(0, "duration=40s,41s,42s");
    for (values, why) in [
        ("duration=40s,41s,42s,43s", "does not have the setting `duration=43s`"),
        ("duration=40s,42s", "lacks the existing sweep's setting `duration=41s`"),
        ("duration=42s,41s,40s", "in a different order"),
    ] {
        let output = vary(2, values);
        assert!(output.contains(why), "{output}");
    }
}

#[test]
fn finished_results_are_not_replaced_by_a_share() {
    let fixture = SweepFixture::new();
    let mut words = fixture.arguments("1..3");
    words[4] = "--out";
    expect_code(0, &[&words[..], &["--exit-zero"]].concat());
    let before = contents(&fixture.shared);
    assert!(fixture.share(2, "4..5").stderr.contains("not created with `--share`"));
    assert!(contents(&fixture.shared) == before, "nothing was touched");
}

#[test]
fn a_stray_file_is_found_before_any_run_without_advice_to_empty_the_folder() {
    let fixture = SweepFixture::new();
    fixture.share(0, "1");
    let stray = fixture.shared.join("notes.txt");
    fs::write(&stray, "").expect("written");
    let before = contents(&fixture.shared);
    let worker = fixture.share(2, "1..3");
    assert!(contents(&fixture.shared) == before, "no run was made");
    for output in [worker.stderr, fixture.chart(2).stderr] {
        assert!(
            output.contains("move the file elsewhere") && !output.contains("empty"),
            "{output}"
        );
    }
    fs::remove_file(stray).expect("removed");
    assert_eq!(made(&fixture.share(0, "1..3")), 2);
}

#[test]
fn a_result_that_was_removed_is_written_again() {
    let fixture = SweepFixture::new();
    fixture.share(0, "1..2");
    fs::remove_file(fixture.shared.join("runs.csv")).expect("removed");
    assert_eq!(made(&fixture.share(0, "1..2")), 0);
    fixture.assert_is_whole("1..2");
}

#[test]
fn mistyped_seeds_can_be_removed_as_documented_even_if_they_started_the_sweep() {
    let fixture = SweepFixture::new();
    for (mistyped, wanted) in [("1..12", "1-12.wanted"), ("21..22", "21-22.wanted")] {
        fixture.share(0, mistyped);
        let is_meant = |name: &String| name.starts_with("1_1-1.") || name.starts_with("1_2-2.");
        let blocks = fixture.named(".jsonl").into_iter().filter(|name| !is_meant(name));
        for name in blocks.chain([wanted.to_string()]) {
            fs::remove_file(fixture.block(&name)).expect("removed");
        }
        assert_eq!(made(&fixture.share(0, "1..2")), 0);
        fixture.assert_is_whole("1..2");
    }
}

#[test]
fn another_version_is_refused() {
    let fixture = SweepFixture::new();
    fixture.share(0, "1");
    let head = read_file(fixture.block("sweep.json"));
    let ours = env!("CARGO_PKG_VERSION");
    fs::write(fixture.block("sweep.json"), head.replace(ours, "0.0.7")).expect("written");
    for output in [fixture.share(2, "1..2"), fixture.chart(2)] {
        assert!(
            output.stderr.contains(&format!("winstorm 0.0.7, but this is version {ours}")),
            "{output:?}"
        );
    }
    fs::write(fixture.block("sweep.json"), "{\"format\": 2}").expect("written");
    assert!(fixture.share(2, "1..2").stderr.contains("another version"));
    assert_eq!(fixture.done().len(), 1);
}

#[test]
fn leftovers_of_killed_processes_cause_no_stall_despite_clock_skew() {
    let fixture = SweepFixture::new();
    // Leftovers of processes killed while starting the sweep and while writing the first results.
    for left in [".blocks-0123/sweep.json", "charts/.lookup-count.svg.1.part", ".writer.1.lock"] {
        let path = fixture.shared.join(left);
        fs::create_dir_all(path.parent().expect("a folder")).expect("made");
        fs::write(path, "half").expect("written");
    }
    fixture.share(0, "1..2");
    // Leftovers of processes killed during blocks, on machines whose clocks are years ahead or
    // behind.
    let left = ["1_3-3.1.claim", "1_3-3.2.claim", "1_4-5.1.claim", "1_6-6.0123.part"];
    for (name, years) in left.into_iter().zip([200, 0, 200, 1]) {
        let time = std::time::UNIX_EPOCH + Duration::from_secs(years * 365 * 86_400);
        File::create(fixture.block(name)).and_then(|file| file.set_modified(time)).expect("made");
    }
    let ahead = std::time::UNIX_EPOCH + Duration::from_secs(200 * 365 * 86_400);
    for newest in [fixture.shared.join("summary.json"), fixture.block("merged.txt")] {
        let file = File::options().write(true).open(newest);
        file.and_then(|file| file.set_modified(ahead)).expect("set");
    }
    assert_eq!(made(&fixture.share(0, "1..7")), 5);
    fixture.assert_is_whole("1..7");
}

#[test]
fn a_damaged_block_is_missing_and_is_made_again() {
    let fixture = SweepFixture::new();
    fs::write(&fixture.file, TINY.split("[[fault]]").next().expect("a scenario")).expect("written");
    fixture.share(0, "1..3");
    let whole = contents(&fixture.shared);
    let block = fixture.block(&fixture.named(".jsonl").pop_first().expect("a block"));
    let rows = fs::read(&block).expect("rows");
    fs::write(&block, &rows[..rows.len() / 2]).expect("written");
    let output = fixture.chart(5);
    assert!(output.stderr.contains("is damaged"), "{output:?}");
    assert!(output.stdout.contains("1 of 3 runs is missing"), "{output:?}");
    assert_eq!(made(&fixture.share(0, "1..3")), 1);
    assert!(contents(&fixture.shared) == whole);
    fixture.chart(0);
}

#[test]
fn duplicate_runs_must_be_identical() {
    let fixture = SweepFixture::new();
    fixture.share(0, "1..2");
    let name = fixture.named(".jsonl").pop_first().expect("a block");
    let rows = read_file(fixture.block(&name));
    let add = |rows: String| {
        let name = format!("1_1-1.{:016x}.jsonl", hash_bytes(rows.as_bytes()));
        fs::write(fixture.block(&name), rows).expect("written");
    };
    add(rows.replace("\"events\":", "\"events\": "));
    fixture.share(0, "1..2");
    assert_eq!(fixture.named(".jsonl").len(), 3);
    fixture.assert_is_whole("1..2");
    add(rows.replace("\"events\":", "\"events\":1"));
    for output in [fixture.share(3, "1..2"), fixture.chart(3)] {
        assert!(output.stderr.contains("NOT DETERMINISTIC: seed 1 "), "{output:?}");
    }
}

#[test]
fn the_merging_process_is_awaited_and_replaced_if_killed() {
    let fixture = SweepFixture::new();
    fixture.share(0, "1..2");
    let turn = File::options().write(true).open(fixture.block("merging.lock")).expect("a lock");
    turn.lock().expect("locked");
    let before = fs::read(fixture.shared.join("runs.csv")).expect("a table");
    let mut waiting = [fixture.start("1..6"), fixture.start("1..6")];
    wait_until("all blocks", || fixture.done().len() == 6);
    std::thread::sleep(Duration::from_millis(500));
    assert!(waiting.iter_mut().all(|process| process.try_wait().expect("a process").is_none()));
    assert!(fs::read(fixture.shared.join("runs.csv")).expect("a table") == before);
    turn.unlock().expect("unlocked");
    let output = waiting.map(|process| Finished::wait(process).expect_code(0).stderr);
    assert_eq!(
        output.iter().filter(|stderr| stderr.contains("the results are written")).count(),
        1,
        "{output:?}"
    );
    let mut merging = fixture.start("1..9");
    wait_until("the merge", || {
        let is_writing = fixture.shared.join(".files.txt.1.part").exists();
        is_writing || merging.try_wait().expect("a process").is_some()
    });
    merging.kill().expect("killed");
    merging.wait().expect("it ends");
    assert_eq!(made(&fixture.share(0, "1..9")), 0);
    fixture.assert_is_whole("1..9");
}

#[test]
fn options_that_conflict_with_sharing_are_rejected() {
    let fixture = SweepFixture::new();
    let (shared, file) = (arg(&fixture.shared), arg(&fixture.file));
    for option in ["--shard=1/2", "--budget=1s", "--until-failure", "--out=x", "--exit-zero"] {
        let output = expect_code(2, &[&fixture.arguments("1")[..], &[option]].concat()).stderr;
        assert!(output.contains("cannot be used with") && !fixture.shared.exists(), "{output}");
    }
    fs::create_dir_all(fixture.shared.join("blocks")).expect("made");
    fs::write(fixture.block("thesis.txt"), "mine").expect("written");
    assert!(fixture.share(2, "1").stderr.contains("`blocks`, which winstorm did not write"));
    assert_eq!(contents(&fixture.shared).len(), 1, "nothing was written");
    fs::remove_dir_all(&fixture.shared).expect("removed");
    fixture.share(0, "1");
    for other in
        [&["run", file, "--out", shared][..], &["sweep", file, "--seeds=1", "--out", shared]]
    {
        assert!(expect_code(2, other).stderr.contains("started with `--share`"));
    }
}

#[cfg(unix)]
#[test]
fn sigterm_keeps_even_the_runs_of_the_block_under_way() {
    let fixture = SweepFixture::new();
    let process = fixture.start("1..1000000");
    wait_until("a block", || !fixture.done().is_empty());
    std::thread::sleep(Duration::from_millis(100));
    send_signal(&process, "TERM");
    let output = Finished::wait(process).expect_code(143);
    assert_eq!(made(&output), fixture.done().len());
    assert!(fixture.named(".claim").is_empty());
    assert!(fixture.chart(1).stdout.contains("of 1,000,000 runs are missing"));
}

/// Runs `script` as root in new namespaces, with the sweep command as `"$@"`.
#[cfg(target_os = "linux")]
fn in_namespaces(fixture: &SweepFixture, seeds: &str, script: &str) -> Child {
    let mut unshare = Command::new("unshare");
    unshare.args(["--map-root-user", "--mount", "--pid", "--fork"]).current_dir(&fixture.root);
    let shell = ["sh", "-c", script, "sh", PROGRAM];
    unshare.args(shell).args(fixture.arguments(seeds)).start()
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "needs `unshare` and the right to create namespaces"]
fn processes_that_all_have_the_id_1_do_not_get_in_each_others_way_needs_root() {
    let fixture = SweepFixture::new();
    let first = || in_namespaces(&fixture, "1..100", r#"test $$ = 1 && exec "$@""#);
    let processes = [first(), first(), first()];
    processes.into_iter().for_each(|process| drop(Finished::wait(process).expect_code(0)));
    fixture.assert_is_whole("1..100");
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "needs `unshare` and the right to create namespaces"]
fn a_folder_that_is_read_only_or_full_is_an_error_and_keeps_its_runs_needs_root() {
    let fixture = SweepFixture::new();
    fs::create_dir(&fixture.shared).expect("made");
    let read_only = r#"mount --bind shared shared && mount -o remount,bind,ro shared && "$@""#;
    let process = in_namespaces(&fixture, "1..200", read_only);
    assert!(Finished::wait(process).expect_code(4).stderr.contains("Read-only file system"));
    let full = r#"mount -t tmpfs -o size=64k none shared && { "$@"; code=$?; cp -r shared kept; exit $code; }"#;
    let output = Finished::wait(in_namespaces(&fixture, "1..200", full)).expect_code(4);
    assert!(output.stderr.contains("No space left"), "{output:?}");
    fs::rename(fixture.root.path().join("kept"), &fixture.shared)
        .expect("moved to where there is room");
    let kept = fixture.done().len();
    assert!(kept > 0 && fixture.named(".part").is_empty());
    let output = Finished::wait(in_namespaces(&fixture, "1..200", read_only)).expect_code(4);
    assert!(output.stderr.contains("Read-only file system"), "{output:?}");
    assert_eq!(made(&fixture.share(0, "1..200")), 200 - kept);
    fixture.assert_is_whole("1..200");
}

#[test]
fn a_comment_does_not_change_the_plan_digest() {
    for shipped in
        ["basics/two-hosts", "dhcp/server-dies", "cluster/failover", "browser/master-dies"]
    {
        let fixture = SweepFixture::new();
        let scenario = read_file(format!("scenarios/{shipped}.toml"));
        let plans = ["", "# Edited while the sweep runs.\n"].map(|comment| {
            fs::write(&fixture.file, format!("{comment}{scenario}")).expect("written");
            let plan = winstorm_scenario::load_sweep(&winstorm::plugins(), &fixture.file, &[], &[])
                .expect("a scenario");
            let options = winstorm_explore::SweepOptions {
                enough: None,
                scenario: "",
                overrides: &[],
                varied: &[],
                seeds: 1..=1,
                shard: None,
                threads: 1,
                stopped: &|| false,
            };
            winstorm_explore::begin_sweep(&plan, &options, &mut |_| ())
                .expect("a sweep")
                .combinations[0]
                .plan
        });
        assert_eq!(plans[0], plans[1], "{shipped}");
    }
}
