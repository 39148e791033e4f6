//! Parameters of the WINS server, in `...\Services\Wins\Parameters` and `\Partners` (Q135922 unless
//! noted otherwise).
//!
//! A clustered WINS server checkpoints these two keys. The keys that its resource type registers
//! are not published; these are the ones that hold its configuration.

use super::unread::{ANY, ServiceKey, key};
use super::{
    ADDRESS_KEY, Parameter, ParsedSettings, SettingsReader, TimeOfDay, constant_path, parameters,
    subkeys,
};
use crate::error::RegistryError;
use crate::path::KeyPath;
use crate::tree::Registry;
use crate::value::Value;
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;

pub const SERVICE: &str = "Wins";
/// The key that holds the WINS server's intervals, paths and switches.
pub const PARAMETERS: &str = r"System\CurrentControlSet\Services\Wins\Parameters";
/// The key that holds the replication partners.
pub const PARTNERS: &str = r"System\CurrentControlSet\Services\Wins\Partners";
/// The key that holds the values of [`PullRules`].
pub const PULL_RULES: &str = r"System\CurrentControlSet\Services\Wins\Partners\Pull";
/// The key that holds the values of [`ConsistencyCheck`].
pub const CHECK_RULES: &str = r"System\CurrentControlSet\Services\Wins\Parameters\ConsistencyCheck";
/// The keys that are checkpointed for a clustered WINS server.
pub const CHECKPOINT_KEYS: [&str; 2] = [PARAMETERS, PARTNERS];
/// The name of the subkey of [`PARAMETERS`] that configures the database consistency check. The
/// check is disabled if this subkey is absent (Q154410).
pub(crate) const CONSISTENCY_CHECK: &str = "ConsistencyCheck";
/// The subkey of [`PARAMETERS`] that lists static mapping files, one per value. The value names are
/// arbitrary.
pub const DATAFILES: &str = "Datafiles";
/// The subkey of [`PARTNERS`] that lists the servers from which this server pulls.
pub const PULL: &str = "Pull";
/// The subkey of [`PARTNERS`] that lists the servers that pull from this server.
pub const PUSH: &str = "Push";

parameters! {
    /// The values in the WINS server's `Parameters` key.
    WinsParameters {
        /// The renewal interval: the number of seconds within which a client must refresh its
        /// names.
        refresh_interval: u32 = REFRESH_INTERVAL "RefreshInterval";
        /// The extinction interval: the number of seconds for which a released record is kept
        /// before it becomes a tombstone.
        tombstone_interval: u32 = TOMBSTONE_INTERVAL "TombStoneInterval";
        /// The extinction timeout: the number of seconds for which a tombstone is kept before it is
        /// deleted.
        tombstone_timeout: u32 = TOMBSTONE_TIMEOUT "TombStoneTimeOut";
        /// The verification interval: the number of seconds after which a replicated record is
        /// checked with its owner.
        verify_interval: u32 = VERIFY_INTERVAL "VerifyInterval";
        /// The path of the database file.
        db_file: String = DB_FILE "DbFileNm";
        /// The backup directory. No backups are made if the value is absent.
        backup_path: String = BACKUP_PATH "BackupDirPath";
        /// Whether a backup is made when the service stops (Q167806).
        backup_on_termination: bool = BACKUP_ON_TERMINATION "DoBackupOnTerm";
        /// The directory for the database's log files.
        log_file_path: String = LOG_FILE_PATH "LogFilePath";
        /// Whether the database writes logs.
        logging_on: bool = LOGGING_ON "LoggingOn";
        /// Whether detailed events are written to the event log.
        log_detailed_events: bool = LOG_DETAILED_EVENTS "LogDetailedEvents";
        /// Whether the files listed under `Datafiles` are imported at startup.
        static_data_init: bool = STATIC_DATA_INIT "DoStaticDataInit";
        /// Whether the server answers no requests until its first replication.
        init_time_pause: bool = INIT_TIME_PAUSE "InitTimePause";
        /// Whether dynamic registrations may replace static unique names.
        migrate_on: bool = MIGRATE_ON "MigrateOn";
        /// Seconds between multicast announcements.
        multicast_interval: u32 = MULTICAST_INTERVAL "McastIntvl";
        /// The number of routers that a multicast announcement may cross.
        multicast_ttl: u32 = MULTICAST_TTL "McastTtl";
        /// Whether partners found by multicast are used.
        use_self_found_partners: bool = USE_SELF_FOUND_PARTNERS "UseSelfFndPnrs";
        /// Whether only configured partners may replicate.
        only_configured_partners: bool = ONLY_CONFIGURED_PARTNERS "RplOnlyWCnfPnrs";
        /// The number of threads that answer queries.
        worker_threads: u32 = WORKER_THREADS "NoOfWrkThds";
        /// Whether the process runs at high priority.
        priority_class_high: bool = PRIORITY_CLASS_HIGH "PriorityClassHigh";
        /// The replication port, used on both sides.
        port: u32 = PORT "PortNo";
        /// Whether burst handling is enabled. With burst handling, the server acknowledges
        /// registrations immediately once its queue is longer than `burst_queue_size` (Q154410,
        /// Q184693).
        burst_handling: bool = BURST_HANDLING "BurstHandling";
        /// The queue length at which burst handling starts (Q184693).
        burst_queue_size: u32 = BURST_QUEUE_SIZE "BurstQueSize";
        /// Whether the holder of the `<1B>` name is listed first in responses to `<1C>` queries.
        prepend_1b_to_1c: bool = PREPEND_1B_TO_1C "Prepend1BTo1CQueries";
        /// Whether the members of a `<1C>` group are returned in random order (Q231305).
        randomize_1c_list: bool = RANDOMIZE_1C_LIST "Randomize1cList";
        /// The number of queries sent to a name's holder during a challenge (Q173519).
        challenge_tries: u32 = CHALLENGE_TRIES "ChlMaxNoOfRetries";
        /// Milliseconds to wait after the first challenge query (Q173519).
        challenge_interval: u32 = CHALLENGE_INTERVAL "InitChlRetryInterval";
        /// The minimum starting value of the version counter (Q135405).
        version_start: u32 = VERSION_START "VersCounterStartVal";
    }
}

