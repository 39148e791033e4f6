//! Draws random faults, and states which of them keep the probes from seeing clearly.

use super::generator::{APP, DURATION_S, Quorum, Random, SETTLED_S, Scenario, Shape};

/// Every kind of fault of the scenario language.
pub(crate) const KINDS: &[&str] = &[
    "crash",
    "power_cut",
    "pause",
    "reboot",
    "wipe",
    "restore",
    "service_crash",
    "link_down",
    "router_down",
    "switch_down",
    "partition",
    "block",
    "loss",
    "delay",
    "duplicate",
    "drop_message",
    "delay_message",
    "duplicate_message",
    "corrupt_message",
    "clock_jump",
    "clock_drift",
    "slow_host",
    "slow_disk",
    "full_disk",
    "cut_network",
    "bus_reset",
    "cable_pulled",
    "disk_failed",
    "dirty_volume",
    "monitor_dies",
    "health_check_hangs",
];

/// The kinds that stop a service or cut it off. They are drawn more often, because most of the
/// others leave every headline figure at zero.
const OUTAGES: &[&str] = &["crash", "power_cut", "pause", "partition", "switch_down", "loss"];

/// The kinds that happen at one moment, and take no `lasts`.
const MOMENTARY: &[&str] =
    &["bus_reset", "dirty_volume", "monitor_dies", "health_check_hangs", "clock_jump"];

/// The end of a list of all hosts. It is removed from a scenario that has no probes.
pub(crate) const AND_PROBES: &str = ", 'probe-*'";

/// The traffic of which a fault loses or delays a part. Silence then does not prove an outage.
#[derive(Copy, Clone, Default, Debug)]
pub(crate) struct Noise {
    /// The packets between the probes and the cluster's group.
    pub on_group: bool,
    /// The packets of the name service.
    pub on_names: bool,
    /// Whether most packets are lost, so that an answer does not prove the end of an outage either.
    pub is_heavy: bool,
}

/// One occurrence of a fault. Those of a repeated fault have the same label, and follow each other.
#[derive(Clone, Debug)]
pub(crate) struct Fault {
    pub label: String,
    /// The key that says what fails, with its value.
    pub action: String,
    /// The start, in seconds.
    pub at: u64,
    /// The end, in seconds. It may lie after the end of the run.
    pub until: u64,
    pub noise: Noise,
}

impl Fault {
    pub(crate) fn erases_disk(&self) -> bool {
        self.action.starts_with("restore") || self.action.starts_with("wipe")
    }

    /// Returns `true` if this fault separates a server from `pc-1` alone.
    pub(crate) fn singles_out_pc_1(&self) -> bool {
        self.action.contains("to = 'pc-1'")
    }

    /// Returns `true` if this fault unplugs a node from the network of the clients at the time `at`.
    pub(crate) fn unplugs_a_node_at(&self, at: f64) -> bool {
        self.action.starts_with("cut_network = { network = 's1'")
            && self.action.contains("'both'")
            && (self.at as f64..self.until as f64).contains(&at)
    }

    /// Returns `true` if this fault may stop a node or its cluster service, or cut it off, rather than only
    /// something in a group.
    pub(crate) fn may_fail_a_node(&self) -> bool {
        let of_group = [APP.program, "'sql'", "'data'"];
        !self.noise.on_group
            && !of_group.iter().any(|part| self.action.contains(part))
            && (self.action.starts_with("partition") || !self.action.contains("wins-"))
    }

    pub(crate) fn cuts_routes(&self) -> bool {
        self.action.starts_with("link_down") || self.action.starts_with("router_down")
    }
}

/// Returns the entries of a scenario that make `faults` occur.
pub(crate) fn text(faults: &[Fault]) -> String {
    let mut text = String::new();
    for occurrences in faults.chunk_by(|a, b| a.label == b.label) {
        let Fault { label, action, at, until, .. } = &occurrences[0];
        text += &format!("[[fault]]\nlabel = '{label}'\nat = '{at}s'\n{action}\n");
        if until > at {
            text += &format!("lasts = '{}s'\n", until - at);
        }
        if let [_, second, ..] = occurrences {
            let every = second.at - at;
            let last_start = occurrences[occurrences.len() - 1].at;
            text += &format!("every = '{every}s'\nuntil = '{}s'\n", last_start + 1);
        }
    }
    text
}

