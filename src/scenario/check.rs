//! Structural validation of a scenario against the language's key tables.
//!
//! Reports unknown and missing keys, wrong types and bad units. A document that passes can be read
//! without further type checks. Whether names exist and settings are consistent is checked later.

use super::diagnose::{Basis, Diagnostic, Diagnostics, listed, nearest};
use super::document::{Item, Span, Table, Toml, write_value};
use super::language::{
    AliasTarget, EACH_OF, Key, Kind, SCENARIO, Spec, keys_for_alias, resolve_alias, tables_of,
};
use super::values;
use super::values::ParseError;
use crate::grammar::Vocabulary;
use winstorm_wire::{CodePage, ParsedName, Suffix, UnknownCodePage};

/// The maximum number of allowed keys or keywords listed in a message.
const KEYS_LISTED: usize = 16;
/// The maximum number of tables that an "unknown key" hint lists as places where the suggested key
/// is valid.
const TABLES_LISTED: usize = 3;

/// Checks the structure of a whole scenario, reading its names in its own code page.
pub(crate) fn check_scenario(
    vocabulary: &Vocabulary,
    root: &Table,
    start: Span,
    out: &mut Diagnostics,
) {
    let page = code_page(root).unwrap_or_else(|error| {
        out.add(Diagnostic::new(root.span_or("code_page", start), error.to_string()));
        CodePage::DEFAULT
    });
    check_table(vocabulary, page, root, &crate::language::SCENARIO, start, out);
}

/// Returns the code page in which the scenario's names are written.
pub(crate) fn code_page(root: &Table) -> Result<CodePage, UnknownCodePage> {
    // Structural validation reports a value that is not a valid number.
    let number = root.count("code_page").and_then(|number| u16::try_from(number).ok());
    number.map_or(Ok(CodePage::DEFAULT), CodePage::try_from)
}

/// Checks a table against its specification. Missing keys are reported at `span`.
fn check_table(
    vocabulary: &Vocabulary,
    page: CodePage,
    table: &Table,
    spec: &'static Spec,
    span: Span,
    out: &mut Diagnostics,
) {
    // Keys that were probably misspelled. Also reporting them as missing would duplicate the error.
    let mut meant = Vec::new();
    // An unknown key that resembles no valid key could stand for any missing one.
    let mut is_unclear = false;
    for entry in &table.entries {
        match spec.find(vocabulary, &entry.key) {
            Some(key) => {
                check(vocabulary, page, &entry.node, &key.kind, &entry.key, entry.key_span, out)
            }
            None => {
                let (diagnostic, key) =
                    unknown_key(vocabulary, &entry.key, entry.key_span, spec, table);
                out.add(diagnostic);
                meant.extend(key);
                is_unclear |=
                    key.is_none() && belongs_in(vocabulary, &entry.key, spec, table).is_none();
            }
        }
    }
    let several = table.get(EACH_OF).is_some();
    let missing = spec.required(vocabulary, several).filter(|key| table.get(key.name).is_none());
    for key in missing.filter(|key| !is_unclear && !meant.contains(&key.name)) {
        out.add(
            Diagnostic::new(span, format!("{} needs the key `{}`", spec.what, key.name))
                .note(format!("`{}`: {}", key.name, key.doc)),
        );
    }
    for choice in spec.choices {
        let keys = choice.keys(vocabulary);
        let mut there = table.entries.iter().filter(|e| keys.iter().any(|k| k.name == e.key));
        let (first, second) = (there.next(), there.next());
        if first.is_none() {
            if is_unclear || keys.iter().any(|key| meant.contains(&key.name)) {
                continue;
            }
            let names = listed(None, keys.iter().map(|key| key.name), KEYS_LISTED);
            let message = format!("{} must say {}", spec.what, choice.decides);
            out.add(Diagnostic::new(span, message).note(format!("one of: {names}")));
        } else if let (Some(first), Some(second)) = (first, second) {
            let message =
                format!("{} takes only one of `{}` and `{}`", spec.what, first.key, second.key);
            out.refuse(second.key_span, message, "put it in an entry of its own");
        }
    }
}

