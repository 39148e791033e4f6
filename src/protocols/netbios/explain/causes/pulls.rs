//! Explains why a server has not pulled from a partner: the schedule, failures and suspensions.
//!
//! A [`Wait`] is a period in which the server `from` (the source) had a record that `to` (the
//! puller) lacked. `not_pulled` blames the first of these that applies:
//!
//! 1. a failed pull that no successful one has followed;
//! 2. the lack of a periodic pull;
//! 3. a pull that is still in progress;
//! 4. the start of the puller, or the start time of its schedule;
//! 5. the pull interval, which always applies.
//!
//! A wait may have ended before the inquiry. The puller's current `PartnerStatus` then says nothing
//! about it, so that status must be read only through `pull_progress`.

use super::case::{Case, Reason, clock, reason};
use crate::history::wins::details::{PullFailure, PullState, Wait};
use crate::keys::servers::WinsPlanExt;
use crate::keys::wins::keywords::{PartnerDefaultKeys, PullKeys, PushKeys, ServerKeys};
use crate::machines::wins::replication::{PullError, REQUEST_TIMEOUT};
use crate::machines::wins::{PullKind, UPDATE_COUNT, WinsProfile};
use std::net::Ipv4Addr;
use winstorm_base::figures::grouped;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::document::quoted;
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_scenario::metrics::{BlamedSetting, CauseRole, WaitReason};
use winstorm_scenario::{Port, Unreachable};
use winstorm_sim::HostId;

/// The pull intervals that are suggested as fixes, in seconds.
const INTERVALS: [u64; 5] = [1800, 600, 120, 30, 5];

/// The state of the pulls that could end a [`Wait`], in simulation time.
struct PullProgress {
    /// The pull that ended the wait, or else the next scheduled one.
    next_pull: Option<SimTime>,
    last_success: Option<SimTime>,
    is_pulling: bool,
}

/// Returns " until TIME", or nothing if no pull is scheduled.
fn until_clause(next_pull: Option<SimTime>) -> String {
    next_pull.map_or(String::new(), |next| format!(" until {}", clock(next)))
}

impl Case<'_, '_> {
    /// Returns the interval at which `to` pulls from `from`, if it does so periodically.
    pub(super) fn pull_interval(&self, from: HostId, to: HostId) -> Option<SimDuration> {
        self.partner(to, from)?.pull?.interval.filter(|interval| !interval.is_zero())
    }

    /// Returns the setting for the interval at which `to` pulls from `from`.
    fn interval_setting(&self, from: HostId, to: HostId) -> BlamedSetting {
        let path = self.entry_path(to, ServerKeys::PULL_FROM, from, PullKeys::INTERVAL);
        let path = path.unwrap_or_else(|| self.wins_path(to, PartnerDefaultKeys::PULL_INTERVAL));
        let is_set = |key| self.plan.source.get(&self.wins_path(to, key)).is_some();
        let in_registry = !is_set(ServerKeys::PARTNERS)
            && !is_set(ServerKeys::PULL_FROM)
            && !self.plan.group_of(to).registry.is_empty();
        let every = self.pull_interval(from, to);
        self.setting(
            path,
            every.as_ref().map(|interval| interval as _),
            in_registry.then_some("TimeInterval"),
        )
    }

    /// Blames the pull interval for `wait`, and suggests shorter ones.
    fn shorten(&self, cause: Reason, Wait { from, to, since, until, .. }: Wait) -> Reason {
        let waited = until.unwrap_or(self.at).since(since);
        let limit = self.pull_interval(from, to).map_or(waited, |every| every.min(waited)) / 2;
        let shorter =
            INTERVALS.map(SimDuration::from_secs).into_iter().filter(|interval| *interval < limit);
        let shorter = Vec::from_iter(shorter.take(3).map(SimDuration::to_exact_string));
        let mut cause = cause.fix(self.interval_setting(from, to), &shorter);
        // With another seed, the record that arrives last may travel the other way.
        let paths = [(from, to), (to, from)].map(|(from, to)| self.interval_setting(from, to).path);
        for interval in shorter {
            cause = cause.suggest(paths.iter().map(|path| format!("{path}={interval}")));
        }
        cause
    }

