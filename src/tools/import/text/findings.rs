//! Builds the lists of findings at the end of the scenario file, which a reader should review.

use super::plans::fits_microsoft_dns;
use crate::audit::{UNDERSCORE_ADVICE, fits_dns};
use crate::facts::ExportWarningKind::{Guessed, LeftOut, NotUnderstood, Notice, Warning};
use crate::facts::{Export, ExportWarning, NOT_RELEVANT};
use crate::network::{Findings, ImportedNetwork, comma_list};
use crate::traffic::is_host_name;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{SortedMap, SortedSet, unique_in_order};

/// The maximum number of line numbers or addresses in one item.
const LISTED_MAX: usize = 20;

/// A titled list of findings.
pub(crate) struct FindingList {
    pub title: &'static str,
    pub items: Vec<String>,
    /// The number of lines, records or names that the items cover.
    pub count: usize,
    /// Whether the list is important enough for its first items to be repeated in the terminal
    /// summary.
    pub is_urgent: bool,
}

impl FindingList {
    /// Creates a list in which each item counts as one.
    pub(crate) fn new(title: &'static str, is_urgent: bool, items: Vec<String>) -> FindingList {
        FindingList { title, count: items.len(), items, is_urgent }
    }
}

impl ImportedNetwork {
    /// Returns the non-empty lists of findings.
    pub(super) fn finding_lists(&self, exports: &[Export], notes: &[String]) -> Vec<FindingList> {
        let read = || exports.iter().filter(|export| export.format != Export::UNKNOWN);
        let warnings = |kind| {
            read().flat_map(|export| &export.warnings).filter(move |warning| warning.kind == kind)
        };
        let list = FindingList::new;
        let Findings { conflicts, guesses, differences, .. } = &self.findings;
        let differing =
            differences.iter().map(|(why, names)| format!("{why}: {}", names.join(" ")));
        let count = differences.values().map(Vec::len).sum();
        let mut lists = vec![
            list("Contradictions", true, conflicts.iter().cloned().collect()),
            list("Files not read", true, [unread_files(exports), cluster_files(exports)].concat()),
            list("Not understood", true, by_reason(warnings(NotUnderstood))),
            list(
                "Warnings",
                true,
                [
                    notes,
                    &self.findings.warnings,
                    &by_reason(warnings(Warning).chain(warnings(Notice))),
                ]
                .concat(),
            ),
            list("Guessed", true, [guesses.clone(), by_reason(warnings(Guessed))].concat()),
            list("Names that cannot move to DNS", false, self.dns_incompatible_names()),
            FindingList { count, ..list("Records that differ", false, differing.collect()) },
            list("Skipped", false, by_reason(warnings(LeftOut))),
        ];
        lists.retain(|list| list.count > 0);
        lists
    }

    fn dns_incompatible_names(&self) -> Vec<String> {
        let records = self
            .records
            .values()
            .filter(|record| record.is_active() && !record.is_group())
            .map(|record| record.name);
        let held = records.chain(self.holders.keys().map(|&(name, _)| name)).filter(is_host_name);
        let mut items = SortedSet::new();
        let mut zones: SortedMap<&str, Vec<&str>> = SortedMap::new();
        for (name, zone) in &self.zones {
            for label in zone.records.keys() {
                zones.entry(label).or_default().push(name);
            }
        }
        for name in held {
            let why = match zones.get(&*self.dns_label(&name)) {
                _ if !fits_microsoft_dns(name.base()) => {
                    "a DNS host name may contain only letters, digits and hyphens, and cannot be \
                     all digits"
                }
                _ if !fits_dns(name.base()) => UNDERSCORE_ADVICE,
                Some(zones) if zones.len() > 1 => {
                    &format!("the name exists in several zones: {}", comma_list(zones))
                }
                _ => continue,
            };
            items.insert(format!("{}: {why}", name.text_in(self.code_page)));
        }
        let asked =
            self.demands.iter().flat_map(|demand| &demand.names).filter(|name| !is_host_name(name));
        items.extend(asked.map(|name| {
            format!(
                "{name}: clients look up this name, but DNS can resolve only the suffixes <00> \
                 and <20>"
            )
        }));
        items.into_iter().collect()
    }
}

