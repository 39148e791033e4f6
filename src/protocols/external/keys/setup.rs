//! Reads the `program` of each host, and puts it in the place of the host's simulated services.
//!
//! A scenario is read in passes. `AfterHosts` only marks the hosts that run programs. Their
//! simulated services are still planned, so that other hosts can name them as servers or partners.
//! `Settings` then reads each program and removes those services, in that order, because
//! `read_program` takes the WINS partners from their plans.
//!
//! Reading a program inspects the real machine, and so must not happen if `refusal` objects.

use super::keywords::{Interface, KEYS, ProgramEntry};
use super::plan::{program_of, programs, pull_partners};
use super::presets::{Configuration, Preset};
use crate::host::events::Executables;
use crate::host::linux;
use crate::host::program::{InitialFile, ProgramPlan, SERVICE};
use std::sync::Arc;
use winstorm_base::sorted_by_key;
use winstorm_browser::keys::keywords::BrowserHostKeys;
use winstorm_dhcp::keys::server::SERVER_KEY;
use winstorm_language::document::{Item, Span, Toml};
use winstorm_language::grammar::ContributedKeys;
use winstorm_language::tables::HostKeys;
use winstorm_netbios::keys::assignments::{Assignee, NameAssignment};
use winstorm_netbios::keys::host::NetbiosKeys;
use winstorm_netbios::keys::nbt::client_config::HostNameKeys;
use winstorm_netbios::keys::nbt::plan::{NbtPlan, NbtPlanExt};
use winstorm_netbios::keys::servers::{WinsPlan, WinsPlanExt};
use winstorm_netbios::keys::wins::keywords::ServerKeys;
use winstorm_netbios::nbt::NameUse;
use winstorm_scenario::metrics::ProgramIdentity;
use winstorm_scenario::{
    Approximation, Diagnostic, ExplainSections, InputFile, MemoryUse, Plan, PlanBuilder, ReadPass,
    RunsProgram, ServiceDescription, Setup, WorldBuilder, WorldPlan,
};
use winstorm_sim::{HostId, World};
use winstorm_wire::NameError;

/// The maximum number of hosts with programs. Each needs several processes and descriptors.
const HOSTS_MAX: usize = 200;
/// The approximate memory of one program, which is between that of nmbd and of a domain controller.
const PROGRAM_BYTES: u64 = 30 << 20;

/// The keys of a host that configure what a program replaces.
const REPLACED_KEYS: [&str; 10] = [
    NetbiosKeys::NBT,
    NetbiosKeys::WINS,
    BrowserHostKeys::BROWSER,
    "dns",
    HostNameKeys::NAMES,
    HostNameKeys::GROUP_NAMES,
    HostNameKeys::USER,
    HostKeys::CPU,
    HostKeys::DISK,
    HostKeys::TIMER_PHASE,
];
/// The keys with which a scenario declares what a program without a preset does.
const DECLARING_KEYS: &[&str] =
    &["nbt", "names", "group_names", "wins", "wins.partners", "wins.pull_interval"];

pub(crate) struct ProgramSetup;

impl Setup for ProgramSetup {
    fn keys(&self) -> &'static [ContributedKeys] {
        KEYS
    }

    fn read(&self, builder: &mut PlanBuilder<'_>, pass: ReadPass) {
        let mut entries = Vec::new();
        for (host, table) in builder.first_hosts() {
            if let Some(entry) = ProgramEntry::read(table) {
                entries.push((host, entry));
            }
        }
        if pass == ReadPass::AfterHosts {
            for &(host, _) in &entries {
                builder.plan.set_part_of_group(host, RunsProgram);
            }
        }
        if pass != ReadPass::Settings {
            return;
        }
        let Some((_, first)) = entries.first() else { return };
        let refusal = refusal(builder);
        if let Some(Refusal { message, hint }) = &refusal {
            builder.out.add(Diagnostic::new(first.span, message).note(*hint));
        }
        for (host, entry) in entries {
            // The real machine is not inspected without permission.
            if refusal.is_none()
                && let Some(program) = read_program(builder, host, &entry)
            {
                builder.plan.set_part_of_group(host, Arc::new(program));
            }
            replace_services(&mut builder.plan, host, entry.preset_name());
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
            if let Some(program) = program_of(plan, host) {
                text.host_lines.insert(hosts[0].group, explanation(program));
            }
        }
    }

    fn install(&self, builder: &mut WorldBuilder<'_>) -> Result<(), NameError> {
        for (host, program) in programs(builder.plan) {
            builder.world.emits_packets = true;
            linux::install(builder, host, program.clone());
        }
        Ok(())
    }
}

