//! The `link_down` fault: a link drops all packets in both directions.

use crate::plan::facts::AffectedPart;
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, keyword};
use crate::runtime::occurrence::Undo;
use winstorm_language::grammar::{Kind, key};
use winstorm_sim::net::Carrier;

pub(super) const LINK_DOWN: Keyword<Fault> = keyword(
    key("link_down", Kind::Refs("link"), "Takes links down, so that they drop all packets."),
    "The WAN link between two sites fails because the provider has an outage or the cable is cut.",
    |builder, entry| {
        let (links, which) = builder.target_links(&entry.node);
        let parts = links.iter().map(|&link| AffectedPart::Carrier(Carrier::Link(link))).collect();
        let fault = Fault::new(format!("{which} is down"), move |hit, context| {
            for &link in &links {
                hit.take_down(Carrier::Link(link), context);
            }
            Undo::NOTHING
        });
        Some(fault.with_facts(parts))
    },
);
