#!/usr/bin/env python3
"""Prints the table of README.md: every mistake of tests/planted.toml is looked for, shrunk and explained.

    cargo build --release && results/planted/table.py > results/planted/README.md

Arguments name single mistakes. WINSTORM names another program, CONTROL another number of seeds without a
mistake. The shrunk scenarios stay in out/planted. Needs Python 3.11.
"""

import csv
import json
import os
import re
import subprocess
import sys
import tempfile
import time
import tomllib
from pathlib import Path

WINSTORM = os.environ.get("WINSTORM", "target/release/winstorm")
SEEDS_MAX = 1000
CONTROL = int(os.environ.get("CONTROL", SEEDS_MAX))
BUDGET = "60s"
SIZE_MAX = {"faults": 3, "hosts": 6, "lines": 25}
OUT = Path("out/planted")
COLUMNS = ["mistake", "in", "rule", "seeds", *SIZE_MAX, "seconds", "named"]


def winstorm(*words):
    """What the program prints. That a run fails or is not judged is no error here."""
    done = subprocess.run([WINSTORM, *map(str, words)], capture_output=True, text=True)
    if done.returncode not in (0, 1, 5):
        sys.exit(f"{done.args}:\n{done.stderr}")
    return done.stdout


def failing_seeds(scenario, planted, seeds, *more):
    with tempfile.TemporaryDirectory() as out:
        setting = f"vary.planted={planted}"
        winstorm("sweep", scenario, "--set", setting, "--seeds", f"1..{seeds}", "--out", out, *more)
        with open(f"{out}/runs.csv") as runs:
            return sorted(int(run["seed"]) for run in csv.DictReader(runs) if run["verdict"] == "fail")


def explained(run, entry):
    """Whether `why` says what is expected, as tests/suite/injected_bugs.rs judges it."""
    why = json.loads(winstorm("why", *run, "--format", "json"))
    text = " ".join(f"{line['who']} {line['says']}" for line in why["brief"][:3]).lower()
    has = {
        "host": re.search(rf"(?<![\w\\-]){re.escape(entry['host'].lower())}(?![\w<-])", text),
        "object": entry["object"].lower() in text,
        "step": any(stem.lower() in text for stem in entry["step"]),
    }
    missing = ", ".join(part for part in has if not has[part])
    return {"named": f"no: {missing}" if missing else "yes"}


def shrunk(run, file):
    """The size of the smaller scenario, if there is one and it fails without a seed."""
    file.unlink(missing_ok=True)
    began = time.monotonic()
    winstorm("shrink", *run, "--budget", BUDGET, "--out", file)
    seconds = f"{time.monotonic() - began:.1f}"
    result = json.loads(winstorm("run", file, "--format", "json")) if file.exists() else {}
    if result.get("verdict") != "fail":
        return {"seconds": seconds}
    counts = {word: int(n) for n, word in re.findall(r"(\d+) (host|fault)s?\b", winstorm("check", file))}
    lines = len(file.read_text().splitlines())
    return {"faults": counts.get("fault", 0), "hosts": counts["host"], "lines": lines, "seconds": seconds}


def measured(name, entry):
    row = {"mistake": name, "in": entry["protocol"], "rule": entry["rule"]}
    found = failing_seeds(entry["scenario"], name, SEEDS_MAX, "--until-failure")
    if not found:
        return row
    run = [entry["scenario"], "--seed", entry["seed"], "--set", f"vary.planted={name}"]
    return row | {"seeds": found[0]} | explained(run, entry) | shrunk(run, OUT / f"{name}.toml")


def print_head():
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    commit = subprocess.check_output(["git", "rev-parse", "--short", "HEAD"], text=True).strip()
    print(f"""# Planted mistakes: found, shrunk, named

Written by `results/planted/table.py` at commit {commit}, on {os.cpu_count()} cores of {model and model[1]}.

The mistakes are those of [docs/planted.md](../../docs/planted.md). *Seeds*: of its swarm, until the first that
fails. *Faults*, *hosts* and *lines* (with comments and empty ones): what `shrink --budget {BUDGET}` leaves, after so
many *seconds*. *Named*: whether the host, object and step of the catalogue stand in the first three lines of `why`.

The catalogue was written before `why` was tried on it, and is unchanged. At that first try `why` named 12 of 23. Its
words and its weights were then improved with the misses in view, so expect less of new mistakes than the table shows.
In a second blind trial, on the `harm` of 20 scenarios of `scenarios/kb`, it named 3 (7 by a lenient count), and was
improved again. Most of those are things that a machine leaves undone, and for these `why` has no line.
""")
    print("|", " | ".join(COLUMNS), "|\n" + "|---" * len(COLUMNS) + "|")


def main():
    os.chdir(Path(__file__).resolve().parents[2])
    catalogue = tomllib.loads(Path("tests/planted.toml").read_text())
    names, rows = sys.argv[1:] or list(catalogue), []
    print_head()
    for name in names:
        rows.append(measured(name, catalogue[name]))
        print("|", " | ".join(str(rows[-1].get(column, "-")) for column in COLUMNS), "|", flush=True)
    found = sum("seeds" in row for row in rows)
    small = sum(all(key in row and row[key] <= most for key, most in SIZE_MAX.items()) for row in rows)
    named = sum(row.get("named") == "yes" for row in rows)
    size = ", ".join(f"{most} {key}" for key, most in SIZE_MAX.items())
    print(f"\nOf {len(rows)}: {found} found, {small} shrunk to at most {size}, {named} named.")
    print("\nWith nothing planted:\n")
    for scenario in sorted({catalogue[name]["scenario"] for name in names}):
        print(f"- `{scenario}`: {len(failing_seeds(scenario, 'nothing', CONTROL))} of {CONTROL} seeds fail")


if __name__ == "__main__":
    main()
