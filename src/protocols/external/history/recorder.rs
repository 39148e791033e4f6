//! The history and the metrics of external programs.

use crate::host::events::{Incident, ProgramEvent};
use super::invariants::PROGRAM_RUNS;
use crate::explain::causes::Evidence;
use crate::keys::plan::{is_broadcast, program_of};
use std::any::Any;
use std::cmp::Reverse;
use std::net::SocketAddrV4;
use std::sync::Arc;
use winstorm_base::figures::pluralize;
use winstorm_base::{SimTime, SortedMap, SortedSet, sorted_by_key};
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::{Heading, Readings, Violation};
use winstorm_scenario::{Detail, FaultPlan, History, Inquiry, Plan, Recording, View, host_at};
use winstorm_sim::{HostEvent, HostId, ObservedPacket, PacketStage};

/// The number of destinations of undelivered packets that get a warning.
const WARNINGS_MAX: usize = 5;
/// The number of refused requests that get a warning of their own.
const REFUSALS_MAX: usize = 20;

metrics! {
    FAILURES = "program.failures", "Program failures", "1", Less, has_programs, Cost,
        "The number of external programs that ended the run, for example by crashing or hanging.";
    SENT = "program.packets", "Packets sent by programs", "packets", Neither, has_programs, Headline,
        "The number of UDP datagrams and TCP segments that hosts with external programs sent.";
    UNDELIVERED = "program.undelivered", "Packets without a receiver", "packets", Less, has_programs, Headline,
        "The number of unicast datagrams from or to external programs that went to an address without a \
         host or to a port without a socket, overflowed a socket, or were too large. Packets that a \
         fault drops are counted in `net.dropped` instead.";
}

fn has_programs(plan: &Plan, _: &[&FaultPlan]) -> Option<&'static str> {
    (!plan.has_programs()).then_some("no host has a `program`")
}

/// The history of the external programs of a run.
#[derive(Clone, Default)]
struct ProgramHistory {
    /// The number of packets that hosts with programs have sent.
    sent: u64,
    /// The number of datagrams without a receiver, by destination and reason.
    undelivered: SortedMap<(SocketAddrV4, &'static str), u64>,
    /// The warnings about refused requests. Each appears once, however many hosts have caused it.
    refusals: SortedSet<String>,
    /// `None` unless the run has [`Detail::Answers`].
    evidence: Option<Evidence>,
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

pub(crate) fn measure(_: SimTime, view: &View<'_>, out: &mut Readings) {
    let Some(history) = view.history::<ProgramHistory>() else { return };
    for (metric, count) in [
        (&FAILURES, view.invariants.count(PROGRAM_RUNS) as u64),
        (&SENT, history.sent),
        (&UNDELIVERED, history.undelivered.values().sum()),
    ] {
        out.under(Heading::NETWORK).push(metric.count(&[], count as f64));
    }
    out.warnings.extend(history.refusals.iter().take(REFUSALS_MAX).cloned());
    if history.refusals.len() > REFUSALS_MAX {
        let others = pluralize((history.refusals.len() - REFUSALS_MAX) as u64, "other request");
        out.warnings.push(format!("winstorm refused {others} of programs"));
    }
    let worst = sorted_by_key(&history.undelivered, |&(_, &count)| Reverse(count));
    for ((to, reason), &count) in worst.into_iter().take(WARNINGS_MAX) {
        let packets = pluralize(count, "packet");
        out.warnings.push(format!("{packets} to {to} had no receiver: {reason}"));
    }
}

pub(crate) fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let Some(history) = inquiry.view.history::<ProgramHistory>() else { return };
    if let Some(evidence) = &history.evidence {
        evidence.answer(question, inquiry);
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
