//! Scenario steps that change a cluster's configuration: new resources, properties and values in
//! the cluster registry.

use super::current::service;
use super::explain::{describe_group, describe_resource};
use super::grammar::CLUSTER_SELECTOR;
use super::lowering::refs::{cluster_named, group_named, resource_named};
use super::lowering::resources::{ResourceType, plain_kind};
use super::plan::{ClusterPlanExt, ClusterRef};
use super::steps::{Recipient, THROUGH, request};
use crate::{
    ClusterVersion, Control, DbChange, DbData, GroupId, ResourceConfig, ResourceId, ResourceKind,
};
use winstorm_registry::Value as Data;
use winstorm_scenario::diagnose::Diagnostic;
use winstorm_scenario::document::{Span, Table, Toml};
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::grammar::{Spec, data, key, required_key, spec};
use winstorm_scenario::{Keyword, PlanBuilder, Step, amounts, data_of, keyword, value_name};

pub(super) const CREATE_RESOURCE: Keyword<Step> = keyword(
    key(
        "create_resource",
        Table(&CREATE_RESOURCE_KEYS),
        "Creates a resource in a running cluster.",
    ),
    "An administrator adds a service or share that must fail over with the group.",
    |builder, entry| create_resource(builder, entry.node.table()?, entry.key_span),
);

pub(super) const CREATE_SHARES: Keyword<Step> = keyword(
    key("create_shares", Table(&CREATE_SHARES_KEYS), "Creates many File Share resources at once."),
    "Every user gets a home directory on the clustered file server.",
    |builder, entry| create_shares(builder, entry.node.table()?, entry.key_span),
);

pub(super) const SET_PROPERTY: Keyword<Step> = keyword(
    key("set_property", Table(&SET_PROPERTY_KEYS), "Sets a property of a group or resource."),
    "An administrator changes how often a service is restarted before its group moves.",
    |builder, entry| set_property(builder, entry.node.table()?, entry.key_span),
);

pub(super) const CLUSTER_REGISTRY: Keyword<Step> = keyword(
    key(
        "cluster_registry",
        Table(&CLUSTER_REGISTRY_KEYS),
        "Sets or deletes a value in the cluster registry.",
    ),
    "A cluster-aware program stores its settings in the cluster registry, which is replicated to \
     every node immediately.",
    |builder, entry| cluster_registry(builder, entry.node.table()?, entry.key_span),
);

static SET_PROPERTY_KEYS: Spec = spec(
    "a property change",
    &[
        key(
            "resource",
            Ref("resource"),
            "The resource to change. Specify either `resource` or `group`. Default: none.",
        ),
        key(
            "group",
            Ref("group"),
            "The group to change. Specify either `resource` or `group`. Default: none.",
        ),
        required_key("property", Text, "The name of the property, such as RestartThreshold."),
        required_key("value", Any, "The new value: an integer, a string or an array of strings."),
    ],
);
static CREATE_RESOURCE_KEYS: Spec = Spec {
    more: &[
        required_key(
            "type",
            Keyword(&["file-share", "generic-service", "generic-application"]),
            "The type of the new resource.",
        ),
        key(
            "depends_on",
            List(&Ref("resource")),
            "The resources in the same group that must be online before this resource. Default: \
             none.",
        ),
        key(
            "service",
            Text,
            "The service that a `generic-service` resource runs. Required for that type. Default: \
             none.",
        ),
        key(
            "command",
            Text,
            "The command line that a `generic-application` resource runs. Required for that type. \
             Default: none.",
        ),
        key(
            "share",
            Text,
            "The share name of a `file-share` resource. Required for that type. Default: none.",
        ),
        key(
            "path",
            Text,
            "The folder that a `file-share` resource shares. Required for that type. Default: \
             none.",
        ),
    ],
    ..spec(
        "a new resource",
        &[
            required_key("group", Ref("group"), "The group in which the resource is created."),
            required_key("resource", Text, "The name of the new resource."),
            THROUGH,
        ],
    )
};
static CREATE_SHARES_KEYS: Spec = spec(
    "a set of new file shares",
    &[
        required_key("group", Ref("group"), "The group in which the shares are created."),
        required_key("count", Number(1, 5000), "The number of shares to create."),
        required_key(
            "path",
            Text,
            "The folder of each share; `{n}` is replaced by the share's number.",
        ),
        key(
            "share",
            Text,
            "The name of each share; `{n}` is replaced by the share's number. Default: \
             `share-{n}`.",
        ),
        key(
            "depends_on",
            List(&Ref("resource")),
            "The resources in the same group that must be online before the shares. Default: none.",
        ),
    ],
);
static CLUSTER_REGISTRY_KEYS: Spec = spec(
    "a cluster registry change",
    &[
        CLUSTER_SELECTOR,
        required_key("key", Text, "The registry key, relative to `HKLM\\Cluster`."),
        key("value", Text, "The name of the registry value. Default: the key's default value."),
        data("data", "The data to store in the value. Default: the value is deleted."),
        THROUGH,
    ],
);

