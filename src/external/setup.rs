//! Reads the `program` of each host, and puts it in the place of the host's simulated services.

use crate::events::Executables;
use crate::keywords::KEYS;
use crate::linux;
use crate::plan::{InitialFile, ProgramPlan, SERVICE, program_of, programs, pull_partners};
use crate::presets::{Configuration, PRESETS, Preset};
use std::sync::Arc;
use winstorm_base::{ActorId, SimDuration, sorted_by_key};
use winstorm_netbios::nbt::NameUse;
use winstorm_netbios::nbt::model::plan::{NbtPlan, NbtPlanExt};
use winstorm_netbios::nbt::model::possible_holders::{Assignee, NameAssignment};
use winstorm_netbios::wins::model::plan::{WinsPlan, WinsPlanExt};
use winstorm_scenario::document::{Item, Table, Toml};
use winstorm_scenario::grammar::ContributedKeys;
use winstorm_scenario::metrics::{ProgramIdentity, Topology};
use winstorm_scenario::{
    Assumption, Diagnostic, ExplainSections, InputFile, MemoryUse, Plan, PlanBuilder, ReadPass,
    RunsProgram, ServiceDescription, Setup, WorldBuilder, WorldPlan, values,
};
use winstorm_sim::{HostId, World};
use winstorm_wire::NameError;

/// The maximum number of hosts with programs. Each needs several processes and descriptors.
const HOSTS_MAX: usize = 200;
/// The approximate memory of one program, which is between that of nmbd and of a domain controller.
const PROGRAM_BYTES: u64 = 30 << 20;

/// The keys of a host that configure what a program replaces.
const REPLACED_KEYS: [&str; 10] =
    ["nbt", "wins", "browser", "dns", "names", "group_names", "user", "cpu", "disk", "timer_phase"];
/// The keys with which a scenario declares what a program without a preset does.
const DECLARING_KEYS: &[&str] =
    &["nbt", "names", "group_names", "wins", "wins.partners", "wins.pull_interval"];

pub(crate) struct ProgramSetup;

impl Setup for ProgramSetup {
    fn keys(&self) -> &'static [ContributedKeys] {
        KEYS
    }

    fn read(&self, builder: &mut PlanBuilder<'_>, pass: ReadPass) {
        let mut entries = builder.first_hosts();
        entries.retain(|it| it.1.get("program").is_some());
        if pass == ReadPass::AfterHosts {
            entries.iter().for_each(|it| builder.plan.set_part_of_group(it.0, RunsProgram));
        }
        let Some((_, first)) = entries.first().filter(|_| pass == ReadPass::Settings) else {
            return;
        };
        let refusal = refusal(builder);
        if let Some((message, hint)) = &refusal {
            builder.out.add(Diagnostic::new(first.span("program"), message).note(*hint));
        }
        for (host, entry) in entries {
            // The real machine is not inspected without permission.
            if let Some(program) =
                refusal.is_none().then(|| read_program(builder, host, entry)).flatten()
            {
                builder.plan.set_part_of_group(host, Arc::new(program));
            }
            replace_services(&mut builder.plan, host, entry);
            let service = ServiceDescription {
                process_name: Some(SERVICE),
                reads_date: true,
                ..Default::default()
            };
            builder.plan.add_service_to_group(host, service);
        }
    }

    fn is_used_by(&self, plan: &Plan) -> bool {
        plan.has_programs()
    }

    fn memory(&self, plan: &Plan) -> Vec<MemoryUse> {
        let count = programs(plan).count() as u64;
        Vec::from_iter(
            (count > 0).then(|| MemoryUse::new("external programs", count, PROGRAM_BYTES)),
        )
    }

    fn explain(&self, plan: &Plan, text: &mut ExplainSections) {
        for (host, hosts) in plan.by_group() {
            text.host_lines
                .extend(program_of(plan, host).map(|it| (hosts[0].group, explanation(it))));
        }
    }

    fn install(&self, builder: &mut WorldBuilder<'_>) -> Result<(), NameError> {
        for (host, _) in programs(builder.plan) {
            builder.world.emits_packets = true;
            linux::install(builder, host);
        }
        Ok(())
    }
}

