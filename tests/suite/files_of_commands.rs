//! Checks that a command never overwrites a file that it also uses for another purpose, under any
//! name, or a file that winstorm did not write. Also checks that its output never contains control
//! characters from its input.

use crate::loopback_support::{Folder, Server, address, expect_exit, program};
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

/// Runs the program and asserts that it exits with `code` and that its output contains `description`.
fn refused(code: i32, arguments: &[&str], description: &str) {
    let arguments: Vec<String> = arguments.iter().map(ToString::to_string).collect();
    let said = expect_exit(code, &arguments);
    assert!(said.contains(description), "{arguments:?}: {said}");
}

fn text(path: &Path) -> String {
    path.display().to_string()
}

#[test]
fn one_file_is_not_two_however_it_is_named() {
    let folder = Folder::new();
    let (store, own) = (folder.store(), address(60));
    let server = Server::start(own, &folder, &[]);
    assert_eq!(server.stop("TERM"), Some(0));
    let before = fs::read(&store).expect("a database");
    let here = folder.path();
    let name = store.file_name().expect("a name");
    let (link, second, around) = (here.join("link"), here.join("second"), here.join("around"));
    symlink(name, &link).expect("a link");
    fs::hard_link(&store, &second).expect("a second name");
    symlink(here, &around).expect("a link");
    let journal = format!("{}.journal", text(&store));
    let names = [
        text(&store),
        text(&here.join(".").join(name)),
        text(&link),
        text(&second),
        text(&around.join(name)),
        journal,
    ];
    for other in &names {
        for option in ["--record", "--backup", "--salvage", "--static"] {
            let said = expect_exit(2, &Server::arguments(own, &store, &[option, other]));
            assert!(said.contains("are the same file"), "{option} {other}: {said}");
        }
    }
    for other in &names[..5] {
        refused(2, &["replay", &text(&store), "--store", other], "are the same file");
    }
    assert!(fs::read(&store).expect("still there") == before, "the database is as it was");
    // For files that do not exist yet, the paths are compared.
    let new = here.join("new");
    let said =
        expect_exit(2, &Server::arguments(own, &new, &["--record", &text(&around.join("new"))]));
    assert!(said.contains("are the same file") && !new.exists(), "{said}");
}

#[test]
fn what_others_wrote_is_not_replaced() {
    let folder = Folder::new();
    let (store, own) = (folder.store(), address(61));
    let notes = folder.path().join("notes");
    fs::write(&notes, "mine").expect("written");
    let shown = text(&notes);
    for option in ["--record", "--backup", "--salvage"] {
        let said = expect_exit(2, &Server::arguments(own, &store, &[option, &shown]));
        assert!(said.contains(&shown), "{option}: {said}");
    }
    expect_exit(2, &Server::arguments(own, &notes, &[]));
    refused(2, &["pull", "--server", "127.0.0.1", "--store", &shown], "exists already");
    refused(
        2,
        &["run", "scenarios/wins/primary-failover.toml", "--out", &shown],
        "a file in its place",
    );
    assert_eq!(fs::read_to_string(&notes).expect("still there"), "mine");
    let left = fs::read_dir(folder.path()).expect("a folder").count();
    assert_eq!(left, 1, "and nothing was put beside it");
}

#[test]
fn a_backup_replaces_only_a_backup_of_the_same_server() {
    let folder = Folder::new();
    let (own, stranger) = (address(63), address(64));
    let copy = folder.path().join("copy.db");
    let options = ["--backup", &text(&copy)];
    for _ in 0..2 {
        let server = Server::start(own, &folder, &options);
        assert_eq!(server.stop("TERM"), Some(0));
    }
    let other = folder.path().join("other.db");
    let said = expect_exit(2, &Server::arguments(stranger, &other, &options));
    assert!(said.contains(&format!("a backup of the WINS server {own}")), "{said}");
    // With the arguments swapped, the backup would replace the original.
    let before = fs::read(folder.store()).expect("a database");
    let swapped = Server::arguments(own, &copy, &["--backup", &text(&folder.store())]);
    let said = expect_exit(2, &swapped);
    assert!(said.contains("own database and no backup"), "{said}");
    assert!(fs::read(folder.store()).expect("still there") == before);
}

#[test]
fn an_unwritable_backup_is_reported_at_startup() {
    let folder = Folder::new();
    for place in [folder.path().join("nowhere").join("copy"), folder.path().to_path_buf()] {
        let options = ["--backup", &text(&place)];
        let said = expect_exit(4, &Server::arguments(address(62), &folder.store(), &options));
        assert!(said.contains("error: --backup"), "{said}");
    }
}

#[test]
fn a_server_whose_last_backup_failed_does_not_end_as_if_all_were_well() {
    let folder = Folder::new();
    let place = folder.path().join("copies");
    fs::create_dir(&place).expect("a folder");
    let options = ["--backup", &text(&place.join("copy"))];
    let server = Server::start(address(65), &folder, &options);
    fs::remove_dir(&place).expect("it is empty");
    assert_eq!(server.stop("TERM"), Some(4));
}

#[test]
fn what_the_scenario_is_read_from_is_not_replaced() {
    let folder = tempfile::tempdir().expect("a folder");
    let (scenario, out) = (folder.path().join("case.toml"), folder.path().join("out"));
    let head = "title = \"t\"\nduration = \"1min\"\nsubnet.a = \"10.0.0.0/24\"\n";
    fs::write(&scenario, format!("{head}host.wins = {{ on = \"a\", wins = true }}\n"))
        .expect("written");
    let (scenario, shown) = (text(&scenario), text(&out));
    refused(0, &["run", &scenario, "--out", &shown], "registry/");
    // Use the exported registry as the input of the next run.
    let exported = out.join("registry/wins.reg");
    let before = fs::read(&exported).expect("exported");
    let host = "host.wins = { on = \"a\", wins = true, registry = \"out/registry/wins.reg\" }\n";
    fs::write(&scenario, format!("{head}{host}")).expect("written");
    let description = "which the scenario is read from";
    refused(2, &["run", &scenario, "--out", &shown], description);
    refused(2, &["sweep", &scenario, "--seeds", "1..2", "--out", &shown], description);
    refused(2, &["run", &scenario, "--out", &scenario], description);
    assert!(fs::read(&exported).expect("still there") == before, "the registry is as it was");
    refused(0, &["run", &scenario, "--out", &text(&folder.path().join("other"))], "PASS");
}

#[test]
fn control_characters_from_elsewhere_are_written_out() {
    let folder = tempfile::tempdir().expect("a folder");
    let scenario = folder.path().join("\u{1b}[2J\u{9b}.toml");
    let title = "title = \"\\u001b[31m\\u0007\"\nduration = \"1min\"\nsubnet.a = \"10.0.0.0/24\"\n";
    fs::write(&scenario, title).expect("written");
    let (scenario, out) = (text(&scenario), text(&folder.path().join("\u{1b}[2J")));
    for (code, arguments) in [
        (0, &["explain", &scenario][..]),
        (0, &["check", &scenario]),
        (0, &["run", &scenario, "--out", &out]),
        (0, &["sweep", &scenario, "--seeds", "1", "--out", &out]),
        (0, &["chart", &out]),
        (2, &["run", &out]),
    ] {
        let output = program(arguments).current_dir(folder.path()).output().expect("it starts");
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {output:?}");
        let said = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
        let hidden = said.chars().find(|&c| c.is_control() && c != '\n');
        assert_eq!(hidden, None, "{arguments:?}: {said:?}");
    }
}
