//! The temporary folder of a host, and the model of what its disk has stored.
//!
//! | path | content |
//! | --- | --- |
//! | `disk` | the files that survive a reboot; the program's working directory |
//! | `run` | the generated configuration, sockets and caches; emptied at every boot |
//! | `kernel` | the simulated files of `/proc` and `/sys` |
//! | `output` | what the program has printed |
//!
//! Writes cannot be followed, because Samba maps its databases into memory. Instead, a flush copies
//! files into an image, and a power cut replaces the folder `disk` with that image.

use super::file_times::{FileTimes, wall_time};
use super::supervision::{Cleanup, Failure};
use crate::host::program::InitialFile;
use nix::sys::statvfs::{FsFlags, statvfs};
use std::ffi::OsStr;
use std::fs::{self, File, Metadata, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown, symlink};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use winstorm_base::{SortedMap, WallTime};

/// The modification time of the first initial file: one second after 1970 began.
const INITIAL_TIME: WallTime = WallTime(1_000_000_000);
/// The maximum total size of a program's output.
const OUTPUT_BYTES_MAX: u64 = 32 << 20;
const LINE_CHARS_MAX: usize = 1000;
/// The template for the name of a folder.
const NAME: &str = "winstorm-XXXXXX";
/// The maximum length of a folder's path, which leaves room for Samba's sockets within 107 bytes.
const PATH_BYTES_MAX: usize = 70;

/// The contents of a disk, by relative path. A folder precedes its entries.
pub(super) type Image = SortedMap<PathBuf, Entry>;

/// The bytes of a file. In an image, only the hard links to one file share a value.
type Contents = Arc<Vec<u8>>;

#[derive(Clone)]
pub(super) struct Entry {
    kind: EntryKind,
    mode: u32,
    /// The user and group IDs, or `None` for those of winstorm.
    user: Option<u32>,
    group: Option<u32>,
    modified: WallTime,
}

#[derive(Clone)]
enum EntryKind {
    Folder,
    File(Contents),
    Link(PathBuf),
}

impl Entry {
    fn initial(kind: EntryKind, mode: u32) -> Entry {
        Entry { kind, mode, user: None, group: None, modified: INITIAL_TIME }
    }
}

pub(super) struct Folder {
    root: PathBuf,
    /// The placeholders that describe the host, each with its value.
    pub placeholders: Vec<(&'static str, String)>,
    initial: Image,
    /// The contents that survive a power cut.
    durable: Image,
    /// The durable contents by inode, which follow a file when it is renamed. Keeping the file open
    /// prevents the reuse of its inode.
    by_inode: SortedMap<u64, (File, Contents)>,
    /// The files that were opened with `O_SYNC` or `O_DSYNC`, by inode.
    synchronous: SortedMap<u64, File>,
    pub times: FileTimes,
    /// The inode numbers that programs see, by real device and inode.
    simulated_inodes: SortedMap<(u64, u64), u64>,
    admits_other_users: bool,
    output: io::Take<File>,
    output_inode: u64,
    unfinished_line: Vec<u8>,
    _removal: Cleanup,
}

impl Folder {
    /// Creates a folder whose disk has `files`, and a copy of the folder `copied`.
    pub(super) fn create(files: &[InitialFile], copied: Option<&Path>) -> io::Result<Folder> {
        let times = FileTimes::new();
        let root = nix::unistd::mkdtemp(&temporary_folder().canonicalize()?.join(NAME))?;
        let _removal = Cleanup::new(
            r#"rm -rf "$1" || { chmod -R u+rwx "$1"; rm -rf "$1"; }"#,
            root.as_os_str(),
        )?;
        if root.as_os_str().len() > PATH_BYTES_MAX {
            return Err(io::Error::other("the path in TMPDIR is too long for Unix sockets"));
        }
        let mut initial = Image::new();
        if let Some((parent, name)) = copied.and_then(|path| path.parent().zip(path.file_name())) {
            scan(parent, name.as_ref(), &mut initial, &mut |path, _| {
                Ok(fs::read(parent.join(path))?.into())
            })?;
        }
        for entry in initial.values_mut() {
            *entry = Entry::initial(entry.kind.clone(), entry.mode);
        }
        for file in files {
            let kind = EntryKind::File(file.bytes.clone().into());
            initial.insert(file.path.clone().into(), Entry::initial(kind, file.mode));
            for parent in Path::new(&file.path).ancestors().skip(1) {
                if parent.file_name().is_some() {
                    initial
                        .entry(parent.into())
                        .or_insert(Entry::initial(EntryKind::Folder, 0o755));
                }
            }
        }
        // A file that still has its own time is unchanged, and is not another one that was renamed.
        for (seconds, entry) in (0..).zip(initial.values_mut()) {
            entry.modified.0 += seconds * 1_000_000_000;
        }
        empty(&root.join("kernel"))?;
        let output = File::create_new(root.join("output"))?.take(OUTPUT_BYTES_MAX);
        fs::set_permissions(root.join("output"), Permissions::from_mode(0o600))?;
        let (placeholders, durable, by_inode, synchronous, unfinished_line) = Default::default();
        let mut folder = Folder {
            root,
            placeholders,
            initial,
            durable,
            by_inode,
            synchronous,
            times,
            simulated_inodes: SortedMap::new(),
            admits_other_users: false,
            output_inode: output.get_ref().metadata()?.ino(),
            output,
            unfinished_line,
            _removal,
        };
        folder.restore(&folder.initial.clone()).map(|()| folder)
    }

