//! The laws that the figures of waiting obey, on networks that run for days or weeks.

use super::oracle::{Convergence, Oracle, Wait, longest};
use super::outcomes::{Outcome, check_networks};
use super::sites::{DURATION_S, SETTLED_S, Sites};
use super::weeks::{DAY, HOUR, MINUTE, Week};
use crate::harsh::random::Random;
use crate::lab::{plan, run_default, run_plan, stop_at};
use std::collections::BTreeMap;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::{Metric, RunResult};

/// The number of networks, unless the environment sets another.
const NETWORKS: u64 = 24;
/// The error of a figure that is due to rounding, in seconds.
const PRECISION: f64 = 0.002;
/// The time by which other records in the same pull can delay a record, in seconds.
const TRANSFER: f64 = 15.0;
/// The time for which a pull can wait for a partner that does not answer, in seconds.
const RETRIES: f64 = 30.0;
const LAG: &str = "replication.lag";
/// The ends of the names of the metrics whose largest value is the longest wait.
const WAITS: &[&str] = &[
    LAG,
    ".convergence_time",
    "failover.time",
    "client.time_until_found",
    ".downtime",
    "browser.listing_time",
    "browser.stale_time",
    ".list_recovery_time",
];

#[test]
fn nothing_that_happens_later_shortens_the_longest_wait() {
    check_networks(NETWORKS, 30, check_later_events, |number| Week::generate(number).text());
}

#[test]
fn a_later_absence_from_a_browse_list_does_not_erase_one_that_was_cut_short() {
    assert_eq!(check_later_events(60001), Outcome::Confirmed);
}

/// Checks that neither a longer run nor an evening shortens a wait in the week with this `number`.
fn check_later_events(number: u64) -> Outcome {
    let mut week = Week::generate(number);
    let moment = draw_moment(&week, &mut Random::new(number, "moment"));
    let mut early = waits(run_plan(&plan(&week.text()), stop_at(seconds(moment))));
    // Another occurrence gives a fault another last end, from which its waits then count.
    for (index, fault) in week.faults.iter().enumerate() {
        if fault.repeats > 0 && fault.end() >= moment {
            early.retain(|wait| !wait.name.starts_with(&format!("fault.f{index}.")));
        }
    }
    let mut problems = shortened_in(&week, &early, None, moment, "a longer run");
    week.add_step(moment + 1, "shut_down = 'clients'");
    let morning = seconds(week.duration.min(moment + DAY));
    problems.extend(shortened_in(&week, &early, Some(morning), moment, "an evening"));
    Outcome::of(&problems, early.iter().any(|wait| wait.is_lower_bound))
}

#[test]
fn nothing_that_happens_later_shortens_the_longest_downtime() {
    let check = |number| {
        let text = Sites::generate(number).text();
        let moment = Random::new(number, "moment").between(SETTLED_S + 200, DURATION_S - 400);
        let plain = plan(&text);
        let early = waits(run_plan(&plain, stop_at(seconds(moment))));
        let mut problems = shortened(&early, &run_default(&plain), moment, "a longer run");
        let step = format!("step = [{{ at = '{}s', shut_down = 'pc-*' }}]", moment + 1);
        problems.extend(shortened(
            &early,
            &run_default(&plan(&(text + &step))),
            moment,
            "an evening",
        ));
        let is_open = |wait: &Metric| wait.name.ends_with(".downtime") && wait.is_lower_bound;
        Outcome::of(&problems, early.iter().any(is_open))
    };
    check_networks(NETWORKS, 10, check, |number| Sites::generate(number).text());
}

