"""Generates random, valid configurations of dhcpd, dnsmasq and Kea for precedence.py.

A generator takes a `random.Random` and returns the text and the reserved hosts, each as its name,
subnet and hardware address. Subnet N is 10.N.0.0/24 on the interface ethN, and has at least one
pool that admits an unknown Windows client. Conditions that a file cannot settle are false for that
client.
"""

import json

SUBNETS = (1, 2)
# The host names that dhcpd's options may contain.
NAMES = {"alpha.names.test": "10.9.1.1", "beta.names.test": "10.9.1.2"}
HOSTS = [("press", 1, "02:00:00:00:00:01"), ("kiln", 2, "02:00:00:00:00:02")]
ISC_NAMES = {44: "netbios-name-servers", 46: "netbios-node-type", 6: "domain-name-servers", 15: "domain-name"}
DNSMASQ_NAMES = {44: "netbios-ns", 46: "netbios-nodetype", 6: "dns-server", 15: "domain-name"}
VENDORS = ["MSFT", "MSFT", "MSFT 5.0", "MSFT 98", "PXEClient"]


def options(rng, most=3):
    """Returns up to `most` different options, each as its code and values."""

    def values(code):
        if code == 46:
            return [rng.choice("1248")]
        if code == 15:
            return [f"d{rng.randrange(20)}.test"]
        return [f"10.{9 if code == 44 else 8}.0.{it}" for it in rng.sample(range(1, 7), rng.randint(1, 2))]

    return [(code, values(code)) for code in rng.sample(list(ISC_NAMES), rng.randint(0, most))]


def shuffled(rng, items):
    return rng.sample(items, len(items))


def maybe(rng, chance, *items):
    return list(items) if rng.random() < chance else []


def reserved_address(rng, subnet):
    return f"10.{subnet}.0.{rng.choice([50, 110, 160])}"


def dhcpd(rng):
    def test(depth=0):
        vendor, data = rng.choice(VENDORS), "option vendor-class-identifier"
        simple = [f'substring({data}, 0, {len(vendor)}) = "{vendor}"'] * 3
        simple += [f'{data} = "{vendor}"', f'{data} != "{vendor}"', 'option user-class = "lab"']
        simple += ["exists vendor-class-identifier", "exists user-class"]
        if depth or rng.random() < 0.6:
            return rng.choice(simple)
        return rng.choice([f"not ({test(1)})", f"(({test(1)}) and ({test(1)}))", f"(({test(1)}) or ({test(1)}))"])

    def settings(depth=0):
        lines = []
        for code, values in options(rng):
            if code in (6, 44) and rng.random() < 0.1:
                values[0] = rng.choice(list(NAMES))
            text = f'"{values[0]}"' if code == 15 else ", ".join(values)
            lines.append(f"option {ISC_NAMES[code]} {text};")
        requested = ",".join(["1", "3"] + rng.sample(["6", "15", "44", "46"], 3))
        lines += maybe(rng, 0.04, f"option dhcp-parameter-request-list {requested};")
        if depth < 2 and rng.random() < 0.25:
            heads = [f"if {test()}"] + maybe(rng, 0.4, f"elsif {test()}") + maybe(rng, 0.5, "else")
            lines.append(" ".join(block(head, settings(depth + 1)) for head in heads))
        return lines

    def block(head, lines):
        return "\n".join([f"{head} {{", *shuffled(rng, lines), "}"])

    def grouped(lines):
        return [block("group", lines + settings())] if rng.random() < 0.3 else lines

    classes, names = [], [f"c{n}" for n in range(rng.randint(0, 3))]
    for name in names:
        if rng.random() < 0.7:
            classes += grouped([block(f'class "{name}"', [f"match if {test()};"] + settings())])
            continue
        classes.append(block(f'class "{name}"', ["match option vendor-class-identifier;"] + settings()))
        for vendor in rng.sample(VENDORS[1:], 2):
            head = f'subclass "{name}" "{vendor}"'
            classes.append(rng.choice([f"{head};", block(head, settings())]))
    inside, top = {n: [] for n in SUBNETS}, []
    for name, subnet, mac in HOSTS:
        lines = [f"hardware ethernet {mac};", f"fixed-address {reserved_address(rng, subnet)};"]
        rng.choice([top, top, *inside.values()]).extend(grouped([block(f"host {name}", lines + settings())]))
    for n in SUBNETS:
        ranges = shuffled(rng, [f"range 10.{n}.0.100 10.{n}.0.149;", f"range 10.{n}.0.150 10.{n}.0.199;"])
        whom = rng.choice(["known-clients", "unknown-clients"] + [f'members of "{it}"' for it in names])
        pools = [block("pool", [it, f"{verb} {whom};"] + settings()) for it, verb in zip(ranges, ["allow", "deny"])]
        pools = rng.choice([pools, pools, [block("pool", ranges[:1] + settings())], ranges[:1]])
        head = f"subnet 10.{n}.0.0 netmask 255.255.255.0"
        if rng.random() < 0.3:
            outer = pools if pools[0].startswith("pool") and rng.random() < 0.5 else []
            subnet = block(head, ([] if outer else pools) + inside[n] + settings())
            top += grouped([block(f"shared-network net{n}", ["\n".join([subnet, *outer])] + settings())])
        else:
            top += grouped([block(head, pools + inside[n] + settings())])
    return "\n".join(["ping-check false;", *classes, *shuffled(rng, top + settings()), ""]), HOSTS


