//! Reads Samba's TDB key-value files: `wins.ldb`, `wins_config.ldb` and `wins.tdb` (measured on
//! Samba 4.17).
//!
//! ```text
//! header    168 bytes; the number of hash chains is at offset 36
//! table     offset of the free list, then the offset of each chain
//! record    next, capacity, key length, value length, hash, magic; key; value
//! ```
//!
//! All numbers are 32-bit little-endian. The reader follows the hash chains instead of scanning the
//! file, because free space still holds old records.

use super::ldb::LdbEntry;
use super::{ldb, wins_dat};
use crate::facts::{Export, RecordFact};
use crate::formats::text::fields;
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use winstorm_base::{LittleEndian, SortedMap, SortedSet};
use winstorm_netbios::wins::RecordState;
use winstorm_wire::Suffix;

pub(crate) const SIGNATURE: &[u8] = b"TDB file\n";
const CHAIN_COUNT_OFFSET: usize = 36;
const CHAIN_TABLE_OFFSET: usize = 172;
/// Magic number of a record that has not been deleted.
const LIVE_RECORD_MAGIC: u32 = 0x2601_1999;
/// Magic number at the start of a packed LDB entry.
const PACKED_ENTRY_MAGIC: u32 = 0x2601_1967;
/// Length of an nmbd record's key: 64 bytes of name followed by the suffix.
const NMBD_KEY_LEN: usize = 65;
/// Value of nmbd's source field for the built-in names `*` and `__SAMBA__`.
const NMBD_BUILT_IN: u8 = 5;

/// Reads a TDB file into `export`. Returns `None` if the file is not a WINS database.
pub(crate) fn read(bytes: &[u8], export: &mut Export) -> Option<()> {
    export.format = "Samba database";
    let (pairs, is_whole) = read_pairs(bytes)?;
    let mut is_of_wins = false;
    for (key, value) in pairs {
        let text = String::from_utf8_lossy(key.split(|&byte| byte == 0).next().unwrap_or(key));
        let line = ExportLine { text: &text, ..Default::default() };
        is_of_wins |= matches!(&*text, "DN=CN=VERSION" | "DN=CN=PARTNERS");
        let outcome = match unpack(value) {
            Some(entry) => ldb::add(line, &entry, export),
            None if key.len() == NMBD_KEY_LEN => {
                read_nmbd_record(line, key[NMBD_KEY_LEN - 1], value, export)
            }
            None if text == "WINSDB_VERSION" => Ok(()),
            None => Err("corrupt entry".into()),
        };
        export.ok_or_warn(line, outcome);
    }
    if !is_whole {
        export.warn_on_file(LineIssue::warning(
            "the file is truncated or corrupt, so entries are missing",
        ));
    }
    (is_of_wins || !is_whole || !export.records.is_empty() || !export.servers.is_empty())
        .then_some(())
}

/// Returns the live key-value pairs, and whether every hash chain could be followed to its end.
/// Returns `None` if the header is truncated.
fn read_pairs(bytes: &[u8]) -> Option<(SortedMap<&[u8], &[u8]>, bool)> {
    let from = |at: usize| bytes.get(at..).map(LittleEndian::new);
    let mut found = SortedMap::new();
    let mut seen = SortedSet::new();
    let mut room = bytes.len();
    let mut follow = |mut next: u32| {
        while next != 0 {
            let mut record = from(next as usize)?;
            if !seen.insert(next) {
                return None;
            }
            let [after, _, key, value, _, mark] = [(); 6].map(|()| record.u32().ok());
            let key = record.take(key? as usize).ok()?;
            let value = record.take(value? as usize).ok()?;
            // Limit the total size, because overlapping records could make a small file yield
            // unbounded data.
            room = room.checked_sub(key.len() + value.len())?;
            if mark? == LIVE_RECORD_MAGIC {
                found.insert(key, value);
            }
            next = after?;
        }
        Some(())
    };
    let count = from(CHAIN_COUNT_OFFSET)?.u32().ok()?;
    let mut table = from(CHAIN_TABLE_OFFSET)?;
    let whole = (0..count).map_while(|_| table.u32().ok()).filter_map(&mut follow).count();
    Some((found, whole == count as usize))
}

/// Parses a packed LDB entry, or returns `None` if `value` is not one.
///
/// The layout is a magic number, the attribute count and the DN; then, for each attribute, its
/// name, a value count and the length-prefixed values. Every name and value ends with a NUL byte.
fn unpack(value: &[u8]) -> Option<LdbEntry> {
    fn read_nul_terminated<'a>(bytes: &mut LittleEndian<'a>) -> Option<&'a [u8]> {
        let length = bytes.peek_rest().iter().position(|&byte| byte == 0)?;
        bytes.take(length + 1).ok()?.get(..length)
    }
    let mut bytes = LittleEndian::new(value);
    let mut entry = LdbEntry::default();
    bytes.u32().ok().filter(|&mark| mark == PACKED_ENTRY_MAGIC)?;
    let count = bytes.u32().ok()?;
    entry.values_of("dn").push(read_nul_terminated(&mut bytes)?.to_vec());
    for _ in 0..count {
        let values = entry.values_of(std::str::from_utf8(read_nul_terminated(&mut bytes)?).ok()?);
        for _ in 0..bytes.u32().ok()? {
            let length = bytes.u32().ok()?;
            values.push(bytes.take(length as usize).ok()?.to_vec());
            bytes.u8().ok()?;
        }
    }
    Some(entry)
}

/// Parses an nmbd record and adds it to `export`.
///
/// The layout is: flags (16 bits), source (8 bits), expiry time, refresh time, version (64 bits),
/// owner, WINS flags including the state, and the addresses.
fn read_nmbd_record(line: ExportLine, suffix: u8, value: &[u8], export: &mut Export) -> LineResult {
    let cut = |_| LineIssue::from("corrupt entry");
    let name = fields::name(export.code_page, line.text, Suffix(suffix))?;
    let mut record = RecordFact::new(export.cite(line), name);
    let mut bytes = LittleEndian::new(value);
    let [flags, _, source] = bytes.array().map_err(cut)?;
    if source == NMBD_BUILT_IN {
        return Err(LineIssue::left_out("a built-in nmbd name"));
    }
    let [expiry, _, _, _, _, bits, count] = [(); 7].map(|()| bytes.u32().map_err(cut));
    record.state = RecordState::from_code((bits? >> 2 & 3) as u8).ok_or("corrupt entry")?;
    record.addresses = (0..count?).map(|_| bytes.ipv4().map_err(cut)).collect::<LineResult<_>>()?;
    wins_dat::add(record, flags, expiry?.into(), export)
}
