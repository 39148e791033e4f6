//! Commands for clients and WINS servers.

use super::{RESTORE_WINS_BY_HAND, Script, Shell, append, append_words, join, ps, sh};
use crate::network::is_placeholder_address;
use crate::retire::site::Host;
use std::net::Ipv4Addr;
use winstorm_scenario::HostProfile;

const SMB_CONF: &str = "/etc/samba/smb.conf";
const FLUSH_SAMBA: &str = "net cache flush";
/// A host need not run any of Samba's daemons.
const RELOAD_SAMBA: &str = "smbcontrol all reload-config 2>/dev/null || true";
/// Restarts the daemon that registers the host's names, if it runs. On a domain controller, that is
/// not nmbd.
const RESTART_NAME_SERVICE: &str = "case $(testparm -s --parameter-name='server role' 2>/dev/null) in \
    active*) systemctl try-restart samba-ad-dc;; *) systemctl try-restart nmbd;; esac";
const ADAPTERS: &str = "Get-WmiObject Win32_NetworkAdapterConfiguration -Filter 'IPEnabled=true'";
const TCPIP_KEY: &str = r"'HKLM:\SYSTEM\CurrentControlSet\Services\Tcpip\Parameters'";
/// The registry value that keeps the previous search list for the undo command.
const SAVED_LIST: &str = "SearchListBeforeWinstorm";
const POLICY_KEY: &str = r"'HKLM:\SOFTWARE\Policies\Microsoft\Windows NT\DNSClient'";
/// The advice for a script that writes addresses into an LMHOSTS file.
const UPDATE_BY_HAND: &str =
    "These lines must be updated by hand if an address changes. Reserve any leased address.";

/// Returns `powershell`, or an instruction for a Windows version that has no PowerShell.
fn windows(host: &Host, powershell: Script, instruction: String) -> Script {
    match host.profile {
        HostProfile::Later(_) => powershell,
        _ => by_hand(instruction),
    }
}

fn by_hand(instruction: String) -> Script {
    let undo = "Restore the previous setting in the same place.";
    Script::single(Shell::Manual, instruction, undo)
}

/// Returns a command that calls a method of `Win32_NetworkAdapterConfiguration` on each adapter.
fn on_adapters(call: &str) -> String {
    format!("{ADAPTERS} | ForEach-Object {{ $_.{call}.ReturnValue }}")
}

/// Returns a script that prints the adapters' `properties` before `change` overwrites them. The
/// values in `undo` come from the scenario, where an import may have guessed them.
fn print_and_change(properties: &[&str], change: String, undo: String) -> Script {
    let values = join(properties.iter().map(|property| format!("$($_.{property})")), " ");
    let print = format!("{ADAPTERS} | ForEach-Object {{ \"$($_.Description): {values}\" }}");
    let caveat = "# Compare with the values that the step printed. The scenario may have guessed.";
    Script::new(Shell::Powershell, vec![print, change], vec![undo, caveat.into()])
}

/// Returns a script that overrides a global parameter. The last value in smb.conf counts.
fn set_samba_parameter(line: String) -> Script {
    append(SMB_CONF, &["[global]".into(), line])
}

/// Returns a script that rewrites `name resolve order` with the sed `edit`.
fn edit_samba_order(edit: &str) -> Script {
    let current = "testparm -s --parameter-name='name resolve order' 2>/dev/null";
    let line = format!("\"name resolve order = $({current} | tr , ' ' | sed -E {})\"", sh(edit));
    append_words(SMB_CONF, &format!("'[global]' {line}"))
}

fn append_to_resolv_conf(lines: &[String]) -> Script {
    append("/etc/resolv.conf", lines).with_advice(
        "If a DHCP client, NetworkManager or systemd-resolved writes this file, make the change \
         there.",
    )
}

