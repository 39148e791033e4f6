//! Generates small networks of one to three sites, and knows what it has put into each site.
//!
//! The servers are on the subnets `room1` and so on, or on `hub`. The only client is `pc`, on `office`.
//! The host `laptop` comes and goes, and moves between `office` and `hub`, but uses no service.
//! Neither `hub` nor `office` is in a site, so that the client outlasts every failure.

use crate::clients::generator::LINE_RATES;
use winstorm_base::{RngFactory, RngStream};
use winstorm_scenario::Plan;

const USES_DNS: &str = "dns = { servers = ['dc'], domain = 'corp.example' }";
const USES_WINS: &str = "nbt.servers = ['dc']";
const RECONNECTING: &str = "client = 'windows-odbc', keeps_connection = false";
/// The versions whose nodes must all be on one subnet, and which always have a quorum disk.
const SERVER_CLUSTERS: &[&str] = &["nt40", "w2k", "w2k3"];
const EARLY_FAILOVER_CLUSTERS: &[&str] = &["w2008r2", "w2012", "w2012r2"];
/// The versions that can have a cloud witness.
const LATE_FAILOVER_CLUSTERS: &[&str] = &["w2016", "w2019", "w2022", "w2025"];

/// A scenario without faults. Its cluster, if it has one, is `prod` with the group `sales`.
#[derive(Default)]
pub(super) struct Network {
    pub seed: u64,
    /// The lines of the scenario. All keys are dotted, so that further lines can follow.
    lines: Vec<String>,
    /// The overrides that each give one assumption another value.
    pub alternatives: Vec<String>,
    /// Whether groups have the key `starts_on`.
    pub is_failover_cluster: bool,
    pub has_programs: bool,
    has_sql_server: bool,
    /// Whether the programs make a connection for each request.
    pub reconnects: bool,
    pub sites: u64,
    /// Whether `room1` is the only room, and spans all sites.
    is_stretched: bool,
    disks: Vec<&'static str>,
    /// For each thing in a site, the number of the site and the fault that takes the thing out.
    contents: Vec<(u64, String)>,
}

/// Something that can be lost for good.
pub(super) struct Part {
    /// The phrase by which a reader would look for the part in a table.
    pub title: String,
    /// The key and value of the fault.
    pub fault: String,
    /// The faults that take out the part piece by piece.
    pub pieces: Vec<String>,
}

#[derive(Copy, Clone, PartialEq, Eq)]
enum Topology {
    Star,
    Chain,
    Ring,
    CoreRouter,
}

#[derive(Copy, Clone)]
enum Witness {
    None,
    Disk,
    Share,
    Cloud,
}

impl Part {
    fn new(title: String, key: &str, name: &str) -> Part {
        let fault = format!("{key} = '{name}'");
        Part { title, pieces: vec![fault.clone()], fault }
    }
}

