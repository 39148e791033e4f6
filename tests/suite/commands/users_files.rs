//! No command loses a user's file or another scenario's results, or passes on more than a run needs.

use super::earlier_builds::stored_by;
use crate::support::assert_contains;
use crate::support::files::{assert_same_files, contents};
use crate::support::program::until_run_is_kept;
use crate::support::workspace::Workspace;

/// Returns a folder with `office.toml`, which fails with seed 2, and `calm.toml`, which passes.
pub(super) fn scenarios() -> Workspace {
    let (stored, here) = (stored_by("0.3.0"), Workspace::with(&[]));
    for name in ["office.toml", "calm.toml"] {
        here.write(name, &stored.read(name));
    }
    here
}

/// Returns the [`scenarios`] after a long run into the folder `out`, which `signals` must end with SIGTERM.
/// They are sent once its capture has packets, and `$!` is its process.
pub(super) fn after_interrupted_run(signals: &str) -> Workspace {
    let script = format!(
        "winstorm run calm.toml --set duration=900d --pcap --out out & \
         until find out -name '.*.part' -size +8 | grep -q . || ! kill -0 $!; do sleep 0.01; done; \
         {signals}; wait $!"
    );
    let (here, _) = until_run_is_kept(|| {
        let here = scenarios();
        let finished = here.shell(143, &script);
        (here, finished)
    });
    here
}

/// The commands that write a single file, with their exit codes. `FILE` stands for its path.
const SINGLE_FILES: [(i32, &str); 5] = [
    (0, "winstorm shrink office.toml --seed 2 --budget 1s --out FILE"),
    (0, "winstorm shrink office.toml --seed 2 --budget 1s --log FILE"),
    (1, "winstorm run office.toml --seed 2 --junit FILE"),
    (0, "winstorm import lmhosts --out FILE"),
    (0, "winstorm new failover --out FILE"),
];

#[test]
fn a_single_file_replaces_no_foreign_file_link_or_input() {
    let here = scenarios();
    here.write("lmhosts", "10.1.0.9 FILES\n");
    here.write("other.xml", "<testsuites name=\"pytest\"></testsuites>");
    here.shell(0, "touch empty; ln -s empty link; ln -s absent dangling; mkdir folder");
    let before = here.shell(0, "ls -lR; cat *.toml *.xml").stdout;
    for (_, command) in SINGLE_FILES {
        for file in ["calm.toml", "office.toml", "other.xml", "link", "dangling", "folder"] {
            assert_contains(&here.shell(2, &command.replace("FILE", file)).stderr, &[file]);
        }
    }
    here.shell(2, "winstorm import lmhosts --force --out link");
    here.shell(2, "winstorm shrink office.toml --seed 2 --force --out office.toml");
    assert_eq!(here.shell(0, "ls -lR; cat *.toml *.xml").stdout, before);
}

#[test]
fn an_earlier_result_is_replaced_until_it_is_edited() {
    let here = scenarios();
    let pages = (0, "winstorm manpages man");
    for (code, command) in SINGLE_FILES.into_iter().take(3).chain([pages]) {
        let file = if command == pages.1 { "man/winstorm-run.1" } else { "result" };
        let command = command.replace("FILE", file);
        here.shell(code, &command);
        here.shell(code, &command);
        let edited = here.read(file).replacen('\n', "\n\n", 1);
        here.write(file, &edited);
        assert_contains(&here.shell(2, &command).stderr, &["has been edited"]);
        assert_eq!(here.read(file), edited);
        if command.contains("shrink") {
            here.shell(0, &format!("{command} --force"));
            assert_ne!(here.read(file), edited);
        }
        std::fs::remove_file(here.path(file)).unwrap();
    }

    here.shell(0, "winstorm new failover");
    here.edit("winstorm.schema.json", "\"title\": \"", "\"mine\": 1, \"title\": \"");
    assert_contains(&here.shell(0, "winstorm new storm").stdout, &["was kept"]);
    assert_contains(&here.read("winstorm.schema.json"), &["\"mine\""]);
}

#[test]
fn a_full_disk_leaves_what_was_there() {
    let here = scenarios();
    here.write("lmhosts", "10.1.0.9 FILES\n");
    for (code, command) in [
        (0, "winstorm import lmhosts --force --out imported.toml"),
        (1, "winstorm run office.toml --seed 2 --junit junit.xml"),
        (0, "winstorm shrink office.toml --seed 2 --budget 1s --out small.toml"),
        (0, "winstorm shrink office.toml --seed 2 --budget 1s --log log.txt"),
        (0, "winstorm manpages man"),
        (0, "winstorm run calm.toml --pcap --out run"),
        (1, "winstorm run calm.toml office.toml --seed 2 --out suite"),
        (0, "winstorm compare run --out again"),
    ] {
        here.shell(code, command);
        let before = contents(&here.path(""));
        let printed = here.shell(4, &format!("trap '' XFSZ; ulimit -f 0; {command}"));
        assert_contains(&printed.stderr, &["cannot write"]);
        assert_same_files(&before, &contents(&here.path("")));
    }
}

