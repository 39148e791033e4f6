//! Steps that boot, shut down and move hosts.

use crate::lower::PlanBuilder;
use crate::plan::facts::{Boots, Moves};
use crate::plan::step::Step;
use crate::plugin::keyword::{Keyword, keyword, table_keyword};
use crate::runtime::action_context::unavailable_reason;
use std::net::Ipv4Addr;
use winstorm_language::document::{Item, Table};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_language::{Keys, Spanned};
use winstorm_sim::{HostId, HostState, World};

/// The host step keywords, most common first.
pub(super) const STEPS: &[Keyword<Step>] = &[
    table_keyword(
        key("roam", Table(RoamKeys::SPEC), "Moves hosts to another subnet."),
        "A user carries a laptop to another building, or an office moves. The computer gets a new \
         IP address, and clients that cached the old address cannot reach it.",
        roam,
    ),
    keyword(
        key("shut_down", Hosts, "Shuts hosts down cleanly, so that they release their names."),
        "A user chooses \"Shut down\". Services stop in order, and the computer releases its \
         names.",
        |builder, entry| {
            let hosts = builder.host_set(&entry.node);
            let description = format!("{} shut down cleanly", builder.describer().hosts(&hosts));
            let why_not = |host, world: &World| {
                if is_on(host, world) { None } else { unavailable_reason(host, world) }
            };
            let step = Step::at_each(&hosts, description, why_not, |host, context| {
                context.world.shut_down(host, context.sched);
            });
            let all_down = move |world: &World| hosts.iter().all(|&host| !world.host(host).is_up());
            Some(step.with_removal_check(all_down))
        },
    ),
    keyword(
        key("boot", Hosts, "Powers on hosts that are off or hung."),
        "A user presses the power button. A computer that is hung is powered off first.",
        |builder, entry| {
            let hosts = builder.host_set(&entry.node);
            let description = format!("{} powered on", builder.describer().hosts(&hosts));
            let why_not = |host, world: &World| is_on(host, world).then_some("is already on");
            let step =
                Step::at_each(&hosts, description, why_not, |host, context| context.power_on(host));
            Some(step.with_fact(Boots(hosts)))
        },
    ),
];

#[derive(Keys)]
#[keys(table = "a move")]
struct RoamKeys<'a> {
    /// The hosts to move to another subnet.
    #[key(required, kind = Hosts)]
    on: Option<&'a Item>,
    /// The subnet to which the hosts move.
    #[key(required, kind = Ref("subnet"))]
    to: Option<&'a Item>,
    /// The new IP address, if only one host moves. It can be one that the host has had, or that another
    /// host has left in an earlier step. Default: the next address that no host has had.
    address: Spanned<'a, Option<Ipv4Addr>>,
}

fn roam(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = RoamKeys::read(table);
    let hosts = builder.host_set(keys.on?);
    let to_node = keys.to?;
    let to = builder.subnet(to_node)?;
    let mut addresses = Vec::new();
    if let Some(node) = keys.address.item() {
        let address = keys.address.value?;
        if hosts.len() > 1 {
            builder.report_error(node.span, "`address` cannot be used when several hosts move");
        }
        if hosts.iter().any(|host| builder.plan.hosts[host.index()].address.is_unspecified()) {
            builder.report_error(
                node.span,
                "`address` cannot be used for a host that obtains its address automatically",
            );
        }
        if let Some(&host) = hosts.first() {
            builder.move_to_address(host, to, address, node.span);
        }
        addresses.push(address);
    } else {
        for host in &hosts {
            if builder.plan.hosts[host.index()].address.is_unspecified() {
                // The host obtains its own address on the new subnet.
                addresses.push(Ipv4Addr::UNSPECIFIED);
                continue;
            }
            let Some(address) = builder.move_to_free_address(*host, to, to_node.span) else {
                break;
            };
            addresses.push(address);
        }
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
            if context.world.roam(*host, to, address, context.sched).is_err() {
                let name = context.plan.name_of(*host);
                context.note(format!("{name} was not moved because {address} is in use"));
            }
        }
    });
    Some(step.with_fact(Moves))
}

fn is_on(host: HostId, world: &World) -> bool {
    matches!(world.host(host).state(), HostState::On | HostState::Booting)
}
