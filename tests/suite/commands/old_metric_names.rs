//! Checks that the command line accepts the metric names of version 0.2, with a warning.

use crate::support::assert_contains;
use crate::support::files::{arg, assert_same_files, contents, temp_dir};
use crate::support::program::expect_code;

const WARNING: &str =
    "warning: the metric `wins.answered_yes` has been renamed to `wins.positive_responses`";

#[test]
fn the_metrics_command_describes_a_metric_by_its_old_name() {
    let [old, new] = ["wins.answered_yes", "wins.positive_responses"]
        .map(|name| expect_code(0, &["help", "metrics", name]));
    assert_eq!(old.stdout, new.stdout);
    assert_contains(&old.stderr, &[WARNING]);
    assert_eq!(new.stderr, "");
}

#[test]
fn sweep_and_chart_draw_a_metric_by_its_old_name() {
    let folder = temp_dir();
    let [swept, old, new] = ["swept", "old", "new"].map(|name| folder.path().join(name));
    let run = |command: &[&str], out, metric| {
        expect_code(0, &[command, &["--all-files", "--out", out, "--metric", metric]].concat())
            .stderr
    };
    let sweep = ["sweep", "scenarios/kb/Q155744.toml", "--seeds", "1"];
    let chart = ["compare", arg(&swept)];
    for (command, out) in [(&sweep[..], &swept), (&chart, &old)] {
        let stderr = run(command, arg(out), "wins.answered_yes");
        assert_eq!(stderr.matches(WARNING).count(), 1, "{stderr}");
        assert!(out.join("charts/positive-wins-responses.svg").exists());
    }
    assert!(!run(&chart, arg(&new), "wins.positive_responses").contains("warning"));
    assert_same_files(&contents(&old.join("charts")), &contents(&new.join("charts")));
}
