//! Parsers for fields that several formats share: words, numbers, addresses, names and states.

use super::lines::LineResult;
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SimDuration};
use winstorm_netbios::wins::RecordState;
use winstorm_wire::{CodePage, NetbiosName, ScopeId, Suffix};

/// Splits a line into words. Quotes group a word and are removed; braces group a word and are kept.
pub(crate) fn words(text: &str) -> Vec<String> {
    let mut all = Vec::new();
    let mut word: Option<String> = None;
    let (mut quoted, mut braced) = (false, false);
    for letter in text.chars() {
        if letter.is_whitespace() && !quoted && !braced {
            all.extend(word.take());
            continue;
        }
        quoted ^= letter == '"';
        if !quoted && matches!(letter, '{' | '}') {
            braced = letter == '{';
        }
        let word = word.get_or_insert_default();
        if letter != '"' {
            word.push(letter);
        }
    }
    all.extend(word);
    all
}

/// Returns the text before the first `mark` outside quotes.
pub(crate) fn before_comment(text: &str, mark: char) -> &str {
    let (mut quoted, mut escaped) = (false, false);
    let end = text.find(|letter| {
        quoted ^= letter == '"' && !escaped;
        escaped = letter == '\\' && !escaped;
        letter == mark && !quoted
    });
    text[..end.unwrap_or(text.len())].trim_end()
}

pub(crate) fn starts_with_any(text: &str, beginnings: &[&str]) -> bool {
    beginnings.iter().any(|beginning| text.starts_with(beginning))
}

pub(crate) fn contains_any(text: &str, parts: &[&str]) -> bool {
    parts.iter().any(|part| text.contains(part))
}

/// Returns `true` for a line that begins with a prompt such as `C:\>` or `PS C:\Temp>`.
pub(crate) fn is_prompt(line: &str) -> bool {
    line.contains('>') && line.find(":\\").is_some_and(|at| at <= "PS C".len())
}

/// Returns `true` if `word` is in a space-separated list, ignoring ASCII case.
pub(crate) fn is_among(word: &str, list: &str) -> bool {
    list.split(' ').any(|known| known.eq_ignore_ascii_case(word))
}

/// Removes the comments of Kea and BIND, which begin with `#`, `//` or `/*`. Line breaks are kept.
pub(crate) fn without_comments(text: &str) -> String {
    let mut bare = String::new();
    let mut rest = text;
    let mut is_quoted = false;
    let mut is_escaped = false;
    while let Some(letter) = rest.chars().next() {
        let mut length = letter.len_utf8();
        if !is_quoted && let Some(comment) = rest.strip_prefix("/*") {
            length = comment.find("*/").map_or(rest.len(), |end| end + "/**/".len());
            bare.push(' ');
            bare.extend(rest[..length].matches('\n'));
        } else if !is_quoted && starts_with_any(rest, &["#", "//"]) {
            length = rest.find('\n').unwrap_or(rest.len());
        } else {
            is_quoted ^= letter == '"' && !is_escaped;
            is_escaped = letter == '\\' && !is_escaped;
            bare.push(letter);
        }
        rest = &rest[length..];
    }
    bare
}

/// Parses a decimal number, or a hexadecimal one with the prefix `0x`.
pub(crate) fn number<T: TryFrom<u64>>(word: &str) -> LineResult<T> {
    match word.trim().strip_prefix("0x") {
        Some(digits) => number_in(digits, 16),
        None => number_in(word, 10),
    }
}

pub(crate) fn number_in<T: TryFrom<u64>>(word: &str, radix: u32) -> LineResult<T> {
    let number = u64::from_str_radix(word.trim(), radix).map_err(|_| "expected a number")?;
    T::try_from(number).map_err(|_| "the number is too large".into())
}

/// Parses a two-bit code, such as a record type, state or node type.
pub(crate) fn two_bits(word: &str) -> LineResult<u8> {
    number(word).ok().filter(|code| *code < 4).ok_or("expected a code from 0 to 3".into())
}

/// Parses a version ID from its high and low 32-bit halves.
pub(crate) fn version(high: &str, low: &str, radix: u32) -> LineResult<u64> {
    Ok(u64::from(number_in::<u32>(high, radix)?) << 32 | u64::from(number_in::<u32>(low, radix)?))
}

/// Parses a duration given in seconds or with units, such as `1h30m`.
pub(crate) fn duration(word: &str) -> LineResult<SimDuration> {
    const UNITS: [(char, u32); 5] =
        [('s', 1), ('m', 60), ('h', 3600), ('d', 86400), ('w', 604_800)];
    let mut sum = None::<u32>;
    for part in word.to_lowercase().split_inclusive(char::is_alphabetic) {
        let unit = UNITS.iter().find_map(|&(unit, size)| Some((part.strip_suffix(unit)?, size)));
        let (digits, size) = unit.unwrap_or((part, 1));
        sum = Some(number::<u32>(digits)?.saturating_mul(size).saturating_add(sum.unwrap_or(0)));
    }
    Ok(SimDuration::from_secs(sum.ok_or("expected a duration")?.into()))
}