/// Marks the results that are computed from the state of simulated servers alone.
pub(crate) fn approximations(plan: &Plan) -> Vec<Approximation> {
    let metrics = [
        "wins.",
        "replication.",
        "databases.",
        "browser.",
        "dhcp.requests_without_free_address",
        "dns.",
        "fault.LABEL.convergence_time",
    ];
    Vec::from_iter(plan.has_programs().then(|| Approximation {
        hosts: plan.host_refs().collect(),
        reason: "external programs not counted",
        metrics: metrics.map(String::from).into(),
        conditions: &["databases_agree", "one_holder"],
    }))
}

/// Lists the executables and scripts of the plan, followed by the executables that were started in
/// `world`. Files with the same hash are listed once, under the first name.
pub(crate) fn identities(plan: &Plan, world: Option<&World>) -> Vec<ProgramIdentity> {
    let is_new = |listed: &[ProgramIdentity], sha256: &str| {
        listed.iter().all(|identity| identity.sha256 != sha256)
    };
    let mut listed = Vec::new();
    for (_, program) in programs(plan) {
        let executable = &program.executable;
        if is_new(&listed, &executable.sha256) {
            listed.push(ProgramIdentity {
                name: file_name(&executable.path.to_string_lossy()).into(),
                version: program.version.0.get_or_init(|| linux::version(program)).clone(),
                sha256: executable.sha256.clone(),
            });
        }
        // For a script, the interpreter's hash says little.
        let name = program.title.clone();
        if program.files.iter().any(|file| file.path == name)
            && let Some(script) = linux::find_executable(&name, &program.files)
            && is_new(&listed, &script.sha256)
        {
            listed.push(ProgramIdentity { name, version: None, sha256: script.sha256 });
        }
    }
    if let Some(started) = world.and_then(World::shared::<Executables>) {
        for (sha256, name) in sorted_by_key(&started.names, |&(_, name)| name) {
            if is_new(&listed, sha256) {
                listed.push(ProgramIdentity {
                    name: name.clone(),
                    version: None,
                    sha256: sha256.clone(),
                });
            }
        }
    }
    listed
}

/// Describes everything that determines what a program does, so that users can decide to trust it.
fn explanation(program: &ProgramPlan) -> Vec<String> {
    let mut lines =
        vec![format!("runs {} {}", program.executable.path.display(), program.arguments.join(" "))];
    if program.wins_partners.is_some() {
        lines.push("is a WINS server".into());
    }
    if let Some(delay) = program.every {
        lines.push(format!("starts again {delay} after each exit"));
    }
    lines.extend(program.version_option.iter().map(|option| format!("is also run with {option}")));
    lines.extend(
        program.environment.iter().map(|(name, value)| format!("has the variable {name}={value}")),
    );
    lines.extend(program.files.iter().map(|file| format!("has the file {}", file.path)));
    for (name, text) in &program.generated {
        let settings = text
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty() && !line.starts_with(['#', ';']));
        lines.push(format!("{name}: {}", Vec::from_iter(settings).join("; ")));
    }
    lines
}

/// An error that rules out all programs of a scenario.
struct Refusal {
    message: String,
    hint: &'static str,
}

/// Returns the reason why the scenario may not run programs, if there is one.
fn refusal(builder: &PlanBuilder<'_>) -> Option<Refusal> {
    if !linux::IS_SUPPORTED {
        let hint = "remove `program`; `profile = \"samba\"` simulates Samba on every platform";
        let message = "external programs run only on Linux on x86-64".into();
        Some(Refusal { message, hint })
    } else if !builder.plugins.allows_programs() {
        let hint = "programs can read and change all your files; if you trust the scenario, add \
                    --allow-programs to the command line";
        let message = "this scenario runs external programs, which needs --allow-programs".into();
        Some(Refusal { message, hint })
    } else {
        let count = builder.plan.sum_over_hosts(|host| builder.plan.runs_program(host).into());
        let message = format!("{count} hosts run programs, but the limit is {HOSTS_MAX}");
        let hint = "simulate the others with `profile = \"samba\"`";
        (count > HOSTS_MAX as u64).then_some(Refusal { message, hint })
    }
}

