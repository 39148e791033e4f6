//! The counters of a live server.

use crate::log::{COUNTERS, dropped_lines};
use winstorm_base::{SimTime, SortedMap};
use winstorm_netbios::wins::{Observation, Refusal, RequestKind, WinsServer};

/// Outcome counts for one kind of request.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct RequestCounts {
    /// Requests that received a positive response.
    pub ok: u64,
    /// Requests that received a negative response.
    pub failed: u64,
    /// Requests that were dropped; the client retransmits them.
    pub dropped: u64,
}

/// All counters, cumulative since startup.
#[derive(Clone, Debug, Default)]
pub(crate) struct LiveCounters {
    pub registrations: RequestCounts,
    pub refreshes: RequestCounts,
    pub releases: RequestCounts,
    pub queries: RequestCounts,
    /// Requests for the host's own names that the host answered.
    pub host_answers: u64,
    /// The number of rejected attempts by other nodes to register one of this host's own names.
    pub defended: u64,
    /// Requests, replicas and notifications refused by an access list or a limit, by reason.
    pub refused: SortedMap<Refusal, u64>,
    /// Changes of holder, counted as in the log.
    pub holder_changes: u64,
    /// Challenges started.
    pub challenges: u64,
    /// The number of name challenges to which the name's current holder responded.
    pub challenges_held: u64,
    /// Replicas that conflicted with a stored record.
    pub conflicts: u64,
    /// Replicas stored.
    pub replicas: u64,
    /// Records released, tombstoned or deleted by scavenging.
    pub scavenged: u64,
    /// Datagrams received.
    pub received: u64,
    /// Datagrams sent.
    pub sent: u64,
    /// Datagrams that could not be sent.
    pub send_failures: u64,
    /// Datagrams that were not valid name service packets.
    pub malformed: u64,
    /// Datagrams dropped because their source exceeded the rate limit.
    pub flood_drops: u64,
    /// Incoming connections accepted.
    pub accepted: u64,
    /// Outgoing connections opened.
    pub opened: u64,
    /// Connections rejected or closed because of a limit.
    pub rejected: u64,
    /// Connections closed because the peer stalled.
    pub stalled: u64,
    /// Completed database commits.
    pub commits: u64,
    /// The number of times that changes were suspended because the disk failed or hung.
    pub disk_failures: u64,
    /// Registrations, refreshes and releases that were dropped because of the disk.
    pub changes_dropped: u64,
    /// Backups that failed.
    pub backup_failures: u64,
    /// Changes that were not passed to the `--on-change` program.
    pub hooks_lost: u64,
}

impl LiveCounters {
    /// Updates the counters for one observation of the server.
    pub(crate) fn observe(&mut self, observation: &Observation) {
        match *observation {
            Observation::Answered { request, positive: true, .. } => {
                self.counts_for(request).ok += 1
            }
            Observation::Answered { request, .. } => self.counts_for(request).failed += 1,
            Observation::Dropped { request, .. } => self.counts_for(request).dropped += 1,
            Observation::Refused { reason, .. } => *self.refused.entry(reason).or_default() += 1,
            Observation::HolderChanged { .. } => self.holder_changes += 1,
            Observation::ChallengeBegan { .. } => self.challenges += 1,
            Observation::ChallengeEnded { held, .. } => self.challenges_held += u64::from(held),
            Observation::Conflict { .. } => self.conflicts += 1,
            Observation::ReplicaApplied { .. } => self.replicas += 1,
            Observation::Scavenged { released, tombstoned, deleted, .. } => {
                self.scavenged += u64::from(released) + u64::from(tombstoned) + u64::from(deleted);
            }
            _ => {}
        }
    }

    fn counts_for(&mut self, request: RequestKind) -> &mut RequestCounts {
        match request {
            RequestKind::Registration => &mut self.registrations,
            RequestKind::Refresh => &mut self.refreshes,
            RequestKind::Release => &mut self.releases,
            RequestKind::Query => &mut self.queries,
        }
    }
}

/// Logs one line with all counters, the number of open `streams`, and the number of responses
/// `waiting` for the disk.
pub(crate) fn log_counters(
    c: &LiveCounters,
    wins: &WinsServer,
    streams: usize,
    waiting: usize,
    now: SimTime,
) {
    let lag = wins.replication().last_pulls().map(|(_, at)| now.since(at).secs()).max();
    tracing::info!(
        target: COUNTERS,
        uptime_s = now.since(SimTime::ZERO).secs(),
        records = wins.core().names.len(),
        registrations = c.registrations.ok,
        registrations_failed = c.registrations.failed,
        registrations_dropped = c.registrations.dropped,
        refreshes = c.refreshes.ok,
        refreshes_failed = c.refreshes.failed,
        releases = c.releases.ok,
        releases_failed = c.releases.failed,
        queries_ok = c.queries.ok,
        queries_failed = c.queries.failed,
        host_answers = c.host_answers,
        host_defended = c.defended,
        refused = c.refused.values().sum::<u64>(),
        holder_changes = c.holder_changes,
        challenges = c.challenges,
        challenges_held = c.challenges_held,
        challenging = wins.challenges_in_progress(),
        conflicts = c.conflicts,
        replicas = c.replicas,
        replication_lag_s = lag,
        scavenged = c.scavenged,
        streams,
        associations = wins.replication().associations(),
        streams_accepted = c.accepted,
        streams_opened = c.opened,
        streams_turned_away = c.rejected,
        streams_stalled = c.stalled,
        received = c.received,
        sent = c.sent,
        send_failures = c.send_failures,
        malformed = c.malformed,
        flood_drops = c.flood_drops,
        answers_waiting = waiting,
        commits = c.commits,
        hooks_lost = c.hooks_lost,
        log_lines_dropped = dropped_lines(),
        "counters"
    );
}
