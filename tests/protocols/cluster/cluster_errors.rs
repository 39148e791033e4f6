//! Checks the exact diagnostic for every kind of error in a scenario's cluster definition.
//!
//! A configuration that a version of the product rejected is rejected when the file is checked,
//! with the error code or article number if there is one.

use crate::lab;
use winstorm_test_support::diagnostics;

/// A valid cluster scenario that the test cases modify or extend. A test can define an additional
/// resource by appending text.
const BASE: &str = include_str!("data/cluster_errors_base.toml");

/// A `.reg` text with three errors.
const BAD_REG: &str = r#"Windows Registry Editor Version 5.00

[HKEY_LOCAL_MACHINE\Software\Inventory]
"Stock"=dword:zz
"Limit=1
[Software]
"#;

fn read_file(name: &str) -> Result<String, String> {
    match name {
        "bad.reg" => Ok(BAD_REG.to_string()),
        _ => Err("No such file or directory (os error 2)".to_string()),
    }
}

#[test]
fn every_case_has_its_diagnostics() {
    let cases = include_str!("data/cluster_errors.toml");
    let found = diagnostics::of_cases(&lab::plugins(), BASE, cases, &read_file);
    insta::assert_snapshot!("diagnostics", found);
}
