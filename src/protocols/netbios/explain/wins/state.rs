//! The state tables for a WINS server's database and partners, and the server's place in the
//! diagrams.

use crate::host::operations::NetbiosHostExt;
use crate::host::wins_events::WinsProtocolEvent;
use crate::keys::servers::WinsPlanExt;
use crate::keys::wins::current::describe_server_at;
use crate::machines::wins::replication::PartnerStatus;
use crate::machines::wins::{NameRecord, Observation, RecordState, WinsProfile};
use winstorm_base::figures::pluralize;
use winstorm_base::{ActorId, SortedMap, SortedSet, keyword_of};
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateTableHeader, StateTables, Topology};
use winstorm_scenario::{HostView, NameReader, Plan};
use winstorm_sim::{HostEventKind, HostId};
use winstorm_wire::{ParsedName, ScopeId, Suffix};

const SERVERS: StateTableHeader = ("WINS servers", &["service", "records"]);
const RECORDS: StateTableHeader =
    ("WINS records", &["name", "kind", "state", "owner", "version", "expires", "addresses"]);
const PARTNERS: StateTableHeader =
    ("replication partners", &["partner", "direction", "last success", "next pull", "status"]);
const VERSIONS: StateTableHeader = ("owner-version maps", &["owner", "highest version"]);
/// The name of the database in the history of a name.
const DATABASE: &str = "WINS database";

pub(crate) fn state(view: &HostView<'_>, out: &mut StateTables) {
    let Some(wins) = view.host().wins() else {
        if view.plan.server_on(view.me).is_some() {
            let is_clustered = view.plan.wins_cluster(view.me).is_some();
            out.row(SERVERS, &[&if is_clustered { "not on this node" } else { "stopped" }, &""]);
        }
        return;
    };
    let core = wins.core();
    out.row(SERVERS, &[&"running", &core.names.len()]);
    for (index, status) in wins.replication().partner_statuses().enumerate() {
        partner_row(view, &status, index, &core.profile, out);
    }
    for (owner, version) in core.owner_versions() {
        out.row(VERSIONS, &[&describe_server_at(view, owner.0), &version]);
    }
    for record in core.names.iter() {
        let RecordText { name, kind, addresses } = describe_record(&record);
        let state = keyword_of(record.state);
        let owner = describe_server_at(view, record.owner.0);
        let expires = view.describe_wall_time(record.stamp);
        out.row(RECORDS, &[&name, &kind, &state, &owner, &record.version, &expires, &addresses]);
    }
}

/// Adds the row of the partner that is at `index` in the server's list.
fn partner_row(
    view: &HostView<'_>,
    status: &PartnerStatus<'_>,
    index: usize,
    profile: &WinsProfile,
    out: &mut StateTables,
) {
    let PartnerStatus { partner, last_success, last_failure, next_pull, .. } = *status;
    let direction = match (&partner.pull, &partner.push) {
        (Some(_), Some(_)) => "pull, notify",
        (Some(_), None) => "pull",
        (None, Some(_)) => "notify",
        (None, None) => "",
    };
    let time = |at: Option<_>, otherwise: &str| match at {
        Some(at) => view.describe_time(at),
        None if partner.pull.is_some() => otherwise.to_string(),
        None => "-".to_string(),
    };
    let summary = match (next_pull, last_failure) {
        _ if index >= profile.partners_max => {
            format!("ignored: this version uses only {} partners", profile.partners_max)
        }
        (Some(until), _) if status.is_suspended => format!(
            "suspended until {until}, because {} in a row failed",
            pluralize(u64::from(profile.pull_retries) + 1, "pull")
        ),
        _ if status.is_pulling => "pulling".to_string(),
        (_, Some(at)) if last_failure > last_success => {
            format!("a connection failed {}", view.describe_time(at))
        }
        _ if last_success.is_some() => "ok".to_string(),
        _ => "-".to_string(),
    };
    let last = time(last_success, "none since start");
    let next = time(next_pull, "not scheduled");
    let name = describe_server_at(view, partner.address);
    out.row(PARTNERS, &[&name, &direction, &last, &next, &summary]);
}

