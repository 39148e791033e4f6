//! Tests of the limits on connections, the log, the hook and the recording.

use super::address;
use crate::support::bytes_from;
use crate::support::files::arg;
use crate::support::loopback::{Client, Folder, Server};
use crate::support::program::{CommandExt, output_of, send_signal, wait_for, winstorm_wins};
use socket2::{Domain, Socket, Type};
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddrV4, TcpStream};
use std::process::Command;
use std::time::Duration;
use winstorm_netbios::wire::replication::{Message, OwnerRecord, ReplicationBody};
use winstorm_wire::name_service::Rcode;

/// The memory that peers on the replication port may take, in kilobytes.
const MEMORY_KB_MAX: u64 = 64 << 10;

pub(super) fn connect(from: Ipv4Addr, server: &Server) -> TcpStream {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
    socket.bind(&SocketAddrV4::new(from, 0).into()).expect("a loopback address");
    socket.set_read_timeout(Some(Duration::from_secs(60))).expect("a timeout");
    socket.connect(&server.replication().into()).expect("a connection");
    socket.into()
}

pub(crate) fn encoded(message: &Message) -> Vec<u8> {
    bytes_from(|out| message.encode(out))
}

pub(super) fn receive(stream: &mut TcpStream) -> ReplicationBody {
    let mut frame = vec![0; 4];
    stream.read_exact(&mut frame).expect("a length");
    let length = u32::from_be_bytes(frame[..].try_into().expect("four bytes"));
    stream.take(length.into()).read_to_end(&mut frame).expect("a message");
    Message::decode(&frame).expect("a valid message").body
}

/// Starts an association, and returns its stream and the server's handle.
pub(crate) fn associate(from: Ipv4Addr, server: &Server) -> (TcpStream, u32) {
    let mut stream = connect(from, server);
    stream.write_all(&encoded(&Message::start_request(1, 5))).expect("sent");
    let ReplicationBody::StartResponse(start) = receive(&mut stream) else {
        panic!("expected a start response")
    };
    (stream, start.sender_handle)
}

/// Sends `count` requests for all of the server's records in one write.
fn request_records(from: Ipv4Addr, server: &Server, count: usize) -> TcpStream {
    let (mut stream, handle) = associate(from, server);
    let request = Message::records_request(handle, OwnerRecord::new(server.address, 1, 0));
    stream.write_all(&encoded(&request).repeat(count)).expect("sent");
    stream
}

/// Returns the server's peak resident memory in kilobytes, and restarts the measurement.
fn take_peak_kb(server: &Server) -> u64 {
    let status = fs::read_to_string(format!("/proc/{}/status", server.id())).expect("a status");
    // If the peak cannot be reset, it includes the startup.
    let _ = fs::write(format!("/proc/{}/clear_refs", server.id()), "5");
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).expect("a peak");
    peak.trim_end_matches("kB").trim().parse().expect("a number")
}

fn idle_kb(server: &Server) -> u64 {
    take_peak_kb(server);
    take_peak_kb(server)
}

/// Starts a server that has 30,000 static records, and a few of its own names.
fn large_server(at: Ipv4Addr, folder: &Folder, options: &[&str]) -> Server {
    let lmhosts = folder.path().join("lmhosts");
    let text: String = (0..10_000).map(|n| format!("10.0.0.1 HOST-{n}\n")).collect();
    fs::write(&lmhosts, text).expect("written");
    // Unlike the default version, this one sends static mappings to non-partners.
    let statics = ["--static", arg(&lmhosts), "--profile", "nt40-sp4"];
    Server::start(at, folder, &[options, &statics].concat())
}

/// Returns the address of one of many non-partners.
fn outsider(n: u8) -> Ipv4Addr {
    Ipv4Addr::new(127, 250, 160, 1 + n)
}

#[test]
fn idle_non_partners_do_not_lock_out_a_partner() {
    let (folder, partner) = (Folder::new(), address(161));
    let server = Server::start(address(160), &folder, &["--partner", &partner.to_string()]);
    let (mut early, early_handle) = associate(partner, &server);
    let idle: Vec<_> = (0..=255).map(|n| associate(outsider(n / 4), &server)).collect();
    let (mut late, late_handle) = associate(partner, &server);
    for (stream, handle) in [(&mut early, early_handle), (&mut late, late_handle)] {
        stream.write_all(&encoded(&Message::map_request(handle))).expect("sent");
        assert!(matches!(receive(stream), ReplicationBody::MapResponse { .. }));
    }
    assert!(server.counters()["streams"].as_u64() < Some(40));
    drop(idle);
}

#[test]
fn unfinished_messages_of_non_partners_take_little_memory() {
    for options in [&[][..], &["--any-partner"]] {
        let folder = Folder::new();
        let mut server = Server::start(address(162), &folder, options);
        let idle = idle_kb(&server);
        let mut unfinished = vec![0; 15 << 20];
        unfinished[..4].copy_from_slice(&(16u32 << 20).to_be_bytes());
        let send = |n| {
            let (mut stream, _) = associate(outsider(n), &server);
            assert!(stream.write_all(&unfinished).is_err(), "the connection is closed");
            stream
        };
        let _streams: Vec<_> = (0..32).map(send).collect();
        assert!(take_peak_kb(&server) < idle + MEMORY_KB_MAX);
        server.wait_for_log("the message is too long");
    }
}

