//! `winstorm survive`: fails each part of a scenario in turn, and prints the survival table.

use crate::cli::shared::exit::{
    Exit, output_failure, print_json, print_styled, print_warnings, report_fatal,
    report_invalid_input, style, verdict_exit_code,
};
use crate::cli::shared::files::{open_output, output_folder};
use crate::cli::shared::memory::ensure_fits;
use crate::cli::shared::output::ReportFormat;
use crate::cli::shared::run_selection::RunSelection;
use crate::cli::shared::scenario_files::{ScenarioFile, name_beside, with_inputs};
use crate::cli::shared::signals::Signals;
use crate::cli::shared::stored::{keep_modes, note_other_builds};
use crate::cli::shared::trials::{JobsOption, with_runner_and_bar};
use clap::{Args, ValueEnum, value_parser};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock};
use winstorm_base::SimDuration;
use winstorm_base::figures::pluralize;
use winstorm_explore::studies::results::survival::SurvivalTable;
use winstorm_explore::{
    SurvivalError, SurvivalOptions, SurvivalProgress, SurvivalStudy, TrialError,
};
use winstorm_files::folder_of;
use winstorm_report::{SummaryExtras, SurvivalComparison, SurvivalReport};
use winstorm_results::command::path_argument;
use winstorm_results::saved::{
    Folder, Format, OutputError, Purpose, SurvivalHeader, Work, WorkKind,
};
use winstorm_results::statistics::SurvivalGate;
use winstorm_scenario::{AssumptionKind, Plan, Plugins, load_sweep, parse_interval};

#[derive(Args, Debug)]
#[command(
    after_help = "Exit codes: 0 the table was made, whatever it says; 1 --fail-if applies; 5 it may \
                        apply, as the summary explains; 2 usage or scenario error; 4 internal or system \
                        error; 130 or 143 interrupted.\n\n\
                        `compare BASE NEW` shows which rows got worse between two output folders."
)]
pub(crate) struct SurviveArguments {
    #[command(flatten)]
    run: RunSelection,
    /// With 2, also try every pair of failures, at once and in turn, and every failure while a node is down
    /// for patching. With `[reliability]`, a cluster then gets an experimental estimate of its minutes of
    /// outage a year.
    #[arg(long, value_name = "1|2", default_value_t = 1, value_parser = value_parser!(u8).range(1..=2))]
    depth: u8,
    /// Weigh only these kinds of assumption, separated by commas. That is faster [default: all].
    #[arg(long, value_name = "KINDS", value_enum, value_delimiter = ',')]
    weigh: Vec<Kind>,
    /// Run every case, instead of letting one of several idle nodes with the same role stand for the others.
    /// Also wait for records and leases to expire, however long that run takes.
    #[arg(long)]
    exhaustive: bool,
    /// Exit with code 1 if some case is `not-survived`, as one with a split brain is. With a limit such as
    /// `'outage>2min'`, also if a longer outage is found, which includes the ends of the scenario's ranges.
    #[arg(long, value_name = "CONDITION", value_parser = parse_limit)]
    fail_if: Option<Limit>,
    /// Exempt a known risk from --fail-if, by its title in the table, such as `'router core'`.
    /// Can be repeated.
    #[arg(long, value_name = "FAILURE", requires = "fail_if")]
    accept: Vec<String>,
    #[command(flatten)]
    jobs: JobsOption,
    /// The folder for the report and for the scenario of each row. If the work is interrupted, the same
    /// command resumes it [default: `out/NAME-survive`, where NAME is the name of the scenario file].
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Print the full summary instead of the short one. JSON output does not depend on this.
    #[arg(long, short)]
    verbose: bool,
    /// The output format.
    #[arg(long, value_enum, default_value_t = ReportFormat::Text)]
    format: ReportFormat,
}

#[derive(Copy, Clone, Debug, ValueEnum)]
enum Kind {
    /// The parameters of the real product that no source gives.
    Parameters,
    /// The values that the scenario marks as guessed, as an import does.
    Guesses,
    /// The owners of the groups and of the witness at the start.
    Owners,
    /// The next owner of a group, the age of cached names, the ends of ranges, and other seeds.
    Chance,
    /// Nothing: each case is run once.
    None,
}

/// The value of `--fail-if`.
#[derive(Copy, Clone, Debug)]
struct Limit {
    outage_max: Option<SimDuration>,
}

