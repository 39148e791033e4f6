//! Tests that a checklist keeps what the simulated lookups do not show: further addresses, reverse
//! lookups, Kerberos logons, and the registrations after an undo.

use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_file};
use crate::support::program::output_of;

/// `fs1` has the alias ERP, which DNS lacks. The client `desk` is in another subnet and DNS domain.
const SITE: &str = r#"
title = "a site"
duration = "2h"
impact.since = "1h"
step = [{ at = "1h", stop_wins = "wins" }]
domain.corp = "CORP"
subnet = { servers = "10.1.0.0/24", plant = "10.2.0.0/24" }
router.core.on = ["servers", "plant"]
[host.wins]
on = "servers"
address = "10.1.0.2"
profile = "w2019"
wins.statics = [{ name = "GATE", kind = "multihomed", addresses = ["10.1.0.31", "10.1.0.32"] }]
[host.ns]
on = "servers"
profile = "w2019"
dns_server.software = "bind"
dns_server.zones = [{ name = "corp.example", records = { fs1 = "10.1.0.20" } }, { name = "plant.example" }]
[host.pdc]
on = "servers"
address = "10.1.0.10"
profile = "samba"
nbt = { servers = ["wins"], domain = "corp", role = "pdc" }
[host.bdc]
on = "servers"
address = "10.1.0.11"
profile = "samba"
nbt = { servers = ["wins"], domain = "corp", role = "bdc" }
[host.fs1]
on = "servers"
address = "10.1.0.20"
profile = "samba"
nbt.servers = ["wins"]
names = ["ERP#00", "ERP#20"]
[host.desk]
on = "plant"
nbt.servers = ["wins"]
"#;
const LINUX: &str = "profile = 'samba'\n\
    dns = { servers = ['ns'], search = ['plant.example'], order = ['hosts', 'dns', 'netbios'] }";
const WINDOWS: &str = "profile = 'w10'\ndns = { servers = ['ns'], domain = 'plant.example' }";
const ZONE: &str = "{ name = \"plant.example\" }";

/// Returns the summary and the checklist for `site`, in which the program `by` looks up `names`.
fn retire(site: &str, desk: &str, by: &str, names: &[&str]) -> (String, String) {
    let scenario = format!(
        "{site}{desk}\n[workload.users.lookups]\nhosts = 'desk'\nnames = {names:?}\nby = '{by}'\n\
         every = '5min'\ndistribution = 'fixed'\nin_turn = true\nfrom = '5min'\n"
    );
    let (folder, file) = temp_file("site.toml", &scenario);
    let out = folder.path().join("fix");
    let summary = output_of(0, &["retire", arg(&file), "--out", arg(&out)]);
    (summary, read_file(out.join("checklist.md")))
}

/// Returns the first step of `checklist` that contains `text`.
fn step<'a>(checklist: &'a str, text: &str) -> &'a str {
    checklist.split("\n## ").skip(1).find(|step| step.contains(text)).expect(checklist)
}

/// Returns [`SITE`] with `records` in the client's zone.
fn with_records(records: &str) -> String {
    SITE.replace(ZONE, &format!("{{ name = 'plant.example', records = {{ {records} }} }}"))
}

#[test]
fn every_controller_gets_a_line() {
    let (_, checklist) = retire(SITE, "profile = 'samba'", "locator", &["CORP#1C"]);
    assert_contains(&checklist, &["'10.1.0.10 CORP#1C' '10.1.0.11 CORP#1C'"]);
    assert!(!checklist.contains("only some"), "{checklist}");

    let unnamed = SITE.replace("role = \"bdc\"", "role = 'bdc', suffixes = []");
    let (_, checklist) = retire(&unnamed, "profile = 'xp'", "locator", &["CORP#1C"]);
    assert_contains(&checklist, &["10.1.0.10 PDC #PRE #DOM:CORP", "10.1.0.11 \"CORP "]);
}

