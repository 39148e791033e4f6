//! The export format: a database as lines of JSON, independent of the database file's format.
//!
//! A file has one header, the owners, the records, and an end line. docs/reference/appendix.md defines the
//! fields. Later versions of the program must continue to read every released version of the format.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use std::io::{BufRead, Read};
use std::net::Ipv4Addr;
use winstorm_base::WallTime;
use winstorm_netbios::wins::{
    MEMBERS_MAX, Member, MemberSource, NameKind, NameRecord, Origin, Owner, RecordState, VersionId,
};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{CodePage, NetbiosName, ScopeId};

/// The version of the export format. Version 1 differs only in that no address has a `source`.
pub(super) const FORMAT_VERSION: u32 = 2;
/// The maximum length of a line in bytes. The longest record takes about half as much.
pub(super) const LINE_MAX: usize = 8 << 10;
const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// A line of an export.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum ExportLine {
    /// The first line.
    WinstormExport {
        /// The version of the format.
        version: u32,
        /// The address of the exporting server.
        server: Ipv4Addr,
        /// The code page in which names are written.
        code_page: CodePage,
    },
    /// An entry of the owner-version map.
    Owner(OwnerLine),
    /// A name record.
    Record(RecordLine),
    /// The last line, which shows that the export is complete.
    End {},
}

/// An owner with its highest version ID at the start of the export.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OwnerLine {
    pub(super) address: Ipv4Addr,
    pub(super) version: u64,
}

/// A name record in its external form. Names and scopes contain no control characters.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RecordLine {
    /// The name with its suffix, such as `FILES<20>`.
    pub name: String,
    /// The scope in ASCII with `\xNN` escapes; empty if there is none.
    pub scope: String,
    pub kind: Kind,
    pub state: State,
    #[serde(rename = "static")]
    pub is_static: bool,
    node_type: Node,
    pub owner: Ipv4Addr,
    pub version: u64,
    /// The end of the current state in seconds since 1970, or `None` if the state never ends.
    #[serde(deserialize_with = "Option::deserialize")]
    pub expires: Option<u64>,
    pub addresses: Vec<AddressLine>,
}

/// An address of a record, with the server at which it was registered and its own expiry time.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AddressLine {
    pub address: Ipv4Addr,
    owner: Ipv4Addr,
    #[serde(deserialize_with = "Option::deserialize")]
    expires: Option<u64>,
    #[serde(default = "Source::unmarked", skip_serializing_if = "Source::is_unmarked")]
    source: Source,
}

