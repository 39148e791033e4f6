//! Performs the outputs of a served host: sends datagrams, opens and closes streams, batches
//! changes for the disk, and updates the counters and the log.

use super::listeners::NameSockets;
use super::streams::StreamTable;
use crate::database::commit::Committer;
use crate::log::{BULK, EventLog};
use crate::monitoring::counters::LiveCounters;
use crate::monitoring::hook::{Hook, HookCall};
use crate::monitoring::security_log::SecurityLog;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use winstorm_base::figures::pluralize;
use winstorm_base::{Now, Outbox};
use winstorm_netbios::nameserver::{Effects, NameHost, RecordTransition, Scratch, is_request};
use winstorm_netbios::wins::{
    BackupReason, CommitMode, NameRecord, Observation, PullKind, StaticError, StoreOp, StreamEnd,
    StreamId, WinsEvent, WinsOutput,
};
use winstorm_netbios::wire::replication::{Message, PACKET_LEN_MAX, ReplicationBody};
use winstorm_wins_common::input::{HostInput, feed};
use winstorm_wins_common::record::{HostOutput, Recorder};
use winstorm_wire::name_service::{NamePacket, Opcode, PORT};
use winstorm_wire::{CodePage, NetbiosName};

/// Maximum number of records logged as deleted at startup. Further records are only counted.
pub(crate) const DELETIONS_SHOWN: usize = 20;
/// An upper bound on the length of a name records request, in bytes. Longer messages need not be
/// decoded to tell that they are something else.
const RECORDS_REQUEST_LEN_MAX: usize = 64;
/// The offset of the scope in an encoded record or key, after the name and the scope's length.
const SCOPE_OFFSET: usize = 17;

/// The I/O resources through which a served host acts.
#[derive(Debug)]
pub(crate) struct LiveEffects {
    /// The code page in which names are logged.
    pub(crate) code_page: CodePage,
    pub(crate) socket: NameSockets,
    pub(crate) address: Ipv4Addr,
    /// The name service port used by this server and its partners.
    pub(crate) name_port: u16,
    pub(crate) replication_port: u16,
    pub(crate) scratch: Scratch,
    pub(crate) streams: StreamTable,
    pub(crate) committer: Committer,
    pub(crate) recorder: Option<Recorder>,
    pub(crate) counters: LiveCounters,
    pub(crate) events: EventLog,
    /// Whether a backup should start as soon as everything stored so far is durable.
    pub(crate) backup_due: bool,
    /// The reason why changes are suspended, if the disk has failed or hangs.
    pub(crate) suspended: Option<String>,
    /// Whether the disk has stalled, but not yet for long enough to suspend changes.
    pub(crate) disk_is_slow: bool,
    /// The `--on-change` program.
    pub(crate) hook: Option<Hook>,
    pub(crate) security_log: SecurityLog,
    /// The number of dynamic records deleted during startup because of `--static-only`. Becomes
    /// `None` once startup is complete.
    pub(crate) deleted_at_start: Option<usize>,
    /// The reason why a static mapping was last refused, for the control socket.
    pub(crate) static_refusal: Option<StaticError>,
    /// The time of the input being processed.
    pub(crate) now: Now,
}

impl LiveEffects {
    /// Delivers an input to the host and records it, if a recording is active.
    pub(crate) fn deliver(&mut self, host: &mut NameHost, input: HostInput<'_>) {
        let Some(input) = self.screen(host, input) else { return };
        if let Some(hook) = &mut self.hook {
            hook.begin_input(host.wins().map_or(0, |wins| wins.core().names.len()));
        }
        feed(host, input, self.now, self);
        if let Some(recorder) = &mut self.recorder {
            recorder.input(&input, self.now, host.digest());
        }
    }

    /// Adds an output to the recording, if one is active.
    fn record(&mut self, output: HostOutput<'_>) {
        if let Some(recorder) = &mut self.recorder {
            recorder.output(output);
        }
    }

