//! What the pages of runs and of sweeps are made of. Texts are escaped here.

use super::Chart;
use super::format::{escape, grouped};
use super::summary::{verdict_key, verdict_word};
use crate::measure::Verdict;
use std::fmt::Display;

const CSS: &str = "
:root{color-scheme:light dark;--ink:#1c222b;--soft:#5a6472;--paper:#fff;--line:#e3e6ea;--card:#f6f7f9;
--good:#0b6b4f;--bad:#b02a1c;--open:#8a5a00}
@media(prefers-color-scheme:dark){:root{--ink:#e6e9ee;--soft:#9aa3af;--paper:#14181e;--line:#2b323c;
--card:#1b2129;--good:#4fd1a5;--bad:#ff8a7a;--open:#f0b95a}.chart svg{filter:invert(.92) hue-rotate(180deg)}}
*{box-sizing:border-box}
body{margin:0 auto;padding:2rem 1.25rem 4rem;max-width:1100px;background:var(--paper);color:var(--ink);
font:16px/1.5 system-ui,sans-serif}
h1{font-size:1.6rem;line-height:1.25;margin:0 0 .25rem}h2{font-size:1.15rem;margin:2.25rem 0 .5rem}
.soft{color:var(--soft)}.pass{color:var(--good)}.fail{color:var(--bad)}.not-judged,.open{color:var(--open)}
.verdict{font-weight:700;letter-spacing:.03em}
.wide{overflow-x:auto}table{border-collapse:collapse;width:100%;font-size:.94rem}
th,td{text-align:left;vertical-align:top;padding:.35rem .9rem .35rem 0;border-bottom:1px solid var(--line)}
th{color:var(--soft);font-weight:500}td.n,th.n{text-align:right;white-space:nowrap;
font-variant-numeric:tabular-nums}td.t{white-space:nowrap;font-variant-numeric:tabular-nums}
.chart{margin:1rem 0;border:1px solid var(--line);border-radius:6px;overflow:hidden;background:var(--paper)}
.chart svg{display:block;width:100%;height:auto}
pre{background:var(--card);padding:.75rem 1rem;border-radius:6px;overflow-x:auto}
";

/// A page being written.
pub(super) struct Html(String);

impl Html {
    /// Its top: the verdict, what was run, and what is missing of that.
    pub fn begin(verdict: Verdict, title: &str, facts: &str, missing: Option<String>) -> Html {
        let (class, verdict, title) = (verdict_key(verdict), verdict_word(verdict), escape(title));
        let mut page = Html(format!(
            "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
             <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
             <title>{verdict} {title}</title>\n<style>{CSS}</style>\n</head>\n<body>\n\
             <h1><span class=\"verdict {class}\">{verdict}</span> {title}</h1>\n"
        ));
        page.paragraph("soft", facts);
        missing.iter().for_each(|missing| page.paragraph("not-judged", missing));
        page
    }

    /// A line of HTML, as it is.
    pub fn markup(&mut self, line: &str) {
        self.0.extend([line, "\n"]);
    }

    pub fn heading(&mut self, text: &str) {
        self.markup(&element("h2", "", text));
    }

    pub fn paragraph(&mut self, class: &str, text: &str) {
        self.markup(&element("p", class, text));
    }

    /// Says where the rest is, if not `all` are `shown`.
    pub fn more(&mut self, all: usize, shown: usize, rest: &str) {
        if all > shown {
            self.paragraph("soft", &format!("and {} more {rest}", grouped((all - shown) as u64)));
        }
    }

    /// Rows of cells made by [`td`], under the names of the columns, if any; `#` marks one of figures.
    pub fn table(&mut self, head: &[&str], rows: impl Iterator<Item = impl AsRef<[String]>>) {
        let th = |name: &&str| match name.strip_prefix('#') {
            Some(name) => element("th", "n", name),
            None => element("th", "", name),
        };
        let head = (!head.is_empty()).then(|| head.iter().map(th).collect::<String>());
        self.markup("<div class=\"wide\"><table>");
        for row in head.into_iter().chain(rows.map(|cells| cells.as_ref().concat())) {
            self.markup(&format!("<tr>{row}</tr>"));
        }
        self.markup("</table></div>");
    }

    pub fn charts(&mut self, charts: &[Chart]) {
        if !charts.is_empty() {
            self.heading("Charts");
        }
        for chart in charts {
            self.markup(&format!("<figure class=\"chart\">\n{}</figure>", chart.svg()));
        }
    }

    pub fn end(self) -> String {
        self.0 + "</body>\n</html>\n"
    }
}

/// A cell of a table.
pub(super) fn td(class: &str, text: impl Display) -> String {
    element("td", class, &text.to_string())
}

fn element(tag: &str, class: &str, text: &str) -> String {
    let class = if class.is_empty() { String::new() } else { format!(" class=\"{class}\"") };
    format!("<{tag}{class}>{}</{tag}>", escape(text))
}
