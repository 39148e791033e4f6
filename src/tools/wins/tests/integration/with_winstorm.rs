//! Tests the commands of `winstorm` that read a live server or its recording.
//!
//! Cargo builds only this package's program for these tests, so they are ignored by default. Run them
//! from the root of the workspace, with `cargo test -- --ignored with_winstorm`.

use crate::stored::{BUILDS, Stored};
use crate::support::assert_contains;
use crate::support::files::{arg, read_file};
use crate::support::loopback::{Client, Folder, Server, address};
use crate::support::program::{CommandExt, Finished, PROGRAM, output_of};
use serde_json::Value;
use std::fs;
use std::path::Path;
use std::process::Command;

fn run(arguments: &[&str]) -> Finished {
    let program = Path::new(PROGRAM).with_file_name("winstorm");
    assert!(program.exists(), "{} has not been built", program.display());
    Command::new(program).args(arguments).finish()
}

/// Runs `winstorm`, asserts its exit code, and returns its output with single spaces between the words.
fn winstorm(code: i32, arguments: &[&str]) -> String {
    let text = run(arguments).expect_code(code).text();
    Vec::from_iter(text.split_whitespace()).join(" ")
}

fn audit(files: &[&str]) -> Value {
    run(&[&["audit", "--format", "json"], files].concat()).expect_code(0).json()
}

/// Asserts that an audit found the same traffic as `earlier`, the audit of the build that made the
/// recording.
fn assert_same_traffic(found: &Value, earlier: &Path) {
    let expected: Value = serde_json::from_str(&read_file(earlier)).unwrap();
    assert!(found["standings"]["depends"].as_u64() > Some(0));
    for field in ["clients", "servers", "standings", "query_packets", "span_s", "unread"] {
        assert_eq!(found[field], expected[field], "{field}");
    }
    for field in ["packets", "port_137"] {
        assert_eq!(found["files"][0][field], expected["files"][0][field], "{field}");
    }
}

#[test]
#[ignore = "needs the program winstorm"]
fn a_partner_gets_the_records_and_a_non_partner_gets_advice() {
    let (folder, [own, partner, stranger, client]) = (Folder::new(), [70, 71, 72, 73].map(address));
    let server = Server::start(own, &folder, &["--partner", &partner.to_string()]);
    Client::new(client, &server).register("LEDGER", 0x20);
    let (out, port) = (folder.path().join("ours.toml"), server.replication().port());
    let import = |code, from, more: &str| {
        let line = format!("import --server {own} --port {port} --from {from} {more} --out");
        winstorm(code, &Vec::from_iter(line.split_whitespace().chain([arg(&out)])))
    };
    let windows = format!("netsh wins server {own} add partner server={stranger} type=2");
    assert_contains(
        &import(4, stranger, ""),
        &[&windows, &format!("objectClass: wreplPartner address: {stranger}")],
    );
    assert!(!out.exists());
    assert_contains(&import(0, partner, ""), &["winstorm retire"]);
    let state = winstorm(0, &["show", arg(&out), "--at", "10min", "--verbose"]);
    // The owner and the version precede the expiry, which only a dynamic record has.
    let (_, record) = state.split_once("LEDGER<20> unique active ").expect(&state);
    let rest = record.splitn(3, ' ').last().unwrap_or_default();
    assert!(rest.starts_with(&format!("in 5 d 23 h {client} ")), "{state}");
    assert_contains(&import(2, partner, ""), &["already exists"]);
    let shown = import(0, partner, "--force --anonymous") + &read_file(&out);
    assert!(!shown.to_uppercase().contains("LEDGER"), "{shown}");
}

#[test]
#[ignore = "needs the program winstorm"]
fn a_recording_of_serve_is_audited_with_its_answers() {
    let folder = Folder::new();
    let recording = folder.path().join("recording").display().to_string();
    let server = Server::start(address(231), &folder, &["--record", &recording, "--any-partner"]);
    Client::new(address(232), &server).register("ERP", 0x20);
    assert!(Client::new(address(233), &server).query("ERP", 0x20).is_some());
    let (at, port) = (server.address.to_string(), server.replication().port().to_string());
    output_of(0, &["pull", "--server", &at, "--port", &port]);
    assert_eq!(server.stop("TERM"), Some(0));
    let output = winstorm(0, &["audit", &recording]);
    assert_contains(&output, &[&format!("only WINS resolved it (WINS {}", address(232))]);
    assert_contains(&output, &[&format!("pulls from {}", address(231))]);
    assert!(!output.contains("(0 records)") && !output.contains("TCP port 42"), "{output}");
}

