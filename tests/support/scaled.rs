//! Inputs that grow in one dimension, for the growth tests and for `cargo xtask bench`.
//!
//! `xtask` includes this file, so the file uses only the standard library. The inputs of
//! `cargo xtask bench` must also be valid for older commits.

/// Concatenates `item` for each number in `0..n`.
pub fn each(n: usize, item: impl Fn(usize) -> String) -> String {
    (0..n).map(item).collect()
}

/// Returns the first three parts of the addresses in the `i`-th subnet.
pub fn network(i: usize) -> String {
    format!("10.{}.{}", 1 + i / 250, i % 250)
}

/// Returns the start of a scenario with one large subnet, `lan`.
pub fn lan(duration: &str) -> String {
    format!("title = 'scaled'\nduration = '{duration}'\nsubnet.lan = '10.1.0.0/16'\n")
}

/// Returns the start of a scenario with the subnet `hq` and the `n` subnets `s0`, `s1` and so on.
pub fn subnets(duration: &str, n: usize) -> String {
    format!("title = 'scaled'\nduration = '{duration}'\nsubnet.hq = '10.0.0.0/24'\n")
        + &each(n, |i| format!("subnet.s{i} = '{}.0/24'\n", network(i)))
}

/// Returns a router that joins all the [`subnets`], and has the further keys `keys`.
pub fn core_router(n: usize, keys: &str) -> String {
    format!("[router.core]\non = ['hq'{}]\n{keys}\n", each(n, |i| format!(", 's{i}'")))
}

/// Returns a scenario with `n` WINS servers that all replicate with each other, and 20 clients each.
pub fn mesh(n: usize) -> String {
    let server = |i| {
        let partners = each(n, |j| if i == j { String::new() } else { format!("'w{j}', ") });
        format!(
            "[host.w{i}]\non = 'lan'\nwins = {{ partners = [{partners}], pull_interval = '30min' }}
            [host.'c{i}-{{1..20}}']\non = 'lan'\nboot = '00:02..01:00'\nnbt.servers = ['w{i}']\n"
        )
    };
    lan("6h")
        + &each(n, server)
        + "[[expect]]\ngoal = 'agree'\ndatabases_agree = true\nafter = '01:00'\nwithin = '2h'\n"
}

/// Returns a scenario with a star of `n` fast WINS servers, which have 510 names each, and one partition.
pub fn star(n: usize) -> String {
    let site = |i| {
        let partners = if i == 0 { format!("'w{{1..{}}}'", n - 1) } else { "'w0'".into() };
        format!(
            "[link.l{i}]\njoins = ['s{i}', 'hq']\ndelay = '10ms'
            [host.w{i}]\non = 's{i}'\nwins = {{ partners = [{partners}], pull_interval = '15min' }}
            cpu = {{ registration = '100us', replication = '10us', query = '50us', release = '100us' }}
            disk = {{ write = '20us', read = '20us', per_page = '20us', sync = '1ms' }}
            [host.'c{i}-{{1..170}}']\non = 's{i}'\nboot = '00:05..01:30'\nnbt.servers = ['w{i}', 'w{}']\n",
            (i + 1) % n
        )
    };
    subnets("6h", n)
        + &each(n, site)
        + "[[fault]]\nat = '01:00'\nlasts = '40min'\nlink_down = 'l1'\n"
}

/// Returns a scenario with `n` branches. Each has a subnet, a router, three clients and a link
/// to the only WINS server.
pub fn branches(n: usize) -> String {
    let branch = |i| {
        format!(
            "[router.r{i}]\non = 's{i}'\n[link.l{i}]\njoins = ['core', 'r{i}']
            [host.'d{i}-{{1..3}}']\non = 's{i}'\nboot = '00:02..00:20'\nnbt.servers = ['wins']\n"
        )
    };
    subnets("3h", n)
        + "[router.core]\non = 'hq'\n[host.wins]\non = 'hq'\nwins = {}\n"
        + &each(n, branch)
        + "[workload.day.lookups]\nhosts = 'clients'\nnames = ['d0-*']\nevery = '5min'\nfrom = '00:30'\n"
}

/// Returns the [`branches`] scenario, in which each link fails once.
pub fn failing_links(n: usize) -> String {
    let fault =
        |i| format!("[[fault]]\nbetween = '00:40..02:30'\nlasts = '2min'\nlink_down = 'l{i}'\n");
    branches(n) + &each(n, fault)
}

