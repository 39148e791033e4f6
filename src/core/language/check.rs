//! Structural validation of a scenario against the language's key tables.
//!
//! Reports unknown and missing keys, wrong types and bad units. A document that passes can be read
//! without further type checks. Whether names exist and settings are consistent is checked later.
//!
//! The checker walks the document and the grammar together, and continues after an error. One
//! problem should give one error, so a change must keep two rules:
//!
//! - A key is not reported as missing if an unknown key in the same table may stand for it.
//! - An error from [`check_scalar`] has [`Basis::Value`]. The loader then drops the errors that
//!   later stages find in the same value.

use super::diagnose::{Basis, Diagnostic, Diagnostics, has_word, listed, nearest, nearest_key};
use super::document::{Entry, Item, Span, Table, Toml, text_node, write_value};
use super::grammar::{Key, Kind, Spec, Vocabulary};
use super::tables::{
    AliasTarget, EACH_OF, HostKeys, ScenarioKeys, keys_for_alias, resolve_alias, tables_of,
};
use super::templates::TemplateIndex;
use super::values::{self, ParseError};
use winstorm_base::parse::{parse_error, split_unit};
use winstorm_wire::{CodePage, ParsedName, Suffix, UnknownCodePage};

/// The maximum number of allowed keys or keywords listed in a message.
const KEYS_LISTED: usize = 16;
/// The maximum number of tables that an "unknown key" hint lists as places where the suggested key
/// is valid.
const TABLES_LISTED: usize = 3;

/// Checks the structure of a whole scenario, reading its names in its own code page.
pub fn check_scenario(vocabulary: &Vocabulary, root: &Table, start: Span, out: &mut Diagnostics) {
    let page = code_page(root).unwrap_or_default();
    let hosts = root.inner(ScenarioKeys::HOST);
    Checker {
        vocabulary,
        page,
        hosts,
        templates: TemplateIndex::of(hosts),
        inherited: Vec::new(),
        out,
    }
    .check_table(root, ScenarioKeys::SPEC, "", start);
    if let Err(error) = code_page(root) {
        // This error lists the code pages, so it replaces one that only gives their range.
        let span = root.span_or(ScenarioKeys::CODE_PAGE, start);
        out.retain(|other| other.span != span || other.basis != Basis::Value);
        out.add(Diagnostic::new(span, error.to_string()));
    }
}

/// Returns the code page in which the scenario's names are written.
pub fn code_page(root: &Table) -> Result<CodePage, UnknownCodePage> {
    // The number is taken as written: moving it into the key's range would select another page.
    if let Some(item) = root.get(ScenarioKeys::CODE_PAGE)
        && let Toml::Integer(Some(number)) = item.value
        && let Ok(number) = u16::try_from(number)
    {
        return CodePage::try_from(number);
    }
    // Structural validation reports a value that is not a valid number.
    Ok(CodePage::DEFAULT)
}

