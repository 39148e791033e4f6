//! Burst handling (Q154410, Q184693): the treatment of a registration that arrives while many
//! others are queued.
//!
//! The caller owns the queue and consults the gate before queuing a registration or refresh. The
//! gate counts early responses, because the TTL that they grant rises in steps. The count lasts as
//! long as the overload does; see [`OVERLOAD_PAUSE_MAX`].
//!
//! From 4.0 SP4 on, a request that is answered early stays in the queue and is stored in its turn.
//! Q184693 does not say so outright, so [`WinsProfile::burst_stores_later`] selects the other reading.

use crate::machines::wins::profile::WinsProfile;
use winstorm_base::{SimDuration, SimTime};

/// The longest pause that does not end an overload. The first clients that were answered early
/// return within the shortest TTL, so an overload comes in waves. Q184693 does not say when it ends.
pub(crate) const OVERLOAD_PAUSE_MAX: SimDuration = SimDuration::from_mins(5);

/// The decision of a `BurstGate` about a newly arrived registration or refresh.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Admission {
    /// Queue the request.
    Queue,
    /// The queue is too long for the client to wait. The caller should pass the request to the
    /// server immediately, as [`crate::machines::wins::WinsInput::Overflow`].
    Early {
        /// The TTL to grant, in seconds.
        ttl: u32,
    },
    /// Drop the request.
    Drop,
}

/// Decides whether an arriving registration is queued, answered early or dropped, based on the
/// length of the queue (burst handling).
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct BurstGate {
    /// The number of early responses in the current overload.
    early: u64,
    /// The time of the latest of them.
    last_early: SimTime,
}

impl BurstGate {
    /// Creates a gate that is not in burst mode.
    pub const fn new() -> BurstGate {
        BurstGate { early: 0, last_early: SimTime::ZERO }
    }

    /// Decides what to do with a registration or refresh that arrives while `waiting` others are
    /// queued.
    pub fn admit(&mut self, profile: &WinsProfile, waiting: u32, now: SimTime) -> Admission {
        let is_full = waiting >= profile.registration_queue_max;
        // Before 4.0 SP4 there are no short TTLs: only requests that overflow the queue are
        // answered early.
        if is_full && profile.burst_handling && profile.burst_answers_in_full {
            let ttl = profile.renewal_interval.secs().min(u64::from(u32::MAX)) as u32;
            return Admission::Early { ttl };
        }
        if is_full {
            return Admission::Drop;
        }
        let has_ladder = profile.burst_handling && !profile.burst_answers_in_full;
        if !has_ladder || waiting < profile.burst_queue_size {
            return Admission::Queue;
        }
        if now > self.last_early + OVERLOAD_PAUSE_MAX {
            self.early = 0;
        }
        self.last_early = now;
        let climbed = self.early / u64::from(profile.burst_rung.max(1));
        let rung = (climbed % u64::from(profile.burst_rungs.max(1))) as u32;
        self.early += 1;
        Admission::Early { ttl: profile.burst_ttl_step.saturating_mul(rung + 1) }
    }
}

impl WinsProfile {
    /// Returns whether a request that has been answered early still enters the queue.
    pub(crate) fn queues_early_answers(&self) -> bool {
        self.burst_stores_later && !self.burst_answers_in_full
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::wins::WinsVersion;

    const NOW: SimTime = SimTime::ZERO;

    fn nt40(pack: u8) -> WinsProfile {
        WinsProfile::new(WinsVersion::Nt40, pack)
    }

    // rule: burst/ladder/*
    #[test]
    fn the_ladder_climbs_with_each_request_past_the_threshold_and_repeats() {
        let profile = nt40(6);
        let mut gate = BurstGate::new();
        assert_eq!(gate.admit(&profile, 499, NOW), Admission::Queue);
        let mut ttls = Vec::new();
        for waiting in 500..25_000 {
            let Admission::Early { ttl } = gate.admit(&profile, waiting, NOW) else {
                panic!("{waiting} are queued");
            };
            ttls.push(ttl);
        }
        let at = |n: usize| ttls[n - 1];
        assert_eq!([at(1), at(100), at(101), at(200), at(201)], [300, 300, 600, 600, 900]);
        assert_eq!([at(901), at(1000), at(1001), at(1100)], [3000, 3000, 300, 300]);
        for n in 1..=24_500 {
            assert_eq!(at(n), 300 * (((n as u32 - 1) / 100) % 10 + 1), "request {n}");
        }
        assert_eq!(gate.admit(&profile, 25_000, NOW), Admission::Drop, "25,000 are queued");
    }

    // rule: burst/end, burst/ladder/restarts
    #[test]
    fn the_ladder_restarts_only_after_a_long_pause() {
        let (profile, mut gate) = (nt40(6), BurstGate::new());
        for _ in 0..150 {
            gate.admit(&profile, 500, NOW);
        }
        assert_eq!(gate.admit(&profile, 499, NOW), Admission::Queue);
        assert_eq!(gate.admit(&profile, 500, NOW), Admission::Early { ttl: 600 });
        assert_eq!(gate.admit(&profile, 0, NOW), Admission::Queue);
        let next_wave = NOW + SimDuration::from_secs(150);
        assert_eq!(gate.admit(&profile, 500, next_wave), Admission::Early { ttl: 600 });
        let next_storm = next_wave + SimDuration::from_secs(301);
        assert_eq!(gate.admit(&profile, 500, next_storm), Admission::Early { ttl: 300 });
    }

    // rule: burst/switch, burst/limit, burst/above-limit-dropped, burst/above-limit-in-full
    #[test]
    fn overflow_is_dropped_or_answered_in_full_depending_on_the_version() {
        assert!(!nt40(3).burst_handling && nt40(4).burst_handling);
        assert!(WinsProfile::new(WinsVersion::W2k, 0).burst_handling);
        let mut gate = BurstGate::new();
        let off = WinsProfile { burst_handling: false, ..nt40(6) };
        for profile in [nt40(3), off] {
            assert_eq!(gate.admit(&profile, 24_999, NOW), Admission::Queue);
            assert_eq!(gate.admit(&profile, 25_000, NOW), Admission::Drop);
        }
        // With the hotfix before SP4, the response is a full success but nothing is stored.
        let early = WinsProfile { burst_handling: true, ..nt40(3) };
        assert_eq!(gate.admit(&early, 24_999, NOW), Admission::Queue);
        assert_eq!(gate.admit(&early, 25_000, NOW), Admission::Early { ttl: 144 * 3600 });
        assert!(!early.queues_early_answers());
    }

    // rule: burst/queue-size, burst/settings
    #[test]
    fn the_threshold_can_be_set_from_50_to_5000() {
        for size in [50, 500, 5000] {
            let profile = WinsProfile { burst_queue_size: size, ..nt40(6) };
            assert_eq!(profile.validate(), Ok(()));
            let mut gate = BurstGate::new();
            assert_eq!(gate.admit(&profile, size - 1, NOW), Admission::Queue);
            assert_eq!(gate.admit(&profile, size, NOW), Admission::Early { ttl: 300 });
        }
        for size in [49, 5001] {
            let profile = WinsProfile { burst_queue_size: size, ..nt40(6) };
            assert!(profile.validate().is_err());
        }
        assert_eq!(nt40(6).burst_queue_size, 500);
    }
}
