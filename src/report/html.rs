//! The building blocks of the HTML pages of runs and sweeps. All text is escaped here.

use super::chart::{Placement, RenderedChart};
use super::format::{escape, grouped};
use super::summary::{DONE, verdict_key, verdict_word};
use std::fmt::Display;
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::metrics::definition::slug;

const CSS: &str = include_str!("style.css");

/// HTML in which all text has been escaped. Tables accept nothing else, so plain text cannot reach
/// a cell by accident.
pub(super) struct Markup(pub String);

/// An HTML page under construction.
pub(super) struct Html {
    /// The markup above the navigation links.
    top: String,
    links: String,
    body: String,
}

impl Html {
    /// Starts a page and writes its header. `facts` describes what was run, and `missing` describes
    /// any part that was not run.
    pub(crate) fn begin(
        verdict: Option<Verdict>,
        title: &str,
        facts: &str,
        missing: Option<String>,
    ) -> Html {
        let (class, title) = (verdict.map_or("soft", verdict_key), escape(title));
        let verdict = verdict.map_or(DONE, verdict_word);
        let body = format!(
            "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n<meta \
             name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n<title>{verdict} \
             {title}</title>\n<style>{CSS}</style>\n</head>\n<body>\n<h1><span class=\"verdict \
             {class}\">{verdict}</span> {title}</h1>\n"
        );
        let mut page = Html { top: String::new(), links: String::new(), body };
        page.paragraph("soft", facts);
        missing.iter().for_each(|missing| page.paragraph("inconclusive", missing));
        page.links_here();
        page
    }

    /// Places the navigation links after the content written so far.
    pub(crate) fn links_here(&mut self) {
        self.top += &std::mem::take(&mut self.body);
    }

    /// Appends a line of HTML without escaping it.
    pub(crate) fn markup(&mut self, line: &str) {
        self.body.extend([line, "\n"]);
    }

    pub(crate) fn heading(&mut self, text: &str) {
        let (id, text) = (slug(text), escape(text));
        self.links += &format!("<a href=\"#{id}\">{text}</a>");
        self.markup(&format!("<h2 id=\"{id}\">{text}</h2>"));
    }

    pub(crate) fn paragraph(&mut self, class: &str, text: &str) {
        self.markup(&element("p", class, text));
    }

    /// Appends preformatted text.
    pub(crate) fn lines(&mut self, text: &str) {
        self.markup(&format!("<pre>{}</pre>", Vec::from_iter(text.lines().map(escape)).join("\n")));
    }

    /// Appends a note on where to find the rest, if only `shown` of `all` items are listed.
    pub(crate) fn more(&mut self, all: usize, shown: usize, rest: &str) {
        if all > shown {
            self.paragraph("soft", &format!("{} more {rest}.", grouped((all - shown) as u64)));
        }
    }

    /// Appends a table under the column names in `head`, if any. A leading `#` marks a numeric
    /// column. Each row is a concatenation of cells made by [`td`].
    pub(crate) fn table(&mut self, head: &[&str], rows: impl Iterator<Item = Markup>) {
        self.write_table(head, rows.collect());
    }

    /// The non-generic part of [`Html::table`], which is compiled only once.
    fn write_table(&mut self, head: &[&str], rows: Vec<Markup>) {
        let th = |name: &&str| match name.strip_prefix('#') {
            Some(name) => element("th", "n", name),
            None => element("th", "", name),
        };
        // On a phone, a row with a command is stacked, and each cell shows the name of its column.
        let label =
            |(n, name): (usize, &&str)| format!("--c{n}:{:?};", name.trim_start_matches('#'));
        let labels = escape(&head.iter().enumerate().map(label).collect::<String>());
        let head = (!head.is_empty()).then(|| head.iter().map(th).collect::<String>());
        self.markup(&match head {
            Some(_) => format!("<div class=\"wide\" tabindex=\"0\" style=\"{labels}\"><table>"),
            None => "<div><table class=\"list\">".into(),
        });
        for row in head.into_iter().chain(rows.into_iter().map(|row| row.0)) {
            self.markup(&format!("<tr>{row}</tr>"));
        }
        self.markup("</table></div>");
    }

    /// Appends a table without a header, with all but the first ten rows collapsed.
    pub(crate) fn long_list(&mut self, mut rows: impl ExactSizeIterator<Item = Markup>) {
        const OPEN: usize = 10;
        self.table(&[], rows.by_ref().take(OPEN));
        if rows.len() > 0 {
            self.markup(&format!("<details><summary>Show {} more</summary>", rows.len()));
            self.table(&[], rows);
            self.markup("</details>");
        }
    }

    /// Appends the charts that have the given placement, under `heading` if there are any.
    pub(crate) fn charts(
        &mut self,
        heading: &str,
        charts: &[RenderedChart<'_>],
        placement: Placement,
    ) {
        if charts.iter().any(|it| it.chart.placement == placement) {
            self.heading(heading);
            self.figures(charts, placement);
        }
    }

    /// Appends the charts that have the given placement.
    pub(crate) fn figures(&mut self, charts: &[RenderedChart<'_>], placement: Placement) {
        for RenderedChart { chart, svg, .. } in
            charts.iter().filter(|it| it.chart.placement == placement)
        {
            // A large diagram is scrolled rather than shrunk until it is unreadable.
            let width = chart.size().0 * 2 / 3;
            self.markup(&format!(
                "<figure class=\"chart\" tabindex=\"0\" style=\"--width:{width}px\">\n{svg}</figure>"
            ));
        }
    }

    pub(crate) fn end(self) -> String {
        format!("{}<nav>{}</nav>\n{}</body>\n</html>\n", self.top, self.links, self.body)
    }
}

impl std::ops::Add for Markup {
    type Output = Markup;

    fn add(self, other: Markup) -> Markup {
        Markup(self.0 + &other.0)
    }
}

impl FromIterator<Markup> for Markup {
    fn from_iter<I: IntoIterator<Item = Markup>>(parts: I) -> Markup {
        Markup(parts.into_iter().map(|part| part.0).collect())
    }
}

/// Returns the markup of a table cell.
pub(super) fn td(class: &str, text: impl Display) -> Markup {
    Markup(element("td", class, &text.to_string()))
}

fn element(tag: &str, class: &str, text: &str) -> String {
    let class = if class.is_empty() { String::new() } else { format!(" class=\"{class}\"") };
    format!("<{tag}{class}>{}</{tag}>", escape(text))
}
