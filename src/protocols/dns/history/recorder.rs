//! What the DNS servers and resolvers have done in a run.

use super::catalogue::{METRICS, counter_of};
use crate::host::client::ResolverEvent;
use crate::host::server::DnsProtocolEvent;
use crate::keys::setup::DnsSetup;
use crate::machines::client::{CallerKind, PreferredServer, QueryStep};
use crate::machines::message::DnsStatus;
use crate::machines::name::DnsName;
use crate::machines::server::{DnsServerEvent, UpdateRefusal};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_netbios::host::nbt_events::NbtProtocolEvent;
use winstorm_scenario::metrics::Counts;
use winstorm_scenario::metrics::definition::MetricDefinition;
use winstorm_scenario::{Detail, History, Plan, Recording, Setup};
use winstorm_sim::{HostEvent, HostId};
use winstorm_wire::NetbiosName;

/// The history of all DNS servers and resolvers. Only `counts` is filled below [`Detail::Answers`].
#[derive(Clone, Default)]
pub(crate) struct DnsHistory {
    pub(super) counts: Counts,
    /// The lookups in progress, by request number and client.
    open: SortedMap<(u32, HostId), Attempt>,
    /// The lookups that finished last, all at the same time. A lookup is investigated at the time
    /// at which it finishes, so earlier ones are not needed.
    finished: Vec<Attempt>,
    /// The server that last responded to each resolver, indexed by host.
    pub responders: Vec<Option<Ipv4Addr>>,
    /// The latest response of each server for each name.
    pub answers: SortedMap<(HostId, DnsName), (SimTime, DnsStatus)>,
    /// The time at which each server last got a response from each forwarder for each name.
    pub heard: SortedMap<(HostId, Ipv4Addr, DnsName), SimTime>,
    /// The result of the latest WINS lookup of each server for each name.
    pub wins: SortedMap<(HostId, DnsName), (SimTime, DnsServerEvent)>,
    /// The names that each server has ever obtained from WINS.
    pub found_in_wins: SortedSet<(HostId, DnsName)>,
    /// The latest dynamic update of each name.
    pub updates: SortedMap<DnsName, Update>,
}

/// A lookup that went through a resolver.
#[derive(Clone)]
pub(crate) struct Attempt {
    client: HostId,
    name: NetbiosName,
    pub caller: CallerKind,
    pub started: SimTime,
    pub ended: SimTime,
    /// The fully qualified names that were tried, in order.
    pub queries: Vec<Query>,
}

/// The progress of a lookup with one fully qualified name.
#[derive(Clone)]
pub(crate) struct Query {
    pub name: DnsName,
    pub started: SimTime,
    /// The latest step.
    pub step: QueryStep,
    /// The time of the latest step.
    pub step_at: SimTime,
    /// The alternate server at which the query began, if any.
    pub preferred: Option<PreferredServer>,
}

/// A dynamic update that reached a server.
#[derive(Copy, Clone)]
pub(crate) struct Update {
    pub at: SimTime,
    pub server: HostId,
    /// The reason why the server refused the update, or `None` if it accepted it.
    pub refusal: Option<UpdateRefusal>,
}

/// Creates the history, unless no host has a resolver or a DNS server.
pub(crate) fn history(plan: &Arc<Plan>, detail: Detail) -> Option<Box<dyn History>> {
    if !DnsSetup.is_used_by(plan) {
        return None;
    }
    let counts = Counts::of(METRICS, MetricDefinition::is_counter);
    let mut history = DnsHistory { counts, ..DnsHistory::default() };
    if detail >= Detail::Answers {
        history.responders = vec![None; plan.hosts.len()];
    }
    Some(Box::new(history))
}

impl History for DnsHistory {
    fn record(&mut self, &HostEvent { at, host, kind }: &HostEvent<'_>, run: &mut Recording<'_>) {
        if let Some(&DnsProtocolEvent(ref name, event)) = kind.protocol_event() {
            if let Some(counter) = counter_of(event) {
                self.counts.add(counter, 1);
            }
            if run.detail >= Detail::Answers {
                self.record_server_event(at, host, name.clone(), event);
            }
        } else if run.detail >= Detail::Answers {
            if let Some(event) = kind.protocol_event() {
                self.record_resolver_event(at, host, event);
            } else if let Some(&NbtProtocolEvent::Resolved { request, .. }) = kind.protocol_event()
            {
                self.finish_lookup(at, host, request);
            }
        }
    }
}

impl DnsHistory {
    /// Returns the lookup of `name` that `client` has just finished, if it went through a resolver.
    pub(crate) fn attempt(&self, client: HostId, name: NetbiosName) -> Option<&Attempt> {
        self.finished.iter().rfind(|attempt| attempt.client == client && attempt.name == name)
    }

    fn record_resolver_event(&mut self, at: SimTime, client: HostId, event: &ResolverEvent) {
        match *event {
            ResolverEvent::Started(request, name, caller) => {
                let attempt =
                    Attempt { client, name, caller, started: at, ended: at, queries: Vec::new() };
                self.open.insert((request, client), attempt);
            }
            ResolverEvent::Progress(request, ref name, step) => {
                let Some(attempt) = self.open.get_mut(&(request, client)) else { return };
                if let QueryStep::Answered(server, _) = step {
                    self.responders[client.index()] = Some(server);
                    let query = attempt.queries.last_mut().expect("a query was sent");
                    query.step = step;
                    query.step_at = at;
                } else if let QueryStep::Diverted(preferred) = step {
                    attempt.queries.last_mut().expect("a query was sent").preferred =
                        Some(preferred);
                } else {
                    let query = Query {
                        name: name.clone(),
                        started: at,
                        step,
                        step_at: at,
                        preferred: None,
                    };
                    attempt.queries.push(query);
                }
            }
        }
    }

    fn finish_lookup(&mut self, at: SimTime, client: HostId, request: u32) {
        let Some(attempt) = self.open.remove(&(request, client)) else { return };
        if self.finished.last().is_some_and(|last| last.ended < at) {
            self.finished.clear();
        }
        self.finished.push(Attempt { ended: at, ..attempt });
    }

    fn record_server_event(
        &mut self,
        at: SimTime,
        server: HostId,
        name: DnsName,
        event: DnsServerEvent,
    ) {
        match event {
            DnsServerEvent::Answered(status) => {
                self.answers.insert((server, name), (at, status));
            }
            DnsServerEvent::ForwarderAnswered(forwarder) => {
                self.heard.insert((server, forwarder, name), at);
            }
            DnsServerEvent::WinsAnswered(_) | DnsServerEvent::WinsSilent => {
                if let DnsServerEvent::WinsAnswered(Some(_)) = event {
                    self.found_in_wins.insert((server, name.clone()));
                }
                self.wins.insert((server, name), (at, event));
            }
            DnsServerEvent::Updated => {
                self.updates.insert(name, Update { at, server, refusal: None });
            }
            DnsServerEvent::Replicated => {}
            DnsServerEvent::UpdateRefused(why) => {
                self.updates.insert(name, Update { at, server, refusal: Some(why) });
            }
        }
    }
}
