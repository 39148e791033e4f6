//! Explains the wrong answer that a replication lag, a dispute or a convergence time names.
//!
//! These figures follow each name's right answer, not the versions, so only that name on that server is
//! examined. The databases show why a server is wrong now. Of an earlier wait, only the pulls are known.
//! Where neither explains it, the cause states the bare fact.

use super::case::{Case, clock, reason};
use super::critical_path::MainWait;
use super::divergence::{Delay, Delays, Goal};
use super::replication::{BarredReplica, Hop};
use crate::history::wins::details::{Availability, PullState, Wait};
use crate::history::wins::propagation::EntryId;
use crate::history::wins::recorder::WinsHistory;
use crate::keys::servers::WinsPlanExt;
use crate::machines::wins::{NameRecord, OperatorAction, RecordState, WinsProfile};
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::metrics::CauseKind::{Event, Timer};
use winstorm_scenario::metrics::distribution::WaitEnd;
use winstorm_scenario::metrics::{CauseRole, WaitReason};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, ScopeId};

const LONGEST_LAG: &str = "the longest replication lag";

/// A name for which `server` has, or had, another answer than the right one.
pub(super) struct WrongAnswer {
    server: HostId,
    entry: EntryId,
    name: NetbiosName,
    scope: ScopeId,
}

