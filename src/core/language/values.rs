//! Parsers for values with units: durations, times of day, probabilities, bandwidths, sizes and
//! addresses.
//!
//! All arithmetic uses integers. An error states what was expected, and suggests a correction where
//! one is evident.

use super::limits::{Amount, LimitValue};
use chrono::{Datelike, NaiveDate};
use std::net::Ipv4Addr;
use winstorm_base::parse::{Parsed, decimal, parse_error, split_unit};
use winstorm_base::{DurationRange, Odds, Prefix, SimDuration, SimTime};

pub use winstorm_base::parse::{ParseError, duration};

/// Returns `true` if `text` is a valid reference to the source that documents a failure.
///
/// The reference is normally a Knowledge Base article number: Q followed by five or six digits. A
/// section or note of a specification (`RAIW-3.1.4.3`) and a release that had the failure
/// (`Samba-1.9.17`) are also accepted.
pub fn is_article(text: &str) -> bool {
    if let Some(("RAIW" | "BRWS" | "NBTE" | "Samba", section)) = text.split_once('-') {
        return section.split('.').all(|n| !n.is_empty() && n.bytes().all(|b| b.is_ascii_digit()));
    }
    text.strip_prefix('Q').is_some_and(|digits| {
        (5..=6).contains(&digits.len()) && digits.bytes().all(|b| b.is_ascii_digit())
    })
}

/// The shortest allowed repetition interval. A run would barely advance with a shorter one.
const INTERVAL_MIN: SimDuration = SimDuration::from_millis(1);

/// Parses the interval of a repeating event.
///
/// # Errors
///
/// Returns an error if `text` is not a duration of at least 1 ms.
pub fn interval(text: &str) -> Parsed<SimDuration> {
    match duration(text)? {
        d if d.is_zero() => parse_error("the duration must be greater than zero"),
        d if d < INTERVAL_MIN => parse_error("the minimum is 1ms"),
        d => Ok(d),
    }
}

/// Parses a duration range such as `20ms..40ms`, or a single duration.
///
/// # Errors
///
/// Returns an error if either end is invalid or the range is reversed.
pub fn range(text: &str) -> Parsed<DurationRange> {
    let (low, high) = text.split_once("..").unwrap_or((text, text));
    let (low, high) = (duration(low)?, duration(high)?);
    if low > high {
        let meant = Some(format!("{}..{}", high.to_exact_string(), low.to_exact_string()));
        return Err(ParseError { why: "the range ends before it starts".to_string(), meant });
    }
    Ok(DurationRange { low, high })
}

/// Parses a signed duration such as `+2h` or `-30min` into nanoseconds.
///
/// # Errors
///
/// Returns an error if the text after the sign is not a duration.
pub fn signed(text: &str) -> Parsed<i64> {
    let (sign, rest) = sign(text.trim());
    let ns = duration(rest)?.0 as i64; // at most 100 years, well within an i64
    Ok(sign * ns)
}

fn sign(text: &str) -> (i64, &str) {
    text.strip_prefix('-').map_or((1, text.strip_prefix('+').unwrap_or(text)), |rest| (-1, rest))
}

/// Parses a range such as `-2s..+2s`, or a single signed duration, into nanoseconds.
///
/// # Errors
///
/// Returns an error if either end is invalid or the range is reversed.
pub fn signed_range(text: &str) -> Parsed<(i64, i64)> {
    pair(text, "the range ends before it starts", signed)
}

/// Parses a clock drift such as `+50ppm` or `-20ppm..20ppm` into a range in parts per billion.
///
/// # Errors
///
/// Returns an error if either end is malformed or exceeds 100,000 ppm, or the range is reversed.
pub fn drift_range(text: &str) -> Parsed<(i64, i64)> {
    pair(text, "the range ends before it starts", |text| {
        let text = text.trim();
        let Some(number) = text.strip_suffix("ppm") else {
            return parse_error("expected the unit `ppm`");
        };
        let (sign, digits) = sign(number);
        match decimal(digits.trim()) {
            Some((mantissa, scale)) if mantissa <= 100_000 * scale => {
                Ok(sign * (mantissa * 1000 / scale) as i64)
            }
            Some(_) => parse_error("the maximum drift is 100000ppm"),
            None => parse_error(format!("`{digits}` is not a number")),
        }
    })
}

