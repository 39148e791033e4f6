//! The configuration file of `winstorm-wins serve`.
//!
//! Every key is the long name of an option. The file's entries are converted to command-line
//! arguments and parsed together with the real ones, so a new option needs no code here.
//!
//! [`ServeArguments::load`] reports as many errors as it can, each at its place in the file:
//!
//! 1. [`read_entry`] checks each entry alone, and drops the invalid ones.
//! 2. Options on the command line replace entries, as decided by [`overrides`].
//! 3. [`validate`] parses the rest together. clap's errors have no location, so [`remove_culprit`]
//!    finds the entry by trial.

use clap::builder::Resettable;
use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches, value_parser};
use std::any::TypeId;
use std::error::Error;
use std::ffi::{OsStr, OsString};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use winstorm_base::read_bytes;
use winstorm_language::diagnose::{Diagnostic, Diagnostics, nearest};
use winstorm_language::document::{self, Entry, Item, Span, Table, Toml};
use winstorm_serve::LiveOptions;
use winstorm_serve::control::default_socket_path;
use winstorm_wins_common::settings::SettingError;

/// The maximum size of a configuration file, in bytes. A reload reads it in the event loop.
const FILE_BYTES_MAX: u64 = 64 << 10;
/// Options for a single run, which would be harmful at every start of a service.
const COMMAND_LINE_ONLY: [&str; 1] = ["restored"];

/// The command line of `winstorm-wins serve`, before it is merged with the configuration file.
#[derive(Clone, Debug)]
pub(crate) struct ServeArguments {
    config: Option<PathBuf>,
    pub(crate) check_config: bool,
    flags: Vec<GivenOption>,
}

/// An option from the command line or from the file.
#[derive(Clone, Debug)]
struct GivenOption {
    long: String,
    /// The equivalent command-line arguments.
    words: Vec<OsString>,
    /// The location of the key, if the option comes from the file.
    span: Option<Span>,
}

impl ServeArguments {
    /// Reads the configuration file, if there is one, and overrides it with the command line.
    ///
    /// # Errors
    ///
    /// Returns the text of all errors, ready to be printed.
    pub(crate) fn load(&self) -> Result<LiveOptions, String> {
        let Some(path) = &self.config else {
            return parse(&self.flags).map_err(|why| format!("error: {why}"));
        };
        let (table, mut errors) = read_file(path)?;
        if !errors.is_empty() {
            return Err(errors.to_string());
        }

        let command = options_command();
        let folder = path.parent().unwrap_or(Path::new(""));
        let read = |entry| read_entry(entry, &command, folder, &mut errors);
        let mut given = Vec::from_iter(table.entries.iter().filter_map(read));
        given.retain(|entry| !self.flags.iter().any(|flag| overrides(flag, entry, &command)));
        given.extend(self.flags.iter().cloned());

        if !given.iter().any(|option| option.long == "store") {
            // A misspelled or invalid `store` has already been reported.
            let resembles_store =
                |entry: &Entry| nearest(&entry.key, ["store"].into_iter()).is_some();
            if !table.entries.iter().any(resembles_store) {
                let hint = "add `store = \"FILE\"`, the path of the database";
                errors.refuse(document::span_of(0, 0..0), "`store` is missing", hint);
            }
            // Use a placeholder, so that the remaining options can still be checked.
            let words = vec!["--store=missing".into()];
            given.push(GivenOption { long: "store".into(), words, span: None });
        }
        validate(given, errors)
    }
}

/// Returns the control socket of the server that the file at `path` configures.
///
/// Errors in other keys are ignored, so that they cannot prevent access to a running server.
///
/// # Errors
///
/// Returns the text of the error if the file is unreadable, or has neither `control` nor `store`.
pub(crate) fn control_socket(path: &Path) -> Result<PathBuf, String> {
    let (table, errors) = read_file(path)?;
    let folder = path.parent().unwrap_or(Path::new(""));
    if let Some(control) = table.text("control") {
        Ok(folder.join(control))
    } else if let Some(store) = table.text("store") {
        Ok(default_socket_path(&folder.join(store)))
    } else if errors.is_empty() {
        Err(format!("error: --config {}: `store` is missing", path.display()))
    } else {
        Err(errors.to_string())
    }
}

