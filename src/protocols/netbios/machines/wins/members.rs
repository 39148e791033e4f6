//! The address list of a record. A single address is stored inline, and a longer list is boxed.

use super::record::{Member, MemberSource, Owner};
use std::net::Ipv4Addr;

/// Maximum number of addresses in a group or multihomed record (NBTE 3.2.1, Q140064).
pub const MEMBERS_MAX: usize = 25;

/// The members of a record, in stored order.
#[derive(Clone, Debug, Default)]
pub struct Members(Repr);

#[derive(Clone, Debug, Default)]
enum Repr {
    #[default]
    None,
    One(Member),
    // Boxed twice so that the common case, one member, stays at 24 bytes.
    #[allow(clippy::box_collection)]
    Many(Box<Vec<Member>>),
}

impl Members {
    /// Creates an empty list, as in a tombstoned group.
    pub const fn none() -> Members {
        Members(Repr::None)
    }

    /// Creates a list with one member.
    pub const fn one(member: Member) -> Members {
        Members(Repr::One(member))
    }

    /// Returns the members in order.
    #[inline]
    pub fn as_slice(&self) -> &[Member] {
        match &self.0 {
            Repr::None => &[],
            Repr::One(member) => std::slice::from_ref(member),
            Repr::Many(list) => list,
        }
    }

    /// Returns the member with `address`.
    #[inline]
    pub fn find(&self, address: Ipv4Addr) -> Option<&Member> {
        self.iter().find(|member| member.address == address)
    }

    /// Returns a mutable reference to the member with `address`.
    pub(crate) fn find_mut(&mut self, address: Ipv4Addr) -> Option<&mut Member> {
        self.iter_mut().find(|member| member.address == address)
    }

    /// Appends a member. The caller must not exceed [`MEMBERS_MAX`].
    pub fn push(&mut self, member: Member) {
        match &mut self.0 {
            Repr::None => self.0 = Repr::One(member),
            Repr::One(first) => self.0 = Repr::Many(Box::new(vec![*first, member])),
            Repr::Many(list) => list.push(member),
        }
    }

    /// Appends the members of `other` whose addresses are missing, until the list is full.
    pub fn join(&mut self, other: &Members) {
        for member in other.iter() {
            if self.find(member.address).is_none() && self.len() < MEMBERS_MAX {
                self.push(*member);
            }
        }
    }

    /// Keeps only the members for which `keep` returns `true`.
    pub fn retain(&mut self, keep: impl FnMut(&Member) -> bool) {
        match &mut self.0 {
            Repr::Many(list) => {
                list.retain(keep);
                if list.len() < 2 {
                    *self = list.iter().copied().collect();
                }
            }
            _ => *self = self.iter().copied().filter(keep).collect(),
        }
    }

    /// Removes the member with `address`.
    pub fn remove(&mut self, address: Ipv4Addr) {
        self.retain(|member| member.address != address);
    }

    /// Removes and returns one member, to make room for an address that is registering at the
    /// server `own`.
    ///
    /// The oldest member that registered at another server is chosen. If there is none, the oldest
    /// member that registered at `own` is chosen (Q140064). Members for which `keep` returns
    /// `true`, such as static ones, are never removed. A real server first removes the members
    /// that a third party has registered.
    pub(crate) fn evict_for_local(
        &mut self,
        own: Owner,
        keep: impl Fn(&Member) -> bool,
    ) -> Option<Member> {
        let candidates = self.iter().filter(|member| !keep(member));
        let victim = *candidates.min_by_key(|member| {
            (member.source != MemberSource::ThirdParty, member.owner == own, member.stamp)
        })?;
        self.remove(victim.address);
        Some(victim)
    }
}

impl std::ops::Deref for Members {
    type Target = [Member];
    #[inline]
    fn deref(&self) -> &[Member] {
        self.as_slice()
    }
}

impl std::ops::DerefMut for Members {
    #[inline]
    fn deref_mut(&mut self) -> &mut [Member] {
        match &mut self.0 {
            Repr::None => &mut [],
            Repr::One(member) => std::slice::from_mut(member),
            Repr::Many(list) => list,
        }
    }
}

impl PartialEq for Members {
    fn eq(&self, other: &Members) -> bool {
        self.as_slice() == other.as_slice()
    }
}
impl Eq for Members {}

impl FromIterator<Member> for Members {
    fn from_iter<I: IntoIterator<Item = Member>>(members: I) -> Members {
        let mut list = Members::none();
        for member in members {
            list.push(member);
        }
        list
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_base::WallTime;

    fn member(n: u8, owner: u8, stamp: u64) -> Member {
        Member::new(
            Ipv4Addr::new(10, 0, 0, n),
            Owner(Ipv4Addr::new(10, 9, 9, owner)),
            WallTime(stamp),
        )
    }

    #[test]
    fn one_member_needs_no_allocation() {
        assert!(size_of::<Members>() <= 24);
    }

    #[test]
    fn pushes_and_removals_keep_the_order() {
        let mut members: Members = (1..=4).map(|n| member(n, 1, 0)).collect();
        members.remove(Ipv4Addr::new(10, 0, 0, 2));
        let left: Vec<u8> = members.iter().map(|m| m.address.octets()[3]).collect();
        assert_eq!(left, [1, 3, 4]);
        members.retain(|m| m.address.octets()[3] == 4);
        assert_eq!(members, Members::one(member(4, 1, 0)));
        members.remove(Ipv4Addr::new(10, 0, 0, 4));
        assert!(members.is_empty());
    }

    #[test]
    fn eviction_takes_the_oldest_replica_then_the_oldest_local() {
        let own = member(0, 1, 0).owner;
        let mut members: Members =
            [member(1, 1, 5), member(2, 2, 90), member(3, 2, 80)].into_iter().collect();
        let gone = |members: &mut Members| {
            members.evict_for_local(own, |_| false).map(|m| m.address.octets()[3])
        };
        assert_eq!([(); 4].map(|()| gone(&mut members)), [Some(3), Some(2), Some(1), None]);
    }
}
