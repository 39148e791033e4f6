//! The timing and election behaviour of Samba's nmbd, as measured on 4.17.
//!
//! nmbd has no timers, only a main loop. The loop iterates when a packet arrives, or after ten
//! seconds (one second while work is pending). Each iteration uses the whole second at which its
//! wait *began* as the current time. Periodic work is therefore late on a quiet subnet, and the
//! uptime in an election frame is stale when a rival compares it with its own current uptime. Equal
//! hosts that started together all conclude that they have won.
//!
//! Idle iterations are computed rather than simulated, and packets for other hosts are ignored
//! until something is due. The methods that need the loop's state do nothing for other browsers, or
//! before nmbd has started.

use super::context::BrowserContext;
use super::state::{Candidacy, Endpoint, NmbdLoop, Pending, Timer};
use crate::machines::io::{BrowserOutput, ElectionCause, ListKind};
use crate::machines::wire::browse::{ElectionRequest, to_netbios_name};
use winstorm_base::{SimDuration, SimTime};
use winstorm_wire::Suffix;
use winstorm_wire::name_calls::NameCall;

const SECOND: SimDuration = SimDuration::from_secs(1);
/// The time for which nmbd's main loop sleeps when it is idle. The value is 10 s plus 0.1 %,
/// because captures show that nmbd oversleeps by that much.
const IDLE_WAIT: SimDuration = SimDuration::from_millis(10_010);
/// The minimum interval between two election frames.
const FRAME_GAP: SimDuration = SimDuration::from_secs(2);
const FRAMES_TO_WIN: u8 = 5;
/// The number of election rivals at which the model treats nmbd's subnet as busy.
///
/// On a quiet subnet, nmbd's election frames carry a slightly outdated uptime, which can cause
/// ties. On a busy subnet they carry the current uptime, because so many real hosts would not stay
/// synchronized. In measurements, three real hosts tied in an election, but sixteen did not.
const BUSY_RIVAL_COUNT: usize = 6;
/// The minimum time from startup until nmbd joins an election, because it needs its `<1E>` name
/// first.
const NAME_REGISTRATION_TIME: SimDuration = SimDuration::from_secs(4);
/// The minimum interval between two writes of `browse.dat`, the file in which nmbd stores its
/// lists.
///
/// The value was inferred from the times at which the file changes.
const FILE_GAP: SimDuration = SimDuration::from_secs(5);
/// How long nmbd keeps waking every second after a query was answered. Inferred like `FILE_GAP`.
const BUSY_AFTER_QUERY: SimDuration = SimDuration::from_secs(2);

fn whole_second(time: SimTime) -> SimTime {
    SimTime(time.0 - time.0 % SECOND.0)
}

impl NmbdLoop {
    pub(crate) fn new(now: SimTime) -> NmbdLoop {
        let second = whole_second(now);
        NmbdLoop { waits_since: now, elections_at: second, file_at: second, ..NmbdLoop::default() }
    }

    /// Advances the model of nmbd's main loop over the idle iterations before `now`.
    ///
    /// Returns the time that nmbd believes it is in the next iteration. This is the time at which
    /// the loop last began to wait, rounded down to a whole second.
    pub(crate) fn catch_up(&mut self, now: SimTime) -> SimTime {
        let idle_iterations = now.since(self.waits_since).0.saturating_sub(1) / IDLE_WAIT.0;
        self.waits_since += IDLE_WAIT * idle_iterations;
        whole_second(self.waits_since)
    }

    fn is_busy(&self, own: &Endpoint) -> bool {
        let election = &own.election;
        self.needs_election
            || self.busy_until.is_some()
            || election.candidacy != Candidacy::Idle
            || election.claims.is_some()
            || !own.pending.is_empty()
    }

    /// Returns the time at which nmbd's main loop next wakes up if no packet arrives.
    pub(crate) fn wait_ends(&self, own: &Endpoint) -> SimTime {
        self.waits_since + if self.is_busy(own) { SECOND } else { IDLE_WAIT }
    }
}

