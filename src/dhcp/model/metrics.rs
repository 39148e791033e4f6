//! DHCP metrics: how long hosts go without an address, and counts of server events.

use super::checks::{DhcpSetup, RelayFact, ServerFact, facts};
use super::client::ClientProtocolEvent;
use super::server::ServerStartFailed;
use crate::{LeaseOrigin, LossReason, Refusal, ServerEvent};
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::cost::Period;
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::{Collector, Heading, Readings};
use winstorm_scenario::{Plan, Setup};
use winstorm_sim::{HostEvent, HostEventKind, HostId, ProtocolEvent};

metrics! {
    ADDRESS_TIME = each "dhcp.address_time", "Time to get an address", "s", Less, always, Headline,
        "The time from when a host started or lost its address until a DHCP server gave it one. \
         If the host never got an address, the time until it went down or the run ended.";
    WITHOUT = latest "dhcp.hosts_without_address", "Hosts without a lease at the end",
        "hosts", Less, always, Cost,
        "The number of hosts that were running at the end of the run and had no address from a \
         DHCP server.";
    LEASES = "dhcp.leases", "New DHCP leases", "1", Neither, always,
        "The number of leases that servers granted to clients that had no lease.";
    RENEWALS = "dhcp.renewals", "DHCP lease renewals", "1", Neither, always,
        "The number of leases that servers renewed.";
    LOST = "dhcp.addresses_lost", "Addresses lost by running hosts", "1", Less, always, Cost,
        "The number of addresses that running hosts lost because the lease expired, a server \
         refused it, or the address was found to be in use.";
    REFUSED = "dhcp.requests_refused", "DHCP requests refused", "1", Less, always,
        "The number of requests that servers refused with a DHCPNAK.";
    EXHAUSTED = "dhcp.requests_without_free_address", "DHCP requests to a full scope",
        "1", Less, always, Cost,
        "The number of requests that a server did not answer because its scope had no free \
         address.";
    CONFLICTS = "dhcp.conflicts", "Address conflicts", "1", Less, always, Cost,
        "The number of addresses that were found to be in use by a host to which no server had \
         leased them.";
}

impl ProtocolEvent for ClientProtocolEvent {}
impl ProtocolEvent for ServerEvent {}
impl ProtocolEvent for ServerStartFailed {}

/// Creates the DHCP collector, or returns `None` if the plan does not use DHCP.
pub(super) fn collector(plan: &Arc<Plan>) -> Option<Box<dyn Collector>> {
    let relays = facts::<RelayFact>(plan).map(|it| it.0);
    let providers = ServerFact::of(plan).map(|it| it.0).chain(relays).flatten();
    let providers = providers.copied().collect();
    DhcpSetup
        .is_used_by(plan)
        .then(|| Box::new(DhcpCollector { providers, ..DhcpCollector::default() }) as _)
}

#[derive(Default)]
struct DhcpCollector {
    /// The hosts that run DHCP servers or relay agents.
    providers: Vec<HostId>,
    /// The running hosts without an address, and when each began to wait.
    waiting: SortedMap<HostId, SimTime>,
    times: Distribution,
    /// The waiting hosts that lost their address or found no server, unlike those that merely boot.
    deprived: SortedSet<HostId>,
    /// The finished waits of such hosts.
    outages: Vec<(Period, HostId)>,
    counts: SortedMap<&'static str, u64>,
    /// The waiting hosts that have already been reported as finding no server.
    reported_no_server: SortedSet<HostId>,
    /// The hosts that have a leased address.
    served: SortedSet<HostId>,
    /// The number of hosts with a leased address over time, in seconds.
    series: Vec<(f64, f64)>,
    /// The kinds of event that have already been reported for each server.
    reported: SortedSet<(HostId, &'static str)>,
    /// Whether any DHCP event has occurred in this run.
    seen: bool,
}

impl DhcpCollector {
    fn end_wait(&mut self, host: HostId, at: SimTime) {
        self.reported_no_server.remove(&host);
        let since = self.waiting.remove(&host);
        self.times.record_since(since, at);
        if self.deprived.remove(&host) {
            self.outages.extend(since.map(|since| ((since, Some(at)), host)));
        }
    }

    fn address_acquired(&mut self, host: HostId, at: SimTime) {
        self.end_wait(host, at);
        if self.served.insert(host) {
            self.add_point(at);
        }
    }

    fn address_lost(&mut self, host: HostId, at: SimTime) {
        if self.served.remove(&host) {
            self.add_point(at);
        }
    }

    fn add_point(&mut self, at: SimTime) {
        self.series.push((at.as_secs_f64(), self.served.len() as f64));
    }
}

fn describe_loss(why: LossReason) -> &'static str {
    match why {
        LossReason::Expired => "the lease expired",
        LossReason::Refused => "a DHCP server refused the lease",
        LossReason::InUse => "another host is using the address",
        LossReason::Released => "the lease was released",
        LossReason::Moved => "the host has moved",
    }
}

