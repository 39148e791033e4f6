//! The event loop of the live server. One thread polls every socket, passes inputs to the host, and
//! sends batches of changes to the database thread.
//!
//! Each iteration handles finished commits, a batch of datagrams, streams and deadlines. It then
//! starts one commit for everything that changed, unless a commit is still in progress; in that
//! case the changes join the next commit. In strict mode, the host holds each response until its
//! commit is durable.
//!
//! A change to the loop must keep the following true:
//!
//! - Polling is edge-triggered, and an iteration does a bounded amount of work. A socket therefore
//!   stays marked (`more_datagrams`, `more_connections`, `ready`) until it has nothing left, and
//!   `timeout` does not sleep while any mark is set.
//! - `timeout` knows every deadline. One that it omits can be late by up to `HOUSEKEEPING`.
//! - The host gets its inputs through `LiveEffects::deliver`, which records them for replay.
//! - `effects.now` is a cached time, which `update_clock` refreshes.

mod admin;
mod connections;
mod reload;
mod statics;
mod storage;

use self::storage::StorageState;
use super::clock::RealClock;
use super::log::EventLog;
use super::options::{LiveOptions, OptionLoader, ServeError};
use super::privileges;
use super::startup::{
    NAMES, REPLICATION, SIGNALS, SignalFlags, back_up_restored, create_poll, finish_recording,
    open_store, read_statics, survive_file_size_limit,
};
use crate::database::backups::{check_backup_path, check_not_lost};
use crate::database::commit::Committer;
use crate::database::disk::Disk;
use crate::database::static_files::StaticFiles;
use crate::monitoring::counters::{LiveCounters, log_counters};
use crate::monitoring::hook::Hook;
use crate::monitoring::metrics;
use crate::monitoring::scrape::MetricsPort;
use crate::monitoring::security_log::{SecurityLog, warn_of_open_access};
use crate::network::effects::{DELETIONS_SHOWN, LiveEffects};
use crate::network::flood::RateLimiter;
use crate::network::listeners;
use crate::network::port_watch::PortWatch;
use crate::network::streams::StreamTable;
use crate::options::DEFAULT_RATE;
use crate::takeover;
use mio::event::Event;
use mio::net::TcpListener;
use mio::{Events, Poll, Token, Waker};
use reload::Reloader;
use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use winstorm_base::{Now, SimDuration, SimTime};
use winstorm_netbios::nameserver::{NameHost, Scratch, is_request};
use winstorm_netbios::wins::WinsServer;
use winstorm_wins_common::input::{HostInput, served_host};
use winstorm_wins_common::record::Recorder;
use winstorm_wins_common::settings::Settings;

// `startup` defines the remaining tokens below 4.
const DISK: Token = Token(2);
const METRICS: Token = Token(4);
/// The token of the first stream. Every other token must be lower.
const FIRST_STREAM: usize = 8;

/// Maximum number of datagrams handled per iteration before the disk and the streams are serviced.
const BATCH: usize = 128;
/// Size of the receive buffer, somewhat more than the longest valid name service datagram. Longer
/// datagrams are truncated and therefore malformed.
const DATAGRAM_BYTES: usize = 2048;
/// Maximum number of bytes per read from a stream.
const STREAM_BYTES: usize = 64 << 10;
/// The interval at which the event loop closes stalled streams, writes out the recording, and
/// checks whether the counters are due to be logged.
const HOUSEKEEPING: SimDuration = SimDuration::from_millis(500);
/// Time that a graceful shutdown allows streams to send their remaining bytes.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(200);
/// The maximum number of polls, among which [`DRAIN_TIMEOUT`] is divided.
const DRAIN_POLLS: u32 = 5;

/// Runs the server until SIGINT or SIGTERM, then stops gracefully with all changes durable. Each
/// reload calls `load` for the new options.
///
/// # Errors
///
/// Returns a [`ServeError`] if startup fails or a requested recording or backup cannot be written.
/// A full or failing disk only suspends changes, but is an error if it lasts until the stop.
pub fn serve(options: &LiveOptions, load: OptionLoader) -> Result<(), ServeError> {
    let reloader = Reloader::new(load)
        .map_err(|error| ServeError::System("cannot set up signals and notifications", error))?;
    let mut live = LiveServer::start(&options.clone().effective(), reloader)?;
    let outcome = live.run();
    live.finish(outcome)
}

