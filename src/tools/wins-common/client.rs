//! The errors, options and timeouts that all clients of a real server share.

#![expect(clippy::disallowed_types, reason = "a client waits in real time")]

use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::{Duration, Instant};
use thiserror::Error;
use winstorm_base::SimDuration;
use winstorm_console::{Exit, noteln, report_fatal, usage_error};

/// An error from a request to a server. The message tells the user how to proceed.
#[derive(Debug, Error)]
pub enum ClientError {
    /// The local address or port cannot be used.
    #[error("{0}")]
    Local(String),
    /// The data that was to be pulled from the server does not exist.
    #[error("{0}")]
    NotFound(String),
    /// No response arrived, or the response was invalid or could not be stored.
    #[error("{0}")]
    Failed(String),
}

/// Prints why a request got no answer and returns the exit code.
pub fn report_request_error(error: ClientError) -> Exit {
    match error {
        // A local address that does not belong to this host is a usage error.
        ClientError::Local(why) => usage_error!("{why}"),
        ClientError::NotFound(what) => {
            noteln!("{what}");
            Exit::Failed
        }
        ClientError::Failed(why) => report_fatal(why),
    }
}

/// Parses an IPv4 address with an optional port.
pub fn parse_from(text: &str) -> Result<SocketAddrV4, &'static str> {
    let address = text.parse().map(|address| SocketAddrV4::new(address, 0)).or(text.parse());
    address.map_err(|_| "expected an IPv4 address, such as 10.0.0.5 or 10.0.0.5:137")
}

/// Returns the local socket address: `from` if given, otherwise any address and port.
pub fn local_address(from: Option<SocketAddrV4>) -> SocketAddrV4 {
    from.unwrap_or(SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0))
}

/// Parses a timeout, which must be greater than zero.
pub fn parse_interval(text: &str) -> Result<SimDuration, String> {
    winstorm_language::values::interval(text).map_err(|error| error.why)
}

/// Converts a duration for use with the system's clock.
pub fn duration(length: SimDuration) -> Duration {
    Duration::from_nanos(length.nanos())
}

/// Returns the time remaining until `end`, or `None` if it has passed.
pub fn time_remaining(end: Instant) -> Option<Duration> {
    end.checked_duration_since(Instant::now()).filter(|left| !left.is_zero())
}
