#!/usr/bin/env python3
"""Compares the options that `winstorm import` derives with those that real DHCP servers send.

    tests/scripts/dhcp/precedence.py [FIRST_SEED [COUNT]]

Each seed generates one configuration for each of dhcpd, dnsmasq and Kea. The server runs in a
network namespace with two subnets. A scripted Windows client asks for an address in each subnet,
and as each reserved host. Options 44, 46, 6 and 15 of the offer must equal the scenario's values.

WINSTORM is the program under test (default: the release build). Needs root or user namespaces.
Exit code 0: all agree. 1: a difference was found, and its configuration is printed. 2: setup error.
"""

import ipaddress
import os
import random
import select
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
import time
import tomllib
from pathlib import Path

sys.dont_write_bytecode = True
from configurations import GENERATORS, NAMES, SUBNETS

WINSTORM = os.environ.get("WINSTORM") or Path(__file__).parents[3] / "target/release/winstorm"
COMMANDS = {
    "dhcpd": "dhcpd -4 -d --no-pid -cf server.conf -lf leases eth1 eth2",
    "dnsmasq": "dnsmasq -d --no-ping --no-resolv --no-hosts --leasefile-ro -C server.conf",
    "kea": "kea-dhcp4 -c server.conf",
}
# The parameter request list of Windows 10.
REQUESTED = bytes([1, 3, 6, 15, 31, 33, 43, 44, 46, 47, 119, 121, 249, 252])
NODE_TYPES = {1: "B", 2: "P", 4: "M", 8: "H"}
# The time limit for an answer, which includes the start of the server, in seconds.
PATIENCE = 20


def discover(mac, xid, vendor):
    """Returns the Ethernet frame of a DHCPDISCOVER that asks for a broadcast reply."""
    body = struct.pack("!4BI2H16x16s192x", 1, 1, 6, 0, xid, 0, 0x8000, mac)
    body += bytes([99, 130, 83, 99, 53, 1, 1, 60, len(vendor)]) + vendor
    body = (body + bytes([55, len(REQUESTED)]) + REQUESTED + b"\xff").ljust(300, b"\0")
    udp = struct.pack("!4H", 68, 67, 8 + len(body), 0) + body
    header = struct.pack("!2B3H2BH2I", 0x45, 0, 20 + len(udp), 0, 0, 64, 17, 0, 0, 0xFFFFFFFF)
    checksum = -sum(struct.unpack("!10H", header)) % 0xFFFF
    return b"\xff" * 6 + mac + b"\x08\x00" + header[:10] + struct.pack("!H", checksum) + header[12:] + udp


def ask(link, mac, server, vendor=b"MSFT 5.0"):
    """Returns the offered address and the options of the offer by code, or None without an offer."""
    xid, deadline = random.getrandbits(32), time.monotonic() + PATIENCE
    while time.monotonic() < deadline and server.poll() is None:
        link.send(discover(mac, xid, vendor))
        while select.select([link], [], [], 0.02)[0]:
            reply = link.recv(2000)[42:]
            if reply[:1] == b"\2" and reply[4:8] == struct.pack("!I", xid):
                options, rest = {}, reply[240:]
                while rest[0] != 255:
                    options[rest[0]] = options.get(rest[0], b"") + rest[2 : 2 + rest[1]]
                    rest = rest[2 + rest[1] :]
                return socket.inet_ntoa(reply[16:20]), options
    return None


def summary(wins, node_type, dns, domain):
    """Returns comparable settings. The node type of a host without WINS servers is always B."""
    return {"wins": wins, "node_type": (node_type or "H") if wins else "B", "dns": dns, "domain": domain or None}


def offered(options):
    def hosts(code):
        data = options.get(code, b"")
        return list(dict.fromkeys(host_label(socket.inet_ntoa(data[at : at + 4])) for at in range(0, len(data), 4)))

    node_type = NODE_TYPES[options[46][0]] if options.get(46) else None
    return summary(hosts(44), node_type, hosts(6), options.get(15, b"").decode().rstrip("\0"))


def host_label(address):
    return "the DHCP server" if address in [f"10.{n}.0.7" for n in SUBNETS] else address


def imported(text, address, name):
    """Returns the settings that the scenario `text` gives to the reserved host `name`, or else to
    the clients of the subnet of `address`, and whether the scenario may complete or drop its DNS
    settings."""
    scenario = tomllib.loads(text)
    hosts = scenario["host"]

    def labels(ids):
        return ["the DHCP server" if "dhcp_server" in hosts[it] else host_label(hosts[it]["address"]) for it in ids]

    def contains(scope):
        return ipaddress.ip_address(address) in ipaddress.ip_network(scenario["subnet"][scope["subnet"]])

    scopes = [scope for host in hosts.values() for scope in host.get("dhcp_server", {}).get("scopes", [])]
    host = hosts[name] if name else {"dhcp": True}
    lease = next(filter(contains, scopes), {}) if host.get("dhcp") else {}
    nbt, dns = host.get("nbt", {}), host["dns"] if isinstance(host.get("dns"), dict) else {}
    entry = text.partition(f"[host.{name}]\n")[2].partition("\n\n")[0]
    is_guessed = any(line.startswith("dns =") and "guessed" in line for line in entry.splitlines())
    settings = summary(
        labels(nbt.get("servers", lease.get("wins", []))),
        nbt.get("node_type", lease.get("node_type")),
        labels(dns.get("servers", lease.get("dns", []))),
        dns.get("domain", lease.get("domain")),
    )
    return settings, is_guessed or not host.get("dhcp")


