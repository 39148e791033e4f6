#!/usr/bin/env python3
"""Repeats the second blind trial. Apply bugs.diff, build a release, and run this from the root of the repository.

    trial.py validate [BUG...]   checks each bug with a hand-placed power cut, and measures its window
    trial.py trial [BUG...]      runs the search, and then random seeds for ten times its processor time
"""
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
WINSTORM = "target/release/winstorm"
OUT = Path("out/blind-trial-2")

# These settings invalidate a scenario's own expectations, so only its invariants are checked.
INVARIANTS = 'expect=[{always="invariants hold",invariants_hold=true}]'
NO_VIOLATION = 'expect=[{always="invariants hold",no_violation=true}]'
NEAR = ["link.satellite.delay=2ms", INVARIANTS]
STALE_NODE_FORMS = ["step.log lost=", "fault.restore.lasts=19min", NO_VIOLATION]
QUIET = ["duration=2h", "small=", NO_VIOLATION]

# For each bug: the shipped scenario, its settings, the host that loses power, and a time near the window in seconds.
BUGS = {
    1: ("dhcp/on-a-cluster", [], "node-1", 404.210),
    2: ("kb/Q177357", [], "dhcp-1", 330.021),
    3: ("dhcp/self-assigned-addresses", ["host.dhcp.disk.sync=5ms"], "dhcp", 1833.072),
    4: ("wins/primary-failover", [], "wins-a", 604.113),
    5: ("kb/Q173519", ['host.wins-new.wins={commit="strict"}', "host.wins-new.disk.sync=2ms", *NEAR],
        "wins-new", 3634.001),
    6: ("kb/Q173519", NEAR, "wins-new", 3634.001),
    7: ("wins/fault-budget", ["swarm="], "wins-a", 30.001),
    8: ("browser/three-subnets", ['host.pdc.browser={keep_connection="0s"}'], "east-server", 1537.509),
    9: ("cluster/restored-node", ["cluster.mars.disk.quorum.sync=5ms", *STALE_NODE_FORMS], "node-2", 1428.740),
    10: ("cluster/majority-node-set", ["cluster.mars.profile=w2k3-sp1", "host.node-{1..3}.disk.sync=5ms"],
         "node-2", 3163.010),
    11: ("cluster/quiet-day", QUIET, "node-2", 65.9401),
    12: ("cluster/quiet-day", QUIET, "node-2", 64.848),
    13: ("cluster/checkpoint-four-conditions", ["cluster.mars.profile=nt40-sp4", "cluster.mars.disk.quorum.sync=5ms"],
         "node-1", 300),
}
# The ten bugs that count. Bugs 3 and 9 are run for information only, and the window of bug 7 is too wide.
TRIAL = [1, 2, 4, 5, 6, 8, 10, 11, 12, 13]


