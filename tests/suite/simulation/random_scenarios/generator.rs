//! Generates valid random scenarios that mix all protocols, topologies, faults and steps.
//!
//! A scenario is a pure function of its number. Its network, steps and faults are separate texts,
//! so that a test can combine one network with faults of its own.

use winstorm_base::{RngFactory, RngStream};

/// The length of every scenario, in seconds.
pub(super) const DURATION_S: u64 = 1500;
/// The time by which every host has booted and the cluster has formed, in seconds.
pub(super) const SETTLED_S: u64 = 300;

/// A random network, and the source of further random choices.
pub(super) struct Generator {
    rng: RngStream,
    /// The scenario without steps and faults.
    pub network: String,
    subnets: Vec<String>,
    /// The fault that separates two of the subnets, if there are several.
    backbone_fault: Option<String>,
    wins_servers: Vec<String>,
    /// The hosts that look up names.
    clients: Vec<String>,
    /// The DHCP and DNS servers.
    other_servers: Vec<String>,
    has_browsers: bool,
    /// Whether there is a cluster `c`, with the nodes `node-1` and `node-2` and the group `app`.
    has_cluster: bool,
}

impl Generator {
    /// Generates network `number`. It always has the subnet `s1`, the file server `files`, and the
    /// hosts `idle` and `spare`, which no other host needs. `spare` is never powered on.
    pub(super) fn new(number: u64) -> Generator {
        let mut generator = Generator {
            rng: RngFactory::new(number).stream("scenario"),
            network: format!(
                "title = 'random scenario {number}'\nseed = {number}\nduration = '{DURATION_S}s'\n"
            ),
            subnets: Vec::new(),
            backbone_fault: None,
            wins_servers: Vec::new(),
            clients: Vec::new(),
            other_servers: Vec::new(),
            has_browsers: false,
            has_cluster: false,
        };
        // Cycling through the protocols covers each of them in even the shortest series.
        let (has_dhcp, has_dns) = (number % 4 < 2, number % 5 < 2);
        (generator.has_browsers, generator.has_cluster) =
            (number % 2 == 1, number.is_multiple_of(3));
        generator.add_topology(has_dhcp);
        generator.add_wins_servers();
        if has_dhcp {
            generator.add_dhcp_server();
        }
        if has_dns {
            generator.add_dns_server();
        }
        generator.add_clients(has_dhcp, has_dns);
        if generator.has_cluster {
            generator.add_cluster();
        }
        generator.add_lookups();
        generator
    }

    /// Returns a number from `low` to `high`, inclusive.
    pub(super) fn between(&mut self, low: u64, high: u64) -> u64 {
        self.rng.between(low, high)
    }

    pub(super) fn pick(&mut self, all: &[impl ToString]) -> String {
        all[self.rng.below(all.len() as u64) as usize].to_string()
    }

    /// Returns up to four steps at random times.
    pub(super) fn steps(&mut self) -> String {
        let step = |_| {
            let (at, action) = (self.between(SETTLED_S, DURATION_S - 60), self.step_action());
            format!("[[step]]\nat = '{at}s'\n{action}\n")
        };
        (0..4).map(step).collect()
    }

    /// Returns one to four faults, which may overlap, repeat or never end.
    pub(super) fn faults(&mut self) -> String {
        let count = self.between(1, 4);
        let fault = |n| {
            let at = self.between(0, DURATION_S - 400);
            let lasts = (self.between(0, 3) > 0).then(|| self.between(1, 300));
            let repeats = lasts.is_some() && self.between(0, 4) == 0;
            let text = fault(&format!("f{n}"), at, lasts, &self.fault_action());
            text + if repeats { "every = '330s..390s'\n" } else { "" }
        };
        (0..count).map(fault).collect()
    }

