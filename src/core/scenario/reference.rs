//! Generates the scenario reference: every table and key of the language, and every metric.
//!
//! The page is written by walking the grammar from its root, so it cannot omit a key. Only the
//! description of value syntax (`reference/values.md`) and a few supplements are fixed text.
//!
//! The walk is depth first. A table that occurs in several places is described at the first, and is
//! recognized at the others by its `Spec::what`, so different tables need different descriptions.
//! Links are derived from section titles, which must therefore be unique. [`key_index`] makes the
//! same walk and discards the text.

use crate::plugin::keyword::KeywordSelector;
use crate::plugin::list::Plugins;
use winstorm_base::SortedMap;
use winstorm_language::check::describe;
use winstorm_language::grammar::{Key, KeywordKind, Kind, Spec};
use winstorm_language::tables::ScenarioKeys;

const INTRODUCTION: &str = "\
# Scenario reference

A scenario is a TOML file. This page lists its tables and keys, and the metrics that a run
reports. `NAME` stands for a name of your choice. A table can also be written inline or with dotted
keys: `wins = { partners = [\"b\"] }` and `wins.partners = [\"b\"]` mean the same.
For an introduction with examples, see [Writing scenarios](../guide/scenarios.md).
Keys that few users need are on [a page of their own](advanced-keys.md).

A key marked *setting* is one that an administrator can set on the real system, or a table that holds
such keys. Every other key describes the world or the experiment, and `why` never offers it as a fix.

This page is generated from the program by `cargo xtask regenerate`.
";

const ADVANCED_INTRODUCTION: &str = "\
# Advanced keys

These keys override details of a product version that its profile already sets. They serve to study a
quirk or a limit by itself. All other keys are in the [scenario reference](keys.md).

This page is generated from the program by `cargo xtask regenerate`.
";

/// A main section of the page.
struct Section {
    /// The dotted path of the table that the section describes.
    path: &'static str,
    title: &'static str,
    /// The first word of the titles of subsections.
    noun: &'static str,
}

/// The sections of top-level keys, in page order. Tables that are not listed follow at the end.
const SECTIONS: &[Section] = &[
    Section { path: ScenarioKeys::SUBNET, title: "Subnets", noun: "Subnet" },
    Section { path: ScenarioKeys::LINK, title: "Links", noun: "Link" },
    Section { path: ScenarioKeys::ROUTER, title: "Routers", noun: "Router" },
    Section { path: ScenarioKeys::HOST, title: "Hosts", noun: "Host" },
    Section { path: "domain", title: "Domains", noun: "Domain" },
    Section { path: "cluster", title: "Clusters", noun: "Cluster" },
    Section { path: ScenarioKeys::FAULT, title: "Faults", noun: "Fault" },
    Section { path: ScenarioKeys::STEP, title: "Steps", noun: "Step" },
    Section { path: ScenarioKeys::WORKLOAD, title: "Workloads", noun: "Workload" },
    Section { path: ScenarioKeys::EXPECT, title: "Expectations and conditions", noun: "Condition" },
    Section { path: ScenarioKeys::PROBE, title: "Probes", noun: "Probe" },
    Section { path: ScenarioKeys::VARY, title: "Vary", noun: "Vary" },
    Section { path: ScenarioKeys::SMALL, title: "Small", noun: "Small" },
    Section { path: ScenarioKeys::SWARM, title: "Swarm", noun: "Swarm" },
    Section { path: ScenarioKeys::IMPACT, title: "Impact", noun: "Impact" },
    Section { path: ScenarioKeys::RELIABILITY, title: "Reliability", noun: "Reliability" },
    Section { path: ScenarioKeys::KB, title: "Knowledge Base failures", noun: "KB" },
];

/// Nested tables that are important enough for a section of their own, by path.
const NESTED_SECTIONS: &[Section] = &[
    Section { path: "cluster.NAME.group.NAME", title: "Cluster groups", noun: "Group" },
    Section {
        path: "cluster.NAME.group.NAME.resource.NAME",
        title: "Resources and resource types",
        noun: "Resource",
    },
];

