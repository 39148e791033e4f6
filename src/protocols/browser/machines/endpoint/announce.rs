//! Host, local master and domain announcements (MS-BRWS 3.2.6, 3.3.6).
//!
//! Each frame states the time until the next, so receivers' timeouts grow with the back-off. A role
//! change is announced immediately and advances the back-off. Only a restart resets the back-off
//! (seen in captures).

use super::context::BrowserContext;
use super::state::Timer;
use crate::machines::io::{BrowserRole, ListKind};
use crate::machines::profile::{DomainRole, MaintainServerList};
use crate::machines::wire::browse::{
    BrowseFrame, PaddedName, SIGNATURE, ServerAnnouncement, ServerType,
};
use winstorm_base::{DurationRange, SimDuration};
use winstorm_wire::{NetbiosName, Suffix};

/// The delay before the host responds to a new master browser's announcement request.
///
/// Source: MS-BRWS 3.2.5.
pub(super) const ANNOUNCEMENT_REQUEST_DELAY: DurationRange =
    DurationRange { low: SimDuration::ZERO, high: SimDuration::from_secs(30) };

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
const NMBD_COUNT_AFTER_REQUEST: u8 = 3;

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
        let role = self.own.role;
        let nmbd = self.profile.nmbd;
        let is_controller = self.host.role >= DomainRole::BackupController && !nmbd;
        let is_potential = if nmbd {
            role == BrowserRole::Potential
        } else {
            self.is_browser() && self.profile.maintain_server_list == MaintainServerList::Auto
        };
        let bits = [
            (is_potential, ServerType::POTENTIAL_BROWSER),
            (role == BrowserRole::Backup, ServerType::BACKUP_BROWSER),
            (self.claims_to_be_master(), ServerType::MASTER_BROWSER),
            (self.host.leads_domain() && nmbd, ServerType::DOMAIN_MASTER),
            (is_controller, if self.is_primary() { ServerType::PDC } else { ServerType::BDC }),
        ];
        let plain = self.profile.server_type;
        let plain = if is_controller { plain.without(ServerType::NT_SERVER) } else { plain };
        let mut server_type = plain;
        for (is_set, bit) in bits {
            if is_set {
                server_type = server_type | bit;
            }
        }
        server_type
    }

    fn announcement<'c>(&self, period: SimDuration, comment: &'c [u8]) -> ServerAnnouncement<'c> {
        ServerAnnouncement {
            update_count: if self.profile.nt_family { 0 } else { self.own.update_count },
            period_ms: u32::try_from(period.nanos() / 1_000_000).unwrap_or(u32::MAX),
            name: PaddedName::of(self.host.name),
            os_version: self.profile.os_version,
            server_type: self.server_type(),
            browser_version: self.profile.browser_version,
            signature: SIGNATURE,
            comment,
        }
    }

    fn own_period(&self) -> SimDuration {
        period(&self.profile.first_periods, self.own.announcements, self.profile.announce)
    }

    /// Sends the next scheduled announcement and moves on to the next announcement interval. The
    /// intervals grow after startup until they reach a steady value.
    pub(crate) fn announce(&mut self) {
        self.own.announcements = self.own.announcements.saturating_add(1);
        let period = self.own_period();
        let high = self.profile.announce_delta.min(period / 2);
        let early = self.random_duration(DurationRange { low: SimDuration::ZERO, high });
        self.set(Timer::Announce, period - early);
        self.announce_again();
        if self.profile.nmbd && self.is_master() {
            self.announce_domain_again();
        }
        self.own.update_count = self.own.update_count.wrapping_add(1);
    }

    /// Sends an announcement without changing the announcement interval or schedule.
    pub(crate) fn announce_again(&mut self) {
        let body = self.announcement(self.own_period(), self.profile.comment.as_bytes());
        if self.claims_to_be_master() {
            self.tell_browsers(BrowseFrame::LocalMasterAnnouncement(body));
        } else if !self.profile.hidden {
            self.broadcast(self.group(Suffix::LOCAL_MASTER), BrowseFrame::HostAnnouncement(body));
        }
        if self.profile.lm_announce && !self.profile.hidden {
            let ServerAnnouncement { server_type, os_version, comment, .. } = body;
            let period_s = u16::try_from(body.period_ms / 1000).unwrap_or(u16::MAX);
            let name = body.name.text();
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
        for name in self.own.virtual_names.clone() {
            self.announce_virtual_name(name, true);
        }
    }

    /// Replaces the cluster network names of this adapter, and announces the changes.
    pub(crate) fn set_virtual_names(&mut self, names: &[NetbiosName], is_graceful: bool) {
        let before = std::mem::replace(&mut self.own.virtual_names, names.into());
        if !self.own.is_started {
            return;
        }
        for &name in before.iter().filter(|name| is_graceful && !names.contains(name)) {
            self.announce_virtual_name(name, false);
        }
        for &name in names.iter().filter(|name| !before.contains(name)) {
            self.announce_virtual_name(name, true);
        }
    }

    /// Announces a cluster network name as a server that is not a browser, or as leaving.
    fn announce_virtual_name(&mut self, name: NetbiosName, is_online: bool) {
        if self.profile.hidden {
            return;
        }
        let (period, server_type) = if is_online {
            (self.own_period(), self.profile.server_type)
        } else {
            (SimDuration::ZERO, ServerType::NONE)
        };
        let name = PaddedName::of(name);
        let body = ServerAnnouncement { name, server_type, ..self.announcement(period, b"") };
        if self.is_master() {
            self.record_announcement(ListKind::Servers, &body);
        } else {
            self.broadcast(self.group(Suffix::LOCAL_MASTER), BrowseFrame::HostAnnouncement(body));
        }
    }

    /// Adds this host to its own server list, if it keeps one from announcements.
    pub(crate) fn list_itself(&mut self) {
        if (self.is_master() || self.profile.nmbd) && !self.profile.hidden {
            let body = self.announcement(self.own_period(), self.profile.comment.as_bytes());
            self.record_announcement(ListKind::Servers, &body);
        }
    }

    /// Announces server type 0, which means that the server is leaving (MS-BRWS 3.2.7; measured).
    pub(crate) fn announce_shutdown(&mut self) {
        let body = self.announcement(SimDuration::ZERO, self.profile.comment.as_bytes());
        let body = ServerAnnouncement { server_type: ServerType::NONE, ..body };
        if self.is_master() && self.profile.nmbd {
            self.tell_browsers(BrowseFrame::LocalMasterAnnouncement(body));
        }
        if !self.profile.hidden {
            self.broadcast(self.group(Suffix::LOCAL_MASTER), BrowseFrame::HostAnnouncement(body));
        }
    }

    fn domain_period(&self) -> SimDuration {
        if self.profile.nmbd {
            return self.own_period();
        }
        period(&self.profile.first_domain_periods, self.own.domain_announcements, DOMAIN_PERIOD)
    }

    pub(crate) fn announce_domain(&mut self) {
        self.own.domain_announcements = self.own.domain_announcements.saturating_add(1);
        self.set(Timer::AnnounceDomain, self.domain_period());
        self.announce_domain_again();
    }

    fn announce_domain_again(&mut self) {
        let master = self.host.name;
        let os_bits = ServerType::NT | ServerType::WFW | ServerType::WINDOWS_95;
        let mut body = self.announcement(self.domain_period(), master.base());
        body.name = PaddedName::of(self.host.domain);
        body.server_type =
            ServerType(self.profile.server_type.0 & os_bits.0) | ServerType::DOMAIN_ENUM;
        if self.profile.nt_family {
            body.os_version = DOMAIN_VERSION;
        }
        if !self.profile.nmbd {
            body.browser_version = [0; 2];
            body.signature = 0;
        }
        self.broadcast(NetbiosName::MSBROWSE, BrowseFrame::DomainAnnouncement(body));
        self.record_announcement(ListKind::Domains, &body);
    }

    pub(crate) fn ask_for_announcements(&mut self, of: NetbiosName) {
        let own = self.host.name;
        let nul_first = self.profile.nmbd;
        let unused = nul_first.into();
        let name = own.base();
        self.broadcast(of, BrowseFrame::AnnouncementRequest { unused, name, nul_first });
    }

    /// Handles an announcement request addressed to the name `to`.
    pub(crate) fn on_announcement_request(&mut self, to: NetbiosName) {
        if to == NetbiosName::MSBROWSE {
            if !self.profile.nmbd {
                self.announce_domain_again();
            }
        } else if self.profile.nmbd {
            self.own.announcements = self.own.announcements.min(NMBD_COUNT_AFTER_REQUEST);
            self.set(Timer::Announce, SimDuration::ZERO);
        } else if self.is_master() {
            self.announce_again();
        } else if !self.is_set(Timer::AnnounceOnRequest) {
            let delay = self.random_duration(ANNOUNCEMENT_REQUEST_DELAY);
            self.set(Timer::AnnounceOnRequest, delay);
        }
    }

    /// Simulates the announcement storm described in Q136935. The host sends announcements
    /// repeatedly for a while each time its millisecond uptime counter wraps around.
    pub(crate) fn storm(&mut self) {
        let uptime = self.clock.since(self.host.booted);
        let since_wrap = SimDuration(uptime.0 % UPTIME_WRAP.0);
        if uptime >= UPTIME_WRAP && since_wrap < self.profile.wrap_storm {
            self.announce_again();
            self.set(Timer::Storm, STORM_GAP);
        } else if !self.profile.wrap_storm.is_zero() {
            self.set(Timer::Storm, UPTIME_WRAP - since_wrap);
        }
    }
}
