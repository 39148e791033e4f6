//! Explains why the network did not carry a packet or its reply.
//!
//! Packets are not tracked during the replay. A fault is blamed if it applies to the packet, and
//! either was active at the end of the period in question or acted on packets during that period.

use crate::amounts::{odds, time};
use crate::metrics::CauseKind;
use crate::{Inquiry, Occurrence, Plan, Port, Unreachable};
use petgraph::unionfind::UnionFind;
use winstorm_base::{ActorId, Odds, SimDuration};
use winstorm_language::document::{quoted, quoted_key};
use winstorm_language::tables::{MediumKeys, ScenarioKeys};
use winstorm_sim::HostId;
use winstorm_sim::net::{
    Carrier, DropCause, Impairment, LinkId, RouterId, RuleEffect, RuleScope, SideMembers, SubnetId,
};

/// The port of a question that does not know to which port the packets were sent.
pub(super) const UNKNOWN_PORT: u16 = 0;

/// The shortest one-way delay that explains a missing reply. Clients wait about twice as long.
const DELAY_MIN: SimDuration = SimDuration::from_millis(500);

/// The sender or receiver of a packet. A broadcast has no receiving host.
#[derive(Copy, Clone)]
struct End {
    subnet: SubnetId,
    host: Option<HostId>,
}

impl End {
    fn is_in(self, side: &SideMembers) -> bool {
        side.subnets.contains(&self.subnet)
            || self.host.is_some_and(|host| side.hosts.contains(&ActorId(host.0)))
    }
}

/// The way of the packets that a question is about.
struct Route<'a> {
    question: &'a Unreachable,
    from: End,
    to: End,
    is_broadcast: bool,
    /// The words `from A to B`.
    text: String,
}

impl<'a> Route<'a> {
    /// Returns `None` if the destination is in none of the scenario's subnets.
    fn of(question: &'a Unreachable, host: Option<HostId>, inquiry: &Inquiry<'_>) -> Option<Self> {
        let (plan, world, address) = (inquiry.view.plan, inquiry.view.world, question.to);
        let own = world.host(question.from).subnet();
        let is_local = address.is_broadcast()
            || address.is_multicast()
            || address.is_link_local()
            || world
                .unrouted_network(question.from)
                .is_some_and(|network| network.contains(address));
        let subnet = if is_local { own } else { world.net.subnet_of(address)? };
        let others = &plan.hosts[question.from.index()].interfaces;
        let own = if others.iter().any(|it| it.subnet == subnet) { subnet } else { own };
        let is_broadcast =
            is_local && host.is_none() || address == world.net.prefix(subnet).broadcast();
        let receiver = host.map_or(address.to_string(), |host| inquiry.name(host).into());
        let text = format!("from {} to {receiver}", inquiry.name(question.from));
        let (from, to) = (End { subnet: own, host: Some(question.from) }, End { subnet, host });
        Some(Route { question, from, to, is_broadcast, text })
    }

    /// Returns whether the two ends are connected while the links and routers `down` are down.
    fn is_connected(&self, plan: &Plan, down: &[Carrier]) -> bool {
        let subnets = plan.subnets.len();
        let mut parts = UnionFind::new(subnets + plan.routers.len());
        for (id, router) in (0..).map(RouterId).zip(&plan.routers) {
            for (subnet, _) in
                router.attached.iter().filter(|_| !down.contains(&Carrier::Router(id)))
            {
                parts.union(subnets + id.index(), subnet.index());
            }
        }
        for (id, link) in (0..).map(LinkId).zip(&plan.links) {
            let mut needed = link.ends.map(Carrier::Router).into_iter().chain([Carrier::Link(id)]);
            if !needed.any(|it| down.contains(&it)) {
                parts.union(subnets + link.ends[0].index(), subnets + link.ends[1].index());
            }
        }
        parts.equiv(self.from.subnet.index(), self.to.subnet.index())
    }

    fn needs_link(&self, plan: &Plan, link: LinkId) -> bool {
        !self.is_connected(plan, &[Carrier::Link(link)])
    }

    fn is_active_at_end(&self, fault: &Occurrence) -> bool {
        fault.until.is_none_or(|end| self.question.until < end)
    }

