//! Name lookups as a workload, as a single step and as probes.

use super::explain::describe_targets;
use super::plan::NbtPlanExt;
use super::promised::{LookupTarget, NamesAsked};
use super::resolver::{LookupRequest, ResolverHook};
use super::steps::mute;
use super::targets::{lookup_target, lookup_targets};
use super::words::ASKED_NAME;
use super::{NbtNews, has_all_names};
use crate::nameserver::model::asked::NetbiosWorldExt;
use crate::nbt::NbtInput;
use std::collections::BTreeSet;
use winstorm_base::{Stream, word_of};
use winstorm_scenario::document::Table;
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::grammar::{Key, Spec, key, must, spec};
use winstorm_scenario::parameters::EnumKind;
use winstorm_scenario::{
    Build, HostRef, LooksUp, NamesWanted, Next, Probe, Source, Stage, Step, Word, WorkPace,
    Workload, WorldPlan, away, table_word, word,
};
use winstorm_sim::{Life, World};
use winstorm_wire::Suffix;
use winstorm_wire::name_calls::AskingProgram;

/// The lookup workload.
pub static WORKLOADS: &[Word<Workload>] = &[table_word(
    key("lookups", Table(&LOOKUPS), "Hosts look names up."),
    "Ordinary work: people open files on a server, print, and start programs that look for a database. Each time \
     a name has to become an address.",
    lookups,
)];

/// The step that performs a single lookup.
pub const LOOKUP: Word<Step> = table_word(
    key("lookup", Table(&ONE_LOOKUP), "Hosts look a name up."),
    "Somebody types `net use` or `ping FILES`, once.",
    |build, table| {
        let hosts = build.host_set(table.get("host")?);
        let target = table.get("name").and_then(|n| lookup_target(build, n))?;
        let look = if hosts.len() == 1 { "looks" } else { "look" };
        let says = format!("{} {look} {} up", build.words().hosts(&hosts), target.name);
        let by = program(build, table, &hosts, &[target]);
        let has_resolver =
            |host: &HostRef| build.plan.part_of_group::<ResolverHook>(*host).is_some();
        let with_resolver = BTreeSet::from_iter(hosts.iter().copied().filter(has_resolver));
        let why_not = move |host, world: &World| {
            if with_resolver.contains(&host) { away(host, world) } else { mute(host, world) }
        };
        let step = Step::at_each(&hosts, says, why_not, move |h, stage| {
            look_up(stage, h, target, by, true)
        });
        Some(step.tells(LooksUp).tells(NamesAsked(vec![target])))
    },
);

