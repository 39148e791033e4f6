//! The server side of a session. It serves only browse lists, so it does not authenticate clients.

use super::io::{FetchFailure, ListQuestion, ListSource, SessionProfile};
use crate::machines::wire::browse::to_netbios_name;
use crate::machines::wire::session::SessionPacket;
use crate::machines::wire::smb::rap::{ListResponse, ServerEnum};
use crate::machines::wire::smb::{self, SmbHeader, SmbMessage, TransactionRequest, compose, rap};
use winstorm_wire::Suffix;

/// The user ID and tree ID given to every client.
const FIXED_ID: u16 = 0x0800;

#[derive(Clone, Debug)]
pub(super) struct ListServer {
    pub(super) adapter: u8,
    /// The client's maximum message size in bytes, or `None` before session setup.
    pub(super) buffer: Option<u16>,
}

impl ListServer {
    /// Appends the response to `packet` to `out`. An error ends the session.
    pub(super) fn on_packet(
        &mut self,
        packet: &SessionPacket<'_>,
        profile: &SessionProfile,
        lists: &dyn ListSource,
        out: &mut Vec<u8>,
    ) -> Result<(), FetchFailure> {
        let message = match packet {
            SessionPacket::Message(bytes) => SmbMessage::decode(bytes)?,
            SessionPacket::Request(_) => {
                SessionPacket::Accepted.encode(out);
                return Ok(());
            }
            _ => return Err(FetchFailure::Broken),
        };
        let header = SmbHeader { is_reply: true, status: 0, ..message.header };
        match (header.command, self.buffer) {
            (smb::NEGOTIATE, _) => {
                compose::negotiate_response(header, message.dialect().filter(|_| profile.smb1), out)
            }
            (smb::SESSION_SETUP, _) if profile.smb1 && profile.anonymous => {
                self.buffer = Some(message.client_buffer()?);
                let header = SmbHeader { user: FIXED_ID, tree: FIXED_ID, ..header };
                compose::session_setup_response(header, message.chains_tree_connect(), out);
            }
            (_, None) => {
                compose::empty_message(SmbHeader { status: smb::ACCESS_DENIED, ..header }, out)
            }
            (smb::TREE_CONNECT, _) => {
                compose::tree_connect_response(SmbHeader { tree: FIXED_ID, ..header }, out)
            }
            (smb::TRANSACTION, Some(buffer)) => {
                let answer = self.answer(message.transaction()?, profile, lists);
                let (parameters, data) = answer
                    .unwrap_or_else(|code| (rap::response_parameters(code, 0, 0), Vec::new()));
                compose::transaction_response(header, &parameters, &data, buffer, out);
            }
            (smb::TREE_DISCONNECT, _) => compose::empty_message(header, out),
            (smb::LOGOFF, _) => compose::logoff_response(header, out),
            _ => compose::empty_message(SmbHeader { status: smb::NOT_SUPPORTED, ..header }, out),
        }
        Ok(())
    }

    /// Returns the parameters and data of the response to a list request, or a Windows error code.
    fn answer(
        &self,
        request: TransactionRequest<'_>,
        profile: &SessionProfile,
        lists: &dyn ListSource,
    ) -> Result<([u8; 8], Vec<u8>), u16> {
        let is_supported = |call: &ServerEnum<'_>| call.first.is_none() || profile.long_lists;
        let call = ServerEnum::decode(request.parameters).ok().filter(is_supported);
        let call = call.ok_or(rap::CALL_NOT_SUPPORTED)?;
        let domain =
            (!call.domain.is_empty()).then(|| to_netbios_name(call.domain, Suffix::WORKSTATION));
        let question = ListQuestion { types: call.types, domain };
        let mut response =
            ListResponse::new(&ServerEnum { buffer: call.buffer.min(request.data_max), ..call });
        lists.list(self.adapter, question, call.first.unwrap_or_default(), &mut response)?;
        Ok((response.parameters, response.data))
    }
}
