//! Line wrapping of text for terminals.

/// A name from a scenario may hold anything; on the terminal it is one line without control characters.
pub fn one_line(text: &str) -> String {
    let clean: String = text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect();
    clean.split_whitespace().collect::<Vec<_>>().join(" ")
}

pub fn columns(text: &str) -> usize {
    text.chars().count()
}

/// Any text as it stands from column `indent` on: broken at spaces, its further lines indented.
pub fn hanging(text: &str, indent: usize, width: usize) -> String {
    wrap(one_line(text).split(' '), " ", width.saturating_sub(indent))
        .join(&format!("\n{:indent$}", ""))
}

/// Joins items, breaking lines only between them: one longer than the width stays whole, so it can be copied.
pub fn wrap<'a>(items: impl Iterator<Item = &'a str>, by: &str, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for item in items {
        match lines.last_mut() {
            Some(line) if columns(line) + columns(by) + columns(item) <= width => {
                line.extend([by, item])
            }
            _ => lines.push(item.to_string()),
        }
    }
    lines
}
