#!/usr/bin/env bash
# BIND 9.18.49 with glibc 2.36: an alias into another zone of the same server does not resolve if recursion is off.
#
# A site that retires WINS often gives a computer of one domain a short name in another domain, as a CNAME record. If
# the server is authoritative for both zones but has `recursion no`, it returns NOERROR with only the CNAME record,
# although it holds the target's address. A stub resolver does not follow the alias itself, so programs cannot find the
# name. `dig` shows a successful response, and the same alias works within one zone or with recursion.
#
# Seen 2026-12-26 on Debian 12:
#   recursion no:  within one zone 192.0.2.1, across zones not found
#   recursion yes: within one zone 192.0.2.1, across zones 192.0.2.2
# This script exits with 1 if that is no longer so. It needs root, for private network and mount namespaces.
set -euo pipefail
[ "${1:-}" = inside ] || exec unshare --net --mount --pid --fork --kill-child "$0" inside 3</proc/$$/ns/net
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
version=1:9.18.49-1~deb12u3
nsenter --net=/dev/fd/3 apt-get download -qq "bind9=$version" "bind9-libs=$version" \
    libfstrm0 libjemalloc2 libjson-c5 liblmdb0 libmaxminddb0 libnghttp2-14 libprotobuf-c1 libuv1 libxml2 2>/dev/null
for package in *.deb; do dpkg -x "$package" .; done

ip link set lo up
# glibc looks up IPv4 addresses only if the computer has one besides the loopback address.
ip addr add 192.0.2.53/32 dev lo
printf 'search corp.example\nnameserver 127.0.0.1\n' > resolv.conf
mount --bind resolv.conf /etc/resolv.conf
start='$TTL 60\n@ SOA ns admin 1 60 60 60 60\n@ NS ns\nns A 127.0.0.1\n'
printf "${start}web A 192.0.2.1\nintranet CNAME web\noven CNAME oven.lab.example.\n" > corp
printf "${start}oven A 192.0.2.2\n" > lab

address() { getent ahostsv4 "$1" | awk 'NR == 1 { print $1 }' || echo "not found"; }
for recursion in no yes; do
    cat > named.conf <<CONF
options { directory "$folder"; pid-file none; recursion $recursion; dnssec-validation no; };
controls { };
zone "corp.example" { type primary; file "corp"; };
zone "lab.example" { type primary; file "lab"; };
CONF
    LD_LIBRARY_PATH=$(echo "$folder"/usr/lib/*-linux-gnu) usr/sbin/named -4 -g -c "$folder/named.conf" 2> log &
    for _ in $(seq 100); do grep -q ' running$' log && break; sleep 0.2; done
    printf '%-14s within one zone %s, across zones %s\n' "recursion $recursion:" "$(address intranet)" "$(address oven)" >> seen
    kill $! && wait $! || true
done
cat seen
diff seen - <<'SEEN'
recursion no:  within one zone 192.0.2.1, across zones not found
recursion yes: within one zone 192.0.2.1, across zones 192.0.2.2
SEEN
