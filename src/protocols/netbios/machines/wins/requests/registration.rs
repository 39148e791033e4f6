//! Registration, refresh and multihomed registration. A single procedure handles all four opcodes.
//!
//! A request first passes a fixed sequence of checks. A decision table then considers the stored
//! record, the requested type and whether the address is already known. [`decide`] implements only
//! that table; the methods of `Ctx` carry out the decision. Refreshing an unknown name registers
//! it.
//!
//! A change must keep this order of steps:
//!
//! 1. Obtain the version ID. If none is available, the request is postponed, so the database must
//!    not have changed yet.
//! 2. Store the record.
//! 3. Respond. A response waits only for the commit of the operations that precede it.

use super::reply::{Arrival, NameRequest};
use crate::machines::wins::core::{ChallengeOutcome, Core, Ctx};
use crate::machines::wins::events::WinsEvent;
use crate::machines::wins::injected_bugs::WinsInjectedBug;
use crate::machines::wins::io::{EventSubject, Observation, RequestKind};
use crate::machines::wins::members::Members;
use crate::machines::wins::record::{
    Member, MemberSource, NameKind, NameRecord, Origin, Owner, RecordState, VersionId,
};
use crate::machines::wins::security::policy::{ChangeSource, Refusal};
use std::borrow::Cow;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::WallTime;
use winstorm_wire::name_service::{NamePacket, Opcode, Rcode, peek};
use winstorm_wire::{ScopeId, Suffix};

/// The placeholder address of a normal group. WINS does not record the members of such a group, so
/// it stores this broadcast address and returns it to queries (Q130232).
pub(crate) const GROUP_ADDRESS: Ipv4Addr = Ipv4Addr::BROADCAST;

/// The action to take for a registration request.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Decision {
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
fn decide(
    core: &Core,
    stored: Option<&NameRecord>,
    kind: NameKind,
    address: Ipv4Addr,
    wall: WallTime,
) -> Decision {
    let Some(stored) = stored else { return Decision::Insert };
    let known_member = stored.live_members(core.own, wall).find(|member| member.address == address);
    if stored.is_static() {
        return decide_static(core, stored, kind, address, known_member);
    }
    let is_active = core.is_active(stored, wall);
    let is_own = stored.owner == core.own;
    let renew = if is_own { Decision::Restamp } else { Decision::TakeOver };
    match stored.kind {
        // A normal group blocks other kinds of registration even while it is inactive.
        NameKind::Group if kind != NameKind::Group => Decision::Refuse,
        // MS-WINSRA figure 2: an inactive record is replaced without a challenge.
        _ if !is_active => Decision::Insert,
        NameKind::Group => renew,
        NameKind::InternetGroup if kind != NameKind::InternetGroup => Decision::Refuse,
        NameKind::InternetGroup => match known_member {
            Some(member) if is_own && member.owner == core.own => Decision::Restamp,
            Some(_) => Decision::TakeOver,
            None => Decision::AddMember,
        },
        NameKind::Unique | NameKind::Multihomed => {
            if kind.has_single_holder() && known_member.is_some() {
                renew
            } else if kind.has_single_holder() && adds_own_address(core, stored, address) {
                Decision::AddMember
            } else if core.profile.injected_bugs.contains(&WinsInjectedBug::NoChallenge) {
                Decision::Insert
            } else {
                Decision::Challenge
            }
        }
    }
}

impl Core {
    /// Returns whether the datagram `bytes` is a refresh that would now change only time stamps.
    pub fn is_plain_refresh(&self, from: SocketAddrV4, bytes: &[u8], wall: WallTime) -> bool {
        let is_refresh = peek(bytes).is_some_and(|(_, flags)| {
            matches!(flags.opcode(), Opcode::Refresh | Opcode::RefreshAlternate)
        });
        if !is_refresh {
            return false;
        }
        let Ok(packet) = NamePacket::decode(bytes) else { return false };
        let Some(request) = NameRequest::from_packet(&packet, from, Arrival::InTurn) else {
            return false;
        };
        let stored = self.names.get(&request.name, &request.scope);
        let kind = request.kind(&self.profile);
        decide(self, stored.as_deref(), kind, request.address, wall) == Decision::Restamp
    }
}

