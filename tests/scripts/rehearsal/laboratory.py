"""A generated site of Linux computers in namespaces, with Samba's WINS server, BIND and dnsmasq.

Every computer has its own network, /etc and state folders, so programs run with Debian's default paths, and the
commands of a checklist can be executed unchanged. The seed chooses where each computer is and how it is configured.
"""

import os
import random
import subprocess
import time
from dataclasses import dataclass, field
from pathlib import Path

ZONE, OTHER_ZONE = "corp.example", "lab.example"
WINS, DNS = "10.77.1.10", "10.77.1.53"
SUBNETS = [1, 2, 3]
SERVERS = ["files", "erp", "archive", "nas", "oven", "label_printer"]
CLIENTS = [f"client{n}" for n in range(1, 9)]
# SCANNER is a device that registers with WINS but ignores broadcasts. WEB and INTRANET exist only in DNS.
NAMES = SERVERS + ["scanner", "web", "intranet", "ghost"]
SMB_ORDERS = [None, None, None, "host wins bcast", "wins bcast", "lmhosts wins host", "lmhosts host wins bcast"]
NSS_ORDERS = ["files dns", "files dns", "files dns wins", "files wins dns"]
PRIVATE_FOLDERS = "/run /var/lib/samba /var/cache/samba /var/log/samba /var/cache/bind /var/lib/misc"

# Stands in for systemd, for the units that a checklist may name.
SYSTEMCTL = r"""#!/bin/sh
verb=$1; shift
[ "$1" = --now ] && { shift; case $verb in enable) verb=start;; disable) verb=stop;; esac; }
for unit; do
    case ${unit%.service} in
        nmbd) pid=/run/samba/nmbd.pid start="nmbd -D";;
        winbind) pid=/run/samba/winbindd.pid start="winbindd -D";;
        smbd) pid=/run/samba/smbd.pid start=true;;
        named|bind9) pid=/run/named/named.pid start="named -4 -n 1";;
        dnsmasq) pid=/run/dnsmasq.pid start="dnsmasq -x /run/dnsmasq.pid -u root -7 /etc/dnsmasq.d,.dpkg-old";;
        *) echo "Unit $unit not found." >&2; exit 5;;
    esac
    running() { [ -s $pid ] && grep -qs '^State:.[^Z]' /proc/$(cat $pid)/status; }
    stop() { if running; then kill $(cat $pid); while running; do sleep 0.1; done; fi; }
    case $verb in
        start) running || $start;;
        stop) stop;;
        restart|reload|reload-or-restart) stop; $start;;
        try-restart|try-reload-or-restart) if running; then stop; $start; fi;;
        enable|disable) ;;
        *) echo "Unknown command verb $verb." >&2; exit 1;;
    esac </dev/null >>/run/units.log 2>&1 || exit
done
"""

LEASE_HOOK = """#!/bin/sh
[ "$1" = bound ] || exit 0
ip addr replace $ip/24 brd + dev $interface
ip route replace default via $router
{ echo "search ${search:-$domain}"; for server in $dns; do echo "nameserver $server"; done; } > /etc/resolv.conf
"""


@dataclass
class Computer:
    name: str
    address: str
    # The contents of the computer's configuration files, by path.
    files: dict = field(default_factory=dict)
    units: list = field(default_factory=list)
    is_leased: bool = False
    # The kind of program that looks up names on a client: "smb" or "sockets".
    program: str = ""
    holder: subprocess.Popen = None

    def command(self, script):
        return ["nsenter", "-t", str(self.holder.pid), "-n", "-m", "-u", "bash", "-ec", script]

    def run(self, script, check=True):
        """Runs a shell script on this computer, and returns its output."""
        done = subprocess.run(self.command(script), stdin=subprocess.DEVNULL, capture_output=True, text=True)
        if check and done.returncode:
            raise RuntimeError(f"{self.name}: `{script}` failed:\n{done.stdout}{done.stderr}")
        return done.stdout

    def path(self, path):
        """Returns the path by which other processes can reach a file of this computer."""
        return Path(f"/proc/{self.holder.pid}/root{path}")

    def renew_lease(self):
        self.run(f"udhcpc -q -n -f -i eth0 -O search -x hostname:{self.name} -s $(command -v lease-hook)")

    def look_up(self, name):
        """Returns the address that this client's program finds for `name`, or None."""
        script = f"net lookup host '{name}#20'" if self.program == "smb" else f"getent ahostsv4 {name}"
        return next(iter(self.run(script, check=False).split()), None)


