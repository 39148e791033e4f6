//! The WINS oracle, which reports ground truth: which servers run and with which database, their
//! queue lengths, and the records they lack at the end of the run.

use super::current::{current_host, queue_length, running_wins_at, wins_at};
use super::events::{DatabaseFingerprint, WinsProtocolEvent};
use super::formatter::record_of;
use super::metrics::{ServerFinding, ServerIndex};
use super::plan::WinsPlanExt;
use crate::nameserver::model::operations::NetbiosHostExt;
use crate::wins::{NameKind, Observation, Owner, RecordState, VersionId};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::ExpectationResult;
use winstorm_scenario::{HostRef, Oracle, OracleSink, Plan};
use winstorm_sim::cpu::NAME_CHANGES;
use winstorm_sim::{HostEvent, HostEventKind, StopKind, World};

struct WinsOracle {
    plan: Arc<Plan>,
    servers: Vec<HostRef>,
    places: ServerIndex,
    /// The last reported queue length of each server.
    waiting: Vec<f64>,
    /// The index of the server whose queue length was most recently sampled while handling the
    /// current event, if any.
    seen: Option<u32>,
    /// The highest version that each server has of each owner, by server index. It is recorded
    /// during the run, because the database of a stopped server cannot be inspected.
    known: SortedMap<(u32, Owner), VersionId>,
}

pub(super) fn oracle(plan: &Arc<Plan>) -> Option<Box<dyn Oracle>> {
    let servers: Vec<HostRef> = plan.wins_servers().collect();
    let waiting = vec![f64::NAN; servers.len()];
    let places = ServerIndex::of(plan, &servers)?;
    Some(Box::new(WinsOracle {
        plan: plan.clone(),
        servers,
        places,
        waiting,
        seen: None,
        known: SortedMap::new(),
    }))
}

impl Oracle for WinsOracle {
    fn on_event(&mut self, host_event: &HostEvent<'_>, world: &World, out: &mut dyn OracleSink) {
        let host = HostRef(host_event.host.0);
        let Some(place) = self.places.get(host) else { return };
        if let HostEventKind::Down(how) = host_event.kind {
            if how != StopKind::ShutDown {
                out.note(host, how.description().into());
            }
            self.settled(host_event.at, Some(host), world, out);
        }
        if matches!(host_event.kind, HostEventKind::Paused(_))
            && world.host(host.id()).wins().is_some()
        {
            report(host, ServerFinding::Paused, out);
            self.report_running_instance(place, world, out);
        }
        if let Some(&WinsProtocolEvent::Observed(Observation::CaughtUp { owner, version })) =
            host_event.kind.protocol_event()
        {
            self.known.insert((place, owner), version);
        }
        match host_event.kind.protocol_event() {
            Some(WinsProtocolEvent::Up) => {
                opened(host, world, out);
                let Some(wins) = world.host(host.id()).wins() else { return };
                for owner in self.servers.iter().map(|it| Owner(self.plan.server_address(*it))) {
                    self.known.insert((place, owner), wins.core().names.maximum(owner));
                }
            }
            // Another node may have taken over the server before this node noticed.
            Some(WinsProtocolEvent::Down) => self.report_running_instance(place, world, out),
            Some(&WinsProtocolEvent::Observed(Observation::Conflict { name, incoming, kept })) => {
                let record = world.host(host.id()).wins().and_then(|wins| record_of(wins, name));
                // A normal group is owned by whichever server was pulled last (MS-WINSRA figure 5),
                // so such conflicts are routine.
                if record.is_none_or(|record| record.kind != NameKind::Group) {
                    let (of, kept) = (incoming.0, if kept { "is kept" } else { "is replaced" });
                    out.note(
                        host,
                        format!(
                            "{name}: a replica owned by {of} conflicts with the \
                                            stored record, which {kept}"
                        ),
                    );
                }
            }
            // Sample once per event, because the world already reflects the whole event.
            Some(WinsProtocolEvent::Observed(_)) if self.seen.replace(place) != Some(place) => {
                self.sample_queue(place as usize, world, out)
            }
            _ => {}
        }
    }

    fn settled(
        &mut self,
        _: SimTime,
        worked: Option<HostRef>,
        world: &World,
        out: &mut dyn OracleSink,
    ) {
        self.seen = None;
        let place = worked.and_then(|host| self.places.get(host));
        if let Some(place) = place.filter(|&place| self.waiting[place as usize] > 0.0) {
            self.sample_queue(place as usize, world, out);
        }
    }

