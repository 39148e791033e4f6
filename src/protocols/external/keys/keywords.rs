//! The host key `program` and the condition `program_logged`.

use crate::host::events::log_of;
use super::presets::{PRESET_NAMES, PRESETS, Preset};
use winstorm_base::SimDuration;
use winstorm_base::figures::pluralize;
use winstorm_language::document::{Item, Span, Table, quoted};
use winstorm_language::grammar::{ContributedKeys, Kind, key};
use winstorm_language::parameters::keyword_enum;
use winstorm_language::tables::plugin_keys;
use winstorm_language::{Keys, Spanned};
use winstorm_scenario::{
    Condition, ConditionEvaluation, IntervalCondition, Keyword, PlanBuilder, describe_hosts,
    table_keyword,
};

pub(crate) const KEYS: &[ContributedKeys] =
    &[ContributedKeys { to: "a host", after: "", keys: ProgramHostKeys::KEYS }];

/// The keys that external programs add to a host.
#[derive(Keys)]
struct ProgramHostKeys<'a> {
    /// An external program that runs in place of the host's simulated NetBIOS, WINS and browser
    /// services: the name of a preset, or a table. Needs `--allow-programs` and Linux on x86-64.
    /// Default: none.
    #[key(kind = Either(&[Keyword(PRESET_NAMES), Table(ProgramKeys::SPEC)]))]
    program: Option<&'a Item>,
}

const _: () = assert!(ProgramHostKeys::PROGRAM.eq_ignore_ascii_case(plugin_keys::PROGRAM));

#[derive(Keys)]
#[keys(table = "an external program")]
pub(crate) struct ProgramKeys<'a> {
    /// A known program, whose configuration is derived from the host's keys `nbt`, `wins`,
    /// `browser` and `dhcp_server`. Default: none.
    #[key(kind = Keyword(PRESET_NAMES))]
    pub preset: Option<&'a Item>,
    /// All nodes of a `ctdb` cluster, or the primary and the secondary of a `dhcpd` failover pair,
    /// in that order. Every member must have the same list. Default: none.
    #[key(kind = Hosts)]
    pub members: Spanned<'a, &'a [Item]>,
    /// The executable: an absolute path, a name in `PATH`, or one of `files`. Default: that of the
    /// preset.
    pub command: Spanned<'a, Option<&'a str>>,
    /// The arguments, after those of the preset. `{dir}`, `{run}`, `{host}`, `{computer}` and
    /// `{address}` are replaced. Default: none.
    #[key(kind = List(&Verbatim))]
    pub args: Spanned<'a, Vec<&'a str>>,
    /// Files in the scenario's folder to copy to the host's disk, which is the program's working
    /// directory. A table gives each copy a path, such as `etc/hosts`. Default: none.
    #[key(kind = Either(&[List(&Text), Named("file", &Text)]))]
    pub files: Option<&'a Item>,
    /// A file to add to the configuration of the preset. Default: none.
    #[key(kind = Text)]
    pub config_file: Spanned<'a, Option<&'a Item>>,
    /// Lines to add to the configuration of the preset, after `config_file`. Default: none.
    #[key(kind = List(&Verbatim))]
    pub config: Spanned<'a, Vec<&'a str>>,
    /// The environment variables to set for the program. Default: none.
    #[key(kind = Named("variable", &Verbatim))]
    pub env: &'a Table,
    /// Whether the program is unmodified, or exchanges lines of JSON with winstorm.
    #[key(default = "system-calls")]
    pub interface: Spanned<'a, Interface>,
    /// The time after which the program starts again when it has exited. Default: it starts only at
    /// boot.
    #[key(kind = Interval)]
    pub every: Option<SimDuration>,
    /// The exit codes other than 0 that do not fail the run. Default: none; 1 for `nmblookup`.
    #[key(kind = List(&Number(1, 255)))]
    pub exit_codes: Vec<u8>,
    /// The real time that the program may take to handle one event.
    #[key(kind = Interval, default = "20s")]
    pub turn_limit: SimDuration,
    /// The argument with which the program prints its version for the results. Default: `--version`
    /// for a preset other than `ctdb`; otherwise, only the hash is recorded.
    pub version_option: Option<&'a str>,
}

