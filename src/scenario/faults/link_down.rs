//! The `link_down` fault: a link drops all packets in both directions.

use super::*;
use crate::AffectedPart;

pub(super) const LINK_DOWN: Keyword<Fault> = keyword(
    key("link_down", Refs("link"), "Takes links down, so that they drop all packets."),
    "The WAN link between two sites fails because the provider has an outage or the cable is cut.",
    |builder, entry| {
        let (links, which) = builder.target_links(&entry.node);
        let parts = links.iter().map(|&it| AffectedPart::Carrier(Carrier::Link(it))).collect();
        let fault = Fault::new(format!("{which} is down"), move |hit, context| {
            links.iter().for_each(|&link| hit.take_down(Carrier::Link(link), context));
            Undo::NOTHING
        });
        Some(fault.with_facts(parts))
    },
);