/// Returns `true` if the table has `key`, or an unknown key that was probably meant to be `key`.
pub(crate) fn has_key_or_misspelling(
    vocabulary: &Vocabulary,
    table: &Table,
    key: &str,
    spec: &'static Spec,
) -> bool {
    let means = |word: &str| {
        spec.find(vocabulary, word).is_none() && meant_key(vocabulary, word, spec) == Some(key)
    };
    table.get(key).is_some() || table.entries.iter().any(|entry| means(&entry.key))
}

/// Returns the key of `spec` that the unknown key `word` was most likely meant to be, if any.
pub(crate) fn meant_key(
    vocabulary: &Vocabulary,
    word: &str,
    spec: &'static Spec,
) -> Option<&'static str> {
    match resolve_alias(vocabulary, word, spec) {
        Some(AliasTarget::Here(key)) => Some(key.name),
        _ => nearest(word, spec.all_keys(vocabulary).map(|key| key.name)),
    }
}

/// Builds the diagnostic for an unknown key, and returns it with the key of this table that was
/// most likely meant.
fn unknown_key(
    vocabulary: &Vocabulary,
    key: &str,
    span: Span,
    spec: &'static Spec,
    table: &Table,
) -> (Diagnostic, Option<&'static str>) {
    let diagnostic = Diagnostic::new(span, format!("unknown key `{key}`"));
    let names = || spec.all_keys(vocabulary).map(|key| key.name);
    let takes = |near| format!("{} takes: {}", spec.what, listed(near, names(), KEYS_LISTED));
    if let Some(inner) = belongs_in(vocabulary, key, spec, table) {
        return (diagnostic.hint(format!("it belongs in `{inner}`")).note(takes(None)), None);
    }
    let lead = resolve_alias(vocabulary, key, spec);
    if let Some(AliasTarget::Here(same)) = lead {
        let diagnostic = diagnostic.suggest(Some(same.name));
        let diagnostic = diagnostic.note(format!("`{}`: {}", same.name, same.doc));
        return (diagnostic.note(takes(Some(same.name))), Some(same.name));
    }
    let near = nearest(key, names());
    let diagnostic = match (near, lead) {
        (None, Some(AliasTarget::Inside(inner, same))) => diagnostic
            .hint(format!("did you mean `{}` in `{inner}`?", same.name))
            .note(format!("`{}`: {}", same.name, same.doc)),
        (None, Some(AliasTarget::Elsewhere(same, tables))) => {
            let tables = listed(None, tables.into_iter(), TABLES_LISTED);
            diagnostic.hint(format!("did you mean `{same}`? it is a key of {tables}"))
        }
        _ => diagnostic.suggest(near),
    };
    (diagnostic.note(takes(near)), near)
}

/// Finds the nested table in which the misplaced `key` belongs, and returns that table's name.
///
/// A nested table that accepts `key` and is present in `table` is preferred. Otherwise, a name is
/// returned only if exactly one nested table of `spec` accepts `key`.
fn belongs_in(
    vocabulary: &Vocabulary,
    key: &str,
    spec: &'static Spec,
    table: &Table,
) -> Option<&'static str> {
    let takes = |outer: &'static Key| {
        tables_of(&outer.kind).any(|inner| inner.find(vocabulary, key).is_some())
    };
    let keys = spec.all_keys(vocabulary).filter(|&outer| takes(outer));
    let inner: Vec<&'static str> = keys.map(|outer| outer.name).collect();
    let there = inner.iter().find(|name| table.get(name).is_some()).copied();
    there.or(if let [one] = inner.as_slice() { Some(*one) } else { None })
}

/// Checks that `node` is a valid value of `kind`, and adds any errors to `out`. Error messages
/// refer to the value by `key` and `key_span`.
fn check(
    vocabulary: &Vocabulary,
    page: CodePage,
    node: &Item,
    kind: &Kind,
    key: &str,
    key_span: Span,
    out: &mut Diagnostics,
) {
    match (kind, &node.value) {
        (Kind::Any | Kind::Vary, _) => {}
        (Kind::Table(spec), Toml::Table(table)) => {
            check_table(vocabulary, page, table, spec, key_span, out)
        }
        (Kind::List(item), Toml::List(items)) => {
            for node in items {
                check(vocabulary, page, node, item, key, node.span, out);
            }
        }
        (Kind::Hosts | Kind::Refs(_), Toml::List(items)) => {
            for node in items {
                check(vocabulary, page, node, &Kind::Text, key, node.span, out);
            }
        }
        (Kind::Named(what, item), Toml::Table(table)) => {
            for entry in &table.entries {
                if entry.key.trim().is_empty() {
                    out.add(Diagnostic::new(entry.key_span, format!("a {what} needs a name")));
                }
                check(vocabulary, page, &entry.node, item, &entry.key, entry.key_span, out);
            }
        }
        (Kind::Either(kinds), _) => check_either(vocabulary, page, node, kinds, key, key_span, out),
        _ => {
            if let Err(error) = check_scalar(vocabulary, page, node, kind) {
                out.add(
                    parse_error_diagnostic(vocabulary, page, node, kind, key, error)
                        .based_on(Basis::Value),
                );
            }
        }
    }
}

