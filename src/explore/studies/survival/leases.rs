//! Finds the hosts that get no new lease after a failure. A lease can last for weeks, so instead of waiting
//! for its end, the hosts lose their disks and start again.

use crate::run::RunOptions;
use crate::run::snapshots::Snapshots;
use crate::studies::results::survival::{Column, ColumnKind};
use crate::studies::runner::{TrialError, TrialRunner};
use std::sync::Arc;
use winstorm_base::figures::pluralize;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::document::quoted_list;
use winstorm_scenario::observation::serving::is_server;
use winstorm_scenario::{Edit, Plan};
use winstorm_sim::{HostId, HostState, World};

/// The times after their start at which the hosts are examined. The second one allows for two more attempts,
/// and is needed only if some host has failed.
const WAITS: [SimDuration; 2] = [SimDuration::from_mins(1), SimDuration::from_mins(15)];

/// A run in which the hosts have asked for new leases.
pub(super) struct Renewal {
    /// The edits of the run, including the fault that takes the leases away.
    pub edits: Vec<Edit>,
    pub ended: SimTime,
    /// The hosts that are on, but have got no lease.
    pub refused: Vec<HostId>,
}

/// Returns the column of new leases, if `plan` has hosts that need one.
pub(super) fn column(plan: &Plan) -> Option<Column> {
    let count = lessees(plan).len() as u64;
    let description = pluralize(count, "host");
    (count > 0).then(|| Column { kind: ColumnKind::NewLeases, name: "leases".into(), description })
}

/// Continues the run of `plan` with `edits` from its `snapshot` at the time `at`, with hosts that have no lease.
pub(super) fn renew(
    plan: &Plan,
    edits: &[Edit],
    at: SimTime,
    snapshot: &Snapshots,
    runner: &TrialRunner<'_>,
) -> Result<Renewal, TrialError> {
    let hosts = lessees(plan);
    let names = quoted_list(hosts.iter().map(|&host| plan.name_of(host)));
    let wipe = Edit::fault(at, &format!("label = \"new-leases\", wipe = {names}, lasts = \"1s\""));
    let mut renewal = Renewal { edits: [edits, &[wipe]].concat(), ended: at, refused: Vec::new() };
    let varied = Arc::new(plan.varied(&renewal.edits)?);
    let boot =
        hosts.iter().map(|&host| plan.group_of(host).boot_takes.high).max().unwrap_or_default();
    for wait in WAITS {
        renewal.ended = at + boot + wait;
        let mut at_end = |world: &World| {
            renewal.refused =
                hosts.iter().copied().filter(|&host| lacks_lease(host, world)).collect();
        };
        let options = RunOptions {
            until: Some(renewal.ended),
            resumes_from: Some(snapshot),
            at_end: Some(&mut at_end),
            ..RunOptions::default()
        };
        runner.run("", &varied, options)?;
        if renewal.refused.is_empty() {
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

fn lacks_lease(host: HostId, world: &World) -> bool {
    let host = world.host(host);
    host.state() != HostState::Off
        && (host.address().is_unspecified() || host.address().is_link_local())
}
