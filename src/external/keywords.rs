//! The host key `program` and the condition `program_logged`.

use crate::events::log_of;
use crate::presets::PRESET_NAMES;
use winstorm_base::figures::pluralize;
use winstorm_scenario::document::{Table, quoted};
use winstorm_scenario::grammar::Kind::{self, Either, Hosts, Interval, List, Named, Number, Text};
use winstorm_scenario::grammar::{ContributedKeys, Spec, key, required_key, spec};
use winstorm_scenario::{
    Condition, ConditionEvaluation, IntervalCondition, Keyword, PlanBuilder, describe_hosts,
    table_keyword,
};
use winstorm_sim::HostId;

pub(crate) static KEYS: &[ContributedKeys] = &[ContributedKeys {
    to: "a host",
    after: "",
    keys: &[key(
        "program",
        Either(&[Kind::Keyword(PRESET_NAMES), Kind::Table(&PROGRAM)]),
        "An external program that runs in place of the host's simulated NetBIOS, WINS and browser \
         services: the name of a preset, or a table. Needs `--allow-programs` and Linux on x86-64. \
         Default: none.",
    )],
}];

static PROGRAM: Spec = spec(
    "an external program",
    &[
        key(
            "preset",
            Kind::Keyword(PRESET_NAMES),
            "A known program, whose configuration is derived from the host's keys `nbt`, `wins`, \
             `browser` and `dhcp_server`. Default: none.",
        ),
        key(
            "members",
            Hosts,
            "All nodes of a `ctdb` cluster, or the primary and the secondary of a `dhcpd` failover \
             pair, in that order. Every member must have the same list. Default: none.",
        ),
        key(
            "command",
            Text,
            "The executable: an absolute path, a name in `PATH`, or one of `files`. Default: that of \
             the preset.",
        ),
        key(
            "args",
            List(&Kind::Verbatim),
            "The arguments, after those of the preset. `{dir}`, `{run}`, `{host}`, `{computer}` and \
             `{address}` are replaced. Default: none.",
        ),
        key(
            "files",
            Either(&[List(&Text), Named("file", &Text)]),
            "Files in the scenario's folder to copy to the host's disk, which is the program's working \
             directory. A table gives each copy a path, such as `etc/hosts`. Default: none.",
        ),
        key(
            "config_file",
            Text,
            "A file to add to the configuration of the preset. Default: none.",
        ),
        key(
            "config",
            List(&Kind::Verbatim),
            "Lines to add to the configuration of the preset, after `config_file`. Default: none.",
        ),
        key(
            "env",
            Named("variable", &Kind::Verbatim),
            "The environment variables to set for the program. Default: none.",
        ),
        key(
            "interface",
            Kind::Keyword(&["system-calls", "json-lines"]),
            "Whether the program is unmodified, or exchanges lines of JSON with winstorm. Default: \
             `system-calls`.",
        ),
        key(
            "every",
            Interval,
            "The time after which the program starts again when it has exited. Default: it starts only \
             at boot.",
        ),
        key(
            "exit_codes",
            List(&Number(1, 255)),
            "The exit codes other than 0 that do not fail the run. Default: none; 1 for `nmblookup`.",
        ),
        key(
            "turn_limit",
            Interval,
            "The real time that the program may take to handle one event. Default: `20s`.",
        ),
        key(
            "version_option",
            Text,
            "The argument with which the program prints its version for the results. Default: \
             `--version` for a preset other than `ctdb`; otherwise, only the hash is recorded.",
        ),
    ],
);

pub(crate) const PROGRAM_LOGGED: Keyword<Condition> = table_keyword(
    key(
        "program_logged",
        Kind::Table(&LOGGED),
        "The number of lines with a given text that external programs print during the period is within \
         the given limits.",
    ),
    "An administrator searches the log of a daemon, or the output of a command.",
    program_logged,
);

static LOGGED: Spec = spec(
    "a search of program output",
    &[
        required_key("hosts", Hosts, "The hosts whose lines are counted together."),
        required_key("text", Text, "The text that a line must contain, in the same case."),
        key(
            "at_least",
            Number(0, 1_000_000_000),
            "The smallest count that satisfies the condition. Default: 1, or 0 if `at_most` is set.",
        ),
        key(
            "at_most",
            Number(0, 1_000_000_000),
            "The largest count that satisfies the condition. Default: no maximum.",
        ),
    ],
);

fn program_logged(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let (hosts, text) = (builder.host_set(table.get("hosts")?), table.text("text")?.to_string());
    if let Some(&other) = hosts.iter().find(|&&it| !builder.plan.runs_program(it)) {
        let message = format!("host `{}` has no `program`", builder.plan.name_of(other));
        builder.report_error(table.span("hosts"), message);
    }
    let most = table.count("at_most");
    let least = table.count("at_least").unwrap_or(most.is_none().into());
    let amount = match most {
        None => format!("at least {}", pluralize(least, "line")),
        Some(most) if most == least => pluralize(most, "line"),
        Some(most) if most > least => format!("{least} to {}", pluralize(most, "line")),
        Some(_) => {
            builder.report_error(table.span("at_most"), "`at_most` is less than `at_least`");
            return None;
        }
    };
    let who = describe_hosts(&builder.plan, &hosts);
    let (description, about) =
        (format!("the output of {who} has {amount} with {}", quoted(&text)), hosts.clone());
    let interval = IntervalCondition {
        evaluate: Box::new(move |view, (from, until)| {
            let lines = hosts.iter().flat_map(|it: &HostId| log_of(*it, view.world));
            let count = lines
                .filter(|it| (from..=until).contains(&it.0) && it.1.contains(&text))
                .count() as u64;
            let found = format!(
                "{who} printed {} with {}{}",
                pluralize(count, "line"),
                quoted(&text),
                winstorm_scenario::amounts::during((from, until), view.planned_end())
            );
            (count >= least && most.is_none_or(|it| count <= it), found)
        }),
        inconclusive_reason: Box::new(|_, _| None),
        is_final: Box::new(move |holds| if holds { most.is_none() } else { least == 0 }),
    };
    Some(Condition::new(description, about, ConditionEvaluation::Interval(interval)))
}
