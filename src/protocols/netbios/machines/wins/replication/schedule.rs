//! The pull schedule: `TimeInterval`, `SpTime` and retries (Q135922).
//!
//! | start time | first pull |
//! | --- | --- |
//! | later today | at the start time, then at every interval |
//! | already past | 4.0 SP4 and later: the next start time + n intervals; earlier: one interval from now (Q171997) |
//! | none | one interval from now, less the timer phase |
//!
//! With a missing or zero interval, a partner is pulled only at start-up and on notification
//! (Q147356). An interval is measured from the time at which the previous pull was due, except in
//! 4.0 SP4, where it is measured from the end of that pull (Q196209).

use super::job::next_due;
use super::{Job, JobKind, Replication};
use crate::machines::wins::core::Ctx;
use crate::machines::wins::events::WinsEvent;
use crate::machines::wins::io::EventSubject;
use crate::machines::wins::partners::{PullPartner, ReplicationScope};
use crate::machines::wins::profile::WinsProfile;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, TimerPhase};

/// Returns the delay from `time_of_day` to the first scheduled pull, or `None` if no pull is
/// scheduled.
fn first_pull(
    pull: &PullPartner,
    profile: &WinsProfile,
    time_of_day: SimDuration,
    phase: TimerPhase,
) -> Option<SimDuration> {
    let every = pull.period();
    match pull.first_at {
        Some(at) if at > time_of_day => Some(at - time_of_day),
        Some(at) if !profile.past_start_time_ignored => {
            let every = every?;
            Some(every - SimDuration((time_of_day - at).0 % every.0))
        }
        Some(_) => every,
        None => every.map(|every| phase.first_wait(every)),
    }
}

impl Replication {
    /// Schedules the first periodic pull from each partner, and queues the start-up pulls.
    pub(super) fn schedule_pulls(&mut self, phase: TimerPhase, ctx: &mut Ctx<'_>) {
        let mut at_start = Vec::new();
        let time_of_day = ctx.time_of_day();
        let used = self.usable_partner_count(ctx);
        let mut partial = false;
        for (partner, state) in self.partners.iter().zip(&mut self.states).take(used) {
            partial |= ctx.scope(Some(partner)) != ReplicationScope::All;
            let Some(pull) = &partner.pull else { continue };
            if pull.at_start {
                at_start.push(partner.address);
            }
            if pull.first_at.is_none() && ctx.core.profile.blank_start_time_is_error {
                ctx.log_about(WinsEvent::BadStartTime, EventSubject::peer(partner.address));
            }
            let wait = first_pull(pull, &ctx.core.profile, time_of_day, phase);
            state.next_pull = wait.map(|wait| ctx.now.time + wait);
        }
        if partial {
            ctx.core.log(WinsEvent::PartialReplication, ctx.out);
        }
        self.enqueue_standard(at_start);
    }

    /// Queues the periodic pulls that are due.
    pub(super) fn pulls_by_interval(&mut self, ctx: &mut Ctx<'_>) {
        let mut due = Vec::new();
        for (partner, state) in self.partners.iter().zip(&mut self.states) {
            let Some(at) = state.next_pull.filter(|&at| at <= ctx.now.time) else { continue };
            let every = partner.pull.as_ref().and_then(PullPartner::period);
            let skips = state.intervals_to_skip > 0;
            state.drifts = ctx.core.profile.pulls_drift && !skips;
            state.next_pull = match every {
                Some(every) if !state.drifts => Some(next_due(at, every, ctx.now.time)),
                _ => None,
            };
            if skips {
                state.intervals_to_skip -= 1;
            } else {
                due.push(partner.address);
            }
        }
        if !due.is_empty() {
            ctx.core.counters.last.replication_periodic = Some(ctx.now.wall);
        }
        self.enqueue_standard(due);
    }

    /// Schedules the next periodic pulls after a standard pull has finished. This applies only to
    /// partners whose interval counts from the end of the previous pull (the `pulls_drift` bug).
    pub(super) fn reschedule_drifting(&mut self, ctx: &mut Ctx<'_>) {
        for (partner, state) in self.partners.iter().zip(&mut self.states) {
            if std::mem::take(&mut state.drifts) {
                let every = partner.pull.as_ref().and_then(PullPartner::period);
                state.next_pull = every.map(|every| ctx.now.time + every);
            }
        }
    }

    /// Queues a standard pull from the given partners, or adds them to one that is already queued.
    pub(super) fn enqueue_standard(&mut self, from: Vec<Ipv4Addr>) {
        if from.is_empty() {
            return;
        }
        let waiting = self.jobs.iter_mut().find(|job| job.kind == JobKind::Standard);
        match waiting {
            None => self.jobs.push_back(Job::new(JobKind::Standard, from)),
            Some(job) => {
                for partner in from {
                    if !job.to_ask.contains(&partner) {
                        job.to_ask.push_back(partner);
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::wins::profile::WinsVersion;

    fn hours(n: u64) -> SimDuration {
        SimDuration::from_hours(n)
    }

    fn wait(sp: u8, first_at: Option<u64>, interval: Option<u64>, now: u64) -> Option<SimDuration> {
        let pull = PullPartner {
            interval: interval.map(hours),
            first_at: first_at.map(hours),
            at_start: true,
            members_first: false,
        };
        first_pull(&pull, &WinsProfile::new(WinsVersion::Nt40, sp), hours(now), TimerPhase::ZERO)
    }

    // rule: partner/start-time
    #[test]
    fn a_start_time_ahead_counts_and_a_past_one_sets_the_phase_from_sp4_on() {
        for sp in [3, 4] {
            assert_eq!(wait(sp, Some(12), Some(24), 10), Some(hours(2)));
            assert_eq!(wait(sp, Some(12), None, 10), Some(hours(2)), "once, then never");
            assert_eq!(wait(sp, None, Some(24), 10), Some(hours(24)));
        }
        // Q171997: the service started after the start time.
        assert_eq!(wait(3, Some(2), Some(24), 10), Some(hours(24)));
        assert_eq!(wait(4, Some(2), Some(24), 10), Some(hours(16)));
        assert_eq!(wait(4, Some(2), Some(3), 10), Some(hours(1)));
        assert_eq!(wait(4, Some(2), None, 10), None);
    }

    // rule: partner/pull-interval
    #[test]
    fn a_blank_interval_or_one_of_zero_pulls_only_at_start() {
        for interval in [None, Some(0)] {
            assert_eq!(wait(6, None, interval, 10), None);
        }
    }
}
