//! Tabulates the state of hosts at one time: the state common to all hosts, and that of each
//! protocol.

use winstorm_base::SimTime;
use winstorm_scenario::metrics::{StateTable, StateTableHeader, StateTables};
use winstorm_scenario::{HostView, Plan};
use winstorm_sim::cpu::{NAME_CHANGES, QUERIES, REPLICATION};
use winstorm_sim::{HostId, HostState, World};

const HOSTS: StateTableHeader = ("hosts", &["state", "subnet", "address"]);
const QUEUES: StateTableHeader = ("queues", &["processor", "changes", "queries", "pulls"]);

/// Returns the state tables of `hosts` in a world that has run until `at`.
pub fn state(plan: &Plan, world: &World, at: SimTime, hosts: &[HostId]) -> Vec<StateTable> {
    let mut out = StateTables::default();
    let of_protocols = plan.plugins.iter().map(|plugin| plugin.reporting.state);
    let common: fn(&HostView<'_>, &mut StateTables) = common_state;
    for add_rows in std::iter::once(common).chain(of_protocols) {
        for &me in hosts {
            out.host = plan.name_of(me).into();
            add_rows(&HostView { plan, world, me, at }, &mut out);
        }
    }
    let cells = out.tables.iter_mut().flat_map(|table| &mut table.rows).flatten();
    cells.for_each(|cell| plan.code_page.decode_escapes(cell));
    out.tables
}

fn common_state(view: &HostView<'_>, out: &mut StateTables) {
    let host = view.host();
    let state = match host.state() {
        HostState::On => "on",
        HostState::Off => "off",
        HostState::Booting => "still booting",
        HostState::Paused => "paused",
        HostState::ShuttingDown => "shutting down",
    };
    let address =
        if host.address().is_unspecified() { "none".into() } else { host.address().to_string() };
    out.row(HOSTS, &[&state, &view.plan.subnets[host.subnet().index()].name, &address]);
    if host.state() == HostState::On
        && let Some(hardware) = host.hardware()
    {
        let cpu = hardware.cpu();
        let [changes, queries, pulls] =
            [NAME_CHANGES, QUERIES, REPLICATION].map(|queue| cpu.waiting(queue));
        let processor = if cpu.is_busy() { "busy" } else { "idle" };
        out.row(QUEUES, &[&processor, &changes, &queries, &pulls]);
    }
}
