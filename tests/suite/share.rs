//! Tests sweeps shared between independent processes. Even if processes are killed, start late or
//! request other seeds, the directory must end up byte-identical to a single process's result.
//! Foreign contents must be rejected.

use crate::sweep::{contents, expect_code, folder, stderr, stdout, text, winstorm};
use std::collections::BTreeSet;
use std::fs;
use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;
use winstorm_base::hash_bytes;

/// A scenario that fails for some seeds, and is so small that a thousand unoptimized runs take
/// seconds.
const TINY: &str = r#"title = "a short outage"
duration = "40s"
subnet.office = "10.0.0.0/24"
host.files = { on = "office", nbt = { node_type = "B" } }
host.desk = { on = "office", nbt = { node_type = "B" } }
workload.work.lookups = { hosts = "desk", names = ["files"], every = "10s", from = "10s" }
[[fault]]
between = "15s..39s"
crash = "files"
[[expect]]
always = "the desk finds the file server at once"
lookup_time = { at_most = "1s" }
"#;
/// Limits the charts, because drawing them takes longer than all the runs.
const FEW_CHARTS: [&str; 2] = ["--measure", "lookup.count"];

/// A scenario and a directory for its sweeps.
struct SweepFixture {
    root: tempfile::TempDir,
    file: PathBuf,
    shared: PathBuf,
}

impl SweepFixture {
    fn new() -> SweepFixture {
        let place = SweepFixture::with_two_settings();
        fs::write(&place.file, TINY).expect("written");
        place
    }

    fn with_two_settings() -> SweepFixture {
        let (root, file) = folder();
        SweepFixture { shared: root.path().join("shared"), root, file }
    }

    fn arguments<'a>(&'a self, seeds: &'a str) -> Vec<&'a str> {
        let sweep = ["sweep", text(&self.file), "--seeds", seeds, "--share", text(&self.shared)];
        [&sweep[..], &FEW_CHARTS].concat()
    }

    fn share(&self, code: i32, seeds: &str) -> Output {
        expect_code(code, &self.arguments(seeds))
    }

    fn start(&self, seeds: &str) -> Child {
        start(winstorm(&self.arguments(seeds)).args(["--jobs", "1"]))
    }

    fn chart(&self, code: i32) -> Output {
        expect_code(code, &[&["chart", text(&self.shared)][..], &FEW_CHARTS].concat())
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
        let sweep = ["sweep", text(&self.file), "--seeds", seeds, "--out", text(&one)];
        let output = winstorm(&sweep).args(FEW_CHARTS).output().expect("it starts");
        let (mut shared, one) = (contents(&self.shared), contents(&one));
        shared.retain(|(name, _)| !name.starts_with("blocks/"));
        assert!(one.len() > 5, "{output:?}");
        let names = |files: &[(String, Vec<u8>)]| Vec::from_iter(files.iter().map(|f| f.0.clone()));
        assert_eq!(names(&shared), names(&one));
        one.iter().zip(&shared).for_each(|(a, b)| assert!(a == b, "{} differs", a.0));
        assert_eq!([self.named(".claim"), self.named(".part")], [BTreeSet::new(), BTreeSet::new()]);
        output.status.code().expect("a code")
    }
}

fn start(command: &mut Command) -> Child {
    command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().expect("the program starts")
}

fn ends_with(code: i32, child: Child) -> Output {
    let output = child.wait_with_output().expect("it ends");
    assert_eq!(output.status.code(), Some(code), "{}", stderr(&output));
    output
}