pub(crate) fn topology(plan: &Plan) -> Topology {
    let mut topology = Topology::default();
    let named = |host: HostId| (ActorId(host.0), plan.server_name(host));
    for (host, program) in programs(plan) {
        topology.roles.push((ActorId(host.0), program.title.clone()));
        for &(partner, _) in program.wins_partners.iter().flatten() {
            topology.title = "WINS replication partners";
            topology.flows.push([named(partner), named(host)]);
        }
    }
    topology
}

/// Marks the results that are computed from the state of simulated servers alone.
pub(crate) fn assumptions(plan: &Plan) -> Vec<Assumption> {
    let metrics = [
        "wins.",
        "replication.",
        "databases.",
        "browser.",
        "dhcp.requests_without_free_address",
        "dns.",
        "fault.LABEL.convergence_time",
    ];
    Vec::from_iter(plan.has_programs().then(|| Assumption {
        hosts: plan.host_refs().collect(),
        reason: "external programs not counted",
        metrics: metrics.map(String::from).into(),
        conditions: &["databases_agree", "one_holder"],
    }))
}

pub(crate) fn identities(plan: &Plan, world: Option<&World>) -> Vec<ProgramIdentity> {
    let mut all: Vec<ProgramIdentity> = Vec::new();
    for (_, program) in programs(plan) {
        let (name, sha256) = (program.title.clone(), program.executable.sha256.clone());
        if all.iter().all(|it| it.sha256 != sha256) {
            let version = program.version.0.get_or_init(|| linux::version(program)).clone();
            all.push(ProgramIdentity {
                name: file_name(&program.executable.path.to_string_lossy()).into(),
                version,
                sha256,
            });
        }
        // For a script, the interpreter's hash says little.
        let script = program
            .files
            .iter()
            .any(|file| file.path == name)
            .then(|| linux::find_executable(&name, &program.files));
        let script =
            script.flatten().filter(|script| all.iter().all(|it| it.sha256 != script.sha256));
        all.extend(script.map(|it| ProgramIdentity { name, version: None, sha256: it.sha256 }));
    }
    if let Some(started) = world.and_then(World::shared::<Executables>) {
        for (sha256, name) in sorted_by_key(&started.names, |&(_, name)| name) {
            if all.iter().all(|known| known.sha256 != *sha256) {
                all.push(ProgramIdentity {
                    name: name.clone(),
                    version: None,
                    sha256: sha256.clone(),
                });
            }
        }
    }
    all
}

/// Describes everything that determines what a program does, so that users can decide to trust it.
fn explanation(program: &ProgramPlan) -> Vec<String> {
    let mut lines =
        vec![format!("runs {} {}", program.executable.path.display(), program.arguments.join(" "))];
    lines.extend(program.wins_partners.as_ref().map(|_| "is a WINS server".into()));
    lines.extend(program.every.map(|it| format!("starts again {it} after each exit")));
    lines.extend(program.version_option.iter().map(|it| format!("is also run with {it}")));
    lines.extend(
        program.environment.iter().map(|(name, value)| format!("has the variable {name}={value}")),
    );
    lines.extend(program.files.iter().map(|file| format!("has the file {}", file.path)));
    for (name, text) in &program.generated {
        let settings =
            text.lines().map(str::trim).filter(|it| !it.is_empty() && !it.starts_with(['#', ';']));
        lines.push(format!("{name}: {}", Vec::from_iter(settings).join("; ")));
    }
    lines
}

/// Returns the message and the note of the error that rules out all programs of the scenario, if any.
fn refusal(builder: &PlanBuilder<'_>) -> Option<(String, &'static str)> {
    if !linux::IS_SUPPORTED {
        let hint = "remove `program`; `profile = \"samba\"` simulates Samba on every platform";
        Some(("external programs run only on Linux on x86-64".into(), hint))
    } else if !builder.plugins.allows_programs() {
        let hint = "programs can read and change all your files; if you trust the scenario, add \
                    --allow-programs to the command line";
        Some(("this scenario runs external programs, which needs --allow-programs".into(), hint))
    } else {
        let count = builder.plan.sum_over_hosts(|it| builder.plan.runs_program(it).into());
        let message = format!("{count} hosts run programs, but the limit is {HOSTS_MAX}");
        (count > HOSTS_MAX as u64)
            .then_some((message, "simulate the others with `profile = \"samba\"`"))
    }
}

