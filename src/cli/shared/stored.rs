//! The inputs that an output folder keeps, with which it can repeat its runs on another computer.

use super::exit::Exit;
use serde::{Deserialize, Serialize};
use std::fs;
use std::path::{Component, Path, PathBuf};
use winstorm_base::{Build, NAMED_BYTES_MAX, file_mode, hash_bytes, read_bytes};
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_registry::without_skipped_sections;
use winstorm_results::saved::{Format, Manifest, ReadError, is_results_folder, read_sweep};
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::{Plan, Plugins, is_replaced};

/// The subfolder with the copies of the scenario and of the files that it refers to.
const INPUTS: &str = "inputs";
/// The number of bytes by which the end of a file is recognized.
const ENDING_LEN: usize = 32;

/// The files of an output folder, as (relative name, contents).
pub(crate) type Files = Vec<(String, Vec<u8>)>;

/// The scenario that a path on the command line stands for: a file, or the one that an output folder holds.
pub(crate) struct ScenarioInput {
    pub file: PathBuf,
    /// The stored overrides that still apply, followed by those of the command line.
    pub overrides: Vec<String>,
    /// `None` unless the path is an output folder.
    pub origin: Option<Origin>,
}

/// How a [`ScenarioInput`] relates to the output folder that it comes from.
pub(crate) struct Origin {
    /// The stored run, or `None` for a sweep.
    pub run: Option<StoredRun>,
    /// The `--vary` options of a sweep.
    pub varied: Vec<String>,
    /// Whether the build and the files are the same as when the folder was written.
    pub is_intact: bool,
    /// Whether the command line changes a value.
    pub is_overridden: bool,
}

/// The inputs of a run, as its output folder records them.
#[derive(Serialize, Deserialize, Debug)]
pub(crate) struct StoredInputs {
    /// The build that made the runs.
    #[serde(flatten)]
    build: Build,
    /// The name of the scenario file in [`INPUTS`].
    scenario: String,
    /// The `--set` options of the command.
    overrides: Vec<String>,
    /// The `--vary` options of a sweep.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    varied: Vec<String>,
    /// `None` for a sweep, whose runs are in its rows.
    run: Option<StoredRun>,
    files: Vec<StoredFile>,
}

/// A file in [`INPUTS`].
#[derive(Serialize, Deserialize, Debug)]
struct StoredFile {
    name: String,
    /// Shows whether the file has been edited.
    checksum: String,
    /// `None` before 0.4.0.
    #[serde(default)]
    ending: Option<Ending>,
}

/// How a file ended, which tells one that is cut short from one that is edited.
#[derive(Serialize, Deserialize, PartialEq, Debug)]
struct Ending {
    len: usize,
    /// The checksum of the last [`ENDING_LEN`] bytes.
    checksum: String,
}

/// A run whose digest is known.
#[derive(Serialize, Deserialize, Clone, Debug)]
pub(crate) struct StoredRun {
    pub seed: u64,
    /// The time at which the run was stopped, if that was before the end of the scenario.
    pub until_ns: Option<u64>,
    /// Whether `--deny-warnings` was given.
    pub denies_warnings: bool,
    /// Sixteen hex digits.
    pub digest: String,
}

impl ScenarioInput {
    /// Finds the scenario at `path`, and adds the overrides `given` on the command line. Warns if a stored
    /// scenario may not repeat its runs.
    pub(crate) fn at(
        plugins: &Plugins,
        path: &Path,
        given: &[String],
    ) -> Result<ScenarioInput, Exit> {
        let mut given = given.to_vec();
        if !StoredInputs::is_in(path) {
            if is_results_folder(path) {
                Manifest::read(path).map_err(unreadable(path))?;
                return Err(usage_error!(
                    "{} holds no inputs, because it is from a search or a comparison; give a scenario \
                     file instead",
                    path.display()
                ));
            }
            return Ok(ScenarioInput { file: path.into(), overrides: given, origin: None });
        }
        let inputs = StoredInputs::read(path)?;
        // Repeating a stored option changes nothing, unless it overrides another that is not repeated.
        let others = Vec::from_iter(inputs.overrides.iter().filter(|old| !given.contains(old)));
        given.retain(|new| {
            !inputs.overrides.contains(new)
                || others.iter().any(|old| is_replaced(old, std::slice::from_ref(new)))
        });
        let file = path.join(INPUTS).join(&inputs.scenario);
        let is_intact = inputs.check(plugins, path)?;
        let origin = Origin {
            run: inputs.run,
            varied: inputs.varied,
            is_intact,
            is_overridden: !given.is_empty(),
        };
        let mut overrides = inputs.overrides;
        overrides.retain(|old| !is_replaced(old, &given));
        overrides.extend(given);
        Ok(ScenarioInput { file, overrides, origin: Some(origin) })
    }
}

