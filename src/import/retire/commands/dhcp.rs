//! Commands for DHCP servers.

use super::{Script, Shell, join, ps, rewrite, sh};
use crate::retire::changes::ScopeChange;
use crate::retire::site::Scope;

pub(super) const RESTART_DNSMASQ: &str = "dnsmasq --test && systemctl restart dnsmasq";
const RESTART_DHCPD: &str = "dhcpd -t -q && systemctl restart isc-dhcp-server";
const RESTART_KEA: &str =
    "kea-dhcp4 -t /etc/kea/kea-dhcp4.conf && systemctl restart kea-dhcp4-server";

/// A DHCP option, with the names that the servers have for it.
struct DhcpOption {
    code: u8,
    /// The name in dhcpd and Kea.
    isc: &'static str,
    dnsmasq: &'static str,
    ios: &'static str,
    /// The name in Cisco ASA and udhcpd.
    short: &'static str,
    /// The name in FortiOS and RouterOS.
    router: &'static str,
}

const DNS: DhcpOption = DhcpOption {
    code: 6,
    isc: "domain-name-servers",
    dnsmasq: "dns-server",
    ios: "dns-server",
    short: "dns",
    router: "dns-server",
};
const DOMAIN: DhcpOption = DhcpOption {
    code: 15,
    isc: "domain-name",
    dnsmasq: "domain-name",
    ios: "domain-name",
    short: "domain",
    router: "domain",
};
const WINS: DhcpOption = DhcpOption {
    code: 44,
    isc: "netbios-name-servers",
    dnsmasq: "netbios-ns",
    ios: "netbios-name-server",
    short: "wins",
    router: "wins-server",
};
const NODE_TYPE: DhcpOption = DhcpOption {
    code: 46,
    isc: "netbios-node-type",
    dnsmasq: "netbios-nodetype",
    ios: "netbios-node-type",
    short: "nbt",
    router: "node type",
};

/// Returns `true` if a change takes WINS away from a scope that sends the node type P.
pub(in crate::retire) fn ends_p_node((scope, change): &(&Scope, &ScopeChange)) -> bool {
    scope.is_p_node && **change == ScopeChange::Wins(Vec::new())
}

/// Returns the script that makes `changes`, which all concern the same option on one server.
/// `ends_wins` says that no scope of the server has WINS servers afterward.
pub(in crate::retire) fn change_scopes(
    changes: &[(&Scope, &ScopeChange)],
    ends_wins: bool,
) -> Script {
    let software = &*changes[0].0.software;
    match software {
        _ if changes.iter().any(ends_p_node) => {}
        "dnsmasq" if ends_wins => {
            let option = r"^\s*dhcp-option(-force)?\s*=(.*,)?\s*(44|option:netbios-ns)\s*(,|$)";
            let files = "/etc/dnsmasq.conf /etc/dnsmasq.d/*";
            return edit_files(files, &format!("/{option}/Is/^/#winstorm# /"))
                .then(RESTART_DNSMASQ);
        }
        "dhcpd" if ends_wins => {
            // The statement may share its line with others, so the old line is kept as a comment.
            let edit = r"s/^([^#]*)option\s+netbios-name-servers\s[^;#]*;(.*)$/\1\2#winstorm# &/I";
            return edit_files("/etc/dhcp/dhcpd.conf", edit).then(RESTART_DHCPD);
        }
        _ => {}
    }
    let mut script = Script::new(shell_of(software), Vec::new(), Vec::new());
    for &(scope, change) in changes {
        let texts = |all: &[_]| Vec::from_iter(all.iter().map(ToString::to_string));
        let (option, old, new) = match change {
            ScopeChange::DnsServers(new) => (&DNS, texts(&scope.dns), texts(new)),
            ScopeChange::Wins(new) => (&WINS, texts(&scope.wins), texts(new)),
            ScopeChange::Domain(new) => (
                &DOMAIN,
                scope.domain.iter().map(ToString::to_string).collect(),
                vec![new.to_string()],
            ),
            ScopeChange::NetbiosOff => {
                // Source: Microsoft KB 313314.
                let id = scope.prefix.network();
                let option = format!(
                    "-ScopeId {id} -VendorClass 'Microsoft Windows 2000 Options' -OptionId 1"
                );
                script.commands.push(format!("Set-DhcpServerv4OptionValue {option} -Value 2"));
                script.undo.push(format!("Remove-DhcpServerv4OptionValue {option}"));
                continue;
            }
        };
        script.commands.push(set_option(scope, option, &old, &new));
        script.undo.push(set_option(scope, option, &new, &old));
        if ends_p_node(&(scope, change)) {
            script.commands.push(set_node_type(scope, 2, 8));
            script.undo.push(set_node_type(scope, 8, 2));
        }
    }
    if software == "windows" && ends_wins {
        // The scopes may inherit the option from the server, whose value the scenario does not have.
        let saved = r#""$env:ProgramData\winstorm-option-44.txt""#;
        let get = "Get-DhcpServerv4OptionValue -OptionId 44 -ErrorAction SilentlyContinue";
        script.commands.push(format!(
            "{get} | ForEach-Object {{ Set-Content -Path {saved} -Value $_.Value -ErrorAction Stop; \
             Remove-DhcpServerv4OptionValue -OptionId 44 }}"
        ));
        script.commands.push(format!(
            "# This lists the scopes that still have the option.\n\
             Get-DhcpServerv4Scope | Where-Object {{ {get} -ScopeId $_.ScopeId }}"
        ));
        script.undo.push(format!(
            "if (Test-Path {saved}) {{ Set-DhcpServerv4OptionValue -OptionId 44 -Value @(Get-Content {saved}) }}"
        ));
    }
    let restart = match software {
        "dhcpd" => RESTART_DHCPD,
        "dnsmasq" => RESTART_DNSMASQ,
        "kea" => RESTART_KEA,
        "udhcpd" => "systemctl restart udhcpd",
        "openvpn" => return script.then("Restart OpenVPN, which disconnects its clients."),
        _ => return script,
    };
    script.then(&format!("Then run:\n    {restart}"))
}

