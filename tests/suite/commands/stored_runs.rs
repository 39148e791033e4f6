//! An output folder repeats its run elsewhere.

use crate::support::assert_contains;
use crate::support::workspace::Workspace;

/// Returns another folder that has only the output folder `bug` of a failing run with an included file.
fn passed_on(command: &str) -> Workspace {
    let (sender, receiver) = (Workspace::with(&["own-cable"]), Workspace::with(&[]));
    sender.write("parts/base.toml", &sender.read("own-cable.toml"));
    sender.write("main.toml", "include = 'parts/base.toml'\n");
    sender.run(1, &format!("{command} --set fault.cable.lasts=15min --out bug"));
    std::fs::rename(sender.path("bug"), receiver.path("bug")).unwrap();
    receiver
}

#[test]
#[ignore = "needs many runs"]
fn every_command_repeats_the_stored_run_and_checks_its_digest() {
    for command in [
        "run main.toml --seed 7",
        "run main.toml --seed 7 --until 28min",
        "sweep main.toml --seeds 7..8",
    ] {
        let folder = passed_on(command);
        for (code, line) in [(1, "run bug"), (0, "why bug"), (0, "show bug --at 1min")] {
            assert_contains(&folder.run(code, line).text(), &["seed 7", "reproduced: this run"]);
        }
        assert_contains(&folder.run(1, "run bug --seed 9").stderr, &["no digest is checked"]);
        folder.run(2, "run bug --out bug");
    }
    assert_contains(&passed_on("run main.toml").run(0, "shrink bug").stderr, &["reproduced"]);
}

#[test]
#[ignore = "slow"]
fn another_digest_is_an_error_unless_the_version_or_an_edit_explains_it() {
    let folder = passed_on("run main.toml");
    let version = env!("CARGO_PKG_VERSION");
    assert!(
        folder.read("bug/summary.json").contains(version)
            && folder.read("bug/report.html").contains(version)
    );
    folder.edit("bug/inputs.json", "\"digest\": \"", "\"digest\": \"0");
    for command in ["run bug", "why bug", "show bug", "shrink bug", "view bug --no-open"] {
        folder.run(3, command);
    }
    folder.edit("bug/inputs.json", version, "9.9.9");
    assert_contains(
        &folder.run(1, "run bug").stderr,
        &["written by winstorm 9.9.9", "a different run"],
    );

    let folder = passed_on("run main.toml");
    folder.edit("bug/inputs/parts/base.toml", "00:10", "00:11");
    assert_contains(
        &folder.run(1, "run bug").stderr,
        &["base.toml has been edited", "a different run"],
    );
}

#[test]
fn a_folder_neither_starts_a_program_nor_reads_outside_itself() {
    let folder = passed_on("run main.toml");
    folder.write(
        "bug/inputs/main.toml",
        &crate::support::files::read_file("scenarios/programs/dnsmasq.toml"),
    );
    folder.edit("bug/inputs.json", "fault.cable.lasts=15min", "title=x");
    assert_contains(&folder.run(2, "run bug").stderr, &["--allow-programs"]);
    folder.edit("bug/inputs.json", "parts/base.toml", "../../other.toml");
    assert_contains(&folder.run(2, "run bug").stderr, &["is not a file in this folder"]);
}

#[test]
#[ignore = "slow"]
fn check_and_sweep_take_folders() {
    let folder = Workspace::with(&["convergence", "failover"]);
    let (interval, delays) = ("host.wins-*.wins.pull_interval", "--vary link.wan.delay=5ms,50ms");
    folder
        .run(0, &format!("run convergence.toml --set {interval}=5min --set seed=7 --out out/run"));
    assert_eq!(folder.run(0, "check . out/run").stdout.matches("ok  ").count(), 3);

    let sweep = |input: &str, name: &str| {
        folder.run(0, &format!("sweep {input} --seeds 1..2 --out out/{name}"));
        folder.read(&format!("out/{name}/runs.csv"))
    };
    let expected = sweep(&format!("convergence.toml --set {interval}=5min {delays}"), "file");
    assert_eq!(sweep(&format!("out/run {delays}"), "of-run"), expected);
    assert_eq!(sweep("out/file", "of-sweep"), expected);
    let varied = format!("--vary {interval}=10min,20min");
    assert_eq!(
        sweep(&format!("out/run {varied}"), "a"),
        sweep(&format!("convergence.toml {varied}"), "b")
    );
    folder.run(0, "sweep out/file --seeds 1 --set link.wan.delay=9ms");
    folder.run(0, "sweep out/convergence --seeds 1");
    folder.write("out/broken/inputs.json", "{");
    insta::assert_snapshot!(
        folder.run(2, "check out/broken failover.toml").stdout,
        @"ok  failover.toml  (23 hosts, 1 fault, 3 expectations)"
    );
    folder.run(0, "sweep . --seeds 1");
    assert!(folder.path("out/scenarios/failover/report.html").exists());
}

#[test]
fn the_default_folder_of_a_sweep_does_not_replace_a_run() {
    let folder = Workspace::with(&["convergence"]);
    folder.run(0, "run convergence.toml --out out/convergence");
    let summary = folder.read("out/convergence/summary.json");
    folder.run(0, "sweep convergence.toml --seeds 1..2");
    assert_eq!(folder.read("out/convergence/summary.json"), summary);
    folder.run(0, "compare out/convergence-sweep out/convergence-sweep --fail-if convergence>+10%");
}
