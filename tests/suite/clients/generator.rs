//! Generates the scenarios of the check, together with what an outside observer knows about them.
//!
//! The generator of `tests/suite/simulation/random_scenarios` yields only text. The probes also
//! need to know the addresses, the names and the servers of each host, and which faults disturb
//! their packets.

use super::faults::{self, Fault};
use std::net::Ipv4Addr;
use winstorm::machine::{RngFactory, RngStream};

/// The length of every scenario, in seconds.
pub(crate) const DURATION_S: u64 = 1200;
/// The time by which the cluster has formed and the first hosts have booted, in seconds.
pub(crate) const SETTLED_S: u64 = 200;
/// The time from when a host is powered on until its services start, in seconds.
pub(crate) const BOOT_TIME: f64 = 30.0;
/// The groups of every cluster. Each has a program, so that the probes can see all failovers.
pub(crate) const GROUPS: [Group; 2] = [APP, CLUSTER_GROUP];
pub(crate) const APP: Group =
    Group { name: "app", address: Ipv4Addr::new(10, 1, 0, 240), program: "Sql" };
const CLUSTER_GROUP: Group =
    Group { name: "cluster-group", address: Ipv4Addr::new(10, 1, 0, 241), program: "Admin" };
/// The checkpointed key of the program of [`APP`].
pub(crate) const KEY: &str = r"Software\Sql";
/// The name of the expectation that the hosts of a boot storm are registered in time.
pub(crate) const STORM_GOAL: &str = "the storm is registered";
/// The time that this expectation allows from the start of the storm, in seconds.
pub(crate) const STORM_GOAL_S: u64 = 90;
/// The bandwidths of links, from the slowest.
pub(crate) const LINE_RATES: &[&str] = &["64kbit/s", "256kbit/s", "2Mbit/s", "100Mbit/s"];

#[derive(Copy, Clone, Debug)]
pub(crate) struct Group {
    pub name: &'static str,
    pub address: Ipv4Addr,
    pub program: &'static str,
}

/// A source of random choices.
pub(crate) struct Random(RngStream);

impl Random {
    pub(crate) fn new(number: u64, purpose: &str) -> Random {
        Random(RngFactory::new(number).stream(purpose))
    }

    /// Returns a number from `low` to `high`, inclusive.
    pub(crate) fn between(&mut self, low: u64, high: u64) -> u64 {
        self.0.between(low, high)
    }

    pub(crate) fn one_in(&mut self, count: u64) -> bool {
        self.0.below(count) == 0
    }

    pub(crate) fn pick<T: Clone>(&mut self, all: &[T]) -> T {
        all[self.0.below(all.len() as u64) as usize].clone()
    }
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Quorum {
    Disk,
    MajorityNodeSet,
    Local,
    /// Three nodes of Server 2008 R2 or later.
    NodeMajority,
    /// Two such nodes and a disk witness.
    DiskWitness,
}

/// The parts that a network has.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Shape {
    /// The number of routed subnets, which are `s1`, `s2` and `s3`.
    pub subnets: u64,
    /// Whether links join the subnets in a chain. Otherwise the router `r1` joins them all.
    pub has_links: bool,
    /// The number of WINS servers.
    pub servers: u64,
    /// The quorum of the cluster, if there is a cluster. The nodes are on `s1`.
    pub quorum: Option<Quorum>,
    /// Whether the nodes also have the private network `heart`.
    pub has_private_network: bool,
    /// Whether there are hosts other than WINS servers and nodes.
    pub has_clients: bool,
    /// Whether 40 of the clients boot at once, and overload `wins-1`.
    pub has_storm: bool,
}

