//! The phases of the DHCP client and the transitions between them.
//!
//! | phase | sends | at the deadline | next phase |
//! | --- | --- | --- | --- |
//! | `Selecting` | DISCOVER | retransmit until out of retries | a private address, or a pause |
//! | `Requesting` | REQUEST for an offer | retransmit until out of retries | `Selecting` |
//! | `Rebooting` | REQUEST for the old address | retransmit until out of retries | the old lease, or `AskingRouter` |
//! | `AskingRouter` | a ping | no reply came | `Selecting`, without the old lease |
//! | `Checking` | ARP for the address | the address is free | `Bound` |
//! | `Bound` | | T1 | `Renewing` |
//! | `Unconfirmed` (bound without a server's confirmation) | broadcast REQUEST | retransmit after each pause, until T1 | `Renewing` |
//! | `Renewing` | REQUEST to the server | retransmit after half the time to T2, until T2 | `Rebinding` |
//! | `Rebinding` | broadcast REQUEST | retransmit after half the time left, until expiry | `Selecting`, or a pause |
//! | `CheckingPrivate` | ARP for a private address | the address is free | `Pausing` |
//! | `Pausing` | | the pause ends | `Selecting` |

use super::DhcpClient;
use super::io::{ClientOutput, LeaseOrigin, LossReason};
use super::lease::Lease;
use crate::machines::client_id::ClientId;
use crate::machines::injected_bugs::DhcpClientInjectedBug;
use crate::machines::message::{DhcpMessage, HardwareAddress};
use dhcproto::v4::{MessageType, OptionCode};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{Now, Outbox, SimDuration, SimTime};

type ClientOut = Outbox<ClientOutput>;

/// The space for options in a client message, in bytes. A client sends so few that they always fit.
const OPTIONS_MAX: usize = 308;

/// The number of private addresses to try before pausing (RFC 3927 section 9, MAX_CONFLICTS).
const CONFLICTS_MAX: u8 = 10;

/// The minimum delay between requests, however short the lease or the configured intervals are.
const WAIT_MIN: SimDuration = SimDuration::from_secs(1);

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum LeasePhase {
    Off,
    Selecting,
    Requesting,
    Rebooting,
    AskingRouter,
    Checking(LeaseOrigin),
    Bound,
    Unconfirmed,
    Renewing,
    Rebinding,
    CheckingPrivate,
    Pausing,
}

impl LeasePhase {
    pub(super) fn has_address(self) -> bool {
        use LeasePhase::{Bound, Rebinding, Renewing, Unconfirmed};
        matches!(self, Bound | Unconfirmed | Renewing | Rebinding)
    }

    pub(super) fn waits_for_answer(self) -> bool {
        use LeasePhase::{Rebinding, Rebooting, Renewing, Requesting, Selecting, Unconfirmed};
        matches!(self, Selecting | Requesting | Rebooting | Unconfirmed | Renewing | Rebinding)
    }
}

impl DhcpClient {
    pub(super) fn start(&mut self, remembered: Option<Lease>, now: Now, out: &mut ClientOut) {
        self.requested_address =
            remembered.as_ref().map_or(Ipv4Addr::UNSPECIFIED, |lease| lease.address);
        self.lease = remembered.filter(|lease| !lease.left(lease.duration_secs, now).is_zero());
        self.private = None;
        self.declines = 0;
        if self.lease.is_some() {
            self.enter_and_send(LeasePhase::Rebooting, now, out)
        } else {
            self.discover(now, out)
        }
    }

    /// Enters `phase` without a deadline, so that the client is idle until the next input.
    pub(super) fn idle_in(&mut self, phase: LeasePhase) {
        self.phase = phase;
        self.deadline = SimTime::MAX;
    }

    pub(super) fn discover(&mut self, now: Now, out: &mut ClientOut) {
        self.lease = None;
        self.began = now.time;
        self.enter_and_send(LeasePhase::Selecting, now, out);
    }

    /// Enters `phase` and sends its first message.
    pub(super) fn enter_and_send(&mut self, phase: LeasePhase, now: Now, out: &mut ClientOut) {
        self.phase = phase;
        self.tries = 0;
        // A request for an offer keeps the offer's transaction id (RFC 2131 4.4.1).
        if phase != LeasePhase::Requesting {
            self.xid = self.draw(|stream| stream.next_u64() as u32);
        }
        // Rebinding keeps counting `secs` from the start of renewal.
        if matches!(phase, LeasePhase::Rebooting | LeasePhase::Renewing) {
            self.began = now.time;
        }
        self.transmit(now, out);
    }

