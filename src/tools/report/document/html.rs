//! Renders a document as a page that works offline and follows the system's light or dark theme.

use super::model::{Block, Column, Document, Figure, Row, Text, TextKind};
use crate::format::escape;
use crate::style::Paint;
use winstorm_results::labels::capitalize;
use winstorm_scenario::metrics::definition::slug;

const CSS: &str = include_str!("../style.css");
/// The number of rows after which the rest of a list or table is folded.
const OPEN_ROWS_MAX: usize = 16;
/// The width, in pixels, up to which two figures stand side by side.
const HALF_PAGE_MAX: u32 = 600;
/// The length, in bytes, up to which a label is kept on one line.
const UNBROKEN_LABEL_MAX: usize = 48;

impl Document {
    pub(crate) fn html(&self) -> String {
        let (mut title, mut heading) = (escape(&self.title), escape(&self.title));
        if let Some(verdict) = &self.verdict {
            let class = format!("verdict {}", class_of(verdict));
            heading = format!("{} {title}", element("span", &class, &verdict.text));
            title = format!("{} {title}", verdict.text);
        }
        let mut out = format!(
            "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n<meta \
             name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n<title>{title}\
             </title>\n<style>{CSS}</style>\n</head>\n<body>\n<h1>{heading}</h1>\n"
        );
        out.extend(self.headlines.iter().map(|text| element("p", "headline", &escape(text))));
        out += &element("p", "soft", &escape(&self.facts.join(" · ")));
        out.extend(self.opening.iter().map(|block| render(block, OPEN_ROWS_MAX)));
        let (mut links, mut body) = (String::new(), String::new());
        for section in self.filled_sections() {
            let (id, heading) = (slug(&section.title), escape(&capitalize(&section.heading())));
            let heading = format!("<h2 id=\"{id}\">{heading}</h2>");
            let open_rows = if section.is_folded { usize::MAX } else { OPEN_ROWS_MAX };
            let blocks =
                String::from_iter(section.blocks.iter().map(|block| render(block, open_rows)));
            if section.title.is_empty() {
                body += &blocks;
            } else if section.is_folded {
                body += &format!(
                    "<details class=\"section\"><summary>{heading}</summary>\n{blocks}</details>\n"
                );
            } else {
                links += &format!("<a href=\"#{id}\">{}</a>", escape(&capitalize(&section.title)));
                body += &format!("<section>{heading}\n{blocks}</section>\n");
            }
        }
        format!("{out}<nav>{links}</nav>\n{body}</body>\n</html>\n")
    }
}

pub(super) fn figure(Figure { svg, width }: &Figure<'_>) -> String {
    // A large diagram is scrolled rather than shrunk until it is unreadable.
    let class = if *width <= HALF_PAGE_MAX { "chart half" } else { "chart" };
    let width = width * 2 / 3;
    format!("<figure class=\"{class}\" tabindex=\"0\" style=\"--width:{width}px\">\n{svg}</figure>")
}

fn render(block: &Block, open_rows: usize) -> String {
    let html = match block {
        Block::Paragraph(text) if text.kind == TextKind::Code => {
            element("pre", "", &escape(&text.text))
        }
        Block::Paragraph(text) => element("p", class_of(text), &inline(text)),
        Block::List(rows) => folded(rows, open_rows, list),
        Block::Table { columns, rows } => folded(rows, open_rows, |rows| table(columns, rows)),
        Block::Lines(text) => {
            element("pre", "", &Vec::from_iter(text.lines().map(escape)).join("\n"))
        }
        Block::Matrix { columns, rows } => element("div", "matrix", &table(columns, rows)),
        Block::Markup(html) => html.clone(),
    };
    html + "\n"
}

/// Renders the first `open_rows` of `rows`, and then the rest behind a fold.
fn folded(rows: &[Row], open_rows: usize, render: impl Fn(&[Row]) -> String) -> String {
    match rows.split_at(rows.len().min(open_rows)) {
        (open, []) => render(open),
        (open, rest) => format!(
            "{}<details><summary>Show {} more</summary>{}</details>",
            render(open),
            rest.len(),
            render(rest)
        ),
    }
}

fn list(rows: &[Row]) -> String {
    let count = rows.iter().map(|row| row.cells.len()).max().unwrap_or(0);
    let mut out = String::from("<table class=\"list\">\n");
    for row in rows {
        let (text, labels) = row.cells.split_last().expect("a list item has a text");
        out += "<tr>";
        for label in labels {
            out += &cell(label, if label.text.len() <= UNBROKEN_LABEL_MAX { "t" } else { "" });
        }
        let (span, class) = (count - labels.len(), class_of(text));
        out += &format!("<td colspan=\"{span}\" class=\"{class}\">{}", inline(text));
        if !row.notes.is_empty() {
            out += &element("div", "soft", &escape(&row.notes.join(" · ")));
        }
        out += "</td></tr>\n";
    }
    out + "</table>"
}

fn table(columns: &[Column], rows: &[Row]) -> String {
    let alignment = |column: &Column| if column.is_numeric { "n" } else { "" };
    let mut out = String::from("<div class=\"wide\" tabindex=\"0\"><table>\n<tr>");
    out.extend(
        columns.iter().map(|column| element("th", alignment(column), &escape(&column.title))),
    );
    out += "</tr>\n";
    for row in rows {
        let cells =
            row.cells.iter().zip(columns).map(|(text, column)| cell(text, alignment(column)));
        let class = if row.depth > 0 { format!("depth-{}", row.depth) } else { String::new() };
        out += &element("tr", &class, &String::from_iter(cells));
        if !row.notes.is_empty() {
            let notes = Vec::from_iter(row.notes.iter().map(|note| escape(note))).join("<br>");
            out +=
                &format!("<tr class=\"notes\"><td colspan=\"{}\">{notes}</td></tr>", columns.len());
        }
        out.push('\n');
    }
    out + "</table></div>"
}

fn cell(text: &Text, class: &str) -> String {
    if let TextKind::Heat(heat) = text.kind {
        return format!(
            "<td class=\"n\" style=\"background:rgba(230,110,30,{:.2})\">{}</td>",
            0.6 * heat,
            inline(text)
        );
    }
    element("td", format!("{class} {}", class_of(text)).trim(), &inline(text))
}

fn inline(Text { text, kind, .. }: &Text) -> String {
    let text = escape(text);
    match kind {
        TextKind::Prose | TextKind::Heat(_) => text,
        TextKind::Code => element("code", "", &text),
        TextKind::File => format!("<a href=\"{text}\">{text}</a>"),
        TextKind::Time(at) => format!("<a href=\"#messages\" data-at=\"{at}\">{text}</a>"),
        TextKind::Fault { from, until, hosts } => format!(
            "<a href=\"#messages\" data-at=\"{from}\" data-until=\"{until}\" data-hosts=\"{}\">{text}</a>",
            winstorm_results::json::compact(hosts)
        ),
    }
}

fn class_of(text: &Text) -> &'static str {
    match text.paint {
        None => "",
        Some(Paint::Good) => "pass",
        Some(Paint::Bad) => "fail",
        Some(Paint::Open) => "inconclusive",
        Some(Paint::Dim) => "soft",
        Some(Paint::Strong) => "strong",
    }
}

/// Returns an element around `html`, which is already escaped.
fn element(tag: &str, class: &str, html: &str) -> String {
    let class = if class.is_empty() { String::new() } else { format!(" class=\"{class}\"") };
    format!("<{tag}{class}>{html}</{tag}>")
}
