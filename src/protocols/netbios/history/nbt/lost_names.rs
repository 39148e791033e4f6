//! Counts lost registrations.
//!
//! A running host believes that its server name (suffix `<20>`) is registered, but no running WINS
//! server has an active record of it with the host's address. While no server is running, a name
//! that a server had granted keeps its status, and the surviving database is evaluated when a
//! server runs again; any other name is lost. A server whose disk was erased counts as running with
//! an empty database.

use super::holders::UniqueNameHolders;
use crate::host::operations::NetbiosHostExt;
use crate::keys::servers::WinsPlanExt;
use crate::keys::wins::current::running_wins_at;
use crate::machines::nbt::{NameState, NbtClient, Registrar};
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::Metric;
use winstorm_scenario::metrics::losses::LOST_REGISTRATIONS;
use winstorm_scenario::{Plan, Recording};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix};

/// The time for which a name may be missing from all servers before its registration counts as
/// lost. A host that starts or moves needs a few seconds to register, and a name challenge takes a
/// few more.
pub(super) const LOST_AFTER: SimDuration = SimDuration::from_secs(60);

/// The largest number of WINS servers for which all names are checked whenever one starts or stops.
/// That is cheaper than remembering which server knows each name.
const FEW_SERVERS_MAX: usize = 16;

/// The server names that are, or have been, missing from all WINS servers.
#[derive(Clone, Default)]
pub(super) struct LostNames {
    servers: Vec<HostId>,
    /// The names that no server has a record of, each with the time at which it went missing.
    missing: SortedMap<NetbiosName, SimTime>,
    /// The number of names that were missing for longer than [`LOST_AFTER`], and no longer are.
    past_losses: u64,
    /// For each known name, a server that knows it; obsolete entries are harmless. The set is empty
    /// if there are few servers.
    known_by: SortedSet<(HostId, NetbiosName)>,
    /// The held names that are being registered again, possibly in another scope, and have not been
    /// checked since. The set is empty if there are few servers.
    unchecked: SortedSet<NetbiosName>,
    /// Whether any server was running after the most recent start or stop of one.
    has_running_server: bool,
    /// The servers that have lost their database and have not started since.
    wiped: SortedSet<HostId>,
}

impl LostNames {
    pub(crate) fn new(plan: &Plan) -> LostNames {
        LostNames { servers: plan.wins_servers().collect(), ..LostNames::default() }
    }

    /// Returns the number of lost registrations, including those that are still lost at `end`, or
    /// `None` if there is no WINS server.
    pub(crate) fn metric(&self, end: SimTime) -> Option<Metric> {
        if self.servers.is_empty() {
            return None;
        }
        let open = self.missing.values().filter(|since| end.since(**since) > LOST_AFTER).count();
        Some(LOST_REGISTRATIONS.count(&[], (self.past_losses + open as u64) as f64))
    }

    /// Records that a host has begun to register `name`.
    pub(super) fn on_registering(&mut self, name: NetbiosName, held: &UniqueNameHolders) {
        if self.has_many_servers() && !held.of(&name).is_empty() {
            self.unchecked.insert(name);
        }
    }

    /// Records that a server's record of `name` may have changed.
    #[inline]
    pub(crate) fn on_record(
        &mut self,
        name: &NetbiosName,
        is_new: bool,
        held: &UniqueNameHolders,
        run: &Recording<'_>,
    ) {
        // A new record, as most replicas are, cannot make a known name unknown.
        if name.suffix() == Suffix::SERVER && (!is_new || self.missing.contains_key(name)) {
            self.check(name, held, run);
        }
    }

    /// Records that the local disks of `host` have been erased.
    pub(super) fn on_disk_wiped(
        &mut self,
        host: HostId,
        held: &UniqueNameHolders,
        run: &Recording<'_>,
    ) {
        // The database of a clustered server is on a shared disk, which a wipe spares.
        if self.servers.iter().any(|server| run.plan.server_hosts(server) == [host]) {
            self.wiped.insert(host);
            self.on_server_change(host, held, run);
        }
    }

    /// Records that WINS has started on `host`.
    pub(super) fn on_server_start(
        &mut self,
        host: HostId,
        held: &UniqueNameHolders,
        run: &Recording<'_>,
    ) {
        self.wiped.remove(&host);
        self.on_server_change(host, held, run);
    }

