//! WINS settings from a host's registry.
//!
//! Registry values act like the scenario's own keys and have the same limits. If both are set, the
//! scenario key wins.

use crate::keys::servers::{PullPlan, PushPlan, WinsPlan, WinsPlanExt};
use crate::machines::nameserver::wins_keys::apply_registry;
use crate::machines::wins::profile::ProfileError;
use crate::machines::wins::{Partner, WinsConfig, WinsProfile};
use std::net::Ipv4Addr;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::Table;
use winstorm_registry::Value;
use winstorm_registry::services::wins::{WinsParameters, WinsSettings};
use winstorm_registry::services::{ProfileValue, wins};
use winstorm_scenario::{
    KEEPS_OLD_VALUE, ParameterOverride, PlanBuilder, RegistryOrigin, RegistryValues, known_key,
    service_key,
};
use winstorm_sim::HostId;

const DATAFILES: &str = r"System\CurrentControlSet\Services\Wins\Parameters\Datafiles";

/// The WINS registry parameters that the simulator ignores, each with a hint for the user.
const IGNORED_PARAMETERS: [(&str, &str); 6] = [
    (WinsParameters::DB_FILE, "the database has a fixed location on the simulated disk"),
    (WinsParameters::LOG_FILE_PATH, "the database has a fixed location on the simulated disk"),
    (WinsParameters::STATIC_DATA_INIT, "list the files with static mappings in `lmhosts`"),
    (WinsParameters::WORKER_THREADS, "use `cpu` to configure the processor of a host"),
    (WinsParameters::PRIORITY_CLASS_HIGH, "use `cpu` to configure the processor of a host"),
    (WinsParameters::PORT, "simulated servers always replicate on port 42"),
];

/// Returns the name of the registry value that is equivalent to the scenario key `key`, if one of
/// `files` sets it.
pub(crate) fn registry_value_of(
    key: &str,
    files: &[winstorm_scenario::RegistryFile],
) -> Option<&'static str> {
    let &ProfileValue { path, name, .. } = value_for_field(key)?;
    let at = known_key(path);
    let mut registry = winstorm_registry::Registry::new();
    for file in files {
        registry.apply_where(&file.contents, |path| at.is_within(path));
    }
    registry.get(&at, name).map(|_| name)
}

/// Returns the registry value that sets the profile's `field`.
fn value_for_field(field: &str) -> Option<&'static ProfileValue<WinsProfile>> {
    WinsProfile::REGISTRY_VALUES.iter().find(|value| value.key == field)
}

/// Returns the registry values of the profile, key by key, in the order in which they are reported.
fn values_in_registry_order() -> Vec<&'static ProfileValue<WinsProfile>> {
    let mut values = Vec::new();
    for (path, names) in WinsSettings::SERVER_VALUES {
        for name in names {
            if let Some(value) = ProfileValue::find(WinsProfile::REGISTRY_VALUES, path, name) {
                values.push(value);
            }
        }
    }
    values
}

/// Configures the WINS server `own` from the registry files of `host`. For a clustered server,
/// `host` is the node that runs it.
pub(super) fn wins_from_registry(
    builder: &mut PlanBuilder<'_>,
    own: HostId,
    host: HostId,
    plan: &mut WinsPlan,
    table: &Table,
) {
    let text = builder.service_values(host, wins::SERVICE);
    let origin = RegistryOrigin::Host(host);
    let registry = &text.registry;
    if !registry.exists(&service_key(wins::SERVICE)) {
        return;
    }
    if plan.profile.version.is_samba() {
        let message = "Samba does not read WINS settings from a registry".to_string();
        let error = builder.registry_diagnostic(origin, &service_key(wins::SERVICE), "", message);
        return builder.out.add(error.hint("use the keys of `wins`"));
    }

    let reading = WinsSettings::read(registry);
    builder.warn_unusable_values(origin, &reading.diagnostics);
    warn_ignored_wins_values(builder, &text);
    if !reading.settings.datafiles.is_empty() {
        let message = "the files listed in `Datafiles` are not available, so they are not imported"
            .to_string();
        let warning = builder.registry_diagnostic(origin, &known_key(DATAFILES), "", message);
        builder.out.warn(warning.hint("list the files in `lmhosts`"));
    }

    let address = builder.plan.server_address(own);
    let mut config = WinsConfig { address, profile: plan.profile.clone(), partners: Vec::new() };
    apply_registry(&mut config, &reading.settings);
    for &ProfileValue { key, path: at, name, .. } in values_in_registry_order() {
        let Some(value) = registry.get(&known_key(at), name) else { continue };
        if let Some(entry) = table.entries.iter().find(|entry| entry.key == key) {
            let message = format!("`{key}` overrides `{name}` in the host's registry");
            builder.out.warn(Diagnostic::new(entry.key_span, message));
        } else if let Some(number) = value.as_dword() {
            plan.changed.push(ParameterOverride { key: name.into(), value: number.to_string() });
        }
    }
    plan.profile = config.profile;
    registry_partners(builder, own, origin, plan, &config.partners);
}

