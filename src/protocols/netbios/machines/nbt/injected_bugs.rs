//! Bugs that a scenario can inject into a NetBT client to test the invariants. No real version has
//! them.

/// A bug that can be injected into a NetBT client.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NbtInjectedBug {
    /// The client stays silent when a neighbour claims one of its names.
    NoDefence,
    /// The client tries no other server when the one in use does not answer a claim or refresh.
    NoSecondary,
    /// The client treats every response to a claim as positive.
    IgnoresRefusal,
}
