//! Placeholders in the strings of a scenario: `branch-{n}`, `10.{100+n}.0.0/24`, `wins-{1..sites}`.
//!
//! A pair of braces is a placeholder if it has at least one name, and all its names are known: those
//! of the `let` table, and [`MEMBER_NAMES`]. Any other braces are left as they are, because they may
//! be a template such as `{north,south}`, a GUID, or part of a program's configuration.

use crate::document::{Item, Table, Toml};
use crate::expand::TEXT_BYTES_MAX;
use crate::tables::ScenarioKeys;
use std::borrow::Cow;
use std::ops::Range;
use winstorm_base::SortedMap;

/// The names that have a value only in a template: the fields of [`Member`].
pub const MEMBER_NAMES: [&str; 3] = ["n", "previous", "next"];
/// The maximum length of a placeholder in bytes, which bounds the depth of its evaluation.
const PLACEHOLDER_BYTES_MAX: usize = 200;

/// A member of a template, described by values of the template's first pair of braces.
#[derive(Copy, Clone)]
pub struct Member<'a> {
    /// The member's own value.
    pub n: &'a str,
    /// The value before `n`. The first member has the last value here.
    pub previous: &'a str,
    /// The value after `n`. The last member has the first value here.
    pub next: &'a str,
}

/// The values of a scenario's `let` table, by name.
#[derive(Clone, Default)]
pub struct Definitions(SortedMap<String, String>);

/// The reason why a string has no value.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum PlaceholderError {
    /// The string has one of the [`MEMBER_NAMES`], but no [`Member`] was given.
    #[error("`{0}` has a value only in the table of a template")]
    OutsideTemplate(String),
    /// The string has a computed range without numbers, such as `{2..sites}` for one site.
    #[error("the range `{{{0}}}` is empty")]
    EmptyRange(String),
    /// A placeholder cannot be evaluated, for the given reason.
    #[error("{0}")]
    Invalid(String),
}

impl Definitions {
    /// Reads the `let` table of the document `root`. The checker reports values of other types.
    pub fn of(root: &Table) -> Definitions {
        let mut values = SortedMap::new();
        for entry in &root.inner(ScenarioKeys::DEFINITIONS).entries {
            match &entry.node.value {
                Toml::Text(text) => values.insert(entry.key.clone(), text.clone()),
                Toml::Integer(Some(number)) => values.insert(entry.key.clone(), number.to_string()),
                _ => None,
            };
        }
        Definitions(values)
    }

