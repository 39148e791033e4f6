//! The state coverage of the DHCP server: the state of a client's binding against the client's
//! messages and the server's timers.

use super::{DhcpServer, Request};
use dhcproto::v4::MessageType;
use winstorm_base::{CellCounts, Now, state_machine};

state_machine! {
    /// The state of the binding of the client that an input concerns.
    static SERVER = "DHCP server";
    enum State {
        Unknown = "no binding",
        Pinging = "pinging",
        Offered = "offered",
        Writing = "writing lease",
        Leased = "leased",
        Expired = "expired",
        Inactive = "inactive scope",
    }
    enum Input {
        Discover = "DHCPDISCOVER",
        Select = "DHCPREQUEST, selecting",
        SelectOther = "DHCPREQUEST, other server",
        Reboot = "DHCPREQUEST, rebooting",
        Renew = "DHCPREQUEST, extending",
        Decline = "DHCPDECLINE",
        Release = "DHCPRELEASE",
        Inform = "DHCPINFORM",
        PingReply = "ping reply",
        PingTimeout = "ping timeout",
        Cleanup = "cleanup",
    }
    impossible {
        (state, PingReply | PingTimeout) if state != Pinging => "Only a pending ping leads to a client.",
        (state, Cleanup) if state != Expired => "A cleanup visits only the bindings that have expired.",
    }
}

impl DhcpServer {
    pub(super) fn cover_request(&self, req: Request<'_>, now: Now, cells: &mut CellCounts) {
        // RFC 2131 4.3.2 tells the kinds of DHCPREQUEST apart by these fields.
        let input = match (req.message.kind, req.message.server()) {
            (MessageType::Discover, _) => Input::Discover,
            (MessageType::Request, Some(server)) if server == req.interface => Input::Select,
            (MessageType::Request, Some(_)) => Input::SelectOther,
            (MessageType::Request, None) if req.message.client.is_unspecified() => Input::Reboot,
            (MessageType::Request, None) => Input::Renew,
            (MessageType::Decline, _) => Input::Decline,
            (MessageType::Release, _) => Input::Release,
            (MessageType::Inform, _) => Input::Inform,
            _ => return,
        };
        let bound = self.scopes_on_segment(req.scope).find_map(|scope| {
            self.pools[scope]
                .bound_address(req.client)
                .map(|address| self.pools[scope].lease(address))
        });
        let state = match bound {
            _ if !self.config.scopes[req.scope].is_active => State::Inactive,
            _ if self.probing.iter().any(|probe| probe.client == *req.client) => State::Pinging,
            _ if self.held.iter().any(|held| held.reply.hardware == req.message.hardware) => {
                State::Writing
            }
            None => State::Unknown,
            Some(None) => State::Offered,
            Some(Some(lease)) if lease.until <= now.wall => State::Expired,
            Some(Some(_)) => State::Leased,
        };
        cells.record(state, input);
    }

    /// Records the end of a pending ping.
    pub(super) fn cover_ping(is_answered: bool, cells: &mut CellCounts) {
        cells.record(
            State::Pinging,
            if is_answered { Input::PingReply } else { Input::PingTimeout },
        );
    }

    /// Records that an expired binding is freed.
    pub(super) fn cover_cleanup(cells: &mut CellCounts) {
        cells.record(State::Expired, Input::Cleanup);
    }
}
