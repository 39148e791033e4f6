//! Replays a recording: feeds each input to an identical host at its recorded time, and compares
//! the host's behavior with the recording.
//!
//! The database is also rebuilt in memory, commit by commit. `redb` writes the same bytes for the
//! same commits, so the final file must be identical.
//!
//! Only the build that made a recording is sure to behave the same.

use super::input::{HostInput, feed, served_host};
use super::record::{
    HostOutput, RecordedInput, Recording, RecordingEntry, RecordingError, digest_of, kind,
    migrate_settings, restore_profile,
};
use crate::settings::{SettingError, Settings};
use redb::{BackendError, StorageBackend};
use std::io::ErrorKind;
use std::net::SocketAddrV4;
use std::sync::{Arc, Mutex, MutexGuard};
use std::{fmt, io};
use winstorm_base::{Outbox, SimTime};
use winstorm_netbios::nameserver::{Effects, NameHost, RecordTransition, Scratch};
use winstorm_netbios::wins::{
    StoreError, StoreOp, StreamId, WinsConfig, WinsInput, WinsOutput, WinsStore,
};

/// The result of a replay.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReplayReport {
    /// The number of inputs replayed.
    pub inputs: u64,
    /// The number of datagrams sent, including responses.
    pub sent: u64,
    /// The time of the last input, measured from the server's start.
    pub time: SimTime,
    /// A digest of all outputs that the host produced during the replay.
    pub digest: u64,
    /// The database file after the last input that was replayed.
    pub store: Vec<u8>,
    /// The result of the comparison with the recording.
    pub verdict: ReplayVerdict,
}

/// The result of comparing a replay with its recording.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ReplayVerdict {
    /// The responses and the database are identical.
    Same,
    /// The recording is truncated. The responses match up to its end, but the final database cannot
    /// be compared.
    CutOff,
    /// The host behaved differently.
    Differs(ReplayDifference),
    /// The responses are identical, but the database differs.
    OtherStore {
        /// The database digest in the recording.
        recorded: u64,
        /// The database digest after the replay.
        replayed: u64,
    },
}

/// The first input after which the host's behavior differed from the recording.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReplayDifference {
    /// The number of the input, starting at 1.
    pub input: u64,
    /// The time at which the recorded server received the input, measured from the server's start.
    pub time: SimTime,
    /// A description of the input.
    pub what: String,
}

impl fmt::Display for ReplayDifference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "input {} at {}, {}", self.input, self.time, self.what)
    }
}

/// Replays a recording.
///
/// # Errors
///
/// Returns a [`RecordingError`] if the recording is damaged or its settings or database are
/// invalid. A difference in behavior is reported in the verdict and is not an error.
pub fn replay(mut recording: Recording) -> Result<ReplayReport, RecordingError> {
    let mut replayed = ReplayedHost::new(&recording)?;
    let mut sent = 0;
    let mut count = |output: HostOutput<'_>| {
        sent += u64::from(matches!(output, HostOutput::Datagram { .. }));
    };
    let differs = |input, time, what: &str| {
        ReplayVerdict::Differs(ReplayDifference { input, time, what: what.into() })
    };
    // Ends with the trailer, or with the verdict of a replay that stops early.
    let end = loop {
        match recording.next_entry()? {
            RecordingEntry::End(end) => break Ok(end),
            RecordingEntry::CutOff => break Err(ReplayVerdict::CutOff),
            RecordingEntry::Input(entry) => {
                if !replayed.repeat(&entry, &mut count)? {
                    let what = entry.input.map_or("an unknown input", |input| kind(&input).1);
                    break Err(differs(entry.number, entry.now.time, what));
                }
            }
        }
    };
    // Closing the database writes its last bytes.
    replayed.store.close()?;
    let store = std::mem::take(&mut *replayed.file.bytes());
    let (inputs, time) = recording.progress();
    let digest = replayed.host.digest();
    let replayed = digest_of(&store);
    let verdict = match end {
        Err(early) => early,
        Ok(end) if end.digest != digest => {
            differs(end.inputs, time, "the digest of all outputs at the end of the recording")
        }
        Ok(end) if end.store != replayed => {
            ReplayVerdict::OtherStore { recorded: end.store, replayed }
        }
        Ok(_) => ReplayVerdict::Same,
    };
    Ok(ReplayReport { inputs, sent, time, digest, store, verdict })
}

/// This build's host with the settings of a recording, and with its database in memory.
pub(crate) struct ReplayedHost {
    host: NameHost,
    store: WinsStore,
    file: MemoryFile,
    scratch: Scratch,
    has_earlier_format: bool,
}

impl ReplayedHost {
    /// Creates the host as it was when `recording` began.
    pub(crate) fn new(recording: &Recording) -> Result<ReplayedHost, RecordingError> {
        let settings = recording.header.settings()?;
        let has_earlier_format = recording.has_earlier_format();
        let config = recorded_config(&settings, has_earlier_format)?;
        let file = MemoryFile::new(recording.store());
        let journal = MemoryFile::new(recording.journal());
        let store = WinsStore::open_journaled(file.clone(), journal, &settings.store_options())?;
        let mut host =
            served_host(&settings, config, store.load()?).map_err(RecordingError::settings)?;
        host.keep_digest();
        Ok(ReplayedHost { host, store, file, scratch: Scratch::default(), has_earlier_format })
    }

