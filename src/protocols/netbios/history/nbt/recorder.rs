//! The history of the NetBT clients: who holds each name, how long hosts took to be found and to
//! fail over, and the outcome of each lookup.

use super::catalogue;
use super::catalogue::{NAMES_IN_CONFLICT, NAMES_REGISTERED, SERVER_SWITCHES};
use super::details::ClientDetails;
use super::failovers::ClientFailovers;
use super::findable::{TimeUntilFound, has_netbios_off};
use super::ground_truth::{NameGroundTruth, unregistered_name};
use super::holders::UniqueNameHolders;
use super::lost_names::LostNames;
use super::outstanding::OutstandingLookups;
use super::unresolved::UnresolvedNames;
use super::waits::Waits;
use crate::host::nbt_events::{AnswersChanged, NbtProtocolEvent};
use crate::host::operations::NetbiosHostExt;
use crate::host::wins_events::WinsProtocolEvent;
use crate::keys::nbt::plan::NbtPlanExt;
use crate::keys::servers::WinsPlanExt;
use crate::machines::nbt::{NameState, NameUse};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_scenario::metrics::Counts;
use winstorm_scenario::metrics::definition::MetricDefinition;
use winstorm_scenario::observation::serving::is_silent_change;
use winstorm_scenario::{Detail, History, Plan, Recording};
use winstorm_sim::{DiskWiped, HostEvent, HostEventKind, HostId};
use winstorm_wire::NetbiosName;

/// The history of the NetBT clients of a run.
#[derive(Clone)]
pub(crate) struct NbtHistory {
    /// The running hosts that hold each unique name.
    pub(crate) held: UniqueNameHolders,
    pub(crate) truth: NameGroundTruth,
    /// `None` below [`Detail::Answers`].
    pub(crate) details: Option<Box<ClientDetails>>,
    pub(super) lookups: OutstandingLookups,
    unresolved: UnresolvedNames,
    pub(super) lost: LostNames,
    /// The waits of hosts from their start until they consider all their names registered.
    pub(super) registering: Waits,
    pub(crate) found: TimeUntilFound,
    pub(crate) failovers: ClientFailovers,
    pub(super) counts: Counts,
}

/// Creates the history of a run of `plan`. Hosts without NetBT need it too, for their lookups.
pub(crate) fn history(plan: &Arc<Plan>, detail: Detail) -> Option<Box<dyn History>> {
    Some(Box::new(NbtHistory {
        held: UniqueNameHolders::default(),
        truth: NameGroundTruth::new(plan),
        details: (detail >= Detail::Answers).then(Box::default),
        lookups: OutstandingLookups::default(),
        unresolved: UnresolvedNames::default(),
        lost: LostNames::new(plan),
        registering: Waits::new(plan.hosts.len()),
        found: TimeUntilFound::new(plan),
        failovers: ClientFailovers::default(),
        counts: Counts::of(catalogue::METRICS, MetricDefinition::is_counter),
    }))
}

impl History for NbtHistory {
    fn record(&mut self, event: &HostEvent<'_>, run: &mut Recording<'_>) {
        let host = event.host;
        if let Some(details) = &mut self.details {
            details.record(event, run);
        }
        if let Some(event) = event.kind.protocol_event() {
            return self.on_client_event(host, event, run);
        }
        if let Some(event) = event.kind.protocol_event() {
            return self.on_server_event(host, event, run);
        }
        if let Some(&change) = event.kind.protocol_event() {
            return self.on_answers_changed(host, change, run);
        }
        match event.kind {
            HostEventKind::Up => {
                if run.plan.nbt_of(host).is_some() {
                    self.registering.begin(host, run.now);
                    self.found.begin(host, run.now);
                }
                self.on_address_change(host, run);
            }
            HostEventKind::Moved => self.on_address_change(host, run),
            HostEventKind::Down(_) => self.on_host_down(host, run),
            HostEventKind::Paused(_) if run.plan.server_on(host).is_some() => {
                self.lost.on_server_change(host, &self.held, run);
                self.found.on_server_change(host, run);
                self.on_repair(run);
            }
            kind if is_silent_change(&kind) => {
                self.found.on_server_change(host, run);
                if run.plan.server_on(host).is_some() {
                    self.on_repair(run);
                }
            }
            kind if kind.protocol_event::<DiskWiped>().is_some() => {
                self.lost.on_disk_wiped(host, &self.held, run);
            }
            _ => {}
        }
    }

    fn on_fault_end(&mut self, run: &mut Recording<'_>) {
        self.on_repair(run);
    }

    fn on_deadline(&mut self, run: &mut Recording<'_>) {
        self.failovers.on_deadline(run);
        self.unresolved.on_deadline(&self.truth, run);
    }

    fn end(&mut self, run: &mut Recording<'_>) {
        self.lookups.end(&self.truth, run);
        self.found.end(run);
        self.failovers.end(run);
        for host in self.registering.hosts() {
            // A host without a NetBT client, or without names, is waiting for nothing.
            if run.world.host(host).nbt().and_then(unregistered_name).is_some() {
                self.registering.cut_short(host, run.now);
            }
        }
    }
}

