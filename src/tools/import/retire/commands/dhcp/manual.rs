//! Instructions for the edits that a person makes in a file or on a router.

use super::DhcpOption::{Dns, Domain, Netbios, NodeType, Wins};
use super::{DhcpOption, Edit, Place, Value, files, is_plain};
use crate::facts::{OptionSyntax, Origin, OriginLevel, VpnKind};
use crate::retire::commands::{Script, Shell, join};
use std::fmt;
use winstorm_base::text::one_line;
use winstorm_dhcp::keys::software::DhcpSoftware;

/// Returns the instructions for `edit` and for its undo.
pub(super) fn script(software: DhcpSoftware, edit: &Edit) -> Script {
    let place = &edit.place;
    let action = action(software, edit);
    let start = if software == DhcpSoftware::Kea { "In the `option-data` of" } else { "In" };
    if !place.is_known && edit.old.is_some() {
        let command = format!(
            "{start} {place} and in each place from which it inherits the option, {action}"
        );
        let undo = format!("Restore each setting that you changed for {place}.");
        return Script::single(Shell::Manual, command, undo);
    }
    let mut command = format!("{start} {place}, {action}");
    if software == DhcpSoftware::Dnsmasq
        && place.origin.level == OriginLevel::Scope
        && place.origin.name.is_none()
    {
        command += "\nTo limit the `dhcp-option` line to this subnet, let it require a tag that only \
                    the subnet's `dhcp-range` lines set.";
    }
    let undo = format!("{start} {place}, {}", self::action(software, &edit.reversed()));
    Script::single(Shell::Manual, command, undo)
}

/// Appends the instruction that puts the changes into effect.
pub(super) fn finish(script: Script, software: DhcpSoftware) -> Script {
    match (software, files::restart(software)) {
        (_, Some(restart)) => script.then(&format!("Then run:\n    {restart}")),
        (DhcpSoftware::OpenVpn, _) => {
            script.then("Restart OpenVPN, which disconnects its clients.")
        }
        _ => script.then("Save and apply the changes."),
    }
}

/// Says what to do, with the lines of the configuration file if they are known.
fn action(software: DhcpSoftware, edit: &Edit) -> String {
    let lines = |values: &Option<Vec<Value>>| line(software, edit, values.as_ref()?);
    match (lines(&edit.old), lines(&edit.new)) {
        (Some(old), Some(new)) => return format!("replace\n    {old}\nwith\n    {new}"),
        (Some(old), None) if edit.new.is_none() => return format!("delete:\n    {old}"),
        (None, Some(new)) if edit.old.is_none() => return format!("add:\n    {new}"),
        _ => {}
    }
    let meaning = match edit.option {
        Netbios => "Microsoft's NetBIOS setting",
        Dns => "the DNS servers",
        Domain => "the DNS domain",
        Wins => "the WINS servers",
        NodeType => "the NetBIOS node type",
    };
    let option = match (edit.place.origin.level, edit.place.syntax) {
        (OriginLevel::Vpn, OptionSyntax::Custom) if edit.place.origin.vpn != Some(VpnKind::Ppp) => {
            format!("{meaning} in the custom options")
        }
        (OriginLevel::Vpn, _) => meaning.into(),
        (_, OptionSyntax::Custom) => format!("{meaning} (custom option {})", edit.option.code()),
        _ => format!("{meaning} (option {})", edit.option.code()),
    };
    match edit.new.as_deref() {
        None => format!("remove {option}."),
        Some([]) => format!("leave {option} empty."),
        Some(new) => format!("set {option} to {}.", join(new, ", ")),
    }
}

