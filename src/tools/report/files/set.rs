//! The choice between the main output files and all of them.

/// Which of the files of a run or sweep are written.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum FileSet {
    /// The report, the results as text and JSON, and at most five charts as SVG. Those of a sweep
    /// have a CSV file.
    Main,
    /// Also the other charts, all charts as PNG, and the long-format tables.
    All,
}
