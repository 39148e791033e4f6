"""Runs one trial with a real client on Linux's own network stack.

`measure` starts this file in new network, mount and process namespaces, so nothing outlives the trial.
That network namespace is the router, and has the DNS servers. The client and the two nodes have their own.
The trial's folder gets a log of the client and the cluster, and a capture of the client's packets.
"""

import contextlib
import ctypes
import fcntl
import json
import os
import socket
import struct
import subprocess
import sys
import threading
import time
from dataclasses import asdict, dataclass
from pathlib import Path

import clients
from servers import DnsServer, SqlServer
from trials import EAST_ADDRESS, Outcome, Schedule, Trial

SUBNETS = {"east": "10.1.0", "west": "10.2.0", "office": "10.3.0"}
DNS_SERVER = "10.3.0.10"
RESOLVER = "10.3.0.11"
ETHERTYPE_ARP = 0x0806
# From linux/if_tun.h.
TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x0002, 0x1000


@dataclass
class Measurement:
    outcome: Outcome
    # The longest time by which a step of the schedule was completed late, in seconds.
    lag: float


def measure(trial, schedule, limit, installed, folder):
    """Runs `trial` until its client has an answer, or for `limit` seconds after the failure."""
    order = {"trial": asdict(trial), "schedule": asdict(schedule), "limit": limit}
    isolate = ["unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child"]
    command = [*isolate, sys.executable, "-B", __file__, json.dumps(order), installed]
    result = json.loads(subprocess.check_output(command, cwd=folder))
    return Measurement(Outcome(**result["outcome"]), result["lag"])


def run(command):
    subprocess.run(command.split(), check=True)


@contextlib.contextmanager
def inside(host):
    """Moves this thread to the network namespace of `host`. Sockets that it opens stay there."""

    def enter(namespace):
        if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0) != 0:
            raise OSError(ctypes.get_errno(), "setns")

    with open("/proc/thread-self/ns/net") as home, open(f"/run/netns/{host}") as target:
        enter(target)
        try:
            yield
        finally:
            enter(home)


def build_network(trial):
    Path("/run/netns").mkdir(exist_ok=True)
    run("mount -t tmpfs tmpfs /run/netns")
    run("sysctl -q net.ipv4.ip_forward=1 net.ipv6.conf.default.disable_ipv6=1")
    run("ip link set lo up")
    for number, (subnet, prefix) in enumerate(SUBNETS.items()):
        run(f"ip link add {subnet} address 02:00:00:00:00:0{number} up type bridge")
        run(f"ip address add {prefix}.1/24 dev {subnet}")
        # A spare port keeps the bridge's link up when its only node has lost power.
        run(f"ip link add {subnet}-port master {subnet} up type veth peer name {subnet}-spare")
        run(f"ip link set {subnet}-spare arp off up")
    run(f"ip address add {DNS_SERVER}/24 dev office")
    run(f"ip address add {RESOLVER}/24 dev office")
    if trial.offline_addresses == "silent":
        run("ip rule add iif lo ipproto icmp blackhole")

    add_host("node-1", "east", 21)
    add_host("node-2", "west" if trial.changes_subnet else "east", 22)
    add_host("client", "east" if trial.layout == "on-link" else "office", 30)


def add_host(host, subnet, number):
    run(f"ip netns add {host}")
    add_cable(host)
    run(f"ip link set {host} master {subnet} up")
    with inside(host):
        run("sysctl -q net.ipv4.ip_forward=0 net.ipv6.conf.eth0.disable_ipv6=1")
        run("ip link set lo up")
        run("ip link set eth0 up")
        run(f"ip address add {SUBNETS[subnet]}.{number}/24 dev eth0")
        run(f"ip route add default via {SUBNETS[subnet]}.1")


def add_cable(host):
    """Joins a new interface `host` to a new eth0 of that host, by copying their frames.

    A veth pair would pass on the kernel's note that a packet confirms its next hop. A client's traffic would
    then keep the router's ARP entry for the server valid, which it cannot do across a real cable.
    """

    def open_tap(name):
        tap = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP | IFF_NO_PI))
        return tap

    def copy(source, target):
        while True:
            frame = os.read(source, 65536)
            with contextlib.suppress(OSError):  # The target is not up yet.
                os.write(target, frame)

    port = open_tap(host)
    with inside(host):
        adapter = open_tap("eth0")
    threading.Thread(target=copy, args=(port, adapter), daemon=True).start()
    threading.Thread(target=copy, args=(adapter, port), daemon=True).start()


