//! Parses LMHOSTS files for import into WINS (Q163524, Q249866).
//!
//! Any invalid line is skipped and the others are imported, as WINS does for names over 15
//! characters and for bad addresses (events 4278 and 4279). `#INCLUDE` lines are skipped too,
//! because an import reads only one file.

mod warnings;

pub use warnings::{LmhostsWarning, lmhosts_warnings};

use super::events::WinsEvent;
use super::mapping::StaticType;
use crate::machines::wire::lmhosts::{
    LmhostsError, LmhostsErrorKind, LmhostsLine, LmhostsMapping, LmhostsSkip, read_lines,
};
use std::net::Ipv4Addr;
use winstorm_wire::{CodePage, NetbiosName, Suffix};

/// A mapping from an LMHOSTS line. A line with `#DOM:` or `#SG:` yields two entries, and a line
/// with both yields three.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct LmhostsEntry {
    /// The line, counted from 1.
    pub line: u32,
    /// The name of the computer, or of the domain or group to which it belongs.
    pub name: NetbiosName,
    pub kind: StaticType,
    /// Whether the line gave the name an explicit suffix. If so, only that suffix is mapped,
    /// instead of the usual suffixes of `kind`.
    pub exact: bool,
    pub address: Ipv4Addr,
}

impl LmhostsSkip {
    /// Returns the event that WINS logs for the skipped line.
    pub fn event(&self) -> WinsEvent {
        match self {
            LmhostsSkip::Name { .. } | LmhostsSkip::Other(_) => WinsEvent::LmhostsNameSkipped,
            LmhostsSkip::Address { .. } => WinsEvent::LmhostsAddressSkipped,
        }
    }
}

/// Parses a file and returns its entries, in order, and the skipped lines.
///
/// # Errors
///
/// Returns an error if the file is too long to be a host table.
pub fn parse_lmhosts(
    text: &[u8],
    page: CodePage,
) -> Result<(Vec<LmhostsEntry>, Vec<LmhostsSkip>), LmhostsError> {
    let mut entries = Vec::new();
    let mut skips = Vec::new();
    for (line, read) in read_lines(text, page)? {
        match read {
            Ok(LmhostsLine::Mapping(mapping)) => add_entries(line, mapping, &mut entries),
            Ok(LmhostsLine::Include(_)) => {
                let kind = LmhostsErrorKind::Include;
                skips.push(LmhostsSkip::Other(LmhostsError { line, kind }));
            }
            Ok(LmhostsLine::BeginAlternate | LmhostsLine::EndAlternate) => {}
            Err(skip) => skips.push(skip),
        }
    }
    Ok((entries, skips))
}

