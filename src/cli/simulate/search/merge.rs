//! `winstorm compare` for searches: shows one search again, or merges the parts of one.
//!
//! Merging simulates nothing and does not need the scenario. The report is made from the saved jobs.
//! The first run with some outcome in the whole search is also the first in its own part, so that
//! part has written the scenario file that reproduces it.

use super::{BASELINE_FILE, exit_code, saved_failure, show, show_baseline_failure};
use crate::cli::shared::exit::{Exit, output_failure};
use crate::cli::shared::files::open_output;
use crate::cli::shared::output::SummaryFormat;
use crate::cli::shared::scenario_files::{ScenarioFile, with_inputs};
use crate::cli::shared::stored::{
    InputCopies, keep_modes, note_other_builds, path_below, unreadable,
};
use crate::cli::simulate::parts::{Part, completion_commands, name_odd_part};
use std::path::{Path, PathBuf};
use winstorm_base::SortedMap;
use winstorm_explore::studies::results::search::Reproduction;
use winstorm_report::{SearchExtras, SummaryExtras, search_files};
use winstorm_results::command::path_argument;
use winstorm_results::saved::{
    Manifest, OutputFolder, Purpose, SavedSearch, SavedSearchError, new_folder_beside,
};
use winstorm_results::statistics::SearchReport;
use winstorm_scenario::Plugins;

/// The options of `winstorm compare` that apply to searches.
pub(crate) struct SearchComparison<'a> {
    pub plugins: &'a Plugins,
    pub format: SummaryFormat,
    pub verbose: bool,
}

/// A finished part, from which scenario files can be copied.
struct Source<'a> {
    folder: &'a Path,
    report: SearchReport,
}

impl SearchComparison<'_> {
    /// Prints the result of the whole search in `dir`, and returns the exit code of its verdict.
    pub(crate) fn show(&self, dir: &Path) -> Result<Exit, Exit> {
        let saved = SavedSearch::read(dir).map_err(saved_failure)?;
        // The summary refers to the files in the folder only if they are up to date.
        let (report, folder) = match saved.filter(|saved| !saved.is_written) {
            Some(saved) => (saved.report(), None),
            None => (SavedSearch::written_report(dir).map_err(saved_failure)?, Some(dir)),
        };
        note_other_builds(self.plugins, dir, [&report.build]);

        // Another build cannot add to these jobs.
        let is_own = report.build == winstorm_explore::build(self.plugins);
        let out = if is_own { dir.to_path_buf() } else { new_folder_beside(dir) };
        let again = report.command(&["--out".into(), path_argument(&out)]);
        let has_result = report.missing_jobs() == 0 || !report.results.findings.is_empty();
        if folder.is_none() && has_result {
            noteln!("note: the files in this folder are not up to date; `{again}` writes them");
        }
        let summary = SummaryExtras { resume_commands: vec![again], ..self.extras() };
        show(&report, &SearchExtras { summary, folder, stop_reason: None }, self.format)?;
        Ok(exit_code(&report))
    }

    /// Merges the parts in `folders`, and returns the exit code of the verdict. `output_folder` returns the
    /// folder for the merged results of a scenario.
    pub(crate) fn merge(
        &self,
        folders: &[PathBuf],
        output_folder: &dyn Fn(&str) -> Result<OutputFolder, Exit>,
    ) -> Result<Exit, Exit> {
        let mut searches = Vec::new();
        let mut parts = Vec::new();
        let mut sources = Vec::new();
        for folder in folders {
            let saved = SavedSearch::read(folder).map_err(saved_failure)?;
            let shard = saved.as_ref().and_then(|saved| saved.header.shard);
            let (Some(saved), Some(shard)) = (saved, shard) else {
                return Err(usage_error!(
                    "`{}` is not a part of a search; only the folders of `search --shard` can be \
                     merged, and a whole search can only be shown alone",
                    folder.display()
                ));
            };
            let is_finished = saved.is_finished();
            if is_finished {
                sources.push(Source { folder, report: saved.report() });
            }
            parts.push(Part { folder, shard, is_finished });
            searches.push(saved);
        }
        let whole = SavedSearch::merge(&searches);
        if let Err(
            SavedSearchError::Searches(index) | SavedSearchError::Builds { part: index, .. },
        ) = whole
        {
            name_odd_part(folders, index);
        }
        let whole = whole.map_err(saved_failure)?;
        note_other_builds(self.plugins, &folders[0], [&whole.header.search.build]);
        let folder = open_output(
            &output_folder(&whole.header.search.scenario)?,
            Purpose::SearchResults,
            &[],
        )?;
        let out = folder.path();
        let write = |copies: &InputCopies| {
            let written = folder.replace(&copies.files, Vec::new()).map_err(output_failure)?;
            keep_modes(&copies.originals, &written);
            Ok::<_, Exit>(written)
        };

        if let Some(failure) = &whole.header.baseline_failure {
            write(&copy_scenario(&folders[0], BASELINE_FILE, BASELINE_FILE, &[])?)?;
            show_baseline_failure(failure, &out.join(BASELINE_FILE), &[], self.format)?;
            return Ok(Exit::Failed);
        }

        let report = whole.report();
        let mut copies = copy_reproductions(&report, &sources)?;
        copies.files.splice(0..0, search_files(&report));
        copies.files.extend(whole.file(&report));
        let files = write(&copies)?;

        let out_option = ["--out".into(), path_argument(out)];
        let (stop_reason, resume_commands) = if whole.missing().next().is_some() {
            let command = |shard, folder: &Path| whole.header.command(Some(shard), folder);
            let commands = if report.build == winstorm_explore::build(self.plugins) {
                completion_commands(&parts, &out_option, &command)
            } else {
                // This build cannot add to the parts of another.
                vec![whole.header.command(None, &new_folder_beside(out))]
            };
            if self.format == SummaryFormat::Json {
                for command in &commands {
                    noteln!("{command}");
                }
            }
            ("parts are missing", commands)
        } else {
            ("stopped at the first finding", vec![report.command(&out_option)])
        };
        let summary = SummaryExtras { files, resume_commands, ..self.extras() };
        let extras = SearchExtras { summary, folder: Some(out), stop_reason: Some(stop_reason) };
        show(&report, &extras, self.format)?;
        Ok(exit_code(&report))
    }

    fn extras(&self) -> SummaryExtras {
        SummaryExtras { verbose: self.verbose, ..SummaryExtras::default() }
    }
}

