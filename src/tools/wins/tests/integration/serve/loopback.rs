//! End-to-end tests of the server binary, with real datagrams and connections on the loopback
//! interface.
//!
//! Each test has its own loopback addresses and uses ports above 1023, so no privileges are needed
//! and tests do not collide, even across concurrent runs. Every wait ends on a condition; no test
//! depends on how long it takes.

use crate::support::assert_contains;
use crate::support::files::read_file;
use crate::support::loopback::{Client, Folder, Server, address};
use crate::support::program::{CommandExt, expect_code, output_of, wait_for, winstorm_wins};
use std::fs;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use winstorm_wire::name_service::{Opcode, Rcode, peek};

/// The response to a registration of a name that is in use.
const REFUSED: (Opcode, Rcode) = (Opcode::Registration, Rcode::Active);

/// Returns the opcode and response code of a response, or `None` for a request.
fn response_codes(bytes: &[u8]) -> Option<(Opcode, Rcode)> {
    let (_, flags) = peek(bytes)?;
    flags.is_response().then(|| (flags.opcode(), flags.rcode()))
}

#[test]
fn names_are_registered_resolved_and_released() {
    let folder = Folder::new();
    let server = Server::start(address(1), &folder, &["--name", "OURSRV"]);
    let client = Client::new(address(2), &server);
    assert_eq!(client.register("FILES1", 0x20), Rcode::Ok);
    assert_eq!(client.query("FILES1", 0x20), Some(vec![client.address()]));
    let other = Client::new(address(3), &server);
    other.release("FILES1", 0x20);
    assert!(client.query("FILES1", 0x20).is_some(), "only the owner can release a name");
    assert_eq!(client.release("FILES1", 0x20), Rcode::Ok);
    assert_eq!(client.query("FILES1", 0x20), None);
}

#[test]
fn the_host_answers_for_its_own_names_and_defends_them() {
    let folder = Folder::new();
    let server = Server::start(address(4), &folder, &["--name", "OURSRV", "--workgroup", "HOME"]);
    let client = Client::new(address(5), &server);
    assert_eq!(
        response_codes(&client.first_answer("OURSRV", 0x20)),
        Some(REFUSED),
        "the first response must not be a WACK"
    );
    assert_eq!(client.query("OURSRV", 0x20), Some(vec![server.address]));
    assert_eq!(client.refresh("OURSRV", 0x20), Rcode::Active);
    assert_eq!(client.release("OURSRV", 0x20), Rcode::Active);
    assert_eq!(client.query("OURSRV", 0x20), Some(vec![server.address]));
    let names = client.node_status();
    for own in ["OURSRV<00>", "OURSRV<20>", "HOME<00>"] {
        assert!(names.iter().any(|name| name == own), "{own} is missing: {names:?}");
    }
}

// rule: challenge/source-port
#[test]
fn a_name_owner_is_challenged_on_the_name_service_port() {
    let folder = Folder::new();
    let server = Server::start(address(6), &folder, &[]);
    let holder = Client::at_name_port(address(7), &server);
    assert_eq!(holder.register("PRINTER", 0x20), Rcode::Ok);
    let claimant = Client::new(address(8), &server);
    let answer = claimant.register_against("PRINTER", 0x20, &holder, true);
    assert_eq!(answer, Rcode::Active, "the owner defended the name");
    let answer = claimant.register_against("PRINTER", 0x20, &holder, false);
    assert_eq!(answer, Rcode::Ok, "the owner did not defend the name");
    assert_eq!(claimant.query("PRINTER", 0x20), Some(vec![claimant.address()]));
}

#[test]
fn a_restart_keeps_every_name_whatever_ended_the_run() {
    for commit in ["strict", "lazy"] {
        let folder = Folder::new();
        let server = Server::start(address(9), &folder, &["--commit", commit]);
        let client = Client::new(address(10), &server);
        client.register_many("HOST", 300);
        assert_eq!(server.stop("TERM"), Some(0));
        let server = Server::start(address(9), &folder, &["--commit", commit]);
        assert_eq!(client.count_known("HOST", 300), 300, "{commit}");
        assert_eq!(server.stop("INT"), Some(0));
    }
}

