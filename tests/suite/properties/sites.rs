//! Generates clusters of all versions in one to three sites, with clients in several subnets.
//!
//! The network is a star: each subnet `X` has the router `X-router`, and the link `to-X` to the subnet
//! `hub`, where the name server `dc` stands. No subnet has a second route.

use winstorm_base::{RngFactory, RngStream};

/// The length of every scenario, in seconds.
pub(crate) const DURATION_S: u64 = 1500;
/// The time by which the group is online and its programs are connected, in seconds.
pub(crate) const SETTLED_S: u64 = 360;
/// The keys with which a host uses the name services of `dc`.
pub(crate) const USES_DNS: &str = "dns = { servers = ['dc'], domain = 'corp.example' }";
pub(crate) const USES_WINS: &str = "nbt.servers = ['dc']";

/// The versions whose nodes must all be on one subnet.
const SERVER_CLUSTERS: &[&str] = &["nt40", "w2k", "w2k3"];
const FAILOVER_CLUSTERS: &[&str] =
    &["w2008r2", "w2012", "w2012r2", "w2016", "w2019", "w2022", "w2025"];

/// The way in which a scenario says who uses the group.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Clients {
    /// The scenario names no clients.
    Assumed,
    /// The group's key `clients` names the hosts `pc-*`.
    Listed,
    /// Each host `pc-X` has the workload of connections `at-X`.
    Programs,
}

/// The cluster `prod`, with the nodes `node-1` and so on, and the group `sales`.
#[derive(Clone, Debug)]
pub(crate) struct Sites {
    pub number: u64,
    pub clients: Clients,
    /// The subnets other than `hub`. Each subnet `X` has the host `pc-X`.
    pub subnets: Vec<String>,
    /// The entries of the key `fault`, as inline tables.
    pub faults: Vec<String>,
    version: &'static str,
    sites: u64,
    nodes: u64,
    has_witness: bool,
    is_availability_group: bool,
    /// The keys of the workloads that describe the program.
    program: &'static str,
}

/// Returns one of `all`, each with the same probability.
pub(crate) fn pick<T: Clone>(all: &[T], random: &mut RngStream) -> T {
    all[random.below(all.len() as u64) as usize].clone()
}

impl Sites {
    /// Generates scenario `number`. Consecutive numbers cycle through the versions.
    pub(crate) fn generate(number: u64) -> Sites {
        let random = &mut RngFactory::new(number).stream("sites");
        let versions = [SERVER_CLUSTERS, FAILOVER_CLUSTERS].concat();
        let version = versions[number as usize % versions.len()];
        let nodes = if matches!(version, "nt40" | "w2k") { 2 } else { random.between(2, 4) };
        let programs = [
            "client = 'windows-odbc', multi_subnet_failover = true",
            "client = 'windows-sqlclient'",
            "client = 'windows-odbc', keeps_connection = false",
        ];
        let mut scenario = Sites {
            number,
            clients: pick(&[Clients::Assumed, Clients::Listed, Clients::Programs], random),
            subnets: Vec::new(),
            faults: Vec::new(),
            version,
            sites: random.between(1, nodes.min(3)),
            nodes,
            has_witness: random.below(4) > 0,
            is_availability_group: random.below(3) == 0,
            program: pick(&programs, random),
        };
        scenario.subnets.extend((1..=scenario.node_subnets()).map(|n| format!("room{n}")));
        scenario.subnets.extend((1..=random.between(1, 2)).map(|n| format!("office{n}")));
        for _ in 0..random.between(1, 2) {
            scenario.add_fault(random);
        }
        scenario
    }

    /// Adds a random fault.
    pub(crate) fn add_fault(&mut self, random: &mut RngStream) {
        let at = random.between(SETTLED_S, 800);
        let lasts = pick(&["lasts = '15s', ", "lasts = '90s', ", "lasts = '5min', ", ""], random);
        let action = self.draw_action(random);
        self.faults.push(format!("{{ at = '{at}s', {lasts}{action} }}"));
    }

    /// Returns the text of the scenario. It has only dotted keys, so lines can be added anywhere.
    pub(crate) fn text(&self) -> String {
        let mut lines = vec![format!(
            "title = 'sites {0}'\nseed = {0}\nduration = '{DURATION_S}s'\nsubnet.hub = '10.0.0.0/24'\n\
             host.dc = {{ on = 'hub', profile = 'w2k3', wins = {{}}, \
             dns_server.zones = [{{ name = 'corp.example' }}] }}",
            self.number
        )];
        for (number, subnet) in (1..).zip(&self.subnets) {
            lines.push(format!(
                "subnet.{subnet} = '10.{number}.0.0/24'\nlink.to-{subnet}.joins = ['hub', '{subnet}']\n\
                 host.pc-{subnet} = {{ on = '{subnet}', profile = 'w11', {USES_DNS}, {USES_WINS} }}"
            ));
            if self.clients == Clients::Programs {
                lines.push(format!(
                    "workload.at-{subnet}.connections = {{ hosts = 'pc-{subnet}', to = 'SALES', \
                     from = '5min', {} }}",
                    self.program
                ));
            }
        }
        self.add_cluster(&mut lines);
        self.add_group(&mut lines);
        lines.push(format!("fault = [{}]", self.faults.join(", ")));
        lines.push(format!(
            "expect = [{{ always = 'outages are short', from = '{SETTLED_S}s', \
             downtime = {{ group = 'sales', at_most = '1min' }} }}, \
             {{ always = 'the group recovers', from = '1400s', group_online = 'sales' }}]\n"
        ));
        lines.join("\n")
    }

