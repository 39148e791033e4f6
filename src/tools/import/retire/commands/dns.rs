//! Commands for DNS servers.

use super::{RESTORE_WINS_BY_HAND, Script, Shell, append, join, ps, sh};
use crate::network::is_placeholder_address;
use crate::retire::changes::{GLOBAL_NAMES, RecordData};
use std::net::Ipv4Addr;
use winstorm_dns::{DnsSoftware, WinsLookup};

const ENABLE_GLOBAL_NAMES: &str = "Set-DnsServerGlobalNameZone -Enable $true";
/// The undo for GlobalNames. It is a comment, because the scenario may lack names that already depend
/// on the zone.
const DISABLE_GLOBAL_NAMES: &str =
    "# If GlobalNames was not in use before, also run: Set-DnsServerGlobalNameZone -Enable $false";

/// A resource record. The names are valid DNS names without a trailing dot.
pub(in crate::retire) struct Record<'a> {
    label: &'a str,
    /// The address of an A record. An alias has none.
    address: Option<Ipv4Addr>,
    value: String,
}

impl Record<'_> {
    pub(in crate::retire) fn all<'a>(label: &'a str, data: &RecordData) -> Vec<Record<'a>> {
        match data {
            RecordData::Alias(to) => vec![Record { label, address: None, value: to.clone() }],
            RecordData::Addresses(all) => all
                .iter()
                .map(|&it| Record { label, address: Some(it), value: it.to_string() })
                .collect(),
        }
    }

    fn kind(&self) -> &'static str {
        if self.address.is_none() { "CNAME" } else { "A" }
    }

    /// Returns the record's data as a zone file has it.
    fn data(&self) -> String {
        format!("{}{}", self.value, if self.address.is_none() { "." } else { "" })
    }

    fn line(&self, zone: &str) -> String {
        format!("{}.{zone}. IN {} {}", self.label, self.kind(), self.data())
    }

    /// Returns the lines of dnsmasq.conf that add the record, and change no other answer.
    ///
    /// The two usual keys do more, as measured with dnsmasq 2.90. `host-record` takes over the reverse
    /// lookup of the address. `address` takes over every name below this one, and cannot be the target
    /// of a `cname`. `dns-rr` does neither, but alone it leaves a query for AAAA with the response that
    /// the name does not exist. An empty `ptr-record` makes the name exist.
    fn for_dnsmasq(&self, zone: &str) -> Vec<String> {
        let name = format!("{}.{zone}", self.label);
        let Some(address) = self.address else {
            return vec![format!("cname={name},{}", self.value)];
        };
        let record = format!("dns-rr={name},1,{:08x} # A {address}", address.to_bits());
        vec![record, format!("ptr-record={name}")]
    }
}