#[test]
fn what_a_strict_server_acknowledged_survives_a_kill() {
    let folder = Folder::new();
    let server = Server::start(address(11), &folder, &[]);
    let client = Client::new(address(12), &server);
    client.register_many("HOST", 50);
    assert_eq!(server.stop("KILL"), None);
    let _server = Server::start(address(11), &folder, &[]);
    assert_eq!(client.count_known("HOST", 50), 50);
}

#[test]
fn a_second_server_on_one_store_and_one_on_a_taken_port_refuse() {
    let folder = Folder::new();
    let server = Server::start(address(13), &folder, &[]);
    let store = folder.store();
    let output = output_of(4, &Server::arguments(address(14), &store, &[]));
    assert_contains(&output, &["open in another program"]);
    let other = folder.path().join("other.db");
    let output = output_of(4, &Server::arguments(address(13), &other, &[]));
    assert_contains(&output, &["is in use", "--name-port"]);
    let client = Client::new(address(14), &server);
    assert_eq!(client.register("STILL-THERE", 0), Rcode::Ok);
}

#[test]
fn invalid_settings_are_rejected_before_anything_is_opened() {
    let folder = Folder::new();
    let own = address(15);
    let text = own.to_string();
    let cases: &[(&[&str], &str)] = &[
        (&["--partner", &text], "is this server's own address"),
        (&["--renewal", "0s"], "renewal_interval is 0 s"),
        (&["--pull-interval", "0s"], "pull_interval is 0 s"),
        (&["--push-after", "0"], "push_after is 0"),
        (&["--extinction", "1min"], "extinction_interval is 1 min"),
        (&["--renewal", "10"], "did you mean `10s`?"),
        (&["--profile", "nt5"], "unknown WINS version `nt5`"),
        (&["--name", "A-NAME-OF-SIXTEEN"], "at most 15"),
        (&["--partner", "255.255.255.255"], "is not a valid host address"),
        (&["--static", "no-such-file"], "no-such-file"),
        (&["--listen", "0.0.0.0"], "specify a single address of this computer"),
    ];
    for (options, expected) in cases {
        let output = output_of(2, &Server::arguments(own, &folder.store(), options));
        assert!(output.contains(expected), "{options:?}: {output}");
    }
    assert!(!folder.store().exists(), "no database may be created");
}

#[test]
fn every_kind_of_bad_static_mapping_line_is_reported_and_skipped() {
    let folder = Folder::new();
    let file = folder.path().join("lmhosts");
    let bad =
        ["10.0.0.2 BAD what is this", "10.0.0.300 BAD", "10.0.0.2 NAMEOFSIXTEENCHR", "10.0.0.2"];
    fs::write(&file, format!("{}\n10.0.0.1 GOOD\n", bad.join("\n"))).expect("written");
    let file = file.display().to_string();
    let server = Server::start(address(16), &folder, &["--static", &file]);
    for line in 1..=bad.len() {
        let reported = format!("--static {file}: line {line}: ");
        assert!(server.log().iter().any(|output| output.contains(&reported)), "{:?}", server.log());
    }
    let client = Client::new(address(17), &server);
    assert_eq!(client.query("GOOD", 0x20), Some(vec!["10.0.0.1".parse().expect("an address")]));
    assert_eq!(client.query("BAD", 0x20), None);
}

#[test]
fn floods_and_garbage_from_one_address_leave_the_others_alone() {
    let folder = Folder::new();
    let server = Server::start(address(18), &folder, &["--flood-limit", "50", "--log", "json"]);
    let flooder = Client::new(address(19), &server);
    for n in 0..2000u32 {
        let mut garbage = vec![n as u8; (n % 1400) as usize];
        garbage.extend_from_slice(&n.to_le_bytes());
        flooder.send(&garbage);
    }
    flooder.send(&[]);
    flooder.send(&[0xFF; 9000]);
    let client = Client::new(address(20), &server);
    assert_eq!(client.register("CALM", 0x20), Rcode::Ok);
    let counters = server.counters();
    assert!(counters["flood_drops"].as_u64() > Some(0), "{counters}");
    assert!(counters["malformed"].as_u64() > Some(0), "{counters}");
    let lines = server.log().iter().filter(|line| line.contains("exceeded the rate limit")).count();
    assert!((1..100).contains(&lines), "{lines} lines about two thousand datagrams");
}

