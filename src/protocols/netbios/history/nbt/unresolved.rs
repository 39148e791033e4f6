//! Finds the time from which a lookup that has failed would succeed.
//!
//! A client may not ask again for hours, and is not failing meanwhile. A [`DryRun`] of its lookup is
//! repeated whenever something that it has consulted may have changed. If it cannot tell, the name is
//! reported as *in doubt*, which makes the figures lower bounds.

use super::ground_truth::NameGroundTruth;
use crate::host::dry_run::DryRun;
use crate::host::nbt_events::LookupTarget;
use crate::keys::nbt::lookups::resolver_for;
use std::collections::VecDeque;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::lookups::{Harm, LookupResult};
use winstorm_scenario::metrics::losses::Recovery;
use winstorm_scenario::{CompletedLookup, Recording};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::{CallerKind, LookupOutcome, LookupSources};

/// The time for which a change of a name is remembered, in case a lookup under way fails afterward.
const LOOKUP_TIME_MAX: SimDuration = SimDuration::from_secs(30);
/// The time after its boot within which a host has its address and its servers.
const START_TIME_MAX: SimDuration = SimDuration::from_mins(1);

/// The names whose latest lookup by some client has failed.
#[derive(Clone, Default)]
pub(super) struct UnresolvedNames {
    by_client: SortedMap<HostId, SortedMap<NetbiosName, FailedLookup>>,
    /// The same pairs, each after a name that its latest dry run has consulted.
    by_consulted: SortedSet<(NetbiosName, HostId, NetbiosName)>,
    /// The names of each client that are in doubt. Its next answer from a server settles that.
    doubted: SortedMap<HostId, SortedSet<NetbiosName>>,
    /// The pairs that may succeed once a timer has expired, by its expiry.
    timers: SortedSet<(SimTime, HostId, NetbiosName)>,
    /// The names that have recently changed while some lookup was under way, in order of time.
    changes: VecDeque<(SimTime, NetbiosName)>,
    /// The latest time at which a fault ended or a server came back.
    repaired_at: SimTime,
}

/// A lookup to repeat as a dry run.
#[derive(Clone)]
struct FailedLookup {
    target: LookupTarget,
    program: CallerKind,
    /// The names that the latest dry run has consulted.
    consulted: Vec<NetbiosName>,
}