def smb_conf(name, *lines):
    settings = [f"netbios name = {name.upper()}", "workgroup = PLANT", "local master = no", *filter(None, lines)]
    return "[global]\n" + "".join(f"   {line}\n" for line in settings)


def add_zone(server, zone, addresses, other_records=""):
    server.files[f"/etc/bind/db.{zone}"] = (
        f"$ORIGIN {zone}.\n$TTL 3600\n@ IN SOA dns hostmaster (\n  2026010100 ; serial\n  3600 600 86400 300 )\n"
        f"@ IN NS dns\n{other_records}" + "".join(f"{name} IN A {to}\n" for name, to in addresses.items()))
    server.files["/etc/bind/named.conf"] += f'zone "{zone}" {{ type primary; file "/etc/bind/db.{zone}"; }};\n'


def generate(seed):
    """Returns the computers of a site by name."""
    rng, site = random.Random(seed), {}
    resolver = f"search {ZONE}\nnameserver {DNS}\n"

    def add(name, address, **rest):
        computer = site[name] = Computer(name, address, **rest)
        computer.files.update({"/etc/hosts": f"127.0.0.1 localhost\n127.0.1.1 {name}\n", "/etc/resolv.conf": resolver,
                               "/etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n"})
        return computer

    wins = add("wins", WINS, units=["nmbd"])
    wins.files["/etc/samba/smb.conf"] = smb_conf("wins", "wins support = yes", rng.choice([None, "dns proxy = no"]))
    for n, name in enumerate(SERVERS):
        server = add(name, f"10.77.{rng.choice(SUBNETS)}.{20 + n}", units=["nmbd"])
        server.files["/etc/samba/smb.conf"] = smb_conf(name, f"wins server = {WINS}")
    add("scanner", f"10.77.{rng.choice(SUBNETS)}.29")

    records = {name: site[name].address for name in ["files", "archive", "nas"] if rng.random() < 0.5}
    records.update({"dns": DNS, "web": "10.77.1.80", "erp": rng.choice(["10.77.1.81", site["erp"].address])})
    dns = add("dns", DNS, units=["named"])
    dns.files["/etc/bind/named.conf"] = (
        'options { directory "/var/cache/bind"; recursion no; dnssec-validation no; };\n')
    add_zone(dns, ZONE, records, "intranet IN CNAME web\n")

    leases = []
    for n, name in enumerate(CLIENTS):
        subnet, is_leased = rng.choice(SUBNETS), rng.random() < 0.3
        client = add(name, f"10.77.{subnet}.{100 + n if is_leased else 40 + n}", is_leased=is_leased, units=["nmbd"],
                     program=rng.choice(["smb", "smb", "sockets"]))
        order, nss = rng.choice(SMB_ORDERS), rng.choice(NSS_ORDERS)
        client.files["/etc/samba/smb.conf"] = smb_conf(
            name, rng.random() < 0.9 and f"wins server = {WINS}", order and f"name resolve order = {order}")
        client.files["/etc/nsswitch.conf"] = f"passwd: files\ngroup: files\nhosts: {nss}\n"
        client.units += ["winbind"] * ("wins" in nss)
        if is_leased:
            leases.append(f"dhcp-host={name},{client.address}\n")
        else:
            client.files["/etc/resolv.conf"] = rng.choice([resolver] * 4 + [f"nameserver {DNS}\n"])
        if rng.random() < 0.25:
            client.files["/etc/samba/lmhosts"] = f"{site['archive'].address} ARCHIVE#20\n"
        if rng.random() < 0.25:
            client.files["/etc/hosts"] += f"{site['oven'].address} oven\n"

    # Half of the sites have a second zone, which some clients search first or instead of the first zone.
    if rng.random() < 0.5:
        add_zone(dns, OTHER_ZONE, {"dns": DNS, "oven": site["oven"].address,
                                   "nas": rng.choice(["10.77.1.82", site["nas"].address])})
        for name in CLIENTS:
            if not site[name].is_leased and rng.random() < 0.4:
                suffixes = rng.choice([OTHER_ZONE, f"{OTHER_ZONE} {ZONE}", f"{ZONE} {OTHER_ZONE}"])
                site[name].files["/etc/resolv.conf"] = f"search {suffixes}\nnameserver {DNS}\n"

    gateway = add("gateway", "10.77.1.1", units=["dnsmasq"])
    gateway.files["/etc/dnsmasq.conf"] = "".join(
        [f"port=0\ndomain={ZONE}\nno-ping\n", *(f"dhcp-range=10.77.{n}.100,10.77.{n}.150,255.255.255.0,12h\n" for n in SUBNETS),
         f"dhcp-option=option:dns-server,{DNS}\ndhcp-option=option:netbios-ns,{WINS}\n", *leases])
    return site


