//! The NetBT oracle, which tracks who holds each name, whether the servers know it, and the outcome
//! of each lookup.

use super::NbtNews;
use super::holders::HoldersOfNames;
use super::measures::WaitIsOver;
use super::promised::LookupTarget;
use super::truth::NameTruth;
use crate::nameserver::model::asked::NetbiosHostExt;
use crate::nbt::{NameState, NameUse, NbtClient};
use crate::wins::model::now::wins_at;
use crate::wins::model::plan::WinsPlanExt;
use crate::wins::model::{NameKnown, WinsNews};
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::ExpectationResult;
use winstorm_scenario::metrics::lookups::Lookup;
use winstorm_scenario::{Audience, Ended, HostRef, Plan, Witness};
use winstorm_sim::{Happening, What, World};
use winstorm_wire::{NetbiosName, Suffix};

pub(super) struct NbtWitness {
    plan: Arc<Plan>,
    servers: Vec<HostRef>,
    pub(super) held: HoldersOfNames,
    /// The names that were last reported as unknown to every server.
    unknown: BTreeSet<NetbiosName>,
    truth: NameTruth,
    /// The outstanding lookups, by host and request number.
    asked: BTreeMap<(HostRef, u32), LookupTarget>,
}

pub(super) fn witness(plan: &Arc<Plan>) -> Option<Box<dyn Witness>> {
    Some(Box::new(NbtWitness {
        plan: plan.clone(),
        servers: plan.wins_servers().collect(),
        held: HoldersOfNames::default(),
        unknown: BTreeSet::new(),
        truth: NameTruth::new(plan),
        asked: BTreeMap::new(),
    }))
}

impl Witness for NbtWitness {
    fn happened(&mut self, happening: &Happening<'_>, world: &World, out: &mut dyn Audience) {
        let host = HostRef(happening.host.0);
        if let Some(news) = happening.what.news() {
            return self.told(happening.at, host, news, world, out);
        }
        match (happening.what, happening.what.news()) {
            (What::Up | What::Moved, _) => {
                self.truth.has(host, world.host(host.id()).address());
                self.held.names_of(host).iter().for_each(|name| self.look_at(name, world, out));
            }
            (What::Down(_), _) => {
                self.asked.extract_if((host, 0)..=(host, u32::MAX), |_, _| true).for_each(drop);
                for name in self.held.names_of(host) {
                    self.held.let_go(host, name);
                    self.look_at(&name, world, out);
                }
            }
            // A new record, as most replicas are, cannot make a known name unknown.
            (_, Some(WinsNews::Record { name, is_new }))
                if !is_new || name.suffix() == Suffix::SERVER && self.unknown.contains(name) =>
            {
                self.look_at(name, world, out)
            }
            (_, Some(WinsNews::Up | WinsNews::Down)) => {
                Vec::from_iter(self.held.names())
                    .iter()
                    .for_each(|name| self.look_at(name, world, out));
            }
            _ => {}
        }
    }

    fn end(&mut self, _: SimTime, world: &World, out: &mut dyn Audience) -> Vec<ExpectationResult> {
        for host in (0..self.plan.hosts.len() as u32).map(HostRef) {
            if world.host(host.id()).nbt().is_some_and(lacks_a_name) {
                out.tell(host, What::told(&WaitIsOver));
            }
        }
        Vec::new()
    }

    fn cause(&self, happening: &Happening<'_>, host: &str) -> Option<String> {
        Some(match happening.what.news()? {
            NbtNews::Name(name, state) => {
                let is = match state {
                    NameState::Registering => "is being registered",
                    NameState::Registered { .. } => "is registered",
                    NameState::Conflict => "is in conflict",
                    NameState::Released => "is released",
                };
                format!("{name} {is} by {host}")
            }
            NbtNews::HasServer(true) => format!("{host} is given a server"),
            NbtNews::HasServer(false) => format!("{host} has no server any more"),
            NbtNews::ServerSwitched { to, .. } => format!("{host} turns to the server {to}"),
            NbtNews::Asks(..) | NbtNews::Resolved { .. } => return None,
        })
    }
}

