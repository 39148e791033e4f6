//! The state coverage of a browser: its role against frames and timers.

use super::state::{Candidacy, Endpoint, Timer};
use crate::io::BrowserRole;
use crate::wire::browse::FrameKind;
use winstorm_base::{CellCounts, state_machine};

state_machine! {
    /// The role of the browser of one adapter, and its part in an election.
    static BROWSER = "browser";
    enum State {
        Stopped = "not started",
        NonBrowser = "non-browser",
        Potential = "potential",
        Backup = "backup",
        Candidate = "candidate",
        Claiming = "claiming names",
        Master = "master",
        MasterCandidate = "master in election",
    }
    enum Input {
        Host = "HostAnnouncement",
        LocalMaster = "LocalMasterAnnouncement",
        Domain = "DomainAnnouncement",
        MasterContact = "MasterAnnouncement",
        AnnouncementRequest = "AnnouncementRequest",
        Election = "RequestElection",
        ListRequest = "GetBackupListRequest",
        ListResponse = "GetBackupListResponse",
        BecomeBackup = "BecomeBackup",
        Reset = "ResetStateRequest",
        StartTimer = "start timer",
        ElectionTimer = "election timer",
        SearchTimer = "master search timer",
        AnnounceTimer = "announcement timer",
        DomainTimer = "domain timer",
        PromotionTimer = "promotion timer",
        ExchangeTimer = "list exchange timer",
    }
    impossible {
        (Stopped, input) if input != StartTimer =>
            "Until a browser has started, it discards frames and only its start timer runs.",
        (state, StartTimer) if state != Stopped => "The start timer is set only on a stopped browser.",
    }
}

impl Endpoint {
    pub(super) fn cover_frame(&self, kind: FrameKind, cells: &mut CellCounts) {
        let input = match kind {
            FrameKind::HostAnnouncement | FrameKind::LanManAnnouncement => Input::Host,
            FrameKind::LocalMasterAnnouncement => Input::LocalMaster,
            FrameKind::DomainAnnouncement => Input::Domain,
            FrameKind::MasterAnnouncement => Input::MasterContact,
            FrameKind::AnnouncementRequest => Input::AnnouncementRequest,
            FrameKind::RequestElection => Input::Election,
            FrameKind::GetBackupListRequest => Input::ListRequest,
            FrameKind::GetBackupListResponse => Input::ListResponse,
            FrameKind::BecomeBackup => Input::BecomeBackup,
            FrameKind::ResetState => Input::Reset,
        };
        cells.record(self.covered_state(), input);
    }

    pub(super) fn cover_timer(&self, timer: Timer, cells: &mut CellCounts) {
        let input = match timer {
            Timer::Start => Input::StartTimer,
            Timer::Election => Input::ElectionTimer,
            Timer::Search => Input::SearchTimer,
            Timer::Announce | Timer::AnnounceOnRequest | Timer::Storm => Input::AnnounceTimer,
            Timer::AnnounceDomain => Input::DomainTimer,
            Timer::Promotion => Input::PromotionTimer,
            Timer::Exchange | Timer::ScheduledFetch => Input::ExchangeTimer,
        };
        cells.record(self.covered_state(), input);
    }

    fn covered_state(&self) -> State {
        let is_candidate = matches!(self.election.candidacy, Candidacy::Running(_));
        match self.role {
            _ if !self.is_started => State::Stopped,
            BrowserRole::Master if is_candidate => State::MasterCandidate,
            BrowserRole::Master => State::Master,
            _ if self.election.claims.is_some() => State::Claiming,
            _ if is_candidate => State::Candidate,
            BrowserRole::Backup => State::Backup,
            BrowserRole::Potential => State::Potential,
            BrowserRole::NonBrowser => State::NonBrowser,
        }
    }
}