parameters! {
    /// The values of `Parameters\ConsistencyCheck` (Q154410).
    ConsistencyCheck {
        /// Seconds between consistency checks.
        time_interval: u32 = TIME_INTERVAL "TimeInterval";
        /// The time of day of the first check.
        start_time: TimeOfDay = START_TIME "SpTime";
        /// The maximum number of records that one consistency check examines.
        records_max: u32 = RECORDS_MAX "MaxRecsAtATime";
        /// Whether the check queries a replication partner instead of the server that owns the
        /// records.
        ///
        /// Q187555 documents this value under `Parameters`, so the value is also read from there.
        use_partners: bool = USE_PARTNERS "UseRplPnrs";
    }
}

parameters! {
    /// The values directly in the `Partners` key.
    PartnerRules {
        /// The addresses of the WINS servers whose records are never pulled.
        persona_non_grata: Vec<String> = PERSONA_NON_GRATA "PersonaNonGrata";
        /// The addresses of the only WINS servers whose records are accepted. This list applies
        /// only if [`PartnerRules::persona_mode`] selects it (Q312964).
        persona_grata: Vec<String> = PERSONA_GRATA "PersonaGrata";
        /// Selects whether `PersonaGrata` or `PersonaNonGrata` applies.
        persona_mode: u32 = PERSONA_MODE "PersonaMode";
        /// The records to replicate: 0 for all, 1 for domain records only (Q251221).
        replication_type: u32 = REPLICATION_TYPE "ReplicationType";
    }
}

parameters! {
    /// The values directly in the `Partners\Pull` key.
    PullRules {
        /// Whether the server pulls at startup.
        init_time_replication: bool = INIT_TIME_REPLICATION "InitTimeReplication";
        /// The number of retries after a failed pull.
        retries: u32 = RETRIES "CommRetryCount";
        /// The records to replicate with all pull partners, encoded as in
        /// [`PartnerRules::replication_type`].
        replication_type: u32 = REPLICATION_TYPE "ReplicationType";
    }
}

parameters! {
    /// The values of `Partners\Pull\<address>`.
    PullPartner {
        /// Seconds between pulls; zero means only at startup.
        time_interval: u32 = TIME_INTERVAL "TimeInterval";
        /// The time of day of the first pull.
        start_time: TimeOfDay = START_TIME "SpTime";
        /// Whether the server pulls from this partner at startup.
        init_time_replication: bool = INIT_TIME_REPLICATION "InitTimeReplication";
        /// The precedence of `<1C>` group members that are replicated from this partner. A value of
        /// 1 ranks these members above members from other partners.
        member_precedence: u32 = MEMBER_PRECEDENCE "MemberPrec";
        /// The records to replicate with this partner, encoded as in
        /// [`PartnerRules::replication_type`].
        replication_type: u32 = REPLICATION_TYPE "ReplicationType";
    }
}

