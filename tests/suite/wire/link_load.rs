//! Compares the metrics of links, and the number of pulls, with packet captures.

use super::scenario_captures::tshark;
use crate::support::assert_contains;
use crate::support::workspace::Workspace;
use pcap_file::pcapng::blocks::enhanced_packet::EnhancedPacketOption;
use pcap_file::pcapng::blocks::interface_description::InterfaceDescriptionOption;
use pcap_file::pcapng::blocks::opt_common::CommonOption;
use pcap_file::pcapng::{Block, PcapNgReader};
use serde_json::Value;
use winstorm_base::SortedMap;

/// A pull overflows the queue of a bad line, which fails later.
const LINES: &str = "title = 'two lines'
duration = '3h'
subnet = { head = '10.1.0.0/16', branch = '10.2.0.0/24', annex = '10.3.0.0/24' }
link.wan.joins = ['head', 'branch']
link.wan.bandwidth = '64kbit/s'
link.wan.queue = '3KB'
link.wan.loss = '2%'
link.wan.duplicate = '2%'
link.wan-2.joins = ['head', 'annex']
host.near = { on = 'head', boot = '0s', wins.pull_from = ['far', 'side'] }
host.far = { on = 'branch', boot = '0s', wins.pull_from = [{ host = 'near', at = '00:30' }] }
host.side.on = 'annex'
host.side.boot = '5min'
host.side.wins.pull_from = [{ host = 'near', interval = '20min', at = '00:10' }]
host.'pc-{1..500}' = { on = 'head', boot = '10min..20min', nbt.servers = ['near'] }
fault = [{ at = '00:58', lasts = '10min', link_down = 'wan' }]
";

/// Runs [`LINES`] with a capture in `out`, and returns its metrics.
fn captured() -> (Workspace, Value) {
    let here = Workspace::with(&[]);
    here.write("case.toml", LINES);
    let metrics =
        here.run(0, "run case.toml --pcap --out out --format json").json()["metrics"].take();
    (here, metrics)
}

fn figure(metrics: &Value, name: &str) -> u64 {
    metrics[name]["max"].as_f64().expect(name) as u64
}

#[test]
fn the_bytes_of_a_link_are_those_in_the_capture() {
    let (here, metrics) = captured();
    let file = std::fs::File::open(here.path("out/packets.pcapng")).expect("a capture");
    let mut reader = PcapNgReader::new(file).expect("pcapng");
    let mut interfaces = Vec::new();
    // The bytes by the first word of the interface's name, and by the comment.
    let mut bytes: SortedMap<(String, String), u64> = SortedMap::new();
    while let Some(block) = reader.next_block() {
        match block.expect("a block").0 {
            Block::InterfaceDescription(interface) => {
                let InterfaceDescriptionOption::IfName(name) = &interface.options[0] else {
                    panic!("an interface has no name");
                };
                interfaces.push(name.split(' ').next().expect("a word").to_string());
            }
            Block::EnhancedPacket(packet) => {
                let comment = match packet.options.first() {
                    Some(EnhancedPacketOption::Common(CommonOption::Comment(text))) => {
                        text.to_string()
                    }
                    _ => String::new(),
                };
                let ip_length = u16::from_be_bytes([packet.data[16], packet.data[17]]);
                let place = interfaces[packet.interface_id as usize].clone();
                *bytes.entry((place, comment)).or_default() += u64::from(ip_length);
            }
            _ => {}
        }
    }
    let on = |link: &str, comment: &str| bytes[&(link.to_string(), comment.to_string())];
    assert!(on("wan", "dropped: queue full") > 0 && on("wan", "dropped: lost") > 0);
    assert_eq!(figure(&metrics, "link.wan.bytes"), on("wan", ""));
    assert_eq!(figure(&metrics, "link.wan-2.bytes"), on("wan-2", ""));

    // Without a capture, the packets on the plain link take the fast path.
    assert_eq!(here.run(0, "run case.toml --format json").json()["metrics"], metrics);
    // About 80 kB in one direction, of the 86 MB that it could carry in 3 h.
    let alone = here.run(0, "run case.toml -v --set host.side.boot=off").stdout;
    assert_contains(&alone, &["busiest link (wan, 0.09 % used)"]);
}