/// Returns `true` if a network of this shape has something for a fault of this kind to hit.
pub(crate) fn applies(kind: &str, shape: &Shape) -> bool {
    match kind {
        "link_down" => shape.subnets > 1 && shape.has_links,
        "router_down" => shape.subnets > 1,
        "partition" => shape.has_clients || shape.nodes() > 1,
        "health_check_hangs" => {
            matches!(shape.quorum, Some(Quorum::NodeMajority | Quorum::DiskWitness))
        }
        "cut_network" | "monitor_dies" => shape.quorum.is_some(),
        "bus_reset" | "cable_pulled" | "disk_failed" | "dirty_volume" => {
            shape.quorum == Some(Quorum::Disk)
        }
        _ => true,
    }
}

/// Draws a fault of `first_kind` and up to three others. They may overlap, repeat and outlast the run.
pub(crate) fn draw(first_kind: &str, scenario: &Scenario, random: &mut Random) -> Vec<Fault> {
    let mut kinds = vec![first_kind];
    for _ in 0..random.between(0, 3) {
        let choices = random.pick(&[KINDS, OUTAGES]);
        let kind = random.pick(choices);
        if applies(kind, &scenario.shape) {
            kinds.push(kind);
        }
    }
    let mut faults = Vec::new();
    for (index, kind) in kinds.into_iter().enumerate() {
        let at = random.between(SETTLED_S, DURATION_S - 400);
        let lasts = if MOMENTARY.contains(&kind) {
            0
        } else if random.one_in(6) {
            DURATION_S
        } else {
            random.between(15, 300)
        };
        let (value, noise) = Draw { scenario, random }.value_of(kind);
        let (label, action) = (format!("f{index}"), format!("{kind} = {value}"));
        let count = if random.one_in(4) { random.between(2, 4) } else { 1 };
        // A host has time to boot between two occurrences.
        let every = lasts + random.between(45, 150);
        // The probes would not see an outage that begins in the last seconds.
        for at in (at..DURATION_S - 5).step_by(every as usize).take(count as usize) {
            let (label, action) = (label.clone(), action.clone());
            faults.push(Fault { label, action, at, until: at + lasts, noise });
        }
    }
    faults
}

struct Draw<'a> {
    scenario: &'a Scenario,
    random: &'a mut Random,
}

