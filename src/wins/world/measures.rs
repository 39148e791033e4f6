//! What WINS servers did: all together, and each by its name.

use super::news::{RecordLook, WinsNews};
use crate::base::{SimDuration, SimTime};
use crate::measure::convergence::Convergence;
use crate::measure::definition::{Definition, measures};
use crate::measure::faults::CONVERGE_TIME;
use crate::measure::losses::LostNames;
use crate::measure::{Counts, Heading, Measure, Readings, Watcher};
use crate::scenario::{HostRef, Plan};
use crate::sim::{Happening, News, What};
use crate::wins::{Observation, Owner, RequestKind, VersionId};
use crate::wire::NetbiosName;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;

measures! {
    ANSWERED_YES = "wins.answered_yes", "1", Neither, Server,
        "Requests that servers answered positively.";
    ANSWERED_NO = "wins.answered_no", "1", Neither, Server,
        "Requests that servers refused, or for names they did not know.";
    DROPPED = "wins.dropped", "1", Less, Server,
        "Requests that servers read and did not answer.";
    BURST_ANSWERED = "wins.burst_answered", "1", Neither, Server,
        "Registrations answered by burst handling: at once, and to be repeated soon.";
    CHALLENGES = "wins.challenges", "1", Neither, Server,
        "Name holders that servers asked whether they still held their name.";
    REPLICA_CONFLICTS = "wins.replica_conflicts", "1", Neither, Server,
        "Replicas that clashed with a record that the server had already.";
    QUEUE_PEAK = "server.SERVER.queue_peak", "requests", Less, Nothing,
        "The longest queue of name changes waiting at the server.";
    QUEUE_DROPPED = "server.SERVER.queue_dropped", "requests", Less, Nothing,
        "Requests that the server lost because its queue was full.";
    COMMITS = "server.SERVER.commits", "1", Neither, Nothing,
        "Commits of the server's database.";
    NOTIFICATIONS = "server.SERVER.notifications", "1", Neither, Nothing,
        "Push notifications that the server sent to its partners.";
    PULLS = "server.SERVER.pulls", "1", Neither, Nothing,
        "Pulls that the server finished.";
    RECORDS_PULLED = "server.SERVER.records_pulled", "records", Neither, Nothing,
        "Records that came with those pulls.";
    VERSIONS = "server.SERVER.versions", "1", Neither, Nothing,
        "Versions that the server gave to its own records: each replicates to every partner.";
    REFRESHES = "server.SERVER.refreshes", "1", Neither, Nothing,
        "Refreshes of names that the server answered.";
    SERVER_EVENTS = "server.SERVER.events", "1", Neither, Nothing,
        "Entries in the event log of the server's host.";
}

/// What a witness finds of a server.
#[derive(Debug)]
pub(super) enum OfServer {
    /// It runs, with these records.
    Opened(Vec<(NetbiosName, RecordLook)>),
    /// So many changes of names wait for its processor; no number while it is off.
    Waiting(f64),
    /// The run is over: so many did at most.
    LongestQueue(u64),
    /// The run is over: it should have this record of another server, directly or not, and has not.
    Lacks(Owner, VersionId),
}

/// Whether a server that runs knows a name as its holder has it, or nobody needs it to.
#[derive(Debug)]
pub struct NameKnown(pub NetbiosName, pub bool);

impl News for OfServer {}
impl News for NameKnown {}

struct MeasuredServer {
    name: String,
    /// How each record looked last, by the number of its name; 0 where there is none.
    looks: Vec<u64>,
    queue: Vec<(f64, f64)>,
    counts: Counts,
}

pub(super) struct WinsMeasures {
    plan: Arc<Plan>,
    places: Vec<Option<u32>>,
    servers: Vec<MeasuredServer>,
    /// Names are numbered once, for all servers.
    numbers: BTreeMap<NetbiosName, usize>,
    /// What is closer together than this shares a point of a chart.
    grain: SimDuration,
    pub(super) convergence: Convergence,
    lost: LostNames,
    counts: Counts,
}

/// By host: the place among the servers of the one that it runs, now or at another time. `None` without any.
pub(super) fn places_of(plan: &Plan) -> Option<Vec<Option<u32>>> {
    let servers: Vec<HostRef> = plan.wins_servers().collect();
    let place = |host| Some(servers.binary_search(&plan.server_on(HostRef(host))?).ok()? as u32);
    (!servers.is_empty()).then(|| (0..plan.hosts.len() as u32).map(place).collect())
}

pub(super) fn watcher(plan: &Arc<Plan>) -> Option<Box<dyn Watcher>> {
    let names: Vec<String> = plan.wins_servers().map(|server| plan.server_name(server)).collect();
    let server = |name| {
        let counts = Counts::of(MEASURES, |measure| !measure.is_counter());
        MeasuredServer { name, looks: Vec::new(), queue: Vec::new(), counts }
    };
    let grain = SimDuration(plan.duration.0 / 2000);
    Some(Box::new(WinsMeasures {
        plan: plan.clone(),
        places: places_of(plan)?,
        servers: names.iter().cloned().map(server).collect(),
        numbers: BTreeMap::new(),
        grain,
        convergence: Convergence::new(names, grain),
        lost: LostNames::default(),
        counts: Counts::of(MEASURES, Definition::is_counter),
    }))
}

impl Watcher for WinsMeasures {
    fn happened(&mut self, &Happening { at, host, ref what }: &Happening<'_>) -> Option<String> {
        let s = self.places[host.0 as usize]? as usize;
        if let Some(news) = what.news() {
            self.told(s, news, at);
        } else if let Some(found) = what.news() {
            self.found(s, found, at);
        } else if let Some(&NameKnown(name, known)) = what.news() {
            self.lost.known(name, known, at);
        } else if let What::Logged(_) = what {
            self.servers[s].counts.add(&SERVER_EVENTS, 1);
        } else if let What::QueueFull = what {
            self.servers[s].counts.add(&QUEUE_DROPPED, 1);
        }
        None
    }