    /// Delivers a recorded input, and passes what the host sends to `output`. Returns whether the
    /// host has so far done exactly what the recorded one did.
    pub(crate) fn repeat(
        &mut self,
        entry: &RecordedInput<'_>,
        output: &mut dyn FnMut(HostOutput<'_>),
    ) -> Result<bool, RecordingError> {
        let Some(input) = entry.input else { return Ok(false) };
        self.repeat_store_work(input)?;
        let ReplayedHost { host, store, scratch, .. } = self;
        let effects = &mut ReplayEffects { output, store, scratch };
        if let HostInput::Settings { json } = input {
            let settings = serde_json::from_slice(json).and_then(|json| migrate_settings(&json));
            let settings = settings.map_err(RecordingError::settings)?;
            let json = &serde_json::to_vec(&settings).map_err(RecordingError::settings)?;
            feed(host, HostInput::Settings { json }, entry.now, effects);
            if self.has_earlier_format {
                // The reload has given the host this build's profile.
                let WinsConfig { profile, partners, .. } = &recorded_config(&settings, true)?;
                host.handle_wins(WinsInput::Reconfigure { profile, partners }, entry.now, effects);
            }
        } else {
            feed(host, input, entry.now, effects);
        }
        Ok(host.digest() as u32 == entry.digest)
    }

    /// Performs the checkpoint or commit that the database thread ran before `input` in the
    /// recorded session. Does nothing if `input` implies neither.
    fn repeat_store_work(&mut self, input: HostInput<'_>) -> Result<(), StoreError> {
        if let HostInput::Durable { checkpoint: true, .. } = input
            && let Some(checkpoint) = self.store.begin_checkpoint()
        {
            checkpoint.run()?;
            self.store.end_checkpoint(checkpoint);
        }
        if let HostInput::Commit | HostInput::Durable { next: true, .. } = input {
            self.store.commit()?;
        }
        Ok(())
    }
}

/// Returns the configuration that a recorded server had with these `settings`.
fn recorded_config(
    settings: &Settings,
    has_earlier_format: bool,
) -> Result<WinsConfig, RecordingError> {
    let mut config = settings
        .config()
        .map_err(|all| RecordingError::Settings(SettingError::messages(all).join("; ")))?;
    if has_earlier_format {
        restore_profile(&mut config.profile, settings);
    }
    Ok(config)
}

/// A stand-in for the network and the disk while a recording is replayed. Database changes are
/// buffered until the point at which the recording shows a commit.
struct ReplayEffects<'a> {
    output: &'a mut dyn FnMut(HostOutput<'_>),
    store: &'a mut WinsStore,
    scratch: &'a mut Scratch,
}

impl Effects for ReplayEffects<'_> {
    fn scratch(&mut self) -> &mut Scratch {
        self.scratch
    }
    fn send(&mut self, to: SocketAddrV4, bytes: &[u8]) {
        (self.output)(HostOutput::Datagram { to, bytes });
    }
    fn connect(&mut self, stream: StreamId, to: SocketAddrV4) {
        (self.output)(HostOutput::Connect { stream, peer: *to.ip() });
    }
    fn stream_send(&mut self, stream: StreamId, bytes: &[u8]) {
        (self.output)(HostOutput::StreamData { stream, bytes });
    }
    fn stream_close(&mut self, stream: StreamId) {
        (self.output)(HostOutput::Close { stream });
    }
    fn store(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>, _: Option<RecordTransition>) {
        self.store.apply(op, out);
    }
}

/// A database file in memory.
#[derive(Clone, Debug, Default)]
pub(crate) struct MemoryFile(Arc<Mutex<Vec<u8>>>);

impl MemoryFile {
    fn new(bytes: &[u8]) -> MemoryFile {
        MemoryFile(Arc::new(Mutex::new(bytes.to_vec())))
    }

    fn bytes(&self) -> MutexGuard<'_, Vec<u8>> {
        self.0.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    fn range(&self, offset: u64, length: usize) -> io::Result<std::ops::Range<usize>> {
        let start = usize::try_from(offset).unwrap_or(usize::MAX);
        let end = start.saturating_add(length);
        if end > self.bytes().len() {
            return Err(io::Error::new(ErrorKind::UnexpectedEof, "read past the end of the file"));
        }
        Ok(start..end)
    }
}

impl StorageBackend for MemoryFile {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.bytes().len() as u64)
    }
    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let range = self.range(offset, out.len())?;
        out.copy_from_slice(&self.bytes()[range]);
        Ok(())
    }
    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        let len = usize::try_from(len).map_err(|_| io::Error::from(ErrorKind::FileTooLarge))?;
        self.bytes().resize(len, 0);
        Ok(())
    }
    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(())
    }
    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        let range = self.range(offset, data.len())?;
        self.bytes()[range].copy_from_slice(data);
        Ok(())
    }
}
