//! Applies the registry files of hosts to the simulated services.
//!
//! A registry value acts like the equivalent scenario key and has the same limits, but the scenario
//! key takes precedence. Each line that has no effect causes a warning.

use super::PlanBuilder;
use crate::plugin::setup::IdleService;
use crate::world::registry_file::{RegistryFile, RegistryOrigin, RegistryValues, service_key};
use winstorm_language::diagnose::{Diagnostic, nearest};
use winstorm_language::tables::HostKeys;
use winstorm_registry::services::{
    ADDRESS_KEY, ParameterDiagnostic, ServiceEntry, ServiceKey, StartType, UnreadEntry,
};
use winstorm_registry::{KeyPath, Registry, Value};
use winstorm_sim::HostId;

impl PlanBuilder<'_> {
    /// Returns the values that the registry files of `host` set for `service`.
    pub fn service_values(&self, host: HostId, service: &str) -> RegistryValues<'static> {
        let mut registry = Registry::new();
        let key = service_key(service);
        for file in &self.plan.group_of(host).registry {
            registry.apply_where(&file.contents, |at| at.is_within(&key) || key.is_within(at));
        }
        RegistryValues { registry, origin: RegistryOrigin::Host(host) }
    }

    /// Creates a diagnostic about a registry value or key, located at the line that sets it.
    pub fn registry_diagnostic(
        &self,
        origin: RegistryOrigin<'_>,
        key: &KeyPath,
        value: &str,
        message: String,
    ) -> Diagnostic {
        let host = match origin {
            RegistryOrigin::Host(host) => host,
            RegistryOrigin::Step(node, None) => return Diagnostic::new(node.span, message),
            RegistryOrigin::Step(node, Some(file)) => {
                let line = file.contents.line_of(key, value);
                return self.reg_text_diagnostic(node, file, line.unwrap_or(1), message);
            }
        };
        let table = self.entry_of(host).map(|entry| entry.node.keys()).unwrap_or_default();
        let nodes = table.items(HostKeys::REGISTRY);
        // A later file overrides an earlier one.
        for (node, file) in nodes.iter().zip(&self.plan.group_of(host).registry).rev() {
            if let Some(line) = file.contents.line_of(key, value) {
                return self.reg_text_diagnostic(node, file, line, message);
            }
        }
        Diagnostic::new(nodes.first().map(|node| node.span).unwrap_or_default(), message)
    }

    /// Warns about each registry value that a service ignores because of its type or range.
    pub fn warn_unusable_values(
        &mut self,
        origin: RegistryOrigin<'_>,
        diagnostics: &[ParameterDiagnostic],
    ) {
        for ParameterDiagnostic { path, name, expected, found } in diagnostics {
            let (key, value) = match path.join(name) {
                Ok(below) if *expected == ADDRESS_KEY => (below, ""),
                _ => (path.clone(), name.as_str()),
            };
            let message = match *expected {
                ADDRESS_KEY => format!("the name of the key `{name}` is not an IP address"),
                _ => format!("expected {expected} for `{name}`, found {found}"),
            };
            let warning = self.registry_diagnostic(origin, &key, value, message);
            self.out.warn(warning.hint("the value is treated as missing"));
        }
    }

    /// Warns about values that `service` does not read because they are misspelt, in the wrong key,
    /// or not modelled.
    pub fn warn_unread_values(
        &mut self,
        values: &RegistryValues<'_>,
        service: &'static ServiceKey,
    ) {
        let origin = values.origin;
        let registry = &values.registry;
        for UnreadEntry { path, value, known, belongs_in } in service.unread(registry) {
            let name = value.as_deref().unwrap_or(path.name());
            let message = match (&value, belongs_in.is_some()) {
                (None, _) => {
                    format!(
                        "the key `{name}` is not simulated: its contents are stored but have no \
                         effect"
                    )
                }
                (_, true) => format!("`{name}` has no effect in the key `{}`", path.name()),
                (Some(name), _) if name.is_empty() => {
                    "the default value is not simulated: it is stored but has no effect".into()
                }
                _ => format!("`{name}` is not simulated: it is stored but has no effect"),
            };
            let warning = match &value {
                Some(value) => self.registry_diagnostic(origin, &path, value, message),
                None => {
                    let named = self.first_named(origin, registry, path.clone());
                    self.registry_diagnostic(origin, &named, "", message)
                }
            };
            self.out.warn(match belongs_in {
                Some(key) => warning.hint(format!("this value belongs in `{key}`")),
                None => warning.not_simulated().suggest(nearest(name, known.iter().copied())),
            });
        }
        let key = service_key(service.name);
        if registry.get(&key, ServiceEntry::START)
            == Some(&Value::Dword(StartType::Disabled.number()))
        {
            let message = format!(
                "`Start` disables the service {}, but the scenario runs it on this host",
                service.name
            );
            let warning = self.registry_diagnostic(origin, &key, ServiceEntry::START, message);
            self.out
                .warn(warning.hint("the scenario, not the registry, decides which services run"));
        }
    }

    /// Returns the services whose registry settings have no effect on `host`, each with the reason.
    fn idle_services(&self, host: HostId) -> Vec<IdleService> {
        self.plugins.setups().flat_map(|setup| setup.idle_services(&self.plan, host)).collect()
    }

    /// Warns about each service that a host's registry files configure, if those settings have no
    /// effect on that host.
    pub(super) fn warn_ineffective_registries(&mut self) {
        for (host, _) in self.first_hosts() {
            for IdleService { service, why } in self.idle_services(host) {
                self.warn_ineffective_service(&self.service_values(host, service), service, why);
            }
        }
    }

    fn warn_ineffective_service(&mut self, values: &RegistryValues<'_>, service: &str, why: &str) {
        let origin = values.origin;
        let registry = &values.registry;
        let key = service_key(service);
        if !registry.exists(&key) {
            return;
        }
        let key = self.first_named(origin, registry, key);
        let message = format!("the settings of the service {service} have no effect");
        let warning = self.registry_diagnostic(origin, &key, "", message).hint(why);
        self.out.warn(warning);
    }

    /// Finds a registry key at which a diagnostic about `key` can point.
    ///
    /// A `.reg` file has a line for each key that holds values, but not always for the ancestors of
    /// that key. Returns `key` if it has a line in the source, and otherwise its first descendant
    /// that has one.
    fn first_named(
        &self,
        origin: RegistryOrigin<'_>,
        registry: &Registry,
        mut key: KeyPath,
    ) -> KeyPath {
        while !self.names_key(origin, &key)
            && let Some(below) = registry.key(&key).and_then(|key| key.keys().next())
        {
            key = key.join(below.0).expect("an existing key has a valid path");
        }
        key
    }

    /// Returns whether the source text of `origin` has a line for `key`.
    fn names_key(&self, origin: RegistryOrigin<'_>, key: &KeyPath) -> bool {
        let names = |file: &RegistryFile| file.contents.line_of(key, "").is_some();
        match origin {
            RegistryOrigin::Host(host) => self.plan.group_of(host).registry.iter().any(names),
            RegistryOrigin::Step(_, file) => file.is_none_or(names),
        }
    }

    /// Warns about registry values written by a step that have no effect, or a surprising one.
    pub fn check_edit(&mut self, hosts: &[HostId], values: &RegistryValues<'_>) {
        let idle = hosts.first().map(|&host| self.idle_services(host)).unwrap_or_default();
        for IdleService { service, why } in idle {
            let everywhere = |&host: &HostId| {
                self.idle_services(host).iter().any(|idle| idle.service == service)
            };
            if hosts.iter().all(everywhere) {
                self.warn_ineffective_service(values, service, why);
            }
        }
        for setup in self.plugins.setups() {
            setup.check_edit(self, hosts, values);
        }
    }
}
