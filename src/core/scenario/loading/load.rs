//! Loads a scenario file into a plan, or reports all its errors.
//!
//! Every entry point that takes text ends in `load_checked`, whose stages run in this order:
//!
//! 1. Parse the file and merge its includes. A gap in the document ends the load.
//! 2. Apply `--set` and `--vary`, so that their values are checked like those of the file.
//! 3. Expand the templates within their limits, and check the required plugins. A failure ends the load.
//! 4. Check the structure, and lower the document to a plan even if that check found errors.
//! 5. Check the variants: `vary`, guesses, `small` and `kb`.
//!
//! Code that changes a document changes it as written, and expands it again before lowering it.
//! A [`Loader`] passes every file name through `Loader::locate`, which confines it to the
//! scenario's folder. A plan keeps the files that it has read, and is reloaded from those copies.

use super::include::{Includer, OUTSIDE, ReadIncluded, confined, rebase_file_names};
use super::overrides::{SetOptions, apply_edits, apply_options};
use super::required_plugins::check_required_plugins;
use super::templates::Expanded;
use super::variants::VariantChecker;
use crate::lower::ReadFile;
use crate::metrics::Timeline;
use crate::plan::scenario_plan::Plan;
use crate::plan::step::StepPlan;
use crate::plugin::list::Plugins;
use crate::source::scenario_source::{FileSource, InputFile, ScenarioSource};
use crate::source::variation::{Edit, InvalidEdit};
use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use winstorm_base::{NAMED_BYTES_MAX, SimDuration, SimTime, SortedMap, file_mode, read_bytes};
use winstorm_language::check::check_scenario;
use winstorm_language::diagnose::{Basis, Diagnostic, Diagnostics};
use winstorm_language::document::{Span, Table, span_of, with_unix_lines};
use winstorm_language::paths::is_replaced;
use winstorm_language::tables::ScenarioKeys;
use winstorm_language::vary::{Axis, axes, base, chosen, combinations, without_guesses};

/// The maximum size of a scenario file in bytes. Scenarios are written by hand, so a real one is
/// far smaller.
const FILE_BYTES_MAX: u64 = 16 << 20;
/// The number by which spans refer to the scenario file, as opposed to options and included files.
const SCENARIO_SOURCE: u32 = 0;

/// Loads a scenario from its text.
///
/// `path` is the name used in messages, and `overrides` are `path=value` strings. `read_file` reads
/// the files that the scenario refers to, by paths relative to it.
///
/// # Errors
///
/// Returns all errors in the file and the overrides. No partial plan is produced.
pub fn load(
    plugins: &Plugins,
    path: &str,
    text: &str,
    overrides: &[String],
    read_file: &dyn Fn(&str) -> Result<String, String>,
) -> Result<Plan, Diagnostics> {
    let read_bytes = |file: &str| read_file(file).map(|text| text.into_bytes().into());
    let read_included = |file: &str| Ok((file.into(), read_file(file)?));
    let loaded = load_checked(plugins, path, text, overrides, &[], &read_bytes, &read_included);
    loaded.map(|loaded| loaded.plan)
}

/// A scenario that has passed all checks.
struct Loaded {
    plan: Plan,
    /// The document as written, with includes merged and overrides applied.
    root: Table,
    options: SetOptions,
    /// An empty collection of diagnostics that knows the document's sources.
    sources: Diagnostics,
}