parameters! {
    /// The values directly in the `Partners\Push` key.
    PushRules {
        /// Whether partners are notified at startup.
        init_time_replication: bool = INIT_TIME_REPLICATION "InitTimeReplication";
        /// Whether partners are notified when the address changes in a record that this server
        /// owns.
        on_address_change: bool = ON_ADDRESS_CHANGE "RplOnAddressChg";
        /// The records to replicate with all push partners, encoded as in
        /// [`PartnerRules::replication_type`].
        replication_type: u32 = REPLICATION_TYPE "ReplicationType";
    }
}

parameters! {
    /// The values of `Partners\Push\<address>`.
    PushPartner {
        /// The number of changes after which the partner is notified.
        update_count: u32 = UPDATE_COUNT "UpdateCount";
        /// Whether the partner is notified at startup.
        init_time_replication: bool = INIT_TIME_REPLICATION "InitTimeReplication";
        /// Whether static records are withheld from the partner (Q229897).
        only_dynamic_records: bool = ONLY_DYNAMIC_RECORDS "OnlyDynRecs";
        /// The records to replicate with this partner, encoded as in
        /// [`PartnerRules::replication_type`].
        replication_type: u32 = REPLICATION_TYPE "ReplicationType";
    }
}

/// The keys and values that a WINS server reads.
pub const READS: ServiceKey = {
    const BELOW_PARAMETERS: &[ServiceKey] =
        &[key(CONSISTENCY_CHECK, &[ConsistencyCheck::NAMES], &[]), key(DATAFILES, &[ANY], &[])];
    const BELOW_PARTNERS: &[ServiceKey] = &[
        key(PULL, &[PullRules::NAMES], &[key("<address>", &[PullPartner::NAMES], &[])]),
        key(PUSH, &[PushRules::NAMES], &[key("<address>", &[PushPartner::NAMES], &[])]),
    ];
    const VALUES: &[&[&str]] = &[WinsParameters::NAMES, &[ConsistencyCheck::USE_PARTNERS]];
    const SUBKEYS: &[ServiceKey] = &[
        key("Parameters", VALUES, BELOW_PARAMETERS),
        key("Partners", &[PartnerRules::NAMES], BELOW_PARTNERS),
    ];
    key(SERVICE, &[ANY], SUBKEYS)
};

/// The complete registry configuration of a WINS server.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct WinsSettings {
    /// The values in `Parameters`.
    pub parameters: WinsParameters,
    /// The values in `Parameters\ConsistencyCheck`, if that key exists.
    pub consistency_check: Option<ConsistencyCheck>,
    /// The files listed in `Parameters\Datafiles`, ordered by value name.
    pub datafiles: Vec<String>,
    /// The values in `Partners`.
    pub partners: PartnerRules,
    /// The values in `Partners\Pull`.
    pub pull: PullRules,
    /// The pull partners, from the `Partners\Pull\<address>` keys.
    pub pull_from: SortedMap<Ipv4Addr, PullPartner>,
    /// The values in `Partners\Push`.
    pub push: PushRules,
    /// The push partners, from the `Partners\Push\<address>` keys.
    pub push_to: SortedMap<Ipv4Addr, PushPartner>,
}

impl WinsSettings {
    /// Reads the server's configuration. Missing values are `None` or empty.
    pub fn read(registry: &Registry) -> ParsedSettings<WinsSettings> {
        let parameters_key = constant_path(PARAMETERS);
        let partners_key = constant_path(PARTNERS);
        let pull_key = partners_key.child(PULL);
        let push_key = partners_key.child(PUSH);
        let check_key = parameters_key.child(CONSISTENCY_CHECK);
        let mut reader = SettingsReader::new(registry);
        let parameters = WinsParameters::read_with(&mut reader, &parameters_key);
        let consistency_check = registry.exists(&check_key).then(|| {
            let mut check = ConsistencyCheck::read_with(&mut reader, &check_key);
            let elsewhere = || reader.get(&parameters_key, ConsistencyCheck::USE_PARTNERS);
            check.use_partners = check.use_partners.or_else(elsewhere);
            check
        });
        let settings = WinsSettings {
            parameters,
            consistency_check,
            datafiles: read_datafiles(&mut reader, &parameters_key.child(DATAFILES)),
            partners: PartnerRules::read_with(&mut reader, &partners_key),
            pull: PullRules::read_with(&mut reader, &pull_key),
            pull_from: read_partners(&mut reader, &pull_key, PullPartner::read_with),
            push: PushRules::read_with(&mut reader, &push_key),
            push_to: read_partners(&mut reader, &push_key, PushPartner::read_with),
        };
        reader.finish(settings)
    }

    /// The paths of the keys that configure the server as a whole, with the names of their values.
    pub const SERVER_VALUES: [(&str, &[&str]); 4] = [
        (PARAMETERS, WinsParameters::NAMES),
        (PARTNERS, PartnerRules::NAMES),
        (PULL_RULES, PullRules::NAMES),
        (CHECK_RULES, ConsistencyCheck::NAMES),
    ];

