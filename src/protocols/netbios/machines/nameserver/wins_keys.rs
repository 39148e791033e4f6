//! The WINS service's configuration in the registry (Q135922), which is filled in when a host is
//! set up and read at every start of the service.
//!
//! Only values that have changed since setup are applied; the rest stay as installed. Values from a
//! scenario's registry files are part of the installation, and the scenario loader also reads them
//! with [`apply_registry`].

use crate::machines::wins::{
    MulticastSettings, Partner, PullPartner as Pull, PushPartner as Push, ReplicationScope,
    WinsConfig, WinsProfile,
};
use std::borrow::Cow;
use std::fmt;
use std::net::Ipv4Addr;
use std::sync::{Arc, OnceLock};
use winstorm_base::{SimDuration, SortedSet};
use winstorm_registry::services::wins::{
    ConsistencyCheck, PartnerRules, PullPartner, PushPartner, WinsParameters, WinsSettings,
};
use winstorm_registry::services::{ParameterDiagnostic, ProfileValue, TimeOfDay};
use winstorm_registry::{Registry, RegistryError};

/// The default interval between consistency checks, in seconds. Applies when the registry enables
/// consistency checks without giving an interval (Q154410).
const CHECK_INTERVAL: u32 = 86_400;

/// The keys of the profile whose registry values setup writes.
const WRITTEN_BY_SETUP: [&str; 7] = [
    WinsProfile::RENEWAL_INTERVAL,
    WinsProfile::EXTINCTION_INTERVAL,
    WinsProfile::EXTINCTION_TIMEOUT,
    WinsProfile::VERIFICATION_INTERVAL,
    WinsProfile::MIGRATE_ON,
    WinsProfile::DETAILED_EVENTS,
    WinsProfile::ONLY_CONFIGURED_PARTNERS,
];

/// The outcome of setting up the registry of a WINS server, which all runs of a plan share.
///
/// The cache is consulted only for the inputs from which it was filled, so it never affects a
/// result. All caches therefore compare equal.
#[derive(Clone, Default)]
pub struct SetupCache(Arc<OnceLock<Setup>>);

struct Setup {
    config: WinsConfig,
    before: Registry,
    after: Registry,
    /// The settings in `after`.
    settings: WinsSettings,
}

impl SetupCache {
    /// Writes the values for `config` to a new registry, as Windows setup would.
    pub(crate) fn set_up(&self, registry: &mut Registry, config: &WinsConfig) {
        // A new registry always has room for these values.
        let write = |registry: &mut Registry| _ = write_setup_values(registry, config);
        let first = self.0.get_or_init(|| {
            let before = registry.clone();
            let mut after = registry.clone();
            write(&mut after);
            let settings = WinsSettings::read(&after).settings;
            Setup { config: config.clone(), before, after, settings }
        });
        if first.config == *config && first.before == *registry {
            *registry = first.after.clone();
        } else {
            write(registry)
        }
    }

    /// Returns the WINS settings in `registry`.
    pub(crate) fn read(&self, registry: &Registry) -> Cow<'_, WinsSettings> {
        // Keys that are shared with the cached registry are equal without being visited.
        match self.0.get().filter(|setup| setup.after.root() == registry.root()) {
            Some(setup) => Cow::Borrowed(&setup.settings),
            None => Cow::Owned(WinsSettings::read(registry).settings),
        }
    }
}

impl PartialEq for SetupCache {
    fn eq(&self, _: &SetupCache) -> bool {
        true
    }
}

impl fmt::Debug for SetupCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SetupCache")
    }
}

fn seconds(time: SimDuration) -> Option<u32> {
    u32::try_from(time.secs()).ok()
}

fn time(seconds: u32) -> SimDuration {
    SimDuration::from_secs(seconds.into())
}

/// Copies `value` from `profile` to `settings`, if its field declares an encoding.
fn store(value: &ProfileValue<WinsProfile>, profile: &WinsProfile, settings: &mut WinsSettings) {
    if let Some(conversion) = &value.conversion
        && let Some(data) = (conversion.store)(profile)
    {
        settings.set(value.path, value.name, &data);
    }
}

/// Returns the values that setup writes to the registry of a host with this configuration.
pub(crate) fn settings_of(config: &WinsConfig) -> WinsSettings {
    let mut settings = WinsSettings::default();
    for value in WinsProfile::REGISTRY_VALUES {
        if WRITTEN_BY_SETUP.contains(&value.key) {
            store(value, &config.profile, &mut settings);
        }
    }
    for partner in &config.partners {
        if let Some(pull) = &partner.pull {
            let values = PullPartner {
                time_interval: pull.interval.and_then(seconds),
                start_time: pull.first_at.and_then(seconds).and_then(TimeOfDay::from_seconds),
                init_time_replication: Some(pull.at_start),
                member_precedence: Some(u32::from(pull.members_first)),
                ..PullPartner::default()
            };
            settings.pull_from.insert(partner.address, values);
        }
        if let Some(push) = &partner.push {
            let values = PushPartner {
                update_count: push.update_count,
                init_time_replication: Some(push.at_start),
                only_dynamic_records: Some(push.only_dynamic),
                ..PushPartner::default()
            };
            settings.push_to.insert(partner.address, values);
        }
    }
    settings
}

