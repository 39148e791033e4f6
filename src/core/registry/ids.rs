//! Identifiers that a registry assigns to handles and watches.

/// The identifier of an open handle. Identifiers are never reused.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct HandleId(pub(super) u64);

/// The identifier of a watch. Identifiers are never reused.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct WatchId(pub(super) u64);
