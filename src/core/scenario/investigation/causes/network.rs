//! Explains why the network did not carry a packet or its reply.
//!
//! Packets are not tracked during the replay. A fault is blamed if it applies to the packet, and
//! either was active at the end of the period in question or acted on packets during that period.

use crate::investigation::inquiry::{Inquiry, Unreachable};
use crate::metrics::CauseKind;
use crate::observation::condition::View;
use crate::plan::scenario_plan::Plan;
use crate::runtime::occurrence::Occurrence;
use crate::wording::amounts::{odds, time};
use crate::world::types::Port;
use petgraph::unionfind::UnionFind;
use winstorm_base::{ActorId, Odds, SimDuration};
use winstorm_language::document::{quoted, quoted_key};
use winstorm_language::tables::{MediumKeys, ScenarioKeys, SubnetKeys};
use winstorm_sim::net::{
    Carrier, DropCause, Impairment, LinkId, MediumConfig, MessageEffect, PacketFilter, RouterId,
    RuleEffect, RuleScope, SideMembers, Station, SubnetId,
};
use winstorm_sim::{HostId, HostState};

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

/// The effect of a fault on the packets of a route.
struct Fate {
    /// The code of the cause, such as `network.partition`.
    code: &'static str,
    /// The words that follow `Packets from A to B`.
    predicate: String,
}

impl Fate {
    fn new(code: &'static str, predicate: impl Into<String>) -> Fate {
        Fate { code, predicate: predicate.into() }
    }
}