/// Plans the program of `host`. Returns `None` if its command or one of its files is missing, which
/// has then been reported.
fn read_program(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    entry: &ProgramEntry<'_>,
) -> Option<ProgramPlan> {
    let keys = &entry.keys;
    let preset = entry.preset();
    let Some(command) = keys.command.value.or(preset.map(|preset| preset.executable)) else {
        // Any other problem is an invalid value, which has been reported.
        if keys.preset.is_none() && !keys.command.is_present() {
            builder.report_error(entry.span, "a program needs `preset` or `command`");
        }
        return None;
    };
    check_keys(builder, host, entry, preset);
    let copies = copies(builder, keys.files);
    let files = read_files(builder, &copies, command);
    if files.len() < copies.len() {
        return None;
    }
    // A word that names one of the files stands for its copy.
    let copy_of = |word: &str| {
        copies.iter().find(|copy| copy.source.text() == Some(word)).map(|copy| copy.path)
    };
    let Some(executable) = linux::find_executable(copy_of(command).unwrap_or(command), &files)
    else {
        builder.out.add(not_installed(keys.command.span_or(entry.span), command, preset));
        return None;
    };
    // An installed interpreter is named after the script that it runs.
    let script = match keys.args.value.first() {
        Some(first) if preset.is_none() && copy_of(command).is_none() => copy_of(first),
        _ => None,
    };
    let mut environment = Vec::new();
    for variable in &keys.env.entries {
        if let Some(value) = variable.node.text() {
            environment.push((variable.key.clone(), value.into()));
        }
    }
    let mut program = ProgramPlan {
        title: script.unwrap_or(file_name(command)).into(),
        executable,
        environment,
        files,
        uses_json_lines: keys.interface.value == Interface::JsonLines,
        every: keys.every,
        exit_codes: keys.exit_codes.iter().copied().map(i32::from).collect(),
        turn_limit: keys.turn_limit,
        offsets_clock: entry.host.get(HostKeys::CLOCK).is_none(),
        wins_partners: builder.plan.own_wins(host).map(|_| pull_partners(&builder.plan, host)),
        version_option: keys.version_option.or(preset.map(|_| "--version")).map(String::from),
        ..ProgramPlan::default()
    };
    if let Some(preset) = preset {
        program.arguments.extend(preset.arguments.iter().copied().map(String::from));
        let file = keys.config_file.value.and_then(|path| builder.read_lines(path));
        (preset.configure)(&mut Configuration {
            builder,
            host,
            entry,
            own_file: String::from_utf8_lossy(&file.unwrap_or_default()).into(),
            own_lines: keys.config.value.join("\n"),
            program: &mut program,
        });
    }
    for argument in &keys.args.value {
        program.arguments.push(copy_of(argument).unwrap_or(argument).into());
    }
    Some(program)
}

/// Returns the error for a `command` that was not found.
fn not_installed(span: Span, command: &str, preset: Option<&Preset>) -> Diagnostic {
    let error = Diagnostic::new(span, format!("the program `{command}` is not installed"));
    match preset.filter(|preset| preset.executable == command) {
        Some(Preset { packages, .. }) => {
            error.note(format!("on Debian, install it with: sudo apt-get install {packages}"))
        }
        None => error.help("write an absolute path or a name in PATH, or list the file in `files`"),
    }
}

/// A file to copy to a host's disk.
struct FileCopy<'a> {
    /// The path on the host's disk.
    path: &'a str,
    /// The path in the scenario's folder.
    source: &'a Item,
}

/// Reads the value of `files`, which is a list of sources or a table of sources by path.
fn copies<'a>(builder: &mut PlanBuilder<'_>, files: Option<&'a Item>) -> Vec<FileCopy<'a>> {
    let Some(files) = files else { return Vec::new() };
    let mut copies = Vec::new();
    for source in files.items() {
        if let Some(text) = source.text() {
            copies.push(FileCopy { path: file_name(text), source });
        }
    }
    for entry in &files.keys().entries {
        copies.push(FileCopy { path: &entry.key, source: &entry.node });
    }
    for (index, &FileCopy { path, source }) in copies.iter().enumerate() {
        if path.split('/').any(|part| matches!(part, "" | "." | "..")) {
            let message = format!("`{path}` is not a path on the host's disk");
            builder.out.refuse(
                source.span,
                message,
                "write a relative path without `..`, such as `etc/hosts`",
            );
        } else if copies[..index].iter().any(|earlier| earlier.path == path) {
            builder.out.refuse(
                source.span,
                format!("two files are copied to `{path}`"),
                "name the copies in a table",
            );
        }
    }
    copies
}

