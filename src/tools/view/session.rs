//! Decodes the page's requests and dispatches them. [`Reply`] declares the answers.
//!
//! A session keeps no state for a page: each request carries the whole [`Source`] that it is about.
//! Recent runs are cached by their source, and a run that has left the cache is executed again.
//! Everything that can change a run must therefore be part of `Source`, and a cancelled run must
//! never enter the cache.

use crate::client::{Answer, Client, Message, ensure_wanted, report_progress};
use crate::folder::Folder;
use crate::reply::{Launch, LookupChanges, Reply, RunSummary};
use crate::{actions, edit, examples, faults, inspect, jobs, lookups, messages, settings, victims};
use serde::Deserialize;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use ts_rs::TS;
use winstorm_base::{ActorId, SimTime, unique_in_order};
use winstorm_explore::lookups::Lookups;
use winstorm_explore::{
    RunOptions, Snapshots, TrialRunner, assign_blame, catch_panic, flattened,
    weigh_assumptions_within,
};
use winstorm_language::tables::ScenarioKeys;
use winstorm_report::data;
use winstorm_scenario::metrics::{Note, RunResult};
use winstorm_scenario::{Diagnostics, FileSource, Loader, Plan, Plugins, SweepPlan};
use winstorm_sim::HostId;

/// The number of recent runs that are kept.
const RUNS_KEPT: usize = 6;
/// The number of faults that can be added one by one before a run starts from time zero again.
const SPARE_FAULTS: u32 = 8;
/// The largest number of snapshots of a run.
const SNAPSHOTS_MAX: usize = 20;
/// The memory for the snapshots of a large run, in bytes, by the estimate of its plan. With fewer snapshots,
/// a click repeats more of the past, but has fewer snapshots to take for the rest of the run.
const SNAPSHOT_BYTES_MAX: u64 = 128 << 20;
/// The number of snapshots that a run gets despite [`SNAPSHOT_BYTES_MAX`], if the machine has the memory.
const SNAPSHOTS_MIN: usize = 4;
/// The maximum number of state changes in the lanes of the timeline, and again in all other lanes.
const SPANS_MAX: usize = 400_000;
/// The number of events that the alternatives of assumptions may take while the user waits for a run.
const WEIGHING_EVENTS: u64 = 500_000;
/// The real time between two progress reports of a run.
const PROGRESS_INTERVAL_MS: u128 = 200;

/// The settings of a [`Session`].
#[derive(Default)]
pub struct SessionOptions {
    /// The scenario to open first. The page can access the files in its folder and no others. With
    /// `None`, only the built-in examples are available.
    pub file: Option<PathBuf>,
    /// The seed to put into each example when it is opened, and into `file` until that is saved or gets
    /// another seed.
    pub seed: Option<u64>,
    /// The overrides with which `file` is opened, each `path=value` as for `--set`. The page then shows a
    /// flattened copy of the scenario, which is saved under a new name.
    pub overrides: Vec<String>,
    /// The available memory in bytes, if it is known. A run that would need more is refused.
    pub memory: Option<u64>,
}

/// Answers the requests of any number of pages.
pub struct Session {
    plugins: Plugins,
    folder: Option<Folder>,
    options: SessionOptions,
    /// The text of the first file when the session began, until a page saves that file.
    first_text: Mutex<Option<String>>,
    /// The most recently used runs, latest first.
    runs: Mutex<Vec<Arc<Run>>>,
    /// The snapshots of the run that was executed last. They also serve any other run for as long
    /// as that is the same.
    snapshots: Mutex<Arc<Snapshots>>,
}

/// A version of a scenario, which identifies a run.
#[derive(Clone, PartialEq, Deserialize, TS)]
pub(crate) struct Source {
    /// The file name in the session's folder, or the path of an example.
    name: String,
    is_example: bool,
    text: String,
    /// The [`Folder::generation`] of the files that the text refers to.
    generation: u64,
}

struct Run {
    source: Source,
    plan: Arc<Plan>,
    result: RunResult,
}

