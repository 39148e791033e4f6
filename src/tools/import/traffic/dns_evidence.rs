//! Derives evidence about short names from DNS, LLMNR and mDNS, once the whole capture has been
//! read.
//!
//! A full name such as `mail.example.org` answers a query for `MAIL` only if the client appends
//! that suffix. The DNS query may have occurred at any time, because clients cache answers.

use super::dns::{ANY_CLIENT, FullQuestion, FullQuestionKey, QueryProtocol};
use super::seen::{SeenAnswers, SeenQuestion};
use super::tables::{DNS_NAMES, QUESTIONS, SeenTables};
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, sort_by_key};
use winstorm_wire::{NetbiosName, Suffix};

/// The names that Windows automatically queries under each of its DNS suffixes.
const SEARCHED: [&[u8]; 2] = [b"WPAD", b"ISATAP"];

/// Adds the answers to `questions` to the matching queries for short names in `tables`.
pub(super) fn add(questions: &SortedMap<FullQuestionKey, FullQuestion>, tables: &mut SeenTables) {
    let mut of_dns = Vec::new();
    for (&(client, short, protocol), full) in questions {
        match protocol {
            QueryProtocol::Dns(_) => of_dns.push((client, short, full)),
            QueryProtocol::Llmnr => {
                each_short(tables, client, short, |question| question.llmnr = full.answers.clone())
            }
            QueryProtocol::Mdns => each_short(tables, client, short, |question| {
                let multicast = questions.get(&(ANY_CLIENT, short, protocol)).unwrap_or(full);
                question.mdns =
                    SeenAnswers { asked: full.answers.asked, ..multicast.answers.clone() };
            }),
        }
    }
    sort_by_key(&mut of_dns, |(client, _, full)| (*client, full.first));
    of_dns.retain(|&(client, short, full)| {
        let mut is_ours = !full.answers.is_found() || full.is_local(client);
        each_short(tables, client, short, |question| is_ours |= agrees(question, full));
        let is_searched = full.is_near_short || SEARCHED.contains(&short.base());
        if is_ours && is_searched && !full.suffix().is_empty() {
            tables.list(client, |host| &mut host.dns_suffixes, full.suffix().into());
        }
        is_ours || appends(tables, client, full) == Some(true)
    });
    for (client, short, full) in of_dns {
        if full.answers.is_found() {
            tables.full.row(DNS_NAMES, &mut tables.seen.dns_names, full.name.to_string(), || {
                full.answers.clone()
            });
        }
        add_answer(tables, client, short, full);
    }
}

/// Returns `Some(true)` if the DNS suffix of `full` is one that the client appends to short names,
/// and `Some(false)` if it is not. Returns `None` if the client's suffixes are unknown.
fn appends(tables: &SeenTables, client: Ipv4Addr, full: &FullQuestion) -> Option<bool> {
    let suffixes = &tables.seen.hosts.get(&client)?.dns_suffixes;
    let has_it = full.suffix().is_empty() || suffixes.iter().any(|suffix| suffix == full.suffix());
    (has_it || !suffixes.is_empty()).then_some(has_it)
}

fn agrees(short: &SeenQuestion, full: &FullQuestion) -> bool {
    full.answers.agrees_with(&short.wins) || full.answers.agrees_with(&short.broadcast)
}

fn add_answer(tables: &mut SeenTables, client: Ipv4Addr, short: NetbiosName, full: &FullQuestion) {
    let server = full.answers.from.and_then(|server| tables.seen.questions.get(&(server, short)));
    if appends(tables, client, full) == Some(false)
        && !server.is_some_and(|question| question.is_for_dns)
    {
        return;
    }
    let mut is_known = false;
    each_short(tables, client, short, |_| is_known = true);
    if !is_known
        && full.answers.is_found()
        && let Some(question) = tables.question(QUESTIONS, (client, short), full.first)
    {
        (question.times, question.last) = (full.times.max(1), full.last);
    }
    each_short(tables, client, short, |question| {
        let dns = &mut question.dns;
        dns.asked = dns.asked.saturating_add(full.answers.asked);
        dns.is_incomplete |= full.answers.is_incomplete;
        dns.denied = (dns.denied || full.answers.denied) && !dns.is_incomplete;
        // The first suffix under which the name exists wins.
        if !dns.is_found() {
            (dns.from, dns.addresses) = (full.answers.from, full.answers.addresses.clone());
        }
    });
}

/// Calls `change` on the recorded queries that `client` made for the name `short`, in both its
/// `<00>` and `<20>` forms.
fn each_short(
    tables: &mut SeenTables,
    client: Ipv4Addr,
    short: NetbiosName,
    mut change: impl FnMut(&mut SeenQuestion),
) {
    for name in [short, short.with_suffix(Suffix::SERVER)] {
        if let Some(question) = tables.seen.questions.get_mut(&(client, name)) {
            change(question);
        }
    }
}
