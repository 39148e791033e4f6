//! Checks that DHCP servers lease an address to one client at a time (RFC 2131 section 1.6).

use crate::keys::plan::{describe, program_of};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap, WallTime};
use winstorm_dhcp::{DhcpMessage, HardwareAddress, MessageType, OptionCode, SERVER_PORT};
use winstorm_scenario::metrics::Violation;
use winstorm_scenario::{Checking, History, Invariant, InvariantSet, Recording};
use winstorm_sim::{HostEvent, HostId, ObservedPacket, PacketStage};

const LEASED_ONCE: Invariant = Invariant {
    name: "address-leased-once",
    description: "no DHCP server acknowledges an address that another client still has a lease for",
};

/// The time by which a lease may end early, because servers count whole seconds from the request.
const TOLERANCE: SimDuration = SimDuration::from_secs(5);

pub(super) const SET: InvariantSet = InvariantSet {
    invariants: &[LEASED_ONCE],
    apply_to: |plan| plan.has_programs() || plan.hosts.iter().any(|host| host.obtains_address),
    checking: Checking::FromPackets,
    ledger: Some(|| Box::<LeaseLedger>::default()),
};

#[derive(Clone, Default)]
struct LeaseLedger {
    leases: SortedMap<Ipv4Addr, Lease>,
    clients: SortedMap<HardwareAddress, Client>,
}

/// The user of a hardware address.
#[derive(Clone)]
struct Client {
    host: HostId,
    /// The address of the client's latest lease.
    address: Option<Ipv4Addr>,
}

#[derive(Clone)]
struct Lease {
    client: HostId,
    server: HostId,
    /// The servers that are responsible for the lease, and have not lost their disks since.
    keepers: Vec<HostId>,
    granted: SimTime,
    /// The end of the lease on the server's clock.
    ends: WallTime,
}

impl History for LeaseLedger {
    fn record(&mut self, &HostEvent { at, host, kind }: &HostEvent<'_>, run: &mut Recording<'_>) {
        if let Some(since) = kind.disk_lost_since() {
            self.leases.retain(|_, lease| {
                if lease.granted >= since {
                    lease.keepers.retain(|&keeper| keeper != host);
                }
                !lease.keepers.is_empty()
            });
        }
        if let Some(packet) = kind.protocol_event::<ObservedPacket>()
            && packet.stage == PacketStage::Sent
            && packet.is_udp()
            && packet.header.has_port(SERVER_PORT)
            && let Ok(message) = DhcpMessage::decode(&packet.payload)
        {
            self.on_sent(host, &message, at, run);
        }
    }
}

impl LeaseLedger {
    /// Ends or replaces a client's lease according to a message that `host` has sent.
    fn on_sent(
        &mut self,
        host: HostId,
        message: &DhcpMessage,
        at: SimTime,
        run: &mut Recording<'_>,
    ) {
        let Client { host: client, address } =
            self.clients.entry(message.hardware).or_insert(Client { host, address: None });
        let seconds = match message.kind {
            MessageType::Ack => message.options.number(OptionCode::AddressLeaseTime),
            _ => None,
        };
        let ends_lease = matches!(
            message.kind,
            MessageType::Discover | MessageType::Release | MessageType::Decline | MessageType::Nak
        );
        let is_relayed = !message.relay.is_unspecified()
            && run.world.adapters(host).any(|(_, _, own)| own == message.relay);
        let lease = address.and_then(|address| self.leases.get(&address));
        let is_foreign_nak =
            message.kind == MessageType::Nak && lease.is_some_and(|lease| lease.server != host);
        if is_relayed || is_foreign_nak || (seconds.is_none() && !ends_lease) {
            return;
        }
        if let Some(old) = address.take()
            && lease.is_some_and(|lease| lease.client == *client)
        {
            self.leases.remove(&old);
        }
        let Some(seconds) = seconds else { return };
        let wall = |server| run.world.host(server).wall(at);
        let ends = wall(host) + SimDuration::from_secs(seconds.into());
        *address = Some(message.yours);
        run.checked(LEASED_ONCE);
        // A failover pair promises to survive the loss of one lease file.
        let mut keepers = vec![host];
        keepers.extend(program_of(run.plan, host).iter().flat_map(|program| &program.members));
        let old = self.leases.insert(
            message.yours,
            Lease { client: *client, server: host, keepers, granted: at, ends },
        );
        if let Some(old) = old
            && wall(old.server) + TOLERANCE < old.ends
        {
            let found = format!(
                "{} leases {} to {}, although {} has had it from {} since {}",
                describe(run.plan, host),
                message.yours,
                run.name_of(*client),
                run.name_of(old.client),
                run.name_of(old.server),
                old.granted
            );
            let violation = Violation::of(LEASED_ONCE, at, found).since(old.granted);
            let hosts = [host, *client, old.client, old.server];
            run.violated(violation.with_hosts(hosts).with_object(message.yours));
        }
    }
}
