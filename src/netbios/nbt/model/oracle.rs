//! The NetBT oracle, which tracks who holds each name, whether the servers know it, and the outcome
//! of each lookup.

use super::NbtProtocolEvent;
use super::ground_truth::{NameGroundTruth, unregistered_name};
use super::holders::UniqueNameHolders;
use super::metrics::RegistrationWaitEnded;
use super::possible_holders::LookupTarget;
use crate::nameserver::model::operations::NetbiosHostExt;
use crate::nbt::{NameState, NameUse, Registrar};
use crate::wins::model::current::running_wins_at;
use crate::wins::model::plan::WinsPlanExt;
use crate::wins::model::{NameKnown, WinsProtocolEvent};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::ExpectationResult;
use winstorm_scenario::metrics::lookups::LookupResult::ClientDown;
use winstorm_scenario::metrics::lookups::{Lookup, LookupResult};
use winstorm_scenario::{CompletedLookup, Oracle, OracleSink, Plan};
use winstorm_sim::{DiskWiped, HostEvent, HostEventKind, HostId, World};
use winstorm_wire::name_calls::{CallerKind, LookupOutcome};
use winstorm_wire::{NetbiosName, Suffix};

/// The largest number of WINS servers for which all names are checked whenever one starts or stops.
/// That is cheaper than remembering which server knows each name.
const FEW_SERVERS_MAX: usize = 16;

pub(super) struct NbtOracle {
    plan: Arc<Plan>,
    servers: Vec<HostId>,
    pub(super) held: UniqueNameHolders,
    /// The names that no server has a record of, as of the most recent report.
    unknown: SortedSet<NetbiosName>,
    /// For each known name, a server that knows it; obsolete entries are harmless. The set is empty
    /// if there are few servers.
    known_by: SortedSet<(HostId, NetbiosName)>,
    /// The held names that are being registered again, possibly in another scope, and have not been
    /// checked since. The set is empty if there are few servers.
    unchecked: SortedSet<NetbiosName>,
    /// Whether any server was running after the most recent start or stop of one.
    has_running_server: bool,
    truth: NameGroundTruth,
    /// The servers that have lost their database and have not started since.
    wiped: SortedSet<HostId>,
    asked: OutstandingLookups,
}

/// A host and the number of its request.
type LookupKey = (HostId, u32);

/// The target of a lookup, the kind of program that asks, and the start time.
type StartedLookup = (LookupTarget, CallerKind, SimTime);

/// The lookups that have started and not yet completed.
#[derive(Default)]
struct OutstandingLookups {
    /// The latest lookup is kept apart, because it usually completes before the next one starts.
    latest: Option<(LookupKey, StartedLookup)>,
    earlier: SortedMap<LookupKey, StartedLookup>,
}

impl OutstandingLookups {
    fn insert(&mut self, key: LookupKey, lookup: StartedLookup) {
        self.all();
        self.latest = Some((key, lookup));
    }

    fn remove(&mut self, key: LookupKey) -> Option<StartedLookup> {
        match self.latest.take_if(|latest| latest.0 == key) {
            Some((_, lookup)) => Some(lookup),
            None => self.earlier.remove(&key),
        }
    }

    /// Moves the latest lookup to the others, and returns them all.
    #[inline]
    fn all(&mut self) -> &mut SortedMap<LookupKey, StartedLookup> {
        if let Some((key, lookup)) = self.latest.take() {
            self.earlier.insert(key, lookup);
        }
        &mut self.earlier
    }
}

pub(super) fn oracle(plan: &Arc<Plan>) -> Option<Box<dyn Oracle>> {
    Some(Box::new(NbtOracle {
        plan: plan.clone(),
        servers: plan.wins_servers().collect(),
        held: UniqueNameHolders::default(),
        unknown: SortedSet::new(),
        known_by: SortedSet::new(),
        unchecked: SortedSet::new(),
        has_running_server: false,
        truth: NameGroundTruth::new(plan),
        wiped: SortedSet::new(),
        asked: OutstandingLookups::default(),
    }))
}

impl Oracle for NbtOracle {
    fn on_event(&mut self, host_event: &HostEvent<'_>, world: &World, out: &mut dyn OracleSink) {
        let host = host_event.host;
        if let Some(event) = host_event.kind.protocol_event() {
            return self.on_nbt_event(host_event.at, host, event, world, out);
        }
        match (host_event.kind, host_event.kind.protocol_event()) {
            (HostEventKind::Up | HostEventKind::Moved, _) => {
                self.truth.set_address(host, world.host(host).address());
                self.update_all(self.held.names_of(host), world, out);
            }
            (HostEventKind::Down(_), _) => {
                let own = self.asked.all().extract_if((host, 0)..=(host, u32::MAX), |_, _| true);
                for (_, asked) in Vec::from_iter(own) {
                    out.lookup_completed(&self.unanswered(
                        host,
                        asked,
                        host_event.at,
                        ClientDown,
                        world,
                    ));
                }
                for name in self.held.names_of(host) {
                    self.held.release(host, name);
                    self.update_known(&name, world, out);
                }
            }
            // A new record, as most replicas are, cannot make a known name unknown.
            (_, Some(WinsProtocolEvent::Record { name, is_new }))
                if !is_new || name.suffix() == Suffix::SERVER && self.unknown.contains(name) =>
            {
                self.update_known(name, world, out)
            }
            (_, Some(event @ (WinsProtocolEvent::Up | WinsProtocolEvent::Down))) => {
                if matches!(event, WinsProtocolEvent::Up) {
                    self.wiped.remove(&host);
                }
                self.on_server_change(host, world, out);
            }
            // The database of a clustered server is on a shared disk, which a wipe spares.
            (kind, _)
                if kind.protocol_event::<DiskWiped>().is_some()
                    && self.servers.iter().any(|it| self.plan.server_hosts(it) == [host]) =>
            {
                self.wiped.insert(host);
                self.on_server_change(host, world, out);
            }
            (HostEventKind::Paused(_), _) if self.plan.server_on(host).is_some() => {
                self.on_server_change(host, world, out);
            }
            _ => {}
        }
    }

