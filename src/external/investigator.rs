//! Explains the failures in which a program takes part, from its packets and its output.

use crate::events::{ProgramEvent, likely_complaint, log_of};
use crate::invariants::{NameMessage, is_wins_server};
use crate::plan::{SERVICE, describe, is_broadcast, pull_partners};
use std::any::Any;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{SimTime, SortedMap, SortedSet, unique_in_order};
use winstorm_dhcp::SERVER_PORT;
use winstorm_netbios::nbt::model::plan::NbtPlanExt;
use winstorm_netbios::wins::model::plan::WinsPlanExt;
use winstorm_netbios::wire::replication;
use winstorm_scenario::metrics::CauseKind;
use winstorm_scenario::{
    CrashedService, FailedLookup, HostHistory, HostUnavailable, Inquiry, MissingAddress, Port,
    Recording, Unreachable, host_at,
};
use winstorm_sim::{HostEvent, HostId, ObservedPacket, PacketStage};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_service::{self, Opcode, Rcode};

const DNS_PORT: u16 = 53;

/// The facts about the packets and programs of a run that explanations need.
#[derive(Clone, Default)]
pub(crate) struct Evidence {
    /// The time of each host's latest datagram to each address and port.
    sent: SortedMap<HostId, SortedMap<SocketAddrV4, SimTime>>,
    /// The latest answer that each client has been sent for each name.
    answers: SortedMap<(HostId, NetbiosName), Answer>,
    /// The latest response of any WINS server to a registration or release of each name.
    decisions: SortedMap<NetbiosName, Decision>,
    /// The latest time at which each program ended while its host kept running.
    ended: SortedMap<HostId, SimTime>,
    /// The UDP ports that each program has ever bound.
    ports: SortedSet<(u16, HostId)>,
}

/// The server, the time and the addresses of an answer to a query.
type Answer = (HostId, SimTime, Vec<Ipv4Addr>);

#[derive(Clone)]
struct Decision {
    server: HostId,
    at: SimTime,
    code: &'static str,
    description: String,
}