/// The state of the event loop. The submodules add methods for their subjects.
#[derive(Debug)]
struct LiveServer {
    host: NameHost,
    effects: LiveEffects,
    clock: RealClock,
    poll: Poll,
    listeners: Vec<TcpListener>,
    ports: PortWatch,
    reloader: Reloader,
    metrics: Option<MetricsPort>,
    control: admin::Control,
    signals: SignalFlags,
    rate_limiter: RateLimiter,
    options: LiveOptions,
    /// The error that ended the recording early, if any.
    recording_failed: Option<ServeError>,
    /// The error of the most recent backup, if it failed.
    backup_failed: Option<ServeError>,
    storage: StorageState,
    /// The time at which the counters are next logged, if they are logged periodically.
    next_counters: SimTime,
    next_housekeeping: SimTime,
    /// The time at which the accumulated changes must be committed. Used only in lazy commit mode.
    lazy_due: Option<SimTime>,
    /// Whether the socket may have more datagrams.
    more_datagrams: bool,
    /// Whether the listener may have more connections.
    more_connections: bool,
    /// Slots of the streams that may have more bytes.
    ready: VecDeque<usize>,
    /// The time until which waiting datagrams take precedence over streams.
    datagrams_first_until: SimTime,
    /// The buffer into which datagrams are received.
    datagram: Box<[u8]>,
    /// The buffer into which streams are read.
    chunk: Box<[u8]>,
}

/// Methods for starting the server. The settings are validated, and the files and sockets opened,
/// before the server begins to run.
impl LiveServer {
    /// Opens the files and sockets, and starts the service.
    ///
    /// The order of the steps matters. Privileges are lowered before the static mappings, the hook
    /// and the database are touched, are regained only to bind the ports, and are then given up.
    fn start(options: &LiveOptions, reloader: Reloader) -> Result<LiveServer, ServeError> {
        survive_file_size_limit()?;
        let settings = &options.settings;
        let config = options.config()?;
        privileges::lower(options)?;
        let statics = read_statics(&options.statics, settings.code_page)?;
        let hook = start_hook(options)?;
        check_backup(options)?;

        // Take over only after validation, so that a configuration error cannot first appear once
        // the old server is gone.
        if let Some(old) = options.take_over {
            takeover::prepare(old, options, &config.profile)?;
        }
        let (mut socket, mut listeners) = privileges::as_root(|| listeners::bind(options))?;
        privileges::give_up_root(options)?;

        let disk = Arc::new(Disk::default());
        let (store, recorder) = open_store(options, &config, &disk)?;
        let loaded =
            store.load().map_err(|error| ServeError::Store(options.store.clone(), error))?;
        // Only now is the path known to be a database, and not another program's file.
        privileges::restrict_files(options);
        back_up_restored(options, &store)?;
        let version = config.profile.version;
        let host = served_host(settings, config, loaded)
            .map_err(|source| ServeError::Settings(vec![format!("--name {source}")]))?;

        let system_error = |what| move |error| ServeError::System(what, error);
        let (poll, signals) = create_poll(&mut socket, &mut listeners)
            .map_err(system_error("cannot create an event queue"))?;
        let registry =
            poll.registry().try_clone().map_err(system_error("cannot set up the event queue"))?;
        let waker = Waker::new(poll.registry(), DISK)
            .map_err(system_error("cannot set up the event queue"))?;
        let metrics =
            options.metrics.map(|at| MetricsPort::open(at, &registry, METRICS)).transpose()?;
        let control = admin::Control::open(options, &registry)?;
        let committer = Committer::start(store, disk.clone(), Arc::new(waker))
            .map_err(system_error("cannot start the database thread"))?;

        let mut clock = RealClock::start();
        let now = clock.now();
        let effects = LiveEffects {
            code_page: settings.code_page,
            socket,
            address: settings.listen,
            name_port: settings.name_port,
            replication_port: settings.replication_port,
            scratch: Scratch::default(),
            streams: StreamTable::new(registry, FIRST_STREAM),
            committer,
            recorder,
            counters: LiveCounters::default(),
            events: EventLog::new(version, settings.code_page),
            backup_due: false,
            suspended: None,
            disk_is_slow: false,
            hook,
            security_log: SecurityLog::default(),
            deleted_at_start: Some(0),
            static_refusal: None,
            now,
        };
        let limit = options.flood_limit;
        let mut live = LiveServer {
            host,
            effects,
            clock,
            poll,
            listeners,
            ports: PortWatch::new(options),
            reloader,
            metrics,
            control,
            signals,
            rate_limiter: RateLimiter::new(limit.unwrap_or(DEFAULT_RATE), limit.is_some()),
            options: options.clone(),
            recording_failed: None,
            backup_failed: None,
            storage: StorageState::new(disk, options),
            next_counters: now.time + options.counters_every.unwrap_or(SimDuration::MAX),
            next_housekeeping: now.time + HOUSEKEEPING,
            lazy_due: None,
            more_datagrams: true,
            more_connections: true,
            ready: VecDeque::new(),
            datagrams_first_until: now.time,
            datagram: vec![0; DATAGRAM_BYTES].into(),
            chunk: vec![0; STREAM_BYTES].into(),
        };
        if live.effects.recorder.is_some() {
            live.host.keep_digest();
        }
        live.begin(settings, &statics)?;
        Ok(live)
    }

