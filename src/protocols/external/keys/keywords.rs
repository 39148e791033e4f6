//! The host key `program`.

use super::presets::{PRESET_NAMES, PRESETS, Preset};
use winstorm_base::SimDuration;
use winstorm_language::document::{Item, Span, Table};
use winstorm_language::grammar::ContributedKeys;
use winstorm_language::parameters::keyword_enum;
use winstorm_language::tables::plugin_keys;
use winstorm_language::{Keys, Spanned};

pub(crate) const KEYS: &[ContributedKeys] =
    &[ContributedKeys { to: "a host", after: "", keys: ProgramHostKeys::KEYS }];

/// The keys that external programs add to a host.
#[derive(Keys)]
struct ProgramHostKeys<'a> {
    /// An external program that runs in place of the host's simulated NetBIOS, WINS and browser
    /// services: the name of a preset, or a table. Needs `--allow-programs` and Linux on x86-64.
    /// Default: none.
    #[key(setting, kind = Either(&[Keyword(PRESET_NAMES), Table(ProgramKeys::SPEC)]))]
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
    #[key(setting, kind = Hosts)]
    pub members: Spanned<'a, &'a [Item]>,
    /// The executable: an absolute path, a name in `PATH`, or one of `files`. Default: that of the
    /// preset.
    pub command: Spanned<'a, Option<&'a str>>,
    /// The arguments, after those of the preset. `{dir}`, `{run}`, `{host}`, `{computer}` and
    /// `{address}` are replaced. Default: none.
    #[key(setting, kind = List(&Verbatim))]
    pub args: Spanned<'a, Vec<&'a str>>,
    /// Files in the scenario's folder to copy to the host's disk, which is the program's working
    /// directory. A table gives each copy a path, such as `etc/hosts`. Default: none.
    #[key(kind = Either(&[List(&Text), Named("file", &Text)]))]
    pub files: Option<&'a Item>,
    /// A file to add to the configuration of the preset. Default: none.
    #[key(setting, kind = Text)]
    pub config_file: Spanned<'a, Option<&'a Item>>,
    /// Lines to add to the configuration of the preset, after `config_file`. Default: none.
    #[key(setting, kind = List(&Verbatim))]
    pub config: Spanned<'a, Vec<&'a str>>,
    /// The environment variables to set for the program. Default: none.
    #[key(setting, kind = Named("variable", &Verbatim))]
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
