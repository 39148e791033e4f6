//! DHCP metrics: how long hosts go without an address, and counts of server events.

use super::checks::DhcpSetup;
use super::client::ClientNews;
use super::server::DoesNotStart;
use crate::{Lost, Obtained, Refusal, ServerEvent};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::definition::measures;
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::{Heading, Readings, Watcher};
use winstorm_scenario::{Plan, Setup};
use winstorm_sim::{Happening, HostId, News, What};

measures! {
    ADDRESS_TIME = each "dhcp.address_time", "s", Less, Nothing,
        "From the start of a host, or the loss of its address, until it had one that a server gave; if it never \
         got one, until it went down or the run ended.";
    WITHOUT = latest "dhcp.hosts_without_address", "hosts", Less, Nothing,
        "Hosts that were on at the end of the run and had no address from a server.";
    LEASES = "dhcp.leases", "1", Neither, Nothing,
        "Leases that servers gave to clients that had none.";
    RENEWALS = "dhcp.renewals", "1", Neither, Nothing,
        "Leases that servers renewed.";
    LOST = "dhcp.addresses_lost", "1", Less, Nothing,
        "Addresses that hosts lost while they were on: expired, refused, or found in use.";
    REFUSED = "dhcp.requests_refused", "1", Less, Nothing,
        "Requests that servers refused (DHCPNAK).";
    EXHAUSTED = "dhcp.requests_without_free_address", "1", Less, Nothing,
        "Requests that a server left unanswered because its scope had no free address.";
    CONFLICTS = "dhcp.conflicts", "1", Less, Nothing,
        "Addresses that somebody was found to use whom no server had given them.";
}

impl News for ClientNews {}
impl News for ServerEvent {}
impl News for DoesNotStart {}

/// Creates the DHCP collector, or returns `None` if the plan does not use DHCP.
pub(super) fn begin(plan: &Arc<Plan>) -> Option<Box<dyn Watcher>> {
    DhcpSetup.is_in(plan).then(|| Box::<DhcpMeasures>::default() as _)
}

#[derive(Default)]
struct DhcpMeasures {
    /// The running hosts without an address, and when each began to wait.
    waiting: BTreeMap<HostId, SimTime>,
    times: Distribution,
    counts: BTreeMap<&'static str, u64>,
    /// The waiting hosts that have already been reported as finding no server.
    alone: BTreeSet<HostId>,
    /// The hosts that have a leased address.
    served: BTreeSet<HostId>,
    line: Vec<(f64, f64)>,
    /// The kinds of event that have already been reported for each server.
    told: BTreeSet<(HostId, &'static str)>,
    /// Whether any DHCP event has occurred in this run.
    seen: bool,
}

impl DhcpMeasures {
    fn has(&mut self, host: HostId, at: SimTime) {
        self.alone.remove(&host);
        self.times.record_since(self.waiting.remove(&host), at);
        if self.served.insert(host) {
            self.draw(at);
        }
    }

    fn has_not(&mut self, host: HostId, at: SimTime) {
        if self.served.remove(&host) {
            self.draw(at);
        }
    }

    fn draw(&mut self, at: SimTime) {
        self.line.push((at.as_secs_f64(), self.served.len() as f64));
    }
}

fn words_of(why: Lost) -> &'static str {
    match why {
        Lost::Expired => "the lease is over",
        Lost::Refused => "a server refuses it",
        Lost::InUse => "somebody else uses it",
        Lost::Released => "it is given back",
        Lost::Moved => "the host has moved",
    }
}

impl Watcher for DhcpMeasures {
    fn happened(&mut self, &Happening { at, host, ref what }: &Happening<'_>) -> Option<String> {
        if let What::Down(_) = what {
            self.has_not(host, at);
            self.alone.remove(&host);
            self.times.record_since(self.waiting.remove(&host), at);
        }
        if let Some(news) = what.news::<ClientNews>() {
            self.seen = true;
            return match *news {
                ClientNews::Carried(true) => {
                    self.has(host, at);
                    None
                }
                ClientNews::Starts | ClientNews::Carried(false) => {
                    self.has_not(host, at);
                    self.waiting.entry(host).or_insert(at);
                    None
                }
                ClientNews::Has(address, server, how) => {
                    self.has(host, at);
                    *self.counts.entry(LEASES.name).or_default() += u64::from(how == Obtained::New);
                    (how == Obtained::Kept)
                        .then(|| format!("keeps {address} of {server}, which does not answer"))
                }
                ClientNews::Private(address) => Some(format!("gives itself {address}")),
                ClientNews::Lost(address, Lost::Released) => {
                    self.has_not(host, at);
                    Some(format!("gives {address} back"))
                }
                ClientNews::Lost(address, why) => {
                    self.has_not(host, at);
                    self.waiting.entry(host).or_insert(at);
                    *self.counts.entry(LOST.name).or_default() += 1;
                    Some(format!("loses {address}: {}", words_of(why)))
                }
                // Report this only once, since the client retries every few minutes.
                ClientNews::NoServer => {
                    self.alone.insert(host).then(|| "finds no DHCP server".to_string())
                }
            };
        }
        if what.news::<DoesNotStart>().is_some() {
            return Some("does not start DHCP: its lease file cannot be read".into());
        }
        let event = what.news::<ServerEvent>()?;
        self.seen = true;
        let (kind, text) = match event {
            ServerEvent::Leased { renewed: true, .. } => (RENEWALS.name, None),
            ServerEvent::Refused { address, why, .. } => {
                let why = match why {
                    Refusal::WrongSubnet => "it is of another subnet",
                    Refusal::Taken => "it is somebody else's",
                    Refusal::NotGivenOut => "it is not given out here",
                };
                (REFUSED.name, Some(format!("refuses {address}: {why}")))
            }
            ServerEvent::Exhausted { scope } => {
                (EXHAUSTED.name, Some(format!("has no free address left in {}", scope.address)))
            }
            ServerEvent::InUse { address, .. } => {
                (CONFLICTS.name, Some(format!("finds {address} in use")))
            }
            ServerEvent::NearlyFull { scope, used, size } => {
                let text = format!("has given out {used} of {size} addresses of {}", scope.address);
                ("nearly full", Some(text))
            }
            ServerEvent::NoScope { at } => ("no scope", Some(format!("has no scope for {at}"))),
            ServerEvent::TornFile { bytes } => {
                ("torn", Some(format!("finds its lease file torn: {bytes} bytes are lost")))
            }
            ServerEvent::WriteFailed => (
                "write failed",
                Some("cannot write its lease file: that client gets no answer".into()),
            ),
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
        text.filter(|_| self.told.insert((host, kind)))
    }

    fn end(&mut self, end: SimTime, out: &mut Readings) {
        if !self.seen {
            return;
        }
        out.steps("addresses", "hosts with a leased address", "hosts", self.line.clone());
        let out = out.under(Heading::Names);
        let without = self.waiting.len();
        for since in std::mem::take(&mut self.waiting).into_values() {
            self.times.record_duration(end.since(since));
        }
        out.extend(ADDRESS_TIME.of(&[], &self.times));
        out.push(WITHOUT.count(&[], without as f64));
        for measure in [&LEASES, &RENEWALS, &LOST, &REFUSED, &EXHAUSTED, &CONFLICTS] {
            let counted = self.counts.get(measure.name).copied().unwrap_or(0);
            out.push(measure.count(&[], counted as f64));
        }
    }
}
