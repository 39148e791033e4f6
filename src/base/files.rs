//! Reading of input files with a size limit. Only loaders call this; no run does.

use std::io::Read;
use std::path::Path;

/// Largest file that a scenario names, in bytes: the export of a whole registry has some 30 MB, in UTF-16 the
/// double.
pub const NAMED_BYTES_MAX: u64 = 128 << 20;

/// A file, a pipe or a device, unless more than so much comes of it.
pub fn read_bytes(path: &Path, bytes_max: u64) -> Result<Vec<u8>, String> {
    let meta = std::fs::metadata(path).map_err(|e| e.to_string())?;
    if meta.len() > bytes_max {
        return Err(format!("{} bytes, more than {bytes_max}", meta.len()));
    }
    // Devices and pipes tell no length, and a file may grow.
    let (file, mut bytes) = (std::fs::File::open(path), Vec::new());
    match file.and_then(|file| file.take(bytes_max + 1).read_to_end(&mut bytes)) {
        Ok(count) if count as u64 > bytes_max => Err(format!("no end after {bytes_max} bytes")),
        read => read.map(|_| bytes).map_err(|e| e.to_string()),
    }
}