/// Returns every registry value that the server uses for this configuration, including those that
/// setup does not write.
fn all_settings_of(config: &WinsConfig) -> WinsSettings {
    let profile = &config.profile;
    let mut settings = settings_of(config);
    settings.parameters.backup_on_termination =
        Some(profile.backup.is_some_and(|backup| backup.at_stop));
    if let Some(multicast) = profile.multicast {
        settings.parameters.multicast_interval = seconds(multicast.interval);
        settings.parameters.multicast_ttl = Some(multicast.ttl.into());
    }
    settings.consistency_check = profile.consistency_check.map(|every| ConsistencyCheck {
        time_interval: seconds(every),
        start_time: seconds(profile.consistency_check_at).and_then(TimeOfDay::from_seconds),
        ..ConsistencyCheck::default()
    });
    let addresses = |list: &[Ipv4Addr]| list.iter().map(ToString::to_string).collect();
    settings.partners = PartnerRules {
        persona_non_grata: Some(addresses(&profile.persona_non_grata)),
        persona_grata: profile.persona_grata.as_deref().map(addresses),
        persona_mode: Some(u32::from(profile.persona_grata.is_some())),
        replication_type: Some(u32::from(profile.only_domain_names)),
    };
    // These come last, because the consistency check must exist before it can take values.
    for value in WinsProfile::REGISTRY_VALUES {
        store(value, profile, &mut settings);
    }
    settings
}

/// Writes the WINS settings in `config` to the registry, as Windows setup would. A value already in
/// the registry is kept, unless `config` gives it a different value, because `config` is more
/// recent.
///
/// # Errors
///
/// Returns an error if the registry has no room for the values.
fn write_setup_values(registry: &mut Registry, config: &WinsConfig) -> Result<(), RegistryError> {
    let written = settings_of(config);
    let all = all_settings_of(config);
    let existing = WinsSettings::read(registry);
    // Preserve invalid values: they are harmless, and they are what the scenario's file contains.
    let value_of = |diagnostic: ParameterDiagnostic| {
        let value = registry.get(&diagnostic.path, &diagnostic.name)?.clone();
        Some((diagnostic.path, diagnostic.name, value))
    };
    let unusable: Vec<_> = existing.diagnostics.into_iter().filter_map(value_of).collect();
    let existing = existing.settings;
    let check = existing.consistency_check.map(|existing| match all.consistency_check {
        Some(ours) => ours.only(&existing).or(existing),
        None => existing,
    });
    let mut settings = WinsSettings {
        parameters: (written.parameters)
            .or(all.parameters.only(&existing.parameters))
            .or(existing.parameters),
        consistency_check: check,
        partners: all.partners.only(&existing.partners).or(existing.partners),
        pull: all.pull.only(&existing.pull).or(existing.pull),
        ..existing
    };
    for (address, ours) in written.pull_from {
        let existing = settings.pull_from.remove(&address).unwrap_or_default();
        settings.pull_from.insert(address, ours.or(existing));
    }
    for (address, ours) in written.push_to {
        let existing = settings.push_to.remove(&address).unwrap_or_default();
        settings.push_to.insert(address, ours.or(existing));
    }
    settings.write(registry)?;
    for (path, name, value) in unusable {
        registry.set(&path, &name, value)?;
    }
    Ok(())
}

/// Applies the registry settings `now` to `config`. Settings that `config` already reflects are
/// skipped.
pub(crate) fn apply_registry(config: &mut WinsConfig, now: &WinsSettings) {
    let installed = all_settings_of(config);
    for value in WinsProfile::REGISTRY_VALUES {
        // Reading an unchanged value back would round a duration to the registry's unit.
        if let Some(conversion) = &value.conversion
            && let Some(data) = now.get(value.path, value.name)
            && installed.get(value.path, value.name).as_ref() != Some(&data)
        {
            // Invalid values are ignored.
            let _ = (conversion.load)(&mut config.profile, &data);
        }
    }
    apply_backup_and_multicast(config, &installed.parameters, &now.parameters);
    apply_rules(config, &installed, now);
    if installed.pull_from != now.pull_from || installed.push_to != now.push_to {
        config.partners = partners(now, &config.partners);
    }
}

