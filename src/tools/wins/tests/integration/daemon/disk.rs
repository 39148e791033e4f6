//! Tests of failing disks, moved databases, backups, scavenging and monitoring.
//!
//! Most tests make writes fail by lowering the server's file size limit with `prlimit`.

use super::address;
use crate::support::files::arg;
use crate::support::loopback::{Client, Folder, Server};
use crate::support::program::{CommandExt, Finished, PROGRAM, output_of, send_signal, wait_for};
use std::fs;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpStream, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::atomic::{AtomicBool, Ordering};
use winstorm_base::{Outbox, WallTime};
use winstorm_netbios::wins::{Schedule, StoreOp, StoreOptions, WinsStore};
use winstorm_serve::{StoreFile, journal_path};
use winstorm_wire::name_service::compose::{self, Claim};
use winstorm_wire::name_service::{NbFlags, NodeType, Rcode};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// A server with a metrics port, started through a wrapper that restricts its disk.
struct Restricted {
    child: Option<Child>,
    address: Ipv4Addr,
}

impl Restricted {
    fn start(wrapper: &[&str], address: Ipv4Addr, folder: &Folder, options: &[&str]) -> Restricted {
        let mut command = Command::new(wrapper[0]);
        command.args(&wrapper[1..]).arg(PROGRAM);
        command.args(Server::arguments(address, &folder.store(), options));
        command.args(["--metrics", &format!("{address}:21913")]);
        let server = Restricted { child: Some(command.start()), address };
        wait_for("the metrics port", || !server.get("/health").is_empty());
        server
    }

    fn id(&self) -> u32 {
        self.child.as_ref().expect("running").id()
    }

    fn limit_files(&self, bytes: &str) {
        let arguments = [format!("--pid={}", self.id()), format!("--fsize={bytes}:")];
        Command::new("prlimit").args(arguments).finish().expect_code(0);
    }

    fn get(&self, path: &str) -> String {
        let mut page = String::new();
        if let Ok(mut stream) = TcpStream::connect((self.address, 21913)) {
            let _ = write!(stream, "GET {path} HTTP/1.1\r\n\r\n");
            let _ = stream.read_to_string(&mut page);
        }
        page
    }

    fn wait_for_health(&self, words: &str) {
        wait_for(words, || self.get("/health").contains(words));
    }

    fn metric(&self, name: &str) -> Option<u64> {
        let prefix = format!("winstorm_wins_{name} ");
        self.get("/metrics").lines().find_map(|line| line.strip_prefix(&prefix)?.parse().ok())
    }

    fn stop(mut self, signal: &str) -> Finished {
        let child = self.child.take().expect("running");
        send_signal(&child, signal);
        Finished::wait(child)
    }
}