    fn end(
        &mut self,
        ended: SimTime,
        world: &World,
        out: &mut dyn OracleSink,
    ) -> Vec<ExpectationResult> {
        for ((host, _), asked) in std::mem::take(self.asked.all()) {
            match world.host(host).is_running() {
                true => out.lookup_unfinished(&self.unanswered(
                    host,
                    asked,
                    ended,
                    LookupResult::Failed,
                    world,
                )),
                false => {
                    out.lookup_completed(&self.unanswered(host, asked, ended, ClientDown, world))
                }
            }
        }
        for host in self.plan.host_refs() {
            if world.host(host).nbt().and_then(unregistered_name).is_some() {
                let ended = RegistrationWaitEnded { is_registered: false };
                out.emit(host, HostEventKind::from_protocol_event(&ended));
            }
        }
        Vec::new()
    }

    fn cause(&self, host_event: &HostEvent<'_>, host: &str) -> Option<String> {
        Some(match host_event.kind.protocol_event()? {
            NbtProtocolEvent::Name(name, state) => {
                let is = match state {
                    NameState::Registering => "is registering",
                    NameState::Registered { .. } => "registers",
                    NameState::Conflict => "detects a conflict for",
                    NameState::Released => "releases",
                };
                format!("{host} {is} {name}")
            }
            NbtProtocolEvent::HasServer(true) => format!("{host} is assigned a WINS server"),
            NbtProtocolEvent::HasServer(false) => format!("{host} no longer has a WINS server"),
            NbtProtocolEvent::ServerSwitched { to, .. } => {
                format!("{host} switches to WINS server {to}")
            }
            NbtProtocolEvent::LookupStarted(..)
            | NbtProtocolEvent::LookupMissed(..)
            | NbtProtocolEvent::Resolved { .. } => return None,
        })
    }
}

impl NbtOracle {
    fn on_nbt_event(
        &mut self,
        at: SimTime,
        host: HostId,
        event: &NbtProtocolEvent,
        world: &World,
        out: &mut dyn OracleSink,
    ) {
        match *event {
            NbtProtocolEvent::LookupStarted(request, target, program) => {
                self.asked.insert((host, request), (target, program, at))
            }
            NbtProtocolEvent::LookupMissed(target, program) => {
                let asked = (target, program, at);
                out.lookup_completed(&self.unanswered(host, asked, at, ClientDown, world))
            }
            NbtProtocolEvent::Resolved { request, started, addresses: (first, end), way } => {
                // A lookup ends when its host goes down.
                let Some((asked, program, _)) = self.asked.remove((host, request)) else { return };
                let found = &world.events.addresses[first as usize..end as usize];
                let answer = self.truth.classify(host, &asked, found, at, world);
                let (site, target) = (world.host(host).subnet().0, self.truth.number(&asked));
                let started = world.host(host).clock().sim_time(started);
                let lookup = Lookup { client: host.0, site, target, started, ended: at, answer };
                let (name, method) = (asked.name, way);
                out.lookup_completed(&CompletedLookup { lookup, name, found, method, program });
                let describe = || Some(describe_found(&self.plan.hosts[host.index()].name, found));
                out.request_completed(request, &describe);
            }
            NbtProtocolEvent::Name(name, NameState::Registered { .. }) => {
                let Some(nbt) = world.host(host).nbt() else { return };
                if nbt.owned_names().any(|own| own.name == name && own.kind == NameUse::Unique) {
                    self.held.hold(host, name);
                    self.update_known(&name, world, out);
                }
                if unregistered_name(nbt).is_none() {
                    let ended = RegistrationWaitEnded { is_registered: true };
                    out.emit(host, HostEventKind::from_protocol_event(&ended));
                }
            }
            NbtProtocolEvent::Name(name, NameState::Conflict | NameState::Released) => {
                // Another adapter may still have it.
                if world.host(host).nbt().is_some_and(|nbt| nbt.holds_on(&name, None)) {
                    return;
                }
                self.held.release(host, name);
                self.update_known(&name, world, out);
            }
            NbtProtocolEvent::Name(name, NameState::Registering) => {
                if self.servers.len() > FEW_SERVERS_MAX && !self.held.of(&name).is_empty() {
                    self.unchecked.insert(name);
                }
            }
            NbtProtocolEvent::HasServer(_) => {
                self.update_all(self.held.names_of(host), world, out);
            }
            NbtProtocolEvent::ServerSwitched { from, .. } => out.detected(&|hit| {
                let server = self.plan.server_on(hit).map(|one| self.plan.server_address(one));
                world.host(hit).address() == from || server == Some(from)
            }),
        }
    }

