//! Invariants that WINS servers must maintain under any faults, checked by `invariants_hold`. Names in
//! NetBIOS scopes are not checked.

use crate::host::nbt_events::NbtProtocolEvent;
use crate::host::operations::NetbiosHostExt;
use crate::host::wins_events::WinsProtocolEvent;
use crate::keys::servers::WinsPlanExt;
use crate::keys::wins::current::wins_at;
use crate::machines::nbt::{NameState, Registrar};
use crate::machines::wins::{
    CommitMode, Core, NameRecord, Observation, Owner, RequestKind, VersionId,
};
use std::borrow::Cow;
use std::net::Ipv4Addr;
use winstorm_base::{NameInterner, SimTime, SortedMap};
use winstorm_scenario::metrics::Violation;
use winstorm_scenario::{Checking, History, Invariant, InvariantSet, Plan, Recording, host_at};
use winstorm_sim::{HostEvent, HostId};
use winstorm_wire::{NetbiosName, ScopeId};

/// The invariant that a server assigns ever-increasing version IDs. Replication depends on this,
/// because partners request only versions above the highest one they have (MS-WINSRA 3.1.1.2).
const VERSIONS_RISE: Invariant = Invariant {
    name: "versions-rise",
    description: "each version ID that a WINS server assigns is higher than all that it assigned \
                  before",
};
const GRANT_KEPT: Invariant = Invariant {
    name: "grant-kept",
    description: "a WINS server with strict commits still has every acknowledged registration \
                  after a restart",
};
/// WINS must not give a name to another host without challenging a holder that is still running
/// (RFC 1002 section 5.1.4.1; MS-WINSRA figures 4 to 8).
const HOLDER_KEEPS_NAME: Invariant = Invariant {
    name: "holder-keeps-name",
    description: "WINS does not reassign a name without challenging its running owner",
};
/// A release request must not deactivate the record of a name that another host still holds (RFC
/// 1002 section 5.1.4.1). A server must obey a release from the registered address, however late
/// it arrives, because it cannot tell that the host has claimed the name again since.
const HELD_NAME_ACTIVE: Invariant = Invariant {
    name: "held-name-active",
    description: "a release request does not deactivate the record of a name that another host \
                  still owns",
};

pub(crate) const INVARIANT_SETS: &[InvariantSet] = &[
    InvariantSet {
        invariants: &[VERSIONS_RISE],
        apply_to: has_server,
        checking: Checking::OnRequest,
        ledger: Some(|| Box::<VersionChecker>::default()),
    },
    InvariantSet {
        invariants: &[GRANT_KEPT],
        apply_to: has_strict_server,
        checking: Checking::OnRequest,
        ledger: Some(|| Box::<GrantChecker>::default()),
    },
    InvariantSet {
        invariants: &[HOLDER_KEEPS_NAME, HELD_NAME_ACTIVE],
        apply_to: has_server,
        checking: Checking::OnRequest,
        ledger: Some(|| Box::<HolderChecker>::default()),
    },
];

fn has_server(plan: &Plan) -> bool {
    plan.wins_servers().next().is_some()
}

fn has_strict_server(plan: &Plan) -> bool {
    let mut all = plan.wins_servers().filter_map(|server| plan.wins_of(server));
    all.any(|wins| wins.profile.commit == CommitMode::Strict)
}

/// The writes to a server's database that a wipe or a restore has undone.
struct LostWrites {
    owner: Owner,
    since: SimTime,
}

/// Returns the writes that this event undoes, if any. The invariant checkers discard what they have
/// recorded about them.
#[inline]
fn lost_writes(host_event: &HostEvent<'_>, plan: &Plan) -> Option<LostWrites> {
    let since = host_event.kind.disk_lost_since()?;
    let server = plan.server_on(host_event.host)?;
    // The database of a clustered server is on a shared disk, which is spared.
    if plan.wins_cluster(server).is_some() {
        return None;
    }
    Some(LostWrites { owner: Owner(plan.server_address(server)), since })
}

/// Returns `true` if `record` is active, dynamic, and unique or multihomed.
fn is_registration(record: &NameRecord) -> bool {
    record.is_active() && record.kind.has_single_holder() && !record.is_static()
}

/// Returns the record for `name` if it is a registration; see [`is_registration`].
fn registered<'a>(core: &'a Core, name: &NetbiosName) -> Option<Cow<'a, NameRecord>> {
    core.names.get(name, &ScopeId::none()).filter(|record| is_registration(record))
}

/// A checker that tracks the highest version each server has assigned, and when.
#[derive(Clone, Default)]
struct VersionChecker {
    latest: SortedMap<Owner, Assignment>,
}

/// A version ID, and when its owner assigned it.
#[derive(Clone)]
struct Assignment {
    version: VersionId,
    at: SimTime,
}

