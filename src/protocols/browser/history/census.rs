//! Tracks the location and role of every browser, and the resulting state of each electorate.

use super::absences::Absence;
use super::lists::ListAudit;
use super::masters::Mastership;
use super::propagation::{ChangeKind, Delays, Propagation};
use crate::host::events::{BrowserId, BrowserStatus, Electorate};
use crate::keys::plan::{BrowserPlanExt, BrowsingHosts, ExternalBrowser};
use crate::machines::io::BrowserRole;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::{Disturbance, Recovery};
use winstorm_scenario::{Plan, View};
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;
use winstorm_wire::{NetbiosName, Suffix};

/// How long the start-up of a domain lasts after its first server has started. Servers that start in
/// this time build the first lists, and are not new to them.
const START_UP: SimDuration = SimDuration::from_mins(15);

/// The statistics collected for one electorate: the hosts of a domain or workgroup on one subnet,
/// which elect one master browser.
#[derive(Clone, Debug)]
pub(crate) struct ElectorateState {
    pub electorate: Electorate,
    /// Whether the browse lists should also include servers on other subnets. This is the case only
    /// if the domain can have a domain master browser, which merges the subnets' lists (Q117633).
    pub spans_subnets: bool,
    pub mastership: Mastership,
    pub lists: ListAudit,
    /// Whether an external program is a browser on the subnet, so that some lists are unknown.
    pub has_external_browser: bool,
    /// The latest time at which the last member went down, or the last list ceased to be served.
    pub emptied_at: Option<SimTime>,
    has_had_list: bool,
    /// The number of members that browse or could keep a list, including those that are paused.
    participants: u32,
}

#[derive(Clone, Debug)]
pub(crate) struct BrowserCensus {
    /// The duration of the run.
    run: SimDuration,
    /// The computer names of all hosts that run the browser service and the network names of
    /// clusters, sorted. Elsewhere in the history, a server is identified by its index in this
    /// vector.
    pub names: Vec<NetbiosName>,
    /// The browsers of each host, indexed by host ID.
    hosts: Vec<HostBrowsers>,
    /// The names of the workgroups and domains that have a domain master browser or could get one.
    pub domains: SortedSet<NetbiosName>,
    paused: SortedSet<HostId>,
    isolated: SortedSet<HostId>,
    /// The backup browsers that have not finished a fetch since they took that role.
    unfetched: SortedSet<BrowserId>,
    pub electorates: Vec<ElectorateState>,
    /// The indices of the electorates, by workgroup and subnet.
    indices: SortedMap<(NetbiosName, SubnetId), Vec<usize>>,
    /// The number of subnets on which each workgroup [has members](Self::has_members).
    subnets_with: SortedMap<NetbiosName, usize>,
    servers: Vec<ServerState>,
    /// The subnets on which an external program is a browser.
    external: Vec<SubnetId>,
    /// The time at which the first server of each workgroup started.
    first_starts: SortedMap<NetbiosName, SimTime>,
    propagation: Propagation,
}

#[derive(Clone, Debug, Default)]
struct HostBrowsers {
    /// The server that the host announces itself as.
    server: usize,
    /// Whether a step or workload makes the host request lists.
    browses: bool,
    /// The status of the browser on each adapter.
    statuses: Vec<Option<LocatedStatus>>,
}

#[derive(Clone, Debug)]
struct LocatedStatus {
    status: BrowserStatus,
    /// The index of the browser's electorate.
    electorate: usize,
}

#[derive(Clone, Debug, Default)]
struct ServerState {
    /// The electorate of each adapter on which the server announces itself.
    announces_in: Vec<usize>,
    /// The electorates whose lists contain or should contain the server, or ever did. Only these
    /// are told when its announcements begin or end, because a run may have thousands of others.
    tracked_by: Vec<u32>,
}

impl ElectorateState {
    /// Records that `server` starts (`begins` is `true`) or stops announcing itself on the subnet
    /// and workgroup given by `there`.
    fn announced(&mut self, server: usize, there: &Electorate, begins: bool) {
        let in_reach = self.spans_subnets || there.subnet == self.electorate.subnet;
        if (there.group, &there.scope) == (self.electorate.group, &self.electorate.scope) {
            self.lists.announced(server, in_reach, begins);
        }
    }