fn append_on_windows(host: &Host, file: &str, lines: &[String], reload: &str) -> Script {
    let path = format!(r#""$env:SystemRoot\System32\drivers\etc\{file}""#);
    // The comment keeps the undo from deleting an equal line that was there before.
    let list = join(lines.iter().map(|line| ps(format!("{line} # winstorm"))), ",");
    let add = format!("Add-Content -Path {path} -Encoding Ascii -Value '',{list}");
    let remove = format!(
        "Set-Content -Path {path} -Value @(@(Get-Content {path}) | Where-Object {{ {list} -notcontains $_ }})"
    );
    let folder = match host.profile {
        HostProfile::Wfw | HostProfile::W95 | HostProfile::W98 => "the Windows folder",
        _ => r"%SystemRoot%\System32\drivers\etc",
    };
    let instruction = format!("Add these lines to the file `{file}` in {folder}:");
    match host.profile {
        HostProfile::Later(_) => Script::single(Shell::Powershell, add, remove).then(reload),
        _ => {
            let commands = [&[instruction], lines].concat();
            let script = Script::new(Shell::Manual, commands, vec!["Delete the lines.".into()]);
            script.then(&format!("Run `{reload}`, or restart the computer."))
        }
    }
}

pub(in crate::retire) fn add_lmhosts(host: &Host, lines: &[String]) -> Script {
    if !host.is_samba() {
        return append_on_windows(host, "lmhosts", lines, "nbtstat -R").with_advice(UPDATE_BY_HAND);
    }
    let order = edit_samba_order("s/lmhosts *//; s/^/lmhosts /");
    let entries = append("/etc/samba/lmhosts", lines).with_advice(UPDATE_BY_HAND);
    entries.and(order).then(RELOAD_SAMBA).then(FLUSH_SAMBA)
}

pub(in crate::retire) fn enable_lmhosts(host: &Host) -> Script {
    let [set, undo] = ["$true", "$false"].map(|value| {
        format!("([wmiclass]'Win32_NetworkAdapterConfiguration').EnableWINS($false, {value}).ReturnValue")
    });
    let instruction = "In the WINS settings of TCP/IP, select \"Enable LMHOSTS lookup\".";
    windows(host, Script::single(Shell::Powershell, set, undo), instruction.into())
}

pub(in crate::retire) fn add_hosts_lines(host: &Host, lines: &[String]) -> Script {
    let script = if host.is_samba() {
        append("/etc/hosts", lines).then(FLUSH_SAMBA)
    } else {
        append_on_windows(host, "hosts", lines, "ipconfig /flushdns")
    };
    script.with_advice(
        "These lines must be updated by hand if an address changes. Reserve any leased address. A \
         line also answers the reverse lookup of its address, so its first name must be the one in \
         the PTR record, if there is one.",
    )
}

pub(in crate::retire) fn make_samba_use_dns() -> Script {
    edit_samba_order("s/$/ host/").then(RELOAD_SAMBA).then(FLUSH_SAMBA)
}

pub(in crate::retire) fn set_dns_servers(host: &Host, servers: &[Ipv4Addr]) -> Script {
    if host.is_samba() {
        let lines = Vec::from_iter(servers.iter().map(|server| format!("nameserver {server}")));
        return append_to_resolv_conf(&lines);
    }
    let set =
        on_adapters(&format!("SetDNSServerSearchOrder(@({}))", join(servers.iter().map(ps), ",")));
    let undo = on_adapters("SetDNSServerSearchOrder()");
    let script = print_and_change(&["DNSServerSearchOrder"], set, undo);
    windows(
        host,
        script,
        format!("In the TCP/IP properties, enter the DNS servers {}.", join(servers, ", ")),
    )
}

pub(in crate::retire) fn set_search_list(host: &Host, suffixes: &[String]) -> Script {
    if host.is_samba() {
        return append_to_resolv_conf(&[format!("search {}", suffixes.join(" "))]);
    }
    // A search list replaces the host's other suffixes, which the scenario may only have guessed.
    let commands = vec![
        format!("$tcpip = Get-ItemProperty -Path {TCPIP_KEY}"),
        "$own = @(\"$($tcpip.SearchList)\" -split '[, ]' | Where-Object { $_ })".into(),
        format!(
            "if (-not $own) {{ $own = @($tcpip.Domain) + @({ADAPTERS} \
             | ForEach-Object {{ $_.DNSDomain }}) }}"
        ),
        format!(
            "if ($null -eq $tcpip.{SAVED_LIST}) {{ Set-ItemProperty -Path {TCPIP_KEY} -Name \
             {SAVED_LIST} -Value \"$($tcpip.SearchList)\" }}"
        ),
        format!(
            "Set-ItemProperty -Path {TCPIP_KEY} -Name SearchList -Value (($own + @({}) | \
             Where-Object {{ $_ }} | Select-Object -Unique) -join ',')",
            join(suffixes.iter().map(ps), ",")
        ),
    ];
    let undo = format!(
        "$saved = (Get-ItemProperty -Path {TCPIP_KEY}).{SAVED_LIST}; if ($null -ne $saved) {{ \
         Set-ItemProperty -Path {TCPIP_KEY} -Name SearchList -Value $saved; Remove-ItemProperty \
         -Path {TCPIP_KEY} -Name {SAVED_LIST} }}"
    );
    let script = Script::new(Shell::Powershell, commands, vec![undo]).then("ipconfig /registerdns");
    let instruction = format!(
        "In the TCP/IP properties, make the DNS suffix search order include the computer's own \
         domain, the suffixes that are already listed, and {}.",
        suffixes.join(", ")
    );
    windows(host, script, instruction)
}

pub(in crate::retire) fn set_wins_servers(host: &Host, servers: &[Ipv4Addr]) -> Script {
    if host.is_samba() {
        let line = format!("wins server = {}", join(servers, " "));
        let mut script =
            set_samba_parameter(line.trim_end().into()).then(RELOAD_SAMBA).then(FLUSH_SAMBA);
        // nmbd registers only with the servers that it had when it started. The undo needs a restart
        // even after a removal, because nmbd may have started without a server in between.
        script.commands.extend((!servers.is_empty()).then(|| RESTART_NAME_SERVICE.into()));
        script.undo.push(RESTART_NAME_SERVICE.into());
        return script;
    }
    let manual = if host.has_leased_wins { &[][..] } else { &host.wins };
    let [set, undo] = [servers, manual].map(|all| {
        let [first, second] = [0, 1].map(|index| ps(join(all.get(index), "")));
        on_adapters(&format!("SetWINSServer({first}, {second})"))
    });
    // An import guesses the WINS servers of a computer whose address it had to invent.
    let is_old_unknown = host.wins.iter().chain(&host.address).any(is_placeholder_address);
    let undo = if is_old_unknown { RESTORE_WINS_BY_HAND.into() } else { undo };
    let action = match servers {
        [] if is_old_unknown => "remove the WINS servers".into(),
        [] => format!("remove the WINS servers ({})", join(&host.wins, ", ")),
        _ => format!("set the WINS servers to {}", join(servers, ", ")),
    };
    let instruction = format!("In the TCP/IP properties, {action}.");
    // `SetWINSServer` takes only two servers.
    if servers.len().max(manual.len()) > 2 {
        return by_hand(instruction);
    }
    windows(
        host,
        print_and_change(&["WINSPrimaryServer", "WINSSecondaryServer"], set, undo),
        instruction,
    )
}

/// Returns the script that turns a Windows P-node into an H-node. Source: Microsoft KB 160177.
pub(in crate::retire) fn make_hybrid_node(host: &Host) -> Script {
    let key = match host.profile {
        HostProfile::W95 | HostProfile::W98 => r"SYSTEM\CurrentControlSet\Services\VxD\MSTCP",
        _ => r"SYSTEM\CurrentControlSet\Services\NetBT\Parameters",
    };
    let [set, undo] = [8, 2].map(|value| {
        format!(r"Set-ItemProperty -Path 'HKLM:\{key}' -Name NodeType -Type DWord -Value {value}")
    });
    let script = Script::single(Shell::Powershell, set, undo).then("# Then restart the computer.");
    let instruction = format!(r"Set NodeType to 8 in HKLM\{key}, and restart the computer.");
    windows(host, script, instruction)
}

pub(in crate::retire) fn stop_wins(host: &Host) -> Script {
    if host.is_appliance {
        let action =
            "In the device's settings, switch off the WINS server (in Samba, `wins support`).";
        return Script::single(Shell::Manual, action, "Switch the WINS server on again.");
    }
    if host.is_samba() {
        return set_samba_parameter("wins support = no".into()).then(RESTART_NAME_SERVICE);
    }
    let script = Script::single(
        Shell::Powershell,
        "Stop-Service WINS; Set-Service WINS -StartupType Disabled",
        "Set-Service WINS -StartupType Automatic; Start-Service WINS",
    );
    windows(host, script, "Under Services, stop and disable Windows Internet Name Service.".into())
}

pub(in crate::retire) fn disable_netbios(host: &Host) -> Script {
    if host.is_samba() {
        let mut script = set_samba_parameter("disable netbios = yes".into());
        script.commands.push("systemctl stop nmbd".into());
        script.undo.push("systemctl restart nmbd".into());
        return script.then(RELOAD_SAMBA).then(FLUSH_SAMBA);
    }
    let [set, undo] = ["SetTcpipNetbios(2)", "SetTcpipNetbios(0)"].map(on_adapters);
    let instruction = "In the advanced TCP/IP properties, select \"Disable NetBIOS over TCP/IP\".";
    windows(host, print_and_change(&["TcpipNetbiosOptions"], set, undo), instruction.into())
}

pub(in crate::retire) fn disable_llmnr(host: &Host) -> Script {
    if host.is_samba() {
        let lines = ["[Resolve]", "LLMNR=no"].map(String::from);
        return append("/etc/systemd/resolved.conf", &lines)
            .then("systemctl try-restart systemd-resolved");
    }
    let commands = vec![
        format!("if (-not (Test-Path {POLICY_KEY})) {{ New-Item -Path {POLICY_KEY} -Force }}"),
        format!("Set-ItemProperty -Path {POLICY_KEY} -Name EnableMulticast -Type DWord -Value 0"),
    ];
    let undo = format!("Remove-ItemProperty -Path {POLICY_KEY} -Name EnableMulticast");
    Script::new(Shell::Powershell, commands, vec![undo]).with_advice(
        "In a domain, enable the Group Policy setting \"Turn off multicast name resolution\" \
         instead (Computer Configuration, Administrative Templates, Network, DNS Client).",
    )
}