/// Defines the external form of an enum of the state machine, with conversions in both directions.
macro_rules! external_enum {
    ($(#[$attribute:meta])* $name:ident = $inner:ident { $($variant:ident = $text:literal),* }) => {
        $(#[$attribute])*
        #[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
        pub enum $name {
            $(#[serde(rename = $text)] $variant),*
        }

        impl From<$inner> for $name {
            fn from(inner: $inner) -> $name {
                match inner { $($inner::$variant => $name::$variant),* }
            }
        }

        impl From<$name> for $inner {
            fn from(outer: $name) -> $inner {
                match outer { $($name::$variant => $inner::$variant),* }
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(match self { $($name::$variant => $text),* })
            }
        }
    };
}

external_enum! {
    /// The type of a record.
    Kind = NameKind {
        Unique = "unique",
        Group = "group",
        InternetGroup = "internet group",
        Multihomed = "multihomed"
    }
}
external_enum! {
    /// The state of a record.
    #[derive(ValueEnum)]
    State = RecordState { Active = "active", Released = "released", Tombstone = "tombstone" }
}
external_enum! {
    /// The node type of a client.
    Node = NodeType { B = "B", P = "P", M = "M", H = "H" }
}

external_enum! {
    /// The way in which an address got into its record.
    Source = MemberSource {
        Unmarked = "unmarked",
        ThirdParty = "third party",
        File = "file",
        Administrator = "administrator",
        Pinned = "pinned"
    }
}

impl Source {
    fn unmarked() -> Source {
        Source::Unmarked
    }

    fn is_unmarked(&self) -> bool {
        *self == Source::Unmarked
    }
}

/// The validated contents of an export file.
#[derive(Debug)]
pub struct Export {
    /// The address of the exporting server.
    pub server: Ipv4Addr,
    pub(super) code_page: CodePage,
    pub(super) owners: Vec<OwnerLine>,
    pub(super) records: Vec<RecordLine>,
}

impl Export {
    /// Reads and validates a complete export.
    ///
    /// # Errors
    ///
    /// Returns the number of the first invalid line and the reason. An export without its end line
    /// is invalid.
    pub fn read(mut file: impl BufRead) -> Result<Export, String> {
        let mut number = 1;
        Export::read_lines(&mut file, &mut number).map_err(|why| format!("line {number}: {why}"))
    }

    fn read_lines(file: &mut impl BufRead, number: &mut u64) -> Result<Export, String> {
        // Check the version first, because another version may have other fields.
        let header: serde_json::Value =
            serde_json::from_slice(&read_line(file)?).unwrap_or_default();
        let version = header["winstorm-export"]["version"].as_u64();
        let version = version.ok_or("the file was not written by `winstorm-wins admin export`")?;
        if !(1..=u64::from(FORMAT_VERSION)).contains(&version) {
            return Err(format!(
                "the export has format version {version}, but this program reads versions 1 to \
                 {FORMAT_VERSION}"
            ));
        }
        let Ok(ExportLine::WinstormExport { server, code_page, .. }) =
            serde_json::from_value(header)
        else {
            return Err("the header is invalid".into());
        };
        let mut export = Export { server, code_page, owners: Vec::new(), records: Vec::new() };
        loop {
            *number += 1;
            let line = read_line(file)?;
            if line.is_empty() {
                return Err("the export is incomplete: its end line is missing".into());
            }
            match serde_json::from_slice(&line).map_err(|error| error.to_string())? {
                ExportLine::WinstormExport { .. } => return Err("a second header".into()),
                ExportLine::Owner(owner) => export.owners.push(owner),
                ExportLine::Record(record) => {
                    record.to_record(code_page)?;
                    export.records.push(record);
                }
                ExportLine::End {} if read_line(file)?.is_empty() => return Ok(export),
                ExportLine::End {} => return Err("more lines follow the end line".into()),
            }
        }
    }
}

impl RecordLine {
    pub(super) fn new(record: &NameRecord, page: CodePage) -> RecordLine {
        let address = |member: &Member| AddressLine {
            address: member.address,
            owner: member.owner.address(),
            expires: seconds(member.stamp),
            source: member.source.into(),
        };
        RecordLine {
            name: record.name.to_string_in(page),
            scope: scope_text(&record.scope),
            kind: record.kind.into(),
            state: record.state.into(),
            is_static: record.is_static(),
            node_type: record.node_type.into(),
            owner: record.owner.address(),
            version: record.version.0,
            expires: seconds(record.stamp),
            addresses: record.members.iter().map(address).collect(),
        }
    }

    /// Converts the line to a record, or returns the reason why the line is invalid.
    pub(super) fn to_record(&self, page: CodePage) -> Result<NameRecord, String> {
        let name = NetbiosName::parse_in(&self.name, page).map_err(|error| error.to_string())?;
        let allowed = match self.kind {
            Kind::Unique => 1..=1,
            Kind::Group => 0..=1,
            Kind::InternetGroup | Kind::Multihomed => 0..=MEMBERS_MAX,
        };
        let count = self.addresses.len();
        if !allowed.contains(&count) {
            return Err(format!("a record of type `{}` cannot have {count} addresses", self.kind));
        }
        let member = |line: &AddressLine| Member {
            address: line.address,
            owner: Owner(line.owner),
            stamp: stamp(line.expires),
            source: line.source.into(),
        };
        Ok(NameRecord {
            name,
            scope: parse_scope(&self.scope)?,
            kind: self.kind.into(),
            state: self.state.into(),
            origin: if self.is_static { Origin::Static } else { Origin::Dynamic },
            node_type: self.node_type.into(),
            owner: Owner(self.owner),
            version: VersionId(self.version),
            stamp: stamp(self.expires),
            members: self.addresses.iter().map(member).collect(),
        })
    }
}

/// Appends `value` to `out` as one line of JSON.
pub(super) fn push_line(value: &impl Serialize, out: &mut Vec<u8>) {
    serde_json::to_writer(&mut *out, value).expect("messages have only string keys");
    out.push(b'\n');
}

/// Converts a time to whole seconds since 1970, rounding up so that no record expires early.
pub(super) fn seconds(time: WallTime) -> Option<u64> {
    (time != WallTime::NEVER).then(|| time.0.div_ceil(NANOS_PER_SECOND))
}

/// Parses a scope as written in [`RecordLine::scope`]. Letter case is preserved.
pub(super) fn parse_scope(text: &str) -> Result<ScopeId, String> {
    let invalid = || {
        let limit = ScopeId::STORED_MAX;
        format!("a scope has at most {limit} bytes, written in ASCII or as escapes such as \\x9a")
    };
    let mut parts = text.split('\\');
    let mut bytes = Vec::from(parts.next().unwrap_or_default());
    for part in parts {
        let (digits, rest) =
            part.strip_prefix('x').and_then(|hex| hex.split_at_checked(2)).ok_or_else(invalid)?;
        bytes.push(u8::from_str_radix(digits, 16).map_err(|_| invalid())?);
        bytes.extend(rest.bytes());
    }
    if !text.is_ascii() || bytes.len() > ScopeId::STORED_MAX {
        return Err(invalid());
    }
    ScopeId::replicated(&bytes).map_err(|_| invalid())
}

fn scope_text(scope: &ScopeId) -> String {
    let escape = |&byte: &u8| {
        if byte.is_ascii_graphic() && byte != b'\\' {
            char::from(byte).to_string()
        } else {
            format!("\\x{byte:02x}")
        }
    };
    scope.as_bytes().iter().map(escape).collect()
}

fn stamp(seconds: Option<u64>) -> WallTime {
    seconds.map_or(WallTime::NEVER, |seconds| WallTime(seconds.saturating_mul(NANOS_PER_SECOND)))
}

/// Reads one line with its line ending. The result is empty at the end of the file.
fn read_line(file: &mut impl BufRead) -> Result<Vec<u8>, String> {
    let mut line = Vec::new();
    let mut limited = Read::take(file, LINE_MAX as u64 + 1);
    limited.read_until(b'\n', &mut line).map_err(|error| error.to_string())?;
    if line.len() > LINE_MAX {
        return Err(format!("the line is longer than {LINE_MAX} bytes"));
    }
    Ok(line)
}
