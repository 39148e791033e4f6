//! Damages a server's files, and follows the advice that the server then gives.

use super::loopback::corrupt_a_record;
use crate::support::assert_contains;
use crate::support::files::{arg, files_in};
use crate::support::loopback::{Client, Folder, Server, address};
use crate::support::program::{CommandExt, output_of, wait_for};
use std::fs;
use std::net::Ipv4Addr;
use std::process::Command;
use winstorm_serve::journal_path;

/// Asserts that the server refuses to start and changes no file. Returns its message.
fn refusal(own: Ipv4Addr, folder: &Folder, options: &[&str]) -> String {
    let files = || {
        let paths = files_in(&[folder.store().parent().expect("a folder")], &[""]);
        // The server may create an empty journal, and a killed one leaves its socket behind.
        let stored = paths.into_iter().filter(|path| path.metadata().unwrap().len() > 0);
        Vec::from_iter(stored.map(|path| (fs::read(&path).unwrap(), path)))
    };
    let before = files();
    let output = output_of(4, &Server::arguments(own, &folder.store(), options));
    assert!(files() == before, "the files must be unchanged");
    assert_contains(&output, &["the database is damaged"]);
    output
}

/// Pastes the commands in `advice` into a shell. The last one must start the server.
fn follow(advice: &str, own: Ipv4Addr) -> Server {
    let commands = Vec::from_iter(advice.lines().filter_map(|line| line.strip_prefix("  ")));
    let (start, others) = commands.split_last().expect("a command");
    for line in others {
        Command::new("sh").args(["-c", line]).finish().expect_code(0);
    }
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("exec {start}")]);
    let mut server = Server::from_command(own, shell);
    server.wait_for_log("serving as");
    server
}

/// Starts a partner of the server at `own`, which pulls every second.
fn start_partner(at: Ipv4Addr, own: Ipv4Addr, folder: &Folder) -> Server {
    Server::start(at, folder, &["--partner", &own.to_string(), "--pull-interval", "1s"])
}

// rule: start/database
#[test]
fn a_damaged_database_without_a_backup_is_left_alone() {
    let folder = Folder::new();
    let server = Server::start(address(32), &folder, &[]);
    let client = Client::new(address(33), &server);
    client.register_many("HOST", 200);
    assert_eq!(server.stop("TERM"), Some(0));
    let whole = fs::read(folder.store()).unwrap();
    let overwritten = |len, byte| [&vec![byte; len], &whole[len..]].concat();
    let in_a_record = corrupt_a_record(&folder);
    for bytes in [
        overwritten(4096, 0),
        overwritten(4096, 0xAA),
        overwritten(whole.len() / 2, 0),
        overwritten(whole.len(), 0),
        overwritten(whole.len(), 0xAA),
        whole[..whole.len() / 2].to_vec(),
        Vec::new(),
        in_a_record.clone(),
    ] {
        fs::write(folder.store(), bytes).unwrap();
        refusal(address(32), &folder, &[]);
        refusal(address(32), &folder, &["--restored"]);
    }

    let advice = refusal(address(32), &folder, &[]);
    assert_contains(&advice, &["--backup", "has no partner"]);
    let _server = follow(&advice, address(32));
    assert_eq!(client.count_known("HOST", 200), 0);
    assert_eq!(fs::read(folder.path().join("wins.db.damaged")).unwrap(), in_a_record);
}

#[test]
fn a_lost_database_is_not_taken_for_a_first_start() {
    let folder = Folder::new();
    let own = address(44);
    assert_eq!(Server::start(own, &folder, &[]).stop("TERM"), Some(0));
    fs::remove_file(folder.store()).unwrap();

    refusal(own, &folder, &["--take-over", &address(45).to_string()]);
    let typo = folder.path().join("typo");
    assert_contains(&refusal(own, &folder, &["--backup", arg(&typo)]), &["typo does not exist"]);
    let advice = refusal(own, &folder, &[]);
    assert_contains(&advice, &["missing or empty"]);
    assert_eq!(follow(&advice, own).stop("TERM"), Some(0));
}

