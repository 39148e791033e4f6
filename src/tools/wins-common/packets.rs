//! Reads the packets of a recording, whichever build made it.

use super::record::{Recording, RecordingEntry, RecordingError};
use super::replay::ReplayedHost;
use super::tap::RecordingTap;
use winstorm_wire::SniffedPacket;

/// How complete the packets of a recording are.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct PacketSummary {
    /// Whether the recording is truncated, as after a crash.
    pub is_cut_off: bool,
    /// Whether the server's own packets are known to be those that it sent.
    pub is_exact: bool,
}

/// Passes every packet to and from the recorded server to `each`.
///
/// A recording of the current format holds them all. The earlier formats hold only the received
/// ones, so this build's host answers them again. It goes on where it behaves differently from the
/// recorded server, and the summary then says so.
///
/// # Errors
///
/// Returns a [`RecordingError`] if the recording is damaged, or if it needs a host and its settings
/// or database are invalid.
pub fn read_packets(
    mut recording: Recording,
    each: &mut dyn FnMut(&SniffedPacket<'_>),
) -> Result<PacketSummary, RecordingError> {
    let mut tap = RecordingTap::new(recording.header.listen, each);
    let mut host =
        if recording.has_earlier_format() { Some(ReplayedHost::new(&recording)?) } else { None };
    let mut is_exact = true;
    loop {
        let entry = match recording.next_entry()? {
            RecordingEntry::Input(entry) => entry,
            RecordingEntry::End(_) => return Ok(PacketSummary { is_cut_off: false, is_exact }),
            RecordingEntry::CutOff => return Ok(PacketSummary { is_cut_off: true, is_exact }),
        };
        tap.input(entry.input, entry.now.wall);
        if let Some(host) = &mut host {
            is_exact &= host.repeat(&entry, &mut |output| tap.output(output))?;
        }
        for output in entry.outputs {
            tap.output(output);
        }
    }
}