/// The result of a dry run.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Forecast {
    Failure,
    /// The lookup succeeds unless its packets happen to be lost or late.
    PossibleSuccess,
    Success,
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
        if matches!(ended.method, LookupOutcome::Wins | LookupOutcome::Dns) {
            for name in self.doubted.remove(&client).into_iter().flatten() {
                if self.forecast(client, name, truth, run) != Forecast::Failure {
                    self.regain(client, name, run.now, run);
                }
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
        if self.by_consulted.is_empty() {
            return;
        }
        let later = self.by_consulted.range((name, HostId(0), NetbiosName::from_bytes([0; 16]))..);
        let affected = later.take_while(|&&(consulted, ..)| consulted == name);
        for (_, client, asked) in Vec::from_iter(affected.copied()) {
            self.check(client, asked, run.now, truth, run);
        }
    }

    /// Records that a fault has ended, or a server may have come back.
    pub(super) fn on_repair(&mut self, truth: &NameGroundTruth, run: &mut Recording<'_>) {
        self.repaired_at = run.now;
        let mut pairs = Vec::new();
        for (&client, names) in &self.by_client {
            pairs.extend(names.keys().map(|&name| (client, name)));
        }
        for (client, name) in pairs {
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
        let program = ended.program;
        let names = self.by_client.entry(client).or_default();
        let is_in_doubt = self.doubted.get(&client).is_some_and(|names| names.contains(&name));
        // A dry run has foreseen this failure, and is repeated anyway when something changes.
        if !is_in_doubt && names.get(&name).is_some_and(|known| known.program == program) {
            return;
        }
        let new = FailedLookup { target, program, consulted: Vec::new() };
        names.entry(name).or_insert(new).program = program;
        let forecast = self.forecast(client, name, truth, run);
        let consulted = &self.by_client[&client][&name].consulted;
        match forecast {
            Forecast::Failure => {}
            Forecast::Success if self.has_changed(consulted, ended.lookup.started) => {
                self.regain(client, name, run.now, run);
            }
            // The lookup has failed by chance, or for a cause that a dry run does not see.
            Forecast::Success | Forecast::PossibleSuccess => self.doubt(client, name, run.now, run),
        }
    }

    /// Returns `true` if something that may have mended one of `names` has happened after `since`.
    fn has_changed(&self, names: &[NetbiosName], since: SimTime) -> bool {
        let mut recent = self.changes.iter().rev().take_while(|&&(at, _)| at > since);
        self.repaired_at > since || recent.any(|(_, changed)| names.contains(changed))
    }

    /// Reports `name` as regained or in doubt `since` that time, if `client` lacks it but may find it.
    fn check(
        &mut self,
        client: HostId,
        name: NetbiosName,
        since: SimTime,
        truth: &NameGroundTruth,
        run: &mut Recording<'_>,
    ) {
        match self.forecast(client, name, truth, run) {
            Forecast::Failure => {}
            Forecast::PossibleSuccess => self.doubt(client, name, since, run),
            Forecast::Success => self.regain(client, name, since, run),
        }
    }

    fn regain(
        &mut self,
        client: HostId,
        name: NetbiosName,
        since: SimTime,
        run: &mut Recording<'_>,
    ) {
        self.remove(client, name);
        run.name_regained(client, name, Recovery::Certain(since));
    }

    fn doubt(
        &mut self,
        client: HostId,
        name: NetbiosName,
        since: SimTime,
        run: &mut Recording<'_>,
    ) {
        self.doubted.entry(client).or_default().insert(name);
        run.name_regained(client, name, Recovery::Possible(since));
    }

    /// Makes a dry run if `client` runs and lacks `name`, and notes what the result depends on.
    fn forecast(
        &mut self,
        client: HostId,
        name: NetbiosName,
        truth: &NameGroundTruth,
        run: &mut Recording<'_>,
    ) -> Forecast {
        let lookup = self.by_client.get_mut(&client).and_then(|names| names.get_mut(&name));
        let Some(lookup) = lookup.filter(|_| run.world.host(client).is_running()) else {
            return Forecast::Failure;
        };
        let FailedLookup { target, program, .. } = *lookup;
        let owners = truth.possible_holders(&target);
        let mut dry_run = DryRun::new(client, owners, truth.proxies(), run.now, run.world);
        // The right answer changes with the owner, even if a cache gives the same address as before.
        dry_run.depend_on_name(name);
        let found = match resolver_for(client, target, program, run.plan, run.world) {
            Some((hook, program)) => (hook.dry_run)(name, program, &mut dry_run),
            None => dry_run.ask_netbt(name, LookupSources::All),
        };

        if lookup.consulted != dry_run.consulted {
            for consulted in std::mem::replace(&mut lookup.consulted, dry_run.consulted) {
                self.by_consulted.remove(&(consulted, client, name));
            }
            self.by_consulted.extend(lookup.consulted.iter().map(|&other| (other, client, name)));
        }
        let succeeds = found.is_some_and(|(found, method)| {
            truth.classify(client, &target, &found, method, run.now, run.world)
                == LookupResult::Right
        });
        if succeeds {
            return if dry_run.is_in_doubt { Forecast::PossibleSuccess } else { Forecast::Success };
        }
        if dry_run.expires <= SimTime::ZERO + run.plan.duration {
            self.timers.insert((dry_run.expires, client, name));
            run.set_deadline(dry_run.expires);
        }
        Forecast::Failure
    }

    fn remove(&mut self, client: HostId, name: NetbiosName) {
        let Some(names) = self.by_client.get_mut(&client) else { return };
        for consulted in names.remove(&name).into_iter().flat_map(|lookup| lookup.consulted) {
            self.by_consulted.remove(&(consulted, client, name));
        }
        if names.is_empty() {
            self.by_client.remove(&client);
            self.doubted.remove(&client);
        }
    }
}
