//! The history of DHCP in a run.

use super::clients::ClientHistory;
use super::invariants::OF_SERVERS;
use super::leases::GrantedLeases;
use super::servers::ServerHistory;
use crate::host::server::ServerStartFailed;
use crate::keys::setup::DhcpSetup;
use std::sync::Arc;
use winstorm_scenario::Setup;
use winstorm_scenario::{Detail, History, Plan, Recording};
use winstorm_sim::{HostEvent, HostEventKind};

/// The history of the DHCP clients and servers.
#[derive(Clone, Default)]
pub(crate) struct DhcpHistory {
    /// Whether any client or server has emitted an event.
    pub has_events: bool,
    pub clients: ClientHistory,
    pub servers: ServerHistory,
    /// `None` unless traces or the invariants of servers need every lease.
    pub leases: Option<GrantedLeases>,
}

/// Creates the history, or returns `None` if the plan does not use DHCP.
pub(crate) fn history(plan: &Arc<Plan>, detail: Detail) -> Option<Box<dyn History>> {
    if !DhcpSetup.is_used_by(plan) {
        return None;
    }
    let needs_leases = detail.is_traced() || OF_SERVERS.is_requested_by(plan);
    let leases = needs_leases.then(GrantedLeases::default);
    Some(Box::new(DhcpHistory { leases, ..DhcpHistory::default() }))
}

impl History for DhcpHistory {
    fn record(&mut self, event: &HostEvent<'_>, run: &mut Recording<'_>) {
        let &HostEvent { at, host, kind } = event;
        if let HostEventKind::Down(_) = kind {
            self.clients.host_stopped(host, at);
        } else if let Some(&event) = kind.protocol_event() {
            self.has_events = true;
            self.clients.record(host, event, run);
        } else if let Some(&event) = kind.protocol_event() {
            self.has_events = true;
            self.servers.record(host, event, run);
        } else if let Some(ServerStartFailed) = kind.protocol_event() {
            run.note(host, "cannot start DHCP: the lease file is unreadable".into());
        }
        if let Some(leases) = &mut self.leases {
            leases.record(event, run);
        }
    }
}
