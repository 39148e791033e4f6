//! The terms that other tools use for scenario keys: those of ns-3, mininet, `tc netem`, toxiproxy,
//! docker compose, Vagrant and Windows itself. A diagnostic for such a term suggests the equivalent
//! key.

use super::scenario::ScenarioKeys;
use crate::grammar::{Key, Kind, Spec, Synonyms, Vocabulary};

/// The aliases that are not specific to a protocol.
const ALIASES: Synonyms = &[
    // Networks.
    (&["latency", "lag", "rtt", "propagation_delay", "delay_ms", "latency_ms"], &["delay"]),
    (&["variation", "deviation", "delay_variation"], &["jitter"]),
    (&["packet_loss", "loss_rate", "drop", "drop_rate", "plr", "error_rate"], &["loss"]),
    (&["duplication", "duplicates", "dup"], &["duplicate"]),
    (&["reordering", "gap"], &["reorder"]),
    (
        &["speed", "rate", "bw", "data_rate", "datarate", "throughput", "bandwidth_mbps"],
        &["bandwidth", "every"],
    ),
    (&["rate", "loss_rate", "drop_rate", "probability", "chance", "percent"], &["odds"]),
    (&["buffer", "buffer_size", "queue_size", "max_queue_size"], &["queue"]),
    (
        &["ip", "ips", "ip_address", "ipaddr", "ipv4", "ipv4_address", "addr", "vip", "virtual_ip"],
        &["address", "addresses", "network"],
    ),
    (&["address", "cidr", "range", "ip_range", "prefix", "netmask", "mask", "base"], &["network"]),
    (&["addresses"], &["address"]),
    (&["address"], &["addresses"]),
    (
        &["subnet", "subnets", "network", "networks", "net", "lan", "vlan", "segment", "switch"],
        &["on", "subnet", "to", "network"],
    ),
    (
        &["interfaces", "interface", "nic", "nics", "adapters", "second_network"],
        &["also_on", "on", "networks"],
    ),
    (&["router", "routers", "gateway", "gateways", "default_gateway"], &["router", "router_down"]),
    (
        &["between", "endpoints", "ends", "connects", "connect", "joins", "nodes", "hosts"],
        &["joins", "on"],
    ),
    (&["ip_helper", "helper", "relay", "broadcasts"], &["forward_broadcasts"]),
    // Hosts.
    (
        &[
            "node", "nodes", "machine", "machines", "vm", "vms", "client", "clients", "who",
            "source",
        ],
        &["hosts", "host", "nodes", "node", "server"],
    ),
    (&["server", "servers", "host", "hosts"], &["host", "hosts", "servers", "server"]),
    (
        &[
            "os",
            "version",
            "windows",
            "image",
            "box",
            "system",
            "platform",
            "release",
            "service_pack",
        ],
        &["profile"],
    ),
    (
        &["hostname", "host_name", "computer_name", "netbios_name", "name"],
        &["computer", "title", "value"],
    ),
    (&["replicas", "scale", "instances", "number", "amount"], &["count"]),
    (&["cores", "cpus", "processor"], &["cpu"]),
    (&["size", "space"], &["capacity"]),
    (&["reg", "registry_file", "hive"], &["registry"]),
    (&["skew", "clock_skew", "clock_offset"], &["offset", "clock_jump", "clock"]),
    // Timing.
    (
        &[
            "time",
            "when",
            "start",
            "start_time",
            "begin",
            "begins",
            "starts",
            "starts_at",
            "start_at",
        ],
        &["at", "from", "boot", "epoch"],
    ),
    (&["date", "start_date", "today"], &["epoch"]),
    (&["stop"], &["shut_down", "until", "duration"]),
    (&["stop_time", "end", "end_time", "ends"], &["until", "duration", "stops", "shut_down"]),
    (
        &["duration", "length", "for", "how_long", "lasting", "period", "timeout", "window"],
        &["lasts", "within", "duration", "every"],
    ),
    (&["interval", "repeat", "repeats", "frequency", "each", "period"], &["every"]),
    (&["deadline", "by", "eventually_within"], &["within"]),
    // Faults, steps and workloads.
    (&["kill", "die", "fail", "failure", "down", "host_down", "node_down", "crashes"], &["crash"]),
    (&["poweroff", "power_off", "power", "power_failure", "outage"], &["power_cut", "shut_down"]),
    (&["stop", "halt", "shutdown"], &["shut_down", "crash"]),
    (&["start", "power_on", "up"], &["boot"]),
    (&["restart", "reset", "reload", "reboot"], &["reboot"]),
    (&["suspend", "freeze", "hang", "stall", "sleep"], &["pause"]),
    (&["split", "isolate", "netsplit", "disconnect", "network_partition"], &["partition"]),
    (&["unplug", "cut_link", "linkdown", "link_failure"], &["link_down"]),
    (&["slow_io", "io_delay"], &["slow_disk"]),
    (&["slow_cpu", "cpu_hog", "throttle"], &["slow_host"]),
    (&["enospc", "fill_disk", "no_space"], &["full_disk"]),
    (&["set", "edit", "change"], &["set_registry"]),
    (&["import"], &["import_reg"]),
    (&["delete"], &["delete_registry"]),
    (&["traffic", "load", "application", "applications", "apps"], &["workload"]),
    (&["targets", "target", "destinations"], &["names", "hosts", "to"]),
    (&["mobility"], &["roaming"]),
    (&["move", "relocate", "travel"], &["roam", "roaming"]),
    (&["daily", "working_hours", "office_hours", "working_day", "shift"], &["routine"]),
    (&["days_off", "off_days", "weekend", "weekends"], &["off_on"]),
    (&["toxic", "toxics", "chaos", "failures", "errors", "incident"], &["fault"]),
    (&["action", "actions", "command", "commands", "script", "event"], &["step"]),
    // Expectations.
    (&["assert", "asserts", "assertion", "check", "checks", "test", "tests"], &["expect"]),
    (&["metrics", "measure", "monitor", "sensor"], &["metric", "probe"]),
    (&["eventually"], &["goal"]),
    (&["throughout", "invariant"], &["always"]),
    (&["sometimes", "once"], &["reach"]),
    (&["max", "maximum", "less_than", "below", "lt", "under"], &["at_most"]),
    (&["min", "minimum", "more_than", "above", "gt", "over"], &["at_least"]),
    (&["title", "label", "description", "id"], &["label", "title", "always"]),
    (&["random_seed", "rng_seed", "rng"], &["seed"]),
    (&["sweep", "matrix", "parameters", "params"], &["vary"]),
    (&["encoding", "charset", "codepage"], &["code_page"]),
    // Common names of Windows versions.
    (&["nt", "nt4", "windows_nt", "windows_nt_4.0", "winnt"], &["nt40"]),
    (&["2000", "windows_2000", "win2000", "windows2000"], &["w2k"]),
    (&["2003", "windows_2003", "server_2003", "windows_server_2003", "win2003"], &["w2k3"]),
    (&["95", "windows_95", "win95", "windows95"], &["w95"]),
    (&["98", "windows_98", "win98", "windows98"], &["w98"]),
    (&["3.11", "w311", "wfw311", "windows_for_workgroups"], &["wfw"]),
    (&["windows_xp", "winxp"], &["xp"]),
    (&["7", "windows_7", "win7"], &["w7"]),
    (&["8", "windows_8", "win8"], &["w8"]),
    (&["10", "windows_10", "win10"], &["w10"]),
    (&["11", "windows_11", "win11"], &["w11"]),
    (&["2008", "server_2008", "w2k8"], &["w2008"]),
    (&["2012", "server_2012", "w2k12"], &["w2012"]),
    (&["2016", "server_2016", "w2k16"], &["w2016"]),
    (&["2019", "server_2019", "w2k19"], &["w2019"]),
    (&["2022", "server_2022", "w2k22"], &["w2022"]),
    (&["2025", "server_2025", "w2k25"], &["w2025"]),
    (&["nmbd", "samba_ad", "linux", "unix"], &["samba"]),
];

