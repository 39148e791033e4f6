//! Parses the "Export List" output of the WINS console (TechNet cc787269), separated by tabs,
//! commas or semicolons.
//!
//! ```text
//! name, [20h] word, address, state, x if static, owner, version, expiration
//! ```
//!
//! Words and dates are in the console's language and quoting is unreliable, so parsing is anchored
//! on the bracketed suffix.

use crate::facts::{Export, RecordFact};
use crate::formats::text::fields;
use crate::formats::text::fields::{address, at_bracket, contains_any};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use winstorm_base::{SortedMap, SortedSet};
use winstorm_netbios::wins::{MEMBERS_MAX, NameKind, RecordState};
use winstorm_wire::{NetbiosName, Suffix, is_host_address};

const SEPARATORS: [char; 3] = ['\t', ',', ';'];

pub(crate) fn is_typical(line: &str) -> bool {
    split(line).is_some() || line.trim_start_matches('"').starts_with("record name")
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let mut is_first = true;
    let mut places = SortedMap::new();
    export.each_line(text, &[], |line, export| {
        let is_heading = std::mem::take(&mut is_first) && line.text.contains(SEPARATORS);
        if is_heading && fields::addresses_in(line.text).next().is_none() {
            return Ok(());
        }
        let row = row(line, export)?;
        let key = (row.name, row.state, row.version);
        if let Some(&place) = places.get(&key) {
            return join(&mut export.records[place], row);
        }
        export.add_record(row)?;
        places.insert(key, export.records.len() - 1);
        Ok(())
    });
    mark_workgroups(&mut export.records);
    export.warn_on_file(LineIssue::warning(
        "the console exports only the results of its last search, so records may be missing",
    ));
}

/// Splits a row at its bracketed suffix, such as `[20h]`. Returns the name, the suffix, and the
/// remaining cells. The first cell is the word that follows the bracket.
fn split(line: &str) -> Option<(&str, Suffix, Vec<&str>)> {
    let (before, suffix, rest) = at_bracket(line)?;
    let before = before.trim_end_matches([' ', '"']);
    let separator = before.chars().last().filter(|last| SEPARATORS.contains(last))?;
    let name = &before[..before.len() - 1];
    let name = name.strip_prefix('"').and_then(|name| name.strip_suffix('"')).unwrap_or(name);
    Some((name, suffix, rest.split(separator).map(|cell| cell.trim_matches([' ', '"'])).collect()))
}

fn row(line: ExportLine, export: &mut Export) -> LineResult<RecordFact> {
    let (name, suffix, cells) =
        split(line.text).ok_or("expected a suffix such as [20h] after the name")?;
    let mut record =
        RecordFact::new(export.cite(line), fields::name(export.code_page, name, suffix)?);
    let is_addresses = |cell: &&str| cell.is_empty() || fields::addresses_in(cell).next().is_some();
    let first = 1 + cells[1..].iter().position(is_addresses).ok_or("the record has no address")?;
    let count = cells[first..].iter().take_while(|cell| is_addresses(cell)).count();
    let (listed, rest) = cells[first..].split_at(count);
    let [state, rest @ ..] = rest else { return Err("fields are missing".into()) };
    record.addresses = listed.iter().flat_map(|cell| fields::addresses_in(cell)).collect();
    record.kind = kind(&record, &cells[0].to_lowercase());
    let owner = rest.iter().position(|cell| address(cell).is_ok());
    record.is_static = rest.first().is_some_and(|cell| cell.eq_ignore_ascii_case("x"));
    record.owner = owner.and_then(|at| address(rest[at]).ok());
    record.version = owner.and_then(|at| fields::number_in(rest.get(at + 1)?, 16).ok());
    let unknown = LineIssue::guessed("unknown record state; assumed to be active");
    let state = export.ok_or_warn(line, fields::state_by_word(state).ok_or(unknown));
    record.state = state.unwrap_or(RecordState::Active);
    Ok(record)
}

/// Infers a record's type from its name, its addresses and `word`, the text after its suffix. The
/// console's list has no column for the type.
fn kind(record: &RecordFact, word: &str) -> NameKind {
    let is_group = contains_any(word, &["group", "grup", "groep"])
        || record.name == NetbiosName::MSBROWSE
        || record.addresses.iter().any(|address| address.is_broadcast());
    match record.name.suffix() {
        Suffix::DOMAIN_CONTROLLERS => NameKind::InternetGroup,
        Suffix::BROWSER_ELECTIONS => NameKind::Group,
        _ if is_group && word.contains("internet") => NameKind::InternetGroup,
        _ if is_group => NameKind::Group,
        _ => NameKind::Unique,
    }
}

/// Merges a further row into `record`. A record with several addresses has one row for each.
fn join(record: &mut RecordFact, row: RecordFact) -> LineResult {
    for address in row.addresses.into_iter().filter(|&address| is_host_address(address)) {
        if record.addresses.len() >= MEMBERS_MAX {
            return Err("too many addresses for one record".into());
        } else if !record.addresses.contains(&address) {
            record.addresses.push(address);
        }
    }
    if record.kind == NameKind::Unique && record.addresses.len() > 1 {
        record.kind = NameKind::Multihomed;
    }
    Ok(())
}

/// Marks the `<00>` record of each domain or workgroup as a group name. Domains are recognized by
/// their other suffixes, so this works in any console language.
fn mark_workgroups(records: &mut [RecordFact]) {
    let of_domains = records.iter().filter(|record| record.name.suffix().is_domain_suffix());
    let groups: SortedSet<_> =
        of_domains.map(|r| r.name.with_suffix(Suffix::WORKSTATION)).collect();
    for record in records.iter_mut().filter(|record| groups.contains(&record.name)) {
        record.kind = NameKind::Group;
    }
}
