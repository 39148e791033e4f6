//! Tests of the configuration file, reloading, privileges and systemd.

use super::address;
use crate::support::files::arg;
use crate::support::loopback::{Client, Folder, Server};
use crate::support::program::{
    CommandExt, PROGRAM, output_of, send_signal, wait_for, winstorm_wins,
};
use std::fs;
use std::net::{Ipv4Addr, TcpStream};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::net::UnixDatagram;
use std::process::Command;
use std::time::Duration;
use winstorm_wire::name_service::Rcode;

fn write(folder: &Folder, name: &str, text: &str) -> String {
    let path = folder.path().join(name);
    fs::write(&path, text).expect("written");
    arg(&path).to_string()
}

fn check(code: i32, text: &str, flags: &[&str]) -> String {
    let folder = Folder::new();
    let file = write(&folder, "wins.toml", text);
    let output =
        output_of(code, &[&["serve", "--check-config", "--config", &file], flags].concat());
    assert_eq!(fs::read_dir(folder.path()).expect("a folder").count(), 1, "no file is created");
    output
}

/// Sends SIGHUP and waits for a new log line that contains `words`.
fn reload(server: &Server, words: &str) {
    let count = || server.log().iter().filter(|line| line.contains(words)).count();
    let before = count();
    server.signal("HUP");
    wait_for(words, || count() > before);
}

#[test]
fn all_errors_of_a_file_are_reported_with_their_locations() {
    let text = "store = 'db'\npartnr = []\nlisten = ['127.0.0.1', 'x']\ncommit = 'strikt'\n\
                quiet = 1\nrenewal = '1s'\nbackup-every = '1h'\nprofile = 'nt50'\n\
                static-only = []\nrestored = true\npush-after = 0\n";
    let output = check(2, text, &[]);
    for expected in [
        "wins.toml:2:1",
        "did you mean `partner`?",
        "wins.toml:3:24",
        "did you mean `strict`?",
        "expected true or false",
        "wins.toml:7:1",
        "wins.toml:8:1",
        "`static-only` is empty",
        "`restored` cannot be set in a file",
        "wins.toml:11:1",
    ] {
        assert!(output.contains(expected), "{expected}: {output}");
    }
    assert!(check(2, "store = 'db'\nrenewal = '1s'", &[]).contains("wins.toml:2:1"));
    assert!(check(2, "", &[]).contains("`store` is missing"));
    assert!(check(2, "store = 'db'\nstatic = 'none'", &[]).contains("/none"));
    assert!(check(2, "store = 'db'\nuser = 'no-such-user'", &[]).contains("no such user"));
}

#[test]
fn flags_override_the_file() {
    check(0, "renewal = '1s'\nquiet = true", &["--store", "db", "--renewal", "1h", "--verbose"]);
    check(0, "store = 'db'\nbackup = 'copy'", &["--backup-every", "1h"]);
    let conflict = check(2, "store = 'db'\nbackup = 'copy'", &["--record", "recording"]);
    assert!(conflict.contains("wins.toml:2:1") && conflict.contains("--record"), "{conflict}");
}

#[test]
fn the_shipped_file_is_valid_with_and_without_its_examples() {
    let text = include_str!("../../../../../../packaging/wins.toml");
    check(0, text, &[]);
    let lines = text.lines().filter(|line| !line.starts_with("# ") && !line.starts_with("#static"));
    check(0, &Vec::from_iter(lines.map(|line| line.trim_start_matches('#'))).join("\n"), &[]);
}

#[test]
fn every_listen_address_answers_for_itself() {
    let (folder, first, second) = (Folder::new(), address(120), address(121));
    let listen = ["--listen", &first.to_string(), "--listen", &second.to_string()];
    let mut server = Server::start(first, &folder, &listen);
    let holder = Client::at_name_port(address(122), &server);
    server.address = second;
    // A client asserts that each response comes from the address that it asked.
    let client = Client::new(address(123), &server);
    assert_eq!(holder.register("ONE", 0x20), Rcode::Ok);
    assert_eq!(client.register("TWO", 0x20), Rcode::Ok);
    assert_eq!(client.query("ONE", 0x20), Some(vec![holder.address()]));
    assert_eq!(holder.query("TWO", 0x20), Some(vec![client.address()]));
    assert!(!client.node_status().is_empty());
    TcpStream::connect(server.replication()).expect("a listener");
}

#[test]
fn a_reload_applies_everything_or_nothing_and_can_be_replayed() {
    let folder = Folder::new();
    let configure = |more: &str| {
        write(&folder, "wins.toml", &format!("static = 'lmhosts'\nrecord = 'recording'\n{more}"))
    };
    write(&folder, "lmhosts", "192.0.2.6 OLDBOX\n192.0.2.8 KEPT\n");
    let server = Server::start(address(124), &folder, &["--config", &configure("")]);
    let client = Client::new(address(125), &server);
    server.signal("USR2");
    write(&folder, "lmhosts", "192.0.2.7 NEWBOX\n192.0.2.8 KEPT\n");
    configure("migrate-on = tru");
    reload(&server, "reload failed");
    configure("workgroup = 'OTHER'");
    reload(&server, "changing `workgroup` from WORKGROUP to OTHER requires a restart");
    configure("static-only = 'none'");
    reload(&server, "requires a restart");
    assert_eq!(client.query("NEWBOX", 0x20), None);

    let partner_folder = Folder::new();
    let options = ["--partner", &server.address.to_string(), "--push-after", "never"];
    let partner = Server::start(address(126), &partner_folder, &options);
    assert_eq!(Client::new(address(127), &partner).register("REMOTE", 0x20), Rcode::Ok);
    configure(&format!("partner = '{}'\npull-interval = '1s'\nrenewal = '1h'", partner.address));
    reload(&server, "reloaded");
    assert_eq!(client.query("NEWBOX", 0x20), Some(vec![Ipv4Addr::new(192, 0, 2, 7)]));
    wait_for("the new partner's record", || client.query("REMOTE", 0x20).is_some());
    let ttl = 3600u32.to_be_bytes();
    assert!(client.first_answer("MINE", 0x20).windows(4).any(|bytes| bytes == ttl));
    wait_for("the removal", || client.query("OLDBOX", 0x20).is_none());
    assert!(client.query("KEPT", 0x20).is_some());
    assert_eq!(server.stop("TERM"), Some(0));
    output_of(0, &["admin", "replay", arg(&folder.path().join("recording"))]);
}