/// Parses and validates a scenario.
fn load_checked(
    plugins: &Plugins,
    path: &str,
    text: &str,
    overrides: &[String],
    varied: &[String],
    read_file: &ReadFile<'_>,
    read_included: &ReadIncluded<'_>,
) -> Result<Loaded, Diagnostics> {
    // The plan keeps the files that were read, so that it can be loaded again without them.
    let files = RefCell::new(SortedMap::new());
    let read_file = &|file: &str| {
        let input = read_file(file)?;
        files.borrow_mut().insert(file.into(), input.clone());
        Ok(input)
    };

    let text = with_unix_lines(text);
    let mut diagnostics = Diagnostics::new(path, &text, overrides, varied);
    let name = Path::new(path).file_name().unwrap_or_default().to_string_lossy().into();
    let mut includer = Includer::new(plugins, name, read_included, &mut diagnostics);
    let mut root = includer.document(SCENARIO_SOURCE, &text);
    // Errors that have no location, such as a missing top-level key, point at the first line.
    let start = span_of(SCENARIO_SOURCE, 0..text.lines().next().map_or(0, str::len));
    if includer.has_gaps {
        let syntax_errors = includer.syntax_errors;
        check_incomplete(plugins, &root, start, &syntax_errors, &mut diagnostics);
        return Err(diagnostics);
    }

    let options = SetOptions::new(&root, overrides);
    apply_options(plugins, &mut root, overrides, varied, &mut diagnostics);
    let Some(expanded) = Expanded::of(plugins, &root, &mut diagnostics) else {
        return Err(diagnostics);
    };
    check_required_plugins(plugins, &root, &mut diagnostics)?;
    check_scenario(plugins.vocabulary(), &expanded.root, start, &mut diagnostics);

    let mut plan = expanded.plan(plugins, opening_comment(&text), &mut diagnostics, read_file);
    plan.notes = diagnostics.notes();
    plan.text = text;
    for (path, file) in &diagnostics.sources.included {
        plan.text += &format!("\n# Included: {path}\n{}", file.text);
    }

    let no_errors = diagnostics.emptied();
    let variants = VariantChecker { plugins, start, read_file, options: &options, no_errors };
    variants.check_vary(&root, plan.hosts.len(), &mut diagnostics);
    // An alternative may conflict with an override. That is reported when it is simulated.
    if overrides.is_empty() {
        variants.check_guesses(&root, &mut diagnostics);
        variants.check_kb(&root, &mut diagnostics);
    }
    variants.check_small(&root, &mut diagnostics);
    if !diagnostics.is_empty() {
        return Err(diagnostics);
    }

    let sources = variants.no_errors;
    plan.source = Arc::new(ScenarioSource {
        expanded: expanded.into_changed(),
        written: root.clone(),
        texts: sources.clone(),
        files: files.take(),
        ..Default::default()
    });
    Ok(Loaded { plan, root, options, sources })
}

impl Plan {
    /// Returns a loader for other texts in place of this plan's scenario file.
    pub fn loader(&self) -> Loader {
        let path_in_messages = || self.source.texts.sources.scenario.path.clone().into();
        let path = self.files.first().cloned().unwrap_or_else(path_in_messages);
        Loader { plugins: self.plugins.clone(), path, files: self.source.file_source }
    }

    /// Returns the text of the scenario file, without that of the included files.
    pub fn own_text(&self) -> &str {
        &self.source.texts.sources.scenario.text
    }

    /// Returns the scenario and then every file that it refers to, as they were when the plan was loaded.
    /// Each comes with its path relative to the scenario's folder, with `/` as the separator, and is
    /// [fit to be passed on](Plan::copy_to_pass_on).
    pub fn input_files(&self) -> Vec<(String, Vec<u8>)> {
        let sources = &self.source.texts.sources;
        let name = Path::new(&sources.scenario.path).file_name().unwrap_or_default();
        let mut files = SortedMap::new();
        for (path, file) in &sources.included {
            files.insert(path.clone(), file.text.clone().into_bytes());
        }
        for (path, InputFile { bytes, .. }) in &self.source.files {
            // The scenario would not find a copy of a file that it names by an absolute path.
            if let Some(path) = confined("", path) {
                let copy = self.copy_to_pass_on(&path, bytes.clone());
                files.insert(path, copy);
            }
        }
        let name = name.to_string_lossy().replace(char::is_control, "_");
        files.remove(&name);
        [(name, self.own_text().into())].into_iter().chain(files).collect()
    }

    /// Returns what a copy of the input file `path` should hold, given its `bytes`. That is all of them,
    /// except for the keys of a `.reg` file that no run reads, which may be a user's private data.
    pub fn copy_to_pass_on(&self, path: &str, bytes: Vec<u8>) -> Vec<u8> {
        if self.verbatim_files.iter().any(|file| confined("", file).as_deref() == Some(path)) {
            return bytes;
        }
        winstorm_registry::without_skipped_sections(&bytes).unwrap_or(bytes)
    }