def wait_until(what, is_true):
    for _ in range(600):
        if is_true():
            return
        time.sleep(0.2)
    raise RuntimeError(f"timed out while waiting for {what}")


def build(site, folder):
    """Creates and connects the computers, without starting their services. Their files are kept in `folder`."""
    (folder / "bin").mkdir(parents=True)
    for name, text in [("systemctl", SYSTEMCTL), ("lease-hook", LEASE_HOOK)]:
        (folder / "bin" / name).write_text(text)
        (folder / "bin" / name).chmod(0o755)
    os.environ["PATH"] = f"{folder / 'bin'}:{os.environ['PATH']}"
    for computer in site.values():
        own = folder / computer.name
        computer.holder = subprocess.Popen(
            ["unshare", "--net", "--mount", "--uts", "sh", "-ec",
             f"mkdir -p {own}; mount -t tmpfs none {own}; mkdir {own}/upper {own}/work; "
             f"mount -t overlay none -o lowerdir=/etc,upperdir={own}/upper,workdir={own}/work /etc; "
             f"for it in {PRIVATE_FOLDERS}; do mount -t tmpfs none $it; done; "
             "mkdir -p /run/samba /run/named /var/lib/samba/private /etc/dnsmasq.d; "
             "rm -f /etc/samba/lmhosts /etc/resolv.conf /etc/dnsmasq.d/*; "
             f"chown -R 0 /etc/bind; hostname {computer.name.replace('_', '-')}; ip link set lo up; echo; exec sleep 1d"],
            stdout=subprocess.PIPE)
        if not computer.holder.stdout.readline():
            raise RuntimeError(f"cannot create {computer.name}")
        for path, text in computer.files.items():
            computer.path(path).write_text(text)
    gateway = site["gateway"]
    gateway.run("echo 1 > /proc/sys/net/ipv4/ip_forward")
    for n in SUBNETS:
        gateway.run(f"ip link add lan{n} address 02:00:00:00:00:0{n} up type bridge; ip addr add 10.77.{n}.1/24 dev lan{n}")
    for n, computer in enumerate(it for it in site.values() if it is not gateway):
        subnet = computer.address.split(".")[2]
        gateway.run(f"ip link add port{n} master lan{subnet} up type veth peer name eth0 netns {computer.holder.pid}")
        computer.run("ip link set eth0 up")
        if not computer.is_leased:
            computer.run(f"ip addr add {computer.address}/24 brd + dev eth0; ip route add default via 10.77.{subnet}.1")


def destroy(site):
    """Ends every process of the site."""
    networks = {os.readlink(f"/proc/{it.holder.pid}/ns/net") for it in site.values() if it.holder}
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if os.readlink(process / "ns/net") in networks:
                os.kill(int(process.name), 9)
        except OSError:
            pass  # The process has ended in the meantime.
