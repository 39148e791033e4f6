"""Runs the commands and queries of docs/tables.md, and compares the answers with the output of each run.

    PYTHONPATH=target/tables python3 tests/scripts/tables/read.py target/release/winstorm

Also reads the XML of `run --junit`. Needs duckdb, polars and junitparser, as .ci/run installs them.
"""

import glob
import json
import math
import os
import re
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

import duckdb
import junitparser
import polars as pl

ROOT = Path(__file__).resolve().parents[3]
PAGE = (ROOT / "docs/tables.md").read_text()
WINSTORM = os.path.abspath(sys.argv[1])
TABLES = re.findall(r"^## (\w+)\.parquet$", PAGE, re.M)
KEY = ["scenario", "setting", "seed"]


def block(language):
    return re.search(f"```{language}\n(.*?)```", PAGE, re.S)[1]


def read(table):
    return pl.read_parquet(f"out/*/{table}.parquet")


def columns_named(text):
    return [name for cell in re.findall(r"^\| (`.*?) \|", text, re.M) for name in re.findall(r"`(\w+)`", cell)]


def alone(scenario, setting, seed):
    """Returns the JSON output of the run that a row describes."""
    sets = [word for one in setting.split("; ") if one for word in ("--set", one)]
    command = [WINSTORM, "run", scenario, "--seed", str(seed), "--format", "json", *sets]
    return json.loads(subprocess.run(command, stdout=subprocess.PIPE).stdout)


def both_read_the_columns_of_the_page_and_the_same_values():
    assert sorted(glob.glob("*.parquet", root_dir="out/run")) == sorted(f"{table}.parquet" for table in TABLES)
    head, *sections = PAGE.split("\n## ")
    for table, section in zip(TABLES, sections):
        frame, duck = read(table), duckdb.sql(f"FROM 'out/*/{table}.parquet'")
        assert frame.columns == duck.columns == columns_named(head) + columns_named(section), table
        assert frame.height > 0 and frame.rows() == duck.fetchall(), table
        assert [name for name, kind in frame.schema.items() if kind.is_unsigned_integer()] == ["seed"], table
        floats = [name for name, kind in frame.schema.items() if kind.is_float()]
        assert not any(frame[name].is_nan().any() for name in floats), table


def rows_are_what_the_runs_print(runs):
    for run in read("runs").iter_rows(named=True):
        printed = runs[tuple(run[column] for column in KEY)]
        assert all(run[column] == printed[column] for column in ["verdict", "digest", "events"]), run
    seen = 0
    for row in read("metrics").iter_rows(named=True):
        printed = runs[tuple(row[column] for column in KEY)]["metrics"].get(row["metric"])
        seen += printed is not None
        assert all(row[figure] == value for figure, value in (printed or {"max": 0}).items()), row
        assert row["min"] <= row["mean"] <= row["max"], row
        if bins := row["histogram"]:
            assert sum(one["count"] for one in bins) == row["n"], row
            assert bins[0]["low"] <= row["min"] < bins[0]["high"], row
            assert bins[-1]["low"] <= row["max"] < bins[-1]["high"], row
    assert seen == sum(len(run["metrics"]) for run in runs.values())


