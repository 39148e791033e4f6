"""Scores winstorm against a live site. live.sh starts this script with WINSTORM WINSTORM_WINS FOLDER SEED...

For each seed, the script:

1. builds a site, captures on its servers, and lets every client look up every name;
2. collects the files that docs/guide/retire.md asks for, imports them, and runs `winstorm retire`;
3. stops WINS, repeats the lookups, and compares the results with the prediction;
4. starts WINS again, executes the checklist's commands unchanged, and repeats the lookups;
5. executes the commands that undo the checklist, and repeats the lookups.

The script fails if a break was neither predicted nor marked as uncertain, if a lookup that the checklist claims to
preserve changed, or if undoing the checklist did not restore every result.
"""

import json
import os
import shutil
import subprocess
import sys
import tomllib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import laboratory
from laboratory import CLIENTS, NAMES, SERVERS, WINS, wait_until

CAPTURE_FILTER = "udp port 137 or 138 or 53 or 67 or 5353 or 5355 or tcp port 42"
COLUMNS = ["seed", "pairs", "broken", "right", "uncertain", "wrong but uncertain", "false alarms", "missed breaks",
           "checklist steps", "not fixable", "broken after the checklist", "changed after undoing"]
MUST_BE_ZERO = ["missed breaks", "broken after the checklist", "changed after undoing"]


def look_up_all(site):
    """Returns the address that each client finds for each name, by (client, name)."""
    def of(client):
        site[client].run("net cache flush")
        return [((client, name), site[client].look_up(name)) for name in NAMES]

    # A restarted nmbd does not answer until it has claimed its names again, which takes several seconds.
    for name in SERVERS:
        address = site[name].address
        wait_until(f"nmbd on {name}", lambda: f"{address} {name}<20>" in site[name].run(
            f"nmblookup -B {address.rsplit('.', 1)[0]}.255 '{name}#20'", check=False))
    with ThreadPoolExecutor(len(CLIENTS)) as pool:
        return dict(pair for pairs in pool.map(of, CLIENTS) for pair in pairs)


def wait_for_wins(site, winstorm_wins):
    query = f"{winstorm_wins} query --server {WINS} --timeout 200ms --tries 1"
    for name in SERVERS + ["scanner"]:
        wait_until(f"{name} in WINS", lambda: site[name].address in site["dns"].run(f"{query} '{name}#20'", check=False))


def start(site, winstorm_wins, sources):
    """Starts the services and the captures, and returns the capturing processes."""
    captures = []
    for name in ["wins", "dns", "gateway"]:
        only = "udp port 67" if name == "gateway" else CAPTURE_FILTER
        script = f"exec dumpcap -q -i any -f '{only}' -w - > {sources}/{name}.pcapng"
        captures.append(subprocess.Popen(site[name].command(script), stderr=subprocess.DEVNULL))
        wait_until("dumpcap", lambda: (path := sources / f"{name}.pcapng").exists() and path.stat().st_size)
    for computer in sorted(site.values(), key=lambda it: it.is_leased):
        if computer.is_leased:
            computer.renew_lease()
        for unit in computer.units:
            computer.run(f"systemctl start {unit}")
    site["scanner"].run(f"{winstorm_wins} register 'SCANNER#20' --server {WINS} {site['scanner'].address}")
    wait_for_wins(site, winstorm_wins)
    return captures


def collect(site, sources):
    """Copies the configuration of the infrastructure and the clients into one folder per computer."""
    for name in ["wins", "dns", "gateway", *CLIENTS]:
        (sources / name).mkdir()
        for path in [*site[name].files, *["/var/lib/samba/wins.dat"] * (name == "wins")]:
            shutil.copy(site[name].path(path), sources / name)


def predict(winstorm, folder):
    """Returns the output of `winstorm retire`, and the hosts of the imported scenario."""
    def run(*arguments):
        done = subprocess.run([winstorm, *arguments], cwd=folder, capture_output=True, text=True)
        if done.returncode not in (0, 1, 5):
            raise RuntimeError(f"winstorm {arguments[0]} failed:\n{done.stderr}")
        return done.stdout

    run("import", "sources", "--out", "site.toml")
    answer = json.loads(run("retire", "site.toml", "--format", "json"))
    return answer, tomllib.loads((folder / "site.toml").read_text())["host"]