impl Drop for Restricted {
    fn drop(&mut self) {
        if let Some(mut child) = self.child.take() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// Creates a database with the names `OLD-0` to `OLD-9` for the server at `address(n)`, and returns
/// a client of that address.
fn prepare(n: u8, folder: &Folder) -> Client {
    let server = Server::start(address(n), folder, &[]);
    let client = Client::new(address(199), &server);
    client.register_many("OLD", 10);
    assert_eq!(server.stop("TERM"), Some(0));
    client
}

fn request(base: &str, compose: fn(&Claim<'_>, &mut Vec<u8>)) -> Vec<u8> {
    let (name, scope) = (&NetbiosName::new(base, Suffix(0x20)).expect("a name"), &ScopeId::none());
    let (nb_flags, address) = (NbFlags::new(false, NodeType::H), address(199));
    let mut bytes = Vec::new();
    let claim = Claim { id: 0, name, scope, nb_flags, address, ttl: 300_000, broadcast: false };
    compose(&claim, &mut bytes);
    bytes
}

/// Asserts that `server` answers queries, but neither acknowledges nor applies a change.
fn assert_suspended(server: &Restricted, client: &Client) {
    server.wait_for_health("503 Service Unavailable");
    let socket = UdpSocket::bind((address(199), 0)).expect("a loopback address");
    for bytes in [request("REFUSED", compose::registration), request("OLD-0", compose::release)] {
        socket.send_to(&bytes, (server.address, 21_137)).expect("sent");
    }
    assert_eq!(client.count_known("OLD", 10), 10);
    assert_eq!(client.query("REFUSED", 0x20), None);
    socket.set_nonblocking(true).expect("a socket");
    assert!(socket.recv(&mut [0; 512]).is_err(), "a change was answered");
    assert_eq!(server.metric("suspended"), Some(1));
    assert_eq!(server.metric("changes_dropped_total"), Some(2));
}

#[test]
fn a_failing_disk_suspends_changes_until_it_recovers_and_the_recording_replays() {
    for (n, mode) in [(180, "strict"), (181, "lazy")] {
        let folder = Folder::new();
        let client = prepare(n, &folder);
        // The recording goes through a pipe, which the file size limit does not affect.
        let [pipe, recording] = ["pipe", "recording"].map(|name| folder.path().join(name));
        Command::new("mkfifo").arg(&pipe).finish().expect_code(0);
        let copy = [format!("if={}", arg(&pipe)), format!("of={}", arg(&recording))];
        let copier = Command::new("dd").args(copy).start();
        let options = ["--commit", mode, "--record", arg(&pipe)];
        let server = Restricted::start(&["env"], address(n), &folder, &options);
        server.limit_files("0");
        client.send(&request("PENDING", compose::registration));
        assert_suspended(&server, &client);
        server.limit_files("unlimited");
        server.wait_for_health("200 OK");
        client.register_many("NEW", 10);
        let log = server.stop("TERM").stderr;
        assert!(log.contains("File too large") && log.contains("can be written again"), "{log}");
        Finished::wait(copier).expect_code(0);
        assert!(output_of(0, &["admin", "replay", arg(&recording)]).contains("the database match"));
        let _server = Server::start(address(n), &folder, &[]);
        assert_eq!(client.count_known("OLD", 10) + client.count_known("NEW", 10), 20);
    }
}

#[test]
fn a_server_starts_and_stops_on_a_failing_disk() {
    let folder = Folder::new();
    let client = prepare(182, &folder);
    let start = || Restricted::start(&["prlimit", "--fsize=0:"], address(182), &folder, &[]);
    let server = start();
    assert_suspended(&server, &client);
    let log = server.stop("TERM").expect_code(4).stderr;
    assert!(log.contains("Every acknowledged change is saved"), "{log}");

    let server = start();
    server.limit_files("unlimited");
    client.register_many("NEW", 10);
    server.wait_for_health("200 OK");
    assert!(!client.node_status().is_empty());
    server.stop("KILL");

    // The journal must now be replayed without a write.
    let server = start();
    assert_eq!(client.count_known("NEW", 10), 10);
    server.limit_files("unlimited");
    client.register_many("LAST", 10);
    // Only the final checkpoint fails.
    server.limit_files("4096");
    server.stop("TERM").expect_code(4);
    let _server = Server::start(address(182), &folder, &[]);
    assert_eq!(client.count_known("NEW", 10) + client.count_known("LAST", 10), 20);
}

#[test]
fn no_replica_is_accepted_until_the_disk_recovers() {
    let (folder, other) = (Folder::new(), Folder::new());
    let client = prepare(183, &folder);
    let partner = Server::start(address(184), &other, &["--partner", &address(183).to_string()]);
    Client::new(address(199), &partner).register_many("FAR", 1);
    let options = ["--partner", &address(184).to_string(), "--pull-interval", "1s"];
    let server = Restricted::start(&["prlimit", "--fsize=0:"], address(183), &folder, &options);
    assert_suspended(&server, &client);
    let last_pull = format!("last_pull_timestamp_seconds{{partner=\"{}\"}}", address(184));
    assert_eq!((client.count_known("FAR", 1), server.metric(&last_pull)), (0, None));
    server.limit_files("unlimited");
    wait_for("the replica", || client.count_known("FAR", 1) == 1);
    wait_for("the time of the pull", || server.metric(&last_pull).is_some());
}

#[test]
#[ignore = "needs user namespaces"]
fn a_full_disk_suspends_changes_until_there_is_space() {
    let (folder, disk) = (Folder::new(), Folder::new());
    let client = prepare(185, &folder);
    let path = arg(disk.path());
    let script = format!(
        "mount -t tmpfs -o size=8m none {path} && cp {} {path} && \
         ! cat /dev/zero > {path}/filler && exec \"$@\"",
        arg(&folder.store())
    );
    let wrapper = ["unshare", "-rm", "sh", "-c", &script, "sh"];
    let server = Restricted::start(&wrapper, address(185), &disk, &[]);
    assert_suspended(&server, &client);
    server.wait_for_health("No space left on device");
    fs::remove_file(format!("/proc/{}/root{path}/filler", server.id())).expect("removed");
    client.register_many("NEW", 10);
    server.stop("TERM").expect_code(0);
}

/// The ways in which the paths of a database can stop leading to its files, as shell commands for its
/// directory, with the commands that undo them.
const MOVES: [(&str, &str); 5] = [
    ("mv wins.db a && cp a wins.db", "mv a wins.db"),
    ("mv wins.db.journal b && cp b wins.db.journal", "mv b wins.db.journal"),
    ("ln wins.db a && rm wins.db", "mv a wins.db"),
    ("mv wins.db a && mv wins.db.journal b", "mv a wins.db && mv b wins.db.journal"),
    ("mv ../data ../moved && mkdir ../data", "cd .. && rmdir data && mv moved data"),
];

fn shell(line: &str, directory: &Path) {
    Command::new("sh").args(["-c", line]).current_dir(directory).finish().expect_code(0);
}

/// Returns a directory called `data` in `parent`, and a folder with its database in there.
fn data_folder(parent: &Folder) -> (PathBuf, Folder) {
    let data = parent.path().join("data");
    fs::create_dir(&data).expect("a directory");
    let folder = Folder::with_store(&data.join("wins.db"));
    (data, folder)
}

#[test]
fn a_moved_database_suspends_an_idle_server_until_it_is_back() {
    for mode in ["strict", "lazy"] {
        let parent = Folder::new();
        let (data, folder) = data_folder(&parent);
        let client = prepare(189, &folder);
        // The relative path still works after the directory has moved, but not for a restart.
        let relative = Folder::with_store(Path::new("wins.db"));
        let wrapper = ["env", "-C", arg(&data)];
        let server = Restricted::start(&wrapper, address(189), &relative, &["--commit", mode]);
        for (n, (moves, undoes)) in MOVES.into_iter().enumerate() {
            shell(moves, &data);
            server.wait_for_health("was moved, deleted or replaced");
            assert_eq!(client.count_known("OLD", 10), 10);
            shell(undoes, &data);
            server.wait_for_health("200 OK");
            client.register_many(&format!("NEW-{n}"), 1);
        }
        server.stop("TERM").expect_code(0);
        let _server = Server::start(address(189), &folder, &[]);
        assert!((0..MOVES.len()).all(|n| client.count_known(&format!("NEW-{n}"), 1) == 1));
    }
}

#[test]
fn nothing_is_acknowledged_after_a_move_and_nothing_before_it_is_lost() {
    let both = "for f in wins.db wins.db.journal; do mv $f $f.saved && cp $f.saved $f; done";
    let deletions = ["rm wins.db", "rm wins.db.journal", "rm wins.db wins.db.journal"];
    for moves in MOVES.map(|(moves, _)| moves).into_iter().chain(deletions).chain([both]) {
        let parent = Folder::new();
        let (data, folder) = data_folder(&parent);
        let client = prepare(190, &folder);
        let server = Restricted::start(&["env"], address(190), &folder, &[]);
        client.register_many("NEW", 10);
        shell(moves, &data);
        let socket = UdpSocket::bind((address(199), 0)).expect("a loopback address");
        let late = request("LATE", compose::registration);
        socket.send_to(&late, (server.address, 21_137)).expect("sent");
        // The request is handled before this query.
        client.query("OLD-0", 0x20);
        let log = server.stop("TERM").expect_code(4).stderr;
        assert!(log.contains("was moved, deleted or replaced"), "{moves}: {log}");
        socket.set_nonblocking(true).expect("a socket");
        assert!(socket.recv(&mut [0; 512]).is_err(), "{moves}: the request was answered");
        let _server = Server::start(address(190), &folder, &[]);
        assert_eq!(client.count_known("OLD", 10) + client.count_known("NEW", 10), 20, "{moves}");
    }
}

#[test]
fn a_database_that_an_older_copy_has_replaced_is_saved_beside_it() {
    let folder = Folder::new();
    let client = prepare(191, &folder);
    shell("mkdir older && cp wins.db wins.db.journal older", folder.path());
    let older = fs::read(folder.store()).expect("a database");
    let server = Restricted::start(&["env"], address(191), &folder, &[]);
    client.register_many("NEW", 10);
    shell("mv older/* .", folder.path());
    let log = server.stop("TERM").expect_code(4).stderr;
    let rescued = folder.path().join("wins.db.rescued");
    assert!(log.contains(arg(&rescued)), "{log}");
    assert!(fs::read(folder.store()).expect("a database") == older);
    let _server = Server::start(address(191), &Folder::with_store(&rescued), &[]);
    assert_eq!(client.count_known("OLD", 10) + client.count_known("NEW", 10), 20);
}

/// Starts a server whose last backup was long ago, as its database says after a crash. The server
/// is suspended, so the backup begins when the file size limit is lifted.
fn start_with_overdue_backup(n: u8, folder: &Folder, backup: &Path) -> Restricted {
    let [file, journal] = [folder.store(), journal_path(&folder.store())]
        .map(|path| StoreFile::open(&path).expect("a file"));
    let store = WinsStore::open_journaled(file, journal, &StoreOptions::default());
    let mut store = store.expect("a database");
    let stored = store.load().expect("records").schedule.expect("the server stored a schedule");
    let overdue = Schedule { backed_up: WallTime(0), ..stored };
    store.apply(&StoreOp::Schedule(overdue), &Outbox::default());
    store.commit().expect("space");
    drop(store);
    Restricted::start(&["prlimit", "--fsize=0:"], address(n), folder, &["--backup", arg(backup)])
}

#[test]
fn an_overdue_backup_is_made_under_constant_load() {
    let folder = Folder::new();
    prepare(186, &folder);
    let server = start_with_overdue_backup(186, &folder, &folder.path().join("copy"));
    let done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let socket = UdpSocket::bind((address(199), 0)).expect("a loopback address");
            // The count ends the load if the test fails.
            for n in (0..600_000).take_while(|_| !done.load(Ordering::Relaxed)) {
                let bytes = request(&format!("LOAD-{n}"), compose::registration);
                let _ = socket.send_to(&bytes, (server.address, 21_137));
                std::thread::sleep(std::time::Duration::from_micros(100));
            }
        });
        server.limit_files("unlimited");
        wait_for("a backup", || server.metric("last_backup_timestamp_seconds").is_some());
        done.store(true, Ordering::Relaxed);
    });
}

