//! Protocol-independent conditions on metrics, event logs, registries and services.

use crate::causes::ServiceRuns;
use crate::document::{Item, Table};
use crate::facts::DependsOnHistory;
use crate::grammar::Kind::*;
use crate::grammar::{REGISTRY_KEY, Spec, data, key, required_key, spec};
use crate::lower::{METRIC_KEYWORD, MetricKeys};
use crate::metrics::catalogue;
use crate::{
    CONDITION_NODES_HELP, Condition, ConditionEvaluation, Edits, HostTarget, Keyword, Offenders,
    PlanBuilder, Selection, View, amounts, data_of, first_mismatch, keyword, table_keyword,
    value_name,
};
use winstorm_registry::{KeyPath, Value as Data};
use winstorm_sim::HostEventKind::{Down, Program, Registry, Up};
use winstorm_sim::{Host, HostEventKind, ProgramSpec, ProgramState};

/// The conditions on hosts and on the whole run.
pub(super) static CONDITIONS: &[Keyword<Condition>] = &[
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
            let description = amounts::metric_limit(&measured);
            Some(Condition::new(description, Vec::new(), ConditionEvaluation::Metric(measured)))
        },
    ),
    table_keyword(
        key("event_logged", Table(&EVENT), "Checks that a host has logged an event."),
        "An administrator looks for the event in Event Viewer.",
        |builder, table| {
            let id = u32::try_from(table.count("id")?).ok()?;
            check_event_id(builder, id, table.get("id")?);
            let hosts = table.get("hosts").map(|node| builder.host_set(node));
            let hosts = hosts.unwrap_or_else(|| builder.plan.host_refs().collect());
            let on = builder.describer().hosts(&hosts);
            let (plugins, plan) = (builder.plugins.iter(), &builder.plan);
            let used = plugins.filter(|plugin| plugin.setup.is_none_or(|it| it.is_used_by(plan)));
            let events = catalogue::sorted_events(used.flat_map(|it| (it.reporting.events)()));
            let any = if hosts.len() == 1 { "" } else { "at least one of " };
            let description =
                format!("{} is logged on {any}{on}", catalogue::describe_event(id, &events));
            let condition =
                Condition::new(description, hosts.clone(), ConditionEvaluation::Event(hosts, id));
            if table.get("hosts").is_some() {
                return Some(condition);
            }
            // If any host may log the event, no particular one is to blame for its absence.
            Some(condition.with_offenders(|_| Offenders::default()))
        },
    ),
    keyword(
        key(
            "invariants_hold",
            Either(&[Switch, List(&Text)]),
            "Checks that no invariant is violated: `true` checks all invariants, and an array \
             checks the named ones. The name `packets` stands for the invariants that need only \
             packets, which `true` includes only if a host has a `program`.",
        ),
        "Servers and clients keep their guarantees, whatever fails around them. See docs/invariants.md \
         for the invariants.",
        super::invariants::invariants_hold,
    ),
];

/// The conditions on registries and services.
pub(crate) static REGISTRY_CONDITIONS: &[Keyword<Condition>] = &[
    table_keyword(
        key("registry_value", Table(&REGISTRY_VALUE), "Checks a registry key or value on hosts."),
        "An administrator inspects the registry of these computers with regedit.",
        registry_value,
    ),
    table_keyword(
        key("service_runs", Table(&SERVICE_RUNS), "Checks that a service is running on hosts."),
        "The Services console shows the service as \"Started\".",
        |builder, table| {
            let hosts = table.get("on").and_then(|n| builder.step_hosts(n))?;
            let service = table.get("service")?;
            let program = service.text()?.to_string();
            let is_built_in = builder.require_service(&hosts.hosts, &program, service.span);
            let description =
                format!("{program} is running on {}", builder.describer().target(&hosts));
            let question = ServiceRuns(hosts.clone(), program.clone());
            let (wanted, object) = (program.clone(), program.clone());
            let concerns = move |what: &HostEventKind| {
                matches!(what, Program { .. } | Up | Down(_))
                    || what.moves_roles()
                    || is_built_in && matches!(what, HostEventKind::Protocol(..))
            };
            let holds = move |host: &Host| runs(host, &wanted) && !host.is_hung(&wanted);
            let found = move |host: &Host, name: &str| match runs(host, &program) {
                true if host.is_hung(&program) => format!("{program} is hung on {name}"),
                true => format!("{program} is running on {name}"),
                false if !host.is_running() => format!("{name} is paused"),
                false => format!("{program} is not running on {name}"),
            };
            let condition = host_condition(description, hosts, concerns, holds, found)
                .with_objects([object])
                .with_fact(DependsOnHistory);
            Some(Condition { watches_routine_events: is_built_in, ..condition.with_fact(question) })
        },
    ),
];

static EVENT: Spec = spec(
    "a logged event",
    &[
        required_key("id", Number(1, 65_535), "The event ID, such as 4319."),
        key(
            "hosts",
            Hosts,
            "The hosts of which at least one must log the event. Default: all hosts.",
        ),
    ],
);
static REGISTRY_VALUE: Spec = spec(
    "a registry value",
    &[
        required_key("on", Hosts, CONDITION_NODES_HELP),
        REGISTRY_KEY,
        key(
            "value",
            Text,
            "The name of the registry value to check. Default: the key itself is checked.",
        ),
        data("data", "The data that the value must have. Default: any data."),
        key("absent", Switch, "Whether the key or value must not exist. Default: `false`."),
    ],
);
static SERVICE_RUNS: Spec = spec(
    "a running service",
    &[
        required_key("on", Hosts, CONDITION_NODES_HELP),
        required_key("service", Text, "The name of the service or program."),
    ],
);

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

