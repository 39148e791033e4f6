//! The WINS server as a machine: every input goes to the file that knows its rules.

use super::backup::Backups;
use super::core::{Core, Ctx};
use super::counters::Counters;
use super::exchanges::Challenges;
use super::io::{
    About, BackupReason, Observation, OperatorAction, WinsEvent, WinsInput, WinsOutput,
};
use super::mapping::StaticMapping;
use super::masters::DomainMasters;
use super::names::{NameTable, RecordPool};
use super::partners::{Partner, list_prevents_start};
use super::planted::WinsMistake;
use super::profile::WinsProfile;
use super::record::{NameRecord, Owner, VersionId, is_a_host};
use super::replication::Replication;
use super::reply::{NameRequest, too_many_addresses};
use super::scavenge::Scavenger;
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Machine, Now, Outbox, SimTime, Stream, earliest};
use winstorm_wire::name_service::{NamePacket, Opcode};
use winstorm_wire::{NetbiosName, ScopeId};

/// What makes one WINS server different from another.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WinsConfig {
    /// Its own address: the owner of what is registered here.
    pub address: Ipv4Addr,
    /// Timers, limits and switches.
    pub profile: WinsProfile,
    /// Replication partners.
    pub partners: Vec<Partner>,
}

/// What the store held when it was opened.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LoadedStore {
    /// All records.
    pub records: Vec<NameRecord>,
    /// Maxima of other owners ([`super::StoreOp::OwnerMaximum`]).
    pub maxima: Vec<(Owner, VersionId)>,
    /// The end of the last reserve ([`super::StoreOp::ReserveVersions`]).
    pub reserve: VersionId,
}

/// A WINS server.
///
/// Its deadlines: the next scavenging pass or chunk, the next challenge or release demand wait, the next
/// backup, and whatever replication waits for.
#[derive(Clone, Debug)]
pub struct WinsServer {
    pub(super) core: Core,
    pub(super) replication: Replication,
    pub(super) challenges: Challenges,
    scavenger: Scavenger,
    masters: DomainMasters,
    backups: Backups,
    /// Static mappings that wait for versions, in order.
    pub(super) statics: VecDeque<StaticMapping>,
    pub(super) chance: Stream,
    running: bool,
}

impl WinsServer {
    /// A stopped server with an empty database. `chance` is its own stream (`host/NAME/wins`).
    pub fn new(config: WinsConfig, chance: Stream) -> WinsServer {
        let mut core = Core::new(config.address, config.profile);
        // A draw of its own, so that the key is as unknown as the seed and the stream goes on as it was.
        core.names = NameTable::keyed(chance.clone().next_u64());
        WinsServer {
            core,
            replication: Replication::new(config.partners),
            challenges: Challenges::default(),
            scavenger: Scavenger::default(),
            masters: DomainMasters::default(),
            backups: Backups::default(),
            statics: VecDeque::new(),
            chance,
            running: false,
        }
    }

    /// Its records are kept once with those of other servers. Before [`WinsServer::load`].
    pub fn share_records(&mut self, pool: &RecordPool) {
        self.core.names = std::mem::take(&mut self.core.names).sharing(pool);
    }

    /// From now on it says how each change of a record is taken back: [`WinsOutput::Undo`].
    pub fn tell_undo(&mut self) {
        self.core.tells_undo = true;
    }

    /// What a server leaves that has ended.
    pub fn into_names(self) -> NameTable {
        self.core.names
    }

    /// Fills the name table with what the store held. Once, before [`WinsInput::Start`].
    ///
    /// The version counter starts above the reserve, so that no version lost to a power cut is used
    /// again.
    pub fn load(&mut self, loaded: LoadedStore) {
        for record in loaded.records {
            self.core.names.put(record);
        }
        // What was pulled is what the store says, not what the records suggest: a power cut in the middle of
        // a pull leaves records whose predecessors never came, and they must be asked for again.
        let own = self.core.own;
        self.core.names.set_maxima(own, &loaded.maxima);
        let own = self.core.names.maximum(self.core.own);
        let start = VersionId(self.core.profile.version_start);
        let forgets = self.core.profile.planted.contains(&WinsMistake::ForgetsVersionCounter);
        let reserve = if forgets { VersionId::ZERO } else { loaded.reserve };
        self.core.start_versions_after(reserve.max(own).max(start));
    }

    /// The shared state, for those who watch.
    pub fn core(&self) -> &Core {
        &self.core
    }

