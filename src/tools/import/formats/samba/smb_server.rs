//! Parses the settings of `smb.conf` that configure a WINS server (smb.conf(5); the `wreplsrv:`
//! options were measured on Samba 4.17).

use crate::facts::{Citation, ClientFact, Export, NMBD, SAMBA_AD, SettingValue, WinsServerFact};
use crate::formats::text::fields;
use crate::formats::text::fields::is_among;
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use winstorm_base::{SimDuration, sort_by_key};
use winstorm_netbios::wins::WinsProfile;

/// The prefix of the options that only a domain controller reads.
const CONTROLLER_PREFIX: &str = "wreplsrv:";
/// The timers, as the normalized key in `smb.conf` and the key of a scenario's `wins` table.
const TIMERS: [(&str, &str); 9] = [
    ("minwinsttl", WinsProfile::TTL_MIN),
    ("maxwinsttl", WinsProfile::TTL_MAX),
    ("wreplsrv:renew_interval", WinsProfile::RENEWAL_INTERVAL),
    ("wreplsrv:tombstone_interval", WinsProfile::EXTINCTION_INTERVAL),
    ("wreplsrv:tombstone_timeout", WinsProfile::EXTINCTION_TIMEOUT),
    ("wreplsrv:tombstone_extra_timeout", WinsProfile::REPLICA_TOMBSTONES_WAIT),
    ("wreplsrv:verify_interval", WinsProfile::VERIFICATION_INTERVAL),
    ("wreplsrv:scavenging_interval", WinsProfile::SCAVENGE_EVERY),
    ("wreplsrv:periodic_interval", WinsProfile::UPDATE_COUNT_PERIOD),
];
/// The default of `max wins ttl`.
const TTL_MAX: SimDuration = SimDuration::from_days(6);
const DNS_PROXY: LineIssue = LineIssue::warning(
    "the server looks up unknown names in DNS (`dns proxy`, on by default), which is not simulated",
);
const CLIENT_AND_SERVER: LineIssue = LineIssue::warning(
    "nmbd refuses to start with both `wins support = yes` and `wins server`; check which of them \
     is in effect",
);

/// A line with a server setting.
struct Setting {
    at: Citation,
    key: String,
    value: String,
    text: String,
}

/// The server settings of one file. They are evaluated at its end, because their meaning depends on
/// `wins support` and `server role`, which may come later.
#[derive(Default)]
pub(crate) struct SmbServer {
    settings: Vec<Setting>,
    is_controller: bool,
    /// The number of the line that sets `wins server`, if any.
    pub client_line: Option<u32>,
}

/// Parses a Boolean value of `smb.conf`.
pub(crate) fn flag(value: &str) -> LineResult<bool> {
    let is_on = is_among(value, "yes true on 1");
    let is_valid = is_on || is_among(value, "no false off 0");
    is_valid.then_some(is_on).ok_or("expected `yes` or `no`".into())
}

impl SmbServer {
    /// Examines the global setting in the line `text`, whose `key` is normalized. Returns `true` if
    /// the setting concerns only the server, so that the caller need not handle it.
    pub(crate) fn take(&mut self, at: &Citation, key: &str, value: &str, text: &str) -> bool {
        match key {
            "winsserver" => self.client_line = Some(at.line),
            "serverrole" => {
                let roles = ["active directory domain controller", "domain controller", "dc"];
                self.is_controller = roles.iter().any(|role| value.eq_ignore_ascii_case(role));
                return true;
            }
            _ if key.starts_with(CONTROLLER_PREFIX)
                || is_among(key, "dnsproxy winshook minwinsttl maxwinsttl") =>
            {
                let key = key.into();
                let value = value.into();
                let text = text.into();
                self.settings.push(Setting { at: at.clone(), key, value, text });
                return true;
            }
            _ => {}
        }
        false
    }

    /// Adds the WINS server on `machine` to `export`, if the line `serves` enables one.
    pub(crate) fn finish(
        self,
        serves: Option<Citation>,
        machine: &ClientFact,
        export: &mut Export,
    ) {
        let mut server = serves.map(|at| WinsServerFact {
            at,
            name: machine.name.clone(),
            address: machine.addresses.first().map(|own| own.0),
            is_samba: true,
            software: Some(if self.is_controller { SAMBA_AD } else { NMBD }),
            ..Default::default()
        });
        for setting in &self.settings {
            let outcome = match &mut server {
                Some(server) => apply(setting, server),
                None => Err(LineIssue::left_out("this setting applies only to a WINS server")),
            };
            export.ok_or_warn(line(setting.at.line, &setting.text), outcome);
        }
        if let Some(mut server) = server {
            if !server.settings.contains_key(WinsProfile::DNS_PROXY) {
                export.warn(line(server.at.line, "wins support = yes"), DNS_PROXY);
            }
            // A controller runs no nmbd, and `samba-tool domain provision` writes both settings.
            if let Some(number) = self.client_line.filter(|_| !self.is_controller) {
                export.warn(line(number, "wins server"), CLIENT_AND_SERVER);
            }
            // In a scenario, the renewal interval would otherwise limit the lifetime of names.
            if let Some((at, _)) = server.settings.get(WinsProfile::RENEWAL_INTERVAL).cloned() {
                server
                    .settings
                    .entry(WinsProfile::TTL_MAX)
                    .or_insert((at, SettingValue::Time(TTL_MAX)));
            }
            export.servers.push(server);
        }
        sort_by_key(&mut export.warnings, |warning| warning.at.line);
    }
}

fn line(number: u32, text: &str) -> ExportLine<'_> {
    ExportLine { number, text, is_indented: false }
}

fn apply(Setting { at, key, value, .. }: &Setting, server: &mut WinsServerFact) -> LineResult {
    if key.starts_with(CONTROLLER_PREFIX) && server.software == Some(NMBD) {
        return Err(LineIssue::left_out("only a domain controller reads this setting"));
    }
    match (key.as_str(), TIMERS.iter().find(|timer| timer.0 == key)) {
        (_, Some(&(_, name))) => {
            let time = SettingValue::Time(fields::duration(value)?);
            server.settings.insert(name, (at.clone(), time));
            Ok(())
        }
        ("dnsproxy", _) => {
            let is_on = flag(value)?;
            server.settings.insert(WinsProfile::DNS_PROXY, (at.clone(), SettingValue::Flag(is_on)));
            if is_on { Err(DNS_PROXY) } else { Ok(()) }
        }
        ("winshook", _) => {
            Err(LineIssue::warning("any system that this program updates also depends on WINS"))
        }
        _ => Err(LineIssue::warning("this setting is not simulated")),
    }
}
