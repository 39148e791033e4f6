//! Registration, refresh and multihomed registration. A single procedure handles all four opcodes.
//!
//! A request first passes a fixed sequence of checks. A decision table then considers the stored
//! record, the requested type and whether the address is already known. [`decide`] implements only
//! that table; the methods of `Core` carry out the decision. Refreshing an unknown name registers
//! it.

use super::burst::early_ttl;
use super::core::{ChallengeOutcome, Core};
use super::injected_bugs::WinsInjectedBug;
use super::io::{EventSubject, Observation, RequestKind, WinsEvent, WinsOutput};
use super::members::Members;
use super::record::{Member, NameKind, NameRecord, Origin, Owner, RecordState, VersionId};
use super::reply::NameRequest;
use std::borrow::Cow;
use std::net::Ipv4Addr;
use winstorm_base::{Now, Outbox, WallTime};
use winstorm_wire::name_service::Rcode;
use winstorm_wire::{ScopeId, Suffix};

/// The placeholder address of a normal group. WINS does not record the members of such a group, so
/// it stores this broadcast address and returns it to queries (Q130232).
pub(super) const GROUP_ADDRESS: Ipv4Addr = Ipv4Addr::BROADCAST;

/// The action to take for a registration request.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum RegistrationDecision {
    /// Store a new active record, replacing any existing record for the name.
    Insert,
    /// Respond positively and store nothing.
    Acknowledge,
    /// Respond with ACT_ERR: another host holds the name.
    Refuse,
    /// Renew the time stamp and keep the version.
    Restamp,
    /// Renew the time stamp, take ownership and assign a new version.
    TakeOver,
    /// Add the address to the member list and assign a new version.
    AddMember,
    /// Add the address and convert the static group to a dynamic one (`MigrateOn`, since 4.0 SP4).
    MigrateGroup,
    /// Turn a static unique record into a group that contains both its address and the requested
    /// address. This reproduces the bug in Q161432.
    OverrunStatic,
    /// Replace the address of a static unique record with the address in a group registration. The
    /// record stays static. This reproduces the bug in Q166502.
    OverwriteStatic,
    /// Tell the client to wait (WACK), then ask each stored address whether it still holds the
    /// name.
    Challenge,
}

/// Decides how to handle a request for `kind` and `address`, given the stored record.
pub(super) fn decide(
    core: &Core,
    stored: Option<&NameRecord>,
    kind: NameKind,
    address: Ipv4Addr,
    wall: WallTime,
) -> RegistrationDecision {
    let Some(stored) = stored else { return RegistrationDecision::Insert };
    let same = stored.live_members(core.own, wall).find(|member| member.address == address);
    if stored.is_static() {
        return decide_static(core, stored, kind, address, same.is_some());
    }
    let active = stored.effective_state(core.own, wall) == RecordState::Active;
    let ours = stored.owner == core.own;
    let renew = if ours { RegistrationDecision::Restamp } else { RegistrationDecision::TakeOver };
    match stored.kind {
        NameKind::Group => match (kind, active) {
            (NameKind::Group, true) => renew,
            (NameKind::Group, false) => RegistrationDecision::Insert,
            _ => RegistrationDecision::Refuse,
        },
        // MS-WINSRA figure 2: an inactive record is replaced without a challenge.
        _ if !active => RegistrationDecision::Insert,
        NameKind::InternetGroup => match (kind, same) {
            (NameKind::InternetGroup, Some(member)) if ours && member.owner == core.own => {
                RegistrationDecision::Restamp
            }
            (NameKind::InternetGroup, Some(_)) => RegistrationDecision::TakeOver,
            (NameKind::InternetGroup, None) => RegistrationDecision::AddMember,
            _ => RegistrationDecision::Refuse,
        },
        NameKind::Unique | NameKind::Multihomed => match kind.has_single_holder() {
            true if same.is_some() => renew,
            _ if core.profile.planted.contains(&WinsInjectedBug::NoChallenge) => {
                RegistrationDecision::Insert
            }
            _ => RegistrationDecision::Challenge,
        },
    }
}

