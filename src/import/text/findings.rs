//! Builds the lists of findings at the end of the scenario file, which a reader should review.

use super::plans::fits_microsoft_dns;
use crate::audit::fits_dns;
use crate::facts::ExportWarningKind::{Guessed, LeftOut, NotUnderstood, Warning};
use crate::facts::{Export, ExportWarning};
use crate::model::{Findings, ImportedNetwork, comma_list};
use crate::traffic::is_host_name;
use winstorm_base::{SortedMap, SortedSet};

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

impl ImportedNetwork {
    /// Returns the non-empty lists of findings.
    pub(super) fn finding_lists(&self, exports: &[Export], notes: &[String]) -> Vec<FindingList> {
        let warnings =
            |kind| exports.iter().flat_map(|it| &it.warnings).filter(move |it| it.kind == kind);
        let list = |title, is_urgent, items: Vec<String>| FindingList {
            title,
            count: items.len(),
            items,
            is_urgent,
        };
        let Findings { conflicts, guesses, differences, .. } = &self.findings;
        let differing =
            differences.iter().map(|(why, names)| format!("{why}: {}", names.join(" ")));
        let count = differences.values().map(Vec::len).sum();
        let mut all = vec![
            list("Contradictions", true, conflicts.iter().cloned().collect()),
            list("Not understood", true, warnings(NotUnderstood).map(one_line).collect()),
            list("Warnings", true, [notes.to_vec(), by_reason(warnings(Warning))].concat()),
            list("Guessed", true, [guesses.clone(), by_reason(warnings(Guessed))].concat()),
            list("Names that cannot move to DNS", false, self.dns_incompatible_names()),
            FindingList { count, ..list("Records that differ", false, differing.collect()) },
            list("Skipped", false, by_reason(warnings(LeftOut))),
        ];
        all.retain(|it| it.count > 0);
        all
    }

    fn dns_incompatible_names(&self) -> Vec<String> {
        let records =
            self.records.values().filter(|it| it.is_active() && !it.is_group()).map(|it| it.name);
        let held = records.chain(self.holders.keys().map(|it| it.0)).filter(is_host_name);
        let mut all = SortedSet::new();
        let mut zones: SortedMap<&str, Vec<&str>> = SortedMap::new();
        for (zone, it) in &self.zones {
            it.records.keys().for_each(|label| zones.entry(label).or_default().push(zone));
        }
        for name in held {
            let why = match zones.get(&*self.dns_label(&name)) {
                _ if !fits_microsoft_dns(name.base()) => {
                    "a DNS host name may contain only letters, digits and hyphens, and cannot be \
                     all digits"
                }
                _ if !fits_dns(name.base()) => {
                    "BIND refuses the whole zone if an A record has an underscore in its name, but \
                     it accepts an alias of a valid name"
                }
                Some(zones) if zones.len() > 1 => {
                    &format!("the name exists in several zones: {}", comma_list(zones))
                }
                _ => continue,
            };
            all.insert(format!("{}: {why}", name.text_in(self.code_page)));
        }
        let asked = self.demands.iter().flat_map(|it| &it.names).filter(|it| !is_host_name(it));
        all.extend(asked.map(|name| {
            format!(
                "{name}: clients look up this name, but DNS can resolve only the suffixes <00> \
                 and <20>"
            )
        }));
        all.into_iter().collect()
    }
}

fn one_line(ExportWarning { at, why, text, .. }: &ExportWarning) -> String {
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    format!("{at}: {why}{}{text}", if text.is_empty() { "" } else { ": " })
}

fn by_reason<'a>(warnings: impl Iterator<Item = &'a ExportWarning>) -> Vec<String> {
    let mut alike: SortedMap<_, Vec<&ExportWarning>> = SortedMap::new();
    warnings.for_each(|it| alike.entry((&it.at.file, it.why)).or_default().push(it));
    let together = alike.into_iter().map(|((file, why), all)| match all[..] {
        [one] => one_line(one),
        _ => format!("{file}: {why}: lines {}", comma_list(all.iter().map(|it| it.at.line))),
    });
    together.collect()
}
