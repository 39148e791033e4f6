//! Reads the exports of a failover cluster: the collector's JSON file, and pastes from PowerShell and
//! SQL Server.
//!
//! Both become [`Listing`]s of text, which `objects` turns into facts. No warning quotes a line,
//! because a paste may contain the key of a cloud witness, or a password.

mod json;
mod objects;
mod paste;
mod replicas;
mod script;
mod values;

use super::text::lines::{ExportLine, LineIssue};
use crate::facts::Export;
pub(crate) use values::CUT_OFF;

/// The source of the collector for clusters, in ASCII, for Windows PowerShell 2.0 or later.
pub const CLUSTER_COLLECTOR: &str = include_str!("collector.ps1");

/// The size in bytes above which a file is not tried as a paste. The lists of the largest clusters have
/// about half of it.
const PASTE_LEN_MAX: usize = 64 << 20;
/// A paste may have this many lines of other text for each value that is read. A file with more is a
/// document or a log that only quotes a listing.
const OTHER_LINES_PER_VALUE: usize = 4;
/// The number of lines in which a cluster log is recognized.
const LOG_SAMPLE_LEN: usize = 20;

const FAILED: LineIssue = LineIssue::warning(
    "a command failed, so its output is missing; none answers without quorum, so export again from a \
     node of the running cluster",
);
const NO_WINDOWS_CLUSTER: LineIssue = LineIssue::warning(
    "ignored: with CLUSTER_TYPE = EXTERNAL or NONE, an availability group is in no Windows cluster",
);

/// The output of one command, as text.
#[derive(Default)]
struct Listing {
    /// The command line or comment above the output, in lower case, or an empty string.
    command: String,
    rows: Vec<Row>,
}

/// The text of one object.
#[derive(Default)]
struct Row {
    line: u32,
    cells: Vec<Cell>,
}

struct Cell {
    line: u32,
    heading: String,
    text: String,
}

/// Reads `text` into `export` and returns `true`, or returns `false` if it is no export of a cluster.
pub(super) fn read(text: &str, export: &mut Export) -> bool {
    if json::is_collected(text) {
        export.format = "cluster collector file";
        for listing in json::listings(text, export) {
            objects::read(&listing, export);
        }
        return true;
    }
    if text.len() > PASTE_LEN_MAX {
        return false;
    }

    let mut attempt = Export { format: "Get-Cluster output", ..export.clone() };
    let paste = paste::parse(text);
    for listing in &paste.listings {
        objects::read(listing, &mut attempt);
    }
    let objects = attempt.cluster.iter().flat_map(|listing| &listing.objects);
    let values: usize = objects.map(|object| 1 + object.facts.len()).sum();
    let evidence = values + paste.issues.len() + paste.recognized_lines;
    if evidence == 0 || paste.other_lines.len() > evidence * OTHER_LINES_PER_VALUE {
        return false;
    }

    *export = attempt;
    for &(line, issue) in &paste.issues {
        warn_at(export, line, issue);
    }
    // If nothing was read, only the first warning is shown, and it should give the reason.
    if values == 0 && !export.warnings.is_empty() {
        return true;
    }
    for &line in &paste.other_lines {
        warn_at(export, line, "the line is not part of a list or table".into());
    }
    true
}

/// Returns `true` if `text` is a log that `Get-ClusterLog` has written, or a part of one.
pub(super) fn is_log(text: &str) -> bool {
    const STAMP: &str = "0000/00/00-00:00:00.000 ";
    text.lines().take(LOG_SAMPLE_LEN).any(|line| {
        let entry = line.split_once("::").map_or(line, |(_process_and_thread, entry)| entry);
        let shape = entry.chars().map(|letter| if letter.is_ascii_digit() { '0' } else { letter });
        line.contains("[=== Cluster ===]") || shape.take(STAMP.len()).eq(STAMP.chars())
    })
}

fn warn_at(export: &mut Export, line: u32, issue: LineIssue) {
    export.warn(ExportLine { number: line, ..ExportLine::default() }, issue);
}

impl Row {
    fn cell(&self, heading: &str) -> Option<&Cell> {
        self.cells.iter().find(|cell| cell.heading.eq_ignore_ascii_case(heading))
    }

    /// Returns the first cell that has one of the space-separated `headings`.
    fn first_of(&self, headings: &str) -> Option<&Cell> {
        headings.split(' ').find_map(|heading| self.cell(heading))
    }
}
