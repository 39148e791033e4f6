//! Reads `dhcp_server.origins`: the places at which a DHCP or VPN server sets its options.

use crate::facts::{OptionFacts, OptionSyntax, Origin};
use std::net::Ipv4Addr;
use winstorm_dhcp::keys::origins::OriginKeys;
use winstorm_language::document::Item;
use winstorm_wire::name_service::NodeType;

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
    /// Converts an entry of a valid scenario.
    pub(super) fn new(keys: OriginKeys<'_>) -> Statement {
        let names =
            |items: &[Item]| items.iter().filter_map(Item::text).map(String::from).collect();
        Statement {
            origin: Origin {
                level: keys.level.value.expect("the key is required"),
                vpn: keys.vpn.value,
                name: keys.name,
                vdom: keys.vdom,
                network: keys.network,
                address: keys.address,
            },
            syntax: keys.syntax,
            source: keys.source,
            options: OptionFacts {
                wins: keys.wins,
                node_type: keys.node_type,
                dns: keys.dns,
                domain: keys.domain,
                ..OptionFacts::default()
            },
            defines: names(keys.defines),
            hosts: names(keys.hosts),
        }
    }

    /// Returns `true` if the statement sets the node type P.
    pub(super) fn is_p_node(&self) -> bool {
        self.options.node_type == Some(NodeType::P)
    }

    /// Returns the WINS servers that the statement names.
    pub(super) fn wins(&self) -> &[Ipv4Addr] {
        self.options.wins.as_deref().unwrap_or_default()
    }
}
