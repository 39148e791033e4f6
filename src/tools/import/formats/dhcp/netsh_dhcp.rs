//! Parses the commands of `netsh dhcp server dump` and the output of `show optionvalue`.

use crate::facts::{
    Citation, DhcpServerFact, Export, MachineRef, OptionFacts, Origin, OriginLevel,
};
use crate::formats::text::fields;
use crate::formats::text::fields::{address, is_among, number, starts_with_any};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use std::net::Ipv4Addr;

/// The objects of `add` and `set` commands in a `netsh dhcp` dump that are ignored because they do
/// not affect name resolution.
const OTHER_OBJECTS: &str = "class optiondef databasename databasepath databasebackuppath \
                             databasebackupinterval databaseloggingflag databaserestoreflag \
                             databasecleanupinterval dnscredentials auditlog \
                             detectconflictretry napstate napdeffail nappolicy delayoffer filter \
                             mscope comment bindings server";
/// The prefixes of the lines of `show optionvalue` output that carry no needed information.
const OTHER_LABELS: [&str; 3] = ["option value", "number of option", "option element type"];
/// The maximum number of values read for one DHCP option. An option holds at most 255 bytes, so it
/// cannot have more values.
const VALUES_MAX: usize = 255;

pub(crate) fn command(
    line: ExportLine,
    machine: Option<&MachineRef>,
    scope: Option<Ipv4Addr>,
    command: &str,
    arguments: &[&str],
    export: &mut Export,
) -> LineResult {
    let at = export.cite(line);
    let server = export.dhcp_server(line, machine)?;
    let named = scope.ok_or("no scope is specified");
    match (command, arguments) {
        ("add scope", [network, mask, rest @ ..]) => {
            let name = rest.first().filter(|name| !name.is_empty()).map(|name| name.to_string());
            server.add_scope(at, fields::subnet(address(network)?, mask)?)?.name = name;
        }
        ("add iprange", [first, last, ..]) => {
            let scope = server.scope_of(named?)?;
            scope.ranges.push(scope.range(first, last)?);
        }
        ("add excluderange", [first, last]) => {
            let scope = server.scope_of(named?)?;
            scope.excluded.push(scope.range(first, last)?);
        }
        // States 2 and 3 are the equivalents of 0 and 1 in a switched network.
        ("set state", [state]) => {
            server.scope_of(named?)?.active = fields::two_bits(state)? % 2 == 1
        }
        ("set name", [name]) => server.scope_of(named?)?.name = Some(name.to_string()),
        ("add reservedip", [reserved, _, rest @ ..]) => {
            server.reserve(at, address(reserved)?, rest.first().unwrap_or(&""));
        }
        ("set optionvalue", _) => option(at, arguments, &origin_of(server, scope)?, server)?,
        ("set reservedoptionvalue", [reserved, rest @ ..]) => {
            option(at, rest, &Origin::reservation("", Some(address(reserved)?)), server)?;
        }
        ("set dnsconfig", _) => return Err(super::options::WINDOWS_DNS_UPDATES),
        ("set superscope", _) => return Err(super::options::SHARED_NETWORK_SPLIT),
        _ if command.split(' ').any(|word| is_among(word, OTHER_OBJECTS)) => {
            return Err(LineIssue::IRRELEVANT);
        }
        _ => return Err("unknown `netsh dhcp` command or invalid arguments".into()),
    }
    Ok(())
}

/// Returns the scope that contains the address `scope`, or the server if there is no address.
fn origin_of(server: &mut DhcpServerFact, scope: Option<Ipv4Addr>) -> LineResult<Origin> {
    Ok(match scope {
        Some(scope) => Origin::scope(server.scope_of(scope)?.subnet),
        None => Origin::new(OriginLevel::Server),
    })
}

fn options_at<'s>(
    server: &'s mut DhcpServerFact,
    place: &Origin,
) -> LineResult<&'s mut OptionFacts> {
    Ok(match (place.address, place.network) {
        (Some(reserved), _) => {
            let known = server.reservations.iter_mut().rfind(|known| known.address == reserved);
            &mut known.ok_or("the file has no such reservation")?.options
        }
        (None, Some(scope)) => &mut server.scope_of(scope.network())?.options,
        (None, None) => &mut server.options,
    })
}

