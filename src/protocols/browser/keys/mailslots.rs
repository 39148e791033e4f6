//! The `send_datagram` step and the `received_datagrams` condition.

use crate::history::mailslots::{DatagramEvent, DatagramHistory, describe_destination};
use crate::host::mailslots::MailslotProgram;
use winstorm_base::Odds;
use winstorm_language::document::{Item, Span, Table};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_language::{Keys, Spanned};
use winstorm_netbios::keys::nbt::client_config::netbt_hosts;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_netbios::keys::nbt::steps::netbios_unavailable;
use winstorm_netbios::keys::nbt::targets::lookup_target;
use winstorm_scenario::{
    Condition, ConditionEvaluation, CountRange, Keyword, PerHostCondition, PlanBuilder, Step, View,
    first_mismatch, table_keyword,
};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

pub(crate) const STEPS: &[Keyword<Step>] = &[table_keyword(
    key(
        "send_datagram",
        Table(SendKeys::SPEC),
        "Sends a mailslot message to the hosts that own a NetBIOS name.",
    ),
    "A workstation looks for a domain controller, or a user runs `net send /domain`. One message \
     is sent on UDP port 138 to a name instead of an address, and delivery is not acknowledged.",
    send,
)];

pub(crate) const CONDITIONS: &[Keyword<Condition>] = &[table_keyword(
    key(
        "received_datagrams",
        Table(ReceivedKeys::SPEC),
        "The number of datagrams that each given host has received is within the given limits.",
    ),
    "The message has appeared on these computers' screens, or these domain controllers have \
     received the logon request.",
    received,
)];

/// The source computer and destination name of a datagram that a step sends.
#[derive(Debug)]
pub(crate) struct PlannedDatagram(NetbiosName, NetbiosName);

/// A filter that selects the datagrams counted by a condition, by source and destination name. The
/// filter also holds the condition's location in the scenario file.
#[derive(Copy, Clone, Debug)]
pub(crate) struct CountedDatagrams {
    from: Option<NetbiosName>,
    to: Option<NetbiosName>,
    span: Span,
}

impl CountedDatagrams {
    /// Returns the number of selected datagrams that `host` has received.
    pub(crate) fn received_by(&self, host: HostId, view: &View<'_>) -> u64 {
        let all =
            view.history::<DatagramHistory>().map_or(&[][..], |history| history.received_by(host));
        all.iter().filter(|(from, to)| self.include(*from, *to)).count() as u64
    }

    pub(crate) fn include(&self, from: NetbiosName, to: NetbiosName) -> bool {
        self.from.is_none_or(|own| own.base() == from.base()) && self.to.is_none_or(|own| own == to)
    }
}

/// Marks a step with the hosts that send a datagram, and with its destination.
pub(crate) struct SendsDatagram(pub Vec<HostId>, pub NetbiosName);

/// The question why a `received_datagrams` condition does not hold.
pub(crate) struct DatagramCheck {
    pub hosts: Vec<HostId>,
    pub counted: CountedDatagrams,
    pub within: CountRange,
}

/// Rejects conditions on datagrams that no step sends, because they would be vacuous.
pub(crate) fn check(builder: &mut PlanBuilder<'_>) {
    for counted in std::mem::take(builder.plan.parts.of_mut::<CountedDatagrams>()) {
        let mut planned = builder.plan.parts.of().iter();
        if !planned.any(|&PlannedDatagram(from, to)| counted.include(from, to)) {
            let hint = "add a `send_datagram` step, or change `to` or `sender`";
            builder.out.refuse(counted.span, "no step sends such a datagram", hint);
        }
    }
}

#[derive(Keys)]
#[keys(table = "a datagram")]
struct SendKeys<'a> {
    /// The hosts that send the datagram.
    #[key(required, kind = Hosts)]
    on: Option<&'a Item>,
    /// The destination: a host, a NetBIOS name with its suffix, or `*` for all hosts on the subnet.
    #[key(required, kind = Text)]
    to: Option<&'a Item>,
    /// The length of the message in bytes. A message longer than 378 bytes is fragmented.
    ///
    /// The default is roughly the length of a logon request.
    #[key(range = 1..=424, default = 64)]
    bytes: usize,
}