/// Returns the current registry value `is` if it differs from `was`, the value at installation.
/// Returns `None` otherwise.
fn changed<T: PartialEq + Clone>(was: &Option<T>, is: &Option<T>) -> Option<T> {
    if is == was { None } else { is.clone() }
}

fn apply_backup_and_multicast(config: &mut WinsConfig, was: &WinsParameters, is: &WinsParameters) {
    let profile = &mut config.profile;
    // A backup path is both necessary and sufficient to enable backups (Q167806).
    if is.backup_path.as_ref().is_some_and(|path| !path.is_empty()) {
        profile.backup.get_or_insert_default();
    }
    if let (Some(at_stop), Some(backup)) =
        (changed(&was.backup_on_termination, &is.backup_on_termination), &mut profile.backup)
    {
        backup.at_stop = at_stop;
    }
    if is.multicast_interval.is_some() || is.multicast_ttl.is_some() {
        let usual = profile.multicast.unwrap_or(MulticastSettings::USUAL);
        profile.multicast = Some(MulticastSettings {
            interval: is.multicast_interval.map_or(usual.interval, time),
            ttl: is.multicast_ttl.map_or(usual.ttl, |ttl| u8::try_from(ttl).unwrap_or(u8::MAX)),
        });
    }
}

fn apply_rules(config: &mut WinsConfig, was: &WinsSettings, is: &WinsSettings) {
    let profile = &mut config.profile;
    let addresses = |list: &Vec<String>| -> Vec<Ipv4Addr> {
        list.iter().filter_map(|text| text.trim().parse().ok()).collect()
    };
    let old = &was.partners;
    let new = &is.partners;
    if let Some(list) = changed(&old.persona_non_grata, &new.persona_non_grata) {
        profile.persona_non_grata = addresses(&list);
    }
    if let Some(mode) = new.persona_mode {
        let list = new.persona_grata.as_ref().map(addresses);
        profile.persona_grata = (mode == 1).then(|| list.unwrap_or_default());
    }
    if let Some(kind) = changed(&old.replication_type, &new.replication_type) {
        profile.only_domain_names = kind == 1;
    }
    if let Some(check) = &is.consistency_check {
        if was.consistency_check.as_ref() != Some(check) {
            profile.consistency_check = Some(time(check.time_interval.unwrap_or(CHECK_INTERVAL)));
        }
        if let Some(at) = check.start_time {
            profile.consistency_check_at = time(at.seconds());
        }
    }
}