/// Parses option arguments such as `44 IPADDRESS [user=..] [vendor=..] value..`.
fn option(
    at: Citation,
    arguments: &[&str],
    place: &Origin,
    server: &mut DhcpServerFact,
) -> LineResult {
    let mut vendor = "";
    let mut user = "";
    let mut others = Vec::new();
    for &argument in arguments {
        match argument.split_once('=') {
            Some((tag, class)) if is_among(tag, "vendor") => vendor = class,
            Some((tag, class)) if is_among(tag, "user") => user = class,
            _ => others.push(argument),
        }
    }
    let [code, _, values @ ..] = &others[..] else { return Err("the option has no value".into()) };
    let origin = if user.is_empty() { place } else { &place.nested(OriginLevel::Class, user) };
    server.record_value(at.clone(), origin, vendor, number(code)?, values);
    let options = options_at(server, place)?;
    match user {
        "" => options.set(vendor, number(code)?, values),
        _ => options.set_for_class(at, vendor, number(code)?, values),
    }
}

/// The parser state for a block of `show optionvalue` output.
#[derive(Default)]
pub(crate) struct OptionOutputParser {
    scope: Option<Ipv4Addr>,
    vendor: String,
    user_class: Option<String>,
    code: Option<u16>,
    /// The number of the line that gives `code`.
    code_line: u32,
    values: Vec<String>,
}

impl OptionOutputParser {
    /// Parses a line of `show optionvalue` output. Returns `None` if the line is not part of such
    /// output.
    pub(crate) fn line(
        &mut self,
        line: ExportLine,
        machine: Option<&MachineRef>,
        scope: Option<Ipv4Addr>,
        export: &mut Export,
    ) -> Option<LineResult> {
        let lower = line.text.to_lowercase();
        let value = lower.split_once([':', '=']).map_or("", |(_, value)| value.trim());
        if lower.starts_with("options for scope") {
            *self = Self { scope: fields::addresses_in(&lower).next(), ..Self::default() };
        } else if starts_with_any(&lower, &["dhcp standard option", "for vendor class"]) {
            self.vendor = lower.split_once('[').map_or("", |(_, class)| class).to_string();
            self.user_class = None;
        } else if starts_with_any(&lower, &["general option", "for user class"]) {
            let class = line.text.split(['[', ']']).nth(1).unwrap_or_default();
            self.user_class = lower.starts_with("for").then(|| class.into());
        } else if lower.starts_with("optionid") {
            (self.code, self.code_line, self.values) =
                (number(value).ok(), line.number, Vec::new());
        } else if lower.starts_with("option element value") && self.values.len() < VALUES_MAX {
            self.values.push(value.to_string());
            return Some(self.keep(line, machine, self.scope.or(scope), export));
        } else if !starts_with_any(&lower, &OTHER_LABELS) {
            return None;
        }
        Some(Ok(()))
    }

    fn keep(
        &self,
        line: ExportLine,
        machine: Option<&MachineRef>,
        scope: Option<Ipv4Addr>,
        export: &mut Export,
    ) -> LineResult {
        let code = self.code.ok_or("the value is not preceded by an OptionId")?;
        let values: Vec<&str> = self.values.iter().map(String::as_str).collect();
        let at = export.cite(line);
        let server = export.dhcp_server(line, machine)?;
        if let Some(new) = scope.filter(|&scope| server.scope_of(scope).is_err()) {
            let bits = (32 - u32::from(new).trailing_zeros()).max(24);
            // The output does not show the server's options, which the scope's may override.
            server.add_scope(at.clone(), fields::subnet(new, &bits.to_string())?)?.origin = None;
            let why = "the subnet mask of the scope is not shown; assumed /24, or a longer prefix if \
                 the address needs it";
            export.warn(line, LineIssue::guessed(why));
        }
        let server = export.dhcp_server(line, machine)?;
        let place = origin_of(server, scope)?;
        let Some(class) = &self.user_class else {
            return options_at(server, &place)?.set(&self.vendor, code, &values);
        };
        // Each further value of a list replaces the shorter list.
        server.statements.pop_if(|last| last.at.line >= self.code_line);
        let origin = place.nested(OriginLevel::Class, class);
        server.record_value(at.clone(), &origin, &self.vendor, code, &values);
        let options = options_at(server, &place)?;
        options.alternatives.pop_if(|alternative| alternative.at.line >= self.code_line);
        options.set_for_class(at, &self.vendor, code, &values)
    }
}
