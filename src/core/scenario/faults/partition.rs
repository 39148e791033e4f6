//! The `partition` fault: nothing passes between two sides, in both directions or in one.

use crate::lower::PlanBuilder;
use crate::plan::facts::{AffectedPart, PartitionSides, PartitionedHosts};
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, keyword};
use crate::runtime::occurrence::Undo;
use crate::wording::describer::Describer;
use crate::world::target::{HostTarget, Selection};
use winstorm_base::ActorId;
use winstorm_language::Keys;
use winstorm_language::document::{Item, Toml};
use winstorm_language::grammar::{Kind, key};
use winstorm_sim::net::{RuleEffect, SideMembers, SubnetId};
use winstorm_sim::{HostId, World};

pub(super) const PARTITION: Keyword<Fault> = keyword(
    key(
        "partition",
        Kind::Either(SYNTAXES),
        "Drops all packets between two groups of hosts. A side can also be a role, such as \
         `owner-of GROUP` or `all but owner-of GROUP`, for the hosts that have it when the fault begins.",
    ),
    "A firewall rule or a wrong route separates two groups of computers, although all of them are \
     running and every cable is connected.",
    |builder, entry| partition(builder, &entry.node),
);

/// The accepted syntaxes: a list of two sides, or a table.
const SYNTAXES: &[Kind] = &[Kind::List(&Kind::Hosts), Kind::Table(PartitionKeys::SPEC)];

#[derive(Keys)]
#[keys(table = "a partition")]
struct PartitionKeys<'a> {
    /// The subnets or hosts on one side of the partition.
    #[key(required, kind = Hosts)]
    from: Option<&'a Item>,
    /// The subnets or hosts on the other side of the partition.
    #[key(required, kind = Hosts)]
    to: Option<&'a Item>,
    /// Whether only packets from `from` to `to` are dropped.
    #[key(default = false)]
    one_way: bool,
}

/// One side of a network partition or packet filter. The side consists of the hosts that are
/// currently on one of `subnets`, and of the hosts in the sorted list `hosts` regardless of their
/// subnet. A side with a `role` has nothing else.
#[derive(Default)]
pub(super) struct Side {
    subnets: Vec<SubnetId>,
    hosts: Vec<HostId>,
    role: Option<HostTarget>,
}

fn partition(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<Fault> {
    let PartitionKeys { from, to, one_way } = match &node.value {
        Toml::List(items) => {
            let [from, to] = items.as_slice() else {
                builder.report_error(node.span, "a partition must have exactly two sides");
                return None;
            };
            PartitionKeys { from: Some(from), to: Some(to), one_way: false }
        }
        Toml::Table(table) => PartitionKeys::read(table),
        _ => return None,
    };
    let (from_node, to_node) = (from?, to?);
    let from = Side::read(builder, from_node);
    let to = Side::read(builder, to_node);
    // Unless the sides share a subnet, a host that is on both is named by at least one.
    let shares_subnet = from.subnets.iter().any(|subnet| to.subnets.contains(subnet));
    let named = from.hosts.iter().chain(&to.hosts).copied();
    let hosts = named.chain(builder.plan.host_refs().take_while(|_| shares_subnet));
    let on_both_sides = hosts.filter(|&host| from.has(host, builder) && to.has(host, builder));
    if let Some(host) = on_both_sides.min() {
        let name = builder.plan.name_of(host);
        builder.report_error(to_node.span, format!("host `{name}` is on both sides"));
    }
    let describer = builder.describer();
    let senders = from.describe(&describer);
    let receivers = to.describe(&describer);
    if from.role.is_some() && senders == receivers {
        builder.report_error(to_node.span, "both sides have the same role");
    }
    let description = if from.has_role() && one_way {
        format!("no packets reach {receivers} from {senders}")
    } else if from.has_role() {
        format!("the network separates {receivers} from {senders}")
    } else if one_way {
        format!("{senders} cannot reach {receivers}")
    } else if from.hosts.len() + from.subnets.len() == 1 {
        format!("{senders} is cut off from {receivers}")
    } else {
        format!("{senders} are cut off from {receivers}")
    };
    let sides = [from.parts(), to.parts()];
    let named = PartitionedHosts([&from.hosts[..], &to.hosts].concat());
    let hosts = Side::first_role([&from, &to]);
    let fault = Fault::new(description, move |hit, context| {
        let (from, to) = (from.members(context.world), to.members(context.world));
        if from == to {
            hit.no_effect_reason = Some("on both sides");
        }
        hit.add_rule("", RuleEffect::Partition { from, to, both_ways: !one_way }, context);
        Undo::NOTHING
    });
    let fault = Fault { hosts, ..fault }.with_facts(sides.concat()).with_facts(vec![named]);
    Some(fault.with_facts(vec![PartitionSides(sides)]))
}

impl Side {
    pub(super) fn read(builder: &mut PlanBuilder<'_>, node: &Item) -> Side {
        let mut side = Side::default();
        for item in node.items() {
            let Some(text) = item.text() else { continue };
            if let Some(target) = builder.plugin_target(item, node) {
                match target {
                    Ok(HostTarget { hosts, selection: Selection::All }) => side.hosts.extend(hosts),
                    role => side.role = role.ok(),
                }
                continue;
            }
            match builder.subnet_named(text.trim_start_matches("subnet ")) {
                Some(subnet) => side.subnets.push(subnet),
                None => side.hosts.extend(builder.select(text, item.span).unwrap_or_default()),
            }
        }
        side.hosts.sort();
        side.hosts.dedup();
        side
    }

    /// Returns the first role that `sides` name. As the target of the fault, it makes reports say which
    /// hosts had the role. They name those after the description, which should therefore end with the role.
    pub(super) fn first_role<'a>(sides: impl IntoIterator<Item = &'a Side>) -> Option<HostTarget> {
        sides.into_iter().find_map(|side| side.role.clone())
    }

    pub(super) fn has_role(&self) -> bool {
        self.role.is_some()
    }

    fn has(&self, host: HostId, builder: &PlanBuilder<'_>) -> bool {
        let subnet = builder.plan.hosts[host.index()].subnet;
        self.hosts.binary_search(&host).is_ok() || self.subnets.contains(&subnet)
    }

    pub(super) fn describe(&self, describer: &Describer<'_>) -> String {
        if let Some(role) = &self.role {
            return describer.target(role);
        }
        let hosts = (!self.hosts.is_empty()).then(|| describer.hosts(&self.hosts));
        let subnets = self.subnets.iter().map(|&subnet| describer.subnet(subnet));
        subnets.chain(hosts).collect::<Vec<_>>().join(" and ")
    }

    pub(super) fn parts(&self) -> Vec<AffectedPart> {
        let subnets = self.subnets.iter().copied().map(AffectedPart::Subnet);
        subnets.chain([AffectedPart::Hosts(self.hosts.clone())]).collect()
    }

    /// Returns the present members of the side.
    pub(super) fn members(&self, world: &World) -> SideMembers {
        let in_role = self.role.as_ref().map_or(Vec::new(), |role| role.resolve(&[], world));
        let hosts = self.hosts.iter().chain(&in_role).map(|host| ActorId(host.0)).collect();
        SideMembers { subnets: self.subnets.iter().copied().collect(), hosts }
    }
}
