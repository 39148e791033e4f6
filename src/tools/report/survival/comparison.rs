//! The report on the differences between two survival tables.

use super::SurvivalReport;
use crate::document::{Column, Document, row};
use crate::format::{grouped, pluralize};
use crate::sections::summary::SummaryExtras;
use crate::sections::wording::different_builds;
use crate::style::{Paint, Style};
use serde::Serialize;
use winstorm_base::Build;
use winstorm_base::figures::abbreviate_list;
use winstorm_explore::studies::results::survival::{Effect, TableChanges};
use winstorm_results::json::compact;
use winstorm_results::statistics::judge_tables;
use winstorm_scenario::metrics::Verdict;

/// The number of worse cases, and of better ones, in the short summary of a comparison.
const CASES_MAX: usize = 12;

/// The differences between two survival tables.
#[derive(Debug, Serialize)]
pub struct SurvivalComparison {
    /// The verdict of [`judge_tables`].
    pub verdict: Verdict,
    /// The folders of the older and of the newer table.
    folders: [String; 2],
    /// The builds that made them.
    builds: [Build; 2],
    #[serde(flatten)]
    changes: TableChanges,
    /// The defects and warnings that only the newer table has.
    warnings: Vec<String>,
}

impl SurvivalComparison {
    /// Compares the tables `base` and `new`, which are in the two `folders`.
    pub fn new(
        folders: [String; 2],
        base: &SurvivalReport,
        new: &SurvivalReport,
    ) -> SurvivalComparison {
        let builds = [base.build.clone(), new.build.clone()];
        let (base, new) = (&base.table, &new.table);
        let changes = new.changes_since(base);
        let defects = new.defects.iter().filter(|defect| !base.defects.contains(defect));
        let mut warnings =
            Vec::from_iter(defects.map(|defect| format!("before any failure: {defect}")));
        warnings.extend(
            new.warnings.iter().filter(|warning| !base.warnings.contains(warning)).cloned(),
        );
        let verdict = judge_tables(base, new, &changes);
        SurvivalComparison { verdict, folders, builds, changes, warnings }
    }

    /// Returns everything as one line of JSON, without a trailing newline.
    pub fn json(&self) -> String {
        compact(self)
    }

    /// Renders the summary, with a trailing newline.
    pub fn text(&self, extras: &SummaryExtras, style: Style) -> String {
        let [base, new] = &self.folders;
        let changes = &self.changes;
        let mut out =
            Document::new(Some(self.verdict), &format!("{new} against {base}"), Vec::new());
        let (worse, better): (Vec<_>, Vec<_>) =
            changes.effects.iter().partition(|effect| effect.change.is_harm());
        out.headline(format!(
            "{} worse and {} better; the tables share {}",
            grouped(worse.len() as u64),
            grouped(better.len() as u64),
            pluralize(changes.compared, "case"),
        ));
        if let Some(remark) = different_builds(&self.builds) {
            out.paragraph(Paint::Open.text(remark));
        }
        for warning in &self.warnings {
            out.paragraph(Paint::Open.text(format!("warning: {warning}")));
        }
        for (label, titles) in [
            ("now out without a failure", &changes.newly_out),
            ("now in doubt", &changes.doubtful_cases),
            ("no longer measured", &changes.missing_figures),
            ("in only one table", &changes.missing_cases),
        ] {
            if !titles.is_empty() {
                out.labelled(label, abbreviate_list(titles));
            }
        }

        let shown = if extras.verbose { usize::MAX } else { CASES_MAX };
        for (heading, effects) in [("worse", worse), ("better", better)] {
            out.section(heading);
            let lines = effects.iter().take(shown).map(
                |Effect { row, case, of, before, after, .. }| {
                    let number = row.map(|index| (index + 1).to_string());
                    row![
                        number.unwrap_or_default(),
                        case,
                        of.clone().unwrap_or_default(),
                        before,
                        after
                    ]
                },
            );
            out.table(
                Column::all(&["row", "failure", "for", "before", "now"], &[]),
                lines.collect(),
            );
            out.more(effects.len(), shown, ", which --verbose shows");
        }
        extras.render(&out, style)
    }
}