#[test]
fn a_failed_backup_makes_the_server_unhealthy_but_does_not_suspend_it() {
    let (folder, volume) = (Folder::new(), Folder::new());
    let client = prepare(187, &folder);
    let server = start_with_overdue_backup(187, &folder, &volume.path().join("copy"));
    drop(volume);
    server.limit_files("unlimited");
    server.wait_for_health("the last backup failed");
    assert_eq!(server.metric("backup_failures_total"), Some(1));
    assert_eq!(client.register("STILL", 0x20), Rcode::Ok);
}

#[test]
fn records_are_counted_by_state_and_the_alert_rules_name_exposed_metrics() {
    let folder = Folder::new();
    let client = prepare(188, &folder);
    let server = Restricted::start(&["env"], address(188), &folder, &[]);
    let count = |state| server.metric(&format!("records_by_state{{state=\"{state}\"}}"));
    let before = count("released").expect("a sample");
    assert_eq!(client.release("OLD-0", 0x20), Rcode::Ok);
    assert_eq!(count("released"), Some(before + 1));
    let all = ["active", "released", "tombstone"].map(count).into_iter().sum();
    assert_eq!(server.metric("records"), all);
    let version = format!("build_info{{version=\"{}\"}}", env!("CARGO_PKG_VERSION"));
    assert_eq!(server.metric(&version), Some(1));
    assert_eq!(server.metric("last_backup_timestamp_seconds"), None);

    let (page, rules) =
        (server.get("/metrics"), include_str!("../../../../../../packaging/prometheus-alerts.yml"));
    let words = rules.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let names: Vec<_> = words.filter(|word| word.starts_with("winstorm_wins_")).collect();
    assert!(!names.is_empty());
    for name in names {
        assert!(page.contains(&format!("# TYPE {name} ")), "{name} is not exposed");
    }
}
