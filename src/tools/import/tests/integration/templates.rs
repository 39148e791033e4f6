//! Tests the keywords with which a host template describes real hosts.

use crate::lab::{self, errors_of};
use winstorm_test_support::assert_contains;

const THREE: &str = "title = 'three'\nduration = '1h'\nsubnet.lan = '10.1.0.0/24'\n\
                     [host.'pc{1..2,7}']\non = 'lan'\n";
const LOOKUPS: &str = "[workload.w.lookups]\nhosts = 'pc1'\nevery = '1min'\nin_turn = true\n";

#[test]
fn invalid_template_values_are_rejected() {
    for (keys, message) in [
        ("address = ['10.1.0.5..10.1.0.6']", "2 addresses for 3 hosts"),
        ("address = ['10.1.0.5..10.1.0.8']", "4 addresses for 3 hosts"),
        ("address = ['10.1.0.9..10.1.0.7']", "is not an address or a range"),
        ("nbt.suffixes = ['2']", "`2` is not a valid NetBIOS suffix"),
        (&format!("{LOOKUPS}names = ['pc2']"), "`in_turn` requires a fixed distribution"),
    ] {
        assert_contains(&errors_of(&format!("{THREE}{keys}")), &[message]);
    }
    assert_eq!(lab::plan(&format!("{THREE}user.pc3 = 'ANNA'")).notes.len(), 1);
}

#[test]
fn names_in_turn_are_looked_up_equally_often() {
    let text = format!(
        "{THREE}{LOOKUPS}names = ['pc1', 'pc2', 'ABSENT#20']\ndistribution = 'fixed'\n\
         from = '10min'\nuntil = '50min'"
    );
    for seed in 1..=3 {
        assert_eq!(lab::figure(&lab::run_seed(&text, seed), "lookup.success"), 50.0);
    }
}
