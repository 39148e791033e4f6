//! Line wrapping and tables for terminals.

/// Collapses `text` to a single line and replaces control characters with spaces.
///
/// Use this to print names from a scenario, which can contain any character.
pub fn one_line(text: &str) -> String {
    let clean: String = text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect();
    clean.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns `text` without `prefix`, or `None` if it does not start with it. Ignores ASCII case.
pub fn strip_prefix_ignore_case<'a>(text: &'a str, prefix: &str) -> Option<&'a str> {
    let (start, rest) = text.split_at_checked(prefix.len())?;
    start.eq_ignore_ascii_case(prefix).then_some(rest)
}

/// Returns the width of `text` on a terminal, assuming one column per character.
pub fn columns(text: &str) -> usize {
    text.chars().count()
}

/// Wraps `text` at spaces for output that starts at column `indent`, and indents the continuation
/// lines.
pub fn hanging(text: &str, indent: usize, width: usize) -> String {
    wrap(words(&one_line(text)), " ", width.saturating_sub(indent))
        .join(&format!("\n{:indent$}", ""))
}

/// Splits `text` at the spaces where a line may break, which are all but those between a number and its unit.
pub fn words(text: &str) -> impl Iterator<Item = &str> {
    let mut words = Vec::new();
    let mut start = 0;
    for (space, _) in text.match_indices(' ') {
        let next =
            text[space + 1..].split([' ', ',', '.', ';', ':', ')']).next().unwrap_or_default();
        let is_unit = next == "%" || crate::figures::seconds_per(next).is_some();
        if !(is_unit && text[..space].ends_with(|last: char| last.is_ascii_digit())) {
            words.push(&text[start..space]);
            start = space + 1;
        }
    }
    words.push(&text[start..]);
    words.into_iter()
}

/// Joins `items` with the separator `by` into lines of at most `width` columns.
///
/// Lines break only between items. An item longer than `width` stays in one piece, so that the user
/// can copy it.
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

/// The alignment and minimum width of a table column, in terminal columns.
#[derive(Copy, Clone, Debug)]
pub enum Column {
    Left(usize),
    Right(usize),
}

/// Formats one row of a table, with two spaces between cells. A cell that is wider than its column
/// shifts the rest of the row. Cells beyond the end of `layout` are not padded.
pub fn table_row(layout: &[Column], cells: &[impl AsRef<str>]) -> String {
    let cells = cells.iter().map(AsRef::as_ref).enumerate().map(|(n, cell)| match layout.get(n) {
        Some(&Column::Left(width)) => format!("{cell:<width$}"),
        Some(&Column::Right(width)) => format!("{cell:>width$}"),
        None => cell.to_string(),
    });
    Vec::from_iter(cells).join("  ")
}

/// Returns the width of the widest cell in each column of `rows`, which all have the same length.
pub fn column_widths(rows: &[impl AsRef<[String]>]) -> Vec<usize> {
    let widest = |n: usize| rows.iter().map(|row| columns(&row.as_ref()[n])).fold(0, usize::max);
    (0..rows.first().map_or(0, |row| row.as_ref().len())).map(widest).collect()
}
