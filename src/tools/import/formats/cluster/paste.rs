//! Splits text from a PowerShell console into the lists and tables of `Format-List` and `Format-Table`.

use super::{Cell, Listing, Row};
use crate::formats::text::fields::{is_prompt, starts_with_any};
use std::ops::Range;
use unicode_width::UnicodeWidthChar;

/// Fills the second column of a wide character while a line is cut into cells.
const FILLER: char = '\0';

/// The number of lines to which a heading may be wrapped.
const HEADING_LINES_MAX: usize = 32;

/// The number of properties after which a list is taken to begin another object. A cluster has about 100.
const PROPERTIES_MAX: usize = 500;

/// The parts of a paste. Lines are numbered from 1.
#[derive(Default)]
pub(super) struct Paste {
    pub listings: Vec<Listing>,
    /// The first line of each error message of a `Get-Cluster*` command.
    pub failures: Vec<u32>,
    /// The lines that are neither output, nor commands, nor comments.
    pub other_lines: Vec<u32>,
}

pub(super) fn parse(text: &str) -> Paste {
    // Concatenated files have byte order marks in the middle, and web pages have no-break spaces.
    let text = text.replace('\u{FEFF}', "").replace('\u{A0}', " ");
    let lines = Vec::from_iter(text.lines().map(str::trim_end));
    let mut parser = Parser { lines: &lines, next: 0, command: None, paste: Paste::default() };
    while let Some(&line) = lines.get(parser.next) {
        if line.is_empty() {
            parser.next += 1;
        } else if is_failure(line) {
            parser.read_failure();
        } else if is_command(line) {
            parser.command = Some(line.to_lowercase());
            parser.next += 1;
        } else if let Some(rule) = parser.rule_of_table() {
            parser.read_table(rule);
        } else if split_property(line).is_some() {
            parser.read_list();
        } else {
            parser.paste.other_lines.push(parser.line_number());
            parser.next += 1;
        }
    }
    parser.paste
}

struct Parser<'a> {
    lines: &'a [&'a str],
    /// The index of the first line that has not been read.
    next: usize,
    /// The latest command line or comment, until its output begins.
    command: Option<String>,
    paste: Paste,
}

impl<'a> Parser<'a> {
    fn line_number(&self) -> u32 {
        self.next as u32 + 1
    }

    /// Returns the index of the dashes of a table that begins at the next line.
    fn rule_of_table(&self) -> Option<usize> {
        let is_rule =
            |line: &str| line.contains("--") && line.chars().all(|c| c == '-' || c == ' ');
        let margin = indentation(self.lines.get(self.next)?);
        for (index, line) in
            self.lines.iter().enumerate().skip(self.next + 1).take(HEADING_LINES_MAX)
        {
            if is_rule(line) {
                return Some(index);
            }
            // The headings of narrow columns continue below, but the first column is never that narrow.
            if indentation(line) <= margin {
                break;
            }
        }
        None
    }

    /// Returns the next line, unless it ends the current table, list or error message.
    fn next_in_block(&self) -> Option<&'a str> {
        let line = *self.lines.get(self.next)?;
        (!line.is_empty() && !is_command(line) && self.rule_of_table().is_none()).then_some(line)
    }

    fn read_failure(&mut self) {
        self.paste.failures.push(self.line_number());
        self.next += 1;
        while self.next_in_block().is_some() {
            self.next += 1;
        }
    }

    fn read_table(&mut self, rule: usize) {
        let columns = dash_runs(self.lines[rule]);
        let mut headings = vec![String::new(); columns.len()];
        for line in &self.lines[self.next..rule] {
            // Headings that do not fit the dashes stay blank, so that the table is reported as unknown.
            for (heading, part) in
                headings.iter_mut().zip(split_row(line, &columns).unwrap_or_default())
            {
                heading.push_str(&part);
            }
        }
        self.next = rule + 1;
        let state = headings.iter().position(|heading| heading.eq_ignore_ascii_case("State"));

        let mut rows: Vec<Row> = Vec::new();
        while let Some(text) = self.next_in_block() {
            let line = self.line_number();
            self.next += 1;
            let Some(texts) = split_row(text, &columns) else {
                self.paste.other_lines.push(line);
                continue;
            };
            // With `-Wrap`, long cells continue below, and the short ones are blank there.
            let continues =
                texts[0].is_empty() || state.is_some_and(|state| texts[state].is_empty());
            match rows.last_mut() {
                Some(row) if continues => {
                    for (cell, text) in row.cells.iter_mut().zip(&texts) {
                        cell.append(text);
                    }
                }
                _ => {
                    let cell = |(heading, text)| Cell { line, heading, text };
                    rows.push(Row {
                        line,
                        cells: headings.iter().cloned().zip(texts).map(cell).collect(),
                    });
                }
            }
        }
        let command = self.command.take().unwrap_or_default();
        self.paste.listings.push(Listing { command, rows });
    }

    /// Reads one object of a list. It continues the last listing if that has the same properties.
    fn read_list(&mut self) {
        let margin = indentation(self.lines[self.next]);
        let mut row = Row { line: self.line_number(), cells: Vec::new() };
        while let Some(line) = self.next_in_block() {
            match (split_property(line), row.cells.last_mut()) {
                // A wrapped value is indented to its first line, which is beyond the name and the colon.
                (_, Some(cell)) if indentation(line) > margin + cell.heading.len() => {
                    cell.append(line.trim());
                }
                (Some((heading, text)), _) => {
                    if row.cell(heading).is_some() || row.cells.len() == PROPERTIES_MAX {
                        break;
                    }
                    let line = self.line_number();
                    row.cells.push(Cell { line, heading: heading.into(), text: text.into() });
                }
                (None, _) => self.paste.other_lines.push(self.line_number()),
            }
            self.next += 1;
        }

        let is_alike =
            |other: &Row| other.cells.iter().all(|cell| row.cell(&cell.heading).is_some());
        let command = self.command.take();
        match self.paste.listings.last_mut() {
            Some(listing)
                if command.is_none()
                    && listing.rows.last().is_some_and(|last| {
                        last.cells.len() == row.cells.len() && is_alike(last)
                    }) =>
            {
                listing.rows.push(row);
            }
            _ => {
                let command = command.unwrap_or_default();
                self.paste.listings.push(Listing { command, rows: vec![row] });
            }
        }
    }
}

