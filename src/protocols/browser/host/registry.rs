//! Browser settings from a host's registry. They have the same effect as scenario keys, which take
//! precedence.

use crate::machines::profile::{BrowserConfig, BrowserProfile, DomainRole};
use std::sync::Arc;
use winstorm_registry::services::ProfileValue;
use winstorm_registry::services::browser::{
    self, AnnounceParameters, BrowserParameters, PARAMETERS, SERVER_PARAMETERS,
};
use winstorm_registry::{Registry, Value};
use winstorm_scenario::ParameterOverride;

/// A registry value that has no effect.
pub(crate) struct IgnoredValue {
    pub(crate) key: &'static str,
    pub(crate) name: &'static str,
    pub(crate) why: String,
}

/// Returns the configuration that the service starts with, after applying `registry`.
pub(crate) fn configured(plan: &BrowserPlan, registry: Option<&Registry>) -> Arc<BrowserConfig> {
    match registry {
        Some(registry) if !plan.config.profile.nmbd => {
            Arc::new(BrowserConfig { profile: read(plan, registry).profile, ..*plan.config })
        }
        _ => plan.config.clone(),
    }
}

/// Applies `registry` to the planned profile.
pub(crate) fn read(plan: &BrowserPlan, registry: &Registry) -> Reading {
    let mut reading = Reading { profile: plan.config.profile.clone(), ignored: Vec::new() };
    let (browser, server) = browser::read(registry).settings;
    for name in BrowserParameters::NAMES {
        if let Some(data) = browser.get(name) {
            reading.apply(plan, PARAMETERS, name, &data);
        }
    }
    for name in AnnounceParameters::NAMES {
        if let Some(data) = server.get(name) {
            reading.apply(plan, SERVER_PARAMETERS, name, &data);
        }
    }
    reading
}

/// A profile with the values of a registry applied to it.
pub(crate) struct Reading {
    profile: BrowserProfile,
    pub(crate) ignored: Vec<IgnoredValue>,
}

impl Reading {
    /// Applies the value `name` of the registry key at `path`, or records why it has no effect.
    fn apply(&mut self, plan: &BrowserPlan, path: &'static str, name: &'static str, data: &Value) {
        let value = ProfileValue::find(BrowserProfile::REGISTRY_VALUES, path, name);
        let Some(ProfileValue { key, conversion: Some(conversion), .. }) = value else { return };
        let outcome = if plan.keys.iter().any(|written| written == key) {
            Err(format!("the scenario key `{key}` takes precedence"))
        } else {
            (conversion.load)(&mut self.profile, data)
        };
        if let Err(why) = outcome {
            self.ignored.push(IgnoredValue { key: path, name, why });
        }
    }
}

/// The browser settings of the hosts of one scenario entry.
#[derive(Debug)]
pub(crate) struct BrowserPlan {
    /// The configuration from the Windows version and the scenario keys, before the registry is
    /// applied.
    pub config: Arc<BrowserConfig>,
    pub role: DomainRole,
    /// The keys set in the scenario entry. They take precedence over the registry.
    pub keys: Vec<String>,
    /// The keys whose values differ from the defaults.
    pub changed: Vec<ParameterOverride>,
}
