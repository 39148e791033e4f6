//! The `routine` workload: each host starts and shuts down every day, at times of its own.
//!
//! A host has one event at a time, which draws the time of the next. Nothing is planned ahead.

use crate::lower::PlanBuilder;
use crate::plan::routine::Routine;
use crate::plan::workload::{NextWork, Work, Workload};
use crate::plugin::keyword::{Keyword, table_keyword};
use crate::runtime::action_context::ActionContext;
use crate::wording::amounts;
use crate::world::types::WorkloadRef;
use crate::world::world_plan::Boot;
use winstorm_base::{DurationRange, RngStream, SimDuration, SimTime, keyword_of};
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Item, Span, Table};
use winstorm_language::grammar::{Kind, key};
use winstorm_language::parameters::keyword_enum;
use winstorm_language::{Keys, Spanned};
use winstorm_sim::{HostId, HostState};

pub(super) const ROUTINE: Keyword<Workload> = table_keyword(
    key(
        "routine",
        Kind::Table(RoutineKeys::SPEC),
        "Starts hosts and shuts them down every day, each at its own times. A host is off until its \
         first start; one with a `boot` follows the routine once that has powered it on. After a \
         fault, a host runs only if it is within its hours.",
    ),
    "Users switch their computers on in the morning and off in the evening, and stay at home on \
     weekends.",
    routine,
);

#[derive(Keys)]
#[keys(table = "a daily routine")]
struct RoutineKeys<'a> {
    /// The hosts that follow the routine. A host can have only one.
    #[key(required, kind = Hosts)]
    hosts: Option<&'a Item>,
    /// The time at which a host is powered on, or a range from which each host draws it every day.
    #[key(required, kind = TimeOfDayRange)]
    starts: Spanned<'a, Option<DurationRange>>,
    /// The time at which a host shuts down cleanly, or a range that does not overlap `starts`. A time
    /// before `starts` is on the next day, as for a night shift.
    #[key(required, kind = TimeOfDayRange)]
    stops: Spanned<'a, Option<DurationRange>>,
    /// The days on which the hosts do not start; abbreviations such as `Sat` are accepted. A run begins
    /// on a Monday at 00:00, unless `epoch` gives another date. Default: the hosts start every day.
    off_on: Spanned<'a, Vec<Weekday>>,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Weekday {
    Monday,
    Tuesday,
    Wednesday,
    Thursday,
    Friday,
    Saturday,
    Sunday,
}

keyword_enum! { Weekday {
    "Monday" => Monday,
    "Tuesday" => Tuesday,
    "Wednesday" => Wednesday,
    "Thursday" => Thursday,
    "Friday" => Friday,
    "Saturday" => Saturday,
    "Sunday" => Sunday,
} }

const DAY: SimDuration = SimDuration::from_days(1);

