#!/usr/bin/env bash
# pcap-file 2.0.0 (Rust): two kinds of ordinary captures are misread.
#
# 1. Times in a pcapng file are microseconds unless its interface says otherwise. The library hands them out as a
#    `Duration` of so many nanoseconds, without an error: a packet of 2023 is one of January 1970, and all gaps
#    are a thousand times too short.
# 2. In a capture made with a snap length (`tcpdump -s 96`) a packet is longer on the wire than in the file; that
#    is what the option is for. `next_packet` returns an error for every such packet.
#
# Both files are written by Wireshark's own tools (Debian: wireshark-common). Seen 2026-12-25:
#   pcapng  Ok(1700000s), written as 1700000000 s
#   cut     Err(InvalidField("PacketHeader orig_len > snap_len"))
# This script exits with 1 if that is no longer so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
echo "1700000000. 000000$(printf ' 00%.0s' {1..100})" | text2pcap -q -F pcap -t %s. -u 9,9 - whole.pcap >/dev/null 2>&1
editcap -F pcapng whole.pcap whole.pcapng
editcap -F pcap -s 96 whole.pcap cut.pcap
cargo init --quiet --vcs none --name reader
cargo add --quiet pcap-file@=2.0.0
cat >src/main.rs <<'RUST'
use pcap_file::{pcap::PcapReader, pcapng::PcapNgReader};
use std::fs::File;

fn main() {
    let mut reader = PcapNgReader::new(File::open("whole.pcapng").unwrap()).unwrap();
    reader.next_block(); // the interface
    let time = reader.next_block().unwrap().map(|block| block.into_enhanced_packet().unwrap().timestamp);
    println!("pcapng  {time:?}, written as 1700000000 s");
    let mut reader = PcapReader::new(File::open("cut.pcap").unwrap()).unwrap();
    println!("cut     {:?}", reader.next_packet().unwrap().map(|packet| packet.data.len()));
}
RUST
cargo run --quiet | tee said
grep -q 'Ok(1700000s)' said && grep -q 'orig_len > snap_len' said
