//! The WINS oracle, which reports ground truth: which servers run and with which database, their
//! queue lengths, and the records they lack at the end of the run.

use super::current::{current_host, queue_length, running_wins_at, wins_at};
use super::events::{DatabaseFingerprint, WinsProtocolEvent};
use super::formatter::record_of;
use super::metrics::{ServerFinding, ServerIndex};
use super::plan::WinsPlanExt;
use crate::nameserver::model::operations::NetbiosHostExt;
use crate::wins::{NameKind, Observation, Owner, RecordState, VersionId};
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::ExpectationResult;
use winstorm_scenario::{Oracle, OracleSink, Plan};
use winstorm_sim::cpu::NAME_CHANGES;
use winstorm_sim::{HostEvent, HostEventKind, HostId, StopKind, World};
use winstorm_wire::NetbiosName;

struct WinsOracle {
    plan: Arc<Plan>,
    servers: Vec<HostId>,
    places: ServerIndex,
    /// Whether each server belongs to a cluster.
    is_clustered: Vec<bool>,
    /// The last reported queue length of each server.
    waiting: Vec<f64>,
    /// The host whose server's queue length was most recently sampled while handling the current
    /// event, if any.
    seen: Option<HostId>,
    /// The highest version that each server has of each owner, by server index. It is recorded
    /// during the run, because the database of a stopped server cannot be inspected.
    known: Vec<SortedMap<Owner, VersionId>>,
}

pub(super) fn oracle(plan: &Arc<Plan>) -> Option<Box<dyn Oracle>> {
    let servers: Vec<HostId> = plan.wins_servers().collect();
    let waiting = vec![f64::NAN; servers.len()];
    let places = ServerIndex::of(plan, &servers)?;
    Some(Box::new(WinsOracle {
        plan: plan.clone(),
        is_clustered: servers.iter().map(|&it| plan.wins_cluster(it).is_some()).collect(),
        known: vec![SortedMap::new(); servers.len()],
        servers,
        places,
        waiting,
        seen: None,
    }))
}

impl Oracle for WinsOracle {
    fn on_event(&mut self, host_event: &HostEvent<'_>, world: &World, out: &mut dyn OracleSink) {
        let host = host_event.host;
        match (&host_event.kind, host_event.kind.protocol_event()) {
            (_, Some(WinsProtocolEvent::Up)) => self.on_start(host, world, out),
            (_, Some(WinsProtocolEvent::Down)) => {
                // Another node may have taken over the server before this node noticed.
                let Some(place) = self.places.get(host) else { return };
                self.report_running_instance(place, world, out);
            }
            // Sample once per event, because the world already reflects the whole event.
            (_, Some(WinsProtocolEvent::Observed(seen)))
                if self.seen != Some(host)
                    || matches!(
                        seen,
                        Observation::CaughtUp { .. } | Observation::Conflict { .. }
                    ) =>
            {
                self.observed(host, seen, world, out);
            }
            (&HostEventKind::Down(how), _) if self.places.get(host).is_some() => {
                if how != StopKind::ShutDown {
                    out.note(host, how.description().into(), &[]);
                }
                self.settled(host_event.at, Some(host), world, out);
            }
            (HostEventKind::Paused(_), _) if world.host(host).wins().is_some() => {
                let Some(place) = self.places.get(host) else { return };
                report(host, ServerFinding::Paused, out);
                self.report_running_instance(place, world, out);
            }
            _ => {}
        }
    }