#[test]
fn a_longer_cut_never_makes_a_change_arrive_sooner() {
    let check = |number| {
        let mut week = Week::with_one_cut(number);
        let long = Oracle::run(&week.text(), None);
        let long_end = week.faults[0].end();
        let lasts = long_end - week.faults[0].at;
        week.faults[0].lasts = Some(Random::new(number, "shorter").between(MINUTE, lasts - 1));
        let short = Oracle::run(&week.text(), None);
        let short_end = week.faults[0].end();

        let mut problems = Vec::new();
        let mut is_delayed = false;
        let disputes = [short.disputes(), long.disputes()].concat();
        let mut sooner = BTreeMap::new();
        for wait in short.lags() {
            sooner.insert((wait.about, wait.from), wait.until);
        }
        for later in long.lags() {
            let Some(&sooner) = sooner.get(&(later.about.clone(), later.from)) else { continue };
            // The moment at which a replica arrives can decide whether it wins a conflict.
            let is_disputed = |dispute: &Wait| {
                later.about.starts_with(&dispute.about)
                    && (later.from..=sooner).contains(&dispute.from)
            };
            is_delayed |= later.until > sooner;
            // A pull that waits for a partner beyond the cut asks the others later, and so gets what they
            // have just stored.
            let is_caught_by_late_pull = later.seconds() < RETRIES;
            if sooner.since(later.until).as_secs_f64() > TRANSFER
                && !later.is_cut_short
                && !is_caught_by_late_pull
                && !disputes.iter().any(is_disputed)
            {
                problems.push(format!("a wait lasts {later}, and not until {sooner}"));
            }
        }
        // The figures compare only if the wait behind them is not one that the shorter cut has alone: that
        // for a record which its server has lost since, or for the end of a conflict.
        let mut figures = Vec::new();
        let lag = longest(short.lags());
        if long.lags().iter().any(|other| {
            other.about == lag.about && other.from <= lag.from && lag.from < other.until
        }) {
            figures.push(("the lag", figure(&short.result, LAG), figure(&long.result, LAG)));
        }
        if let Convergence::Measured(last) = short.convergence("f0")
            && !disputes.iter().any(|dispute| last.about.starts_with(&dispute.about))
        {
            let converged =
                |run: &Oracle, end| end as f64 + figure(&run.result, "fault.f0.convergence_time");
            figures.push((
                "the moment of convergence",
                converged(&short, short_end),
                converged(&long, long_end),
            ));
        }
        for (what, with_short, with_long) in figures {
            if with_long + TRANSFER < with_short {
                problems.push(format!("{what} is {with_long} s instead of {with_short} s"));
            }
        }
        if let Some(first) = problems.first_mut() {
            *first = format!("compared with a cut until {short_end} s, {first}");
        }
        Outcome::of(&problems, is_delayed)
    };
    check_networks(NETWORKS, 30, check, |number| Week::with_one_cut(number).text());
}

#[test]
fn an_unrelated_name_in_permanent_dispute_changes_neither_figure() {
    // Every server has the mapping in both runs, so that both have the same versions, pushes and packets.
    let network = |number, is_disputed: bool| {
        let mut week = Week::generate(number);
        let newest = week.servers.len() - 1;
        for (index, server) in week.servers.iter_mut().enumerate() {
            let host = if is_disputed && index == newest { 251 } else { 250 };
            server
                .statics
                .push(format!("{{ name = 'PLOTTER#20', addresses = ['10.1.0.{host}'] }}"));
        }
        for site in 1..=week.servers.len() {
            week.add_step(HOUR, &format!("replicate.on = 'wins-{site}'"));
        }
        week
    };
    let check = |number| {
        let week = network(number, true);
        let disputed = Oracle::run(&week.text(), None);
        let first_fault = week.faults.iter().map(|fault| seconds(fault.at)).min();
        let is_permanent = |dispute: &Wait| {
            dispute.about.starts_with("PLOTTER")
                && Some(dispute.from) < first_fault
                && dispute.until == seconds(week.duration)
        };
        if !disputed.disputes().iter().any(is_permanent) {
            return Outcome::LeftOut("the dispute begins after a fault, or a loss interrupts it");
        }
        let agreed = run_default(&plan(&network(number, false).text()));
        let mut problems = Vec::new();
        let mut has_convergence = false;
        let convergence_times =
            disputed.faults().map(|label| format!("fault.{label}.convergence_time"));
        for name in convergence_times.chain([LAG.into()]) {
            let (with, without) = (disputed.result.metric(&name), agreed.metric(&name));
            has_convergence |= name != LAG && without.is_some_and(|time| !time.is_lower_bound);
            if show(with) != show(without) {
                problems.push(format!("{name} is {} instead of {}", show(with), show(without)));
            }
        }
        Outcome::of(&problems, has_convergence)
    };
    check_networks(NETWORKS, 25, check, |number| network(number, true).text());
}

