//! Formats the events of DHCP servers and clients as trace text.

use super::client::ClientProtocolEvent;
use super::server::server_of;
use crate::{HardwareAddress, LeaseOrigin, ServerEvent};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::SortedMap;
use winstorm_base::figures::abbreviate_list;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Routine};
use winstorm_scenario::{Annotation, EventFormatter, Plan, host_name_at};
use winstorm_sim::{HostEvent, HostEventKind, HostId, World};

struct DhcpFormatter {
    plan: Arc<Plan>,
    /// The client to which each server last leased each address, until the address is freed.
    leased: SortedMap<(HostId, Ipv4Addr), HardwareAddress>,
}

pub(super) fn formatter(plan: &Arc<Plan>) -> Option<Box<dyn EventFormatter>> {
    Some(Box::new(DhcpFormatter { plan: plan.clone(), leased: SortedMap::new() }))
}

impl EventFormatter for DhcpFormatter {
    fn describe(&mut self, event: &HostEvent<'_>, world: &World) -> Option<Annotation> {
        let host = event.host;
        if let HostEventKind::Up = event.kind {
            let kept = SortedMap::from_iter(server_of(world.host(host))?.leases());
            let is_lost = |(by, address): &(HostId, Ipv4Addr), _: &mut _| {
                *by == host && !kept.contains_key(address)
            };
            let lost =
                Vec::from_iter(self.leased.extract_if(.., is_lost).map(|it| it.0.1.to_string()));
            let list = abbreviate_list(&lost);
            let text = format!("starts DHCP; the leases of {list} were not saved to disk");
            return (!lost.is_empty()).then_some(Annotation::new(Decision, text, lost));
        }
        if let Some(&ClientProtocolEvent::Has(address, server, origin)) =
            event.kind.protocol_event()
        {
            let server = host_name_at(&self.plan, world, server);
            let description = match origin {
                LeaseOrigin::New => format!("obtains a lease of {address} from {server}"),
                LeaseOrigin::Renewed => format!("renews its lease of {address} with {server}"),
                LeaseOrigin::Kept => return None,
            };
            return Some(Annotation::new(Change, description, vec![address.to_string()]));
        }
        let name = |client: HardwareAddress| {
            super::addressing::owner_of(client.as_bytes(), &self.plan).unwrap_or(client.to_string())
        };
        let (kind, description, address) = match *event.kind.protocol_event()? {
            ServerEvent::Offered { address, client } => {
                (Routine, format!("offers {address} to {}", name(client)), address)
            }
            ServerEvent::Leased { address, client, renewed } => {
                let description = format!("leases {address} to {}", name(client));
                match self.leased.insert((host, address), client).filter(|last| *last != client) {
                    Some(last) => {
                        let conflict = format!("; the address was still leased to {}", name(last));
                        (Decision, description + &conflict, address)
                    }
                    None => (if renewed { Routine } else { Change }, description, address),
                }
            }
            ServerEvent::Refused { address, client, .. } => (
                Decision,
                format!("refuses the request of {} for {address}", name(client)),
                address,
            ),
            ServerEvent::NotKnown { address, client } => {
                let text =
                    format!("has no lease of {address} and does not respond to {}", name(client));
                (Decision, text, address)
            }
            ServerEvent::Released { address } => {
                self.leased.remove(&(host, address));
                (Change, format!("frees {address}: the client released it"), address)
            }
            ServerEvent::Freed { address } => {
                let why =
                    self.leased.remove(&(host, address)).map_or("", |_| ": its lease has expired");
                (Decision, format!("frees {address}{why}"), address)
            }
            ServerEvent::InUse { address, .. } => {
                self.leased.remove(&(host, address));
                (Decision, format!("detects that {address} is already in use"), address)
            }
            // The timeline already shows these events.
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
}