    fn end(&mut self, end: SimTime, out: &mut Readings) {
        out.under(Heading::Names).push(self.lost.measure(end));
        self.convergence.measures(end, out.under(Heading::Names));
        let name_of = |owner: Ipv4Addr| {
            let server = self.plan.server_at(owner);
            server.map_or_else(|| owner.to_string(), |server| self.plan.server_name(server))
        };
        self.convergence.charts(end, &name_of, out);
        out.under(Heading::Servers).extend(self.counts.measures(&[]));
        for MeasuredServer { name, queue, counts, .. } in &self.servers {
            out.under(Heading::EachServer).extend(counts.measures(&[name]));
            if queue.iter().any(|&(_, waiting)| waiting > 1.0) {
                out.steps("queue", name, "requests waiting", queue.clone());
            }
        }
    }

    fn after_fault(&self, label: &str, healed: SimTime) -> Option<Measure> {
        let at = self.convergence.first_agreement(healed).filter(|_| self.servers.len() > 1)?;
        Some(CONVERGE_TIME.count(&[label], at.since(healed).as_secs_f64()))
    }
}

impl WinsMeasures {
    fn told(&mut self, s: usize, news: &WinsNews, at: SimTime) {
        match *news {
            // With which records it runs a witness tells. A released one counts as partners still see it.
            WinsNews::Up | WinsNews::Record(_, RecordLook::Released(_)) => {}
            WinsNews::Down => {
                self.servers[s].looks.clear();
                self.convergence.server_life(s, None, at);
            }
            WinsNews::Record(name, look) => {
                let [before, after] = self.looks(s, name, look);
                let active = i64::from(after != 0) - i64::from(before != 0);
                self.convergence.record_changed(s, before ^ after, active, at);
            }
            WinsNews::Observed(ref seen) => self.observed(s, seen, at),
            WinsNews::Committed => self.servers[s].counts.add(&COMMITS, 1),
        }
    }

    fn found(&mut self, s: usize, found: &OfServer, at: SimTime) {
        match *found {
            OfServer::Opened(ref records) => {
                records.iter().for_each(|&(name, look)| _ = self.looks(s, name, look));
                let looks = self.servers[s].looks.iter().filter(|&&look| look != 0);
                let database = looks.fold((0, 0), |(print, n), look| (print ^ look, n + 1));
                self.convergence.server_life(s, Some(database), at);
            }
            OfServer::Waiting(waiting) => self.draw_queue(s, waiting, at.as_secs_f64()),
            OfServer::LongestQueue(length) => self.servers[s].counts.add(&QUEUE_PEAK, length),
            OfServer::Lacks(of, version) => {
                self.convergence.replica_applied(s, of.0, version.0, at)
            }
        }
    }

    /// A record looks like this now: its fingerprints before and from now on.
    fn looks(&mut self, s: usize, name: NetbiosName, look: RecordLook) -> [u64; 2] {
        let (next, looks) = (self.numbers.len(), &mut self.servers[s].looks);
        let number = *self.numbers.entry(name).or_insert(next);
        looks.resize(self.numbers.len(), 0);
        let after = match look {
            RecordLook::Active(print) | RecordLook::Released(print) => print.max(1),
            RecordLook::Gone => 0,
        };
        [std::mem::replace(&mut looks[number], after), after]
    }

    fn observed(&mut self, s: usize, seen: &Observation, at: SimTime) {
        let (all, own) = (&mut self.counts, &mut self.servers[s].counts);
        match *seen {
            Observation::Answered { positive, request, .. } => {
                all.add(if positive { &ANSWERED_YES } else { &ANSWERED_NO }, 1);
                own.add(&REFRESHES, u64::from(request == RequestKind::Refresh));
            }
            Observation::Dropped { .. } => all.add(&DROPPED, 1),
            Observation::BurstAnswered { .. } => all.add(&BURST_ANSWERED, 1),
            Observation::ChallengeBegan { .. } => all.add(&CHALLENGES, 1),
            Observation::Conflict { .. } => all.add(&REPLICA_CONFLICTS, 1),
            Observation::Notified { .. } => own.add(&NOTIFICATIONS, 1),
            Observation::Pulled { records, .. } => {
                own.add(&PULLS, 1);
                own.add(&RECORDS_PULLED, records.into());
            }
            Observation::VersionAssigned { owner, version, .. } => {
                own.add(&VERSIONS, 1);
                self.convergence.version_assigned(owner.0, version.0, at);
            }
            Observation::ReplicaApplied { owner, version, .. } => {
                self.convergence.replica_applied(s, owner.0, version.0, at);
            }
            _ => {}
        }
    }

    /// Whoever draws the queue holds each value until the next one.
    fn draw_queue(&mut self, s: usize, waiting: f64, at: f64) {
        let (grain, queue) = (self.grain.as_secs_f64(), &mut self.servers[s].queue);
        match queue[..] {
            [.., (_, last)] if last == waiting || last.is_nan() && waiting.is_nan() => {}
            // Peaks closer than a pixel are one: the nothing between them is left out.
            [.., (before, peak), (_, none)] if none == 0.0 && at - before < grain => {
                queue.pop();
                let last = queue.len() - 1;
                queue[last].1 = waiting.max(peak);
            }
            [.., (before, peak)] if waiting > 0.0 && at - before < grain && peak > 0.0 => {
                let last = queue.len() - 1;
                queue[last].1 = waiting.max(peak);
            }
            _ => queue.push((at, waiting)),
        }
    }
}
