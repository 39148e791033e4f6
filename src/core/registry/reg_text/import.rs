//! Import of `.reg` files. The whole file is parsed, collecting all errors, before any change is
//! applied.

use super::{RegDialect, ansi};
use crate::path::{KeyPath, PathError, names_equal};
use crate::tree::Registry;
use crate::value::{
    REG_BINARY, REG_EXPAND_SZ, REG_SZ, Value, ValueError, check_value_name, is_string_type,
};
use thiserror::Error;
use winstorm_base::text::strip_prefix_ignore_case;

/// The maximum number of lines in a `.reg` file. For comparison, a 30 MB export of a whole server
/// has a million lines.
pub const REG_LINES_MAX: usize = 2_000_000;
/// Maximum number of errors reported. A file with more is assumed not to be a `.reg` file.
pub const REG_ERRORS_MAX: usize = 1_000;
/// Maximum number of lines that a quoted string may span before its closing quote is considered
/// missing.
const QUOTED_LINES_MAX: usize = 100;

/// A successfully parsed `.reg` file.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RegFile {
    changes: Vec<RegChange>,
    skipped: Vec<SkippedSections>,
    escaped_break: Option<u32>,
    guessed_control_set: Option<(u32, u32)>,
}

/// A summary of the sections of a `.reg` file that were skipped because they belong to one
/// unsupported root key, such as HKEY_CURRENT_USER. Keys under such a root do not configure the
/// host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SkippedSections {
    /// The root of the sections, such as HKEY_CURRENT_USER.
    pub root: String,
    /// The 1-based line number of the first section.
    pub line: u32,
    /// The number of sections skipped.
    pub sections: u32,
}

