//! Reads the rows of the CSV files that `Export-Csv` and `wmic /format:csv` write.

use super::lines::{ExportLine, lines};
use crate::facts::Export;
use winstorm_base::SortedMap;

/// A row of a CSV file.
pub(crate) struct Row<'a> {
    pub line: ExportLine<'a>,
    /// The cells by their lower-case headings.
    cells: SortedMap<String, String>,
}

impl Row<'_> {
    /// Returns the cell in `column`, or `None` if the file has no such column.
    pub(crate) fn cell(&self, column: &str) -> Option<&str> {
        self.cells.get(column).map(|cell| cell.trim())
    }

    /// Returns the first cell in `columns` that is not empty.
    pub(crate) fn first_of(&self, columns: &[&str]) -> Option<&str> {
        columns.iter().find_map(|column| self.cell(column).filter(|cell| !cell.is_empty()))
    }
}

/// Returns the rows of `text`, and reports those that do not fit their heading row.
///
/// `is_heading` recognizes a heading row in lower case. Concatenated files have several.
pub(crate) fn rows<'a>(
    text: &'a str,
    is_heading: fn(&str) -> bool,
    export: &mut Export,
) -> Vec<Row<'a>> {
    let mut headings = Vec::new();
    let mut delimiter = b',';
    let mut rows = Vec::new();
    for line in lines(text).filter(|line| !line.text.starts_with('#')) {
        let lower = line.text.to_lowercase();
        if is_heading(&lower) {
            delimiter = lower.bytes().find(|byte| b",;\t".contains(byte)).unwrap_or(b',');
            headings = cells(&lower, delimiter);
            continue;
        }
        let mut row = cells(line.text, delimiter);
        if row.len() > headings.len() {
            // wmic does not quote the comma in a description such as "Example, Inc.".
            row = cells(&line.text.replace(", ", " "), delimiter);
        }
        if row.len() == headings.len() {
            rows.push(Row { line, cells: headings.iter().cloned().zip(row).collect() });
        } else {
            export.warn(line, "the row does not have one cell for each column".into());
        }
    }
    rows
}

/// Splits one line of a CSV file.
pub(crate) fn cells(line: &str, delimiter: u8) -> Vec<String> {
    let mut builder = csv::ReaderBuilder::new();
    let mut reader = builder.has_headers(false).delimiter(delimiter).from_reader(line.as_bytes());
    let record = reader.records().next().and_then(Result::ok).unwrap_or_default();
    record.iter().map(String::from).collect()
}
