//! Tests the import of subnets that have several DHCP servers.

use crate::lab::try_load;
use winstorm_import::ImportedScenario;
use winstorm_import::facts::ExportWarningKind::NotUnderstood;
use winstorm_import_fixtures::dhcp_partners::{
    DNS, DOMAIN, SECRET, WINS, dhcpd, file, import, kea, pair, relationship, split_scope, windows,
};
use winstorm_test_support::assert_contains;

#[test]
fn each_server_keeps_its_options_in_either_order() {
    for format in [windows, split_scope, dhcpd, kea] {
        let a = file("a", &format(1, &[WINS, DNS, DOMAIN]));
        let b = file("b", &format(2, &[WINS, DNS]));
        for exports in [[a.clone(), b.clone()], [b, a]] {
            let ImportedScenario { toml, summary } = import(&exports);
            assert_contains(&summary, &["10.7.3.0/24: corp.test in a:", "but not set in b:"]);
            assert_contains(&toml, &["DHCP failover is not simulated", "the lease comes from"]);
            assert!(!toml.contains("impact.unread"), "{toml}");
            let plan = try_load(&toml, &[]).unwrap();
            for server in ["dhcp-1", "dhcp-2"] {
                let has = |key| {
                    plan.source.get(&format!("host.{server}.dhcp_server.scopes.1.{key}")).is_some()
                };
                let is_a = toml.contains(&format!("{server} (a)"));
                // Only one scope is active, so no address can be leased twice.
                assert_eq!([has("domain"), has("active")], [is_a, !is_a], "{toml}");
            }
        }
    }
}

#[test]
fn the_lease_of_either_server_is_no_manual_setting() {
    for wins in ["10.7.9.1", "10.7.9.2"] {
        let mut exports = pair(&[WINS], &[(44, "10.7.9.2")]);
        let record = format!("{wins},\"PRESS\",32,17,0,0,0,1,0,1800000000,1,10.7.3.120\n");
        exports.push(file("records.txt", &record));
        let plan = try_load(&import(&exports).toml, &[]).unwrap();
        assert!(plan.source.get("host.press.dhcp").is_some());
        assert!(plan.source.get("host.press.nbt.servers").is_none(), "{wins}");
    }
}

#[test]
fn partners_that_contradict_each_other_are_reported() {
    let second = dhcpd(2, &[WINS]);
    for (second, message) in [
        (second.replace("secondary", "primary"), "give both servers the same role"),
        (second.replace("10.7.9.11", "10.7.9.13"), "name different servers"),
        (second.replace("255.255.255.0", "255.255.254.0"), "10.7.2.0/23"),
        (second.clone() + "host press { fixed-address 10.7.3.9; }", "reservations of 10.7.3.9"),
        (second + "if exists user-class { option netbios-node-type 2; }", "options for classes"),
    ] {
        let imported = import(&[file("a", &dhcpd(1, &[WINS])), file("b", &second)]);
        assert_contains(&imported.summary, &[message]);
        assert_contains(&imported.toml, &["1 contradiction between sources"]);
    }
}

#[test]
fn a_server_without_a_simulated_scope_is_reported() {
    let second = windows(2, &[WINS]);
    for second in [
        second.replace("<SubnetMask>", "<State>Inactive</State><SubnetMask>"),
        second.replace("255.255.255.0", "255.255.254.0"),
    ] {
        let toml = import(&[file("a", &windows(1, &[DNS])), file("b", &second)]).toml;
        assert_contains(&toml, &["option 44 in b:4 is on a DHCP server"]);
    }
}

#[test]
fn an_included_file_belongs_to_the_server_in_its_folder() {
    let toml = import(&[
        file("a/dhcpd.conf", &dhcpd(1, &[WINS])),
        file("b/dhcpd.conf", &dhcpd(2, &[WINS])),
        file("b/conf.d/wins.conf", "option netbios-name-servers 10.7.9.1;\n"),
    ])
    .toml;
    assert_eq!(toml.matches("source = \"b/conf.d/wins.conf:1").count(), 1, "{toml}");
}

#[test]
fn equal_partners_need_no_review() {
    let toml = import(&pair(&[WINS], &[WINS])).toml;
    for text in ["Contradictions", "impact.unread", "the lease comes from", "taken for"] {
        assert!(!toml.contains(text), "{text}: {toml}");
    }
}

#[test]
fn unknown_and_shortened_lines_of_a_relationship_are_listed() {
    let list = relationship("south", "Active");
    for (text, line, scopes) in [
        (list.replace("SharedSecret", "Password"), 7, 1),
        (list.replace("10.7.3.0", "{10.7.3.0, 10.7.4.0,\n   10.7.5.0, 10.7.6.0...}"), 7, 4),
        (dhcpd(1, &[WINS]).replace("mclt 3600", &format!("password {SECRET}")), 3, 1),
        (kea(1, &[WINS]).replace("\"mode\"", "\"mood\""), 3, 1),
        ("PartnerServer,ScopeId\nsouth,10.7.3.0 10.7.4.0\nsomething else\n".into(), 3, 2),
    ] {
        let export = file("a", &text);
        let unread = export.warnings.iter().filter(|warning| warning.kind == NotUnderstood);
        assert_eq!(Vec::from_iter(unread.map(|warning| warning.at.line)), [line], "{text}");
        assert_eq!(export.failover[0].scopes.len(), scopes);
    }
}

#[test]
fn equal_reservations_do_not_differ_because_their_scopes_do() {
    let host = "host press { fixed-address 10.7.3.9; option netbios-name-servers 10.7.9.2; }";
    let first = file("a", &(dhcpd(1, &[WINS]) + host));
    let second = file("b", &(dhcpd(2, &[(44, "10.7.9.2")]) + host));
    let summary = import(&[first, second]).summary;
    assert!(!summary.contains("reservations of"), "{summary}");
}