/// A single change requested by a `.reg` file, with validated names and data.
#[derive(Clone, PartialEq, Eq, Debug)]
struct RegChange {
    path: KeyPath,
    /// The 1-based number of the line that requests the change.
    line: u32,
    action: Action,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Action {
    Create,
    DeleteTree,
    Set { name: String, value: Value },
    DeleteValue { name: String },
}

/// An error in a `.reg` file, with its line number.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("line {line}: {kind}")]
pub struct RegParseError {
    /// The 1-based line number.
    pub line: u32,
    /// The kind of error; its message suggests a correction.
    pub kind: RegParseErrorKind,
}

/// The kinds of error in a `.reg` file.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum RegParseErrorKind {
    /// The first line is not a valid header.
    #[error(
        "the first line must be `REGEDIT4` or `Windows Registry Editor Version 5.00`, not `{0}`"
    )]
    Header(String),
    /// The file is a hive, as Windows stores it and as `reg save` writes it.
    #[error(
        "this is a binary registry hive; export it as text with `reg export HKLM\\SYSTEM system.reg` on its \
         computer, or with `hivexregedit --export --prefix 'HKEY_LOCAL_MACHINE\\SYSTEM' FILE '\\'`"
    )]
    Hive,
    /// The file has control sets, but not the one that `Select\Current` names.
    #[error("ControlSet{0:03} is the one in use, but the file has only others; export that one")]
    NoControlSet(u32),
    /// A `[` has no closing `]`.
    #[error("expected `]` at the end of the key path")]
    OpenBracket,
    /// The key path between the brackets is invalid.
    #[error("{0}")]
    Path(#[from] PathError),
    /// A key path lacks its hive, as in the output of `hivexregedit --export` without `--prefix`.
    #[error(
        "`{0}` does not include a hive; run hivexregedit with `--prefix \
         'HKEY_LOCAL_MACHINE\\SYSTEM'`"
    )]
    NoHive(String),
    /// The file attempts to delete HKEY_LOCAL_MACHINE.
    #[error("HKEY_LOCAL_MACHINE itself cannot be deleted")]
    RootDeleted,
    /// A value appears before the first key.
    #[error(
        "this value is not inside a key; expected a line such as `[HKEY_LOCAL_MACHINE\\Software]` \
         first"
    )]
    NoKey,
    /// A value appears in a section that deletes its key.
    #[error("this value belongs to a key that is being deleted")]
    DeletedKey,
    /// A value appears directly in HKEY_LOCAL_MACHINE.
    #[error("HKEY_LOCAL_MACHINE itself cannot contain values")]
    RootValue,
    /// A line starts with an unexpected character.
    #[error("expected `[`, `@`, `\"` or `;` at the start of the line, found `{0}`")]
    Beginning(char),
    /// A string has no closing quote.
    #[error("expected `\"` at the end of the string")]
    OpenQuote,
    /// A backslash is followed by something other than a backslash or a quote.
    #[error("expected `\\\\` or `\\\"` in a string, found `\\{0}`")]
    Escape(char),
    /// A value's name is not followed by `=`.
    #[error("expected `=` after the value name")]
    NoEquals,
    /// A value's data is in an unrecognised format.
    #[error("expected a quoted string, `dword:`, `hex:`, `hex(N):` or `-`, found `{0}`")]
    Data(String),
    /// The number after `dword:` is invalid.
    #[error("expected 1 to 8 hexadecimal digits after `dword:`, found `{0}`")]
    Dword(String),
    /// The type code in parentheses is invalid.
    #[error("expected a type code of 1 to 8 hexadecimal digits in the parentheses, found `{0}`")]
    Kind(String),
    /// A hexadecimal byte is invalid.
    #[error("expected a byte of 1 or 2 hexadecimal digits, found `{0}`")]
    Byte(String),
    /// The comma before a line continuation is missing.
    #[error("expected `,` before the `\\` that continues the line")]
    NoComma,
    /// A line continuation is not followed by a line of bytes.
    #[error("expected another line of bytes after `\\`")]
    NoContinuation,
    /// Unexpected text follows the data.
    #[error("expected the end of the line or `;` after the data, found `{0}`")]
    Trailing(String),
    /// A value's name or data exceeds its limits.
    #[error("{0}")]
    Value(#[from] ValueError),
    /// The file has more than [`REG_LINES_MAX`] lines.
    #[error("the file has more than {REG_LINES_MAX} lines")]
    TooLong,
    /// The file has more than [`REG_ERRORS_MAX`] errors.
    #[error("more than {REG_ERRORS_MAX} errors; the rest of the file is not read")]
    TooMany,
}

use RegParseErrorKind as Kind;

impl RegFile {
    /// Parses a whole `.reg` file.
    ///
    /// # Errors
    ///
    /// Returns all errors found in the file, stopping after [`REG_ERRORS_MAX`].
    pub fn parse(text: &str) -> Result<RegFile, Vec<RegParseError>> {
        RegFile::parse_with(text, &mut |_, _| {})
    }

