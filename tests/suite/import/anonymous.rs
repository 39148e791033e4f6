//! Tests the output of `winstorm import --anonymous`.

use crate::support::files::read_file;
use crate::support::program::{expect_code, imported};
use winstorm_import_fixtures::formats::{FACTORY, samples, secrets_in};

#[test]
#[ignore = "slow"]
fn neither_scenario_nor_summary_contains_a_secret() {
    let files = Vec::from_iter(samples().iter().map(|(name, _)| format!("tests/exports/{name}")));
    let printed = |command: &[&str]| {
        let files = files.iter().map(String::as_str);
        let output = expect_code(0, &Vec::from_iter(command.iter().copied().chain(files)));
        output.text().replace("10-7-", "10.7.")
    };
    assert!(secrets_in(&printed(&["import"])).len() > 15);
    assert_eq!(secrets_in(&printed(&["import", "--anonymous"])), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn the_anonymized_factory_has_the_same_impact() {
    let answer = |flags: &[&str]| {
        let (_folder, file) = imported(&[&FACTORY, flags].concat());
        let text = read_file(&file);
        let (_, plan) = text.split_once("[vary.plan.switch-off]\n").unwrap();
        let step = plan.lines().next().unwrap().replacen(" = ", "=", 1);
        let output = expect_code(0, &["run", &file, "--set", &step]).stdout;
        let verdict = output.lines().find(|line| line.contains(" hosts lose ")).expect(&output);
        (verdict.to_string(), output.contains("HISTORIAN"))
    };
    let (real, anonymous) = (answer(&[]), answer(&["--anonymous"]));
    assert_eq!((real.0, real.1, anonymous.1), (anonymous.0, true, false));
}