impl Collector for DhcpCollector {
    fn on_event(&mut self, &HostEvent { at, host, kind: what }: &HostEvent<'_>) -> Option<String> {
        if let HostEventKind::Down(_) = what {
            self.address_lost(host, at);
            self.end_wait(host, at);
        }
        if let Some(protocol_event) = what.protocol_event::<ClientProtocolEvent>() {
            self.seen = true;
            return match *protocol_event {
                ClientProtocolEvent::Carried(true) => {
                    self.address_acquired(host, at);
                    None
                }
                ClientProtocolEvent::Starts | ClientProtocolEvent::Carried(false) => {
                    self.address_lost(host, at);
                    self.waiting.entry(host).or_insert(at);
                    None
                }
                ClientProtocolEvent::Has(address, server, how) => {
                    self.address_acquired(host, at);
                    *self.counts.entry(LEASES.name).or_default() +=
                        u64::from(how == LeaseOrigin::New);
                    (how == LeaseOrigin::Kept).then(|| {
                        format!(
                            "keeps {address}, although its DHCP server {server} does not respond"
                        )
                    })
                }
                ClientProtocolEvent::Private(address) => {
                    Some(format!("assigns itself the private address {address}"))
                }
                ClientProtocolEvent::Lost(address, LossReason::Released) => {
                    self.address_lost(host, at);
                    Some(format!("releases {address}"))
                }
                ClientProtocolEvent::Lost(address, why) => {
                    self.address_lost(host, at);
                    self.waiting.entry(host).or_insert(at);
                    self.deprived.insert(host);
                    *self.counts.entry(LOST.name).or_default() += 1;
                    Some(format!("loses {address}: {}", describe_loss(why)))
                }
                // Report this only once, since the client retries every few minutes.
                ClientProtocolEvent::NoServer => {
                    self.deprived.insert(host);
                    self.reported_no_server.insert(host).then(|| "finds no DHCP server".to_string())
                }
            };
        }
        if what.protocol_event::<ServerStartFailed>().is_some() {
            return Some("cannot start DHCP: the lease file is unreadable".into());
        }
        let event = what.protocol_event::<ServerEvent>()?;
        self.seen = true;
        let (kind, text) = match event {
            ServerEvent::Leased { renewed: true, .. } => (RENEWALS.name, None),
            ServerEvent::Refused { address, reason: why, .. } => {
                let why = match why {
                    Refusal::WrongSubnet => "the address belongs to another subnet",
                    Refusal::Taken => "the address belongs to another client",
                    Refusal::NotGivenOut => "this server does not lease that address",
                };
                (REFUSED.name, Some(format!("refuses a request for {address}: {why}")))
            }
            ServerEvent::Exhausted { scope } => (
                EXHAUSTED.name,
                Some(format!("has no free addresses left in scope {}", scope.address)),
            ),
            ServerEvent::InUse { address, .. } => {
                (CONFLICTS.name, Some(format!("detects that {address} is already in use")))
            }
            ServerEvent::NearlyFull { scope, used, size } => {
                let text =
                    format!("has leased {used} of the {size} addresses in scope {}", scope.address);
                ("nearly full", Some(text))
            }
            ServerEvent::NoScope { at } => ("no scope", Some(format!("has no scope for {at}"))),
            ServerEvent::TornFile { bytes } => (
                "torn",
                Some(format!(
                    "finds an incomplete write in its lease file: {bytes} bytes are lost"
                )),
            ),
            ServerEvent::WriteFailed => {
                let text = "cannot write its lease file, so the client gets no response";
                ("write failed", Some(text.into()))
            }
            // New leases are counted at the client, because a server repeats the event if its reply
            // is lost.
            ServerEvent::Leased { renewed: false, .. }
            | ServerEvent::Offered { .. }
            | ServerEvent::NotKnown { .. }
            | ServerEvent::ChoseOther { .. }
            | ServerEvent::Released { .. }
            | ServerEvent::Freed { .. }
            | ServerEvent::Damaged(_) => return None,
        };
        *self.counts.entry(kind).or_default() += 1;
        // Report each kind of event once per server, since it recurs for every client.
        text.filter(|_| self.reported.insert((host, kind)))
    }

    fn end(&mut self, end: SimTime, out: &mut Readings) {
        if !self.seen {
            return;
        }
        out.steps("addresses", "hosts with a leased address", "hosts", self.series.clone());
        let open = self
            .deprived
            .iter()
            .filter_map(|&host| Some(((*self.waiting.get(&host)?, None), host)));
        let outages = self.outages.drain(..).chain(open);
        let outages =
            outages.map(|(period, host)| (period, [&[host], &self.providers[..]].concat()));
        out.interrupted("Host without a leased address".into(), outages.collect());
        let out = out.under(Heading::NAMES);
        let without = self.waiting.len();
        for (host, since) in std::mem::take(&mut self.waiting) {
            match self.deprived.contains(&host) {
                true => self.times.record_open(end.since(since)),
                false => self.times.record_pending(end.since(since)),
            }
        }
        out.extend(ADDRESS_TIME.summarize(&[], &self.times));
        out.push(WITHOUT.count(&[], without as f64));
        for metric in [&LEASES, &RENEWALS, &LOST, &REFUSED, &EXHAUSTED, &CONFLICTS] {
            let counted = self.counts.get(metric.name).copied().unwrap_or(0);
            out.push(metric.count(&[], counted as f64));
        }
    }
}
