//! The order of the changes, and the waits between them.
//!
//! The checklist prints a [`Schedule`], and the simulation follows the same one: changes with no
//! [`Wait`] between them are made at the same moment. A simulated wait is never longer than the
//! printed one. `rollout` shortens the leases and times to live along with their waits.
//!
//! Three kinds of state can make a later step fail: DHCP leases, negative responses in DNS caches, and
//! WINS records that have yet to replicate. A cached address stays right, so it can only hide a failure
//! ([`Schedule::settled`]). Replication between DNS servers and the restart of a computer have no
//! time in a scenario, so they are part of the step that needs them.
//!
//! A person may also pause after any step, so the phases add everything before they take anything
//! away. Only a move to another WINS server does both at once, and `handover` checks those.

use super::changes::{Change, Changes, GLOBAL_NAMES, HostChange, ScopeChange, StatementChange};
use super::dhcp_steps::{is_made_by_dhcp, leases_to_renew};
use super::handover::replication_time;
use super::site::{HostedZone, Site};
use crate::network::FOREVER;
use winstorm_base::{SimDuration, SortedMap, SortedSet};
use winstorm_dns::ResolverProfile;
use winstorm_dns::keys::plan::DnsPlanExt;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;

/// The duration to which the simulation shortens longer leases.
pub(super) const LEASE_MAX: SimDuration = SimDuration::from_mins(30);
/// The duration to which the simulation shortens longer times to live in DNS.
pub(super) const TTL_MAX: SimDuration = SimDuration::from_mins(60);
/// The longest wait for replication that is simulated in full.
const REPLICATION_MAX: SimDuration = SimDuration::from_days(1);
/// The least and the greatest time that caches get to forget WINS after the last step. The least is
/// the default of a zone's WINS cache plus that of a client's name cache.
const SETTLING_MIN: SimDuration = SimDuration::from_mins(25);
const SETTLING_MAX: SimDuration = SimDuration::from_days(1);
/// The earliest result of [`Schedule::settled`]. With it, the trials of a search usually observe the
/// same period, although their waits differ.
const SETTLED_MIN: SimDuration = SimDuration::from_mins(60);

/// The parts of a checklist, in order.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Phase {
    Records,
    /// The local lines that override DNS. They must precede every step that makes a client ask DNS.
    Clients,
    /// The steps that make clients ask DNS. They precede the DHCP options, because a search list
    /// overrides the domain of a lease.
    Resolvers,
    DnsOptions,
    /// The option that turns P-nodes into H-nodes. A P-node ignores broadcasts, so it must change before
    /// its first neighbor loses WINS.
    NodeTypeOption,
    /// The wait until clients have these options, and have registered their names in DNS.
    FirstLeases,
    /// The wait until every client finds the new names. No earlier phase takes anything away.
    DnsCaches,
    /// The wait until the WINS servers that stay have the records of the others.
    Replication,
    /// The steps that point clients to a WINS server that stays.
    WinsServers,
    NetbiosOptions,
    /// The wait until clients have the NetBIOS options.
    NetbiosLeases,
    ManualWins,
    Stop,
    Disable,
    Observe,
}

impl Phase {
    /// Returns the phase in which `change`, which is one of `changes`, is made.
    pub(super) fn of(site: &Site, changes: &Changes, change: &Change) -> Phase {
        match change {
            Change::Host(_, HostChange::Wins(_)) if is_made_by_dhcp(site, changes, change) => {
                Phase::NetbiosOptions
            }
            Change::Record { .. } => Phase::Records,
            Change::Scope(_, ScopeChange::DnsServers(_) | ScopeChange::Domain(_)) => {
                Phase::DnsOptions
            }
            Change::Scope(_, ScopeChange::HybridNode)
            | Change::Statement { change: StatementChange::HybridNode, .. } => {
                Phase::NodeTypeOption
            }
            Change::Scope(..) | Change::Statement { .. } => Phase::NetbiosOptions,
            Change::Host(_, change) => Phase::on_host(change),
            Change::ZoneWins(..) => Phase::ManualWins,
            Change::KeepServer(_) | Change::StopServer(_) => Phase::Stop,
        }
    }

