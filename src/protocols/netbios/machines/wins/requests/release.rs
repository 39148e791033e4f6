//! Name release: a client gives up a name, or one address of a name.
//!
//! The decision uses the source address of the datagram, not the address in the request. The
//! response is positive even if nothing changes; only static groups refuse a release.

use super::registration::remove_expired_members;
use super::reply::NameRequest;
use crate::machines::wins::core::Ctx;
use crate::machines::wins::events::WinsEvent;
use crate::machines::wins::injected_bugs::WinsInjectedBug;
use crate::machines::wins::io::{EventSubject, Observation};
use crate::machines::wins::record::{NameKind, NameRecord, RecordState};
use std::borrow::Cow;
use std::net::Ipv4Addr;
use winstorm_wire::Suffix;
use winstorm_wire::name_service::Rcode;

/// The action to take for a release request.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Decision {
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

fn decide(stored: &NameRecord, group: bool, from: Ipv4Addr) -> Decision {
    if stored.is_static() {
        if stored.kind.has_single_holder() { Decision::Acknowledge } else { Decision::Refuse }
    } else if stored.kind.is_group() != group {
        Decision::Ignore(WinsEvent::ReleaseTypeMismatch)
    } else if stored.kind == NameKind::Group {
        // Members of a normal group are not recorded, so any host may release the group.
        Decision::ReleaseRecord
    } else if !stored.has_address(from) {
        Decision::Ignore(WinsEvent::ReleaseAddressMismatch)
    } else if stored.members.len() > 1 {
        Decision::DropMember
    } else {
        Decision::ReleaseRecord
    }
}

impl Ctx<'_> {
    /// Handles a release request and responds to it.
    pub(crate) fn release(&mut self, request: NameRequest) {
        let own = self.core.own;
        let stored = self.core.names.get(&request.name, &request.scope).map(Cow::into_owned);
        let releasable = stored.filter(|stored| {
            request.name.suffix() != Suffix::LOCAL_MASTER
                && self.core.is_active(stored, self.now.wall)
        });
        let Some(mut stored) = releasable else { return self.answer(&request, Rcode::Ok) };
        remove_expired_members(&mut stored, own, self.now.wall);
        let from = *request.from.ip();
        let trusts_anybody =
            self.core.profile.injected_bugs.contains(&WinsInjectedBug::ReleaseByStranger);
        let whole = match decide(&stored, request.nb_flags.is_group(), from) {
            Decision::Acknowledge => return self.answer(&request, Rcode::Ok),
            Decision::Refuse => return self.answer(&request, Rcode::Active),
            Decision::Ignore(WinsEvent::ReleaseAddressMismatch) if trusts_anybody => true,
            Decision::Ignore(event) => {
                self.log_about(event, EventSubject::name(request.name, from));
                return self.answer(&request, Rcode::Ok);
            }
            Decision::ReleaseRecord => true,
            Decision::DropMember => false,
        };
        // Take ownership of a replica, so that the release replicates to its original owner.
        if stored.owner != own {
            let Some(version) = self.core.assign_version(request.name, self.out) else {
                return self.postpone_request(&request);
            };
            stored.owner = own;
            stored.version = version;
            stored.state = if whole { RecordState::Tombstone } else { RecordState::Active };
        } else if whole {
            stored.state = RecordState::Released;
        }
        let profile = &self.core.profile;
        stored.stamp = self.now.wall
            + match stored.state {
                RecordState::Active => profile.renewal_interval,
                RecordState::Released => profile.extinction_interval,
                RecordState::Tombstone => profile.extinction_interval + profile.extinction_timeout,
            };
        if !whole {
            stored.members.remove(from);
        }
        self.observe(Observation::Releasing { name: request.name, from });
        self.core.put(stored, self.out);
        self.answer(&request, Rcode::Ok);
    }
}