/// Markdown for what the grammar does not describe, by the path of its section.
const SUPPLEMENTS: &[(&str, &str)] = &[
    (
        ScenarioKeys::VARY,
        "```toml\n[vary]\n\"link.wan.delay\" = [\"5ms\", \"50ms\"]\n\n[vary.servers]\ntwo = {}\n\
         one = { remove = [\"host.dhcp-2\"] }\n```\n",
    ),
    (
        ScenarioKeys::SMALL,
        "```toml\n[small]\nduration = \"1h\"\n'host.\"client-{1..2500}\".count' = 250\n```\n",
    ),
    ("cluster.NAME.group.NAME.resource", include_str!("reference/resources.md")),
];

/// Returns the scenario reference as Markdown.
pub fn reference(plugins: &Plugins) -> String {
    let mut page = ReferencePage::new(plugins);
    page.text += include_str!("reference/values.md");
    page.write_top_level();
    page.write_metrics();
    let titles = page.text.lines().filter_map(|line| line.strip_prefix("## "));
    let contents = String::from_iter(titles.map(|title| format!("- {}\n", link(title, title))));
    format!("{INTRODUCTION}\n{contents}\n{}", page.text)
}

/// Returns the page of the advanced keys, which [`reference()`] leaves out, as Markdown.
pub fn advanced_reference(plugins: &Plugins) -> String {
    let mut text = ADVANCED_INTRODUCTION.to_string();
    let mut current_table = "";
    for key in key_index(plugins).iter().filter(|key| key.is_advanced) {
        let (table, name) = key.path.rsplit_once('.').expect("a profile has a table");
        if table != current_table {
            text += &format!("\n## `[{table}]`\n\n");
            current_table = table;
        }
        text += &format!("- `{name}` ({}): {}\n", key.value, escape(&key.description));
    }
    text
}

/// The entry of one key in the reference.
#[derive(Clone, Debug, serde::Serialize)]
pub struct KeyHelp {
    /// The dotted path from the top of the file, such as `host.NAME.wins.pull_interval`.
    pub path: String,
    /// The type of the value, and whether the key is required and is a setting.
    pub value: String,
    /// The meaning and the default.
    pub description: String,
    /// Whether few users need the key.
    pub is_advanced: bool,
}

/// Returns every key in the order of the reference, including the advanced ones.
pub fn key_index(plugins: &Plugins) -> Vec<KeyHelp> {
    let mut page = ReferencePage::new(plugins);
    page.write_top_level();
    page.index
}

/// The reference page under construction.
struct ReferencePage<'a> {
    plugins: &'a Plugins,
    text: String,
    /// The title of the first section of each table, by the table's `Spec::what`.
    titles: SortedMap<&'static str, String>,
    /// The keys described so far.
    index: Vec<KeyHelp>,
}

/// A keyword of a plugin, which has a section of its own.
struct KeywordHelp {
    key: &'static Key,
    /// The keyword's counterpart in a real network.
    real_life: &'static str,
}

/// The position of a value in a scenario file, and the section that describes it.
#[derive(Clone)]
struct Place {
    /// The dotted path from the top of the file, such as `host.NAME.wins`.
    path: String,
    /// Whether the path names an array of tables.
    is_array: bool,
    /// The title of the section.
    title: String,
    /// The first word of the titles of subsections.
    noun: &'static str,
    /// The keys that lead from the enclosing main section to this place. Empty for a main section.
    keys: Vec<&'static str>,
}

impl Place {
    /// Returns the place of a main section.
    fn section(path: &str, title: &str, noun: &'static str) -> Place {
        Place { path: path.into(), is_array: false, title: title.into(), noun, keys: Vec::new() }
    }

    fn is_main_section(&self) -> bool {
        self.keys.is_empty()
    }

    /// Returns the place of `key` in the table at this place.
    fn of_key(&self, key: &Key) -> Place {
        let keys = [&self.keys[..], &[key.name]].concat();
        let title = format!("{} `{}`", self.noun, keys.join("."));
        Place { keys, ..Place::section(&format!("{}.{}", self.path, key.name), &title, self.noun) }
    }