    /// Returns the phase in which `change` is made on the host itself.
    pub(super) fn on_host(change: &HostChange) -> Phase {
        match change {
            HostChange::Lines(..) | HostChange::HybridNode | HostChange::Exempt => Phase::Clients,
            HostChange::DnsServers(_) | HostChange::Suffix(_) | HostChange::SambaUsesDns => {
                Phase::Resolvers
            }
            HostChange::Wins(servers) if servers.is_empty() => Phase::ManualWins,
            HostChange::Wins(_) => Phase::WinsServers,
            HostChange::NetbiosOff | HostChange::LlmnrOff => Phase::Disable,
        }
    }
}

/// A pause between two phases.
pub(super) enum Wait {
    Leases {
        /// The longest lease that expires, or zero if none does.
        longest: SimDuration,
        /// Whether some leases never expire, and must be renewed by hand.
        has_endless: bool,
    },
    NegativeCaches(NegativeCaches),
    /// The time within which WINS servers have pulled a record.
    Replication(SimDuration),
}

/// The caches that may say that a new name of one zone does not exist.
pub(super) struct NegativeCaches {
    /// The longest time for which one of the caches keeps the response.
    pub time: SimDuration,
    pub zone: String,
    /// The zone's negative TTL, which is at least `time`.
    pub ttl: SimDuration,
    /// Whether `ttl` is only the default, because the scenario does not state it.
    pub is_ttl_guessed: bool,
    /// The DNS servers that do not hold the zone, but forward queries.
    pub forwarders: Vec<String>,
}

impl Wait {
    /// Returns the time that the checklist prints.
    pub(super) fn time(&self) -> SimDuration {
        match self {
            Wait::Leases { longest, .. } => *longest,
            Wait::NegativeCaches(caches) => caches.time,
            Wait::Replication(time) => *time,
        }
    }

    fn simulated_time(&self) -> SimDuration {
        match self {
            // A scenario has no step that renews a lease, so a short lease stands in for it.
            Wait::Leases { has_endless: true, .. } => LEASE_MAX,
            Wait::Leases { longest, .. } => LEASE_MAX.min(*longest),
            Wait::NegativeCaches(caches) => TTL_MAX.min(caches.time),
            Wait::Replication(time) => REPLICATION_MAX.min(*time),
        }
    }
}

/// The waits that a set of changes needs.
pub(super) struct Schedule {
    pub waits: SortedMap<Phase, Wait>,
}

impl Schedule {
    /// Returns the schedule for the completed `changes`.
    pub(super) fn new(site: &Site, changes: &Changes) -> Schedule {
        let mut schedule = Schedule { waits: SortedMap::new() };
        schedule.cover(site, changes);
        schedule
    }

    /// Adds or extends waits, so that they also suffice for `changes` on `site`.
    pub(super) fn cover(&mut self, site: &Site, changes: &Changes) {
        for (options, phase) in [
            (Phase::DnsOptions, Phase::FirstLeases),
            (Phase::NodeTypeOption, Phase::FirstLeases),
            (Phase::NetbiosOptions, Phase::NetbiosLeases),
        ] {
            let mut leases = leases_to_renew(site, changes, options);
            if let Some(&Wait::Leases { longest, has_endless }) = self.waits.get(&phase) {
                leases.insert(longest);
                leases.extend(has_endless.then_some(FOREVER));
            }
            if !leases.is_empty() {
                let longest = leases.range(..FOREVER).max().copied().unwrap_or_default();
                let has_endless = leases.iter().any(|&lease| lease >= FOREVER);
                self.waits.insert(phase, Wait::Leases { longest, has_endless });
            }
        }

        let client_limit = client_limit(site, changes);
        for hosted in zones_with_new_names(site, changes) {
            let caches = NegativeCaches::of(site, hosted, client_limit);
            self.keep_longer(Phase::DnsCaches, Wait::NegativeCaches(caches));
        }
        self.keep_longer(Phase::Replication, Wait::Replication(replication_time(site, changes)));
    }

