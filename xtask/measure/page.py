#!/usr/bin/env python3
"""Measures what --out costs, how large the page is, and how soon Chromium shows it.

    cargo xtask measure page

From the repository's folder, on a quiet machine, with what .ci/run installs. WINSTORM names another program.
"""

import json
import os
import re
import shutil
import statistics
import subprocess
import time
from pathlib import Path

from playwright.sync_api import sync_playwright

WINSTORM = os.environ.get("WINSTORM", "target/release/winstorm")
OUT = Path("out/page-costs").resolve()
ROUNDS = 5
RUNS = [
    "basics/two-hosts.toml",
    "wins/primary-failover.toml",
    "wins/primary-failover.toml --set duration=3d",
    "cluster/quiet-day.toml",
    "browser/idle-day.toml",
    "swarms/cluster.toml --set vary.bug=late-rearm",
]


def seconds(act):
    began = time.perf_counter()
    act()
    return time.perf_counter() - began


def side_by_side(command):
    """Processor seconds that --out adds, when both runs share one core and so have the same luck."""
    core = {min(os.sched_getaffinity(0))}
    options = {"stdout": subprocess.DEVNULL, "preexec_fn": lambda: os.sched_setaffinity(0, core)}
    both = [subprocess.Popen(command + more, **options) for more in ([], ["--out", OUT])]
    plain, written = (sum(os.wait4(process.pid, 0)[2][:2]) for process in both)
    return written - plain


def open_page(browser):
    page = browser.new_page()
    page.goto((OUT / "report.html").as_uri())
    page.wait_for_selector(".row")
    page.evaluate("new Promise((drawn) => requestAnimationFrame(() => setTimeout(drawn)))")
    page.close()


with sync_playwright() as playwright:
    browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())[1]
    print(f"""{os.cpu_count()} cores of {model}, Chromium {browser.version}. Times are in seconds, and medians of {ROUNDS} runs.
*Added* is the processor time that `--out` adds when both runs share one core at the same time.
*Open* is the time from opening a new tab until the message diagram is drawn.

| run | events | without | with --out | added | page, MB | open |
|---|---|---|---|---|---|---|""")
    for run in RUNS:
        command = [WINSTORM, "run", *f"scenarios/{run}".split()]
        def timed(more):
            return seconds(lambda: subprocess.run(command + more, capture_output=True))
        plain, written = map(statistics.median, zip(*[(timed([]), timed(["--out", OUT])) for _ in range(ROUNDS)]))
        opened = statistics.median(seconds(lambda: open_page(browser)) for _ in range(ROUNDS))
        added = statistics.median(side_by_side(command) for _ in range(ROUNDS))
        events = json.loads((OUT / "summary.json").read_text())["events"]
        figures = [plain, written, added, (OUT / "report.html").stat().st_size / 1e6, opened]
        print(f"| `{run}` | {events:,} |", " | ".join(f"{figure:.2f}" for figure in figures), "|", flush=True)
