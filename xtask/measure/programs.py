"""Prints the tables of results/comparisons/programs/README.md: the cost of external programs, and whether they repeat.

With the argument `twice`, runs 20 seeds twice each, four at a time so that the machine is overloaded.
With `against OLD`, compares the cost of nmbd as a WINS server with that under the winstorm executable OLD.
"""

import json
import os
import statistics
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

RUN = [os.environ["WINSTORM"], "run", "--allow-programs", "--format", "json"]
HEAD = 'title = "cost"\nduration = "{}"\nsubnet.lan = "10.1.0.0/23"\n[host]\n'
# Each case has a title, a target in seconds, a duration and its hosts.
CASES = [
    ("three nmbd, 1 day", 3, "1d", '"s-{1..3}" = { on = "lan", boot = "0s..1min", browser = true, program = "nmbd" }'),
    ("nmbd as WINS server of 200 clients, 1 day", 30, "1d", """wins = { on = "lan", wins = true, program = "nmbd" }
        "pc-{1..200}" = { on = "lan", boot = "1min..1h", nbt.servers = ["wins"] }"""),
    ("a domain controller and a simulated partner, 1 day", 5, "1d", """a = { on = "lan", wins.partners = ["b"] }
        b = { on = "lan", wins.partners = ["a"], program = "samba-ad" }
        "pc-{1..10}" = { on = "lan", boot = "1min..20h", nbt.servers = ["a"] }"""),
    ("dnsmasq with 50 clients and 7-day leases, 14 days", 1, "14d", """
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


def compare(old, boot):
    """Runs both builds at once on one processor. Equal digests show that the packets are the same."""
    os.sched_setaffinity(0, [max(os.sched_getaffinity(0))])
    ratios = []
    with tempfile.NamedTemporaryFile("w", suffix=".toml") as file:
        print(HEAD.format("2h") + CASES[1][3].replace("1min..1h", boot), file=file, flush=True)
        for _ in range(7):
            runs = [subprocess.Popen([build, *RUN[1:], file.name], stdout=subprocess.PIPE) for build in (old, RUN[0])]
            assert len({json.load(run.stdout)["digest"] for run in runs}) == 1
            before, after = map(processor_time, runs)
            print("winstorm + nmbd: {:.2f} + {:.2f} s before, {:.2f} + {:.2f} s now".format(*before, *after))
            ratios.append(sum(before) / sum(after))
    print(f"clients boot at {boot}: {statistics.median(ratios):.2f} times as fast ({min(ratios):.2f} to {max(ratios):.2f})")


if sys.argv[1:2] == ["against"]:
    # The later the clients boot, the fewer records nmbd has to lock.
    for boot in "1min..10min", "1min..1h":
        compare(sys.argv[2], boot)
    sys.exit()
if sys.argv[1:] == ["twice"]:
    equal, runs = zip(*ThreadPoolExecutor(4).map(twice, range(1, 21)))
    faults = [len(it["faults"]) for it in runs]
    print(f"{sum(equal)} of 20 seeds were equal twice, with {len({it['digest'] for it in runs})} different digests")
    print(f"{min(faults)} to {max(faults)} faults; seeds that did not pass: {[it['seed'] for it in runs if it['verdict'] != 'pass']}")
    sys.exit(not all(equal))
print("| run | winstorm, s | programs, s | total, s | target, s |\n|---|---|---|---|---|")
for title, target, duration, hosts in CASES:
    with tempfile.NamedTemporaryFile("w", suffix=".toml") as file:
        print(HEAD.format(duration) + hosts, file=file, flush=True)
        own, programs = processor_time(subprocess.Popen([*RUN, file.name], stdout=subprocess.DEVNULL))
        print(f"| {title} | {own:.2f} | {programs:.2f} | {own + programs:.2f} | {target} |", flush=True)
