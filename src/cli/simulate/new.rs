//! `winstorm new`: writes a commented starter scenario or a shipped example, and the schema that its first
//! line names. Both are embedded in the program, so the command needs no other file.

use crate::cli::shared::exit::{Exit, output_failure, print};
use crate::cli::shared::stored::Files;
use clap::Args;
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use winstorm_files::{Destination, Replace, SEAL, seal};
use winstorm_language::document;
use winstorm_language::tables::ScenarioKeys;
use winstorm_results::command::{command_line, path_argument};
use winstorm_scenario::{Diagnostics, FileSource, Loader, Plugins, SCHEMA_TITLE, nearest, schema};
use winstorm_view::SHIPPED_FILES;

/// The name of the schema file, which is written to the scenario's folder.
const SCHEMA_FILE: &str = "winstorm.schema.json";

struct Template {
    name: &'static str,
    description: &'static str,
    text: &'static str,
    /// A `--vary` option on which the template's headline figure depends.
    vary: Option<&'static str>,
}

const TEMPLATES: [Template; 12] = [
    Template {
        name: "failover",
        description: "How long do clients wait when the primary WINS server loses power?",
        text: include_str!("../templates/failover.toml"),
        vary: None,
    },
    Template {
        name: "convergence",
        description: "How long do WINS servers take to catch up after a partition has healed?",
        text: include_str!("../templates/convergence.toml"),
        vary: Some("host.wins-*.wins.pull_interval=5min..60min step 5min"),
    },
    Template {
        name: "storm",
        description: "How long until every host can be found when hundreds start at once?",
        text: include_str!("../templates/storm.toml"),
        vary: Some("workload.monday.boot_storm.within=5s,15s,30s,1min"),
    },
    Template {
        name: "checkpoint",
        description: "How long is a clustered service down, and which registry changes does it lose?",
        text: include_str!("../templates/checkpoint.toml"),
        vary: None,
    },
    Template {
        name: "browse-lists",
        description: "How long until every browse list has a new server, or has dropped a dead one?",
        text: include_str!("../templates/browse-lists.toml"),
        vary: Some("host.*.browser.master_periodicity=2min,6min,12min"),
    },
    Template {
        name: "topology",
        description: "Which WINS servers should replicate, how often, and at what cost on each line?",
        text: include_str!("../templates/topology.toml"),
        vary: Some("let.sites=2,4,6,8,12"),
    },
    Template {
        name: "cluster",
        description: "A two-node Server 2022 cluster with a file share witness; one node loses power.",
        text: include_str!("../templates/cluster.toml"),
        vary: None,
    },
    Template {
        name: "multi-site",
        description: "A cluster in two sites loses a node. How long is each kind of client out?",
        text: include_str!("../templates/multi-site.toml"),
        vary: None,
    },
    Template {
        name: "cluster-2000",
        description: "A two-node Windows 2000 cluster with a quorum disk; one node loses power.",
        text: include_str!("../templates/cluster-2000.toml"),
        vary: None,
    },
    Template {
        name: "browsers",
        description: "A workgroup whose master browser loses power and is replaced by an election.",
        text: include_str!("../templates/browsers.toml"),
        vary: None,
    },
    Template {
        name: "dhcp",
        description: "Two DHCP servers with a split scope; one server loses power.",
        text: include_str!("../templates/dhcp.toml"),
        vary: None,
    },
    Template {
        name: "retire",
        description: "WINS is switched off; shows which clients can no longer resolve which names.",
        text: include_str!("../templates/retire.toml"),
        vary: None,
    },
];

#[derive(Args, Debug)]
#[command(after_help = format!(
    "{}\nThe command also writes {SCHEMA_FILE} to the scenario's folder. Editors with TOML support \
     use that file to complete and check keys. An existing scenario is never overwritten.",
    list_templates()
))]
pub(crate) struct NewArguments {
    /// The template to start from, or a shipped example such as `wins/primary-failover` or `Q174070`.
    #[arg(default_value = TEMPLATES[0].name)]
    template: String,
    /// The scenario file to create [default: TEMPLATE.toml].
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// List the templates, and write nothing. With a word, list the shipped examples that have it in their
    /// name, title or comments.
    #[arg(long, value_name = "WORD", conflicts_with_all = ["template", "out"])]
    list: Option<Option<String>>,
}