/// Decides how to handle a registration request for a name whose stored record is static. `same` is
/// `true` if the record already has `address` as a valid member.
fn decide_static(
    core: &Core,
    stored: &NameRecord,
    kind: NameKind,
    address: Ipv4Addr,
    same: bool,
) -> RegistrationDecision {
    let profile = &core.profile;
    match stored.kind {
        NameKind::Unique if kind.is_group() && profile.group_overruns_static => {
            RegistrationDecision::OverrunStatic
        }
        NameKind::Unique if kind.is_group() && profile.group_overwrites_static => {
            RegistrationDecision::OverwriteStatic
        }
        NameKind::Unique | NameKind::Multihomed => {
            // The server's own name is never replaced, regardless of MigrateOn (Q226497).
            let own = core.own.address();
            let of_this_host = address == own || stored.has_address(own);
            if !profile.migrate_on || of_this_host || !kind.has_single_holder() {
                RegistrationDecision::Refuse
            } else if !stored.is_active() {
                RegistrationDecision::Insert
            } else if stored.has_address(address) {
                RegistrationDecision::TakeOver
            } else {
                RegistrationDecision::Challenge
            }
        }
        NameKind::Group => RegistrationDecision::Acknowledge,
        NameKind::InternetGroup if stored.name.suffix() == Suffix::DOMAIN_CONTROLLERS => {
            let migrates = profile.migrate_on && profile.migrate_on_1c;
            if migrates && stored.owner == core.own {
                RegistrationDecision::MigrateGroup
            } else {
                RegistrationDecision::Acknowledge
            }
        }
        // A user-defined group accepts dynamic members (4.0 and later).
        NameKind::InternetGroup => match (kind.is_group(), same) {
            (true, true) => RegistrationDecision::Restamp,
            (true, false) => RegistrationDecision::AddMember,
            (false, _) => RegistrationDecision::Refuse,
        },
    }
}

impl Core {
    /// Handles a registration or refresh request. `waits` is `true` if a challenge is already
    /// pending for this request.
    ///
    /// Returns `None` if the request has been fully handled. Gives the request back if the name's
    /// current holder must be challenged first.
    pub(super) fn register(
        &mut self,
        request: NameRequest,
        waits: bool,
        now: Now,
        out: &mut Outbox<WinsOutput>,
    ) -> Option<NameRequest> {
        let group = request.nb_flags.is_group();
        let at_once = match request.name.suffix() {
            _ if self.blocks(request.name, *request.from.ip(), out) => Some(Rcode::Refused),
            // Local master browser names are acknowledged but never stored.
            Suffix::LOCAL_MASTER if !group => Some(Rcode::Ok),
            Suffix::DOMAIN_MASTER if group => Some(Rcode::Refused),
            Suffix::DOMAIN_CONTROLLERS | Suffix::BROWSER_ELECTIONS if !group => {
                Some(Rcode::Refused)
            }
            _ if request.scope.as_bytes().len() > ScopeId::STORED_MAX => Some(Rcode::ServerFailure),
            _ => None,
        };
        if let Some(code) = at_once {
            self.answer(&request, code, out);
            return None;
        }
        if waits {
            self.drop_request(&request, out);
            return None;
        }
        let stored = self.names.get(&request.name, &request.scope);
        let kind = request.kind(&self.profile);
        let decision = decide(self, stored.as_deref(), kind, request.address, now.wall);
        if matches!(decision, RegistrationDecision::Refuse | RegistrationDecision::Challenge) {
            self.counters.conflicts.add(group);
        }
        match decision {
            RegistrationDecision::Challenge => return Some(request),
            RegistrationDecision::Acknowledge => self.answer(&request, Rcode::Ok, out),
            RegistrationDecision::Refuse => self.answer(&request, Rcode::Active, out),
            _ => self.apply_registration(&request, decision, now, out),
        }
        None
    }

