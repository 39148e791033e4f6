//! The options that choose the form of a command's output.

use clap::{Args, ValueEnum};
use winstorm_report::{FileSet, SummaryExtras};

/// The output options of the commands that report on runs.
#[derive(Args, Copy, Clone, Debug)]
pub(crate) struct ReportOptions {
    /// Also write the remaining charts, every chart as PNG, the tables for data analysis and, for
    /// a single run, the registries and checkpoints.
    #[arg(long)]
    pub all_files: bool,
    /// Print the full summary instead of the short one. JSON output does not depend on this.
    #[arg(long, short)]
    pub verbose: bool,
    /// The output format.
    #[arg(long, value_enum, default_value_t = ReportFormat::Text)]
    pub format: ReportFormat,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum ReportFormat {
    /// A human-readable summary.
    Text,
    /// The same as Markdown, for the summary of a CI job.
    Markdown,
    /// A single JSON object.
    Json,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum SummaryFormat {
    /// A human-readable summary.
    Text,
    /// A single JSON object.
    Json,
}

impl ReportOptions {
    pub(crate) fn file_set(self) -> FileSet {
        if self.all_files { FileSet::All } else { FileSet::Main }
    }

    pub(crate) fn extras(self) -> SummaryExtras {
        SummaryExtras {
            verbose: self.verbose,
            is_markdown: self.format == ReportFormat::Markdown,
            ..SummaryExtras::default()
        }
    }
}