/// Returns `true` if the table has `key`, or an unknown key that was probably meant to be `key`.
pub fn has_key_or_misspelling(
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
pub fn meant_key(vocabulary: &Vocabulary, word: &str, spec: &'static Spec) -> Option<&'static str> {
    match resolve_alias(vocabulary, word, spec) {
        Some(AliasTarget::Here(key)) => Some(key.name),
        _ => nearest_key(word, &Vec::from_iter(spec.all_keys(vocabulary).map(|key| key.name))),
    }
}

/// The error for an unknown key.
struct UnknownKey {
    diagnostic: Diagnostic,
    /// The key of the same table that was most likely meant.
    meant: Option<&'static str>,
}

/// The likely meanings of the unknown keys of one table.
#[derive(Default)]
struct Misspellings {
    /// The valid keys that were suggested in their place.
    meant: Vec<&'static str>,
    /// Whether an unknown key resembles no valid key, and so could stand for any missing one.
    is_unclear: bool,
}

impl Misspellings {
    fn may_stand_for(&self, key: &Key) -> bool {
        self.is_unclear || self.meant.contains(&key.name)
    }
}

/// Builds the error for the unknown `key` of `table`.
///
/// The first explanation that applies is given: a misplaced key, an alias of a key of this table, a
/// misspelling, and last a key or alias of another table.
fn unknown_key(
    vocabulary: &Vocabulary,
    key: &str,
    span: Span,
    spec: &'static Spec,
    table: &Table,
) -> UnknownKey {
    let diagnostic = Diagnostic::new(span, format!("unknown key `{key}`"));
    let mut names = Vec::from_iter(spec.all_keys(vocabulary).map(|key| key.name));
    // The list of keys is cut off, so those that contain the unknown word come first.
    winstorm_base::sort_by_key(&mut names, |name| !has_word(name, key));
    let accepted_keys = |near| accepted_keys(spec, near, names.iter().copied());
    if key == ScenarioKeys::INCLUDE {
        let diagnostic = diagnostic.hint("move `include` above the first [table] of the file");
        return UnknownKey { diagnostic, meant: None };
    }
    if let Some(removed) = vocabulary.removed.iter().find(|removed| removed.name == key) {
        let diagnostic = diagnostic.hint(format!("this key was removed in {}", removed.release));
        return UnknownKey { diagnostic: diagnostic.help(removed.advice), meant: None };
    }
    if let Some(inner) = belongs_in(vocabulary, key, spec, table) {
        let diagnostic = diagnostic.hint(format!("this key belongs in `{inner}`"));
        return UnknownKey { diagnostic: diagnostic.note(accepted_keys(None)), meant: None };
    }
    let alias = resolve_alias(vocabulary, key, spec);
    if let Some(AliasTarget::Here(target)) = alias {
        let diagnostic = diagnostic.suggest(Some(target.name));
        let diagnostic = diagnostic.note(format!("`{}`: {}", target.name, target.doc));
        let meant = Some(target.name);
        return UnknownKey { diagnostic: diagnostic.note(accepted_keys(meant)), meant };
    }
    // Faults and steps name their target with `on`, whatever kind of host it is.
    let names_target =
        matches!((key, &alias), ("host" | "server", Some(AliasTarget::Elsewhere(..))));
    let target = (names_target && names.contains(&"on")).then_some("on");
    let near = nearest_key(key, &names).or(target);
    let diagnostic = match (near, alias) {
        (None, Some(AliasTarget::Inside(inner, target))) => diagnostic
            .hint(format!("did you mean `{}` in `{inner}`?", target.name))
            .note(format!("`{}`: {}", target.name, target.doc)),
        (None, Some(AliasTarget::Elsewhere(target, tables))) => {
            let tables = listed(None, tables.into_iter(), TABLES_LISTED);
            diagnostic.hint(if target == key {
                format!("this is a key of {tables}")
            } else {
                format!("did you mean `{target}`? it is a key of {tables}")
            })
        }
        // The similar key may do something else, as `boot` does for `reboot`.
        (Some(_), Some(AliasTarget::Elsewhere(target, tables)))
            if target == key && !names_target =>
        {
            let tables = listed(None, tables.into_iter(), TABLES_LISTED);
            diagnostic.suggest(near).note(format!("`{key}` is a key of {tables}"))
        }
        _ => diagnostic.suggest(near),
    };
    UnknownKey { diagnostic: diagnostic.note(accepted_keys(near)), meant: near }
}

/// Returns a note that lists the keys `names` of the table `spec`, with the key `near` first.
fn accepted_keys(
    spec: &Spec,
    near: Option<&'static str>,
    names: impl Iterator<Item = &'static str>,
) -> String {
    format!("{} accepts: {}", spec.what, listed(near, names, KEYS_LISTED))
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
    let accepts_key = |outer: &'static Key| {
        tables_of(&outer.kind).any(|inner| inner.find(vocabulary, key).is_some())
    };
    let keys = spec.all_keys(vocabulary).filter(|&outer| accepts_key(outer));
    let inner: Vec<&'static str> = keys.map(|outer| outer.name).collect();
    let present = inner.iter().find(|name| table.get(name).is_some()).copied();
    present.or(if let [one] = inner.as_slice() { Some(*one) } else { None })
}

/// Checks tables and values against the grammar, and adds any errors to `out`.
struct Checker<'a> {
    vocabulary: &'a Vocabulary,
    page: CodePage,
    hosts: &'a Table,
    templates: TemplateIndex,
    /// The tables of host templates with which the value being checked will be merged.
    /// `check_table` sets this for each value, and a nested `check_table` takes it. The items of
    /// arrays and of named tables inherit nothing, so `check` clears it for them.
    inherited: Vec<&'a Table>,
    out: &'a mut Diagnostics,
}

