//! Explains why the outage of a program was longer than an expectation allows.
//!
//! The cluster explains the service's own outage. What remains is the time for which the program had an
//! old address, did not notice that its connection was dead, or tried the wrong address.

use crate::history::metrics::{
    FAILED_CONNECTS, OUTAGE, OUTAGE_SHARE, TOTAL_OUTAGE, client_kind, parts_of, service_outages,
};
use crate::history::recorder::{ConnectionsHistory, Wait, describe_failure};
use crate::keys::keywords::{CONNECTIONS, ConnectionsKeys};
use crate::keys::plan::{ConnectionsPlan, Server, workloads};
use crate::machines::behavior::AddressOrder;
use crate::machines::client::{Failure, PORT};
use std::any::Any;
use std::net::Ipv4Addr;
use std::ops::Range;
use winstorm_base::{ActorId, SimDuration, SimTime, sort_by_key};
use winstorm_language::document::quoted_key;
use winstorm_language::tables::ScenarioKeys;
use winstorm_netbios::history::nbt::questions::{CachedVirtualAddress, UnresolvedName};
use winstorm_scenario::metrics::definition::MetricDefinition;
use winstorm_scenario::metrics::lookups::NOTICEABLE;
use winstorm_scenario::metrics::{
    Cause, CauseKind, CauseRole, CriticalPath, OutagePhase, Wait as PathWait,
};
use winstorm_scenario::{
    FailedMetric, HostStopped, Inquiry, Port, ServiceSelector, Suspect, UnavailableService,
    Unreachable, amounts,
};

/// The sentence that goes with any advice to set `MultiSubnetFailover`. Both exceptions were measured with
/// System.Data.SqlClient 4.9.1 on Linux, and neither is simulated.
pub(super) const MULTI_SUBNET_EXCEPTIONS: &str = "With MultiSubnetFailover, SqlClient fails if a login \
    takes 4 s or more, or if it connects to NAME\\INSTANCE and the offline address comes first.";

/// The code of a wait for name resolution, unless a cache is known to be behind it.
const OLD_ADDRESS: &str = "connections.old-address";
/// The code of a wait in which the lookups fail.
const NO_ADDRESS: &str = "connections.no-address";
/// The request timeout that is suggested for a driver that is slow to notice a dead connection.
const SUGGESTED_TIMEOUT: SimDuration = SimDuration::from_secs(10);

/// The share of an outage, in percent, from which a phase of the client's own is a cause.
const SIGNIFICANT_PERCENT: u64 = 20;
/// The share, in percent, below which not even a wrong address is a cause. It remains among the waits.
const NEGLIGIBLE_PERCENT: u64 = 5;

/// Explains the longest outage of a workload or the sum of its outages, if `question` is about such a metric.
pub(crate) fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let Some(history) = inquiry.view.history::<ConnectionsHistory>() else { return };
    let Some(FailedMetric(metric)) = question.downcast_ref() else { return };
    for (workload, plan) in history.workloads.iter().zip(workloads(inquiry.view.plan)) {
        let is = |own: &MetricDefinition| own.named(&[&plan.metric_part()]) == *metric;
        let is_total = is(&TOTAL_OUTAGE) || is(&OUTAGE_SHARE);
        if !is_total && !is(&OUTAGE) && !is(&FAILED_CONNECTS) {
            continue;
        }
        let services = inquiry.clustered_services();
        let waits = workload.outages_so_far(plan, inquiry.at, &inquiry.view);
        let kind = client_kind(workload, &waits, plan, &services, inquiry.view.plan);
        let outages = if is_total {
            kind.of_worst_host()
        } else {
            Vec::from_iter(kind.longest_outage(SimTime::ZERO))
        };
        let Some(last) = outages.last() else { continue };
        inquiry.concerns(last.host);

        let noun = if is_total { "total outage" } else { "outage" };
        let subject = format!("the {noun} of \"{}\" on {}", plan.name, inquiry.name(last.host));
        let mut path = CriticalPath::new(subject, last.is_open);
        for outage in outages {
            let end = outage.from + outage.length();
            let is_same = |wait: &&Wait| wait.host == outage.host && wait.period.end == end;
            let wait = waits.iter().find(is_same).expect("each outage comes from a wait");
            let (_, parts) = parts_of(wait, service_outages(plan, wait.host, &services));
            let known = Case { plan, wait }.explain(&parts, inquiry);
            path.add_period(outage.from..end, known);
        }
        inquiry.set_critical_path(path);
    }
}

