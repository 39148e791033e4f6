//! Writes `impact.unread`: the input that was not read or not checked. While there is any, no report
//! says that nothing breaks.

use super::guesses::{OPTION_ALTERNATIVES_MAX, by_kind};
use super::page::{TomlWriter, toml_string};
use crate::facts::Export;
use crate::facts::ExportWarningKind::{NotUnderstood, Warning};
use crate::model::ImportedNetwork;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{SortedSet, unique_in_order};

/// The maximum number of notes about captures that are listed individually.
const NOTES_MAX: usize = 4;
const SEE_FINDINGS: &str = "see the end of the scenario file";

impl ImportedNetwork {
    /// `notes` describe the parts of the captures that were not read.
    pub(super) fn write_unread(&self, exports: &[Export], notes: &[String], page: &mut TomlWriter) {
        let (unknown, known): (Vec<_>, Vec<_>) =
            exports.iter().partition(|it| it.format == Export::UNKNOWN);
        let warnings = || known.iter().flat_map(|it| &it.warnings);
        let places = |kind| {
            unique_in_order(warnings().filter(|it| it.kind == kind).map(|it| it.at.to_string()))
        };
        let files = Vec::from_iter(unknown.iter().map(|it| it.file.to_string()));
        let lists = [
            ("files of unknown format", files, "export their settings in a supported format"),
            ("lines not understood", places(NotUnderstood), SEE_FINDINGS),
            ("input that was not read or is not simulated", places(Warning), SEE_FINDINGS),
        ];
        let lists = lists.into_iter().filter(|it| !it.1.is_empty());
        let mut all =
            Vec::from_iter(lists.map(|(what, items, remedy)| {
                (format!("{what}: {}", abbreviate_list(items)), remedy)
            }));
        let remedy = "capture again, or convert the capture";
        all.extend(
            notes.iter().take(NOTES_MAX).map(|it| (it.trim_end_matches('.').into(), remedy)),
        );
        if notes.len() > NOTES_MAX {
            let more = pluralize((notes.len() - NOTES_MAX) as u64, "more warning");
            all.push((format!("{more} about the captures"), SEE_FINDINGS));
        }
        let options = self.unsimulated_options();
        all.extend(options.iter().map(|(what, remedy)| (what.clone(), &**remedy)));
        all.extend(self.findings.unchecked.iter().cloned());
        let item = |(what, remedy): (String, &str)| {
            format!("{{ what = {}, remedy = {} }}", toml_string(what), toml_string(remedy))
        };
        page.list("impact.unread", all.into_iter().map(item));
    }

    /// Returns the unsettled options that no guess covers: those with too many alternatives, and
    /// those that would enable NetBIOS on a host for which the scenario has no lookups.
    fn unsimulated_options(&self) -> SortedSet<(String, String)> {
        let scopes = self.placed_scopes().into_iter().map(|placed| &placed.scope.options);
        let mut all = SortedSet::new();
        for options in scopes.chain(self.machines.values().map(|it| &it.options)) {
            for ((unknown, settled_by), alternatives) in by_kind(options) {
                let enables_netbios = options.netbios == Some(false)
                    && alternatives.iter().any(|it| it.netbios == Some(true));
                if enables_netbios || alternatives.len() > OPTION_ALTERNATIVES_MAX {
                    all.insert((
                        format!("not all cases of {unknown} were simulated"),
                        format!("check {settled_by}"),
                    ));
                }
            }
        }
        all
    }
}
