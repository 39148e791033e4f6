//! A single file that the user has named, and the rule for what it may replace.

use crate::error::{OutputError, failed};
use crate::pending::PendingFile;
use crate::seal::{is_unedited, is_unsealed_with};
use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Write};
use std::path::Path;

/// The extension of a file, or the name of a subfolder, that keeps what an earlier release wrote. Such
/// results may have been edited, and refusing them all would stop every script that reuses their place.
pub const KEPT: &str = "before-0.4.0";

/// The length above which a file is not read to see whether it is an earlier result.
const EXAMINED_BYTES_MAX: u64 = 1 << 30;

/// What a new file may replace. No rule allows a symbolic link, a folder or a read-only file.
#[derive(Copy, Clone)]
pub enum Replace<'a> {
    /// Nothing: the file must be new.
    Nothing,
    /// A file whose [seal](crate::seal) shows that nobody has edited it. Releases before 0.4.0 wrote no
    /// seal, so their file may have been edited: it is known by the text `earlier`, and is copied to
    /// `NAME.before-0.4.0` first.
    Unedited { earlier: Option<&'a str> },
    /// A file for whose contents the function returns `true`.
    If(&'a dyn Fn(&[u8]) -> bool),
    /// Any file, because the user has said so.
    Anything,
}

/// The place of a file that a command writes.
#[derive(Clone)]
pub struct Destination<'a> {
    path: &'a Path,
    replace: Replace<'a>,
    why_kept: &'a str,
    permissions: Option<Permissions>,
}

/// What a path holds, if it may be written.
enum Found {
    Nothing,
    File(Permissions),
    /// A file of an earlier release, with its contents.
    Unverifiable(Permissions, Vec<u8>),
    /// A terminal, a pipe or a standard stream, in which nothing can be lost.
    Stream,
}

impl<'a> Destination<'a> {
    pub fn new(path: &'a Path, replace: Replace<'a>) -> Destination<'a> {
        let why_kept = match replace {
            Replace::Nothing => "it already exists; choose another name",
            _ => "winstorm did not write it, or it has been edited; choose another name",
        };
        Destination { path, replace, why_kept, permissions: None }
    }

    /// Sets the reason that is given if the rule keeps an existing file.
    #[must_use]
    pub fn or_refuse(self, why_kept: &'a str) -> Destination<'a> {
        Destination { why_kept, ..self }
    }

    /// Sets the permissions of a new file, from which the umask takes away. A file that is replaced passes
    /// its own on.
    #[must_use]
    pub fn with_permissions(self, permissions: Permissions) -> Destination<'a> {
        Destination { permissions: Some(permissions), ..self }
    }

    /// Checks that the file may be written, so that long work does not find out only at its end.
    ///
    /// # Errors
    ///
    /// Returns a [refusal](OutputError::is_refusal) if the path holds what must not be replaced.
    pub fn check(&self) -> Result<(), OutputError> {
        self.examine().map(drop)
    }

    /// Returns whether the path is a terminal, a pipe or the like, which keeps all that is written to it.
    pub fn is_stream(&self) -> bool {
        matches!(self.examine(), Ok(Found::Stream))
    }

    /// Writes `bytes` as the whole file, or changes nothing.
    ///
    /// # Errors
    ///
    /// Fails like [`Destination::check`], and if the file cannot be written.
    pub fn write(&self, bytes: &[u8]) -> Result<(), OutputError> {
        self.write_with(|file| file.write_all(bytes))?.map_err(failed("write", self.path))
    }

    /// Like [`Destination::write`], with the contents that `write` produces. If `write` fails, nothing
    /// is changed, and its error is the inner one.
    ///
    /// # Errors
    ///
    /// Fails like [`Destination::check`], and if the file cannot be created or completed.
    pub fn write_with<T, E>(
        &self,
        write: impl FnOnce(&mut dyn Write) -> Result<T, E>,
    ) -> Result<Result<T, E>, OutputError> {
        let inherited = match self.examine()? {
            Found::Nothing => None,
            Found::File(permissions) | Found::Unverifiable(permissions, _) => Some(permissions),
            Found::Stream => {
                let stream = File::options().append(true).open(self.path);
                return Ok(write(&mut stream.map_err(failed("write", self.path))?));
            }
        };
        let at_most = inherited.as_ref().or(self.permissions.as_ref());
        let mut file = PendingFile::create_with(self.path, "winstorm", at_most)?;
        if let Some(permissions) = inherited {
            match file.set_permissions(permissions) {
                // File systems such as FAT have no permissions.
                Err(error) if !is_unsupported(&error) => return Err(file.error(error)),
                _ => {}
            }
        }
        let written = write(&mut file);
        if written.is_ok() {
            let file = file.complete()?;
            // Writing can take long enough for another program to create or change the file.
            match self.examine()? {
                Found::File(_) => file.replace()?,
                Found::Unverifiable(permissions, old) => {
                    let copy = self.path.with_added_extension(KEPT);
                    Destination::new(&copy, Replace::Nothing)
                        .with_permissions(permissions)
                        .write(&old)?;
                    file.replace()?;
                }
                Found::Nothing | Found::Stream => file.create()?,
            }
        }
        Ok(written)
    }

    fn examine(&self) -> Result<Found, OutputError> {
        let refuse = |why| Err(OutputError::refusal("replace", self.path, why));
        let found = match fs::symlink_metadata(self.path) {
            Ok(found) => found,
            Err(error)
                if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) =>
            {
                return Ok(Found::Nothing);
            }
            Err(error) => return Err(failed("write", self.path)(error)),
        };
        if is_stream(self.path) {
            return Ok(Found::Stream);
        }
        if found.is_symlink() {
            return refuse("it is a symbolic link; choose another name");
        }
        if !found.is_file() {
            return refuse("it is a folder or a device; specify a file");
        }
        let read = || {
            let is_small = found.len() <= EXAMINED_BYTES_MAX;
            is_small.then(|| fs::read(self.path)).transpose().map_err(failed("read", self.path))
        };
        let replaceable = match self.replace {
            Replace::Anything => Found::File(found.permissions()),
            Replace::If(allows) if read()?.is_some_and(|old| allows(&old)) => {
                Found::File(found.permissions())
            }
            Replace::Unedited { earlier } => match read()? {
                Some(old) if is_unedited(&old) => Found::File(found.permissions()),
                Some(old) if earlier.is_some_and(|mark| is_unsealed_with(&old, mark)) => {
                    Found::Unverifiable(found.permissions(), old)
                }
                _ => return refuse(self.why_kept),
            },
            Replace::Nothing | Replace::If(_) => return refuse(self.why_kept),
        };
        if found.permissions().readonly() {
            return refuse("it is read-only; choose another name");
        }
        Ok(replaceable)
    }
}

