"""Measures how long `winstorm-wins admin list`, `backup` and `reload` delay queries on a server with many records.

    WINSTORM_WINS=target/dist/winstorm-wins unshare --net python3 xtask/measure/admin.py [RECORDS]

Needs root for the private network. RECORDS defaults to a million. The exit status is 1 if a query takes more than
50 ms during a command. The first row shows the delays that the machine itself causes.
"""

import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests/scripts/faults"))

from harness import PATIENCE, WINSTORM_WINS, Server, query_packet, run, udp_socket

DELAY_MAX_MS = 50
STATIC_MAPPINGS = 1000
ROUNDS = 3
# Queries continue for this many seconds after a command, to include work that the server defers.
TAIL_SECONDS = 1


def write_statics(generation):
    lines = (f"10.{generation}.{n // 250}.{1 + n % 250} STATIC{n}\n" for n in range(STATIC_MAPPINGS))
    Path("lmhosts").write_text("".join(lines))


def measure(server, command):
    """Sends a query every millisecond while `command` runs. Returns its duration in s and the delays in ms."""
    delays, packet = [], b"id" + query_packet("N0")
    with udp_socket("127.0.0.1") as udp, open("output", "w") as output:
        udp.settimeout(PATIENCE)
        start, end = time.monotonic(), None
        # A low priority keeps the command from competing with the queries for a core.
        process = subprocess.Popen(["nice", *command], stdout=output)
        while end is None or time.monotonic() < end + TAIL_SECONDS:
            sent = time.monotonic()
            udp.sendto(packet, (server.address, 137))
            udp.recv(2048)
            delays.append((time.monotonic() - sent) * 1000)
            time.sleep(0.001)
            if end is None and process.poll() is not None:
                end = time.monotonic()
    assert process.returncode == 0, f"{command} exited with status {process.returncode}"
    return end - start, delays


def main(records):
    run("ip link set lo up")
    write_statics(0)
    server = Server("--static", "lmhosts", "--backup", "backup", "--max-records=0")
    try:
        server.start().register(records)
        print("| command | seconds | queries | median delay (ms) | longest delay (ms) |\n|---|---|---|---|---|")
        longest = 0
        for name in ("none", "list", "backup", "reload"):
            command = ["sleep", "1"] if name == "none" else [WINSTORM_WINS, "admin", name, "--store", server.store]
            seconds, delays = 0, []
            for generation in range(1, ROUNDS + 1):
                if name == "reload":
                    write_statics(generation)
                duration, new_delays = measure(server, command)
                seconds, delays = seconds + duration / ROUNDS, sorted(delays + new_delays)
            if name == "list":
                assert Path("output").read_bytes().count(b"\n") >= records, "the list is incomplete"
            if name != "none":
                longest = max(longest, delays[-1])
            print(f"| {name} | {seconds:.1f} | {len(delays)} | {delays[len(delays) // 2]:.2f} | {delays[-1]:.1f} |")
        assert server.resolve(["STATIC0"]) == [f"10.{ROUNDS}.0.1"], "the static mappings were not reloaded"
    finally:
        server.kill()
    return int(longest > DELAY_MAX_MS)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="winstorm-admin.") as folder:
        os.chdir(folder)
        sys.exit(main(int(sys.argv[1]) if len(sys.argv) > 1 else 1_000_000))
