#!/usr/bin/env python3
"""Prints README.md: what --out costs, how large the page is, and how soon Chromium shows it.

    cargo build --release && PYTHONPATH=target/playwright results/page/costs.py > results/page/README.md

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
    "swarms/cluster.toml --set vary.planted=late-rearm",
]


def seconds(act):
    began = time.perf_counter()
    act()
    return time.perf_counter() - began


def open_page(browser):
    page = browser.new_page()
    page.goto((OUT / "report.html").as_uri())
    page.wait_for_selector(".row")
    page.evaluate("new Promise((drawn) => requestAnimationFrame(() => setTimeout(drawn)))")
    page.close()


with sync_playwright() as playwright:
    browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())[1]
    print(f"""# What the page costs

Written by `results/page/costs.py` on {os.cpu_count()} cores of {model}, with a release build and Chromium
{browser.version}. Seconds, each the median of {ROUNDS} taken in turns. *Allowed*: 10 % and half a second more than
without `--out`. *Open*: from a new tab until the message diagram is drawn.

| run | events | without | with --out | allowed | page, MB | open |
|---|---|---|---|---|---|---|""")
    for run in RUNS:
        command = [WINSTORM, "run", *f"scenarios/{run}".split()]
        timed = lambda more: seconds(lambda: subprocess.run(command + more, capture_output=True))
        plain, written = map(statistics.median, zip(*[(timed([]), timed(["--out", OUT])) for _ in range(ROUNDS)]))
        opened = statistics.median(seconds(lambda: open_page(browser)) for _ in range(ROUNDS))
        events = json.loads((OUT / "summary.json").read_text())["events"]
        figures = [plain, written, plain * 1.1 + 0.5, (OUT / "report.html").stat().st_size / 1e6, opened]
        print(f"| `{run}` | {events:,} |", " | ".join(f"{figure:.2f}" for figure in figures), "|", flush=True)
