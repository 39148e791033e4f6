//! Reports on a survival table: the terminal summary, the page and JSON.

mod advice;
mod matrix;
mod text;
mod wording;

use crate::command::{command_line, path_argument};
use crate::files::json::{compact, indented};
use crate::limits;
use crate::sections::summary::{SummaryExtras, files};
use crate::style::Style;
use serde::Serialize;
use std::path::{Path, PathBuf};
use winstorm_explore::studies::results::survival::{Advice, SurvivalTable};

/// A survival table, and how it was made.
#[derive(Clone, Debug)]
pub struct SurvivalReport {
    /// The scenario file as it was named on the command line.
    pub scenario: String,
    /// The options of `winstorm search` that determine the table.
    pub options: Vec<String>,
    /// The results.
    pub table: SurvivalTable,
    /// The number of runs. A case takes several if it is followed in stages.
    pub runs: u64,
    /// The number of events in those runs, without those that snapshots have saved.
    pub events: u64,
}

#[derive(Serialize)]
struct Summary<'a> {
    scenario: &'a str,
    options: &'a [String],
    statements: Vec<String>,
    #[serde(flatten)]
    table: &'a SurvivalTable,
    /// The scenario file of each row. Empty if the files have not been written.
    row_files: Vec<String>,
    runs: u64,
    events: u64,
    wall_s: Option<f64>,
}

impl SurvivalReport {
    /// Returns the name in the output folder of the scenario that reproduces the row at `index`.
    pub fn row_file(index: usize) -> String {
        format!("rows/{}.toml", index + 1)
    }

    /// Returns whether some case violates an invariant without an excuse.
    pub fn has_bug(&self) -> bool {
        self.table.rows.iter().any(|row| row.worst().outcome.has_bug)
    }

    /// Renders the terminal summary, with a trailing newline. `folder` is the output folder, if the rows'
    /// scenarios have been written to it.
    pub fn text(&self, folder: Option<&Path>, extras: &SummaryExtras, style: Style) -> String {
        let mut out = text::document(self, limits::generous(extras.verbose));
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

    /// Renders the files other than the rows' scenarios, as (relative name, contents).
    pub fn files(&self) -> Vec<(String, Vec<u8>)> {
        let mut page = text::document(self, limits::PAGE);
        page.gap();
        page.labelled("runs", self.facts());
        let json = indented(&self.summary(Some(Path::new("")), None));
        vec![("report.html".into(), page.html().into()), ("survival.json".into(), json.into())]
    }

    /// Returns the command that makes the whole table with `advice` applied, in a folder of its own.
    fn command_with(&self, number: usize, advice: &Advice) -> String {
        let mut words = vec![path_argument(Path::new(&self.scenario))];
        words.extend_from_slice(&self.options);
        for assignment in &advice.overrides {
            words.extend(["--set".into(), assignment.clone()]);
        }
        words.extend(["--out".into(), format!("out/remedy-{number}")]);
        command_line("search", &words)
    }

    fn facts(&self) -> String {
        use crate::format::pluralize;
        let cases = self.table.rows.iter().map(|row| row.cases.len() as u64).sum();
        let [cases, runs, events] = [(cases, "case"), (self.runs, "run"), (self.events, "event")]
            .map(|(count, noun)| pluralize(count, noun));
        format!("seed {} · {cases} · {runs} · {events}", self.table.seed)
    }

    fn summary(&self, folder: Option<&Path>, wall_s: Option<f64>) -> Summary<'_> {
        let rows = 0..self.table.rows.len();
        Summary {
            scenario: &self.scenario,
            options: &self.options,
            statements: text::statements(&self.table),
            table: &self.table,
            row_files: rows.filter_map(|index| Some(row_path(folder?, index))).collect(),
            runs: self.runs,
            events: self.events,
            wall_s,
        }
    }
}

fn row_path(folder: &Path, index: usize) -> String {
    path_argument(&PathBuf::from_iter(folder.join(SurvivalReport::row_file(index)).components()))
}
