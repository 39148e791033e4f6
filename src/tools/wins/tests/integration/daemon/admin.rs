//! Tests of `winstorm-wins admin` and the control socket.

use super::address;
use crate::support::files::arg;
use crate::support::loopback::{Client, Folder, Server};
use crate::support::program::{Finished, expect_code, output_of, wait_for};
use serde_json::Value;
use std::fs;
use std::io::{Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;

#[track_caller]
pub(super) fn admin(code: i32, folder: &Folder, command: &str) -> Finished {
    let store = folder.store();
    expect_code(
        code,
        &Vec::from_iter(["admin", "--store", arg(&store)].into_iter().chain(command.split(' '))),
    )
}

fn socket(folder: &Folder) -> PathBuf {
    folder.path().join("wins.db.control")
}

/// Starts two servers that replicate only at startup and on request.
fn partners(numbers: [u8; 2], folders: &[Folder; 2]) -> [Server; 2] {
    [0, 1].map(|at| partner(numbers[at], numbers[1 - at], &folders[at]))
}

fn partner(number: u8, other: u8, folder: &Folder) -> Server {
    let (name, other) = (format!("WINS-{number}"), address(other).to_string());
    let options = ["--name", &name, "--partner", &other, "--push-after", "never"];
    Server::start(address(number), folder, &options)
}

/// Pulls until `client` resolves `name`, or until it no longer does.
fn pull_until(folder: &Folder, client: &Client, name: &str, resolves: bool) {
    wait_for(name, || {
        admin(0, folder, "pull");
        client.query(name, 0x20).is_some() == resolves
    });
}

#[test]
fn a_deleted_static_mapping_stays_deleted_after_a_crash() {
    let folder = Folder::new();
    let file = folder.path().join("lmhosts");
    fs::write(&file, "192.0.2.6 OLDBOX\n").unwrap();
    let server =
        Server::start(address(100), &folder, &["--static", arg(&file), "--commit", "lazy"]);
    let text = admin(0, &folder, "delete OLDBOX").stdout;
    assert!(text.contains("tombstoned OLDBOX<00>, OLDBOX<03>, OLDBOX<20>"), "{text}");
    assert!(text.contains("remove it there too"), "{text}");
    server.stop("KILL");
    assert!(admin(4, &folder, "status").stderr.contains("check that the server is running"));

    // The new server replaces the stale socket.
    assert!(socket(&folder).exists());
    let server = Server::start(address(100), &folder, &[]);
    assert_eq!(Client::new(address(101), &server).query("OLDBOX", 0x20), None);
    assert_eq!(admin(0, &folder, "list --state tombstone").stdout.lines().count(), 4);
    assert_eq!(fs::metadata(socket(&folder)).unwrap().permissions().mode() & 0o777, 0o660);
    assert_eq!(server.stop("TERM"), Some(0));
    assert!(!socket(&folder).exists());
}

#[test]
fn deletions_reach_partners_and_deleting_a_replica_is_explained() {
    let folders = [Folder::new(), Folder::new()];
    let servers = partners([102, 103], &folders);
    let ([owner, other], client) = (&folders, Client::new(address(101), &servers[1]));
    for name in ["FILES", "WPAD"] {
        admin(0, owner, &format!("add {name} 192.0.2.7"));
        pull_until(other, &client, name, true);
        admin(0, owner, &format!("delete {name}"));
        admin(0, owner, "push");
        pull_until(other, &client, name, false);
    }
    admin(0, owner, "add PRINT 192.0.2.8");
    pull_until(other, &client, "PRINT", true);
    let text = admin(0, other, "delete PRINT#00").stdout;
    assert!(text.contains("does not replicate") && text.contains(&address(102).to_string()));
    assert_eq!(client.query("PRINT", 0x00), None);
    assert!(admin(0, other, "tombstone PRINT#03").stdout.contains("other servers keep it"));
    admin(0, other, &format!("delete-owner {}", address(102)));
    wait_for("the deleted replica", || {
        admin(0, other, "pull");
        client.query("PRINT", 0x00).is_some()
    });
    let listed = admin(0, other, "partners --format json").json();
    assert!(listed["partners"][0]["seconds_since_pull"].is_u64(), "{listed}");
    assert!(admin(0, other, "partners").stdout.contains(&address(102).to_string()));
}

#[test]
fn a_recording_with_commands_replays() {
    let folder = Folder::new();
    let [recording, export] = ["recording", "export"].map(|name| folder.path().join(name));
    let options = ["--record", arg(&recording), "--partner", &address(105).to_string()];
    let server = Server::start(address(104), &folder, &options);
    for command in [
        "add FILES 192.0.2.7",
        "add CORP 192.0.2.7 192.0.2.8 --type domain --scope sales",
        "add LAPTOP 192.0.2.9 --dynamic",
        &format!("export {}", arg(&export)),
        "delete FILES --local",
        "delete CORP#1C --scope SALES",
        "tombstone LAPTOP",
        "pull",
        "push --propagate",
        "scavenge --force",
        "check",
        &format!("restore {}", arg(&export)),
    ] {
        admin(0, &folder, command);
    }
    assert!(admin(1, &folder, "add FILES#20 --type group").stderr.contains("already exists"));
    assert!(Client::new(address(101), &server).query("FILES", 0x20).is_some());
    assert_eq!(server.stop("TERM"), Some(0));
    expect_code(0, &["admin", "replay", arg(&recording)]);
}

#[test]
fn an_export_carries_a_database_to_a_new_file_and_partners_keep_up() {
    let folders = [Folder::new(), Folder::new()];
    let [old, other] = partners([106, 107], &folders);
    let (client, remote) = (Client::new(address(101), &old), Client::new(address(101), &other));
    client.register_many("PC", 300);
    client.register("\"A\\x1b[2J\\x0a\"", 0x20);
    remote.register("REMOTE", 0x20);
    pull_until(&folders[0], &client, "REMOTE", true);
    let export = folders[0].path().join("export");
    let records = |folder| {
        let mut records = admin(0, folder, "list PC-* --format json").json()["records"].take();
        records
            .as_array_mut()
            .unwrap()
            .iter_mut()
            .for_each(|record| record["version"] = Value::Null);
        records
    };
    let before = records(&folders[0]);
    assert!(admin(0, &folders[0], "list").stdout.contains("\\x1b[2J\\x0a"));
    admin(0, &folders[0], &format!("export {}", arg(&export)));
    admin(2, &folders[0], &format!("export {}", arg(&export)));
    // The partner sees versions that the export does not know.
    client.register_many("LATE", 400);
    pull_until(&folders[1], &remote, "LATE-399", true);
    drop((old, other));

    let folder = Folder::new();
    let _new = partner(106, 107, &folder);
    client.register("EARLY", 0x20);
    admin(0, &folder, &format!("restore {}", arg(&export)));
    assert_eq!(records(&folder), before);
    assert!(client.query("REMOTE", 0x20).is_some());
    let again = admin(0, &folder, &format!("restore {} --format json", arg(&export))).json();
    assert_eq!(again["restored"], 0);
    client.register("AFTER", 0x20);
    let _other = partner(107, 106, &folders[1]);
    pull_until(&folders[1], &remote, "AFTER", true);
    assert!(remote.query("EARLY", 0x20).is_some());
    let text = admin(0, &folder, &format!("delete-owner {}", address(107))).stdout;
    assert!(text.contains("does not replicate"), "{text}");
}

#[test]
fn clients_that_hang_or_send_garbage_disturb_nothing() {
    let folder = Folder::new();
    let server = Server::start(address(108), &folder, &[]);
    let connect = |bytes: &[u8]| {
        let mut stream = UnixStream::connect(socket(&folder)).unwrap();
        // The server may close the connection before it has read everything.
        let _ = stream.write_all(bytes);
        stream
    };
    let requests = b"{\"command\":\"export\"}\n".repeat(2000);
    let _hanging = Vec::from_iter((0..40).map(|n| connect(&requests[..[0, 9, 42_000][n % 3]])));
    for garbage in [&b"\xff\x00 garbage\n"[..], &vec![b'['; 1 << 20]] {
        let mut response = [0; 27];
        wait_for("a free connection", || {
            connect(garbage).read_exact(&mut response).is_ok()
                && response.starts_with(b"{\"refused")
        });
    }
    assert!(admin(0, &folder, "status").stdout.contains("healthy"));
    Client::new(address(101), &server).register_many("PC", 1);
    assert_eq!(server.stop("TERM"), Some(0));
}

#[test]
fn a_second_server_leaves_the_socket_and_other_files_alone() {
    let (folder, other) = (Folder::new(), Folder::new());
    let _first = Server::start(address(109), &folder, &[]);
    let second = |folder: &Folder, options: &[&str]| {
        output_of(4, &Server::arguments(address(110), &folder.store(), options))
    };
    assert!(second(&folder, &[]).contains("only one server at a time"));
    assert!(second(&other, &["--control", arg(&socket(&folder))]).contains("is listening"));
    let file = other.path().join("notes");
    fs::write(&file, "keep").unwrap();
    assert!(second(&other, &["--control", arg(&file)]).contains("not a socket"));
    assert_eq!(fs::read(&file).unwrap(), b"keep");
    let status = admin(0, &folder, "status --format json").json();
    assert_eq!(status["address"], address(109).to_string());
}

#[test]
fn a_long_path_does_not_stop_the_server() {
    let outer = Folder::new();
    let deep = outer.path().join("d".repeat(150));
    fs::create_dir(&deep).unwrap();
    let folder = Folder::with_store(&deep.join("wins.db"));
    let server = Server::start(address(111), &folder, &[]);
    admin(0, &folder, "status");
    drop(server);
    let folder = Folder::with_store(&deep.join("f".repeat(150)));
    let server = Server::start(address(111), &folder, &[]);
    assert!(server.log().iter().any(|line| line.contains("use --control")));
}

#[test]
fn backup_returns_when_the_backup_has_ended() {
    let (folder, volume) = (Folder::new(), Folder::new());
    let backup = volume.path().join("backup");
    let _server = Server::start(address(112), &folder, &["--backup", arg(&backup)]);
    admin(0, &folder, "backup");
    assert!(backup.exists());
    drop(volume);
    assert!(admin(4, &folder, "backup").stderr.contains("the backup failed"));
}

#[test]
fn pull_on_the_servers_own_computer_recommends_admin() {
    let folder = Folder::new();
    let server = Server::start(address(113), &folder, &[]);
    let (own, port) = (server.address.to_string(), server.replication().port().to_string());
    let text = output_of(4, &["pull", "--server", &own, "--from", &own, "--port", &port]);
    assert!(text.contains("winstorm-wins admin list") && !text.contains("add --partner"), "{text}");
}

#[test]
fn reload_reports_its_outcome_and_config_locates_the_socket() {
    let folder = Folder::new();
    let [config, lmhosts] = ["wins.toml", "lmhosts"].map(|name| folder.path().join(name));
    fs::write(&config, "store = 'wins.db'\ncontrol = 'socket'\nstatic = ['lmhosts']\n").unwrap();
    fs::write(&lmhosts, "").unwrap();
    let server = Server::start(address(114), &folder, &["--config", arg(&config)]);
    let reload = |code| output_of(code, &["admin", "reload", "--config", arg(&config)]);
    // A file of this size is read in the background.
    fs::write(&lmhosts, "# comment\n".repeat(20_000) + "192.0.2.6 NEWBOX\n").unwrap();
    reload(0);
    assert!(Client::new(address(101), &server).query("NEWBOX", 0x20).is_some());
    fs::remove_file(&lmhosts).unwrap();
    assert!(reload(1).contains("lmhosts"));
    output_of(0, &["admin", "add", "G#20", "--type", "group", "--config", arg(&config)]);
    fs::write(&lmhosts, "192.0.2.6 G\n").unwrap();
    assert!(reload(1).contains("a mapping was refused"));
    // An error in the file does not prevent access to the server.
    fs::write(&config, "control = 'socket'\npartnr = 1\n").unwrap();
    output_of(0, &["admin", "status", "--config", arg(&config)]);
}

#[test]
fn a_restore_replaces_the_old_static_mappings_that_a_partner_returned() {
    let folders = [Folder::new(), Folder::new()];
    let [server, partner] = partners([115, 116], &folders);
    let ([old, other], client) = (&folders, Client::new(address(117), &partner));
    admin(0, old, "add SRV#20 192.0.2.1");
    admin(0, old, "add OLD#20 192.0.2.6");
    pull_until(other, &client, "OLD", true);
    let export = old.path().join("export");
    for command in ["add SRV#20 192.0.2.2", "delete OLD#20", &format!("export {}", arg(&export))] {
        admin(0, old, command);
    }
    assert_eq!(server.stop("TERM"), Some(0));
    let new = Folder::new();
    let server = Server::start(address(115), &new, &["--partner", &address(116).to_string()]);
    pull_until(&new, &Client::new(address(118), &server), "OLD", true);
    admin(0, &new, &format!("restore {}", arg(&export)));
    pull_until(other, &client, "OLD", false);
    assert!(admin(0, other, "list SRV").stdout.contains("192.0.2.2"));
}

#[test]
fn a_deleted_database_is_noticed_and_can_still_be_exported() {
    let folder = Folder::new();
    let _server = Server::start(address(119), &folder, &[]);
    admin(0, &folder, "add FILES#20 192.0.2.1");
    assert!(admin(1, &folder, "add CORP#1C 192.0.2.1").stderr.contains("--type domain"));
    fs::remove_file(folder.store()).unwrap();
    assert!(admin(4, &folder, "add LATE#20 192.0.2.2").stderr.contains("deleted or replaced"));
    assert!(admin(1, &folder, "scavenge").stderr.contains("cannot be written"));
    assert!(admin(0, &folder, "export").stdout.contains("FILES"));
}

#[test]
fn the_hook_is_called_for_every_name_of_a_large_pull() {
    const NAMES: usize = 5000;
    let folders = [Folder::new(), Folder::new()];
    let old = partner(230, 231, &folders[0]);
    Client::new(address(232), &old).register_many("HOST", NAMES);

    // The program makes no progress until the pull is over.
    let [calls, gate] = ["calls", "gate"].map(|name| folders[1].path().join(name));
    let script = folders[1].script(&format!(
        "echo $1 $2 >> {}\nuntil [ -e {} ]; do sleep 0.1; done",
        arg(&calls),
        arg(&gate)
    ));
    let options = ["--partner", &old.address.to_string(), "--on-change", &script];
    let new = Server::start(address(231), &folders[1], &options);
    let last = format!("HOST-{}", NAMES - 1);
    pull_until(&folders[1], &Client::new(address(232), &new), &last, true);
    assert_eq!(new.counters()["hooks_lost"], 0);
    admin(0, &folders[1], "status");

    fs::write(gate, "").unwrap();
    let added = || fs::read_to_string(&calls).unwrap_or_default().matches("add HOST-").count();
    // Each wait has its own time limit.
    for count in (500..=NAMES).step_by(500) {
        wait_for("the calls", || added() >= count);
    }
    assert_eq!(added(), NAMES);
}

#[test]
fn a_scavenging_pass_logs_one_line() {
    let folder = Folder::new();
    let server = Server::start(address(233), &folder, &[]);
    Client::new(address(234), &server).register_many("HOST", 20);
    let export = folder.path().join("export");
    admin(0, &folder, &format!("export {}", arg(&export)));
    drop(server);

    let mut expired = String::new();
    for line in fs::read_to_string(&export).unwrap().lines() {
        let mut line: Value = serde_json::from_str(line).unwrap();
        if line["record"]["name"].as_str().is_some_and(|name| name.starts_with("HOST")) {
            line["record"]["expires"] = 1_000_000_000.into();
        }
        expired += &format!("{line}\n");
    }
    fs::write(&export, expired).unwrap();
    let folder = Folder::new();
    let mut server = Server::start(address(233), &folder, &[]);
    admin(0, &folder, &format!("restore {}", arg(&export)));

    admin(0, &folder, "scavenge");
    server.wait_for_log("a scavenging pass has finished released=20");
    // The log also has a line for the command.
    let is_of_pass = |line: &String| line.contains("scaveng") && !line.contains("admin:");
    let lines = Vec::from_iter(server.log().into_iter().filter(is_of_pass));
    assert!(lines.len() == 1 && lines[0].contains("INFO"), "{lines:?}");
}