    fn settled(
        &mut self,
        _: SimTime,
        worked: Option<HostId>,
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
        let senders = self.senders();
        for (place, server) in (0..).zip(&self.servers) {
            let hosts = self.plan.server_hosts(server).iter();
            let hardware = hosts.filter_map(|host| world.host(*host).hardware());
            let longest = hardware.map(|one| one.cpu().peak_lengths[NAME_CHANGES]).max();
            report(*server, ServerFinding::LongestQueue(longest.unwrap_or(0) as u64), out);
            for source in sources_of(place as usize, &senders) {
                self.report_missing(place, self.servers[source], world, out);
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
}

impl WinsOracle {
    /// Reports the database of the server that has started on `host`, unless the server has already
    /// stopped again.
    fn on_start(&mut self, host: HostId, world: &World, out: &mut dyn OracleSink) {
        let (Some(place), Some(wins)) = (self.places.get(host), world.host(host).wins()) else {
            return;
        };
        let names = &wins.core().names;
        report(host, ServerFinding::Opened(DatabaseFingerprint::of(names)), out);
        self.known[place as usize] = names.owners().collect();
    }

    fn observed(
        &mut self,
        host: HostId,
        seen: &Observation,
        world: &World,
        out: &mut dyn OracleSink,
    ) {
        let Some(place) = self.places.get(host) else { return };
        match *seen {
            Observation::CaughtUp { owner, version } => {
                _ = self.known[place as usize].insert(owner, version)
            }
            Observation::Conflict { name, incoming, kept } => {
                return note_conflict(host, name, incoming, kept, world, out);
            }
            _ => {}
        }
        if self.seen.replace(host) != Some(host) {
            self.sample_queue(place as usize, world, out);
        }
    }

    /// Reports the database of the server `place`, if a host that is not paused runs the server.
    fn report_running_instance(&self, place: u32, world: &World, out: &mut dyn OracleSink) {
        let server = self.servers[place as usize];
        if let Some(wins) = running_wins_at(server, &self.plan, world) {
            report(server, ServerFinding::Opened(DatabaseFingerprint::of(&wins.core().names)), out);
        }
    }

    /// Reports the versions of `source` that the server `place` has not received.
    fn report_missing(&self, place: u32, source: HostId, world: &World, out: &mut dyn OracleSink) {
        let (server, owner) =
            (self.servers[place as usize], Owner(self.plan.server_address(source)));
        let running = |server| running_wins_at(server, &self.plan, world);
        let latest = |server| running(server).or_else(|| wins_at(server, &self.plan, world));
        let known = latest(server).map(|wins| wins.core().names.maximum(owner));
        let next = known
            .or(self.known[place as usize].get(&owner).copied())
            .unwrap_or(VersionId(0))
            .next();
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
        let host = match self.is_clustered[place] {
            true => current_host(server, &self.plan, world),
            false => server,
        };
        let now = queue_length(world.host(host));
        if std::mem::replace(&mut self.waiting[place], now) != now || now > 0.0 {
            report(server, ServerFinding::Waiting(now), out);
        }
    }

    /// Returns for each server the indexes of the servers that it pulls from or that notify it.
    fn senders(&self) -> Vec<Vec<usize>> {
        let index_of = |server: HostId| self.servers.binary_search(&server).ok();
        let mut senders = vec![Vec::new(); self.servers.len()];
        for (index, &server) in self.servers.iter().enumerate() {
            let wins = self.plan.wins_of(server).expect("a server has a configuration");
            senders[index].extend(wins.pull_from.iter().filter_map(|it| index_of(it.host)));
            for to in wins.push_to.iter().filter_map(|it| index_of(it.host)) {
                senders[to].push(index);
            }
        }
        senders
    }
}

/// Returns the servers whose records reach `server`, directly or through other partners. Servers
/// are given by their index, and `senders` comes from [`WinsOracle::senders`].
fn sources_of(server: usize, senders: &[Vec<usize>]) -> impl Iterator<Item = usize> {
    let mut is_found = vec![false; senders.len()];
    let (mut next, mut missing) = (vec![server], senders.len() - 1);
    is_found[server] = true;
    while let Some(to) = next.pop().filter(|_| missing > 0) {
        for &from in &senders[to] {
            if !std::mem::replace(&mut is_found[from], true) {
                next.push(from);
                missing -= 1;
            }
        }
    }
    (0..senders.len()).filter(move |&from| is_found[from] && from != server)
}

/// Adds a conflict between a replica owned by `incoming` and a stored record to the timeline.
fn note_conflict(
    host: HostId,
    name: NetbiosName,
    incoming: Owner,
    kept: bool,
    world: &World,
    out: &mut dyn OracleSink,
) {
    let record = world.host(host).wins().and_then(|wins| record_of(wins, name));
    // A normal group is owned by whichever server was pulled last (MS-WINSRA figure 5), so such
    // conflicts are routine.
    if record.is_none_or(|record| record.kind != NameKind::Group) {
        let outcome = if kept { "is kept" } else { "is replaced" };
        let text = format!(
            "{name}: a replica owned by {incoming} conflicts with the stored record, which {outcome}"
        );
        out.note(host, text, &[]);
    }
}

fn report(host: HostId, finding: ServerFinding, out: &mut dyn OracleSink) {
    out.emit(host, HostEventKind::from_protocol_event(&finding));
}
