//! The JSON summary of a search, and the table and the page in its output folder.

use super::text::page;
use super::wording;
use crate::files::csv::{CsvTable, csv_text};
use serde::Serialize;
use std::io;
use std::path::Path;
use winstorm_explore::studies::results::search::{AddedFault, PointKind};
use winstorm_results::json::{OrderedObject, compact, indented};
use winstorm_results::saved::Format;
use winstorm_results::statistics::{OutcomeKind, PointCounts, ReproductionFile, SearchReport};
use winstorm_scenario::metrics::Verdict;

/// The JSON summary. The digest is sixteen hex digits, as in the summary of a run.
#[derive(Serialize)]
struct SearchSummary<'a> {
    #[serde(flatten)]
    build: &'a winstorm_base::Build,
    scenario: &'a str,
    options: &'a [String],
    title: &'a str,
    seed: u64,
    digest: String,
    verdict: Verdict,
    statements: Vec<String>,
    /// Whether every job is finished and every single fault has been tried.
    is_exhaustive: bool,
    jobs: u64,
    missing_jobs: u64,
    runs: u64,
    preparation_runs: u64,
    wall_s: Option<f64>,
    single_faults: PointCounts,
    kinds: Vec<KindJson>,
    derived_pairs: u64,
    tried_pairs: u64,
    findings: Vec<ReproductionJson<'a>>,
    documented: Vec<ReproductionJson<'a>>,
    impact: Vec<ReproductionJson<'a>>,
    unreached: Vec<&'a String>,
    caveats: &'a [String],
    /// The number of runs that were ended once the system had recovered.
    ended_early: u64,
    notes: Vec<String>,
}

#[derive(Serialize)]
struct KindJson {
    kind: PointKind,
    #[serde(flatten)]
    counts: PointCounts,
}

#[derive(Serialize)]
struct ReproductionJson<'a> {
    violated: &'a str,
    detail: &'a str,
    cause: Option<&'a str>,
    caveats: &'a [String],
    is_internal: bool,
    runs: u64,
    first_run: u64,
    baseline: Option<&'a str>,
    faults: &'a [AddedFault],
    /// The path of the scenario file, or `None` if it has not been written.
    file: Option<String>,
    commands: OrderedObject<String>,
}

/// Returns the summary of a search as one line of JSON, without a trailing newline. `folder` is the
/// output folder, if the findings have been written to it. `wall_s` is the wall time in seconds.
pub fn search_json(report: &SearchReport, folder: Option<&Path>, wall_s: Option<f64>) -> String {
    compact(&summary(report, folder, wall_s))
}

/// Renders the files of a search, other than its scenario files, as (relative name, contents). Paths
/// in the files are relative to the output folder, so the contents depend only on `report`.
pub fn search_files(report: &SearchReport) -> Vec<(String, Vec<u8>)> {
    let texts = [
        ("report.html", page(report)),
        ("search.json", indented(&summary(report, Some(Path::new("")), None))),
        ("classes.csv", csv_text(|table| write_classes(report, table))),
        (Format::SearchReport.file_name(), Format::SearchReport.line(report)),
    ];
    texts.map(|(name, text)| (name.to_string(), text.into_bytes())).into()
}

fn summary<'a>(
    report: &'a SearchReport,
    folder: Option<&Path>,
    wall_s: Option<f64>,
) -> SearchSummary<'a> {
    let SearchReport { build, scenario, options, outline, results, .. } = report;
    let reproduction = |file: &ReproductionFile<'a>| {
        let commands = folder.into_iter().flat_map(|folder| wording::commands(file, folder));
        ReproductionJson {
            violated: &file.reproduction.violated,
            detail: &file.reproduction.detail,
            cause: file.reproduction.cause.as_deref(),
            caveats: &file.reproduction.caveats,
            is_internal: file.reproduction.is_internal,
            runs: file.reproduction.runs,
            first_run: file.run,
            baseline: outline
                .baselines
                .get(file.reproduction.baseline)
                .map(|run| &*run.description),
            faults: &file.reproduction.faults,
            file: folder.map(|folder| wording::path(file, folder)),
            commands: OrderedObject(commands.map(|(label, line)| (label.into(), line)).collect()),
        }
    };
    let files = report.reproductions();
    let of_kind = |kind| files.iter().filter(|file| file.kind == kind).map(reproduction).collect();
    let kinds = report.counts_by_kind().into_iter();
    SearchSummary {
        build,
        scenario,
        options,
        title: &outline.title,
        seed: outline.seed,
        digest: format!("{:016x}", results.digest),
        verdict: report.verdict(),
        statements: wording::search_statements(report),
        is_exhaustive: report.is_exhaustive(),
        jobs: report.jobs(),
        missing_jobs: report.missing_jobs(),
        runs: results.runs,
        preparation_runs: outline.preparation_runs,
        wall_s,
        single_faults: report.counts(None),
        kinds: kinds.map(|(kind, counts)| KindJson { kind, counts }).collect(),
        derived_pairs: results.pairs,
        tried_pairs: results.pairs_tried,
        findings: of_kind(OutcomeKind::Finding),
        documented: of_kind(OutcomeKind::Documented),
        impact: of_kind(OutcomeKind::Impact),
        unreached: report.unreached(),
        caveats: &outline.caveats,
        ended_early: report.results.ended_early,
        notes: wording::search_notes(report),
    }
}

fn write_classes(report: &SearchReport, table: &mut CsvTable<'_>) -> io::Result<()> {
    table.text_row(["kind", "class", "baseline", "points", "planned", "tried"])?;
    for (index, class) in report.outline.classes.iter().enumerate() {
        let baseline =
            report.outline.baselines.get(class.baseline).map_or("", |run| &run.description);
        let counts = [class.points, class.planned, report.tried(index)].map(|n| n.to_string());
        let texts = [class.kind.title(), &class.description, baseline];
        table.text_row(texts.into_iter().chain(counts.iter().map(String::as_str)))?;
    }
    Ok(())
}
