//! The `delay` fault: datagrams take longer to arrive.

use super::packets::impaired;
use super::*;
use crate::table_keyword;
use winstorm_sim::net::Impairment;

pub(super) const DELAY: Keyword<Fault> = table_keyword(
    key("delay", Table(&WINDOW), "Datagrams take longer."),
    "The direct line is down and traffic goes the long way round, or a backup fills the line: \
     everything arrives, but late.",
    |builder, table| {
        let by = table.parse("by", values::range);
        let fate = |by| format!("take {} longer", amounts::drawn(by));
        let how = by.map(|by| (Impairment::Delay(by.low, by.high), "datagrams".into(), fate(by)));
        impaired(builder, table, how)
    },
);

static WINDOW: Spec = spec(
    "a delay window",
    &[
        required_key("on", Hosts, "Links, subnets or hosts."),
        required_key("by", Range, "By how much."),
    ],
);
