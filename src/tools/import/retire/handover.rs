//! Examines the names that still depend on WINS if some server keeps running.
//!
//! A simulation of a few hours can miss three kinds of loss, so this module reads them off the settings:
//!
//! - A host registers with its first server, and no two hosts move at the same moment. Unless the
//!   servers replicate, a client that has moved cannot find an owner that has not, or the reverse.
//!   Servers that replicated only through a stopped one keep their replicas, but get no news ([`gaps`]).
//! - A client that moves too soon asks a server that has yet to pull a name ([`replication_time`]).
//! - A record answers for days after its owner has stopped refreshing it ([`abandoned`]).

use super::baseline::{Answer, Baseline, Pair};
use super::changes::{Change, Changes, HostChange, ScopeChange};
use super::rollout::by_host;
use super::site::{Scope, Site};
use std::collections::VecDeque;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SortedMap, SortedSet};
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_netbios::keys::servers::WinsPlanExt;
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// Two WINS servers, one of which never gets the other's records. The names are in ascending order.
pub(super) type Gap = [String; 2];

/// The responding WINS servers of a host or a zone before and after the checklist.
type Move = [Vec<HostId>; 2];

/// Returns the pairs that WINS cannot resolve in some order of the completed `changes`, or after them,
/// although it can before them. Such a pair may still be resolved by other means.
pub(super) fn gaps(site: &Site, changes: &Changes, baseline: &Baseline) -> SortedMap<Pair, Gap> {
    let servers = Servers::new(site, changes);
    let mut gaps = SortedMap::new();
    if servers.before.is_complete() && servers.after.is_complete() {
        return gaps;
    }
    let moves = servers.moves_of_hosts(changes);
    let zones = servers.moves_of_zones(changes);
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
        for owner in possible_owners(site, *name, answers) {
            owners.extend(moves.get(owner).into_iter().flatten());
        }
        for asker in askers {
            if let Some(gap) = owners.iter().find_map(|owner| servers.gap(owner, asker)) {
                gaps.entry(pair.clone()).or_insert(gap);
            }
        }
    }
    gaps
}

/// Returns the longest time that a record needs to reach a server to which the completed `changes` move
/// a host or a zone. Push notifications are not counted on, because they depend on other changes.
pub(super) fn replication_time(site: &Site, changes: &Changes) -> SimDuration {
    let servers = Servers::new(site, changes);
    let mut longest = SimDuration::ZERO;
    if servers.after.delays.is_empty() {
        return longest;
    }
    let mut moves = servers.moves_of_zones(changes);
    moves.extend(servers.moves_of_hosts(changes).into_values().flatten());
    for [_, new] in moves.iter().filter(|[old, new]| old != new) {
        for delays in servers.before.delays.values() {
            for &delay in new.iter().filter_map(|server| delays.get(server)) {
                longest = longest.max(delay);
            }
        }
    }
    longest
}

/// Returns the pairs that a server may still answer after the completed `changes`, but only until the
/// record expires, because an owner of the name no longer registers it.
pub(super) fn abandoned<'a>(
    site: &Site,
    changes: &Changes,
    baseline: &'a Baseline,
) -> Vec<&'a Pair> {
    let servers = Servers::new(site, changes);
    let mut pairs = Vec::new();
    if servers.after.delays.is_empty() {
        return pairs;
    }
    let mut leaving = SortedSet::new();
    for (id, moves) in servers.moves_of_hosts(changes) {
        if moves.iter().any(|[old, new]| !old.is_empty() && new.is_empty())
            || loses_netbios(site, changes, id)
        {
            leaving.insert(id);
        }
    }
    let statics = servers.static_names();
    for (pair @ (_, name), answers) in baseline {
        let owners = possible_owners(site, *name, answers);
        if !statics.contains(name) && owners.iter().any(|owner| leaving.contains(owner)) {
            pairs.push(pair);
        }
    }
    pairs
}

fn loses_netbios(site: &Site, changes: &Changes, id: &str) -> bool {
    let by_option = |scope: &Scope| {
        changes.contains(&Change::Scope(scope.subnet.clone(), ScopeChange::NetbiosOff))
    };
    let host = &site.hosts[id];
    // Only Windows 2000 and later obey the DHCP option.
    let obeys_option = !host.needs_netbios() && !host.is_samba();
    changes.contains(&Change::Host(id.into(), HostChange::NetbiosOff))
        || obeys_option && site.scope_of(host).is_some_and(by_option)
}

/// Returns the hosts that may have registered `name` with the addresses in `answers`.
fn possible_owners<'a>(site: &'a Site, name: NetbiosName, answers: &[Answer]) -> Vec<&'a str> {
    let mut owners = Vec::new();
    for answer in answers {
        let known = site.owners(name, &answer.addresses);
        // Any host of the subnet may have registered a leased or virtual address.
        owners.extend(if known.is_empty() { hosts_near(site, &answer.addresses) } else { known });
    }
    owners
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

/// The WINS servers of a site.
struct Servers<'a> {
    site: &'a Site,
    /// The servers that respond when the checklist begins.
    before: Replication,
    /// The responding servers that the checklist leaves running.
    after: Replication,
}

