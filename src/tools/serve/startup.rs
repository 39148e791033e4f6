//! Opens the resources of a live server: signal handlers, event queue, database, recording and
//! static mappings.

use super::log::BULK;
use super::options::{LiveOptions, ServeError};
use super::platform::SignalWaker;
use super::privileges::find_user;
use crate::database::backups::{
    check_not_behind, check_same_database, existing_backups, write_backup,
};
use crate::database::disk::{Disk, RetryingFile};
use crate::database::recordings::{begin_recording, check_recording_path};
use crate::database::restore::{Restored, restore, sync_parent_dir, unused_path};
use crate::database::static_files::StaticFiles;
use crate::database::store_file::{StoreFile, has_content, journal_path};
use crate::monitoring::hook::Hook;
use crate::network::listeners::NameSockets;
use crate::takeover::recover_own_records;
use mio::net::TcpListener;
use mio::{Interest, Poll, Registry, Token};
use signal_hook::consts::{SIGINT, SIGTERM, SIGXFSZ};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::{fs, io};
use winstorm_base::{NAMED_BYTES_MAX, read_bytes};
use winstorm_netbios::wins::{
    LmhostsWarning, StoreError, StoreOptions, WinsConfig, WinsStore, identify, lmhosts_warnings,
    parse_lmhosts,
};
use winstorm_wins_common::record::{Recorder, file_digest};
use winstorm_wire::CodePage;

pub(crate) const NAMES: Token = Token(0);
pub(crate) const REPLICATION: Token = Token(1);
pub(crate) const SIGNALS: Token = Token(3);

/// Maximum number of skipped lines logged per static mappings file. Further lines are only counted.
const SKIPS_SHOWN: usize = 20;

/// Flags set by the signal handlers.
#[derive(Debug)]
pub(crate) struct SignalFlags {
    pub(super) stop: Arc<AtomicBool>,
    pub(super) counters: Arc<AtomicBool>,
    pub(super) waker: SignalWaker,
}

impl SignalFlags {
    /// Installs handlers for SIGINT, SIGTERM and SIGUSR1. A second SIGINT terminates the program
    /// immediately.
    pub(super) fn new(registry: &Registry, token: Token) -> io::Result<SignalFlags> {
        let stop = Arc::new(AtomicBool::new(false));
        let counters = Arc::new(AtomicBool::new(false));
        signal_hook::flag::register_conditional_shutdown(SIGINT, 4, stop.clone())?;
        for signal in [SIGINT, SIGTERM] {
            signal_hook::flag::register(signal, stop.clone())?;
        }
        let waker = SignalWaker::new(registry, token, counters.clone())?;
        Ok(SignalFlags { stop, counters, waker })
    }
}

/// Implements `--check-config`: checks the options and the files that the server reads. Opens no
/// socket and no database, so it can run beside the server.
///
/// # Errors
///
/// Returns the error that would prevent the server from starting, or a line that it would skip.
pub fn check_options(options: &LiveOptions) -> Result<(), ServeError> {
    let config = options.clone().effective().config()?;
    find_user(options)?;
    options.record.as_deref().map_or(Ok(()), check_recording_path)?;
    let statics = read_statics(&options.statics, options.settings.code_page)?;
    let statics = StaticFiles::parse(options, &statics, config.profile.version);
    statics.ensure_complete()?;
    statics.ensure_consistent(options.settings.code_page)?;
    if let Some(program) = &options.on_change {
        Hook::start(program).map_err(|error| ServeError::Hook(program.clone(), error))?;
    }
    Ok(())
}

/// Makes a write beyond the file size limit fail with an error instead of killing the process.
pub(crate) fn survive_file_size_limit() -> Result<(), ServeError> {
    let registered = signal_hook::flag::register(SIGXFSZ, Arc::default());
    registered.map(drop).map_err(|error| ServeError::System("cannot handle SIGXFSZ", error))
}

/// Opens the database and, if requested, starts a recording from its current contents.
pub(crate) fn open_store(
    options: &LiveOptions,
    config: &WinsConfig,
    disk: &Arc<Disk>,
) -> Result<(WinsStore, Option<Recorder>), ServeError> {
    options.record.as_deref().map_or(Ok(()), check_recording_path)?;
    let paths = [options.store.clone(), journal_path(&options.store)];
    let missing = Vec::from_iter(paths.iter().filter(|path| path.symlink_metadata().is_err()));
    let OpenedStore { store, snapshot } =
        open_or_restore(options, config, disk).inspect_err(|error| {
            // Do not leave an empty file next to that of another program or version.
            if let ServeError::Store(_, error) = error
                && (error.is_foreign() || error.is_other_format())
            {
                for path in missing {
                    let _ = fs::remove_file(path);
                }
            }
        })?;
    if store.is_new() {
        tracing::warn!(
            "created the new, empty database {}; if this server had a database before, stop it and \
             check --store",
            options.store.display()
        );
    }
    // The recording begins last, so that a database that is refused leaves the earlier one in place.
    let (Some(path), Some([file, journal])) = (&options.record, snapshot) else {
        return Ok((store, None));
    };
    let start = |target| Recorder::start(target, path, &options.settings, &file, &journal);
    let recorder =
        begin_recording(path, start).map_err(|error| ServeError::Record(path.clone(), error))?;
    Ok((store, Some(recorder)))
}

