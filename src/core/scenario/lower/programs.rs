//! Lowers the registries and scenario-defined programs of hosts: keys, values, `.reg` texts and
//! service behaviour.
//!
//! A scenario-defined program takes time to start and stop, reads its parameters, writes to the
//! registry while it runs, and may crash.
//!
//! A reader that returns `None` has reported the error, unless the value is absent or structural
//! validation has already rejected it. Service names ignore case. `require_program` and
//! `require_service` know a host's programs only after `programs_of_hosts` has run.

use super::PlanBuilder;
use crate::world::registry_file::RegistryFile;
use std::sync::Arc;
use winstorm_base::{SortedMap, text::strip_prefix_ignore_case, try_map};
use winstorm_language::Keys;
use winstorm_language::diagnose::{Basis, Diagnostic};
use winstorm_language::document::{Item, Span, Table, Toml};
use winstorm_language::tables::{
    HostKeys, RequiredValueKeys, ServiceKeys, ServiceWriteKeys, ValueNameKey,
};
use winstorm_registry::{
    KeyPath, PathError, REG_QWORD, RegFile, RegParseError, SkippedSections, Value as Data,
    reg_file_text,
};
use winstorm_sim::shared::Flush;
use winstorm_sim::{HostId, ProgramFile, ProgramSpec, ProgramWrite};

/// The names of the registry value types, indexed by number (Windows SDK, Registry Value Types).
const KINDS: [&str; 12] = [
    "REG_NONE",
    "REG_SZ",
    "REG_EXPAND_SZ",
    "REG_BINARY",
    "REG_DWORD",
    "REG_DWORD_BIG_ENDIAN",
    "REG_LINK",
    "REG_MULTI_SZ",
    "REG_RESOURCE_LIST",
    "REG_FULL_RESOURCE_DESCRIPTOR",
    "REG_RESOURCE_REQUIREMENTS_LIST",
    "REG_QWORD",
];
/// Help text on the syntax of registry data.
const DATA_HELP: &str = "7 for a REG_DWORD, \"text\" for a REG_SZ, [\"a\", \"b\"] for a \
                         REG_MULTI_SZ, { hex = \"0a ff\" } or { expand = \"%windir%\" }";
/// Help text on the syntax of the less common value types.
const RARE_DATA_HELP: &str = "other types: { qword = 7 }, or any type with its bytes: { kind = \
                              \"REG_NONE\", hex = \"0a ff\" }";
/// The maximum number of errors shown for one `.reg` text. Further errors are usually of the same
/// kind.
const REG_ERRORS_SHOWN: usize = 5;

