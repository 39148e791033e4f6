//! The events and the log of programs.

use std::net::SocketAddrV4;
use winstorm_base::{SimTime, SortedMap};
use winstorm_sim::{HostId, ProtocolEvent, World};

#[derive(Debug)]
pub(crate) enum ProgramEvent {
    Started,
    /// The program has begun to receive on this UDP port.
    Bound(u16),
    /// The program has printed this line.
    Logged(String),
    /// All processes of the program have ended, in a way that does not fail the run.
    Ended,
    /// The program has ended the run. The text is a sentence without its subject.
    Failed(String),
    /// A datagram from or to a program has reached no receiver at this address, for this reason.
    Undelivered(SocketAddrV4, &'static str),
}

impl ProtocolEvent for ProgramEvent {}

/// The lines that each program has printed, with their simulated times. The world shares one value.
#[derive(Default)]
pub(crate) struct Logs(pub SortedMap<HostId, Vec<(SimTime, String)>>);

pub(crate) fn log_of(host: HostId, world: &World) -> &[(SimTime, String)] {
    world.shared::<Logs>().and_then(|it| it.0.get(&host)).map_or(&[], Vec::as_slice)
}

/// Picks the line that most likely explains a problem: the last one that mentions an error or a warning,
/// or else the very last one.
pub(crate) fn likely_complaint(log: &[(SimTime, String)]) -> Option<&(SimTime, String)> {
    let is_complaint =
        |line: &str| ["error", "warning", "panic"].iter().any(|it| line.contains(it));
    log.iter().rfind(|it| is_complaint(&it.1.to_lowercase())).or(log.last())
}
