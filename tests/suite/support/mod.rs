//! The helpers that need the `winstorm` program or its reports. The others are in `tests/support`.

pub(crate) mod campaign;
pub(crate) mod program;
pub(crate) mod workspace;

pub(crate) use winstorm_test_support::{assert_contains, assert_no_problems, bytes_from, files};

use winstorm_report::{Style, SummaryExtras};
use winstorm_scenario::metrics::RunResult;

/// Returns the full summary of a run, without colors.
pub(crate) fn summary_of(result: &RunResult, width: usize) -> String {
    let extras = SummaryExtras { verbose: true, ..SummaryExtras::default() };
    winstorm_report::text(result, &extras, Style { colour: false, width })
}
