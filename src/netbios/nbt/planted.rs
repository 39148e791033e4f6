//! Mistakes that only a scenario can plant, for rules to find. No version has them.

/// A mistake of a NetBT client.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NbtMistake {
    /// It says nothing when a neighbour claims one of its names.
    NoDefence,
    /// When the server in use is silent on a claim or refresh, it asks no other.
    NoSecondary,
    /// It takes any answer of a server to a claim for a yes.
    IgnoresRefusal,
}
