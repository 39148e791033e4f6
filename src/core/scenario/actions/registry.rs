//! Steps that edit registries, as an administrator would with `regedit`.

use crate::faults::shared_keys::{RegistryPathKeys, TargetKeys};
use crate::lower::PlanBuilder;
use crate::plan::facts::Edits;
use crate::plan::step::Step;
use crate::plugin::keyword::{Keyword, table_keyword};
use crate::runtime::action_context::unavailable_reason;
use crate::wording::values::{data_of, value_name};
use crate::world::registry_file::{RegistryOrigin, RegistryValues, known_key};
use crate::world::target::HostTarget;
use winstorm_language::Keys;
use winstorm_language::document::Item;
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_registry::services::SERVICES;
use winstorm_registry::{KeyPath, Registry, RegistryError, Rights, SecurityDescriptor};

/// The hosts and the registry key that a step edits.
#[derive(Keys)]
struct PlaceKeys<'a> {
    #[key(flatten)]
    hosts: TargetKeys<'a>,
    #[key(flatten)]
    path: RegistryPathKeys<'a>,
}

#[derive(Keys)]
#[keys(table = "a registry edit")]
struct SetKeys<'a> {
    #[key(flatten)]
    place: PlaceKeys<'a>,
    /// The name of the registry value to set. Default: the key's default value.
    value: Option<String>,
    /// The data to write, such as `7`, `"text"`, `["a", "b"]` or `{ hex = "0a ff" }`.
    #[key(required)]
    data: Option<&'a Item>,
}

#[derive(Keys)]
#[keys(table = "a registry deletion")]
struct DeleteKeys<'a> {
    #[key(flatten)]
    place: PlaceKeys<'a>,
    /// The name of the registry value to delete. Default: the key itself is deleted, with all of
    /// its subkeys and values.
    value: Option<String>,
}

#[derive(Keys)]
#[keys(table = "a registry permission change")]
struct ProtectKeys<'a> {
    #[key(flatten)]
    place: PlaceKeys<'a>,
    /// The accounts that get full control of the key; all other accounts lose access. The Cluster
    /// Service's account is "Cluster Service".
    #[key(required)]
    accounts: Vec<String>,
}

#[derive(Keys)]
#[keys(table = "a registry import")]
struct ImportKeys<'a> {
    #[key(flatten)]
    hosts: TargetKeys<'a>,
    /// The path of a `.reg` file, or its contents as a multi-line string.
    #[key(required, kind = Text)]
    file: Option<&'a Item>,
}

