//! Browsing: `...\Services\Browser\Parameters` (Q102878, Q134985), and what the server service announces:
//! `...\Services\LanmanServer\Parameters` (Q102967, Q136712).

use super::unread::{ANY, ServiceKey};
use super::{Parameter, Reading, SettingsReader, parameters};
use crate::{KeyPath, Registry, Value};

/// The key of the browser's parameters.
pub const PARAMETERS: &str = r"System\CurrentControlSet\Services\Browser\Parameters";
/// That of the server's.
pub const SERVER_PARAMETERS: &str = r"System\CurrentControlSet\Services\LanmanServer\Parameters";

parameters! {
    /// The values of the browser that have a meaning here.
    BrowserParameters {
        /// Whether it is a browser always, never, or when it is told to.
        maintain_server_list: WrittenSwitch = MAINTAIN_SERVER_LIST "MaintainServerList";
        /// Whether it is a preferred master; despite its name it makes no domain master (Q136712).
        is_domain_master: WrittenSwitch = IS_DOMAIN_MASTER "IsDomainMaster";
        /// Seconds between two exchanges of a master with the domain master.
        master_periodicity: u32 = MASTER_PERIODICITY "MasterPeriodicity";
        /// Seconds between two fetches of a backup.
        backup_periodicity: u32 = BACKUP_PERIODICITY "BackupPeriodicity";
    }
}

parameters! {
    /// The values of the server that have a meaning here.
    AnnounceParameters {
        /// Seconds between two announcements, once they have slowed down.
        announce: u32 = ANNOUNCE "Announce";
        /// Milliseconds by which one may come early.
        announce_delta: u32 = ANNOUNCE_DELTA "AnnDelta";
        /// Whether it announces itself to LAN Manager too.
        lm_announce: bool = LM_ANNOUNCE "LMAnnounce";
        /// Whether it does not announce itself.
        hidden: bool = HIDDEN "Hidden";
        /// What lists say beside its name.
        comment: String = COMMENT "SrvComment";
    }
}

/// What is read of the keys of the two services.
pub static READS: [ServiceKey; 2] = [
    ServiceKey {
        name: "Browser",
        values: &[ANY],
        keys: &[ServiceKey { name: "Parameters", values: &[BrowserParameters::NAMES], keys: &[] }],
    },
    ServiceKey {
        name: "LanmanServer",
        values: &[ANY],
        keys: &[ServiceKey { name: "Parameters", values: &[AnnounceParameters::NAMES], keys: &[] }],
    },
];

/// A switch that is written as a text.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum WrittenSwitch {
    /// `Yes` or `True`.
    Yes,
    /// `No` or `False`.
    No,
    /// `Auto`.
    Auto,
}

impl Parameter for WrittenSwitch {
    fn from_value(value: &Value) -> Result<WrittenSwitch, &'static str> {
        match value.as_text().map(str::to_ascii_lowercase).as_deref() {
            Some("yes" | "true") => Ok(WrittenSwitch::Yes),
            Some("no" | "false") => Ok(WrittenSwitch::No),
            Some("auto") => Ok(WrittenSwitch::Auto),
            _ => Err("a text such as Yes or No"),
        }
    }
    fn to_value(&self) -> Value {
        Value::sz(&format!("{self:?}"))
    }
}

/// Reads both keys; what is missing is none.
pub fn read(registry: &Registry) -> Reading<(BrowserParameters, AnnounceParameters)> {
    let path = |text: &str| KeyPath::parse(text).expect("a constant of this file");
    let mut reader = SettingsReader::new(registry);
    let browser = BrowserParameters::read_with(&mut reader, &path(PARAMETERS));
    let server = AnnounceParameters::read_with(&mut reader, &path(SERVER_PARAMETERS));
    reader.done((browser, server))
}