    /// Returns `true` if the lists are known not to reflect that `server` has started or stopped.
    pub(super) fn is_behind(&self, server: usize, kind: ChangeKind) -> bool {
        match kind {
            _ if self.has_external_browser => false,
            // Losing all lists must not count as catching up, unless no participant is left.
            ChangeKind::Start => {
                self.lists.lacks(server, self.has_had_list && self.participants > 0)
            }
            ChangeKind::Stop => self.lists.is_stale(server),
        }
    }

    fn sample(&mut self, at: SimTime) {
        self.lists.sample(at, self.mastership.members > 0);
    }
}

impl BrowserCensus {
    pub(super) fn new(plan: &Plan) -> BrowserCensus {
        let clustered = plan
            .virtual_servers()
            .iter()
            .map(|server| server.name.with_suffix(Suffix::WORKSTATION));
        let names = plan.browsers().map(|host| plan.listed_as(host)).chain(clustered);
        let names = Vec::from_iter(SortedSet::from_iter(names));
        let mut hosts = Vec::from_iter(plan.host_refs().map(|_| HostBrowsers::default()));
        for host in plan.browsers() {
            let own = plan.listed_as(host);
            hosts[host.index()].server = names.partition_point(|name| *name < own);
        }
        for host in plan.facts().flat_map(|(_, BrowsingHosts(browsing))| browsing) {
            hosts[host.index()].browses = true;
        }
        let domain_masters = plan.browsers().filter(|&host| plan.may_be_domain_master(host));
        BrowserCensus {
            run: plan.duration,
            hosts,
            domains: domain_masters.map(|host| plan.workgroup_of(host)).collect(),
            paused: SortedSet::new(),
            isolated: SortedSet::new(),
            unfetched: SortedSet::new(),
            electorates: Vec::new(),
            indices: SortedMap::new(),
            subnets_with: SortedMap::new(),
            servers: vec![ServerState::default(); names.len()],
            external: plan.parts.of().iter().map(|&ExternalBrowser(subnet)| subnet).collect(),
            first_starts: SortedMap::new(),
            propagation: Propagation::default(),
            names,
        }
    }

    pub(crate) fn status_of(&self, id: BrowserId) -> Option<&BrowserStatus> {
        self.located(id).map(|located| &located.status)
    }

    /// Returns the status of a browser, with the index of its electorate.
    fn located(&self, (host, adapter): BrowserId) -> Option<&LocatedStatus> {
        self.hosts[host.index()].statuses.get(usize::from(adapter))?.as_ref()
    }

    /// Returns the browsers of `host`, each with the index of its electorate.
    fn browsers_of(&self, host: HostId) -> impl Iterator<Item = (BrowserId, usize)> {
        let all = self.hosts[host.index()].statuses.iter().zip(0..=u8::MAX);
        all.filter_map(move |(status, adapter)| {
            Some(((host, adapter), status.as_ref()?.electorate))
        })
    }

    /// Returns the electorate of a browser that has reported its status.
    pub(super) fn electorate_of(&self, id: BrowserId) -> Electorate {
        self.status_of(id).expect("a browser reports its status first").electorate.clone()
    }

    /// Returns the state of an electorate, or `None` if no browser has been in it.
    pub(crate) fn state_of(&self, electorate: &Electorate) -> Option<&ElectorateState> {
        Some(&self.electorates[self.find_electorate(electorate)?])
    }

    pub(super) fn electorate_mut(&mut self, electorate: &Electorate) -> &mut ElectorateState {
        let index = self.electorate_index(electorate);
        &mut self.electorates[index]
    }

