//! Ownership and locking of output folders.
//!
//! `files.txt` lists the files that winstorm wrote into a folder. The next command replaces a
//! folder that contains only those files. A folder that contains anything else belongs to the user,
//! and is rejected before anything runs. The hidden files that file managers and spreadsheets create
//! on their own are ignored. A folder that contains a symbolic link is rejected too, because writing
//! through the link would change files elsewhere.
//!
//! Several processes may write into one folder at once. Each has a writer number, which it holds
//! with a lock while it lives and puts in its temporary file names. Process IDs would not work,
//! because they are all 1 in containers. The next process removes whatever a killed one left
//! half-written.

#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "locks output folders")]

use super::journal::{Journal, is_journal, journals_in};
use super::output::{
    Batch, OutputError, PendingFile, RealDisk, create_dir, ensure_not_in_use, failed, write_batch,
};
use super::rows::unfinished_sweep_message;
use super::search::{SAVED_JOBS, unfinished_search_message};
use super::survival::unfinished_table_message;
use std::fs::{File, OpenOptions, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

/// The name of the manifest, which lists the files that winstorm wrote into a folder.
pub(crate) const MANIFEST: &str = "files.txt";
/// The start of the manifest's first line, which is the same in every version.
const MANIFEST_MARK: &str = "Written by winstorm";
/// The maximum number of processes that can write into one folder.
const WRITERS_MAX: u32 = 1000;

/// An output folder, in which this process holds a writer lock until the value is dropped.
#[derive(Debug)]
pub struct Folder {
    dir: PathBuf,
    writer: u32,
    _lock: File,
    found: FolderContents,
}

/// The contents of a folder, determined without modifying it.
#[derive(Default, Debug)]
struct FolderContents {
    /// The files that an earlier command wrote, relative to the folder.
    old: Vec<String>,
    journals: Vec<PathBuf>,
    /// Temporary files and locks, each with the number of its writer, which may have exited.
    temporary: Vec<(u32, PathBuf)>,
}

impl Folder {
    /// Opens and locks `dir`, creating it if necessary, so that a long run does not discover only
    /// at its end that it cannot write.
    ///
    /// # Errors
    ///
    /// Returns an error if the folder is not writable, or if it contains the saved jobs of a search,
    /// files that winstorm did not write, or results that another program has open
    /// ([`OutputError::is_refusal`]).
    pub fn open(dir: &Path) -> Result<Folder, OutputError> {
        let folder = Folder::open_for_search(dir)?;
        if folder.found.old.iter().any(|name| name == SAVED_JOBS) {
            return Err(folder.refused(
                "it contains the saved progress of a search; choose another folder, or delete this \
                 folder",
            ));
        }
        Ok(folder)
    }

    /// Opens `dir` like [`Folder::open`], but accepts the saved jobs of a search.
    ///
    /// # Errors
    ///
    /// Fails under the other conditions of [`Folder::open`].
    pub fn open_for_search(dir: &Path) -> Result<Folder, OutputError> {
        create_dir(&mut RealDisk, dir)?;
        ensure_no_links(dir, dir)?;
        let (writer, lock) = acquire_writer(dir).map_err(failed("write to", dir))?;
        let found = FolderContents::default();
        let mut folder = Folder { dir: dir.to_path_buf(), writer, _lock: lock, found };
        folder.found = FolderContents::of(dir)?;
        for (owner, path) in &folder.found.temporary {
            let is_part = path.extension().is_some_and(|end| end == "part");
            if *owner != writer && is_gone(dir, *owner) || is_part && *owner == writer {
                let _ = std::fs::remove_file(path); // Another process may have removed it.
            }
        }
        ensure_not_in_use(&RealDisk, dir, &folder.found.old)?;
        Ok(folder)
    }

    /// Opens `dir` like [`Folder::open`], for a command that cannot resume unfinished work.
    ///
    /// # Errors
    ///
    /// Fails under the same conditions as [`Folder::open`], and if the folder contains an
    /// unfinished sweep or search.
    pub fn open_finished(dir: &Path) -> Result<Folder, OutputError> {
        Folder::open(dir)?.without_journals()
    }

    /// Returns this folder, if it has no unfinished sweep or search.
    ///
    /// # Errors
    ///
    /// Returns an error that says how to finish that work.
    pub fn without_journals(self) -> Result<Folder, OutputError> {
        match Journal::read_all(&self.dir)?.first() {
            Some(journal) => Err(self.refused_as_unfinished(journal)),
            None => Ok(self),
        }
    }

    /// Returns a message on how to resume the unfinished work in `dir`, if there is any. Does not
    /// write anything.
    pub fn unfinished_in(dir: &Path) -> Option<String> {
        Some(how_to_finish(Journal::read_all(dir).ok()?.first()?, dir))
    }

    /// Returns whether `dir` does not exist, or has only what a process leaves that is killed before
    /// it has saved anything.
    pub fn is_unused(dir: &Path) -> bool {
        let has_no_results = FolderContents::of(dir).is_ok_and(|found| found.old.is_empty());
        !dir.exists() || has_no_results && Folder::unfinished_in(dir).is_none()
    }

    /// Returns the path of the folder, as it was given.
    pub fn path(&self) -> &Path {
        &self.dir
    }

    /// Returns the paths of the journals that the folder had when it was opened.
    pub(super) fn journals(&self) -> &[PathBuf] {
        &self.found.journals
    }

    /// Creates a file that is written incrementally, and gets its final name when it is passed to
    /// [`Folder::replace`].
    ///
    /// # Errors
    ///
    /// Returns an error if its folder or temporary file cannot be created.
    pub fn create(&self, name: &str) -> Result<PendingFile, OutputError> {
        PendingFile::create(&self.dir, name, self.writer)
    }

    /// Replaces the contents of the folder with `files` and `pending`, and returns their paths.
    /// Names are relative to the folder, with `/` as the separator.
    ///
    /// # Errors
    ///
    /// Returns an [`OutputError`] for the first operation that fails. The folder is unchanged until
    /// all data is safely on disk, and no file is ever half-written.
    pub fn replace(
        &self,
        files: &[(String, Vec<u8>)],
        pending: Vec<PendingFile>,
    ) -> Result<Vec<PathBuf>, OutputError> {
        let batch = Batch { writer: self.writer, old: &self.found.old, files, pending };
        write_batch(&mut RealDisk, &self.dir, batch)
    }

    /// Creates the error that rejects this folder for the reason `why`.
    pub fn refused(&self, why: &str) -> OutputError {
        refused(&self.dir, why)
    }

    /// Creates the error that rejects this folder because of other work, whose journal has the text
    /// `journal`.
    pub fn refused_as_unfinished(&self, journal: &str) -> OutputError {
        self.refused(&how_to_finish(journal, &self.dir))
    }

    /// Checks that the part `new` of a sweep or search may replace the part `old` of the same work,
    /// which the folder holds. A part is given as I and N of `--shard I/N`, and the whole as `None`.
    ///
    /// # Errors
    ///
    /// Returns an error if they are different parts of one job array.
    pub fn ensure_same_part(
        &self,
        old: Option<(u32, u32)>,
        new: Option<(u32, u32)>,
    ) -> Result<(), OutputError> {
        match (old, new) {
            (Some((number, count)), Some((own, own_count)))
                if number != own && count == own_count =>
            {
                Err(self.refused(&format!(
                    "it contains part {number} of {count}; give each part its own --out"
                )))
            }
            _ => Ok(()),
        }
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(self.dir.join(lock_name(self.writer)));
    }
}

impl FolderContents {
    fn of(dir: &Path) -> Result<FolderContents, OutputError> {
        ensure_no_links(dir, dir)?;
        loop {
            let mut found = FolderContents::default();
            let known = listed_files(dir);
            match found.scan(dir, "", &known) {
                // Another process has written its results meanwhile, which then seemed foreign.
                Err(_) if listed_files(dir) != known => {}
                scanned => return scanned.map(|()| found),
            }
        }
    }

    /// Classifies the entries of the subfolder `inside`: known files, leftovers of killed
    /// processes, and foreign files, which are an error.
    fn scan(&mut self, dir: &Path, inside: &str, known: &[String]) -> Result<(), OutputError> {
        let here = dir.join(inside);
        let entries = std::fs::read_dir(&here).map_err(failed("read", &here))?;
        let mut names = Vec::new();
        for entry in entries {
            let entry = entry.map_err(failed("read", &here))?;
            let is_dir = entry.file_type().is_ok_and(|kind| kind.is_dir());
            names.push((entry.file_name().to_string_lossy().into_owned(), is_dir));
        }
        for (name, is_dir) in winstorm_base::sorted_by_key(names, Clone::clone) {
            let relative = format!("{inside}{name}");
            let path = dir.join(&relative);
            if is_dir {
                let subfolder = format!("{relative}/");
                if known.iter().any(|known| known.starts_with(&subfolder)) {
                    ensure_no_links(dir, &path)?;
                    self.scan(dir, &subfolder, known)?;
                } else if is_empty(&path) {
                    // A process that was killed before it wrote a manifest may have left temporary
                    // files here. An unreadable folder, such as `lost+found`, is harmless.
                    let _ = self.scan(dir, &subfolder, known);
                } else {
                    return Err(refused_as_foreign(dir, &relative));
                }
            } else if known.contains(&relative) || relative == MANIFEST {
                self.old.push(relative);
            } else if is_desktop_file(&name) {
                continue;
            } else if let Some(writer) = writer_of(&name) {
                self.temporary.push((writer, path));
            } else if inside.is_empty() && is_journal(&name) {
                self.journals.push(path);
            } else {
                return Err(refused_as_foreign(dir, &relative));
            }
        }
        Ok(())
    }
}

/// Returns whether `name` is one of the hidden files that Explorer, Finder, Dolphin, Microsoft
/// Office or LibreOffice create when the user views a folder or opens a document.
pub fn is_desktop_file(name: &str) -> bool {
    const NAMES: [&str; 5] = ["Thumbs.db", "ehthumbs.db", "desktop.ini", ".DS_Store", ".directory"];
    NAMES.iter().any(|known| name.eq_ignore_ascii_case(known))
        || ["~$", "._", ".~lock."].iter().any(|prefix| name.starts_with(prefix))
}

/// Returns whether winstorm has written results into `dir`.
pub fn is_results_folder(dir: &Path) -> bool {
    !listed_files(dir).is_empty()
}

/// Returns whether `dir` has a manifest and every file that it lists.
pub(crate) fn is_complete(dir: &Path) -> bool {
    let names = listed_files(dir);
    !names.is_empty() && names.iter().all(|name| dir.join(name).exists())
}

/// Returns the text of a manifest that lists `names`.
pub(crate) fn list(names: &[String]) -> String {
    let mut names: Vec<&str> = names.iter().map(String::as_str).collect();
    names.sort_unstable();
    let header =
        format!("{MANIFEST_MARK}. The next command that writes here replaces these files:\n");
    names.into_iter().fold(header, |text, name| text + name + "\n")
}

/// Returns the names in the manifest of `dir`, or nothing if it has none.
pub fn listed_files(dir: &Path) -> Vec<String> {
    // Without a readable manifest, every file counts as foreign and none is replaced.
    let list = std::fs::read_to_string(dir.join(MANIFEST)).unwrap_or_default();
    let names = list.strip_prefix(MANIFEST_MARK).unwrap_or_default().lines().skip(1);
    names.filter(|name| !name.is_empty()).map(String::from).collect()
}

/// Fails if `here`, which is the output folder `dir` or one of its subfolders, contains a symbolic
/// link, a pipe or a device.
fn ensure_no_links(dir: &Path, here: &Path) -> Result<(), OutputError> {
    // The caller reports an unreadable folder when it uses the folder.
    let mut entries = std::fs::read_dir(here).into_iter().flatten().flatten();
    let found =
        entries.find(|entry| entry.file_type().is_ok_and(|kind| !kind.is_file() && !kind.is_dir()));
    let Some(path) = found.map(|entry| entry.path()) else { return Ok(()) };
    let kind = if path.is_symlink() { "a symbolic link" } else { "a pipe or a device" };
    let name = path.strip_prefix(dir).unwrap_or(&path).display();
    Err(refused(dir, &format!("`{name}` is {kind}; choose another folder, or remove it")))
}

/// Opens the lock file at `path`, creating it if necessary. Never creates or changes a file through
/// a symbolic link, even if the link appears after the folder was checked.
fn open_lock(path: &Path) -> io::Result<File> {
    loop {
        match File::create_new(path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            created => return created,
        }
        if path.is_symlink() {
            return Err(io::Error::other("the lock file is a symbolic link"));
        }
        match OpenOptions::new().write(true).open(path) {
            // The previous holder has just removed the file.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            opened => return opened,
        }
    }
}

fn refused(dir: &Path, why: &str) -> OutputError {
    failed("replace", dir)(io::Error::new(io::ErrorKind::DirectoryNotEmpty, why))
}

fn refused_as_foreign(dir: &Path, relative: &str) -> OutputError {
    // Emptying a folder with saved progress would lose its runs.
    let advice = if journals_in(dir).is_empty() && !dir.join(SAVED_JOBS).exists() {
        "choose another folder, or empty this folder"
    } else {
        "move the file elsewhere"
    };
    let name = relative.replace('/', std::path::MAIN_SEPARATOR_STR);
    let why = format!("it contains `{name}`, which winstorm did not write; {advice}");
    refused(dir, &why)
}

fn how_to_finish(journal: &str, dir: &Path) -> String {
    let header = journal.lines().next().unwrap_or_default();
    unfinished_table_message(header, dir)
        .or_else(|| unfinished_search_message(header, dir))
        .unwrap_or_else(|| unfinished_sweep_message(header, dir))
}

/// Returns whether `dir` and its subfolders are empty, apart from temporary files, locks and desktop
/// files.
fn is_empty(dir: &Path) -> bool {
    let mut entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    entries.all(|entry| {
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_dir = entry.file_type().is_ok_and(|kind| kind.is_dir());
        writer_of(&name).is_some() || is_desktop_file(&name) || is_dir && is_empty(&entry.path())
    })
}

fn lock_name(writer: u32) -> String {
    format!(".writer.{writer}.lock")
}

/// Returns the hidden temporary name for `path`, which includes the writer number.
pub(crate) fn part_name(path: &Path, writer: u32) -> PathBuf {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    path.with_file_name(format!(".{name}.{writer}.part"))
}

/// Returns the writer number of a temporary file or lock, or `None` for any other name.
fn writer_of(name: &str) -> Option<u32> {
    let name = name.strip_prefix('.')?;
    let name = name.strip_suffix(".part").or_else(|| name.strip_suffix(".lock"))?;
    name.rsplit_once('.')?.1.parse().ok()
}

/// Acquires the first free lock file in `dir`. Returns the lock's number, which identifies this
/// process among those writing to the folder, and the locked file.
fn acquire_writer(dir: &Path) -> io::Result<(u32, File)> {
    for writer in 1..=WRITERS_MAX {
        let path = dir.join(lock_name(writer));
        let file = open_lock(&path)?;
        match file.try_lock() {
            // The previous holder may have removed the file after it was opened here.
            Ok(()) if is_same_file(&file, &path) => return Ok((writer, file)),
            Ok(()) | Err(TryLockError::WouldBlock) => {}
            Err(TryLockError::Error(error)) => return Err(error),
        }
    }
    Err(io::Error::other("too many processes are writing to the folder (the limit is 1,000)"))
}

#[cfg(unix)]
fn is_same_file(file: &File, path: &Path) -> bool {
    use std::os::unix::fs::MetadataExt;
    let (open, there) = (file.metadata(), std::fs::metadata(path));
    matches!((open, there), (Ok(a), Ok(b)) if (a.dev(), a.ino()) == (b.dev(), b.ino()))
}

#[cfg(not(unix))]
fn is_same_file(_: &File, path: &Path) -> bool {
    path.exists()
}

/// Returns `true` if the writer process with the number `writer` is no longer running, that is, its
/// lock file in `dir` is missing or unlocked.
fn is_gone(dir: &Path, writer: u32) -> bool {
    match File::open(dir.join(lock_name(writer))) {
        Ok(file) => file.try_lock().is_ok(),
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(dir: &Path) -> Vec<String> {
        let entries = std::fs::read_dir(dir).unwrap();
        let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        winstorm_base::sorted_by_key(names, String::clone)
    }

    fn file(name: &str) -> (String, Vec<u8>) {
        (name.to_string(), name.as_bytes().to_vec())
    }

    #[test]
    fn an_output_folder_is_replaced_unless_it_has_foreign_files() {
        let dir = tempfile::tempdir().expect("a folder");
        let out = dir.path().join("out");
        let first = Folder::open(&out).expect("a new folder");
        first.replace(&[file("a"), file("charts/b")], Vec::new()).expect("written");
        drop(first);
        assert_eq!(names(&out), ["a", "charts", MANIFEST]);
        let second = Folder::open(&out).expect("our own");
        second.replace(&[file("c")], Vec::new()).expect("written");
        drop(second);
        assert_eq!(names(&out), ["c", MANIFEST], "the earlier files are removed");
        std::fs::write(out.join("notes"), "mine").expect("written");
        let error = Folder::open(&out).expect_err("the folder contains a foreign file");
        assert!(error.is_refusal() && error.to_string().contains("`notes`"), "{error}");
        assert_eq!(names(&out), ["c", MANIFEST, "notes"], "the folder is unchanged");
    }

    #[test]
    fn desktop_files_are_ignored_and_kept() {
        let dir = tempfile::tempdir().expect("a folder");
        let write = |files: &[_]| Folder::open(dir.path())?.replace(files, Vec::new());
        write(&[file("a"), file("charts/b")]).expect("written");
        let hidden = ["Desktop.ini", ".DS_Store", "~$a", ".~lock.a#", "charts/Thumbs.db"];
        for name in hidden {
            std::fs::write(dir.path().join(name), "").expect("written");
        }
        // The second time, `charts` is no longer in the manifest but still has its `Thumbs.db`.
        for _ in 0..2 {
            write(&[file("a")]).expect("desktop files do not count");
        }
        assert!(hidden.iter().all(|name| dir.path().join(name).exists()));
    }

    #[test]
    fn the_manifest_of_version_0_2_is_recognized() {
        let dir = tempfile::tempdir().expect("a folder");
        let text = "Written by winstorm, which replaces this folder whole when it writes into it \
                    again:\r\na\r\n";
        std::fs::write(dir.path().join(MANIFEST), text).expect("written");
        assert_eq!(listed_files(dir.path()), ["a"]);
    }

    #[test]
    fn leftovers_of_a_killed_process_are_removed_and_those_of_a_running_one_are_kept() {
        let dir = tempfile::tempdir().expect("a folder");
        let out = dir.path();
        for left in [".report.html.1.part", ".report.html.7.part", ".writer.7.lock"] {
            std::fs::write(out.join(left), "half").expect("written");
        }
        let one = Folder::open(out).expect("taken");
        assert_eq!(names(out), [".writer.1.lock"]);
        let half = one.create("long").expect("begun");
        let two = Folder::open(out).expect("two at a time");
        assert_eq!(names(out), [".long.1.part", ".writer.1.lock", ".writer.2.lock"]);
        two.replace(&[file("a")], Vec::new()).expect("written");
        one.replace(&[file("a")], vec![half]).expect("written as well");
        drop((one, two));
        assert_eq!(names(out), ["a", MANIFEST, "long"]);
    }
}
