//! The `router_down` fault: a router forwards nothing.

use super::*;
use winstorm_sim::net::RouterId;

pub(super) const ROUTER_DOWN: Keyword<Fault> = keyword(
    key("router_down", Refs("router"), "Stops routers from forwarding any packets."),
    "A router loses power or its configuration, which isolates the subnets that it connects.",
    |builder, entry| {
        let all = Vec::from_iter(builder.plan.routers.iter().map(|router| router.name.clone()));
        let routers = builder.refs(&entry.node, "router", &all);
        let names = Vec::from_iter(routers.iter().map(|&router| all[router as usize].as_str()));
        let description = format!("router {} is down", names.join(", "));
        Some(Fault::new(description, move |hit, context| {
            for &router in &routers {
                hit.take_down(Carrier::Router(RouterId(router)), context);
            }
            Undo::NOTHING
        }))
    },
);
