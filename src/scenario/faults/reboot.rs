//! The `reboot` fault: a clean shutdown, and a boot when the fault ends.

use super::outage::outage;
use super::*;
use winstorm_sim::StopKind;

pub(super) const REBOOT: Keyword<Fault> = keyword(
    key("reboot", Hosts, "A clean restart."),
    "An update wants a restart: services end in order, names are given up, and a minute later the \
     machine starts again.",
    |builder, entry| outage(builder, entry, StopKind::ShutDown, "reboots"),
);
