//! Who a client is to a server.

use super::message::{DhcpMessage, HardwareAddress};
use super::options::CLIENT_ID_MAX;
use dhcproto::v4::OptionCode;
use std::fmt;

/// What a server knows a client by: option 61, or else the adapter's kind and address (RFC 2131 4.2).
///
/// Windows sends an option 61 that is just that, so that both are the same client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClientId(Box<[u8]>);

impl ClientId {
    /// The client with this adapter.
    pub fn from_hardware(hardware: HardwareAddress) -> ClientId {
        ClientId([&[hardware.kind()], hardware.as_bytes()].concat().into())
    }

    /// The client that sends this option 61: 1 to 255 bytes.
    pub fn from_bytes(bytes: &[u8]) -> Option<ClientId> {
        (1..=CLIENT_ID_MAX).contains(&bytes.len()).then(|| ClientId(bytes.into()))
    }

    /// Who sent this message; `None` if it has neither option 61 nor a hardware address.
    pub fn of(message: &DhcpMessage) -> Option<ClientId> {
        match message.options.get(OptionCode::ClientIdentifier) {
            Some(id) => ClientId::from_bytes(id),
            None if message.hardware.as_bytes().is_empty() => None,
            None => Some(ClientId::from_hardware(message.hardware)),
        }
    }

    /// The bytes of option 61.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for ClientId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}
