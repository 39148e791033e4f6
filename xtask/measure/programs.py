"""Prints the tables of results/comparisons/programs/README.md: the cost of external programs, and whether they repeat.

With the argument `twice`, runs 20 seeds twice each, four at a time so that the machine is overloaded.
"""

import json
import os
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

RUN = [os.environ["WINSTORM"], "run", "--allow-programs", "--format", "json"]
HEAD = 'title = "cost"\nduration = "{}"\nsubnet.lan = "10.1.0.0/23"\n[host]\n'
# Each case has a title, a duration and its hosts.
CASES = [
    ("three nmbd, 1 day", "1d", '"s-{1..3}" = { on = "lan", boot = "0s..1min", browser = true, program = "nmbd" }'),
    ("nmbd as WINS server of 200 clients, 1 day", "1d", """wins = { on = "lan", wins = true, program = "nmbd" }
        "pc-{1..200}" = { on = "lan", boot = "1min..1h", nbt.servers = ["wins"] }"""),
    ("a domain controller and a simulated partner, 1 day", "1d", """a = { on = "lan", wins.partners = ["b"] }
        b = { on = "lan", wins.partners = ["a"], program = "samba-ad" }
        "pc-{1..10}" = { on = "lan", boot = "1min..20h", nbt.servers = ["a"] }"""),
    ("dnsmasq with 50 clients and 7-day leases, 14 days", "14d", """
        dhcp = { on = "lan", program = { preset = "dnsmasq", config = ["dhcp-range=10.1.1.1,10.1.1.200,7d"] } }
        "pc-{1..50}" = { on = "lan", boot = "1min..1h", dhcp = true }"""),
]


def processor_time(run):
    """Waits for a run, and returns the processor seconds of winstorm and of its programs."""
    os.waitid(os.P_PID, run.pid, os.WEXITED | os.WNOWAIT)
    with open(f"/proc/{run.pid}/stat") as status:
        times = [int(it) / os.sysconf("SC_CLK_TCK") for it in status.read().split()[13:17]]
    assert run.wait() == 0
    return sum(times[:2]), sum(times[2:])


def twice(seed):
    done = subprocess.run([*RUN, "scenarios/programs/random-faults.toml", "--twice", f"--seed={seed}"], capture_output=True)
    return b"both runs had the same" in done.stderr, json.loads(done.stdout)


if sys.argv[1:] == ["twice"]:
    equal, runs = zip(*ThreadPoolExecutor(4).map(twice, range(1, 21)))
    faults = [len(it["faults"]) for it in runs]
    print(f"{sum(equal)} of 20 seeds were equal twice, with {len({it['digest'] for it in runs})} different digests")
    print(f"{min(faults)} to {max(faults)} faults; seeds that did not pass: {[it['seed'] for it in runs if it['verdict'] != 'pass']}")
    sys.exit(not all(equal))
print("| run | winstorm, s | programs, s | total, s |\n|---|---|---|---|")
for title, duration, hosts in CASES:
    with tempfile.NamedTemporaryFile("w", suffix=".toml") as file:
        print(HEAD.format(duration) + hosts, file=file, flush=True)
        own, programs = processor_time(subprocess.Popen([*RUN, file.name], stdout=subprocess.DEVNULL))
        print(f"| {title} | {own:.2f} | {programs:.2f} | {own + programs:.2f} |", flush=True)