impl Shape {
    fn draw(random: &mut Random) -> Shape {
        use Quorum::{Disk, DiskWitness, Local, MajorityNodeSet, NodeMajority};
        let quorum = random.pick(&[
            Disk,
            Disk,
            Disk,
            MajorityNodeSet,
            MajorityNodeSet,
            Local,
            NodeMajority,
            DiskWitness,
        ]);
        let has_cluster = !random.one_in(3);
        let has_clients = !has_cluster || !random.one_in(4);
        Shape {
            subnets: random.between(1, 3),
            has_links: random.one_in(2),
            servers: random.pick(&[1, 2, 2, 2, 3]),
            quorum: has_cluster.then_some(quorum),
            has_private_network: random.one_in(2),
            has_clients,
            has_storm: has_clients && random.one_in(5),
        }
    }

    pub(crate) fn nodes(&self) -> u64 {
        match self.quorum {
            None => 0,
            Some(Quorum::Local) => 1,
            Some(Quorum::Disk | Quorum::DiskWitness) => 2,
            Some(Quorum::MajorityNodeSet | Quorum::NodeMajority) => 3,
        }
    }
}

/// A host with NetBIOS names.
#[derive(Clone, Debug)]
pub(crate) struct Host {
    pub name: String,
    /// The number of the subnet on which the host starts, from 1.
    pub subnet: u64,
    /// Whether the host moves between the routed subnets.
    pub roams: bool,
    /// The WINS servers that the host uses, as indices into [`Scenario::servers`].
    pub servers: Vec<usize>,
}

#[derive(Copy, Clone, Debug)]
pub(crate) struct Server {
    pub subnet: u64,
    pub address: Ipv4Addr,
}

#[derive(Clone, Debug)]
pub(crate) struct Scenario {
    pub number: u64,
    pub shape: Shape,
    pub servers: Vec<Server>,
    /// All hosts, including the WINS servers and the nodes.
    pub hosts: Vec<Host>,
    /// The time at which the hosts `storm-*` are powered on, in seconds.
    pub storm_at: Option<u64>,
    pub faults: Vec<Fault>,
    /// The scenario without faults and steps.
    network: String,
    steps: String,
}

impl Scenario {
    /// Generates scenario `number`. Consecutive numbers cycle through all kinds of fault.
    pub(crate) fn generate(number: u64) -> Scenario {
        let mut random = Random::new(number, "shape");
        let first_kind = faults::KINDS[number as usize % faults::KINDS.len()];
        let mut shape = Shape::draw(&mut random);
        while !faults::applies(first_kind, &shape) {
            shape = Shape::draw(&mut random);
        }
        let mut scenario = Scenario::without_faults(number, shape);
        scenario.faults = faults::draw(first_kind, &scenario, &mut Random::new(number, "faults"));
        scenario.add_steps(&mut Random::new(number, "steps"));
        scenario
    }

    /// Generates a network of the given shape, without faults and steps.
    pub(crate) fn without_faults(number: u64, shape: Shape) -> Scenario {
        let random = &mut Random::new(number, "network");
        let mut scenario = Scenario {
            number,
            shape,
            servers: Vec::new(),
            hosts: Vec::new(),
            storm_at: None,
            faults: Vec::new(),
            network: format!("seed = {number}\nduration = '{DURATION_S}s'\n"),
            steps: String::new(),
        };
        scenario.add_topology(random);
        scenario.add_servers(random);
        if let Some(quorum) = shape.quorum {
            scenario.add_cluster(quorum, random);
        }
        if shape.has_clients {
            scenario.add_clients(random);
            scenario.add_working_day(&mut Random::new(number, "working day"));
        }
        if shape.has_storm {
            scenario.add_storm(random);
        }
        scenario
    }

    /// Returns the text of the scenario, with `extra_hosts` after its own hosts.
    pub(crate) fn text(&self, extra_hosts: &str) -> String {
        let mut text = format!("title = 'scenario {}'\n{}{extra_hosts}", self.number, self.network);
        text += &faults::text(&self.faults);
        if !extra_hosts.contains("probe-") {
            text = text.replace(faults::AND_PROBES, "");
        }
        text + &self.steps + &self.expectations()
    }

    /// Returns the names of all subnets.
    pub(crate) fn subnets(&self) -> Vec<String> {
        let mut names: Vec<String> = (1..=self.shape.subnets).map(|n| format!("s{n}")).collect();
        if self.shape.quorum.is_some() && self.shape.has_private_network {
            names.push("heart".into());
        }
        names
    }

