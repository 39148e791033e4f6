//! Steps that edit registries, as an administrator would with `regedit`.

use crate::document::Table;
use crate::grammar::Kind::*;
use crate::grammar::{REGISTRY_KEY, Spec, key, required_key, spec};
use crate::{
    Edits, HostTarget, Keyword, NODES_HELP, PlanBuilder, RegistryOrigin, RegistryValues, Step,
    data_of, known_key, table_keyword, unavailable_reason, value_name,
};
use winstorm_registry::services::SERVICES;
use winstorm_registry::{KeyPath, Registry, RegistryError, Rights, SecurityDescriptor};

/// The registry step keywords, most common first.
pub(super) static STEPS: &[Keyword<Step>] = &[
    table_keyword(
        key("set_registry", Table(&SET), "Sets a registry value on hosts."),
        "An administrator changes a value with regedit, or a setup program changes it.",
        |builder, table| {
            let place = hosts_and_key(builder, table);
            let name = table.text("value").unwrap_or_default().to_string();
            let node = table.get("data")?;
            let data = builder.registry_data(node);
            let ((hosts, path), data) = (place?, data?);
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
        key("delete_registry", Table(&DELETE), "Deletes a registry value or key."),
        "An administrator cleans up with regedit, or an uninstaller removes a program's keys.",
        |builder, table| {
            let (hosts, path) = hosts_and_key(builder, table)?;
            let name = table.text("value").map(str::to_string);
            let of =
                name.as_ref().map_or(String::new(), |name| format!("{} in ", value_name(name)));
            let description = format!("{of}{path} deleted");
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
            Table(&PROTECT),
            "Replaces the security descriptor of a registry key.",
        ),
        "An administrator hardens a server by restricting access to a key. A service that needs \
         the key fails the next time it starts.",
        |builder, table| {
            let (hosts, path) = hosts_and_key(builder, table)?;
            let accounts = table.items("accounts").iter().filter_map(|node| node.text());
            let accounts: Vec<String> = accounts.map(str::to_string).collect();
            let (what, alone) = (format!("access to {path}"), accounts.join(", "));
            let change = move |registry: &mut Registry| {
                let grants = accounts.iter().map(|account| (account.as_str(), Rights::FULL));
                registry.set_security(&path, Some(SecurityDescriptor::from_grants(grants)))
            };
            let description = |on: &str| format!("{what} on {on} restricted to {alone}");
            Some(edit(builder, hosts, description, change))
        },
    ),
    table_keyword(
        key("import_reg", Table(&IMPORT), "Imports a `.reg` file into the registry of hosts."),
        "An administrator double-clicks a .reg file, which sets all of its values at once.",
        |builder, table| {
            let hosts = table.get("on").and_then(|n| builder.step_hosts(n));
            let node = table.get("file")?;
            let file = builder.reg_text(node);
            let (hosts, file) = (hosts?, file?);
            let (mut written, services) = (Registry::new(), known_key(SERVICES));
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

static SET: Spec = spec(
    "a registry edit",
    &[
        required_key("on", Hosts, NODES_HELP),
        REGISTRY_KEY,
        key(
            "value",
            Text,
            "The name of the registry value to set. Default: the key's default value.",
        ),
        required_key(
            "data",
            Any,
            "The data to write, such as `7`, `\"text\"`, `[\"a\", \"b\"]` or `{ hex = \"0a ff\" \
             }`.",
        ),
    ],
);

static DELETE: Spec = spec(
    "a registry deletion",
    &[
        required_key("on", Hosts, NODES_HELP),
        REGISTRY_KEY,
        key(
            "value",
            Text,
            "The name of the registry value to delete. Default: the key itself is deleted, with \
             all of its subkeys and values.",
        ),
    ],
);

static PROTECT: Spec = spec(
    "a registry permission change",
    &[
        required_key("on", Hosts, NODES_HELP),
        REGISTRY_KEY,
        required_key(
            "accounts",
            List(&Text),
            "The accounts that get full control of the key; all other accounts lose access. The \
             Cluster Service's account is \"Cluster Service\".",
        ),
    ],
);

static IMPORT: Spec = spec(
    "a registry import",
    &[
        required_key("on", Hosts, NODES_HELP),
        required_key(
            "file",
            Text,
            "The path of a `.reg` file, or its contents as a multi-line string.",
        ),
    ],
);

/// Reads the target hosts (`on`) and the registry key (`key`) from `table`.
fn hosts_and_key(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<(HostTarget, KeyPath)> {
    let hosts = table.get("on").and_then(|n| builder.step_hosts(n));
    let path = table.get("key").and_then(|n| builder.registry_key(n));
    Some((hosts?, path?))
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
            Some(_) => unavailable_reason(host, world).filter(|_| !world.host(host).is_up()),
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
