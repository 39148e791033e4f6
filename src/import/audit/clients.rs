//! The clients, each with its judged questions, in the order of urgency.

use super::verdict::NameVerdict;
use crate::traffic::{NoiseRule, SeenAnswers, SeenHost, SeenQuestion, SeenTraffic, is_host_name};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use winstorm_wire::{NetbiosName, Suffix};

/// The judgement on what was seen, to be written as text, JSON or CSV.
#[derive(Debug)]
pub struct WinsAudit<'a> {
    pub(super) seen: &'a SeenTraffic,
    pub(super) clients: Vec<AuditedClient<'a>>,
    /// Names that are not printed, by the number that stands for them.
    pub(super) persons: BTreeMap<NetbiosName, usize>,
}

#[derive(Debug)]
pub(super) struct AuditedClient<'a> {
    pub address: Ipv4Addr,
    pub host: &'a SeenHost,
    pub standing: Dependence,
    pub questions: Vec<JudgedQuestion<'a>>,
    /// How many others find it by WINS alone.
    pub needed_by: usize,
}

#[derive(Debug)]
pub(super) struct JudgedQuestion<'a> {
    pub name: NetbiosName,
    pub verdict: NameVerdict,
    pub seen: &'a SeenQuestion,
}

/// The most urgent first.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Dependence {
    Depends,
    Unclear,
    Configured,
    NoWins,
}

/// What one rule took out.
#[derive(Default, Debug)]
pub(super) struct NoiseCount {
    pub questions: u64,
    pub packets: u64,
}

impl<'a> WinsAudit<'a> {
    /// Judges. A name with suffix 03 that is no computer's is a person's, and shown only with
    /// `shows_persons`.
    pub fn new(seen: &'a SeenTraffic, shows_persons: bool) -> WinsAudit<'a> {
        let mut clients: Vec<_> = seen
            .hosts
            .iter()
            .filter_map(|(address, host)| AuditedClient::new(seen, *address, host))
            .collect();
        for asker in 0..clients.len() {
            let needed: BTreeSet<Ipv4Addr> =
                clients[asker].needs().flat_map(|it| it.addresses()).copied().collect();
            for address in needed {
                match clients.binary_search_by_key(&address, |it| it.address) {
                    Ok(holder) if holder != asker => clients[holder].needed_by += 1,
                    _ => {}
                }
            }
        }
        clients.sort_by_cached_key(|it| {
            let times: u64 = it.needs().map(|need| u64::from(need.seen.times)).sum();
            (it.standing, Reverse((it.asks_for_dns(), it.needs().count(), times, it.needed_by)))
        });
        WinsAudit {
            seen,
            clients,
            persons: if shows_persons { BTreeMap::new() } else { persons(seen) },
        }
    }

    /// Whether there was anything of port 137 to judge.
    pub fn has_evidence(&self) -> bool {
        self.seen.files.iter().any(|file| file.name_packets > 0)
    }

    /// Every name that is asked for goes through here.
    pub(super) fn shown(&self, name: NetbiosName) -> String {
        self.persons
            .get(&name)
            .map_or_else(|| name.to_string(), |number| format!("(person {number})<03>"))
    }

    /// `10.0.0.5 FILES`.
    pub(super) fn called(&self, address: Ipv4Addr) -> String {
        let name = self.seen.hosts.get(&address).and_then(|host| host.computer());
        name.map_or_else(|| address.to_string(), |name| format!("{address} {}", name.text()))
    }

    pub(super) fn standing(
        &self,
        standing: Dependence,
    ) -> impl Iterator<Item = &AuditedClient<'a>> {
        self.clients.iter().filter(move |client| client.standing == standing)
    }

    /// How many clients sent requests to a server.
    pub(super) fn clients_of(&self, server: Ipv4Addr) -> u64 {
        self.clients.iter().filter(|client| client.host.wins_servers.contains(&server)).count()
            as u64
    }

    pub(super) fn query_packets(&self) -> u64 {
        self.seen.questions.values().map(|question| question.packets()).sum()
    }