impl Draw<'_> {
    /// Returns a random value for the key `kind`, and the noise of that fault.
    fn value_of(&mut self, kind: &str) -> (String, Noise) {
        let on_names = Noise { on_names: true, ..Noise::default() };
        match kind {
            "loss" | "delay" => self.bad_cable(kind),
            "slow_host" => {
                let (server, factor) = (self.wins_server(), self.random.between(2, 50));
                (format!("{{ on = '{server}', factor = {factor} }}"), on_names)
            }
            "drop_message" | "delay_message" | "duplicate_message" | "corrupt_message" => {
                self.message_fault(kind)
            }
            _ => (self.noiseless_value_of(kind), Noise::default()),
        }
    }

    fn noiseless_value_of(&mut self, kind: &str) -> String {
        let shape = self.scenario.shape;
        let amount = self.random.between(2, 100);
        let disk = self.random.pick(&["quorum", "data"]);
        match kind {
            "crash" | "power_cut" | "pause" | "reboot" | "wipe" => format!("'{}'", self.any_host()),
            "restore" => format!("{{ on = '{}', image = '150s' }}", self.server()),
            "service_crash" => {
                let host = self.server();
                let mut service = "WINS";
                if host.starts_with("node") {
                    service = self.random.pick(&[APP.program, "ClusSvc"]);
                }
                format!("{{ on = '{host}', service = '{service}' }}")
            }
            "link_down" => format!("'wan{}'", self.random.between(2, shape.subnets)),
            "router_down" => "'r1'".into(),
            "switch_down" => format!("'{}-switch'", self.server()),
            "partition" => self.partition(),
            "block" => {
                let host = self.server();
                let own_port =
                    if host.starts_with("node") { "ports = [3343]" } else { "ports = [42]" };
                let packets = self.random.pick(&[
                    own_port,
                    own_port,
                    "ports = [137]",
                    "only_broadcasts = true",
                ]);
                format!("{{ to = '{host}', {packets} }}")
            }
            "duplicate" => format!("{{ on = '{}', odds = '{amount}%' }}", self.subnet()),
            "clock_jump" => {
                let sign = self.random.pick(&['+', '-']);
                format!("{{ on = '{}', by = '{sign}{amount}h' }}", self.server())
            }
            "clock_drift" => format!("{{ on = '{}', by = '+{amount}0ppm' }}", self.server()),
            "slow_disk" if shape.quorum == Some(Quorum::Disk) && self.random.one_in(2) => {
                format!("{{ disk = '{disk}', factor = {amount} }}")
            }
            "full_disk" if shape.quorum == Some(Quorum::Disk) && self.random.one_in(2) => {
                format!("'{disk}'")
            }
            "slow_disk" => format!("{{ on = '{}', factor = {amount} }}", self.server()),
            "full_disk" => format!("'{}'", self.server()),
            "cut_network" => {
                let mut network = "s1";
                if shape.has_private_network && self.random.one_in(3) {
                    network = "heart";
                }
                let node = self.node();
                let nodes = self.random.pick(&[node.as_str(), node.as_str(), "node-*"]);
                let way = self.random.pick(&["both", "both", "in", "out"]);
                format!("{{ network = '{network}', nodes = '{nodes}', way = '{way}' }}")
            }
            "bus_reset" => "true".into(),
            "cable_pulled" => format!("'{}'", self.node()),
            "disk_failed" | "dirty_volume" => format!("'{disk}'"),
            "monitor_dies" | "health_check_hangs" => "'sql'".into(),
            _ => panic!("`{kind}` is not a kind of fault"),
        }
    }

    fn bad_cable(&mut self, kind: &str) -> (String, Noise) {
        let place = if self.random.one_in(3) { self.subnet() } else { self.server() };
        if kind == "loss" && !self.random.one_in(3) {
            return (format!("{{ on = '{place}', odds = '100%' }}"), Noise::default());
        }
        let amount = self.random.between(1, 90);
        let noise = Noise {
            is_heavy: kind == "loss" && amount > 50,
            on_group: place.starts_with('s') || place.starts_with("node"),
            on_names: place != "heart",
        };
        if kind == "loss" {
            (format!("{{ on = '{place}', odds = '{amount}%' }}"), noise)
        } else {
            (format!("{{ on = '{place}', by = '{}ms' }}", amount * 20), noise)
        }
    }

    fn message_fault(&mut self, kind: &str) -> (String, Noise) {
        let mut messages = vec!["version map", "pull"];
        // The probes cannot ask for a name that a flipped bit has invented.
        if kind != "corrupt_message" {
            messages.extend(["registration", "pulled records"]);
        }
        if self.scenario.shape.quorum.is_some() {
            messages.extend(["heartbeat", "heartbeat", "regroup", "update"]);
        }
        let message = self.random.pick(&messages);
        let by = if kind == "delay_message" { ", by = '2s'" } else { "" };
        let noise = Noise { on_names: message == "registration", ..Noise::default() };
        (format!("{{ kind = '{message}'{by} }}"), noise)
    }

    fn partition(&mut self) -> String {
        let server = self.server();
        let mut others = Vec::new();
        for host in self.scenario.hosts.iter().filter(|host| host.name != server) {
            others.push(format!("'{}'", host.name));
        }
        let mut sides = Vec::new();
        if self.scenario.shape.has_clients {
            let from_all = format!("from = '{server}', to = [{}{AND_PROBES}]", others.join(", "));
            sides.extend([from_all.clone(), from_all]);
        }
        if self.scenario.shape.subnets > 1 {
            sides.push("from = 's1', to = 's2'".into());
        }
        if self.scenario.shape.servers > 1 {
            sides.push("from = 'wins-1', to = 'wins-2'".into());
        }
        if self.scenario.shape.nodes() > 1 {
            sides.push("from = 'node-1', to = 'node-2'".into());
        }
        if self.scenario.shape.has_clients {
            sides.push(format!("from = '{server}', to = 'pc-1'"));
        }
        format!("{{ {}, one_way = {} }}", self.random.pick(&sides), self.random.one_in(4))
    }

    fn subnet(&mut self) -> String {
        self.random.pick(&self.scenario.subnets())
    }

    fn wins_server(&mut self) -> String {
        format!("wins-{}", self.random.between(1, self.scenario.shape.servers))
    }

    fn node(&mut self) -> String {
        format!("node-{}", self.random.between(1, self.scenario.shape.nodes()))
    }

    /// Returns a WINS server or a node.
    fn server(&mut self) -> String {
        if self.scenario.shape.quorum.is_some() && !self.random.one_in(3) {
            self.node()
        } else {
            self.wins_server()
        }
    }

    fn any_host(&mut self) -> String {
        let shape = self.scenario.shape;
        if shape.has_clients && self.random.one_in(6) {
            "pc-1".into()
        } else if shape.quorum.is_some() && self.random.one_in(3) {
            self.random.pick(&["owner-of app", "owner-of app", "node-*"]).into()
        } else {
            self.server()
        }
    }
}
