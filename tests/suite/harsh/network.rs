//! The networks of harsh scenarios, with the steps that repair them and the state that must follow.

use super::random::Random;

pub(crate) const FAILOVER_VERSIONS: &[&str] =
    &["w2008r2", "w2012", "w2012r2", "w2016", "w2019", "w2022", "w2025"];

/// The kinds of network.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Family {
    /// A cluster with a quorum disk.
    Disk,
    /// A majority node set.
    Majority,
    /// A cluster of Server 2008 R2 or later, with any kind of witness.
    Failover,
    /// WINS, DHCP and DNS servers, browsers and their clients.
    Names,
}

/// A property that must hold after the repairs.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Demand {
    OneCluster,
    GroupsOnline,
    OneOwner,
    UpdatesArrive,
    KeysAreSaved,
    NamesFound,
    DatabasesEqual,
    OneMasterBrowser,
}

/// A scenario without its faults and random steps. Times are in seconds.
#[derive(Clone)]
pub(crate) struct Network {
    pub family: Family,
    /// Whether an operator restarts what has stopped. Otherwise, the system must recover by itself.
    pub is_repaired: bool,
    /// The hosts and their settings, in TOML.
    pub text: String,
    /// The cluster nodes, or the WINS servers.
    pub servers: Vec<String>,
    /// All other hosts.
    pub others: Vec<String>,
    /// The time by which all faults and random steps have begun.
    pub window: u64,
    /// The greatest duration of a fault.
    pub longest_fault: u64,
    /// The greatest factor of a slow disk. A greater one leaves a backlog that outlasts the repairs.
    pub slowest: u64,
}

/// The end of a scenario. Times are in seconds.
pub(crate) struct Recovery {
    /// The time and action of each step.
    pub repairs: Vec<(u64, String)>,
    /// The conditions that must hold from `checked_from` to `duration`.
    pub demands: Vec<(Demand, String)>,
    pub checked_from: u64,
    pub duration: u64,
}

impl Family {
    pub(crate) const ALL: [Family; 4] =
        [Family::Disk, Family::Majority, Family::Failover, Family::Names];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Family::Disk => "disk",
            Family::Majority => "majority",
            Family::Failover => "failover",
            Family::Names => "names",
        }
    }
}

impl Network {
    pub(crate) fn draw(family: Family, random: &mut Random) -> Network {
        match family {
            Family::Disk | Family::Majority | Family::Failover => cluster(family, random),
            Family::Names => names(random),
        }
    }

    /// Returns the repairs and demands. The nodes in `evicted` need not return.
    pub(crate) fn recovery(&self, evicted: &[&String]) -> Recovery {
        let healed = self.window + self.longest_fault;
        if self.family == Family::Names {
            let mut recovery = recovery_of_names(healed);
            if !self.is_repaired {
                recovery.repairs.clear();
            }
            return recovery;
        }
        let nodes = Vec::from_iter(self.servers.iter().filter(|node| !evicted.contains(node)));
        let mut repairs = vec![(healed + 40, "boot = '*'".to_string())];
        // NT 4.0 does not restart a service that has halted.
        for after in [70, 130, 190] {
            repairs.push((healed + after, "start_cluster_service = 'node-*'".into()));
        }
        for group in ["cluster-group", "work", "side"] {
            // A resource that has failed too often stays failed for an hour.
            repairs.push((healed + 260, format!("online_group = '{group}'")));
        }
        if !self.is_repaired {
            repairs.clear();
        }
        // These steps repair nothing, but show whether changes arrive.
        let last = "value = 'Last', data = 1";
        for action in [
            format!("cluster_registry = {{ key = 'Final', {last} }}"),
            format!(r"set_registry = {{ on = 'owner-of side', key = 'Software\Kept', {last} }}"),
        ] {
            repairs.push((healed + 300, action));
        }
        let demands = vec![
            (Demand::OneCluster, format!("nodes_up.nodes = {nodes:?}")),
            (Demand::OneOwner, "one_owner = true".into()),
            (Demand::GroupsOnline, "group_online = 'work'".into()),
            (Demand::GroupsOnline, "group_online = 'side'".into()),
            (
                Demand::UpdatesArrive,
                format!(r"registry_value = {{ on = {nodes:?}, key = 'Cluster\Final', {last} }}"),
            ),
            (Demand::KeysAreSaved, "checkpoint_equals.resource = 'kept'".into()),
        ];
        Recovery { repairs, demands, checked_from: healed + 310, duration: healed + 320 }
    }
}

