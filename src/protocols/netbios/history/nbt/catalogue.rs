//! The definitions of the metrics of NetBT clients, other than those of lookups.

use crate::keys::nbt::plan::NbtPlanExt;
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::{FaultPlan, Plan};

metrics! {
    TIME_UNTIL_FOUND = each "client.time_until_found", "Time until a host can be found",
        "s", Less, has_nbt, Headline,
        "The time from the start of a host's services until one of its WINS servers would answer a \
         query for its name with its address. The wait is cut short if the host goes \
         down or the run ends first. A host that is configured without WINS has no \
         value; for a DHCP client that is given no server, the time until it answers broadcasts. \
         This is the main figure of a registration storm.";
    REGISTER_TIME = each "client.register_time", "Time until names are acknowledged",
        "s", Less, has_nbt,
        "The time from the start of a host's services until it believed that all of its names were \
         registered, with a WINS server if it has one. A server in burst mode acknowledges names \
         before it stores them; see `client.time_until_found`. The wait is cut short if the \
         host goes down or the run ends first.";
    NAMES_REGISTERED = "client.names_registered", "Name registrations", "1", Neither, has_nbt,
        "The number of times that a host registered a name.";
    NAMES_IN_CONFLICT = "client.names_in_conflict", "Names in conflict", "1", Less, has_nbt, Cost,
        "The number of names that hosts lost or could not register because another host owned \
         them. A name counts again each time that a host tries in vain, as nmbd does with `<1B>`.";
    SERVER_SWITCHES = "client.server_switches", "Switches to another WINS server",
        "1", Neither, has_nbt,
        "The number of times that a host switched to another of its WINS servers.";
}

fn has_nbt(plan: &Plan, _: &[&FaultPlan]) -> Option<&'static str> {
    (!plan.has_nbt()).then_some("no host has NetBIOS over TCP/IP")
}
