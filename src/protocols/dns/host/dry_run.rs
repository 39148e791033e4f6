//! Works out what a resolver would find, by running a copy of it against the servers as they are.

use super::client::ResolverService;
use super::server::DnsService;
use crate::machines::client::{CallerKind, Resolver, ResolverInput, ResolverOutput};
use crate::machines::message::{DnsAnswer, DnsBody, DnsMessage};
use crate::machines::name::DnsName;
use crate::machines::ports::{CLIENT_PORT, PORT};
use crate::machines::server::{
    ALIASES_LIMIT, DnsServer, FORWARDER_TIMEOUT, RECURSION_TIMEOUT, Source,
};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Machine, Now, Outbox, SimDuration};
use winstorm_netbios::host::dry_run::{Asker, DryRun, Found};
use winstorm_sim::{HostId, Service};
use winstorm_wire::name_calls::LookupOutcome;
use winstorm_wire::{NetbiosName, ScopeId};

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
    resolver.handle(ResolverInput::Resolve { request: 0, name, caller }, now, &mut out);
    loop {
        if out.items.is_empty() {
            now.time = resolver.next_deadline()?;
            resolver.on_deadline(now, &mut out);
        }
        let sent = std::mem::take(&mut out);
        for output in &sent.items {
            match *output {
                ResolverOutput::Send { to, bytes, .. } => {
                    let query = DnsMessage::decode(sent.bytes(bytes))?;
                    let mut path = Path { asker: (run.client, CLIENT_PORT), hops: Vec::new() };
                    if let Some(answer) = ask_server(*to.ip(), &query.name, &mut path, run) {
                        deliver(to, query, answer, &mut resolver, now, &mut out);
                    }
                }
                ResolverOutput::Multicast { port, bytes } => {
                    let query = DnsMessage::decode(sent.bytes(bytes))?;
                    if let Some(addresses) = ask_on_link(port, &query.name, run) {
                        let from = SocketAddrV4::new(*addresses.first()?, port);
                        let answer = DnsAnswer::of(addresses, 0);
                        deliver(from, query, answer, &mut resolver, now, &mut out);
                    }
                }
                ResolverOutput::AskNetbios { request, name, sources } => {
                    let found = run.ask_netbt(name, sources);
                    let (addresses, outcome) =
                        found.unwrap_or((Vec::new(), LookupOutcome::DnsNotAsked));
                    let input = ResolverInput::Netbios { request, addresses: &addresses, outcome };
                    resolver.handle(input, now, &mut out);
                }
                ResolverOutput::Resolved { ref addresses, way, .. } => {
                    return (!addresses.is_empty()).then(|| (addresses.clone(), way));
                }
                ResolverOutput::Progress { .. } | ResolverOutput::HostRecordFailed(_) => {}
            }
        }
    }
}

/// Passes the `answer` to `query` to the resolver.
fn deliver(
    from: SocketAddrV4,
    query: DnsMessage,
    answer: DnsAnswer,
    resolver: &mut Resolver,
    now: Now,
    out: &mut Outbox<ResolverOutput>,
) {
    let bytes = &DnsMessage { body: DnsBody::Answer(answer), ..query }.encode(from.port() != PORT);
    resolver.handle(ResolverInput::Datagram { from, port: CLIENT_PORT, bytes }, now, out);
}

/// Returns the addresses with which the owner would answer an LLMNR or mDNS query for `name`.
fn ask_on_link(port: u16, name: &DnsName, run: &mut DryRun<'_>) -> Option<Vec<Ipv4Addr>> {
    let DryRun { world, owners, .. } = *run;
    for &owner in owners {
        if let Some(ResolverService { machine, .. }) = world.host(owner).service()
            && machine.names_on_link().any(|(own_port, own)| own_port == port && own == *name)
        {
            run.depend_on_name(name.workstation_name(machine.state.config.code_page)?);
            if run.address_on_link(owner, CLIENT_PORT, port).is_some() {
                return Some(machine.state.addresses.clone());
            }
        }
    }
    None
}

/// The way that a query has taken through the servers.
struct Path {
    /// The host that has sent the query to the current server.
    asker: Asker,
    /// The servers that have been asked, each with the name. None is asked again, which ends a loop.
    hops: Vec<(HostId, DnsName)>,
}

/// Returns the response of the DNS server at `address` to a query for `name`, if it would give one.
fn ask_server(
    address: Ipv4Addr,
    name: &DnsName,
    path: &mut Path,
    run: &mut DryRun<'_>,
) -> Option<DnsAnswer> {
    let host = run.reached_at(path.asker, address, PORT)?;
    let service = run.world.host(host).service::<DnsService>()?;
    let hop = (host, name.clone());
    if !service.listens_on(PORT) || path.hops.contains(&hop) {
        return None;
    }
    path.hops.push(hop);
    Some(answer_of(host, &service.machine, name, path, run))
}

/// Returns the answer that `server`, which runs on `host`, would give for `name`.
fn answer_of<'a>(
    host: HostId,
    server: &'a DnsServer,
    mut name: &'a DnsName,
    path: &mut Path,
    run: &mut DryRun<'_>,
) -> DnsAnswer {
    let config = &server.config;
    for aliases in 0..=ALIASES_LIMIT.max {
        let workstation = name.workstation_name(config.code_page);
        if let Some(workstation) = workstation {
            run.depend_on_name(workstation);
        }
        match (config.find(name, aliases > 0), server.cache.entry(name, run.time_of(host))) {
            (Source::Local(answer), _) => return answer,
            (Source::Alias(to), _) => name = to,
            (_, Some((expires, cached))) => {
                run.depend_on_timer(host, *expires);
                return cached.clone();
            }
            (Source::Wins(zone), None) => {
                let mut servers = zone.wins.servers.iter().take(tries_in_time(zone.wins.timeout));
                let found = workstation.and_then(|name| {
                    servers.find_map(|&server| {
                        run.ask_wins((host, PORT), server, name, &ScopeId::none())
                    })
                });
                return DnsAnswer::of(found.unwrap_or_default(), 0);
            }
            (Source::Forwarders([]), None) if config.reaches_internet => {
                return DnsAnswer::of(Vec::new(), 0);
            }
            (Source::Forwarders(forwarders), None) => {
                for &forwarder in forwarders.iter().take(tries_in_time(FORWARDER_TIMEOUT)) {
                    path.asker = (host, PORT);
                    if let Some(answer) = ask_server(forwarder, name, path, run)
                        && answer.is_final()
                    {
                        return answer;
                    }
                }
                break;
            }
        }
    }
    DnsAnswer::failed()
}

/// Returns how many other servers a server can ask before its client gives up, if each takes `timeout`.
fn tries_in_time(timeout: SimDuration) -> usize {
    RECURSION_TIMEOUT.nanos().div_ceil(timeout.nanos()) as usize
}