/// The settable properties of every resource, spelled as in the SDK.
const RESOURCE_PROPERTIES: [&str; 10] = [
    "LooksAlivePollInterval",
    "IsAlivePollInterval",
    "PendingTimeout",
    "RestartAction",
    "RestartThreshold",
    "RestartPeriod",
    "RestartDelay",
    "RetryPeriodOnFailure",
    "SeparateMonitor",
    "PersistentState",
];
/// The settable properties of an IP Address resource (its private properties in the SDK).
const ADDRESS_PROPERTIES: [&str; 1] = ["EnableNetBIOS"];
/// The settable properties of a group.
const GROUP_PROPERTIES: [&str; 7] = [
    "FailoverThreshold",
    "FailoverPeriod",
    "AutoFailbackType",
    "FailbackWindowStart",
    "FailbackWindowEnd",
    "PersistentState",
    "PreferredOwners",
];
/// The properties that are private to a resource type, as opposed to the SDK's resource common
/// properties.
const PRIVATE_PROPERTIES: [&str; 2] = ["RestartDelay", "EnableNetBIOS"];

fn set_property(builder: &mut PlanBuilder<'_>, table: &Table, span: Span) -> Option<Step> {
    /// A cluster object that has properties.
    #[derive(Copy, Clone)]
    enum Object {
        Group(GroupId),
        Resource(ResourceId),
    }
    if table.get("resource").is_some() == table.get("group").is_some() {
        builder.out.refuse(
            span,
            "a property change needs exactly one resource or group",
            "specify either `resource` or `group`",
        );
        return None;
    }
    let (cluster, object, what, known) = if let Some(node) = table.get("resource") {
        let (cluster, id) = resource_named(builder, node)?;
        let is_ip =
            matches!(builder.plan.cluster(cluster).kind(id), ResourceKind::IpAddress { .. });
        let own: &[&str] = if is_ip { &ADDRESS_PROPERTIES } else { &[] };
        (cluster, Object::Resource(id), "resource", [&RESOURCE_PROPERTIES, own].concat())
    } else {
        let (cluster, group) = group_named(builder, table.get("group")?)?;
        (cluster, Object::Group(group), "group", GROUP_PROPERTIES.to_vec())
    };
    let name = table.get("property")?;
    let property = name.text()?.to_string();
    if !known.contains(&property.as_str()) {
        let diagnostic =
            Diagnostic::new(name.span, format!("a {what} has no property `{property}`"));
        builder.out.add(diagnostic.suggest_among(&property, "properties", &known));
    }
    let data = match table.get("value").map(|n| &n.value) {
        Some(Toml::Integer(Some(n))) => u32::try_from(*n).ok().map(DbData::Number),
        Some(Toml::Switch(on)) => Some(DbData::Number(u32::from(*on))),
        Some(Toml::Text(text)) => Some(DbData::Text(text.clone())),
        Some(Toml::List(items)) => {
            let texts = items.iter().map(|n| n.text().map(str::to_string));
            texts.collect::<Option<Vec<String>>>().map(DbData::Texts)
        }
        _ => None,
    };
    let Some(data) = data else {
        let span = table.span_or("value", name.span);
        let message = format!("`{property}` needs a value");
        builder.out.refuse(
            span,
            message,
            "set `value` to an integer, a string or an array of strings",
        );
        return None;
    };
    let whose = match object {
        Object::Group(group) => describe_group(builder, cluster, group),
        Object::Resource(resource) => describe_resource(builder, cluster, resource),
    };
    let description = format!("{property} of {whose} set to {}", data_of(&Data::from(&data)));
    Some(Step::new(description, move |context| {
        let host = Recipient::any(cluster).host(context.world);
        let Some(service) = host.and_then(|host| service(host, context.world)) else {
            return context.note("no effect: no node responds");
        };
        let (database, data) = (service.database(), data.clone());
        let change = match object {
            Object::Group(group) => database.set_group(group, &property, data),
            Object::Resource(id) if PRIVATE_PROPERTIES.contains(&property.as_str()) => {
                database.set_parameter(id, &property, data)
            }
            Object::Resource(id) => database.set_resource(id, &property, data),
        };
        request(host, &Control::ChangeDatabase([change].into()), context);
    }))
}

