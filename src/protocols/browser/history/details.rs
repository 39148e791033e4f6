//! The events of each browser host, which only explanations need.

use crate::host::events::{BrowserStatus, EventKind};
use crate::machines::io::{ElectionCause, ElectionStep, ListKind};
use crate::machines::wire::browse::FrameKind;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_wire::NetbiosName;

/// The changes of one host's server list, and its latest event of each other kind.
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
    /// The elections that the host has called, in order.
    pub calls: Vec<ElectionCall>,
    /// The last attempt to contact the domain master.
    pub contact: Option<Contact>,
    /// The domain of the last browse request, unless it was the host's own.
    pub foreign_domain: Option<NetbiosName>,
    /// The changes of the server list, in order of time.
    pub list_changes: Vec<ListChange>,
    is_master: bool,
    is_domain_master: bool,
    /// The listed servers whose announcements the host has accepted as master.
    heard: SortedSet<NetbiosName>,
    /// The latest event that can change the list, and its time. The change is reported after it.
    means: Option<(SimTime, Means)>,
}

/// The servers that one event added to a list or removed from it.
#[derive(Clone)]
pub(crate) struct ListChange {
    pub at: SimTime,
    pub means: Means,
    /// The servers, each with `true` if it was added.
    pub names: Vec<(NetbiosName, bool)>,
    /// The removed servers that the browser knew from their announcements, and not from a fetch.
    pub heard: Vec<NetbiosName>,
    /// The time since which the browser has had its role.
    pub role_since: SimTime,
    pub is_master: bool,
    pub is_domain_master: bool,
}

/// How a [`ListChange`] came about.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(crate) enum Means {
    /// A fetch of the list of this browser.
    Fetch(NetbiosName),
    /// A server has announced that it is leaving.
    Departure,
    RoleChange,
    /// An announcement has added an entry, or entries have expired. nmbd reports all changes as such,
    /// because it reports them only when it writes its file.
    Own,
}

/// A host's call for an election in the domain `group`.
#[derive(Copy, Clone)]
pub(crate) struct ElectionCall {
    pub at: SimTime,
    pub group: NetbiosName,
    pub cause: ElectionCause,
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
                self.is_master = status.as_ref().is_some_and(BrowserStatus::is_master);
                self.is_domain_master =
                    status.as_ref().is_some_and(|status| status.is_domain_master);
                if !self.is_master {
                    self.heard.clear();
                }
                self.means = Some((at, Means::RoleChange));
                // A browser that is reset clears its list first.
                if let Some(last) = self.list_changes.last_mut().filter(|last| last.at == at) {
                    last.means = Means::RoleChange;
                }
            }
            EventKind::Fetched(source, Ok(())) => self.means = Some((at, Means::Fetch(source))),
            EventKind::Announced(_, SimDuration::ZERO) => self.means = Some((at, Means::Departure)),
            EventKind::Announced(name, _) => {
                self.heard.insert(name);
            }
            EventKind::Listed(ListKind::Servers, ref changes) => {
                let mut heard = Vec::new();
                for &(name, is_new) in changes {
                    if is_new && looked_for.contains(&name) {
                        self.gained.insert(name, at);
                    } else if !is_new && self.heard.remove(&name) {
                        heard.push(name);
                    }
                }
                let means = self.means.filter(|&(time, _)| time == at);
                self.list_changes.push(ListChange {
                    at,
                    means: means.map_or(Means::Own, |(_, means)| means),
                    names: changes.clone(),
                    heard,
                    role_since: self.role_since,
                    is_master: self.is_master,
                    is_domain_master: self.is_domain_master,
                });
            }
            EventKind::Election(group, cause) => self.calls.push(ElectionCall { at, group, cause }),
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