impl<'a> Checker<'a> {
    /// Checks the table called `name` against its specification. Missing keys are reported at
    /// `span`.
    fn check_table(&mut self, table: &Table, spec: &'static Spec, name: &str, span: Span) {
        let vocabulary = self.vocabulary;
        // An entry for some members of a template inherits the template's keys, also nested ones.
        let mut inherited = std::mem::take(&mut self.inherited);
        if std::ptr::eq(spec, HostKeys::SPEC) {
            self.push_host_templates(table, name, &mut inherited);
        }

        let mut misspellings = Misspellings::default();
        for Entry { key, key_span, node } in &table.entries {
            if let Some(known) = spec.find(vocabulary, key) {
                self.inherited = inherited
                    .iter()
                    .filter_map(|outer| outer.get(key))
                    .map_while(Item::table)
                    .collect();
                self.check(node, &known.kind, key, *key_span);
                self.inherited.clear();
                continue;
            }
            let UnknownKey { diagnostic, meant } =
                unknown_key(vocabulary, key, *key_span, spec, table);
            self.out.add(diagnostic);
            match meant {
                Some(meant) => misspellings.meant.push(meant),
                None => {
                    misspellings.is_unclear |= belongs_in(vocabulary, key, spec, table).is_none()
                }
            }
        }

        let is_partial = !inherited.is_empty() || table.get(EACH_OF).is_some();
        for key in spec.required(vocabulary, is_partial) {
            if table.get(key.name).is_some() || misspellings.may_stand_for(key) {
                continue;
            }
            let error = Diagnostic::new(
                span,
                format!("missing required key `{}` in {}", key.name, spec.what),
            );
            self.out.add(error.note(format!("`{}`: {}", key.name, key.doc)));
        }
        self.check_choices(table, spec, &misspellings, span);
    }

    /// Appends to `out` the templates from which the host entry `name` inherits, innermost first.
    /// The chain ends at the first entry that has `on`.
    fn push_host_templates(&self, host: &Table, name: &str, out: &mut Vec<&'a Table>) {
        let mut entry = host;
        let mut entry_name = name;
        while entry.get(HostKeys::ON).is_none()
            && let Some(index) = self.templates.enclosing(entry_name)
        {
            let template = &self.hosts.entries[index];
            out.push(template.node.keys());
            entry = template.node.keys();
            entry_name = &template.key;
        }
    }

    /// Checks that `table` has exactly one key of each set of mutually exclusive keys.
    fn check_choices(
        &mut self,
        table: &Table,
        spec: &'static Spec,
        misspellings: &Misspellings,
        span: Span,
    ) {
        for choice in spec.choices {
            let keys = choice.keys(self.vocabulary);
            let may_be_misspelled =
                misspellings.is_unclear || keys.iter().any(|key| misspellings.may_stand_for(key));
            let mut given =
                table.entries.iter().filter(|entry| keys.iter().any(|key| key.name == entry.key));
            let (first, second) = (given.next(), given.next());
            if let (Some(first), Some(second)) = (first, second) {
                let message =
                    format!("{} cannot have both `{}` and `{}`", spec.what, first.key, second.key);
                self.out.refuse(second.key_span, message, "move this key to a separate entry");
            } else if first.is_none() && !may_be_misspelled {
                let names = listed(None, keys.iter().map(|key| key.name), KEYS_LISTED);
                let message = format!("{} must specify {}", spec.what, choice.decides);
                self.out.add(Diagnostic::new(span, message).note(format!("add one of: {names}")));
            }
        }
    }