impl PlanBuilder<'_> {
    /// Reads the path of a registry key, relative to HKLM or as copied from a registry editor.
    pub fn registry_key(&mut self, node: &Item) -> Option<KeyPath> {
        // Structural validation reports an empty string.
        let text = node.text().filter(|text| !text.trim().is_empty())?;
        let path = relative_to_hklm(text);
        let first = path.split('\\').next().unwrap_or_default().to_ascii_uppercase();
        let error = match KeyPath::parse(&path) {
            Ok(_) if ["HKLM", "HKEY_"].iter().any(|root| first.contains(root)) => {
                format!(r"`{text}` has an unknown root; write HKLM\Software\Name, for example")
            }
            Ok(key) => {
                let Some(in_use) = key.in_current_control_set() else { return Some(key) };
                self.out.warn(Diagnostic::new(node.span, format!("`{key}` is read as `{in_use}`")));
                return Some(in_use);
            }
            Err(PathError::Empty) => {
                format!("`{text}` does not name a key below HKEY_LOCAL_MACHINE")
            }
            Err(error) => error.to_string(),
        };
        self.out.add(Diagnostic::new(node.span, error).based_on(Basis::Literal));
        None
    }

    /// Reads the data of a registry value: a number, a string, a list of strings, or a table for
    /// the other types.
    pub fn registry_data(&mut self, node: &Item) -> Option<Data> {
        let data = parse_data(node);
        if data.is_none() {
            let mut error = Diagnostic::new(node.span, "invalid data for a registry value");
            error.help = Some(format!("write {DATA_HELP}").into());
            error.notes.extend(node.table().map(|_| RARE_DATA_HELP.to_string()));
            self.out.add(error.based_on(Basis::Literal));
        }
        data
    }

    /// Reads registry contents in `.reg` format. If the string in `node` has several lines, the
    /// string itself is parsed. Otherwise, the string is the path of a file to read. Each parse
    /// error gives its line number.
    pub fn reg_text(&mut self, node: &Item) -> Option<RegistryFile> {
        let written = node.text()?;
        // An empty path marks a text that is embedded in the scenario.
        let (path, text) = if written.contains('\n') {
            (String::new(), written.to_string())
        } else {
            let note = "; a multi-line string is read as the file's contents";
            (
                self.out.sources.resolve(node.span, written),
                reg_file_text(&self.read_undigested(node, note)?),
            )
        };
        let contents = match RegFile::parse(&text) {
            Ok(contents) => Arc::new(contents),
            Err(errors) => {
                self.report_reg_errors(node, &path, &errors);
                return None;
            }
        };
        let text = text.replace("\r\n", "\n").into();
        // A line break inside a string is data, so the digest is that of the parsed contents.
        self.source_digest.fold_bytes(format!("{contents:?}").as_bytes());
        let file = RegistryFile { contents, path, text };
        self.warn_of_reg_text(node, &file);
        Some(file)
    }

    /// Warns of the parts of a valid `.reg` text that may not have the intended effect.
    fn warn_of_reg_text(&mut self, node: &Item, file: &RegistryFile) {
        if let Some(line) = file.contents.escaped_line_break() {
            let message = r"`\r\n` in a string is read as a line break, as Wine exports it".into();
            let hint = r"write `\\` for a literal backslash";
            let warning = self.reg_text_diagnostic(node, file, line, message).hint(hint);
            self.out.warn(warning);
        }
        if let Some((line, number)) = file.contents.guessed_control_set() {
            let message =
                format!("ControlSet{number:03} is read as the one in use, which is a guess");
            let hint = r"export SYSTEM\Select too, whose value `Current` has the number";
            let warning = self.reg_text_diagnostic(node, file, line, message).hint(hint);
            self.out.warn(warning);
        }
        for SkippedSections { root, line, sections } in file.contents.skipped_sections() {
            let message =
                format!("keys below {root} are ignored, because they are not machine settings");
            let hint = format!("only HKEY_LOCAL_MACHINE is simulated; ignored keys: {sections}");
            let warning = self.reg_text_diagnostic(node, file, *line, message).hint(hint);
            self.out.warn(warning);
        }
    }

    /// Creates a diagnostic about line `line` of a `.reg` text. The diagnostic points into the
    /// `.reg` file, or into the scenario if the text is embedded there.
    pub fn reg_text_diagnostic(
        &self,
        node: &Item,
        file: &RegistryFile,
        line: u32,
        message: String,
    ) -> Diagnostic {
        if file.path.is_empty() {
            Diagnostic::new(self.out.line_within(node.span, line), message)
        } else {
            Diagnostic::new(node.span, message).in_line(&file.path, line, file.line(line))
        }
    }

    fn report_reg_errors(&mut self, node: &Item, path: &str, errors: &[RegParseError]) {
        let name =
            if path.is_empty() { "the registry text".to_string() } else { format!("`{path}`") };
        for error in errors.iter().take(REG_ERRORS_SHOWN) {
            self.out.refuse(node.span, format!("{name} cannot be imported"), error.to_string());
        }
        if errors.len() > REG_ERRORS_SHOWN {
            let more = errors.len() - REG_ERRORS_SHOWN;
            self.out.add(Diagnostic::new(node.span, format!("{name} has {more} more errors")));
        }
    }

    /// Reads the initial registry contents and the scenario-defined programs of every host group.
    pub(super) fn programs_of_hosts(&mut self) {
        for (host, table) in self.first_hosts() {
            let group = self.plan.hosts[host.index()].group.index();
            let keys = HostKeys::read(table);
            let files = keys.registry.iter().filter_map(|node| self.reg_text(node));
            self.plan.groups[group].registry = files.collect();
            let programs = self.programs(keys.service);
            let names = programs.iter().map(|program| (group, program.name.to_ascii_lowercase()));
            self.program_names.extend(names);
            self.plan.groups[group].programs = programs;
        }
    }

    /// Reports the first of `hosts` that lacks the scenario-defined service `program`.
    pub fn require_program(&mut self, hosts: &[HostId], program: &str, span: Span) {
        let lacks_program = |host: &&HostId| {
            let group = self.plan.hosts[host.index()].group.index();
            !self.program_names.contains(&(group, program.to_ascii_lowercase()))
        };
        let Some(&host) = hosts.iter().find(lacks_program) else { return };
        let programs = &self.plan.group_of(host).programs;
        let name = self.plan.name_of(host);
        let known: Vec<&str> = programs.iter().map(|p| p.name.as_str()).collect();
        let diagnostic = Diagnostic::new(span, format!("host `{name}` has no service `{program}`"));
        let template = &self.plan.group_of(host).template;
        let write = format!("[host.\"{template}\".service.{program}]");
        let none = format!("install the service on every node that can run it: {write}");
        self.out.add(diagnostic.suggest_or(program, "services of this host", &known, &none));
    }

    /// Reports the first of `hosts` that has neither a built-in nor a scenario-defined service
    /// called `name`. Returns `true` if the service is a built-in one.
    pub(crate) fn require_service(&mut self, hosts: &[HostId], name: &str, span: Span) -> bool {
        let is_wanted = |service: &&str| service.eq_ignore_ascii_case(name);
        let mut is_built_in = false;
        for &host in hosts {
            let mut known: Vec<&str> =
                self.plan.services_of(host).filter_map(|service| service.process_name).collect();
            is_built_in |= known.iter().any(is_wanted);
            let group = self.plan.group_of(host);
            known.extend(group.programs.iter().map(|program| program.name.as_str()));
            if !known.iter().any(is_wanted) {
                let message = format!("host `{}` has no service `{name}`", self.plan.name_of(host));
                let none = format!(
                    "configure a built-in service on the host, or define a new service: \
                     [host.\"{}\".service.{name}]",
                    group.template
                );
                let diagnostic = Diagnostic::new(span, message);
                self.out.add(diagnostic.suggest_or(name, "services of this host", &known, &none));
                break;
            }
        }
        is_built_in
    }

    /// Reads the `service` table of a host entry.
    fn programs(&mut self, services: &Table) -> Vec<ProgramSpec> {
        let mut programs: Vec<ProgramSpec> = Vec::new();
        // The index in `programs` of each program, by its name in lowercase.
        let mut indices = SortedMap::<String, usize>::new();
        for entry in &services.entries {
            let Some(table) = entry.node.table() else { continue };
            let lowercase = entry.key.to_ascii_lowercase();
            if let Some(&index) = indices.get(&lowercase) {
                let message = format!(
                    "`{}` and `{}` are the same service, because service names ignore case",
                    programs[index].name, entry.key
                );
                self.report_error(entry.key_span, message);
                continue;
            }
            indices.insert(lowercase, programs.len());
            programs.push(self.program(&entry.key, &ServiceKeys::read(table)));
        }
        programs
    }

    fn program(&mut self, name: &str, keys: &ServiceKeys<'_>) -> ProgramSpec {
        let keeps_open =
            Vec::from_iter(keys.keeps_open.iter().filter_map(|node| self.registry_key(node)));
        if keys.leaks_handles.value && keeps_open.is_empty() {
            let message = "`leaks_handles` requires an open key";
            self.out.refuse(keys.leaks_handles.span(), message, "add `keeps_open`");
        }
        let mut needs = Vec::new();
        for node in keys.needs {
            let need = RequiredValueKeys::read(node.keys());
            needs.extend(self.registry_value(need.key, &need.name, need.data));
        }
        let mut writes = Vec::new();
        let mut files = Vec::new();
        for node in keys.writes {
            let Some(table) = node.table() else { continue };
            let write = ServiceWriteKeys::read(table);
            writes.extend(self.program_write(&write, node.span));
            files.extend(self.program_file(&write));
        }
        ProgramSpec {
            name: name.to_string(),
            automatic: keys.automatic,
            starts_in: keys.starts_in.bounds(),
            stops_in: keys.stops_in.bounds(),
            start_fails: keys.start_fails,
            crashes_every: keys.crashes_every,
            needs,
            writes,
            files,
            keeps_open,
            leaks_handles: keys.leaks_handles.value,
            hive: None,
        }
    }

    /// Reads a registry key, a value name, and the data if given.
    fn registry_value(
        &mut self,
        key: Option<&Item>,
        name: &ValueNameKey<'_>,
        data: Option<&Item>,
    ) -> Option<(KeyPath, String, Option<Data>)> {
        // The data is read even if the key is invalid, so that both errors are reported.
        let key = key.and_then(|node| self.registry_key(node));
        let data = try_map(data, |node| self.registry_data(node))?;
        let name = name.value.and_then(Item::text).unwrap_or_default();
        Some((key?, name.to_string(), data))
    }

    /// Checks the item of `writes` at `span`, and returns it if it writes to the registry.
    fn program_write(&mut self, keys: &ServiceWriteKeys<'_>, span: Span) -> Option<ProgramWrite> {
        if keys.key.is_some() == keys.file.is_present() {
            self.report_error(span, "expected exactly one of `key` and `file`");
        }
        if keys.file.is_present() && (keys.name.value.is_some() || keys.data.is_some()) {
            let message = "`value` and `data` apply to a registry key, not to a file";
            self.report_error(keys.file.span(), message);
        }
        let written = self.registry_value(keys.key, &keys.name, keys.data);
        let every = keys.every.value?;
        if every.low.is_zero() {
            let message = "`every` must be greater than zero";
            self.out.refuse_literal(keys.every.span(), message, "write a longer interval");
        }
        let (key, value, data) = written?;
        Some(ProgramWrite { key, value, data, every: every.bounds() })
    }

    /// Returns an item of `writes` if it writes to a file.
    fn program_file(&mut self, keys: &ServiceWriteKeys<'_>) -> Option<ProgramFile> {
        let path = keys.file.value?.to_string();
        if !matches!(path.as_bytes(), [letter, b':', b'\\', _, ..] if letter.is_ascii_alphabetic())
        {
            let message = "expected a full path, such as 'F:\\orders\\orders.mdb'";
            self.report_error(keys.file.span(), message);
        }
        let flush = if keys.delayed { Flush::Behind } else { Flush::Through };
        Some(ProgramFile { path, every: keys.every.value?.bounds(), flush })
    }
}

