//! Records the packets, the output and the failures of programs.

use super::evidence::Evidence;
use super::invariants::PROGRAM_RUNS;
use crate::host::events::{Incident, ProgramEvent};
use crate::keys::plan::{is_broadcast, program_of};
use std::net::SocketAddrV4;
use std::sync::Arc;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_scenario::metrics::Violation;
use winstorm_scenario::{Detail, History, Plan, Recording, host_at};
use winstorm_sim::{HostEvent, HostId, ObservedPacket, PacketStage};

/// The history of the external programs of a run.
#[derive(Clone, Default)]
pub(crate) struct ProgramHistory {
    /// The number of packets that hosts with programs have sent.
    pub sent: u64,
    /// The number of datagrams without a receiver, by destination and reason.
    pub undelivered: SortedMap<(SocketAddrV4, &'static str), u64>,
    /// The warnings about refused requests. Each appears once, however many hosts have caused it.
    pub refusals: SortedSet<String>,
    /// `None` unless the run has [`Detail::Answers`].
    pub evidence: Option<Evidence>,
}

/// Creates the history, or returns `None` if the plan has no programs.
pub(crate) fn history(plan: &Arc<Plan>, detail: Detail) -> Option<Box<dyn History>> {
    if !plan.has_programs() {
        return None;
    }
    let evidence = (detail >= Detail::Answers).then(Evidence::default);
    Some(Box::new(ProgramHistory { evidence, ..ProgramHistory::default() }))
}

impl History for ProgramHistory {
    fn record(&mut self, event: &HostEvent<'_>, run: &mut Recording<'_>) {
        if let Some(packet) = event.kind.protocol_event() {
            self.record_packet(event.host, packet, run);
        } else if let Some(own) = event.kind.protocol_event() {
            self.record_program_event(event.host, own, run);
        }
        if let Some(evidence) = &mut self.evidence {
            evidence.record(event, run);
        }
    }
}

impl ProgramHistory {
    fn record_packet(&mut self, host: HostId, packet: &ObservedPacket, run: &Recording<'_>) {
        let plan = run.plan;
        let world = run.world;
        if packet.stage == PacketStage::Sent && plan.runs_program(host) {
            self.sent += 1;
        }
        if !packet.is_udp() {
            return;
        }
        let from = *packet.header.source.ip();
        let to = packet.header.destination;
        let reason = match packet.stage {
            PacketStage::Sent
                if host_at(*to.ip(), world).is_none() && !is_broadcast(plan, *to.ip()) =>
            {
                "no host has this address"
            }
            PacketStage::Unclaimed => "nothing listens on this port",
            _ => return,
        };
        if plan.runs_program(host)
            || host_at(from, world).is_some_and(|sender| plan.runs_program(sender))
        {
            *self.undelivered.entry((to, reason)).or_default() += 1;
        }
    }

    fn record_program_event(
        &mut self,
        host: HostId,
        event: &ProgramEvent,
        run: &mut Recording<'_>,
    ) {
        let title = &program_of(run.plan, host).expect("only programs emit these events").title;
        match event {
            ProgramEvent::Started => run.checked(PROGRAM_RUNS),
            // Samba frames some messages with lines of asterisks.
            ProgramEvent::Logged(line) if line.chars().all(|character| character == '*') => {}
            ProgramEvent::Logged(line) => run.note(host, format!("{title} prints: {line}")),
            ProgramEvent::Refused(Incident { executable, text }) => {
                self.refusals.insert(format!("{} {text}", executable.as_ref().unwrap_or(title)));
            }
            ProgramEvent::Failed(Incident { executable, text: cause }) => {
                let name = executable.as_ref().unwrap_or(title);
                run.note(host, format!("{name} {cause}"));
                let text = format!("{name} on {} {cause}", run.plan.name_of(host));
                let violation = Violation::of(PROGRAM_RUNS, run.now, text);
                run.violated(violation.with_hosts([host]).with_object(title));
            }
            &ProgramEvent::Undelivered(to, reason) => {
                *self.undelivered.entry((to, reason)).or_default() += 1;
            }
            ProgramEvent::Bound(_) | ProgramEvent::Ended => {}
        }
    }
}
