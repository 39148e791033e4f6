//! Scenario steps that change a cluster's configuration: new resources, properties and values in
//! the cluster registry.
//!
//! Each function checks its keys against the plan while the scenario loads, and returns a [`Step`].
//! The step's closure runs during the simulation, and sends an administrator's request to a node.
//! Some results are unwrapped with `?` only after other keys have been read, so that one error does
//! not hide the next.

use super::{Recipient, RecipientKeys, request};
use crate::host::current::service;
use crate::keys::describe::{describe_group, describe_resource};
use crate::keys::grammar::SelectorKeys;
use crate::keys::lowering::refs::{cluster_named, group_named, resource_named};
use crate::keys::plan::{ClusterPlan, ClusterPlanExt, ClusterRef};
use crate::machines::config::{ResourceConfig, ResourceKind};
use crate::machines::io::Control;
use crate::machines::profile::ClusterVersion;
use crate::machines::resource_type::ResourceType;
use crate::machines::wire::{DbChange, DbData, GroupId, ResourceId};
use winstorm_base::keyword_of;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Item, Span, Table, Toml};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_language::tables::plugin_keys;
use winstorm_language::{Keys, Spanned};
use winstorm_registry::Value as Data;
use winstorm_scenario::{Keyword, PlanBuilder, Step, amounts, data_of, keyword, value_name};

pub(super) const CREATE_RESOURCE: Keyword<Step> = keyword(
    key(
        "create_resource",
        Table(CreateResourceKeys::SPEC),
        "Creates a resource in a running cluster.",
    ),
    "An administrator adds a service or share that must fail over with the group.",
    |builder, entry| create_resource(builder, entry.node.table()?, entry.key_span),
);

pub(super) const CREATE_SHARES: Keyword<Step> = keyword(
    key(
        plugin_keys::CREATE_SHARES,
        Table(CreateSharesKeys::SPEC),
        "Creates many File Share resources at once.",
    ),
    "Every user gets a home directory on the clustered file server.",
    |builder, entry| create_shares(builder, entry.node.table()?, entry.key_span),
);

pub(super) const SET_PROPERTY: Keyword<Step> = keyword(
    key("set_property", Table(SetPropertyKeys::SPEC), "Sets a property of a group or resource."),
    "An administrator changes how often a service is restarted before its group moves.",
    |builder, entry| set_property(builder, entry.node.table()?, entry.key_span),
);

pub(super) const CLUSTER_REGISTRY: Keyword<Step> = keyword(
    key(
        "cluster_registry",
        Table(ClusterRegistryKeys::SPEC),
        "Sets or deletes a value in the cluster registry.",
    ),
    "A cluster-aware program stores its settings in the cluster registry, which is replicated to \
     every node immediately.",
    |builder, entry| cluster_registry(builder, entry.node.table()?, entry.key_span),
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
/// The settable private properties of a Network Name resource in a failover cluster.
const NAME_PROPERTIES: [&str; 2] = ["RegisterAllProvidersIP", "HostRecordTTL"];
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
const PRIVATE_PROPERTIES: [&str; 4] =
    ["RestartDelay", "EnableNetBIOS", "RegisterAllProvidersIP", "HostRecordTTL"];

#[derive(Keys)]
#[keys(table = "a property change")]
struct SetPropertyKeys<'a> {
    /// The resource to change. Specify either `resource` or `group`. Default: none.
    #[key(kind = Ref("resource"))]
    resource: Option<&'a Item>,
    /// The group to change. Specify either `resource` or `group`. Default: none.
    #[key(kind = Ref("group"))]
    group: Option<&'a Item>,
    /// The name of the property, such as RestartThreshold.
    #[key(required, kind = Text)]
    property: Option<&'a Item>,
    /// The new value: an integer, a string or an array of strings.
    #[key(required)]
    value: Spanned<'a, Option<&'a Item>>,
}

/// A cluster object that has properties.
#[derive(Copy, Clone)]
enum Object {
    Group(GroupId),
    Resource(ResourceId),
}

