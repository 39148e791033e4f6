//! The `wipe` fault: a power cut that leaves the disk empty.

use super::outage::outage;
use super::*;
use winstorm_sim::StopKind;

pub(super) const WIPE: Keyword<Fault> = keyword(
    key("wipe", Hosts, "A power cut that leaves an empty disk."),
    "A machine is replaced, or installed anew: the same name and address, and nothing on its disk.",
    |builder, entry| outage(builder, entry, StopKind::Wipe, "loses power and its disk"),
);