fn check_either(
    vocabulary: &Vocabulary,
    page: CodePage,
    node: &Item,
    kinds: &[Kind],
    key: &str,
    key_span: Span,
    out: &mut Diagnostics,
) {
    // Structured alternatives are distinguished by type, and scalar ones by whether they parse.
    let same_type = |kind: &&Kind| match (&node.value, kind) {
        (Toml::Table(_), Kind::Table(_) | Kind::Named(..)) => true,
        (Toml::List(_), Kind::List(_) | Kind::Hosts | Kind::Refs(_)) => true,
        (Toml::Switch(_), Kind::Switch) => true,
        (Toml::Table(_) | Toml::List(_) | Toml::Switch(_), _) => false,
        (_, Kind::Table(_) | Kind::Named(..) | Kind::List(_) | Kind::Switch) => false,
        _ => true,
    };
    let candidates: Vec<&Kind> = kinds.iter().filter(same_type).collect();
    match candidates.as_slice() {
        [one] => check(vocabulary, page, node, one, key, key_span, out),
        [] => {
            let wanted: Vec<String> = kinds.iter().map(describe).collect();
            let message = format!("`{key}` is {}, not {}", node.type_name(), wanted.join(" or "));
            out.add(Diagnostic::new(node.span, message));
        }
        several
            if several.iter().any(|kind| check_scalar(vocabulary, page, node, kind).is_ok()) => {}
        several => {
            let wanted: Vec<String> = several.iter().map(|kind| describe(kind)).collect();
            let message = format!("bad value for `{key}`");
            out.add(
                Diagnostic::new(node.span, message).note(format!("write {}", wanted.join(" or "))),
            );
        }
    }
}

fn parse_error_diagnostic(
    vocabulary: &Vocabulary,
    page: CodePage,
    node: &Item,
    kind: &Kind,
    key: &str,
    error: ParseError,
) -> Diagnostic {
    let message = match node.text() {
        Some(text) if text.trim().is_empty() => format!("`{key}` is empty"),
        _ if error.why.is_empty() => {
            format!("`{key}` is {}, not {}", node.type_name(), describe(kind))
        }
        Some(text) => format!("bad value `{text}` for `{key}`"),
        None => format!("bad value for `{key}`"),
    };
    let mut diagnostic = Diagnostic::new(node.span, message);
    let why = error.why;
    let allowed = match kind {
        Kind::Keyword(words) if words.len() > 1 => {
            let words = listed(error.meant.as_deref(), words.iter().copied(), words.len());
            format!("one of: {words}")
        }
        kind => describe(kind),
    };
    if why.is_empty() && error.meant.is_none() || is_self_explanatory(&diagnostic) {
        let is_entry =
            SCENARIO.find(vocabulary, key).is_some_and(|outer| std::ptr::eq(&outer.kind, kind));
        return match (&node.value, wrapped(vocabulary, page, node, kind)) {
            (Toml::Table(_), _) if is_entry => {
                diagnostic.hint(format!("write [[{key}]] above the keys of each"))
            }
            (_, Some(right)) => diagnostic.hint(format!("write {right}")),
            _ => diagnostic,
        };
    }
    diagnostic = match error.meant {
        Some(meant) if why.is_empty() => diagnostic.hint(format!("did you mean `{meant}`?")),
        Some(meant) => diagnostic.hint(format!("{why}; did you mean `{meant}`?")),
        None if !why.is_empty() => diagnostic.hint(why),
        None => diagnostic,
    };
    diagnostic.note(format!("write {allowed}"))
}

