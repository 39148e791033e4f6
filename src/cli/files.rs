//! Which files a command may write: never one that it uses for something else as well, and none that winstorm
//! did not write.

use super::exit::Exit;
use std::fs;
use std::io::Read;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use winstorm_netbios::wins::{identify, is_database};
use winstorm_serve::{StoreFile, file_number, folder_of, journal_path, recording_begins};

/// Symbolic links followed to a file that is still to be made; as many as Linux follows.
const LINKS_MAX: usize = 40;

/// A file or folder that a command was given.
#[derive(Clone, Debug)]
pub(super) struct Named {
    /// What it is to the command: the option, usually.
    what: &'static str,
    path: PathBuf,
    is_written: bool,
}

impl Named {
    pub(super) fn read(what: &'static str, path: &Path) -> Named {
        Named { what, path: path.to_path_buf(), is_written: false }
    }

    pub(super) fn written(what: &'static str, path: &Path) -> Named {
        Named { what, path: path.to_path_buf(), is_written: true }
    }
}

/// What a path leads to, however it is written.
#[derive(PartialEq, Eq, Debug)]
enum PathEnd {
    /// Device and number: links of both kinds lead to the same ones.
    There(u64, u64),
    /// Nothing yet, or files have no numbers: the folder, and the name in it.
    Name(PathBuf),
}

/// Refuses two files that are one, unless the command only reads it.
pub(super) fn distinct(files: &[Named]) -> Result<(), Exit> {
    let places: Vec<Option<PathEnd>> = files.iter().map(|file| place(&file.path)).collect();
    for (at, file) in files.iter().enumerate() {
        for (earlier, place) in files.iter().zip(&places).take(at) {
            let is_same = place.is_some() && *place == places[at];
            if is_same && (file.is_written || earlier.is_written) {
                let [one, other] =
                    [earlier, file].map(|f| format!("{} {}", f.what, f.path.display()));
                return Err(mistake!("{one} and {other} are the same file"));
            }
        }
    }
    Ok(())
}

/// Refuses an output folder that a scenario is read from: what winstorm wrote there, an exported registry
/// perhaps, would be replaced by what comes out.
pub(super) fn apart_from(option: &str, out: &Path, scenario: &[PathBuf]) -> Result<(), Exit> {
    let Ok(folder) = fs::canonicalize(out) else { return Ok(()) };
    let is_inside = |file: &PathBuf| fs::canonicalize(file).is_ok_and(|it| it.starts_with(&folder));
    let Some(file) = scenario.iter().find(|file| is_inside(file)) else { return Ok(()) };
    let (out, file) = (out.display(), file.display());
    Err(mistake!(
        "{option} {out} would replace {file}, which the scenario is read from: name another folder"
    ))
}

/// Where a path leads. `None` for terminals, pipes and `/dev/null`, which may be used twice.
fn place(path: &Path) -> Option<PathEnd> {
    let mut path = path.to_path_buf();
    for _ in 0..LINKS_MAX {
        if let Ok(found) = fs::metadata(&path) {
            let is_kept = found.is_file() || found.is_dir();
            return match file_number(&found) {
                _ if !is_kept => None,
                Some((device, number)) => Some(PathEnd::There(device, number)),
                None => fs::canonicalize(path).ok().map(PathEnd::Name),
            };
        }
        let Ok(target) = fs::read_link(&path) else { break };
        path = folder_of(&path).join(target);
    }
    let folder =
        fs::canonicalize(folder_of(&path)).unwrap_or_else(|_| folder_of(&path).to_path_buf());
    Some(PathEnd::Name(folder.join(path.file_name()?)))
}

/// Refuses a database to be made where a file is, or where the journal of another one was left behind.
pub(super) fn new_database(path: &Path) -> Result<(), Exit> {
    let journal = journal_path(path);
    let why = if fs::symlink_metadata(path).is_ok() {
        format!("{} exists already", path.display())
    } else if fs::metadata(&journal).is_ok_and(|found| found.len() > 0) {
        format!("{} is left of another database", journal.display())
    } else {
        return Ok(());
    };
    Err(mistake!("{why}: give the name of a new file"))
}

/// Refuses a recording in the place of anything but an older one.
pub(super) fn replaced_recording(path: &Path) -> Result<(), Exit> {
    replaced("--record", path, "recording", recording_begins)
}

/// Refuses a backup in the place of anything but an older one of the same server, `own` unless the address
/// has changed: a database that a server uses, perhaps this very moment, looks much the same. It is written
/// beside its place first.
pub(super) fn replaced_backup(
    path: &Path,
    beside: &Path,
    own: Option<Ipv4Addr>,
) -> Result<(), Exit> {
    let is_ours = |_: &[u8]| {
        let file = StoreFile::read_only(path).map_err(|error| error.to_string());
        file.is_ok_and(|file| is_database(&file).unwrap_or(false))
    };
    replaced("--backup", path, "WINS database", is_ours)?;
    let found = StoreFile::read_only(path).ok().and_then(|file| identify(&file).ok().flatten());
    let other =
        found.and_then(|found| found.address).filter(|&other| own.is_some_and(|own| own != other));
    let is_used = match found {
        Some(found) => !found.is_backup,
        // It is damaged; only one in use has a journal.
        None => journal_path(path).exists(),
    };
    let why = match other {
        _ if is_used => "is a server's own database and no backup".to_string(),
        Some(other) => format!("is a backup of the WINS server {other}"),
        None => String::new(),
    };
    if !why.is_empty() {
        return Err(mistake!("--backup: {} {why}, and is not replaced", path.display()));
    }
    // One that was cut off need not be whole.
    let is_begun = |start: &[u8]| start.starts_with(b"redb") || start.iter().all(|&byte| byte == 0);
    replaced("--backup", beside, "WINS database", is_begun)
}

fn replaced(
    option: &str,
    path: &Path,
    what: &str,
    is_ours: impl Fn(&[u8]) -> bool,
) -> Result<(), Exit> {
    let mut start = Vec::new();
    let is_file = fs::metadata(path).is_ok_and(|found| found.is_file() && found.len() > 0);
    // What cannot be read is not known to be ours.
    let mut read = || fs::File::open(path)?.take(64).read_to_end(&mut start);
    if !is_file || (read().is_ok() && is_ours(&start)) {
        return Ok(());
    }
    Err(mistake!("{option}: {} is no {what} of winstorm, and is not replaced", path.display()))
}
