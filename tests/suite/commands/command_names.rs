//! The fourteen commands, `help WORD`, and the errors for unknown commands, options and metrics.

use crate::support::assert_contains;
use crate::support::workspace::Workspace;

#[test]
fn the_help_groups_fifteen_commands() {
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
        ("jdbc", "connections.client"),
        ("named instance", "multi_subnet_failover"),
        ("rpo", "lost_data"),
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
fn a_command_option_or_metric_of_an_unreleased_version_is_unknown() {
    let folder = Workspace::with(&["failover"]);
    for (line, error) in [
        ("explain failover.toml", "unrecognized subcommand 'explain'"),
        ("measures", "unrecognized subcommand 'measures'"),
        ("when failover.toml", "'why'"),
        ("why failover.toml --full", "unexpected argument '--full'"),
        ("sweep failover.toml --measure net.bytes", "unexpected argument '--measure'"),
        ("sweep failover.toml --coverage", "unexpected argument '--coverage'"),
        ("sweep failover.toml --metric wins.answered_yes", "unknown metric"),
        ("sweep failover.toml --metric fault.cut.detecton_time", "`fault.LABEL.detection_time`?"),
        ("help metrics fault.cut.detecton_time", "`fault.LABEL.detection_time`?"),
    ] {
        assert_contains(&folder.run(2, line).stderr, &[error]);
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
}
