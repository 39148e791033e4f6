//! The history of the browsers in a run: their roles, lists, elections, traffic and requests.

use super::census::BrowserCensus;
use super::describe::{describe_electorate, describe_status_change};
use super::details::HostDetails;
use super::fetches::Fetches;
use super::frames::SentFrames;
use super::invariants::InvariantChecks;
use super::requests::BrowseRequests;
use crate::host::events::{
    AdapterEvent, BrowseRequestEvent, BrowserId, Electorate, EventKind, ForeignRequest,
    SessionBytes,
};
use crate::keys::plan::BrowserPlanExt;
use crate::machines::describe::describe_election_cause;
use crate::machines::io::{ElectionCause, ListKind};
use crate::machines::wire::browse::FrameKind;
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap, SortedSet, keyword_of};
use winstorm_scenario::observation::isolation::Isolated;
use winstorm_scenario::{Detail, History, Plan, Recording, View};
use winstorm_sim::{HostEvent, HostEventKind, HostId};
use winstorm_wire::NetbiosName;

/// The history of the browsers and their clients.
#[derive(Clone)]
pub(crate) struct BrowserHistory {
    pub census: BrowserCensus,
    pub requests: BrowseRequests,
    pub fetches: Fetches,
    /// The number of elections, by the keyword of their cause.
    pub elections: SortedMap<&'static str, u64>,
    pub traffic: SortedMap<FrameKind, Traffic>,
    /// The frames that conditions count.
    pub sent: SentFrames,
    /// The details of each browser host. Empty unless the run has [`Detail::Answers`].
    pub details: SortedMap<HostId, HostDetails>,
    /// The masters of which the timeline already says that they find no domain master.
    noted_no_domain_master: SortedSet<BrowserId>,
    checks: InvariantChecks,
}

/// The datagrams that carried frames of one kind.
#[derive(Clone, Default)]
pub(crate) struct Traffic {
    pub frames: u64,
    pub bytes: u64,
}

/// Creates the history, or returns `None` if the plan has no browsers.
pub(crate) fn history(plan: &Arc<Plan>, detail: Detail) -> Option<Box<dyn History>> {
    plan.browsers().next()?;
    let details = match detail {
        Detail::Metrics | Detail::Trace => SortedMap::new(),
        Detail::Answers | Detail::TracedAnswers => {
            plan.browsers().map(|host| (host, HostDetails::default())).collect()
        }
    };
    Some(Box::new(BrowserHistory {
        census: BrowserCensus::new(plan),
        requests: BrowseRequests::new(plan),
        fetches: Fetches::default(),
        elections: SortedMap::new(),
        traffic: SortedMap::new(),
        sent: SentFrames::new(plan),
        details,
        noted_no_domain_master: SortedSet::new(),
        checks: InvariantChecks::default(),
    }))
}

impl History for BrowserHistory {
    fn record(&mut self, &HostEvent { at, host, kind }: &HostEvent<'_>, run: &mut Recording<'_>) {
        if run.hosts.fault_was_due {
            self.census.watch_absences();
        }
        if let Some(AdapterEvent(adapter, event)) = kind.protocol_event() {
            self.record_browser_event((host, *adapter), event, run);
            self.checks.record((host, *adapter), event, &self.census, run);
            if let Some(details) = self.details.get_mut(&host) {
                details.record(at, event, &self.requests.looked_for);
            }
        } else if let Some(event) = kind.protocol_event() {
            self.requests.record(host, event, run);
            if let BrowseRequestEvent::Started(_) = event {
                self.set_foreign_domain(host, None);
            }
        } else if let Some(&ForeignRequest(domain)) = kind.protocol_event() {
            self.set_foreign_domain(host, Some(domain));
        } else if let Some(&SessionBytes(bytes)) = kind.protocol_event() {
            self.fetches.bytes += bytes as u64;
        } else if let HostEventKind::Paused(true) = kind {
            self.census.set_paused(at, host, true);
            self.checks.paused(host);
        } else if let HostEventKind::Paused(false) = kind {
            self.census.set_paused(at, host, false);
        } else if let HostEventKind::Down(_) = kind {
            self.census.set_paused(at, host, false);
            self.requests.on_host_down(host, at);
        } else if let Some(&Isolated(is_isolated)) = kind.protocol_event() {
            self.census.set_isolated(at, host, is_isolated);
        }
    }

    fn on_deadline(&mut self, run: &mut Recording<'_>) {
        self.checks.on_deadline(&self.census, run);
    }

    fn is_recovering(&self, now: SimTime, _: &View<'_>) -> bool {
        let mut electorates = self.census.electorates.iter();
        electorates.any(|electorate| electorate.mastership.is_unsettled(now))
            || self.checks.awaits_expiry(now)
    }
}

impl BrowserHistory {
    fn record_browser_event(&mut self, id: BrowserId, event: &EventKind, run: &mut Recording<'_>) {
        let (at, (host, _)) = (run.now, id);
        match *event {
            EventKind::Status(ref new) => {
                let old = self.census.status_of(id);
                if let Some(text) = describe_status_change(run.plan, old, new.as_ref()) {
                    let domain = new.as_ref().or(old).map(|status| status.electorate.group.text());
                    run.note_about(host, text, &[&domain.unwrap_or_default()]);
                }
                self.census.on_status(at, id, new.as_ref());
            }
            EventKind::Election(group, cause) => self.election_called(id, group, cause, run),
            EventKind::Sent(kind, bytes) => {
                let traffic = self.traffic.entry(kind).or_default();
                traffic.frames += 1;
                traffic.bytes += bytes as u64;
                self.sent.add(host, kind, at);
                if kind == FrameKind::RequestElection {
                    let own = self.census.electorate_of(id);
                    self.census.electorate_mut(&own).mastership.record_election_activity(at);
                }
            }
            EventKind::NoDomainMaster => {
                let own = self.census.electorate_of(id);
                if self.census.electorate_mut(&own).spans_subnets
                    && self.noted_no_domain_master.insert(id)
                {
                    let text = format!(
                        "cannot find the domain master browser of {}, so its browse list covers \
                         only the local subnet",
                        own.group.text()
                    );
                    run.note_about(host, text, &[&own.group.text()]);
                }
            }
            EventKind::Fetched(from, outcome) => {
                self.census.fetched(at, id);
                self.fetches.record(id, from, outcome, run);
            }
            EventKind::Truncated { from, kind, last } => {
                self.fetches.record_truncation(id, from, kind, last)
            }
            EventKind::Listed(ListKind::Servers, ref changes) => {
                self.census.listed(at, id, changes)
            }
            EventKind::Listed(ListKind::Domains, _)
            | EventKind::Contest(..)
            | EventKind::Announced(..)
            | EventKind::Received(..) => {}
        }
    }

    /// Counts an election in the domain `group`, unless one is already in progress there.
    fn election_called(
        &mut self,
        id: BrowserId,
        group: NetbiosName,
        cause: ElectionCause,
        run: &mut Recording<'_>,
    ) {
        let electorate = Electorate { group, ..self.census.electorate_of(id) };
        if self.census.electorate_mut(&electorate).mastership.record_election_activity(run.now) {
            *self.elections.entry(keyword_of(cause)).or_default() += 1;
            let place = describe_electorate(run.plan, &electorate);
            let reason = describe_election_cause(cause);
            let text = format!("forces an election for {place}: {reason}");
            run.note_about(id.0, text, &[&group.text()]);
        }
    }

    fn set_foreign_domain(&mut self, host: HostId, domain: Option<NetbiosName>) {
        if let Some(details) = self.details.get_mut(&host) {
            details.foreign_domain = domain;
        }
    }
}
