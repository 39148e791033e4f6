//! Explains the failover time of a WINS client by the waits that the client has reported.

use super::case::{Case, Reason, clock, reason};
use super::critical_path::MainWait;
use crate::history::nbt::failovers::ClientFailover;
use crate::history::phases::Phases;
use crate::history::wins::backlogs::Queue;
use crate::host::operations::NetbiosHostExt;
use crate::keys::nbt::plan::NbtPlanExt;
use crate::machines::nbt::{ClientWait, NbtProfile, RetryPolicy, RetryTimer};
use std::net::Ipv4Addr;
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::Unreachable;
use winstorm_scenario::metrics::CauseKind::{Event, Timer};
use winstorm_scenario::metrics::{CauseRole, WaitReason};
use winstorm_sim::HostId;

/// The obstacle that holds up a failover.
#[derive(Copy, Clone, PartialEq)]
enum Delay {
    /// A wait of the client that expired, or was cut short by the end of the failover.
    Client(ClientWait),
    /// The client has no request for a server.
    Idle,
    /// None of the other servers could answer.
    NoAlternative,
    /// The request that the successor answers, and its response, are on their way.
    Answer(Ipv4Addr),
}

/// A failover with the settings of its client.
#[derive(Copy, Clone)]
struct Subject<'a> {
    failover: ClientFailover,
    profile: &'a NbtProfile,
}

impl Case<'_, '_> {
    /// Reports the waits and causes of the worst value of the failover time `metric`, if that is the
    /// failover of a WINS client.
    pub(super) fn slow_failover(&mut self, metric: &str) -> bool {
        let mut all = self.history.failovers.so_far(self.at, self.world).into_iter();
        let Some(failover) =
            all.find(|one| self.inquiry.is_worst_failover(metric, one.from, one.until))
        else {
            return false;
        };
        let ClientFailover { client, server, request, from, timed_out, .. } = failover;
        let running = self.world.host(client).nbt().map(|nbt| &nbt.config().profile);
        let planned = self.plan.nbt_of(client).map(|nbt| &nbt.profile);
        let Some(profile) = running.or(planned) else { return false };
        let subject = Subject { failover, profile };
        self.inquiry.concerns(client);

        let counted = failover.period();
        let who = self.inquiry.name(client);
        let title = format!("the failover time of {who} from {}", self.server_label(server));
        let delays = self.failover_delays(failover);
        let main = self.record_path(title, &[counted], &delays, |case, &delay, period| {
            case.failover_wait(subject, delay, period)
        });
        let mut is_queue_reported = false;
        for MainWait { period, delay, role } in main {
            self.inquiry.role = Some(role);
            if let Delay::Client(ClientWait::Response { server: asked, request }) = delay {
                let is_queued = self.queued(subject, asked, request, &period).is_some();
                is_queue_reported |= is_queued && asked == server;
            }
            self.report_delay(subject, delay, period);
        }

        self.inquiry.role = Some(CauseRole::Trigger);
        if !self.why_silent(client, server, from..timed_out, "")
            && !is_queue_reported
            && let Some(cause) = self.queued(subject, server, request, &(from..timed_out))
        {
            self.report(cause);
        }
        true
    }

    /// Returns what held up `failover` at each time. Of simultaneous waits, the one set later counts.
    fn failover_delays(&self, failover: ClientFailover) -> Phases<Option<Delay>> {
        let ClientFailover { client, server, request, from, until, successor, .. } = failover;
        let mut waits = self.clients.waits.get(&client).cloned().unwrap_or_default();
        waits.retain(|(period, _)| (from..until).contains(&period.start));
        winstorm_base::sort_by_key(&mut waits, |(_, wait)| match wait {
            ClientWait::Suspension => 0,
            ClientWait::Retry(_) => 1,
            ClientWait::Objection => 2,
            ClientWait::Response { .. } => 3,
        });

        let mut delays = Phases::default();
        delays.set(from..until, Some(Delay::Idle));
        let mut answer = None;
        for (period, wait) in waits {
            let outlasts_failover = successor.is_some() && period.end >= until;
            match wait {
                // Another request has ended the failover, which therefore did not depend on this timer.
                ClientWait::Retry(_) if outlasts_failover => {}
                ClientWait::Response { server, .. }
                    if outlasts_failover && Some(server) == successor =>
                {
                    answer.get_or_insert((period, server));
                }
                _ => delays.set(period, Some(Delay::Client(wait))),
            }
        }
        if let Some((period, server)) = answer {
            delays.set(period, Some(Delay::Answer(server)));
        }
        if let Some((start, end)) = failover.without_alternative {
            delays.set(start..end.unwrap_or(until), Some(Delay::NoAlternative));
        }
        let first = ClientWait::Response { server, request };
        delays.set(from..failover.timed_out, Some(Delay::Client(first)));
        delays
    }