/// The expected state of a registry value.
#[derive(Clone, PartialEq)]
pub(crate) enum WantedData {
    Absent,
    Present,
    Equals(Data),
}

/// A test of a registry value or, if `name` is `None`, of a key.
#[derive(Clone, PartialEq)]
pub(crate) struct ValueTest {
    pub key: KeyPath,
    pub name: Option<String>,
    pub wanted: WantedData,
}

impl ValueTest {
    /// Returns the tests that the registry must pass for `program` to start.
    pub(crate) fn needed_by(program: &ProgramSpec) -> impl Iterator<Item = ValueTest> {
        program.needs.iter().cloned().map(|(key, name, data)| {
            let wanted = data.map_or(WantedData::Present, WantedData::Equals);
            ValueTest { key, name: Some(name), wanted }
        })
    }

    pub(crate) fn holds(&self, registry: &winstorm_registry::Registry) -> bool {
        let key = &self.key;
        match (&self.name, &self.wanted) {
            (None, wanted) => registry.exists(key) != matches!(wanted, WantedData::Absent),
            (Some(name), WantedData::Absent) => registry.get(key, name).is_none(),
            (Some(name), WantedData::Present) => registry.get(key, name).is_some(),
            (Some(name), WantedData::Equals(data)) => registry.get(key, name) == Some(data),
        }
    }

    /// Returns a noun phrase for the value or key.
    pub(crate) fn subject(&self) -> String {
        let key = &self.key;
        self.name.as_ref().map_or(key.to_string(), |name| format!("{} in {key}", value_name(name)))
    }
}

/// The question why a `registry_value` condition has the unwanted result.
pub(super) struct RegistryCheck(pub HostTarget, pub ValueTest);

fn registry_value(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let hosts = table.get("on").and_then(|n| builder.step_hosts(n));
    // A condition on a host without a registry cannot be evaluated.
    let mut all = hosts.iter().flat_map(|hosts| &hosts.hosts);
    let bare = all.find(|host| !builder.plan.has_registry(**host));
    if let (Some(bare), Some(on)) = (bare, table.get("on")) {
        let message = format!("`{}` has no registry", builder.plan.name_of(*bare));
        builder.out.refuse(on.span, message, "add a `registry` or a `service` to the host");
    }
    let path = table.get("key").and_then(|n| builder.registry_key(n));
    let value = table.text("value").map(str::to_string);
    let absent = table.is_on("absent");
    let wanted = match table.get("data") {
        Some(node) if absent => {
            let message = "`data` cannot be combined with `absent`";
            builder.out.refuse(node.span, message, "remove `data` or `absent`");
            WantedData::Absent
        }
        Some(node) => WantedData::Equals(builder.registry_data(node)?),
        None if absent => WantedData::Absent,
        None => WantedData::Present,
    };
    // Data always belongs to a value. Without a name, that is the key's default value.
    let value = match &wanted {
        WantedData::Equals(_) => Some(value.unwrap_or_default()),
        _ => value,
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
    let (same, check) = (hosts.clone(), RegistryCheck(hosts.clone(), test.clone()));
    let has = move |host: &Host| {
        host.is_up() && host.system().is_some_and(|it| test.holds(it.registry()))
    };
    let (key, name) = (path.clone(), value.clone());
    let found =
        move |host: &Host, name: &str| describe_registry_value(host, name, &path, value.as_deref());
    Some(
        host_condition(description, hosts, concerns, has, found)
            .with_objects([&key])
            .with_fact(check)
            .with_fact(DependsOnHistory)
            .echoes(move |step| {
                step.facts.of::<Edits>().any(|Edits(written, set)| {
                    let here = same.selection == written.selection
                        && same.hosts.iter().all(|host| written.hosts.contains(host));
                    let is_it = |(k, v): &(KeyPath, String)| {
                        *k == key && name.as_ref().is_none_or(|n| n == v)
                    };
                    here && set.as_ref().is_some_and(is_it)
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

/// Returns whether a service or program is running on `host`.
pub(crate) fn runs(host: &Host, program: &str) -> bool {
    host.is_running() && host.process_state(program) == ProgramState::Running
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
    let (same, fits, about) = (hosts.clone(), holds.clone(), hosts.hosts.clone());
    let now = move |view: &View<'_>| same.holds_for_all(view.world, &holds);
    let offender = move |view: &View<'_>| {
        let targets = hosts.resolve(&hosts.hosts, view.world);
        first_mismatch(&targets, |host| fits(view.world.host(host)))
    };
    let example = offender.clone();
    let describe = move |view: &View<'_>| {
        let example = example(view)?;
        let (host, name) = (view.world.host(example), view.plan.name_of(example));
        Some(if host.is_up() { found(host, name) } else { format!("{name} is not running") })
    };
    Condition::level(description, about, concerns, now, describe)
        .with_offenders(move |view| Offenders::hosts(offender(view)))
}