    /// Loads this plan's scenario again with further `path=value` overrides. No file is read again.
    /// A new override replaces an earlier one of the same path.
    ///
    /// # Errors
    ///
    /// Returns the errors that the overrides cause.
    pub fn with_overrides(&self, overrides: &[String]) -> Result<Plan, Diagnostics> {
        self.reload(|old| !is_replaced(old, overrides), overrides)
    }

    /// Returns a plan with the same runs, in which each step has the times that it had in the run of
    /// `timeline`, so that investigators can find the steps that wait for an event, repeat or have a range.
    pub fn with_step_times(self: &Arc<Plan>, timeline: &Timeline) -> Arc<Plan> {
        let is_fixed = |step: &StepPlan| step.trigger.is_none() && step.drawn_from.is_none();
        if self.steps.iter().all(is_fixed) {
            return self.clone();
        }
        let mut plan = Plan::clone(self);
        for (step, time) in plan.steps.iter_mut().zip(&timeline.step_times) {
            if !is_fixed(step) {
                // A step that never ran is placed just after the end of the run.
                step.at = time.unwrap_or(SimTime::ZERO + self.duration + SimDuration(1));
            }
        }
        for (step, times) in timeline.step_repetitions.iter() {
            plan.steps[step.index()].repeated_at.clone_from(times);
        }
        Arc::new(plan)
    }

    /// Returns this plan with `edits`, and without its guesses and its `vary` table. No file is read or
    /// parsed again. A run of the result can resume from the snapshots of `self.varied(&[])` if the edits
    /// only add faults and steps.
    ///
    /// # Errors
    ///
    /// Returns the first error that the edits cause.
    pub fn varied(&self, edits: &[Edit]) -> Result<Plan, InvalidEdit> {
        let source = &*self.source;
        let plugins = &self.plugins;
        let mut root = without_guesses(&source.written);
        let mut errors = source.texts.clone();
        apply_edits(plugins, &mut root, edits, &mut errors)
            .map_err(|error| InvalidEdit(error.message))?;
        let first_error = |errors: &Diagnostics| InvalidEdit(errors.sorted()[0].message.clone());
        let expanded = Expanded::of(plugins, &root, &mut errors);
        let expanded = expanded.ok_or_else(|| first_error(&errors))?;
        check_scenario(plugins.vocabulary(), &expanded.root, Span::default(), &mut errors);
        let plan = expanded.plan(plugins, Vec::new(), &mut errors, &|file| self.stored_file(file));
        if !errors.is_empty() {
            return Err(first_error(&errors));
        }

        let source = ScenarioSource {
            expanded: expanded.into_changed(),
            written: root,
            texts: source.texts.clone(),
            picks: source.picks.clone(),
            edits: [&source.edits[..], &[edits.to_vec()]].concat(),
            files: source.files.clone(),
            file_source: source.file_source,
            templates: Default::default(),
        };
        Ok(Plan { source: Arc::new(source), files: self.files.clone(), ..plan })
    }

    /// Returns the values that the scenario marks as guessed.
    pub fn guesses(&self) -> Vec<crate::source::assumption::Assumption> {
        self.impact_guesses.iter().map(|guess| guess.assumption.clone()).collect()
    }

    /// Returns the subject of each comment `# guessed: SUBJECT` in the scenario, with which an import marks
    /// the values that its user should review. Whoever has checked a value removes the comment.
    pub fn guessed_values(&self) -> Vec<String> {
        let mut subjects = Vec::new();
        for line in self.own_text().lines() {
            subjects.extend(
                line.split_once("# guessed: ").map(|(_, subject)| subject.trim().to_string()),
            );
        }
        winstorm_base::unique_in_order(subjects.into_iter())
    }

