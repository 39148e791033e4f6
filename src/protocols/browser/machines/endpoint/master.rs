//! The duties of a local master: collecting announcements, keeping enough backup browsers, and
//! listing them to clients (MS-BRWS 3.3.5.3 to 3.3.5.7).

use super::context::BrowserContext;
use super::state::Timer;
use crate::machines::datagram::{DatagramRoute, MailslotMessage};
use crate::machines::injected_bugs::InjectedBug;
use crate::machines::io::{BrowserObservation, ListKind};
use crate::machines::list::{BrowseEntry, EntrySource};
use crate::machines::profile::PERIODS_KEPT;
use crate::machines::wire::browse::{
    BackupNames, BrowseFrame, RESET_CLEAR_ALL, ServerAnnouncement, ServerType,
};
use crate::machines::wire::smb::rap::ServerEntry;
use winstorm_base::{SimDuration, SimTime};
use winstorm_wire::{NetbiosName, Suffix};

/// How long the master waits for a response to a BecomeBackup frame (from captures).
const PROMOTION_WAIT: SimDuration = SimDuration::from_millis(43_300);
/// If this many backup browsers are configured to always maintain a list, the master promotes no
/// further backups (NT 4.0 Resource Kit).
const PERMANENT_BACKUPS_ENOUGH: usize = 3;
/// The longest interval between the announcements of a server (MS-BRWS 3.2.6).
const INHERITED_BACKUPS_KEPT: SimDuration = SimDuration::from_mins(12);

