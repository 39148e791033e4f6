//! `run` with several scenarios, and `compare` as a gate.

use crate::support::assert_contains;
use crate::support::workspace::Workspace;

#[test]
#[ignore = "slow"]
fn a_broken_file_does_not_keep_the_others_from_running() {
    let folder = Workspace::with(&["failover", "own-offline-edit"]);
    folder.write("broken.toml", "title =");
    folder.write("more/part.toml", "subnet.lan = '10.1.0.0/24'");
    folder.write(
        "more/failover.toml",
        "include = 'part.toml'\ntitle = 't'\nduration = '1min'\nhost.a.on = 'lan'",
    );
    // The second time, the copies in the output folders must not count as scenarios.
    for _ in 0..2 {
        let text = folder.run(2, "run . --junit junit.xml --out out --format markdown").stdout;
        assert_contains(
            &text,
            &["## FAIL: 4 scenarios", "2 failed, 1 passed", "**ERROR**", "Failover time: 4.51 s"],
        );
    }
    let xml = folder.read("junit.xml");
    assert_eq!(
        ["<testsuite ", "<failure", "<error"].map(|tag| xml.matches(tag).count()),
        [4, 1, 1]
    );
    folder.run(1, "run out/own-offline-edit out/more-failover");
    folder.run(0, "compare out out --fail-if failover.time>+0");
    folder.run(2, "run --junit failover.toml own-offline-edit.toml");
    assert_eq!(
        folder.run(2, "run failover.toml absent.toml --format json").json()["runs"][0]["verdict"],
        "pass"
    );
}

#[test]
fn warnings_can_be_denied() {
    let folder = Workspace::with(&["cluster"]);
    folder.run(0, "run cluster.toml --deny-warnings");
    folder.edit("cluster.toml", r"['Software\Inventory']", r"['Software\Inventroy']");
    folder.run(0, "run cluster.toml");
    assert_contains(
        &folder.run(1, "run cluster.toml --deny-warnings").stdout,
        &["no checkpoint covers", "--seed 1 --deny-warnings"],
    );
}

#[test]
fn a_slower_revision_fails_only_beyond_its_limit() {
    let folder = Workspace::with(&["convergence"]);
    folder.run(0, "sweep convergence.toml --out slow");
    folder.edit("convergence.toml", "30min", "10min");
    folder.run(0, "sweep convergence.toml --out fast");
    insta::assert_snapshot!(
        folder.run(1, "compare fast slow --fail-if fault.partition.convergence_time>+10%").stdout
    );
    for (code, line) in [
        (0, "fast slow"),
        (0, "fast slow --fail-if Convergence~time>+900%"),
        (0, "slow fast --fail-if Convergence~time>+10%"),
        (5, "fast slow --fail-if failover.time>+10%"),
        (2, "fast slow --fail-if failover.tiem>+10%"),
    ] {
        folder.run(code, &format!("compare {line}"));
    }
    insta::assert_snapshot!(folder.run(0, "compare fast fast").stdout, @r"
    PASS  fast compared with fast
          No verdict has changed.
          No metric differs.
    ");
    folder.run(0, "sweep convergence.toml --set fault= --set expect= --out calm");
    for sides in ["fast calm", "calm fast"] {
        assert_contains(
            &folder.run(5, &format!("compare {sides} --fail-if Convergence~time>+10%")).stdout,
            &["measured in calm"],
        );
    }
}

#[test]
fn a_new_failure_fails_and_a_cured_or_known_one_does_not() {
    let folder = Workspace::with(&["convergence"]);
    folder.edit("convergence.toml", "65min", "1min");
    folder.run(1, "sweep convergence.toml --seeds 1..3 --out bad");
    folder.edit("convergence.toml", "\"1min", "\"65min");
    folder.run(0, "sweep convergence.toml --seeds 1..3 --out good");
    assert_contains(&folder.run(0, "compare bad good").stdout, &["cured"]);
    assert_contains(&folder.run(0, "compare bad bad").stdout, &["known failure"]);
    // The printed command must fail although the file has been corrected since.
    for line in ["compare good bad", "compare bad good --merge"] {
        assert_contains(&folder.run(1, line).stdout, &["rerun  winstorm run bad --seed "]);
    }
    folder.run(1, "run bad --seed 1");
}

#[test]
fn outdated_results_of_a_broken_or_removed_scenario_are_no_pass() {
    let folder = Workspace::with(&["failover", "convergence"]);
    folder.run(0, "run . --out base");
    folder.run(0, "run . --out new");
    folder.write("failover.toml", "junk =");
    folder.run(2, "run . --out new");
    folder.run(1, "compare base new --out both");
    assert_contains(&folder.read("both/report.html"), &["FAIL", "failover: did not run"]);
    std::fs::remove_file(folder.path("failover.toml")).unwrap();
    folder.run(0, "run . --out new");
    folder.run(5, "compare base new");
}

#[test]
fn fewer_runs_or_expectations_than_in_the_base_are_no_pass() {
    let folder = Workspace::with(&["failover"]);
    folder.run(0, "sweep failover.toml --seeds 1..2 --out base");
    for options in ["--seeds 1", "--seeds 1..2 --set expect=[]"] {
        folder.run(0, &format!("sweep failover.toml {options} --out new"));
        folder.run(5, "compare base new");
    }
}

#[test]
fn a_denied_warning_repeats_and_no_file_of_the_user_is_replaced() {
    let folder = Workspace::with(&["storm"]);
    folder.run(1, "run storm.toml --deny-warnings --out out");
    folder.run(1, "run out");
    folder.edit("out/inputs/storm.toml", "= 500", "= 400");
    folder.run(2, "run storm.toml --out out");
    folder.write("pom.xml", "<?xml version='1.0'?><project/>");
    folder.run(2, "run storm.toml --junit pom.xml");
}
