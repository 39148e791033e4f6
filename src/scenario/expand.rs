//! Name templates.
//!
//! `client-{1..200}` expands to two hundred names. `{01..20}` keeps leading zeros, `{north,south}`
//! lists words, and `{1..5,8}` combines ranges and lists. Several brace groups form a Cartesian
//! product in which the last group varies fastest.

use super::values::ParseError;

/// The maximum number of names that one template may expand to.
pub const NAMES_MAX: usize = 1_000_000;
/// The maximum number of bytes that a template, or a whole scenario, may expand to.
pub(crate) const TEXT_BYTES_MAX: usize = 64 << 20;
/// The maximum number of brace groups in a template. Each group copies all names once.
const GROUPS_MAX: usize = 16;
/// The maximum width to which the numbers of a range are padded with zeros.
const DIGITS_MAX: usize = 64;

/// A name produced by expanding a template.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExpandedName {
    /// The name with all brace groups substituted.
    pub name: String,
    /// The value of the first brace group, which replaces `{n}` in the entry's other strings. Empty
    /// if the template has no braces.
    pub number: String,
}

/// Expands a template into its names, in order.
///
/// # Errors
///
/// Fails if braces are unmatched, nested or empty, if a range is invalid, or if there would be more
/// than [`NAMES_MAX`] names, 64 MiB of text or 16 brace groups.
pub fn expand(template: &str) -> Result<Vec<ExpandedName>, ParseError> {
    let bad = |why: String| ParseError { why, meant: None };
    let mut names = vec![ExpandedName { name: String::new(), number: String::new() }];
    let mut rest = template;
    if template.matches('{').count() > GROUPS_MAX {
        return Err(bad(format!("a template can have at most {GROUPS_MAX} pairs of braces")));
    }
    let names_max = NAMES_MAX.min(TEXT_BYTES_MAX / longest(template).max(1));
    while let Some(open) = rest.find(['{', '}']) {
        let (before, inner) = (&rest[..open], &rest[open + 1..]);
        let close = inner.find(['{', '}']);
        let (true, Some(close)) = (rest[open..].starts_with('{'), close) else {
            return Err(bad(format!("`{}` has no matching brace", &rest[open..=open])));
        };
        if inner[close..].starts_with('{') {
            return Err(bad("braces cannot be nested".to_string()));
        }
        let words = expand_group(&inner[..close], names_max).map_err(bad)?;
        if names.len().saturating_mul(words.len()) > names_max {
            return Err(bad(too_many(names_max)));
        }
        let longer = |made: &ExpandedName, word: &String| ExpandedName {
            name: format!("{}{before}{word}", made.name),
            number: if made.number.is_empty() { word } else { &made.number }.to_string(),
        };
        names = names.iter().flat_map(|made| words.iter().map(|word| longer(made, word))).collect();
        rest = &inner[close + 1..];
    }
    for made in &mut names {
        made.name.push_str(rest);
    }
    Ok(names)
}

/// Returns the number of names in a template without creating them, or `None` if it is invalid.
pub(crate) fn size(template: &str) -> Option<usize> {
    if template.matches('{').count() > GROUPS_MAX {
        return None;
    }
    let mut parts = template.split('{');
    parts.next().filter(|fixed| !fixed.contains('}'))?;
    parts.try_fold(1usize, |size, part| {
        let (inner, _) = part.split_once('}').filter(|(_, fixed)| !fixed.contains('}'))?;
        let words = inner.split(',').map(|word| match word.split_once("..") {
            Some((low, high)) => {
                let (from, to, _) = parse_range(low, high, inner).ok()?;
                Some((to - from) as usize + 1)
            }
            None => (!word.trim().is_empty()).then_some(1),
        });
        size.checked_mul(words.sum::<Option<usize>>()?).filter(|size| *size <= NAMES_MAX)
    })
}

/// Returns an upper bound on the length in bytes of the names of a template.
pub(crate) fn longest(template: &str) -> usize {
    let word = |word: &str| word.split("..").map(str::len).max().unwrap_or(0);
    let parts = template.split(['{', '}']).enumerate();
    let lengths = parts.map(|(index, part)| match index % 2 {
        0 => part.len(),
        _ => part.split(',').map(word).max().unwrap_or(0),
    });
    lengths.sum()
}

/// Returns `true` if `name` is one of the names of the valid template `template`.
pub(crate) fn covers(template: &str, name: &str) -> bool {
    let Some((fixed, rest)) = template.split_once('{') else { return template == name };
    let (Some(name), Some((inner, rest))) = (name.strip_prefix(fixed), rest.split_once('}')) else {
        return false;
    };
    inner.split(',').map(str::trim).any(|word| match word.split_once("..") {
        None => name.strip_prefix(word).is_some_and(|name| covers(rest, name)),
        Some((low, high)) => parse_range(low, high, inner).is_ok_and(|(from, to, width)| {
            (1..=name.bytes().take_while(u8::is_ascii_digit).count()).any(|length| {
                let (digits, name) = name.split_at(length);
                let fits = |n: u32| (from..=to).contains(&n) && format!("{n:0width$}") == digits;
                digits.parse().is_ok_and(fits) && covers(rest, name)
            })
        }),
    })
}

/// Returns `false` if the text before the first brace shows that two templates have no name in
/// common. This is much cheaper than expanding a large template.
pub(crate) fn may_overlap(a: &str, b: &str) -> bool {
    let fixed = |template: &str| template.find('{').unwrap_or(template.len());
    let common = fixed(a).min(fixed(b));
    a.as_bytes()[..common] == b.as_bytes()[..common]
}