    pub(super) fn root(&self) -> &Path {
        &self.root
    }

    pub(super) fn disk(&self) -> PathBuf {
        self.root.join("disk")
    }

    pub(super) fn run(&self) -> PathBuf {
        self.root.join("run")
    }

    /// Replaces the placeholders in `text`.
    pub(super) fn expand(&self, text: &str) -> String {
        self.paths()
            .iter()
            .chain(&self.placeholders)
            .fold(text.into(), |text, (name, value)| text.replace(name, value))
    }

    /// Replaces the paths of the folder in `text`, because the folder has another name in each run.
    pub(super) fn with_placeholders(&self, text: &str) -> String {
        let mut text = text.to_string();
        for (name, path) in self.paths() {
            text = text.replace(&path, name);
        }
        text.replace(&*self.root.file_name().unwrap_or_default().to_string_lossy(), NAME)
    }

    /// Lets other users reach the files in the folder, as far as the modes of those files permit.
    ///
    /// # Errors
    ///
    /// Fails if they cannot enter a folder above this one.
    pub(super) fn admit_other_users(&mut self) -> io::Result<()> {
        if std::mem::replace(&mut self.admits_other_users, true) {
            return Ok(());
        }
        for parent in self.root.ancestors().skip(1) {
            if parent.metadata()?.mode() & libc::S_IXOTH == 0 {
                return Err(io::Error::other(format!(
                    "the program gives up root, but other users cannot enter {}; set TMPDIR to /tmp",
                    parent.display()
                )));
            }
        }
        fs::set_permissions(&self.root, Permissions::from_mode(0o711))
    }

    /// Numbers files in the order in which programs first look at them.
    pub(super) fn simulated_inode(&mut self, device: u64, inode: u64) -> u64 {
        let next = self.simulated_inodes.len() as u64 + 1;
        *self.simulated_inodes.entry((device, inode)).or_insert(next)
    }

    /// Stores the current text of a file in `/proc` or `/sys`, and returns the path of the copy.
    pub(super) fn write_kernel_file(&self, name: &OsStr, text: &str) -> io::Result<PathBuf> {
        let path = self.root.join("kernel").join(name);
        // A process may still have the previous copy open.
        _ = fs::remove_file(&path);
        write_readable(&path, text)?;
        Ok(path)
    }

    /// Returns the host's own version of `path`, if that is a file in `/etc` which the host has.
    pub(super) fn replacement(&self, path: &Path) -> Option<PathBuf> {
        let name = path.strip_prefix("/etc").ok()?;
        [self.disk(), self.run()]
            .map(|root| root.join("etc").join(name))
            .into_iter()
            .find(|candidate| candidate.is_file())
    }

