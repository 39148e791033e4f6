//! A program that misbehaves ends the run with a sentence that names it and the cause.

use super::support::{Workspace, host, metric, output, shell, subject};
use crate::support::assert_contains;
use crate::support::program::{CommandExt, Finished, send_signal, wait_for};
use std::io::Read;
use std::process::Stdio;

fn assert_fails(folder: &Workspace, sentence: &str) {
    let result = folder.run(1);
    let detail = &result.first_failure().expect(sentence).detail;
    assert!(detail.contains(sentence), "{detail}");
    assert!(result.sim_time.secs() <= 90 && metric(&result, "program.failures") == 1.0);
}

/// Returns the key that shortens the wait for a failure that only the time limit can detect.
fn limit(cause: &str) -> &str {
    if matches!(cause, "spun" | "hung") { ", turn_limit = '2s'" } else { "" }
}

#[test]
#[ignore = "needs ptrace"]
fn an_unmodified_program_fails() {
    for (mode, cause) in [
        ("spin", "spun"),
        ("poll", "spun"),
        ("nap", "spun: it woke up"),
        ("crash", "crashed with SIGABRT after printing `giving up`"),
        ("rubbish", "printed binary data"),
        ("thread", "started a thread"),
        ("raw", "opened a raw socket"),
    ] {
        assert_fails(
            &Workspace::new(&host("a", &(subject(mode) + limit(cause)))),
            &format!("subject on a {cause}"),
        );
    }
    assert_fails(&Workspace::new(&host("a", &shell("exit 3"))), "sh on a exited with code 3");
    assert_fails(&Workspace::new(&host("a", &shell("(sleep 9; exit 4) &"))), "exited with code 4");
    let folder = Workspace::new(&host("a", &subject("clocks")));
    folder.compile(&["-static"]);
    assert_fails(&folder, "subject on a cannot run, because `subject` is linked statically");
}

#[test]
#[ignore = "needs ptrace and Python"]
fn an_unmodified_program_hangs() {
    // While a process outside the simulation holds a lease on a file, opening it waits in the kernel.
    const HOLD_LEASE: &str = "import fcntl, signal, sys
signal.signal(signal.SIGIO, signal.SIG_IGN)
file = open(sys.argv[1], 'w')
fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
print(flush=True)
sys.stdin.read()";
    let outside = tempfile::tempdir().unwrap();
    let file = outside.path().join("leased");
    let mut holder = std::process::Command::new("python3");
    holder.args(["-c", HOLD_LEASE]).arg(&file).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut holder = holder.spawn().unwrap();
    holder.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();

    let program = shell(&format!(": <{}", file.display())) + limit("hung");
    assert_fails(&Workspace::new(&host("a", &program)), "sh on a hung");
    holder.wait().unwrap();
}

#[test]
fn a_program_with_json_lines_fails() {
    for (script, cause) in [
        ("while :; do :; done", "spun"),
        ("sleep 1000; exit", "hung"),
        ("echo error >&2; echo bye >&2; exit 1", "exited with code 1 after printing `error`"),
        ("echo hello; cat", "printed `hello`, which is not a valid reply"),
        (r#"echo '{"turn":7}'; cat"#, "`turn` must be 1"),
        (r#"echo '{"turn":1,"sends":[]}'; cat"#, "unknown field `sends`"),
        (r#"printf '{"turn":%d,"deadline_us":1}\n' 1 2; cat"#, "a `deadline_us` that has passed"),
    ] {
        assert_fails(
            &Workspace::new(&host(
                "a",
                &(shell(script) + limit(cause) + ", interface = 'json-lines'"),
            )),
            cause,
        );
    }
}

#[test]
#[ignore = "needs ptrace"]
fn a_crash_is_a_verdict_that_repeats_and_that_sweeps_count() {
    let folder = Workspace::new(&host("a", &subject("crash")));
    assert!(
        output(1, &mut folder.command("run test.toml --twice --allow-programs"))
            .contains("deterministic: both")
    );
    assert!(
        output(1, &mut folder.command("sweep test.toml --seeds 1..3 --allow-programs"))
            .contains("3 failed")
    );
    let mut broken = folder.command("run test.toml --allow-programs");
    assert!(output(4, broken.env("TMPDIR", "missing")).contains("cannot run subject on a"));
}

#[test]
#[ignore = "needs ptrace"]
fn output_that_does_not_repeat_is_detected() {
    let outside = tempfile::NamedTempFile::new().unwrap();
    let script = format!("echo run >>{0}; cat {0}", outside.path().display());
    let folder = Workspace::new(&host("a", &shell(&script)));
    output(3, &mut folder.command("run test.toml --twice --allow-programs"));
}

#[test]
fn keys_that_a_program_would_ignore_are_errors() {
    for (keys, message) in [
        ("program = {}", "needs `preset` or `command`"),
        ("program.command = 'no-such-program'", "`no-such-program` is not installed"),
        ("program = { command = 'sh', config = ['x'] }", "`config` does not apply"),
        (
            "program = { command = 'sh', files.'../x' = 'test.toml' }",
            "not a path on the host's disk",
        ),
        (
            "program = 'nmbd', wins.commit = 'strict'",
            "`wins.commit` does not apply to the preset `nmbd`",
        ),
        ("program = 'dnsmasq', browser = true", "`browser` does not apply"),
    ] {
        let text = output(
            2,
            &mut Workspace::new(&format!("host.a = {{ on = 'lan', {keys} }}"))
                .command("check test.toml"),
        );
        assert!(text.contains(message), "{text}");
    }
}

/// A program that never replies stands for any step that cannot be interrupted, such as building a
/// million hosts. Unlike that step, it outlasts the grace period on a machine of any speed.
#[test]
#[ignore = "waits for three grace periods"]
fn ctrl_c_does_not_wait_for_a_run_that_cannot_stop() {
    for (command, message) in [
        ("sweep --seeds=1 --out", "interrupted; the finished runs are saved"),
        ("sweep --seeds=1 --shard=1/1 --out", "interrupted; the finished runs are saved"),
        ("run --out", "interrupted; the run in progress was discarded"),
    ] {
        let outside = tempfile::tempdir().unwrap();
        let marker = outside.path().join("started");
        let program = shell(&format!("touch {}; sleep 1000; exit", marker.display()));
        let keys = format!("{program}, interface = 'json-lines', turn_limit = '5min'");
        let folder = Workspace::new(&host("a", &keys));

        let child = folder.command(&format!("{command} out test.toml --allow-programs")).start();
        wait_for("the start of the program", || marker.exists());
        send_signal(&child, "INT");
        assert_contains(&Finished::wait(child).expect_code(130).stderr, &[message]);
    }
}
