//! Host, local master and domain announcements (MS-BRWS 3.2.6, 3.3.6).
//!
//! Each frame states the time until the next, so receivers' timeouts grow with the back-off. A role
//! change is announced immediately and advances the back-off. Only a restart resets the back-off
//! (seen).

use super::context::BrowserContext;
use super::state::BrowserTimer;
use crate::io::{BrowserRole, ListKind};
use crate::profile::{DomainRole, MaintainServerList};
use crate::wire::browse::{BrowseFrame, PaddedName, SIGNATURE, ServerAnnouncement, ServerType};
use winstorm_base::{DurationRange, SimDuration};
use winstorm_wire::{NetbiosName, Suffix};

const DOMAIN_PERIOD: SimDuration = SimDuration::from_mins(15);
/// The version in domain announcements of the NT family.
const DOMAIN_VERSION: [u8; 2] = [3, 10];
/// The uptime at which a 32-bit millisecond counter wraps: 1193 hours.
const UPTIME_WRAP: SimDuration = SimDuration::from_millis(1 << 32);
/// The interval between announcements in the flood that a host sends when its uptime counter wraps.
/// Q136935 gives no rate, so the value is this model's choice.
const STORM_GAP: SimDuration = SimDuration::from_millis(100);
/// The value to which nmbd resets its announcement counter when it receives an announcement
/// request.
///
/// The counter determines the interval between announcements. An interval of 240 s was measured
/// after such a request.
const NMBD_FALLS_BACK_TO: u8 = 3;

/// Returns the interval between announcement number `count` (counted from 1) and the next
/// announcement.
///
/// The first intervals are taken from `first`, in minutes. All later intervals equal `steady`,
/// which is also the upper limit.
fn period(first: &[u8], count: u8, steady: SimDuration) -> SimDuration {
    let early = first.get(usize::from(count.saturating_sub(1)));
    early.map_or(steady, |&minutes| SimDuration::from_mins(minutes.into()).min(steady))
}

