//! The WINS server state machine, which dispatches each input to the module that handles it.

use super::core::{Core, Ctx};
use super::counters::Counters;
use super::events::WinsEvent;
use super::injected_bugs::WinsInjectedBug;
use super::io::{
    BackupReason, EventSubject, Observation, OperatorAction, RequestKind, WinsInput, WinsOutput,
};
use super::maintenance::backup::Backups;
use super::maintenance::scavenge::Scavenger;
use super::maintenance::schedule::Schedule;
use super::mapping::StaticMapping;
use super::masters::DomainMasters;
use super::names::{NameTable, RecordPool};
use super::partners::{Partner, list_prevents_start};
use super::profile::WinsProfile;
use super::record::{NameRecord, Owner, VersionId, is_host_address};
use super::replication::Replication;
use super::requests::exchanges::Challenges;
use super::requests::reply::{Arrival, NameRequest, too_many_addresses};
use super::security::policy::ChangeSource;
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Machine, Now, Outbox, RngStream, SimTime, TimerPhase, earliest};
use winstorm_wire::name_service::{NamePacket, Opcode};
use winstorm_wire::{CodePage, NetbiosName, ScopeId};

/// The configuration of a WINS server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WinsConfig {
    /// The server's IP address, which is the owner of all names registered with it.
    pub address: Ipv4Addr,
    /// Timers, limits and switches.
    pub profile: WinsProfile,
    /// Replication partners.
    pub partners: Vec<Partner>,
}

/// The contents of the store when it was opened.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LoadedStore {
    pub records: Vec<NameRecord>,
    /// The highest version recorded for each other owner ([`super::StoreOp::OwnerMaximum`]).
    pub maxima: Vec<(Owner, VersionId)>,
    /// The highest version ID that the server has reserved for its own records
    /// ([`super::StoreOp::ReserveVersions`]).
    pub reserve: VersionId,
    /// The stored schedule, for [`WinsServer::keep_schedule`].
    pub schedule: Option<Schedule>,
}

/// A WINS server.
///
/// The server sets deadlines for scavenging passes and chunks, challenge and release demand
/// timeouts, backups, and replication.
#[derive(Clone, Debug)]
pub struct WinsServer {
    pub(super) core: Core,
    pub(super) replication: Replication,
    pub(super) challenges: Challenges,
    scavenger: Scavenger,
    masters: DomainMasters,
    backups: Backups,
    /// Static mappings that cannot be entered until more version IDs are available, oldest first.
    pub(super) statics: VecDeque<StaticMapping>,
    /// The code page in which imported LMHOSTS files are read.
    pub code_page: CodePage,
    running: bool,
    /// The result of [`WinsServer::find_background_deadline`], which is asked for after every
    /// packet but changes rarely.
    background_deadline: Option<SimTime>,
}

impl WinsServer {
    /// Creates a stopped server with an empty database. `rng` is the server's random stream
    /// (`host/NAME/wins`).
    pub fn new(config: WinsConfig, rng: RngStream) -> WinsServer {
        WinsServer {
            core: Core::new(config.address, config.profile, rng),
            replication: Replication::new(config.partners),
            challenges: Challenges::default(),
            scavenger: Scavenger::default(),
            masters: DomainMasters::default(),
            backups: Backups::default(),
            statics: VecDeque::new(),
            code_page: CodePage::DEFAULT,
            running: false,
            background_deadline: None,
        }
    }

    /// Stores records in `pool`, where they are shared with other servers. Call this before
    /// [`WinsServer::load`].
    pub fn share_records(&mut self, pool: &RecordPool) {
        self.core.names = std::mem::take(&mut self.core.names).sharing(pool);
    }

    /// Sets the phase of pulls, scavenging, backups and announcements for the next
    /// [`WinsInput::Start`]. By default, each of these timers first waits for a full period.
    pub fn set_timer_phase(&mut self, phase: TimerPhase) {
        self.core.timer_phase = phase;
    }

    /// Makes the server hold each response to a pull until the driver has spent simulated processor time
    /// on it. See [`WinsOutput::ProcessRecords`].
    pub fn charge_for_records(&mut self) {
        self.replication.charges_for_records = true;
    }

