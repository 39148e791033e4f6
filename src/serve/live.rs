//! The event loop of the live server. One thread polls every socket, passes inputs to the host, and
//! sends batches of changes to the database thread.
//!
//! Each iteration handles finished commits, a batch of datagrams, streams and deadlines. It then
//! starts one commit for everything that changed, unless a commit is still in progress; in that
//! case the changes join the next commit. In strict mode, the host holds each response until its
//! commit is durable.

mod admin;

use super::backups::{check_backup_path, check_not_lost};
use super::clock::RealClock;
use super::commit::Committer;
use super::counters::LiveCounters;
use super::effects::{DELETIONS_SHOWN, LiveEffects};
use super::flood::{DEFAULT_RATE, RateLimiter};
use super::hook::Hook;
use super::input::{HostInput, served_host};
use super::log::{EventLog, LogLimiter};
use super::options::{LiveOptions, ServeError};
use super::record::Recorder;
use super::scrape::MetricsPort;
use super::settings::Settings;
use super::startup::{
    SignalFlags, back_up_restored, create_poll, finish_recording, is_imported, open_store,
    read_statics,
};
use super::streams::StreamTable;
use super::{log, metrics, sockets, takeover};
use mio::net::TcpListener;
use mio::{Events, Poll, Token, Waker};
use std::io::{self, ErrorKind};
use std::net::{SocketAddr, SocketAddrV4};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use winstorm_base::{Now, SimDuration, SimTime};
use winstorm_netbios::nameserver::{LAZY_COMMIT_INTERVAL, NameHost, Scratch};
use winstorm_netbios::wins::{EventSubject, VERSION_RESERVE, WinsEvent, WinsServer};

pub(super) const NAMES: Token = Token(0);
pub(super) const REPLICATION: Token = Token(1);
const DISK: Token = Token(2);
pub(super) const SIGNALS: Token = Token(3);
const METRICS: Token = Token(4);
const FIRST_STREAM: usize = 8;

/// Maximum number of datagrams handled per iteration before the disk and the streams are serviced.
const BATCH: usize = 128;
/// Size of the receive buffer, somewhat more than the longest valid name service datagram. Longer
/// datagrams are truncated and therefore malformed.
const DATAGRAM_BYTES: usize = 2048;
/// Maximum number of bytes per read from a stream.
const STREAM_BYTES: usize = 64 << 10;
/// Maximum number of reads from one stream per iteration.
const STREAM_READS: usize = 16;
/// The interval at which the event loop closes stalled streams and checks whether the counters are
/// due to be logged.
const HOUSEKEEPING: SimDuration = SimDuration::from_secs(1);
/// Time that a graceful shutdown allows streams to send their remaining bytes.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(200);

/// Runs the server until SIGINT or SIGTERM, then stops gracefully with all changes durable.
///
/// # Errors
///
/// Returns a [`ServeError`] if startup fails or a requested recording or backup cannot be written.
/// A database write failure stops the service (Q134958).
pub fn serve(options: &LiveOptions) -> Result<(), ServeError> {
    let mut options = options.clone();
    if options.backup.is_none() {
        options.settings.backup_every_ns = None;
    }
    let Settings { listen, partners, .. } = &mut options.settings;
    partners.extend(options.take_over.filter(|old| old != listen && !partners.contains(old)));
    let mut live = LiveServer::start(&options)?;
    let outcome = live.run();
    live.finish(outcome)
}

#[derive(Debug)]
struct LiveServer {
    host: NameHost,
    effects: LiveEffects,
    clock: RealClock,
    poll: Poll,
    listener: TcpListener,
    metrics: Option<MetricsPort>,
    control: admin::Control,
    signals: SignalFlags,
    rate_limiter: RateLimiter,
    flood_log: LogLimiter,
    stream_log: LogLimiter,
    options: LiveOptions,
    /// The error that ended the recording early, if any.
    recording_failed: Option<ServeError>,
    /// The error of the most recent backup, if it failed.
    backup_failed: Option<ServeError>,
    next_counters: SimTime,
    next_housekeeping: SimTime,
    /// The time at which the accumulated changes must be committed. Used only in lazy commit mode.
    lazy_due: Option<SimTime>,
    /// Whether the socket may have more datagrams.
    more_datagrams: bool,
    /// Whether the listener may have more connections.
    more_connections: bool,
    /// Slots of the streams that may have more bytes.
    ready: Vec<usize>,
    datagram: Box<[u8]>,
    chunk: Box<[u8]>,
}

