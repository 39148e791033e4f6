//! The places in the configuration of a DHCP or VPN server at which options are set.

use super::{Citation, DhcpServerFact, OptionFacts};
use std::net::Ipv4Addr;
use winstorm_base::Prefix;
use winstorm_dhcp::keys::origins::{OptionSyntax, OriginLevel, VpnKind};

/// A place in a server's configuration.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Origin {
    /// The kind of place.
    pub level: OriginLevel,
    /// The kind of VPN, if the level is [`OriginLevel::Vpn`].
    pub vpn: Option<VpnKind>,
    /// The name by which the server addresses the place. Tags of dnsmasq are joined by commas.
    pub name: Option<String>,
    /// The FortiOS virtual domain that contains the place.
    pub vdom: Option<String>,
    /// The subnet to which the place belongs, if that is needed to find the place.
    pub network: Option<Prefix>,
    /// The address of a reservation, or the first address of a pool.
    pub address: Option<Ipv4Addr>,
}

/// A statement, or a router's block of statements, that sets options which a checklist may change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StatementFact {
    /// The line at which the statement or its block begins.
    pub at: Citation,
    /// The place that contains the statement.
    pub origin: Origin,
    /// How the statement is written.
    pub syntax: OptionSyntax,
    /// The values of options 6, 15, 44 and 46 that the statement sets. Nothing is inherited.
    pub options: OptionFacts,
}

impl Origin {
    /// Creates a place of which only the level is known.
    pub(crate) fn new(level: OriginLevel) -> Origin {
        Origin { level, vpn: None, name: None, vdom: None, network: None, address: None }
    }

    /// Creates a place that is addressed by `name`. An empty name means none.
    pub(crate) fn named(level: OriginLevel, name: &str) -> Origin {
        Origin { name: (!name.is_empty()).then(|| name.into()), ..Origin::new(level) }
    }

    /// Creates a scope that is addressed by its subnet.
    pub(crate) fn scope(network: Prefix) -> Origin {
        Origin { network: Some(network), ..Origin::new(OriginLevel::Scope) }
    }

    /// Creates a reservation. An empty name means none.
    pub(crate) fn reservation(name: &str, address: Option<Ipv4Addr>) -> Origin {
        Origin { address, ..Origin::named(OriginLevel::Reservation, name) }
    }

    /// Creates the settings of a VPN. An empty name means none.
    pub(crate) fn vpn(kind: VpnKind, name: &str) -> Origin {
        Origin { vpn: Some(kind), ..Origin::named(OriginLevel::Vpn, name) }
    }

    /// Returns a place within this one, such as a policy of a scope.
    pub(crate) fn nested(&self, level: OriginLevel, name: &str) -> Origin {
        Origin { network: self.network, address: self.address, ..Origin::named(level, name) }
    }
}

impl DhcpServerFact {
    /// Records a statement, if `options` has an option that a checklist may change.
    pub(crate) fn record(&mut self, at: Citation, origin: &Origin, options: &OptionFacts) {
        self.record_as(OptionSyntax::Keyword, at, origin, options);
    }

    /// Like [`DhcpServerFact::record`], for a statement in any syntax.
    pub(crate) fn record_as(
        &mut self,
        syntax: OptionSyntax,
        at: Citation,
        origin: &Origin,
        options: &OptionFacts,
    ) {
        if origin.level >= OriginLevel::Pool {
            self.other_leases.extend(options.lease);
        }
        let OptionFacts { wins, node_type, dns, domain, .. } = options.clone();
        let options = OptionFacts { wins, node_type, dns, domain, ..OptionFacts::default() };
        if options != OptionFacts::default() {
            self.statements.push(StatementFact { at, origin: origin.clone(), syntax, options });
        }
    }
}
