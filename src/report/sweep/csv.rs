//! Tables as comma-separated values (RFC 4180), written and read.

/// Adds a row.
pub fn row(out: &mut String, cells: impl IntoIterator<Item = impl AsRef<str>>) {
    for (i, cell) in cells.into_iter().enumerate() {
        if i > 0 {
            out.push(',');
        }
        match cell.as_ref() {
            cell if cell.contains(['"', ',', '\n', '\r']) => {
                out.extend(["\"", &cell.replace('"', "\"\""), "\""])
            }
            cell => out.push_str(cell),
        }
    }
    out.push('\n');
}

/// The rows of a table, the first one naming its columns.
pub fn read(text: &str) -> Vec<Vec<String>> {
    let (mut rows, mut cells, mut cell) = (Vec::new(), Vec::new(), String::new());
    let (mut quoted, mut chars) = (false, text.chars().peekable());
    while let Some(c) = chars.next() {
        match c {
            '"' if quoted && chars.peek() == Some(&'"') => {
                chars.next();
                cell.push('"');
            }
            '"' => quoted = !quoted,
            ',' if !quoted => cells.push(std::mem::take(&mut cell)),
            '\r' if !quoted => {}
            '\n' if !quoted => {
                cells.push(std::mem::take(&mut cell));
                rows.push(std::mem::take(&mut cells));
            }
            c => cell.push(c),
        }
    }
    if !cell.is_empty() || !cells.is_empty() {
        cells.push(cell);
        rows.push(cells);
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read_again() {
        let rows = [["a", "b, c", ""], ["say \"x\"", "two\nlines", "\u{e4}"]];
        let mut text = String::new();
        for cells in rows {
            row(&mut text, cells.map(String::from));
        }
        assert_eq!(read(&text), rows.map(|cells| cells.map(String::from).to_vec()));
        assert_eq!(read("a,b"), [["a", "b"]]);
        assert!(read("").is_empty());
    }
}