#[test]
#[ignore = "needs the program winstorm"]
fn the_recordings_of_earlier_builds_are_audited_and_imported() {
    for stored in BUILDS.map(Stored::unpack) {
        let recording = stored.path("recording");
        assert_same_traffic(&audit(&[arg(&recording)]), &stored.path("audit.json"));
        assert_same_traffic(&audit(&[arg(&stored.path("storm"))]), &stored.path("storm.json"));
        assert_contains(
            &winstorm(0, &["import", arg(&recording)]),
            &[
                "12 computers, 1 subnet, 21 WINS records",
                "wins-a 127.77.0.1 WINS, pulls from wins-b; 7 static records",
                r#"{ name = "PLOTTER", addresses = ["127.77.0.31"] }"#,
                r#"[host.remote] on = "net-127-77" address = "127.77.0.20""#,
            ],
        );
    }
}

#[test]
#[ignore = "needs the program winstorm"]
fn an_earlier_recording_is_audited_although_it_does_not_replay_exactly() {
    for stored in BUILDS.map(Stored::unpack) {
        for (old, new) in [
            // The server stores another time in a released record.
            (r#""extinction_ns":null"#, r#""extinction_ns":172800000000000"#),
            // A setting is unknown to this build, and another one is missing.
            ("migrate_on", "migrate_up"),
        ] {
            let found = audit(&[arg(&stored.with_other_header(old, new))]);
            assert_same_traffic(&found, &stored.path("audit.json"));
            if old.contains("extinction") {
                assert_contains(&found["notes"].to_string(), &["responses were reconstructed"]);
            }
        }
    }
}

#[test]
#[ignore = "needs the program winstorm"]
fn the_recordings_of_several_runs_are_audited_together() {
    let (folder, kept) = (Folder::new(), Folder::new());
    let recording = kept.path().join("traffic");
    let [own, client, partner] = [156, 157, 158].map(address);
    for run in 0..3 {
        let server = Server::start(own, &folder, &["--record", arg(&recording), "--any-partner"]);
        let name = format!("HOST-{run}");
        Client::new(client, &server).register(&name, 0x20);
        // The same pull at the same point of each run gets the same made-up TCP port.
        let port = server.replication().port();
        let pull = format!("pull --server {own} --port {port} --from {partner}");
        output_of(0, &Vec::from_iter(pull.split(' ')));
        assert!(Client::new(partner, &server).query(&name, 0x20).is_some());
        assert_eq!(server.stop("TERM"), Some(0));
    }
    fs::copy(&recording, kept.path().join("traffic.copy")).unwrap();
    let found = audit(&[arg(kept.path())]);
    let files = found["files"].as_array().unwrap().iter();
    let names = files.map(|file| file["name"].as_str().unwrap().rsplit('/').next().unwrap());
    assert_eq!(Vec::from_iter(names), ["traffic.1", "traffic.2", "traffic"]);
    assert_eq!(found["query_packets"], 3);
    assert_eq!(found["unread"], serde_json::json!([]));
    assert_contains(&found["notes"].to_string(), &["traffic.copy: counted once"]);
    // Only the last pull has all three names, beside the server's own five.
    assert_contains(&winstorm(0, &["import", arg(kept.path())]), &["8 WINS records"]);
}

#[test]
#[ignore = "needs the program winstorm"]
fn an_audit_says_what_is_wrong_with_a_recording() {
    let stored = Stored::unpack("0.3.0");
    let recording = stored.path("recording");
    let whole = fs::read(&recording).unwrap();
    let mut damaged = whole.clone();
    damaged[whole.len() - 500] ^= 1;
    for (bytes, code, words) in [
        (&[&whole[..15], &[9], &whole[16..]].concat()[..], 2, "format version 9"),
        (&whole[..2000], 2, "the header is truncated"),
        (&damaged, 2, "is damaged at input"),
        (&whole[..whole.len() - 500], 0, "truncated or corrupt after"),
    ] {
        fs::write(&recording, bytes).unwrap();
        assert_contains(&winstorm(code, &["audit", arg(&recording)]), &[words]);
    }
}
