//! Tests of how the database follows the `--static` files.

use super::address;
use super::admin::admin;
use super::members::register;
use crate::support::assert_contains;
use crate::support::files::arg;
use crate::support::loopback::{Client, Folder, Server};
use crate::support::program::{output_of, wait_for};
use std::fs;
use std::net::Ipv4Addr;
use winstorm_wire::name_service::Rcode;

/// Writes the file of static mappings, and returns its path.
fn write(folder: &Folder, text: &str) -> String {
    let path = folder.path().join("lmhosts");
    fs::write(&path, text).expect("written");
    arg(&path).to_string()
}

fn start(at: u8, folder: &Folder, text: &str) -> Server {
    Server::start(address(at), folder, &["--static", &write(folder, text)])
}

#[track_caller]
fn reload(folder: &Folder, text: &str) {
    write(folder, text);
    admin(0, folder, "reload");
}

/// Returns the last byte of each address of a name, sorted.
fn hosts(server: &Server, name: &str, suffix: u8) -> Vec<u8> {
    let addresses = Client::new(address(79), server).query(name, suffix).unwrap_or_default();
    let mut hosts = Vec::from_iter(addresses.iter().map(|address| address.octets()[3]));
    hosts.sort_unstable();
    hosts
}

#[test]
fn a_mapping_goes_with_its_line_at_a_reload_and_at_a_restart_and_at_the_partner() {
    let folders = [Folder::new(), Folder::new()];
    let file = write(&folders[0], "192.0.2.1 FIRST\n192.0.2.2 SECOND\n192.0.2.3 KEPT\n");
    let options = ["--static", &file, "--partner", &address(51).to_string()];
    let server = Server::start(address(50), &folders[0], &options);
    let partner = Server::start(address(51), &folders[1], &["--partner", &address(50).to_string()]);
    wait_for("the replicas", || hosts(&partner, "SECOND", 0x20) == [2]);
    admin(0, &folders[0], "add ADDED 192.0.2.4");
    let kept = || admin(0, &folders[0], "list KEPT").stdout;
    let before = kept();

    reload(&folders[0], "192.0.2.2 SECOND\n192.0.2.3 KEPT\n");
    assert_eq!([0, 3, 0x20].map(|suffix| hosts(&server, "FIRST", suffix).len()), [0; 3]);
    server.stop("KILL");
    write(&folders[0], "192.0.2.3 KEPT\n");
    let server = Server::start(address(50), &folders[0], &options);
    assert_eq!(kept(), before, "an unchanged mapping keeps its version");
    wait_for("the tombstones", || {
        admin(0, &folders[1], "pull");
        hosts(&partner, "SECOND", 0x20).is_empty()
    });
    for server in [&server, &partner] {
        let found = ["FIRST", "SECOND", "KEPT", "ADDED"].map(|name| hosts(server, name, 0x20));
        assert_eq!(found, [vec![], vec![], vec![3], vec![4]]);
    }
    assert_eq!(Client::new(address(52), &server).register("FIRST", 0x20), Rcode::Ok);
}

#[test]
fn a_list_loses_only_the_addresses_whose_lines_are_gone() {
    let folder = Folder::new();
    let server = start(53, &folder, "192.0.2.1 DC1 #DOM:CORP\n192.0.2.2 DC2 #DOM:CORP\n");
    admin(0, &folder, "add CORP 192.0.2.3 --type domain");
    admin(0, &folder, "add BOTH 192.0.2.9");
    reload(&folder, "192.0.2.2 DC2 #DOM:CORP\n192.0.2.3 DC3 #DOM:CORP\n192.0.2.9 BOTH\n");
    assert_eq!(hosts(&server, "CORP", 0x1C), [2, 3]);
    reload(&folder, "192.0.2.3 DC3 #DOM:CORP\n192.0.2.4 DC4 #DOM:CORP\n");
    assert_eq!(hosts(&server, "CORP", 0x1C), [3, 4]);
    reload(&folder, "");
    assert_eq!(hosts(&server, "CORP", 0x1C), [3]);
    assert_eq!(hosts(&server, "BOTH", 0x20), [9]);
}

#[test]
fn a_list_is_dynamic_again_when_its_last_line_is_gone() {
    let folder = Folder::new();
    let server = start(54, &folder, "");
    let [first, second] = [7, 8].map(|n| Ipv4Addr::new(127, 0, 28, n));
    register(0, &server, "CORP#1C", first, first);
    reload(&folder, "192.0.2.1 DC1 #DOM:CORP\n");
    reload(&folder, "");
    assert_eq!(hosts(&server, "CORP", 0x1C), [7]);
    let listed = admin(0, &folder, "list CORP#1C --format json").json();
    assert_eq!(listed["records"][0]["static"], false);
    assert!(listed["records"][0]["addresses"][0]["expires"].is_u64(), "{listed}");
    register(0, &server, "CORP#1C", second, second);
    assert_eq!(hosts(&server, "CORP", 0x1C), [7, 8]);
}

#[test]
fn the_members_of_a_group_whose_line_is_gone_can_still_register() {
    let folder = Folder::new();
    let server = start(60, &folder, "192.0.2.1 BOX #SG:FARM\n");
    let member = Ipv4Addr::new(127, 0, 28, 7);
    register(0, &server, "FARM#20", member, member);
    reload(&folder, "");
    register(0, &server, "FARM#20", member, member);
    assert!(!hosts(&server, "FARM", 0x20).contains(&1));
}

