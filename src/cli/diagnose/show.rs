//! `winstorm show`: prints the state of hosts at a given time in a run, or the history of one name.

use crate::cli::shared::exit::{Exit, print_json, print_styled, progress_bar, report_fatal, style};
use crate::cli::shared::output::SummaryFormat;
use crate::cli::shared::run_selection::{RunSelection, parse_time_option};
use clap::Args;
use winstorm_base::{SimTime, SortedSet};
use winstorm_explore::{NameHistory, RunOptions, Timetable, TraceLine, Tracer, run, state};
use winstorm_report::{history_json, history_text, state_json, state_text};
use winstorm_scenario::metrics::StateTable;
use winstorm_scenario::{Plan, Plugins, nearest};
use winstorm_sim::{HostId, World};

/// The maximum number of similar names suggested for an unknown name.
const SUGGESTIONS_MAX: usize = 3;

#[derive(Args, Debug)]
pub(crate) struct ShowArguments {
    #[command(flatten)]
    chosen: RunSelection,
    /// The simulated time, such as `09:05` or `9h5min`. Events at exactly that time are included
    /// [default: the end of the run].
    #[arg(long, value_name = "T")]
    at: Option<String>,
    /// Show only this host. Can be repeated.
    #[arg(long, value_name = "HOST")]
    host: Vec<String>,
    /// Show the history of this name on every server and in every cache, up to `--at`. A short
    /// name such as `files` selects all its NetBIOS suffixes and DNS domains; `files#20` and
    /// `files.corp.example` select one. A checkpointed registry key, such as `Software\Inventory`,
    /// selects its values on each cluster node and on the quorum disk.
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// Show all rows of long tables.
    #[arg(long, short)]
    verbose: bool,
    /// The output format. JSON includes all rows.
    #[arg(long, value_enum, default_value_t = SummaryFormat::Text)]
    format: SummaryFormat,
}

/// Records the scheduled end of each fault, because a run result omits end times beyond the end of
/// the run.
#[derive(Default)]
struct FaultEnds(Vec<Option<SimTime>>);

impl Tracer for FaultEnds {
    fn scheduled(&mut self, timetable: &Timetable<'_>) {
        self.0 = timetable.faults.iter().map(|fault| fault.until).collect();
    }

    fn wants(&mut self, _: SimTime) -> bool {
        false
    }

    fn line(&mut self, _: &TraceLine<'_>) {}
}

pub(crate) fn main(plugins: &Plugins, arguments: &ShowArguments) -> Result<Exit, Exit> {
    let chosen = arguments.chosen.resolve(plugins)?;
    let plan = chosen.load(plugins)?;
    let at = match &arguments.at {
        Some(text) => parse_time_option("--at", text, &plan)?,
        None => SimTime::ZERO + plan.duration,
    };
    let mut hosts =
        arguments.host.iter().map(|name| host(name, &plan)).collect::<Result<Vec<_>, _>>()?;
    if hosts.is_empty() {
        hosts.extend(plan.host_refs());
    }

    let mut tables = Vec::new();
    let mut ends = FaultEnds::default();
    let bar = progress_bar(at.0, "{wide_bar} {percent} % of simulated time, {eta} remaining");
    let mut progress = |now: SimTime| {
        bar.set_position(now.0);
        true
    };
    let new_history = || arguments.name.as_ref().map(|name| NameHistory::new(&plan, name, &hosts));
    let mut history = new_history();
    let mut disagreements = Vec::new();
    let mut at_end = |world: &World| {
        tables = state(&plan, world, at, &hosts);
        // The run has borrowed `history`, so a second one examines the final state.
        if let Some(history) = new_history() {
            disagreements.extend(history.disagreements(world, at));
        }
    };
    let options = RunOptions {
        seed: chosen.seed,
        until: Some(at),
        tracers: if history.is_some() { Vec::new() } else { vec![&mut ends] },
        name_history: history.as_mut(),
        progress: Some(&mut progress),
        at_end: Some(&mut at_end),
        ..RunOptions::default()
    };
    let result = run(&chosen.name(), &plan, options).map_err(report_fatal)?;
    bar.finish_and_clear();
    chosen.check_digest(&plan, Some(&result))?;

    if let Some((name, history)) = arguments.name.as_deref().zip(history) {
        let changes = history.finish(at);
        if changes.is_empty() {
            let hosts = if arguments.host.is_empty() { "host" } else { "selected host" };
            let until = at.since(SimTime::ZERO);
            let hint = suggest_names(name, &plan, &tables);
            return Err(usage_error!(
                "--name {name}: no {hosts} owned, stored or cached this name in the first {until} \
                 of the run{hint}"
            ));
        }
        match arguments.format {
            SummaryFormat::Text => print_styled(&history_text(
                &result,
                name,
                &changes,
                &disagreements,
                arguments.verbose,
                style(),
            ))?,
            SummaryFormat::Json => print_json(&history_json(&result, name, &changes))?,
        }
        return Ok(Exit::Success);
    }

    let spans = result.faults.iter().zip(ends.0);
    let active = spans.filter(|(span, end)| span.until >= at && *end != Some(at));
    let faults: Vec<_> = active.map(|(span, _)| span).collect();
    match arguments.format {
        SummaryFormat::Text => {
            print_styled(&state_text(&result, &faults, &tables, arguments.verbose, style()))?
        }
        SummaryFormat::Json => print_json(&state_json(&result, &faults, &tables))?,
    }
    Ok(Exit::Success)
}

fn host(name: &str, plan: &Plan) -> Result<HostId, Exit> {
    plan.host_refs().find(|&host| plan.name_of(host) == name).ok_or_else(|| {
        let near = nearest(name, plan.hosts.iter().map(|host| host.name.as_str()));
        let near = near.map(|near| format!("; did you mean `{near}`?"));
        usage_error!("--host {name}: the scenario has no such host{}", near.unwrap_or_default())
    })
}

/// Returns the end of the message for the unknown `name`. It suggests similar names from the `name`
/// columns of `tables` and from the hosts of `plan`.
fn suggest_names(name: &str, plan: &Plan, tables: &[StateTable]) -> String {
    let mut known = SortedSet::new();
    for table in tables {
        let (_, headings) = &table.head;
        let Some(column) = headings.iter().position(|&heading| heading == "name") else { continue };
        // The first cell of a row is the host, which has no heading.
        known.extend(table.rows.iter().map(|row| row[column + 1].to_lowercase()));
    }
    let stem = |name: &str| name.split(['<', '#', '.']).next().unwrap_or(name).to_lowercase();
    let wanted = stem(name);
    // Prefer the same name with another suffix or domain.
    let mut near = Vec::from_iter(known.iter().filter(|name| stem(name) == wanted).cloned());
    if near.is_empty() {
        let computers = plan.hosts.iter().map(|host| host.computer.to_lowercase());
        let mut stems = SortedSet::from_iter(known.iter().map(|name| stem(name)).chain(computers));
        if stems.remove(&wanted) {
            return "; a host of the scenario has this computer name".to_string();
        }
        while near.len() < SUGGESTIONS_MAX
            && let Some(next) = nearest(&wanted, stems.iter().map(String::as_str)).map(String::from)
        {
            stems.remove(&next);
            near.push(next);
        }
    }
    let near = Vec::from_iter(near.iter().take(SUGGESTIONS_MAX).map(|name| format!("`{name}`")));
    if near.is_empty() {
        "; without --name, `show` lists the names that exist".to_string()
    } else {
        format!("; did you mean {}?", near.join(" or "))
    }
}