/// Parses `low..high`, or a single value for both ends. `backwards` is the error message for a
/// reversed range.
fn pair<T: Ord>(text: &str, backwards: &str, one: impl Fn(&str) -> Parsed<T>) -> Parsed<(T, T)> {
    let (low, high) = text.split_once("..").unwrap_or((text, text));
    let (low, high) = (one(low)?, one(high)?);
    if low > high { parse_error(backwards) } else { Ok((low, high)) }
}

/// Parses a time such as `09:00`, `09:00:30` or `2d 09:00`, or a duration since the start of the
/// run.
///
/// # Errors
///
/// Returns an error if the day count, time of day or duration is invalid.
pub fn time(text: &str) -> Parsed<SimTime> {
    let text = text.trim();
    if !text.contains(':') {
        return Ok(SimTime::ZERO + duration(text)?);
    }
    refuse_12_hour_clock(text)?;
    let (days, clock) = match text.rsplit_once(' ') {
        None => (SimDuration::ZERO, text),
        Some((days, clock)) => match days.trim().strip_suffix('d').map(|n| n.trim().parse::<u64>())
        {
            Some(Ok(n)) if n < 36_525 => (SimDuration::from_days(n), clock),
            _ => return parse_error(format!("`{days}` is not a number of days such as `2d`")),
        },
    };
    Ok(SimTime::ZERO + days + time_of_day(clock)?)
}

/// Parses a time range such as `09:00..10:00`, or a single time.
///
/// # Errors
///
/// Returns an error if either end is invalid or the range is reversed.
pub fn time_range(text: &str) -> Parsed<(SimTime, SimTime)> {
    pair(text, "the range ends before it starts", time).map_err(|error| {
        // A range such as `22:00..04:00` is meant to end on the next day.
        let meant = text.split_once("..").and_then(|(low, high)| {
            let next_day = time(low).ok()?.0 / SimDuration::from_days(1).0 + 1;
            time_of_day(high).ok().map(|_| format!("{low}..{next_day}d {}", high.trim()))
        });
        ParseError { meant: meant.or(error.meant), ..error }
    })
}

/// Parses a time of day such as `02:00` or `02:00:30` into the time since midnight.
///
/// # Errors
///
/// Returns an error if a field is not a number or is out of range.
pub fn time_of_day(text: &str) -> Parsed<SimDuration> {
    refuse_12_hour_clock(text)?;
    let mut parts = text.trim().splitn(3, ':');
    let mut field = |name: &str, limit: u128| -> Parsed<u128> {
        let part = parts.next().unwrap_or("0");
        match decimal(part) {
            Some((n, 1)) if n < limit => Ok(n),
            Some((n, 1)) => parse_error(format!("{name} {n} is out of range")),
            _ => parse_error(format!("`{part}` is not a valid {name}")),
        }
    };
    let (hours, minutes) = (field("hour", 24)?, field("minute", 60)?);
    let seconds = parts.next().unwrap_or("0");
    match decimal(seconds) {
        Some((n, scale)) if n < 60 * scale => {
            let ns = n * 1_000_000_000 / scale;
            Ok(SimDuration(((hours * 60 + minutes) * 60_000_000_000 + ns) as u64))
        }
        _ => parse_error(format!("`{seconds}` is not a valid number of seconds")),
    }
}

/// Parses a range of times of day such as `07:00..09:00`, or a single time, into the times since the
/// midnight before its start. The end of `23:00..01:00` is thus 25 hours. `24:00` is the same as `00:00`.
///
/// # Errors
///
/// Returns an error if either end is not a time of day.
pub fn time_of_day_range(text: &str) -> Parsed<DurationRange> {
    let read = |end: &str| match end.trim() {
        "24:00" | "24:00:00" => Ok(SimDuration::ZERO),
        end => time_of_day(end),
    };
    let (low, high) = text.split_once("..").unwrap_or((text, text));
    let (low, high) = (read(low)?, read(high)?);
    Ok(DurationRange {
        low,
        high: if high < low { high + SimDuration::from_days(1) } else { high },
    })
}