/// Methods for starting the server. The settings are validated, and the files and sockets opened,
/// before the server begins to run.
impl LiveServer {
    fn start(options: &LiveOptions) -> Result<LiveServer, ServeError> {
        let settings = &options.settings;
        let config = settings.config().map_err(ServeError::Settings)?;
        let statics = read_statics(&options.statics, settings.code_page)?;
        let hook = options.on_change.as_deref().map(Hook::start).transpose().map_err(|error| {
            ServeError::Hook(options.on_change.clone().unwrap_or_default(), error)
        })?;
        if let Some(backup) = &options.backup {
            check_backup_path(backup).map_err(|error| ServeError::Backup(backup.clone(), error))?;
            check_not_lost(&options.store, backup, settings.restored)
                .map_err(|why| ServeError::Settings(vec![why]))?;
        }
        // Take over only after validation, so that a configuration error cannot first appear once
        // the old server is gone.
        if let Some(old) = options.take_over {
            takeover::prepare(old, options, &config.profile)?;
        }
        let [names, partners] = [settings.name_port, settings.replication_port]
            .map(|port| SocketAddrV4::new(settings.listen, port));
        let mut socket = sockets::name_socket(names).map_err(ServeError::Socket)?;
        let mut listener = sockets::replication_socket(partners).map_err(ServeError::Socket)?;
        let (store, recorder) = open_store(options, &config)?;
        let loaded =
            store.load().map_err(|error| ServeError::Store(options.store.clone(), error))?;
        back_up_restored(options, &store)?;
        let version = config.profile.version;
        let host = served_host(settings, config, loaded)
            .map_err(|source| ServeError::Settings(vec![format!("--name {source}")]))?;
        let system_error = |what| move |error| ServeError::System(what, error);
        let (poll, signals) = create_poll(&mut socket, &mut listener)
            .map_err(system_error("cannot create an event queue"))?;
        let registry =
            poll.registry().try_clone().map_err(system_error("cannot set up the event queue"))?;
        let waker = Waker::new(poll.registry(), DISK)
            .map_err(system_error("cannot set up the event queue"))?;
        let metrics =
            options.metrics.map(|at| MetricsPort::open(at, &registry, METRICS)).transpose()?;
        let control = admin::Control::open(options, &registry)?;
        let committer = Committer::start(store, Arc::new(waker))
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
            hook,
            hook_log: LogLimiter::default(),
            statics_log: LogLimiter::default(),
            blocked_log: LogLimiter::default(),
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
            listener,
            metrics,
            control,
            signals,
            rate_limiter: RateLimiter::new(limit.unwrap_or(DEFAULT_RATE), limit.is_some()),
            flood_log: LogLimiter::default(),
            stream_log: LogLimiter::default(),
            options: options.clone(),
            recording_failed: None,
            backup_failed: None,
            next_counters: now.time + options.counters_every.unwrap_or(SimDuration::MAX),
            next_housekeeping: now.time + HOUSEKEEPING,
            lazy_due: None,
            more_datagrams: true,
            more_connections: true,
            ready: Vec::new(),
            datagram: vec![0; DATAGRAM_BYTES].into(),
            chunk: vec![0; STREAM_BYTES].into(),
        };
        if live.effects.recorder.is_some() {
            live.host.keep_digest();
        }
        live.begin(settings, statics)?;
        Ok(live)
    }

    /// Starts the WINS service and imports the static mappings.
    ///
    /// Blocks until the server's first reservation of version numbers and the static mappings are
    /// durable, so that no request is handled before then.
    fn begin(&mut self, settings: &Settings, statics: Vec<Vec<u8>>) -> Result<(), ServeError> {
        self.input(HostInput::Start);
        let deleted = self.effects.deleted_at_start.take().unwrap_or(0);
        if let Some(more @ 1..) = deleted.checked_sub(DELETIONS_SHOWN) {
            tracing::warn!("{more} more dynamic records were deleted (--static-only)");
        }
        self.commit_and_wait()?;
        self.input(HostInput::Boot);
        for text in statics {
            if !is_imported(&text, self.wins_server()) {
                self.input(HostInput::Statics { text: &text });
            }
        }
        self.commit_and_wait()?;
        let (name, listen) = (&settings.name, settings.listen);
        let (names, replication) = (settings.name_port, settings.replication_port);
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
        self.warn_of_statics(settings);
        if !listen.is_loopback() {
            tracing::warn!(
                "{listen} is reachable from other computers; WINS has no authentication, so \
                 anyone who can reach it can register names"
            );
        }
        Ok(())
    }

    /// Returns the WINS server, which is installed for the whole run.
    fn wins_server(&self) -> &WinsServer {
        self.host.wins().expect("the server is installed at startup and never removed")
    }

    /// Logs a warning if static mappings will be replicated to any partner.
    ///
    /// The partner may be Samba. Samba 4.17 was observed to end each pull at a static record, so it
    /// never receives the records that follow.
    fn warn_of_statics(&self, settings: &Settings) {
        let partners = settings.partners.iter().filter(|ip| !settings.only_dynamic.contains(ip));
        let partners: Vec<String> = partners.map(ToString::to_string).collect();
        let names = &self.wins_server().core().names;
        if !partners.is_empty()
            && let Some(name) = names.iter().find(|record| record.is_static()).map(|it| it.name)
        {
            tracing::warn!(
                name = %name.to_string_in(settings.code_page),
                peers = partners.join(" "),
                "static mappings are sent to all of these partners. Samba 4 aborts each pull at \
                 the first static mapping and misses all later records; use --only-dynamic IP for \
                 Samba partners"
            );
        }
    }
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
                match event.token() {
                    NAMES => self.more_datagrams = true,
                    REPLICATION => self.more_connections = true,
                    admin::CONTROL => self.control.wake(),
                    DISK => {}
                    SIGNALS => self.signals.waker.clear(),
                    METRICS => self.answer_scrapes(),
                    token => {
                        let Some(slot) = self.effects.streams.slot_of(token) else { continue };
                        if event.is_writable() {
                            self.effects.streams.writable(slot, self.effects.now.time);
                        }
                        if !self.ready.contains(&slot) {
                            self.ready.push(slot);
                        }
                    }
                }
            }
            self.run_iteration()?;
        }
        Ok(())
    }

    fn run_iteration(&mut self) -> Result<(), ServeError> {
        self.poll_commit(false)?;
        self.receive_datagrams();
        self.deliver_stream_events();
        self.accept_connections();
        self.read_streams();
        if self.host.next_deadline().is_some_and(|at| at <= self.effects.now.time) {
            self.input(HostInput::Deadline);
        }
        self.deliver_stream_events();
        if self.effects.now.time >= self.next_housekeeping {
            self.housekeeping();
        }
        self.poll_commit(false)?;
        self.serve_control();
        self.commit_if_due();
        self.back_up(false);
        if self.signals.counters.swap(false, Ordering::Relaxed) {
            self.show_counters();
        }
        Ok(())
    }

    fn update_clock(&mut self) -> Now {
        self.effects.now = self.clock.now();
        self.effects.now
    }

    fn input(&mut self, input: HostInput<'_>) {
        self.update_clock();
        if let HostInput::BackupDone { ok } = input {
            self.control.backup_ended(ok);
        }
        self.effects.deliver(&mut self.host, input);
    }

    /// Returns how long to wait for an event.
    fn timeout(&mut self) -> Duration {
        if self.more_datagrams || self.more_connections || !self.ready.is_empty() {
            return Duration::ZERO;
        }
        if self.control.is_busy() {
            return Duration::ZERO;
        }
        let deadlines = [self.host.next_deadline(), self.lazy_due].into_iter().flatten();
        let at = deadlines.fold(self.next_housekeeping, SimTime::min);
        Duration::from_nanos(at.since(self.update_clock().time).0)
    }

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
            if !self.rate_limiter.admits(*from.ip(), now.time) {
                self.effects.counters.flood_drops += 1;
                if let Some(left_out) = self.flood_log.admit(now.time) {
                    tracing::warn!(peer = %from.ip(), left_out, "dropped requests from an address that exceeded the rate limit");
                }
                continue;
            }
            let input = HostInput::Datagram { from, bytes: &self.datagram[..length] };
            self.effects.deliver(&mut self.host, input);
        }
    }

    fn accept_connections(&mut self) {
        if !std::mem::take(&mut self.more_connections) {
            return;
        }
        loop {
            let wins = self.host.wins();
            let partners = wins.map_or(&[][..], |wins| wins.replication().partners());
            let is_partner = |peer| partners.iter().any(|partner| partner.address == peer);
            let now = self.effects.now.time;
            match self.effects.streams.accept(&self.listener, is_partner, now) {
                None => return,
                Some((peer, Ok(stream))) => {
                    self.effects.counters.accepted += 1;
                    self.input(HostInput::StreamOpened { stream, peer });
                }
                Some((peer, Err(turned))) => {
                    self.effects.counters.rejected += 1;
                    if let Some(left_out) = self.stream_log.admit(now) {
                        tracing::warn!(%peer, left_out, ?turned, "rejected a connection");
                    }
                }
            }
        }
    }

    fn read_streams(&mut self) {
        'streams: for slot in std::mem::take(&mut self.ready) {
            for _ in 0..STREAM_READS {
                let now = self.update_clock();
                let read = self.effects.streams.read(slot, &mut self.chunk, now.time);
                let Some((stream, length)) = read else { continue 'streams };
                let input = HostInput::StreamData { stream, bytes: &self.chunk[..length] };
                self.effects.deliver(&mut self.host, input);
            }
            self.ready.push(slot);
        }
        self.deliver_stream_events();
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
        // Retry accepting, in case the listener ran out of file descriptors.
        self.more_connections = true;
        for (peer, why) in self.effects.streams.close_stalled(now) {
            self.effects.counters.stalled += 1;
            if let Some(left_out) = self.stream_log.admit(now) {
                tracing::warn!(%peer, left_out, "closed the connection to a peer that {why}");
            }
        }
        self.deliver_stream_events();
        self.check_recording();
        if let Some(every) = self.options.counters_every
            && now >= self.next_counters
        {
            self.next_counters = now + every;
            self.show_counters();
        }
    }

    /// Logs a write failure of the recording once. The recording ends, but the service continues.
    fn check_recording(&mut self) {
        if let Some(Recorder { path, failed: Some(error), .. }) = &self.effects.recorder
            && self.recording_failed.is_none()
        {
            let same = io::Error::new(error.kind(), error.to_string());
            self.recording_failed = Some(ServeError::Record(path.clone(), same));
            tracing::error!("--record {}: {error}; recording has stopped", path.display());
        }
    }

    fn answer_scrapes(&mut self) {
        let (Some(port), Some(wins)) = (&mut self.metrics, self.host.wins()) else { return };
        let LiveEffects { counters, now, .. } = &self.effects;
        port.serve_ready(self.poll.registry(), || metrics::exposition(counters, wins, now.time));
    }

    fn show_counters(&self) {
        let LiveEffects { counters, streams, now, .. } = &self.effects;
        let waiting = self.host.answers_waiting();
        log::counters(counters, self.wins_server(), streams.len(), waiting, now.time);
    }
}

