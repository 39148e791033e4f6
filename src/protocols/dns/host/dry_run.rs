//! Works out what a resolver would find, by running a copy of it against the servers as they are.

use super::client::ResolverService;
use super::server::DnsService;
use crate::machines::client::{CallerKind, ResolverInput, ResolverOutput};
use crate::machines::message::{DnsAnswer, DnsBody, DnsMessage};
use crate::machines::name::DnsName;
use crate::machines::ports::{CLIENT_PORT, PORT};
use crate::machines::server::{ALIASES_LIMIT, DnsServer, Source};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Machine, Now, Outbox, SimDuration, SimTime};
use winstorm_netbios::host::dry_run::{Asker, DryRun, Found, Route};
use winstorm_sim::{HostId, Service};
use winstorm_wire::name_calls::LookupOutcome;
use winstorm_wire::{NetbiosName, ScopeId};

/// An answer, and the time from the query until it arrives.
type TimedAnswer = (DnsAnswer, SimDuration);

/// A response on its way to the resolver.
struct Response {
    arrives: SimTime,
    from: SocketAddrV4,
    message: DnsMessage,
}

/// Returns what a lookup of `name` by the program `caller` would find.
pub(super) fn resolve(
    name: NetbiosName,
    caller: CallerKind,
    run: &mut DryRun<'_>,
) -> Option<Found> {
    let host = run.world.host(run.client);
    let mut now = Now { time: run.time_of(run.client), wall: host.wall(run.now) };
    let service = host.service::<ResolverService>()?;
    let (mut resolver, expires) = service.machine.copy_for_lookup(name, caller, now.time);
    run.depend_on_timer(run.client, expires);

    let mut out = Outbox::default();
    let mut sent = Outbox::default();
    let mut under_way: Vec<Response> = Vec::new();
    let mut asked = Vec::new();
    resolver.on_deadline(now, &mut out);
    loop {
        if out.items.is_empty() {
            now.time = resolver.next_deadline()?;
            if let Some(response) = under_way.pop_if(|next| next.arrives <= now.time) {
                now.time = response.arrives;
                resolver.on_response(response.from, response.message, now.time, &mut out);
            } else {
                resolver.on_deadline(now, &mut out);
            }
        }
        std::mem::swap(&mut sent, &mut out);
        out.clear();
        for output in &sent.items {
            let (query, response) = match *output {
                ResolverOutput::Send { to, bytes, .. } => {
                    let query = DnsMessage::decode(sent.bytes(bytes))?;
                    asked.clear();
                    let asker = (run.client, CLIENT_PORT);
                    let answer = ask_server(asker, *to.ip(), &query.name, &mut asked, run);
                    (query, answer.map(|answer| (to, answer)))
                }
                ResolverOutput::Multicast { port, bytes } => {
                    let query = DnsMessage::decode(sent.bytes(bytes))?;
                    let response = ask_on_link(port, &query.name, run);
                    (query, response)
                }
                ResolverOutput::AskNetbios { request, name, sources } => {
                    let found = run.ask_netbt(name, sources);
                    let (addresses, outcome) =
                        found.unwrap_or((Vec::new(), LookupOutcome::DnsNotAsked));
                    let input = ResolverInput::Netbios { request, addresses: &addresses, outcome };
                    resolver.handle(input, now, &mut out);
                    continue;
                }
                ResolverOutput::Resolved { ref addresses, way, .. } => {
                    return (!addresses.is_empty()).then(|| (addresses.clone(), way));
                }
                ResolverOutput::Progress { .. } | ResolverOutput::HostRecordFailed(_) => continue,
            };
            if let Some((from, (answer, takes))) = response {
                let arrives = now.time + takes;
                let message = DnsMessage { body: DnsBody::Answer(answer), ..query };
                // The next to arrive is the last.
                let index = under_way.partition_point(|other| other.arrives > arrives);
                under_way.insert(index, Response { arrives, from, message });
            }
        }
    }
}

