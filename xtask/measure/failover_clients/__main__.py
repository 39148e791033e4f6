"""The blind check of results/comparisons/failover-clients: the outages that winstorm predicts, against real SQL clients.

Usage: cargo xtask measure failover-clients SEED [TRIAL..]

Draws 60 trials from SEED, writes all predictions to a file, and only then runs the real clients. That takes
up to 30 minutes, mostly of waiting. Naming trials, such as jtds-3, repeats only those. The script fails if
fewer than 90 % of the predictions are right.

Needs root, and Debian 12 with iproute2, dnsmasq, tcpdump, libltdl7, a JDK, npm and micromamba.
"""

import argparse
import csv
import ctypes
import math
import os
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from pathlib import Path

import clients
import lab
from predict import predict
from trials import draw

TARGET = 0.9
# The seconds after a failure for which a client may stay out. Linux retransmits for about 15 minutes.
LIMIT = 1200
# The seconds between the starts of two trials, which gives each client the processor time to load.
STAGGER = 3


def main():
    parser = argparse.ArgumentParser(prog="cargo xtask measure failover-clients")
    parser.add_argument("--folder", type=Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("seed", type=int)
    parser.add_argument("trials", nargs="*", help="the names of the trials to run; default: all")
    arguments = parser.parse_args()
    trials = select(draw(arguments.seed), arguments.trials)
    check_machine()
    installed = arguments.folder / "clients"
    clients.install(installed)

    # A repetition of some trials must not replace the record of the whole round.
    folder = arguments.folder / f"seed-{arguments.seed}{'-selected' if arguments.trials else ''}"
    for trial in trials:
        (folder / trial.name).mkdir(parents=True, exist_ok=True)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        predictions = list(pool.map(lambda trial: predict(trial, LIMIT, folder / trial.name), trials))
    rows = [describe(trial, prediction) for trial, prediction in zip(trials, predictions)]
    write_csv(folder / "predictions.csv", rows)
    print(f"The predictions are in {folder}/predictions.csv. Starting the real clients.", file=sys.stderr)

    measurements = measure_all(trials, predictions, installed, folder)
    for row, prediction, measurement in zip(rows, predictions, measurements):
        if measurement is None:
            row.update(measured="not measured", median_agrees=False, any_seed_agrees=False, lag=None)
            continue
        measured = measurement.outcome
        row["measured"] = measured
        row["median_agrees"] = prediction.median.agrees_with(measured)
        row["any_seed_agrees"] = any(outcome.agrees_with(measured) for outcome in prediction.outcomes)
        row["lag"] = measurement.lag
    write_csv(folder / "trials.csv", rows)
    print_report(rows)
    print(f"\nThe table, scenarios, logs and captures are in {folder}.")
    sys.exit(0 if sum(row["median_agrees"] for row in rows) >= TARGET * len(rows) else 1)


def select(trials, names):
    unknown = set(names) - {trial.name for trial in trials}
    if unknown:
        sys.exit(f"error: there is no trial {min(unknown)}; names look like {trials[0].name}")
    return [trial for trial in trials if not names or trial.name in names]


def check_machine():
    if os.geteuid() != 0:
        sys.exit("error: network namespaces need root")
    programs = ["ip", "sysctl", "dnsmasq", "tcpdump", "javac", "npm", "micromamba"]
    missing = [program for program in programs if not shutil.which(program)]
    try:
        # Without this library, every call of mssql-python fails, which would look like an endless outage.
        ctypes.CDLL("libltdl.so.7")
    except OSError:
        missing.append("libltdl7")
    if missing:
        sys.exit(f"error: install {', '.join(missing)}")


def measure_all(trials, predictions, installed, folder):
    """Runs all trials at the same time, and returns their measurements, or None for those that broke."""

    def measure(trial, prediction):
        try:
            measurement = lab.measure(trial, prediction.schedule, LIMIT, installed, folder / trial.name)
        except subprocess.CalledProcessError:
            print(f"{trial.name}: not measured, because the lab failed", file=sys.stderr)
            return None
        print(f"{trial.name}: predicted {prediction.median}, measured {measurement.outcome}", file=sys.stderr)
        return measurement

    with ThreadPoolExecutor(len(trials)) as pool:
        running = []
        for trial, prediction in zip(trials, predictions):
            running.append(pool.submit(measure, trial, prediction))
            time.sleep(STAGGER)
    return [future.result() for future in running]


def describe(trial, prediction):
    """Returns the columns of a trial that are known before it runs."""
    return asdict(trial) | {
        "address_comes": prediction.schedule.address_comes,
        "downtime": prediction.schedule.server_starts,
        "predicted": prediction.median,
        "shortest_of_seeds": prediction.outcomes[0],
        "longest_of_seeds": prediction.outcomes[-1],
    }


def write_csv(path, rows):
    with open(path, "w", newline="") as file:
        writer = csv.DictWriter(file, rows[0], lineterminator="\n")
        writer.writeheader()
        writer.writerows(rows)


def print_report(rows):
    right = sum(row["median_agrees"] for row in rows)
    by_any_seed = sum(row["any_seed_agrees"] for row in rows)
    measured = [row for row in rows if row["lag"] is not None]
    timed = [row for row in measured if row["measured"].outage is not None]
    print(f"{right} of {len(rows)} predictions are right; the target is {math.ceil(TARGET * len(rows))}.")
    print(f"Some seed is right for {by_any_seed}.")
    print(f"{len(timed)} outages ended, and {sum(row['median_agrees'] for row in timed)} of those are right.")
    if measured:
        print(f"No step of a real failover was more than {max(row['lag'] for row in measured)} s late.")
    print()
    print("| trial | failure | layout | downtime | predicted | measured | right |")
    print("|---|---|---|---:|---:|---:|---|")
    for row in rows:
        verdict = "yes" if row["median_agrees"] else "**no**"
        if row["any_seed_agrees"] and not row["median_agrees"]:
            verdict += ", but with some seed"
        cells = [row["name"], row["failure"], row["layout"], f"{row['downtime']:.1f}"]
        print("|", " | ".join([*cells, str(row["predicted"]), str(row["measured"]), verdict]), "|")


if __name__ == "__main__":
    main()