    /// Like [`RegFile::parse`], but passes each line after the header to `read`, with what the parser
    /// made of it. A value that continues on further lines counts as one line.
    pub(super) fn parse_with(
        text: &str,
        read: &mut dyn FnMut(u32, LineUse<'_>),
    ) -> Result<RegFile, Vec<RegParseError>> {
        let mut parser = Parser::new(text);
        // Without a valid header this is not a `.reg` file, so further errors would be noise.
        let Some(dialect) = parser.header() else { return Err(parser.errors) };
        while let Some((line, text)) = parser.next_line() {
            if parser.errors.len() >= REG_ERRORS_MAX {
                parser.errors.push(RegParseError { line, kind: Kind::TooMany });
                break;
            }
            if line as usize > REG_LINES_MAX {
                parser.errors.push(RegParseError { line, kind: Kind::TooLong });
                break;
            }
            if let Err(kind) = parser.line(text, dialect) {
                // Report an invalid byte on its own line, not on the first line of the value.
                parser.errors.push(RegParseError { line: parser.last_line, kind });
                parser.skip_continuation();
            }
            read(line, parser.use_of(text));
        }
        let Parser { changes, skipped, escaped_break, errors, .. } = parser;
        if !errors.is_empty() {
            return Err(errors);
        }
        let mut file = RegFile { changes, skipped, escaped_break, guessed_control_set: None };
        file.select_control_set().map_err(|error| vec![error])?;
        Ok(file)
    }

    /// Renames the control set in use to `CurrentControlSet`. The others keep their names, and so configure
    /// nothing.
    fn select_control_set(&mut self) -> Result<(), RegParseError> {
        let second =
            |change: &RegChange, name| change.path.folded().split('\0').nth(1) == Some(name);
        let selected = self.changes.iter().rev().find_map(|change| match &change.action {
            Action::Set { name, value }
                if second(change, "SELECT") && names_equal(name, "Current") =>
            {
                Some((change.line, value.as_dword()?))
            }
            _ => None,
        });
        let sets = self.changes.iter().filter_map(|own| Some((own.line, own.path.control_set()?)));
        let Some(lowest) = sets.clone().min_by_key(|&(_, number)| number) else { return Ok(()) };
        let (line, in_use) = selected.unwrap_or(lowest);
        let is_current = |change: &RegChange| second(change, "CURRENTCONTROLSET");
        if sets.clone().all(|(_, number)| number != in_use) && !self.changes.iter().any(is_current)
        {
            return Err(RegParseError { line, kind: Kind::NoControlSet(in_use) });
        }
        if selected.is_none() && sets.clone().any(|(_, number)| number != 1) {
            self.guessed_control_set = Some(lowest);
        }
        // What the file says of `CurrentControlSet` itself is certain, so it is applied last.
        winstorm_base::sort_by_key(&mut self.changes, is_current);
        for change in self.changes.iter_mut().filter(|own| own.path.control_set() == Some(in_use)) {
            change.path = change.path.in_current_control_set().expect("the set has a number");
        }
        Ok(())
    }

    /// Returns the first line and the number of the control set that was read, if the file does not say which
    /// is in use, and has another than the first.
    pub fn guessed_control_set(&self) -> Option<(u32, u32)> {
        self.guessed_control_set
    }

    /// Returns the keys that the file creates, modifies or deletes, in file order and possibly with
    /// duplicates.
    pub fn keys(&self) -> impl Iterator<Item = &KeyPath> {
        let is_section =
            |change: &&RegChange| matches!(change.action, Action::Create | Action::DeleteTree);
        self.changes.iter().filter(is_section).map(|change| &change.path)
    }

    /// Returns the sections that the parser skipped, grouped by root key.
    ///
    /// Only HKEY_LOCAL_MACHINE is imported. Other root keys hold per-user settings or are rebuilt
    /// at each boot.
    pub fn skipped_sections(&self) -> &[SkippedSections] {
        &self.skipped
    }

    /// Returns the number of the first line with a string in which `\r\n` was read as a line break.
    /// Wine exports line breaks in this form; the Registry Editor of Windows does not.
    pub fn escaped_line_break(&self) -> Option<u32> {
        self.escaped_break
    }

    /// Returns the number of the last line that sets `value` in `key`.
    ///
    /// If no line sets the value, returns the number of the first line that names `key` instead.
    pub fn line_of(&self, key: &KeyPath, value: &str) -> Option<u32> {
        let mut changes = self.changes.iter().filter(|change| change.path == *key);
        let set = changes.clone().rfind(|change| match &change.action {
            Action::Set { name, .. } => names_equal(name, value),
            _ => false,
        });
        Some(set.or_else(|| changes.find(|change| change.action == Action::Create))?.line)
    }
}

impl Registry {
    /// Applies the file's changes in order. Deletions of missing keys and values are ignored.
    pub fn apply(&mut self, file: &RegFile) {
        self.apply_where(file, |_| true);
    }