#[test]
fn non_partners_that_never_read_take_little_memory() {
    let folder = Folder::new();
    let mut server = large_server(address(163), &folder, &["--any-partner"]);
    let idle = idle_kb(&server);
    let _streams: Vec<_> = (0..64).map(|n| request_records(outsider(n), &server, 150)).collect();
    server.wait_for_log("too many responses are unread");
    let response = receive(&mut request_records(outsider(64), &server, 1));
    assert!(
        matches!(response, ReplicationBody::RecordsResponse(records) if records.len() > 30_000)
    );
    assert!(take_peak_kb(&server) < idle + MEMORY_KB_MAX);
}

#[test]
fn a_partner_that_does_not_read_gets_back_pressure() {
    let (folder, partner) = (Folder::new(), address(165));
    let server = large_server(address(164), &folder, &["--partner", &partner.to_string()]);
    let idle = idle_kb(&server);
    let mut stream = request_records(partner, &server, 150);
    assert_eq!(Client::new(partner, &server).count_known("HOST", 200), 200);
    // These responses are more than the kernel buffers, so the server must resume reading.
    for _ in 0..30 {
        assert!(matches!(receive(&mut stream), ReplicationBody::RecordsResponse(_)));
    }
    assert!(take_peak_kb(&server) < idle + MEMORY_KB_MAX);
}

#[test]
fn an_unread_log_stops_neither_the_responses_nor_the_shutdown() {
    for read_at_last in [true, false] {
        let (folder, at) = (Folder::new(), address(166));
        let volume = Folder::new();
        let backup = volume.path().join("backup");
        let options = ["--verbose", "--commit", "lazy", "--backup", arg(&backup)];
        let mut server = Server::spawn_unread(at, &folder, &options);
        Client::new(address(167), &server).register_many("HOST", 16_000);
        if read_at_last {
            server.read_log();
            server.wait_for_log("log lines were dropped");
            assert!(server.counters()["log_lines_dropped"].as_u64() > Some(0));
        } else {
            // The last backup fails, so that the server has a final error message to write.
            drop(volume);
        }
        assert_eq!(server.stop("TERM"), Some(if read_at_last { 0 } else { 4 }));
    }
}

#[test]
fn failures_of_the_hook_are_rate_limited_and_quote_its_last_line() {
    let folder = Folder::new();
    let done = folder.path().join("done");
    let script = folder.script(&format!(
        "[ $2 = LAST ] && touch {}\nprintf 'first\\nno \\033[2Jroute%0999d\\n' 0 >&2\nexit 1",
        arg(&done)
    ));
    let mut server = Server::start(address(168), &folder, &["--on-change", &script]);
    let client = Client::new(address(169), &server);
    client.register_many("HOST", 300);
    assert_eq!(client.register("LAST", 0x20), Rcode::Ok);
    wait_for("the last change", || done.exists());
    server.wait_for_log("similar log lines were suppressed");
    let failures: Vec<_> =
        server.log().into_iter().filter(|line| line.contains("stderr=")).collect();
    assert!((1..100).contains(&failures.len()), "{failures:?}");
    let line = &failures[0];
    assert!(line.contains(r"no \u{1b}[2Jroute") && !line.contains("first"), "{line}");
    assert!(line.len() < 600, "{line}");
}

#[test]
fn a_hanging_hook_is_killed_with_its_children() {
    let folder = Folder::new();
    let pids = folder.path().join("pids");
    let script = folder.script(&format!("sleep 600 &\necho $! >> {}\nwait", arg(&pids)));
    let arguments = Server::arguments(address(170), &folder.store(), &["--on-change", &script]);
    let mut child = winstorm_wins(&arguments).start();
    let log = BufReader::new(child.stderr.take().expect("a pipe"));
    let mut lines = log.lines().map_while(Result::ok);
    assert!(lines.any(|line| line.contains("timed out and was terminated")));
    send_signal(&child, "TERM");
    assert!(lines.any(|line| line.contains("did not process all changes dropped=")));
    assert!(child.wait().expect("a child").success());
    let pids = fs::read_to_string(pids).expect("the process IDs");
    assert!(pids.lines().count() > 1, "one timed out, and one ran at shutdown");
    for pid in pids.lines() {
        // A zombie has an empty command line.
        let command = || fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        wait_for("the end of the hook's child", || command().is_empty());
    }
}

#[test]
fn a_recording_is_written_while_the_server_runs() {
    let folder = Folder::new();
    let recording = folder.path().join("recording");
    let server = Server::start(address(171), &folder, &["--record", arg(&recording)]);
    Client::new(address(172), &server).send(b"a datagram to look for");
    wait_for("the datagram in the recording", || {
        let bytes = fs::read(&recording).expect("a recording");
        String::from_utf8_lossy(&bytes).contains("a datagram to look for")
    });
    assert_eq!(server.stop("KILL"), None);
    let report = output_of(0, &["admin", "replay", arg(&recording)]);
    assert!(!report.starts_with("0 inputs") && !report.contains(" 0 inputs"), "{report}");
}

#[test]
fn a_stalled_disk_ends_the_recording_but_not_the_service() {
    let (folder, partner) = (Folder::new(), address(174));
    let fifo = folder.path().join("fifo");
    Command::new("mkfifo").arg(&fifo).finish().expect_code(0);
    let _unread = fs::File::options().read(true).write(true).open(&fifo).expect("opened");
    let options = ["--record", arg(&fifo), "--partner", &partner.to_string()];
    let mut server = Server::start(address(173), &folder, &options);
    let (mut stream, handle) = associate(partner, &server);
    let ignored = Message { padding: vec![0; 1 << 20], ..Message::map_request(handle + 1000) };
    stream.write_all(&encoded(&ignored).repeat(40)).expect("sent");
    server.wait_for_log("the disk is too slow; recording has stopped");
    assert_eq!(Client::new(partner, &server).register("LATER", 0x20), Rcode::Ok);
    assert_eq!(server.stop("TERM"), Some(4));
}