/// Reloading.
impl LiveServer {
    /// Reads the configuration file and the static mappings again.
    ///
    /// # Errors
    ///
    /// Returns the reason if a file is invalid. The running settings then stay in place.
    fn reload(&mut self) -> Result<(), String> {
        Err("not implemented".into())
    }
}

/// Health.
impl LiveServer {
    /// Returns a sentence for each reason why the server is unhealthy.
    fn health_problems(&self) -> Vec<String> {
        Vec::new()
    }
}

/// Commits, backups and shutdown.
impl LiveServer {
    /// Handles the outcome of the commit in progress, if it has finished. Blocks until then if
    /// `wait` is set.
    fn poll_commit(&mut self, wait: bool) -> Result<(), ServeError> {
        if !self.host.is_committing() {
            return Ok(());
        }
        match self.effects.committer.take_commit_outcome(wait) {
            None => Ok(()),
            Some(Ok(checkpoint)) => {
                self.effects.counters.commits += 1;
                // Let the disk write the next batch while the responses are being sent.
                let next = self.options.settings.strict && self.host.is_dirty();
                if next {
                    self.effects.committer.begin();
                }
                self.input(HostInput::Durable { checkpoint, next });
                Ok(())
            }
            Some(Err(error)) => {
                let now = self.effects.now.time;
                self.effects.events.write(WinsEvent::DatabaseError, EventSubject::SERVER, now);
                Err(ServeError::Store(self.options.store.clone(), error))
            }
        }
    }

