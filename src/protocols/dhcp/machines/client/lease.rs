//! A client's lease, and the lease options that many clients share.

use crate::machines::message::DhcpMessage;
use dhcproto::v4::OptionCode;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{Now, SimDuration, SortedSet, WallTime};
use winstorm_wire::ScopeId;
use winstorm_wire::name_service::NodeType;

/// A lease. The host stores it on disk and passes it to the client at the next start.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lease {
    /// The client's address.
    pub address: Ipv4Addr,
    /// The server that granted the lease.
    pub server: Ipv4Addr,
    /// The configuration options that came with the lease.
    pub options: Arc<LeaseOptions>,
    /// The time at which the lease was obtained, by the host's clock.
    pub obtained: WallTime,
    /// The lease duration in seconds, or `Lease::INFINITE` for an infinite lease.
    pub duration_secs: u32,
    /// The seconds after which the client asks its server to renew the lease (T1).
    pub renewal_secs: u32,
    /// The seconds after which the client asks any server to renew the lease (T2).
    pub rebinding_secs: u32,
}

/// The contents of a lease other than its address and times. Thousands of clients have identical
/// options.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct LeaseOptions {
    pub mask: Ipv4Addr,
    /// Routers, the preferred one first.
    pub routers: Box<[Ipv4Addr]>,
    /// The DNS servers, in order of preference.
    pub dns_servers: Arc<[Ipv4Addr]>,
    /// The DNS domain, or empty for none.
    pub domain: Arc<[u8]>,
    /// The WINS servers, primary first.
    pub wins_servers: Arc<[Ipv4Addr]>,
    /// The NetBIOS node type, or `None` to keep the client's own setting.
    pub node_type: Option<NodeType>,
    /// The NetBIOS scope.
    pub scope: ScopeId,
    /// Whether NetBIOS is to be disabled.
    pub netbios_off: bool,
}

/// A set of distinct `LeaseOptions` values. Clients with equal options get the same allocation from
/// the set, which saves memory.
#[derive(Clone, Default, Debug)]
pub struct SharedOptions(SortedSet<Arc<LeaseOptions>>);

impl SharedOptions {
    /// Returns the shared copy of `options`, adding it if there is none yet.
    pub fn share(&mut self, options: &Arc<LeaseOptions>) -> Arc<LeaseOptions> {
        if let Some(shared) = self.0.get(options) {
            return Arc::clone(shared);
        }
        // Drop unused entries before adding another.
        self.0.retain(|shared| Arc::strong_count(shared) > 1);
        self.0.insert(Arc::clone(options));
        Arc::clone(options)
    }

    /// Returns the number of distinct option sets.
    #[cfg(test)]
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }
}

impl Lease {
    /// The duration of an infinite lease (RFC 2131 3.3).
    pub(crate) const INFINITE: u32 = u32::MAX;

    /// Extracts the lease from a DHCPACK. Returns `None` if the server, the address or a non-zero
    /// lease time is missing.
    pub(super) fn read(ack: &DhcpMessage, now: Now) -> Option<Lease> {
        let options = &ack.options;
        let lasts = options.number(OptionCode::AddressLeaseTime).filter(|&lasts| lasts > 0)?;

        let sent = options.number(OptionCode::Renewal).zip(options.number(OptionCode::Rebinding));
        let is_consistent = |&(t1, t2): &_| t1 < t2 && t2 < lasts && lasts != Lease::INFINITE;
        let (renews, rebinds) = sent.filter(is_consistent).unwrap_or(Lease::default_times(lasts));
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
            duration_secs: lasts,
            renewal_secs: renews,
            rebinding_secs: rebinds,
        })
    }

    /// Returns the default T1 and T2 in seconds: 1/2 and 7/8 of the lease (RFC 2131 4.4.5).
    pub(crate) fn default_times(lease: u32) -> (u32, u32) {
        let part = |eighths: u64| (u64::from(lease) * eighths / 8) as u32;
        if lease == Lease::INFINITE { (lease, lease) } else { (part(4), part(7)) }
    }

    /// Returns the time from `now` until the lease is `seconds` old, or zero if it is already
    /// older. Returns `SimDuration::MAX` if `seconds` is `Lease::INFINITE`.
    pub(super) fn left(&self, seconds: u32, now: Now) -> SimDuration {
        if seconds == Lease::INFINITE {
            return SimDuration::MAX;
        }
        let end = self.obtained + SimDuration::from_secs(seconds.into());
        SimDuration(end.0.saturating_sub(now.wall.0))
    }
}

/// Returns the classful mask of `address` (RFC 791 3.2), for servers that send no mask.
fn class_mask(address: Ipv4Addr) -> Ipv4Addr {
    match address.octets()[0] {
        0..=127 => Ipv4Addr::new(255, 0, 0, 0),
        128..=191 => Ipv4Addr::new(255, 255, 0, 0),
        _ => Ipv4Addr::new(255, 255, 255, 0),
    }
}
