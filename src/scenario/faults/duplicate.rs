//! The `duplicate` fault: datagrams arrive twice.

use super::loss::WINDOW;
use super::packets::by_odds;
use super::*;
use crate::table_keyword;
use winstorm_sim::net::Impairment;

pub(super) const DUPLICATE: Keyword<Fault> = table_keyword(
    key("duplicate", Table(&WINDOW), "Datagrams arrive twice."),
    "Two switches are joined by two cables, or a radio bridge sends again what had arrived: \
     whoever is asked answers twice.",
    |builder, table| by_odds(builder, table, Impairment::Duplicate, "arrive twice"),
);
