#!/usr/bin/env python3
"""Runs the DHCP steps of `winstorm retire`, and their undo, on real DHCP servers.

    tests/scripts/dhcp/checklist.py [FIRST_SEED [COUNT]]

Each of dhcpd, dnsmasq and Kea gets option 44 at each of its levels alone, at all levels together,
and in unusual spellings, and then one random configuration per seed. After the printed commands, no
client may get option 44 or the node type P, and all other options must be unchanged. After the undo,
each client must get what it had, and the files may differ from the originals only in white space.

The lab, WINSTORM and the exit codes are those of precedence.py.
"""

import json
import os
import random
import re
import shutil
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True
from configurations import GENERATORS, HOSTS, SUBNETS
from precedence import COMMANDS, WINSTORM, ask, main

FILES = {"dhcpd": "/etc/dhcp/dhcpd.conf", "dnsmasq": "/etc/dnsmasq.conf", "kea": "/etc/kea/kea-dhcp4.conf"}
# A file that the server reads, but that is not imported.
INCLUDED = "/etc/included.conf"
# Each client as its subnet, hardware address and vendor class.
CLIENTS = [(n, f"02:00:00:00:01:0{n}", b"MSFT 5.0") for n in SUBNETS]
CLIENTS += [(n, mac, b"MSFT 5.0") for _, n, mac in HOSTS]
CLASS_MEMBER = (1, "02:00:00:00:02:01", b"MSFT 98")
# A WINS server for the import, so that there is one to retire even if only a class gets option 44.
SMB_CONF = "[global]\nworkgroup = LAB\nnetbios name = WINS\ninterfaces = 10.9.0.1/24\nwins support = yes\n"

# `<level>` marks a place for option 44. In dnsmasq, the place is followed by its tags.
TEMPLATES = {
    "dhcpd": """ping-check false;
<server>
class "old" { match if option vendor-class-identifier = "MSFT 98"; <class> }
shared-network hall {
  <parent>
  subnet 10.1.0.0 netmask 255.255.255.0 {
    <scope>
    pool { <pool> range 10.1.0.100 10.1.0.199; }
  }
}
subnet 10.2.0.0 netmask 255.255.255.0 { range 10.2.0.100 10.2.0.199; }
group { <group>
  host press { hardware ethernet 02:00:00:00:00:01; fixed-address 10.1.0.50; <reservation> }
}
""",
    "dnsmasq": """dhcp-range=set:hall,10.1.0.100,10.1.0.199,255.255.255.0
dhcp-range=10.2.0.100,10.2.0.199,255.255.255.0
dhcp-vendorclass=set:old,MSFT 98
dhcp-host=02:00:00:00:00:01,set:own,press,10.1.0.50
<server>
<scope tag:hall,>
<class tag:old,>
<reservation tag:own,>
""",
    "kea": """{ "Dhcp4": {
"interfaces-config": { "interfaces": ["eth1", "eth2"] },
"lease-database": { "type": "memfile", "persist": false },
"option-data": [<server>],
"client-classes": [{ "name": "old", "test": "option[60].hex == 'MSFT 98'", "option-data": [<class>] }],
"subnet4": [{ "id": 2, "subnet": "10.2.0.0/24", "pools": [{ "pool": "10.2.0.128/26" }], "reservations": [<dynamic>] }],
"shared-networks": [{ "name": "hall", "option-data": [<parent>], "subnet4": [{
  "id": 1, "subnet": "10.1.0.0/24", "option-data": [<scope>],
  "pools": [{ "pool": "10.1.0.128/26", "option-data": [<pool>] }],
  "reservations": [{ "hw-address": "02:00:00:00:00:01", "ip-address": "10.1.0.50", "option-data": [<reservation>] }]
}] }] } }
""",
}
PLACE = re.compile(r"<(\w+) ?(\S*?)>")
STATEMENTS = {
    "dhcpd": "option netbios-name-servers {address};",
    "dnsmasq": "dhcp-option={tags}44,{address}",
    "kea": '{{ "name": "netbios-name-servers", "data": "{address}" }}',
}
# Statements that span or share lines, and others that only look like option 44, by level.
UNUSUAL = {
    "dhcpd": {
        "server": f'option wins code 44 = array of ip-address; include "{INCLUDED}";\n'
        '# option netbios-name-servers is set below\noption domain-name "a.test";',
        "scope": "option netbios-name-servers 10.9.0.1, # first; then\n 10.9.0.2; option netbios-node-type 2;",
        "pool": 'option netbios-scope "# option wins 1;"; option wins 10.9.0.3; option wins 10.9.0.4;',
        "parent": "on commit { log(info, option netbios-name-servers); }",
        "reservation": "supersede dhcp.netbios-name-servers 10.9.0.5;",
        "included": "option wins 10.9.0.6;",
    },
    "dnsmasq": {
        "server": f"dhcp-optsfile={INCLUDED}\ndhcp-option-force=23,44\ndhcp-option=vendor:MSFT,44,1",
        "scope": "  dhcp-option = hall, option:netbios-ns, 10.9.0.1 # old\ndhcp-option=46,2 # P",
        "class": "dhcp-option=set:old,44,10.9.0.2",
        "reservation": "dhcp-option-force=net:own,tag:!old,44,0.0.0.0",
        "included": "44,10.9.0.6\n",
    },
    "kea": {
        "server": f'<?include "{INCLUDED}"?>',
        "scope": '{ "code": 46, "data": " 2 " }, // a {\n{ "data": "0A090001", /* } */\n"csv-format": false, "code": 44 }',
        "pool": '{ "code": 44, "data": "10.9.0.2", "user-context": { "a": { "b": "}" } } },'
        '{ "code": 15, /* "code": 44 */ "data": "a.test", "user-context": { "code": 44 } }',
        # `config-write` lists the empty fields too.
        "dynamic": '{ "hw-address": "02:00:00:00:01:02", "hostname": "", "user-context": { "a": { "b": 1 } },'
        '"client-classes": [ ], "option-data": [{ "code": 44, "data": "10.9.0.3" }] }',
        "included": '{ "code": 44, "data": "10.9.0.6" }',
    },
}


