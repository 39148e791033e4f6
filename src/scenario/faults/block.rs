//! The `block` fault: drops packets to some ports, or broadcasts, from one side to the other, and
//! passes everything else.

use super::partition::Side;
use super::*;
use crate::parameters::Setting;
use winstorm_sim::net::PacketFilter;

pub(super) const BLOCK: Keyword<Fault> = table_keyword(
    key(
        "block",
        Table(&FILTER),
        "Drops broadcasts, or packets sent to certain ports. As in `partition`, a side can be a role.",
    ),
    "A firewall blocks a port, or a computer with the wrong subnet mask ignores its neighbors' \
     broadcasts. Because `ping` still works, the network is rarely suspected.",
    block,
);

static FILTER: Spec = spec(
    "a packet filter",
    &[
        required_key("to", Hosts, "The subnets or hosts that do not receive the packets."),
        key("from", Hosts, "The subnets or hosts whose packets are dropped. Default: all senders."),
        key(
            "ports",
            List(&Number(1, 65_535)),
            "The UDP and TCP destination ports to block. Default: all ports.",
        ),
        key(
            "only_broadcasts",
            Switch,
            "Whether only broadcasts are dropped, while unicast packets pass. Default: `false`.",
        ),
    ],
);

fn block(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Fault> {
    let to = Side::read(builder, table.get("to")?);
    let from = table.get("from").map(|node| Side::read(builder, node));
    let ports =
        Vec::from_iter(table.items("ports").iter().filter_map(u32::read).map(|port| port as u16));
    let only_broadcasts = table.is_on("only_broadcasts");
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
    let (parts, hosts) = (to.parts(), Side::first_role(from.iter().chain([&to])));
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