fn routine(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Workload> {
    let keys = RoutineKeys::read(table);
    let selector = keys.hosts?;
    let hosts = builder.host_set(selector);
    refuse_second_routine(builder, &hosts, selector.span);

    let is_day_off = days_off(&keys.off_on.value, builder.plan.epoch_unix_s);
    let Some(first_shift) =
        (0..).zip(is_day_off).find_map(|(day, is_off)| (!is_off).then_some(day))
    else {
        let hint = "for hosts that never run, write boot = \"off\"";
        builder.out.refuse_literal(keys.off_on.span(), "every day is a day off", hint);
        return None;
    };
    let starts = keys.starts.value?;
    let stops = keys.stops.value?;
    let Some(routine) = Routine::new(starts, stops, is_day_off) else {
        let message = "`starts` and `stops` overlap, so a host could stop before it has started";
        let hint = format!("the hosts start {}, and stop {}", hours(starts), hours(stops));
        builder.out.refuse_literal(keys.stops.span(), message, hint);
        return None;
    };
    let earliest = SimTime::ZERO + DAY * first_shift + starts.low;
    if earliest >= SimTime::ZERO + builder.plan.duration {
        let warning =
            Diagnostic::new(keys.starts.span(), "the run ends before this routine starts a host");
        builder.out.warn(warning.hint(format!("its first start is at {earliest} at the earliest")));
    }
    if hosts.is_empty() {
        return None;
    }

    let who = builder.describer().hosts(&hosts);
    let mut description =
        format!("{who} powered on {} and shut down {}", hours(starts), hours(stops));
    if routine.is_overnight() {
        description += " the next day";
    }
    description += ", every day";
    if !keys.off_on.value.is_empty() {
        let days = Vec::from_iter(keys.off_on.value.iter().map(|&day| keyword_of(day)));
        description += &format!(" except {}", days.join(", "));
    }

    let own = WorkloadRef(builder.plan.workloads.len() as u32);
    let first = move |stream: &mut RngStream| routine.draw_start(first_shift, stream);
    let work: Work = Box::new(move |host, context, stream| {
        let now = context.now();
        let shift = routine.shift_at(now);
        if now >= routine.earliest_stop(shift) {
            stop(host, context);
            let next = routine.draw_start(shift + 1, stream);
            return NextWork { returns_at: None, after: Some(next.since(now)) };
        }
        // A day off has its stop too, for a host that a step has powered on.
        let boots = !routine.is_off(shift) && start(host, own, context);
        let next = routine.draw_stop(shift, stream);
        NextWork { returns_at: boots.then_some(now), after: Some(next.since(now)) }
    });
    Some(Workload::new(description, hosts, first, Some(work)).with_fact(routine))
}

fn refuse_second_routine(builder: &mut PlanBuilder<'_>, hosts: &[HostId], span: Span) {
    let plan = &builder.plan;
    if let Some((host, (other, _))) =
        hosts.iter().find_map(|&host| Some((host, plan.routine_of(host)?)))
    {
        let message = format!("`{}` already follows the routine `{other}`", plan.name_of(host));
        builder.out.refuse(span, message, "a host can have only one routine");
    }
}

/// Returns whether each of the first seven days of a run that begins at `epoch_unix_s` is among `off_on`.
fn days_off(off_on: &[Weekday], epoch_unix_s: u64) -> [bool; 7] {
    // 1 January 1970 was a Thursday.
    let first = epoch_unix_s / DAY.secs() + Weekday::Thursday as u64;
    std::array::from_fn(|day| off_on.iter().any(|&off| off as u64 == (first + day as u64) % 7))
}

/// Describes a range of times of day, as in `between 07:00 and 09:00`.
fn hours(range: DurationRange) -> String {
    let [low, high] = [range.low, range.high].map(|time| amounts::clock(SimTime(time.0 % DAY.0)));
    if low == high { format!("at {low}") } else { format!("between {low} and {high}") }
}

/// Begins a shift of `host` in the routine `own`, and returns whether the host must be powered on.
fn start(host: HostId, own: WorkloadRef, context: &mut ActionContext<'_>) -> bool {
    let was_off_duty = context.go_on_duty(host);
    let state = context.world.host(host).state();
    // A host with a `boot` of its own is not there before that.
    let is_installed = was_off_duty
        || context.world.host(host).has_booted()
        || context.plan.hosts[host.index()].boot == Boot::ByWorkload(own);
    let boots = is_installed && matches!(state, HostState::Off | HostState::ShuttingDown);
    // Unlike the routine, a step would end a fault without `lasts`.
    if boots && !context.state.is_down_indefinitely(host) {
        context.record_equivalent_entry("step", context.now(), host, |host| {
            format!("boot = {host:?}")
        });
    }
    boots
}

/// Ends a shift of `host`.
fn stop(host: HostId, context: &mut ActionContext<'_>) {
    if context.world.host(host).state() != HostState::Off {
        context.record_equivalent_entry("step", context.now(), host, |host| {
            format!("shut_down = {host:?}")
        });
    }
    context.go_off_duty(host);
}
