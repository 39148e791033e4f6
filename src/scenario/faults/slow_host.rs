//! The `slow_host` fault: a server's processor takes longer by a factor. If several such faults
//! overlap, the largest factor applies.

use super::*;

const SLOW: &str = "slow host";

pub(super) const SLOW_HOST: Keyword<Fault> = table_keyword(
    key(
        "slow_host",
        Table(&SLOWER),
        "Multiplies the processing times of servers, which the host key `cpu` sets.",
    ),
    "A runaway process or a virus scan takes most of the processor, or a virtual machine shares an \
     overloaded host. The server still responds, but late, and its queues grow.",
    |builder, table| {
        let hosts = builder.target(table.get("on")?);
        let factor = u32::try_from(table.count("factor")?).ok()?;
        let hosts = hosts?;
        let who = builder.describer().target(&hosts);
        let description = format!("the processor of {who} is {factor} times slower");
        let candidates = hosts.hosts.clone();
        builder.warn_no_effect_if(move |builder| {
            let plan = &builder.plan;
            let host = candidates
                .iter()
                .find(|host| !plan.hosts[host.index()].has_server || plan.runs_program(**host))?;
            let name = plan.name_of(*host);
            let message =
                format!("this fault has no effect on `{name}`, which uses no processor time");
            Some((
                message,
                "only some servers have a simulated processor; use `delay` for other hosts",
            ))
        });
        let fault = Fault::new(description, move |hit, context| {
            hit.slows_hosts = true;
            hit.for_each_host(context, move |host, begins, context| {
                context.hold(host, SLOW, factor, begins);
                let largest = context.held(host, SLOW).next_back();
                context.world.set_cpu_slowdown(host, largest.unwrap_or(1));
            })
        });
        Some(Fault { hosts: Some(hosts), ..fault })
    },
);

static SLOWER: Spec = spec(
    "a slow host",
    &[
        required_key("on", Hosts, "The servers whose processors are slow."),
        required_key(
            "factor",
            Number(2, 100_000),
            "The factor by which processing times are multiplied.",
        ),
    ],
);
