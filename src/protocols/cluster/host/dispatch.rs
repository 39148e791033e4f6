//! Feeds inputs to the cluster service of a simulated node, and carries out its outputs.

use super::events::{ClusterProtocolEvent, entry};
use super::service::{ClusterHost, OWN_REQUEST, ScheduledWork};
use crate::machines::availability::ClusterCall;
use crate::machines::events::ClusterEvent;
use crate::machines::io::{ClusterInput, ClusterObservation, ClusterOutput, Part, ResourceCall};
use crate::machines::node::PORT;
use crate::machines::wire::ResourceId;
use std::net::SocketAddrV4;
use winstorm_base::{Machine, Outbox};
use winstorm_sim::net::PacketHeader;
use winstorm_sim::{HostContext, HostEventKind, LogEntry};

/// The maximum number of replies that are delivered to the cluster service without simulated time
/// advancing. Exceeding it means that the service is issuing requests in an endless loop, and
/// causes a panic.
const ANSWERS_MAX: u32 = 1_000_000;

impl ClusterHost {
    #[inline]
    pub(crate) fn input(&mut self, input: ClusterInput<'_>, cx: &mut HostContext<'_>) {
        // Packets and replies may arrive after the service has ended.
        let Some(machine) = &mut self.machine else { return };
        let mut out = self.out.take();
        machine.handle(input, cx.now(), &mut out);
        self.outputs(out, cx);
    }

    /// Carries out the outputs in `out`, and keeps the outbox for the next input.
    #[inline]
    pub(crate) fn outputs(&mut self, out: Box<Outbox<ClusterOutput>>, cx: &mut HostContext<'_>) {
        if out.items.is_empty() { self.out.put_back(out) } else { self.carry_out(out, cx) }
    }

    fn carry_out(&mut self, mut out: Box<Outbox<ClusterOutput>>, cx: &mut HostContext<'_>) {
        let mut has_ended = false;
        let mut halt_reason = None;
        let mut items = std::mem::take(&mut out.items);
        for item in items.drain(..) {
            match item {
                ClusterOutput::Send { network, to, bytes } => {
                    if let Some((card, _)) = self.card(network) {
                        // An adapter whose address was changed sends from an address that the peers
                        // do not know.
                        let (_, _, address) = cx.adapter_of(card);
                        let source = SocketAddrV4::new(address, PORT);
                        let header = PacketHeader::udp(source, SocketAddrV4::new(to, PORT));
                        cx.send(card, &header, out.bytes(bytes));
                    }
                }
                ClusterOutput::Ping { network } => {
                    let result = self.card(network).and_then(|(card, _)| cx.ping_gateway(card));
                    let answer = |is_answered| ClusterInput::Pinged { network, is_answered };
                    self.answers.extend(result.map(answer));
                }
                ClusterOutput::Scsi { ticket, disk, command } => {
                    self.scsi(ticket, disk, command, cx)
                }
                ClusterOutput::File { ticket, place, path, operation } => {
                    self.file(ticket, place, &path, operation, cx);
                }
                ClusterOutput::Share { host, request } => self.request_share(host, *request, cx),
                ClusterOutput::LimitReached(limit) => cx.emit(HostEventKind::LimitReached(limit)),
                ClusterOutput::InterfaceState { network, is_failed } => {
                    self.set_interface_state(network, is_failed, cx)
                }
                ClusterOutput::Registry { ticket, action } => self.registry(ticket, action, cx),
                ClusterOutput::Resource { resource, call } => self.call(resource, call, cx),
                ClusterOutput::Log(event) => {
                    let name = match event {
                        ClusterEvent::NetworkNameFailed { resource }
                        | ClusterEvent::DnsRegistrationFailed { resource } => {
                            self.names_of(resource).first().copied()
                        }
                        _ => None,
                    };
                    let is_milestone = matches!(
                        event,
                        ClusterEvent::NodeRemoved { .. }
                            | ClusterEvent::FailoverThresholdExceeded { .. }
                            | ClusterEvent::QuorumLost
                            | ClusterEvent::ResourceDeadlocked { .. }
                            | ClusterEvent::NodeQuarantined { .. }
                    );
                    let is_rare =
                        name.is_some() || is_milestone && self.spec.config.is_failover_cluster();
                    let entry = LogEntry { name, is_rare, ..entry(event.id()) };
                    cx.emit(HostEventKind::Logged(entry));
                }
                ClusterOutput::Answer { request, result } => {
                    let error = result.err().map(|error| error.0);
                    if request != OWN_REQUEST
                        && !self.take_record_answer(request, result.is_ok(), cx)
                    {
                        self.open_requests.remove(&request);
                        cx.emit_event(ClusterProtocolEvent::Answer { request, error });
                    }
                }
                ClusterOutput::Halted(why) => (has_ended, halt_reason) = (true, Some(why)),
                ClusterOutput::Stopped => (has_ended, halt_reason) = (true, None),
                ClusterOutput::Observe(observation) => self.observed(observation, cx),
            }
        }
        out.items = items;
        self.out.put_back(out);
        if has_ended {
            self.on_stopped(halt_reason, cx);
        }
    }

