//! What DHCP servers and clients do, in words.

use super::client::ClientNews;
use crate::dhcp::{HardwareAddress, Obtained, ServerEvent};
use crate::measure::IncidentKind::{Change, Decision, Routine};
use crate::scenario::{Narrator, Plan, Saying, machine_at};
use crate::sim::{Happening, World};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;

struct DhcpNarrator {
    plan: Arc<Plan>,
    /// To whom each address was leased last, unless it has come back since.
    leased: BTreeMap<Ipv4Addr, HardwareAddress>,
}

pub(super) fn narrator(plan: &Arc<Plan>) -> Option<Box<dyn Narrator>> {
    Some(Box::new(DhcpNarrator { plan: plan.clone(), leased: BTreeMap::new() }))
}

impl Narrator for DhcpNarrator {
    fn tell(&mut self, happening: &Happening<'_>, world: &World) -> Option<Saying> {
        if let Some(&ClientNews::Has(address, server, how)) = happening.what.news() {
            let server = machine_at(&self.plan, world, server);
            let (kind, says) = match how {
                Obtained::New => (Change, format!("has a lease of {address} from {server}")),
                Obtained::Renewed => {
                    (Change, format!("has its lease of {address} renewed by {server}"))
                }
                Obtained::Kept => return None,
            };
            return Some((kind, says, vec![address.to_string()]));
        }
        let who = |client: HardwareAddress| {
            super::owner_of(client.as_bytes(), &self.plan).unwrap_or(client.to_string())
        };
        let (kind, says, address) = match *happening.what.news()? {
            ServerEvent::Offered { address, client } => {
                (Routine, format!("offers {address} to {}", who(client)), address)
            }
            ServerEvent::Leased { address, client, renewed } => {
                let says = format!("leases {address} to {}", who(client));
                match self.leased.insert(address, client).filter(|last| *last != client) {
                    Some(last) => (
                        Decision,
                        format!("{says}; it was leased to {} and not freed", who(last)),
                        address,
                    ),
                    None => (if renewed { Routine } else { Change }, says, address),
                }
            }
            ServerEvent::Refused { address, client, .. } => {
                (Decision, format!("refuses {} the address {address}", who(client)), address)
            }
            ServerEvent::NotKnown { address, client } => (
                Decision,
                format!("knows no lease of {address}, and does not answer {}", who(client)),
                address,
            ),
            ServerEvent::Released { address } => {
                self.leased.remove(&address);
                (Change, format!("takes {address} back: it was released"), address)
            }
            ServerEvent::Freed { address } => {
                self.leased.remove(&address);
                (Decision, format!("frees {address}: its lease has expired"), address)
            }
            // The timeline has these.
            ServerEvent::ChoseOther { .. }
            | ServerEvent::InUse { .. }
            | ServerEvent::Exhausted { .. }
            | ServerEvent::NearlyFull { .. }
            | ServerEvent::NoScope { .. }
            | ServerEvent::Damaged(_)
            | ServerEvent::TornFile { .. }
            | ServerEvent::WriteFailed => return None,
        };
        Some((kind, says, vec![address.to_string()]))
    }
}