/// Returns `true` if two templates have a name in common. Expands at most the smaller one.
pub(crate) fn overlaps(a: &str, b: &str) -> bool {
    let (a, b) = if size(a) <= size(b) { (a, b) } else { (b, a) };
    let has_common_name =
        || expand(a).is_ok_and(|names| names.iter().any(|it| covers(b, &it.name)));
    a == b || (may_overlap(a, b) && has_common_name())
}

/// Returns a valid template without its brace groups, such as `client`, for use in legends. If
/// nothing remains, returns the first word in the braces.
pub fn label(template: &str) -> String {
    let label: String = template.split(['{', '}']).step_by(2).collect();
    match label.trim_matches(['-', '_', ' ', '.']) {
        "" => template.split(['{', '}', ',', '.']).nth(1).unwrap_or_default().to_string(),
        label => label.to_string(),
    }
}

/// Returns `true` if `name` matches `pattern`, in which `*` matches any text.
pub fn matches(pattern: &str, name: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == name };
    let Some(left) = name.strip_prefix(first) else { return false };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let skip_past = |left, part| Some(str::split_once(left, part)?.1);
    middle.split('*').try_fold(left, skip_past).is_some_and(|left| left.ends_with(last))
}

fn too_many(names_max: usize) -> String {
    let long = if names_max < NAMES_MAX { " of this length" } else { "" };
    format!("a template can have at most {names_max} names{long}")
}

fn expand_group(inner: &str, names_max: usize) -> Result<Vec<String>, String> {
    let mut words = Vec::new();
    for part in inner.split(',').map(str::trim) {
        match part.split_once("..") {
            Some((low, high)) => {
                let (from, to, width) = parse_range(low, high, inner)?;
                let numbers = (from..=to).take(names_max + 1 - words.len());
                words.extend(numbers.map(|n| format!("{n:0width$}")));
            }
            None if part.is_empty() => {
                return Err(format!("`{{{inner}}}` has an empty item; write {{1..200}}"));
            }
            None => words.push(part.to_string()),
        }
        if words.len() > names_max {
            return Err(too_many(names_max));
        }
    }
    Ok(words)
}

/// Returns the first and last number of a range, and the width to which numbers are padded.
fn parse_range(low: &str, high: &str, inner: &str) -> Result<(u32, u32, usize), String> {
    let (low, high) = (low.trim(), high.trim());
    let (Ok(from), Ok(to)) = (low.parse::<u32>(), high.parse::<u32>()) else {
        return Err(format!("`{{{inner}}}` is not a range of numbers; write {{1..200}}"));
    };
    if from > to {
        return Err(format!("the range `{{{inner}}}` ends before it starts"));
    }
    if (to - from) as usize >= NAMES_MAX {
        return Err(too_many(NAMES_MAX));
    }
    if low.len() > DIGITS_MAX {
        return Err(format!("a number in a range can have at most {DIGITS_MAX} digits"));
    }
    let width = if low.starts_with('0') && low.len() > 1 { low.len() } else { 0 };
    Ok((from, to, width))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlaps_are_found_without_expanding_if_possible() {
        assert!(overlaps("pc-{5..9}", "pc-{1..5}") && overlaps("pc-7", "pc-{1..9}"));
        assert!(!overlaps("pc-{6..9}", "pc-{1..5}") && !may_overlap("a-{1..9}", "b-{1..9}"));
        let too_large = "pc-{1..999999}-{1..999999}";
        assert!(expand(too_large).is_err() && overlaps(too_large, too_large));
    }

    fn names(template: &str) -> Vec<String> {
        expand(template).unwrap().into_iter().map(|e| e.name).collect()
    }

    #[test]
    fn templates_expand_in_order() {
        assert_eq!(names("client"), ["client"]);
        assert_eq!(names("client-{9..11}"), ["client-9", "client-10", "client-11"]);
        assert_eq!(names("{n,s}-{01..02}x"), ["n-01x", "n-02x", "s-01x", "s-02x"]);
        assert_eq!(expand("{n,s}-{1..2}").unwrap()[3].number, "s");
        assert_eq!(names("d{1..2,07,x}"), ["d1", "d2", "d07", "dx"]);
        assert_eq!(label("{anna,bert}"), "anna");
        assert_eq!(label("client-{1..9}"), "client");
        for bad in ["a{", "a}", "a{}", "a{1..", "a{2..1}", "a{x..y}", "a{{1..2}}", "a{1..9999999}"]
        {
            assert!(expand(bad).is_err(), "{bad} passed");
        }
    }

    #[test]
    fn size_and_membership_agree_with_expansion() {
        for template in ["a", "a{9..11}", "{n,s}-{01..12}x", "d{1..2,07,x}{1..11}"] {
            assert_eq!(size(template), Some(names(template).len()));
            assert!(names(template).iter().all(|name| covers(template, name)));
        }
        assert!(
            !covers("a{1..9}", "a01") && !covers("a{1..9}", "a10") && !covers("a{01..9}", "a1")
        );
        assert_eq!(["a{", "a}", "a{}", "a{2..1}"].map(size), [None; 4]);
    }

    #[test]
    fn patterns_match_like_a_shell() {
        assert!(matches("client-*", "client-7") && matches("*", "x") && matches("a*c*", "abcd"));
        assert!(!matches("client-*", "disk-7") && !matches("a*a", "a") && matches("a*a", "aba"));
    }
}