    /// Returns the question why a pull that ended at `until` could not get through.
    pub(super) fn pull_question(&self, Wait { from, to, .. }: Wait, until: SimTime) -> Unreachable {
        let since = if until == self.at {
            until
        } else {
            SimTime(until.0.saturating_sub(REQUEST_TIMEOUT.0))
        };
        let port = Port::Tcp(crate::machines::wire::replication::PORT);
        Unreachable { from: self.node(to), to: self.plan.server_address(from), port, since, until }
    }

    /// Reports why no pull delivered `subject` during `wait`. Always reports a cause.
    pub(super) fn not_pulled(&mut self, wait: Wait, subject: &str) -> bool {
        let PullProgress { next_pull, last_success, .. } = self.pull_progress(wait);
        if let Some(failure) = wait.failure
            && last_success.is_none_or(|at| at < failure.at)
            && self.failed_pull(wait, failure, next_pull, subject)
        {
            return true;
        }
        self.puller_started_late(wait, subject) || self.not_due(wait, subject)
    }

    /// Reports that `subject` had to wait for the schedule, and the loss of a notification that would have
    /// spared it that.
    pub(super) fn not_due(&mut self, wait: Wait, subject: &str) -> bool {
        let Wait { from, to, since, until, .. } = wait;
        let (address, end) = (self.plan.server_address(to), until.unwrap_or(self.at));
        let sent = self.past(from).and_then(|past| past.notifications.get(&address));
        // A notification that arrives, if only slowly, ends the wait.
        let is_in_vain = |&&at: &&SimTime| since <= at && at + REQUEST_TIMEOUT < end;
        for &at in sent.into_iter().flatten().filter(is_in_vain) {
            let question = self.pull_question(Wait { from: to, to: from, ..wait }, at);
            let question = Unreachable { since: at, ..question };
            if self.inquiry.has_cause(&question) {
                let summary = format!(
                    "The notification from {} at {} did not arrive, so {subject} had to wait for a pull{}.",
                    self.plan.server_name(from),
                    clock(at),
                    until_clause(self.pull_progress(wait).next_pull)
                );
                let cause = self.shorten(reason(to, Timer, "wins.pull-not-due", summary), wait);
                return self.ask_or_report(&question, cause);
            }
        }
        self.report(self.schedule_reason(wait, subject))
    }

    /// Returns the reason for a part of `wait` in which the pulls were in `state`.
    pub(super) fn pull_wait(&self, wait: Wait, state: PullState) -> WaitReason {
        let Wait { from, to, .. } = wait;
        let source = self.plan.server_name(from);
        let puller = self.plan.server_name(to);
        let mut settings = vec![self.interval_setting(from, to)];
        let (code, description) = match state {
            PullState::Idle => {
                let description = format!("{puller} waits for its next pull from {source}");
                return self.schedule_reason(wait, "a record").into_wait(description);
            }
            PullState::Running => {
                settings.clear();
                (
                    "wins.pull-in-progress",
                    format!("a pull by {puller} from {source} is in progress"),
                )
            }
            PullState::Failed(PullFailure { retries, suspended_until: Some(_), .. }) => {
                settings.push(self.wins_setting(to, WinsProfile::PULL_RETRIES, Some(&retries)));
                ("wins.pulls-suspended", format!("{puller} has suspended its pulls from {source}"))
            }
            // The history has the retry only once it has a result.
            PullState::Failed(failure) if self.is_retried_at_once(to, failure) => {
                settings.clear();
                (
                    "wins.pull-in-progress",
                    format!("{puller} repeats a failed pull from {source} ({})", failure.error),
                )
            }
            PullState::Failed(PullFailure { error, .. }) => {
                if let Some(step) = self.profile(to).pull_retry_step {
                    settings =
                        vec![self.wins_setting(to, WinsProfile::PULL_RETRY_STEP, Some(&step))];
                }
                (
                    "wins.retry-not-due",
                    format!("{puller} waits to retry a failed pull from {source} ({error})"),
                )
            }
        };
        WaitReason { code, description, settings }
    }