    pub(super) fn noise(&self) -> BTreeMap<NoiseRule, NoiseCount> {
        let mut counts = BTreeMap::<_, NoiseCount>::new();
        for question in self.seen.questions.values().filter(|question| question.packets() > 0) {
            if let Some(count) = question.noise.map(|rule| counts.entry(rule).or_default()) {
                count.questions += 1;
                count.packets += question.packets();
            }
        }
        counts
    }
}

impl<'a> AuditedClient<'a> {
    /// None for a host that has nothing to do with NetBIOS.
    fn new(
        seen: &'a SeenTraffic,
        address: Ipv4Addr,
        host: &'a SeenHost,
    ) -> Option<AuditedClient<'a>> {
        let [first, last] = [0, u8::MAX].map(|byte| (address, NetbiosName::from_bytes([byte; 16])));
        let judged = seen.questions.range(first..=last).map(|(&(_, name), question)| {
            JudgedQuestion { name, verdict: NameVerdict::of(seen, name, question), seen: question }
        });
        let mut questions: Vec<_> =
            judged.filter(|it| it.seen.packets() > 0 || it.verdict.depends()).collect();
        questions.sort_by_key(|it| (it.verdict, Reverse(it.seen.times)));
        let mut client =
            AuditedClient { address, host, standing: Dependence::NoWins, questions, needed_by: 0 };
        client.standing = match client.questions.first().map(|worst| worst.verdict) {
            Some(verdict) if verdict.depends() => Dependence::Depends,
            Some(NameVerdict::Differs | NameVerdict::NoAnswerSeen) => Dependence::Unclear,
            _ if !host.wins_servers.is_empty() || !client.servers_by_dhcp().is_empty() => {
                Dependence::Configured
            }
            None if host.names.is_empty() && host.broadcasts == 0 => return None,
            _ => Dependence::NoWins,
        };
        Some(client)
    }

    pub fn needs(&self) -> impl Iterator<Item = &JudgedQuestion<'a>> {
        self.questions.iter().filter(|question| question.verdict.depends())
    }

    pub fn asks_for_dns(&self) -> bool {
        self.questions.iter().any(|question| question.seen.is_for_dns)
    }

    pub fn servers_by_dhcp(&self) -> &[Ipv4Addr] {
        self.host.lease.as_ref().map_or(&[], |lease| &lease.wins_servers)
    }

    /// `H`: what it says itself, or else was told.
    pub fn node_type(&self) -> Option<String> {
        self.host
            .node_type
            .or_else(|| self.host.lease.as_ref()?.node_type)
            .map(|it| format!("{it:?}"))
    }
}

impl<'a> JudgedQuestion<'a> {
    /// The ways of asking, each with its name.
    pub fn ways(&self) -> [(&'static str, &'a SeenAnswers); 5] {
        let SeenQuestion { wins, dns, broadcast, llmnr, mdns, .. } = self.seen;
        [("WINS", wins), ("DNS", dns), ("broadcast", broadcast), ("LLMNR", llmnr), ("mDNS", mdns)]
    }

    /// Of the first way that gave any.
    pub fn addresses(&self) -> &'a [Ipv4Addr] {
        self.ways()
            .into_iter()
            .find(|(_, way)| way.is_found())
            .map_or(&[], |(_, way)| &way.addresses)
    }
}

impl Dependence {
    pub const ALL: [Dependence; 4] =
        [Dependence::Depends, Dependence::Unclear, Dependence::Configured, Dependence::NoWins];

    /// For programs and for people.
    pub fn words(self) -> (&'static str, &'static str) {
        match self {
            Dependence::Depends => ("depends", "Depend on WINS"),
            Dependence::Unclear => ("unclear", "May depend on WINS"),
            Dependence::Configured => ("configured", "Have a WINS server, no need of it seen"),
            Dependence::NoWins => ("no-wins", "Not seen to use WINS"),
        }
    }
}

fn persons(seen: &SeenTraffic) -> BTreeMap<NetbiosName, usize> {
    let asked = seen.questions.keys().map(|(_, name)| *name);
    let mut persons: BTreeSet<_> =
        asked.filter(|name| name.suffix() == Suffix::MESSENGER).collect();
    for computer in
        seen.hosts.values().flat_map(|host| host.names.keys()).filter(|name| is_host_name(name))
    {
        persons.remove(&computer.with_suffix(Suffix::MESSENGER));
    }
    persons.into_iter().zip(1..).collect()
}