impl NbtWitness {
    fn told(
        &mut self,
        at: SimTime,
        host: HostRef,
        news: &NbtNews,
        world: &World,
        out: &mut dyn Audience,
    ) {
        match *news {
            NbtNews::Asks(request, target) => _ = self.asked.insert((host, request), target),
            NbtNews::Resolved { request, started, addresses: (first, end), way } => {
                let Some(asked) = self.asked.remove(&(host, request)) else { return };
                let found = &world.happenings.addresses[first as usize..end as usize];
                let answer = self.truth.classify(host, &asked, found, at, world);
                let (site, target) = (world.host(host.id()).subnet().0, self.truth.number(&asked));
                let lookup = Lookup { client: host.0, site, target, started, ended: at, answer };
                out.looked_up(&Ended { lookup, name: asked.name, found, way });
                let who = &self.plan.hosts[host.index()].name;
                out.came_of(request, &|| Some(found_in_words(who, found)));
            }
            NbtNews::Name(name, NameState::Registered { .. }) => {
                let Some(nbt) = world.host(host.id()).nbt() else { return };
                if nbt.owned_names().any(|own| own.name == name && own.kind == NameUse::Unique) {
                    self.held.hold(host, name);
                    self.look_at(&name, world, out);
                }
                if !lacks_a_name(nbt) {
                    out.tell(host, What::told(&WaitIsOver));
                }
            }
            NbtNews::Name(name, NameState::Conflict | NameState::Released) => {
                // Another adapter may still have it.
                if world.host(host.id()).nbt().is_some_and(|nbt| nbt.holds_on(&name, None)) {
                    return;
                }
                self.held.let_go(host, name);
                self.look_at(&name, world, out);
            }
            NbtNews::Name(_, NameState::Registering) => {}
            NbtNews::HasServer(_) => {
                self.held.names_of(host).iter().for_each(|name| self.look_at(name, world, out));
            }
            NbtNews::ServerSwitched { from, .. } => out.detected(&|hit| {
                let server = self.plan.server_on(hit).map(|one| self.plan.server_address(one));
                world.host(hit.id()).address() == from || server == Some(from)
            }),
        }
    }

    /// Emits an event when there is a change in whether any running server knows a live host's
    /// `<20>` name. See [`winstorm_scenario::metrics::losses`].
    fn look_at(&mut self, name: &NetbiosName, world: &World, out: &mut dyn Audience) {
        let (Suffix::SERVER, Some(&first)) = (name.suffix(), self.servers.first()) else { return };
        let holder = self.held.of(name).iter().copied().find(|host| {
            // Check the live client instead of the plan, because a lease may have supplied its
            // servers.
            world.host(host.id()).nbt().is_some_and(|nbt| nbt.current_server().is_some())
        });
        let known = holder.is_none_or(|holder| {
            let leads = |address| world.adapters(holder.id()).any(|(.., own)| own == address);
            let scope = world.host(holder.id()).netbios_scope();
            let running = self.servers.iter().filter_map(|one| wins_at(*one, &self.plan, world));
            let records = running.map(|wins| wins.core().names.get(name, &scope));
            let mut records = records.peekable();
            records.peek().is_none()
                || records.flatten().any(|r| r.is_active() && r.addresses().any(leads))
        });
        let is_news = if known { self.unknown.remove(name) } else { self.unknown.insert(*name) };
        if is_news {
            out.tell(first, What::told(&NameKnown(*name, known)));
        }
    }
}

fn lacks_a_name(nbt: &NbtClient) -> bool {
    nbt.owned_names().any(|own| !matches!(own.state, NameState::Registered { .. }))
}

/// Describes the result of a lookup by `host`.
fn found_in_words(host: &str, found: &[Ipv4Addr]) -> String {
    match found {
        [] => format!("{host} does not find it"),
        [first] => format!("{host} finds {first}"),
        [first, rest @ ..] => format!("{host} finds {first} and {} more", rest.len()),
    }
}
