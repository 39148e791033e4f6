//! Reloads the configuration file and the static mappings, and reports the state to systemd.
//!
//! A reload changes nothing until every file has been read and found valid. Large static files are
//! read on a separate thread, and their mappings are entered a few at a time.

use super::LiveServer;
use super::statics::skipped_line;
use crate::database::static_files::StaticFiles;
use crate::monitoring::systemd::Notifier;
use crate::network::flood::RateLimiter;
use crate::options::{DEFAULT_RATE, LiveOptions, OptionLoader};
use crate::platform::reload_flag;
use crate::startup::read_statics;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{Builder, JoinHandle};
use std::{fmt, io};
use winstorm_base::{SimDuration, SimTime};
use winstorm_wins_common::input::HostInput;
use winstorm_wins_common::settings::SettingError;

/// The options that a reload can change. A change of any other option is refused.
const RELOADABLE: &[&str] = &[
    "allow-domain-register",
    "allow-query",
    "allow-register",
    "any-partner",
    "any-partner-writes",
    "backup-every",
    "burst-queue",
    "counters-every",
    "extinction",
    "extinction-timeout",
    "flood-limit",
    "max-records",
    "max-records-per-client",
    "migrate-on",
    "only-dynamic",
    "own-address-only",
    "partner",
    "pull-interval",
    "push-after",
    "query-ttl",
    "renewal",
    "static",
    "verification",
];
/// The maximum total size, in bytes, of static files that the event loop reads itself.
const INLINE_BYTES_MAX: u64 = 128 << 10;
/// The interval at which a reload that is waiting for its thread or for the disk checks again.
const POLL_INTERVAL: SimDuration = SimDuration::from_millis(10);

/// The validated result of reading all files.
struct Loaded {
    options: LiveOptions,
    statics: StaticFiles,
}

/// The state of reloading.
pub(super) struct Reloader {
    load: OptionLoader,
    /// Set by SIGHUP.
    requested: Arc<AtomicBool>,
    /// The thread that is reading large static files.
    reader: Option<JoinHandle<Result<Loaded, String>>>,
    /// The comparison of the database with the static files, while it is in progress.
    pub(super) statics: Option<StaticFiles>,
    /// Whether a reload failed because of the disk, and must be repeated when the disk recovers.
    is_postponed: bool,
    /// The reason why the most recent reload failed, if it did.
    error: Option<String>,
    pub(super) notifier: Option<Notifier>,
}

impl Reloader {
    /// Installs the SIGHUP handler and connects to the service manager.
    pub(super) fn new(load: OptionLoader) -> io::Result<Reloader> {
        let requested = reload_flag()?;
        let notifier = Notifier::from_environment()?;
        Ok(Reloader {
            load,
            requested,
            reader: None,
            statics: None,
            is_postponed: false,
            error: None,
            notifier,
        })
    }

    /// Returns the outcome of the most recent reload, or `None` while it is in progress.
    pub(super) fn outcome(&self) -> Option<Result<(), String>> {
        if self.reader.is_some() || self.statics.is_some() {
            return None;
        }
        Some(self.error.clone().map_or(Ok(()), Err))
    }
}

impl fmt::Debug for Reloader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reloader").field("error", &self.error).finish_non_exhaustive()
    }
}

impl LiveServer {
    /// Reads the configuration file and the static mappings again, and logs the outcome.
    ///
    /// If the static files are large, returns `Ok` while they are still being read, and
    /// [`Reloader::outcome`] has the result later.
    ///
    /// # Errors
    ///
    /// Returns the reason if a file is invalid or a change requires a restart. The running settings
    /// then stay in place.
    pub(super) fn reload(&mut self) -> Result<(), String> {
        if self.reloader.reader.is_some() {
            return Err("the previous reload is still reading the --static files".into());
        }
        if let Some(notifier) = &self.reloader.notifier {
            notifier.reloading();
        }
        match self.read_files().transpose() {
            Some(loaded) => self.finish_reload(loaded),
            None => Ok(()),
        }
    }

    /// Handles SIGHUP, advances a reload in progress, and reports to systemd if a report is due.
    pub(super) fn continue_reload(&mut self) {
        // Errors have already been logged, and there is no caller to return them to.
        if let Some(reader) = self.reloader.reader.take_if(|reader| reader.is_finished()) {
            let panicked = |_| Err("the thread that reads the --static files failed".into());
            let _ = self.finish_reload(reader.join().unwrap_or_else(panicked));
        }
        if self.effects.suspended.is_none() && std::mem::take(&mut self.reloader.is_postponed) {
            self.reloader.requested.store(true, Ordering::Relaxed);
        }
        if self.reloader.reader.is_none() && self.reloader.requested.swap(false, Ordering::Relaxed)
        {
            let _ = self.reload();
        }
        self.continue_comparison();
        if self.next_report().is_some_and(|at| at <= self.effects.now.time) {
            self.report_status();
        }
    }

    /// Returns the time at which [`LiveServer::continue_reload`] has work to do.
    pub(super) fn reload_deadline(&self) -> Option<SimTime> {
        let Reloader { reader, statics, .. } = &self.reloader;
        let now = self.effects.now.time;
        if statics.is_some() && self.has_spare_versions() {
            Some(now)
        } else if statics.is_some() || reader.is_some() {
            Some(now + POLL_INTERVAL)
        } else {
            self.next_report()
        }
    }