    /// Starts a commit if one is due.
    ///
    /// In strict mode, changes are committed immediately. In lazy mode they accumulate for a while
    /// first, unless the server is running out of reserved version numbers or a backup is due.
    fn commit_if_due(&mut self) {
        if !self.host.is_dirty() || self.host.is_committing() {
            return;
        }
        let short = self.wins_server().core().versions_available() <= VERSION_RESERVE / 2;
        if !self.options.settings.strict && !short && !self.effects.backup_due {
            let due = *self.lazy_due.get_or_insert(self.effects.now.time + LAZY_COMMIT_INTERVAL);
            if self.effects.now.time < due {
                return;
            }
        }
        self.lazy_due = None;
        self.commit();
    }

    /// Starts a backup if one is due and all changes have been committed. Also handles the results
    /// of any backups that have finished.
    fn back_up(&mut self, wait: bool) {
        let durable = !self.host.is_dirty() && !self.host.is_committing();
        let begins = self.effects.backup_due && durable;
        if begins && let Some(path) = &self.options.backup {
            self.effects.backup_due = !self.effects.committer.back_up(path.clone());
        }
        while let Some(result) = self.effects.committer.take_backup_result(wait) {
            let path = self.options.backup.clone().unwrap_or_default();
            let ok = result.is_ok();
            match &result {
                Ok(records) => tracing::info!(records, "backup written to {}", path.display()),
                Err(why) => tracing::error!("--backup {}: {why}", path.display()),
            }
            self.backup_failed =
                result.err().map(|why| ServeError::Backup(path, io::Error::other(why)));
            self.input(HostInput::BackupDone { ok });
        }
    }