    /// Makes `wait` that of `phase`, unless it is zero or the phase already waits as long.
    fn keep_longer(&mut self, phase: Phase, wait: Wait) {
        if wait.time() > self.waits.get(&phase).map_or(SimDuration::ZERO, Wait::time) {
            self.waits.insert(phase, wait);
        }
    }

    /// Returns the simulated time from the first step to the steps of `phase`.
    pub(super) fn start_of(&self, phase: Phase) -> SimDuration {
        let mut start = SimDuration::ZERO;
        for (_, wait) in self.waits.range(..phase) {
            start += wait.simulated_time();
        }
        start
    }

    /// Returns the simulated time from the first step until no cache holds an answer from WINS.
    pub(super) fn settled(&self, site: &Site) -> SimDuration {
        let mut settling = SETTLING_MIN;
        for hosted in &site.zones {
            settling = settling.max(hosted.zone.wins.cache);
        }
        for host in site.hosts.values() {
            if let Some(nbt) = site.plan.nbt_of(host.index) {
                settling = settling.max(nbt.profile.cache_life);
            }
            if let Some(resolver) = &host.resolver {
                settling = settling.max(resolver.profile.smb_cache_life);
            }
        }
        SETTLED_MIN.max(self.start_of(Phase::Observe) + settling.min(SETTLING_MAX))
    }
}

impl NegativeCaches {
    /// `client_limit` is the result of [`client_limit`].
    fn of(site: &Site, hosted: &HostedZone, client_limit: SimDuration) -> NegativeCaches {
        let mut forwarders = Vec::new();
        for (host, config) in site.plan.dns_servers() {
            let id = site.plan.name_of(host);
            if config.has_forwarders() && hosted.servers.iter().all(|server| server != id) {
                forwarders.push(id.to_string());
            }
        }
        // BIND, Unbound, dnsmasq and PowerDNS Recursor were measured to keep the response for its
        // whole TTL. A cache passes on only the time that is left, so the times do not add up.
        // A forwarder's own limit does not shorten the wait, because no import reads that setting.
        let ttl = hosted.negative_ttl;
        let time = if forwarders.is_empty() { ttl.min(client_limit) } else { ttl };
        let zone = hosted.zone.name.to_string();
        NegativeCaches {
            time,
            zone,
            ttl,
            is_ttl_guessed: hosted.is_negative_ttl_guessed,
            forwarders,
        }
    }
}

/// Returns the zones in which `changes` create names, by records or by dynamic updates.
fn zones_with_new_names<'a>(site: &'a Site, changes: &Changes) -> Vec<&'a HostedZone> {
    let mut edited = SortedSet::new();
    for change in changes {
        if let Change::Record { zone, .. } = change {
            edited.insert(zone.as_str());
        }
    }
    let starts_registrations = changes.iter().any(Change::starts_registrations);
    // A name in GlobalNames is asked for below any zone.
    let has_new_names = |hosted: &&HostedZone| {
        edited.contains(&GLOBAL_NAMES)
            || edited.contains(&hosted.zone.name.as_str())
            || starts_registrations && hosted.zone.dynamic_update
    };
    site.zones.iter().filter(has_new_names).collect()
}

/// Returns the longest time for which a client keeps a negative response, whatever its TTL.
fn client_limit(site: &Site, changes: &Changes) -> SimDuration {
    let mut limit = SimDuration::ZERO;
    for host in site.hosts.values() {
        let Some(resolver) = &host.resolver else { continue };
        limit = limit.max(resolver.profile.negative_cache_life);
    }
    for change in changes {
        if let Change::Host(id, HostChange::DnsServers(_)) = change
            && site.hosts.get(id).is_some_and(|host| host.resolver.is_none() && !host.is_samba())
        {
            // The fix gives this host its resolver. No version of Windows has a longer default.
            limit = limit.max(ResolverProfile::xp().negative_cache_life);
        }
    }
    limit
}
