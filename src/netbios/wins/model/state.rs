//! The state tables for a WINS server's database, and the server's lane on the timeline.

use super::news::WinsNews;
use super::plan::WinsPlanExt;
use crate::nameserver::model::asked::NetbiosHostExt;
use winstorm_base::word_of;
use winstorm_scenario::Glance;
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateHead, StateTables};
use winstorm_sim::What;

const SERVERS: StateHead = ("WINS servers", &["service", "records"]);
const RECORDS: StateHead =
    ("WINS records", &["name", "kind", "state", "owner", "version", "expires", "addresses"]);

pub(super) fn state(glance: &Glance<'_>, out: &mut StateTables) {
    if glance.plan.wins_servers().any(|server| server == glance.me) {
        let records = glance.host().wins().map(|wins| wins.core().names.len().to_string());
        out.row(
            SERVERS,
            &[&if records.is_some() { "runs" } else { "stopped" }, &records.unwrap_or_default()],
        );
    }
    for record in glance.host().wins().iter().flat_map(|wins| wins.core().names.iter()) {
        let scope = String::from_utf8_lossy(record.scope.as_bytes());
        let name = format!("{}{}{scope}", record.name, if scope.is_empty() { "" } else { "." });
        let kind =
            format!("{}{}", if record.is_static() { "static " } else { "" }, word_of(record.kind));
        let addresses =
            Vec::from_iter(record.addresses().map(|address| address.to_string())).join(" ");
        let (owner, expires) = (glance.who(record.owner.0), glance.when(record.stamp));
        out.row(
            RECORDS,
            &[&name, &kind, &word_of(record.state), &owner, &record.version, &expires, &addresses],
        );
    }
}

pub(super) fn lane(what: &What<'_>, _: &Glance<'_>, out: &mut dyn LaneMarker) {
    match what.news() {
        Some(WinsNews::Up) => out.host_is("wins", Some((LaneTone::Serving, "serving WINS".into()))),
        Some(WinsNews::Down) => out.host_is("wins", None),
        _ => {}
    }
}
