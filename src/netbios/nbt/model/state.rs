//! The state tables of a NetBT client, as `nbtstat -n` and `nbtstat -c` show them, and the client's
//! lane on the report page.

use super::NbtProtocolEvent;
use crate::nameserver::model::operations::NetbiosHostExt;
use crate::nbt::{NameState, NameUse, Registrar};
use winstorm_scenario::HostView;
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateTableHeader, StateTables};
use winstorm_sim::HostEventKind;

const NAMES: StateTableHeader = ("names owned", &["name", "kind", "state"]);
const SERVERS: StateTableHeader = ("name servers in use", &["server"]);
const CACHE: StateTableHeader = ("names cached", &["name", "address", "expires"]);

pub(super) fn state(view: &HostView<'_>, out: &mut StateTables) {
    let Some(nbt) = view.host().nbt() else { return };
    for own in nbt.owned_names() {
        let state = match own.state {
            NameState::Registering => "being registered".into(),
            NameState::Registered { by: Registrar::Wins(server) } => {
                format!("registered with {}", view.describe_address(server))
            }
            NameState::Registered { by: Registrar::Broadcast } => "registered by broadcast".into(),
            NameState::Conflict => "in conflict".into(),
            NameState::Released => "released".into(),
        };
        let kind = if own.kind == NameUse::Group { "group" } else { "unique" };
        out.row(NAMES, &[&own.name, &kind, &state]);
    }
    if let Some(server) = nbt.current_server() {
        out.row(SERVERS, &[&view.describe_address(server)]);
    }
    for (name, address, expires) in nbt.cached().filter(|cached| cached.2 > view.at) {
        out.row(CACHE, &[&name, &address, &view.describe_time(expires)]);
    }
}

pub(super) fn lane(what: &HostEventKind<'_>, view: &HostView<'_>, out: &mut dyn LaneMarker) {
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
