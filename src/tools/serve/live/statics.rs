//! Brings the database into line with the `--static` files, at the start and after a reload.

use super::LiveServer;
use crate::database::static_files::{StaticFiles, is_stored};
use crate::options::ServeError;
use winstorm_netbios::wins::VERSION_RESERVE;
use winstorm_wins_common::change::Change;
use winstorm_wins_common::input::{HostInput, encode_mapping};

/// Maximum number of static mappings handled in one iteration of the event loop.
const MAPPINGS_PER_STEP: usize = 128;

impl LiveServer {
    /// Compares the database with `files` before the server serves. If the disk fails, the event loop
    /// finishes the comparison later.
    pub(super) fn compare_statics_at_start(
        &mut self,
        files: StaticFiles,
    ) -> Result<(), ServeError> {
        if let Some(why) = skipped_line(&files) {
            tracing::warn!("{why}");
        }
        self.reloader.statics = Some(files);
        while self.reloader.statics.is_some() && self.has_spare_versions() {
            // A refusal has been logged, and does not keep the server from starting.
            let _ = self.compare_statics();
            if !self.has_spare_versions() {
                self.commit_and_wait()?;
            }
        }
        self.commit_and_wait()
    }

    /// Performs one step of the comparison in progress, if there is one.
    ///
    /// # Errors
    ///
    /// Returns the reason if a mapping was refused. The comparison continues nevertheless.
    pub(super) fn compare_statics(&mut self) -> Result<(), String> {
        if self.reloader.statics.is_none() || !self.has_spare_versions() {
            return Ok(());
        }
        let mut files = self.reloader.statics.take().expect("a comparison is in progress");
        self.effects.static_refusal = None;
        self.enter_mappings(&mut files);
        if files.mappings.len() == 0 {
            let now = self.effects.now.wall;
            let removals = files.next_removals(self.wins_server(), &self.options, now);
            self.apply_removals(&removals);
        }
        if files.is_finished() {
            files.log_totals();
        } else {
            self.reloader.statics = Some(files);
        }
        let Some(refusal) = self.effects.static_refusal else { return Ok(()) };
        let mut why = format!("a mapping was refused: {refusal}");
        self.effects.code_page.decode_escapes(&mut why);
        Err(why)
    }

    /// Returns `true` if records can be changed without using up the version IDs that clients
    /// need. Otherwise, a commit must reserve more of them first.
    pub(super) fn has_spare_versions(&self) -> bool {
        self.effects.suspended.is_none()
            && self.wins_server().core().versions_available() > VERSION_RESERVE / 4
    }

    fn enter_mappings(&mut self, files: &mut StaticFiles) {
        for _ in 0..MAPPINGS_PER_STEP {
            let Some(mapping) = files.mappings.next() else { return };
            if is_stored(&mapping, self.wins_server()) {
                continue;
            }
            let now = self.effects.now.wall;
            self.apply_removals(&files.removals_before(&mapping, self.wins_server(), now));
            for part in mapping.split_to_fit() {
                self.input(HostInput::Mapping { bytes: &encode_mapping(&part) });
            }
        }
    }

    fn apply_removals(&mut self, removals: &[Change]) {
        for change in removals {
            self.input(HostInput::Operator { change: &change.encode() });
        }
    }
}

/// Describes the first line of `files` that could not be read, and its consequence.
pub(super) fn skipped_line(files: &StaticFiles) -> Option<String> {
    let error = files.ensure_complete().err()?;
    Some(format!("a line was skipped, so no mapping was removed: {error}"))
}
