//! Writes tables as comma-separated values (RFC 4180).

/// Appends a row to `out`, quoting cells where necessary.
///
/// Cells may hold names that any host on a network can choose. A cell that a spreadsheet would
/// evaluate as a formula is therefore prefixed with `'`. Negative numbers are written unchanged.
pub fn csv_row(out: &mut String, cells: impl IntoIterator<Item = impl AsRef<str>>) {
    for (i, cell) in cells.into_iter().enumerate() {
        if i > 0 {
            out.push(',');
        }
        let cell = cell.as_ref();
        let prefix = if is_formula(cell) { "'" } else { "" };
        if cell.contains(['"', ',', '\n', '\r']) {
            out.extend(["\"", prefix, &cell.replace('"', "\"\""), "\""]);
        } else {
            out.extend([prefix, cell]);
        }
    }
    out.push('\n');
}

/// Returns whether a spreadsheet may evaluate `cell`. Some ignore leading white space.
fn is_formula(cell: &str) -> bool {
    let is_negative_number = cell.starts_with('-') && cell.parse().is_ok_and(f64::is_finite);
    cell.trim_start().starts_with(['=', '+', '-', '@']) && !is_negative_number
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

    #[test]
    fn formulas_become_text_and_negative_numbers_do_not() {
        let mut text = String::new();
        csv_row(&mut text, ["=1+1", "+1", "-1+1", "@a", "\t=1", "=a,b", "-1.5", "-2e-7", "a=b"]);
        assert_eq!(text, "'=1+1,'+1,'-1+1,'@a,'\t=1,\"'=a,b\",-1.5,-2e-7,a=b\n");
    }
}
