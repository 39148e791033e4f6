//! The `loss`, `delay` and `duplicate` faults: datagrams are impaired on some links, on some
//! subnets, or to and from some hosts.

use super::*;
use crate::AffectedPart;
use crate::diagnose::{Diagnostic, nearest};
use winstorm_base::{ActorId, Odds};
use winstorm_sim::net::{BurstLoss, Impairment, RuleScope};

pub(super) const LOSS: Keyword<Fault> = table_keyword(
    key(
        "loss",
        Table(&LOSS_WINDOW),
        "Drops packets with a given probability, singly or in bursts.",
    ),
    "A bad cable, a congested link or a weak wireless signal loses some packets, so senders must \
     retransmit.",
    |builder, table| match table.get("burst") {
        None => by_odds(builder, table, Impairment::Loss, "are lost"),
        Some(_) => {
            let effect = bursts(builder, table);
            impaired(builder, table, effect)
        }
    },
);

static LOSS_WINDOW: Spec = spec(
    "a packet loss fault",
    &[
        required_key("on", Hosts, "The links, subnets or hosts whose packets are affected."),
        required_key("odds", Odds, "The probability that a packet is lost."),
        key(
            "burst",
            Number(2, 1_000_000),
            "The mean number of consecutive packets that are lost together; `odds` remains the \
             overall share of lost packets. Default: each packet is lost independently.",
        ),
    ],
);

static ODDS_WINDOW: Spec = spec(
    "a packet duplication fault",
    &[
        required_key("on", Hosts, "The links, subnets or hosts whose packets are affected."),
        required_key("odds", Odds, "The probability that a packet is affected."),
    ],
);

pub(super) const DELAY: Keyword<Fault> = table_keyword(
    key("delay", Table(&DELAY_WINDOW), "Adds a delay to every packet."),
    "Traffic takes a longer route because the direct link is down, or a backup saturates the \
     link. All packets arrive, but late.",
    |builder, table| {
        let effect = table.parse("by", values::range).map(|by| Effect {
            impairment: Impairment::Delay(by.low, by.high),
            subject: "packets".into(),
            fate: format!("are delayed by {}", amounts::drawn(by)),
        });
        impaired(builder, table, effect)
    },
);

static DELAY_WINDOW: Spec = spec(
    "a packet delay fault",
    &[
        required_key("on", Hosts, "The links, subnets or hosts whose packets are affected."),
        required_key("by", Range, "The delay that is added to each packet."),
    ],
);

pub(super) const DUPLICATE: Keyword<Fault> = table_keyword(
    key("duplicate", Table(&ODDS_WINDOW), "Duplicates packets with a given probability."),
    "Two switches are connected in a loop, or a wireless bridge retransmits packets that had \
     already arrived. Servers then respond twice.",
    |builder, table| by_odds(builder, table, Impairment::Duplicate, "are duplicated"),
);

/// An impairment, and the phrases that describe it.
struct Effect {
    impairment: Impairment,
    /// The affected datagrams, such as "5% of datagrams".
    subject: String,
    /// What happens to the datagrams, such as "are lost".
    fate: String,
}

/// Creates a fault that impairs datagrams on the links, subnets or hosts named by the key `on`.
///
/// `how` is `None` if the fault's own keys are invalid; `on` is checked all the same.
fn impaired(builder: &mut PlanBuilder<'_>, table: &Table, how: Option<Effect>) -> Option<Fault> {
    let (scopes, on) = scopes(builder, table.get("on")?)?;
    let Effect { impairment, subject, fate } = how?;
    let parts = Vec::from_iter(scopes.iter().filter_map(|scope| match *scope {
        RuleScope::Link(link) => Some(AffectedPart::Carrier(Carrier::Link(link))),
        RuleScope::Subnet(subnet) => Some(AffectedPart::Subnet(subnet)),
        RuleScope::Host(host) => Some(AffectedPart::Hosts(vec![HostId(host.0)])),
        _ => None,
    }));
    let fault = Fault::new(format!("{subject} on {on} {fate}"), move |hit, context| {
        for &scope in &scopes {
            hit.add_rule("", RuleEffect::Impair { scope, impairment }, context);
        }
        Undo::NOTHING
    });
    Some(fault.with_facts(parts))
}

/// Creates a fault that affects datagrams at random, with the probability given by the key `odds`
/// in `table`. `how` builds the impairment, and `fate` describes it for the user.
fn by_odds(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    how: fn(Odds) -> Impairment,
    fate: &str,
) -> Option<Fault> {
    let subject = |odds| format!("{} of packets", amounts::odds(odds));
    let effect = |odds| Effect { impairment: how(odds), subject: subject(odds), fate: fate.into() };
    impaired(builder, table, table.parse("odds", values::odds).map(effect))
}

/// Reads the effect of a `loss` fault that has the key `burst`.
fn bursts(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Effect> {
    let odds = table.parse("odds", values::odds)?;
    let length = u32::try_from(table.count("burst")?).ok().filter(|&length| length >= 2)?;
    let share = amounts::odds(odds);
    let Some(model) = BurstLoss::new(odds, length) else {
        let message = format!("bursts of {length} packets cannot lose {share} of all packets");
        let hint = format!(
            "at least one packet passes between two bursts, so `odds` can be at most {length}/{}",
            u64::from(length) + 1
        );
        builder.out.refuse(table.span("burst"), message, hint);
        return None;
    };
    Some(Effect {
        impairment: Impairment::Bursts(model),
        subject: format!("{share} of packets"),
        fate: format!("are lost, in bursts of {length} on average"),
    })
}

/// Reads the places where a fault impairs packets. `node` must list only links, only subnets or
/// only hosts. Returns a rule scope for each place, and a description of the whole list.
fn scopes(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<(Vec<RuleScope>, String)> {
    let names: Vec<&str> = node.items().iter().filter_map(Item::text).collect();
    let link = |n: &&str| builder.network_part("link", n).is_some();
    if !names.is_empty() && names.iter().all(link) {
        let (links, description) = builder.target_links(node);
        return Some((links.into_iter().map(RuleScope::Link).collect(), description));
    }
    let subnets: Vec<_> = names.iter().filter_map(|n| builder.subnet_named(n)).collect();
    if !names.is_empty() && subnets.len() == names.len() {
        let description =
            Vec::from_iter(subnets.iter().map(|s| builder.describer().subnet(*s))).join(" and ");
        return Some((subnets.into_iter().map(RuleScope::Subnet).collect(), description));
    }
    if let Some(text) = names.iter().find(|n| link(n) || builder.subnet_named(n).is_some()) {
        let message =
            format!("`{text}` cannot be listed here: links, subnets and hosts cannot be mixed");
        builder.out.refuse(node.span, message, "write a separate fault for each kind");
        return None;
    }
    // The name matches nothing, so suggest from hosts, links and subnets alike.
    if let Some(text) = names.iter().find(|name| !builder.means_hosts(name)) {
        let known = builder.entity_names().into_iter();
        let diagnostic =
            Diagnostic::new(node.span, format!("unknown link, subnet or host `{text}`"));
        builder.out.add(diagnostic.suggest(nearest(text, known)));
        return None;
    }
    let hosts = builder.host_set(node);
    let description = format!("the way to and from {}", builder.describer().hosts(&hosts));
    (!hosts.is_empty())
        .then(|| (hosts.iter().map(|h| RuleScope::Host(ActorId(h.0))).collect(), description))
}
