//! PowerShell commands for a Windows DHCP server.
//!
//! Source: Microsoft's reference for `Set-DhcpServerv4OptionValue` and its sibling cmdlets.

use super::{DhcpOption, Edit, Value};
use crate::facts::{Origin, OriginLevel};
use crate::retire::commands::{Script, Shell, join, ps};

/// Shows option 44 where the imported files do not: `netsh` omits policies, for example.
const LIST_REMAINING: &str = concat!(
    "# This lists the scopes and server-wide settings that still have the option.\n",
    "Get-DhcpServerv4Scope | Where-Object { (Get-DhcpServerv4OptionValue -ScopeId $_.ScopeId -All).OptionId -contains 44 }\n",
    "Get-DhcpServerv4OptionValue -All | Where-Object { $_.OptionId -eq 44 }",
);

/// Returns the commands for `edit`, or `None` if a value or the place is not known exactly.
pub(super) fn script(edit: &Edit) -> Option<Script> {
    if !edit.values().all(Value::is_plain) {
        return None;
    }
    let mut parameters = level_parameters(&edit.place.origin)?;
    if edit.option == DhcpOption::Netbios {
        parameters.push("-VendorClass 'Microsoft Windows 2000 Options'".into());
    }
    parameters.push(format!("-OptionId {}", edit.option.code()));
    let option = parameters.join(" ");
    if edit.place.is_known {
        let [command, undo] = [&edit.new, &edit.old].map(|values| set(&option, values.as_deref()));
        return Some(Script::single(Shell::Powershell, command, undo));
    }
    let label = format!("{}-{}", edit.option.code(), edit.place.origin.network?.network());
    Some(save_and_set(&option, &label, edit.new.as_deref()))
}

/// Completes the commands for `edits`, if they remove option 44 from scopes that may inherit it.
pub(super) fn finish(mut script: Script, edits: &[Edit], ends_wins: bool) -> Script {
    let may_inherit = edits.iter().any(|edit| !edit.place.is_known && edit.new.is_none());
    if may_inherit && ends_wins {
        script = script.and(save_and_set("-OptionId 44", "44", None));
    } else if may_inherit {
        script.commands.push(
            "# If the server itself has the option, these scopes inherit it. Move it to the scopes that keep WINS.".into(),
        );
    }
    if may_inherit || ends_wins {
        script.commands.push(LIST_REMAINING.into());
    }
    script
}

/// Returns the parameters that select `origin`. The server itself needs none.
fn level_parameters(origin: &Origin) -> Option<Vec<String>> {
    let scope = origin.network.map(|subnet| format!("-ScopeId {}", subnet.network()));
    let reservation = origin.address.map(|address| format!("-ReservedIP {address}"));
    let name = origin.name.as_ref().filter(|name| !name.contains(char::is_control)).map(ps);
    let (outer, own) = match origin.level {
        OriginLevel::Server => return Some(Vec::new()),
        OriginLevel::Scope => (None, scope?),
        OriginLevel::Reservation => (None, reservation?),
        OriginLevel::Class => (reservation.or(scope), format!("-UserClass {}", name?)),
        OriginLevel::Policy => (scope, format!("-PolicyName {}", name?)),
        OriginLevel::Parent | OriginLevel::Pool | OriginLevel::Vpn => return None,
    };
    Some(outer.into_iter().chain([own]).collect())
}

/// Returns the command that sets or removes the value which the parameters `option` select.
fn set(option: &str, values: Option<&[Value]>) -> String {
    match values {
        // The value may be gone already, for example by replication from a failover partner.
        None | Some([]) => {
            format!("if ({}) {{ Remove-DhcpServerv4OptionValue {option} }}", get(option))
        }
        Some(values) => format!(
            "Set-DhcpServerv4OptionValue {option} -Value {}",
            join(values.iter().map(ps), ",")
        ),
    }
}

fn get(option: &str) -> String {
    format!("Get-DhcpServerv4OptionValue {option} -ErrorAction SilentlyContinue")
}

/// Like [`set`], for a place whose old value is unknown. The value, or its absence, is kept for the
/// undo in a file whose name contains `label`. A second run does not overwrite that file.
fn save_and_set(option: &str, label: &str, values: Option<&[Value]>) -> Script {
    let file = format!(r#"$file = "$env:ProgramData\winstorm-option-{label}.txt""#);
    let commands = vec![
        file.clone(),
        format!(
            "if (-not (Test-Path $file)) {{ Set-Content -Path $file -Value (({}).Value -join ' ') }}",
            get(option)
        ),
        format!("if (Test-Path $file) {{ {} }}", set(option, values)),
    ];
    let restore = format!(
        "if (Test-Path $file) {{\n    $old = -split (Get-Content $file)\n    {}\n    \
         if ($old) {{ Set-DhcpServerv4OptionValue {option} -Value $old -ErrorAction Stop }}\n    \
         Remove-Item $file\n}}",
        set(option, None)
    );
    Script::new(Shell::Powershell, commands, vec![file, restore])
}