    /// Returns the override that undoes `old`, one of the overrides of this plan, by restoring the
    /// previous value. Returns `None` if the scenario is invalid without `old`.
    pub fn inverse_of(&self, old: &str) -> Option<String> {
        let (path, _) = old.split_once('=')?;
        let before = self.reload(|other| other != old, &[]).ok()?;
        let value = before.source.get(path).map(winstorm_language::document::write_value);
        Some(format!("{path}={}", value.unwrap_or_default()))
    }

    /// Returns `file` as it was when the plan was loaded.
    fn stored_file(&self, file: &str) -> Result<InputFile, String> {
        self.source.files.get(file).cloned().ok_or_else(not_read)
    }

    /// Loads the scenario with the earlier overrides that `keeps` accepts, and then `overrides`.
    fn reload(
        &self,
        keeps: impl Fn(&str) -> bool,
        overrides: &[String],
    ) -> Result<Plan, Diagnostics> {
        let ScenarioSource { texts, picks, file_source, .. } = &*self.source;
        let texts = &texts.sources;
        let read_file = |file: &str| self.stored_file(file);
        let read_included = |file: &str| {
            let (_, included) =
                texts.included.iter().find(|(path, _)| path == file).ok_or_else(not_read)?;
            Ok((file.into(), included.text.clone()))
        };
        // The plan of a sweep's combination is reproduced by applying its picks as overrides.
        let kept = texts.overrides.iter().chain(picks).filter(|old| keeps(old));
        let overrides = Vec::from_iter(kept.chain(overrides).cloned());
        let path = &texts.scenario.path;
        let text = &texts.scenario.text;
        let Loaded { mut plan, .. } =
            load_checked(&self.plugins, path, text, &overrides, &[], &read_file, &read_included)?;
        Arc::make_mut(&mut plan.source).file_source = *file_source;
        for edits in &self.source.edits {
            plan = plan.varied(edits).map_err(|InvalidEdit(message)| {
                let mut errors = self.source.texts.clone();
                errors.add(Diagnostic::new(Span::default(), message));
                errors
            })?;
        }
        Ok(plan)
    }
}

fn not_read() -> String {
    "the scenario did not read this file".into()
}

/// Checks a document in which a syntax error or an unreadable included file has left gaps.
///
/// Adds only the errors that no gap can have caused: unknown keys and invalid values above the
/// first syntax error of their file. `syntax_errors` holds the locations of those errors.
fn check_incomplete(
    plugins: &Plugins,
    root: &Table,
    start: Span,
    syntax_errors: &[Span],
    out: &mut Diagnostics,
) {
    let Some(expanded) = Expanded::of(plugins, root, &mut out.emptied()) else { return };
    if check_required_plugins(plugins, root, &mut out.emptied()).is_err() {
        return;
    }
    let mut candidates = out.emptied();
    check_scenario(plugins.vocabulary(), &expanded.root, start, &mut candidates);
    expanded.name_members(&mut candidates);
    for error in candidates.sorted() {
        let gap = syntax_errors.iter().find(|gap| gap.source == error.span.source);
        let is_above_gap = gap.is_none_or(|gap| out.line_of(error.span) < out.line_of(*gap));
        if is_above_gap && matches!(error.basis, Basis::Value | Basis::Name) {
            out.add(error.clone());
        }
    }
}

/// Loads a scenario file. The files it refers to are read relative to its folder, and must be in
/// that folder or below it.
///
/// # Errors
///
/// Returns all errors in the scenario, including a failure to read a file.
pub fn load_file(
    plugins: &Plugins,
    path: &Path,
    overrides: &[String],
) -> Result<Plan, Diagnostics> {
    load_sweep(plugins, path, overrides, &[]).map(|sweep| sweep.plan)
}

/// A scenario together with the combinations of settings that a sweep runs.
pub struct SweepPlan {
    /// The base scenario, with no variation applied.
    pub plan: Plan,
    /// The combinations of settings to run, in order.
    ///
    /// Each combination is a list of indices, one per varied setting in the plan's `vary` list. An
    /// index selects one of that setting's values. If nothing varies, there is one empty
    /// combination.
    pub combinations: Vec<Vec<usize>>,
    /// An empty collection of diagnostics that knows the sources of `base`.
    sources: Diagnostics,
    loader: Loader,
    /// The document without its `vary` table.
    base: Table,
    options: SetOptions,
    /// The varied settings, in the order of the plan's `vary` list.
    axes: Vec<Axis>,
}