impl History for VersionChecker {
    fn record(&mut self, host_event: &HostEvent<'_>, run: &mut Recording<'_>) {
        if let Some(LostWrites { owner, since }) = lost_writes(host_event, run.plan) {
            self.latest.retain(|server, assignment| *server != owner || assignment.at < since);
        }
        if let Some(WinsProtocolEvent::Observed(seen)) = host_event.kind.protocol_event()
            && let Observation::VersionAssigned { name, owner, version } = *seen
            && let Some(Assignment { version: highest, at: then }) =
                self.latest.insert(owner, Assignment { version, at: host_event.at })
        {
            run.checked(VERSIONS_RISE);
            if version <= highest {
                let server = run.name_of(host_event.host);
                let version = version.0;
                let highest = highest.0;
                let what = format!(
                    "{server} assigns version {version} to {name}, but had already reached \
                     {highest} at {then}"
                );
                let violation = Violation::of(VERSIONS_RISE, host_event.at, what);
                run.violated(violation.with_hosts([host_event.host]).with_object(name).since(then));
            }
        }
    }
}

/// Checks that a server with strict commits does not lose acknowledged registrations when it
/// restarts. An entry is removed when its record goes away.
#[derive(Clone, Default)]
struct GrantChecker {
    grants: SortedMap<Owner, SortedMap<NetbiosName, Grant>>,
    /// The server at each address seen so far. Finding one in the plan visits every host group.
    servers: SortedMap<Ipv4Addr, Option<HostId>>,
}

/// A registration that a server has acknowledged.
#[derive(Clone)]
struct Grant {
    client: HostId,
    address: Ipv4Addr,
    at: SimTime,
}

impl History for GrantChecker {
    fn record(&mut self, host_event: &HostEvent<'_>, run: &mut Recording<'_>) {
        let &HostEvent { at, host, kind: what } = host_event;
        if let Some(LostWrites { owner, since }) = lost_writes(host_event, run.plan) {
            self.grants.entry(owner).or_default().retain(|_, grant| grant.at < since);
        }

        if let Some(&NbtProtocolEvent::Name(name, NameState::Registered { by })) =
            what.protocol_event()
            && let Registrar::Wins(server) = by
            && let Some(server) =
                *self.servers.entry(server).or_insert_with(|| run.plan.server_at(server))
            && let Some(wins) = wins_at(server, run.plan, run.world)
        {
            let core = wins.core();
            let address = run.world.host(host).address();
            if core.profile.commit == CommitMode::Strict && resolves_to(core, &name, address) {
                self.grants
                    .entry(core.own)
                    .or_default()
                    .insert(name, Grant { client: host, address, at });
            }
        }

        let Some(event @ (WinsProtocolEvent::Record { .. } | WinsProtocolEvent::Up)) =
            what.protocol_event()
        else {
            return;
        };
        let Some(wins) = run.world.host(host).wins() else { return };
        let grants = self.grants.entry(wins.core().own).or_default();
        let is_gone = |name: &_, grant: &mut Grant| !resolves_to(wins.core(), name, grant.address);
        match *event {
            WinsProtocolEvent::Record { name, .. }
                if grants.get_mut(&name).is_some_and(|grant| is_gone(&name, grant)) =>
            {
                grants.remove(&name);
            }
            WinsProtocolEvent::Up => {
                if !grants.is_empty() {
                    run.checked(GRANT_KEPT);
                }
                for (name, Grant { client, at: then, .. }) in grants.extract_if(.., is_gone) {
                    let server = run.name_of(host);
                    let who = run.name_of(client);
                    let what = format!(
                        "{server} has lost {name}, which it registered for {who} at {then}"
                    );
                    let violation = Violation::of(GRANT_KEPT, at, what).since(then);
                    run.violated(violation.with_hosts([host, client]).with_object(name));
                }
            }
            _ => {}
        }
    }
}

/// Returns `true` if `address` has a dynamic registration of the unique or multihomed `name`.
fn resolves_to(core: &Core, name: &NetbiosName, address: Ipv4Addr) -> bool {
    registered(core, name).is_some_and(|record| record.has_address(address))
}

/// Checks that a running host does not lose a name that it holds.
#[derive(Clone, Default)]
struct HolderChecker {
    /// The records of each WINS server as they were before the current event.
    known: SortedMap<HostId, Registrations>,
}

/// Copies of the records of one server that are registrations; see [`is_registration`].
#[derive(Clone, Default)]
struct Registrations {
    numbers: NameInterner,
    /// The record of each name, by its number.
    records: Vec<Option<NameRecord>>,
}

