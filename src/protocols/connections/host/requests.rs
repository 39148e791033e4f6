//! The format of the requests of simulated programs.
//!
//! A request holds the time that the server is to take, in nanoseconds, as a 64-bit big-endian number.
//! The answer is the same bytes.

use winstorm_base::SimDuration;

pub(crate) fn encode_request(takes: SimDuration) -> [u8; 8] {
    takes.nanos().to_be_bytes()
}

pub(crate) fn decode_request(bytes: &[u8]) -> Option<SimDuration> {
    Some(SimDuration::from_nanos(u64::from_be_bytes(bytes.try_into().ok()?)))
}