#[test]
fn an_edited_file_keeps_its_folder_from_being_replaced() {
    let here = scenarios();
    here.shell(0, "winstorm new retire");
    for (command, file) in [
        ("retire retire.toml --runs 1", "out/retire-fix/checklist.md"),
        ("retire retire.toml --runs 1", "out/retire-fix/fixed.toml"),
        ("survive calm.toml --weigh none", "out/calm-survive/rows/1.toml"),
        ("sweep calm.toml --seeds 1..2", "out/calm/runs.csv"),
        ("run calm.toml --out run", "run/inputs/calm.toml"),
    ] {
        let written = format!("winstorm {command}; [ $? != 2 ]");
        here.shell(0, &written);
        here.shell(0, &written);
        let original = here.read(file);
        here.write(file, &format!("{original}# mine\n"));
        let before = contents(&here.path(""));
        assert_contains(
            &here.shell(2, &format!("winstorm {command}")).stderr,
            &["has been edited"],
        );
        assert_same_files(&before, &contents(&here.path("")));
        here.write(file, &original);
    }
}

#[test]
fn a_default_folder_keeps_the_results_of_another_scenario() {
    let here = scenarios();
    for site in ["a", "b"] {
        here.write(&format!("{site}/all/net.toml"), &here.read("calm.toml"));
    }
    for (command, folder) in [
        ("sweep SITE/all/net.toml --seeds 1..2", "out/net"),
        ("sweep SITE/all --seeds 1..2", "out/all"),
        ("survive SITE/all/net.toml --weigh none", "out/net-survive"),
        ("run SITE/all/net.toml --out SITE/run && winstorm compare SITE/run", "comparison"),
    ] {
        let run =
            |site| here.shell(0, &format!("winstorm {}", command.replace("SITE", site))).stderr;
        run("a");
        let first = contents(&here.path(folder));
        for _ in 0..2 {
            assert_contains(&run("b"), &[&format!("so these go to {folder}-2")]);
        }
        assert_same_files(&first, &contents(&here.path(folder)));
        assert!(!run("./b/../a").contains("another scenario"));
    }
}

#[test]
fn two_commands_never_mix_their_files() {
    // The run waits, with its folder open, until the sweep has ended.
    let here = after_interrupted_run(
        "kill -STOP $!; winstorm sweep calm.toml --seeds 1..2 --out out && cp out/runs.csv .; \
         kill -TERM $!; kill -CONT $!",
    );
    assert!(here.path("runs.csv").exists(), "the sweep wrote its files");
    assert!(here.path("out/timeline.txt").exists() && !here.path("out/runs.csv").exists());
    here.shell(0, "touch out/.nfs0000000001a2b3c400000001; winstorm run calm.toml --out out");
}

#[test]
fn no_copy_of_a_registry_file_has_the_keys_that_are_ignored() {
    let here = scenarios();
    let export = "Windows Registry Editor Version 5.00\n\n[HKEY_CURRENT_USER\\Software\\SecretKey]\n\
                  \"Token\"=\"SecretValue\"\n\n[HKEY_LOCAL_MACHINE\\Software\\Stock]\n\"Limit\"=dword:1\n";
    here.write("whole.reg", export);
    here.shell(0, "chmod 600 whole.reg");
    here.edit("office.toml", "[host.pc]\n", "[host.pc]\nregistry = 'whole.reg'\n");
    here.shell(0, "winstorm new retire");
    here.write(
        "retire.toml",
        &format!(
            "{}\n[host.extra]\non = 'office'\nregistry = 'whole.reg'\n",
            here.read("retire.toml")
        ),
    );
    for command in [
        "run office.toml --seed 2 --all-files --trace --deny-warnings --junit out/junit.xml --out out/run",
        "sweep office.toml --seeds 1..2 --all-files",
        "search office.toml --seed 2",
        "survive office.toml --weigh none",
        "retire retire.toml --runs 1",
    ] {
        here.shell(0, &format!("winstorm {command}; [ $? != 2 ]"));
    }
    assert_eq!(here.shell(0, "find out -name whole.reg -perm 600").stdout.lines().count(), 5);
    assert_eq!(here.shell(0, "grep -rl Secret out || true").stdout, "");
    let repeated = here.shell(1, "winstorm run out/run").text();
    assert_contains(&repeated, &["reproduced", "keys below HKEY_CURRENT_USER are ignored"]);
}