    /// Makes the contents of the file with the inode `only`, or of all files, durable. As in a
    /// journaling file system, the names of all files become durable too.
    pub(super) fn flush(&mut self, only: Option<u64>) -> io::Result<()> {
        let disk = self.disk();
        let mut image = Image::new();
        let mut before = std::mem::take(&mut self.by_inode);
        scan(&disk, Path::new(""), &mut image, &mut |path, file| {
            if let Some(Entry { kind: EntryKind::File(bytes), modified, .. }) =
                self.initial.get(path)
                && *modified == wall_time(file.modified()?)
            {
                return Ok(bytes.clone());
            }
            let (handle, mut bytes) =
                match before.remove(&file.ino()).or_else(|| self.by_inode.remove(&file.ino())) {
                    Some(known) => known,
                    // A file that replaces another one without a flush leaves the old contents.
                    None => (
                        File::open(disk.join(path))?,
                        contents(&self.durable, path).unwrap_or_default().to_vec().into(),
                    ),
                };
            if only.is_none_or(|inode| inode == file.ino())
                || self.synchronous.contains_key(&file.ino())
            {
                let current = fs::read(disk.join(path))?;
                bytes = if current == *bytes { bytes } else { current.into() };
            }
            self.by_inode.insert(file.ino(), (handle, bytes.clone()));
            Ok(bytes)
        })?;
        self.synchronous
            .retain(|_, file| file.metadata().is_ok_and(|metadata| metadata.nlink() > 0));
        self.durable = image;
        Ok(())
    }

    /// Makes every write to `file` durable.
    pub(super) fn write_through(&mut self, file: File) -> io::Result<()> {
        self.synchronous.insert(file.metadata()?.ino(), file);
        Ok(())
    }

    /// Discards what has not been flushed.
    pub(super) fn cut_power(&mut self) -> io::Result<()> {
        let synchronous = self.synchronous.keys().next().copied();
        if synchronous.is_some() {
            self.flush(synchronous)?;
        }
        self.restore(&self.durable.clone())
    }

    /// Returns the current contents of the disk, flushed or not.
    pub(super) fn image(&self) -> io::Result<Image> {
        let disk = self.disk();
        let mut image = Image::new();
        scan(&disk, Path::new(""), &mut image, &mut |path, _| {
            Ok(fs::read(disk.join(path))?.into())
        })?;
        Ok(image)
    }

    pub(super) fn restore(&mut self, image: &Image) -> io::Result<()> {
        empty(&self.disk())?;
        let mut written = SortedMap::new();
        for (name, entry) in image {
            let path = self.disk().join(name);
            fs::create_dir_all(path.parent().expect("the path is on the disk"))?;
            match &entry.kind {
                EntryKind::Link(target) => symlink(target, &path)?,
                EntryKind::Folder => fs::create_dir_all(&path)?,
                EntryKind::File(bytes) => match written.insert(Arc::as_ptr(bytes), path.clone()) {
                    Some(other) => fs::hard_link(other, &path)?,
                    None => fs::write(&path, &**bytes)?,
                },
            }
            lchown(&path, entry.user, entry.group)?;
            let mode = match entry.kind {
                EntryKind::Link(_) => continue,
                // winstorm has yet to fill the folder.
                EntryKind::Folder => entry.mode | 0o700,
                EntryKind::File(_) => entry.mode,
            };
            fs::set_permissions(path, Permissions::from_mode(mode))?;
        }
        // The times come last, because a new entry changes the time of its folder.
        for (name, entry) in image {
            self.times.set(&self.disk().join(name), entry.modified)?;
        }
        self.flush(None)
    }

    /// Returns the files of the disk that the program has created or changed.
    pub(super) fn written_files(&self) -> io::Result<Vec<(PathBuf, Vec<u8>)>> {
        let written = |(path, entry): (PathBuf, Entry)| match entry.kind {
            EntryKind::File(bytes) if !self.is_initial(&path, &bytes) => {
                Some((Path::new("disk").join(path), bytes.to_vec()))
            }
            _ => None,
        };
        Ok(self.image()?.into_iter().filter_map(written).collect())
    }

    pub(super) fn is_output(&self, file: &Metadata) -> bool {
        file.ino() == self.output_inode
    }

    pub(super) fn open_output(&self) -> io::Result<File> {
        File::options().append(true).open(self.root.join("output"))
    }

