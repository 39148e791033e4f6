//! The condition `received_datagrams`.

use crate::host::mailslots::{DatagramEvent, describe_destination};
use crate::keys::mailslots::{CountedDatagrams, destination};
use winstorm_base::{Odds, try_map};
use winstorm_language::document::{Item, Table};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_language::{Keys, Spanned};
use winstorm_netbios::keys::nbt::client_config::netbt_hosts;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_scenario::{
    Condition, ConditionEvaluation, CountRange, Keyword, PerHostCondition, PlanBuilder, View,
    first_mismatch, table_keyword,
};
use winstorm_sim::HostId;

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

/// The question why a `received_datagrams` condition does not hold.
pub(crate) struct DatagramCheck {
    pub hosts: Vec<HostId>,
    pub counted: CountedDatagrams,
    pub within: CountRange,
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
    let to = try_map(keys.to.value, |node| destination(builder, node))?;
    let sender = try_map(keys.sender, |node| builder.host(node))?;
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
