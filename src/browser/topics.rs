//! Whom a broadcast frame concerns.
//!
//! Every host of a subnet receives every broadcast, and most drop most of them. A browser says what it would
//! not drop, so that a simulator need not wake a thousand hosts for each frame of each of them.

use crate::wire::browse::{BrowseFrame, name_of};
use winstorm_wire::{NetbiosName, Suffix};

/// Stands for a group's local master announcements: their opcode, which is the suffix of no name.
pub(super) const MASTER_NEWS: Suffix = Suffix(0x0F);

/// The topic of a frame that was broadcast to a name: the name of those who act on it.
pub fn topic_of(to: NetbiosName, frame: &BrowseFrame<'_>) -> NetbiosName {
    use BrowseFrame::*;
    match frame {
        HostAnnouncement(_) | LanManAnnouncement { .. } => to.with_suffix(Suffix::LOCAL_MASTER),
        LocalMasterAnnouncement(_) => to.with_suffix(MASTER_NEWS),
        BecomeBackup { name } => name_of(name, Suffix::WORKSTATION),
        AnnouncementRequest { .. } | ResetState { .. }
            if to.suffix() == Suffix::BROWSER_ELECTIONS =>
        {
            to.with_suffix(Suffix::WORKSTATION)
        }
        _ => to,
    }
}
