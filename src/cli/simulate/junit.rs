//! The JUnit XML of `winstorm run --junit`: a test suite for each scenario, and a test case for each of
//! its expectations.

use crate::cli::shared::exit::{Exit, output_failure};
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use std::path::{Path, PathBuf, absolute};
use std::time::Duration;
use winstorm_files::{Destination, Replace, SEAL, seal};
use winstorm_report::{Style, SuiteCase, SummaryExtras};
use winstorm_scenario::metrics::Verdict;

/// Fails if `file` must not be replaced, or lies in one of `output_folders`.
pub(crate) fn check_destination(file: &Path, output_folders: &[PathBuf]) -> Result<(), Exit> {
    let is_inside =
        |out| absolute(file).is_ok_and(|file| absolute(out).is_ok_and(|out| file.starts_with(out)));
    if output_folders.iter().any(is_inside) {
        return Err(usage_error!(
            "--junit {} is inside the output folder, which winstorm replaces as a whole; choose another \
             name",
            file.display()
        ));
    }
    destination(file).check().map_err(output_failure)
}

pub(crate) fn write(file: &Path, cases: &[SuiteCase]) -> Result<(), Exit> {
    let mut report = Report::new("winstorm");
    report.add_test_suites(cases.iter().map(test_suite));
    let xml = report.to_string().expect("writing to memory cannot fail");
    destination(file)
        .write(seal(&format!("{xml}<!-- {SEAL} -->\n")).as_bytes())
        .map_err(output_failure)
}

fn destination(file: &Path) -> Destination<'_> {
    // `run --junit *.toml` would otherwise overwrite the first scenario.
    Destination::new(file, Replace::Unedited { earlier: Some(r#"<testsuites name="winstorm""#) })
}

fn test_suite(case: &SuiteCase) -> TestSuite {
    let mut suite = TestSuite::new(&case.name);
    suite.set_time(Duration::from_secs_f64(case.wall_s));
    let mut status = TestCaseStatus::success();
    if let Some(error) = &case.error {
        status = TestCaseStatus::non_success(NonSuccessKind::Error);
        status.set_message(error);
    }
    let mut tests = vec![TestCase::new("the scenario runs", status)];
    tests[0].set_time(Duration::from_secs_f64(case.wall_s));
    if let Some(result) = &case.result {
        suite.add_properties([
            ("seed", &*result.seed.to_string()),
            ("digest", &*format!("{:016x}", result.digest)),
        ]);
        let summary = winstorm_report::text(result, &SummaryExtras::default(), Style::PLAIN);
        for expectation in &result.expectations {
            let mut status = match expectation.verdict {
                Verdict::Pass => TestCaseStatus::success(),
                Verdict::Fail => TestCaseStatus::non_success(NonSuccessKind::Failure),
                Verdict::Inconclusive => TestCaseStatus::skipped(),
            };
            status.set_message(expectation.describe()).set_description(&summary);
            tests.push(TestCase::new(expectation.title(), status));
        }
    }
    for mut test in tests {
        test.set_classname(&case.name);
        suite.add_test_case(test);
    }
    suite
}
