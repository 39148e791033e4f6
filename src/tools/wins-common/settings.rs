//! The settings of a server, which are validated before anything is opened and are stored in
//! recordings.
//!
//! The settings include everything that affects the state machines and nothing else; files, logging
//! and the event loop's limits are separate. A recording stores the settings as JSON, and a replay
//! builds identical state machines from them.

pub use super::access::Network;

use super::access::{MAX_RECORDS, MAX_RECORDS_PER_CLIENT, access_list, per_client_help};
use clap::builder::{EnumValueParser, TypedValueParser};
use clap::{ArgAction, Args, ValueEnum};
use serde::{Deserialize, Serialize};
use std::hash::{BuildHasher, RandomState};
use std::net::Ipv4Addr;
use winstorm_base::parse::parse_duration;
use winstorm_base::{RngFactory, SimDuration};
use winstorm_netbios::wins::{
    BackupSettings, CommitMode, PULL_INTERVAL, Partner, PeerAccess, Policy, ProfileError,
    PullPartner, PushPartner, StoreOptions, UPDATE_COUNT, WinsConfig, WinsProfile, WinsVersion,
    is_host_address,
};
use winstorm_netbios::wire::replication;
use winstorm_wire::{CodePage, NetbiosName, Suffix, name_service};

/// The settings of a server, given as options of `winstorm-wins serve`. Recordings store durations
/// in nanoseconds.
#[derive(Clone, PartialEq, Eq, Debug, Args, Serialize, Deserialize)]
pub struct Settings {
    /// The IP address to listen on. Can be repeated. The first address also identifies this server
    /// to its partners.
    #[arg(long, value_name = "IP", default_value = "127.0.0.1")]
    pub listen: Ipv4Addr,
    /// This server's NetBIOS name. Defaults to the computer name.
    #[arg(long, value_name = "NAME", default_value_t = machine_name(), hide_default_value = true)]
    pub name: String,
    /// The workgroup or domain of this host.
    #[arg(long, value_name = "NAME", default_value = "WORKGROUP")]
    pub workgroup: String,
    /// The code page for names in options and LMHOSTS files, such as 850, 437, 852, 866 or 1252.
    #[arg(long, value_name = "PAGE", default_value_t)]
    pub code_page: CodePage,
    /// The WINS version to emulate: nt35, nt351, nt40, nt40-sp0 to nt40-sp6, w2k, w2k3.
    #[arg(long, value_name = "VERSION", default_value = "w2k3")]
    pub profile: String,
    /// A push/pull replication partner. Can be repeated.
    #[arg(long = "partner", value_name = "IP")]
    pub partners: Vec<Ipv4Addr>,
    /// A partner that is not sent static mappings (OnlyDynRecs). Can be repeated. Samba, which
    /// cannot store them, is recognized without this option.
    #[arg(long, value_name = "IP")]
    pub only_dynamic: Vec<Ipv4Addr>,
    /// Allow servers that are not partners to pull records, but not to change any. With w2k3, only
    /// partners receive static mappings; older versions send them to any server.
    #[arg(long)]
    pub any_partner: bool,
    /// Like --any-partner, and also accept records from servers that are not partners. Any such
    /// server can then add or replace any record.
    #[arg(long)]
    pub any_partner_writes: bool,
    /// The UDP port of the name service, also used to challenge clients.
    #[arg(long, value_name = "PORT", default_value_t = name_service::PORT)]
    pub name_port: u16,
    /// The TCP port for replication, on this server and on its partners.
    #[arg(long, value_name = "PORT", default_value_t = replication::PORT)]
    pub replication_port: u16,
    /// Whether a response waits until its record is written to disk.
    #[arg(long = "commit", value_name = "COMMIT", default_value = "strict", action = ArgAction::Set,
          value_parser = EnumValueParser::<Commit>::new().map(|commit| commit == Commit::Strict))]
    pub strict: bool,
    /// Take over a database that belongs to a server with another address.
    #[arg(long)]
    pub adopt: bool,
    /// Declare that the database was restored from an older copy, such as a disk image. The version
    /// counter is advanced so that no version ID is reused. Copies made by --backup are detected
    /// automatically. With --backup, also restore a database that is missing together with its
    /// journal, and make a backup immediately. Also accept a database whose journal is lost or damaged.
    #[arg(long)]
    pub restored: bool,
    /// The time between backups, if enabled. A final backup is made at shutdown.
    #[arg(long = "backup-every", value_name = "DURATION", value_parser = nanos, default_value = "1d",
          help = "Time between backups", requires = "backup")]
    pub backup_every_ns: Option<u64>,
    /// Renewal interval: how long a name stays registered without a refresh. The default depends on
    /// the WINS version.
    #[arg(long = "renewal", value_name = "DURATION", value_parser = nanos)]
    pub renewal_ns: Option<u64>,
    /// Extinction interval: the time until a released record becomes a tombstone.
    #[arg(long = "extinction", value_name = "DURATION", value_parser = nanos)]
    pub extinction_ns: Option<u64>,
    /// Extinction timeout: the time until a tombstone is deleted.
    #[arg(long = "extinction-timeout", value_name = "DURATION", value_parser = nanos)]
    pub extinction_timeout_ns: Option<u64>,
    /// Verification interval: the time until a replica is verified with its owner.
    #[arg(long = "verification", value_name = "DURATION", value_parser = nanos)]
    pub verification_ns: Option<u64>,
    /// The time between pulls from each partner.
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, default_value_t = PULL_INTERVAL)]
    #[serde(rename = "pull_interval_ns")]
    pub pull_interval: SimDuration,
    /// The number of local changes after which partners are notified, or `never`.
    #[arg(long, value_name = "N", value_parser = count_or_never, default_value_t = CountOrNever(Some(UPDATE_COUNT)))]
    pub push_after: CountOrNever,
    /// The number of changes that may wait for a stalled disk. Further requests to change names get
    /// no response, and their clients repeat them.
    #[arg(long, value_name = "N", default_value_t = BURST_QUEUE)]
    pub burst_queue: u32,
    /// The TTL in query responses, in seconds.
    #[arg(long, value_name = "SECONDS")]
    pub query_ttl: Option<u32>,
    /// Let dynamic registrations replace static mappings.
    #[arg(long)]
    pub migrate_on: bool,
    /// Names that are answered only from static mappings and cannot be registered (MS09-008),
    /// separated by commas, or `none`. The list replaces the default.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', default_value = "WPAD,ISATAP")]
    pub static_only: Vec<String>,
    /// The addresses and networks that may query, such as 192.0.2.7,10.0.0.0/8, or `none`. By
    /// default, all may.
    #[arg(long, value_name = "NETS", value_delimiter = ',')]
    pub allow_query: Vec<Network>,
    /// The addresses and networks that may register, refresh and release names, or `none`. By
    /// default, all may.
    #[arg(long, value_name = "NETS", value_delimiter = ',')]
    pub allow_register: Vec<Network>,
    /// Further restrict the domain controller names (suffixes 1B and 1C) to these addresses and
    /// networks, or `none`.
    #[arg(long, value_name = "NETS", value_delimiter = ',')]
    pub allow_domain_register: Vec<Network>,
    /// Refuse a registration or refresh for any address other than its sender's.
    #[arg(long)]
    pub own_address_only: bool,
    /// The number of records, including replicas, at which new names are refused, or 0 for no limit.
    #[arg(long, value_name = "N", default_value_t = MAX_RECORDS)]
    pub max_records: u32,
    /// The number of records created by one sender at which its new names are refused, or 0 for no
    /// limit. Loopback addresses are limited only if this option is given.
    #[arg(long, value_name = "N", help = per_client_help())]
    pub max_records_per_client: Option<u32>,
    /// The seed of this server's random choices; random if not given. For tests only: anyone who
    /// knows the seed can predict the transaction IDs of challenges.
    #[arg(long, value_name = "N", default_value_t = random_seed(), hide_default_value = true)]
    pub seed: u64,
}