impl Object {
    fn noun(self) -> &'static str {
        match self {
            Object::Group(_) => "group",
            Object::Resource(_) => "resource",
        }
    }

    /// Returns the names of the object's settable properties.
    fn properties(self, cluster: &ClusterPlan) -> Vec<&'static str> {
        let Object::Resource(id) = self else { return GROUP_PROPERTIES.to_vec() };
        let mut names = RESOURCE_PROPERTIES.to_vec();
        if matches!(cluster.kind(id), ResourceKind::IpAddress { .. }) {
            names.extend(ADDRESS_PROPERTIES);
        }
        if matches!(cluster.kind(id), ResourceKind::NetworkName { dns: Some(_), .. }) {
            names.extend(NAME_PROPERTIES);
        }
        names
    }
}

fn set_property(builder: &mut PlanBuilder<'_>, table: &Table, span: Span) -> Option<Step> {
    let keys = SetPropertyKeys::read(table);
    if keys.resource.is_some() == keys.group.is_some() {
        builder.out.refuse(
            span,
            "a property change needs exactly one resource or group",
            "specify either `resource` or `group`",
        );
        return None;
    }
    let (cluster, object) = if let Some(item) = keys.resource {
        let (cluster, id) = resource_named(builder, item)?;
        (cluster, Object::Resource(id))
    } else {
        let (cluster, group) = group_named(builder, keys.group?)?;
        (cluster, Object::Group(group))
    };

    let name = keys.property?;
    let property = name.text()?.to_string();
    let known = object.properties(builder.plan.cluster(cluster));
    if !known.contains(&property.as_str()) {
        let diagnostic =
            Diagnostic::new(name.span, format!("a {} has no property `{property}`", object.noun()));
        builder.out.add(diagnostic.suggest_among(&property, "properties", &known));
    }

    let Some(data) = keys.value.item().and_then(property_data) else {
        let span = keys.value.span_or(name.span);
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
        let database = service.database();
        let data = data.clone();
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

/// Converts a scenario value to the data of a property, if the database can store such a value.
fn property_data(item: &Item) -> Option<DbData> {
    match &item.value {
        Toml::Integer(Some(number)) => u32::try_from(*number).ok().map(DbData::Number),
        Toml::Switch(on) => Some(DbData::Number(u32::from(*on))),
        Toml::Text(text) => Some(DbData::Text(text.clone())),
        Toml::List(items) => {
            let texts = items.iter().map(|item| item.text().map(str::to_string));
            texts.collect::<Option<Vec<String>>>().map(DbData::Texts)
        }
        _ => None,
    }
}

#[derive(Keys)]
#[keys(table = "a cluster registry change")]
struct ClusterRegistryKeys<'a> {
    #[key(flatten)]
    selector: SelectorKeys<'a>,
    /// The registry key, relative to `HKLM\Cluster`.
    #[key(required, kind = Text)]
    key: Option<&'a Item>,
    /// The name of the registry value. Default: the key's default value.
    value: Option<&'a str>,
    /// The data to store in the value. Default: the value is deleted.
    data: Option<&'a Item>,
    #[key(flatten)]
    recipient: RecipientKeys<'a>,
}

/// Builds the step in which a cluster-aware program or an administrator changes the cluster hive.
fn cluster_registry(builder: &mut PlanBuilder<'_>, table: &Table, span: Span) -> Option<Step> {
    let keys = ClusterRegistryKeys::read(table);
    let cluster = cluster_named(builder, keys.selector.cluster, span);
    let path = keys.key.and_then(|key| builder.registry_key(key));
    let name = keys.value.unwrap_or_default().to_string();
    let data = keys.data.map(|item| (item, builder.registry_data(item)));
    let (cluster, path) = (cluster?, path?);
    let key = path.as_str().to_string();
    let subject = format!("{} of {key}", value_name(&name));
    let (description, change) = match data {
        None => (format!("{subject} deleted"), DbChange::DeleteValue { key, name }),
        Some((item, data)) => {
            let data = data?;
            let description = format!("{subject} set to {}", data_of(&data));
            let Some(data) = database_data(data) else {
                let message = "the cluster registry does not support this type of value";
                let hint = "write an integer, a string, an array or { hex = .. }";
                builder.out.refuse(item.span, message, hint);
                return None;
            };
            (description, DbChange::SetValue { key, name, data })
        }
    };
    let description = format!("the cluster registry is changed: {description}");
    let control = Control::ChangeDatabase([change].into());
    Some(Recipient::read(builder, cluster, &keys.recipient).step(description, control, |_| None))
}

/// Converts registry data, or returns `None` if the cluster database has no such type.
fn database_data(data: Data) -> Option<DbData> {
    Some(match data {
        Data::Dword(number) => DbData::Number(number),
        Data::Sz(text) => DbData::Text(text.to_string()),
        Data::MultiSz(list) => DbData::Texts(list.iter().map(|text| text.to_string()).collect()),
        Data::Binary(bytes) => DbData::Bytes(bytes.to_vec()),
        _ => return None,
    })
}

/// Resolves the dependencies of a new resource in `group`. Returns `None` if one is invalid.
fn dependencies(
    builder: &mut PlanBuilder<'_>,
    cluster: ClusterRef,
    group: GroupId,
    depends_on: &[Item],
) -> Option<Vec<ResourceId>> {
    let mut resolved = Vec::new();
    for item in depends_on {
        let text = item.text()?;
        let (other, resource) = resource_named(builder, item)?;
        if other != cluster || builder.plan.cluster(other).resource(resource).group != group {
            let hint = "a resource can depend only on resources in its own group (Q171791)";
            builder.out.refuse(item.span, format!("`{text}` is in another group"), hint);
            return None;
        }
        resolved.push(resource);
    }
    Some(resolved)
}

/// Reports an error if a file share on NT 4.0 does not depend on a network name (Q171791).
fn check_share_has_network_name(
    builder: &mut PlanBuilder<'_>,
    cluster: ClusterRef,
    depends_on: &[ResourceId],
    span: Span,
) {
    let plan = builder.plan.cluster(cluster);
    let is_name = |on: &ResourceId| matches!(plan.kind(*on), ResourceKind::NetworkName { .. });
    let nt40 = plan.config.profile.version == ClusterVersion::Nt40;
    if nt40 && !depends_on.iter().any(is_name) {
        let message = "this file share does not depend on a Network Name resource";
        builder.out.refuse(
            span,
            message,
            "NT 4.0 requires this dependency (Q171791); add a Network Name to `depends_on`",
        );
    }
}

#[derive(Keys)]
#[keys(table = "a new resource")]
struct CreateResourceKeys<'a> {
    /// The group in which the resource is created.
    #[key(required, kind = Ref("group"))]
    group: Option<&'a Item>,
    /// The name of the new resource.
    #[key(required)]
    resource: Spanned<'a, Option<&'a str>>,
    #[key(flatten)]
    recipient: RecipientKeys<'a>,
    /// The type of the new resource.
    #[key(required, kind = Keyword(&["file-share", "generic-service", "generic-application"]))]
    r#type: Option<ResourceType>,
    /// The resources in the same group that must be online before this resource. Default: none.
    #[key(kind = List(&Ref("resource")))]
    depends_on: Spanned<'a, &'a [Item]>,
    /// The service that a `generic-service` resource runs. Required for that type. Default: none.
    service: Spanned<'a, Option<&'a str>>,
    /// The command line that a `generic-application` resource runs. Required for that type.
    /// Default: none.
    command: Option<&'a str>,
    /// The share name of a `file-share` resource. Required for that type. Default: none.
    share: Option<&'a str>,
    /// The folder that a `file-share` resource shares. Required for that type. Default: none.
    path: Option<&'a str>,
}

