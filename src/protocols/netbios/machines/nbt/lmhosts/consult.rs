//! The steps by which a client consults its LMHOSTS file.
//!
//! No files are transferred: a node status request for the server's name stands in for the session
//! that would fetch an included file. Each time a server responds or times out, the search restarts
//! with that result.

use super::table::{FileServer, Lmhosts};
use crate::machines::nbt::cache::CacheEntry;
use crate::machines::nbt::client::NbtClient;
use crate::machines::nbt::pending::{LmhostsScan, StatusPurpose};
use crate::machines::nbt::query::QueryPhase;
use crate::machines::nbt::types::{AnswerSource, NbtOut, Resolution};
use winstorm_base::SimTime;
use winstorm_wire::NetbiosName;

impl NbtClient {
    fn lmhosts(&self) -> Option<&Lmhosts> {
        if self.config.profile.uses_lmhosts { self.config.lmhosts.as_deref() } else { None }
    }

    /// Returns the entry that the `#PRE` lines give for `name`.
    pub(in crate::machines::nbt) fn preloaded(&self, name: NetbiosName) -> Option<CacheEntry> {
        let tried = self.pending.as_ref().map_or(&[][..], |pending| &pending.preloaded_from);
        let was_read = |server| Some(tried.contains(&(server, true)));
        self.lmhosts()?.preloaded(name, &self.config.profile, &was_read)
    }

    /// Returns whether the `#PRE` lines would give an entry for `name` if every included file could
    /// be read.
    pub(crate) fn can_preload(&self, name: NetbiosName) -> bool {
        let profile = &self.config.profile;
        self.lmhosts().is_some_and(|file| file.preloaded(name, profile, &|_| Some(true)).is_some())
    }

    /// Continues preloading the `#PRE` lines of included LMHOSTS files. Contacts the next file
    /// server that is not yet in `tried`, which lists the servers contacted so far and whether each
    /// answered.
    pub(in crate::machines::nbt) fn preload(
        &mut self,
        tried: Vec<(FileServer, bool)>,
        now: SimTime,
    ) {
        let Some(file) = self.lmhosts() else { return };
        let scan = LmhostsScan { query: None, tried };
        let next =
            file.first_untried_server(&self.config.profile, &|server| scan.is_reachable(server));
        if let Some(pending) = &mut self.pending {
            pending.preloaded_from.clone_from(&scan.tried);
        }
        if let Some((name, address)) = next {
            self.ask_status(StatusPurpose::File(scan), name, address, now);
        }
    }

    /// Searches the LMHOSTS file for the query at `index`, after the network failed to resolve it.
    /// Returns `false` if the client uses no LMHOSTS file.
    pub(in crate::machines::nbt) fn consult_file(
        &mut self,
        index: usize,
        now: SimTime,
        out: &mut NbtOut,
    ) -> bool {
        if self.lmhosts().is_none() {
            return false;
        }
        let id = self.new_id();
        let query = &mut self.queries[index];
        query.phase = QueryPhase::File;
        query.id = id;
        // Windows checks the timer once per period, so up to two periods pass (Q314053).
        query.timer = now + self.config.profile.lmhosts_timeout * 2;
        self.continue_lmhosts_scan(LmhostsScan { query: Some(id), tried: Vec::new() }, now, out);
        true
    }

    /// Continues searching LMHOSTS. The search either completes the query, or pauses to contact the
    /// server of an included file that has not been tried yet.
    pub(in crate::machines::nbt) fn continue_lmhosts_scan(
        &mut self,
        scan: LmhostsScan,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let Some(id) = scan.query else { return self.preload(scan.tried, now) };
        let index =
            self.queries.iter().position(|query| query.phase == QueryPhase::File && query.id == id);
        // The query may have timed out, or the file been disabled, while a server was contacted.
        let Some((index, file)) = index.zip(self.lmhosts()) else { return };
        let is_reachable = |server| scan.is_reachable(server);
        match file.search(self.queries[index].name, &self.config.profile, &is_reachable) {
            Ok(Some(entry)) => self.finish_with(index, entry, AnswerSource::Lmhosts, now, out),
            Ok(None) => self.finish(index, Resolution::NotFound, AnswerSource::Lmhosts, now, out),
            Err((name, address)) => {
                _ = self.ask_status(StatusPurpose::File(scan), name, address, now)
            }
        }
    }
}
