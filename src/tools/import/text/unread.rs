//! Writes `impact.unread`: the input that was not read or not checked. While there is any, no report
//! says that nothing breaks.

use super::guesses::{OPTION_ALTERNATIVES_MAX, by_kind};
use super::page::{TomlWriter, toml_string};
use crate::facts::Export;
use crate::facts::ExportWarningKind::{NotUnderstood, Warning};
use crate::network::ImportedNetwork;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{SortedSet, unique_in_order};

/// The maximum number of notes about captures that are listed individually.
const NOTES_MAX: usize = 4;
const SEE_FINDINGS: &str = "see the end of the scenario file";

impl ImportedNetwork {
    /// `notes` describe the parts of the captures that were not read.
    pub(super) fn write_unread(&self, exports: &[Export], notes: &[String], page: &mut TomlWriter) {
        let (unknown, known): (Vec<_>, Vec<_>) =
            exports.iter().partition(|export| export.format == Export::UNKNOWN);
        let warnings = || known.iter().flat_map(|export| &export.warnings);
        let places = |kind| {
            unique_in_order(
                warnings()
                    .filter(|warning| warning.kind == kind)
                    .map(|warning| warning.at.to_string()),
            )
        };
        let files = Vec::from_iter(unknown.iter().map(|export| export.file.to_string()));
        let lists = [
            ("files of unknown format", files, "export their settings in a supported format"),
            ("lines not understood", places(NotUnderstood), SEE_FINDINGS),
            ("input that was not read or is not simulated", places(Warning), SEE_FINDINGS),
        ];
        let item = |what: &str, remedy: &str| {
            format!("{{ what = {}, remedy = {} }}", toml_string(what), toml_string(remedy))
        };
        let mut items = Vec::new();
        for (what, places, remedy) in lists {
            if !places.is_empty() {
                items.push(item(&format!("{what}: {}", abbreviate_list(places)), remedy));
            }
        }
        for note in notes.iter().take(NOTES_MAX) {
            items.push(item(note.trim_end_matches('.'), "capture again, or convert the capture"));
        }
        if notes.len() > NOTES_MAX {
            let more = pluralize((notes.len() - NOTES_MAX) as u64, "more warning");
            items.push(item(&format!("{more} about the captures"), SEE_FINDINGS));
        }
        for (what, remedy) in self.unsimulated_options() {
            items.push(item(&what, &remedy));
        }
        for gap in &self.findings.unchecked {
            items.push(item(&gap.what, gap.remedy));
        }
        page.list("impact.unread", items);
    }

    /// Returns the unsettled options that no guess covers: those with too many alternatives, and
    /// those that would enable NetBIOS on a host for which the scenario has no lookups.
    fn unsimulated_options(&self) -> SortedSet<(String, String)> {
        let scopes = self.placed_scopes().into_iter().map(|placed| &placed.scope.options);
        let mut all = SortedSet::new();
        for options in scopes.chain(self.machines.values().map(|host| &host.options)) {
            for ((unknown, settled_by), alternatives) in by_kind(options) {
                let enables_netbios = options.netbios == Some(false)
                    && alternatives.iter().any(|other| other.netbios == Some(true));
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