#[test]
fn both_figures_equal_the_independent_calculation() {
    let check = |number| {
        let week = Week::generate(number);
        // One long wait hides all others, so half of the runs end early.
        let random = &mut Random::new(number, "end");
        let until = random.one_in(2).then(|| seconds(draw_moment(&week, random)));
        compare_with_oracle(&week.text(), until)
    };
    check_networks(2 * NETWORKS, 90, check, |number| Week::generate(number).text());
}

#[test]
fn both_figures_are_right_in_rare_networks() {
    for (number, rarity) in [
        (324, "a wiped owner enters a mapping again, of which a partner has a later version"),
        (499, "a list expires on its owner, with the member of another server"),
        (596, "a server is restored from the image of its wiped disk"),
        (1399, "a banned owner is wiped, and reaches its old version again"),
        (1883, "a merge brings back members that their owner has removed"),
        (2657, "a member that a filter withholds gets a new version"),
        (3378, "a server loses an answer that a filter then withholds"),
        (4393, "a wipe destroys the only record that shows the release of a normal group"),
        (4790, "a wiped owner uses the version of an active record for its tombstone"),
        (5216, "a partner keeps a member whose owner has tombstoned the list"),
        (5288, "a restore takes back the removal of a member, and its return"),
        (10383, "a member joins a list after its dispute"),
        (10717, "the tombstone of a banned owner expires before anyone asks for it"),
        (20173, "a server tombstones the replica that has replaced its own record"),
        (20895, "an administrator deletes the replica whose tombstone never came"),
        (21206, "a wiped owner enters its static mapping again, with the same version"),
        (30136, "a banned owner is wiped, and registers below the version that was passed over"),
        (31436, "an expired list starts anew, and a merge brings back its other members"),
        (31444, "another server tombstones the older record that a restored owner has released"),
        (31711, "a list is tombstoned after the release of a member"),
        (32787, "a member that was released elsewhere returns to its owner without a new version"),
    ] {
        assert_eq!(
            compare_with_oracle(&Week::generate(number).text(), None),
            Outcome::Confirmed,
            "{rarity}"
        );
    }
}

#[test]
fn the_networks_have_weeks_evenings_many_controllers_conflicts_and_long_faults() {
    let weeks = Vec::from_iter((1..=100).map(Week::generate));
    let texts = Vec::from_iter(weeks.iter().map(Week::text));
    for feature in [".routine", "host.dc-27", "PRINTER#20", "scope = 'lab'", "pause = ", ".roaming"]
    {
        assert!(texts.iter().any(|text| text.contains(feature)), "{feature}");
    }
    let lengths = weeks.iter().flat_map(|week| &week.faults).filter_map(|fault| fault.lasts);
    assert!(lengths.clone().min() < Some(2 * MINUTE) && lengths.max() > Some(14 * DAY));
}

/// Compares the lag, the convergence times and the longest dispute of a run with those of the oracle.
pub(super) fn compare_with_oracle(text: &str, until: Option<SimTime>) -> Outcome {
    let oracle = Oracle::run(text, until);
    let lag = longest(oracle.lags());
    let is_exercised = lag.seconds() > 0.0;
    let mut problems = Vec::new();
    let dispute = longest(oracle.disputes());
    let mut expected = vec![(LAG.to_string(), lag), ("replication.dispute_time".into(), dispute)];
    for label in oracle.faults() {
        let name = format!("fault.{label}.convergence_time");
        match (oracle.convergence(label), oracle.result.metric(&name)) {
            (Convergence::Measured(wait), Some(_)) => expected.push((name, wait)),
            (Convergence::Measured(wait), None) => {
                problems.push(format!("{name} is absent, not {wait}"))
            }
            (Convergence::Absent | Convergence::NeverExact, None) => {}
            (Convergence::NeverExact, Some(time)) if time.is_lower_bound => {}
            (_, time) => problems.push(format!("{name} is {} without a last end", show(time))),
        }
    }
    for (name, wait) in expected {
        let metric = oracle.result.metric(&name);
        let is_lower_bound = metric.is_some_and(|metric| metric.is_lower_bound);
        let error = (figure(&oracle.result, &name) - wait.seconds()).abs();
        if error > PRECISION || is_lower_bound != wait.is_cut_short {
            problems.push(format!("{name} is {}, not {wait}", show(metric)));
        }
    }
    if let (Some(until), Some(first)) = (until, problems.first_mut()) {
        *first = format!("until {} s, {first}", until.as_secs_f64());
    }
    Outcome::of(&problems, is_exercised)
}