/// Fails for a time such as `2:00 PM`, and suggests the same time on the 24-hour clock.
fn refuse_12_hour_clock(text: &str) -> Parsed<()> {
    let lower = text.trim().to_ascii_lowercase();
    let half = |(suffix, offset)| Some((lower.strip_suffix(suffix)?.trim(), offset));
    let Some((clock, offset)) = [("am", 0), ("pm", 12)].into_iter().find_map(half) else {
        return Ok(());
    };
    let meant = clock.split_once(':').and_then(|(hour, rest)| {
        Some(format!("{:02}:{rest}", hour.parse::<u8>().ok()? % 12 + offset))
    });
    Err(ParseError { why: "times use the 24-hour clock".into(), meant })
}

/// Parses a probability such as `1/200` or `0.5%`.
///
/// # Errors
///
/// Returns an error if `text` is neither a ratio nor a percentage, exceeds 100%, or has too many
/// digits.
pub fn odds(text: &str) -> Parsed<Odds> {
    let text = text.trim();
    if let Some(number) = text.strip_suffix('%') {
        let Some((mantissa, scale)) = decimal(number.trim()) else {
            return parse_error(format!("`{number}` is not a number"));
        };
        return ratio(mantissa, scale * 100, "the maximum is 100%");
    }
    let Some((numerator, denominator)) = text.split_once('/') else {
        let meant = decimal(text).filter(|&(m, s)| m <= s && s > 1).map(|(m, s)| {
            let thousandths = m * 100_000 / s;
            let text = format!("{}.{:03}", thousandths / 1000, thousandths % 1000);
            format!("{}%", text.trim_end_matches('0').trim_end_matches('.'))
        });
        let why = "expected a ratio or a percentage".into();
        return Err(ParseError { why, meant });
    };
    match (numerator.trim().parse::<u32>(), denominator.trim().parse::<u32>()) {
        (Ok(_), Ok(0)) => parse_error("the denominator is zero"),
        (Ok(numerator), Ok(denominator)) => {
            ratio(numerator.into(), denominator.into(), "the ratio is greater than 1")
        }
        _ => parse_error(format!("`{text}` is not a ratio of two integers")),
    }
}

fn ratio(numerator: u128, denominator: u128, too_much: &str) -> Parsed<Odds> {
    if numerator > denominator {
        return parse_error(too_much);
    }
    let (mut a, mut b) = (numerator, denominator);
    while b > 0 {
        (a, b) = (b, a % b);
    }
    match (u32::try_from(numerator / a), u32::try_from(denominator / a)) {
        (Ok(numerator), Ok(denominator)) => Ok(Odds { numerator, denominator }),
        _ => parse_error("too many digits"),
    }
}

/// Parses a count, or a share written as a ratio or percentage.
///
/// # Errors
///
/// Returns an error if `text` is neither.
pub fn amount(text: &str) -> Parsed<Amount> {
    text.trim().parse().map(Amount::Count).or_else(|_| odds(text).map(Amount::Share))
}

/// Parses a duration, a percentage or a count.
///
/// # Errors
///
/// Returns an error if `text` is none of these.
pub fn limit(text: &str) -> Parsed<LimitValue> {
    if text.trim().ends_with('%') {
        return Ok(LimitValue::Share(odds(text)?));
    }
    text.trim().parse().map(LimitValue::Count).or_else(|_| duration(text).map(LimitValue::Duration))
}

/// The bandwidth units, largest first. Each entry holds the unit's symbol, its value in bits per
/// second, and other accepted spellings in lowercase.
pub const BANDWIDTHS: [(&str, u64, &[&str]); 4] = [
    ("Gbit/s", 1_000_000_000, &["gbit", "gbps", "gb/s", "gbit/s"]),
    ("Mbit/s", 1_000_000, &["mbit", "mbps", "mb/s", "mbit/s"]),
    ("kbit/s", 1_000, &["kbit", "kbps", "kb/s", "kbit/s"]),
    ("bit/s", 1, &["bps", "bit", "b/s", "bit/s"]),
];

/// The size units, largest first, each with its number of bytes.
pub const SIZES: [(&str, u64); 4] = [("GB", 1 << 30), ("MB", 1 << 20), ("KB", 1 << 10), ("B", 1)];