/// Returns the text with which a configuration file sets the option of `edit` to `values`.
fn line(software: DhcpSoftware, edit: &Edit, values: &[Value]) -> Option<String> {
    if values.is_empty() || !values.iter().all(Value::is_plain) {
        return None;
    }
    let Names { isc, short } = names(edit.option)?;
    let list = join(values, ", ");
    Some(match (software, edit.option) {
        (DhcpSoftware::Dhcpd, Domain) => format!("option {isc} \"{list}\";"),
        (DhcpSoftware::Dhcpd, _) => format!("option {isc} {list};"),
        (DhcpSoftware::Kea, _) => format!(r#"{{ "name": "{isc}", "data": "{list}" }}"#),
        (DhcpSoftware::Dnsmasq, option) if edit.place.is_known => {
            let tags = match &edit.place.origin.name {
                None if edit.place.origin.level == OriginLevel::Server => String::new(),
                Some(tags) if is_plain(tags, ",!") => {
                    format!("tag:{},", tags.replace(',', ",tag:"))
                }
                _ => return None,
            };
            let force = if edit.place.syntax == OptionSyntax::Custom { "-force" } else { "" };
            format!("dhcp-option{force}={tags}{},{}", option.dnsmasq_name()?, join(values, ","))
        }
        (DhcpSoftware::Udhcpd, NodeType) => format!("option 46 {list:0>2}"),
        (DhcpSoftware::Udhcpd, _) => format!("option {short} {}", join(values, " ")),
        (DhcpSoftware::OpenVpn, _) => {
            let is_client = edit.place.origin.vpn == Some(VpnKind::OpenVpnClient);
            let directive = |value| {
                let option = format!("dhcp-option {} {value}", short.to_uppercase());
                if is_client { option } else { format!("push \"{option}\"") }
            };
            join(values.iter().map(directive), "\n    ")
        }
        _ => return None,
    })
}

/// The names of an option in configuration files.
struct Names {
    /// The name in dhcpd and Kea.
    isc: &'static str,
    /// The name in udhcpd and, in capitals, in OpenVPN.
    short: &'static str,
}

fn names(option: DhcpOption) -> Option<Names> {
    Some(match option {
        Dns => Names { isc: "domain-name-servers", short: "dns" },
        Domain => Names { isc: "domain-name", short: "domain" },
        Wins => Names { isc: "netbios-name-servers", short: "wins" },
        NodeType => Names { isc: "netbios-node-type", short: "nbt" },
        Netbios => return None,
    })
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Origin { level, vpn, name, vdom, network, address } = &self.origin;
        let mut text = String::from(match (vpn, level) {
            (Some(VpnKind::Ipsec), _) => "the IPsec VPN",
            (Some(VpnKind::Ikev2), _) => "the IKEv2 authorization policy",
            (Some(VpnKind::Ppp), _) => "the PPP settings",
            (Some(VpnKind::GroupPolicy), _) => "the group policy",
            (Some(VpnKind::Ssl), _) => "the SSL VPN settings",
            (Some(VpnKind::SslPortal), _) => "the SSL VPN portal",
            (Some(VpnKind::OpenVpn), _) => "the OpenVPN server",
            (Some(VpnKind::OpenVpnClient), _) => "the OpenVPN client",
            (None, OriginLevel::Vpn) => "the VPN",
            (None, OriginLevel::Server) => "the global DHCP settings",
            (None, OriginLevel::Parent) => "the shared DHCP settings",
            (None, OriginLevel::Scope) => "the DHCP scope",
            (None, OriginLevel::Pool) => "the DHCP pool",
            (None, OriginLevel::Class) if name.is_none() => "the conditional block",
            (None, OriginLevel::Class) => "the class or tag",
            (None, OriginLevel::Policy) => "the DHCP policy",
            (None, OriginLevel::Reservation) => "the DHCP reservation",
        });
        text.extend(name.iter().map(|name| format!(" `{name}`")));
        text.extend(address.map(|address| format!(" at {address}")));
        text.extend(network.map(|network| format!(" for {network}")));
        text.extend(vdom.iter().map(|vdom| format!(" of the virtual domain `{vdom}`")));
        text.extend(self.source.iter().map(|source| format!(" ({source})")));
        f.write_str(&one_line(&text))
    }
}
