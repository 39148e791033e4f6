//! Tests of every configuration error and its location.

use super::bench::{config, far, mac, near};
use crate::*;
use std::net::Ipv4Addr;

/// Returns the error messages for the default configuration after applying `change`.
fn error_messages(change: impl FnOnce(&mut DhcpConfig)) -> Vec<String> {
    let mut config = config(DhcpProfile::w2k());
    change(&mut config);
    config.check().iter().map(ToString::to_string).collect()
}

fn reserve(config: &mut DhcpConfig, address: Ipv4Addr, n: u8) {
    let reservation = Reservation::new(address, HardwareAddress::ethernet(mac(n)));
    config.scopes[0].reservations.push(reservation);
}

#[test]
fn every_error_describes_the_problem_and_its_location() {
    let range = |first, last| AddressRange::new(near(first), near(last));
    assert_eq!(error_messages(|_| ()), [""; 0]);
    assert_eq!(
        error_messages(|c| c.scopes[0].range = range(9, 5)),
        ["scope 10.0.0.0/24: the range 10.0.0.9 to 10.0.0.5 is empty"]
    );
    assert_eq!(
        error_messages(|c| c.scopes[0].range.last = far(9)),
        ["scope 10.0.0.0/24: the range 10.0.0.100 to 10.0.1.9 is not in the subnet"]
    );
    assert_eq!(
        error_messages(|c| c.scopes[0].range = range(200, 255)),
        ["scope 10.0.0.0/24: 10.0.0.255 cannot be the address of a host"]
    );
    assert_eq!(
        error_messages(|c| c.scopes[0].exclusions = vec![range(99, 100)]),
        ["scope 10.0.0.0/24: the exclusion 10.0.0.99 to 10.0.0.100 is not in the range"]
    );
    assert_eq!(
        error_messages(|c| c.scopes[0].exclusions = vec![range(101, 103), range(103, 104)]),
        ["scope 10.0.0.0/24: the exclusions 10.0.0.101 to 10.0.0.103 and 10.0.0.103 to \
          10.0.0.104 overlap"]
    );
    assert_eq!(
        error_messages(|c| c.scopes[1].subnet = ScopeSubnet::new(near(0), 23)),
        ["the subnets 10.0.0.0/24 and 10.0.0.0/23 overlap"]
    );
    assert_eq!(
        error_messages(|c| c.scopes[1].subnet.mask = Ipv4Addr::new(255, 0, 255, 0)),
        ["10.0.1.0 with mask 255.0.255.0 is no subnet"]
    );
    assert_eq!(
        error_messages(|c| reserve(c, far(5), 1)),
        ["scope 10.0.0.0/24: the reserved address 10.0.1.5 is not in the subnet"]
    );
    assert_eq!(
        error_messages(|c| {
            c.scopes[0].exclusions = vec![range(101, 103)];
            reserve(c, near(102), 1);
        }),
        ["scope 10.0.0.0/24: the reserved address 10.0.0.102 is excluded"]
    );
    let twice = "scope 10.0.0.0/24: 10.0.0.7 is reserved, or its client has a reservation already";
    assert_eq!(error_messages(|c| [1, 2].iter().for_each(|&n| reserve(c, near(7), n))), [twice]);
    assert_eq!(error_messages(|c| [6, 7].iter().for_each(|&n| reserve(c, near(n), 1))), [twice]);
    assert_eq!(
        error_messages(|c| {
            c.options.set(OptionCode::NetBiosNodeType, &[3]);
            c.scopes[1].options.set(OptionCode::Router, &[1, 2, 3]);
            reserve(c, near(7), 1);
            c.scopes[0].reservations[0].options.set_number(OptionCode::AddressLeaseTime, 5);
        }),
        [
            "server options: node type 3 does not exist: 1, 2, 4 or 8",
            "reservation 10.0.0.7: option 51 is not set by hand",
            "scope 10.0.1.0/24: option 3 cannot have 3 bytes",
        ]
    );
}