impl StoredRun {
    pub(crate) fn of(result: &RunResult) -> StoredRun {
        let until_ns = result.ends_early.then_some(result.sim_time.nanos());
        StoredRun {
            seed: result.seed,
            until_ns,
            denies_warnings: result.denies_warnings,
            digest: format!("{:016x}", result.digest),
        }
    }
}

impl StoredFile {
    fn new(name: &str, bytes: &[u8]) -> StoredFile {
        StoredFile { name: name.into(), checksum: checksum(bytes), ending: Some(Ending::of(bytes)) }
    }

    /// Returns whether `changed`, which the file holds now, lacks the end of the original.
    fn is_cut_short(&self, changed: &[u8]) -> bool {
        let found = Ending::of(changed);
        match &self.ending {
            Some(ending) => found.len < ending.len && found.checksum != ending.checksum,
            // Editors keep the end of the last line.
            None => self.name.ends_with(".toml") && !changed.ends_with(b"\n"),
        }
    }
}

impl Ending {
    fn of(bytes: &[u8]) -> Ending {
        let last = &bytes[bytes.len().saturating_sub(ENDING_LEN)..];
        Ending { len: bytes.len(), checksum: checksum(last) }
    }
}

/// The files that store the inputs in an output folder.
#[derive(Default)]
pub(crate) struct InputCopies {
    pub files: Files,
    /// The files of which they are copies.
    pub originals: Vec<PathBuf>,
}

/// Returns the files that store the inputs of `plan` in an output folder.
pub(crate) fn input_files(
    plan: &Plan,
    overrides: &[String],
    varied: &[String],
    run: Option<StoredRun>,
) -> InputCopies {
    let inputs = plan.input_files();
    let (scenario, _) = inputs.first().expect("the scenario comes first");
    let record = StoredInputs {
        build: winstorm_explore::build(&plan.plugins),
        scenario: scenario.clone(),
        overrides: overrides.to_vec(),
        varied: varied.to_vec(),
        run,
        files: inputs.iter().map(|(name, bytes)| StoredFile::new(name, bytes)).collect(),
    };
    InputCopies { files: record.with_files(inputs), originals: plan.files.clone() }
}

/// Gives each of the `written` files that is a copy of one of `originals` the mode of that file.
/// External programs see the modes, so a run would not repeat without them.
pub(crate) fn keep_modes(originals: &[PathBuf], written: &[PathBuf]) {
    for original in originals {
        let Some(mode) = file_mode(original) else { continue };
        for copy in written.iter().filter(|copy| copy.file_name() == original.file_name()) {
            if let (Ok(copied), Ok(whole)) = (fs::read(copy), fs::read(original))
                && (copied == whole || without_skipped_sections(&whole) == Some(copied))
            {
                set_mode(copy, mode);
            }
        }
    }
}

impl StoredInputs {
    /// Returns whether `path` is an output folder that has its inputs.
    pub(crate) fn is_in(path: &Path) -> bool {
        Format::Inputs.belongs_in(path)
    }

    /// Returns whether `path` is the output folder of a single run.
    pub(crate) fn has_run(path: &Path) -> bool {
        StoredInputs::is_in(path)
            && StoredInputs::read(path).is_ok_and(|inputs| inputs.run.is_some())
    }

    pub(crate) fn read(folder: &Path) -> Result<StoredInputs, Exit> {
        let record: StoredInputs = Format::Inputs.read(folder).map_err(unreadable(folder))?;
        // The folder may come from a stranger, and must not make us read or copy other files.
        for name in record.files.iter().map(|file| &file.name).chain([&record.scenario]) {
            let file = folder.join(INPUTS).join(name);
            let is_plain =
                Path::new(name).components().all(|part| matches!(part, Component::Normal(_)));
            if !is_plain
                || file.exists() && (!file.is_file() || path_below(folder, &file).is_none())
            {
                let error = Format::Inputs.error(format!("`{name}` is not a file in this folder"));
                return Err(unreadable(folder)(error));
            }
        }
        Ok(record)
    }

