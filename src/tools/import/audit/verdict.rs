//! Classifies what would happen to a query without WINS.

use crate::traffic::{NoiseRule, SeenAnswers, SeenQuestion, SeenTraffic, is_host_name};
use std::net::Ipv4Addr;
use winstorm_wire::{NetbiosName, Suffix};

/// A classification of what would happen without WINS to one client's queries for one name. The
/// variants are ordered from most to least urgent.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum NameVerdict {
    /// DNS answered, but the DNS server got the answer from WINS.
    ThroughDns,
    /// Only WINS answered, for a name that DNS could hold.
    OnlyWins,
    /// A broadcast was answered by a proxy, which got the answer from WINS.
    ThroughProxy,
    /// Only WINS answered, for a suffix that DNS cannot express.
    NetbiosOnly,
    /// WINS and DNS returned different addresses.
    Differs,
    /// WINS was queried, but the capture has no response.
    NoAnswerSeen,
    /// WINS answered, and the response from DNS is truncated.
    DnsTruncated,
    /// A broadcast, LLMNR or mDNS found the name, which works only within a subnet.
    SubnetOnly,
    /// WINS does not know the name, and nothing else answered.
    Dead,
    /// DNS answered without the help of WINS.
    InDns,
    /// The name was queried only by broadcast, and the capture has no response.
    BroadcastOnly,
    Noise(NoiseRule),
}

impl NameVerdict {
    /// Classifies one client's queries for `name`.
    ///
    /// DNS is considered first, because it replaces WINS on every subnet, and the methods that work
    /// within a subnet next. In both cases, an answer that was relayed from WINS is ruled out first.
    pub(crate) fn of(
        seen: &SeenTraffic,
        name: NetbiosName,
        question: &SeenQuestion,
    ) -> NameVerdict {
        let SeenQuestion { wins, broadcast, dns, llmnr, mdns, .. } = question;
        let replaces_wins =
            |way: &&SeenAnswers| way.is_found() && (!wins.is_found() || way.agrees_with(wins));
        let dns_differs = wins.is_found() && !dns.agrees_with(wins);
        match question.noise {
            Some(rule) => NameVerdict::Noise(rule),
            _ if question.is_for_dns && wins.is_found() => NameVerdict::OnlyWins,
            _ if is_through_dns(seen, name, dns) => NameVerdict::ThroughDns,
            _ if dns.is_incomplete && dns_differs => NameVerdict::DnsTruncated,
            _ if dns.is_found() && dns_differs => NameVerdict::Differs,
            _ if dns.is_found() => NameVerdict::InDns,
            _ if is_through_proxy(seen, name, broadcast) => NameVerdict::ThroughProxy,
            _ if [broadcast, llmnr, mdns].iter().any(replaces_wins) => NameVerdict::SubnetOnly,
            _ if wins.is_found() && is_host_name(&name) => NameVerdict::OnlyWins,
            _ if wins.is_found() => NameVerdict::NetbiosOnly,
            _ if wins.denied => NameVerdict::Dead,
            _ if wins.asked > 0 => NameVerdict::NoAnswerSeen,
            _ => NameVerdict::BroadcastOnly,
        }
    }

    /// Returns `true` if the lookup works today but would fail without WINS.
    pub(crate) fn depends(self) -> bool {
        self <= NameVerdict::NetbiosOnly
    }

    /// Returns two labels for this verdict: an identifier for JSON and CSV, and a description for
    /// the text report.
    pub(crate) fn labels(self) -> (&'static str, &'static str) {
        match self {
            NameVerdict::ThroughDns => ("wins-through-dns", "DNS resolved it through WINS"),
            NameVerdict::OnlyWins => ("only-wins", "only WINS resolved it"),
            NameVerdict::ThroughProxy => ("wins-through-proxy", "a proxy resolved it through WINS"),
            NameVerdict::NetbiosOnly => ("netbios-only", "only WINS can resolve this suffix"),
            NameVerdict::Differs => ("differs", "WINS and DNS differ"),
            NameVerdict::NoAnswerSeen => {
                ("no-answer-seen", "WINS was queried, but no response was seen")
            }
            NameVerdict::DnsTruncated => {
                ("dns-truncated", "WINS resolved it, and the DNS response is truncated")
            }
            NameVerdict::SubnetOnly => {
                ("subnet-only", "resolved without WINS, but only on this subnet")
            }
            NameVerdict::Dead => ("dead", "not in WINS, and no other response was seen"),
            NameVerdict::InDns => ("in-dns", "found in DNS"),
            NameVerdict::BroadcastOnly => {
                ("broadcast-only", "queried only by broadcast, and no response was seen")
            }
            NameVerdict::Noise(_) => ("noise", "noise"),
        }
    }
}

/// Returns the query for `name` that `host` sent to WINS, if WINS's reply agrees with `answer`.
/// Such a query suggests that `host` passed on an answer from WINS.
fn forwarded_query<'a>(
    seen: &'a SeenTraffic,
    host: Ipv4Addr,
    name: NetbiosName,
    answer: &SeenAnswers,
) -> Option<&'a SeenQuestion> {
    seen.questions
        .get(&(host, name))
        .map(Box::as_ref)
        .filter(|query| query.wins.agrees_with(answer))
}

/// Returns `true` if a DNS answer came from WINS, through either the answering DNS server or one of
/// its forwarders.
///
/// Only WINS queries for the suffix `<00>` are considered, because a DNS server always uses that
/// suffix (Q173161).
pub(crate) fn is_through_dns(seen: &SeenTraffic, name: NetbiosName, dns: &SeenAnswers) -> bool {
    let server = dns.from.and_then(|server| seen.hosts.get(&server));
    let mut servers = dns.from.iter().chain(server.into_iter().flat_map(|host| &host.dns_servers));
    let name = name.with_suffix(Suffix::WORKSTATION);
    servers.any(|at| forwarded_query(seen, *at, name, dns).is_some_and(|query| query.is_for_dns))
}

fn is_through_proxy(seen: &SeenTraffic, name: NetbiosName, broadcast: &SeenAnswers) -> bool {
    broadcast.from.is_some_and(|by| {
        !broadcast.addresses.contains(&by) && forwarded_query(seen, by, name, broadcast).is_some()
    })
}