    /// Checks the names that may depend on the server on `host`, which has started or stopped, or has
    /// lost its database.
    pub(super) fn on_server_change(
        &mut self,
        host: HostId,
        held: &UniqueNameHolders,
        run: &Recording<'_>,
    ) {
        let running = |server| running_wins_at(server, run.plan, run.world);
        let runs_now = self.servers.iter().any(|&server| running(server).is_some());
        let ran_before = std::mem::replace(&mut self.has_running_server, runs_now);
        // While no server runs, a different rule decides whether a name is known.
        let is_local = self.has_many_servers() && ran_before && runs_now;
        let server = if is_local { run.plan.server_on(host) } else { None };
        let Some(server) = server else {
            for name in held.names() {
                self.check(&name, held, run);
            }
            return;
        };
        let [first, last] = [0, u8::MAX].map(|byte| (server, NetbiosName::from_bytes([byte; 16])));
        let mut names = Vec::from_iter(self.known_by.range(first..=last).map(|&(_, name)| name));
        names.extend(std::mem::take(&mut self.unchecked));
        if let Some(wins) = running(server) {
            let stored = wins.core().names.iter().map(|record| record.name);
            names.extend(stored.filter(|name| self.missing.contains_key(name)));
        }
        for name in names {
            self.check(&name, held, run);
        }
    }

    /// Checks every name that `host` holds.
    pub(super) fn check_names_of(
        &mut self,
        host: HostId,
        held: &UniqueNameHolders,
        run: &Recording<'_>,
    ) {
        for name in held.names_of(host) {
            self.check(&name, held, run);
        }
    }

    /// Checks whether `name` is missing from all servers now.
    pub(crate) fn check(
        &mut self,
        name: &NetbiosName,
        held: &UniqueNameHolders,
        run: &Recording<'_>,
    ) {
        if name.suffix() != Suffix::SERVER || self.servers.is_empty() {
            return;
        }
        // Ask the live client instead of the plan, because a lease may have supplied its servers.
        let holder = held.of(name).iter().find_map(|&host| {
            let nbt = run.world.host(host).nbt()?;
            nbt.current_server().and(Some((host, nbt)))
        });
        let is_known = holder.is_none_or(|(host, nbt)| self.find_record(name, host, nbt, run));
        self.set_known(*name, is_known, run.now);
    }

    /// Returns whether the servers know that `holder`, whose client is `nbt`, has `name`.
    fn find_record(
        &mut self,
        name: &NetbiosName,
        holder: HostId,
        nbt: &NbtClient,
        run: &Recording<'_>,
    ) -> bool {
        let is_own = |address| run.world.adapters(holder).any(|(.., own)| own == address);
        // Begin with the holder's own server, which is the most likely to have the record.
        let current = nbt.current_server();
        let is_current = |server: &HostId| Some(run.world.host(*server).address()) == current;
        let (before, rest) =
            self.servers.split_at(self.servers.iter().position(is_current).unwrap_or(0));
        let mut has_database = !self.wiped.is_empty();
        for &server in rest.iter().chain(before) {
            let Some(wins) = running_wins_at(server, run.plan, run.world) else { continue };
            has_database = true;
            let record = wins.core().names.get(name, &nbt.config().scope);
            if record.is_some_and(|record| record.is_active() && record.addresses().any(is_own)) {
                if self.has_many_servers() {
                    self.known_by.insert((server, *name));
                }
                return true;
            }
        }
        let is_granted = |state| matches!(state, NameState::Registered { by: Registrar::Wins(_) });
        !has_database
            && !self.missing.contains_key(name)
            && nbt.owned_names().any(|own| own.name == *name && is_granted(own.state))
    }

    fn set_known(&mut self, name: NetbiosName, is_known: bool, now: SimTime) {
        if !is_known {
            self.missing.entry(name).or_insert(now);
        } else if let Some(since) = self.missing.remove(&name) {
            self.past_losses += u64::from(now.since(since) > LOST_AFTER);
        }
    }

    fn has_many_servers(&self) -> bool {
        self.servers.len() > FEW_SERVERS_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_lost_when_no_server_knows_it_for_a_minute() {
        let at = |secs| SimTime::ZERO + SimDuration::from_secs(secs);
        let name = |text| NetbiosName::new(text, Suffix::SERVER).expect("short enough");
        let lost = |names: &LostNames, end| names.metric(at(end)).expect("there is a server").max;
        let mut names = LostNames { servers: vec![HostId(0)], ..LostNames::default() };
        names.set_known(name("A"), false, at(0));
        names.set_known(name("A"), false, at(30));
        names.set_known(name("B"), false, at(50));
        names.set_known(name("A"), true, at(61));
        names.set_known(name("B"), true, at(110));
        assert_eq!(lost(&names, 200), 1.0, "B was on its way");
        names.set_known(name("B"), false, at(120));
        assert_eq!((lost(&names, 180), lost(&names, 181)), (1.0, 2.0));
    }
}
