//! Collects the rows of a table by column, and encodes each column as the contents of Parquet pages.
//!
//! Most cells of winstorm's tables repeat the cell above them, so a column is kept as runs of
//! indices into a dictionary, and a run costs as much as a single cell. The writer of the `parquet`
//! crate hashes every cell, which took longer than simulating a small run.
//!
//! Source: Apache Parquet format, `Encodings.md` ("Dictionary Encoding" and "Run Length Encoding /
//! Bit-Packing Hybrid") and `README.md` ("Data Pages").

use crate::HashIndex;

/// The number of values that are bit-packed together.
const PACKED_GROUP: usize = 8;

/// The values of one column in one or more rows. A non-finite number becomes null, because readers
/// disagree on how NaN compares.
#[derive(Copy, Clone, Debug)]
pub enum Cell<'a> {
    /// No value, in an optional column.
    Null,
    /// A UTF-8 string.
    Text(&'a str),
    /// A 64-bit integer, stored unchanged. The schema determines whether it is signed.
    Integer(u64),
    /// A truth value.
    Boolean(bool),
    /// A 64-bit floating-point number.
    Double(f64),
    /// A 64-bit floating-point number for each row.
    Doubles(&'a [f64]),
    /// A 32-bit floating-point number for each row.
    Floats(&'a [f32]),
    /// The histogram bins (low, high, count) of a single row, for an optional list of groups with
    /// these three fields. The cell fills three columns. An empty list is null.
    Bins(&'a [(f64, f64, u64)]),
}

/// The cells of a leaf column in one row group.
#[derive(Default, Debug)]
pub struct Column {
    /// The definition level of a non-null value, which is 0 in a required column.
    present: u32,
    is_list: bool,
    dictionary: Dictionary,
    /// The indices of the non-null values in the dictionary.
    indices: Runs,
    booleans: Vec<u32>,
    definition_levels: Runs,
    repetition_levels: Runs,
}

/// The contents of the pages of a column, without their headers.
#[derive(PartialEq, Eq, Debug)]
pub struct Pages {
    /// The number of distinct values and their `PLAIN` encoding, or `None` if the column needs no
    /// dictionary.
    pub dictionary: Option<(u32, Vec<u8>)>,
    /// The number of values in the data page, including nulls.
    pub values: u32,
    /// A version 1 data page. Its levels have the encoding `RLE`. Its values have the encoding
    /// `RLE_DICTIONARY` if there is a dictionary, and `PLAIN` otherwise.
    pub data: Vec<u8>,
}

/// Appends `rows` rows to `columns`. A cell with a single value is repeated in all of them.
///
/// # Panics
///
/// Panics if the cells do not fill exactly these columns and rows, or if a required column would
/// get a null.
pub fn append_rows(columns: &mut [Column], rows: u32, cells: &[Cell<'_>]) {
    let mut columns = columns.iter_mut();
    let mut next = || columns.next().expect("each cell has a column");
    for cell in cells {
        let column = next();
        match *cell {
            Cell::Null => column.push(None, rows),
            Cell::Text(text) => {
                let index = column.dictionary.index_of_text(text);
                column.push(Some(index), rows);
            }
            Cell::Integer(value) => column.push_number(Some(value), size_of::<u64>(), rows),
            Cell::Boolean(value) => {
                column.booleans.resize(column.booleans.len() + rows as usize, value.into());
                column.definition_levels.push(column.present, rows);
            }
            Cell::Double(value) => column.push_double(value, rows),
            Cell::Doubles(values) => {
                assert_eq!(values.len(), rows as usize);
                column.push_doubles(values);
            }
            Cell::Floats(values) => {
                assert_eq!(values.len(), rows as usize);
                for (value, count) in runs_of(values) {
                    column.push_number(
                        value.is_finite().then_some(value.to_bits().into()),
                        size_of::<u32>(),
                        count,
                    );
                }
            }
            Cell::Bins(bins) => {
                assert_eq!(rows, 1);
                append_bins([column, next(), next()], bins);
            }
        }
    }
    assert!(columns.next().is_none(), "each column has a cell");
}

/// Returns each run of identical `values` as its value and length.
pub fn runs_of(values: &[f32]) -> Vec<(f32, u32)> {
    let runs = values.chunk_by(|a, b| a.to_bits() == b.to_bits());
    runs.map(|same| (same[0], same.len() as u32)).collect()
}

fn append_bins([lows, highs, counts]: [&mut Column; 3], bins: &[(f64, f64, u64)]) {
    for &(low, high, count) in bins {
        lows.push_double(low, 1);
        highs.push_double(high, 1);
        counts.push_number(Some(count), size_of::<u64>(), 1);
    }
    for column in [lows, highs, counts] {
        // The first item begins a row, and the others continue its list.
        column.repetition_levels.push(0, 1);
        match bins.len() {
            0 => column.push(None, 1),
            1 => {}
            len => column.repetition_levels.push(1, len as u32 - 1),
        }
    }
}

impl Column {
    /// Creates an empty column. `present` is its maximum definition level, and `is_list` tells
    /// whether it has repetition levels.
    pub fn new(present: u32, is_list: bool) -> Column {
        Column { present, is_list, ..Column::default() }
    }

    /// Encodes the cells, and leaves the column empty.
    pub fn take_pages(&mut self) -> Pages {
        let column = std::mem::replace(self, Column::new(self.present, self.is_list));
        let mut data = Vec::new();
        let levels = [
            (&column.repetition_levels, column.is_list.into()),
            (&column.definition_levels, column.present),
        ];
        for (runs, highest) in levels.into_iter().filter(|&(_, highest)| highest > 0) {
            let mut encoded = Vec::new();
            runs.encode(bit_width(highest), &mut encoded);
            data.extend_from_slice(&(encoded.len() as u32).to_le_bytes());
            data.extend_from_slice(&encoded);
        }
        let Dictionary { keys, plain, .. } = column.dictionary;
        let dictionary = (!keys.is_empty()).then_some((keys.len() as u32, plain));
        if let Some((len, _)) = dictionary {
            let width = bit_width(len - 1);
            data.push(width as u8);
            column.indices.encode(width, &mut data);
        } else {
            pack_bits(&column.booleans, 1, &mut data);
        }
        let values = column.definition_levels.0.iter().map(|run| run.count).sum();
        Pages { dictionary, values, data }
    }

    fn push_doubles(&mut self, mut values: &[f64]) {
        while let [first, rest @ ..] = values {
            self.push_double(*first, 1);
            // A sequence that occurred before, such as the times of a series, has consecutive keys.
            let Dictionary { keys, latest, .. } = &mut self.dictionary;
            let next = keys.get(*latest as usize + 1..).unwrap_or_default();
            let count =
                rest.iter().zip(next).take_while(|&(value, &key)| value.to_bits() == key).count();
            if count > 0 {
                self.indices.push(*latest + 1, 1);
                let others = *latest + 2..*latest + 1 + count as u32;
                self.indices.0.extend(others.map(|value| Run { value, count: 1 }));
                self.definition_levels.push(self.present, count as u32);
                *latest += count as u32;
            }
            values = &rest[count..];
        }
    }

    #[inline]
    fn push_double(&mut self, value: f64, rows: u32) {
        self.push_number(value.is_finite().then_some(value.to_bits()), size_of::<u64>(), rows);
    }

    /// Appends a null, or a number that has `size` bytes.
    #[inline]
    fn push_number(&mut self, bits: Option<u64>, size: usize, rows: u32) {
        let index = bits.map(|bits| self.dictionary.index_of_number(bits, size));
        self.push(index, rows);
    }

    /// Appends a null, or the value that has `index` in the dictionary.
    #[inline]
    fn push(&mut self, index: Option<u32>, rows: u32) {
        if let Some(index) = index {
            self.indices.push(index, rows);
            self.definition_levels.push(self.present, rows);
        } else {
            assert!(self.present > 0, "a required column has no nulls");
            self.definition_levels.push(0, rows);
        }
    }
}

/// The distinct values of a column, in order of first use.
#[derive(Default, Debug)]
struct Dictionary {
    /// The bits of each number, or the offset of each string in `plain`.
    keys: Vec<u64>,
    /// The values in the `PLAIN` encoding.
    plain: Vec<u8>,
    table: HashIndex,
    /// The index that the latest search returned.
    latest: u32,
}

impl Dictionary {
    #[inline]
    fn index_of_number(&mut self, bits: u64, size: usize) -> u32 {
        self.guess(|key| key == bits).unwrap_or_else(|| self.search_number(bits, size))
    }

    fn search_number(&mut self, bits: u64, size: usize) -> u32 {
        let hash = self.table.hash(&u128::from(bits).to_le_bytes(), &[]);
        let found = self.table.find(hash, |index| self.keys[index as usize] == bits);
        self.latest = found.unwrap_or(self.keys.len() as u32);
        if found.is_none() {
            self.table.insert(hash, self.latest);
            self.keys.push(bits);
            self.plain.extend_from_slice(&bits.to_le_bytes()[..size]);
        }
        self.latest
    }

    fn index_of_text(&mut self, text: &str) -> u32 {
        let len = (text.len() as u32).to_le_bytes();
        let text = text.as_bytes();
        let mut plain = std::mem::take(&mut self.plain);
        let is_at = |offset: u64| {
            plain[offset as usize..].strip_prefix(&len).is_some_and(|rest| rest.starts_with(text))
        };
        if self.guess(is_at).is_none() {
            let hash = self.table.hash(&[0; 16], text);
            let found = self.table.find(hash, |index| is_at(self.keys[index as usize]));
            self.latest = found.unwrap_or(self.keys.len() as u32);
            if found.is_none() {
                self.table.insert(hash, self.latest);
                self.keys.push(plain.len() as u64);
                plain.extend_from_slice(&len);
                plain.extend_from_slice(text);
            }
        }
        self.plain = plain;
        self.latest
    }

    /// Tries the latest value and its successor, because columns repeat a value, or a sequence such
    /// as the times of a series. Returns the index of the one whose key `matches`.
    #[inline]
    fn guess(&mut self, matches: impl Fn(u64) -> bool) -> Option<u32> {
        let is_match =
            |&index: &u32| self.keys.get(index as usize).is_some_and(|&key| matches(key));
        self.latest = (self.latest..self.latest + 2).find(is_match)?;
        Some(self.latest)
    }
}

/// A run-length encoded sequence of small numbers.
#[derive(Default, Debug)]
struct Runs(Vec<Run>);

/// A number that occurs `count` times in a row.
#[derive(Debug)]
struct Run {
    value: u32,
    count: u32,
}

impl Runs {
    #[inline]
    fn push(&mut self, value: u32, count: u32) {
        match self.0.last_mut() {
            Some(last) if last.value == value => last.count += count,
            _ => self.0.push(Run { value, count }),
        }
    }

    /// Appends the hybrid of run-length encoding and bit packing, for numbers of `width` bits.
    fn encode(&self, width: u32, out: &mut Vec<u8>) {
        let flush = |packed: &mut Vec<u32>, out: &mut Vec<u8>| {
            if !packed.is_empty() {
                packed.resize(packed.len().next_multiple_of(PACKED_GROUP), 0);
                write_varint(((packed.len() / PACKED_GROUP) << 1) | 1, out);
                pack_bits(packed, width, out);
                packed.clear();
            }
        };
        let mut packed = Vec::new();
        for &Run { value, count } in &self.0 {
            // Only the last group may be padded, so a run first completes the group before it.
            let missing = packed.len().next_multiple_of(PACKED_GROUP) - packed.len();
            if count == 1 {
                packed.push(value);
            } else if (count as usize) < missing + PACKED_GROUP {
                packed.resize(packed.len() + count as usize, value);
            } else {
                packed.resize(packed.len() + missing, value);
                flush(&mut packed, out);
                write_varint((count as usize - missing) << 1, out);
                out.extend_from_slice(&value.to_le_bytes()[..width.div_ceil(8) as usize]);
            }
        }
        flush(&mut packed, out);
    }
}

/// Returns the number of bits that numbers up to `highest` need, and at least 1.
fn bit_width(highest: u32) -> u32 {
    (highest | 1).ilog2() + 1
}

/// Appends the low `width` bits of each value, least significant first, padded to a whole byte.
fn pack_bits(values: &[u32], width: u32, out: &mut Vec<u8>) {
    let mut bits = 0u64;
    let mut used = 0;
    for &value in values {
        bits |= u64::from(value) << used;
        used += width;
        if used >= 32 {
            out.extend_from_slice(&(bits as u32).to_le_bytes());
            bits >>= 32;
            used -= 32;
        }
    }
    out.extend_from_slice(&bits.to_le_bytes()[..used.div_ceil(8) as usize]);
}

/// Appends `value` in the unsigned LEB128 encoding.
fn write_varint(mut value: usize, out: &mut Vec<u8>) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bits_are_packed_as_in_the_example_of_the_specification() {
        let mut out = Vec::new();
        Runs(Vec::from_iter((0..8).map(|value| Run { value, count: 1 }))).encode(3, &mut out);
        assert_eq!(out, [0b11, 0b1000_1000, 0b1100_0110, 0b1111_1010]);
    }

    #[test]
    fn a_repeated_cell_is_stored_once() {
        let mut columns = [Column::new(0, false)];
        (0..2).for_each(|_| append_rows(&mut columns, 50, &[Cell::Text("a")]));
        let dictionary = Some((1, b"\x01\0\0\0a".to_vec()));
        let data = vec![1, 0xC8, 0x01, 0];
        assert_eq!(columns[0].take_pages(), Pages { dictionary, values: 100, data });
    }
}
