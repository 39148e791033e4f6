#!/usr/bin/env python3
"""Makes captures, and has `winstorm audit` and `tshark -T fields` read them in turn. Prints a table.

    cargo xtask measure audit [MEGABYTES [ROUNDS]]

Needs tshark, GNU time, and room for the largest file in TMPDIR. results/comparisons/audit/README.md says what the files hold.
"""
import json
import os
import random
import struct
import subprocess
import sys
import tempfile

WINSTORM = os.environ.get("WINSTORM", "target/dist/winstorm")
# What the audit reads of these packets.
FIELDS = """frame.time_epoch eth.src ip.src ip.dst ip.id udp.srcport udp.dstport nbns.id nbns.flags nbns.name
    nbns.type nbns.ttl nbns.nb_flags nbns.addr dns.id dns.flags dns.qry.name dns.qry.type dns.a""".split()
CLIENTS, NAMES, NAMES_EACH = 5000, 500, 10
WINS, DNS, FILES, EVERYBODY = (bytes([10, 0, 0, n]) for n in (1, 2, 3, 255))
HALVES = bytes.maketrans(b"0123456789abcdef", b"ABCDEFGHIJKLMNOP")


def address(n):
    return struct.pack(">I", 0x0A010000 + n)


def netbios(name, suffix):
    return b" " + (name.ljust(15).encode() + bytes([suffix])).hex().encode().translate(HALVES) + b"\0\0 \0\1"


class Capture:
    def __init__(self, file):
        self.file, self.packets, self.bytes, self.sequence = file, 0, 0, {}
        file.write(struct.pack("<IHHIIII", 0xA1B2C3D4, 2, 4, 0, 0, 65535, 1))

    def ip(self, source, to, protocol, data):
        header = struct.pack(">HHHHBBH", 0x4500, 20 + len(data), self.packets & 0xFFFF, 0, 64, protocol, 0)
        frame = b"\2\0" + to + b"\2\0" + source + b"\x08\0" + header + source + to + data
        seconds, micros = divmod(self.packets * 20_000, 10**6)
        self.bytes += self.file.write(struct.pack("<4I", 1_800_000_000 + seconds, micros, len(frame), len(frame)) + frame)
        self.packets += 1

    def udp(self, source, to, ports, head, rest):
        self.ip(source, to, 17, struct.pack(">10H", *ports, 20 + len(rest), 0, *head) + rest)

    def tcp(self, source, to, port, data):
        at = self.sequence.get(port, 1)
        self.sequence[port] = at + len(data)
        self.ip(source, to, 6, struct.pack(">HHII4H", port, 50001, at % 2**32, 1, 0x5010, 65535, 0, 0) + data)

    def wins(self, client, name, found):
        id, name = self.packets & 0xFFFF, netbios(name, 0x20)
        self.udp(client, WINS, (137, 137), (id, 0x0100, 1, 0, 0, 0), name)
        if found:
            return self.udp(WINS, client, (137, 137), (id, 0x8580, 0, 1, 0, 0), name + b"\0\0\0\0\0\6\x60\0" + found)
        self.udp(WINS, client, (137, 137), (id, 0x8583, 0, 0, 0, 0), name[:-4] + b"\0\n\0\1" + bytes(6))
        for _ in range(3):
            self.udp(client, EVERYBODY, (137, 137), (id, 0x0110, 1, 0, 0, 0), name)

    def dns(self, client, name, found):
        id = self.packets & 0xFFFF
        question = b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0\0\1\0\1"
        self.udp(client, DNS, (50000, 53), (id, 0x0100, 1, 0, 0, 0), question)
        answer = b"\xC0\x0C\0\1\0\1\0\0\1\0\0\4" + found if found else b""
        self.udp(DNS, client, (53, 50000), (id, 0x8180 if found else 0x8183, 1, bool(found), 0, 0), question + answer)

    def refresh(self, client, name):
        id, name, record = self.packets & 0xFFFF, netbios(name, 0), struct.pack(">IHH", 300_000, 6, 0x6000) + client
        self.udp(client, WINS, (137, 137), (id, 0x4000, 1, 0, 0, 1), name + b"\xC0\x0C\0 \0\1" + record)
        self.udp(WINS, client, (137, 137), (id, 0xAD80, 0, 1, 0, 0), name + record)

    def replica(self, name, at):
        record = struct.pack(">I20sIIQ4si", 17, name.ljust(16).encode(), 0x60, 0, self.packets, at, -1)
        self.tcp(WINS, DNS, 42, struct.pack(">6I", 20 + len(record), 0x7800, 1, 3, 3, 1) + record)


