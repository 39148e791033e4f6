//! The `loss`, `delay` and `duplicate` faults: datagrams are impaired on some links, on some
//! subnets, or to and from some hosts.

use crate::lower::{NetworkPart, PlanBuilder};
use crate::plan::choice::PartChoice;
use crate::plan::facts::AffectedPart;
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, table_keyword};
use crate::runtime::occurrence::Undo;
use crate::wording::amounts;
use crate::world::target::Selection;
use winstorm_base::{ActorId, DurationRange, Odds};
use winstorm_language::diagnose::{Diagnostic, nearest};
use winstorm_language::document::Item;
use winstorm_language::grammar::{Kind, key};
use winstorm_language::{Keys, Spanned, expand};
use winstorm_sim::HostId;
use winstorm_sim::net::{BurstLoss, Carrier, Impairment, RuleEffect, RuleScope, SubnetId};

#[derive(Keys)]
struct PlaceKeys<'a> {
    /// The links, subnets or hosts whose packets are affected.
    #[key(required, kind = Hosts)]
    on: Option<&'a Item>,
}

#[derive(Keys)]
#[keys(table = "a packet loss fault")]
struct LossKeys<'a> {
    #[key(flatten)]
    place: PlaceKeys<'a>,
    /// The probability that a packet is lost.
    #[key(required)]
    odds: Option<Odds>,
    /// The mean number of consecutive packets that are lost together; `odds` remains the overall
    /// share of lost packets. Default: each packet is lost independently.
    #[key(range = 2..=1_000_000)]
    burst: Spanned<'a, Option<u32>>,
}

pub(super) const LOSS: Keyword<Fault> = table_keyword(
    key(
        "loss",
        Kind::Table(LossKeys::SPEC),
        "Drops packets with a given probability, singly or in bursts.",
    ),
    "A bad cable, a congested link or a weak wireless signal loses some packets, so senders must \
     retransmit.",
    |builder, table| {
        let keys = LossKeys::read(table);
        let effect = if keys.burst.is_present() {
            bursts(builder, &keys)
        } else {
            keys.odds.map(|odds| by_odds(odds, Impairment::Loss, "are lost"))
        };
        impaired(builder, &keys.place, effect)
    },
);

#[derive(Keys)]
#[keys(table = "a packet delay fault")]
struct DelayKeys<'a> {
    #[key(flatten)]
    place: PlaceKeys<'a>,
    /// The delay that is added to each packet.
    #[key(required)]
    by: Option<DurationRange>,
}

pub(super) const DELAY: Keyword<Fault> = table_keyword(
    key("delay", Kind::Table(DelayKeys::SPEC), "Adds a delay to every packet."),
    "Traffic takes a longer route because the direct link is down, or a backup saturates the \
     link. All packets arrive, but late.",
    |builder, table| {
        let keys = DelayKeys::read(table);
        let effect = keys.by.map(|by| Effect {
            impairment: Impairment::Delay(by.low, by.high),
            subject: "packets".into(),
            fate: format!("are delayed by {}", amounts::drawn(by)),
        });
        impaired(builder, &keys.place, effect)
    },
);

#[derive(Keys)]
#[keys(table = "a packet duplication fault")]
struct DuplicateKeys<'a> {
    #[key(flatten)]
    place: PlaceKeys<'a>,
    /// The probability that a packet is affected.
    #[key(required)]
    odds: Option<Odds>,
}

pub(super) const DUPLICATE: Keyword<Fault> = table_keyword(
    key(
        "duplicate",
        Kind::Table(DuplicateKeys::SPEC),
        "Duplicates packets with a given probability.",
    ),
    "Two switches are connected in a loop, or a wireless bridge retransmits packets that had \
     already arrived. Servers then respond twice.",
    |builder, table| {
        let keys = DuplicateKeys::read(table);
        let effect = keys.odds.map(|odds| by_odds(odds, Impairment::Duplicate, "are duplicated"));
        impaired(builder, &keys.place, effect)
    },
);

/// An impairment, and the phrases that describe it.
struct Effect {
    impairment: Impairment,
    /// The affected datagrams, such as "5% of datagrams".
    subject: String,
    /// The effect on the datagrams, such as "are lost".
    fate: String,
}

