//! Parameters of the browser service, in `...\Services\Browser\Parameters` (Q102878, Q134985), and
//! of the server service's announcements, in `...\Services\LanmanServer\Parameters` (Q102967,
//! Q136712).

use super::unread::{ANY, ServiceKey, key};
use super::{Parameter, ParsedSettings, SettingsReader, constant_path, parameters};
use crate::tree::Registry;
use crate::value::Value;

/// The key of the browser's parameters.
pub const PARAMETERS: &str = r"System\CurrentControlSet\Services\Browser\Parameters";
/// The key of the server service's parameters.
pub const SERVER_PARAMETERS: &str = r"System\CurrentControlSet\Services\LanmanServer\Parameters";

parameters! {
    /// The browser service's registry values that winstorm uses.
    BrowserParameters {
        /// Controls whether the host acts as a browser: `Yes` for always, `No` for never, or `Auto`
        /// for only when the host is promoted.
        maintain_server_list: TextSwitch = MAINTAIN_SERVER_LIST "MaintainServerList";
        /// Whether the host is a preferred master. Despite its name, this value does not make the
        /// host a domain master (Q136712).
        is_domain_master: TextSwitch = IS_DOMAIN_MASTER "IsDomainMaster";
        /// Seconds between a master browser's list exchanges with the domain master.
        master_periodicity: u32 = MASTER_PERIODICITY "MasterPeriodicity";
        /// Seconds between a backup browser's list fetches.
        backup_periodicity: u32 = BACKUP_PERIODICITY "BackupPeriodicity";
    }
}

parameters! {
    /// The server service's registry values that winstorm uses.
    AnnounceParameters {
        /// The number of seconds between the server's announcements. The first announcements are
        /// more frequent and slow down to this interval.
        announce: u32 = ANNOUNCE "Announce";
        /// Milliseconds by which an announcement may be sent early.
        announce_delta: u32 = ANNOUNCE_DELTA "AnnDelta";
        /// Whether the server also announces itself to LAN Manager clients.
        lm_announce: bool = LM_ANNOUNCE "LMAnnounce";
        /// Whether the server suppresses its announcements.
        hidden: bool = HIDDEN "Hidden";
        /// The comment shown next to the server's name in browse lists.
        comment: String = COMMENT "SrvComment";
    }
}

/// The keys and values that are read for the browser and server services.
pub static READS: [ServiceKey; 2] = [
    key("Browser", &[ANY], &[key("Parameters", &[BrowserParameters::NAMES], &[])]),
    key("LanmanServer", &[ANY], &[key("Parameters", &[AnnounceParameters::NAMES], &[])]),
];

/// A setting that is stored as a string such as `Yes`, `No` or `Auto`.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum TextSwitch {
    /// `Yes` or `True`.
    Yes,
    /// `No` or `False`.
    No,
    /// `Auto`, which leaves the decision to the service.
    Auto,
}

impl Parameter for TextSwitch {
    fn from_value(value: &Value) -> Result<TextSwitch, &'static str> {
        match String::from_value(value).ok().map(|text| text.to_ascii_lowercase()).as_deref() {
            Some("yes" | "true") => Ok(TextSwitch::Yes),
            Some("no" | "false") => Ok(TextSwitch::No),
            Some("auto") => Ok(TextSwitch::Auto),
            _ => Err("a string such as Yes or No"),
        }
    }
    fn to_value(&self) -> Value {
        Value::sz(&format!("{self:?}"))
    }
}

/// Reads the browser and server parameters. Missing values are `None`.
pub fn read(registry: &Registry) -> ParsedSettings<(BrowserParameters, AnnounceParameters)> {
    let mut reader = SettingsReader::new(registry);
    let browser = BrowserParameters::read_with(&mut reader, &constant_path(PARAMETERS));
    let server = AnnounceParameters::read_with(&mut reader, &constant_path(SERVER_PARAMETERS));
    reader.finish((browser, server))
}