/// Loads a scenario file for a sweep.
///
/// `varied` holds strings of the form `path=value,value`. Each string replaces the values that the
/// file lists for that path. If the file defines named alternatives at that path, the string
/// selects among them instead.
///
/// # Errors
///
/// Returns all errors in the file, the overrides and the variations. Every combination is checked.
pub fn load_sweep(
    plugins: &Plugins,
    path: &Path,
    overrides: &[String],
    varied: &[String],
) -> Result<SweepPlan, Diagnostics> {
    load_text(plugins, path, read_scenario(path)?, overrides, varied)
}

/// Loads `text` as if it were the content of the file at `path`.
///
/// # Errors
///
/// Fails under the same conditions as [`load_sweep`].
pub fn load_text(
    plugins: &Plugins,
    path: &Path,
    text: String,
    overrides: &[String],
    varied: &[String],
) -> Result<SweepPlan, Diagnostics> {
    let loader = Loader { plugins: plugins.clone(), path: path.into(), files: FileSource::Disk };
    loader.load(&text, overrides, varied)
}

/// Loads texts as if they were the content of one scenario file.
#[derive(Clone)]
pub struct Loader {
    /// The plugins that define the language.
    pub plugins: Plugins,
    /// The path of the scenario. The file itself is not read, and need not exist.
    pub path: PathBuf,
    /// The place from which the other files in the scenario's folder are read.
    pub files: FileSource,
}

impl Loader {
    /// Loads `text`. The other arguments are those of [`load_sweep`].
    ///
    /// # Errors
    ///
    /// Fails under the same conditions as [`load_sweep`].
    pub fn load(
        &self,
        text: &str,
        overrides: &[String],
        varied: &[String],
    ) -> Result<SweepPlan, Diagnostics> {
        let (loaded, _) = self.load_listing_files(text, overrides, varied);
        loaded
    }

    /// Like [`Loader::load`], but also returns [`Plan::files`] as far as they are known if the
    /// scenario has errors.
    pub fn load_listing_files(
        &self,
        text: &str,
        overrides: &[String],
        varied: &[String],
    ) -> (Result<SweepPlan, Diagnostics>, Vec<PathBuf>) {
        let Loader { plugins, path, .. } = self;
        let name = path.display().to_string();
        let files = RefCell::new(vec![path.clone()]);
        if text.len() as u64 > FILE_BYTES_MAX {
            let why = format!("it exceeds the limit of {FILE_BYTES_MAX} bytes");
            return (Err(unreadable(path, &why)), files.take());
        }

        // A file is listed before it is read, so that the list includes unreadable files.
        let locate_and_list = |file: &str| -> Result<PathBuf, String> {
            let path = self.locate(file)?;
            let mut files = files.borrow_mut();
            if !files.contains(&path) {
                files.push(path.clone());
            }
            Ok(path)
        };
        let read_file = |file: &str| self.read(&locate_and_list(file)?);
        let read_included = |file: &str| self.read_included(&locate_and_list(file)?);

        let loaded =
            load_checked(plugins, &name, text, overrides, varied, &read_file, &read_included);
        let files = files.take();
        (loaded.map(|loaded| self.sweep_plan(loaded, files.clone())), files)
    }

    /// Adds the combinations of its sweep to a scenario that was read from `files`.
    fn sweep_plan(&self, loaded: Loaded, files: Vec<PathBuf>) -> SweepPlan {
        let Loaded { mut plan, root, options, sources } = loaded;
        plan.files = files;
        Arc::make_mut(&mut plan.source).file_source = self.files;
        // The scenario has been checked, so its `vary` table has no errors.
        let axes = axes(self.plugins.vocabulary(), &root, &mut Diagnostics::default());
        let combinations = combinations(&axes);
        let (base, loader) = (base(&root), self.clone());
        SweepPlan { plan, combinations, sources, base, options, loader, axes }
    }

    fn folder(&self) -> &Path {
        self.path.parent().unwrap_or(Path::new(""))
    }

