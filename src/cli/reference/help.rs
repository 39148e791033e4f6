//! `winstorm help`: explains a command, or finds scenario keys and metrics by a word.

use super::metrics::{self, INDENT, WIDTH, describe_metric, matching_metrics};
use crate::cli::shared::elsewhere;
use crate::cli::shared::exit::{Exit, print, print_json};
use crate::cli::shared::output::SummaryFormat;
use clap::{Args, Command};
use winstorm_base::figures::pluralize;
use winstorm_base::text::hanging;
use winstorm_scenario::metrics::definition::MetricDefinition;
use winstorm_scenario::{KeyHelp, Plugins, key_index, nearest};

/// The headings of `--help`, each with its commands.
const GROUPS: [(&str, &[&str]); 4] = [
    ("Simulate", &["new", "check", "run", "sweep", "search", "compare", "view"]),
    ("Diagnose", &["why", "show", "shrink"]),
    ("Real networks", &["import", "survive", "retire", "audit"]),
    ("Reference", &["help"]),
];

/// The words for the entries of a top-level table that are not just its name with an `s`.
const ENTRY_WORDS: [(&str, &str); 2] = [("conditions", "expect"), ("expectations", "expect")];

/// The words that ask for the outline of a scenario file.
const OUTLINE_WORDS: [&str; 3] = ["scenario", "scenarios", "keys"];

const OUTLINE: &str = "\
A scenario is a TOML file with the keys below. It describes a network (subnet, link, host, cluster),
what happens in it (workload, step, fault), and what must hold (expect). A key marked `setting` is one
that an administrator can set; the others describe the world or the experiment.

  winstorm new failover    Write a commented example
  winstorm help hosts      List the keys of a table; also faults, steps, clusters and so on

";

/// The number of keys, and of metrics, that a search shows without `--verbose`.
const MATCHES_MAX: usize = 12;

const TOPICS: &str = "\
Look things up:
  winstorm help COMMAND         The options of a command
  winstorm help scenario        The outline of a scenario file
  winstorm help WORD            The keys, faults, steps and metrics that mention WORD
  winstorm help faults          All faults; also hosts, steps, conditions, workloads and metrics

Set up tools:
  winstorm schema               The JSON schema of scenario files, for editors
  winstorm completions SHELL    A script that completes commands and options
  winstorm manpages DIR         The manual pages";

#[derive(Args, Debug)]
#[command(after_help = TOPICS)]
pub(crate) struct HelpArguments {
    /// A command, a key such as `pull_interval`, or any words.
    #[arg(value_name = "WORD")]
    words: Vec<String>,
    /// Show every match, including advanced keys.
    #[arg(long, short)]
    verbose: bool,
    /// The output format. JSON has every match among the keys and metrics.
    #[arg(long, value_enum, default_value_t = SummaryFormat::Text)]
    format: SummaryFormat,
}

/// Makes the help of `program` list its commands under headings, which clap cannot do by itself.
pub(crate) fn grouped(program: Command) -> Command {
    let heading = *program.get_styles().get_header();
    let literal = *program.get_styles().get_literal();
    let mut template = String::from("{about}\n\n{usage-heading} {usage}\n");
    for (title, names) in GROUPS {
        template += &format!("\n{heading}{title}:{heading:#}\n");
        for name in names {
            let about = program
                .find_subcommand(name)
                .and_then(Command::get_about)
                .expect("a described command");
            template += &format!("  {literal}{name:7}{literal:#}  {about}\n");
        }
    }
    program.help_template(format!(
        "{template}\n{heading}Options:{heading:#}\n{{options}}{{after-help}}"
    ))
}

pub(crate) fn main(
    plugins: &Plugins,
    program: Command,
    arguments: &HelpArguments,
) -> Result<Exit, Exit> {
    let mut program = grouped(program);
    let query = arguments.words.join(" ");
    if let [first, rest @ ..] = &arguments.words[..]
        && first == "metrics"
    {
        let name = Some(rest.join(" ")).filter(|name| !name.is_empty());
        return metrics::list(plugins, name.as_deref(), arguments.format);
    }
    if arguments.format == SummaryFormat::Text {
        if query.is_empty() {
            print(&format!("{}\n{TOPICS}\n", program.render_help()))?;
            return Ok(Exit::Success);
        }
        if let Some(tip) = elsewhere::tip(&arguments.words) {
            noteln!("note: {tip}");
        }
        program.build();
        if let Some(command) =
            arguments.words.iter().try_fold(&mut program, Command::find_subcommand_mut)
        {
            return print(&command.render_long_help().to_string()).map(|()| Exit::Success);
        }
    }
    search(plugins, &query, arguments)
}

/// Returns whether every word of `query` begins a word of `text`, in any letter case. A capital begins a
/// word too, as in `RefreshInterval`.
pub(crate) fn has_words(text: &str, query: &str) -> bool {
    let lowercase = text.to_ascii_lowercase();
    let begins_word = |(at, _)| {
        !text[..at].ends_with(char::is_alphabetic) || text[at..].starts_with(char::is_uppercase)
    };
    let query = query.to_ascii_lowercase();
    query.split([' ', '_', '-', '.']).all(|word| lowercase.match_indices(word).any(begins_word))
}

