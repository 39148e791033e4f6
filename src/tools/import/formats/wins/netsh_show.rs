//! Parses the output of `netsh wins server show` for `name`, `database`, `recbyversion`, `partner`,
//! `versionmap`, `version`, `statistics` and `reccount`.
//!
//! The layouts are undocumented and labels may be translated, so records are recognized by their
//! values. Dates use the user's regional format and are ignored.
//!
//! A name with its suffix in brackets begins a record, which is either a row or a block. A row
//! continues on the lines that start with an address, and a block also on lines with a label:
//!
//! ```text
//! CORP    [1Ch] -D-A- 1f3 -I- 10.0.0.5 - 1/2/2026
//!                             10.0.0.6
//!
//! Name       : FILES [20h]
//! NodeType   : 1
//! IP Address : 10.0.0.7
//! ```

use crate::facts::{Export, MachineRef, RecordFact};
use crate::formats::text::fields;
use crate::formats::text::fields::{
    address, addresses_in, at_bracket, contains_any, starts_with_any,
};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use winstorm_netbios::wins::{NameKind, RecordState};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{CodePage, Suffix};

/// The prefixes of lines that hold counters, explanations or table headings.
const COUNTS_AND_TITLES: [&str; 14] = [
    "total",
    "last ",
    "no of",
    "no. of",
    "number of",
    "wins ",
    "owner id",
    "server name",
    "name ",
    "description of",
    "currently there is no",
    "the name does not exist",
    "retrieving",
    "time stamp",
];

/// Parts of the word "owner" in English, German, and French or Italian.
const OWNER_WORDS: [&str; 3] = ["owner", "besitzer", "propri"];

/// Parts of the words for the kinds of record, in several languages. The plain group comes last,
/// because the names of special groups also contain "group".
const KIND_WORDS: [(NameKind, &[&str]); 4] = [
    (NameKind::Unique, &["unique", "eindeutig"]),
    (NameKind::Multihomed, &["multi", "mehrfach"]),
    (NameKind::InternetGroup, &["internet", "special", "domain", "domäne"]),
    (NameKind::Group, &["group", "grup"]),
];

/// The parser state for `netsh wins server show` output.
#[derive(Default)]
pub(crate) struct WinsOutputParser {
    /// The record currently being parsed, to which the following lines may add fields or addresses.
    /// The string is the text of the record's first line.
    open: Option<(RecordFact, String)>,
    /// Whether the record being parsed is laid out with one line per field, rather than as a table
    /// row.
    is_block: bool,
}

impl WinsOutputParser {
    pub(crate) fn line(
        &mut self,
        line: ExportLine,
        server: Option<&MachineRef>,
        export: &mut Export,
    ) -> LineResult {
        if let Some((before, suffix, rest)) = at_bracket(line.text) {
            self.close(export);
            export.database_of = export.database_of.take().or(server.cloned());
            return self.begin(line, before, suffix, rest, export);
        }
        let lower = line.text.to_lowercase();
        if let Some((record, _)) = &mut self.open {
            let first = lower.split(['-', ' ', '\t']).find(|word| !word.is_empty()).map(address);
            match (first, lower.split_once(':')) {
                (Some(Ok(member)), _) => {
                    record.addresses.push(member);
                    return Ok(());
                }
                (_, Some((label, value))) if self.is_block => {
                    return field(export.code_page, label, value.trim(), record);
                }
                _ => self.close(export),
            }
        }
        server_line(line, &lower, server, export)
    }

    /// Finishes the record currently being parsed, if any, and adds it to `export`.
    pub(crate) fn close(&mut self, export: &mut Export) {
        if let Some((record, text)) = self.open.take() {
            let line = ExportLine { number: record.at.line, text: &text, is_indented: false };
            let outcome = export.add_record(record);
            export.ok_or_warn(line, outcome);
        }
    }

    fn begin(
        &mut self,
        line: ExportLine,
        before: &str,
        suffix: Suffix,
        rest: &str,
        export: &Export,
    ) -> LineResult {
        let labelled = before.split_once(':').filter(|_| addresses_in(rest).next().is_none());
        let name = labelled.map_or(before, |(_, name)| name).trim();
        let mut record =
            RecordFact::new(export.cite(line), fields::name(export.code_page, name, suffix)?);
        if suffix == Suffix::DOMAIN_CONTROLLERS {
            record.kind = NameKind::InternetGroup;
        }
        self.is_block = labelled.is_some();
        if self.is_block {
            record.scope = fields::scope(export.code_page, rest.trim_matches([' ', '.']))?;
        } else {
            row(rest, &mut record)?;
        }
        self.open = Some((record, line.text.to_string()));
        Ok(())
    }
}