// rule: assoc/limit
#[test]
fn peers_that_lie_or_stall_are_dropped_and_the_server_goes_on() {
    let folder = Folder::new();
    let server = Server::start(address(21), &folder, &[]);
    let connect = || TcpStream::connect(server.replication()).expect("a connection");
    // Declare a message of four gigabytes, and one too short for its header.
    for length in [u32::MAX, 3] {
        let mut liar = connect();
        liar.write_all(&length.to_be_bytes()).expect("sent");
        liar.write_all(&[7; 64]).expect("sent");
        assert_eq!(liar.read(&mut [0; 16]).unwrap_or(0), 0, "length {length}: closed");
    }
    // Send garbage of the declared length.
    let mut garbage = connect();
    garbage.write_all(&[0, 0, 0, 40]).expect("sent");
    garbage.write_all(&[0xA5; 40]).expect("sent");
    // Send half a message, then stall or disconnect.
    let mut half = connect();
    half.write_all(&[0, 0, 0, 40, 1, 2, 3]).expect("sent");
    let mut ended = connect();
    ended.write_all(&[0, 0]).expect("sent");
    ended.shutdown(Shutdown::Both).expect("ended");
    // Exceed the per-peer connection limit.
    let many: Vec<_> = (0..80).map(|_| connect()).collect();
    let client = Client::new(address(22), &server);
    assert_eq!(client.register("CALM", 0x20), Rcode::Ok);
    let counters = server.counters();
    assert!(counters["streams_turned_away"].as_u64() > Some(0), "{counters}");
    drop((many, half, garbage));
}

// rule: peer/stranger-pull
#[test]
fn non_partners_may_not_pull() {
    let folder = Folder::new();
    let mut server = Server::start(address(23), &folder, &[]);
    let (at, port) = (server.address.to_string(), server.replication().port().to_string());
    let output = winstorm_wins(&["pull", "--server", &at, "--port", &port]).finish();
    assert_ne!(output.code, Some(0), "a non-partner received records");
    server.wait_for_log("a pull request from a server that is not a partner was refused");
}

// rule: partner/port
#[test]
fn two_servers_replicate() {
    let folders = [Folder::new(), Folder::new()];
    let (a, b) = (address(24), address(25));
    let [partner_a, partner_b] = [a, b].map(|partner| format!("--partner={partner}"));
    let first_server = Server::start(a, &folders[0], &["--push-after", "20", &partner_b]);
    let second_server =
        Server::start(b, &folders[1], &["--push-after", "20", &partner_a, "--verbose"]);
    let client = Client::new(address(26), &first_server);
    assert_eq!(client.register("TRAVELLER", 0x20), Rcode::Ok);
    // Partners are notified after twenty changes, the minimum for this version.
    client.register_many("HOST", 25);
    let elsewhere = Client::new(address(26), &second_server);
    let arrived = || elsewhere.query("TRAVELLER", 0x20) == Some(vec![client.address()]);
    wait_for("the record at the partner", arrived);
    // A replica that replaces another without changing state is logged too.
    let reported = |line: &String| line.contains("by replication") && line.contains("TRAVELLER");
    wait_for("a line about the replica", || second_server.log().iter().any(reported));
}

