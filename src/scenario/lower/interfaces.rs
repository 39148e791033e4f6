//! Lowers the additional adapters of hosts, such as those on a cluster interconnect.

use super::{AddressOwner, PlanBuilder};
use crate::diagnose::Basis;
use crate::document::{Item, Span, Table, text_node};
use crate::values;
use std::net::Ipv4Addr;
use winstorm_sim::{AdapterSpec, HostId};

/// The maximum number of additional network adapters per host. No computer of the simulated era had
/// slots for this many.
const INTERFACES_MAX: usize = 16;

impl PlanBuilder<'_> {
    /// Adds the extra network adapters that hosts list under `also_on`, or after the first
    /// subnet of `on`.
    ///
    /// If `given` is `true`, only adapters with an explicit address are added, and the hosts of a
    /// name template get consecutive addresses starting at that address. If `given` is `false`,
    /// only adapters without an address are added, and each gets the next free address. The
    /// hosts already have their adapters on the subnets in `kept`.
    pub(super) fn interfaces(
        &mut self,
        table: &Table,
        hosts: &[HostId],
        given: bool,
        kept: &[&str],
    ) {
        let wanted = extra_adapters(table);
        if wanted.len() > INTERFACES_MAX {
            let message = format!("a host cannot have {} adapters", wanted.len() + 1);
            let span = table.span_or("also_on", table.span("on"));
            self.out.refuse_literal(
                span,
                message,
                format!("the maximum is {}", INTERFACES_MAX + 1),
            );
            return;
        }
        for (name, span, address) in wanted {
            if address.is_some() == given && !kept.contains(&name) {
                self.interface(hosts, name, span, address);
            }
        }
    }

    fn interface(&mut self, hosts: &[HostId], name: &str, span: Span, address: Option<&Item>) {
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

/// Returns the additional adapters of a host entry: the name of the subnet, the location of that
/// name, and the address if one is given.
pub(super) fn extra_adapters(table: &Table) -> Vec<(&str, Span, Option<&Item>)> {
    let addressed = table.inner("also_on");
    let further = table.items("on").iter().skip(1);
    let further = further.filter(|it| it.text().is_none_or(|name| addressed.get(name).is_none()));
    let named =
        further.chain(table.items("also_on")).filter_map(|it| Some((it.text()?, it.span, None)));
    let addressed = addressed.entries.iter().map(|it| (&*it.key, it.key_span, Some(&it.node)));
    named.chain(addressed).collect()
}