fn cluster(family: Family, random: &mut Random) -> Network {
    let (profile, count) = match family {
        Family::Majority => ("w2k3", random.pick(&[2, 3, 3, 3, 4, 5])),
        Family::Failover => (random.pick(FAILOVER_VERSIONS), random.pick(&[2, 2, 3, 3, 4, 5])),
        _ if random.one_in(8) => ("nt40", 2),
        _ => (random.pick(&["w2k", "w2k3"]), random.between(2, 4)),
    };
    let (subnets, networks) =
        random.pick(&[("['a']", "a = 'all'"), ("['a', 'b']", "b = 'internal', a = 'all'")]);
    let (writes, stops_in) = (random.pick(&[3, 10, 40]), random.pick(&[1, 1, 12]));
    // Slow disks and networks widen the windows of races.
    // A local disk that also holds a replica cannot keep up with the writers if it is slower.
    let slow = match family {
        Family::Majority => 200,
        Family::Failover => 30,
        _ => 400,
    };
    let (sync, delay) = (random.pick(&[10, slow.min(100), slow]), random.pick(&[1, 20, 100]));
    let failback = random.pick(&["never", "immediate"]);
    // A stretched cluster has its last node behind a router, and a second address for each name.
    let is_stretched = family == Family::Failover && random.one_in(3);
    let stretched = |text: &str| if is_stretched { text.to_string() } else { String::new() };
    let remote_subnet = stretched(&format!(
        "subnet.c = '10.3.0.0/24'\nrouter.r1.on = ['a', 'c']\nhost.node-{count}.on = 'c'\n"
    ));
    let remote_network = stretched(", c = 'all'");
    let or_remote_ip = stretched(" or ip-c");
    let address = if is_stretched { "['10.1.0.40', '10.3.0.40']" } else { "'10.1.0.40'" };
    let mut text = format!(
        r#"subnet.a = {{ network = '10.1.0.0/24', delay = '{delay}ms' }}
subnet.b = {{ network = '10.2.0.0/24', delay = '{delay}ms' }}
{remote_subnet}host.node-1.switch = 'sw'
[host.'node-{{1..{count}}}']
on = {subnets}
profile = '{profile}'
boot = '0s..20s'
boot_takes = '10s'
registry = """
REGEDIT4
[HKEY_LOCAL_MACHINE\\Software\\App]
[HKEY_LOCAL_MACHINE\\Software\\Two]
[HKEY_LOCAL_MACHINE\\Software\\Three]
[HKEY_LOCAL_MACHINE\\Software\\Kept]
"""
service.App = {{ stops_in = '{stops_in}s', writes = {{ key = 'Software\App', every = '{writes}s' }} }}
service.Ledger.automatic = true
service.Ledger.cluster_aware = true
service.Ledger.writes = {{ key = 'Ledger', every = '5s..40s' }}
service.Two = {{}}
service.Kept = {{}}
service.Spare = {{}}
service.Old = {{}}
disk.sync = '{sync}ms'
[cluster.mars]
nodes = 'node-*'
address = {address}
networks = {{ {networks}{remote_network} }}
group.work.preferred = ['node-2']
group.work.failback = '{failback}'
group.work.resource.base = {{ type = 'ip-address', address = '10.1.0.51' }}
group.work.resource.ip = {{ type = 'ip-address', address = '10.1.0.50' }}
group.work.resource.name = {{ type = 'network-name', name = 'WORK', depends_on = 'ip{or_remote_ip}' }}
group.work.resource.app = {{ type = 'generic-service', service = 'App', checkpoints = ['Software\App'] }}
group.idle = {{ online_at_start = false, resource.old = {{ type = 'generic-service', service = 'Old' }} }}
group.side.resource.two = {{ type = 'generic-service', service = 'Two', checkpoints = ['Software\Two'] }}
group.side.resource.kept = {{ type = 'generic-service', service = 'Kept', checkpoints = ['Software\Kept'] }}
"#
    );
    text += &stretched(
        "group.work.resource.base-c = { type = 'ip-address', address = '10.3.0.51' }
group.work.resource.ip-c = { type = 'ip-address', address = '10.3.0.50' }
group.work.resource.alias = { type = 'network-name', name = 'ALIAS', depends_on = 'ip or ip-c' }
group.work.resource.base-name = { type = 'network-name', name = 'BASE', depends_on = 'base or base-c' }
");
    text += &match family {
        Family::Majority => "quorum = 'majority-node-set'\n".to_string(),
        Family::Failover => failover_settings(profile, random),
        _ => format!(
            "quorum = 'quorum'
disk.quorum = {{ letter = 'Q', chkdsk = '20s', sync = '{sync}ms' }}
disk.data.letter = 'F'
group.work.resource.data.type = 'physical-disk'
"
        ),
    };
    let servers = (1..=count).map(|number| format!("node-{number}")).collect();
    let window = random.pick(&[120, 300, 600]);
    Network {
        family,
        is_repaired: true,
        text,
        servers,
        others: Vec::from_iter((family == Family::Failover).then(|| "files".to_string())),
        window,
        longest_fault: 120,
        slowest: 3000 / sync,
    }
}

/// Returns the keys that only a failover cluster has, and the host that can be its witness.
fn failover_settings(profile: &str, random: &mut Random) -> String {
    let is_recent = profile >= "w2016";
    let share = "file_share_witness = 'files'";
    let cloud = if is_recent { "cloud_witness = 'files'" } else { share };
    let mut lines = vec![
        random.pick(&["", "disk_witness = 'quorum'", share, cloud]),
        random.pick(&["", "", "", "node_weight.node-2 = 0"]),
        random.pick(&["", "same_subnet_threshold = 3"]),
        "disk.quorum = { letter = 'Q', chkdsk = '5s' }",
        "disk.data.letter = 'F'",
        "group.work.resource.data.type = 'physical-disk'",
    ];
    lines.push(random.pick(&[
        "",
        "group.sql.resource.ag.type = 'availability-group'",
        "group.sql.resource.ag = { type = 'availability-group', write_rate = '8Mbit/s', \
         session_timeout = '5s', synchronizes_in = '1s' }",
    ]));
    if profile >= "w2012" {
        lines.push(random.pick(&[
            "",
            "",
            "vote_adjustment_delay = '0s'",
            "odd_vote_loser = 'highest-id'",
            "last_node_needs_witness = false",
            "dynamic_quorum = false",
        ]));
    }
    if is_recent {
        // The default of two hours would outlast the repairs.
        lines.push("quarantine_duration = '60s'");
        lines.push(random.pick(&[
            "",
            "sites.east = 'node-1'\npreferred_site = 'east'\ncross_site_threshold = 8",
        ]));
    }
    lines.push("[host.files]\non = 'a'\nprofile = 'w2019'\nboot_takes = '10s'\n");
    lines.join("\n")
}

fn names(random: &mut Random) -> Network {
    let mut text = String::from(
        "subnet = { a = '10.1.0.0/24', b = '10.2.0.0/24' }
router = { r1.on = ['a'], r2 = { on = ['b'], dhcp_relay = ['dhcp'] } }
link.wan = { joins = ['r1', 'r2'], delay = '20ms' }
host.dns = { on = 'b', profile = 'w2k3', dns_server.zones = [{ name = 'corp.example' }] }
host.dhcp.on = 'a'
host.dhcp.dhcp_server = { lease = '1h', wins = ['wins-1', 'wins-2'], node_type = 'H', scopes = [
    { subnet = 'a', range = '10.1.0.100..10.1.0.150' },
    { subnet = 'b', range = '10.2.0.100..10.2.0.150' },
] }
",
    );
    let servers = Vec::from_iter((1..=random.between(2, 3)).map(|n| format!("wins-{n}")));
    for server in &servers {
        let partners = Vec::from_iter(servers.iter().filter(|other| *other != server));
        let (on, profile) = (random.pick(&["a", "b"]), random.pick(&["nt40", "w2k", "w2k3"]));
        let commit = random.pick(&["strict", "lazy"]);
        text += &format!(
            "host.{server} = {{ on = '{on}', profile = '{profile}', wins = {{ partners = {partners:?}, \
             pull_interval = '10min', renewal_interval = '1h', commit = '{commit}' }} }}\n"
        );
    }
    let mut others = vec!["dhcp".to_string(), "dns".to_string()];
    for (number, settings) in (1..).zip([
        "profile = 'nt40', nbt = { servers = ['wins-1', 'wins-2'], domain = 'CORP', role = 'pdc' }",
        "profile = 'nt40', nbt = { servers = ['wins-2', 'wins-1'], domain = 'CORP', role = 'bdc' }",
        "profile = 'xp', dhcp = true, dns = { servers = ['dns'], domain = 'corp.example' }",
        "profile = 'w98', dhcp = true, switch = 'sw', site = 'annex'",
    ]) {
        let on = random.pick(&["a", "b"]);
        text += &format!(
            "host.pc-{number} = {{ on = '{on}', boot = '10s..60s', browser = true, {settings} }}\n"
        );
        others.push(format!("pc-{number}"));
    }
    text += "workload.day.lookups = { hosts = 'pc-*', names = ['pc-1', 'pc-3'], every = '5min' }\n";
    let window = random.pick(&[600, 3600, 7200]);
    Network {
        family: Family::Names,
        is_repaired: true,
        text,
        servers,
        others,
        window,
        longest_fault: 1800,
        slowest: 500,
    }
}

fn recovery_of_names(healed: u64) -> Recovery {
    let repairs = vec![
        (healed + 60, "boot = '*'".into()),
        (healed + 300, "start_wins = 'wins-*'".into()),
        // Only a restart ends a name conflict, or brings back a name that a step has released.
        (healed + 600, "shut_down = 'pc-*'".into()),
        (healed + 900, "boot = 'pc-*'".into()),
        (healed + 1200, "start_browser = 'pc-*'".into()),
    ];
    let demands = vec![
        (Demand::NamesFound, "registered.hosts = 'pc-*'".into()),
        (Demand::NamesFound, "lookup_success.at_least = '100%'".into()),
        (Demand::DatabasesEqual, "databases_agree = true".into()),
        (Demand::OneMasterBrowser, "master_browsers.count = 1".into()),
    ];
    Recovery { repairs, demands, checked_from: healed + 4 * 3600, duration: healed + 5 * 3600 }
}
