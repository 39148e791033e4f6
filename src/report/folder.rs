//! Whose an output folder is, and how a command takes it.
//!
//! `files.txt` lists what winstorm wrote into a folder. A folder that holds only that is replaced whole by
//! the next command; one that holds anything else is somebody's own, and refused before anything runs.
//!
//! Several programs may write into one folder at a time, each under a number of its own that a lock keeps for
//! as long as it lives: temporary names carry it, and process ids would not do, since in containers all are
//! 1. What a killed program left half-written is removed by the next one.

use super::output::{Batch, OutputError, PendingFile, RealDisk, create_dir, failed, write_batch};
use super::sweep::unfinished;
use std::fs::{File, OpenOptions, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

/// The list of what winstorm wrote into a folder.
pub(super) const LIST: &str = "files.txt";
/// How the list begins.
const HEAD: &str =
    "Written by winstorm, which replaces this folder whole when it writes into it again:";
/// Rows of a sweep that is not finished yet are in files of this name, with a number and this ending.
const ROWS: (&str, &str) = ("unfinished-", ".jsonl");
/// The folder in which those who share a sweep keep its rows.
pub(super) const BLOCKS: &str = "blocks";
/// How its name begins while it is made.
pub(super) const BLOCKS_BEGUN: &str = ".blocks-";
/// The file in it that says what is simulated.
pub(super) const BLOCKS_HEAD: &str = "sweep.json";
/// More programs than this do not write into one folder.
const WRITERS_MAX: u32 = 1000;

/// An output folder, taken by this program until it is dropped.
#[derive(Debug)]
pub struct Folder {
    dir: PathBuf,
    writer: u32,
    _lock: File,
    found: FolderContents,
}

/// What is in a folder, found without touching it.
#[derive(Default, Debug)]
struct FolderContents {
    /// What an earlier command wrote, as names relative to the folder.
    old: Vec<String>,
    unfinished: Vec<PathBuf>,
    /// Temporary files and locks, each with the number of its writer, who may be dead.
    temporary: Vec<(u32, PathBuf)>,
}

impl Folder {
    /// Takes `dir`, which is created if missing, so that a long run does not find out at its end that it
    /// cannot write.
    ///
    /// # Errors
    /// It cannot be written to; or it holds what winstorm did not write ([`OutputError::is_refusal`]).
    pub fn open(dir: &Path) -> Result<Folder, OutputError> {
        let folder = Folder::open_beside_blocks(dir)?;
        if is_shared(dir) {
            let why = "it holds a sweep that was begun with `--share`; name another folder, or remove this one";
            return Err(folder.refused(why));
        }
        Ok(folder)
    }

    /// As [`Folder::open_finished`], for the results of the shared sweep that is in it or is going to be.
    pub(super) fn open_shared(dir: &Path) -> Result<Folder, OutputError> {
        Folder::open_beside_blocks(dir)?.without_rows()
    }

    fn open_beside_blocks(dir: &Path) -> Result<Folder, OutputError> {
        create_dir(&mut RealDisk, dir)?;
        let (writer, lock) = take(dir).map_err(failed("write into", dir))?;
        let found = FolderContents::default();
        let mut folder = Folder { dir: dir.to_path_buf(), writer, _lock: lock, found };
        folder.found = FolderContents::of(dir)?;
        for (whose, path) in &folder.found.temporary {
            let is_part = path.extension().is_some_and(|end| end == "part");
            if *whose != writer && is_gone(dir, *whose) || is_part && *whose == writer {
                let _ = std::fs::remove_file(path); // gone already is as good
            }
        }
        Ok(folder)
    }

    /// As [`Folder::open`], for a command that cannot go on with an unfinished sweep.
    ///
    /// # Errors
    /// As there; or an unfinished sweep is in the folder.
    pub fn open_finished(dir: &Path) -> Result<Folder, OutputError> {
        Folder::open(dir)?.without_rows()
    }

    fn without_rows(self) -> Result<Folder, OutputError> {
        match self.unfinished().first() {
            Some(rows) => Err(self.refused(&how_to_finish(rows, &self.dir))),
            None => Ok(self),
        }
    }

    /// That `dir` holds an unfinished sweep, and how it goes on, if it does. Nothing is written.
    pub fn unfinished_in(dir: &Path) -> Option<String> {
        Some(how_to_finish(FolderContents::of(dir).ok()?.unfinished.first()?, dir))
    }

    /// Where it is, as it was named.
    pub fn path(&self) -> &Path {
        &self.dir
    }

    /// The rows that unfinished sweeps left or are writing.
    pub fn unfinished(&self) -> &[PathBuf] {
        &self.found.unfinished
    }

    /// Whether an earlier command has left results in it.
    pub(super) fn has_results(&self) -> bool {
        self.found.old.iter().any(|name| name != LIST)
    }

    /// A new file for rows as they come, whose name no other program has.
    ///
    /// # Errors
    /// It cannot be created.
    pub fn create_rows(&self) -> Result<(PathBuf, File), OutputError> {
        for number in 1..=WRITERS_MAX {
            let path = self.dir.join(format!("{}{number}{}", ROWS.0, ROWS.1));
            match File::create_new(&path) {
                Ok(file) => return Ok((path, file)),
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                Err(error) => return Err(failed("write", &path)(error)),
            }
        }
        Err(self.refused("a thousand unfinished sweeps are in it"))
    }

    /// Starts a file that is made bit by bit and gets its name when [`Folder::replace`] is given it.
    ///
    /// # Errors
    /// Its folder or temporary file cannot be created.
    pub fn create(&self, name: &str) -> Result<PendingFile, OutputError> {
        PendingFile::create(&self.dir, name, self.writer)
    }

    /// Replaces the whole folder by these files (names relative to it, with `/` for folders inside) and those
    /// made bit by bit, and returns their paths.
    ///
    /// # Errors
    /// [`OutputError`] for the first thing that failed. Until everything is safe on the disk the folder stays
    /// as it was; no file is ever half-written.
    pub fn replace(
        &self,
        files: &[(String, Vec<u8>)],
        pending: Vec<PendingFile>,
    ) -> Result<Vec<PathBuf>, OutputError> {
        let batch = Batch { writer: self.writer, old: &self.found.old, files, pending };
        write_batch(&mut RealDisk, &self.dir, batch)
    }

    /// The error that says why this folder is not taken.
    pub fn refused(&self, why: &str) -> OutputError {
        refused(&self.dir, why)
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(self.dir.join(lock_name(self.writer)));
    }
}

impl FolderContents {
    fn of(dir: &Path) -> Result<FolderContents, OutputError> {
        let mut found = FolderContents::default();
        found.look_through(dir, "", &listed(dir))?;
        Ok(found)
    }

    /// Sorts what is in a folder inside: what is known, what killed programs left, what is not ours.
    fn look_through(
        &mut self,
        dir: &Path,
        inside: &str,
        known: &[String],
    ) -> Result<(), OutputError> {
        let here = dir.join(inside);
        let entries = std::fs::read_dir(&here).map_err(failed("read", &here))?;
        let mut names = Vec::new();
        for entry in entries {
            let entry = entry.map_err(failed("read", &here))?;
            let is_dir = entry.file_type().is_ok_and(|kind| kind.is_dir());
            names.push((entry.file_name().to_string_lossy().into_owned(), is_dir));
        }
        names.sort();
        for (name, is_dir) in names {
            let relative = format!("{inside}{name}");
            let path = dir.join(&relative);
            if relative.starts_with(BLOCKS_BEGUN) || relative == BLOCKS && is_shared(dir) {
                continue;
            }
            if is_dir && known.iter().any(|known| known.starts_with(&format!("{relative}/"))) {
                self.look_through(dir, &format!("{relative}/"), known)?;
            } else if !is_dir && (known.contains(&relative) || relative == LIST) {
                self.old.push(relative);
            } else if let Some(writer) = writer_of(&name).filter(|_| !is_dir) {
                self.temporary.push((writer, path));
            } else if !is_dir && inside.is_empty() && is_rows(&name) {
                self.unfinished.push(path);
            } else if is_dir && is_empty(&path) {
                // One that was killed before it had written any list may have begun files here. A folder that
                // cannot be read, `lost+found` perhaps, is in nobody's way.
                let _ = self.look_through(dir, &format!("{relative}/"), known);
            } else {
                // To empty a shared folder would be to lose its runs.
                let advice = match is_shared(dir) {
                    true => "move that away, or let `winstorm chart` write elsewhere with `--out`",
                    false => "name another folder, or empty this one",
                };
                let why = format!("it holds `{relative}`, which winstorm did not write; {advice}");
                return Err(refused(dir, &why));
            }
        }
        Ok(())
    }
}

/// Whether nothing in a folder stands in the way of results. While others write them, a no may be wrong.
pub(super) fn is_replaceable(dir: &Path) -> bool {
    FolderContents::of(dir).is_ok_and(|found| found.unfinished.is_empty())
}

/// Whether a folder has a list, and every file that it names.
pub(super) fn is_complete(dir: &Path) -> bool {
    let names = listed(dir);
    !names.is_empty() && names.iter().all(|name| dir.join(name).exists())
}

/// Whether a sweep is shared in this folder.
pub(super) fn is_shared(dir: &Path) -> bool {
    dir.join(BLOCKS).join(BLOCKS_HEAD).exists()
}

/// What the list of a folder says.
pub(super) fn list(names: &[String]) -> String {
    let mut names: Vec<&str> = names.iter().map(String::as_str).collect();
    names.sort_unstable();
    names.into_iter().fold(format!("{HEAD}\n"), |text, name| text + name + "\n")
}

/// The names in the list of a folder; none if it has no list.
fn listed(dir: &Path) -> Vec<String> {
    let list = std::fs::read_to_string(dir.join(LIST)).unwrap_or_default();
    let names = list.strip_prefix(HEAD).unwrap_or_default().lines();
    names.filter(|name| !name.is_empty()).map(String::from).collect()
}

fn refused(dir: &Path, why: &str) -> OutputError {
    failed("replace", dir)(io::Error::new(io::ErrorKind::DirectoryNotEmpty, why))
}

fn how_to_finish(rows: &Path, dir: &Path) -> String {
    let rows = std::fs::read_to_string(rows).unwrap_or_default();
    unfinished(rows.lines().next().unwrap_or_default(), dir)
}

fn is_rows(name: &str) -> bool {
    let number = name.strip_prefix(ROWS.0).and_then(|rest| rest.strip_suffix(ROWS.1));
    number.is_some_and(|number| number.parse::<u32>().is_ok())
}

/// Whether a folder has nothing in it but, perhaps, what a killed program was writing.
fn is_empty(dir: &Path) -> bool {
    let mut entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    entries.all(|entry| writer_of(&entry.file_name().to_string_lossy()).is_some())
}

fn lock_name(writer: u32) -> String {
    format!(".writer.{writer}.lock")
}

/// The hidden temporary name of a file, which tells who writes it.
pub(super) fn part_name(path: &Path, writer: u32) -> PathBuf {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    path.with_file_name(format!(".{name}.{writer}.part"))
}

/// Whose temporary file or lock this is.
fn writer_of(name: &str) -> Option<u32> {
    let name = name.strip_prefix('.')?;
    let name = name.strip_suffix(".part").or_else(|| name.strip_suffix(".lock"))?;
    name.rsplit_once('.')?.1.parse().ok()
}

/// The first number that no living program has, and the lock that keeps it.
fn take(dir: &Path) -> io::Result<(u32, File)> {
    for writer in 1..=WRITERS_MAX {
        let path = dir.join(lock_name(writer));
        let file = OpenOptions::new().create(true).truncate(false).write(true).open(&path)?;
        match file.try_lock() {
            // Whoever had the number may have removed the file after it was opened here.
            Ok(()) if is_same_file(&file, &path) => return Ok((writer, file)),
            Ok(()) | Err(TryLockError::WouldBlock) => {}
            Err(TryLockError::Error(error)) => return Err(error),
        }
    }
    Err(io::Error::other("a thousand programs write into it"))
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

/// Whether nobody alive has this number.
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
        let entries = std::fs::read_dir(dir).expect("a folder");
        let name = |entry: io::Result<std::fs::DirEntry>| {
            entry.expect("an entry").file_name().to_string_lossy().into_owned()
        };
        let mut names: Vec<String> = entries.map(name).collect();
        names.sort();
        names
    }

    fn file(name: &str) -> (String, Vec<u8>) {
        (name.to_string(), name.as_bytes().to_vec())
    }

    #[test]
    fn a_folder_of_ours_is_replaced_whole_and_one_of_others_is_refused() {
        let dir = tempfile::tempdir().expect("a folder");
        let out = dir.path().join("out");
        let first = Folder::open(&out).expect("a new folder");
        first.replace(&[file("a"), file("charts/b")], Vec::new()).expect("written");
        drop(first);
        assert_eq!(names(&out), ["a", "charts", LIST]);
        let second = Folder::open(&out).expect("our own");
        second.replace(&[file("c")], Vec::new()).expect("written");
        drop(second);
        assert_eq!(names(&out), ["c", LIST], "nothing of the first is left");
        std::fs::write(out.join("notes"), "mine").expect("written");
        let error = Folder::open(&out).expect_err("somebody's notes are in it");
        assert!(error.is_refusal() && error.to_string().contains("`notes`"), "{error}");
        assert_eq!(names(&out), ["c", LIST, "notes"], "and nothing was touched");
    }

    #[test]
    fn what_a_killed_program_left_is_removed_and_a_living_one_keeps_its_own() {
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
        assert_eq!(names(out), ["a", LIST, "long"]);
    }
}