/// The default number of changes that may wait for a stalled disk, which is the maximum that Windows
/// allows for `BurstQueSize` (Q184693).
pub(crate) const BURST_QUEUE: u32 = 5000;

/// An invalid setting.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{message}")]
pub struct SettingError {
    /// The long name of the option at fault, without its dashes. `None` if no option sets the value.
    pub option: Option<&'static str>,
    /// The complete message, which names the setting.
    pub message: String,
}

impl SettingError {
    pub fn new(option: &'static str, message: String) -> SettingError {
        SettingError { option: Some(option), message }
    }

    fn of_profile(error: &ProfileError) -> SettingError {
        let option = match error.field() {
            WinsProfile::RENEWAL_INTERVAL => Some("renewal"),
            WinsProfile::EXTINCTION_INTERVAL => Some("extinction"),
            WinsProfile::EXTINCTION_TIMEOUT => Some("extinction-timeout"),
            WinsProfile::VERIFICATION_INTERVAL => Some("verification"),
            WinsProfile::BURST_QUEUE_SIZE => Some("burst-queue"),
            WinsProfile::BACKUP_EVERY => Some("backup-every"),
            _ => None,
        };
        SettingError { option, message: error.to_string() }
    }

    /// Returns the message of each error.
    pub fn messages(errors: Vec<SettingError>) -> Vec<String> {
        errors.into_iter().map(|error| error.message).collect()
    }
}