/// A shipped scenario.
struct Example {
    /// The path below `scenarios/`, without `.toml`.
    name: &'static str,
    text: &'static str,
}

pub(crate) fn main(plugins: &Plugins, arguments: &NewArguments) -> Result<Exit, Exit> {
    if let Some(word) = &arguments.list {
        let all = || format!("{}\n{}\n", list_templates(), how_to_find_examples());
        return print(&word.as_deref().map_or_else(|| Ok(all()), list_examples)?)
            .map(|()| Exit::Success);
    }
    let template = TEMPLATES.iter().find(|template| template.name == arguments.template);
    let (name, text, companions) = match template {
        Some(template) => (template.name, template.text, Vec::new()),
        None => {
            let example = find_example(&arguments.template)?;
            (example.short_name(), example.text, example.companions(plugins))
        }
    };
    let file = arguments.out.clone().unwrap_or_else(|| format!("{name}.toml").into());
    let schema_file = file.with_file_name(SCHEMA_FILE);
    check_destination(&file, &schema_file)?;
    let lines = text.split_inclusive('\n').filter(|line| !line.starts_with("#:schema"));
    let text = format!("#:schema ./{SCHEMA_FILE}\n{}", String::from_iter(lines));
    let mut files = vec![(file.clone(), text.into_bytes())];
    for (name, bytes) in companions {
        let path = file.with_file_name(name);
        if path.symlink_metadata().is_err() {
            files.push((path, bytes));
        } else if !fs::read(&path).is_ok_and(|old| old == bytes) {
            return Err(usage_error!(
                "the example needs its own {}; choose another folder with --out",
                path.display()
            ));
        }
    }
    let created =
        Vec::from_iter(files.iter().map(|(path, _)| path.display().to_string())).join(", ");
    create_all(&files)?;
    let has_new_schema = write_schema(plugins, &schema_file).inspect_err(|_| remove_all(&files))?;
    let advice = next_steps(&file, template.and_then(|template| template.vary));
    let schema = schema_file.display();
    if has_new_schema {
        print(&format!("Created {created}, and {schema} for editors.\n\n{advice}"))?;
    } else {
        print(&format!("Created {created}. Your own {schema} was kept.\n\n{advice}"))?;
    }
    Ok(Exit::Success)
}

fn next_steps(file: &Path, vary: Option<&str>) -> String {
    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    let command = |verb, options: &[&str]| {
        let options = options.iter().map(|word| word.to_string());
        command_line(verb, &Vec::from_iter([path_argument(file)].into_iter().chain(options)))
    };
    let sweep = match vary {
        Some(vary) => format!(
            "Chart how the result depends on a value:\n  {}",
            command("sweep", &["--vary", vary])
        ),
        None => format!("Run it with 20 random seeds:\n  {}", command("sweep", &[])),
    };
    format!(
        "Run the scenario and write a report with charts:\n  {}\n{sweep}\nLook up keys while you edit it:\n  {}\n  {}\n",
        command("run", &["--out", &format!("out/{stem}-run")]),
        command_line("help", &["scenario".into()]),
        command_line("help", &["faults".into()]),
    )
}

fn list_templates() -> String {
    let lines = TEMPLATES
        .iter()
        .map(|Template { name, description, .. }| format!("  {name:14}{description}\n"));
    format!("Templates:\n{}", String::from_iter(lines))
}

fn how_to_find_examples() -> String {
    let list = command_line("new", &["--list".into(), "quorum".into()]);
    format!("A word finds shipped examples, which `new` copies too: {list}")
}