#[test]
fn every_address_of_a_computer_gets_a_line() {
    let (_, checklist) = retire(SITE, WINDOWS, "netbios", &["GATE#20"]);
    assert_contains(&checklist, &["10.1.0.31 GATE #PRE #MH", "10.1.0.32 GATE #PRE #MH"]);

    let wins_first = LINUX.replace("'dns', 'netbios'", "'wins', 'dns'");
    let (_, checklist) =
        retire(&with_records("gate = '10.1.0.99'"), &wins_first, "sockets", &["GATE#00"]);
    assert_contains(&checklist, &["'10.1.0.31 gate' '10.1.0.32 gate'"]);
}

#[test]
fn a_name_that_loses_an_address_has_a_warning() {
    let (_, checklist) = retire(&with_records("gate = '10.1.0.31'"), LINUX, "smb", &["GATE#20"]);
    assert_contains(&checklist, &["only some of their former addresses", "GATE\\<20> for desk"]);
}

#[test]
fn a_new_name_is_no_alias_of_a_record_with_fewer_addresses() {
    let site =
        SITE.replace("\"bind\"", "'windows'").replace("{ fs1 =", "{ gate = '10.1.0.31', fs1 =");
    let (_, checklist) = retire(&site, WINDOWS, "smb", &["GATE#20"]);
    assert_contains(&checklist, &["-IPv4Address '10.1.0.31'", "-IPv4Address '10.1.0.32'"]);
}

#[test]
fn a_third_wins_server_is_not_left_out_of_the_undo() {
    let site = SITE.replace(
        "on = \"plant\"\nnbt.servers = [\"wins\"",
        "on = 'plant'\nnbt.servers = ['wins', '10.1.0.3', '10.1.0.4'",
    );
    let (_, checklist) = retire(&site, WINDOWS, "smb", &["ERP#20"]);
    assert_contains(step(&checklist, "On desk"), &["set the WINS servers to 10.1.0.3, 10.1.0.4"]);
}

#[test]
fn one_note_says_that_authentication_was_not_simulated() {
    let (summary, checklist) = retire(SITE, LINUX, "sockets", &["ERP#20", "GATE#20"]);
    for text in [&summary, &checklist] {
        for once in ["Authentication was not simulated", "experimental"] {
            assert_eq!(text.matches(once).count(), 1, "{text}");
        }
    }
    let fix = &summary[summary.find("the fix").unwrap()..summary.find("\ncommands").unwrap()];
    let first = step(&checklist, "Add erp").split("In a root shell").next().unwrap();
    insta::assert_snapshot!(format!("{fix}\n{first}"));
}

#[test]
fn a_new_name_leaves_the_reverse_lookup_alone() {
    let (_, checklist) =
        retire(&SITE.replace("\"bind\"", "'dnsmasq'"), LINUX, "sockets", &["ERP#20"]);
    let lines =
        "'dns-rr=erp.plant.example,1,0a010014 # A 10.1.0.20' 'ptr-record=erp.plant.example'";
    assert_contains(&checklist, &[lines]);

    let wins_first = LINUX.replace("'dns', 'netbios'", "'wins', 'dns'");
    let (_, checklist) =
        retire(&with_records("erp = '10.1.0.99'"), &wins_first, "sockets", &["ERP#00"]);
    assert_contains(&checklist, &["'10.1.0.20 fs1.corp.example erp'"]);
}

#[test]
fn no_record_is_added_for_the_name_of_another_zone() {
    let child = "[host.ns2]\non = 'servers'\ndns_server.zones = [{ name = 'erp.plant.example' }]\n";
    let site = SITE.replace("[host.desk]", &format!("{child}[host.desk]"));
    let (_, checklist) = retire(&site, LINUX, "smb", &["ERP#20"]);
    assert!(!checklist.contains("to the zone"), "{checklist}");
}

#[test]
fn the_undo_makes_samba_register_again() {
    let (_, checklist) = retire(SITE, LINUX, "sockets", &["ERP#20"]);
    let (commands, undo) = step(&checklist, "wins server =").split_once("To undo").unwrap();
    assert!(!commands.contains("restart"), "{commands}");
    assert_contains(undo, &["systemctl try-restart nmbd"]);
}
