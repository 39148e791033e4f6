//! The ways in which a fault impairs a disk or a packet.

use serde::Serialize;
use std::fmt;

/// The effect of a `slow_disk` or `full_disk` fault.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DiskImpairment {
    /// Operations take longer.
    Slow {
        /// The ratio to the normal duration, at least 2.
        factor: u32,
    },
    /// Existing data can be overwritten, but nothing can grow.
    Full,
}

impl fmt::Display for DiskImpairment {
    /// Formats the effect as a predicate, such as `is full`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DiskImpairment::Slow { factor } => write!(f, "is {factor} times slower"),
            DiskImpairment::Full => f.write_str("is full"),
        }
    }
}

/// The effect of a fault on packets.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize)]
pub struct PacketsHit {
    /// The kind of effect.
    pub how: PacketEffect,
    /// The number of affected packets.
    pub count: u64,
}

/// The ways in which a fault can affect a packet.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum PacketEffect {
    /// The packet does not arrive.
    Dropped,
    /// The packet arrives late or out of order.
    Delayed,
    /// The packet arrives twice.
    Duplicated,
    /// The packet arrives with a wrong payload.
    Corrupted,
}
