#!/usr/bin/env python3
"""Times `winstorm import` from a live partner, and the sweep of what it writes. The program is $WINSTORM."""
import os, random, socket, struct, subprocess, sys, tempfile, time

PROGRAM = os.environ.get("WINSTORM", "target/release/winstorm")
SERVER, NAME_PORT, REPLICATION_PORT = "127.0.0.2", 23137, 23042
SUFFIXES, PER_SUBNET = (0x00, 0x20), 100


def registration(name, suffix, address):
    raw = name.encode().ljust(15) + bytes([suffix])
    label = bytes(65 + half for byte in raw for half in divmod(byte, 16))
    head = struct.pack(">6HB", random.getrandbits(16), 0x2900, 1, 0, 0, 1, 32) + label
    return head + struct.pack(">B5HI2H", 0, 32, 1, 0xC00C, 32, 1, 300000, 6, 0x6000) + bytes(address)


def fill(machines):
    """Numbers are shuffled over the subnets, which is the worst for templates."""
    client = socket.socket(type=socket.SOCK_DGRAM)
    client.settimeout(30)
    for place, number in enumerate(random.Random(1).sample(range(machines), machines)):
        subnet, host = divmod(place, PER_SUBNET)
        for suffix in SUFFIXES:
            address = (10, 1 + subnet // 256, subnet % 256, 10 + host)
            client.sendto(registration(f"PC{number:06}", suffix, address), (SERVER, NAME_PORT))
            assert client.recv(600)[3] & 15 == 0


def timed(what, *words):
    start = time.monotonic()
    subprocess.run([PROGRAM, *words], check=True, stdout=subprocess.DEVNULL)
    print(f"{what}: {time.monotonic() - start:.2f} s", flush=True)


def measure(records, then):
    with tempfile.TemporaryDirectory() as folder:
        options = f"--listen {SERVER} --name-port {NAME_PORT} --replication-port {REPLICATION_PORT}"
        options += " --name WINS --any-partner --commit lazy --quiet"
        server = subprocess.Popen([PROGRAM, "serve", "wins", "--store", f"{folder}/db", *options.split()])
        file = f"{folder}/ours.toml"
        try:
            time.sleep(2)
            fill(records // len(SUFFIXES))
            source = ["--server", SERVER, "--port", str(REPLICATION_PORT)]
            timed(f"import of {records:,} records", "import", *source, "--out", file)
        finally:
            server.terminate()
            server.wait()
        assert f"{records // len(SUFFIXES) + 1:,} machines" in open(file).readline()
        timed(f"  {then[0]}", then[0], file, *(word.format(folder) for word in then[1:]))


measure(int(sys.argv[1]) if sys.argv[1:] else 100_000, ["check"])
measure(1000, ["sweep", "--seeds", "1..20", "--out", "{}/out"])