fn search(plugins: &Plugins, query: &str, arguments: &HelpArguments) -> Result<Exit, Exit> {
    let index = key_index(plugins);
    let top_level = index.iter().filter(|key| !key.path.contains('.'));
    let wants_outline = OUTLINE_WORDS.contains(&query);
    let singular = ENTRY_WORDS.iter().find(|(word, _)| *word == query).map(|&(_, table)| table);
    let singular = singular.or(query.strip_suffix('s'));
    let table = top_level.clone().find(|key| Some(key.path.as_str()) == singular);
    let mut keys = match table {
        _ if wants_outline => top_level.collect(),
        Some(table) => keys_named(&index, &table.path),
        None => keys_named(&index, query),
    };
    let is_listed = |key: &&KeyHelp| arguments.verbose || !key.is_advanced || is_named(key, query);
    let exact = keys.iter().copied().filter(is_listed).count();
    let mut metrics = Vec::new();
    if table.is_none() && !wants_outline {
        keys.extend(keys_mentioning(&index, query, &keys));
        metrics = metrics_mentioning(plugins, query);
    }
    if keys.is_empty() && metrics.is_empty() {
        // The query may be one of the keywords that a key takes, such as `jdbc`.
        keys.extend(index.iter().filter(|key| has_words(&key.value, query)));
    }
    if keys.is_empty() && metrics.is_empty() {
        return Err(no_match(&index, query));
    }

    if arguments.format == SummaryFormat::Json {
        print_json(&serde_json::json!({ "keys": keys, "metrics": metrics::json(&metrics) }))?;
        return Ok(Exit::Success);
    }
    if wants_outline {
        print(OUTLINE)?;
    }
    let most = if arguments.verbose { usize::MAX } else { MATCHES_MAX };
    let (keys, advanced): (Vec<_>, Vec<_>) = keys.into_iter().partition(is_listed);
    let keys = Vec::from_iter(keys.into_iter().map(describe_key));
    let metrics = Vec::from_iter(metrics.into_iter().map(describe_metric));
    // The keys that the query names are all shown, however many they are.
    let mut sections = Vec::from_iter(section("Scenario keys", &keys, most.max(exact)));
    if !advanced.is_empty() {
        let count = pluralize(advanced.len() as u64, "advanced key");
        sections.push(format!("Not shown: {count} (use --verbose)\n"));
    }
    sections.extend(section("Metrics", &metrics, most));
    print(&sections.join("\n"))?;
    Ok(Exit::Success)
}

/// Returns the error for a `query` that matches nothing, which suggests a similar key or command.
fn no_match(index: &[KeyHelp], query: &str) -> Exit {
    let commands = GROUPS.iter().flat_map(|(_, names)| names.iter().copied());
    let near = nearest(query, index.iter().map(own_name).chain(commands));
    let near = near.map(|word| format!("; did you mean `{word}`?")).unwrap_or_default();
    usage_error!("no command, key or metric mentions `{query}`{near}")
}

/// Returns the keys besides `known` that mention `query`: first in their own name, then in their
/// path, then in their description.
fn keys_mentioning<'a>(index: &'a [KeyHelp], query: &str, known: &[&KeyHelp]) -> Vec<&'a KeyHelp> {
    let others = index.iter().filter(|key| known.iter().all(|known| known.path != key.path));
    let mentioning =
        others.filter(|key| has_words(&format!("{} {}", key.path, key.description), query));
    winstorm_base::sorted_by_key(mentioning, |key| {
        (!has_words(own_name(key), query), !has_words(&key.path, query))
    })
}

/// Returns the metrics that match `query`, followed by those whose description mentions it.
fn metrics_mentioning(plugins: &Plugins, query: &str) -> Vec<&'static MetricDefinition> {
    let mut metrics = matching_metrics(plugins, query);
    for metric in plugins.catalogue().metrics() {
        if !metrics.contains(&metric)
            && has_words(&format!("{} {}", metric.title, metric.what), query)
        {
            metrics.push(metric);
        }
    }
    metrics
}

/// Returns the keys whose path is `name` or, if there is none, ends with it. The keys of its table follow
/// each of them.
fn keys_named<'a>(index: &'a [KeyHelp], name: &str) -> Vec<&'a KeyHelp> {
    let is_whole = index.iter().any(|key| key.path == name);
    let is_meant = |key: &&KeyHelp| if is_whole { key.path == name } else { is_named(key, name) };
    let mut found = Vec::new();
    for table in index.iter().filter(is_meant) {
        found.push(table);
        found.extend(index.iter().filter(|key| {
            key.path
                .rsplit_once('.')
                .is_some_and(|(parent, _)| parent.trim_end_matches(".NAME") == table.path)
        }));
    }
    found
}

/// Returns whether `name` is the path of `key`, or its end.
fn is_named(key: &KeyHelp, name: &str) -> bool {
    key.path.strip_suffix(name).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

fn own_name(key: &KeyHelp) -> &str {
    key.path.rsplit('.').next().unwrap_or_default()
}

fn describe_key(KeyHelp { path, value, description, .. }: &KeyHelp) -> String {
    let heading = hanging(&format!("{path} ({value})"), INDENT, WIDTH);
    format!("{heading}\n{:INDENT$}{}\n", "", hanging(description, INDENT, WIDTH))
}

fn section(title: &str, entries: &[String], most: usize) -> Option<String> {
    let (shown, rest) = entries.split_at(entries.len().min(most));
    let more = if rest.is_empty() {
        String::new()
    } else {
        format!("and {} more (use --verbose)\n", rest.len())
    };
    (!shown.is_empty()).then(|| format!("{title}:\n\n{}{more}", shown.concat()))
}