    /// Starts the WINS service and imports the static mappings.
    ///
    /// Blocks until the server's first reservation of version numbers and the static mappings are
    /// durable, so that no request is handled before then. Does not wait for a failing disk.
    fn begin(&mut self, settings: &Settings, statics: &[Vec<u8>]) -> Result<(), ServeError> {
        self.input(HostInput::Start);
        let deleted = self.effects.deleted_at_start.take().unwrap_or(0);
        if let Some(more @ 1..) = deleted.checked_sub(DELETIONS_SHOWN) {
            tracing::warn!("{more} more dynamic records were deleted (--static-only)");
        }
        self.commit_and_wait()?;
        self.boot_if_due();
        let version = self.wins_server().core().profile.version;
        self.compare_statics_at_start(StaticFiles::parse(&self.options, statics, version))?;
        self.log_start(settings);
        Ok(())
    }

    /// Logs that the server is serving, and warns of questionable settings.
    fn log_start(&self, settings: &Settings) {
        let name = &settings.name;
        let listen = settings.listen;
        let names = settings.name_port;
        let replication = settings.replication_port;
        tracing::info!(
            records = self.wins_server().core().names.len(),
            profile = settings.profile,
            commit = if settings.strict { "strict" } else { "lazy" },
            "serving as {name} at {listen}, UDP port {names} and TCP port {replication}"
        );
        let minimum = self.wins_server().core().profile.update_count_min;
        if let Some(count) = settings.push_after.0.filter(|&count| count < minimum) {
            tracing::warn!(
                "--push-after {count} is below the minimum for this WINS version; using {minimum}"
            );
        }
        for address in &self.options.other_addresses {
            tracing::info!("also listening at {address}");
        }
        warn_of_open_access(&self.options);
    }

    /// Returns the WINS server, which is installed for the whole run.
    fn wins_server(&self) -> &WinsServer {
        self.host.wins().expect("the server is installed at startup and never removed")
    }
}

/// Starts the `--on-change` program, if there is one.
fn start_hook(options: &LiveOptions) -> Result<Option<Hook>, ServeError> {
    let Some(program) = &options.on_change else { return Ok(None) };
    Hook::start(program).map(Some).map_err(|error| ServeError::Hook(program.clone(), error))
}

/// Checks that the `--backup` path is usable, and that the database it belongs to is not lost.
fn check_backup(options: &LiveOptions) -> Result<(), ServeError> {
    let Some(backup) = &options.backup else { return Ok(()) };
    check_backup_path(backup).map_err(|error| ServeError::Backup(backup.clone(), error))?;
    check_not_lost(&options.store, backup, options.settings.restored)
        .map_err(|why| ServeError::Settings(vec![why]))
}

/// The event loop.
impl LiveServer {
    fn run(&mut self) -> Result<(), ServeError> {
        let mut events = Events::with_capacity(256);
        while !self.signals.stop.load(Ordering::Relaxed) {
            let timeout = self.timeout();
            match self.poll.poll(&mut events, Some(timeout)) {
                Ok(()) => {}
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                Err(error) => return Err(ServeError::System("cannot poll the sockets", error)),
            }
            self.update_clock();
            for event in &events {
                self.handle_event(event);
            }
            self.run_iteration()?;
        }
        Ok(())
    }

