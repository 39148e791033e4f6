//! What partners know of this server and it does not: after a lost database, or an old copy in its place.
//!
//! A server asks for records of its own only after a start with an empty database (Q193887). It asks every
//! pull partner once, at its first map since then, whatever was entered meanwhile: the host's own names and
//! the static mappings are there before any partner has answered.
//!
//! Records entered before a partner told how far our versions had come stand under versions that it holds
//! already for something else. They get new ones, or no partner would ever ask for them.

use super::apply::{admitted, as_own};
use super::job::{Fetch, Job, JobKind};
use super::{Ctx, Replication};
use crate::wins::io::About;
use crate::wins::partners::ReplicationScope;
use crate::wins::record::{NameKind, NameRecord, Owner, VersionId};
use crate::wire::replication::{OwnerRecord, ReplicaRecord};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use winstorm_wire::{NetbiosName, ScopeId};

/// What is still to be learnt from partners, and to be told to them.
#[derive(Clone, Debug, Default)]
pub(super) struct Recovery {
    /// Pull partners whose records of ours were not asked for since a start with an empty database.
    unheard: BTreeSet<Ipv4Addr>,
    /// How far the maps of some of them go for us.
    offers: BTreeMap<Ipv4Addr, VersionId>,
    /// Partners hold own records up to this version as they are here.
    known: VersionId,
    /// Own records that need a new version.
    behind: BTreeSet<(NetbiosName, ScopeId)>,
}

impl Recovery {
    /// Whether no record waits for a version.
    pub(super) fn is_idle(&self) -> bool {
        self.behind.is_empty()
    }

    /// The map of a partner came.
    pub(super) fn hear(&mut self, from: Ipv4Addr, owners: &[OwnerRecord], own: Owner) {
        if !self.unheard.contains(&from) {
            return;
        }
        match owners.iter().find(|record| Owner(record.owner) == own) {
            Some(ours) if ours.version_max > 0 => {
                self.offers.insert(from, VersionId(ours.version_max));
            }
            _ => {
                self.unheard.remove(&from);
            }
        }
    }

    /// The partner to ask for records of ours, and up to which version.
    pub(super) fn source(&self, job: &Job) -> Option<(VersionId, Ipv4Addr)> {
        let best = self.offers.iter().max_by_key(|&(_, &version)| version);
        let (&from, &version) = best.filter(|_| job.kind == JobKind::Standard)?;
        Some((version, from))
    }

    /// Whoever made an offer has been heard: the best one was taken.
    fn heard(&mut self, upto: VersionId) {
        for from in std::mem::take(&mut self.offers).into_keys() {
            self.unheard.remove(&from);
        }
        self.known = self.known.max(upto);
    }
}

impl Replication {
    /// The service starts, or has other partners.
    pub(super) fn begin_recovery(&mut self, ctx: &Ctx<'_>) {
        let pulled = self.partners.iter().filter(|partner| partner.pull.is_some());
        let partners: BTreeSet<Ipv4Addr> = pulled.map(|partner| partner.address).collect();
        if ctx.core.names.is_empty() {
            let known = ctx.core.own_maximum();
            self.recovery = Recovery { unheard: partners, known, ..Recovery::default() };
        } else {
            self.recovery.unheard.retain(|address| partners.contains(address));
            self.recovery.offers.retain(|address, _| partners.contains(address));
        }
    }

    /// A partner's map shows `seen` as our maximum. Above our counter, and with no records to be asked for,
    /// it means that what was entered since the start stands under versions that are taken.
    pub(super) fn compare_counter(
        &mut self,
        seen: VersionId,
        by: Ipv4Addr,
        asks: bool,
        ctx: &mut Ctx<'_>,
    ) {
        let last = ctx.core.own_maximum();
        ctx.core.repair_counter(seen, About::peer(by), ctx.out);
        if seen > last && !asks {
            let since = self.entered_since(self.recovery.known.next(), last, ctx);
            self.recovery.behind.extend(since);
            self.recovery.known = seen;
        }
    }

    fn entered_since(
        &self,
        first: VersionId,
        last: VersionId,
        ctx: &Ctx<'_>,
    ) -> BTreeSet<(NetbiosName, ScopeId)> {
        if first > last {
            return BTreeSet::new();
        }
        let entered = ctx.core.names.of_owner(ctx.core.own, first..=last);
        entered.map(|record| (record.name, record.scope.clone())).collect()
    }

    /// Records of ours came from a partner, all it holds from `fetch.min` to `upto`. Returns how many were
    /// lost here.
    pub(super) fn take_own(
        &mut self,
        fetch: Fetch,
        upto: VersionId,
        records: &[ReplicaRecord],
        scope: ReplicationScope,
        ctx: &mut Ctx<'_>,
    ) -> u32 {
        let first = fetch.min.max(self.recovery.known.next());
        let mut behind = self.entered_since(first, upto, ctx);
        let mut stored = 0;
        for wire in records {
            let Some(record) = admitted(wire, fetch.owner, scope, ctx) else { continue };
            let key = (record.name, record.scope.clone());
            let record = as_own(record, &ctx.core.profile, ctx.now.wall);
            match ctx.core.names.get(&key.0, &key.1) {
                None => {
                    ctx.core.put(record, ctx.out);
                    stored += 1;
                }
                Some(ours) if is_same(&ours, &record) => {
                    behind.remove(&key);
                }
                Some(ours) => {
                    if let Some(joined) = joined(&ours, record, ctx) {
                        ctx.core.put(joined, ctx.out);
                        behind.insert(key);
                        stored += 1;
                    }
                }
            }
        }
        self.recovery.behind.extend(behind);
        if upto >= fetch.max {
            self.recovery.heard(upto);
        }
        stored
    }

    /// Gives records new versions, as far as there are any.
    pub(super) fn renumber(&mut self, ctx: &mut Ctx<'_>) {
        while ctx.core.versions_available() > 0
            && let Some((name, scope)) = self.recovery.behind.pop_first()
        {
            let stored = ctx.core.names.get(&name, &scope);
            let Some(mut record) = stored.filter(|r| r.owner == ctx.core.own).map(Cow::into_owned)
            else {
                continue;
            };
            if let Some(version) = ctx.core.assign_version(name, ctx.out) {
                record.version = version;
                ctx.core.put(record, ctx.out);
            }
        }
    }
}

/// Whether a partner holds our record as it is here.
fn is_same(ours: &NameRecord, theirs: &NameRecord) -> bool {
    let what = |record: &NameRecord| (record.owner, record.version, record.kind, record.state);
    what(ours) == what(theirs)
        && ours.is_static() == theirs.is_static()
        && ours.addresses().eq(theirs.addresses())
}

/// What becomes of a record entered anew when the lost one comes back, if not simply what it is: a static
/// mapping is the administrator's word, and a list lacks the members that have not registered again yet.
fn joined(ours: &NameRecord, lost: NameRecord, ctx: &Ctx<'_>) -> Option<NameRecord> {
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
    // The server's own name stays (Q226497).
    let replaces =
        lost.is_static() && !ctx.core.profile.migrate_on && !ours.has_address(own.address());
    replaces.then_some(lost)
}
