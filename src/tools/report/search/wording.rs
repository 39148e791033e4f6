//! The statements that all reports on a search share.

use crate::format::{grouped, pluralize};
use crate::sections::diagnosis::early_end_note;
use std::path::Path;
use winstorm_explore::studies::results::search::Reproduction;
use winstorm_results::command::{command_line, path_argument};
use winstorm_results::statistics::{OutcomeKind, ReproductionFile, SearchReport};

/// The number of caveats of one result that a summary shows.
const CAVEATS_MAX: usize = 3;

/// Returns the limits of the search, each as a sentence.
pub fn search_notes(report: &SearchReport) -> Vec<String> {
    let early = early_end_note(report.results.ended_early, report.results.runs);
    early.into_iter().chain(report.outline.notes.iter().cloned()).collect()
}

/// Returns the statements that summarize the search, starting with the most important one.
pub fn search_statements(report: &SearchReport) -> Vec<String> {
    let results = &report.results;
    let mut statements = vec![single_faults_statement(report)];
    statements.extend(abbreviated(&report.outline.caveats));
    if report.outline.pair_jobs > 0 && (results.pairs > 0 || report.missing_jobs() == 0) {
        let (tried, pairs) = (grouped(results.pairs_tried), pluralize(results.pairs, "pair"));
        statements.push(format!(
            "tried {tried} of {pairs} of faults that were derived from what the runs depended \
             on; other pairs were not considered"
        ));
    }
    if !results.documented.is_empty() {
        let failures = pluralize(results.documented.len() as u64, "documented failure");
        statements.push(format!("added faults lead to {failures} of the real product"));
    }
    if !results.impact.is_empty() {
        let expectations = pluralize(results.impact.len() as u64, "expectation");
        statements.push(format!("added faults have an impact on {expectations}"));
    }

    if report.missing_jobs() == 0 {
        statements
            .extend(report.unreached().iter().map(|title| format!("no run reached \"{title}\"")));
    }
    statements
}

/// Returns the labeled lines that describe a reproduction: one for each fault, and then its failure
/// and its cause.
pub fn reproduction_details(
    report: &SearchReport,
    reproduction: &Reproduction,
) -> Vec<(&'static str, String)> {
    let mut lines = Vec::new();
    for fault in &reproduction.faults {
        lines.push(("fault", fault.description.clone()));
    }
    let baseline = report.outline.baselines.get(reproduction.baseline);
    for (label, text) in [
        ("run", baseline.map(|baseline| &baseline.description)),
        ("seen", Some(&reproduction.detail)),
        ("cause", reproduction.cause.as_ref()),
    ] {
        if let Some(text) = text
            && !text.is_empty()
        {
            lines.push((label, text.clone()));
        }
    }
    lines.extend(abbreviated(&reproduction.caveats).into_iter().map(|text| ("caveat", text)));
    lines
}

/// States how many single faults were tried, and how many findings there are.
fn single_faults_statement(report: &SearchReport) -> String {
    let counts = report.counts(None);
    let all = pluralize(counts.points, "single fault");
    let tried = grouped(counts.tried);
    let findings = report.results.findings.len() as u64;

    let mut text = if findings > 0 {
        format!("{} after trying {tried} of {all}", pluralize(findings, "finding"))
    } else if report.is_exhaustive() && counts.points > 1 {
        // A fault that reveals no bug may still stop the service.
        format!("no bugs in any of the {all}")
    } else {
        format!("no bugs in {tried} of {all}")
    };
    if report.missing_jobs() == 0 && counts.tried < counts.points {
        text += " (a few of each class)";
        if !report.options.iter().any(|option| option == "--exhaustive") {
            text += "; --exhaustive tries the rest";
        }
    }
    text
}

/// Returns the seed and the number of runs.
pub(super) fn facts(report: &SearchReport) -> String {
    format!("seed {} · {}", report.outline.seed, pluralize(report.results.runs, "run"))
}

/// Returns a statement of the missing jobs, or `None` if the search is complete.
pub(super) fn missing(report: &SearchReport) -> Option<String> {
    let done = grouped(report.results.jobs);
    let jobs = report.outline.planned_jobs();
    (report.missing_jobs() > 0).then(|| format!("only {done} of the planned {jobs} are finished"))
}

/// Returns the clause that tells why the outcomes are not bugs.
pub(super) fn explanation(kind: OutcomeKind) -> Option<&'static str> {
    match kind {
        OutcomeKind::Finding => None,
        OutcomeKind::Documented => {
            Some("lasting harm that the real product is known to allow; these are not bugs")
        }
        OutcomeKind::Impact => {
            Some("expectations that fail as a direct result of an added fault; these are not bugs")
        }
    }
}

/// Returns the path of the file, given that of the output folder.
pub(super) fn path(found: &ReproductionFile<'_>, folder: &Path) -> String {
    path_argument(&folder.join(&found.name).components().collect::<std::path::PathBuf>())
}

/// Returns the commands that repeat the run and investigate it, each with a label.
pub(super) fn commands(found: &ReproductionFile<'_>, folder: &Path) -> Vec<(&'static str, String)> {
    let file = [path(found, folder)];
    let mut commands = vec![("rerun", command_line("run", &file))];
    if found.kind != OutcomeKind::Finding {
        let failure = format!("--failure={}", found.reproduction.violated);
        commands.push(("why", command_line("why", &[path(found, folder), failure])));
    } else if !found.reproduction.is_internal {
        commands.push(("why", command_line("why", &file)));
        commands.push(("shrink", command_line("shrink", &file)));
    }
    commands
}

/// Returns what failed, how often, and in which run it first failed.
pub(super) fn headline(found: &ReproductionFile<'_>) -> String {
    let first = if found.reproduction.faults.len() > 1 { "by" } else { "in" };
    let runs = pluralize(found.reproduction.runs, "run");
    let run = grouped(found.run);
    format!("{} ({runs}, first {first} run {run})", found.reproduction.violated)
}

/// Returns the first of `caveats`, and a count of the rest.
pub(crate) fn abbreviated(caveats: &[String]) -> Vec<String> {
    let (shown, rest) = caveats.split_at(caveats.len().min(CAVEATS_MAX));
    let mut lines = shown.to_vec();
    if !rest.is_empty() {
        lines.push(format!("--format json lists {}", pluralize(rest.len() as u64, "more caveat")));
    }
    lines
}
