//! Limits on how much a scenario may grow when it is expanded.
//!
//! Templates, overrides of templates, `each_of` and `vary` multiply their input, so a few lines can
//! ask for gigabytes. The totals for the whole document are computed here before anything is built.

use crate::plugin::list::Plugins;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Entry, Item, Span, Table, Toml};
use winstorm_language::expand::{TEXT_BYTES_MAX, longest, size};
use winstorm_language::tables::{EACH_OF, HostKeys, ScenarioKeys};
use winstorm_language::templates::TemplateIndex;
use winstorm_language::vary_ranges::{EXPANDED_MAX, VALUES_MAX};

/// The maximum number of hosts in a scenario: a million clients, and their servers.
const HOSTS_MAX: usize = 1_100_000;
/// The maximum number of hosts that are configured individually, such as WINS servers. Each has its
/// own copy of its entry's settings, and may have all the others as partners.
const INDIVIDUAL_HOSTS_MAX: usize = 2000;
/// The maximum number of names in all templates, including those that only select hosts.
const ALL_NAMES_MAX: usize = 10_000_000;
/// The approximate memory that a value takes in addition to its text.
const ITEM_BYTES: usize = 64;

/// Checks that the scenario `root` can be expanded within the limits.
///
/// The contents of `vary` and `small` are counted when they are applied.
///
/// # Errors
///
/// Returns an error at the entry that first exceeds a limit.
pub(crate) fn check_expansion(plugins: &Plugins, root: &Table) -> Result<(), Diagnostic> {
    let mut totals = Totals::default();
    for entry in &root.entries {
        if entry.key != ScenarioKeys::VARY && entry.key != ScenarioKeys::SMALL {
            totals.add_item(&entry.node)?;
        }
    }
    let mut all_values = 0;
    for axis in &root.inner(ScenarioKeys::VARY).entries {
        let values = axis.node.items().len().max(axis.node.keys().entries.len());
        totals.add_bytes(axis.key.len().saturating_mul(values), axis.key_span)?;
        all_values += values;
        if all_values > EXPANDED_MAX {
            let message = format!("a sweep can have at most {VALUES_MAX} values");
            return Err(Diagnostic::new(axis.key_span, message));
        }
    }
    let hosts = root.inner(ScenarioKeys::HOST);
    for entry in &hosts.entries {
        if plugins.describe_entry(entry.node.keys()).is_individual {
            totals.add_individual_hosts(entry)?;
        }
    }
    // Finding the template that an entry overrides is slow, so try an upper bound first.
    let templates = hosts.entries.iter().filter(|entry| entry.key.contains('{'));
    let largest = templates.map(|entry| memory_of(&entry.node)).max().unwrap_or(0);
    let mut bound = totals;
    let fits = hosts.entries.iter().all(|entry| {
        bound.add_hosts(entry).is_ok() && bound.add_bytes(largest, entry.key_span).is_ok()
    });
    if fits {
        return Ok(());
    }
    let templates = TemplateIndex::of(hosts);
    hosts.entries.iter().try_for_each(|entry| match templates.enclosing(&entry.key) {
        Some(parent) => {
            let inherited = memory_of(&hosts.entries[parent].node);
            totals.add_bytes(inherited.saturating_add(host_text(entry)), entry.key_span)
        }
        None => totals.add_hosts(entry),
    })
}

/// The amounts that the entries seen so far expand to.
#[derive(Copy, Clone, Default)]
struct Totals {
    names: usize,
    hosts: usize,
    individual_hosts: usize,
    bytes: usize,
}

impl Totals {
    /// Counts the templates and `each_of` lists in `item`.
    fn add_item(&mut self, item: &Item) -> Result<(), Diagnostic> {
        match &item.value {
            Toml::Text(text) => self.add_template(text, item.span),
            Toml::List(items) => items.iter().try_for_each(|item| self.add_item(item)),
            Toml::Table(table) => {
                let members = table.items(EACH_OF).len();
                table.entries.iter().try_for_each(|entry| {
                    self.add_template(&entry.key, entry.key_span)?;
                    if members > 0 && entry.key != EACH_OF {
                        let copies = memory_of(&entry.node).saturating_mul(members);
                        self.add_bytes(copies, entry.key_span)?;
                    }
                    self.add_item(&entry.node)
                })
            }
            _ => Ok(()),
        }
    }

