//! Finds the time from which a lookup that has failed would succeed.
//!
//! A client may not ask again for hours, and is not failing meanwhile. Only WINS and broadcasts are
//! examined. In doubt, the name stays unresolved until the client asks.

use super::failovers::{could_answer, gets_requests};
use super::findable::uses_wins;
use super::ground_truth::{NameGroundTruth, is_from_netbt};
use crate::host::nbt_events::LookupTarget;
use crate::host::operations::NetbiosHostExt;
use crate::keys::nbt::plan::NbtPlanExt;
use crate::machines::nbt::NbtClient;
use std::collections::VecDeque;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::lookups::{Harm, LookupResult};
use winstorm_scenario::{CompletedLookup, Recording, host_at};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::{CallerKind, LookupOutcome};
use winstorm_wire::name_service::NodeType;

/// The time for which a change of a name is remembered, in case a lookup under way fails afterward.
const LOOKUP_TIME_MAX: SimDuration = SimDuration::from_secs(30);
/// The time after its boot within which a host has its address and its servers.
const START_TIME_MAX: SimDuration = SimDuration::from_mins(1);

/// The names whose latest lookup by some client has failed.
#[derive(Clone, Default)]
pub(super) struct UnresolvedNames {
    by_client: SortedMap<HostId, SortedMap<NetbiosName, LookupTarget>>,
    /// The same pairs, by name.
    by_name: SortedSet<(NetbiosName, HostId)>,
    /// The names that each client failed to resolve although it should have, as through packet loss. Its
    /// next answer from WINS shows that this is over.
    unlucky: SortedMap<HostId, SortedSet<NetbiosName>>,
    /// The pairs that wait only for a timer of the client, by its expiry.
    timers: SortedSet<(SimTime, HostId, NetbiosName)>,
    /// The names that have recently changed while some lookup was under way, in order of time.
    changes: VecDeque<(SimTime, NetbiosName)>,
    /// The latest time at which a fault ended or a server came back.
    repaired_at: SimTime,
}

impl UnresolvedNames {
    /// Records a lookup of `target`, which has already been reported as completed.
    #[inline]
    pub(super) fn on_lookup(
        &mut self,
        ended: &CompletedLookup<'_>,
        target: LookupTarget,
        truth: &NameGroundTruth,
        run: &mut Recording<'_>,
    ) {
        let client = HostId(ended.lookup.client);
        if ended.lookup.harm().is_some_and(Harm::is_failure) {
            return self.on_failure(ended, target, truth, run);
        }
        if self.by_client.is_empty() {
            return;
        }
        self.remove(client, target.name);
        if ended.method == LookupOutcome::Wins {
            for name in self.unlucky.remove(&client).into_iter().flatten() {
                self.check(client, name, run.now, truth, run);
            }
        }
    }

    /// Records that a server's record of `name` or its owner's state may have changed. `is_any_asking` is
    /// whether some lookup is under way.
    #[inline]
    pub(super) fn on_name(
        &mut self,
        name: NetbiosName,
        is_any_asking: bool,
        truth: &NameGroundTruth,
        run: &mut Recording<'_>,
    ) {
        if is_any_asking {
            while self.changes.front().is_some_and(|&(at, _)| at + LOOKUP_TIME_MAX < run.now) {
                self.changes.pop_front();
            }
            self.changes.push_back((run.now, name));
        }
        if self.by_name.is_empty() {
            return;
        }
        let pairs = self.by_name.range((name, HostId(0))..=(name, HostId(u32::MAX)));
        for (name, client) in Vec::from_iter(pairs.copied()) {
            self.check(client, name, run.now, truth, run);
        }
    }

    /// Records that a fault has ended, or a server may have come back.
    pub(super) fn on_repair(&mut self, truth: &NameGroundTruth, run: &mut Recording<'_>) {
        self.repaired_at = run.now;
        for (name, client) in self.by_name.clone() {
            self.check(client, name, run.now, truth, run);
        }
    }

    /// Records that `client` has started, or has another address or other servers.
    pub(super) fn on_client_change(
        &mut self,
        client: HostId,
        truth: &NameGroundTruth,
        run: &mut Recording<'_>,
    ) {
        let Some(names) = self.by_client.get(&client) else { return };
        // A host that finds a name as soon as it starts has not lacked that name overnight.
        let outage = run.hosts.latest_outage(client);
        let outage =
            outage.filter(|outage| outage.until.is_some_and(|up| run.now <= up + START_TIME_MAX));
        let since = outage.map_or(run.now, |outage| outage.from);
        for name in Vec::from_iter(names.keys().copied()) {
            self.check(client, name, since, truth, run);
        }
    }

    pub(super) fn on_deadline(&mut self, truth: &NameGroundTruth, run: &mut Recording<'_>) {
        while let Some(&timer @ (at, client, name)) = self.timers.first()
            && at <= run.now
        {
            self.timers.remove(&timer);
            self.check(client, name, run.now, truth, run);
        }
    }

