//! The `router_down` fault: a router forwards nothing.

use super::*;
use winstorm_sim::net::RouterId;

pub(super) const ROUTER_DOWN: Keyword<Fault> = keyword(
    key("router_down", Refs("router"), "Routers forward nothing."),
    "A router has lost its power or its configuration: the subnets that it joins are on their own.",
    |build, entry| {
        let all: Vec<String> =
            build.plan.routers.iter().map(|router| router.name.clone()).collect();
        let routers = build.refs(&entry.node, "router", &all);
        let names: Vec<&str> =
            routers.iter().map(|&router| all[router as usize].as_str()).collect();
        let says = format!("router {} forwards nothing", names.join(", "));
        Some(Fault::new(says, move |hit, stage| {
            for &router in &routers {
                hit.take_down(Carrier::Router(RouterId(router)), stage);
            }
            Undo::NOTHING
        }))
    },
);