    /// Returns the tables that a value of `kind` at this place can contain directly.
    fn tables(&self, kind: &Kind) -> Vec<(Place, &'static Spec)> {
        match kind {
            Kind::Table(spec) => {
                let place = match NESTED_SECTIONS.iter().find(|section| section.path == self.path) {
                    Some(Section { path, title, noun }) => Place::section(path, title, noun),
                    None => self.clone(),
                };
                vec![(place, spec)]
            }
            Kind::List(item) => Place { is_array: true, ..self.clone() }.tables(item),
            Kind::Named(_, item) => {
                Place { path: format!("{}.NAME", self.path), ..self.clone() }.tables(item)
            }
            Kind::Either(kinds) => {
                let mut tables = Vec::from_iter(kinds.iter().flat_map(|kind| self.tables(kind)));
                tables.dedup_by_key(|(_, spec)| spec.what);
                tables
            }
            _ => Vec::new(),
        }
    }
}

impl<'a> ReferencePage<'a> {
    fn new(plugins: &'a Plugins) -> Self {
        ReferencePage { plugins, text: String::new(), titles: SortedMap::new(), index: Vec::new() }
    }

    /// Lists the top-level keys, and then writes the sections of all tables.
    fn write_top_level(&mut self) {
        let keys = Vec::from_iter(ScenarioKeys::SPEC.all_keys(self.plugins.vocabulary()));
        let mut sections = Vec::new();
        for Section { path, title, noun } in SECTIONS {
            if let Some(&key) = keys.iter().find(|key| key.name == *path) {
                sections.push((key, Place::section(path, title, noun)));
            }
        }
        for key in keys.iter().filter(|key| SECTIONS.iter().all(|section| section.path != key.name))
        {
            let place = Place::section(key.name, &format!("Table `{}`", key.name), key.name);
            if !place.tables(&key.kind).is_empty() {
                sections.push((key, place));
            }
        }

        self.text +=
            "\n## Top-level keys\n\nWrite single values before the first table header.\n\n";
        for key in &keys {
            let section = sections.iter().find(|(described, _)| described.name == key.name);
            self.write_key(key, key.name.into(), section.map(|(_, place)| place.title.as_str()));
        }
        for (key, place) in sections {
            self.write_section(key, &place, None);
        }
    }

    /// Writes the section for `key`. `real_life` is the additional help text of a keyword.
    fn write_section(&mut self, key: &Key, place: &Place, real_life: Option<&str>) {
        let tables = place.tables(&key.kind);
        // A table in `NESTED_SECTIONS` brings its own title and level.
        let heading = tables.first().map_or(place, |(place, _)| place);
        let title = &heading.title;
        let level = if heading.is_main_section() { "##" } else { "###" };
        self.text += &format!("\n{level} {title}\n\n{}\n", escape(&key.help()));
        // A keyword does not pass through `write_key`, so it is indexed here.
        if let Some(help) = real_life {
            self.index.push(KeyHelp {
                path: place.path.clone(),
                value: type_name(&key.kind) + &marks(key),
                description: key.help(),
                is_advanced: key.advanced,
            });
            self.text += &format!("\nIn a real network: {}\n", escape(help));
            if !matches!(key.kind, Kind::Table(_)) {
                self.text += &format!("\nValue: {}{}.\n", type_name(&key.kind), marks(key));
            }
        }
        if let Some((_, supplement)) = SUPPLEMENTS.iter().find(|(path, _)| *path == place.path) {
            self.text += &format!("\n{supplement}");
        }
        for (place, spec) in &tables {
            self.write_table(place, spec);
        }
    }

    /// Lists the keys of a table, and then writes the sections of its keywords and nested tables.
    fn write_table(&mut self, place: &Place, spec: &'static Spec) {
        let vocabulary = self.plugins.vocabulary();
        let Place { path, title, .. } = place;
        self.titles.entry(spec.what).or_insert(title.clone());
        let header = if place.is_array { format!("[[{path}]]") } else { format!("[{path}]") };
        self.text += &format!("\nKeys of `{header}`:\n\n");

        let kinds = spec.choices.iter().map(|choice| choice.keywords).chain([spec.services]);
        let keywords = Vec::from_iter(kinds.flatten().flat_map(|kind| self.keywords(kind)));
        let mut nested = Vec::new();
        for key in spec.all_keys(vocabulary).filter(|key| !is_keyword(key, &keywords)) {
            let place = place.of_key(key);
            let mut section = None;
            // A table that occurs in several places gets its section at the first.
            if let Some((inner, spec)) = place.tables(&key.kind).into_iter().next() {
                if let Some(title) = self.titles.get(spec.what) {
                    section = Some(title.clone());
                } else {
                    self.titles.insert(spec.what, inner.title.clone());
                    nested.push((key, place));
                    section = Some(inner.title);
                }
            }
            self.write_key(key, format!("{path}.{}", key.name), section.as_deref());
        }
        self.write_choices(place, spec, &keywords);

        // Keywords are described under a main section only. Nested tables link to them.
        if place.is_main_section() {
            for KeywordHelp { key, real_life } in keywords {
                self.write_section(key, &place.of_key(key), Some(real_life));
            }
        }
        // Subsections come before a nested table that starts a main section.
        let is_main = |(key, place): &(&Key, Place)| {
            place.tables(&key.kind).iter().any(|(inner, _)| inner.is_main_section())
        };
        let (main, minor): (Vec<_>, Vec<_>) = nested.into_iter().partition(is_main);
        for (key, place) in minor.iter().chain(&main) {
            self.write_section(key, place, None);
        }
    }