fn is_unsupported(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::Unsupported | ErrorKind::PermissionDenied)
}

#[cfg(unix)]
fn is_stream(path: &Path) -> bool {
    use std::os::unix::fs::FileTypeExt;
    // These are links, and lead to a regular file if the shell has redirected the stream.
    let is_standard =
        ["/dev/stdout", "/dev/stderr", "/dev/fd"].iter().any(|name| path.starts_with(name));
    let kind = fs::metadata(path).map(|found| found.file_type());
    is_standard || kind.is_ok_and(|kind| kind.is_fifo() || kind.is_char_device())
}

#[cfg(not(unix))]
fn is_stream(_: &Path) -> bool {
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(folder: &Path) -> Vec<String> {
        let entries = fs::read_dir(folder).unwrap();
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
    }

    #[test]
    fn a_write_that_fails_halfway_changes_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a");
        fs::write(&path, "old").unwrap();
        let written = Destination::new(&path, Replace::Anything).write_with(|file| {
            file.write_all(&[0; 100_000]).unwrap();
            Err::<(), _>("the disk is full")
        });
        assert_eq!(written.unwrap(), Err("the disk is full"));
        assert_eq!(fs::read(&path).unwrap(), b"old");
        assert_eq!(names(folder.path()), ["a"]);
    }

    #[test]
    fn a_file_that_appears_or_changes_during_the_write_is_kept() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a");
        for (replace, theirs) in
            [(Replace::Nothing, "old"), (Replace::If(&|old| old == b"old"), "new")]
        {
            let written = Destination::new(&path, replace).write_with(|_| fs::write(&path, theirs));
            assert!(written.unwrap_err().is_refusal());
            assert_eq!(fs::read_to_string(&path).unwrap(), theirs);
            assert_eq!(names(folder.path()), ["a"]);
        }
    }

    #[cfg(unix)]
    #[test]
    fn links_folders_and_read_only_files_are_never_replaced() {
        use std::os::unix::fs::{PermissionsExt, symlink};
        let folder = tempfile::tempdir().unwrap();
        let path = |name| folder.path().join(name);
        let write = |name| Destination::new(&path(name), Replace::Anything).write(b"new");
        for (name, mode) in [("private", 0o600), ("read-only", 0o444)] {
            fs::write(path(name), "old").unwrap();
            fs::set_permissions(path(name), Permissions::from_mode(mode)).unwrap();
        }
        symlink("private", path("link")).unwrap();
        symlink("absent", path("dangling")).unwrap();
        for name in ["link", "dangling", "read-only", ".", "private/below"] {
            assert!(write(name).unwrap_err().is_refusal(), "{name}");
        }
        assert_eq!(fs::read(path("private")).unwrap(), b"old");

        write("private").unwrap();
        assert_eq!(fs::metadata(path("private")).unwrap().permissions().mode() & 0o777, 0o600);
        Destination::new(Path::new("/dev/null"), Replace::Nothing).write(b"new").unwrap();
    }
}
