//! Finds the NetBT client's next timer, and handles those that have expired.
//!
//! The order of simultaneous timers (`first_due`) decides the order of packets and their
//! transaction IDs.

use super::client::{NbtClient, NbtLifecycle};
use super::name_table::NamePhase;
use super::types::{NameState, NbtOut, NbtOutput};
use winstorm_base::SimTime;

/// The timer that expires next, with the index of its name, query or status request.
enum NbtTimer {
    Name(usize),
    Query(usize),
    Status(usize),
    TagRequest(usize),
    Probe,
}

/// A timer and the time at which it expires.
struct DueTimer {
    at: SimTime,
    timer: NbtTimer,
}

impl NbtClient {
    /// Returns the earliest timer. Ties go to names in table order, then queries, then status
    /// requests, then the probe, then tag requests.
    fn first_due(&self) -> Option<DueTimer> {
        if !self.is_up() {
            return None;
        }
        // With `<=`, the candidate that is examined later wins a tie.
        let mut first = DueTimer { at: self.choice.probe_at, timer: NbtTimer::Probe };
        if let Some(pending) = &self.pending {
            if let Some((at, index)) = pending.first_status()
                && at <= first.at
            {
                first = DueTimer { at, timer: NbtTimer::Status(index) };
            }
            if let Some((at, index)) = pending.first_tag_request()
                && at < first.at
            {
                first = DueTimer { at, timer: NbtTimer::TagRequest(index) };
            }
        }
        for (index, query) in self.queries.iter().enumerate().rev() {
            if query.timer <= first.at {
                first = DueTimer { at: query.timer, timer: NbtTimer::Query(index) };
            }
        }
        for (index, held) in self.names.iter().enumerate().rev() {
            if held.timer <= first.at {
                first = DueTimer { at: held.timer, timer: NbtTimer::Name(index) };
            }
        }
        (first.at != SimTime::MAX).then_some(first)
    }

    /// Handles every timer that has expired. The loop always terminates, because handling a timer
    /// uses up one of a limited number of retries, moves the timer, or removes it.
    pub(super) fn run_due_timers(&mut self, now: SimTime, out: &mut NbtOut) {
        self.next_due = SimTime::MAX;
        while let Some(DueTimer { at, timer }) = self.first_due() {
            if at > now {
                self.next_due = at;
                break;
            }
            match timer {
                NbtTimer::Name(index) => self.name_due(index, now, out),
                NbtTimer::Query(index) => self.query_due(index, now, out),
                NbtTimer::Status(index) => self.status_due(index, now, out),
                NbtTimer::TagRequest(index) => self.tag_request_due(index, now, out),
                NbtTimer::Probe => self.probe_due(now, out),
            }
        }
        if self.lifecycle == NbtLifecycle::Stopping && self.names.is_empty() {
            self.lifecycle = NbtLifecycle::Stopped;
            out.push(NbtOutput::Stopped);
        }
    }

    /// Handles the expiry of the timer of the name at `index`.
    fn name_due(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let held = &self.names[index];
        let tries = held.retry_policy().tries(&self.config.profile);
        match held.phase {
            NamePhase::Idle => self.begin_due(index, now, out),
            // Captures show that Windows broadcasts a release once, not three times as in RFC 1002
            // 5.1.1.4.
            NamePhase::ReleaseBroadcast => self.finish_release(index, now, out),
            NamePhase::Overwrite => self.claimed_by_broadcast(index, now, out),
            // The phases above are never retried. Those below have used up their tries.
            _ if held.tries < tries => self.send_request(index, now, out),
            NamePhase::ClaimBroadcast => self.claim_unopposed(index, now, out),
            NamePhase::Claim | NamePhase::Refresh => {
                self.report_silence(held.server, held.retry_policy(), out);
                self.server_failed(index, now, out)
            }
            NamePhase::Probe | NamePhase::Release => self.server_failed(index, now, out),
        }
    }

    /// Handles the expiry of the timer of the idle name at `index`, by claiming or refreshing the
    /// name as its state requires.
    fn begin_due(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let held = &self.names[index];
        match held.state {
            NameState::Conflict | NameState::Released => self.names[index].timer = SimTime::MAX,
            _ if held.is_at_server() && !held.claim_again => self.sweep(now, out),
            _ if held.is_by_broadcast() => self.reclaim_broadcast_names(now, out),
            NameState::Registered { .. } | NameState::Registering => {
                self.begin_claim(index, now, out)
            }
        }
    }
}