    /// Returns `text` with its placeholders replaced. A range or list keeps its braces, and so becomes a
    /// template.
    ///
    /// # Errors
    ///
    /// Returns the error of the first placeholder that has no value.
    pub fn fill<'t>(
        &self,
        text: &'t str,
        member: Option<Member<'_>>,
    ) -> Result<Cow<'t, str>, PlaceholderError> {
        self.replace(text, member, false)
    }

    /// Like [`Definitions::fill`], for the name of an entry such as `wins-{1..sites}`. All braces stay,
    /// so that `{n}` refers to the first pair as it is written.
    pub fn fill_name<'t>(&self, name: &'t str) -> Result<Cow<'t, str>, PlaceholderError> {
        self.replace(name, None, true)
    }

    /// Returns [`Definitions::fill_name`], or `name` itself if that fails.
    pub fn name_or_same(&self, name: &str) -> String {
        self.fill_name(name).map_or_else(|_| name.into(), Cow::into_owned)
    }

    /// Returns whether `item` has a placeholder whose value differs between the members of a template.
    pub fn depends_on_member(&self, item: &Item) -> bool {
        item.any_text(&mut |text| self.needs_member(text))
    }

    /// Like [`Definitions::depends_on_member`], for one string.
    pub fn needs_member(&self, text: &str) -> bool {
        let mut placeholders = braces_in(text).filter_map(|inner| self.placeholder(&text[inner]));
        placeholders.any(|tokens| tokens.iter().any(|token| MEMBER_NAMES.contains(token)))
    }

    fn replace<'t>(
        &self,
        text: &'t str,
        member: Option<Member<'_>>,
        keeps_braces: bool,
    ) -> Result<Cow<'t, str>, PlaceholderError> {
        let mut filled = String::new();
        let mut copied = 0;
        for inner in braces_in(text) {
            let Some(tokens) = self.placeholder(&text[inner.clone()]) else { continue };
            let value = self.list(&tokens, member)?;
            filled += &text[copied..inner.start - 1];
            if keeps_braces || tokens.contains(&"..") || tokens.contains(&",") {
                filled.extend(["{", &value, "}"]);
            } else {
                filled += &value;
            }
            if filled.len() > TEXT_BYTES_MAX {
                return Err(PlaceholderError::Invalid("the string becomes too long".into()));
            }
            copied = inner.end + 1;
        }
        Ok(if copied == 0 { text.into() } else { (filled + &text[copied..]).into() })
    }

    /// Returns the tokens of `inner`, the text between two braces, if it is a placeholder.
    fn placeholder<'t>(&self, inner: &'t str) -> Option<Vec<&'t str>> {
        let tokens = tokens_of(inner)?;
        let mut names = tokens.iter().filter(|token| is_name(token)).peekable();
        names.peek()?;
        names
            .all(|name| MEMBER_NAMES.contains(name) || self.0.contains_key(*name))
            .then_some(tokens)
    }

    /// Evaluates expressions and ranges that are separated by commas. Empty ranges are left out.
    fn list(
        &self,
        tokens: &[&str],
        member: Option<Member<'_>>,
    ) -> Result<String, PlaceholderError> {
        let mut values = Vec::new();
        let mut empty_range = String::new();
        for item in tokens.split(|token| *token == ",") {
            let Some(dots) = item.iter().position(|token| *token == "..") else {
                values.push(self.evaluate(item, member)?);
                continue;
            };
            let first = self.evaluate(&item[..dots], member)?;
            let last = self.evaluate(&item[dots + 1..], member)?;
            if integer(&first)? <= integer(&last)? {
                values.push(format!("{first}..{last}"));
            } else {
                empty_range = format!("{first}..{last}");
            }
        }
        if values.is_empty() {
            return Err(PlaceholderError::EmptyRange(empty_range));
        }
        Ok(values.join(","))
    }

    /// Evaluates an expression. A single name or number keeps its form, including leading zeros.
    fn evaluate(
        &self,
        tokens: &[&str],
        member: Option<Member<'_>>,
    ) -> Result<String, PlaceholderError> {
        let weakest = last_operator(tokens, &["+", "-"]);
        if let Some(at) = weakest.or_else(|| last_operator(tokens, &["*", "/", "%"])) {
            let left = integer(&self.evaluate(&tokens[..at], member)?)?;
            let right = integer(&self.evaluate(&tokens[at + 1..], member)?)?;
            let result = match tokens[at] {
                "+" => left.checked_add(right),
                "-" => left.checked_sub(right),
                "*" => left.checked_mul(right),
                "/" => left.checked_div_euclid(right),
                _ => left.checked_rem_euclid(right),
            };
            let why = || format!("cannot compute {left} {} {right}", tokens[at]);
            return result.map(|n| n.to_string()).ok_or_else(|| PlaceholderError::Invalid(why()));
        }
        match (tokens, member) {
            (["(", inner @ .., ")"], _) => self.evaluate(inner, member),
            (["n"], Some(member)) => Ok(member.n.into()),
            (["previous"], Some(member)) => Ok(member.previous.into()),
            (["next"], Some(member)) => Ok(member.next.into()),
            ([name], None) if MEMBER_NAMES.contains(name) => {
                Err(PlaceholderError::OutsideTemplate(name.to_string()))
            }
            ([name], _) if is_name(name) => Ok(self.0[*name].clone()),
            ([number], _) if integer(number).is_ok() => Ok(number.to_string()),
            _ => Err(PlaceholderError::Invalid(
                "expected names and whole numbers, joined by + - * / or %".into(),
            )),
        }
    }
}

/// Returns whether `text` has `name` in braces.
pub fn mentions(text: &str, name: &str) -> bool {
    braces_in(text).filter_map(|inner| tokens_of(&text[inner])).any(|all| all.contains(&name))
}

/// Returns whether a placeholder can refer to `word`: letters, digits and `_`, but not only digits.
pub fn is_name(word: &str) -> bool {
    word.chars().all(is_word_character) && !word.chars().all(|c| c.is_ascii_digit())
}

