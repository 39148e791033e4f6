//! Defenses that a server on a real network needs and that the imitated versions lack.
//!
//! They are not part of any [`crate::machines::wins::WinsProfile`], so simulated servers are unaffected.
//!
//! A [`Policy`] sets access lists and record limits. The server's own NetBT client is exempt from
//! both. A hardened server also reports every change of holder.
//!
//! *Static-only names* are those that clients look up to find a web proxy or a tunnel router
//! (MS09-008, CVE-2009-0094). The database never holds a dynamic record for one: registrations are
//! refused, replicas are discarded, and stored records are deleted at startup. Hiding the records
//! from queries would not suffice, because a dynamic record can obstruct a static mapping or become
//! a part of it.
//!
//! The database also never holds a name that would *change in replication*
//! ([`ReplicaRecord::preserves`]), whatever its source. A partner would store another name, which no
//! access list and no challenge has examined.
//!
//! A server with a policy departs from two rules that harm running hosts. When its own members of a
//! special group expire, it keeps those of other servers (`scavenge/special-group`). When a record
//! changes during a challenge, it judges the registration by the new record
//! (`challenge/frozen-record`). The `full_lists` module has a third.

use super::guard::Creators;
use super::policy::{ChangeSource, PeerAccess, Policy, Refusal};
use crate::machines::wins::core::{Core, Ctx};
use crate::machines::wins::io::{Observation, RequestKind, WinsOutput};
use crate::machines::wins::record::{NameKind, NameRecord, Owner, RecordState, VersionId};
use crate::machines::wins::requests::reply::NameRequest;
use crate::machines::wins::server::WinsServer;
use crate::machines::wire::replication::ReplicaRecord;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Outbox, RngStream, WallTime};
use winstorm_wire::name_service::Rcode;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// The source port of packets from a host to its own server. No external datagram has this port.
pub(crate) const LOOPBACK_PORT: u16 = 0;

impl WinsServer {
    /// Protects challenges and release demands against forged responses. Call this before
    /// [`crate::machines::wins::WinsInput::Start`].
    ///
    /// The server then takes their transaction IDs from `ids`, and accepts a response only from an
    /// address that was asked.
    pub fn harden(&mut self, ids: RngStream) {
        self.challenges.random_ids = Some(Box::new(ids));
    }

    /// Enforces `policy` from the next input on, and enables [`Observation::HolderChanged`] and
    /// [`Observation::RecordChanged`].
    ///
    /// The first call must precede [`crate::machines::wins::WinsInput::Start`]. Later calls replace the
    /// policy and keep the record counts. Existing records stay, except for dynamic records of static-only
    /// names and the records of names that would change in replication.
    pub fn set_policy(&mut self, mut policy: Policy) {
        for name in &mut policy.static_only {
            name.truncate(name.trim_end_matches('.').len());
        }
        self.core.profile.only_configured_partners = policy.non_partners == PeerAccess::None;
        let is_first = self.core.guard.is_none();
        let guard = self.core.guard.get_or_insert_default();
        let is_new = |name| !guard.policy.static_only.contains(name);
        guard.purge_due |= is_first || policy.static_only.iter().any(is_new);
        guard.policy = policy;
    }
}

/// Access lists.
impl Core {
    /// Returns the policy, unless there is none or `from` is the server's own NetBT client.
    #[inline]
    fn policy_for(&self, from: SocketAddrV4) -> Option<&Policy> {
        let guard = self.guard.as_ref()?;
        let own_client = SocketAddrV4::new(self.own.address(), LOOPBACK_PORT);
        if from == own_client { None } else { Some(&guard.policy) }
    }

    /// Returns `true` if the server enforces a [`Policy`].
    pub(crate) fn has_policy(&self) -> bool {
        self.guard.is_some()
    }

    /// Returns `true` if `peer`, which is not a partner, may pull or supply records.
    pub fn admits_non_partner(&self, peer: Ipv4Addr) -> bool {
        !self.profile.only_configured_partners
            && (self.non_partner_may_read(peer) || self.non_partner_may_write(peer))
    }

    /// Returns `true` if `from` may send name queries and node status requests.
    #[inline]
    pub(crate) fn may_query(&self, from: SocketAddrV4) -> bool {
        self.policy_for(from).is_none_or(|policy| policy.query.contains(*from.ip()))
    }

    /// Returns `true` unless the policy forbids `peer`, which is not a partner, to pull records.
    pub(crate) fn non_partner_may_read(&self, peer: Ipv4Addr) -> bool {
        self.guard.as_ref().is_none_or(|guard| guard.policy.query.contains(peer))
    }