/// Returns a moment at which waits are likely to be open: during a fault, or soon after one.
fn draw_moment(week: &Week, random: &mut Random) -> u64 {
    let fault = random.pick(&week.faults);
    let moment = match fault.lasts {
        None => random.between(fault.at + 1, week.duration),
        Some(_) if random.one_in(2) => random.between(fault.at + 1, fault.end()),
        Some(_) => fault.end() + random.any_magnitude(MINUTE, 12 * HOUR),
    };
    moment.min(week.duration - MINUTE)
}

fn waits(result: RunResult) -> Vec<Metric> {
    let is_wait = |metric: &Metric| WAITS.iter().any(|end| metric.name.ends_with(end));
    result.metrics.into_iter().filter(is_wait).collect()
}

/// Describes each of the `early` waits, from a run that ended at `moment`, that is shorter in `later`.
fn shortened(early: &[Metric], later: &RunResult, moment: u64, cause: &str) -> Vec<String> {
    let mut problems = Vec::new();
    for wait in early {
        if is_shortened(wait, later) {
            let (before, after) = (show(Some(wait)), show(later.metric(&wait.name)));
            problems
                .push(format!("{} is {before} at {moment} s, but {after} with {cause}", wait.name));
        }
    }
    problems
}

/// Like [`shortened`], for a run of `week` to its end or `until`.
fn shortened_in(
    week: &Week,
    early: &[Metric],
    until: Option<SimTime>,
    moment: u64,
    cause: &str,
) -> Vec<String> {
    let later = run_plan(&plan(&week.text()), stop_at(until.unwrap_or(seconds(week.duration))));
    let mut early = early.to_vec();
    early.retain(|wait| is_shortened(wait, &later));
    // The figure of a fault without an end is a wait that is not fulfilled. One that is fulfilled after all
    // was not held up by that fault, and counts in the lag alone.
    for (index, _) in week.faults.iter().enumerate().filter(|(_, fault)| fault.lasts.is_none()) {
        let name = format!("fault.f{index}.convergence_time");
        // Another fault can end this one, whose figure then counts from that end.
        let mut recoveries = later.measured.recoveries.iter();
        if recoveries.any(|own| own.metric.name == name && own.fault_end.is_some()) {
            early.retain(|wait| wait.name != name);
        }
        early.retain(|wait| {
            let is_same = |lag: &Wait| {
                !lag.is_cut_short
                    && seconds(moment) < lag.until
                    && lag.from.as_secs_f64() <= moment as f64 - wait.max + PRECISION
            };
            wait.name != name || !Oracle::run(&week.text(), until).lags().iter().any(is_same)
        });
    }
    shortened(&early, &later, moment, cause)
}

fn is_shortened(wait: &Metric, later: &RunResult) -> bool {
    figure(later, &wait.name) + PRECISION < wait.max
}

/// Returns the largest value of a metric, or zero without any.
fn figure(result: &RunResult, name: &str) -> f64 {
    result.metric(name).map_or(0.0, |metric| metric.max)
}

fn show(metric: Option<&Metric>) -> String {
    match metric {
        Some(metric) if metric.is_lower_bound => format!("at least {:.3} s", metric.max),
        Some(metric) => format!("{:.3} s", metric.max),
        None => "absent".into(),
    }
}

fn seconds(count: u64) -> SimTime {
    SimTime::ZERO + SimDuration::from_secs(count)
}
