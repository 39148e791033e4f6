//! Tries to refute a figure of a survival table, and the gate that rests on it, with plain runs.

use crate::lab::{run_default, try_load};
use crate::support::workspace::Workspace;
use winstorm_test_size::sized;

/// The failures that no cluster of this design survives.
const ACCEPTED: &str =
    "--accept shared~disk~data --accept cluster~network~office --accept subnet~office";

/// Returns the longest downtime, in milliseconds, of plain runs in which the owner loses power.
fn longest_of_plain_runs(scenario: &str) -> u64 {
    let mut longest = 0;
    for seed in 1..=sized(60, 20) {
        let plan = try_load(scenario, &[&format!("seed={seed}"), "duration=41min"]);
        let result = run_default(&plan.unwrap_or_else(|errors| panic!("{errors}")));
        let service = result.measured.services.iter().find(|own| own.name == "files").unwrap();
        for outage in &service.outages {
            let length = outage.until.expect("the other node takes over").since(outage.from);
            longest = longest.max(length.nanos() / 1_000_000);
        }
    }
    longest
}

/// Returns the template `cluster` with `starts_in`, and without its expectations.
fn cluster(starts_in: &str) -> Workspace {
    let here = Workspace::with(&["cluster"]);
    let text = here.read("cluster.toml");
    let (text, _) = text.split_once("[[expect]]").expect("the template has expectations");
    here.write("cluster.toml", &text.replace("starts_in = \"2s\"", starts_in));
    here
}

#[test]
fn the_gate_does_not_pass_a_limit_that_a_plain_run_within_a_stated_range_exceeds() {
    for starts_in in ["starts_in = '2s..2min'", "starts_in = '40s..50s'"] {
        let here = cluster(starts_in);
        // The phases of the heartbeats are a matter of the seed, and are worth up to a second.
        let limit = longest_of_plain_runs(&here.read("cluster.toml")) - 1000;
        let line = format!("survive cluster.toml --fail-if outage>{limit}ms {ACCEPTED}");
        here.run(1, &line);
        let unweighed = format!("survive cluster.toml --weigh none --fail-if outage>1h {ACCEPTED}");
        assert!(here.run(5, &unweighed).stdout.contains("starts_in"));
    }
}

#[test]
fn no_output_words_a_sample_as_a_limit() {
    let here = Workspace::with(&["cluster"]);
    let mut outputs = Vec::new();
    for format in ["text", "markdown", "json"] {
        outputs.push(
            here.run(0, &format!("survive cluster.toml --depth 2 -v --format {format}")).stdout,
        );
    }
    outputs.push(here.read("out/cluster-survive/report.html"));
    for output in outputs {
        let words = Vec::from_iter(output.split_whitespace());
        for window in words.windows(3) {
            let is_limit = matches!(window, ["up", "to", _] | ["at", "most", _]);
            assert!(!(is_limit && window[2].starts_with(char::is_numeric)), "{window:?}");
        }
        assert!(output.contains("longest outage found"));
    }
}
