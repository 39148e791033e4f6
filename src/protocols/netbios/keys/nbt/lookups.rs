//! Name lookups as a workload and as a single step.

use super::describe::describe_targets;
use super::plan::NbtPlanExt;
use super::possible_holders::LookedUpNames;
use super::resolver::{LookupRequest, ResolverHook};
use super::steps::netbios_unavailable;
use super::targets::{QueriedNameKeys, lookup_targets};
use crate::host::nbt_events::{LookupTarget, NbtProtocolEvent};
use crate::host::operations::NetbiosWorldExt;
use crate::machines::nbt::NbtInput;
use winstorm_base::{RngStream, SortedSet, keyword_of, sorted_by_key};
use winstorm_language::document::{Item, Table};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::{Key, key};
use winstorm_language::{Keys, Spanned};
use winstorm_scenario::{
    ActionContext, Keyword, NamesWanted, NextWork, PaceKeys, PerformsLookups, PlanBuilder, Step,
    WorkPace, Workload, WorldPlan, table_keyword, unavailable_reason,
};
use winstorm_sim::{HostId, HostState, World};
use winstorm_wire::Suffix;
use winstorm_wire::name_calls::CallerKind;

/// The key of a workload that selects lookups.
pub(crate) const LOOKUPS: Key =
    key("lookups", Table(LookupsKeys::SPEC), "Makes hosts look up names repeatedly.");

/// The lookup workload.
pub(crate) const WORKLOADS: &[Keyword<Workload>] = &[table_keyword(
    LOOKUPS,
    "Users open files on a server, print, and start programs that connect to a database. Each \
     action resolves a name to an address.",
    lookups,
)];

/// The step that performs a single lookup.
pub(crate) const LOOKUP: Keyword<Step> = table_keyword(
    key("lookup", Table(OneLookupKeys::SPEC), "Makes hosts look up a name once."),
    "A user runs `net use` or `ping FILES` once.",
    lookup_step,
);

#[derive(Keys)]
#[keys(table = "a lookup")]
pub(crate) struct OneLookupKeys<'a> {
    /// The hosts that perform the lookups.
    #[key(required, kind = Hosts)]
    pub(crate) on: Option<&'a Item>,
    #[key(flatten)]
    pub(crate) name: QueriedNameKeys<'a>,
    #[key(flatten)]
    pub(crate) caller: CallerKeys<'a>,
}

fn lookup_step(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = OneLookupKeys::read(table);
    let hosts = builder.host_set(keys.on?);
    let target = keys.name.resolve(builder)?;
    let look = if hosts.len() == 1 { "looks" } else { "look" };
    let description = format!("{} {look} up {}", builder.describer().hosts(&hosts), target.name);
    let by = program(builder, &keys.caller, &hosts, &[target]);
    let has_resolver = |host: &HostId| builder.plan.part_of_group::<ResolverHook>(*host).is_some();
    let with_resolver = SortedSet::from_iter(hosts.iter().copied().filter(has_resolver));
    let why_not = move |host, world: &World| {
        if with_resolver.contains(&host) {
            unavailable_reason(host, world)
        } else {
            netbios_unavailable(host, world)
        }
    };
    let step = Step::at_each(&hosts, description, why_not, move |host, context| {
        look_up(context, host, target, by, true)
    });
    Some(step.with_fact(PerformsLookups).with_fact(LookedUpNames(vec![target])))
}

#[derive(Keys)]
pub(crate) struct CallerKeys<'a> {
    /// The kind of program that performs the lookup on a host with `dns`. Default: `smb` for suffix
    /// 20, `sockets` for suffix 00, otherwise `netbios`.
    by: Spanned<'a, Option<CallerKind>>,
}

