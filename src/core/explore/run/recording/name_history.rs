//! Records the history of one name in the tables and caches of all protocols.
//!
//! After each event, the plugins read the name on the hosts whose services ran, and the differences
//! from the previous reading are recorded. No protocol needs to emit an event for this purpose.

use std::sync::Arc;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimTime, SortedMap, sort_by_key};
use winstorm_scenario::metrics::{NameChange, NameChangeKind, NameEntries, NameEntry, PlaceUpdate};
use winstorm_scenario::{HostView, NameReader, Plan};
use winstorm_sim::{HostId, HostState, World};

/// The history of a name, which a run fills in. See [`RunOptions::name_history`].
///
/// [`RunOptions::name_history`]: crate::RunOptions::name_history
pub struct NameHistory {
    plan: Arc<Plan>,
    readers: Vec<NameReader>,
    /// The latest entries of each host that is observed.
    held: SortedMap<HostId, Vec<NameEntry>>,
    /// The entries of the latest [`PlaceUpdate`] for each holder and place.
    places: SortedMap<(String, &'static str), SortedMap<String, String>>,
    changes: Vec<NameChange>,
}

impl NameHistory {
    /// Creates an empty history of `name` on `hosts`. Each plugin interprets `name` in its own way.
    pub fn new(plan: &Arc<Plan>, name: &str, hosts: &[HostId]) -> NameHistory {
        let plugins = plan.plugins.iter();
        NameHistory {
            readers: plugins
                .filter_map(|plugin| (plugin.reporting.name_reader)(plan, name))
                .collect(),
            held: hosts.iter().map(|&host| (host, Vec::new())).collect(),
            plan: plan.clone(),
            places: SortedMap::new(),
            changes: Vec::new(),
        }
    }

    /// Returns a sentence for each kind of server whose running instances have different answers
    /// for the name in `world`. The sentence describes the first spelling on which they differ.
    pub fn disagreements(&self, world: &World, at: SimTime) -> Vec<String> {
        self.readers.iter().filter_map(|read| self.disagreement(read, world, at)).collect()
    }

    /// Describes how the running servers that `read` can read disagree, if they do.
    fn disagreement(&self, read: &NameReader, world: &World, at: SimTime) -> Option<String> {
        let mut replicas = Vec::new();
        for &me in self.held.keys() {
            let view = HostView { plan: &self.plan, world, me, at };
            let mut entries = NameEntries::default();
            if view.host().state() != HostState::Off {
                read(&view, &mut entries);
            }
            if let Some((title, answers)) = entries.replica {
                replicas.push((title, self.plan.name_of(me), answers));
            }
        }

        let (title, _, first) = replicas.first()?;
        let mut names = replicas.iter().flat_map(|(_, _, answers)| answers.keys());
        let name = names.find(|&name| {
            replicas.iter().any(|(_, _, answers)| answers.get(name) != first.get(name))
        })?;

        let mut hosts: SortedMap<&str, Vec<&str>> = SortedMap::new();
        for (_, host, answers) in &replicas {
            let answer = answers.get(name).map_or("no active record", String::as_str);
            hosts.entry(answer).or_default().push(host);
        }
        let sides = hosts.iter().map(|(answer, on)| format!("{answer} on {}", abbreviate_list(on)));
        let sides = Vec::from_iter(sides).join("; ");
        let mut text = format!("The {title} disagree about {name}: {sides}.");
        self.plan.code_page.decode_escapes(&mut text);
        Some(text)
    }

    /// Returns the changes up to `end`, the time at which the run stopped, in order of time.
    pub fn finish(mut self, end: SimTime) -> Vec<NameChange> {
        for (&host, held) in &mut self.held {
            expire(held, end, self.plan.name_of(host), &mut self.changes);
        }
        for NameChange { entry, .. } in &mut self.changes {
            self.plan.code_page.decode_escapes(&mut entry.name);
            self.plan.code_page.decode_escapes(&mut entry.state);
        }
        sort_by_key(&mut self.changes, |change| change.at);
        self.changes
    }

    /// Reads the name on the hosts whose services have run since the previous call.
    pub(crate) fn after_event(&mut self, at: SimTime, world: &mut World) {
        let mut called = world.called_hosts.take().unwrap_or_default();
        called.dedup();
        for host in called.drain(..) {
            self.read(host, at, world);
        }
        world.called_hosts = Some(called);
    }

    fn read(&mut self, me: HostId, at: SimTime, world: &World) {
        let Some(held) = self.held.get_mut(&me) else { return };
        let view = HostView { plan: &self.plan, world, me, at };
        let host = self.plan.name_of(me);
        expire(held, at, host, &mut self.changes);

        let is_off = view.host().state() == HostState::Off;
        let mut now = NameEntries::default();
        for read in &self.readers {
            read(&view, &mut now);
        }
        now.entries.retain(|entry| !is_off && entry.expires.is_none_or(|expires| at < expires));

        let mut record = |kind, entry: &NameEntry| {
            self.changes.push(NameChange { at, host: host.into(), kind, entry: entry.clone() });
        };
        for old in held.iter() {
            if !now.entries.iter().any(|new| (new.place, &new.name) == (old.place, &old.name)) {
                let kind = if is_off {
                    NameChangeKind::HostDown
                } else if now.stopped.contains(&old.place) {
                    NameChangeKind::ServiceStopped
                } else {
                    NameChangeKind::Removed
                };
                record(kind, old);
            }
        }
        for new in now.entries.iter().filter(|new| !held.contains(new)) {
            record(NameChangeKind::Set, new);
        }
        *held = now.entries;
        for update in now.updates {
            self.update(update, at);
        }
    }

    /// Records the differences between `update` and the previous content of its place.
    fn update(&mut self, update: PlaceUpdate, at: SimTime) {
        let PlaceUpdate { holder, place, entries } = update;
        let ended =
            if entries.is_some() { NameChangeKind::Removed } else { NameChangeKind::HostDown };
        let old = self.places.entry((holder.clone(), place)).or_default();
        let new = entries.unwrap_or_default();

        let mut record = |kind, name: &String, state: &String| {
            let entry = NameEntry {
                place,
                name: name.clone(),
                state: state.clone(),
                expires: None,
                is_cached: false,
            };
            self.changes.push(NameChange { at, host: holder.clone(), kind, entry });
        };
        for (name, state) in old.iter() {
            if !new.contains_key(name) {
                record(ended, name, state);
            }
        }
        for (name, state) in &new {
            if old.get(name) != Some(state) {
                record(NameChangeKind::Set, name, state);
            }
        }
        *old = new;
    }
}

/// Moves the entries of `host` that have expired by `now` from `held` to `changes`.
fn expire(held: &mut Vec<NameEntry>, now: SimTime, host: &str, changes: &mut Vec<NameChange>) {
    held.retain(|entry| {
        let Some(at) = entry.expires.filter(|&at| at <= now) else { return true };
        let kind = NameChangeKind::Expired;
        changes.push(NameChange { at, host: host.into(), kind, entry: entry.clone() });
        false
    });
}
