"""Runs the commands and queries of docs/reference/tables.md, and compares the answers with the output of each run.

    PYTHONPATH=target/tables python3 tests/scripts/tables/read.py target/release/winstorm

Also reads the XML of `run --junit`. Needs duckdb, polars and junitparser, as .ci/run installs them.
"""

import csv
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
PAGE = (ROOT / "docs/reference/tables.md").read_text()
WINSTORM = os.path.abspath(sys.argv[1])
TABLES = re.findall(r"^## (\w+)\.csv$", PAGE, re.M)
KEY = ["scenario", "setting", "seed"]
# The types of the page, in DuckDB and in polars.
TYPES = {
    "text": ("VARCHAR", pl.String),
    "integer": ("BIGINT", pl.Int64),
    "unsigned integer": ("UBIGINT", pl.UInt64),
    "decimal": ("DOUBLE", pl.Float64),
    "boolean": ("BOOLEAN", pl.Boolean),
}


def blocks(language):
    return re.findall(f"```{language}\n(.*?)```", PAGE, re.S)


[COMMANDS] = blocks("sh")
VIEWS, QUERIES = blocks("sql")
READER, SCRIPT = blocks("python")


def database():
    """Returns a connection with the page's views of the tables below the current folder."""
    return duckdb.connect().execute(VIEWS)


def variables_after(script):
    variables = {}
    exec(READER + script, variables)
    return variables


read = variables_after("")["read_table"]


def documented_types(table):
    """Returns the page's type for each column of `table`, in the order of the columns."""
    head, *sections = PAGE.split("\n## ")
    rows = re.findall(r"^\| (`.*?) \| (.*?) \|", head + sections[TABLES.index(table)], re.M)
    return {name: kind for names, kind in rows for name in re.findall(r"`(\w+)`", names)}


def assert_types(types, duck, frame, columns):
    assert frame.columns == duck.columns == list(types), frame.columns
    for name, in_duckdb, in_polars in zip(types, duck.types, frame.dtypes):
        assert name not in columns or (str(in_duckdb), in_polars) == TYPES[types[name]], (name, in_duckdb, in_polars)


def alone(scenario, setting, seed):
    """Returns the JSON output of the run that a row describes."""
    sets = [word for one in setting.split("; ") if one != "none" for word in ("--set", one)]
    command = [WINSTORM, "run", scenario, "--seed", str(seed), "--format", "json", *sets]
    return json.loads(subprocess.run(command, stdout=subprocess.PIPE).stdout)


def both_read_the_types_of_the_page_and_the_same_values():
    assert sorted(os.listdir("out/run/tables")) == sorted(f"{table}.csv" for table in TABLES)
    for table in TABLES:
        frame, duck, types = read(table), database().table(table), documented_types(table)
        assert_types(types, duck, frame, types)
        assert frame.height > 0 and frame.rows() == duck.fetchall(), table
        floats = [name for name, kind in frame.schema.items() if kind.is_float()]
        assert not any(frame[name].is_nan().any() for name in floats), table


def a_join_keeps_runs_without_overrides():
    joined = database().sql("FROM runs SEMI JOIN metrics USING (scenario, combination, setting, seed)")
    assert len(joined) == read("runs").height and "none" in read("runs")["setting"]


def guessed_types_are_right_apart_from_the_cases_on_the_page():
    for table in TABLES:
        types = documented_types(table)
        for path in glob.glob(f"out/*/tables/{table}.csv"):
            frame = pl.read_csv(path)
            if frame.height > 0:
                assert_types(types, duckdb.read_csv(path), frame, set(types) - {"plan", "digest", "seed"})


