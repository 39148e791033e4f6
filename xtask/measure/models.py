"""Prints the table of results/comparisons/programs/models.md: Samba's programs and their models on the same scenarios and seeds.

Every figure is measured from packets. The script fails if a program in the simulation disagrees with what was
measured on a real network, or if a model differs from its program in a row that is not marked with KNOWN. It also fails
if a marked row agrees, so remove the mark when you fix the model.
"""

import functools
import os
import subprocess
import sys
import tempfile
from collections import namedtuple

SEEDS, EPOCH = (1, 2, 3), 888_796_800
FIELDS = "frame.time_epoch ip.src ip.dst _ws.col.Info nbns.ttl nbns.addr".split()
Packet = namedtuple("Packet", "time sender receiver text ttl addresses")
A, B, C = "10.1.0.10", "10.1.0.11", "10.1.0.12"


def scenario(duration, *hosts, rest=""):
    """Returns a scenario with the hosts a, b and so on. NMBD and DC stand for the keys of a program or its model."""
    entries = (f'host.{name} = {{ on = "lan", boot_takes = "1s", {keys} }}\n' for name, keys in zip("abcde", hosts))
    return f'title = "model"\nduration = "{duration}"\nsubnet.lan = "10.1.0.0/24"\n{"".join(entries)}{rest}'


@functools.cache
def packets(text, is_program, seed):
    for word, preset in ("NMBD", "nmbd"), ("DC", "samba-ad"):
        text = text.replace(word, f'program = "{preset}"' if is_program else 'profile = "samba"')
    with tempfile.TemporaryDirectory() as folder:
        with open(f"{folder}/in.toml", "w") as file:
            file.write(text)
        options = f"--allow-programs --seed={seed} --pcap --out={folder}/out".split()
        subprocess.run([os.environ["WINSTORM"], "run", file.name, *options], check=True, stdout=subprocess.DEVNULL)
        tshark = ["tshark", "-r", f"{folder}/out/packets.pcapng", "-Tfields", *(f"-e{it}" for it in FIELDS)]
        lines = subprocess.check_output(tshark, text=True, stderr=subprocess.DEVNULL).splitlines()
        rows = (it.split("\t") for it in lines)
        return [Packet(float(time) - EPOCH, *rest) for time, *rest in rows]


def where(run, text, sender="", receiver="", after=0):
    later = (it for it in run if it.time >= after)
    return [it for it in later if text in it.text and sender in it.sender and receiver in it.receiver]


def time_of(text, sender="", receiver="", after=1, index=0):
    """Measures the seconds from `after` to one of the matching packets."""
    return lambda run: where(run, text, sender, receiver, after)[index].time - after


def count_of(*selection, **period):
    return lambda run: len(where(run, *selection, **period))


def ttl_of(*selection, **period):
    return lambda run: int(where(run, *selection, **period)[0].ttl)


def retry_time(run):
    """Measures the seconds from c's first to its last registration of one name at a."""
    requests = where(run, "NB C<20>", C, A)
    return requests[-1].time - requests[0].time


def member_order(run):
    """Returns the order of a's answer as digits, in which 1 stands for b, 2 for c and 3 for d."""
    return int("".join(it[-1] for it in where(run, ANSWER, A, after=600)[0].addresses.split(",")))


def with_clients(duration, server_keys, boot, rest):
    """Returns a scenario with the WINS server a, and its clients b and c, which start at `boot`."""
    client = f'boot = "{boot}", nbt.servers = ["a"]'
    return scenario(duration, server_keys, client, client, rest=rest)


def server(keys):
    """b registers and loses power; c looks it up at 600 s and claims its name at 900 s."""
    return with_clients("20min", f'boot = "0s", {keys}', boot="1min", rest="""
        fault = [{ at = "5min", power_cut = "b" }]
        step = [{ at = "10min", lookup = { on = "c", name = "b" } },
            { at = "15min", register = { on = "c", name = "B#20" } }]""")


def claimed(name, keys="", rest=""):
    """b, which has two adapters, sends one request for `name` to nmbd; c looks the name up at 600 s."""
    return with_clients("11min", "NMBD, wins = true", boot="1min", rest=f"""
        subnet.other = "10.2.0.0/24"
        router.gate.on = ["lan", "other"]
        step = [{{ at = "3min", claim = {{ on = "b", server = "a", name = "{name}"{keys} }} }},
            {{ at = "10min", lookup = {{ on = "c", name = "{name}" }} }}]
        {rest}""").replace('b = { on = "lan"', 'b = { on = ["lan", "other"]')


