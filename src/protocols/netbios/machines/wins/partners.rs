//! The configuration of replication partners: the registry values under `Wins\Partners` (Q135922).

use super::profile::{UPDATE_COUNT, WinsProfile};
use super::record::Owner;
use std::cmp::Ordering;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SortedSet};

/// The default time between two pulls, as proposed by the administration tools.
pub const PULL_INTERVAL: SimDuration = SimDuration::from_mins(30);
/// The capacity of the `PersonaNonGrata` list buffer, in entries (Q191775).
const PERSONA_BUFFER: usize = 99;

/// A configured replication partner. A primary and a backup server should be both push and pull
/// partners of each other.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Partner {
    /// The partner's address. A partner is recognized by the source address of its connections
    /// (Q139380).
    pub address: Ipv4Addr,
    /// The settings for pulling records from the partner, or `None` if this server does not pull
    /// from it. In Windows terms, such a partner is this server's push partner.
    pub pull: Option<PullPartner>,
    /// The settings for notifying the partner of changes, or `None` if the partner does not pull
    /// from this server. In Windows terms, a partner that pulls is this server's pull partner.
    pub push: Option<PushPartner>,
    /// Whether the replication connection (association) stays open between exchanges. Only W2K and
    /// later versions support this.
    pub persistent: bool,
    /// The records that are replicated.
    pub replicates: ReplicationScope,
}

/// The settings for pulling from a partner: the values under `Pull\<ip>`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PullPartner {
    /// `TimeInterval`: the time between pulls. If `None`, the server pulls only when it starts.
    pub interval: Option<SimDuration>,
    /// `SpTime`: time of day of the first pull.
    pub first_at: Option<SimDuration>,
    /// `InitTimeReplication`: pull at start.
    pub at_start: bool,
    /// `MemberPrec` 1: `<1C>` members pulled from this partner come before those of other partners.
    pub members_first: bool,
}

/// The settings for notifying a partner: the values under `Push\<ip>`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PushPartner {
    /// `UpdateCount`: the number of version IDs that this server assigns before it notifies the
    /// partner. If `None`, the number of changes never triggers a notification.
    pub update_count: Option<u32>,
    /// `InitTimeReplication`: notify at start.
    pub at_start: bool,
    /// `RplOnAddressChg`: notify when an owned name changes its address.
    pub on_address_change: bool,
    /// `OnlyDynRecs`: static records are not sent.
    pub only_dynamic: bool,
}

/// The set of records that are replicated (`ReplicationType`, 4.0 and later).
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum ReplicationScope {
    /// Value 0: all records.
    #[default]
    All,
    /// Value 1: only `<1B>` names and special groups (Q251221).
    DomainNames,
}

/// The partner lists of a server that have a certain peer.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct Listing {
    /// Whether the server pulls from the peer.
    pub(crate) is_pulled: bool,
    /// Whether the server may notify the peer.
    pub(crate) is_notified: bool,
}

/// What a peer asks of a server.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum PeerRequest {
    /// To be sent the owner-version map or records.
    Pull,
    /// To be pulled from.
    Notification,
}

impl Listing {
    /// Returns the listing of `partner`, or of a peer that is none.
    pub(crate) fn of(partner: Option<&Partner>) -> Listing {
        Listing {
            is_pulled: partner.is_some_and(|partner| partner.pull.is_some()),
            is_notified: partner.is_some_and(|partner| partner.push.is_some()),
        }
    }
}

impl ReplicationScope {
    /// Returns what a server with `profile` exchanges with `partner`, or with a peer that is none.
    pub(crate) fn of(profile: &WinsProfile, partner: Option<&Partner>) -> ReplicationScope {
        match partner {
            _ if !profile.knows_replication_type => ReplicationScope::All,
            _ if profile.only_domain_names => ReplicationScope::DomainNames,
            Some(partner) => partner.replicates,
            None => ReplicationScope::All,
        }
    }
}

impl PushPartner {
    /// Returns the number of new versions after which a server with `profile` notifies the partner, if any.
    pub(crate) fn threshold(&self, profile: &WinsProfile) -> Option<u32> {
        if profile.update_count_ignored {
            return Some(1);
        }
        self.update_count.map(|count| count.max(profile.update_count_min).max(1))
    }
}

impl PullPartner {
    /// Returns the time between periodic pulls, or `None` if the interval is missing or zero.
    pub(crate) fn period(&self) -> Option<SimDuration> {
        self.interval.filter(|interval| !interval.is_zero())
    }
}

impl Partner {
    /// Creates a push and pull partner with the usual settings: pull at start and every `interval`,
    /// notify after 20 changes (Q147356), and keep the association open.
    pub fn both_ways(address: Ipv4Addr, interval: SimDuration) -> Partner {
        Partner {
            address,
            pull: Some(PullPartner {
                interval: Some(interval),
                first_at: None,
                at_start: true,
                members_first: false,
            }),
            push: Some(PushPartner {
                update_count: Some(UPDATE_COUNT),
                at_start: false,
                on_address_change: false,
                only_dynamic: false,
            }),
            persistent: true,
            replicates: ReplicationScope::All,
        }
    }
}

