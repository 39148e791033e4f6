//! A harsh scenario: a network, up to 100 faults and 100 steps, and then repairs and demands.

use crate::exemptions;
use crate::network::{Demand, Family, Network, Recovery};
use crate::random::Random;
use crate::values::Values;
use std::ops::Range;
use std::sync::Arc;
use winstorm_scenario::diagnose::Diagnostics;
use winstorm_scenario::grammar::Key;
use winstorm_scenario::{Plan, Plugin};

/// The greatest number of faults, and of random steps.
const ENTRIES_MAX: u64 = 100;

/// The names and contents of the files that steps import.
pub(crate) const FILES: [(&str, &str); 2] = [
    ("lmhosts", "10.1.0.77 PRINTER\n"),
    ("two.reg", "REGEDIT4\n[HKEY_LOCAL_MACHINE\\Software\\Two]\n\"Imported\"=dword:00000001\n"),
];

/// The faults that take no `lasts`.
const INSTANTANEOUS: &[&str] =
    &["bus_reset", "clock_jump", "dirty_volume", "monitor_dies", "reboot"];

#[derive(Clone)]
pub(crate) struct Scenario {
    pub seed: u64,
    pub network: Network,
    /// The faults, followed by the random steps.
    pub entries: Vec<Entry>,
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
        let network = Network::draw(family, random);
        let plugins = &plugins_of(family);
        let values = &mut Values { network: &network, random, plugins };
        let faults = plugins.iter().flat_map(|own| own.keywords.faults).map(|fault| &fault.key);
        let steps = plugins.iter().flat_map(|own| own.keywords.steps).map(|step| &step.key);
        let mut times = Vec::new();
        let mut entries = draw_entries(faults.collect(), true, &mut times, values);
        entries.extend(draw_entries(steps.collect(), false, &mut times, values));
        Scenario { seed, network, entries }
    }

    /// Returns the plan, after removing the entries that the loader rejects.
    pub(crate) fn load(&mut self) -> Arc<Plan> {
        loop {
            let (text, lines) = self.text_and_lines();
            let errors = match load(&text) {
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
    use winstorm_scenario::actions::{COMMON, REGISTRIES};
    let is_for_clusters = |name: &str| name.starts_with("cluster") || name == REGISTRIES.name;
    let applies = |plugin: &&Plugin| {
        plugin.name == COMMON.name || is_for_clusters(plugin.name) == (family != Family::Names)
    };
    winstorm::plugins().iter().filter(applies).collect()
}

/// Draws faults or steps with the given `keys`. `times` collects their times in milliseconds.
fn draw_entries(
    mut keys: Vec<&'static Key>,
    is_fault: bool,
    times: &mut Vec<u64>,
    values: &mut Values<'_>,
) -> Vec<Entry> {
    // A scenario that lacks most kinds tries the others in more depth (Groce and others, "Swarm
    // Testing", 2012). Kinds with an exemption are rare, because they could hide a bug.
    let (rarity, family) = (values.random.pick(&[1, 2, 4, 8]), values.network.family);
    keys.retain(|key| {
        values.random.one_in(if exemptions::exist_for(key.name, family) { 50 } else { rarity })
    });
    let count = if keys.is_empty() { 0 } else { values.random.any_magnitude(6, ENTRIES_MAX) };
    let window = values.network.window * 1000;
    let mut entries = Vec::new();
    for _ in 0..count {
        let key = values.random.pick(&keys);
        // Races need entries that follow each other closely.
        let at = match times.is_empty() || values.random.one_in(2) {
            true => values.random.between(20_000, window),
            false => window.min(values.random.pick(times) + values.random.any_magnitude(0, 20_000)),
        };
        times.push(at);
        let mut timing = format!("at = '{at}ms'");
        if is_fault && !INSTANTANEOUS.contains(&key.name) {
            timing += &format!(", lasts = {}", values.duration());
        }
        // Each trigger costs a rehearsal of the run.
        if values.random.one_in(2 * count) {
            timing += &format!(", when = {}", values.trigger());
        }
        let entry = Entry { is_fault, keyword: key.name, value: values.of(key), timing };
        // Two administrators have the same idea.
        if !is_fault && values.random.one_in(5) {
            entries.push(entry.clone());
        }
        entries.push(entry);
    }
    entries.truncate(ENTRIES_MAX as usize);
    entries
}

fn load(text: &str) -> Result<Plan, Diagnostics> {
    let read = |name: &str| {
        let (_, text) = FILES.iter().find(|(own, _)| *own == name).ok_or("no such file")?;
        Ok(text.to_string())
    };
    winstorm_scenario::load(&winstorm::plugins(), "harsh.toml", text, &[], &read)
}
