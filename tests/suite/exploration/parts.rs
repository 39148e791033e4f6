//! Tests sweeps and searches that `--shard` divides among independent processes. Even if these are
//! killed, repeated or far apart, `compare` must give the bytes of a single process.

use super::search_command::{BUG, SITES, Workspace};
use crate::support::assert_contains;
use crate::support::files::{assert_same_files, contents, read_file, temp_file};
use crate::support::program::{CommandExt, Finished, PROGRAM, send_signal, wait_for};
use std::fs;
use std::process::{Child, Command};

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

/// A scenario in which only the router can fail, so that a search has two jobs.
const ROUTER: &str = "title = 'a router'
duration = '1min'
subnet = { north = '10.1.0.0/24', south = '10.2.0.0/24' }
router.gate.on = ['north', 'south']
host.pc = { on = 'north', nbt = false }
";

const SWEEP: &str = "sweep tiny.toml --seeds 1..12";
const POINTS: &str = "search router.toml";

fn workspace() -> Workspace {
    let here = Workspace::new();
    here.write("tiny.toml", TINY);
    here.write("router.toml", ROUTER);
    here
}

/// Runs `command` as one process into `one`, and returns its exit code.
fn run_whole(here: &Workspace, command: &str) -> i32 {
    Finished::wait(here.start(&format!("{command} --out one"))).code.expect("an exit code")
}

/// Asserts that merging `parts` gives the exit `code` and the files of the folder `one`.
#[track_caller]
fn assert_merges(here: &Workspace, code: i32, parts: &str) {
    here.run(code, &format!("compare {parts} --out merged"));
    assert_same_files(&contents(&here.dir.join("one")), &contents(&here.dir.join("merged")));
}

/// Runs `command` as one process, and as three parts that are numbered from 0, each on a "computer"
/// of its own. Asserts that both give the exit `code` and the same files.
#[track_caller]
fn assert_divisible(code: i32, command: &str) {
    let here = workspace();
    assert_eq!(run_whole(&here, command), code);
    for part in 0..3 {
        let computer = workspace();
        computer.run(0, &format!("{command} --shard {part}/3 --out result"));
        fs::rename(computer.dir.join("result"), here.dir.join(format!("p{part}"))).expect("moved");
    }
    // Merging needs neither the scenario nor the files that it reads.
    for file in ["tiny.toml", "sites.toml", "office.toml", "hosts/pc.lmhosts"] {
        fs::remove_file(here.dir.join(file)).expect("removed");
    }
    assert_merges(&here, code, "p2 p0 p1 p0");
}

/// Runs the commands that `output` suggests for completing its parts, and returns their number. The
/// last one merges the parts, and must exit with `code`.
#[track_caller]
fn complete(here: &Workspace, code: i32, output: &Finished) -> usize {
    let lines = output.stdout.lines().map(str::trim);
    let is_wanted = |line: &&str| line.contains(" --shard ") || line.contains("winstorm compare ");
    let commands = Vec::from_iter(lines.filter(is_wanted));
    let (merge, parts) = commands.split_last().expect("a command");
    for part in parts {
        here.paste(0, part);
    }
    here.paste(code, merge);
    assert_same_files(&contents(&here.dir.join("one")), &contents(&here.dir.join("merged")));
    commands.len()
}

/// Starts `command`, and pauses it when its `journal` has some results.
#[cfg(unix)]
fn start_and_pause(here: &Workspace, command: &str, journal: &str) -> Child {
    let child = here.start(command);
    let lines =
        || fs::read(here.dir.join(journal)).unwrap_or_default().split(|&b| b == b'\n').count();
    wait_for("some results", || lines() > 3);
    send_signal(&child, "STOP");
    child
}

#[test]
fn the_parts_of_a_sweep_give_the_bytes_of_one_process() {
    assert_divisible(1, SWEEP);
}

#[test]
#[ignore = "slow"]
fn the_parts_of_a_search_with_findings_give_the_bytes_of_one_process() {
    assert_divisible(1, &format!("search office.toml {BUG}"));
}

