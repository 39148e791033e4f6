//! Workloads that boot, shut down and move clients. Each host has its own random number stream.

use crate::lower::pace::PeriodKeys;
use crate::lower::{NetworkPart, PlanBuilder};
use crate::plan::facts::Moves;
use crate::plan::workload::{NextWork, Work, Workload};
use crate::plugin::keyword::{Keyword, table_keyword};
use crate::wording::amounts;
use crate::world::types::WorkloadRef;
use crate::world::world_plan::Boot;
use std::ops;
use winstorm_base::{DurationRange, RngStream, SimDuration, SimTime};
use winstorm_language::document::{Item, Table};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_language::parameters::keyword_enum;
use winstorm_language::{Keys, Spanned};
use winstorm_sim::net::SubnetId;
use winstorm_sim::{HostState, StopKind};

/// The built-in workload keywords, most common first.
pub(super) const WORKLOADS: &[Keyword<Workload>] = &[
    table_keyword(
        key("boot_storm", Table(BootStormKeys::SPEC), "Powers on many hosts within a short time."),
        "On Monday morning, or just after a power failure, all computers start together and \
         register their names with the same server.",
        boot_storm,
    ),
    super::routine::ROUTINE,
    table_keyword(
        key("churn", Table(ChurnKeys::SPEC), "Repeatedly powers hosts off and on at random times."),
        "Users come and go: they shut down computers over lunch, close laptops, or let batteries \
         run out.",
        churn,
    ),
    table_keyword(
        key(
            "roaming",
            Table(RoamingKeys::SPEC),
            "Repeatedly moves hosts between subnets at random times.",
        ),
        "Users carry laptops from meeting to meeting, and each laptop gets a new IP address on \
         every subnet.",
        roaming,
    ),
];

#[derive(Keys)]
struct ClientKeys<'a> {
    /// The hosts that take part in the workload.
    #[key(required, kind = Hosts)]
    hosts: Option<&'a Item>,
}

/// The distribution of arrival times over a period.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Arrivals {
    /// Uniformly distributed.
    Uniform,
    /// Arrival times are exponentially distributed, with a mean of one third of the period. An
    /// arrival that would fall after the period is moved to the period's end.
    Exponential,
    /// Half of the arrivals in the first tenth of the period, and the rest uniformly after it.
    BurstFront,
}

keyword_enum! { Arrivals {
    "uniform" => Uniform,
    "exponential" => Exponential,
    "burst-front" => BurstFront,
} }

#[derive(Keys)]
#[keys(table = "a boot storm")]
struct BootStormKeys<'a> {
    #[key(flatten)]
    clients: ClientKeys<'a>,
    /// The earliest time at which a host is powered on.
    #[key(required)]
    at: Spanned<'a, Option<SimTime>>,
    /// The period within which all of the hosts are powered on.
    #[key(required)]
    within: Spanned<'a, Option<SimDuration>>,
    /// How the boot times are distributed: `uniform` spreads them evenly, `exponential` makes early
    /// times more likely, and `burst-front` puts half of them in the first tenth of the period.
    #[key(default = "uniform")]
    distribution: Arrivals,
}

fn boot_storm(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Workload> {
    let keys = BootStormKeys::read(table);
    let at = builder.start(keys.at);
    let within = keys.within.value;
    // A start after the end of the run has been reported already.
    if let (Some(at), Some(within)) = (at, within)
        && at <= SimTime::ZERO + builder.plan.duration
    {
        builder.check_within_run(at + within, keys.within.span());
    }
    let selector = keys.clients.hosts?;
    let hosts = builder.clients(selector)?;
    let workload = WorkloadRef(builder.plan.workloads.len() as u32);
    for &host in &hosts {
        let plan = &mut builder.plan.hosts[host.index()];
        if let Boot::ByWorkload(_) = plan.boot {
            let message = format!("`{}` is already part of a boot storm", plan.name);
            builder.report_error(selector.span, message);
            break;
        }
        plan.boot = Boot::ByWorkload(workload);
    }
    let law = keys.distribution;
    let spread = match law {
        Arrivals::Uniform => "spread evenly",
        Arrivals::Exponential => "at a decreasing rate",
        Arrivals::BurstFront => "half of them in the first tenth",
    };
    let (at, within) = (at?, within?);
    let who = builder.describer().hosts(&hosts);
    let begins = amounts::clock(at);
    let all = amounts::time(within);
    let description = format!("{who} powered on within {all} of {begins}, {spread}");
    let workload =
        Workload::new(description, hosts, move |stream| at + arrival(law, within, stream), None);
    Some(workload.with_fact(crate::plan::workload::BootPeriod { from: at, within }))
}

/// Draws the offset of one arrival in a period of length `within`.
fn arrival(law: Arrivals, within: SimDuration, stream: &mut RngStream) -> SimDuration {
    let evenly =
        |stream: &mut RngStream, length: SimDuration| stream.duration(SimDuration::ZERO, length);
    match law {
        Arrivals::Uniform => evenly(stream, within),
        Arrivals::Exponential => stream.exponential(within / 3).min(within),
        Arrivals::BurstFront => match stream.below(2) {
            0 => evenly(stream, within / 10),
            _ => within / 10 + evenly(stream, within - within / 10),
        },
    }
}

#[derive(Keys)]
#[keys(table = "a churn workload")]
struct ChurnKeys<'a> {
    #[key(flatten)]
    clients: ClientKeys<'a>,
    /// The mean time for which a host stays on.
    #[key(required, kind = Interval)]
    every: Option<SimDuration>,
    /// How long a host stays off.
    #[key(required)]
    off_for: Option<DurationRange>,
    /// Whether hosts shut down cleanly instead of losing power.
    #[key(default = true)]
    clean: bool,
    #[key(flatten)]
    period: PeriodKeys<'a>,
}

