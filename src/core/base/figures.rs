//! Human-readable formatting of numbers: durations in a suitable unit, and counts with thousands
//! separators.
//!
//! Metrics carry their unit as a string. Units known to [`seconds_per`] are durations, which are
//! displayed in the unit that suits their size.

/// Returns the length of `unit` in seconds, or `None` if it is not a unit of time.
pub fn seconds_per(unit: &str) -> Option<f64> {
    match unit {
        "ns" => Some(1e-9),
        "us" | "µs" => Some(1e-6),
        "ms" => Some(1e-3),
        "s" => Some(1.0),
        "min" => Some(60.0),
        "h" => Some(3600.0),
        "d" => Some(86_400.0),
        _ => None,
    }
}

/// Formats a value with its unit, as in `4.5 s`, `99.98 %`, `12,345 names` or `3`.
///
/// A non-finite value means that nothing was measured, and is formatted as `-`.
pub fn value(v: f64, unit: &str) -> String {
    if !v.is_finite() {
        return "-".to_string();
    }
    if let Some(scale) = seconds_per(unit) {
        return duration(v * scale);
    }
    match unit {
        "%" => format!("{} %", percent(v)),
        "1" | "" => number(v),
        // Units such as `packets` are stored in the plural.
        _ if v == 1.0 => format!("1 {}", unit.trim_end_matches('s')),
        _ => format!("{} {unit}", number(v)),
    }
}

/// Formats the value of a metric. A duration, percentage or size has its unit. A count has none,
/// because the title of its metric names what is counted.
pub fn metric_value(v: f64, unit: &str) -> String {
    let has_unit = seconds_per(unit).is_some() || matches!(unit, "%" | "bytes");
    value(v, if has_unit { unit } else { "1" })
}

/// Formats a count with a singular or plural noun, as in `1 run`, `12,345 runs` or `2 addresses`.
pub fn pluralize(n: u64, thing: &str) -> String {
    let ending = match n {
        1 => "",
        _ if thing.ends_with('s') => "es",
        _ => "s",
    };
    format!("{} {thing}{ending}", grouped(n))
}

/// Joins the first four items with commas, followed by the number of remaining items, if any.
pub fn abbreviate_list(all: impl IntoIterator<Item = impl ToString>) -> String {
    let mut all = all.into_iter();
    let first: Vec<String> = all.by_ref().take(4).map(|one| one.to_string()).collect();
    match all.count() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}

/// Formats a duration in seconds using at most two units, as in `750 ms`, `4.5 s`, `31 min`,
/// `1 h 15 min` or `3 d 4 h`.
pub fn duration(seconds: f64) -> String {
    if !seconds.is_finite() {
        return "-".to_string();
    }
    if seconds < 0.0 {
        return format!("-{}", duration(-seconds));
    }
    if seconds == 0.0 {
        return "0 s".to_string();
    }
    for (limit, scale, unit) in
        [(0.999_5e-6, 1e9, "ns"), (0.999_5e-3, 1e6, "µs"), (0.999_5, 1e3, "ms")]
    {
        if seconds < limit {
            return format!("{} {unit}", significant(seconds * scale));
        }
    }
    if seconds < 59.95 {
        return format!("{} s", significant(seconds));
    }
    let whole = seconds.round() as u64;
    if whole < 3600 {
        return format_two_units(whole / 60, "min", whole % 60, "s");
    }
    let minutes = (seconds / 60.0).round() as u64;
    if minutes < 48 * 60 {
        return format_two_units(minutes / 60, "h", minutes % 60, "min");
    }
    let hours = (seconds / 3600.0).round() as u64;
    format_two_units(hours / 24, "d", hours % 24, "h")
}

fn format_two_units(large: u64, large_unit: &str, small: u64, small_unit: &str) -> String {
    let rest = if small == 0 { String::new() } else { format!(" {small} {small_unit}") };
    format!("{large} {large_unit}{rest}")
}