impl BrowserContext<'_> {
    /// Adds, refreshes or removes the list entry for an announcement.
    pub(crate) fn record_announcement(&mut self, kind: ListKind, body: &ServerAnnouncement<'_>) {
        let ServerAnnouncement { os_version, server_type, comment, .. } = *body;
        let name = body.name.name(Suffix::WORKSTATION);
        let period = SimDuration::from_millis(body.period_ms.into());
        if server_type == ServerType::NONE {
            self.report_announced(kind, name, SimDuration::ZERO);
            return self.modify_list(kind, |list| list.remove(name));
        }
        if comment.len() > self.profile.comment_max.into() || body.name.text().is_empty() {
            return;
        }
        let expires = match body.period_ms {
            // nmbd truncates the period to whole seconds and treats a lifetime of 0 as infinite
            // (measured).
            ..1000 if self.profile.nmbd => SimTime::MAX,
            _ if self.profile.has_injected_bug(InjectedBug::PeriodInSeconds) => {
                self.now.time + period * 1000 * PERIODS_KEPT
            }
            _ if self.profile.has_injected_bug(InjectedBug::ExpiresAfterOnePeriod) => {
                self.now.time + period
            }
            _ => self.now.time + period * PERIODS_KEPT,
        };
        let entry = ServerEntry { name: body.name, os_version, server_type, comment };
        let entry = BrowseEntry::new(entry, EntrySource::Subnet, expires);
        self.modify_list(kind, |list| list.put(entry));
        if self.servers().get(name).is_some() {
            self.report_announced(kind, name, period);
        }
    }

    fn report_announced(&mut self, kind: ListKind, name: NetbiosName, period: SimDuration) {
        if kind == ListKind::Servers && self.is_master() && name != self.host.name {
            self.observe(BrowserObservation::Announced(name, period));
        }
    }

    /// Removes expired entries from both lists.
    pub(crate) fn expire_entries(&mut self) {
        let clock = self.clock;
        for kind in [ListKind::Servers, ListKind::Domains] {
            if self.own.lists[kind as usize].sweep_at().is_some_and(|at| at <= clock) {
                self.modify_list(kind, |list| list.expire(clock));
                let servers = &self.own.lists[ListKind::Servers as usize];
                self.own.backups.retain(|&backup| servers.get(backup).is_some());
                self.promote_backup();
            }
        }
    }

    /// Handles a server's announcement to this master.
    pub(crate) fn on_server_announcement(
        &mut self,
        body: &ServerAnnouncement<'_>,
        message: &MailslotMessage,
    ) {
        self.record_announcement(ListKind::Servers, body);
        if self.profile.nmbd {
            return;
        }
        let name = body.name.name(Suffix::WORKSTATION);
        let is_backup = body.server_type.contains(ServerType::BACKUP_BROWSER);
        // The most recently announced backups are listed first, so dead ones move to the end.
        self.own.backups.retain(|&backup| backup != name);
        if is_backup && self.servers().get(name).is_some() {
            let is_surplus = body.server_type.contains(ServerType::POTENTIAL_BROWSER)
                && !self.is_set(Timer::Promotion)
                && !self.lacks_backup();
            if is_surplus {
                let frame = BrowseFrame::ResetState { options: RESET_CLEAR_ALL };
                return self.send(name, DatagramRoute::Direct(message.reply_to), frame);
            }
            self.own.backups.insert(0, name);
            self.own.backups.truncate(u8::MAX.into());
        }
        self.promote_backup();
    }

    /// Makes the backup browsers in the list of a new master its own (MS-BRWS 3.3.6).
    ///
    /// A fetched list does not show which of them are on this subnet. They are therefore named to clients
    /// only for as long as they may need to announce themselves, and do not count until they have.
    pub(crate) fn inherit_backups(&mut self) {
        let mut backups = Vec::new();
        for entry in self.servers().entries() {
            if entry.server_type.contains(ServerType::BACKUP_BROWSER)
                && !entry.server_type.contains(ServerType::MASTER_BROWSER)
                && entry.name != self.host.name
            {
                backups.push(entry.name);
            }
        }
        backups.truncate(u8::MAX.into());
        self.own.backups = backups;
        self.own.inherited_until = self.clock + INHERITED_BACKUPS_KEPT;
    }

    /// Returns the entries of the backups that have announced themselves to this master.
    fn local_backups(&self) -> impl Iterator<Item = &BrowseEntry> {
        let entries = self.own.backups.iter().filter_map(|&backup| self.servers().get(backup));
        entries.filter(|entry| entry.is_local())
    }

    fn lacks_backup(&self) -> bool {
        let servers = self.servers();
        let promoted = self.local_backups().filter(|entry| entry.is_potential_browser()).count();
        let wanted = 1 + servers.local_count() / self.profile.servers_per_backup.max(1);
        self.local_backups().count() - promoted < PERMANENT_BACKUPS_ENOUGH
            && (promoted as u32) < wanted.min(self.profile.backups_max.into())
    }

    /// Promotes a potential browser to backup if one is needed, choosing the one most likely to be
    /// alive.
    pub(crate) fn promote_backup(&mut self) {
        let may_promote = self.is_master() && !self.profile.nmbd && !self.is_set(Timer::Promotion);
        if !may_promote || !self.lacks_backup() {
            return;
        }
        let Some(name) = self.servers().best_to_promote() else { return };
        self.tell_browsers(BrowseFrame::BecomeBackup { name: name.base() });
        self.set(Timer::Promotion, PROMOTION_WAIT);
    }

    /// Answers a client's backup list request with this browser's name and those of its backups.
    pub(crate) fn send_backup_list(&mut self, count: u8, token: u32, message: &MailslotMessage) {
        if self.clock > self.own.inherited_until {
            let servers = &self.own.lists[ListKind::Servers as usize];
            self.own
                .backups
                .retain(|&backup| servers.get(backup).is_some_and(BrowseEntry::is_local));
        }
        let limit =
            if self.servers().local_count() < self.profile.alone_below { 1 } else { count.max(1) };
        let all = std::iter::once(&self.host.name).chain(&self.own.backups).take(limit.into());
        let mut buffer = Vec::new();
        let names = BackupNames::new(all.map(NetbiosName::base), &mut buffer);
        let route = DatagramRoute::Direct(message.reply_to);
        let client = message.from.with_suffix(Suffix::WORKSTATION);
        self.send(client, route, BrowseFrame::GetBackupListResponse { token, names });
    }
}