fn shell_of(software: &str) -> Shell {
    match software {
        "windows" => Shell::Powershell,
        "cisco-ios" | "cisco-asa" | "fortigate" | "mikrotik" | "openwrt" => Shell::Cli,
        _ => Shell::Manual,
    }
}

/// Returns a script that applies a sed `edit` to `files`. The edit must leave the old line after the
/// marker `#winstorm# `.
fn edit_files(files: &str, edit: &str) -> Script {
    let each = |edit| {
        let rewrite = rewrite("\"$file\"", edit);
        format!("for file in {files}; do if [ -f \"$file\" ]; then {rewrite}; fi; done")
    };
    Script::single(Shell::Sh, each(edit), each("s/^.*#winstorm# //"))
}

/// Returns the commands that change the node type from `old` to `new`: 2 for P, and 8 for H.
///
/// The option is overridden instead of removed, because the scope may inherit it from the server.
fn set_node_type(scope: &Scope, old: u8, new: u8) -> String {
    let by_hand =
        |comment| format!("{comment}By hand: set option 46 to {new} for {}.", scope.title());
    let text = |value: u8| match &*scope.software {
        "cisco-ios" => format!("{}-node", if value == 2 { 'p' } else { 'h' }),
        _ => value.to_string(),
    };
    match &*scope.software {
        "cisco-asa" => by_hand("! "),
        "fortigate" | "mikrotik" => by_hand("# "),
        "udhcpd" => by_hand(""),
        _ => set_option(scope, &NODE_TYPE, &[text(old)], &[text(new)]),
    }
}

