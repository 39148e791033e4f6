//! The `partition` fault: nothing passes between two sides, in both directions or in one.

use super::*;
use crate::document::Toml;
use winstorm_base::ActorId;
use winstorm_sim::net::{SideMembers, SubnetId};

pub(super) const PARTITION: Keyword<Fault> = keyword(
    key("partition", Either(SYNTAXES), "Two sides cannot talk."),
    "A firewall rule or a wrong route parts two groups of machines, though each of them is well and every cable \
     is in.",
    |build, entry| partition(build, &entry.node),
);

/// The accepted syntaxes: a list of two sides, or a table.
const SYNTAXES: &[Kind] = &[List(&Hosts), Table(&SIDES)];

static SIDES: Spec = spec(
    "a partition",
    &[
        required_key("from", Hosts, "One side: subnets or hosts."),
        required_key("to", Hosts, "The other side."),
        key("one_way", Switch, "Whether only that direction is cut. Default false."),
    ],
);

/// A side of a partition or filter: the hosts currently on `subnets`, plus `hosts` (sorted)
/// wherever they are.
#[derive(Default)]
pub(super) struct Side {
    subnets: Vec<SubnetId>,
    hosts: Vec<HostRef>,
}

fn partition(build: &mut PlanBuilder<'_>, node: &Item) -> Option<Fault> {
    let (from_node, to_node, one_way) = match &node.value {
        Toml::List(items) => {
            let [from, to] = items.as_slice() else {
                build.report_error(node.span, "a partition has two sides");
                return None;
            };
            (from, to, false)
        }
        Toml::Table(table) => {
            let one_way = table.is_on("one_way");
            (table.get("from")?, table.get("to")?, one_way)
        }
        _ => return None,
    };
    let (from, to) = (Side::read(build, from_node), Side::read(build, to_node));
    let mut hosts = build.plan.host_refs();
    if let Some(host) = hosts.find(|&host| from.has(host, build) && to.has(host, build)) {
        let name = build.plan.hosts[host.index()].name.clone();
        build.report_error(to_node.span, format!("host `{name}` is on both sides"));
    }
    let (arrow, words) =
        (if one_way { "does not reach" } else { "is cut off from" }, build.describer());
    let says = format!("{} {arrow} {}", from.describe(&words), to.describe(&words));
    Some(Fault::new(says, move |hit, stage| {
        let (from, to) = (from.members(), to.members());
        hit.add_rule("", RuleEffect::Partition { from, to, both_ways: !one_way }, stage);
        Undo::NOTHING
    }))
}

impl Side {
    pub(super) fn read(build: &mut PlanBuilder<'_>, node: &Item) -> Side {
        let mut side = Side::default();
        for item in node.items() {
            let Some(text) = item.text() else { continue };
            match build.subnet_named(text.trim_start_matches("subnet ")) {
                Some(subnet) => side.subnets.push(subnet),
                None => side.hosts.extend(build.select(text, item.span).unwrap_or_default()),
            }
        }
        side.hosts.sort();
        side.hosts.dedup();
        side
    }

    fn has(&self, host: HostRef, build: &PlanBuilder<'_>) -> bool {
        let subnet = build.plan.hosts[host.index()].subnet;
        self.hosts.binary_search(&host).is_ok() || self.subnets.contains(&subnet)
    }

    pub(super) fn describe(&self, words: &Describer<'_>) -> String {
        let hosts = (!self.hosts.is_empty()).then(|| words.hosts(&self.hosts));
        let subnets = self.subnets.iter().map(|&subnet| words.subnet(subnet));
        subnets.chain(hosts).collect::<Vec<_>>().join(" and ")
    }

    pub(super) fn members(&self) -> SideMembers {
        SideMembers {
            subnets: self.subnets.clone(),
            hosts: self.hosts.iter().map(|host| ActorId(host.0)).collect(),
        }
    }
}
