"""Predicts a trial by running winstorm on a scenario, and takes the cluster's schedule from that run.

Nothing here knows how a client or TCP behaves.
"""

import json
import math
import os
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path

from trials import EAST_ADDRESS, Outcome, Schedule

OUTAGE = "connections.app.outage"
SEEDS = range(1, 10)
# By this second of the run, the group is online and its secondary replica is synchronized.
CLIENT_STARTS = 140
# Most outages end within this many seconds, and a short run is much cheaper than one to the limit.
SHORT_RUN = 150


@dataclass
class Prediction:
    schedule: Schedule
    # One outcome for each seed, from the shortest outage to the longest.
    outcomes: list[Outcome]

    @property
    def median(self):
        return self.outcomes[len(self.outcomes) // 2]


def predict(trial, limit, folder):
    """Writes the scenario of `trial` to `folder`, and runs it for up to `limit` seconds after the failure."""
    failure_at = CLIENT_STARTS + trial.warm_up
    file = folder / "scenario.toml"
    file.write_text(scenario(trial, failure_at, failure_at + limit))
    outcomes = [predict_seed(trial, file, seed, limit) for seed in SEEDS]
    outcomes.sort(key=lambda outcome: math.inf if outcome.outage is None else outcome.outage)
    return Prediction(read_schedule(trial, file, failure_at), outcomes)


def predict_seed(trial, file, seed, limit):
    def metrics_after(seconds):
        until = CLIENT_STARTS + trial.warm_up + seconds
        return simulate(file, "--seed", str(seed), "--until", duration(until))

    before = metrics_after(0)
    was_connected = before["connections.app.answers"]["max"] > 0
    for seconds in SHORT_RUN, limit:
        outages = metrics_after(seconds)[OUTAGE]
        if not outages.get("is_lower_bound"):
            break
    else:
        return Outcome(was_connected, None)

    outage = outages["max"]
    if not was_connected:
        # This outage began when the program started, and not only at the failure.
        outage -= trial.warm_up
    elif outages["n"] == 2 and outages["max"] == before[OUTAGE]["max"]:
        # A slow first connection is an outage too, and here the longer one.
        outage = outages["min"]
    return Outcome(was_connected, round(outage, 2))


def simulate(file, *options):
    """Runs the scenario in `file`, and returns its metrics."""
    command = [os.environ["WINSTORM"], "run", file, "--format=json", *options]
    run = subprocess.run(command, capture_output=True, text=True)
    if run.returncode != 0:
        raise RuntimeError(f"winstorm failed on {file}:\n{run.stderr}")
    return json.loads(run.stdout)["metrics"]


def read_schedule(trial, file, failure_at):
    """Returns the times at which the resources went offline and online with the first seed."""
    # The last thing that a node does with a resource is to report its final state.
    settled = {}
    with tempfile.TemporaryDirectory() as out:
        simulate(file, "--until", duration(failure_at + SHORT_RUN), "--trace", "--out", out)
        for line in Path(out, "events.jsonl").read_text().splitlines():
            event = json.loads(line)
            for incident in event.get("incidents", []):
                match incident["about"]:
                    case ["sales", resource]:
                        settled[incident["by"], resource] = round(event["time_ns"] / 1e9 - failure_at, 2)
    return Schedule(
        server_stops=settled["node-1", "server"],
        address_goes=settled["node-1", address_resource(trial, EAST_ADDRESS)],
        address_comes=settled["node-2", address_resource(trial, trial.new_address)],
        name_registers=settled["node-2", "name"],
        server_starts=settled["node-2", "server"],
    )


def address_resource(trial, address):
    """Returns the name of the resource of `address`. DNS lists the addresses in the order of these names."""
    return f"ip-{trial.addresses.index(address) + 1}"


def duration(seconds):
    return f"{round(seconds * 1000)}ms"


def scenario(trial, failure_at, end):
    """Returns the text of a scenario with the same network as lab.py builds."""
    new_subnet = "west" if trial.changes_subnet else "east"
    networks = '{ east = "all", west = "all" }' if trial.changes_subnet else '{ east = "all" }'
    subnet_keys = f'offline_addresses = "{trial.offline_addresses}"'
    if not trial.gratuitous_arp:
        subnet_keys += ", gratuitous_arp = false"
    addresses = "\n".join(
        f'{address_resource(trial, address)} = {{ type = "ip-address", address = "{address}" }}'
        for address in trial.addresses
    )
    any_address = " or ".join(address_resource(trial, address) for address in trial.addresses)
    if trial.failure == "power-cut":
        failure = '[[fault]]\npower_cut = "node-1"'
    else:
        failure = '[[step]]\nmove_group = { group = "sales", to = "node-2" }'
    return f"""\
title = "{trial.name}"
duration = "{duration(end)}"

[subnet]
east = {{ network = "10.1.0.0/24", {subnet_keys} }}
west = {{ network = "10.2.0.0/24", {subnet_keys} }}
office = "10.3.0.0/24"

[router.core]
on = ["east", "west", "office"]

[host.dc]
on = "office"
profile = "w2022"
boot = "00:00"
dns_server = {{ zones = [{{ name = "corp.example" }}], round_robin = {json.dumps(trial.round_robin)} }}

[host.resolver]
on = "office"
profile = "samba"
boot = "00:00"
dns_server = {{ software = "dnsmasq", forwarders = ["dc"] }}

[host.node-1]
on = "east"
profile = "w2022"
boot = "00:00"
dns = {{ servers = ["dc"], domain = "corp.example" }}

[host.node-2]
on = "{new_subnet}"
profile = "w2022"
boot = "00:00"
dns = {{ servers = ["dc"], domain = "corp.example" }}

[host.client]
on = "{"east" if trial.layout == "on-link" else "office"}"
profile = "samba"
boot = "00:00"
dns = {{ servers = ["{"resolver" if trial.layout == "one-record" else "dc"}"], domain = "corp.example" }}

[cluster.prod]
nodes = ["node-1", "node-2"]
networks = {networks}
file_share_witness = "dc"
same_subnet_threshold = {trial.heartbeat_threshold}
cross_subnet_threshold = {trial.heartbeat_threshold}

[cluster.prod.group.sales.resource]
{addresses}
server = {{ type = "availability-group", depends_on = ["name"], starts_in = "{trial.starts_in}s" }}

[cluster.prod.group.sales.resource.name]
type = "network-name"
name = "SALES"
depends_on = ["{any_address}"]
register_all_providers_ip = {json.dumps(trial.layout == "two-records")}
host_record_ttl = "{trial.ttl}s"

[workload.app.connections]
hosts = "client"
to = "SALES"
client = "{trial.client}"
{"multi_subnet_failover = true" if trial.multi_subnet_failover else ""}
every = "1s"
retry_after = "1s"
from = "{duration(CLIENT_STARTS)}"

{failure}
at = "{duration(failure_at)}"
"""
