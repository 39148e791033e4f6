//! Protocol-independent conditions on metrics, event logs, registries and services.

use super::INVARIANTS_HOLD;
use crate::faults::shared_keys::RegistryPathKeys;
use crate::investigation::causes::ServiceRuns;
use crate::investigation::causes::services::runs;
use crate::investigation::values::{ValueTest, WantedData};
use crate::lower::{METRIC_KEYWORD, MetricKeys, PlanBuilder};
use crate::metrics::catalogue;
use crate::observation::condition::{
    Condition, ConditionEvaluation, MetricCondition, Offenders, View, first_mismatch,
};
use crate::plan::facts::{DependsOnHistory, Edits};
use crate::plugin::keyword::{Keyword, keyword, table_keyword};
use crate::wording::amounts::{odds, time};
use crate::wording::values::data_of;
use crate::world::target::{HostTarget, Selection};
use winstorm_language::document::{Item, Table};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_language::limits::{Figure, LimitValue};
use winstorm_language::{Keys, Spanned};
use winstorm_registry::KeyPath;
use winstorm_sim::HostEventKind::{Down, Program, Registry, Up};
use winstorm_sim::{Host, HostEventKind};

/// The conditions on hosts and on the whole run.
pub(super) const CONDITIONS: &[Keyword<Condition>] = &[
    table_keyword(
        key(
            METRIC_KEYWORD,
            Table(MetricKeys::SPEC),
            "Checks a metric against limits at the end of the run.",
        ),
        "A value that is counted or timed throughout the run, such as the longest time that a \
         change took to reach every server.",
        |builder, table| {
            let measured = builder.metric(table)?;
            let description = metric_limit(&measured);
            Some(Condition::new(description, Vec::new(), ConditionEvaluation::Metric(measured)))
        },
    ),
    table_keyword(
        key("event_logged", Table(EventKeys::SPEC), "Checks that a host has logged an event."),
        "An administrator looks for the event in Event Viewer.",
        event_logged,
    ),
    keyword(
        key(
            INVARIANTS_HOLD,
            Either(&[Switch, List(&Text)]),
            "Checks that no invariant is violated: `true` checks all invariants, and an array \
             checks the named ones. The name `packets` stands for the invariants that need only \
             packets, which `true` includes only if a host has a `program`.",
        ),
        "Servers and clients keep their guarantees, whatever fails around them. See docs/protocols/invariants.md \
         for the invariants.",
        super::invariants::invariants_hold,
    ),
];

/// The conditions on registries and services.
pub(crate) const REGISTRY_CONDITIONS: &[Keyword<Condition>] = &[
    table_keyword(
        key(
            "registry_value",
            Table(RegistryValueKeys::SPEC),
            "Checks a registry key or value on hosts.",
        ),
        "An administrator inspects the registry of these computers with regedit.",
        registry_value,
    ),
    table_keyword(
        key(
            "service_runs",
            Table(ServiceRunsKeys::SPEC),
            "Checks that a service is running on hosts.",
        ),
        "The Services console shows the service as \"Started\".",
        service_runs,
    ),
];

#[derive(Keys)]
#[keys(table = "a logged event")]
struct EventKeys<'a> {
    /// The event ID, such as 4319.
    #[key(required, range = 1..=65_535)]
    id: Spanned<'a, Option<u32>>,
    /// The hosts of which at least one must log the event. Default: all hosts.
    #[key(kind = Hosts)]
    hosts: Option<&'a Item>,
}

fn event_logged(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = EventKeys::read(table);
    let id = keys.id.value?;
    check_event_id(builder, id, keys.id.item()?);
    let hosts = match keys.hosts {
        Some(selector) => builder.host_set(selector),
        None => builder.plan.host_refs().collect(),
    };
    let on = builder.describer().hosts(&hosts);
    let used = builder
        .plugins
        .iter()
        .filter(|plugin| plugin.setup.is_none_or(|setup| setup.is_used_by(&builder.plan)));
    let events = catalogue::sorted_events(used.flat_map(|plugin| (plugin.tracing.events)()));
    let any = if hosts.len() == 1 { "" } else { "at least one of " };
    let description = format!("{} is logged on {any}{on}", catalogue::describe_event(id, &events));
    let condition =
        Condition::new(description, hosts.clone(), ConditionEvaluation::Event(hosts, id));
    if keys.hosts.is_some() {
        return Some(condition);
    }
    // If any host may log the event, no particular one is to blame for its absence.
    Some(condition.with_offenders(|_| Offenders::default()))
}