pub(crate) fn preset_of(entry: &Table) -> Option<&'static Preset> {
    let name = entry.get("program")?.or_key("preset")?.text()?;
    PRESETS.iter().find(|it| it.name == name)
}

fn read_program(builder: &mut PlanBuilder<'_>, host: HostId, entry: &Table) -> Option<ProgramPlan> {
    let (table, preset) = (entry.inner("program"), preset_of(entry));
    let Some(command) = table.text("command").or(preset.map(|it| it.executable)) else {
        // Any other problem is an invalid value, which has been reported.
        if entry.get("program")?.or_key("preset").or(table.get("command")).is_none() {
            builder.report_error(entry.span("program"), "a program needs `preset` or `command`");
        }
        return None;
    };
    check_keys(builder, host, entry, preset);
    let copies = copies(builder, table);
    let mut files = Vec::new();
    for &(path, node) in &copies {
        let Some(InputFile { bytes, mut mode }) = builder.read_file_with_mode(node) else {
            continue;
        };
        // Archives and editors lose modes, and the scenario has said that this file is a program.
        if node.text() == Some(command) || path == command.trim_start_matches("./") {
            mode |= 0o111;
        }
        files.push(InitialFile { path: path.into(), bytes, mode });
    }
    if files.len() < copies.len() {
        return None;
    }
    // A word that names one of the files stands for its copy.
    let copy_of = |word: &str| copies.iter().find(|it| it.1.text() == Some(word)).map(|it| it.0);
    let Some(executable) = linux::find_executable(copy_of(command).unwrap_or(command), &files)
    else {
        let hint = match preset.filter(|it| it.executable == command) {
            Some(it) => format!("on Debian, install it with: sudo apt-get install {}", it.packages),
            None => "write an absolute path or a name in PATH, or list the file in `files`".into(),
        };
        let span = table.span_or("command", entry.span("program"));
        builder.out.add(
            Diagnostic::new(span, format!("the program `{command}` is not installed")).note(hint),
        );
        return None;
    };
    let texts = |key| table.items(key).iter().filter_map(Item::text);
    let script = texts("args")
        .next()
        .and_then(copy_of)
        .filter(|_| preset.is_none() && copy_of(command).is_none());
    let variables = table.inner("env").entries.iter();
    let code =
        |it: &Item| if let Toml::Integer(Some(code)) = it.value { Some(code as i32) } else { None };
    let mut program = ProgramPlan {
        title: script.unwrap_or(file_name(command)).into(),
        executable,
        arguments: preset.iter().flat_map(|it| it.arguments).map(|it| it.to_string()).collect(),
        environment: variables
            .filter_map(|it| Some((it.key.clone(), it.node.text()?.into())))
            .collect(),
        files,
        uses_json_lines: table.text("interface") == Some("json-lines"),
        every: table.parse("every", values::interval),
        exit_codes: table.items("exit_codes").iter().filter_map(code).collect(),
        turn_limit: table
            .parse("turn_limit", values::interval)
            .unwrap_or(SimDuration::from_secs(20)),
        offsets_clock: entry.get("clock").is_none(),
        wins_partners: builder.plan.own_wins(host).map(|_| pull_partners(&builder.plan, host)),
        version_option: table
            .text("version_option")
            .or(preset.map(|_| "--version"))
            .map(String::from),
        ..ProgramPlan::default()
    };
    if let Some(preset) = preset {
        let file =
            table.get("config_file").and_then(|it| builder.read_lines(it)).unwrap_or_default();
        let own =
            [String::from_utf8_lossy(&file).into(), Vec::from_iter(texts("config")).join("\n")];
        (preset.configure)(&mut Configuration { builder, host, entry, own, program: &mut program });
    }
    program.arguments.extend(texts("args").map(|it| copy_of(it).unwrap_or(it).into()));
    Some(program)
}