/// Lists the examples that have `word` in their name, title or comments, in any case.
fn list_examples(word: &str) -> Result<String, Exit> {
    let mut out = String::new();
    for Example { name, text } in examples() {
        let root = document::parse(text, &mut Diagnostics::default());
        let line = root.text(ScenarioKeys::TITLE).map(|title| format!("{name:30}  {title}\n"));
        let comments = String::from_iter(text.lines().filter(|line| line.starts_with('#')));
        let mentions = |text: &str| text.to_lowercase().contains(&word.to_lowercase());
        out.extend(line.filter(|line| mentions(line) || mentions(&comments)));
    }
    if out.is_empty() { Err(usage_error!("no example mentions `{word}`")) } else { Ok(out) }
}

fn examples() -> impl Iterator<Item = Example> {
    SHIPPED_FILES.iter().filter_map(|(path, bytes)| {
        Some(Example { name: path.strip_suffix(".toml")?, text: str::from_utf8(bytes).ok()? })
    })
}

/// Finds an example by its path, or by its file name if no other has the same.
fn find_example(given: &str) -> Result<Example, Exit> {
    let path = given.replace('\\', "/");
    let wanted = path.trim_start_matches("scenarios/").trim_end_matches(".toml");
    let is_wanted = |name: &str| name.eq_ignore_ascii_case(wanted);
    let mut found = Vec::from_iter(
        examples().filter(|example| is_wanted(example.name) || is_wanted(example.short_name())),
    );
    if found.len() > 1 {
        let names = Vec::from_iter(found.iter().map(|example| example.name)).join(", ");
        return Err(usage_error!("several examples are called `{given}`; choose one of {names}"));
    }
    if let Some(example) = found.pop() {
        return Ok(example);
    }
    let mut names = Vec::from_iter(TEMPLATES.iter().map(|template| template.name));
    names.extend(examples().flat_map(|example| [example.name, example.short_name()]));
    let near = nearest(wanted, names.into_iter()).map(|name| format!("; did you mean `{name}`?"));
    Err(usage_error!(
        "there is no template or example `{given}`{}\n\n{}\n{}\n\
         To choose the name of the new file, use `--out FILE`.",
        near.unwrap_or_default(),
        list_templates(),
        how_to_find_examples()
    ))
}

impl Example {
    fn short_name(&self) -> &'static str {
        self.name.rsplit('/').next().unwrap_or_default()
    }

    /// Returns the files that the example refers to, by their paths relative to it.
    fn companions(&self, plugins: &Plugins) -> Files {
        let path = PathBuf::from(format!("{}.toml", self.name));
        let loader = Loader {
            plugins: plugins.allowing_programs(),
            path,
            files: FileSource::Embedded(SHIPPED_FILES),
        };
        // An example can be copied even if a program that it needs is not installed.
        let (_, read) = loader.load_listing_files(self.text, &[], &[]);
        let folder = &self.name[..self.name.len() - self.short_name().len()];
        let used = SHIPPED_FILES.iter().filter(|(name, _)| read[1..].contains(&name.into()));
        used.filter_map(|(name, bytes)| Some((name.strip_prefix(folder)?.into(), bytes.to_vec())))
            .collect()
    }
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

/// Creates all of `files` or none, so that the same command can be tried again.
fn create_all(files: &[(PathBuf, Vec<u8>)]) -> Result<(), Exit> {
    for (index, (path, bytes)) in files.iter().enumerate() {
        if let Err(error) = Destination::new(path, Replace::Nothing).write(bytes) {
            remove_all(&files[..index]);
            return Err(output_failure(error));
        }
    }
    Ok(())
}

fn remove_all(files: &[(PathBuf, Vec<u8>)]) {
    for (path, _) in files {
        let _ = fs::remove_file(path); // The error that led here is the one to report.
    }
}

/// Writes the schema. Returns `false` if `file` is a schema that the user has edited or linked, which is
/// then kept.
fn write_schema(plugins: &Plugins, file: &Path) -> Result<bool, Exit> {
    let text =
        schema(plugins.vocabulary()).replacen('{', &format!("{{\n  \"$comment\": \"{SEAL}\","), 1);
    let replace = Replace::Unedited { earlier: Some(SCHEMA_TITLE) };
    match Destination::new(file, replace).write(seal(&text).as_bytes()) {
        Ok(()) => Ok(true),
        Err(error) if error.is_refusal() => Ok(false),
        Err(error) => Err(output_failure(error)),
    }
}