    fn line(&mut self, text: &str) {
        self.network.extend([text, "\n"]);
    }

    fn add_topology(&mut self, random: &mut Random) {
        let count = self.shape.subnets;
        for n in 1..=count {
            self.line(&format!("subnet.s{n} = '10.{n}.0.0/24'"));
        }
        if count == 1 {
            return;
        }
        if !self.shape.has_links {
            self.line(&format!("router.r1.on = {:?}", &self.subnets()[..count as usize]));
            return;
        }
        for n in 1..=count {
            self.line(&format!("router.r{n}.on = ['s{n}']"));
        }
        for n in 2..=count {
            let (previous, delay) = (n - 1, random.between(1, 40));
            // A storm would fill a slower line, and the probes would take their late answers for an outage.
            let rates = if self.shape.has_storm { &LINE_RATES[2..] } else { LINE_RATES };
            let rate = random.pick(rates);
            self.line(&format!(
                "link.wan{n} = {{ joins = ['r{previous}', 'r{n}'], delay = '{delay}ms', \
                 bandwidth = '{rate}' }}"
            ));
        }
    }

    /// Adds WINS servers that replicate in a chain.
    fn add_servers(&mut self, random: &mut Random) {
        let count = self.shape.servers;
        for n in 1..=count {
            let subnet = random.between(1, self.shape.subnets);
            let address = Ipv4Addr::new(10, subnet as u8, 0, 200 + n as u8);
            let profile = random.pick(&["nt40", "w2k", "w2k3"]);
            let name = format!("wins-{n}");
            self.line(&format!(
                "host.{name} = {{ on = 's{subnet}', address = '{address}', profile = '{profile}', \
                 switch = '{name}-switch', {} }}",
                self.server_settings(n, random)
            ));
            self.hosts.push(Host { name, subnet, roams: false, servers: vec![self.servers.len()] });
            self.servers.push(Server { subnet, address });
        }
    }

    fn server_settings(&self, n: u64, random: &mut Random) -> String {
        let mut settings = vec!["wins.burst_queue_size = 50".to_string()];
        let mut partners = Vec::new();
        for neighbor in [n - 1, n + 1] {
            if (1..=self.shape.servers).contains(&neighbor) {
                partners.push(format!("wins-{neighbor}"));
            }
        }
        if !partners.is_empty() {
            settings.push(format!("wins.partners = {partners:?}"));
            settings.push(format!("wins.pull_interval = '{}s'", random.between(60, 240)));
        }
        if self.shape.has_storm && n == 1 {
            settings.push("wins.burst_handling = true".into());
            settings.push(format!("cpu.registration = '{}ms'", random.between(60, 150)));
            // By this reading, names stay missing for long enough that the probes can tell.
            settings.push("wins.burst_stores_later = false".into());
        } else {
            settings.push("cpu.registration = '1ms'".into());
        }
        // The probes ask far more often than clients do, and must not wait for each other.
        settings.push("cpu.query = '300us'".into());
        settings.join(", ")
    }

    /// Chooses one or two WINS servers for the hosts `names`, and returns their `nbt.servers` key.
    fn assign_servers(&mut self, names: &[String], subnet: u64, random: &mut Random) -> String {
        let mut servers: Vec<usize> = (0..self.servers.len()).collect();
        random.0.shuffle(&mut servers);
        servers.truncate(random.pick(&[1, 2, 2]));
        let server_names: Vec<String> = servers.iter().map(|n| format!("wins-{}", n + 1)).collect();
        for name in names {
            self.hosts.push(Host {
                name: name.clone(),
                subnet,
                roams: false,
                servers: servers.clone(),
            });
        }
        format!("nbt.servers = {server_names:?}")
    }

