//! Parses the lease files of ISC DHCP: a client's (dhclient.leases(5)) and a server's
//! (dhcpd.leases(5)).
//!
//! Both files are logs, in which a later lease replaces an earlier one.

use super::options as code;
use crate::facts::{ClientFact, Export, MachineRef};
use crate::formats::text::fields;
use crate::formats::text::lines::{LineIssue, LineResult};
use crate::formats::text::statements::Statement;
use winstorm_base::SortedMap;

/// The first words of the statements that do not affect name resolution.
const OTHERS: &str = "renew rebind expire filename server-name medium bootp default-duid starts \
                      ends tstp tsfp atsfp cltt next rewind hardware uid set on reserved \
                      server-duid authoring-byte-order";

/// A `lease` block.
#[derive(Default)]
struct Lease {
    /// The client's interface, or the address in a server's file. A later lease with the same key
    /// replaces this one.
    key: String,
    client: ClientFact,
    mask: Option<String>,
    has_ended: bool,
}

pub(crate) fn begins_lease(statement: &Statement) -> bool {
    statement.end == Some('{') && statement.text.split_whitespace().next() == Some("lease")
}

pub(crate) fn read(statements: &[Statement], export: &mut Export) {
    export.format = "DHCP lease file";
    let mut leases = SortedMap::new();
    let mut open: Option<Lease> = None;
    let mut depth = 0_usize;
    for statement in statements {
        let words = fields::words(&statement.text);
        let words = Vec::from_iter(words.iter().map(String::as_str));
        let outcome = match &mut open {
            None if begins_lease(statement) => {
                let at = export.cite(statement.line);
                let client = ClientFact { at, by_dhcp: Some(true), ..ClientFact::default() };
                let lease = open.insert(Lease { client, ..Lease::default() });
                words.get(1).map_or(Ok(()), |address| {
                    lease.key = address.to_string();
                    lease.statement(&["fixed-address", address])
                })
            }
            _ if words.is_empty() => Ok(()),
            Some(lease) if depth == 1 => lease.statement(&words),
            _ if depth > 0 || fields::is_among(words[0], OTHERS) => Err(LineIssue::IRRELEVANT),
            _ if fields::is_among(words[0], "lease6 failover") => Err(LineIssue::IRRELEVANT),
            _ => Err("unknown lease file statement".into()),
        };
        export.ok_or_warn(statement.line, outcome);
        depth += usize::from(statement.end == Some('{'));
        depth = depth.saturating_sub(usize::from(statement.end == Some('}')));
        leases.extend(open.take_if(|_| depth == 0).map(|lease| (lease.key.clone(), lease)));
    }
    if let Some(lease) = open {
        export.warn_on_file(LineIssue::warning("a lease is not closed; the file may be truncated"));
        leases.entry(lease.key.clone()).or_insert(lease);
    }
    for Lease { mut client, mask, has_ended, .. } in leases.into_values() {
        let Some((address, subnet)) = client.addresses.first_mut() else { continue };
        *subnet = mask.and_then(|mask| fields::subnet(*address, &mask).ok());
        if !has_ended {
            export.clients.push(client);
        }
    }
}

impl Lease {
    fn statement(&mut self, words: &[&str]) -> LineResult {
        let client = &mut self.client;
        match words {
            ["interface", name] => self.key = name.to_string(),
            ["fixed-address", own] => client.addresses = vec![(fields::address(own)?, None)],
            ["binding", "state", state] => self.has_ended = *state != "active",
            ["client-hostname", name] | ["option", "host-name", name] => {
                client.name = MachineRef::of(name).and_then(MachineRef::name);
            }
            ["option", "subnet-mask", mask] => self.mask = Some(mask.to_string()),
            ["option", "domain-search", names @ ..] => {
                let names = names.iter().flat_map(|list| list.split_whitespace());
                client.search = names.map(fields::dns_name).collect::<LineResult<_>>()?;
            }
            ["option", name, values @ ..] => {
                client.options.set(
                    "",
                    code::by_name(name).ok_or_else(|| code::other_option(name))?,
                    values,
                )?;
            }
            [first, ..] if fields::is_among(first, OTHERS) => return Err(LineIssue::IRRELEVANT),
            _ => return Err("unknown lease file statement".into()),
        }
        Ok(())
    }
}
