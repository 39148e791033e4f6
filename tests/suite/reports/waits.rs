//! Tests that the report on a run draws the waits that make up a duration.

use crate::lab::{run_default, try_load};
use crate::support::files::{arg, read_file, temp_file};
use crate::support::program::expect_code;
use winstorm_base::figures::duration;
use winstorm_explore::{MetricDiagnosis, TrialRunner};
use winstorm_scenario::metrics::RunResult;

const FAILOVER: &str = r#"
title = "a failover"
duration = "8min"
subnet.lan = "10.1.0.0/24"
host."{a,b,files}" = { on = "lan", profile = "w2019" }
fault = [{ at = "4min", power_cut = "a" }]
cluster.c.nodes = ["a", "b"]
cluster.c.networks.lan = "all"
cluster.c.file_share_witness = "files"
cluster.c.group.app.resource.ip = { type = "ip-address", address = "10.1.0.50" }
"#;

#[test]
fn the_waits_of_the_headline_take_one_replay_and_are_those_of_why() {
    let plan = try_load(FAILOVER, &[]).unwrap();
    let result = run_default(&plan);
    let diagnosis = MetricDiagnosis::of_headline(&plan, &result).expect("a downtime");
    let runner = TrialRunner::default();
    let path = diagnosis.critical_path(&runner).unwrap();
    assert_eq!(runner.counts().runs, 1);
    assert_eq!(path, diagnosis.why(&runner).unwrap().unwrap().findings.critical_path);

    let large = RunResult { events: 10_000_000, ..result.clone() };
    assert!(MetricDiagnosis::of_headline(&plan, &large).is_none());
}

#[test]
fn the_report_has_the_bar_of_a_failure_or_else_of_the_headline() {
    let result = run_default(&try_load(FAILOVER, &[]).unwrap());
    let downtime = duration(result.metric("cluster.app.downtime").unwrap().max);
    let limit = r#"expect = [{ always = "brief", downtime = { group = "app", at_most = "5s" } }]"#;
    for (code, expectation, length) in [(0, "", &*downtime), (1, limit, "")] {
        let (folder, file) = temp_file("case.toml", &format!("{FAILOVER}{expectation}"));
        let out = folder.path().join("out");
        expect_code(code, &["run", arg(&file), "--out", arg(&out)]);
        for name in ["charts/waits.svg", "report.html"] {
            let text = read_file(out.join(name));
            let (_, title) = text.split_once(">Why the ").expect("the title of the bar");
            assert!(title.split_once('<').unwrap().0.contains(&format!(" is {length}")), "{name}");
        }
    }
}
