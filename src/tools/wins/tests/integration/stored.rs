//! Opens the files that earlier builds wrote (`tests/stored`), and compares what they hold.
//!
//! The expected records are those that the earlier build exported. The recordings are read in
//! `recordings` and `with_winstorm`.

use crate::support::files::{arg, read_file};
use crate::support::loopback::{Folder, Server};
use crate::support::program::{CommandExt, expect_code, winstorm_wins};
use serde_json::Value;
use std::fs;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use winstorm_base::SortedMap;

/// The folders in `tests/stored`.
pub(crate) const BUILDS: [&str; 2] = ["6aa96548", "0.3.0"];
/// The server that the stored databases belong to.
const OWNER: Ipv4Addr = Ipv4Addr::new(127, 77, 0, 1);

/// A temporary copy of the files that one build wrote.
pub(crate) struct Stored(Folder);

impl Stored {
    pub(crate) fn unpack(build: &str) -> Stored {
        let folder = Folder::new();
        let source = winstorm_test_support::root().join("tests/stored").join(build).join("server");
        for entry in source.read_dir().unwrap() {
            let entry = entry.unwrap();
            fs::copy(entry.path(), folder.path().join(entry.file_name())).unwrap();
        }
        Command::new("gzip").args(["-dr", arg(folder.path())]).finish().expect_code(0);
        Stored(folder)
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Returns a copy of the recording with a change in its header, as if its build had behaved
    /// differently. The header of these formats has no checksum.
    pub(crate) fn with_other_header(&self, old: &str, new: &str) -> PathBuf {
        let mut bytes = fs::read(self.path("recording")).unwrap();
        let at = bytes.windows(old.len()).position(|text| text == old.as_bytes()).unwrap();
        bytes.splice(at..at + old.len(), new.bytes());
        // The header's length follows the magic number and the format.
        let length = bytes[16..].first_chunk_mut().unwrap();
        *length = (u32::from_le_bytes(*length) + new.len() as u32 - old.len() as u32).to_le_bytes();
        fs::write(self.path("changed"), bytes).unwrap();
        self.path("changed")
    }

    /// Asserts that the database `store` has the records that the earlier build exported.
    pub(crate) fn assert_holds_the_export(&self, store: &str) {
        assert_same(&self.served(store, &[]), &self.exported("export.jsonl"), &ALL_FIELDS);
    }

    /// Serves the database `store`. The address is fixed, so each server has its own ports.
    fn serve(&self, store: &str, options: &[&str]) -> Server {
        static STARTED: AtomicU32 = AtomicU32::new(0);
        let first = 22_000 + std::process::id() % 100 * 100;
        let port = (first + STARTED.fetch_add(1, Ordering::Relaxed)).to_string();
        let mut command = winstorm_wins(&["serve", "--store", arg(&self.path(store))]);
        command.args(["--name", "WINS-A", "--listen", &OWNER.to_string()]);
        command.args(["--name-port", &port, "--replication-port", &port]).args(options);
        let mut server = Server::from_command(OWNER, command);
        server.wait_for_log("serving as");
        server
    }

    /// Returns the records that a server has when it is started on `store`.
    fn served(&self, store: &str, options: &[&str]) -> SortedMap<String, Value> {
        let server = self.serve(store, options);
        let found = records(&self.admin(store, &["export"]));
        assert_eq!(server.stop("TERM"), Some(0));
        found
    }

    fn admin(&self, store: &str, command: &[&str]) -> String {
        expect_code(0, &[&["admin", "--store", arg(&self.path(store))], command].concat()).stdout
    }

    fn exported(&self, name: &str) -> SortedMap<String, Value> {
        records(&read_file(self.path(name)))
    }
}

/// Returns the records of an export by name, without those that a server registers at each start.
fn records(export: &str) -> SortedMap<String, Value> {
    let mut records = SortedMap::new();
    for line in export.lines() {
        let record = serde_json::from_str::<Value>(line).unwrap()["record"].take();
        let Some(name) = record["name"].as_str() else { continue };
        if !name.starts_with("WINS-A<") && !name.starts_with("WORKGROUP<") {
            records.insert(name.to_string(), record);
        }
    }
    records
}

/// Asserts that `found` has the same names as `expected`, with the same values of `fields`.
#[track_caller]
fn assert_same(
    found: &SortedMap<String, Value>,
    expected: &SortedMap<String, Value>,
    fields: &[&str],
) {
    assert!(expected.len() >= 16, "{expected:?}");
    assert_eq!(Vec::from_iter(found.keys()), Vec::from_iter(expected.keys()));
    for (name, record) in expected {
        for field in fields {
            assert!(record.get(field).is_some(), "{name} has no {field}");
            assert_eq!(found[name][field], record[field], "{name}: {field}");
        }
    }
}

const ALL_FIELDS: [&str; 9] =
    ["scope", "kind", "state", "static", "node_type", "owner", "version", "expires", "addresses"];

#[test]
fn a_database_opens_whole() {
    for stored in BUILDS.map(Stored::unpack) {
        // The second start reads what this build has made of the files.
        for _ in 0..2 {
            stored.assert_holds_the_export("wins.redb");
        }
    }
}

#[test]
fn the_journal_of_a_killed_server_is_applied() {
    for stored in BUILDS.map(Stored::unpack) {
        let found = stored.served("killed.redb", &[]);
        assert_same(&found, &stored.exported("killed.jsonl"), &ALL_FIELDS);
        assert!(found.contains_key("JOURNALED<20>") && !found.contains_key("EARLIER<20>"));
    }
}

#[test]
fn a_backup_is_served_and_is_restored() {
    for stored in BUILDS.map(Stored::unpack) {
        let expected = stored.exported("export.jsonl");
        fs::copy(stored.path("backup"), stored.path("copy")).unwrap();
        assert_same(&stored.served("copy", &[]), &expected, &ALL_FIELDS);
        let found = stored.served("lost", &["--restored", "--backup", arg(&stored.path("backup"))]);
        assert_same(&found, &expected, &ALL_FIELDS);
    }
}

#[test]
fn a_backup_and_a_journal_replace_a_damaged_database() {
    for stored in BUILDS.map(Stored::unpack) {
        fs::write(stored.path("killed.redb"), []).unwrap();
        let found = stored.served("killed.redb", &["--backup", arg(&stored.path("backup"))]);
        assert_same(&found, &stored.exported("killed.jsonl"), &ALL_FIELDS);
    }
}

#[test]
fn a_pulled_database_is_served() {
    for stored in BUILDS.map(Stored::unpack) {
        let mut expected = stored.exported("export.jsonl");
        // Replication carries neither released records nor times.
        expected.retain(|_, record| record["state"] != "released");
        let fields = ["kind", "state", "static", "node_type", "owner", "version"];
        let found = stored.served("pulled.redb", &[]);
        assert_same(&found, &expected, &fields);
        assert_eq!(found["FILES<20>"]["addresses"][0]["address"], "127.77.0.11");
    }
}

#[test]
fn an_export_is_restored() {
    for stored in BUILDS.map(Stored::unpack) {
        let _server = stored.serve("new", &[]);
        stored.admin("new", &["restore", arg(&stored.path("export.jsonl"))]);
        let found = records(&stored.admin("new", &["export"]));
        // A restore gives the server's own records new versions.
        let fields = Vec::from_iter(ALL_FIELDS.into_iter().filter(|&field| field != "version"));
        assert_same(&found, &stored.exported("export.jsonl"), &fields);
    }
}
