//! The server's handling of each DHCP message type (RFC 2131 4.3).

use super::answers::ServerOut;
use super::io::{Refusal, ServerEvent, ServerOutput};
use super::lease_file::StoredLease;
use super::pool::Availability;
use super::{DhcpServer, HeldReply, PendingProbe, Request};
use crate::machines::injected_bugs::DhcpServerInjectedBug;
use crate::machines::message::DhcpMessage;
use dhcproto::v4::{MessageType, OptionCode};
use std::net::Ipv4Addr;
use winstorm_base::{Now, SimDuration, WallTime};

/// The maximum value of ConflictDetectionAttempts (Q161430).
const PROBES_MAX: u8 = 5;

impl DhcpServer {
    /// Handles a DHCPDISCOVER by offering the client's existing address, else the requested one,
    /// else the lowest free one (RFC 2131 4.3.1).
    pub(super) fn discover(&mut self, req: Request<'_>, now: Now, out: &mut ServerOut) {
        // The offer answers the message that started the pings, so a client that uses a new
        // transaction id for each retry never accepts it (Q147872).
        if self.probing_clients.contains(req.client) {
            return;
        }

        let segment: Vec<usize> = self.scopes_on_segment(req.scope).collect();
        for &scope in &segment {
            self.reclaim(scope, now, out);
        }
        let own = segment.iter().find_map(|&scope| Some((scope, self.own_address(scope, &req)?)));
        let requested = req.message.requested().and_then(|address| {
            let scope = *segment.iter().find(|&&scope| self.subnet(scope).contains(address))?;
            let availability = self.availability(scope, address, &req);
            (availability == Availability::Free).then_some((scope, address))
        });
        let Some((scope, address)) = own.or(requested).or_else(|| self.next_free(&segment)) else {
            let scope = self.subnet(req.scope);
            return out.push(ServerOutput::Observe(ServerEvent::Exhausted { scope }));
        };

        let profile = &self.config.profile;
        let probes = profile.probes.min(PROBES_MAX);
        let until = now.time + profile.probe_wait * probes.into();
        // An address that is already leased is not pinged (Q161430).
        if probes == 0 || self.pools[scope].lease(address).is_some() {
            return self.offer(Request { scope, ..req }, address, now, out);
        }

        // Hold the address, so that it is not offered to another client during the pings.
        let held_until = until + self.config.profile.offer_hold;
        self.pools.update(scope, |pool| pool.offer(address, req.client, held_until));
        assert!(self.probing.back().is_none_or(|last| last.until <= until));
        self.probing_clients.insert(req.client.clone());
        self.probing.push_back(PendingProbe {
            address,
            client: req.client.clone(),
            until,
            interface: req.interface,
            request: req.message.clone(),
        });
        out.push(ServerOutput::Probe { address, attempts: probes });
    }

    /// Returns the address in `scope` that is already leased to, offered to or reserved for the
    /// requesting client. Returns `None` if there is no such address, or if it is no longer
    /// available to that client.
    fn own_address(&self, scope: usize, req: &Request<'_>) -> Option<Ipv4Addr> {
        let address = self.pools[scope].address_of(req.client)?;
        (self.availability(scope, address, req) == Availability::Own).then_some(address)
    }

    fn next_free(&mut self, segment: &[usize]) -> Option<(usize, Ipv4Addr)> {
        let pools = &mut self.pools;
        let scopes = &self.config.scopes;
        segment.iter().find_map(|&scope| {
            Some((scope, pools.update(scope, |pool| pool.lowest_free(&scopes[scope]))?))
        })
    }

    fn availability(&self, scope: usize, address: Ipv4Addr, req: &Request<'_>) -> Availability {
        self.pools[scope].availability(&self.config.scopes[scope], address, req.client)
    }

    /// Handles a reply to a ping: marks the address as bad and picks another one for the client.
    pub(super) fn probe_answered(&mut self, address: Ipv4Addr, now: Now, out: &mut ServerOut) {
        // The reply may arrive after the probe has timed out or was cancelled.
        let Some(index) = self.probing.iter().position(|probing| probing.address == address) else {
            return;
        };
        let PendingProbe { client, interface, request, .. } =
            self.probing.remove(index).expect("the index was just found");
        self.probing_clients.remove(&client);
        let scope = self.scope_of(address).expect("a probed address is in a scope");
        self.mark_bad(address, false, now, out);
        self.discover(Request { client: &client, scope, interface, message: &request }, now, out);
    }

