#!/usr/bin/env python3
"""Large runs and sweeps of two builds, in turn: `measure.py OLD NEW [PART..]` prints the tables of README.md.

OLD is the release build of commit 10163cb, NEW one made by `cargo build --profile dist`: both have link-time
optimisation. The parts are hundred, beside, million, overload, sweep and together; all but overload if none is named.
"""

import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
OLD, NEW = (str(Path(it).resolve()) for it in sys.argv[1:3])
WORK = tempfile.TemporaryDirectory()
MILLION = ROOT / "scenarios/storms/million.toml"
MAIN_JOB = "scenarios/wins/primary-failover.toml"
T = M = None
PAIRS = 3
ROUNDS, SEEDS = 5, 40


def storm(clients, more="", of_server=lambda region: ""):
    """million.toml with fewer clients. Without `more` it has default servers, and the old build knows its words."""
    text = MILLION.read_text()
    text = text[: text.index("# A thousandth")] + text[text.index("[subnet]") : text.index("[vary.servers]")]
    lines = []
    for line in text.replace("125000", str(clients // 8)).splitlines():
        if more or not line.startswith(("cpu =", "disk =")):
            lines.append(line)
        if line.startswith("[host.wins-"):
            lines.append(of_server(int(line[-2])))
        if line.startswith('[host."pc'):
            lines.append(more)
    path = Path(WORK.name) / f"{clients}-{len(more)}.toml"
    path.write_text("\n".join(lines))
    return path


def cost(*command):
    """Seconds of processor and of wall time, MB at the peak, and what was printed."""
    begun = time.monotonic()
    child = subprocess.Popen(list(map(str, command)), stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    printed = child.stdout.read()
    _, status, used = os.wait4(child.pid, 0)
    assert os.waitstatus_to_exitcode(status) in (0, 1, 5), command
    return used.ru_utime + used.ru_stime, time.monotonic() - begun, used.ru_maxrss / 1024, printed


def medians(rounds):
    return [statistics.median(it[n] for it in rounds) for n in range(3)]


def row(what, figures, digest=""):
    cpu, wall, mb = figures[:3]
    ratios = f"{cpu / T:.2f} | {wall / T:.2f} | {mb / M:.3f}" if T else "| |"
    print(f"| {what} | {cpu:.1f} | {wall:.1f} | {mb:.0f} | {ratios} | {digest} |", flush=True)


def run(what, path, threads):
    figures = cost(NEW, "run", path, "--threads", threads, "--format", "json")
    row(what, figures, json.loads(figures[3])["digest"])


def hundred():
    global T, M
    path = storm(100_000)
    pairs = [(cost(OLD, "run", path), cost(NEW, "run", path, "--threads", 1)) for _ in range(PAIRS)]
    old, new = (medians(side) for side in zip(*pairs))
    T, _, M = old
    print("| run | processor, s | wall, s | MB | processor / T | wall / T | memory / M | digest |\n" + "|---" * 8 + "|")
    row("100,000 clients, 10163cb: T and M", old)
    row("100,000 clients, one thread", new)
    run("100,000 clients, two threads", path, 2)


def beside():
    def scope(region):
        first = f"10.{4 * (region - 1)}"
        return f'dhcp_server.scopes = [{{ subnet = "region-{region}", range = "{first}.1.0..{first}.99.255" }}]'

    run("100,000 with DHCP, one thread", storm(100_000, "dhcp = true", scope), 1)
    run("100,000 with DHCP and browsers, one thread", storm(100_000, 'dhcp = true\nbrowser = true\nprofile = "w2k"', scope), 1)


def million():
    run("1,000,000 clients, two threads", MILLION, 2)
    run("1,000,000 clients, one thread", MILLION, 1)


def overload():
    figures = cost(NEW, "run", MILLION, "--set", "vary.servers=of-1996")
    row("1,000,000 clients, default servers", figures)
    print(f"\n```\n{figures[3]}```")


def old_main_job():
    """Each build runs the file of its own commit: the same story, with one expectation more in the new one."""
    path = Path(WORK.name) / "old.toml"
    path.write_bytes(subprocess.check_output(["git", "-C", ROOT, "show", f"10163cb:{MAIN_JOB}"]))
    return path


def together():
    """Both builds at once on one core: whatever the machine does, it does to both."""

    def processor_time(side):
        with tempfile.TemporaryDirectory() as out:
            return cost("taskset", "-c", 0, side[0], "sweep", side[1], "--seeds", f"1..{SEEDS}", "--jobs", 1, "--out", out)[0]

    print(f"\n| the main job, {SEEDS} seeds at once on one core | 10163cb, s | new, s | ratio |\n|---|---|---|---|")
    for nth in range(PAIRS):
        with ThreadPoolExecutor() as pool:
            old, new = pool.map(processor_time, [(OLD, old_main_job()), (NEW, ROOT / MAIN_JOB)])
        print(f"| round {nth + 1} | {old:.1f} | {new:.1f} | {old / new:.2f} |", flush=True)


def sweep():
    sides = [(OLD, old_main_job(), 1), (NEW, ROOT / MAIN_JOB, 1), (NEW, ROOT / MAIN_JOB, 2)]

    def rate(program, path, jobs):
        with tempfile.TemporaryDirectory() as out:
            return SEEDS / cost(program, "sweep", path, "--seeds", f"1..{SEEDS}", "--jobs", jobs, "--out", out)[1]

    def side_by_side():
        """What the machine gives two programs that share nothing."""
        with ThreadPoolExecutor() as pool:
            return sum(pool.map(lambda _: rate(*sides[1]), range(2)))

    rounds = [[*(rate(*side) for side in sides), side_by_side()] for _ in range(ROUNDS)]
    print(f"\n| the main job, {SEEDS} seeds | seeds a second | median ratio | least and most |\n|---|---|---|---|")
    for place, (what, of) in enumerate([("10163cb, one job", 0), ("one job, to 10163cb", 0), ("two jobs, to one", 1), ("two programs, to one", 1)]):
        rates, ratios = [it[place] for it in rounds], [it[place] / it[of] for it in rounds]
        print(f"| {what} | {statistics.median(rates):.2f} | {statistics.median(ratios):.2f} | {min(ratios):.2f} to {max(ratios):.2f} |")


parts = sys.argv[3:] or ["hundred", "beside", "million", "sweep", "together"]
if {"hundred", "million"} & set(parts):
    hundred()
for part in (beside, million, overload, sweep, together):
    if part.__name__ in parts:
        part()
