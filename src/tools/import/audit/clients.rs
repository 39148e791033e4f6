//! The audited clients with their evaluated queries, in order of urgency.

use super::verdict::NameVerdict;
use crate::traffic::{NoiseRule, SeenAnswers, SeenHost, SeenQuestion, SeenTraffic, is_host_name};
use std::cmp::Reverse;
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet, sorted_by_key};
use winstorm_wire::{CodePage, NetbiosName, Suffix};

/// The evaluation of the observed traffic, which can be written as text, JSON or CSV.
#[derive(Debug)]
pub struct WinsAudit<'a> {
    pub(super) code_page: CodePage,
    pub(super) seen: &'a SeenTraffic,
    pub(super) clients: Vec<AuditedClient<'a>>,
    /// The NetBIOS names that belong to people and must be redacted. Each maps to the number that
    /// is printed in its place.
    pub(super) persons: SortedMap<NetbiosName, usize>,
}

#[derive(Debug)]
pub(super) struct AuditedClient<'a> {
    pub address: Ipv4Addr,
    pub host: &'a SeenHost,
    pub dependence: Dependence,
    pub questions: Vec<EvaluatedQuestion<'a>>,
    /// The number of other clients that find this host only through WINS.
    pub needed_by: usize,
}

#[derive(Debug)]
pub(super) struct EvaluatedQuestion<'a> {
    pub name: NetbiosName,
    pub verdict: NameVerdict,
    pub seen: &'a SeenQuestion,
}

/// A client's degree of dependence on WINS, most urgent first.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Dependence {
    Depends,
    Unclear,
    Configured,
    NoWins,
}

/// The queries and packets that one noise rule filtered out.
#[derive(Default, Debug)]
pub(super) struct NoiseCount {
    pub questions: u64,
    pub packets: u64,
}

impl<'a> WinsAudit<'a> {
    /// Evaluates the observed traffic.
    ///
    /// A name with suffix `<03>` that is not a computer's belongs to a person, and is redacted
    /// unless `shows_persons` is set.
    pub fn new(seen: &'a SeenTraffic, shows_persons: bool, code_page: CodePage) -> WinsAudit<'a> {
        let hosts = seen.hosts.iter();
        let mut clients =
            Vec::from_iter(hosts.filter_map(|(at, host)| AuditedClient::new(seen, *at, host)));
        for asker in 0..clients.len() {
            let needed: SortedSet<Ipv4Addr> =
                clients[asker].needs().flat_map(|need| need.addresses()).copied().collect();
            for address in needed {
                match clients.binary_search_by_key(&address, |client| client.address) {
                    Ok(holder) if holder != asker => clients[holder].needed_by += 1,
                    _ => {}
                }
            }
        }
        let clients = sorted_by_key(clients, |client| {
            let times: u64 = client.needs().map(|need| u64::from(need.seen.times)).sum();
            (
                client.dependence,
                Reverse((client.asks_for_dns(), client.needs().count(), times, client.needed_by)),
            )
        });
        let persons = if shows_persons { SortedMap::new() } else { persons(seen) };
        WinsAudit { code_page, seen, clients, persons }
    }

    /// Returns `true` if the captures hold any port 137 traffic to evaluate.
    pub fn has_evidence(&self) -> bool {
        self.seen.files.iter().any(|file| file.name_packets > 0)
    }

    /// Formats a queried name for output, replacing a person's name with a number. Every queried
    /// name must be printed through this method.
    pub(super) fn display_name(&self, name: NetbiosName) -> String {
        let person = self.persons.get(&name).map(|number| format!("(user {number})<03>"));
        person.unwrap_or_else(|| name.to_string_in(self.code_page))
    }

    /// Formats an address with its computer name, such as `10.0.0.5 FILES`.
    pub(super) fn display_host(&self, address: Ipv4Addr) -> String {
        let name = self.seen.hosts.get(&address).and_then(|host| host.computer());
        name.map_or(address.to_string(), |name| {
            format!("{address} {}", name.text_in(self.code_page))
        })
    }

    pub(super) fn clients_with(
        &self,
        kind: Dependence,
    ) -> impl Iterator<Item = &AuditedClient<'a>> {
        self.clients.iter().filter(move |client| client.dependence == kind)
    }

    /// Returns the number of clients that sent requests to `server`.
    pub(super) fn clients_of(&self, server: Ipv4Addr) -> u64 {
        self.clients.iter().filter(|client| client.host.wins_servers.contains(&server)).count()
            as u64
    }

