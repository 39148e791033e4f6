//! Draws the value of any fault or step from its declaration in the grammar.
//!
//! A value has the right form, but may make no sense for the network. The loader then rejects it.

use super::network::{Family, Network};
use super::random::Random;
use std::collections::BTreeMap;
use winstorm_language::grammar::{Key, Kind};
use winstorm_scenario::Plugin;

/// The optional keys that are never drawn, each with the reason.
const OMITTED: &[(&str, &str)] = &[
    ("switches", "they bypass the quorum or its log by design (KB 258078)"),
    ("force_quorum", "it overrides the voters by design (KB 258078)"),
];

pub(crate) struct Values<'a> {
    pub network: &'a Network,
    pub random: &'a mut Random,
    /// The plugins whose messages and disk writes occur in the network.
    pub plugins: &'a [&'static Plugin],
    /// The object of each kind that was last drawn. Entries collide more often if they share it.
    pub recent: BTreeMap<&'static str, String>,
}

impl Values<'_> {
    /// Returns a value for the fault or step `key`, in TOML.
    pub(crate) fn of(&mut self, key: &Key) -> String {
        match key.name {
            // Random lists of hosts would nearly always overlap.
            "partition" => self.partition(),
            // Without a duration, the service would hang beyond the repairs.
            "hang_cluster_service" => {
                format!("{{ on = {}, lasts = {} }}", self.hosts("on"), self.duration())
            }
            // One node has to stay, so that there is one of which to demand anything.
            "evict_node" => format!("'{}'", self.random.pick(&self.network.servers[1..])),
            // Most random combinations of the keys of these two steps would be invalid.
            "set_witness" => match self.random.pick(&["none", "file_share", "file_share", "cloud"])
            {
                "none" => "{ none = true }".into(),
                kind => format!("{{ {kind} = {} }}", self.word(&["files", "files", "node-1"])),
            },
            "set_replica" => {
                let modes = self.random.pick(&[
                    "availability_mode = 'asynchronous-commit'",
                    "availability_mode = 'synchronous-commit'",
                    "failover_mode = 'manual'",
                    "failover_mode = 'automatic'",
                ]);
                format!("{{ resource = 'ag', on = '{}', {modes} }}", self.host("on"))
            }
            // Only the clients are restarted, which ends their claims to the names of others.
            "register" => format!(
                "{{ on = 'pc-{}', name = {} }}",
                self.random.between(1, 4),
                self.value("register", "name", &Kind::Name)
            ),
            // No repair tells the other hosts the new address of a server, so only clients move.
            "roam" => format!(
                "{{ on = 'pc-{}', to = {} }}",
                self.random.between(1, 4),
                self.reference("subnet")
            ),
            name => self.value(name, name, &key.kind),
        }
    }

    /// Returns the duration of a fault.
    pub(crate) fn duration(&mut self) -> String {
        format!("'{}ms'", self.random.any_magnitude(400, self.network.longest_fault * 1000))
    }

    /// Returns the value of `when`.
    pub(crate) fn trigger(&mut self) -> String {
        let writes = Vec::from_iter(self.plugins.iter().flat_map(|own| own.tracing.write_kinds));
        let event = match self.random.between(0, 2) {
            0 => format!("disk_write.kind = '{}'", self.random.pick(&writes).name),
            1 if self.network.family != Family::Names => "event_logged.id = 1135".into(),
            _ => format!("message.kind = '{}'", self.message_kind()),
        };
        format!("{{ {event}, delay = '{}us' }}", self.random.any_magnitude(100, 1_000_000))
    }

    /// Returns a value of `kind` for the key `key` within the fault or step `action`.
    fn value(&mut self, action: &str, key: &str, kind: &Kind) -> String {
        let sign = self.random.pick(&['+', '-']);
        match *kind {
            Kind::Table(spec) => {
                let mut entries = Vec::new();
                for inner in spec.keys.iter() {
                    let is_omitted = OMITTED.iter().any(|(name, _)| *name == inner.name);
                    if inner.required || !is_omitted && self.random.one_in(2) {
                        let value = self.value(action, inner.name, &inner.kind);
                        entries.push(format!("{} = {value}", inner.name));
                    }
                }
                format!("{{ {} }}", entries.join(", "))
            }
            Kind::Either(kinds) => {
                let kind = self.random.pick(kinds);
                self.value(action, key, &kind)
            }
            Kind::List(item) => format!("[{}]", self.value(action, key, item)),
            Kind::Named(_, item) => format!("{{ extra = {} }}", self.value(action, key, item)),
            Kind::Switch => (key == action || self.random.one_in(2)).to_string(),
            Kind::Number(..) if key == "ports" => match self.network.family {
                Family::Names => self.random.pick(&[42, 53, 67, 137, 138, 139]).to_string(),
                Family::Failover => self.random.pick(&[445, 3343, 5022]).to_string(),
                _ => self.random.pick(&[445, 3343]).to_string(),
            },
            Kind::Number(low, _) if key == "factor" => {
                self.random.any_magnitude(low, self.network.slowest).to_string()
            }
            Kind::Number(low, high) => self.random.between(low, high.min(low + 4)).to_string(),
            Kind::Any => self.random.between(0, 2).to_string(),
            Kind::Duration | Kind::Interval | Kind::Range => {
                format!("'{}ms'", self.random.any_magnitude(20, 20_000))
            }
            Kind::Signed | Kind::SignedRange => {
                format!("'{sign}{}s'", self.random.any_magnitude(1, 3600))
            }
            Kind::Drift => format!("'{sign}{}ppm'", self.random.any_magnitude(10, 5000)),
            Kind::Time => format!("'{}s'", self.random.between(1, self.network.window / 2)),
            Kind::TimeOfDay => self.word(&["00:30", "01:00"]),
            Kind::Odds => format!("'{}%'", self.random.between(1, 100)),
            Kind::Size => format!("'{}KB'", self.random.pick(&[32, 64, 4096])),
            Kind::Keyword(words) => self.word(words),
            Kind::Address | Kind::HostOrAddress
                if !key.contains("server") && !key.contains("owner") =>
            {
                self.word(&["10.1.0.200", "10.2.0.200"])
            }
            Kind::Name | Kind::BareName => self.word(&["PC-1#20", "PC-3#00", "EXTRA#20", "EXTRA"]),
            Kind::Hosts if action == "set_zone" => self.hosts("server"),
            Kind::Ref("host") if action == "set_dhcp_options" => {
                format!("'{}'", self.host("server"))
            }
            Kind::Hosts => self.hosts(key),
            Kind::Ref("host") | Kind::HostOrAddress | Kind::Address => {
                format!("'{}'", self.host(key))
            }
            Kind::Ref(what) | Kind::Refs(what) => self.reference(what),
            Kind::Text => self.text(action, key),
            _ => panic!("teach the generator the kind of value that `{key}` of `{action}` has"),
        }
    }

    fn reference(&mut self, what: &'static str) -> String {
        if !self.recent.contains_key(what) || self.random.one_in(4) {
            let drawn = self.any_object(what);
            self.recent.insert(what, drawn);
        }
        self.recent[what].clone()
    }

    fn any_object(&mut self, what: &str) -> String {
        // The resources `base` and `kept` are left alone, so that no group ends up empty.
        self.word(match what {
            "cluster" => &["mars"],
            "WINS server" => &["wins-1", "wins-2", "wins-3"],
            "group" if self.network.family == Family::Failover => {
                &["work", "side", "cluster-group", "sql"]
            }
            "resource" if self.network.family == Family::Failover => {
                &["app", "app", "two", "two", "old", "ip", "name", "data", "ag", "witness"]
            }
            "group" => &["work", "side", "cluster-group"],
            "resource" => &["app", "app", "two", "two", "old", "old", "ip", "name", "data"],
            "disk" => &["quorum", "quorum", "data"],
            "link" => &["wan"],
            "router" => &["r1", "r2"],
            "switch" => &["sw"],
            "site" => &["annex"],
            "domain" => &["CORP"],
            "zone" => &["corp.example"],
            _ => &["a", "b"],
        })
    }

    fn text(&mut self, action: &str, key: &str) -> String {
        if key == "kind" {
            return format!("'{}'", self.message_kind());
        }
        self.word(match (action, key) {
            ("cluster_registry", "key") => &["Ledger", "Other"],
            (_, "key") => &[r"Software\App", r"Software\Two", r"Software\Three"],
            (_, "service") if self.network.family == Family::Names => {
                &["WINS", "Browser", "DHCPServer", "DNS"]
            }
            ("service_crash", "service") => &["App", "Two", "ClusSvc", "MSSQLSERVER"],
            (_, "service" | "command") => &["Spare"],
            (_, "property") => {
                &["RestartThreshold", "FailoverThreshold", "PersistentState", "RestartAction"]
            }
            ("import_lmhosts", "file") => &["lmhosts"],
            ("import_reg", "file") => &["two.reg"],
            (_, "file") => &["quorum-log", "hive-checkpoint", "checkpoint", "clusdb"],
            (_, "path") => &[r"C:\Shared"],
            (_, "signature") => &["0000ABCD"],
            (_, "zone" | "domain") => &["corp.example"],
            (_, "name" | "to") => &["pc-1", "pc-3"],
            _ => &["EXTRA", "OTHER"],
        })
    }

    fn hosts(&mut self, key: &str) -> String {
        match self.random.between(0, 11) {
            0 => format!("{:?}", [self.host(key), self.host(key)]),
            1 => format!("{:?}", self.network.servers),
            2..=4 if self.network.family != Family::Names => {
                self.word(&["quorum-owner", "owner-of work"])
            }
            _ => format!("'{}'", self.host(key)),
        }
    }

    fn host(&mut self, key: &str) -> String {
        let Network { servers, others, .. } = self.network;
        let prefers_server = key.contains("server") && !self.random.one_in(4);
        let is_server = match self.network.family {
            Family::Failover => !self.random.one_in(6),
            _ => others.is_empty() || prefers_server || self.random.one_in(2),
        };
        self.random.pick(if is_server { servers } else { others })
    }

    fn partition(&mut self) -> String {
        // The hosts on the third side reach both others.
        let mut sides = [Vec::new(), Vec::new(), Vec::new()];
        for host in self.network.servers.iter().chain(&self.network.others) {
            sides[self.random.pick(&[0, 0, 0, 1, 1, 1, 2])].push(host);
        }
        let one_way = self.random.one_in(3);
        format!("{{ from = {:?}, to = {:?}, one_way = {one_way} }}", sides[0], sides[1])
    }

    fn message_kind(&mut self) -> &'static str {
        let kinds = self.plugins.iter().flat_map(|plugin| plugin.tracing.packets.kinds);
        self.random.pick(&Vec::from_iter(kinds.copied()))
    }

    fn word(&mut self, words: &[&str]) -> String {
        format!("'{}'", self.random.pick(words))
    }
}
