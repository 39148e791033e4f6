#!/usr/bin/env bash
# ISC dhcpd 4.4.3-P1: a failover server that has lost its lease file skips recovery if it starts before its partner.
#
# According to FAILOVER STARTUP in dhcpd.conf(5), such a server fetches all leases from its partner, and serves no client
# for the maximum client lead time (MCLT). It does so if the partner is already running. If the partner was stopped in
# the state normal and starts later, the pair goes through potential-conflict to normal within seconds, and the leases
# are not copied. The server then grants addresses that are still leased according to the partner's intact file. The
# partner sends a NAK for the same requests; only the ACKs are counted here. The ping check is off, because it could
# only protect a holder that is running.
#
# Seen 2026-12-31 on Debian 12:
#   the primary has lost its file, and the secondary starts first
#     states of the primary: startup, recover, recover-wait
#     clients on file: primary 3, secondary 3
#     addresses leased twice: 0
#   the primary has lost its file, and the primary starts first
#     states of the primary: startup, recover, potential-conflict, conflict-done, normal
#     clients on file: primary 0, secondary 3
#     addresses leased twice: 3
# This script exits with 1 if that is no longer so. It needs root, for a private network namespace, and takes 90 seconds.
set -euo pipefail
[ "${1:-}" = inside ] || exec unshare --net --pid --fork --kill-child "$0" inside 3</proc/$$/ns/net
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
version=4.4.3-P1-2
nsenter --net=/dev/fd/3 apt-get download -qq "isc-dhcp-server=$version" 2>/dev/null
dpkg -x isc-dhcp-server_*.deb .

ip link set lo up
ip link add name office up type bridge
# The clients share the namespace with the servers, so the replies come from local addresses.
echo 1 > /proc/sys/net/ipv4/conf/office/accept_local
for interface in all office; do echo 0 > "/proc/sys/net/ipv4/conf/$interface/rp_filter"; done

add_server() {
    local role=$1 address=$2 partner=$3 settings=$4
    ip link add name "$role" up type veth peer name "to-$role"
    ip link set dev "to-$role" master office up
    ip addr add "$address/24" dev "$role"
    cat > "$role.conf" <<CONF
authoritative;
ping-check false;
failover peer "pair" {
    $role; $settings
    address $address; port 647;
    peer address $partner; peer port 647;
    max-response-delay 60;
    max-unacked-updates 10;
    load balance max seconds 3;
}
subnet 192.0.2.0 netmask 255.255.255.0 {
    pool { failover peer "pair"; range 192.0.2.100 192.0.2.109; }
}
CONF
}
# With this split, the primary answers every new client.
add_server primary 192.0.2.1 192.0.2.2 "mclt 3600; split 256;"
add_server secondary 192.0.2.2 192.0.2.1 ""

python3 - > seen <<'PYTHON'
import re, socket, struct, subprocess, time
from pathlib import Path

SERVER_PORT, CLIENT_PORT = 67, 68
BOOT_REQUEST, ETHERNET, BROADCAST_FLAG, MIN_LENGTH = 1, 1, 0x8000, 300
MAGIC_COOKIE = bytes([99, 130, 83, 99])
REQUESTED_ADDRESS, MESSAGE_TYPE, SERVER_ID, END = 50, 53, 54, 255
DISCOVER, OFFER, REQUEST, ACK = 1, 2, 3, 5
TRANSACTION, YOUR_ADDRESS, FIRST_OPTION = slice(4, 8), slice(16, 20), slice(240, 243)
OLD_CLIENTS, NEW_CLIENTS = [1, 2, 3], [4, 5, 6]
HEAD_START_SECONDS = 17  # A lone server leaves the state startup after 15 seconds.
SETTLE_SECONDS = 8  # A connection is retried after 5 seconds, and updates are acknowledged after 2.

def option(code, value):
    return bytes([code, len(value), *value])

def exchange(client, kind, reply_kind, options=b""):
    hardware = bytes([2, 0, 0, 0, 0, client])
    packet = struct.pack(">3BxI2xH16x16s192x", BOOT_REQUEST, ETHERNET, len(hardware), client, BROADCAST_FLAG, hardware)
    packet += MAGIC_COOKIE + option(MESSAGE_TYPE, [kind]) + options + bytes([END])
    with socket.socket(type=socket.SOCK_DGRAM) as port:
        port.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        port.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"office")
        port.bind(("", CLIENT_PORT))
        port.settimeout(3)
        port.sendto(packet.ljust(MIN_LENGTH, b"\0"), ("255.255.255.255", SERVER_PORT))
        while True:
            reply, (server, _) = port.recvfrom(1500)
            if reply[TRANSACTION] == packet[TRANSACTION] and reply[FIRST_OPTION] == option(MESSAGE_TYPE, [reply_kind]):
                return reply[YOUR_ADDRESS], socket.inet_aton(server)

def lease_addresses(clients):
    addresses = set()
    for client in clients:
        offered, server = exchange(client, DISCOVER, OFFER)
        granted, _ = exchange(client, REQUEST, ACK, option(REQUESTED_ADDRESS, offered) + option(SERVER_ID, server))
        addresses.add(granted)
    return addresses

def start(role):
    command = ["usr/sbin/dhcpd", "-4", "-d", "--no-pid", "-cf", f"{role}.conf", "-lf", f"{role}.leases", role]
    with open(f"{role}.log", "w") as log:
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=log)

def stop(servers):
    for server in servers:
        server.terminate()
        server.wait()

def empty_lease_file(role):
    Path(f"{role}.leases").write_text("")

def known_clients(role):
    return len(set(re.findall(r"hardware ethernet (\S+);", Path(f"{role}.leases").read_text())))

for first, second in [("secondary", "primary"), ("primary", "secondary")]:
    empty_lease_file("primary")
    empty_lease_file("secondary")
    servers = [start("secondary"), start("primary")]
    time.sleep(SETTLE_SECONDS)
    old_addresses = lease_addresses(OLD_CLIENTS)
    time.sleep(SETTLE_SECONDS)
    stop(servers)  # The secondary stops first, so its saved state is normal.

    empty_lease_file("primary")
    servers = [start(first)]
    time.sleep(HEAD_START_SECONDS)
    servers.append(start(second))
    time.sleep(SETTLE_SECONDS)
    states = re.findall(r"I move from \S+ to (\S+)", Path("primary.log").read_text())
    print(f"the primary has lost its file, and the {first} starts first")
    print("  states of the primary:", ", ".join(states))
    print(f"  clients on file: primary {known_clients('primary')}, secondary {known_clients('secondary')}")
    print("  addresses leased twice:", len(old_addresses & lease_addresses(NEW_CLIENTS)))
    stop(servers)
PYTHON
cat seen
diff seen - <<'SEEN'
the primary has lost its file, and the secondary starts first
  states of the primary: startup, recover, recover-wait
  clients on file: primary 3, secondary 3
  addresses leased twice: 0
the primary has lost its file, and the primary starts first
  states of the primary: startup, recover, potential-conflict, conflict-done, normal
  clients on file: primary 0, secondary 3
  addresses leased twice: 3
SEEN