fn create_resource(builder: &mut PlanBuilder<'_>, table: &Table, span: Span) -> Option<Step> {
    let keys = CreateResourceKeys::read(table);
    let (cluster, group) = group_named(builder, keys.group?)?;
    let depends_on = dependencies(builder, cluster, group, keys.depends_on.value);
    let resource_type = keys.r#type?;
    let type_name = keyword_of(resource_type);
    for key in resource_type.info().required {
        if table.get(key).is_none() {
            builder.report_error(span, format!("a {type_name} resource requires the key `{key}`"));
        }
    }
    let kind = match resource_type {
        ResourceType::FileShare => {
            ResourceKind::FileShare { share: keys.share?.into(), path: keys.path?.into() }
        }
        ResourceType::GenericService => ResourceKind::GenericService {
            service: keys.service.value?.into(),
            use_network_name: false,
        },
        ResourceType::GenericApplication => ResourceKind::GenericApplication {
            command_line: keys.command?.into(),
            use_network_name: false,
        },
        // The grammar check has reported any other type.
        _ => return None,
    };
    if let (ResourceKind::FileShare { .. }, Some(depends_on)) = (&kind, &depends_on) {
        check_share_has_network_name(builder, cluster, depends_on, keys.depends_on.span_or(span));
    }
    if let ResourceKind::GenericService { service, .. } = &kind {
        let hosts = builder.plan.cluster(cluster).hosts.clone();
        builder.require_program(&hosts, service, keys.service.span());
    }
    let name = keys.resource.value?;
    let config = &builder.plan.cluster(cluster).config;
    if config.resources.iter().any(|resource| resource.name == name) {
        let message = format!("a resource named `{name}` already exists");
        builder.out.refuse(
            keys.resource.span(),
            message,
            "choose another name; Windows rejects a duplicate with error 5010",
        );
    }
    let recipient = Recipient::read(builder, cluster, &keys.recipient);
    Some(create(builder, recipient, vec![ResourceConfig::new(name, kind, group, depends_on?)]))
}

