//! Parses the output of `Export-DhcpServer` (Windows Server 2012 and later).

use super::options::{LEASE, SHARED_NETWORK_SPLIT, WINDOWS_DNS_UPDATES};
use crate::facts::{DhcpServerFact, Export, OptionFacts, Origin, OriginLevel};
use crate::formats::text::fields;
use crate::formats::text::fields::{address, number};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use roxmltree::{Document, Node};
use winstorm_dhcp::keys::software::DhcpSoftware;

/// The maximum nesting depth of elements, which bounds the parser's recursion. A real export has 10
/// levels.
const NESTING_MAX: usize = 32;
/// The elements that only contain other elements.
const LISTS: &str =
    "DHCPServer IPv4 Scopes OptionValues Reservations ExclusionRanges Policies Policy Leases";
/// The names of the XML elements that hold a single field of their parent element, separated by
/// spaces.
const FIELDS: &str = "ScopeId SubnetMask Name StartRange EndRange State LeaseDuration IPAddress \
    OptionId Value";
/// The elements that do not affect name resolution, whatever they contain. The conditions of a
/// policy are among them, because its options are reported as alternatives.
const HARMLESS: &str = "ActivatePolicies CircuitId Classes ClientId Condition \
    ConflictDetectionAttempts Delay Description Enabled Filters Fqdn IPRanges IPv6 MacAddress \
    MajorVersion MaxBootpClients MinorVersion Nap* NpsUnreachableAction OptionDefinitions \
    ProcessingOrder RelayAgent RemoteId SubscriberId SuperScopeName Type UserClass VendorClass";

struct DhcpXml<'a> {
    /// The byte offsets of the line ends.
    ends: Vec<usize>,
    server: DhcpServerFact,
    export: &'a mut Export,
}

pub(crate) fn is_typical(line: &str) -> bool {
    line.starts_with('<') && fields::contains_any(line, &["<dhcpserver", "<scopeid>", "<optionid>"])
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let repaired = export.ok_or_warn(ExportLine::default(), close_open_tags(text));
    let Some((whole, is_cut)) = repaired else { return };
    if is_cut {
        export.warn_on_file(LineIssue::warning("the file is truncated"));
    }
    match Document::parse(&whole) {
        Ok(document) => {
            let ends = whole.match_indices('\n').map(|(at, _)| at).collect();
            let mut server = DhcpServerFact::of_file(export, DhcpSoftware::Windows);
            server.suggested_servers = super::failover::suggested_servers(export);
            let mut xml = DhcpXml { ends, server, export };
            let mut options = OptionFacts::default();
            xml.children(document.root(), &mut options);
            xml.export.dhcp.push(DhcpServerFact { options, ..xml.server });
        }
        Err(error) => {
            let number = error.pos().row;
            let text =
                text.lines().nth(number.saturating_sub(1) as usize).unwrap_or_default().trim();
            let line = ExportLine { number, text, is_indented: false };
            export.warn(line, "the XML is malformed here, so the whole file was skipped".into());
        }
    }
}

/// Repairs truncated XML by cutting the text after its last end tag and closing the elements that
/// are still open.
///
/// Returns the repaired text, and `true` if any end tags had to be added.
pub(crate) fn close_open_tags(text: &str) -> LineResult<(String, bool)> {
    let mut open = Vec::new();
    // The text is kept up to its last end tag.
    let mut kept_len = 0;
    let mut left_open = Vec::new();
    let mut at = 0;
    while let Some(start) = text[at..].find('<') {
        let rest = &text[at + start + 1..];
        let others = [("!--", "-->"), ("![CDATA[", "]]>"), ("?", "?>")];
        let other = others.into_iter().find(|(begins, _)| rest.starts_with(begins));
        let end = match other {
            Some((begins, ends)) => rest[begins.len()..].find(ends).map(|end| end + begins.len()),
            None => end_of_tag(rest),
        };
        let Some(tag) = end.map(|end| &rest[..end]) else { break };
        at += start + tag.len() + "<>".len();
        if tag.starts_with('/') {
            open.pop();
            kept_len = at;
            left_open.clone_from(&open);
        } else if other.is_none() && !tag.ends_with('/') {
            open.extend(tag.split_whitespace().next());
        }
        if open.len() > NESTING_MAX {
            return Err("the XML elements are nested too deeply".into());
        }
    }
    let lacking: String = left_open.iter().rev().map(|name| format!("</{name}>")).collect();
    Ok((format!("{}{lacking}", &text[..kept_len]), !lacking.is_empty()))
}

/// Returns the position of the first `>` outside quotes.
fn end_of_tag(text: &str) -> Option<usize> {
    let mut quote = None;
    text.find(|letter| {
        match quote {
            None if matches!(letter, '"' | '\'') => quote = Some(letter),
            Some(open) if open == letter => quote = None,
            _ => {}
        }
        letter == '>' && quote.is_none()
    })
}

