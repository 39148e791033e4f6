//! Renders a document for a terminal. Without color the text has no control characters, so it is the
//! same in a pipe, a file and a test.

use super::model::{Block, Column, Document, Row, Text, TextKind, remove_column};
use crate::style::{Paint, Style, WIDTH_MIN};
use winstorm_base::escape_controls;
use winstorm_base::text::{columns, hanging, one_line, words, wrap, wrap_indented};

/// The indent of the opening, which aligns it with the title.
const OPENING_INDENT: usize = 6;
/// The indent of a section's blocks, and the space between columns.
const GAP: usize = 2;
/// The indent of the further lines of a cell.
const CONTINUATION: &str = "  ";
/// The maximum width of a label. A longer one moves its text to the next line, and does not widen its column.
const LABEL_MAX: usize = 44;
/// The least width into which the text of a list item is wrapped.
const TEXT_MIN: usize = 30;
/// The width above which a legend replaces the heading of a numeric column in a crowded table.
const HEADING_MAX: usize = 15;

struct Terminal {
    out: String,
    style: Style,
    indent: usize,
}

impl Document {
    /// Returns the whole document, with a trailing newline.
    pub(crate) fn terminal(&self, style: Style) -> String {
        let mut terminal = Terminal::new(style);
        terminal.title(self);
        terminal.out + &self.terminal_body(style)
    }

    /// Returns the document without its title line.
    pub(crate) fn terminal_body(&self, style: Style) -> String {
        let mut terminal = Terminal::new(style);
        terminal.blocks(&self.opening);
        for section in self.filled_sections() {
            terminal.out.push('\n');
            terminal.indent = 0;
            if !section.title.is_empty() {
                terminal.paragraph(&Paint::Dim.text(section.heading()));
                terminal.indent = GAP;
            }
            terminal.blocks(&section.blocks);
        }
        terminal.out
    }
}

impl Terminal {
    fn new(style: Style) -> Terminal {
        let style = Style { width: style.width.max(WIDTH_MIN), ..style };
        Terminal { out: String::new(), style, indent: OPENING_INDENT }
    }

    fn title(&mut self, document: &Document) {
        let title = one_line(&document.title);
        let mut used = columns(&title);
        if let Some(verdict) = &document.verdict {
            self.out += &format!("{}  ", self.wrapped(verdict, 0));
            used += columns(&verdict.text) + GAP;
        }
        self.out += &self.style.paint(Paint::Strong, &title);
        let mut facts = &document.facts[..];
        while let [fact, rest @ ..] = facts
            && used + columns(" · ") + columns(fact) <= self.style.width
        {
            self.out += &format!(" · {}", one_line(fact));
            (used, facts) = (used + columns(" · ") + columns(fact), rest);
        }
        self.out.push('\n');
        for headline in &document.headlines {
            self.paragraph(&Paint::Strong.text(headline));
        }
        self.items(OPENING_INDENT, facts, None);
    }

    fn blocks(&mut self, blocks: &[Block]) {
        for block in blocks {
            match block {
                Block::Paragraph(text) => self.paragraph(text),
                Block::List(rows) => self.list(rows),
                Block::Table { columns, rows } => self.table(columns.clone(), rows.clone()),
                Block::Lines(text) => {
                    for line in text.lines() {
                        self.line(self.indent, &escape_controls(line));
                    }
                }
                Block::Matrix { columns, rows } => self.matrix(columns.clone(), rows),
                Block::Markup(_) => {}
            }
        }
    }

    fn paragraph(&mut self, text: &Text) {
        // Within a section, a deeper indent shows where one of several paragraphs ends.
        let continuation =
            if self.indent == OPENING_INDENT { self.indent } else { self.indent + GAP };
        self.line(self.indent, &self.wrapped(text, continuation));
    }