    /// Returns why the schedule of the puller had no pull that delivered `subject` during `wait`.
    fn schedule_reason(&self, wait: Wait, subject: &str) -> Reason {
        let Wait { from, to, .. } = wait;
        let PullProgress { next_pull, is_pulling, .. } = self.pull_progress(wait);
        let arrival = self.arrival_clause(wait, subject);
        let Some(every) = self.pull_interval(from, to) else {
            return self.no_periodic_pull(wait, &arrival);
        };
        if is_pulling {
            let summary = format!(
                "{} is still busy with a pull that has not yet delivered {subject}; {arrival}.",
                self.plan.server_name(to)
            );
            return reason(to, Timer, "wins.pull-in-progress", summary);
        }
        self.first_pull_late(wait, every, next_pull, &arrival)
            .unwrap_or_else(|| self.pull_not_due(wait, every, next_pull, &arrival))
    }

    /// Returns a clause that states when the source of `wait` got `subject`.
    fn arrival_clause(&self, wait: Wait, subject: &str) -> String {
        format!("{} got {subject} at {}", self.plan.server_name(wait.from), clock(wait.since))
    }

    fn pull_progress(&self, Wait { from, to, until, .. }: Wait) -> PullProgress {
        let address = self.plan.server_address(from);
        if until.is_none()
            && let Some(wins) = self.wins(to)
            && let Some(status) = wins
                .replication()
                .partner_statuses()
                .find(|status| status.partner.address == address)
        {
            let sim_time = |reading| self.sim_time(self.node(to), reading);
            return PullProgress {
                next_pull: status.next_pull.map(sim_time),
                last_success: status.last_success.map(sim_time),
                is_pulling: status.is_pulling,
            };
        }
        PullProgress { next_pull: until, last_success: None, is_pulling: false }
    }

    /// Returns whether `puller` repeats the pull that ended in `failure` without a delay.
    fn is_retried_at_once(&self, puller: HostId, failure: PullFailure) -> bool {
        self.backs_off(puller, failure) && failure.retries == 0
    }

    /// Returns whether `puller` repeats the pull that ended in `failure` after growing delays, rather
    /// than with its next regular pull.
    fn backs_off(&self, puller: HostId, failure: PullFailure) -> bool {
        failure.kind == PullKind::Standard && self.profile(puller).pull_retry_step.is_some()
    }

