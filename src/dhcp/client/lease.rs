//! What a server gave a client, and what many clients share of it.

use crate::message::DhcpMessage;
use dhcproto::v4::OptionCode;
use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{Now, SimDuration, WallTime};
use winstorm_wire::ScopeId;
use winstorm_wire::name_service::NodeType;

/// A lease. The host keeps it on its disk and gives it back at the next start.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lease {
    /// The client's address.
    pub address: Ipv4Addr,
    /// Who gave it.
    pub server: Ipv4Addr,
    /// What else the server said.
    pub options: Arc<LeaseOptions>,
    /// When, by the host's clock.
    pub obtained: WallTime,
    /// How long it lasts in seconds; [`Lease::FOR_EVER`] is without end.
    pub lasts: u32,
    /// After how many seconds its server is asked to renew it (T1).
    pub renews: u32,
    /// After how many seconds any server is (T2).
    pub rebinds: u32,
}

/// What a server says besides address and times: the same for thousands of clients.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct LeaseOptions {
    /// The subnet's mask.
    pub mask: Ipv4Addr,
    /// Routers, the preferred one first.
    pub routers: Box<[Ipv4Addr]>,
    /// DNS servers in order.
    pub dns_servers: Arc<[Ipv4Addr]>,
    /// The DNS domain; empty is none.
    pub domain: Arc<[u8]>,
    /// WINS servers in order, the primary first.
    pub wins_servers: Arc<[Ipv4Addr]>,
    /// The NetBIOS node type; `None` leaves the client as it is set up.
    pub node_type: Option<NodeType>,
    /// The NetBIOS scope.
    pub scope: ScopeId,
    /// Whether NetBIOS is to be switched off.
    pub netbios_off: bool,
}

/// Sets of options that clients share.
#[derive(Clone, Default, Debug)]
pub struct SharedOptions(BTreeSet<Arc<LeaseOptions>>);

impl SharedOptions {
    /// The shared copy of these options, from now on this one if there was none.
    pub fn share(&mut self, options: &Arc<LeaseOptions>) -> Arc<LeaseOptions> {
        if let Some(shared) = self.0.get(options) {
            return Arc::clone(shared);
        }
        // What nobody uses any more goes, before there is more of it.
        self.0.retain(|shared| Arc::strong_count(shared) > 1);
        self.0.insert(Arc::clone(options));
        Arc::clone(options)
    }

    /// How many different ones there are.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Lease {
    /// A lease without end (RFC 2131 3.3).
    pub const FOR_EVER: u32 = u32::MAX;

    /// What a DHCPACK gives; `None` if it lacks the server, the address or any time.
    pub(super) fn read(ack: &DhcpMessage, now: Now) -> Option<Lease> {
        let options = &ack.options;
        let lasts = options.number(OptionCode::AddressLeaseTime).filter(|&lasts| lasts > 0)?;
        // RFC 2131 4.4.5: half of the time and seven eighths, unless the server says otherwise and makes
        // sense.
        let part = |eighths: u64| (u64::from(lasts) * eighths / 8) as u32;
        let said = (options.number(OptionCode::Renewal), options.number(OptionCode::Rebinding));
        let (renews, rebinds) = match said {
            _ if lasts == Lease::FOR_EVER => (lasts, lasts),
            (Some(renews), Some(rebinds)) if renews < rebinds && rebinds < lasts => {
                (renews, rebinds)
            }
            _ => (part(4), part(7)),
        };
        let scope = options.text(OptionCode::NetBiosScope).unwrap_or_default();
        let read = LeaseOptions {
            mask: options.address(OptionCode::SubnetMask).unwrap_or_else(|| class_mask(ack.yours)),
            routers: options.addresses(OptionCode::Router).collect(),
            dns_servers: options.addresses(OptionCode::DomainNameServer).collect(),
            domain: options.text(OptionCode::DomainName).unwrap_or_default().into(),
            wins_servers: options.addresses(OptionCode::NetBiosNameServers).collect(),
            node_type: options
                .byte(OptionCode::NetBiosNodeType)
                .and_then(|number| NodeType::from_number(number.into())),
            netbios_off: options.switches_netbios_off(),
            scope: ScopeId::new(scope).unwrap_or_default(),
        };
        (!ack.yours.is_unspecified()).then_some(Lease {
            address: ack.yours,
            server: ack.server()?,
            options: Arc::new(read),
            obtained: now.wall,
            lasts,
            renews,
            rebinds,
        })
    }

    /// The time until `seconds` after the lease was given; none if that is over.
    pub(super) fn left(&self, seconds: u32, now: Now) -> SimDuration {
        if seconds == Lease::FOR_EVER {
            return SimDuration::MAX;
        }
        let end = self.obtained + SimDuration::from_secs(seconds.into());
        SimDuration(end.0.saturating_sub(now.wall.0))
    }
}

/// The mask of an address's class (RFC 791 3.2), for servers that say none.
fn class_mask(address: Ipv4Addr) -> Ipv4Addr {
    match address.octets()[0] {
        0..=127 => Ipv4Addr::new(255, 0, 0, 0),
        128..=191 => Ipv4Addr::new(255, 255, 0, 0),
        _ => Ipv4Addr::new(255, 255, 255, 0),
    }
}