    /// Returns the action of a fault that stops a server or separates it from other hosts.
    pub(super) fn outage(&mut self) -> String {
        let host = self.server();
        let mut all =
            ["crash", "power_cut", "pause"].map(|how| format!("{how} = '{host}'")).to_vec();
        let side = if self.wins_servers.contains(&host) { &host } else { "node-*" };
        let mut others = [self.hosts(), vec!["late-*".into(), "spare".into()]].concat();
        others.retain(|other| other != side && !(side == "node-*" && other.starts_with("node-")));
        all.push(format!("partition = ['{side}', {others:?}]"));
        all.extend(self.backbone_fault.clone());
        self.pick(&all)
    }

    /// Returns the action of a fault that interrupts the cluster, the browsers or DHCP, if the
    /// network has any of them.
    pub(super) fn service_outage(&mut self) -> String {
        let has_dhcp = self.other_servers.iter().any(|server| server == "dhcp");
        let all =
            [(self.has_cluster, "owner-of app"), (self.has_browsers, "files"), (has_dhcp, "dhcp")];
        let hosts = Vec::from_iter(
            all.into_iter().filter(|candidate| candidate.0).map(|candidate| candidate.1),
        );
        if hosts.is_empty() {
            return self.outage();
        }
        format!("{} = '{}'", self.pick(&["crash", "pause"]), self.pick(&hosts))
    }

    /// Returns a WINS server, or the cluster node that owns the group when a fault begins.
    pub(super) fn server(&mut self) -> String {
        match self.has_cluster && self.between(0, 5) > 0 {
            true => "owner-of app".into(),
            false => self.pick(&self.wins_servers.clone()),
        }
    }

    /// Returns the hosts that boot at the start.
    fn hosts(&self) -> Vec<String> {
        let nodes = ["node-1", "node-2"].into_iter().filter(|_| self.has_cluster);
        let fixed = nodes.chain(["files", "idle"]).map(String::from);
        let all = [&self.wins_servers[..], &self.other_servers, &self.clients].concat();
        all.into_iter().chain(fixed).collect()
    }

    fn fault_action(&mut self) -> String {
        let (host, server) = (self.pick(&self.hosts()), self.pick(&self.wins_servers.clone()));
        let (subnet, odds) = (self.subnet(), self.between(1, 100));
        let mut all = vec![
            self.outage(),
            self.outage(),
            format!("{} = '{host}'", self.pick(&["crash", "power_cut", "pause", "reboot", "wipe"])),
            format!("loss = {{ on = '{subnet}', odds = '{odds}%' }}"),
            format!("duplicate = {{ on = '{subnet}', odds = '{odds}%' }}"),
            format!("delay = {{ on = '{subnet}', by = '{}ms' }}", odds * 20),
            format!("block = {{ to = '{server}', ports = [{}] }}", self.pick(&[42, 137])),
            format!("clock_jump = {{ on = '{server}', by = '+{odds}h' }}"),
            format!("slow_disk = {{ on = '{server}', factor = {} }}", odds + 1),
            format!("full_disk = '{server}'"),
        ];
        if self.has_cluster {
            all.push(format!("cut_network = '{}'", self.pick(&["s1", "heart"])));
            all.push(format!("cable_pulled = '{}'", self.pick(&["node-1", "node-2"])));
            all.push(format!("disk_failed = '{}'", self.pick(&["quorum", "data"])));
        }
        self.pick(&all)
    }

    fn step_action(&mut self) -> String {
        let (client, server) =
            (self.pick(&self.clients.clone()), self.pick(&self.wins_servers.clone()));
        let n = self.between(1, 9);
        let mut all = vec![
            format!("shut_down = '{client}'"),
            format!("register = {{ on = '{client}', name = 'EXTRA{n}#20' }}"),
            format!("lookup = {{ on = '{client}', name = 'files' }}"),
            format!("send_datagram = {{ on = '{client}', to = '*' }}"),
            format!("stop_wins = '{server}'"),
            format!("scavenge = {{ on = '{server}' }}"),
            format!("delete_record = {{ on = '{server}', name = 'FILES#20' }}"),
            format!(
                "add_static = {{ on = '{server}', name = 'PRINTER{n}', addresses = ['10.1.0.24{n}'] }}"
            ),
        ];
        if self.has_browsers {
            all.push(format!("browse = {{ on = '{client}' }}"));
            all.push(format!("force_election = '{client}'"));
        }
        if self.has_cluster {
            all.push("move_group = { group = 'app' }".into());
            all.push("fail_resource = 'sql'".into());
            all.push(format!("kill_cluster_service = 'node-{}'", n % 2 + 1));
        }
        self.pick(&all)
    }

