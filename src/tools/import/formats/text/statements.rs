//! Splits the configuration files of ISC DHCP and BIND into statements.

use super::fields::before_comment;
use super::lines::{ExportLine, lines};

/// A statement: the text up to the next semicolon, brace or the end of the file. Commas outside
/// quotes are replaced by spaces.
pub(crate) struct Statement<'a> {
    pub line: ExportLine<'a>,
    pub text: String,
    pub end: Option<char>,
}

/// Splits a file in the syntax of ISC DHCP into statements.
pub(crate) fn statements(text: &str) -> Vec<Statement<'_>> {
    let mut statements = Vec::new();
    // The text and the first line of the statement that has not ended yet.
    let mut open = String::new();
    let mut first = None;
    // The type in the definition of an option may stand in braces.
    let mut is_definition = false;
    for line in lines(text) {
        let (mut quoted, mut escaped) = (false, false);
        for letter in before_comment(line.text, '#').chars() {
            quoted ^= letter == '"' && !escaped;
            escaped = letter == '\\' && !escaped;
            is_definition |= letter == '=' && open.starts_with("option");
            let is_block_brace = matches!(letter, '{' | '}') && !is_definition;
            if !quoted && (letter == ';' || is_block_brace) {
                let line = first.take().unwrap_or(line);
                let text = std::mem::take(&mut open);
                statements.push(Statement { line, text, end: Some(letter) });
                is_definition = false;
            } else if first.is_some() || !letter.is_whitespace() {
                first.get_or_insert(line);
                open.push(if letter == ',' && !quoted { ' ' } else { letter });
            }
        }
        if first.is_some() {
            open.push(' ');
        }
    }
    if let Some(line) = first {
        statements.push(Statement { line, text: open, end: None });
    }
    statements
}