/// Reads the `by` key, which names the kind of program that performs the lookup, and checks it
/// against the hosts and targets.
pub(crate) fn program(
    builder: &mut PlanBuilder<'_>,
    keys: &CallerKeys<'_>,
    hosts: &[HostId],
    targets: &[LookupTarget],
) -> Option<CallerKind> {
    let by = keys.by.value?;
    let (suffixes, which): (&[_], _) = match by {
        CallerKind::Netbios => return Some(by),
        CallerKind::Sockets | CallerKind::Smb => {
            (&[Suffix::WORKSTATION, Suffix::SERVER], "00 or 20")
        }
        CallerKind::Locator => (&[Suffix::DOMAIN_CONTROLLERS], "1C"),
    };
    if let Some(other) = targets.iter().find(|target| !suffixes.contains(&target.name.suffix())) {
        builder.report_error(
            keys.by.span(),
            format!(
                "`{}` applies only to names with the suffix {which}, not to {}",
                keyword_of(by),
                other.name
            ),
        );
    }
    if hosts.iter().all(|&host| builder.plan.part_of_group::<ResolverHook>(host).is_none()) {
        builder.warn_no_effect(keys.by.entry, "none of these hosts has `dns`");
    }
    Some(by)
}

/// Returns whether the NetBIOS domain name in `target` denotes the domain that `host` belongs to. A
/// host can look up only its own domain through DNS, because it knows other domains only by their
/// NetBIOS names.
fn is_own_domain(plan: &WorldPlan, world: &World, host: HostId, target: LookupTarget) -> bool {
    let asked = target.name.text_in(plan.code_page);
    let own = plan.nbt_of(host).and_then(|nbt| nbt.domain);
    let hook = plan.part_of_group::<ResolverHook>(host);
    match own {
        Some(_) => plan.domain_name(own) == asked,
        None => {
            hook.is_some_and(|hook| (hook.is_in_domain)(host, &asked, world))
                || plan.domains().iter().all(|domain| domain.workgroup || domain.netbios == asked)
        }
    }
}

#[derive(Keys)]
#[keys(table = "a lookup workload")]
pub(super) struct LookupsKeys<'a> {
    /// The hosts that perform the lookups.
    #[key(required, kind = Hosts)]
    hosts: Option<&'a Item>,
    /// The hosts to look up, or NetBIOS names with their suffix, such as `CORP#1C`.
    #[key(required, kind = Hosts)]
    pub names: Spanned<'a, &'a [Item]>,
    /// Whether the names are looked up in order instead of at random.
    #[key(default = false)]
    in_turn: Spanned<'a, bool>,
    /// Whether the client's name cache may answer the lookups.
    #[key(default = true)]
    cache: bool,
    #[key(flatten)]
    caller: CallerKeys<'a>,
    #[key(flatten)]
    pace: PaceKeys<'a>,
}

fn lookups(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Workload> {
    let keys = LookupsKeys::read(table);
    let pace = WorkPace::new(builder, keys.pace);
    let hosts = keys.hosts.and_then(|node| builder.clients(node));
    let mut targets: Vec<LookupTarget> = Vec::new();
    for node in keys.names.value {
        if let Some(text) = node.text() {
            targets.extend(lookup_targets(builder, text, node.span));
        }
    }
    if keys.names.is_present() && keys.names.value.is_empty() {
        builder.report_error(keys.names.span(), "this workload has no names to look up");
    }
    targets.dedup();
    let use_cache = keys.cache;
    let by = program(builder, &keys.caller, hosts.as_ref()?, &targets);
    let by_key = by.map_or(String::new(), |by| format!(", by = {:?}", keyword_of(by)));
    let in_turn = keys.in_turn.value;
    if in_turn && !keys.pace.is_fixed() {
        let message = "`in_turn` requires a fixed distribution";
        builder.out.refuse(keys.in_turn.span(), message, "add `distribution = \"fixed\"`");
    }
    let turns = if in_turn { " in turn" } else { "" };
    let hosts = hosts?;
    let pace = pace?;
    let describer = builder.describer();
    let description = format!(
        "{} {} up {}{turns}{by_key}, {}{}",
        describer.hosts(&hosts),
        if hosts.len() == 1 { "looks" } else { "look" },
        describe_targets(&describer, &targets),
        pace.describe(),
        if use_cache { "" } else { ", bypassing the name cache" }
    );
    let first = move |stream: &mut RngStream| pace.first(stream);
    let all = targets.clone();
    let owned = targets.iter().enumerate().filter_map(|(i, target)| Some((target.host?, i)));
    let owned = sorted_by_key(owned, |&(host, _)| host);
    let work = move |host: HostId, context: &mut ActionContext<'_>, stream: &mut RngStream| {
        if context.now() >= pace.until {
            return NextWork::default();
        }
        // The host's number is added so that the hosts do not all ask for the same name.
        let elapsed = pace.elapsed_intervals(context.now()).filter(|_| in_turn);
        let turn = elapsed.map(|elapsed| elapsed + u64::from(host.0));
        let chosen = choose_target(host, targets.len(), &owned, turn, stream);
        let after = Some(pace.gap(stream));
        if let Some(&target) = targets.get(chosen) {
            look_up(context, host, target, by, use_cache);
            let plan = context.plan;
            context.record_equivalent_entry("step", context.now(), host, |host| {
                let name = match target.host {
                    Some(owner) => plan.name_of(owner).to_string(),
                    None => target.name.to_string(),
                };
                format!("lookup = {{ on = {host:?}, name = {name:?}{by_key} }}")
            });
        }
        NextWork { returns_at: None, after }
    };
    let wanted = NamesWanted(all.iter().map(|target| target.name).collect());
    let workload = Workload::new(description, hosts, first, Some(Box::new(work)));
    Some(workload.with_fact(PerformsLookups).with_fact(wanted).with_fact(LookedUpNames(all)))
}