impl Network {
    /// Generates network `number`. Consecutive numbers cycle through the versions of clusters, and then
    /// through WINS and DNS without a cluster.
    pub(super) fn generate(number: u64) -> Network {
        let random = &mut RngFactory::new(number).stream("claims");
        let versions = [LATE_FAILOVER_CLUSTERS, EARLY_FAILOVER_CLUSTERS, SERVER_CLUSTERS].concat();
        let turn = number as usize % (versions.len() + 2);
        let version = versions.get(turn).copied();
        let nodes = if matches!(version, Some("nt40" | "w2k")) { 2 } else { random.between(2, 4) };

        let mut network = Network::new(number, random.between(1, nodes.min(3)));
        network.is_stretched = network.sites > 1
            && version.is_some_and(|own| SERVER_CLUSTERS.contains(&own) || random.below(5) == 0);
        let topology =
            pick(&[Topology::Star, Topology::Chain, Topology::Ring, Topology::CoreRouter], random);
        // Without nodes a room may be empty, and then nothing else tells its site.
        let names_sites = version.is_none() || random.below(2) == 0;
        network.add_subnets(topology, names_sites, network.draw_site(random));
        network.add_name_server(network.draw_site(random));
        network.add_working_day();

        let Some(version) = version else {
            network.add_lookups(turn == versions.len(), network.draw_site(random));
            return network;
        };
        network.add_cluster(version, nodes);
        let witness = if SERVER_CLUSTERS.contains(&version) {
            Witness::Disk
        } else if EARLY_FAILOVER_CLUSTERS.contains(&version) {
            pick(&[Witness::None, Witness::Disk, Witness::Share], random)
        } else {
            pick(&[Witness::None, Witness::Disk, Witness::Share, Witness::Cloud], random)
        };
        network.add_witness(witness, network.draw_site(random));
        let is_availability_group = network.is_failover_cluster && random.below(3) == 0;
        network.add_group(is_availability_group);
        if !is_availability_group && random.below(2) == 0 {
            network.add_disk("data", 'S', network.draw_site(random));
            network.add("cluster.prod.group.sales.resource.data.type = 'physical-disk'");
        }
        let programs = [
            "client = 'windows-odbc', multi_subnet_failover = true",
            "client = 'windows-sqlclient'",
            RECONNECTING,
        ];
        network.add_client((random.below(2) == 0).then(|| pick(&programs, random)));
        network
    }

    /// Returns two nodes and a file share witness in one room, two links away from their client.
    pub(super) fn two_nodes() -> Network {
        let mut network = Network::new(1, 1);
        network.add_subnets(Topology::Star, false, None);
        network.add_name_server(Some(1));
        network.add_cluster("w2019", 2);
        network.add_witness(Witness::Share, Some(1));
        network.add_group(false);
        network.add_client(None);
        network
    }

    pub(super) fn text(&self) -> String {
        self.lines.join("\n") + "\n"
    }

    /// Returns the parts of `plan`, which was loaded from this network, possibly with overrides.
    pub(super) fn parts(&self, plan: &Plan) -> Vec<Part> {
        let mut all = Vec::new();
        for host in plan.hosts.iter().filter(|host| !["pc", "laptop"].contains(&&*host.name)) {
            all.push(Part::new(host.name.clone(), "power_cut", &host.name));
        }
        for router in &plan.routers {
            all.push(Part::new(format!("router {}", router.name), "router_down", &router.name));
        }
        for link in &plan.links {
            all.push(Part::new(format!("link {}", link.name), "link_down", &link.name));
        }
        for subnet in &plan.subnets {
            all.push(Part::new(format!("subnet {}", subnet.name), "subnet_down", &subnet.name));
        }
        for disk in &self.disks {
            all.push(Part::new(format!("shared disk {disk}"), "disk_failed", disk));
        }
        if self.has_sql_server {
            let fault =
                "service_crash = { on = 'owner-of sales', service = 'MSSQLSERVER' }".to_string();
            all.push(Part {
                title: "application app cannot start".into(),
                pieces: vec![fault.clone()],
                fault,
            });
        }
        for site in 1..=self.sites {
            let title = format!("site s{site}");
            let inside = self.contents.iter().filter(|(own, _)| *own == site);
            let pieces = inside.map(|(_, fault)| fault.clone()).collect();
            all.push(Part { pieces, ..Part::new(title.clone(), "power_cut", &title) });
            all.push(Part::new(format!("{title} cut off"), "site_cut_off", &format!("s{site}")));
        }
        all
    }

    fn new(seed: u64, sites: u64) -> Network {
        Network {
            seed,
            sites,
            lines: vec![format!("title = 'network {seed}'\nseed = {seed}\nduration = '30min'")],
            // A table may try the next seeds itself.
            alternatives: vec![format!("seed={}", seed + 1_000_000)],
            ..Network::default()
        }
    }

    fn add(&mut self, line: impl Into<String>) {
        self.lines.push(line.into());
    }

