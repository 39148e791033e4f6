//! Whether a host can be found by its name, and how long after its start it could be.
//!
//! What counts is the record that a WINS server has stored, not what the client believes. A server
//! in burst mode acknowledges names before it stores them, and a slow server stores names after the
//! client has given up.

use super::catalogue::TIME_UNTIL_FOUND;
use super::lost_names::LOST_AFTER;
use super::waits::{HostWait, Waits};
use crate::host::operations::NetbiosHostExt;
use crate::keys::servers::WinsPlanExt;
use crate::machines::nbt::{NameState, NbtClient, Registrar};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_scenario::metrics::catalogue::HOSTS_FOUND;
use winstorm_scenario::metrics::{Activity, Heading, Headline, Readings, StepSeries, Subject};
use winstorm_scenario::observation::serving::is_serving;
use winstorm_scenario::{Plan, Recording, WorldPlan, host_at};
use winstorm_sim::{HostId, World};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, Suffix};

/// The waits of hosts from their start until they can be found.
#[derive(Clone)]
pub(crate) struct TimeUntilFound {
    waits: Waits,
    /// The names of the waiting hosts. An entry of a host that has gone down is harmless.
    awaited: SortedSet<(NetbiosName, HostId)>,
    /// Whether each host has been found since its latest start, by host index.
    is_found: Vec<bool>,
    /// The number of those hosts, now and over time.
    found_count: u64,
    found_counts: StepSeries,
    /// The time resolution of `found_counts`.
    grain: SimDuration,
    /// The longest wait, once the run has ended.
    longest_at_end: Option<HostWait>,
}

impl TimeUntilFound {
    pub(crate) fn new(plan: &Plan) -> TimeUntilFound {
        TimeUntilFound {
            waits: Waits::new(plan.hosts.len()),
            awaited: SortedSet::new(),
            is_found: vec![false; plan.hosts.len()],
            found_count: 0,
            found_counts: StepSeries::default(),
            grain: Activity::grain(plan.duration),
            longest_at_end: None,
        }
    }

    /// Adds the metric and, if `plan` may have a storm, its chart and headline.
    pub(crate) fn report(&self, plan: &Plan, out: &mut Readings) {
        let Some(metric) = TIME_UNTIL_FOUND.summarize(&[], self.waits.lengths()) else { return };
        if plan.may_have_storm() {
            let period = self.longest_at_end.map(|wait| (wait.since, wait.until));
            out.headlines.push(Headline {
                subject: Subject::Storm,
                metric: metric.name.clone(),
                period,
            });
            out.steps(HOSTS_FOUND.id, "", "hosts", self.found_counts.starting_at_zero());
        }
        if plan.wins_servers().nth(1).is_some() {
            // Replication to the other servers comes on top.
            out.labels
                .insert(metric.name.clone(), format!("{} at its server", TIME_UNTIL_FOUND.title));
        }
        out.under(Heading::CLIENTS).push(metric);
    }

    /// Returns the longest wait so far, whether or not it has ended.
    pub(crate) fn longest(&self, now: SimTime, world: &World) -> Option<HostWait> {
        self.waits.longest(now, |host| !has_netbios_off(host, world))
    }

    /// Returns `true` if a host has waited for so long that its name counts as lost.
    pub(crate) fn was_any_overdue(&self, now: SimTime, world: &World) -> bool {
        self.longest(now, world)
            .is_some_and(|wait| wait.until.unwrap_or(now).since(wait.since) > LOST_AFTER)
    }

    /// Records that the services of `host` have started.
    pub(crate) fn begin(&mut self, host: HostId, now: SimTime) {
        self.waits.begin(host, now);
    }

    /// Checks `host` after its address or its servers may have changed.
    pub(super) fn check_host(&mut self, host: HostId, run: &Recording<'_>) {
        if !self.waits.is_waiting(host) {
            return;
        }
        let Some(nbt) = run.world.host(host).nbt() else { return };
        // A host that is configured without WINS waits for no server, and may well be idle.
        if !uses_wins(nbt) && !run.plan.hosts[host.index()].obtains_address {
            self.waits.take(host);
            return;
        }
        let Some(name) = computer_name(nbt) else { return };
        if can_be_found(name, host, nbt, run.plan, run.world) {
            self.waits.finish(host, run.now);
            self.set_found(host, true, run.now);
            // A host is awaited under its Workstation name until its Server service has started.
            for suffix in [Suffix::WORKSTATION, Suffix::SERVER] {
                self.awaited.remove(&(name.with_suffix(suffix), host));
            }
        } else {
            self.awaited.insert((name, host));
        }
    }

    /// Records that the state of one of the names of `host` has changed.
    #[inline]
    pub(super) fn on_name(&mut self, host: HostId, name: &NetbiosName, run: &Recording<'_>) {
        if self.waits.is_waiting(host)
            && may_be_computer_name(name)
            && run.world.host(host).nbt().and_then(computer_name) == Some(*name)
        {
            self.check_host(host, run);
        }
    }

    /// Records that a server's record of `name` may have changed.
    #[inline]
    pub(crate) fn on_record(&mut self, name: &NetbiosName, run: &Recording<'_>) {
        if !may_be_computer_name(name) {
            return;
        }
        let mut first = HostId(0);
        while let Some(&(_, host)) =
            self.awaited.range((*name, first)..=(*name, HostId(u32::MAX))).next()
        {
            self.check_host(host, run);
            first = HostId(host.0 + 1);
        }
    }