    fn add_template(&mut self, text: &str, span: Span) -> Result<(), Diagnostic> {
        if text.contains('{') {
            self.names += size(text).unwrap_or(0);
        }
        if self.names <= ALL_NAMES_MAX {
            return Ok(());
        }
        let message = format!("the templates of a scenario can have at most {ALL_NAMES_MAX} names");
        Err(Diagnostic::new(span, message).hint("this template exceeds the limit"))
    }

    fn add_hosts(&mut self, entry: &Entry) -> Result<(), Diagnostic> {
        self.hosts += host_count(entry);
        if self.hosts > HOSTS_MAX {
            let message = format!("a scenario can have at most {HOSTS_MAX} hosts");
            let hint = format!("this entry brings the total to {}", self.hosts);
            return Err(Diagnostic::new(entry.key_span, message).hint(hint));
        }
        self.add_bytes(host_text(entry), entry.key_span)
    }

    fn add_individual_hosts(&mut self, entry: &Entry) -> Result<(), Diagnostic> {
        let count = host_count(entry);
        self.individual_hosts += count;
        if self.individual_hosts > INDIVIDUAL_HOSTS_MAX {
            let message = format!(
                "a scenario can have at most {INDIVIDUAL_HOSTS_MAX} individually configured hosts, \
                 such as WINS servers"
            );
            return Err(Diagnostic::new(entry.key_span, message));
        }
        self.add_bytes(
            memory_of(&entry.node).saturating_mul(count.saturating_sub(1)),
            entry.key_span,
        )
    }

    fn add_bytes(&mut self, bytes: usize, span: Span) -> Result<(), Diagnostic> {
        self.bytes = self.bytes.saturating_add(bytes);
        if self.bytes <= TEXT_BYTES_MAX { Ok(()) } else { Err(too_much_text(span)) }
    }
}

/// Returns the error for the value at `span`, with which the scenario exceeds [`TEXT_BYTES_MAX`].
pub(super) fn too_much_text(span: Span) -> Diagnostic {
    let message = format!("the scenario expands to more than {} MiB", TEXT_BYTES_MAX >> 20);
    Diagnostic::new(span, message).hint("use shorter names and values, or fewer copies")
}

/// Returns the number of hosts in a host entry. An invalid template has none.
fn host_count(entry: &Entry) -> usize {
    let count = HostKeys::unchecked_count(entry.node.keys());
    size(&entry.key).unwrap_or(0).min(count.unwrap_or(usize::MAX))
}

/// Returns an upper bound on the bytes of the strings that differ between the hosts of an entry.
fn host_text(entry: &Entry) -> usize {
    let name = longest(&entry.key);
    let computer = entry.node.keys().text(HostKeys::COMPUTER).filter(|text| !text.contains("{n}"));
    let numbered = sum_over(&entry.node, &|item| {
        let text = item.text().filter(|text| text.contains("{n}")).unwrap_or_default();
        text.matches("{n}").count().saturating_mul(name).saturating_add(text.len())
    });
    numbered.saturating_add(name + computer.map_or(0, str::len)).saturating_mul(host_count(entry))
}

/// Returns the approximate number of bytes that a copy of `item` takes.
pub(super) fn memory_of(item: &Item) -> usize {
    sum_over(item, &|item| {
        let keys: usize = item.keys().entries.iter().map(|entry| entry.key.len()).sum();
        ITEM_BYTES + keys + item.text().map_or(0, str::len)
    })
}

/// Returns the sum of `measure` over `item` and all values in it.
fn sum_over(item: &Item, measure: &dyn Fn(&Item) -> usize) -> usize {
    let add = |sum: usize, inner: &Item| sum.saturating_add(sum_over(inner, measure));
    match &item.value {
        Toml::List(items) => items.iter().fold(measure(item), add),
        Toml::Table(table) => {
            table.entries.iter().map(|entry| &entry.node).fold(measure(item), add)
        }
        _ => measure(item),
    }
}
