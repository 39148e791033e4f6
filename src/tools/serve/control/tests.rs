//! Tests of control sessions against a server in memory.

use super::export::{Export, RecordLine};
use super::fuzz::{MemoryServer, fuzz_control};
use super::request::SLICE;
use super::session::{DISK_TIMEOUT, REQUEST_MAX, Session};
use super::target::Target;
use serde_json::{Value, json};
use std::net::Ipv4Addr;
use winstorm_netbios::wins::{Owner, VERSION_JUMP};
use winstorm_wire::{CodePage, NetbiosName, ScopeId};

const OWN: &str = "10.0.0.5";
const OTHER: &str = "10.0.0.6";

fn lines(bytes: &[u8]) -> Vec<Value> {
    serde_json::Deserializer::from_slice(bytes).into_iter().map(Result::unwrap).collect()
}

fn ask(server: &mut MemoryServer, request: Value) -> Value {
    lines(&server.converse(format!("{request}\n").as_bytes())).pop().unwrap()
}

fn list(server: &mut MemoryServer, mut filter: Value) -> Vec<Value> {
    filter["command"] = "list".into();
    let all = lines(&server.converse(format!("{filter}\n").as_bytes()));
    all.iter().filter_map(|line| line.get("record").cloned()).collect()
}

fn record(name: &str, owner: &str, version: usize) -> Value {
    json!({
        "name": name, "scope": "", "kind": "unique", "state": "active", "static": false,
        "node_type": "H", "owner": owner, "version": version, "expires": 900,
        "addresses": [{ "address": "10.0.0.9", "owner": owner, "expires": 900 }],
    })
}

fn restore(server: &mut MemoryServer, records: &[Value]) -> Value {
    ask(server, json!({ "command": "restore-records", "code_page": 850, "records": records }))
}

fn with_replicas(count: usize) -> MemoryServer {
    let mut server = MemoryServer::new();
    let records = Vec::from_iter((1..=count).map(|n| record(&format!("PC-{n}"), OTHER, n)));
    for slice in records.chunks(SLICE) {
        assert_eq!(restore(&mut server, slice)["ok"]["restored"], slice.len());
    }
    server
}

fn session(server: &MemoryServer, request: Value) -> Session {
    let mut session = Session::new(server.time);
    session.receive(format!("{request}\n").as_bytes());
    session
}

/// Runs `session` until it must wait, and takes its output.
fn run(session: &mut Session, server: &mut MemoryServer) -> String {
    while session.step(server) {}
    String::from_utf8(std::mem::take(&mut session.output)).unwrap()
}

fn add(name: &str) -> Value {
    json!({ "command": "add", "name": name, "addresses": ["10.0.0.9"] })
}