    fn end(
        &mut self,
        _: SimTime,
        world: &World,
        out: &mut dyn OracleSink,
    ) -> Vec<ExpectationResult> {
        for (place, server) in (0..).zip(&self.servers) {
            let hosts = self.plan.server_hosts(server).iter();
            let hardware = hosts.filter_map(|host| world.host(host.id()).hardware());
            let longest = hardware.map(|one| one.cpu().peak_lengths[NAME_CHANGES]).max();
            report(*server, ServerFinding::LongestQueue(longest.unwrap_or(0) as u64), out);
            for source in self.sources_of(*server) {
                self.report_missing(place, source, world, out);
            }
        }
        Vec::new()
    }

    fn cause(&self, host_event: &HostEvent<'_>, host: &str) -> Option<String> {
        Some(match host_event.kind.protocol_event()? {
            WinsProtocolEvent::Up => format!("WINS starts on {host}"),
            WinsProtocolEvent::Down => format!("WINS stops on {host}"),
            WinsProtocolEvent::Record { name, .. } => {
                format!("the record of {name} changes on {host}")
            }
            WinsProtocolEvent::Observed(_) | WinsProtocolEvent::Changed(_) => {
                format!("the WINS database on {host} changes")
            }
            WinsProtocolEvent::Committed => return None,
        })
    }

    fn server_at(&self, address: Ipv4Addr) -> Option<String> {
        let server = self.servers.iter().find(|one| self.plan.server_address(**one) == address)?;
        Some(self.plan.server_name(*server))
    }

    fn shows_registry(&self, host: HostRef) -> bool {
        self.places.get(host).is_some()
    }
}

impl WinsOracle {
    /// Reports the database of the server `place`, if a host that is not paused runs the server.
    fn report_running_instance(&self, place: u32, world: &World, out: &mut dyn OracleSink) {
        let server = self.servers[place as usize];
        if let Some(wins) = running_wins_at(server, &self.plan, world) {
            report(server, ServerFinding::Opened(DatabaseFingerprint::of(&wins.core().names)), out);
        }
    }

    /// Reports the versions of `source` that the server `place` has not received.
    fn report_missing(&self, place: u32, source: HostRef, world: &World, out: &mut dyn OracleSink) {
        let (server, owner) =
            (self.servers[place as usize], Owner(self.plan.server_address(source)));
        let running = |server| running_wins_at(server, &self.plan, world);
        let latest = |server| running(server).or_else(|| wins_at(server, &self.plan, world));
        let known = latest(server).map(|wins| wins.core().names.maximum(owner));
        let next =
            known.or(self.known.get(&(place, owner)).copied()).unwrap_or(VersionId(0)).next();
        let is_stalled = running(server).is_none() || running(source).is_none();
        let mut lacks =
            |versions| report(server, ServerFinding::Lacks { owner, versions, is_stalled }, out);
        let Some(wins) = latest(source) else { return lacks(next.0..=u64::MAX) };
        for record in wins.core().names.of_owner(owner, next..=VersionId(u64::MAX)) {
            if record.state != RecordState::Released && !record.is_empty_group() {
                lacks(record.version.0..=record.version.0);
            }
        }
    }

    fn sample_queue(&mut self, place: usize, world: &World, out: &mut dyn OracleSink) {
        let server = self.servers[place];
        let now = queue_length(world.host(current_host(server, &self.plan, world)));
        if std::mem::replace(&mut self.waiting[place], now) != now || now > 0.0 {
            report(server, ServerFinding::Waiting(now), out);
        }
    }

    /// Returns the servers whose records reach `server`, directly or through other partners.
    fn sources_of(&self, server: HostRef) -> SortedSet<HostRef> {
        let plan = &self.plan;
        let (mut found, mut next) = (SortedSet::from([server]), vec![server]);
        while let Some(to) = next.pop() {
            let sends = |from: &HostRef| {
                plan.wins_of(to).is_some_and(|wins| wins.pulls_from(*from))
                    || plan.wins_of(*from).is_some_and(|wins| wins.pushes_to(to))
            };
            let more: Vec<HostRef> = self.servers.iter().copied().filter(sends).collect();
            next.extend(more.into_iter().filter(|from| found.insert(*from)));
        }
        found.remove(&server);
        found
    }
}

/// Reports the database of the server on `host`, unless the server has already stopped again.
fn opened(host: HostRef, world: &World, out: &mut dyn OracleSink) {
    if let Some(wins) = world.host(host.id()).wins() {
        report(host, ServerFinding::Opened(DatabaseFingerprint::of(&wins.core().names)), out);
    }
}

fn report(host: HostRef, finding: ServerFinding, out: &mut dyn OracleSink) {
    out.emit(host, HostEventKind::from_protocol_event(&finding));
}
