//! The ARP caches of hosts and routers (RFC 826), as far as a moved address depends on them.
//!
//! ARP packets are not simulated. An entry records which host had an address when a station last
//! resolved it. A host that takes over an address announces that with a gratuitous ARP request. A
//! station that misses the announcement keeps sending to the old host until its entry has aged out.

use super::capture::Station;
use std::net::Ipv4Addr;
use winstorm_base::{ActorId, RngFactory, SimDuration, SimTime, SortedMap};

/// The bounds of the time for which a confirmed entry is trusted (RFC 4861 section 6.3.2). Linux and
/// Windows since Vista (KB 949589) apply these rules of IPv6 to ARP.
const REACHABLE_MIN: SimDuration = SimDuration::from_secs(15);
const REACHABLE_MAX: SimDuration = SimDuration::from_secs(45);
/// The time from the first use of an entry that is no longer trusted until its first probe (RFC 4861
/// section 7.3.3).
const PROBE_DELAY: SimDuration = SimDuration::from_secs(5);
/// The time after which unanswered probes have failed. There are three, one second apart.
const PROBES_TAKE: SimDuration = SimDuration::from_secs(3);

/// The rule by which a station gives up an ARP entry that has become wrong.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum ArpAging {
    /// An entry is trusted for 15 to 45 s after its last confirmation, and is probed when it is next used.
    #[default]
    Probing,
    /// An entry is never probed, and ends after fixed times.
    Timeouts {
        /// The life of an entry that is not used.
        unused: SimDuration,
        /// The life of an entry that is used.
        used: SimDuration,
    },
}

impl ArpAging {
    /// The rule of Windows before Vista (Q120642: `ArpCacheLife`, `ArpCacheMinReferencedLife`).
    pub const NT: ArpAging =
        ArpAging::Timeouts { unused: SimDuration::from_mins(2), used: SimDuration::from_mins(10) };
}

/// What a sender learns when it connects to an address that no running host has.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum OfflineAddresses {
    /// Nothing: the attempt times out.
    #[default]
    Silent,
    /// The router reports the host as unreachable, once its ARP requests have gone unanswered.
    Unreachable,
    /// A firewall resets the connection at once.
    Refusing,
}

/// The behavior of a subnet toward addresses that move or are offline.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct ArpConfig {
    /// The response to a connection request for an offline address.
    pub offline_addresses: OfflineAddresses,
    /// Whether no station hears the announcement of a moved address.
    pub drops_announcements: bool,
}

/// A packet that a station is about to send to an address on one of its own subnets.
#[derive(Copy, Clone, Debug)]
pub(super) struct ArpUse {
    pub station: Station,
    pub aging: ArpAging,
    pub address: Ipv4Addr,
    /// The running host that has the address, if any.
    pub holder: Option<ActorId>,
    /// Whether the answer to the packet will confirm the entry, as that to a host's own TCP segment does.
    pub confirms: bool,
}

/// Where a packet goes according to the sender's ARP cache.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum NextHop {
    /// To the host that has the address.
    Holder,
    /// To a host that no longer answers for the address. The sender notices nothing.
    FormerHolder,
    /// Nowhere, because the sender's ARP requests go unanswered.
    Unresolved,
}

/// The entries of all stations.
#[derive(Clone, Default, Debug)]
pub(super) struct ArpCaches {
    entries: SortedMap<(Ipv4Addr, Station), Entry>,
    /// The last time at which each station sent to a former holder although the address had a new one.
    misdirected: SortedMap<(Ipv4Addr, Station), SimTime>,
}

#[derive(Copy, Clone, Debug)]
struct Entry {
    holder: ActorId,
    /// Whether the address has moved without the station hearing of it.
    has_missed_move: bool,
    /// Whether the last packet went to a host that no longer answered.
    has_misled: bool,
    confirmed: SimTime,
    last_used: SimTime,
    /// The time for which the entry is trusted after each confirmation. It is drawn when it first matters.
    trusted_for: Option<SimDuration>,
    /// The time of the first probe, once the entry has been used without being trusted.
    probed_from: Option<SimTime>,
}

impl ArpCaches {
    /// Returns where `packet` goes, and updates the sender's entry.
    pub(super) fn resolve(
        &mut self,
        packet: ArpUse,
        now: SimTime,
        streams: &RngFactory,
    ) -> NextHop {
        let key = (packet.address, packet.station);
        if let Some(entry) = self.entries.get_mut(&key) {
            match packet.holder {
                Some(holder) if holder == entry.holder || !entry.has_missed_move => {
                    entry.record_success(holder, packet, now, streams);
                    return NextHop::Holder;
                }
                _ if entry.survives_use(packet, now, streams) => {
                    if packet.holder.is_some() {
                        self.misdirected.insert(key, now);
                    }
                    return NextHop::FormerHolder;
                }
                _ => self.entries.remove(&key),
            };
        }
        let Some(holder) = packet.holder else { return NextHop::Unresolved };
        self.entries.insert(key, Entry::new(holder, now));
        NextHop::Holder
    }