    fn is_failover_cluster(&self) -> bool {
        FAILOVER_CLUSTERS.contains(&self.version)
    }

    fn node_subnets(&self) -> u64 {
        if self.is_failover_cluster() { self.sites } else { 1 }
    }

    fn add_cluster(&self, lines: &mut Vec<String>) {
        let name_service = if self.is_failover_cluster() { USES_DNS } else { USES_WINS };
        for node in 1..=self.nodes {
            let site = 1 + (node - 1) % self.sites;
            let room = site.min(self.node_subnets());
            lines.push(format!(
                "host.node-{node} = {{ on = 'room{room}', site = 'site{site}', profile = '{}', \
                 {name_service} }}",
                self.version
            ));
        }
        lines.push("cluster.prod.nodes = 'node-*'".into());
        for room in 1..=self.node_subnets() {
            lines.push(format!("cluster.prod.networks.room{room} = 'all'"));
        }
        if !self.is_failover_cluster() {
            lines.push(
                "cluster.prod.quorum = 'quorum'\ncluster.prod.disk.quorum.letter = 'Q'".into(),
            );
        } else if self.has_witness {
            lines.push("host.share = { on = 'hub', profile = 'w2022' }".into());
            lines.push("cluster.prod.file_share_witness = 'share'".into());
        }
    }

    fn add_group(&self, lines: &mut Vec<String>) {
        let group = "cluster.prod.group.sales";
        let mut addresses = Vec::new();
        for room in 1..=self.node_subnets() {
            lines.push(format!(
                "{group}.resource.ip{room} = {{ type = 'ip-address', address = '10.{room}.0.250' }}"
            ));
            addresses.push(format!("ip{room}"));
        }
        let application = if self.is_availability_group && self.is_failover_cluster() {
            "type = 'availability-group'"
        } else {
            "type = 'generic-application', command = 'app.exe'"
        };
        lines.push(format!(
            "{group}.resource.name = {{ type = 'network-name', name = 'SALES', depends_on = ['{}'] }}\n\
             {group}.resource.app = {{ {application}, depends_on = ['name'] }}",
            addresses.join(" or ")
        ));
        if self.clients == Clients::Listed {
            lines.push(format!("{group}.clients = 'pc-*'"));
        }
    }

    fn draw_action(&self, random: &mut RngStream) -> String {
        let subnet = pick(&self.subnets, random);
        let node = random.between(1, self.nodes);
        let site = random.between(1, self.sites);
        let odds = pick(&[30, 60, 70, 99, 100], random);
        let mut actions = vec![
            "power_cut = 'owner-of sales'".into(),
            "pause = 'owner-of sales'".into(),
            "partition = ['owner-of sales', 'all but owner-of sales']".into(),
            format!("power_cut = 'site site{site}'"),
            format!("power_cut = 'pc-{subnet}'"),
            format!("partition = ['node-{node}', ['dc', 'pc-*']]"),
            format!("partition = {{ from = '{subnet}', to = 'hub', one_way = true }}"),
            format!("loss = {{ on = 'node-{node}', odds = '{odds}%' }}"),
            format!("loss = {{ on = 'to-{subnet}', odds = '{odds}%' }}"),
            format!("delay = {{ on = 'pc-{subnet}', by = '{odds}s' }}"),
            format!("link_down = 'to-{subnet}'"),
            format!("router_down = '{subnet}-router'"),
            self.partition_around(&subnet),
        ];
        if self.is_availability_group && self.is_failover_cluster() {
            actions.extend([
                format!("sql_server_hangs = 'node-{node}'"),
                format!("service_crash = {{ on = 'node-{node}', service = 'MSSQLSERVER' }}"),
                format!("block = {{ to = 'node-{node}', ports = [5022] }}"),
            ]);
        }
        pick(&actions, random)
    }

    /// Returns the action that separates `node-1` from all other hosts.
    pub(crate) fn partition_around_first_node(&self) -> String {
        let share = if self.is_failover_cluster() && self.has_witness { ", 'share'" } else { "" };
        format!("partition = ['node-1', ['node-{{2..{}}}', 'pc-*', 'dc'{share}]]", self.nodes)
    }

    /// Returns the action that separates `subnet` from all other subnets.
    pub(crate) fn partition_around(&self, subnet: &str) -> String {
        let mut others = vec!["hub"];
        others.extend(self.subnets.iter().map(String::as_str).filter(|&other| other != subnet));
        format!("partition = ['{subnet}', {others:?}]")
    }
}
