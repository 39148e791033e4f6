//! Reads the output of the Resource Kit tool WINSDMP, which prints one record per line (Q142302,
//! Q169216).
//!
//! ```text
//! owner,"name",suffix,length,type,state,version high,version low,static,time stamp,count,address,..
//! ```

use crate::facts::{Export, RecordFact};
use crate::formats::text::fields;
use crate::formats::text::fields::{address, number, number_in};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult, lines};
use std::cmp::Ordering;
use winstorm_netbios::wins::NameKind;
use winstorm_wire::Suffix;

/// The value that a WINSDMP line has in its length field if the name has no NetBIOS scope.
const UNSCOPED_LENGTH: u32 = 17;

/// The common suffixes whose two decimal digits would be an unusual suffix in hexadecimal.
const TELLING_SUFFIXES: [Suffix; 4] =
    [Suffix::DOMAIN_MASTER, Suffix::DOMAIN_CONTROLLERS, Suffix::LOCAL_MASTER, Suffix::SERVER];

pub(crate) fn is_typical(line: &str) -> bool {
    split(line).is_some_and(|(owner, ..)| address(owner).is_ok())
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let radixes = infer_radixes(text, export);
    export.each_line(text, &['#'], |line, export| read_record(line, radixes, export));
}

/// Splits a line into the owner, the name and the remaining fields. The name may contain commas and
/// quotes.
fn split(line: &str) -> Option<(&str, &str, Vec<&str>)> {
    let (owner, rest) = line.split_once(',')?;
    let (name, rest) = rest.trim_start().strip_prefix('"')?.rsplit_once('"')?;
    Some((owner, name, rest.trim_matches([',', ' ']).split(',').map(str::trim).collect()))
}

/// The radixes in which a file writes its numbers.
#[derive(Copy, Clone)]
struct Radixes {
    suffixes: u32,
    versions: u32,
}

/// Infers the radixes from the file, because they are not documented.
///
/// Each record whose suffix suggests a radix votes for that radix, and the majority decides. A tie
/// means decimal, unless a version has a letter. Versions are hexadecimal if one has a letter, and
/// otherwise have the radix of the suffixes.
fn infer_radixes(text: &str, export: &mut Export) -> Radixes {
    let mut decimal_votes = 0usize;
    let mut hexadecimal_votes = 0;
    let mut has_several_digits = false;
    let mut has_lettered_version = false;
    for (_, _, fields) in lines(text).filter_map(|line| split(line.text)) {
        let [suffix, _, _, _, high, low, ..] = fields[..] else { continue };
        decimal_votes += usize::from(suggests_decimal(suffix));
        hexadecimal_votes += usize::from(suggests_hexadecimal(suffix));
        has_several_digits |= suffix.len() > 1 || low.len() > 1;
        has_lettered_version |= has_letter(high) || has_letter(low);
    }
    let suffixes = match decimal_votes.cmp(&hexadecimal_votes) {
        Ordering::Greater => 10,
        Ordering::Less => 16,
        Ordering::Equal if has_lettered_version => 16,
        Ordering::Equal => {
            // A single digit means the same in both radixes, so it needs no guess.
            if has_several_digits {
                export
                    .warn_on_file(LineIssue::guessed("suffixes and versions are read as decimal"));
            }
            10
        }
    };
    Radixes { suffixes, versions: if has_lettered_version { 16 } else { suffixes } }
}

fn suggests_decimal(suffix: &str) -> bool {
    // In hexadecimal, a byte has at most two digits.
    suffix.parse::<u8>().is_ok_and(|byte| byte >= 100 || TELLING_SUFFIXES.contains(&Suffix(byte)))
}

fn suggests_hexadecimal(suffix: &str) -> bool {
    // `<20>` is the Server service, which nearly every computer registers.
    suffix == "20" || has_letter(suffix)
}

/// Returns `true` if `word` is a number in hexadecimal, but not in decimal.
fn has_letter(word: &str) -> bool {
    number_in::<u32>(word, 16).is_ok() && word.parse::<u32>().is_err()
}

fn read_record(line: ExportLine, radixes: Radixes, export: &mut Export) -> LineResult {
    let (owner, name, rest) = split(line.text).ok_or("not a WINSDMP record")?;
    let [suffix, length, kind, state, high, low, fixed, _stamp, count, listed @ ..] = &rest[..]
    else {
        return Err("fields are missing".into());
    };
    let kind = NameKind::from_code(fields::two_bits(kind)?);
    let count = number::<usize>(count)?;
    let mut addresses = fields::addresses(listed)?;
    let has_members = matches!(kind, NameKind::InternetGroup | NameKind::Multihomed);
    if has_members && count > 0 && count.checked_mul(2) == Some(addresses.len()) {
        addresses = addresses.into_iter().skip(1).step_by(2).collect();
        export.warn(line, LineIssue::guessed("addresses are read as pairs of owner and member"));
    } else if addresses.len() < count || addresses.len() > count.max(1) {
        return Err("the number of addresses does not match the address count".into());
    }
    let name = fields::name(export.code_page, name, Suffix(number_in(suffix, radixes.suffixes)?))?;
    let has_scope = number::<u32>(length)? > UNSCOPED_LENGTH;
    export.add_record(RecordFact {
        kind,
        state: fields::state_by_code(state)?,
        is_static: number::<u8>(fixed)? != 0,
        addresses,
        owner: Some(address(owner)?),
        version: Some(fields::version(high, low, radixes.versions)?),
        ..RecordFact::new(export.cite(line), name)
    })?;
    if has_scope {
        let why = "the name length indicates a NetBIOS scope, which the file does not show";
        export.warn(line, LineIssue::warning(why));
    }
    Ok(())
}