    /// Offers the addresses whose pings have timed out.
    pub(super) fn finish_expired_probes(&mut self, now: Now, out: &mut ServerOut) {
        while let Some(probe) = self.probing.pop_front_if(|probe| probe.until <= now.time) {
            let PendingProbe { address, client, interface, request, .. } = probe;
            self.probing_clients.remove(&client);
            // A change of the configuration cancels all probes.
            let scope = self.scope_of(address).expect("a probed address is in a scope");
            let req = Request { client: &client, scope, interface, message: &request };
            self.offer(req, address, now, out);
        }
    }

    fn mark_bad(&mut self, address: Ipv4Addr, declined: bool, now: Now, out: &mut ServerOut) {
        let scope = self.scope_of(address).expect("an assigned address is in a scope");
        let forgets = self.has_bug(DhcpServerInjectedBug::ForgetsDecline);
        let bad_for = if forgets { SimDuration::ZERO } else { self.config.profile.bad_for };
        let lease = StoredLease { holder: None, until: Self::expiry_time(now, bad_for) };
        self.pools.update(scope, |pool| pool.store(address, lease.clone(), SimDuration::ZERO));
        self.write(address, Some(&lease), out);
        out.push(ServerOutput::Observe(ServerEvent::InUse { address, declined }));
    }

    /// Returns the time `after` from now, rounded down to whole seconds as in the lease file.
    fn expiry_time(now: Now, after: SimDuration) -> WallTime {
        let end = now.wall + after;
        if end == WallTime::NEVER { end } else { WallTime(end.secs() * 1_000_000_000) }
    }

    /// Handles a DHCPREQUEST. A client sends one to accept an offer, to confirm its address after a
    /// restart, to renew or to rebind. The server tells these cases apart by which fields are set
    /// (RFC 2131 4.3.2).
    pub(super) fn request(&mut self, req: Request<'_>, now: Now, out: &mut ServerOut) {
        let request = req.message;
        let chosen = req.message.server();
        if let Some(server) = chosen.filter(|&server| server != req.interface) {
            return self.other_chosen(req, server, out);
        }
        let Some(address) = claimed_address(request) else { return };
        let client = request.hardware;
        let segment: Vec<usize> = if self.config.profile.refuses_other_subnets {
            vec![req.scope]
        } else {
            self.scopes_on_segment(req.scope).collect()
        };
        let Some(&scope) = segment.iter().find(|&&scope| self.subnet(scope).contains(address))
        else {
            return self.refuse_if_authoritative(req, address, Refusal::WrongSubnet, out);
        };
        self.reclaim(scope, now, out);

        let req = Request { scope, ..req };
        match self.availability(scope, address, &req) {
            Availability::Own => self.lease(req, address, now, out),
            Availability::Taken if self.has_bug(DhcpServerInjectedBug::AcksTakenAddress) => {
                self.lease(req, address, now, out)
            }
            Availability::Taken => {
                // If a reservation has superseded the client's lease, the client must move and its
                // address is freed.
                self.free_if_holder(req, address, out);
                self.refuse(req, address, Refusal::Taken, out);
            }
            // The offer has expired, or the client's lease was never recorded.
            Availability::Free if chosen.is_some() || self.config.profile.adopts => {
                self.lease(req, address, now, out);
            }
            Availability::Free => {
                out.push(ServerOutput::Observe(ServerEvent::NotKnown { address, client }))
            }
            Availability::Outside => {
                self.refuse_if_authoritative(req, address, Refusal::NotGivenOut, out)
            }
        }
    }

    /// Handles a message for an inactive scope. Normally it is ignored, but some versions refuse
    /// requests (Q228597).
    pub(super) fn on_inactive_scope(&mut self, req: Request<'_>, out: &mut ServerOut) {
        let request = req.message;
        let is_for_others = request.server().is_some_and(|server| server != req.interface);
        if request.kind != MessageType::Request
            || is_for_others
            || !self.config.profile.refuses_when_off
        {
            return;
        }
        if let Some(address) = claimed_address(request) {
            self.refuse(req, address, Refusal::NotGivenOut, out);
        }
    }

    /// Withdraws the offer to a client that has accepted another server's offer (RFC 2131 3.1.4).
    fn other_chosen(&mut self, req: Request<'_>, server: Ipv4Addr, out: &mut ServerOut) {
        if self.probing_clients.remove(req.client) {
            self.probing.retain(|probing| probing.client != *req.client);
        }
        if !self.config.profile.keeps_unchosen {
            for scope in self.scopes_on_segment(req.scope) {
                let pool = &self.pools[scope];
                if let Some(address) = pool.address_of(req.client)
                    && pool.lease(address).is_none()
                {
                    self.pools.update(scope, |pool| pool.free(address));
                }
            }
        }
        let client = req.message.hardware;
        out.push(ServerOutput::Observe(ServerEvent::ChoseOther { client, server }));
    }