    /// Stores the result of `decision` and responds. Drops the request if it needs a version and
    /// none is available.
    fn apply_registration(
        &mut self,
        request: &NameRequest,
        decision: RegistrationDecision,
        now: Now,
        out: &mut Outbox<WinsOutput>,
    ) {
        let version = match decision {
            RegistrationDecision::Restamp => None,
            _ => match self.assign_version(request.name, out) {
                None => return self.drop_request(request, out),
                version => version,
            },
        };
        let stored = self.names.get(&request.name, &request.scope).map(Cow::into_owned);
        let changed_address = stored
            .as_ref()
            .is_some_and(|stored| stored.owner == self.own && !stored.has_address(request.address));
        let mut record = match (decision, stored) {
            (RegistrationDecision::Insert, _) | (_, None) => self.new_record(request, now),
            (RegistrationDecision::Restamp | RegistrationDecision::TakeOver, Some(stored)) => {
                self.renewed(stored, request, now)
            }
            (RegistrationDecision::OverwriteStatic, Some(mut stored)) => {
                let (address, owner) = (request.address, self.own);
                let stamp = WallTime::NEVER;
                stored.members = Members::one(Member { address, owner, stamp });
                stored
            }
            (_, Some(stored)) => self.with_member(stored, request, decision, now, out),
        };
        if let Some(version) = version {
            record.owner = self.own;
            record.version = version;
            if changed_address && record.kind != NameKind::Group {
                self.changes.address_changes += 1;
            }
        }
        self.put(record, out);
        self.answer(request, Rcode::Ok, out);
    }

    /// Creates an active record for `request`. The caller sets the final owner and version.
    fn new_record(&self, request: &NameRequest, now: Now) -> NameRecord {
        let stamp = now.wall + self.profile.renewal_interval;
        let kind = request.kind(&self.profile);
        let address = if kind == NameKind::Group { GROUP_ADDRESS } else { request.address };
        NameRecord {
            name: request.name,
            scope: request.scope.clone(),
            kind,
            state: RecordState::Active,
            origin: Origin::Dynamic,
            node_type: request.nb_flags.node_type(),
            owner: self.own,
            version: VersionId::ZERO,
            stamp,
            members: Members::one(Member { address, owner: self.own, stamp }),
        }
    }

    /// Returns `stored` with the time stamps of the record and of the requested address renewed.
    fn renewed(&self, mut stored: NameRecord, request: &NameRequest, now: Now) -> NameRecord {
        let own = self.own;
        let stamp = now.wall + self.profile.renewal_interval;
        remove_expired_members(&mut stored, own, now.wall);
        let address = if stored.kind == NameKind::Group { GROUP_ADDRESS } else { request.address };
        if stored.is_static() && stored.kind.has_single_holder() {
            // MigrateOn: the static record becomes a dynamic one.
            stored.origin = Origin::Dynamic;
            stored.members.as_mut_slice().iter_mut().for_each(|member| member.stamp = stamp);
        }
        if !stored.is_static() {
            stored.stamp = stamp;
        }
        match stored.members.find_mut(address) {
            Some(member) if member.stamp == WallTime::NEVER => {}
            Some(member) => *member = Member { address, owner: own, stamp },
            // A normal group pulled from a partner may carry some address of its own.
            None => stored.members = Members::one(Member { address, owner: own, stamp }),
        }
        stored
    }

    /// Returns `stored` with the requested address added as a member. If the member list is full,
    /// an existing member is removed to make room (Q140064).
    fn with_member(
        &self,
        mut stored: NameRecord,
        request: &NameRequest,
        decision: RegistrationDecision,
        now: Now,
        out: &mut Outbox<WinsOutput>,
    ) -> NameRecord {
        let own = self.own;
        let stamp = now.wall + self.profile.renewal_interval;
        remove_expired_members(&mut stored, own, now.wall);
        match decision {
            RegistrationDecision::MigrateGroup => {
                stored.origin = Origin::Dynamic;
                for member in stored.members.as_mut_slice() {
                    member.stamp = member.stamp.min(stamp);
                }
            }
            RegistrationDecision::OverrunStatic => stored.kind = NameKind::InternetGroup,
            _ => {}
        }
        stored.state = RecordState::Active;
        if !stored.is_static() {
            stored.stamp = stamp;
        }
        let keep_static = stored.is_static();
        let pinned = |member: &Member| keep_static && member.stamp == WallTime::NEVER;
        stored.members.remove(request.address);
        while stored.members.len() >= self.profile.members_max {
            let about = EventSubject::name(request.name, *request.from.ip());
            self.log_about(list_full(stored.kind), about, out);
            if stored.members.evict_for_local(own, pinned).is_none() {
                return stored;
            }
        }
        stored.members.push(Member { address: request.address, owner: own, stamp });
        stored
    }

