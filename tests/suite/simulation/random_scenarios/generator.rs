//! Generates valid random scenarios that mix all protocols, topologies, faults and steps.
//!
//! A scenario is a pure function of its number. Its network, steps and faults are separate texts,
//! so that a test can combine one network with faults of its own.
//!
//! Every network has a working day: hosts start, shut down and move until the run ends.

use crate::clients::generator::LINE_RATES;
use std::net::Ipv4Addr;
use winstorm_base::{RngFactory, RngStream};

/// The length of every scenario, in seconds.
pub(crate) const DURATION_S: u64 = 1500;
/// The time by which every host has booted and the cluster has formed, in seconds.
pub(super) const SETTLED_S: u64 = 300;

/// The time in which a server of a [`Generator::pulling`] network stores a replica, in microseconds.
pub(crate) const STORE_TIME_US: u64 = 2000;
/// The hosts of the working day, other than those that boot late.
const DAY_HOSTS: [&str; 3] = ["dc-*", "desk-*", "laptop-*"];

/// The purpose for which a network is made.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Kind {
    /// See [`Generator::new`].
    Mixed,
    /// See [`Generator::pulling`].
    Pulling,
}

/// A WINS server. Its partners are the servers before and after it.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Server {
    pub address: Ipv4Addr,
    pub pull_interval_s: u64,
}

/// A fault that stops a WINS server or separates two, once or repeatedly. Times are in seconds.
#[derive(Clone, Debug)]
pub(crate) struct Outage {
    pub label: String,
    /// The entry of the scenario.
    pub text: String,
    /// The end of the last occurrence.
    pub end: u64,
    /// Whether a server boots at the end.
    pub ends_with_boot: bool,
}

