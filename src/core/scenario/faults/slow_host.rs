//! The `slow_host` fault: a server's processor takes longer by a factor. If several such faults
//! overlap, the largest factor applies.

use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, table_keyword};
use crate::runtime::occurrence::Undo;
use winstorm_language::Keys;
use winstorm_language::document::Item;
use winstorm_language::grammar::{Kind, key};
use winstorm_sim::Slowdown;

#[derive(Keys)]
#[keys(table = "a slow host")]
struct SlowHostKeys<'a> {
    /// The servers whose processors are slow.
    #[key(required, kind = Hosts)]
    on: Option<&'a Item>,
    /// The factor by which processing times are multiplied.
    #[key(required, range = 2..=100_000)]
    factor: Option<u32>,
}

pub(super) const SLOW_HOST: Keyword<Fault> = table_keyword(
    key(
        "slow_host",
        Kind::Table(SlowHostKeys::SPEC),
        "Multiplies the processing times of servers, which the host key `cpu` sets.",
    ),
    "A runaway process or a virus scan takes most of the processor, or a virtual machine shares an \
     overloaded host. The server still responds, but late, and its queues grow.",
    |builder, table| {
        let keys = SlowHostKeys::read(table);
        let hosts = builder.target(keys.on?)?;
        let factor = keys.factor?;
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
            let now = context.now();
            for &host in &hit.hosts {
                context.world.slow_down_cpu(host, Slowdown { factor, until: hit.until }, now);
            }
            Undo::NOTHING
        });
        Some(Fault { hosts: Some(hosts), ..fault })
    },
);