    /// Applies the file's changes in order, but only to keys for which `wanted` returns `true`.
    pub fn apply_where(&mut self, file: &RegFile, wanted: impl Fn(&KeyPath) -> bool) {
        for RegChange { path, action, .. } in
            file.changes.iter().filter(|change| wanted(&change.path))
        {
            let done = match action {
                Action::Create => self.create(path).map(drop),
                Action::DeleteTree if self.exists(path) => self.delete_tree(path),
                Action::Set { name, value } => self.set(path, name, value.clone()),
                Action::DeleteValue { name } if self.get(path, name).is_some() => {
                    self.delete_value(path, name).map(drop)
                }
                Action::DeleteTree | Action::DeleteValue { .. } => Ok(()),
            };
            done.expect("limits and paths were checked when the text was read");
        }
    }

    /// Parses and applies a `.reg` file.
    ///
    /// # Errors
    ///
    /// Returns the parse errors, in which case nothing is changed.
    pub fn import(&mut self, text: &str) -> Result<(), Vec<RegParseError>> {
        self.apply(&RegFile::parse(text)?);
        Ok(())
    }
}

/// The section being parsed, which determines the key that values belong to.
enum Section {
    None,
    /// The line that opened this section was invalid, so the section's values are discarded. The
    /// error has already been reported.
    Invalid,
    Deleted,
    /// The section belongs to a root key other than HKEY_LOCAL_MACHINE. Lines are ignored until the
    /// next section starts.
    Skipped {
        root: String,
    },
    Key(KeyPath),
}

/// What the parser makes of a line.
pub(super) enum LineUse<'a> {
    /// The line is not in a skipped section.
    Read,
    /// The line opens a section that is skipped, because it is below this root.
    SkippedKey(&'a str),
    /// The line is in a skipped section.
    Skipped,
}

struct Parser<'a> {
    lines: std::iter::Peekable<std::iter::Enumerate<std::str::Split<'a, char>>>,
    last_line: u32,
    /// Whether the last line read ends with a backslash that continues a list of hexadecimal bytes
    /// on the next line.
    continues: bool,
    section: Section,
    changes: Vec<RegChange>,
    skipped: Vec<SkippedSections>,
    escaped_break: Option<u32>,
    /// The invalid root keys for which an error has already been reported, so that each is reported
    /// only once. Each is the first component of a key path.
    reported_roots: Vec<&'a str>,
    errors: Vec<RegParseError>,
}

/// Returns the character that ends the lines of `text`.
pub(super) fn line_end_of(text: &str) -> char {
    if text.contains('\n') { '\n' } else { '\r' }
}

impl<'a> Parser<'a> {
    fn new(text: &'a str) -> Parser<'a> {
        let text = text.strip_prefix('\u{FEFF}').unwrap_or(text);
        // DOS-era editors may end the file with ^Z.
        let text = text.strip_suffix('\u{1A}').unwrap_or(text);
        Parser {
            lines: text.split(line_end_of(text)).enumerate().peekable(),
            last_line: 0,
            continues: false,
            section: Section::None,
            changes: Vec::new(),
            skipped: Vec::new(),
            escaped_break: None,
            reported_roots: Vec::new(),
            errors: Vec::new(),
        }
    }

    fn next_line(&mut self) -> Option<(u32, &'a str)> {
        let (index, text) = self.lines.next()?;
        self.last_line = index as u32 + 1;
        Some((self.last_line, text.trim()))
    }

    fn header(&mut self) -> Option<RegDialect> {
        let (line, text) = self.next_line().expect("even an empty text has one line");
        let dialects = [RegDialect::Regedit4, RegDialect::Version5];
        let known = dialects.into_iter().find(|dialect| dialect.header() == text);
        if known.is_none() {
            let is_hive = text.starts_with("regf");
            let kind = if is_hive { Kind::Hive } else { Kind::Header(shortened(text)) };
            self.errors.push(RegParseError { line, kind });
        }
        known
    }

    /// Returns the use of the line `text`, which has just been parsed.
    fn use_of(&self, text: &str) -> LineUse<'_> {
        match &self.section {
            Section::Skipped { root } if text.starts_with('[') => LineUse::SkippedKey(root),
            Section::Skipped { .. } => LineUse::Skipped,
            _ => LineUse::Read,
        }
    }

