"""The checks for import.sh: `import.py FOLDER WHAT` compares, or prints what a scenario must expect."""

import json
import sys
from collections import defaultdict
from pathlib import Path

WORK = Path(sys.argv[1])
SERVERS = {"10.97.0.2": "dca", "10.97.0.3": "dcb"}
# The script itself asks from here.
ROUTER = "10.97.0.1"
# Every machine of an imported network of this size is up and looks up names by then, and no plan has begun.
SETTLED = 'from = "2h 50min"\nuntil = "2h 55min"'


def read(name):
    return json.loads((WORK / f"{name}.json").read_text())


def outcomes(name):
    """Whether each (host, address, name) was ever found: a busy machine may miss an answer, and invents none."""
    found = defaultdict(bool)
    for line in (WORK / f"{name}.txt").read_text().splitlines():
        *question, answer = line.split()
        found[tuple(question)] |= answer == "yes"
    assert set(found.values()) == {True, False}, found
    return found


def expect(mode, title, condition, more="", **keys):
    table = ", ".join(f"{key} = {json.dumps(value)}" for key, value in keys.items())
    print(f'\n[[expect]]\n{mode} = "{title}"\n{SETTLED}\n{condition} = {{ {table} }}\n{more}')


def records():
    for server in SERVERS.values():
        live = [it for it in read(server)["records"] if it["state"] == "active"]
        assert len(live) > 1000, len(live)
        expect("always", f"{server} has no others", "record_count", server=server, state="active", at_most=len(live))
        for record in live:
            name = record["name"].replace("<", "#").rstrip(">")
            keys = {"server": server, "name": name, "static": record["static"]}
            # A normal group has no members, and any group belongs to the server that was told last.
            if record["kind"] != "group":
                keys["addresses"] = [it["address"] for it in record["addresses"]]
            if "group" not in record["kind"]:
                keys["owner"] = SERVERS[record["owner"]]
            # Samba calls its names multihomed even with one address, which no client can tell from unique.
            if record["kind"] != "multihomed":
                keys["kind"] = record["kind"].replace(" ", "-")
            expect("reach", f"{server} has {name}", "server_knows", **keys)


def lookups():
    for (host, _, name), found in outcomes("with-wins").items():
        title = f"{host} finds {name}"
        expect("always" if found else "never", title, "hosts_resolve", "lookups_min = 1", hosts=host, name=f"{name}#20")


def dependents():
    without = outcomes("without-wins")
    lost = {(it[1], f"{it[2]}<20>") for it, found in outcomes("with-wins").items() if found and not without[it]}
    clients = [it for it in read("audit")["clients"] if it["address"] != ROUTER]
    named = {(it["address"], asked["name"]) for it in clients for asked in it["questions"] if asked["depends"]}
    assert lost and named == lost, (named, lost)
    assert {it["address"] for it in clients if it["standing"] == "depends"} == {address for address, _ in lost}


def inherited():
    before, after = read("before")["records"], read("after")["records"]
    assert len(before) > 1000 and any(it["state"] == "tombstone" for it in before)
    changed = [it for it in before if it not in after]
    assert not changed, changed[:5]


def unnoticed():
    assert outcomes("with-ours") == outcomes("with-wins")


{it.__name__: it for it in (records, lookups, dependents, inherited, unnoticed)}[sys.argv[2]]()
