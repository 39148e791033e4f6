//! End-to-end tests of the server's safe defaults: backups survive the loss or confusion of
//! databases, seeds are random, and WPAD cannot be registered.

use crate::support::loopback::{Client, Folder, Server, address};
use crate::support::program::output_of;
use std::fs;
use std::path::PathBuf;
use winstorm_netbios::wins::WinsStore;
use winstorm_serve::StoreFile;
use winstorm_wins_common::record::Recording;
use winstorm_wire::name_service::Rcode;

/// A server address with a database `wins.db` and a backup `copy`.
struct Site {
    folder: Folder,
    host: u8,
}

impl Site {
    /// Creates a database and three generations of backups, with the names A, AB and ABC.
    fn new(host: u8) -> Site {
        let site = Site { folder: Folder::new(), host };
        for name in ["A", "B", "C"] {
            site.run(name, "TERM", &[]);
        }
        site
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn copy(&self) -> String {
        self.path("copy").display().to_string()
    }

    /// Starts the server, registers `name` and stops the server with `signal`. Returns the
    /// one-letter names that the server knew at startup.
    fn run(&self, name: &str, signal: &str, options: &[&str]) -> String {
        let copy = self.copy();
        let options = [&["--backup", &copy], options].concat();
        let server = Server::start(address(self.host), &self.folder, &options);
        let client = Client::new(address(self.host + 1), &server);
        let known =
            ('A'..='F').filter(|letter| client.query(&letter.to_string(), 0).is_some()).collect();
        assert_eq!(client.register(name, 0), Rcode::Ok);
        assert_eq!(server.stop(signal), (signal == "TERM").then_some(0));
        known
    }

    /// Asserts that the server refuses to start with `words`, and leaves the backup unchanged.
    fn assert_refused(&self, words: &str) {
        let (before, options) = (fs::read(self.copy()).unwrap(), ["--backup", &self.copy()]);
        let output =
            output_of(2, &Server::arguments(address(self.host), &self.folder.store(), &options));
        assert!(output.contains(words), "{output}");
        assert_eq!(fs::read(self.copy()).unwrap(), before);
    }

    /// Overwrites the first page of the database, so that `redb` cannot read its ID.
    fn destroy_header(&self) {
        let mut bytes = fs::read(self.folder.store()).unwrap();
        bytes[..4096].fill(0xAA);
        fs::write(self.folder.store(), bytes).unwrap();
    }

    fn remove(&self, names: &[&str]) {
        names.iter().for_each(|name| fs::remove_file(self.path(name)).unwrap());
    }
}

#[test]
fn a_missing_or_empty_database_is_restored() {
    let site = Site::new(244);
    site.remove(&["wins.db", "wins.db.journal"]);
    // The path may be mistyped.
    site.assert_refused("use --restored to restore the backup");
    assert_eq!(fs::read_dir(site.folder.path()).unwrap().count(), 3, "only the backups");
    assert_eq!(site.run("D", "TERM", &["--restored"]), "ABC");
    assert!(!site.path("wins.db.damaged").exists());
    fs::write(site.folder.store(), "").unwrap();
    assert_eq!(site.run("E", "KILL", &["--take-over", &address(244).to_string()]), "ABCD");
    // The last name is only in the journal.
    site.remove(&["wins.db"]);
    assert_eq!(site.run("F", "KILL", &[]), "ABCDE");
    site.remove(&["wins.db.journal"]);
    assert_eq!(site.run("F", "TERM", &[]), "ABCDE");
    site.remove(&["wins.db", "wins.db.journal", "copy.1", "copy.2"]);
    fs::write(site.copy(), "").unwrap();
    site.assert_refused("remove the empty backups");
}

#[test]
fn a_lost_journal_is_made_up_for_by_a_later_backup() {
    let site = Site::new(246);
    site.run("D", "KILL", &[]);
    let tables = fs::read(site.folder.store()).unwrap();
    site.run("E", "TERM", &[]);
    fs::write(site.folder.store(), tables).unwrap();
    site.remove(&["wins.db.journal"]);
    assert_eq!(site.run("F", "TERM", &[]), "ABCDE");
}

#[test]
fn an_older_generation_stands_in_for_a_damaged_one() {
    let site = Site::new(234);
    site.remove(&["wins.db"]);
    fs::write(site.copy(), &fs::read(site.copy()).unwrap()[..5000]).unwrap();
    assert_eq!(site.run("D", "KILL", &[]), "AB");
    assert!(site.path("copy.damaged").exists());
    site.remove(&["wins.db", "wins.db.journal", "copy.1"]);
    assert_eq!(site.run("D", "TERM", &["--restored"]), "A");
}

#[test]
fn a_damaged_backup_does_not_keep_an_intact_database_from_starting() {
    let site = Site::new(82);
    site.remove(&["copy.1", "copy.2"]);
    fs::write(site.copy(), &fs::read(site.copy()).unwrap()[..5000]).unwrap();
    assert_eq!(site.run("D", "TERM", &[]), "ABC");
}

#[test]
fn a_backup_of_another_database_is_never_replaced() {
    let site = Site::new(236);
    site.remove(&["wins.db", "wins.db.journal"]);
    // The backup appears only after a server has started with a new database.
    let late = site.path("late").display().to_string();
    let server = Server::start(address(236), &site.folder, &["--backup", &late]);
    fs::copy(site.copy(), &late).unwrap();
    assert_ne!(server.stop("TERM"), Some(0));
    assert_eq!(fs::read(late).unwrap(), fs::read(site.copy()).unwrap());
    assert!(!site.path("late.new").exists());
    site.assert_refused("a backup of a different database");
    site.destroy_header();
    site.assert_refused("a backup of a different database");
}

#[test]
fn a_database_that_lost_its_id_does_not_take_the_backup_of_another() {
    let other = Site::new(84);
    for signal in ["TERM", "KILL"] {
        let site = Site::new(84);
        site.run("D", signal, &[]);
        fs::copy(other.copy(), site.copy()).unwrap();
        fs::write(site.folder.store(), [0; 4096]).unwrap();
        site.assert_refused("a backup of a different database");
        site.remove(&["wins.db.journal"]);
        site.assert_refused("use --restored");
    }
}

#[test]
fn a_database_without_a_header_is_restored_from_its_own_backup() {
    let site = Site::new(248);
    site.destroy_header();
    assert_eq!(site.run("D", "TERM", &[]), "ABC");
}

#[test]
fn a_backup_without_an_id_is_never_replaced() {
    let site = Site::new(228);
    let store = WinsStore::open(StoreFile::open(&site.path("unserved")).unwrap()).unwrap();
    let copy = StoreFile::replace(&site.path("copy")).unwrap();
    store.begin_backup().unwrap().write(copy).unwrap();
    site.assert_refused("a backup of a different database");
}

#[test]
fn a_damaged_backup_of_another_database_is_never_replaced() {
    let (site, other) = (Site::new(80), Site::new(80));
    let mut damaged = fs::read(other.copy()).unwrap();
    damaged[..4096].fill(0xAA);
    fs::write(site.copy(), &damaged).unwrap();
    site.assert_refused("a backup of a different database");

    // Nothing tells whose backup this is, so it is kept when its turn has come.
    let unknown = &fs::read(other.copy()).unwrap()[..4096];
    fs::write(site.copy(), unknown).unwrap();
    for name in ["D", "E", "F"] {
        site.run(name, "TERM", &[]);
    }
    assert_eq!(fs::read(site.path("copy.2.damaged")).unwrap(), unknown);
}

#[test]
fn a_database_that_is_older_than_its_backup_needs_an_option() {
    let site = Site::new(238);
    let older = fs::read(site.folder.store()).unwrap();
    for name in ["D", "D1", "D2", "D3"] {
        site.run(name, "TERM", &[]);
    }
    fs::write(site.folder.store(), older).unwrap();
    site.assert_refused("newer than the database");
    assert_eq!(site.run("E", "KILL", &["--restored"]), "ABC");
    assert_eq!(site.run("F", "TERM", &[]), "ABCE");
}

#[test]
fn wpad_is_blocked_by_default_and_every_start_records_a_new_seed() {
    let folder = Folder::new();
    let recording = folder.path().join("recording");
    let shown = recording.display().to_string();
    let mut seeds = Vec::new();
    for (options, allowed) in [(&["--static-only", "none"][..], true), (&[], false)] {
        let mut server =
            Server::start(address(240), &folder, &[options, &["--record", &shown]].concat());
        let holder = Client::at_name_port(address(241), &server);
        let client = Client::new(address(242), &server);
        for name in ["WPAD", "WPAD.", "ISATAP"] {
            assert_eq!(client.register(name, 0) == Rcode::Ok, allowed);
            assert_eq!(client.query(name, 0).is_some(), allowed);
        }
        if !allowed {
            server.wait_for_log("was rejected");
            server.wait_for_log("3 more dynamic records were deleted");
            let log = server.log();
            assert_eq!(log.iter().filter(|line| line.contains("was deleted")).count(), 20);
        }
        for suffix in 0x40..0x54 {
            assert_eq!(client.register("WPAD", suffix) == Rcode::Ok, allowed);
        }
        assert_eq!(holder.register("FILES", 0), Rcode::Ok);
        assert_eq!(client.register_against("FILES", 0, &holder, true), Rcode::Active);
        assert_eq!(server.stop("TERM"), Some(0));
        output_of(0, &["admin", "replay", &shown]);
        seeds.push(Recording::read(&recording).unwrap().header.settings().unwrap().seed);
    }
    assert_ne!(seeds[0], seeds[1]);
}