/// Warns about registry values that the simulated WINS server ignores.
fn warn_ignored_wins_values(builder: &mut PlanBuilder<'_>, text: &RegistryValues<'_>) {
    let parameters = known_key(wins::PARAMETERS);
    builder.warn_unread_values(text, &wins::READS);
    for (name, why) in IGNORED_PARAMETERS {
        let value = text.registry.get(&parameters, name);
        let usual = name == WinsParameters::PORT && value == Some(&Value::Dword(42));
        if value.is_some() && !usual {
            let message = format!("`{name}` is not simulated: it is stored but has no effect");
            let warning =
                builder.registry_diagnostic(text.origin, &parameters, name, message).hint(why);
            builder.out.warn(warning.not_simulated());
        }
    }
}

/// Adds the `partners` that the registry of the server `own` lists to `plan`, unless the scenario
/// has already configured them.
fn registry_partners(
    builder: &mut PlanBuilder<'_>,
    own: HostId,
    origin: RegistryOrigin<'_>,
    plan: &mut WinsPlan,
    partners: &[Partner],
) {
    for partner in partners {
        let name = partner.address.to_string();
        let below = |way| known_key(&format!("{}\\{way}\\{name}", wins::PARTNERS));
        let pull_key = below(wins::PULL);
        let push_key = below(wins::PUSH);
        let key = if partner.pull.is_some() { &pull_key } else { &push_key };
        let Some(other) = builder.plan.server_at(partner.address).filter(|&other| other != own)
        else {
            let message = format!("no other WINS server in the scenario has the address {name}");
            let warning = builder.registry_diagnostic(origin, key, "", message);
            builder.out.warn(warning.hint("replication with this partner will fail"));
            continue;
        };
        if let Some(count) = partner.push.as_ref().and_then(|push| push.update_count)
            && count < plan.profile.update_count_min
        {
            let least = plan.profile.update_count_min;
            let message = format!("`UpdateCount` is {count}, but the minimum is {least}");
            let diagnostic = builder.registry_diagnostic(origin, &push_key, "UpdateCount", message);
            builder.out.add(diagnostic.hint("Q135922, Q147356"));
        }
        if let Some(pull) = &partner.pull
            && !plan.pulls_from(other)
        {
            plan.pull_from.push(PullPlan { host: other, settings: pull.clone() });
        }
        if let Some(push) = &partner.push
            && !plan.pushes_to(other)
        {
            plan.push_to.push(PushPlan { host: other, settings: push.clone() });
        }
    }
}

/// Converts `error` into a diagnostic that points at the registry value that caused it. Returns
/// `None` if the error does not come from a registry value.
pub(super) fn registry_limit(
    builder: &PlanBuilder<'_>,
    values: &RegistryValues<'_>,
    error: &ProfileError,
) -> Option<Diagnostic> {
    let &ProfileValue { path, name, .. } = value_for_field(error.field())?;
    let key = known_key(path);
    // A step can also push a value out of range without writing it, by changing another one.
    if let RegistryOrigin::Host(_) = values.origin {
        values.registry.get(&key, name)?;
    }
    let message = format!("`{name}` {}", error.problem());
    Some(builder.registry_diagnostic(values.origin, &key, name, message))
}

/// Validates the WINS values that a step writes to the registries of `hosts`.
pub(crate) fn check_server_edit(
    builder: &mut PlanBuilder<'_>,
    hosts: &[HostId],
    text: &RegistryValues<'_>,
) {
    let server = hosts.iter().find_map(|&host| builder.plan.wins_of(builder.plan.server_on(host)?));
    if let Some(profile) = server.map(|server| server.profile.clone()) {
        let reading = WinsSettings::read(&text.registry);
        builder.warn_unusable_values(text.origin, &reading.diagnostics);
        warn_ignored_wins_values(builder, text);
        let known = profile.validate().err().unwrap_or_default();
        let address = Ipv4Addr::UNSPECIFIED;
        let mut config = WinsConfig { address, profile, partners: Vec::new() };
        apply_registry(&mut config, &reading.settings);
        let errors = config.profile.validate().err().unwrap_or_default();
        for error in errors.iter().filter(|error| !known.contains(error)) {
            let Some(warning) = registry_limit(builder, text, error) else { continue };
            builder.out.warn(warning.hint(KEEPS_OLD_VALUE));
        }
    }
}
