//! Name templates.
//!
//! `client-{1..200}` expands to two hundred names. `{01..20}` keeps leading zeros, `{north,south}`
//! lists words, and `{1..5,8}` combines ranges and lists. Several brace groups form a Cartesian
//! product in which the last group varies fastest.

use std::ops::Bound;
use winstorm_base::SortedMap;
use winstorm_base::parse::ParseError;

/// The maximum number of names that one template may expand to.
pub const NAMES_MAX: usize = 1_000_000;
/// The maximum number of bytes that a template, or a whole scenario, may expand to.
pub const TEXT_BYTES_MAX: usize = 64 << 20;
/// The maximum number of brace groups in a template. Each group copies all names once.
const GROUPS_MAX: usize = 16;
/// The maximum width to which the numbers of a range are padded with zeros.
const DIGITS_MAX: usize = 64;
const RANGE_HINT: &str = "write {1..200}, or use a name from [let]";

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
    expand_first(template, usize::MAX)
}

/// Like [`expand`], but returns only the first `wanted` names. The whole template is validated.
pub fn expand_first(template: &str, wanted: usize) -> Result<Vec<ExpandedName>, ParseError> {
    let bad = |why: String| ParseError { why, meant: None };
    let mut names = vec![ExpandedName { name: String::new(), number: String::new() }];
    let mut rest = template;
    let mut total = 1usize;
    if template.matches('{').count() > GROUPS_MAX {
        return Err(bad(format!("a template can have at most {GROUPS_MAX} pairs of braces")));
    }
    let names_max = NAMES_MAX.min(TEXT_BYTES_MAX / longest(template).max(1));
    while let Some(open) = rest.find(['{', '}']) {
        let before = &rest[..open];
        let inner = &rest[open + 1..];
        let close = inner.find(['{', '}']);
        let (true, Some(close)) = (rest[open..].starts_with('{'), close) else {
            return Err(bad(format!("`{}` has no matching brace", &rest[open..=open])));
        };
        if inner[close..].starts_with('{') {
            return Err(bad("braces cannot be nested".to_string()));
        }
        let (words, count) = expand_group(&inner[..close], names_max, wanted).map_err(bad)?;
        total = total.saturating_mul(count);
        if total > names_max {
            return Err(bad(too_many(names_max)));
        }
        let mut longer = Vec::with_capacity(total.min(wanted));
        for made in &names {
            let room = wanted - longer.len();
            for word in &words[..words.len().min(room)] {
                let number = if made.number.is_empty() { word } else { &made.number }.clone();
                longer.push(ExpandedName { name: [&made.name, before, word].concat(), number });
            }
        }
        (names, rest) = (longer, &inner[close + 1..]);
    }
    for made in &mut names {
        made.name.push_str(rest);
    }
    Ok(names)
}