/// A request of the page. Times are in microseconds.
#[derive(Deserialize, TS)]
#[serde(rename_all = "snake_case")]
#[ts(optional_fields = nullable)]
pub(crate) enum Request {
    Start {},
    Examples {},
    Open { name: String, is_example: bool },
    Poll { name: String },
    Save { name: String, text: String, revision: Option<String> },
    Check { source: Source },
    Append { source: Source, entry: edit::NewEntry },
    ChangeFault { source: Source, label: String, change: faults::FaultChange },
    Variant { source: Source, seed: Option<String>, picks: Vec<String> },
    Extend { source: Source },
    Variants { source: Source },
    Settings { source: Source },
    Run { source: Source, previous: Option<Source>, metric: Option<String> },
    Actions { source: Source, target: actions::Target },
    Tables { source: Source, host: String, at: u64, filter: String },
    History { source: Source, name: String },
    Messages { source: Source, at: u64, looks_back: bool, filter: messages::Filter },
    Packet { source: Source, host: u32, at: u64, position: usize },
    Why { source: Source, expectation: usize },
    WhyLookup { source: Source, host: u32, at: u64, name: String },
    Sweep { source: Source, seeds: u64, vary: Option<String> },
    Search { source: Source },
    Survive { source: Source },
    Shrink { source: Source },
}

impl Session {
    /// Creates a session whose scenarios can use `plugins`.
    pub fn new(plugins: Plugins, options: SessionOptions) -> Session {
        let folder = options.file.clone().map(Folder::of);
        // A file that cannot be read is reported when a page opens it.
        let first = folder.as_ref().and_then(|folder| folder.read(&folder.first_name()).ok());
        Session {
            plugins,
            folder,
            options,
            first_text: Mutex::new(first.map(|(text, _)| text)),
            runs: Mutex::default(),
            snapshots: Mutex::default(),
        }
    }

    /// Answers one request, a JSON object such as `{"examples": {}}`, by sending messages to `client`.
    /// An invalid request, a cancellation and a panic all end in an `error` message.
    pub fn handle(&self, request: &[u8], client: &dyn Client) {
        let outcome = catch_panic(|| -> Answer<String> {
            let answer = self.answer(serde_json::from_slice(request)?, client)?;
            ensure_wanted(client)?;
            Ok(serde_json::to_string(&answer)?)
        });
        match outcome {
            Ok(Ok(answer)) => client.send(answer),
            Ok(Err(error)) => Message::Error(error.to_string()).send_to(client),
            Err(panic) => {
                Message::Error(format!("internal error in winstorm: {panic}")).send_to(client)
            }
        }
    }

