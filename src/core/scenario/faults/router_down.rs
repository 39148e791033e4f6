//! The `router_down` fault: a router forwards nothing.

use crate::lower::NetworkPart;
use crate::plan::facts::AffectedPart;
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, keyword};
use crate::runtime::occurrence::Undo;
use winstorm_language::grammar::{Kind, key};
use winstorm_sim::net::{Carrier, RouterId};

pub(super) const ROUTER_DOWN: Keyword<Fault> = keyword(
    key("router_down", Kind::Refs("router"), "Stops routers from forwarding any packets."),
    "A router loses power or its configuration, which isolates the subnets that it connects.",
    |builder, entry| {
        let routers = builder.network_parts_in(&entry.node, NetworkPart::Router);
        let names = routers.iter().map(|&router| &*builder.plan.routers[router as usize].name);
        let names = Vec::from_iter(names);
        let description = format!("router {} is down", names.join(", "));
        let parts = routers
            .iter()
            .map(|&router| AffectedPart::Carrier(Carrier::Router(RouterId(router))))
            .collect();
        let fault = Fault::new(description, move |hit, context| {
            for &router in &routers {
                hit.take_down(Carrier::Router(RouterId(router)), context);
            }
            Undo::NOTHING
        });
        Some(fault.with_facts(parts))
    },
);