    /// Makes the server keep its [`Schedule`] in the database. `stored` is the schedule that the
    /// database holds, if any. Call this before [`WinsInput::Start`].
    pub fn keep_schedule(&mut self, stored: Option<Schedule>) {
        // Startup moves times in the future back to the present.
        self.core.schedule = Some(stored.unwrap_or(Schedule::from_numbers([u64::MAX; 3])));
    }

    /// Makes the server emit [`WinsOutput::Undo`] for every subsequent change to a record.
    pub fn enable_undo(&mut self) {
        self.core.emits_undo = true;
    }

    /// Consumes the server and returns its name table.
    pub fn into_names(self) -> NameTable {
        self.core.names
    }

    /// Fills the name table from the store. Call this once, before [`WinsInput::Start`].
    ///
    /// The version counter starts above the reserved block, so that versions lost in a power cut
    /// are never reused. Samba's domain controller continues from its stored counter instead.
    pub fn load(&mut self, loaded: LoadedStore) {
        for mut record in loaded.records {
            if self.core.profile.version == super::WinsVersion::Nmbd {
                // nmbd stores no owners, so its records stay its own when its address changes.
                record.owner = self.core.own;
                for member in record.members.iter_mut() {
                    member.owner = self.core.own;
                }
            }
            self.core.names.put(record);
        }
        // Take the maxima from the store rather than from the records: a power cut during a pull
        // leaves records whose predecessors never arrived, and those must be requested again.
        self.core.names.set_maxima(self.core.own, &loaded.maxima);
        let own = self.core.names.maximum(self.core.own);
        let start = VersionId(self.core.profile.version_start);
        let forgets =
            self.core.profile.injected_bugs.contains(&WinsInjectedBug::ForgetsVersionCounter);
        let reserve = if forgets {
            VersionId::ZERO
        } else if self.core.has_exact_counter() {
            let stored = loaded.maxima.iter().find(|(owner, _)| *owner == self.core.own);
            stored.map_or(VersionId::ZERO, |&(_, version)| version)
        } else {
            loaded.reserve
        };
        self.core.start_versions_after(reserve.max(own).max(start));
    }

    /// Returns the state that all parts of the server share, for inspection.
    pub fn core(&self) -> &Core {
        &self.core
    }

    /// Returns the replication state, for inspection.
    pub fn replication(&self) -> &Replication {
        &self.replication
    }

    /// Returns every active `<1B>` name in `scope` with its holder's address. The list is at most
    /// three minutes old.
    pub fn domain_masters(&mut self, scope: &ScopeId, now: Now) -> &[(NetbiosName, Ipv4Addr)] {
        self.masters.at(&self.core, scope, now)
    }

    /// Returns the number of challenges in progress.
    pub fn challenges_in_progress(&self) -> usize {
        self.challenges.len()
    }

    /// Returns `true` if the service has been started and has not stopped since.
    pub fn is_running(&self) -> bool {
        self.running
    }

    /// Returns the statistics collected since the service started.
    pub fn counters(&self) -> &Counters {
        &self.core.counters
    }

    fn start(&mut self, now: Now, out: &mut Outbox<WinsOutput>) {
        if list_prevents_start(&self.core.profile) {
            return self.core.log(WinsEvent::ShuttingDown, out);
        }
        self.running = true;
        self.core.started = now.time;
        self.core.counters = Counters::default();
        self.core.counters.last.initialisation = Some(now.wall);
        self.fit_intervals(out);
        let pulls = self.replication.partners().iter().any(|partner| partner.pull.is_some());
        self.core.paused = self.core.profile.pause_until_replicated && pulls;
        self.core.start_store();
        self.core.count_stored_records();
        self.core.purge_forbidden(out);
        if self.core.schedule.is_some() {
            // A real server must not keep its clients waiting when the first record expires.
            self.core.names.index_stamps();
        }
        let ctx = &mut Ctx { core: &mut self.core, now, out };
        ctx.resume_schedule();
        self.scavenger.start(ctx);
        self.backups.start(ctx);
        self.check_own_address(out);
        self.replication.start(&mut Ctx { core: &mut self.core, now, out });
    }