    fn rooms(&self) -> u64 {
        if self.is_stretched { 1 } else { self.sites }
    }

    /// Returns one of the sites, or `None` for a place outside them all.
    fn draw_site(&self, random: &mut RngStream) -> Option<u64> {
        Some(random.between(0, self.sites)).filter(|&site| site > 0)
    }

    /// Puts the thing that has the table at `path`, and that `fault` takes out, into `site`.
    fn place(&mut self, path: &str, site: Option<u64>, fault: String) {
        if let Some(site) = site {
            self.add(format!("{path}.site = 's{site}'"));
            self.contents.push((site, fault));
        }
    }

    fn add_subnets(&mut self, topology: Topology, names_sites: bool, core_site: Option<u64>) {
        self.add("subnet.office = '10.9.0.0/24'\nsubnet.hub = '10.0.0.0/24'");
        let mut subnets = vec!["office".to_string()];
        for room in 1..=self.rooms() {
            subnets.push(format!("room{room}"));
            self.add(format!("subnet.room{room}.network = '10.{room}.0.0/24'"));
            if !self.is_stretched && names_sites {
                self.add(format!("subnet.room{room}.site = 's{room}'"));
            }
            if !self.is_stretched && topology != Topology::CoreRouter {
                self.contents.push((room, format!("router_down = 'room{room}-router'")));
            }
        }
        subnets.push("hub".into());

        if topology == Topology::CoreRouter {
            self.add(format!("router.core.on = {subnets:?}"));
            self.place("router.core", core_site, "router_down = 'core'".into());
            return;
        }
        if topology == Topology::Ring {
            subnets.push("office".into());
        }
        let random = &mut RngFactory::new(self.seed).stream("lines");
        for pair in subnets.windows(2) {
            let from = &pair[0];
            let to = if topology == Topology::Star { "hub" } else { &pair[1] };
            self.add(format!("link.{from}-{to}.joins = ['{from}', '{to}']"));
            self.add(format!("link.{from}-{to}.bandwidth = '{}'", pick(LINE_RATES, random)));
        }
    }

    fn add_server(&mut self, name: &str, profile: &str, site: Option<u64>, keys: &[&str]) {
        let subnet = site.map_or("hub".into(), |site| format!("room{}", site.min(self.rooms())));
        self.add(format!("host.{name}.on = '{subnet}'\nhost.{name}.profile = '{profile}'"));
        self.lines.extend(keys.iter().map(|key| format!("host.{name}.{key}")));
        self.place(&format!("host.{name}"), site, format!("power_cut = '{name}'"));
    }

    fn add_name_server(&mut self, site: Option<u64>) {
        let keys = ["wins = {}", "dns_server.zones = [{ name = 'corp.example' }]"];
        self.add_server("dc", "w2k3", site, &keys);
    }

    /// Makes `dc` a domain controller, and adds a laptop that keeps its name services busy.
    fn add_working_day(&mut self) {
        self.add("host.dc.nbt = { domain = 'CORP', role = 'pdc' }");
        self.add(format!(
            "host.laptop = {{ on = 'office', profile = 'w11', {USES_DNS}, {USES_WINS} }}\n\
             workload.day.churn = {{ hosts = 'laptop', every = '10min', off_for = '1min..5min' }}\n\
             workload.travel.roaming = {{ hosts = 'laptop', to = ['office', 'hub'], every = '10min' }}"
        ));
    }

    fn add_lookups(&mut self, uses_wins: bool, site: Option<u64>) {
        let keys: &[&str] = if uses_wins { &[USES_WINS] } else { &[USES_DNS, "nbt = false"] };
        self.add_server("files", "w2022", site, keys);
        self.add(format!("host.pc = {{ on = 'office', profile = 'w11', {} }}", keys.join(", ")));
        self.add(
            "workload.work.lookups = { hosts = 'pc', names = ['files'], every = '30s', \
             distribution = 'fixed', from = '3min', cache = false }",
        );
    }