/// Reads the files to copy. A file that cannot be read is reported and left out.
fn read_files(
    builder: &mut PlanBuilder<'_>,
    copies: &[FileCopy<'_>],
    command: &str,
) -> Vec<InitialFile> {
    let mut files = Vec::new();
    for &FileCopy { path, source } in copies {
        let Some(InputFile { bytes, mut mode }) = builder.read_file_with_mode(source) else {
            continue;
        };
        // Archives and editors lose modes, and the scenario has said that this file is a program.
        if source.text() == Some(command) || path == command.trim_start_matches("./") {
            mode |= 0o111;
        }
        files.push(InitialFile { path: path.into(), bytes, mode });
    }
    files
}

/// Reports the keys of a host that its program would ignore.
fn check_keys(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    entry: &ProgramEntry<'_>,
    preset: Option<&Preset>,
) {
    let supported = preset.map_or(DECLARING_KEYS, |preset| preset.keys);
    let subject = preset.map_or("a program without a preset".into(), |preset| {
        format!("the preset `{}`", preset.name)
    });
    let mut reject = |path: &str, span| {
        let error = Diagnostic::new(span, format!("`{path}` does not apply to {subject}"));
        builder.out.add(error.hint("remove the key, and use the program's own configuration"));
    };

    // Beside any other program, `dhcp_server` runs the simulated server.
    let dhcp_server = Some(SERVER_KEY).filter(|key| supported.contains(key));
    for key in REPLACED_KEYS.into_iter().chain(dhcp_server) {
        let Some(service) = entry.host.entry(key) else { continue };
        if matches!(service.node.value, Toml::Switch(false)) {
            continue;
        }
        if !supported.contains(&key) {
            reject(key, service.key_span);
            continue;
        }
        for setting in &service.node.keys().entries {
            let path = format!("{key}.{}", setting.key);
            let is_software = setting.key == ServerKeys::SOFTWARE;
            let names_preset = is_software
                && preset.is_some_and(|preset| setting.node.text() == Some(preset.name));
            if !names_preset && !supported.contains(&path.as_str()) {
                reject(&path, setting.key_span);
            }
        }
    }

    let keys = &entry.keys;
    let mut ignored = match preset {
        Some(_) => vec![keys.interface.entry],
        None => vec![keys.config.entry, keys.config_file.entry],
    };
    if !preset.is_some_and(|preset| preset.has_members) {
        ignored.push(keys.members.entry);
    }
    let profile = entry.host.entry(HostKeys::PROFILE);
    if profile.is_some_and(|profile| profile.node.text() != Some("samba")) {
        ignored.push(profile);
    }
    for setting in ignored.into_iter().flatten() {
        reject(&setting.key, setting.key_span);
    }

    if builder.plan.failover_set_of(host).is_some() {
        builder.report_error(entry.span, "a cluster node cannot run an external program");
    }
}

/// Removes the simulated NetBIOS and WINS services of the group that begins with `first`.
///
/// They were planned so that other hosts could name this one as their server or partner. The names
/// that they would have owned remain the truth against which lookups are judged.
fn replace_services(plan: &mut WorldPlan, first: HostId, preset: Option<&str>) {
    let group = plan.hosts[first.index()].group;
    let hosts =
        Vec::from_iter(plan.host_refs().filter(|host| plan.hosts[host.index()].group == group));
    let owns_names = matches!(preset, None | Some("nmbd" | "smbd" | "samba-ad"));
    for host in hosts {
        if owns_names && plan.nbt_of(host).is_some() {
            let names =
                plan.identity(host).into_iter().flat_map(|identity| identity.startup_names());
            let holder = Assignee::Host(host);
            plan.parts.of_mut().extend(names.map(|owned| NameAssignment {
                name: owned.name,
                group: owned.kind == NameUse::Group,
                holder,
            }));
        }
        let planned = &mut plan.hosts[host.index()];
        planned.has_server |= matches!(preset, None | Some("dnsmasq" | "dhcpd" | "smbd" | "ctdb"));
        planned.needs_registry = false;
    }
    plan.remove_part_of_group::<NbtPlan>(first);
    plan.remove_part_of_group::<WinsPlan>(first);
    let group = &mut plan.groups[group.index()];
    group.are_clients = false;
    group.is_individual = false;
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
