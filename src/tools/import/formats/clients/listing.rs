//! Splits the output of `ipconfig` and `netsh interface` into blocks of labeled fields.
//!
//! Only the layout is used, which is the same in every language. The text may be indented as a
//! whole, may have lost its indentation, and may be wrapped by the console.

use crate::facts::Export;
use crate::formats::text::fields::{contains_any, is_prompt};
use crate::formats::text::lines::{ExportLine, lines};
use std::net::Ipv4Addr;

/// The minimum width of a line that an 80-column console has wrapped, without trailing spaces.
const WRAPPED_WIDTH: usize = 78;
/// The first of the East Asian characters, which take two columns.
const FIRST_WIDE_CHAR: char = '\u{1100}';
const FOREIGN_LINE: &str = "not a line of this command's output";

/// A title or a heading, with the fields below it.
pub(crate) struct Block<'a> {
    pub kind: BlockKind,
    pub line: ExportLine<'a>,
    pub fields: Vec<Field<'a>>,
}

#[derive(Copy, Clone, PartialEq)]
pub(crate) enum BlockKind {
    /// "Windows IP Configuration", which begins a computer.
    Title,
    /// The heading of an adapter.
    Heading,
    /// Fields at the start of a file, whose title or heading is missing.
    Untitled,
}

/// A line of the form `label . . . : value`, with its continuation lines.
pub(crate) struct Field<'a> {
    pub line: ExportLine<'a>,
    /// The label in lower case, without the dots.
    pub label: String,
    /// The values in lower case, one per line. Never empty, but the first value may be.
    pub values: Vec<String>,
}

impl Field<'_> {
    pub(crate) fn value(&self) -> &str {
        &self.values[0]
    }

    /// Returns the IPv4 address with which each value begins.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = Ipv4Addr> {
        let words = self.values.iter().flat_map(|value| value.split([' ', '(']).next());
        words.flat_map(str::parse)
    }
}

/// Returns the blocks of `text`, and reports the lines that belong to none.
pub(crate) fn blocks<'a>(text: &'a str, export: &mut Export) -> Vec<Block<'a>> {
    let raw = Vec::from_iter(text.lines());
    let mut blocks: Vec<Block> = Vec::new();
    let mut field_indent = 0;
    // The number of the line that may be the rest of a full line.
    let mut wraps_at = None;
    // Whether the lines follow the prompt of another command, whose fields belong to no adapter.
    let mut is_other_output = false;
    let mut all = lines(text).peekable();
    while let Some(line) = all.next() {
        let whole = raw[line.number as usize - 1].trim_end();
        let indent = whole.chars().take_while(|c| c.is_whitespace()).count();
        let is_wrapped = wraps_at == Some(line.number) && (indent == 0 || indent < field_indent);
        let is_full = console_width(whole) >= WRAPPED_WIDTH;
        wraps_at = is_full.then_some(line.number + 1);
        let lower = line.text.to_lowercase().replace(['\u{A0}', '\t'], " ");
        let is_value = !lower.contains(' ') && lower.contains(['.', ':']);
        let new_block = |kind| Block { kind, line, fields: Vec::new() };
        if lower.contains(". .") || is_heading(&lower) || is_title(&lower) {
            is_other_output = false;
        }
        if is_prompt(line.text) {
            is_other_output = !contains_any(&lower, &["ipconfig", "netsh"]);
        } else if !is_wrapped && !lower.contains(char::is_alphanumeric) {
            continue;
        } else if is_other_output {
            export.warn(line, FOREIGN_LINE.into());
        } else if let Some((label, value)) = split_field(&lower, indent >= field_indent) {
            if blocks.is_empty() {
                blocks.push(new_block(BlockKind::Untitled));
            }
            let field = Field { line, label: label.into(), values: vec![value.into()] };
            blocks.last_mut().expect("a block was just added").fields.push(field);
            field_indent = indent;
        } else if is_heading(&lower) {
            blocks.push(new_block(BlockKind::Heading));
        } else if is_title(&lower) {
            blocks.push(new_block(BlockKind::Title));
        } else if let Some(field) = blocks.last_mut().and_then(|block| block.fields.last_mut())
            && (is_wrapped || indent > field_indent || is_value)
        {
            match field.values.last_mut() {
                Some(value) if is_wrapped => value.push_str(&lower),
                _ => field.values.push(lower),
            }
        } else if is_full && all.next_if(|next| next.text.ends_with(':')).is_some() {
            // The colon of a long heading has been wrapped to the next line.
            blocks.push(new_block(BlockKind::Heading));
        } else if !contains_any(&lower, &["microsoft", "ipconfig", "netsh "]) {
            export.warn(line, FOREIGN_LINE.into());
        }
    }
    blocks
}

/// Estimates the number of console columns that `text` takes.
fn console_width(text: &str) -> usize {
    text.chars().map(|c| if c >= FIRST_WIDE_CHAR { 2 } else { 1 }).sum()
}

/// Splits a line into its label and value. `is_level` is `false` if the line is indented less than
/// the previous field.
fn split_field(line: &str, is_level: bool) -> Option<(&str, &str)> {
    let (label, value) = line.split_once(':')?;
    // Finnish joins an ending to an abbreviation with a colon, as in "TCP/IP:n".
    let dotted = line.split_once(". :").filter(|_| value.starts_with(char::is_alphabetic));
    let (label, value) =
        dotted.map_or((label, value), |(before, after)| (&line[..=before.len()], after));
    let has_dots = label.trim_end().ends_with('.');
    // A label that is too long for dots differs from a heading only in its words and indentation.
    let is_field = match value {
        "" => is_level && contains_any(label, &["dns", "wins", "netbios"]),
        _ => value.starts_with(' '),
    };
    (has_dots || is_field).then(|| (label.trim_end_matches(['.', ' ']), value.trim()))
}

fn is_title(line: &str) -> bool {
    line.contains("windows") && line.contains("ip")
}

/// Returns `true` for `Ethernet adapter LAN:` and `Configuration for interface "LAN"`.
fn is_heading(line: &str) -> bool {
    // An IPv6 address may end in two colons.
    let ends_in_colon = line.ends_with(':') && !line.ends_with("::") && line.len() > 1;
    ends_in_colon || line.matches('"').count() == 2
}