/// Parses a bandwidth such as `64kbit/s` into bits per second.
///
/// # Errors
///
/// Returns an error if the number or unit is invalid, or the bandwidth is zero or above 1000
/// Gbit/s.
pub fn bandwidth(text: &str) -> Parsed<u64> {
    let (number, unit) = split_unit(text.trim());
    let lower = unit.to_lowercase().replace("bits", "bit").replace("/sec", "/s");
    if unit.contains('B') && !lower.contains("bit") {
        return parse_error(format!(
            "`{unit}` could mean bytes; give the bandwidth in bits per second"
        ));
    }
    let Some(&(_, scale, _)) = BANDWIDTHS.iter().find(|(.., other)| other.contains(&&*lower))
    else {
        let right = BANDWIDTHS.iter().find(|(name, ..)| name[..1].eq_ignore_ascii_case(unit));
        let meant = right.map(|(right, ..)| format!("{number}{right}"));
        return Err(ParseError { why: format!("unknown unit of bandwidth `{unit}`"), meant });
    };
    match decimal(number).map(|(m, s)| m * u128::from(scale) / s) {
        Some(0) => parse_error("the bandwidth must be greater than zero"),
        Some(bits) if bits <= 1_000_000_000_000 => Ok(bits as u64),
        Some(_) => parse_error("the maximum is 1000Gbit/s"),
        None => parse_error(format!("`{number}` is not a number")),
    }
}

/// Parses a size such as `64KB` or `2GB` into bytes.
///
/// # Errors
///
/// Returns an error if the number or unit is invalid, or the size exceeds 2^50 bytes.
pub fn size(text: &str) -> Parsed<u64> {
    let (number, unit) = split_unit(text.trim());
    let upper = unit.to_uppercase().replace("BYTES", "B").replace("BYTE", "B").replace("IB", "B");
    let Some(&(name, scale)) = SIZES.iter().find(|(name, _)| *name == upper || name[..1] == upper)
    else {
        return parse_error(format!("unknown unit of size `{unit}`"));
    };
    if unit.len() <= 2 && unit.ends_with('b') {
        let meant = Some(format!("{number}{name}"));
        return Err(ParseError { why: format!("`{unit}` could mean bits"), meant });
    }
    match decimal(number).map(|(m, s)| m * u128::from(scale) / s) {
        Some(bytes) if bytes <= 1 << 50 => Ok(bytes as u64),
        Some(_) => parse_error("the maximum is 1048576GB"),
        None => parse_error(format!("`{number}` is not a number")),
    }
}

/// Parses a numeric value or range of any kind. Returns the lower bound, the upper bound and their
/// unit. The bounds are converted to the unit that metrics use for that kind of value, such as
/// seconds for a duration.
///
/// The result is used only in output tables; nothing in a run depends on it.
pub fn quantity(text: &str) -> Option<(f64, f64, &'static str)> {
    let one = |text: &str| {
        let share = |odds: Odds| f64::from(odds.numerator) * 100.0 / f64::from(odds.denominator);
        let kinds = [
            (text.parse().ok().filter(|number: &f64| number.is_finite()), "1"),
            (signed(text).ok().map(|ns| ns as f64 / 1e9), "s"),
            (time(text).ok().map(SimTime::as_secs_f64), "s"),
            (odds(text).ok().map(share), "%"),
            (bandwidth(text).ok().map(|bits| bits as f64), "bit/s"),
            (size(text).ok().map(|bytes| bytes as f64), "bytes"),
            (drift_range(text).ok().map(|(ppb, _)| ppb as f64 / 1e3), "ppm"),
        ];
        kinds.into_iter().find_map(|(number, unit)| Some((number?, unit)))
    };
    let (low, high) = text.split_once("..").unwrap_or((text, text));
    let ((low, unit), (high, other)) = (one(low.trim())?, one(high.trim())?);
    (unit == other).then_some((low, high, unit))
}

/// Parses an IPv4 address such as `10.1.0.7`.
///
/// # Errors
///
/// Returns an error if `text` is not a dotted-decimal address.
pub fn address(text: &str) -> Parsed<Ipv4Addr> {
    text.trim().parse().or_else(|_| parse_error(format!("`{text}` is not an IPv4 address")))
}

/// Parses a range such as `10.1.0.20..10.1.0.29` or `10.1.0.20 - 10.1.0.29` into its first and last
/// address. A single address is parsed as a range that starts and ends at that address.
pub fn address_range(text: &str) -> Option<(Ipv4Addr, Ipv4Addr)> {
    let ends = text.split_once("..").or_else(|| text.split_once(['-', '\u{2013}']));
    let (first, last) = ends.unwrap_or((text, text));
    address(first).ok().zip(address(last).ok())
}