    fn answer(&self, request: Request, client: &dyn Client) -> Answer<Reply> {
        let run = |source: Source| self.run(source, client);
        let stopped = || client.is_gone();
        let runner = |plan: &Plan| -> Answer<TrialRunner<'_>> {
            Ok(TrialRunner::new(self.threads(plan)?, &stopped).with_memory(self.options.memory))
        };
        match request {
            Request::Start {} => Ok(Reply::Start(Launch {
                file: self.folder.as_ref().map(Folder::first_name),
                overrides: self.options.overrides.clone(),
            })),
            Request::Examples {} => Ok(Reply::Examples(examples::list())),
            Request::Open { name, is_example: true } => {
                let text = examples::text(&name).ok_or(format!("there is no example {name}"))?;
                let seed = self.options.seed.map(|seed| seed.to_string());
                Ok(Reply::Open { text: text.into(), revision: None, generation: 0, seed })
            }
            Request::Open { name, is_example: false } => {
                let (text, revision) = self.folder()?.read(&name)?;
                let generation = self.folder()?.generation();
                let seed = self.seed_for(&name, &text).map(|seed| seed.to_string());
                Ok(Reply::Open { text, revision: Some(revision), generation, seed })
            }
            Request::Poll { name } => {
                let revision = self.folder()?.read(&name).ok().map(|(_, revision)| revision);
                Ok(Reply::Poll { revision, generation: self.folder()?.generation() })
            }
            Request::Save { name, text, revision } => {
                let revision = self.folder()?.save(&name, &text, revision.as_deref())?;
                if name == self.folder()?.first_name() {
                    *self.first_text.lock().expect("the value is only replaced") = None;
                }
                Ok(Reply::Save(revision))
            }
            Request::Check { source } => {
                let file = self.loader(&source)?.path;
                let loaded = self.try_load(&source, &[])?;
                let plan = loaded.as_ref().map(|sweep| &sweep.plan);
                Ok(Reply::Check(data::check(&file.display().to_string(), plan)))
            }
            Request::Append { source, entry } => {
                let source = Source { text: edit::append(&source.text, &entry)?, ..source };
                self.load(&source, &[]).map(|_| Reply::Append(source.text))
            }
            Request::ChangeFault { source, label, change } => {
                self.change_fault(source, &label, &change).map(Reply::ChangeFault)
            }
            Request::Variants { source } => {
                Ok(Reply::Variants(settings::varied(&self.load(&source, &[])?.plan)))
            }
            Request::Settings { source } => {
                Ok(Reply::Settings(settings::suggestions(&run(source)?.plan)))
            }
            Request::Variant { source, seed, picks } => {
                let text = if picks.is_empty() {
                    source.text
                } else {
                    flattened(&self.load(&source, &picks)?)
                };
                match seed {
                    Some(seed) => edit::with_seed(&text, &seed).map(Reply::Variant),
                    None => Ok(Reply::Variant(text)),
                }
            }
            Request::Extend { source } => {
                let duration = self.load(&source, &[])?.plan.duration * 2;
                let value = format!("{:?}", duration.to_exact_string());
                Ok(Reply::Extend(edit::with_key(&source.text, ScenarioKeys::DURATION, &value)))
            }
            Request::Run { source, previous, metric } => {
                let previous = previous.and_then(|previous| run(previous).ok());
                Ok(Reply::Run(Box::new(
                    run(source)?.describe(previous.as_deref(), metric.as_deref()),
                )))
            }
            Request::Actions { source, target } => {
                actions::offered(&run(source)?.plan, &target).map(Reply::Actions)
            }
            Request::Tables { source, host, at, filter } => {
                let run = run(source)?;
                inspect::tables(&run.plan, &host, run.time(at), &filter, &self.snapshots(), client)
                    .map(Reply::Tables)
            }
            Request::History { source, name } => {
                inspect::history(&run(source)?.plan, &name, client).map(Reply::History)
            }
            Request::Messages { source, at, looks_back, filter } => {
                let run = run(source)?;
                messages::around(&run.plan, &run.result, run.time(at), looks_back, filter, client)
                    .map(Reply::Messages)
            }
            Request::Packet { source, host, at, position } => {
                let run = run(source)?;
                messages::packet(&run.plan, ActorId(host), run.time(at), position, client)
                    .map(Reply::Packet)
            }
            Request::Why { source, expectation } => {
                let Run { plan, result, .. } = &*run(source)?;
                let failure = result
                    .expectations
                    .get(expectation)
                    .ok_or("the run has no such expectation")?;
                inspect::why(plan, result, failure, &runner(plan)?).map(Reply::Why)
            }
            Request::WhyLookup { source, host, at, name } => {
                let Run { plan, result, .. } = &*run(source)?;
                let failure = lookups::as_failure(plan, result, HostId(host), at, &name)?;
                inspect::why(plan, result, &failure, &runner(plan)?).map(Reply::WhyLookup)
            }
            Request::Sweep { source, seeds, vary } => {
                let varied = Vec::from_iter(vary);
                let loaded = self.loader(&source)?.load(&source.text, &[], &varied);
                let threads = |plan: &Plan| self.threads(plan);
                jobs::sweep(&loaded.map_err(first_error)?, &varied, seeds, &threads, client)
                    .map(Reply::Sweep)
            }
            Request::Survive { source } => {
                let loaded = self.load(&source, &[])?;
                jobs::survive(&loaded, &runner(&loaded.plan)?, client).map(Reply::Survive)
            }
            Request::Search { source } => {
                let loaded = self.load(&source, &[])?;
                jobs::search(&loaded, &runner(&loaded.plan)?, client).map(Reply::Search)
            }
            Request::Shrink { source } => {
                let Run { plan, result, .. } = &*run(source)?;
                jobs::shrink(plan, result, self.threads(plan)?, client).map(Reply::Shrink)
            }
        }
    }

    /// Returns the text of `source` with the fault `label` changed. If the change would make the
    /// scenario invalid, the error names the line that is in the way.
    fn change_fault(
        &self,
        source: Source,
        label: &str,
        change: &faults::FaultChange,
    ) -> Answer<String> {
        let text = faults::change(&self.load(&source, &[])?.plan, label, change)?;
        let source = Source { text, ..source };
        let Err(errors) = self.try_load(&source, &[])? else { return Ok(source.text) };

        let Note { file, line, message, .. } = errors.errors().swap_remove(0);
        let is_in_source = file == self.loader(&source)?.path.display().to_string();
        let place = match source.text.lines().nth(line as usize - 1) {
            Some(text) if is_in_source => format!("the line `{}`", text.trim()),
            _ => format!("line {line} of {file}"),
        };
        Err(format!("first change {place}, which would be wrong: {message}").into())
    }

    /// Returns the seed of the command line if it applies to the file `name`, which holds `text`. It
    /// yields to any seed that was chosen later, which the next save would otherwise take back.
    fn seed_for(&self, name: &str, text: &str) -> Option<u64> {
        let seed = self.options.seed?;
        let first_text = self.first_text.lock().expect("the value is only replaced").clone()?;
        let is_first_file = name == self.folder.as_ref()?.first_name();
        (is_first_file && edit::seed_of(text) == edit::seed_of(&first_text)).then_some(seed)
    }

    fn folder(&self) -> Answer<&Folder> {
        Ok(self
            .folder
            .as_ref()
            .ok_or("the page was started without a file, so it has no folder")?)
    }

    fn loader(&self, source: &Source) -> Answer<Loader> {
        let (path, files) = if source.is_example {
            (source.name.clone().into(), FileSource::Embedded(examples::FILES))
        } else {
            (self.folder()?.path(&source.name)?, FileSource::Disk)
        };
        Ok(Loader { plugins: self.plugins.clone(), path, files })
    }

    /// Loads a scenario, and watches the other files that it tries to read.
    fn try_load(
        &self,
        source: &Source,
        overrides: &[String],
    ) -> Answer<Result<SweepPlan, Diagnostics>> {
        let (loaded, files) = self.loader(source)?.load_listing_files(&source.text, overrides, &[]);
        if !source.is_example {
            // The first file is the scenario itself.
            self.folder()?.watch(files.into_iter().skip(1));
        }
        Ok(loaded)
    }

    /// Like [`Session::try_load`], but fails with the first error in the scenario.
    fn load(&self, source: &Source, overrides: &[String]) -> Answer<SweepPlan> {
        Ok(self.try_load(source, overrides)?.map_err(first_error)?)
    }

    /// Returns the number of runs of `plan` that can execute at once, or an error if not even one fits
    /// in memory.
    fn threads(&self, plan: &Plan) -> Answer<usize> {
        let need = plan.memory().bytes;
        let have = self.options.memory.unwrap_or(u64::MAX);
        if need > have {
            let [need, have] = [need, have].map(|bytes| bytes >> 20);
            return Err(format!(
                "a run needs about {need} MB of memory, but only {have} MB are available"
            )
            .into());
        }
        Ok((have / need).min(winstorm_explore::threads() as u64) as usize)
    }

    /// Returns the run of `source`, which is executed unless it is among the recent ones.
    fn run(&self, source: Source, client: &dyn Client) -> Answer<Arc<Run>> {
        let recent = || self.runs.lock().expect("the list is only searched and reordered");
        // The lock is released during the run, so another request may add the same run meanwhile.
        let known = recent().iter().find(|run| run.source == source).cloned();
        let run = match known {
            Some(run) => run,
            None => Arc::new(self.execute(source, client)?),
        };

        let mut runs = recent();
        runs.retain(|other| other.source != run.source);
        runs.insert(0, run.clone());
        runs.truncate(RUNS_KEPT);
        Ok(run)
    }

    fn execute(&self, source: Source, client: &dyn Client) -> Answer<Run> {
        let plan = Arc::new(self.load(&source, &[])?.plan);
        // Refuse a run that does not fit in memory.
        self.threads(&plan)?;

        let mut last_interval = 0;
        let mut progress = |at: SimTime| {
            let interval = client.elapsed().as_millis() / PROGRESS_INTERVAL_MS;
            if interval > last_interval {
                report_progress(client, at.0, plan.duration.0);
            }
            last_interval = interval;
            !client.is_gone()
        };
        let earlier = self.snapshots();
        let mut snapshots = self.snapshots_for(&plan);
        let options = RunOptions {
            resumes_from: Some(&earlier),
            snapshots: Some(&mut snapshots),
            lanes: true,
            details: true,
            progress: Some(&mut progress),
            ..RunOptions::default()
        };
        let mut result = winstorm_explore::run(&source.name, &plan, options)?;
        // A cancelled run returns a partial result, which must not be cached.
        ensure_wanted(client)?;
        let stopped = || client.is_gone();
        let runner = TrialRunner::new(1, &stopped);
        assign_blame(&plan, &mut result, &runner, Some(&snapshots))?;
        weigh_assumptions_within(WEIGHING_EVENTS, &plan, &mut result, &runner)?;
        *self.snapshots.lock().expect("the value is only replaced") = Arc::new(snapshots);
        Ok(Run { source, plan, result })
    }

    fn snapshots(&self) -> Arc<Snapshots> {
        self.snapshots.lock().expect("the value is only replaced").clone()
    }

    /// Asks for evenly spaced snapshots of a run of `plan`, and for one before the fault that was
    /// added last, where the user is most likely to look.
    fn snapshots_for(&self, plan: &Plan) -> Snapshots {
        let affordable = (SNAPSHOT_BYTES_MAX / plan.memory().bytes_per_snapshot()) as usize;
        let wanted = affordable.clamp(SNAPSHOTS_MIN, SNAPSHOTS_MAX);
        let count = Snapshots::count_max(plan, self.options.memory).min(wanted);
        let spaced = (1..count as u64).map(|nth| SimTime(plan.duration.0 / count as u64 * nth));
        let times = spaced.chain(Snapshots::fault_times(plan, plan.seed)).take(count);
        Snapshots::at(times, SPARE_FAULTS)
    }
}