    /// Lists the keys of a table that exclude each other, and those that install a service.
    fn write_choices(&mut self, place: &Place, spec: &'static Spec, keywords: &[KeywordHelp]) {
        let vocabulary = self.plugins.vocabulary();
        // An `each_of` entry accepts the same keywords as the table that contains it.
        let mut main = Place { keys: Vec::new(), ..place.clone() };
        // A trigger accepts the keywords of an expectation.
        if spec.choices.iter().any(|choice| choice.keywords == Some(KeywordKind::Condition)) {
            main.noun = "Condition";
        }

        let mut write_list = |introduction: &str, keys: Vec<&Key>| {
            let names = keys.iter().map(|key| {
                let name = format!("`{}`", key.name);
                if is_keyword(key, keywords) { link(&name, &main.of_key(key).title) } else { name }
            });
            self.text += &format!("\n{introduction}: {}.\n", Vec::from_iter(names).join(", "));
        };
        for choice in spec.choices {
            let introduction = format!("Exactly one of these keys specifies {}", choice.decides);
            write_list(&introduction, choice.keys(vocabulary));
        }
        if spec.services.is_some() && !keywords.is_empty() {
            let keys = keywords.iter().map(|keyword| keyword.key).collect();
            write_list("These keys install a service", keys);
        }
    }

    fn write_key(&mut self, key: &Key, path: String, section: Option<&str>) {
        let marks = marks(key);
        // The grammar accepts anything for `small`, whose paths are checked when they are applied.
        let is_table = section.is_some() && matches!(key.kind, Kind::Any);
        let kind = if is_table { "table".into() } else { type_name(&key.kind) };
        self.index.push(KeyHelp {
            path,
            value: format!("{kind}{marks}"),
            description: key.help(),
            is_advanced: key.advanced,
        });
        if key.advanced {
            return;
        }
        let name = key.name;
        let help = escape(&key.help());
        let see = section.map(|title| format!(" See {}.", link(title, title))).unwrap_or_default();
        self.text += &format!("- `{name}` ({kind}{marks}): {help}{see}\n");
    }

    fn write_metrics(&mut self) {
        self.text += "\n## Metrics\n\nA run reports the metrics that apply to its scenario. The \
                      condition `metric` turns any of them into an expectation. Words in capitals \
                      stand for names from the scenario, and `[CLUSTER.]` is omitted if the \
                      scenario has only one cluster.\n\n\
                      | Metric | Title | Unit | Meaning |\n|---|---|---|---|\n";
        for metric in self.plugins.catalogue().metrics() {
            let unit = if metric.unit == "1" { "" } else { metric.unit };
            let meaning = escape(metric.what).replace('|', "\\|");
            let name = metric.display_pattern();
            let title = metric.display_title();
            self.text += &format!("| `{name}` | {title} | {unit} | {meaning} |\n");
        }
    }