impl BrowserContext<'_> {
    /// Runs the part of an iteration of nmbd's main loop that follows packet handling: elections,
    /// timers and list updates. Because nmbd receives its own broadcasts, the loop iterates again
    /// whenever it has sent one.
    pub(crate) fn nmbd_iterate(&mut self) {
        while self.own.nmbd.is_some() {
            self.nmbd_elect();
            self.act_on_timers();
            self.nmbd_finish_iteration();
            let has_names = self.clock >= whole_second(self.host.booted) + NAME_REGISTRATION_TIME;
            self.clock = whole_second(self.now.time);
            let Some(nmbd) = &mut self.own.nmbd else { return };
            nmbd.waits_since = self.now.time;
            if nmbd.needs_election && has_names && self.own.election.candidacy == Candidacy::Idle {
                nmbd.needs_election = false;
                self.own.election.candidacy = Candidacy::Running(0);
            }
            if !std::mem::take(&mut nmbd.has_broadcast) {
                return;
            }
        }
    }

    /// Runs nmbd's main loop in response to a name service broadcast. The broadcast may be one that
    /// nmbd itself sent.
    pub(crate) fn nmbd_woken(&mut self) {
        self.nmbd_iterate();
        if self.profile.hears_twice {
            self.nmbd_iterate();
        }
    }

    /// Ends an iteration of nmbd's main loop by writing `browse.dat` if a write is due, and then
    /// merging any fetched lists. Clients are served from the file, so they see the fetched entries
    /// only after a later iteration.
    fn nmbd_finish_iteration(&mut self) {
        let Some(nmbd) = &mut self.own.nmbd else { return };
        nmbd.busy_until.take_if(|until| *until <= self.clock);
        let fetched = std::mem::take(&mut nmbd.fetched);
        if self.clock >= nmbd.file_at + FILE_GAP {
            nmbd.file_at = self.clock;
            self.nmbd_write_file();
        }
        for (from, lists) in fetched {
            self.merge_fetched_lists(from, &lists);
        }
    }

    pub(crate) fn nmbd_write_file(&mut self) {
        let Some(nmbd) = self.own.nmbd.as_mut().filter(|nmbd| nmbd.is_file_stale) else { return };
        nmbd.is_file_stale = false;
        let changes = [ListKind::Servers, ListKind::Domains]
            .map(|kind| (kind, nmbd.file[kind as usize].copy_from(&self.own.lists[kind as usize])));
        for (kind, changes) in changes {
            self.report_changes(kind, changes);
        }
    }

    pub(crate) fn nmbd_stay_busy(&mut self) {
        if let Some(nmbd) = &mut self.own.nmbd {
            nmbd.busy_until = Some(whole_second(self.now.time) + BUSY_AFTER_QUERY);
        }
    }

    /// Turns sniffing on while nmbd has work pending, and off otherwise. While sniffing is on,
    /// other hosts' packets wake nmbd's main loop.
    pub(crate) fn nmbd_update_sniffing(&mut self) {
        let is_due = self.own.due().is_some_and(|due| due <= self.now.time);
        let has_work = |nmbd: &NmbdLoop| {
            nmbd.is_file_stale || !nmbd.fetched.is_empty() || nmbd.is_busy(self.own)
        };
        let on = self.own.is_started
            && self.own.nmbd.as_ref().is_some_and(|nmbd| is_due || has_work(nmbd));
        if let Some(nmbd) = self.own.nmbd.as_mut().filter(|nmbd| nmbd.has_work != on) {
            nmbd.has_work = on;
            self.out.push(BrowserOutput::Sniff { adapter: self.own.adapter, on });
        }
    }

    fn uptime_ms(&self, at: SimTime) -> u32 {
        (at.since(whole_second(self.host.booted)).secs() * 1000) as u32
    }

    fn nmbd_elect(&mut self) {
        let (clock, Some(nmbd)) = (self.clock, &mut self.own.nmbd) else { return };
        if clock < nmbd.elections_at + FRAME_GAP {
            return;
        }
        nmbd.elections_at = clock;
        let Candidacy::Running(sent) = self.own.election.candidacy else { return };
        let is_crowded = nmbd.rivals.len() >= BUSY_RIVAL_COUNT;
        let uptime_ms = self.uptime_ms(if is_crowded { self.now.time } else { clock });
        self.send_candidacy(self.criteria(), uptime_ms);
        self.own.election.candidacy = Candidacy::Running(sent + 1);
        if let Some(nmbd) = &mut self.own.nmbd
            && sent + 1 == FRAMES_TO_WIN
        {
            nmbd.has_won = true;
            self.own.election.candidacy = Candidacy::Idle;
            self.win();
        }
    }

    /// Makes nmbd a candidate again after a conflict with another master interrupted its election.
    /// It then needs to send only one more frame to win.
    pub(crate) fn nmbd_resume_election(&mut self) {
        if self.is_browser() {
            self.own.election.candidacy = Candidacy::Running(FRAMES_TO_WIN - 1);
        }
    }

    /// Handles a rival's election request as nmbd does. If the rival is stronger, nmbd withdraws.
    /// If the rival is weaker, nmbd joins the election, or carries on unchanged if it is already a
    /// candidate.
    pub(crate) fn nmbd_on_election_request(&mut self, rival: &ElectionRequest<'_>) {
        let wins = self.beats(self.uptime_ms(self.now.time), rival);
        let Some(nmbd) = &mut self.own.nmbd else { return };
        let name = to_netbios_name(rival.name, Suffix::WORKSTATION);
        if nmbd.rivals.len() < BUSY_RIVAL_COUNT && rival.version > 0 && !nmbd.rivals.contains(&name)
        {
            nmbd.rivals.push(name);
        }
        nmbd.needs_election = wins && self.own.election.candidacy == Candidacy::Idle;
        if !wins {
            self.own.election.candidacy = Candidacy::Idle;
            self.step_down();
        }
    }

    /// Looks up the `<1D>` name. This periodic check is nmbd's only way to notice that the master
    /// is gone.
    pub(crate) fn nmbd_search(&mut self) {
        if let Some(nmbd) = &mut self.own.nmbd {
            nmbd.rivals.clear();
        }
        self.set(Timer::Search, self.profile.master_check);
        if self.is_primary() {
            self.nmbd_update_domain_claim();
        }
        if !self.is_master() {
            self.resolve(self.group(Suffix::LOCAL_MASTER), Pending::MasterCheck);
        }
    }

    /// Claims the `<1B>` name if nmbd is configured as domain master, and otherwise withdraws the
    /// claim. A claim of a name that the host already holds sends no packet.
    pub(crate) fn nmbd_update_domain_claim(&mut self) {
        // The name belongs to the whole host, so one adapter speaks for all.
        let adapter @ 0 = self.own.adapter else { return };
        let name = self.group(Suffix::DOMAIN_MASTER);
        if self.is_primary() {
            self.call(NameCall::Claim { name, group: false, adapter });
        } else {
            self.host.is_refused_domain_name = false;
            self.call(NameCall::Release { name, adapter });
        }
    }

    pub(crate) fn nmbd_found_no_master(&mut self) {
        if self.is_browser() {
            self.call_election(ElectionCause::NoMaster)
        } else {
            self.force_election(self.host.domain, ElectionCause::NoMaster)
        }
    }
}
