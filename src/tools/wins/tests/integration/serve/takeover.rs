//! Tests `serve` as the replacement for another server: `--take-over` and `--metrics`.

use crate::support::assert_contains;
use crate::support::loopback::{Client, Folder, Server, address};
use crate::support::program::{expect_code, output_of, wait_for};
use serde_json::Value;
use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use winstorm_netbios::wins::WinsStore;
use winstorm_serve::{StoreFile, time_of_day};
use winstorm_wire::name_service::Rcode;

/// The source address of connections that do not bind to one.
const HERE: &str = "127.0.0.1";

fn pull(server: &Server, more: &[&str]) -> Value {
    let (at, port) = (server.address.to_string(), server.replication().port().to_string());
    let words = [&["pull", "--server", &at, "--port", &port, "--format", "json"], more].concat();
    expect_code(0, &words).json()
}

fn record(server: &Server, base: &str) -> Value {
    let all = pull(server, &[])["records"].as_array().cloned().expect("a list");
    all.into_iter().find(|record| record["name"] == format!("{base}<20>")).expect(base)
}

fn register(server: &Server, base: &str) -> Value {
    assert_eq!(Client::new(address(180), server).register(base, 0x20), Rcode::Ok);
    record(server, base)
}

fn learns(server: &Server, base: &str) {
    wait_for(base, || Client::new(address(180), server).query(base, 0x20).is_some());
}

#[test]
fn at_the_old_address_records_keep_owner_and_version_and_replication_continues() {
    let [first, second, third] = [(); 3].map(|()| Folder::new());
    let [a, b] = [181, 182].map(|n| address(n).to_string());
    let lmhosts = first.path().join("lmhosts").display().to_string();
    fs::write(&lmhosts, "10.0.0.5 VAULT\n").expect("written");
    let partners = ["--partner", HERE, "--partner", &b];
    let old =
        Server::start(address(181), &first, &[&partners[..], &["--static", &lmhosts]].concat());
    let partner = Server::start(address(182), &second, &["--partner", &a, "--pull-interval", "1s"]);
    let (vault, early) = (record(&old, "VAULT"), register(&old, "EARLY"));

    // Interrupt the takeover once while it copies and once while it waits.
    fs::write(third.path().join("wins.db.pulling"), "half a copy").expect("written");
    let options = [&partners[..], &["--take-over", &a, "--renewal", "1h"]].concat();
    let mut waiting = Server::spawn(address(181), &third, &options);
    waiting.wait_for_log("waiting for");
    waiting.stop("KILL");
    let late = register(&old, "LATE");
    learns(&partner, "LATE");
    old.stop("KILL");

    let new = Server::start(address(181), &third, &options);
    assert_eq!(["VAULT", "EARLY", "LATE"].map(|name| record(&new, name)), [vault, early, late]);
    let after = register(&new, "AFTER");
    learns(&partner, "AFTER");
    new.stop("KILL");
    let again = Server::start(address(181), &third, &options);
    assert_eq!(record(&again, "AFTER"), after);
    assert_eq!(again.stop("TERM"), Some(0));

    let store = StoreFile::open(&third.store()).and_then(WinsStore::open).expect("closed");
    let records = store.load().expect("whole").records;
    let early = records.iter().find(|record| record.name.to_string() == "EARLY<20>").expect("kept");
    let hour = winstorm_base::SimDuration::from_secs(3600);
    assert!(early.stamp <= time_of_day() + hour, "it ages as a replica would");
}

#[test]
fn the_copy_follows_the_old_server_until_it_stops() {
    let (folders, a) = ([Folder::new(), Folder::new()], address(183).to_string());
    let old = Server::start(address(183), &folders[0], &["--any-partner"]);
    let mut new =
        Server::spawn(old.address, &folders[1], &["--take-over", &a, "--pull-interval", "1s"]);
    new.wait_for_log("waiting for");
    register(&old, "LATE");
    let copies = || new.log().iter().filter(|line| line.contains("copied")).count();
    let before = copies();
    wait_for("a copy that began later", || copies() > before + 1);
    old.stop("KILL");
    new.wait_for_log("serving as");
    learns(&new, "LATE");
}

#[test]
fn versions_given_out_after_a_copy_are_not_used_again() {
    let folders = [Folder::new(), Folder::new()];
    let old = Server::start(address(184), &folders[0], &["--any-partner"]);
    pull(&old, &["--store", &folders[1].store().display().to_string()]);
    let highest = (0..9).map(|n| register(&old, &format!("LOST{n}"))["version"].as_u64()).max();
    old.stop("KILL");
    let new = Server::start(address(184), &folders[1], &["--any-partner"]);
    assert!(register(&new, "AFTER")["version"].as_u64() > highest.flatten());
}