    /// Sends the current phase's message and sets the deadline for a reply.
    fn transmit(&mut self, now: Now, out: &mut ClientOut) {
        let (kind, to) = match self.phase {
            LeasePhase::Selecting => (MessageType::Discover, Ipv4Addr::BROADCAST),
            LeasePhase::Renewing => {
                let server = self.lease.as_ref().map_or(Ipv4Addr::BROADCAST, |lease| lease.server);
                (MessageType::Request, server)
            }
            _ => (MessageType::Request, Ipv4Addr::BROADCAST),
        };
        let mut message = self.message(kind, now);
        let options = &mut message.options;
        if message.client.is_unspecified() && !self.requested_address.is_unspecified() {
            options.set_address(OptionCode::RequestedIpAddress, self.requested_address);
        }
        if self.phase == LeasePhase::Requesting {
            options.set_address(OptionCode::ServerIdentifier, self.server);
        }
        if self.host_name.length > 0 {
            options
                .set(OptionCode::Hostname, &self.host_name.bytes[..self.host_name.length.into()]);
        }
        if !self.profile.vendor_class.is_empty() {
            options.set(OptionCode::ClassIdentifier, self.profile.vendor_class.as_bytes());
        }
        options.set(OptionCode::ParameterRequestList, self.profile.wants);
        self.send(&message, to, out);
        self.deadline = now.time + self.wait(now);
    }

    /// Creates a message with the fields that all client messages share.
    fn message(&self, kind: MessageType, now: Now) -> DhcpMessage {
        let hardware = HardwareAddress::ethernet(self.adapter);
        let mut message = DhcpMessage::request(kind, self.xid, hardware);
        message.secs = now.time.since(self.began).secs().try_into().unwrap_or(u16::MAX);
        if let Some(lease) = self.lease() {
            message.client = lease.address;
        } else {
            message.broadcast = self.profile.broadcast;
        }
        let id = ClientId::from_hardware(hardware);
        message.options.set(OptionCode::ClientIdentifier, id.as_bytes());
        message
    }

    fn send(&self, message: &DhcpMessage, to: Ipv4Addr, out: &mut ClientOut) {
        let bytes = out.write(|bytes| _ = message.encode(OPTIONS_MAX, bytes));
        out.push(ClientOutput::Send { from: message.client, to, bytes });
    }

    /// Returns how long the current phase waits for a reply.
    fn wait(&mut self, now: Now) -> SimDuration {
        let end = match (&self.lease, self.phase) {
            (Some(lease), LeasePhase::Unconfirmed) => {
                return self.profile.pause.min(lease.left(lease.renewal_secs, now)).max(WAIT_MIN);
            }
            (Some(lease), LeasePhase::Renewing) => lease.left(lease.rebinding_secs, now),
            (Some(lease), LeasePhase::Rebinding) => lease.left(lease.duration_secs, now),
            _ => {
                let wait = self.profile.waits[usize::from(self.tries)];
                let jitter = self.profile.jitter;
                return (wait + self.draw(|stream| stream.duration(SimDuration::ZERO, jitter * 2)))
                    .saturating_sub(jitter);
            }
        };
        // RFC 2131 4.4.5: wait half of the remaining time, but at least one minute.
        (end / 2).max(self.profile.renew_wait_min.max(WAIT_MIN)).min(end)
    }

    /// Handles the expiry of the current phase's deadline.
    pub(super) fn on_phase_deadline(&mut self, now: Now, out: &mut ClientOut) {
        match self.phase {
            LeasePhase::Off => unreachable!("a client that is off has no deadline"),
            LeasePhase::Selecting | LeasePhase::Requesting | LeasePhase::Rebooting => {
                self.tries += 1;
                if usize::from(self.tries) >= self.profile.waits.len() {
                    return self.no_answer(now, out);
                }
                if self.profile.forgets_tries && self.phase == LeasePhase::Selecting {
                    self.xid = self.draw(|stream| stream.next_u64() as u32);
                }
                self.transmit(now, out);
            }
            LeasePhase::AskingRouter => {
                self.lose(LossReason::Moved, out);
                self.discover(now, out);
            }
            LeasePhase::Checking(origin) => self.use_lease(origin, now, out),
            LeasePhase::Bound
            | LeasePhase::Unconfirmed
            | LeasePhase::Renewing
            | LeasePhase::Rebinding => self.age(now, out),
            LeasePhase::CheckingPrivate => {
                if let Some(address) = self.private {
                    out.push(ClientOutput::Private { address });
                }
                self.wait_in(LeasePhase::Pausing, self.profile.pause, now);
            }
            LeasePhase::Pausing => self.discover(now, out),
        }
    }

