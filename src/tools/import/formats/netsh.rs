//! Parses scripts, dumps and output of `netsh wins` and `netsh dhcp`, which may be mixed in one
//! file (TechNet cc779375).
//!
//! ```text
//! [netsh] [wins|dhcp] [server [\\NAME]] [scope ADDRESS] [verb object argument..]
//! ```
//!
//! Any context that a line omits is inherited from the previous line.

use super::dhcp::netsh_dhcp;
use super::dhcp::netsh_dhcp::OptionOutputParser;
use super::text::fields;
use super::text::fields::{at_bracket, contains_any, is_among, starts_with_any};
use super::text::lines::{ExportLine, LineIssue, LineResult};
use super::wins::netsh_show::WinsOutputParser;
use super::wins::netsh_wins::WinsScript;
use crate::facts::{Export, MachineRef};
use std::net::Ipv4Addr;
use winstorm_dhcp::keys::software::DhcpSoftware;

const VERBS: &str = "add set delete show init initiate check dump reset";
/// The prefixes of lines that carry no information.
const FRAME: [&str; 6] = ["rem ", "@rem", "::", "@echo", "echo ", "command completed successfully"];
const TYPICAL: [&str; 14] = [
    "netsh wins",
    "netsh dhcp",
    "pushd wins",
    "***",
    "add name ",
    "add partner ",
    "add scope ",
    "set namerecord ",
    "set pullpa",
    "set pushpa",
    "set optionvalue ",
    "optionid",
    "total no. of active replication",
    "currently there is no replication",
];

/// The netsh context that the following lines refer to.
#[derive(Default)]
struct NetshContext {
    is_dhcp: bool,
    server: Option<MachineRef>,
    scope: Option<Ipv4Addr>,
    script: WinsScript,
    shown: WinsOutputParser,
    options: OptionOutputParser,
}

pub(super) fn is_typical(line: &str) -> bool {
    let line = without_prompt(line);
    // `smb.conf`, `ipconfig` and the configurations of switches contain the same words.
    let is_context = |rest: &str| {
        let mut words = rest.split_whitespace();
        let is_command = |word: &str| is_among(word, VERBS) || is_among(word, "scope v4");
        let is_server = |word: &str| word.starts_with('\\') || fields::address(word).is_ok();
        words.next().is_some_and(|word| is_server(word) || is_command(word))
            || words.next().is_some_and(is_command)
    };
    let rest = line.strip_prefix("wins server").or(line.strip_prefix("dhcp server"));
    rest.is_some_and(is_context)
        || starts_with_any(line, &TYPICAL) && !line.trim_matches('*').is_empty()
        || at_bracket(line).is_some_and(|(name, ..)| !name.ends_with(['\t', ',', ';', '"']))
        || finds_no_service(line)
}

pub(super) fn read(text: &str, export: &mut Export) {
    let mut context = NetshContext::default();
    export.each_line(text, &['#'], |line, export| context.line(line, export));
    context.shown.close(export);
    context.script.finish(export);
    for server in &mut export.dhcp {
        server.software = Some(DhcpSoftware::Windows);
    }
}

fn finds_no_service(line: &str) -> bool {
    contains_any(line, &["endpoint mapper", "endpoints available", "endpunktzuordnung"])
}

/// Strips a prompt such as `C:\>` or `netsh wins>` from a line copied from a console.
fn without_prompt(line: &str) -> &str {
    let is_prompt = |text: &str| match text.strip_prefix("netsh") {
        Some(contexts) => {
            contexts.split_whitespace().all(|c| is_among(c, "wins dhcp server scope"))
        }
        None => fields::is_prompt(line),
    };
    line.split_once('>').filter(|(start, _)| is_prompt(start)).map_or(line, |(_, rest)| rest.trim())
}

impl NetshContext {
    fn line(&mut self, line: ExportLine, export: &mut Export) -> LineResult {
        let text = without_prompt(line.text);
        let lower = text.to_lowercase();
        let is_record = at_bracket(text).is_some();
        let is_frame = starts_with_any(&lower, &FRAME) || is_among(text, "rem popd exit pause");
        if !is_record && (is_frame || !text.contains(char::is_alphanumeric)) {
            return Ok(());
        } else if finds_no_service(&lower) {
            let why = "the WINS service was not running on the computer that netsh queried";
            return Err(LineIssue::warning(why));
        }
        let words = fields::words(text);
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        if !is_record && let Some(command) = self.enter(&words) {
            self.shown.close(export);
            return self.command(line, command, export);
        }
        if let Some(banner) = text.strip_prefix("***") {
            self.shown.close(export);
            let words = banner.trim_end_matches(['*', '.', ' ']).rsplit(' ');
            self.server = words.take(1).find_map(MachineRef::of);
            return export.wins_server(line, self.server.as_ref()).map(drop);
        } else if lower.starts_with("changed the current scope context") {
            self.scope = fields::addresses_in(text).next();
            return Ok(());
        }
        let server = self.server.as_ref();
        let option = self.options.line(line, server, self.scope, export);
        option.unwrap_or_else(|| self.shown.line(line, server, export))
    }

    /// Consumes the leading words that select a netsh context, such as `dhcp server \\NAME`, and
    /// switches to that context.
    ///
    /// Returns the remaining words, or `None` if the line is not a command.
    fn enter<'a>(&mut self, mut words: &'a [&'a str]) -> Option<&'a [&'a str]> {
        let mut take = |fits: &dyn Fn(&str) -> bool| {
            let (&first, rest) = words.split_first().filter(|(first, _)| fits(first))?;
            words = rest;
            Some(first)
        };
        take(&|word| is_among(word, "netsh @netsh netsh.exe pushd"));
        let program = take(&|word| is_among(word, "wins dhcp"));
        let is_machine =
            |word: &str| !is_among(word, VERBS) && !is_among(word, "scope v4 v6 mscope");
        let server = take(&|word| is_among(word, "server")).map(|_| take(&is_machine));
        take(&|word| is_among(word, "v4"));
        let scope = take(&|word| is_among(word, "scope")).and_then(|_| take(&|_| true));
        let scope = scope.map(fields::address).transpose().ok()?;
        if words.first().is_some_and(|verb| !is_among(verb, VERBS) && !is_among(verb, "v6 mscope"))
        {
            return None;
        }
        self.is_dhcp = program.map_or(self.is_dhcp, |program| is_among(program, "dhcp"));
        if let Some(server) = server {
            (self.server, self.scope) = (server.and_then(MachineRef::of), None);
        }
        self.scope = scope.or(self.scope);
        Some(words)
    }

    fn command(&mut self, line: ExportLine, words: &[&str], export: &mut Export) -> LineResult {
        let (verb, object, arguments) = match words {
            [] => return Ok(()),
            [verb, ..] if is_among(verb, "show dump init initiate check reset v6 mscope") => {
                self.options = OptionOutputParser::default();
                return Err(LineIssue::IRRELEVANT);
            }
            [verb, object, arguments @ ..] => (verb, object, arguments),
            [_] => return Err("incomplete command".into()),
        };
        let command = format!("{verb} {object}").to_lowercase();
        let server = self.server.as_ref();
        self.is_dhcp |= is_among(object, "scope optionvalue");
        if self.is_dhcp {
            netsh_dhcp::command(line, server, self.scope, &command, arguments, export)
        } else {
            self.script.command(line, server, &command, arguments, export)
        }
    }
}
