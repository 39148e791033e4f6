//! Lowers the additional adapters of hosts, such as those on a cluster interconnect.

use super::{AddressOwner, PlanBuilder};
use std::net::Ipv4Addr;
use winstorm_language::diagnose::Basis;
use winstorm_language::document::{Item, Span, Table, text_node};
use winstorm_language::tables::HostKeys;
use winstorm_language::{Keys, values};
use winstorm_sim::{AdapterSpec, HostId};

/// The maximum number of additional network adapters per host. No computer of the simulated era had
/// slots for this many.
const INTERFACES_MAX: usize = 16;

/// An additional adapter, as a host entry describes it.
pub(super) struct ExtraAdapter<'a> {
    /// The name of the subnet.
    pub subnet: &'a str,
    /// The location of that name.
    span: Span,
    address: Option<&'a Item>,
}

/// How an adapter gets its address.
#[derive(Copy, Clone, PartialEq)]
pub(super) enum Addressing {
    /// The scenario gives the address. The hosts of a template get consecutive addresses.
    Written,
    /// The adapter gets the next free address of its subnet.
    Automatic,
}

impl PlanBuilder<'_> {
    /// Adds the extra network adapters that hosts list under `also_on`, or after the first
    /// subnet of `on`.
    ///
    /// Only the adapters with the given `addressing` are added. The hosts already have their
    /// adapters on the subnets in `kept`.
    pub(super) fn interfaces(
        &mut self,
        table: &Table,
        hosts: &[HostId],
        addressing: Addressing,
        kept: &[&str],
    ) {
        let keys = HostKeys::read(table);
        let wanted = extra_adapters(&keys);
        if wanted.len() > INTERFACES_MAX {
            let message = format!("a host cannot have {} adapters", wanted.len() + 1);
            let span = keys.also_on.map_or(keys.on.span(), |also_on| also_on.span);
            self.out.refuse_literal(
                span,
                message,
                format!("the maximum is {}", INTERFACES_MAX + 1),
            );
            return;
        }
        let wants_written = addressing == Addressing::Written;
        for adapter in wanted {
            if adapter.address.is_some() == wants_written && !kept.contains(&adapter.subnet) {
                self.interface(hosts, adapter);
            }
        }
    }

    fn interface(&mut self, hosts: &[HostId], adapter: ExtraAdapter<'_>) {
        let ExtraAdapter { subnet: name, span, address } = adapter;
        let Some(subnet) = self.subnet(&text_node(name, span)) else { return };
        let start = address.and_then(|node| node.parse(values::address));
        for (n, host) in hosts.iter().map(|host| host.index()).enumerate() {
            let plan = &self.plan.hosts[host];
            if plan.address_on(subnet).is_some() {
                let message =
                    format!("host `{}` is already attached to subnet `{name}`", plan.name);
                self.report_error(span, message);
                return;
            }
            let owner = AddressOwner::Host(HostId(host as u32));
            let found = match (address, start) {
                (Some(node), Some(start)) => {
                    let address = Ipv4Addr::from_bits(start.to_bits().saturating_add(n as u32));
                    self.take_address_based_on(subnet, address, owner, node.span, Basis::Around)
                        .then_some(address)
                }
                (Some(_), None) => None, // The invalid address has been reported.
                (None, _) => self.require_free_address(subnet, owner, span),
            };
            let Some(address) = found else { return };
            self.plan.hosts[host].interfaces.push(AdapterSpec { subnet, address, bound: true });
        }
    }
}

/// Returns the additional adapters of a host entry. Those with an address come last.
pub(super) fn extra_adapters<'a>(keys: &HostKeys<'a>) -> Vec<ExtraAdapter<'a>> {
    let named = keys.also_on.map(Item::items).unwrap_or_default();
    let addressed = keys.also_on.map(Item::keys).unwrap_or_default();
    let mut adapters = Vec::new();
    for item in keys.on.value.iter().skip(1).chain(named) {
        // `also_on` may give the address for a subnet that `on` names. That is one adapter.
        if let Some(subnet) = item.text()
            && addressed.get(subnet).is_none()
        {
            adapters.push(ExtraAdapter { subnet, span: item.span, address: None });
        }
    }
    for entry in &addressed.entries {
        let address = Some(&entry.node);
        adapters.push(ExtraAdapter { subnet: &entry.key, span: entry.key_span, address });
    }
    adapters
}
