//! The `link_down` fault: a link carries nothing in either direction.

use super::*;

pub(super) const LINK_DOWN: Keyword<Fault> = keyword(
    key("link_down", Refs("link"), "Links carry nothing."),
    "The line between two sites is dead: the provider has a fault, or an excavator has found the \
     cable.",
    |builder, entry| {
        let (links, which) = builder.target_links(&entry.node);
        Some(Fault::new(format!("{which} carries nothing"), move |hit, context| {
            links.iter().for_each(|&link| hit.take_down(Carrier::Link(link), context));
            Undo::NOTHING
        }))
    },
);
