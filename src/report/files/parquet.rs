//! Writes a table as a Parquet file in memory.
//!
//! [`winstorm_base::columnar`] encodes the pages, and the `parquet` crate writes their headers and
//! the footer. There is no compression, but dictionary encoding makes repeated values nearly free.
//! The same rows produce the same bytes.

use parquet::basic::Encoding::{PLAIN, RLE, RLE_DICTIONARY};
use parquet::column::page::{CompressedPage, Page, PageWriter};
use parquet::errors::Result;
use parquet::file::metadata::{
    ColumnChunkMetaData, FileMetaData, ParquetMetaData, ParquetMetaDataWriter, RowGroupMetaData,
};
use parquet::file::writer::{SerializedPageWriter, TrackedWrite};
use parquet::schema::parser::parse_message_type;
use parquet::schema::types::{ColumnDescPtr, SchemaDescPtr, SchemaDescriptor};
use std::io::Write;
use std::sync::Arc;
use winstorm_base::columnar::{Cell, Column, Pages, append_rows};

/// The number of buffered rows at which they are encoded, which bounds the memory used for a table
/// of any length.
const GROUP_ROWS: u32 = 1 << 16;
/// The `expect` message that states why writing cannot fail.
const INFALLIBLE: &str = "writing to memory, with cells that match the schema";

/// A Parquet table under construction.
pub(crate) struct ParquetTable {
    schema: SchemaDescPtr,
    file: TrackedWrite<Vec<u8>>,
    groups: Vec<RowGroupMetaData>,
    /// The rows that are not yet in `file`.
    columns: Vec<Column>,
    rows: u32,
}

impl ParquetTable {
    /// Creates a table. `fields` is in Parquet's schema language.
    pub(crate) fn new(fields: &str) -> ParquetTable {
        let schema =
            parse_message_type(&format!("message table {{ {fields} }}")).expect("a schema");
        let schema = Arc::new(SchemaDescriptor::new(Arc::new(schema)));
        let column = |leaf: &ColumnDescPtr| {
            Column::new(leaf.max_def_level().unsigned_abs().into(), leaf.max_rep_level() > 0)
        };
        let columns = schema.columns().iter().map(column).collect();
        let mut file = TrackedWrite::new(Vec::new());
        file.write_all(b"PAR1").expect(INFALLIBLE);
        ParquetTable { schema, file, groups: Vec::new(), columns, rows: 0 }
    }

