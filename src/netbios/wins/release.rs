//! Name release: a client gives up a name, or one address of a name.
//!
//! The decision uses the source address of the datagram, not the address in the request. The
//! response is positive even if nothing changes; only static groups refuse a release.

use super::core::Core;
use super::injected_bugs::WinsInjectedBug;
use super::io::{EventSubject, WinsEvent, WinsOutput};
use super::record::{NameKind, NameRecord, RecordState};
use super::registration::remove_expired_members;
use super::reply::NameRequest;
use std::borrow::Cow;
use std::net::Ipv4Addr;
use winstorm_base::{Now, Outbox};
use winstorm_wire::Suffix;
use winstorm_wire::name_service::Rcode;

/// The action to take for a release request.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum ReleaseDecision {
    /// Respond positively and change nothing.
    Acknowledge,
    /// Respond positively, change nothing and log the given event.
    Ignore(WinsEvent),
    /// Respond with ACT_ERR.
    Refuse,
    /// Release the whole record.
    ReleaseRecord,
    /// Remove one address from a record that has several.
    DropMember,
}

fn decide(stored: &NameRecord, group: bool, from: Ipv4Addr) -> ReleaseDecision {
    if stored.is_static() {
        return if stored.kind.has_single_holder() {
            ReleaseDecision::Acknowledge
        } else {
            ReleaseDecision::Refuse
        };
    }
    if stored.kind.is_group() != group {
        return ReleaseDecision::Ignore(WinsEvent::ReleaseTypeMismatch);
    }
    // Members of a normal group are not recorded, so any host may release the group.
    if stored.kind == NameKind::Group {
        return ReleaseDecision::ReleaseRecord;
    }
    if !stored.has_address(from) {
        return ReleaseDecision::Ignore(WinsEvent::ReleaseAddressMismatch);
    }
    if stored.members.len() > 1 {
        ReleaseDecision::DropMember
    } else {
        ReleaseDecision::ReleaseRecord
    }
}

impl Core {
    /// Handles a release request and responds to it.
    pub(super) fn release(&mut self, request: NameRequest, now: Now, out: &mut Outbox<WinsOutput>) {
        let own = self.own;
        let stored = self.names.get(&request.name, &request.scope).map(Cow::into_owned);
        let mut stored = match stored {
            Some(stored) if request.name.suffix() != Suffix::LOCAL_MASTER => stored,
            _ => return self.answer(&request, Rcode::Ok, out),
        };
        if stored.effective_state(own, now.wall) != RecordState::Active {
            return self.answer(&request, Rcode::Ok, out);
        }
        remove_expired_members(&mut stored, own, now.wall);
        let from = *request.from.ip();
        let trusts_anybody = self.profile.planted.contains(&WinsInjectedBug::ReleaseByStranger);
        let whole = match decide(&stored, request.nb_flags.is_group(), from) {
            ReleaseDecision::Acknowledge => return self.answer(&request, Rcode::Ok, out),
            ReleaseDecision::Refuse => return self.answer(&request, Rcode::Active, out),
            ReleaseDecision::Ignore(WinsEvent::ReleaseAddressMismatch) if trusts_anybody => true,
            ReleaseDecision::Ignore(event) => {
                self.log_about(event, EventSubject::name(request.name, from), out);
                return self.answer(&request, Rcode::Ok, out);
            }
            ReleaseDecision::ReleaseRecord => true,
            ReleaseDecision::DropMember => false,
        };
        // Take ownership of a replica, so that the release replicates to its original owner.
        if stored.owner != own {
            let Some(version) = self.assign_version(request.name, out) else {
                return self.drop_request(&request, out);
            };
            stored.owner = own;
            stored.version = version;
            stored.state = if whole { RecordState::Tombstone } else { RecordState::Active };
        } else if whole {
            stored.state = RecordState::Released;
        }
        let profile = &self.profile;
        stored.stamp = now.wall
            + match stored.state {
                RecordState::Active => profile.renewal_interval,
                RecordState::Released => profile.extinction_interval,
                RecordState::Tombstone => profile.extinction_interval + profile.extinction_timeout,
            };
        if !whole {
            stored.members.remove(from);
        }
        self.put(stored, out);
        self.answer(&request, Rcode::Ok, out);
    }
}
