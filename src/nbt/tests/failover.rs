//! The rules of failover, version by version.

use super::*;

/// Version; servers used; whether a "no" sends a query on; minutes until it is back at a primary that was
/// away at its start, if it goes back by itself.
const VERSIONS: [(&str, usize, bool, Option<u64>); 10] = [
    ("wfw", 2, true, None),
    ("w95", 2, true, None),
    ("w98", 12, true, None),
    ("nt35", 2, false, None),
    ("nt351", 2, true, Some(10)),
    ("nt40-sp2", 2, false, Some(10)),
    ("nt40", 2, true, Some(10)),
    ("w2k", 12, true, Some(3 * 24 * 60)),
    ("xp", 12, true, Some(3 * 24 * 60)),
    ("w2k3", 12, true, Some(3 * 24 * 60)),
];

fn with_thirteen(version: &str, does: Does) -> Rig {
    let servers = Vec::from_iter((1..=13).map(|n| (Ipv4Addr::new(10, 0, 1, n), does)));
    Rig::bare(NbtProfile::named(version).expect("a version"), NodeType::P, &servers)
}

#[test]
fn a_query_goes_down_the_list_as_far_as_the_version_does() {
    for (version, used, goes_on, _) in VERSIONS {
        let mut silent = with_thirteen(version, Does::Nothing);
        assert_eq!(silent.resolve(name("FILES")).0, 4500 * used as u64, "{version}");
        let mut ignorant = with_thirteen(version, Does::Grants(DAYS_6));
        ignorant.resolve(name("FILES"));
        assert_eq!(ignorant.sent.len(), if goes_on { used } else { 1 }, "{version}");
    }
}

#[test]
fn a_claim_finds_the_last_server_and_the_way_back_is_that_of_the_version() {
    for (version, used, _, back) in VERSIONS {
        let mut rig = with_thirteen(version, Does::Nothing);
        let (first, last) = (rig.servers[0].0, rig.servers[used - 1].0);
        rig.set(last, Does::Grants(DAYS_6));
        rig.input(NbtInput::AddName { name: name("FILES"), kind: NameUse::Unique });
        rig.run(at(60_000));
        rig.set(first, Does::Grants(DAYS_6));
        rig.run(at(4 * 86_400_000));
        let (switches, found) = (rig.switches(), 4500 * (used as u64 - 1));
        assert_eq!(switches[0], (found, last), "{version}");
        assert_eq!(
            switches.get(1).copied(),
            back.map(|mins| (found + mins * 60_000, first)),
            "{version}"
        );
    }
}
