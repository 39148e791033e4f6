//! Reads captures and recordings for `audit` and `import`.

use super::exit::{Exit, progress_bar, report_fatal};
use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind};
use std::path::{Path, PathBuf};
use winstorm_import::traffic::{
    CaptureReadError, CaptureSummary, SeenTraffic, TrafficDigest, has_capture_magic,
};
use winstorm_serve::{Recording, ReplayVerdict, has_recording_magic, replay_tapped};
use winstorm_wire::CodePage;

/// Returns whether `start`, the first 16 bytes of a file, identifies a format that [`read`]
/// accepts.
pub(super) fn is_traffic_file(start: &[u8]) -> bool {
    has_capture_magic(start) || has_recording_magic(start)
}

/// Reads all files and returns a combined summary of their traffic.
///
/// Also returns the code page of the names: `page` if given, or else that of the last recording.
pub(super) fn read(
    paths: &[PathBuf],
    page: Option<CodePage>,
) -> Result<(SeenTraffic, CodePage), Exit> {
    // Check all paths before the slow work begins.
    for (at, path) in paths.iter().enumerate() {
        path.metadata().map_err(|error| read_failure(path, &error))?;
        if paths[..at].contains(path) {
            return Err(usage_error!("{} is given twice", path.display()));
        }
    }
    let (mut digest, mut recorded) = (TrafficDigest::default(), CodePage::DEFAULT);
    for path in paths {
        let mut file =
            BufReader::new(File::open(path).map_err(|error| read_failure(path, &error))?);
        if has_recording_magic(file.fill_buf().map_err(|error| read_failure(path, &error))?) {
            recorded = read_recording(path, &mut digest)?;
            continue;
        }
        let len = path.metadata().map_or(0, |it| it.len());
        let bar = progress_bar(len, "{wide_bar} {bytes} of {total_bytes}");
        let read = digest.capture(&path.display().to_string(), &mut bar.wrap_read(file));
        bar.finish_and_clear();
        read.map_err(|error| match error {
            CaptureReadError::Io(error) => read_failure(path, &error),
            error => usage_error!("{}: {error}", path.display()),
        })?;
    }
    let (mut seen, page) = (digest.finish(), page.unwrap_or(recorded));
    seen.notes.iter_mut().for_each(|note| page.decode_escapes(note));
    Ok((seen, page))
}

/// Adds the traffic of a recording to `digest`. A recording contains only the requests, so it is
/// replayed to obtain the responses.
fn read_recording(path: &Path, digest: &mut TrafficDigest) -> Result<CodePage, Exit> {
    let (name, mut end) = (path.display().to_string(), CaptureSummary::default());
    let mut page = CodePage::DEFAULT;
    let replayed = Recording::read(path).and_then(|recording| {
        page = recording.header.settings.code_page;
        replay_tapped(recording, &mut |packet| {
            end.packets += 1;
            digest.packet(packet);
        })
    });
    match replayed.map_err(|error| usage_error!("{name}: {error}"))?.verdict {
        ReplayVerdict::Differs(at) => {
            return Err(usage_error!(
                "{name}: the replay differs from the recording ({at}); use the version of winstorm \
                 that made the recording"
            ));
        }
        verdict => end.is_broken = verdict == ReplayVerdict::CutOff,
    }
    digest.end_file(&name, &end);
    Ok(page)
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