    fn add_cluster(&mut self, quorum: Quorum, random: &mut Random) {
        let nodes: Vec<String> = (1..=self.shape.nodes()).map(|n| format!("node-{n}")).collect();
        let servers = self.assign_servers(&nodes, 1, random);
        let profile = match quorum {
            Quorum::Disk => random.pick(&["nt40", "w2k", "w2k3"]),
            Quorum::MajorityNodeSet | Quorum::Local => "w2k3",
            Quorum::NodeMajority | Quorum::DiskWitness => {
                random.pick(&["w2008r2", "w2012r2", "w2022"])
            }
        };
        let mut adapters = "on = 's1'";
        self.line("cluster.c.networks.s1 = 'all'");
        if self.shape.has_private_network {
            self.line("subnet.heart = '10.9.0.0/24'\ncluster.c.networks.heart = 'internal'");
            adapters = "on = ['s1', 'heart']";
        }
        let starts_in = random.between(2, 10);
        for node in &nodes {
            self.line(&format!(
                "host.{node} = {{ {adapters}, profile = '{profile}', switch = '{node}-switch', \
                 {servers}, service.Sql.starts_in = '{starts_in}s', service.Admin = {{}} }}"
            ));
        }
        self.line(&format!("cluster.c.nodes = {nodes:?}"));

        // A program depends on all other resources, so it runs only while its group is usable.
        let resource = "cluster.c.group.app.resource";
        let core = "cluster.c.group.cluster-group.resource";
        let mut dependencies = vec!["name"];
        let mut core_dependencies = vec!["admin-ip"];
        match quorum {
            Quorum::Disk => {
                self.line("cluster.c.quorum = 'quorum'");
                self.line("cluster.c.disk = { quorum.letter = 'Q', data = { letter = 'F', chkdsk = '40s' } }");
                self.line(&format!("{resource}.data.type = 'physical-disk'"));
                dependencies.push("data");
                core_dependencies.push("quorum");
            }
            Quorum::MajorityNodeSet => self.line("cluster.c.quorum = 'majority-node-set'"),
            Quorum::Local => self.line("cluster.c.quorum = 'local'"),
            Quorum::NodeMajority => {}
            Quorum::DiskWitness => {
                self.line("cluster.c.disk.q.letter = 'Q'\ncluster.c.disk_witness = 'q'");
                core_dependencies.push("witness");
            }
        }
        self.line(&format!(
            "{resource}.ip = {{ type = 'ip-address', address = '{}', enable_netbios = true }}\n\
             {resource}.name = {{ type = 'network-name', name = 'APP', depends_on = 'ip' }}\n\
             {resource}.sql = {{ type = 'generic-service', service = 'Sql', \
             depends_on = {dependencies:?}, checkpoints = ['{KEY}'] }}\n\
             {core}.admin-ip = {{ type = 'ip-address', address = '{}' }}\n\
             {core}.admin = {{ type = 'generic-service', service = 'Admin', \
             depends_on = {core_dependencies:?} }}",
            APP.address, CLUSTER_GROUP.address
        ));
    }

    fn add_clients(&mut self, random: &mut Random) {
        // Hosts that boot late give the servers something to replicate during the faults.
        let late = format!("{SETTLED_S}s..{}s", DURATION_S - 300);
        let early = "10s..60s";
        for (name, boot) in [("pc-1", early), ("pc-2", early), ("late-1", &late), ("late-2", &late)]
        {
            let subnet = random.between(1, self.shape.subnets);
            let profile = random.pick(&["nt40", "w95", "w98", "w2k", "xp", "samba"]);
            let node_type = random.pick(&["B", "P", "M", "H", "H", "H"]);
            let mut nbt = format!("nbt.node_type = '{node_type}'");
            if node_type == "B" {
                self.hosts.push(Host {
                    name: name.into(),
                    subnet,
                    roams: false,
                    servers: Vec::new(),
                });
            } else {
                nbt = format!("{nbt}, {}", self.assign_servers(&[name.into()], subnet, random));
            }
            self.line(&format!(
                "host.{name} = {{ on = 's{subnet}', profile = '{profile}', boot = '{boot}', {nbt} }}"
            ));
        }
        // These are the ordinary lookups. Their packets show how the clients change servers.
        self.line(&format!(
            "workload.w.lookups = {{ hosts = 'pc-*', names = ['wins-1', 'pc-1', 'pc-2'], \
             every = '{}s', distribution = 'fixed', from = '2min', cache = false }}",
            random.between(10, 30)
        ));
    }

