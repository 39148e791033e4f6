//! Name refresh: the refresh sweep and the probes of the configured primary (Q164308, Q247559).
//!
//! The smallest time to live granted to any name applies to all names, and a name is due half that
//! time after its last grant. When one name is due, so are all that would be due within an eighth
//! of the time to live or within the sweep interval, whichever is shorter. An idle client therefore
//! wakes once per round.

use super::client::NbtClient;
use super::name_table::{LocalName, NamePhase, TTL_FOREVER};
use super::profile::ReturnRule;
use super::retry::RetryTimer;
use super::servers::nonzero_wait;
use super::types::{ClientWait, NameState, NbtOut};
use winstorm_base::{SimDuration, SimTime};

impl NbtClient {
    /// Returns the smallest time to live of any name, or `None` if no name expires.
    fn lowest_ttl(&self) -> Option<SimDuration> {
        let granted = self.names.iter().filter(|held| held.is_at_server());
        let lowest = granted.map(|held| held.ttl).min()?;
        (lowest != TTL_FOREVER).then(|| SimDuration::from_secs(u64::from(lowest)))
    }

    /// Sets the timers of all names that wait for a refresh.
    pub(super) fn set_refresh_timers(&mut self) {
        let wait = self.refresh_wait();
        let skips_unique =
            self.config.profile.skips_multihomed_refresh && !self.more_addresses.is_empty();
        for held in &mut self.names {
            if held.is_idle_at_server() && !held.failed && !held.claim_again {
                held.timer = match wait {
                    Some(wait) if !skips_unique || held.is_group() => {
                        held.granted_at + nonzero_wait(wait)
                    }
                    _ => SimTime::MAX,
                };
            }
        }
    }

    /// Returns the time from a grant to the next refresh, or `None` if names are never refreshed.
    fn refresh_wait(&self) -> Option<SimDuration> {
        let profile = &self.config.profile;
        let usual = profile.refresh_every.or_else(|| self.lowest_ttl().map(|ttl| ttl / 2));
        let usual = usual.into_iter().chain(profile.refresh_max).min();
        // Q164308: a single failed name causes all names to be refreshed at every sweep.
        let failed = |held: &LocalName| held.state == NameState::Conflict || held.is_by_broadcast();
        if profile.failure_refreshes_all && self.names.iter().any(failed) {
            Some(usual.map_or(profile.sweep, |usual| usual.min(profile.sweep)))
        } else {
            usual
        }
    }

    /// Returns the index of the server to which a refresh is sent first. `failed` is `true` if the
    /// previous refresh failed.
    ///
    /// Versions with the bug described in Q164309 switch to the next server if the previous refresh
    /// succeeded.
    fn refresh_server(&self, failed: bool) -> u8 {
        let count = self.server_count().max(1);
        let server = self.choice.refresh_start(self.config.profile.return_rule, count);
        if self.config.profile.swaps_at_refresh && !failed { (server + 1) % count } else { server }
    }

    /// Returns a name to the idle phase and schedules its next refresh.
    pub(super) fn set_refresh_timer(&mut self, index: usize) {
        self.names[index].phase = NamePhase::Idle;
        self.names[index].address = 0;
        self.set_refresh_timers();
    }

    /// Refreshes all names that are due, or soon will be.
    pub(super) fn sweep(&mut self, now: SimTime, out: &mut NbtOut) {
        let sweep = self.config.profile.sweep;
        let until = now + self.lowest_ttl().map_or(sweep, |ttl| sweep.min(ttl / 8));
        let can_ask = self.can_use_servers_now(now);
        // Chosen before this attempt is counted, and so the same for all names of the sweep.
        let after_success = self.refresh_server(false);
        let after_failure = self.refresh_server(true);
        if can_ask {
            self.count_attempt();
        }
        for index in 0..self.names.len() {
            let held = &self.names[index];
            if !held.is_idle_at_server() || held.claim_again || held.timer > until {
                continue;
            }
            if self.has_expired(index, now) {
                self.claim_anew(index, now, out);
            } else if can_ask {
                let server = if held.failed { after_failure } else { after_success };
                self.names[index].address = 0;
                self.ask_server(index, NamePhase::Refresh, server, now, out);
            } else {
                self.refresh_failed(index, now, out);
            }
        }
    }

    /// Advances the position in a [`ReturnRule::Cycle`], which gives each server `tries` attempts in turn.
    fn count_attempt(&mut self) {
        let ReturnRule::Cycle { tries, .. } = self.config.profile.return_rule else { return };
        let cycle_length = tries.max(1).saturating_mul(self.server_count().max(1));
        let attempts = u16::from(self.choice.attempts) + 1;
        self.choice.attempts = (attempts % u16::from(cycle_length)) as u8;
    }

    /// Handles a refresh that no server accepted by scheduling a retry.
    ///
    /// The name stays registered, except that Windows 2000 gives it up when its time to live
    /// expires and claims it again.
    pub(super) fn refresh_failed(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        if self.has_expired(index, now) {
            return self.claim_anew(index, now, out);
        }
        let profile = &self.config.profile;
        let timer = match profile.return_rule {
            ReturnRule::Cycle { interval, .. } => RetryTimer::Cycle(interval),
            _ => RetryTimer::Sweep,
        };
        let wait = timer.length(profile);
        let reclaims = profile.reclaims_after_ttl;
        let asks = self.uses_servers();
        let held = &mut self.names[index];
        held.phase = NamePhase::Idle;
        held.address = 0;
        held.failed = true;
        held.timer = if asks { now + nonzero_wait(wait) } else { SimTime::MAX };
        if reclaims && let Some(end) = held.expires_at() {
            held.timer = held.timer.min(end);
        }
        if asks {
            self.report_wait(ClientWait::Retry(timer), self.names[index].timer, out);
        }
    }

    fn has_expired(&self, index: usize, now: SimTime) -> bool {
        let held = &self.names[index];
        self.config.profile.reclaims_after_ttl && held.expires_at().is_some_and(|end| now >= end)
    }

    /// Checks whether the configured primary is back by refreshing one name there.
    pub(super) fn probe_due(&mut self, now: SimTime, out: &mut NbtOut) {
        if let ReturnRule::After(_) = self.config.profile.return_rule {
            return self.use_server(0, now, out);
        }
        self.choice.spend_probe(self.config.profile.return_rule, now);
        if !self.can_use_servers_now(now) {
            return;
        }
        if let Some(index) = self.names.iter().position(LocalName::is_idle_at_server) {
            self.names[index].address = 0;
            self.ask_server(index, NamePhase::Probe, 0, now, out);
        }
    }
}