def office(capture, size, bulk):
    """Returns how many clients depend on WINS: one name in fifty is not in DNS."""
    chance, dependent = random.Random(1), set()
    while capture.bytes < size:
        n, kind = chance.randrange(CLIENTS), chance.randrange(10)
        if kind < 5:
            server = (n + chance.randrange(NAMES_EACH)) % NAMES
            capture.dns(address(n), f"srv-{server}.corp.example", server % 50 and address(server + CLIENTS))
            capture.wins(address(n), f"SRV-{server}", address(server + CLIENTS))
            dependent |= set() if server % 50 else {n}
        elif kind < 8:
            capture.wins(address(n), chance.choice(["WPAD", "ISATAP"]), None)
        elif kind < 9:
            capture.dns(address(n), f"c{capture.packets}.example.net", bytes([203, 0, 113, 7]))
        else:
            capture.refresh(address(n), f"CLIENT-{n}")
        if bulk:
            capture.ip(FILES, address(n), 50, struct.pack(">II", 256 + n, capture.packets) + bytes(1472))
    return len(dependent)


def flood(capture, size):
    n = 0
    while capture.bytes < size:
        n, client = n + 1, address(n // 6)
        capture.refresh(client, f"HOST-{n}")
        capture.dns(client, f"name-{n}.corp.example", address(n + 1))
        capture.wins(client, f"NAME-{n}", address(n))
        capture.replica(f"NAME-{n}", address(n))


def timed(command, out):
    """Seconds, and megabytes at the peak."""
    with open(out, "wb") as file:
        done = subprocess.run(["time", "-f", "%e %M", *command], stdout=file, stderr=subprocess.PIPE, check=True)
    seconds, kibibytes = done.stderr.split()[-2:]
    return max(float(seconds), 0.01), int(kibibytes) * 1024 / 1e6


def measure(name, make, rounds):
    with tempfile.TemporaryDirectory() as folder:
        path, out = f"{folder}/{name}.pcap", f"{folder}/audit.json"
        with open(path, "wb") as file:
            capture = Capture(file)
            dependent = make(capture)
            os.fsync(file)
        tshark = ["tshark", "-n", "-r", path, "-T", "fields", *(word for field in FIELDS for word in ("-e", field))]
        for _ in range(rounds):
            ours = timed([WINSTORM, "audit", "--format=json", path], out)
            with open(out) as file:
                audit = json.load(file)
            assert audit["files"][0]["packets"] == capture.packets
            assert dependent in (None, audit["standings"]["depends"]), (dependent, audit["standings"])
            full = sum("is full" in note for note in audit["notes"])
            row = f"| {name} | {capture.bytes / 1e6:,.0f} | {capture.packets:,} | {full} | {ours[0]} | {ours[1]:.0f} |"
            if dependent is None:
                return print(row, "- | - | - |")
            theirs = timed(tshark, os.devnull)
            print(row, f"{theirs[0]} | {theirs[1]:,.0f} | {theirs[0] / ours[0]:.1f} |", flush=True)


if __name__ == "__main__":
    size = int(sys.argv[1] if len(sys.argv) > 1 else 1000) * 10**6
    rounds = int(sys.argv[2] if len(sys.argv) > 2 else 1)
    print("| file | MB | packets | full tables | audit s | audit MB | tshark s | tshark MB | times as fast |")
    print("| --- " * 9 + "|")
    measure("unfiltered", lambda capture: office(capture, size, bulk=True), rounds)
    measure("names-only", lambda capture: office(capture, size // 8, bulk=False), rounds)
    measure("flood", lambda capture: flood(capture, size // 4), rounds)