def start_dns(trial):
    """Starts the DNS server, and a caching resolver if the record will change. Returns the server."""
    addresses = trial.addresses if trial.layout == "two-records" else [EAST_ADDRESS]
    server = DnsServer(DNS_SERVER, addresses, trial.ttl, trial.round_robin)
    asked = DNS_SERVER
    if trial.layout == "one-record":
        # glibc has no cache, so the TTL would not matter without this resolver.
        options = "--conf-file=/dev/null --no-resolv --no-hosts --pid-file= --bind-interfaces"
        run(f"dnsmasq {options} --listen-address={RESOLVER} --server={DNS_SERVER}")
        asked = RESOLVER
    for name, content in {"resolv.conf": f"nameserver {asked}", "nsswitch.conf": "hosts: files dns"}.items():
        Path(name).write_text(content + "\n")
        run(f"mount --bind {name} /etc/{name}")
    return server


class Node:
    """A cluster node, whose SQL server has not started yet."""

    def __init__(self, host, address):
        self.host = host
        self.address = address
        with inside(host):
            listener = socket.socket()
            listener.bind(("", 1433))
            self.server = SqlServer(listener)
            self.link = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)
            self.link.bind(("eth0", 0))

    def take_address(self, announces):
        run(f"ip -n {self.host} address add {self.address}/24 dev eth0")
        if announces:
            hardware, address = self.link.getsockname()[4], socket.inet_aton(self.address)
            request = struct.pack(">HHBBH", 1, 0x0800, 6, 4, 1) + hardware + address + bytes(6) + address
            self.link.sendto(request, ("eth0", ETHERTYPE_ARP, 0, 0, b"\xff" * 6))

    def drop_address(self):
        run(f"ip -n {self.host} address delete {self.address}/24 dev eth0")

    def cut_power(self):
        run(f"ip link set {self.host} nomaster")


class Client:
    """The process of a real client. Times are in seconds after the failure."""

    def __init__(self, command, warm_up):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": open("stderr.txt", "w")}
        with inside("client"):
            self.process = subprocess.Popen(command, text=True, **pipes)
        if self.process.stdout.readline() != "ready\n":
            sys.exit(f"the client did not start: {command}")
        self.answers = []
        self.log_file = open("log.txt", "w", buffering=1)
        self.failure_at = time.monotonic() + warm_up
        print(file=self.process.stdin, flush=True)
        threading.Thread(target=self.read_output, daemon=True).start()

    def now(self):
        return time.monotonic() - self.failure_at

    def log(self, message):
        self.log_file.write(f"{self.now():8.2f} {message}\n")

    def read_output(self):
        for line in self.process.stdout:
            if line == "answer\n":
                self.answers.append(self.now())
            self.log(line.strip())

    def first_answer(self, after, limit):
        """Waits for an answer later than `after`, and returns its time, or None at the `limit`."""
        while self.now() < limit:
            if self.process.poll() is not None:
                sys.exit("the client has ended")
            for answer in self.answers:
                if answer > after:
                    return round(answer, 2)
            time.sleep(0.5)
        return None


def run_trial(trial, schedule, limit, installed):
    build_network(trial)
    dns = start_dns(trial)
    old, new = Node("node-1", EAST_ADDRESS), Node("node-2", trial.new_address)
    old.take_address(trial.gratuitous_arp)
    old.server.start()
    capture = "tcpdump -i client -Z root --packet-buffered --immediate-mode -w client.pcap"
    subprocess.Popen(capture.split(), stderr=subprocess.DEVNULL)

    def register():
        if trial.layout == "one-record":
            dns.addresses = [new.address]

    if trial.failure == "power-cut":
        steps = [(0, "node-1 loses power", old.cut_power)]
    else:
        steps = [
            (schedule.server_stops, "node-1 stops its server", old.server.stop),
            (schedule.address_goes, "node-1 drops its address", old.drop_address),
        ]
    steps += [
        (schedule.address_comes, "node-2 takes its address", lambda: new.take_address(trial.gratuitous_arp)),
        (schedule.name_registers, "node-2 registers the name", register),
        (schedule.server_starts, "node-2 starts its server", new.server.start),
    ]

    client = Client(clients.command(installed, trial), trial.warm_up)
    lag = 0
    for due, description, action in steps:
        time.sleep(max(0, due - client.now()))
        action()
        lag = max(lag, client.now() - due)
        client.log(description)
    outage = client.first_answer(schedule.server_starts, limit)
    was_connected = any(answer < 0 for answer in client.answers)
    return Measurement(Outcome(was_connected, outage), round(lag, 3))


if __name__ == "__main__":
    order = json.loads(sys.argv[1])
    trial, schedule = Trial(**order["trial"]), Schedule(**order["schedule"])
    print(json.dumps(asdict(run_trial(trial, schedule, order["limit"], Path(sys.argv[2])))))