/// Builds the step in which a cluster-aware program or an administrator changes the cluster hive.
fn cluster_registry(builder: &mut PlanBuilder<'_>, table: &Table, span: Span) -> Option<Step> {
    let cluster = cluster_named(builder, table.get("cluster"), span);
    let path = table.get("key").and_then(|n| builder.registry_key(n));
    let name = table.text("value").unwrap_or_default().to_string();
    let data = table.get("data").map(|n| (n, builder.registry_data(n)));
    let (cluster, path) = (cluster?, path?);
    let key = path.as_str().to_string();
    let of = format!("{} of {key}", value_name(&name));
    let (what, change) = match data {
        None => (format!("{of} deleted"), DbChange::DeleteValue { key, name }),
        Some((node, data)) => {
            let data = data?;
            let what = format!("{of} set to {}", data_of(&data));
            let data = match data {
                Data::Dword(n) => DbData::Number(n),
                Data::Sz(text) => DbData::Text(text.to_string()),
                Data::MultiSz(list) => {
                    DbData::Texts(list.iter().map(|text| text.to_string()).collect())
                }
                Data::Binary(bytes) => DbData::Bytes(bytes.to_vec()),
                _ => {
                    let message = "the cluster registry does not support this type of value";
                    let hint = "write an integer, a string, an array or { hex = .. }";
                    builder.out.refuse(node.span, message, hint);
                    return None;
                }
            };
            (what, DbChange::SetValue { key, name, data })
        }
    };
    let what = format!("the cluster registry is changed: {what}");
    let control = Control::ChangeDatabase([change].into());
    Some(Recipient::read(builder, cluster, table).step(what, control, |_| None))
}

/// Reads a step's cluster, group and `depends_on` resources. The dependencies are `None` if any of
/// them is invalid.
fn group_and_dependencies(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
) -> Option<(ClusterRef, GroupId, Option<Vec<ResourceId>>)> {
    let (cluster, group) = group_named(builder, table.get("group")?)?;
    let found = table.items("depends_on").iter().map(|node| {
        let (text, (other, resource)) = (node.text()?, resource_named(builder, node)?);
        if other != cluster || builder.plan.cluster(other).resource(resource).group != group {
            let message = format!("`{text}` is in another group");
            builder.out.refuse(
                node.span,
                message,
                "a resource can depend only on resources in its own group (Q171791)",
            );
            return None;
        }
        Some(resource)
    });
    Some((cluster, group, found.collect()))
}

/// Reports an error if a file share on NT 4.0 does not depend on a network name (Q171791).
fn check_share_has_network_name(
    builder: &mut PlanBuilder<'_>,
    cluster: ClusterRef,
    depends_on: &[ResourceId],
    table: &Table,
    span: Span,
) {
    let plan = builder.plan.cluster(cluster);
    let is_name = |on: &ResourceId| matches!(plan.kind(*on), ResourceKind::NetworkName { .. });
    let nt40 = plan.config.profile.version == ClusterVersion::Nt40;
    if nt40 && !depends_on.iter().any(is_name) {
        let span = table.span_or("depends_on", span);
        let message = "this file share does not depend on a Network Name resource";
        builder.out.refuse(
            span,
            message,
            "NT 4.0 requires this dependency (Q171791); add a Network Name to `depends_on`",
        );
    }
}

