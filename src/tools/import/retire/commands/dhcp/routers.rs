//! Commands for routers and firewalls. Each function returns `None` if it has no exact command.
//!
//! These command lines have no dependable way to quote, so a name with unusual characters also
//! gives `None`. The sources are those of the parsers in `formats::routers`.

use super::DhcpOption::{Dns, Domain, NodeType, Wins};
use super::{DEFAULT_POLICY, Edit, P_NODE, Value, is_plain};
use crate::facts::{OptionSyntax, OriginLevel, VpnKind};
use crate::retire::commands::{Script, Shell, join, sh};
use winstorm_dhcp::keys::software::DhcpSoftware;

/// Returns the commands for `edit` and for its undo.
pub(super) fn script(software: DhcpSoftware, edit: &Edit) -> Option<Script> {
    let command = match software {
        DhcpSoftware::CiscoIos => ios,
        DhcpSoftware::CiscoAsa => asa,
        DhcpSoftware::Fortigate => fortigate,
        DhcpSoftware::Mikrotik => mikrotik,
        DhcpSoftware::OpenWrt => openwrt,
        _ => return None,
    };
    let is_exact = edit.place.is_known
        && edit.place.syntax != OptionSyntax::Custom
        && edit.values().all(Value::is_plain);
    if !is_exact {
        return None;
    }
    Some(Script::single(Shell::Cli, command(edit)?, command(&edit.reversed())?))
}

/// Appends the commands that make the changes permanent.
pub(super) fn finish(script: Script, software: DhcpSoftware) -> Script {
    match software {
        DhcpSoftware::CiscoIos | DhcpSoftware::CiscoAsa => script.then("write memory"),
        DhcpSoftware::OpenWrt => script.then("uci commit dhcp").then("/etc/init.d/dnsmasq restart"),
        _ => script,
    }
}

fn ios(edit: &Edit) -> Option<String> {
    let origin = &edit.place.origin;
    let block = match origin.vpn {
        None => "ip dhcp pool",
        Some(VpnKind::Ipsec) => "crypto isakmp client configuration group",
        Some(VpnKind::Ikev2) => "crypto ikev2 authorization policy",
        Some(VpnKind::Ppp) if origin.name.is_some() => "interface",
        Some(VpnKind::Ppp) => {
            let key = match edit.option {
                Wins => "async-bootp nbns-server",
                Dns => "async-bootp dns-server",
                _ => return None,
            };
            return Some(configure(&set_or_negate(key, edit)?));
        }
        Some(_) => return None,
    };
    let key = match (origin.vpn, edit.option) {
        (None, Wins) => "netbios-name-server",
        (None, Dns) => "dns-server",
        (None, Domain) => "domain-name",
        (None, NodeType) => "netbios-node-type",
        (Some(VpnKind::Ppp), Wins) => "ppp ipcp wins",
        (Some(VpnKind::Ppp), Dns) => "ppp ipcp dns",
        (Some(_), Wins) => "wins",
        (Some(_), Dns) => "dns",
        (Some(VpnKind::Ipsec), Domain) => "domain",
        (Some(VpnKind::Ikev2), Domain) => "def-domain",
        _ => return None,
    };
    let line = match edit.new.as_deref() {
        _ if edit.place.syntax == OptionSyntax::Number => numbered("option", edit)?,
        Some([value]) if edit.option == NodeType => {
            format!("{key} {}", if *value == Value::exact(P_NODE) { "p-node" } else { "h-node" })
        }
        None if origin.vpn.is_none() => format!("no {key}"),
        _ => set_or_negate(key, edit)?,
    };
    Some(configure(&format!("{block} {}\n{line}", name(edit, ":")?)))
}

fn asa(edit: &Edit) -> Option<String> {
    let interface = match edit.place.origin.level {
        OriginLevel::Vpn => return asa_group_policy(edit),
        OriginLevel::Server => String::new(),
        OriginLevel::Scope => format!(" interface {}", name(edit, "")?),
        _ => return None,
    };
    let line = match edit.option {
        _ if edit.place.syntax == OptionSyntax::Number => numbered("dhcpd option", edit)?,
        Wins => set_or_negate("dhcpd wins", edit)?,
        Dns => set_or_negate("dhcpd dns", edit)?,
        Domain => set_or_negate("dhcpd domain", edit)?,
        _ => return None,
    };
    Some(configure(&format!("{line}{interface}")))
}

fn asa_group_policy(edit: &Edit) -> Option<String> {
    let policy = name(edit, "")?;
    let key = match edit.option {
        Wins => "wins-server",
        Dns => "dns-server",
        Domain => "default-domain",
        _ => return None,
    };
    let line = match edit.new.as_deref() {
        // `no` makes a policy inherit, which the default policy cannot do.
        None if policy != DEFAULT_POLICY => format!("no {key}"),
        None | Some([]) => format!("{key} none"),
        Some(values) => format!("{key} value {}", join(values, " ")),
    };
    Some(configure(&format!("group-policy {policy} attributes\n{line}")))
}

