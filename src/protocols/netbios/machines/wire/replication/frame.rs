//! Framing: splits a TCP byte stream into complete replication messages.

use super::PACKET_LEN_MAX;
use super::codec::{HEADER_LEN, LENGTH_LEN};
use thiserror::Error;

/// A buffer that splits one direction of a connection into messages.
///
/// After an error, the message boundaries are lost and the connection must be closed. Memory use is
/// bounded by the longest message plus the largest chunk fed, provided that the caller takes all
/// complete messages before feeding more.
#[derive(Clone, Debug)]
pub struct FrameReader {
    buffer: Vec<u8>,
    /// The offset of the next message in `buffer`.
    position: usize,
    packet_len_max: u32,
}

/// An error from splitting a stream into messages.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum FrameError {
    /// The length field exceeds the limit.
    #[error("a message specifies a length of {claimed} bytes, but the limit is {limit}")]
    TooLong {
        /// The value of the length field.
        claimed: u32,
        /// The reader's limit.
        limit: u32,
    },
    /// The length field is too small for a header.
    #[error(
        "a message specifies a length of {claimed} bytes, but its header alone needs {HEADER_LEN}"
    )]
    TooShort {
        /// The value of the length field.
        claimed: u32,
    },
}

impl Default for FrameReader {
    fn default() -> FrameReader {
        FrameReader::new(PACKET_LEN_MAX)
    }
}

impl FrameReader {
    /// Creates a reader that accepts packet lengths up to `packet_len_max` bytes. Does not allocate
    /// until data is fed.
    pub const fn new(packet_len_max: u32) -> FrameReader {
        FrameReader { buffer: Vec::new(), position: 0, packet_len_max }
    }

    /// Appends received bytes to the buffer.
    pub fn feed(&mut self, bytes: &[u8]) {
        self.buffer.drain(..std::mem::take(&mut self.position));
        self.buffer.extend_from_slice(bytes);
    }

    /// Returns the next complete message, including its length field, or `None` if more bytes are
    /// needed.
    ///
    /// # Errors
    ///
    /// Returns a [`FrameError`] if the length field exceeds the limit or is smaller than a header.
    pub fn next_frame(&mut self) -> Result<Option<&[u8]>, FrameError> {
        let Some(length) = self.buffer[self.position..].first_chunk::<LENGTH_LEN>() else {
            return Ok(None);
        };
        let claimed = u32::from_be_bytes(*length);
        if claimed > self.packet_len_max {
            return Err(FrameError::TooLong { claimed, limit: self.packet_len_max });
        }
        if (claimed as usize) < HEADER_LEN {
            return Err(FrameError::TooShort { claimed });
        }
        let end = self.position + LENGTH_LEN + claimed as usize;
        if self.buffer.len() < end {
            return Ok(None);
        }
        let start = std::mem::replace(&mut self.position, end);
        Ok(Some(&self.buffer[start..end]))
    }

    /// Returns the length in bytes of the next message with its length field, once that field has arrived.
    pub(crate) fn announced_len(&self) -> Option<u32> {
        let length = self.buffer[self.position..].first_chunk::<LENGTH_LEN>()?;
        Some(u32::from_be_bytes(*length).saturating_add(LENGTH_LEN as u32))
    }

    /// Returns the number of buffered bytes not yet returned as a message.
    pub fn pending_len(&self) -> usize {
        self.buffer.len() - self.position
    }
}