    /// Records that the WINS server on `host`, if there is one, may have begun or ceased to serve.
    pub(super) fn on_server_change(&mut self, host: HostId, run: &Recording<'_>) {
        self.check_host(host, run);
        if !self.awaited.is_empty()
            && let Some(wins) = run.world.host(host).wins()
        {
            for record in wins.core().names.unsorted() {
                self.on_record(&record.name, run);
            }
        }
    }

    /// Records that `host` has gone down.
    pub(crate) fn on_host_down(&mut self, host: HostId, now: SimTime) {
        self.set_found(host, false, now);
        self.waits.cut_short(host, now);
    }

    /// Records that `host` is not expected to be found.
    pub(super) fn call_off(&mut self, host: HostId) {
        self.waits.take(host);
    }

    /// Records the hosts that cannot be found at the end of the run.
    pub(crate) fn end(&mut self, run: &Recording<'_>) {
        self.longest_at_end = self.longest(run.now, run.world);
        for host in self.waits.hosts() {
            if !has_netbios_off(host, run.world) {
                self.waits.cut_short(host, run.now);
            }
        }
    }

    fn set_found(&mut self, host: HostId, is_found: bool, now: SimTime) {
        let was_found = std::mem::replace(&mut self.is_found[host.index()], is_found);
        self.found_count = self.found_count + u64::from(is_found) - u64::from(was_found);
        self.found_counts.set(now, self.found_count, self.grain);
    }
}

/// Returns `true` if `host` holds all its names, and can be found under its computer names.
pub(crate) fn is_registered(host: HostId, plan: &WorldPlan, world: &World) -> bool {
    has_all_names(host, world) && unfindable_name(host, plan, world).is_none()
}

/// Returns `true` if `host` is running and holds all its names, whether or not a server has
/// acknowledged them.
pub(super) fn has_all_names(host: HostId, world: &World) -> bool {
    let host = world.host(host);
    if !host.is_running() {
        return false;
    }
    let Some(nbt) = host.nbt() else { return false };
    let mut names = nbt.owned_names().peekable();
    names.peek().is_some() && names.all(|own| matches!(own.state, NameState::Registered { .. }))
}

/// Returns the first computer name of `host` under which it cannot be found, if it runs NetBT.
pub(crate) fn unfindable_name(
    host: HostId,
    plan: &WorldPlan,
    world: &World,
) -> Option<NetbiosName> {
    let nbt = world.host(host).nbt()?;
    let workstation = nbt.owned_names().next()?.name;
    let names = Suffix::OF_COMPUTER.map(|suffix| workstation.with_suffix(suffix));
    let mut computer = nbt.owned_names().map(|own| own.name).filter(|name| names.contains(name));
    computer.find(|&name| !can_be_found(name, host, nbt, plan, world))
}

/// Returns `true` if the client is configured to register its names with WINS.
pub(crate) fn uses_wins(nbt: &NbtClient) -> bool {
    nbt.node_type() != NodeType::B && nbt.current_server().is_some()
}

/// Returns `true` if a query for `name` would find `host`, whose client is `nbt`: a query to one of
/// the host's WINS servers or, if it has none, a broadcast.
fn can_be_found(
    name: NetbiosName,
    host: HostId,
    nbt: &NbtClient,
    plan: &WorldPlan,
    world: &World,
) -> bool {
    let state = || nbt.owned_names().find(|own| own.name == name).map(|own| own.state);
    if !uses_wins(nbt) {
        return matches!(state(), Some(NameState::Registered { .. }));
    }
    let is_own = |address| world.adapters(host).any(|(.., own)| own == address);
    let would_answer = |address: Ipv4Addr| {
        let Some(server) = host_at(address, world).filter(|&server| is_serving(server, world))
        else {
            return false;
        };
        match world.host(server).wins() {
            Some(wins) => {
                let record = wins.core().names.get(&name, &nbt.config().scope);
                record.is_some_and(|record| record.is_active() && record.addresses().any(is_own))
            }
            // While WINS is stopped, its host still answers a query for one of its own names.
            None if server == host => matches!(state(), Some(NameState::Registered { .. })),
            // The database of an external program cannot be inspected, so its word is taken.
            None => {
                state() == Some(NameState::Registered { by: Registrar::Wins(address) })
                    && plan.server_on(server).is_none()
            }
        }
    };
    nbt.server_list().iter().copied().any(would_answer)
}

/// Returns the name under which others look for a host: that of its Server service or, if it shares
/// nothing, that of its Workstation service.
pub(crate) fn computer_name(nbt: &NbtClient) -> Option<NetbiosName> {
    let workstation = nbt.owned_names().next()?.name;
    let server = workstation.with_suffix(Suffix::SERVER);
    Some(if nbt.owned_names().any(|own| own.name == server) { server } else { workstation })
}

/// Returns `true` if NetBIOS has been switched off on `host`, so that no client expects to find it.
pub(super) fn has_netbios_off(host: HostId, world: &World) -> bool {
    let state = world.host(host);
    state.nbt().is_none() && !state.address().is_unspecified()
}

fn may_be_computer_name(name: &NetbiosName) -> bool {
    matches!(name.suffix(), Suffix::SERVER | Suffix::WORKSTATION)
}