/// Parses a network such as `10.1.0.0/24` or `10.1.0.0/255.255.255.0`.
///
/// # Errors
///
/// Returns an error if the address is invalid, the prefix length is missing or outside 8 to 30, or
/// host bits are set.
pub fn cidr(text: &str) -> Parsed<Prefix> {
    let Some((network, prefix)) = text.split_once('/').or_else(|| text.trim().split_once(' '))
    else {
        let meant = address(text).ok().map(|a| format!("{a}/24"));
        return Err(ParseError { why: "the prefix length is missing".into(), meant });
    };
    let network = address(network)?;
    let bits = match address(prefix).map(Ipv4Addr::to_bits) {
        Ok(mask) if mask.leading_ones() == mask.count_ones() => Some(mask.count_ones() as u8),
        Ok(_) => return parse_error("the one bits of a subnet mask must be contiguous"),
        Err(_) => prefix.trim().parse().ok(),
    };
    let prefix = bits.and_then(|bits| Prefix::new(network, bits));
    let Some(prefix) = prefix else { return parse_error("the prefix length must be from 8 to 30") };
    if prefix.network() != network {
        let meant = Some(prefix.to_string());
        return Err(ParseError {
            why: "the host bits of the address are not zero".to_string(),
            meant,
        });
    }
    Ok(prefix)
}

/// Parses a date such as `1998-03-02` or `1998-03-02 00:00` into seconds since 1970 (UTC).
///
/// # Errors
///
/// Returns an error if the date is invalid or outside 1980 to 2100, or a time other than midnight
/// is given.
pub fn calendar(text: &str) -> Parsed<u64> {
    let (date, clock) = text.trim().split_once([' ', 'T']).unwrap_or((text.trim(), "00:00"));
    let fields: Vec<i64> = date.split('-').filter_map(|f| f.parse().ok()).collect();
    let &[year, month, day] = fields.as_slice() else {
        return parse_error(format!("`{date}` is not a date such as 1998-03-02"));
    };
    if !(1980..=2100).contains(&year) || !(1..=12).contains(&month) || !(1..=31).contains(&day) {
        return parse_error("expected a valid date from 1980 to 2100");
    }
    let first = NaiveDate::from_ymd_opt(year as i32, month as u32, 1).expect("checked above");
    let Some(midnight) = first.with_day(day as u32) else {
        return parse_error(format!("{year}-{month:02} has {} days", first.num_days_in_month()));
    };
    // All times in the file count from this instant and are read as times of day, so it must be
    // midnight.
    if time_of_day(clock)?.secs() != 0 {
        let meant = Some(date.to_string());
        return Err(ParseError { why: "the first day must start at 00:00".into(), meant });
    }
    Ok(midnight.to_epoch_days() as u64 * 86_400)
}

/// Splits a version such as `nt40-sp3` into the release and the service pack, if one is named.
pub fn version(word: &str) -> (&str, Option<u8>) {
    word.split_once("-sp").map_or((word, None), |(release, sp)| (release, sp.parse().ok()))
}

