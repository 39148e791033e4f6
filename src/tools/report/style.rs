//! The color and width of terminal output, and the words and colors of verdicts.

use winstorm_scenario::metrics::Verdict;

/// The minimum layout width. Tables are unreadable below it, so a narrower terminal has to wrap the
/// lines itself.
pub(crate) const WIDTH_MIN: usize = 60;

/// The color and width settings of terminal output.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Style {
    /// Whether to color verdicts and dim headings (only for a terminal).
    pub colour: bool,
    /// The maximum line width in columns; 80 to 100 is the most readable.
    pub width: usize,
}

impl Style {
    /// The style for pipes, files and tests: no colour, 100 columns.
    pub const PLAIN: Style = Style { colour: false, width: 100 };

    pub(super) fn paint(self, paint: Paint, text: &str) -> String {
        if !self.colour {
            return text.to_string();
        }
        let code = match paint {
            Paint::Good => "1;32",
            Paint::Bad => "1;31",
            Paint::Open => "1;33",
            Paint::Dim => "2",
            Paint::Strong => "1",
        };
        format!("\u{1b}[{code}m{text}\u{1b}[0m")
    }
}

#[derive(Copy, Clone)]
pub(crate) enum Paint {
    Good,
    Bad,
    Open,
    Dim,
    Strong,
}

/// Returns a verdict in uppercase, for the headline and wherever it must stand out.
pub(crate) fn verdict_word(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Pass => "PASS",
        Verdict::Fail => "FAIL",
        Verdict::Inconclusive => "INCONCLUSIVE",
    }
}

/// Returns a verdict as it is written in tables and JSON.
pub(crate) fn verdict_name(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Pass => "pass",
        Verdict::Fail => "fail",
        Verdict::Inconclusive => "inconclusive",
    }
}

/// Like [`verdict_name`], for a run or sweep, which has no verdict without expectations.
pub(crate) fn stated_verdict_name(verdict: Option<Verdict>) -> &'static str {
    verdict.map_or("done", verdict_name)
}

pub(crate) fn verdict_paint(verdict: Verdict) -> Paint {
    match verdict {
        Verdict::Pass => Paint::Good,
        Verdict::Fail => Paint::Bad,
        Verdict::Inconclusive => Paint::Open,
    }
}