/// Parses a line that is not part of a record. `lower` is its text in lowercase.
fn server_line(
    line: ExportLine,
    lower: &str,
    server: Option<&MachineRef>,
    export: &mut Export,
) -> LineResult {
    let cells: Vec<&str> = lower.split(" -").map(str::trim).collect();
    match cells[..] {
        // A row of `show partner`.
        [_, other, ways] if contains_any(ways, &["pull", "push", "both"]) => {
            let at = export.cite(line);
            let place = export.wins_server(line, server)?;
            let ways =
                (contains_any(ways, &["pull", "both"]), contains_any(ways, &["push", "both"]));
            let partner = MachineRef::Address(address(other)?);
            export.servers[place].partner(at, partner, ways).map(drop)
        }
        // A table row with a server's address beside its owner ID or a counter.
        [number, other, _] | [other, number, _] if number.parse::<u32>().is_ok() => {
            export.wins_server(line, Some(&MachineRef::Address(address(other)?))).map(drop)
        }
        _ if lower.starts_with("ip address") && addresses_in(lower).next().is_some() => {
            let place = export.wins_server(line, server)?;
            export.servers[place].address = addresses_in(lower).next();
            Ok(())
        }
        _ if starts_with_any(lower, &COUNTS_AND_TITLES) || lower.contains(" = ") => {
            Err(LineIssue::left_out("a heading or a counter"))
        }
        _ => Err("not a netsh command or a known line of netsh output".into()),
    }
}

/// Parses a table row such as `-D-A- 1f3 -U- 10.0.0.5 - date`. Cells are matched by position,
/// because `A` and `D` are also valid versions.
fn row(rest: &str, record: &mut RecordFact) -> LineResult {
    const LAYOUT: &str = "expected after the name: D or S, A or R or T, version, type, address";
    let rest = rest.to_uppercase();
    let cells = rest.split(['-', ' ', '\t']).filter(|cell| !cell.is_empty());
    let cells: Vec<&str> = cells.take_while(|cell| address(cell).is_err()).collect();
    let [origin @ ("D" | "S"), state, version, kind, ..] = cells[..] else {
        return Err(LAYOUT.into());
    };
    record.is_static = origin == "S";
    record.state = match state {
        "A" => RecordState::Active,
        "R" => RecordState::Released,
        "T" => RecordState::Tombstone,
        _ => return Err(LAYOUT.into()),
    };
    record.kind = match kind {
        "U" => NameKind::Unique,
        "N" | "G" => NameKind::Group,
        "I" | "D" => NameKind::InternetGroup,
        "M" => NameKind::Multihomed,
        _ => return Err(LAYOUT.into()),
    };
    record.version = Some(fields::number_in(version, 16)?);
    record.addresses.extend(addresses_in(&rest).next());
    Ok(())
}

/// Parses one lower-case line of `show name` output.
///
/// Because the label may be translated, the shape of the value decides wherever it can. A counter or
/// a scope may look like any other value, so those two must be ruled out by their labels first.
fn field(page: CodePage, label: &str, value: &str, record: &mut RecordFact) -> LineResult {
    let version = value.split_once(' ').and_then(|(high, low)| fields::version(high, low, 16).ok());
    if let Ok(address) = address(value) {
        if contains_any(label, &OWNER_WORDS) {
            record.owner = record.owner.or(Some(address));
        } else {
            record.addresses.push(address);
        }
    } else if contains_any(label, &["expir", "no. of", "number of"]) || value.contains(':') {
        return Err(LineIssue::left_out("a date in a regional format, or a counter"));
    } else if label.starts_with("scope") {
        record.scope = fields::scope(page, &value.to_uppercase())?;
    } else if let (Ok(bits), None) = (fields::two_bits(value), record.node_type) {
        // Only the first small number counts: a later one may be a counter with an unknown label.
        record.node_type = Some(NodeType::from_bits(bits));
    } else if version.is_some() {
        record.version = version;
    } else if let Some(state) = fields::state_by_word(value) {
        record.state = state;
    } else if starts_with_any(value, &["stati", "dynami"]) {
        record.is_static = value.starts_with('s');
    } else {
        let kind = KIND_WORDS.iter().find(|(_, words)| contains_any(value, words));
        record.kind = kind.ok_or("unknown record field")?.0;
    }
    Ok(())
}