#[test]
fn the_parts_of_a_search_give_the_bytes_of_one_process() {
    assert_divisible(0, "search office.toml");
}

#[test]
fn the_parts_of_a_search_agree_on_the_first_finding() {
    assert_divisible(1, &format!("search office.toml {BUG} --exhaustive --until-failure"));
}

#[test]
#[ignore = "slow"]
fn the_parts_of_a_search_for_pairs_give_the_bytes_of_one_process() {
    assert_divisible(1, &format!("search office.toml {BUG} --depth 2"));
    assert_divisible(0, "search sites.toml");
}

#[test]
fn a_scenario_that_already_fails_fails_the_merge_and_not_the_parts() {
    assert_divisible(1, "search sites.toml --set fault=[{at=\"5min\",crash=\"wins-a\"}]");
}

#[test]
fn there_may_be_more_parts_than_runs() {
    assert_divisible(0, "sweep office.toml --seeds 1..2");
    assert_divisible(0, POINTS);
}

#[test]
fn a_finished_part_is_neither_run_again_nor_replaced_by_another() {
    for (command, resumed) in
        [(SWEEP, "resuming after 6 of 6 "), (POINTS, "resuming after 1 of 1 ")]
    {
        let here = workspace();
        here.run(0, &format!("{command} --shard 2/2 --out part"));
        let before = contents(&here.dir.join("part"));
        assert_contains(
            &here.run(0, &format!("{command} --shard 2/2 --out part")).stderr,
            &[resumed],
        );
        let other = here.run(2, &format!("{command} --shard 1/2 --out part"));
        assert_contains(&other.stderr, &["contains part 2 of 2; give each part its own --out"]);
        assert_same_files(&before, &contents(&here.dir.join("part")));
    }
}

#[test]
fn missing_parts_are_named_with_their_commands() {
    for command in ["sweep office.toml --seeds 1..4", POINTS] {
        let here = workspace();
        run_whole(&here, command);
        here.run(0, &format!("{command} --shard 2/4 --out part-2"));
        // One task was killed before it had saved anything, and one while it wrote its files.
        for left in ["part-1/unfinished-1.jsonl", "part-3/inputs/hosts/.pc.lmhosts.1.part"] {
            fs::create_dir_all(here.dir.join(left).parent().expect("a folder")).expect("created");
            here.write(left, "{\"half");
        }
        let output = here.run(5, "compare part-1 part-2 part-3 part-4 --out merged");
        assert_contains(&output.stderr, &["missing or unfinished parts, of 4: 1,3-4"]);
        assert_contains(&output.stdout, &["--shard 3/4 --out part-3\n"]);
        assert_eq!(complete(&here, 0, &output), 4);
    }
}

#[test]
fn the_command_that_merges_again_keeps_all_files() {
    let here = workspace();
    here.run(0, "sweep office.toml --seeds 1..2 --shard 1/2 --out a");
    let output = here.run(5, "compare a --all-files --out merged");
    assert_contains(&output.stdout, &["compare a part-2 --all-files --out merged"]);
}

#[test]
fn parts_of_different_scenarios_options_or_versions_are_refused() {
    for (command, file) in [(SWEEP, "rows.jsonl"), (POINTS, "search-jobs.jsonl")] {
        let here = workspace();
        here.run(0, &format!("{command} --shard 1/2 --out a"));
        here.run(0, &format!("{command} --shard 2/2 --set duration=19min --out b"));
        let refusal = here.run(2, "compare a a b").stderr;
        assert_contains(&refusal, &["`b` does not belong with `a`", "different scenarios"]);

        here.run(0, &format!("{command} --shard 2/2 --out b"));
        let ours = env!("CARGO_PKG_VERSION");
        let file = format!("b/{file}");
        here.write(&file, &read_file(here.dir.join(&file)).replace(ours, "0.0.7"));
        assert_contains(&here.run(2, "compare a b").stderr, &["0.0.7", ours]);
        assert!(!here.dir.join("comparison").exists());
    }
    let here = workspace();
    here.run(0, &format!("{POINTS} --shard 1/2 --out a"));
    here.run(0, &format!("{POINTS} --shard 2/2 --until-failure --out b"));
    here.run(0, &format!("{SWEEP} --shard 2/2 --out c"));
    assert_contains(&here.run(2, "compare a b").stderr, &["different scenarios or options"]);
    assert_contains(&here.run(2, "compare a c").stderr, &["`c` is not a part of a search"]);

    // The baseline does not show this change, because it never looks the name up.
    here.run(0, "search office.toml --shard 1/2 --out a");
    here.write("hosts/pc.lmhosts", "10.1.0.8 PRINTER #PRE\n");
    here.run(0, "search office.toml --shard 2/2 --out b");
    assert_contains(&here.run(2, "compare a b").stderr, &["different scenarios"]);
}