    /// Checks that `node` is a valid value of `kind`. Error messages refer to the value by `key`
    /// and `key_span`.
    fn check(&mut self, node: &Item, kind: &Kind, key: &str, key_span: Span) {
        match (kind, &node.value) {
            (Kind::Any | Kind::Vary, _) => {}
            (Kind::Table(spec), Toml::Table(table)) => self.check_table(table, spec, key, key_span),
            (Kind::List(item), Toml::List(items)) => {
                self.inherited.clear();
                for node in items {
                    self.check(node, item, key, node.span);
                }
            }
            (Kind::Hosts | Kind::Refs(_), Toml::List(_)) => {
                self.check(node, &Kind::List(&Kind::Text), key, key_span)
            }
            (Kind::Named(what, item), Toml::Table(table)) => {
                self.inherited.clear();
                for Entry { key, key_span, node } in &table.entries {
                    if key.trim().is_empty() {
                        self.out.add(Diagnostic::new(*key_span, format!("a {what} needs a name")));
                    }
                    self.check(node, item, key, *key_span);
                }
            }
            (Kind::Either(kinds), _) => self.check_either(node, kinds, key, key_span),
            _ => {
                if let Err(error) = check_scalar(self.vocabulary, self.page, node, kind) {
                    self.out.add(self.value_error(node, kind, key, error).based_on(Basis::Value));
                }
            }
        }
    }

    /// Checks that `node` is a valid value of one of `kinds`.
    fn check_either(&mut self, node: &Item, kinds: &[Kind], key: &str, key_span: Span) {
        // Structured alternatives are distinguished by type, and scalar ones by whether they parse.
        let same_type = |kind: &Kind| match (&node.value, kind) {
            (Toml::Table(_), Kind::Table(_) | Kind::Named(..)) => true,
            (Toml::List(_), Kind::List(_) | Kind::Hosts | Kind::Refs(_)) => true,
            (Toml::Switch(_), Kind::Switch) => true,
            (Toml::Table(_) | Toml::List(_) | Toml::Switch(_), _) => false,
            (_, Kind::Table(_) | Kind::Named(..) | Kind::List(_) | Kind::Switch) => false,
            _ => true,
        };
        match &Vec::from_iter(kinds.iter().copied().filter(same_type))[..] {
            [one] => self.check(node, one, key, key_span),
            [] => {
                let message = format!(
                    "expected {} for `{key}`, found {}",
                    describe_any(kinds),
                    node.type_name()
                );
                let mut error = Diagnostic::new(node.span, message);
                for kind in kinds {
                    if let Kind::Table(spec) = kind {
                        let names = spec.all_keys(self.vocabulary).map(|key| key.name);
                        error = error.note(accepted_keys(spec, None, names));
                    }
                }
                self.out.add(error);
            }
            // Only the reader can tell which kind of object a list of names refers to.
            [first @ Kind::Hosts, Kind::Refs(_)] => self.check(node, first, key, key_span),
            several if several.iter().any(|kind| self.accepts(node, kind)) => {}
            several => {
                let error = Diagnostic::new(node.span, format!("invalid value for `{key}`"));
                self.out.add(error.help(format!("write {}", describe_any(several))));
            }
        }
    }

    fn accepts(&self, node: &Item, kind: &Kind) -> bool {
        check_scalar(self.vocabulary, self.page, node, kind).is_ok()
    }

    /// Builds the diagnostic for a value that [`check_scalar`] rejected.
    fn value_error(&self, node: &Item, kind: &Kind, key: &str, error: ParseError) -> Diagnostic {
        if let (Toml::Switch(on), Kind::Table(spec)) = (&node.value, kind) {
            let has_defaults =
                spec.choices.is_empty() && spec.required(self.vocabulary, false).next().is_none();
            // Many services are installed by `true`, so users try it for the others too.
            let hint = if *on && has_defaults {
                Some("write {} to use the defaults".into())
            } else {
                self.wrapped(node, kind).map(|corrected| format!("write {corrected}"))
            };
            let message = format!("expected {} for `{key}`, found `{on}`", describe(kind));
            return Diagnostic { hint, ..Diagnostic::new(node.span, message) };
        }

        let ParseError { why, meant } = self.range_error(node, kind, key).unwrap_or(error);
        let is_blank = node.text().is_some_and(|text| text.trim().is_empty());
        let has_wrong_type = why.is_empty();
        if is_blank || has_wrong_type {
            let message = if is_blank {
                format!("`{key}` is empty")
            } else {
                format!("expected {} for `{key}`, found {}", describe(kind), node.type_name())
            };
            let hint = self.wrong_type_hint(node, kind, key);
            return Diagnostic { hint, ..Diagnostic::new(node.span, message) };
        }

        let message = match node.text() {
            Some(text) => format!("invalid value `{text}` for `{key}`"),
            None => format!("invalid value for `{key}`"),
        };
        let allowed = match kind {
            Kind::Keyword(words) if words.len() > 1 => {
                format!("one of: {}", listed(meant.as_deref(), words.iter().copied(), words.len()))
            }
            kind => describe(kind),
        };
        let suggestion = meant.map_or(String::new(), |meant| format!("; did you mean `{meant}`?"));
        Diagnostic::new(node.span, message).hint(why + &suggestion).help(format!("write {allowed}"))
    }