fn parse_limit(text: &str) -> Result<Limit, String> {
    match text.strip_prefix("outage>") {
        Some(time) => Ok(Limit { outage_max: Some(parse_interval(time)?) }),
        None if text == "not-survived" => Ok(Limit { outage_max: None }),
        None => Err("write `not-survived`, or a limit such as 'outage>2min'".into()),
    }
}

impl SurviveArguments {
    fn options(&self) -> SurvivalOptions {
        let mut options = SurvivalOptions {
            seed: self.run.seed,
            tries_pairs: self.depth > 1,
            is_exhaustive: self.exhaustive,
            ..SurvivalOptions::default()
        };
        let kinds = self.weigh.iter().filter_map(|kind| match kind {
            Kind::Parameters => Some(AssumptionKind::Parameter),
            Kind::Guesses => Some(AssumptionKind::Input),
            Kind::Owners => Some(AssumptionKind::Owner),
            Kind::Chance => Some(AssumptionKind::Chance),
            Kind::None => None,
        });
        if !self.weigh.is_empty() {
            options.kinds = kinds.collect();
        }
        options
    }

    /// Returns the options that determine the table.
    fn words(&self) -> Vec<String> {
        let mut words = self.run.words();
        words.extend((self.depth > 1).then(|| format!("--depth={}", self.depth)));
        words.extend(self.exhaustive.then(|| "--exhaustive".into()));
        for kind in self.weigh.iter().filter_map(Kind::to_possible_value) {
            words.push(format!("--weigh={}", kind.get_name()));
        }
        words
    }

    /// Returns the options that determine the exit code. A command that resumed without them would
    /// succeed whatever the table says.
    fn gate_words(&self) -> Vec<String> {
        let limit = self.fail_if.map(|limit| match limit.outage_max {
            Some(time) => format!("--fail-if=outage>{}", time.to_exact_string()),
            None => "--fail-if=not-survived".into(),
        });
        let accepted = self.accept.iter().map(|title| format!("--accept={title}"));
        limit.into_iter().chain(accepted).collect()
    }
}

pub(crate) fn main(plugins: &Plugins, mut arguments: SurviveArguments) -> Result<Exit, Exit> {
    #[expect(clippy::disallowed_types, reason = "the summary states the wall time")]
    let started = std::time::Instant::now();
    arguments.run = arguments.run.resolve(plugins)?;
    let run = &arguments.run;
    run.ensure_one_seed()?;
    let loaded =
        load_sweep(plugins, &run.file, &run.overrides(), &[]).map_err(report_invalid_input)?;
    print_warnings(&loaded.plan.notes);
    ensure_fits(loaded.plan.memory())?;
    let out = output_folder(arguments.out.as_deref(), &run.default_folder("survive"), &loaded.plan);
    let dir = out.path();

    let options = arguments.options();
    let header = SurvivalHeader { survival_digest: options.digest(&loaded.plan) };
    let signals = Signals::listen();
    let folder = open_output(&out, Purpose::Resumable, &loaded.plan.files)?;
    let words =
        [vec![path_argument(&run.file)], arguments.words(), arguments.gate_words()].concat();
    let work = Work::new(WorkKind::Survive, words, &loaded.plan.files, &folder);
    let (journal, finished) = header.resume(&folder, &work).map_err(output_failure)?;
    if !finished.is_empty() {
        noteln!("resuming with {}", pluralize(finished.len() as u64, "saved trial"));
    }
    let journal = Mutex::new(journal);
    let has_warned = OnceLock::new();
    let report_of = |table: &SurvivalTable, gate| SurvivalReport {
        build: winstorm_explore::build(plugins),
        scenario: run.name(),
        options: arguments.words(),
        table: table.clone(),
        gate,
    };
    let shown = OnceLock::new();
    let outcome = with_runner_and_bar(&signals, &loaded.plan, arguments.jobs, |runner, bar| {
        let report = |progress: SurvivalProgress<'_>| match progress {
            SurvivalProgress::Case(case) => {
                let line = serde_json::to_string(case).expect("plain data") + "\n";
                if let Err(error) = journal.lock().expect("writing does not panic").append(&line) {
                    has_warned
                        .get_or_init(|| noteln!("warning: the progress is not saved: {error}"));
                }
            }
            // The other formats, and the full summary, have later results among the single failures.
            SurvivalProgress::Singles(table) => {
                if arguments.format == ReportFormat::Text
                    && !arguments.verbose
                    && bar
                        .suspend(|| print_styled(&report_of(table, None).opening(style())))
                        .is_ok()
                {
                    shown.get_or_init(|| table.clone());
                }
            }
        };
        match SurvivalStudy::run(&loaded, &options, finished, &report, runner) {
            Err(SurvivalError::Trial(error)) if !matches!(error, TrialError::Invalid(_)) => {
                Err(error)
            }
            // For any other error the scenario is to blame, and not the program.
            outcome => Ok(outcome),
        }
    });
    let journal = journal.into_inner().expect("writing does not panic");
    let study = match outcome {
        Ok(Ok(study)) => study,
        Ok(Err(error)) => {
            journal.remove().map_err(report_fatal)?;
            return Err(usage_error!("{error}"));
        }
        Err(exit) => {
            noteln!("the finished cases are saved; to resume: {}", work.command(dir));
            return Err(exit);
        }
    };

    for title in &arguments.accept {
        if study.table.failures.iter().all(|failure| failure.title != *title) {
            noteln!("warning: --accept has no effect, because the table has no failure `{title}`");
        }
    }
    let gate = |limit: Limit| SurvivalGate::new(&study.table, &arguments.accept, limit.outage_max);
    let report = report_of(&study.table, arguments.fail_if.map(gate));
    let written = signals.finishing(|| write_files(&study, &report, &loaded.plan, &folder));
    let extras = SummaryExtras {
        wall_s: Some(started.elapsed().as_secs_f64()),
        files: written.as_ref().cloned().unwrap_or_default(),
        verbose: arguments.verbose,
        is_markdown: arguments.format == ReportFormat::Markdown,
        ..SummaryExtras::default()
    };
    let exit =
        show(&report, shown.get(), written.is_ok().then_some(dir), &extras, arguments.format);
    written.and_then(|_| journal.remove()).map_err(output_failure)?;
    exit
}

