"""Compares `winstorm search` with and without `--run-to-end`, and fails if the findings differ.

Run it with `cargo xtask measure early-end bugs` or `early-end FIRST_SEED COUNT`. WINSTORM names the program.

A generated scenario is the network of a swarm, mostly with one of its injected bugs, under a few of its faults.
It has no expectations, because a goal that is still open keeps a run from ending early.
"""

import json
import os
import random
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

WINSTORM = os.environ["WINSTORM"]
BUGS = tomllib.loads(Path("tests/injected_bugs.toml").read_text())
# The shortest generated run of each swarm, in seconds. A cluster has far more events, and recovers sooner.
SECONDS = {"addresses": 5400, "browsers": 5400, "cluster": 240, "names": 3600}


def inline(value):
    """Returns a value in the syntax of TOML."""
    if isinstance(value, dict):
        return "{ " + ", ".join(f"{json.dumps(key)} = {inline(item)}" for key, item in value.items()) + " }"
    if isinstance(value, list):
        return "[" + ", ".join(map(inline, value)) + "]"
    return json.dumps(value)


def injected_bugs():
    """Yields each bug in its swarm, and in the same network with no faults but those of the search."""
    for bug, entry in BUGS.items():
        swarm = [entry["scenario"], f"--set=vary.bug={bug}"]
        yield f"{bug} in its swarm", swarm
        yield f"{bug} alone", [*swarm, "--set=swarm=", "--set=fault=", "--set=expect="]


def generated(first_seed):
    for seed in range(first_seed, sys.maxsize):
        draw = random.Random(seed)
        bug = draw.choice(list(BUGS))
        path = BUGS[bug]["scenario"]
        if draw.randrange(5) == 0:
            bug = "nothing"
        entries = tomllib.loads(Path(path).read_text())["fault"]
        kinds = [fault for entry in entries for fault in entry.get("each_of", [entry])]
        seconds = SECONDS[Path(path).stem]
        faults = []
        for kind in draw.sample(kinds, draw.randrange(3)):
            timeless = {key: value for key, value in kind.items() if key not in ("every", "between", "until", "family")}
            faults.append(timeless | {"at": f"{draw.randrange(60, seconds // 2)}s"})
        duration = f"{draw.randrange(seconds, seconds * 3 // 2)}s"
        settings = [f"vary.bug={bug}", "swarm=", "expect=", f"fault={inline(faults)}", f"duration={duration}"]
        yield f"seed {seed}: {Path(path).stem}, {bug}", [path, f"--seed={seed}", *(f"--set={one}" for one in settings)]


def search(*arguments):
    with tempfile.TemporaryDirectory() as out:
        command = [WINSTORM, "search", *arguments, "--out", out, "--format", "json"]
        done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode in (0, 1), done.stderr
    return json.loads(done.stdout)


def findings(summary):
    """Returns the number of runs with each finding and each documented failure."""
    found = summary["findings"] + summary["documented"]
    return sorted((one["violated"], one["runs"]) for one in found)


def compare(cases, count):
    """Prints a row for each of the first `count` cases that need a search. Returns whether all agree."""
    print("| case | runs | ended early | failing runs, early / to the end | same findings |\n|---|---|---|---|---|")
    agreements = []
    for title, arguments in cases:
        quick = search(*arguments)
        if quick.get("fails_already"):
            print(f"| {title} | | | | fails without an added fault |")
            continue
        both = [findings(quick), findings(search(*arguments, "--run-to-end"))]
        names = [[name for name, _ in found] for found in both]
        agreements.append(names[0] == names[1])
        failing = " / ".join(str(sum(runs for _, runs in found)) for found in both)
        verdict = "yes" if agreements[-1] else f"**no**: {names}"
        print(f"| {title} | {quick['runs']} | {quick['ended_early']} | {failing} | {verdict} |", flush=True)
        if len(agreements) == count:
            break
    return all(agreements)


match sys.argv[1:]:
    case [first, count]:
        sys.exit(not compare(generated(int(first)), int(count)))
    case ["bugs"]:
        sys.exit(not compare(injected_bugs(), None))
    case _:
        sys.exit(__doc__)