/// Returns the commands that change `option` from `old` to `new`. An empty list means no option.
fn set_option(scope: &Scope, option: &DhcpOption, old: &[String], new: &[String]) -> String {
    let DhcpOption { code, isc, dnsmasq, ios, short, router } = *option;
    let (id, is_removal) = (scope.prefix.network(), new.is_empty());
    let (subnet, spaced, commas) = (scope.title(), new.join(" "), new.join(","));
    // `line` formats the setting for a list of values.
    let in_file = |place: String, line: &dyn Fn(&[String]) -> String| {
        let action = match (old.is_empty(), is_removal) {
            (true, _) => format!("add:\n    {}", line(new)),
            (_, true) => {
                format!("delete this setting, which may also be global:\n    {}", line(old))
            }
            _ => format!("replace or override\n    {}\nwith\n    {}", line(old), line(new)),
        };
        format!("In {place}, {action}")
    };
    match &*scope.software {
        "cisco-asa" if scope.is_vpn() => {
            let key = if code == DOMAIN.code { "default-domain" } else { router };
            let line =
                if is_removal { format!("{key} none") } else { format!("{key} value {spaced}") };
            format!(
                "! Replace POLICY with the group policy of {subnet}.\n\
                 configure terminal\ngroup-policy POLICY attributes\n{line}\nend\nwrite memory"
            )
        }
        // The settings of VPN clients are not those of the router's DHCP server.
        software if shell_of(software) == Shell::Cli && scope.is_vpn() => {
            let (comment, key) = if software == "cisco-ios" { ('!', short) } else { ('#', router) };
            let action = if is_removal { "remove".into() } else { format!("set {commas} as") };
            format!(
                "{comment} By hand: in the VPN settings for {subnet}, {action} the `{key}` value."
            )
        }
        "windows" if is_removal => {
            let option = format!("-ScopeId {id} -OptionId {code}");
            format!(
                "if (Get-DhcpServerv4OptionValue {option} -ErrorAction SilentlyContinue) {{ \
                 Remove-DhcpServerv4OptionValue {option} }}"
            )
        }
        "windows" => {
            let value = join(new.iter().map(ps), ",");
            format!("Set-DhcpServerv4OptionValue -ScopeId {id} -OptionId {code} -Value {value}")
        }
        "cisco-ios" => {
            let line = if is_removal { format!("no {ios}") } else { format!("{ios} {spaced}") };
            format!(
                "! Replace POOL with the pool of {subnet}.\n\
                 configure terminal\nip dhcp pool POOL\n{line}\nend\nwrite memory"
            )
        }
        "cisco-asa" => {
            let (no, values) = if is_removal { ("no ", old.join(" ")) } else { ("", spaced) };
            format!(
                "! Replace NAME with the interface of {subnet}. Omit `interface NAME` if the setting is global.\n\
                 configure terminal\n{no}dhcpd {short} {values} interface NAME\nend\nwrite memory"
            )
        }
        "fortigate" => {
            let lines = (0..old.len().max(new.len()).min(2)).map(|index| {
                let key = if code == DOMAIN.code {
                    router.into()
                } else {
                    format!("{router}{}", index + 1)
                };
                new.get(index).map_or(format!("unset {key}"), |value| format!("set {key} {value}"))
            });
            let service =
                (code == DNS.code && !is_removal).then(|| "set dns-service specify".to_string());
            let lines = join(service.into_iter().chain(lines), "\n");
            format!(
                "# Replace ID with the number of the server for {subnet}.\n\
                 config system dhcp server\nedit ID\n{lines}\nnext\nend"
            )
        }
        "mikrotik" => {
            format!("/ip dhcp-server network set [find address=\"{subnet}\"] {router}=\"{commas}\"")
        }
        "openwrt" => {
            let lists =
                [("del_list", old), ("add_list", new)].into_iter().filter(|it| !it.1.is_empty());
            let lines = lists.map(|(verb, values)| {
                format!(
                    "uci {verb} dhcp.SECTION.dhcp_option={}",
                    sh(format!("{code},{}", values.join(",")))
                )
            });
            format!(
                "# Replace SECTION with the section for {subnet}. Spell the old value as `uci show dhcp` does.\n\
                 {}\nuci commit dhcp\n/etc/init.d/dnsmasq restart",
                join(lines, "\n")
            )
        }
        "dhcpd" => in_file(format!("the block for {subnet} in /etc/dhcp/dhcpd.conf"), &|values| {
            let quote = if code == DOMAIN.code { "\"" } else { "" };
            format!("option {isc} {quote}{}{quote};", values.join(", "))
        }),
        "dnsmasq" => in_file(
            format!(
                "/etc/dnsmasq.conf or /etc/dnsmasq.d, where the range of {subnet} starts with \
                 `dhcp-range=set:TAG,` (add a tag if it has none)"
            ),
            &|values| format!("dhcp-option=tag:TAG,option:{dnsmasq},{}", values.join(",")),
        ),
        "kea" => in_file(
            format!("the `option-data` list for {subnet} in /etc/kea/kea-dhcp4.conf"),
            &|values| format!(r#"{{ "name": "{isc}", "data": "{}" }}"#, values.join(", ")),
        ),
        "udhcpd" => in_file("/etc/udhcpd.conf".into(), &|values| {
            format!("option {short} {}", values.join(" "))
        }),
        "openvpn" => in_file(format!("the server's configuration for {subnet}"), &|values| {
            let word = short.to_uppercase();
            join(values.iter().map(|it| format!("push \"dhcp-option {word} {it}\"")), "\n    ")
        }),
        software => {
            let place = match software {
                "opnsense" | "pfsense" => "Under Services, open the DHCP settings",
                _ => "Open the DHCP server's settings",
            };
            let action = if is_removal { "clear".into() } else { format!("enter {commas} as") };
            format!("{place} for {subnet}, {action} option {code} ({isc}), and apply the change.")
        }
    }
}