    /// Reports how `failure` has delayed `subject`, if it has.
    fn failed_pull(
        &mut self,
        wait: Wait,
        failure: PullFailure,
        next_pull: Option<SimTime>,
        subject: &str,
    ) -> bool {
        let Wait { from, to, since, .. } = wait;
        let PullFailure { at, error, retries, suspended_until, .. } = failure;
        let source = self.plan.server_name(from);
        let puller = self.plan.server_name(to);
        let question = self.pull_question(wait, at);
        if let Some(peer) = self.refused_other_address(from, to, question.since) {
            let summary = format!(
                "{source} refuses the pulls of {puller}, because they come from its other address \
                 {peer}, which is not listed as a partner."
            );
            return self.report(reason(from, Setting, "wins.pull-from-other-address", summary));
        }
        if !failure.delays_record_of(since) {
            return false;
        }
        if let Some(end) = suspended_until {
            let summary = format!(
                "{puller} suspended its pulls from {source} at {} after {retries} failed {}, until \
                 {}, so {subject} had to wait. In the last attempt, {error}.",
                clock(at),
                if retries == 1 { "retry" } else { "retries" },
                clock(end)
            );
            let cause = reason(to, Timer, "wins.pulls-suspended", summary);
            let setting = self.wins_setting(to, WinsProfile::PULL_RETRIES, Some(&retries));
            self.report(self.shorten(cause.fix(setting, [1000]), wait));
            let role = self.inquiry.role.map(|_| CauseRole::Trigger);
            if self.inquiry.has_cause(&question)
                && let Some(obstacle) = self.inquiry.ask(&question)
            {
                obstacle.role = role;
            }
            return true;
        }

        if let PullError::Unfinished { length, .. } = error {
            let kbit_per_s = (u64::from(length) * 8).div_ceil(REQUEST_TIMEOUT.secs() * 1000);
            let summary = format!(
                "The pull by {puller} from {source} failed at {}: {error}. Samba keeps nothing of \
                 such a response, which needs over {} kbit/s to arrive in time.",
                clock(at),
                grouped(kbit_per_s)
            );
            let cause = reason(to, Timer, "wins.response-unfinished", summary);
            let cause = self.shorten(cause, wait);
            // The first failure of a series may be due to an interruption.
            return if retries == 0 {
                self.ask_or_report(&question, cause)
            } else {
                self.report(cause)
            };
        }

        let retry = match (self.pull_interval(from, to), next_pull.map(clock)) {
            _ if self.is_retried_at_once(to, failure) => "is retried at once".into(),
            _ if self.pull_progress(wait).is_pulling => "is being retried".into(),
            (_, Some(next)) if self.backs_off(to, failure) => {
                format!("is retried after a growing delay, at {next}")
            }
            // A pull that has happened may have followed a notification rather than the schedule.
            (Some(every), Some(next)) if wait.until.is_some() => {
                format!(
                    "was not repeated until {next}; that takes a notification, or the next regular \
                     pull (every {every})"
                )
            }
            (Some(every), Some(next)) => {
                format!("is retried only with the next regular pull (every {every}), at {next}")
            }
            _ => "is not retried".into(),
        };
        let summary = format!(
            "The pull by {puller} from {source} failed at {}: {error}. It {retry}.",
            clock(at)
        );
        let cause = self.shorten(reason(to, Timer, "wins.retry-not-due", summary), wait);
        self.ask_or_report(&question, cause)
    }

    /// Returns an address of `to`, other than its server address, whose pull `from` has refused
    /// since `since`.
    fn refused_other_address(&self, from: HostId, to: HostId, since: SimTime) -> Option<Ipv4Addr> {
        for (&peer, &at) in &self.past(from)?.refused {
            if at >= since
                && self.server_at(peer) == Some(to)
                && peer != self.plan.server_address(to)
            {
                return Some(peer);
            }
        }
        None
    }

    /// Returns the number of changes after which `from` notifies `to`, if it does so.
    fn update_count(&self, from: HostId, to: HostId) -> Option<u32> {
        self.partner(from, to)?.push?.update_count
    }

    /// Returns a clause that states when `from` notifies `to` of changes.
    fn notification_clause(&self, from: HostId, to: HostId) -> String {
        let source = self.plan.server_name(from);
        let puller = self.plan.server_name(to);
        let period = self.profile(from).update_count_period;
        let within = period.map_or(String::new(), |period| format!(" within {period}"));
        match self.update_count(from, to) {
            Some(count) => format!("{source} notifies {puller} only after {count} changes{within}"),
            None => format!("{source} does not notify {puller} of changes"),
        }
    }

    /// Returns the cause that the puller has no pull interval for the source. `arrival` is a clause
    /// that states when the source got the record.
    fn no_periodic_pull(&self, wait: Wait, arrival: &str) -> Reason {
        let Wait { from, to, .. } = wait;
        let source = self.plan.server_name(from);
        let puller = self.plan.server_name(to);
        let notifies = self.notification_clause(from, to);
        let summary =
            format!("{puller} has no periodic pull from {source}, and {notifies}; {arrival}.");
        let cause = reason(to, Setting, "wins.no-periodic-pull", summary);
        match self.partner(to, from).and_then(|partner| partner.pull) {
            Some(_) => self.shorten(cause, wait),
            None => cause.blame(self.wins_setting(to, ServerKeys::PULL_FROM, None)).suggest([
                self.add_partner(to, ServerKeys::PULL_FROM, from),
                format!("{}=1min", self.wins_path(to, PartnerDefaultKeys::PULL_INTERVAL)),
            ]),
        }
    }