// rule: pull/own-records, backup/own-records
#[test]
fn a_lost_database_is_recovered_from_a_partner_and_new_records_replicate() {
    let folders = [Folder::new(), Folder::new(), Folder::new()];
    let (a, b) = (address(50), address(51));
    let start = |own, folder: usize, more: &[&str]| {
        let partner = if own == a { b } else { a }.to_string();
        let options = [&["--pull-interval", "1s", "--partner", &partner], more].concat();
        Server::start(own, &folders[folder], &options)
    };
    let first = start(a, 0, &["--name", "FIRST"]);
    let second = start(b, 1, &["--name", "SECOND"]);
    let client = Client::new(address(52), &first);
    client.register_many("FILES", 9);
    let elsewhere = Client::new(address(52), &second);
    let arrived = || elsewhere.query("FILES-8", 0x20).is_some();
    wait_for("the record at the partner", arrived);
    first.stop("TERM");
    // Restart the server without its database, under another name and with static mappings.
    let statics = folders[2].path().join("lmhosts");
    let mapping = |n: u8| format!("192.0.2.{n} FIXED-{n}\n");
    fs::write(&statics, (1..5).map(mapping).collect::<String>()).expect("written");
    let statics = statics.display().to_string();
    let more = ["--name", "RENAMED", "--static", &statics];
    let first = start(a, 2, &more);
    let client = Client::new(address(52), &first);
    for n in 0..9 {
        let back = || client.query(&format!("FILES-{n}"), 0x20) == Some(vec![client.address()]);
        wait_for("a lost record", back);
    }
    for name in ["RENAMED", "FIXED-1", "FIXED-4"] {
        let known = || elsewhere.query(name, 0x20).is_some();
        wait_for("the records added at startup to reach the partner", known);
    }
    // If the server restarted its version counter at one, no partner would pull its new names.
    assert_eq!(client.register("LATER", 0x20), Rcode::Ok);
    let known = || elsewhere.query("LATER", 0x20) == Some(vec![client.address()]);
    wait_for("a later record at the partner", known);
}

#[test]
fn the_hook_runs_for_every_change() {
    let folder = Folder::new();
    let received = folder.path().join("heard");
    let script = folder.script(&format!("echo \"$@\" >> {}", received.display()));
    let server = Server::start(address(27), &folder, &["--name", "OURSRV", "--on-change", &script]);
    let client = Client::new(address(28), &server);
    assert_eq!(client.register("FILES-1", 0x20), Rcode::Ok);
    assert_eq!(client.register("$(BAD)", 0x20), Rcode::Ok);
    assert_eq!(client.refresh("FILES-1", 0x20), Rcode::Ok);
    assert_eq!(client.release("FILES-1", 0x20), Rcode::Ok);
    let lines = || fs::read_to_string(&received).unwrap_or_default();
    wait_for("the last change", || lines().contains("delete FILES-1 20 0"));
    let address = client.address();
    assert_contains(&lines(), &[&format!("add FILES-1 20 518400 {address}")]);
    assert!(!lines().contains("BAD"), "{}", lines());
}

#[test]
fn a_recording_replays_to_the_same_answers_and_the_same_database() {
    let folder = Folder::new();
    let recording = folder.path().join("recording");
    let shown = recording.display().to_string();
    let lmhosts = folder.path().join("lmhosts");
    fs::write(&lmhosts, "10.0.0.1 GOOD\n10.0.0.2 BETTER #DOM:CORP\n").expect("written");
    let statics = lmhosts.display().to_string();
    // The first run fills the store, so that the recording does not begin with an empty one.
    for turn in 0..2 {
        let options = ["--record", &shown, "--static", &statics];
        let server = Server::start(address(29), &folder, &options);
        let client = Client::new(address(30), &server);
        let holder = Client::at_name_port(address(31), &server);
        client.register_many(&format!("HOST-{turn}"), 40);
        assert_eq!(client.query("GOOD", 0x20).map(|found| found.len()), Some(1));
        holder.register("PRINTER", 0x20);
        client.register_against("PRINTER", 0x20, &holder, true);
        client.send(b"garbage");
        let mut peer = TcpStream::connect(server.replication()).expect("a connection");
        peer.write_all(&[0, 0, 0, 40, 1, 2, 3]).expect("sent");
        assert_eq!(client.query("ABSENT", 0x20), None);
        assert_eq!(server.stop("TERM"), Some(0));
    }
    let again = folder.path().join("again.db").display().to_string();
    let output = expect_code(0, &["admin", "replay", &shown, "--store", &again]).stdout;
    assert_contains(&output, &["the responses and the database match"]);
    assert_eq!(fs::read(&again).expect("replayed"), fs::read(folder.store()).expect("recorded"));
    // The verdict is printed even if the database cannot be saved.
    let nowhere = "/proc/again.db";
    let output = output_of(4, &["admin", "replay", &shown, "--store", nowhere]);
    assert!(output.contains("the responses and") && output.contains(nowhere), "{output}");
    injected_changes_are_detected(&folder, &fs::read(&recording).expect("the recording"));
}