/// Converts a key path as regedit, PowerShell or a `.reg` file shows it to one relative to
/// HKEY_LOCAL_MACHINE. The root of a user's hive is left in place.
fn relative_to_hklm(text: &str) -> String {
    // A `.reg` file puts the path in brackets.
    let section = text.strip_prefix('[').and_then(|text| text.strip_suffix(']'));
    let path = section.filter(|path| has_long_root(path)).unwrap_or(text);
    let path = path.strip_prefix('\\').unwrap_or(path);
    // Event logs show the kernel's name for HKEY_LOCAL_MACHINE.
    if let Some(rest) = strip_prefix_ignore_case(path, r"Registry\Machine\") {
        return rest.trim_end_matches('\\').to_string();
    }
    // PowerShell starts with the name of its provider.
    let path = strip_prefix_ignore_case(path, "Registry::")
        .or(strip_prefix_ignore_case(path, r"Microsoft.PowerShell.Core\Registry::"))
        .unwrap_or(path);
    // Regedit starts with the computer. Unless a root follows, that word is the name of a key.
    let below_computer = path.strip_prefix("Computer\\").or(path.strip_prefix("My Computer\\"));
    let path = below_computer.filter(|path| has_long_root(path)).unwrap_or(path);

    let (first, rest) = path.split_once('\\').unwrap_or((path, ""));
    // PowerShell writes a root as a drive, such as `HKLM:`.
    let root = first.trim_end_matches(':').to_ascii_uppercase();
    let path = match root.as_str() {
        "HKLM" | "HKEY_LOCAL_MACHINE" => rest.to_string(),
        "HKCR" | "HKEY_CLASSES_ROOT" => format!(r"Software\Classes\{rest}"),
        "HKCC" | "HKEY_CURRENT_CONFIG" => {
            format!(r"System\CurrentControlSet\Hardware Profiles\Current\{rest}")
        }
        "HKCU" | "HKU" => format!(r"{root}\{rest}"),
        _ => path.to_string(),
    };
    path.trim_end_matches('\\').to_string()
}

