#!/usr/bin/env bash
# Unpacks the example configurations of Debian's DHCP servers into the new folder $1. The tests find
# that folder in WINSTORM_DHCP_EXAMPLES. Installing the packages would not do, because container
# images omit /usr/share/doc.
set -euo pipefail
out=$(realpath -m "$1")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
apt-get download -qq kea-doc kea-dhcp4-server isc-dhcp-server dnsmasq dnsmasq-base
for package in *.deb; do dpkg -x "$package" files; done
find files ! -type d ! -path '*/examples/*' ! -name '*.example' ! -path 'files/etc/*.conf' -delete
find files -type f -name '*.gz' -exec gunzip {} +
mkdir -p "$(dirname "$out")"
mv -T files "$out"