fn add_entries(line: u32, mapping: LmhostsMapping, entries: &mut Vec<LmhostsEntry>) {
    let LmhostsMapping { name, exact, address, keywords: words } = mapping;
    let kind = match (exact, words.multihomed) {
        (_, true) => StaticType::Multihomed,
        (true, _) if name.suffix() == Suffix::DOMAIN_CONTROLLERS => StaticType::DomainName,
        (true, _) if name.suffix() == Suffix::BROWSER_ELECTIONS => StaticType::Group,
        _ => StaticType::Unique,
    };
    entries.push(LmhostsEntry { line, name, kind, exact, address });
    let groups = [(words.domain, StaticType::DomainName), (words.group, StaticType::InternetGroup)];
    for (name, kind) in groups {
        if let Some(name) = name {
            entries.push(LmhostsEntry { line, name, kind, exact: false, address });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> (Vec<LmhostsEntry>, Vec<LmhostsSkip>) {
        parse_lmhosts(text.as_bytes(), CodePage::DEFAULT).unwrap()
    }

    fn error(text: &str) -> String {
        let (entries, skips) = parse(&format!("{text}\n10.0.0.99 LAST"));
        assert_eq!(entries.last().map(|entry| entry.name.to_string()).as_deref(), Some("LAST<20>"));
        assert_eq!(skips.len(), 1, "{skips:?}");
        skips[0].to_string()
    }

    #[test]
    fn every_kind_of_line_is_read() {
        let (entries, skips) = parse(concat!(
            "# a host table\r\n",
            "10.1.0.5\tfiles1   # comment\r\n",
            "10.1.0.6 DC1 #PRE #DOM:corp #net group's DC\r\n",
            "10.1.0.7 GATE #MH\r\n",
            "10.1.0.8 FARM1 #SG:FARM\r\n",
            "10.1.0.9 \"App            \\0x14\"  #PRE\r\n",
            "10.1.0.10 \"OFFICE         \\0x1E\"\r\n",
            "#BEGIN_ALTERNATE\r\n\r\n",
            "10.1.0.11 lower #mh\r\n",
        ));
        let read: Vec<String> = entries
            .iter()
            .map(|e| format!("{} {} {:?} {}", e.line, e.name, e.kind, e.address))
            .collect();
        assert_eq!(
            read,
            [
                "2 FILES1<20> Unique 10.1.0.5",
                "3 DC1<20> Unique 10.1.0.6",
                "3 CORP<1C> DomainName 10.1.0.6",
                "4 GATE<20> Multihomed 10.1.0.7",
                "5 FARM1<20> Unique 10.1.0.8",
                "5 FARM<20> InternetGroup 10.1.0.8",
                "6 \"App\"<14> Unique 10.1.0.9",
                "7 OFFICE<1E> Group 10.1.0.10",
                "10 LOWER<20> Unique 10.1.0.11",
            ]
        );
        assert_eq!(entries.iter().map(|e| e.exact).collect::<Vec<_>>()[6..8], [true, true]);
        assert!(skips.is_empty());
    }

    #[test]
    fn long_names_and_bad_addresses_are_skipped_with_their_events() {
        let (entries, skips) =
            parse("10.0.0.1 NAMEOFSIXTEENCHR\n10.0.0.256 A\n10.0.0.2 B\n0.0.0.0 C\nfoo D");
        assert_eq!(entries.len(), 1);
        let numbers: Vec<_> = skips.iter().map(|s| (s.line(), s.event().numbers().0)).collect();
        let (name, address) = (Some(4278), Some(4279));
        assert_eq!(numbers, [(1, name), (2, address), (4, address), (5, address)]);
        let why = "line 1: `NAMEOFSIXTEENCHR` has 16 characters, but a NetBIOS name can have at \
                   most 15";
        assert_eq!(skips[0].to_string(), why);
    }

    #[test]
    fn errors_name_their_line() {
        assert_eq!(error("\n\n10.0.0.1"), "line 3: expected a name after the address");
        assert_eq!(error("10.0.0.1 # none"), "line 1: expected a name after the address");
        assert_eq!(error("10.0.0.1 \"OPEN"), "line 1: `\"OPEN` has no closing `\"`");
        assert_eq!(error("10.0.0.1 \"  \""), "line 1: the name is empty");
        for (line, name) in [(2, "A\\0xG1"), (1, "A\\n"), (1, "A\\0x1")] {
            let text = format!("{}10.0.0.1 \"{name}\"", "\n".repeat(line - 1));
            let why = format!("line {line}: `\"{name}\"`: a `\\` must be followed by");
            assert!(error(&text).starts_with(&why), "{}", error(&text));
        }
        assert!(error("10.0.0.1 A junk").starts_with("line 1: unexpected `junk` after the name"));
        assert!(error("10.0.0.1 A #DOM:").starts_with("line 1: `#DOM:` needs a name"));
        assert!(error("10.0.0.1 A #DOM:SIXTEENCHARACTER").contains("1 to 15 characters"));
        assert!(error("10.0.0.1 A #MH #DOM:B").contains("#MH cannot be combined"));
        assert!(
            error("10.0.0.1 A\n#INCLUDE \\\\S\\lmhosts")
                .starts_with("line 2: a WINS server does not follow #INCLUDE")
        );
    }

    fn read(bytes: &[u8]) -> Vec<String> {
        let (entries, skips) = parse_lmhosts(bytes, CodePage::DEFAULT).expect("a file");
        assert_eq!(skips, []);
        entries
            .iter()
            .map(|e| format!("{} {:?} {}", e.name.to_string_in(CodePage::DEFAULT), e.kind, e.exact))
            .collect()
    }

    #[test]
    fn a_suffix_belongs_to_the_name_and_a_keyword_does_not() {
        let text = concat!(
            "10.0.0.1 FILES#20\n",
            "10.0.0.2 corp#1c # a comment\n",
            "10.0.0.3 OFFICE<1E>\n",
            "10.0.0.4 DC1#PRE\n",
            "10.0.0.5 DC2#PRE#DOM:CORP\n",
            "10.0.0.6 DC3#20#PRE #DOM:CORP\n",
            "10.0.0.7 \"C#DEV\"#PRE\n",
            "10.0.0.8 \"C#DEV\"#00\n",
            "10.0.0.9 CLIENT#old\n",
            "10.0.0.9 GATE#MH\n",
        );
        let expected = [
            "FILES<20> Unique true",
            "CORP<1C> DomainName true",
            "OFFICE<1E> Group true",
            "DC1<20> Unique false",
            "DC2<20> Unique false",
            "CORP<1C> DomainName false",
            "DC3<20> Unique true",
            "CORP<1C> DomainName false",
            "\"C#DEV\"<20> Unique false",
            "\"C#DEV\"<00> Unique true",
            "CLIENT<20> Unique false",
            "GATE<20> Multihomed false",
        ];
        assert_eq!(read(text.as_bytes()), expected);
    }

    #[test]
    fn a_file_is_read_in_any_encoding() {
        let text = "10.0.0.1 müller#PRE\r\n10.0.0.2 B\r\n";
        let units = || text.encode_utf16();
        let little: Vec<u8> =
            [0xFEFF].into_iter().chain(units()).flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = [0xFEFF].into_iter().chain(units()).flat_map(u16::to_be_bytes).collect();
        let unmarked = [&little[2..], &big[2..]];
        let marked = format!("\u{feff}{text}");
        let paged = b"10.0.0.1 M\x81ller#PRE\r\n10.0.0.2 B\r\n";
        for bytes in
            [text.as_bytes(), marked.as_bytes(), &little, &big, paged].into_iter().chain(unmarked)
        {
            assert_eq!(read(bytes), ["MÜLLER<20> Unique false", "B<20> Unique false"]);
        }
        let (entries, skips) = parse("10.0.0.1 ŁÓDŹ\n10.0.0.2 B");
        assert_eq!(entries.len(), 1);
        assert_eq!(skips[0].to_string(), "line 1: `ŁÓDŹ`: code page 850 does not contain `Ł`");
    }

    #[test]
    fn an_empty_file_is_not_an_error() {
        assert_eq!(parse(""), (vec![], vec![]));
        assert_eq!(parse("\u{feff}\r\n\x1A"), (vec![], vec![]));
    }
}
