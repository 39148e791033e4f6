#!/usr/bin/env bash
# nmbd 4.17.12 as WINS server: when a multihomed host releases one address, its name stops resolving altogether.
#
# A host with two adapters registers its name for both addresses. If it then gives up one adapter and releases the name
# for that address only, nmbd releases the whole record. The host still holds the name at its other address, but clients
# cannot find it until its next refresh. The WINS server of Samba's domain controller, in the same version, removes only
# the released address.
#
# Seen 2026-12-28 on Debian 12:
#   both addresses registered: 192.0.2.10 192.0.2.11
#   192.0.2.11 released: not found
#   192.0.2.10 refreshed: 192.0.2.10
# This script exits with 1 if that is no longer so. It needs root, for a private network namespace.
set -euo pipefail
[ "${1:-}" = inside ] || exec unshare --net --pid --fork --kill-child "$0" inside 3</proc/$$/ns/net
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
version=2:4.17.12+dfsg-0+deb12u4
nsenter --net=/dev/fd/3 apt-get download -qq {samba,samba-libs,libwbclient0}"=$version" \
    libbsd0 libicu72 libjansson4 libldap-2.5-0 libldb2 libpopt0 libsasl2-2 libtalloc2 libtdb1 libtevent0 2>/dev/null
for package in *.deb; do dpkg -x "$package" .; done
libraries=$(echo "$folder"/usr/lib/*-linux-gnu)

ip link set lo up
# On the loopback interface, this makes every address of the subnet local.
ip addr add 192.0.2.1/24 dev lo
cat > smb.conf <<CONF
[global]
netbios name = WINS
interfaces = 192.0.2.1/24
wins support = yes
dns proxy = no
local master = no
state directory = $folder
cache directory = $folder
lock directory = $folder
pid directory = $folder
private dir = $folder
nmbd:socket dir = $folder/sockets
log file = $folder/log
CONF

LD_LIBRARY_PATH=$libraries:$libraries/samba python3 - > seen <<'PYTHON'
import contextlib, itertools, socket, struct, subprocess, threading

QUERY, RELEASE, REFRESH, REGISTER_MULTIHOMED = 0x0100, 0x3000, 0x4000, 0x7900
FIRST, SECOND = "192.0.2.10", "192.0.2.11"
ids = itertools.count(1)

def entry(address):
    return b"\x60\0" + socket.inet_aton(address)  # A unique name of an H node.

def request(flags, name, suffix, source="192.0.2.99"):
    raw = name.encode().ljust(15) + bytes([suffix])
    packet = struct.pack(">6H", next(ids), flags, 1, 0, 0, flags != QUERY)
    packet += b"\x20" + bytes(65 + half for byte in raw for half in divmod(byte, 16)) + b"\0\0\x20\0\1"
    if flags != QUERY:
        packet += struct.pack(">3HIH", 0xC00C, 0x20, 1, 0 if flags == RELEASE else 300000, 6) + entry(source)
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.bind((source, 0))
        client.settimeout(3)
        client.sendto(packet, ("192.0.2.1", 137))
        while (response := client.recv(1024))[2] >> 3 & 15 == 7:  # The server asks the client to wait.
            client.settimeout(30)
    assert flags == QUERY or response[3] & 15 == 0, "the server refused the request"
    return response

def lookup(name, suffix):
    response = request(QUERY, name, suffix)
    if response[3] & 15:
        return "not found"
    return " ".join(socket.inet_ntoa(response[at:at + 4]) for at in range(58, len(response), 6))

@contextlib.contextmanager
def nmbd():
    command = ["usr/sbin/nmbd", "--foreground", "--debug-stdout", "--configfile=smb.conf"]
    server = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
    for _ in range(10):
        with contextlib.suppress(TimeoutError):
            lookup("WINS", 0x20)
            break
    yield
    server.terminate()
    server.wait()

def confirm_addresses(host):
    """Answers the query with which the server checks that both addresses belong to one host."""
    query, server = host.recvfrom(1024)
    header = query[:2] + struct.pack(">5H", 0x8500, 0, 1, 0, 0)
    host.sendto(header + query[12:50] + struct.pack(">IH", 300000, 12) + entry(FIRST) + entry(SECOND), server)

with nmbd(), socket.socket(type=socket.SOCK_DGRAM) as host:
    host.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    host.bind((FIRST, 137))
    threading.Thread(target=confirm_addresses, args=[host], daemon=True).start()
    for address in FIRST, SECOND:
        request(REGISTER_MULTIHOMED, "FILES", 0x20, address)
    print("both addresses registered:", lookup("FILES", 0x20))
    request(RELEASE, "FILES", 0x20, SECOND)
    print(SECOND, "released:", lookup("FILES", 0x20))
    request(REFRESH, "FILES", 0x20, FIRST)
    print(FIRST, "refreshed:", lookup("FILES", 0x20))
PYTHON
cat seen
diff seen - <<'SEEN'
both addresses registered: 192.0.2.10 192.0.2.11
192.0.2.11 released: not found
192.0.2.10 refreshed: 192.0.2.10
SEEN