/// Returns the replication partners listed in the registry. If the registry lacks a setting for a
/// partner, it is taken from the same partner in `installed`, or failing that from the defaults.
fn partners(settings: &WinsSettings, installed: &[Partner]) -> Vec<Partner> {
    let all = SortedSet::from_iter(settings.pull_from.keys().chain(settings.push_to.keys()));
    let kind = |own: Option<u32>, all: Option<u32>| own.or(all).unwrap_or(0);
    let partner = |&address: &Ipv4Addr| {
        let old = installed.iter().find(|partner| partner.address == address);
        let pull = settings.pull_from.get(&address);
        let push = settings.push_to.get(&address);
        let pulled = pull.map_or(0, |p| kind(p.replication_type, settings.pull.replication_type));
        let pushed = push.map_or(0, |p| kind(p.replication_type, settings.push.replication_type));
        let pulls_at_start = settings.pull.init_time_replication.unwrap_or(true);
        let pushes_at_start = settings.push.init_time_replication.unwrap_or(false);
        let on_change = old.and_then(|old| old.push.as_ref()).is_some_and(|p| p.on_address_change);
        Partner {
            address,
            pull: pull.map(|pull| Pull {
                interval: pull.time_interval.filter(|&seconds| seconds > 0).map(time),
                first_at: pull.start_time.map(|at| time(at.seconds())),
                at_start: pull.init_time_replication.unwrap_or(pulls_at_start),
                members_first: pull.member_precedence == Some(1),
            }),
            push: push.map(|push| Push {
                update_count: push.update_count,
                at_start: push.init_time_replication.unwrap_or(pushes_at_start),
                on_address_change: settings.push.on_address_change.unwrap_or(on_change),
                only_dynamic: push.only_dynamic_records.unwrap_or(false),
            }),
            persistent: old.is_none_or(|old| old.persistent),
            replicates: match pulled.max(pushed) {
                1 => ReplicationScope::DomainNames,
                _ => old.map_or(ReplicationScope::All, |old| old.replicates),
            },
        }
    };
    all.into_iter().map(partner).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::wins::{WinsProfile, WinsVersion};

    fn config() -> WinsConfig {
        let mut both = Partner::both_ways(Ipv4Addr::new(10, 0, 0, 9), SimDuration::from_mins(30));
        both.replicates = ReplicationScope::DomainNames;
        WinsConfig {
            address: Ipv4Addr::new(10, 0, 0, 1),
            profile: WinsProfile::new(WinsVersion::W2k, 4),
            partners: vec![both],
        }
    }

    /// Returns `config` with the settings in `registry` applied.
    fn applied(mut config: WinsConfig, registry: &Registry) -> WinsConfig {
        apply_registry(&mut config, &WinsSettings::read(registry).settings);
        config
    }

    #[test]
    fn unchanged_values_stay_as_installed_and_changed_values_apply() {
        let (mut registry, installed) = (Registry::with_hives(), config());
        let mut settings = settings_of(&installed);
        settings.write(&mut registry).expect("room for it");
        assert_eq!(applied(config(), &registry), installed);
        settings.parameters.refresh_interval = Some(3600);
        settings.pull_from.clear();
        settings.write(&mut registry).expect("room for it");
        let read = applied(config(), &registry);
        assert_eq!(read.profile.renewal_interval, SimDuration::from_hours(1));
        assert_eq!(read.profile.extinction_interval, installed.profile.extinction_interval);
        assert!(read.partners[0].pull.is_none() && read.partners[0].push.is_some());
    }

    #[test]
    fn the_setup_cache_serves_only_the_inputs_that_filled_it() {
        let (cache, mut edited) = (SetupCache::default(), Registry::with_hives());
        settings_of(&config()).write(&mut edited).expect("room for it");
        let alone = WinsConfig { partners: Vec::new(), ..config() };
        let (new, cached) = (Registry::with_hives(), true);
        for (mut registry, config, is_cached) in [
            (new.clone(), config(), cached),
            (new.clone(), alone.clone(), !cached),
            (new, config(), cached),
        ] {
            let mut expected = registry.clone();
            write_setup_values(&mut expected, &config).expect("room for it");
            cache.set_up(&mut registry, &config);
            assert_eq!(registry, expected);
            assert_eq!(*cache.read(&registry), WinsSettings::read(&registry).settings);
            assert_eq!(matches!(cache.read(&registry), Cow::Borrowed(_)), is_cached);
        }
        let key = "Software\\Vendor".parse().expect("a key");
        edited.create(&key).expect("room for it");
        cache.set_up(&mut edited, &config());
        assert!(edited.exists(&key));
    }

    #[test]
    fn setup_keeps_existing_registry_values() {
        let text = "REGEDIT4\n[HKLM\\System\\CurrentControlSet\\Services\\Wins\\Parameters]\n\"\
                    RefreshInterval\"=\"2400\"\n\"BackupDirPath\"=\"D:\\\\b\"\n\"BurstQueSize\"\
                    =dword:64\n\"McastTtl\"=dword:2\n\"Own\"=dword:1\n[HKLM\\System\\\
                    CurrentControlSet\\Services\\Wins\\Partners]\n\"PersonaNonGrata\"=hex(7):31,\
                    30,2e,30,2e,30,2e,37,00,00\n[HKLM\\System\\CurrentControlSet\\Services\\Wins\\\
                    Partners\\Pull\\10.0.0.8]\n\"TimeInterval\"=dword:e10\n";
        let mut registry = Registry::with_hives();
        registry.import(text).expect("a text");
        let before = registry.clone();
        let read = applied(config(), &registry);
        let profile = &read.profile;
        assert_eq!(profile.renewal_interval, config().profile.renewal_interval);
        assert_eq!((profile.burst_queue_size, profile.backup.is_some()), (0x64, true));
        assert_eq!(profile.persona_non_grata, [Ipv4Addr::new(10, 0, 0, 7)]);
        assert_eq!(profile.multicast.map(|m| m.ttl), Some(2));
        assert_eq!(read.partners.len(), 1);
        write_setup_values(&mut registry, &read).expect("room for it");
        let key = "System\\CurrentControlSet\\Services\\Wins\\Parameters".parse().expect("a key");
        for (name, value) in before.key(&key).expect("it is there").values() {
            assert_eq!(registry.get(&key, name), Some(value), "{name}");
        }
        assert!(registry.get(&key, "VerifyInterval").is_some());
        // Nothing has changed since.
        assert_eq!(applied(read.clone(), &registry), read);
        // A new service gets the same configuration from the registry alone, and deleted values
        // revert to their defaults.
        let fresh = WinsConfig { profile: config().profile, ..read.clone() };
        assert_eq!(applied(fresh.clone(), &registry), read);
        registry.delete_tree(&key).expect("it is there");
        let anew = applied(fresh, &registry);
        assert_eq!((anew.profile.burst_queue_size, anew.profile.backup), (500, None));
    }
}