fn configure(lines: &str) -> String {
    format!("configure terminal\n{lines}\nend")
}

/// Returns Cisco's `KEY NEW...`, or `no KEY OLD...` for a removal.
fn set_or_negate(key: &str, edit: &Edit) -> Option<String> {
    Some(match &edit.new {
        Some(values) => format!("{key} {}", join(values, " ")),
        None => format!("no {key} {}", join(edit.old.as_ref()?, " ")),
    })
}

/// Returns Cisco's `KEY CODE TYPE NEW...`, or `no KEY CODE` for a removal.
fn numbered(key: &str, edit: &Edit) -> Option<String> {
    let code = edit.option.code();
    let Some(values) = &edit.new else { return Some(format!("no {key} {code}")) };
    let values = join(values, " ");
    Some(match edit.option {
        Wins | Dns => format!("{key} {code} ip {values}"),
        Domain => format!("{key} {code} ascii {values}"),
        NodeType => format!("{key} {code} hex {values:0>2}"),
        _ => return None,
    })
}

fn fortigate(edit: &Edit) -> Option<String> {
    let origin = &edit.place.origin;
    let (table, prefix) = match origin.vpn {
        None => ("system dhcp server", ""),
        // The DNS options of a VPN depend on settings that are not imported, such as `dns-mode`.
        Some(_) if edit.option != Wins => return None,
        Some(VpnKind::Ssl) => ("vpn ssl settings", ""),
        Some(VpnKind::SslPortal) => ("vpn ssl web portal", ""),
        Some(VpnKind::Ipsec) => ("vpn ipsec phase1", "ipv4-"),
        Some(VpnKind::IpsecInterface) => ("vpn ipsec phase1-interface", "ipv4-"),
        Some(_) => return None,
    };
    let keys: &[&str] = match edit.option {
        Wins => &["wins-server1", "wins-server2"],
        Dns => &["dns-server1", "dns-server2", "dns-server3"],
        Domain => &["domain"],
        _ => return None,
    };
    let mut values = edit.new.iter().flatten();
    let lines = keys.iter().map(|key| match values.next() {
        Some(value) => format!("set {prefix}{key} {value}"),
        None => format!("unset {prefix}{key}"),
    });
    let lines = join(lines, "\n");
    let entry = match origin.vpn {
        None => format!("edit {}\n{lines}\nnext", name(edit, "")?),
        Some(VpnKind::Ssl) => lines,
        Some(_) => format!("edit \"{}\"\n{lines}\nnext", name(edit, " ")?),
    };
    let command = format!("config {table}\n{entry}\nend");
    match &origin.vdom {
        None => Some(command),
        Some(vdom) => {
            is_plain(vdom, "").then(|| format!("config vdom\nedit {vdom}\n{command}\nend"))
        }
    }
}

fn mikrotik(edit: &Edit) -> Option<String> {
    let origin = &edit.place.origin;
    let key = match edit.option {
        Wins => "wins-server",
        Dns => "dns-server",
        Domain if origin.vpn.is_none() => "domain",
        _ => return None,
    };
    let values = join(edit.new.iter().flatten(), ",");
    let network = match origin.level {
        OriginLevel::Scope => origin.network?.to_string(),
        OriginLevel::Reservation => format!("{}/32", origin.address?),
        OriginLevel::Vpn => {
            let setting =
                if values.is_empty() { format!("!{key}") } else { format!("{key}={values}") };
            return Some(format!(
                "/ppp profile set [find name=\"{}\"] {setting}",
                name(edit, " ")?
            ));
        }
        _ => return None,
    };
    Some(format!("/ip dhcp-server network set [find address=\"{network}\"] {key}=\"{values}\""))
}

fn openwrt(edit: &Edit) -> Option<String> {
    let section = name(edit, "@[]")?;
    let option = match edit.place.syntax {
        OptionSyntax::Number => edit.option.code().to_string(),
        _ => edit.option.dnsmasq_name()?.into(),
    };
    let mut lines = Vec::new();
    for (verb, values) in [("del_list", &edit.old), ("add_list", &edit.new)] {
        if let Some(values) = values {
            let item = format!("dhcp.{section}.dhcp_option={option},{}", join(values, ","));
            lines.push(format!("uci {verb} {}", sh(item)));
        }
    }
    Some(lines.join("\n"))
}

/// Returns the name of the edit's place, if the name is plain except for the characters of `more`.
fn name<'e>(edit: &'e Edit, more: &str) -> Option<&'e str> {
    edit.place.origin.name.as_deref().filter(|name| is_plain(name, more))
}