    /// Returns the stations that have an entry for `address`.
    pub(super) fn stations_with(&self, address: Ipv4Addr) -> Vec<Station> {
        let from_address = self.entries.range((address, Station::FIRST)..).map(|(&key, _)| key);
        from_address.take_while(|&(own, _)| own == address).map(|(_, station)| station).collect()
    }

    /// Records that `station`, which has an entry for `address`, has heard that `holder` has taken it.
    pub(super) fn hear_move(
        &mut self,
        address: Ipv4Addr,
        station: Station,
        holder: ActorId,
        now: SimTime,
    ) {
        self.entries.insert((address, station), Entry::new(holder, now));
    }

    /// Records that `station` has missed the announcement that another host has taken `address`.
    pub(super) fn miss_move(&mut self, address: Ipv4Addr, station: Station) {
        if let Some(entry) = self.entries.get_mut(&(address, station)) {
            entry.has_missed_move = true;
        }
    }

    /// Removes the entry of `station` for `address`, if there is one.
    pub(super) fn forget(&mut self, address: Ipv4Addr, station: Station) {
        self.entries.remove(&(address, station));
    }

    /// Returns the last time at which `station` sent to a former holder of `address` instead of the
    /// current one.
    pub(super) fn last_misdirected(&self, address: Ipv4Addr, station: Station) -> Option<SimTime> {
        self.misdirected.get(&(address, station)).copied()
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }
}

impl Entry {
    fn new(holder: ActorId, now: SimTime) -> Entry {
        Entry {
            holder,
            has_missed_move: false,
            has_misled: false,
            confirmed: now,
            last_used: now,
            trusted_for: None,
            probed_from: None,
        }
    }

    /// Records a packet that reaches `holder`. An entry that was due has been renewed unnoticed.
    fn record_success(
        &mut self,
        holder: ActorId,
        packet: ArpUse,
        now: SimTime,
        streams: &RngFactory,
    ) {
        let is_confirmed = match packet.aging {
            ArpAging::Probing => packet.confirms,
            ArpAging::Timeouts { unused, used } => self.has_timed_out(unused, used, now),
        };
        if is_confirmed {
            self.confirm(now);
        } else if packet.aging == ArpAging::Probing {
            self.confirm_by_past_probe(now);
            self.first_probe(packet.address, now, streams);
        }
        self.holder = holder;
        self.has_missed_move = false;
        self.has_misled = false;
        self.last_used = now;
    }

    fn confirm(&mut self, time: SimTime) {
        self.confirmed = time;
        self.probed_from = None;
    }

    /// Counts a probe that has been sent since the last packet as answered.
    fn confirm_by_past_probe(&mut self, now: SimTime) {
        if let Some(probe) = self.probed_from.filter(|&probe| probe <= now) {
            self.confirm(probe);
        }
    }

    /// Records a packet that the entry sends the wrong way. Returns `false` if the entry has aged out.
    fn survives_use(&mut self, packet: ArpUse, now: SimTime, streams: &RngFactory) -> bool {
        if let ArpAging::Timeouts { unused, used } = packet.aging {
            let survives = !self.has_timed_out(unused, used, now);
            self.last_used = now;
            return survives;
        }
        if !self.has_misled {
            // The holder may have left at any time since the last packet. Assume that it was late.
            self.confirm_by_past_probe(now);
            self.has_misled = true;
        }
        self.first_probe(packet.address, now, streams).is_none_or(|probe| now < probe + PROBES_TAKE)
    }

    /// Records a use of the entry for `address`, and returns the time at which it is first probed, or
    /// `None` if it is still trusted.
    fn first_probe(
        &mut self,
        address: Ipv4Addr,
        now: SimTime,
        streams: &RngFactory,
    ) -> Option<SimTime> {
        let confirmed = self.confirmed;
        let trusted_for = *self.trusted_for.get_or_insert_with(|| {
            // Stations are left out of the path, because their numbers change when a host is added.
            let path = format!("arp/{address}/{}", confirmed.nanos());
            streams.stream(&path).duration(REACHABLE_MIN, REACHABLE_MAX)
        });
        (now >= confirmed + trusted_for).then(|| *self.probed_from.get_or_insert(now + PROBE_DELAY))
    }

    fn has_timed_out(&self, unused: SimDuration, used: SimDuration, now: SimTime) -> bool {
        now >= self.last_used + unused || now >= self.confirmed + used
    }
}