#[derive(Keys)]
#[keys(table = "a set of new file shares")]
struct CreateSharesKeys<'a> {
    /// The group in which the shares are created.
    #[key(required, kind = Ref("group"))]
    group: Option<&'a Item>,
    /// The number of shares to create.
    #[key(required, range = 1..=5000)]
    count: Option<u64>,
    /// The folder of each share; `{n}` is replaced by the share's number.
    #[key(required)]
    path: Option<&'a str>,
    /// The name of each share; `{n}` is replaced by the share's number.
    #[key(default = "share-{n}")]
    share: Spanned<'a, String>,
    /// The resources in the same group that must be online before the shares. Default: none.
    #[key(kind = List(&Ref("resource")))]
    depends_on: Spanned<'a, &'a [Item]>,
}

fn create_shares(builder: &mut PlanBuilder<'_>, table: &Table, span: Span) -> Option<Step> {
    let keys = CreateSharesKeys::read(table);
    let (cluster, group) = group_named(builder, keys.group?)?;
    let depends_on = dependencies(builder, cluster, group, keys.depends_on.value)?;
    check_share_has_network_name(builder, cluster, &depends_on, keys.depends_on.span_or(span));
    let path = keys.path?;
    let share = &keys.share.value;
    let count = keys.count?;
    if count > 1 && !share.contains("{n}") {
        let message = format!("all {count} shares would be named `{share}`");
        builder.out.refuse(keys.share.span(), message, "include {n} in the name");
    }
    let list = (1..=count).map(|n| {
        let fill = |text: &str| text.replace("{n}", &n.to_string());
        let kind = ResourceKind::FileShare { share: fill(share), path: fill(path) };
        ResourceConfig::new(fill(share), kind, group, depends_on.clone())
    });
    Some(create(builder, Recipient::any(cluster), list.collect()))
}

/// Builds a step that creates resources of one group in order, and brings them online, even if
/// the rest of the group is offline.
fn create(builder: &PlanBuilder<'_>, to: Recipient, resources: Vec<ResourceConfig>) -> Step {
    let first = resources.first().map_or("?", |resource| resource.name.as_str());
    let group = resources.first().map_or(GroupId(0), |resource| resource.group);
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