    /// Keeps changes from the host while the disk cannot store them. Returns the input to deliver.
    ///
    /// Requests are dropped rather than refused, so that clients turn to their secondary server.
    fn screen<'a>(&mut self, host: &NameHost, input: HostInput<'a>) -> Option<HostInput<'a>> {
        let is_suspended = self.suspended.is_some();
        let refuses = is_suspended || (self.disk_is_slow && is_backlog_full(host));
        match input {
            HostInput::Datagram { bytes, .. }
                if refuses && is_request(bytes) && is_change(bytes) =>
            {
                self.counters.changes_dropped += 1;
                if !is_suspended {
                    tracing::warn!(
                        "dropped a request, because too many changes wait for the disk (--burst-queue)"
                    );
                }
                None
            }
            HostInput::StreamData { stream, .. } if is_suspended => {
                self.streams.close(stream, self.now.time);
                Some(HostInput::StreamClosed { stream, reason: StreamEnd::Local })
            }
            _ => Some(input),
        }
    }

    /// Queues an invocation of the `--on-change` program if `op` is a relevant change.
    fn notify_hook(
        &mut self,
        op: &StoreOp,
        out: &Outbox<WinsOutput>,
        change: Option<RecordTransition>,
    ) {
        let Some(hook) = &self.hook else { return };
        let call = match *op {
            StoreOp::Put { record } => NameRecord::decode(out.bytes(record))
                .ok()
                .and_then(|record| HookCall::stored(&record, change, self.now.wall)),
            StoreOp::Delete { key } => {
                let name = out.bytes(key).first_chunk::<16>();
                name.and_then(|&name| HookCall::deleted(&NetbiosName::from_bytes(name), change))
            }
            _ => None,
        };
        if call.is_some_and(|call| !hook.enqueue(call)) {
            self.counters.hooks_lost += 1;
            tracing::warn!(
                dropped = self.counters.hooks_lost,
                limit = hook.queued_max(),
                "the queue of the --on-change program is full, so changes were dropped"
            );
        }
    }

    /// Returns a sentence for the server's health if the `--on-change` program has missed changes.
    pub(crate) fn hook_problem(&self) -> Option<String> {
        let lost = self.counters.hooks_lost;
        (lost > 0).then(|| {
            let changes = pluralize(lost, "change");
            format!("the --on-change program has missed {changes}, because its queue was full")
        })
    }
}

/// Returns whether as many changes wait for the disk as `--burst-queue` allows.
fn is_backlog_full(host: &NameHost) -> bool {
    let Some(wins) = host.wins() else { return false };
    let profile = &wins.core().profile;
    let backlog = match profile.commit {
        CommitMode::Strict => host.answers_waiting() as u64,
        // No response waits in this mode.
        CommitMode::Lazy => {
            let unsaved = host.unsaved_operations();
            unsaved.end - unsaved.start
        }
    };
    backlog >= u64::from(profile.burst_queue_size)
}

/// Returns whether `bytes` is a name service packet other than a query or its response.
fn is_change(bytes: &[u8]) -> bool {
    NamePacket::decode(bytes).is_ok_and(|packet| packet.opcode() != Opcode::Query)
}

impl Effects for LiveEffects {
    fn scratch(&mut self) -> &mut Scratch {
        &mut self.scratch
    }

    fn send(&mut self, to: SocketAddrV4, bytes: &[u8]) {
        // A request that arrived before the failure can still end, for example after a challenge.
        if self.suspended.is_some() && !is_request(bytes) && is_change(bytes) {
            return;
        }
        self.record(HostOutput::Datagram { to, bytes });
        // Requests go to the configured name service port; responses go to the requester's port.
        let is_own_request = is_request(bytes) && to.port() == PORT;
        let to =
            SocketAddrV4::new(*to.ip(), if is_own_request { self.name_port } else { to.port() });
        // A full buffer or an unreachable client loses the response, just as the network might.
        // Clients retransmit.
        match self.socket.send_to(bytes, SocketAddr::V4(to)) {
            Ok(_) => self.counters.sent += 1,
            Err(_) => self.counters.send_failures += 1,
        }
    }

    fn connect(&mut self, stream: StreamId, to: SocketAddrV4) {
        self.record(HostOutput::Connect { stream, peer: *to.ip() });
        self.counters.opened += 1;
        let to = SocketAddrV4::new(*to.ip(), self.replication_port);
        self.streams.connect(stream, self.address, to, self.now.time);
    }

