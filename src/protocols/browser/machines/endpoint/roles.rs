//! Role transitions: how a browser starts, becomes master, steps down and stops (MS-BRWS 3.3.3 to
//! 3.3.7).

use super::context::BrowserContext;
use super::state::{Candidacy, FetchPurpose, NmbdLoop, Pending, Timer};
use crate::machines::datagram::{DatagramRoute, MailslotMessage};
use crate::machines::injected_bugs::InjectedBug;
use crate::machines::io::{
    BrowserEvent, BrowserObservation, BrowserRole, ElectionCause, ElectionStep, ListKind,
};
use crate::machines::profile::{DomainRole, MaintainServerList};
use crate::machines::wire::browse::{
    BrowseFrame, RESET_CLEAR_ALL, RESET_STOP_MASTER, ServerAnnouncement, ServerType,
};
use std::net::Ipv4Addr;
use winstorm_base::{Odds, SimDuration};
use winstorm_wire::name_calls::NameCall;
use winstorm_wire::{NetbiosName, Suffix};

/// How long a host must have been master browser before it promotes backup browsers.
///
/// Source: MS-BRWS note 54.
const PROMOTE_AFTER: SimDuration = SimDuration::from_mins(15);

/// How long a browser waits before searching for the master again, after its registration of the
/// `<1D>` name was refused. In network captures, the whole cycle repeats every 310 s.
const AFTER_REFUSAL: SimDuration = SimDuration::from_mins(5);
/// The maximum number of times in a row that a browser logs that its name registration was refused.
/// The value is an assumption, because Q143153 gives no number.
const REFUSALS_LOGGED: u8 = 5;
/// After winning an election, nmbd asks all hosts to announce themselves if its server list has
/// fewer entries than this.
const NMBD_SHORT_LIST: usize = 10;
/// The probability that nmbd continues a running election after it receives an announcement from
/// another master.
///
/// Usually both masters abandon the election. In 3 of 26 measured pairs, one of the two continued.
/// The cause is unknown.
const NMBD_RESUMES_ELECTION: Odds = Odds { numerator: 3, denominator: 52 };
/// The name that one nmbd uses to address another.
const ANY_SAMBA: NetbiosName = NetbiosName::from_bytes(*b"__SAMBA__       ");

