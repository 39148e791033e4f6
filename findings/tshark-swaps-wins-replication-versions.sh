#!/usr/bin/env bash
# tshark 4.0.17 (Debian 12) swaps the major and minor version of WINS replication.
#
# An Association Start Request carries the major version, 2, followed by the minor version, which is 5 from Windows 2000
# on ([MS-WINSRA], "Association Start Request Message"). tshark names the two fields the other way round, so it shows
# version 2.5 as 5.2, and the filter `winsrepl.minor_version == 5` finds no server with persistent associations.
#
# Seen 2026-12-28:
#   major 5, minor 2
# This script exits with 1 if that is no longer so.
set -euo pipefail
version=4.0.17-0+deb12u3
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
mkdir partial
# The packages, and any libraries that the system lacks, are unpacked here and not installed.
apt-get install -qq --download-only --reinstall --no-install-recommends -o Dir::Cache::archives="$folder" -o Debug::NoLocking=1 \
    {tshark,wireshark-common,libwireshark16,libwiretap13,libwsutil14}="$version"
for package in *.deb; do dpkg-deb --extract "$package" .; done
LD_LIBRARY_PATH=$(echo "$folder"/usr/lib/*-linux-gnu)
export LD_LIBRARY_PATH
# Length 41, header of a start request, sender handle 1, version 2.5, and 21 reserved bytes.
echo "0000 00 00 00 29 00 00 78 00 00 00 00 00 00 00 00 00 00 00 00 01 00 02 00 05$(printf ' 00%.0s' {1..21})" |
    usr/bin/text2pcap -q -T 1025,42 - start.pcap
read -r major minor < <(usr/bin/tshark -r start.pcap -T fields -e winsrepl.major_version -e winsrepl.minor_version)
echo "major $major, minor $minor"
[ "$major.$minor" = 5.2 ]
