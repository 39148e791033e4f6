//! Measures how long each client has been out during some part of a run.

use super::observation::{Observation, hosts_of};
use super::setting::Setting;
use crate::studies::comparison::Outage;
use winstorm_base::{SimDuration, SimTime, SortedMap, sorted_by_key};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::ServiceOutage;
use winstorm_sim::HostId;

/// A host with a program, or another client of a service.
#[derive(Copy, Clone)]
pub(super) struct Client {
    /// The index of the column that has the client's outages.
    pub column: usize,
    /// The index in [`Setting::services`], or `None` if the server is a plain host.
    service: Option<usize>,
    identity: Identity,
    /// Whether the client uses a name whose address changes with the owner.
    pub follows_name: bool,
    /// Whether the client is a program whose whole workload is in one site. As in the rows, such a program
    /// is not [apart](Status::Apart) while it runs, because its workload has no others to be judged by.
    is_whole_workload: bool,
}

#[derive(Copy, Clone)]
enum Identity {
    /// The program of the kind with this index in [`Setting::clients`], on this host.
    Program(usize, HostId),
    /// The client with this number among the other clients of its service.
    Other(usize),
}

/// The state of a client at one moment. If several apply, the last one counts.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Status {
    Served,
    /// The client is out, but only because its own site is lost or cut off.
    Apart,
    Out,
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

/// Returns the hosts of each judged workload, and then the other clients of each service.
pub(super) fn clients(plan: &Plan, setting: &Setting) -> Vec<Client> {
    let mut all = Vec::new();
    for (index, judged) in setting.clients.iter().enumerate() {
        let (column, service) = (setting.services.len() + index, judged.service);
        let name = judged.kind.virtual_server.map(|name| &plan.virtual_servers()[name.index()]);
        let follows_name = name.is_some_and(|name| !name.alternatives.is_empty());
        let hosts = hosts_of(judged, plan);
        let is_whole_workload =
            plan.sites.iter().any(|site| hosts.iter().all(|&host| site.has_host(host)));
        for &host in hosts {
            let identity = Identity::Program(index, host);
            all.push(Client { column, service, identity, follows_name, is_whole_workload });
        }
    }
    for (column, service) in setting.services.iter().enumerate() {
        for &number in service.other_outages.iter().flat_map(|(numbers, _)| numbers) {
            all.push(Client {
                column,
                service: Some(column),
                identity: Identity::Other(number),
                follows_name: false,
                is_whole_workload: false,
            });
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
        let mut of_others = SortedMap::new();
        for (index, service) in seen.services.iter().enumerate() {
            for (numbers, outages) in &service.other_outages {
                of_others.extend(numbers.iter().map(|&number| ((Some(index), number), outages)));
            }
        }

        let mut by_client = Vec::new();
        for client in clients {
            let mut own = Vec::new();
            match client.identity {
                Identity::Other(number) => {
                    let outages = of_others.get(&(client.service, number));
                    own.extend(outages.into_iter().copied().flatten().map(absence));
                }
                Identity::Program(kind, host) => {
                    own = of_programs.remove(&(kind, host)).unwrap_or_default();
                    if client.is_whole_workload {
                        own.iter_mut().for_each(|absence| absence.is_apart = false);
                    }
                    // A program that has lost power with its servers reports nothing, but is out too.
                    if let Some(index) = client.service {
                        own.extend(seen.services[index].outages_by_host[&host].iter().map(absence));
                    }
                    // If programs run on elsewhere, no cluster could have helped this one.
                    if !seen.running.is_empty() && !seen.running.contains(&host) {
                        own.iter_mut().for_each(|absence| absence.is_apart |= absence.is_lasting);
                    }
                }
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

    /// Returns whether some client was out just before the time `at`.
    pub(super) fn is_any_out_before(&self, at: SimTime) -> bool {
        self.by_client.iter().flatten().any(|own| !own.is_apart && own.from < at && at <= own.until)
    }

    /// Returns the longest outage of any client, as far as it lies after the time `since`.
    pub(super) fn longest_since(&self, since: SimTime) -> Outage {
        if self.statuses().contains(&Status::Out) {
            return Outage::Endless;
        }
        let counted = self.by_client.iter().flatten().filter(|own| !own.is_apart);
        Outage::of(
            counted.map(|own| own.until.since(own.from.max(since))).max().unwrap_or_default(),
        )
    }

    /// Returns what each client has suffered from the time `since` to the end of the run.
    pub(super) fn since(&self, since: SimTime) -> Vec<Exposure> {
        assert!(since <= self.end);
        let mut all = Vec::new();
        for absences in &self.by_client {
            let (total, _) = cover(absences.iter(), since);
            let (out, outages) = cover(absences.iter().filter(|absence| !absence.is_apart), since);
            all.push(Exposure { out, apart: total - out, outages });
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