    /// Raises the server's extinction interval and extinction timeout if they are too short for its
    /// other intervals, including the partners' pull intervals. Logs each adjustment (events 4150
    /// and 4151).
    fn fit_intervals(&mut self, out: &mut Outbox<WinsOutput>) {
        let pulls = self.replication.partners().iter().filter_map(|p| p.pull.as_ref());
        let longest = pulls.filter_map(|pull| pull.interval).max().unwrap_or_default();
        let (profile, events) = self.core.profile.clone().fitted(longest);
        self.core.profile = profile;
        for event in events {
            self.core.log(event, out);
        }
        if self.core.profile.fit_check_maximum() {
            self.core.log(WinsEvent::CheckMaximumAdjusted, out);
        }
    }

    /// Logs an event if the server's own IP address is not a valid host address.
    ///
    /// On Windows, WINS can take such an address from an unconfigured adapter or a remote access
    /// (RAS) wrapper. The server's records then name an owner that no other server can reach
    /// (Q156204).
    fn check_own_address(&self, out: &mut Outbox<WinsOutput>) {
        let address = self.core.own.address();
        if !is_host_address(address) {
            self.core.log_about(WinsEvent::WrongOwnAddress, EventSubject::peer(address), out);
        }
    }

    /// Stops the service. A final backup is made only if `may_back_up` is `true`.
    fn stop(&mut self, may_back_up: bool, now: Now, out: &mut Outbox<WinsOutput>) {
        let ctx = &mut Ctx { core: &mut self.core, now, out };
        self.replication.stop(ctx);
        self.backups.stop(may_back_up, ctx);
        self.challenges.clear();
        self.scavenger = Scavenger::default();
        self.statics.clear();
        self.core.postponed.clear();
        self.core.timer_phase = TimerPhase::ZERO;
        self.core.challenges_wanted.clear();
        self.core.demands_wanted.clear();
        self.core.verifications_wanted.clear();
        self.core.log(WinsEvent::ShuttingDown, out);
        self.running = false;
    }

    /// Handles a datagram received on port 137.
    fn on_datagram(
        &mut self,
        from: SocketAddrV4,
        bytes: &[u8],
        arrival: Arrival,
        now: Now,
        out: &mut Outbox<WinsOutput>,
    ) {
        match &NamePacket::decode(bytes) {
            Ok(packet) => self.on_packet(from, packet, arrival, now, out),
            Err(_) => self.on_malformed_packet(from, out),
        }
    }

    /// Handles a decoded packet. A name server ignores broadcasts (NG40, "Microsoft WINS Proxy").
    fn on_packet(
        &mut self,
        from: SocketAddrV4,
        packet: &NamePacket<'_>,
        arrival: Arrival,
        now: Now,
        out: &mut Outbox<WinsOutput>,
    ) {
        if packet.flags.is_response() {
            return self.response(packet, from, now, out);
        }
        if packet.flags.broadcast() || self.core.paused {
            return;
        }
        let opcode = packet.flags.opcode();
        // A release must neither overtake the registration that it undoes, nor be overtaken by the
        // next one.
        let core = &mut self.core;
        core.has_postponed_release =
            !core.postponed.is_empty() && (core.has_postponed_release || opcode == Opcode::Release);
        let ctx = &mut Ctx { core: &mut self.core, now, out };
        match (opcode, &packet.question) {
            (Opcode::Query, Some(question)) => self.query(packet, question, from, now, out),
            (Opcode::Unknown(_) | Opcode::Wack, _) => {}
            _ if too_many_addresses(packet) => {
                ctx.log_about(WinsEvent::TooManyAddresses, EventSubject::packet(packet, from));
            }
            _ => match NameRequest::from_packet(packet, from, arrival) {
                None => self.on_malformed_packet(from, out),
                Some(request) => match (ctx.core.access_refusal(&request), arrival) {
                    (Some(reason), _) => ctx.refuse_request(&request, reason),
                    _ if ctx.core.has_postponed_release => ctx.postpone_request(&request),
                    (_, Arrival::Overflow { ttl }) if opcode != Opcode::Release => {
                        ctx.handle_burst_request(request, ttl);
                    }
                    _ => self.on_request(request, now, out),
                },
            },
        }
    }

    /// Handles a registration, refresh or release request.
    fn on_request(&mut self, request: NameRequest, now: Now, out: &mut Outbox<WinsOutput>) {
        self.core.source = ChangeSource::Client(*request.from.ip());
        let ctx = &mut Ctx { core: &mut self.core, now, out };
        if request.request_kind == RequestKind::Release {
            return ctx.release(request);
        }
        let is_waiting = self.challenges.is_waiting(&request);
        if let Some(request) = ctx.register(request, is_waiting) {
            self.challenge_for(request, now, out);
        }
    }

