//! The DHCP client state machine, from start-up to the end of a lease (RFC 2131 4.4).
//!
//! A client has a single deadline, whose meaning depends on its phase. A simulation has thousands
//! of mostly idle clients, so they share lease options ([`DhcpClient::share`]) and keep their
//! random streams in compact form.

mod io;
mod lease;
mod phases;
mod profile;

pub use io::{ClientInput, ClientOutput, LeaseOrigin, LossReason};
pub use lease::{Lease, LeaseOptions, SharedOptions};
pub use profile::ClientProfile;

use super::message::{DhcpMessage, HardwareAddress};
use dhcproto::v4::MessageType;
use phases::LeasePhase;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{Machine, Now, Outbox, RngFactory, RngStream, SimTime, SuspendedRngStream};

/// The maximum number of host name bytes sent: a NetBIOS name without its suffix.
pub const HOST_NAME_MAX: usize = 15;

/// A DHCP client. Dropping it models a power cut.
#[derive(Clone, Debug)]
pub struct DhcpClient {
    profile: Arc<ClientProfile>,
    /// The current lease or, during conflict detection, the lease about to be used.
    lease: Option<Lease>,
    streams: RngFactory,
    rng: SuspendedRngStream,
    /// The time at which the client began to request an address.
    began: SimTime,
    /// The deadline of the current phase, or [`SimTime::MAX`] for none.
    deadline: SimTime,
    /// The address to request: the one offered, or the previous one.
    requested_address: Ipv4Addr,
    /// The server whose offer was accepted.
    server: Ipv4Addr,
    /// The automatic private address (169.254/16) that is in use or being probed.
    private: Option<Ipv4Addr>,
    xid: u32,
    adapter: [u8; 6],
    host_name: HostName,
    phase: LeasePhase,
    /// The number of retries in the current phase.
    tries: u8,
    /// The number of consecutive addresses that were declined as in use.
    declines: u8,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
struct HostName {
    length: u8,
    bytes: [u8; HOST_NAME_MAX],
}

impl DhcpClient {
    /// Creates a stopped client.
    ///
    /// `host_name` is truncated to [`HOST_NAME_MAX`] bytes. `rng` is the client's own random
    /// stream (`host/NAME/dhcp`).
    pub fn new(
        profile: Arc<ClientProfile>,
        adapter: [u8; 6],
        host_name: &[u8],
        streams: RngFactory,
        rng: SuspendedRngStream,
    ) -> DhcpClient {
        let length = host_name.len().min(HOST_NAME_MAX);
        let mut bytes = [0; HOST_NAME_MAX];
        bytes[..length].copy_from_slice(&host_name[..length]);
        DhcpClient {
            profile,
            lease: None,
            streams,
            rng,
            began: SimTime::ZERO,
            deadline: SimTime::MAX,
            requested_address: Ipv4Addr::UNSPECIFIED,
            server: Ipv4Addr::UNSPECIFIED,
            private: None,
            xid: 0,
            adapter,
            host_name: HostName { length: length as u8, bytes },
            phase: LeasePhase::Off,
            tries: 0,
            declines: 0,
        }
    }

    /// Returns the lease that is currently in use, if any.
    pub fn lease(&self) -> Option<&Lease> {
        if self.phase.has_address() { self.lease.as_ref() } else { None }
    }

    /// Returns the address in use, whether leased or private (169.254/16).
    pub fn address(&self) -> Option<Ipv4Addr> {
        let private = if self.phase == LeasePhase::CheckingPrivate { None } else { self.private };
        self.lease().map(|lease| lease.address).or(private)
    }

    /// Replaces the lease's options with an equal copy from `shared`, so that many clients use one
    /// allocation. Call this after [`ClientOutput::Configured`]. The call saves memory and does not
    /// change the client's behavior.
    pub fn share(&mut self, shared: &mut SharedOptions) {
        if let Some(lease) = &mut self.lease {
            lease.options = shared.share(&lease.options);
        }
    }

    /// Returns `true` if the datagram could be a reply to this client.
    ///
    /// A `false` result is definitive, so a broadcast need not be delivered to every client on the
    /// subnet.
    pub fn wants(&self, bytes: &[u8]) -> bool {
        let is_answer = bytes.get(4..8) == Some(&self.xid.to_be_bytes());
        self.phase.waits_for_answer() && is_answer && bytes.get(28..34) == Some(&self.adapter)
    }

    fn draw<T>(&mut self, draw: impl FnOnce(&mut RngStream) -> T) -> T {
        self.streams.draw(&mut self.rng, draw)
    }

    fn on_datagram(&mut self, bytes: &[u8], now: Now, out: &mut Outbox<ClientOutput>) {
        if !self.wants(bytes) {
            return;
        }
        let Ok(answer) = DhcpMessage::decode(bytes) else { return };
        let ours = HardwareAddress::ethernet(self.adapter);
        if answer.is_request || answer.hardware != ours {
            return;
        }
        match (self.phase, answer.kind) {
            (LeasePhase::Selecting, MessageType::Offer) => self.on_offer(&answer, now, out),
            (LeasePhase::Selecting, _) => {}
            (_, MessageType::Ack) => self.on_ack(&answer, now, out),
            // Ignore a NAK from a server whose offer was not accepted.
            (LeasePhase::Requesting, MessageType::Nak) if answer.server() != Some(self.server) => {}
            (_, MessageType::Nak) => self.on_nak(now, out),
            _ => {}
        }
    }

    /// Returns the source of random numbers, which a copy for another run must replace.
    pub fn rng_factory_mut(&mut self) -> &mut RngFactory {
        &mut self.streams
    }
}

impl Machine for DhcpClient {
    type Input<'a> = ClientInput<'a>;
    type Output = ClientOutput;

    fn handle(&mut self, input: ClientInput<'_>, now: Now, out: &mut Outbox<ClientOutput>) {
        match input {
            ClientInput::Start { remembered } => self.start(remembered, now, out),
            ClientInput::ShutDown => {
                if self.profile.releases_at_shutdown {
                    self.release(now, out);
                }
                self.idle_in(LeasePhase::Off);
            }
            ClientInput::Datagram { bytes } => self.on_datagram(bytes, now, out),
            ClientInput::AddressInUse { address } => self.on_address_in_use(address, now, out),
            ClientInput::RouterAnswered if self.phase == LeasePhase::AskingRouter => {
                self.check(LeaseOrigin::Kept, now, out);
            }

            ClientInput::LinkUp if self.profile.senses_link && self.phase != LeasePhase::Off => {
                let lease = self.lease.take();
                self.start(lease, now, out);
            }
            ClientInput::RouterAnswered | ClientInput::LinkUp => {}
            ClientInput::Renew if self.phase.has_address() => {
                self.enter_and_send(LeasePhase::Renewing, now, out)
            }
            ClientInput::Renew => self.discover(now, out),
            ClientInput::Release => {
                self.release(now, out);
                self.idle_in(LeasePhase::Off);
            }
        }
    }

    fn on_deadline(&mut self, now: Now, out: &mut Outbox<ClientOutput>) {
        if self.deadline <= now.time && self.deadline != SimTime::MAX {
            self.on_phase_deadline(now, out);
        }
    }

    fn next_deadline(&self) -> Option<SimTime> {
        (self.deadline != SimTime::MAX).then_some(self.deadline)
    }
}
