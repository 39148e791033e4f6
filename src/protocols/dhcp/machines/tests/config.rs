//! Tests of every configuration error and its location.

use super::bench::{config, far, hardware, near};
use crate::*;
use std::net::Ipv4Addr;

/// Returns the error messages for the default configuration after applying `change`.
fn error_messages(change: impl FnOnce(&mut DhcpConfig)) -> Vec<String> {
    let mut config = config(DhcpProfile::w2k());
    change(&mut config);
    config.check().iter().map(ToString::to_string).collect()
}

/// Asserts that `change` causes exactly one error, whose message is `expected` after the name of
/// the first scope.
#[track_caller]
fn assert_scope_error(change: impl FnOnce(&mut ScopeConfig), expected: &str) {
    let found = error_messages(|config| change(&mut config.scopes[0]));
    assert_eq!(found, [format!("scope 10.0.0.0/24: {expected}")]);
}

fn reserve(scope: &mut ScopeConfig, address: Ipv4Addr, n: u8) {
    scope.reservations.push(Reservation::new(address, hardware(n)));
}

#[test]
fn every_error_describes_the_problem_and_its_location() {
    let range = |first, last| AddressRange::new(near(first), near(last));
    assert_eq!(error_messages(|_| ()), [""; 0]);
    assert_scope_error(|s| s.range = range(9, 5), "the range 10.0.0.9 to 10.0.0.5 is empty");
    let outside = "the range 10.0.0.100 to 10.0.1.9 is not in the subnet";
    assert_scope_error(|s| s.range.last = far(9), outside);
    assert_scope_error(|s| s.range = range(200, 255), "10.0.0.255 cannot be the address of a host");
    let outside = "the exclusion 10.0.0.99 to 10.0.0.100 is not in the range";
    assert_scope_error(|s| s.exclusions = vec![range(99, 100)], outside);
    let overlap = "the exclusions 10.0.0.101 to 10.0.0.103 and 10.0.0.103 to 10.0.0.104 overlap";
    assert_scope_error(|s| s.exclusions = vec![range(101, 103), range(103, 104)], overlap);
    let found = error_messages(|c| c.scopes[1].subnet = ScopeSubnet::new(near(0), 23));
    assert_eq!(found, ["the subnets 10.0.0.0/24 and 10.0.0.0/23 overlap"]);
    let found = error_messages(|c| c.scopes[1].subnet.mask = Ipv4Addr::new(255, 0, 255, 0));
    assert_eq!(found, ["10.0.1.0 with mask 255.0.255.0 is not a valid subnet"]);
    let outside = "the reserved address 10.0.1.5 is not in the subnet";
    assert_scope_error(|s| reserve(s, far(5), 1), outside);
    let reserve_excluded = |scope: &mut ScopeConfig| {
        scope.exclusions = vec![range(101, 103)];
        reserve(scope, near(102), 1);
    };
    assert_scope_error(reserve_excluded, "the reserved address 10.0.0.102 is excluded");
    let twice = "10.0.0.7 is already reserved, or its client already has a reservation";
    assert_scope_error(|s| [1, 2].iter().for_each(|&n| reserve(s, near(7), n)), twice);
    assert_scope_error(|s| [6, 7].iter().for_each(|&n| reserve(s, near(n), 1)), twice);
    assert_eq!(
        error_messages(|c| {
            c.options.set(OptionCode::NetBiosNodeType, &[3]);
            c.scopes[1].options.set(OptionCode::Router, &[1, 2, 3]);
            reserve(&mut c.scopes[0], near(7), 1);
            c.scopes[0].reservations[0].options.set_number(OptionCode::AddressLeaseTime, 5);
        }),
        [
            "server options: node type 3 is invalid; expected 1, 2, 4 or 8",
            "reservation 10.0.0.7: option 51 is set by the server and cannot be configured",
            "scope 10.0.1.0/24: option 3 cannot be 3 bytes long",
        ]
    );
}

/// A /31 subnet has no broadcast address of its own, so its range could end at the highest address.
#[test]
fn a_range_cannot_end_at_the_limited_broadcast_address() {
    let range = AddressRange::new(Ipv4Addr::new(255, 255, 255, 254), Ipv4Addr::BROADCAST);
    assert_eq!(range.len(), 2);
    let scope = ScopeConfig::new(ScopeSubnet::new(range.first, 31), range, &DhcpProfile::w2k());
    let expected = "scope 255.255.255.254/31: 255.255.255.255 cannot be the address of a host";
    assert_eq!(error_messages(|config| config.scopes = vec![scope]), [expected]);
}
