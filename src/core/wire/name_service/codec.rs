//! Encoding and decoding of name service packets.
//!
//! The layout follows RFC 1002 4.2.1: a 12-byte header, then the question, answer, authority and
//! additional sections. The header's counts indicate which sections are present; a count above one
//! is rejected.

use super::{DecodeError, Flags, NamePacket, NbFlags, Question, Rcode, ResourceRecord};
use crate::name::first_level::{self, NameDecodeError};
use crate::name::{NetbiosName, ScopeId};
use winstorm_base::{ByteReader, binary_format_error};

type Reader<'a> = ByteReader<'a, DecodeError>;

/// The length of the header in bytes.
pub(super) const HEADER_LEN: usize = 12;
/// The compression pointer to the name that immediately follows the header.
pub(super) const FIRST_NAME: u16 = 0xC000 | HEADER_LEN as u16;

/// Returns a packet's transaction id and flags without decoding the rest, or `None` if the packet
/// is shorter than a header.
#[inline]
pub fn peek(bytes: &[u8]) -> Option<(u16, Flags)> {
    let header = bytes.get(..HEADER_LEN)?;
    let word = |at: usize| u16::from_be_bytes([header[at], header[at + 1]]);
    Some((word(0), Flags(word(2))))
}

/// Returns a packet's first name (ignoring the scope) without decoding the rest, so that the packet
/// can be routed to its handler.
pub fn peek_name(bytes: &[u8]) -> Option<NetbiosName> {
    first_level::decode(bytes.get(HEADER_LEN..)?).ok().map(|(name, ..)| name)
}

/// Returns `true` if the packet is a registration, refresh or release request for a group name.
///
/// The packet is not decoded. The group bit is read from the end of the packet, where such a
/// request has its only address entry (RFC 1002 4.2.2, 4.2.4, 4.2.9). A request with any other
/// layout yields `false`.
pub fn peek_is_group_claim(bytes: &[u8]) -> bool {
    let is_request = peek(bytes).is_some_and(|(_, flags)| !flags.is_response());
    let has_claim = is_request && bytes[4..HEADER_LEN] == [0, 1, 0, 0, 0, 0, 0, 1];
    let Some(&[0, 6, f0, f1, ..]) = bytes.last_chunk::<8>() else { return false };
    has_claim && NbFlags(u16::from_be_bytes([f0, f1])).is_group()
}