def fixed_configurations(software):
    """Yields the title and the text of each configuration that is not random."""
    template = TEMPLATES[software]
    statements = {
        level: STATEMENTS[software].format(tags=tags, address=f"10.9.0.{number}")
        for number, (level, tags) in enumerate(PLACE.findall(template), 1)
    }
    if "dynamic" in statements:
        # This reservation has nothing but the option.
        statements["dynamic"] = '{ "hw-address": "02:00:00:00:01:02", "option-data": [%s] }' % statements["dynamic"]
    cases = {level: {level: statement} for level, statement in statements.items()}
    for title, chosen in (cases | {"all levels": statements, "unusual": UNUSUAL[software]}).items():
        yield title, PLACE.sub(lambda place: chosen.get(place[1], ""), template)


def offers(software, links, clients):
    """Starts the server, and returns the options that it offers to each client."""
    Path("leases").write_text("")
    with open("server.log", "w") as log:
        command = COMMANDS[software].replace("server.conf", FILES[software])
        server = subprocess.Popen(command.split(), stdout=log, stderr=log)
    try:
        replies = [ask(links[n], bytes.fromhex(mac.replace(":", "")), server, vendor) for n, mac, vendor in clients]
    finally:
        server.kill()
        server.wait()
    log = Path("server.log").read_text()
    # Older versions of Kea refuse a comma before a closing bracket.
    assert all(replies) and "Extraneous comma" not in log, log
    return [options for _, options in replies]


def dhcp_steps(software):
    """Returns the steps of the checklist that end the node type P and remove option 44."""
    sources = [FILES[software], "smb.conf", "zone.txt"]
    Path("site.toml").write_bytes(subprocess.run([WINSTORM, "import", *sources], capture_output=True).stdout)
    command = [WINSTORM, "retire", "site.toml", "--runs", "1", "--out", "fix", "--format", "json"]
    result = subprocess.run(command, capture_output=True, text=True)
    assert result.stdout, result.stderr
    return [step for step in json.loads(result.stdout)["fix"]["steps"] if re.search(r"\(option 4[46]\)", step["title"])]


def run_step(step, direction):
    assert step["shell"] == "sh", f"the step has no commands: {step[direction]}"
    # `offers` restarts the server.
    script = "\n".join(["systemctl() { :; }", *step[direction]])
    return subprocess.run(["sh", "-ec", script], capture_output=True, text=True)


def execute(steps, direction):
    for step in steps:
        result = run_step(step, direction)
        assert result.returncode == 0, result.stdout + result.stderr


def check(software, text, links, is_random):
    """Raises `AssertionError` if the step or its undo has the wrong effect on a configuration."""
    files = {Path(FILES[software]): text, Path(INCLUDED): UNUSUAL[software]["included"]}
    for path, content in files.items():
        path.write_text(content)
    clients = CLIENTS if is_random else [*CLIENTS, CLASS_MEMBER]
    before = offers(software, links, clients)
    assert is_random or any(44 in options for options in before), "no client gets option 44"
    steps = dhcp_steps(software)

    execute(steps, "commands")
    for old, new in zip(before, offers(software, links, clients)):
        expected = {code: value for code, value in old.items() if code != 44 or not value}
        if old.get(46) == b"\x02":
            expected[46] = b"\x08"
        assert new == expected, f"after the step: {new}\nexpected:       {expected}"

    execute(reversed(steps), "undo")
    assert offers(software, links, clients) == before, "the undo did not restore the options"
    for path, content in files.items():
        assert "".join(path.read_text().split()) == "".join(content.split()), f"the undo did not restore {path}"

    if not is_random:
        files[Path(FILES[software])] += "\nnot a setting;\n"
        check_rollback(steps, files)


def check_rollback(steps, files):
    """Checks that a step changes no file if the server refuses the result."""
    for path, content in files.items():
        path.write_text(content)
    for step in steps:
        assert run_step(step, "commands").returncode != 0, "the step accepted an invalid configuration"
    for path, content in files.items():
        assert path.read_text() == content, f"the failed step changed {path}"


def check_all(software, seeds, links):
    """Tests one server, with a private /etc. Returns the exit code."""
    for folder in ["etc/dhcp", "etc/kea"]:
        os.makedirs(folder)
    for name in ["hosts", "passwd", "group", "nsswitch.conf"]:
        shutil.copy(f"/etc/{name}", "etc")
    subprocess.run(["mount", "--bind", "etc", "/etc"], check=True)
    Path("smb.conf").write_text(SMB_CONF)
    cases = dict(fixed_configurations(software))
    cases |= {seed: GENERATORS[software](random.Random(f"{software} {seed}"))[0] for seed in seeds}
    passed = 0
    for title, text in cases.items():
        try:
            check(software, text, links, is_random=title in seeds)
            passed += 1
        except AssertionError as error:
            print(f"FAIL {software}, {title}: {error}", Path(FILES[software]).read_text(), sep="\n", flush=True)
    print(f"{software}: {passed} of {len(cases)} configurations pass")
    return int(passed < len(cases))


if __name__ == "__main__":
    sys.exit(main(check_all, 3))
