//! Follows each lookup from its start to its outcome, which it reports to the history of lookups.

use super::details::ClientDetails;
use super::ground_truth::{NameGroundTruth, is_from_netbt};
use super::unresolved::UnresolvedNames;
use crate::host::nbt_events::{LookupTarget, NbtProtocolEvent};
use crate::host::operations::connects;
use std::net::Ipv4Addr;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::lookups::{Lookup, LookupResult};
use winstorm_scenario::{CompletedLookup, Recording};
use winstorm_sim::HostId;
use winstorm_wire::name_calls::{CallerKind, LookupOutcome};

/// The lookups that have started and not yet completed.
#[derive(Clone, Default)]
pub(super) struct OutstandingLookups {
    /// The latest lookup is kept apart, because it usually completes before the next one starts.
    latest: Option<(LookupKey, StartedLookup)>,
    earlier: SortedMap<LookupKey, StartedLookup>,
    /// Whether a lookup has counted as correct although its program could have chosen a dead address.
    pub has_assumed_a_choice: bool,
}

/// A host and the number of its request.
type LookupKey = (HostId, u32);

#[derive(Copy, Clone)]
struct StartedLookup {
    target: LookupTarget,
    program: CallerKind,
    started: SimTime,
}

impl OutstandingLookups {
    /// Records the start or the end of a lookup by `host`. Ignores other events.
    #[inline]
    pub(crate) fn record(
        &mut self,
        host: HostId,
        event: &NbtProtocolEvent,
        truth: &NameGroundTruth,
        unresolved: &mut UnresolvedNames,
        details: Option<&mut ClientDetails>,
        run: &mut Recording<'_>,
    ) {
        let now = run.now;
        let world = run.world;
        match *event {
            NbtProtocolEvent::LookupStarted(request, target, program) => {
                self.file_latest();
                self.latest =
                    Some(((host, request), StartedLookup { target, program, started: now }));
            }
            NbtProtocolEvent::LookupMissed(target, program) => {
                let asked = StartedLookup { target, program, started: now };
                run.lookup_completed(&asked.unanswered(host, LookupResult::ClientDown, truth, run));
            }
            NbtProtocolEvent::Resolved { request, started, addresses: (first, end), way } => {
                // A lookup ends when its host goes down.
                let Some(asked) = self.remove((host, request)) else { return };
                let found = &world.events.addresses[first as usize..end as usize];
                let lookup = Lookup {
                    client: host.0,
                    site: world.host(host).subnet().0,
                    target: truth.number(&asked.target),
                    started: world.host(host).clock().sim_time(started),
                    ended: now,
                    answer: truth.classify(host, &asked.target, found, way, now, world),
                };
                let name = asked.target.name;
                self.has_assumed_a_choice |= found.len() > 1
                    && lookup.answer == LookupResult::Right
                    && !is_from_netbt(host, &name, way, world)
                    && !found.iter().all(|&address| connects(host, address, now, world));
                let program = asked.program;
                let ended = CompletedLookup { lookup, name, found, method: way, program };
                if let Some(details) = details {
                    details.record_lookup(&ended, run.plan);
                }
                run.lookup_completed(&ended);
                unresolved.on_lookup(&ended, asked.target, truth, run);
                let plan = run.plan;
                run.request_completed(request, &|| Some(describe_found(plan.name_of(host), found)));
            }
            _ => {}
        }
    }

    /// Returns `true` if some lookup is under way.
    pub(super) fn has_any(&self) -> bool {
        self.latest.is_some() || !self.earlier.is_empty()
    }

    /// Ends the lookups of `host`, which has gone down.
    pub(super) fn abandon(
        &mut self,
        host: HostId,
        truth: &NameGroundTruth,
        run: &mut Recording<'_>,
    ) {
        self.file_latest();
        for (_, asked) in self.earlier.extract_if((host, 0)..=(host, u32::MAX), |_, _| true) {
            run.lookup_completed(&asked.unanswered(host, LookupResult::ClientDown, truth, run));
        }
    }

    /// Reports the lookups that are outstanding at the end of the run.
    pub(crate) fn end(&mut self, truth: &NameGroundTruth, run: &mut Recording<'_>) {
        self.file_latest();
        for ((host, _), asked) in std::mem::take(&mut self.earlier) {
            if run.world.host(host).is_running() {
                run.lookup_unfinished(&asked.unanswered(host, LookupResult::Failed, truth, run));
            } else {
                run.lookup_completed(&asked.unanswered(host, LookupResult::ClientDown, truth, run));
            }
        }
    }

    fn remove(&mut self, key: LookupKey) -> Option<StartedLookup> {
        match self.latest.take_if(|(latest, _)| *latest == key) {
            Some((_, lookup)) => Some(lookup),
            None => self.earlier.remove(&key),
        }
    }

    /// Moves the latest lookup to the earlier ones.
    #[inline]
    fn file_latest(&mut self) {
        if let Some((key, lookup)) = self.latest.take() {
            self.earlier.insert(key, lookup);
        }
    }
}

impl StartedLookup {
    /// Describes this lookup by `host` as ending now, without an answer.
    fn unanswered(
        self,
        host: HostId,
        answer: LookupResult,
        truth: &NameGroundTruth,
        run: &Recording<'_>,
    ) -> CompletedLookup<'static> {
        let StartedLookup { target, program, started } = self;
        let lookup = Lookup {
            client: host.0,
            site: run.world.host(host).subnet().0,
            target: truth.number(&target),
            started,
            ended: run.now,
            answer,
        };
        let method = LookupOutcome::DnsNotAsked;
        CompletedLookup { lookup, name: target.name, found: &[], method, program }
    }
}

/// Describes the result of a lookup by `host`.
fn describe_found(host: &str, found: &[Ipv4Addr]) -> String {
    match found {
        [] => format!("{host} cannot resolve the name"),
        [first] => format!("{host} resolves the name to {first}"),
        [first, rest @ ..] => {
            format!("{host} resolves the name to {first} and {} more", rest.len())
        }
    }
}