impl Settings {
    /// Validates the settings and returns the server's configuration.
    ///
    /// # Errors
    ///
    /// Returns an error for every invalid setting, in the order of the options.
    pub fn config(&self) -> Result<WinsConfig, Vec<SettingError>> {
        let mut errors = self.validation_errors();
        let Some(profile) = self.profile() else {
            let known = "nt35, nt351, nt40 (service pack 6), nt40-sp0 to nt40-sp6, w2k, w2k3";
            let message =
                format!("unknown WINS version `{}`; expected one of {known}", self.profile);
            errors.push(SettingError::new("profile", message));
            return Err(errors);
        };
        if let Err(out_of_range) = profile.validate() {
            errors.extend(out_of_range.iter().map(SettingError::of_profile));
        }
        if !errors.is_empty() {
            return Err(errors);
        }
        let partners = self.partners.iter().map(|&address| self.partner(address)).collect();
        Ok(WinsConfig { address: self.listen, profile, partners })
    }

    /// Returns the options for opening the database.
    pub fn store_options(&self) -> StoreOptions {
        StoreOptions {
            address: Some(self.listen),
            adopt: self.adopt,
            restored: self.restored,
            // The ID derives from the seed, so that a replay writes the same file.
            id: Some(RngFactory::new(self.seed).stream("serve/database").next_u64()),
            ..StoreOptions::default()
        }
    }

    /// Returns the access lists and limits.
    pub fn policy(&self) -> Policy {
        let per_client = self.max_records_per_client.unwrap_or(MAX_RECORDS_PER_CLIENT);
        Policy {
            static_only: self.static_only_names().to_vec(),
            query: access_list(&self.allow_query),
            register: access_list(&self.allow_register),
            domain_register: access_list(&self.allow_domain_register),
            own_address_only: self.own_address_only,
            non_partners: self.non_partners(),
            max_records: (self.max_records > 0).then_some(self.max_records),
            max_records_per_client: (per_client > 0).then_some(per_client),
            limits_loopback: self.max_records_per_client.is_some(),
        }
    }

    /// Returns what replication peers that are not partners may do.
    pub fn non_partners(&self) -> PeerAccess {
        match (self.any_partner_writes, self.any_partner) {
            (true, _) => PeerAccess::Write,
            (_, true) => PeerAccess::Read,
            _ => PeerAccess::None,
        }
    }

    /// Returns the names that can only have static mappings.
    fn static_only_names(&self) -> &[String] {
        if self.static_only == ["none"] { &[] } else { &self.static_only }
    }

    /// Returns the errors in the settings that do not concern the profile.
    fn validation_errors(&self) -> Vec<SettingError> {
        let mut errors = Vec::new();
        let mut refuse = |option, message| errors.push(SettingError::new(option, message));
        if self.listen.is_unspecified() || !is_host_address(self.listen) {
            let listen = self.listen;
            let why = "the address also identifies this server as the owner of its records";
            let message = format!(
                "--listen {listen}: specify a single address of this computer, because {why}"
            );
            refuse("listen", message);
        }
        for (option, text) in [("name", &self.name), ("workgroup", &self.workgroup)] {
            if let Err(source) = NetbiosName::new_in(text, Suffix::WORKSTATION, self.code_page) {
                refuse(option, format!("--{option} {source}"));
            }
        }
        for (at, &partner) in self.partners.iter().enumerate() {
            if partner == self.listen {
                refuse("partner", format!("--partner {partner} is this server's own address"));
            } else if !is_host_address(partner) {
                refuse("partner", format!("--partner {partner} is not a valid host address"));
            } else if self.partners[..at].contains(&partner) {
                refuse("partner", format!("--partner {partner} is listed twice"));
            }
        }
        for ip in self.only_dynamic.iter().filter(|ip| !self.partners.contains(ip)) {
            refuse(
                "only-dynamic",
                format!("--only-dynamic {ip} is not a partner; add --partner {ip}"),
            );
        }
        for (option, list) in [
            ("allow-query", &self.allow_query),
            ("allow-register", &self.allow_register),
            ("allow-domain-register", &self.allow_domain_register),
        ] {
            if list.len() > 1 && list.contains(&Network::NONE) {
                refuse(
                    option,
                    format!("--{option}: `none` cannot be combined with other networks"),
                );
            }
        }
        let second = SimDuration::from_secs(1);
        if self.pull_interval < second {
            let value = self.pull_interval;
            refuse(
                "pull-interval",
                format!("pull_interval is {value}, below its minimum of {second}"),
            );
        }
        if self.push_after.0 == Some(0) {
            refuse(
                "push-after",
                "push_after is 0; specify a positive number of changes, or `never`".to_string(),
            );
        }
        for name in self.static_only_names() {
            let is_plain =
                name.bytes().all(|byte| byte.is_ascii_graphic() && !b"#<*".contains(&byte));
            let has_valid_length = (1..=15).contains(&name.trim_end_matches('.').len());
            if !is_plain || !has_valid_length || name == "none" {
                let message = format!(
                    "--static-only `{name}`: expected names of 1 to 15 ASCII characters without a \
                     suffix or wildcard, or `none` alone"
                );
                refuse("static-only", message);
            }
        }
        errors
    }

