//! How a browser starts, becomes master, steps down and stops (MS-BRWS 3.3.3 to 3.3.7).

use super::state::{BrowserTimer, Candidacy, Errand, FetchFor, NmbdLoop};
use super::turn::BrowserTurn;
use crate::datagram::{DatagramRoute, MailslotMessage};
use crate::io::{
    BrowserEvent, BrowserObservation, BrowserRole, ElectionCause, ElectionTurn, ListKind,
};
use crate::list::KnownFrom;
use crate::planted::BrowserMistake;
use crate::profile::{DomainRole, MaintainServerList};
use crate::wire::browse::{
    BrowseFrame, RESET_CLEAR_ALL, RESET_STOP_MASTER, ServerAnnouncement, ServerType,
};
use std::net::Ipv4Addr;
use winstorm_base::{Odds, SimDuration};
use winstorm_wire::name_calls::NameCall;
use winstorm_wire::{NetbiosName, Suffix};

/// From a refusal of 1D to the next search for the master (seen: a round of 310 s).
const AFTER_REFUSAL: SimDuration = SimDuration::from_mins(5);
/// Refusals in a row that are logged. Chosen: Q143153 gives no number.
const REFUSALS_LOGGED: u8 = 5;
/// An nmbd that knows fewer servers calls the roll when it has won.
const NMBD_CALLS_ROLL_BELOW: usize = 10;
/// Two nmbd that meet as masters in the middle of an election mostly both give it up. In 3 of 26 measured
/// pairs one went on; what decides that is not known.
const NMBD_ELECTS_ON: Odds = Odds { numerator: 3, denominator: 52 };
/// The name at which one nmbd reaches another.
const ANY_SAMBA: NetbiosName = NetbiosName::from_bytes(*b"__SAMBA__       ");