/// Suggests a correction for a plain value that was given where a list or table is expected.
/// Returns the value wrapped accordingly, as in `["wins"]` or `{ at_least = "99%" }`.
fn wrapped(vocabulary: &Vocabulary, page: CodePage, node: &Item, kind: &Kind) -> Option<String> {
    match kind {
        Kind::List(item) if check_scalar(vocabulary, page, node, item).is_ok() => {
            Some(format!("[{}]", write_value(node)))
        }
        Kind::Table(spec) => {
            // Skip keys that accept any text, because a match there is no evidence of what was
            // meant.
            let any = Item { span: node.span, value: Toml::Text("?".to_string()) };
            let takes = |key: &&Key| {
                check_scalar(vocabulary, page, node, &key.kind).is_ok()
                    && check_scalar(vocabulary, page, &any, &key.kind).is_err()
            };
            let key = spec.all_keys(vocabulary).find(takes)?;
            Some(format!("{{ {} = {} }}", key.name, write_value(node)))
        }
        _ => None,
    }
}

/// Returns `true` if the message needs no further explanation.
fn is_self_explanatory(diagnostic: &Diagnostic) -> bool {
    diagnostic.message.ends_with(" is empty")
}

/// Checks that a scalar is a valid value of `kind`.
///
/// # Errors
///
/// Fails if the value has the wrong type or cannot be parsed. For a wrong type, the error's `why`
/// text is empty.
pub fn check_scalar(
    vocabulary: &Vocabulary,
    page: CodePage,
    node: &Item,
    kind: &Kind,
) -> Result<(), ParseError> {
    let wrong_type = Err(ParseError { why: String::new(), meant: None });
    let text = match (&node.value, kind) {
        (Toml::Switch(_), Kind::Switch) => return Ok(()),
        (Toml::Integer(n), Kind::Number(low, high)) => {
            let n = n.and_then(|n| u64::try_from(n).ok());
            return match n {
                Some(n) if (*low..=*high).contains(&n) => Ok(()),
                _ => Err(ParseError { why: "out of range".to_string(), meant: None }),
            };
        }
        (Toml::Integer(Some(0..)), Kind::Amount | Kind::Limit) => return Ok(()),
        (Toml::Integer(Some(n)), Kind::Duration | Kind::Interval | Kind::Range | Kind::Time) => {
            let why = "a number needs a unit, in quotes".to_string();
            return Err(ParseError { why, meant: Some(format!("\"{n}s\"")) });
        }
        (Toml::Text(text), _) => text.as_str(),
        _ => return wrong_type,
    };
    match kind {
        Kind::Switch | Kind::Number(..) => wrong_type,
        Kind::Table(_) | Kind::List(_) | Kind::Named(..) => wrong_type,
        Kind::Duration => values::duration(text).map(drop),
        Kind::Interval => values::interval(text).map(drop),
        Kind::Range => values::range(text).map(drop),
        Kind::Signed => values::signed(text).map(drop),
        Kind::SignedRange => values::signed_range(text).map(drop),
        Kind::Drift => values::drift_range(text).map(drop),
        Kind::Time => values::time(text).map(drop),
        Kind::TimeRange => values::time_range(text).map(drop),
        Kind::TimeOfDay => values::time_of_day(text).map(drop),
        Kind::Calendar => values::calendar(text).map(drop),
        Kind::Odds => values::odds(text).map(drop),
        Kind::Amount => values::amount(text).map(drop),
        Kind::Limit => values::limit(text).map(drop),
        Kind::Bandwidth => values::bandwidth(text).map(drop),
        Kind::Size => values::size(text).map(drop),
        Kind::Address => values::address(text).map(drop),
        Kind::Cidr => values::cidr(text).map(drop),
        Kind::Keyword(words) if words.contains(&text) => Ok(()),
        Kind::Keyword(words) => Err(ParseError {
            why: "no such word".to_string(),
            meant: keys_for_alias(vocabulary, text)
                .find(|word| words.contains(word))
                .or_else(|| nearest(text, words.iter().copied()))
                .map(str::to_string),
        }),
        Kind::Name | Kind::BareName => check_name(text, page, matches!(kind, Kind::BareName)),
        Kind::Text
        | Kind::Ref(_)
        | Kind::HostOrAddress
        | Kind::Hosts
        | Kind::Refs(_)
        | Kind::Moment
        | Kind::Any
        | Kind::Vary
        | Kind::Either(_) => match text.trim().is_empty() {
            true => Err(ParseError { why: "it is empty".to_string(), meant: None }),
            false => Ok(()),
        },
    }
}

