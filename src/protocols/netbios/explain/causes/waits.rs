//! Explains the longest wait of a host until it can be found.

use super::case::{Case, clock, reason};
use crate::history::nbt::findable::{computer_name, unfindable_name};
use crate::history::nbt::waits::HostWait;
use crate::history::wins::backlogs::Queue;
use crate::history::wins::details::Availability;
use crate::host::operations::{NetbiosHostExt, could_answer};
use crate::keys::nbt::plan::NbtPlanExt;
use crate::keys::servers::WinsPlanExt;
use crate::machines::nbt::{NameState, NbtClient, Registrar};
use crate::machines::wins::WinsProfile;
use std::ops::Range;
use winstorm_base::SimTime;
use winstorm_scenario::Unreachable;
use winstorm_scenario::metrics::CauseKind::Event;
use winstorm_scenario::metrics::distribution::WaitEnd;
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix};

impl Case<'_, '_> {
    /// Reports why the slowest host could not be found sooner after its start.
    pub(super) fn found_late(&mut self) -> bool {
        let Some(HostWait { host, since, until, end }) =
            self.history.found.longest(self.at, self.world)
        else {
            return false;
        };
        self.inquiry.concerns(host);
        let Some(until) = until else {
            return self.registered_out_of_reach(host, since)
                || self.not_stored(host)
                || self.lacks_names(host);
        };
        let Some(planned) = self.plan.nbt_of(host) else { return false };
        // The host may have been switched off since.
        let (servers, name) = match self.world.host(host).nbt() {
            Some(nbt) => (nbt.server_list(), computer_name(nbt)),
            None => {
                let computer = &self.plan.hosts[host.index()].computer;
                (&planned.server_addresses[..], NetbiosName::new(computer, Suffix::SERVER).ok())
            }
        };
        let Some(&address) = servers.first() else { return false };
        let Some(server) = self.server_at(address) else { return false };
        let who = self.inquiry.name(host);
        let own = self.plan.server_name(server);
        let stop = if end == WaitEnd::CutShort { "it went down at " } else { "" };
        let consequence = format!(
            "{who} started at {}, and could not be found until {stop}{}.",
            clock(since),
            clock(until)
        );

        if let Some(outage) = self.main_outage(server, since..until) {
            return self.was_out(server, outage, &consequence);
        }
        let profile = &planned.profile;
        let patience = profile.server_timeout * u64::from(profile.server_tries);
        if let Some(name) = name
            && let Some(times) = self.past(server).and_then(|past| past.burst_answers.get(&name))
            && times.iter().any(|at| (since..=until).contains(at))
        {
            if self.profile(server).queues_early_answers() && self.started(server) <= since {
                let summary = format!(
                    "{own} was overloaded. It acknowledged {name} at once (burst handling), but \
                     stored the name only after the requests ahead of it. {consequence}"
                );
                return self.report(self.slow_processor(server, Queue::NameChanges, summary));
            }
            let summary = format!(
                "{own} was overloaded and acknowledged {name} without storing it (burst handling). \
                 {consequence}"
            );
            let setting = self.wins_setting(server, WinsProfile::BURST_HANDLING, Some(&true));
            let cause = reason(server, Event, "wins.burst-not-stored", summary);
            return self.report(cause.fix(setting, [false]));
        }
        // The stop of the host has only ended the wait.
        let last = if end == WaitEnd::CutShort { SimTime(until.0 - 1).max(since) } else { until };
        let question = Unreachable { until: last, ..self.unreachable(host, address, since) };
        // A fault that makes up most of the wait is there in its middle.
        let middle = SimTime(since.0.midpoint(last.0));
        let in_middle = Unreachable { since: middle, until: middle, ..question };
        if self.ask(&in_middle, &consequence) || self.ask(&question, &consequence) {
            return true;
        }
        if self.was_cut_off_before(server, until) {
            return self.was_out(server, since..until, &consequence);
        }
        let period = since..=until;
        if let Some(cause) = self.long_queue(
            host,
            address,
            Queue::NameChanges,
            period.clone(),
            patience,
            &consequence,
        ) {
            return self.report(cause);
        }
        let started = self.started(server);
        let summary = format!("WINS started on {own} only at {}. {consequence}", clock(started));
        period.contains(&started)
            && self.report(reason(server, Event, "wins.started-late", summary))
    }

    /// Reports why no client can reach the server of `host`, if `host` itself still can.
    fn registered_out_of_reach(&mut self, host: HostId, since: SimTime) -> bool {
        let servers = self.world.host(host).nbt().map_or(&[][..], NbtClient::server_list);
        let reached =
            servers.iter().find(|&&address| could_answer(address, host, self.at, self.world));
        let Some(server) = reached.and_then(|&address| self.server_at(address)) else {
            return false;
        };
        let who = self.inquiry.name(host);
        let consequence = format!("{who} started at {}, and cannot be found.", clock(since));
        self.was_cut_off_before(server, self.at)
            && self.was_out(server, since..self.at, &consequence)
    }

    /// Returns the part of `period` in which `server` was paused or had been stopped, if that is most of it.
    fn main_outage(&self, server: HostId, period: Range<SimTime>) -> Option<Range<SimTime>> {
        let availability = &self.past(server)?.availability;
        let half = period.end.since(period.start) / 2;
        let mut parts = availability.within(period).into_iter();
        let (part, state) = parts.find(|(part, _)| part.end.since(part.start) > half)?;
        let has_run = availability.before(part.end).0.start > SimTime::ZERO;
        (has_run && matches!(state, Availability::Stopped | Availability::Paused)).then_some(part)
    }

    /// Returns `true` if `server` ran just before `end`, but no client could reach it.
    fn was_cut_off_before(&self, server: HostId, end: SimTime) -> bool {
        self.past(server)
            .is_some_and(|past| *past.availability.before(end).1 == Availability::CutOff)
    }

    /// Reports why no server has a name that `host` believes to be registered, if that is so.
    pub(super) fn not_stored(&mut self, host: HostId) -> bool {
        let Some(name) = unfindable_name(host, self.plan, self.world) else { return false };
        for holder in self.names_of(host) {
            if holder.name == name
                && let NameState::Registered { by: Registrar::Wins(address) } = holder.state
                && let Some(server) = self.server_at(address)
            {
                return self.undelivered(holder, server);
            }
        }
        false
    }
}