pub(crate) fn address(word: &str) -> LineResult<Ipv4Addr> {
    word.trim().parse().map_err(|_| "expected an IPv4 address".into())
}

pub(crate) fn addresses<T: AsRef<str>>(words: &[T]) -> LineResult<Vec<Ipv4Addr>> {
    words.iter().map(|word| address(word.as_ref())).collect()
}

/// Returns all IPv4 addresses that occur anywhere in `text`.
pub(crate) fn addresses_in(text: &str) -> impl Iterator<Item = Ipv4Addr> {
    text.split(|c: char| !c.is_ascii_digit() && c != '.').filter_map(|word| word.parse().ok())
}

/// Returns the subnet that contains `within`, given a mask or a prefix length.
pub(crate) fn subnet(within: Ipv4Addr, mask: &str) -> LineResult<Prefix> {
    let bits = match address(mask).map(u32::from) {
        Ok(mask) => (mask.leading_ones() == mask.count_ones()).then_some(mask.count_ones() as u8),
        Err(_) => number(mask).ok(),
    };
    let subnet = bits.and_then(|bits| Prefix::new(within, bits));
    subnet.ok_or("expected a subnet mask of 8 to 30 bits".into())
}

/// Builds a NetBIOS name from `text` without changing its case or checking its characters. Names
/// that look malformed are still valid (Q194338).
pub(crate) fn name(page: CodePage, text: &str, suffix: Suffix) -> LineResult<NetbiosName> {
    raw_name(&oem(page, text.trim_end_matches(' '))?, suffix)
}

/// Builds a NetBIOS name from `text` converted to upper case, as a WINS server would store it.
pub(crate) fn name_in_capitals(
    page: CodePage,
    text: &str,
    suffix: Suffix,
) -> LineResult<NetbiosName> {
    let capitals = name(page, text, suffix)?.as_bytes().map(|byte| page.to_uppercase(byte));
    Ok(NetbiosName::from_bytes(capitals).with_suffix(suffix))
}

pub(crate) fn raw_name(bytes: &[u8], suffix: Suffix) -> LineResult<NetbiosName> {
    if !(1..=15).contains(&bytes.len()) {
        return Err("a name must have 1 to 15 characters".into());
    }
    // Listings show this name's control characters as dots or hyphens, or omit them.
    if suffix == NetbiosName::MSBROWSE.suffix() && bytes.windows(12).any(|w| w == b"__MSBROWSE__") {
        return Ok(NetbiosName::MSBROWSE);
    }
    let mut padded = [b' '; 16];
    padded[..bytes.len()].copy_from_slice(bytes);
    Ok(NetbiosName::from_bytes(padded).with_suffix(suffix))
}

fn oem(page: CodePage, text: &str) -> LineResult<Vec<u8>> {
    let bytes: Option<Vec<u8>> = text.chars().map(|c| page.encode(c)).collect();
    bytes.ok_or(
        "a character is not in the OEM code page; select the correct code page with --code-page"
            .into(),
    )
}

/// Builds a NetBIOS scope from `text` without changing its case.
pub(crate) fn scope(page: CodePage, text: &str) -> LineResult<ScopeId> {
    ScopeId::new(&oem(page, text)?).map_err(|_| "invalid NetBIOS scope".into())
}

/// Splits `text` at a bracketed suffix such as `[20h]` into the text before, the suffix and the
/// text after.
pub(crate) fn at_bracket(text: &str) -> Option<(&str, Suffix, &str)> {
    text.match_indices('[').find_map(|(at, _)| {
        let suffix = number_in(text.get(at + 1..at + 3)?, 16).ok()?;
        let rest = text[at + 3..].strip_prefix(['h', 'H'])?.strip_prefix(']')?;
        Some((&text[..at], Suffix(suffix), rest))
    })
}

pub(crate) fn state_by_code(word: &str) -> LineResult<RecordState> {
    RecordState::from_code(number(word)?).ok_or("expected a state from 0 to 2".into())
}

/// Parses a record state from its English name or a likely translation. The translations are not
/// documented.
pub(crate) fn state_by_word(word: &str) -> Option<RecordState> {
    let stems: [(RecordState, &[&str]); 3] = [
        (RecordState::Active, &["acti", "aktiv", "attiv", "ativ"]),
        (RecordState::Released, &["releas", "freigeg", "libér", "liber", "rilasc", "vrijgeg"]),
        (RecordState::Tombstone, &["tombston", "extinct", "veraltet", "désactiv", "desechad"]),
    ];
    let word = word.to_lowercase();
    stems.into_iter().find(|(_, stems)| starts_with_any(&word, stems)).map(|(state, _)| state)
}

/// Parses a DNS name into lower case without a trailing dot.
pub(crate) fn dns_name(text: &str) -> LineResult<String> {
    let name = text.trim().trim_end_matches('.').to_lowercase();
    let is_letter = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    let is_label = |label: &str| (1..=63).contains(&label.len()) && label.bytes().all(is_letter);
    let is_name = name.len() <= 253 && name.split('.').all(is_label);
    is_name.then_some(name).ok_or("expected a DNS name of letters, digits and hyphens".into())
}