struct OpenedStore {
    store: WinsStore,
    /// The bytes of the database and its journal before they were opened, if a recording needs them.
    snapshot: Option<[Vec<u8>; 2]>,
}

/// Opens the database, and restores it first if it is damaged.
fn open_or_restore(
    options: &LiveOptions,
    config: &WinsConfig,
    disk: &Arc<Disk>,
) -> Result<OpenedStore, ServeError> {
    let store_error = |error| ServeError::Store(options.store.clone(), error);
    let file = StoreFile::open(&options.store).map_err(store_error)?;
    let backups = existing_backups(options.backup.as_deref());
    check_backups(options, &backups)?;
    // A journal gets its first bytes only once its database is durable, and never loses them. Like a
    // backup, they prove that there was a database, so an empty one must not take its place.
    let was_served = has_content(&journal_path(&options.store));
    let must_exist = was_served || !backups.is_empty();
    let why = match open_with_journal(options, file.clone(), must_exist, disk) {
        Err(StoreError::Damaged(why)) => why,
        Err(StoreError::Foreign) if was_served => {
            "it is no longer recognizable as a winstorm WINS database".to_string()
        }
        opened => return opened.map_err(store_error),
    };
    restore_damaged(options, config, &backups, why, &file)?;
    let restored = StoreFile::open(&options.store).map_err(store_error)?;
    open_with_journal(options, restored, true, disk).map_err(store_error)
}

/// Opens the database in `file`, which is at the path of `--store`, together with its journal.
fn open_with_journal(
    options: &LiveOptions,
    file: StoreFile,
    must_exist: bool,
    disk: &Arc<Disk>,
) -> Result<OpenedStore, StoreError> {
    let beside = journal_path(&options.store);
    let journal = StoreFile::open(&beside)?;
    // Sync the directory, so that a power cut cannot lose the entry of a file whose contents are
    // durable.
    sync_parent_dir(&options.store).map_err(|error| StoreError::Io(error.to_string()))?;
    let snapshot = match options.record {
        Some(_) => Some([fs::read(&options.store)?, fs::read(&beside)?]),
        None => None,
    };
    let file = RetryingFile::new(file, &options.store, disk)?;
    let journal = RetryingFile::new(journal, &beside, disk)?;
    let store_options = StoreOptions { must_exist, ..options.settings.store_options() };
    let store = WinsStore::open_journaled(file, journal, &store_options)?;
    Ok(OpenedStore { store, snapshot })
}

/// Checks that new backups of the database may safely replace the existing `backups`.
///
/// Returns an error if an existing backup belongs to another database. Unless `--restored` is
/// given, it is also an error if a backup is newer than the database.
fn check_backups(options: &LiveOptions, backups: &[PathBuf]) -> Result<(), ServeError> {
    let LiveOptions { store, settings, .. } = options;
    let checked = check_same_database(store, backups)
        .and_then(|()| if settings.restored { Ok(()) } else { check_not_behind(store, backups) });
    checked.map_err(|why| {
        ServeError::Settings(vec![format!(
            "--backup: {why}. Check --store {}. To use the backup, move the database and its \
             journal elsewhere and pass --restored; to use the database, choose a different \
             --backup file",
            store.display()
        )])
    })
}

