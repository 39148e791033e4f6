"""Measures `winstorm search`: the runs that it needs for each injected bug, and the time for ten hosts.

Run it with `cargo xtask measure search`. WINSTORM names the program.
"""

import json
import os
import subprocess
import tempfile
import time
import tomllib
from pathlib import Path

WINSTORM = os.environ["WINSTORM"]


def search(folder, *arguments):
    """Returns the JSON summary of a search on two threads, and its wall time in seconds."""
    out, started = tempfile.mkdtemp(dir=folder), time.monotonic()
    command = [WINSTORM, "search", *arguments, "--jobs", "2", "--out", out, "--format", "json"]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode in (0, 1), done.stderr
    return json.loads(done.stdout), time.monotonic() - started


def injected_bugs(folder):
    print("| bug | invariant | runs | found by |\n|---|---|---|---|")
    for bug, entry in tomllib.loads(Path("tests/injected_bugs.toml").read_text()).items():
        lines = Path(entry["scenario"]).read_text().splitlines()
        swarm = Path(folder, "swarm.toml")
        swarm.write_text("\n".join(line for line in lines if "slow_disk" not in line))
        summary, _ = search(folder, swarm, "--set", f"vary.bug={bug}", "--until-failure")
        if early := summary.get("fails_already"):
            cells = [early["violated"], "under 30", f"the baseline {early['baseline'] or 'as written'}"]
        elif summary["findings"]:
            first = summary["findings"][0]
            runs = f"{summary['preparation_runs']} + {first['first_run']}"
            cells = [first["violated"], runs, first["faults"][0]["description"]]
        else:
            cells = ["not found", summary["runs"], ""]
        print("|", " | ".join(map(str, [bug, *cells])), "|")


def ten_hosts(folder):
    print("\n| options | faults tried | wall time |\n|---|---|---|")
    for options in ([], ["--exhaustive"]):
        summary, seconds = search(folder, "xtask/measure/ten-hosts.toml", *options)
        counts = summary["single_faults"]
        print(f"| {' '.join(options) or 'none'} | {counts['tried']} of {counts['points']} | {seconds:.2f} s |")


with tempfile.TemporaryDirectory() as scratch:
    injected_bugs(scratch)
    ten_hosts(scratch)