    /// Suggests how to write `node` so that it has the type that `kind` requires.
    fn wrong_type_hint(&self, node: &Item, kind: &Kind, key: &str) -> Option<String> {
        // The name alone does not identify a top-level key: a nested key may share it, and the
        // items of an array are checked under the array's name.
        let top_level = ScenarioKeys::SPEC.find(self.vocabulary, key);
        let is_top_level = top_level.is_some_and(|outer| std::ptr::eq(&outer.kind, kind));
        match (&node.value, kind) {
            (Toml::Table(_), _) if is_top_level => {
                Some(format!("write [[{key}]] above each entry"))
            }
            (Toml::List(_), Kind::Named(..)) if is_top_level => {
                Some(format!("write [{key}.NAME] above each entry"))
            }
            _ => self.wrapped(node, kind).map(|corrected| format!("write {corrected}")),
        }
    }

    /// Explains a rejected value that is a range: either `key` takes no range, or the range is
    /// written with a hyphen.
    fn range_error(&self, node: &Item, kind: &Kind, key: &str) -> Option<ParseError> {
        let text = node.text()?;
        let accepts = |text: &str| self.accepts(&text_node(text, node.span), kind);
        let (low, high) = text.split_once("..").or_else(|| text.split_once('-'))?;
        let (low, high) = (low.trim(), high.trim());
        // In `5-10ms`, the unit applies to both ends.
        let (_, unit) = split_unit(high);
        let spellings = [low.to_string(), format!("{low}{unit}")];
        let low = spellings.into_iter().find(|low| accepts(low) && accepts(high))?;
        let range = format!("{low}..{high}");
        let (why, meant) = if !kind.is_range() {
            (format!("`{key}` takes a single value, not a range"), low)
        } else if accepts(&range) {
            ("a range has two dots, and a unit at each end".to_string(), range)
        } else {
            return None;
        };
        Some(ParseError { why, meant: Some(meant) })
    }

    /// Suggests a correction for a plain value that was given where a list or table is expected.
    /// Returns the value wrapped accordingly, as in `["wins"]` or `{ at_least = "99%" }`.
    fn wrapped(&self, node: &Item, kind: &Kind) -> Option<String> {
        match kind {
            Kind::List(item) if self.accepts(node, item) => {
                Some(format!("[{}]", write_value(node)))
            }
            Kind::Table(spec) => {
                // A key that accepts any text is no evidence of what was meant.
                let any = text_node("?", node.span);
                let fits =
                    |key: &&Key| self.accepts(node, &key.kind) && !self.accepts(&any, &key.kind);
                let key = spec.all_keys(self.vocabulary).find(fits)?;
                Some(format!("{{ {} = {} }}", key.name, write_value(node)))
            }
            _ => None,
        }
    }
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
    let wrong_type = parse_error("");
    let text = match (&node.value, kind) {
        (Toml::Switch(_), Kind::Switch) => return Ok(()),
        (Toml::Integer(n), Kind::Number(low, high)) => {
            let fits =
                n.is_some_and(|n| u64::try_from(n).is_ok_and(|n| (*low..=*high).contains(&n)));
            return if fits { Ok(()) } else { parse_error("out of range") };
        }
        (Toml::Integer(Some(0..)), Kind::Amount | Kind::Limit) => return Ok(()),
        (
            Toml::Integer(Some(n)),
            Kind::Duration | Kind::Interval | Kind::Range | Kind::Time | Kind::TimeRange,
        ) => {
            let why = "a duration is a string with a unit".to_string();
            return Err(ParseError { why, meant: Some(format!("\"{n}s\"")) });
        }
        (Toml::Text(text), _) => text.as_str(),
        _ => return wrong_type,
    };
    match kind {
        Kind::Switch | Kind::Number(..) | Kind::Table(_) | Kind::List(_) | Kind::Named(..) => {
            wrong_type
        }
        Kind::Verbatim => Ok(()),
        Kind::Duration => values::duration(text).map(drop),
        Kind::Interval => values::interval(text).map(drop),
        Kind::Range => values::range(text).map(drop),
        Kind::Signed => values::signed(text).map(drop),
        Kind::SignedRange => values::signed_range(text).map(drop),
        Kind::Drift => values::drift_range(text).map(drop),
        Kind::Time => values::time(text).map(drop),
        Kind::TimeRange => values::time_range(text).map(drop),
        Kind::TimeOfDay => values::time_of_day(text).map(drop),
        Kind::TimeOfDayRange => values::time_of_day_range(text).map(drop),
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
            why: "unknown keyword".to_string(),
            meant: keys_for_alias(vocabulary, text)
                .find(|word| words.contains(word))
                .or_else(|| nearest(text, words.iter().copied()))
                .map(str::to_string),
        }),
        Kind::Name | Kind::BareName => match ParsedName::parse_in(text, page) {
            Ok(name) if matches!(kind, Kind::BareName) && name.suffix().is_some() => {
                let meant = Some(name.with_default_suffix(Suffix::SERVER).text_in(page));
                Err(ParseError { why: "a suffix is not allowed here".to_string(), meant })
            }
            parsed => parsed.map(drop).or_else(|error| parse_error(error.to_string())),
        },
        Kind::Text
        | Kind::Ref(_)
        | Kind::HostOrAddress
        | Kind::Hosts
        | Kind::Refs(_)
        | Kind::Moment
        | Kind::Any
        | Kind::Vary
        | Kind::Either(_) => {
            if text.trim().is_empty() {
                parse_error("the string is empty")
            } else {
                Ok(())
            }
        }
    }
}