    /// Skips the remaining continuation lines of a byte list after an error.
    fn skip_continuation(&mut self) {
        while std::mem::take(&mut self.continues) {
            self.continues = self.next_line().is_some_and(|(_, text)| text.ends_with('\\'));
        }
    }

    fn line(&mut self, mut text: &'a str, dialect: RegDialect) -> Result<(), Kind> {
        // Iterate rather than recurse: a line may join enough values to overflow the stack.
        while let Some((first, next)) = split_joined_values(text) {
            self.entry(first, dialect)?;
            text = next;
        }
        self.entry(text, dialect)
    }

    /// Parses a single key, value, comment or blank line.
    fn entry(&mut self, text: &'a str, dialect: RegDialect) -> Result<(), Kind> {
        match text.chars().next() {
            None | Some(';') => Ok(()),
            Some('[') => {
                self.section = Section::Invalid;
                self.key(text)
            }
            Some(_) if matches!(self.section, Section::Skipped { .. }) => Ok(()),
            Some('@') => self.value(String::new(), &text[1..], dialect),
            Some('"') => {
                let (name, rest) = quoted(&text[1..])?;
                self.value(name, rest, dialect)
            }
            Some(other) => Err(Kind::Beginning(other)),
        }
    }

    fn key(&mut self, text: &'a str) -> Result<(), Kind> {
        // A key name may contain `]`, so use the last one. As a result, a trailing comment must not
        // contain `]`.
        let (inner, rest) = text[1..].rsplit_once(']').ok_or(Kind::OpenBracket)?;
        end_of_line(rest)?;
        let (deletes, key) = inner.strip_prefix('-').map_or((false, inner), |key| (true, key));
        // Some tools write a hive's root with a trailing backslash, and Windows accepts it.
        let key = key.strip_suffix('\\').filter(|key| !key.ends_with('\\')).unwrap_or(key);
        let path = match KeyPath::parse_rooted(key) {
            Err(PathError::OtherRoot { root, .. }) => {
                self.section = Section::Skipped { root: root.clone() };
                self.skip_section(root);
                return Ok(());
            }
            Err(PathError::NoRoot(path)) => {
                let first = key.split('\\').next().unwrap_or_default();
                if self.reported_roots.contains(&first) {
                    return Ok(());
                }
                self.reported_roots.push(first);
                return Err(if first.is_empty() {
                    Kind::NoHive(path)
                } else {
                    PathError::NoRoot(path).into()
                });
            }
            path => path?,
        };
        let action;
        if deletes && path.is_root() {
            return Err(Kind::RootDeleted);
        }
        (self.section, action) = if deletes {
            (Section::Deleted, Action::DeleteTree)
        } else {
            (Section::Key(path.clone()), Action::Create)
        };
        self.changes.push(RegChange { path, line: self.last_line, action });
        Ok(())
    }

    fn skip_section(&mut self, root: String) {
        match self.skipped.iter_mut().find(|known| known.root == root) {
            Some(known) => known.sections += 1,
            None => self.skipped.push(SkippedSections { root, line: self.last_line, sections: 1 }),
        }
    }

    /// Parses the part of a value line that follows the name.
    fn value(&mut self, name: String, rest: &str, dialect: RegDialect) -> Result<(), Kind> {
        let data = rest.trim_start().strip_prefix('=').ok_or(Kind::NoEquals)?.trim_start();
        check_value_name(&name)?;
        let line = self.last_line;
        let value = self.data(data, dialect)?;
        // The data was parsed first, so that its errors are reported even without a valid key.
        let path = match &self.section {
            Section::None => return Err(Kind::NoKey),
            Section::Invalid | Section::Skipped { .. } => return Ok(()),
            Section::Deleted => return Err(Kind::DeletedKey),
            Section::Key(path) if path.is_root() => return Err(Kind::RootValue),
            Section::Key(path) => path.clone(),
        };
        let action = match value {
            Some(value) => {
                value.check()?;
                Action::Set { name, value: value.canonical() }
            }
            None => Action::DeleteValue { name },
        };
        self.changes.push(RegChange { path, line, action });
        Ok(())
    }

