//! The client side of a session: session request, dialect negotiation, anonymous logon, connection
//! to `IPC$`, and one call per list.

use super::io::{FetchFailure, FetchRequest, FetchedList, SessionProfile};
use crate::machines::wire::browse::PaddedName;
use crate::machines::wire::session::SessionPacket;
use crate::machines::wire::smb::rap::{ResponseEntries, ServerEnum};
use crate::machines::wire::smb::{self, SmbHeader, SmbMessage, compose, rap};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

#[derive(Clone, Debug)]
pub(super) struct ListClient {
    pub(super) fetch: FetchRequest,
    /// Whether the fetch has finished and the session is available for another.
    pub(super) is_idle: bool,
    /// The SMB header of the last request sent. The header's command is unset until the NetBIOS
    /// session is established.
    header: SmbHeader,
    lists: Vec<FetchedList>,
    /// The list being fetched.
    list: FetchedList,
    /// The parameters and data received so far in response to the last call.
    answer: [Vec<u8>; 2],
}

impl ListClient {
    pub(super) fn new(fetch: FetchRequest) -> ListClient {
        let (header, lists, list, answer) = Default::default();
        ListClient { fetch, is_idle: false, header, lists, list, answer }
    }

    pub(super) fn connected(&self, own: NetbiosName, scope: &ScopeId, out: &mut Vec<u8>) {
        let names = [self.fetch.server.with_suffix(Suffix::SERVER), own];
        SessionPacket::Request(names.map(|name| (name, scope.clone()))).encode(out);
    }

    /// Returns the failure to report if the stream is closed or reset in the current phase.
    pub(super) fn closed(&self) -> FetchFailure {
        match self.refusal() {
            // A server denies access with an error response, not by disconnecting.
            FetchFailure::AccessDenied => FetchFailure::Broken,
            failure => failure,
        }
    }

    /// Returns the failure to report if TCP times out in the current phase.
    pub(super) fn timed_out(&self) -> FetchFailure {
        match self.refusal() {
            FetchFailure::Unreachable => FetchFailure::Unreachable,
            _ => FetchFailure::TimedOut,
        }
    }

    /// Returns the failure to report if the server refuses the request of the current phase.
    fn refusal(&self) -> FetchFailure {
        match self.header.command {
            smb::NEGOTIATE => FetchFailure::RefusesSmb1,
            smb::SESSION_SETUP | smb::TREE_CONNECT => FetchFailure::AccessDenied,
            smb::TRANSACTION => FetchFailure::Broken,
            _ => FetchFailure::Unreachable,
        }
    }

    fn next(&mut self, command: u8) -> SmbHeader {
        // Multiplex ID 0xFFFF is reserved for requests from the server.
        self.header =
            SmbHeader { command, multiplex: self.header.multiplex % 0xFFFE + 1, ..self.header };
        self.header
    }

    /// Handles a packet and appends the next request to `out`. Returns the lists once all have been
    /// received.
    pub(super) fn on_packet(
        &mut self,
        packet: &SessionPacket<'_>,
        profile: &SessionProfile,
        out: &mut Vec<u8>,
    ) -> Result<Option<Vec<FetchedList>>, FetchFailure> {
        let message = match packet {
            SessionPacket::Accepted if self.header.multiplex == 0 => {
                compose::negotiate(self.next(smb::NEGOTIATE), out);
                return Ok(None);
            }
            SessionPacket::Message(bytes) if !self.is_idle => {
                SmbMessage::decode(bytes).map_err(|_| self.refusal())?
            }
            _ => return Err(self.refusal()),
        };
        let header = message.header;
        match header.command {
            _ if (header.command, header.multiplex)
                != (self.header.command, self.header.multiplex) =>
            {
                return Err(FetchFailure::Broken);
            }
            // A truncated list may come with a warning in the SMB header, so the status of the call
            // itself decides.
            smb::TRANSACTION => return self.on_transaction_part(&message, profile, out),
            _ if header.status != 0 => return Err(self.refusal()),
            smb::NEGOTIATE if message.word(0)? != smb::NO_DIALECT => {
                compose::session_setup(self.next(smb::SESSION_SETUP), out)
            }
            smb::SESSION_SETUP => {
                self.header.user = header.user;
                compose::tree_connect(self.next(smb::TREE_CONNECT), self.fetch.server.base(), out);
            }
            smb::TREE_CONNECT => {
                self.header.tree = header.tree;
                return Ok(self.next_call(out));
            }
            _ => return Err(self.refusal()),
        }
        Ok(None)
    }

    /// Appends the next call to `out`, or returns the lists if no call is left.
    pub(super) fn next_call(&mut self, out: &mut Vec<u8>) -> Option<Vec<FetchedList>> {
        let question = self.fetch.questions.get(self.lists.len()).copied();
        self.is_idle = question.is_none();
        let Some(question) = question else { return Some(std::mem::take(&mut self.lists)) };
        let header = self.next(smb::TRANSACTION);
        let last = self.list.iter().next_back().map(|last| last.name);
        let call = ServerEnum {
            has_details: true,
            buffer: u16::MAX,
            types: question.types,
            domain: question.domain.as_ref().map_or(&[], NetbiosName::base),
            first: last.as_ref().map(PaddedName::text),
        };
        compose::transaction(header, &call.encode(), out);
        None
    }

    fn on_transaction_part(
        &mut self,
        message: &SmbMessage<'_>,
        profile: &SessionProfile,
        out: &mut Vec<u8>,
    ) -> Result<Option<Vec<FetchedList>>, FetchFailure> {
        let part = message.transaction_part()?;
        let fragments = part.fragments.into_iter().zip(part.totals);
        for (received, ((fragment, offset), total)) in self.answer.iter_mut().zip(fragments) {
            if !fragment.is_empty() && usize::from(offset) != received.len() {
                return Err(FetchFailure::Broken);
            }
            received.reserve_exact(usize::from(total).saturating_sub(received.len()));
            received.extend_from_slice(fragment);
        }
        if self
            .answer
            .iter()
            .zip(part.totals)
            .any(|(received, total)| received.len() < total.into())
        {
            let is_progress = part.fragments.iter().any(|fragment| !fragment.0.is_empty());
            return if is_progress { Ok(None) } else { Err(FetchFailure::Broken) };
        }
        let [parameters, data] = std::mem::take(&mut self.answer);
        let (status, mut entries) = ResponseEntries::decode(&parameters, data)?;
        // If the server cannot continue a truncated list, keep the part that was received.
        if !matches!(status, 0 | rap::MORE_DATA) && !self.list.is_truncated {
            return Err(FetchFailure::Code(status));
        }
        // A continued list begins with the last entry of the previous response.
        if let Some(last) = self.list.iter().next_back() {
            entries.skip_named(last.name);
        }
        let can_continue = profile.long_lists && entries.len() > 0;
        self.list.parts.push(entries);
        self.list.is_truncated = status != 0;
        if !(self.list.is_truncated && can_continue) {
            self.lists.push(std::mem::take(&mut self.list));
        }
        Ok(self.next_call(out))
    }
}