    /// Sends a DHCPNAK if the server is authoritative. Otherwise stays silent, because another
    /// server may have leased the address.
    fn refuse_if_authoritative(
        &mut self,
        req: Request<'_>,
        address: Ipv4Addr,
        why: Refusal,
        out: &mut ServerOut,
    ) {
        if self.config.profile.authoritative {
            return self.refuse(req, address, why, out);
        }
        let client = req.message.hardware;
        out.push(ServerOutput::Observe(ServerEvent::NotKnown { address, client }));
    }

    /// Writes the lease to disk and queues the DHCPACK until the write is durable.
    fn lease(&mut self, req: Request<'_>, address: Ipv4Addr, now: Now, out: &mut ServerOut) {
        let scope = &self.config.scopes[req.scope];
        let until = scope.lease.map_or(WallTime::NEVER, |lease| Self::expiry_time(now, lease));
        let name = req.message.options.text(OptionCode::Hostname).unwrap_or_default();
        let lease = StoredLease::held(req.client.clone(), name, until);
        let pool = &self.pools[req.scope];
        // A client that accepts an offer has no lease, whatever is still recorded here (RFC 2131
        // 4.3.2).
        let renewed = pool.lease(address).is_some() && req.message.server().is_none();
        let grace = self.config.profile.grace;
        self.pools.update(req.scope, |pool| pool.store(address, lease.clone(), grace));

        let writes = renewed || !self.has_bug(DhcpServerInjectedBug::LeaseNotWritten);
        let ticket = if writes { Some(self.write(address, Some(&lease), out)) } else { None };
        let event = ServerEvent::Leased { address, client: req.message.hardware, renewed };
        let reply = self.grant(MessageType::Ack, req, address);
        if let Some(ticket) = ticket
            && !self.has_bug(DhcpServerInjectedBug::AcksBeforeWrite)
        {
            self.held.push_back(HeldReply { ticket, interface: req.interface, reply, event });
        } else {
            self.send(req.interface, reply, out);
            out.push(ServerOutput::Observe(event));
        }
    }

    fn has_bug(&self, bug: DhcpServerInjectedBug) -> bool {
        self.config.profile.injected_bugs.contains(&bug)
    }

    /// Handles a DHCPDECLINE, by which a client reports that its new address is already in use (RFC
    /// 2131 4.3.3). The address is read from option 50. Clients that follow the older RFC 1541 put
    /// it in `ciaddr`, which some profiles ignore.
    pub(super) fn decline(&mut self, req: Request<'_>, now: Now, out: &mut ServerOut) {
        let address = match req.message.requested() {
            Some(address) => address,
            None if self.config.profile.ignores_old_decline => return,
            None => req.message.client,
        };
        let Some(scope) = self.scope_of(address) else { return };
        // Only the holder may decline an address. Otherwise any host could exhaust a scope.
        if self.availability(scope, address, &req) == Availability::Own {
            self.mark_bad(address, true, now, out);
        }
    }

    /// Handles a DHCPRELEASE (RFC 2131 4.3.4).
    pub(super) fn release(&mut self, req: Request<'_>, out: &mut ServerOut) {
        let address = req.message.client;
        if self.free_if_holder(req, address, out) {
            out.push(ServerOutput::Observe(ServerEvent::Released { address }));
        }
    }

    /// Frees `address` if it is leased to the requesting client. Returns `true` if it was.
    fn free_if_holder(&mut self, req: Request<'_>, address: Ipv4Addr, out: &mut ServerOut) -> bool {
        let Some(scope) = self.scope_of(address) else { return false };
        let pool = &self.pools[scope];
        let holder = pool.lease(address).and_then(|lease| lease.holder.as_ref());
        let is_holder = holder.is_some_and(|holder| holder.client == *req.client);
        if is_holder {
            self.pools.update(scope, |pool| pool.free(address));
            self.write(address, None, out);
        }
        is_holder
    }
}

/// Returns the address that a DHCPREQUEST asks for. It is in `ciaddr` if the client is renewing or
/// rebinding, and in option 50 otherwise.
fn claimed_address(message: &DhcpMessage) -> Option<Ipv4Addr> {
    if message.client.is_unspecified() { message.requested() } else { Some(message.client) }
}