    /// Enters `phase`, whose deadline is `wait` from now.
    fn wait_in(&mut self, phase: LeasePhase, wait: SimDuration, now: Now) {
        self.phase = phase;
        self.deadline = now.time + wait;
    }

    /// Gives up the current phase after all retransmissions went unanswered.
    fn no_answer(&mut self, now: Now, out: &mut ClientOut) {
        match self.phase {
            LeasePhase::Requesting => self.discover(now, out),
            LeasePhase::Rebooting => {
                let options = self.lease.as_ref().map(|lease| &lease.options);
                let router = options.and_then(|options| options.routers.first().copied());
                match router.filter(|_| self.profile.asks_gateway) {
                    Some(router) => {
                        self.wait_in(LeasePhase::AskingRouter, self.profile.probe_wait, now);
                        out.push(ClientOutput::PingRouter { router });
                    }
                    None => self.check(LeaseOrigin::Kept, now, out),
                }
            }
            _ => {
                out.push(ClientOutput::NoServer);
                if self.profile.private_address && self.private.is_none() {
                    self.tries = 0;
                    return self.choose_private(now, out);
                }
                self.wait_in(LeasePhase::Pausing, self.profile.pause, now);
            }
        }
    }

    /// Picks and probes a random address in 169.254/16, excluding the first and last 256 (RFC 3927
    /// 2.1).
    fn choose_private(&mut self, now: Now, out: &mut ClientOut) {
        let [high, low] = self.draw(|stream| stream.between(0x0100, 0xFEFF) as u16).to_be_bytes();
        let address = Ipv4Addr::new(169, 254, high, low);
        self.private = Some(address);
        self.wait_in(LeasePhase::CheckingPrivate, self.profile.probe_wait, now);
        out.push(ClientOutput::ProbeAddress { address });
    }

    /// Accepts the first offer, without waiting for a better one.
    pub(super) fn on_offer(&mut self, offer: &DhcpMessage, now: Now, out: &mut ClientOut) {
        let Some(server) = offer.server() else { return };
        if offer.yours.is_unspecified() {
            return;
        }
        self.requested_address = offer.yours;
        self.server = server;
        self.enter_and_send(LeasePhase::Requesting, now, out);
    }

    pub(super) fn on_ack(&mut self, ack: &DhcpMessage, now: Now, out: &mut ClientOut) {
        let Some(mut lease) = Lease::read(ack, now) else { return };
        if let Some(before) = self.lease().filter(|before| before.address == lease.address) {
            if self.profile.node_type_at_start {
                let options = Arc::make_mut(&mut lease.options);
                options.node_type = before.options.node_type;
                options.scope = before.options.scope.clone();
            }
            self.lease = Some(lease);
            return self.use_lease(LeaseOrigin::Renewed, now, out);
        }
        let again = self.phase == LeasePhase::Rebooting && self.requested_address == lease.address;
        self.lease = Some(lease);
        self.check(if again { LeaseOrigin::Renewed } else { LeaseOrigin::New }, now, out);
    }

    /// Starts to use the lease. If the profile requires it, first checks that no other host has the
    /// address.
    pub(super) fn check(&mut self, origin: LeaseOrigin, now: Now, out: &mut ClientOut) {
        let lease = self.lease.as_ref().expect("this phase has a lease");
        if !self.profile.checks_address {
            return self.use_lease(origin, now, out);
        }
        out.push(ClientOutput::ProbeAddress { address: lease.address });
        self.wait_in(LeasePhase::Checking(origin), self.profile.probe_wait, now);
    }

    fn use_lease(&mut self, origin: LeaseOrigin, now: Now, out: &mut ClientOut) {
        let lease = self.lease.as_ref().expect("this phase has a lease");
        self.requested_address = lease.address;
        self.private = None;
        self.declines = 0;
        out.push(ClientOutput::Configured { lease: lease.clone(), origin });
        // A client that got no reply at start-up tries again after a pause (Q238917).
        let (phase, pause) = match origin {
            LeaseOrigin::Kept => (LeasePhase::Unconfirmed, self.profile.pause),
            _ => (LeasePhase::Bound, SimDuration::MAX),
        };
        let wait = lease.left(lease.renewal_secs, now).min(pause).max(WAIT_MIN);
        self.wait_in(phase, wait, now);
    }