impl Evidence {
    pub(crate) fn record(
        &mut self,
        &HostEvent { at, host, kind }: &HostEvent<'_>,
        run: &Recording<'_>,
    ) {
        match kind.protocol_event() {
            Some(ProgramEvent::Ended) => _ = self.ended.insert(host, at),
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
        let message = NameMessage::of(packet).filter(|_| is_wins_server(run.plan, host));
        let Some(NameMessage { key: (name, _), opcode, result: Some(result), addresses, .. }) =
            message
        else {
            return;
        };
        let (code, verb) = match (opcode, result == Rcode::Ok) {
            (Opcode::Query, _) => {
                let answer = (host, at, addresses);
                return self
                    .answers
                    .extend(host_at(*to.ip(), run.world).map(|it| ((it, name), answer)));
            }
            (Opcode::Registration, true) => ("program.name-granted", "granted the name to"),
            (Opcode::Registration, false) => ("program.name-refused", "refused the name to"),
            (Opcode::Release, true) => {
                ("program.name-released", "confirmed the release of the name by")
            }
            _ => return,
        };
        let description = format!("At {at}, {} {verb} {}", run.name_of(host), to.ip());
        self.decisions.insert(name, Decision { server: host, at, code, description });
    }

    pub(crate) fn answer(&self, question: &dyn Any, inquiry: &mut Inquiry<'_>) {
        if let Some(lookup) = question.downcast_ref() {
            self.failed_lookup(lookup, inquiry);
        } else if let Some(&MissingAddress(client)) = question.downcast_ref() {
            let world = inquiry.view.world;
            let is_far = |it: &HostId| world.host(*it).subnet() != world.host(client).subnet();
            let servers = self.ports.iter().filter(|it| it.0 == SERVER_PORT).map(|it| it.1);
            if let Some(server) = servers.min_by_key(is_far) {
                self.no_result(client, server, SERVER_PORT, inquiry.at, "an address", inquiry);
            }
        }
    }

    /// Returns the time and the description of the latest stop of `host` or its program.
    fn latest_stop(&self, host: HostId, hosts: &HostHistory) -> Option<(SimTime, &'static str)> {
        let of_program = self.ended.get(&host).map(|&at| (at, "stops its program"));
        let of_host = hosts
            .latest_stop(host)
            .and_then(|outage| Some((outage.from, outage.stop?.description())));
        of_program.into_iter().chain(of_host).max_by_key(|&(at, _)| at)
    }

    fn failed_lookup(
        &self,
        &FailedLookup { client, name, started, .. }: &FailedLookup,
        inquiry: &mut Inquiry<'_>,
    ) {
        let (plan, world) = (inquiry.view.plan, inquiry.view.world);
        let owner =
            plan.host_refs().find(|it| plan.hosts[it.index()].computer.as_bytes() == name.base());
        let lacks_address = |it: HostId| {
            let own = world.host(it);
            own.is_running() && (own.address().is_unspecified() || own.address().is_link_local())
        };
        // A negative answer needs no further explanation if the name's owner is down.
        let answer = self.answers.get(&(client, name)).filter(|it| it.1 >= started);
        let needed = owner.filter(|_| answer.is_none_or(|it| it.2.is_empty()));
        for host in [client].into_iter().chain(needed) {
            if lacks_address(host) && inquiry.ask(&MissingAddress(host)).is_some()
                || inquiry.ask(&HostUnavailable(host)).is_some()
            {
                return;
            }
        }
        let sent = self
            .sent
            .get(&client)
            .into_iter()
            .flatten()
            .filter(|it| *it.1 >= started)
            .map(|it| it.0);
        let unicast = sent.filter(|it| !is_broadcast(plan, *it.ip()));
        let [wins, dns] = [name_service::PORT, DNS_PORT]
            .map(|port| Vec::from_iter(unicast.clone().filter(|it| it.port() == port)));
        let servers = wins.iter().chain(&dns).filter_map(|it| host_at(*it.ip(), world));
        if !servers
            .chain(owner)
            .chain(self.decisions.get(&name).map(|it| it.server))
            .any(|it| plan.runs_program(it))
        {
            return;
        }
        let (asker, wanted) = (plan.name_of(client), format!("the right address of {name}"));
        let subnet = |it: HostId| world.host(it).subnet();
        let broadcasts = wins.is_empty() && plan.nbt_of(client).is_some();
        match (answer, owner.filter(|_| broadcasts)) {
            (Some(answer), _) => {
                self.wrong_answer(client, name, answer, inquiry);
                // The owner's registration may never have arrived.
                let to = SocketAddrV4::new(plan.server_address(answer.0), name_service::PORT);
                if let Some(from) = owner.filter(|_| !self.decisions.contains_key(&name))
                    && let Some(&since) = self.sent.get(&from).and_then(|it| it.get(&to))
                {
                    inquiry.ask(&Unreachable {
                        from,
                        to: *to.ip(),
                        port: Port::Udp(to.port()),
                        since,
                        until: answer.1,
                    });
                }
            }
            (None, Some(owner)) if subnet(owner) != subnet(client) => {
                let owner = plan.name_of(owner);
                let summary = format!(
                    "{asker} asked no WINS server for {name}, and its broadcasts do not reach \
                     {owner} on another subnet."
                );
                inquiry.stopped(client, CauseKind::Setting, "program.other-subnet", summary);
            }
            (None, Some(owner)) => {
                self.no_result(client, owner, name_service::PORT, started, &wanted, inquiry)
            }
            (None, None) => {}
        }
        for to in wins.iter().chain(&dns) {
            match host_at(*to.ip(), world) {
                Some(server) if answer.is_some_and(|it| it.0 == server) => {}
                Some(server) => {
                    self.no_result(client, server, to.port(), started, &wanted, inquiry)
                }
                None => {
                    let summary = format!(
                        "{asker} asked {} for {name}, but no host has that address.",
                        to.ip()
                    );
                    inquiry.stopped(client, CauseKind::Setting, "program.no-such-server", summary);
                }
            }
        }
    }

    /// Explains the answer that a WINS server has given to `client`.
    fn wrong_answer(
        &self,
        client: HostId,
        name: NetbiosName,
        (server, at, addresses): &Answer,
        inquiry: &mut Inquiry<'_>,
    ) {
        let (plan, decision) = (inquiry.view.plan, self.decisions.get(&name));
        let (who, listed) = (
            describe(plan, *server),
            Vec::from_iter(addresses.iter().map(Ipv4Addr::to_string)).join(", "),
        );
        let said = if listed.is_empty() { "unknown".into() } else { format!("at {listed}") };
        let mut summary =
            format!("{who} told {} at {at} that {name} is {said}. ", plan.name_of(client));
        summary += decision
            .map_or("No server has answered a registration of the name", |it| &it.description);
        if let Some((since, what)) = self
            .latest_stop(*server, inquiry.view.hosts)
            .filter(|stop| decision.is_some_and(|it| it.at < stop.0))
        {
            let stop = format!("{} {what} at {since}", plan.name_of(*server));
            summary += &format!("; then {stop}");
            inquiry.passed(*server, "program.restarted", stop);
        }
        inquiry.stopped(
            *server,
            CauseKind::Event,
            decision.map_or("program.name-unregistered", |it| it.code),
            summary + ".",
        );
        if let Some(other) =
            decision.filter(|it| pull_partners(plan, *server).iter().any(|own| own.0 == it.server))
        {
            let (to, port) = (plan.server_address(other.server), Port::Tcp(replication::PORT));
            inquiry.ask(&Unreachable { from: *server, to, port, since: other.at, until: *at });
        }
    }

    /// Explains why `client` has not got `wanted` from `server` since the time `since`.
    fn no_result(
        &self,
        client: HostId,
        server: HostId,
        port: u16,
        since: SimTime,
        wanted: &str,
        inquiry: &mut Inquiry<'_>,
    ) {
        let (plan, world, until) = (inquiry.view.plan, inquiry.view.world, inquiry.at);
        let path = Unreachable {
            from: client,
            to: world.host(server).address(),
            port: Port::Udp(port),
            since,
            until,
        };
        let questions: [&dyn Any; 3] = [
            &HostUnavailable(server),
            &CrashedService::new(server, SERVICE, (since, until)),
            &path,
        ];
        if questions.into_iter().all(|it| inquiry.ask(it).is_none()) && plan.runs_program(server) {
            let log = log_of(server, world);
            let lines = unique_in_order(likely_complaint(log).into_iter().chain(log.last()));
            let quoted = Vec::from_iter(
                lines.iter().map(|(at, line)| format!(" At {at}, it printed `{line}`.")),
            );
            let summary = format!(
                "{} did not give {} {wanted}.",
                describe(plan, server),
                plan.name_of(client)
            );
            inquiry.stopped(
                server,
                CauseKind::Event,
                "program.no-result",
                summary + &quoted.concat(),
            );
        }
    }
}