    /// Parses a value's data. Returns `None` for `-`, which deletes the value.
    fn data(&mut self, text: &str, dialect: RegDialect) -> Result<Option<Value>, Kind> {
        if let Some(text) = text.strip_prefix('"') {
            return Ok(Some(Value::Sz(self.text(text)?.into())));
        }
        if let Some(rest) = strip_prefix_ignore_case(text, "str") {
            // hivexregedit and Wine write all string types in quotes.
            let (kind, text) = match rest.strip_prefix('(').and_then(|rest| rest.split_once("):")) {
                Some((kind, text)) => (kind, Some(text)),
                None => ("1", rest.strip_prefix(':')),
            };
            let text = text.and_then(|text| text.strip_prefix('"'));
            let text = text.ok_or_else(|| Kind::Data(shortened(rest)))?;
            // `hivexregedit --unsafe-printable-strings` writes no escapes; such a string extends to
            // the end of its line.
            let plain = text.strip_suffix('"').map(str::to_string);
            let text = self.text(text).or_else(|error| plain.ok_or(error))?;
            return match (hexadecimal(kind, 8), text) {
                (Some(REG_SZ), text) => Ok(Some(Value::Sz(text.into()))),
                (Some(REG_EXPAND_SZ), text) => Ok(Some(Value::ExpandSz(text.into()))),
                _ => Err(Kind::Kind(shortened(kind))),
            };
        }
        if let Some(rest) = text.strip_prefix('-') {
            end_of_line(rest)?;
            return Ok(None);
        }
        if let Some(digits) = strip_prefix_ignore_case(text, "dword:") {
            let (digits, _) = digits.split_once(';').unwrap_or((digits, ""));
            let number = hexadecimal(digits.trim(), 8);
            let number = number.ok_or_else(|| Kind::Dword(shortened(digits.trim())))?;
            return Ok(Some(Value::Dword(number)));
        }
        let rest =
            strip_prefix_ignore_case(text, "hex").ok_or_else(|| Kind::Data(shortened(text)))?;
        self.continues = text.ends_with('\\');
        let (kind, bytes) = match rest.strip_prefix(':') {
            Some(bytes) => (REG_BINARY, bytes),
            None => {
                let inner = rest.strip_prefix('(').and_then(|rest| rest.split_once("):"));
                let (kind, bytes) = inner.ok_or_else(|| Kind::Data(shortened(text)))?;
                let number = hexadecimal(kind, 8).ok_or_else(|| Kind::Kind(shortened(kind)))?;
                (number, bytes)
            }
        };
        let bytes = self.bytes(bytes)?;
        if is_string_type(kind) && dialect == RegDialect::Regedit4 {
            let units = bytes.iter().flat_map(|byte| ansi::unit_of(*byte).to_le_bytes());
            return Ok(Some(Value::from_raw(kind, &units.collect::<Vec<u8>>())));
        }
        Ok(Some(Value::from_raw(kind, &bytes)))
    }

    /// Parses a value's string, starting after the opening quote. A string that contains line
    /// breaks continues on the following lines.
    fn text(&mut self, first: &str) -> Result<String, Kind> {
        let (error, mut ahead, mut all) = match quoted(first) {
            Ok((text, rest)) => {
                if text.contains("\r\n") {
                    self.escaped_break.get_or_insert(self.last_line);
                }
                return end_of_line(rest).map(|()| text);
            }
            Err(error @ Kind::OpenQuote) => (error, self.lines.clone(), first.to_string()),
            Err(other) => return Err(other),
        };
        for _ in 0..QUOTED_LINES_MAX {
            let Some((index, line)) = ahead.next() else { break };
            all.push_str("\r\n");
            all.push_str(line.strip_suffix('\r').unwrap_or(line));
            match quoted(&all) {
                Err(Kind::OpenQuote) => {}
                Ok((text, rest)) if end_of_line(rest).is_ok() => {
                    self.lines = ahead;
                    self.last_line = index as u32 + 1;
                    return Ok(text);
                }
                _ => break,
            }
        }
        Err(error)
    }