#[test]
fn a_line_can_change_its_address_and_its_type() {
    let folder = Folder::new();
    let server = start(55, &folder, "192.0.2.1 BOX\n");
    for (text, expected) in [
        ("192.0.2.2 BOX\n", &[2][..]),
        ("192.0.2.2 BOX #MH\n192.0.2.3 BOX #MH\n", &[2, 3]),
        ("192.0.2.4 BOX #MH\n", &[4]),
        ("192.0.2.4 BOX\n", &[4]),
    ] {
        reload(&folder, text);
        assert_eq!(hosts(&server, "BOX", 0x20), expected, "{text}");
    }
}

#[test]
fn a_file_or_a_line_that_cannot_be_read_removes_nothing() {
    let folder = Folder::new();
    let server = start(56, &folder, "192.0.2.1 BOX\n");
    let file = write(&folder, "192.0.2,1 BOX\n192.0.2.2 NEW\n");
    assert_contains(&admin(1, &folder, "reload").stderr, &["line 1", "no mapping was removed"]);
    assert_eq!([hosts(&server, "BOX", 0x20), hosts(&server, "NEW", 0x20)], [[1], [2]]);
    drop(server);
    let server = Server::start(address(56), &folder, &["--static", &file]);
    assert_eq!(hosts(&server, "BOX", 0x20), [1]);
    fs::remove_file(file).expect("removed");
    admin(1, &folder, "reload");
    assert_eq!([hosts(&server, "BOX", 0x20), hosts(&server, "NEW", 0x20)], [[1], [2]]);
}

#[test]
fn a_mapping_of_unknown_origin_stays_unless_a_file_has_listed_it_since() {
    let folder = Folder::new();
    let mut server = start(57, &folder, "");
    let at = server.address;
    let record = |name: &str| {
        format!(
            r#"{{"record":{{"name":"{name}<20>","scope":"","kind":"unique","state":"active","static":true,"node_type":"B","owner":"{at}","version":1,"expires":null,"addresses":[{{"address":"192.0.2.1","owner":"{at}","expires":null}}]}}}}"#
        )
    };
    let header =
        format!(r#"{{"winstorm-export":{{"version":1,"server":"{at}","code_page":850}}}}"#);
    let export = folder.path().join("export");
    let lines = [header, record("OLD"), record("LISTED"), "{\"end\":{}}\n".into()];
    fs::write(&export, lines.join("\n")).expect("written");
    admin(0, &folder, &format!("restore {}", arg(&export)));

    reload(&folder, "192.0.2.1 \"LISTED         \\0x20\"\n");
    server.wait_for_log("winstorm-wins admin tombstone 'OLD<20>' --store");
    reload(&folder, "");
    assert_eq!([hosts(&server, "OLD", 0x20), hosts(&server, "LISTED", 0x20)], [vec![1], vec![]]);
}

#[test]
fn an_export_keeps_the_origin_of_a_mapping() {
    let folders = [Folder::new(), Folder::new()];
    let server = start(58, &folders[0], "192.0.2.1 LISTED\n");
    admin(0, &folders[0], "add ADDED 192.0.2.2");
    let export = folders[0].path().join("export");
    admin(0, &folders[0], &format!("export {}", arg(&export)));
    drop(server);
    let server = start(58, &folders[1], "");
    admin(0, &folders[1], &format!("restore {}", arg(&export)));
    reload(&folders[1], "");
    assert_eq!([hosts(&server, "ADDED", 0x20), hosts(&server, "LISTED", 0x20)], [vec![2], vec![]]);
}

#[test]
fn check_config_fails_on_a_line_that_would_be_skipped() {
    let folder = Folder::new();
    let check = |code, text| {
        let options = ["--check-config", "--static", &write(&folder, text)];
        output_of(code, &Server::arguments(address(59), &folder.store(), &options))
    };
    check(0, "192.0.2.1 GOOD\n# a comment\n");
    for text in ["#INCLUDE central", "192.0.2 BOX", "192.0.2.1 A-NAME-OF-SIXTEEN", "192.0.2.1"] {
        let output = check(2, text);
        assert_contains(&output, &["error: --static", "line 1"]);
        assert!(!output.contains("The configuration is valid"), "{output}");
    }
    assert_contains(
        &check(2, "192.0.2.1 ONE\n192.0.2.4 OTHER #SG:ONE\n"),
        &["ONE<00>", "two types"],
    );
}

#[test]
fn a_mapping_goes_with_its_line_when_the_server_changes_its_address() {
    let folder = Folder::new();
    start(61, &folder, "192.0.2.1 GONE\n192.0.2.2 KEPT\n").stop("TERM");
    let options = ["--static", &write(&folder, "192.0.2.2 KEPT\n"), "--adopt"];
    let server = Server::start(address(62), &folder, &options);
    assert_eq!(["GONE", "KEPT"].map(|name| hosts(&server, name, 0x20)), [vec![], vec![2]]);
}

#[test]
fn an_address_goes_with_its_line_from_a_list_that_has_become_dynamic() {
    let folder = Folder::new();
    let options = ["--static", &write(&folder, "192.0.2.3 DC1 #DOM:CORP\n"), "--migrate-on"];
    let server = Server::start(address(63), &folder, &options);
    register(0, &server, "CORP#1C", address(64), address(64));
    assert_eq!(hosts(&server, "CORP", 0x1C), [3, 64]);
    reload(&folder, "");
    assert_eq!(hosts(&server, "CORP", 0x1C), [64]);
}
