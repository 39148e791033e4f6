//! Encoding and decoding of browser frames.

use super::names::{before_nul, push_text};
use super::{
    BackupNames, BrowseFrame, BrowseFrameError, Criteria, ElectionRequest, FrameKind, PaddedName,
    SIGNATURE, ServerAnnouncement, ServerType,
};
use crate::machines::wire::datagram;
use crate::machines::wire::mailslot::{BROWSE, LANMAN, MailslotWrite};
use winstorm_base::{ByteReader, EnumNames, binary_format_error};
use winstorm_wire::NetbiosName;

/// The offset of the signature field in an announcement.
const SIGNATURE_OFFSET: usize = 30;

type Reader<'a> = ByteReader<'a, BrowseFrameError>;

/// Returns the destination name (ignoring the scope) and the browser frame in a port 138 UDP
/// payload, or `None` if it holds no complete frame.
pub fn peek_frame(packet: &[u8]) -> Option<(NetbiosName, BrowseFrame<'_>)> {
    let (to, data) = datagram::peek_destination(packet)?;
    let write = MailslotWrite::decode(data).ok()?;
    Some((to, BrowseFrame::decode(write.name, write.data).ok()?))
}

impl<'a> BrowseFrame<'a> {
    /// Decodes a message written to `mailslot`, ignoring any bytes after the frame.
    ///
    /// # Errors
    ///
    /// Returns a [`BrowseFrameError`] if the mailslot is not a browser mailslot, the opcode is
    /// unknown or the frame is truncated.
    pub fn decode(mailslot: &[u8], bytes: &'a [u8]) -> Result<BrowseFrame<'a>, BrowseFrameError> {
        BrowseFrame::decode_with_trailing(mailslot, bytes).map(|(frame, _)| frame)
    }

    /// Decodes a message written to `mailslot`, and returns the frame and the bytes after it.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`BrowseFrame::decode`].
    pub fn decode_with_trailing(
        mailslot: &[u8],
        bytes: &'a [u8],
    ) -> Result<(BrowseFrame<'a>, &'a [u8]), BrowseFrameError> {
        let kind = kind_of(mailslot, bytes)?;
        let mut reader = Reader::new(bytes);
        reader.u8()?;
        Ok((read_frame(&mut reader, kind)?, reader.rest()))
    }

    /// Appends the encoded frame to `out`.
    pub fn encode(&self, out: &mut Vec<u8>) {
        use BrowseFrame::*;
        out.push(self.kind().opcode());
        match *self {
            HostAnnouncement(announcement)
            | DomainAnnouncement(announcement)
            | LocalMasterAnnouncement(announcement) => announcement.encode(out),
            AnnouncementRequest { unused, name, nul_first: true } => {
                out.extend_from_slice(&[unused, 0]);
                out.extend_from_slice(name);
            }
            AnnouncementRequest { unused, name, nul_first: false } => {
                out.push(unused);
                push_text(name, out);
            }
            RequestElection(request) => {
                out.push(request.version);
                let numbers = [request.criteria.0, request.uptime_ms, request.unused];
                out.extend_from_slice(numbers.map(u32::to_le_bytes).as_flattened());
                push_text(request.name, out);
            }
            GetBackupListRequest { count, token } => {
                out.push(count);
                out.extend_from_slice(&token.to_le_bytes());
            }
            GetBackupListResponse { token, names } => {
                out.push(names.iter().count() as u8);
                out.extend_from_slice(&token.to_le_bytes());
                out.extend_from_slice(names.0);
            }
            BecomeBackup { name } | MasterAnnouncement { name } => {
                push_text(name, out);
            }
            ResetState { options } => out.push(options),
            LanManAnnouncement { server_type, os_version, period_s, name, comment } => {
                out.push(0);
                out.extend_from_slice(&server_type.0.to_le_bytes());
                out.extend_from_slice(&os_version);
                out.extend_from_slice(&period_s.to_le_bytes());
                push_text(name, out);
                push_text(comment, out);
            }
        }
    }
}

impl ServerAnnouncement<'_> {
    fn encode(&self, out: &mut Vec<u8>) {
        out.push(self.update_count);
        out.extend_from_slice(&self.period_ms.to_le_bytes());
        out.extend_from_slice(&self.name.0);
        out.extend_from_slice(&self.os_version);
        out.extend_from_slice(&self.server_type.0.to_le_bytes());
        out.extend_from_slice(&self.browser_version);
        out.extend_from_slice(&self.signature.to_le_bytes());
        push_text(self.comment, out);
    }
}