    /// Records a browser's new status, or that the browser is gone if `new` is `None`. A browser
    /// that moves to another electorate (subnet and workgroup) must first be reported as gone.
    pub(super) fn on_status(&mut self, at: SimTime, id: BrowserId, new: Option<&BrowserStatus>) {
        self.propagation.advance(at, &self.electorates);
        let there = new.map_or_else(|| self.electorate_of(id), |status| status.electorate.clone());
        let index = self.electorate_index(&there);
        let before = self.presence(id);
        self.count_participant(id, index, new);

        let is_backup = |status: &BrowserStatus| status.role == BrowserRole::Backup;
        if !new.is_some_and(is_backup) {
            self.unfetched.remove(&id);
        } else if !self.status_of(id).is_some_and(is_backup) {
            self.unfetched.insert(id);
        }

        let (host, adapter) = id;
        let adapter = usize::from(adapter);
        let statuses = &mut self.hosts[host.index()].statuses;
        if statuses.len() <= adapter {
            statuses.reserve_exact(adapter + 1 - statuses.len());
            statuses.resize(adapter + 1, None);
        }
        statuses[adapter] =
            new.map(|status| LocatedStatus { status: status.clone(), electorate: index });
        self.update(at, id, index, before);
    }

    /// Records that a host is paused or resumed. A paused host counts as down.
    pub(super) fn set_paused(&mut self, at: SimTime, host: HostId, is_paused: bool) {
        if is_paused != self.paused.contains(&host) {
            self.change_host(at, host, |census| {
                set_membership(&mut census.paused, host, is_paused)
            });
        }
    }

    /// Records whether a host is isolated on its subnet, where it then serves no role or list.
    pub(super) fn set_isolated(&mut self, at: SimTime, host: HostId, is_isolated: bool) {
        self.change_host(at, host, |census| {
            set_membership(&mut census.isolated, host, is_isolated)
        });
    }

    /// Records that a browser has finished a fetch, successfully or not.
    pub(super) fn fetched(&mut self, at: SimTime, id: BrowserId) {
        if self.unfetched.contains(&id) {
            let (host, _) = id;
            self.change_host(at, host, |census| {
                census.unfetched.remove(&id);
            });
        }
    }

    /// Returns `true` if `host` serves a browse list to clients on any adapter.
    pub(crate) fn serves_list(&self, host: HostId) -> bool {
        self.browsers_of(host).any(|(id, index)| self.electorates[index].lists.is_served_by(id))
    }

    /// Returns `true` if a browser of the workgroup `group` is running on `subnet`, in any scope.
    pub(crate) fn has_members(&self, subnet: SubnetId, group: NetbiosName) -> bool {
        let mut all = self.indices.get(&(group, subnet)).into_iter().flatten();
        all.any(|&index| self.electorates[index].mastership.members > 0)
    }

    /// Returns the number of subnets on which a browser of the workgroup `group` is running.
    pub(crate) fn subnets_with(&self, group: NetbiosName) -> usize {
        self.subnets_with.get(&group).copied().unwrap_or(0)
    }

    /// Counts a browser that starts or stops running in the electorate `index`.
    fn count_member(&mut self, index: usize, is_running: bool) {
        let Electorate { subnet, group, .. } = self.electorates[index].electorate;
        let had_members = self.has_members(subnet, group);
        let members = &mut self.electorates[index].mastership.members;
        *members = if is_running { *members + 1 } else { *members - 1 };
        if self.has_members(subnet, group) != had_members {
            let subnets = self.subnets_with.entry(group).or_default();
            *subnets = if is_running { *subnets + 1 } else { *subnets - 1 };
        }
    }

    /// Updates the participants of the electorate `index` before the browser `id` gets a `new` status.
    fn count_participant(&mut self, id: BrowserId, index: usize, new: Option<&BrowserStatus>) {
        let (host, _) = id;
        let browses = self.hosts[host.index()].browses;
        let takes_part = |status: &BrowserStatus| browses || status.role != BrowserRole::NonBrowser;
        let [old, new] = [self.status_of(id), new].map(|status| status.is_some_and(takes_part));
        let ElectorateState { participants, lists, .. } = &mut self.electorates[index];
        let had_any = *participants > 0;
        *participants = *participants + u32::from(new) - u32::from(old);
        if had_any != (*participants > 0) {
            self.propagation.touch(index, lists.tracked());
        }
    }