    /// Parses a list of hexadecimal bytes, including its continuation lines.
    fn bytes(&mut self, first: &str) -> Result<Vec<u8>, Kind> {
        let mut bytes = Vec::new();
        let mut text = first;
        loop {
            let (list, more) = match text.strip_suffix('\\') {
                Some(list) => (list.trim_end(), true),
                None => (text.split_once(';').map_or(text, |(list, _)| list).trim_end(), false),
            };
            self.continues = more;
            let list = match list.strip_suffix(',') {
                Some(list) if more => list,
                _ if more && !list.is_empty() => return Err(Kind::NoComma),
                _ => list,
            };
            for byte in list.split(',').map(str::trim).filter(|_| !list.trim().is_empty()) {
                let number = hexadecimal(byte, 2).ok_or_else(|| Kind::Byte(shortened(byte)))?;
                bytes.push(number as u8);
            }
            if !more {
                return Ok(bytes);
            }
            let is_bytes = |text: &str| text.starts_with(|c: char| c.is_ascii_hexdigit());
            if !self.lines.peek().is_some_and(|(_, text)| is_bytes(text.trim_start())) {
                self.continues = false;
                return Err(Kind::NoContinuation);
            }
            (_, text) = self.next_line().expect("the line was just peeked at");
        }
    }
}

/// Parses a quoted string, starting after the opening quote. Returns the unescaped string and the
/// remaining text.
fn quoted(text: &str) -> Result<(String, &str), Kind> {
    let mut unescaped = String::new();
    let mut chars = text.char_indices();
    while let Some((at, c)) = chars.next() {
        match c {
            '"' => return Ok((unescaped, &text[at + 1..])),
            '\\' => match chars.next() {
                Some((_, escaped @ ('\\' | '"'))) => unescaped.push(escaped),
                // Only the pair is accepted, so that `"C:\new"` remains an error.
                Some((_, 'r')) if chars.as_str().starts_with(r"\n") => {
                    chars.nth(1);
                    unescaped.push_str("\r\n");
                }
                Some((_, other)) => return Err(Kind::Escape(other)),
                None => return Err(Kind::OpenQuote),
            },
            c => unescaped.push(c),
        }
    }
    Err(Kind::OpenQuote)
}

/// Splits a line that holds two values into the first value and the remaining text. Returns `None`
/// for an ordinary line.
///
/// The `reged` tool writes such lines, because it omits the line break after a hexadecimal value
/// that has no bytes.
fn split_joined_values(text: &str) -> Option<(&str, &str)> {
    let rest = match text.strip_prefix('"') {
        Some(text) => quoted(text).ok()?.1,
        None => text.strip_prefix('@')?,
    };
    let bytes = strip_prefix_ignore_case(rest.strip_prefix('=')?, "hex")?.split_once(':')?.1;
    bytes.starts_with(['"', '@']).then(|| text.split_at(text.len() - bytes.len()))
}

fn end_of_line(rest: &str) -> Result<(), Kind> {
    let rest = rest.trim_start();
    let is_end = rest.is_empty() || rest.starts_with(';');
    if is_end { Ok(()) } else { Err(Kind::Trailing(shortened(rest))) }
}

fn hexadecimal(text: &str, digits_max: usize) -> Option<u32> {
    let is_valid = text.len() <= digits_max && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_valid { u32::from_str_radix(text, 16).ok() } else { None }
}

/// Truncates `text` for use in an error message.
fn shortened(text: &str) -> String {
    const CHARS_MAX: usize = 40;
    match text.char_indices().nth(CHARS_MAX) {
        Some((at, _)) => format!("{}...", &text[..at]),
        None => text.to_string(),
    }
}