/// The key to suggest when a scenario uses a known alias in place of a valid key, and the table in
/// which the suggested key belongs.
pub enum AliasTarget {
    /// A key of the same table.
    Here(&'static Key),
    /// A key of a nested table. The first field is the key that holds the nested table. The second
    /// field is the suggested key inside that table.
    Inside(&'static str, &'static Key),
    /// A key that is valid only in other tables. The first field is the suggested key. The second
    /// field lists the tables that accept it.
    Elsewhere(&'static str, Vec<&'static str>),
}

/// Returns the keys that the alias `word` may stand for, most likely first.
pub(crate) fn keys_for_alias(
    vocabulary: &Vocabulary,
    word: &str,
) -> impl Iterator<Item = &'static str> {
    let word = word.trim().to_lowercase().replace([' ', '-'], "_");
    let all = synonyms(vocabulary).filter(move |(words, _)| words.contains(&word.as_str()));
    all.flat_map(|(_, keys)| *keys).copied()
}

/// Returns the key that the alias `word` stands for when it appears in the table `spec`.
pub fn resolve_alias(
    vocabulary: &Vocabulary,
    word: &str,
    spec: &'static Spec,
) -> Option<AliasTarget> {
    if let Some(key) = keys_for_alias(vocabulary, word).find_map(|key| spec.find(vocabulary, key)) {
        return Some(AliasTarget::Here(key));
    }
    let inside = |key| {
        spec.all_keys(vocabulary).find_map(|outer| {
            let inner = tables_of(&outer.kind).find_map(|table| table.find(vocabulary, key))?;
            Some(AliasTarget::Inside(outer.name, inner))
        })
    };
    keys_for_alias(vocabulary, word).find_map(inside).or_else(|| {
        let all = all_tables(vocabulary);
        keys_for_alias(vocabulary, word).find_map(|key| {
            let takes = all.iter().filter(|table| table.find(vocabulary, key).is_some());
            let names: Vec<&str> = takes.map(|table| table.what).collect();
            (!names.is_empty()).then_some(AliasTarget::Elsewhere(key, names))
        })
    })
}

