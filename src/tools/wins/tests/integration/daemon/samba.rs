//! Tests of which partners are sent static mappings. `tests/scripts/samba/replication.sh` has a real
//! Samba in the place of the scripted one.

use super::address;
use super::admin::admin;
use super::streams::{connect, encoded, receive};
use crate::support::assert_contains;
use crate::support::files::arg;
use crate::support::loopback::{Client, Folder, REPLICATION_PORT, Server};
use crate::support::program::wait_for;
use serde_json::{Value, json};
use std::fs;
use std::io::Write;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use winstorm_netbios::wire::replication::{Message, OwnerRecord, ReplicationBody};

/// The handle in Samba's start requests.
const SAMBA: u32 = 0;
/// A handle from a capture of Windows servers.
const WINDOWS: u32 = 0x0537_1E90;
const ALL: [&str; 2] = ["PRINTER<20>", "AFTER<20>"];

/// Starts a server that has a static mapping, and a dynamic name after it.
fn start(at: u8, partner: Ipv4Addr, folder: &Folder, options: &[&str]) -> Server {
    let partner = partner.to_string();
    let usual = ["--name", "OURS", "--workgroup", "OURS", "--partner", &partner];
    let server = Server::start(address(at), folder, &[&usual, options].concat());
    admin(0, folder, "add PRINTER#20 192.0.2.30");
    Client::new(address(49), &server).register("AFTER", 0x20);
    server
}

/// Pulls the records of `owner` from version `first` on. Returns the names, except the servers' own.
fn pull(server: &Server, from: Ipv4Addr, handle: u32, owner: Ipv4Addr, first: u64) -> Vec<String> {
    let mut stream = connect(from, server);
    stream.write_all(&encoded(&Message::start_request(handle, 5))).expect("sent");
    let ReplicationBody::StartResponse(start) = receive(&mut stream) else {
        panic!("expected a start response")
    };
    let request = Message::records_request(start.sender_handle, OwnerRecord::new(owner, first, 0));
    stream.write_all(&encoded(&request)).expect("sent");
    let ReplicationBody::RecordsResponse(records) = receive(&mut stream) else {
        panic!("expected records")
    };
    let names = records.iter().map(|record| record.name.to_string());
    names.filter(|name| !name.starts_with("OURS")).collect()
}

/// Accepts a pull as a Samba server without records, and returns the association.
fn answer_as_samba(listener: &TcpListener) -> TcpStream {
    let (mut stream, _) = listener.accept().expect("a connection");
    let ReplicationBody::StartRequest(request) = receive(&mut stream) else {
        panic!("expected a start request")
    };
    let response = Message::start_response(request.sender_handle, 0x1234_5678, 5);
    stream.write_all(&encoded(&response)).expect("sent");
    assert_eq!(receive(&mut stream), ReplicationBody::MapRequest);
    let map = Message::map_response(request.sender_handle, Vec::new());
    stream.write_all(&encoded(&map)).expect("sent");
    stream
}

fn withheld(folder: &Folder) -> Value {
    let status = admin(0, folder, "status --format json").json();
    status["withheld"].clone()
}

#[test]
fn samba_gets_the_dynamic_names_once_it_has_failed_at_a_static_mapping() {
    let (folder, samba) = (Folder::new(), address(31));
    let mut server = start(30, samba, &folder, &[]);
    assert_eq!(pull(&server, samba, SAMBA, server.address, 1), ALL);
    assert_eq!(pull(&server, samba, SAMBA, server.address, 1), ["AFTER<20>"]);
    server.wait_for_log("static mappings are withheld");
    let entry = json!({ "partner": samba, "records": "static mappings", "reason": "samba" });
    assert_eq!(withheld(&folder), json!([entry]));
    let line = format!("static mappings from {samba}, because Samba cannot store them");
    assert_contains(&admin(0, &folder, "status").stdout, &[&line]);
    assert_contains(&admin(0, &folder, "partners").stdout, &["dynamic records"]);

    admin(0, &folder, "add LATER#20 192.0.2.31");
    assert_eq!(pull(&server, samba, SAMBA, server.address, 2), ["AFTER<20>"]);
    // A Windows server takes over the partner's address.
    assert_eq!(pull(&server, samba, WINDOWS, server.address, 1).len(), 3);
    assert_eq!(withheld(&folder), json!([]));
}

#[test]
fn a_partner_that_repeats_its_pulls_for_another_reason_gets_the_static_mappings() {
    let (folder, windows) = (Folder::new(), address(33));
    let server = start(32, windows, &folder, &[]);
    for _ in 0..10 {
        assert_eq!(pull(&server, windows, WINDOWS, server.address, 1), ALL);
    }
    assert_eq!(withheld(&folder), json!([]));
}

#[test]
fn samba_is_recognized_by_its_response_and_gets_no_static_mapping_of_any_owner() {
    let folders = [Folder::new(), Folder::new()];
    let owner = start(34, address(35), &folders[0], &[]);
    let samba = address(36);
    let listener = TcpListener::bind((samba, REPLICATION_PORT)).expect("a port");
    // This version answers a request for an empty range with an error.
    let options = ["--partner", &owner.address.to_string(), "--profile", "nt35"];
    let server = start(35, samba, &folders[1], &options);
    let stream = answer_as_samba(&listener);
    assert_eq!(withheld(&folders[1])[0]["partner"], json!(samba));
    drop((stream, listener));

    admin(0, &folders[0], "add VAULT#20 192.0.2.32");
    let client = Client::new(address(37), &server);
    wait_for("the static replica", || {
        admin(0, &folders[1], &format!("pull {}", owner.address));
        client.query("VAULT", 0x20).is_some()
    });
    let listed = admin(0, &folders[1], "list VAULT#20 --format json").json();
    let version = listed["records"][0]["version"].as_u64().expect("a version");
    assert_eq!(pull(&server, samba, SAMBA, owner.address, version), [""; 0]);
}

#[test]
fn a_reload_that_changes_the_partners_does_not_forget_samba() {
    let (folder, samba) = (Folder::new(), address(41));
    let listener = TcpListener::bind((samba, REPLICATION_PORT)).expect("a port");
    let config = folder.path().join("wins.toml");
    fs::write(&config, "").expect("written");
    let _server = start(40, samba, &folder, &["--config", arg(&config)]);
    let _stream = answer_as_samba(&listener);
    fs::write(&config, "pull-interval = '1h'").expect("written");
    admin(0, &folder, "reload");
    assert_eq!(withheld(&folder)[0]["partner"], json!(samba));
}

#[test]
fn the_status_names_a_partner_of_only_dynamic() {
    let (folder, partner) = (Folder::new(), address(39));
    let server = start(38, partner, &folder, &["--only-dynamic", &partner.to_string()]);
    assert_eq!(pull(&server, partner, WINDOWS, server.address, 1), ["AFTER<20>"]);
    assert_eq!(withheld(&folder)[0]["reason"], "only-dynamic");
}

#[test]
fn samba_gets_no_static_mapping_as_a_stranger_either() {
    let (folder, stranger) = (Folder::new(), address(44));
    let server = start(42, address(43), &folder, &["--profile", "w2k", "--any-partner"]);
    assert_eq!(pull(&server, stranger, SAMBA, server.address, 1), ["AFTER<20>"]);
    assert_eq!(pull(&server, stranger, WINDOWS, server.address, 1), ALL);
}