    /// The replication half, for those who watch.
    pub fn replication(&self) -> &Replication {
        &self.replication
    }

    /// Every active 1B name of a scope and the address of its holder, at most three minutes old.
    pub fn domain_masters(&mut self, scope: &ScopeId, now: Now) -> &[(NetbiosName, Ipv4Addr)] {
        self.masters.at(&self.core, scope, now)
    }

    /// Challenges under way.
    pub fn challenges_under_way(&self) -> usize {
        self.challenges.len()
    }

    /// Whether the service is started.
    pub fn is_running(&self) -> bool {
        self.running
    }

    /// What happened since the start, for those who watch.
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
        let profile = &self.core.profile;
        let (pass, cleaning) = (profile.scavenge_period(), profile.verification_interval);
        self.scavenger.start(now.time + pass, now.time + cleaning);
        self.backups.start(&self.core, now);
        self.check_own_address(out);
        self.replication.start(&mut Ctx { core: &mut self.core, now, out });
    }

    /// The intervals are fitted to those of the partners (events 4150, 4151).
    fn fit_intervals(&mut self, out: &mut Outbox<WinsOutput>) {
        let pulls = self.replication.partners().iter().filter_map(|p| p.pull.as_ref());
        let longest = pulls.filter_map(|pull| pull.interval).max().unwrap_or_default();
        let (profile, events) = self.core.profile.clone().fitted(longest);
        self.core.profile = profile;
        events.into_iter().for_each(|event| self.core.log(event, out));
        if self.core.profile.fit_check_maximum() {
            self.core.log(WinsEvent::CheckMaximumAdjusted, out);
        }
    }

    /// An adapter without an address, or that of a RAS wrapper, makes an owner nobody can reach (Q156204).
    fn check_own_address(&self, out: &mut Outbox<WinsOutput>) {
        let address = self.core.own.address();
        if !is_a_host(address) {
            self.core.log_about(WinsEvent::WrongOwnAddress, About::peer(address), out);
        }
    }

    fn stop(&mut self, at_stop: bool, now: Now, out: &mut Outbox<WinsOutput>) {
        let ctx = &mut Ctx { core: &mut self.core, now, out };
        self.replication.stop(ctx);
        self.backups.stop(at_stop, ctx);
        self.challenges.clear();
        self.scavenger.stop();
        self.statics.clear();
        self.core.challenges_wanted.clear();
        self.core.demands_wanted.clear();
        self.core.verifications_wanted.clear();
        self.core.log(WinsEvent::ShuttingDown, out);
        self.running = false;
    }

    /// A datagram to port 137. Broadcasts are not for a name server (NG40 "Microsoft WINS Proxy").
    fn datagram(
        &mut self,
        from: SocketAddrV4,
        bytes: &[u8],
        queued: Option<u32>,
        now: Now,
        out: &mut Outbox<WinsOutput>,
    ) {
        match &NamePacket::decode(bytes) {
            Ok(packet) => self.packet(from, packet, queued, now, out),
            Err(_) => self.malformed(from, out),
        }
    }

    fn packet(
        &mut self,
        from: SocketAddrV4,
        packet: &NamePacket<'_>,
        queued: Option<u32>,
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
        match (opcode, &packet.question) {
            (Opcode::Query, Some(question)) => self.query(packet, question, from, now, out),
            (Opcode::Unknown(_) | Opcode::Wack, _) => {}
            _ if too_many_addresses(packet) => {
                let (name, peer) = (packet.name().map(|(&name, _)| name), Some(*from.ip()));
                self.core.log_about(WinsEvent::TooManyAddresses, About { name, peer }, out);
            }
            _ => match NameRequest::from_packet(packet, from) {
                None => self.malformed(from, out),
                Some(request) if opcode == Opcode::Release => self.core.release(request, now, out),
                Some(request) => match queued {
                    Some(queued) => self.core.overflow(request, queued, out),
                    None => {
                        let waits = self.challenges.is_waiting(&request);
                        if let Some(request) = self.core.register(request, waits, now, out) {
                            self.challenge_for(request, now, out);
                        }
                    }
                },
            },
        }
    }

    /// What cannot be read is logged and falls; before 4.0 SP4 it ends the service (Q155701).
    fn malformed(&mut self, from: SocketAddrV4, out: &mut Outbox<WinsOutput>) {
        self.core.log_about(WinsEvent::MalformedPacket, About::peer(*from.ip()), out);
        if self.core.profile.malformed_stops {
            out.push(WinsOutput::Failed);
            self.running = false;
        }
    }

    fn operator(&mut self, action: OperatorAction, now: Now, out: &mut Outbox<WinsOutput>) {
        let replication = &mut self.replication;
        let ctx = &mut Ctx { core: &mut self.core, now, out };
        match action {
            OperatorAction::AddStatic(mapping) => self.statics.push_back(mapping),
            OperatorAction::DeleteRecord { name, scope } => {
                self.core.delete(&name, &scope, out);
            }
            OperatorAction::TombstoneRecord { name, scope } => {
                self.tombstone(&name, &scope, now, out);
            }
            OperatorAction::DeleteOwner { owner } => self.core.delete_owner(Owner(owner), out),
            OperatorAction::PutRecord(record) => self.core.put_record(record, now, out),
            OperatorAction::ImportLmhosts { text } => self.import_lmhosts(&text, out),
            OperatorAction::PullNow { partner } => replication.pull_now(partner, ctx),
            OperatorAction::PushNow { partner, propagate } => {
                replication.push_now(partner, propagate, ctx)
            }
            OperatorAction::Scavenge { force } => self.scavenger.scavenge_now(force, ctx),
            OperatorAction::VerifyNow => self.scavenger.verify_now(ctx),
            OperatorAction::Backup => self.backups.begin(BackupReason::Operator, ctx),
            OperatorAction::DeleteStaticMember { name, scope, address } => {
                if let Err(error) = self.delete_static_member(&name, &scope, address, out) {
                    self.core.observe(Observation::StaticRefused { error }, out);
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

    /// What the parts left for each other, and the next block of versions.
    fn settle(&mut self, now: Now, out: &mut Outbox<WinsOutput>) {
        self.core.reserve_versions(out);
        self.enter_statics(now, out);
        self.begin_wanted(now, out);
        self.replication.after_input(&mut Ctx { core: &mut self.core, now, out });
        self.core.reserve_versions(out);
    }
}

impl Machine for WinsServer {
    type Input<'a> = WinsInput<'a>;
    type Output = WinsOutput;

    fn handle(&mut self, input: WinsInput<'_>, now: Now, out: &mut Outbox<WinsOutput>) {
        if !self.running && !matches!(input, WinsInput::Start) {
            return;
        }
        let replication = &mut self.replication;
        let ctx = &mut Ctx { core: &mut self.core, now, out };
        match input {
            WinsInput::Start if self.running => {}
            WinsInput::Start => self.start(now, out),
            WinsInput::Stop => return self.stop(true, now, out),
            WinsInput::ShutDown => return self.stop(false, now, out),
            WinsInput::Datagram { from, bytes } => self.datagram(from, bytes, None, now, out),
            WinsInput::Decoded { from, packet } => self.packet(from, packet, None, now, out),
            WinsInput::Overflow { from, bytes, queued } => {
                self.datagram(from, bytes, Some(queued), now, out);
            }
            WinsInput::StreamOpened { stream, peer } => {
                replication.stream_opened(stream, peer, ctx)
            }
            WinsInput::StreamConnected { stream } => replication.stream_connected(stream, ctx),
            WinsInput::StreamData { stream, bytes } => replication.stream_data(stream, bytes, ctx),
            WinsInput::StreamRefused { stream } | WinsInput::StreamClosed { stream } => {
                replication.lose(stream, ctx);
            }
            WinsInput::Discovery { bytes, .. } => replication.discovered(bytes, ctx),
            WinsInput::Durable { ticket } => self.core.durable(ticket),
            WinsInput::BackupDone { ok } => self.backups.done(ok, ctx),
            WinsInput::Operator(action) => self.operator(action, now, out),
        }
        if self.running {
            self.settle(now, out);
        }
    }

    fn on_deadline(&mut self, now: Now, out: &mut Outbox<WinsOutput>) {
        if !self.running {
            return;
        }
        self.challenge_deadlines(now, out);
        let ctx = &mut Ctx { core: &mut self.core, now, out };
        self.scavenger.on_deadline(ctx);
        self.backups.on_deadline(ctx);
        if self.replication.next_deadline().is_some_and(|at| at <= now.time) {
            self.replication.on_deadline(ctx);
        }
        self.settle(now, out);
    }

    fn next_deadline(&self) -> Option<SimTime> {
        if !self.running {
            return None;
        }
        earliest(&[
            self.challenges.next_deadline(),
            self.scavenger.next_deadline(),
            self.backups.next_deadline(),
            self.replication.next_deadline(),
        ])
    }
}