    fn list(&mut self, rows: &[Row]) {
        let label_width = |index: usize| {
            let labels = rows.iter().filter(|row| index + 1 < row.cells.len());
            let widths = labels.map(|row| columns(&one_line(&row.cells[index].text)));
            widths.filter(|&width| width <= LABEL_MAX).max().unwrap_or(0)
        };
        let count = rows.iter().map(|row| row.cells.len()).max().unwrap_or(0);
        let widths = Vec::from_iter((0..count).map(label_width));
        for row in rows {
            let (mut line, mut position) = (String::new(), self.indent);
            for (index, cell) in row.cells.iter().enumerate() {
                line += &self.wrapped(cell, position);
                let Some(next) = row.cells.get(index + 1) else { break };
                let (own, beside) =
                    (columns(&one_line(&cell.text)), position + widths[index] + GAP);
                if own <= widths[index]
                    && beside + columns(&next.text).min(TEXT_MIN) <= self.style.width
                {
                    line += &" ".repeat(beside - position - own);
                    position = beside;
                } else {
                    position += GAP;
                    line += &format!("\n{:position$}", "");
                }
            }
            self.line(self.indent, &line);
            self.items(position, &row.notes, None);
        }
    }

    /// Appends a table. If it is too wide, long headings move to a legend, then optional columns are
    /// dropped, and then headings and at last cells are wrapped.
    fn table(&mut self, mut head: Vec<Column>, mut rows: Vec<Row>) {
        let room = self.table_room();
        let mut legend = Vec::new();
        let is_crowded = total_width(&natural_widths(&head, &rows)) > room;
        for column in &mut head {
            let mut entry = None;
            if is_crowded && column.is_numeric && columns(&column.title) > HEADING_MAX {
                // Numbers in square brackets refer to caveats.
                let number = format!("({})", legend.iter().flatten().count() + 1);
                entry = Some(format!("{number} {}", column.title));
                // The first figure is the main one, and should be recognized without the legend.
                column.title = match column.title.split_once(' ') {
                    Some((word, _)) if legend.iter().all(Option::is_none) => {
                        format!("{word}… {number}")
                    }
                    _ => number,
                };
            }
            legend.push(entry);
        }
        let mut widths = natural_widths(&head, &rows);
        // One long name is wrapped rather than allowed to push figures out.
        while total_width(&widths) - widths[0].saturating_sub(LABEL_MAX) > room
            && let Some(lowest) = head.iter().filter_map(|column| column.priority).min()
        {
            while let Some(index) = head.iter().position(|column| column.priority == Some(lowest)) {
                remove_column(&mut head, &mut rows, index);
                widths.remove(index);
                legend.remove(index);
            }
        }
        let cell_widths = Vec::from_iter((0..head.len()).map(|index| widest_cell(&rows, index)));
        rows.insert(0, heading_row(&head));
        let narrowest = |index: usize| {
            let widths =
                rows.iter().map(|row| least_width(&row.cells[index]) + indent_of(row, index));
            widths.max().unwrap_or(0)
        };
        let least = Vec::from_iter((0..head.len()).map(narrowest));
        while total_width(&widths) > room
            && let Some(widest) = (0..head.len())
                .filter(|&n| widths[n] > least[n])
                .max_by_key(|&n| (widths[n] > cell_widths[n], widths[n]))
        {
            widths[widest] -= 1;
        }
        for row in &rows {
            self.table_row(row, &head, &widths);
        }
        self.items(self.indent, &Vec::from_iter(legend.into_iter().flatten()), Some(Paint::Dim));
    }

    /// Appends a matrix. If it is too wide, letters replace the headings, and a legend explains them.
    fn matrix(&mut self, mut head: Vec<Column>, rows: &[Row]) {
        let mut legend = Vec::new();
        if total_width(&natural_widths(&head, rows)) > self.table_room() {
            for (letter, column) in ('A'..='Z').zip(&mut head[1..]) {
                legend.push(format!("{letter} {}", column.title));
                column.title = letter.into();
            }
        }
        let widths = natural_widths(&head, rows);
        self.table_row(&heading_row(&head), &head, &widths);
        for row in rows {
            self.table_row(row, &head, &widths);
        }
        self.items(self.indent, &legend, Some(Paint::Dim));
    }

    /// Returns the largest [`total_width`] with which a table fits.
    fn table_room(&self) -> usize {
        self.style.width - self.indent + GAP
    }