/// The way in which a program communicates with the simulator.
#[derive(Copy, Clone, PartialEq)]
pub(crate) enum Interface {
    SystemCalls,
    JsonLines,
}

keyword_enum! { Interface {
    "system-calls" => SystemCalls,
    "json-lines" => JsonLines,
} }

/// The entry of a host that has a `program`.
pub(crate) struct ProgramEntry<'a> {
    /// All keys of the host.
    pub host: &'a Table,
    /// The location of the value of `program`.
    pub span: Span,
    pub keys: ProgramKeys<'a>,
}

impl<'a> ProgramEntry<'a> {
    /// Reads the table of a host. Returns `None` if the host has no `program`.
    pub(crate) fn read(host: &'a Table) -> Option<Self> {
        let program = ProgramHostKeys::read(host).program?;
        let mut keys = ProgramKeys::read(program.keys());
        // `program = "nmbd"` is short for `program = { preset = "nmbd" }`.
        if program.table().is_none() {
            keys.preset = Some(program);
        }
        Some(ProgramEntry { host, span: program.span, keys })
    }

    pub(crate) fn preset(&self) -> Option<&'static Preset> {
        let name = self.keys.preset?.text()?;
        PRESETS.iter().find(|preset| preset.name == name)
    }

    pub(crate) fn preset_name(&self) -> Option<&'static str> {
        Some(self.preset()?.name)
    }
}

pub(crate) const PROGRAM_LOGGED: Keyword<Condition> = table_keyword(
    key(
        "program_logged",
        Kind::Table(LoggedKeys::SPEC),
        "The number of lines with a given text that external programs print during the period is within \
         the given limits.",
    ),
    "An administrator searches the log of a daemon, or the output of a command.",
    program_logged,
);

#[derive(Keys)]
#[keys(table = "a search of program output")]
struct LoggedKeys<'a> {
    /// The hosts whose lines are counted together.
    #[key(required, kind = Hosts)]
    hosts: Option<&'a Item>,
    /// The text that a line must contain, in the same case.
    #[key(required)]
    text: Option<&'a str>,
    /// The smallest count that satisfies the condition. Default: 1, or 0 if `at_most` is set.
    #[key(range = 0..=1_000_000_000)]
    at_least: Option<u64>,
    /// The largest count that satisfies the condition. Default: no maximum.
    #[key(range = 0..=1_000_000_000)]
    at_most: Spanned<'a, Option<u64>>,
}

fn program_logged(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = LoggedKeys::read(table);
    let hosts = builder.host_set(keys.hosts?);
    let text = keys.text?.to_string();
    if let Some(&other) = hosts.iter().find(|&&host| !builder.plan.runs_program(host)) {
        let message = format!("host `{}` has no `program`", builder.plan.name_of(other));
        builder.report_error(keys.hosts?.span, message);
    }
    let most = keys.at_most.value;
    let least = keys.at_least.unwrap_or(most.is_none().into());
    let amount = match most {
        None => format!("at least {}", pluralize(least, "line")),
        Some(most) if most == least => pluralize(most, "line"),
        Some(most) if most > least => format!("{least} to {}", pluralize(most, "line")),
        Some(_) => {
            builder.report_error(keys.at_most.span(), "`at_most` is less than `at_least`");
            return None;
        }
    };
    let who = describe_hosts(&builder.plan, &hosts);
    let description = format!("the output of {who} has {amount} with {}", quoted(&text));
    let about = hosts.clone();
    let interval = IntervalCondition {
        evaluate: Box::new(move |view, (from, until)| {
            let lines = hosts.iter().flat_map(|&host| log_of(host, view.world));
            let count = lines
                .filter(|(at, line)| (from..=until).contains(at) && line.contains(&text))
                .count() as u64;
            let found = format!(
                "{who} printed {} with {}{}",
                pluralize(count, "line"),
                quoted(&text),
                winstorm_scenario::amounts::during((from, until), view.planned_end())
            );
            (count >= least && most.is_none_or(|most| count <= most), found)
        }),
        inconclusive_reason: Box::new(|_, _| None),
        is_final: Box::new(move |holds| if holds { most.is_none() } else { least == 0 }),
    };
    Some(Condition::new(description, about, ConditionEvaluation::Interval(interval)))
}
