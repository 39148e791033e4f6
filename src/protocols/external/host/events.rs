//! The events and the log of programs.

use std::net::SocketAddrV4;
use std::path::PathBuf;
use winstorm_base::{SimTime, SortedMap, SortedSet};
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
    /// The program has ended the run.
    Failed(Incident),
    /// winstorm has refused a request, and the program continues.
    Refused(Incident),
    /// A datagram from or to a program has reached no receiver at this address, for this reason.
    Undelivered(SocketAddrV4, &'static str),
}

impl ProtocolEvent for ProgramEvent {}

/// Something that one of a program's processes has done.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Incident {
    /// The file name of the process's executable, or `None` for the scenario's own `command`.
    pub executable: Option<String>,
    /// A sentence without its subject, such as "started a thread".
    pub text: String,
}

/// The executables and scripts that programs have started. The world shares one value.
#[derive(Clone, Default)]
pub(crate) struct Executables {
    /// The file name for each SHA-256 hash.
    pub names: SortedMap<String, String>,
    /// The paths of the real machine that need not be hashed again.
    pub installed: SortedSet<PathBuf>,
}

/// The lines that each program has printed, with their simulated times. The world shares one value.
#[derive(Clone, Default)]
pub(crate) struct Logs(pub SortedMap<HostId, Vec<(SimTime, String)>>);

pub(crate) fn log_of(host: HostId, world: &World) -> &[(SimTime, String)] {
    world.shared::<Logs>().and_then(|Logs(logs)| logs.get(&host)).map_or(&[], Vec::as_slice)
}

/// Picks the line that most likely explains a problem: the last one that mentions an error or a warning,
/// or else the very last one.
pub(crate) fn likely_complaint(log: &[(SimTime, String)]) -> Option<&(SimTime, String)> {
    let is_complaint =
        |line: &str| ["error", "warning", "panic"].iter().any(|word| line.contains(word));
    log.iter().rfind(|(_, line)| is_complaint(&line.to_lowercase())).or(log.last())
}
