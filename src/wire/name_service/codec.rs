//! Name service packets to values and back.
//!
//! The layout is RFC 1002 4.2.1: header of 12 bytes, question, answer, authority, additional. Counts say
//! which of the four are there; a count above one is refused.

use super::{DecodeError, Flags, NamePacket, NbFlags, Question, Rcode, ResourceRecord};
use crate::name::{NetbiosName, ScopeId, first_level};
use winstorm_base::{ByteReader, Misread};

/// Bytes of the header.
pub(super) const HEADER_LEN: usize = 12;
/// The pointer to the name right after the header.
pub(super) const FIRST_NAME: u16 = 0xC000 | HEADER_LEN as u16;

/// The transaction id and flags of a packet, without a look at the rest; `None` if it is shorter than a
/// header.
#[inline]
pub fn peek(bytes: &[u8]) -> Option<(u16, Flags)> {
    let header = bytes.get(..HEADER_LEN)?;
    let word = |at: usize| u16::from_be_bytes([header[at], header[at + 1]]);
    Some((word(0), Flags(word(2))))
}

/// The first name of a packet, in any scope, without a look at the rest: it tells whose business that is.
pub fn peek_name(bytes: &[u8]) -> Option<NetbiosName> {
    first_level::decode(bytes.get(HEADER_LEN..)?).ok().map(|(name, ..)| name)
}

/// Whether a request is that of a member who comes into a group, stays or leaves. Such a one ends with its
/// only address entry (RFC 1002 4.2.2, 4.2.4, 4.2.9); one that is laid out otherwise is not recognised.
pub fn peek_is_of_member(bytes: &[u8]) -> bool {
    let is_request = peek(bytes).is_some_and(|(_, flags)| !flags.is_response());
    let has_claim = is_request && bytes[4..HEADER_LEN] == [0, 1, 0, 0, 0, 0, 0, 1];
    let Some(&[0, 6, f0, f1, ..]) = bytes.last_chunk::<8>() else { return false };
    has_claim && NbFlags(u16::from_be_bytes([f0, f1])).is_group()
}

#[cfg(feature = "count-decodes")]
thread_local! {
    /// How many packets this thread has decoded.
    pub static DECODED: std::cell::Cell<u64> = const { std::cell::Cell::new(0) };
}

impl<'a> NamePacket<'a> {
    /// Reads a packet. Bytes after the last record are kept in `trailing`.
    #[inline(always)]
    pub fn decode(bytes: &'a [u8]) -> Result<NamePacket<'a>, DecodeError> {
        #[cfg(feature = "count-decodes")]
        DECODED.set(DECODED.get() + 1);
        let mut reader = ByteReader::<DecodeError>::new(bytes);
        let (id, flags, counts) = (reader.u16()?, Flags(reader.u16()?), reader.u64()?);
        let count = |i: u32| (counts >> (48 - 16 * i)) as u16;
        if counts & !0x0001_0001_0001_0001 != 0 {
            return Err(DecodeError::Counts(count(0), count(1), count(2), count(3)));
        }
        if flags.is_response() && flags.rcode() != Rcode::Ok && counts == 0 {
            return Ok(read_refusal(reader, id, flags));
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

    /// Appends the packet's bytes. Record data beyond 65,535 bytes are cut off.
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

/// Appends the header; `counts` are those of the four sections.
#[inline(always)]
pub(super) fn push_header(id: u16, flags: Flags, counts: [u8; 4], out: &mut Vec<u8>) {
    let ([i0, i1], [f0, f1]) = (id.to_be_bytes(), flags.0.to_be_bytes());
    let [questions, answers, authority, additional] = counts;
    let header = [i0, i1, f0, f1, 0, questions, 0, answers, 0, authority, 0, additional];
    out.extend_from_slice(&header);
}

/// Appends what stands between a record's name and its data.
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

impl Misread for DecodeError {
    const HIGHEST_FIRST: bool = true;
    fn truncated(len: usize) -> DecodeError {
        DecodeError::Truncated(len)
    }
}

/// A refusal without counted records: one may follow all the same.
#[cold]
fn read_refusal<'a>(
    mut reader: ByteReader<'a, DecodeError>,
    id: u16,
    flags: Flags,
) -> NamePacket<'a> {
    let behind_header = reader.ahead();
    let answer = read_record(&mut reader).ok();
    let trailing = if answer.is_some() { reader.ahead() } else { behind_header };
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
fn read_name(
    reader: &mut ByteReader<'_, DecodeError>,
) -> Result<(NetbiosName, ScopeId), DecodeError> {
    match first_level::decode(reader.ahead()) {
        Ok((name, scope, len)) => reader.take(len).map(|_| (name, scope)),
        Err(first_level::Flaw::Short) => Err(DecodeError::Truncated(reader.at() + reader.left())),
        Err(first_level::Flaw::Bad) => Err(DecodeError::BadName(reader.at())),
        Err(first_level::Flaw::Pointer) => Err(DecodeError::BadPointer(reader.at())),
    }
}

#[inline(always)]
fn read_question(reader: &mut ByteReader<'_, DecodeError>) -> Result<Question, DecodeError> {
    let (name, scope) = read_name(reader)?;
    Ok(Question { name, scope, rr_type: reader.u16()?, class: reader.u16()? })
}

/// A record's name is given in full, or as the pointer to a first name that stands before it.
#[inline(always)]
fn read_record<'a>(
    reader: &mut ByteReader<'a, DecodeError>,
) -> Result<ResourceRecord<'a>, DecodeError> {
    let points = reader.ahead().starts_with(&FIRST_NAME.to_be_bytes()) && reader.at() > HEADER_LEN;
    let name = if points { reader.take(2).map(|_| None)? } else { Some(read_name(reader)?) };
    let (rr_type, class, ttl, length) =
        (reader.u16()?, reader.u16()?, reader.u32()?, reader.u16()?);
    Ok(ResourceRecord { name, rr_type, class, ttl, rdata: reader.take(usize::from(length))? })
}
