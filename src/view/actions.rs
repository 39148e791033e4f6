//! The faults and steps that the page offers for each part of the map.

use crate::client::Answer;
use serde::Deserialize;
use ts_rs::TS;
use winstorm_language::document::{quoted, quoted_list};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::EntryKind::{self, Fault, Step};
use winstorm_scenario::metrics::{HostComposite, OfferedAction};
use winstorm_scenario::observation::serving::is_server;
use winstorm_sim::HostId;

/// The maximum number of subnets, and of servers, that are offered as the other side of a partition.
const SIDES_MAX: usize = 50;

/// A node of the map, or one host in a box.
#[derive(Deserialize, TS)]
pub(crate) struct Target {
    kind: String,
    name: String,
    /// The hosts of a box, as half-open ranges of host indices.
    hosts: Vec<[u32; 2]>,
    /// The name of the cluster that has the disk or group.
    #[ts(optional)]
    cluster: Option<String>,
}

/// Returns the clusters that the plugins report.
pub(crate) fn clusters(plan: &Plan) -> impl Iterator<Item = HostComposite> {
    plan.plugins.iter().flat_map(|it| (it.reporting.topology)(plan).composites)
}

/// Returns the actions on `target`, the most common first.
pub(crate) fn offered(plan: &Plan, target: &Target) -> Answer<Vec<OfferedAction>> {
    let name = quoted(&target.name);
    let lossy = || action("Lose 20 % of packets", Fault, loss(&name, 20));
    Ok(match &*target.kind {
        "hosts" | "cluster" => {
            let hosts = target
                .hosts
                .iter()
                .flat_map(|&[first, end]| first..end.min(plan.host_count() as u32));
            on_hosts(plan, &Vec::from_iter(hosts.map(HostId)))?
        }
        "link" => vec![action("Cut the link", Fault, format!("link_down = {name}")), lossy()],
        "router" => vec![action("Switch off", Fault, format!("router_down = {name}"))],
        "subnet" => {
            let others = plan.subnets.iter().filter(|it| it.name != target.name).take(SIDES_MAX);
            let own = [action("Lose all packets", Fault, loss(&name, 100)), lossy()];
            own.into_iter()
                .chain(others.map(|it| partition(&name, &format!("subnet {}", it.name))))
                .collect()
        }
        kind => {
            let own = clusters(plan).filter(|it| Some(&it.name) == target.cluster.as_ref());
            let part =
                own.flat_map(|it| it.parts).find(|it| it.kind == kind && it.name == target.name);
            part.ok_or(format!("the scenario has no {kind} {name}"))?.actions
        }
    })
}

fn on_hosts(plan: &Plan, hosts: &[HostId]) -> Answer<Vec<OfferedAction>> {
    let first = *hosts.first().ok_or("the scenario has no such host")?;
    let template = &plan.group_of(first).template;
    let of_entry = plan.host_refs().filter(|&it| plan.group_of(it).template == *template);
    let on = match hosts {
        [_] => quoted(plan.name_of(first)),
        _ if template.contains('{') && of_entry.eq(hosts.iter().copied()) => quoted(template),
        _ => quoted_list(hosts.iter().map(|&it| plan.name_of(it))),
    };
    let plain = |label, kind, keyword| action(label, kind, format!("{keyword} = {on}"));
    let mut all = vec![
        plain("Cut power", Fault, "power_cut"),
        plain("Crash", Fault, "crash"),
        plain("Pause", Fault, "pause"),
        action("Pull the network cable", Fault, loss(&on, 100)),
        plain("Shut down", Step, "shut_down"),
        plain("Power on", Step, "boot"),
    ];
    let processes = plan.services_of(first).filter_map(|service| service.process_name);
    for service in processes.filter(|_| hosts.len() == 1) {
        let keys = format!("service_crash = {{ on = {on}, service = {} }}", quoted(service));
        all.push(action(&format!("Crash the {service} service"), Fault, keys));
    }
    if hosts.iter().all(|it| is_server(&plan.hosts[it.index()])) {
        all.extend((!plan.runs_program(first)).then(|| plain("Fill the disk", Fault, "full_disk")));
        all.push(plain("Wipe the disk", Fault, "wipe"));
    }
    let is_other_server = |it: &HostId| is_server(&plan.hosts[it.index()]) && !hosts.contains(it);
    let servers = plan.host_refs().take(plan.host_count()).filter(is_other_server);
    all.extend(servers.take(SIDES_MAX).map(|it| partition(&on, plan.name_of(it))));
    let is_attached = |subnet| {
        hosts
            .iter()
            .flat_map(|it| plan.hosts[it.index()].adapters())
            .any(|it| it.0.index() == subnet)
    };
    let subnets = plan.subnets.iter().enumerate().filter(|it| !is_attached(it.0)).take(SIDES_MAX);
    all.extend(subnets.map(|(_, it)| partition(&on, &format!("subnet {}", it.name))));
    Ok(all)
}

fn action(label: &str, kind: EntryKind, keys: String) -> OfferedAction {
    OfferedAction { label: label.into(), kind, keys }
}

fn loss(on: &str, percent: u8) -> String {
    format!("loss = {{ on = {on}, odds = \"{percent}%\" }}")
}

fn partition(side: &str, other: &str) -> OfferedAction {
    action(
        &format!("Partition from {other}"),
        Fault,
        format!("partition = [{side}, {}]", quoted(other)),
    )
}
