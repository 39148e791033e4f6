//! Explains the failures in which a program takes part, from its packets and its output.
//!
//! The other investigators read the state of simulated services, and would take a host with a program
//! for one without a server. This one is therefore asked first.

use crate::events::{ProgramEvent, log_of};
use crate::invariants::{NameMessage, is_wins_server};
use crate::plan::{SERVICE, describe, programs};
use std::any::Any;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_dhcp::SERVER_PORT;
use winstorm_scenario::metrics::CauseKind;
use winstorm_scenario::{
    CrashedService, FailedLookup, HostRef, HostUnavailable, Inquiry, Investigator, MissingAddress,
    Plan, Port, Unreachable, View, host_at,
};
use winstorm_sim::{HostEvent, ObservedPacket, PacketStage};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_service::{self, Opcode, Rcode};

const DNS_PORT: u16 = 53;

pub(crate) fn investigator(plan: &Arc<Plan>) -> Option<Box<dyn Investigator>> {
    plan.has_programs().then(|| Box::<History>::default() as _)
}

#[derive(Default)]
struct History {
    /// The time of each host's latest datagram to each address and port.
    sent: SortedMap<HostRef, SortedMap<SocketAddrV4, SimTime>>,
    /// The latest answer that each client has been sent for each name, with its server and time.
    answers: SortedMap<(HostRef, NetbiosName), (HostRef, SimTime, Option<Ipv4Addr>)>,
    /// The latest response of any WINS server to a registration or release of each name.
    decisions: SortedMap<NetbiosName, Decision>,
    /// The time of the latest start of each program.
    started: SortedMap<HostRef, SimTime>,
    /// The UDP ports that each program has ever bound.
    ports: SortedSet<(u16, HostRef)>,
}

struct Decision {
    server: HostRef,
    at: SimTime,
    code: &'static str,
    description: String,
}

impl Investigator for History {
    fn is_asked_first(&self) -> bool {
        true
    }

    fn on_event(&mut self, &HostEvent { at, host, kind }: &HostEvent<'_>, view: &View<'_>) {
        let host = HostRef(host.0);
        match kind.protocol_event() {
            Some(ProgramEvent::Started) => _ = self.started.insert(host, at),
            Some(&ProgramEvent::Bound(port)) => _ = self.ports.insert((port, host)),
            _ => {}
        }
        let Some(packet) = kind
            .protocol_event::<ObservedPacket>()
            .filter(|it| it.is_udp() && it.stage == PacketStage::Sent)
        else {
            return;
        };
        let to = packet.header.destination;
        self.sent.entry(host).or_default().insert(to, at);
        let message = NameMessage::of(packet).filter(|_| is_wins_server(view.plan, host));
        let Some(NameMessage { key: (name, _), opcode, result: Some(result), addresses, .. }) =
            message
        else {
            return;
        };
        let (code, verb) = match (opcode, result == Rcode::Ok) {
            (Opcode::Query, is_positive) => {
                let answer = (host, at, addresses.first().copied().filter(|_| is_positive));
                return self
                    .answers
                    .extend(host_at(*to.ip(), view.world).map(|it| ((it, name), answer)));
            }
            (Opcode::Registration, true) => ("program.name-granted", "granted the name to"),
            (Opcode::Registration, false) => ("program.name-refused", "refused the name to"),
            (Opcode::Release, true) => {
                ("program.name-released", "confirmed the release of the name by")
            }
            _ => return,
        };
        let description = format!("At {at}, {} {verb} {}", view.plan.name_of(host), to.ip());
        self.decisions.insert(name, Decision { server: host, at, code, description });
    }

    fn answer(&self, question: &dyn Any, inquiry: &mut Inquiry<'_>) {
        if let Some(lookup) = question.downcast_ref() {
            self.failed_lookup(lookup, inquiry);
        } else if let Some(&MissingAddress(client)) = question.downcast_ref() {
            let world = inquiry.view.world;
            let is_far =
                |it: &HostRef| world.host(it.id()).subnet() != world.host(client.id()).subnet();
            let servers = self.ports.iter().filter(|it| it.0 == SERVER_PORT).map(|it| it.1);
            if let Some(server) = servers.min_by_key(is_far) {
                self.no_result(client, server, SERVER_PORT, inquiry.at, "an address", inquiry);
            }
        }
    }
}

