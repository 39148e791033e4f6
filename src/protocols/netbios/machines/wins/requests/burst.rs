//! Burst handling (Q154410, Q184693): the treatment of a registration that arrives while many
//! others are queued.
//!
//! The caller owns the queue and consults the gate before queuing a registration or refresh. The
//! gate counts early responses, because the TTL that they grant rises in steps with every request
//! past the threshold. Burst mode ends when the queue falls below the threshold.
//!
//! A request that is answered early is not queued, so its name is not stored. The sources disagree
//! here: Q154410 indicates this behavior, while Q184693 suggests that the name is stored later.

use crate::machines::wins::profile::WinsProfile;

/// The decision of a `BurstGate` about a newly arrived registration or refresh.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Admission {
    /// Queue the request.
    Queue,
    /// The queue is too long for the request to wait. The caller should pass the request to the
    /// server immediately for an early answer.
    Early {
        /// The number of requests ahead of this one, including those answered early, for
        /// [`crate::machines::wins::WinsInput::Overflow`].
        queued: u32,
    },
    /// Drop the request.
    Drop,
}

/// Decides whether an arriving registration is queued, answered early or dropped, based on the
/// length of the queue (burst handling).
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct BurstGate {
    early: u32,
}

impl BurstGate {
    /// Creates a gate that is not in burst mode.
    pub const fn new() -> BurstGate {
        BurstGate { early: 0 }
    }

    /// Decides what to do with a registration or refresh that arrives while `waiting` others are
    /// queued.
    pub fn admit(&mut self, profile: &WinsProfile, waiting: u32) -> Admission {
        let limit = profile.registration_queue_max;
        if !profile.burst_handling {
            return if waiting >= limit { Admission::Drop } else { Admission::Queue };
        }
        // Before 4.0 SP4 there are no short TTLs: only requests that overflow the queue are
        // answered early.
        let threshold =
            if profile.burst_answers_in_full { limit } else { profile.burst_queue_size.min(limit) };
        if waiting < threshold {
            self.early = 0;
            return Admission::Queue;
        }
        let queued = waiting.saturating_add(self.early);
        if queued >= limit && !profile.burst_answers_in_full {
            return Admission::Drop;
        }
        self.early = self.early.saturating_add(1);
        Admission::Early { queued }
    }
}

/// Returns the TTL, in seconds, that burst handling grants when it answers a registration ahead of
/// its turn. `queued` is the number of requests ahead of the registration. Returns `None` if the
/// registration is not answered early.
pub(crate) fn early_ttl(profile: &WinsProfile, queued: u32) -> Option<u32> {
    if !profile.burst_handling {
        return None;
    }
    let limit = profile.registration_queue_max;
    if profile.burst_answers_in_full {
        let full = profile.renewal_interval.secs().min(u64::from(u32::MAX)) as u32;
        return (queued >= limit).then_some(full);
    }
    if queued >= limit || queued < profile.burst_queue_size {
        return None;
    }
    let past = queued - profile.burst_queue_size;
    let rung = (past / profile.burst_rung.max(1)) % profile.burst_rungs.max(1);
    Some(profile.burst_ttl_step.saturating_mul(rung + 1))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::wins::WinsVersion;

    fn nt40(pack: u8) -> WinsProfile {
        WinsProfile::new(WinsVersion::Nt40, pack)
    }

    // rule: burst/ladder/*
    #[test]
    fn the_ladder_climbs_with_each_request_past_the_threshold_and_repeats() {
        let profile = nt40(6);
        let mut gate = BurstGate::new();
        assert_eq!(gate.admit(&profile, 499), Admission::Queue);
        // The queue stays at 500, because requests answered early are not queued.
        let mut ttls = Vec::new();
        for n in 1..=24_500 {
            let Admission::Early { queued } = gate.admit(&profile, 500) else {
                panic!("request {n}");
            };
            ttls.push(early_ttl(&profile, queued).unwrap());
        }
        let at = |n: usize| ttls[n - 1];
        assert_eq!([at(1), at(100), at(101), at(200), at(201)], [300, 300, 600, 600, 900]);
        assert_eq!([at(901), at(1000), at(1001), at(1100)], [3000, 3000, 300, 300]);
        for n in 1..=24_500 {
            assert_eq!(at(n), 300 * (((n as u32 - 1) / 100) % 10 + 1), "request {n}");
        }
        assert_eq!(gate.admit(&profile, 500), Admission::Drop, "25,000 are queued");
    }

    // rule: burst/end
    #[test]
    fn burst_mode_ends_when_the_queue_is_below_the_threshold() {
        let (profile, mut gate) = (nt40(6), BurstGate::new());
        for _ in 0..150 {
            gate.admit(&profile, 500);
        }
        assert!(gate.early > 0);
        assert_eq!(gate.admit(&profile, 499), Admission::Queue);
        assert!(gate.early == 0);
        assert_eq!(gate.admit(&profile, 500), Admission::Early { queued: 500 });
    }

    // rule: burst/switch, burst/limit, burst/above-limit-dropped, burst/above-limit-in-full
    #[test]
    fn overflow_is_dropped_or_answered_in_full_depending_on_the_version() {
        assert!(!nt40(3).burst_handling && nt40(4).burst_handling);
        assert!(WinsProfile::new(WinsVersion::W2k, 0).burst_handling);
        let mut gate = BurstGate::new();
        let off = WinsProfile { burst_handling: false, ..nt40(6) };
        for profile in [nt40(3), off] {
            assert_eq!(gate.admit(&profile, 24_999), Admission::Queue);
            assert_eq!(gate.admit(&profile, 25_000), Admission::Drop);
        }
        // With the hotfix before SP4, the response is a full success but nothing is stored.
        let early = WinsProfile { burst_handling: true, ..nt40(3) };
        assert_eq!(gate.admit(&early, 24_999), Admission::Queue);
        let Admission::Early { queued } = gate.admit(&early, 25_000) else {
            panic!("no answer");
        };
        assert_eq!(early_ttl(&early, queued), Some(144 * 3600));
    }

    // rule: burst/queue-size, burst/settings
    #[test]
    fn the_threshold_can_be_set_from_50_to_5000() {
        for size in [50, 500, 5000] {
            let profile = WinsProfile { burst_queue_size: size, ..nt40(6) };
            assert_eq!(profile.validate(), Ok(()));
            let mut gate = BurstGate::new();
            assert_eq!(gate.admit(&profile, size - 1), Admission::Queue);
            assert_eq!(gate.admit(&profile, size), Admission::Early { queued: size });
        }
        for size in [49, 5001] {
            let profile = WinsProfile { burst_queue_size: size, ..nt40(6) };
            assert!(profile.validate().is_err());
        }
        assert_eq!(nt40(6).burst_queue_size, 500);
    }
}