    /// Reports that `wait` ended with the first pull after the start of the puller, if it did.
    fn puller_started_late(&mut self, wait: Wait, subject: &str) -> bool {
        let Wait { from, to, since, until, .. } = wait;
        let Some((end, every)) = until.zip(self.pull_interval(from, to)) else { return false };
        let started = self.started(to);
        if started <= since || started > end || end.since(started) >= every {
            return false;
        }
        let summary = format!(
            "WINS was not running on {} until {}; {}.",
            self.plan.server_name(to),
            clock(started),
            self.arrival_clause(wait, subject)
        );
        let question = Unreachable { since, until: started, ..self.pull_question(wait, started) };
        self.ask_or_report(&question, reason(to, Event, "wins.started-late", summary))
    }

    /// Returns the cause if `wait` is due to the beginning of the puller's schedule. `every` is the pull
    /// interval, and `arrival` is as in [`Self::no_periodic_pull`].
    fn first_pull_late(
        &self,
        wait: Wait,
        every: SimDuration,
        next_pull: Option<SimTime>,
        arrival: &str,
    ) -> Option<Reason> {
        let Wait { from, to, since, until, .. } = wait;
        let source = self.plan.server_name(from);
        let puller = self.plan.server_name(to);
        let started = self.started(to);
        let pull = self.partner(to, from)?.pull?;
        let due = until_clause(next_pull);
        if started > since && until.is_none_or(|end| started < end) && !pull.at_start {
            let summary = format!(
                "{puller} started at {} without pulling from {source}, because `on_start` is off, \
                 and no pull is due{due}; {arrival}.",
                clock(started)
            );
            let setting = self.entry_setting(
                to,
                ServerKeys::PULL_FROM,
                from,
                PullKeys::ON_START,
                "InitTimeReplication",
            );
            return Some(
                reason(to, Setting, "wins.no-pull-at-start", summary).fix(setting, [true]),
            );
        }
        if pull.first_at.is_some()
            && next_pull.is_some_and(|next| next > since.max(started) + every)
        {
            let summary = format!(
                "{puller} does not pull from {source}{due}, the start time of its pulls; {arrival}."
            );
            let setting =
                self.entry_setting(to, ServerKeys::PULL_FROM, from, PullKeys::AT, "SpTime");
            let cause = reason(to, Timer, "wins.pull-start-time", summary);
            return Some(cause.fix(setting, [quoted("00:00")]));
        }
        None
    }

    /// Returns the cause that the pull interval `every` had not elapsed. `arrival` is as in
    /// [`Self::no_periodic_pull`].
    fn pull_not_due(
        &self,
        wait: Wait,
        every: SimDuration,
        next_pull: Option<SimTime>,
        arrival: &str,
    ) -> Reason {
        let Wait { from, to, .. } = wait;
        let source = self.plan.server_name(from);
        let puller = self.plan.server_name(to);
        // A pull that has happened may have followed a notification rather than the schedule.
        let none = if wait.until.is_some() { "none came" } else { "no pull is due" };
        let due = until_clause(next_pull);
        let notifies = self.notification_clause(from, to);
        let summary = format!(
            "{puller} pulls from {source} only every {every}: {arrival}, and {none}{due}. \
             {notifies}."
        );
        let mut cause = reason(to, Timer, "wins.pull-not-due", summary);
        if let Some(count) = self.update_count(from, to)
            && count > UPDATE_COUNT
        {
            let path = self.entry_path(from, ServerKeys::PUSH_TO, to, PushKeys::AFTER_CHANGES);
            let path = path
                .unwrap_or_else(|| self.wins_path(from, PartnerDefaultKeys::PUSH_AFTER_CHANGES));
            cause = cause.fix(self.setting(path, Some(&count), None), [UPDATE_COUNT]);
        }
        self.shorten(cause, wait)
    }
}
