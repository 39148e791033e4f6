//! Renders a document as GitHub Flavored Markdown, for the summary of a CI job or a bug report.

use super::model::{Block, Column, Document, Row, Text, TextKind};
use crate::style::Paint;
use winstorm_base::escape_controls;
use winstorm_base::text::one_line;
use winstorm_results::labels::capitalize;

impl Document {
    pub(crate) fn markdown(&self) -> String {
        let mut parts = vec![match &self.verdict {
            Some(verdict) => format!("## {}: {}", verdict.text, escape(&self.title)),
            None => format!("## {}", escape(&self.title)),
        }];
        parts.extend(self.headlines.iter().map(|text| inline(&Paint::Strong.text(text))));
        parts.push(escape(&self.facts.join(" · ")));
        parts.extend(self.opening.iter().map(render));
        for section in self.filled_sections() {
            if !section.title.is_empty() {
                parts.push(format!("### {}", escape(&capitalize(&section.heading()))));
            }
            parts.extend(section.blocks.iter().map(render));
        }
        parts.retain(|part| !part.is_empty());
        parts.join("\n\n") + "\n"
    }
}

fn render(block: &Block) -> String {
    match block {
        Block::Paragraph(text) => inline(text),
        Block::List(rows) => Vec::from_iter(rows.iter().map(item)).join("\n"),
        Block::Table { columns, rows } | Block::Matrix { columns, rows } => table(columns, rows),
        Block::Lines(text) => code_block(text),
        Block::Markup(_) => String::new(),
    }
}

fn item(row: &Row) -> String {
    // A row without its first label continues the row before it.
    let indent = if row.cells[0].text.is_empty() { "  " } else { "" };
    let cells = row.cells.iter().filter(|cell| !cell.text.is_empty());
    let mut out = format!("{indent}- {}", Vec::from_iter(cells.map(inline)).join(" · "));
    out.extend(row.notes.iter().map(|note| format!("\n{indent}  - {}", escape(note))));
    out
}

fn table(columns: &[Column], rows: &[Row]) -> String {
    let rule = |column: &Column| String::from(if column.is_numeric { "---:" } else { "---" });
    let mut lines: Vec<Vec<String>> = vec![
        columns.iter().map(|column| escape(&column.title)).collect(),
        columns.iter().map(rule).collect(),
    ];
    for row in rows {
        let mut cells = Vec::from_iter(row.cells.iter().map(inline));
        cells[0].insert_str(0, &"&emsp;".repeat(row.depth));
        cells[0].extend(row.notes.iter().map(|note| format!("<br>{}", escape(note))));
        lines.push(cells);
    }
    // A pipe ends a cell even inside a code span.
    let line = |cells: &Vec<String>| {
        String::from_iter(cells.iter().map(|cell| format!("| {} ", cell.replace('|', "\\|")))) + "|"
    };
    Vec::from_iter(lines.iter().map(line)).join("\n")
}

fn inline(Text { text, paint, kind }: &Text) -> String {
    match (kind, paint) {
        _ if text.is_empty() => String::new(),
        (TextKind::Code | TextKind::File, _) => {
            let (fence, padding) = (fence(text, 1), if text.contains('`') { " " } else { "" });
            format!("{fence}{padding}{}{padding}{fence}", escape_controls(text).replace('\n', " "))
        }
        (_, Some(Paint::Bad | Paint::Strong)) => format!("**{}**", escape(text)),
        _ => escape(text),
    }
}

fn code_block(text: &str) -> String {
    format!("{0}text\n{1}\n{0}", fence(text, 3), escape_controls(text.trim_end()))
}

/// Returns at least `length` backticks, and more than `text` has in a row.
fn fence(text: &str, length: usize) -> String {
    let longest = text.split(|character| character != '`').map(str::len).max().unwrap_or(0);
    "`".repeat(length.max(longest + 1))
}

fn escape(text: &str) -> String {
    let mut out = String::new();
    for character in one_line(text).chars() {
        if "\\`*_[]<>&#~$".contains(character) {
            out.push('\\');
        }
        out.push(character);
    }
    out
}
