//! The `router_down` fault: a router forwards nothing.

use crate::lower::NetworkPart;
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, keyword};
use crate::runtime::occurrence::Undo;
use winstorm_language::grammar::{Kind, key};
use winstorm_sim::net::{Carrier, RouterId};

pub(super) const ROUTER_DOWN: Keyword<Fault> = keyword(
    key("router_down", Kind::Refs("router"), "Stops routers from forwarding any packets."),
    "A router loses power or its configuration, which isolates the subnets that it connects.",
    |builder, entry| {
        let (routers, choice) = builder.choice_of_parts(&entry.node, NetworkPart::Router);
        let fault = Fault::new(choice.describe_down("router"), move |hit, context| {
            for router in hit.selected(&routers) {
                hit.take_down(Carrier::Router(RouterId(router)), context);
            }
            Undo::NOTHING
        });
        Some(fault.on_parts(choice))
    },
);