#[test]
fn large_static_files_are_reloaded_in_the_background() {
    let folder = Folder::new();
    let file = write(&folder, "lmhosts", "");
    let server = Server::start(address(128), &folder, &["--static", &file]);
    let lines: String = (0..25_000).map(|n| format!("192.0.2.1 HOST-{n}\n")).collect();
    write(&folder, "lmhosts", &lines);
    reload(&server, "in the background");
    let client = Client::new(address(129), &server);
    wait_for("the last mapping", || client.query("HOST-24999", 0x20).is_some());
    write(&folder, "lmhosts", "");
    reload(&server, "records=75000");
    assert_eq!(client.query("HOST-24999", 0x20), None);
}

#[test]
fn systemd_is_notified_and_a_new_listen_address_is_refused() {
    let folder = Folder::new();
    let configure = |n| {
        let ports = "name-port = 21137\nreplication-port = 21042";
        write(&folder, "wins.toml", &format!("store = 'db'\nlisten = '{}'\n{ports}", address(n)))
    };
    let path = folder.path().join("notify");
    let socket = UnixDatagram::bind(&path).expect("a socket");
    socket.set_read_timeout(Some(Duration::from_secs(60))).expect("a setting");
    let expect = |words: &str| {
        let mut buffer = [0; 1024];
        wait_for(words, || {
            let length = socket.recv(&mut buffer).expect("a notification");
            String::from_utf8_lossy(&buffer[..length]).contains(words)
        });
    };
    let child =
        winstorm_wins(&["serve", "--config", &configure(130)]).env("NOTIFY_SOCKET", &path).start();
    ["READY=1", "WATCHDOG=1", "STATUS=serving"].into_iter().for_each(expect);
    configure(131);
    send_signal(&child, "HUP");
    ["RELOADING=1", "the last reload failed\nREADY=1"].into_iter().for_each(expect);
    send_signal(&child, "TERM");
    expect("STOPPING=1");
    let log = String::from_utf8(child.wait_with_output().expect("a child").stderr).expect("text");
    assert!(log.contains(&format!("`listen` from {} to {}", address(130), address(131))), "{log}");
    assert!(folder.path().join("db").exists(), "paths are relative to the file");
}

#[test]
fn files_are_private_whatever_the_umask_and_their_earlier_mode() {
    let folder = Folder::new();
    let backup = folder.path().join("copy");
    let options = ["--backup", arg(&backup)];
    let files = || {
        let paths =
            fs::read_dir(folder.path()).expect("a folder").flatten().map(|entry| entry.path());
        Vec::from_iter(paths.filter(|path| path.is_file()))
    };
    for _ in 0..2 {
        let mut shell = Command::new("sh");
        shell.args(["-c", "umask 0; exec \"$@\"", "sh", PROGRAM]);
        shell.args(Server::arguments(address(132), &folder.store(), &options));
        let mut server = Server::from_command(address(132), shell);
        server.wait_for_log("serving as");
        assert_eq!(server.stop("TERM"), Some(0));
        assert!(files().len() >= 3);
        for file in files() {
            assert_eq!(file.metadata().expect("a file").mode() & 0o777, 0o640, "{file:?}");
            fs::set_permissions(file, fs::Permissions::from_mode(0o666)).expect("changed");
        }
    }
}

#[test]
fn user_drops_root_or_is_refused_without_root() {
    let folder = Folder::new();
    if folder.path().metadata().expect("a folder").uid() != 0 {
        let arguments = Server::arguments(address(133), &folder.store(), &["--user", "root"]);
        return assert!(output_of(2, &arguments).contains("only root can switch"));
    }
    fs::set_permissions(folder.path(), fs::Permissions::from_mode(0o777)).expect("changed");
    let (listen, store) = (address(133).to_string(), folder.store());
    let command =
        winstorm_wins(&["serve", "--store", arg(&store), "--listen", &listen, "--user", "daemon"]);
    let mut server = Server::from_command(address(133), command);
    server.wait_for_log("UDP port 137");
    let owner = store.metadata().expect("a database").uid();
    assert_ne!(owner, 0);
    let status = fs::read_to_string(format!("/proc/{}/status", server.pid())).expect("a process");
    let field =
        |name| status.lines().find_map(|line| line.strip_prefix(name)).expect("a field").trim();
    assert!(field("Uid:").split('\t').all(|id| id == owner.to_string()), "{status}");
    assert!(field("Gid:").split('\t').all(|id| id != "0"), "{status}");
    assert_eq!((field("Groups:"), field("CapPrm:").trim_matches('0')), ("", ""));
}
