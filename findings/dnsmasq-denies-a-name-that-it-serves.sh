#!/usr/bin/env bash
# dnsmasq 2.90: a name that only `dns-rr` defines is said not to exist when it is asked for another type.
#
# In a local domain, a name that has a record of one type must get an empty answer for the other types. NXDOMAIN means
# that it has none at all, and caches apply that to every type (RFC 2308 sections 2.2 and 5). dnsmasq gives the empty
# answer for names from `host-record` and `txt-record`. For `dns-rr` it gives NXDOMAIN, unless another option has the name.
#
# Seen 2027-01-05 on Debian 12:
#   host-record: A NOERROR with 1, AAAA NOERROR with 0
#   txt-record: A NOERROR with 0, AAAA NOERROR with 0
#   dns-rr: A NOERROR with 1, AAAA NXDOMAIN with 0
#   dns-rr-and-ptr: A NOERROR with 1, AAAA NOERROR with 0
# This script exits with 1 if that is no longer so. It needs root, for a private network namespace, and the libraries
# on which dnsmasq-base depends.
set -euo pipefail
[ "${1:-}" = inside ] || exec unshare --net --pid --fork --kill-child "$0" inside 3</proc/$$/ns/net
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
version=2.90-4~deb12u2
nsenter --net=/dev/fd/3 apt-get download -qq "dnsmasq-base=$version" 2>/dev/null
dpkg -x dnsmasq-base_*.deb .

ip link set lo up
cat > dnsmasq.conf <<'CONF'
no-resolv
no-hosts
local=/plant.test/
host-record=host-record.plant.test,192.0.2.1
txt-record=txt-record.plant.test,hello
dns-rr=dns-rr.plant.test,1,c0000202
dns-rr=dns-rr-and-ptr.plant.test,1,c0000203
ptr-record=dns-rr-and-ptr.plant.test
CONF
usr/sbin/dnsmasq --conf-file=dnsmasq.conf --pid-file=

python3 - > seen <<'PYTHON'
import socket, struct

A, AAAA, INTERNET, RECURSION_DESIRED = 1, 28, 1, 0x0100
CODES = {0: "NOERROR", 3: "NXDOMAIN"}

def ask(label, kind):
    name = b"".join(bytes([len(part)]) + part.encode() for part in [label, "plant", "test", ""])
    query = struct.pack(">3H6x", 1, RECURSION_DESIRED, 1) + name + struct.pack(">2H", kind, INTERNET)
    with socket.socket(type=socket.SOCK_DGRAM) as port:
        port.settimeout(3)
        port.sendto(query, ("127.0.0.1", 53))
        flags, answers = struct.unpack_from(">2xH2xH", port.recv(512))
    return f"{CODES[flags & 15]} with {answers}"

for label in ["host-record", "txt-record", "dns-rr", "dns-rr-and-ptr"]:
    print(f"{label}: A {ask(label, A)}, AAAA {ask(label, AAAA)}")
PYTHON
cat seen
diff seen - <<'SEEN'
host-record: A NOERROR with 1, AAAA NOERROR with 0
txt-record: A NOERROR with 0, AAAA NOERROR with 0
dns-rr: A NOERROR with 1, AAAA NXDOMAIN with 0
dns-rr-and-ptr: A NOERROR with 1, AAAA NOERROR with 0
SEEN
