//! Compares the database with the `--static` files, a few records at a time.
//!
//! Mappings that are missing from the database are entered, and addresses that came from a file are
//! removed once no file lists them. Those of `winstorm-wins admin add` stay. So do those of unknown
//! origin, which are logged; if a file lists one, it is entered again, and so comes from that file.

use crate::log::BULK;
use crate::options::{LiveOptions, ServeError, shell_word};
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::vec::IntoIter;
use winstorm_base::WallTime;
use winstorm_netbios::wins::{
    Core, LmhostsSkip, Member, MemberSource, NameKind, NameRecord, Origin, RecordState,
    StaticMapping, WinsServer, WinsVersion, mappings_from_lmhosts, parse_lmhosts,
};
use winstorm_wins_common::change::{Change, Key};
use winstorm_wire::{CodePage, NetbiosName, ScopeId};

/// Maximum number of records examined in one step.
const RECORDS_PER_STEP: usize = 1024;
/// Maximum number of removed records that are logged, and of unlisted ones. Further records are only
/// counted.
const RECORDS_SHOWN: usize = 20;

/// A comparison in progress.
#[derive(Debug)]
pub(crate) struct StaticFiles {
    /// The mappings that have not been compared with the database yet, in file order.
    pub(crate) mappings: IntoIter<StaticMapping>,
    /// Everything that the files list, sorted.
    listed: Vec<Listing>,
    /// The first line that could not be read, and its file.
    skipped: Option<(PathBuf, LmhostsSkip)>,
    /// The slot at which the search for unlisted records continues, or `None` once it has ended.
    next_slot: Option<usize>,
    removed: usize,
    unlisted: usize,
}

/// An address of a name.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Listing {
    name: NetbiosName,
    kind: NameKind,
    /// `None` if the record has no list. A new address then replaces the old one, without a removal.
    address: Option<Ipv4Addr>,
}

impl Listing {
    fn new(name: NetbiosName, kind: NameKind, address: Ipv4Addr) -> Listing {
        Listing { name, kind, address: kind.has_member_list().then_some(address) }
    }
}

impl StaticFiles {
    /// Parses `texts`, the validated contents of the files in `options`, as if they were one file.
    pub(crate) fn parse(
        options: &LiveOptions,
        texts: &[Vec<u8>],
        version: WinsVersion,
    ) -> StaticFiles {
        let mut entries = Vec::new();
        let mut skipped = None;
        for (path, text) in options.statics.iter().zip(texts) {
            let (read, skips) =
                parse_lmhosts(text, options.settings.code_page).expect("the file is validated");
            entries.extend(read);
            if let Some(skip) = skips.into_iter().next() {
                skipped.get_or_insert((path.clone(), skip));
            }
        }
        let mappings = mappings_from_lmhosts(&entries);
        let mut listed = Vec::new();
        for mapping in &mappings {
            for name in mapping.names(version) {
                for &address in &mapping.addresses {
                    listed.push(Listing::new(name, mapping.kind.kind(), address));
                }
            }
        }
        listed.sort_unstable();
        StaticFiles {
            mappings: mappings.into_iter(),
            listed,
            skipped,
            next_slot: Some(0),
            removed: 0,
            unlisted: 0,
        }
    }

    /// Checks that every line of the files was read.
    ///
    /// # Errors
    ///
    /// Returns the first line that was skipped.
    pub(crate) fn ensure_complete(&self) -> Result<(), ServeError> {
        match &self.skipped {
            Some((path, skip)) => Err(ServeError::Statics(path.clone(), skip.to_string())),
            None => Ok(()),
        }
    }

    /// Checks that the server will refuse no mapping because of another in the files.
    ///
    /// # Errors
    ///
    /// Returns the first name that the files give two types.
    pub(crate) fn ensure_consistent(&self, page: CodePage) -> Result<(), ServeError> {
        for [one, next] in self.listed.array_windows() {
            if one.name == next.name && one.kind != next.kind {
                let name = one.name.to_string_in(page);
                let why =
                    format!("--static: the files give {name} two types, so one would be refused");
                return Err(ServeError::Settings(vec![why]));
            }
        }
        Ok(())
    }

    /// Returns `true` when all mappings and all records have been examined.
    pub(crate) fn is_finished(&self) -> bool {
        self.next_slot.is_none()
    }

    /// Returns the removals that must precede the entry of `mapping`. Otherwise, a record of another
    /// type would make the entry fail, and unlisted addresses would take up room in a list.
    pub(crate) fn removals_before(
        &mut self,
        mapping: &StaticMapping,
        server: &WinsServer,
        now: WallTime,
    ) -> Vec<Change> {
        let core = server.core();
        let mut changes = Vec::new();
        for name in mapping.names(core.profile.version) {
            if let Some(record) = core.names.get(&name, &mapping.scope) {
                changes.extend(self.removal(&record, server, now));
            }
        }
        changes
    }

    /// Examines the next few records, and returns the changes that remove what has
    /// left the files. Call this once all mappings have been entered.
    pub(crate) fn next_removals(
        &mut self,
        server: &WinsServer,
        options: &LiveOptions,
        now: WallTime,
    ) -> Vec<Change> {
        let Some(first) = self.next_slot else { return Vec::new() };
        let names = &server.core().names;
        let end = names.slot_count().min(first + RECORDS_PER_STEP);
        let mut changes = Vec::new();
        for record in (first..end).filter_map(|slot| names.in_slot(slot)) {
            match self.removal(&record, server, now) {
                Some(change) => changes.push(change),
                None => self.log_if_unlisted(&record, server, options),
            }
        }
        self.next_slot = (end < names.slot_count()).then_some(end);
        changes
    }

