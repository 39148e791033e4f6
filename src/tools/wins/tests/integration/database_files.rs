//! Tests what a starting server says about a database that is new, shortened or of a later format.

use crate::support::assert_contains;
use crate::support::files::{arg, contents};
use crate::support::loopback::{Client, Folder, Server, address};
use crate::support::program::{CommandExt, PROGRAM};
use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Command;
use winstorm_serve::journal_path;

/// Asserts that the server refuses to start, and creates or changes no file. Returns its message.
fn refusal(own: Ipv4Addr, folder: &Folder, options: &[&str]) -> String {
    // A killed server leaves its socket behind, which cannot be read.
    let _ = fs::remove_file(folder.path().join("wins.db.control"));
    let before = contents(folder.path());
    let mut serve = Command::new("timeout");
    serve.args(["20", PROGRAM]).args(Server::arguments(own, &folder.store(), options));
    let output = serve.finish().expect_code(4).stderr;
    assert!(contents(folder.path()) == before, "the files must be unchanged");
    output
}

#[test]
fn a_new_database_is_reported() {
    let folder = Folder::new();
    for is_new in [true, false] {
        let server = Server::start(address(151), &folder, &[]);
        let log = server.log();
        let warning = log.iter().find(|line| line.contains("new, empty database"));
        assert_eq!(warning.is_some(), is_new, "{log:?}");
        if let Some(warning) = warning {
            assert_contains(warning, &["WARN", arg(&folder.store())]);
        }
        assert_eq!(server.stop("TERM"), Some(0));
    }
}

#[test]
fn a_journal_that_was_cut_at_a_step_of_its_growth_is_damaged() {
    const STEP: usize = 512 << 10;
    let (folder, own) = (Folder::new(), address(152));
    let backup = folder.path().join("backup");
    let server = Server::start(own, &folder, &["--backup", arg(&backup)]);
    let client = Client::new(address(153), &server);
    // Each commit takes a sector of 512 bytes.
    client.register_many("HOST", 1100);
    let mut back_up = Command::new(PROGRAM);
    back_up.args(["admin", "backup", "--store", arg(&folder.store())]).finish().expect_code(0);
    server.stop("KILL");
    let journal = journal_path(&folder.store());
    let whole = fs::read(&journal).unwrap();
    assert_eq!(whole.len(), 2 * STEP);
    fs::write(&journal, &whole[..STEP]).unwrap();

    assert_contains(&refusal(own, &folder, &[]), &["its journal is truncated", "--restored"]);
    let server = Server::start(own, &folder, &["--backup", arg(&backup)]);
    assert_contains(&server.log().join("\n"), &["its journal is truncated", "Restored the backup"]);
    assert_eq!(client.count_known("HOST", 1100), 1100);
}

#[test]
fn a_journal_of_a_later_format_is_refused() {
    for signal in ["TERM", "KILL"] {
        let (folder, own) = (Folder::new(), address(154));
        let backup = folder.path().join("backup");
        let options = ["--backup", arg(&backup), "--restored"];
        Server::start(own, &folder, &options).stop(signal);
        let journal = journal_path(&folder.store());
        let mut bytes = fs::read(&journal).unwrap();
        bytes[..4].copy_from_slice(b"WSJ7");
        fs::write(&journal, bytes).unwrap();
        let words = "the journal has format 7, but this program reads formats 2 and 3";
        for options in [&[], &options[..2], &options] {
            assert_contains(&refusal(own, &folder, options), &[words, "admin export"]);
        }
        fs::remove_file(folder.store()).unwrap();
        assert_contains(&refusal(own, &folder, &[]), &[words]);
    }
}

fn set_format(database: &Path, format: u64) {
    let database = redb::Database::open(database).unwrap();
    let transaction = database.begin_write().unwrap();
    let meta = redb::TableDefinition::<&str, u64>::new("meta");
    transaction.open_table(meta).unwrap().insert("winstorm-wins-format", format).unwrap();
    transaction.commit().unwrap();
}

#[test]
fn a_database_or_backup_of_a_later_format_is_refused() {
    let (folder, own) = (Folder::new(), address(155));
    let backup = folder.path().join("backup");
    let options = ["--backup", arg(&backup)];
    for _ in 0..2 {
        assert_eq!(Server::start(own, &folder, &options).stop("TERM"), Some(0));
    }
    let words = "the database has format 7, but this program reads format";

    // The older generation must not take the place of a backup that is intact.
    let whole = fs::read(folder.store()).unwrap();
    fs::write(folder.store(), []).unwrap();
    set_format(&backup, 7);
    assert_contains(&refusal(own, &folder, &options), &[arg(&backup), words]);

    fs::write(folder.store(), whole).unwrap();
    set_format(&folder.store(), 7);
    assert_contains(&refusal(own, &folder, &options), &[words]);
    fs::remove_file(journal_path(&folder.store())).unwrap();
    assert_contains(&refusal(own, &folder, &[]), &[words]);
}
