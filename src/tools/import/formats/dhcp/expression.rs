//! Parses the Boolean expressions of dhcpd (dhcp-eval(5)) and Kea (Kea Administrator Reference
//! Manual, "Client Classification").
//!
//! Tests of the vendor class and of class membership are understood. Any other test becomes an
//! unknown condition.

use super::policy::{Condition, ConditionId, Policy};
use winstorm_base::SortedMap;

/// The maximum nesting depth of an expression. A deeper part is treated as unknown.
const DEPTH_MAX: usize = 16;
/// The token that replaces every spelling of option 60.
const VENDOR: &str = "vendor-class-identifier";

/// The membership condition of each client class, by name.
pub(crate) type Classes = SortedMap<String, ConditionId>;

impl Policy<'_> {
    /// Returns the condition that the expression `text` states.
    pub(crate) fn expression(&mut self, text: &str, classes: &Classes) -> ConditionId {
        self.parse(&tokens(text), classes, 0)
    }

    fn parse(&mut self, tokens: &[&str], classes: &Classes, depth: usize) -> ConditionId {
        let mut level = 0_i64;
        let outermost = (0..tokens.len()).filter(|&at| {
            level += i64::from(tokens[at] == "(") - i64::from(tokens[at] == ")");
            level == 0
        });
        let outermost = Vec::from_iter(outermost);
        let places = |word| Vec::from_iter(outermost.iter().filter(|&&at| tokens[at] == word));
        let (ands, ors) = (places("and"), places("or"));
        let mut operands = |places: Vec<&usize>| {
            let mut start = 0;
            let ends = places.into_iter().copied().chain([tokens.len()]);
            Vec::from_iter(ends.map(|end| {
                let operand = &tokens[std::mem::replace(&mut start, end + 1)..end];
                self.parse(operand, classes, depth + 1)
            }))
        };
        let condition = match tokens {
            // The two servers do not give `and` and `or` the same precedence.
            _ if depth > DEPTH_MAX || !ands.is_empty() && !ors.is_empty() => {
                return self.unknown_test(tokens);
            }
            _ if !ands.is_empty() => Condition::All(operands(ands)),
            _ if !ors.is_empty() => Condition::Any(operands(ors)),
            ["not", rest @ ..] => Condition::Not(self.parse(rest, classes, depth + 1)),
            ["(", inner @ .., ")"] if outermost.len() == 1 => {
                return self.parse(inner, classes, depth + 1);
            }
            [left @ .., "!=", right] => {
                Condition::Not(self.parse(&[left, &["=", right]].concat(), classes, depth + 1))
            }
            ["known" | "static"] => return self.known(),
            ["member", "(", name, ")"] => {
                return self.member(literal(name).unwrap_or(name), classes);
            }
            ["exists", VENDOR] | [VENDOR, ".exists"] => Condition::VendorContains(String::new()),
            _ => match vendor_test(tokens) {
                Some(test) => test,
                None => return self.unknown_test(tokens),
            },
        };
        self.add(condition)
    }

    /// Returns the condition that a client is in the class `name`, which may be built into Kea.
    pub(crate) fn member(&mut self, name: &str, classes: &Classes) -> ConditionId {
        let condition = match (name, name.strip_prefix("VENDOR_CLASS_")) {
            (_, Some(vendor)) => Condition::VendorPart(0, usize::MAX, vendor.into()),
            ("ALL", _) => Condition::All(Vec::new()),
            ("KNOWN", _) => return self.known(),
            ("UNKNOWN", _) => Condition::Not(self.known()),
            _ => return classes.get(name).copied().unwrap_or_else(|| self.unknown(name)),
        };
        self.add(condition)
    }

    /// Returns an unknown condition. A test that mentions Microsoft's vendor class is more likely
    /// to be true than false for the typical client.
    fn unknown_test(&mut self, tokens: &[&str]) -> ConditionId {
        let text = tokens.join(" ");
        let unknown = self.unknown(&text);
        if text.to_uppercase().contains("MSFT") {
            self.add(Condition::Not(unknown))
        } else {
            unknown
        }
    }
}

/// Returns `true` if `text` is a data expression that depends only on the vendor class.
pub(crate) fn is_of_vendor(text: &str) -> bool {
    vendor_part(&tokens(text)).is_some()
}

/// Parses a comparison of the vendor class, or a part of it, with a string.
fn vendor_test(tokens: &[&str]) -> Option<Condition> {
    let (part, text) = match tokens {
        [part @ .., "=" | "==", text] if literal(text).is_some() => (part, text),
        [text, "=" | "==", part @ ..] => (part, text),
        _ => return None,
    };
    let (start, length) = vendor_part(part)?;
    Some(Condition::VendorPart(start, length, literal(text)?.into()))
}

/// Returns the offset and maximum length of the part of the vendor class that `tokens` select.
fn vendor_part(tokens: &[&str]) -> Option<(usize, usize)> {
    match tokens {
        [VENDOR] => Some((0, usize::MAX)),
        ["substring", "(", VENDOR, start, "all", ")"] => Some((start.parse().ok()?, usize::MAX)),
        ["substring", "(", VENDOR, start, length, ")"] => {
            start.parse().ok().zip(length.parse().ok())
        }
        _ => None,
    }
}

/// Returns the contents of a quoted string without escapes.
fn literal(token: &str) -> Option<&str> {
    let inner =
        ['"', '\''].iter().find_map(|&quote| token.strip_prefix(quote)?.strip_suffix(quote));
    inner.filter(|text| !text.contains('\\'))
}

/// Splits an expression into words, quoted strings, operators and brackets. Commas are dropped.
fn tokens(text: &str) -> Vec<&str> {
    let is_operator = |letter: char| "=!~".contains(letter);
    let is_gap = |letter: char| letter.is_whitespace() || letter == ',';
    let mut all = Vec::new();
    let mut rest = text.trim_start_matches(is_gap);
    while let Some(first) = rest.chars().next() {
        let end = match first {
            '"' | '\'' => rest[1..].find(first).map(|at| at + 2),
            '(' | ')' | '[' | ']' => Some(1),
            _ if is_operator(first) => rest.find(|letter| !is_operator(letter)),
            _ => rest
                .find(|letter| is_gap(letter) || is_operator(letter) || "()[]\"'".contains(letter)),
        };
        let (token, after) = rest.split_at(end.unwrap_or(rest.len()));
        all.push(token);
        let replaced = match all[..] {
            [.., "option", VENDOR] | [.., VENDOR, ".hex" | ".text"] => 2,
            [.., "option", "[", "60" | VENDOR, "]"] => 4,
            _ => 0,
        };
        all.truncate(all.len() - replaced);
        if replaced > 0 {
            all.push(VENDOR);
        }
        rest = after.trim_start_matches(is_gap);
    }
    all
}
