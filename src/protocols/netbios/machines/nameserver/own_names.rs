//! Decides whether a request on the shared port is for the name server or for the host's own NetBT.
//!
//! Queries go to the server, including those for the host's names, which the host has registered
//! like any client. A group is thus answered as a group. The exception is a query without recursion
//! for one of the host's unique names. That is how another server challenges the host, which must
//! defend the name even if its own database lacks it.
//!
//! Another host's registration or refresh of such a name is refused immediately with ACT_ERR and
//! this host's address, as the host itself would refuse it; the server would only challenge this
//! host. Releases are refused too, whatever their source, because the host holds its names for as
//! long as it serves.
//!
//! Only the first question is inspected, at its usual offset, so the many requests for other names
//! are not decoded.

use crate::machines::nbt::{NameState, NameUse, NbtClient, OwnedName};
use std::net::Ipv4Addr;
use winstorm_base::CpuWork;
use winstorm_wire::name_service::{
    NamePacket, NbEntry, NbFlags, NodeType, Opcode, Question, Rcode, TYPE_NBSTAT, compose, peek,
    peek_is_group_claim, peek_name,
};
use winstorm_wire::{ScopeId, Suffix};

/// The byte offset of the question's type field in a name service packet whose name has no scope.
/// The field follows the 12-byte header and the 34-byte encoded name, which includes the root
/// label.
const QUESTION_TYPE_OFFSET: usize = 12 + 34;
/// The length in bytes of a registration request without a scope (RFC 1002 4.2.2).
const CLAIM_LEN: usize = 68;

/// The recipient of a datagram.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Addressee {
    /// The datagram is for the WINS server, and needs the given kind of processor work.
    Server(CpuWork),
    /// The datagram is a node status request or a challenge, which the host's own NetBT client handles.
    Host,
    /// The datagram is a response. Both the NetBT client and the WINS server receive it, because
    /// either may have sent the request.
    Answer,
    /// The datagram registers or releases a name that this host holds itself. The fields are the
    /// kind of processor work needed and the name.
    Claim(CpuWork, OwnedName),
}

impl Addressee {
    /// Determines the recipient of a datagram on a host with the given NetBT client.
    pub(super) fn of(bytes: &[u8], host: Option<&NbtClient>) -> Addressee {
        let Some((_, flags)) = peek(bytes) else { return Addressee::Server(CpuWork::Query) };
        let work = match flags.opcode() {
            _ if flags.is_response() => return Addressee::Answer,
            Opcode::Query if asks_status(bytes) => return Addressee::Host,
            Opcode::Query
                if !flags.recursion_desired()
                    && held_name(bytes, host).is_some_and(|held| held.kind != NameUse::Group) =>
            {
                return Addressee::Host;
            }
            Opcode::Release => CpuWork::Release,
            Opcode::Registration
            | Opcode::MultihomedRegistration
            | Opcode::Refresh
            | Opcode::RefreshAlternate => CpuWork::Registration,
            _ => return Addressee::Server(CpuWork::Query),
        };
        held_name(bytes, host).map_or(Addressee::Server(work), |held| Addressee::Claim(work, held))
    }
}

/// Returns the name that the packet is about, if the host has registered it.
fn held_name(bytes: &[u8], host: Option<&NbtClient>) -> Option<OwnedName> {
    let host = host?;
    let name = peek_name(bytes)?;
    let own = host.owned_names().find(|own| own.name == name)?;
    let is_registered = matches!(own.state, NameState::Registered { .. });
    (is_registered && is_in_scope(&host.config().scope, bytes)).then_some(own)
}

/// Returns whether the name in the packet's question has no NetBIOS scope, which is true of nearly
/// all packets.
fn lacks_scope(bytes: &[u8]) -> bool {
    bytes.get(QUESTION_TYPE_OFFSET - 1) == Some(&0)
}

fn question(bytes: &[u8]) -> Option<Question> {
    NamePacket::decode(bytes).ok()?.question
}

fn asks_status(bytes: &[u8]) -> bool {
    if lacks_scope(bytes) {
        bytes[QUESTION_TYPE_OFFSET..].starts_with(&TYPE_NBSTAT.to_be_bytes())
    } else {
        question(bytes).is_some_and(|question| question.rr_type == TYPE_NBSTAT)
    }
}

fn is_in_scope(scope: &ScopeId, bytes: &[u8]) -> bool {
    if scope.is_none() {
        lacks_scope(bytes)
    } else {
        question(bytes).is_some_and(|question| question.scope == *scope)
    }
}

/// Builds a negative response to a request that claims or releases one of this host's own names.
///
/// Returns `None` if the request should be passed to the WINS server instead. This is the case, for
/// example, if the request joins a group or registers this host's own address.
pub(super) fn refusal(bytes: &[u8], held: OwnedName, own: Ipv4Addr) -> Option<Vec<u8>> {
    // Every subnet has a master browser of its own.
    if held.name.suffix() == Suffix::LOCAL_MASTER {
        return None;
    }
    let is_group = held.kind == NameUse::Group;
    // Every host in the domain sends group claims, so avoid decoding them twice.
    if is_group && bytes.len() == CLAIM_LEN && peek_is_group_claim(bytes) {
        return None;
    }
    let packet = NamePacket::decode(bytes).ok()?;
    let (name, scope) = packet.name()?;
    let claim = packet.additional.as_ref()?.entries().next()?;
    // The host never contacts its own server through the port, so a release from its address comes
    // from a local program. Obeying it would hide a running server from its clients.
    let is_release = packet.flags.opcode() == Opcode::Release;
    if (claim.address == own && !is_release) || (is_group && claim.flags.is_group()) {
        return None;
    }
    let holder = NbEntry { flags: NbFlags::new(is_group, NodeType::P), address: own };
    let id = packet.id;
    let code = Rcode::Active;
    let mut answer = Vec::new();
    if is_release {
        compose::release_response(id, code, name, scope, claim, &mut answer)
    } else {
        compose::registration_response(id, code, name, scope, 0, holder, &mut answer)
    }
    Some(answer)
}
