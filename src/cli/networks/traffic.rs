//! Reads captures and recordings for `audit` and `import`.

use crate::cli::shared::exit::{Exit, progress_bar, report_fatal};
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::path::{Path, PathBuf};
use winstorm_base::{SortedMap, SortedSet, WallTime, sorted_by_key};
use winstorm_import::traffic::{
    CaptureReadError, CaptureSummary, SeenRemark, SeenTraffic, TrafficDigest, capture_fingerprint,
    capture_start, has_capture_magic,
};
use winstorm_wins_common::packets::read_packets;
use winstorm_wins_common::record::{Recording, RecordingError, has_recording_magic};
use winstorm_wire::CodePage;

/// The number of leading bytes needed to recognize a capture, which may be compressed.
pub(crate) const MAGIC_LEN: u64 = 4096;
/// Parts of file names that suggest captured traffic, even if the format is not supported.
const TRAFFIC_EXTENSIONS: [&str; 11] =
    [".pcap", ".cap", ".etl", ".erf", ".snoop", ".zip", ".gz", ".zst", ".xz", ".7z", ".cab"];
/// The remark on a recording without responses, if this build does not behave like the one that made it.
const RECONSTRUCTED: &str = "an earlier build recorded only what the server received, so the \
                             responses were reconstructed; some may differ from those that it sent";

/// Returns whether `start`, the first [`MAGIC_LEN`] bytes of a file, identifies a format that
/// [`read`] accepts.
pub(crate) fn is_traffic_file(start: &[u8]) -> bool {
    has_capture_magic(start) || has_recording_magic(start)
}

/// Reads all files and folders as one capture, in time order, and returns a summary of the traffic.
///
/// Also returns the code page of the names: `page` if given, or else that of the last recording.
///
/// A capture that cannot be read is an error only if it is the only source. `has_other_sources`
/// is `true` if the command has sources besides `paths`.
pub(crate) fn read(
    paths: &[PathBuf],
    has_other_sources: bool,
    page: Option<CodePage>,
) -> Result<(SeenTraffic, CodePage), Exit> {
    // Check all paths before the slow work begins.
    for (at, path) in paths.iter().enumerate() {
        path.metadata().map_err(|error| read_failure(path, &error))?;
        if paths[..at].contains(path) {
            return Err(usage_error!("{} is given twice", path.display()));
        }
    }

    let mut digest = TrafficDigest::default();
    let mut recorded = CodePage::DEFAULT;
    let files = expand_folders(paths, &mut digest)?;
    note_earlier_recordings(&files);
    let files = without_copies_of_recordings(files, &mut digest);
    let files = in_time_order(files, &mut digest);
    for path in &files {
        let mut file =
            BufReader::new(File::open(path).map_err(|error| read_failure(path, &error))?);
        if has_recording_magic(file.fill_buf().map_err(|error| read_failure(path, &error))?) {
            recorded = read_recording(path, &mut digest)?;
            continue;
        }
        let len = path.metadata().map_or(0, |metadata| metadata.len());
        let bar = progress_bar(len, "{wide_bar} {bytes} of {total_bytes}");
        let read = digest.capture(&path.display().to_string(), &mut bar.wrap_read(file));
        bar.finish_and_clear();
        match read {
            Ok(()) => {}
            // The last file of a ring buffer may have been copied while it was being created.
            Err(_) if has_other_sources || files.len() > 1 => {
                digest.unreadable_file(&path.display().to_string())
            }
            Err(CaptureReadError::Io(error)) => return Err(read_failure(path, &error)),
            Err(error) => return Err(usage_error!("{}: {error}", path.display())),
        }
    }

    let mut seen = digest.finish();
    let page = page.unwrap_or(recorded);
    for note in &mut seen.notes {
        page.decode_escapes(note);
    }
    for remark in &mut seen.remarks {
        page.decode_escapes(&mut remark.subjects);
    }
    Ok((seen, page))
}

/// Replaces each folder among `paths` with the captures in it. Fails if a folder has none.
fn expand_folders(paths: &[PathBuf], digest: &mut TrafficDigest) -> Result<Vec<PathBuf>, Exit> {
    let mut files = Vec::new();
    for path in paths {
        if !path.is_dir() {
            files.push(path.clone());
            continue;
        }
        let count_before = files.len();
        list_captures(path, &mut files, digest).map_err(|error| read_failure(path, &error))?;
        if files.len() == count_before {
            let folder = path.display();
            return Err(usage_error!("the folder {folder} has no capture in a supported format"));
        }
    }
    Ok(files)
}