/// One outage that is being explained.
struct Case<'a> {
    plan: &'a ConnectionsPlan,
    wait: &'a Wait,
}

/// The time that a client adds to the outage of its service, by reason.
#[derive(Default)]
struct OwnWaits {
    noticing: SimDuration,
    /// The time with an address that the server has left.
    resolving: SimDuration,
    /// The time without any address.
    unresolved: SimDuration,
    paused: SimDuration,
    connecting: SimDuration,
}

impl Case<'_> {
    /// Reports the causes of the outage, which consists of `parts`. Returns the waits with a reason, in
    /// order.
    fn explain(
        &self,
        parts: &[(Range<SimTime>, OutagePhase)],
        inquiry: &mut Inquiry<'_>,
    ) -> Vec<PathWait> {
        let period = self.wait.period.clone();
        let first = inquiry.causes_mut().len();
        let mut waits = self.service_waits(inquiry);
        let is_service_out = inquiry.causes_mut().len() > first;
        let served_from = waits.last().map_or(SimTime::ZERO, |wait| wait.period().end);

        inquiry.role = Some(CauseRole::Trigger);
        let mut is_blocked = false;
        // If the server runs nowhere, no client could have done better.
        if let Some(to) = self.wait.new_address {
            let (since, until) = (period.start, period.end);
            let path =
                Unreachable { from: self.wait.host, to, port: Port::Tcp(PORT), since, until };
            let is_misled = inquiry
                .view
                .world
                .net
                .outdated_arp_entry(ActorId(path.from.0), to, since)
                .is_some();
            // The failure that stopped the service would otherwise be reported a second time.
            is_blocked = (!is_service_out || is_misled) && inquiry.ask(&path).is_some();
            // The address of an outage that has ended may have gone offline since.
            let is_outdated =
                |cause: &mut Cause| !self.wait.is_open && cause.code == "network.no-such-host";
            is_blocked = is_blocked && inquiry.causes_mut().pop_if(is_outdated).is_none();
        }

        let mut own = OwnWaits::default();
        let pause = inquiry.view.hosts.outage_within(self.wait.host, (period.start, period.end));
        let pause = pause.filter(|outage| outage.stop.is_none());
        // The outages of a plain host are no phase, so they lie within those of the client.
        let is_plain = matches!(self.plan.server, Server::Host(_));
        for (part, phase) in parts {
            let start =
                if is_plain { part.start.max(served_from).min(part.end) } else { part.start };
            if !matches!(phase, OutagePhase::NameResolution | OutagePhase::Reconnection) {
                continue;
            }
            let mut paused = start..start;
            if let Some(pause) = pause {
                let within = |at: SimTime| at.clamp(start, part.end);
                paused = within(pause.from)..within(pause.until.unwrap_or(part.end));
                own.paused += paused.end.since(paused.start);
                let description = format!("{} is paused", inquiry.name(self.wait.host));
                waits.push(inquiry.wait(paused.clone(), "host.paused", description, []));
            }
            for running in [start..paused.start, paused.end..part.end] {
                waits.extend(self.own_waits(running, *phase, &mut own, inquiry));
            }
        }
        sort_by_key(&mut waits, |wait| wait.from);
        if is_blocked {
            // The client's attempts fail because of the network, for as long as they take.
            if let Some(cause) = inquiry.causes_mut().last_mut() {
                cause.role = Some(CauseRole::Delay(own.noticing + own.connecting));
            }
        }
        if let Some(pause) = pause.filter(|_| !own.paused.is_zero()) {
            inquiry.role = Some(CauseRole::Delay(own.paused));
            inquiry.ask(&HostStopped(self.wait.host, pause));
        }
        if self.wait.new_address.is_some() {
            self.own_causes(&own, &mut waits, inquiry);
        }
        waits
    }

    /// Has the server's outages explained, and returns their waits.
    fn service_waits(&self, inquiry: &mut Inquiry<'_>) -> Vec<PathWait> {
        let period = self.wait.period.clone();
        match self.plan.server {
            Server::Clustered(server) => {
                let service = ServiceSelector::Behind(server);
                inquiry.ask(&UnavailableService { service, period, client: Some(self.wait.host) });
                inquiry.take_critical_path().map_or(Vec::new(), |path| path.waits().to_vec())
            }
            Server::Host(host) => {
                let outage = inquiry.view.hosts.outage_within(host, (period.start, period.end));
                let Some(outage) = outage else { return Vec::new() };
                let down = outage.from..outage.until.unwrap_or(inquiry.at);
                inquiry.role = Some(CauseRole::Delay(down.end.since(down.start)));
                inquiry.ask(&HostStopped(host, outage));
                let description = format!("{} is not running", inquiry.name(host));
                vec![inquiry.wait(down, "connections.server-down", description, [])]
            }
        }
    }

    /// Returns the client's own waits during `period`, a part of `phase`, and adds them to `totals`.
    fn own_waits(
        &self,
        period: Range<SimTime>,
        phase: OutagePhase,
        totals: &mut OwnWaits,
        inquiry: &Inquiry<'_>,
    ) -> Vec<PathWait> {
        let host = inquiry.name(self.wait.host);
        let length = |period: &Range<SimTime>| period.end.since(period.start);
        if phase == OutagePhase::NameResolution {
            let name = self.plan.server_name.text();
            let mut waits = Vec::new();
            for useless in self.wait.without_address() {
                let (total, code, found) = match self.address_since(useless.start) {
                    Some(_) => (&mut totals.resolving, OLD_ADDRESS, "no working address"),
                    None => (&mut totals.unresolved, NO_ADDRESS, "no address"),
                };
                let part = useless.start.max(period.start)..useless.end.min(period.end);
                if !part.is_empty() {
                    *total += length(&part);
                    waits.push(inquiry.wait(
                        part,
                        code,
                        format!("{host} finds {found} for {name}"),
                        [],
                    ));
                }
            }
            return waits;
        }
        let noticed =
            self.noticed_at().map_or(period.start, |at| at.clamp(period.start, period.end));
        let (noticing, connecting) = (period.start..noticed, noticed..period.end);
        totals.noticing += length(&noticing);
        totals.connecting += length(&connecting);

        let behavior = &self.plan.behavior;
        let setting = |key, value: Option<SimDuration>| {
            value.map(|value| Suspect::new(self.key(key), value.to_exact_string(), ""))
        };
        let request = setting(ConnectionsKeys::REQUEST_TIMEOUT, behavior.request_timeout);
        let connect = setting(ConnectionsKeys::CONNECT_TIMEOUT, behavior.connect_timeout);
        let pause = setting(ConnectionsKeys::RETRY_AFTER, Some(self.plan.usage.retry_after));
        let waits_for_answer = format!("{host} waits for an answer on its old connection");
        let connects = format!("{host} tries to connect, or pauses between attempts");
        vec![
            inquiry.wait(noticing, "connections.slow-noticing", waits_for_answer, request),
            inquiry.wait(
                connecting,
                "connections.reconnecting",
                connects,
                connect.into_iter().chain(pause),
            ),
        ]
    }

    /// Reports the causes of those of the client's `own` waits that matter, and completes the reasons of
    /// `waits`.
    fn own_causes(&self, own: &OwnWaits, waits: &mut [PathWait], inquiry: &mut Inquiry<'_>) {
        let period = &self.wait.period;
        let least = period.end.since(period.start) / 100 * SIGNIFICANT_PERCENT;
        let negligible = period.end.since(period.start) / 100 * NEGLIGIBLE_PERCENT;
        if own.noticing > least {
            inquiry.role = Some(CauseRole::Delay(own.noticing));
            self.slow_noticing(inquiry);
        }
        if own.unresolved >= NOTICEABLE.max(negligible) {
            inquiry.role = Some(CauseRole::Delay(own.unresolved));
            self.no_address(own.unresolved, inquiry);
        }
        inquiry.role = Some(CauseRole::Delay(own.resolving));
        let known = inquiry.causes_mut().len();
        self.old_address(own.resolving, inquiry);
        if let Some(cause) = inquiry.causes_mut().get(known).filter(|own| own.code != OLD_ADDRESS) {
            let reasons = waits.iter_mut().filter_map(|wait| wait.reason.as_mut());
            for reason in reasons.filter(|reason| reason.code == OLD_ADDRESS) {
                reason.code = cause.code;
                reason.description += ", because a cache keeps the old one";
                reason.settings.clone_from(&cause.settings);
            }
        }
        if own.resolving < negligible {
            inquiry.causes_mut().truncate(known);
        }

        inquiry.role = Some(CauseRole::Delay(own.connecting));
        let known = inquiry.causes_mut().len();
        if own.connecting >= NOTICEABLE.max(negligible) {
            self.wrong_choice(inquiry);
        }
        if own.connecting > least && inquiry.causes_mut().len() == known {
            let summary = format!(
                "{} takes {} to connect while its server is running, because of its timeouts and pauses.",
                self.subject(inquiry),
                rounded(own.connecting)
            );
            inquiry.stopped(self.wait.host, CauseKind::Timer, "connections.reconnecting", summary);
        }
    }

    /// Returns the time until which the program relied on its old connection, if it had one.
    fn noticed_at(&self) -> Option<SimTime> {
        let wait = self.wait;
        // A program that has not looked the name up has not tried to connect.
        wait.lost.map(|(at, _)| at).or(wait.answers.is_empty().then_some(wait.period.end))
    }

    /// Reports a connection that was dead for long before the driver gave it up.
    fn slow_noticing(&self, inquiry: &mut Inquiry<'_>) {
        let wait = self.wait;
        let Some(noticed) = self.noticed_at() else { return };
        let took = rounded(noticed.since(wait.period.start));
        let limit = match self.plan.behavior.request_timeout {
            Some(timeout) => format!("Its request timeout is {}", amounts::time(timeout)),
            None => "It has no request timeout".into(),
        };
        let effect = match (wait.lost, wait.is_open) {
            (Some(_), _) => format!("needs {took} to notice that its connection is dead"),
            (None, true) => format!("needs more than {took} to notice that its connection is dead"),
            (None, false) => format!("waits {took} for an answer on its connection"),
        };
        let summary = format!(
            "{} {effect}. {limit}, and TCP doubles its pauses between retransmissions.",
            self.subject(inquiry)
        );
        let key = self.key(ConnectionsKeys::REQUEST_TIMEOUT);
        let timeout = SUGGESTED_TIMEOUT + self.plan.usage.request_takes;
        inquiry
            .stopped(wait.host, CauseKind::Timer, "connections.slow-noticing", summary)
            .suggest([format!("{key}={}", timeout.to_exact_string())]);
    }

    /// Returns the first address of the answer that the driver got at the time `since`, if it had one.
    fn address_since(&self, since: SimTime) -> Option<Ipv4Addr> {
        self.wait.answers.iter().rfind(|answer| answer.since == since)?.addresses.first().copied()
    }

    /// Reports that the driver's lookups failed for the time `cost` while the server was running.
    fn no_address(&self, cost: SimDuration, inquiry: &mut Inquiry<'_>) {
        let name = self.plan.server_name;
        let summary = format!(
            "{} finds no address for {} for {}.",
            self.subject(inquiry),
            name.text(),
            rounded(cost)
        );
        inquiry.stopped(self.wait.host, CauseKind::Event, OLD_ADDRESS, summary);
        // The answer is based on the present state.
        if self.wait.is_open
            && self.wait.answers.last().is_some_and(|last| last.addresses.is_empty())
        {
            inquiry.ask(&UnresolvedName { client: self.wait.host, name });
        }
    }

    /// Reports that the driver was given an address that the server had left. `cost` is the time that this
    /// took while the server was running.
    fn old_address(&self, cost: SimDuration, inquiry: &mut Inquiry<'_>) {
        let mut useless = self.wait.without_address().into_iter().rev();
        let latest = useless.find_map(|period| Some((self.address_since(period.start)?, period)));
        let Some((address, last)) = latest.filter(|_| cost >= NOTICEABLE) else { return };
        let name = self.plan.server_name;
        let subject = self.subject(inquiry);
        let mut summary =
            format!("{subject} finds only {address} for {} until {}.", name.text(), last.end);

        let cache_life = self.plan.behavior.cache_life;
        if !cache_life.is_zero() && last.end.since(last.start) <= cache_life * 2 {
            summary += &format!(" It keeps an answer for {}.", amounts::time(cache_life));
            let key = self.key(ConnectionsKeys::CACHE_LIFE);
            inquiry
                .stopped(self.wait.host, CauseKind::Timer, "connections.own-cache", summary)
                .suggest([format!("{key}=0s")]);
        } else if let Some(cause) = inquiry.ask(&CachedVirtualAddress { name, address }) {
            cause.summary = format!("{summary} {}", cause.summary);
        } else {
            inquiry.stopped(self.wait.host, CauseKind::Timer, OLD_ADDRESS, summary);
        }
    }

    /// Reports that the driver had the right address among others, and did not try all at once.
    fn wrong_choice(&self, inquiry: &mut Inquiry<'_>) {
        let Some(answer) = self.wait.answers.last() else { return };
        let has_choice = answer.addresses.len() > 1
            && self.wait.new_address.is_some_and(|address| answer.addresses.contains(&address));
        let tries = match self.plan.behavior.order {
            AddressOrder::Parallel => return,
            _ if !has_choice => return,
            AddressOrder::First => "tries only the first",
            AddressOrder::Last => "tries only the last",
            AddressOrder::ParallelShrinking => "leaves out one more in each round",
            AddressOrder::InTurn => "tries them in turn",
            AddressOrder::FirstThenParallel => "tries the first alone",
        };
        let outcome = match self.wait.last_failure {
            Some(why) if why != Failure::NotResolved => {
                format!("Connect calls fail, because {}", describe_failure(why))
            }
            _ => "An offline address delays it".into(),
        };
        let summary = format!(
            "{} has {} addresses. {} {tries}. {outcome}.",
            self.plan.server_name.text(),
            answer.addresses.len(),
            self.subject(inquiry),
        );
        let cause = inquiry.stopped(
            self.wait.host,
            CauseKind::Setting,
            "connections.address-order",
            summary,
        );
        if self.plan.preset.multi_subnet_failover.is_some() {
            cause.summary += &format!(" {MULTI_SUBNET_EXCEPTIONS}");
            cause.suggest([format!("{}=true", self.key(ConnectionsKeys::MULTI_SUBNET_FAILOVER))]);
        }
        if self.plan.behavior.order == AddressOrder::InTurn {
            // That outlasts TCP's attempts on an address that is offline.
            cause.suggest([format!("{}=1min", self.key(ConnectionsKeys::CONNECT_TIMEOUT))]);
        }
    }

    fn subject(&self, inquiry: &Inquiry<'_>) -> String {
        format!("The client \"{}\" on {}", self.plan.name, inquiry.name(self.wait.host))
    }

    fn key(&self, key: &str) -> String {
        let workload = quoted_key(&self.plan.name);
        format!("{}.{workload}.{}.{key}", ScenarioKeys::WORKLOAD, CONNECTIONS.name)
    }
}

fn rounded(duration: SimDuration) -> String {
    winstorm_base::figures::duration(duration.as_secs_f64())
}