    fn commit(&mut self) {
        self.input(HostInput::Commit);
        self.effects.committer.begin();
    }

    fn commit_and_wait(&mut self) -> Result<(), ServeError> {
        loop {
            if self.host.is_committing() {
                self.poll_commit(true)?;
            } else if self.host.is_dirty() {
                self.commit();
            } else {
                return Ok(());
            }
        }
    }

    /// Stops the service, writing all changes to disk and closing the streams.
    fn finish(mut self, outcome: Result<(), ServeError>) -> Result<(), ServeError> {
        self.control.close();
        let outcome = outcome.and_then(|()| {
            tracing::info!("stopping");
            self.input(HostInput::Stop);
            self.deliver_stream_events();
            self.commit_and_wait()?;
            self.back_up(true);
            Ok(())
        });
        self.drain_streams();
        // The final counters were not explicitly requested, so omit them if only warnings are
        // logged.
        if tracing::enabled!(tracing::Level::INFO) {
            self.show_counters();
        }
        if let Some(hook) = self.effects.hook.take() {
            hook.finish();
        }
        let closed = self.effects.committer.close();
        let outcome = outcome
            .and(closed.map_err(|error| ServeError::Store(self.options.store.clone(), error)));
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
        for _ in 0..5 {
            if self.effects.streams.is_empty() {
                return;
            }
            // If polling fails, the unsent bytes are dropped, as they are after the timeout.
            let _ = self.poll.poll(&mut events, Some(DRAIN_TIMEOUT / 5));
            self.update_clock();
            for event in &events {
                if let Some(slot) = self.effects.streams.slot_of(event.token()) {
                    self.effects.streams.writable(slot, self.effects.now.time);
                }
            }
        }
    }
}
