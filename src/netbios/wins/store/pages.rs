//! A reader for the pages of a `redb` file (format 3), for files that `redb` itself refuses.
//!
//! The layout is described in redb's `docs/design.md`. Nothing in the file is trusted: offsets,
//! lengths and page numbers may be arbitrary in a damaged file, and a page counts only if its
//! records match their own checksums.

use super::error::StoreError;
use super::tables::unseal;
use redb::StorageBackend;
use std::ops::Range;
use winstorm_base::SortedMap;

/// The size and alignment of a page, in bytes.
pub(super) const PAGE: u64 = 4096;
/// The maximum number of bytes read for a page. A leaf is one page long unless a single record
/// needs more.
const WINDOW: u64 = 8 * PAGE;
const LEAF: u8 = 1;
const BRANCH: u8 = 2;
/// The size in bytes of a checksum in a branch page.
const CHECKSUM: usize = 16;
/// The size in bytes of a page number in a branch page.
const NUMBER: usize = 8;
/// The maximum tree depth to follow. Even a tree of a billion records is no deeper.
const DEPTH_MAX: u32 = 24;

/// The offsets of the two commit slots in the file header.
const SLOTS: [usize; 2] = [64, 192];
/// The size of the file header in bytes.
const HEADER: usize = 320;
/// The offset of the header byte whose lowest bit selects the current commit slot.
const CURRENT_SLOT_AT: usize = 9;
/// The offset in the file header of the number of header pages in a region.
const HEADER_PAGES_AT: usize = 16;
/// The offset in the file header of the number of data pages in a region.
const DATA_PAGES_AT: usize = 20;
/// The size in bytes of a leaf page's header, which holds the page type and the entry count.
const LEAF_HEADER: usize = 4;
/// The size in bytes of a branch page's header.
const BRANCH_HEADER: usize = 8;
/// The size in bytes of the end offset of a key or value of variable width.
const OFFSET: usize = 4;

/// A range of keys that excludes `above` and includes `upto`. `None` means unbounded.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct KeyRange {
    pub above: Option<Vec<u8>>,
    pub upto: Option<Vec<u8>>,
}

/// A visitor of the leaves and the damaged parts of a tree.
pub(super) trait Visitor {
    /// Visits the entries of a leaf page; `whole` is `true` if the page is structurally intact.
    ///
    /// Returns `true` if all entries are valid. Otherwise the page's key range is reported as
    /// missing.
    fn leaf(&mut self, entries: &[(&[u8], &[u8])], whole: bool) -> bool;
    /// Reports a range of keys whose page is damaged.
    fn missing(&mut self, range: KeyRange);
}

/// The widths of keys and values in bytes, or `None` if variable.
#[derive(Copy, Clone, Debug)]
pub(super) struct Widths {
    pub key: Option<usize>,
    pub value: Option<usize>,
}

impl Widths {
    pub(super) const VARIABLE: Widths = Widths { key: None, value: None };
}

/// The root of a table's tree.
#[derive(Copy, Clone, Debug)]
pub(super) struct Root {
    page: Option<u64>,
    /// The number of entries that the table should hold.
    pub entries: u64,
}

/// A view of a file as `redb` pages.
#[derive(Debug)]
pub(super) struct Pages<'a, B> {
    file: &'a B,
    len: u64,
    header: Vec<u8>,
}