    /// Handles the requests that were waiting for a version ID, as long as IDs are available.
    fn resume_requests(&mut self, now: Now, out: &mut Outbox<WinsOutput>) {
        while self.core.versions_available() > 0
            && let Some(request) = self.core.postponed.pop_front()
        {
            self.on_request(request, now, out);
        }
    }

    /// Logs and drops a malformed packet.
    fn on_malformed_packet(&mut self, from: SocketAddrV4, out: &mut Outbox<WinsOutput>) {
        self.core.log_about(WinsEvent::MalformedPacket, EventSubject::peer(*from.ip()), out);
    }

    fn operate(&mut self, action: OperatorAction, now: Now, out: &mut Outbox<WinsOutput>) {
        self.core.source = ChangeSource::Administrator;
        let replication = &mut self.replication;
        let ctx = &mut Ctx { core: &mut self.core, now, out };
        match action {
            OperatorAction::AddStatic(mapping) => self.statics.push_back(mapping),
            OperatorAction::DeleteRecord { name, scope } => {
                self.core.delete(&name, &scope, out);
            }
            OperatorAction::TombstoneRecord { name, scope } => ctx.tombstone(&name, &scope),
            OperatorAction::DeleteOwner { owner } => ctx.delete_owner(Owner(owner)),
            OperatorAction::PutRecord(record) => ctx.put_record(record),
            OperatorAction::RestoreRecord(record) => ctx.restore_record(*record),
            OperatorAction::RaiseVersion { owner, version } => ctx.raise_version(owner, version),
            OperatorAction::ImportLmhosts { text } => self.import_lmhosts(&text, out),
            OperatorAction::PullNow { partner } => replication.pull_now(partner, ctx),
            OperatorAction::PushNow { partner, propagate } => {
                replication.push_now(partner, propagate, ctx)
            }
            OperatorAction::Scavenge { force } => self.scavenger.scavenge_now(force, ctx),
            OperatorAction::VerifyNow => self.scavenger.verify_now(ctx),
            OperatorAction::Backup => self.backups.begin(BackupReason::Operator, ctx),
            OperatorAction::DeleteStaticMember { name, scope, address } => {
                if let Err(error) = ctx.delete_static_member(&name, &scope, address) {
                    ctx.observe(Observation::StaticRefused { error });
                }
            }
            OperatorAction::CheckConsistency => replication.check_now(ctx),
            OperatorAction::SetPartners(partners) => {
                ctx.core.log(WinsEvent::ConfigurationChanged, ctx.out);
                ctx.core.counters.last.initialisation = Some(now.wall);
                replication.set_partners(partners, ctx);
                self.fit_intervals(out);
            }
        }
    }

    /// Applies a new configuration. Replication and backups keep their schedules unless their own
    /// settings have changed.
    fn reconfigure(
        &mut self,
        profile: &WinsProfile,
        partners: &[Partner],
        now: Now,
        out: &mut Outbox<WinsOutput>,
    ) {
        let old = std::mem::replace(&mut self.core.profile, profile.clone());
        // Setting the partners also closes the associations of servers that are not partners.
        if partners != self.replication.partners()
            || profile.only_configured_partners != old.only_configured_partners
        {
            self.operate(OperatorAction::SetPartners(partners.to_vec()), now, out);
        } else {
            self.fit_intervals(out);
        }
        if profile.backup != old.backup {
            self.backups.reschedule(&self.core, now);
        }
        self.scavenger.reschedule(&self.core, now);
    }

    /// Returns `false` if [`WinsServer::run_deferred_work`] has nothing to do.
    fn has_deferred_work(&self) -> bool {
        let core = &self.core;
        core.needs_reservation()
            || !self.statics.is_empty()
            || !core.postponed.is_empty()
            || !core.challenges_wanted.is_empty()
            || !core.demands_wanted.is_empty()
            || self.replication.has_deferred_work(core)
    }

    /// Returns the earliest deadline of scavenging, backups and replication.
    fn find_background_deadline(&self) -> Option<SimTime> {
        earliest(&[
            self.scavenger.next_deadline(),
            self.backups.next_deadline(),
            self.replication.next_deadline(),
        ])
    }