fn churn(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Workload> {
    let keys = ChurnKeys::read(table);
    let ops::Range { start: from, end: until } =
        builder.window(keys.period.from, keys.period.until);
    let hosts = builder.clients(keys.clients.hosts?)?;
    let every = keys.every?;
    let off_for = keys.off_for?;
    let clean = keys.clean;
    let who = builder.describer().hosts(&hosts);
    let how = if clean { "shut down cleanly" } else { "lose power" };
    let on = amounts::time(every);
    let off = amounts::drawn(off_for);
    let when = amounts::span(from, until);
    let description = format!("{who} {how} after {on} on average and stay off for {off}, {when}");
    let first = move |stream: &mut RngStream| from + stream.exponential(every);
    let work: Work = Box::new(move |host, context, stream| {
        let now = context.now();
        if now >= until {
            return NextWork::default();
        }
        let off = stream.duration(off_for.low, off_for.high).max(SimDuration(1));
        let mut next = NextWork::default();
        // A host that is already off, booting or paused is left alone.
        if context.world.host(host).state() == HostState::On {
            let back = (now + off).min(until);
            if clean {
                context.world.shut_down(host, context.sched);
                for (at, key) in [(now, "shut_down"), (back, "boot")] {
                    context.record_equivalent_entry("step", at, host, |host| {
                        format!("{key} = {host:?}")
                    });
                }
            } else {
                context.world.kill(host, StopKind::PowerCut, context.sched);
                let lasts = back.since(now).0;
                let keys = |host: &str| format!("lasts = '{lasts}ns', power_cut = {host:?}");
                context.record_equivalent_entry("fault", now, host, keys);
            }
            next.returns_at = Some(back);
        }
        next.after = Some(off + stream.exponential(every));
        next
    });
    Some(Workload::new(description, hosts, first, Some(work)))
}

#[derive(Keys)]
#[keys(table = "a roaming workload")]
struct RoamingKeys<'a> {
    #[key(flatten)]
    clients: ClientKeys<'a>,
    /// The subnets between which the hosts move, by name or by a pattern such as `branch-*`.
    #[key(required, kind = Refs("subnet"))]
    to: Spanned<'a, &'a [Item]>,
    /// The mean time for which a host stays on one subnet.
    #[key(required, kind = Interval)]
    every: Option<SimDuration>,
    #[key(flatten)]
    period: PeriodKeys<'a>,
}

fn roaming(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Workload> {
    let keys = RoamingKeys::read(table);
    let ops::Range { start: from, end: until } =
        builder.window(keys.period.from, keys.period.until);
    let hosts = keys.clients.hosts.and_then(|hosts| builder.clients(hosts));
    let mut to = Vec::new();
    for name in keys.to.value {
        to.extend(builder.network_parts_in(name, NetworkPart::Subnet).into_iter().map(SubnetId));
    }
    let every = keys.every?;
    let hosts = hosts?;
    let stuck = hosts.iter().find(|host| to == [builder.plan.hosts[host.index()].subnet]);
    if let Some(host) = stuck {
        let message = format!("`{}` is already on this subnet", builder.plan.name_of(*host));
        builder.out.refuse(keys.to.span(), message, "add another subnet to `to`");
    }
    let names = Vec::from_iter(to.iter().map(|subnet| &*builder.plan.subnets[subnet.index()].name));
    let who = builder.describer().hosts(&hosts);
    let between = names.join(", ");
    let mean = amounts::time(every);
    let when = amounts::span(from, until);
    let description = format!("{who} move between {between} every {mean} on average, {when}");
    let first = move |stream: &mut RngStream| from + stream.exponential(every);
    let work: Work = Box::new(move |host, context, stream| {
        if context.now() >= until {
            return NextWork::default();
        }
        let here = context.world.host(host).subnet();
        let elsewhere = Vec::from_iter(to.iter().copied().filter(|&subnet| subnet != here));
        if !elsewhere.is_empty() {
            let there = elsewhere[stream.below(elsewhere.len() as u64) as usize];
            if let Some(address) = context.world.net.first_free(there) {
                let moved = context.world.roam(host, there, address, context.sched);
                assert!(moved.is_ok(), "a host can move to a free address: {moved:?}");
                let to = &context.plan.subnets[there.index()].name;
                // A step without `address` would never return to an address, as this workload does.
                let is_static = !context.plan.hosts[host.index()].address.is_unspecified();
                let keys = |host: &str| {
                    let address =
                        if is_static { format!(", address = '{address}'") } else { String::new() };
                    format!("roam = {{ on = {host:?}, to = {to:?}{address} }}")
                };
                context.record_equivalent_entry("step", context.now(), host, keys);
            }
        }
        NextWork { returns_at: None, after: Some(stream.exponential(every).max(SimDuration(1))) }
    });
    Some(Workload::new(description, hosts, first, Some(work)).with_fact(Moves))
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_base::RngFactory;

    #[test]
    fn arrivals_stay_within_and_follow_their_law() {
        let mut s = RngFactory::new(1).stream("arrivals");
        let within = SimDuration::from_secs(30);
        for (law, expected) in [
            (Arrivals::Uniform, 300..500),
            (Arrivals::Exponential, 900..1200), // 1 - e^-0.3 of 4000
            (Arrivals::BurstFront, 1850..2150),
        ] {
            let drawn: Vec<SimDuration> = (0..4000).map(|_| arrival(law, within, &mut s)).collect();
            assert!(drawn.iter().all(|&d| d <= within), "{law:?}");
            let early = drawn.iter().filter(|&&d| d <= within / 10).count();
            assert!(expected.contains(&early), "{law:?}: {early} of 4000 in the first tenth");
        }
    }
}