impl<'a> Case<'a, '_> {
    /// Returns the wrong answer for `entry` of the server with the index `server`.
    pub(super) fn wrong_answer(&self, server: usize, entry: EntryId) -> WrongAnswer {
        let history = self.replication_history();
        let (name, scope) = history.convergence.propagation.key_of(entry);
        WrongAnswer { server: history.servers[server].id, entry, name, scope }
    }

    /// Reports why the longest wait of the replication lag took so long.
    pub(super) fn longest_lag(&mut self) -> bool {
        let Some(history) = self.wins_history else { return false };
        // The figure includes the waits that the end of the run cuts short, and the run has not ended yet.
        let mut propagation = history.convergence.propagation.clone();
        propagation.end(self.at);
        let Some(wait) = propagation.longest_lag() else { return false };
        let Range { start, end } = wait.period;
        if wait.end == WaitEnd::Fulfilled {
            return self.divergence(LONGEST_LAG, &[(start, Some(end))], Goal::Delivery);
        }
        let wrong = self.wrong_answer(wait.server, wait.entry);
        if end < self.at {
            self.abandoned_wait(start..end, &wrong)
        } else {
            self.lasting_wait(LONGEST_LAG, start, &wrong) || self.pending_wait(start, &wrong)
        }
    }

    /// Reports why the servers differ on the name of the longest dispute.
    pub(super) fn longest_dispute(&mut self) -> bool {
        let Some(history) = self.wins_history else { return false };
        let propagation = &history.convergence.propagation;
        let Some((entry, period, servers)) = propagation.longest_dispute(self.at) else {
            return false;
        };
        for &server in servers {
            if period.end < self.at || propagation.open_lack(server, entry).is_none() {
                continue;
            }
            let wrong = self.wrong_answer(server, entry);
            let kept = self.record(wrong.server, wrong.name, &wrong.scope);
            if kept.is_some_and(|kept| self.step_tombstone_rejected(wrong.server, &kept))
                || self.never_corrected(&wrong)
            {
                return true;
            }
        }
        let &server = servers.first().expect("a dispute has a server");
        self.stayed_wrong(period, &self.wrong_answer(server, entry))
    }

    /// Reports why no pull will correct `wrong`, if that is so. That is then the only wait of `subject`,
    /// which began at `from`.
    pub(super) fn lasting_wait(
        &mut self,
        subject: &str,
        from: SimTime,
        wrong: &WrongAnswer,
    ) -> bool {
        let first = self.inquiry.causes_mut().len();
        if !self.never_corrected(wrong) {
            return false;
        }
        let mut delays = Delays::default();
        self.set_barrier(first, from..self.at, wrong, &mut delays);
        self.record_path(subject.into(), &[(from, None)], &delays, Self::divergence_wait);
        true
    }

    fn replication_history(&self) -> &'a WinsHistory {
        self.wins_history.expect("only WINS servers have answers")
    }

    /// Makes the cause with the index `first` the reason for all of `period`.
    fn set_barrier(
        &mut self,
        first: usize,
        period: Range<SimTime>,
        wrong: &WrongAnswer,
        delays: &mut Delays,
    ) {
        let server = self.plan.server_name(wrong.server);
        let description = format!("no pull corrects {} on {server}", wrong.name);
        let cause = &mut self.inquiry.causes_mut()[first];
        cause.role = Some(CauseRole::Delay(period.end.since(period.start)));
        let reason = WaitReason { code: cause.code, description, settings: cause.settings.clone() };
        delays.set(period, Some(Delay::Barrier(reason)));
    }

    /// Reports why no pull will correct `wrong`, if that is so.
    fn never_corrected(&mut self, wrong: &WrongAnswer) -> bool {
        match self.right_record(wrong) {
            Some(record) => self.ask(&BarredReplica { record, target: wrong.server }, ""),
            None => self.removal_not_replicated(wrong),
        }
    }

    /// Returns a record on a running server that would correct `wrong`, preferably that of its owner.
    fn right_record(&self, wrong: &WrongAnswer) -> Option<NameRecord> {
        let history = self.replication_history();
        let propagation = &history.convergence.propagation;
        let (_, owner, is_removal) = propagation.change_by(wrong.entry, self.at)?;
        let state = if is_removal { RecordState::Tombstone } else { RecordState::Active };
        let mut records = Vec::new();
        for (index, server) in history.servers.iter().enumerate() {
            if propagation.open_lack(index, wrong.entry).is_none()
                && let Some(record) = self.record(server.id, wrong.name, &wrong.scope)
                && record.state == state
            {
                records.push((server.address != owner.0, record));
            }
        }
        records.into_iter().min_by_key(|(is_replica, _)| *is_replica).map(|(_, record)| record)
    }

    /// Reports that the owner has removed the record of `wrong` and has no tombstone to send, if that is so.
    fn removal_not_replicated(&mut self, wrong: &WrongAnswer) -> bool {
        let &WrongAnswer { server, entry, name, ref scope } = wrong;
        let propagation = &self.replication_history().convergence.propagation;
        let Some((removed, owner, true)) = propagation.change_by(entry, self.at) else {
            return false;
        };
        let Some(source) = self.server_at(owner.0) else { return false };
        let Some(replica) = self.record(server, name, scope) else { return false };
        let is_gone = self.wins(source).is_some() && self.record(source, name, scope).is_none();
        if !is_gone || !replica.is_active() || replica.owner != owner {
            return false;
        }
        let deleted = self.operated(source, |action| match action {
            OperatorAction::DeleteRecord { name: deleted, .. } => *deleted == name,
            other => matches!(other, OperatorAction::DeleteOwner { .. }),
        });
        let timeout = self.profile(source).extinction_timeout;
        let lifetime = removed..removed + timeout;
        if deleted >= Some(removed) || self.at < lifetime.end {
            return self.lingering(server, &replica);
        }

        let (puller, owner_name) = (self.plan.server_name(server), self.plan.server_name(source));
        let summary = format!(
            "{puller} keeps its active replica of {name}: the tombstone that {owner_name} made at {} \
             expired after {timeout}, before {puller} had pulled it.",
            clock(removed)
        );
        let setting = self.wins_setting(source, WinsProfile::EXTINCTION_TIMEOUT, Some(&timeout));
        let longer = [2, 4].map(|factor: u64| (timeout * factor).to_exact_string());
        self.report(
            reason(server, Timer, "wins.deletion-not-replicated", summary).fix(setting, longer),
        );

        let pulls = self.past(server).and_then(|past| past.pulls.get(&owner.0));
        let states = pulls.map_or(Vec::new(), |pulls| pulls.within(lifetime));
        let failure = states.iter().rev().find_map(|(_, state)| match state {
            PullState::Failed(failure) => Some(*failure),
            PullState::Idle | PullState::Running => None,
        });
        if let Some(failure) = failure {
            let wait =
                Wait { from: source, to: server, since: removed, until: None, failure: None };
            let consequence = format!("{puller} could not pull the tombstone of {name}.");
            self.ask(&self.pull_question(wait, failure.at), &consequence);
        }
        true
    }

    /// Reports what holds up the record that will end the longest lag, which began at `from`.
    fn pending_wait(&mut self, from: SimTime, wrong: &WrongAnswer) -> bool {
        let mut delays = Delays::default();
        let last_stop = self.past(wrong.server).and_then(|past| past.last_stop());
        let was_down_throughout =
            self.wins(wrong.server).is_none() && last_stop.is_some_and(|at| at <= from);
        let is_explained = match self.right_record(wrong) {
            Some(record) => {
                if let Some(Hop { from, to }) = self.next_hop(&record, wrong.server)
                    && let Some(since) = self.had_since(from, &record)
                {
                    let last = Wait { from, to, since, until: None, failure: None };
                    (_, delays) = self.route_of(&record, last);
                }
                self.not_replicated(&record, wrong.server)
            }
            None if was_down_throughout => {
                delays.set(from..self.at, Some(Delay::Outage(wrong.server, Availability::Stopped)));
                self.server_down(wrong.server, "It pulls nothing.")
            }
            None => {
                let propagation = &self.replication_history().convergence.propagation;
                let change = propagation.change_by(wrong.entry, self.at);
                let owner = change.and_then(|(_, owner, _)| self.server_at(owner.0));
                let stopped = owner.filter(|&owner| self.wins(owner).is_none());
                stopped.is_some_and(|owner| self.stranded(wrong.name, owner, wrong.server))
            }
        };
        self.record_path(LONGEST_LAG.into(), &[(from, None)], &delays, Self::divergence_wait);
        is_explained || self.stayed_wrong(from..self.at, wrong)
    }

    /// Reports what held up the record of `wrong` in `period`, at whose end it ceased to be the right one.
    fn abandoned_wait(&mut self, period: Range<SimTime>, wrong: &WrongAnswer) -> bool {
        let mut delays = Delays::default();
        let first = self.inquiry.causes_mut().len();
        let subject = wrong.name.to_string();
        let route = self.unfinished_route(&period, wrong).unwrap_or_default();
        if route.first().is_some_and(|last| self.not_partners(last.from, last.to, &subject)) {
            self.set_barrier(first, period.clone(), wrong, &mut delays);
        } else {
            for &hop in &route {
                let part = hop.since..hop.until.unwrap_or(period.end);
                self.set_hop(hop, part, Goal::Delivery, &mut delays);
            }
            // The server has then pulled in vain, so the schedule was not what it waited for.
            let outlasts_interval = |(part, delay): (Range<SimTime>, &Option<Delay>)| {
                let Some(Delay::Pull(hop, PullState::Idle)) = delay else { return false };
                let every = self.pull_interval(hop.from, hop.to);
                every.is_some_and(|every| {
                    part.end.since(part.start) > every + SimDuration::from_mins(1)
                })
            };
            if delays.within(period.clone()).into_iter().any(outlasts_interval) {
                delays = Delays::default();
            }
        }
        let periods = [(period.start, Some(period.end))];
        let main = self.record_path(LONGEST_LAG.into(), &periods, &delays, Self::divergence_wait);
        if main.is_empty() {
            return self.stayed_wrong(period, wrong);
        }
        for MainWait { period, delay, role } in main {
            self.inquiry.role = Some(role);
            self.report_divergence(delay, period, &subject, "");
        }
        true
    }

    /// Returns the hops toward `wrong` of the registration that began `period`, the last first. That one was
    /// not made. Returns `None` if no registration began `period`, or if the pulls should have delivered it.
    fn unfinished_route(&self, period: &Range<SimTime>, wrong: &WrongAnswer) -> Option<Vec<Wait>> {
        let propagation = &self.replication_history().convergence.propagation;
        let (at, owner, is_removal) = propagation.change_by(wrong.entry, period.start)?;
        let owner = self.server_at(owner.0).filter(|_| at == period.start && !is_removal)?;
        // The time at which each server got the record, and the partner that sent it.
        let mut arrivals = SortedMap::from([(owner, (at, None))]);
        for Wait { from, to, until, .. } in self.deliveries_within(period.clone()) {
            if arrivals.contains_key(&from) {
                arrivals.entry(to).or_insert((until?, Some(from)));
            }
        }
        if arrivals.contains_key(&wrong.server) {
            return None;
        }
        let hop = self.first_hop(|server| arrivals.contains_key(&server), wrong.server);
        let Hop { from, mut to } = hop.unwrap_or(Hop { from: owner, to: wrong.server });
        let mut route = Vec::new();
        let (mut source, mut until) = (Some(from), None);
        while let Some(from) = source {
            let &(since, earlier) = arrivals.get(&from)?;
            route.push(Wait { from, to, since, until, failure: None });
            (source, to, until) = (earlier, from, Some(since));
        }
        Some(route)
    }

    /// Reports only that `wrong` lasted for `period`.
    fn stayed_wrong(&mut self, period: Range<SimTime>, wrong: &WrongAnswer) -> bool {
        let propagation = &self.replication_history().convergence.propagation;
        let server = self.plan.server_name(wrong.server);
        let lack = propagation.describe_lack(&server, wrong.entry, self.plan.code_page);
        let summary = format!("{lack} from {} to {}.", clock(period.start), clock(period.end));
        self.report(reason(wrong.server, Event, "wins.stayed-wrong", summary))
    }
}
