//! The `reboot` fault: a clean shutdown, and a boot when the fault ends.

use super::outage::outage;
use super::*;
use winstorm_sim::Death;

pub(super) const REBOOT: Word<Fault> = word(
    key("reboot", Hosts, "A clean restart."),
    "An update wants a restart: services end in order, names are given up, and a minute later the machine starts \
     again.",
    |build, entry| outage(build, entry, Death::ShutDown, "reboots"),
);