impl BrowserContext<'_> {
    fn claims_to_be_master(&self) -> bool {
        let has_won = self.own.nmbd.as_ref().is_some_and(|nmbd| nmbd.has_won);
        self.is_master() || has_won && self.profile.announces_after_losing
    }

    fn server_type(&self) -> ServerType {
        let (role, nmbd) = (self.own.role, self.profile.nmbd);
        let is_controller = self.host.role >= DomainRole::BackupController && !nmbd;
        let can_be_drafted = match nmbd {
            true => role == BrowserRole::Potential,
            false => {
                self.is_browser() && self.profile.maintain_server_list == MaintainServerList::Auto
            }
        };
        let bits = [
            (can_be_drafted, ServerType::POTENTIAL_BROWSER),
            (role == BrowserRole::Backup, ServerType::BACKUP_BROWSER),
            (self.claims_to_be_master(), ServerType::MASTER_BROWSER),
            (self.is_primary() && nmbd, ServerType::DOMAIN_MASTER),
            (is_controller, if self.is_primary() { ServerType::PDC } else { ServerType::BDC }),
        ];
        let plain = self.profile.server_type;
        let plain = if is_controller { plain.without(ServerType::NT_SERVER) } else { plain };
        bits.iter().filter(|bit| bit.0).fold(plain, |all, bit| all | bit.1)
    }

    fn announcement<'c>(&self, period: SimDuration, comment: &'c [u8]) -> ServerAnnouncement<'c> {
        ServerAnnouncement {
            update_count: if self.profile.nt_family { 0 } else { self.own.update_count },
            period_ms: u32::try_from(period.nanos() / 1_000_000).unwrap_or(u32::MAX),
            name: PaddedName::new(self.host.name.base()),
            os_version: self.profile.os_version,
            server_type: self.server_type(),
            browser_version: self.profile.browser_version,
            signature: SIGNATURE,
            comment,
        }
    }

    fn own_period(&self) -> SimDuration {
        period(&self.profile.first_periods, self.own.announced[0], self.profile.announce)
    }

    /// Sends the next scheduled announcement and moves on to the next announcement interval. The
    /// intervals grow after startup until they reach a steady value.
    pub(crate) fn announce(&mut self) {
        self.own.announced[0] = self.own.announced[0].saturating_add(1);
        let period = self.own_period();
        let high = self.profile.announce_delta.min(period / 2);
        let early = self.random_duration(DurationRange { low: SimDuration::ZERO, high });
        self.set(BrowserTimer::Announce, period - early);
        self.announce_again();
        if self.profile.nmbd && self.is_master() {
            self.announce_domain_again();
        }
        self.own.update_count = self.own.update_count.wrapping_add(1);
    }

    /// Sends an announcement without changing the announcement interval or schedule.
    pub(crate) fn announce_again(&mut self) {
        let text = self.announcement(self.own_period(), self.profile.comment.as_bytes());
        if self.claims_to_be_master() {
            self.broadcast(
                self.group(Suffix::BROWSER_ELECTIONS),
                BrowseFrame::LocalMasterAnnouncement(text),
            );
        } else if !self.profile.hidden {
            self.broadcast(self.group(Suffix::LOCAL_MASTER), BrowseFrame::HostAnnouncement(text));
        }
        if self.profile.lm_announce && !self.profile.hidden {
            let ServerAnnouncement { server_type, os_version, comment, .. } = text;
            let (period_s, name) =
                (u16::try_from(text.period_ms / 1000).unwrap_or(u16::MAX), text.name.text());
            let frame = BrowseFrame::LanManAnnouncement {
                server_type,
                os_version,
                period_s,
                name,
                comment,
            };
            self.broadcast(self.host.domain, frame);
        }
        self.list_itself();
    }

    pub(crate) fn list_itself(&mut self) {
        if (self.is_master() || self.profile.nmbd) && !self.profile.hidden {
            let text = self.announcement(self.own_period(), self.profile.comment.as_bytes());
            self.record_announcement(ListKind::Servers, &text);
        }
    }

    /// Announces server type 0, which means that the server is leaving (MS-BRWS 3.2.7; measured).
    pub(crate) fn announce_shutdown(&mut self) {
        let text = self.announcement(SimDuration::ZERO, self.profile.comment.as_bytes());
        let text = ServerAnnouncement { server_type: ServerType::NONE, ..text };
        if self.is_master() && self.profile.nmbd {
            self.broadcast(
                self.group(Suffix::BROWSER_ELECTIONS),
                BrowseFrame::LocalMasterAnnouncement(text),
            );
        }
        if !self.profile.hidden {
            self.broadcast(self.group(Suffix::LOCAL_MASTER), BrowseFrame::HostAnnouncement(text));
        }
    }

    fn domain_period(&self) -> SimDuration {
        match self.profile.nmbd {
            true => self.own_period(),
            false => {
                period(&self.profile.first_domain_periods, self.own.announced[1], DOMAIN_PERIOD)
            }
        }
    }

    pub(crate) fn announce_domain(&mut self) {
        self.own.announced[1] = self.own.announced[1].saturating_add(1);
        self.set(BrowserTimer::AnnounceDomain, self.domain_period());
        self.announce_domain_again();
    }

    fn announce_domain_again(&mut self) {
        let (master, make) =
            (self.host.name, ServerType::NT | ServerType::WFW | ServerType::WINDOWS_95);
        let mut text = self.announcement(self.domain_period(), master.base());
        text.name = PaddedName::new(self.host.domain.base());
        text.server_type =
            ServerType(self.profile.server_type.0 & make.0) | ServerType::DOMAIN_ENUM;
        if self.profile.nt_family {
            text.os_version = DOMAIN_VERSION;
        }
        if !self.profile.nmbd {
            (text.browser_version, text.signature) = ([0; 2], 0);
        }
        self.broadcast(NetbiosName::MSBROWSE, BrowseFrame::DomainAnnouncement(text));
        self.record_announcement(ListKind::Domains, &text);
    }

    pub(crate) fn ask_for_announcements(&mut self, of: NetbiosName) {
        let (name, nmbd) = (self.host.name, self.profile.nmbd);
        self.broadcast(
            of,
            BrowseFrame::AnnouncementRequest {
                unused: nmbd.into(),
                name: name.base(),
                nul_first: nmbd,
            },
        );
    }

    /// Handles an announcement request addressed to the name `to`.
    pub(crate) fn on_announcement_request(&mut self, to: NetbiosName) {
        if to == NetbiosName::MSBROWSE {
            if !self.profile.nmbd {
                self.announce_domain_again();
            }
        } else if self.profile.nmbd {
            self.own.announced[0] = self.own.announced[0].min(NMBD_FALLS_BACK_TO);
            self.set(BrowserTimer::Announce, SimDuration::ZERO);
        } else if self.is_master() {
            self.announce_again();
        } else if !self.is_set(BrowserTimer::RollCall) {
            let delay = self.random_duration(self.profile.roll_call_delay);
            self.set(BrowserTimer::RollCall, delay);
        }
    }

    /// Simulates the announcement storm described in Q136935. The host sends announcements
    /// repeatedly for a while each time its millisecond uptime counter wraps around.
    pub(crate) fn storm(&mut self) {
        let uptime = self.clock.since(self.host.booted);
        let since_wrap = SimDuration(uptime.0 % UPTIME_WRAP.0);
        if uptime >= UPTIME_WRAP && since_wrap < self.profile.wrap_storm {
            self.announce_again();
            self.set(BrowserTimer::Storm, STORM_GAP);
        } else if !self.profile.wrap_storm.is_zero() {
            self.set(BrowserTimer::Storm, UPTIME_WRAP - since_wrap);
        }
    }
}
