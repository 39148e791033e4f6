//! Who may displace a member of a full address list on a real server.
//!
//! Windows makes room for every new address (Q140064), so one client can push all controllers out of
//! a `<1C>` list by registering addresses that are not its own. A real server marks such members as
//! [`MemberSource::ThirdParty`]. They are the first to be displaced, and displace only each other.
//! Every other member is protected, because replicas and older databases do not tell who registered it.

use crate::machines::wins::core::Core;
use crate::machines::wins::record::{Member, MemberSource, NameRecord};
use crate::machines::wins::requests::reply::NameRequest;
use winstorm_base::WallTime;

impl Core {
    /// Returns the source of the member that `request` adds to a list.
    pub(crate) fn source_of(&self, request: &NameRequest) -> MemberSource {
        if self.has_policy() && request.address != *request.from.ip() {
            MemberSource::ThirdParty
        } else {
            MemberSource::Unmarked
        }
    }

    /// Returns `true` if this is a real server, the list of `record` is full at time `wall`, and
    /// `request` may displace none of its members. `stays_static` is whether the record keeps its
    /// static members.
    pub(crate) fn list_refuses(
        &self,
        record: &NameRecord,
        request: &NameRequest,
        stays_static: bool,
        wall: WallTime,
    ) -> bool {
        if !self.has_policy() {
            return false;
        }
        let is_third_party = self.source_of(request) == MemberSource::ThirdParty;
        let is_protected = |member: &Member| {
            let is_static = stays_static && member.stamp == WallTime::NEVER;
            is_static || (is_third_party && member.source != MemberSource::ThirdParty)
        };
        let protected = record
            .live_members(self.own, wall)
            .filter(|member| member.address != request.address && is_protected(member));
        protected.count() >= self.profile.members_max
    }
}
