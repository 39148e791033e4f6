//! Tests the files of `serve --record`: what a restart does to them, and how another build's are
//! replayed.

use crate::stored::{BUILDS, Stored};
use crate::support::assert_contains;
use crate::support::files::{arg, read_bytes};
use crate::support::loopback::{Client, Folder, Server, address};
use crate::support::program::{CommandExt, PROGRAM, output_of, winstorm_wins};
use std::fs;
use std::net::Ipv4Addr;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Runs a server that records to `traffic`, and has it register `name`, if one is given.
fn record(own: Ipv4Addr, folder: &Folder, name: Option<&str>) -> PathBuf {
    let traffic = folder.path().join("traffic");
    let server = Server::start(own, folder, &["--record", arg(&traffic)]);
    if let Some(name) = name {
        Client::new(address(140), &server).register(name, 0x20);
    }
    assert_eq!(server.stop("TERM"), Some(0));
    traffic
}

fn recordings_in(folder: &Folder) -> Vec<String> {
    let names = folder.path().read_dir().unwrap().map(|entry| entry.unwrap().file_name());
    let names = names.map(|name| name.into_string().unwrap());
    let mut names = Vec::from_iter(names.filter(|name| name.contains("traffic")));
    names.sort();
    names
}

#[test]
fn a_restart_keeps_every_recording_that_has_data() {
    let (folder, own) = (Folder::new(), address(141));
    let mut written = Vec::new();
    for run in 0..5 {
        written.push(read_bytes(record(own, &folder, Some(&format!("HOST-{run}")))));
    }
    // A loop of restarts must neither push these out nor fill the disk with copies of the database.
    for _ in 0..5 {
        record(own, &folder, None);
    }
    let names = recordings_in(&folder);
    assert_eq!(names, ["traffic", "traffic.1", "traffic.2", "traffic.3", "traffic.4", "traffic.5"]);
    for (name, bytes) in names[1..].iter().zip(written) {
        assert!(read_bytes(folder.path().join(name)) == bytes, "{name}");
    }
}

#[test]
fn a_restart_keeps_a_recording_that_it_cannot_read_and_replaces_no_other_file() {
    let (folder, own) = (Folder::new(), address(142));
    let mut later = read_bytes(record(own, &folder, None));
    later[15] = 200;
    fs::write(folder.path().join("traffic"), &later).unwrap();
    fs::write(folder.path().join("traffic.1"), "mine").unwrap();
    symlink("nowhere", folder.path().join("traffic.2")).unwrap();
    record(own, &folder, None);
    assert_eq!(read_bytes(folder.path().join("traffic.1")), b"mine");
    assert!(folder.path().join("traffic.2").is_symlink());
    assert!(read_bytes(folder.path().join("traffic.3")) == later);
}

#[test]
fn a_start_that_fails_leaves_the_recording_in_place() {
    let (folder, own) = (Folder::new(), address(143));
    let traffic = record(own, &folder, Some("FILES"));
    let before = read_bytes(&traffic);
    let options = ["--record", arg(&traffic)];
    let assert_unchanged = || {
        assert_eq!(recordings_in(&folder), ["traffic"]);
        assert!(read_bytes(&traffic) == before);
    };

    let output = output_of(4, &Server::arguments(address(144), &folder.store(), &options));
    assert_contains(&output, &["belongs to the WINS server"]);
    assert_unchanged();

    let mut on_full_disk = Command::new("prlimit");
    on_full_disk.args(["--fsize=4096:", PROGRAM]);
    on_full_disk.args(Server::arguments(own, &folder.store(), &options));
    let output = on_full_disk.finish().expect_code(4).stderr;
    assert_contains(&output, &[&format!("--record {}: File too large", arg(&traffic))]);
    assert_unchanged();
}

#[test]
fn a_link_or_a_directory_is_not_recorded_to() {
    let (folder, own) = (Folder::new(), address(145));
    let traffic = record(own, &folder, Some("FILES"));
    let before = read_bytes(&traffic);
    let [link, dangling, directory] = ["link", "dangling", "sub"].map(|n| folder.path().join(n));
    symlink(&traffic, &link).unwrap();
    symlink("nowhere", &dangling).unwrap();
    fs::create_dir(&directory).unwrap();
    for (path, what) in [(&link, "a link"), (&dangling, "a link"), (&directory, "not a file")] {
        let options = ["--check-config", "--record", arg(path)];
        for options in [&options[..], &options[1..]] {
            let output = output_of(2, &Server::arguments(own, &folder.store(), options));
            assert_contains(&output, &[&format!("--record: {} is {what}", arg(path))]);
        }
    }
    assert!(read_bytes(&traffic) == before && link.is_symlink() && !dangling.exists());
}

