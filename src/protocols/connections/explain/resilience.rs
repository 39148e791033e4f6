//! The programs' part in a survival table: their delays, their new connections, and the option
//! `MultiSubnetFailover` as a remedy.

use super::causes::MULTI_SUBNET_EXCEPTIONS;
use crate::keys::keywords::{CONNECTIONS, ConnectionsKeys};
use crate::keys::plan::{ConnectionsPlan, Server, workloads};
use winstorm_base::SimDuration;
use winstorm_base::figures::abbreviate_list;
use winstorm_language::document::{quoted, quoted_list};
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::{Edit, Plan, Remedy, Resilience, Variation, path_of};

/// The time by which TCP has given up a dead connection, and the driver a connect call or two. Linux
/// retransmits for a little over 15 minutes.
const TIMEOUTS_MAX: SimDuration = SimDuration::from_mins(20);

/// Returns what the workloads of `plan` contribute to its survival table.
pub(crate) fn resilience(plan: &Plan) -> Resilience {
    let mut all = Resilience { sparse_workloads: Some(sparse_requests), ..Resilience::default() };
    let mut without_option = Vec::new();
    for workload in workloads(plan) {
        let usage = workload.usage;
        // A failure shows only at the next request.
        all.reaction_time = all.reaction_time.max(usage.every + usage.request_takes);
        let delay = TIMEOUTS_MAX + workload.behavior.cache_life + usage.retry_after;
        all.client_delay = all.client_delay.max(delay);
        all.clients_fail_late |= !usage.keeps_connection;
        all.cache_fills.push(lookup_of_server(workload, plan));
        if usage.keeps_connection {
            all.reconnections.push(format!("reconnect = {}", quoted(&workload.name)));
        }

        let until = path(workload, ConnectionsKeys::UNTIL);
        if plan.source.get(&until).is_some() {
            let note = "The `until` of a workload of connections is left out.";
            all.adjustments.push(Variation::new(note, [Edit::remove(until)]));
        }
        let Server::Clustered(server) = workload.server else { continue };
        let changes_address = !plan.virtual_servers()[server.index()].alternatives.is_empty();
        let has_option = workload.preset.multi_subnet_failover.is_some();
        if changes_address && has_option && !workload.has_multi_subnet_failover {
            without_option.push(workload);
        }
    }

    if !without_option.is_empty() {
        let names = abbreviate_list(without_option.iter().map(|workload| &workload.name));
        let paths =
            without_option.iter().map(|own| path(own, ConnectionsKeys::MULTI_SUBNET_FAILOVER));
        all.remedies.push(Remedy {
            variation: Variation::new(
                format!("set MultiSubnetFailover in {names}"),
                paths.map(|path| Edit::set(path, true)),
            ),
            drawback: Some(MULTI_SUBNET_EXCEPTIONS),
            is_for_clients: true,
            is_partial: true,
        });
    }
    all
}

/// See [`Resilience::sparse_workloads`].
fn sparse_requests(plan: &Plan, length: SimDuration) -> Vec<Edit> {
    const REQUESTS: u64 = 1_000;
    let every = SimDuration::from_secs(length.secs() / REQUESTS);
    let frequent = workloads(plan).iter().filter(|workload| workload.usage.every < every);
    frequent
        .map(|workload| Edit::set(path(workload, ConnectionsKeys::EVERY), every.to_exact_string()))
        .collect()
}

/// Returns the step in which the hosts of `workload` look up its server, as their programs do.
fn lookup_of_server(workload: &ConnectionsPlan, plan: &Plan) -> String {
    let hosts = quoted_list(workload.hosts.iter().map(|&host| plan.name_of(host)));
    let name = quoted(&workload.server_name.to_string());
    format!("lookup = {{ on = {hosts}, name = {name} }}")
}

/// Returns the path of one of the keys of `workload`.
fn path(workload: &ConnectionsPlan, key: &str) -> String {
    path_of(&[ScenarioKeys::WORKLOAD, &workload.name, CONNECTIONS.name, key].map(String::from))
}
