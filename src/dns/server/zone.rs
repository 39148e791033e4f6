//! What a server knows by itself: zones, and whom it asks for the rest.

use crate::{DnsAnswer, DnsName};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use winstorm_base::SimDuration;

/// What a zone says of a name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ZoneData {
    /// A records that were typed in.
    Addresses(Vec<Ipv4Addr>),
    /// A records that a host has registered, with their time to live in seconds.
    Registered(Vec<Ipv4Addr>, u32),
    /// A CNAME record; for the name under which domain controllers are listed, an SRV record.
    Alias(DnsName),
}

/// The WINS record of a zone: names that it lacks are asked of WINS (Q164176).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WinsLookup {
    /// In order; none if the zone has no such record.
    pub servers: Vec<Ipv4Addr>,
    /// How long each is waited for (`L`).
    pub timeout: SimDuration,
    /// How long an answer is kept (`C`).
    pub cache: SimDuration,
}

/// A zone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Zone {
    /// Its name.
    pub name: DnsName,
    /// By whole name.
    pub records: BTreeMap<DnsName, ZoneData>,
    /// How long others may keep its answers, negative ones too.
    pub ttl: SimDuration,
    /// Whether hosts may register.
    pub dynamic_update: bool,
    /// Other servers that have it and are told of updates, as Active Directory would tell them.
    pub replicas: Vec<Ipv4Addr>,
    /// With any, it is a conditional forwarder and has nothing itself.
    pub forwarders: Vec<Ipv4Addr>,
    /// Its WINS record.
    pub wins: WinsLookup,
}

impl Zone {
    /// An empty one, with the times that Windows proposes.
    pub fn new(name: DnsName) -> Zone {
        Zone {
            name,
            records: BTreeMap::new(),
            ttl: SimDuration::from_mins(60),
            dynamic_update: true,
            replicas: Vec::new(),
            forwarders: Vec::new(),
            wins: WinsLookup {
                servers: Vec::new(),
                timeout: SimDuration::from_secs(2),
                cache: SimDuration::from_mins(15),
            },
        }
    }
}

/// All that a server has on its disk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DnsServerConfig {
    /// Its zones.
    pub zones: Vec<Zone>,
    /// Asked in turn for names outside them; without any there are no such names.
    pub forwarders: Vec<Ipv4Addr>,
    /// The GlobalNames zone, by single label (cc816610).
    pub global_names: BTreeMap<DnsName, ZoneData>,
    /// Whether it goes before the zone that was asked; Microsoft's documents say both.
    pub global_names_first: bool,
    /// Whether a host whose name is in it may not register (BlockUpdates).
    pub block_updates: bool,
}

/// Where the answer for a name is.
pub(super) enum AnswerAt<'a> {
    Here(DnsAnswer),
    Alias(&'a DnsName),
    Wins(&'a Zone),
    Forwarders(&'a [Ipv4Addr]),
}

impl DnsServerConfig {
    /// The place of the zone that a name belongs to, or else who is asked for it.
    pub(super) fn zone_of(&self, name: &DnsName) -> Result<usize, &[Ipv4Addr]> {
        let around = self.zones.iter().enumerate().filter(|(_, zone)| name.is_in(&zone.name));
        match around.max_by_key(|(_, zone)| zone.name.as_str().len()) {
            Some((place, zone)) if zone.forwarders.is_empty() => Ok(place),
            Some((_, zone)) => Err(&zone.forwarders),
            None => Err(&self.forwarders),
        }
    }

    /// `is_target`: an alias has led here. GlobalNames is not asked then, or `erp` could not point at
    /// `erp.plant`.
    pub(super) fn find(&self, name: &DnsName, is_target: bool) -> AnswerAt<'_> {
        let zone = match self.zone_of(name) {
            Ok(place) => &self.zones[place],
            Err(forwarders) => return AnswerAt::Forwarders(forwarders),
        };
        let is_at_top = name.parent().as_ref() == Some(&zone.name);
        let leads_on = |data: &&ZoneData| !matches!(data, ZoneData::Alias(to) if to == name);
        let global = self
            .global_names
            .get(&name.label())
            .filter(|_| is_at_top && !is_target)
            .filter(leads_on);
        let (local, ttl) = (zone.records.get(name), seconds(zone.ttl));
        match if self.global_names_first { global.or(local) } else { local.or(global) } {
            Some(ZoneData::Addresses(all)) => AnswerAt::Here(DnsAnswer::of(all.clone(), ttl)),
            Some(ZoneData::Registered(all, ttl)) => {
                AnswerAt::Here(DnsAnswer::of(all.clone(), *ttl))
            }
            Some(ZoneData::Alias(to)) => AnswerAt::Alias(to),
            None if is_at_top && !zone.wins.servers.is_empty() => AnswerAt::Wins(zone),
            None => AnswerAt::Here(DnsAnswer::of(Vec::new(), ttl)),
        }
    }
}

/// As a time to live (RFC 2181 8).
pub(super) fn seconds(time: SimDuration) -> u32 {
    time.secs().min(i32::MAX as u64) as u32
}