    /// Notes that a source is ready. Inputs for the host are left to `run_iteration`.
    fn handle_event(&mut self, event: &Event) {
        match event.token() {
            NAMES => self.more_datagrams = true,
            REPLICATION => self.more_connections = true,
            admin::CONTROL => self.control.wake(),
            // Waking up is enough, because every iteration polls for a finished commit.
            DISK => {}
            SIGNALS => self.signals.waker.clear(),
            METRICS => self.answer_scrapes(),
            token => {
                let Some(slot) = self.effects.streams.slot_of(token) else { return };
                if event.is_writable() {
                    self.effects.streams.writable(slot, self.effects.now.time);
                }
                // A write counts too, because reading pauses while a stream has unsent output.
                if !self.ready.contains(&slot) {
                    self.ready.push_back(slot);
                }
            }
        }
    }

    /// Gives each source of work one turn.
    fn run_iteration(&mut self) -> Result<(), ServeError> {
        self.poll_commit()?;
        self.boot_if_due();
        self.receive_datagrams();
        // The host must learn that a stream is connected before it gets the stream's bytes.
        self.deliver_stream_events();
        self.accept_connections();
        self.read_streams();
        if self.host_deadline().is_some_and(|at| at <= self.effects.now.time) {
            self.input(HostInput::Deadline);
        }
        self.deliver_stream_events();
        if self.effects.now.time >= self.next_housekeeping {
            self.housekeeping();
        }
        self.continue_reload();
        // Only one commit runs at a time, so collect one that has finished in the meantime.
        self.poll_commit()?;
        self.serve_control();
        // The commit follows the steps that change records, so that it covers all of them.
        self.commit_if_due();
        self.back_up();
        if self.signals.counters.swap(false, Ordering::Relaxed) {
            self.show_counters();
        }
        Ok(())
    }

    fn update_clock(&mut self) -> Now {
        self.effects.now = self.clock.now();
        self.effects.now
    }

    /// Delivers `input` to the host at the current time.
    fn input(&mut self, input: HostInput<'_>) {
        self.update_clock();
        if let HostInput::BackupDone { ok } = input {
            self.control.backup_ended(ok);
        }
        self.effects.deliver(&mut self.host, input);
    }

    /// Returns the host's next deadline. Deadlines wait while the server is suspended.
    fn host_deadline(&self) -> Option<SimTime> {
        if self.effects.suspended.is_some() { None } else { self.host.next_deadline() }
    }

    /// Returns how long to wait for an event.
    fn timeout(&mut self) -> Duration {
        let has_input = self.more_datagrams || self.more_connections || !self.ready.is_empty();
        if has_input || self.control.is_busy() {
            return Duration::ZERO;
        }
        let deadlines = [self.host_deadline(), self.lazy_due, self.reload_deadline()];
        let at = deadlines.into_iter().flatten().fold(self.next_housekeeping, SimTime::min);
        Duration::from_nanos(at.since(self.update_clock().time).0)
    }