/// Reports an error if no simulated component ever logs event `id`. An expectation about such an
/// event would test nothing.
fn check_event_id(builder: &mut PlanBuilder<'_>, id: u32, node: &Item) {
    let all = builder.plugins.catalogue().events();
    if all.iter().any(|known| u32::from(known.id) == id) {
        return;
    }
    let above = all.partition_point(|known| u32::from(known.id) < id);
    let near = &all[above.saturating_sub(1)..(above + 1).min(all.len())];
    let near: Vec<String> = near.iter().map(|known| known.id.to_string()).collect();
    let message = format!("no host in this scenario can log event {id}");
    builder.out.refuse(
        node.span,
        message,
        format!("closest known event IDs: {}", near.join(" and ")),
    );
}

/// The question why a `registry_value` condition has the unwanted result.
pub(super) struct RegistryCheck(pub HostTarget, pub ValueTest);

/// The hosts of a condition. While a group is failing over, `owner-of` selects no node.
#[derive(Keys)]
struct CheckedHostKeys<'a> {
    /// The hosts to check. Cluster nodes can also be selected as `quorum-owner`, `owner-of GROUP`
    /// (while the group is online there), `both-nodes` or `all but owner-of GROUP`.
    #[key(required, kind = Hosts)]
    on: Option<&'a Item>,
}

#[derive(Keys)]
#[keys(table = "a registry value")]
struct RegistryValueKeys<'a> {
    #[key(flatten)]
    hosts: CheckedHostKeys<'a>,
    #[key(flatten)]
    path: RegistryPathKeys<'a>,
    /// The name of the registry value to check. Default: the key itself is checked.
    value: Option<String>,
    /// The data that the value must have. Default: any data.
    data: Option<&'a Item>,
    /// Whether the key or value must not exist.
    #[key(default = false)]
    absent: bool,
}

fn registry_value(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = RegistryValueKeys::read(table);
    let hosts = keys.hosts.on.and_then(|on| builder.step_hosts(on));
    // A condition on a host without a registry cannot be evaluated.
    let mut all = hosts.iter().flat_map(|hosts| &hosts.hosts);
    let bare = all.find(|host| !builder.plan.has_registry(**host));
    if let (Some(bare), Some(on)) = (bare, keys.hosts.on) {
        let message = format!("`{}` has no registry", builder.plan.name_of(*bare));
        builder.out.refuse(on.span, message, "add a `registry` or a `service` to the host");
    }
    let path = keys.path.key.and_then(|path| builder.registry_key(path));
    let wanted = match keys.data {
        Some(node) if keys.absent => {
            let message = "`data` cannot be combined with `absent`";
            builder.out.refuse(node.span, message, "remove `data` or `absent`");
            WantedData::Absent
        }
        Some(node) => WantedData::Equals(builder.registry_data(node)?),
        None if keys.absent => WantedData::Absent,
        None => WantedData::Present,
    };
    // Data always belongs to a value. Without a name, that is the key's default value.
    let value = match &wanted {
        WantedData::Equals(_) => Some(keys.value.unwrap_or_default()),
        _ => keys.value,
    };
    let (hosts, path) = (hosts?, path?);
    let test = ValueTest { key: path.clone(), name: value.clone(), wanted };
    let what = test.subject();
    let on = builder.describer().target(&hosts);
    let description = match &test.wanted {
        WantedData::Absent => format!("{what} does not exist on {on}"),
        WantedData::Present => format!("{what} exists on {on}"),
        WantedData::Equals(data) => format!("{what} is {} on {on}", data_of(data)),
    };
    let moves = hosts.selection != Selection::All;
    let concerns = move |what: &HostEventKind| {
        matches!(what, Up | Down(_) | Registry) || moves && what.moves_roles()
    };
    let checked = hosts.clone();
    let check = RegistryCheck(hosts.clone(), test.clone());
    let has = move |host: &Host| {
        host.is_up() && host.system().is_some_and(|system| test.holds(system.registry()))
    };
    let key = path.clone();
    let name = value.clone();
    let found =
        move |host: &Host, name: &str| describe_registry_value(host, name, &path, value.as_deref());
    Some(
        host_condition(description, hosts, concerns, has, found)
            .with_objects([&key])
            .with_fact(check)
            .with_fact(DependsOnHistory)
            .echoes(move |step| {
                step.facts.of::<Edits>().any(|Edits(written, set)| {
                    let Some((written_key, written_name)) = set else { return false };
                    checked.selection == written.selection
                        && checked.hosts.iter().all(|host| written.hosts.contains(host))
                        && *written_key == key
                        && name.as_ref().is_none_or(|name| name == written_name)
                })
            }),
    )
}