fn describe_any(kinds: &[Kind]) -> String {
    kinds.iter().map(describe).collect::<Vec<_>>().join(" or ")
}

/// Describes the values that `kind` accepts, for use in messages.
pub fn describe(kind: &Kind) -> String {
    match kind {
        Kind::Text | Kind::Verbatim => "a string".into(),
        Kind::Switch => "a boolean".into(),
        Kind::Number(low, high) => format!("an integer from {low} to {high}"),
        Kind::Duration | Kind::Interval => "a duration such as \"30min\", \"1h 5min\" or \
                                            \"500ms\" (units: y, d, h, min, s, ms, us, ns)"
            .into(),
        Kind::Range => "a duration such as \"30ms\" or a range such as \"20ms..40ms\"".into(),
        Kind::Signed => "a signed duration such as \"+2h\" or \"-30min\"".into(),
        Kind::SignedRange => "a duration such as \"+2s\" or a range such as \"-2s..+2s\"".into(),
        Kind::Drift => "a drift such as \"+50ppm\" or a range such as \"-20ppm..+20ppm\"".into(),
        Kind::Time => "a time of day such as \"09:00\" or \"2d 09:00\", or a duration from the \
                       start such as \"1h 5min\""
            .into(),
        Kind::TimeRange => "a time such as \"09:00\" or a range such as \"09:00..10:00\"".into(),
        Kind::TimeOfDay => "a time of day such as \"02:00\"".into(),
        Kind::TimeOfDayRange => {
            "a time of day such as \"08:00\" or a range such as \"07:00..09:00\"".into()
        }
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
        Kind::BareName => "a NetBIOS name without a suffix, such as \"CORP\"".into(),
        Kind::Ref(what) => format!("the name of a {what}"),
        Kind::HostOrAddress => "a host name or an IP address".into(),
        Kind::Hosts => "hosts such as \"client-*\", \"one of wins-*\" or [\"a\", \"b\"]".into(),
        Kind::Refs(what) => format!("the name of a {what} or an array of names"),
        Kind::Moment => "a time, the label of a fault or step, or \"heal\"".into(),
        Kind::List(Kind::Table(_)) => "an array of tables".into(),
        Kind::List(item) => format!("an array (each item {})", describe(item)),
        Kind::Table(_) => "a table".into(),
        Kind::Named(what, _) => format!("a table of {what}s"),
        Kind::Either(kinds) => describe_any(kinds),
        Kind::Any => "anything".into(),
        Kind::Vary => {
            "a table that maps paths to arrays of values, and names to alternatives".into()
        }
    }
}