/// Returns whether `address` joins `stored` without a challenge. nmbd adds a new address of its own
/// host, and keeps the old one (measured).
fn adds_own_address(core: &Core, stored: &NameRecord, address: Ipv4Addr) -> bool {
    core.profile.multihomed_needs_holder
        && stored.kind == NameKind::Multihomed
        && address == core.own.address()
        && !stored.name.suffix().is_domain_suffix()
}

/// Decides how to handle a registration request for a name whose stored record is static.
/// `known_member` is the record's unexpired member with `address`, if it has one.
fn decide_static(
    core: &Core,
    stored: &NameRecord,
    kind: NameKind,
    address: Ipv4Addr,
    known_member: Option<&Member>,
) -> Decision {
    let profile = &core.profile;
    match stored.kind {
        NameKind::Unique if kind.is_group() && profile.group_overruns_static => {
            Decision::OverrunStatic
        }
        NameKind::Unique if kind.is_group() && profile.group_overwrites_static => {
            Decision::OverwriteStatic
        }
        NameKind::Unique | NameKind::Multihomed => {
            // The server's own name is never replaced, regardless of MigrateOn (Q226497).
            let own = core.own.address();
            let of_this_host = address == own || stored.has_address(own);
            if !profile.migrate_on || of_this_host || !kind.has_single_holder() {
                Decision::Refuse
            } else if !stored.is_active() {
                Decision::Insert
            } else if stored.has_address(address) {
                Decision::TakeOver
            } else {
                Decision::Challenge
            }
        }
        NameKind::Group => Decision::Acknowledge,
        NameKind::InternetGroup if stored.name.suffix() == Suffix::DOMAIN_CONTROLLERS => {
            let migrates = profile.migrate_on && profile.migrate_on_1c;
            if migrates && stored.owner == core.own {
                Decision::MigrateGroup
            } else {
                Decision::Acknowledge
            }
        }
        // A user-defined group accepts dynamic members (4.0 and later).
        NameKind::InternetGroup if !kind.is_group() => Decision::Refuse,
        NameKind::InternetGroup if known_member.is_some() => Decision::Restamp,
        NameKind::InternetGroup => Decision::AddMember,
    }
}

/// Returns the response code for a request that is answered without consulting the database.
fn fixed_response(request: &NameRequest) -> Option<Rcode> {
    let group = request.nb_flags.is_group();
    match request.name.suffix() {
        // Local master browser names are acknowledged but never stored.
        Suffix::LOCAL_MASTER if !group => Some(Rcode::Ok),
        Suffix::DOMAIN_MASTER if group => Some(Rcode::Refused),
        Suffix::DOMAIN_CONTROLLERS | Suffix::BROWSER_ELECTIONS if !group => Some(Rcode::Refused),
        _ if request.scope.as_bytes().len() > ScopeId::STORED_MAX => Some(Rcode::ServerFailure),
        _ => None,
    }
}