#[test]
fn a_change_is_acknowledged_only_when_it_is_durable() {
    let mut server = MemoryServer::new();
    let mut session = session(&server, add("FILES"));
    assert_eq!(run(&mut session, &mut server), "");
    server.commit();
    assert!(run(&mut session, &mut server).starts_with(r#"{"ok":"#));
}

#[test]
fn a_failing_or_hanging_disk_is_reported_and_later_changes_are_not_made() {
    let mut server = MemoryServer::new();
    let mut first = session(&server, add("FIRST"));
    run(&mut first, &mut server);
    server.time += DISK_TIMEOUT;
    assert!(run(&mut first, &mut server).contains("in effect but not saved"));
    server.disk_error = Some("no space".into());
    let mut second = session(&server, add("SECOND"));
    assert!(run(&mut second, &mut server).contains("no space. Nothing was changed"));
    assert_eq!(list(&mut server, json!({})).len(), 3);
    assert_eq!(ask(&mut server, json!({ "command": "status" }))["ok"]["healthy"], false);
}

#[test]
fn a_listing_waits_for_its_reader_and_lists_each_lasting_record_once() {
    let mut server = with_replicas(3 * SLICE);
    let mut session = session(&server, json!({ "command": "list" }));
    let mut text = run(&mut session, &mut server);
    assert_eq!(text.lines().count(), SLICE);
    for name in ["PC-1", "PC-700"] {
        ask(&mut server, json!({ "command": "tombstone", "name": name }));
    }
    ask(&mut server, json!({ "command": "delete", "name": "PC-701" }));
    while !session.wants_input() {
        text += &run(&mut session, &mut server);
    }
    assert_eq!(text.matches(r#"{"record":"#).count(), 3 * SLICE - 1);
    assert_eq!(["\"PC-1<", "\"PC-700<"].map(|name| text.matches(name).count()), [1, 1]);
}

#[test]
fn records_are_found_by_name_address_owner_state_and_origin() {
    let mut server = with_replicas(12);
    ask(&mut server, json!({ "command": "add", "name": "FILES", "addresses": ["10.0.0.7"] }));
    ask(&mut server, json!({ "command": "delete", "name": "FILES#03" }));
    for (filter, count) in [
        (json!({ "pattern": "pc-1" }), 1),
        (json!({ "pattern": "*-1?" }), 3),
        (json!({ "pattern": "*1*" }), 4),
        (json!({ "pattern": "*#00" }), 1),
        (json!({ "pattern": "FILES<20>" }), 1),
        (json!({ "address": "10.0.0.7" }), 3),
        (json!({ "owner": OTHER }), 12),
        (json!({ "state": "tombstone" }), 1),
        (json!({ "static": true }), 2),
        (json!({ "static": true, "owner": OTHER }), 0),
    ] {
        assert_eq!(list(&mut server, filter.clone()).len(), count, "{filter}");
    }
}

#[test]
fn refused_requests_change_nothing() {
    let mut server = with_replicas(1);
    let before = list(&mut server, json!({}));
    let dynamic =
        |name| json!({ "command": "add", "name": name, "addresses": [OTHER], "dynamic": true });
    for (request, why) in [
        (json!({ "command": "add", "name": "A" }), "needs one address"),
        (json!({ "command": "add", "name": "A", "addresses": ["224.0.0.1"] }), "host address"),
        (json!({ "command": "add", "name": "PC-1#20", "type": "group" }), "already exists"),
        (dynamic("WPAD"), "--static-only"),
        (dynamic("PC-1"), "delete it first"),
        (json!({ "command": "delete", "name": "PC-1#00" }), "the database has PC-1<20>"),
        (json!({ "command": "delete-owner", "owner": OWN }), "is this server"),
        (json!({ "command": "delete-owner", "owner": "10.9.9.9" }), "not an owner"),
        (json!({ "command": "pull", "partner": "10.9.9.9" }), "not a replication partner"),
        (json!({ "command": "backup" }), "without --backup"),
        (json!({ "command": "status", "extra": 1 }), "unknown field"),
        (json!({ "command": "list", "pattern": "x".repeat(REQUEST_MAX) }), "longer than"),
        (
            json!({ "command": "restore-begin", "owners": [{ "address": OWN, "version": u64::MAX }] }),
            "too high",
        ),
    ] {
        let response = ask(&mut server, request);
        assert!(
            response["refused"].as_str().is_some_and(|reason| reason.contains(why)),
            "{response}"
        );
    }
    assert_eq!(list(&mut server, json!({})), before);
}

#[test]
fn an_owner_is_deleted_in_slices() {
    let mut server = with_replicas(2 * SLICE + 1);
    let mut session = session(&server, json!({ "command": "delete-owner", "owner": OTHER }));
    for left in [SLICE + 1, 1, 0, 0] {
        assert_eq!(run(&mut session, &mut server), "");
        assert_eq!(server.wins().core().names.len(), left);
        server.commit();
    }
    assert!(run(&mut session, &mut server).contains("513 records"));
    assert_eq!(server.wins().core().owner_versions().count(), 1);
}

#[test]
fn an_administrator_is_told_that_a_name_would_change_in_replication() {
    let mut server = MemoryServer::new();
    for is_dynamic in [false, true] {
        let mut request = add("PRINTER#20");
        request["scope"] = r"LAB\x00".into();
        request["dynamic"] = is_dynamic.into();
        let answer = ask(&mut server, request).to_string();
        assert!(answer.contains("would change in replication"), "{answer}");
    }
    let mut exported = record("PRINTER", OTHER, 1);
    exported["scope"] = r"LAB\x00".into();
    let counts = json!({ "restored": 0, "skipped": 0, "blocked": 1 });
    assert_eq!(restore(&mut server, &[exported])["ok"], counts);
    assert_eq!(server.wins().core().names.len(), 0);
}

#[test]
fn a_restore_renumbers_owned_records_and_raises_other_owners_last() {
    let mut server = MemoryServer::new();
    ask(&mut server, add("EARLY#20"));
    let owners = json!([{ "address": OWN, "version": 50 }, { "address": OTHER, "version": 7 }]);
    ask(&mut server, json!({ "command": "restore-begin", "owners": owners }));
    let records = [("MINE", OWN, 1), ("THEIRS", OTHER, 9), ("EARLY", OWN, 2), ("WPAD", OWN, 3)];
    let records = records.map(|(name, owner, version)| record(name, owner, version));
    let counts = json!({ "restored": 2, "skipped": 1, "blocked": 1 });
    assert_eq!(restore(&mut server, &records)["ok"], counts);

    let other = Owner(Ipv4Addr::new(10, 0, 0, 6));
    assert_eq!(server.wins().core().names.maximum(other).0, 0);
    ask(&mut server, json!({ "command": "restore-end", "owners": owners }));
    assert_eq!(server.wins().core().names.maximum(other).0, 7);
    let versions =
        Vec::from_iter(list(&mut server, json!({})).iter().map(|record| record["version"].clone()));
    assert_eq!(versions, [VERSION_JUMP + 52, VERSION_JUMP + 51, 9]);
    assert_eq!(restore(&mut server, &records)["ok"]["restored"], 0);
    assert_eq!(restore(&mut server, &[record("SUPERSEDED", OTHER, 6)])["ok"]["restored"], 0);
}

#[test]
fn every_byte_of_a_name_or_scope_is_escaped_and_survives_an_export() {
    let page = CodePage::DEFAULT;
    let line: RecordLine = serde_json::from_value(record("A", OWN, 1)).unwrap();
    let mut record = line.to_record(page).unwrap();
    for byte in 0..=u8::MAX {
        for (padding, at) in [(b' ', 0), (b' ', 14), (0, 0), (b'A', 7), (b'a', 14), (byte, 15)] {
            let mut name = [padding; 16];
            name[at] = byte;
            record.name = NetbiosName::from_bytes(name);
            record.scope = ScopeId::replicated(&[b'a', byte]).unwrap();
            let line = RecordLine::new(&record, page);
            assert!(
                !line.name.contains(char::is_control) && !line.scope.contains(char::is_control)
            );
            assert_eq!(line.to_record(page).as_ref(), Ok(&record));
        }
    }
}

#[test]
fn an_incomplete_or_unknown_export_is_rejected() {
    let header = r#"{"winstorm-export":{"version":1,"server":"10.0.0.5","code_page":850}}"#;
    let line = json!({ "record": record("A", OWN, 1) });
    let good = format!("{header}\n{line}\n{{\"end\":{{}}}}\n");
    assert_eq!(Export::read(good.as_bytes()).unwrap().records.len(), 1);
    for (text, why) in [
        (format!("{header}\n{line}\n"), "line 3: the export is incomplete"),
        (good.replacen(":1,", ":3,", 1), "format version 3"),
        (good.replace("\"A\"", "\"\""), "line 2"),
        (good.repeat(2), "follow the end line"),
        (String::new(), "not written by"),
    ] {
        let error = Export::read(text.as_bytes()).unwrap_err();
        assert!(error.contains(why), "{error}");
    }
}

#[test]
fn damaged_requests_cause_no_panic() {
    let request = json!({
        "command": "restore-records", "code_page": 850, "records": [record("FILES", OWN, 1)],
    });
    let good = format!("{request}\n{}\n{{\"command\":\"scavenge\"}}\n", add("FILES")).into_bytes();
    for at in 0..good.len() {
        let mut damaged = good.clone();
        damaged[at] = b"9\n\\\xff"[at % 4];
        fuzz_control(&damaged);
    }
}