/// Checks that single-byte changes throughout a recording are detected.
fn injected_changes_are_detected(folder: &Folder, recording: &[u8]) {
    let path = folder.path().join("changed");
    let shown = path.display().to_string();
    for part in 1..20 {
        let mut changed = recording.to_vec();
        let at = recording.len() / 20 * part;
        changed[at] ^= 0x10;
        fs::write(&path, changed).expect("written");
        let output = winstorm_wins(&["admin", "replay", &shown]).finish();
        assert!(output.code != Some(0), "byte {at} of {} went unnoticed", recording.len());
    }
    // A truncated recording ends early, and this is reported.
    fs::write(&path, &recording[..recording.len() - 60]).expect("written");
    let output = winstorm_wins(&["admin", "replay", &shown]).finish();
    assert!(output.stdout.contains("is truncated"));
}

/// Corrupts a byte within the record `HOST-7` in the store, and returns the damaged file.
pub(super) fn corrupt_a_record(folder: &Folder) -> Vec<u8> {
    let mut bytes = fs::read(folder.store()).expect("the store");
    let at = bytes.windows(6).position(|window| window == b"HOST-7").expect("a record") + 30;
    bytes[at] ^= 0xFF;
    fs::write(folder.store(), &bytes).expect("damaged");
    bytes
}

#[test]
fn a_foreign_file_is_rejected_as_a_store() {
    let folder = Folder::new();
    fs::write(folder.store(), "just some text, longer than a header would be").expect("written");
    let output = output_of(2, &Server::arguments(address(34), &folder.store(), &[]));
    assert_contains(&output, &["not a winstorm WINS database"]);
    let text = read_file(folder.store());
    assert!(text.starts_with("just some text"));
}

// rule: backup/auto-restore
#[test]
fn a_damaged_database_is_replaced_by_its_backup_at_startup() {
    let folder = Folder::new();
    let copy = folder.path().join("copy.db");
    let backup = ["--backup", &copy.display().to_string()];
    let server = Server::start(address(37), &folder, &backup);
    let client = Client::new(address(38), &server);
    client.register_many("HOST", 50);
    assert_eq!(server.stop("TERM"), Some(0));
    let bytes = corrupt_a_record(&folder);
    let server = Server::start(address(37), &folder, &backup);
    assert!(server.log().iter().any(|line| line.contains("Restored the backup")));
    let client = Client::new(address(38), &server);
    let found = client.count_known("HOST", 50);
    assert_eq!(found, 50);
    let mut kept = folder.store().into_os_string();
    kept.push(".damaged");
    assert_eq!(fs::read(kept).expect("the damaged file"), bytes, "the file must be unchanged");
}

// rule: backup/at-stop, backup/manual-restore
#[test]
fn a_backup_is_made_at_the_end_and_can_be_restored() {
    let folder = Folder::new();
    let copy = folder.path().join("copy.db");
    let shown = copy.display().to_string();
    let server = Server::start(address(35), &folder, &["--backup", &shown]);
    let client = Client::new(address(36), &server);
    assert_eq!(client.register("FILES1", 0x20), Rcode::Ok);
    assert_eq!(server.stop("TERM"), Some(0));
    let restored = Folder::with_store(&copy);
    let server = Server::start(address(35), &restored, &["--restored"]);
    let client = Client::new(address(36), &server);
    assert_eq!(client.query("FILES1", 0x20), Some(vec![client.address()]));
}
