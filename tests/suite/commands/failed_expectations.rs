//! A summary names every expectation that has failed, however many there are.

use crate::support::assert_contains;
use crate::support::files::read_file;
use crate::support::workspace::Workspace;

const COUNT: usize = 20;

/// Returns a scenario with [`COUNT`] expectations that fail unless `wins` runs all the time.
fn many_failures() -> Workspace {
    let mut text = String::from(
        "title = 'many failures'\nduration = '30min'\nsubnet.lan = '10.1.0.0/24'
        host.wins = { on = 'lan', wins = true }
        host.files = { on = 'lan', boot = '1min', nbt.servers = ['wins'] }
        fault = [{ at = '20min', lasts = '5min', wipe = 'wins' }]\n",
    );
    for number in 1..=COUNT {
        text += &format!(
            "[[expect]]\nalways = 'rule {number} holds'\nfrom = '10min'
            server_knows = {{ server = 'wins', name = 'files' }}\n"
        );
    }
    let here = Workspace::with(&[]);
    here.write("case.toml", &text);
    here
}

#[track_caller]
fn assert_names_all(summary: &str) {
    for number in 1..=COUNT {
        assert_contains(summary, &[&format!("rule {number} holds")]);
    }
}

#[test]
fn three_failures_get_a_line_each() {
    let here = Workspace::with(&[]);
    here.write("case.toml", &read_file("tests/suite/data/three-failures.toml"));
    let titles =
        ["lookups are fast", "wins-a always knows the file server", "lookups take a millisecond"];
    assert_contains(&here.run(1, "run case.toml").stdout, &titles);
}

#[test]
fn a_run_names_every_failure() {
    let here = many_failures();
    assert_names_all(&here.run(1, "run case.toml --junit junit.xml").stdout);
    assert_names_all(&here.run(1, "run case.toml --format markdown").stdout);
    let junit = here.read("junit.xml");
    assert_names_all(junit.split("<failure").nth(1).expect("a failure"));
}

#[test]
fn a_sweep_names_every_failure() {
    let here = many_failures();
    for options in ["", " --verbose"] {
        assert_names_all(&here.run(1, &format!("sweep case.toml --seeds 1..2{options}")).stdout);
    }
}

#[test]
fn a_comparison_names_every_failure() {
    let here = many_failures();
    here.run(0, "sweep case.toml --seeds 1..20 --set fault= --out base");
    here.run(1, "sweep case.toml --seeds 1..20 --out new");
    assert_names_all(&here.run(1, "compare base new").stdout);
}

#[test]
fn a_search_names_every_failure_without_an_added_fault() {
    assert_names_all(&many_failures().run(1, "search case.toml").stdout);
}