/// Returns `true` if `path` starts with the long name of a root, such as `HKEY_USERS`.
fn has_long_root(path: &str) -> bool {
    strip_prefix_ignore_case(path, "HKEY_").is_some()
}

/// Parses registry data in one of the forms of [`DATA_HELP`] and [`RARE_DATA_HELP`].
fn parse_data(node: &Item) -> Option<Data> {
    match &node.value {
        Toml::Integer(Some(number)) => u32::try_from(*number).ok().map(Data::Dword),
        Toml::Text(text) => Some(Data::sz(text)),
        Toml::List(items) => {
            let texts: Vec<&str> = items.iter().map(Item::text).collect::<Option<_>>()?;
            // In a REG_MULTI_SZ, a null character ends a string and an empty string ends the list.
            let is_valid = texts.iter().all(|text| !text.is_empty() && !text.contains('\0'));
            is_valid.then(|| Data::multi_sz(texts))
        }
        Toml::Table(table) => parse_typed_data(table),
        _ => None,
    }
}

/// Parses registry data that names its type, such as `{ qword = 7 }`. Extra keys are refused.
fn parse_typed_data(table: &Table) -> Option<Data> {
    match table.entries.as_slice() {
        [only] => match only.key.as_str() {
            "hex" => Some(Data::binary(&hex(only.node.text()?)?)),
            "expand" => only.node.text().map(Data::expand_sz),
            "qword" => Some(Data::from_raw(REG_QWORD, &qword(&only.node)?.to_le_bytes())),
            _ => None,
        },
        [_, _] => {
            let kind = kind_number(table.get("kind")?)?;
            let bytes = hex(table.text("hex")?)?;
            Some(Data::from_raw(kind, &bytes))
        }
        _ => None,
    }
}

