//! The steps of the DNS plugin.

use super::zones::SET_ZONE;
use crate::host::client::ResolverService;
use crate::host::server::DnsService;
use winstorm_language::grammar::{Kind, key};
use winstorm_scenario::{Keyword, Step, keyword, unavailable_reason};
use winstorm_sim::World;

pub(crate) const STEPS: &[Keyword<Step>] = &[
    SET_ZONE,
    keyword(
        key("llmnr_off", Kind::Hosts, "Disables LLMNR on these hosts. mDNS is not affected."),
        "An administrator enables the policy \"Turn off multicast name resolution\".",
        |builder, entry| {
            let hosts = builder.host_set(&entry.node);
            let description = format!("LLMNR is disabled on {}", builder.describer().hosts(&hosts));
            Some(Step::at_each(&hosts, description, unavailable_reason, |host, context| {
                context.world.with(host, context.sched, ResolverService::disable_llmnr);
            }))
        },
    ),
    keyword(
        key("flush_dns", Kind::Hosts, "Empties the DNS caches of these clients and servers."),
        "A user runs `ipconfig /flushdns`, so that the next lookup asks the server again. On a \
         server, an administrator also runs `Clear-DnsServerCache` or `rndc flush`.",
        |builder, entry| {
            let hosts = builder.host_set(&entry.node);
            let description =
                format!("the DNS cache of {} is flushed", builder.describer().hosts(&hosts));
            let why_not = |host, world: &World| {
                let machine = world.host(host);
                let uses_dns = machine.service::<ResolverService>().is_some()
                    || machine.service::<DnsService>().is_some();
                if uses_dns { unavailable_reason(host, world) } else { Some("does not use DNS") }
            };
            Some(Step::at_each(&hosts, description, why_not, |host, context| {
                context.world.with(host, context.sched, ResolverService::flush_caches);
                context.world.with(host, context.sched, DnsService::flush_cache);
            }))
        },
    ),
];
