//! The probes of lookups and registrations.

use super::conditions::registration_of;
use crate::keys::nbt::lookups::{OneLookupKeys, look_up, program};
use crate::keys::nbt::possible_holders::LookedUpNames;
use winstorm_language::Keys;
use winstorm_language::document::Table;
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_scenario::{
    ActionContext, Keyword, PerformsLookups, PlanBuilder, Probe, ProbeSource, keyword,
    table_keyword,
};

/// The probes for lookups and registrations.
pub(crate) const PROBES: &[Keyword<Probe>] = &[
    keyword(
        key("success", Hosts, "Samples the percentage of lookups by these hosts that succeed."),
        "The share of attempts that find the computer that a user wants. Users complain when it \
         drops.",
        |builder, entry| {
            let hosts = builder.host_set(&entry.node);
            let description =
                format!("successful lookups by {}", builder.describer().hosts(&hosts));
            Some(Probe::new(description, "%", ProbeSource::Successes(hosts)))
        },
    ),
    keyword(
        key(
            "registered",
            Hosts,
            "Samples the percentage of these hosts that have registered all their names. A host \
             that uses WINS counts only while one of its servers has its computer names stored.",
        ),
        "The share of computers that can be found under all their names, for example after a \
         morning boot storm.",
        |builder, entry| {
            let hosts = builder.host_set(&entry.node);
            let who = builder.describer().hosts(&hosts);
            let look = ProbeSource::Share(registration_of(builder, hosts));
            Some(Probe::new(format!("share of {who} with all names registered"), "%", look))
        },
    ),
    table_keyword(
        key(
            "lookup",
            Table(OneLookupKeys::SPEC),
            "Looks up a name at each sample and records how long the lookup takes.",
        ),
        "A monitoring tool looks up the same name repeatedly and records the response time.",
        lookup_probe,
    ),
];

fn lookup_probe(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Probe> {
    let keys = OneLookupKeys::read(table);
    let node = keys.on?;
    let hosts = builder.host_set(node);
    if hosts.len() > 1 {
        builder.report_error(node.span, "a lookup probe needs exactly one host");
    }
    let target = keys.name.resolve(builder);
    let host = *hosts.first()?;
    let target = target?;
    let description =
        format!("time for {} to resolve {}", builder.describer().host(host), target.name);
    let by = program(builder, &keys.caller, &hosts, &[target]);
    let ask =
        Box::new(move |context: &mut ActionContext<'_>| look_up(context, host, target, by, false));
    let mut probe = Probe::new(description, "s", ProbeSource::Lookup(host, target.name, ask));
    probe.facts.add(PerformsLookups);
    probe.facts.add(LookedUpNames(vec![target]));
    Some(probe)
}