    /// Delivers up to [`BATCH`] datagrams to the host. The clock is read once for the whole batch.
    fn receive_datagrams(&mut self) {
        if !self.more_datagrams {
            return;
        }
        let now = self.update_clock();
        for _ in 0..BATCH {
            let (length, from) = match self.effects.socket.recv_from(&mut self.datagram) {
                Ok((length, SocketAddr::V4(from))) => (length, from),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    self.more_datagrams = false;
                    break;
                }
                // Other errors, such as an ICMP error for an earlier datagram, are transient.
                _ => continue,
            };
            self.effects.counters.received += 1;
            let bytes = &self.datagram[..length];
            // Other senders cause challenges, so the responses must not count against the holder.
            let is_exempt =
                !is_request(bytes) && self.wins_server().ends_challenge(*from.ip(), bytes);
            if !is_exempt && !self.rate_limiter.admits(*from.ip(), now.time) {
                self.effects.counters.flood_drops += 1;
                tracing::warn!(
                    peer = %from.ip(),
                    "dropped requests from an address that exceeded the rate limit"
                );
                continue;
            }
            self.effects.deliver(&mut self.host, HostInput::Datagram { from, bytes });
        }
    }

    /// Delivers pending stream events to the host. Handling one event may produce more.
    fn deliver_stream_events(&mut self) {
        while !self.effects.streams.pending_events.is_empty() {
            for event in std::mem::take(&mut self.effects.streams.pending_events) {
                self.input(event);
            }
        }
    }

    fn housekeeping(&mut self) {
        let now = self.effects.now.time;
        self.next_housekeeping = now + HOUSEKEEPING;
        self.maintain_connections();
        self.ports.check(now);
        self.check_recording();
        self.clock.log_jump();
        if let Some(every) = self.options.counters_every
            && now >= self.next_counters
        {
            self.next_counters = now + every;
            self.show_counters();
        }
    }

    /// Writes out the recording, and logs a write failure once. The recording then ends, but the
    /// service continues.
    fn check_recording(&mut self) {
        if let Some(recorder) = &mut self.effects.recorder {
            recorder.flush();
        }
        if let Some(Recorder { path, failed: Some(error), .. }) = &self.effects.recorder
            && self.recording_failed.is_none()
        {
            let copy = io::Error::new(error.kind(), error.to_string());
            self.recording_failed = Some(ServeError::Record(path.clone(), copy));
            tracing::error!("--record {}: {error}; recording has stopped", path.display());
        }
    }

    fn answer_scrapes(&mut self) {
        let health = self.health();
        let (Some(port), Some(wins)) = (&mut self.metrics, self.host.wins()) else { return };
        let LiveEffects { counters, now, .. } = &self.effects;
        let page = || metrics::exposition(counters, &health, wins, *now);
        port.serve_ready(self.poll.registry(), &health.problems, page);
    }

    fn show_counters(&self) {
        let LiveEffects { counters, streams, now, .. } = &self.effects;
        let waiting = self.host.answers_waiting();
        log_counters(counters, self.wins_server(), streams.len(), waiting, now.time);
    }
}

/// Shutdown.
impl LiveServer {
    /// Stops the service, writing all changes to disk and closing the streams.
    ///
    /// `outcome` is that of the event loop. If it is an error, the host gets no further input. Of
    /// several errors, the first in this order is returned: the loop's, the database's, the
    /// recording's, the backup's.
    fn finish(mut self, outcome: Result<(), ServeError>) -> Result<(), ServeError> {
        if let Some(notifier) = &self.reloader.notifier {
            notifier.stopping();
        }
        self.control.close();
        let outcome = outcome.and_then(|()| {
            tracing::info!("stopping");
            self.input(HostInput::Stop);
            self.deliver_stream_events();
            self.commit_and_wait()?;
            self.finish_backups();
            Ok(())
        });
        self.drain_streams();
        if let Some(hook) = self.effects.hook.take() {
            let dropped = hook.finish();
            self.effects.counters.hooks_lost += dropped;
            if dropped > 0 {
                tracing::warn!(
                    dropped,
                    "the server is stopping, so the --on-change program did not process all changes"
                );
            }
        }
        // The final counters were not explicitly requested, so omit them if only warnings are
        // logged.
        if tracing::enabled!(tracing::Level::INFO) {
            self.show_counters();
        }
        let outcome = outcome.and(self.close_store());
        let recorded = match (self.recording_failed, &outcome) {
            (Some(error), _) => Err(error),
            (None, Ok(())) => {
                finish_recording(self.effects.recorder, self.host.digest(), &self.options.store)
            }
            (None, Err(_)) => Ok(()),
        };
        match &outcome {
            Ok(()) => tracing::info!("stopped; all changes are saved"),
            Err(error) => tracing::error!("stopped: {error}"),
        }
        // A requested recording or backup that failed must be reflected in the exit code.
        outcome.and(recorded).and(self.backup_failed.map_or(Ok(()), Err))
    }

    /// Lets closed streams send their remaining bytes.
    fn drain_streams(&mut self) {
        let mut events = Events::with_capacity(64);
        for _ in 0..DRAIN_POLLS {
            if self.effects.streams.is_empty() {
                return;
            }
            // If polling fails, the unsent bytes are dropped, as they are after the timeout.
            let _ = self.poll.poll(&mut events, Some(DRAIN_TIMEOUT / DRAIN_POLLS));
            self.update_clock();
            for event in &events {
                if let Some(slot) = self.effects.streams.slot_of(event.token()) {
                    self.effects.streams.writable(slot, self.effects.now.time);
                }
            }
        }
    }
}
