//! The commands `list` and `export`, which scan the name table one slice at a time.

use super::export::{ExportLine, FORMAT_VERSION, OwnerLine, RecordLine, push_line};
use super::request::{Filter, SLICE};
use serde_json::{Value, json};
use winstorm_netbios::wins::{NameRecord, WinsServer};
use winstorm_wire::CodePage;

/// The maximum length of a name pattern in characters, enough for 15 escaped bytes and a suffix.
const PATTERN_MAX: usize = 80;

/// A scan in progress. A record that exists throughout the scan is listed exactly once.
#[derive(Debug, Default)]
pub(super) struct Listing {
    filter: Filter,
    pattern: Option<Pattern>,
    is_export: bool,
    /// The code page at the start of the scan, which a reload must not affect.
    code_page: CodePage,
    next_slot: usize,
    listed: u64,
}

impl Listing {
    pub(super) fn new(filter: Filter, wins: &WinsServer) -> Result<Listing, String> {
        let pattern = filter.pattern.as_deref().map(Pattern::parse).transpose()?;
        Ok(Listing { filter, pattern, code_page: wins.code_page, ..Listing::default() })
    }

    /// Starts an export by appending its header and its owners to `out`.
    pub(super) fn export(wins: &WinsServer, out: &mut Vec<u8>) -> Listing {
        let server = wins.core().own.address();
        let code_page = wins.code_page;
        push_line(&ExportLine::WinstormExport { version: FORMAT_VERSION, server, code_page }, out);
        for (owner, version) in wins.core().owner_versions() {
            let owner = OwnerLine { address: owner.address(), version: version.0 };
            push_line(&ExportLine::Owner(owner), out);
        }
        Listing { is_export: true, code_page, ..Listing::default() }
    }

    /// Appends the matching records of the next slice to `out`. Returns the result after the last
    /// slice.
    pub(super) fn step(&mut self, wins: &WinsServer, out: &mut Vec<u8>) -> Option<Value> {
        let names = &wins.core().names;
        let slots = self.next_slot..self.next_slot + SLICE;
        self.next_slot = slots.end;
        for record in slots.filter_map(|slot| names.in_slot(slot)) {
            if self.matches(&record) {
                push_line(&ExportLine::Record(RecordLine::new(&record, self.code_page)), out);
                self.listed += 1;
            }
        }
        if self.next_slot < names.slot_count() {
            return None;
        }
        if self.is_export {
            push_line(&ExportLine::End {}, out);
        }
        Some(json!({ "records": self.listed }))
    }

    fn matches(&self, record: &NameRecord) -> bool {
        let Filter { address, owner, state, only_static, .. } = self.filter;
        address.is_none_or(|address| record.has_address(address))
            && owner.is_none_or(|owner| record.owner.address() == owner)
            && state.is_none_or(|state| record.state == state.into())
            && (!only_static || record.is_static())
            && self.pattern.as_ref().is_none_or(|pattern| pattern.matches(record, self.code_page))
    }
}

/// A name pattern. It is compared with names as they are displayed, ignoring case and quotes.
#[derive(Debug)]
struct Pattern {
    base: Vec<char>,
    suffix: Option<u8>,
}

impl Pattern {
    fn parse(text: &str) -> Result<Pattern, String> {
        if text.chars().count() > PATTERN_MAX {
            return Err(format!("a name pattern has at most {PATTERN_MAX} characters"));
        }
        let is_quoted = text.ends_with('"');
        let bracketed = text.strip_suffix('>').and_then(|rest| rest.rsplit_once('<'));
        let split = if is_quoted { None } else { bracketed.or_else(|| text.rsplit_once('#')) };
        let Some((base, digits)) = split else {
            return Ok(Pattern { base: folded(text), suffix: None });
        };
        let suffix = u8::from_str_radix(digits, 16)
            .map_err(|_| format!("`{digits}` is not a hexadecimal suffix such as 20 or 1C"))?;
        Ok(Pattern { base: folded(base), suffix: Some(suffix) })
    }

    fn matches(&self, record: &NameRecord, page: CodePage) -> bool {
        self.suffix.is_none_or(|suffix| record.name.suffix().0 == suffix)
            && wildcard_match(&self.base, &folded(&record.name.text_in(page)))
    }
}

fn folded(text: &str) -> Vec<char> {
    text.trim_matches('"').chars().flat_map(char::to_lowercase).collect()
}

/// Matches `text` against a pattern with `*` and `?`. Only the last `*` is retried, so the cost is
/// at most the product of the two lengths.
fn wildcard_match(pattern: &[char], text: &[char]) -> bool {
    let mut in_pattern = 0;
    let mut in_text = 0;
    // The positions in the pattern and in the text that follow the last `*`.
    let mut after_star = None;
    while in_text < text.len() {
        match pattern.get(in_pattern) {
            Some('*') => {
                in_pattern += 1;
                after_star = Some((in_pattern, in_text));
            }
            Some(&symbol) if symbol == '?' || symbol == text[in_text] => {
                in_pattern += 1;
                in_text += 1;
            }
            _ => {
                // Let the last `*` match one more character.
                let Some((star_end, matched_end)) = after_star else { return false };
                in_pattern = star_end;
                in_text = matched_end + 1;
                after_star = Some((in_pattern, in_text));
            }
        }
    }
    pattern[in_pattern..].iter().all(|&symbol| symbol == '*')
}
