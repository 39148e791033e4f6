//! Interrupted work is never a pass, and the same command resumes it.

use super::earlier_builds::command_after;
use super::users_files::{after_interrupted_run, scenarios};
use crate::support::assert_contains;
use crate::support::files::{assert_same_files, contents};
use crate::support::workspace::Workspace;
use serde_json::Value;

/// A sweep that no test waits for.
const ENDLESS: &str = "winstorm sweep calm.toml --seeds 1..1000000 --jobs 1 --out out";

/// Returns a script that starts `command`, and does `then` once that has saved some runs in `journal`.
/// `$!` is the command's process.
fn during(command: &str, journal: &str, then: &str) -> String {
    let is_saved = format!("[ \"$(cat {journal} 2>/dev/null | wc -l)\" -gt 3 ]");
    format!("{command} & until {is_saved} || ! kill -0 $!; do sleep 0.01; done; {then}; wait $!")
}

fn summary(here: &Workspace) -> Value {
    serde_json::from_str(&here.read("out/summary.json")).unwrap()
}

#[test]
fn a_sweep_that_may_end_early_is_incomplete_when_it_is_interrupted() {
    for option in ["--until-failure", "--budget=1h"] {
        let here = scenarios();
        let mut command = format!("{ENDLESS} {option}");
        let mut runs = 0;
        for attempt in 1..=2 {
            let journal = format!("out/unfinished-{attempt}.jsonl");
            let printed = here.shell(143, &during(&command, &journal, "kill $!"));
            assert!(printed.stdout.starts_with("INCONCLUSIVE"), "{}", printed.stdout);
            assert_eq!(printed.stderr.contains(&format!("resuming after {runs} of")), attempt == 2);
            assert_eq!(summary(&here)["verdict"], "inconclusive");
            assert_eq!(summary(&here)["planned"], 1_000_000);
            runs = summary(&here)["runs"].as_u64().unwrap();
            here.shell(5, "winstorm compare out");

            let resume =
                printed.stdout.lines().find(|line| line.contains("winstorm sweep")).unwrap();
            command = resume[resume.find("winstorm").unwrap()..].to_string();
            assert_contains(&command, &[option]);
        }

        // Reaching the budget is no interruption, and the earlier runs count.
        let printed = here.shell(0, &format!("{ENDLESS} --budget 1ms"));
        assert!(printed.stdout.starts_with("PASS"), "{}", printed.stdout);
        assert!(summary(&here)["runs"].as_u64().unwrap() >= runs);
        assert_eq!(summary(&here)["runs"], summary(&here)["planned"]);
        assert!(!here.path("out/unfinished-1.jsonl").exists());
    }
}

#[test]
fn a_resumed_sweep_ends_at_a_failure_that_it_had_saved() {
    let here = scenarios();
    let sweep = "winstorm sweep office.toml --seeds 1..1000000 --until-failure --out";
    here.shell(1, &format!("{sweep} whole"));
    // The journal has room, but the report has not.
    here.shell(4, &format!("trap '' XFSZ; ulimit -f 40; {sweep} out"));
    assert_contains(&here.shell(1, &format!("{sweep} out")).stderr, &["resuming after 2 of"]);
    assert_same_files(&contents(&here.path("whole")), &contents(&here.path("out")));
}

#[test]
fn the_signals_of_timeout_and_of_a_closing_terminal_keep_the_report() {
    for signals in ["kill $!; sleep 0.01; kill $!", "kill -HUP $!; sleep 0.2; kill -HUP $! || true"]
    {
        let here = scenarios();
        let printed = here.shell(143, &during(ENDLESS, "out/unfinished-1.jsonl", signals));
        assert!(printed.stdout.starts_with("INCONCLUSIVE"), "{}", printed.stdout);
        assert_eq!(summary(&here)["verdict"], "inconclusive");
    }
}

#[test]
fn a_sweep_under_nohup_outlives_its_terminal() {
    let here = scenarios();
    let command = "nohup winstorm sweep calm.toml --seeds 1..200 --jobs 1 --out out";
    here.shell(0, &during(command, "out/unfinished-1.jsonl", "kill -HUP $!"));
    assert_eq!(summary(&here)["runs"], 200);
}

