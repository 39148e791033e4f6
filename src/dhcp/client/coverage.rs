//! The state coverage of the DHCP client: its phase against replies and its timer.

use super::DhcpClient;
use super::io::ClientInput;
use super::phases::LeasePhase;
use crate::{DhcpMessage, HardwareAddress};
use dhcproto::v4::MessageType;
use winstorm_base::{CellCounts, state_machine};

state_machine! {
    /// The phase of the client.
    static CLIENT = "DHCP client";
    enum State {
        Off = "off",
        Selecting = "selecting",
        Requesting = "requesting",
        Rebooting = "rebooting",
        AskingRouter = "asking router",
        Checking = "checking address",
        Bound = "bound",
        Unconfirmed = "unconfirmed",
        Renewing = "renewing",
        Rebinding = "rebinding",
        CheckingPrivate = "checking private",
        Pausing = "pausing",
    }
    enum Input {
        Offer = "DHCPOFFER",
        Ack = "DHCPACK",
        Nak = "DHCPNAK",
        InUse = "address in use",
        PingReply = "ping reply",
        Timer = "timer",
    }
    impossible {
        (Off, Timer) => "A client that is off has no deadline.",
        (state, PingReply) if state != AskingRouter => "A simulated router answers a ping at once.",
        (Off | Selecting | Requesting | Rebooting | AskingRouter | Renewing | Rebinding, InUse) =>
            "A simulated host reports a conflict at once when the client probes or takes an address.",
    }
}

impl DhcpClient {
    /// Records a message for this client's adapter, even if it answers an earlier transaction.
    pub(super) fn cover_input(&self, input: &ClientInput<'_>, cells: &mut CellCounts) {
        let input = match input {
            ClientInput::Datagram { bytes } => {
                let own = HardwareAddress::ethernet(self.adapter);
                match DhcpMessage::decode(bytes)
                    .ok()
                    .filter(|message| message.hardware == own)
                    .map(|message| message.kind)
                {
                    Some(MessageType::Offer) => Input::Offer,
                    Some(MessageType::Ack) => Input::Ack,
                    Some(MessageType::Nak) => Input::Nak,
                    _ => return,
                }
            }
            ClientInput::AddressInUse { .. } => Input::InUse,
            ClientInput::RouterAnswered => Input::PingReply,
            _ => return,
        };
        cells.record(self.covered_state(), input);
    }

    pub(super) fn cover_timer(&self, cells: &mut CellCounts) {
        cells.record(self.covered_state(), Input::Timer);
    }

    fn covered_state(&self) -> State {
        match self.phase {
            LeasePhase::Off => State::Off,
            LeasePhase::Selecting => State::Selecting,
            LeasePhase::Requesting => State::Requesting,
            LeasePhase::Rebooting => State::Rebooting,
            LeasePhase::AskingRouter => State::AskingRouter,
            LeasePhase::Checking(_) => State::Checking,
            LeasePhase::Bound => State::Bound,
            LeasePhase::Unconfirmed => State::Unconfirmed,
            LeasePhase::Renewing => State::Renewing,
            LeasePhase::Rebinding => State::Rebinding,
            LeasePhase::CheckingPrivate => State::CheckingPrivate,
            LeasePhase::Pausing => State::Pausing,
        }
    }
}