/// Returns whether `PersonaNonGrata` and `PersonaGrata` allow pulling the records of `owner`
/// (Q135922, Q312964).
pub(crate) fn owner_wanted(profile: &WinsProfile, owner: Owner) -> bool {
    match &profile.persona_grata {
        Some(only) => is_listed(only, owner.address(), profile.persona_unsorted),
        None => !is_listed(&profile.persona_non_grata, owner.address(), profile.persona_unsorted),
    }
}

/// Returns whether the settings in `profile` let a server accept `request` from a peer with this `listing`.
pub(crate) fn admits_peer(profile: &WinsProfile, listing: Listing, request: PeerRequest) -> bool {
    let is_listed = match request {
        _ if !profile.admits_by_direction => listing.is_pulled || listing.is_notified,
        PeerRequest::Pull => listing.is_notified,
        PeerRequest::Notification => listing.is_pulled,
    };
    is_listed || !profile.only_configured_partners
}

/// Returns `true` if the `PersonaNonGrata` list of banned owners prevents the service from starting
/// (Q191775). This happens if the list is longer than the profile's `persona_max`. In some
/// versions, it also happens if the list has more than 99 entries and contains a duplicate.
pub(super) fn list_prevents_start(profile: &WinsProfile) -> bool {
    let list = &profile.persona_non_grata;
    let has_duplicate = || SortedSet::from_iter(list).len() < list.len();
    list.len() > profile.persona_max
        || (profile.persona_twice_fails && list.len() > PERSONA_BUFFER && has_duplicate())
}

/// Returns `true` if `address` is found in `list`. If `binary_search` is set, uses a binary search,
/// which misses entries when the list is unsorted. This reproduces the bug in Q281445.
fn is_listed(list: &[Ipv4Addr], address: Ipv4Addr, binary_search: bool) -> bool {
    if !binary_search {
        return list.contains(&address);
    }
    // The order of the probes decides which entries are missed, and `slice::binary_search` does not
    // specify its order.
    let mut rest = list;
    while !rest.is_empty() {
        let middle = rest.len() / 2;
        match rest[middle].cmp(&address) {
            Ordering::Equal => return true,
            Ordering::Less => rest = &rest[middle + 1..],
            Ordering::Greater => rest = &rest[..middle],
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::wins::profile::WinsVersion;

    fn ip(n: u8) -> Ipv4Addr {
        Ipv4Addr::new(10, 0, 0, n)
    }

    fn with(version: WinsVersion, sp: u8, list: &[u8]) -> WinsProfile {
        let persona_non_grata = list.iter().map(|&n| ip(n)).collect();
        WinsProfile { persona_non_grata, ..WinsProfile::new(version, sp) }
    }

    // rule: partner/persona-non-grata
    // rule: partner/persona-grata
    #[test]
    fn banned_owners_are_not_wanted_and_a_list_of_wanted_ones_bans_the_others() {
        let mut profile = with(WinsVersion::W2k3, 0, &[7, 3, 5]);
        let wanted = |profile: &WinsProfile, n| owner_wanted(profile, Owner(ip(n)));
        assert_eq!([3, 4, 5, 7].map(|n| wanted(&profile, n)), [false, true, false, false]);
        profile.persona_grata = Some(vec![ip(3)]);
        assert_eq!([3, 4].map(|n| wanted(&profile, n)), [true, false], "the other list is off");
    }

    // rule: partner/persona-non-grata
    #[test]
    fn the_unsorted_list_bug_lets_banned_owners_through() {
        let wanted = |list: &[u8], n| owner_wanted(&with(WinsVersion::Nt40, 6, list), Owner(ip(n)));
        assert!(!wanted(&[7], 7), "a single entry is always found");
        assert!([3, 5, 7].iter().all(|&n| !wanted(&[3, 5, 7], n)), "and entries in order");
        assert!(wanted(&[7, 5, 3], 7) && wanted(&[7, 5, 3], 3));
        let fixed =
            WinsProfile { persona_unsorted: false, ..with(WinsVersion::Nt40, 6, &[7, 5, 3]) };
        assert!(!owner_wanted(&fixed, Owner(ip(7))));
    }

    // rule: partner/persona-non-grata
    #[test]
    fn a_long_list_keeps_old_servers_from_starting() {
        let many: Vec<u8> = (1..=100).collect();
        assert!(list_prevents_start(&with(WinsVersion::Nt40, 3, &many)));
        assert!(!list_prevents_start(&with(WinsVersion::Nt40, 3, &many[1..])));
        assert!(!list_prevents_start(&with(WinsVersion::Nt40, 4, &many)));
        let twice: Vec<u8> = many.iter().copied().chain([5]).collect();
        assert!(list_prevents_start(&with(WinsVersion::Nt40, 6, &twice)));
        assert!(!list_prevents_start(&with(WinsVersion::W2k, 0, &twice)));
    }
}
