//! A harsh scenario: a network, up to 100 faults and 100 steps, and then repairs and demands.

use super::exemptions;
use super::network::{Demand, Family, Network, Recovery};
use super::random::Random;
use super::values::Values;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use winstorm_language::diagnose::Diagnostics;
use winstorm_language::grammar::Key;
use winstorm_scenario::{Plan, Plugin};

/// The greatest number of faults, and of random steps.
const ENTRIES_MAX: usize = 100;

/// The names and contents of the files that steps import.
pub(crate) const FILES: [(&str, &str); 2] = [
    ("lmhosts", "10.1.0.77 PRINTER\n"),
    ("two.reg", "REGEDIT4\n[HKEY_LOCAL_MACHINE\\Software\\Two]\n\"Imported\"=dword:00000001\n"),
];

/// The faults that take no `lasts`.
const INSTANTANEOUS: &[&str] =
    &["bus_reset", "clock_jump", "dirty_volume", "monitor_dies", "reboot"];

/// The faults and steps that are drawn more often, because they move or disturb the quorum or the
/// checkpoints.
const FREQUENT: &[&str] = &[
    "power_cut",
    "partition",
    "disk_failed",
    "cable_pulled",
    "slow_disk",
    "move_group",
    "stop_cluster_service",
    "shut_down",
    "add_checkpoint",
    "remove_checkpoint",
    "delete_resource",
    "set_node_weight",
    "set_witness",
];

/// The steps of a scenario without repairs: they neither repair anything nor need to be undone.
const ROUTINE_STEPS: &[&str] = &[
    "add_checkpoint",
    "browse",
    "check_consistency",
    "cluster_registry",
    "flush_dns",
    "force_election",
    "hang_cluster_service",
    "lookup",
    "move_group",
    "remove_checkpoint",
    "replicate",
    "scavenge",
    "set_registry",
];

#[derive(Clone)]
pub(crate) struct Scenario {
    pub seed: u64,
    pub network: Network,
    /// The faults, followed by the random steps.
    pub entries: Vec<Entry>,
    /// The `PATH=VALUE` overrides with which a rerun removes the cause of a failure.
    pub settings: BTreeSet<&'static str>,
}

/// A fault or step.
#[derive(Clone)]
pub(crate) struct Entry {
    pub is_fault: bool,
    pub keyword: &'static str,
    pub value: String,
    /// The keys `at`, `lasts` and `when`.
    timing: String,
}

impl Scenario {
    /// Draws a scenario. Some of its entries may be invalid until [`Scenario::load`] removes them.
    pub(crate) fn draw(family: Family, seed: u64) -> Scenario {
        let random = &mut Random::new(seed, family.name());
        Scenario::draw_on(Network::draw(family, random), seed, random)
    }

    /// Draws a scenario without repairs. The kinds of network take turns.
    pub(crate) fn draw_unrepaired(seed: u64) -> Scenario {
        // Even seeds shuffle events, so each kind gets two seeds in a row.
        let family = Family::ALL[(seed / 2) as usize % Family::ALL.len()];
        let random = &mut Random::new(seed, "unrepaired");
        let network = Network { is_repaired: false, ..Network::draw(family, random) };
        Scenario::draw_on(network, seed, random)
    }

    fn draw_on(network: Network, seed: u64, random: &mut Random) -> Scenario {
        let plugins = &plugins_of(network.family);
        let values = &mut Values { network: &network, random, plugins, recent: BTreeMap::new() };
        let faults = plugins.iter().flat_map(|own| own.keywords.faults).map(|fault| &fault.key);
        let steps = plugins.iter().flat_map(|own| own.keywords.steps).map(|step| &step.key);
        let steps = steps.filter(|key| network.is_repaired || ROUTINE_STEPS.contains(&key.name));
        let (faults, steps) = (choose(faults.collect(), values), choose(steps.collect(), values));
        let (mut entries, steps): (Vec<_>, Vec<_>) =
            draw_incidents(&faults, &steps, values).into_iter().partition(|entry| entry.is_fault);
        entries.truncate(ENTRIES_MAX);
        entries.extend(steps.into_iter().take(ENTRIES_MAX));
        Scenario { seed, network, entries, settings: BTreeSet::new() }
    }