    fn failover_wait(&self, subject: Subject, delay: Delay, period: Range<SimTime>) -> WaitReason {
        let who = self.inquiry.name(subject.failover.client);
        let description = match delay {
            Delay::Client(ClientWait::Response { server, request }) => {
                let what = request_noun(request);
                let label = self.server_label(server);
                if let Some(cause) = self.queued(subject, server, request, &period) {
                    let text = format!("{what} waits in the queue of {label} until {who} gives up");
                    let timeouts = self.delay_reason(subject, delay, period).into_settings();
                    return cause.blame_all(timeouts).into_wait(text);
                }
                format!("{who} gets no answer to {what} from {label}")
            }
            Delay::Client(ClientWait::Objection) => format!("{who} claims its names by broadcast"),
            Delay::Client(ClientWait::Suspension) => {
                format!("{who} asks no server, because none has answered")
            }
            Delay::Client(ClientWait::Retry(_)) => {
                format!("{who} pauses before it tries to register or refresh its names again")
            }
            Delay::Idle => format!("{who} has no request for a WINS server"),
            Delay::NoAlternative => format!("no other WINS server can answer {who}"),
            Delay::Answer(server) => {
                format!("{who} waits for the answer of {}", self.server_label(server))
            }
        };
        self.delay_reason(subject, delay, period).into_wait(description)
    }

    /// Reports the cause of a `delay`, which is that of the servers' silence if the client had to wait
    /// for a server other than its own.
    fn report_delay(&mut self, subject: Subject, delay: Delay, period: Range<SimTime>) -> bool {
        let ClientFailover { client, server: own, successor, .. } = subject.failover;
        let cause = self.delay_reason(subject, delay, period.clone());
        let consequence = cause.summary().to_string();
        match delay {
            Delay::Client(ClientWait::Response { server, request }) => {
                if server != own && self.why_silent(client, server, period.clone(), &consequence) {
                    return true;
                }
                let queued = self.queued(subject, server, request, &period);
                self.report(queued.unwrap_or(cause))
            }
            Delay::NoAlternative => {
                // The client may have been switched off since.
                let running = self.world.host(client).nbt().map(|nbt| nbt.server_list());
                let planned = self.plan.nbt_of(client).map(|nbt| &nbt.server_addresses[..]);
                let listed = running.or(planned).unwrap_or_default();
                let mut is_explained = false;
                for &server in if successor.is_some() { successor.as_slice() } else { listed } {
                    is_explained |= server != own
                        && self.why_silent(client, server, period.clone(), &consequence);
                }
                is_explained || self.report(cause)
            }
            Delay::Answer(server) => {
                self.why_silent(client, server, period, &consequence) || self.report(cause)
            }
            Delay::Client(_) | Delay::Idle => self.report(cause),
        }
    }