impl Ctx<'_> {
    /// Handles a registration or refresh request. `is_waiting` is `true` if a challenge is already
    /// pending for this request.
    ///
    /// Returns `None` if the request has been fully handled. Gives the request back if the name's
    /// current holder must be challenged first.
    pub(crate) fn register(
        &mut self,
        request: NameRequest,
        is_waiting: bool,
    ) -> Option<NameRequest> {
        if self.core.blocks(request.name, *request.from.ip(), self.out) {
            self.answer(&request, Rcode::Refused);
            return None;
        }
        if let Some(code) = fixed_response(&request) {
            self.answer(&request, code);
            return None;
        }
        if let Some(reason) = self.core.limit_refusal(&request) {
            self.refuse_request(&request, reason);
            return None;
        }
        if is_waiting {
            self.drop_request(&request);
            return None;
        }
        let stored = self.core.names.get(&request.name, &request.scope);
        let kind = request.kind(&self.core.profile);
        let decision = decide(self.core, stored.as_deref(), kind, request.address, self.now.wall);
        if matches!(decision, Decision::Refuse | Decision::Challenge) {
            self.core.counters.conflicts.add(request.nb_flags.is_group());
        }
        if let (Decision::AddMember | Decision::MigrateGroup, Some(stored)) = (decision, &stored) {
            let stays_static = stored.is_static() && decision == Decision::AddMember;
            if self.core.list_refuses(stored, &request, stays_static, self.now.wall) {
                self.refuse_request(&request, Refusal::ListFull);
                return None;
            }
        }
        match decision {
            Decision::Challenge => return Some(request),
            Decision::Acknowledge => self.answer(&request, Rcode::Ok),
            Decision::Refuse => self.answer(&request, Rcode::Active),
            _ => self.apply_registration(&request, decision, stored.map(Cow::into_owned)),
        }
        None
    }

    /// Stores the result of `decision` and responds. Postpones the request if it needs a version
    /// and none is available. `stored` is the current record of the name.
    fn apply_registration(
        &mut self,
        request: &NameRequest,
        decision: Decision,
        stored: Option<NameRecord>,
    ) {
        let version = match decision {
            Decision::Restamp => None,
            _ => match self.core.assign_version(request.name, self.out) {
                None => return self.postpone_request(request),
                version => version,
            },
        };
        let changed_address = stored.as_ref().is_some_and(|stored| {
            stored.owner == self.core.own && !stored.has_address(request.address)
        });
        let is_known_here = stored.as_ref().is_some_and(|stored| {
            stored.members.find(request.address).is_some_and(|member| member.owner == self.core.own)
        });
        let is_renewal =
            decision == Decision::Restamp || decision == Decision::TakeOver && is_known_here;
        if request.request_kind != RequestKind::Refresh || !is_renewal {
            self.observe(Observation::Registered { name: request.name, address: request.address });
        }
        let mut record = match (decision, stored) {
            (Decision::Insert, _) | (_, None) => self.new_record(request),
            (Decision::Restamp | Decision::TakeOver, Some(stored)) => self.renewed(stored, request),
            (Decision::OverwriteStatic, Some(mut stored)) => {
                let address = request.address;
                let owner = self.core.own;
                let stamp = WallTime::NEVER;
                stored.members = Members::one(Member::new(address, owner, stamp));
                stored
            }
            (_, Some(stored)) => self.with_member(stored, request, decision),
        };
        if record.kind == NameKind::InternetGroup {
            self.arrange_members(&mut record, request.address, decision);
        }
        if let Some(version) = version {
            record.owner = self.core.own;
            record.version = version;
            if changed_address && record.kind != NameKind::Group {
                self.core.changes.address_changes += 1;
            }
        }
        self.core.put(record, self.out);
        self.answer(request, Rcode::Ok);
    }

    /// Applies Samba's rules to the special group `record`, in which `address` has just been
    /// registered or refreshed.
    fn arrange_members(&self, record: &mut NameRecord, address: Ipv4Addr, decision: Decision) {
        let profile = &self.core.profile;
        if profile.newest_member_first
            && let Some(place) = record.members.iter().position(|member| member.address == address)
        {
            // A refreshed member moves to the end of the list, and a new one to the front.
            match decision {
                Decision::Restamp | Decision::TakeOver => record.members[place..].rotate_left(1),
                _ => record.members[..=place].rotate_right(1),
            }
        }
        if profile.members_expire_together && !record.is_static() {
            for member in record.members.iter_mut() {
                member.stamp = record.stamp;
            }
        }
    }

    /// Creates an active record for `request`. The caller sets the final owner and version.
    fn new_record(&self, request: &NameRequest) -> NameRecord {
        let stamp = self.now.wall + self.core.profile.lifetime(request.ttl);
        let kind = request.kind(&self.core.profile);
        let address = if kind == NameKind::Group { GROUP_ADDRESS } else { request.address };
        let mut member = Member::new(address, self.core.own, stamp);
        if kind.has_member_list() {
            member.source = self.core.source_of(request);
        }
        NameRecord {
            name: request.name,
            scope: request.scope.clone(),
            kind,
            state: RecordState::Active,
            origin: Origin::Dynamic,
            node_type: request.nb_flags.node_type(),
            owner: self.core.own,
            version: VersionId::ZERO,
            stamp,
            members: Members::one(member),
        }
    }

    /// Returns `stored` with the time stamps of the record and of the requested address renewed.
    fn renewed(&self, mut stored: NameRecord, request: &NameRequest) -> NameRecord {
        let own = self.core.own;
        let stamp = self.now.wall + self.core.profile.lifetime(request.ttl);
        remove_expired_members(&mut stored, own, self.now.wall);
        let address = if stored.kind == NameKind::Group { GROUP_ADDRESS } else { request.address };
        if stored.is_static() && stored.kind.has_single_holder() {
            // MigrateOn: the static record becomes a dynamic one.
            stored.origin = Origin::Dynamic;
            for member in stored.members.iter_mut() {
                member.stamp = stamp;
            }
        }
        if !stored.is_static() {
            stored.stamp = stamp;
        }
        match stored.members.find_mut(address) {
            // A static member of a group must not start to age.
            Some(member) if member.stamp == WallTime::NEVER => {}
            // A third party must not take the protection from a member by refreshing it.
            Some(member) if self.core.source_of(request) == MemberSource::ThirdParty => {
                *member = Member { owner: own, stamp, ..*member };
            }
            Some(member) => *member = Member::new(address, own, stamp),
            // A normal group pulled from a partner may carry some address of its own.
            None => stored.members = Members::one(Member::new(address, own, stamp)),
        }
        stored
    }

    /// Returns `stored` with the requested address added as a member. If the member list is full,
    /// an existing member is removed to make room (Q140064).
    fn with_member(
        &mut self,
        mut stored: NameRecord,
        request: &NameRequest,
        decision: Decision,
    ) -> NameRecord {
        let own = self.core.own;
        let stamp = self.now.wall + self.core.profile.lifetime(request.ttl);
        remove_expired_members(&mut stored, own, self.now.wall);
        match decision {
            Decision::MigrateGroup => {
                stored.origin = Origin::Dynamic;
                for member in stored.members.iter_mut() {
                    member.stamp = member.stamp.min(stamp);
                }
            }
            Decision::OverrunStatic => stored.kind = NameKind::InternetGroup,
            _ => {}
        }
        stored.state = RecordState::Active;
        if !stored.is_static() {
            stored.stamp = stamp;
        }
        let keep_static = stored.is_static();
        let pinned = |member: &Member| keep_static && member.stamp == WallTime::NEVER;
        stored.members.remove(request.address);
        while stored.members.len() >= self.core.profile.members_max {
            let about = EventSubject::name(request.name, *request.from.ip());
            self.log_about(list_full(stored.kind), about);
            if stored.members.evict_for_local(own, pinned).is_none() {
                return stored;
            }
        }
        let source = self.core.source_of(request);
        stored.members.push(Member { address: request.address, owner: own, stamp, source });
        stored
    }

    /// Completes `request` according to the outcome of the challenge that it caused.
    pub(crate) fn challenge_answered(&mut self, request: &NameRequest, outcome: ChallengeOutcome) {
        self.core.source = ChangeSource::Client(*request.from.ip());
        let profile = &self.core.profile;
        match outcome {
            ChallengeOutcome::Free
                if profile.multihomed_needs_holder
                    && request.kind(profile) == NameKind::Multihomed =>
            {
                self.answer(request, Rcode::Refused)
            }
            ChallengeOutcome::Free => {
                let stored = self.core.names.get(&request.name, &request.scope);
                self.apply_registration(request, Decision::Insert, stored.map(Cow::into_owned));
            }
            ChallengeOutcome::Changed => {
                self.observe(Observation::ChangedDuringChallenge { name: request.name });
                self.answer(request, Rcode::Active);
            }
            ChallengeOutcome::Held { addresses } => {
                let joins = self.core.profile.challenge_joins
                    && request.kind(&self.core.profile).has_single_holder()
                    && addresses.contains(&request.address);
                if joins {
                    self.join_multihomed(request, &addresses);
                } else {
                    self.answer(request, Rcode::Active);
                }
            }
        }
    }

    /// Adds the requested address to the record of a multihomed host.
    ///
    /// Called when the name's current holder answers a challenge with a list of its addresses,
    /// `listed`, that includes the requested address. Stored addresses that are not in `listed` are
    /// removed.
    fn join_multihomed(&mut self, request: &NameRequest, listed: &[Ipv4Addr]) {
        let stored = self.core.names.get(&request.name, &request.scope);
        // A challenge of a record that was deleted in the meantime ends as `Changed`.
        let mut record = stored.expect("the challenged record is unchanged").into_owned();
        record.members.retain(|member| listed.contains(&member.address));
        if self.core.list_refuses(&record, request, false, self.now.wall) {
            return self.refuse_request(request, Refusal::ListFull);
        }
        let Some(version) = self.core.assign_version(request.name, self.out) else {
            return self.postpone_request(request);
        };
        let own = self.core.own;
        let stamp = self.now.wall + self.core.profile.lifetime(request.ttl);
        // The record may still hold the requested address as an expired member.
        record.members.remove(request.address);
        while record.members.len() >= self.core.profile.members_max {
            let about = EventSubject::name(request.name, *request.from.ip());
            self.log_about(WinsEvent::MultihomedListFull, about);
            record.members.evict_for_local(own, |_| false);
        }
        let source = self.core.source_of(request);
        record.members.push(Member { address: request.address, owner: own, stamp, source });
        for member in record.members.iter_mut() {
            // The response confirms every remaining address. Under MigrateOn, static addresses now
            // start to age.
            *member = Member { owner: own, stamp, ..*member };
        }
        if record.members.len() > 1 {
            record.kind = NameKind::Multihomed;
        }
        record.origin = Origin::Dynamic;
        record.owner = own;
        record.version = version;
        record.stamp = stamp;
        self.core.changes.address_changes += 1;
        self.observe(Observation::Registered { name: request.name, address: request.address });
        self.core.put(record, self.out);
        self.answer(request, Rcode::Ok);
    }

    /// Handles a registration ahead of its turn (burst handling). Drops it if `ttl` is `None`.
    ///
    /// The request is acknowledged with `ttl` without consulting the database, so duplicate
    /// names succeed too (Q184693).
    pub(crate) fn handle_burst_request(&mut self, request: NameRequest, ttl: Option<u32>) {
        if self.core.blocks(request.name, *request.from.ip(), self.out) {
            return self.answer(&request, Rcode::Refused);
        }
        if let Some(reason) = self.core.limit_refusal(&request) {
            return self.refuse_request(&request, reason);
        }
        let Some(ttl) = ttl else {
            return self.drop_request(&request);
        };
        assert!(request.request_kind != RequestKind::Release);
        self.answer_with_ttl(&request, Rcode::Ok, ttl);
        self.core.counters.burst_answers += 1;
        self.observe(Observation::BurstAnswered { name: request.name, ttl });
    }
}

/// Returns the event to log when the member list of a `kind` record is full.
pub(crate) fn list_full(kind: NameKind) -> WinsEvent {
    match kind {
        NameKind::Multihomed => WinsEvent::MultihomedListFull,
        _ => WinsEvent::ListFull,
    }
}

/// Removes the expired members from `record`. A member stays in a group only if that member itself
/// keeps refreshing its registration (RK35).
pub(crate) fn remove_expired_members(record: &mut NameRecord, own: Owner, wall: WallTime) {
    if record.live_members(own, wall).count() < record.members.len() {
        record.members = record.live_members(own, wall).copied().collect();
    }
}
