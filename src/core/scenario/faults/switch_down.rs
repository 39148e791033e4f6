//! The `switch_down` fault: the hosts on a switch can reach no other host, including each other.

use crate::lower::PlanBuilder;
use crate::plan::choice::PartChoice;
use crate::plan::facts::AffectedPart;
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, keyword};
use crate::runtime::occurrence::Undo;
use crate::world::failure_domain::FailureDomainKind;
use winstorm_base::{ActorId, SortedSet};
use winstorm_language::document::Span;
use winstorm_language::expand::matches;
use winstorm_language::grammar::{Kind, key};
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
        let (selection, node) = builder.split_selection(&entry.node);
        if node.items().is_empty() {
            builder.report_error(node.span, "expected at least one switch");
        }
        let mut members = Vec::new();
        let mut candidates = Vec::new();
        for item in node.items() {
            for name in switches_named(item.text()?, item.span, builder) {
                let hosts = builder.hosts_of_domain(FailureDomainKind::Switch, &name, item.span);
                let hosts = hosts.unwrap_or_default();
                candidates.push((name, AffectedPart::Hosts(hosts.clone())));
                members.push(hosts);
            }
        }
        let choice = PartChoice::new(selection, candidates);
        let subnets = (0..builder.plan.subnets.len() as u32).map(SubnetId).collect();
        let to = SideMembers { subnets, ..SideMembers::default() };
        let fault = Fault::new(choice.describe_down("switch"), move |hit, context| {
            let hosts = hit.selected(&members).into_iter().flatten();
            let hosts = SortedSet::from_iter(hosts.map(|host| ActorId(host.0)));
            let from = SideMembers { hosts: hosts.clone(), ..SideMembers::default() };
            hit.add_rule(
                "",
                RuleEffect::Partition { from, to: to.clone(), both_ways: true },
                context,
            );
            Undo::by(move |_, context| {
                let now = context.now();
                for &host in &hosts {
                    context.world.net.restart_arp(host, now);
                }
            })
        });
        Some(fault.on_parts(choice))
    },
);

/// Expands a pattern or template to names of switches. Anything else is returned as it is.
fn switches_named(text: &str, span: Span, builder: &mut PlanBuilder<'_>) -> Vec<String> {
    let domains = &builder.plan.failure_domains;
    let switches = domains.iter().filter(|domain| domain.kind == FailureDomainKind::Switch);
    let names = switches.map(|switch| switch.name.to_string());
    let matching = Vec::from_iter(names.filter(|name| matches(text, name)));
    if !matching.is_empty() {
        return matching;
    }
    if !text.contains('{') {
        return vec![text.to_string()];
    }
    // Among more names than there are switches, one is unknown, and that is the error to report.
    let names = builder.template(text, domains.iter().count() + 1, span);
    names.into_iter().flatten().map(|made| made.name).collect()
}
