//! Generates the scenario reference, which lists every keyword with its real-world meaning, and
//! every metric. It is built from the same tables that the loader uses.

use super::check::describe;
use super::grammar::{Key, Kind, Spec};
use super::keyword::KeywordSelector;
use super::language::{
    EACH_OF, EXPECT, FAULT, HOST, PROBE, ROUTER, STEP, WORKLOAD, add_tables, tables_of,
};
use crate::metrics::values::slug;
use crate::plugins::Plugins;

const HEAD: &str = "# Reference\n\nWhat scenarios are made of: [faults](#faults), \
                    [steps](#steps), [workloads](#workloads), [conditions](#conditions), \
                    [probes](#probes), [hosts](#hosts), [routers](#routers), [tables within \
                    these](#tables-within-these) and [measures](#measures). How they are put \
                    together is in [`scenarios/README.md`](../scenarios/README.md). This page is \
                    written by the program; to refresh it: `cargo xtask regenerate`.\n";

/// Returns the scenario reference as Markdown.
pub fn reference(plugins: &Plugins) -> String {
    let mut page = ReferencePage { plugins, text: HEAD.to_string(), inner: Vec::new() };
    page.write_section("Faults: what breaks, each in a `[[fault]]`", &FAULT, |p| p.keywords.faults);
    let title = "Steps: what operators and users do, each in a `[[step]]`";
    page.write_section(title, &STEP, |p| p.keywords.steps);
    let title = "Workloads: what clients do, each in a `[workload.NAME.WORD]`";
    page.write_section(title, &WORKLOAD, |p| p.keywords.workloads);
    let title = "Conditions: what must hold, each in an `[[expect]]`";
    page.write_section(title, &EXPECT, |p| p.keywords.conditions);
    let title = "Probes: more lines in charts, each in a `[[probe]]`";
    page.write_section(title, &PROBE, |p| p.keywords.probes);
    let title = "Hosts: what runs on a machine, in its `[host.NAME]`";
    page.write_section(title, &HOST, |p| p.keywords.hosts);
    let title = "Routers: what runs on a router, in its `[router.NAME]`";
    page.write_section(title, &ROUTER, |p| p.keywords.routers);
    let mut text = page.with_inner_tables();
    text += "\n## Measures\n\nEvery run has them; `metric` makes conditions of them.\n\n| \
             measure | unit | what it says |\n|---|---|---|\n";
    for metric in plugins.catalogue().metrics() {
        let unit = if metric.unit == "1" { "" } else { metric.unit };
        text += &format!("| `{}` | {unit} | {} |\n", metric.display_pattern(), metric.what);
    }
    text
}

/// The reference page under construction.
struct ReferencePage<'a> {
    plugins: &'a Plugins,
    text: String,
    /// The nested tables used by the keys written so far. Each table gets its own section at the
    /// end of the page.
    inner: Vec<&'static Spec>,
}

impl ReferencePage<'_> {
    /// Writes the section for one kind of keyword: first the keys common to all of them, then each
    /// keyword.
    fn write_section<T>(&mut self, title: &str, entry: &Spec, of: KeywordSelector<T>) {
        let (name, what) = title.split_once(": ").unwrap_or((title, ""));
        self.text +=
            &format!("\n## {name}\n\n{}{}. Beside it:\n\n", what[..1].to_uppercase(), &what[1..]);
        let plugins = self.plugins;
        let is_keyword =
            |key: &&Key| plugins.keywords(of).any(|keyword| keyword.key.name == key.name);
        let common = entry.all_keys(plugins.vocabulary()).filter(|key| !is_keyword(key));
        common.for_each(|key| self.write_key(key));
        for keyword in plugins.keywords(of) {
            let Key { name, kind, doc, .. } = &keyword.key;
            self.text += &format!("\n### {name}\n\n{doc}\n\nIn real life: {}\n", keyword.help);
            if !matches!(kind, Kind::Table(_)) {
                self.text += &format!("\nIt takes {}.\n", describe(kind));
            }
            for table in tables_of(kind) {
                self.text += &format!("\nKeys of {}:\n\n", table.what);
                table.all_keys(self.plugins.vocabulary()).for_each(|key| self.write_key(key));
            }
        }
    }

    fn write_key(&mut self, key: &Key) {
        let must = if key.required { " (must be there)" } else { "" };
        let mut within = Vec::new();
        // Skip `each_of`, whose entries take the keys already listed in this section.
        if key.name != EACH_OF {
            add_tables(self.plugins.vocabulary(), &key.kind, &mut within);
            add_tables(self.plugins.vocabulary(), &key.kind, &mut self.inner);
        }
        let more = match (&key.kind, within.first()) {
            (Kind::Keyword(words), _) => format!(" One of: {}.", words.join(", ")),
            (_, Some(table)) => format!(" See [{}](#keys-of-{}).", table.what, slug(table.what)),
            _ => String::new(),
        };
        self.text += &format!("- `{}`{must}: {}{more}\n", key.name, key.doc);
    }

    /// Appends a section for each nested table, and returns the finished page.
    fn with_inner_tables(mut self) -> String {
        self.text += "\n## Tables within these\n";
        for table in self.inner.clone() {
            self.text += &format!("\n### Keys of {}\n\n", table.what);
            table.all_keys(self.plugins.vocabulary()).for_each(|key| self.write_key(key));
        }
        self.text
    }
}