    /// Appends `count` rows, as [`append_rows`] does. The cells must match the schema.
    pub(crate) fn rows(&mut self, count: usize, cells: &[Cell<'_>]) {
        append_rows(&mut self.columns, count as u32, cells);
        self.rows += count as u32;
        if self.rows >= GROUP_ROWS {
            self.write_group().expect(INFALLIBLE);
        }
    }

    /// Encodes the remaining rows and returns the bytes of the file.
    pub(crate) fn finish(mut self) -> Vec<u8> {
        if self.rows > 0 {
            self.write_group().expect(INFALLIBLE);
        }
        let rows = self.groups.iter().map(RowGroupMetaData::num_rows).sum();
        let about = FileMetaData::new(1, rows, Some("winstorm".into()), None, self.schema, None);
        let footer = ParquetMetaData::new(about, self.groups);
        let mut bytes = self.file.into_inner().expect(INFALLIBLE);
        ParquetMetaDataWriter::new(&mut bytes, &footer).finish().expect(INFALLIBLE);
        bytes
    }

    fn write_group(&mut self) -> Result<()> {
        let start = self.file.bytes_written() as i64;
        let mut group = RowGroupMetaData::builder(self.schema.clone());
        for (column, about) in self.columns.iter_mut().zip(self.schema.columns()) {
            let chunk = write_chunk(&mut self.file, about.clone(), column.take_pages())?;
            group = group.add_column_metadata(chunk);
        }
        let group = group
            .set_num_rows(std::mem::take(&mut self.rows).into())
            .set_file_offset(start)
            .set_total_byte_size(self.file.bytes_written() as i64 - start);
        self.groups.push(group.build()?);
        Ok(())
    }
}

/// Writes the pages of one column of a row group, and returns their entry in the footer.
fn write_chunk(
    file: &mut TrackedWrite<Vec<u8>>,
    column: ColumnDescPtr,
    Pages { dictionary, values, data }: Pages,
) -> Result<ColumnChunkMetaData> {
    let start = file.bytes_written() as i64;
    let mut writer = SerializedPageWriter::new(file);
    let mut write = |page: Page| {
        let size = page.buffer().len();
        writer.write_page(CompressedPage::new(page, size)).map(|written| written.offset as i64)
    };
    let (mut encoding, mut encodings, mut dictionary_offset) = (PLAIN, vec![PLAIN, RLE], None);
    if let Some((num_values, plain)) = dictionary {
        let page =
            Page::DictionaryPage { buf: plain.into(), num_values, encoding, is_sorted: false };
        dictionary_offset = Some(write(page)?);
        encoding = RLE_DICTIONARY;
        encodings.push(encoding);
    }
    let data_offset = write(Page::DataPage {
        buf: data.into(),
        num_values: values,
        encoding,
        def_level_encoding: RLE,
        rep_level_encoding: RLE,
        statistics: None,
    })?;
    let size = file.bytes_written() as i64 - start;
    ColumnChunkMetaData::builder(column)
        .set_encodings(encodings)
        .set_num_values(values.into())
        .set_total_compressed_size(size)
        .set_total_uncompressed_size(size)
        .set_dictionary_page_offset(dictionary_offset)
        .set_data_page_offset(data_offset)
        .build()
}

#[cfg(test)]
mod tests {
    use super::*;
    use parquet::file::reader::SerializedFileReader;
    use winstorm_base::RngFactory;

    #[test]
    fn the_parquet_crate_reads_back_every_cell() {
        let mut table = ParquetTable::new(
            "required binary t (STRING); required boolean b; optional int64 i; optional float f;
             optional int64 never;
             optional group h (LIST) { repeated group list { required group element {
                 required double l; required double u; required int64 c; } } }",
        );
        let (mut rng, mut expected) = (RngFactory::new(1).stream("cells"), Vec::new());
        // Runs of all short lengths meet the groups of packed bits at every offset.
        while expected.len() < GROUP_ROWS as usize + 1000 {
            let (text, integer) = ("x".repeat(rng.between(0, 5) as usize), rng.between(0, 600));
            let (is_even, is_null) = (integer % 2 == 0, integer % 7 == 0);
            let bins = vec![(0.5, 1.5, integer); rng.between(0, 3) as usize];
            let bin = format!("{{l: 0.5, u: 1.5, c: {integer}}}");
            let [list, number] = [
                (bins.is_empty(), format!("[{}]", vec![bin; bins.len()].join(", "))),
                (is_null, integer.to_string()),
            ]
            .map(|(is_null, text)| if is_null { "null".into() } else { text });
            for _ in 0..rng.between(1, 20) {
                let (float, shown) =
                    [(0.5, "0.5"), (2.5, "2.5"), (f32::NAN, "null")][rng.between(0, 2) as usize];
                let integer = if is_null { Cell::Null } else { Cell::Integer(integer) };
                let (t, b, f) = (Cell::Text(&text), Cell::Boolean(is_even), Cell::Floats(&[float]));
                table.rows(1, &[t, b, integer, f, Cell::Null, Cell::Bins(&bins)]);
                expected.push(format!(
                    "{{t: \"{text}\", b: {is_even}, i: {number}, f: {shown}, never: null, h: {list}}}"
                ));
            }
        }
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(&table.finish()).unwrap();
        let rows = SerializedFileReader::new(file).unwrap().into_iter();
        let rows = Vec::from_iter(rows.map(|row| row.unwrap().to_string()));
        assert_eq!(rows.len(), expected.len());
        rows.iter().zip(&expected).for_each(|(row, expected)| assert_eq!(row, expected));
    }
}
