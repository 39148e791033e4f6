//! The state tables for a WINS server's database, and the server's lane on the timeline.

use super::events::WinsProtocolEvent;
use super::plan::WinsPlanExt;
use crate::nameserver::model::operations::NetbiosHostExt;
use winstorm_base::keyword_of;
use winstorm_scenario::HostView;
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateTableHeader, StateTables};
use winstorm_sim::HostEventKind;

const SERVERS: StateTableHeader = ("WINS servers", &["service", "records"]);
const RECORDS: StateTableHeader =
    ("WINS records", &["name", "kind", "state", "owner", "version", "expires", "addresses"]);

pub(super) fn state(view: &HostView<'_>, out: &mut StateTables) {
    if view.plan.wins_servers().any(|server| server == view.me) {
        let records = view.host().wins().map(|wins| wins.core().names.len().to_string());
        let service = if records.is_some() { "runs" } else { "stopped" };
        out.row(SERVERS, &[&service, &records.unwrap_or_default()]);
    }
    for record in view.host().wins().iter().flat_map(|wins| wins.core().names.iter()) {
        let scope = String::from_utf8_lossy(record.scope.as_bytes());
        let name = format!("{}{}{scope}", record.name, if scope.is_empty() { "" } else { "." });
        let origin = if record.is_static() { "static " } else { "" };
        let kind = format!("{origin}{}", keyword_of(record.kind));
        let state = keyword_of(record.state);
        let addresses = Vec::from_iter(record.addresses().map(|it| it.to_string())).join(" ");
        let owner = view.describe_address(record.owner.0);
        let expires = view.describe_wall_time(record.stamp);
        out.row(RECORDS, &[&name, &kind, &state, &owner, &record.version, &expires, &addresses]);
    }
}

pub(super) fn lane(what: &HostEventKind<'_>, _: &HostView<'_>, out: &mut dyn LaneMarker) {
    match what.protocol_event() {
        Some(WinsProtocolEvent::Up) => {
            out.set_host_state("wins", Some((LaneTone::Serving, "serving WINS".into())))
        }
        Some(WinsProtocolEvent::Down) => out.set_host_state("wins", None),
        _ => {}
    }
}
