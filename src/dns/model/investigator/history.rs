//! The events of resolvers and servers that an investigation needs and the final state lacks.

use crate::model::client::ResolverEvent;
use crate::model::server::DnsProtocolEvent;
use crate::{CallerKind, DnsName, DnsServerEvent, DnsStatus, QueryStep, UpdateRefusal};
use std::net::Ipv4Addr;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_netbios::nbt::model::NbtProtocolEvent;
use winstorm_scenario::HostRef;
use winstorm_sim::{DiskWiped, HostEvent};
use winstorm_wire::NetbiosName;

#[derive(Default)]
pub(super) struct History {
    /// The history of each resolver, indexed by host.
    pub clients: Vec<ClientHistory>,
    /// The latest response of each server for each name.
    pub answers: SortedMap<(HostRef, DnsName), (SimTime, DnsStatus)>,
    /// The result of the latest WINS lookup of each server for each name.
    pub wins: SortedMap<(HostRef, DnsName), (SimTime, DnsServerEvent)>,
    /// The names that each server has ever obtained from WINS.
    pub found_in_wins: SortedSet<(HostRef, DnsName)>,
    /// The latest dynamic update of each name: its time, the server and the result.
    pub updates: SortedMap<DnsName, (SimTime, HostRef, Result<(), UpdateRefusal>)>,
    /// The time at which each host's disk was last wiped.
    pub wiped: SortedMap<HostRef, SimTime>,
}

#[derive(Default)]
pub(super) struct ClientHistory {
    /// The lookups in progress, by request number.
    open: SortedMap<u32, (NetbiosName, Attempt)>,
    /// The latest finished lookup of each name.
    pub lookups: SortedMap<NetbiosName, Attempt>,
    /// The server that last responded.
    pub responder: Option<Ipv4Addr>,
}

/// A lookup that went through a resolver.
pub(super) struct Attempt {
    pub caller: CallerKind,
    pub started: SimTime,
    pub ended: SimTime,
    /// The fully qualified names that were tried, in order.
    pub queries: Vec<Query>,
}

/// The progress of a lookup with one fully qualified name.
pub(super) struct Query {
    pub name: DnsName,
    pub started: SimTime,
    /// The latest step, and its time.
    pub step: (QueryStep, SimTime),
}

impl History {
    pub(super) fn new(hosts: usize) -> History {
        let clients = std::iter::repeat_with(ClientHistory::default).take(hosts).collect();
        History { clients, ..History::default() }
    }

    pub(super) fn record(&mut self, &HostEvent { at, host, kind }: &HostEvent<'_>) {
        let host = HostRef(host.0);
        if let Some(event) = kind.protocol_event() {
            self.on_resolver_event(at, host, event);
        } else if let Some(&NbtProtocolEvent::Resolved { request, .. }) = kind.protocol_event()
            && let Some((name, attempt)) = self.clients[host.index()].open.remove(&request)
        {
            self.clients[host.index()].lookups.insert(name, Attempt { ended: at, ..attempt });
        } else if let Some(DnsProtocolEvent(name, event)) = kind.protocol_event() {
            self.on_server_event(at, host, name.clone(), *event);
        } else if let Some(DiskWiped) = kind.protocol_event() {
            self.wiped.insert(host, at);
        }
    }

    fn on_resolver_event(&mut self, at: SimTime, host: HostRef, event: &ResolverEvent) {
        let client = &mut self.clients[host.index()];
        match *event {
            ResolverEvent::Started(request, name, caller) => {
                let attempt = Attempt { caller, started: at, ended: at, queries: Vec::new() };
                client.open.insert(request, (name, attempt));
            }
            ResolverEvent::Progress(request, ref name, step) => {
                let Some((_, attempt)) = client.open.get_mut(&request) else { return };
                if let QueryStep::Answered(server, _) = step {
                    client.responder = Some(server);
                    attempt.queries.last_mut().expect("a query was sent").step = (step, at);
                } else {
                    // Most lookups try only one name.
                    attempt.queries.reserve_exact(1);
                    attempt.queries.push(Query {
                        name: name.clone(),
                        started: at,
                        step: (step, at),
                    });
                }
            }
        }
    }

    fn on_server_event(
        &mut self,
        at: SimTime,
        host: HostRef,
        name: DnsName,
        event: DnsServerEvent,
    ) {
        match event {
            DnsServerEvent::Answered(status) => _ = self.answers.insert((host, name), (at, status)),
            DnsServerEvent::WinsAnswered(_) | DnsServerEvent::WinsSilent => {
                if let DnsServerEvent::WinsAnswered(Some(_)) = event {
                    self.found_in_wins.insert((host, name.clone()));
                }
                self.wins.insert((host, name), (at, event));
            }
            DnsServerEvent::Updated => _ = self.updates.insert(name, (at, host, Ok(()))),
            DnsServerEvent::UpdateRefused(why) => {
                _ = self.updates.insert(name, (at, host, Err(why)))
            }
        }
    }
}
