//! Explains why the outage of a program was longer than an expectation allows.
//!
//! The cluster explains the service's own outage. What remains is the time for which the program had an
//! old address, did not notice that its connection was dead, or tried the wrong address.

use crate::history::metrics::{FAILED_CONNECTS, OUTAGE, OUTAGE_SHARE, TOTAL_OUTAGE};
use crate::history::recorder::{ConnectionsHistory, Wait, describe_failure};
use crate::keys::keywords::{CONNECTIONS, ConnectionsKeys};
use crate::keys::plan::{ConnectionsPlan, Server, workloads};
use crate::machines::behavior::AddressOrder;
use crate::machines::client::PORT;
use std::any::Any;
use winstorm_base::{ActorId, SimDuration};
use winstorm_language::document::quoted_key;
use winstorm_language::tables::ScenarioKeys;
use winstorm_netbios::history::nbt::questions::CachedVirtualAddress;
use winstorm_scenario::metrics::CauseKind;
use winstorm_scenario::metrics::lookups::NOTICEABLE;
use winstorm_scenario::{
    FailedMetric, HostUnavailable, Inquiry, Port, ServiceSelector, UnavailableService, Unreachable,
    amounts,
};

/// The request timeout that is suggested for a driver that is slow to notice a dead connection.
const SUGGESTED_TIMEOUT: SimDuration = SimDuration::from_secs(10);

/// Explains the longest outage of a workload, if `question` is about one of its metrics.
pub(crate) fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let Some(history) = inquiry.view.history::<ConnectionsHistory>() else { return };
    let Some(FailedMetric(metric)) = question.downcast_ref() else { return };
    for (workload, plan) in history.workloads.iter().zip(workloads(inquiry.view.plan)) {
        let part = plan.metric_part();
        if [&OUTAGE, &TOTAL_OUTAGE, &OUTAGE_SHARE, &FAILED_CONNECTS]
            .iter()
            .all(|own| own.named(&[&part]) != *metric)
        {
            continue;
        }
        let outages = workload.outages_so_far(plan, inquiry.at, &inquiry.view);
        let longest = outages.iter().max_by_key(|wait| wait.period.end.since(wait.period.start));
        if let Some(wait) = longest {
            inquiry.concerns(wait.host);
            Case { plan, wait }.explain(inquiry);
        }
    }
}

/// One outage that is being explained.
struct Case<'a> {
    plan: &'a ConnectionsPlan,
    wait: &'a Wait,
}

impl Case<'_> {
    fn explain(&self, inquiry: &mut Inquiry<'_>) {
        let period = self.wait.period.clone();
        let is_service_out = match self.plan.server {
            Server::Clustered(server) => {
                let service = ServiceSelector::Behind(server);
                inquiry.ask(&UnavailableService { service, period: period.clone() }).is_some()
            }
            Server::Host(host) => inquiry.ask(&HostUnavailable(host)).is_some(),
        };
        // If the server runs nowhere, no client could have done better.
        let Some(to) = self.wait.new_address else { return };
        let (since, until) = (period.start, period.end);
        let path = Unreachable { from: self.wait.host, to, port: Port::Tcp(PORT), since, until };
        let net = &inquiry.view.world.net;
        // The failure that stopped the service would otherwise be reported a second time.
        if !is_service_out || net.outdated_arp_entry(ActorId(path.from.0), to, since).is_some() {
            inquiry.ask(&path);
        }
        self.slow_noticing(inquiry);
        self.old_address(inquiry);
        self.wrong_choice(inquiry);
    }

    /// Reports a connection that was dead for long before the driver gave it up.
    fn slow_noticing(&self, inquiry: &mut Inquiry<'_>) {
        let wait = self.wait;
        let is_still_connected = wait.is_open && wait.answers.is_empty();
        let noticed = wait.lost.map(|(at, _)| at).or(is_still_connected.then_some(wait.period.end));
        let took = noticed.map_or(SimDuration::ZERO, |at| at.since(wait.period.start));
        if took < SUGGESTED_TIMEOUT + self.plan.usage.request_takes {
            return;
        }
        let limit = match self.plan.behavior.request_timeout {
            Some(timeout) => format!("Its request timeout is {}", amounts::time(timeout)),
            None => "It has no request timeout".into(),
        };
        let bound = if wait.lost.is_some() { "" } else { "more than " };
        let summary = format!(
            "{} needs {bound}{} to notice that its connection is dead. {limit}, and TCP doubles its \
             pauses between retransmissions.",
            self.subject(inquiry),
            rounded(took),
        );
        let key = self.key(ConnectionsKeys::REQUEST_TIMEOUT);
        let timeout = SUGGESTED_TIMEOUT + self.plan.usage.request_takes;
        inquiry
            .stopped(wait.host, CauseKind::Timer, "connections.slow-noticing", summary)
            .suggest([format!("{key}={}", timeout.to_exact_string())]);
    }

    /// Reports that the driver was given no address, or one that the server had left.
    fn old_address(&self, inquiry: &mut Inquiry<'_>) {
        let Some(last) = self.wait.without_address().pop() else { return };
        if last.end.since(last.start) < NOTICEABLE {
            return;
        }
        let answer = self.wait.answers.iter().rfind(|answer| answer.since == last.start);
        let name = self.plan.server_name;
        let address = answer.and_then(|answer| answer.addresses.first().copied());
        let found = address.map_or("no address".into(), |address| format!("only {address}"));
        let subject = self.subject(inquiry);
        let mut summary =
            format!("{subject} finds {found} for {} until {}.", name.text(), last.end);

        let cache_life = self.plan.behavior.cache_life;
        if !cache_life.is_zero() && last.end.since(last.start) <= cache_life * 2 {
            summary += &format!(" It keeps an answer for {}.", amounts::time(cache_life));
            let key = self.key(ConnectionsKeys::CACHE_LIFE);
            inquiry
                .stopped(self.wait.host, CauseKind::Timer, "connections.own-cache", summary)
                .suggest([format!("{key}=0s")]);
        } else if let Some(cause) =
            address.and_then(|address| inquiry.ask(&CachedVirtualAddress { name, address }))
        {
            cause.summary = format!("{summary} {}", cause.summary);
        } else {
            inquiry.stopped(self.wait.host, CauseKind::Timer, "connections.old-address", summary);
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
            Some(why) => format!("Connect calls fail, because {}", describe_failure(why)),
            None => "An offline address delays it".into(),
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
            cause.suggest([format!("{}=true", self.key(ConnectionsKeys::MULTI_SUBNET_FAILOVER))]);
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
    amounts::time(SimDuration::from_secs(duration.secs()))
}