impl<'a, B: StorageBackend> Pages<'a, B> {
    pub(super) fn new(file: &'a B) -> Result<Pages<'a, B>, StoreError> {
        let len = file.len()?;
        let mut header = vec![0; HEADER];
        let readable = len.min(HEADER as u64) as usize;
        file.read(0, &mut header[..readable])?;
        Ok(Pages { file, len, header })
    }

    /// Returns the offsets of all pages that may hold records.
    pub(super) fn all(&self) -> impl Iterator<Item = u64> + use<B> {
        (1..self.len.div_ceil(PAGE)).map(|page| page * PAGE)
    }

    /// Reads from offset `at` up to the maximum page length or the end of the file.
    pub(super) fn read(&self, at: u64) -> Result<Vec<u8>, StoreError> {
        let mut bytes = vec![0; self.len.saturating_sub(at).min(WINDOW) as usize];
        self.file.read(at, &mut bytes)?;
        Ok(bytes)
    }

    /// Returns the tables of each committed state in the file, as a map from table name to root.
    ///
    /// A `redb` file records two committed states in its header. The current state comes first, and
    /// an unreadable state is omitted.
    pub(super) fn tables(&self) -> Vec<SortedMap<String, Root>> {
        let current = usize::from(self.header[CURRENT_SLOT_AT] & 1);
        let slots = [SLOTS[current], SLOTS[1 - current]];
        slots.iter().filter_map(|&slot| self.tables_of(slot)).collect()
    }

    fn tables_of(&self, slot: usize) -> Option<SortedMap<String, Root>> {
        let slot = &self.header[slot..];
        let has_root = slot[1] != 0;
        let page = read_u64_le(slot, 8)?;
        let root = Root { page: has_root.then_some(page), entries: 0 };
        self.read_named(root, Widths::VARIABLE, root_of).ok().filter(|tables| !tables.is_empty())
    }

    /// Reads a table with string keys, converting each value with `parse`. Damaged entries are
    /// skipped.
    pub(super) fn read_named<T>(
        &self,
        root: Root,
        widths: Widths,
        parse: fn(&[u8]) -> Option<T>,
    ) -> Result<SortedMap<String, T>, StoreError> {
        struct Named<T> {
            values: SortedMap<String, T>,
            parse: fn(&[u8]) -> Option<T>,
        }
        impl<T> Visitor for Named<T> {
            fn leaf(&mut self, entries: &[(&[u8], &[u8])], whole: bool) -> bool {
                for (key, value) in entries {
                    if let Ok(name) = String::from_utf8(key.to_vec())
                        && let Some(value) = (self.parse)(value)
                    {
                        self.values.insert(name, value);
                    }
                }
                whole
            }
            fn missing(&mut self, _: KeyRange) {}
        }

        let mut named = Named { values: SortedMap::new(), parse };
        self.walk(root, widths, &mut named)?;
        Ok(named.values)
    }

    /// Visits a tree in key order.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be read. Damage is not an error; it is reported to
    /// `visitor`.
    pub(super) fn walk(
        &self,
        root: Root,
        widths: Widths,
        visitor: &mut dyn Visitor,
    ) -> Result<(), StoreError> {
        let Some(page) = root.page else { return Ok(()) };
        self.walk_page(page, KeyRange::default(), widths, 0, visitor)
    }

    fn walk_page(
        &self,
        number: u64,
        range: KeyRange,
        widths: Widths,
        depth: u32,
        visitor: &mut dyn Visitor,
    ) -> Result<(), StoreError> {
        let place = if depth < DEPTH_MAX { self.byte_range(number) } else { None };
        let Some(place) = place else {
            visitor.missing(range);
            return Ok(());
        };
        let bytes = self.read(place.start)?;
        let bytes = &bytes[..(place.end - place.start).min(bytes.len() as u64) as usize];
        if bytes.first() == Some(&BRANCH)
            && let Some(children) = branch(bytes, &range, widths.key)
        {
            for (child, range) in children {
                self.walk_page(child, range, widths, depth + 1, visitor)?;
            }
            return Ok(());
        }
        let (entries, whole) = leaf(bytes, widths);
        let within = entries.iter().all(|(key, _)| range.contains(key));
        if !within || !visitor.leaf(&entries, whole) {
            visitor.missing(range);
        }
        Ok(())
    }

    /// Returns the byte range of page `number`, or `None` if it lies outside the file.
    ///
    /// A page number holds a 20-bit index, a 20-bit region and, in its top 5 bits, the size
    /// exponent.
    fn byte_range(&self, number: u64) -> Option<Range<u64>> {
        let header_pages = read_u32_le(&self.header, HEADER_PAGES_AT)? as u64;
        let data_pages = read_u32_le(&self.header, DATA_PAGES_AT)? as u64;
        let order = (number >> 59) as u32;
        let index = number & (0xF_FFFF_u64 >> order.min(20));
        let region = (number >> 20) & 0xF_FFFF;
        if order > 20 {
            return None;
        }
        let size = PAGE << order;
        let start = PAGE
            .checked_add(region.checked_mul((header_pages + data_pages).checked_mul(PAGE)?)?)?
            .checked_add(header_pages * PAGE)?
            .checked_add(index.checked_mul(size)?)?;
        let end = start.checked_add(size)?;
        (end <= self.len).then_some(start..end)
    }
}

impl KeyRange {
    pub(super) fn contains(&self, key: &[u8]) -> bool {
        self.above.as_deref().is_none_or(|above| key > above)
            && self.upto.as_deref().is_none_or(|upto| key <= upto)
    }
}

/// Returns `true` if any page, current or stale, holds a valid record.
pub(super) fn holds_records(file: &impl StorageBackend) -> Result<bool, StoreError> {
    let pages = Pages::new(file)?;
    for at in pages.all() {
        let bytes = pages.read(at)?;
        let (entries, _) = leaf(&bytes, Widths::VARIABLE);
        if entries.iter().any(|(key, sealed)| unseal(key, sealed).is_some()) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Extracts the root from a table definition, whose fields are the kind, the entry count, a
/// has-root flag and the root page.
fn root_of(definition: &[u8]) -> Option<Root> {
    let entries = read_u64_le(definition, 1)?;
    let page = read_u64_le(definition, 10)?;
    let has_root = *definition.get(9)? != 0;
    Some(Root { page: has_root.then_some(page), entries })
}

/// A key and its value.
pub(super) type PageEntry<'a> = (&'a [u8], &'a [u8]);

/// Parses a leaf page and returns the entries that lie within `bytes`. The flag is `true` if no
/// entry was out of bounds and the keys are in ascending order.
pub(super) fn leaf(bytes: &[u8], widths: Widths) -> (Vec<PageEntry<'_>>, bool) {
    let mut entries = Vec::new();
    if bytes.len() < LEAF_HEADER || bytes[0] != LEAF {
        return (entries, false);
    }
    let count = usize::from(u16::from_le_bytes([bytes[2], bytes[3]]));

    // After the header come the end offsets of the keys, those of the values, the keys, and the
    // values. Items of a fixed width have no offsets.
    let key_ends = if widths.key.is_none() { OFFSET * count } else { 0 };
    let value_ends = if widths.value.is_none() { OFFSET * count } else { 0 };
    let keys = LEAF_HEADER + key_ends + value_ends;
    let end = |from: usize, fixed: Option<usize>, table: usize, n: usize| match fixed {
        Some(width) => Some(from + width * (n + 1)),
        None => read_u32_le(bytes, table + OFFSET * n),
    };
    let key_end = |n: usize| end(keys, widths.key, LEAF_HEADER, n);
    let Some(values) = count.checked_sub(1).and_then(key_end) else { return (entries, false) };
    let value_end = |n: usize| end(values, widths.value, LEAF_HEADER + key_ends, n);
    let start = |first: usize, n: usize, end: &dyn Fn(usize) -> Option<usize>| match n {
        0 => Some(first),
        n => end(n - 1),
    };

    for n in 0..count {
        let key = start(keys, n, &key_end).zip(key_end(n));
        let value = start(values, n, &value_end).zip(value_end(n));
        let within = |(start, end): (usize, usize)| bytes.get(start..end);
        if let (Some(key), Some(value)) = (key.and_then(within), value.and_then(within)) {
            entries.push((key, value));
        }
    }
    let whole = entries.len() == count && entries.is_sorted_by(|(key, _), (next, _)| key < next);
    (entries, whole)
}

/// Returns the page number and key range of each child of a branch page, or `None` if the page is
/// malformed.
fn branch(
    bytes: &[u8],
    range: &KeyRange,
    fixed_key: Option<usize>,
) -> Option<Vec<(u64, KeyRange)>> {
    let count = usize::from(u16::from_le_bytes(*bytes.get(2..)?.first_chunk()?));
    // `count` keys separate `count + 1` children. After the header come the children's checksums,
    // their page numbers, the end offsets of the keys, and the keys.
    let numbers = BRANCH_HEADER + CHECKSUM * (count + 1);
    let ends = numbers + NUMBER * (count + 1);
    let keys = ends + if fixed_key.is_none() { OFFSET * count } else { 0 };
    let key_end = |n: usize| match fixed_key {
        Some(width) => Some(keys + width * (n + 1)),
        None => read_u32_le(bytes, ends + OFFSET * n),
    };

    let mut children = Vec::new();
    let mut above = range.above.clone();
    let mut start = keys;
    for n in 0..=count {
        let number = read_u64_le(bytes, numbers + NUMBER * n)?;
        let upto = if n == count {
            range.upto.clone()
        } else {
            let end = key_end(n)?;
            let key = bytes.get(start..end)?;
            start = end;
            Some(key.to_vec())
        };
        // Separators ascend within the page's own range.
        let ordered = above.is_none() || upto.is_none() || above < upto;
        if !ordered {
            return None;
        }
        children.push((number, KeyRange { above: above.clone(), upto: upto.clone() }));
        above = upto;
    }
    (count > 0).then_some(children)
}

pub(super) fn read_u64_le(bytes: &[u8], at: usize) -> Option<u64> {
    Some(u64::from_le_bytes(*bytes.get(at..)?.first_chunk()?))
}

fn read_u32_le(bytes: &[u8], at: usize) -> Option<usize> {
    Some(u32::from_le_bytes(*bytes.get(at..)?.first_chunk()?) as usize)
}
