//! Line wrapping of text for terminals.

/// Collapses `text` to one line without control characters. Names from a scenario can contain
/// anything.
pub fn one_line(text: &str) -> String {
    let clean: String = text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect();
    clean.split_whitespace().collect::<Vec<_>>().join(" ")
}

pub fn columns(text: &str) -> usize {
    text.chars().count()
}

/// Wraps `text` at spaces for output that starts at column `indent`, and indents the continuation
/// lines.
pub fn hanging(text: &str, indent: usize, width: usize) -> String {
    wrap(one_line(text).split(' '), " ", width.saturating_sub(indent))
        .join(&format!("\n{:indent$}", ""))
}

/// Joins items into lines, breaking only between items. An item longer than `width` is not split,
/// so that it can be copied.
pub fn wrap<'a>(items: impl Iterator<Item = &'a str>, by: &str, width: usize) -> Vec<String> {
    wrap_indented(items, by, "", width)
}

/// Like [`wrap`], but starts each continuation line with `indent`, which counts towards `width`.
pub fn wrap_indented<'a>(
    items: impl Iterator<Item = &'a str>,
    by: &str,
    indent: &str,
    width: usize,
) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for item in items {
        match lines.last_mut() {
            Some(line) if columns(line) + columns(by) + columns(item) <= width => {
                line.extend([by, item])
            }
            Some(_) => lines.push(format!("{indent}{item}")),
            None => lines.push(item.to_string()),
        }
    }
    lines
}
