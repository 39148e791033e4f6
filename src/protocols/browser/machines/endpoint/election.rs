//! Browser elections, and the search for a master that precedes them (MS-BRWS 3.3.5.8, 3.3.6).
//!
//! A browser that receives a weaker election frame becomes a candidate after a delay, which is
//! shorter for higher roles. A browser that receives a stronger frame withdraws. A candidate wins
//! after four unanswered frames.

use super::context::BrowserContext;
use super::state::{Candidacy, ElectionState, Timer};
use crate::machines::injected_bugs::InjectedBug;
use crate::machines::io::{
    BrowserObservation, BrowserRole, ElectionCause, ElectionGround, ElectionStep,
};
use crate::machines::profile::MaintainServerList;
use crate::machines::wire::browse::{BrowseFrame, Criteria, ElectionRequest, to_netbios_name};
use std::cmp::Reverse;
use winstorm_base::SimDuration;
use winstorm_wire::{NetbiosName, Suffix};

const VERSION: u8 = 1;
const FRAMES_TO_WIN: u8 = 4;
/// The number of election frames after which a candidate gives up, because a rival evidently does
/// not receive them.
const FRAMES_MAX: u8 = 30;
const SECOND: SimDuration = SimDuration::from_secs(1);
/// How long a browser ignores election frames after losing an election. The value is chosen so that
/// frames still in flight from weaker candidates do not make the loser a candidate again.
const REST: SimDuration = SECOND;
/// The time without election frames after which the next frame starts a new election. The value is
/// chosen to exceed the time that a loser ignores frames (`REST`) plus the longest delay before an
/// election frame.
const ROUND_GAP: SimDuration = SimDuration::from_secs(6);

