//! Lists the alternatives of assumptions that change a result.

use crate::document::{Document, row};
use crate::format::pluralize;
use crate::style::Paint;
use winstorm_scenario::metrics::{Caveat, ExpectationResult};

/// The number of caveats in a short summary.
const SHOWN_MAX: usize = 3;

/// Appends the [`lines`] of `caveats` as paragraphs.
pub(crate) fn paragraphs(out: &mut Document, caveats: &[Caveat], verbose: bool) {
    for line in lines(caveats, verbose) {
        out.paragraph(Paint::Open.text(line));
    }
}

/// Appends the [`lines`] of `caveats` below the row of a scenario in a list.
pub(crate) fn items(out: &mut Document, caveats: &[Caveat], verbose: bool) {
    for line in lines(caveats, verbose) {
        out.item(row!["", Paint::Open.text(line)]);
    }
}

/// Returns a line for each of `caveats`. Unless `verbose` is set, those after the first few are counted.
pub(crate) fn lines(caveats: &[Caveat], verbose: bool) -> Vec<String> {
    let shown = if verbose { caveats.len() } else { caveats.len().min(SHOWN_MAX) };
    let mut lines = Vec::new();
    for Caveat { text, also, .. } in &caveats[..shown] {
        let also = match &also[..] {
            [] => String::new(),
            [first, rest @ ..] if !verbose && !rest.is_empty() => {
                format!(
                    " Also: {first}, and {} would change.",
                    pluralize(rest.len() as u64, "more result")
                )
            }
            all => format!(" Also: {}.", all.join("; ")),
        };
        lines.push(format!("Caveat: {text}.{also}"));
    }
    if shown < caveats.len() {
        lines.push(format!("and {}", pluralize((caveats.len() - shown) as u64, "more caveat")));
    }
    lines
}

/// Returns whether one of `caveats` states `of_verdict`, a caveat of an expectation.
pub(crate) fn include(caveats: &[Caveat], of_verdict: &String) -> bool {
    caveats.iter().any(|caveat| caveat.of_verdicts.contains(of_verdict))
}

/// Describes `expectation`, without repeating those of its caveats that `caveats` state.
pub(crate) fn describe(expectation: &ExpectationResult, caveats: &[Caveat]) -> String {
    let mut brief = expectation.clone();
    brief.caveats.retain(|own| !include(caveats, own));
    if brief.caveats.len() < expectation.caveats.len() {
        brief.add_caveat("depends on an assumption");
    }
    brief.describe()
}