/// Describes the files of `exports` that could not be read, in one sentence per item.
///
/// Each file that mentions WINS has an item with the line numbers and addresses. These items come
/// first. The other files are grouped by the reason why they were not read.
pub fn unread_files(exports: &[Export]) -> Vec<String> {
    let mut with_addresses = Vec::new();
    let mut without_addresses = Vec::new();
    let mut others: SortedMap<_, Vec<_>> = SortedMap::new();
    for export in exports.iter().filter(|export| export.format == Export::UNKNOWN) {
        let [advice, mentions @ ..] = &export.warnings[..] else { continue };
        if mentions.is_empty() {
            others.entry(advice.why).or_default().push(&export.file);
            continue;
        }
        let addresses = mentions.iter().flat_map(|mention| mention.text.split_terminator(", "));
        let addresses = unique_in_order(addresses);
        let lines = line_numbers(mentions.iter());
        let place = format!("{}: WINS is mentioned on {lines}", export.file);
        if addresses.is_empty() {
            without_addresses.push(format!("{place}; {}", advice.why));
        } else {
            with_addresses.push(format!("{place} ({}); {}", bounded_list(&addresses), advice.why));
        }
    }
    let others =
        others.into_iter().map(|(why, files)| format!("{}: {why}", abbreviate_list(files)));
    with_addresses.into_iter().chain(without_addresses).chain(others).collect()
}

/// Reports the exports of failover clusters, which the scenario of retiring WINS does not use.
fn cluster_files(exports: &[Export]) -> Vec<String> {
    let files = Vec::from_iter(exports.iter().filter(|export| !export.cluster.is_empty()));
    if files.is_empty() {
        return Vec::new();
    }
    vec![format!(
        "{}: a failover cluster is not part of retiring WINS; import its files without the others",
        abbreviate_list(files.iter().map(|export| &export.file))
    )]
}

fn bounded_list(all: &[impl ToString]) -> String {
    let listed = comma_list(all.iter().take(LISTED_MAX).map(ToString::to_string));
    match all.len().saturating_sub(LISTED_MAX) {
        0 => listed,
        more => format!("{listed} and {more} more"),
    }
}

fn line_numbers<'a>(warnings: impl Iterator<Item = &'a ExportWarning>) -> String {
    let numbers = unique_in_order(warnings.map(|warning| warning.at.line));
    format!("{} {}", if numbers.len() == 1 { "line" } else { "lines" }, bounded_list(&numbers))
}

fn one_line(ExportWarning { at, why, text, .. }: &ExportWarning) -> String {
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    format!("{at}: {why}{}{text}", if text.is_empty() { "" } else { ": " })
}

/// Returns one item for all the warnings that have the same file and reason.
pub(crate) fn by_reason<'a>(warnings: impl Iterator<Item = &'a ExportWarning>) -> Vec<String> {
    let alike = SortedMap::grouped(warnings.map(|each| ((&each.at.file, each.why), each)));
    let together = alike.into_iter().map(|((file, why), all)| match all[..] {
        _ if why == NOT_RELEVANT => {
            format!("{file}: {why}: {}", pluralize(all.len() as u64, "line"))
        }
        [one] => one_line(one),
        // Unread lines are never quoted, so this text names the computer that the line concerns.
        _ if all
            .iter()
            .all(|warning| warning.kind == NotUnderstood && !warning.text.is_empty()) =>
        {
            format!(
                "{file}: {why}: {}",
                bounded_list(&Vec::from_iter(all.iter().map(|warning| &warning.text)))
            )
        }
        _ => format!("{file}: {why}: {}", line_numbers(all.into_iter())),
    });
    together.collect()
}
