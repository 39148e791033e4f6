//! Explains the longest waits of clients: for another server, and until they can be found.

use super::case::{Case, clock, reason};
use crate::history::nbt::failovers::ClientFailover;
use crate::history::nbt::findable::{computer_name, unfindable_name};
use crate::history::nbt::waits::HostWait;
use crate::history::wins::backlogs::Queue;
use crate::host::operations::NetbiosHostExt;
use crate::keys::wins::plan::WinsPlanExt;
use crate::machines::nbt::{NameState, NbtProfile, Registrar, RetryPolicy};
use crate::machines::wins::WinsProfile;
use winstorm_base::SimDuration;
use winstorm_scenario::Unreachable;
use winstorm_scenario::metrics::CauseKind::{Event, Timer};
use winstorm_sim::HostId;

impl Case<'_, '_> {
    /// Reports why the longest failover of a WINS client in the failover time `metric` took so long.
    pub(super) fn slow_failover(&mut self, metric: &str) -> bool {
        let mut all = self.history.failovers.so_far(self.at, self.world);
        all.retain(|failover| {
            self.inquiry.is_failover_too_long(metric, failover.from, failover.until)
        });
        let Some(failover) = all.into_iter().max_by_key(ClientFailover::length) else {
            return false;
        };
        self.inquiry.concerns(failover.client);
        if failover.is_open { self.no_failover(failover) } else { self.late_failover(failover) }
    }

    /// Reports why the slowest host could not be found sooner after its start.
    pub(super) fn found_late(&mut self) -> bool {
        let Some(HostWait { host, since, until }) = self.history.found.longest(self.at, self.world)
        else {
            return false;
        };
        self.inquiry.concerns(host);
        let Some(until) = until else { return self.not_stored(host) || self.lacks_names(host) };
        let Some(nbt) = self.world.host(host).nbt() else { return false };
        let Some(&address) = nbt.server_list().first() else { return false };
        let Some(server) = self.server_at(address) else { return false };
        let who = self.inquiry.name(host);
        let own = self.plan.server_name(server);
        let consequence = format!(
            "{who} started at {}, and could not be found until {}.",
            clock(since),
            clock(until)
        );

        let profile = &nbt.config().profile;
        let patience = profile.server_timeout * u64::from(profile.server_tries);
        if let Some(name) = computer_name(nbt)
            && let Some(times) = self.past(server).and_then(|past| past.burst_answers.get(&name))
            && times.iter().any(|at| (since..=until).contains(at))
        {
            let summary = format!(
                "{own} was overloaded and acknowledged {name} without storing it (burst handling). \
                 {consequence}"
            );
            let setting = self.wins_setting(server, WinsProfile::BURST_HANDLING, Some(&true));
            let cause = reason(server, Event, "wins.burst-not-stored", summary);
            return self.report(cause.fix(setting, [false]));
        }
        if self.ask(&Unreachable { until, ..self.unreachable(host, address, since) }, &consequence)
        {
            return true;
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

    /// Reports why no other server has answered the client of `failover`.
    fn no_failover(&mut self, failover: ClientFailover) -> bool {
        let ClientFailover { client, from, .. } = failover;
        let Some(nbt) = self.world.host(client).nbt() else { return false };
        let who = self.inquiry.name(client);
        let consequence = format!("No WINS server has answered {who} since {}.", clock(from));
        let mut is_explained = false;
        for &address in nbt.server_list() {
            is_explained |= self.server_silent(client, address, from, &consequence);
        }
        is_explained
    }

    /// Reports why the client of `failover` had to wait so long for another server.
    fn late_failover(&mut self, failover: ClientFailover) -> bool {
        let ClientFailover { client, server, request, from, until, .. } = failover;
        let Some(nbt) = self.world.host(client).nbt() else { return false };
        let profile = &nbt.config().profile;
        let timeout = profile.server_timeout;
        let patience = request.total_wait(profile);
        let what = match request {
            RetryPolicy::Refresh => "a name refresh, for which no user waits,",
            RetryPolicy::Change | RetryPolicy::Fallback => "a registration or release",
            _ => "a lookup",
        };
        let waited = format!(
            "{} got no answer to {what} from {} at {}, and waited {} for another server.",
            self.inquiry.name(client),
            self.server_label(server),
            clock(from),
            failover.length()
        );
        // The answer of the next server takes less than one further timeout.
        if failover.length() > patience + timeout {
            for &other in nbt.server_list().iter().filter(|&&other| other != server) {
                if self
                    .ask(&Unreachable { until, ..self.unreachable(client, other, from) }, &waited)
                {
                    return true;
                }
            }
            return false;
        }
        let tries = match request.tries(profile) {
            1 => "once".into(),
            tries => format!("{tries} times"),
        };
        let summary = format!(
            "{waited} It sends such a request {tries}, and gives up after {patience} in all."
        );
        let cause = reason(client, Timer, "nbt.server-timeout", summary);
        // Samba's programs have timeouts of their own, which no key changes.
        if request == RetryPolicy::ProgramQuery && profile.daemon.is_some() {
            return self.report(cause);
        }
        let setting = self.nbt_setting(client, NbtProfile::SERVER_TIMEOUT, Some(&timeout));
        let shorter = [3, 10].map(|divisor| {
            SimDuration::from_millis((timeout.nanos() / 1_000_000 / divisor).max(1))
                .to_exact_string()
        });
        self.report(cause.fix(setting, shorter))
    }
}
