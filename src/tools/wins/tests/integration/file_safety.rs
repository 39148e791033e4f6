//! Checks that a command never overwrites a file that it also uses for another purpose, under any
//! name, or a file that winstorm-wins did not write.

use crate::support::assert_contains;
use crate::support::files::{arg, read_file};
use crate::support::loopback::{Folder, Server, address};
use crate::support::program::output_of;
use std::fs;
use std::os::unix::fs::symlink;

/// Runs the program and asserts its exit code and that its output contains `description`.
fn assert_prints(code: i32, arguments: &[&str], description: &str) {
    assert_contains(&output_of(code, arguments), &[description]);
}

#[test]
fn one_file_cannot_serve_two_purposes_under_any_name() {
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
    let journal = format!("{}.journal", store.display());
    let names =
        [store.clone(), here.join(".").join(name), link, second, around.join(name), journal.into()];
    let names = names.each_ref().map(|path| arg(path));
    for other in names {
        for option in ["--record", "--backup", "--static"] {
            let output = output_of(2, &Server::arguments(own, &store, &[option, other]));
            assert!(output.contains("are the same file"), "{option} {other}: {output}");
        }
    }
    for other in &names[..5] {
        assert_prints(2, &["admin", "replay", arg(&store), "--store", other], "are the same file");
    }
    assert!(fs::read(&store).expect("still there") == before, "the database must be unchanged");
    // For files that do not exist yet, the paths are compared.
    let new = here.join("new");
    let output =
        output_of(2, &Server::arguments(own, &new, &["--record", arg(&around.join("new"))]));
    assert!(output.contains("are the same file") && !new.exists(), "{output}");
}

#[test]
fn foreign_files_are_not_overwritten() {
    let folder = Folder::new();
    let (store, own) = (folder.store(), address(61));
    let notes = folder.path().join("notes");
    fs::write(&notes, "mine").expect("written");
    let shown = notes.display().to_string();
    for option in ["--record", "--backup"] {
        let output = output_of(2, &Server::arguments(own, &store, &[option, &shown]));
        assert!(output.contains(&shown), "{option}: {output}");
    }
    output_of(2, &Server::arguments(own, &notes, &[]));
    assert_prints(2, &["pull", "--server", "127.0.0.1", "--store", &shown], "already exists");
    assert_eq!(read_file(&notes), "mine");
    let left = fs::read_dir(folder.path()).expect("a folder").count();
    assert_eq!(left, 1, "no other file may be created");
}

#[test]
fn a_backup_replaces_only_a_backup_of_the_same_server() {
    let folder = Folder::new();
    let (own, stranger) = (address(63), address(64));
    let copy = folder.path().join("copy.db");
    let options = ["--backup", arg(&copy)];
    for _ in 0..2 {
        let server = Server::start(own, &folder, &options);
        assert_eq!(server.stop("TERM"), Some(0));
    }
    let other = folder.path().join("other.db");
    let output = output_of(2, &Server::arguments(stranger, &other, &options));
    assert_contains(&output, &[&format!("a backup of the WINS server {own}")]);
    // With the arguments swapped, the backup would replace the original.
    let before = fs::read(folder.store()).expect("a database");
    let swapped = Server::arguments(own, &copy, &["--backup", arg(&folder.store())]);
    let output = output_of(2, &swapped);
    assert_contains(&output, &["live database rather than a backup"]);
    assert!(fs::read(folder.store()).expect("still there") == before);
}

#[test]
fn a_recording_is_not_taken_for_a_backup() {
    let folder = Folder::new();
    let recording = folder.path().join("recording");
    // The second recording starts with a database that has an ID.
    for _ in 0..2 {
        let server = Server::start(address(66), &folder, &["--record", arg(&recording)]);
        assert_eq!(server.stop("TERM"), Some(0));
    }
    let arguments = Server::arguments(address(66), &folder.store(), &["--backup", arg(&recording)]);
    assert_contains(&output_of(2, &arguments), &["is not a winstorm WINS database"]);
}

#[test]
fn an_unwritable_backup_is_reported_at_startup() {
    let folder = Folder::new();
    for place in [folder.path().join("nowhere").join("copy"), folder.path().to_path_buf()] {
        let options = ["--backup", arg(&place)];
        let output = output_of(4, &Server::arguments(address(62), &folder.store(), &options));
        assert_contains(&output, &["error: --backup"]);
    }
}

#[test]
fn a_failed_last_backup_gives_exit_code_4() {
    let folder = Folder::new();
    let place = folder.path().join("copies");
    fs::create_dir(&place).expect("a folder");
    let server = Server::start(address(65), &folder, &["--backup", arg(&place.join("copy"))]);
    fs::remove_dir(&place).expect("it is empty");
    assert_eq!(server.stop("TERM"), Some(4));
}
