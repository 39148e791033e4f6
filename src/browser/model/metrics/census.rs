//! Tracks the location and role of every browser, and the resulting state of each electorate.

use super::lists::ListAudit;
use super::masters::Mastership;
use crate::BrowserRole;
use crate::model::events::{BrowserId, BrowserStatus, Electorate};
use crate::model::plan::BrowserPlanExt;
use winstorm_base::{NameInterner, SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// The statistics collected for one electorate: the hosts of a domain or workgroup on one subnet,
/// which elect one master browser.
#[derive(Debug)]
pub(in crate::model) struct ElectorateState {
    pub electorate: Electorate,
    /// Whether the browse lists should also include servers on other subnets. This is the case only
    /// if the domain can have a domain master browser, which merges the subnets' lists (Q117633).
    pub spans_subnets: bool,
    pub mastership: Mastership,
    pub lists: ListAudit,
}

#[derive(Debug)]
pub(in crate::model) struct BrowserCensus {
    /// The duration of the run.
    run: SimDuration,
    /// The computer names of all hosts that run the browser service and the network names of
    /// clusters, sorted. Elsewhere in the metrics, a server is identified by its index in this
    /// vector.
    pub names: Vec<NetbiosName>,
    /// The index of each name in `names`.
    numbers: NameInterner,
    server_of: SortedMap<HostId, usize>,
    /// The names of the workgroups and domains that have a domain master browser or could get one.
    domains: SortedSet<NetbiosName>,
    /// The status of each browser, with the index of its electorate.
    statuses: SortedMap<BrowserId, (BrowserStatus, usize)>,
    paused: SortedSet<HostId>,
    isolated: SortedSet<HostId>,
    /// The backup browsers that have not finished a fetch since they took that role.
    unfetched: SortedSet<BrowserId>,
    pub electorates: Vec<ElectorateState>,
    /// The index of each electorate in `electorates`.
    indices: SortedMap<Electorate, usize>,
    /// The time at which each server last stopped announcing itself.
    left_at: Vec<Option<SimTime>>,
    stale_times: Distribution,
}

impl ElectorateState {
    /// Records that `server` starts (`begins` is `true`) or stops announcing itself on the subnet
    /// and workgroup given by `there`.
    ///
    /// Returns `true` if stale entries for the server in this electorate's browse lists have become
    /// valid again.
    fn announced(&mut self, server: usize, there: &Electorate, begins: bool) -> bool {
        let in_reach = self.spans_subnets || there.subnet == self.electorate.subnet;
        (there.group, &there.scope) == (self.electorate.group, &self.electorate.scope)
            && self.lists.announced(server, in_reach, begins)
    }

    fn sample(&mut self, at: SimTime) {
        self.lists.sample(at, self.mastership.members > 0);
    }
}

impl BrowserCensus {
    pub(super) fn new(plan: &Plan) -> BrowserCensus {
        let clustered =
            plan.virtual_servers().iter().map(|it| it.name.with_suffix(Suffix::WORKSTATION));
        let names = plan.browsers().map(|host| plan.listed_as(host)).chain(clustered);
        let names = Vec::from_iter(SortedSet::from_iter(names));
        let mut numbers = NameInterner::default();
        names.iter().for_each(|name| _ = numbers.intern(name.as_bytes()));
        let mut number = |host| numbers.intern(plan.listed_as(host).as_bytes());
        let domain_masters = plan.browsers().filter(|&host| plan.may_be_domain_master(host));
        BrowserCensus {
            run: plan.duration,
            server_of: plan.browsers().map(|host| (host.id(), number(host))).collect(),
            domains: domain_masters.map(|host| plan.workgroup_of(host)).collect(),
            statuses: SortedMap::new(),
            paused: SortedSet::new(),
            isolated: SortedSet::new(),
            unfetched: SortedSet::new(),
            electorates: Vec::new(),
            indices: SortedMap::new(),
            left_at: vec![None; names.len()],
            stale_times: Distribution::default(),
            names,
            numbers,
        }
    }

    pub(super) fn status_of(&self, id: BrowserId) -> Option<&BrowserStatus> {
        self.statuses.get(&id).map(|(status, _)| status)
    }

    /// Returns the electorate of a browser that has reported its status.
    pub(super) fn electorate_of(&self, id: BrowserId) -> Electorate {
        self.status_of(id).expect("a browser reports its status first").electorate.clone()
    }

    pub(super) fn electorate_mut(&mut self, electorate: &Electorate) -> &mut ElectorateState {
        let index = self.electorate_index(electorate);
        &mut self.electorates[index]
    }

    /// Records a browser's new status, or that the browser is gone if `new` is `None`. A browser
    /// that moves to another electorate (subnet and workgroup) must first be reported as gone.
    pub(super) fn on_status(&mut self, at: SimTime, id: BrowserId, new: Option<&BrowserStatus>) {
        let there = new.map_or_else(|| self.electorate_of(id), |status| status.electorate.clone());
        let index = self.electorate_index(&there);
        let before = self.presence(id);
        let is_backup = |status: &BrowserStatus| status.role == BrowserRole::Backup;
        if !new.is_some_and(is_backup) {
            self.unfetched.remove(&id);
        } else if !self.status_of(id).is_some_and(is_backup) {
            self.unfetched.insert(id);
        }
        self.statuses.remove(&id);
        self.statuses.extend(new.map(|status| (id, (status.clone(), index))));
        self.update(at, id, index, before);
    }

    /// Records that a host is paused or resumed. A paused host counts as down.
    pub(super) fn set_paused(&mut self, at: SimTime, host: HostId, is_paused: bool) {
        if is_paused != self.paused.contains(&host) {
            self.change_host(at, host, |it| {
                _ = if is_paused { it.paused.insert(host) } else { it.paused.remove(&host) };
            });
        }
    }

    /// Records whether a host is isolated on its subnet, where it then serves no role or list.
    pub(super) fn set_isolated(&mut self, at: SimTime, host: HostId, is_isolated: bool) {
        self.change_host(at, host, |it| {
            _ = if is_isolated { it.isolated.insert(host) } else { it.isolated.remove(&host) };
        });
    }

    /// Records that a browser has finished a fetch, successfully or not.
    pub(super) fn fetched(&mut self, at: SimTime, id: BrowserId) {
        if self.unfetched.contains(&id) {
            self.change_host(at, id.0, |it| _ = it.unfetched.remove(&id));
        }
    }

    /// Returns `true` if `host` serves a browse list to clients on any adapter.
    pub(in crate::model) fn serves_list(&self, host: HostId) -> bool {
        let mut all = self.statuses.range((host, 0)..=(host, u8::MAX));
        all.any(|(&id, (_, index))| self.electorates[*index].lists.is_served_by(id))
    }

    /// Returns `true` if a browser of the workgroup `group` is running on `subnet`, in any scope.
    pub(in crate::model) fn has_members(&self, subnet: SubnetId, group: NetbiosName) -> bool {
        let lowest = Electorate { subnet, group, scope: ScopeId::none(), is_link_local: false };
        let all = self.indices.range(lowest..);
        all.take_while(|(it, _)| (it.subnet, it.group) == (subnet, group))
            .any(|(_, &index)| self.electorates[index].mastership.members > 0)
    }

    /// Applies a `change` that concerns the browsers of `host`, and updates their electorates.
    fn change_host(&mut self, at: SimTime, host: HostId, change: impl FnOnce(&mut Self)) {
        let all = self.statuses.range((host, 0)..=(host, u8::MAX));
        let all = Vec::from_iter(all.map(|(&id, (_, index))| (id, *index, self.presence(id))));
        change(self);
        all.into_iter().for_each(|(id, index, before)| self.update(at, id, index, before));
    }

    /// Returns the servers that a browser announces, or `None` if it is gone or paused.
    fn presence(&self, id: BrowserId) -> Option<Vec<usize>> {
        let status = self.status_of(id).filter(|_| !self.paused.contains(&id.0))?;
        Some(self.announced_by(id, status))
    }

    /// Updates electorate `index` after a change to the browser `id`. `before` is the browser's
    /// previous [presence](Self::presence).
    fn update(&mut self, at: SimTime, id: BrowserId, index: usize, before: Option<Vec<usize>>) {
        let after = self.presence(id);
        // Isolation is determined for the subnet of the primary adapter.
        let is_serving = after.is_some() && !(id.1 == 0 && self.isolated.contains(&id.0));
        let status = self.statuses.get(&id).map(|(status, _)| status);
        let ElectorateState { mastership, lists, electorate, .. } = &mut self.electorates[index];
        mastership.members =
            mastership.members + u32::from(after.is_some()) - u32::from(before.is_some());
        let claims = after.is_some() && status.is_some_and(BrowserStatus::is_master);
        _ = if claims { mastership.claimants.insert(id) } else { mastership.claimants.remove(&id) };
        mastership.set(at, id, claims && is_serving);
        let gone = if !status.is_some_and(BrowserStatus::keeps_list) {
            lists.close(id)
        } else if !is_serving || self.unfetched.contains(&id) {
            lists.withhold(id)
        } else {
            lists.open(id);
            Vec::new()
        };
        let there = electorate.clone();
        self.lingered(at, gone);
        let [before, after] = [before, after].map(Option::unwrap_or_default);
        for (servers, others, begins) in [(&before, &after, false), (&after, &before, true)] {
            for &server in servers.iter().filter(|server| !others.contains(server)) {
                self.announced(at, server, &there, begins);
            }
        }
        self.electorates[index].sample(at);
    }

    /// Records that servers were added to or removed from a browser's list.
    pub(super) fn listed(&mut self, at: SimTime, id: BrowserId, changes: &[(NetbiosName, bool)]) {
        let Some(&(_, index)) = self.statuses.get(&id) else { return };
        let known =
            |&(name, is_in): &(NetbiosName, _)| Some((self.numbers.find(name.as_bytes())?, is_in));
        let gone = self.electorates[index].lists.listed(id, changes.iter().filter_map(known));
        self.electorates[index].sample(at);
        self.lingered(at, gone);
    }

    /// Returns how long departed servers stayed in the lists of an electorate. Entries that remain
    /// are counted up to `end`.
    pub(super) fn stale_times(&self, end: SimTime) -> Distribution {
        let mut times = self.stale_times.clone();
        let lingering = self.electorates.iter().flat_map(|it| it.lists.lingering());
        lingering.filter_map(|it| self.left_at[it]).for_each(|at| times.record_open(end.since(at)));
        times
    }

    /// Returns the servers that a browser with this status announces: its host, and the network
    /// names that are online there.
    fn announced_by(&self, id: BrowserId, status: &BrowserStatus) -> Vec<usize> {
        if !status.is_visible {
            return Vec::new();
        }
        let clustered =
            status.virtual_names.iter().filter_map(|it| self.numbers.find(it.as_bytes()));
        clustered.chain([self.server_of[&id.0]]).collect()
    }

    fn announced(&mut self, at: SimTime, server: usize, there: &Electorate, begins: bool) {
        for electorate in &mut self.electorates {
            if electorate.announced(server, there, begins) {
                self.stale_times.record_since(self.left_at[server], at);
            }
            electorate.sample(at);
        }
        self.left_at[server] = (!begins).then_some(at);
    }

    /// Records how long `servers`, which have left, stayed in the lists until `until`.
    fn lingered(&mut self, until: SimTime, servers: Vec<usize>) {
        servers.into_iter().for_each(|it| self.stale_times.record_since(self.left_at[it], until));
    }

    /// Returns the index of an electorate (the hosts that elect one master browser). An unknown
    /// electorate is added first, and is told about the servers that are already running.
    fn electorate_index(&mut self, electorate: &Electorate) -> usize {
        self.indices.get(electorate).copied().unwrap_or_else(|| {
            let mut new = ElectorateState {
                electorate: electorate.clone(),
                spans_subnets: self.domains.contains(&electorate.group),
                mastership: Mastership::default(),
                lists: ListAudit::new(self.names.len(), self.run),
            };
            for (id, (status, _)) in &self.statuses {
                for server in self.presence(*id).unwrap_or_default() {
                    new.announced(server, &status.electorate, true);
                }
            }
            self.indices.insert(electorate.clone(), self.electorates.len());
            self.electorates.push(new);
            self.electorates.len() - 1
        })
    }
}
