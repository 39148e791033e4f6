//! The part of the NetBT history that only explanations need.

use crate::host::nbt_events::{EVENTS, NbtProtocolEvent};
use crate::host::operations::NetbiosHostExt;
use crate::keys::servers::WinsPlanExt;
use crate::keys::wins::current::wins_at;
use crate::machines::nbt::{ClientWait, NameState, Registrar};
use crate::machines::wins::NameRecord;
use std::net::Ipv4Addr;
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::{CompletedLookup, GroupRef, Plan, Recording};
use winstorm_sim::{HostEvent, HostEventKind, HostId, HostState, LogEntry};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::LookupOutcome;

/// The facts about the past of the NetBT clients that the state of the world does not show.
#[derive(Clone, Default)]
pub(crate) struct ClientDetails {
    /// Each name with the hosts that have ever had it in a name table, in any state.
    claims: SortedSet<(NetbiosName, HostId)>,
    /// The names that hosts were refused or lost.
    pub(crate) conflicts: SortedMap<(HostId, NetbiosName), Conflict>,
    /// When running hosts released their names.
    pub(crate) releases: SortedMap<(HostId, NetbiosName), SimTime>,
    /// When each WINS client last fell back to registering a name by broadcast.
    pub(crate) fallbacks: SortedMap<HostId, SimTime>,
    /// When each client last gained, lost or changed its WINS server.
    pub(crate) server_changes: SortedMap<HostId, SimTime>,
    /// The switches from one WINS server to another, in order.
    pub(crate) switches: Vec<Switch>,
    /// The waits of each client while its servers were silent, in order of their start.
    pub(crate) waits: SortedMap<HostId, Vec<(Range<SimTime>, ClientWait)>>,
    /// The latest success of each group of hosts with each name. The hosts of a group have the same
    /// settings, and a record for each host would be large.
    successes: SortedMap<(GroupRef, NetbiosName), Success>,
}

/// A failed registration, or a name that was taken away.
#[derive(Clone)]
pub(crate) struct Conflict {
    pub at: SimTime,
    /// The server or host that refused the name.
    pub by: Ipv4Addr,
    /// The record that was in the way, if a WINS server refused the name.
    pub record: Option<NameRecord>,
}

/// A client's change from one of its WINS servers to another.
#[derive(Copy, Clone)]
pub(crate) struct Switch {
    pub client: HostId,
    pub at: SimTime,
    pub from: Ipv4Addr,
    pub to: Ipv4Addr,
    /// The client's `server_timeout` at that time.
    pub timeout: SimDuration,
    /// The client's `server_tries` at that time.
    pub tries: u64,
}

/// A lookup that returned the right address, and not from the client's cache.
#[derive(Copy, Clone, Debug)]
pub struct Success {
    /// The host that performed the lookup.
    pub client: HostId,
    /// The end of the lookup.
    pub at: SimTime,
    /// The source of the answer.
    pub method: LookupOutcome,
}

impl ClientDetails {
    /// Keeps what later questions need to know about `event`.
    pub(crate) fn record(&mut self, event: &HostEvent<'_>, run: &Recording<'_>) {
        let HostEvent { at, host, kind } = *event;
        if let Some(event) = kind.protocol_event() {
            self.on_client_event(host, event, run);
        } else if let HostEventKind::Logged(entry) = kind
            && let LogEntry { id, name: Some(name), peer: Some(by), .. } = entry
            && EVENTS.iter().any(|entry| entry.id == id)
        {
            let scope = run.world.host(host).netbios_scope();
            let server = run.plan.server_at(by);
            let wins = server.and_then(|server| wins_at(server, run.plan, run.world));
            let record = wins.and_then(|wins| wins.core().names.get(&name, &scope));
            let record = record.map(|record| record.into_owned());
            self.conflicts.insert((host, name), Conflict { at, by, record });
        }
    }

    /// Keeps the method by which `ended` found its name, if it did.
    pub(crate) fn record_lookup(&mut self, ended: &CompletedLookup<'_>, plan: &Plan) {
        // The reader of an impact analysis has planned the change, and wants to know why no other
        // method takes over rather than why the old one has stopped.
        if plan.impact_since.is_some() {
            return;
        }
        if ended.lookup.answer == LookupResult::Right && ended.method != LookupOutcome::Cache {
            let client = HostId(ended.lookup.client);
            let success = Success { client, at: ended.lookup.ended, method: ended.method };
            self.successes.insert((plan.hosts[client.index()].group, ended.name), success);
        }
    }

    /// Returns the latest successful lookup of `name` by `client` or another host of its group.
    pub(crate) fn latest_success(
        &self,
        client: HostId,
        name: NetbiosName,
        plan: &Plan,
    ) -> Option<Success> {
        self.successes.get(&(plan.hosts[client.index()].group, name)).copied()
    }

    /// Returns the hosts that have ever had `name` in a name table, in host order.
    pub(crate) fn claimants(&self, name: NetbiosName) -> impl Iterator<Item = HostId> {
        self.claims.range((name, HostId(0))..=(name, HostId(u32::MAX))).map(|&(_, host)| host)
    }

    fn on_client_event(&mut self, host: HostId, event: &NbtProtocolEvent, run: &Recording<'_>) {
        match *event {
            NbtProtocolEvent::Name(name, state) => self.on_name_state(host, name, state, run),
            NbtProtocolEvent::HasServer(_) => {
                self.server_changes.insert(host, run.now);
            }
            NbtProtocolEvent::Waiting { wait, until } => {
                let until = run.world.host(host).clock().sim_time(until);
                let waits = self.waits.entry(host).or_default();
                match waits.last_mut() {
                    // The tries of a request are one wait, and so are the requests for several names.
                    Some((period, last @ ClientWait::Response { .. }))
                        if *last == wait && run.now <= period.end =>
                    {
                        period.end = period.end.max(until);
                    }
                    _ => waits.push((run.now..until, wait)),
                }
            }
            NbtProtocolEvent::ServerSwitched { from, to } => {
                self.server_changes.insert(host, run.now);
                if let Some(nbt) = run.world.host(host).nbt() {
                    let profile = &nbt.config().profile;
                    let timeout = profile.server_timeout;
                    let tries = profile.server_tries.into();
                    self.switches.push(Switch {
                        client: host,
                        at: run.now,
                        from,
                        to,
                        timeout,
                        tries,
                    });
                }
            }
            _ => {}
        }
    }

    fn on_name_state(
        &mut self,
        host: HostId,
        name: NetbiosName,
        state: NameState,
        run: &Recording<'_>,
    ) {
        let machine = run.world.host(host);
        match state {
            // Every name enters a name table in this state.
            NameState::Registering => {
                self.claims.insert((name, host));
            }
            NameState::Released if machine.state() == HostState::On => {
                self.releases.insert((host, name), run.now);
            }
            NameState::Registered { by: Registrar::Broadcast }
                if machine.nbt().is_some_and(|nbt| nbt.current_server().is_some()) =>
            {
                self.fallbacks.insert(host, run.now);
            }
            _ => {}
        }
    }
}
