//! Splits pasted text into the lists and tables of PowerShell, the results of queries, and SQL scripts.

use super::script::{self, Script};
use super::{Cell, FAILED, Listing, Row, replicas};
use crate::formats::text::fields::{is_among, is_prompt, starts_with_any};
use crate::formats::text::lines::LineIssue;
use crate::formats::text::table::cells;
use std::ops::Range;
use unicode_width::UnicodeWidthChar;

/// Fills the second column of a wide character while a line is cut into cells.
const FILLER: char = '\0';

/// The number of lines to which a heading may be wrapped.
const HEADING_LINES_MAX: usize = 32;

/// The number of properties after which a list is taken to begin another object. A cluster has about 100.
const PROPERTIES_MAX: usize = 500;

const NO_HEADINGS: LineIssue = LineIssue::warning(
    "the replica was ignored, because its columns have no known headings; use `Copy with Headers`",
);
const CLUSTER_EXE: LineIssue = LineIssue::warning(
    "the output of cluster.exe is not read; in PowerShell, run `Get-ClusterNode | Format-List *` and \
     `Get-ClusterResource | Format-List *`, or the script that `winstorm import --collector cluster` prints",
);

/// The parts of a paste. Lines are numbered from 1.
#[derive(Default)]
pub(super) struct Paste {
    pub listings: Vec<Listing>,
    /// The first line of each part that is recognized but cannot be used, with the reason.
    pub issues: Vec<(u32, LineIssue)>,
    /// The number of lines that show the text to be a paste, even if they give no value.
    pub recognized_lines: usize,
    /// The lines that are neither output, nor commands, nor comments.
    pub other_lines: Vec<u32>,
}