fn describe_registry_value(host: &Host, name: &str, key: &KeyPath, value: Option<&str>) -> String {
    let Some(registry) = host.system().map(|system| system.registry()) else {
        return format!("{name} has no registry");
    };
    match (registry.exists(key), value.and_then(|value| registry.get(key, value))) {
        (false, _) => format!("the key does not exist on {name}"),
        (true, Some(data)) => format!("the value on {name} is {}", data_of(data)),
        (true, None) if value.is_some() => format!("the value does not exist on {name}"),
        (true, None) => format!("the key exists on {name}"),
    }
}

#[derive(Keys)]
#[keys(table = "a running service")]
struct ServiceRunsKeys<'a> {
    #[key(flatten)]
    hosts: CheckedHostKeys<'a>,
    /// The name of the service or program.
    #[key(required)]
    service: Spanned<'a, Option<&'a str>>,
}

fn service_runs(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = ServiceRunsKeys::read(table);
    let hosts = builder.step_hosts(keys.hosts.on?)?;
    let program = keys.service.value?.to_string();
    let is_built_in = builder.require_service(&hosts.hosts, &program, keys.service.span());
    let description = format!("{program} is running on {}", builder.describer().target(&hosts));
    let question = ServiceRuns(hosts.clone(), program.clone());
    let wanted = program.clone();
    let object = program.clone();
    let concerns = move |what: &HostEventKind| {
        matches!(what, Program { .. } | Up | Down(_))
            || what.moves_roles()
            || is_built_in && matches!(what, HostEventKind::Protocol(..))
    };
    let holds = move |host: &Host| runs(host, &wanted) && !host.is_hung(&wanted);
    let found = move |host: &Host, name: &str| {
        if !host.is_running() {
            format!("{name} is paused")
        } else if !runs(host, &program) {
            format!("{program} is not running on {name}")
        } else if host.is_hung(&program) {
            format!("{program} is hung on {name}")
        } else {
            format!("{program} is running on {name}")
        }
    };
    let condition = host_condition(description, hosts, concerns, holds, found)
        .with_objects([object])
        .with_fact(DependsOnHistory);
    Some(Condition { watches_routine_events: is_built_in, ..condition.with_fact(question) })
}

/// Creates a condition that is true when `holds` returns `true` for every currently targeted host.
///
/// `found` describes the actual state of a host for failure reports. It receives the host and its
/// name, and is called only for a host that is up.
fn host_condition(
    description: String,
    hosts: HostTarget,
    concerns: impl Fn(&HostEventKind) -> bool + Send + Sync + 'static,
    holds: impl Fn(&Host) -> bool + Clone + Send + Sync + 'static,
    found: impl Fn(&Host, &str) -> String + Send + Sync + 'static,
) -> Condition {
    let same = hosts.clone();
    let fits = holds.clone();
    let about = hosts.hosts.clone();
    let now = move |view: &View<'_>| same.holds_for_all(view.world, &holds);
    let offender = move |view: &View<'_>| {
        let targets = hosts.resolve(&hosts.hosts, view.world);
        first_mismatch(&targets, |host| fits(view.world.host(host)))
    };
    let example = offender.clone();
    let describe = move |view: &View<'_>| {
        let example = example(view)?;
        let host = view.world.host(example);
        let name = view.plan.name_of(example);
        Some(if host.is_up() { found(host, name) } else { format!("{name} is not running") })
    };
    Condition::level(description, about, concerns, now, describe)
        .with_offenders(move |view| Offenders::hosts(offender(view)))
}

/// Describes the limit that an expectation places on a metric.
pub(crate) fn metric_limit(metric: &MetricCondition) -> String {
    let MetricCondition { definition, name, figure, limit } = metric;
    let value = |v: LimitValue| match v {
        LimitValue::Duration(d) => time(d),
        LimitValue::Count(n) => n.to_string(),
        LimitValue::Share(o) => odds(o),
    };
    let figure = match figure {
        Figure::Max if definition.is_some_and(|definition| !definition.each) => "",
        Figure::Max => "the maximum of ",
        Figure::Min => "the minimum of ",
        Figure::P50 => "the median of ",
        Figure::P90 => "the 90th percentile of ",
        Figure::P99 => "the 99th percentile of ",
        Figure::Count => "the number of values of ",
    };
    format!("{figure}\"{}\" ({name}) is {}", metric.title(), limit.describe(value))
}