#[test]
fn two_servers_cannot_share_a_recording() {
    let (folder, other) = (Folder::new(), Folder::new());
    let traffic = folder.path().join("traffic");
    let options = ["--record", arg(&traffic)];
    let server = Server::start(address(146), &folder, &options);
    let mut second = Command::new("timeout");
    second.args(["20", PROGRAM]).args(Server::arguments(address(147), &other.store(), &options));
    assert_contains(&second.finish().expect_code(4).stderr, &["another server is recording"]);
    assert_eq!(server.stop("TERM"), Some(0));
    assert_contains(&output_of(0, &["admin", "replay", arg(&traffic)]), &["the database match"]);
}

#[test]
fn the_recording_of_a_restored_database_replays() {
    let (folder, own) = (Folder::new(), address(148));
    Server::start(own, &folder, &[]).stop("KILL");
    fs::remove_file(folder.path().join("wins.db.journal")).unwrap();
    let traffic = folder.path().join("traffic");
    let server = Server::start(own, &folder, &["--restored", "--record", arg(&traffic)]);
    assert_eq!(server.stop("TERM"), Some(0));
    assert_contains(&output_of(0, &["admin", "replay", arg(&traffic)]), &["the database match"]);
}

#[test]
fn a_recording_names_the_build_that_made_it() {
    let folder = Folder::new();
    let traffic = read_bytes(record(address(149), &folder, None));
    let version = output_of(0, &["--version"]);
    let (_, id) = version.trim_end().trim_end_matches(')').rsplit_once(' ').unwrap();
    assert_contains(&String::from_utf8_lossy(&traffic[..200]), &[&format!(r#""build":"{id}""#)]);
}

/// Whether an earlier build's recording replays exactly depends on what has changed since.
#[test]
fn the_replay_of_an_earlier_build_names_that_build() {
    for (build, name) in BUILDS.into_iter().zip(["commit 6aa96548", "0.3.0"]) {
        let stored = Stored::unpack(build);
        let [recording, saved] = ["recording", "saved"].map(|name| stored.path(name));
        let arguments = ["admin", "replay", arg(&recording), "--store", arg(&saved)];
        let replayed = winstorm_wins(&arguments).finish();
        assert_contains(&replayed.stderr, &[name, "made this recording"]);
        if replayed.code == Some(0) {
            assert_contains(&replayed.stdout, &["the responses", "match"]);
            stored.assert_holds_the_export("saved");
        } else {
            assert_needs_its_build(&recording, &saved);
        }
    }
}

fn assert_needs_its_build(recording: &Path, saved: &Path) {
    let output = output_of(2, &["admin", "replay", arg(recording), "--store", arg(saved)]);
    assert_contains(&output, &["an exact replay needs that build", "winstorm audit"]);
    assert!(!output.contains("MISMATCH") && !output.contains("damaged"), "{output}");
    assert!(!saved.exists());
}

#[test]
fn an_earlier_build_that_behaved_differently_is_no_mismatch() {
    for stored in BUILDS.map(Stored::unpack) {
        for (old, new) in [(r#""name":"WINS-A""#, r#""name":"WINS-C""#), ("w2k3", "w2k9")] {
            let changed = stored.with_other_header(old, new);
            assert_needs_its_build(&changed, &stored.path("saved"));
        }
    }
}

#[test]
fn a_later_format_and_a_cut_header_are_errors() {
    let folder = Folder::new();
    let traffic = record(address(150), &folder, None);
    let whole = read_bytes(&traffic);
    let later = [&whole[..15], &[9], &whole[16..]].concat();
    let mut other_id = whole.clone();
    other_id[whole.windows(9).position(|text| text == br#""build":""#).unwrap() + 9] = b'x';
    for (bytes, words) in [
        (&later[..], "format version 9, but this program reads versions 2 to 4"),
        (&whole[..100], "the header is truncated"),
        (&other_id, "damaged"),
    ] {
        fs::write(&traffic, bytes).unwrap();
        assert_contains(&output_of(2, &["admin", "replay", arg(&traffic)]), &[words]);
    }
}