/// Returns the message of the first of `errors`, with its hint.
fn first_error(errors: Diagnostics) -> String {
    let first = errors.errors().swap_remove(0);
    match first.hint {
        Some(hint) => format!("{}; {hint}", first.message),
        None => first.message,
    }
}

impl Run {
    /// Converts a time of the page to a time within the run.
    fn time(&self, micros: u64) -> SimTime {
        SimTime(micros.saturating_mul(1000).min(self.plan.duration.0))
    }

    /// Returns all that the page shows without a further request, including the lookups that have
    /// changed since the run `previous`. The page opens on the incident behind `metric`, if there is one.
    fn describe(&self, previous: Option<&Run>, metric: Option<&str>) -> RunSummary {
        let Run { plan, result, .. } = self;
        let current = Lookups::of(plan, result);
        let before = previous.and_then(|run| Lookups::of(&run.plan, &run.result));
        let changes = current.as_ref().zip(before).map(|(current, before)| LookupChanges {
            lost: lookups::rows(plan, current.lost_since(&before)),
            regained: lookups::rows(before.plan(), before.regained_in(current)),
        });
        let problems = current.as_ref().map(Lookups::problems).unwrap_or_default();
        let picture = data::picture(result, plan, SPANS_MAX, metric);
        let protocols =
            plan.plugins.iter().filter(|plugin| !plugin.tracing.packets.kinds.is_empty());
        let registry_keys = actions::clusters(plan).flat_map(|cluster| cluster.registry_keys);
        RunSummary {
            outcome: data::outcome(result),
            victims: victims::victims(plan, result, &picture.opening),
            picture,
            faults: faults::entries(plan),
            about: plan.opening_comment.clone(),
            protocols: protocols.map(|plugin| plugin.name).collect(),
            registry_keys: unique_in_order(registry_keys),
            varied: settings::varied(plan),
            symptom: plan.kb.as_ref().map(|article| article.symptom.clone()),
            has_lookups: result
                .charts
                .activity
                .lookup_log
                .as_ref()
                .is_some_and(|log| !log.is_empty()),
            are_lookups_estimated: lookups::are_estimated(plan),
            lookup_problems: lookups::rows(plan, problems),
            lookup_changes: changes,
            lookup_caveats: lookups::caveats(plan, result),
        }
    }
}
