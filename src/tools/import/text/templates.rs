//! Compresses lists of host names into templates such as `client-{01..20,23}` and `{anna,bert,carl}`.

use crate::network::ImportedNetwork;
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;

/// The maximum number of characters between the braces of a host name template such as
/// `client-{01..20,23}`. The limit lets a template fit into a cell of the result table.
const BRACED_MAX: usize = 48;
/// The maximum number of hosts with unrelated names that are listed individually. A larger number
/// is combined into a template such as `{anna,bert,carl}`.
const SINGLES_MAX: usize = 3;

pub(super) struct HostTemplate {
    pub text: String,
    /// The hosts, in the order in which the template expands.
    pub hosts: Vec<Ipv4Addr>,
}

/// One of several hosts whose identifiers differ only in a number. Members sort by that number.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Member<'a> {
    digit_count: usize,
    digits: &'a str,
    address: Ipv4Addr,
}

/// Returns templates that expand to exactly `hosts`.
pub(super) fn templates(
    network: &ImportedNetwork,
    hosts: impl IntoIterator<Item = Ipv4Addr>,
) -> Vec<HostTemplate> {
    let mut by_stem: SortedMap<_, Vec<_>> = SortedMap::new();
    for address in hosts {
        let id = &network.machines[&address].id;
        // Split the identifier around its last run of digits.
        let (head, tail) =
            id.split_at(id.rfind(|c: char| c.is_ascii_digit()).map_or(0, |at| at + 1));
        let (stem, digits) =
            head.split_at(head.trim_end_matches(|c: char| c.is_ascii_digit()).len());
        let members = by_stem.entry((stem, tail, digits.is_empty())).or_default();
        members.push(Member { digit_count: digits.len(), digits, address });
    }

    let mut all = Vec::new();
    let mut singles = Vec::new();
    for ((stem, tail, _), mut members) in by_stem {
        if let [Member { digits, address, .. }] = members[..] {
            singles
                .push(HostTemplate { text: format!("{stem}{digits}{tail}"), hosts: vec![address] });
            continue;
        }
        members.sort_unstable();
        let runs = members.chunk_by(|a, b| follows(a.digits, b.digits)).map(|run| HostTemplate {
            text: match run {
                [first, .., last] => format!("{}..{}", first.digits, last.digits),
                _ => run[0].digits.into(),
            },
            hosts: run.iter().map(|member| member.address).collect(),
        });
        all.extend(braced(stem, runs, tail));
    }
    if singles.len() > SINGLES_MAX {
        singles = braced("", singles.into_iter(), "");
    }
    all.extend(singles);
    all
}

fn follows(digits: &str, next: &str) -> bool {
    let number = digits.parse::<u32>().ok().and_then(|number| number.checked_add(1));
    number.is_some_and(|number| format!("{number:0width$}", width = digits.len()) == next)
}

fn braced(stem: &str, parts: impl Iterator<Item = HostTemplate>, tail: &str) -> Vec<HostTemplate> {
    let mut all: Vec<HostTemplate> = Vec::new();
    for part in parts {
        match all.last_mut().filter(|last| last.text.len() + part.text.len() < BRACED_MAX) {
            Some(last) => {
                last.text += &format!(",{}", part.text);
                last.hosts.extend(part.hosts);
            }
            None => all.push(part),
        }
    }
    for HostTemplate { text, hosts } in &mut all {
        let (open, close) = if hosts.len() == 1 { ("", "") } else { ("{", "}") };
        *text = format!("{stem}{open}{text}{close}{tail}");
    }
    all
}
