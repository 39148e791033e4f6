//! Finds the names that are lost while hosts move from one WINS server to another.
//!
//! A host registers with its first server, and no two hosts move at the same moment. Unless the
//! servers replicate, a client that has moved cannot find an owner that has not, or the reverse. That
//! lasts as long as a lease, or as long as a person takes. In a simulation, caches and sparse lookups
//! can hide it, so this module examines the settings in every order of the moves instead.

use super::baseline::{Baseline, Pair};
use super::changes::{Change, Changes, HostChange, ScopeChange};
use super::rollout::by_host;
use super::site::Site;
use std::net::Ipv4Addr;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_netbios::nbt::model::plan::NbtPlanExt;
use winstorm_netbios::wins::model::plan::WinsPlanExt;
use winstorm_sim::HostId;

/// Two WINS servers, one of which never gets the other's records. The names are in ascending order.
pub(super) type Gap = [String; 2];

/// The responding WINS servers of a host or a zone before and after the checklist. Neither list is
/// empty.
type Move = [Vec<HostId>; 2];

/// Returns the pairs that WINS cannot resolve in some order of the completed `changes`, although it
/// can before them. Such a pair may still be resolved by other means.
pub(super) fn gaps(
    site: &Site,
    since: SimTime,
    changes: &Changes,
    baseline: &Baseline,
) -> SortedMap<Pair, Gap> {
    let servers = Servers::new(site, since);
    let mut gaps = SortedMap::new();
    if servers.holders.values().all(|holders| holders.len() == servers.holders.len()) {
        return gaps;
    }
    let moves = servers.moves_of_hosts(changes);
    let mut zones = SortedSet::new();
    for hosted in &site.zones {
        let old = &hosted.zone.wins.servers;
        let new = changes.iter().find_map(|change| match change {
            Change::ZoneWins(zone, new) if zone == hosted.zone.name.as_str() => Some(new),
            _ => None,
        });
        zones.extend(servers.move_between(old, new.unwrap_or(old)));
    }
    let is_proxy = |host| site.plan.nbt_of(host).is_some_and(|nbt| nbt.profile.proxy);
    let proxies = Vec::from_iter(site.hosts.iter().filter(|(_, host)| is_proxy(host.index)));

    for (pair, answers) in baseline {
        let (id, name) = pair;
        let Some(client) = site.hosts.get(id) else { continue };
        // A WINS proxy or a DNS server may ask on behalf of the client.
        let mut askers = SortedSet::from_iter(&moves[id.as_str()]);
        for (proxy, _) in proxies.iter().filter(|(_, proxy)| proxy.subnet == client.subnet) {
            askers.extend(&moves[proxy.as_str()]);
        }
        if client.resolver.is_some() {
            askers.extend(&zones);
        }
        let mut owners = SortedSet::new();
        for answer in answers {
            let mut ids = site.owners(*name, &answer.addresses);
            if ids.is_empty() {
                // Any host of the subnet may have registered a leased or virtual address.
                ids = hosts_near(site, &answer.addresses);
            }
            owners.extend(ids.into_iter().filter_map(|owner| moves.get(owner)).flatten());
        }
        for asker in askers {
            if let Some(gap) = owners.iter().find_map(|owner| servers.gap(owner, asker)) {
                gaps.entry(pair.clone()).or_insert(gap);
            }
        }
    }
    gaps
}

/// Returns the hosts in the subnets of `addresses`.
fn hosts_near<'a>(site: &'a Site, addresses: &[Ipv4Addr]) -> Vec<&'a str> {
    let mut hosts = Vec::new();
    for subnet in &site.plan.subnets {
        if addresses.iter().any(|&address| subnet.prefix.contains(address)) {
            let near = site.hosts.iter().filter(|(_, host)| host.subnet == subnet.name);
            hosts.extend(near.map(|(id, _)| id.as_str()));
        }
    }
    hosts
}

/// The WINS servers that respond when the checklist begins.
struct Servers<'a> {
    site: &'a Site,
    /// For each server, the servers that get its records, including itself.
    holders: SortedMap<HostId, SortedSet<HostId>>,
}