    fn add_cluster(&mut self, version: &str, nodes: u64) {
        self.is_failover_cluster = !SERVER_CLUSTERS.contains(&version);
        let name_service = if self.is_failover_cluster { USES_DNS } else { USES_WINS };
        for node in 1..=nodes {
            let site = 1 + (node - 1) % self.sites;
            self.add_server(&format!("node-{node}"), version, Some(site), &[name_service]);
            if self.is_failover_cluster && node > 1 {
                let groups = ["sales", "cluster-group"];
                self.alternatives.extend(groups.map(|group| pin(group, &format!("node-{node}"))));
            }
        }
        self.add("cluster.prod.nodes = 'node-*'");
        for room in 1..=self.rooms() {
            self.add(format!("cluster.prod.networks.room{room} = 'all'"));
        }
        // Dynamic quorum came with Server 2012.
        if self.is_failover_cluster && version != "w2008r2" {
            self.alternatives.push("cluster.prod.odd_vote_loser=highest-id".into());
        }
    }

    fn add_witness(&mut self, witness: Witness, site: Option<u64>) {
        match witness {
            Witness::None => {}
            Witness::Disk => {
                let key = if self.is_failover_cluster { "disk_witness" } else { "quorum" };
                self.add_disk("quorum", 'Q', site);
                self.add(format!("cluster.prod.{key} = 'quorum'"));
            }
            Witness::Share => {
                self.add_server("share", "w2022", site, &[]);
                self.add("cluster.prod.file_share_witness = 'share'");
            }
            Witness::Cloud => {
                self.add_server("cloud", "w2022", None, &[]);
                self.add("cluster.prod.cloud_witness = 'cloud'");
            }
        }
    }

    fn add_disk(&mut self, name: &'static str, letter: char, site: Option<u64>) {
        let (path, fault) =
            (format!("cluster.prod.disk.{name}"), format!("disk_failed = '{name}'"));
        self.disks.push(name);
        self.add(format!("{path}.letter = '{letter}'"));
        self.place(&path, site, fault);
    }

    fn add_group(&mut self, is_availability_group: bool) {
        self.has_sql_server = is_availability_group;
        let resource = "cluster.prod.group.sales.resource";
        let mut addresses = Vec::new();
        for room in 1..=self.rooms() {
            addresses.push(format!("ip{room}"));
            self.add(format!(
                "{resource}.ip{room} = {{ type = 'ip-address', address = '10.{room}.0.250' }}"
            ));
        }
        let application = if is_availability_group {
            "type = 'availability-group'"
        } else {
            "type = 'generic-application', command = 'app.exe'"
        };
        self.add(format!(
            "{resource}.name = {{ type = 'network-name', name = 'SALES', depends_on = ['{}'] }}\n\
             {resource}.app = {{ {application}, depends_on = ['name'] }}",
            addresses.join(" or ")
        ));
    }

    /// Adds the client of the group. `program` has the keys of its workload of connections, if it has one.
    fn add_client(&mut self, program: Option<&str>) {
        self.has_programs = program.is_some();
        self.reconnects = program == Some(RECONNECTING);
        self.add(format!(
            "host.pc = {{ on = 'office', profile = 'w11', {USES_DNS}, {USES_WINS} }}"
        ));
        match program {
            Some(keys) => self.add(format!(
                "workload.work.connections = {{ hosts = 'pc', to = 'SALES', from = '5min', {keys} }}"
            )),
            None => self.add("cluster.prod.group.sales.clients = 'pc'"),
        }
    }
}

/// Returns the override with which `group` starts on `node`.
pub(super) fn pin(group: &str, node: &str) -> String {
    format!("cluster.prod.group.{group}.starts_on={node}")
}

fn pick<T: Copy>(all: &[T], random: &mut RngStream) -> T {
    all[random.below(all.len() as u64) as usize]
}