/// Returns the path on the host's disk and the source of each entry of `files`.
fn copies<'a>(builder: &mut PlanBuilder<'_>, table: &'a Table) -> Vec<(&'a str, &'a Item)> {
    let listed = table.items("files").iter().filter_map(|it| Some((file_name(it.text()?), it)));
    let all = Vec::from_iter(
        listed.chain(table.inner("files").entries.iter().map(|it| (&*it.key, &it.node))),
    );
    for (index, (path, node)) in all.iter().enumerate() {
        if path.split('/').any(|it| matches!(it, "" | "." | "..")) {
            let message = format!("`{path}` is not a path on the host's disk");
            builder.out.refuse(
                node.span,
                message,
                "write a relative path without `..`, such as `etc/hosts`",
            );
        } else if all[..index].iter().any(|it| it.0 == *path) {
            builder.out.refuse(
                node.span,
                format!("two files are copied to `{path}`"),
                "name the copies in a table",
            );
        }
    }
    all
}

/// Reports the keys of a host that its program would ignore.
fn check_keys(builder: &mut PlanBuilder<'_>, host: HostId, entry: &Table, preset: Option<&Preset>) {
    let known = preset.map_or(DECLARING_KEYS, |it| it.keys);
    let subject = preset
        .map_or("a program without a preset".into(), |it| format!("the preset `{}`", it.name));
    let mut ignored = Vec::new();
    // Beside any other program, `dhcp_server` runs the simulated server.
    let dhcp_server = Some("dhcp_server").filter(|key| known.contains(key));
    for key in
        REPLACED_KEYS.into_iter().chain(dhcp_server).filter(|key| entry.switch(key) != Some(false))
    {
        if !known.contains(&key) {
            ignored.extend(entry.key_span(key).map(|span| (key.to_string(), span)));
            continue;
        }
        let names_preset = |it: &Item| preset.is_some_and(|preset| it.text() == Some(preset.name));
        let inner = entry
            .inner(key)
            .entries
            .iter()
            .filter(|it| !(it.key == "software" && names_preset(&it.node)));
        ignored.extend(
            inner
                .map(|it| (format!("{key}.{}", it.key), it.key_span))
                .filter(|it| !known.contains(&&*it.0)),
        );
    }
    let own: &[&str] = if preset.is_some() { &["interface"] } else { &["config", "config_file"] };
    ignored.extend(
        own.iter().filter_map(|key| Some((key.to_string(), entry.inner("program").key_span(key)?))),
    );
    if !known.contains(&"program.members") {
        ignored.extend(
            entry.inner("program").key_span("members").map(|span| ("members".into(), span)),
        );
    }
    let profile = entry.key_span("profile").filter(|_| entry.text("profile") != Some("samba"));
    ignored.extend(profile.map(|span| ("profile".into(), span)));
    for (key, span) in ignored {
        let error = Diagnostic::new(span, format!("`{key}` does not apply to {subject}"));
        builder.out.add(error.hint("remove the key, and use the program's own configuration"));
    }
    if builder.plan.failover_set_of(host).is_some() {
        builder
            .report_error(entry.span("program"), "a cluster node cannot run an external program");
    }
}

/// Removes the simulated NetBIOS and WINS services of the group that begins with `first`.
///
/// They were planned so that other hosts could name this one as their server or partner. The names
/// that they would have owned remain the truth against which lookups are judged.
fn replace_services(plan: &mut WorldPlan, first: HostId, entry: &Table) {
    let (group, preset) = (plan.hosts[first.index()].group, preset_of(entry).map(|it| it.name));
    for host in Vec::from_iter(plan.host_refs().filter(|it| plan.hosts[it.index()].group == group))
    {
        if matches!(preset, None | Some("nmbd" | "smbd" | "samba-ad"))
            && plan.nbt_of(host).is_some()
        {
            let names = plan.identity(host).into_iter().flat_map(|it| it.startup_names());
            let holder = Assignee::Host(host);
            plan.parts.of_mut().extend(names.map(|it| NameAssignment {
                name: it.name,
                group: it.kind == NameUse::Group,
                holder,
            }));
        }
        let own = &mut plan.hosts[host.index()];
        own.has_server |= matches!(preset, None | Some("dnsmasq" | "dhcpd" | "smbd" | "ctdb"));
        own.needs_registry = false;
    }
    plan.remove_part_of_group::<NbtPlan>(first);
    plan.remove_part_of_group::<WinsPlan>(first);
    let group = &mut plan.groups[group.index()];
    (group.are_clients, group.is_individual) = (false, false);
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