/// A link or subnet whose own settings may lose or delay packets.
struct Segment<'a> {
    name: &'a str,
    medium: MediumConfig,
    /// `None` for a subnet.
    link: Option<LinkId>,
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
        let View { plan, world, .. } = inquiry.view;
        let address = question.to;
        let own = world.host(question.from).subnet();
        let is_local = address.is_broadcast()
            || address.is_multicast()
            || address.is_link_local()
            || world
                .unrouted_network(question.from)
                .is_some_and(|network| network.contains(address));
        let subnet = if is_local { own } else { world.net.subnet_of(address)? };
        let others = &plan.hosts[question.from.index()].interfaces;
        let own =
            if others.iter().any(|interface| interface.subnet == subnet) { subnet } else { own };
        let is_broadcast =
            is_local && host.is_none() || address == world.net.prefix(subnet).broadcast();

        let receiver = host.map_or(address.to_string(), |host| inquiry.name(host).into());
        let text = format!("from {} to {receiver}", inquiry.name(question.from));
        let from = End { subnet: own, host: Some(question.from) };
        let to = End { subnet, host };
        Some(Route { question, from, to, is_broadcast, text })
    }

    /// Returns whether the two ends are connected while the links and routers `down` are down.
    fn is_connected(&self, plan: &Plan, down: &[Carrier]) -> bool {
        // The elements are the subnets, followed by the routers.
        let subnets = plan.subnets.len();
        let mut parts = UnionFind::new(subnets + plan.routers.len());
        for (id, router) in (0..).map(RouterId).zip(&plan.routers) {
            if down.contains(&Carrier::Router(id)) {
                continue;
            }
            for (subnet, _) in &router.attached {
                if !down.contains(&Carrier::Attachment(id, *subnet)) {
                    parts.union(subnets + id.index(), subnet.index());
                }
            }
        }
        for (id, link) in (0..).map(LinkId).zip(&plan.links) {
            let mut needed = link.ends.map(Carrier::Router).into_iter().chain([Carrier::Link(id)]);
            if !needed.any(|carrier| down.contains(&carrier)) {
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
        inquiry.faults().rev().filter(|fault| fault.overlaps(since, until)).collect()
    }

    /// Reports the latest fault with a network rule for which `explain` returns a fate, and returns
    /// whether there is one. `explain` also learns whether the rule acted during the period.
    fn blame_rule(
        &self,
        inquiry: &mut Inquiry<'_>,
        explain: impl Fn(&RuleEffect, bool) -> Option<Fate>,
    ) -> bool {
        let net = &inquiry.view.world.net;
        for fault in self.faults(inquiry) {
            for &rule in &fault.rules {
                let (rule, counters) = net.rule(rule);
                let has_acted = counters.last >= Some(self.question.since)
                    && counters.first <= Some(self.question.until);
                if let Some(fate) = explain(&rule.effect, has_acted)
                    && (has_acted || self.is_active_at_end(fault))
                {
                    self.blame_fault(fate, fault, inquiry);
                    return true;
                }
            }
        }
        false
    }

    /// Reports the cause and returns `true` if outages of links or routers left no route.
    fn blame_outage(&self, inquiry: &mut Inquiry<'_>) -> bool {
        let View { plan, world, .. } = inquiry.view;
        let faults = self.faults(inquiry);
        // Of several outages, the one that cut the last route is to blame.
        for fault in faults.iter().rev().filter(|fault| !fault.broken.is_empty()) {
            let mut down = Vec::new();
            for other in &faults {
                if other.index <= fault.index && other.until.is_none_or(|end| fault.from < end) {
                    down.extend_from_slice(&other.broken);
                }
            }
            let matters = self.is_active_at_end(fault)
                || down.iter().any(|&carrier| world.net.stopped_by(carrier) > 0);
            if matters && !self.is_connected(plan, &down) {
                let is_link = !matches!(fault.broken[0], Carrier::Router(_));
                let code = if is_link { "network.link-down" } else { "network.router-down" };
                self.blame_fault(Fate::new(code, "have no route"), fault, inquiry);
                return true;
            }
        }
        false
    }

    /// Reports the cause and returns `true` if a protocol's own fault has disconnected the adapter
    /// of the receiver or the sender.
    fn blame_adapter(&self, inquiry: &mut Inquiry<'_>) -> bool {
        for end in [self.to, self.from] {
            let Some(host) = end.host else { continue };
            if inquiry.view.world.host(host).state() != HostState::On {
                continue;
            }
            for fault in self.faults(inquiry) {
                let unplugs = fault.unplugs_from == Some(end.subnet) && fault.hosts.contains(&host);
                if unplugs && self.is_active_at_end(fault) {
                    let predicate = "are lost because an adapter is disconnected";
                    self.blame_fault(Fate::new("network.disconnected", predicate), fault, inquiry);
                    return true;
                }
            }
        }
        false
    }

    /// Reports the cause and returns `true` if an ARP cache sent packets to the address's former host.
    fn blame_arp_cache(&self, inquiry: &mut Inquiry<'_>) -> bool {
        let View { plan, world, .. } = inquiry.view;
        let Unreachable { from, to, since, .. } = *self.question;
        let Some(station) = world.net.outdated_arp_entry(ActorId(from.0), to, since) else {
            return false;
        };
        let subnet = &plan.subnets[self.to.subnet.index()];
        let mut deaf =
            subnet.arp.drops_announcements.then_some((ScenarioKeys::SUBNET, &subnet.name));
        let name = match station {
            Station::Host(_) => inquiry.name(from).into(),
            Station::Router(id) => {
                let router = &plan.routers[id.index()];
                deaf = deaf.or(Some((ScenarioKeys::ROUTER, &router.name)));
                format!("the router {}", router.name)
            }
        };
        let summary = format!(
            "Packets {} go to the host that had {to} before, because {name} has missed the gratuitous \
             ARP request and keeps its old entry.",
            self.text
        );
        let code = "network.outdated-arp-entry";
        let Some((table, entry)) = deaf else {
            inquiry.stopped(from, CauseKind::Timer, code, summary);
            return true;
        };
        let path = format!("{table}.{}.{}", quoted_key(entry), SubnetKeys::GRATUITOUS_ARP);
        let fix = format!("{path}=true");
        let setting = inquiry.setting_in_file(path);
        inquiry.stopped(from, CauseKind::Setting, code, summary).blame(setting).suggest([fix]);
        true
    }

    fn blame_fault(&self, fate: Fate, by: &Occurrence, inquiry: &mut Inquiry<'_>) {
        let Fate { code, predicate } = fate;
        let summary = format!("Packets {} {predicate}: {}.", self.text, inquiry.describe_fault(by));
        let cause = inquiry.stopped(self.question.from, CauseKind::Event, code, summary);
        cause.fault = Some(by.label.to_string());
    }

    /// Reports the cause and returns `true` if the packets must cross `segment`, and one of its
    /// settings explains a missing reply.
    fn blame_segment(&self, segment: Segment<'_>, inquiry: &mut Inquiry<'_>) -> bool {
        let View { plan, world, .. } = inquiry.view;
        let Segment { name, medium, link } = segment;
        let directions = link.map_or([world.net.totals(); 2], |link| world.net.link_counters(link));
        let dropped = |cause| directions.iter().any(|counters| counters.dropped(cause) > 0);
        let (_, delay_max) = medium.delay;
        let (code, key, reason) = if is_heavy(medium.loss) && dropped(DropCause::Loss) {
            let reason = format!("loses {} of its packets", odds(medium.loss));
            ("network.loss", MediumKeys::LOSS, reason)
        } else if delay_max >= DELAY_MIN {
            let reason = format!("delays each by up to {}", time(delay_max));
            ("network.delay", MediumKeys::DELAY, reason)
        } else if medium.bandwidth_bits_per_s.is_some() && dropped(DropCause::QueueFull) {
            let reason = "is so slow that its queue overflows".into();
            ("network.congested", MediumKeys::BANDWIDTH, reason)
        } else {
            return false;
        };
        if link.is_some_and(|link| !self.needs_link(plan, link)) {
            return false;
        }

        let table = if link.is_some() { ScenarioKeys::LINK } else { ScenarioKeys::SUBNET };
        let summary = format!("Packets {} cross the {table} {name}, which {reason}.", self.text);
        let setting = inquiry.setting_in_file(format!("{table}.{}.{key}", quoted_key(name)));
        inquiry.stopped(self.question.from, CauseKind::Setting, code, summary).blame(setting);
        true
    }

    /// Explains how a partition or filter stops the packets or their replies, if it does.
    fn stopped_by(&self, effect: &RuleEffect, has_acted: bool) -> Option<Fate> {
        match effect {
            RuleEffect::Partition { from, to, both_ways } => {
                let cuts_request = self.from.is_in(from) && self.to.is_in(to);
                let cuts_reply = self.to.is_in(from) && self.from.is_in(to);
                let predicate = if cuts_request || cuts_reply && *both_ways {
                    "are dropped by a partition"
                } else if cuts_reply {
                    "arrive, but a one-way partition drops the replies"
                } else {
                    return None;
                };
                Some(Fate::new("network.partition", predicate))
            }
            RuleEffect::Block(filter) => {
                Some(Fate::new("network.filter", self.filtered_by(filter, has_acted)?))
            }
            RuleEffect::Messages(rule) => {
                let actor = |end: End| end.host.map(|host| ActorId(host.0));
                let selects =
                    |from, to| actor(from).is_some_and(|from| rule.ends.matches(from, actor(to)));
                if !has_acted || !(selects(self.from, self.to) || selects(self.to, self.from)) {
                    return None;
                }
                match rule.effect {
                    MessageEffect::Drop => {
                        Some(Fate::new("network.loss-fault", "or their replies are dropped"))
                    }
                    MessageEffect::FlipBit => {
                        Some(Fate::new("network.loss-fault", "or their replies are corrupted"))
                    }
                    MessageEffect::Delay(..) | MessageEffect::Duplicate => None,
                }
            }
            RuleEffect::Impair { .. } => None,
        }
    }

    /// Returns the predicate that says how `filter` stops the packets or their replies, if it does.
    fn filtered_by(&self, filter: &PacketFilter, has_acted: bool) -> Option<String> {
        let (kind, port) = match self.question.port {
            Port::Udp(port) => ("UDP", port),
            Port::Tcp(port) => ("TCP", port),
        };
        let is_udp = matches!(self.question.port, Port::Udp(_));
        let has_port = filter.ports.is_empty() || filter.ports.contains(&port);
        let covers = |from: End, to: End| {
            filter.from.as_ref().is_none_or(|side| from.is_in(side)) && to.is_in(&filter.to)
        };
        let covers_request = covers(self.from, self.to);

        if filter.only_broadcasts {
            let may_broadcast =
                self.is_broadcast || has_acted && self.from.subnet == self.to.subnet;
            if may_broadcast && is_udp && has_port && covers_request {
                return Some(format!("are dropped by a filter on broadcasts to port {port}"));
            }
        } else if port == UNKNOWN_PORT {
            if has_acted && covers_request {
                return Some("are dropped by a filter".into());
            }
        } else if has_port && covers_request {
            return Some(format!("are dropped by a filter on {kind} port {port}"));
        } else if has_port && has_acted && is_udp && covers(self.to, self.from) {
            // A reply has the same destination port only if both ends use that port.
            return Some(format!("arrive, but a filter on port {port} drops the replies"));
        }
        None
    }
}

/// Reports the cause and returns `true` if no packet could pass. `receiver` is the host that has
/// the destination address.
pub(super) fn blocked(
    question: &Unreachable,
    receiver: Option<HostId>,
    inquiry: &mut Inquiry<'_>,
) -> bool {
    let plan = inquiry.view.plan;
    let address = question.to;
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

    route.blame_outage(inquiry)
        || route.blame_rule(inquiry, |effect, has_acted| route.stopped_by(effect, has_acted))
        || route.blame_adapter(inquiry)
        || route.blame_arp_cache(inquiry)
}

/// Reports the cause and returns `true` if loss or delay explains a missing reply.
pub(super) fn degraded(
    question: &Unreachable,
    receiver: Option<HostId>,
    inquiry: &mut Inquiry<'_>,
) -> bool {
    let plan = inquiry.view.plan;
    let Some(route) = Route::of(question, receiver, inquiry) else { return false };
    let ends = [route.from, route.to];
    let is_on_route = |scope| match scope {
        RuleScope::Everything => true,
        RuleScope::Subnet(subnet) => ends.iter().any(|end| end.subnet == subnet),
        RuleScope::Link(link) => route.needs_link(plan, link),
        RuleScope::Host(host) => ends.iter().any(|end| end.host == Some(HostId(host.0))),
        RuleScope::Sent(host, subnet) | RuleScope::Received(host, subnet) => {
            ends.iter().any(|end| end.host == Some(HostId(host.0)) && end.subnet == subnet)
        }
    };
    let impairs = |effect: &RuleEffect, has_acted: bool| {
        let RuleEffect::Impair { scope, impairment } = *effect else { return None };
        let hits_only_replies = match scope {
            RuleScope::Sent(host, _) => route.from.host != Some(HostId(host.0)),
            RuleScope::Received(host, _) => route.to.host != Some(HostId(host.0)),
            _ => false,
        };
        let (code, predicate) = match impairment {
            Impairment::Loss(rate) | Impairment::Corrupt(rate) if is_heavy(rate) => {
                let lost =
                    if hits_only_replies { "arrive, but the replies are lost" } else { "are lost" };
                ("network.loss-fault", lost)
            }
            // Even rare bursts defeat retransmissions.
            Impairment::Bursts(_) => ("network.loss-fault", "are lost in a burst"),
            Impairment::Delay(_, high) if high >= DELAY_MIN => ("network.delay-fault", "are late"),
            _ => return None,
        };
        // Like a partition, a total loss closes the route even while nothing is sent on it.
        let is_certain = has_acted || effect.drops_everything(None);
        (is_certain && is_on_route(scope)).then(|| Fate::new(code, predicate))
    };
    if route.blame_rule(inquiry, impairs) {
        return true;
    }

    let links = (0..).map(LinkId).zip(&plan.links);
    let links =
        links.map(|(id, link)| Segment { name: &link.name, medium: link.medium, link: Some(id) });
    let subnets = ends.map(|end| {
        let subnet = &plan.subnets[end.subnet.index()];
        Segment { name: &subnet.name, medium: subnet.medium, link: None }
    });
    links.chain(subnets).any(|segment| route.blame_segment(segment, inquiry))
}

/// Returns whether loss is frequent enough, at 10 % or more, to defeat retransmissions.
fn is_heavy(loss: Odds) -> bool {
    !loss.is_never() && u64::from(loss.numerator) * 10 >= u64::from(loss.denominator)
}