impl<'a> Servers<'a> {
    fn new(site: &'a Site, changes: &Changes) -> Self {
        let plan = &site.plan;
        let since = plan.impact_since.expect("a plan to retire has `impact.since`");
        let mut running = Vec::from_iter(plan.wins_servers());
        running.retain(|&server| site.responds(plan.name_of(server), since));
        let before = Replication::among(site, &running);
        running
            .retain(|&server| !changes.contains(&Change::StopServer(plan.name_of(server).into())));
        Servers { site, before, after: Replication::among(site, &running) }
    }

    /// Returns the names whose static mappings reach every server that stays.
    fn static_names(&self) -> SortedSet<NetbiosName> {
        let plan = &self.site.plan;
        let mut mapped = Vec::new();
        for (&server, reached) in &self.before.delays {
            if self.after.delays.keys().all(|other| reached.contains_key(other)) {
                let wins = plan.wins_of(server).expect("the host is a WINS server");
                mapped.extend(wins.statics.iter().flat_map(|one| plan.mapped_names(server, one)));
                mapped
                    .extend(wins.static_files.iter().flat_map(|file| plan.names_in(server, file)));
            }
        }
        mapped.iter().map(|assignment| assignment.name).collect()
    }

    /// Returns the moves of the zones' WINS lookup records.
    fn moves_of_zones(&self, changes: &Changes) -> SortedSet<Move> {
        let mut moves = SortedSet::new();
        for hosted in &self.site.zones {
            let old = &hosted.zone.wins.servers;
            let new = changes.iter().find_map(|change| match change {
                Change::ZoneWins(zone, new) if zone == hosted.zone.name.as_str() => Some(new),
                _ => None,
            });
            moves.insert(self.move_between(old, new.unwrap_or(old)));
        }
        moves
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
            let own = lists.map(|(old, new)| self.move_between(old, new));
            moves.insert(id.as_str(), own.collect());
        }
        moves
    }

    fn move_between(&self, old: &[Ipv4Addr], new: &[Ipv4Addr]) -> Move {
        let server_at = |&address| self.site.plan.server_at(self.site.primary_address(address));
        [(old, &self.before), (new, &self.after)].map(|(addresses, running)| {
            let servers = addresses.iter().filter_map(server_at);
            servers.filter(|server| running.delays.contains_key(server)).collect()
        })
    }

    /// Returns the gap that keeps an asker from the names of an owner once one or both have moved.
    fn gap(&self, [old_home, new_home]: &Move, [old_asked, new_asked]: &Move) -> Option<Gap> {
        // A host that ends without WINS does not rely on it, because the new names in DNS and the
        // local lines come first.
        let (&old_home, &new_home) = (old_home.first()?, new_home.first()?);
        if new_asked.is_empty() || !self.before.reaches(old_home, old_asked) {
            return None;
        }
        // A server that keeps a replica answers with it, so the asker never gets to the later ones.
        let has_replica = |&server: &HostId| self.before.reaches(new_home, &[server]);
        let answering = new_asked.iter().copied().find(has_replica).unwrap_or(new_asked[0]);
        for (replication, home, asked) in [
            (&self.before, old_home, &new_asked[..]),
            (&self.before, new_home, old_asked),
            (&self.after, new_home, &[answering]),
        ] {
            if !replication.reaches(home, asked) {
                let [one, other] = [home, asked[0]].map(|server| self.site.plan.name_of(server));
                return Some([one.min(other).into(), one.max(other).into()]);
            }
        }
        None
    }
}

/// The flow of records among some WINS servers.
struct Replication {
    /// For each server, the servers that get its records, including itself. Each has the time within
    /// which it does: the least sum of the pull intervals on a path.
    delays: SortedMap<HostId, SortedMap<HostId, SimDuration>>,
}

impl Replication {
    fn among(site: &Site, servers: &[HostId]) -> Replication {
        let mut delays = SortedMap::new();
        for &owner in servers {
            let mut reached = SortedMap::from_iter([(owner, SimDuration::ZERO)]);
            let mut pending = VecDeque::from([owner]);
            while let Some(from) = pending.pop_front() {
                for &to in servers {
                    let Some(interval) = pull_interval(site, to, from) else { continue };
                    let delay = reached[&from] + interval;
                    if reached.get(&to).is_none_or(|&known| delay < known) {
                        reached.insert(to, delay);
                        pending.push_back(to);
                    }
                }
            }
            delays.insert(owner, reached);
        }
        Replication { delays }
    }

    /// Returns `true` if every server gets all records.
    fn is_complete(&self) -> bool {
        self.delays.values().all(|reached| reached.len() == self.delays.len())
    }

    /// Returns `true` if one of `servers` gets the records of `owner`.
    fn reaches(&self, owner: HostId, servers: &[HostId]) -> bool {
        servers.iter().any(|server| self.delays[&owner].contains_key(server))
    }
}

/// Returns the interval at which the server `to` pulls all records from the server `from`, if it does.
fn pull_interval(site: &Site, to: HostId, from: HostId) -> Option<SimDuration> {
    let (puller, source) = (site.plan.wins_of(to)?, site.plan.wins_of(from)?);
    let interval = puller.pull_from.iter().find(|pull| pull.host == from)?.settings.interval?;
    (source.serves(to) && !puller.profile.only_domain_names).then_some(interval)
}