/// The parts of a record as they are shown to the user.
struct RecordText {
    /// The name with its scope.
    name: String,
    kind: String,
    /// The addresses, separated by spaces.
    addresses: String,
}

fn describe_record(record: &NameRecord) -> RecordText {
    let scope = String::from_utf8_lossy(record.scope.as_bytes());
    let origin = if record.is_static() { "static " } else { "" };
    RecordText {
        name: format!("{}{}{scope}", record.name, if scope.is_empty() { "" } else { "." }),
        kind: format!("{origin}{}", keyword_of(record.kind)),
        addresses: Vec::from_iter(record.addresses().map(|address| address.to_string())).join(" "),
    }
}

/// Returns a reader of the records for the NetBIOS name `text` in all scopes. A name without a
/// suffix selects all suffixes.
pub(crate) fn name_reader(plan: &Plan, text: &str) -> Option<NameReader> {
    let wanted = ParsedName::parse_in(text, plan.code_page).ok()?;
    let mut names =
        Vec::from_iter((0..=u8::MAX).map(|suffix| wanted.with_default_suffix(Suffix(suffix))));
    names.dedup();
    Some(Box::new(move |view, out| {
        let Some(wins) = view.host().wins() else { return out.stopped.push(DATABASE) };
        let table = &wins.core().names;
        let no_scope = ScopeId::none();
        let mut answers = SortedMap::new();
        for &name in &names {
            for record in table.get(&name, &no_scope).into_iter().chain(table.in_scopes(name)) {
                let RecordText { name, kind, addresses } = describe_record(&record);
                let state = keyword_of(record.state);
                let version = record.version;
                let owner = describe_server_at(view, record.owner.0);
                let content = format!("{state} {kind} {addresses}");
                let text = format!("{}, owner {owner}, version {version}", content.trim_end());
                if record.state == RecordState::Active {
                    // Each server keeps the members of a group in its own order.
                    let sorted = Vec::from_iter(SortedSet::from_iter(addresses.split(' ')));
                    let answer = format!("{kind} {}", sorted.join(" "));
                    answers.insert(name.clone(), answer.trim_end().to_string());
                }
                out.add(DATABASE, name, text, None);
            }
        }
        out.replica = Some(("WINS servers", answers));
    }))
}

/// Returns the WINS servers, and the directions in which their records replicate.
pub(crate) fn topology(plan: &Plan) -> Topology {
    let mut topology = Topology { title: "WINS replication partners", ..Topology::default() };
    let named = |server: HostId| (ActorId(server.0), plan.server_name(server));
    for server in plan.wins_servers() {
        let hosts = plan.server_hosts(&server).iter();
        topology.roles.extend(hosts.map(|host| (ActorId(host.0), "WINS server".to_string())));
        let sources = plan.wins_of(server).into_iter().flat_map(|wins| &wins.pull_from);
        topology.flows.extend(sources.map(|source| [named(source.host), named(server)]));
    }
    topology
}

pub(crate) fn lane(what: &HostEventKind<'_>, view: &HostView<'_>, out: &mut dyn LaneMarker) {
    match what.protocol_event() {
        Some(WinsProtocolEvent::Up) => {
            out.set_host_state("wins", Some((LaneTone::Serving, "serving WINS".into())));
        }
        Some(WinsProtocolEvent::Down) => {
            // A clustered server stops on one node whenever it moves to another.
            let server = view.plan.server_on(view.me);
            if server.is_some_and(|server| view.plan.server_hosts(&server).len() == 1) {
                out.set_host_state("wins", Some((LaneTone::Troubled, "WINS stopped".into())));
            } else {
                out.set_host_state("wins", None);
            }
        }
        Some(WinsProtocolEvent::Observed(Observation::Answered { .. })) => out.count_answer("WINS"),
        _ => {}
    }
}
