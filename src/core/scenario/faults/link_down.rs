//! The `link_down` fault: a link drops all packets in both directions.

use crate::lower::NetworkPart;
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, keyword};
use crate::runtime::occurrence::Undo;
use winstorm_language::grammar::{Kind, key};
use winstorm_sim::net::{Carrier, LinkId};

pub(super) const LINK_DOWN: Keyword<Fault> = keyword(
    key("link_down", Kind::Refs("link"), "Takes links down, so that they drop all packets."),
    "The WAN link between two sites fails because the provider has an outage or the cable is cut.",
    |builder, entry| {
        let (links, choice) = builder.choice_of_parts(&entry.node, NetworkPart::Link);
        let fault = Fault::new(choice.describe_down("link"), move |hit, context| {
            for link in hit.selected(&links) {
                hit.take_down(Carrier::Link(LinkId(link)), context);
            }
            Undo::NOTHING
        });
        Some(fault.on_parts(choice))
    },
);