    /// Returns the lines that have been printed since the last call, without blank ones. If `has_ended`,
    /// the last line need not be complete.
    pub(super) fn read_output(&mut self, has_ended: bool) -> Result<Vec<String>, Failure> {
        let bytes = &mut self.unfinished_line;
        if self.output.read_to_end(bytes)? == 0 && !has_ended {
            return Ok(Vec::new());
        } else if self.output.limit() == 0 {
            return Err(Failure::Program(format!("printed over {} MiB", OUTPUT_BYTES_MAX >> 20)));
        } else if bytes.contains(&0) {
            return Err(Failure::Program("printed binary data instead of text".into()));
        }
        let end =
            bytes.iter().rposition(|&byte| has_ended || byte == b'\n').map_or(0, |last| last + 1);
        let text = String::from_utf8_lossy(bytes.drain(..end).as_slice()).into_owned();
        let text = self.with_placeholders(&text);
        Ok(text.lines().map(printable).filter(|line| !line.is_empty()).collect())
    }

    fn paths(&self) -> [(&'static str, String); 2] {
        [("{dir}", self.disk()), ("{run}", self.run())]
            .map(|(placeholder, path)| (placeholder, path.display().to_string()))
    }

    fn is_initial(&self, path: &Path, bytes: &Contents) -> bool {
        contents(&self.initial, path)
            .is_some_and(|initial| Arc::ptr_eq(&initial, bytes) || initial == *bytes)
    }
}

/// Returns `TMPDIR`, or else a folder in memory if it has room, because Samba rewrites its files often.
fn temporary_folder() -> PathBuf {
    const MEMORY: &str = "/dev/shm";
    const FREE_BYTES_MIN: u64 = 2 << 30;
    let is_suitable = statvfs(MEMORY).is_ok_and(|volume| {
        volume.blocks_available() * volume.fragment_size() >= FREE_BYTES_MIN
            && !volume.flags().intersects(FsFlags::ST_NOEXEC | FsFlags::ST_RDONLY)
    });
    if is_suitable && std::env::var_os("TMPDIR").is_none() {
        MEMORY.into()
    } else {
        std::env::temp_dir()
    }
}

/// Shortens a line of output, and replaces its control characters.
pub(super) fn printable(line: &str) -> String {
    line.trim()
        .chars()
        .take(LINE_CHARS_MAX)
        .map(|character| if character.is_control() { ' ' } else { character })
        .collect()
}

/// Creates the folder `path`, or removes its contents.
pub(super) fn empty(path: &Path) -> io::Result<()> {
    if path.exists() {
        fs::remove_dir_all(path)?;
    }
    fs::create_dir(path)?;
    fs::set_permissions(path, Permissions::from_mode(0o755))
}

/// Writes a file that a program can read after it has changed its user, whatever winstorm's umask is.
pub(super) fn write_readable(path: &Path, text: &str) -> io::Result<()> {
    fs::write(path, text)?;
    fs::set_permissions(path, Permissions::from_mode(0o644))
}

fn contents(image: &Image, path: &Path) -> Option<Contents> {
    if let EntryKind::File(bytes) = &image.get(path)?.kind { Some(bytes.clone()) } else { None }
}

/// Adds what is below `base/folder` to `image`, with paths relative to `base`. `read` supplies the
/// contents of each file. Sockets and devices are left out.
fn scan(
    base: &Path,
    folder: &Path,
    image: &mut Image,
    read: &mut dyn FnMut(&Path, &Metadata) -> io::Result<Contents>,
) -> io::Result<()> {
    let unreadable = |path: &Path, error| {
        io::Error::other(format!("cannot read `{}` on the host's disk: {error}", path.display()))
    };
    for found in fs::read_dir(base.join(folder)).map_err(|error| unreadable(folder, error))? {
        let found = found?;
        let path = folder.join(found.file_name());
        let metadata = found.metadata()?;
        let kind = if metadata.is_dir() {
            scan(base, &path, image, read)?;
            EntryKind::Folder
        } else if metadata.is_file() {
            EntryKind::File(read(&path, &metadata).map_err(|error| unreadable(&path, error))?)
        } else if metadata.is_symlink() {
            EntryKind::Link(fs::read_link(found.path())?)
        } else {
            continue;
        };
        let entry = Entry {
            kind,
            mode: metadata.mode(),
            user: Some(metadata.uid()),
            group: Some(metadata.gid()),
            modified: wall_time(metadata.modified()?),
        };
        image.insert(path, entry);
    }
    Ok(())
}