    /// Reads and validates all files. Returns `None` if a thread has been started to finish this.
    fn read_files(&mut self) -> Result<Option<Loaded>, String> {
        let mut options = (self.reloader.load)()?.effective();
        ensure_reloadable(&self.options, &options)?;
        // The defaults of these two settings can differ each time that the options are parsed.
        options.settings.seed = self.options.settings.seed;
        options.settings.name.clone_from(&self.options.settings.name);
        let config = options.config().map_err(|all| SettingError::messages(all).join("; "))?;
        let version = config.profile.version;

        // A pipe has no size, and opening it may block.
        let sizes = options.statics.iter().filter_map(|path| path.metadata().ok());
        let sizes =
            sizes.map(|metadata| if metadata.is_file() { metadata.len() } else { u64::MAX });
        let is_small = sizes.fold(0, u64::saturating_add) <= INLINE_BYTES_MAX;
        let read = move || {
            let page = options.settings.code_page;
            let texts = read_statics(&options.statics, page).map_err(|error| error.to_string())?;
            let statics = StaticFiles::parse(&options, &texts, version);
            Ok(Loaded { options, statics })
        };
        if is_small {
            return read().map(Some);
        }
        let reader = Builder::new().name("reload".into()).spawn(read);
        self.reloader.reader = Some(reader.map_err(|why| format!("cannot start a thread: {why}"))?);
        tracing::info!("reading the --static files in the background");
        Ok(None)
    }

    fn finish_reload(&mut self, loaded: Result<Loaded, String>) -> Result<(), String> {
        // New settings can change records, which a failing disk could not save.
        self.reloader.is_postponed = self.effects.suspended.is_some();
        let loaded = match &self.effects.suspended {
            Some(why) => Err(format!(
                "the database cannot be written: {why}. The reload is repeated when the disk has \
                 recovered"
            )),
            None => loaded,
        };
        let outcome = loaded.map(|loaded| self.apply_reload(loaded.options, loaded.statics));
        if let Err(why) = &outcome {
            tracing::error!("reload failed; the running settings are unchanged: {why}");
            self.reloader.error = Some(why.clone());
        }
        self.report_status();
        outcome
    }

    fn apply_reload(&mut self, options: LiveOptions, statics: StaticFiles) {
        let old = std::mem::replace(&mut self.options, options);
        if self.options.settings != old.settings {
            let json = serde_json::to_vec(&self.options.settings).expect("plain values");
            self.input(HostInput::Settings { json: &json });
        }
        let LiveOptions { flood_limit: limit, counters_every: every, .. } = self.options;
        if limit != old.flood_limit {
            self.rate_limiter = RateLimiter::new(limit.unwrap_or(DEFAULT_RATE), limit.is_some());
        }
        if every != old.counters_every {
            self.next_counters = self.effects.now.time + every.unwrap_or(SimDuration::MAX);
        }
        self.reloader.error = skipped_line(&statics).as_deref().map(partial_failure);
        if let Some(why) = &self.reloader.error {
            tracing::warn!("{why}");
        }
        self.reloader.statics = Some(statics);
        self.continue_comparison();
        let changed = Vec::from_iter(changed_options(&old, &self.options)).join(",");
        tracing::info!(changed = (!changed.is_empty()).then_some(changed), "reloaded");
    }

    fn continue_comparison(&mut self) {
        if let Err(why) = self.compare_statics() {
            self.reloader.error = Some(partial_failure(&why));
        }
    }

    fn next_report(&self) -> Option<SimTime> {
        self.reloader.notifier.as_ref().map(Notifier::next_report)
    }

    fn report_status(&mut self) {
        let Some(mut notifier) = self.reloader.notifier.take() else { return };
        let mut status = vec![format!("serving {} records", self.wins_server().core().names.len())];
        status.extend(self.health_problems());
        if self.reloader.error.is_some() {
            status.push("the last reload failed".into());
        }
        notifier.report(&status.join("; "), self.reloader.reader.is_none(), self.effects.now.time);
        self.reloader.notifier = Some(notifier);
    }
}

/// Words the outcome of a reload that has taken effect, except for what `why` says.
fn partial_failure(why: &str) -> String {
    format!("the files were reloaded, but {why}")
}

/// Checks that only [`RELOADABLE`] options have changed. The error lists all other changes.
fn ensure_reloadable(old: &LiveOptions, new: &LiveOptions) -> Result<(), String> {
    let mut refused = Vec::new();
    for option in changed_options(old, new) {
        if !RELOADABLE.contains(&option) {
            let from = shown_value(old, option);
            let to = shown_value(new, option);
            refused.push(format!("changing `{option}` from {from} to {to} requires a restart"));
        }
    }
    if refused.is_empty() { Ok(()) } else { Err(refused.join("; ")) }
}

/// Returns the long names of the options whose values differ.
fn changed_options<'a>(old: &'a LiveOptions, new: &'a LiveOptions) -> BTreeSet<&'a str> {
    let all = old.values.keys().chain(new.values.keys()).map(String::as_str);
    all.filter(|&option| old.values.get(option) != new.values.get(option)).collect()
}

fn shown_value(options: &LiveOptions, option: &str) -> String {
    let Some(values) = options.values.get(option) else { return "its default".into() };
    Vec::from_iter(values.iter().map(|value| value.to_string_lossy())).join(", ")
}
