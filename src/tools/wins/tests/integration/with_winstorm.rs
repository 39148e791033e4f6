//! Tests the commands of `winstorm` that read a live server or its recording.
//!
//! Cargo builds only this package's program for these tests, so they are ignored by default. Run them
//! from the root of the workspace, with `cargo test -- --ignored with_winstorm`.

use crate::support::assert_contains;
use crate::support::files::{arg, read_file};
use crate::support::loopback::{Client, Folder, Server, address};
use crate::support::program::{CommandExt, PROGRAM, output_of};
use std::path::Path;
use std::process::Command;

/// Runs `winstorm`, asserts its exit code, and returns its output with single spaces between the words.
fn winstorm(code: i32, arguments: &[&str]) -> String {
    let program = Path::new(PROGRAM).with_file_name("winstorm");
    assert!(program.exists(), "{} has not been built", program.display());
    let text = Command::new(program).args(arguments).finish().expect_code(code).text();
    Vec::from_iter(text.split_whitespace()).join(" ")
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
