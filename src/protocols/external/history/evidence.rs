//! The part of the history that is recorded only for explanations.

use super::invariants::{NameMessage, is_wins_server};
use crate::host::events::ProgramEvent;
use crate::keys::plan::is_broadcast;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::{HostHistory, Plan, Recording, host_at};
use winstorm_sim::{HostEvent, HostId, ObservedPacket, PacketStage};
use winstorm_wire::name_service::{Opcode, Rcode};
use winstorm_wire::{NetbiosName, name_service};

const DNS_PORT: u16 = 53;

/// The facts about the packets and programs of a run that explanations need.
#[derive(Clone, Default)]
pub(crate) struct Evidence {
    /// The time of each host's latest datagram to each address and port.
    pub sent: SortedMap<HostId, SortedMap<SocketAddrV4, SimTime>>,
    /// The latest answer that each client has been sent for each name.
    pub answers: SortedMap<(HostId, NetbiosName), Answer>,
    /// The latest response of any WINS server to a registration or release of each name.
    pub decisions: SortedMap<NetbiosName, Decision>,
    /// The latest time at which each program ended while its host kept running.
    ended: SortedMap<HostId, SimTime>,
    /// The UDP ports that each program has ever bound.
    pub ports: SortedSet<(u16, HostId)>,
}

/// A WINS server's answer to a query.
#[derive(Clone)]
pub(crate) struct Answer {
    pub server: HostId,
    pub at: SimTime,
    /// Empty if the answer is negative.
    pub addresses: Vec<Ipv4Addr>,
}

/// A WINS server's response to a registration or release.
#[derive(Clone)]
pub(crate) struct Decision {
    pub server: HostId,
    pub at: SimTime,
    pub description: String,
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
        let Some(packet) = kind.protocol_event::<ObservedPacket>() else { return };
        if !packet.is_udp() || packet.stage != PacketStage::Sent {
            return;
        }
        let to = packet.header.destination;
        self.sent.entry(host).or_default().insert(to, at);
        if !is_wins_server(run.plan, host) {
            return;
        }
        let Some(NameMessage { key, opcode, result: Some(result), addresses, .. }) =
            NameMessage::of(packet)
        else {
            return;
        };
        let verb = match (opcode, result == Rcode::Ok) {
            (Opcode::Query, _) => {
                if let Some(client) = host_at(*to.ip(), run.world) {
                    self.answers.insert((client, key.name), Answer { server: host, at, addresses });
                }
                return;
            }
            (Opcode::Registration, true) => "granted the name to",
            (Opcode::Registration, false) => "refused the name to",
            (Opcode::Release, true) => "confirmed the release of the name by",
            _ => return,
        };
        let description = format!("At {at}, {} {verb} {}", run.name_of(host), to.ip());
        self.decisions.insert(key.name, Decision { server: host, at, description });
    }

    /// Returns the time and the description of the latest stop of `host` or its program.
    pub(crate) fn latest_stop(
        &self,
        host: HostId,
        hosts: &HostHistory,
    ) -> Option<(SimTime, &'static str)> {
        let of_program = self.ended.get(&host).map(|&at| (at, "stops its program"));
        let of_host = hosts
            .latest_stop(host)
            .and_then(|outage| Some((outage.from, outage.stop?.description())));
        of_program.into_iter().chain(of_host).max_by_key(|&(at, _)| at)
    }

    /// Returns the destinations of the unicast datagrams that `client` has sent to name servers
    /// since the time `since`: first WINS, then DNS.
    pub(crate) fn asked_servers(
        &self,
        client: HostId,
        since: SimTime,
        plan: &Plan,
    ) -> Vec<SocketAddrV4> {
        let mut servers = Vec::new();
        let Some(sent) = self.sent.get(&client) else { return servers };
        for port in [name_service::PORT, DNS_PORT] {
            for (&to, &at) in sent {
                if to.port() == port && at >= since && !is_broadcast(plan, *to.ip()) {
                    servers.push(to);
                }
            }
        }
        servers
    }
}