    /// Applies a `change` that concerns the browsers of `host`, and updates their electorates.
    fn change_host(&mut self, at: SimTime, host: HostId, change: impl FnOnce(&mut Self)) {
        self.propagation.advance(at, &self.electorates);
        let all = Vec::from_iter(
            self.browsers_of(host).map(|(id, index)| (id, index, self.presence(id))),
        );
        change(self);
        for (id, index, before) in all {
            self.update(at, id, index, before);
        }
    }

    /// Returns the servers that a browser announces, or `None` if it is gone or paused.
    fn presence(&self, id: BrowserId) -> Option<Vec<usize>> {
        let (host, _) = id;
        let status = self.status_of(id)?;
        if self.paused.contains(&host) {
            return None;
        }
        Some(self.announced_by(host, status))
    }

    /// Updates electorate `index` after a change to the browser `id`. `before` is the browser's
    /// previous [presence](Self::presence).
    fn update(&mut self, at: SimTime, id: BrowserId, index: usize, before: Option<Vec<usize>>) {
        let (host, adapter) = id;
        let after = self.presence(id);
        // Isolation is determined for the subnet of the primary adapter.
        let is_serving = after.is_some() && !(adapter == 0 && self.isolated.contains(&host));
        if after.is_some() != before.is_some() {
            self.count_member(index, after.is_some());
        }

        let status = self.status_of(id);
        let claims = after.is_some() && status.is_some_and(BrowserStatus::is_master);
        let keeps_list = status.is_some_and(BrowserStatus::keeps_list);
        let ElectorateState { mastership, lists, has_had_list, emptied_at, .. } =
            &mut self.electorates[index];
        set_membership(&mut mastership.claimants, id, claims);
        mastership.set(at, id, claims && is_serving, after.is_some());

        let was_served = lists.is_served_by(id);
        if !keeps_list {
            lists.close(id);
        } else if !is_serving || self.unfetched.contains(&id) {
            lists.withhold(id);
        } else {
            lists.open(id);
            *has_had_list = true;
        }
        if was_served && !lists.has_any() || before.is_some() && mastership.members == 0 {
            *emptied_at = Some(at);
        }
        if lists.is_served_by(id) != was_served {
            self.propagation.touch(index, lists.tracked());
        }

        let [before, after] = [before, after].map(Option::unwrap_or_default);
        for &server in before.iter().filter(|server| !after.contains(server)) {
            self.announced(at, server, index, false);
        }
        for &server in after.iter().filter(|server| !before.contains(server)) {
            self.announced(at, server, index, true);
        }
        self.electorates[index].sample(at);
    }

    /// Records that servers were added to or removed from a browser's list.
    pub(super) fn listed(&mut self, at: SimTime, id: BrowserId, changes: &[(NetbiosName, bool)]) {
        let Some(&LocatedStatus { electorate: index, .. }) = self.located(id) else { return };
        self.propagation.advance(at, &self.electorates);
        let mut known = Vec::with_capacity(changes.len());
        let mut previous = 0;
        for &(name, is_in) in changes {
            let Some(server) = search_from(&self.names, previous, name) else { continue };
            self.electorates[index].lists.prefetch(server);
            known.push((server, is_in));
            previous = server;
        }
        // Tracking is a second pass, so that the prefetches above overlap.
        for &(server, _) in &known {
            self.track(index, server);
        }
        let decisive = self.electorates[index].lists.listed(id, known.into_iter());
        self.propagation.touch(index, decisive.into_iter());
        self.electorates[index].sample(at);
    }

    /// Returns how long starts and stops of servers took to reach every list, by [`ChangeKind`].
    /// Those that are still under way count until `end`.
    pub(crate) fn delays(&self, end: SimTime) -> [Delays; 2] {
        self.propagation.clone().finish(end, &self.electorates)
    }

    /// Begins to record the absences of servers from the lists, unless that is being done.
    pub(super) fn watch_absences(&mut self) {
        self.propagation.watch_absences(&self.electorates);
    }

