//! Browser settings from a host's registry. They have the same effect as scenario keys, which take
//! precedence.

use super::plan::BrowserPlan;
use crate::{BrowserConfig, BrowserProfile};
use std::sync::Arc;
use winstorm_registry::services::ProfileValue;
use winstorm_registry::services::browser::{
    self, AnnounceParameters, BrowserParameters, PARAMETERS, READS, SERVER_PARAMETERS,
};
use winstorm_registry::{Registry, Value};
use winstorm_scenario::{PlanBuilder, RegistryValues, known_key};

/// A registry value that has no effect.
struct IgnoredValue {
    key: &'static str,
    name: &'static str,
    why: String,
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

/// Warns about registry values that are invalid or have no effect.
pub(super) fn check_values(
    builder: &mut PlanBuilder<'_>,
    plan: &BrowserPlan,
    text: &RegistryValues<'_>,
) {
    builder.warn_unusable_values(text.origin, &browser::read(&text.registry).diagnostics);
    for service in &READS {
        builder.warn_unread_values(text, service);
    }
    for IgnoredValue { key, name, why } in read(plan, &text.registry).ignored {
        let message = format!("`{name}` has no effect");
        let warning = builder.registry_diagnostic(text.origin, &known_key(key), name, message);
        builder.out.warn(warning.hint(why));
    }
}

/// Applies `registry` to the planned profile.
fn read(plan: &BrowserPlan, registry: &Registry) -> Reading {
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
struct Reading {
    profile: BrowserProfile,
    ignored: Vec<IgnoredValue>,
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
