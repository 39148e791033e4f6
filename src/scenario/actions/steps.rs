//! Steps that boot, shut down and move hosts.

use crate::document::Table;
use crate::grammar::Kind::*;
use crate::grammar::{Spec, key, required_key, spec};
use crate::{
    Boots, HostRef, Keyword, Moves, PlanBuilder, Step, keyword, table_keyword, unavailable_reason,
    values,
};
use std::net::Ipv4Addr;
use winstorm_sim::{HostState, World};

/// The host step keywords, most common first.
pub(super) static STEPS: &[Keyword<Step>] = &[
    table_keyword(
        key("roam", Table(&ROAM), "Moves hosts to another subnet."),
        "Somebody carries a laptop to another building, or a client moves: the machine gets an \
         address there, and whoever remembers the old one does not find it.",
        roam,
    ),
    keyword(
        key("shut_down", Hosts, "Shuts hosts down cleanly."),
        "Somebody chooses \"Shut down\" and goes home: services end in order, and names are given \
         up.",
        |builder, entry| {
            let hosts = builder.host_set(&entry.node);
            let description = format!("{} shut down cleanly", builder.describer().hosts(&hosts));
            let why_not = |host, world: &World| {
                unavailable_reason(host, world).filter(|_| !is_on(host, world))
            };
            let step = Step::at_each(&hosts, description, why_not, |host, context| {
                context.world.shut_down(host.id(), context.sched);
            });
            let all_down = move |world: &World| hosts.iter().all(|it| !world.host(it.id()).is_up());
            Some(step.with_removal_check(all_down))
        },
    ),
    keyword(
        key("boot", Hosts, "Switches hosts on."),
        "Somebody presses the button. A machine that hangs is switched off first.",
        |builder, entry| {
            let hosts = builder.host_set(&entry.node);
            let description = format!("{} switched on", builder.describer().hosts(&hosts));
            let why_not = |host, world: &World| is_on(host, world).then_some("is on already");
            let step =
                Step::at_each(&hosts, description, why_not, |host, context| context.boot(host));
            Some(step.with_fact(Boots(hosts)))
        },
    ),
];

static ROAM: Spec = spec(
    "a move",
    &[
        required_key("host", Hosts, "Which hosts."),
        required_key("to", Ref("subnet"), "Where to."),
        key("address", Address, "The address there, of one host. Default: the next free."),
    ],
);

fn roam(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let hosts = builder.host_set(table.get("host")?);
    let to_node = table.get("to")?;
    let to = builder.subnet(to_node)?;
    let mut addresses = Vec::new();
    let given = table.get("address");
    if let Some(node) = given {
        let address = node.parse(values::address)?;
        if hosts.len() > 1 {
            builder.report_error(node.span, "one address is not enough for several hosts");
        }
        if hosts.iter().any(|host| builder.plan.hosts[host.index()].address.is_unspecified()) {
            builder.report_error(node.span, "the host finds its address there by itself");
        }
        if let Some(host) = hosts.first() {
            let owner = format!("host `{}`, moved", builder.plan.hosts[host.index()].name);
            builder.take_address(to, address, &owner, node.span);
        }
        addresses.push(address);
    }
    for host in hosts.iter().filter(|_| given.is_none()) {
        if builder.plan.hosts[host.index()].address.is_unspecified() {
            // The host obtains its own address on the new subnet.
            addresses.push(Ipv4Addr::UNSPECIFIED);
            continue;
        }
        let owner = format!("host `{}`, moved", builder.plan.hosts[host.index()].name);
        let Some(address) = builder.require_free_address(to, &owner, to_node.span) else { break };
        addresses.push(address);
    }
    let subnet = &builder.plan.subnets[to.index()].name;
    let there = match addresses.as_slice() {
        [one] if !one.is_unspecified() => format!("{one} on {subnet}"),
        _ => subnet.clone(),
    };
    let description = format!("{} moves to {there}", builder.describer().hosts(&hosts));
    let step = Step::new(description, move |context| {
        for (host, &address) in hosts.iter().zip(&addresses) {
            // If another host has taken the address in the meantime, this host stays where it is.
            if context.world.roam(host.id(), to, address, context.sched).is_err() {
                let name = context.plan.name_of(*host);
                context.note(format!("{name} stays where it is: {address} is taken"));
            }
        }
    });
    Some(step.with_fact(Moves))
}

fn is_on(host: HostRef, world: &World) -> bool {
    matches!(world.host(host.id()).state(), HostState::On | HostState::Booting)
}
