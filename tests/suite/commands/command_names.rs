//! The fourteen commands, `help WORD`, and the old names of commands, options and keys.

use crate::support::assert_contains;
use crate::support::workspace::Workspace;

#[test]
fn the_help_groups_fourteen_commands() {
    insta::assert_snapshot!(Workspace::with(&[]).run(0, "help").stdout);
}

#[test]
fn the_commands_of_the_real_server_name_its_program() {
    let folder = Workspace::with(&[]);
    insta::assert_snapshot!(folder.run(2, "serve wins --store wins.redb").stderr);
    for command in ["admin", "query", "register", "release", "status", "pull"] {
        for line in [format!("{command} --help"), format!("net {command} FILES")] {
            let expected = ["unrecognized subcommand", &format!("`winstorm-wins {command}`")];
            assert_contains(&folder.run(2, &line).stderr, &expected);
        }
    }
    assert_contains(&folder.run(2, "net audit a.pcap").stderr, &["`winstorm audit`"]);
    assert_contains(&folder.run(2, "net browse").stderr, &["unrecognized subcommand 'net'"]);
    assert_contains(&folder.run(0, "help serve").stderr, &["`winstorm-wins serve`"]);
}

#[test]
fn help_finds_commands_keys_faults_steps_and_metrics() {
    let folder = Workspace::with(&[]);
    for (words, found) in [
        ("audit", "--persons"),
        ("pull interval", "host.NAME.wins.pull_interval"),
        ("power_cut", "fault.power_cut.on"),
        ("steps", "step.set_registry"),
        ("failover", "failover.time"),
        ("metrics convergence", "fault.LABEL.convergence_time"),
        ("registration", "loss.lost_registrations"),
    ] {
        assert_contains(&folder.run(0, &format!("help {words}")).stdout, &[found]);
    }
    insta::assert_snapshot!(
        folder.run(2, "help pul_intervall").stderr,
        @"error: no command, key or metric mentions `pul_intervall`; did you mean `pull_interval`?"
    );
}

#[test]
fn old_commands_and_options_work_with_a_warning() {
    let folder = Workspace::with(&["own-offline-edit"]);
    for (old, new) in [
        ("explain FILE", "check --expand FILE"),
        ("diff FILE --full", "why FILE --diff --verbose"),
        ("show FILE --full", "show FILE -v"),
        ("metrics lookup", "help metrics lookup"),
        ("when --help", "why --help"),
        ("chart --help", "compare --help"),
        ("audit --json --all --help", "audit --help"),
    ] {
        let [old, new] =
            [old, new].map(|line| folder.run(0, &line.replace("FILE", "own-offline-edit.toml")));
        assert_eq!(old.stdout, new.stdout);
        assert!(
            old.stderr.contains("has been renamed") && !new.stderr.contains("has been renamed")
        );
    }
}

#[test]
fn every_fault_and_step_names_its_target_with_on() {
    for key in winstorm_scenario::key_index(&winstorm::plugins()) {
        // The server of a claim is the destination of a packet that the target sends.
        let is_old = matches!(
            Vec::from_iter(key.path.split('.'))[..],
            ["fault" | "step", _, "host" | "hosts" | "server"]
        );
        assert!(!is_old || key.path == "step.claim.server", "{}", key.path);
    }
    let folder = Workspace::with(&["failover"]);
    for (old, entry) in [
        ("hosts", "fault.x={at='1h',clock_jump={KEY='wins-b',by='+1h'}}"),
        ("host", "step.x={at='1h',lookup={KEY='files',name='client-1'}}"),
        ("server", "step.x={at='1h',replicate={KEY='wins-b'}}"),
    ] {
        let [before, now] = [old, "on"].map(|key| {
            folder.run(
                0,
                &format!("run failover.toml --format json --set {}", entry.replace("KEY", key)),
            )
        });
        assert_eq!(before.json()["digest"], now.json()["digest"]);
        assert_contains(&before.stderr, &[&format!("`{old}` has been renamed to `on`")]);
    }
    assert!(
        !folder.run(2, "check failover.toml --set host.files.server=x").stderr.contains("renamed")
    );
}
