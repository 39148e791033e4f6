//! Writes tables as comma-separated values (RFC 4180).

/// Appends a row to `out`, quoting cells where necessary.
pub fn csv_row(out: &mut String, cells: impl IntoIterator<Item = impl AsRef<str>>) {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_quoted_where_they_have_to_be() {
        let rows = [["a", "b, c", ""], ["say \"x\"", "two\nlines", "\u{e4}"]];
        let mut text = String::new();
        for cells in rows {
            csv_row(&mut text, cells.map(String::from));
        }
        assert_eq!(text, "a,\"b, c\",\n\"say \"\"x\"\"\",\"two\nlines\",\u{e4}\n");
    }
}