    /// Logs the totals of a finished comparison.
    pub(crate) fn log_totals(&self) {
        if self.removed > 0 {
            tracing::info!(records = self.removed, "removed what has left the --static files");
        }
        if let Some(more @ 1..) = self.unlisted.checked_sub(RECORDS_SHOWN) {
            tracing::warn!(
                "{more} more static mappings are not in any --static file; `winstorm-wins admin list \
                 --static` shows all static mappings"
            );
        }
    }

    /// Returns the change that removes from `record` the addresses that have left the files, if any.
    fn removal(
        &mut self,
        record: &NameRecord,
        server: &WinsServer,
        now: WallTime,
    ) -> Option<Change> {
        // A line that cannot be read may be any of the mappings, with a typing error.
        if self.skipped.is_some() || record.state != RecordState::Active {
            return None;
        }
        // Replicas have no sources, so such a member is from this server's files, even if the record has
        // become dynamic (`--migrate-on`) or belongs to the server's former address (`--adopt`).
        let has_left =
            |member: &Member| member.source == MemberSource::File && !self.lists(record, member);
        if !record.members.iter().any(has_left) {
            return None;
        }
        let mut rest = NameRecord { owner: server.core().own, ..record.clone() };
        rest.members.retain(|member| !has_left(member));
        self.removed += 1;
        if self.removed <= RECORDS_SHOWN {
            let gone = record.addresses().filter(|&address| !rest.has_address(address));
            tracing::info!(
                target: BULK,
                name = %record.name.to_string_in(server.code_page),
                addresses = Vec::from_iter(gone.map(|address| address.to_string())).join(" "),
                "removing a static mapping that has left the --static files"
            );
        }
        let is_unmapped = record.is_static() && !rest.members.iter().any(is_mapped);
        if is_unmapped || rest.members.is_empty() {
            // Only a list that was dynamic can be so again. The members of a user-defined group
            // register a normal group, which a dynamic list would refuse.
            if !rest.members.iter().any(|member| member.source == MemberSource::Pinned) {
                return Some(Change::Tombstone(Key::new(&record.name, &record.scope)));
            }
            make_dynamic(&mut rest, server.core(), now);
        }
        Some(Change::restore(&rest))
    }

    /// Logs `record` if it has a static address of unknown origin that the files do not list.
    fn log_if_unlisted(&mut self, record: &NameRecord, server: &WinsServer, options: &LiveOptions) {
        if !is_own_mapping(record, server.core()) {
            return;
        }
        let is_unknown = |member: &&Member| {
            is_mapped(member)
                && member.source == MemberSource::Unmarked
                && !self.lists(record, member)
        };
        let Some(member) = record.members.iter().find(is_unknown) else { return };
        self.unlisted += 1;
        if self.unlisted > RECORDS_SHOWN {
            return;
        }
        let name = record.name.to_string_in(server.code_page);
        let command = tombstone_command(&name, options);
        if record.members.iter().any(|member| self.lists(record, member)) {
            tracing::warn!(
                "the static mapping {name} has {}, which is not in any --static file; to remove it, \
                 run `{command}` and reload",
                member.address
            );
        } else {
            tracing::warn!(
                "the static mapping {name} is not in any --static file; to remove it, run `{command}`; \
                 to keep it without this warning, enter it again with `admin add`"
            );
        }
    }

    fn lists(&self, record: &NameRecord, member: &Member) -> bool {
        self.listed.binary_search(&Listing::new(record.name, record.kind, member.address)).is_ok()
    }
}

/// Returns `true` if the database already contains `mapping`, and knows where it comes from.
pub(crate) fn is_stored(mapping: &StaticMapping, server: &WinsServer) -> bool {
    let core = server.core();
    let is_marked =
        |member: &Member| matches!(member.source, MemberSource::File | MemberSource::Administrator);
    let has_addresses = |stored: &NameRecord| {
        if stored.kind == NameKind::Group {
            return stored.members.iter().all(is_marked);
        }
        // If the list exceeds a record's capacity, only the newest addresses are stored.
        let mut kept = mapping.addresses.iter().rev().take(core.profile.members_max.max(1));
        kept.all(|&address| stored.members.find(address).is_some_and(is_marked))
    };
    mapping.names(core.profile.version).all(|name| {
        core.names.get(&name, &ScopeId::none()).is_some_and(|stored| {
            is_own_mapping(&stored, core)
                && stored.kind == mapping.kind.kind()
                && has_addresses(&stored)
        })
    })
}

/// Returns `true` if `record` is an active static record of this server that a file could list.
fn is_own_mapping(record: &NameRecord, core: &Core) -> bool {
    record.is_static()
        && record.owner == core.own
        && record.state == RecordState::Active
        // A file cannot specify a scope.
        && record.scope.is_none()
}

/// Returns `true` if `member` of a static record comes from a mapping rather than a registration.
fn is_mapped(member: &Member) -> bool {
    member.stamp == WallTime::NEVER && member.source != MemberSource::Pinned
}

/// Makes a list dynamic again, whose remaining members have all registered. A static `<1C>` list
/// would keep them for ever, and take no new controller.
fn make_dynamic(record: &mut NameRecord, core: &Core, now: WallTime) {
    record.origin = Origin::Dynamic;
    record.stamp = now + core.profile.renewal_interval;
    for member in record.members.iter_mut() {
        if member.source == MemberSource::Pinned {
            *member = Member::new(member.address, member.owner, record.stamp);
        }
    }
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
