//! Browser settings from a host's registry. They have the same effect as scenario keys, which take
//! precedence.

use super::plan::BrowserPlan;
use crate::{BrowserConfig, BrowserProfile, MaintainServerList};
use std::ops::RangeInclusive;
use std::sync::Arc;
use winstorm_base::SimDuration;
use winstorm_registry::Registry;
use winstorm_registry::services::browser::{
    self, AnnounceParameters, BrowserParameters, PARAMETERS, READS, SERVER_PARAMETERS, TextSwitch,
};
use winstorm_scenario::{PlanBuilder, RegistryValues, known_key};

/// The valid range of the MasterPeriodicity registry value, in seconds (Q134985). The upper limit
/// arises because a master stores the value as a 31-bit number of milliseconds.
const MASTER_PERIODS: RangeInclusive<u32> = 300..=2_147_483;
/// The valid range of BackupPeriodicity in seconds (Q134985).
const BACKUP_PERIODS: RangeInclusive<u32> = 300..=4_294_967;

/// A registry value that has no effect.
struct IgnoredValue {
    key: &'static str,
    name: &'static str,
    why: String,
}

/// Returns the configuration that the service starts with, after applying `registry`.
pub(super) fn configured(plan: &BrowserPlan, registry: Option<&Registry>) -> Arc<BrowserConfig> {
    match registry.filter(|_| !plan.config.profile.nmbd) {
        Some(registry) => {
            Arc::new(BrowserConfig { profile: read(plan, registry).0, ..*plan.config })
        }
        None => plan.config.clone(),
    }
}

/// Warns about registry values that are invalid or have no effect.
pub(super) fn check_values(
    builder: &mut PlanBuilder<'_>,
    plan: &BrowserPlan,
    text: &RegistryValues<'_>,
) {
    builder.warn_unusable_values(text.origin, &browser::read(&text.registry).diagnostics);
    READS.iter().for_each(|service| builder.warn_unread_values(text, service));
    for IgnoredValue { key, name, why } in read(plan, &text.registry).1 {
        let message = format!("`{name}` has no effect");
        let warning = builder.registry_diagnostic(text.origin, &known_key(key), name, message);
        builder.out.warn(warning.hint(why));
    }
}

fn read(plan: &BrowserPlan, registry: &Registry) -> (BrowserProfile, Vec<IgnoredValue>) {
    let (mut profile, mut ignored) = (plan.config.profile.clone(), Vec::new());
    macro_rules! take {
        ($key:ident, $of:ident: $($name:ident => $field:ident = $value:expr;)*) => {$(
            match $value {
                None => {}
                Some(_) if plan.keys.iter().any(|key| key == stringify!($field)) => {
                    let why = format!("the scenario key `{}` takes precedence", stringify!($field));
                    ignored.push(IgnoredValue { key: $key, name: $of::$name, why });
                }
                Some(Err(why)) => ignored.push(IgnoredValue { key: $key, name: $of::$name, why }),
                Some(Ok(value)) => profile.$field = value,
            }
        )*};
    }
    let (browser, server) = browser::read(registry).settings;
    let secs = |value, allowed| time(value, allowed, SimDuration::from_secs);
    take! { PARAMETERS, BrowserParameters:
        MAINTAIN_SERVER_LIST => maintain_server_list =
            browser.maintain_server_list.map(keeps_list).map(Ok);
        IS_DOMAIN_MASTER => preferred_master = browser.is_domain_master.map(is_preferred);
        MASTER_PERIODICITY => master_periodicity = secs(browser.master_periodicity, MASTER_PERIODS);
        BACKUP_PERIODICITY => backup_periodicity = secs(browser.backup_periodicity, BACKUP_PERIODS);
    }
    take! { SERVER_PARAMETERS, AnnounceParameters:
        ANNOUNCE => announce = secs(server.announce, 1..=65_535);
        ANNOUNCE_DELTA => announce_delta =
            time(server.announce_delta, 0..=65_535, SimDuration::from_millis);
        LM_ANNOUNCE => lm_announce = server.lm_announce.map(Ok);
        HIDDEN => hidden = server.hidden.map(Ok);
        COMMENT => comment = server.comment.map(Ok);
    }
    (profile, ignored)
}

fn keeps_list(text: TextSwitch) -> MaintainServerList {
    match text {
        TextSwitch::Yes => MaintainServerList::Yes,
        TextSwitch::No => MaintainServerList::No,
        TextSwitch::Auto => MaintainServerList::Auto,
    }
}

/// Converts the IsDomainMaster registry value to the `preferred_master` setting.
///
/// False yields `None`, which selects the default for the host's role. Windows Setup writes False
/// even on a PDC, and a PDC is nevertheless a preferred master (MS-BRWS 3.3.3).
fn is_preferred(text: TextSwitch) -> Result<Option<bool>, String> {
    match text {
        TextSwitch::Yes => Ok(Some(true)),
        TextSwitch::No => Ok(None),
        TextSwitch::Auto => Err("write True or False".into()),
    }
}

fn time(
    value: Option<u32>,
    allowed: RangeInclusive<u32>,
    unit: fn(u64) -> SimDuration,
) -> Option<Result<SimDuration, String>> {
    value.map(|value| match allowed.contains(&value) {
        true => Ok(unit(value.into())),
        false => {
            Err(format!("{value} is outside the range {} to {}", allowed.start(), allowed.end()))
        }
    })
}