    fn table_row(&mut self, row: &Row, head: &[Column], widths: &[usize]) {
        if is_subheading(row) {
            self.paragraph(&row.cells[0]);
        } else {
            let mut cells = Vec::new();
            for (index, cell) in row.cells.iter().enumerate() {
                // Without the indent, the rows of a table with long texts would run together.
                let indent = if head[index].is_numeric { "" } else { CONTINUATION };
                let width = widths[index] - indent_of(row, index);
                cells.push(wrap_indented(words(&one_line(&cell.text)), " ", indent, width));
            }
            for number in 0..cells.iter().map(Vec::len).max().unwrap_or(0) {
                let mut parts = Vec::new();
                for (index, lines) in cells.iter().enumerate() {
                    let text = " ".repeat(indent_of(row, index))
                        + lines.get(number).map_or("", |line| line);
                    let padding = " ".repeat(widths[index].saturating_sub(columns(&text)));
                    let text = self.painted(row.cells[index].paint, text);
                    parts.push(if head[index].is_numeric {
                        padding + &text
                    } else {
                        text + &padding
                    });
                }
                self.line(self.indent, &parts.join("  "));
            }
        }
        for note in &row.notes {
            self.line(self.indent + GAP, &hanging(note, self.indent + GAP, self.style.width));
        }
    }

    /// Appends `items`, as many on each line as fit.
    fn items(&mut self, indent: usize, items: &[String], paint: Option<Paint>) {
        for text in
            wrap(items.iter().map(String::as_str), " · ", self.style.width.saturating_sub(indent))
        {
            self.line(indent, &self.wrapped(&Text { paint, ..text.into() }, indent));
        }
    }

    /// Returns `text` in its paint, wrapped for a start at the column `indent`.
    fn wrapped(&self, text: &Text, indent: usize) -> String {
        let plain = match text.kind {
            TextKind::Code | TextKind::File => escape_controls(&text.text).into_owned(),
            _ => hanging(&text.text, indent, self.style.width),
        };
        self.painted(text.paint, plain)
    }

    fn painted(&self, paint: Option<Paint>, text: String) -> String {
        match paint {
            Some(paint) if !text.is_empty() => self.style.paint(paint, &text),
            _ => text,
        }
    }

    fn line(&mut self, indent: usize, text: &str) {
        self.out.extend([format!("{:indent$}{text}", "").trim_end(), "\n"]);
    }
}

/// Returns the widths with which no cell of a table would be wrapped.
fn natural_widths(head: &[Column], rows: &[Row]) -> Vec<usize> {
    let width =
        |(index, column): (usize, &Column)| columns(&column.title).max(widest_cell(rows, index));
    head.iter().enumerate().map(width).collect()
}

fn widest_cell(rows: &[Row], column: usize) -> usize {
    let width = |row: &Row| columns(&one_line(&row.cells[column].text)) + indent_of(row, column);
    rows.iter().filter(|row| !is_subheading(row)).map(width).max().unwrap_or(0)
}

/// Returns the width of a table whose columns have `widths`, with a gap after each.
fn total_width(widths: &[usize]) -> usize {
    widths.iter().map(|width| width + GAP).sum()
}

/// Returns the width of the longest part of `cell` that cannot be wrapped.
fn least_width(cell: &Text) -> usize {
    match cell.kind {
        TextKind::Code | TextKind::File => columns(&one_line(&cell.text)),
        _ => wrap_indented(words(&cell.text), " ", CONTINUATION, 0)
            .iter()
            .map(|line| columns(line))
            .max()
            .unwrap_or(0),
    }
}

fn heading_row(head: &[Column]) -> Row {
    Row::new(head.iter().map(|column| Paint::Dim.text(&column.title)))
}

/// Returns whether a row of a table has only its first cell, which may then use the whole line.
fn is_subheading(row: &Row) -> bool {
    row.cells[1..].iter().all(|cell| cell.text.is_empty())
}

fn indent_of(row: &Row, column: usize) -> usize {
    if column == 0 { row.depth * GAP } else { 0 }
}