fn qword(node: &Item) -> Option<u64> {
    match &node.value {
        Toml::Integer(Some(number)) => u64::try_from(*number).ok(),
        // TOML integers are signed, so the upper half of the range must be written as a string.
        Toml::Text(text) => match text.strip_prefix("0x") {
            Some(digits) => u64::from_str_radix(digits, 16).ok(),
            None => text.parse().ok(),
        },
        _ => None,
    }
}

/// Reads a registry value type, given by number or by name.
fn kind_number(node: &Item) -> Option<u32> {
    match &node.value {
        Toml::Integer(Some(n)) => u32::try_from(*n).ok(),
        Toml::Text(name) => KINDS.iter().position(|kind| kind == name).map(|at| at as u32),
        _ => None,
    }
}

/// Parses hexadecimal bytes such as `0a ff`, with or without spaces.
fn hex(text: &str) -> Option<Vec<u8>> {
    let digits: Vec<u8> = text.bytes().filter(|b| !b.is_ascii_whitespace()).collect();
    // `from_str_radix` alone would accept a sign, as in `+f`.
    if !digits.iter().all(u8::is_ascii_hexdigit) {
        return None;
    }
    let pair = |pair: &[u8]| {
        let text = std::str::from_utf8(pair).ok().filter(|t| t.len() == 2)?;
        u8::from_str_radix(text, 16).ok()
    };
    digits.chunks(2).map(pair).collect()
}