#[test]
fn a_part_that_is_cut_short_and_a_job_with_two_results_are_reported() {
    let here = workspace();
    run_whole(&here, POINTS);
    for (part, out) in [(1, "a"), (2, "b"), (2, "again")] {
        here.run(0, &format!("{POINTS} --shard {part}/2 --out {out}"));
    }
    let jobs = read_file(here.dir.join("b/search-jobs.jsonl"));
    here.write("b/search-jobs.jsonl", &jobs[..jobs.len() - 9]);
    assert_contains(&here.run(2, "compare a b again").stderr, &["`b`", "cut short"]);
    let part = format!("{POINTS} --shard 2/2 --out b");
    assert_contains(&here.run(2, &part).stderr, &["`search-jobs.jsonl`", "delete that file"]);
    std::fs::remove_file(here.dir.join("b/search-jobs.jsonl")).unwrap();
    here.run(0, &part);
    assert_merges(&here, 0, "a b again");

    here.write("again/search-jobs.jsonl", &jobs.replace("\"jobs\":1", "\"jobs\":2"));
    assert_contains(&here.run(3, "compare a b again").stderr, &["NOT DETERMINISTIC: job 1 "]);
}

#[test]
fn options_that_cannot_be_divided_are_refused_with_the_reason() {
    let here = workspace();
    for (command, reason) in [
        ("sweep tiny.toml --budget 1s", "the speed of each computer"),
        ("search sites.toml --budget 1s", "the speed of each computer"),
        ("sweep tiny.toml --until-failure", "each part would end at another seed"),
    ] {
        assert_contains(&here.run(2, &format!("{command} --shard 1/2 --out a")).stderr, &[reason]);
    }
    for command in [SWEEP, POINTS] {
        assert_contains(&here.run(2, &format!("{command} --share a")).stderr, &["'--shard'"]);
    }
    assert!(!here.dir.join("a").exists());
}

#[cfg(unix)]
#[test]
fn merging_copies_no_file_from_outside_a_part() {
    let here = workspace();
    here.run(0, &format!("search office.toml {BUG} --shard 1/1 --out a"));
    let copy = here.dir.join("a/findings/hosts/pc.lmhosts");
    fs::remove_file(&copy).expect("removed");
    std::os::unix::fs::symlink(here.dir.join("sites.toml"), copy).expect("a link");
    assert_contains(&here.run(2, "compare a").stderr, &["is not a file in `a`"]);
}

#[cfg(unix)]
#[test]
#[ignore = "slow"]
fn a_killed_part_resumes_even_beside_an_orphan() {
    for command in ["sweep sites.toml --seeds 1..200", "search sites.toml --exhaustive"] {
        let here = workspace();
        let code = run_whole(&here, command);
        here.run(0, &format!("{command} --shard 1/2 --out a"));
        let part = format!("{command} --jobs 1 --shard 2/2 --out b");

        let killed = start_and_pause(&here, &part, "b/unfinished-1.jsonl");
        send_signal(&killed, "KILL");
        assert_eq!(Finished::wait(killed).code, None);
        let unfinished = here.run(if code == 1 { 1 } else { 5 }, "compare a b --out merged");
        assert_contains(&unfinished.stdout, &["--shard 2/2 --out b\n"]);
        let other = here.run(2, &format!("{command} --shard 1/2 --out b"));
        assert_contains(&other.stderr, &["finish it with", "--shard 2/2"]);

        // Two orphans outlive their successor, which sees the scenario under another path. One of
        // them is then told to stop, and the other finishes.
        let stopped = start_and_pause(&here, &part, "b/unfinished-2.jsonl");
        let orphan = start_and_pause(&here, &part, "b/unfinished-3.jsonl");
        here.write("hosts/sites.toml", SITES);
        let moved = here.run(0, &part.replace("sites.toml", "hosts/sites.toml"));
        assert_contains(&moved.stderr, &["resuming after"]);
        send_signal(&stopped, "TERM");
        send_signal(&stopped, "CONT");
        Finished::wait(stopped).expect_code(143);
        assert_merges(&here, code, "a b");
        send_signal(&orphan, "CONT");
        Finished::wait(orphan).expect_code(0);
        assert_merges(&here, code, "a b");
    }
}