/// Replaces a damaged or missing database with the newest usable one of `backups` (Q167806).
/// `locked` keeps other processes from opening the damaged file in the meantime.
fn restore_damaged(
    options: &LiveOptions,
    config: &WinsConfig,
    backups: &[PathBuf],
    mut why: String,
    locked: &StoreFile,
) -> Result<(), ServeError> {
    let store_error = |error| ServeError::Store(options.store.clone(), error);
    let store_options = options.settings.store_options();
    let mut sources = backups.to_vec();
    // With `--restored`, the administrator accepts a database that has lost only its journal.
    if options.settings.restored && matches!(identify(locked), Ok(Some(_))) {
        sources.push(options.store.clone());
    }
    let own_length = why.len();
    let mut restored = None;
    for (at, source) in sources.iter().enumerate() {
        match restore(&options.store, source, &store_options) {
            Ok(result) => {
                restored = Some((at, result));
                break;
            }
            Err(StoreError::Full) => return Err(store_error(StoreError::Full)),
            // Such a backup is not damaged, so an older one must not take its place.
            Err(error) if error.is_other_format() => {
                return Err(ServeError::Backup(source.clone(), io::Error::other(error)));
            }
            Err(error) => {
                why += &format!("; {} cannot be restored either: {error}", source.display())
            }
        }
    }
    let Some((at, Restored { summary, kept })) = restored else {
        return Err(ServeError::Damaged(options.store.clone(), why));
    };
    // Set the unusable generations aside: they may be ahead of the restored database.
    for unusable in &backups[..at] {
        fs::rename(unusable, unused_path(unusable, ".damaged"))
            .map_err(|error| ServeError::Backup(unusable.clone(), error))?;
    }
    let store = options.store.display();
    let source = match backups.get(at) {
        Some(backup) if !summary.used_own_tables => format!("the backup {}", backup.display()),
        _ => "its last checkpoint".to_string(),
    };
    let outcome = format!(
        "Restored {source} and any later commits that the journal still has: {} records. Other \
         changes return only from partners and clients",
        summary.records
    );
    if kept.exists() {
        let kept = kept.display();
        tracing::error!("{store} is damaged: {why}. {outcome}. The damaged file is kept as {kept}");
    } else {
        tracing::error!("{store} is missing or empty{}. {outcome}", &why[own_length..]);
    }
    recover_own_records(options, summary.complete_upto, &config.profile).map_err(store_error)
}

/// Writes a new backup if the database was opened with `--restored`.
///
/// Without a new backup, the latest backup could be newer than the restored database. The server
/// would then refuse to start after a crash.
pub(crate) fn back_up_restored(options: &LiveOptions, store: &WinsStore) -> Result<(), ServeError> {
    if !options.settings.restored {
        return Ok(());
    }
    let Some(path) = &options.backup else { return Ok(()) };
    let begun = store.begin_backup().map_err(|error| error.to_string());
    let records = begun
        .and_then(|backup| write_backup(backup, path))
        .map_err(|why| ServeError::Backup(path.clone(), io::Error::other(why)))?;
    tracing::info!(records, "backup written to {}", path.display());
    Ok(())
}

/// Finishes a recording by writing the digest of the closed database.
pub(crate) fn finish_recording(
    recorder: Option<Recorder>,
    digest: u64,
    store: &Path,
) -> Result<(), ServeError> {
    let Some(recorder) = recorder else { return Ok(()) };
    let path = recorder.path.clone();
    let finished = StoreFile::read_only(store)
        .and_then(|file| file_digest(&file))
        .and_then(|(length, stored)| recorder.finish(digest, length, stored));
    let inputs = finished.map_err(|error| ServeError::Record(path.clone(), error))?;
    tracing::info!(inputs, "recording written to {}", path.display());
    Ok(())
}

/// Creates an event queue with all sockets and the signals registered.
pub(crate) fn create_poll(
    names: &mut NameSockets,
    replication: &mut [TcpListener],
) -> io::Result<(Poll, SignalFlags)> {
    let poll = Poll::new()?;
    let registry = poll.registry();
    names.register(registry, NAMES)?;
    for listener in replication {
        registry.register(listener, REPLICATION, Interest::READABLE)?;
    }
    let signals = SignalFlags::new(registry, SIGNALS)?;
    Ok((poll, signals))
}

/// Reads and validates the files of static mappings, and returns their contents.
///
/// Skipped lines are logged here, because the file name and the reason are not available later.
/// They are logged even if the database already contains the file's valid mappings.
pub(crate) fn read_statics(files: &[PathBuf], page: CodePage) -> Result<Vec<Vec<u8>>, ServeError> {
    let read = |file: &PathBuf| {
        let wrong = |why: String| ServeError::Statics(file.clone(), why);
        let text = read_bytes(file, NAMED_BYTES_MAX).map_err(wrong)?;
        let (_, skips) = parse_lmhosts(&text, page).map_err(|error| wrong(error.to_string()))?;
        for skip in skips.iter().take(SKIPS_SHOWN) {
            tracing::warn!(target: BULK, "--static {}: {skip}; the line was skipped", file.display());
        }
        if let Some(more @ 1..) = skips.len().checked_sub(SKIPS_SHOWN) {
            tracing::warn!("--static {}: {more} more lines were skipped", file.display());
        }
        let mut warnings = lmhosts_warnings(&text, page);
        for LmhostsWarning { line, message, .. } in warnings.iter_mut().take(SKIPS_SHOWN) {
            page.decode_escapes(message);
            tracing::warn!(target: BULK, "--static {}: line {line}: {message}", file.display());
        }
        if let Some(more @ 1..) = warnings.len().checked_sub(SKIPS_SHOWN) {
            tracing::warn!("--static {}: {more} more lines have warnings", file.display());
        }
        Ok(text)
    };
    files.iter().map(read).collect()
}
