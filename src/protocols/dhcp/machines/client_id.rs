//! The identity of a DHCP client.

use super::message::{DhcpMessage, HardwareAddress};
use super::options::CLIENT_ID_MAX;
use dhcproto::v4::OptionCode;
use std::fmt;
use std::sync::Arc;
use winstorm_base::leading_bytes;

/// The key by which a DHCP server identifies a client. The key is the client identifier (option 61)
/// if the client sends one, and otherwise its hardware type and address (RFC 2131 4.2).
///
/// Windows sends exactly the hardware type and address as option 61, so both forms identify the
/// same client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClientId {
    /// The first of `bytes`, which decide most comparisons without a read from the heap.
    head: u64,
    bytes: Arc<[u8]>,
}

impl ClientId {
    fn new(bytes: Arc<[u8]>) -> ClientId {
        ClientId { head: leading_bytes(&bytes), bytes }
    }

    /// Returns the identifier of a client with the given hardware address.
    pub(crate) fn from_hardware(hardware: HardwareAddress) -> ClientId {
        ClientId::new(
            std::iter::once(hardware.kind()).chain(hardware.as_bytes().iter().copied()).collect(),
        )
    }

    /// Creates an identifier from the value of option 61. Returns `None` unless `bytes` is 1 to 255
    /// bytes long.
    pub fn from_bytes(bytes: &[u8]) -> Option<ClientId> {
        (1..=CLIENT_ID_MAX).contains(&bytes.len()).then(|| ClientId::new(bytes.into()))
    }

    /// Returns the identifier of the sender of `message`, or `None` if it has neither option 61 nor
    /// a hardware address.
    pub fn of(message: &DhcpMessage) -> Option<ClientId> {
        match message.options.get(OptionCode::ClientIdentifier) {
            Some(id) => ClientId::from_bytes(id),
            None if message.hardware.as_bytes().is_empty() => None,
            None => Some(ClientId::from_hardware(message.hardware)),
        }
    }

    /// Returns the identifier as the value of option 61.
    pub fn as_bytes(&self) -> &[u8] {
        &self.bytes
    }
}

impl fmt::Debug for ClientId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.bytes.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}
