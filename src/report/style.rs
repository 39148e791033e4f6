//! The color and width of terminal output, and the layout of a list of events.

use super::format::clock;
use winstorm_base::text::{columns, hanging, one_line};
use winstorm_scenario::metrics::Reason;

/// The minimum layout width. Tables are unreadable below it, so a narrower terminal has to wrap the
/// lines itself.
pub(super) const WIDTH_MIN: usize = 60;
/// The maximum width of the host column, so that one long name does not shift every line.
const WHO_MAX: usize = 16;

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
pub(super) enum Paint {
    Good,
    Bad,
    Open,
    Dim,
    Strong,
}

/// Appends one line per reason: time, actor and description.
pub(super) fn reasons(out: &mut String, reasons: &[Reason], style: Style) {
    // Milliseconds are omitted if they are zero in every line.
    let is_whole = reasons.iter().all(|it| it.at.0 % 1_000_000_000 < 1_000_000);
    let time_of =
        |it: &Reason| if is_whole { clock(it.at.as_secs_f64()) } else { it.at.to_string() };
    let time = reasons.iter().map(|it| columns(&time_of(it))).max().unwrap_or(0);
    let who = reasons.iter().map(|it| columns(&it.who).min(WHO_MAX)).max().unwrap_or(0);
    for reason in reasons {
        let description = hanging(&reason.description, time + who + 6, style.width.max(WIDTH_MIN));
        let at = style.paint(Paint::Dim, &format!("{:>time$}", time_of(reason)));
        out.push_str(&format!("  {at}  {:who$}  {description}\n", one_line(&reason.who)));
    }
}
