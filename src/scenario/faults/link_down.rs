//! The `link_down` fault: a link carries nothing in either direction.

use super::*;

pub(super) const LINK_DOWN: Word<Fault> = word(
    key("link_down", Refs("link"), "Links carry nothing."),
    "The line between two sites is dead: the provider has a fault, or an excavator has found the cable.",
    |build, entry| {
        let (links, which) = build.hit_links(&entry.node);
        Some(Fault::new(format!("{which} carries nothing"), move |hit, stage| {
            links.iter().for_each(|&link| hit.breaks(Carrier::Link(link), stage));
            Undo::NOTHING
        }))
    },
);