#[test]
fn one_part_may_run_several_times_at_once() {
    for command in [SWEEP, POINTS] {
        let here = workspace();
        let code = run_whole(&here, command);
        let part = format!("{command} --shard 1/1 --out a");
        for process in [(); 3].map(|()| here.start(&part)) {
            Finished::wait(process).expect_code(0);
        }
        assert_merges(&here, code, "a");
    }
}

/// Runs `script` as root in new namespaces, with the program and the space-separated `arguments` as
/// `"$@"`.
#[cfg(target_os = "linux")]
fn in_namespaces(here: &Workspace, arguments: &str, script: &str) -> Child {
    let mut unshare = Command::new("unshare");
    unshare.args(["--map-root-user", "--mount", "--pid", "--fork"]).current_dir(&here.dir);
    unshare.args(["sh", "-c", script, "sh", PROGRAM]).args(arguments.split(' ')).start()
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "needs `unshare` and the right to create namespaces"]
fn processes_that_all_have_the_id_1_do_not_get_in_each_others_way_needs_root() {
    let here = workspace();
    let code = run_whole(&here, SWEEP);
    let part = format!("{SWEEP} --shard 1/1 --out a");
    for process in [(); 3].map(|()| in_namespaces(&here, &part, r#"test $$ = 1 && exec "$@""#)) {
        Finished::wait(process).expect_code(0);
    }
    assert_merges(&here, code, "a");
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "needs `unshare` and the right to create namespaces"]
fn a_folder_that_is_read_only_or_full_is_an_error_and_keeps_its_runs_needs_root() {
    for command in ["sweep tiny.toml --seeds 1..200", "search sites.toml"] {
        let here = workspace();
        let code = run_whole(&here, command);
        let part = format!("{command} --shard 1/1 --out a");
        fs::create_dir(here.dir.join("a")).expect("created");
        let read_only = r#"mount --bind a a && mount -o remount,bind,ro a && "$@""#;
        let output = Finished::wait(in_namespaces(&here, &part, read_only)).expect_code(4);
        assert_contains(&output.stderr, &["Read-only file system"]);
        let full =
            r#"mount -t tmpfs -o size=32k none a && { "$@"; code=$?; cp -r a kept; exit $code; }"#;
        let output = Finished::wait(in_namespaces(&here, &part, full)).expect_code(4);
        assert_contains(&output.stderr, &["No space left"]);
        fs::rename(here.dir.join("kept"), here.dir.join("a"))
            .expect("moved to where there is room");
        assert_contains(&here.run(0, &part).stderr, &["resuming after"]);
        assert_merges(&here, code, "a");
    }
}

#[test]
fn a_comment_does_not_change_the_plan_digest() {
    for shipped in
        ["basics/two-hosts", "dhcp/server-dies", "cluster/failover", "browser/master-dies"]
    {
        let (_folder, file) = temp_file("net.toml", "");
        let scenario = read_file(format!("scenarios/{shipped}.toml"));
        let plans = ["", "# Edited while the sweep runs.\n"].map(|comment| {
            fs::write(&file, format!("{comment}{scenario}")).expect("written");
            let plan = winstorm_scenario::load_sweep(&winstorm::plugins(), &file, &[], &[])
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
