#!/usr/bin/env bash
# Writes tables.md beside this file from a folder of pcap and pcapng files. Needs tshark.
set -euo pipefail
WINSTORM_CAPTURES=$(realpath "${1:?usage: $0 FOLDER_OF_CAPTURES}")
export WINSTORM_CAPTURES
cd "$(dirname "$0")"
table() { cargo test --quiet --test suite "real_traffic::$1" -- --nocapture | grep '^|'; }
packets=$(table every_packet)
habits=$(table ours::profiles_send)
printf '# What was read\n\n%s\n\n# What systems send\n\n%s\n' "$packets" "$habits" >tables.md