    /// Returns the plan, after removing the entries that the loader rejects.
    pub(crate) fn load(&mut self) -> Arc<Plan> {
        loop {
            let (text, lines) = self.text_and_lines();
            let errors = match load(&text, &self.settings) {
                Ok(plan) => return Arc::new(plan),
                Err(errors) => errors,
            };
            let places =
                Vec::from_iter(errors.sorted().iter().map(|error| error.span.start as usize));
            let mut is_valid = lines.iter().map(|line| !places.iter().any(|at| line.contains(at)));
            self.entries.retain(|_| is_valid.next().expect("each entry has a line"));
            assert!(self.entries.len() < lines.len(), "the network is invalid:\n{errors}");
        }
    }

    pub(crate) fn text(&self) -> String {
        self.text_and_lines().0
    }

    /// Returns the demand that the expectation with this index checks, unless it is about invariants.
    pub(crate) fn demand(&self, expectation: usize) -> Option<Demand> {
        self.recovery().demands.get(expectation).map(|(demand, _)| *demand)
    }

    fn recovery(&self) -> Recovery {
        let evictions = self.entries.iter().filter(|entry| entry.keyword == "evict_node");
        let is_evicted = |node: &&String| evictions.clone().any(|step| step.value.contains(*node));
        self.network.recovery(&Vec::from_iter(self.network.servers.iter().filter(is_evicted)))
    }

    /// Returns the scenario in TOML, and the bytes that each entry occupies in it.
    fn text_and_lines(&self) -> (String, Vec<Range<usize>>) {
        let Recovery { repairs, demands, checked_from, duration } = self.recovery();
        let (seed, family) = (self.seed, self.network.family.name());
        let mut text = format!(
            "title = 'harsh scenario {family} {seed}'\nseed = {seed}\nduration = '{duration}s'\n"
        );
        text += &format!("shuffle_events = {}\n", seed.is_multiple_of(2));
        let mut lines = Vec::new();
        for (opening, is_fault) in [("fault = [\n", true), ("]\nstep = [\n", false)] {
            text += opening;
            for entry in self.entries.iter().filter(|entry| entry.is_fault == is_fault) {
                let start = text.len();
                text +=
                    &format!("    {{ {}, {} = {} }},\n", entry.timing, entry.keyword, entry.value);
                lines.push(start..text.len());
            }
        }
        text += "    # The repairs.\n";
        for (at, action) in repairs {
            text += &format!("    {{ at = '{at}s', {action} }},\n");
        }
        text += "]\nexpect = [\n";
        for (number, (demand, condition)) in (1..).zip(demands) {
            text += &format!(
                "    {{ always = '{number}. {demand:?}', from = '{checked_from}s', {condition} }},\n"
            );
        }
        text += "    { always = 'all invariants hold', invariants_hold = true },\n]\n";
        (text + &self.network.text, lines)
    }
}

/// Returns the plugins from which the faults and steps of `family` are drawn.
fn plugins_of(family: Family) -> Vec<&'static Plugin> {
    use winstorm_scenario::actions::{common_plugin, registries_plugin};
    let is_for_clusters =
        |name: &str| name.starts_with("cluster") || name == registries_plugin().name;
    let applies = |plugin: &&Plugin| {
        plugin.name == common_plugin().name
            || is_for_clusters(plugin.name) == (family != Family::Names)
    };
    winstorm::plugins().iter().filter(applies).collect()
}

