//! Formats the events of DHCP servers and clients as trace text.

use crate::history::recorder::DhcpHistory;
use crate::host::addressing::owner_of;
use crate::host::client::ClientProtocolEvent;
use crate::host::server::LeasesRead;
use crate::machines::client::LeaseOrigin;
use crate::machines::message::HardwareAddress;
use crate::machines::server::ServerEvent;
use winstorm_base::figures::abbreviate_list;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Routine};
use winstorm_scenario::{Annotation, View, host_name_at};
use winstorm_sim::HostEvent;

/// Describes an event that `leases` has not recorded yet.
pub(crate) fn describe(event: &HostEvent<'_>, view: &View<'_>) -> Option<Annotation> {
    let leases = view.history::<DhcpHistory>()?.leases.as_ref()?;
    let (host, View { plan, world, .. }) = (event.host, *view);
    if let Some(LeasesRead) = event.kind.protocol_event() {
        let lost = Vec::from_iter(leases.lost(host, plan, world).iter().map(ToString::to_string));
        if lost.is_empty() {
            return None;
        }
        let list = abbreviate_list(&lost);
        let text = format!("starts DHCP; it has lost the leases of {list}");
        return Some(Annotation::new(Decision, text, lost));
    }
    if let Some(&ClientProtocolEvent::Has(address, server, origin)) = event.kind.protocol_event() {
        let server = host_name_at(plan, world, server);
        let description = match origin {
            LeaseOrigin::New => format!("obtains a lease of {address} from {server}"),
            LeaseOrigin::Renewed => format!("renews its lease of {address} with {server}"),
            LeaseOrigin::Kept => return None,
        };
        return Some(Annotation::new(Change, description, vec![address.to_string()]));
    }
    let name =
        |client: HardwareAddress| owner_of(client.as_bytes(), plan).unwrap_or(client.to_string());
    let (kind, description, address) = match *event.kind.protocol_event()? {
        ServerEvent::Offered { address, client } => {
            (Routine, format!("offers {address} to {}", name(client)), address)
        }
        ServerEvent::Leased { address, client, renewed } => {
            let description = format!("leases {address} to {}", name(client));
            match leases.holder(host, address, plan, world).filter(|last| *last != client) {
                Some(last) => {
                    let conflict = format!("; the address was still leased to {}", name(last));
                    (Decision, description + &conflict, address)
                }
                None => (if renewed { Routine } else { Change }, description, address),
            }
        }
        ServerEvent::Refused { address, client, .. } => {
            (Decision, format!("refuses the request of {} for {address}", name(client)), address)
        }
        ServerEvent::NotKnown { address, client } => {
            let text =
                format!("has no lease of {address} and does not respond to {}", name(client));
            (Decision, text, address)
        }
        ServerEvent::Released { address } => {
            (Change, format!("frees {address}: the client released it"), address)
        }
        ServerEvent::Freed { address } => {
            let why =
                leases.holder(host, address, plan, world).map_or("", |_| ": its lease has expired");
            (Decision, format!("frees {address}{why}"), address)
        }
        ServerEvent::InUse { address, .. } => {
            (Decision, format!("detects that {address} is already in use"), address)
        }
        // The timeline shows those of these events that are problems, once for each server.
        ServerEvent::ChoseOther { .. }
        | ServerEvent::Exhausted { .. }
        | ServerEvent::NearlyFull { .. }
        | ServerEvent::NoScope { .. }
        | ServerEvent::Damaged(_)
        | ServerEvent::TornFile { .. }
        | ServerEvent::WriteFailed => return None,
    };
    Some(Annotation::new(kind, description, vec![address.to_string()]))
}