def watched(keys, rest):
    """b registers with nmbd, and c looks it up every 10 s from 600 s on."""
    return with_clients("25min", f'NMBD, boot = "0s", {keys}', boot="59s", rest=f"""{rest}
        [workload.watch]
        lookups = {{ hosts = "c", names = "b", every = "10s", distribution = "fixed", cache = false, from = "10min" }}
        """)


def controllers(keys):
    """b, c and d join a 1C group in this order; e looks it up at 600 s."""
    nbt = 'nbt = { servers = ["a"], domain = "corp", role = "bdc", refresh_every = "1h" }'
    members = (f'boot = "{it}min", {nbt}' for it in (1, 2, 3))
    return scenario("11min", f'boot = "0s", {keys}', *members, 'boot = "4min", nbt.servers = ["a"]',
                    rest='step = [{ at = "10min", lookup = { on = "e", name = "CORP#1C" } }]')


def partners(boot, keys="", rest=""):
    """c registers with a, from which b pulls."""
    a, b = f'DC, boot = "0s", wins = {{ partners = ["b"]{keys} }}', 'DC, boot = "1s", wins.partners = ["a"]'
    return scenario("45min", a, b, f'boot = "{boot}", nbt.servers = ["a"]', rest=rest)


BROWSER, MASTER, PULLED = "NMBD, browser = true", "Local Master Announcement", "WREPL_REPL_SEND_REPLY"
ANSWER = "Name query response NB"
ALONE = scenario("1h", BROWSER)
THREE = scenario("20min", *(f'{BROWSER}, boot = "{it}s"' for it in (0, 10, 20)),
                 rest='fault = [{ at = "8min", crash = "a" }]')
TIED = scenario("2min", *[f'{BROWSER}, clock.offset = "0s", boot = "0s..500ms"'] * 2)
MEMBER = scenario("55min", "browser = true", 'NMBD, browser.maintain_server_list = "no", boot = "299s"')
CLIENT = scenario("1h", "wins = true", 'NMBD, boot = "59s", nbt.servers = ["a"]',
                  rest='step = [{ at = "55min", shut_down = "b" }]')
FAILOVER = scenario("3min", 'wins = true, boot = "off"', "wins = true", 'NMBD, boot = "59s", nbt.servers = ["a", "b"]')
NMBD, DC = server("NMBD, wins = true"), server('DC, wins.software = "samba-ad"')
EXPIRED = watched('wins = { ttl_min = "20min", ttl_max = "20min" }', 'fault = [{ at = "2min", power_cut = "b" }]')
REBOOT = 'fault = [{ at = "5min", reboot = "a" }]\n'
RESTARTED = watched("wins = true", REBOOT)
RELEASED = watched("wins = true", REBOOT + 'step = [{ at = "3min", shut_down = "b" }]')
RENAMED = claimed("LAB#2#20", rest=REBOOT)
HALF_RELEASED, SCOPED = claimed("B#20", ", release = true"), claimed("X#20", ', scope = "ONE"')
CUT = partners("26min", rest='fault = [{ at = "25min", lasts = "15min", partition = ["a", "b"] }]')