    /// Returns the faults that were active during the period, latest first.
    fn faults<'i>(&self, inquiry: &Inquiry<'i>) -> Vec<&'i Occurrence> {
        let Unreachable { since, until, .. } = *self.question;
        let overlaps =
            |it: &&Occurrence| it.from <= until && it.until.is_none_or(|end| since < end);
        inquiry.faults().rev().filter(overlaps).collect()
    }

    /// Finds the latest fault with a network rule for which `explain` returns a code and a
    /// predicate, and reports it. `explain` also learns whether the rule acted during the period.
    fn blame_rule(
        &self,
        inquiry: &mut Inquiry<'_>,
        explain: impl Fn(&RuleEffect, bool) -> Option<(&'static str, String)>,
    ) -> bool {
        let net = &inquiry.view.world.net;
        let found = self.faults(inquiry).into_iter().find_map(|fault| {
            fault.rules.iter().find_map(|&rule| {
                let (rule, counters) = net.rule(rule);
                let has_acted = counters.last >= Some(self.question.since)
                    && counters.first <= Some(self.question.until);
                let found = explain(&rule.effect, has_acted);
                found.filter(|_| has_acted || self.is_active_at_end(fault)).zip(Some(fault))
            })
        });
        found.map(|((code, fate), fault)| self.blame_fault(code, &fate, fault, inquiry)).is_some()
    }

    fn blame_fault(
        &self,
        code: &'static str,
        fate: &str,
        by: &Occurrence,
        inquiry: &mut Inquiry<'_>,
    ) {
        let summary = format!("Packets {} {fate}: {}.", self.text, inquiry.describe_fault(by));
        let cause = inquiry.stopped(self.question.from, CauseKind::Event, code, summary);
        cause.fault = Some(by.label.to_string());
    }

    /// Explains how a partition or filter stops the packets or their replies, if it does.
    fn stopped_by(&self, effect: &RuleEffect, has_acted: bool) -> Option<(&'static str, String)> {
        let (a, b) = (self.from, self.to);
        match effect {
            RuleEffect::Partition { from, to, both_ways } => {
                let (there, back) = (a.is_in(from) && b.is_in(to), b.is_in(from) && a.is_in(to));
                let fate = match there || back && *both_ways {
                    true => "are dropped by a partition",
                    false => "arrive, but a one-way partition drops the replies",
                };
                (there || back).then(|| ("network.partition", fate.into()))
            }
            RuleEffect::Block(filter) => {
                let (kind, port) = match self.question.port {
                    Port::Udp(port) => ("UDP", port),
                    Port::Tcp(port) => ("TCP", port),
                };
                let applies = |a: End, b: End| {
                    filter.from.as_ref().is_none_or(|from| a.is_in(from)) && b.is_in(&filter.to)
                };
                let has_port = filter.ports.is_empty() || filter.ports.contains(&port);
                let fate = if filter.only_broadcasts {
                    let may_broadcast = self.is_broadcast || has_acted && a.subnet == b.subnet;
                    let applies = may_broadcast && kind == "UDP" && has_port && applies(a, b);
                    applies.then(|| format!("are dropped by a filter on broadcasts to port {port}"))
                } else if port == UNKNOWN_PORT {
                    (has_acted && applies(a, b)).then(|| "are dropped by a filter".into())
                } else if has_port && applies(a, b) {
                    Some(format!("are dropped by a filter on {kind} port {port}"))
                } else {
                    // A reply has the same destination port only if both ends use that port.
                    let applies = has_port && has_acted && kind == "UDP" && applies(b, a);
                    applies
                        .then(|| format!("arrive, but a filter on port {port} drops the replies"))
                };
                Some(("network.filter", fate?))
            }
            RuleEffect::Messages(rule) => {
                let actor = |end: End| end.host.map(|host| winstorm_base::ActorId(host.0));
                let selects = |a, b| actor(a).is_some_and(|from| rule.ends.matches(from, actor(b)));
                let is_lost = has_acted && rule.effect == winstorm_sim::net::MessageEffect::Drop;
                let fate = "or their replies are dropped";
                (is_lost && (selects(a, b) || selects(b, a)))
                    .then(|| ("network.loss-fault", fate.into()))
            }
            RuleEffect::Impair { .. } => None,
        }
    }
}

/// Reports the cause and returns `true` if no packet could pass. `receiver` is the host that has
/// the destination address.
pub(super) fn blocked(
    question: &Unreachable,
    receiver: Option<HostId>,
    inquiry: &mut Inquiry<'_>,
) -> bool {
    let (plan, net, address) = (inquiry.view.plan, &inquiry.view.world.net, question.to);
    let route = Route::of(question, receiver, inquiry);
    // A virtual address is absent while its service is offline, which its protocol explains.
    let is_virtual = || plan.clustered_name_server(&address.to_string()).is_some();
    let route = match route {
        Some(route) if receiver.is_some() || route.is_broadcast || is_virtual() => route,
        _ => {
            let sender = inquiry.name(question.from);
            let summary = format!("{sender} sends to {address}, but no host has that address.");
            inquiry.stopped(question.from, CauseKind::Setting, "network.no-such-host", summary);
            return true;
        }
    };
    if !route.is_connected(plan, &[]) {
        let [a, b] = [route.from, route.to].map(|end| &plan.subnets[end.subnet.index()].name);
        let summary =
            format!("There is no route {}: no router or link joins {a} and {b}.", route.text);
        let ends = format!("[{}, {}]", quoted(a), quoted(b));
        let name = quoted_key(&format!("{a}-{b}"));
        inquiry
            .stopped(question.from, CauseKind::Setting, "network.no-route", summary)
            .suggest([format!("router.{name}={{ on = {ends} }}")]);
        return true;
    }
    let faults = route.faults(inquiry);
    // Of several outages, the one that cut the last route is to blame.
    for fault in faults.iter().rev().filter(|it| !it.broken.is_empty()) {
        let lasts = |it: &&&Occurrence| it.until.is_none_or(|end| fault.from < end);
        let earlier = faults.iter().filter(|it| it.index <= fault.index).filter(lasts);
        let down = Vec::from_iter(earlier.flat_map(|it| it.broken.iter().copied()));
        let matters =
            route.is_active_at_end(fault) || down.iter().any(|&it| net.stopped_by(it) > 0);
        if matters && !route.is_connected(plan, &down) {
            let is_link = matches!(fault.broken[0], Carrier::Link(_));
            let code = if is_link { "network.link-down" } else { "network.router-down" };
            route.blame_fault(code, "have no route", fault, inquiry);
            return true;
        }
    }
    if route.blame_rule(inquiry, |effect, has_acted| route.stopped_by(effect, has_acted)) {
        return true;
    }
    // A protocol's own fault may have disconnected an adapter.
    let is_unplugged = |host: &HostId| {
        let own = inquiry.view.world.host(*host).address();
        let address = if Some(*host) == receiver { address } else { own };
        net.interface_at(address).is_some_and(|it| !net.is_interface_up(it))
            && inquiry.view.world.host(*host).state() == winstorm_sim::HostState::On
    };
    let unplugged = receiver.into_iter().chain([question.from]).find(is_unplugged);
    let hits = |it: &&Occurrence| unplugged.is_some_and(|host| it.hosts.contains(&host));
    let fault = faults.into_iter().filter(|it| route.is_active_at_end(it)).find(hits);
    let fate = "are lost because an adapter is disconnected";
    fault.map(|it| route.blame_fault("network.disconnected", fate, it, inquiry)).is_some()
}