/// Returns the sender and the content of the owner's response to an LLMNR or mDNS query for `name`.
fn ask_on_link(
    port: u16,
    name: &DnsName,
    run: &mut DryRun<'_>,
) -> Option<(SocketAddrV4, TimedAnswer)> {
    let DryRun { world, owners, .. } = *run;
    for &owner in owners {
        if let Some(ResolverService { machine, .. }) = world.host(owner).service()
            && machine.names_on_link().any(|(own_port, own)| own_port == port && own == *name)
        {
            run.depend_on_name(name.workstation_name(machine.state.config.code_page)?);
            if let Some(route) = run.route_on_link(owner, CLIENT_PORT, port) {
                let addresses = &machine.state.addresses;
                let answer = DnsAnswer::of(addresses.clone(), 0);
                let takes = exchange(&route, name, &answer, run)?;
                return Some((SocketAddrV4::new(*addresses.first()?, port), (answer, takes)));
            }
        }
    }
    None
}

/// Returns the time that a query for `name` and its `answer` take on `route`, if both arrive.
fn exchange(
    route: &Route,
    name: &DnsName,
    answer: &DnsAnswer,
    run: &mut DryRun<'_>,
) -> Option<SimDuration> {
    let encode = |body| DnsMessage { id: 0, name: name.clone(), body }.encode(false);
    run.exchange(route, || [DnsBody::Query, DnsBody::Answer(answer.clone())].map(encode))
}

/// Returns the response of the DNS server at `address` to a query for `name`, if `asker` would get one.
///
/// `asked` has the servers that the query has passed, each with the name. None is asked again, which ends a
/// loop.
fn ask_server(
    asker: Asker,
    address: Ipv4Addr,
    name: &DnsName,
    asked: &mut Vec<(HostId, DnsName)>,
    run: &mut DryRun<'_>,
) -> Option<TimedAnswer> {
    let route = run.route(asker, SocketAddrV4::new(address, PORT))?;
    let service = run.world.host(route.responder).service::<DnsService>()?;
    let hop = (route.responder, name.clone());
    if !service.listens_on(PORT) || asked.contains(&hop) {
        return None;
    }
    asked.push(hop);
    let (answer, works) = answer_of(route.responder, &service.machine, name, asked, run);
    let travels = exchange(&route, name, &answer, run)?;
    Some((answer, works + travels))
}

/// Returns the answer that `server`, which runs on `host`, would give for `name`.
fn answer_of<'a>(
    host: HostId,
    server: &'a DnsServer,
    mut name: &'a DnsName,
    asked: &mut Vec<(HostId, DnsName)>,
    run: &mut DryRun<'_>,
) -> TimedAnswer {
    let config = &server.config;
    let asker = (host, PORT);
    let mut waited = SimDuration::ZERO;
    for aliases in 0..=ALIASES_LIMIT.max {
        let workstation = name.workstation_name(config.code_page);
        if let Some(workstation) = workstation {
            run.depend_on_name(workstation);
        }
        match (config.find(name, aliases > 0), server.cache.entry(name, run.time_of(host))) {
            (Source::Local(answer), _) => return (answer, waited),
            (Source::Alias(to), _) => name = to,
            (_, Some((expires, cached))) => {
                run.depend_on_timer(host, *expires);
                return (cached.clone(), waited);
            }
            (Source::Wins(zone), None) => {
                let Some(name) = workstation else { return (DnsAnswer::of(Vec::new(), 0), waited) };
                let timeout = zone.wins.timeout;
                for &wins in &zone.wins.servers {
                    match run.ask_wins(asker, wins, (name, &ScopeId::none()), timeout) {
                        Some(found) => {
                            return (DnsAnswer::of(found.addresses, 0), waited + found.takes);
                        }
                        None => waited += timeout,
                    }
                }
                return (DnsAnswer::of(Vec::new(), 0), waited);
            }
            (Source::Forwarders([]), None) if config.reaches_internet => {
                return (DnsAnswer::of(Vec::new(), 0), waited);
            }
            (Source::Forwarders(forwarders), None) => {
                let timeout = server.forwarder_timeout(forwarders.len());
                for &forwarder in forwarders {
                    let response = ask_server(asker, forwarder, name, asked, run);
                    match response.filter(|&(_, takes)| takes <= timeout) {
                        Some((answer, takes)) if answer.is_final() => {
                            return (answer, waited + takes);
                        }
                        Some((_, takes)) => waited += takes,
                        None => waited += timeout,
                    }
                }
                break;
            }
        }
    }
    (DnsAnswer::failed(), waited)
}
