//! Builds the lists of findings at the end of the scenario file, which a reader should review.

use super::plans::fits_microsoft_dns;
use crate::audit::fits_dns;
use crate::facts::{Export, ExportRemark, RemarkKind};
use crate::model::{ImportedNetwork, joined};
use crate::traffic::is_host_name;
use std::collections::{BTreeMap, BTreeSet};

/// A titled list of findings.
pub struct DoubtList {
    pub title: &'static str,
    pub items: Vec<String>,
    /// The number of lines, records or names that the items cover.
    pub count: usize,
    /// Whether the first items also appear in the terminal summary.
    pub is_urgent: bool,
}

impl ImportedNetwork {
    /// Returns the non-empty lists of findings.
    pub(super) fn doubt_lists(&self, exports: &[Export], notes: &[String]) -> Vec<DoubtList> {
        let remarks =
            |kind| exports.iter().flat_map(|it| &it.remarks).filter(move |it| it.kind == kind);
        let list = |title, is_urgent, items: Vec<String>| DoubtList {
            title,
            count: items.len(),
            items,
            is_urgent,
        };
        let differences = &self.doubts.differences;
        let mut all = vec![
            list("Contradictions", true, self.doubts.contradictions.iter().cloned().collect()),
            list(
                "Not understood",
                true,
                remarks(RemarkKind::NotUnderstood).map(one_line).collect(),
            ),
            list(
                "Warnings",
                true,
                [notes.to_vec(), by_reason(remarks(RemarkKind::Warning))].concat(),
            ),
            list(
                "Guessed",
                true,
                [self.doubts.guesses.clone(), by_reason(remarks(RemarkKind::Guessed))].concat(),
            ),
            list("Names that cannot move to DNS", false, self.unfit_for_dns()),
            DoubtList {
                count: differences.values().map(Vec::len).sum(),
                ..list(
                    "Records that differ",
                    false,
                    differences
                        .iter()
                        .map(|(why, names)| format!("{why}: {}", names.join(" ")))
                        .collect(),
                )
            },
            list("Left out", false, by_reason(remarks(RemarkKind::LeftOut))),
        ];
        all.retain(|it| it.count > 0);
        all
    }

    fn unfit_for_dns(&self) -> Vec<String> {
        let records =
            self.records.values().filter(|it| it.is_active() && !it.is_group()).map(|it| it.name);
        let held = records.chain(self.holders.keys().map(|it| it.0)).filter(is_host_name);
        let mut all = BTreeSet::new();
        let mut zones: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (zone, it) in &self.zones {
            it.records.keys().for_each(|label| zones.entry(label).or_default().push(zone));
        }
        for name in held {
            if !fits_dns(name.base()) && fits_microsoft_dns(name.base()) {
                all.insert(format!(
                    "{}: the plans move it, but not every DNS server takes underscores",
                    name.text()
                ));
            } else if !fits_dns(name.base()) {
                all.insert(format!(
                    "{}: a host name has letters, digits and hyphens, and not digits alone",
                    name.text()
                ));
            } else if let Some(zones) =
                zones.get(&*name.text().to_lowercase()).filter(|it| it.len() > 1)
            {
                all.insert(format!("{}: it is in several zones, {}", name.text(), joined(zones)));
            }
        }
        let asked = self.demands.iter().flat_map(|it| &it.names).filter(|it| !is_host_name(it));
        all.extend(asked.map(|name| {
            format!("{name}: it is asked for, and DNS stands in for <00> and <20> only")
        }));
        all.into_iter().collect()
    }
}

fn one_line(ExportRemark { at, why, text, .. }: &ExportRemark) -> String {
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    format!("{at}: {why}{}{text}", if text.is_empty() { "" } else { ": " })
}

fn by_reason<'a>(remarks: impl Iterator<Item = &'a ExportRemark>) -> Vec<String> {
    let mut alike: BTreeMap<_, Vec<&ExportRemark>> = BTreeMap::new();
    remarks.for_each(|it| alike.entry((&it.at.file, it.why)).or_default().push(it));
    let together = alike.into_iter().map(|((file, why), all)| match all[..] {
        [one] => one_line(one),
        _ => format!("{file}: {why}: lines {}", joined(all.iter().map(|it| it.at.line))),
    });
    together.collect()
}
