//! The latest events of each browser host, which only explanations need.

use crate::host::events::EventKind;
use crate::machines::io::{ElectionStep, ListKind};
use crate::machines::wire::browse::FrameKind;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_wire::NetbiosName;

/// The latest event of each kind on one host.
#[derive(Clone, Default)]
pub(crate) struct HostDetails {
    /// The time at which the browser started, or `None` if it is not running.
    pub started: Option<SimTime>,
    /// The time at which the browser started, stopped or changed its role.
    pub role_since: SimTime,
    /// The time at which the host's list last gained each server that conditions look for.
    pub gained: SortedMap<NetbiosName, SimTime>,
    /// The outcome of the host's last election.
    pub contest: Option<Contest>,
    /// The last attempt to contact the domain master.
    pub contact: Option<Contact>,
    /// The domain of the last browse request, unless it was the host's own.
    pub foreign_domain: Option<NetbiosName>,
}

/// The step that decided an election for a host.
#[derive(Copy, Clone)]
pub(crate) struct Contest {
    pub at: SimTime,
    pub step: ElectionStep,
}

/// An attempt of a master browser to contact the domain master.
#[derive(Copy, Clone)]
pub(crate) struct Contact {
    pub at: SimTime,
    /// Whether a domain master was found.
    pub found: bool,
}

impl HostDetails {
    /// Records an event of one of the host's browsers. Conditions look for the servers `looked_for`.
    pub(super) fn record(
        &mut self,
        at: SimTime,
        event: &EventKind,
        looked_for: &SortedSet<NetbiosName>,
    ) {
        match *event {
            EventKind::Status(ref status) => {
                self.role_since = at;
                self.started = status.as_ref().map(|_| self.started.unwrap_or(at));
            }
            EventKind::Listed(ListKind::Servers, ref changes) => {
                for &(name, is_new) in changes {
                    if is_new && looked_for.contains(&name) {
                        self.gained.insert(name, at);
                    }
                }
            }
            // Outranking one rival does not decide an election.
            EventKind::Contest(_, ElectionStep::Outranks(..)) => {}
            EventKind::Contest(_, step) => self.contest = Some(Contest { at, step }),
            EventKind::NoDomainMaster => self.contact = Some(Contact { at, found: false }),
            EventKind::Sent(FrameKind::MasterAnnouncement, _) => {
                self.contact = Some(Contact { at, found: true })
            }
            _ => {}
        }
    }
}
