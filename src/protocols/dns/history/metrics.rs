//! Takes the metrics of DNS servers from the history.

use super::recorder::DnsHistory;
use crate::keys::plan::DnsPlanExt;
use winstorm_base::SimTime;
use winstorm_scenario::View;
use winstorm_scenario::metrics::{Heading, Readings};

pub(crate) fn measure(_: SimTime, view: &View<'_>, out: &mut Readings) {
    let Some(history) = view.history::<DnsHistory>() else { return };
    if view.plan.dns_servers().next().is_some() {
        out.under(Heading::SERVERS).extend(history.counts.metrics(&[]));
    }
}