impl Cell {
    fn append(&mut self, text: &str) {
        if !text.is_empty() {
            self.text.push(' ');
            self.text.push_str(text);
        }
    }
}

/// Returns `true` for a prompt, a command line or a comment.
fn is_command(line: &str) -> bool {
    let line = line.trim_start();
    // A remote session puts `[node1]: ` before its prompt.
    let remote = line.strip_prefix('[').and_then(|rest| rest.split_once("]: "));
    let line = remote.map_or(line, |(_host, prompt)| prompt);
    let starts = ["#", "$", ">>", "ps>", "ps /", "get-cluster", "(get-cluster", "set-cluster"];
    is_prompt(line) || starts_with_any(&line.to_lowercase(), &starts)
}

/// Returns `true` for the start of an error message, which is `Get-ClusterNode : ...` in every language.
fn is_failure(line: &str) -> bool {
    let Some((command, _message)) = line.split_once(':') else { return false };
    let command = command.trim().to_lowercase();
    command.starts_with("get-cluster") && !command.contains(' ')
}

/// Splits a line such as `Name   : value`.
fn split_property(line: &str) -> Option<(&str, &str)> {
    let (name, value) = line.split_once(" :")?;
    let name = name.trim();
    let is_name = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    is_name.then_some((name, value.trim()))
}

fn indentation(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

/// Returns the positions of the runs of dashes that underline the headings.
fn dash_runs(rule: &str) -> Vec<Range<usize>> {
    let mut runs: Vec<Range<usize>> = Vec::new();
    for (position, _) in rule.match_indices('-') {
        match runs.last_mut() {
            Some(run) if run.end == position => run.end += 1,
            _ => runs.push(position..position + 1),
        }
    }
    runs
}

/// Returns one cell for each of `columns`, or `None` if the line does not fit them.
fn split_row(line: &str, columns: &[Range<usize>]) -> Option<Vec<String>> {
    // East Asian characters take two columns, but not every PowerShell host allows for that.
    let mut widened = Vec::new();
    for letter in line.chars() {
        widened.push(letter);
        if letter.width() == Some(2) {
            widened.push(FILLER);
        }
    }
    let by_position = split_by_position(&widened, columns)
        .or_else(|| split_by_position(&Vec::from_iter(line.chars()), columns));
    if by_position.is_some() {
        return by_position;
    }

    // An editor or a web page has changed the spacing.
    let line = line.replace('\t', "  ");
    for separator in ["  ", " "] {
        let cells = line.split(separator).map(str::trim).filter(|cell| !cell.is_empty());
        let cells = Vec::from_iter(cells.map(String::from));
        if cells.len() == columns.len() {
            return Some(cells);
        }
    }
    None
}

/// Cuts a line whose cells are each aligned with the left or the right end of their heading.
fn split_by_position(letters: &[char], columns: &[Range<usize>]) -> Option<Vec<String>> {
    let is_blank = |position: &usize| letters.get(*position).is_none_or(|&letter| letter == ' ');
    let mut cells = Vec::new();
    let mut start = 0;
    for (index, column) in columns.iter().enumerate() {
        // Only numbers and keywords are aligned to the right, and they contain no spaces. The last
        // blank before the next heading therefore separates the two cells.
        let end = match columns.get(index + 1) {
            Some(next) => (column.end..next.start).rev().find(is_blank)?,
            None => letters.len(),
        };
        let first = (start..end).find(|position| !is_blank(position));
        let last = (start..end).rfind(|position| !is_blank(position));
        let mut cell = String::new();
        if let Some((first, last)) = first.zip(last) {
            // A wrapped cell may continue with the space at which it broke.
            let is_left_aligned = first == column.start || first == column.start + 1;
            if !is_left_aligned && last + 1 != column.end {
                return None;
            }
            cell.extend(letters[first..=last].iter().filter(|&&letter| letter != FILLER));
        }
        cells.push(cell);
        start = end;
    }
    Some(cells)
}