impl History {
    fn failed_lookup(
        &self,
        &FailedLookup { client, name, started, .. }: &FailedLookup,
        inquiry: &mut Inquiry<'_>,
    ) {
        let (plan, world) = (inquiry.view.plan, inquiry.view.world);
        let owner =
            plan.host_refs().find(|it| plan.hosts[it.index()].computer.as_bytes() == name.base());
        let lacks_address = |it: HostRef| world.host(it.id()).address().is_unspecified();
        // A negative answer needs no further explanation if the name's owner is down.
        let answer = self.answers.get(&(client, name)).filter(|it| it.1 >= started);
        let needed = owner.filter(|_| answer.is_none_or(|it| it.2.is_none()));
        for host in [client].into_iter().chain(needed) {
            if inquiry.ask(&HostUnavailable(host)).is_some() || lacks_address(host) {
                return;
            }
        }
        let wanted = format!("the right address of {name}");
        let decision = self.decisions.get(&name);
        let mut involved =
            owner.into_iter().chain(answer.map(|it| it.0)).chain(decision.map(|it| it.server));
        if let Some(&(server, at, address)) =
            answer.filter(|_| involved.any(|it| plan.runs_program(it)))
        {
            let said = address.map_or("is unknown".into(), |it| format!("has the address {it}"));
            let mut summary = format!(
                "{} told {} at {at} that {name} {said}. ",
                describe(plan, server),
                plan.name_of(client)
            );
            summary += decision
                .map_or("No server has answered a registration of the name", |it| &it.description);
            if let Some(restart) =
                self.started.get(&server).filter(|&&at| decision.is_some_and(|it| it.at < at))
            {
                let restarted = format!("{} started again at {restart}", describe(plan, server));
                summary += &format!(", and {restarted}");
                inquiry.passed(server, "program.restarted", restarted);
            }
            inquiry.stopped(
                server,
                CauseKind::Event,
                decision.map_or("program.name-unregistered", |it| it.code),
                summary + ".",
            );
            return;
        }
        let asked = self.sent.get(&client).into_iter().flatten();
        let asked = asked
            .filter(|it| *it.1 >= started && [name_service::PORT, DNS_PORT].contains(&it.0.port()));
        let asked = asked.filter_map(|(to, _)| Some((host_at(*to.ip(), world)?, to.port())));
        let by_broadcast =
            programs(plan).filter(|it| Some(it.0) == owner).map(|it| (it.0, name_service::PORT));
        if let Some((server, port)) =
            asked.chain(by_broadcast).next().filter(|it| plan.runs_program(it.0))
        {
            self.no_result(client, server, port, started, &wanted, inquiry);
        }
    }

    /// Explains why `client` has not got `wanted` from the program on `server` since the time `since`.
    fn no_result(
        &self,
        client: HostRef,
        server: HostRef,
        port: u16,
        since: SimTime,
        wanted: &str,
        inquiry: &mut Inquiry<'_>,
    ) {
        let (plan, world, until) = (inquiry.view.plan, inquiry.view.world, inquiry.at);
        let path = Unreachable {
            from: client,
            to: world.host(server.id()).address(),
            port: Port::Udp(port),
            since,
            until,
        };
        let questions: [&dyn Any; 3] = [
            &HostUnavailable(server),
            &CrashedService::new(server, SERVICE, (since, until)),
            &path,
        ];
        if questions.into_iter().all(|it| inquiry.ask(it).is_none()) {
            let last = log_of(server.id(), world)
                .last()
                .map(|(at, line)| format!(" Its last output, at {at}, was `{line}`."));
            let summary = format!(
                "{} did not give {} {wanted}.",
                describe(plan, server),
                plan.name_of(client)
            );
            inquiry.stopped(
                server,
                CauseKind::Event,
                "program.no-result",
                summary + &last.unwrap_or_default(),
            );
        }
    }
}