/// The probes for lookups and registrations.
pub static PROBES: &[Word<Probe>] = &[
    word(
        key("success", Hosts, "Share of successful look-ups by these hosts."),
        "How many of those who look for something find it: what people complain about when it falls.",
        |build, entry| {
            let hosts = build.host_set(&entry.node);
            let says = format!("successful look-ups by {}", build.words().hosts(&hosts));
            Some(Probe::new(says, "%", Source::Successes(hosts)))
        },
    ),
    word(
        key("registered", Hosts, "Share of these hosts with all names registered."),
        "How many machines can be found under all their names, such as after a morning's boot storm.",
        |build, entry| {
            let hosts = build.host_set(&entry.node);
            let who = build.words().hosts(&hosts);
            let look = Source::World(Box::new(move |_, world| {
                let ready = hosts.iter().filter(|host| has_all_names(**host, world)).count();
                vec![ready as f64 * 100.0 / hosts.len() as f64]
            }));
            Some(Probe::new(format!("share of {who} with all names registered"), "%", look))
        },
    ),
    table_word(
        key("lookup", Table(&ONE_LOOKUP), "The time one look-up takes."),
        "A monitoring tool asks for the same name again and again, and writes down how long it waits.",
        |build, table| {
            let node = table.get("host")?;
            let hosts = build.host_set(node);
            if hosts.len() > 1 {
                build.mistake(node.span, "one host probes, not several");
            }
            let target = table.get("name").and_then(|n| lookup_target(build, n));
            let (host, target) = (*hosts.first()?, target?);
            let says = format!("time until {} knows {}", build.words().host(host), target.name);
            let by = program(build, table, &hosts, &[target]);
            let ask =
                Box::new(move |stage: &mut Stage<'_>| look_up(stage, host, target, by, false));
            let mut probe = Probe::new(says, "s", Source::Lookup(host, target.name, ask));
            probe.facts.add(LooksUp);
            probe.facts.add(NamesAsked(vec![target]));
            Some(probe)
        },
    ),
];

static LOOKUPS: Spec = Spec {
    more: WorkPace::KEYS,
    ..spec(
        "a look-up workload",
        &[
            must("hosts", Hosts, "Who asks."),
            must("names", Hosts, "Hosts to look up, or NetBIOS names with their suffix (CORP#1C)."),
            key(
                "in_turn",
                Switch,
                "Whether the names take turns instead of being drawn. Default false.",
            ),
            key("cache", Switch, "Whether the client's name cache may answer. Default true."),
            BY,
        ],
    )
};

static ONE_LOOKUP: Spec = spec("a look-up", &[must("host", Hosts, "Who asks."), ASKED_NAME, BY]);

const BY: Key = key(
    "by",
    AskingProgram::KIND,
    "What kind of program asks at a host with `dns`. Default: smb for suffix 20, sockets for 00, else netbios.",
);

/// Reads the `by` key, which names the kind of program that performs the lookup, and checks it
/// against the hosts and targets.
fn program(
    build: &mut Build<'_>,
    table: &Table,
    hosts: &[HostRef],
    targets: &[LookupTarget],
) -> Option<AskingProgram> {
    let by = table.value("by")?;
    let (suffixes, which): (&[_], _) = match by {
        AskingProgram::Netbios => return Some(by),
        AskingProgram::Sockets | AskingProgram::Smb => {
            (&[Suffix::WORKSTATION, Suffix::SERVER], "00 and 20")
        }
        AskingProgram::Locator => (&[Suffix::DOMAIN_CONTROLLERS], "1C"),
    };
    if let Some(other) = targets.iter().find(|target| !suffixes.contains(&target.name.suffix())) {
        build.mistake(
            table.span("by"),
            format!("`{}` is for names with {which}, not for {}", word_of(by), other.name),
        );
    }
    if hosts.iter().all(|&host| build.plan.part_of_group::<ResolverHook>(host).is_none()) {
        build.no_effect(table, "by", "none of these hosts has `dns`");
    }
    Some(by)
}

/// Returns whether the target's short domain name refers to the host's own DNS domain. For any
/// other domain, the host knows only the short name.
fn is_own_domain(plan: &WorldPlan, world: &World, host: HostRef, target: LookupTarget) -> bool {
    let (asked, own) = (target.name.text(), plan.nbt_of(host).and_then(|nbt| nbt.domain));
    let hook = plan.part_of_group::<ResolverHook>(host);
    match own {
        Some(_) => plan.domain_name(own) == asked,
        None => {
            hook.is_some_and(|hook| (hook.is_in_domain)(host.id(), &asked, world))
                || plan.domains().iter().all(|it| it.workgroup || it.netbios == asked)
        }
    }
}

fn lookups(build: &mut Build<'_>, table: &Table) -> Option<Workload> {
    let pace = WorkPace::read(build, table);
    let hosts = build.clients_in(table);
    let mut targets: Vec<LookupTarget> = Vec::new();
    for node in table.items("names") {
        if let Some(text) = node.text() {
            targets.extend(lookup_targets(build, text, node.span));
        }
    }
    if let Some(node) = table.get("names").filter(|n| n.items().is_empty()) {
        build.mistake(node.span, "the look-ups have nothing to look up");
    }
    targets.dedup();
    let use_cache = table.switch("cache").unwrap_or(true);
    let by = program(build, table, hosts.as_ref()?, &targets);
    let by_key = by.map_or(String::new(), |by| format!(", by = {:?}", word_of(by)));
    let in_turn = table.is_on("in_turn");
    if in_turn && table.text("law") != Some("fixed") {
        build.out.refuse(
            table.span("in_turn"),
            "names take turns at a fixed pace only",
            "add `law = \"fixed\"`",
        );
    }
    let turns = if in_turn { " in turn" } else { "" };
    let (hosts, pace, words) = (hosts?, pace?, build.words());
    let says = format!(
        "{} look up {}{turns}{by_key}, {}{}",
        words.hosts(&hosts),
        describe_targets(&words, &targets),
        pace.in_words(),
        if use_cache { "" } else { ", past the name cache" }
    );
    let first = move |stream: &mut Stream| pace.first(stream);
    let all = targets.clone();
    let mut own = vec![Vec::new(); build.plan.hosts.len()];
    for (place, host) in targets.iter().enumerate().filter_map(|(i, t)| Some((i, t.host?))) {
        own[host.index()].push(place);
    }
    let work = move |host: HostRef, stage: &mut Stage<'_>, stream: &mut Stream| {
        if stage.now() >= pace.until {
            return Next::default();
        }
        // Choose among the other hosts' names, because a host already knows its own.
        let own = &own[host.index()];
        let others = (targets.len() - own.len()) as u64;
        let turn =
            in_turn.then(|| (pace.turn(stage.now())? + u64::from(host.0)).checked_rem(others));
        let mut chosen = turn.flatten().unwrap_or_else(|| stream.below(others)) as usize;
        for &place in own {
            chosen += usize::from(place <= chosen);
        }
        let after = Some(pace.gap(stream));
        if let Some(&target) = targets.get(chosen) {
            look_up(stage, host, target, by, use_cache);
            let plan = stage.plan;
            stage.as_if("step", stage.now(), host, |host| {
                let name =
                    target.host.map_or(target.name.to_string(), |it| plan.name_of(it).into());
                format!("lookup = {{ host = {host:?}, name = {name:?}{by_key} }}")
            });
        }
        Next { back: None, after }
    };
    Some(
        Workload::new(says, hosts, first, Some(Box::new(work)))
            .tells(LooksUp)
            .tells(NamesWanted(all.iter().map(|target| target.name).collect()))
            .tells(NamesAsked(all)),
    )
}