def dnsmasq(rng):
    tags = ["eth1", "eth2", "known", "lab", "v0", "v1", "h1", "h2", "r1", "r2"]
    lines = [f"dhcp-vendorclass=set:v{n},{rng.choice(VENDORS + ['5.0'])}" for n in range(2)]
    lines += ["dhcp-userclass=set:lab,lab"] + maybe(rng, 0.2, "port=0")
    lines += maybe(rng, 0.5, "listen-address=10.1.0.7,10.2.0.7")
    lines += maybe(rng, 0.6, "domain=all.test") + maybe(rng, 0.3, "domain=two.test,10.2.0.0/24")

    def needs(count):
        return "".join(f"tag:{rng.choice(['', '', '!'])}{it}," for it in rng.sample(tags, count))

    for n in SUBNETS:
        # A range sets at most one tag, and dnsmasq counts `interface:` as that tag.
        first = rng.choice([f"interface:eth{n},", f"set:r{n},", f"r{n},", "set:r1,", ""])
        if not first.startswith("interface"):
            tags.remove(f"eth{n}")
        lines.append(f"dhcp-range={first}10.{n}.0.100,10.{n}.0.149,255.255.255.0")
        second = f"dhcp-range=tag:{rng.choice(['v0', '!v1', 'lab'])},set:x{n},10.{n}.0.150,10.{n}.0.199,255.255.255.0"
        lines += maybe(rng, 0.3, second)
        lines += maybe(rng, 0.2, f"dhcp-range=set:x{n},10.{n}.0.0,static,255.255.255.0")
        tags.append(f"x{n}")
    for name, subnet, mac in HOSTS:
        sets = rng.choice(["", "set:h1,", "set:h2,", "set:h1,set:h2,"])
        lines.append(f"dhcp-host={mac},{sets}{name},{reserved_address(rng, subnet)}")
    for n in range(rng.randint(0, 2)):
        lines.append(f"tag-if=set:t{n},{needs(rng.randint(1, 2))}".rstrip(","))
        tags += [f"t{n}"] * 2
    for _ in range(rng.randint(2, 10)):
        for code, values in options(rng):
            values = rng.choice([values] * 8 + [[]] + [["0.0.0.0"]] * (code in (6, 44)))
            option = ",".join([rng.choice([str(code), f"option:{DNSMASQ_NAMES[code]}"]), *values])
            lines.append(f"dhcp-option{rng.choice(['', '', '-force'])}={needs(rng.choice([0, 1, 1, 1, 2]))}{option}")
    return "\n".join(shuffled(rng, lines) + [""]), HOSTS


