#!/usr/bin/env bash
# Samba 4.17.12 as a WINS replication partner: records that a response leaves out are never requested again.
#
# A partner announces version 10, and answers the request for versions 1 to 10 with the first five records. Samba takes
# the announced version as pulled, not the highest one that it has received. When the partner later announces 12,
# Samba asks only for 11 and 12, so the names with the versions 6 to 10 stay unknown. That is a fair reading of the
# protocol, in which versions may have gaps, but it means that a server must never shorten a response.
#
# Seen 2027-01-04 on Debian 12:
#   announced 10, asked for 1 to 10, sent 1 to 5
#   announced 12, asked for 11 to 12, sent 11 to 12
#   stored: 1 2 3 4 5 11 12
# This script exits with 1 if that is no longer so. It needs root, for a private network namespace.
set -euo pipefail
[ "${1:-}" = inside ] || exec unshare --net --mount --pid --fork --kill-child "$0" inside 3</proc/$$/ns/net
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
version=2:4.17.12+dfsg-0+deb12u4
mkdir partial root
# The packages, and any libraries that the system lacks, are unpacked here and not installed.
nsenter --net=/dev/fd/3 apt-get install -qq --download-only --reinstall --no-install-recommends --allow-downgrades \
    -o Dir::Cache::archives="$folder" -o Debug::NoLocking=1 -o APT::Sandbox::User=root \
    {ldb-tools,libldb2,python3-ldb}"=2:2.6.2+samba${version#2:}" \
    {samba,samba-libs,samba-common,samba-common-bin,samba-dsdb-modules,samba-vfs-modules}"=$version" \
    {samba-ad-provision,python3-samba,libwbclient0}"=$version"
for package in *.deb; do dpkg-deb --extract "$package" root; done
# Samba finds its modules and templates at fixed paths, so the files are laid over /usr, for this script only.
mount -t overlay overlay -o "lowerdir=$folder/root/usr:/usr" /usr

ip link set lo up
samba-tool domain provision --configfile=/dev/null --server-role=dc --realm=EXAMPLE.TEST --domain=EXAMPLE \
    --host-name=DC --dns-backend=NONE --host-ip=127.0.0.2 --targetdir="$folder/dc" > provision.log 2>&1 ||
    { cat provision.log; exit 2; }
cat > smb.conf <<CONF
[global]
netbios name = DC
workgroup = EXAMPLE
realm = EXAMPLE.TEST
server role = active directory domain controller
server services = nbt, wrepl
interfaces = 127.0.0.2/8
bind interfaces only = yes
wins support = yes
winsdb:local_owner = 127.0.0.2
wreplsrv:periodic_interval = 1
private dir = $folder/dc/private
state directory = $folder/dc/state
cache directory = $folder
lock directory = $folder
pid directory = $folder
ncalrpc dir = $folder/sockets
log file = $folder/log
CONF
ldbadd -H dc/private/wins_config.ldb > /dev/null <<LDIF
dn: CN=PARTNER,CN=PARTNERS
objectClass: wreplPartner
address: 127.0.0.3
pullInterval: 2
type: 0x1
LDIF

python3 - > seen <<'PYTHON'
import socket, struct, subprocess

PARTNER = socket.inet_aton("127.0.0.3")
START, START_RESPONSE, REPLICATION = 0, 1, 3
MAP_REQUEST, MAP_RESPONSE, RECORDS_REQUEST, RECORDS_RESPONSE = range(4)
# The version that the partner announces in each of Samba's pulls.
ANNOUNCED = [10, 10, 10, 12, 12, 12]

def record(version):
    """An active unique name ([MS-WINSRA], "Name Record")."""
    name = f"HOST{version}".ljust(16).encode() + b"\0"
    return struct.pack(">I20sIIQ4sI", len(name), name, 0x60, 0, version, bytes([192, 0, 2, version]), 0xFFFFFFFF)

def messages(listener):
    while True:
        stream, _ = listener.accept()
        stream.settimeout(60)
        reader = stream.makefile("rb")
        while length := reader.read(4):
            data = reader.read(int.from_bytes(length, "big"))
            yield stream, int.from_bytes(data[8:12], "big"), data[12:]

def send(stream, kind, body):
    stream.sendall(struct.pack(">4I", 12 + len(body), 0x7800, handle, kind) + body)

listener = socket.create_server(("127.0.0.3", 42))
listener.settimeout(60)
command = ["samba", "--interactive", "--model=single", "--configfile=smb.conf"]
samba = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
for stream, kind, body in messages(listener):
    if kind == START:
        handle = int.from_bytes(body[:4], "big")
        send(stream, START_RESPONSE, struct.pack(">IHH21x", 1, 2, 5))
    elif kind == REPLICATION and body[3] == MAP_REQUEST:
        if not ANNOUNCED:
            break
        announced = ANNOUNCED.pop(0)
        send(stream, REPLICATION, struct.pack(">II4sQQI4x", MAP_RESPONSE, 1, PARTNER, announced, 1, 1))
    elif kind == REPLICATION and body[3] == RECORDS_REQUEST:
        highest, lowest = struct.unpack(">QQ", body[8:24])
        sent = range(lowest, highest + 1)[:5]
        print(f"announced {announced}, asked for {lowest} to {highest}, sent {sent[0]} to {sent[-1]}")
        send(stream, REPLICATION, struct.pack(">II", RECORDS_RESPONSE, len(sent)) + b"".join(map(record, sent)))
samba.terminate()
samba.wait()
PYTHON
echo "stored: $(ldbsearch -H dc/state/wins.ldb name | sed -n 's/^name: HOST//p' | sort -n | paste -sd ' ')" >> seen
cat seen
diff seen - <<'SEEN'
announced 10, asked for 1 to 10, sent 1 to 5
announced 12, asked for 11 to 12, sent 11 to 12
stored: 1 2 3 4 5 11 12
SEEN