    fn stream_send(&mut self, stream: StreamId, bytes: &[u8]) {
        let is_records_request =
            |message: Message| matches!(message.body, ReplicationBody::RecordsRequest(_));
        if bytes.len() <= RECORDS_REQUEST_LEN_MAX
            && Message::decode(bytes).is_ok_and(is_records_request)
        {
            self.streams.expect_long_message(stream);
        }
        self.record(HostOutput::StreamData { stream, bytes });
        self.streams.send(stream, bytes, self.now.time);
    }

    fn stream_close(&mut self, stream: StreamId) {
        self.record(HostOutput::Close { stream });
        self.streams.close(stream, self.now.time);
    }

    fn store(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>, change: Option<RecordTransition>) {
        self.committer.gather(op, out);
        let (StoreOp::Put { record: key } | StoreOp::Delete { key }) = *op else { return };
        let key = out.bytes(key);
        let scope = NameRecord::key_len(key).map_or(&[][..], |end| &key[SCOPE_OFFSET..end]);
        self.security_log.set_scope(scope);
        // The program's arguments have no scope, so the name would look like the unscoped one.
        if scope.is_empty() {
            self.notify_hook(op, out, change);
        }
    }

    fn observe(&mut self, observation: &Observation) {
        self.counters.observe(observation);
        match observation {
            Observation::Logged(event, about) => {
                if *event == WinsEvent::MalformedPacket {
                    self.counters.malformed += 1;
                }
                self.events.write(*event, *about, self.now.time);
            }
            Observation::Pulled { from, owner, records } if owner.address() == self.address => {
                tracing::info!(peer = %from, records, "recovered this server's own records from a partner");
            }
            Observation::PullFailed { partner, kind: PullKind::Verification, error, .. } => {
                tracing::warn!(peer = %partner, "a verification of replicas failed: {error}");
            }
            Observation::PullFailed { partner, error, .. } => {
                tracing::warn!(peer = %partner, "a pull failed: {error}");
            }
            Observation::ResponseTooLong { peer, owner } => tracing::warn!(
                %peer,
                %owner,
                "refused a request for records that exceed the {} MiB of one response; winstorm-wins \
                 then asks for them in parts, but other servers may never get them",
                PACKET_LEN_MAX >> 20
            ),
            Observation::RequestSplit { partner, owner, error } => tracing::info!(
                peer = %partner,
                %owner,
                "asking for the records in parts, as they may not fit in one response: {error}"
            ),
            Observation::Scavenged { released, tombstoned, deleted, verified } => {
                tracing::info!(
                    released,
                    tombstoned,
                    deleted,
                    to_verify = verified,
                    "a scavenging pass has finished"
                );
            }
            Observation::StaticRefused { error } => {
                self.static_refusal = Some(*error);
                let mut error = error.to_string();
                self.code_page.decode_escapes(&mut error);
                tracing::warn!(target: BULK, "static mapping: {error}");
            }
            Observation::NameBlocked { name, from } => {
                if let Some(deleted) = &mut self.deleted_at_start {
                    *deleted += 1;
                    if *deleted <= DELETIONS_SHOWN {
                        tracing::warn!(
                            target: BULK,
                            %name,
                            address = %from,
                            "a dynamic record was deleted: this name needs a static mapping (--static-only)"
                        );
                    }
                } else {
                    tracing::warn!(
                        %name,
                        peer = %from,
                        "a dynamic record was rejected: this name needs a static mapping (--static-only)"
                    );
                }
            }
            Observation::StaticsKept { from } => {
                tracing::info!(
                    peer = %from,
                    "a server that is not a partner pulled records; static mappings were not sent"
                );
            }
            Observation::SambaRecognized { partner } => {
                tracing::info!(
                    peer = %partner,
                    "static mappings are withheld from this partner, because Samba cannot store them"
                );
            }
            Observation::LimitReached(limit) => {
                tracing::warn!("the server has reached {limit}: {}", limit.effect);
            }
            _ => self.security_log.write(observation, self.code_page, self.now.time),
        }
    }

    fn backup(&mut self, _reason: BackupReason) {
        self.backup_due = true;
    }

    fn queue_full(&mut self) {
        self.counters.changes_dropped += 1;
        tracing::warn!("dropped a registration, because the queue for the disk is full");
    }

    fn host_answered(&mut self) {
        self.counters.host_answers += 1;
    }

    fn host_defended(&mut self) {
        self.counters.defended += 1;
    }
}