/// Formats a number with three significant digits and no trailing zeros, as in `4.5`, `12.3` or
/// `750`.
fn significant(v: f64) -> String {
    let text = match v {
        v if v >= 99.95 => format!("{v:.0}"),
        v if v >= 9.995 => format!("{v:.1}"),
        _ => format!("{v:.2}"),
    };
    trim_zeros(&text).to_string()
}

/// Formats a percentage without ever rounding up to 100, so that `99.98` is not mistaken for
/// complete success.
pub fn percent(v: f64) -> String {
    // The tolerance keeps 8.2, whose product with 100 is just below 820, from becoming 8.19.
    let hundredths = (v * 100.0 + 1e-9).floor().clamp(0.0, 9999.0);
    let shown = if v < 100.0 { hundredths / 100.0 } else { v };
    if v > 0.0 && shown == 0.0 {
        return "< 0.01".to_string();
    }
    trim_zeros(&format!("{shown:.2}")).to_string()
}

/// Formats a number with thousands separators.
///
/// Values of 1,000 or more are rounded to whole numbers. Smaller values keep at most three
/// significant digits.
pub fn number(v: f64) -> String {
    match v {
        _ if !v.is_finite() => "-".to_string(),
        _ if v < 0.0 => format!("-{}", number(-v)),
        _ if v >= 1e15 => format!("{v:.3e}"),
        _ if v >= 1000.0 || v.fract() == 0.0 => grouped(v.round() as u64),
        _ if v >= 1.0 => significant(v),
        _ if v >= 0.001 => trim_zeros(&format!("{v:.3}")).to_string(),
        _ => format!("{v:.1e}"),
    }
}

/// Formats an estimate with two significant digits, as in `0.044`, `2.8` or `1,100`.
pub fn two_digits(v: f64) -> String {
    number(format!("{v:.1e}").parse().expect("a float can be read again"))
}

/// Formats an integer with thousands separators, as in `12,345,678`.
pub fn grouped(n: u64) -> String {
    let digits = n.to_string();
    let mut out = String::with_capacity(digits.len() + digits.len() / 3);
    for (i, digit) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

fn trim_zeros(text: &str) -> &str {
    if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.') } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_use_the_unit_that_fits() {
        let cases = [
            (0.0, "0 s"),
            (2e-7, "200 ns"),
            (0.000_02, "20 µs"),
            (0.75, "750 ms"),
            (0.9999, "1 s"),
            (4.5, "4.5 s"),
            (12.34, "12.3 s"),
            (59.97, "1 min"),
            (1860.0, "31 min"),
            (1861.0, "31 min 1 s"),
            (3599.7, "1 h"),
            (4500.0, "1 h 15 min"),
            (86_400.0, "24 h"),
            (2.0 * 86_400.0 + 7200.0, "2 d 2 h"),
            (f64::NAN, "-"),
        ];
        for (seconds, text) in cases {
            assert_eq!(duration(seconds), text, "{seconds} s");
        }
    }

    #[test]
    fn a_percentage_below_a_hundred_never_reads_as_a_hundred() {
        assert_eq!(value(99.9999, "%"), "99.99 %");
        assert_eq!(value(100.0, "%"), "100 %");
        assert_eq!(value(8.2, "%"), "8.2 %");
        assert_eq!(value(0.0001, "%"), "< 0.01 %");
        assert_eq!(value(0.0, "%"), "0 %");
    }

    #[test]
    fn values_carry_their_unit() {
        assert_eq!(value(4500.0, "ms"), "4.5 s");
        assert_eq!(value(1_234_567.0, "1"), "1,234,567");
        assert_eq!(value(12.5, "names"), "12.5 names");
        assert_eq!(value(1.0, "lookups"), "1 lookup");
        assert_eq!(value(f64::NAN, "s"), "-");
        assert_eq!(value(2.0, "d"), "2 d");
        assert_eq!(number(0.25), "0.25");
        assert_eq!([1, 2].map(|n| pluralize(n, "address")), ["1 address", "2 addresses"]);
        assert_eq!(number(1234.5), "1,235");
    }
}
