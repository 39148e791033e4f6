//! The zones of a DNS server, with an index that finds the zone of a name among thousands.

use super::zone::{Zone, ZoneData};
use crate::machines::name::DnsName;
use std::fmt;
use std::iter::successors;
use std::ops::{Deref, DerefMut};
use std::sync::OnceLock;
use winstorm_base::SortedMap;

/// The largest number of zones for which trying them all is faster than searching the index.
const SCANNED_MAX: usize = 8;

/// The zones of a server, in the order of their configuration.
#[derive(Clone, Default)]
pub struct ZoneList {
    zones: Vec<Zone>,
    /// The index of the last zone with each name. Any access that could rename a zone discards it.
    by_name: OnceLock<SortedMap<DnsName, usize>>,
}

impl ZoneList {
    /// Returns the index of the most specific zone that contains `name`.
    pub(super) fn enclosing(&self, name: &DnsName) -> Option<usize> {
        if self.zones.len() <= SCANNED_MAX {
            return self.scan(name);
        }
        let names = self.zones.iter().map(|zone| zone.name.clone());
        let by_name = self.by_name.get_or_init(|| names.zip(0..).collect());
        // The suffixes get shorter, so the first match is the most specific.
        let mut suffixes = successors(Some(name.as_str()), |suffix| {
            suffix.split_once('.').map(|(_, parent)| parent)
        });
        let found = suffixes.find_map(|suffix| by_name.get(suffix).copied());
        #[cfg(test)]
        assert_eq!(found, self.scan(name));
        found
    }

    /// Returns the same as [`ZoneList::enclosing`], by trying every zone.
    fn scan(&self, name: &DnsName) -> Option<usize> {
        let enclosing = self.zones.iter().enumerate().filter(|(_, zone)| name.is_in(&zone.name));
        let (index, _) = enclosing.max_by_key(|(_, zone)| zone.name.as_str().len())?;
        Some(index)
    }

    /// Sets the record of `name` in the zone with the index `zone`.
    pub(super) fn set_record(&mut self, zone: usize, name: DnsName, data: ZoneData) {
        self.zones[zone].records.insert(name, data);
    }
}

impl Deref for ZoneList {
    type Target = Vec<Zone>;

    fn deref(&self) -> &Vec<Zone> {
        &self.zones
    }
}

impl DerefMut for ZoneList {
    fn deref_mut(&mut self) -> &mut Vec<Zone> {
        self.by_name.take();
        &mut self.zones
    }
}

impl PartialEq for ZoneList {
    fn eq(&self, other: &ZoneList) -> bool {
        self.zones == other.zones
    }
}

impl Eq for ZoneList {}

/// Omits the index, because this text identifies the plan.
impl fmt::Debug for ZoneList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.zones.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_index_finds_the_most_specific_zone_and_follows_changes() {
        let parse = |text: &str| text.parse::<DnsName>().unwrap();
        let (mut zones, name) = (ZoneList::default(), parse("pc.sub.z3.example"));
        zones.extend((0..20).map(|i| Zone::new(parse(&format!("z{i}.example")))));
        assert_eq!(zones.enclosing(&name), Some(3));
        assert_eq!(zones.enclosing(&parse("xz3.example")), None);
        for index in [20, 21] {
            zones.push(Zone::new(parse("sub.z3.example")));
            assert_eq!(zones.enclosing(&name), Some(index));
        }
    }
}