/// Appends the captures in `folder` and its subfolders to `files`, and reports all other files to
/// `digest`.
fn list_captures(
    folder: &Path,
    files: &mut Vec<PathBuf>,
    digest: &mut TrafficDigest,
) -> io::Result<()> {
    let entries = fs::read_dir(folder)?.map(|entry| Ok(entry?.path()));
    for path in entries.collect::<io::Result<SortedSet<_>>>()? {
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
        if name.starts_with('.') {
            continue;
        } else if path.is_dir() && !path.is_symlink() {
            list_captures(&path, files, digest)?;
            continue;
        }
        let mut start = Vec::new();
        let read = reopen(&path).and_then(|file| file.take(MAGIC_LEN).read_to_end(&mut start).ok());
        let is_traffic_name = TRAFFIC_EXTENSIONS.iter().any(|extension| name.contains(extension));
        if is_traffic_file(&start) {
            files.push(path);
        } else if read.is_none_or(|len| len > 0 && is_traffic_name) {
            digest.unreadable_file(&path.display().to_string());
        } else {
            digest.remark("skipped, because it is not a capture", &path.display().to_string());
        }
    }
    Ok(())
}

/// Says so if a restarted server has kept a recording beside one of `files`, and that one is left out.
fn note_earlier_recordings(files: &[PathBuf]) {
    for file in files {
        let earlier = file.with_added_extension("1");
        if !files.contains(&earlier) && recording_start(&earlier).is_some() {
            let (file, earlier) = (file.display(), earlier.display());
            noteln!(
                "note: {file} begins at the server's last start; add {earlier} and any later numbers"
            );
        }
    }
}

/// Of the recordings that start at the same instant, keeps only the longest. The others are copies of
/// it, perhaps from a time when it was still being written.
fn without_copies_of_recordings(files: Vec<PathBuf>, digest: &mut TrafficDigest) -> Vec<PathBuf> {
    let length = |path: &Path| path.metadata().map_or(0, |metadata| metadata.len());
    let mut kept: Vec<PathBuf> = Vec::new();
    let mut index_by_start = SortedMap::<WallTime, usize>::new();
    for mut path in files {
        let start = recording_start(&path);
        let Some(&index) = start.and_then(|start| index_by_start.get(&start)) else {
            index_by_start.extend(start.map(|start| (start, kept.len())));
            kept.push(path);
            continue;
        };
        if length(&path) > length(&kept[index]) {
            std::mem::swap(&mut path, &mut kept[index]);
        }
        digest.remark(SeenRemark::DUPLICATE, &path.display().to_string());
    }
    kept
}

/// Sorts `files` by the time of their first packet, and removes those that repeat another file.
fn in_time_order(files: Vec<PathBuf>, digest: &mut TrafficDigest) -> Vec<PathBuf> {
    let start = |path: &Path| recording_start(path).or_else(|| capture_start(&mut reopen(path)?));
    let timed = files.into_iter().map(|path| (start(&path).unwrap_or(WallTime::NEVER), path));
    let timed = sorted_by_key(timed, |&(start, _)| start);

    let mut ordered = Vec::new();
    for together in timed.chunk_by(|(start, _), (next_start, _)| start == next_start) {
        // Only files that start at the same time can repeat each other.
        if let [(_, path)] = together {
            ordered.push(path.clone());
            continue;
        }
        let mut known = Vec::new();
        for (_, path) in together {
            let fingerprint = reopen(path).and_then(|mut file| capture_fingerprint(&mut file));
            if let Some(fingerprint @ (_, summary)) = &fingerprint
                && summary.packets > 0
                && known.contains(fingerprint)
            {
                digest.remark(SeenRemark::DUPLICATE, &path.display().to_string());
            } else {
                known.extend(fingerprint);
                ordered.push(path.clone());
            }
        }
    }
    ordered
}

/// Opens a file for an additional pass. Returns `None` for a pipe, which can be read only once.
fn reopen(path: &Path) -> Option<File> {
    if path.is_file() { File::open(path).ok() } else { None }
}

/// Returns the time at which a recording starts, or `None` if `path` is no readable recording.
fn recording_start(path: &Path) -> Option<WallTime> {
    // A pipe can be read only once.
    if path.is_file() { Recording::read(path).ok()?.start_time() } else { None }
}

/// Adds the traffic of a recording to `digest`, and returns the code page of its names.
fn read_recording(path: &Path, digest: &mut TrafficDigest) -> Result<CodePage, Exit> {
    let name = path.display().to_string();
    let recording = Recording::read(path).map_err(|error| usage_error!("{name}: {error}"))?;
    let header = recording.header.clone();
    let mut end = CaptureSummary::default();
    let read = read_packets(recording, &mut |packet| {
        end.packets += 1;
        digest.packet(packet);
    });
    let summary = read.map_err(|error| match error {
        RecordingError::Settings(_) => {
            usage_error!("{name}: {error}; read it with winstorm {}, which made it", header.program)
        }
        _ => usage_error!("{name}: {error}"),
    })?;
    if !summary.is_exact {
        digest.remark(RECONSTRUCTED, &name);
    }
    end.is_broken = summary.is_cut_off;
    digest.end_file(&name, &end);
    Ok(header.code_page)
}

fn read_failure(path: &Path, error: &io::Error) -> Exit {
    let text = format!("cannot read {}: {error}", path.display());
    let missing = [ErrorKind::NotFound, ErrorKind::NotADirectory, ErrorKind::InvalidFilename];
    if missing.contains(&error.kind()) || path.is_dir() {
        usage_error!("{text}")
    } else {
        report_fatal(text)
    }
}