    /// Returns the selected version's profile with the settings applied, or `None` if the version
    /// is unknown.
    fn profile(&self) -> Option<WinsProfile> {
        let (version, pack) = parse_version(&self.profile)?;
        let mut profile = WinsProfile::new(version, pack);
        for (field, given) in [
            (&mut profile.renewal_interval, self.renewal_ns), // RefreshInterval
            (&mut profile.extinction_interval, self.extinction_ns), // TombStoneInterval
            (&mut profile.extinction_timeout, self.extinction_timeout_ns), // TombStoneTimeOut
            (&mut profile.verification_interval, self.verification_ns), // VerifyInterval
        ] {
            *field = given.map_or(*field, SimDuration);
        }
        profile.commit = if self.strict { CommitMode::Strict } else { CommitMode::Lazy };
        profile.burst_queue_size = self.burst_queue;
        // Burst handling acknowledges a name before it is stored, or without storing it.
        profile.burst_handling = false;
        profile.migrate_on = self.migrate_on;
        // A real server does not imitate the bugs that alter or delete static mappings.
        profile.group_overruns_static = false;
        profile.static_1c_merges = false;
        profile.scavenge_drops_statics = false;
        profile.backup = self
            .backup_every_ns
            .map(|every| BackupSettings { every: SimDuration(every), at_stop: true });
        profile.only_configured_partners = self.non_partners() == PeerAccess::None;
        profile.query_ttl = self.query_ttl.unwrap_or(profile.query_ttl);
        Some(profile)
    }

    /// Returns a push and pull partner with the server-wide replication settings.
    fn partner(&self, address: Ipv4Addr) -> Partner {
        let both = Partner::both_ways(address, self.pull_interval);
        let (update_count, only_dynamic) =
            (self.push_after.0, self.only_dynamic.contains(&address));
        let push = both.push.map(|push| PushPartner { update_count, only_dynamic, ..push });
        let pull = both.pull.map(|pull| PullPartner { at_start: true, ..pull });
        Partner { push, pull, ..both }
    }
}

/// Parses a profile name into a WINS version and a service pack.
pub(crate) fn parse_version(label: &str) -> Option<(WinsVersion, u8)> {
    Some(match label {
        "nt35" => (WinsVersion::Nt35, 0),
        "nt351" => (WinsVersion::Nt351, 5),
        "nt40" => (WinsVersion::Nt40, 6),
        "w2k" => (WinsVersion::W2k, 0),
        "w2k3" => (WinsVersion::W2k3, 0),
        _ => match label.strip_prefix("nt40-sp")?.parse() {
            Ok(pack @ 0..=6) => (WinsVersion::Nt40, pack),
            _ => return None,
        },
    })
}

#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
enum Commit {
    /// Respond after the write, so that acknowledged registrations survive a power failure.
    Strict,
    /// Respond immediately, as Windows does. A power failure may lose the last half second of
    /// changes.
    Lazy,
}

/// A count, or `never`.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CountOrNever(pub Option<u32>);

impl std::fmt::Display for CountOrNever {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.0 {
            Some(count) => write!(f, "{count}"),
            None => f.write_str("never"),
        }
    }
}

fn count_or_never(text: &str) -> Result<CountOrNever, String> {
    if text == "never" {
        return Ok(CountOrNever(None));
    }
    let count = text.parse().map_err(|_| "expected a number of changes, or `never`")?;
    Ok(CountOrNever(Some(count)))
}

/// Derives a NetBIOS name from the local host name, truncating it as Windows does.
pub(super) fn machine_name() -> String {
    let text = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let first = text.trim().split('.').next().unwrap_or_default();
    let usable = |c: &char| c.is_ascii_alphanumeric() || *c == '-' || *c == '_';
    let name: String = first.chars().filter(usable).take(15).collect();
    if name.is_empty() { "WINSTORM".to_string() } else { name.to_uppercase() }
}

