//! Finds the hosts that get no usable lease after a failure. A lease can last for weeks, so instead of
//! waiting for its end, the hosts lose their disks and start again.

use super::bench::Bench;
use super::harm::with_lookups;
use crate::run::RunOptions;
use crate::run::results::lookups::effect_of;
use crate::run::snapshots::Snapshots;
use crate::studies::results::survival::{Column, ColumnKind};
use crate::studies::runner::{TrialError, TrialRunner};
use std::net::Ipv4Addr;
use winstorm_base::figures::pluralize;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_language::document::quoted_list;
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::metrics::lookups::Harm;
use winstorm_scenario::observation::serving::is_server;
use winstorm_scenario::{Edit, Plan};
use winstorm_sim::{HostId, HostState, World};

/// The times after their start at which the hosts are examined. The second one allows for two more attempts,
/// and is needed only if some host does not have its usual address.
const WAITS: [SimDuration; 2] = [SimDuration::from_mins(1), SimDuration::from_mins(15)];

/// A run in which the hosts have asked for new leases.
pub(super) struct Renewal {
    /// The edits of the run, including the fault that takes the leases away.
    pub edits: Vec<Edit>,
    pub ended: SimTime,
    /// The address of each host that is on, or `None` if it has got no lease.
    leases: SortedMap<HostId, Option<Ipv4Addr>>,
    /// The hosts whose program has had no answer since, or whose lookups have all failed.
    unserved: SortedSet<HostId>,
}

impl Renewal {
    /// Returns the hosts that fare worse than in the `usual` renewal: they have no lease, or another one with
    /// which they cannot work, as from a server that lacks the options.
    pub(super) fn harmed(&self, usual: &Renewal) -> Vec<HostId> {
        let refused =
            |renewal: &Renewal| renewal.leases.values().filter(|lease| lease.is_none()).count();
        // If a scope is too small anyway, chance decides who is refused.
        let refuses_more = refused(self) > refused(usual);
        let is_harmed = |host: &HostId| match self.leases[host] {
            None => refuses_more,
            Some(_) => self.unserved.contains(host) && !usual.unserved.contains(host),
        };
        self.changed(usual).filter(is_harmed).collect()
    }

    fn changed(&self, usual: &Renewal) -> impl Iterator<Item = HostId> {
        let changed =
            self.leases.iter().filter(|&(host, lease)| usual.leases.get(host) != Some(lease));
        changed.map(|(&host, _)| host)
    }
}

/// Returns the column of new leases, if `plan` has hosts that need one.
pub(super) fn column(plan: &Plan) -> Option<Column> {
    let count = lessees(plan).len() as u64;
    let description = pluralize(count, "host");
    (count > 0).then(|| Column { kind: ColumnKind::NewLeases, name: "leases".into(), description })
}

/// Continues the run of a bench with `edits` from its `snapshot` at the time `at`, with hosts that have no
/// lease. `usual` is the renewal without a failure, unless this is the one.
pub(super) fn renew(
    Bench { plan, additions, setting, .. }: &Bench,
    edits: &[Edit],
    at: SimTime,
    snapshot: &Snapshots,
    usual: Option<&Renewal>,
    runner: &TrialRunner<'_>,
) -> Result<Renewal, TrialError> {
    let hosts = lessees(plan);
    let names = quoted_list(hosts.iter().map(|&host| plan.name_of(host)));
    let wipe = Edit::fault(at, &format!("label = \"new-leases\", wipe = {names}, lasts = \"1s\""));
    let mut renewal = Renewal {
        edits: [edits, &[wipe]].concat(),
        ended: at,
        leases: SortedMap::new(),
        unserved: SortedSet::new(),
    };
    let varied = additions.plan(&renewal.edits)?;
    let boot =
        hosts.iter().map(|&host| plan.group_of(host).boot_takes.high).max().unwrap_or_default();
    for wait in WAITS {
        renewal.ended = at + boot + wait;
        let mut at_end = |world: &World| {
            let on = hosts.iter().filter(|&&host| world.host(host).state() != HostState::Off);
            renewal.leases = on.map(|&host| (host, leased_address(host, world))).collect();
        };
        let options = RunOptions {
            until: Some(renewal.ended),
            resumes_from: Some(snapshot),
            at_end: Some(&mut at_end),
            ..with_lookups(setting.watch.is_some())
        };
        renewal.unserved = unserved(&runner.run("", &varied, options)?, at + boot + WAITS[0]);
        if usual.is_some_and(|usual| renewal.changed(usual).next().is_none()) {
            break;
        }
    }
    Ok(renewal)
}

/// Returns the hosts that lease their address, and keep nothing on their disk that others need.
fn lessees(plan: &Plan) -> Vec<HostId> {
    let all = plan.host_refs().zip(&plan.hosts);
    all.filter(|(_, host)| host.obtains_address && !is_server(host)).map(|(id, _)| id).collect()
}

fn leased_address(host: HostId, world: &World) -> Option<Ipv4Addr> {
    Some(world.host(host).address())
        .filter(|address| !address.is_unspecified() && !address.is_link_local())
}

/// Returns [`Renewal::unserved`] for the time from `since` on.
fn unserved(result: &RunResult, since: SimTime) -> SortedSet<HostId> {
    let mut always_fails = SortedMap::new();
    for entry @ (_, lookup) in result.charts.activity.lookup_log.iter().flatten() {
        if lookup.started >= since {
            *always_fails.entry(lookup.client).or_insert(true) &=
                effect_of(entry) == Some(Harm::Failed);
        }
    }
    always_fails.retain(|_, fails| *fails);
    let outages = result.measured.clients.iter().flat_map(|kind| &kind.outages);
    let lasting = outages.filter(|outage| outage.is_open && outage.from < since);
    lasting.map(|outage| outage.host).chain(always_fails.into_keys()).collect()
}