fn create_resource(builder: &mut PlanBuilder<'_>, table: &Table, span: Span) -> Option<Step> {
    let (cluster, group, depends_on) = group_and_dependencies(builder, table)?;
    let word = table.text("type")?;
    let needed = ResourceType::named(word)?.required;
    for key in needed.iter().filter(|key| table.get(key).is_none()) {
        builder.report_error(span, format!("a {word} resource requires the key `{key}`"));
    }
    let kind = plain_kind(word, table, builder.plan.code_page)
        .filter(|_| needed.iter().all(|k| table.text(k).is_some()))?;
    if let (ResourceKind::FileShare { .. }, Some(on)) = (&kind, &depends_on) {
        check_share_has_network_name(builder, cluster, on, table, span);
    }
    if let ResourceKind::GenericService { service, .. } = &kind {
        let hosts = builder.plan.cluster(cluster).hosts.clone();
        builder.require_program(&hosts, service, table.span("service"));
    }
    let name = table.text("resource")?;
    let config = &builder.plan.cluster(cluster).config;
    if config.resources.iter().any(|r| r.name == name) {
        let message = format!("a resource named `{name}` already exists");
        builder.out.refuse(
            table.span("resource"),
            message,
            "choose another name; Windows rejects a duplicate with error 5010",
        );
    }
    let recipient = Recipient::read(builder, cluster, table);
    Some(create(builder, recipient, vec![ResourceConfig::new(name, kind, group, depends_on?)]))
}

fn create_shares(builder: &mut PlanBuilder<'_>, table: &Table, span: Span) -> Option<Step> {
    let (cluster, group, depends_on) = group_and_dependencies(builder, table)?;
    let depends_on = depends_on?;
    check_share_has_network_name(builder, cluster, &depends_on, table, span);
    let path = table.text("path")?;
    let share = table.text("share").unwrap_or("share-{n}");
    let count = table.count("count")?;
    if let (true, Some(node)) = (count > 1 && !share.contains("{n}"), table.get("share")) {
        let message = format!("all {count} shares would be named `{share}`");
        builder.out.refuse(node.span, message, "include {n} in the name");
    }
    let list = (1..=count).map(|n| {
        let fill = |text: &str| text.replace("{n}", &n.to_string());
        let kind = ResourceKind::FileShare { share: fill(share), path: fill(path) };
        ResourceConfig::new(fill(share), kind, group, depends_on.clone())
    });
    Some(create(builder, Recipient::any(cluster), list.collect()))
}

/// Builds a step that creates resources of one group in order, and brings them online if the group
/// is online.
fn create(builder: &PlanBuilder<'_>, to: Recipient, resources: Vec<ResourceConfig>) -> Step {
    let first = resources.first().map_or("?", |r| r.name.as_str());
    let group = resources.first().map_or(GroupId(0), |r| r.group);
    let count = amounts::plural(resources.len(), "resource");
    let group = describe_group(builder, to.cluster, group);
    Step::new(format!("{count} created in {group}: {first}..."), move |context| {
        let host = to.host(context.world);
        let Some(service) = host.and_then(|host| service(host, context.world)) else {
            return context.note("no effect: no node responds");
        };
        let database = service.database();
        let mut created = match database.create_resources(&resources, service.config()) {
            Ok(created) => created,
            Err(error) => return context.note(format!("refused: {error}")),
        };
        for (id, changes) in &mut created {
            // Set the persistent state together with the resource, so that the group's owner
            // starts it as soon as it learns of it.
            changes.push(database.set_resource(*id, "PersistentState", DbData::Number(1)));
        }
        for (_, changes) in created {
            request(host, &Control::CreateResource(changes.into()), context);
        }
    })
}