def differences(software, seed, links):
    """Runs one configuration, and yields a description of each difference."""
    text, reserved = GENERATORS[software](random.Random(f"{software} {seed}"))
    Path("server.conf").write_text(text)
    Path("leases").write_text("")
    with open("server.log", "w") as log:
        server = subprocess.Popen(COMMANDS[software].split(), stdout=log, stderr=log)
    try:
        zone = ["zone.txt"] if any(name in text for name in NAMES) else []
        command = [WINSTORM, "import", "server.conf", *zone]
        scenario = subprocess.run(command, capture_output=True, text=True).stdout
        clients = [(None, subnet, f"02:00:00:00:01:0{subnet}") for subnet in SUBNETS] + reserved
        for name, subnet, mac in clients:
            offer = ask(links[subnet], bytes.fromhex(mac.replace(":", "")), server)
            if not offer:
                yield f"no offer in subnet {subnet}:\n{Path('server.log').read_text()}"
                return
            real = offered(offer[1])
            try:
                ours, is_adjusted = imported(scenario, offer[0], name)
            except KeyError as error:
                yield f"the scenario lacks {error}"
                return
            # DNS resolves short names only with both a server and a domain. If a host lacks either,
            # the scenario guesses the missing one and says so, or omits both.
            if is_adjusted and not (real["dns"] and real["domain"]):
                is_omitted = not ours["dns"] and not ours["domain"]
                ours |= {key: real[key] for key in ("dns", "domain") if is_omitted or not real[key]}
            if real != ours:
                yield f"{name or 'a client'} at {offer[0]}:\n  real     {real}\n  imported {ours}"
    finally:
        server.kill()
        server.wait()


def set_up_lab():
    """Creates the subnets in the current network and mount namespaces. Returns a client's socket for each."""
    Path("hosts").write_text("".join(f"{address} {name}\n" for name, address in NAMES.items()))
    records = "".join(f"{name}. IN A {address}\n" for name, address in NAMES.items())
    Path("zone.txt").write_text(f"$ORIGIN names.test.\n@ IN SOA ns admin 1 1 1 1 1\n{records}")
    setup = "mount --bind hosts /etc/hosts; mount -t tmpfs none /run; mkdir /run/kea /run/lock; ip link set lo up"
    for n in SUBNETS:
        setup += f"; ip link add eth{n} type veth peer client{n}; ip addr add 10.{n}.0.7/24 brd + dev eth{n}"
        setup += f"; ip link set eth{n} up; ip link set client{n} up"
        setup += f"; until ip link show eth{n} | grep -q 'state UP'; do sleep 0.05; done"
    subprocess.run(["sh", "-ec", setup], check=True, timeout=PATIENCE)
    links = {n: socket.socket(socket.AF_PACKET, socket.SOCK_RAW) for n in SUBNETS}
    for n, link in links.items():
        link.bind((f"client{n}", 0x0800))
    return links


def compare(software, seeds, links):
    """Tests one server. Returns the exit code."""
    agreed = 0
    for seed in seeds:
        found = list(differences(software, seed, links))
        agreed += not found
        if found:
            print(f"FAIL {software}, seed {seed}", *found, Path("server.conf").read_text(), sep="\n", flush=True)
    print(f"{software}: {agreed} of {len(seeds)} configurations agree")
    return int(agreed < len(seeds))


def main(test, default_count):
    """Calls `test(software, seeds, links)` for each server, in a lab of its own. Returns the exit code."""
    first, count = [int(it) for it in sys.argv[1:] + ["1", default_count][len(sys.argv) - 1 :]]
    if software := os.environ.get("DHCP_SOFTWARE"):
        return test(software, range(first, first + count), set_up_lab())
    os.environ["PATH"] += ":/usr/sbin"
    os.environ["WINSTORM"] = os.path.abspath(WINSTORM)
    programs = [os.environ["WINSTORM"], "ip", "unshare"] + [it.split()[0] for it in COMMANDS.values()]
    missing = [it for it in programs if not shutil.which(it)]
    if missing:
        print("needs", ", ".join(missing), "(Debian: isc-dhcp-server dnsmasq-base kea-dhcp4-server)")
        return 2
    as_root = [] if os.geteuid() == 0 else ["--map-root-user"]
    command = ["unshare", *as_root, "--net", "--mount", sys.executable, os.path.abspath(sys.argv[0]), *sys.argv[1:]]
    with tempfile.TemporaryDirectory() as folder:
        runs = [
            subprocess.Popen(command, cwd=tempfile.mkdtemp(dir=folder), env={**os.environ, "DHCP_SOFTWARE": it})
            for it in COMMANDS
        ]
        return int(any([run.wait() for run in runs]))


if __name__ == "__main__":
    sys.exit(main(compare, 60))