    /// Completes `request` according to the outcome of the challenge that it caused.
    pub(super) fn challenge_answered(
        &mut self,
        request: &NameRequest,
        outcome: ChallengeOutcome,
        now: Now,
        out: &mut Outbox<WinsOutput>,
    ) {
        match outcome {
            ChallengeOutcome::Free => {
                self.apply_registration(request, RegistrationDecision::Insert, now, out)
            }
            ChallengeOutcome::Changed => self.answer(request, Rcode::Active, out),
            ChallengeOutcome::Held { addresses, .. } => {
                let joins = self.profile.challenge_joins
                    && request.kind(&self.profile).has_single_holder()
                    && addresses.contains(&request.address);
                if joins {
                    self.join_multihomed(request, &addresses, now, out);
                } else {
                    self.answer(request, Rcode::Active, out);
                }
            }
        }
    }

    /// Adds the requested address to the record of a multihomed host.
    ///
    /// Called when the name's current holder answers a challenge with a list of its addresses,
    /// `listed`, that includes the requested address. Stored addresses that are not in `listed` are
    /// removed.
    fn join_multihomed(
        &mut self,
        request: &NameRequest,
        listed: &[Ipv4Addr],
        now: Now,
        out: &mut Outbox<WinsOutput>,
    ) {
        let Some(mut record) = self.names.get(&request.name, &request.scope).map(Cow::into_owned)
        else {
            return self.answer(request, Rcode::Active, out);
        };
        let Some(version) = self.assign_version(request.name, out) else {
            return self.drop_request(request, out);
        };
        let own = self.own;
        let stamp = now.wall + self.profile.renewal_interval;
        record.members.retain(|member| listed.contains(&member.address));
        while record.members.len() >= self.profile.members_max {
            let about = EventSubject::name(request.name, *request.from.ip());
            self.log_about(WinsEvent::MultihomedListFull, about, out);
            record.members.evict_for_local(own, |_| false);
        }
        record.members.push(Member { address: request.address, owner: own, stamp });
        for member in record.members.as_mut_slice() {
            // The response confirms every remaining address. Under MigrateOn, static addresses now
            // start to age.
            *member = Member { owner: own, stamp, ..*member };
        }
        let several = record.members.len() > 1;
        record.kind = if several { NameKind::Multihomed } else { record.kind };
        record.origin = Origin::Dynamic;
        record.owner = own;
        record.version = version;
        record.stamp = stamp;
        self.changes.address_changes += 1;
        self.put(record, out);
        self.answer(request, Rcode::Ok, out);
    }

    /// Handles a registration that arrived with `queued` requests ahead of it (burst handling).
    ///
    /// The request is acknowledged with a short TTL without consulting the database, so duplicate
    /// names succeed too (Q184693).
    pub(super) fn handle_burst_request(
        &mut self,
        request: NameRequest,
        queued: u32,
        out: &mut Outbox<WinsOutput>,
    ) {
        if self.blocks(request.name, *request.from.ip(), out) {
            return self.answer(&request, Rcode::Refused, out);
        }
        let Some(ttl) = early_ttl(&self.profile, queued) else {
            return self.drop_request(&request, out);
        };
        let name = request.name;
        debug_assert!(request.request_kind != RequestKind::Release);
        self.answer_with_ttl(&request, Rcode::Ok, ttl, out);
        self.counters.burst_answers += 1;
        self.observe(Observation::BurstAnswered { name, ttl }, out);
    }
}

/// Returns the event to log when the member list of a `kind` record is full.
pub(super) fn list_full(kind: NameKind) -> WinsEvent {
    match kind {
        NameKind::Multihomed => WinsEvent::MultihomedListFull,
        _ => WinsEvent::ListFull,
    }
}

/// Removes the expired members from `record`. A member stays in a group only if that member itself
/// keeps refreshing its registration (RK35).
pub(super) fn remove_expired_members(record: &mut NameRecord, own: Owner, wall: WallTime) {
    if record.live_members(own, wall).count() == record.members.len() {
        return;
    }
    let live: Members = record.live_members(own, wall).copied().collect();
    record.members = live;
}