fn send(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = SendKeys::read(table);
    let hosts = netbt_hosts(builder, keys.on?);
    let to = destination(builder, keys.to?)?;
    let message = vec![b'.'; keys.bytes];
    for &host in &hosts {
        let from = builder.plan.identity(host).ok()?.computer;
        builder.plan.parts.of_mut().push(PlannedDatagram(from, to));
    }
    let (who, sends) =
        (builder.describer().hosts(&hosts), if hosts.len() == 1 { "sends" } else { "send" });
    let (bytes, name) = (message.len(), describe_destination(to));
    let description = format!("{who} {sends} a datagram of {bytes} bytes to {name}");
    let step = Step::at_each(&hosts, description, netbios_unavailable, move |host, context| {
        if netbios_unavailable(host, context.world).is_none() {
            context.world.with(host, context.sched, |program: &mut MailslotProgram, cx| {
                program.send(to, &message, cx);
            });
        }
    });
    Some(step.with_fact(SendsDatagram(hosts, to)))
}

#[derive(Keys)]
#[keys(table = "a datagram count")]
struct ReceivedKeys<'a> {
    /// The hosts whose received datagrams are counted.
    #[key(required, kind = Hosts)]
    hosts: Option<&'a Item>,
    /// Counts only datagrams sent to this host or name, or to `*`. Default: any destination.
    #[key(kind = Text)]
    to: Spanned<'a, Option<&'a Item>>,
    /// Counts only datagrams sent by this host. Default: any sender.
    #[key(kind = Ref("host"))]
    sender: Option<&'a Item>,
    /// The minimum number of datagrams received since the start of the run. Default: `1`, unless
    /// `at_most` is set.
    #[key(range = 0..=1 << 32)]
    at_least: Spanned<'a, Option<u64>>,
    /// The maximum number of datagrams received; a broadcast and a directed copy count as two.
    /// Default: no maximum.
    #[key(range = 0..=1 << 32)]
    at_most: Spanned<'a, Option<u64>>,
}

fn received(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = ReceivedKeys::read(table);
    let hosts = netbt_hosts(builder, keys.hosts?);
    let to = match keys.to.value {
        Some(node) => Some(destination(builder, node)?),
        None => None,
    };
    let sender = match keys.sender {
        Some(node) => Some(builder.host(node)?),
        None => None,
    };
    let from = sender.and_then(|host| Some(builder.plan.identity(host).ok()?.computer));
    let counted = CountedDatagrams { from, to, span: keys.to.span_or(table.start()) };
    builder.plan.parts.of_mut().push(counted);
    let mut within = builder.count_range(keys.at_least, keys.at_most, None);
    if within.is_open() {
        within.at_least = Some(1);
    }
    let describer = builder.describer();
    let description = format!(
        "the number of datagrams{}{} received by {}{} is {}",
        sender.map_or(String::new(), |host| format!(" from {}", describer.host(host))),
        to.map_or(String::new(), |to| format!(" to {}", describe_destination(to))),
        if hosts.len() > 1 { "each of " } else { "" },
        describer.hosts(&hosts),
        within.describe(|n| n.to_string()),
    );
    let count = move |host: HostId, view: &View<'_>| counted.received_by(host, view);
    let all = hosts.clone();
    let found = move |view: &View<'_>| {
        let host = first_mismatch(&all, |host| within.holds(count(host, view)))?;
        Some(format!("{} has received {}", view.plan.name_of(host), count(host, view)))
    };
    let each = PerHostCondition {
        hosts: hosts.clone(),
        at_least: Odds { numerator: 1, denominator: 1 },
        concerns: |what| what.protocol_event::<DatagramEvent>().is_some(),
        holds: Box::new(move |host, view| within.holds(count(host, view))),
        found: Box::new(found),
        confirmation: None,
    };
    let check = DatagramCheck { hosts: hosts.clone(), counted, within };
    Some(Condition::new(description, hosts, ConditionEvaluation::Each(each)).with_fact(check))
}

fn destination(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<NetbiosName> {
    if node.text()? == "*" {
        return Some(NetbiosName::ANY);
    }
    let target = lookup_target(builder, node)?;
    if target.resource.is_some() {
        let message = "a cluster's network name does not receive mailslot messages";
        builder.out.refuse(node.span, message, "send the datagram to one of the cluster's nodes");
    }
    Some(target.name)
}