    /// Returns the path of `file`, or an error if the file is outside the scenario's folder.
    fn locate(&self, file: &str) -> Result<PathBuf, String> {
        match self.files {
            FileSource::Disk => path_inside(self.folder(), file),
            FileSource::Embedded(_) => Ok(self.folder().join(confined("", file).ok_or(OUTSIDE)?)),
        }
    }

    /// Reads a file that the scenario refers to. `path` must come from `locate`.
    fn read(&self, path: &Path) -> Result<InputFile, String> {
        let FileSource::Embedded(embedded) = self.files else { return read_named(path) };
        let file = embedded.iter().find(|(name, _)| Path::new(name) == path);
        let (_, bytes) = file.ok_or("a built-in example can read only built-in files")?;
        Ok(bytes.to_vec().into())
    }

    /// Reads an included file, and returns its canonical path and its text. `path` must come from
    /// `locate`.
    fn read_included(&self, path: &Path) -> Result<(PathBuf, String), String> {
        match self.files {
            FileSource::Disk => {
                refuse_special_file(path)?;
                Ok((path.canonicalize().unwrap_or_else(|_| path.into()), read_text(path)?))
            }
            FileSource::Embedded(_) => Ok((path.into(), decode(self.read(path)?.bytes)?)),
        }
    }
}

impl SweepPlan {
    /// Returns the document with the included files merged in, the overrides applied and the
    /// variations removed. All file names in it are relative to the scenario's folder.
    pub fn document(&self) -> Table {
        let was_read = |file: &str| self.plan.files.contains(&self.loader.folder().join(file));
        let mut root = self.base.clone();
        for entry in &mut root.entries {
            rebase_file_names(&mut entry.node, &self.sources.sources, &was_read);
        }
        root
    }

    /// Like [`SweepPlan::document`], but without placeholders, so that each entry can be edited alone.
    pub fn expanded_document(&self) -> Table {
        let mut root = self.document();
        let expanded = Expanded::of(&self.plan.plugins, &root, &mut self.sources.clone());
        if let Some(changed) = expanded.expect("the scenario was loaded").into_changed() {
            root = changed;
        }
        root.remove(ScenarioKeys::DEFINITIONS);
        root
    }

    /// Builds the plan of the combination at `index`.
    ///
    /// # Errors
    ///
    /// Fails if a file that the scenario refers to has changed since it was checked.
    ///
    /// # Panics
    ///
    /// Panics if `index` is out of range.
    pub fn combination(&self, index: usize) -> Result<Plan, Diagnostics> {
        let plugins = &self.plan.plugins;
        let variants = chosen(&self.axes, &self.combinations[index]);
        let changed = self.options.with_variants(plugins, &self.base, &variants);
        let mut diagnostics = self.sources.clone();
        let Ok(root) = changed.map_err(|error| diagnostics.add(error)) else {
            return Err(diagnostics);
        };
        let Some(expanded) = Expanded::of(plugins, &root, &mut diagnostics) else {
            return Err(diagnostics);
        };

        let read_file = |file: &str| self.loader.read(&self.loader.locate(file)?);
        let comment = self.plan.opening_comment.clone();
        let plan = expanded.plan(plugins, comment, &mut diagnostics, &read_file);
        if !diagnostics.is_empty() {
            return Err(diagnostics);
        }

        let source = ScenarioSource {
            expanded: expanded.into_changed(),
            written: root,
            texts: self.sources.clone(),
            picks: self.picks(index),
            files: self.plan.source.files.clone(),
            file_source: self.loader.files,
            ..Default::default()
        };
        Ok(Plan { source: Arc::new(source), ..plan })
    }

    /// Returns the `path=value` overrides that select the combination at `index`.
    ///
    /// # Panics
    ///
    /// Panics if `index` is out of range.
    pub fn picks(&self, index: usize) -> Vec<String> {
        let choice = self.combinations[index].iter().zip(&self.plan.vary);
        choice.map(|(&i, axis)| axis.values[i].pick.clone()).collect()
    }
}