    /// Describes a lookup by `host` that has no answer at the time `ended`.
    fn unanswered(
        &self,
        host: HostId,
        (asked, program, started): StartedLookup,
        ended: SimTime,
        answer: LookupResult,
        world: &World,
    ) -> CompletedLookup<'static> {
        let (site, target) = (world.host(host).subnet().0, self.truth.number(&asked));
        let lookup = Lookup { client: host.0, site, target, started, ended, answer };
        let method = LookupOutcome::DnsNotAsked;
        CompletedLookup { lookup, name: asked.name, found: &[], method, program }
    }

    /// Checks the names that may depend on the server on `host`, which has started or stopped, or has
    /// lost its database.
    fn on_server_change(&mut self, host: HostId, world: &World, out: &mut dyn OracleSink) {
        let running = |server| running_wins_at(server, &self.plan, world);
        let runs_now = self.servers.iter().any(|&server| running(server).is_some());
        let ran_before = std::mem::replace(&mut self.has_running_server, runs_now);
        // While no server runs, a different rule decides whether a name is known.
        let is_local = self.servers.len() > FEW_SERVERS_MAX && ran_before && runs_now;
        let Some(server) = self.plan.server_on(host).filter(|_| is_local) else {
            return self.update_all(self.held.names().collect(), world, out);
        };
        let [first, last] = [0, u8::MAX].map(|byte| (server, NetbiosName::from_bytes([byte; 16])));
        let mut names = Vec::from_iter(self.known_by.range(first..=last).map(|it| it.1));
        names.extend(std::mem::take(&mut self.unchecked));
        if let Some(wins) = running(server) {
            let stored = wins.core().names.iter().map(|record| record.name);
            names.extend(stored.filter(|name| self.unknown.contains(name)));
        }
        self.update_all(names, world, out);
    }

    fn update_all(&mut self, names: Vec<NetbiosName>, world: &World, out: &mut dyn OracleSink) {
        names.iter().for_each(|name| self.update_known(name, world, out));
    }

    /// Checks whether any running WINS server has a correct record for `name`, and emits an event
    /// if the result has changed. Only the `<20>` names of live hosts are tracked. See
    /// [`winstorm_scenario::metrics::losses`].
    fn update_known(&mut self, name: &NetbiosName, world: &World, out: &mut dyn OracleSink) {
        let mut last_asked = None;
        let (Suffix::SERVER, Some(&first)) = (name.suffix(), self.servers.first()) else { return };
        let holder = self.held.of(name).iter().find_map(|host| {
            // Check the live client instead of the plan, because a lease may have supplied its
            // servers.
            let nbt = world.host(*host).nbt()?;
            Some((host, nbt, nbt.current_server()?))
        });
        let known = holder.is_none_or(|(holder, nbt, current)| {
            let leads = |address| world.adapters(*holder).any(|(.., own)| own == address);
            // Begin with the holder's own server, which is the most likely to have the record.
            let is_current = |one: &HostId| world.host(*one).address() == current;
            let (before, rest) =
                self.servers.split_at(self.servers.iter().position(is_current).unwrap_or(0));
            let running = rest
                .iter()
                .chain(before)
                .inspect(|&&one| last_asked = Some(one))
                .filter_map(|one| running_wins_at(*one, &self.plan, world));
            let records = running.map(|wins| wins.core().names.get(name, &nbt.config().scope));
            let mut records = records.peekable();
            if records.peek().is_none() && self.wiped.is_empty() {
                let is_granted =
                    |state| matches!(state, NameState::Registered { by: Registrar::Wins(_) });
                return !self.unknown.contains(name)
                    && nbt.owned_names().any(|own| own.name == *name && is_granted(own.state));
            }
            records.flatten().any(|r| r.is_active() && r.addresses().any(leads))
        });
        if known && self.servers.len() > FEW_SERVERS_MAX {
            self.known_by.extend(last_asked.map(|server| (server, *name)));
        }
        let has_changed =
            if known { self.unknown.remove(name) } else { self.unknown.insert(*name) };
        if has_changed {
            out.emit(first, HostEventKind::from_protocol_event(&NameKnown(*name, known)));
        }
    }
}

/// Describes the result of a lookup by `host`.
fn describe_found(host: &str, found: &[Ipv4Addr]) -> String {
    match found {
        [] => format!("{host} cannot resolve the name"),
        [first] => format!("{host} resolves the name to {first}"),
        [first, rest @ ..] => {
            format!("{host} resolves the name to {first} and {} more", rest.len())
        }
    }
}