/// Makes `client` look up `target`. If `use_cache` is `false`, the client's caches are cleared
/// first.
pub fn look_up(
    stage: &mut Stage<'_>,
    client: HostRef,
    target: LookupTarget,
    by: Option<AskingProgram>,
    use_cache: bool,
) {
    if stage.world.host(client.id()).life() != Life::On {
        return;
    }
    let request = stage.next_request();
    stage.world.happenings.tell(stage.now(), client.id(), NbtNews::Asks(request, target));
    stage.awaits(request);
    if !use_cache {
        stage.world.ask(client.id(), NbtInput::Purge, stage.sched);
    }
    // A host without an address cannot use its resolver.
    if let Some(hook) = stage.plan.part_of_group::<ResolverHook>(client)
        && !stage.world.host(client.id()).address().is_unspecified()
    {
        let by = by.filter(|&by| {
            by != AskingProgram::Locator || is_own_domain(stage.plan, stage.world, client, target)
        });
        let by = by.unwrap_or(match target.name.suffix() {
            Suffix::SERVER => AskingProgram::Smb,
            Suffix::WORKSTATION => AskingProgram::Sockets,
            _ => AskingProgram::Netbios,
        });
        let lookup = LookupRequest { request, name: target.name, program: by, use_cache };
        (hook.resolve)(client.id(), lookup, stage.world, stage.sched);
        return;
    }
    let input = NbtInput::Resolve { request, name: target.name };
    stage.world.ask(client.id(), input, stage.sched);
}
