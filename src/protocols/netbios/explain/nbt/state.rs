//! The state tables of a NetBT client, as `nbtstat -n` and `nbtstat -c` show them, and the client's
//! lane on the report page.

use crate::host::NetbiosNameService;
use crate::host::inspection::NodeTypeOrigin;
use crate::host::nbt_events::NbtProtocolEvent;
use crate::host::operations::NetbiosHostExt;
use crate::keys::wins::current::describe_server_at;
use crate::machines::nbt::{NameState, NameUse, NbtClient, OwnedName, Registrar};
use winstorm_base::SimTime;
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateTableHeader, StateTables};
use winstorm_scenario::{HostView, NameReader, Plan};
use winstorm_sim::HostEventKind;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ParsedName};

const NAMES: StateTableHeader = ("names owned", &["name", "kind", "address", "state"]);
const NODE_TYPES: StateTableHeader = ("node types", &["node type", "origin"]);
const SERVERS: StateTableHeader = ("name servers in use", &["server"]);
const CACHE: StateTableHeader = ("names cached", &["name", "address", "expires"]);

pub(crate) fn state(view: &HostView<'_>, out: &mut StateTables) {
    let Some(service) = view.host().service::<NetbiosNameService>() else { return };
    for nbt in service.netbt_clients() {
        for own in nbt.owned_names() {
            let (kind, state) = describe_owned(view, &own);
            out.row(NAMES, &[&own.name, &kind, &nbt.address(), &state]);
        }
    }
    let origin = service.node_type_origin(view.host().system().map(|system| system.registry()));
    let Some((nbt, origin)) = service.netbt().zip(origin) else { return };
    out.row(NODE_TYPES, &[&format!("{:?}-node", nbt.node_type()), &describe_origin(nbt, origin)]);
    if let Some(server) = nbt.current_server() {
        let server = describe_server_at(view, server);
        let server = match nbt.node_type() {
            NodeType::B => format!("none: a B-node does not use {server}"),
            _ if nbt.uses_servers() => server,
            _ => "none: the client has given up on its servers".to_string(),
        };
        out.row(SERVERS, &[&server]);
    }
    for (name, address, expires) in nbt.cached() {
        if expires > view.monotonic_time() {
            out.row(CACHE, &[&name, &address, &view.describe_time(expires)]);
        }
    }
}

/// Returns the kind and the state of a name that the host owns.
fn describe_owned(view: &HostView<'_>, own: &OwnedName) -> (&'static str, String) {
    let state = match own.state {
        NameState::Registering => "being registered".into(),
        NameState::Registered { by: Registrar::Wins(server) } => {
            format!("registered with {}", describe_server_at(view, server))
        }
        NameState::Registered { by: Registrar::Broadcast } => "registered by broadcast".into(),
        NameState::Conflict => "in conflict".into(),
        NameState::Released => "released".into(),
    };
    (if own.kind == NameUse::Group { "group" } else { "unique" }, state)
}

fn describe_origin(nbt: &NbtClient, origin: NodeTypeOrigin) -> String {
    match origin {
        NodeTypeOrigin::Scenario => "scenario (nbt.node_type)".into(),
        NodeTypeOrigin::Registry => "registry".into(),
        NodeTypeOrigin::Lease => "DHCP lease (option 46)".into(),
        NodeTypeOrigin::Profile => {
            format!("profile {}, which ignores DHCP option 46 here", nbt.config().profile.label)
        }
        NodeTypeOrigin::Default if nbt.server_list().is_empty() => {
            "default without a WINS server".into()
        }
        NodeTypeOrigin::Default => "default with a WINS server".into(),
    }
}

/// Returns a reader of the owned and cached entries for the NetBIOS name `text`. A name without a
/// suffix selects all suffixes.
pub(crate) fn name_reader(plan: &Plan, text: &str) -> Option<NameReader> {
    let wanted = ParsedName::parse_in(text, plan.code_page).ok()?;
    let is_wanted = move |name: NetbiosName| wanted.with_default_suffix(name.suffix()) == name;
    Some(Box::new(move |view, out| {
        let service = view.host().service::<NetbiosNameService>();
        for nbt in service.into_iter().flat_map(NetbiosNameService::netbt_clients) {
            for own in nbt.owned_names().filter(|own| is_wanted(own.name)) {
                let (kind, state) = describe_owned(view, &own);
                let text = format!("{kind} {}, {state}", nbt.address());
                out.add("NetBT name table", own.name, text, None);
            }
            for (name, address, expires) in nbt.cached().filter(|cached| is_wanted(cached.0)) {
                let expires =
                    Some(view.host().clock().sim_time(expires)).filter(|&at| at != SimTime::MAX);
                out.add_cached("NetBT cache", name, address.to_string(), expires);
            }
        }
    }))
}

pub(crate) fn lane(what: &HostEventKind<'_>, view: &HostView<'_>, out: &mut dyn LaneMarker) {
    match what.protocol_event() {
        Some(&NbtProtocolEvent::ServerSwitched { to, .. }) => {
            let is_away =
                view.host().nbt().is_some_and(|nbt| nbt.server_list().first() != Some(&to));
            let text = || format!("failed over to {}", view.describe_address(to));
            out.set_host_state("server", is_away.then(|| (LaneTone::FailedOver, text())));
        }
        Some(NbtProtocolEvent::Name(..)) => {
            let mut names = view.host().nbt().into_iter().flat_map(|nbt| nbt.owned_names());
            let lost = names.find(|own| own.state == NameState::Conflict);
            let state = lost.map(|own| (LaneTone::Troubled, format!("{} in conflict", own.name)));
            out.set_host_state("names", state);
        }
        _ => {}
    }
}