/// Returns a scenario with the two-node cluster `mars`, whose first node loses power. `node_keys`
/// are further keys of both nodes.
pub fn cluster(node_keys: &str) -> String {
    format!(
        "{}[host.'node-{{1..2}}']\non = 'lan'\nprofile = 'w2k'\n{node_keys}
        [cluster.mars]\nnodes = ['node-1', 'node-2']\nnetworks = {{ lan = 'all' }}
        quorum = 'quorum'\naddress = '10.1.200.1'\ndisk.quorum = {{ letter = 'Q' }}
        [[fault]]\nat = '00:10'\nlasts = '5min'\npower_cut = 'node-1'
        [[expect]]\nalways = 'rules'\nno_violation = true\n",
        lan("30min")
    )
}

/// Returns a [`cluster`] with `n` groups, each with an address, a name and a service.
pub fn cluster_groups(n: usize) -> String {
    let group = |i: usize| {
        let address = format!("10.1.{}.{}", 201 + i / 250, 1 + i % 250);
        format!(
            "[cluster.mars.group.g{i}.resource]
            ip{i} = {{ type = 'ip-address', address = '{address}' }}
            name{i} = {{ type = 'network-name', name = 'G{i}', depends_on = ['ip{i}'] }}
            s{i} = {{ type = 'generic-service', service = 'S{i}', depends_on = ['name{i}'] }}\n"
        )
    };
    cluster(&each(n, |i| format!("service.S{i} = {{ starts_in = '1s' }}\n"))) + &each(n, group)
}

/// Returns a Server 2022 cluster with four nodes in two sites and `n` availability groups, each with a
/// listener. The first node loses power.
pub fn availability_groups(n: usize) -> String {
    two_site_cluster(n, "", "")
}

/// Like [`availability_groups`], but leaves no assumption open, so that `run` simulates only once.
pub fn settled_availability_groups(n: usize) -> String {
    let owners = "starts_on = 'node-0'\npreferred = ['node-0']";
    let cluster_keys =
        format!("prefers_same_site = true\n[cluster.prod.group.cluster-group]\n{owners}");
    two_site_cluster(n, &cluster_keys, owners)
}

fn two_site_cluster(groups: usize, cluster_keys: &str, group_keys: &str) -> String {
    let node = |i: usize| {
        format!(
            "[host.node-{i}]\non = 's{}'\nprofile = 'w2022'
            dns = {{ servers = ['dc'], domain = 'corp.example' }}\n",
            i % 2
        )
    };
    let group = |i: usize| {
        let host = format!("{}.{}", 200 + i / 250, 1 + i % 250);
        format!(
            "[cluster.prod.group.g{i}]\n{group_keys}\n[cluster.prod.group.g{i}.resource]
            ip{i}-0 = {{ type = 'ip-address', address = '10.1.{host}' }}
            ip{i}-1 = {{ type = 'ip-address', address = '10.2.{host}' }}
            name{i} = {{ type = 'network-name', name = 'APP{i}', depends_on = ['ip{i}-0 or ip{i}-1'] }}
            ag{i} = {{ type = 'availability-group', depends_on = ['name{i}'] }}\n"
        )
    };
    format!(
        "title = 'scaled'\nduration = '10min'
        subnet = {{ office = '10.100.0.0/16', s0 = '10.1.0.0/16', s1 = '10.2.0.0/16' }}
        link.office-s0.joins = ['office', 's0']\nlink.office-s1.joins = ['office', 's1']
        link.wan-1.joins = ['s0', 's1']
        [[fault]]\nat = '5min'\nlasts = '2min'\npower_cut = 'node-0'
        [host.dc]\non = 'office'\nprofile = 'w2022'\ndns_server.zones = [{{ name = 'corp.example' }}]
        [host.files]\non = 's0'\nsite = 's0'\nprofile = 'w2022'\n{}
        [cluster.prod]\nnodes = 'node-*'\nfile_share_witness = 'files'
        networks = {{ s0 = 'all', s1 = 'all' }}
        sites = {{ s0 = ['node-0', 'node-2'], s1 = ['node-1', 'node-3'] }}\n{cluster_keys}\n{}",
        each(4, node),
        each(groups, group)
    )
}