/// Chooses the kinds of fault or step that a scenario uses. A kind may be chosen several times.
///
/// A scenario that lacks most kinds tries the others in more depth (Groce and others, "Swarm
/// Testing", 2012).
fn choose(all: Vec<&'static Key>, values: &mut Values<'_>) -> Vec<&'static Key> {
    let mut pool = Vec::new();
    for key in all {
        let weight = if exemptions::exist_for(key.name, values.network.family) {
            // An exemption could hide a bug.
            usize::from(values.random.one_in(16))
        } else if FREQUENT.contains(&key.name) {
            6
        } else {
            1
        };
        pool.extend(std::iter::repeat_n(key, weight));
    }
    (0..values.random.any_magnitude(3, 30)).map(|_| values.random.pick(&pool)).collect()
}

/// Draws bursts of faults and steps. Races need entries that follow each other closely, and a system
/// that is running again when the next burst begins.
fn draw_incidents(
    faults: &[&'static Key],
    steps: &[&'static Key],
    values: &mut Values<'_>,
) -> Vec<Entry> {
    let window = values.network.window * 1000;
    let (incidents, fault_tenths) =
        (values.random.any_magnitude(4, 24), values.random.between(1, 8));
    let mut entries = Vec::new();
    for _ in 0..incidents {
        let (start, spread) =
            (values.random.between(30_000, window), values.random.any_magnitude(200, 30_000));
        for _ in 0..values.random.between(2, 10) {
            let is_fault = values.random.between(1, 10) <= fault_tenths;
            let key = values.random.pick(if is_fault { faults } else { steps });
            let mut timing =
                format!("at = '{}ms'", window.min(start + values.random.between(0, spread)));
            if is_fault && !INSTANTANEOUS.contains(&key.name) {
                timing += &format!(", lasts = {}", values.duration());
            }
            if values.random.one_in(16 * incidents) {
                timing += &format!(", when = {}", values.trigger());
            }
            entries.push(Entry { is_fault, keyword: key.name, value: values.of(key), timing });
        }
        if values.network.family == Family::Failover && values.random.one_in(4) {
            entries.extend(draw_split(start, values));
        }
        if !values.network.is_repaired {
            continue;
        }
        let at = window.min(start + spread + values.random.between(0, 30_000));
        let restart = match values.network.family {
            Family::Names => "start_wins",
            _ => "start_cluster_service",
        };
        for keyword in ["boot", restart] {
            let (value, timing) =
                (format!("{:?}", values.network.servers), format!("at = '{at}ms'"));
            entries.push(Entry { is_fault: false, keyword, value, timing });
        }
    }
    entries
}

/// Draws faults that test the votes: a cut between only two nodes, or nodes that fail and then restart apart
/// from the survivors. Both sides still reach the witness. `start` is in milliseconds.
fn draw_split(start: u64, values: &mut Values<'_>) -> Vec<Entry> {
    let fault = |keyword, value, seconds| Entry {
        is_fault: true,
        keyword,
        value,
        timing: format!("at = '{start}ms', lasts = '{seconds}s'"),
    };
    let mut nodes = values.network.servers.clone();
    let last = nodes.len() as u64 - 1;
    nodes.rotate_left(values.random.between(0, last) as usize);
    let (failed, survivors) = nodes.split_at(values.random.between(1, last) as usize);
    let lasts = values.random.between(30, values.network.longest_fault);
    if values.random.one_in(3) {
        return vec![fault("partition", format!("{:?}", [&failed[0], &survivors[0]]), lasts)];
    }
    let mut faults = vec![fault("partition", format!("{:?}", [failed, survivors]), lasts)];
    for node in failed {
        faults.push(fault("power_cut", format!("{node:?}"), values.random.any_magnitude(1, 40)));
    }
    faults
}

fn load(text: &str, settings: &BTreeSet<&str>) -> Result<Plan, Diagnostics> {
    let read = |name: &str| {
        let (_, text) = FILES.iter().find(|(own, _)| *own == name).ok_or("no such file")?;
        Ok(text.to_string())
    };
    let settings = Vec::from_iter(settings.iter().map(|setting| setting.to_string()));
    winstorm_scenario::load(&winstorm::plugins(), "harsh.toml", text, &settings, &read)
}
