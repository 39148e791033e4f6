"""Runs the cases of a module, each in its own network, mount and process namespaces.

Usage: run.py MODULE [CASE...]. Started by run.sh, long-pulls.sh and storms.sh.
"""

import importlib
import os
import subprocess
import sys
import tempfile
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import CASES, run

MODULE = importlib.import_module(sys.argv[1])
UNSHARE = "unshare --net --mount --pid --fork --kill-child --mount-proc".split()


def run_isolated(name):
    """Runs one case in this process. The kernel kills everything that the case started when this process exits."""
    run("ip link set lo up")
    # libfaketime names its shared memory after the process ID, which is not unique across namespaces.
    run("mount -t tmpfs none /dev/shm")
    try:
        CASES[name]()
    except Exception:
        traceback.print_exc()
        for log in sorted(Path().glob("*.log")):
            print(f"--- end of {log}", *log.read_text(errors="replace").splitlines()[-10:], sep="\n")
        return 1
    return 0


def run_case(name):
    """Runs one case in a child process, prints its result, and returns whether it passed."""
    start = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="winstorm-faults.") as folder:
        command = [*UNSHARE, sys.executable, "-B", os.path.abspath(__file__), MODULE.__name__, "--isolated", name]
        child = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    passed = child.returncode == 0
    result = f"{'PASS' if passed else 'FAIL'} {name} ({time.monotonic() - start:.0f} s)"
    print(f"{result}\n{child.stdout}", end="", flush=True)
    return passed


def main(names):
    if names[:1] == ["--isolated"]:
        return run_isolated(names[1])
    for name in names:
        if name not in CASES:
            print(f"error: unknown case `{name}`; the cases are:", *CASES, sep="\n  ", file=sys.stderr)
            return 2
    with ThreadPoolExecutor(MODULE.CONCURRENT_CASES) as pool:
        results = list(pool.map(run_case, names or CASES))
    print(f"{sum(results)} of {len(results)} cases passed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[2:]))
