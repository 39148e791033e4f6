//! Samba's files of keys and values: `wins.ldb`, `wins_config.ldb`, `wins.tdb` (measured on Samba 4.17).
//!
//! ```text
//! header    168 bytes; at 36 the number of chains
//! table     where the free list begins, then where each chain does
//! record    next, room, length of key, length of value, hash, mark; key; value
//! ```
//! All numbers have 32 bits, lowest byte first. Chains are followed, because free room holds old records.

use super::ldb::LdbEntry;
use super::lines::{ExportLine, Objection, Understood};
use super::{fields, ldb, wins_dat};
use crate::facts::{Export, RecordFact};
use std::collections::{BTreeMap, BTreeSet};
use winstorm_base::LittleEndian;
use winstorm_netbios::wins::RecordState;
use winstorm_wire::Suffix;

pub(super) const SIGNATURE: &[u8] = b"TDB file\n";
const CHAIN_COUNT_AT: usize = 36;
const CHAINS_AT: usize = 172;
/// The mark of a record that is not deleted.
const LIVE: u32 = 0x2601_1999;
/// What the value of an LDB entry begins with.
const PACKED: u32 = 0x2601_1967;
/// A key of nmbd: 64 bytes of name, and the suffix.
const NMBD_KEY_LEN: usize = 65;
/// The source of `*` and `__SAMBA__`.
const NMBD_BUILT_IN: u8 = 5;

/// Nothing if the file is not about WINS.
pub(super) fn read(bytes: &[u8], export: &mut Export) -> Option<()> {
    export.format = "database of Samba";
    let (pairs, is_whole) = pairs(bytes)?;
    let mut is_of_wins = false;
    for (key, value) in pairs {
        let text = String::from_utf8_lossy(key.split(|&byte| byte == 0).next().unwrap_or(key));
        let line = ExportLine { text: &text, ..Default::default() };
        is_of_wins |= matches!(&*text, "DN=CN=VERSION" | "DN=CN=PARTNERS");
        let outcome = match unpack(value) {
            Some(entry) => ldb::add(line, &entry, export),
            None if key.len() == NMBD_KEY_LEN => {
                of_nmbd(line, key[NMBD_KEY_LEN - 1], value, export)
            }
            None if text == "WINSDB_VERSION" => Ok(()),
            None => Err("a damaged entry".into()),
        };
        export.note(line, outcome);
    }
    if !is_whole {
        export.remark_on_file(Objection::warning("it is cut or damaged: entries are missing"));
    }
    (is_of_wins || !is_whole || !export.records.is_empty() || !export.servers.is_empty())
        .then_some(())
}

/// Values by their keys, and whether every chain could be followed to its end.
fn pairs(bytes: &[u8]) -> Option<(BTreeMap<&[u8], &[u8]>, bool)> {
    let from = |at: usize| bytes.get(at..).map(LittleEndian::new);
    let (mut found, mut seen, mut room) = (BTreeMap::new(), BTreeSet::new(), bytes.len());
    let mut follow = |mut next: u32| {
        while next != 0 {
            let mut record = from(next as usize).filter(|_| seen.insert(next))?;
            let [after, _, key, value, _, mark] = [(); 6].map(|()| record.u32().ok());
            let (key, value) =
                (record.take(key? as usize).ok()?, record.take(value? as usize).ok()?);
            // Records that overlap could make a small file endless.
            room = room.checked_sub(key.len() + value.len())?;
            found.extend((mark? == LIVE).then_some((key, value)));
            next = after?;
        }
        Some(())
    };
    let (count, mut table) = (from(CHAIN_COUNT_AT)?.u32().ok()?, from(CHAINS_AT)?);
    let whole = (0..count).map_while(|_| table.u32().ok()).filter_map(&mut follow).count();
    Some((found, whole == count as usize))
}

/// Mark, count, name; for each attribute its name, a count, and values with their lengths. A zero ends
/// each name and value.
fn unpack(value: &[u8]) -> Option<LdbEntry> {
    fn ended<'a>(bytes: &mut LittleEndian<'a>) -> Option<&'a [u8]> {
        let length = bytes.ahead().iter().position(|&byte| byte == 0)?;
        bytes.take(length + 1).ok()?.get(..length)
    }
    let (mut bytes, mut entry) = (LittleEndian::new(value), LdbEntry::default());
    bytes.u32().ok().filter(|&mark| mark == PACKED)?;
    let count = bytes.u32().ok()?;
    entry.values_of("dn").push(ended(&mut bytes)?.to_vec());
    for _ in 0..count {
        let values = entry.values_of(std::str::from_utf8(ended(&mut bytes)?).ok()?);
        for _ in 0..bytes.u32().ok()? {
            let length = bytes.u32().ok()?;
            values.push(bytes.take(length as usize).ok()?.to_vec());
            bytes.u8().ok()?;
        }
    }
    Some(entry)
}

/// Flags of 16 bits, source of 8; death, refresh, version of 64, owner, bits with the state; addresses.
fn of_nmbd(line: ExportLine, suffix: u8, value: &[u8], export: &mut Export) -> Understood {
    let cut = |_| Objection::from("a damaged entry");
    let mut record = RecordFact::new(export.cite(line), fields::name(line.text, Suffix(suffix))?);
    let mut bytes = LittleEndian::new(value);
    let [flags, _, source] = bytes.array().map_err(cut)?;
    if source == NMBD_BUILT_IN {
        return Err(Objection::left_out("a name that every nmbd has"));
    }
    let [death, _, _, _, _, bits, count] = [(); 7].map(|()| bytes.u32().map_err(cut));
    record.state = RecordState::from_code((bits? >> 2 & 3) as u8).ok_or("a damaged entry")?;
    record.addresses = (0..count?).map(|_| bytes.ipv4().map_err(cut)).collect::<Understood<_>>()?;
    wins_dat::add(record, flags, death?.into(), export)
}
