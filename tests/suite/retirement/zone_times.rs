//! Tests that an import carries the times to live of a zone, or says that it guesses them.

use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_file};
use crate::support::program::{imported, output_of};

const WINDOWS_ZONE: &str = ";  Database file (null) for corp.example zone.
@ IN SOA dc-1.corp.example. admin.corp.example. (
        212 900 600 86400
        86400 ) ; default TTL
@ NS dc-1.corp.example.
files 300 A 10.1.0.10
dc-1 A 10.1.0.5
sales [AGE:3734500] 120 A 10.1.0.50
      [AGE:3734500] 180 A 10.2.0.50
";

const GUESSED: &str = "# guessed: `negative_ttl` has its default of 1h, because no source has the \
                       zone's whole SOA record";

/// Imports `text`, and returns the scenario's lines on the times of zones, without quotes and
/// without the prefix `record_ttls.`.
fn times(name: &str, text: &str) -> Vec<String> {
    let (_source_folder, source) = temp_file(name, text);
    let (_folder, file) = imported(&[arg(&source)]);
    let scenario = read_file(file);
    let lines = scenario.lines().filter(|line| line.contains("ttl") && !line.contains("settle"));
    lines.map(|line| line.replace('"', "").replace("record_ttls.", "")).collect()
}

#[test]
fn a_zone_file_gives_its_ttls_and_the_smaller_of_the_soa_records_two_times() {
    assert_eq!(
        times("zone.txt", WINDOWS_ZONE),
        ["ttl = 1d", "negative_ttl = 1d", "files = 5min", "sales = 2min"]
    );
    let bind = |first_lines: &str| {
        let records = "@ NS ns\nns A 10.1.0.5\na 60 A 10.1.0.6\nb A 10.1.0.7\n";
        times("corp.example.zone", &format!("$ORIGIN corp.example.\n{first_lines}\n{records}"))
    };
    assert_eq!(
        bind("$TTL 10m\n@ SOA ns admin 1 1h 1h 1w 2h"),
        ["ttl = 10min", "negative_ttl = 10min", "a = 1min"]
    );
    assert_eq!(
        bind("$TTL 1d\n@ IN 3h SOA ns admin 1 1h 1h 1w 2h"),
        ["ttl = 1d", "negative_ttl = 2h", "a = 1min"]
    );
    // Without `$TTL`, a record has the last TTL that was stated.
    assert_eq!(
        bind("@ 300 SOA ns admin 1 1h 1h 1w 2h"),
        ["ttl = 1min", "negative_ttl = 5min", "ns = 5min"]
    );
}

#[test]
fn listings_give_their_ttls_and_a_shortened_soa_record_is_a_guess() {
    let samba = read_file("tests/exports/samba-dns.txt");
    assert_eq!(times("pottery.example.txt", &samba), ["ttl = 15min", "negative_ttl = 1h"]);
    let table = read_file("tests/exports/dns-records.txt");
    assert_eq!(times("records.txt", &table), [GUESSED, "kiln4 = 20min", "showroom = 1d"]);
    let wide = table.replace("[hostma...", "[admin.pottery.test.][900][600][86400][1800]");
    assert_eq!(times("records.txt", &wide)[1], "negative_ttl = 30min");
    let collected = r#""DnsServer","ZoneName","HostName","RecordType","Timestamp","TimeToLive","RecordData"
"dc.corp.example","corp.example","@","SOA",,"00:40:00","41 dc.corp.example. admin.corp.example. 00:15:00 00:10:00 1.00:00:00 02:00:00"
"dc.corp.example","corp.example","dc","A",,"1.00:00:00","10.1.0.5"
"#;
    assert_eq!(times("zone.csv", collected), ["ttl = 1d", "negative_ttl = 40min"]);
}

#[test]
fn dnsmasq_gives_the_ttls_of_its_records() {
    let conf = "domain=corp.example\ndhcp-range=10.2.0.100,10.2.0.200\nlocal-ttl=30\ndhcp-ttl=45
host-record=a.corp.example,10.2.0.5\nhost-record=b.corp.example,10.2.0.6,600
cname=c.corp.example,a.corp.example,90\ndhcp-host=d,10.2.0.9\n";
    assert_eq!(
        times("dnsmasq.conf", conf),
        [GUESSED, "a = 30s", "b = 10min", "c = 1min 30s", "d = 45s"]
    );
}

#[test]
fn the_records_of_a_router_are_marked_as_having_guessed_times() {
    let export = read_file("tests/exports/mikrotik.rsc")
        + "/ip dns static\nadd address=10.7.3.9 name=press.pottery.test\n";
    assert_contains(
        &times("router.rsc", &export).concat(),
        &["guessed: `negative_ttl`", "TTL was not imported"],
    );
}

#[test]
#[ignore = "slow"]
fn long_ttls_leave_no_name_untested() {
    let zone = read_file("docs/guide/retire/zone.txt").replace("86400 3600", "86400 86400");
    let (_zone_folder, zone) = temp_file("zone.txt", &zone);
    let (folder, file) =
        imported(&[arg(&zone), "docs/guide/retire/records.txt", "docs/guide/retire/wins.txt"]);
    let out = folder.path().join("fix");
    let text = output_of(5, &["retire", &file, "--runs", "1", "--verbose", "--out", arg(&out)]);
    assert!(!text.to_lowercase().contains("untested"), "{text}");
}
