//! Replays a recording: feeds each input to an identical host at its recorded time, and compares
//! the host's behavior with the recording.
//!
//! The database is also rebuilt in memory, commit by commit. `redb` writes the same bytes for the
//! same commits, so the final file must be identical.

use super::input::{HostInput, feed, served_host};
use super::record::{Recording, RecordingEntry, RecordingError, config_digest, digest_of, kind};
use super::tap::ReplayTap;
use crate::settings::SettingError;
use redb::{BackendError, StorageBackend};
use std::io::ErrorKind;
use std::net::SocketAddrV4;
use std::sync::{Arc, Mutex, MutexGuard};
use std::{fmt, io};
use winstorm_base::{Outbox, SimTime};
use winstorm_netbios::nameserver::{Effects, RecordTransition, Scratch};
use winstorm_netbios::wins::{StoreError, StoreOp, StreamId, WinsOutput, WinsStore};
use winstorm_wire::SniffedPacket;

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
    /// Whether this version of the program derives a different configuration from the recorded
    /// settings.
    pub other_config: bool,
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
pub fn replay(recording: Recording) -> Result<ReplayReport, RecordingError> {
    replay_tapped(recording, &mut |_| {})
}

/// Replays a recording, passing every packet to and from the server to `each`.
///
/// # Errors
///
/// Fails under the same conditions as [`replay`].
pub fn replay_tapped(
    mut recording: Recording,
    each: &mut dyn FnMut(&SniffedPacket<'_>),
) -> Result<ReplayReport, RecordingError> {
    let settings = recording.header.settings.clone();
    let config = settings
        .config()
        .map_err(|all| RecordingError::Settings(SettingError::messages(all).join("; ")))?;
    let other_config = config_digest(&config) != recording.header.config;
    let file = MemoryFile::new(recording.store());
    let journal = MemoryFile::new(recording.journal());
    let store = WinsStore::open_journaled(file.clone(), journal, &settings.store_options())?;
    let loaded = store.load()?;
    let mut host = served_host(&settings, config, loaded)
        .map_err(|error| RecordingError::Settings(error.to_string()))?;
    host.keep_digest();
    let tap = ReplayTap::new(settings.listen, each);
    let mut effects = ReplayEffects { store, tap, sent: 0, scratch: Scratch::default() };
    let differs = |input, time, what: &str| {
        ReplayVerdict::Differs(ReplayDifference { input, time, what: what.into() })
    };
    // Ends with the trailer, or with the verdict of a replay that stops early.
    let end = loop {
        match recording.next_entry()? {
            RecordingEntry::End(end) => break Ok(end),
            RecordingEntry::CutOff => break Err(ReplayVerdict::CutOff),
            RecordingEntry::Input { number, now, input, digest } => {
                effects.replay_store_work(input)?;
                effects.tap.input(input, now.wall);
                feed(&mut host, input, now, &mut effects);
                if host.digest() as u32 != digest {
                    let (_, description) = kind(&input);
                    break Err(differs(number, now.time, description));
                }
            }
        }
    };
    // Closing the database writes its last bytes.
    effects.store.close()?;
    let store = std::mem::take(&mut *file.bytes());
    let (inputs, time) = recording.progress();
    let digest = host.digest();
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
    Ok(ReplayReport { inputs, sent: effects.sent, time, digest, store, verdict, other_config })
}

/// A stand-in for the network and the disk while a recording is replayed. Responses are counted
/// instead of sent. Database changes are buffered until the point at which the recording shows a
/// commit.
struct ReplayEffects<'a> {
    tap: ReplayTap<'a>,
    store: WinsStore,
    sent: u64,
    scratch: Scratch,
}

impl ReplayEffects<'_> {
    /// Performs the checkpoint or commit that the database thread ran before `input` in the
    /// recorded session. Does nothing if `input` implies neither.
    fn replay_store_work(&mut self, input: HostInput<'_>) -> Result<(), StoreError> {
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

impl Effects for ReplayEffects<'_> {
    fn scratch(&mut self) -> &mut Scratch {
        &mut self.scratch
    }
    fn send(&mut self, to: SocketAddrV4, bytes: &[u8]) {
        self.tap.packet(to, true, None, bytes);
        self.sent += 1;
    }
    fn connect(&mut self, stream: StreamId, to: SocketAddrV4) {
        self.tap.open(stream, *to.ip());
    }
    fn stream_send(&mut self, stream: StreamId, bytes: &[u8]) {
        self.tap.segment(stream, true, bytes);
    }
    fn stream_close(&mut self, stream: StreamId) {
        self.tap.close(stream);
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
