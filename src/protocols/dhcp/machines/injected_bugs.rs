//! Bugs that a scenario can inject to test that the invariants catch them. No Windows version has
//! these bugs.

/// A bug that can be injected into a DHCP server.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DhcpServerInjectedBug {
    /// A new lease is not written to disk until it is renewed.
    LeaseNotWritten,
    /// The DHCPACK is sent before the lease is on disk.
    AcksBeforeWrite,
    /// A client is granted the address it requests even if another client holds it.
    AcksTakenAddress,
    /// An address that was found to be in use is immediately available again.
    ForgetsDecline,
}

/// A bug that can be injected into a DHCP client.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DhcpClientInjectedBug {
    /// The client keeps using its address after the lease expires, while it continues to ask for
    /// the lease to be extended.
    KeepsExpiredAddress,
}