def execute(site, hosts, steps, key):
    """Executes the `commands` or the `undo` commands of checklist steps. Renews the leases instead of waiting."""
    for step in steps:
        for host in step["hosts"] if step[key] else []:
            table = hosts.get(host, {})
            name = "gateway" if "dhcp_server" in table else "dns" if "dns_server" in table else host
            if step["shell"] == "sh" and name in site:
                site[name].run("\n".join(step[key]))
            else:
                print(f"  not executed on {host}: {step['title']}", file=sys.stderr)
        for computer in site.values() if step.get("wait_s") else []:
            if computer.is_leased:
                computer.renew_lease()


def effect(before, after):
    return None if after == before else "not-found" if after is None else "elsewhere"


def score(answer, before, after, fixed, undone):
    """Returns the (client, name) pairs that each column of the table counts."""
    lists = {column: [] for column in COLUMNS}
    for pair in (pair for pair, address in before.items() if address):
        rows = [it for it in answer["pairs"] if (it["host"], it["name"].split("<")[0].lower()) == pair]
        lost = [it for it in rows if it["effect"] in ("not-found", "elsewhere")]
        predicted, live = lost[0]["effect"] if lost else None, effect(before[pair], after[pair])
        is_uncertain = any(it["is_uncertain"] for it in rows)
        is_open = any(not it["is_fixed"] for it in lost)
        is_in = {
            "pairs": True, "broken": live, "right": predicted == live, "uncertain": is_uncertain,
            "wrong but uncertain": predicted != live and is_uncertain,
            "false alarms": predicted and not live and not is_uncertain,
            "missed breaks": live and predicted != live and not is_uncertain,
            "not fixable": is_open, "broken after the checklist": fixed[pair] != before[pair] and not is_open,
            "changed after undoing": undone[pair] != before[pair],
        }
        for column in filter(is_in.get, is_in):
            lists[column].append(pair)
    return lists


def rehearse(winstorm, winstorm_wins, folder, seed):
    """Prints the row of one site, and returns whether the site passed."""
    site, sources = laboratory.generate(seed), folder / "result" / "sources"
    sources.mkdir(parents=True)
    try:
        laboratory.build(site, folder / "computers")
        captures = start(site, winstorm_wins, sources)
        look_up_all(site)
        before = look_up_all(site)
        # nmbd writes wins.dat when it stops.
        site["wins"].run("systemctl stop nmbd; sleep 1")
        for capture in captures:
            capture.terminate()
            capture.wait()
        collect(site, sources)
        after = look_up_all(site)
        site["wins"].run("systemctl start nmbd")
        wait_for_wins(site, winstorm_wins)
        answer, hosts = predict(winstorm, sources.parent)
        steps = answer["fix"]["steps"]
        execute(site, hosts, steps, "commands")
        if site["dns"].run(f"{winstorm_wins} query 'FILES#20' --server {WINS} --tries 1 && echo up", check=False).endswith("up\n"):
            print("  the checklist keeps the WINS server", file=sys.stderr)
        fixed = look_up_all(site)
        execute(site, hosts, reversed(steps), "undo")
        wait_for_wins(site, winstorm_wins)
        undone = look_up_all(site)
    finally:
        laboratory.destroy(site)
        if logs := os.environ.get("LOGS"):
            shutil.copytree(sources.parent, Path(logs) / f"site-{seed}", dirs_exist_ok=True)
    lists = score(answer, before, after, fixed, undone)
    cells = {column: len(pairs) for column, pairs in lists.items()} | {"seed": seed, "checklist steps": len(steps)}
    print("|", " | ".join(str(cells[column]) for column in COLUMNS), "|", flush=True)
    for column in ["wrong but uncertain", "false alarms", *MUST_BE_ZERO]:
        for pair in lists[column]:
            results = ", ".join(str(it[pair]) for it in (before, after, fixed, undone))
            print(f"  {column}: {pair[1]} for {pair[0]} ({site[pair[0]].program}): {results}", file=sys.stderr)
    return not any(lists[column] for column in MUST_BE_ZERO)


def main(winstorm, winstorm_wins, folder, *seeds):
    print("|", " | ".join(COLUMNS), "|\n|" + " --- |" * len(COLUMNS), flush=True)
    passed = [rehearse(winstorm, winstorm_wins, Path(folder) / seed, int(seed)) for seed in seeds]
    return 0 if all(passed) else 1


sys.exit(main(*sys.argv[1:]))
