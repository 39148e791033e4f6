//! Maps broadcast frames to the topics that browsers subscribe to.
//!
//! Every host on a subnet receives every broadcast and discards most of them. A browser declares
//! the topics it acts on, so that the simulator does not have to wake a thousand hosts for every
//! frame.

use super::wire::browse::{BrowseFrame, to_netbios_name};
use winstorm_wire::{NetbiosName, Suffix};

/// The pseudo-suffix for a group's local master announcements. The value is their opcode, which no
/// real name uses as a suffix.
pub(super) const MASTER_ANNOUNCEMENTS: Suffix = Suffix(0x0F);

/// Returns the topic of a frame that is broadcast to the name `to`. A topic is a NetBIOS name to
/// which browsers subscribe, so that a broadcast need only be delivered to the hosts that act on
/// it.
pub fn topic_of(to: NetbiosName, frame: &BrowseFrame<'_>) -> NetbiosName {
    use BrowseFrame::*;
    match frame {
        HostAnnouncement(_) | LanManAnnouncement { .. } => to.with_suffix(Suffix::LOCAL_MASTER),
        LocalMasterAnnouncement(_) => to.with_suffix(MASTER_ANNOUNCEMENTS),
        BecomeBackup { name } => to_netbios_name(name, Suffix::WORKSTATION),
        AnnouncementRequest { .. } | ResetState { .. }
            if to.suffix() == Suffix::BROWSER_ELECTIONS =>
        {
            to.with_suffix(Suffix::WORKSTATION)
        }
        _ => to,
    }
}
