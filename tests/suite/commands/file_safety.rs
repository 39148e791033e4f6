//! Checks that a command never overwrites a file that it also uses for another purpose, under any
//! name, or a file that winstorm did not write. Also checks that its output never contains control
//! characters from its input.

use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_dir, temp_file};
use crate::support::program::{CommandExt, output_of, winstorm};
use std::fs;

/// Runs the program and asserts its exit code and that its output contains `description`.
fn assert_prints(code: i32, arguments: &[&str], description: &str) {
    assert_contains(&output_of(code, arguments), &[description]);
}

#[test]
fn foreign_files_are_not_overwritten() {
    let (folder, notes) = temp_file("notes", "mine");
    let arguments = ["run", "scenarios/wins/primary-failover.toml", "--out", arg(&notes)];
    assert_prints(2, &arguments, "a file with that name exists");
    assert_eq!(read_file(&notes), "mine");
    let left = fs::read_dir(folder.path()).expect("a folder").count();
    assert_eq!(left, 1, "no other file may be created");
}

#[test]
fn the_inputs_of_a_scenario_are_not_overwritten() {
    let folder = temp_dir();
    let (scenario, out) = (folder.path().join("case.toml"), folder.path().join("out"));
    let head = "title = \"t\"\nduration = \"1min\"\nsubnet.a = \"10.0.0.0/24\"\n";
    fs::write(&scenario, format!("{head}host.wins = {{ on = \"a\", wins = true }}\n"))
        .expect("written");
    let (scenario, shown) = (scenario.display().to_string(), out.display().to_string());
    assert_prints(0, &["run", &scenario, "--out", &shown, "--all-files"], "DONE");
    // Use the exported registry as the input of the next run.
    let exported = out.join("registry/wins.reg");
    let before = fs::read(&exported).expect("exported");
    let host = "host.wins = { on = \"a\", wins = true, registry = \"out/registry/wins.reg\" }\n";
    fs::write(&scenario, format!("{head}{host}")).expect("written");
    let description = "which is an input of the scenario";
    assert_prints(2, &["run", &scenario, "--out", &shown], description);
    assert_prints(2, &["sweep", &scenario, "--seeds", "1..2", "--out", &shown], description);
    assert_prints(2, &["run", &scenario, "--out", &scenario], description);
    assert!(
        fs::read(&exported).expect("still there") == before,
        "the registry file must be unchanged"
    );
    assert_prints(0, &["run", &scenario, "--out", arg(&folder.path().join("other"))], "DONE");
}

#[test]
fn control_characters_from_input_are_escaped() {
    let folder = temp_dir();
    let scenario = folder.path().join("\u{1b}[2J\u{9b}.toml");
    let title = "title = \"\\u001b[31m\\u0007\"\nduration = \"1min\"\nsubnet.a = \"10.0.0.0/24\"\n";
    fs::write(&scenario, title).expect("written");
    let (scenario, out) =
        (scenario.display().to_string(), folder.path().join("\u{1b}[2J").display().to_string());
    for (code, arguments) in [
        (0, &["check", "--expand", &scenario][..]),
        (0, &["check", &scenario]),
        (0, &["run", &scenario, "--out", &out]),
        (0, &["sweep", &scenario, "--seeds", "1", "--out", &out]),
        (0, &["compare", &out]),
        (0, &["run", &out]),
    ] {
        let output = winstorm(arguments).current_dir(&folder).finish().expect_code(code).text();
        let hidden = output.chars().find(|&c| c.is_control() && c != '\n');
        assert_eq!(hidden, None, "{arguments:?}: {output:?}");
    }
}
