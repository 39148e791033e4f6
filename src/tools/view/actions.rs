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
    plan.plugins.iter().flat_map(|plugin| (plugin.reporting.topology)(plan).composites)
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
        "site" => vec![
            action(
                "Cut power",
                Fault,
                format!("power_cut = {}", quoted(&format!("site {}", target.name))),
            ),
            action("Cut off", Fault, format!("site_cut_off = {name}")),
        ],
        "router" => vec![action("Switch off", Fault, format!("router_down = {name}"))],
        "subnet" => {
            let mut actions = vec![action("Lose all packets", Fault, loss(&name, 100)), lossy()];
            let others = plan.subnets.iter().filter(|subnet| subnet.name != target.name);
            for other in others.take(SIDES_MAX) {
                actions.push(partition(&name, &format!("subnet {}", other.name)));
            }
            actions
        }
        kind => {
            let own =
                clusters(plan).filter(|cluster| Some(&cluster.name) == target.cluster.as_ref());
            let mut parts = own.flat_map(|cluster| cluster.parts);
            let part = parts.find(|part| part.kind == kind && part.name == target.name);
            part.ok_or(format!("the scenario has no {kind} {name}"))?.actions
        }
    })
}

fn on_hosts(plan: &Plan, hosts: &[HostId]) -> Answer<Vec<OfferedAction>> {
    let first = *hosts.first().ok_or("the scenario has no such host")?;
    let on = selector(plan, hosts);
    let plain = |label, kind, keyword| action(label, kind, format!("{keyword} = {on}"));
    let mut all = vec![
        plain("Cut power", Fault, "power_cut"),
        plain("Crash", Fault, "crash"),
        plain("Pause", Fault, "pause"),
        action("Pull the network cable", Fault, loss(&on, 100)),
        plain("Shut down", Step, "shut_down"),
        plain("Power on", Step, "boot"),
    ];
    if hosts.len() == 1 {
        for service in plan.services_of(first).filter_map(|service| service.process_name) {
            let keys = format!("service_crash = {{ on = {on}, service = {} }}", quoted(service));
            all.push(action(&format!("Crash the {service} service"), Fault, keys));
        }
    }
    if hosts.iter().all(|host| is_server(&plan.hosts[host.index()])) {
        if !plan.runs_program(first) {
            all.push(plain("Fill the disk", Fault, "full_disk"));
        }
        all.push(plain("Wipe the disk", Fault, "wipe"));
    }
    all.extend(other_sides(plan, hosts).iter().map(|side| partition(&on, side)));
    Ok(all)
}

/// Returns the TOML value that selects exactly `hosts`, which must not be empty.
fn selector(plan: &Plan, hosts: &[HostId]) -> String {
    let template = &plan.group_of(hosts[0]).template;
    let of_entry = plan.host_refs().filter(|&host| plan.group_of(host).template == *template);
    match hosts {
        &[only] => quoted(plan.name_of(only)),
        _ if template.contains('{') && of_entry.eq(hosts.iter().copied()) => quoted(template),
        _ => quoted_list(hosts.iter().map(|&host| plan.name_of(host))),
    }
}

/// Returns the servers and subnets from which `hosts` can be partitioned.
fn other_sides(plan: &Plan, hosts: &[HostId]) -> Vec<String> {
    let is_other_server =
        |host: &HostId| is_server(&plan.hosts[host.index()]) && !hosts.contains(host);
    let servers = plan.host_refs().take(plan.host_count()).filter(is_other_server);
    let servers = servers.take(SIDES_MAX).map(|server| plan.name_of(server).to_string());

    let is_attached = |index| {
        let mut adapters = hosts.iter().flat_map(|host| plan.hosts[host.index()].adapters());
        adapters.any(|(subnet, _)| subnet.index() == index)
    };
    let subnets = plan.subnets.iter().enumerate().filter(|&(index, _)| !is_attached(index));
    let subnets = subnets.take(SIDES_MAX).map(|(_, subnet)| format!("subnet {}", subnet.name));
    servers.chain(subnets).collect()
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