    /// Warns of everything that may keep the runs in `folder` from repeating, and returns `true` if there
    /// is nothing. Fails if a file is cut short, because the rest of a scenario might well pass.
    fn check(&self, plugins: &Plugins, folder: &Path) -> Result<bool, Exit> {
        let own = winstorm_explore::build(plugins);
        let mut is_intact = self.build == own;
        if !is_intact {
            noteln!(
                "warning: {} was written by winstorm {}, and this is {own}; the same seed may give another run",
                folder.display(),
                self.build
            );
        }
        for stored in &self.files {
            let file = folder.join(INPUTS).join(&stored.name);
            let change = match fs::read(&file) {
                Ok(bytes) if checksum(&bytes) == stored.checksum => continue,
                Ok(bytes) if stored.is_cut_short(&bytes) => {
                    return Err(usage_error!(
                        "{} is cut short; if you have shortened it on purpose, give {} instead of the \
                         folder, with the options in {}",
                        file.display(),
                        folder.join(INPUTS).join(&self.scenario).display(),
                        folder.join(Format::Inputs.file_name()).display()
                    ));
                }
                Ok(_) => "edited",
                Err(_) => "removed",
            };
            noteln!("warning: {} has been {change} since the results were written", file.display());
            is_intact = false;
        }
        Ok(is_intact)
    }

    /// Returns the stored inputs of `folder`, if it has any, as the files of another output folder.
    pub(crate) fn copy(folder: &Path) -> Result<InputCopies, Exit> {
        if !StoredInputs::is_in(folder) {
            return Ok(InputCopies::default());
        }
        let record = StoredInputs::read(folder)?;
        let mut inputs = Vec::new();
        let mut originals = Vec::new();
        for StoredFile { name, .. } in &record.files {
            let path = folder.join(INPUTS).join(name);
            // A file that is gone keeps its checksum, so that its loss is reported when it is needed.
            if let Ok(bytes) = fs::read(&path) {
                inputs.push((name.clone(), bytes));
                originals.push(path);
            }
        }
        Ok(InputCopies { files: record.with_files(inputs), originals })
    }

    fn with_files(&self, inputs: Files) -> Files {
        let copies = inputs.into_iter().map(|(name, bytes)| (format!("{INPUTS}/{name}"), bytes));
        copies.chain([Format::Inputs.file(self)]).collect()
    }
}

fn checksum(bytes: &[u8]) -> String {
    format!("{:016x}", hash_bytes(bytes))
}

#[cfg(unix)]
fn set_mode(path: &Path, mode: u32) {
    // Some file systems have no modes, which must not cost the results.
    _ = fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(mode));
}

#[cfg(not(unix))]
fn set_mode(_: &Path, _: u32) {}

/// Reads the runs in the output folder of a sweep or run.
pub(crate) fn read_rows(plugins: &Plugins, folder: &Path) -> Result<Sweep, ReadError> {
    let sweep = read_sweep(plugins.catalogue(), &Format::Rows.read_text(folder)?)?;
    // A manifest from before 0.4.0 has no lengths, so only the summary shows that lines are missing.
    if sweep.missing() > 0
        && let Some(runs) = Extent::of(folder).runs
        && runs > sweep.rows.len()
    {
        let why = format!("the file is cut short: it has {} of {runs} runs", sweep.rows.len());
        return Err(Format::Rows.error(why));
    }
    Ok(sweep)
}

/// Returns whether `folder` holds a single run that a signal has stopped.
pub(crate) fn is_interrupted_run(folder: &Path) -> bool {
    Extent::of(folder).missing_ns.is_some()
}

/// What the summary of a folder says of how far its command got. The rows do not say that.
#[derive(Deserialize, Default)]
struct Extent {
    /// The number of runs of a sweep.
    runs: Option<usize>,
    /// The simulated time that an interrupted run lacks.
    missing_ns: Option<u64>,
}

impl Extent {
    /// Reads the summary in `folder`. Nothing is known of rows that were passed on without it.
    fn of(folder: &Path) -> Extent {
        let summary = read_bytes(&folder.join("summary.json"), NAMED_BYTES_MAX).unwrap_or_default();
        serde_json::from_slice(&summary).unwrap_or_default()
    }
}

/// Returns a function that reports why the results in `folder` cannot be read.
pub(crate) fn unreadable(folder: &Path) -> impl Fn(ReadError) -> Exit {
    move |error| usage_error!("cannot read the results in `{}`: {error}", folder.display())
}

/// Says so if the results in `folder` were made by other `builds` than the running one.
pub(crate) fn note_other_builds<'a>(
    plugins: &Plugins,
    folder: &Path,
    builds: impl IntoIterator<Item = &'a Build>,
) {
    let own = winstorm_explore::build(plugins);
    for build in builds.into_iter().filter(|build| **build != own) {
        noteln!("note: {} holds results of winstorm {build}, and this is {own}", folder.display());
    }
}

/// Returns the path of `file` relative to `folder`, or `None` if it is not in that folder.
pub(crate) fn path_below(folder: &Path, file: &Path) -> Option<PathBuf> {
    let file = file.canonicalize().ok()?;
    let folder = folder.canonicalize().ok()?;
    file.strip_prefix(folder).ok().map(Path::to_path_buf)
}