def questions_have_the_right_answers(runs):
    queries = re.findall(r"-- (.*?)\n(.*?);", block("sql"), re.S)
    answers = {title: duckdb.sql(query).fetchall() for title, query in queries}
    delays = ["500ms", "10s", "2s"]
    swept = {delay: [run for key, run in sorted(runs.items()) if key[1].endswith(f"={delay}")] for delay in delays}

    failed = {delay: sum(run["verdict"] == "fail" for run in swept[delay]) for delay in delays}
    assert len(set(failed.values())) > 1, failed
    by_value = [answer[1:] for answer in answers.pop("Failures for each varied value")]
    assert by_value == [(d, failed[d], 4) for d in ["500ms", "2s", "10s"]]

    failures = [
        (setting, seed, one["detail"])
        for (_, setting, seed), run in runs.items()
        for one in run["expectations"]
        if one["verdict"] == "fail"
    ]
    assert sorted((a[0], a[2], a[4]) for a in answers.pop("The expectations that failed, and their runs")) == sorted(failures)

    more = [run["events"] - first["events"] for delay in delays for run, first in zip(swept[delay], swept["500ms"])]
    assert min(more) < 0, "a negative difference is needed to detect unsigned wraparound"
    additional = answers.pop("Additional events, compared with the first setting on the same seed")
    assert [answer[2] for answer in additional] == more

    python = {}
    exec(block("python"), python)
    medians = answers.pop("The histogram bin that contains the median over all runs")
    assert sorted(medians) == sorted(python["medians"].rows())
    assert python["wide"].height == len(runs)
    means = answers.pop("The mean and standard deviation of each metric over all runs")
    means = {name: rest for name, *rest in means}
    compared = 0
    for name, low, high in medians:
        # If no run has more than two values, the minimums and maximums are all the values.
        figures = [run["metrics"][name] for run in runs.values() if name in run["metrics"]]
        if all(one["n"] <= 2 for one in figures):
            values = [value for one in figures for value in [one["min"], one["max"]][: one["n"]]]
            assert low <= statistics.median_low(values) < high, name
            right = statistics.mean(values), statistics.pstdev(values)
            assert all(math.isclose(a, b, abs_tol=1e-6) for a, b in zip(means[name], right)), name
            compared += len(set(values)) > 2
    assert compared >= 2, compared

    middle = answers.pop("The median of all seeds over time")
    assert len(middle) == 241 * len({row[:4] for row in middle}) and len({row[5] for row in middle}) > 1
    assert not answers, f"nothing checks {list(answers)}"


def an_edited_file_is_distinguished_in_a_comparison_and_in_separate_folders():
    text = (ROOT / "scenarios/basics/two-hosts.toml").read_text()
    os.makedirs("edited/swept")
    os.chdir("edited")
    for name, duration in [("before", "11min"), ("after", "12min")]:
        Path("net.toml").write_text(re.sub(r"(?m)^duration *=.*", f'duration = "{duration}"', text, count=1))
        sweep = ["sweep", "net.toml", "--seeds", "1..3", "--vary", "title=a,b", "--out", f"swept/out/{name}"]
        subprocess.run([WINSTORM, *sweep, "--all-files"], check=True, capture_output=True)
    chart = ["compare", "swept/out/before", "swept/out/after", "--out", "compared/out/both"]
    subprocess.run([WINSTORM, *chart, "--all-files"], check=True, capture_output=True)
    varied = [("title", "a", 0, 6), ("title", "b", 0, 6)]
    folders = [("folder", "after", 0, 6), ("folder", "before", 0, 6)]
    for place, counted in [("swept", varied), ("../compared", folders + varied)]:
        os.chdir(place)
        assert read("runs").select("plan", "duration").n_unique() == read("runs")["plan"].n_unique() > 1
        assert duckdb.sql(block("sql").split(";")[0]).fetchall() == counted, place
        python = {}
        exec(block("python"), python)
        assert python["wide"].height == 12, place


def the_junit_file_has_the_verdicts():
    Path("broken.toml").write_text("title =")
    for template in ["storm", "failover"]:
        subprocess.run([WINSTORM, "new", template], check=True, capture_output=True)
    odd = r'expect.1={ always = "<a> & ]]> \u001b", lookup_success.at_least = "1%", until = "1s" }'
    run = [WINSTORM, "run", "--junit", "junit.xml"]
    for files, code, results in [
        (["broken.toml", "storm.toml", "failover.toml", "--deny-warnings"], 2, [["Error"], ["Failure"], []]),
        (["failover.toml", "--set", odd], 5, [["Skipped"]]),
    ]:
        assert subprocess.run(run + files, capture_output=True).returncode == code
        suites = junitparser.JUnitXml.fromfile("junit.xml")
        assert [[type(result).__name__ for case in suite for result in case.result] for suite in suites] == results


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    os.symlink(ROOT / "scenarios", "scenarios")
    script = 'winstorm() { "$0" "$@"; }\n' + block("sh")
    subprocess.run(["sh", "-ec", script, WINSTORM], check=True, stdout=subprocess.DEVNULL)
    the_junit_file_has_the_verdicts()
    both_read_the_columns_of_the_page_and_the_same_values()
    printed = {key: alone(*key) for key in read("runs").select(KEY).rows()}
    assert len(printed) == 13
    rows_are_what_the_runs_print(printed)
    questions_have_the_right_answers(printed)
    an_edited_file_is_distinguished_in_a_comparison_and_in_separate_folders()
print(f"DuckDB {duckdb.__version__} and polars {pl.__version__} read {len(TABLES)} tables of {len(printed)} runs")
