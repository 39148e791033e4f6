//! Parsers for durations and decimal numbers, shared by scenario files and the command line.

use crate::time::SimDuration;

/// The error returned when text cannot be parsed as the requested kind of value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ParseError {
    /// An explanation of the error. Empty if the only problem is that the value is of the wrong
    /// kind.
    pub why: String,
    /// A suggested correction, if one is evident.
    pub meant: Option<String>,
}

pub type Parsed<T> = Result<T, ParseError>;

/// Returns a [`ParseError`] with the explanation `why` and no suggested correction.
pub fn parse_error<T>(why: impl Into<String>) -> Parsed<T> {
    Err(ParseError { why: why.into(), meant: None })
}

/// The longest duration that a scenario may specify, in nanoseconds. The limit is 100 years, far
/// below the maximum of `SimTime`.
const DURATION_MAX_NS: u128 = 36_525 * 86_400_000_000_000;

/// The duration units: symbol, length in nanoseconds, and other accepted spellings.
const UNITS: [(&str, u64, &[&str]); 9] = [
    ("y", 365 * 86_400_000_000_000, &["yr", "year", "years"]),
    ("d", 86_400_000_000_000, &["day", "days"]),
    ("h", 3_600_000_000_000, &["hr", "hrs", "hour", "hours"]),
    ("min", 60_000_000_000, &["m", "mins", "minute", "minutes"]),
    ("s", 1_000_000_000, &["sec", "secs", "second", "seconds"]),
    ("ms", 1_000_000, &["msec", "msecs", "millisecond", "milliseconds"]),
    ("us", 1_000, &["usec", "microsecond", "microseconds"]),
    ("µs", 1_000, &[]),
    ("ns", 1, &["nsec", "nanosecond", "nanoseconds"]),
];

/// Parses a decimal number with at most nine decimal places.
///
/// Returns the number as a fraction: the numerator, then a denominator that is a power of ten. For
/// example, `1.25` gives `(125, 100)`.
pub fn decimal(text: &str) -> Option<(u128, u128)> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits = |s: &str| s.bytes().all(|b| b.is_ascii_digit());
    let fits = (1..=18).contains(&whole.len()) && fraction.len() <= 9;
    if !fits || !digits(whole) || !digits(fraction) || text.ends_with('.') {
        return None;
    }
    let mantissa = format!("{whole}{fraction}").parse::<u128>().ok()?;
    Some((mantissa, 10u128.pow(fraction.len() as u32)))
}

/// Splits text such as `1.5 ms` into its leading number and its trimmed unit.
pub fn split_unit(text: &str) -> (&str, &str) {
    let at = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    (&text[..at], text[at..].trim())
}

/// Parses a duration such as `30min`, `1h 5min`, `1h5min`, `1.5s`, `15m` or `2 hours`.
///
/// # Errors
///
/// Returns an error if `text` is empty, a number or unit is missing or invalid, or the duration
/// exceeds 100 years.
pub fn duration(text: &str) -> Parsed<SimDuration> {
    let mut total: u128 = 0;
    // A unit ends where the next number begins.
    let mut after_letter = false;
    let ends = text.char_indices().filter(|(_, c)| {
        std::mem::replace(&mut after_letter, c.is_alphabetic()) && c.is_ascii_digit()
    });
    let ends: Vec<usize> = ends.map(|(at, _)| at).chain([text.len()]).collect();
    let begins = std::iter::once(0).chain(ends.iter().copied());
    let pieces = begins.zip(&ends).map(|(from, &until)| &text[from..until]);
    let mut parts = pieces.flat_map(str::split_whitespace).peekable();
    if parts.peek().is_none() {
        return parse_error("the duration is empty");
    }
    while let Some(part) = parts.next() {
        let (number, mut unit) = split_unit(part);
        if unit.is_empty() {
            // A space may separate the unit from its number.
            unit = parts.next_if(|next| next.chars().all(char::is_alphabetic)).unwrap_or("");
        }
        let Some((mantissa, scale)) = decimal(number) else {
            return parse_error(format!("`{part}` does not start with a number"));
        };
        if unit.is_empty() {
            let meant = (mantissa > 0).then(|| format!("{number}s"));
            return Err(ParseError { why: format!("`{part}` has no unit"), meant });
        }
        if unit == "M" {
            let why = "`M` could mean minutes or months".to_string();
            return Err(ParseError { why, meant: Some(text.replace('M', "min")) });
        }
        let lower = unit.to_lowercase();
        let known =
            UNITS.iter().find(|(name, _, other)| *name == lower || other.contains(&&*lower));
        let Some(&(_, size, _)) = known else {
            return parse_error(format!("unknown unit of time `{unit}`"));
        };
        total += mantissa * u128::from(size) / scale;
        if total > DURATION_MAX_NS {
            return parse_error("the maximum is 100 years");
        }
    }
    Ok(SimDuration(total as u64))
}

/// Parses a duration in scenario syntax, such as `30min`, `1h 5min` or `1.5s`.
///
/// # Errors
///
/// Returns a short message, with a suggested correction if possible, if `text` is not a valid
/// duration.
pub fn parse_duration(text: &str) -> Result<SimDuration, String> {
    duration(text).map_err(|error| match error.meant {
        Some(meant) => format!("{} (did you mean `{meant}`?)", error.why),
        None => error.why,
    })
}
