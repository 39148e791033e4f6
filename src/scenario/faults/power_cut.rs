//! The `power_cut` fault: the disk model decides the fate of writes in progress.

use super::outage::outage;
use super::*;
use winstorm_sim::StopKind;

pub(super) const POWER_CUT: Keyword<Fault> = keyword(
    key("power_cut", Hosts, "Power goes; unflushed writes are lost, kept or torn."),
    "The power fails, or somebody pulls the plug. What the disk had not finished writing is gone, \
     whole or torn.",
    |builder, entry| outage(builder, entry, StopKind::PowerCut, "loses power"),
);
