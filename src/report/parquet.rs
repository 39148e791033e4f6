//! Writes a table as a Parquet file in memory, row by row.
//!
//! There is no compression, but dictionary encoding makes repeated values nearly free. The same
//! rows produce the same bytes. A non-finite number becomes null, because readers disagree on how
//! NaN compares.

use parquet::column::writer::ColumnWriter::*;
use parquet::data_type::ByteArray;
use parquet::errors::Result;
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::parser::parse_message_type;
use std::sync::Arc;

/// The number of rows buffered before they are encoded, which bounds the memory used for a table of
/// any length.
const GROUP_ROWS: usize = 1 << 16;
/// The `expect` message that states why writing cannot fail.
const INFALLIBLE: &str = "writing to memory, with cells that match the schema";

/// The value of one column in one row.
#[derive(Copy, Clone)]
pub(super) enum Cell<'a> {
    Null,
    Text(&'a str),
    /// A 64-bit integer, stored unchanged. The schema determines whether it is signed.
    Integer(u64),
    Boolean(bool),
    Double(f64),
    Float(f32),
    /// Histogram bins (low, high, count), for an optional list of groups with these three fields.
    /// An empty list is null.
    Bins(&'a [(f64, f64, u64)]),
}

/// A Parquet table under construction.
pub(super) struct ParquetTable {
    file: SerializedFileWriter<Vec<u8>>,
    columns: Vec<Column>,
    rows: usize,
}

/// The buffered cells of a column. The values are stored in the one vector that matches the
/// column's type. Parquet's definition level and repetition level are stored for each cell.
#[derive(Default)]
struct Column {
    texts: Vec<ByteArray>,
    integers: Vec<i64>,
    booleans: Vec<bool>,
    doubles: Vec<f64>,
    floats: Vec<f32>,
    /// The definition level of a non-null value.
    present: i16,
    defined: Vec<i16>,
    repeated: Vec<i16>,
}

impl ParquetTable {
    /// Creates a table. `fields` is in Parquet's schema language.
    pub(crate) fn new(fields: &str) -> ParquetTable {
        let schema =
            parse_message_type(&format!("message table {{ {fields} }}")).expect("a schema");
        let properties = WriterProperties::builder()
            .set_statistics_enabled(EnabledStatistics::None)
            .set_created_by("winstorm".to_string())
            .build();
        let file = SerializedFileWriter::new(Vec::new(), Arc::new(schema), Arc::new(properties))
            .expect(INFALLIBLE);
        let levels = file.schema_descr().columns().iter().map(|column| column.max_def_level());
        let columns = levels.map(|present| Column { present, ..Default::default() });
        ParquetTable { columns: columns.collect(), file, rows: 0 }
    }

    /// Appends a row.
    ///
    /// # Panics
    ///
    /// May panic if the cells do not match the schema.
    pub(crate) fn row<'a>(&mut self, cells: impl IntoIterator<Item = Cell<'a>>) {
        let mut columns = self.columns.iter_mut();
        let mut next = || columns.next().expect(INFALLIBLE);
        for cell in cells {
            let Cell::Bins(bins) = cell else {
                next().add(cell, false);
                continue;
            };
            let (lows, highs, counts) = (next(), next(), next());
            for (i, &(low, high, count)) in bins.iter().enumerate() {
                lows.add(Cell::Double(low), i > 0);
                highs.add(Cell::Double(high), i > 0);
                counts.add(Cell::Integer(count), i > 0);
            }
            for column in [lows, highs, counts].into_iter().filter(|_| bins.is_empty()) {
                column.add(Cell::Null, false);
            }
        }
        self.rows += 1;
        if self.rows == GROUP_ROWS {
            self.encode().expect(INFALLIBLE);
        }
    }

    /// Encodes the remaining rows and returns the bytes of the file.
    pub(crate) fn finish(mut self) -> Vec<u8> {
        if self.rows > 0 {
            self.encode().expect(INFALLIBLE);
        }
        self.file.into_inner().expect(INFALLIBLE)
    }

    fn encode(&mut self) -> Result<()> {
        let mut group = self.file.next_row_group()?;
        for column in &mut self.columns {
            let empty = Column { present: column.present, ..Default::default() };
            let it = std::mem::replace(column, empty);
            let (defined, repeated) = (Some(&it.defined[..]), Some(&it.repeated[..]));
            let mut writer = group.next_column()?.expect(INFALLIBLE);
            match writer.untyped() {
                ByteArrayColumnWriter(w) => w.write_batch(&it.texts, defined, repeated),
                Int64ColumnWriter(w) => w.write_batch(&it.integers, defined, repeated),
                BoolColumnWriter(w) => w.write_batch(&it.booleans, defined, repeated),
                DoubleColumnWriter(w) => w.write_batch(&it.doubles, defined, repeated),
                FloatColumnWriter(w) => w.write_batch(&it.floats, defined, repeated),
                _ => unreachable!("no cell has another type"),
            }?;
            writer.close()?;
        }
        self.rows = 0;
        group.close().map(drop)
    }
}

impl Column {
    /// Appends a cell to the column. `is_repeated` is `true` if the cell is a further item of the same
    /// list as the previous cell.
    fn add(&mut self, cell: Cell<'_>, is_repeated: bool) {
        let mut level = self.present;
        match cell {
            Cell::Text(text) => {
                // Most strings repeat that of the previous row, and can share its buffer.
                let before = self.texts.last().filter(|last| last.data() == text.as_bytes());
                self.texts.push(before.cloned().unwrap_or_else(|| text.into()));
            }
            Cell::Integer(value) => self.integers.push(value.cast_signed()),
            Cell::Boolean(value) => self.booleans.push(value),
            Cell::Double(value) if value.is_finite() => self.doubles.push(value),
            Cell::Float(value) if value.is_finite() => self.floats.push(value),
            _ => level = 0,
        }
        self.defined.push(level);
        self.repeated.push(i16::from(is_repeated));
    }
}