/// Reads the text of a scenario file, reporting a failure as a diagnostic.
fn read_scenario(path: &Path) -> Result<String, Diagnostics> {
    read_text(path).map_err(|why| unreadable(path, &why))
}

fn unreadable(path: &Path, why: &str) -> Diagnostics {
    let mut diagnostics = Diagnostics::new(&path.display().to_string(), "", &[], &[]);
    diagnostics.add(Diagnostic::new(Span::default(), format!("cannot read the scenario: {why}")));
    diagnostics
}

/// Reads the text of a scenario file.
///
/// # Errors
///
/// Returns the reason if the file is unreadable, too large, or not encoded as UTF-8.
pub fn read_text(path: &Path) -> Result<String, String> {
    decode(read_bytes(path, FILE_BYTES_MAX)?)
}

fn decode(bytes: Vec<u8>) -> Result<String, String> {
    // Detect UTF-16 by its byte order mark, or by the zero byte of an initial ASCII character.
    if let [0xFF, 0xFE, ..] | [0xFE, 0xFF, ..] | [1..=0xFF, 0, ..] | [0, 1..=0xFF, ..] = bytes[..] {
        return Err("the file is encoded as UTF-16; save it as UTF-8".to_string());
    }
    String::from_utf8(bytes)
        .map_err(|_| "the file is not valid UTF-8; save it as UTF-8".to_string())
}

/// Returns the path of `file`, which a scenario in `folder` refers to.
///
/// # Errors
///
/// Fails if the path leaves the folder, as written or through a symbolic link. The error does not
/// reveal whether the file outside exists.
fn path_inside(folder: &Path, file: &str) -> Result<PathBuf, String> {
    let root = folder.join(".").canonicalize().map_err(|error| error.to_string())?;

    // Check the path as written. An absolute path is allowed if it starts with the folder.
    let written = Path::new(file);
    let below_root = written.strip_prefix(&root).or_else(|_| written.strip_prefix(folder));
    let relative = match below_root {
        Ok(rest) if written.is_absolute() => rest.to_str().unwrap_or(file),
        _ => file,
    };
    confined("", relative).ok_or(OUTSIDE)?;

    // Check where the existing part of the path leads, so that a missing file gets the same answer.
    let path = root.join(file);
    let existing = path.ancestors().find(|ancestor| ancestor.symlink_metadata().is_ok());
    match existing.and_then(|ancestor| ancestor.canonicalize().ok()) {
        Some(target) if target.starts_with(&root) => Ok(folder.join(file)),
        _ => Err(format!("the path leads through a symbolic link; {OUTSIDE}")),
    }
}

/// Fails for a pipe or terminal, which would block the loader when the file is read again.
fn refuse_special_file(path: &Path) -> Result<(), String> {
    if path.exists() && !path.is_file() && !path.is_dir() {
        return Err("it is a device or a pipe, not a file".to_string());
    }
    Ok(())
}

/// Reads a file that a scenario refers to. Detecting its encoding is left to the caller.
fn read_named(path: &Path) -> Result<InputFile, String> {
    refuse_special_file(path)?;
    let is_too_large = || path.metadata().is_ok_and(|file| file.len() > NAMED_BYTES_MAX);
    let bytes = read_bytes(path, NAMED_BYTES_MAX).map_err(|error| match path.extension() {
        Some(kind) if kind.eq_ignore_ascii_case("reg") && is_too_large() => {
            format!("{error}; export only the relevant keys")
        }
        _ => error,
    })?;
    Ok(InputFile { bytes, mode: file_mode(path).unwrap_or(InputFile::DEFAULT_MODE) })
}

/// Returns the lines of the file's opening comment, which describes the scenario.
fn opening_comment(text: &str) -> Vec<String> {
    let lines = text.lines().map(str::trim);
    // A `#:schema` line is a directive for editors, and is not part of the description.
    let lines = lines.filter(|line| !line.starts_with("#:")).skip_while(|line| line.is_empty());
    let comment = lines.map_while(|line| line.strip_prefix('#'));
    comment.map(|line| line.strip_prefix(' ').unwrap_or(line).to_string()).collect()
}