#[test]
fn at_another_address_a_partner_joins_and_a_non_partner_fails_to_start() {
    let folders = [Folder::new(), Folder::new()];
    let [a, b] = [185, 186].map(|n| address(n).to_string());
    let both = ["--pull-interval", "1s", "--partner", HERE];
    let old = Server::start(address(185), &folders[0], &[&both[..], &["--partner", &b]].concat());
    let early = register(&old, "EARLY");
    let options = [&both[..], &["--take-over", &a, "--name", "NEW"]].concat();
    let output = output_of(4, &Server::arguments(address(187), &folders[1].store(), &options));
    assert!(
        output.contains("only to configured partners") && !folders[1].store().exists(),
        "{output}"
    );
    assert!(!output.contains("--from"), "{output}");
    let new = Server::start(address(186), &folders[1], &options);
    assert_eq!(record(&new, "EARLY"), early);
    register(&old, "LATE");
    learns(&new, "LATE");
    let after = register(&new, "AFTER");
    new.stop("TERM");
    let mut again = Server::start(address(186), &folders[1], &options);
    again.wait_for_log("the database was not copied");
    assert_eq!(record(&again, "AFTER"), after);
}

#[test]
fn metrics_count_requests_and_idle_connections_block_no_scrape() {
    let (folder, at) = (Folder::new(), format!("{}:21913", address(188)));
    let server = Server::start(address(188), &folder, &["--metrics", &at]);
    let connect = || TcpStream::connect(&at).expect("a connection");
    let _silent = [(); 40].map(|()| connect());
    let get = |path: &str| {
        let (mut stream, mut page) = (connect(), String::new());
        let _ = write!(stream, "GET {path} HTTP/1.1\r\nHost: x\r\n\r\n");
        let _ = stream.read_to_string(&mut page);
        page
    };
    let none = "\nwinstorm_wins_requests_total{kind=\"query\",result=\"failed\"} 0\n";
    assert!(get("/metrics").contains(none));
    assert_eq!(Client::new(address(180), &server).query("ABSENT", 0x20), None);
    let page = get("/metrics?x");
    assert!(page.starts_with("HTTP/1.1 200") && !page.contains(none), "{page}");
    assert!(get("/metricsx").starts_with("HTTP/1.1 404"));
    assert_eq!(get(&"x".repeat(20_000)), "");
    let output =
        output_of(4, &Server::arguments(address(189), &Folder::new().store(), &["--metrics", &at]));
    assert_contains(&output, &["--metrics"]);
}

#[test]
fn the_lag_grows_with_a_dead_partner_and_not_with_an_idle_one() {
    let folders = [(); 3].map(|()| Folder::new());
    let idle = Server::start(address(190), &folders[0], &["--any-partner"]);
    let start = |n, folder, partner: String| {
        Server::start(address(n), folder, &["--pull-interval", "1s", "--partner", &partner])
    };
    let healthy = start(191, &folders[1], idle.address.to_string());
    let alone = start(192, &folders[2], address(193).to_string());
    let seconds = |server: &Server| {
        std::thread::sleep(std::time::Duration::from_millis(200));
        let counters = server.counters();
        ["uptime_s", "replication_lag_s"].map(|key| counters[key].as_u64().expect(key))
    };
    assert!((0..300).any(|_| matches!(seconds(&healthy), [uptime, 0] if uptime > 2)));
    let [uptime, lag] = seconds(&alone);
    assert_eq!(lag, uptime);
}

#[test]
fn errors_appear_while_the_old_server_serves_and_keep_the_copy() {
    let [first, second] = [(); 2].map(|()| Folder::new());
    let [a, b] = [194, 195].map(|n| address(n).to_string());
    let lmhosts = first.path().join("lmhosts").display().to_string();
    fs::write(&lmhosts, "10.0.0.5 VAULT\n").expect("written");
    let old = Server::start(
        address(194),
        &first,
        &["--any-partner", "--partner", &b, "--static", &lmhosts],
    );
    let refused = |code, n, options: &[&str]| {
        output_of(code, &Server::arguments(address(n), &second.store(), options))
    };
    assert!(!refused(4, 195, &["--take-over", &b]).contains("--port"));
    for (option, value) in
        [("--metrics", old.replication().to_string()), ("--record", lmhosts + "/x")]
    {
        assert!(refused(4, 194, &["--take-over", &a, option, &value]).contains(option));
    }
    pull(&old, &["--from", &b, "--store", &second.store().display().to_string()]);
    assert!(refused(2, 195, &["--take-over", &b]).contains("a copy of a different server"));
    let mut new = Server::spawn(old.address, &second, &["--take-over", &a]);
    new.wait_for_log("3 static records, but this pull returned none");
    old.stop("KILL");
    new.wait_for_log("serving as");
    learns(&new, "VAULT");
}
