//! Commands for DHCP servers.

use super::{Script, Shell, join, ps, rewrite, sh};
use crate::retire::changes::ScopeChange;
use crate::retire::site::Scope;

pub(super) const RESTART_DNSMASQ: &str = "dnsmasq --test && systemctl restart dnsmasq";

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

/// Returns the script that makes `changes`, which all concern the same option on one server.
/// `ends_wins` says that no scope of the server has WINS servers afterward.
pub(in crate::retire) fn change_scopes(
    changes: &[(&Scope, &ScopeChange)],
    ends_wins: bool,
) -> Script {
    let software = &*changes[0].0.software;
    match software {
        "dnsmasq" if ends_wins => {
            let option = r"^\s*dhcp-option(-force)?\s*=(.*,)?\s*(44|option:netbios-ns)\s*(,|$)";
            let files = "/etc/dnsmasq.conf /etc/dnsmasq.d/*";
            return edit_files(files, &format!("/{option}/Is/^/#winstorm# /"))
                .then(RESTART_DNSMASQ);
        }
        "dhcpd" if ends_wins => {
            // The statement may share its line with others, so the old line is kept as a comment.
            let edit = r"s/^([^#]*)option\s+netbios-name-servers\s[^;#]*;(.*)$/\1\2#winstorm# &/I";
            let restart = "dhcpd -t -q && systemctl restart isc-dhcp-server";
            return edit_files("/etc/dhcp/dhcpd.conf", edit).then(restart);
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
    }
    if software == "windows" && ends_wins {
        // The scopes may inherit the option from the server.
        let inherited = "Remove-DhcpServerv4OptionValue -OptionId 44 -ErrorAction SilentlyContinue";
        script.commands.push(inherited.into());
    }
    script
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

/// Returns the commands that change `option` from `old` to `new`. An empty list means no option.
fn set_option(scope: &Scope, option: &DhcpOption, old: &[String], new: &[String]) -> String {
    let DhcpOption { code, isc, dnsmasq, ios, short, router } = *option;
    let (id, is_removal) = (scope.prefix.network(), new.is_empty());
    let subnet = format!("{id}/{}", scope.prefix.bits());
    let (spaced, commas) = (new.join(" "), new.join(","));
    let in_file = |place: &str, line: String, service: &str| match is_removal {
        true => format!(
            "In {place}, delete the setting for option {code} that applies to {subnet}. Restart {service}."
        ),
        false => format!("In {place}, set `{line}` for {subnet}. Restart {service}."),
    };
    match &*scope.software {
        "windows" if is_removal => {
            format!(
                "Remove-DhcpServerv4OptionValue -ScopeId {id} -OptionId {code} -ErrorAction SilentlyContinue"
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
        "dhcpd" => {
            let value = if code == DOMAIN.code { format!("\"{commas}\"") } else { new.join(", ") };
            in_file("/etc/dhcp/dhcpd.conf", format!("option {isc} {value};"), "isc-dhcp-server")
        }
        "dnsmasq" => in_file(
            "/etc/dnsmasq.conf or /etc/dnsmasq.d, with the TAG of the subnet's `dhcp-range`",
            format!("dhcp-option=tag:TAG,option:{dnsmasq},{commas}"),
            "dnsmasq",
        ),
        "kea" => in_file(
            &format!("the `option-data` lists of /etc/kea/kea-dhcp4.conf (option name `{isc}`)"),
            format!("{{ \"name\": \"{isc}\", \"data\": \"{}\" }}", new.join(", ")),
            "kea-dhcp4-server after `kea-dhcp4 -t /etc/kea/kea-dhcp4.conf` has accepted the file",
        ),
        "udhcpd" => in_file("/etc/udhcpd.conf", format!("option {short} {spaced}"), "udhcpd"),
        "openvpn" => {
            let word = short.to_uppercase();
            let lines =
                join(new.iter().map(|it| format!("push \"dhcp-option {word} {it}\"")), "` and `");
            let place =
                format!("the `push \"dhcp-option {word}\"` lines of the server's configuration");
            in_file(&place, lines, "OpenVPN, which disconnects its clients")
        }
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