    fn line(&mut self, text: &str) {
        self.network.extend([text, "\n"]);
    }

    fn subnet(&mut self) -> String {
        self.pick(&self.subnets.clone())
    }

    /// Returns one or two of the WINS servers, as a TOML array.
    fn some_wins_servers(&mut self) -> String {
        let mut all = self.wins_servers.clone();
        self.rng.shuffle(&mut all);
        all.truncate(self.between(1, 2) as usize);
        format!("{all:?}")
    }

    /// Adds up to three subnets, joined by one router or by a chain of links.
    fn add_topology(&mut self, has_dhcp: bool) {
        let count = self.between(1, 3);
        for n in 1..=count {
            self.line(&format!("subnet.s{n} = '10.{n}.0.0/24'"));
            self.subnets.push(format!("s{n}"));
        }
        let relay = if has_dhcp { ", dhcp_relay = ['dhcp']" } else { "" };
        if count > 1 && self.between(0, 1) == 0 {
            self.line(&format!("router.r = {{ on = {:?}{relay} }}", self.subnets));
            self.backbone_fault = Some("router_down = 'r'".into());
            return;
        }
        for n in (1..=count).filter(|_| count > 1) {
            let relay = if n > 1 { relay } else { "" };
            self.line(&format!("router.r{n} = {{ on = ['s{n}']{relay} }}"));
        }
        for n in 2..=count {
            let (joins, delay) = (format!("['r{}', 'r{n}']", n - 1), self.between(1, 80));
            self.line(&format!("link.wan{n} = {{ joins = {joins}, delay = '{delay}ms' }}"));
            self.backbone_fault = Some(format!("link_down = 'wan{n}'"));
        }
    }

    /// Adds up to three WINS servers that replicate in a chain.
    fn add_wins_servers(&mut self) {
        let count = self.pick(&[1, 2, 2, 3]).parse().expect("a number");
        self.wins_servers = (1..=count).map(|n: u32| format!("wins-{n}")).collect();
        for n in 1..=count {
            let neighbors =
                [n - 1, n + 1].into_iter().filter(|neighbor| (1..=count).contains(neighbor));
            let partners = Vec::from_iter(neighbors.map(|neighbor| format!("wins-{neighbor}")));
            let (on, profile) = (self.subnet(), self.pick(&["nt40", "w2k", "w2k3"]));
            let wins = match count {
                1 => "true".into(),
                _ => format!(
                    "{{ partners = {partners:?}, pull_interval = '{}min' }}",
                    self.between(2, 6)
                ),
            };
            self.line(&format!(
                "host.wins-{n} = {{ on = '{on}', profile = '{profile}', wins = {wins} }}"
            ));
        }
    }

    fn add_dhcp_server(&mut self) {
        let scope = |n| format!("{{ subnet = 's{n}', range = '10.{n}.0.100..10.{n}.0.120' }}");
        let scopes = Vec::from_iter((1..=self.subnets.len()).map(scope)).join(", ");
        let (lease, wins) = (self.between(5, 30), self.some_wins_servers());
        self.line(&format!(
            "host.dhcp = {{ on = 's1', dhcp_server = {{ lease = '{lease}min', wins = {wins}, \
             node_type = 'H', scopes = [{scopes}] }} }}"
        ));
        self.other_servers.push("dhcp".into());
    }