impl BrowserContext<'_> {
    /// Starts the server and its browser.
    pub(crate) fn start(&mut self) {
        self.own.is_started = true;
        if self.profile.nmbd {
            self.own.nmbd = Some(Box::new(NmbdLoop::new(self.now.time)));
        }
        self.storm();
        self.start_browser();
    }

    fn keeps_list(&self) -> bool {
        self.profile.maintain_server_list == MaintainServerList::Yes && !self.profile.nmbd
    }

    /// Returns the role of this browser when it is neither elected nor promoted.
    fn base_role(&self) -> BrowserRole {
        if self.keeps_list() { BrowserRole::Backup } else { BrowserRole::Potential }
    }

    fn start_browser(&mut self) {
        let runs = self.host.runs && self.profile.maintain_server_list != MaintainServerList::No;
        let role = if !runs {
            BrowserRole::NonBrowser
        } else if self.keeps_list() && !self.is_primary() {
            BrowserRole::Backup
        } else {
            BrowserRole::Potential
        };
        self.take_role(role);
        self.announce();
        if runs && (self.is_preferred() || self.keeps_list()) {
            self.log(BrowserEvent::ElectionAtStart, None);
            self.call_election(ElectionCause::PreferredStarts);
        }
        if self.profile.nmbd || runs && self.own.election.candidacy == Candidacy::Idle {
            self.search();
        }
    }

    /// Stops the browser. If it was the master and `forces_election` is `true`, also forces an
    /// election so that another host takes over.
    pub(crate) fn stop_browser(&mut self, forces_election: bool) {
        let was_master = self.is_master();
        self.release_names();
        self.own.election = Default::default();
        if let Some(nmbd) = &mut self.own.nmbd {
            nmbd.needs_election = false;
        }
        self.cancel(Timer::Search);
        self.take_role(BrowserRole::NonBrowser);
        if was_master && forces_election {
            self.force_election(self.host.domain, ElectionCause::MasterLeaves);
        }
    }

    /// Stops the browser and all announcements, and cancels all timers and pending requests.
    fn stop_all(&mut self, forces_election: bool) {
        self.stop_browser(forces_election);
        self.end_browses();
        (self.own.is_started, self.own.timers, self.own.pending, self.own.browsers) =
            Default::default();
        self.nmbd_write_file();
        self.nmbd_update_sniffing();
        self.own.nmbd = None;
    }

    /// Restarts the browser after the host has moved to another subnet or scope.
    pub(crate) fn restart(&mut self) {
        if self.own.is_started {
            self.stop_all(false);
            self.set(Timer::Start, self.profile.start_delay);
        }
    }

    pub(crate) fn shut_down(&mut self) {
        if self.own.is_started {
            self.announce_shutdown();
        }
        if self.profile.nmbd {
            // nmbd exits without releasing the master names (measured).
            (self.own.role, self.own.election) = Default::default();
        }
        self.stop_all(self.profile.elects_at_shutdown);
    }

    /// Starts or stops the browser to match `Computer::runs`, while the server keeps running.
    pub(crate) fn switch_browser(&mut self) {
        if self.host.runs {
            return self.start_browser();
        }
        self.stop_browser(!self.profile.nmbd);
        self.announce();
    }

    /// Switches to `role` and cancels the work that was pending for the previous role.
    pub(crate) fn take_role(&mut self, role: BrowserRole) {
        use Timer::*;
        for timer in [AnnounceDomain, Promotion, Exchange, ScheduledFetch] {
            self.cancel(timer);
        }
        self.own.pending.retain(|(_, pending)| match pending {
            Pending::Address(fetch) | Pending::Lists(fetch) => {
                matches!(fetch.purpose, FetchPurpose::User { .. })
            }
            Pending::DomainMaster | Pending::Domains => false,
            Pending::MasterCheck | Pending::Refuser | Pending::Datagram => true,
        });
        self.own.role = role;
        self.own.master = None;
        self.own.failures = 0;
        (self.own.backups, self.own.scheduled_fetches) = Default::default();
        self.observe(BrowserObservation::Role(role));
        match role {
            BrowserRole::Master => {}
            BrowserRole::Backup => {
                self.keep_lists(true);
                self.set(Exchange, SimDuration::ZERO);
            }
            BrowserRole::Potential if self.profile.nmbd => {}
            BrowserRole::Potential | BrowserRole::NonBrowser => self.keep_lists(false),
        }
    }

    /// Keeps or clears both browse lists. If `keeps` is `true`, every entry is marked as fetched
    /// from the master, so that the next fetch replaces it. Otherwise all entries are removed.
    fn keep_lists(&mut self, keeps: bool) {
        for kind in [ListKind::Servers, ListKind::Domains] {
            self.modify_list(kind, |list| {
                if !keeps {
                    return list.clear();
                }
                list.mark_as_upstream();
                Vec::new()
            });
        }
    }

    /// Returns the two names that a master browser registers, `<1D>` and `__MSBROWSE__`, in the
    /// order of registration. Windows and nmbd were observed to use opposite orders.
    fn master_names(&self) -> [NetbiosName; 2] {
        let own = self.group(Suffix::LOCAL_MASTER);
        let all = NetbiosName::MSBROWSE;
        if self.profile.nmbd { [all, own] } else { [own, all] }
    }

    fn claim(&mut self, name: NetbiosName) {
        self.own.election.claims = Some(name);
        let group = name == NetbiosName::MSBROWSE;
        self.call(NameCall::Claim { name, group, adapter: self.own.adapter });
    }

    fn release_names(&mut self) {
        if self.own.election.claims.take().is_some() || self.is_master() {
            for name in [self.group(Suffix::LOCAL_MASTER), NetbiosName::MSBROWSE] {
                self.call(NameCall::Release { name, adapter: self.own.adapter });
            }
        }
    }

    pub(crate) fn win(&mut self) {
        self.own.election.won_last = true;
        self.observe(BrowserObservation::Contest(ElectionStep::Won));
        let is_stuck =
            self.profile.nmbd && self.profile.stuck_after_refusal && self.own.election.refusals > 0;
        if !self.is_master() && self.own.election.claims.is_none() && !is_stuck {
            self.claim(self.master_names()[0]);
        } else if self.is_master() && !self.profile.nmbd {
            self.announce_again();
        }
    }

    pub(crate) fn name_held(&mut self, name: NetbiosName) {
        self.nmbd_woken();
        let last = self.master_names()[1];
        match self.own.election.claims.take_if(|claimed| *claimed == name) {
            Some(_) if name == last => self.become_master(),
            Some(_) => self.claim(last),
            None => {}
        }
    }

    /// Handles the refusal of one of the master browser's names by the host at `by`. A refusal
    /// means that another master exists. That master either missed the election or sent election
    /// frames that were lost.
    pub(crate) fn name_refused(&mut self, name: NetbiosName, by: Ipv4Addr) {
        let is_needed = self.is_master() || self.own.election.claims.is_some();
        if !is_needed || !self.master_names().contains(&name) {
            return;
        }
        self.observe(BrowserObservation::Contest(ElectionStep::Refused(by)));
        self.step_down();
        self.own.election.refusals = self.own.election.refusals.saturating_add(1);
        if !self.profile.nmbd {
            let request = self.begin_request(Pending::Refuser);
            self.call(NameCall::NodeStatus { request, name, address: by });
            self.set(Timer::Search, AFTER_REFUSAL);
        }
    }

    pub(crate) fn log_refusal(&mut self, master: Option<NetbiosName>) {
        if self.own.election.refusals <= REFUSALS_LOGGED {
            self.log(BrowserEvent::PromotionFailed, master);
        }
        if self.own.election.refusals == REFUSALS_LOGGED {
            self.log(BrowserEvent::PromotionsFail, None);
        }
    }

    fn become_master(&mut self) {
        let known = self.servers().len();
        self.take_role(BrowserRole::Master);
        self.own.election.refusals = 0;
        self.own.domain_announcements = 0;
        self.list_itself();
        self.set(Timer::Exchange, SimDuration::ZERO);
        let is_nt = self.profile.nt_family;
        let all_hosts =
            self.group(if is_nt { Suffix::WORKSTATION } else { Suffix::BROWSER_ELECTIONS });
        if self.profile.nmbd {
            if known < NMBD_SHORT_LIST {
                self.ask_for_announcements(all_hosts);
                self.on_announcement_request(all_hosts);
            }
            return;
        }
        self.inherit_backups();
        self.end_search();
        self.cancel(Timer::Search);
        // A former backup keeps its list and requests no announcements (MS-BRWS note 34).
        if known == 0 {
            self.ask_for_announcements(all_hosts);
            self.ask_for_announcements(NetbiosName::MSBROWSE);
        }
        self.announce_domain();
        let delay = self.random_duration(self.profile.first_master_announcement);
        self.set(Timer::Announce, delay);
        self.set(Timer::Promotion, PROMOTE_AFTER);
    }

    /// Gives up the master role or the claim to it. A host that always maintains a list becomes a
    /// backup.
    pub(crate) fn step_down(&mut self) {
        if !(self.is_master() && self.profile.has_injected_bug(InjectedBug::LoserKeepsName)) {
            self.release_names();
        }
        let is_potential = self.own.role == BrowserRole::Potential;
        if !(self.is_master() || is_potential && self.keeps_list()) {
            return;
        }
        self.take_role(self.base_role());
        if !self.profile.nmbd {
            self.announce();
        }
    }

    /// Handles an announcement from another master while this browser is master (Q143153;
    /// measured).
    pub(crate) fn on_rival_master(
        &mut self,
        body: &ServerAnnouncement<'_>,
        message: &MailslotMessage,
    ) {
        self.log(BrowserEvent::OtherMaster, Some(body.name.name(Suffix::WORKSTATION)));
        let yields = !self.profile.nmbd
            && self.host.role < DomainRole::BackupController
            && body.server_type.intersects(ServerType::PDC | ServerType::BDC);
        if self.profile.nmbd {
            let frame = BrowseFrame::ResetState { options: RESET_CLEAR_ALL };
            self.send(ANY_SAMBA, DatagramRoute::Direct(message.reply_to), frame);
        }
        if self.profile.nmbd || !self.is_primary() {
            self.step_down();
        }
        if self.profile.nmbd && self.own.election.candidacy != Candidacy::Idle {
            self.own.election.candidacy = Candidacy::Idle;
            if self.draw(|rng| rng.bernoulli(NMBD_RESUMES_ELECTION)) {
                // Resume after the last frames of all rivals have passed.
                self.set(Timer::Election, SimDuration::from_secs(1));
                self.nmbd_stay_busy();
            }
        } else if !yields {
            self.call_election(ElectionCause::TwoMasters);
        }
    }

    pub(crate) fn on_become_backup(&mut self, by: NetbiosName) {
        if self.is_master() {
            self.log(BrowserEvent::DraftedAsMaster, Some(by));
        } else if self.own.role == BrowserRole::Potential && !self.profile.nmbd {
            self.take_role(BrowserRole::Backup);
            self.announce();
        }
    }

    /// Handles a ResetState frame (MS-BRWS 3.3.5.10; measured).
    pub(crate) fn reset(&mut self, options: u8) {
        if self.profile.refuse_reset || self.own.role < BrowserRole::Backup {
            return;
        }
        let clears = options & RESET_CLEAR_ALL != 0 && !self.profile.nmbd;
        if clears {
            self.release_names();
            self.keep_lists(false);
            self.take_role(self.base_role());
            self.announce();
        } else if options & RESET_STOP_MASTER != 0 {
            self.step_down();
            if self.profile.nmbd {
                self.call_election(ElectionCause::Forced);
            }
        }
    }

    /// Handles promotion to or demotion from PDC. A demoted host discards the lists it held as
    /// domain master (MS-BRWS 3.4.4.1).
    pub(crate) fn controller_changed(&mut self) {
        if self.profile.nmbd {
            self.nmbd_update_domain_claim();
        }
        if !self.is_browser() {
            return;
        }
        if !self.is_primary() {
            self.step_down();
            self.keep_lists(false);
        } else if self.is_master() {
            self.set(Timer::Exchange, SimDuration::ZERO);
        }
        self.call_election(ElectionCause::ControllerChanged);
    }
}