/// Reads a configuration file, and returns its entries and its syntax errors.
fn read_file(path: &Path) -> Result<(Table, Diagnostics), String> {
    let text = read_bytes(path, FILE_BYTES_MAX)
        .and_then(|bytes| String::from_utf8(bytes).map_err(|_| "the file is not UTF-8".into()))
        .map_err(|why| format!("error: --config {}: {why}", path.display()))?;
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
    let mut errors = Diagnostics::new(&path.to_string_lossy(), &text, &[], &[]);
    Ok((document::parse(&text, &mut errors), errors))
}

impl Args for ServeArguments {
    fn augment_args(command: Command) -> Command {
        let config = Arg::new("config").long("config").value_name("FILE").display_order(0).help(
            "Read options from this TOML file, which SIGHUP reloads. Its keys are the names of the \
             options. Options on the command line override the file",
        );
        let check = Arg::new("check_config").long("check-config").display_order(0).help(
            "Check the options, the configuration file and the static mappings, then exit. A line \
             that would be skipped is an error",
        );
        // The file may supply an option that another one requires, so `parse` checks that later.
        add_options(command)
            .mut_args(|arg| arg.requires(Resettable::Reset))
            .mut_arg("store", |arg| arg.required(false).required_unless_present("config"))
            .arg(config.value_parser(value_parser!(PathBuf)))
            .arg(check.action(ArgAction::SetTrue))
    }

    fn augment_args_for_update(command: Command) -> Command {
        ServeArguments::augment_args(command)
    }
}