    /// Takes the action that the lease's age calls for: renewing with the original server, asking
    /// any server (rebinding), or giving up the expired address.
    ///
    /// The age is measured by the host's clock, so setting that clock forward can end a lease.
    fn age(&mut self, now: Now, out: &mut ClientOut) {
        let lease = self.lease.as_ref().expect("this phase has a lease");
        let left = |seconds| lease.left(seconds, now);
        let ignores_expiry =
            self.profile.injected_bugs.contains(&DhcpClientInjectedBug::KeepsExpiredAddress);
        if left(lease.duration_secs).is_zero() && ignores_expiry {
            self.enter_and_send(LeasePhase::Rebinding, now, out);
            self.deadline = now.time + self.profile.pause;
        } else if left(lease.duration_secs).is_zero() {
            self.lose(LossReason::Expired, out);
            if self.profile.pause_after_end.is_zero() {
                self.discover(now, out);
            } else {
                self.wait_in(LeasePhase::Pausing, self.profile.pause_after_end, now);
            }
        } else if left(lease.rebinding_secs).is_zero() {
            self.retry_in(LeasePhase::Rebinding, now, out);
        } else if left(lease.renewal_secs).is_zero() {
            self.retry_in(LeasePhase::Renewing, now, out);
        } else if self.phase == LeasePhase::Unconfirmed {
            self.enter_and_send(LeasePhase::Unconfirmed, now, out);
        } else {
            self.deadline = now.time + left(lease.renewal_secs);
        }
    }

    /// Sends the message of `phase`, as a retransmission if the client is already in that phase.
    fn retry_in(&mut self, phase: LeasePhase, now: Now, out: &mut ClientOut) {
        if self.phase == phase {
            self.transmit(now, out)
        } else {
            self.enter_and_send(phase, now, out)
        }
    }

    pub(super) fn on_nak(&mut self, now: Now, out: &mut ClientOut) {
        self.lose(LossReason::Refused, out);
        self.requested_address = Ipv4Addr::UNSPECIFIED;
        self.discover(now, out);
    }

    /// Discards the lease and reports the loss of the address, whether it was in use or about to
    /// be.
    fn lose(&mut self, reason: LossReason, out: &mut ClientOut) {
        let address = self.lease.take().map_or(self.requested_address, |lease| lease.address);
        out.push(ClientOutput::Lost { address, reason });
    }

    pub(super) fn on_address_in_use(&mut self, address: Ipv4Addr, now: Now, out: &mut ClientOut) {
        match (self.phase, &self.lease) {
            (LeasePhase::CheckingPrivate | LeasePhase::Pausing, _)
                if self.private == Some(address) =>
            {
                self.tries += 1;
                if self.tries < CONFLICTS_MAX {
                    return self.choose_private(now, out);
                }
                self.private = None;
                self.wait_in(LeasePhase::Pausing, self.profile.pause, now);
            }
            (LeasePhase::Checking(_), Some(lease)) if lease.address == address => {
                let mut message = self.message(MessageType::Decline, now);

                message.options.set_address(OptionCode::RequestedIpAddress, address);
                message.options.set_address(OptionCode::ServerIdentifier, lease.server);
                self.send(&message, Ipv4Addr::BROADCAST, out);
                self.lose(LossReason::InUse, out);
                self.requested_address = Ipv4Addr::UNSPECIFIED;
                self.declines = self.declines.saturating_add(1);
                if self.profile.declines_max.is_some_and(|most| self.declines >= most) {
                    return self.idle_in(LeasePhase::Off);
                }
                self.wait_in(LeasePhase::Pausing, self.profile.declined_pause, now);
            }
            _ => {}
        }
    }

    pub(super) fn release(&mut self, now: Now, out: &mut ClientOut) {
        let Some(server) = self.lease().map(|lease| lease.server) else { return };
        self.xid = self.draw(|stream| stream.next_u64() as u32);
        let mut message = self.message(MessageType::Release, now);
        message.secs = 0;
        message.options.set_address(OptionCode::ServerIdentifier, server);
        self.send(&message, server, out);
        self.lose(LossReason::Released, out);
    }
}
