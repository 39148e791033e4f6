//! Checks that every shipped scenario loads without errors, has a description, and has an
//! expectation. `tidy.rs` checks that the index lists it.

use crate::lab;
use crate::lab::{REFUSED, shipped_scenarios};
use crate::support::files::read_file;
use std::path::Path;
use winstorm_base::SortedSet;
use winstorm_scenario::load_file;
use winstorm_test_size::sample;

#[test]
fn every_shipped_scenario_loads() {
    let files = shipped_scenarios();
    assert!(files.len() >= 9, "only {} scenarios found", files.len());
    for path in sample(files).into_iter().filter(|path| path != Path::new(REFUSED)) {
        let plan = lab::file_plan(&path, &[]);
        assert!(!plan.opening_comment.is_empty(), "{} has no opening comment", path.display());
        assert!(!plan.expects.is_empty(), "{} expects nothing", path.display());
    }
}

#[test]
fn an_nt40_cluster_refuses_wins_with_the_reason_and_the_advice() {
    let errors = load_file(&winstorm::plugins(), Path::new(REFUSED), &[])
        .expect_err("it is refused")
        .to_string();
    let reported = [
        "WINS cannot be a resource in an NT 4.0 cluster",
        "does not support WINS, DHCP or DNS (Q174956)",
        "two WINS servers as push and pull partners and configure clients with both,",
        "type = \"wins\"",
    ];
    for text in reported {
        assert!(errors.contains(text), "{text:?} is not in\n{errors}");
    }
}

/// Returns the quoted article numbers in `text`.
fn quoted_articles(text: &str) -> SortedSet<&str> {
    let is_article = |word: &&str| {
        let digits = word.strip_prefix('Q').unwrap_or_default();
        digits.len() == 6 && digits.bytes().all(|byte| byte.is_ascii_digit())
    };
    text.split('"').filter(is_article).collect()
}

/// An exemption would have no effect if it cited an article that no invariant ever reports.
#[test]
fn violations_are_excused_only_by_articles_that_invariants_name() {
    let rules = ["keys/invariant", "history/invariants", "history/invariants/checkpoints"]
        .map(|file| read_file(format!("src/protocols/cluster/{file}.rs")))
        .concat();
    let named = quoted_articles(&rules);
    assert!(named.len() >= 4, "the invariants name {named:?}");
    let mut excused = 0;
    for path in shipped_scenarios() {
        let text = read_file(&path);
        let of_violations = |line: &&str| line.trim_start().starts_with("violation_");
        for article in text.lines().filter(of_violations).flat_map(quoted_articles) {
            let file = path.display();
            assert!(
                named.contains(article),
                "{file}: no invariant names {article}, only {named:?}"
            );
            excused += 1;
        }
    }
    assert!(excused >= 8, "only {excused} articles found in scenarios");
}
