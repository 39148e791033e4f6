//! Tests the list of commands, shell completions and manual pages.

use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_dir};
use crate::support::program::output_of;

const COMMANDS: [&str; 7] = ["serve", "admin", "query", "register", "release", "status", "pull"];

#[test]
fn every_command_has_help_completions_and_a_manual_page() {
    let folder = temp_dir();
    output_of(0, &["manpages", arg(folder.path())]);
    for command in COMMANDS {
        let usage = format!("Usage: winstorm-wins{} {command}", std::env::consts::EXE_SUFFIX);
        assert_contains(&output_of(0, &[command, "--help"]), &[&usage]);
        let page = read_file(folder.path().join(format!("winstorm-wins-{command}.1")));
        assert_contains(&page, &[".SH SYNOPSIS"]);
    }
    for shell in ["bash", "zsh", "fish", "powershell"] {
        assert_contains(&output_of(0, &["completions", shell]), &COMMANDS);
    }
}

#[test]
#[ignore = "needs bash"]
fn bash_completes_the_options_of_a_command() {
    let script = output_of(0, &["completions", "bash"])
        + "COMP_WORDS=(winstorm-wins serve --sto); COMP_CWORD=2
           _winstorm__wins winstorm-wins --sto serve; echo ${COMPREPLY[@]}";
    let folder = temp_dir();
    let file = folder.path().join("complete.bash");
    std::fs::write(&file, script).unwrap();
    let completed = std::process::Command::new("bash").arg(file).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&completed.stdout), "--store\n");
}

#[test]
fn the_simulator_and_deleted_commands_are_unknown() {
    for command in ["run", "audit", "browse"] {
        assert_contains(&output_of(2, &[command]), &["unrecognized subcommand"]);
    }
    assert_contains(&output_of(2, &["audit", "x"]), &["use `winstorm audit`"]);
    if cfg!(unix) {
        let output = output_of(2, &["serve", "--store", "old", "--salvage", "new"]);
        assert_contains(&output, &["unexpected argument '--salvage'"]);
    }
}