fn is_word_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// Returns the byte ranges between the innermost pairs of braces. `${n}` is left to the shell.
fn braces_in(text: &str) -> impl Iterator<Item = Range<usize>> {
    text.match_indices('{').filter_map(|(open, _)| {
        let close = open + 1 + text[open + 1..].find(['{', '}'])?;
        let is_pair = text[close..].starts_with('}') && !text[..open].ends_with('$');
        is_pair.then_some(open + 1..close)
    })
}

/// Splits `inner` into names, numbers and operators. Returns `None` if it has anything else.
fn tokens_of(inner: &str) -> Option<Vec<&str>> {
    if inner.len() > PLACEHOLDER_BYTES_MAX {
        return None;
    }
    let mut tokens = Vec::new();
    let mut rest = inner.trim_start();
    while !rest.is_empty() {
        let length = match rest.find(|c| !is_word_character(c)).unwrap_or(rest.len()) {
            0 if rest.starts_with("..") => 2,
            0 if rest.starts_with(['+', '-', '*', '/', '%', '(', ')', ',']) => 1,
            0 => return None,
            word => word,
        };
        tokens.push(&rest[..length]);
        rest = rest[length..].trim_start();
    }
    Some(tokens)
}

/// Returns the index of the last of `operators` outside parentheses, which is applied last.
fn last_operator(tokens: &[&str], operators: &[&str]) -> Option<usize> {
    let mut depth = 0;
    for (index, token) in tokens.iter().enumerate().rev() {
        depth += i32::from(*token == ")") - i32::from(*token == "(");
        if depth == 0 && operators.contains(token) {
            return Some(index);
        }
    }
    None
}

fn integer(value: &str) -> Result<i64, PlaceholderError> {
    value.parse().map_err(|_| PlaceholderError::Invalid(format!("`{value}` is not a whole number")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::parse;

    fn fill(text: &str, n: Option<&str>) -> Result<String, String> {
        let root = parse("let = { sites = 6, speed = '64kbit/s' }", &mut Default::default());
        let member = n.map(|n| Member { n, previous: "before", next: "after" });
        Definitions::of(&root).fill(text, member).map(Cow::into).map_err(|error| error.to_string())
    }

    #[test]
    fn placeholders_are_integer_expressions() {
        for (text, expected) in [
            ("10.{100+n}.0.0/24", "10.107.0.0/24"),
            ("a-{n}-{previous}-{next}", "a-07-before-after"),
            ("{(n + 3) / 4} {n%sites+1} {20-n-3} {2+3*n} {(1-n)/4}", "2 2 10 23 -2"),
            ("wins-{4*n-3..4*n}", "wins-{25..28}"),
            ("wins-{01..sites}", "wins-{01..6}"),
            ("wins-{1..n-7,sites}", "wins-{6}"),
            ("{speed}", "64kbit/s"),
            ("subnet { range 10.{n+0}.0.9; }", "subnet { range 10.7.0.9; }"),
        ] {
            assert_eq!(fill(text, Some("07")).as_deref(), Ok(expected));
        }
    }

    #[test]
    fn other_braces_stay() {
        for text in
            ["{n,s}-{1..3}", "{4D36E972-E325}", "echo ${n}", "{}", "{n", "{\"n\": 1}", "{ä}"]
        {
            assert_eq!(fill(text, None).as_deref(), Ok(text));
        }
    }

    #[test]
    fn a_placeholder_without_a_value_says_why() {
        let syntax = "expected names and whole numbers, joined by + - * / or %";
        for (text, n, expected) in [
            ("{next}", None, "`next` has a value only in the table of a template"),
            ("{n+1}", Some("north"), "`north` is not a whole number"),
            ("{n/(sites-6)}", Some("1"), "cannot compute 1 / 0"),
            ("{n*n}", Some("9999999999"), "cannot compute 9999999999 * 9999999999"),
            ("{7..sites}", None, "the range `{7..6}` is empty"),
            ("{n+}", Some("1"), syntax),
            ("{(n}", Some("1"), syntax),
            ("{1..2..n}", Some("1"), syntax),
        ] {
            assert_eq!(fill(text, n), Err(expected.into()), "{text}");
        }
    }
}