/// Returns an unpredictable seed. The standard library keys [`RandomState`] from the operating
/// system's secure random source.
fn random_seed() -> u64 {
    RandomState::new().hash_one(0u8)
}

fn nanos(text: &str) -> Result<u64, String> {
    parse_duration(text).map(SimDuration::nanos)
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Settings {
        /// Returns the command line's default settings for a server with this address and name.
        pub(crate) fn new(listen: Ipv4Addr, name: &str) -> Settings {
            // `--backup-every` refers to this option of `LiveOptions`, which Windows lacks.
            let backup = clap::Arg::new("backup").long("backup");
            let command = Settings::augment_args(clap::Command::new("wins").arg(backup));
            let given = command.get_matches_from(["wins", "--name", name]);
            let usual = clap::FromArgMatches::from_arg_matches(&given).expect("defaults");
            Settings { listen, backup_every_ns: None, ..usual }
        }
    }

    fn settings() -> Settings {
        Settings::new(Ipv4Addr::new(10, 0, 0, 5), "WINS-1")
    }

    fn error_text(settings: &Settings) -> String {
        SettingError::messages(settings.config().expect_err("the settings are invalid")).join("\n")
    }

    #[test]
    fn invalid_settings_are_rejected_with_a_reason() {
        assert!(settings().config().is_ok());
        let own = Settings { partners: vec![settings().listen], ..settings() };
        assert!(error_text(&own).contains("10.0.0.5 is this server's own address"));
        let twice = Settings { partners: vec![Ipv4Addr::new(10, 0, 0, 6); 2], ..settings() };
        assert!(error_text(&twice).contains("10.0.0.6 is listed twice"));
        let stranger = Settings { only_dynamic: vec![Ipv4Addr::new(10, 0, 0, 7)], ..settings() };
        assert!(error_text(&stranger).contains("10.0.0.7 is not a partner"));
        let zero = Settings { renewal_ns: Some(0), pull_interval: SimDuration::ZERO, ..settings() };
        assert!(error_text(&zero).contains("renewal_interval is 0 s, below its minimum of 40 min"));
        assert!(error_text(&zero).contains("pull_interval is 0 s"));
        let any = Settings { listen: Ipv4Addr::UNSPECIFIED, ..settings() };
        assert!(error_text(&any).contains("specify a single address of this computer"));
        let name = Settings { name: "A-NAME-OF-SIXTEEN".into(), ..settings() };
        assert!(error_text(&name).contains("at most 15"));
        for bad in ["", "WPAD#00", "A-NAME-OF-SIXTEEN", "none"] {
            let list = Settings { static_only: vec!["WPAD".into(), bad.into()], ..settings() };
            assert!(error_text(&list).contains(&format!("--static-only `{bad}`")));
        }
        let version = Settings { profile: "nt50".into(), ..settings() };
        assert!(error_text(&version).contains("unknown WINS version `nt50`"));
    }

    #[test]
    fn an_error_of_the_profile_names_its_option() {
        let second = Some(SimDuration::from_secs(1).nanos());
        for (invalid, option) in [
            (Settings { renewal_ns: second, ..settings() }, "renewal"),
            (Settings { extinction_ns: second, ..settings() }, "extinction"),
            (Settings { extinction_timeout_ns: second, ..settings() }, "extinction-timeout"),
            (Settings { verification_ns: second, ..settings() }, "verification"),
            (Settings { backup_every_ns: second, ..settings() }, "backup-every"),
            (Settings { burst_queue: 1, ..settings() }, "burst-queue"),
        ] {
            assert_eq!(invalid.config().expect_err(option)[0].option, Some(option));
        }
    }

    #[test]
    fn no_version_has_the_bugs_that_damage_static_mappings() {
        for version in ["nt35", "nt351", "nt40-sp2", "nt40-sp4"] {
            let settings = Settings { profile: version.into(), ..settings() };
            let profile = settings.profile().expect("a known version");
            assert!(!profile.group_overruns_static && !profile.group_overwrites_static);
            assert!(!profile.static_1c_merges && !profile.scavenge_drops_statics);
        }
    }

    #[test]
    fn settings_survive_a_recording() {
        let settings = Settings { partners: vec![Ipv4Addr::new(10, 0, 0, 6)], ..settings() };
        let text = serde_json::to_string(&settings).expect("plain values");
        assert_eq!(serde_json::from_str::<Settings>(&text).expect("the same"), settings);
    }
}