impl Registrations {
    /// Replaces all copies with the registrations that `core` has now.
    fn reload(&mut self, core: &Core) {
        self.records.fill(None);
        for record in core.names.unsorted() {
            if record.scope.is_none() && is_registration(&record) {
                let place = self.of(&record.name);
                *place = Some(record.into_owned());
            }
        }
    }

    fn of(&mut self, name: &NetbiosName) -> &mut Option<NameRecord> {
        let number = self.numbers.intern(name.as_bytes());
        if number == self.records.len() {
            self.records.push(None);
        }
        &mut self.records[number]
    }
}

impl History for HolderChecker {
    fn record(&mut self, host_event: &HostEvent<'_>, run: &mut Recording<'_>) {
        let Some(event) = host_event.kind.protocol_event() else { return };
        let world = run.world;
        let core = || Some(world.host(host_event.host).wins()?.core());
        // `rule` is the invariant that the change could violate, if any.
        let (name, rule) = match *event {
            WinsProtocolEvent::Up => {
                let Some(core) = core() else { return };
                self.known.entry(host_event.host).or_default().reload(core);
                return;
            }
            WinsProtocolEvent::Record { name, .. } => (name, None),
            WinsProtocolEvent::Observed(seen) => match seen {
                // The holder was challenged and did not defend the name.
                Observation::ChallengeEnded { name, held: false } => (name, None),
                Observation::Answered { request: RequestKind::Query, .. } => return,
                Observation::Answered { request: RequestKind::Release, .. } => {
                    return run.checked(HELD_NAME_ACTIVE);
                }
                Observation::Releasing { name, from } => {
                    let known = self.known.entry(host_event.host).or_default().of(&name);
                    let is_by_holder =
                        known.as_ref().is_some_and(|record| record.has_address(from));
                    (name, if is_by_holder { None } else { Some(HELD_NAME_ACTIVE) })
                }
                // NT 3.5x lets the replica win and sends the holder a release demand (Q136571).
                Observation::ReplicaApplied { .. }
                    if core().is_some_and(|core| core.profile.replica_beats_own) =>
                {
                    return;
                }
                Observation::Answered { name, .. }
                | Observation::BurstProcessed { name, .. }
                | Observation::ReplicaApplied { name, .. } => (name, Some(HOLDER_KEEPS_NAME)),
                _ => return,
            },
            WinsProtocolEvent::Down
            | WinsProtocolEvent::Changed(_)
            | WinsProtocolEvent::Committed => return,
        };

        let Some(core) = core() else { return };
        let known = self.known.entry(host_event.host).or_default().of(&name);
        if let Some(rule) = rule
            && known.is_some()
        {
            run.checked(rule);
        }
        let before = match registered(core, &name) {
            // No holder can have lost the name if the record keeps all its addresses.
            Some(now) => {
                let before = known.take();
                let now = known.insert(now.into_owned());
                before.filter(|before| !before.addresses().all(|address| now.has_address(address)))
            }
            None => known.take(),
        };
        if let (Some(rule), Some(before)) = (rule, before)
            && let Some(violation) = find_violation(rule, &before, core, host_event, run)
        {
            run.violated(violation);
        }
    }
}

/// Checks whether the change to the record `before` has taken the name from a running host that
/// still holds it. Returns the violation of `rule`, if there is one.
fn find_violation(
    rule: Invariant,
    before: &NameRecord,
    core: &Core,
    &HostEvent { at, host, .. }: &HostEvent<'_>,
    run: &Recording<'_>,
) -> Option<Violation> {
    let name = before.name;
    let world = run.world;
    let server = run.name_of(host);
    let holder_at = |address| {
        let holder = host_at(address, world)?;
        let holds = world.host(holder).is_up() && world.host(holder).nbt()?.holds_on(&name, None);
        holds.then_some(holder)
    };
    let wall = world.host(host).wall(at);
    // The holder of an expired record has no claim to the name.
    if core.has_expired(before, wall) {
        return None;
    }
    let holder =
        before.live_members(core.own, wall).find_map(|member| holder_at(member.address))?;

    let who = run.name_of(holder);
    let violation =
        |what| Violation::of(rule, at, what).with_hosts([host, holder]).with_object(name);
    let Some(now) = registered(core, &name) else {
        let what = format!("{server} no longer has {name}, although {who} still owns the name");
        return (rule == HELD_NAME_ACTIVE).then(|| violation(what));
    };
    // A conflict between two replicas is for their owners to challenge.
    let is_concerned = before.owner == core.own || now.owner == core.own;
    let is_kept = now.addresses().any(|address| holder_at(address) == Some(holder));
    if !is_concerned || is_kept {
        return None;
    }
    let address = now.addresses().next()?;
    let what = format!(
        "{server} maps {name} to {address}, although {who} registered the name there and still \
         owns it"
    );
    Some(violation(what).with_hosts(host_at(address, world)))
}