/// A random network, and the source of further random choices.
pub(crate) struct Generator {
    rng: RngStream,
    kind: Kind,
    /// The scenario without steps and faults.
    pub network: String,
    subnets: Vec<String>,
    /// The fault that separates two of the subnets, if there are several.
    backbone_fault: Option<String>,
    wins_servers: Vec<String>,
    /// The settings of `wins_servers`, in the same order.
    pub servers: Vec<Server>,
    /// The times at which the hosts `late-1`, `late-2` and so on are powered on, in seconds.
    late_boots: Vec<u64>,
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
        let mut generator = Generator::empty(number, Kind::Mixed);
        // Cycling through the protocols covers each of them in even the shortest series.
        let (has_dhcp, has_dns) = (number % 4 < 2, number % 5 < 2);
        (generator.has_browsers, generator.has_cluster) =
            (number % 2 == 1, number.is_multiple_of(3));
        generator.add_topology(has_dhcp);
        let count = generator.pick(&[1, 2, 2, 3]).parse().expect("a number");
        generator.add_wins_servers(count);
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
        generator.add_working_day();
        generator
    }

    /// Generates a network that has only two to four WINS servers and a working day.
    ///
    /// The servers are fast and send no notifications. They register no names of their own, so that every
    /// change shows on the wire. Only the names of the domain can have two owners, and seldom do.
    pub(crate) fn pulling(number: u64) -> Generator {
        let mut generator = Generator::empty(number, Kind::Pulling);
        generator.add_topology(false);
        let count = generator.between(generator.subnets.len().max(2) as u64, 4);
        generator.add_wins_servers(count);
        generator.add_working_day();
        generator
    }

    fn empty(number: u64, kind: Kind) -> Generator {
        Generator {
            rng: RngFactory::new(number).stream("scenario"),
            kind,
            network: format!(
                "title = 'random scenario {number}'\nseed = {number}\nduration = '{DURATION_S}s'\n"
            ),
            subnets: Vec::new(),
            backbone_fault: None,
            wins_servers: Vec::new(),
            servers: Vec::new(),
            late_boots: Vec::new(),
            clients: Vec::new(),
            other_servers: Vec::new(),
            has_browsers: false,
            has_cluster: false,
        }
    }

    /// Returns the overrides with which no host is powered on, shut down or moved from `at` seconds on,
    /// except to finish what began earlier.
    pub(crate) fn quiet_from(&self, at: u64) -> Vec<String> {
        let mut overrides = vec![format!("workload.day.churn.until={at}s")];
        if self.subnets.len() > 1 {
            overrides.push(format!("workload.travel.roaming.until={at}s"));
        }
        for (n, &boot) in (1..).zip(&self.late_boots) {
            if boot >= at {
                overrides.push(format!("host.late-{n}.boot=off"));
            }
        }
        overrides
    }

    /// Returns one to three outages of a [`Generator::pulling`] network. They may overlap and repeat, and
    /// all end before the run does.
    pub(crate) fn replication_outages(&mut self) -> Vec<Outage> {
        assert!(self.kind == Kind::Pulling, "only there does the backbone separate two servers");
        // A fault that finds its server off has no effect, so each takes another server.
        let mut servers = self.wins_servers.clone();
        self.rng.shuffle(&mut servers);
        servers.truncate(self.between(1, 3) as usize);
        let mut outages = Vec::new();
        for (index, server) in servers.iter().enumerate() {
            let ends_with_boot = self.between(0, 2) == 0;
            let action = if ends_with_boot {
                format!("{} = '{server}'", self.pick(&["crash", "power_cut", "reboot"]))
            } else {
                let n = self.between(2, self.servers.len() as u64);
                let mut all = vec![
                    format!("pause = '{server}'"),
                    format!("block = {{ to = '{server}', ports = [42] }}"),
                    format!("partition = ['wins-{}', 'wins-{n}']", n - 1),
                ];
                all.extend(self.backbone_fault.clone());
                self.pick(&all)
            };
            let (label, at) = (format!("f{index}"), self.between(SETTLED_S, 600));
            let lasts =
                if self.between(0, 3) == 0 { self.between(1, 10) } else { self.between(11, 300) };
            let mut text = fault(&label, at, Some(lasts), &action);
            let mut end = at + lasts;
            if lasts < 150 && self.between(0, 1) == 0 {
                // A server has time to boot between two occurrences.
                let (every, repeats) = (lasts + self.between(45, 90), self.between(1, 2));
                text += &format!("every = '{every}s'\nuntil = '{}s'\n", at + repeats * every + 1);
                end += repeats * every;
            }
            outages.push(Outage { label, text, end, ends_with_boot });
        }
        outages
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
            let text = fault(&format!("f{n}"), at, lasts, &self.fault_action());
            match lasts {
                Some(lasts) if self.between(0, 2) == 0 => {
                    text + &format!("every = '{}s..{}s'\n", lasts + 10, lasts + 200)
                }
                _ => text,
            }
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
        let fixed = nodes.chain(["files", "idle"]).chain(DAY_HOSTS).map(String::from);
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

    /// Returns one or two of the WINS servers, as a TOML array. A client of two can give a name two owners.
    fn some_wins_servers(&mut self) -> String {
        let mut all = self.wins_servers.clone();
        self.rng.shuffle(&mut all);
        all.truncate(if self.kind == Kind::Pulling { 1 } else { self.between(1, 2) as usize });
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
            let rate = self.pick(LINE_RATES);
            self.line(&format!(
                "link.wan{n} = {{ joins = {joins}, delay = '{delay}ms', bandwidth = '{rate}' }}"
            ));
            self.backbone_fault = Some(format!("link_down = 'wan{n}'"));
        }
    }

    /// Adds `count` WINS servers that replicate in a chain.
    fn add_wins_servers(&mut self, count: u64) {
        self.wins_servers = (1..=count).map(|n| format!("wins-{n}")).collect();
        for n in 1..=count {
            let neighbors =
                [n - 1, n + 1].into_iter().filter(|neighbor| (1..=count).contains(neighbor));
            let partners = Vec::from_iter(neighbors.map(|neighbor| format!("wins-{neighbor}")));
            let subnets = self.subnets.len() as u64;
            let (subnet, pull_interval_s) = match self.kind {
                Kind::Mixed => (self.between(1, subnets), 60 * self.between(2, 6)),
                Kind::Pulling => (n.min(subnets), self.between(60, 200)),
            };
            let interval = format!("pull_interval = '{pull_interval_s}s'");
            let settings = match self.kind {
                Kind::Mixed if count == 1 => "wins = true".into(),
                Kind::Mixed => format!("wins = {{ partners = {partners:?}, {interval} }}"),
                Kind::Pulling => format!(
                    "wins = {{ pull_from = {partners:?}, {interval} }}, nbt.servers = [], cpu = \
                     {{ registration = '1ms', query = '300us', replication = '{STORE_TIME_US}us' }}"
                ),
            };
            let address = Ipv4Addr::new(10, subnet as u8, 0, 200 + n as u8);
            let profile = self.pick(&["nt40", "w2k", "w2k3"]);
            self.line(&format!(
                "host.wins-{n} = {{ on = 's{subnet}', address = '{address}', profile = '{profile}', \
                 {settings} }}"
            ));
            self.servers.push(Server { address, pull_interval_s });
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
    }

    /// Adds the [`DAY_HOSTS`], and hosts that boot at any time of the run.
    fn add_working_day(&mut self) {
        let mut servers = self.some_wins_servers();
        for (n, role) in [(1, "pdc"), (2, "bdc")] {
            let on = self.subnet();
            self.line(&format!(
                "host.dc-{n} = {{ on = '{on}', boot = '10s..{}s', \
                 nbt = {{ servers = {servers}, domain = 'CORP', role = '{role}' }} }}",
                // The backup controller may join its group during a fault.
                if n == 1 { 60 } else { 2 * SETTLED_S }
            ));
            if self.kind == Kind::Mixed || self.between(0, 5) == 0 {
                servers = self.some_wins_servers();
            }
        }
        for name in ["desk-1", "desk-2", "desk-3", "desk-4", "laptop-1", "laptop-2"] {
            let on = self.subnet();
            self.add_workstation(name, &on, "10s..60s");
        }
        for n in 1..=4 {
            let at = self.between(SETTLED_S, DURATION_S - 60);
            self.add_workstation(&format!("late-{n}"), "s1", &format!("{at}s"));
            self.late_boots.push(at);
        }
        let is_clean = self.between(0, 3) > 0;
        self.line(&format!(
            "workload.day.churn = {{ hosts = 'desk-*', every = '4min', off_for = '20s..3min', \
             clean = {is_clean}, from = '2min' }}"
        ));
        if self.subnets.len() > 1 {
            self.line(&format!(
                "workload.travel.roaming = {{ hosts = 'laptop-*', to = {:?}, every = '4min', \
                 from = '2min' }}",
                self.subnets
            ));
        }
    }

    fn add_workstation(&mut self, name: &str, on: &str, boot: &str) {
        let servers = self.some_wins_servers();
        let names = match self.kind {
            Kind::Mixed => "domain = 'CORP'",
            // Every server with a member would own the name of the workgroup.
            Kind::Pulling => "suffixes = ['00', '20']",
        };
        self.line(&format!(
            "host.{name} = {{ on = '{on}', boot = '{boot}', nbt = {{ servers = {servers}, {names} }} }}"
        ));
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
