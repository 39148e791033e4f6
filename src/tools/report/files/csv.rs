//! Writes tables as comma-separated values (RFC 4180).

use csv::{QuoteStyle, Writer, WriterBuilder};
use std::fmt::{self, Display, Write as _};
use std::io::{self, Write};
use winstorm_base::escape_formula;

/// The value of one column in one row.
#[derive(Copy, Clone)]
pub(crate) enum Cell<'a> {
    /// No value.
    Empty,
    /// Any text. A spreadsheet will not evaluate it as a formula.
    Text(&'a str),
    /// A number or truth value, in its shortest form.
    Plain(&'a dyn Display),
    /// A number that has a decimal point or an exponent even if it is whole, so that no reader takes
    /// its column for integers. The cell is empty unless the number is finite, because readers
    /// disagree on how NaN compares.
    Decimal(f64),
    /// Like [`Cell::Decimal`], with only the digits of single precision.
    ShortDecimal(f32),
}

/// A table that is being written. All its rows must have the same number of cells.
pub(crate) struct CsvTable<'a> {
    writer: Writer<&'a mut dyn Write>,
    /// The text of the latest number, kept to avoid an allocation for each cell.
    number: String,
}

impl<'a> CsvTable<'a> {
    /// Begins a table whose first row will be its header.
    pub(crate) fn new(out: &'a mut dyn Write) -> CsvTable<'a> {
        CsvTable { writer: Writer::from_writer(out), number: String::new() }
    }

    /// Begins a table with a header in which every name is quoted.
    ///
    /// DuckDB looks for quotes only in the first 20,480 rows. If it finds none, it fails at a later
    /// cell that has a comma.
    pub(crate) fn with_quoted_header(
        out: &'a mut dyn Write,
        columns: &[&'static str],
    ) -> io::Result<CsvTable<'a>> {
        let mut header = WriterBuilder::new().quote_style(QuoteStyle::Always).from_writer(out);
        header.write_record(columns).map_err(io_error)?;
        Ok(CsvTable::new(header.into_inner().map_err(|error| error.into_error())?))
    }

    /// Appends `cells` to the current row.
    pub(crate) fn cells(&mut self, cells: &[Cell<'_>]) -> io::Result<()> {
        for cell in cells {
            let written = match *cell {
                Cell::Text(text) => self.writer.write_field(escape_formula(text).as_bytes()),
                Cell::Plain(value) => self.write_number(format_args!("{value}")),
                Cell::Decimal(value) if value.is_finite() => {
                    self.write_number(format_args!("{value:?}"))
                }
                Cell::ShortDecimal(value) if value.is_finite() => {
                    self.write_number(format_args!("{value:?}"))
                }
                Cell::Empty | Cell::Decimal(_) | Cell::ShortDecimal(_) => {
                    self.writer.write_field("")
                }
            };
            written.map_err(io_error)?;
        }
        Ok(())
    }

    /// Ends the current row.
    pub(crate) fn end_row(&mut self) -> io::Result<()> {
        self.writer.write_record(None::<&[u8]>).map_err(io_error)
    }

    /// Appends a row of [`Cell::Text`].
    pub(crate) fn text_row(
        &mut self,
        texts: impl IntoIterator<Item = impl AsRef<str>>,
    ) -> io::Result<()> {
        for text in texts {
            self.cells(&[Cell::Text(text.as_ref())])?;
        }
        self.end_row()
    }

    /// Writes the rows that are still buffered.
    pub(crate) fn finish(mut self) -> io::Result<()> {
        self.writer.flush()
    }

    fn write_number(&mut self, number: fmt::Arguments<'_>) -> csv::Result<()> {
        self.number.clear();
        self.number.write_fmt(number).expect("writing to memory cannot fail");
        self.writer.write_field(self.number.as_bytes())
    }
}

/// Returns the text of the table to which `write` appends a header and rows.
pub(crate) fn csv_text(write: impl FnOnce(&mut CsvTable<'_>) -> io::Result<()>) -> String {
    let mut bytes = Vec::new();
    let mut table = CsvTable::new(&mut bytes);
    write(&mut table).and_then(|()| table.finish()).expect("writing to memory cannot fail");
    String::from_utf8(bytes).expect("all cells are text")
}

/// Returns the I/O error in `error`. The library's own conversion would hide its kind.
fn io_error(error: csv::Error) -> io::Error {
    match error.into_kind() {
        csv::ErrorKind::Io(error) => error,
        other => panic!("the rows of a table differ in length: {other:?}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_quoted_where_it_has_to_be_and_is_never_a_formula() {
        let text = csv_text(|table| {
            table.text_row(["a", "b, c", "", "-1.5"])?;
            table.text_row(["say \"x\"", "two\nlines", "\u{e4}", "=a,b"])
        });
        assert_eq!(text, "a,\"b, c\",,-1.5\n\"say \"\"x\"\"\",\"two\nlines\",\u{e4},\"'=a,b\"\n");
    }

    #[test]
    fn decimals_never_look_like_integers() {
        let text = csv_text(|table| {
            table.cells(&[-2.0, 1e-7, 1e21, f64::NAN, f64::INFINITY].map(Cell::Decimal))?;
            table.cells(&[100.0, 99.7, f32::NAN].map(Cell::ShortDecimal))?;
            table.end_row()
        });
        assert_eq!(text, "-2.0,1e-7,1e21,,,100.0,99.7,\n");
    }
}