/// The registry step keywords, most common first.
pub(super) const STEPS: &[Keyword<Step>] = &[
    table_keyword(
        key("set_registry", Table(SetKeys::SPEC), "Sets a registry value on hosts."),
        "An administrator changes a value with regedit, or a setup program changes it.",
        |builder, table| {
            let keys = SetKeys::read(table);
            let place = keys.place.resolve(builder);
            let name = keys.value.unwrap_or_default();
            let node = keys.data?;
            let data = builder.registry_data(node)?;
            let Place { hosts, path } = place?;
            let mut written = Registry::new();
            if written.set(&path, &name, data.clone()).is_ok() {
                let origin = RegistryOrigin::Step(node, None);
                builder.check_edit(&hosts.hosts, &RegistryValues { registry: written, origin });
            }
            let what = format!("{} in {path} set to {}", value_name(&name), data_of(&data));
            let fact = Edits(hosts.clone(), Some((path.clone(), name.clone())));
            let change = move |registry: &mut Registry| registry.set(&path, &name, data.clone());
            Some(edit(builder, hosts, |on| format!("{what} on {on}"), change).with_fact(fact))
        },
    ),
    table_keyword(
        key("delete_registry", Table(DeleteKeys::SPEC), "Deletes a registry value or key."),
        "An administrator cleans up with regedit, or an uninstaller removes a program's keys.",
        |builder, table| {
            let DeleteKeys { place, value: name } = DeleteKeys::read(table);
            let Place { hosts, path } = place.resolve(builder)?;
            let description = match &name {
                Some(name) => format!("{} in {path} deleted", value_name(name)),
                None => format!("{path} deleted"),
            };
            let change = move |registry: &mut Registry| match &name {
                Some(name) => registry.delete_value(&path, name).map(|_| ()),
                None => registry.delete_tree(&path),
            };
            Some(edit(builder, hosts, |on| format!("{description} on {on}"), change))
        },
    ),
    table_keyword(
        key(
            "protect_registry",
            Table(ProtectKeys::SPEC),
            "Replaces the security descriptor of a registry key.",
        ),
        "An administrator hardens a server by restricting access to a key. A service that needs \
         the key fails the next time it starts.",
        |builder, table| {
            let ProtectKeys { place, accounts } = ProtectKeys::read(table);
            let Place { hosts, path } = place.resolve(builder)?;
            let what = format!("access to {path}");
            let allowed = accounts.join(", ");
            let change = move |registry: &mut Registry| {
                let grants = accounts.iter().map(|account| (account.as_str(), Rights::FULL));
                registry.set_security(&path, Some(SecurityDescriptor::from_grants(grants)))
            };
            let description = |on: &str| format!("{what} on {on} restricted to {allowed}");
            Some(edit(builder, hosts, description, change))
        },
    ),
    table_keyword(
        key(
            "import_reg",
            Table(ImportKeys::SPEC),
            "Imports a `.reg` file into the registry of hosts.",
        ),
        "An administrator double-clicks a .reg file, which sets all of its values at once.",
        |builder, table| {
            let keys = ImportKeys::read(table);
            let hosts = keys.hosts.on.and_then(|on| builder.step_hosts(on));
            let node = keys.file?;
            let file = builder.reg_text(node)?;
            let hosts = hosts?;
            let mut written = Registry::new();
            let services = known_key(SERVICES);
            written.apply_where(&file.contents, |at| at.is_within(&services));
            let origin = RegistryOrigin::Step(node, Some(&file));
            builder.check_edit(&hosts.hosts, &RegistryValues { registry: written, origin });
            let what = if file.path.is_empty() { "inline text" } else { &file.path }.to_string();
            let change = move |registry: &mut Registry| {
                registry.apply(&file.contents);
                Ok(())
            };
            Some(edit(builder, hosts, |on| format!("{what} imported on {on}"), change))
        },
    ),
];

/// A registry key on some hosts.
struct Place {
    hosts: HostTarget,
    path: KeyPath,
}

impl PlaceKeys<'_> {
    /// Resolves the hosts and the path, and reports the errors of both.
    fn resolve(&self, builder: &mut PlanBuilder<'_>) -> Option<Place> {
        let hosts = self.hosts.on.and_then(|on| builder.step_hosts(on));
        let path = builder.registry_key(self.path.key?);
        Some(Place { hosts: hosts?, path: path? })
    }
}

/// Creates a step that applies `change` to the registries of `hosts`. If the change fails on a
/// host, the error is noted and the run continues.
fn edit(
    builder: &mut PlanBuilder<'_>,
    hosts: HostTarget,
    description: impl Fn(&str) -> String,
    change: impl Fn(&mut Registry) -> Result<(), RegistryError> + Send + Sync + 'static,
) -> Step {
    let description = description(&builder.describer().target(&hosts));
    let bare = hosts.hosts.iter().copied().find(|host| !builder.plan.has_registry(*host));
    let fact = Edits(hosts.clone(), None);
    let step = Step::new(description, move |context| {
        let hosts = context.targets(&hosts);
        context.note_no_effect(&hosts, |host, world| match world.host(host).system() {
            None => Some("has no registry"),
            // A host that is shutting down still has its registry.
            Some(_) if world.host(host).is_up() => None,
            Some(_) => unavailable_reason(host, world),
        });
        for host in hosts {
            let mut error = None;
            let change = |registry: &mut Registry| error = change(registry).err();
            context.world.edit_registry(host, change, context.sched);
            if let Some(error) = error {
                context.note(format!("failed on {}: {error}", context.plan.name_of(host)));
            }
        }
    });
    builder.warn_no_effect_if(move |builder| {
        let name = builder.plan.name_of(bare?);
        let message = format!("this step has no effect on `{name}`, which has no registry");
        Some((message, "add a `registry` or a `service` to the host"))
    });
    step.with_fact(fact)
}