# `real` is the range on a real network. Two figures agree if they differ by at most `tolerance`.
Row = namedtuple("Row", "title scenario measure tolerance real is_known_difference", defaults=[None, False])
KNOWN = {"is_known_difference": True}
ANSWERS = count_of(ANSWER, A, C, after=600)
ROWS = [
    Row("A lone nmbd sends its first election frame, s", ALONE, time_of("Election"), 1, (5.1, 7.5)),
    Row("Election frames that it sends", ALONE, count_of("Election"), 0, (5, 5)),
    Row("It becomes master, s", ALONE, time_of(MASTER), 1, (21.3, 24)),
    Row("Its sixth announcement as master, s", ALONE, time_of(MASTER, index=5), 30, (1238, 1238)),
    Row("Packets that it sends in an hour", ALONE, count_of(""), 5),
    Row("The first of three nmbd becomes master, s", THREE, time_of(MASTER, A), 1, (21.8, 24)),
    Row("The second takes over after a crash, s", THREE, time_of(MASTER, B, after=480), 20, (16, 330)),
    Row("Of two that start together, the number that win", TIED,
        lambda run: len({it.sender for it in where(run, MASTER)}), 0, (2, 2)),
    Row("A member's tenth announcement, s", MEMBER,
        time_of("Host Announcement", B, after=300, index=9), 60, (2730, 2730)),
    Row("Names that a client registers as multihomed", CLIENT, count_of("Multi-homed registration NB", B, A), 0),
    Row("Its first refresh, s", CLIENT, time_of("Refresh NB", B, A, after=60), 30, (1203, 1217)),
    Row("Its refreshes in 55 minutes", CLIENT, count_of("Refresh NB", B, A), 0),
    Row("Its releases at shutdown", CLIENT, count_of("Release NB", B, A), 0),
    Row("It first contacts its server, s", FAILOVER, time_of("", C, A, after=60), 2, **KNOWN),
    Row("Its requests for one name to a silent server", FAILOVER, count_of("NB C<20>", C, A), 0, (4, 4)),
    Row("From the first of them to the last, s", FAILOVER, retry_time, 2, (16, 16)),
    Row("It turns to its second server, s", FAILOVER, time_of("", C, B, after=60), 2, (23, 23), **KNOWN),
    Row("nmbd as WINS server: granted TTL, s", NMBD, ttl_of("Registration response", A, B), 0),
    Row("TTL in an answer 9 minutes later, s", NMBD, ttl_of("Name query response", A, C, after=600), 5, **KNOWN),
    Row("Challenge of a dead holder, s", NMBD, time_of("Registration response", A, C, after=900), 2),
    Row("Last answer for a name with a TTL of 1200 s, s", EXPIRED, time_of(ANSWER, A, C, after=60, index=-1), 30),
    Row("Order of three 1C members (1 is the oldest)", controllers("NMBD, wins = true"), member_order, 0, **KNOWN),
    Row("Answers for an active name after a restart", RESTARTED, ANSWERS, 0),
    Row("Answers for a released name after a restart", RELEASED, ANSWERS, 0, **KNOWN),
    Row("Answers for a name with `#` after a restart", RENAMED, ANSWERS, 0, (0, 0), **KNOWN),
    Row("Answers for a name with one of two addresses released", HALF_RELEASED, ANSWERS, 0, (0, 0), **KNOWN),
    Row("Answers for a name in another scope", SCOPED, ANSWERS, 0, **KNOWN),
    Row("Domain controller: granted TTL, s", DC, ttl_of("Registration response", A, B), 0, (300_000, 300_000)),
    Row("TTL in an answer 9 minutes later, s", DC, ttl_of("Name query response", A, C, after=600), 5),
    Row("Challenge of a dead holder, s", DC, time_of("Registration response", A, C, after=900), 2),
    Row("Order of three 1C members (1 is the oldest)", controllers('DC, wins.software = "samba-ad"'),
        member_order, 0, (321, 321)),
    Row("A name from minute 5 is pulled, s later", partners("299s"), time_of(PULLED, A, after=300), 15, (1505, 1532)),
    Row("The same with an update count of 1", partners("299s", ", push_after_changes = 1"),
        time_of(PULLED, A, after=300), 15, (2, 15)),
    Row("A pull succeeds after a cut from minute 25 to 40, s later", CUT,
        time_of(PULLED, A, after=2400), 15, (135, 135)),
]


def span(values):
    low, high = (f"{round(it, 1):g}" for it in (min(values), max(values)))
    return low if low == high else f"{low} to {high}"


surprises = []
print("| situation | real network | program | model | tolerance | model agrees |\n|---|---|---|---|---|---|")
for title, text, measure, tolerance, real, is_known_difference in ROWS:
    program, model = ([measure(packets(text, is_program, seed)) for seed in SEEDS] for is_program in (True, False))
    agrees = all(abs(one - other) <= tolerance for one, other in zip(program, model))
    is_realistic = not real or all(real[0] - tolerance <= it <= real[1] + tolerance for it in program)
    if agrees == is_known_difference or not is_realistic:
        surprises.append(title)
    cells = title, span(real) if real else "", span(program), span(model), tolerance, "yes" if agrees else "**no**"
    print("|", " | ".join(map(str, cells)), "|", flush=True)
sys.exit(f"unexpected results: {surprises}" if surprises else 0)