/// Returns the number of runs that a process reports having made.
fn made(output: &Output) -> usize {
    let said = stderr(output);
    let numbers = said.split("this process made ").skip(1).filter_map(|it| it.split(' ').next());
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
#[cfg_attr(debug_assertions, ignore = "slow without optimization; run with --release")]
fn four_processes_that_are_killed_at_random_give_the_bytes_of_one() {
    let place = SweepFixture::new();
    let mut processes = Vec::from_iter((0..4).map(|_| place.start("1..1000")));
    let (mut kills, mut kept) = (0, BTreeSet::new());
    // Bound the loop by progress instead of time, so that a fast machine sees as many kills.
    while kept.len() < 900 {
        let rng = hash_bytes(&[kills]) as usize;
        wait_until("more runs", || place.done().len() > kept.len() + rng % 40);
        let victim = &mut processes[rng / 40 % 4];
        victim.kill().expect("killed");
        let dead = std::mem::replace(victim, place.start("1..1000"));
        let said = stderr(&dead.wait_with_output().expect("it ends"));
        assert!(!said.contains("error") && !said.contains("warning"), "{said}");
        kills += 1;
        let done = place.done();
        assert!(done.is_superset(&kept), "what was done stays done");
        kept = done;
    }
    for mut process in processes {
        process.kill().expect("killed");
        process.wait().expect("it ends");
    }
    assert!(kills >= 5, "{kills} kills");
    let left = 1000 - place.done().len();
    assert_eq!(made(&place.share(0, "1..1000")), left, "no run is made again that was kept");
    assert_eq!(
        place.assert_is_whole("1..1000"),
        1,
        "some seeds fail, and the process ended with 0"
    );
    place.chart(1);
    assert_eq!(made(&place.share(0, "1..1000")), 0);
}

#[test]
fn processes_divide_the_work_and_one_of_them_merges() {
    let place = SweepFixture::new();
    let processes = Vec::from_iter((0..4).map(|_| place.start("1..300")));
    let ended = Vec::from_iter(processes.into_iter().map(|process| ends_with(0, process)));
    // The last blocks run twice, as does a block that completes between another process's check and
    // its claim.
    let runs: usize = ended.iter().map(made).sum();
    assert!((300..400).contains(&runs), "{runs} runs");
    place.assert_is_whole("1..300");
    let said = stderr(&place.share(0, "1..300"));
    assert!(said.contains("the results are written"), "{said}");
    let json = expect_code(0, &[&place.arguments("1..300")[..], &["--format", "json"]].concat());
    assert!(stdout(&json).contains("\"runs\":300"), "{json:?}");
}

#[test]
#[cfg_attr(debug_assertions, ignore = "slow without optimization; run with --release")]
fn seeds_can_be_added_on_either_side_and_none_is_run_twice() {
    let place = SweepFixture::new();
    // Time series are kept for the first hundred seeds, and that set changes here.
    assert_eq!(made(&place.share(0, "91..130")), 40);
    assert_eq!(made(&place.share(0, "3..101")), 88);
    assert_eq!(made(&place.share(0, "50..60")), 0);
    place.assert_is_whole("3..130");
    let said = stdout(&place.share(0, "141..143"));
    assert!(said.contains("10 of 141 runs are missing"), "{said}");
    let rest = format!("--seeds 3..143 --share {}", text(&place.shared));
    assert!(stdout(&place.chart(1)).contains(&rest));
    assert_eq!(made(&place.share(0, "3..143")), 10);
    place.assert_is_whole("3..143");
    let said = stderr(&place.share(2, "18446744073709551615"));
    assert!(said.contains("more than 10000000 runs"), "{said}");
}

#[test]
#[cfg_attr(debug_assertions, ignore = "slow without optimization; run with --release")]
fn every_setting_has_its_blocks_and_the_file_may_have_another_name() {
    let place = SweepFixture::with_two_settings();
    let threads = [&place.arguments("1..4")[..], &["--jobs", "3"]].concat();
    assert_eq!(made(&expect_code(0, &threads)), 8, "threads do not race each other");
    let copy = place.root.path().join("copy.toml");
    fs::copy(&place.file, &copy).expect("copied");
    let mut words = place.arguments("1..9");
    words[1] = text(&copy);
    assert_eq!(made(&expect_code(0, &words)), 10);
    assert_eq!(place.assert_is_whole("1..9"), 1);
    // The shared directory is read like any other, and `chart` writes nothing outside it.
    let chart = winstorm(&["chart", "shared"]).args(FEW_CHARTS).current_dir(&place.root).output();
    assert_eq!(chart.expect("it starts").status.code(), Some(1));
    assert!(!place.root.path().join("comparison").exists());
    let out = place.root.path().join("out");
    expect_code(
        1,
        &[&["chart", text(&place.shared), "--out", text(&out)][..], &FEW_CHARTS].concat(),
    );
    assert!(contents(&out) == contents(&place.root.path().join("one")));
}

#[test]
fn two_scenarios_are_refused_with_both_digests_also_if_they_start_together() {
    let digest = |place: &SweepFixture| {
        let head = fs::read(place.block("sweep.json")).expect("a head");
        let head: serde_json::Value = serde_json::from_slice(&head).expect("JSON");
        head["combinations"][0]["plan"].as_str().expect("a digest").to_string()
    };
    let (one, other) = (SweepFixture::new(), SweepFixture::new());
    fs::write(&other.file, TINY.replace("40s", "41s")).expect("written");
    let digests = [&one, &other].map(|place| (place.share(0, "1"), digest(place)).1);
    for round in 0..8 {
        let both = one.root.path().join(format!("both-{round}"));
        let started = [&one, &other].map(|place| {
            let mut words = place.arguments("1");
            words[5] = text(&both);
            start(&mut winstorm(&words))
        });
        let mut ended = started.map(|child| child.wait_with_output().expect("it ends"));
        ended.sort_by_key(|output| output.status.code());
        assert_eq!(ended.each_ref().map(|it| it.status.code()), [Some(0), Some(2)], "{ended:?}");
        assert!(digests.iter().all(|digest| stderr(&ended[1]).contains(digest)), "{ended:?}");
    }
    let before = contents(&one.shared);
    let set = [&one.arguments("1..2")[..], &["--set", "duration=41s"]].concat();
    assert!(stderr(&expect_code(2, &set)).contains(&digests[0]));
    assert!(contents(&one.shared) == before, "nothing was touched");
    // A block copied from the other sweep is rejected too.
    let block = other.named(".jsonl").pop_first().expect("a block");
    fs::copy(other.block(&block), one.block(&block)).expect("copied");
    assert!(stderr(&one.chart(2)).contains("is no block of this sweep"));
}

#[test]
fn the_setting_that_differs_is_named() {
    let place = SweepFixture::new();
    let vary = |code, values| {
        stderr(&expect_code(code, &[&place.arguments("1")[..], &["--vary", values]].concat()))
    };
    vary(0, "duration=40s,41s,42s");
    for (values, why) in [
        ("duration=40s,41s,42s,43s", "it has no setting `duration=43s`"),
        ("duration=40s,42s", "this one lacks its setting `duration=41s`"),
        ("duration=42s,41s,40s", "in another order"),
    ] {
        let said = vary(2, values);
        assert!(said.contains(why), "{said}");
    }
}

#[test]
fn finished_results_are_not_replaced_by_a_share() {
    let place = SweepFixture::new();
    let mut words = place.arguments("1..3");
    words[4] = "--out";
    expect_code(0, &[&words[..], &["--exit-zero"]].concat());
    let before = contents(&place.shared);
    assert!(stderr(&place.share(2, "4..5")).contains("not made with `--share`"));
    assert!(contents(&place.shared) == before, "nothing was touched");
}

#[test]
fn a_stray_file_is_found_before_any_run_without_advice_to_empty_the_folder() {
    let place = SweepFixture::new();
    place.share(0, "1");
    let stray = place.shared.join(".DS_Store");
    fs::write(&stray, "").expect("written");
    let before = contents(&place.shared);
    let worker = place.share(2, "1..3");
    assert!(contents(&place.shared) == before, "no run was made");
    for said in [stderr(&worker), stderr(&place.chart(2))] {
        assert!(said.contains("move that away") && !said.contains("empty"), "{said}");
    }
    fs::remove_file(stray).expect("removed");
    assert_eq!(made(&place.share(0, "1..3")), 2);
}

#[test]
fn a_result_that_was_removed_is_written_again() {
    let place = SweepFixture::new();
    place.share(0, "1..2");
    fs::remove_file(place.shared.join("measures.parquet")).expect("removed");
    assert_eq!(made(&place.share(0, "1..2")), 0);
    place.assert_is_whole("1..2");
}

#[test]
fn mistyped_seeds_are_taken_back_as_the_page_says_even_if_they_began_the_sweep() {
    let place = SweepFixture::new();
    for (mistyped, wanted) in [("1..12", "1-12.wanted"), ("21..22", "21-22.wanted")] {
        place.share(0, mistyped);
        let is_meant = |name: &String| name.starts_with("1_1-1.") || name.starts_with("1_2-2.");
        let blocks = place.named(".jsonl").into_iter().filter(|name| !is_meant(name));
        for name in blocks.chain([wanted.to_string()]) {
            fs::remove_file(place.block(&name)).expect("removed");
        }
        assert_eq!(made(&place.share(0, "1..2")), 0);
        place.assert_is_whole("1..2");
    }
}

#[test]
fn another_version_is_refused() {
    let place = SweepFixture::new();
    place.share(0, "1");
    let head = fs::read_to_string(place.block("sweep.json")).expect("a head");
    let ours = env!("CARGO_PKG_VERSION");
    fs::write(place.block("sweep.json"), head.replace(ours, "0.0.7")).expect("written");
    for output in [place.share(2, "1..2"), place.chart(2)] {
        assert!(
            stderr(&output).contains(&format!("winstorm 0.0.7, and this is {ours}")),
            "{output:?}"
        );
    }
    fs::write(place.block("sweep.json"), "{\"format\": 2}").expect("written");
    assert!(stderr(&place.share(2, "1..2")).contains("another version"));
    assert_eq!(place.done().len(), 1);
}

#[test]
fn leftovers_of_killed_processes_cause_no_stall_despite_clock_skew() {
    let place = SweepFixture::new();
    // Leftovers of processes killed while starting the sweep and while writing the first results.
    for left in [".blocks-0123/sweep.json", "charts/.lookup-count.svg.1.part", ".writer.1.lock"] {
        let path = place.shared.join(left);
        fs::create_dir_all(path.parent().expect("a folder")).expect("made");
        fs::write(path, "half").expect("written");
    }
    place.share(0, "1..2");
    // Leftovers of processes killed during blocks, on machines whose clocks are years ahead or
    // behind.
    let left = ["1_3-3.1.claim", "1_3-3.2.claim", "1_4-5.1.claim", "1_6-6.0123.part"];
    for (name, years) in left.into_iter().zip([200, 0, 200, 1]) {
        let time = std::time::UNIX_EPOCH + Duration::from_secs(years * 365 * 86_400);
        File::create(place.block(name)).and_then(|file| file.set_modified(time)).expect("made");
    }
    let ahead = std::time::UNIX_EPOCH + Duration::from_secs(200 * 365 * 86_400);
    for newest in [place.shared.join("summary.json"), place.block("merged.txt")] {
        let file = File::options().write(true).open(newest);
        file.and_then(|file| file.set_modified(ahead)).expect("set");
    }
    assert_eq!(made(&place.share(0, "1..7")), 5);
    place.assert_is_whole("1..7");
}

#[test]
fn a_damaged_block_is_missing_and_is_made_again() {
    let place = SweepFixture::new();
    fs::write(&place.file, TINY.split("[[fault]]").next().expect("a scenario")).expect("written");
    place.share(0, "1..3");
    let whole = contents(&place.shared);
    let block = place.block(&place.named(".jsonl").pop_first().expect("a block"));
    let rows = fs::read(&block).expect("rows");
    fs::write(&block, &rows[..rows.len() / 2]).expect("written");
    let output = place.chart(5);
    assert!(stderr(&output).contains("is damaged"), "{output:?}");
    assert!(stdout(&output).contains("1 of 3 runs is missing"), "{output:?}");
    assert_eq!(made(&place.share(0, "1..3")), 1);
    assert!(contents(&place.shared) == whole);
    place.chart(0);
}

#[test]
fn a_run_that_is_there_twice_must_be_the_same() {
    let place = SweepFixture::new();
    place.share(0, "1..2");
    let name = place.named(".jsonl").pop_first().expect("a block");
    let rows = fs::read_to_string(place.block(&name)).expect("rows");
    let add = |rows: String| {
        let name = format!("1_1-1.{:016x}.jsonl", hash_bytes(rows.as_bytes()));
        fs::write(place.block(&name), rows).expect("written");
    };
    add(rows.replace("\"events\":", "\"events\": "));
    place.share(0, "1..2");
    assert_eq!(place.named(".jsonl").len(), 3);
    place.assert_is_whole("1..2");
    add(rows.replace("\"events\":", "\"events\":1"));
    for output in [place.share(3, "1..2"), place.chart(3)] {
        assert!(stderr(&output).contains("NOT DETERMINISTIC: seed 1 "), "{output:?}");
    }
}

#[test]
fn the_merging_process_is_awaited_and_replaced_if_killed() {
    let place = SweepFixture::new();
    place.share(0, "1..2");
    let turn = File::options().write(true).open(place.block("merging.lock")).expect("a lock");
    turn.lock().expect("locked");
    let before = fs::read(place.shared.join("runs.csv")).expect("a table");
    let mut waiting = [place.start("1..6"), place.start("1..6")];
    wait_until("all blocks", || place.done().len() == 6);
    std::thread::sleep(Duration::from_millis(500));
    assert!(waiting.iter_mut().all(|it| it.try_wait().expect("a process").is_none()));
    assert!(fs::read(place.shared.join("runs.csv")).expect("a table") == before);
    turn.unlock().expect("unlocked");
    let said = waiting.map(|process| stderr(&ends_with(0, process)));
    assert_eq!(
        said.iter().filter(|it| it.contains("the results are written")).count(),
        1,
        "{said:?}"
    );
    let mut merging = place.start("1..9");
    wait_until("the merge", || {
        let is_writing = place.shared.join(".files.txt.1.part").exists();
        is_writing || merging.try_wait().expect("a process").is_some()
    });
    merging.kill().expect("killed");
    merging.wait().expect("it ends");
    assert_eq!(made(&place.share(0, "1..9")), 0);
    place.assert_is_whole("1..9");
}

#[test]
fn what_does_not_go_with_sharing_is_refused() {
    let place = SweepFixture::new();
    let (shared, file) = (text(&place.shared), text(&place.file));
    for option in ["--shard=1/2", "--budget=1s", "--until-failure", "--out=x", "--exit-zero"] {
        let said = stderr(&expect_code(2, &[&place.arguments("1")[..], &[option]].concat()));
        assert!(said.contains("cannot be used with") && !place.shared.exists(), "{said}");
    }
    fs::create_dir_all(place.shared.join("blocks")).expect("made");
    fs::write(place.block("thesis.txt"), "mine").expect("written");
    assert!(stderr(&place.share(2, "1")).contains("`blocks`, which winstorm did not write"));
    assert_eq!(contents(&place.shared).len(), 1, "nothing came into it");
    fs::remove_dir_all(&place.shared).expect("removed");
    place.share(0, "1");
    for other in
        [&["run", file, "--out", shared][..], &["sweep", file, "--seeds=1", "--out", shared]]
    {
        assert!(stderr(&expect_code(2, other)).contains("begun with `--share`"));
    }
}

#[cfg(unix)]
#[test]
fn sigterm_keeps_even_the_runs_of_the_block_under_way() {
    let place = SweepFixture::new();
    let process = place.start("1..1000000");
    wait_until("a block", || !place.done().is_empty());
    std::thread::sleep(Duration::from_millis(100));
    let id = process.id().to_string();
    assert!(Command::new("kill").args(["-TERM", &id]).status().expect("kill").success());
    let output = ends_with(143, process);
    assert_eq!(made(&output), place.done().len());
    assert!(place.named(".claim").is_empty());
    assert!(stdout(&place.chart(1)).contains("of 1,000,000 runs are missing"));
}

/// Runs `script` as root in new namespaces, with the sweep command as `"$@"`.
#[cfg(target_os = "linux")]
fn in_namespaces(place: &SweepFixture, seeds: &str, script: &str) -> Child {
    let mut unshare = Command::new("unshare");
    unshare.args(["--map-root-user", "--mount", "--pid", "--fork"]).current_dir(&place.root);
    let shell = ["sh", "-c", script, "sh", env!("CARGO_BIN_EXE_winstorm")];
    start(unshare.args(shell).args(place.arguments(seeds)))
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "needs `unshare` and the right to create namespaces"]
fn processes_that_all_have_the_id_1_do_not_get_in_each_others_way_needs_root() {
    let place = SweepFixture::new();
    let first = || in_namespaces(&place, "1..100", r#"test $$ = 1 && exec "$@""#);
    let processes = [first(), first(), first()];
    processes.into_iter().for_each(|process| drop(ends_with(0, process)));
    place.assert_is_whole("1..100");
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "needs `unshare` and the right to create namespaces"]
fn a_folder_that_is_read_only_or_full_is_a_fault_and_keeps_what_it_has_needs_root() {
    let place = SweepFixture::new();
    fs::create_dir(&place.shared).expect("made");
    let read_only = r#"mount --bind shared shared && mount -o remount,bind,ro shared && "$@""#;
    let process = in_namespaces(&place, "1..200", read_only);
    assert!(stderr(&ends_with(4, process)).contains("Read-only file system"));
    let full = r#"mount -t tmpfs -o size=64k none shared && { "$@"; code=$?; cp -r shared kept; exit $code; }"#;
    let output = ends_with(4, in_namespaces(&place, "1..200", full));
    assert!(stderr(&output).contains("No space left"), "{output:?}");
    fs::rename(place.root.path().join("kept"), &place.shared)
        .expect("moved to where there is room");
    let kept = place.done().len();
    assert!(kept > 0 && place.named(".part").is_empty());
    let output = ends_with(4, in_namespaces(&place, "1..200", read_only));
    assert!(stderr(&output).contains("Read-only file system"), "{output:?}");
    assert_eq!(made(&place.share(0, "1..200")), 200 - kept);
    place.assert_is_whole("1..200");
}

#[test]
fn a_comment_is_no_other_scenario() {
    for shipped in
        ["basics/two-hosts", "dhcp/server-dies", "cluster/failover", "browser/master-dies"]
    {
        let place = SweepFixture::new();
        let scenario =
            fs::read_to_string(format!("scenarios/{shipped}.toml")).expect("it is shipped");
        let plans = ["", "# Edited while the sweep runs.\n"].map(|comment| {
            fs::write(&place.file, format!("{comment}{scenario}")).expect("written");
            let plan = winstorm_scenario::load_sweep(&winstorm::plugins(), &place.file, &[], &[])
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
            winstorm_explore::begin_sweep(&plan, &options).expect("a sweep").combinations[0].plan
        });
        assert_eq!(plans[0], plans[1], "{shipped}");
    }
}