/// Shows the table in one of `folders` again, or compares those in two.
pub(crate) fn compare(
    plugins: &Plugins,
    folders: &[PathBuf],
    extras: &SummaryExtras,
    format: ReportFormat,
) -> Result<Exit, Exit> {
    let (base, new) = match folders {
        [dir] => return show(&read(plugins, dir)?, None, Some(dir), extras, format),
        [base, new] => (base, new),
        _ => return Err(usage_error!("only two survival tables can be compared, BASE and NEW")),
    };
    let names = [base, new].map(|dir| dir.display().to_string());
    let comparison = SurvivalComparison::new(names, &read(plugins, base)?, &read(plugins, new)?);
    if format == ReportFormat::Json {
        print_json(&comparison.json())?;
    } else {
        print_styled(&comparison.text(extras, style()))?;
    }
    Ok(verdict_exit_code(comparison.verdict))
}

fn read(plugins: &Plugins, dir: &Path) -> Result<SurvivalReport, Exit> {
    let read = || -> Result<SurvivalReport, Box<dyn std::error::Error>> {
        // Any table beside a journal is that of an earlier command.
        if let Some(message) = Folder::unfinished_in(dir, &winstorm_explore::build(plugins)) {
            return Err(message.into());
        }
        let report: SurvivalReport = Format::SurvivalTable.read(dir)?;
        note_other_builds(plugins, dir, [&report.build]);
        if report.table.is_consistent() { Ok(report) } else { Err("the file is damaged".into()) }
    };
    read().map_err(|error| {
        usage_error!("cannot read a survival table from `{}`: {error}", dir.display())
    })
}

fn show(
    report: &SurvivalReport,
    shown: Option<&SurvivalTable>,
    dir: Option<&Path>,
    extras: &SummaryExtras,
    format: ReportFormat,
) -> Result<Exit, Exit> {
    if format == ReportFormat::Json {
        print_json(&report.json(dir, extras.wall_s))?;
    } else {
        print_styled(&report.text(shown, dir, extras, style()))?;
    }
    Ok(report.gate.as_ref().map_or(Exit::Success, |gate| verdict_exit_code(gate.verdict)))
}

/// Writes the report, and the scenario of each row.
fn write_files(
    study: &SurvivalStudy,
    report: &SurvivalReport,
    original: &Plan,
    folder: &Folder,
) -> Result<Vec<PathBuf>, OutputError> {
    let home = folder_of(&original.files[0]);
    let mut scenarios = Vec::new();
    for index in 0..report.table.rows.len() {
        let text = study.scenario_text(index, &mut |path| name_beside(home, path));
        scenarios.push(ScenarioFile { name: SurvivalReport::row_file(index), text });
    }
    let mut files = report.files(study.plan());
    files.extend(with_inputs(scenarios, home, study.files(), Some(original))?);
    let written = folder.replace(&files, Vec::new())?;
    keep_modes(study.files(), &written);
    Ok(written)
}