    /// Returns the recovery of the lists from each of `faults` that has one, with the slowest absence.
    pub(crate) fn recoveries(
        &self,
        faults: &[Disturbance<'_>],
        end: SimTime,
        draws_charts: bool,
        view: &View<'_>,
    ) -> Vec<(Recovery, Option<Absence>)> {
        let absences = self.propagation.clone().absences(&self.electorates);
        let after = |fault| absences.after(fault, self, (end, draws_charts), view);
        faults.iter().filter_map(after).collect()
    }

    /// Returns the server that `host` announces itself as, or `None` if it has never run a browser.
    pub(super) fn server_of(&self, host: HostId) -> Option<usize> {
        let browsers = &self.hosts[host.index()];
        (!browsers.statuses.is_empty()).then_some(browsers.server)
    }

    /// Returns the servers that a browser with this status announces: its host, and the network
    /// names that are online there.
    fn announced_by(&self, host: HostId, status: &BrowserStatus) -> Vec<usize> {
        if !status.is_visible {
            return Vec::new();
        }
        let clustered =
            status.virtual_names.iter().filter_map(|name| self.names.binary_search(name).ok());
        clustered.chain([self.hosts[host.index()].server]).collect()
    }

    /// Records that `server` starts or stops announcing itself in the electorate `index`.
    fn announced(&mut self, at: SimTime, server: usize, index: usize, begins: bool) {
        let there = self.electorates[index].electorate.clone();
        if begins {
            let others = Vec::from_iter(self.in_reach(&there));
            for &other in &others {
                self.electorates[other].lists.prefetch(server);
            }
            let tracked_by = &mut self.servers[server].tracked_by;
            tracked_by.reserve(others.len().saturating_sub(tracked_by.len()));
            for other in others {
                self.track(other, server);
            }
        }

        let ServerState { announces_in, tracked_by } = &mut self.servers[server];
        if begins {
            announces_in.push(index);
        } else {
            let place = announces_in.iter().position(|&other| other == index);
            announces_in.swap_remove(place.expect("announcements begin before they end"));
        }
        for &tracker in &*tracked_by {
            let electorate = &mut self.electorates[tracker as usize];
            electorate.announced(server, &there, begins);
            electorate.sample(at);
        }

        if announces_in.is_empty() {
            self.propagation.replace(server, Some(ChangeKind::Stop), tracked_by);
        } else if begins && announces_in.len() == 1 {
            let first_start = *self.first_starts.entry(there.group).or_insert(at);
            let is_new = at.since(first_start) >= START_UP;
            self.propagation.replace(server, is_new.then_some(ChangeKind::Start), tracked_by);
        } else {
            // In a workgroup, each adapter decides whether its own subnet should list the server.
            for &tracker in &*tracked_by {
                self.propagation.touch(tracker as usize, std::iter::once(server));
            }
        }
    }

    /// Returns the electorates whose lists should contain the servers of `there`, ignoring scopes.
    fn in_reach(&self, there: &Electorate) -> impl Iterator<Item = usize> {
        let (first, last) = if self.domains.contains(&there.group) {
            (SubnetId(0), SubnetId(u32::MAX))
        } else {
            (there.subnet, there.subnet)
        };
        let all = self.indices.range((there.group, first)..=(there.group, last));
        all.flat_map(|(_, indices)| indices).copied()
    }

    /// Makes the electorate `index` follow the announcements of `server`, unless it already does.
    fn track(&mut self, index: usize, server: usize) {
        if self.electorates[index].lists.track(server) {
            let state = &mut self.servers[server];
            state.tracked_by.push(index as u32);
            for &there in &state.announces_in {
                let there = self.electorates[there].electorate.clone();
                self.electorates[index].announced(server, &there, true);
            }
        }
    }

    fn find_electorate(&self, electorate: &Electorate) -> Option<usize> {
        let near = self.indices.get(&(electorate.group, electorate.subnet))?;
        near.iter().copied().find(|&index| self.electorates[index].electorate == *electorate)
    }

    /// Returns the index of an electorate (the hosts that elect one master browser). An unknown
    /// electorate is added first, and is told about the servers that are already running.
    fn electorate_index(&mut self, electorate: &Electorate) -> usize {
        if let Some(index) = self.find_electorate(electorate) {
            return index;
        }
        // Electorates within reach of each other have the same running servers in reach.
        let peer = self.in_reach(electorate).next().map(|other| &self.electorates[other].lists);
        let servers = Vec::from_iter(peer.into_iter().flat_map(ListAudit::tracked));
        let index = self.electorates.len();
        self.indices.entry((electorate.group, electorate.subnet)).or_default().push(index);
        self.electorates.push(ElectorateState {
            electorate: electorate.clone(),
            spans_subnets: self.domains.contains(&electorate.group),
            mastership: Mastership::default(),
            lists: ListAudit::new(self.run),
            has_external_browser: self.external.contains(&electorate.subnet),
            emptied_at: None,
            has_had_list: false,
            participants: 0,
        });
        for server in servers {
            self.track(index, server);
        }
        index
    }
}

fn set_membership<T: Ord>(set: &mut SortedSet<T>, item: T, is_member: bool) {
    if is_member {
        set.insert(item);
    } else {
        set.remove(&item);
    }
}

/// Returns the index of `name` in the sorted `names`. The search is fastest if the name comes
/// shortly after the index `from`, as is the case for the successive changes of a merged list.
fn search_from(names: &[NetbiosName], from: usize, name: NetbiosName) -> Option<usize> {
    const NEAR: usize = 32;
    let near = &names[from..names.len().min(from + NEAR)];
    let found = near.binary_search(&name).map(|index| from + index);
    found.or_else(|_| names.binary_search(&name)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::wire::browse::to_netbios_name;
    use winstorm_sim::net::InterfaceId;
    use winstorm_wire::ScopeId;

    /// Starts one master browser on each of three subnets.
    fn three_masters(is_domain: bool) -> BrowserCensus {
        let name = |letter| to_netbios_name(&[letter], Suffix::WORKSTATION);
        let mut census = BrowserCensus {
            names: Vec::from(b"ABC".map(name)),
            hosts: (0..3)
                .map(|server| HostBrowsers { server, ..HostBrowsers::default() })
                .collect(),
            domains: is_domain.then_some(name(b'G')).into_iter().collect(),
            servers: vec![ServerState::default(); 3],
            ..BrowserCensus::new(&Plan::default())
        };
        for host in 0..3 {
            let (subnet, group, scope) = (SubnetId(host), name(b'G'), ScopeId::none());
            let status = BrowserStatus {
                electorate: Electorate { subnet, group, scope, unrouted: None },
                interface: InterfaceId(host),
                role: BrowserRole::Master,
                is_domain_master: false,
                is_visible: true,
                virtual_names: Vec::new(),
            };
            census.on_status(SimTime::ZERO, (HostId(host), 0), Some(&status));
        }
        census
    }

    #[test]
    fn a_server_is_tracked_only_where_it_should_be_listed() {
        for (is_domain, count) in [(false, 1), (true, 3)] {
            let census = three_masters(is_domain);
            assert!(census.servers.iter().all(|server| server.tracked_by.len() == count));
            assert!(
                census
                    .electorates
                    .iter()
                    .all(|electorate| electorate.lists.missing() == count as u64)
            );
        }
    }

    #[test]
    fn a_subnet_counts_while_any_member_runs_on_it() {
        let mut census = three_masters(false);
        let status = census.status_of((HostId(0), 0)).unwrap().clone();
        let group = status.electorate.group;
        assert_eq!(census.subnets_with(group), 3);
        census.on_status(SimTime::ZERO, (HostId(1), 0), None);
        census.on_status(SimTime::ZERO, (HostId(1), 1), Some(&status));
        for (host, subnets) in [(0, 2), (1, 1), (2, 0)] {
            census.set_paused(SimTime::ZERO, HostId(host), true);
            assert_eq!(census.subnets_with(group), subnets);
        }
    }

    #[test]
    fn an_entry_from_another_subnet_is_stale_only_after_its_server_has_left() {
        let mut census = three_masters(false);
        census.listed(SimTime::ZERO, (HostId(0), 0), &[(census.names[2], true)]);
        assert!(!census.electorates[0].lists.is_stale(2));
        census.on_status(SimTime::ZERO, (HostId(2), 0), None);
        assert!(census.electorates[0].lists.is_stale(2));
    }
}