    /// Returns the keywords of one kind, each with its help text about real networks.
    fn keywords(&self, kind: KeywordKind) -> Vec<KeywordHelp> {
        fn list<T>(plugins: &Plugins, of: KeywordSelector<T>) -> Vec<KeywordHelp> {
            plugins
                .keywords(of)
                .map(|keyword| KeywordHelp { key: &keyword.key, real_life: keyword.help })
                .collect()
        }
        match kind {
            KeywordKind::Fault => list(self.plugins, |plugin| plugin.keywords.faults),
            KeywordKind::Step => list(self.plugins, |plugin| plugin.keywords.steps),
            KeywordKind::Workload => list(self.plugins, |plugin| plugin.keywords.workloads),
            KeywordKind::Probe => list(self.plugins, |plugin| plugin.keywords.probes),
            KeywordKind::Condition => list(self.plugins, |plugin| plugin.keywords.conditions),
            KeywordKind::HostService => list(self.plugins, |plugin| plugin.keywords.hosts),
            KeywordKind::RouterService => list(self.plugins, |plugin| plugin.keywords.routers),
        }
    }
}

/// Returns the words that follow the type of `key`.
fn marks(key: &Key) -> String {
    let required = if key.required { "; required" } else { "" };
    let setting = if key.is_setting { "; setting" } else { "" };
    format!("{setting}{required}")
}

fn is_keyword(key: &Key, keywords: &[KeywordHelp]) -> bool {
    keywords.iter().any(|keyword| keyword.key.name == key.name)
}

/// Names the type of a value, in the terms of the section "Values".
fn type_name(kind: &Kind) -> String {
    let name = match kind {
        Kind::Text | Kind::Verbatim => "string",
        Kind::Switch => "boolean",
        Kind::Number(low, high) if *high >= u32::MAX.into() => {
            return format!("integer, at least {low}");
        }
        Kind::Number(low, high) => return format!("integer, {low} to {high}"),
        Kind::Duration => "duration",
        Kind::Interval => "duration, at least 1 ms",
        Kind::Range => "duration or range",
        Kind::Signed => "signed duration",
        Kind::SignedRange => "signed duration or range",
        Kind::Drift => "drift or range",
        Kind::Time => "time",
        Kind::TimeRange => "time or range",
        Kind::TimeOfDay => "time of day",
        Kind::TimeOfDayRange => "time of day or range",
        Kind::Calendar => "date",
        Kind::Odds => "rate",
        Kind::Amount => "integer or rate",
        Kind::Limit => "integer, rate or duration",
        Kind::Bandwidth => "bandwidth",
        Kind::Size => "size",
        Kind::Address => "address",
        Kind::Cidr => "network",
        Kind::Name => "NetBIOS name",
        Kind::BareName => "NetBIOS name without a suffix",
        Kind::HostOrAddress => "host name or address",
        Kind::Hosts => "host pattern",
        Kind::Moment => "moment",
        Kind::Table(_) | Kind::Vary => "table",
        Kind::Keyword(words) => {
            let words = Vec::from_iter(words.iter().map(|word| format!("`\"{word}\"`")));
            return format!("{}{}", if words.len() > 1 { "one of " } else { "" }, words.join(", "));
        }
        Kind::List(Kind::Table(_)) => "array of tables",
        Kind::List(Kind::Text | Kind::Verbatim) => "array of strings",
        Kind::Any => "any value",
        Kind::List(item) => return format!("array, each item: {}", type_name(item)),
        Kind::Named(what, item @ (Kind::Keyword(_) | Kind::Either(_))) => {
            return format!("one value per {what}, each: {}", type_name(item));
        }
        Kind::Named(what, item) => return format!("one {} per {what}", type_name(item)),
        Kind::Either(kinds) => {
            let names = Vec::from_iter(kinds.iter().map(type_name));
            let is_long = names.iter().any(|name| name.contains(',') || name.contains(" or "));
            return names.join(if is_long { "; or " } else { " or " });
        }
        other => return escape(&describe(other)),
    };
    name.into()
}

/// Returns a link to the section `title`. mdBook and GitHub derive the same anchor from a title.
fn link(text: &str, title: &str) -> String {
    let kept = title.chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c));
    format!("[{text}](#{})", String::from_iter(kept).to_lowercase().replace(' ', "-"))
}

/// Escapes the characters that Markdown would interpret, except inside code spans.
fn escape(text: &str) -> String {
    let mut escaped = String::new();
    let mut is_code = false;
    for c in text.chars() {
        is_code ^= c == '`';
        if !is_code && r"<>[]*\".contains(c) {
            escaped.push('\\');
        }
        escaped.push(c);
    }
    escaped
}