/// Determines the kind of frame in `bytes`.
///
/// A LAN Manager announcement starts like a host announcement, and the LAN Manager mailslot may
/// carry either, so the signature is used to distinguish them.
fn kind_of(mailslot: &[u8], bytes: &[u8]) -> Result<FrameKind, BrowseFrameError> {
    if !mailslot.eq_ignore_ascii_case(BROWSE) {
        if !mailslot.eq_ignore_ascii_case(LANMAN) {
            return Err(BrowseFrameError::OtherMailslot);
        }
        let is_signed =
            bytes.get(SIGNATURE_OFFSET..SIGNATURE_OFFSET + 2) == Some(&SIGNATURE.to_le_bytes());
        if bytes.starts_with(&[FrameKind::LanManAnnouncement.opcode(), 0]) && !is_signed {
            return Ok(FrameKind::LanManAnnouncement);
        }
    }
    let opcode = *bytes.first().ok_or(BrowseFrameError::Truncated(0))?;
    let kind = FrameKind::VALUES.iter().copied().find(|kind| kind.opcode() == opcode);
    kind.ok_or(BrowseFrameError::UnknownOpcode(opcode))
}

binary_format_error!(BrowseFrameError, big_endian = false);

/// Reads the part of a frame that follows the opcode.
fn read_frame<'a>(
    reader: &mut Reader<'a>,
    kind: FrameKind,
) -> Result<BrowseFrame<'a>, BrowseFrameError> {
    use BrowseFrame::*;
    Ok(match kind {
        FrameKind::HostAnnouncement => HostAnnouncement(read_announcement(reader)?),
        FrameKind::DomainAnnouncement => DomainAnnouncement(read_announcement(reader)?),
        FrameKind::LocalMasterAnnouncement => LocalMasterAnnouncement(read_announcement(reader)?),
        FrameKind::AnnouncementRequest => announcement_request(reader)?,
        FrameKind::RequestElection => RequestElection(ElectionRequest {
            version: reader.u8()?,
            criteria: Criteria(reader.u32()?),
            uptime_ms: reader.u32()?,
            unused: reader.u32()?,
            name: read_text(reader)?,
        }),
        FrameKind::GetBackupListRequest => {
            GetBackupListRequest { count: reader.u8()?, token: reader.u32()? }
        }
        FrameKind::GetBackupListResponse => backup_list(reader)?,
        FrameKind::BecomeBackup => BecomeBackup { name: read_text(reader)? },
        FrameKind::MasterAnnouncement => MasterAnnouncement { name: read_text(reader)? },
        FrameKind::ResetState => ResetState { options: reader.u8()? },
        FrameKind::LanManAnnouncement => {
            // The LAN Manager opcode is two bytes long; skip the second byte.
            reader.u8()?;
            LanManAnnouncement {
                server_type: ServerType(reader.u32()?),
                os_version: reader.array()?,
                period_s: reader.u16()?,
                name: read_text(reader)?,
                comment: read_text(reader)?,
            }
        }
    })
}

fn read_announcement<'a>(
    reader: &mut Reader<'a>,
) -> Result<ServerAnnouncement<'a>, BrowseFrameError> {
    Ok(ServerAnnouncement {
        update_count: reader.u8()?,
        period_ms: reader.u32()?,
        name: PaddedName(reader.array()?),
        os_version: reader.array()?,
        server_type: ServerType(reader.u32()?),
        browser_version: reader.array()?,
        signature: reader.u16()?,
        comment: read_text(reader)?,
    })
}

fn announcement_request<'a>(reader: &mut Reader<'a>) -> Result<BrowseFrame<'a>, BrowseFrameError> {
    let (unused, name) = (reader.u8()?, read_text(reader)?);
    let behind_nul = before_nul(reader.peek_rest());
    let nul_first = name.is_empty() && !behind_nul.is_empty();
    let name = if nul_first { reader.take(behind_nul.len())? } else { name };
    Ok(BrowseFrame::AnnouncementRequest { unused, name, nul_first })
}

fn backup_list<'a>(reader: &mut Reader<'a>) -> Result<BrowseFrame<'a>, BrowseFrameError> {
    let (count, token, all) = (reader.u8()?, reader.u32()?, reader.peek_rest());
    for _ in 0..count {
        read_text(reader)?;
    }
    let names = BackupNames(&all[..all.len() - reader.remaining()]);
    Ok(BrowseFrame::GetBackupListResponse { token, names })
}

fn read_text<'a>(reader: &mut Reader<'a>) -> Result<&'a [u8], BrowseFrameError> {
    let text = before_nul(reader.peek_rest());
    reader.take(text.len() + 1).map(|_| text)
}