/// Returns the number of names in a template without creating them, or `None` if it is invalid.
pub fn size(template: &str) -> Option<usize> {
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
pub fn longest(template: &str) -> usize {
    let word = |word: &str| word.split("..").map(str::len).max().unwrap_or(0);
    let parts = template.split(['{', '}']).enumerate();
    let lengths = parts.map(|(index, part)| match index % 2 {
        0 => part.len(),
        _ => part.split(',').map(word).max().unwrap_or(0),
    });
    lengths.sum()
}

/// Returns `true` if `name` is one of the names of the valid template `template`.
pub fn covers(template: &str, name: &str) -> bool {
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
pub fn may_overlap(a: &str, b: &str) -> bool {
    let fixed = |template: &str| template.find('{').unwrap_or(template.len());
    let common = fixed(a).min(fixed(b));
    a.as_bytes()[..common] == b.as_bytes()[..common]
}

/// An index of templates and plain names by the start of their names.
#[derive(Clone)]
pub struct PrefixIndex(SortedMap<Vec<u8>, Vec<usize>>);

impl PrefixIndex {
    /// The number of leading bytes that are indexed. It bounds the cost of a search.
    const BYTES_MAX: usize = 32;
    /// The number of templates that are filed under the same text before the first brace. Further
    /// ones, as in `pc-{1..9}`, `pc-{10..19}` and so on, are filed under each word in the braces.
    const SHARING_MAX: usize = 8;
    /// The maximum number of words under which one template is filed.
    const WORDS_MAX: usize = 256;

    /// Creates an index of `templates`, each of which comes with the number that identifies it.
    pub fn new(templates: &mut dyn Iterator<Item = (usize, &str)>) -> Self {
        let mut index = SortedMap::<Vec<u8>, Vec<_>>::new();
        for (number, template) in templates {
            let sharing = index.entry(Self::prefix(template).to_vec()).or_default();
            let head = template.split_inclusive('}').next().unwrap_or(template);
            if sharing.len() >= Self::SHARING_MAX
                && size(head).is_some_and(|words| words <= Self::WORDS_MAX)
                && let Ok(stems) = expand(head)
            {
                for stem in stems {
                    index.entry(Self::prefix(&stem.name).to_vec()).or_default().push(number);
                }
            } else {
                sharing.push(number);
            }
        }
        PrefixIndex(index)
    }

    /// Returns the numbers of the templates that have a name in common with `template`, and
    /// possibly of others, in ascending order.
    pub fn candidates(&self, template: &str) -> Vec<usize> {
        let prefix = Self::prefix(template);
        let shorter = (0..prefix.len()).filter_map(|length| self.0.get(&prefix[..length]));
        let longer = self.0.range::<[u8]>((Bound::Included(prefix), Bound::Unbounded));
        let longer =
            longer.take_while(|(key, _)| key.starts_with(prefix)).map(|(_, indices)| indices);
        let mut found = Vec::from_iter(shorter.chain(longer).flatten().copied());
        found.sort_unstable();
        found.dedup();
        found
    }

    fn prefix(template: &str) -> &[u8] {
        &template.as_bytes()[..template.find('{').unwrap_or(template.len()).min(Self::BYTES_MAX)]
    }
}

/// Returns `true` if two templates have a name in common. Expands at most the smaller one.
pub fn overlaps(a: &str, b: &str) -> bool {
    let (a, b) = if size(a) <= size(b) { (a, b) } else { (b, a) };
    let has_common_name =
        || expand(a).is_ok_and(|names| names.iter().any(|member| covers(b, &member.name)));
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

/// Returns the first `wanted` words of a brace group, and the number of all its words.
fn expand_group(
    inner: &str,
    names_max: usize,
    wanted: usize,
) -> Result<(Vec<String>, usize), String> {
    let mut words = Vec::new();
    let mut count = 0;
    let wanted = wanted.min(names_max);
    for part in inner.split(',').map(str::trim) {
        match part.split_once("..") {
            Some((low, high)) => {
                let (from, to, width) = parse_range(low, high, inner)?;
                let numbers = (from..=to).take(wanted - words.len());
                count += (to - from) as usize + 1;
                words.extend(numbers.map(|n| format!("{n:0width$}")));
            }
            None if part.is_empty() => {
                return Err(format!("`{{{inner}}}` has an empty item; write {{1..200}}"));
            }
            None => {
                count += 1;
                if words.len() < wanted {
                    words.push(part.to_string());
                }
            }
        }
        if count > names_max {
            return Err(too_many(names_max));
        }
    }
    Ok((words, count))
}

/// Returns the first and last number of a range, and the width to which numbers are padded.
fn parse_range(low: &str, high: &str, inner: &str) -> Result<(u32, u32, usize), String> {
    let (low, high) = (low.trim(), high.trim());
    let (Ok(from), Ok(to)) = (low.parse::<u32>(), high.parse::<u32>()) else {
        return Err(format!("`{{{inner}}}` is not a range of numbers; {RANGE_HINT}"));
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
    fn the_index_tells_apart_templates_with_the_same_prefix() {
        let templates = Vec::from_iter((10..90).map(|i| format!("pc-{{{i}0..{i}9}}x")));
        let index = PrefixIndex::new(&mut templates.iter().map(String::as_str).enumerate());
        assert_eq!(index.candidates("pc-505x"), [0, 1, 2, 3, 4, 5, 6, 7, 40]);
        assert_eq!(index.candidates("pc-{1..5}").len(), templates.len());
    }

    #[test]
    fn the_first_names_are_those_of_the_whole_template() {
        let template = "{n,s}-{1..3,x}.";
        for wanted in 1..10 {
            let all = expand(template).unwrap();
            assert_eq!(expand_first(template, wanted).unwrap(), all[..wanted.min(8)]);
        }
        assert!(expand_first("{1..1001}-{1..1000}", 1).is_err());
    }

    #[test]
    fn the_prefix_index_finds_the_templates_that_may_overlap() {
        let all = ["d1-{1..3}", "d10-{1..3}", "d{1..9}", "{a,d}1", "d1-2", "e", "d2-{1..3}"];
        let index = PrefixIndex::new(&mut all.into_iter().enumerate());
        for key in all.into_iter().chain(["", "d1", "x"]) {
            let expected = (0..all.len()).filter(|&index| may_overlap(all[index], key));
            assert_eq!(index.candidates(key), Vec::from_iter(expected), "{key}");
        }
    }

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
