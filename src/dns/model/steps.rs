//! The steps of the DNS plugin.

use super::client::ResolverService;
use super::zones::SET_ZONE;
use winstorm_language::grammar::{Kind, key};
use winstorm_scenario::{Keyword, Step, keyword, unavailable_reason};

pub(super) static STEPS: &[Keyword<Step>] = &[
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
];