    fn on_failure(
        &mut self,
        ended: &CompletedLookup<'_>,
        target: LookupTarget,
        truth: &NameGroundTruth,
        run: &mut Recording<'_>,
    ) {
        let client = HostId(ended.lookup.client);
        let name = target.name;
        if run.plan.nbt_of(client).is_none() {
            return;
        }
        // WINS does not mend a wrong answer from another source, such as DNS.
        if !ended.found.is_empty() && !is_from_netbt(client, &name, ended.method, run.world) {
            return self.remove(client, name);
        }
        let since = ended.lookup.started;
        let is_unexplained = succeeds_from(client, &target, truth, run) == Some(run.now)
            && !self.has_changed(name, since);
        // Other programs may not have asked NetBT at all.
        if is_unexplained && !matches!(ended.program, CallerKind::Netbios | CallerKind::Smb) {
            return self.remove(client, name);
        }

        self.by_client.entry(client).or_default().insert(name, target);
        self.by_name.insert((name, client));
        if is_unexplained {
            self.unlucky.entry(client).or_default().insert(name);
        } else {
            self.check(client, name, run.now, truth, run);
        }
    }

    /// Returns `true` if something that may have mended `name` has happened after `since`.
    fn has_changed(&self, name: NetbiosName, since: SimTime) -> bool {
        let mut recent = self.changes.iter().rev().take_while(|&&(at, _)| at > since);
        self.repaired_at > since || recent.any(|&(_, changed)| changed == name)
    }

    /// Reports `name` as regained `since` that time, if `client` lacks it and a lookup would succeed now.
    fn check(
        &mut self,
        client: HostId,
        name: NetbiosName,
        since: SimTime,
        truth: &NameGroundTruth,
        run: &mut Recording<'_>,
    ) {
        let Some(target) = self.by_client.get(&client).and_then(|names| names.get(&name)) else {
            return;
        };
        match succeeds_from(client, target, truth, run) {
            Some(at) if at == run.now => {
                self.remove(client, name);
                run.name_regained(client, name, since);
            }
            Some(at) if at <= SimTime::ZERO + run.plan.duration => {
                self.timers.insert((at, client, name));
                run.set_deadline(at);
            }
            _ => {}
        }
    }

    fn remove(&mut self, client: HostId, name: NetbiosName) {
        let Some(names) = self.by_client.get_mut(&client) else { return };
        if names.remove(&name).is_some() {
            self.by_name.remove(&(name, client));
        }
        if names.is_empty() {
            self.by_client.remove(&client);
            self.unlucky.remove(&client);
        }
    }
}

/// Returns the time, now or later, from which a lookup of `target` by `client` would succeed if only the
/// client's timers changed. Returns `None` if it would fail.
fn succeeds_from(
    client: HostId,
    target: &LookupTarget,
    truth: &NameGroundTruth,
    run: &Recording<'_>,
) -> Option<SimTime> {
    let host = run.world.host(client);
    let nbt = host.nbt().filter(|_| host.is_running())?;
    let is_right = |found: &[Ipv4Addr], method| {
        truth.classify(client, target, found, method, run.now, run.world) == LookupResult::Right
    };

    // The client's timers are readings of its own clock.
    let mut ready = SimTime::ZERO;
    if let Some(found) = answer_of_wins(client, nbt, &target.name, run) {
        is_right(&found, LookupOutcome::Wins).then_some(())?;
        ready = nbt.servers_suspended_until();
    } else {
        let found = answer_to_broadcast(client, nbt, target, run)?;
        is_right(&[found], LookupOutcome::Broadcast).then_some(())?;
    }
    for (name, address, expires) in nbt.cached() {
        if name == target.name && !is_right(&[address], LookupOutcome::Cache) {
            ready = ready.max(expires);
        }
    }

    if ready <= host.clock().monotonic(run.now) {
        Some(run.now)
    } else {
        // A clock that drifts rounds, which must not make the timer expire twice in one instant.
        (ready < SimTime::MAX).then(|| host.clock().sim_time(ready).max(run.now + SimDuration(1)))
    }
}

/// Returns the addresses that the first server to respond to `client` has for `name`, if it has any.
fn answer_of_wins(
    client: HostId,
    nbt: &NbtClient,
    name: &NetbiosName,
    run: &Recording<'_>,
) -> Option<Vec<Ipv4Addr>> {
    if !uses_wins(nbt) || nbt.resolves_as(name) == NodeType::B {
        return None;
    }
    let mut servers = nbt.current_server().into_iter().chain(nbt.server_list().iter().copied());
    let server = servers.find(|&server| could_answer(server, client, run.now, run.world))?;
    let wins = run.world.host(host_at(server, run.world)?).wins()?;
    let record = wins.core().names.get(name, &nbt.config().scope)?;
    record.is_active().then(|| record.addresses().collect())
}

/// Returns the address with which the owner of `target` would answer a broadcast of `client`, if it would.
fn answer_to_broadcast(
    client: HostId,
    nbt: &NbtClient,
    target: &LookupTarget,
    run: &Recording<'_>,
) -> Option<Ipv4Addr> {
    let owner = run.world.host(target.host?);
    let owner_nbt = owner.nbt()?;
    let is_answered = owner.subnet() == run.world.host(client).subnet()
        && nbt.node_type() != NodeType::P
        && owner_nbt.node_type() != NodeType::P
        && owner_nbt.holds_on(&target.name, None)
        && gets_requests(owner.address(), client, run.now, run.world);
    is_answered.then(|| owner.address())
}