    /// Returns `true` unless the policy forbids `peer`, which is not a partner, to supply records.
    pub(crate) fn non_partner_may_write(&self, peer: Ipv4Addr) -> bool {
        self.guard.as_ref().is_none_or(|guard| {
            guard.policy.non_partners == PeerAccess::Write && guard.policy.register.contains(peer)
        })
    }

    /// Returns the access rule that `request` violates, if any.
    pub(crate) fn access_refusal(&self, request: &NameRequest) -> Option<Refusal> {
        // A scope that is too long is not stored either, but gets SRV_ERR, as it does from Windows.
        if !self.may_store(&request.name, &request.scope)
            && request.scope.as_bytes().len() <= ScopeId::STORED_MAX
        {
            return Some(Refusal::NotReplicable);
        }
        let policy = self.policy_for(request.from)?;
        let from = *request.from.ip();
        // A release acts on its source address, whatever address it carries.
        let claims = request.request_kind != RequestKind::Release;
        if !policy.register.contains(from) {
            Some(Refusal::Register)
        } else if is_domain_name(request.name) && !policy.domain_register.contains(from) {
            Some(Refusal::DomainRegister)
        } else if policy.own_address_only && claims && request.address != from {
            Some(Refusal::OtherAddress)
        } else {
            None
        }
    }
}

impl Ctx<'_> {
    /// Responds to `request` with RFS_ERR and reports the reason.
    pub(crate) fn refuse_request(&mut self, request: &NameRequest, reason: Refusal) {
        let name = Some(request.name);
        let from = *request.from.ip();
        self.observe(Observation::Refused { name, from, reason });
        self.answer(request, Rcode::Refused);
    }
}

/// Record limits.
impl Core {
    #[inline]
    fn is_full(&self) -> bool {
        let limit = self.guard.as_ref().and_then(|guard| guard.policy.max_records);
        limit.is_some_and(|limit| self.names.len() >= limit as usize)
    }

    /// Returns the limit that `request` would exceed, if any. Only a new name can exceed a limit.
    pub(crate) fn limit_refusal(&self, request: &NameRequest) -> Option<Refusal> {
        let policy = self.policy_for(request.from)?;
        let from = *request.from.ip();
        let creators = &self.guard.as_ref()?.creators;
        let limit = policy.max_records_per_client;
        let is_limited = policy.limits_loopback || !from.is_loopback();
        let reason = if self.is_full() {
            Refusal::RecordLimit
        } else if is_limited && limit.is_some_and(|limit| creators.count(from) >= limit) {
            Refusal::ClientLimit
        } else {
            return None;
        };
        let is_new = self.names.slot(&request.name, &request.scope).is_none();
        is_new.then_some(reason)
    }

    /// Returns `true` if there is no room for `replica`, whose name is new. In that case, also
    /// reports the refusal and arranges for the replica to be pulled again.
    #[inline]
    pub(crate) fn lacks_room_for(
        &mut self,
        replica: &NameRecord,
        out: &mut Outbox<WinsOutput>,
    ) -> bool {
        if !self.is_full() {
            return false;
        }
        let from = match self.source {
            ChangeSource::Peer(peer) => peer,
            _ => replica.owner.address(),
        };
        let name = Some(replica.name);
        let reason = Refusal::RecordLimit;
        self.observe(Observation::Refused { name, from, reason }, out);
        self.mark_missed(replica.owner, replica.version);
        true
    }

    /// Records that the versions of `owner` from `version` on must be pulled again.
    pub(crate) fn mark_missed(&mut self, owner: Owner, version: VersionId) {
        if owner != self.own
            && let Some(guard) = &mut self.guard
        {
            let first = guard.missed.entry(owner).or_insert(VersionId(u64::MAX));
            *first = version.max(VersionId::FIRST).min(*first);
        }
    }

    /// Removes the mark set by `mark_missed`, if a pull that starts at version `min` covers it.
    /// Returns whether a mark was removed.
    pub(crate) fn unmark_missed(&mut self, owner: Owner, min: VersionId) -> bool {
        self.first_missed(owner).is_some_and(|first| min <= first)
            && self.guard.as_mut().is_some_and(|guard| guard.missed.remove(&owner).is_some())
    }

    /// Returns the lowest version of `owner` that must be pulled again.
    pub(crate) fn first_missed(&self, owner: Owner) -> Option<VersionId> {
        self.guard.as_ref()?.missed.get(&owner).copied()
    }

