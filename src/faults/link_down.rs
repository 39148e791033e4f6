//! A dead link: it carries nothing, in neither direction.

use super::*;

pub(super) const LINK_DOWN: Word<Fault> = word(
    key("link_down", Refs("link"), "Links carry nothing."),
    "The line between two sites is dead: the provider has a fault, or an excavator has found the cable.",
    |build, entry| {
        let links = build.links_named(&entry.node);
        let says = format!("{} carries nothing", build.words().links(&links));
        let same = links.clone();
        let fault = Fault::new(says, move |hit, stage| {
            for link in &links {
                hit.breaks(Carrier::Link(link.id()), stage);
            }
            Undo::NOTHING
        });
        build.idle_if(move |build| build.idle_links(&same));
        Some(fault)
    },
);
