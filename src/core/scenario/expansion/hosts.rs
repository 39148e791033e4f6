//! Describes hosts for `check --expand`, one row per file entry.

use crate::GivenTimes;
use crate::lower::{DEFAULT_CPU, DEFAULT_DISK};
use crate::plan::scenario_plan::Plan;
use crate::plugin::setup::Cells;
use crate::wording::amounts::{clock, drawn, ppm, signed, size, time};
use crate::world::registry_file::RegistryFile;
use crate::world::types::{GroupRef, ParameterOverride};
use crate::world::world_plan::{Boot, GroupPlan, HostPlan};
use winstorm_base::SortedMap;
use winstorm_language::Keys;
use winstorm_language::document::Table;
use winstorm_language::tables::HostKeys;
use winstorm_sim::cpu::CpuConfig;
use winstorm_sim::{AdapterSpec, HostId};

/// Returns the row that describes `host` in the output of `check --expand`. `text` holds the description
/// lines that protocols contributed for the host.
pub fn host_row(plan: &Plan, host: HostId, text: Vec<String>) -> Cells {
    let own = &plan.hosts[host.index()];
    let group = plan.group_of(host);
    let mut lines = vec![format!("{}, {}", plan.system_of(host), boot(plan, own))];
    if plan.has_random_timer_phase(host) {
        lines.push("periodic timers start at a random phase".to_string());
    } else if let Some(phase) = group.timer_phase {
        lines.push(format!("periodic timers have already run for {}", time(phase.elapsed)));
    }
    lines.extend(text.into_iter().chain(adapters(plan, own)).chain(registry(group)));
    push_hardware_lines(group, &mut lines);
    let subnet = plan.subnets[own.subnet.index()].name.clone();
    vec![own.name.clone(), address(own), subnet, lines.join("\n")]
}

/// Returns a table row for each group of hosts in the scenario. Individually configured hosts and
/// hosts that are part of a router are omitted.
pub(super) fn groups(plan: &Plan, mut text: SortedMap<GroupRef, Vec<String>>) -> Vec<Cells> {
    let mut rows = Vec::new();
    for (host, hosts) in plan.by_group() {
        let first = &hosts[0];
        let group = plan.group_of(host);
        if group.is_individual || first.computer.is_empty() {
            continue;
        }
        let mut row = host_row(plan, host, text.remove(&first.group).unwrap_or_default());
        if let ([_, .., last], false) = (hosts, first.address.is_unspecified()) {
            let together = last.address.to_bits().wrapping_sub(first.address.to_bits());
            let gaps = if together as usize == hosts.len() - 1 { "" } else { " (with gaps)" };
            row[1] += &format!("..{}{gaps}", last.address);
        }
        row.splice(..1, [group.name.clone(), format!("{:>5}", hosts.len())]);
        rows.push(row);
    }
    rows
}

/// Formats the planned address of a host, or `automatic` if it has none.
fn address(host: &HostPlan) -> String {
    if host.address.is_unspecified() { "automatic".to_string() } else { host.address.to_string() }
}

/// Lists changed parameters after the prefix `whose`, or returns `None` if there are none.
pub fn changes(whose: &str, changed: &[ParameterOverride]) -> Option<String> {
    let list: Vec<String> = changed.iter().map(|c| format!("{} = {}", c.key, c.value)).collect();
    (!list.is_empty()).then(|| format!("{whose} {}", list.join(", ")).trim().to_string())
}

fn boot(plan: &Plan, host: &HostPlan) -> String {
    match host.boot {
        Boot::Unspecified => "powered on at 00:00".to_string(),
        Boot::Between { low, high } if low == high => format!("powered on at {}", clock(low)),
        Boot::Between { low, high } => format!("powered on at {}..{}", clock(low), clock(high)),
        Boot::ByWorkload(w) => {
            format!("powered on by workload {}", plan.workloads[w.index()].name)
        }
        Boot::Off => "off until a step powers it on".to_string(),
    }
}

/// Describes the network adapters of `host` other than its primary one, or returns `None` if it has
/// no others. For a group of hosts, the caller passes the group's first host.
fn adapters(plan: &Plan, host: &HostPlan) -> Option<String> {
    let name = |i: &AdapterSpec| &plan.subnets[i.subnet.index()].name;
    let each = host.interfaces.iter().map(|i| format!("{} on {}", i.address, name(i)));
    let list: Vec<String> = each.collect();
    (!list.is_empty()).then(|| format!("additional addresses: {}", list.join(", ")))
}

/// Lists the files imported into a group's registries before the first boot, if any.
fn registry(group: &GroupPlan) -> Option<String> {
    let name =
        |f: &RegistryFile| if f.path.is_empty() { "inline text" } else { &f.path }.to_string();
    let list: Vec<String> = group.registry.iter().map(name).collect();
    (!list.is_empty()).then(|| format!("registry imported from {}", list.join(", ")))
}

/// Appends lines that describe a host group's clock, processor, disk and boot time. Settings that
/// have their default values are omitted.
fn push_hardware_lines(group: &GroupPlan, lines: &mut Vec<String>) {
    let pair = |(low, high): (i64, i64), text: fn(i64) -> String| {
        if low == high { text(low) } else { format!("{}..{}", text(low), text(high)) }
    };
    if group.clock.offset_ns != (0, 0) {
        lines.push(format!("clock offset {}", pair(group.clock.offset_ns, signed)));
    }
    if group.clock.drift_ppb != (0, 0) {
        lines.push(format!("clock drift {}", pair(group.clock.drift_ppb, ppm)));
    }
    let GroupPlan { cpu, disk, .. } = group;
    let CpuConfig { registration, refresh, query, .. } = *cpu;
    let default_cpu = CpuConfig { registration, refresh, query, ..*DEFAULT_CPU };
    if *cpu != default_cpu || group.given_times != GivenTimes::default() {
        let [registration, refresh, release, query, replication] =
            [cpu.registration, cpu.refresh, cpu.release, cpu.query, cpu.replication].map(time);
        lines.push(format!(
            "processor: registration {registration}, refresh {refresh}, release {release}, \
             query {query}, replication {replication}; queues hold {} changes and {} queries",
            cpu.name_changes_max, cpu.queries_max
        ));
    }
    if *disk != *DEFAULT_DISK {
        let [write, read, page, sync] = [disk.write, disk.read, disk.per_page, disk.sync].map(time);
        let capacity = size(disk.capacity);
        lines.push(format!(
            "disk: write {write}, read {read}, page {page}, sync {sync}, {capacity}"
        ));
    }
    if group.boot_takes != HostKeys::read(&Table::default()).boot_takes {
        lines.push(format!("boots in {}", drawn(group.boot_takes)));
    }
}
