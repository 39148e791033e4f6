//! Checks that the files in `scenarios/regressions` pass, and that with an injected bug they fail
//! as their comments state.

use crate::lab::{REGRESSIONS, plan_of, run_plan, with_seed};
use crate::support::files::{files_in, read_file};
use std::path::Path;
use std::sync::Arc;
use winstorm_explore::Fingerprint;
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::{Plan, load};

/// Returns the fingerprint of the first failure, or `None` if the run passes.
pub(crate) fn failure_of(plan: &Arc<Plan>, seed: u64) -> Option<String> {
    let result = run_plan(plan, with_seed(seed));
    assert_ne!(result.verdict(), Verdict::Inconclusive, "{}", plan.title);
    result.first_failure().map(|failure| Fingerprint::of(&result, failure).to_string())
}

/// Returns `text` with its lists of injected bugs emptied.
fn without_injected_bugs(text: &str) -> String {
    let mut parts = text.split("injected_bugs = [");
    let first = parts.next().unwrap_or_default().to_string();
    parts.fold(first, |all, part| {
        all + "injected_bugs = [" + &part[part.find(']').expect("a list")..]
    })
}

#[test]
#[ignore = "needs many runs"]
fn each_fails_only_with_its_injected_bug() {
    let paths = files_in(&[REGRESSIONS], &[".toml"]);
    assert!(!paths.is_empty());
    let read = |file: &str| {
        std::fs::read_to_string(Path::new(REGRESSIONS).join(file)).map_err(|e| e.to_string())
    };
    for path in paths {
        let (name, text) = (path.display(), read_file(&path));
        let plan = plan_of(&path, &[]);
        let sound = Some(without_injected_bugs(&text)).filter(|fixed| *fixed != text);
        let sound = sound.map(|text| {
            let plan = load(&winstorm::plugins(), "fixed", &text, &[], &read);
            Arc::new(plan.unwrap_or_else(|errors| panic!("{errors}")))
        });
        let others = if text.contains("\nseed = ") { 0 } else { 2 };
        for seed in plan.seed..=plan.seed + others {
            assert_eq!(
                failure_of(sound.as_ref().unwrap_or(&plan), seed),
                None,
                "{name}, seed {seed}"
            );
            if sound.is_some() {
                let found = failure_of(&plan, seed).unwrap_or("nothing".into());
                assert!(
                    text.contains(&format!("# Violates {found} ")),
                    "{name}, seed {seed}: {found}"
                );
            }
        }
    }
}
