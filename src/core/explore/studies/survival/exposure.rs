//! Measures how long each client has been out during some part of a run.

use super::observation::{Observation, hosts_of};
use super::setting::Setting;
use winstorm_base::{SimDuration, SimTime, SortedMap, sorted_by_key};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::ServiceOutage;
use winstorm_sim::HostId;

/// One client, or all clients of a service that has no programs.
#[derive(Copy, Clone)]
pub(super) struct Client {
    /// The index of the column that has the client's outages.
    pub column: usize,
    /// The index in [`Setting::services`], or `None` if the server is a plain host.
    service: Option<usize>,
    /// The index in [`Setting::clients`] and the host, if the client is a program.
    pub program: Option<(usize, HostId)>,
}

/// The state of a client at one moment.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Status {
    Served,
    Out,
    /// The client is out, but only because its own site is lost or cut off.
    Apart,
}

/// What a client has suffered in some period.
#[derive(Copy, Clone, Default)]
pub(super) struct Exposure {
    /// The time with [`Status::Out`].
    pub out: SimDuration,
    /// The time with [`Status::Apart`].
    pub apart: SimDuration,
    /// The number of outages that began, without those that are apart.
    pub outages: u32,
}

/// The outages of all clients in one run.
pub(super) struct Absences {
    by_client: Vec<Vec<Absence>>,
    end: SimTime,
}

/// An outage of a client or of its service. The two overlap.
#[derive(Copy, Clone)]
struct Absence {
    from: SimTime,
    until: SimTime,
    is_apart: bool,
    /// Whether the outage is not going to end by itself.
    is_lasting: bool,
}

/// Returns the hosts of each judged workload, and then a client for each service that none of them uses.
pub(super) fn clients(plan: &Plan, setting: &Setting) -> Vec<Client> {
    let mut all = Vec::new();
    for (index, judged) in setting.clients.iter().enumerate() {
        let (column, service) = (setting.services.len() + index, judged.service);
        for &host in hosts_of(judged, plan) {
            all.push(Client { column, service, program: Some((index, host)) });
        }
    }
    for index in 0..setting.services.len() {
        if setting.clients.iter().all(|judged| judged.service != Some(index)) {
            all.push(Client { column: index, service: Some(index), program: None });
        }
    }
    all
}

impl Absences {
    pub(super) fn of(clients: &[Client], seen: &Observation, setting: &Setting) -> Absences {
        let mut of_programs = SortedMap::<(usize, HostId), Vec<Absence>>::new();
        for (index, kind) in seen.clients.iter().enumerate() {
            for outage in &kind.outages {
                of_programs.entry((index, outage.host)).or_default().push(Absence {
                    from: outage.from,
                    until: outage.from + outage.length(),
                    is_apart: outage.is_apart,
                    // A program that is slow at every connect call is in a short outage at most times.
                    is_lasting: outage.is_open && outage.length() >= setting.reaction_time,
                });
            }
        }

        let absence = |outage: &ServiceOutage| Absence {
            from: outage.from,
            until: outage.until.unwrap_or(seen.ended),
            is_apart: outage.is_apart,
            is_lasting: outage.until.is_none(),
        };
        let mut by_client = Vec::new();
        for client in clients {
            let mut own =
                client.program.and_then(|key| of_programs.remove(&key)).unwrap_or_default();
            // A program whose host has lost power with the servers reports nothing, but is out all the same.
            if let Some(service) = client.service.map(|index| &seen.services[index]) {
                let outages = match client.program {
                    Some((_, host)) => &service.outages_by_host[&host],
                    None => &service.outages,
                };
                own.extend(outages.iter().map(absence));
            }
            by_client.push(sorted_by_key(own, |absence| absence.from));
        }
        Absences { by_client, end: seen.ended }
    }

    /// Returns the state of each client at the end of the run.
    pub(super) fn statuses(&self) -> Vec<Status> {
        let mut all = Vec::new();
        for absences in &self.by_client {
            let lasting = absences.iter().filter(|absence| absence.is_lasting);
            let statuses =
                lasting.map(|own| if own.is_apart { Status::Apart } else { Status::Out });
            all.push(statuses.max().unwrap_or(Status::Served));
        }
        all
    }

    /// Returns whether some client was out just before the time `at`, and still at that time.
    pub(super) fn is_any_out_before(&self, at: SimTime) -> bool {
        self.by_client.iter().flatten().any(|own| !own.is_apart && own.from < at && at < own.until)
    }

    /// Returns what each client has suffered from the time `since` to the end of the run.
    pub(super) fn since(&self, since: SimTime) -> Vec<Exposure> {
        assert!(since <= self.end);
        let mut all = Vec::new();
        for absences in &self.by_client {
            let (total, _) = cover(absences.iter(), since);
            let (apart, _) = cover(absences.iter().filter(|absence| absence.is_apart), since);
            let (_, outages) = cover(absences.iter().filter(|absence| !absence.is_apart), since);
            all.push(Exposure { out: total - apart, apart, outages });
        }
        all
    }
}

/// Returns the time after `since` that `absences` cover, and the number of separate periods that begin then.
/// The absences are in order of their start.
fn cover<'a>(absences: impl Iterator<Item = &'a Absence>, since: SimTime) -> (SimDuration, u32) {
    let (mut time, mut periods) = (SimDuration::ZERO, 0);
    let mut covered = None;
    for absence in absences {
        if absence.from >= since && covered.is_none_or(|covered| covered < absence.from) {
            periods += 1;
        }
        let from = absence.from.max(since).max(covered.unwrap_or(since));
        if absence.until > from {
            time += absence.until.since(from);
        }
        covered = covered.max(Some(absence.until));
    }
    (time, periods)
}
