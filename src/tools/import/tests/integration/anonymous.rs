//! Tests that `import --anonymous` removes all real identifiers and preserves the network.

use winstorm_base::SortedSet;
use winstorm_import::anonymous::anonymize;
use winstorm_import::facts::Export;
use winstorm_import::formats::read;
use winstorm_import_fixtures::formats::{SECRETS, samples, secrets_in};
use winstorm_wire::CodePage;

fn anonymized<const N: usize>(texts: [&str; N]) -> [Export; N] {
    let mut exports = texts.map(|text| read("file", text.as_bytes(), CodePage::DEFAULT).unwrap());
    anonymize(&mut exports, CodePage::DEFAULT);
    exports
}

/// Returns the `Debug` text of `value`, with the characters of its names decoded.
fn debug_text(value: &impl std::fmt::Debug) -> String {
    let mut text = format!("{value:?}");
    CodePage::DEFAULT.decode_escapes(&mut text);
    text
}

#[test]
fn no_fact_contains_a_secret() {
    let export = |(name, text): (_, String)| {
        read(&format!("exports/{name}"), text.as_bytes(), CodePage::DEFAULT).unwrap()
    };
    let mut exports: Vec<Export> = samples().into_iter().map(export).collect();
    assert_eq!(secrets_in(&debug_text(&(&exports, samples()))).join(" "), SECRETS);
    anonymize(&mut exports, CodePage::DEFAULT);
    assert_eq!(secrets_in(&debug_text(&exports)), [""; 0]);
}

#[test]
fn equal_names_stay_equal() {
    let [hosts, zone, dhcp] = anonymized([
        "10.64.0.5 ACCOUNTSRECEIVA\n10.65.9.6 CLIENT-007\n10.9.0.1 U81234567\n10.9.0.2 4711",
        "$ORIGIN globalnames.\naccountsreceivable A 10.64.0.5\nclient-008 A 10.65.9.7",
        "dhcp-range=10.64.0.9,10.65.255.9,255.254.0.0",
    ]);
    let name = |place: usize| hosts.lmhosts[place].1.name.text_in(CodePage::DEFAULT).to_lowercase();
    let (zone, subnet) = (&zone.zones[0], dhcp.dhcp[0].scopes[0].subnet);
    assert_eq!((&*zone.name, &zone.addresses[0].1[..15]), ("globalnames", &*name(0)));
    assert_eq!(zone.addresses[1].1, name(1).replace("-007", "-008"));
    assert!(!name(2).contains("8123") && name(3).parse::<u32>().unwrap() != 4711);
    assert_eq!(zone.addresses[0].2, hosts.lmhosts[0].1.address);
    let within: Vec<bool> =
        hosts.lmhosts.iter().map(|line| subnet.contains(line.1.address)).collect();
    assert_eq!(within, [true, true, false, false]);
    assert!(!format!("{hosts:?}").contains("10.64."), "a real address block must not be reused");
}

#[test]
fn distinct_names_stay_distinct_when_replacements_run_out() {
    let names = ('A'..='Z').chain('0'..='9').chain("ÄÖÜ".chars());
    let [export] =
        anonymized([&names.map(|name| format!("10.0.0.1 {name}\n")).collect::<String>()]);
    assert_eq!(export.lmhosts.iter().map(|line| line.1.name).collect::<SortedSet<_>>().len(), 39);
}

#[test]
fn public_addresses_stay_public_and_a_whole_class_a_network_fits() {
    let [hosts, dhcp] = anonymized([
        "192.168.0.1 A\n203.0.113.1 B\n198.51.100.1 C\n198.18.0.1 D\n10.200.0.1 E",
        "dhcp-range=10.0.0.9,10.0.0.99,255.0.0.0",
    ]);
    let [a, b, c, d, e] = std::array::from_fn(|place| hosts.lmhosts[place].1.address);
    assert!(a.is_private() && !b.is_private() && !c.is_private());
    assert!(b.octets()[0] != c.octets()[0] && c.octets()[0] == d.octets()[0]);
    assert!(e.octets()[0] != 10 && dhcp.dhcp[0].scopes[0].subnet.contains(e));
}