/// Returns the scenario files of the merged `report`, and the files that these read.
fn copy_reproductions(report: &SearchReport, sources: &[Source<'_>]) -> Result<InputCopies, Exit> {
    let mut files = SortedMap::new();
    let mut originals = Vec::new();
    for wanted in report.reproductions() {
        for Source { folder, report } in sources {
            let own = report.reproductions();
            // A part has counted only its own runs.
            let is_same = |reproduction: &Reproduction| {
                let runs = wanted.reproduction.runs;
                *wanted.reproduction == Reproduction { runs, ..reproduction.clone() }
            };
            let found = own.iter().find(|own| own.kind == wanted.kind && is_same(own.reproduction));
            if let Some(found) = found {
                let names = Vec::from_iter(own.iter().map(|file| file.name.as_str()));
                let copies = copy_scenario(folder, &found.name, &wanted.name, &names)?;
                files.extend(copies.files);
                originals.extend(copies.originals);
                break;
            }
        }
    }
    Ok(InputCopies { files: files.into_iter().collect(), originals })
}

/// Returns the scenario `name` of the part in `folder` under the name `new_name`, and the files that it
/// reads. These are the files beside it, except the other `scenarios` of the part.
fn copy_scenario(
    folder: &Path,
    name: &str,
    new_name: &str,
    scenarios: &[&str],
) -> Result<InputCopies, Exit> {
    // The folder may come from a stranger, and must not make us copy other files.
    let inside = |name: &str| {
        let path = folder.join(name);
        if !path.is_file() || path_below(folder, &path).is_none() {
            return Err(usage_error!("`{name}` is not a file in `{}`", folder.display()));
        }
        Ok(path)
    };
    let (subfolder, _) = name.split_once('/').expect("a scenario is written to a subfolder");
    let mut originals = Vec::new();
    let manifest = Manifest::read(folder).map_err(unreadable(folder))?.unwrap_or_default();
    for other in manifest.names() {
        let is_scenario = other == name || scenarios.contains(&other);
        if !is_scenario && Path::new(other).starts_with(subfolder) {
            originals.push(inside(other)?);
        }
    }
    let path = inside(name)?;
    let text = std::fs::read_to_string(&path)
        .map_err(|error| usage_error!("cannot read {}: {error}", path.display()))?;
    let scenario = ScenarioFile { name: new_name.into(), text };
    let files = with_inputs(vec![scenario], &folder.join(subfolder), &originals, None);
    Ok(InputCopies { files: files.map_err(output_failure)?, originals })
}