/// Returns a [`cluster`] with a checkpointed key in which one value changes every second.
/// `contents` are the further lines of the key in a `.reg` file.
pub fn checkpointed_key(contents: &str) -> String {
    cluster(&format!(
        "registry = '''\nWindows Registry Editor Version 5.00\n
[HKEY_LOCAL_MACHINE\\Software\\Counter]\n{contents}'''
        service.Counter.writes = {{ key = 'Software\\Counter', value = 'Count', every = '1s' }}"
    )) + "[cluster.mars.group.count.resource.counter]\ntype = 'generic-service'
        service = 'Counter'\ncheckpoints = ['Software\\Counter']\n"
}

/// Returns a [`checkpointed_key`] with `n` values.
pub fn registry_values(n: usize) -> String {
    checkpointed_key(&each(n, |i| format!("\"V{i}\"=dword:{i:08x}\n")))
}

/// Returns a scenario with `n` DHCP scopes, each with 100 reservations.
pub fn scopes(n: usize) -> String {
    let scope = |i| {
        let net = network(i);
        format!(
            "[host.'d{i}-{{1..100}}']\non = 's{i}'\ndhcp = true
            [[host.dc.dhcp_server.scopes]]\nsubnet = 's{i}'\nrange = '{net}.100..{net}.220'
            reserve.'d{i}-{{1..100}}' = ['{net}.100..{net}.199']\n"
        )
    };
    subnets("1h", n)
        + &core_router(n, "dhcp_relay = ['dc']")
        + "[host.dc]\non = 'hq'\n"
        + &each(n, scope)
}

/// Returns the names and contents of the exports of a site with `n` clients, 100 in each subnet, for
/// `winstorm import`. A fifth of the clients and one server are missing from DNS.
pub fn site(n: usize) -> [(&'static str, String); 4] {
    let servers = ["wins-a", "wins-b", "erp", "dc-1", "files"].into_iter().zip(2..);
    let servers =
        servers.map(|(name, i)| (name.to_string(), format!("10.20.1.{i}"), name != "erp"));
    let clients = (0..n).map(|i| {
        (format!("pc-{}", i + 1), format!("10.20.{}.{}", 2 + i / 100, 100 + i % 100), i % 5 != 0)
    });
    let mut zone = "$ORIGIN site.example.\n@ IN SOA dc-1 hostmaster ( 1 900 600 86400 3600 )\n\
                    @ NS dc-1\n@ 0 WINS L2 C900 ( 10.20.1.2 )\n"
        .to_string();
    let (mut records, mut version) = (String::new(), 0);
    let mut record = |name: &str, suffix: u8, kind: u8, address: &str| {
        let name = name.to_uppercase();
        version += 1;
        records += &format!(
            "10.20.1.2,\"{name:15}\",{suffix},17,{kind},0,0,{version},0,1800028707,1,{address}\n"
        );
    };
    record("site", 0x1B, 0, "10.20.1.5");
    record("site", 0x1C, 2, "10.20.1.5");
    for (name, address, is_in_dns) in servers.chain(clients) {
        record(&name, 0x00, 0, &address);
        record(&name, 0x20, 0, &address);
        if is_in_dns {
            zone += &format!("{name} A {address}\n");
        }
    }
    let settings = "set optionvalue 6 IPADDRESS \"10.20.1.5\"
        set optionvalue 15 STRING \"site.example\"
        set optionvalue 44 IPADDRESS \"10.20.1.2\" \"10.20.1.3\"
        set optionvalue 46 BYTE \"8\"
        set optionvalue 51 DWORD \"28800\"\n"
        .to_string()
        + &each(1 + n.div_ceil(100), |i| {
            let net = format!("10.20.{}", i + 1);
            format!(
                "add scope {net}.0 255.255.255.0 \"Floor{i}\"
                Scope {net}.0 Add iprange {net}.100 {net}.220
                Scope {net}.0 set optionvalue 3 IPADDRESS \"{net}.1\"\n"
            )
        });
    let dhcp = settings.lines().map(|line| format!("Dhcp Server \\\\10.20.1.5 {}\n", line.trim()));
    let partners = "wins server 10.20.1.2 add partner server=10.20.1.3 type=2\n\
                    wins server 10.20.1.3 add partner server=10.20.1.2 type=2\n";
    [
        ("dhcp.txt", dhcp.collect()),
        ("records.txt", records),
        ("wins.txt", partners.into()),
        ("zone.txt", zone),
    ]
}
