//! Parses the output of `ipconfig /all`, from one host or from several concatenated.
//!
//! Labels are recognized by word fragments in English, German, French and Spanish. The fragments
//! avoid letters that a wrong code page would corrupt.

use super::dhcp_options::NETBIOS_SCOPE;
use super::fields;
use super::fields::{addresses_in, contains_any, dns_name, starts_with_any};
use super::lines::{ExportLine, LineIssue, LineResult};
use crate::facts::{ClientFact, Export, MachineRef};
use winstorm_wire::is_host_address;
use winstorm_wire::name_service::NodeType;

#[derive(Copy, Clone, PartialEq)]
enum Label {
    HostName,
    NodeType,
    Proxy,
    Wins,
    Scope,
    Netbios,
    Search,
    Suffix,
    Dns,
    Dhcp,
    Mask,
    Gateway,
    Address,
    Other,
}

/// The word fragments by which each label in `ipconfig` output is recognized. The first entry with
/// a matching fragment is used.
const LABELS: [(Label, &[&str]); 15] = [
    (Label::Other, &["v6", "uses dns", "auto", "rout", "enruta", "phys", "sica", "class"]),
    (Label::HostName, &["host", "nom de l'h"]),
    (Label::NodeType, &["node", "knoten", "type de n", "nodo"]),
    (Label::Proxy, &["proxy"]),
    (Label::Wins, &["wins"]),
    (Label::Scope, &["scope", "bereich", "tendue"]),
    (Label::Netbios, &["netbios"]),
    (Label::Search, &["list"]),
    (Label::Suffix, &["suf"]),
    (Label::Dns, &["dns"]),
    (Label::Other, &["serv", "descri", "beschr", "lease", "bail", "conces", "medi", "dia"]),
    (Label::Dhcp, &["dhcp"]),
    (Label::Mask, &["mask", "masque", "scara"]),
    (Label::Gateway, &["gateway", "passerelle", "puerta"]),
    (Label::Address, &["ipv4", "ip ad", "ip-ad", " ip"]),
];

const TITLES: [(&str, &str); 3] =
    [("windows nt", "nt40"), ("windows 98", "w98"), ("windows 2000", "w2k")];

/// The parser state carried over from previous lines.
#[derive(Default)]
struct IpconfigParser {
    /// The scenario profile for the host's Windows version, if the title of the output names the
    /// version. Only old versions do so.
    profile: Option<&'static str>,
    /// The last label, which applies to values on continuation lines.
    label: Option<Label>,
    /// Whether the current adapter uses DHCP.
    by_dhcp: Option<bool>,
    has_address: bool,
}

pub(super) fn is_typical(line: &str) -> bool {
    line.contains(". . :") || line.contains(". .:")
}

pub(super) fn read(text: &str, export: &mut Export) {
    let mut page = IpconfigParser::default();
    export.each_line(text, &[], |line, export| page.line(line, export));
}

fn is_on(value: &str) -> bool {
    starts_with_any(value, &["y", "j", "oui", "s", "enabled", "aktiv", "activ", "habilit"])
}

impl IpconfigParser {
    fn line(&mut self, line: ExportLine, export: &mut Export) -> LineResult {
        let lower = line.text.to_lowercase() + " ";
        let is_label = |label: &str| line.is_indented || label.contains(". .");
        let value = match lower.split_once(": ").filter(|(label, _)| is_label(label)) {
            Some((label, value)) => {
                self.label =
                    LABELS.iter().find(|known| contains_any(label, known.1)).map(|known| known.0);
                value.trim()
            }
            None if line.is_indented => lower.trim(),
            None if lower.ends_with(": ") || contains_any(&lower, &["windows", "ipconfig"]) => {
                let title = TITLES.iter().find(|known| lower.contains(known.0));
                *self = Self { profile: title.map(|known| known.1), ..Self::default() };
                return Ok(());
            }
            None => return Err("not a line of ipconfig output".into()),
        };
        let label = self.label.ok_or("unknown label; this language may not be supported")?;
        if label == Label::HostName || export.clients.is_empty() {
            let (at, profile) = (export.cite(line), self.profile);
            export.clients.push(ClientFact { at, profile, ..Default::default() });
        }
        let machine = export.clients.last_mut().expect("the first line adds a host");
        if value.is_empty() { Ok(()) } else { self.value(label, value, machine) }
    }

    fn value(&mut self, label: Label, value: &str, machine: &mut ClientFact) -> LineResult {
        let host = addresses_in(value).find(|&host| is_host_address(host) && !host.is_link_local());
        let host = host.ok_or(LineIssue::left_out("not an IPv4 host address"));
        let options = &mut machine.options;
        match label {
            Label::HostName => machine.name = MachineRef::of(value).and_then(MachineRef::name),
            Label::NodeType => options.node_type = Some(node_type(value)?),
            Label::Proxy => machine.is_proxy = is_on(value),
            Label::Wins | Label::Dns => {
                let own = machine.addresses.first().map(|own| own.0);
                let host = host.map(|host| own.filter(|_| host.is_loopback()).unwrap_or(host))?;
                let list = if label == Label::Wins { &mut options.wins } else { &mut options.dns };
                let list = list.get_or_insert_default();
                if !list.contains(&host) {
                    list.push(host);
                }
            }
            Label::Scope => options.set("", NETBIOS_SCOPE, &[value])?,
            // Tunnel adapters have NetBIOS disabled, and one adapter with it enabled is enough.
            Label::Netbios
                if self.has_address && (is_on(value) || machine.addresses.len() == 1) =>
            {
                options.netbios = Some(is_on(value));
            }
            Label::Search => machine.search.push(dns_name(value)?),
            Label::Suffix if options.domain.is_none() => options.domain = Some(dns_name(value)?),
            Label::Dhcp => self.by_dhcp = Some(is_on(value)),
            Label::Gateway if options.router.is_none() => options.router = Some(host?),
            Label::Address => {
                let host = host?;
                if host.is_loopback() {
                    self.has_address = false;
                    return Err(LineIssue::left_out("a loopback address belongs to no network"));
                }
                machine.addresses.push((host, None));
                (machine.by_dhcp, self.has_address) = (machine.by_dhcp.or(self.by_dhcp), true);
                // Only `/all` shows the host name. In that output, a missing WINS or DNS line means
                // that there is no server.
                if machine.name.is_some() {
                    options.wins.get_or_insert_default();
                    options.dns.get_or_insert_default();
                }
            }
            Label::Mask if self.has_address => {
                if let Some((own, subnet)) = machine.addresses.last_mut() {
                    *subnet = Some(fields::subnet(*own, value)?);
                }
            }
            _ => return Err(LineIssue::IRRELEVANT),
        }
        Ok(())
    }
}

fn node_type(value: &str) -> LineResult<NodeType> {
    let words: [(NodeType, &[&str]); 4] = [
        (NodeType::H, &["brid"]),
        (NodeType::B, &["broadcast", "diffusion", "difusi"]),
        (NodeType::P, &["peer", "point", "homologue", "punto"]),
        (NodeType::M, &["mix", "gemischt"]),
    ];
    let known = words.iter().find(|known| contains_any(value, known.1));
    known.map(|known| known.0).ok_or(LineIssue::guessed("unknown node type; the default is used"))
}
