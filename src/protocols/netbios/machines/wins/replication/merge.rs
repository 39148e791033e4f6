//! Merging of two active special groups with different owners (Q168076, Q190506, MS-WINSRA figure
//! 7).

use crate::machines::wins::members::{MEMBERS_MAX, Members};
use crate::machines::wins::record::{Member, MemberSource, NameRecord, Owner};

/// The result of merging two special groups.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Merge {
    /// The stored record already contains all the information.
    Keep,
    /// The incoming record replaces the stored one.
    Replace,
    /// The member lists are combined.
    Joined {
        /// The combined list, which is empty if every member was removed.
        members: Members,
        /// The owner of the merged record.
        owner: MergedOwner,
    },
}

/// The owner of a merged record.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum MergedOwner {
    /// This server, with a new version.
    Own,
    /// The merged record takes the owner and version of the incoming record.
    Incoming,
    /// The stored record's owner, with its version.
    Stored,
}

/// Merges the special group `incoming` into the group `stored`. The two records have different
/// owners.
///
/// A stored member is removed if it was registered at the owner of `incoming` and `incoming` no
/// longer lists it. A member that both records list gets the owner given in `incoming`.
///
/// If `takes_over` is `true`, this server takes ownership of a replica when the merge adds members
/// to it (4.0 SP4 and later).
pub(super) fn merge(
    takes_over: bool,
    own: Owner,
    stored: &NameRecord,
    incoming: &NameRecord,
) -> Merge {
    let ours = stored.members.as_slice();
    let theirs = incoming.members.as_slice();
    let is_own = stored.owner == own;
    let leaves =
        |member: &Member| member.owner == incoming.owner && !incoming.has_address(member.address);
    let nobody_leaves = !ours.iter().any(leaves);
    let known =
        |new: &Member| stored.members.find(new.address).is_some_and(|old| old.owner == new.owner);
    if theirs.iter().all(known) && nobody_leaves {
        return Merge::Keep;
    }
    let same_addresses = ours.len() == theirs.len()
        && ours.iter().all(|member| incoming.has_address(member.address));
    if !is_own && same_addresses {
        return Merge::Replace;
    }
    let mut members = Members::none();
    let mut changed = !nobody_leaves;
    let mut added = false;
    for member in ours.iter().filter(|member| !leaves(member)) {
        match incoming.members.find(member.address) {
            Some(new) if new.owner != member.owner => {
                changed = true;
                members.push(*new);
            }
            _ => members.push(*member),
        }
    }
    for new in theirs.iter().filter(|new| !stored.has_address(new.address)) {
        // On a real server, a member that a third party has registered keeps no other server's out.
        if members.len() == MEMBERS_MAX
            && new.owner != own
            && let Some(weakest) = members.iter().find(|old| old.source == MemberSource::ThirdParty)
        {
            members.remove(weakest.address);
        }
        if members.len() < MEMBERS_MAX {
            added = true;
            members.push(*new);
        }
    }
    if !changed && !added {
        return Merge::Keep;
    }
    let owner = if is_own || (members.is_empty() && takes_over) {
        MergedOwner::Own
    } else if changed {
        MergedOwner::Incoming
    } else if takes_over {
        MergedOwner::Own
    } else {
        MergedOwner::Stored
    };
    Merge::Joined { members, owner }
}
