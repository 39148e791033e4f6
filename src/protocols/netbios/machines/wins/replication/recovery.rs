//! Recovery of owned records from partners, after the database was lost or replaced with an old
//! copy.
//!
//! A server requests its own records only after starting with an empty database (Q193887). It asks
//! every pull partner once, on receiving that partner's first map. This happens even if the
//! database is no longer empty by then, because the host's own names and the static mappings are
//! entered before any partner responds.
//!
//! Records entered before a partner reported the highest version it has from this server may reuse
//! versions that the partner already holds for other records. They get new versions; otherwise no
//! partner would ever request them.
//!
//! Samba's domain controller instead requests, at every pull, its own records above its version
//! counter (measured on Samba 4.17 and 4.25). Versions that it has reused by then stay in use.

use super::Replication;
use super::apply::{admit_replica, restamp_as_owned};
use super::job::{Fetch, Job, JobKind, Offer};
use crate::machines::wins::core::Ctx;
use crate::machines::wins::io::EventSubject;
use crate::machines::wins::partners::ReplicationScope;
use crate::machines::wins::record::{NameKind, NameRecord, Owner, VersionId};
use crate::machines::wins::security::policy::ChangeSource;
use crate::machines::wire::replication::{OwnerRecord, ReplicaRecord};
use std::borrow::Cow;
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_wire::{NetbiosName, ScopeId};

/// The progress of recovering owned records from partners.
#[derive(Clone, Debug, Default)]
pub(super) struct Recovery {
    /// The pull partners that this server has yet to ask for copies of its own records. The server
    /// asks for these copies after it starts with an empty database.
    pending_partners: SortedSet<Ipv4Addr>,
    /// For each partner in `pending_partners`, the highest version of this server's records that
    /// the partner holds. A partner appears here only after its owner-version map has arrived.
    offers: SortedMap<Ipv4Addr, VersionId>,
    /// The highest version up to which this server's own records are known to match the copies that
    /// its partners hold.
    known: VersionId,
    /// The owned records that need a new version.
    to_renumber: SortedSet<(NetbiosName, ScopeId)>,
}

impl Recovery {
    /// Returns `true` if no record is waiting for a new version.
    pub(super) fn is_idle(&self) -> bool {
        self.to_renumber.is_empty()
    }

    /// Handles the owner-version map `owners` from the partner `from` during recovery. Records the
    /// highest version that the partner holds of the records of `own`, which is this server.
    pub(super) fn on_map(&mut self, from: Ipv4Addr, owners: &[OwnerRecord], own: Owner) {
        if !self.pending_partners.contains(&from) {
            return;
        }
        match owners.iter().find(|record| Owner(record.owner) == own) {
            Some(ours) if ours.version_max > 0 => {
                self.offers.insert(from, VersionId(ours.version_max));
            }
            _ => _ = self.pending_partners.remove(&from),
        }
    }

    /// Chooses the partner from which to recover this server's lost records. This is the partner
    /// that holds the highest version.
    ///
    /// Returns `None` if no partner has reported holding such records, or if `job` is not a
    /// standard pull.
    pub(super) fn source(&self, job: &Job) -> Option<Offer> {
        if job.kind != JobKind::Standard {
            return None;
        }
        let (&from, &version) = self.offers.iter().max_by_key(|&(_, &version)| version)?;
        Some(Offer { version, from })
    }

    /// Records that this server has recovered its own lost records from its partners, up to version
    /// `upto`. The partners that offered to supply the records are not asked again.
    fn complete_offers(&mut self, upto: VersionId) {
        for from in std::mem::take(&mut self.offers).into_keys() {
            self.pending_partners.remove(&from);
        }
        self.known = self.known.max(upto);
    }
}

/// Returns `true` if the server should request all its own records from its partners. Samba does
/// not: its deleted records were seen to stay deleted while a partner still had them.
pub(super) fn recovers_own_records(ctx: &Ctx<'_>) -> bool {
    ctx.core.names.is_empty() && !ctx.core.profile.version.is_samba()
}

impl Replication {
    /// Starts recovering this server's records from its pull partners if the database is empty.
    /// Otherwise, removes former partners from any recovery in progress.
    ///
    /// This method is called when the service starts and when its partners change.
    pub(super) fn begin_recovery(&mut self, ctx: &Ctx<'_>) {
        let pulled = self.partners.iter().filter(|partner| partner.pull.is_some());
        let partners: SortedSet<Ipv4Addr> = pulled.map(|partner| partner.address).collect();
        if recovers_own_records(ctx) {
            let known = ctx.core.own_maximum();
            self.recovery = Recovery { pending_partners: partners, known, ..Recovery::default() };
        } else {
            self.recovery.pending_partners.retain(|address| partners.contains(address));
            self.recovery.offers.retain(|address, _| partners.contains(address));
        }
    }