impl BrowserContext<'_> {
    pub(crate) fn criteria(&self) -> Criteria {
        let profile = self.profile;
        let nmbd = self.own.nmbd.as_deref();
        let keeps_list = profile.maintain_server_list == MaintainServerList::Yes;
        let role = self.own.role;
        let bits = [
            (self.is_primary(), Criteria::PDC),
            (profile.nt_family, Criteria::WINS_CLIENT),
            (self.is_preferred(), Criteria::PREFERRED_MASTER),
            (self.is_master() || self.own.election.claims.is_some(), Criteria::RUNNING_MASTER),
            // A PDC that is starting sets neither of the last two bits (Q234870).
            (nmbd.is_some() || keeps_list && role >= BrowserRole::Backup, Criteria::MAINTAINS_LIST),
            (
                nmbd.map_or(role == BrowserRole::Backup, |nmbd| nmbd.has_won),
                Criteria::RUNNING_BACKUP,
            ),
        ];
        let mut roles = 0;
        for (is_set, bit) in bits {
            if is_set {
                roles |= bit;
            }
        }
        Criteria::new(profile.os_level, profile.browser_version, roles)
    }

    /// Returns `true` if this browser outranks `rival`.
    ///
    /// Compares the election version, the criteria, the uptime and finally the name, where the
    /// lower name wins.
    pub(crate) fn beats(&mut self, uptime_ms: u32, rival: &ElectionRequest<'_>) -> bool {
        let name = to_netbios_name(rival.name, Suffix::WORKSTATION);
        let beats = (VERSION, self.criteria(), uptime_ms, Reverse(self.host.name))
            > (rival.version, rival.criteria, rival.uptime_ms, Reverse(name));
        let ground = match (self.criteria().0, rival.criteria.0) {
            (own, other) if own != other => ElectionGround::Criteria(own, other),
            _ if uptime_ms != rival.uptime_ms => ElectionGround::Uptime(uptime_ms, rival.uptime_ms),
            _ => ElectionGround::Name,
        };
        // Do not report frames that merely force an election, or that outrank a browser that is not
        // a candidate.
        let takes_part =
            beats || self.is_master() || self.own.election.candidacy != Candidacy::Idle;
        if rival.criteria.0 != 0 && takes_part {
            let step = if beats { ElectionStep::Outranks } else { ElectionStep::Outranked };
            self.observe(BrowserObservation::Contest(step(name, ground)));
        }
        beats
    }

    pub(crate) fn send_candidacy(&mut self, criteria: Criteria, uptime_ms: u32) {
        let name = self.host.name;
        let in_seconds = self.profile.has_injected_bug(InjectedBug::UptimeInSeconds);
        let uptime_ms = if in_seconds { uptime_ms / 1000 } else { uptime_ms };
        let frame =
            ElectionRequest { version: VERSION, criteria, uptime_ms, unused: 0, name: name.base() };
        self.tell_browsers(BrowseFrame::RequestElection(frame));
    }

    /// Returns the uptime that this browser states in the current election, in milliseconds.
    ///
    /// The uptime is sampled at the first frame of the election and then stays fixed, as seen in
    /// network captures. All candidates therefore compare their uptimes at the same instant.
    fn round_uptime(&mut self) -> u32 {
        let ElectionState { uptime_ms: uptime, over_at: over, .. } = &mut self.own.election;
        if self.clock >= *over {
            *uptime = (self.clock.since(self.host.booted).nanos() / 1_000_000) as u32;
        }
        *over = self.clock + ROUND_GAP;
        *uptime
    }

    /// Returns `true` if, as far as this browser knows, an election is in progress.
    pub(crate) fn is_electing(&self) -> bool {
        let election = &self.own.election;
        election.candidacy != Candidacy::Idle
            || election.claims.is_some()
            || self.clock < election.over_at
    }

    fn role_delay(&mut self) -> SimDuration {
        let leads = self.is_master() || self.is_primary() || self.own.election.claims.is_some();
        self.random_duration(match self.own.role {
            _ if leads => self.profile.master_delay,
            BrowserRole::Backup => self.profile.backup_delay,
            _ => self.profile.potential_delay,
        })
    }

    /// Forces an election in `domain` by broadcasting a frame that cannot win.
    pub(crate) fn force_election(&mut self, domain: NetbiosName, cause: ElectionCause) {
        self.observe(if domain == self.host.domain {
            BrowserObservation::Election(cause)
        } else {
            BrowserObservation::ForeignElection(domain)
        });
        let own = self.host.name;
        let name = if self.profile.nmbd { &[] } else { own.base() };
        let frame = ElectionRequest { name, ..ElectionRequest::default() };
        let to = domain.with_suffix(Suffix::BROWSER_ELECTIONS);
        self.broadcast(to, BrowseFrame::RequestElection(frame));
        if domain == self.host.domain {
            self.on_election_request(&frame);
        }
    }

    /// Starts an election as a candidate, unless this browser is already in one.
    pub(crate) fn call_election(&mut self, cause: ElectionCause) {
        if self.own.election.candidacy != Candidacy::Idle {
            return;
        }
        self.observe(BrowserObservation::Election(cause));
        if let Some(nmbd) = &mut self.own.nmbd {
            nmbd.needs_election = true;
            return;
        }
        self.become_candidate();
        if self.profile.opens_with_empty_frame {
            self.send_candidacy(Criteria(0), 0);
        } else if self.profile.elects_by_seconds {
            self.election_timer();
        }
    }

    fn become_candidate(&mut self) {
        if self.own.election.candidacy == Candidacy::Idle {
            self.own.election.frames = 0;
        }
        self.own.election.candidacy = Candidacy::Running(0);
        self.end_search();
        let delay = self.role_delay();
        self.set(Timer::Election, delay);
    }

    pub(crate) fn on_election_request(&mut self, rival: &ElectionRequest<'_>) {
        if !self.is_browser() || self.own.election.candidacy == Candidacy::Resting {
            return;
        }
        if self.profile.nmbd {
            return self.nmbd_on_election_request(rival);
        }
        let uptime = self.round_uptime();
        let beats = self.beats(uptime, rival);
        match self.own.election.candidacy {
            _ if !beats => self.lose(),
            // Keep the timer if a response is already scheduled or the frame only forces an
            // election. Otherwise clients that keep forcing elections could postpone the result
            // forever.
            Candidacy::Running(sent) if sent == 0 || rival.version == 0 => {}
            _ => self.become_candidate(),
        }
    }

    fn lose(&mut self) {
        self.own.election.candidacy = Candidacy::Resting;
        self.own.election.won_last = false;
        self.set(Timer::Election, REST);
        self.end_search();
        self.step_down();
    }

    pub(crate) fn election_timer(&mut self) {
        // For a loser, the timer only ends the time in which election frames are ignored.
        let Candidacy::Running(sent) = std::mem::take(&mut self.own.election.candidacy) else {
            return;
        };
        if sent == FRAMES_TO_WIN {
            return self.win();
        }
        if self.own.election.frames == FRAMES_MAX {
            self.observe(BrowserObservation::Contest(ElectionStep::GivesUp));
            return self.lose();
        }
        let uptime = self.round_uptime();
        self.send_candidacy(self.criteria(), uptime);
        self.own.election.frames += 1;
        self.own.election.candidacy = Candidacy::Running(sent + 1);
        let wait = match self.profile {
            profile if profile.elects_by_seconds => SECOND,
            _ if sent + 1 == FRAMES_TO_WIN => SimDuration::ZERO,
            profile if profile.winner_slows_down && self.own.election.won_last => SECOND,
            _ => self.role_delay(),
        };
        self.set(Timer::Election, wait);
    }

    /// Asks the holder of the `<1D>` name to announce itself, or calls an election after
    /// `search_tries` attempts.
    pub(crate) fn search(&mut self) {
        if self.profile.nmbd {
            return self.nmbd_search();
        }
        if self.own.election.searches >= self.profile.search_tries {
            self.end_search();
            return self.call_election(ElectionCause::NoMaster);
        }
        self.own.election.searches += 1;
        self.ask_for_announcements(self.group(Suffix::LOCAL_MASTER));
        self.set(Timer::Search, self.profile.search_wait);
    }

    pub(crate) fn end_search(&mut self) {
        if std::mem::take(&mut self.own.election.searches) > 0 {
            self.cancel(Timer::Search);
        }
    }
}
