//! The state tables for a WINS server's database, and the server's place in the diagrams.

use super::events::{RecordView, WinsProtocolEvent};
use super::plan::WinsPlanExt;
use crate::nameserver::model::operations::NetbiosHostExt;
use crate::wins::Observation;
use winstorm_base::{ActorId, hash_bytes, keyword_of};
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateTableHeader, StateTables, Topology};
use winstorm_scenario::{HostRef, HostView, Plan};
use winstorm_sim::HostEventKind;
use winstorm_wire::ScopeId;

const SERVERS: StateTableHeader = ("WINS servers", &["service", "records"]);
const RECORDS: StateTableHeader =
    ("WINS records", &["name", "kind", "state", "owner", "version", "expires", "addresses"]);

pub(super) fn state(view: &HostView<'_>, out: &mut StateTables) {
    if view.plan.wins_servers().any(|server| server == view.me) {
        let records = view.host().wins().map(|wins| wins.core().names.len().to_string());
        let service = if records.is_some() { "running" } else { "stopped" };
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

/// Returns the WINS servers, and the directions in which their records replicate.
pub(super) fn topology(plan: &Plan) -> Topology {
    let mut topology = Topology { title: "WINS replication partners", ..Topology::default() };
    let named = |server: HostRef| (ActorId(server.0), plan.server_name(server));
    for server in plan.wins_servers() {
        let hosts = plan.server_hosts(&server).iter();
        topology.roles.extend(hosts.map(|host| (ActorId(host.0), "WINS server".to_string())));
        let sources = plan.wins_of(server).into_iter().flat_map(|wins| &wins.pull_from);
        topology.flows.extend(sources.map(|source| [named(source.host), named(server)]));
    }
    topology
}

pub(super) fn lane(what: &HostEventKind<'_>, view: &HostView<'_>, out: &mut dyn LaneMarker) {
    let names = || view.host().wins().map(|wins| &wins.core().names);
    match what.protocol_event() {
        Some(WinsProtocolEvent::Up) => {
            out.set_host_state("wins", Some((LaneTone::Serving, "serving WINS".into())));
            let Some((server, names)) = view.plan.server_on(view.me).zip(names()) else { return };
            let mut records = names.unsorted().filter_map(|record| {
                Some((hash_bytes(record.name.as_bytes()), RecordView::of(&record).fingerprint()?))
            });
            out.open_database(ActorId(server.0), &mut records);
        }
        Some(WinsProtocolEvent::Down) => {
            out.set_host_state("wins", None);
            out.close_database();
        }
        Some(&WinsProtocolEvent::Record { name, .. }) => {
            let mut value = 0;
            let unscoped = names().and_then(|names| names.get(&name, &ScopeId::none()));
            for record in
                names().into_iter().flat_map(|names| names.in_scopes(name)).chain(unscoped)
            {
                match RecordView::of(&record) {
                    RecordView::Active(print) => value ^= print,
                    // A release does not replicate, so partners still see the previous value.
                    RecordView::Released(_) => return,
                    RecordView::Gone => {}
                }
            }
            out.set_record(hash_bytes(name.as_bytes()), value);
        }
        Some(WinsProtocolEvent::Observed(Observation::Answered { .. })) => out.count_answer("WINS"),
        _ => {}
    }
}