    fn observed(&mut self, observation: ClusterObservation, cx: &mut HostContext<'_>) {
        let me = self.node;
        match observation {
            ClusterObservation::GroupTaken(group) => self.site(cx).set_claim(group, me, true),
            ClusterObservation::GroupGiven(group) => self.site(cx).set_claim(group, me, false),
            ClusterObservation::Resource { resource, state } => {
                self.set_state(resource, state);
                self.record_change(resource, cx);
            }
            ClusterObservation::Reloaded(Some(group)) => self.site(cx).changes.record(group),
            ClusterObservation::Reloaded(None) => self.site(cx).record_change_of_all_groups(),
            ClusterObservation::Members(_) | ClusterObservation::Joined
                if self.spec.config.is_failover_cluster() =>
            {
                let members = self.service().map(|service| service.members()).unwrap_or_default();
                cx.notify(ClusterCall::Members(members));
            }
            ClusterObservation::Applied { digest, .. } => cx.fold(digest),
            _ => {}
        }
        cx.emit_event(ClusterProtocolEvent::Observed(observation));
    }

    /// Records that the group of `resource` may have started or stopped serving.
    pub(super) fn record_change(&self, resource: ResourceId, cx: &mut HostContext<'_>) {
        let current = self.service().and_then(|service| service.resource(resource));
        for config in [current, self.config_at_start(resource)].into_iter().flatten() {
            self.site(cx).changes.record(config.group);
        }
    }

    /// Delivers the queued replies (from the disks, files and registry) to the cluster service
    /// until the queue is empty. While the service is hung, only the replies for its disk driver
    /// are delivered.
    #[inline]
    pub(crate) fn drain(&mut self, cx: &mut HostContext<'_>) {
        if !self.answers.is_empty() {
            self.deliver_answers(cx);
        }
    }

    fn deliver_answers(&mut self, cx: &mut HostContext<'_>) {
        let is_for_a_driver = |answer: &ClusterInput<'_>| match answer {
            ClusterInput::Scsi { ticket, .. } => ticket.part == Part::Disks,
            _ => false,
        };
        for _ in 0..ANSWERS_MAX {
            let answer = if self.hung {
                let place = self.answers.iter().position(is_for_a_driver);
                place.and_then(|place| self.answers.remove(place))
            } else {
                self.answers.pop_front()
            };
            let Some(answer) = answer else { return };
            self.input(answer, cx);
        }
        panic!("the cluster service made {ANSWERS_MAX} requests without time passing");
    }

    /// Handles a scheduled item that has come due.
    #[inline]
    pub(super) fn on_due(&mut self, what: ScheduledWork, cx: &mut HostContext<'_>) {
        match what {
            ScheduledWork::Answer(answer) => self.answers.push_back(answer),
            ScheduledWork::Mounted(ticket, disk) => {
                let result = self.mounted(disk, cx);
                self.answers.push_back(ClusterInput::Scsi { ticket, result });
            }
            ScheduledWork::Step { resource, call, online } => {
                self.complete_call(resource, call, online, cx)
            }
        }
    }

    pub(super) fn end_all_resources(&mut self, cx: &mut HostContext<'_>) {
        // Terminate addresses first, because a node that is no longer a member releases no names.
        let addresses: Vec<ResourceId> = self.addresses.keys().copied().collect();
        let all = (0..self.dlls.len() as u16).rev().map(ResourceId);
        for resource in addresses.into_iter().chain(all) {
            self.call(resource, ResourceCall::Terminate, cx);
        }
    }
}
