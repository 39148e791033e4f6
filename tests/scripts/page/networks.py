"""Writes the text of scenarios with many sites."""


def site(name, number, partners, clients):
    """Returns a subnet with a WINS server, and with clients that use only that server."""
    return f"""
[subnet.{name}]
network = "10.{number}.0.0/24"

[host.wins-{number}]
on = "{name}"
wins = {{ partners = {[f"wins-{partner}" for partner in partners]}, pull_interval = "10min" }}

[host."pc-{number}-{{1..{clients}}}"]
on = "{name}"
boot = "00:01..00:05"
nbt.servers = ["wins-{number}"]
"""


def link(name, a, b):
    return f'\n[link.{name}]\njoins = ["{a}", "{b}"]\ndelay = "20ms"\n'


def file_server(subnet, server):
    """Returns a file server, the lookups of its name, and the expectation that they succeed."""
    return f"""
[host.files]
on = "{subnet}"
boot = "00:01"
nbt.servers = ["{server}"]

[workload.day.lookups]
hosts = "pc-*"
names = "files"
every = "2min"
from = "00:30"

[[expect]]
always = "every lookup succeeds"
lookup_success = {{ at_least = "100%" }}
from = "00:30"
"""


def hub(branches, failed):
    """Returns a head office and its branches. The server of the branch `failed` is off from 02:00 to 02:40."""
    numbers = range(1, branches + 1)
    text = f'title = "a head office with {branches} branches"\nduration = "4h"\n' + site("office", 0, numbers, 5)
    for number in numbers:
        text += site(f"branch-{number}", number, [0], 5) + f'\n[router.gate-{number}]\non = "branch-{number}"\n'
        text += link(f"line-{number}", "office", f"gate-{number}")
    fault = f'\n[[fault]]\nat = "02:00"\nlasts = "40min"\npower_cut = "wins-{failed}"\n'
    return text + file_server("office", "wins-0") + fault


def mesh(sites):
    """Returns sites of which every two have a link and replicate. Two servers are down from 01:00 to 01:25."""
    numbers = range(1, sites + 1)
    text = f'title = "a mesh of {sites} sites"\nduration = "3h"\n'
    for number in numbers:
        text += site(f"site-{number}", number, [other for other in numbers if other != number], 8)
        text += "".join(link(f"line-{other}-{number}", f"site-{other}", f"site-{number}") for other in range(1, number))
    fault = '\n[[fault]]\nat = "01:00"\nlasts = "25min"\ncrash = ["wins-4", "wins-9"]\n'
    return text + file_server("site-1", "wins-1") + fault