impl<'a> Servers<'a> {
    fn new(site: &'a Site, since: SimTime) -> Self {
        let responds = |server: &HostId| site.responds(site.plan.name_of(*server), since);
        let all = Vec::from_iter(site.plan.wins_servers().filter(responds));
        let mut holders = SortedMap::new();
        for &owner in &all {
            let mut reached = SortedSet::from_iter([owner]);
            let mut pending = vec![owner];
            while let Some(from) = pending.pop() {
                for &to in &all {
                    if pulls_regularly(site, to, from) && reached.insert(to) {
                        pending.push(to);
                    }
                }
            }
            holders.insert(owner, reached);
        }
        Servers { site, holders }
    }

    /// Returns the moves of each host. A DHCP client has one for each scope that may serve it.
    fn moves_of_hosts(&self, changes: &Changes) -> SortedMap<&'a str, Vec<Move>> {
        let site = self.site;
        let mut leased: SortedMap<&str, Vec<_>> = SortedMap::new();
        for scope in &site.scopes {
            let new = changes.iter().find_map(|change| match change {
                Change::Scope(subnet, ScopeChange::Wins { old, new })
                    if *subnet == scope.subnet && *old == scope.wins =>
                {
                    Some(new)
                }
                _ => None,
            });
            let lists = (&scope.wins, new.unwrap_or(&scope.wins));
            leased.entry(scope.subnet.as_str()).or_default().push(lists);
        }
        let by_host = by_host(changes);
        let mut moves = SortedMap::new();
        for (id, host) in &site.hosts {
            let mut own = by_host.get(id.as_str()).into_iter().flatten();
            let manual = own.find_map(|change| match change {
                HostChange::Wins(new) => Some(new),
                _ => None,
            });
            let lists = match leased.get(host.subnet.as_str()) {
                Some(lists) if host.address.is_none() && host.wins.is_empty() => lists.clone(),
                _ => vec![(&host.wins, &host.wins)],
            };
            let lists = lists.into_iter().map(|(old, new)| (old, manual.unwrap_or(new)));
            let own = lists.filter_map(|(old, new)| self.move_between(old, new));
            moves.insert(id.as_str(), own.collect());
        }
        moves
    }

    /// Returns `None` if no server responds before or after the move. A host without WINS
    /// does not rely on it, because the new names in DNS and the local lines come first.
    fn move_between(&self, old: &[Ipv4Addr], new: &[Ipv4Addr]) -> Option<Move> {
        let server_at = |&address| self.site.plan.server_at(self.site.primary_address(address));
        let lists = [old, new].map(|addresses| {
            let servers = addresses.iter().filter_map(server_at);
            Vec::from_iter(servers.filter(|server| self.holders.contains_key(server)))
        });
        lists.iter().all(|servers| !servers.is_empty()).then_some(lists)
    }

    /// Returns the gap that keeps `asker` from the names of `owner` while only one of them has moved.
    fn gap(&self, [old_home, new_home]: &Move, [old_asked, new_asked]: &Move) -> Option<Gap> {
        let finds = |home: &[HostId], asked: &[HostId]| {
            asked.iter().any(|server| self.holders[&home[0]].contains(server))
        };
        if !finds(old_home, old_asked) {
            return None;
        }
        let mixed = [(old_home, new_asked), (new_home, old_asked)];
        let (home, asked) = mixed.into_iter().find(|(home, asked)| !finds(home, asked))?;
        let [one, other] = [home[0], asked[0]].map(|server| self.site.plan.name_of(server));
        Some([one.min(other).into(), one.max(other).into()])
    }
}

/// Returns `true` if the server `to` pulls all records from the server `from` at intervals.
fn pulls_regularly(site: &Site, to: HostId, from: HostId) -> bool {
    let (Some(puller), Some(source)) = (site.plan.wins_of(to), site.plan.wins_of(from)) else {
        return false;
    };
    let is_admitted = !source.profile.only_configured_partners
        || source.push_to.iter().any(|push| push.host == to)
        || source.pull_from.iter().any(|pull| pull.host == to);
    is_admitted
        && !puller.profile.only_domain_names
        && puller.pull_from.iter().any(|pull| pull.host == from && pull.settings.interval.is_some())
}