/// Checks that `text` is a NetBIOS name, without a suffix if `bare` is set.
///
/// # Errors
///
/// Fails if the name is malformed or has a suffix that is not allowed.
pub fn check_name(text: &str, page: CodePage, bare: bool) -> Result<(), ParseError> {
    match ParsedName::parse_in(text, page) {
        Ok(name) if bare && name.suffix().is_some() => {
            let meant = Some(name.with_default_suffix(Suffix::SERVER).text_in(page));
            Err(ParseError { why: "no suffix here".to_string(), meant })
        }
        Ok(_) => Ok(()),
        Err(error) => Err(ParseError { why: error.to_string(), meant: None }),
    }
}

/// Describes the values that `kind` accepts, for use in messages.
pub fn describe(kind: &Kind) -> String {
    match kind {
        Kind::Text => "a text".into(),
        Kind::Switch => "true or false".into(),
        Kind::Number(low, high) => format!("a whole number from {low} to {high}"),
        Kind::Duration | Kind::Interval => "a duration such as \"30min\", \"1h 5min\" or \
                                            \"500ms\" (units: d, h, min, s, ms, us, ns)"
            .into(),
        Kind::Range => "a duration such as \"30ms\" or a range such as \"20ms..40ms\"".into(),
        Kind::Signed => "a duration forwards or back, such as \"+2h\" or \"-30min\"".into(),
        Kind::SignedRange => "a duration such as \"+2s\" or a range such as \"-2s..+2s\"".into(),
        Kind::Drift => "a drift such as \"+50ppm\" or a range such as \"-20ppm..+20ppm\"".into(),
        Kind::Time => "a time of day such as \"09:00\" or \"2d 09:00\", or a duration from the \
                       start such as \"1h 5min\""
            .into(),
        Kind::TimeRange => "a time such as \"09:00\" or a range such as \"09:00..10:00\"".into(),
        Kind::TimeOfDay => "a time of day such as \"02:00\"".into(),
        Kind::Calendar => "a date such as \"1998-03-02\"".into(),
        Kind::Odds => "a ratio such as \"1/200\" or a percentage such as \"0.5%\"".into(),
        Kind::Amount => "a number such as 10 or a percentage such as \"0.1%\"".into(),
        Kind::Limit => {
            "a number, a percentage such as \"95%\" or a duration such as \"20min\"".into()
        }
        Kind::Bandwidth => "a bandwidth such as \"64kbit/s\" or \"10Mbit/s\"".into(),
        Kind::Size => "a size such as \"64KB\" or \"2GB\"".into(),
        Kind::Keyword([one]) => format!("\"{one}\""),
        Kind::Keyword(words) => format!("one of: {}", words.join(", ")),
        Kind::Address => "an address such as \"10.1.0.7\"".into(),
        Kind::Cidr => "a network such as \"10.1.0.0/24\"".into(),
        Kind::Name => "a NetBIOS name such as \"FILES\" or \"CORP#1C\"".into(),
        Kind::BareName => "a NetBIOS name without suffix, such as \"CORP\"".into(),
        Kind::Ref(what) => format!("the name of a {what}"),
        Kind::HostOrAddress => "the name of a host or an address".into(),
        Kind::Hosts => "hosts such as \"desk-*\", \"one of wins-*\" or [\"a\", \"b\"]".into(),
        Kind::Refs(what) => format!("the name of a {what} or a list of names"),
        Kind::Moment => "a time, the label of a fault or step, or \"heal\"".into(),
        Kind::List(item) => format!("a list (each item {})", describe(item)),
        Kind::Table(spec) => format!("a table ({})", spec.what),
        Kind::Named(what, _) => format!("a table of {what}s"),
        Kind::Either(kinds) => kinds.iter().map(describe).collect::<Vec<_>>().join(" or "),
        Kind::Any => "anything".into(),
        Kind::Vary => "a table of paths with lists of values, and of named alternatives".into(),
    }
}