    /// Raises this server's version counter if a partner shows that the counter has fallen behind.
    /// `offer` is the highest version of this server's records that a partner holds.
    ///
    /// If the counter was behind, records created since start-up have reused old version IDs, so
    /// they are queued for renumbering. That step is skipped if `refills` is `true`, which means
    /// that the server is about to fetch its own records from a partner.
    pub(super) fn compare_counter(&mut self, offer: Offer, refills: bool, ctx: &mut Ctx<'_>) {
        let last = ctx.core.own_maximum();
        ctx.core.repair_counter(offer.version, EventSubject::peer(offer.from), ctx.out);
        if offer.version > last && !refills {
            self.recovery.to_renumber.extend(own_names(self.recovery.known.next()..=last, ctx));
            self.recovery.known = offer.version;
        }
    }

    /// Restores this server's own records from the copies that a partner returned for `fetch`.
    ///
    /// Returns the number of records recovered.
    pub(super) fn recover_own_records(
        &mut self,
        fetch: Fetch,
        records: &[ReplicaRecord],
        scope: ReplicationScope,
        ctx: &mut Ctx<'_>,
    ) -> u32 {
        let upto = fetch.max;
        if ctx.core.has_exact_counter() {
            ctx.core.repair_counter(upto, EventSubject::peer(fetch.from), ctx.out);
        }
        let first = fetch.min.max(self.recovery.known.next());
        let mut behind = own_names(first..=upto, ctx);
        let mut stored = 0;
        for wire in records {
            let Some(record) = admit_replica(wire, fetch.owner, scope, ctx) else { continue };
            let key = (record.name, record.scope.clone());
            let record = restamp_as_owned(record, &ctx.core.profile, ctx.now.wall);
            let is_new = ctx.core.names.slot(&record.name, &record.scope).is_none();
            if is_new && ctx.core.lacks_room_for(&record, ctx.out) {
                continue;
            }
            match ctx.core.names.get(&record.name, &record.scope) {
                None => {
                    ctx.core.put(record, ctx.out);
                    stored += 1;
                }
                // The record changed after the copy from which the database was restored.
                Some(ours)
                    if ctx.core.has_exact_counter()
                        && ours.owner == fetch.owner
                        && ours.version < fetch.min =>
                {
                    ctx.core.put(record, ctx.out);
                    stored += 1;
                }
                Some(ours) if is_same(&ours, &record) => {
                    behind.remove(&key);
                }
                Some(ours) => {
                    if let Some(joined) = merge_recovered(&ours, record, ctx) {
                        ctx.core.put(joined, ctx.out);
                        behind.insert(key);
                        stored += 1;
                    }
                }
            }
        }
        self.recovery.to_renumber.extend(behind);
        if !fetch.is_continued {
            self.recovery.complete_offers(upto);
        }
        stored
    }

    /// Gives a new version ID to each record that recovery has queued for renumbering. Stops early
    /// if the reserved version IDs run out.
    pub(super) fn renumber(&mut self, ctx: &mut Ctx<'_>) {
        ctx.core.source = ChangeSource::Maintenance;
        while ctx.core.versions_available() > 0
            && let Some((name, scope)) = self.recovery.to_renumber.pop_first()
        {
            // The record may have been deleted or replaced since it was queued.
            let stored =
                ctx.core.names.get(&name, &scope).filter(|record| record.owner == ctx.core.own);
            let Some(record) = stored.map(Cow::into_owned) else { continue };
            let version = ctx.core.assign_version(name, ctx.out).expect("a version is available");
            ctx.core.put(NameRecord { version, ..record }, ctx.out);
        }
    }
}

/// Returns the names of this server's records with a version in `versions`.
fn own_names(
    versions: RangeInclusive<VersionId>,
    ctx: &Ctx<'_>,
) -> SortedSet<(NetbiosName, ScopeId)> {
    let records = ctx.core.names.of_owner(ctx.core.own, versions);
    records.map(|record| (record.name, record.scope.clone())).collect()
}

/// Returns `true` if `theirs`, a partner's copy of one of this server's records, matches the local
/// record `ours`.
fn is_same(ours: &NameRecord, theirs: &NameRecord) -> bool {
    let what = |record: &NameRecord| (record.owner, record.version, record.kind, record.state);
    what(ours) == what(theirs)
        && ours.is_static() == theirs.is_static()
        && ours.addresses().eq(theirs.addresses())
}

/// Combines `lost`, a record recovered from a partner, with `ours`, the record that has been
/// registered under the same name since the database was lost. Returns the record to store, or
/// `None` if `ours` stays unchanged.
///
/// A recovered static mapping takes precedence, because an administrator entered it. A recovered
/// group supplies the members that have not registered again yet.
fn merge_recovered(ours: &NameRecord, lost: NameRecord, ctx: &Ctx<'_>) -> Option<NameRecord> {
    let own = ctx.core.own;
    if ours.owner != own || ours.is_static() || !lost.is_active() {
        return None;
    }
    let both = [ours.kind, lost.kind];
    if both == [NameKind::InternetGroup; 2] && ours.is_active() {
        let mut all = if lost.is_static() { lost.clone() } else { ours.clone() };
        let other = if lost.is_static() { ours } else { &lost };
        all.members.join(&other.members);
        return (all.members.len() > ours.members.len() || lost.is_static()).then_some(all);
    }
    // The server's own name is never replaced (Q226497).
    let replaces =
        lost.is_static() && !ctx.core.profile.migrate_on && !ours.has_address(own.address());
    replaces.then_some(lost)
}
