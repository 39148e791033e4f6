//! Selects which of a name's addresses a program connects to (Q161425), including the bug by which
//! old versions miss the nearest one (Q139985).

use super::profile::NbtProfile;
use std::net::Ipv4Addr;

/// A subnet to which the host is attached.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct OwnSubnet {
    /// The network address, such as 10.1.0.0.
    pub network: Ipv4Addr,
    /// The subnet mask.
    pub mask: Ipv4Addr,
}

impl OwnSubnet {
    /// Returns whether the version in `profile` considers `address` to be on this subnet.
    ///
    /// The faulty test of Q139985 ignores the mask: any address with all bits of the network
    /// address set passes, so 10.3.0.9 appears to be on 10.1.0.0. The article mentions only a
    /// bitwise AND; the comparison with the network address is our interpretation.
    fn appears_to_contain(self, address: Ipv4Addr, profile: &NbtProfile) -> bool {
        let mask = if profile.ands_subnets { self.network } else { self.mask };
        address & mask == self.network
    }
}

/// Selects the address to connect to from `found`, the result of a lookup. Returns `None` if
/// `found` is empty.
///
/// The addresses are ranked by distance. The nearest are on the calling adapter's subnet, which is
/// `own[0]`. Next come addresses on the host's other subnets, and then all remaining addresses.
///
/// Old Windows versions pick one of the nearest addresses at random; `draw(n)` returns a number
/// below `n`. Later versions ping the addresses in ranked order and use the first for which `answers`
/// returns `true`. If no address answers, they use the first in the ranking.
pub(crate) fn choose_address(
    profile: &NbtProfile,
    found: &[Ipv4Addr],
    own: &[OwnSubnet],
    draw: impl FnOnce(u64) -> u64,
    answers: impl Fn(Ipv4Addr) -> bool,
) -> Option<Ipv4Addr> {
    let distance = |address| {
        let place = own.iter().position(|subnet| subnet.appears_to_contain(address, profile));
        place.map_or(2, |place| place.min(1))
    };
    let mut order = found.to_vec();
    order.sort_by_key(|&address| distance(address));
    let first = *order.first()?;
    if profile.pings_addresses {
        return order.into_iter().find(|&address| answers(address)).or(Some(first));
    }
    let nearest = order.partition_point(|&address| distance(address) == distance(first));
    Some(if nearest == 1 { first } else { order[draw(nearest as u64) as usize] })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn choose(
        profile: NbtProfile,
        found: &[Ipv4Addr],
        draw: u64,
        dead: Ipv4Addr,
    ) -> Option<Ipv4Addr> {
        let mask = Ipv4Addr::new(255, 255, 0, 0);
        let own = [OwnSubnet { network: Ipv4Addr::new(10, 1, 0, 0), mask }];
        choose_address(&profile, found, &own, |count| draw % count, |address| address != dead)
    }

    #[test]
    fn old_versions_take_other_subnets_for_their_own() {
        let [near, like, unlike] = [1, 3, 2].map(|n| Ipv4Addr::new(10, n, 0, 9));
        let all = [unlike, like, near];
        let taken =
            |profile: NbtProfile| [0, 1].map(|draw| choose(profile.clone(), &all, draw, unlike));
        for profile in [NbtProfile::w95(), NbtProfile::nt35(), NbtProfile::nt351()] {
            assert_eq!(taken(profile), [Some(like), Some(near)]);
        }
        assert_eq!(taken(NbtProfile::nt40(0)), [Some(near); 2]);
    }

    #[test]
    fn versions_choose_among_several_addresses() {
        let [near, far, farther] = [1, 2, 4].map(|n| Ipv4Addr::new(10, n, 0, 9));
        for profile in [NbtProfile::nt351(), NbtProfile::nt40(1), NbtProfile::w95()] {
            let all = [far, near, farther];
            assert_eq!(choose(profile.clone(), &all, 7, near), Some(near), "without a ping");
            let drawn = [0, 1].map(|draw| choose(profile.clone(), &[far, farther], draw, far));
            assert_eq!(drawn, [Some(far), Some(farther)]);
        }
        for profile in [NbtProfile::nt40(2), NbtProfile::w2k()] {
            assert_eq!(choose(profile.clone(), &[far, near], 0, farther), Some(near));
            assert_eq!(choose(profile.clone(), &[far, near], 0, near), Some(far));
            assert_eq!(choose(profile, &[far], 0, far), Some(far), "there is no other");
        }
        assert_eq!(choose(NbtProfile::w2k(), &[], 0, near), None);
    }
}
