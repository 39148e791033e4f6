//! The periods in which DHCP clients had no leased address.

use crate::host::client::ClientProtocolEvent;
use crate::machines::client::{LeaseOrigin, LossReason};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::distribution::{Distribution, WaitEnd};
use winstorm_scenario::{Detail, Recording};
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;

#[derive(Clone, Default)]
pub(crate) struct ClientHistory {
    /// The running clients that have no leased address.
    pub waiting: SortedMap<HostId, Wait>,
    /// The lengths of the waits that have ended.
    pub wait_times: Distribution,
    /// The longest wait that has ended.
    pub longest_wait: Option<Wait>,
    /// The waits that have ended and were [outages](Wait::is_outage).
    pub outages: Vec<Wait>,
    /// The first time that a running client lost its address, as a wait that ends at once.
    pub first_loss: Option<Wait>,
    /// The number of addresses that running clients have lost.
    pub losses: u64,
    /// The number of new leases. They are counted here, because a server repeats its event if its
    /// reply is lost.
    pub new_leases: u64,
    /// The clients that have a leased address.
    served: SortedSet<HostId>,
    /// The number of clients with a leased address over time, in seconds.
    pub served_series: Vec<(f64, f64)>,
    /// The time at which a server last confirmed each client's lease. Kept at [`Detail::Answers`].
    pub confirmed: SortedMap<HostId, SimTime>,
}

/// A period in which a running client has no leased address.
#[derive(Copy, Clone)]
pub(crate) struct Wait {
    pub client: HostId,
    pub subnet: SubnetId,
    pub since: SimTime,
    /// The end, or `None` if the client is still waiting.
    pub until: Option<SimTime>,
    /// The address that the client last lost in this period, and the reason.
    pub loss: Option<(Ipv4Addr, LossReason)>,
    /// The time at which the client last gave up because no server responded.
    pub gave_up: Option<SimTime>,
}

impl Wait {
    /// Returns `true` if the client lost its address or found no server, unlike one that merely
    /// boots or moves.
    pub(crate) fn is_outage(&self) -> bool {
        self.loss.is_some() || self.gave_up.is_some()
    }

    /// Returns the length of the wait, which is measured up to `now` if it has not ended.
    pub(crate) fn length(&self, now: SimTime) -> SimDuration {
        self.until.unwrap_or(now).since(self.since)
    }
}

impl ClientHistory {
    pub(super) fn record(
        &mut self,
        host: HostId,
        event: ClientProtocolEvent,
        run: &mut Recording<'_>,
    ) {
        let now = run.now;
        match event {
            ClientProtocolEvent::Starts | ClientProtocolEvent::Carried(false) => {
                self.wait_of(host, run).subnet = run.world.host(host).subnet();
            }
            ClientProtocolEvent::Carried(true) => self.address_acquired(host, now),
            ClientProtocolEvent::Has(address, server, origin) => {
                self.address_acquired(host, now);
                if origin == LeaseOrigin::New {
                    self.new_leases += 1;
                }
                if origin == LeaseOrigin::Kept {
                    let text = format!(
                        "keeps {address}, although its DHCP server {server} does not respond"
                    );
                    run.note(host, text);
                } else if run.detail >= Detail::Answers {
                    self.confirmed.insert(host, now);
                }
            }
            ClientProtocolEvent::Private(address) => {
                run.note(host, format!("assigns itself the private address {address}"));
            }
            ClientProtocolEvent::Lost(address, LossReason::Released) => {
                self.set_served(host, false, now);
                run.note(host, format!("releases {address}"));
            }
            ClientProtocolEvent::Lost(address, reason) => {
                let wait = self.wait_of(host, run);
                wait.loss = Some((address, reason));
                let loss = Wait { until: Some(now), ..*wait };
                self.first_loss.get_or_insert(loss);
                self.losses += 1;
                run.note(host, format!("loses {address}: {}", describe_loss(reason)));
            }
            ClientProtocolEvent::NoServer => {
                // The client retries every few minutes, so the timeline shows only its first failure.
                if self.wait_of(host, run).gave_up.replace(now).is_none() {
                    run.note(host, "finds no DHCP server".into());
                }
            }
        }
    }

    pub(super) fn host_stopped(&mut self, host: HostId, now: SimTime) {
        self.set_served(host, false, now);
        self.end_wait(host, now, WaitEnd::CutShort);
    }

    fn address_acquired(&mut self, host: HostId, now: SimTime) {
        self.set_served(host, true, now);
        self.end_wait(host, now, WaitEnd::Fulfilled);
    }

    /// Returns the wait of a client that has no leased address, and begins one if necessary.
    fn wait_of(&mut self, client: HostId, run: &Recording<'_>) -> &mut Wait {
        self.set_served(client, false, run.now);
        let subnet = run.world.host(client).subnet();
        let new = Wait { client, subnet, since: run.now, until: None, loss: None, gave_up: None };
        self.waiting.entry(client).or_insert(new)
    }

    fn end_wait(&mut self, host: HostId, now: SimTime, end: WaitEnd) {
        let Some(mut wait) = self.waiting.remove(&host) else { return };
        wait.until = Some(now);
        self.wait_times.record_wait(wait.length(now), end);
        if wait.is_outage() {
            self.outages.push(wait);
        }
        if self.longest_wait.is_none_or(|longest| longest.length(now) <= wait.length(now)) {
            self.longest_wait = Some(wait);
        }
    }

    fn set_served(&mut self, host: HostId, is_served: bool, now: SimTime) {
        let has_changed =
            if is_served { self.served.insert(host) } else { self.served.remove(&host) };
        if has_changed {
            self.served_series.push((now.as_secs_f64(), self.served.len() as f64));
        }
    }
}

fn describe_loss(reason: LossReason) -> &'static str {
    match reason {
        LossReason::Expired => "the lease expired",
        LossReason::Refused => "a DHCP server refused the lease",
        LossReason::InUse => "another host is using the address",
        LossReason::Released => "the lease was released",
        LossReason::Moved => "the host has moved",
    }
}