/// Creates a fault that impairs datagrams on the links, subnets or hosts named by the key `on`.
///
/// `effect` is `None` if the fault's own keys are invalid; `on` is checked all the same.
fn impaired(
    builder: &mut PlanBuilder<'_>,
    place: &PlaceKeys<'_>,
    effect: Option<Effect>,
) -> Option<Fault> {
    let (selection, names) = builder.split_selection(place.on?);
    let (scopes, on) = scopes(builder, &names, &selection)?;
    let Effect { impairment, subject, fate } = effect?;
    let plan = &builder.plan;
    let candidates = scopes.iter().map(|scope| match *scope {
        RuleScope::Link(link) => {
            (plan.links[link.index()].name.clone(), AffectedPart::Carrier(Carrier::Link(link)))
        }
        RuleScope::Subnet(subnet) => {
            (plan.subnets[subnet.index()].name.clone(), AffectedPart::Subnet(subnet))
        }
        RuleScope::Host(ActorId(host)) => {
            (plan.name_of(HostId(host)).into(), AffectedPart::Hosts(vec![HostId(host)]))
        }
        _ => unreachable!("a place is a link, a subnet or a host"),
    });
    let choice = PartChoice::new(selection, candidates.collect());
    let fault = Fault::new(format!("{subject} on {on} {fate}"), move |hit, context| {
        for scope in hit.selected(&scopes) {
            hit.add_rule("", RuleEffect::Impair { scope, impairment }, context);
        }
        Undo::NOTHING
    });
    Some(fault.on_parts(choice))
}

/// Returns an effect that hits each datagram with the probability `odds`.
fn by_odds(odds: Odds, impairment: fn(Odds) -> Impairment, fate: &str) -> Effect {
    let subject = format!("{} of packets", amounts::odds(odds));
    Effect { impairment: impairment(odds), subject, fate: fate.into() }
}

/// Reads the effect of a `loss` fault that has the key `burst`.
fn bursts(builder: &mut PlanBuilder<'_>, keys: &LossKeys<'_>) -> Option<Effect> {
    let odds = keys.odds?;
    let length = keys.burst.value?;
    let share = amounts::odds(odds);
    let Some(model) = BurstLoss::new(odds, length) else {
        let message = format!("bursts of {length} packets cannot lose {share} of all packets");
        let hint = format!(
            "at least one packet passes between two bursts, so `odds` can be at most {length}/{}",
            u64::from(length) + 1
        );
        builder.out.refuse(keys.burst.span(), message, hint);
        return None;
    };
    Some(Effect {
        impairment: Impairment::Bursts(model),
        subject: format!("{share} of packets"),
        fate: format!("are lost, in bursts of {length} on average"),
    })
}

/// Returns whether `text` is the name of a part of this `kind`, or a pattern for such parts that matches no
/// host.
fn means_part(text: &str, kind: NetworkPart, builder: &PlanBuilder<'_>) -> bool {
    if !text.contains(['*', '{']) {
        return builder.network_part(kind, text).is_some();
    }
    // The first member of a template stands for all.
    let first = expand::expand_first(text, 1).ok().and_then(|names| names.into_iter().next());
    let pattern = first.as_ref().map_or(text, |first| &first.name);
    builder.network_part_names(kind).iter().any(|name| expand::matches(pattern, name))
        && !builder.plan.hosts.iter().any(|host| expand::matches(pattern, &host.name))
}

/// Reads the places where a fault impairs packets. `node` must list only links, only subnets or
/// only hosts. Returns a rule scope for each place, and a description of the `selection` among them.
fn scopes(
    builder: &mut PlanBuilder<'_>,
    node: &Item,
    selection: &Selection,
) -> Option<(Vec<RuleScope>, String)> {
    let names: Vec<&str> = node.items().iter().filter_map(Item::text).collect();
    let link = |name: &&str| means_part(name, NetworkPart::Link, builder);
    let subnet = |name: &&str| means_part(name, NetworkPart::Subnet, builder);
    if !names.is_empty() && names.iter().all(link) {
        let (links, description) = builder.target_links(node);
        return Some((
            links.into_iter().map(RuleScope::Link).collect(),
            selection.describe(description),
        ));
    }
    if !names.is_empty() && names.iter().all(subnet) {
        let subnets = builder.network_parts_in(node, NetworkPart::Subnet).into_iter().map(SubnetId);
        let description =
            Vec::from_iter(subnets.clone().map(|s| builder.describer().subnet(s))).join(" and ");
        return Some((subnets.map(RuleScope::Subnet).collect(), selection.describe(description)));
    }
    if let Some(text) = names.iter().find(|name| link(name) || subnet(name)) {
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
    let description =
        format!("the way to and from {}", selection.describe(builder.describer().hosts(&hosts)));
    (!hosts.is_empty())
        .then(|| (hosts.iter().map(|h| RuleScope::Host(ActorId(h.0))).collect(), description))
}