    /// Returns the version up to which no replica of `owner` was refused for lack of room.
    /// `maximum` is the highest version seen from `owner`.
    #[inline]
    pub(crate) fn complete_up_to(&self, owner: Owner, maximum: VersionId) -> VersionId {
        self.first_missed(owner).map_or(maximum, |first| VersionId(first.0 - 1).min(maximum))
    }

    /// Returns the version after which the next pull of `owner` starts. Refused replicas are
    /// requested again only when there is room for them.
    pub(crate) fn pulled_up_to(&self, owner: Owner) -> VersionId {
        let maximum = self.names.maximum(owner);
        if self.is_full() { maximum } else { self.complete_up_to(owner, maximum) }
    }

    /// Rebuilds the record counts at startup. The database does not store senders, so each dynamic
    /// record of this server counts against its first address.
    pub(crate) fn count_stored_records(&mut self) {
        let Some(guard) = &mut self.guard else { return };
        guard.creators = Creators::default();
        for (slot, record) in self.names.with_slots() {
            if record.owner == self.own
                && !record.is_static()
                && let Some(address) = record.addresses().next()
            {
                guard.creators.add(slot, address);
            }
        }
    }

    /// Stops counting a record that is about to be deleted.
    pub(crate) fn uncount(&mut self, name: &NetbiosName, scope: &ScopeId) {
        if let Some(guard) = &mut self.guard
            && let Some(slot) = self.names.slot(name, scope)
        {
            guard.creators.remove(slot);
        }
    }
}

/// Reports of changes.
impl Core {
    /// Counts and reports the change from `old` to `new`, which the name table already reflects.
    /// `None` means that there is no record. Does nothing unless the server has a policy.
    pub(crate) fn audit(
        &mut self,
        old: Option<&NameRecord>,
        new: Option<&NameRecord>,
        out: &mut Outbox<WinsOutput>,
    ) {
        let (Some(guard), Some(record)) = (&mut self.guard, new.or(old)) else { return };
        let name = record.name;
        let source = self.source;
        if let (None, ChangeSource::Client(sender)) = (old, source)
            && let Some(slot) = self.names.slot(&name, &record.scope)
        {
            guard.creators.add(slot, sender);
        }
        if let (Some(old), Some(new)) = (old, new)
            && (old.state, old.owner, old.version) == (new.state, new.owner, new.version)
            && old.addresses().eq(new.addresses())
        {
            return;
        }

        // Report an added address, or else a removed one, or else the first.
        let changed = only_in(new, old).chain(only_in(old, new)).chain(record.addresses()).next();
        let address = changed.unwrap_or(Ipv4Addr::UNSPECIFIED);
        let version = record.version;
        let [before, after] = [old, new].map(|record| record.map(|record| record.state));
        let change = Observation::RecordChanged { name, before, after, address, version, source };
        self.observe(change, out);
        self.audit_holders(name, old, new, out);
    }

    /// Reports each address that has gained or lost `name` in the change from `old` to `new`, if
    /// the name has a single holder or is a domain name.
    fn audit_holders(
        &self,
        name: NetbiosName,
        old: Option<&NameRecord>,
        new: Option<&NameRecord>,
        out: &mut Outbox<WinsOutput>,
    ) {
        let new = new.filter(|new| new.is_active());
        // A host that has released a name is still its previous holder if another host takes it.
        let is_taken = |old: &NameRecord| {
            old.kind.has_single_holder()
                && new.is_some_and(|new| !old.addresses().any(|address| new.has_address(address)))
        };
        let old = old.filter(|old| old.is_active() || is_taken(old));
        let is_exclusive = old
            .zip(new)
            .is_some_and(|(old, new)| old.kind.has_single_holder() || new.kind.has_single_holder());
        if is_exclusive || is_domain_name(name) {
            let mut removed = only_in(old, new);
            let mut added = only_in(new, old);
            loop {
                let old = removed.next();
                let new = added.next();
                if old.or(new).is_none() {
                    break;
                }
                self.observe(
                    Observation::HolderChanged { name, old, new, source: self.source },
                    out,
                );
            }
        }
    }
}

/// Names that would change in replication.
impl Core {
    /// Returns `false` if the server has a policy and `name` or `scope` would change in replication.
    #[inline]
    pub fn may_store(&self, name: &NetbiosName, scope: &ScopeId) -> bool {
        self.guard.is_none() || ReplicaRecord::preserves(name, scope)
    }