    /// Returns the cause of `delay` as far as it lies with the client.
    fn delay_reason(&self, subject: Subject, delay: Delay, period: Range<SimTime>) -> Reason {
        let Subject { failover: ClientFailover { client, .. }, profile } = subject;
        let who = self.inquiry.name(client);
        let start = clock(period.start);
        let length = period.end.since(period.start);
        let timer = |code, summary| reason(client, Timer, code, summary);
        let shortened = |cause: Reason, key, value: SimDuration| {
            let millis = value.nanos() / 1_000_000;
            let shorter =
                [3, 10].map(|divisor| SimDuration::from_millis((millis / divisor).max(1)));
            let setting = self.nbt_setting(client, key, Some(&value));
            cause.fix(setting, shorter.map(SimDuration::to_exact_string))
        };
        match delay {
            Delay::Client(ClientWait::Response { server, request }) => {
                let mut what = request_noun(request).to_string();
                if request == RetryPolicy::Refresh {
                    what += ", for which no user waits,";
                }
                let tries = match request.tries(profile) {
                    1 => "once".into(),
                    tries => format!("{tries} times"),
                };
                let summary = format!(
                    "{who} got no answer to {what} from {} at {start}, and waited {length}. It sends \
                     such a request {tries}, and gives up after {} in all.",
                    self.server_label(server),
                    request.total_wait(profile)
                );
                let mut cause = timer("nbt.server-timeout", summary);
                // No key changes the tries of Samba, nor the timeouts of its programs.
                if profile.daemon.is_none() || request != RetryPolicy::ProgramQuery {
                    cause = shortened(cause, NbtProfile::SERVER_TIMEOUT, profile.server_timeout);
                }
                if profile.daemon.is_none() {
                    let tries = Some(&profile.server_tries as _);
                    cause = cause.blame(self.nbt_setting(client, NbtProfile::SERVER_TRIES, tries));
                }
                cause
            }
            Delay::Client(ClientWait::Objection) => {
                let summary = format!("{who} claimed its names by broadcast for {length}.");
                let cause = timer("nbt.still-registering", summary);
                shortened(cause, NbtProfile::BROADCAST_TIMEOUT, profile.broadcast_timeout)
            }
            Delay::Client(ClientWait::Suspension) => {
                let summary = format!(
                    "{who} asked no WINS server for {length} from {start}, because none had answered."
                );
                let cause = timer("nbt.servers-suspended", summary);
                shortened(cause, NbtProfile::WINS_DOWN, profile.wins_down)
            }
            Delay::Client(ClientWait::Retry(retry)) => {
                let summary = format!(
                    "After a registration or refresh that no server has answered, {who} pauses for {} \
                     before it tries again.",
                    retry.length(profile)
                );
                let cause = |rule: &str| timer("nbt.retry-not-due", format!("{summary}{rule}"));
                match retry {
                    RetryTimer::Initial => {
                        let cause = cause(" That is an eighth of `initial_refresh`.");
                        shortened(cause, NbtProfile::INITIAL_REFRESH, profile.initial_refresh)
                    }
                    RetryTimer::Sweep => shortened(cause(""), NbtProfile::SWEEP, profile.sweep),
                    RetryTimer::Cycle(_) => cause(
                        " Its version of Windows sends each refresh to one server only, and changes \
                         to the next only after several attempts.",
                    ),
                }
            }
            Delay::Idle => {
                let summary = format!(
                    "{who} had no request for a WINS server for {length} from {start}, so no other \
                     server could take over."
                );
                timer("nbt.server-not-asked", summary)
            }
            Delay::NoAlternative => {
                let summary =
                    format!("{who} had no other WINS server to turn to for {length} from {start}.");
                reason(client, Event, "nbt.no-response", summary)
            }
            Delay::Answer(server) => {
                let label = self.server_label(server);
                timer(
                    "nbt.slow-answer",
                    format!("{who} waited {length} for the answer of {label}."),
                )
            }
        }
    }

    /// Returns the cause if the queue of `server` held a `request` for longer than the client waits.
    fn queued(
        &self,
        Subject { failover, profile }: Subject,
        server: Ipv4Addr,
        request: RetryPolicy,
        period: &Range<SimTime>,
    ) -> Option<Reason> {
        let queue = match request {
            RetryPolicy::Change | RetryPolicy::Refresh | RetryPolicy::Fallback => {
                Queue::NameChanges
            }
            _ => Queue::Queries,
        };
        let patience = request.total_wait(profile);
        self.long_queue(failover.client, server, queue, period.start..=period.end, patience, "")
    }

    /// Reports the outage or the network fault that kept the server at `address` from answering `client`
    /// in `period`, if there is one. `consequence` is empty or a sentence.
    fn why_silent(
        &mut self,
        client: HostId,
        address: Ipv4Addr,
        period: Range<SimTime>,
        consequence: &str,
    ) -> bool {
        if period.end == self.at {
            return self.server_silent(client, address, period.start, consequence);
        }
        // A fault that ends with the period is no longer active at its end.
        let until = SimTime(period.end.0 - 1);
        let question = Unreachable { until, ..self.unreachable(client, address, period.start) };
        self.ask(&question, consequence)
            || self
                .server_at(address)
                .is_some_and(|server| self.was_out(server, period, consequence))
    }
}

fn request_noun(request: RetryPolicy) -> &'static str {
    match request {
        RetryPolicy::Refresh => "a name refresh",
        RetryPolicy::Change => "a registration or release",
        RetryPolicy::Fallback => "a registration or refresh",
        _ => "a lookup",
    }
}
