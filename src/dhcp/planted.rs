//! Mistakes that only a scenario can plant, for rules to find. No version has them.

/// A mistake of a DHCP server.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DhcpServerMistake {
    /// A new lease stays in memory until it is renewed.
    LeaseNotWritten,
    /// The DHCPACK does not wait for the disk.
    AcksBeforeWrite,
    /// A client gets the address it asks for, though that is another's.
    AcksTakenAddress,
    /// An address that was found in use is free again at once.
    ForgetsDecline,
}

/// A mistake of a DHCP client.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DhcpClientMistake {
    /// At the end of its lease it keeps the address, and goes on asking.
    KeepsExpiredAddress,
}