def stated_types_hold_where_guesses_fail():
    os.chdir(tempfile.mkdtemp(dir="."))
    scenario = str(ROOT / "scenarios/basics/two-hosts.toml")
    title = 'a, "b"'
    for command in [
        ["run", scenario, "--seed", str(2**64 - 1), "--set", f"title='{title}'", "--out", "out/run"],
        # In the first 100 rows, `value` looks like a number in one sweep, and `number` is empty in the other.
        ["sweep", scenario, "--seeds", "1..101", "--vary", "title='1',a", "--out", "out/numbers-first"],
        ["sweep", scenario, "--seeds", "1..101", "--vary", "title=a,5s", "--out", "out/names-first"],
    ]:
        subprocess.run([WINSTORM, *command, "--all-files"], check=True, capture_output=True)

    # One digest in a thousand looks like a number.
    path = Path("out/run/tables/runs.csv")
    [run] = csv.DictReader(path.read_text().splitlines())
    path.write_text(path.read_text().replace(run["digest"], "00345678901234e5"))

    both_read_the_types_of_the_page_and_the_same_values()
    single = read("runs").filter(pl.col("plan").is_null())
    assert single.select("seed", "digest", "setting").rows() == [(2**64 - 1, "00345678901234e5", f"title='{title}'")]
    os.chdir("..")


def duckdb_finds_a_quote_after_its_sample():
    header, row = Path("out/run/tables/runs.csv").read_text().splitlines()
    late = '"a, ""b"".toml"' + row[row.index(",") :]
    Path("late.csv").write_text("\n".join([header, *[row] * 30_000, late, ""]))
    assert duckdb.sql("SELECT scenario FROM 'late.csv'").fetchall()[-1] == ('a, "b".toml',)


def rows_are_what_the_runs_print(runs):
    for run in read("runs").iter_rows(named=True):
        printed = runs[tuple(run[column] for column in KEY)]
        assert all(run[column] == printed[column] for column in ["verdict", "digest", "events"]), run
    seen = 0
    histograms = read("histograms").rows_by_key([*KEY, "metric"], named=True)
    for row in read("metrics").iter_rows(named=True):
        printed = runs[tuple(row[column] for column in KEY)]["metrics"].get(row["metric"])
        seen += printed is not None
        row["unit"] = row["unit"] or "1"
        assert all(row[figure] == value for figure, value in (printed or {"max": 0}).items()), row
        assert row["mean"] is None if row["n"] == 0 else row["min"] <= row["mean"] <= row["max"], row
        if bins := histograms.pop(tuple(row[column] for column in [*KEY, "metric"]), None):
            assert sum(one["count"] for one in bins) == row["n"], row
            assert bins[0]["low"] <= row["min"] < bins[0]["high"], row
            assert bins[-1]["low"] <= row["max"] < bins[-1]["high"], row
    assert seen == sum(len(run["metrics"]) for run in runs.values())
    assert not histograms, histograms


def questions_have_the_right_answers(runs):
    queries = re.findall(r"-- (.*?)\n(.*?);", QUERIES, re.S)
    answers = {title: database().sql(query).fetchall() for title, query in queries}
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

    python = variables_after(SCRIPT)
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
        assert database().sql(QUERIES.split(";")[0]).fetchall() == counted, place
        assert variables_after(SCRIPT)["wide"].height == 12, place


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
    script = 'winstorm() { "$0" "$@"; }\n' + COMMANDS
    subprocess.run(["sh", "-ec", script, WINSTORM], check=True, stdout=subprocess.DEVNULL)
    the_junit_file_has_the_verdicts()
    both_read_the_types_of_the_page_and_the_same_values()
    a_join_keeps_runs_without_overrides()
    guessed_types_are_right_apart_from_the_cases_on_the_page()
    stated_types_hold_where_guesses_fail()
    duckdb_finds_a_quote_after_its_sample()
    printed = {key: alone(*key) for key in read("runs").select(KEY).rows()}
    assert len(printed) == 13
    rows_are_what_the_runs_print(printed)
    questions_have_the_right_answers(printed)
    an_edited_file_is_distinguished_in_a_comparison_and_in_separate_folders()
print(f"DuckDB {duckdb.__version__} and polars {pl.__version__} read {len(TABLES)} tables of {len(printed)} runs")