/// Returns the specifications of the tables that a value of `kind` may be written as. Tables keyed
/// by user-defined names (`Kind::Named`) are not included.
pub fn tables_of(kind: &'static Kind) -> impl Iterator<Item = &'static Spec> {
    let kinds = match kind {
        Kind::Either(kinds) => kinds,
        kind => std::slice::from_ref(kind),
    };
    kinds.iter().filter_map(|kind| if let Kind::Table(spec) = kind { Some(*spec) } else { None })
}

/// Returns every table of the language once, starting with the top level.
pub fn all_tables(vocabulary: &Vocabulary) -> Vec<&'static Spec> {
    let mut all = vec![ScenarioKeys::SPEC];
    for key in ScenarioKeys::SPEC.all_keys(vocabulary) {
        add_tables(vocabulary, &key.kind, &mut all);
    }
    all
}

/// Recursively adds the tables within `kind` that are not yet in `all`.
pub fn add_tables(vocabulary: &Vocabulary, kind: &Kind, all: &mut Vec<&'static Spec>) {
    match kind {
        Kind::Table(spec) if !all.iter().any(|known| known.what == spec.what) => {
            all.push(spec);
            for key in spec.all_keys(vocabulary) {
                add_tables(vocabulary, &key.kind, all);
            }
        }
        Kind::List(item) | Kind::Named(_, item) => add_tables(vocabulary, item, all),
        Kind::Either(kinds) => {
            for kind in *kinds {
                add_tables(vocabulary, kind, all);
            }
        }
        _ => {}
    }
}

/// Iterates over the known synonyms. Each item pairs a list of terms used by other tools with the
/// equivalent keys of the scenario language.
pub fn synonyms(
    vocabulary: &Vocabulary,
) -> impl Iterator<Item = &'static (&'static [&'static str], &'static [&'static str])> {
    ALIASES.iter().chain(vocabulary.synonyms.iter().copied().flatten())
}
