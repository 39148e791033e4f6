//! The reasons why a pull fails.

use super::REQUEST_TIMEOUT;
use crate::machines::wire::replication::PACKET_LEN_MAX;
use std::fmt;
use winstorm_base::figures::{grouped, pluralize};

/// The reason why a pull from a partner failed.
///
/// `received` counts the bytes that had arrived since the request was sent. [`fmt::Display`] writes a
/// clause in which "the partner" is the server that was asked.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum PullError {
    /// The connection request went unanswered, or found no host.
    NoConnection,
    /// The connection request was answered with a reset.
    Refused,
    /// The partner answered a request by ending the association with an error.
    Rejected {
        /// Whether the partner had sent its owner-version map, and so does admit this server.
        is_admitted: bool,
    },
    /// The partner closed or reset the connection.
    Closed { received: u32 },
    /// A connection that had been open before the pull began was gone, as after a restart of the partner.
    Stale,
    /// Nothing arrived for `seconds`, so this server or its TCP gave up.
    Silent { received: u32, seconds: u32 },
    /// The partner kept sending messages that were not the response.
    Unanswered,
    /// The response fell below the minimum rate of a real server.
    TooSlow { received: u32 },
    /// The response was incomplete at the end of Samba's timeout, which covers all of it.
    Unfinished {
        received: u32,
        /// The length in bytes of the whole response.
        length: u32,
    },
    /// The partner announced more than [`PACKET_LEN_MAX`] bytes, which a real server refuses.
    TooLong { bytes: u32 },
    /// A message could not be decoded, or held a name that is too long.
    Malformed,
    /// The response held a static record that Samba cannot store.
    StaticRecord,
    /// This server ended the connection for a reason of its own, such as a change of its partners.
    Abandoned,
}

impl fmt::Display for PullError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = |bytes: u32| pluralize(bytes.into(), "byte");
        match *self {
            PullError::NoConnection => f.write_str("no connection could be made"),
            PullError::Refused => f.write_str("the connection was refused"),
            PullError::Rejected { is_admitted: false } => f.write_str(
                "the partner refused the request, as it does for a server that is not its partner",
            ),
            PullError::Rejected { is_admitted: true } => {
                f.write_str("the partner refused the request for records")
            }
            PullError::Closed { received } => {
                write!(f, "the partner closed or reset the connection after {}", count(received))
            }
            PullError::Stale => f.write_str("the connection that had been kept open was gone"),
            PullError::Silent { received, seconds } => {
                write!(f, "the connection was silent for {seconds} s after {}", count(received))
            }
            PullError::Unanswered => {
                f.write_str("the partner sent other messages, but no response")
            }
            PullError::TooSlow { received } => {
                write!(f, "the response fell below the minimum rate after {}", count(received))
            }
            PullError::Unfinished { received, length } => write!(
                f,
                "Samba allows {} s for a whole response, and gave up after {} of {}",
                REQUEST_TIMEOUT.secs(),
                grouped(received.into()),
                count(length)
            ),
            PullError::TooLong { bytes } => write!(
                f,
                "a response of {} exceeds the limit of {} MiB",
                count(bytes),
                PACKET_LEN_MAX >> 20
            ),
            PullError::Malformed => f.write_str("the partner sent a malformed message"),
            PullError::StaticRecord => f.write_str("a static record could not be stored"),
            PullError::Abandoned => f.write_str("the puller closed the connection itself"),
        }
    }
}

/// A series of pulls from one partner that have all failed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct FailedPulls {
    /// The number of pulls, at least one.
    pub count: u32,
    /// The reason why the last of them failed.
    pub error: PullError,
}
