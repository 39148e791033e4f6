//! Reads `dhcp_server.origins`: the places at which a DHCP or VPN server sets its options.

use crate::facts::{OptionFacts, OptionSyntax, Origin};
use std::net::Ipv4Addr;
use winstorm_scenario::document::{Item, Table};
use winstorm_scenario::values::cidr;

/// An entry of `dhcp_server.origins`.
pub(super) struct Statement {
    pub origin: Origin,
    pub syntax: OptionSyntax,
    /// The file and line, such as `dhcpd.conf:12`.
    pub source: Option<String>,
    /// The options that are set at this very place.
    pub options: OptionFacts,
    /// The subnets whose scopes the place defines.
    pub defines: Vec<String>,
    /// The reserved hosts whose own keys in the scenario stand for `options`.
    pub hosts: Vec<String>,
}

impl Statement {
    /// Reads an entry of a valid scenario.
    pub(super) fn read(entry: &Table) -> Statement {
        let text = |key| entry.text(key).map(String::from);
        let texts = |key| entry.items(key).iter().filter_map(Item::text);
        let addresses = |key| -> Option<Vec<Ipv4Addr>> {
            entry.get(key)?;
            texts(key).map(|address| address.parse().ok()).collect()
        };
        Statement {
            origin: Origin {
                level: entry.value("level").expect("the key is required"),
                vpn: entry.value("vpn"),
                name: text("name"),
                vdom: text("vdom"),
                network: entry.parse("network", cidr),
                address: entry.text("address").and_then(|address| address.parse().ok()),
            },
            syntax: entry.value("syntax").unwrap_or_default(),
            source: text("source"),
            options: OptionFacts {
                wins: addresses("wins"),
                node_type: entry.value("node_type"),
                dns: addresses("dns"),
                domain: text("domain"),
                ..OptionFacts::default()
            },
            defines: texts("defines").map(String::from).collect(),
            hosts: texts("hosts").map(String::from).collect(),
        }
    }

    /// Returns the WINS servers that the statement names.
    pub(super) fn wins(&self) -> &[Ipv4Addr] {
        self.options.wins.as_deref().unwrap_or_default()
    }
}