    pub(super) fn query_packets(&self) -> u64 {
        self.seen.questions.values().map(|question| question.packets()).sum()
    }

    pub(super) fn noise(&self) -> SortedMap<NoiseRule, NoiseCount> {
        let mut counts = SortedMap::<_, NoiseCount>::new();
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
    /// Evaluates a host. Returns `None` if it shows no NetBIOS activity or configuration.
    fn new(seen: &'a SeenTraffic, address: Ipv4Addr, host: &'a SeenHost) -> Option<Self> {
        let evaluated = seen.questions_of(address).map(|(name, question)| EvaluatedQuestion {
            name,
            verdict: NameVerdict::of(seen, name, question),
            seen: question,
        });
        let relevant =
            evaluated.filter(|question| question.seen.packets() > 0 || question.verdict.depends());
        let questions =
            sorted_by_key(relevant, |question| (question.verdict, Reverse(question.seen.times)));
        let dependence = Dependence::NoWins;
        let mut client = AuditedClient { address, host, dependence, questions, needed_by: 0 };
        client.dependence = match client.questions.first().map(|worst| worst.verdict) {
            Some(verdict) if verdict.depends() => Dependence::Depends,
            Some(NameVerdict::Differs | NameVerdict::NoAnswerSeen | NameVerdict::DnsTruncated) => {
                Dependence::Unclear
            }
            _ if !host.wins_servers.is_empty() || !client.servers_by_dhcp().is_empty() => {
                Dependence::Configured
            }
            None if host.names.is_empty() && host.broadcasts == 0 => return None,
            _ => Dependence::NoWins,
        };
        Some(client)
    }

    pub(super) fn needs(&self) -> impl Iterator<Item = &EvaluatedQuestion<'a>> {
        self.questions.iter().filter(|question| question.verdict.depends())
    }

    pub(crate) fn asks_for_dns(&self) -> bool {
        self.questions.iter().any(|question| question.seen.is_for_dns)
    }

    pub(crate) fn servers_by_dhcp(&self) -> &[Ipv4Addr] {
        self.host.lease.as_ref().map_or(&[], |lease| &lease.wins_servers)
    }

    /// Returns the host's NetBIOS node type as a letter such as `H`. The type that the host reports
    /// takes precedence over the type that DHCP assigned.
    pub(super) fn node_type(&self) -> Option<String> {
        let node_type = self.host.node_type.or_else(|| self.host.lease.as_ref()?.node_type);
        node_type.map(|node_type| format!("{node_type:?}"))
    }
}

impl<'a> EvaluatedQuestion<'a> {
    /// Returns the results of each resolution method, with its name.
    pub(crate) fn methods(&self) -> [(&'static str, &'a SeenAnswers); 5] {
        let SeenQuestion { wins, dns, broadcast, llmnr, mdns, .. } = self.seen;
        [("WINS", wins), ("DNS", dns), ("broadcast", broadcast), ("LLMNR", llmnr), ("mDNS", mdns)]
    }

    /// Returns the addresses from the first resolution method that found any.
    pub(super) fn addresses(&self) -> &'a [Ipv4Addr] {
        let found = self.methods().into_iter().find(|(_, answers)| answers.is_found());
        found.map_or(&[], |(_, answers)| &answers.addresses)
    }
}

impl Dependence {
    pub(super) const ALL: [Dependence; 4] =
        [Dependence::Depends, Dependence::Unclear, Dependence::Configured, Dependence::NoWins];

    /// Returns two labels for this degree of dependence: an identifier for JSON and CSV, and a
    /// heading for the text report.
    pub(super) fn labels(self) -> (&'static str, &'static str) {
        match self {
            Dependence::Depends => ("depends", "Depend on WINS"),
            Dependence::Unclear => ("unclear", "May depend on WINS"),
            Dependence::Configured => ("configured", "Configured for WINS, but no dependence seen"),
            Dependence::NoWins => ("no-wins", "No WINS use seen"),
        }
    }
}

fn persons(seen: &SeenTraffic) -> SortedMap<NetbiosName, usize> {
    let asked = seen.questions.keys().map(|(_, name)| *name);
    let mut persons: SortedSet<_> =
        asked.filter(|name| name.suffix() == Suffix::MESSENGER).collect();
    let held = seen.hosts.values().flat_map(|host| host.names.keys());
    for computer in held.filter(|name| is_host_name(name)) {
        persons.remove(&computer.with_suffix(Suffix::MESSENGER));
    }
    persons.into_iter().zip(1..).collect()
}
