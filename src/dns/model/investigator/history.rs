//! The events of resolvers and servers that an investigation needs and the final state lacks.

use crate::model::client::ResolverEvent;
use crate::model::server::DnsProtocolEvent;
use crate::{CallerKind, DnsName, DnsServerEvent, DnsStatus, QueryStep, UpdateRefusal};
use std::net::Ipv4Addr;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_netbios::nbt::model::NbtProtocolEvent;
use winstorm_sim::{DiskWiped, HostEvent, HostId};
use winstorm_wire::NetbiosName;

#[derive(Default)]
pub(super) struct History {
    /// The lookups in progress, by request number and client.
    open: SortedMap<(u32, HostId), Attempt>,
    /// The lookups that finished last, all at the same time. A lookup is investigated at the time
    /// at which it finishes, so earlier ones are not needed.
    finished: Vec<(HostId, Attempt)>,
    /// The server that last responded to each resolver, indexed by host.
    pub responders: Vec<Option<Ipv4Addr>>,
    /// The latest response of each server for each name.
    pub answers: SortedMap<(HostId, DnsName), (SimTime, DnsStatus)>,
    /// The result of the latest WINS lookup of each server for each name.
    pub wins: SortedMap<(HostId, DnsName), (SimTime, DnsServerEvent)>,
    /// The names that each server has ever obtained from WINS.
    pub found_in_wins: SortedSet<(HostId, DnsName)>,
    /// The latest dynamic update of each name: its time, the server and the result.
    pub updates: SortedMap<DnsName, (SimTime, HostId, Result<(), UpdateRefusal>)>,
    /// The time at which each host's disk was last wiped.
    pub wiped: SortedMap<HostId, SimTime>,
}

/// A lookup that went through a resolver.
pub(super) struct Attempt {
    name: NetbiosName,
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
        History { responders: vec![None; hosts], ..History::default() }
    }

    /// Returns the lookup of `name` that `client` has just finished, if it went through a resolver.
    pub(super) fn attempt(&self, client: HostId, name: NetbiosName) -> Option<&Attempt> {
        let found = self.finished.iter().rfind(|(host, it)| (*host, it.name) == (client, name));
        found.map(|(_, attempt)| attempt)
    }

    pub(super) fn record(&mut self, &HostEvent { at, host, kind }: &HostEvent<'_>) {
        if let Some(event) = kind.protocol_event() {
            self.on_resolver_event(at, host, event);
        } else if let Some(&NbtProtocolEvent::Resolved { request, .. }) = kind.protocol_event()
            && let Some(attempt) = self.open.remove(&(request, host))
        {
            if self.finished.last().is_some_and(|(_, last)| last.ended < at) {
                self.finished.clear();
            }
            self.finished.push((host, Attempt { ended: at, ..attempt }));
        } else if let Some(DnsProtocolEvent(name, event)) = kind.protocol_event() {
            self.on_server_event(at, host, name.clone(), *event);
        } else if let Some(DiskWiped) = kind.protocol_event() {
            self.wiped.insert(host, at);
        }
    }

    fn on_resolver_event(&mut self, at: SimTime, host: HostId, event: &ResolverEvent) {
        match *event {
            ResolverEvent::Started(request, name, caller) => {
                let attempt = Attempt { name, caller, started: at, ended: at, queries: Vec::new() };
                self.open.insert((request, host), attempt);
            }
            ResolverEvent::Progress(request, ref name, step) => {
                let Some(attempt) = self.open.get_mut(&(request, host)) else { return };
                if let QueryStep::Answered(server, _) = step {
                    self.responders[host.index()] = Some(server);
                    attempt.queries.last_mut().expect("a query was sent").step = (step, at);
                } else {
                    attempt.queries.push(Query {
                        name: name.clone(),
                        started: at,
                        step: (step, at),
                    });
                }
            }
        }
    }

    fn on_server_event(&mut self, at: SimTime, host: HostId, name: DnsName, event: DnsServerEvent) {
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
