//! Reports on a survival table: the terminal summary, the page and JSON.

mod advice;
mod comparison;
mod cover;
mod estimate;
mod matrix;
mod text;
mod wording;

pub use comparison::SurvivalComparison;

use crate::limits;
use crate::sections::summary::{SummaryExtras, files};
use crate::style::Style;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use winstorm_base::{Build, hash_bytes};
use winstorm_explore::studies::results::survival::{
    Advice, CaseResult, PatchAnswer, SurvivalTable,
};
use winstorm_results::command::{command_line, path_argument};
use winstorm_results::json::compact;
use winstorm_results::saved::Format;
use winstorm_results::statistics::SurvivalGate;
use winstorm_scenario::Plan;

/// A survival table, and how it was made.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SurvivalReport {
    /// The build that made the table.
    #[serde(flatten)]
    pub build: Build,
    /// The scenario file as it was named on the command line.
    pub scenario: String,
    /// The options of `winstorm survive` that determine the table.
    pub options: Vec<String>,
    /// The results.
    #[serde(flatten)]
    pub table: SurvivalTable,
    /// The verdict of `--fail-if`, if that was given.
    pub gate: Option<SurvivalGate>,
}

#[derive(Serialize)]
struct Summary<'a> {
    statements: Vec<String>,
    #[serde(flatten)]
    report: &'a SurvivalReport,
    patching: Vec<PatchAnswer<'a>>,
    /// The scenario file of each row. Empty if the files have not been written.
    row_files: Vec<String>,
    wall_s: Option<f64>,
}

impl SurvivalReport {
    /// Returns the name in the output folder of the scenario that reproduces the row at `index`.
    pub fn row_file(index: usize) -> String {
        format!("rows/{}.toml", index + 1)
    }

    /// Returns the answer in a few sentences, followed by the warnings.
    pub fn statements(&self) -> Vec<String> {
        [text::statements(&self.table), self.table.warnings.clone()].concat()
    }

    /// Returns a heading for the row at `index`, and all that the table says about it.
    pub fn describe_row(&self, index: usize) -> (String, Vec<String>) {
        let table = &self.table;
        let CaseResult { case, outcome, .. } = table.rows[index].first();
        let outages = text::cells(table, &table.rows[index])
            .into_iter()
            .map(|(title, outage)| format!("{title}: {outage}"));
        let mut lines = vec![Vec::from_iter(outages).join(", ")];
        lines.extend(text::notes(table, &table.rows[index], limits::generous(false)));
        lines.extend(outcome.caveats.iter().map(|caveat| caveat.text.clone()));
        (format!("{}: {}", case.title(&table.failures), outcome.verdict.words()), lines)
    }

    /// Renders the part of the short summary that needs only the single failures, and an empty line.
    pub fn opening(&self, style: Style) -> String {
        text::opening(self, limits::generous(false)).terminal(style) + "\n"
    }

    /// Renders the terminal summary, with a trailing newline. `folder` is the output folder, if the rows'
    /// scenarios have been written to it. If the [opening](Self::opening) of the table `shown` has been
    /// printed, only the rest is rendered.
    pub fn text(
        &self,
        shown: Option<&SurvivalTable>,
        folder: Option<&Path>,
        extras: &SummaryExtras,
        style: Style,
    ) -> String {
        let limits = limits::generous(extras.verbose);
        let mut out = match shown {
            Some(shown) => text::ending(self, shown.warnings.len(), limits),
            None => text::summary(self, limits),
        };
        out.gap();
        out.labelled("runs", self.facts() + &extras.in_wall_time());
        if let Some(folder) = folder {
            let command = command_line("run", &[row_path(folder, 0)]);
            out.labelled("row 1", crate::document::Text::code(command));
        }
        files(&mut out, extras);
        extras.render(&out, style)
    }

    /// Returns everything as one line of JSON, without a trailing newline. `wall_s` is the wall time in
    /// seconds.
    pub fn json(&self, folder: Option<&Path>, wall_s: Option<f64>) -> String {
        compact(&self.summary(folder, wall_s))
    }

    /// Renders the files other than the rows' scenarios, as (relative name, contents). The page has a picture
    /// of `plan`.
    pub fn files(&self, plan: &Plan) -> Vec<(String, Vec<u8>)> {
        let mut page = text::page(self, crate::map::picture(plan).as_deref());
        page.gap();
        page.labelled("runs", self.facts());
        let json = Format::SurvivalTable.file(&self.summary(Some(Path::new("")), None));
        vec![("report.html".into(), page.html().into()), json]
    }

    /// Returns the command that makes the whole table with `advice` applied, in a folder of its own.
    fn command_with(&self, number: usize, advice: &Advice) -> String {
        let mut words = vec![path_argument(Path::new(&self.scenario))];
        words.extend_from_slice(&self.options);
        for assignment in &advice.overrides {
            // No key may be set twice.
            let (path, _) = assignment.split_once('=').expect("an override is `path=value`");
            match words.iter_mut().find(|word| word.starts_with(&format!("{path}="))) {
                Some(earlier) => earlier.clone_from(assignment),
                None => words.extend(["--set".into(), assignment.clone()]),
            }
        }
        // This table may be that of an earlier remedy, which must not be replaced.
        let mut folder = format!("out/remedy-{number}");
        if self.options.iter().any(|word| word == "--set") {
            folder += &format!("-{:04x}", hash_bytes(self.options.concat().as_bytes()) as u16);
        }
        words.extend(["--out".into(), folder]);
        command_line("survive", &words)
    }

    fn facts(&self) -> String {
        let cases = crate::format::pluralize(self.table.cases().count() as u64, "case");
        format!("seed {} · {cases}", self.table.seed)
    }

    fn summary(&self, folder: Option<&Path>, wall_s: Option<f64>) -> Summary<'_> {
        let rows = 0..self.table.rows.len();
        Summary {
            statements: text::statements(&self.table),
            report: self,
            patching: self.table.patch_answers(),
            row_files: rows.filter_map(|index| Some(row_path(folder?, index))).collect(),
            wall_s,
        }
    }
}

fn row_path(folder: &Path, index: usize) -> String {
    path_argument(&PathBuf::from_iter(folder.join(SurvivalReport::row_file(index)).components()))
}
