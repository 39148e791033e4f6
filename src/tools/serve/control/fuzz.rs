//! A server in memory, on which tests and fuzzers run control requests.

use super::session::Session;
use super::target::{BackupProgress, Target};
use clap::{Arg, Args, Command, FromArgMatches};
use std::net::SocketAddrV4;
use std::ops::Range;
use winstorm_base::{Now, SimDuration, SimTime, WallTime};
use winstorm_netbios::nameserver::{Effects, NameHost, Scratch};
use winstorm_netbios::wins::{LoadedStore, Observation, StaticError, WinsServer};
use winstorm_wins_common::change::Change;
use winstorm_wins_common::input::{HostInput, feed, served_host};
use winstorm_wins_common::settings::Settings;

/// Performs the control requests in `bytes`, one per line, on a small server in memory.
///
/// The server has the address 10.0.0.5, the partner 10.0.0.6, and a static mapping for FILES.
pub fn fuzz_control(bytes: &[u8]) {
    let mut server = MemoryServer::new();
    server.input(HostInput::Statics { text: b"10.0.0.9 FILES\n" });
    server.converse(bytes);
}

/// A server whose commits complete only when [`MemoryServer::commit`] is called.
#[derive(Debug)]
pub(super) struct MemoryServer {
    host: NameHost,
    effects: MemoryEffects,
    settings: Settings,
    pub(super) time: SimTime,
    pub(super) disk_error: Option<String>,
}

#[derive(Debug, Default)]
struct MemoryEffects {
    scratch: Scratch,
    refusal: Option<StaticError>,
}

impl MemoryServer {
    pub(super) fn new() -> MemoryServer {
        // The settings refer to --backup, which is one of the other options of `serve`.
        let command = Settings::augment_args(Command::new("wins").arg(Arg::new("backup")));
        let line = "wins --listen 10.0.0.5 --partner 10.0.0.6 --name WINS --seed 1";
        let matches = command.get_matches_from(line.split(' '));
        let settings = Settings::from_arg_matches(&matches).expect("the options are valid");
        let settings = Settings { backup_every_ns: None, ..settings };
        let config = settings.config().expect("the settings are valid");
        let host = served_host(&settings, config, LoadedStore::default()).expect("a valid name");
        let effects = MemoryEffects::default();
        let time = SimTime::ZERO;
        let mut server = MemoryServer { host, effects, settings, time, disk_error: None };
        server.input(HostInput::Start);
        server.commit();
        server
    }

    /// Performs the complete requests in `bytes`, and returns the responses.
    pub(super) fn converse(&mut self, bytes: &[u8]) -> Vec<u8> {
        let mut session = Session::new(self.time);
        let mut responses = Vec::new();
        session.receive(bytes);
        while !session.wants_input() && !session.is_finished() {
            if !session.step(self) {
                self.commit();
                self.time += SimDuration::from_secs(1);
            }
            responses.append(&mut session.output);
        }
        responses
    }

    pub(super) fn commit(&mut self) {
        if self.host.is_dirty() {
            self.input(HostInput::Commit);
            self.input(HostInput::Durable { checkpoint: false, next: false });
        }
    }

    fn input(&mut self, input: HostInput<'_>) {
        let now = self.now();
        feed(&mut self.host, input, now, &mut self.effects);
    }
}

impl Target for MemoryServer {
    fn wins(&self) -> &WinsServer {
        self.host.wins().expect("the server is installed")
    }

    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn now(&self) -> Now {
        Now { time: self.time, wall: WallTime(self.time.0) }
    }

    fn apply(&mut self, change: &Change) -> Option<StaticError> {
        self.input(HostInput::Operator { change: &change.encode() });
        self.effects.refusal.take()
    }

    fn unsaved_operations(&self) -> Range<u64> {
        self.host.unsaved_operations()
    }

    fn disk_error(&self) -> Option<String> {
        self.disk_error.clone()
    }

    fn problems(&self) -> Vec<String> {
        Vec::from_iter(self.disk_error())
    }

    fn has_static_files(&self) -> bool {
        false
    }

    fn backups(&self) -> BackupProgress {
        BackupProgress::default()
    }

    fn begin_reload(&mut self) -> Result<(), String> {
        Ok(())
    }

    fn reload_outcome(&self) -> Option<Result<(), String>> {
        Some(Ok(()))
    }
}

impl Effects for MemoryEffects {
    fn scratch(&mut self) -> &mut Scratch {
        &mut self.scratch
    }

    fn send(&mut self, _to: SocketAddrV4, _bytes: &[u8]) {}

    fn observe(&mut self, observation: &Observation) {
        if let Observation::StaticRefused { error } = *observation {
            self.refusal = Some(error);
        }
    }
}
