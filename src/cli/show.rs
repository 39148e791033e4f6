//! `winstorm show`: prints the state of hosts at a given time in a run.

use super::exit::{Exit, print_json, print_styled, progress_bar, report_fatal, style};
use super::run::SummaryFormat;
use super::run_selection::{RunSelection, parse_time_option};
use clap::Args;
use winstorm_base::SimTime;
use winstorm_explore::{RunOptions, TraceLine, Tracer, run, state};
use winstorm_report::{state_json, state_text};
use winstorm_scenario::{HostRef, Plan, Plugins, nearest};
use winstorm_sim::World;

#[derive(Args, Debug)]
pub(super) struct ShowArguments {
    #[command(flatten)]
    chosen: RunSelection,
    /// The simulated time, such as `09:05` or `9h5min`. Events at exactly that time are included
    /// [default: the end of the run].
    #[arg(long, value_name = "T")]
    at: Option<String>,
    /// Show only this host. Can be repeated.
    #[arg(long, value_name = "HOST")]
    host: Vec<String>,
    /// Show all rows of long tables.
    #[arg(long, conflicts_with = "format")]
    full: bool,
    /// The output format. JSON includes all rows.
    #[arg(long, value_enum, default_value_t = SummaryFormat::Text)]
    format: SummaryFormat,
}

/// Records the scheduled end of each fault, because a run result omits end times beyond the end of
/// the run.
#[derive(Default)]
struct FaultEnds(Vec<Option<SimTime>>);

impl Tracer for FaultEnds {
    fn begin(&mut self, _: &[String], faults: &[(SimTime, Option<SimTime>)]) {
        self.0 = faults.iter().map(|fault| fault.1).collect();
    }

    fn wants(&mut self, _: SimTime) -> bool {
        false
    }

    fn line(&mut self, _: &TraceLine<'_>) {}
}

pub(super) fn main(plugins: &Plugins, arguments: &ShowArguments) -> Result<Exit, Exit> {
    let plan = arguments.chosen.load(plugins)?;
    let at = arguments.at.as_deref().map(|text| parse_time_option("--at", text, &plan));
    let at = at.transpose()?.unwrap_or(SimTime::ZERO + plan.duration);
    let mut hosts =
        arguments.host.iter().map(|name| host(name, &plan)).collect::<Result<Vec<_>, _>>()?;
    if hosts.is_empty() {
        hosts.extend(plan.host_refs());
    }
    let (mut tables, mut ends) = (Vec::new(), FaultEnds::default());
    let bar = progress_bar(at.0, "{wide_bar} {percent} % of simulated time, {eta} remaining");
    let mut progress = |now: SimTime| {
        bar.set_position(now.0);
        true
    };
    let mut at_end = |world: &World| tables = state(&plan, world, at, &hosts);
    let options = RunOptions {
        seed: arguments.chosen.seed,
        until: Some(at),
        tracers: vec![&mut ends],
        progress: Some(&mut progress),
        at_end: Some(&mut at_end),
        ..RunOptions::default()
    };
    let result = run(&arguments.chosen.name(), &plan, options).map_err(report_fatal)?;
    bar.finish_and_clear();
    let spans = result.faults.iter().zip(ends.0);
    let active = spans.filter(|(span, end)| span.until >= at.as_secs_f64() && *end != Some(at));
    let faults: Vec<_> = active.map(|(span, _)| span).collect();
    match arguments.format {
        SummaryFormat::Text => {
            print_styled(&state_text(&result, &faults, &tables, arguments.full, style()))?
        }
        SummaryFormat::Json => print_json(&state_json(&result, &faults, &tables))?,
    }
    Ok(Exit::Success)
}

fn host(name: &str, plan: &Plan) -> Result<HostRef, Exit> {
    plan.host_refs().find(|&host| plan.name_of(host) == name).ok_or_else(|| {
        let near = nearest(name, plan.hosts.iter().map(|host| host.name.as_str()));
        let near = near.map(|near| format!("; did you mean `{near}`?"));
        usage_error!("--host {name}: the scenario has no such host{}", near.unwrap_or_default())
    })
}
