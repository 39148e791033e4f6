//! Reads the `wins.dat` file of Samba's nmbd (measured on nmbd 4.17).
//!
//! ```text
//! "NAME#20" expiry-time address.. flagsR
//! ```

use crate::facts::{Export, MachineRef, NMBD, RecordFact};
use crate::formats::text::fields;
use crate::formats::text::fields::{number, number_in};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult, lines};
use winstorm_base::{SimDuration, sorted_by_key};
use winstorm_netbios::wins::NameKind;
use winstorm_wire::Suffix;
use winstorm_wire::name_service::NbFlags;

/// The bit in an nmbd record's flags that marks a name as belonging to the server itself.
const PERMANENT: u8 = 0x02;
/// The default value of Samba's `max wins ttl` setting, the longest lifetime of a record.
/// Subtracting it from an expiry time gives an estimate of when `wins.dat` was written.
const LIFETIME_MAX: SimDuration = SimDuration::from_days(6);

pub(crate) fn is_typical(line: &str) -> bool {
    let has_address = |rest: &[&str]| rest.get(1).is_some_and(|word| fields::address(word).is_ok());
    line.starts_with("version 1 ") || split(line).is_some_and(|(_, rest)| has_address(&rest))
}

pub(crate) fn read(text: &str, export: &mut Export) {
    // The file has no date, so estimate one from the expiry times. Use the median, so that one
    // distant date entered by hand does not make the other lines look expired.
    let expiry = |line: ExportLine| number(split(line.text)?.1.first()?).ok().filter(|at| *at != 0);
    let expiries: Vec<i64> = sorted_by_key(lines(text).filter_map(expiry), |at| *at);
    let written = expiries.get(expiries.len() / 2).map_or(0, |at| at - LIFETIME_MAX.secs() as i64);
    export.each_line(text, &['#'], |line, export| {
        if line.text.starts_with("VERSION ") { Ok(()) } else { read_record(line, written, export) }
    });
    export.warn_on_file(LineIssue::notice(
        "wins.dat has no scopes and lists released names as active, so some computers may no \
         longer exist",
    ));
}

/// Splits a line into the quoted name and the remaining fields. The format has no escapes, so the
/// name ends at the last quote.
fn split(line: &str) -> Option<(&str, Vec<&str>)> {
    let (name, rest) = line.strip_prefix('"')?.rsplit_once('"')?;
    Some((name, rest.split_whitespace().collect()))
}

fn read_record(line: ExportLine, written: i64, export: &mut Export) -> LineResult {
    let (name, rest) = split(line.text).ok_or("not a wins.dat record")?;
    let [expiry, addresses @ .., flags] = &rest[..] else {
        return Err("fields are missing".into());
    };
    let flags =
        number_in(flags.trim_end_matches(['R', 'S']), 16).map_err(|_| "flags are missing")?;
    let (name, suffix) = name.rsplit_once('#').unwrap_or((name, "00"));
    if name.trim_end().chars().count() > 15 {
        return Err(LineIssue::notice("skipped, as in nmbd: the name has more than 15 characters"));
    }
    let name = fields::name_in_capitals(export.code_page, name, Suffix(number_in(suffix, 16)?))?;
    let expiry = number(expiry)?;
    let addresses = fields::addresses(addresses)?;
    if expiry != 0 && expiry < written {
        return Err(LineIssue::notice(
            "skipped, as in nmbd: the record expired long before the other records",
        ));
    }
    let record = RecordFact { addresses, ..RecordFact::new(export.cite(line), name) };
    add(record, flags, expiry, export)
}

/// Fills in the remaining fields of `record` and adds it to `export`.
///
/// `flags` holds the record's flags as nmbd stores them. `expiry` is the expiry time in seconds
/// since 1970, or 0 for a static record. If the record is one of the server's own names, its
/// address is also recorded as the server's address.
pub(crate) fn add(
    mut record: RecordFact,
    flags: u8,
    expiry: i64,
    export: &mut Export,
) -> LineResult {
    let nb_flags = NbFlags(u16::from(flags) << 8);
    let is_own = flags & PERMANENT != 0;
    record.kind = match (nb_flags.is_group(), record.name.suffix()) {
        (false, _) => NameKind::Unique,
        (true, Suffix::DOMAIN_CONTROLLERS) => NameKind::InternetGroup,
        (true, _) => NameKind::Group,
    };
    record.node_type = Some(nb_flags.node_type());
    record.is_static = expiry == 0;
    // Lines added by hand often copy the flags of the server's own records.
    let is_server = is_own && !record.is_static && record.name.suffix() == Suffix::SERVER;
    let own = record.addresses.iter().find(|own| !own.is_loopback());
    if let (true, None, Some(&own)) = (is_server, &export.database_of, own) {
        let line = ExportLine { number: record.at.line, ..Default::default() };
        let place = export.wins_server(line, Some(&MachineRef::Address(own)))?;
        export.servers[place].is_samba = true;
        export.database_of = Some(MachineRef::Address(own));
    }
    export.database_software = Some(NMBD);
    export.add_record(record)
}
