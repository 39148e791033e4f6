//! Checks that tshark decodes every packet in the shipped scenarios' captures down to the last
//! layer and finds none malformed.
//!
//! Long and large scenarios are truncated to keep the test fast; the remaining part contains their
//! distinctive traffic.

use crate::support::assert_no_problems;
use crate::support::files::{arg, temp_dir};
use crate::support::program::{CommandExt, winstorm};
use std::path::{Path, PathBuf};
use std::process::Command;
use winstorm_base::{SortedMap, SortedSet};

/// The scenarios, each with the end time of its capture.
const RUNS: [(&str, &str); 12] = [
    ("basics/two-hosts.toml", "10min"),
    ("basics/roaming.toml", "10:30"),
    ("wins/primary-failover.toml", "01:00"),
    ("wins/partition-heal.toml", "13:00"),
    ("wins/static-mappings.toml", "02:10"),
    ("wins/topologies/chain.toml", "14h"),
    ("storms/power-return.toml", "75s"),
    // A hundred clients get their addresses, followed by some behind a relay agent.
    ("dhcp/new-wins-by-option-44.toml", "07:50"),
    ("kb/Q187742.toml", "20min"),
    // DNS with updates and service records, LLMNR, mDNS.
    ("retire/option-44-first.toml", "3h"),
    ("retire/stories/domain-records-lost.toml", "20min"),
    // Both nodes form and join, and one loses power.
    ("cluster/failover.toml", "45min"),
];

/// The permitted protocol stacks of a packet. A replication message may end in a later segment.
/// Cluster messages have a custom layout that no dissector knows.
const PROTOCOLS: [&str; 8] = [
    "eth:ethertype:ip:udp:dns",
    "eth:ethertype:ip:udp:llmnr",
    "eth:ethertype:ip:udp:mdns",
    "eth:ethertype:ip:udp:nbns",
    "eth:ethertype:ip:udp:dhcp",
    "eth:ethertype:ip:udp:data",
    "eth:ethertype:ip:tcp",
    "eth:ethertype:ip:tcp:winsrepl",
];

/// The permitted protocol stacks on ports 138 and 139, which `real_traffic/ours.rs` exercises.
const BROWSER_PROTOCOLS: [&str; 4] = [
    "eth:ethertype:ip:udp:nbdgm:smb:browser",
    "eth:ethertype:ip:udp:nbdgm:smb:data",
    "eth:ethertype:ip:tcp:nbss",
    "eth:ethertype:ip:tcp:nbss:smb",
];

/// Disables tshark's dissector for MS-RCMP, which uses the same port as the cluster service.
const OTHER_ON_3343: [&str; 2] = ["--disable-protocol", "msrcp"];

/// The severity at which a finding counts: warning or worse. Notes and chats concern
/// retransmissions and similar normal network behavior.
const SEVERITY_MAX: u32 = 0x0060_0000;

/// Findings about lost segments and repeated queries, which are accurate and not defects.
const ORDER: [&str; 3] =
    ["DNS query retransmission", "This frame is a (suspected)", "Previous segment(s) not captured"];

/// Runs tshark with checksum validation. Returns one line per packet, with `fields` separated by `|`.
pub(crate) fn tshark(capture: &Path, options: &[&str], fields: &[&str]) -> String {
    let mut command = Command::new("tshark");
    command.arg("-r").arg(capture).args(["-n", "-T", "fields", "-E", "separator=|"]).args(options);
    for protocol in ["ip", "udp", "tcp"] {
        command.args(["-o", &format!("{protocol}.check_checksum:TRUE")]);
    }
    command.args(fields.iter().flat_map(|field| ["-e", field])).finish().expect_code(0).stdout
}

/// Splits a capture by interface.
///
/// A routed datagram appears on both subnets and on the link between them. tshark treats a capture
/// as one wire and would reassemble streams from all three.
pub(crate) fn by_interface(capture: &Path) -> Vec<PathBuf> {
    let text = tshark(capture, &[], &["frame.interface_id"]);
    let interfaces: SortedSet<&str> = text.lines().collect();
    let part = |interface: &&str| {
        let part = capture.with_file_name(format!("interface-{interface}.pcapng"));
        let mut command = Command::new("tshark");
        command.arg("-r").arg(capture).arg("-w").arg(&part).arg("-n");
        command.args(["-Y", &format!("frame.interface_id == {interface}")]);
        command.finish().expect_code(0);
        part
    };
    interfaces.iter().map(part).collect()
}

/// Returns the packet count per protocol stack, and a description of each problem found.
pub(crate) fn dissect(capture: &Path) -> (SortedMap<String, u64>, Vec<String>) {
    let fields = [
        "frame.number",
        "frame.protocols",
        "_ws.malformed",
        "_ws.expert.severity",
        "_ws.expert.message",
    ];
    let (mut kinds, mut wrong) = (SortedMap::new(), Vec::new());
    for line in tshark(capture, &OTHER_ON_3343, &fields).lines() {
        let fields: Vec<&str> = line.splitn(5, '|').collect();
        let [_, protocols, malformed, severities, message] = fields[..] else {
            panic!("tshark printed {line}");
        };
        // Several messages in one segment are dissected consecutively.
        let mut protocols = protocols.to_string();
        while let Some(shorter) = protocols.strip_suffix(":winsrepl:winsrepl") {
            protocols = format!("{shorter}:winsrepl");
        }
        let severe = severities.split(',').filter_map(|s| s.parse().ok()).max().unwrap_or(0);
        // After a lost or late segment, tshark reads the middle of a message as the start of one.
        let follows_gap = message.contains("Previous segment(s) not captured");
        if (!malformed.is_empty() && !follows_gap)
            || (severe >= SEVERITY_MAX && !ORDER.iter().any(|known| message.contains(known)))
            || !PROTOCOLS.iter().chain(&BROWSER_PROTOCOLS).any(|known| *known == protocols)
        {
            wrong.push(line.to_string());
        }
        *kinds.entry(protocols).or_default() += 1;
    }
    (kinds, wrong)
}

#[test]
#[ignore = "needs tshark"]
fn tshark_finds_nothing_wrong_in_the_captures_of_the_scenarios() {
    let mut problems = Vec::new();
    let mut all: SortedMap<String, u64> = SortedMap::new();
    for (scenario, until) in RUNS {
        let folder = temp_dir();
        let file = format!("scenarios/{scenario}");
        let output =
            winstorm(&["run", &file, "--until", until, "--pcap", "--out", arg(folder.path())])
                .finish();
        // A truncated run may be inconclusive.
        assert!(matches!(output.code, Some(0 | 1 | 5)), "{scenario}: {output:?}");
        for part in by_interface(&folder.path().join("packets.pcapng")) {
            let (kinds, wrong) = dissect(&part);
            assert!(!kinds.is_empty(), "{scenario}: {} is empty", part.display());
            for line in wrong.iter().take(5) {
                problems.push(format!("{scenario}, {} packets such as: {line}", wrong.len()));
            }
            kinds.into_iter().for_each(|(kind, count)| *all.entry(kind).or_default() += count);
        }
    }
    assert_no_problems(&problems);
    for protocol in PROTOCOLS {
        assert!(all.get(protocol).is_some_and(|count| *count > 100), "{protocol} in {all:?}");
    }
}