    fn add_dns_server(&mut self) {
        let on = self.subnet();
        self.line(&format!(
            "host.dns = {{ on = '{on}', profile = 'w2k3', dns_server.zones = [{{ name = 'corp.example' }}] }}"
        ));
        self.other_servers.push("dns".into());
    }

    fn add_clients(&mut self, has_dhcp: bool, has_dns: bool) {
        let (on, servers) = (self.subnet(), self.some_wins_servers());
        let dns = ", dns = { servers = ['dns'], domain = 'corp.example' }";
        let browser = if self.has_browsers { ", browser = true" } else { "" };
        self.line(&format!(
            "host.files = {{ on = '{on}', profile = 'w2k', boot = '5s', nbt.servers = {servers}{}{browser} }}",
            if has_dns { dns } else { "" }
        ));
        self.line("host.idle = { on = 's1' }\nhost.spare = { on = 's1', boot = 'off' }");
        for n in 1..=self.between(2, 4) {
            let profile = self.pick(&["nt40", "w95", "w98", "w2k", "xp", "samba"]);
            let dns = if has_dns && ["w2k", "xp"].contains(&&*profile) { dns } else { "" };
            let address = match self.pick(&["B", "P", "P", "M", "H", "H"]).as_str() {
                _ if has_dhcp && n % 2 == 0 => "dhcp = true".into(),
                "B" => "nbt.node_type = 'B'".into(),
                kind => format!(
                    "nbt = {{ node_type = '{kind}', servers = {} }}",
                    self.some_wins_servers()
                ),
            };
            let on = self.subnet();
            self.line(&format!(
                "host.pc-{n} = {{ on = '{on}', profile = '{profile}', boot = '10s..60s', {address}{dns}{browser} }}"
            ));
            self.clients.push(format!("pc-{n}"));
        }
        // A host that boots late gives the servers something to replicate during a fault.
        for n in 1..=2 {
            let (at, servers) =
                (self.between(SETTLED_S, DURATION_S - 300), self.some_wins_servers());
            self.line(&format!(
                "host.late-{n} = {{ on = 's1', boot = '{at}s', nbt.servers = {servers} }}"
            ));
        }
    }

    fn add_cluster(&mut self) {
        let (profile, servers) = (self.pick(&["w2k", "w2k3"]), self.some_wins_servers());
        self.line(&format!(
            "subnet.heart = '10.9.0.0/24'
host.'node-{{1..2}}' = {{ on = 's1', also_on = 'heart', profile = '{profile}', \
nbt.servers = {servers}, service.Sql = {{}} }}
cluster.c.nodes = ['node-1', 'node-2']
cluster.c.networks = {{ s1 = 'all', heart = 'internal' }}
cluster.c.quorum = 'quorum'
cluster.c.disk = {{ quorum.letter = 'Q', data.letter = 'F' }}
cluster.c.group.app.resource.data = {{ type = 'physical-disk' }}
cluster.c.group.app.resource.ip = {{ type = 'ip-address', address = '10.1.0.60' }}
cluster.c.group.app.resource.name = {{ type = 'network-name', name = 'APP', depends_on = 'ip' }}
cluster.c.group.app.resource.sql = {{ type = 'generic-service', service = 'Sql', depends_on = 'data' }}"
        ));
    }

    fn add_lookups(&mut self) {
        let names = if self.has_cluster { "['files', 'APP']" } else { "['files']" };
        let (every, cache) = (self.between(30, 90), self.between(0, 3) == 0);
        self.line(&format!(
            "workload.w.lookups = {{ hosts = 'pc-*', names = {names}, every = '{every}s', \
             from = '2min', cache = {cache} }}"
        ));
    }
}

/// Returns a fault that starts at `at` seconds and lasts for `lasts` seconds, or never ends.
pub(super) fn fault(label: &str, at: u64, lasts: Option<u64>, action: &str) -> String {
    let lasts = lasts.map_or(String::new(), |lasts| format!("lasts = '{lasts}s'\n"));
    format!("[[fault]]\nlabel = '{label}'\nat = '{at}s'\n{lasts}{action}\n")
}