/// Converts scenario text into part of a metric name: lowercase, with a dash for each run of
/// characters other than letters and digits.
pub fn slug(text: &str) -> String {
    let mut slug = String::with_capacity(text.len());
    let mut is_new_word = false;
    for c in text.to_lowercase().chars() {
        if c.is_alphanumeric() {
            if is_new_word && !slug.is_empty() {
                slug.push('-');
            }
            slug.push(c);
        }
        is_new_word = !c.is_alphanumeric();
    }
    slug
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exactly_formatted_duration_round_trips() {
        let durations =
            [0, 1, 1_050, 250_000_001, 4_500_000_000, 90_061_000_000_250].map(SimDuration);
        let texts = ["0s", "1ns", "1.05us", "250.000001ms", "4.5s", "1d 1h 1min 1.00000025s"];
        assert_eq!(durations.map(SimDuration::to_exact_string), texts);
        for (text, time) in texts.into_iter().zip(durations) {
            assert_eq!([duration(text), duration(&text.replace(' ', ""))], [Ok(time), Ok(time)]);
        }
    }

    #[test]
    fn durations_and_times_are_read_as_people_write_them() {
        assert_eq!(duration("1h 5min"), Ok(SimDuration::from_mins(65)));
        assert_eq!(duration("1.5s"), Ok(SimDuration::from_millis(1500)));
        assert_eq!(duration("2 d"), Ok(SimDuration::from_days(2)));
        assert_eq!(duration("30M").unwrap_err().meant.as_deref(), Some("30min"));
        assert_eq!(duration("30").unwrap_err().meant.as_deref(), Some("30s"));
        assert!(duration("").is_err() && duration("min").is_err() && duration("9999999d").is_err());
        assert_eq!(time("09:00:30").map(|t| t.to_string()), Ok("09:00:30.000".to_string()));
        assert_eq!(time("2d 09:00").map(|t| t.to_string()), Ok("2d 09:00:00.000".to_string()));
        assert!(time("24:00").is_err() && time("09:61").is_err());
        assert_eq!(range("20ms..40ms").map(|r| r.high), Ok(SimDuration::from_millis(40)));
        assert_eq!(duration("9h10min"), duration("9h 10min"));
        assert_eq!(duration("1d2h3min4.5s"), Ok(SimDuration(93_784_500_000_000)));
        for text in ["9h10m", "9 hours 10 Minutes", "550m", "33000sec"] {
            assert_eq!(duration(text), duration("9h 10min"), "{text}");
        }
        assert!(duration("h10min").is_err() && duration("10min9").is_err());
        assert_eq!(range("40ms..20ms").unwrap_err().meant.as_deref(), Some("20ms..40ms"));
        assert_eq!(signed("-30min"), Ok(-1_800_000_000_000));
        assert_eq!(drift_range("-20ppm..+50ppm"), Ok((-20_000, 50_000)));
        assert!(drift_range("100000.0ppm").is_ok() && drift_range("100000.9ppm").is_err());
        assert_eq!(calendar("1998-03-02 00:00"), Ok(888_796_800));
        let refused = calendar("1998-03-02 08:00").expect_err("no date");
        assert_eq!(refused.meant.as_deref(), Some("1998-03-02"));
        assert_eq!(calendar("2000-02-29"), Ok(951_782_400));
        assert!(calendar("1998-02-29").is_err() && calendar("2100-02-29").is_err());
        assert!(calendar("1998-04-31").is_err());
    }

    #[test]
    fn odds_sizes_and_addresses_are_exact() {
        assert_eq!(odds("0.5%"), Ok(Odds { numerator: 1, denominator: 200 }));
        assert_eq!(odds("2/400"), Ok(Odds { numerator: 1, denominator: 200 }));
        assert_eq!(odds("0%"), Ok(Odds { numerator: 0, denominator: 1 }));
        assert_eq!(odds("0.005").unwrap_err().meant.as_deref(), Some("0.5%"));
        assert!(odds("3/2").is_err() && odds("1/0").is_err() && odds("101%").is_err());
        assert_eq!(bandwidth("1.5Mbit/s"), Ok(1_500_000));
        assert_eq!(bandwidth("64k").unwrap_err().meant.as_deref(), Some("64kbit/s"));
        for text in ["1000000kbps", "1000Mbps", "1 Gbit", "1Gb/s", "1 Gbits/sec"] {
            assert_eq!(bandwidth(text), Ok(1_000_000_000), "{text}");
        }
        for text in ["64KB", "64kB", "64 KiB", "64K", "65536 bytes"] {
            assert_eq!(size(text), Ok(65_536), "{text}");
        }
        assert!(
            bandwidth("1MB/s").is_err()
                && ["64Kb", "64kb", "64"].iter().all(|text| size(text).is_err())
        );
        assert_eq!(cidr("10.1.0.0/255.255.255.0"), cidr("10.1.0.0/24"));
        assert_eq!(cidr("10.1.0.0 255.255.0.0"), cidr("10.1.0.0/16"));
        assert!(cidr("10.0.0.0/255.0.255.0").is_err());
        assert_eq!(address_range("10.1.0.1 - 10.1.0.9"), address_range("10.1.0.1..10.1.0.9"));
        assert_eq!(cidr("10.1.0.7/24").unwrap_err().meant.as_deref(), Some("10.1.0.0/24"));
        assert!(cidr("10.1.0.0/31").is_err() && cidr("10.1.0/24").is_err());
    }
}
