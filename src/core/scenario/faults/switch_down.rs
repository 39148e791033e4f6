//! The `switch_down` fault: the hosts on a switch can reach no other host, including each other.

use crate::plan::facts::AffectedPart;
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, keyword};
use crate::runtime::occurrence::Undo;
use crate::world::failure_domain::FailureDomainKind;
use winstorm_base::{ActorId, SortedSet};
use winstorm_language::grammar::{Kind, key};
use winstorm_sim::HostId;
use winstorm_sim::net::{RuleEffect, SideMembers, SubnetId};

pub(super) const SWITCH_DOWN: Keyword<Fault> = keyword(
    key(
        "switch_down",
        Kind::Refs("switch"),
        "Disconnects the hosts whose key `switch` names this switch from all other hosts, \
         including each other.",
    ),
    "A switch fails, or restarts after a firmware update. The computers that are plugged into it \
     keep running.",
    |builder, entry| {
        let mut hosts = SortedSet::new();
        let mut names = Vec::new();
        for item in entry.node.items() {
            let name = item.text()?;
            let found = builder.hosts_of_domain(FailureDomainKind::Switch, name, item.span);
            hosts.extend(found.into_iter().flatten().map(|host| ActorId(host.0)));
            names.push(name);
        }
        if names.is_empty() {
            builder.report_error(entry.node.span, "expected at least one switch");
        }
        let subnets = (0..builder.plan.subnets.len() as u32).map(SubnetId).collect();
        let parts = vec![AffectedPart::Hosts(hosts.iter().map(|host| HostId(host.0)).collect())];
        let from = SideMembers { hosts: hosts.clone(), ..SideMembers::default() };
        let to = SideMembers { subnets, ..SideMembers::default() };
        let effect = RuleEffect::Partition { from, to, both_ways: true };
        let fault =
            Fault::new(format!("switch {} is down", names.join(", ")), move |hit, context| {
                hit.add_rule("", effect.clone(), context);
                let hosts = hosts.clone();
                Undo::by(move |_, context| {
                    let now = context.now();
                    for &host in &hosts {
                        context.world.net.restart_arp(host, now);
                    }
                })
            });
        Some(fault.with_facts(parts))
    },
);
