//! Tests of what the log, `admin status` and `admin partners` say about pulls that fail.
//!
//! The failures that take minutes are in `tests/scripts/faults/long_pulls.py`.

use super::address;
use super::admin::admin;
use super::streams::{encoded, receive};
use crate::support::assert_contains;
use crate::support::loopback::{Client, Folder, REPLICATION_PORT, Server};
use crate::support::program::wait_for;
use std::io::Write;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::time::Duration;
use winstorm_netbios::wire::replication::{Message, OwnerRecord, ReplicationBody};

/// Starts a server that pulls from `partner` only at startup and on request.
fn start(at: Ipv4Addr, partner: Ipv4Addr, folder: &Folder) -> Server {
    Server::start(at, folder, &["--partner", &partner.to_string(), "--push-after", "never"])
}

/// Waits until `count` pulls have failed, and checks that the last one failed with `cause`.
#[track_caller]
fn assert_failed(server: &Server, folder: &Folder, count: usize, cause: &str) {
    let failures =
        || Vec::from_iter(server.log().into_iter().filter(|l| l.contains("pull failed")));
    wait_for("a failed pull", || failures().len() >= count);
    assert_eq!(failures().len(), count, "{:?}", server.log());
    assert_contains(&failures()[count - 1], &[&format!("a pull failed: {cause}")]);
    let partners = admin(0, folder, "partners").stdout;
    assert_contains(&partners, &["failing", &format!("the last pull failed: {cause}")]);
}

/// Accepts a connection, announces `version`, and returns the stream once records are requested.
fn accept_pull(listener: &TcpListener, owner: Ipv4Addr, version: u64) -> TcpStream {
    let (mut stream, _) = listener.accept().expect("a connection");
    stream.set_read_timeout(Some(Duration::from_secs(60))).expect("a timeout");
    let ReplicationBody::StartRequest(start) = receive(&mut stream) else {
        panic!("expected a start request")
    };
    let handle = start.sender_handle;
    stream.write_all(&encoded(&Message::start_response(handle, 1, 5))).expect("sent");
    loop {
        match receive(&mut stream) {
            ReplicationBody::MapRequest => {
                let map = Message::map_response(handle, vec![OwnerRecord::new(owner, 0, version)]);
                stream.write_all(&encoded(&map)).expect("sent");
            }
            ReplicationBody::RecordsRequest(_) => return stream,
            _ => {}
        }
    }
}

#[test]
fn a_server_is_unhealthy_from_the_second_failed_pull_until_a_good_one() {
    let (folder, at, other) = (Folder::new(), address(240), address(241));
    let server = start(at, other, &folder);
    assert_failed(&server, &folder, 1, "the connection was refused");
    admin(0, &folder, "status");
    admin(0, &folder, "pull");
    assert_failed(&server, &folder, 2, "the connection was refused");
    let problem = format!("the last 2 pulls from {other} have failed: the connection was refused");
    assert_contains(&admin(1, &folder, "status").stdout, &["unhealthy", &problem]);

    let other_folder = Folder::new();
    let _partner = start(other, at, &other_folder);
    admin(0, &folder, "pull");
    let partner = || admin(0, &folder, "partners --format json").json()["partners"][0].clone();
    wait_for("a good pull", || partner()["state"] == "ok");
    assert!(partner()["error"].is_null());
    admin(0, &folder, "status");
}

#[test]
fn a_pull_from_a_server_that_is_not_a_partner_says_so() {
    let folders = [Folder::new(), Folder::new()];
    let mut stranger = Server::start(address(243), &folders[1], &[]);
    let server = start(address(242), stranger.address, &folders[0]);
    let cause = "the partner refused the request, as it does for a server that is not its partner";
    assert_failed(&server, &folders[0], 1, cause);
    stranger.wait_for_log("a pull request from a server that is not a partner was refused");
}

#[test]
fn a_connection_that_the_partner_closes_is_reported_with_its_bytes() {
    let (folder, other) = (Folder::new(), address(245));
    let listener = TcpListener::bind((other, REPLICATION_PORT)).expect("a port");
    let server = start(address(244), other, &folder);
    let mut stream = accept_pull(&listener, other, 10);
    stream.write_all(&[0, 0, 1, 0, 0]).expect("sent");
    drop(stream);
    assert_failed(&server, &folder, 1, "the partner closed or reset the connection after 5 bytes");
}

#[test]
fn an_endless_response_is_refused_once_a_smaller_range_cannot_help() {
    let (folder, other) = (Folder::new(), address(247));
    let listener = TcpListener::bind((other, REPLICATION_PORT)).expect("a port");
    let server = start(address(246), other, &folder);
    // The server asks for 100,000 versions, then for 50,000 and for 25,000, which must fit.
    let _streams = [(); 3].map(|()| {
        let mut stream = accept_pull(&listener, other, 100_000);
        stream.write_all(&[0xFF; 4]).expect("sent");
        stream
    });
    let cause = "a response of 4,294,967,295 bytes exceeds the limit of 16 MiB";
    assert_failed(&server, &folder, 1, cause);
    assert_eq!(Client::new(address(248), &server).query("NOBODY", 0x20), None);
}