impl BrowserTurn<'_> {
    /// The server starts, and the browser with it.
    pub fn start(&mut self) {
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

    fn start_browser(&mut self) {
        let runs = self.host.runs && self.profile.maintain_server_list != MaintainServerList::No;
        self.take_role(match runs {
            false => BrowserRole::NonBrowser,
            true if self.keeps_list() && !self.is_primary() => BrowserRole::Backup,
            true => BrowserRole::Potential,
        });
        self.announce();
        if runs && (self.is_preferred() || self.keeps_list()) {
            self.log(BrowserEvent::ElectionAtStart, None);
            self.call_election(ElectionCause::PreferredStarts);
        }
        if self.profile.nmbd || runs && self.own.election.candidacy == Candidacy::Idle {
            self.search();
        }
    }

    /// The browser stops; a master that can makes the others elect.
    fn stop_browser(&mut self, can_call: bool) {
        let was_master = self.is_master();
        self.release_names();
        self.own.election = Default::default();
        self.own.nmbd.iter_mut().for_each(|nmbd| nmbd.needs_election = false);
        self.cancel(BrowserTimer::Search);
        self.take_role(BrowserRole::NonBrowser);
        if was_master && can_call {
            self.force_election(self.host.domain, ElectionCause::MasterLeaves);
        }
    }

    /// Nothing is said or waited for any more.
    fn fall_silent(&mut self, can_call: bool) {
        self.stop_browser(can_call);
        self.end_browses();
        (self.own.is_started, self.own.timers, self.own.errands, self.own.browsers) =
            Default::default();
        self.nmbd_write_file();
        self.nmbd_tell_alertness();
        self.own.nmbd = None;
    }

    /// It finds itself among others.
    pub fn begin_anew(&mut self) {
        if self.own.is_started {
            self.fall_silent(false);
            self.set(BrowserTimer::Start, self.profile.start_delay);
        }
    }

    pub fn shut_down(&mut self) {
        if self.own.is_started {
            self.announce_farewell();
        }
        if self.profile.nmbd {
            // It goes without releasing a master's names (measured).
            (self.own.role, self.own.election) = Default::default();
        }
        self.fall_silent(self.profile.elects_at_shutdown);
    }

    /// The browser was started or stopped beside a server that runs on.
    pub fn switch_browser(&mut self) {
        if self.host.runs {
            return self.start_browser();
        }
        self.stop_browser(!self.profile.nmbd);
        self.announce();
    }

    /// Whatever was under way for the old role ends.
    pub fn take_role(&mut self, role: BrowserRole) {
        use BrowserTimer::*;
        [AnnounceDomain, Draft, Exchange, Visit].into_iter().for_each(|timer| self.cancel(timer));
        self.own.errands.retain(|(_, errand)| match errand {
            Errand::Address(why, ..) | Errand::Lists(why, _) => matches!(why, FetchFor::User(_)),
            Errand::DomainMaster | Errand::Domains => false,
            Errand::MasterLives | Errand::Refuser | Errand::Datagram => true,
        });
        (self.own.role, self.own.master, self.own.failures) = (role, None, 0);
        (self.own.backups, self.own.visits) = Default::default();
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

    /// Its lists are no originals any more: they stay as copies until the next fetch, or go.
    fn keep_lists(&mut self, keeps: bool) {
        for kind in [ListKind::Servers, ListKind::Domains] {
            self.change(kind, |list| {
                list.retain(|entry| {
                    entry.from = KnownFrom::Above;
                    keeps
                })
            });
        }
    }

    /// In the order in which they are claimed (seen, measured).
    fn master_names(&self) -> [NetbiosName; 2] {
        let (own, all) = (self.group(Suffix::LOCAL_MASTER), NetbiosName::MSBROWSE);
        if self.profile.nmbd { [all, own] } else { [own, all] }
    }

    fn claim(&mut self, name: NetbiosName) {
        self.own.election.claims = Some(name);
        self.call(NameCall::Claim {
            name,
            group: name == NetbiosName::MSBROWSE,
            adapter: self.own.adapter,
        });
    }

    fn release_names(&mut self) {
        if self.own.election.claims.take().is_some() || self.is_master() {
            for name in [self.group(Suffix::LOCAL_MASTER), NetbiosName::MSBROWSE] {
                self.call(NameCall::Release { name, adapter: self.own.adapter });
            }
        }
    }

    pub fn win(&mut self) {
        self.own.election.won_last = true;
        self.observe(BrowserObservation::Contest(ElectionTurn::Won));
        let is_stuck =
            self.profile.nmbd && self.profile.stuck_after_refusal && self.own.election.refusals > 0;
        if !self.is_master() && self.own.election.claims.is_none() && !is_stuck {
            self.claim(self.master_names()[0]);
        } else if self.is_master() && !self.profile.nmbd {
            self.announce_again();
        }
    }

    pub fn name_held(&mut self, name: NetbiosName) {
        self.nmbd_woken();
        let last = self.master_names()[1];
        match self.own.election.claims.take_if(|claimed| *claimed == name) {
            Some(_) if name == last => self.become_master(),
            Some(_) => self.claim(last),
            None => {}
        }
    }

    /// Another master lives, and has not heard the election or was not heard.
    pub fn name_refused(&mut self, name: NetbiosName, by: Ipv4Addr) {
        let is_needed = self.is_master() || self.own.election.claims.is_some();
        if !is_needed || !self.master_names().contains(&name) {
            return;
        }
        self.observe(BrowserObservation::Contest(ElectionTurn::Refused(by)));
        self.step_down();
        self.own.election.refusals = self.own.election.refusals.saturating_add(1);
        if !self.profile.nmbd {
            let request = self.begin(Errand::Refuser);
            self.call(NameCall::NodeStatus { request, name, address: by });
            self.set(BrowserTimer::Search, AFTER_REFUSAL);
        }
    }

    pub fn log_refusal(&mut self, master: Option<NetbiosName>) {
        if self.own.election.refusals <= REFUSALS_LOGGED {
            self.log(BrowserEvent::PromotionFailed, master);
        }
        if self.own.election.refusals == REFUSALS_LOGGED {
            self.log(BrowserEvent::PromotionsFail, None);
        }
    }

    fn become_master(&mut self) {
        let known = self.servers().entries().len();
        self.take_role(BrowserRole::Master);
        (self.own.election.refusals, self.own.announced[1]) = (0, 0);
        self.list_itself();
        self.set(BrowserTimer::Exchange, SimDuration::ZERO);
        let everybody = self.group(if self.profile.nt_family {
            Suffix::WORKSTATION
        } else {
            Suffix::BROWSER_ELECTIONS
        });
        if self.profile.nmbd {
            if known < NMBD_CALLS_ROLL_BELOW {
                self.ask_for_announcements(everybody);
                self.asked_to_announce(everybody);
            }
            return;
        }
        self.end_search();
        self.cancel(BrowserTimer::Search);
        // A former backup goes on with what it has (MS-BRWS note 34).
        if known == 0 {
            self.ask_for_announcements(everybody);
            self.ask_for_announcements(NetbiosName::MSBROWSE);
        }
        self.announce_domain();
        let delay = self.within(self.profile.first_master_announcement);
        self.set(BrowserTimer::Announce, delay);
        self.set(BrowserTimer::Draft, self.profile.draft_after);
    }

    /// It is not the master, nor about to be. Who always keeps a list is a backup then.
    pub fn step_down(&mut self) {
        if !(self.is_master() && self.profile.makes(BrowserMistake::LoserKeepsName)) {
            self.release_names();
        }
        let role = match self.own.role {
            BrowserRole::Master | BrowserRole::Potential if self.keeps_list() => {
                BrowserRole::Backup
            }
            BrowserRole::Master => BrowserRole::Potential,
            _ => return,
        };
        self.take_role(role);
        if !self.profile.nmbd {
            self.announce();
        }
    }

    /// A master has heard another host announce itself as one (Q143153; measured).
    pub fn heard_rival(&mut self, said: &ServerAnnouncement<'_>, message: &MailslotMessage) {
        self.log(BrowserEvent::OtherMaster, Some(said.name.name(Suffix::WORKSTATION)));
        let yields = !self.profile.nmbd
            && self.host.role < DomainRole::BackupController
            && said.server_type.intersects(ServerType::PDC | ServerType::BDC);
        if self.profile.nmbd {
            let frame = BrowseFrame::ResetState { options: RESET_CLEAR_ALL };
            self.send(ANY_SAMBA, DatagramRoute::Direct(message.reply_to), frame);
        }
        if self.profile.nmbd || !self.is_primary() {
            self.step_down();
        }
        if self.profile.nmbd && self.own.election.candidacy != Candidacy::Idle {
            self.own.election.candidacy = Candidacy::Idle;
            if self.draw(|chance| chance.chance(NMBD_ELECTS_ON)) {
                // When the last frames of all its rivals have passed.
                self.set(BrowserTimer::Election, SimDuration::from_secs(1));
                self.nmbd_stay_busy();
            }
        } else if !yields {
            self.call_election(ElectionCause::TwoMasters);
        }
    }

    pub fn drafted(&mut self, by: NetbiosName) {
        if self.is_master() {
            self.log(BrowserEvent::DraftedAsMaster, Some(by));
        } else if self.own.role == BrowserRole::Potential && !self.profile.nmbd {
            self.take_role(BrowserRole::Backup);
            self.announce();
        }
    }

    /// A ResetState frame (MS-BRWS 3.3.5.10; measured).
    pub fn reset(&mut self, options: u8) {
        if self.profile.refuse_reset || self.own.role < BrowserRole::Backup {
            return;
        }
        let clears = options & RESET_CLEAR_ALL != 0 && !self.profile.nmbd;
        if clears {
            self.release_names();
            self.keep_lists(false);
            self.take_role(if self.keeps_list() {
                BrowserRole::Backup
            } else {
                BrowserRole::Potential
            });
            self.announce();
        } else if options & RESET_STOP_MASTER != 0 {
            self.step_down();
            if self.profile.nmbd {
                self.call_election(ElectionCause::Forced);
            }
        }
    }

    /// The host was promoted, or demoted and forgets what it knew as the domain master (MS-BRWS 3.4.4.1).
    pub fn controller_changed(&mut self) {
        if !self.is_browser() {
            return;
        }
        if !self.is_primary() {
            self.step_down();
            self.keep_lists(false);
        } else if self.is_master() {
            self.set(BrowserTimer::Exchange, SimDuration::ZERO);
        }
        self.call_election(ElectionCause::ControllerChanged);
    }
}
