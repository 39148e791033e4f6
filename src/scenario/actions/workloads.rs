//! Workloads that boot, shut down and move clients. Each host has its own random number stream.

use crate::document::Table;
use crate::grammar::Kind::*;
use crate::grammar::{Spec, key, required_key, spec};
use crate::workload::Work;
use crate::{
    Boot, Keyword, Moves, NextWork, PlanBuilder, Workload, WorkloadRef, amounts, table_keyword,
    values,
};
use winstorm_base::{RngStream, SimDuration, SimTime};
use winstorm_sim::{HostState, StopKind};

/// The built-in workload keywords, most common first.
pub(super) static WORKLOADS: &[Keyword<Workload>] = &[
    table_keyword(
        key("boot_storm", Table(&BOOT_STORM), "Powers on many hosts within a short time."),
        "On Monday morning, or just after a power failure, all computers start together and \
         register their names with the same server.",
        boot_storm,
    ),
    table_keyword(
        key("churn", Table(&CHURN), "Repeatedly powers hosts off and on at random times."),
        "Users come and go: they shut down computers over lunch, close laptops, or let batteries \
         run out.",
        churn,
    ),
    table_keyword(
        key("roaming", Table(&ROAMING), "Repeatedly moves hosts between subnets at random times."),
        "Users carry laptops from meeting to meeting, and each laptop gets a new IP address on \
         every subnet.",
        roaming,
    ),
];

static BOOT_STORM: Spec = spec(
    "a boot storm",
    &[
        required_key("hosts", Hosts, "The hosts that take part in the workload."),
        required_key("at", Time, "The earliest time at which a host is powered on."),
        required_key(
            "within",
            Duration,
            "The period within which all of the hosts are powered on.",
        ),
        key(
            "distribution",
            Keyword(&["uniform", "exponential", "burst-front"]),
            "How the boot times are distributed: `uniform` spreads them evenly, `exponential` \
             makes early times more likely, and `burst-front` puts half of them in the first \
             tenth of the period. Default: `uniform`.",
        ),
    ],
);

static CHURN: Spec = spec(
    "a churn workload",
    &[
        required_key("hosts", Hosts, "The hosts that take part in the workload."),
        required_key("every", Interval, "The mean time for which a host stays on."),
        required_key("off_for", Range, "How long a host stays off."),
        key(
            "clean",
            Switch,
            "Whether hosts shut down cleanly instead of losing power. Default: `true`.",
        ),
        key("from", Time, "The time at which the workload starts. Default: `00:00`."),
        key("until", Time, "The time at which the workload ends. Default: the end of the run."),
    ],
);

static ROAMING: Spec = spec(
    "a roaming workload",
    &[
        required_key("hosts", Hosts, "The hosts that take part in the workload."),
        required_key("to", Refs("subnet"), "The subnets between which the hosts move."),
        required_key("every", Interval, "The mean time for which a host stays on one subnet."),
        key("from", Time, "The time at which the workload starts. Default: `00:00`."),
        key("until", Time, "The time at which the workload ends. Default: the end of the run."),
    ],
);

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

fn boot_storm(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Workload> {
    let at = builder.legacy_start(table, "at");
    let within = table.parse("within", values::duration);
    if let (Some(at), Some(within), Some(node)) = (at, within, table.get("within"))
        && at <= SimTime::ZERO + builder.plan.duration
    {
        builder.check_within_run(at + within, node.span);
    }
    let hosts = builder.legacy_clients_in(table)?;
    let workload = WorkloadRef(builder.plan.workloads.len() as u32);
    for &host in &hosts {
        let plan = &mut builder.plan.hosts[host.index()];
        if let Boot::ByWorkload(_) = plan.boot {
            let message = format!("`{}` is already part of a boot storm", plan.name);
            builder.report_error(table.span("hosts"), message);
            break;
        }
        plan.boot = Boot::ByWorkload(workload);
    }
    let (law, spread) = match table.text("distribution") {
        Some("exponential") => (Arrivals::Exponential, "at a decreasing rate"),
        Some("burst-front") => (Arrivals::BurstFront, "half of them in the first tenth"),
        _ => (Arrivals::Uniform, "spread evenly"),
    };
    let (at, within) = (at?, within?);
    let who = builder.describer().hosts(&hosts);
    let (begins, all) = (amounts::clock(at), amounts::time(within));
    let description = format!("{who} powered on within {all} of {begins}, {spread}");
    let workload =
        Workload::new(description, hosts, move |stream| at + arrival(law, within, stream), None);
    Some(workload.with_fact(crate::workload::BootPeriod { from: at, within }))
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

fn churn(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Workload> {
    let (from, until) = builder.legacy_window(table);
    let hosts = builder.legacy_clients_in(table)?;
    let every = table.parse("every", values::interval)?;
    let off_for = table.parse("off_for", values::range)?;
    let clean = table.switch("clean").unwrap_or(true);
    let (who, how) =
        (builder.describer().hosts(&hosts), if clean { "shut down cleanly" } else { "lose power" });
    let (on, off) = (amounts::time(every), amounts::drawn(off_for));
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

fn roaming(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Workload> {
    let (from, until) = builder.legacy_window(table);
    let hosts = builder.legacy_clients_in(table);
    let to: Vec<_> = table.items("to").iter().filter_map(|n| builder.subnet(n)).collect();
    let every = table.parse("every", values::interval)?;
    let hosts = hosts?;
    let stuck = hosts.iter().find(|h| to == [builder.plan.hosts[h.index()].subnet]);
    if let (Some(host), Some(node)) = (stuck, table.get("to")) {
        let message = format!("`{}` is already on this subnet", builder.plan.name_of(*host));
        builder.out.refuse(node.span, message, "add another subnet to `to`");
    }
    let names = Vec::from_iter(to.iter().map(|it| &*builder.plan.subnets[it.index()].name));
    let (who, between) = (builder.describer().hosts(&hosts), names.join(", "));
    let (mean, when) = (amounts::time(every), amounts::span(from, until));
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
                let keys = |host: &str| format!("roam = {{ on = {host:?}, to = {to:?} }}");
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