pub(super) fn parse(text: &str) -> Paste {
    // Concatenated files have byte order marks in the middle, and web pages have no-break spaces.
    let text = text.replace('\u{FEFF}', "").replace('\u{A0}', " ");
    let lines = Vec::from_iter(text.lines().map(str::trim_end));
    let script_from =
        if text.to_ascii_lowercase().contains("availability") { 0 } else { lines.len() };
    let mut parser =
        Parser { lines: &lines, next: 0, script_from, command: None, paste: Paste::default() };
    while let Some(&line) = lines.get(parser.next) {
        if line.is_empty() || is_query_status(line) {
            parser.next += 1;
        } else if is_failure(line) {
            parser.read_failure();
        } else if is_command(line) {
            parser.command = Some(line.to_lowercase());
            parser.next += 1;
        } else if let Some(delimiter) = parser.delimiter_of_replicas() {
            parser.read_delimited(delimiter);
        } else if replicas::is_row(line) {
            parser.paste.issues.push((parser.line_number(), NO_HEADINGS));
            parser.next += 1;
        } else if parser.next >= parser.script_from && script::may_begin(line) {
            parser.try_script();
        } else if let Some(rule) = parser.rule_of_table() {
            parser.read_table(rule);
        } else if split_property(line).is_some() && parser.next_in_block().is_some() {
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
    /// The index of the first line at which a script may begin. No line is tried twice.
    script_from: usize,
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
        let ends = line.is_empty()
            || is_command(line)
            || is_query_status(line)
            || script::is_statement(line)
            || self.rule_of_table().is_some()
            || self.delimiter_of_replicas().is_some();
        (!ends).then_some(line)
    }

    /// Returns the delimiter of a CSV file or a grid of replicas that begins at the next line.
    fn delimiter_of_replicas(&self) -> Option<u8> {
        let [heading, row, ..] = &self.lines[self.next..] else { return None };
        let delimiter = heading.trim().bytes().find(|byte| b",;\t|".contains(byte))?;
        let names =
            || heading.split(char::from(delimiter)).map(|name| name.trim_matches(['"', ' ']));
        // The columns of a query look alike, but end in a comma or are followed by `FROM`.
        let is_query = || {
            heading.ends_with(',')
                || script::may_begin(heading)
                || row.split_whitespace().any(|word| word.eq_ignore_ascii_case("from"))
        };
        let has_row = row.contains(char::from(delimiter));
        (has_row && names().any(replicas::is_mode) && !is_query()).then_some(delimiter)
    }

    fn read_delimited(&mut self, delimiter: u8) {
        let headings = cells(self.lines[self.next], delimiter);
        self.next += 1;
        // sqlcmd underlines the headings.
        if self.lines[self.next].starts_with('-') {
            self.next += 1;
        }
        let mut rows = Vec::new();
        while let Some(text) = self.next_in_block() {
            rows.push(Row::new(self.line_number(), &headings, &cells(text, delimiter)));
            self.next += 1;
        }
        self.paste.recognized_lines += rows.len();
        let command = self.command.take().unwrap_or_default();
        self.paste.listings.push(Listing { command, rows });
    }

    /// Reads up to the next command or output, if those lines are a script about replicas.
    fn try_script(&mut self) {
        let start = self.next;
        let mut script = Script::default();
        while let Some(&line) = self.lines.get(self.next) {
            if self.next > start && !script.is_open() && self.ends_script(line) {
                break;
            }
            script.push_line(self.line_number(), line);
            self.next += 1;
        }
        self.script_from = self.next;
        let groups = script.groups();
        // After a quote that is never closed, there may be output that is no part of the script.
        if groups.is_empty() && !script.is_query() || script.is_open() {
            self.next = start;
        }
        if !groups.is_empty() {
            self.paste.recognized_lines += self.script_from - start;
        }
        for (line, group) in groups {
            match group {
                Ok(listing) => self.paste.listings.push(listing),
                Err(issue) => self.paste.issues.push((line, issue)),
            }
        }
    }

    /// Returns `true` if `line`, which is the next one, is a command or begins a list or table.
    fn ends_script(&self, line: &str) -> bool {
        // In a script, a single run of dashes is a comment.
        let is_table =
            self.rule_of_table().is_some_and(|rule| dash_runs(self.lines[rule]).len() > 1);
        is_table && !line.is_empty() && !script::is_statement(line)
            || is_command(line) && !line.trim_start().starts_with("$(")
            || split_property(line).is_some() && !line.contains("::")
            || replicas::is_row(line)
            || self.delimiter_of_replicas().is_some()
    }

    fn read_failure(&mut self) {
        self.paste.issues.push((self.line_number(), FAILED));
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
        let first_line = self.line_number();
        let is_of_replicas = headings.iter().any(|heading| replicas::is_mode(heading));
        self.next = rule + 1;
        let state = headings.iter().position(|heading| heading.eq_ignore_ascii_case("State"));

        let mut rows: Vec<Row> = Vec::new();
        while let Some(text) = self.next_in_block() {
            let line = self.line_number();
            self.next += 1;
            // `sqlcmd -W` does not pad its cells, so that several may fit below one heading.
            if is_of_replicas && text.split(' ').count() == columns.len() && !text.contains("  ") {
                rows.push(Row::new(
                    line,
                    &headings,
                    &Vec::from_iter(text.split(' ').map(String::from)),
                ));
                continue;
            }
            let Some(texts) = split_row(text, &columns) else {
                if is_of_replicas {
                    // The blank row keeps the others from being taken for all replicas.
                    rows.push(Row::new(line, &headings, &[]));
                } else {
                    self.paste.other_lines.push(line);
                }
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
                _ => rows.push(Row::new(line, &headings, &texts)),
            }
        }
        let command = self.command.take().unwrap_or_default();
        if is_of_replicas {
            self.paste.recognized_lines += rows.len();
        }
        if is_of_cluster_exe(&command, &headings) {
            self.paste.recognized_lines += self.next - rule;
            self.paste.issues.push((first_line, CLUSTER_EXE));
        } else {
            self.paste.listings.push(Listing { command, rows });
        }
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

impl Row {
    /// Creates a row with one cell for each heading. The cells beyond `texts` are blank.
    fn new(line: u32, headings: &[String], texts: &[String]) -> Row {
        let mut cells = Vec::new();
        for (index, heading) in headings.iter().enumerate() {
            let text = texts.get(index).map_or("", |text| text.trim());
            cells.push(Cell { line, heading: heading.trim().into(), text: text.into() });
        }
        Row { line, cells }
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
    let of_sql_server = ["ps sqlserver:", "get-dba", "invoke-sqlcmd", "sqlcmd "];
    let lower = line.to_lowercase();
    is_prompt(line) || starts_with_any(&lower, &starts) || starts_with_any(&lower, &of_sql_server)
}

/// Returns `true` for a line that SQL Server's tools print beside a result, such as `(2 rows affected)`.
fn is_query_status(line: &str) -> bool {
    line.starts_with('(') && line.ends_with(" affected)")
        || starts_with_any(line, &["Completion time:", "Changed database context"])
}

/// Returns `true` if cluster.exe has printed a table. Windows translates the headings, but not the command.
fn is_of_cluster_exe(command: &str, headings: &[String]) -> bool {
    const TABLES: &str = "NodeNodeIDStatus GroupNodeStatus ResourceGroupNodeStatus NetworkStatus \
        NodeNetworkStatus TClusterNameValue TResourceNameValue";
    let program =
        command.split_once('>').and_then(|(_prompt, typed)| typed.split_whitespace().next());
    program.is_some_and(|program| is_among(program, "cluster cluster.exe"))
        || is_among(&headings.concat().replace(' ', ""), TABLES)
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
