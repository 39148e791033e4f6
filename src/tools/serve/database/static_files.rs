//! Compares the database with the `--static` files, a few records at a time.
//!
//! Mappings that are missing from the database are entered. Static records that are in no file are
//! only logged, because an administrator may have added them with `winstorm-wins admin`.

use crate::options::{LiveOptions, shell_word};
use std::net::Ipv4Addr;
use std::vec::IntoIter;
use winstorm_base::WallTime;
use winstorm_netbios::wins::{
    NameKind, NameRecord, RecordState, StaticMapping, VersionId, WinsServer, WinsVersion,
    mappings_from_lmhosts, parse_lmhosts,
};
use winstorm_wire::{CodePage, NetbiosName, ScopeId};

/// Maximum number of records examined in one step.
const RECORDS_PER_STEP: usize = 1024;
/// Maximum number of unlisted static records that are logged. Further records are only counted.
const UNLISTED_SHOWN: usize = 20;

/// A comparison in progress.
#[derive(Debug)]
pub(crate) struct StaticFiles {
    /// The mappings that have not been compared with the database yet, in file order.
    pub(crate) mappings: IntoIter<StaticMapping>,
    /// Every name in the files with each of its addresses, sorted.
    listed: Vec<(NetbiosName, Ipv4Addr)>,
    /// The version at which the search for unlisted records continues.
    next_version: VersionId,
    unlisted: usize,
}

impl StaticFiles {
    /// Parses the contents of files that have already been validated.
    pub(crate) fn parse(texts: &[Vec<u8>], page: CodePage, version: WinsVersion) -> StaticFiles {
        let files = texts.iter().filter_map(|text| parse_lmhosts(text, page).ok());
        let mappings = Vec::from_iter(files.flat_map(|(lines, _)| mappings_from_lmhosts(&lines)));
        let mut listed = Vec::new();
        for mapping in &mappings {
            for name in mapping.names(version) {
                listed.extend(mapping.addresses.iter().map(|&address| (name, address)));
            }
        }
        listed.sort_unstable();
        let mappings = mappings.into_iter();
        StaticFiles { mappings, listed, next_version: VersionId::ZERO, unlisted: 0 }
    }

    /// Examines the next few records of this server, and logs the static ones that the files do not
    /// list. Returns `true` when all records have been examined.
    pub(crate) fn log_unlisted(&mut self, server: &WinsServer, options: &LiveOptions) -> bool {
        let core = server.core();
        let mut records = core.names.of_owner(core.own, self.next_version..=VersionId(u64::MAX));
        for record in records.by_ref().take(RECORDS_PER_STEP) {
            let Some((problem, then)) = self.difference(&record) else { continue };
            self.unlisted += 1;
            if self.unlisted <= UNLISTED_SHOWN {
                let name = record.name.to_string_in(server.code_page);
                let command = tombstone_command(&name, options);
                tracing::warn!("the static mapping {name} {problem}, run `{command}`{then}");
            }
        }
        if let Some(next) = records.next() {
            // Always advance, even if many records have the same version.
            self.next_version = next.version.max(VersionId(self.next_version.0.saturating_add(1)));
            return self.next_version.0 == u64::MAX;
        }
        if let Some(more @ 1..) = self.unlisted.checked_sub(UNLISTED_SHOWN) {
            tracing::warn!(
                "{more} more static mappings are not in any --static file; `winstorm-wins admin list \
                 --static` shows all static mappings"
            );
        }
        true
    }

    /// Describes what the files lack of a static `record`, and the step that follows its removal.
    fn difference(&self, record: &NameRecord) -> Option<(String, &'static str)> {
        // A file cannot specify a scope.
        if !record.is_static() || record.state != RecordState::Active || !record.scope.is_none() {
            return None;
        }
        if self.listed.binary_search_by_key(&record.name, |&(name, _)| name).is_err() {
            return Some(("is not in any --static file; to remove it".into(), ""));
        }
        let is_listed = |address| self.listed.binary_search(&(record.name, address)).is_ok();
        let mut members =
            record.members.as_slice().iter().filter(|member| member.stamp == WallTime::NEVER);
        let address = members.find(|member| !is_listed(member.address))?.address;
        let problem = format!("has {address}, which is not in any --static file; to remove it");
        (record.kind != NameKind::Group).then_some((problem, " and reload"))
    }
}

/// Returns `true` if the database already contains `mapping`.
pub(crate) fn is_stored(mapping: &StaticMapping, server: &WinsServer) -> bool {
    let core = server.core();
    // If the list exceeds a record's capacity, only the newest addresses are stored.
    let kept = || mapping.addresses.iter().rev().take(core.profile.members_max.max(1));
    mapping.names(core.profile.version).all(|name| {
        core.names.get(&name, &ScopeId::none()).is_some_and(|stored| {
            stored.is_static()
                && stored.owner == core.own
                && stored.state == RecordState::Active
                && stored.kind == mapping.kind.kind()
                && (stored.kind == NameKind::Group || kept().all(|&a| stored.has_address(a)))
        })
    })
}

/// Returns the shell command that removes the record `name` from this server and its partners.
fn tombstone_command(name: &str, options: &LiveOptions) -> String {
    let (option, path) = match options.values.get("control").and_then(|values| values.first()) {
        Some(socket) => ("--control", socket.as_ref()),
        None => ("--store", options.store.as_path()),
    };
    let path = std::path::absolute(path).unwrap_or_else(|_| path.into());
    format!(
        "winstorm-wins admin tombstone {} {option} {}",
        shell_word(name),
        shell_word(&path.to_string_lossy())
    )
}