    /// Returns one of the [`Self::SERVER_VALUES`], if it is present.
    pub fn get(&self, path: &str, name: &str) -> Option<Value> {
        match path {
            PARAMETERS => self.parameters.get(name),
            PARTNERS => self.partners.get(name),
            PULL_RULES => self.pull.get(name),
            CHECK_RULES => self.consistency_check.as_ref()?.get(name),
            _ => None,
        }
    }

    /// Sets one of the [`Self::SERVER_VALUES`]. The values of a disabled consistency check are
    /// ignored, because creating their key would enable the check.
    pub fn set(&mut self, path: &str, name: &str, value: &Value) {
        match (path, &mut self.consistency_check) {
            (PARAMETERS, _) => self.parameters.set(name, value),
            (PARTNERS, _) => self.partners.set(name, value),
            (PULL_RULES, _) => self.pull.set(name, value),
            (CHECK_RULES, Some(check)) => check.set(name, value),
            _ => {}
        }
    }

    /// Writes the configuration to the registry, deleting any partners that it does not list.
    ///
    /// # Errors
    ///
    /// Fails if the registry rejects a value.
    pub fn write(&self, registry: &mut Registry) -> Result<(), RegistryError> {
        let parameters_key = constant_path(PARAMETERS);
        let partners_key = constant_path(PARTNERS);
        let pull_key = partners_key.child(PULL);
        let push_key = partners_key.child(PUSH);
        let check_key = parameters_key.child(CONSISTENCY_CHECK);
        self.parameters.write(registry, &parameters_key)?;
        match &self.consistency_check {
            Some(check) => check.write(registry, &check_key)?,
            None if registry.exists(&check_key) => registry.delete_tree(&check_key)?,
            None => {}
        }
        write_datafiles(registry, &parameters_key.child(DATAFILES), &self.datafiles)?;
        self.partners.write(registry, &partners_key)?;
        self.pull.write(registry, &pull_key)?;
        write_partners(registry, &pull_key, &self.pull_from, PullPartner::write)?;
        self.push.write(registry, &push_key)?;
        write_partners(registry, &push_key, &self.push_to, PushPartner::write)
    }
}

/// Reads each subkey of `path` that is named after an address, and reports the other subkeys as
/// diagnostics.
fn read_partners<T>(
    reader: &mut SettingsReader<'_>,
    path: &KeyPath,
    read: impl Fn(&mut SettingsReader<'_>, &KeyPath) -> T,
) -> SortedMap<Ipv4Addr, T> {
    let mut partners = SortedMap::new();
    for subkey in subkeys(reader.registry, path) {
        match subkey.name().parse() {
            Ok(address) => _ = partners.insert(address, read(reader, &subkey)),
            Err(_) => reader.report(path, subkey.name(), ADDRESS_KEY, "not an IP address".into()),
        }
    }
    partners
}

/// Writes one subkey of `path` for each partner, and deletes the subkeys of all other addresses.
fn write_partners<T>(
    registry: &mut Registry,
    path: &KeyPath,
    partners: &SortedMap<Ipv4Addr, T>,
    write: impl Fn(&T, &mut Registry, &KeyPath) -> Result<(), RegistryError>,
) -> Result<(), RegistryError> {
    for subkey in subkeys(registry, path) {
        if subkey.name().parse().is_ok_and(|address: Ipv4Addr| !partners.contains_key(&address)) {
            registry.delete_tree(&subkey)?;
        }
    }
    for (address, partner) in partners {
        write(partner, registry, &path.child(&address.to_string()))?;
    }
    Ok(())
}

fn read_datafiles(reader: &mut SettingsReader<'_>, path: &KeyPath) -> Vec<String> {
    let registry = reader.registry;
    let names = registry.key(path).into_iter().flat_map(|key| key.values());
    names.filter_map(|(name, _)| reader.get(path, name)).collect()
}

/// Writes `files` as values whose names sort in the same order as the files.
fn write_datafiles(
    registry: &mut Registry,
    path: &KeyPath,
    files: &[String],
) -> Result<(), RegistryError> {
    let stored = registry.key(path).into_iter().flat_map(|key| key.values());
    if stored.map(|(_, value)| value.clone()).eq(files.iter().map(String::to_value)) {
        return Ok(());
    }
    if registry.exists(path) {
        registry.delete_tree(path)?;
    }
    for (index, file) in files.iter().enumerate() {
        registry.set(path, &format!("DFile{:04}", index + 1), file.to_value())?;
    }
    Ok(())
}