/// Reports the cause and returns `true` if loss or delay explains a missing reply.
pub(super) fn degraded(
    question: &Unreachable,
    receiver: Option<HostId>,
    inquiry: &mut Inquiry<'_>,
) -> bool {
    let (plan, net) = (inquiry.view.plan, &inquiry.view.world.net);
    let Some(route) = Route::of(question, receiver, inquiry) else { return false };
    let ends = [route.from, route.to];
    let is_on_route = |scope| match scope {
        RuleScope::Everything => true,
        RuleScope::Subnet(subnet) => ends.iter().any(|end| end.subnet == subnet),
        RuleScope::Link(link) => route.needs_link(plan, link),
        RuleScope::Host(host) | RuleScope::Sent(host, _) | RuleScope::Received(host, _) => {
            ends.iter().any(|end| end.host == Some(HostId(host.0)))
        }
    };
    let impairs = |effect: &RuleEffect, has_acted: bool| {
        let RuleEffect::Impair { scope, impairment } = *effect else { return None };
        let (code, fate) = match impairment {
            Impairment::Loss(it) | Impairment::Corrupt(it) if is_heavy(it) => {
                ("network.loss-fault", "are lost")
            }
            // Even rare bursts defeat retransmissions.
            Impairment::Bursts(_) => ("network.loss-fault", "are lost in a burst"),
            Impairment::Delay(_, high) if high >= DELAY_MIN => ("network.delay-fault", "are late"),
            _ => return None,
        };
        (has_acted && is_on_route(scope)).then(|| (code, fate.into()))
    };
    if route.blame_rule(inquiry, impairs) {
        return true;
    }
    let subnets = ends.map(|end| &plan.subnets[end.subnet.index()]);
    let subnets = subnets.into_iter().map(|it| (ScenarioKeys::SUBNET, &it.name, it.medium, None));
    let links = (0..).map(LinkId).zip(&plan.links);
    let links = links.map(|(id, it)| (ScenarioKeys::LINK, &it.name, it.medium, Some(id)));
    for (table, name, medium, link) in links.chain(subnets) {
        let counters = link.map_or([net.totals(); 2], |link| net.link_counters(link));
        let dropped = |cause| counters.iter().any(|it| it.dropped(cause) > 0);
        let (code, key, reason) = if is_heavy(medium.loss) && dropped(DropCause::Loss) {
            (
                "network.loss",
                MediumKeys::LOSS,
                format!("loses {} of its packets", odds(medium.loss)),
            )
        } else if medium.delay.1 >= DELAY_MIN {
            (
                "network.delay",
                MediumKeys::DELAY,
                format!("delays each by up to {}", time(medium.delay.1)),
            )
        } else if medium.bandwidth_bits_per_s.is_some() && dropped(DropCause::QueueFull) {
            (
                "network.congested",
                MediumKeys::BANDWIDTH,
                "is so slow that its queue overflows".into(),
            )
        } else {
            continue;
        };
        if link.is_none_or(|link| route.needs_link(plan, link)) {
            let summary =
                format!("Packets {} cross the {table} {name}, which {reason}.", route.text);
            let setting = inquiry.setting_in_file(format!("{table}.{}.{key}", quoted_key(name)));
            inquiry.stopped(question.from, CauseKind::Setting, code, summary).blame(setting);
            return true;
        }
    }
    false
}

/// Returns whether loss is frequent enough, at 10 % or more, to defeat retransmissions.
fn is_heavy(loss: Odds) -> bool {
    !loss.is_never() && u64::from(loss.numerator) * 10 >= u64::from(loss.denominator)
}
