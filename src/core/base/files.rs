//! Reading of input files with a size limit. Files are read before a run, never during one.

#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "reads input files")]

use std::io::Read;
use std::path::Path;

/// The maximum size in bytes of a file that a scenario refers to.
///
/// The limit leaves room for an export of a whole Windows registry, which is about 30 MB, or twice
/// that in UTF-16.
pub const NAMED_BYTES_MAX: u64 = 128 << 20;

/// Reads a whole file, pipe or device.
///
/// # Errors
///
/// Returns a message if the input cannot be read or has more than `bytes_max` bytes.
pub fn read_bytes(path: &Path, bytes_max: u64) -> Result<Vec<u8>, String> {
    let meta = std::fs::metadata(path).map_err(|e| e.to_string())?;
    if meta.is_dir() {
        return Err("this is a folder; name one of its files".into());
    }
    if meta.len() > bytes_max {
        return Err(format!(
            "the file has {} bytes, which exceeds the limit of {bytes_max}",
            meta.len()
        ));
    }
    // Devices and pipes report no length, and a file may grow while it is read.
    let file = std::fs::File::open(path);
    let mut bytes = Vec::new();
    match file.and_then(|file| file.take(bytes_max + 1).read_to_end(&mut bytes)) {
        Ok(count) if count as u64 > bytes_max => {
            Err(format!("the input exceeds the limit of {bytes_max} bytes"))
        }
        read => read.map(|_| bytes).map_err(|e| e.to_string()),
    }
}

/// Returns the permission bits of a file, or `None` if it is missing or the system has no such bits.
/// The set-user-ID, set-group-ID and sticky bits are left out.
#[cfg(unix)]
pub fn file_mode(path: &Path) -> Option<u32> {
    Some(std::os::unix::fs::MetadataExt::mode(&path.metadata().ok()?) & 0o777)
}

#[cfg(not(unix))]
pub fn file_mode(_: &Path) -> Option<u32> {
    None
}