#[test]
fn a_queue_that_a_failure_destroys_has_not_crossed_the_link() {
    let here = Workspace::with(&[]);
    let storm = "title = 'storm'\nduration = '634s'
        subnet = { head = '10.1.0.0/16', branch = '10.2.0.0/16' }
        link.wan = { joins = ['head', 'branch'], bandwidth = '9600bit/s' }
        host.wins = { on = 'head', wins = true }
        host.'pc-{1..500}' = { on = 'branch', boot = '10min', nbt.servers = ['wins'] }
        fault = [{ at = '00:10:32', link_down = 'wan' }]";
    here.write("case.toml", storm);
    let metrics = here.run(0, "run case.toml --format json").json()["metrics"].take();
    // The computers begin to send at 00:10:30, and each direction carries 1,200 bytes a second.
    assert!((2000..=4800).contains(&figure(&metrics, "link.wan.bytes")));
}

#[test]
fn the_busiest_link_is_the_fullest_for_its_bandwidth() {
    let (here, _) = captured();
    for (bandwidth, busiest) in [("9600bit/s", "link.wan-2.bytes"), ("2Mbit/s", "link.wan.bytes")] {
        let line = format!("run case.toml --format json --set link.wan-2.bandwidth={bandwidth}");
        let metrics = here.run(0, &line).json()["metrics"].take();
        assert_eq!(figure(&metrics, "net.busiest_link"), figure(&metrics, busiest));
    }
    let idle = "--set link.wan.bandwidth= --set link.wan.queue= --set subnet.empty=10.9.0.0/24 --set link.spare={joins=['head','empty'],bandwidth='9600bit/s'}";
    let metrics =
        here.run(0, &format!("run case.toml --format json {idle}")).json()["metrics"].take();
    assert_eq!(figure(&metrics, "link.spare.bytes"), 0);
    assert_eq!(figure(&metrics, "net.busiest_link"), figure(&metrics, "link.wan-2.bytes"));
}

#[test]
#[ignore = "needs tshark"]
fn tshark_finds_the_bytes_and_the_replication_of_a_link_as_the_book_says() {
    let (here, metrics) = captured();
    let lengths = |more: &str| {
        let filter = format!(r#"frame.interface_name matches "^wan " && !frame.comment{more}"#);
        let options = ["-o", "tcp.analyze_sequence_numbers:FALSE", "-Y", &filter];
        let text = tshark(&here.path("out/packets.pcapng"), &options, &["ip.len"]);
        Vec::from_iter(text.lines().map(|line| line.parse::<u64>().expect("a length")))
    };
    assert_eq!(lengths("").iter().sum::<u64>(), figure(&metrics, "link.wan.bytes"));
    assert!(lengths(" && winsrepl").len() > 20);
}

#[test]
fn a_pull_counts_once_whatever_it_brings_and_not_if_it_fails() {
    let (here, metrics) = captured();
    // One pull at the start, and one every 20 min from 00:10 to 02:50.
    assert_eq!(figure(&metrics, "server.side.pulls"), 10);
    let cut = "run case.toml --format json --set fault.1.link_down=wan-2 --set fault.1.at=00:45";
    assert_eq!(figure(&here.run(0, cut).json()["metrics"], "server.side.pulls"), 9);
}

#[test]
fn a_scenario_without_links_has_no_busiest_one() {
    let here = Workspace::with(&[]);
    let lan = "title = 'one'\nduration = '1h'\nsubnet.lan = '10.1.0.0/24'\nhost.pc.on = 'lan'\n";
    here.write("case.toml", lan);
    assert!(
        here.run(0, "run case.toml --format json").json()["metrics"]["net.busiest_link"].is_null()
    );
    let expectation =
        "expect = [{ always = 'idle', metric = { name = 'net.busiest_link', at_most = 9 } }]";
    here.write("case.toml", &format!("{lan}{expectation}"));
    assert_contains(&here.run(2, "check case.toml").text(), &["the scenario has no link"]);
}