def execute(bug, args, limit=None):
    """Runs winstorm. Returns its exit code, output and processor time, and whether it was stopped at `limit`."""
    with open(OUT / f"output-{os.getpid()}.txt", "w+") as log:
        child = subprocess.Popen([WINSTORM, *map(str, args)], stdout=log, stderr=log,
                                 env={**os.environ, "BLIND_BUG": str(bug)})
        stopped = False
        while True:
            pid, status, usage = os.wait4(child.pid, os.WNOHANG if limit and not stopped else 0)
            if pid:
                break
            fields = Path(f"/proc/{child.pid}/stat").read_text().split()
            if (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK") >= limit:
                stopped = True
                os.kill(child.pid, signal.SIGINT)
            time.sleep(0.02)
        log.seek(0)
        return os.waitstatus_to_exitcode(status), log.read(), usage.ru_utime + usage.ru_stime, stopped


def prepare(bug):
    """Copies the shipped scenario, because a scenario can include only files in its own folder.

    Returns the folder, the scenario with its invariants, the settings, and the setting that keeps only invariants.
    """
    name, settings, *_ = BUGS[bug]
    folder = OUT / str(bug)
    folder.mkdir(parents=True, exist_ok=True)
    shutil.copy(f"scenarios/{name}.toml", folder / "shipped.toml")
    condition = {"cluster": "no_violation", "browser": None}.get(name.split("/")[0], "invariants_hold")
    text = 'include = "shipped.toml"\n'
    if condition == "invariants_hold":
        text += '[[expect]]\nalways = "invariants hold"\ninvariants_hold = true\n'
    (folder / "checked.toml").write_text(text)
    only = f'expect=[{{always="invariants hold",{condition}=true}}]' if condition else "expect=[]"
    only = [] if only in settings else ["--set", only]
    return folder, folder / "checked.toml", [word for it in settings for word in ("--set", it)], only


def failures(text):
    return " | ".join(it.strip() for it in re.findall(r"^ *(?:FAIL|error).*\n.*", text, re.M)[-1:])[:330]


def validate(bug):
    folder, checked, settings, only = prepare(bug)
    code, text, seconds, _ = execute(bug, ["run", checked, *settings])
    print(f"bug {bug}: without an added fault: exit {code}, {seconds:.3f} s", failures(text))
    host, near = BUGS[bug][2], round(BUGS[bug][3] * 1e6)

    def run(selected, offset, writes):
        fault = f'at = "{near + offset}us"\nlasts = "30s"\npower_cut = {{ on = "{host}", writes = "{writes}" }}'
        (folder / "placed.toml").write_text(f'include = "checked.toml"\n[[fault]]\n{fault}\n')
        result = execute(selected, ["run", folder / "placed.toml", *settings, *only])
        assert result[0] in (0, 1), result[1]
        return result

    def exposes(offset):
        """Returns the first outcome of pending writes with which a cut `offset` microseconds later fails."""
        outcomes = ("lost", "kept", "torn")[:3 if bug in (1, 2, 3, 4, 5, 9, 10, 13) else 1]
        return next((it for it in outcomes if run(bug, offset, it)[0] == 1), None)

    def edge(inside, outside):
        while abs(inside - outside) > 20:
            middle = (inside + outside) // 2
            inside, outside = (middle, outside) if exposes(middle) else (inside, middle)
        return inside

    offsets = [-10**6, -10**5, -10**4, -1000, 100, 200, 300, 500, *range(1000, 60000, 3000), 10**5, 10**6]
    hits = {it: writes for it in offsets if (writes := exposes(it))}
    print("  exposed at (microseconds):", hits)
    if hits and offsets[0] not in hits and offsets[-1] not in hits:
        first, last = min(hits), max(hits)
        begin, end = edge(first, offsets[offsets.index(first) - 1]), edge(last, offsets[offsets.index(last) + 1])
        print(f"  window: {(end - begin) / 1000:.2f} ms from {(near + begin) / 1e6} s")
        print("  exit codes without the bug:", {run(0, *it)[0] for it in hits.items()})
        print(" ", failures(run(bug, first, hits[first])[1]))


def search(bug, name, options):
    """Runs a search. Returns its time, its runs, whether it has findings, and the first run that shows the bug."""
    folder, checked, settings, _ = prepare(bug)
    shutil.rmtree(folder / name, ignore_errors=True)
    args = ["search", checked, *settings, "--jobs", 1, "--out", folder / name, *options]
    code, text, seconds, _ = execute(bug, args)
    (folder / f"{name}.txt").write_text(text)
    runs = int(re.search(r"^runs .*?([\d,]+) runs? in", text, re.M)[1].replace(",", ""))
    print(f"bug {bug}: search {' '.join(options)}: exit {code}, {runs} runs, {seconds:.2f} s")
    pattern = r"first\s+(?:in|by)\s+run\s+([\d,]+)\).*?(\S+/findings/\S+)"
    findings, first = re.findall(pattern, text, re.S), None
    for run, finding in findings:
        on, off = (execute(it, ["run", finding]) for it in (bug, 0))
        print(f"  run {run}, {Path(finding).name}: exit {on[0]} with the bug, {off[0]} without")
        # Without bug 13, its finding fails an expectation of the scenario, but violates no invariant.
        if on[0] == 1 and (off[0] == 0 or "mars: nothing-left-behind" in on[1] and "mars: " not in off[1]):
            first = min(first or runs, int(run.replace(",", "")))
    return seconds, runs, bool(findings), first


def random_seeds(bug, limit):
    """Sweeps until a seed fails because of the bug, or until `limit` seconds of processor time are used."""
    folder, _, settings, only = prepare(bug)
    scenario = shutil.copy(HERE / "random" / f"{bug:02}.toml", folder / "random.toml")
    seed, used = 0, 0
    while used < limit:
        shutil.rmtree(folder / "random", ignore_errors=True)
        args = ["sweep", scenario, *settings, *only, "--seeds", f"{seed + 1}..100000", "--until-failure", "--jobs", 1]
        _, text, seconds, _ = execute(bug, [*args, "--out", folder / "random"], limit - used)
        seed, used = int(re.search(r"· seeds? (?:[\d,]+ to )?([\d,]+)", text)[1].replace(",", "")), used + seconds
        if re.search("^FAIL", text, re.M):
            on, off = (execute(it, ["run", scenario, *settings, *only, "--seed", seed]) for it in (bug, 0))
            print(f"  seed {seed}: exit {on[0]} with the bug, {off[0]} without")
            if off[0] == 0:
                return print(f"bug {bug}: random seeds: found in run {seed}, {used:.2f} s: {failures(on[1])}")
    print(f"bug {bug}: random seeds: not found in {seed} runs, {used:.2f} s")


def trial(bug):
    seconds, _, has_findings, first = search(bug, "search", ["--until-failure", "--budget", "20s"])
    if has_findings and not first:
        seconds, runs, _, first = search(bug, "whole", ["--budget", "20s"])
        seconds *= (first or runs) / runs
    print(f"bug {bug}: search: {f'found in run {first}' if first else 'missed'}, {seconds:.2f} s")
    random_seeds(bug, 10 * seconds)


if __name__ == "__main__":
    OUT.mkdir(parents=True, exist_ok=True)
    for bug in map(int, sys.argv[2:] or TRIAL):
        if sys.argv[1] == "validate":
            validate(bug)
        else:
            trial(bug)
