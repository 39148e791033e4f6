//! Tests the checklist for imported Linux hosts.

use crate::lab::warnings_of;
use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_dir, temp_file};
use crate::support::program::winstorm;
use winstorm_import_fixtures::linux::Outcome::NotFound;
use winstorm_import_fixtures::linux::{
    BENCH, OTHER, ZONE, entry, outcomes, read, site, with_order,
};
use winstorm_import_fixtures::scenarios::scenario;

/// Returns the checklist that `winstorm retire` writes for the scenario `text`.
fn checklist(text: &str) -> String {
    let ((_folder, file), out) = (temp_file("site.toml", text), temp_dir());
    winstorm(&["retire", arg(&file), "--out", arg(out.path())]).output().unwrap();
    read_file(out.path().join("checklist.md"))
}

#[test]
fn a_server_that_never_responded_does_not_stay() {
    let dead = "[host.dead]\non = 'net-10'\naddress = '10.0.0.9'\nprofile = 'w2019'\n\
                wins.starts_after = '999d'\n";
    let steps = checklist(&(site(&[("smb.conf", BENCH)]) + dead));
    assert!(steps.contains("Remove the manually") && !steps.contains("Use only"), "{steps}");
}

#[test]
fn a_file_that_shows_no_suffix_is_believed() {
    let text = site(&[("smb.conf", BENCH), ("resolv.conf", "nameserver 10.0.0.2\n")]);
    assert_eq!(outcomes(&text, "bench"), [NotFound; 3]);
    let steps = checklist(&text);
    assert_contains(&steps, &["search corp.example", "another address than NetBIOS for ERP"]);
    assert!(steps.find("Add ERP to the").unwrap() < steps.find("suffix search list").unwrap());
    assert!(!steps.contains("Set the DNS servers"), "{steps}");

    let ipconfig = "Windows IP Configuration\n\n   Host Name . . . . . : PC\n   \
        Primary Dns Suffix  . . . :\n   Node Type . . . . . : Hybrid\n\n\
        Ethernet adapter Ethernet:\n\n   DHCP Enabled. . . . . : No\n   \
        IPv4 Address. . . . . : 10.0.0.20\n   Subnet Mask . . . . . : 255.255.255.240\n   \
        DNS Servers . . . . . : 10.0.0.2\n   Primary WINS Server . . . : 10.0.0.1\n";
    let text = site(&[("pc.txt", ipconfig)]);
    assert_contains(entry(&text, "pc"), &["servers = [\"ns\"], search = []"]);
    assert_eq!(warnings_of(&text), "");
}

#[test]
#[ignore = "slow"]
fn placeholders_are_not_named_in_steps() {
    let dhcp = "option netbios-name-servers 10.9.0.1; option domain-name-servers 10.0.0.2;\n\
                subnet 10.1.0.0 netmask 255.255.255.0 { range 10.1.0.9 10.1.0.99; }";
    let files = [("dhcpd.conf", dhcp), ("corp.zone", ZONE), ("hosts", "10.2.0.5 kiln")];
    let steps = checklist(&scenario(&read(&files)));
    assert_contains(&steps, &["each server that registers with WINS", "each computer that"]);
    let (_, steps) = steps.split_once("\n## ").unwrap();
    assert!(!steps.contains("made-up") && !steps.contains("client-"), "{steps}");
    let manual = steps.split("\n## ").filter(|step| step.contains("Remove the manually"));
    assert!(manual.into_iter().all(|step| !step.contains("dhcp-1")), "{steps}");
}

#[test]
#[ignore = "slow"]
fn the_fix_holds_for_samba_and_for_socket_programs() {
    let with = |conf: &str, hosts| site(&[("smb.conf", conf), ("nsswitch.conf", hosts)]);
    let [in_lmhosts, in_hosts] = ["10.0.0.131 ERP#20", "'10.0.0.131 erp'"];
    let steps = checklist(&with(BENCH, "hosts: files wins dns"));
    assert_contains(&steps, &[in_lmhosts, in_hosts]);
    // A socket program would have found ERP in DNS, so it did not send the query to WINS.
    let text = with(BENCH, "hosts: files dns wins");
    assert!(!checklist(&text).contains(in_hosts), "{text}");
    // Samba would not have asked WINS at all.
    let steps = checklist(&with(&with_order("lmhosts bcast"), "hosts: files wins dns"));
    assert!(steps.contains(in_hosts) && !steps.contains(in_lmhosts), "{steps}");
}

#[test]
fn a_new_record_in_bind_is_no_alias_into_another_zone_and_hides_no_record() {
    let lab = "$ORIGIN lab.example.\n@ SOA ns.corp.example. admin 1 900 600 86400 300\n\
               @ NS ns.corp.example.\narchive A 10.0.0.132\n";
    let with = |lab: &str| {
        checklist(&site(&[
            ("named.conf", "zone \"lab.example\" { type primary; file \"db.lab\"; };\n"),
            ("lab.zone", lab),
            ("bench.conf", BENCH),
            ("bench.resolv.conf", "nameserver 10.0.0.2\nsearch corp.example"),
            ("other.conf", OTHER),
            ("other.resolv.conf", "nameserver 10.0.0.2\nsearch corp.example lab.example"),
        ]))
    };
    assert_contains(&with(lab), &["archive.corp.example. IN A 10.0.0.132"]);
    let steps = with(&lab.replace(".132", ".141"));
    assert!(steps.contains("132 ARCHIVE#20") && !steps.contains("archive.corp"), "{steps}");
}
