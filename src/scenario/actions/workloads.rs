//! Workloads that boot, shut down and move clients. Each host has its own random number stream.

use crate::document::Table;
use crate::grammar::Kind::*;
use crate::grammar::{Spec, key, must, spec};
use crate::{
    Boot, Build, HostRef, Moves, Next, Stage, Word, Workload, WorkloadRef, amounts, table_word,
    values,
};
use winstorm_base::{SimDuration, SimTime, Stream};
use winstorm_sim::net::SubnetId;
use winstorm_sim::{Death, Life};

/// The built-in workload keywords, most common first.
pub static WORKLOADS: &[Word<Workload>] = &[
    table_word(
        key("boot_storm", Table(&BOOT_STORM), "Many hosts are switched on at once."),
        "Monday morning at nine, or the minute after a power failure: everybody starts, and every machine wants to \
         register its names at the same server.",
        boot_storm,
    ),
    table_word(
        key("churn", Table(&CHURN), "Hosts are switched off and on."),
        "People come and go: machines are shut down over lunch, laptops are closed, batteries run empty.",
        churn,
    ),
    table_word(
        key("roaming", Table(&ROAMING), "Hosts move between subnets."),
        "Laptops are carried from meeting to meeting, and get an address of each subnet they are in.",
        roaming,
    ),
];

static BOOT_STORM: Spec = spec(
    "a boot storm",
    &[
        must("hosts", Hosts, "Which hosts."),
        must("at", Time, "When the first may start."),
        must("within", Duration, "In how much time all have started."),
        key("law", Word(&["uniform", "exponential", "burst-front"]), "Default uniform."),
    ],
);

static CHURN: Spec = spec(
    "a churn workload",
    &[
        must("hosts", Hosts, "Which hosts."),
        must("every", Interval, "Mean time a host is on."),
        must("off_for", Range, "How long it is off."),
        key("clean", Switch, "Whether it shuts down cleanly. Default true."),
        key("from", Time, "When it begins. Default 00:00."),
        key("until", Time, "When it ends. Default: the end of the run."),
    ],
);

static ROAMING: Spec = spec(
    "a roaming workload",
    &[
        must("hosts", Hosts, "Which hosts."),
        must("to", Refs("subnet"), "Where to."),
        must("every", Interval, "Mean time in one place."),
        key("from", Time, "When it begins. Default 00:00."),
        key("until", Time, "When it ends. Default: the end of the run."),
    ],
);

/// The distribution of arrival times over a period.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Law {
    /// Uniformly distributed.
    Uniform,
    /// Exponentially distributed with a mean of a third of the period, and clamped to its end.
    Exponential,
    /// Half of the arrivals in the first tenth of the period, and the rest uniformly after it.
    BurstFront,
}

fn boot_storm(build: &mut Build<'_>, table: &Table) -> Option<Workload> {
    let at = build.start(table, "at");
    let within = table.parse("within", values::duration);
    if let (Some(at), Some(within), Some(node)) = (at, within, table.get("within"))
        && at <= SimTime::ZERO + build.plan.duration
    {
        build.in_run(at + within, node.span);
    }
    let hosts = build.clients_in(table)?;
    let workload = WorkloadRef(build.plan.workloads.len() as u32);
    for &host in &hosts {
        let plan = &mut build.plan.hosts[host.index()];
        if let Boot::ByWorkload(_) = plan.boot {
            let message = format!("`{}` is in a boot storm already", plan.name);
            build.mistake(table.span("hosts"), message);
            break;
        }
        plan.boot = Boot::ByWorkload(workload);
    }
    let (law, spread) = match table.text("law") {
        Some("exponential") => (Law::Exponential, "many at first, ever fewer later"),
        Some("burst-front") => (Law::BurstFront, "half of them in the first tenth"),
        _ => (Law::Uniform, "spread evenly"),
    };
    let (at, within) = (at?, within?);
    let who = build.words().hosts(&hosts);
    let (begins, all) = (amounts::clock(at), amounts::time(within));
    let says = format!("{who} switched on at {begins} within {all}, {spread}");
    Some(Workload::new(says, hosts, move |stream| at + arrival(law, within, stream), None))
}

/// Draws the offset of one arrival in a period of length `within`.
fn arrival(law: Law, within: SimDuration, stream: &mut Stream) -> SimDuration {
    let evenly =
        |stream: &mut Stream, length: SimDuration| stream.duration(SimDuration::ZERO, length);
    match law {
        Law::Uniform => evenly(stream, within),
        Law::Exponential => stream.exponential(within / 3).min(within),
        Law::BurstFront => match stream.below(2) {
            0 => evenly(stream, within / 10),
            _ => within / 10 + evenly(stream, within - within / 10),
        },
    }
}

