//! Tests of who may displace a member of a full address list.

use super::address;
use super::admin::admin;
use crate::support::files::arg;
use crate::support::loopback::{Client, Folder, Server};
use crate::support::program::{expect_code, wait_for};
use std::net::Ipv4Addr;

fn controller(n: u8) -> Ipv4Addr {
    Ipv4Addr::new(127, 0, 28, n)
}

/// Registers `member` for `name` from the address `from`, and asserts the exit code.
#[track_caller]
pub(super) fn register(code: i32, server: &Server, name: &str, member: Ipv4Addr, from: Ipv4Addr) {
    let (at, port) = (server.address, server.names().port());
    let line =
        format!("register {name} {member} --group --server {at} --port {port} --from {from}");
    expect_code(code, &Vec::from_iter(line.split(' ')));
}

/// Registers 25 addresses that are not their sender's.
fn flood(server: &Server, network: u8) {
    for n in 101..=125 {
        register(0, server, "CORP#1C", Ipv4Addr::new(192, 0, network, n), controller(99));
    }
}

#[track_caller]
fn assert_listed(server: &Server, controllers: &[u8]) {
    let list = Client::new(controller(98), server).query("CORP", 0x1C).expect("a list");
    assert_eq!(list.len(), 25);
    for &n in controllers {
        assert!(list.contains(&controller(n)), "controller {n} is not in {list:?}");
    }
}

#[test]
fn registrations_for_other_addresses_displace_only_each_other() {
    let folder = Folder::new();
    let server = Server::start(address(20), &folder, &[]);
    for n in [2, 3] {
        register(0, &server, "CORP#1C", controller(n), controller(n));
    }
    // Who comes first makes no difference: the controller has registered itself.
    register(0, &server, "CORP#1C", controller(3), controller(99));
    register(0, &server, "CORP#1C", controller(4), controller(99));
    register(0, &server, "CORP#1C", controller(4), controller(4));
    flood(&server, 2);
    assert_listed(&server, &[2, 3, 4]);

    server.stop("KILL");
    let server = Server::start(address(20), &folder, &[]);
    // The flood must not make a new controller displace an old one either.
    register(0, &server, "CORP#1C", controller(5), controller(5));
    flood(&server, 3);
    assert_listed(&server, &[2, 3, 4, 5]);

    let export = folder.path().join("export");
    admin(0, &folder, &format!("export {}", arg(&export)));
    drop(server);
    let other = Folder::new();
    let server = Server::start(address(20), &other, &[]);
    admin(0, &other, &format!("restore {}", arg(&export)));
    flood(&server, 4);
    assert_listed(&server, &[2, 3, 4, 5]);
}

#[test]
fn a_controller_that_registered_at_a_partner_is_not_displaced() {
    let folders = [Folder::new(), Folder::new()];
    let start = |at, other, folder| {
        Server::start(address(at), folder, &["--partner", &address(other).to_string()])
    };
    let partner = start(21, 22, &folders[0]);
    register(0, &partner, "CORP#1C", controller(2), controller(2));
    let server = start(22, 21, &folders[1]);
    let client = Client::new(address(23), &server);
    wait_for("the replica", || client.query("CORP", 0x1C).is_some());
    flood(&server, 2);
    assert_listed(&server, &[2]);
}

#[test]
fn a_list_without_room_refuses_what_it_cannot_store() {
    let folder = Folder::new();
    let mut server = Server::start(address(24), &folder, &[]);
    for n in 1..=25 {
        register(0, &server, "CORP#1C", controller(n), controller(n));
    }
    register(1, &server, "CORP#1C", controller(26), controller(99));
    server.wait_for_log("the list of addresses is full");
    assert_listed(&server, &Vec::from_iter(1..=25));
    // Among controllers that register themselves, the oldest gives way (Q140064).
    register(0, &server, "CORP#1C", controller(26), controller(26));
    assert_listed(&server, &Vec::from_iter(2..=26));

    let members = Vec::from_iter((1..=25).map(|n| controller(n).to_string())).join(" ");
    admin(0, &folder, &format!("add FARM {members} --type internet-group"));
    register(1, &server, "FARM#20", controller(26), controller(26));
}

#[test]
fn a_list_that_is_full_of_other_addresses_still_takes_a_pulled_controller() {
    let folders = [Folder::new(), Folder::new()];
    let server = Server::start(address(25), &folders[0], &["--partner", &address(26).to_string()]);
    flood(&server, 2);
    let partner = Server::start(address(26), &folders[1], &["--partner", &address(25).to_string()]);
    register(0, &partner, "CORP#1C", controller(2), controller(2));
    let client = Client::new(address(27), &server);
    wait_for("the controller", || {
        admin(0, &folders[0], "pull");
        client.query("CORP", 0x1C).is_some_and(|list| list.contains(&controller(2)))
    });
}