/// Returns the index of one of `count` targets, chosen by `turn` or else at random. The names of `host`
/// are skipped, because a host already knows its own; if no other is left, the index is out of range.
///
/// `owned` has the owner and index of each target that a host owns, in ascending order.
fn choose_target(
    host: HostId,
    count: usize,
    owned: &[(HostId, usize)],
    turn: Option<u64>,
    stream: &mut RngStream,
) -> usize {
    let rest = &owned[owned.partition_point(|&(owner, _)| owner < host)..];
    let own = &rest[..rest.iter().take_while(|&&(owner, _)| owner == host).count()];
    let others = (count - own.len()) as u64;
    let mut chosen = match turn {
        Some(turn) if others > 0 => (turn % others) as usize,
        _ => stream.below(others) as usize,
    };
    // Turn the index among the other names into an index among all names.
    for &(_, place) in own {
        chosen += usize::from(place <= chosen);
    }
    chosen
}

/// Returns the kind of program that looks up `target` if the scenario names none.
fn usual_program(target: LookupTarget) -> CallerKind {
    match target.name.suffix() {
        Suffix::SERVER => CallerKind::Smb,
        Suffix::WORKSTATION => CallerKind::Sockets,
        _ => CallerKind::Netbios,
    }
}

/// Returns the resolver that handles a lookup of `target` by the program `by` on `client`, and the kind of
/// program that it sees. Returns `None` if the lookup goes straight to NetBT.
pub(crate) fn resolver_for<'a>(
    client: HostId,
    target: LookupTarget,
    by: CallerKind,
    plan: &'a WorldPlan,
    world: &World,
) -> Option<(&'a ResolverHook, CallerKind)> {
    let hook = plan.part_of_group::<ResolverHook>(client)?;
    // A host without an address cannot use its resolver.
    if world.host(client).address().is_unspecified() {
        return None;
    }
    let is_foreign = by == CallerKind::Locator && !is_own_domain(plan, world, client, target);
    Some((hook, if is_foreign { usual_program(target) } else { by }))
}

/// Makes `client` look up `target`. If `use_cache` is `false`, the client's caches are cleared
/// first.
pub(crate) fn look_up(
    context: &mut ActionContext<'_>,
    client: HostId,
    target: LookupTarget,
    by: Option<CallerKind>,
    use_cache: bool,
) {
    let by = by.unwrap_or(usual_program(target));
    if context.world.host(client).state() != HostState::On {
        if context.state.is_down_by_fault(client, context.world) {
            let missed = NbtProtocolEvent::LookupMissed(target, by);
            context.world.events.emit(context.now(), client, missed);
        }
        return;
    }
    let request = context.next_request();
    let started = NbtProtocolEvent::LookupStarted(request, target, by);
    context.world.events.emit(context.now(), client, started);
    context.track_request(request);
    if !use_cache {
        context.world.send_netbt_input(client, NbtInput::Purge, context.sched);
    }
    if let Some((hook, program)) = resolver_for(client, target, by, context.plan, context.world) {
        let lookup = LookupRequest { request, name: target.name, program, use_cache };
        return (hook.resolve)(client, lookup, context.world, context.sched);
    }
    let input = NbtInput::Resolve { request, name: target.name };
    context.world.send_netbt_input(client, input, context.sched);
}
