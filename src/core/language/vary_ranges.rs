//! Ranges of values in `vary` and `--vary`, such as `5min..30min step 5min`.
//!
//! For some keys, `5ms..50ms` is a single value from which each run draws at random. A range of
//! values therefore needs the word `step`. Only integers may omit it, because no key accepts a
//! random range of integers.

use crate::diagnose::{Basis, Diagnostic, Diagnostics};
use crate::document::{Item, Toml};
use crate::grammar::Kind;
use crate::values::{self, BANDWIDTHS, SIZES};
use winstorm_base::SimDuration;
use winstorm_base::parse::decimal;

/// The maximum number of varied values in one scenario. Each is checked as a whole scenario.
pub const VALUES_MAX: usize = 1000;
/// The number of values from ranges after which no further range is expanded, and the file is
/// rejected. It exceeds [`VALUES_MAX`], because options and including files can remove varied paths.
pub const EXPANDED_MAX: usize = 10 * VALUES_MAX;
const BILLION: u64 = 1_000_000_000;

/// A type of value that can form a range: how to convert it to an integer, and back.
type Scale = (fn(&str) -> Option<u64>, fn(u64) -> Toml);

const INTEGERS: Scale = (
    |text| u64::try_from(text.parse::<i64>().ok()?).ok(),
    |number| Toml::Integer(i64::try_from(number).ok()),
);

const SCALES: [Scale; 6] = [
    INTEGERS,
    (
        |text| Some(values::duration(text).ok()?.0),
        |ns| Toml::Text(SimDuration(ns).to_exact_string()),
    ),
    (|text| Some(values::time(text).ok()?.0), time),
    (
        |text| {
            let (mantissa, scale) = decimal(text.strip_suffix('%')?.trim())?;
            u64::try_from(mantissa * (u128::from(BILLION) / scale)).ok()
        },
        |billionths| Toml::Text(format!("{}{}%", billionths / BILLION, fraction(billionths))),
    ),
    (
        |text| values::bandwidth(text).ok(),
        |bits| in_largest_unit(bits, BANDWIDTHS.map(|(unit, size, _)| (unit, size))),
    ),
    (|text| values::size(text).ok(), |bytes| in_largest_unit(bytes, SIZES)),
];

/// Replaces each range in `node`, the values of a varied path, by the values that it stands for.
/// `kinds` are the kinds of value that the path accepts. `expanded` counts the values that the
/// ranges of the file have produced.
pub fn expand_ranges(node: &mut Item, kinds: &[Kind], expanded: &mut usize, out: &mut Diagnostics) {
    let is_array = matches!(node.value, Toml::List(_));
    let mut all = Vec::new();
    let mut has_range = false;
    for item in node.items() {
        let text = if *expanded <= EXPANDED_MAX { item.text() } else { None };
        let Some(range) = text.and_then(|text| values_of(text, kinds)) else {
            all.push(item.clone());
            continue;
        };
        has_range = true;
        match range {
            Ok(values) => {
                *expanded += values.len();
                if values.len() == 1 {
                    let warning = Diagnostic::new(item.span, "this range has only one value");
                    out.warn(warning.hint("the step is larger than the range"));
                }
                all.extend(values.into_iter().map(|value| Item { span: item.span, value }))
            }
            Err(why) => {
                let error = Diagnostic::new(item.span, "invalid range of values").hint(why);
                out.add(error.based_on(Basis::Value));
            }
        }
    }
    if has_range {
        if let ([], [first, ..]) = (&all[..], node.items()) {
            // At this location, the error about the range suppresses one about the empty array.
            node.span = first.span;
        }
        node.value = Toml::List(all);
    } else if let ([only], true) = (&all[..], is_array)
        && let Some(text) = only.text().filter(|text| text.contains(".."))
        && values::quantity(text).is_some()
        && kinds.iter().any(Kind::is_range)
    {
        let message = format!("`{text}` is a single value: a range from which each run draws");
        let hint = format!("to try several values, write \"{text} step SIZE\"");
        out.warn(Diagnostic::new(only.span, message).hint(hint));
    }
}

/// Returns the values of the range `text`, or `None` if `text` is an ordinary value.
fn values_of(text: &str, kinds: &[Kind]) -> Option<Result<Vec<Toml>, String>> {
    let lower = text.to_ascii_lowercase();
    let split =
        |word: &str| lower.find(word).map(|at| (&text[..at], Some(&text[at + word.len()..])));
    let (range, step) = split(" step ").or(split(" by ")).unwrap_or((text, None));
    let (first, last) = range.split_once("..")?;
    let is_count = |kind: &Kind| matches!(kind, Kind::Number(..) | Kind::Amount | Kind::Limit);
    let scales: &[Scale] = match step {
        _ if matches!(kinds, [Kind::Text | Kind::Verbatim]) => return None,
        Some(_) => &SCALES,
        None if kinds.iter().any(is_count) => &[INTEGERS],
        None => return None,
    };
    let parts = [first, last, step.unwrap_or("1")].map(str::trim);
    let parsed = scales.iter().find_map(|(parse, write)| {
        Some((parse(parts[0])?, parse(parts[1])?, parse(parts[2])?, write))
    });
    Some(match parsed {
        None => Err("write FIRST..LAST step SIZE with three values of the same kind".into()),
        Some((_, _, 0, _)) => Err("the step must be greater than zero".into()),
        Some((first, last, ..)) if first > last => Err("the range ends before it starts".into()),
        Some((first, last, step, write)) => match (last - first) / step {
            steps if steps >= VALUES_MAX as u64 => Err(format!(
                "the range has {} values, but a sweep can have at most {VALUES_MAX}",
                u128::from(steps) + 1
            )),
            steps => Ok((0..=steps).map(|n| write(first + n * step)).collect()),
        },
    })
}

fn in_largest_unit(amount: u64, units: [(&str, u64); 4]) -> Toml {
    let unit = units.into_iter().find(|(_, size)| amount.is_multiple_of(*size));
    let (unit, size) = unit.expect("the smallest unit has size 1");
    Toml::Text(format!("{}{unit}", amount / size))
}

/// Formats a time as `09:15`, with days and seconds only where needed.
fn time(ns: u64) -> Toml {
    let (minutes, rest) = (ns / (60 * BILLION), ns % (60 * BILLION));
    let days = if minutes >= 1440 { format!("{}d ", minutes / 1440) } else { String::new() };
    let seconds =
        if rest > 0 { format!(":{:02}{}", rest / BILLION, fraction(rest)) } else { String::new() };
    Toml::Text(format!("{days}{:02}:{:02}{seconds}", minutes / 60 % 24, minutes % 60))
}

/// Returns the decimal places of a number of billionths, such as `.25`, or nothing for an integer.
fn fraction(billionths: u64) -> String {
    format!(".{:09}", billionths % BILLION).trim_end_matches('0').trim_end_matches('.').into()
}
