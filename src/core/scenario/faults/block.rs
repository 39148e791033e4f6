//! The `block` fault: drops packets to some ports, or broadcasts, from one side to the other, and
//! passes everything else.

use super::partition::Side;
use crate::lower::PlanBuilder;
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, table_keyword};
use crate::runtime::occurrence::Undo;
use winstorm_language::Keys;
use winstorm_language::document::{Item, Table};
use winstorm_language::grammar::{Kind, key};
use winstorm_sim::net::{PacketFilter, RuleEffect};

pub(super) const BLOCK: Keyword<Fault> = table_keyword(
    key(
        "block",
        Kind::Table(BlockKeys::SPEC),
        "Drops broadcasts, or packets sent to certain ports. As in `partition`, a side can be a role.",
    ),
    "A firewall blocks a port, or a computer with the wrong subnet mask ignores its neighbors' \
     broadcasts. Because `ping` still works, the network is rarely suspected.",
    block,
);

#[derive(Keys)]
#[keys(table = "a packet filter")]
struct BlockKeys<'a> {
    /// The subnets or hosts that do not receive the packets.
    #[key(required, kind = Hosts)]
    to: Option<&'a Item>,
    /// The subnets or hosts whose packets are dropped. Default: all senders.
    #[key(kind = Hosts)]
    from: Option<&'a Item>,
    /// The UDP and TCP destination ports to block. Default: all ports.
    #[key(kind = List(&Number(1, 65_535)))]
    ports: Vec<u16>,
    /// Whether only broadcasts are dropped, while unicast packets pass.
    #[key(default = false)]
    only_broadcasts: bool,
}

fn block(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Fault> {
    let BlockKeys { to, from, ports, only_broadcasts } = BlockKeys::read(table);
    let to = Side::read(builder, to?);
    let from = from.map(|node| Side::read(builder, node));
    if ports.is_empty() && !only_broadcasts {
        let hint = "add `ports` or `only_broadcasts`, or use `partition` to block all traffic";
        builder.out.refuse(
            table.start(),
            "this fault does not specify which packets to block",
            hint,
        );
    }
    let describer = builder.describer();
    let mut description = String::from(if only_broadcasts { "broadcasts" } else { "packets" });
    let senders = from
        .as_ref()
        .map(|from| format!(" from {}", from.describe(&describer)))
        .unwrap_or_default();
    // Reports append the hosts that had a role, so the role must end the description.
    let names_senders_last = from.as_ref().is_some_and(Side::has_role);
    if !names_senders_last {
        description += &senders;
    }
    if !ports.is_empty() {
        description +=
            &format!(" to port {}", Vec::from_iter(ports.iter().map(u16::to_string)).join(" or "));
    }
    description += &format!(" do not reach {}", to.describe(&describer));
    if names_senders_last {
        description += &senders;
    }
    let parts = to.parts();
    let hosts = Side::first_role(from.iter().chain([&to]));
    let fault = Fault::new(description, move |hit, context| {
        let from = from.as_ref().map(|side| side.members(context.world));
        let filter = PacketFilter {
            from,
            to: to.members(context.world),
            ports: ports.clone(),
            only_broadcasts,
        };
        hit.add_rule("", RuleEffect::Block(filter), context);
        Undo::NOTHING
    });
    Some(Fault { hosts, ..fault }.with_facts(parts))
}
