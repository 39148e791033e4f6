//! Proptest strategies for the values that several wire formats contain.

use proptest::collection::vec;
use proptest::prelude::*;
use std::net::Ipv4Addr;
use winstorm_wire::{NetbiosName, ScopeId};

/// Any 16 bytes as a NetBIOS name.
pub fn name() -> impl Strategy<Value = NetbiosName> {
    any::<[u8; 16]>().prop_map(NetbiosName::from_bytes)
}

/// A valid scope of up to four labels.
pub fn scope() -> impl Strategy<Value = ScopeId> {
    let byte = any::<u8>().prop_filter("dots part labels", |&b| b != b'.');
    let labels = vec(vec(byte, 1..=63), 0..5);
    labels.prop_filter_map("too long", |labels| ScopeId::new(&labels.join(&b'.')).ok())
}

/// Any IPv4 address.
pub fn address() -> impl Strategy<Value = Ipv4Addr> {
    any::<u32>().prop_map(Ipv4Addr::from)
}
