"""The trials of the blind check: what is drawn for each, and what can come of one."""

import random
from dataclasses import dataclass

CLIENTS = ["python-tds", "pymssql", "odbc", "sqlclient", "tedious", "jtds"]
HAVE_MULTI_SUBNET_FAILOVER = ["odbc", "sqlclient", "tedious"]

# Every client gets each of these layouts with a power cut, and with a clean move.
#   on-link:     both nodes and the client share a subnet
#   routed:      the nodes share a subnet, and the client is behind a router
#   one-record:  the nodes are in two subnets, and DNS has only the online address
#   two-records: the nodes are in two subnets, and DNS has both addresses
LAYOUTS = ["on-link", "routed", "one-record", "one-record", "two-records"]

NAME = "sales.corp.example"
EAST_ADDRESS = "10.1.0.50"
WEST_ADDRESS = "10.2.0.50"


@dataclass
class Trial:
    """One failover from node-1 to node-2, seen by one client. Times are in seconds."""

    name: str
    client: str  # The name of winstorm's preset.
    multi_subnet_failover: bool
    failure: str  # "power-cut" or "move"
    layout: str
    gratuitous_arp: bool
    offline_addresses: str  # "silent" or "unreachable"
    old_address_first: bool  # The order of two records in the first answer.
    round_robin: bool  # Whether two records change places after each answer, as on Windows.
    ttl: int
    heartbeat_threshold: int
    starts_in: int  # The time that the server takes to start once its name is online.
    warm_up: float  # From the client's first call until the failure.

    @property
    def changes_subnet(self):
        return self.layout in ("one-record", "two-records")

    @property
    def new_address(self):
        return WEST_ADDRESS if self.changes_subnet else EAST_ADDRESS

    @property
    def addresses(self):
        """The addresses of the cluster's name, in the order in which DNS would list them."""
        if not self.changes_subnet:
            return [EAST_ADDRESS]
        return [EAST_ADDRESS, WEST_ADDRESS] if self.old_address_first else [WEST_ADDRESS, EAST_ADDRESS]


@dataclass
class Schedule:
    """What the cluster does, in seconds after the failure."""

    server_stops: float
    address_goes: float
    address_comes: float
    name_registers: float
    server_starts: float


@dataclass
class Outcome:
    """What a client saw of a failover."""

    # Whether a query was answered before the failure.
    was_connected: bool
    # Seconds from the failure until the next answer, or None if none came within the limit.
    outage: float | None

    def agrees_with(self, measured):
        """Returns whether this prediction is within 20 % or 2 s of the `measured` outcome."""
        if self.was_connected != measured.was_connected:
            return False
        if self.outage is None or measured.outage is None:
            return self.outage is None and measured.outage is None
        return abs(self.outage - measured.outage) <= max(2, 0.2 * measured.outage)

    def __str__(self):
        outage = "never" if self.outage is None else f"{self.outage:.1f}"
        return outage if self.was_connected else f"{outage} (not connected before)"


def draw(seed):
    """Returns ten trials for each client."""
    rng = random.Random(seed)
    trials = []
    for client in CLIENTS:
        cases = [(layout, failure) for layout in LAYOUTS for failure in ("power-cut", "move")]
        for number, (layout, failure) in enumerate(cases, start=1):
            trials.append(draw_trial(rng, f"{client}-{number}", client, layout, failure))
    return trials


def draw_trial(rng, name, client, layout, failure):
    chance_of_option = 0.5 if layout == "two-records" else 0.3
    # A Linux client itself reports an address of its own subnet as unreachable.
    offline_addresses = ["unreachable"] if layout == "on-link" else ["silent", "unreachable"]
    return Trial(
        name=name,
        client=client,
        multi_subnet_failover=client in HAVE_MULTI_SUBNET_FAILOVER and rng.random() < chance_of_option,
        failure=failure,
        layout=layout,
        gratuitous_arp=layout not in ("on-link", "routed") or rng.random() < 0.5,
        offline_addresses=rng.choice(offline_addresses),
        old_address_first=rng.random() < 0.5,
        round_robin=layout == "two-records" and rng.random() < 0.7,
        ttl=rng.randint(1, 120),
        # These ranges give downtimes of 15 to 70 s after a power cut, and 5 to 70 s for a move.
        heartbeat_threshold=rng.randint(3, 35),
        starts_in=rng.randint(1, 24 if failure == "power-cut" else 66),
        warm_up=round(rng.uniform(20, 60), 2),
    )
