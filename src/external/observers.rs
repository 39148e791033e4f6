//! Turns the events of programs into timeline entries, metrics, verdicts, lanes and output files.

use crate::events::{ProgramEvent, log_of};
use crate::plan::{SERVICE, describe, is_broadcast, program_of};
use std::net::SocketAddrV4;
use std::sync::Arc;
use winstorm_base::figures::pluralize;
use winstorm_base::{SimTime, SortedMap, sorted_by_key};
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::{
    Collector, ExpectationResult, Heading, LaneMarker, LaneTone, Readings, StateTables,
};
use winstorm_scenario::{FaultPlan, HostView, Oracle, OracleSink, Plan, host_at};
use winstorm_sim::{HostEvent, HostEventKind, ObservedPacket, PacketStage, ProgramState, World};

pub(crate) const INVARIANT: &str = "program-runs";
pub(crate) const INVARIANT_TITLE: &str = "external programs must not fail";
/// The number of destinations of undelivered packets that get a warning.
const WARNINGS_MAX: usize = 5;
/// The number of a program's latest lines that its state table shows.
const LINES_SHOWN: usize = 20;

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

pub(crate) fn oracle(plan: &Arc<Plan>) -> Option<Box<dyn Oracle>> {
    plan.has_programs().then(|| Box::new(ProgramOracle { plan: plan.clone(), failure: None }) as _)
}

pub(crate) fn collector(plan: &Arc<Plan>) -> Option<Box<dyn Collector>> {
    let (sent, failures, undelivered) = Default::default();
    plan.has_programs().then(|| {
        Box::new(ProgramCollector { plan: plan.clone(), sent, failures, undelivered }) as _
    })
}

pub(crate) fn lane(event: &HostEventKind<'_>, view: &HostView<'_>, out: &mut dyn LaneMarker) {
    let Some(event) = event.protocol_event() else { return };
    let program = program_of(view.plan, view.me).expect("only programs emit these events");
    let (tone, state) = match event {
        ProgramEvent::Started => (LaneTone::Serving, "running"),
        ProgramEvent::Ended if program.every.is_some() => return out.set_host_state(SERVICE, None),
        ProgramEvent::Ended => (LaneTone::Troubled, "not running"),
        ProgramEvent::Failed(_) => (LaneTone::Troubled, "failed"),
        ProgramEvent::Bound(_) | ProgramEvent::Logged(_) | ProgramEvent::Undelivered(..) => return,
    };
    out.set_host_state(SERVICE, Some((tone, format!("{} {state}", program.title))));
}

pub(crate) fn state(view: &HostView<'_>, out: &mut StateTables) {
    let Some(program) = program_of(view.plan, view.me) else { return };
    let runs = view.host().process_state(SERVICE) == ProgramState::Running;
    out.row(
        ("external programs", &["program", "state"]),
        &[&program.title, &if runs { "running" } else { "not running" }],
    );
    let log = log_of(view.me, view.world);
    for (at, line) in log.iter().rev().take(LINES_SHOWN) {
        out.row(("latest program output", &["time", "line"]), &[at, line]);
    }
}

struct ProgramOracle {
    plan: Arc<Plan>,
    failure: Option<ExpectationResult>,
}

impl Oracle for ProgramOracle {
    fn on_event(&mut self, event: &HostEvent<'_>, world: &World, out: &mut dyn OracleSink) {
        let (plan, host) = (&self.plan, event.host);
        if let Some(ProgramEvent::Failed(cause)) = event.kind.protocol_event() {
            let sentence = format!("{} {cause}", describe(plan, host));
            self.failure.get_or_insert(ExpectationResult::violated(
                INVARIANT_TITLE,
                INVARIANT,
                event.at,
                sentence,
            ));
        }
        let Some(packet) = event.kind.protocol_event::<ObservedPacket>().filter(|it| it.is_udp())
        else {
            return;
        };
        let (from, to) = (*packet.header.source.ip(), *packet.header.destination.ip());
        let reason = match packet.stage {
            PacketStage::Sent if host_at(to, world).is_none() && !is_broadcast(plan, to) => {
                "no host has this address"
            }
            PacketStage::Unclaimed => "nothing listens on this port",
            _ => return,
        };
        if plan.runs_program(host) || host_at(from, world).is_some_and(|it| plan.runs_program(it)) {
            let lost = ProgramEvent::Undelivered(packet.header.destination, reason);
            out.emit(host, HostEventKind::from_protocol_event(&lost));
        }
    }

    fn end(&mut self, _: SimTime, _: &World, _: &mut dyn OracleSink) -> Vec<ExpectationResult> {
        Vec::from_iter(self.failure.take())
    }

    fn cause(&self, _: &HostEvent<'_>, _: &str) -> Option<String> {
        None
    }
}

struct ProgramCollector {
    plan: Arc<Plan>,
    sent: u64,
    failures: u64,
    undelivered: SortedMap<(SocketAddrV4, &'static str), u64>,
}

impl Collector for ProgramCollector {
    fn on_event(&mut self, event: &HostEvent<'_>) -> Option<String> {
        let program = program_of(&self.plan, event.host);
        if let Some(ObservedPacket { stage: PacketStage::Sent, .. }) = event.kind.protocol_event() {
            self.sent += u64::from(program.is_some());
        }
        match event.kind.protocol_event()? {
            // Samba frames some messages with lines of asterisks.
            ProgramEvent::Logged(line) if line.chars().all(|it| it == '*') => None,
            ProgramEvent::Logged(line) => Some(format!("{} prints: {line}", program?.title)),
            ProgramEvent::Failed(cause) => {
                self.failures += 1;
                Some(format!("{} {cause}", program?.title))
            }
            &ProgramEvent::Undelivered(to, reason) => {
                *self.undelivered.entry((to, reason)).or_default() += 1;
                None
            }
            ProgramEvent::Started | ProgramEvent::Bound(_) | ProgramEvent::Ended => None,
        }
    }

    fn end(&mut self, _: SimTime, out: &mut Readings) {
        let counts = [
            (&FAILURES, self.failures),
            (&SENT, self.sent),
            (&UNDELIVERED, self.undelivered.values().sum()),
        ];
        out.under(Heading::NETWORK)
            .extend(counts.map(|(metric, count)| metric.count(&[], count as f64)));
        let worst = sorted_by_key(&self.undelivered, |it| std::cmp::Reverse(*it.1));
        out.warnings.extend(worst.into_iter().take(WARNINGS_MAX).map(|((to, reason), &count)| {
            format!("{} to {to} had no receiver: {reason}", pluralize(count, "packet"))
        }));
    }
}