#[test]
fn the_pass_of_an_earlier_command_does_not_stand_for_a_killed_one() {
    let here = scenarios();
    here.shell(0, "winstorm sweep calm.toml --seeds 1..2 --out out");
    here.shell(137, &during(ENDLESS, "out/unfinished-1.jsonl", "kill -KILL $!"));
    assert_contains(&here.shell(2, "winstorm compare out").stderr, &["an unfinished sweep"]);

    let run = "winstorm run calm.toml office.toml --out";
    here.shell(0, &format!("{run} base && {run} new"));
    let kill = "until [ -e new/calm/.writer.1.lock ] || ! kill -0 $!; do sleep 0.01; done; \
                 kill -KILL $!; wait $!";
    here.shell(137, &format!("{run} new --set duration=900d & {kill}"));
    for sides in ["base new", "new base", "new new"] {
        let printed = here.shell(5, &format!("winstorm compare {sides}"));
        assert_contains(&printed.stdout, &["not finished"]);
    }
}

#[test]
fn an_interrupted_run_passes_no_comparison() {
    let here = after_interrupted_run("kill $!");
    here.shell(0, "winstorm run calm.toml --out whole");
    for sides in ["whole out", "out whole", "out out --fail-if 'lookup.success<-1%'"] {
        assert_contains(
            &here.shell(5, &format!("winstorm compare {sides}")).stderr,
            &["interrupted"],
        );
    }
}

#[test]
fn the_finished_scenarios_of_an_interrupted_folder_are_not_swept_again() {
    let here = scenarios();
    here.write("all/a.toml", &here.read("calm.toml"));
    here.write("all/b.toml", &here.read("calm.toml").replace("\"30min\"", "\"2d\""));
    let sweep = "winstorm sweep all --seeds 1..100 --jobs 1 --out out";
    here.shell(143, &during(sweep, "out/b/unfinished-1.jsonl", "kill $!"));
    let resumed = here.shell(143, &during(sweep, "out/b/unfinished-2.jsonl", "kill $!"));
    assert_contains(&resumed.stderr, &["resuming after 100 of 100 runs"]);
}

#[test]
fn after_an_edit_the_advice_names_the_file_and_works() {
    for command in ["sweep main.toml --seeds 1..100", "search main.toml", "survive main.toml"] {
        let here = scenarios();
        here.write("main.toml", "include = 'calm.toml'\n");
        let command = format!("winstorm {command} --jobs 1 --out out");
        here.shell(137, &during(&command, "out/unfinished-1.jsonl", "kill -KILL $!"));
        here.edit("calm.toml", "\"30min\"", "\"31min\"");
        let refusal = here.shell(2, &command).stderr;
        assert_contains(&refusal, &["`calm.toml` has changed"]);
        here.shell(0, command_after(&refusal, "start anew with"));

        here.edit("calm.toml", "\"31min\"", "\"30min\"");
        assert_contains(
            &here.shell(0, command_after(&refusal, "finish it with")).stderr,
            &["resuming"],
        );
    }
}

#[test]
fn the_command_that_finishes_a_survival_table_keeps_its_gate() {
    for limit in ["not-survived", "outage>90s"] {
        let here = scenarios();
        let gate = format!("--fail-if '{limit}' --accept 'no such risk'");
        let survive = format!("winstorm survive office.toml --weigh none {gate} --out");
        here.shell(1, &format!("{survive} whole"));
        // The journal has room for its first line, but the report has not.
        here.shell(4, &format!("trap '' XFSZ; ulimit -f 2; {survive} out"));
        let refused = here.shell(2, "winstorm run office.toml --out out").stderr;
        let finished = here.shell(1, command_after(&refused, "finish it with"));
        assert_contains(&finished.stderr, &["no such risk"]);
        assert_eq!(here.read("out/survival.json"), here.read("whole/survival.json"));
    }
}
