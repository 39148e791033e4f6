//! Parses the `udhcpd.conf` of BusyBox's DHCP server (udhcpd.conf(5)), which describes one subnet.

use super::options as code;
use crate::facts::{DhcpServerFact, Export, OptionFacts, Origin, OriginLevel};
use crate::formats::text::fields;
use crate::formats::text::fields::{address, before_comment, is_among};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use winstorm_dhcp::keys::software::DhcpSoftware;

const OPTIONS: [(&str, u16); 6] = [
    ("router", code::ROUTERS),
    ("dns", code::DNS_SERVERS),
    ("domain", code::DOMAIN),
    ("wins", code::WINS_SERVERS),
    ("lease", code::LEASE),
    ("search", code::SEARCH_LIST),
];
/// The keywords that do not affect name resolution.
const OTHERS: &str = "interface max_leases auto_time decline_time conflict_time offer_time \
                      min_lease lease_file pidfile notify_file siaddr sname boot_file remaining";

pub(crate) fn is_typical(line: &str) -> bool {
    match Vec::from_iter(before_comment(line, '#').split_whitespace())[..] {
        ["start" | "end", value]
        | ["opt" | "option", "subnet" | "router" | "dns" | "wins", value, ..]
        | ["static_lease", _, value, ..] => address(value).is_ok(),
        _ => false,
    }
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let mut server = DhcpServerFact::of_file(export, DhcpSoftware::Udhcpd);
    // The range defaults to that of BusyBox.
    let mut first = "192.168.0.20";
    let mut last = "192.168.0.254";
    let mut mask = None;
    let mut start = ExportLine::default();
    export.each_line(text, &['#'], |line, export| {
        let words = before_comment(line.text, '#').split([' ', '\t', ',']);
        match Vec::from_iter(words.filter(|word| !word.is_empty()))[..] {
            ["start", value] => (first, start) = (value, line),
            ["end", value] => last = value,
            ["opt" | "option", "subnet", value] => mask = Some(value),
            ["opt" | "option", name, ref values @ ..] => option(&mut server.options, name, values)?,
            ["static_lease", _, reserved, ref name @ ..] => {
                server.reserve(export.cite(line), address(reserved)?, name.first().unwrap_or(&""));
            }
            [key, ..] if is_among(key, OTHERS) => return Err(LineIssue::IRRELEVANT),
            _ => return Err("not a udhcpd setting".into()),
        }
        Ok(())
    });
    let origin = Origin::new(OriginLevel::Server);
    server.record(export.cite_file(), &origin, &server.options.clone());
    let outcome = address(first).and_then(|within| {
        let subnet = fields::subnet(within, mask.unwrap_or("24"))?;
        let scope = server.add_scope(export.cite(start), subnet)?;
        scope.origin = Some(origin);
        scope.ranges.push(scope.range(first, last)?);
        mask.map(drop).ok_or(LineIssue::guessed("no subnet mask is given; assumed /24"))
    });
    export.ok_or_warn(start, outcome);
    export.dhcp.push(server);
}

/// Parses an option, which is given by name, or by number with a hexadecimal or quoted value. A
/// repeated list of servers is appended to the earlier one.
fn option(options: &mut OptionFacts, name: &str, values: &[&str]) -> LineResult {
    let mut new = OptionFacts::default();
    match (OPTIONS.iter().find(|&&(known, _)| known == name), values.first().unwrap_or(&"")) {
        (Some(&(_, code)), _) => new.set("", code, values)?,
        (None, value) => {
            let code = fields::number(name).map_err(|_| code::other_option(name))?;
            let values = match value.strip_prefix(['"', '\'']) {
                Some(text) => vec![text.trim_end_matches(['"', '\'']).to_string()],
                None => code::values_of_hex(code, value)?,
            };
            new.set("", code, &Vec::from_iter(values.iter().map(String::as_str)))?;
        }
    }
    options.append(new);
    Ok(())
}