#[test]
fn an_interrupted_first_start_is_repeated() {
    for unfinished in [Vec::new(), vec![0; 1 << 16]] {
        let folder = Folder::new();
        fs::write(folder.store(), unfinished).unwrap();
        fs::write(journal_path(&folder.store()), []).unwrap();
        assert_eq!(Server::start(address(46), &folder, &[]).stop("TERM"), Some(0));
    }
}

#[test]
fn without_a_usable_backup_the_records_return_from_a_partner() {
    let (place, other) = (Folder::new(), Folder::new());
    let folder = Folder::with_store(&place.path().join("it's $HOME.db"));
    let (own, copy) = (address(74), place.path().join("copy"));
    let partner = start_partner(address(75), own, &other);
    let options = ["--partner", &partner.address.to_string(), "--backup", arg(&copy)];
    let server = Server::start(own, &folder, &options);
    let client = Client::new(address(76), &server);
    client.register_many("HOST", 20);
    let elsewhere = Client::new(address(76), &partner);
    wait_for("the replicas", || elsewhere.count_known("HOST", 20) == 20);
    assert_eq!(server.stop("TERM"), Some(0));
    corrupt_a_record(&folder);
    corrupt_a_record(&Folder::with_store(&copy));

    let advice = refusal(own, &folder, &options);
    assert_contains(&advice, &["copy cannot be restored either", "from its partners"]);
    let server = follow(&advice, own);
    wait_for("the records", || client.count_known("HOST", 20) == 20);
    assert_eq!(server.stop("TERM"), Some(0));
}

#[test]
fn a_backup_is_completed_from_the_journal_and_the_partners() {
    let (folder, other) = (Folder::new(), Folder::new());
    let (own, copy) = (address(77), folder.path().join("copy"));
    let partner = start_partner(address(78), own, &other);
    let server = Server::start(own, &folder, &["--backup", arg(&copy)]);
    let client = Client::new(address(79), &server);
    client.register_many("HOST", 10);
    assert_eq!(server.stop("TERM"), Some(0));
    // A graceful stop clears the journal, so only the partner has a second copy of these names.
    let with_partner = ["--partner", &partner.address.to_string()];
    let server = Server::start(own, &folder, &with_partner);
    client.register_many("SHARED", 10);
    let elsewhere = Client::new(address(79), &partner);
    wait_for("the replicas", || elsewhere.count_known("SHARED", 10) == 10);
    assert_eq!(server.stop("TERM"), Some(0));
    let server = Server::start(own, &folder, &[]);
    client.register_many("LOGGED", 10);
    server.stop("KILL");
    let mut bytes = fs::read(folder.store()).unwrap();
    bytes[..4096].fill(0xAA);
    fs::write(folder.store(), bytes).unwrap();

    assert_contains(&refusal(own, &folder, &with_partner), &["--backup and its path"]);
    let _server = Server::start(own, &folder, &[with_partner, ["--backup", arg(&copy)]].concat());
    let known = ["HOST", "SHARED", "LOGGED"].map(|prefix| client.count_known(prefix, 10));
    assert_eq!(known, [10; 3]);
}

#[test]
fn a_database_that_lost_its_journal_is_used_only_on_request() {
    let folder = Folder::new();
    let server = Server::start(address(42), &folder, &[]);
    let client = Client::new(address(43), &server);
    client.register_many("OLD", 5);
    assert_eq!(server.stop("TERM"), Some(0));
    let server = Server::start(address(42), &folder, &[]);
    client.register_many("NEW", 5);
    server.stop("KILL");
    let journal = journal_path(&folder.store());
    let whole = fs::read(&journal).unwrap();
    for len in [2079, 2048, 100] {
        fs::write(&journal, &whole[..len]).unwrap();
        assert_contains(&refusal(address(42), &folder, &[]), &["its journal is truncated"]);
    }
    fs::remove_file(journal).unwrap();

    let advice = refusal(address(42), &folder, &[]);
    assert_contains(&advice, &["its journal is missing", "wins.db.journal"]);
    let _server = follow(&advice, address(42));
    assert_eq!((client.count_known("OLD", 5), client.count_known("NEW", 5)), (5, 0));
}
