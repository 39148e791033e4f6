#!/usr/bin/env bash
# pcap-file 3.0.0 (Rust) cannot read a pcapng file whose interface counts time in units below a nanosecond.
#
# The option `if_tsresol` allows any negative power of ten or two. The library returns an error for the interface's
# description, even from `next_raw_block`, so no packet after it can be reached. Debian 12's tshark 4.0.17 reads the
# same file, but with a wrong fraction of the second and no warning.
#
# Needs tshark and python3. Seen 2027-01-08, with one packet at 2.5 s in picoseconds:
#   tshark     2.001937910
#   pcap-file  Err(StateUpdate(... InvalidTsResolution(12, false, 12) ...))
# This script exits with 1 if that is no longer so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 - <<'PYTHON'
from struct import pack

def block(kind, body):
    return pack("<II", kind, len(body) + 12) + body + pack("<I", len(body) + 12)

high, low = divmod(2_500_000_000_000, 1 << 32)
with open("fine.pcapng", "wb") as file:
    file.write(block(0x0A0D0D0A, pack("<IHHq", 0x1A2B3C4D, 1, 0, -1)))
    file.write(block(1, pack("<HHIHHB3xI", 1, 0, 0, 9, 1, 12, 0)))
    file.write(block(6, pack("<5I", 0, high, low, 60, 60) + bytes(60)))
PYTHON
cargo init --quiet --vcs none --name reader
cargo add --quiet pcap-file@=3.0.0
cat >src/main.rs <<'RUST'
fn main() {
    let file = std::fs::File::open("fine.pcapng").unwrap();
    let mut reader = pcap_file::pcapng::PcapNgReader::new(file).unwrap();
    println!("pcap-file  {:?}", reader.next_raw_block().unwrap().map(|(block, _)| block.type_));
}
RUST
echo "tshark     $(tshark -r fine.pcapng -T fields -e frame.time_epoch 2>/dev/null)" | tee said
cargo run --quiet | tee -a said
grep -q '2.001937910' said && grep -q 'InvalidTsResolution(12' said