    /// Adds two domain controllers, desktops that start and shut down until the run ends, and a laptop.
    fn add_working_day(&mut self, random: &mut Random) {
        for (name, role) in [
            ("dc-1", "pdc"),
            ("dc-2", "bdc"),
            ("desk-1", "workstation"),
            ("desk-2", "workstation"),
            ("laptop", "workstation"),
        ] {
            let subnet = random.between(1, self.shape.subnets);
            let servers = self.assign_servers(&[name.into()], subnet, random);
            self.line(&format!(
                "host.{name} = {{ on = 's{subnet}', boot = '10s..60s', {servers}, \
                 nbt.domain = 'CORP', nbt.role = '{role}' }}"
            ));
        }
        self.line(&format!(
            "workload.day.churn = {{ hosts = 'desk-*', every = '4min', off_for = '20s..3min', \
             clean = {}, from = '{SETTLED_S}s' }}",
            !random.one_in(4)
        ));
        if self.shape.subnets > 1 {
            self.hosts.last_mut().expect("the laptop was added last").roams = true;
            self.line(&format!(
                "workload.travel.roaming = {{ hosts = 'laptop', to = {:?}, every = '4min', \
                 from = '{SETTLED_S}s' }}",
                &self.subnets()[..self.shape.subnets as usize]
            ));
        }
    }

    fn add_storm(&mut self, random: &mut Random) {
        let subnet = random.between(1, self.shape.subnets);
        let at = random.between(SETTLED_S, DURATION_S - 400);
        self.line(&format!(
            "host.'storm-{{1..40}}' = {{ on = 's{subnet}', nbt.servers = ['wins-1'], \
             nbt.suffixes = ['00', '20'] }}\n\
             workload.storm.boot_storm = {{ hosts = 'storm-*', at = '{at}s', within = '1s' }}"
        ));
        for n in 1..=40 {
            self.hosts.push(Host {
                name: format!("storm-{n}"),
                subnet,
                roams: false,
                servers: vec![0],
            });
        }
        self.storm_at = Some(at);
    }

    fn add_steps(&mut self, random: &mut Random) {
        let mut actions = Vec::new();
        if self.shape.has_clients {
            actions.push("shut_down = 'pc-2'");
        }
        if self.shape.quorum.is_some() {
            actions.push("fail_resource = 'sql'");
        }
        if self.shape.nodes() > 1 {
            actions.push("move_group = { group = 'app' }");
            actions.push("kill_cluster_service = 'node-1'");
        }
        for action in actions {
            if random.one_in(5) {
                let at = random.between(SETTLED_S, DURATION_S - 60);
                self.steps += &format!("[[step]]\nat = '{at}s'\n{action}\n");
            }
        }
    }

    /// Returns expectations of which some pass and some fail, to give the runs verdicts.
    fn expectations(&self) -> String {
        let mut conditions = vec!["registered = { hosts = 'wins-1' }"];
        if self.shape.servers > 1 {
            conditions.push("databases_agree = true");
        }
        if self.shape.quorum.is_some() {
            conditions.push("downtime = { group = 'app', at_most = '1min' }");
            conditions.push("lost_changes = { at_most = 0 }");
            conditions.push("group_online = 'app'");
        }
        let mut text = String::new();
        for (index, condition) in conditions.iter().enumerate() {
            text +=
                &format!("[[expect]]\nalways = 'e{index}'\nfrom = '{SETTLED_S}s'\n{condition}\n");
        }
        if let Some(at) = self.storm_at {
            text += &format!(
                "[[expect]]\ngoal = '{STORM_GOAL}'\nregistered = {{ hosts = 'storm-*' }}\n\
                 after = '{at}s'\nwithin = '{STORM_GOAL_S}s'\n"
            );
        }
        text
    }
}