def kea(rng):
    def option(code, values):
        data = {"data": ", ".join(values)}
        if rng.random() < 0.25:
            numbers = ".".join(values).split(".")
            raw = values[0].encode() if code == 15 else bytes(map(int, numbers))
            data = {"csv-format": False, "data": rng.choice([raw.hex(), raw.hex(":"), "0x" + raw.hex().upper()])}
        key = rng.choice([{"code": code}, {"name": ISC_NAMES[code]}])
        return key | data | dict(maybe(rng, 0.1, ("always-send", True)))

    # Classes are weak, so they decide only where the other levels have few options.
    most = rng.choice([0, 1, 2])

    def level(keys):
        is_class = "name" in keys and "subnet4" not in keys
        keys["option-data"] = [option(*it) for it in options(rng, 3 if is_class else most)]
        return dict(shuffled(rng, list(keys.items())))

    def test(names, depth=0):
        vendor = rng.choice(VENDORS)
        data = rng.choice(["option[60].hex", "option[vendor-class-identifier].text"])
        simple = [f"substring({data},0,{len(vendor)}) == '{vendor}'"] * 3
        simple += [f"{data} == '{vendor}'", "option[60].exists", "option[77].exists"]
        simple += [f"member('{it}')" for it in names]
        if depth or rng.random() < 0.6:
            return rng.choice(simple)
        left, right = test(names, 1), test(names, 1)
        return rng.choice([f"not ({left})", f"{left} and {right}", f"{left} or not {right}"])

    classes, names = [], []
    for n in range(rng.randint(0, 3)):
        classes.append(level({"name": f"c{n}", "test": test(names)}))
        names.append(f"c{n}")
    classes += [{"name": f"not-{it}", "test": f"not member('{it}')"} for it in names]
    extra = [level({"name": "assigned"}), level({"name": "late", "test": test([]), "only-if-required": True})]
    extra += maybe(rng, 0.3, level({"name": "VENDOR_CLASS_MSFT 5.0"}))
    extra += maybe(rng, 0.3, level({"name": "guests", "test": "not member('KNOWN')"}))
    for item in extra:
        classes.insert(rng.randint(0, len(classes)), item)

    def requiring(keys):
        return level(keys | dict(maybe(rng, 0.2, ("require-client-classes", ["late"]))))

    subnets, networks = [], []
    for name, n, mac in HOSTS:
        ranges = shuffled(rng, [f"10.{n}.0.100 - 10.{n}.0.127", f"10.{n}.0.128/26"])
        guards = rng.choice([["KNOWN", "UNKNOWN"]] + [[it, f"not-{it}"] for it in names])
        pools = [requiring({"pool": it, "client-class": guard}) for it, guard in zip(ranges, guards)]
        pools = rng.choice([pools, [requiring({"pool": ranges[0]})]])
        host = {"hw-address": mac, "hostname": name, "ip-address": reserved_address(rng, n)}
        host = level(host | dict(maybe(rng, 0.4, ("client-classes", ["assigned"]))))
        subnet = requiring({"id": n, "subnet": f"10.{n}.0.0/24", "pools": pools, "reservations": [host]})
        if rng.random() < 0.4:
            networks.append(requiring({"name": f"net{n}", "subnet4": [subnet]}))
        else:
            subnets.append(subnet)
    server = {
        "interfaces-config": {"interfaces": [f"eth{n}" for n in SUBNETS]},
        "lease-database": {"type": "memfile", "persist": False},
        "client-classes": classes,
        "subnet4": subnets,
        "shared-networks": networks,
    }
    lines = json.dumps({"Dhcp4": level(server)}, indent=1).splitlines()
    comments = [""] * 20 + [" // a comment", ' # a "comment', " /* a {\n comment */"]
    return "".join(f"{line}{rng.choice(comments)}\n" for line in lines), HOSTS


GENERATORS = {"dhcpd": dhcpd, "dnsmasq": dnsmasq, "kea": kea}