impl<'a> NamePacket<'a> {
    /// Decodes a packet, keeping any bytes after the last record in `trailing`.
    ///
    /// # Errors
    ///
    /// Returns a [`DecodeError`] if the packet is truncated, has an invalid name or pointer, or has
    /// a section count above one.
    #[inline(always)]
    pub fn decode(bytes: &'a [u8]) -> Result<NamePacket<'a>, DecodeError> {
        let mut reader = Reader::new(bytes);
        let (id, flags, counts) = (reader.u16()?, Flags(reader.u16()?), reader.u64()?);
        let count = |i: u32| (counts >> (48 - 16 * i)) as u16;
        // Checks all four counts at once: each must be 0 or 1.
        if counts & !0x0001_0001_0001_0001 != 0 {
            return Err(DecodeError::Counts(count(0), count(1), count(2), count(3)));
        }
        if flags.is_response() && flags.rcode() != Rcode::Ok && counts == 0 {
            return Ok(negative_response(reader, id, flags));
        }
        Ok(NamePacket {
            id,
            flags,
            question: if count(0) == 1 { Some(read_question(&mut reader)?) } else { None },
            answer: if count(1) == 1 { Some(read_record(&mut reader)?) } else { None },
            answer_is_counted: count(1) == 1,
            authority: if count(2) == 1 { Some(read_record(&mut reader)?) } else { None },
            additional: if count(3) == 1 { Some(read_record(&mut reader)?) } else { None },
            trailing: reader.rest(),
        })
    }

    /// Appends the encoded packet to `out`. Record data is truncated to 65,535 bytes.
    pub fn encode(&self, out: &mut Vec<u8>) {
        let counts = [
            self.question.is_some(),
            self.answer.is_some() && self.answer_is_counted,
            self.authority.is_some(),
            self.additional.is_some(),
        ];
        push_header(self.id, self.flags, counts.map(u8::from), out);
        if let Some(question) = &self.question {
            first_level::encode(&question.name, &question.scope, out);
            out.extend_from_slice(&question.rr_type.to_be_bytes());
            out.extend_from_slice(&question.class.to_be_bytes());
        }
        for record in [&self.answer, &self.authority, &self.additional].into_iter().flatten() {
            match &record.name {
                None => out.extend_from_slice(&FIRST_NAME.to_be_bytes()),
                Some((name, scope)) => first_level::encode(name, scope, out),
            }
            let rdlength = record.rdata.len().min(u16::MAX as usize);
            push_record_head(record.rr_type, record.class, record.ttl, rdlength as u16, out);
            out.extend_from_slice(&record.rdata[..rdlength]);
        }
        out.extend_from_slice(self.trailing);
    }
}

/// Appends the header. `counts` holds the number of entries in each of the four sections.
#[inline(always)]
pub(super) fn push_header(id: u16, flags: Flags, counts: [u8; 4], out: &mut Vec<u8>) {
    let ([i0, i1], [f0, f1]) = (id.to_be_bytes(), flags.0.to_be_bytes());
    let [questions, answers, authority, additional] = counts;
    let header = [i0, i1, f0, f1, 0, questions, 0, answers, 0, authority, 0, additional];
    out.extend_from_slice(&header);
}

/// Appends the fixed fields between a record's name and its data.
#[inline(always)]
pub(super) fn push_record_head(
    rr_type: u16,
    class: u16,
    ttl: u32,
    rdlength: u16,
    out: &mut Vec<u8>,
) {
    let ([t0, t1], [c0, c1]) = (rr_type.to_be_bytes(), class.to_be_bytes());
    let ([l0, l1, l2, l3], [r0, r1]) = (ttl.to_be_bytes(), rdlength.to_be_bytes());
    out.extend_from_slice(&[t0, t1, c0, c1, l0, l1, l2, l3, r0, r1]);
}

binary_format_error!(DecodeError, big_endian = true);

/// Decodes the body of a negative response whose section counts are all zero. Despite the counts, a
/// record may follow the header, and is then returned as the answer.
#[cold]
fn negative_response<'a>(mut reader: Reader<'a>, id: u16, flags: Flags) -> NamePacket<'a> {
    let after_header = reader.peek_rest();
    let answer = read_record(&mut reader).ok();
    let trailing = if answer.is_some() { reader.peek_rest() } else { after_header };
    NamePacket {
        id,
        flags,
        question: None,
        answer,
        answer_is_counted: false,
        authority: None,
        additional: None,
        trailing,
    }
}

#[inline(always)]
fn read_name(reader: &mut Reader<'_>) -> Result<(NetbiosName, ScopeId), DecodeError> {
    match first_level::decode(reader.peek_rest()) {
        Ok((name, scope, len)) => reader.take(len).map(|_| (name, scope)),
        Err(NameDecodeError::Truncated) => {
            Err(DecodeError::Truncated(reader.position() + reader.remaining()))
        }
        Err(NameDecodeError::Malformed) => Err(DecodeError::BadName(reader.position())),
        Err(NameDecodeError::Pointer) => Err(DecodeError::BadPointer(reader.position())),
    }
}

#[inline(always)]
fn read_question(reader: &mut Reader<'_>) -> Result<Question, DecodeError> {
    let (name, scope) = read_name(reader)?;
    Ok(Question { name, scope, rr_type: reader.u16()?, class: reader.u16()? })
}

/// Reads a resource record, whose name is either written in full or is a pointer to the packet's
/// first name.
#[inline(always)]
fn read_record<'a>(reader: &mut Reader<'a>) -> Result<ResourceRecord<'a>, DecodeError> {
    let is_pointer =
        reader.peek_rest().starts_with(&FIRST_NAME.to_be_bytes()) && reader.position() > HEADER_LEN;
    let name = if is_pointer { reader.take(2).map(|_| None)? } else { Some(read_name(reader)?) };
    let (rr_type, class, ttl, length) =
        (reader.u16()?, reader.u16()?, reader.u32()?, reader.u16()?);
    Ok(ResourceRecord { name, rr_type, class, ttl, rdata: reader.take(usize::from(length))? })
}
