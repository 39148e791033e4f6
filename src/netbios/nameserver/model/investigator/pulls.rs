//! Explains why a server has not pulled from a partner: the schedule, failures and suspensions.

use super::case::{Case, Reason, clock, reason};
use super::server_details::{PullFailure, Wait};
use crate::wins::model::keywords::{PartnerDefaultKeys, PullKeys, PushKeys, ServerKeys};
use crate::wins::model::plan::WinsPlanExt;
use crate::wins::replication::REQUEST_TIMEOUT;
use crate::wins::{UPDATE_COUNT, WinsProfile};
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::document::quoted;
use winstorm_scenario::metrics::BlamedSetting;
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_scenario::{Port, Unreachable};
use winstorm_sim::HostId;

/// The pull intervals that are suggested as fixes, in seconds.
const INTERVALS: [u64; 5] = [1800, 600, 120, 30, 5];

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
        cause
            .fix(self.interval_setting(from, to), shorter.take(3).map(SimDuration::to_exact_string))
    }

    /// Returns the question why a pull that ended at `until` could not get through.
    pub(super) fn pull_question(&self, Wait { from, to, .. }: Wait, until: SimTime) -> Unreachable {
        let since = if until == self.at {
            until
        } else {
            SimTime(until.0.saturating_sub(REQUEST_TIMEOUT.0))
        };
        let port = Port::Tcp(crate::wire::replication::PORT);
        Unreachable { from: self.node(to), to: self.plan.server_address(from), port, since, until }
    }

    /// Reports why no pull delivered `subject` during `wait`.
    pub(super) fn not_pulled(&mut self, wait: Wait, subject: &str) -> bool {
        let Wait { from, to, since, until, failure } = wait;
        let source = self.plan.server_name(from);
        let own = self.plan.server_name(to);
        let address = self.plan.server_address(from);
        let replication = self.wins(to).map(|wins| wins.replication());
        let mut statuses =
            replication.into_iter().flat_map(|replication| replication.partner_statuses());
        let status = statuses.find(|status| status.partner.address == address && until.is_none());
        let sim_time = |reading| self.sim_time(self.node(to), reading);
        let next = until.or(status.and_then(|status| status.next_pull).map(sim_time));
        let every = self.pull_interval(from, to);
        let succeeded = status.and_then(|status| status.last_success).map(sim_time);
        let failure = failure.filter(|failure| succeeded.is_none_or(|at| at < failure.at));
        if let Some(PullFailure { at, retries, suspended_until }) = failure {
            let question = self.pull_question(wait, at);
            let refused = self.past(from).into_iter().flat_map(|past| &past.refused);
            let mut refused = refused.filter(|(peer, time)| {
                **time >= question.since && self.server_at(**peer) == Some(to)
            });
            if let Some((peer, _)) =
                refused.find(|&(peer, _)| *peer != self.plan.server_address(to))
            {
                let summary = format!(
                    "{source} refuses the pulls of {own}, because they come from its other address \
                     {peer}, which is not listed as a partner."
                );
                return self.report(reason(from, Setting, "wins.pull-from-other-address", summary));
            } else if let Some(end) = suspended_until.filter(|&end| end > since) {
                let summary = format!(
                    "{own} suspended its pulls from {source} at {} after {retries} failed {}, \
                     until {}, so {subject} had to wait.",
                    clock(at),
                    if retries == 1 { "retry" } else { "retries" },
                    clock(end)
                );
                let cause = reason(to, Timer, "wins.pulls-suspended", summary);
                let setting = self.wins_setting(to, WinsProfile::PULL_RETRIES, Some(&retries));
                return self.report(self.shorten(cause.fix(setting, [1000]), wait));
            } else if at >= since {
                let backs_off = self.profile(to).pull_retry_step.is_some();
                let retry = every.zip(next).map_or("is not retried".into(), |(every, next)| {
                    let when = if backs_off {
                        "after a growing delay".into()
                    } else {
                        format!("only with the next regular pull (every {every})")
                    };
                    format!("is retried {when}, at {}", clock(next))
                });
                let summary =
                    format!("The pull by {own} from {source} failed at {} and {retry}.", clock(at));
                let cause = self.shorten(reason(to, Timer, "wins.retry-not-due", summary), wait);
                return self.ask_or_report(&question, cause);
            }
        }
        let got = format!("{source} got {subject} at {}", clock(since));
        let push = self.partner(from, to).and_then(|partner| partner.push);
        let count = push.as_ref().and_then(|push| push.update_count);
        let period = self.profile(from).update_count_period;
        let within = period.map_or(String::new(), |period| format!(" within {period}"));
        let notifies = match count {
            Some(count) => format!("{source} notifies {own} only after {count} changes{within}"),
            None => format!("{source} does not notify {own} of changes"),
        };
        let pull = self.partner(to, from).and_then(|partner| partner.pull);
        let Some(every) = every else {
            let summary =
                format!("{own} has no periodic pull from {source}, and {notifies}; {got}.");
            let cause = reason(to, Setting, "wins.no-periodic-pull", summary);
            return self.report(match pull {
                Some(_) => self.shorten(cause, wait),
                None => cause.blame(self.wins_setting(to, ServerKeys::PULL_FROM, None)).suggest([
                    self.add_partner(to, ServerKeys::PULL_FROM, from),
                    format!("{}=1min", self.wins_path(to, PartnerDefaultKeys::PULL_INTERVAL)),
                ]),
            });
        };
        let started = self.started(to);
        let is_busy = status.is_some_and(|status| status.is_pulling);
        let due = next.map_or(String::new(), |next| format!(" until {}", clock(next)));
        if is_busy {
            let summary = format!(
                "{own} is still busy with a pull that has not yet delivered {subject}; {got}."
            );
            return self.report(reason(to, Timer, "wins.pull-in-progress", summary));
        } else if until
            .is_some_and(|end| started > since && started <= end && end.since(started) < every)
        {
            let summary = format!("WINS was not running on {own} until {}; {got}.", clock(started));
            let question =
                Unreachable { since, until: started, ..self.pull_question(wait, started) };
            return self.ask_or_report(&question, reason(to, Event, "wins.started-late", summary));
        } else if started > since && pull.as_ref().is_some_and(|pull| !pull.at_start) {
            let summary = format!(
                "{own} started at {} without pulling from {source}, because `on_start` is off, and \
                 no pull is due{due}; {got}.",
                clock(started)
            );
            let setting = self.entry_setting(
                to,
                ServerKeys::PULL_FROM,
                from,
                PullKeys::ON_START,
                "InitTimeReplication",
            );
            return self.report(
                reason(to, Setting, "wins.no-pull-at-start", summary).fix(setting, [true]),
            );
        } else if pull.is_some_and(|pull| pull.first_at.is_some())
            && next.is_some_and(|next| next > since.max(started) + every)
        {
            let summary = format!(
                "{own} does not pull from {source}{due}, the start time of its pulls; {got}."
            );
            let setting =
                self.entry_setting(to, ServerKeys::PULL_FROM, from, PullKeys::AT, "SpTime");
            let cause = reason(to, Timer, "wins.pull-start-time", summary);
            return self.report(cause.fix(setting, [quoted("00:00")]));
        }
        let summary = format!(
            "{own} pulls from {source} only every {every}: {got}, and no pull is due{due}. \
             {notifies}."
        );
        let mut cause = reason(to, Timer, "wins.pull-not-due", summary);
        if let Some(count) = count.filter(|&count| count > UPDATE_COUNT) {
            let path = self.entry_path(from, ServerKeys::PUSH_TO, to, PushKeys::AFTER_CHANGES);
            let path = path
                .unwrap_or_else(|| self.wins_path(from, PartnerDefaultKeys::PUSH_AFTER_CHANGES));
            cause = cause.fix(self.setting(path, Some(&count), None), [UPDATE_COUNT]);
        }
        self.report(self.shorten(cause, wait))
    }
}