fn texts<'a>(node: Node<'a, 'a>, name: &'static str) -> impl Iterator<Item = &'a str> {
    let named = node.children().filter(move |child| child.tag_name().name() == name);
    named.filter_map(|child| Some(child.text()?.trim()))
}

fn field<'a>(node: Node<'a, 'a>, name: &'static str) -> &'a str {
    texts(node, name).next().unwrap_or_default()
}

/// Returns the place of an `OptionValue` element.
fn origin_of(value: Node) -> LineResult<Origin> {
    let enclosing = |name: &str| value.ancestors().find(|outer| outer.tag_name().name() == name);
    let place = if let Some(host) = enclosing("Reservation") {
        Origin::reservation("", Some(address(field(host, "IPAddress"))?))
    } else if let Some(scope) = enclosing("Scope") {
        Origin::scope(fields::subnet(
            address(field(scope, "ScopeId"))?,
            field(scope, "SubnetMask"),
        )?)
    } else {
        Origin::new(OriginLevel::Server)
    };
    Ok(match (enclosing("Policy"), field(value, "UserClass")) {
        (Some(policy), _) => place.nested(OriginLevel::Policy, field(policy, "Name")),
        (None, "") => place,
        (None, class) => place.nested(OriginLevel::Class, class),
    })
}

impl DhcpXml<'_> {
    fn children(&mut self, node: Node, options: &mut OptionFacts) {
        for child in node.children().filter(Node::is_element) {
            let number = self.ends.partition_point(|&end| end < child.range().start) as u32 + 1;
            let text = format!("<{}>{}", child.tag_name().name(), field(child, "OptionId"));
            let line = ExportLine { number, text: &text, is_indented: false };
            let outcome = self.element(line, child, options);
            self.export.ok_or_warn(line, outcome);
        }
    }

    fn element(&mut self, line: ExportLine, node: Node, options: &mut OptionFacts) -> LineResult {
        let at = self.export.cite(line);
        match node.tag_name().name() {
            "Scope" => self.scope(line, node)?,
            "OptionValue" => {
                self.children(node, options);
                let code = number(field(node, "OptionId"))?;
                let vendor = field(node, "VendorClass");
                let values: Vec<&str> = texts(node, "Value").collect();
                self.server.record_value(at.clone(), &origin_of(node)?, vendor, code, &values);
                let is_policy = node.ancestors().any(|outer| outer.tag_name().name() == "Policy");
                if is_policy || !field(node, "UserClass").is_empty() {
                    options.set_for_class(at, vendor, code, &values)?;
                } else {
                    options.set(vendor, code, &values)?;
                }
            }
            "Reservation" => {
                let reserved = address(field(node, "IPAddress"))?;
                let mut own = OptionFacts::default();
                self.children(node, &mut own);
                *self.server.reserve(at, reserved, field(node, "Name")) = own;
            }
            "IPRange" | "ExclusionRange" => {
                self.children(node, options);
                let scope = self.server.scope_of(address(field(node, "StartRange"))?)?;
                let range = scope.range(field(node, "StartRange"), field(node, "EndRange"))?;
                scope.excluded.push(range);
            }
            "Policy" if fields::is_among(field(node, "Enabled"), "false") => {
                // No client gets its options, but a checklist must change them before it is enabled.
                self.children(node, &mut OptionFacts::default());
                return Err(LineIssue::left_out("the policy is disabled"));
            }
            "Lease" => return Err(LineIssue::left_out("the simulation assigns its own leases")),
            name if fields::is_among(name, LISTS) => self.children(node, options),
            name if fields::is_among(name, FIELDS) => {}
            "DnsSettings" => return Err(WINDOWS_DNS_UPDATES),
            "SuperScopeName" if node.text().is_some_and(|name| !name.trim().is_empty()) => {
                return Err(SHARED_NETWORK_SPLIT);
            }
            name => return Err(LineIssue::unless_listed(&[name], HARMLESS)),
        }
        Ok(())
    }

    fn scope(&mut self, line: ExportLine, node: Node) -> LineResult {
        let subnet = fields::subnet(address(field(node, "ScopeId"))?, field(node, "SubnetMask"))?;
        let scope = self.server.add_scope(self.export.cite(line), subnet)?;
        scope.name = texts(node, "Name").next().map(str::to_string);
        scope.active = !fields::is_among(field(node, "State"), "Inactive");
        let range = scope.range(field(node, "StartRange"), field(node, "EndRange"));
        scope.ranges.extend(self.export.ok_or_warn(line, range));
        let mut options = OptionFacts::default();
        if let Some(span) = texts(node, "LeaseDuration").next() {
            // The format is `8.00:00:00`. An infinite lease is written as the maximum span, the
            // only one with a fraction.
            let units = span.replacen('.', "d", 1).replacen(':', "h", 1).replacen(':', "m", 1);
            let lease = if units.contains('.') { "infinite" } else { &units };
            self.export.ok_or_warn(line, options.set("", LEASE, &[lease]));
        }
        self.children(node, &mut options);
        self.server.scope_of(subnet.network())?.options = options;
        Ok(())
    }
}
