//! The `loss` fault: datagrams are lost, in addition to the network's normal loss.

use super::packets::by_odds;
use super::*;
use crate::table_keyword;
use winstorm_sim::net::Impairment;

pub(super) const LOSS: Keyword<Fault> = table_keyword(
    key("loss", Table(&WINDOW), "Datagrams are lost."),
    "A bad cable, a line that is full or a weak radio link: some packets never arrive, and \
     whoever waits for them has to ask again.",
    |builder, table| by_odds(builder, table, Impairment::Loss, "are lost"),
);

pub(super) static WINDOW: Spec = spec(
    "a loss window",
    &[
        required_key("on", Hosts, "Links, subnets or hosts."),
        required_key("odds", Odds, "How often."),
    ],
);