fn churn(build: &mut Build<'_>, table: &Table) -> Option<Workload> {
    let (from, until) = build.window(table);
    let hosts = build.clients_in(table)?;
    let every = table.parse("every", values::interval)?;
    let off_for = table.parse("off_for", values::range)?;
    let clean = table.switch("clean").unwrap_or(true);
    let (who, how) =
        (build.words().hosts(&hosts), if clean { "shut down cleanly" } else { "lose power" });
    let (on, off) = (amounts::time(every), amounts::drawn(off_for));
    let when = amounts::span(from, until);
    let says = format!("{who} {how} after {on} on average, off for {off}, {when}");
    let first = move |stream: &mut Stream| from + stream.exponential(every);
    let work = Box::new(move |host: HostRef, stage: &mut Stage<'_>, stream: &mut Stream| {
        let now = stage.now();
        if now >= until {
            return Next::default();
        }
        let off = stream.duration(off_for.low, off_for.high).max(SimDuration(1));
        let mut next = Next::default();
        // A host that is already off, booting or paused is left alone.
        if stage.world.host(host.id()).life() == Life::On {
            let back = (now + off).min(until);
            if clean {
                stage.world.shut_down(host.id(), stage.sched);
                stage.as_if("step", now, host, |host| format!("shut_down = {host:?}"));
                stage.as_if("step", back, host, |host| format!("boot = {host:?}"));
            } else {
                stage.world.kill(host.id(), Death::PowerCut, stage.sched);
                let lasts = back.since(now).0;
                let keys = |host: &str| format!("lasts = '{lasts}ns', power_cut = {host:?}");
                stage.as_if("fault", now, host, keys);
            }
            next.back = Some(back);
        }
        next.after = Some(off + stream.exponential(every));
        next
    });
    Some(Workload::new(says, hosts, first, Some(work)))
}

fn roaming(build: &mut Build<'_>, table: &Table) -> Option<Workload> {
    let (from, until) = build.window(table);
    let hosts = build.clients_in(table);
    let to: Vec<_> = table.items("to").iter().filter_map(|n| build.subnet(n)).collect();
    let every = table.parse("every", values::interval)?;
    let hosts = hosts?;
    let stuck = hosts.iter().find(|h| to == [build.plan.hosts[h.index()].subnet]);
    if let (Some(host), Some(node)) = (stuck, table.get("to")) {
        let name = build.plan.name_of(*host);
        let message = format!("`{name}` is there already");
        build.out.refuse(node.span, message, "name another subnet too");
    }
    let names: Vec<&str> = to.iter().map(|s| build.plan.subnets[s.index()].name.as_str()).collect();
    let (who, between) = (build.words().hosts(&hosts), names.join(", "));
    let (mean, when) = (amounts::time(every), amounts::span(from, until));
    let says = format!("{who} move between {between} after {mean} on average, {when}");
    let first = move |stream: &mut Stream| from + stream.exponential(every);
    let work = Box::new(move |host: HostRef, stage: &mut Stage<'_>, stream: &mut Stream| {
        if stage.now() >= until {
            return Next::default();
        }
        let here = stage.world.host(host.id()).subnet();
        let elsewhere: Vec<SubnetId> =
            to.iter().copied().filter(|&subnet| subnet != here).collect();
        if !elsewhere.is_empty() {
            let there = elsewhere[stream.below(elsewhere.len() as u64) as usize];
            if let Some(address) = stage.world.net.first_free(there) {
                let moved = stage.world.roam(host.id(), there, address, stage.sched);
                debug_assert!(moved.is_ok(), "a free address is free: {moved:?}");
                let to = &stage.plan.subnets[there.index()].name;
                let keys = |host: &str| format!("roam = {{ host = {host:?}, to = {to:?} }}");
                stage.as_if("step", stage.now(), host, keys);
            }
        }
        Next { back: None, after: Some(stream.exponential(every).max(SimDuration(1))) }
    });
    Some(Workload::new(says, hosts, first, Some(work)).tells(Moves))
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_base::Streams;

    #[test]
    fn arrivals_stay_within_and_follow_their_law() {
        let mut s = Streams::new(1).stream("arrivals");
        let within = SimDuration::from_secs(30);
        for law in [Law::Uniform, Law::Exponential, Law::BurstFront] {
            let drawn: Vec<SimDuration> = (0..4000).map(|_| arrival(law, within, &mut s)).collect();
            assert!(drawn.iter().all(|&d| d <= within), "{law:?}");
            let early = drawn.iter().filter(|&&d| d <= within / 10).count();
            let expected = match law {
                Law::Uniform => 300..500,
                Law::Exponential => 900..1200, // 1 - e^-0.3 of 4000
                Law::BurstFront => 1850..2150,
            };
            assert!(expected.contains(&early), "{law:?}: {early} of 4000 in the first tenth");
        }
    }
}