impl FromArgMatches for ServeArguments {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let command = options_command();
        let flags = command.get_arguments().filter_map(|arg| given_on_command_line(arg, matches));
        Ok(ServeArguments {
            check_config: matches.get_flag("check_config"),
            flags: flags.collect(),
            config: matches.get_one("config").cloned(),
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = ServeArguments::from_arg_matches(matches)?;
        Ok(())
    }
}

/// Converts the option `arg` back to arguments. A default is left out, so that it cannot override
/// the file.
fn given_on_command_line(arg: &Arg, matches: &ArgMatches) -> Option<GivenOption> {
    let id = arg.get_id().as_str();
    let long = arg.get_long()?;
    if matches.value_source(id) != Some(ValueSource::CommandLine) {
        return None;
    }
    let words = if is_switch(arg) {
        vec![format!("--{long}").into()]
    } else {
        matches.get_raw(id)?.map(|value| word(long, value)).collect()
    };
    Some(GivenOption { long: long.into(), words, span: None })
}

/// Adds the server's options to `command`. The settings hold only the first `--listen` address.
fn add_options(command: Command) -> Command {
    LiveOptions::augment_args(command).mut_arg("listen", |arg| arg.action(ArgAction::Append))
}

fn options_command() -> Command {
    add_options(Command::new("serve").no_binary_name(true))
}

/// Parses the merged options and checks their values. Fails if `errors` is not empty afterward.
fn validate(mut given: Vec<GivenOption>, mut errors: Diagnostics) -> Result<LiveOptions, String> {
    // clap reports one error at a time. Each round removes an entry, so the loop ends.
    let parsed = loop {
        let why = match parse(&given) {
            Err(why) => why,
            parsed => break parsed,
        };
        let Some(span) = remove_culprit(&mut given, &why) else { break Err(why) };
        errors.add(Diagnostic::new(span, why));
    };

    let invalid = match &parsed {
        Ok(options) => options.clone().effective().config().err().unwrap_or_default(),
        Err(why) => vec![SettingError { option: None, message: why.clone() }],
    };
    let mut lines = Vec::new();
    for SettingError { option, message } in invalid {
        let entry = given.iter().find(|entry| Some(entry.long.as_str()) == option);
        match entry.and_then(|entry| entry.span) {
            Some(span) => errors.add(Diagnostic::new(span, message)),
            None => lines.push(format!("error: {message}")),
        }
    }
    if !errors.is_empty() {
        lines.push(errors.to_string());
    }
    if lines.is_empty() { parsed } else { Err(lines.join("\n")) }
}

/// Removes the last entry of the file that causes the parse error `why`, and returns its location.
///
/// An entry causes a conflict or an unmet requirement if the error disappears without it.
fn remove_culprit(given: &mut Vec<GivenOption>, why: &str) -> Option<Span> {
    for (index, option) in given.iter().enumerate().rev() {
        // `store` is required, so removing it would only cause another error.
        if option.span.is_none() || option.long == "store" {
            continue;
        }
        let rest = [&given[..index], &given[index + 1..]].concat();
        if parse(&rest).err().as_deref() != Some(why) {
            return given.remove(index).span;
        }
    }
    None
}

/// Parses `given` as one command line. Returns the first error as one line of text.
fn parse(given: &[GivenOption]) -> Result<LiveOptions, String> {
    let mut command = options_command();
    let words = given.iter().flat_map(|option| &option.words);
    let matches = command.try_get_matches_from_mut(words).map_err(|error| summary(&error))?;
    let mut options = LiveOptions::from_arg_matches(&matches).map_err(|error| summary(&error))?;
    let addresses = matches.get_many::<Ipv4Addr>("listen").into_iter().flatten();
    options.other_addresses = addresses.skip(1).copied().collect();
    let values = |arg: &Arg| {
        let id = arg.get_id().as_str();
        // A hidden default depends on the computer or is random.
        if arg.is_hide_default_value_set() && matches.value_source(id)? != ValueSource::CommandLine
        {
            return None;
        }
        Some((arg.get_long()?.to_string(), matches.get_raw(id)?.map(OsString::from).collect()))
    };
    options.values = options_command().get_arguments().filter_map(values).collect();
    Ok(options)
}

/// Returns the first paragraph of a clap error as one line.
fn summary(error: &clap::Error) -> String {
    let text = error.to_string();
    let lines = text.trim_start_matches("error: ").lines().take_while(|line| !line.is_empty());
    Vec::from_iter(lines.map(str::trim)).join(" ")
}

/// Returns `true` if `flag` on the command line replaces `entry` in the file: if both are the same
/// option, or if `flag` selects another mode, as `--verbose` does for `quiet`.
fn overrides(flag: &GivenOption, entry: &GivenOption, command: &Command) -> bool {
    let Some((flag_arg, entry_arg)) = find(command, &flag.long).zip(find(command, &entry.long))
    else {
        return false;
    };
    let excludes = |a: &Arg, b: &Arg| command.get_arg_conflicts_with(a).contains(&b);
    flag_arg == entry_arg
        || (is_switch(flag_arg) && (excludes(flag_arg, entry_arg) || excludes(entry_arg, flag_arg)))
}

/// Converts an entry of the file to arguments. Adds every error in the entry to `errors`.
fn read_entry(
    entry: &Entry,
    command: &Command,
    folder: &Path,
    errors: &mut Diagnostics,
) -> Option<GivenOption> {
    let Entry { key, key_span, node } = entry;
    if COMMAND_LINE_ONLY.contains(&key.as_str()) {
        let hint = format!("pass --{key} on the command line, for one run only");
        errors.refuse(*key_span, format!("`{key}` cannot be set in a file"), hint);
        return None;
    }
    let Some(arg) = find(command, key) else {
        let known = command.get_arguments().filter_map(Arg::get_long);
        let unknown = Diagnostic::new(*key_span, format!("unknown key `{key}`"))
            .suggest(nearest(&key.replace('_', "-"), known))
            .note("the keys are the long options of `winstorm-wins serve`, without any tables");
        errors.add(unknown);
        return None;
    };
    let is_list = matches!(arg.get_action(), ArgAction::Append);
    let items = if is_list { node.items() } else { std::slice::from_ref(node) };
    // No arguments would select the default, which is not what an empty list asks for.
    let has_default = !arg.get_default_values().is_empty() || arg.get_value_delimiter().is_some();
    if items.is_empty() && has_default {
        let hint = "list at least one value, or remove the key to use the default";
        errors.refuse(node.span, format!("`{key}` is empty"), hint);
    }

    let errors_before = errors.len();
    let mut words = Vec::new();
    for item in items {
        match read_value(item, arg, key, folder) {
            Ok(word) => words.extend(word),
            Err(error) => errors.add(*error),
        }
    }
    if errors.len() != errors_before {
        return None;
    }
    Some(GivenOption { long: key.clone(), words, span: Some(*key_span) })
}

/// Converts one value to an argument. A switch that is `false` has no argument. A relative path
/// starts at `folder`, the folder of the configuration file.
fn read_value(
    item: &Item,
    arg: &Arg,
    key: &str,
    folder: &Path,
) -> Result<Option<OsString>, Box<Diagnostic>> {
    let bad = |why: &str| Diagnostic::new(item.span, format!("bad value for `{key}`: {why}"));
    let is_path = arg.get_value_parser().type_id() == TypeId::of::<PathBuf>();
    let text = match (&item.value, is_switch(arg)) {
        (Toml::Switch(on), true) => return Ok(on.then(|| format!("--{key}").into())),
        (Toml::Text(text), false) => text.clone(),
        (Toml::Integer(Some(number)), false) if !is_path => number.to_string(),
        (Toml::Integer(None), false) => return Err(bad("the number is too large").into()),
        (_, is_switch) => {
            let expected = if is_switch { "true or false" } else { "a string or an integer" };
            let expected = if is_path { "a string" } else { expected };
            return Err(bad(&format!("expected {expected}, found {}", item.type_name())).into());
        }
    };

    if let Err(error) = parse_alone(arg, &text) {
        return Err(explain_rejection(&error, arg, &text, bad).into());
    }
    let value = if is_path { folder.join(text).into_os_string() } else { text.into() };
    Ok(Some(word(key, &value)))
}

/// Parses `text` as a value of `arg` without the other options, so that an error can point at the
/// value's place in the file.
fn parse_alone(arg: &Arg, text: &str) -> Result<(), clap::Error> {
    let alone = Arg::new("value").long("value").value_parser(arg.get_value_parser().clone());
    let alone = alone.value_delimiter(arg.get_value_delimiter()).action(ArgAction::Append);
    let command = Command::new("serve").no_binary_name(true).arg(alone);
    command.try_get_matches_from([word("value", text.as_ref())]).map(drop)
}

/// Words the `error` of [`parse_alone`] for a file. `bad` turns a reason into a diagnostic.
fn explain_rejection(
    error: &clap::Error,
    arg: &Arg,
    text: &str,
    bad: impl Fn(&str) -> Diagnostic,
) -> Diagnostic {
    let choices = arg.get_possible_values();
    let choices = Vec::from_iter(choices.iter().map(|choice| choice.get_name()));
    match error.source() {
        Some(why) => bad(&why.to_string()),
        None if !choices.is_empty() => {
            bad(&format!("`{text}` is not a choice")).suggest_among(text, "choices", &choices)
        }
        None if error.kind() == ErrorKind::InvalidValue => bad("the value is empty"),
        None => bad(&summary(error)),
    }
}

fn find<'a>(command: &'a Command, long: &str) -> Option<&'a Arg> {
    command.get_arguments().find(|arg| arg.get_long() == Some(long))
}

fn is_switch(arg: &Arg) -> bool {
    !arg.get_action().takes_values()
}

/// Returns the argument `--long=value`.
fn word(long: &str, value: &OsStr) -> OsString {
    let mut word = OsString::from(format!("--{long}="));
    word.push(value);
    word
}