    /// Runs the work that the server's components queued for each other, and reserves more versions
    /// if necessary.
    fn run_deferred_work(&mut self, now: Now, out: &mut Outbox<WinsOutput>) {
        self.core.reserve_versions(out);
        self.enter_statics(now, out);
        self.resume_requests(now, out);
        self.begin_wanted(now, out);
        self.replication.after_input(&mut Ctx { core: &mut self.core, now, out });
        self.core.reserve_versions(out);
        self.background_deadline = self.find_background_deadline();
    }

    /// Returns the source of random numbers, which a copy for another run must replace.
    pub fn rng_mut(&mut self) -> &mut RngStream {
        &mut self.core.rng
    }
}

impl Machine for WinsServer {
    type Input<'a> = WinsInput<'a>;
    type Output = WinsOutput;

    fn handle(&mut self, input: WinsInput<'_>, now: Now, out: &mut Outbox<WinsOutput>) {
        if !self.running && !matches!(input, WinsInput::Start) {
            return;
        }
        if self.running {
            // The policy may have been replaced since the last input.
            self.core.purge_forbidden(out);
        }
        // These inputs affect scavenging, backups and replication only through deferred work.
        let is_routine = matches!(
            input,
            WinsInput::Datagram { .. }
                | WinsInput::Decoded { .. }
                | WinsInput::Overflow { .. }
                | WinsInput::Acknowledged { .. }
                | WinsInput::Durable { .. }
        );
        let replication = &mut self.replication;
        let ctx = &mut Ctx { core: &mut self.core, now, out };
        match input {
            WinsInput::Start if self.running => {}
            WinsInput::Start => self.start(now, out),
            WinsInput::Stop => return self.stop(true, now, out),
            WinsInput::ShutDown => return self.stop(false, now, out),
            WinsInput::Datagram { from, bytes } => {
                self.on_datagram(from, bytes, Arrival::InTurn, now, out)
            }
            WinsInput::Decoded { from, packet } => {
                self.on_packet(from, packet, Arrival::InTurn, now, out)
            }
            WinsInput::Overflow { from, bytes, ttl } => {
                self.on_datagram(from, bytes, Arrival::Overflow { ttl }, now, out);
            }
            WinsInput::Acknowledged { from, bytes } => {
                self.on_datagram(from, bytes, Arrival::Acknowledged, now, out);
            }
            WinsInput::StreamOpened { stream, peer } => {
                replication.stream_opened(stream, peer, ctx)
            }
            WinsInput::StreamConnected { stream } => replication.stream_connected(stream, ctx),
            WinsInput::StreamData { stream, bytes } => replication.stream_data(stream, bytes, ctx),
            WinsInput::StreamClosed { stream, reason } => {
                replication.stream_closed(stream, reason, ctx);
            }
            WinsInput::RecordsProcessed => replication.store_response(ctx),
            WinsInput::Discovery { bytes, .. } => replication.on_discovery_datagram(bytes, ctx),
            WinsInput::Durable { ticket } => self.core.durable(ticket),
            WinsInput::BackupDone { ok } => self.backups.done(ok, ctx),
            WinsInput::Operator(action) => self.operate(action, now, out),
            WinsInput::Reconfigure { profile, partners } => {
                self.reconfigure(profile, partners, now, out)
            }
        }
        if self.running && (!is_routine || self.has_deferred_work()) {
            self.run_deferred_work(now, out);
        }
    }

    fn on_deadline(&mut self, now: Now, out: &mut Outbox<WinsOutput>) {
        if !self.running {
            return;
        }
        self.challenge_deadlines(now, out);
        self.core.source = ChangeSource::Maintenance;
        let ctx = &mut Ctx { core: &mut self.core, now, out };
        self.scavenger.on_deadline(ctx);
        self.backups.on_deadline(ctx);
        if self.replication.next_deadline().is_some_and(|at| at <= now.time) {
            self.replication.on_deadline(ctx);
        }
        self.run_deferred_work(now, out);
    }

    #[inline]
    fn next_deadline(&self) -> Option<SimTime> {
        if !self.running {
            return None;
        }
        #[cfg(test)]
        assert_eq!(self.background_deadline, self.find_background_deadline());
        earliest(&[self.challenges.next_deadline(), self.background_deadline])
    }
}