/// Returns the script that adds `records` to `zone` on a server that runs `software`.
pub(in crate::retire) fn add_records(
    software: DnsSoftware,
    zone: &str,
    records: &[Record<'_>],
) -> Script {
    let each = |line: &dyn Fn(&Record<'_>) -> String| Vec::from_iter(records.iter().map(line));
    match software {
        DnsSoftware::Windows => {
            let target =
                |record: &Record<'_>| format!("-ZoneName {} -Name {}", ps(zone), ps(record.label));
            let add = each(&|record| {
                let target = target(record);
                let data = ps(record.data());
                if record.address.is_none() {
                    format!("Add-DnsServerResourceRecordCName {target} -HostNameAlias {data}")
                } else {
                    format!("Add-DnsServerResourceRecordA {target} -IPv4Address {data}")
                }
            });
            let mut remove = each(&|record| {
                let data = format!("-RRType {} -RecordData {}", record.kind(), ps(record.data()));
                format!("Remove-DnsServerResourceRecord {} {data} -Force", target(record))
            });
            let create = [
                "if (-not (Get-DnsServerZone -Name GlobalNames -ErrorAction SilentlyContinue)) { \
                 Add-DnsServerPrimaryZone -Name GlobalNames -ReplicationScope Forest }",
                ENABLE_GLOBAL_NAMES,
            ];
            let mut commands = Vec::new();
            if zone == GLOBAL_NAMES {
                commands.extend(create.map(String::from));
                remove.push(DISABLE_GLOBAL_NAMES.into());
            }
            commands.extend(add);
            Script::new(Shell::Powershell, commands, remove)
        }
        DnsSoftware::Bind => {
            let add = format!(
                "printf '%s\\n' '' {} >> \"$new\"",
                join(each(&|record| sh(record.line(zone))), " ")
            );
            let patterns = each(&|record| {
                let name = format!("{}.{zone}.", record.label).replace('.', r"\.");
                let data = record.data().replace('.', r"\.");
                format!("-e {}", sh(format!(r"/^{name}\s.*\s{}\s+{data}$/Id", record.kind())))
            });
            let remove = format!("sed -E -i {} \"$new\"", patterns.join(" "));
            Script::single(Shell::Sh, edit_bind_zone(zone, &add), edit_bind_zone(zone, &remove))
        }
        DnsSoftware::Samba => {
            let [add, delete] = ["add", "delete"].map(|verb| {
                each(&|record| {
                    let fields = format!(
                        "{} {} {} {}",
                        sh(zone),
                        sh(record.label),
                        record.kind(),
                        sh(&record.value)
                    );
                    format!("samba-tool dns {verb} localhost {fields} -U Administrator")
                })
            });
            Script::new(Shell::Sh, add, delete)
        }
        DnsSoftware::Dnsmasq => {
            let lines = Vec::from_iter(records.iter().flat_map(|record| record.for_dnsmasq(zone)));
            append("/etc/dnsmasq.conf", &lines).then(&super::dhcp::restart_dnsmasq())
        }
        DnsSoftware::Other => {
            let add = format!("Add these records to the zone {zone}, and raise its serial number:");
            let undo = "Delete the records, and raise the serial number again.";
            Script::new(
                Shell::Manual,
                [vec![add], each(&|record| record.line(zone))].concat(),
                vec![undo.into()],
            )
        }
    }
}

pub(in crate::retire) fn enable_global_names() -> Script {
    Script::single(Shell::Powershell, ENABLE_GLOBAL_NAMES, DISABLE_GLOBAL_NAMES)
}

/// Returns a command that applies `edit` to a copy of a zone's file in `$new`, raises the serial
/// number, and installs the copy if it is valid.
///
/// A dynamic zone is frozen meanwhile. BIND rewrites the file of such a zone, so the copy is
/// converted to one complete record per line.
fn edit_bind_zone(zone: &str, edit: &str) -> String {
    let zone = sh(zone);
    format!(
        r#"(
  set -e
  zone={zone}
  status() {{ rndc zonestatus "$zone" | sed -n "s/^$1: \([^,]*\).*/\1/p"; }}
  case $(status type) in primary|master) ;; *) echo "not the primary server of $zone" >&2; exit 1;; esac
  cd "$(named-checkconf -p | sed -n 's/^\s*directory "\(.*\)";/\1/p' | grep . || echo /)"
  file=$(status files); new=$(mktemp)
  if [ "$(status dynamic)" = yes ]; then
    rndc freeze "$zone"; trap 'rm -f "$new"; rndc thaw "$zone"' EXIT; sleep 1
    named-compilezone -q -j -k warn -o "$new" "$zone" "$file"
  else
    trap 'rm -f "$new"; rndc reload "$zone"' EXIT
    cp "$file" "$new"
  fi
  {edit}
  serial=$(named-checkzone "$zone" "$new" | sed -n 's/.*loaded serial \([0-9]*\).*/\1/p')
  [ -n "$serial" ] || {{ named-checkzone "$zone" "$new"; exit 1; }}
  sed -z -E -i "s/(\sSOA[ \t(]+\S+\s+[^ \t\n(]+(\s|\(|;[^\n]*\n)+)0*$serial/\1$((serial + 1))/I" "$new"
  named-checkzone -q "$zone" "$new"
  cp "$new" "$file"
)"#
    )
}

/// Returns the script that replaces the servers in the WINS record of a zone on Windows.
pub(in crate::retire) fn set_wins_record(zone: &str, old: &WinsLookup, new: &[Ipv4Addr]) -> Script {
    let zone = ps(zone);
    // Without this switch, the cmdlet creates a `LOCAL` record.
    let replicate = if old.is_local { "" } else { " -Replicate" };
    let replace = |from: &[Ipv4Addr], to: &[Ipv4Addr]| {
        let remove = format!(
            "Remove-DnsServerResourceRecord -ZoneName {zone} -Name '@' -RRType Wins -Force"
        );
        let add = format!(
            "Add-DnsServerResourceRecord -ZoneName {zone} -Wins -WinsServers {} -LookupTimeout \
             (New-TimeSpan -Seconds {}) -CacheTimeout (New-TimeSpan -Seconds {}){replicate} -Force",
            join(to.iter().map(ps), ","),
            old.timeout.secs(),
            old.cache.secs(),
        );
        let mut commands = Vec::new();
        if !from.is_empty() {
            commands.push(remove);
        }
        if !to.is_empty() {
            commands.push(add);
        }
        commands
    };
    let undo = if old.servers.iter().any(is_placeholder_address) {
        vec![RESTORE_WINS_BY_HAND.into()]
    } else {
        replace(new, &old.servers)
    };
    Script::new(Shell::Powershell, replace(&old.servers, new), undo)
}
