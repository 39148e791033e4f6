//! `winstorm new`: writes a commented starter scenario, and the schema that its first line names.
//!
//! The templates are embedded in the program, so the command needs no other file.

use super::exit::{Exit, cannot_write, print};
use clap::builder::{EnumValueParser, PossibleValue, TypedValueParser};
use clap::error::{ContextKind, ContextValue};
use clap::{Arg, Args, Command, ValueEnum};
use serde_json::Value;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use winstorm_report::{command_line, path_argument};
use winstorm_scenario::{Plugins, SCHEMA_TITLE, schema};

/// The name of the schema file, which is written to the scenario's folder.
const SCHEMA_FILE: &str = "winstorm.schema.json";

#[derive(Args, Debug)]
#[command(after_help = format!(
    "The command also writes {SCHEMA_FILE} to the scenario's folder. Editors with TOML support \
     use that file to complete and check keys. An existing scenario is never overwritten."
))]
pub(super) struct NewArguments {
    /// The template to start from.
    #[arg(value_enum, value_parser = TemplateParser, default_value_t = Template::Failover)]
    template: Template,
    /// The scenario file to create [default: TEMPLATE.toml].
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// List the templates, and write nothing.
    #[arg(long, conflicts_with_all = ["template", "out"])]
    list: bool,
}

#[derive(Copy, Clone, Debug, ValueEnum)]
enum Template {
    /// Two sites with replicating WINS servers; the primary server loses power.
    Failover,
    /// A two-node cluster with a checkpointed registry key; one node loses power.
    Cluster,
    /// A workgroup whose master browser loses power and is replaced by an election.
    Browsers,
    /// Two DHCP servers with a split scope; one server loses power.
    Dhcp,
    /// WINS is switched off; shows which clients can no longer resolve which names.
    Retire,
}

impl Template {
    fn text(self) -> &'static str {
        match self {
            Template::Failover => include_str!("templates/failover.toml"),
            Template::Cluster => include_str!("templates/cluster.toml"),
            Template::Browsers => include_str!("templates/browsers.toml"),
            Template::Dhcp => include_str!("templates/dhcp.toml"),
            Template::Retire => include_str!("templates/retire.toml"),
        }
    }

    /// Returns the template's name and description, as `--help` shows them.
    fn name_and_description(self) -> (String, String) {
        let value = self.to_possible_value().expect("no template is hidden");
        (value.get_name().into(), value.get_help().map(ToString::to_string).unwrap_or_default())
    }
}

/// Parses the name of a template, and points to `--out` if the argument is something else.
#[derive(Clone)]
struct TemplateParser;

impl TypedValueParser for TemplateParser {
    type Value = Template;

    fn parse_ref(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        value: &OsStr,
    ) -> Result<Template, clap::Error> {
        EnumValueParser::new().parse_ref(command, arg, value).map_err(|mut error| {
            let tip = "to choose the name of the new file, use `--out FILE`";
            error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
            error
        })
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(Template::value_variants().iter().filter_map(Template::to_possible_value)))
    }
}

pub(super) fn main(plugins: &Plugins, arguments: &NewArguments) -> Result<Exit, Exit> {
    if arguments.list {
        let all = Template::value_variants().iter().map(|it| it.name_and_description());
        let lines = all.map(|(name, description)| format!("{name:<10}{description}\n"));
        return print(&String::from_iter(lines)).map(|()| Exit::Success);
    }
    let (name, _) = arguments.template.name_and_description();
    let file = arguments.out.clone().unwrap_or_else(|| format!("{name}.toml").into());
    let schema_file = file.with_file_name(SCHEMA_FILE);
    check_destination(&file, &schema_file)?;
    let text = format!("#:schema ./{SCHEMA_FILE}\n{}", arguments.template.text());
    create(&file, &text).map_err(cannot_write(&file))?;
    // Replace an old schema instead of writing into it, because it may be a link.
    let _ = fs::remove_file(&schema_file);
    if let Err(error) = create(&schema_file, &schema(plugins)) {
        // Remove the new scenario, so that the same command can be tried again.
        let _ = fs::remove_file(&file);
        return Err(cannot_write(&schema_file)(error));
    }
    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    let command = |verb, options: &[&str]| {
        let options = options.iter().map(|word| word.to_string());
        command_line(verb, &Vec::from_iter([path_argument(&file)].into_iter().chain(options)))
    };
    print(&format!(
        "Created {}, and {} for editors.\n\nRun the scenario and write a report with charts:\n  \
         {}\nRun it with 20 random seeds:\n  {}\nAfter you edit it, check it for errors:\n  {}\n",
        file.display(),
        schema_file.display(),
        command("run", &["--out", &format!("out/{stem}-run")]),
        command("sweep", &["--seeds", "1..20"]),
        command("check", &[]),
    ))?;
    Ok(Exit::Success)
}

/// Refuses to continue if writing either file would destroy something other than an old schema.
fn check_destination(file: &Path, schema_file: &Path) -> Result<(), Exit> {
    let exists = |path: &Path| path.symlink_metadata().is_ok();
    if exists(file) {
        return Err(usage_error!(
            "{} already exists; choose another name with --out",
            file.display()
        ));
    }
    let is_folder = file.to_string_lossy().trim_end_matches('.').ends_with(std::path::is_separator);
    if is_folder || file.file_name().is_none_or(|name| name.eq_ignore_ascii_case(SCHEMA_FILE)) {
        return Err(usage_error!("--out {}: choose a name such as office.toml", file.display()));
    }
    let is_schema = |bytes: Vec<u8>| {
        serde_json::from_slice::<Value>(&bytes).is_ok_and(|json| json["title"] == SCHEMA_TITLE)
    };
    if exists(schema_file) && !fs::read(schema_file).is_ok_and(is_schema) {
        return Err(usage_error!(
            "{} already exists and is not a winstorm schema; move that file, or choose another \
             folder with --out",
            schema_file.display()
        ));
    }
    Ok(())
}

/// Writes a new file, creating its folder if necessary. Leaves no partial file behind.
fn create(file: &Path, text: &str) -> io::Result<()> {
    fs::create_dir_all(file.parent().ok_or(ErrorKind::InvalidInput)?)?;
    let written = File::create_new(file)?.write_all(text.as_bytes());
    written.inspect_err(|_| drop(fs::remove_file(file)))
}