impl NbtHistory {
    fn on_client_event(&mut self, host: HostId, event: &NbtProtocolEvent, run: &mut Recording<'_>) {
        match *event {
            NbtProtocolEvent::LookupStarted(..)
            | NbtProtocolEvent::LookupMissed(..)
            | NbtProtocolEvent::Resolved { .. } => {
                let details = self.details.as_deref_mut();
                self.lookups.record(host, event, &self.truth, &mut self.unresolved, details, run);
            }
            NbtProtocolEvent::Name(name, state) => {
                self.on_name_state(host, name, state, run);
                self.found.on_name(host, &name, run);
                if let NameState::Registered { .. } = state {
                    self.unresolved.on_name(name, self.lookups.has_any(), &self.truth, run);
                }
            }
            NbtProtocolEvent::ServerSilent { server, request, is_repeated } => {
                self.failovers.on_silence(host, server, request, is_repeated, run);
            }
            NbtProtocolEvent::Waiting { .. } => {}
            NbtProtocolEvent::ServerResponded(server) => {
                self.failovers.on_response(host, server, run.now);
            }
            NbtProtocolEvent::HasServer(_) => {
                self.failovers.cut_short(host, run.now);
                self.unresolved.on_client_change(host, &self.truth, run);
                self.lost.check_names_of(host, &self.held, run);
                self.found.check_host(host, run);
            }
            NbtProtocolEvent::ServerSwitched { from, .. } => {
                self.counts.add(&SERVER_SWITCHES, 1);
                // The client may have been given other servers.
                self.found.check_host(host, run);
                self.unresolved.on_client_change(host, &self.truth, run);
                report_detection(from, run);
            }
        }
    }

    fn on_name_state(
        &mut self,
        host: HostId,
        name: NetbiosName,
        state: NameState,
        run: &Recording<'_>,
    ) {
        let nbt = run.world.host(host).nbt();
        match state {
            NameState::Registering => self.lost.on_registering(name, &self.held),
            NameState::Registered { .. } => {
                self.counts.add(&NAMES_REGISTERED, 1);
                let Some(nbt) = nbt else { return };
                if nbt.owned_names().any(|own| own.name == name && own.kind == NameUse::Unique) {
                    self.held.hold(host, name);
                    self.lost.check(&name, &self.held, run);
                }
                if self.registering.is_waiting(host) && unregistered_name(nbt).is_none() {
                    self.registering.finish(host, run.now);
                }
            }
            NameState::Conflict | NameState::Released => {
                if state == NameState::Conflict {
                    self.counts.add(&NAMES_IN_CONFLICT, 1);
                }
                // Another adapter may still have the name.
                if !nbt.is_some_and(|nbt| nbt.holds_on(&name, None)) {
                    self.held.release(host, name);
                    self.lost.check(&name, &self.held, run);
                }
            }
        }
    }

    fn on_server_event(
        &mut self,
        host: HostId,
        event: &WinsProtocolEvent,
        run: &mut Recording<'_>,
    ) {
        match event {
            WinsProtocolEvent::Record { name, is_new } => {
                self.lost.on_record(name, *is_new, &self.held, run);
                self.found.on_record(name, run);
                self.unresolved.on_name(*name, self.lookups.has_any(), &self.truth, run);
            }
            WinsProtocolEvent::Up => {
                self.lost.on_server_start(host, &self.held, run);
                self.on_repair(run);
                self.found.on_server_change(host, run);
            }
            WinsProtocolEvent::Down => {
                // A client that stopped at this server's negative response now asks the next one.
                self.unresolved.on_repair(&self.truth, run);
                self.lost.on_server_change(host, &self.held, run);
                self.found.on_server_change(host, run);
            }
            _ => {}
        }
    }

    fn on_answers_changed(
        &mut self,
        host: HostId,
        change: AnswersChanged,
        run: &mut Recording<'_>,
    ) {
        match change {
            AnswersChanged::Name(name) => {
                self.unresolved.on_name(name, self.lookups.has_any(), &self.truth, run);
            }
            AnswersChanged::Client => self.unresolved.on_client_change(host, &self.truth, run),
            AnswersChanged::Server => self.unresolved.on_repair(&self.truth, run),
        }
    }

    /// Records that a fault has ended, or a server may have come back.
    fn on_repair(&mut self, run: &mut Recording<'_>) {
        self.failovers.on_repair(run);
        self.unresolved.on_repair(&self.truth, run);
    }

    fn on_address_change(&mut self, host: HostId, run: &mut Recording<'_>) {
        self.truth.set_address(host, run.world.host(host).address());
        self.lost.check_names_of(host, &self.held, run);
        if run.world.host(host).is_running() && has_netbios_off(host, run.world) {
            // Once the host is down, nothing would show that it was waiting for nothing.
            self.registering.take(host);
            self.found.call_off(host);
        }
        self.found.check_host(host, run);
        self.unresolved.on_client_change(host, &self.truth, run);
    }

    fn on_host_down(&mut self, host: HostId, run: &mut Recording<'_>) {
        self.registering.cut_short(host, run.now);
        self.found.on_host_down(host, run.now);
        self.failovers.cut_short(host, run.now);
        self.lookups.abandon(host, &self.truth, run);
        while let Some(name) = self.held.last_name_of(host) {
            self.held.release(host, name);
            self.lost.check(&name, &self.held, run);
        }
    }
}

/// Reports that a client has given up on the server at `address`.
fn report_detection(address: Ipv4Addr, run: &mut Recording<'_>) {
    let plan = run.plan;
    let world = run.world;
    run.detected(&|host| {
        let server = plan.server_on(host).map(|server| plan.server_address(server));
        world.host(host).address() == address || server == Some(address)
    });
}
