"""Measures the processor time that `winstorm view` needs for a click, or for the tables after it.

`cargo xtask bench` runs it as: click.py WINSTORM click|tables SCENARIO [MINUTE].
The scenario is a generated site.
"""

import json
import os
import re
import subprocess
import sys
import urllib.request
from pathlib import Path

HOST = "dc-1"
# The fault is added at this minute by default.
# The cost of tables depends on the distance to a snapshot, so it is averaged.
CLICK_MINUTE = 300
TABLE_MINUTES = (300, 303, 311, 319, 327, 335)


def processor_seconds(process):
    fields = Path(f"/proc/{process.pid}/stat").read_text().split()
    user_ticks, system_ticks = int(fields[13]), int(fields[14])
    return (user_ticks + system_ticks) / os.sysconf("SC_CLK_TCK")


def measure(view, question, scenario, click_minute):
    for line in view.stdout:
        if url := re.search(r"(?P<origin>http://[^/]+)/\w+/", line):
            break
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def seconds_for(kind, parameters):
        body = json.dumps({kind: parameters}).encode()
        before = processor_seconds(view)
        with opener.open(urllib.request.Request(url[0] + "api", body, {"Origin": url["origin"]})) as response:
            last_message = json.loads(response.read().splitlines()[-1])
        assert "error" not in last_message, last_message
        return processor_seconds(view) - before

    opened = {"name": scenario.name, "is_example": False, "text": scenario.read_text(), "generation": 0}
    fault = f"\n[[fault]]\nat = '{click_minute}min'\nlasts = '10min'\npower_cut = '{HOST}'\n"
    clicked = opened | {"text": opened["text"] + fault}
    seconds_for("run", {"source": opened})
    click = seconds_for("run", {"source": clicked, "previous": opened})
    if question == "click":
        return click
    total = 0
    for minute in TABLE_MINUTES:
        total += seconds_for("tables", {"source": clicked, "host": HOST, "at": minute * 60_000_000, "filter": ""})
    return total / len(TABLE_MINUTES)


def main(winstorm, question, scenario, click_minute=CLICK_MINUTE):
    command = [winstorm, "view", scenario, "--no-open"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as view:
        try:
            print(json.dumps({"seconds": measure(view, question, Path(scenario), click_minute)}))
        finally:
            view.kill()


main(*sys.argv[1:])
