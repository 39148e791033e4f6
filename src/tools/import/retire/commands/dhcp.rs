//! Commands for DHCP and VPN servers.
//!
//! An [`Edit`] changes one option at one place, and the reversed edit is its undo. Only Windows,
//! dhcpd, dnsmasq and Kea get commands, because tests run them. Every other edit, such as one on a
//! router, becomes an instruction for a person.

mod files;
mod manual;
mod windows;

use super::{Script, Shell};
use crate::facts::{OptionSyntax, Origin, OriginLevel, VpnKind};
use crate::retire::origins::Statement;
use crate::retire::site::Scope;
use std::fmt::{self, Display};
use winstorm_dhcp::keys::software::DhcpSoftware;

pub(super) use files::restart_dnsmasq;

/// The values of option 46 (RFC 2132 section 8.7).
const P_NODE: &str = "2";
const H_NODE: &str = "8";
/// The group policy of a Cisco ASA from which all others inherit.
const DEFAULT_POLICY: &str = "DfltGrpPolicy";

/// A change of one option at one place.
#[derive(Clone, PartialEq)]
pub(in crate::retire) struct Edit {
    pub place: Place,
    pub option: DhcpOption,
    /// The values before and after the edit. `None` means that the place does not set the option.
    pub old: Option<Vec<Value>>,
    pub new: Option<Vec<Value>>,
}

/// The place of an edit. It is displayed as a phrase, such as "the class `lab` (dhcpd.conf:7)".
#[derive(Clone, PartialEq)]
pub(in crate::retire) struct Place {
    pub origin: Origin,
    /// Whether the scenario says what is set here. If not, `origin` is a scope, which may have the
    /// old value itself or inherit it.
    pub is_known: bool,
    pub syntax: OptionSyntax,
    /// The file and line.
    pub source: Option<String>,
}

/// An option that a checklist changes, with its code.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(in crate::retire) enum DhcpOption {
    /// Microsoft's vendor option.
    Netbios = 1,
    Dns = 6,
    Domain = 15,
    Wins = 44,
    NodeType = 46,
}

#[derive(Clone, PartialEq)]
pub(in crate::retire) enum Value {
    Exact(String),
    /// A phrase for an address that no source gives. It never appears in a command.
    Described(String),
}

/// Returns the script with the commands for `edits`, followed by the script with the instructions
/// for those edits that have no command. An empty script is left out.
///
/// `ends_wins` says that no client of the server is to get WINS servers afterward.
pub(in crate::retire) fn scripts(
    software: DhcpSoftware,
    edits: &[Edit],
    ends_wins: bool,
) -> Vec<Script> {
    if ends_wins && let Some(script) = files::remove_wins(software) {
        return vec![script];
    }
    // The node type P is never ended for only some clients.
    if edits.iter().any(|edit| edit.option == DhcpOption::NodeType)
        && let Some(script) = files::end_p_node(software)
    {
        return vec![script];
    }
    let mut commands = Script::new(Shell::Powershell, Vec::new(), Vec::new());
    let mut by_hand = Script::new(Shell::Manual, Vec::new(), Vec::new());
    for (index, edit) in edits.iter().enumerate() {
        // Several scopes may have one place.
        if edits[..index].contains(edit) {
            continue;
        }
        match windows::script(edit).filter(|_| software == DhcpSoftware::Windows) {
            Some(script) => commands = commands.and(script),
            None => by_hand = by_hand.and(manual::script(software, edit)),
        }
    }
    let mut all = Vec::new();
    if !commands.commands.is_empty() {
        all.push(windows::finish(commands, edits, ends_wins));
    }
    if !by_hand.commands.is_empty() {
        all.push(manual::finish(by_hand, software));
    }
    all
}

impl Edit {
    /// Returns the edit that turns P-nodes into H-nodes.
    pub(in crate::retire) fn hybrid_node(place: Place) -> Edit {
        let [old, new] = [P_NODE, H_NODE].map(|value| Some(vec![Value::exact(value)]));
        Edit { place, option: DhcpOption::NodeType, old, new }
    }

    /// Returns the edit that makes Windows clients disable NetBIOS. Source: Microsoft KB 313314.
    pub(in crate::retire) fn netbios_off(place: Place) -> Edit {
        Edit { place, option: DhcpOption::Netbios, old: None, new: Some(vec![Value::exact(2)]) }
    }

    fn reversed(&self) -> Edit {
        Edit { old: self.new.clone(), new: self.old.clone(), ..self.clone() }
    }

    /// Returns the old and the new values.
    fn values(&self) -> impl Iterator<Item = &Value> {
        self.old.iter().chain(&self.new).flatten()
    }
}

impl Place {
    pub(in crate::retire) fn of_statement(statement: &Statement) -> Place {
        let Statement { origin, syntax, source, .. } = statement;
        Place { origin: origin.clone(), is_known: true, syntax: *syntax, source: source.clone() }
    }

    /// Returns the place of a scope of which the scenario gives only the resulting options.
    pub(in crate::retire) fn of_scope(scope: &Scope) -> Place {
        let level = if scope.is_vpn() { OriginLevel::Vpn } else { OriginLevel::Scope };
        let origin = match scope.real_prefix() {
            Some(network) => Origin { level, ..Origin::scope(network) },
            None => Origin::named(level, &scope.subnet),
        };
        Place { origin, is_known: false, syntax: OptionSyntax::Keyword, source: None }
    }

    /// Returns `true` for the settings of a VPN that are also the defaults of other VPNs.
    pub(in crate::retire) fn is_inherited_by_other_vpns(&self) -> bool {
        matches!(
            (self.origin.vpn, self.origin.name.as_deref()),
            (Some(VpnKind::GroupPolicy), Some(DEFAULT_POLICY))
                | (Some(VpnKind::Ssl | VpnKind::Ppp), None)
        )
    }
}

impl DhcpOption {
    fn code(self) -> u8 {
        self as u8
    }

    /// Returns the option's name in dnsmasq, such as `option:netbios-ns`.
    fn dnsmasq_name(self) -> Option<&'static str> {
        let mut names = crate::formats::DNSMASQ_NAMES.into_iter();
        names.find(|(_, code)| *code == self as u16).map(|(name, _)| name)
    }
}

impl Value {
    pub(in crate::retire) fn exact(value: impl Display) -> Value {
        Value::Exact(value.to_string())
    }

    /// Returns `true` if the value is known, and needs no quotes in any command or configuration.
    fn is_plain(&self) -> bool {
        matches!(self, Value::Exact(text) if is_plain(text, ""))
    }
}

impl Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Value::Exact(text) | Value::Described(text)) = self;
        f.write_str(&winstorm_base::text::one_line(text))
    }
}

/// Returns `true` if `text` has only ASCII letters, digits, `-_./` and the characters of `more`.
fn is_plain(text: &str, more: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_./".contains(c) || more.contains(c);
    !text.is_empty() && text.chars().all(is_allowed)
}