    /// Returns `true` if the server [may not store](Core::may_store) `name`. In that case, also
    /// reports that a record from `from` was refused.
    #[inline]
    pub(crate) fn refuses_to_store(
        &self,
        name: NetbiosName,
        scope: &ScopeId,
        from: Ipv4Addr,
        out: &mut Outbox<WinsOutput>,
    ) -> bool {
        if self.may_store(&name, scope) {
            return false;
        }
        let reason = Refusal::NotReplicable;
        self.observe(Observation::Refused { name: Some(name), from, reason }, out);
        true
    }

    /// Deletes the records that may not be stored. They come from the database of an earlier
    /// release or of another server. No tombstone is left, because its name would change too.
    fn purge_unreplicable(&mut self, out: &mut Outbox<WinsOutput>) {
        let mut found = Vec::new();
        for record in self.names.unsorted() {
            if !self.may_store(&record.name, &record.scope) {
                found.push(record.into_owned());
            }
        }
        found.sort_by(|a, b| (a.name, &a.scope).cmp(&(b.name, &b.scope)));
        for record in found {
            self.delete(&record.name, &record.scope, out);
            let name = Some(record.name);
            let from = record.owner.address();
            self.observe(Observation::Refused { name, from, reason: Refusal::NotReplicable }, out);
        }
    }
}

/// Static-only names.
impl Core {
    /// Returns `true` if `name` can only have a static mapping.
    #[inline]
    pub fn is_static_only(&self, name: &NetbiosName) -> bool {
        let Some(guard) = &self.guard else { return false };
        guard.policy.static_only.iter().any(|listed| {
            name.base().split_at_checked(listed.len()).is_some_and(|(start, rest)| {
                start.eq_ignore_ascii_case(listed.as_bytes())
                    && matches!(rest.trim_ascii_start(), [] | [b'.' | 0, ..])
            })
        })
    }

    /// Returns `true` if `name` can only have a static mapping. In that case, also reports that an
    /// attempt by `from` to claim the name was blocked.
    #[inline]
    pub(crate) fn blocks(
        &self,
        name: NetbiosName,
        from: Ipv4Addr,
        out: &mut Outbox<WinsOutput>,
    ) -> bool {
        let blocked = self.is_static_only(&name);
        if blocked {
            self.observe(Observation::NameBlocked { name, from }, out);
        }
        blocked
    }

    /// Deletes the records that the policy forbids.
    ///
    /// This scans the whole table, so it runs only once at startup and after the list of static-only
    /// names has gained a name.
    #[inline]
    pub(crate) fn purge_forbidden(&mut self, out: &mut Outbox<WinsOutput>) {
        if let Some(guard) = &mut self.guard
            && guard.purge_due
        {
            guard.purge_due = false;
            self.source = ChangeSource::Maintenance;
            self.purge_unreplicable(out);
            self.purge_static_only(out);
        }
    }

    /// Deletes the dynamic records of names that can only have static mappings. If such a name has
    /// a static group record, removes the dynamically registered members from the group.
    fn purge_static_only(&mut self, out: &mut Outbox<WinsOutput>) {
        let listed = self.names.unsorted().filter(|record| self.is_static_only(&record.name));
        // A tombstone must stay until the partners have pulled it. Only that of a group resolves.
        let listed = listed.filter(|record| {
            record.state != RecordState::Tombstone || record.kind == NameKind::Group
        });
        let mut listed: Vec<NameRecord> = listed.map(|record| record.into_owned()).collect();
        listed.sort_by(|a, b| (a.name, &a.scope).cmp(&(b.name, &b.scope)));
        for mut record in listed {
            let name = record.name;
            let count = record.members.len();
            let from = record.addresses().last().unwrap_or(record.owner.address());
            record.members.retain(|member| member.stamp == WallTime::NEVER);
            if !record.is_static() {
                self.delete(&name, &record.scope, out);
            } else if record.is_active() && record.members.len() < count {
                self.put(record, out);
            } else {
                continue;
            }
            self.observe(Observation::NameBlocked { name, from }, out);
        }
    }
}

/// Returns `true` for the names by which clients find domain controllers.
fn is_domain_name(name: NetbiosName) -> bool {
    matches!(name.suffix(), Suffix::DOMAIN_MASTER | Suffix::DOMAIN_CONTROLLERS)
}

/// Returns the addresses that `record` has and `other` lacks.
fn only_in<'a>(
    record: Option<&'a NameRecord>,
    other: Option<&'a NameRecord>,
) -> impl Iterator<Item = Ipv4Addr> + 'a {
    let addresses = record.into_iter().flat_map(NameRecord::addresses);
    addresses.filter(move |&address| other.is_none_or(|other| !other.has_address(address)))
}
